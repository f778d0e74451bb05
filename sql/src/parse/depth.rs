//! How deep syntax trees are. Everything that comes after the parser walks them by recursion, derived code included (`Clone`,
//! `Drop`), so the depth is limited here, once for all; see docs/decisions/2026-12-17-depth-of-statements.md.
//!
//! The parser counts what it recurses for itself, such as parentheses. What it reads in a loop nests as well: of
//! `a + b + c` the left side is `a + b`, and one more operator makes all of it one level deeper.

use std::ops::ControlFlow;

use sqlparser::{
    ast::{self, BinaryOperator, Expr, SetExpr, VisitMut},
    keywords::Keyword,
    parser::ParserError,
    tokenizer::{Token, TokenWithSpan, Word},
};

use super::{
    quantified, signs, strings,
    walk::{WalkerMut, walk_mut},
};
use crate::error::{Result, SqlError};

/// Parentheses, calls and subqueries within each other.
pub(super) const NESTING_MAX: usize = 1000;

/// CASE within CASE, and NOT after NOT. Further in the parser would take the words for names.
const WORDS_MAX: usize = 300;

/// Levels of a tree. PostgreSQL with its default `max_stack_depth` carries between two and four thousand operators.
pub(crate) const LEVELS_MAX: usize = 2500;

/// Levels that a text may have while it is being parsed.
const RAW_LEVELS_MAX: usize = 500_000;
/// Room on the stack for each of them, to drop a tree that turns out to be wrong or too deep.
const RAW_LEVEL_BYTES: usize = 1 << 10;

/// Shorter chains of AND and OR stay as they were written.
pub(crate) const CHAIN_KEPT: usize = 32;

/// Runs the parser with room for whatever tree these tokens can become.
pub(super) fn with_room<T>(tokens: &[TokenWithSpan], parse: impl FnOnce() -> Result<T>) -> Result<T> {
    let levels = raw_levels(tokens).filter(|levels| *levels <= RAW_LEVELS_MAX);
    let bytes = levels.ok_or_else(SqlError::too_deep)? * RAW_LEVEL_BYTES;
    // What the parser recurses for looks after its stack itself.
    let bytes = bytes + (128 << 10);
    stacker::maybe_grow(bytes, bytes, parse)
}

/// The tree, if it is not too deep. Called with the room that [`with_room`] makes.
pub(super) fn checked<T: VisitMut>(mut tree: T) -> std::result::Result<T, ParserError> {
    match walk_mut(&mut tree, &mut Levels(0)) {
        ControlFlow::Continue(()) => Ok(tree),
        ControlFlow::Break(()) => Err(ParserError::RecursionLimitExceeded),
    }
}

/// What stands within one pair of brackets, or outside of all.
#[derive(Clone, Copy, Default)]
struct Bracket {
    /// Tokens since the last comma: each may nest what stands before it.
    tokens: usize,
    /// The greatest levels of a bracket within them.
    within: usize,
    /// The greatest levels up to that comma.
    most: usize,
    /// A chain of these goes on behind a comma.
    set_operations: usize,
    /// `[…][…]`.
    dimensions: usize,
}

impl Bracket {
    fn levels(&self) -> usize {
        self.most.max(self.tokens + self.within) + self.set_operations
    }
}

/// Not less than the levels that the parser's loops give a tree; `None` where something is nested deeper than anybody can mean.
fn raw_levels(tokens: &[TokenWithSpan]) -> Option<usize> {
    let (mut open, mut here) = (Vec::new(), Bracket::default());
    let (mut cases, mut negations) = (0usize, 0);
    let mut before = &Token::EOF;
    for TokenWithSpan { token, .. } in tokens {
        here.tokens += 1;
        match token {
            Token::LParen | Token::LBracket | Token::LBrace => {
                here.dimensions += usize::from((before, token) == (&Token::RBracket, &Token::LBracket));
                if here.dimensions > LEVELS_MAX || open.len() + 1 >= NESTING_MAX {
                    return None;
                }
                open.push(std::mem::take(&mut here));
            }
            Token::RParen | Token::RBracket | Token::RBrace => {
                let levels = here.levels();
                here = open.pop().unwrap_or_default();
                here.within = here.within.max(levels);
            }
            Token::Comma => {
                here.most = here.most.max(here.tokens + here.within);
                here = Bracket { tokens: 0, within: 0, dimensions: 0, ..here };
            }
            Token::Word(Word { keyword: Keyword::UNION | Keyword::INTERSECT | Keyword::EXCEPT, .. }) => {
                here.set_operations += 1;
            }
            Token::Word(Word { keyword: Keyword::CASE, .. }) => cases += 1,
            Token::Word(Word { keyword: Keyword::END, .. }) => cases = cases.saturating_sub(1),
            _ => {}
        }
        let negates = matches!(token, Token::Word(Word { keyword: Keyword::NOT, .. }));
        negations = if negates { negations + 1 } else { 0 };
        if cases.max(negations) > WORDS_MAX {
            return None;
        }
        before = token;
    }
    // Brackets that nobody closes are an error, but what stands in them is read first.
    Some(open.iter().chain([&here]).map(Bracket::levels).sum())
}

/// Counts the levels above the place of the walk, and makes chains of AND and OR flat on the way down: they may be as long as
/// anybody likes, because it does not matter how their members are grouped.
struct Levels(usize);

impl Levels {
    fn enter(&mut self, levels: usize) -> ControlFlow<()> {
        self.0 += levels;
        if self.0 > LEVELS_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn leave(&mut self, levels: usize) -> ControlFlow<()> {
        self.0 -= levels;
        ControlFlow::Continue(())
    }
}

impl WalkerMut for Levels {
    fn pre_visit_statement(&mut self, statement: &mut ast::Statement) -> ControlFlow<()> {
        if let ast::Statement::Call(ast::Function { args: ast::FunctionArguments::List(list), .. }) = statement {
            name_arguments(&mut list.args);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        flatten(expr);
        quantified::restore(expr);
        signs::keep_apart(expr);
        strings::keep_quotes(expr);
        if let Expr::Function(ast::Function { args: ast::FunctionArguments::List(list), .. }) = expr {
            name_arguments(&mut list.args);
        }
        self.enter(1)
    }

    fn pre_visit_table_factor(&mut self, factor: &mut ast::TableFactor) -> ControlFlow<()> {
        if let ast::TableFactor::Table { args: Some(ast::TableFunctionArgs { args, .. }), .. }
        | ast::TableFactor::Function { args, .. } = factor
        {
            name_arguments(args);
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, _: &mut Expr) -> ControlFlow<()> {
        self.leave(1)
    }

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        self.enter(1 + set_operations(&query.body))
    }

    fn post_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        self.leave(1 + set_operations(&query.body))
    }
}

/// The parser takes the `x` of `f(x => 1)` for an expression, and every later walk would take that for a column.
fn name_arguments(arguments: &mut [ast::FunctionArg]) {
    for argument in arguments {
        if let ast::FunctionArg::ExprNamed { name: Expr::Identifier(name), arg, operator } = argument {
            let arg = std::mem::replace(arg, ast::FunctionArgExpr::Wildcard);
            *argument = ast::FunctionArg::Named { name: name.clone(), arg, operator: operator.clone() };
        }
    }
}

/// The levels that UNION, INTERSECT and EXCEPT make.
fn set_operations(mut body: &SetExpr) -> usize {
    let (mut above, mut most) = (0, 0);
    while let SetExpr::SetOperation { left, right, .. } = body {
        above += 1;
        // To the right there are only those that bind tighter.
        most = most.max(above + set_operations(right));
        body = left;
    }
    most
}

/// Groups the members of a long `a OR b OR c …` by halves.
fn flatten(expr: &mut Expr) {
    let Expr::BinaryOp { op: op @ (BinaryOperator::And | BinaryOperator::Or), .. } = &*expr else { return };
    let op = op.clone();
    let mut length = 0;
    let mut first = &*expr;
    while let Expr::BinaryOp { left, op: inner, .. } = first
        && *inner == op
    {
        length += 1;
        first = left;
    }
    if length < CHAIN_KEPT {
        return;
    }
    let mut members = Vec::with_capacity(length + 1);
    let mut rest = std::mem::replace(expr, Expr::Tuple(Vec::new()));
    loop {
        match rest {
            Expr::BinaryOp { left, op: inner, right } if inner == op => {
                members.push(*right);
                rest = *left;
            }
            first => {
                members.push(first);
                break;
            }
        }
    }
    members.reverse();
    *expr = by_halves(members, &mut |left, right| Expr::BinaryOp {
        left: Box::new(left),
        op: op.clone(),
        right: Box::new(right),
    });
}

/// Joins members in their order, so that none is deeper than need be. There must be one.
pub(crate) fn by_halves<T>(mut members: Vec<T>, join: &mut dyn FnMut(T, T) -> T) -> T {
    if members.len() == 1 {
        return members.remove(0);
    }
    let right = members.split_off(members.len() / 2);
    let (left, right) = (by_halves(members, join), by_halves(right, join));
    join(left, right)
}
