//! SEARCH and CYCLE behind a recursive query. They are parsed as its ORDER BY, which it cannot have otherwise.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | `(q) SEARCH DEPTH FIRST BY a, b SET s` | `(q ORDER BY "SEARCH DEPTH"(s, a, b))` |
//! | `(q) CYCLE a, b SET m TO x DEFAULT y USING p` | `(q ORDER BY "CYCLE"(m, p, x, y, a, b))` |

use sqlparser::{
    ast,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    rescue::{is_word, starts},
    spellings::{keywords, marked_arguments, placed},
};
use crate::names::fold;

const DEPTH: &str = "SEARCH DEPTH";
const BREADTH: &str = "SEARCH BREADTH";
const CYCLE: &str = "CYCLE";

/// One of the clauses.
pub(crate) struct Traversal<'q> {
    pub kind: TraversalKind<'q>,
    /// The column behind SET.
    pub column: String,
    /// The columns that tell one node from another.
    pub by: Vec<String>,
}

pub(crate) enum TraversalKind<'q> {
    DepthFirst,
    BreadthFirst,
    Cycle {
        path: String,
        /// For a row that closes a cycle, and for any other.
        marks: [&'q ast::Expr; 2],
    },
}

/// Returns the clauses of a query behind WITH, SEARCH first.
pub(crate) fn traversals(query: &ast::Query) -> Vec<Traversal<'_>> {
    match query.order_by.as_ref().map(|order| &order.kind) {
        Some(ast::OrderByKind::Expressions(keys)) => keys.iter().filter_map(|key| traversal(&key.expr)).collect(),
        _ => Vec::new(),
    }
}

fn traversal(key: &ast::Expr) -> Option<Traversal<'_>> {
    let name = |parsed: &ast::Expr| if let ast::Expr::Identifier(name) = parsed { Some(fold(name)) } else { None };
    let (mark, args) =
        [DEPTH, BREADTH, CYCLE].into_iter().find_map(|mark| Some((mark, marked_arguments(key, mark)?)))?;
    let (kind, column, by) = match (mark, &args[..]) {
        (DEPTH, [column, by @ ..]) => (TraversalKind::DepthFirst, column, by),
        (BREADTH, [column, by @ ..]) => (TraversalKind::BreadthFirst, column, by),
        (_, [column, path, closing, other, by @ ..]) => {
            (TraversalKind::Cycle { path: name(path)?, marks: [closing, other] }, column, by)
        }
        _ => return None,
    };
    Some(Traversal { kind, column: name(column)?, by: by.iter().map(|column| name(column)).collect::<Option<_>>()? })
}

pub(super) fn rewrite(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    output.last().filter(|close| close.token == Token::RParen)?;
    let (mut calls, searched) = search(rest).unwrap_or_default();
    let (call, cycled) = cycle(&rest[searched..]).unwrap_or_default();
    if searched + cycled == 0 {
        return None;
    }
    calls.extend(placed([Token::Comma], &rest[0]).into_iter().filter(|_| searched > 0 && cycled > 0).chain(call));
    let end = output.len() - 1;
    output.splice(end..end, keywords(&["ORDER", "BY"], &rest[0]).chain(calls));
    Some(searched + cycled)
}

/// Returns the call that stands for the clause at the beginning, and its length.
fn search(tokens: &[TokenWithSpan]) -> Option<(Vec<TokenWithSpan>, usize)> {
    let is_it = |order| starts(tokens, &["SEARCH", order, "FIRST", "BY"]);
    let mark = if is_it("DEPTH") { DEPTH } else { is_it("BREADTH").then_some(BREADTH)? };
    let set = 4 + names_length(&tokens[4..])?;
    Some((call(mark, &[tokens.get(set + 1..set + 2)?, &tokens[4..set]], &tokens[0]), set + 2))
}

fn cycle(tokens: &[TokenWithSpan]) -> Option<(Vec<TokenWithSpan>, usize)> {
    let first = tokens.first().filter(|word| is_word(word, CYCLE))?;
    let set = 1 + names_length(&tokens[1..])?;
    let using = tokens.iter().position(|token| is_word(token, "USING"))?;
    let usual = placed([Token::make_keyword("TRUE"), Token::make_keyword("FALSE")], first);
    let (closing, other) = match tokens.get(set + 2..using)? {
        [] => usual.split_at(1),
        [to, marks @ ..] => {
            let default = marks.iter().position(|token| is_word(token, "DEFAULT")).filter(|_| is_word(to, "TO"))?;
            (&marks[..default], &marks[default + 1..])
        }
    };
    let args = [&tokens[set + 1..set + 2], tokens.get(using + 1..using + 2)?, closing, other, &tokens[1..set]];
    Some((call(CYCLE, &args, first), using + 2))
}

/// Returns the length of a list of names that ends before SET.
fn names_length(tokens: &[TokenWithSpan]) -> Option<usize> {
    let names = 1 + tokens.chunks_exact(2).position(|pair| pair[1].token != Token::Comma)?;
    Some(2 * names - 1).filter(|length| is_word(&tokens[*length], "SET"))
}

fn call(mark: &str, args: &[&[TokenWithSpan]], at: &TokenWithSpan) -> Vec<TokenWithSpan> {
    let [name, open, comma, close] =
        placed([Token::make_word(mark, Some('"')), Token::LParen, Token::Comma, Token::RParen], at);
    [name, open].into_iter().chain(args.join(&comma)).chain([close]).collect()
}
