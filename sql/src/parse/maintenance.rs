//! VACUUM, ANALYZE, REINDEX, CLUSTER and CHECKPOINT.

use sqlparser::{
    ast,
    parser::{Parser, ParserError},
    tokenizer::Token,
};

use super::{
    own::{OwnStatement, Read},
    roles::{identifier, list, skip, word},
};

/// What such a statement is about.
#[derive(Clone, Debug)]
pub enum Maintained {
    /// A table, and the columns that are named.
    Table(ast::ObjectName, Vec<String>),
    /// A table, and the index that CLUSTER is to order it by.
    Ordered(ast::ObjectName, String),
    Index(ast::ObjectName),
    Schema(String),
    Database(String),
}

impl Maintained {
    pub(super) fn relation(&mut self) -> Option<&mut ast::ObjectName> {
        match self {
            Maintained::Table(name, _) | Maintained::Ordered(name, _) | Maintained::Index(name) => Some(name),
            Maintained::Schema(_) | Maintained::Database(_) => None,
        }
    }
}

/// The options that have an effect.
#[derive(Clone, Copy, Debug, Default)]
pub struct MaintenanceOptions {
    /// ANALYZE, or VACUUM with that option.
    pub analyzes: bool,
    /// SKIP_LOCKED.
    pub skips_locked: bool,
}

pub(super) fn read(parser: &mut Parser<'_>, tag: &'static str) -> Result<Read, ParserError> {
    skip(parser, 1);
    let mut options = options(parser)?;
    options.analyzes = tag == "ANALYZE" || (tag == "VACUUM" && options.analyzes);
    let objects = match tag {
        "REINDEX" => vec![reindexed(parser)?],
        _ if tag == "CHECKPOINT" || parser.peek_token().token == Token::EOF => Vec::new(),
        "CLUSTER" => {
            let table = parser.parse_object_name(false)?;
            match word(parser, "USING") {
                true => vec![Maintained::Ordered(table, identifier(parser)?)],
                false => vec![Maintained::Table(table, Vec::new())],
            }
        }
        _ => list(parser, table)?,
    };
    Ok(Read::Own(OwnStatement::Maintenance { tag, objects, options }))
}

/// Reads the options, in parentheses or not.
fn options(parser: &mut Parser<'_>) -> Result<MaintenanceOptions, ParserError> {
    let mut options = MaintenanceOptions::default();
    let is_on = |parser: &Parser<'_>| {
        let value = parser.peek_token().token.to_string().to_ascii_lowercase();
        !matches!(value.trim_matches('\''), "false" | "off" | "0")
    };
    if parser.consume_token(&Token::LParen) {
        while !matches!(parser.peek_token().token, Token::RParen | Token::EOF) {
            if word(parser, "ANALYZE") || word(parser, "ANALYSE") {
                options.analyzes = is_on(parser);
            } else if word(parser, "SKIP_LOCKED") {
                options.skips_locked = is_on(parser);
            } else {
                skip(parser, 1);
            }
        }
        parser.expect_token(&Token::RParen)?;
    }
    while let Some(option) = ["FULL", "FREEZE", "VERBOSE", "ANALYZE", "ANALYSE"].iter().find(|it| word(parser, it)) {
        options.analyzes |= option.starts_with("ANALY");
    }
    Ok(options)
}

fn table(parser: &mut Parser<'_>) -> Result<Maintained, ParserError> {
    let (name, mut columns) = (parser.parse_object_name(false)?, Vec::new());
    if parser.consume_token(&Token::LParen) {
        columns = list(parser, identifier)?;
        parser.expect_token(&Token::RParen)?;
    }
    Ok(Maintained::Table(name, columns))
}

fn reindexed(parser: &mut Parser<'_>) -> Result<Maintained, ParserError> {
    let next = parser.peek_token();
    let kind = ["TABLE", "INDEX", "SCHEMA", "DATABASE", "SYSTEM"].into_iter().find(|kind| word(parser, kind));
    word(parser, "CONCURRENTLY");
    Ok(match kind {
        Some("TABLE") => Maintained::Table(parser.parse_object_name(false)?, Vec::new()),
        Some("INDEX") => Maintained::Index(parser.parse_object_name(false)?),
        Some("SCHEMA") => Maintained::Schema(identifier(parser)?),
        Some(_) => Maintained::Database(identifier(parser)?),
        None => return parser.expected("a kind of object", next),
    })
}
