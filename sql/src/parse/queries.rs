//! Clauses of queries that the parser lacks, rewritten on the token level.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | `FETCH FIRST (2) ROWS …` | `FETCH FIRST 2 ROWS …` |
//! | `FETCH FIRST (a + b) ROWS ONLY` | `LIMIT (a + b)` |
//! | `JOIN t USING (a) AS j` | `JOIN t USING (a, "USING ALIAS".j)` |
//! | `s.t 'text'` | `'text'::s.t` |
//! | `t.*::text` | `(t.*)::text` |
//! | `CREATE RECURSIVE VIEW v (a) AS q` | `CREATE VIEW v (a) AS WITH RECURSIVE v (a) AS (q) SELECT a FROM v` |

use sqlparser::{
    ast,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    rescue::{is_word, opening, starts},
    spellings::{is_one_of, keywords, placed},
    subscripts::position_outside,
};
use crate::names::fold;

pub(super) fn fetch_count(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let rows = rest.first().filter(|word| is_one_of(word, &["ROW", "ROWS"]))?;
    let open = opening(output)?;
    let fetch = open.checked_sub(2).filter(|at| is_word(&output[*at], "FETCH"))?;
    if let [_, TokenWithSpan { token: Token::Number(..) | Token::Placeholder(_), .. }, _] = &output[open..] {
        output.remove(open);
        output.pop();
        output.push(rows.clone());
        return Some(1);
    }
    rest.get(1).filter(|word| is_word(word, "ONLY"))?;
    output.splice(fetch..open, keywords(&["LIMIT"], rows));
    Some(2)
}

const USING_ALIAS: &str = "USING ALIAS";

pub(super) fn using_alias(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let alias = rest.get(1).filter(|alias| is_word(&rest[0], "AS") && matches!(alias.token, Token::Word(_)))?;
    let [using, _, list @ .., _] = &output[opening(output)?.checked_sub(1)?..] else { return None };
    let are_names = || list.split(|token| token.token == Token::Comma).all(|item| item.len() == 1);
    if !is_word(using, "USING") || !are_names() || !output.iter().any(|token| is_word(token, "JOIN")) {
        return None;
    }
    output.pop();
    let mark = Token::make_word(USING_ALIAS, Some('"'));
    output.extend(placed([Token::Comma, mark, Token::Period, alias.token.clone(), Token::RParen], alias));
    Some(2)
}

/// Returns the columns of a join's USING, and the name that it gives them.
pub(crate) fn using_list(parsed: &[ast::ObjectName]) -> (&[ast::ObjectName], Option<String>) {
    use ast::ObjectNamePart::Identifier;
    match parsed.split_last().map(|(last, columns)| (&last.0[..], columns)) {
        Some(([Identifier(mark), Identifier(alias)], columns)) if mark.value == USING_ALIAS => {
            (columns, Some(fold(alias)))
        }
        _ => (parsed, None),
    }
}

/// Returns the text of a parsed query with such names as PostgreSQL spells them.
pub(super) fn with_using_aliases(text: &str) -> String {
    let mark = format!(", \"{USING_ALIAS}\".");
    let mut parts = text.split(&mark);
    let head = parts.next().unwrap_or_default().to_owned();
    parts.fold(head, |text, part| format!("{text}) AS {}", part.replacen(')', "", 1)))
}

pub(super) fn qualified_literal(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [schema, period, name, literal, ..] = rest else { return None };
    let is_type =
        matches!((&schema.token, &period.token, &name.token), (Token::Word(_), Token::Period, Token::Word(_)));
    let is_literal = matches!(literal.token, Token::SingleQuotedString(_) | Token::EscapedStringLiteral(_));
    (is_type && is_literal && output.last().is_none_or(|before| before.token != Token::Period)).then(|| {
        output.extend(placed([literal.token.clone(), Token::DoubleColon], literal));
        output.extend_from_slice(&rest[..3]);
        4
    })
}

pub(super) fn whole_row_cast(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [table, period, star, cast, ..] = rest else { return None };
    let is_cast = [&period.token, &star.token, &cast.token] == [&Token::Period, &Token::Mul, &Token::DoubleColon];
    let is_table =
        matches!(table.token, Token::Word(_)) && output.last().is_none_or(|before| before.token != Token::Period);
    (is_cast && is_table).then(|| {
        output.extend(placed([Token::LParen, table.token.clone(), Token::Period, Token::Mul, Token::RParen], table));
        3
    })
}

/// Returns the plain view that a statement stands for, if it is CREATE RECURSIVE VIEW.
pub(super) fn recursive_view(tokens: &[TokenWithSpan]) -> Option<Vec<TokenWithSpan>> {
    let words = (1..tokens.len().min(5)).find(|at| starts(&tokens[*at..], &["RECURSIVE", "VIEW"]));
    let word = words.filter(|_| starts(tokens, &["CREATE"]))?;
    let (head, query) = tokens.split_at(position_outside(tokens, |token| is_word(token, "AS"))?);
    let open = head.iter().position(|token| token.token == Token::LParen).filter(|open| *open > word + 2)?;
    let close = head.iter().position(|token| token.token == Token::RParen)?;
    let (named, columns) = (head.get(open - 1..=close)?, head.get(open + 1..close)?);
    if is_word(&named[0], "WITH") {
        return None;
    }
    let at = &tokens[word];
    let mut output = [&head[..word], &head[word + 1..]].concat();
    output.extend(keywords(&["AS", "WITH", "RECURSIVE"], at).chain(named.iter().cloned()));
    output.extend(placed([query[0].token.clone(), Token::LParen], at));
    output.extend_from_slice(&query[1..]);
    output.extend(placed([Token::RParen, Token::make_keyword("SELECT")], at));
    output.extend_from_slice(columns);
    output.extend(placed([Token::make_keyword("FROM"), named[0].token.clone()], at));
    Some(output)
}
