//! Operations of ALTER TABLE that the parser does not know, or not in every form.

use sqlparser::{
    ast,
    parser::{Parser, ParserError},
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    depth,
    identity::TableOperation,
    rescue::is_word,
    roles::{expect, identifier, list, word, words},
    storage::Parameter,
};

#[derive(Clone, Debug)]
pub enum TableChange {
    /// `ALTER CONSTRAINT name …`; `None`: not deferrable.
    Constraint {
        name: String,
        deferrable: Option<bool>,
    },
    /// `ALTER COLUMN name SET STATISTICS`; -1: as by default.
    Statistics {
        column: ast::Ident,
        target: i32,
    },
    /// The same with the number of a column of an index, from 1.
    NumberedStatistics {
        number: u64,
        target: i32,
    },
    /// `ALTER COLUMN name SET STORAGE`, by its letter in the catalog.
    Storage {
        column: ast::Ident,
        storage: char,
    },
    /// `SET (name = value, …)` and `RESET (name, …)`, where values are missing.
    Options(Vec<Parameter>),
    Schema(String),
    /// `ALTER COLUMN name DROP EXPRESSION`.
    DropExpression {
        column: ast::Ident,
        if_exists: bool,
    },
    /// `CLUSTER ON index` and `SET WITHOUT CLUSTER`.
    Cluster(Option<String>),
    /// `ALTER COLUMN name [SET DATA] TYPE`.
    Type {
        column: ast::Ident,
        data_type: Box<ast::DataType>,
        collation: Option<ast::ObjectName>,
        using: Option<Box<ast::Expr>>,
    },
    /// `ALTER COLUMN name SET COMPRESSION`, by its letter in the catalog.
    Compression {
        column: ast::Ident,
        method: Option<char>,
    },
    /// `ALTER COLUMN name SET (…)` and `RESET (…)`.
    ColumnOptions {
        column: ast::Ident,
        options: Vec<Parameter>,
    },
    Tablespace(String),
    /// What holds of every table: `SET WITHOUT OIDS`, `SET ACCESS METHOD heap`.
    Nothing,
}

/// Whether one of these begins here.
pub(super) fn begins(tokens: &[TokenWithSpan]) -> bool {
    let word = |at: usize, expected: &str| tokens.get(at).is_some_and(|token| is_word(token, expected));
    let opens = |at: usize| tokens.get(at).is_some_and(|token| token.token == Token::LParen);
    if word(0, "ALTER") {
        let at = if word(1, "COLUMN") { 3 } else { 2 };
        let set = word(at, "SET")
            && ["STATISTICS", "STORAGE", "DATA", "COMPRESSION"].iter().any(|next| word(at + 1, next))
            || (word(at, "SET") || word(at, "RESET")) && opens(at + 1);
        return word(1, "CONSTRAINT") || word(at, "TYPE") || set || word(at, "DROP") && word(at + 1, "EXPRESSION");
    }
    let sets =
        word(0, "SET") && (opens(1) || ["SCHEMA", "WITHOUT", "TABLESPACE", "ACCESS"].iter().any(|next| word(1, next)));
    sets || (word(0, "CLUSTER") && word(1, "ON")) || (word(0, "RESET") && opens(1))
}

pub(super) fn read(parser: &mut Parser<'_>) -> Result<TableOperation, ParserError> {
    let own = |change| Ok(TableOperation::Own(change));
    if words(parser, &["ALTER", "CONSTRAINT"]) {
        let name = identifier(parser)?;
        return own(TableChange::Constraint { name, deferrable: timing(parser)? });
    }
    if words(parser, &["CLUSTER", "ON"]) {
        return own(TableChange::Cluster(Some(identifier(parser)?)));
    }
    if words(parser, &["SET", "WITHOUT", "CLUSTER"]) {
        return own(TableChange::Cluster(None));
    }
    if words(parser, &["SET", "SCHEMA"]) {
        return own(TableChange::Schema(identifier(parser)?));
    }
    if words(parser, &["SET", "TABLESPACE"]) {
        return own(TableChange::Tablespace(identifier(parser)?));
    }
    if words(parser, &["SET", "WITHOUT", "OIDS"]) || words(parser, &["SET", "ACCESS", "METHOD", "HEAP"]) {
        return own(TableChange::Nothing);
    }
    if word(parser, "ALTER") {
        word(parser, "COLUMN");
        return column(parser);
    }
    own(TableChange::Options(options(parser)?))
}

/// `SET (…)` or `RESET (…)`.
fn options(parser: &mut Parser<'_>) -> Result<Vec<Parameter>, ParserError> {
    let sets = is_word(&parser.next_token(), "SET");
    parser.expect_token(&Token::LParen)?;
    let mut options = list(parser, option)?;
    for (_, value) in options.iter_mut().filter(|_| sets) {
        value.get_or_insert_with(|| "true".to_owned());
    }
    parser.expect_token(&Token::RParen)?;
    Ok(options)
}

fn option(parser: &mut Parser<'_>) -> Result<(String, Option<String>), ParserError> {
    let name = parser.parse_object_name(false)?.to_string().to_lowercase();
    if !parser.consume_token(&Token::Eq) {
        return Ok((name, None));
    }
    let value = match parser.next_token().token {
        Token::SingleQuotedString(text) => text,
        Token::Minus => format!("-{}", parser.next_token().token),
        other => other.to_string(),
    };
    Ok((name, Some(value)))
}

fn signed(parser: &mut Parser<'_>) -> Result<i32, ParserError> {
    let sign = if parser.consume_token(&Token::Minus) { -1 } else { 1 };
    Ok(sign * i32::try_from(parser.parse_literal_uint()?).unwrap_or(i32::MAX))
}

fn column(parser: &mut Parser<'_>) -> Result<TableOperation, ParserError> {
    if matches!(parser.peek_token().token, Token::Number(..)) {
        let number = parser.parse_literal_uint()?;
        expect(parser, "SET")?;
        expect(parser, "STATISTICS")?;
        return Ok(TableOperation::Own(TableChange::NumberedStatistics { number, target: signed(parser)? }));
    }
    let column = parser.parse_identifier()?;
    if words(parser, &["DROP", "EXPRESSION"]) {
        return Ok(TableOperation::Own(TableChange::DropExpression {
            column,
            if_exists: words(parser, &["IF", "EXISTS"]),
        }));
    }
    if words(parser, &["SET", "STATISTICS"]) {
        return Ok(TableOperation::Own(TableChange::Statistics { column, target: signed(parser)? }));
    }
    if words(parser, &["SET", "STORAGE"]) {
        let next = parser.next_token();
        let kinds = ["plain", "external", "main", "extended"];
        let Some(kind) = kinds.iter().find(|kind| is_word(&next, kind)) else {
            return parser.expected("a kind of storage", next);
        };
        let storage = if *kind == "extended" { 'x' } else { kind.chars().next().unwrap_or('p') };
        return Ok(TableOperation::Own(TableChange::Storage { column, storage }));
    }
    if words(parser, &["SET", "COMPRESSION"]) {
        let next = parser.next_token();
        let methods = [("default", None), ("pglz", Some('p')), ("lz4", Some('l'))];
        let Some((_, method)) = methods.into_iter().find(|(name, _)| is_word(&next, name)) else {
            return parser.expected("a method of compression", next);
        };
        return Ok(TableOperation::Own(TableChange::Compression { column, method }));
    }
    if !is_word(&parser.peek_token(), "TYPE") && parser.peek_nth_token(1).token == Token::LParen {
        return Ok(TableOperation::Own(TableChange::ColumnOptions { column, options: options(parser)? }));
    }
    words(parser, &["SET", "DATA"]);
    expect(parser, "TYPE")?;
    let data_type = Box::new(parser.parse_data_type()?);
    let collation = word(parser, "COLLATE").then(|| parser.parse_object_name(false)).transpose()?;
    let using =
        word(parser, "USING").then(|| parser.parse_expr().and_then(depth::checked).map(Box::new)).transpose()?;
    Ok(TableOperation::Own(TableChange::Type { column, data_type, collation, using }))
}

/// `[NOT] DEFERRABLE`, `INITIALLY IMMEDIATE|DEFERRED`, in any order: whether the constraint is deferrable, and then whether it is
/// deferred from the beginning.
fn timing(parser: &mut Parser<'_>) -> Result<Option<bool>, ParserError> {
    let (mut deferrable, mut deferred) = (None, None);
    loop {
        let next = parser.peek_token();
        let clash = if words(parser, &["NOT", "DEFERRABLE"]) {
            deferrable.replace(false).is_some()
        } else if word(parser, "DEFERRABLE") {
            deferrable.replace(true).is_some()
        } else if words(parser, &["INITIALLY", "DEFERRED"]) {
            deferred.replace(true).is_some()
        } else if words(parser, &["INITIALLY", "IMMEDIATE"]) {
            deferred.replace(false).is_some()
        } else {
            break;
        };
        if clash || (deferrable == Some(false) && deferred == Some(true)) {
            return parser.expected("one timing of the constraint", next);
        }
    }
    let deferred = deferred.unwrap_or(false);
    Ok(if deferrable.unwrap_or(deferred) { Some(deferred) } else { None })
}

/// The same from what the parser has read of a definition.
pub(crate) fn deferrable(given: Option<&ast::ConstraintCharacteristics>) -> Option<bool> {
    let given = given?;
    let deferred = given.initially == Some(ast::DeferrableInitial::Deferred);
    if given.deferrable.unwrap_or(deferred) { Some(deferred) } else { None }
}
