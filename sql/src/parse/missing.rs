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
    let is_of_hstore = |token: &TokenWithSpan| matches!(&token.token, Token::CustomBinaryOperator(name) if name == "%%" || name == "%#");
    if let Some(operator) = statement.iter().find(|token| is_of_hstore(token)) {
        return SqlError::unsupported(format!("the operator {}", operator.token))
            .hint("Use hstore_to_array or hstore_to_matrix.");
    }
    let computes_ties =
        |tokens: &[TokenWithSpan]| tokens[0].token == Token::RParen && starts(&tokens[2..], &["WITH", "TIES"]);
    if statement.windows(4).any(computes_ties) {
        return SqlError::unsupported("WITH TIES behind a count that is neither a number nor a parameter");
    }
    let clause = CLAUSES.iter().find(|clause| statement.windows(clause.len()).any(|tokens| starts(tokens, clause)));
    clause.map_or(error, |clause| SqlError::unsupported(clause.join(" ")))
}
