//! PostgreSQL's statements and clauses that Locus has no parser for. They are refused as unsupported, not as wrong.

use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::rescue::starts;
use crate::error::{SqlError, SqlState};

/// Kinds of objects, as they follow CREATE, ALTER and DROP.
const OBJECTS: &[&[&str]] = &[
    &["ACCESS", "METHOD"],
    &["AGGREGATE"],
    &["CAST"],
    &["COLLATION"],
    &["CONVERSION"],
    &["EVENT", "TRIGGER"],
    &["FOREIGN"],
    &["LANGUAGE"],
    &["OPERATOR"],
    &["POLICY"],
    &["PUBLICATION"],
    &["RECURSIVE", "VIEW"],
    &["RULE"],
    &["SERVER"],
    &["STATISTICS"],
    &["SUBSCRIPTION"],
    &["TABLESPACE"],
    &["TEXT", "SEARCH"],
    &["USER", "MAPPING"],
];

const CLAUSES: &[&[&str]] = &[
    &["ATTACH", "PARTITION"],
    &["DETACH", "PARTITION"],
    &["SEARCH", "BREADTH", "FIRST"],
    &["SEARCH", "DEPTH", "FIRST"],
    &["SECURITY", "LABEL"],
    &["ALL", "IN", "TABLESPACE"],
    &["PREPARE", "TRANSACTION"],
    &["ALTER", "SYSTEM"],
    &["ON", "PARAMETER"],
    &["PROCEDURAL", "LANGUAGE"],
];

/// Replaces the syntax error of a statement that has one of these in it.
pub(super) fn refuse(statement: &[TokenWithSpan], error: SqlError) -> SqlError {
    if error.state() != SqlState::SYNTAX_ERROR {
        return error;
    }
    let verb = ["CREATE", "ALTER", "DROP"].into_iter().find(|verb| starts(statement, &[verb]));
    if let Some(verb) = verb
        && let Some(kind) = OBJECTS.iter().find(|kind| starts(&statement[1..], kind))
    {
        return SqlError::unsupported(format!("{verb} {}", kind.join(" ")));
    }
    let changes_members = |rest: &[TokenWithSpan]| starts(rest, &["ADD"]) || starts(rest, &["DROP"]);
    if starts(statement, &["ALTER", "EXTENSION"]) && statement.get(3..).is_some_and(changes_members) {
        return SqlError::unsupported("a change of the members of an extension");
    }
    let names_columns =
        |tokens: &[TokenWithSpan]| starts(tokens, &["ON", "DELETE", "SET"]) && tokens[4].token == Token::LParen;
    if statement.windows(5).any(names_columns) {
        return SqlError::unsupported("ON DELETE SET with a list of columns in the definition of a column");
    }
    let clause = CLAUSES.iter().find(|clause| statement.windows(clause.len()).any(|tokens| starts(tokens, clause)));
    clause.map_or(error, |clause| SqlError::unsupported(clause.join(" ")))
}
