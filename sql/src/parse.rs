//! From text to syntax trees: `sqlparser` with the PostgreSQL dialect. What it cannot read but we can run is rewritten on
//! the token level first ([`rescue`]); what it rejects is reported the way PostgreSQL does.

pub mod absent;
pub mod backup;
mod calls;
mod comment;
mod conflict;
mod copy;
mod cursor;
pub mod databases;
pub(crate) mod depth;
mod dialect;
mod escapes;
mod exclusion;
mod grants;
mod identity;
mod like;
mod locking;
mod maintenance;
mod materialized;
mod missing;
pub mod operation;
mod own;
mod place;
pub mod publication;
mod quantified;
mod queries;
pub mod replication;
mod rescue;
mod reserved;
pub mod roles;
pub mod routine;
mod signs;
mod spellings;
pub(crate) mod storage;
mod strings;
mod subscripts;
pub(crate) mod table;
mod transaction;
pub(crate) mod traversal;
pub mod trigger;
pub mod types;
mod unreserved;
pub(crate) mod walk;

use std::sync::Arc;

use sqlparser::{
    ast,
    dialect::PostgreSqlDialect,
    parser::{Parser, ParserError},
    tokenizer::{Location, Token, TokenWithSpan, Tokenizer},
};

use crate::{
    error::{Result, SqlError, SqlState},
    names::{NAME_BYTES_MAX, fold, truncate_name},
};

pub use comment::{Comment, Commented};
pub use conflict::ConflictTarget;
pub(crate) use copy::copy_condition;
pub use cursor::Motion;
pub use exclusion::Exclusion;
pub use identity::{AlterIdentity, IdentityChange, TableOperation};
pub use like::{Like, Part};
pub(crate) use locking::{strength, strength_marker};
pub use maintenance::{Maintained, MaintenanceOptions};
pub use materialized::{MaterializedAction, MaterializedStatement};
pub use own::{AlterSequence, OwnStatement};
pub(crate) use place::Source;
pub(crate) use queries::using_list;
pub(crate) use reserved::is_bare_label;
pub use routine::{Mode as ParameterMode, RoutineStatement};
pub(crate) use spellings::{
    COLUMN_LIST, CURRENT_OF, DISTINCT_SETS, NULLS_NOT_DISTINCT, ON_DELETE_SET, ROWS_FROM, VALUES_ALIAS, VARIADIC,
    both_orders, executed, first_bound, operator_class, respelled,
};
pub(crate) use subscripts::indirection;
pub use table::TableChange;
pub use transaction::{Level, Mode, TransactionStatement};
pub use trigger::{Event, Timing};

/// One statement of a text.
#[derive(Clone, Debug)]
pub struct Parsed {
    pub body: Body,
    /// The statement's own text, without the semicolon.
    pub text: Arc<str>,
    /// The whole text that it came in; positions of errors count from its start.
    pub source: Arc<str>,
    /// `AS OF SYSTEM TIME`: when a query of the past is about.
    pub as_of: Option<Box<ast::Expr>>,
    /// Names of relations that said in which database they are. That part is gone from the body; whoever runs it looks whether it was right.
    pub placed: Vec<Vec<String>>,
    /// Identifiers that were too long, as they were written.
    pub truncated: Vec<String>,
}

#[derive(Clone, Debug)]
pub enum Body {
    Empty,
    Sql(Box<ast::Statement>),
    /// A statement that the parser does not know.
    Own(Box<OwnStatement>),
    /// `ALTER TABLE name SPLIT AT VALUES (…), …` (and `ALTER INDEX`): ours. So is `UNSPLIT`, whose `ALL` has no rows.
    SplitAt {
        relation: ast::ObjectName,
        is_index: bool,
        is_unsplit: bool,
        rows: Vec<Vec<ast::Expr>>,
    },
}

impl Body {
    /// Whether the statement's text holds a password or a code.
    pub(crate) fn is_secret(&self) -> bool {
        self.hidden().is_some()
    }

    /// What is shown of such a statement.
    fn hidden(&self) -> Option<&'static str> {
        match self {
            Body::Own(own) if own.is_secret() => Some(own.tag()),
            Body::Sql(syntax) => match &**syntax {
                // It is refused, but its code may still be good.
                ast::Statement::Set(ast::Set::SingleAssignment { variable, .. })
                    if variable.to_string().eq_ignore_ascii_case(ONE_TIME_CODE) =>
                {
                    Some("SET")
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// BACKUP or RESTORE.
    pub(crate) fn transfer(&self) -> Option<&backup::Transfer> {
        if let Body::Own(own) = self { own.transfer() } else { None }
    }

    /// The columns that a statement of ours returns, all of them text; `None`: no rows.
    pub(crate) fn own_columns(&self) -> Option<&'static [&'static str]> {
        match self {
            Body::Own(own) => own.columns(),
            _ => None,
        }
    }
}

/// Memory that a text takes once it is parsed and its statements are under way, in bytes: an estimate, made before anything is
/// taken. Measured were 325 bytes for each word or sign, and 16 KiB for each small statement.
pub(crate) fn weight(text: &str) -> usize {
    const TOKEN: usize = 350;
    const STATEMENT: usize = 16 << 10;
    // The text as a whole and by statements, and its literals in the tree and in the plan.
    const COPIES: usize = 4;
    let mut bytes = text.len() * COPIES;
    let mut in_word = false;
    let mut rest = text.as_bytes();
    while let [first, after @ ..] = rest {
        let is_word = first.is_ascii_alphanumeric() || matches!(first, b'_' | b'.' | 0x80..);
        // What is quoted or a comment counts as one, however long it is.
        let end: Option<&[u8]> = match rest {
            [b'\'', ..] => Some(b"'"),
            [b'"', ..] => Some(b"\""),
            [b'-', b'-', ..] => Some(b"\n"),
            [b'/', b'*', ..] => Some(b"*/"),
            _ => None,
        };
        if !(first.is_ascii_whitespace() || is_word && in_word) {
            bytes += if *first == b';' { STATEMENT } else { TOKEN };
        }
        in_word = is_word;
        rest = match end {
            Some(end) => {
                after.windows(end.len()).position(|bytes| bytes == end).map_or(&[], |at| &after[at + end.len()..])
            }
            None => after,
        };
    }
    bytes
}

/// Splits a text into statements and parses each. Empty statements between semicolons are left out; a text without any
/// statement gives one `Body::Empty`.
pub fn parse(text: &str) -> Result<Vec<Parsed>> {
    let source: Arc<str> = text.into();
    let places = Source::new(text);
    let mut tokens = tokenize(text).map_err(|error| backup::without_quotation(text, error))?;
    // All notices come with the first statement, as in PostgreSQL.
    let mut truncated = truncate_identifiers(&mut tokens);
    let mut statements = Vec::new();
    for piece in routine::split(&tokens) {
        let (Some(first), Some(last)) = (piece.first(), piece.last()) else { continue };
        let start = places.offset(first.span.start);
        let end = places.offset(last.span.end).max(start);
        let (body, as_of, placed) = depth::with_room(piece, || {
            let (mut body, as_of) = parse_one(text, piece, &tokens)
                .map_err(|error| backup::without_quotation(&text[start..], missing::refuse(piece, error)))?;
            let placed = databases::take_databases(&mut body, piece);
            Ok((with_concurrently(body, piece), as_of, placed))
        })?;
        let shown = match body.hidden() {
            // A password must not show up in lists of sessions and statements.
            Some(tag) => format!("{tag} <hidden>").into(),
            None => text[start..end].into(),
        };
        let truncated = std::mem::take(&mut truncated);
        statements.push(Parsed { body, text: shown, source: source.clone(), as_of, placed, truncated });
    }
    if statements.is_empty() {
        statements.push(Parsed {
            body: Body::Empty,
            text: "".into(),
            source,
            as_of: None,
            placed: Vec::new(),
            truncated,
        });
    }
    Ok(statements)
}

/// Parses a text that must be one scalar expression, as it was printed for a descriptor: a default, a check, a key of an index.
pub fn parse_expression(text: &str) -> Result<ast::Expr> {
    expression_in(&dialect::KEPT, text)
}

/// Parses a text that must be one scalar expression, as a user has written it.
pub fn parse_written_expression(text: &str) -> Result<ast::Expr> {
    expression_in(&dialect::WRITTEN, text)
}

fn expression_in(dialect: &'static dialect::Postgres, text: &str) -> Result<ast::Expr> {
    let mut tokens = tokenize(text)?;
    truncate_identifiers(&mut tokens);
    depth::with_room(&tokens, || {
        let mut parser = parser_in(dialect, rescue::rescue(tokens.clone()));
        let expression = parser.parse_expr().and_then(depth::checked);
        let expression = expression.map_err(|error| syntax_error(text, &tokens, error))?;
        match parser.peek_token() {
            TokenWithSpan { token: Token::EOF, .. } => Ok(expression),
            token => Err(near(text, &token)),
        }
    })
}

/// Character position, from 1, of a place in a text; `None` when the parser did not record one.
fn position(text: &str, location: Location) -> Option<u32> {
    Source::new(text).position(location)
}

fn tokenize(text: &str) -> Result<Vec<TokenWithSpan>> {
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().or_else(|error| {
        if let Some(tokens) = escapes::tokens_with_bytes(text)? {
            return Ok(tokens);
        }
        let position = position(text, error.location);
        let rest: String = text.chars().skip(position.unwrap_or(1).saturating_sub(1) as usize).collect();
        let message = if error.message.contains("Unterminated string") {
            format!("unterminated quoted string at or near \"{rest}\"")
        } else if error.message.contains("multi-line comment") {
            format!("unterminated /* comment at or near \"{rest}\"")
        } else if error.message.contains("close delimiter") {
            format!("unterminated quoted identifier at or near \"{rest}\"")
        } else if error.message.contains("dollar") {
            format!("unterminated dollar-quoted string at or near \"{rest}\"")
        } else {
            let word: String = rest.chars().take_while(|character| !character.is_whitespace()).collect();
            format!("syntax error at or near \"{word}\"")
        };
        Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(position))
    })?;
    let junk = |index: &usize| has_trailing_junk(&tokens[*index], tokens.get(*index + 1));
    if let Some(index) = (0..tokens.len()).find(junk) {
        let start = tokens[index].span.start;
        let rest = &text[Source::new(text).offset(start)..];
        let word = rest.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '$' | '.')).next().unwrap_or(rest);
        let message = format!("trailing junk after numeric literal at or near \"{word}\"");
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(position(text, start)));
    }
    if let Some(empty) = tokens.iter().find(|token| matches!(&token.token, Token::Word(word) if word.value.is_empty()))
    {
        let message = "zero-length delimited identifier at or near \"\"\"\"";
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(position(text, empty.span.start)));
    }
    strings::joined(text, tokens).map(signs::separated)
}

/// Cuts identifiers to the length of a name. Returns those that were longer, folded.
fn truncate_identifiers(tokens: &mut [TokenWithSpan]) -> Vec<String> {
    let mut longer = Vec::new();
    for token in tokens {
        if let Token::Word(word) = &mut token.token
            && word.value.len() > NAME_BYTES_MAX
        {
            longer.push(fold(&word.to_ident(token.span)));
            word.value.truncate(truncate_name(&word.value).len());
        }
    }
    longer
}

/// `123abc` is no number with a name; nor are `1_000`, `123L` and `0x1F` numbers.
fn has_trailing_junk(number: &TokenWithSpan, next: Option<&TokenWithSpan>) -> bool {
    let length = number.span.end.column.saturating_sub(number.span.start.column) as usize;
    match &number.token {
        Token::Number(digits, _) => {
            let named =
                |next: &TokenWithSpan| matches!(next.token, Token::Word(_)) && number.span.end == next.span.start;
            digits.len() != length || digits.contains('_') || next.is_some_and(named)
        }
        // Unlike `X'1F'`, which has quotes.
        Token::HexStringLiteral(digits) => length == digits.len() + 2,
        _ => false,
    }
}

fn parser(tokens: Vec<TokenWithSpan>) -> Parser<'static> {
    parser_in(&dialect::WRITTEN, tokens)
}

fn parser_in(dialect: &'static dialect::Postgres, tokens: Vec<TokenWithSpan>) -> Parser<'static> {
    Parser::new(dialect).with_recursion_limit(depth::NESTING_MAX).with_tokens_with_locations(tokens)
}

fn parse_one(text: &str, piece: &[TokenWithSpan], all: &[TokenWithSpan]) -> Result<(Body, Option<Box<ast::Expr>>)> {
    let fail = |error| syntax_error(text, all, error);
    if let Some(parts) = schema_elements(piece) {
        let bodies = parts.into_iter().map(|part| parse_one(text, part, all).map(|(body, _)| body));
        return Ok((Body::Own(Box::new(OwnStatement::Schema(bodies.collect::<Result<_>>()?))), None));
    }
    if let Some(is_index) = rescue::is_split_at(piece) {
        return Ok((parse_split(piece, is_index).map_err(fail)?, None));
    }
    if let Some(token) = reserved::after_from(piece) {
        return Err(near(text, token));
    }
    let (tokens, as_of) = match transaction::take_as_of(piece).map_err(fail)? {
        Some((tokens, time)) => (tokens, Some(time)),
        None => (piece.to_vec(), None),
    };
    if let Some(token) = transaction::nested_as_of(&tokens) {
        return Err(near(text, token));
    }
    let tokens = queries::recursive_view(&tokens).unwrap_or(tokens);
    let mut parser = parser(rescue::rescue(storage::rewrite(tokens)?));
    let body = match own::read(&mut parser, piece) {
        Some(read) => match read.map_err(fail)? {
            own::Read::Own(statement) => Body::Own(Box::new(statement)),
            own::Read::Sql(statement) => Body::Sql(Box::new(statement)),
        },
        None => Body::Sql(parser.parse_statement().map(Box::new).and_then(depth::checked).map_err(fail)?),
    };
    match parser.peek_token() {
        TokenWithSpan { token: Token::EOF, .. } => {}
        token => return Err(near(text, &token)),
    }
    if let Body::Sql(statement) = &body
        && let Some(token) = reserved::taken_for_name(statement, piece)
    {
        return Err(near(text, token));
    }
    Ok((body, as_of))
}

/// Brings back the word that [`rescue`] has taken out of `DROP INDEX CONCURRENTLY`.
fn with_concurrently(body: Body, piece: &[TokenWithSpan]) -> Body {
    match body {
        Body::Sql(drop) if rescue::starts(piece, &["DROP", "INDEX", "CONCURRENTLY"]) => {
            Body::Own(Box::new(OwnStatement::ConcurrentDrop(drop)))
        }
        other => other,
    }
}

/// Divides a CREATE SCHEMA that has statements in it. Each begins with one of two reserved words.
fn schema_elements(piece: &[TokenWithSpan]) -> Option<Vec<&[TokenWithSpan]>> {
    let goes_on = |before: &TokenWithSpan, token: &TokenWithSpan| {
        !spellings::is_one_of(token, &["CREATE", "GRANT"])
            || spellings::is_one_of(before, &["GRANT", "WITH", "AS"])
            || before.token == Token::Comma
    };
    rescue::starts(piece, &["CREATE", "SCHEMA"])
        .then(|| piece.chunk_by(goes_on).collect::<Vec<_>>())
        .filter(|parts| parts.len() > 1)
}

fn parse_split(piece: &[TokenWithSpan], is_index: bool) -> std::result::Result<Body, ParserError> {
    let mut parser = parser(piece.to_vec());
    parser.next_token();
    parser.next_token();
    let relation = parser.parse_object_name(false)?;
    let is_unsplit = rescue::starts(&[parser.next_token()], &["UNSPLIT"]);
    let mut rows: Vec<Vec<ast::Expr>> = Vec::new();
    if !(is_unsplit && parser.parse_keyword(sqlparser::keywords::Keyword::ALL)) {
        parser.expect_keywords(&[sqlparser::keywords::Keyword::AT, sqlparser::keywords::Keyword::VALUES])?;
        rows.extend(parser.parse_values(false, true)?.rows.into_iter().map(|row| row.content));
    }
    match parser.peek_token() {
        TokenWithSpan { token: Token::EOF, .. } => {}
        token => return parser.expected("end of statement", token),
    }
    let rows = depth::checked(rows)?;
    Ok(Body::SplitAt { relation, is_index, is_unsplit, rows })
}

/// The parser's message ends with the place of the token it did not expect; PostgreSQL names that token.
fn syntax_error(text: &str, tokens: &[TokenWithSpan], error: ParserError) -> SqlError {
    let message = match error {
        ParserError::RecursionLimitExceeded => return SqlError::too_deep(),
        ParserError::TokenizerError(message) | ParserError::ParserError(message) => message,
    };
    match error_location(&message) {
        Some(location) => match tokens.iter().find(|token| token.span.start == location) {
            Some(token) => near(text, token),
            None => SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at end of input").at(end_position(text)),
        },
        None if message.contains("found: EOF") => {
            SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at end of input").at(end_position(text))
        }
        None => SqlError::new(SqlState::SYNTAX_ERROR, "syntax error").detail(message),
    }
}

fn end_position(text: &str) -> Option<u32> {
    u32::try_from(text.trim_end().chars().count() + 1).ok()
}

fn error_location(message: &str) -> Option<Location> {
    let (_, place) = message.rsplit_once(" at Line: ")?;
    let (line, column) = place.split_once(", Column: ")?;
    Some(Location { line: line.trim().parse().ok()?, column: column.trim().parse().ok()? })
}

fn near(text: &str, token: &TokenWithSpan) -> SqlError {
    let source = Source::new(text);
    let start = source.offset(token.span.start);
    let end = source.offset(token.span.end).max(start);
    let word = match text.get(start..end) {
        Some(word) if !word.is_empty() => word.to_owned(),
        _ => token.token.to_string(),
    };
    SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{word}\""))
        .at(source.position(token.span.start))
}

/// What a one-time code is called in the start-up packet. It is not a setting: nothing keeps it.
pub const ONE_TIME_CODE: &str = "locus.otp";

#[cfg(test)]
#[path = "parse_test.rs"]
mod tests;
