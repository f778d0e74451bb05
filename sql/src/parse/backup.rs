//! BACKUP and RESTORE: ours.

use sqlparser::{ast, parser::Parser, tokenizer::Token};

use super::{
    databases::DatabaseStatement,
    depth,
    own::{OwnStatement, Read},
    roles::{Parse, Secret, expect, identifier, list, word, words},
};
use crate::error::{SqlError, SqlState};

/// `BACKUP DATABASE name TO 'location' [WITH (option ['value'], …)]`, `BACKUP STOP 'location'`, or
/// `RESTORE DATABASE name FROM 'location' [AS OF SYSTEM TIME time] [WITH (…)]`.
#[derive(Clone, Debug)]
pub struct Transfer {
    pub verb: Verb,
    /// Of the database; empty for [`Verb::Stop`].
    pub name: String,
    /// Somebody may have put a key into it.
    pub location: Secret,
    pub as_of: Option<ast::Expr>,
    /// As they were written: what there is, and what it means, is for `backup` to say.
    pub options: Vec<(String, Option<Secret>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Backup,
    /// Ends a continuous backup.
    Stop,
    Restore,
}

impl Transfer {
    pub fn tag(&self) -> &'static str {
        if self.verb == Verb::Restore { "RESTORE" } else { "BACKUP" }
    }

    /// The columns of the row that it returns.
    pub fn columns(&self) -> &'static [&'static str] {
        match self.verb {
            Verb::Backup => &["kind", "as_of", "entries", "bytes"],
            Verb::Stop => &["as_of"],
            Verb::Restore => &["as_of", "entries", "bytes"],
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parse<Read> {
    let verb = if words(parser, &["BACKUP", "STOP"]) {
        Verb::Stop
    } else if word(parser, "BACKUP") {
        Verb::Backup
    } else {
        expect(parser, "RESTORE")?;
        Verb::Restore
    };
    let mut name = String::new();
    if verb != Verb::Stop {
        expect(parser, "DATABASE")?;
        name = identifier(parser)?;
        expect(parser, if verb == Verb::Restore { "FROM" } else { "TO" })?;
    }
    let Some(location) = text(parser) else { return parser.expected("a location", parser.peek_token()) };
    let is_past = verb == Verb::Restore && words(parser, &["AS", "OF", "SYSTEM", "TIME"]);
    let as_of = is_past.then(|| parser.parse_expr().and_then(depth::checked)).transpose()?;
    let mut options = Vec::new();
    if verb != Verb::Stop && word(parser, "WITH") {
        parser.expect_token(&Token::LParen)?;
        options = list(parser, option)?;
        parser.expect_token(&Token::RParen)?;
    }
    let transfer = Box::new(Transfer { verb, name, location, as_of, options });
    Ok(Read::Own(OwnStatement::Database(Box::new(DatabaseStatement::Transfer(transfer)))))
}

fn option(parser: &mut Parser<'_>) -> Parse<(String, Option<Secret>)> {
    // An identifier may be a string, and an unknown one stands in an error.
    if !matches!(parser.peek_token().token, Token::Word(_)) {
        return parser.expected("an option", parser.peek_token());
    }
    let name = identifier(parser)?;
    let _ = parser.consume_token(&Token::Eq);
    let flag = ["true", "false", "on", "off"].into_iter().find(|flag| word(parser, flag));
    Ok((name, flag.map(|flag| Secret(flag.to_owned())).or_else(|| text(parser))))
}

fn text(parser: &mut Parser<'_>) -> Option<Secret> {
    let text = match parser.peek_token().token {
        Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) => text,
        Token::DollarQuotedString(text) => text.value,
        _ => return None,
    };
    parser.next_token();
    Some(Secret(text))
}

/// Takes what was written out of a syntax error of these statements, as it may be a passphrase. Its position stays.
pub(super) fn without_quotation(statement: &str, error: SqlError) -> SqlError {
    let first = statement.split_whitespace().next().unwrap_or_default();
    let verb = ["BACKUP", "RESTORE"].into_iter().find(|verb| first.eq_ignore_ascii_case(verb));
    match verb.filter(|_| error.state() == SqlState::SYNTAX_ERROR) {
        Some(verb) => {
            SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error in {verb}")).at(error.fields().position)
        }
        None => error,
    }
}
