//! Words that the parser reserves and PostgreSQL does not. Where one of them is a name it ceases to be a keyword; its text and its
//! place stay, so that it is folded and shown as any other name.

use sqlparser::{
    keywords::Keyword,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    rescue::{is_word, starts},
    spellings::is_one_of,
};

/// Keywords of other dialects only.
#[rustfmt::skip]
const FOREIGN: &[Keyword] = &[
    Keyword::ANTI, Keyword::ASOF, Keyword::DISTRIBUTE, Keyword::MATCH_CONDITION, Keyword::MATCH_RECOGNIZE, Keyword::MINUS,
    Keyword::OPEN, Keyword::OUTPUT, Keyword::PIVOT, Keyword::PREWHERE, Keyword::QUALIFY, Keyword::SAMPLE, Keyword::SEMI,
    Keyword::SETTINGS, Keyword::SORT, Keyword::STRUCT, Keyword::TOP, Keyword::UNPIVOT,
];

/// Words that the parser takes for operators behind an expression.
#[rustfmt::skip]
const INFIX: &[Keyword] = &[
    Keyword::AND, Keyword::AT, Keyword::BETWEEN, Keyword::COLLATE, Keyword::DIV, Keyword::GLOB, Keyword::ILIKE, Keyword::IN,
    Keyword::IS, Keyword::LIKE, Keyword::MATCH, Keyword::MEMBER, Keyword::NOT, Keyword::OPERATOR, Keyword::OR, Keyword::REGEXP,
    Keyword::RLIKE, Keyword::SIMILAR, Keyword::XOR,
];

/// Words that end a list of output columns.
#[rustfmt::skip]
const AFTER_OUTPUT: &[&str] = &[
    "except", "fetch", "for", "from", "group", "having", "intersect", "into", "limit", "offset", "on", "order", "returning",
    "union", "where", "window", "with",
];

/// Words behind which an expression begins.
#[rustfmt::skip]
const BEFORE_EXPRESSION: &[&str] = &[
    "all", "and", "between", "both", "by", "case", "distinct", "else", "for", "from", "having", "ilike", "in", "leading", "like",
    "not", "on", "or", "placing", "return", "returning", "select", "then", "to", "trailing", "using", "when", "where", "zone",
];

/// Words behind which `interval` is a type.
const AFTER_TYPE: &[&str] = &["year", "month", "day", "hour", "minute", "second", "array", "default"];

pub(super) fn as_names(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    for at in 0..tokens.len() {
        if let Token::Word(word) = &tokens[at].token
            && is_name(word.keyword, &tokens[..at], &tokens[at + 1..])
            && let Token::Word(word) = &mut tokens[at].token
        {
            word.keyword = Keyword::NoKeyword;
        }
    }
    tokens
}

fn is_name(keyword: Keyword, before: &[TokenWithSpan], after: &[TokenWithSpan]) -> bool {
    let follows = |words| before.last().is_some_and(|last| is_one_of(last, words));
    let precedes = |words| after.first().is_some_and(|next| is_one_of(next, words));
    let opens = || after.first().is_some_and(|next| next.token == Token::LParen);
    match keyword {
        Keyword::TRIM | Keyword::CUBE | Keyword::ROLLUP => !opens(),
        Keyword::REPLACE => follows(&["UPDATE"]),
        Keyword::INDEX => starts(before, &["ALTER", "TABLE"]) && follows(&["DROP"]),
        Keyword::EXISTS => {
            let leader = before.iter().rev().find(|token| !is_word(token, "NOT"));
            !opens() && !leader.is_some_and(|leader| is_word(leader, "IF"))
        }
        Keyword::INTERVAL => before.last().is_none_or(begins_expression) && !goes_on_as_type(after),
        Keyword::EXCLUDE => !opens() && !precedes(&["USING"]),
        Keyword::RECURSIVE => follows(&["WITH"]) && (opens() || precedes(&["AS"])),
        Keyword::GLOBAL => !precedes(&["TEMP", "TEMPORARY"]),
        Keyword::PARTITION => !precedes(&["BY", "OF"]) && !follows(&["ATTACH", "DETACH"]),
        Keyword::CONNECT => !before.first().is_some_and(|first| is_one_of(first, &["GRANT", "REVOKE", "ALTER"])),
        Keyword::FORMAT => {
            let is_listed = before.last().is_some_and(|last| matches!(last.token, Token::LParen | Token::Comma));
            !(starts(before, &["COPY"]) && is_listed)
        }
        other => FOREIGN.contains(&other) || INFIX.contains(&other) && ends_output_column(before, after),
    }
}

/// Whether the word between these tokens is the last one of an output column, behind its expression.
fn ends_output_column(before: &[TokenWithSpan], after: &[TokenWithSpan]) -> bool {
    let ends =
        |next: &TokenWithSpan| matches!(next.token, Token::Comma | Token::RParen) || is_one_of(next, AFTER_OUTPUT);
    let expects_operand = |last: &TokenWithSpan| last.token == Token::Comma || is_one_of(last, BEFORE_EXPRESSION);
    if !after.first().is_none_or(ends) || before.last().is_none_or(expects_operand) {
        return false;
    }
    let mut depth = 0;
    let clause = before.iter().rev().find(|token| {
        depth += i32::from(token.token == Token::RParen) - i32::from(token.token == Token::LParen);
        depth < 0 || depth == 0 && (is_word(token, "SELECT") || is_one_of(token, AFTER_OUTPUT))
    });
    clause.is_some_and(|clause| is_one_of(clause, &["SELECT", "RETURNING"]))
}

fn begins_expression(last: &TokenWithSpan) -> bool {
    match last.token {
        Token::Word(_) => is_one_of(last, BEFORE_EXPRESSION),
        Token::DoubleColon => false,
        _ => true,
    }
}

/// Whether what follows `interval` is a literal or may belong to a type, as in a list of parameters. Before a comma, a closing
/// parenthesis or `=` the parser finds out by itself.
fn goes_on_as_type(after: &[TokenWithSpan]) -> bool {
    let Some(next) = after.first() else { return false };
    match next.token {
        Token::Word(_) => is_one_of(next, AFTER_TYPE),
        Token::LBracket => after.get(1).is_some_and(|close| close.token == Token::RBracket),
        Token::LParen | Token::RParen | Token::Comma | Token::Eq | Token::Placeholder(_) => true,
        Token::SingleQuotedString(_)
        | Token::EscapedStringLiteral(_)
        | Token::UnicodeStringLiteral(_)
        | Token::DollarQuotedString(_) => true,
        _ => false,
    }
}
