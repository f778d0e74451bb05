//! Statements that the parser does not know, or not in every order of their clauses: maintenance commands, sequences, ranges,
//! the modes of transactions.

use std::mem::discriminant;

use sqlparser::{
    ast::{self, SequenceOptions},
    keywords::Keyword,
    parser::{Parser, ParserError},
    tokenizer::{Token, TokenWithSpan},
};

use super::absent::{self, DropAbsent};
use super::backup::{self, Transfer};
use super::cursor;
use super::databases::{self, DatabaseStatement};
use super::identity::{self, AlterIdentity};
use super::operation::{self, Operation};
use super::publication::{self, PublicationStatement};
use super::roles::{self, RoleStatement};
use super::routine::{self, RoutineStatement};
use super::transaction::{self, TransactionStatement};
use super::types::{self, TypeStatement};
use super::{
    comment::{self, Comment},
    maintenance::{self, Maintained, MaintenanceOptions},
    materialized::{self, MaterializedStatement},
    rescue::is_word,
};

/// A statement with a tree of our own.
#[derive(Clone, Debug)]
pub enum OwnStatement {
    /// VACUUM, ANALYZE, REINDEX, CLUSTER, CHECKPOINT: there is nothing to do but to analyse, and the tables must exist.
    Maintenance {
        tag: &'static str,
        objects: Vec<Maintained>,
        options: MaintenanceOptions,
    },
    Materialized(MaterializedStatement),
    DropAbsent(DropAbsent),
    AlterSequence(AlterSequence),
    /// `CREATE UNLOGGED SEQUENCE`, as the statement without that word.
    UnloggedSequence(Box<ast::Statement>),
    AlterIdentity(AlterIdentity),
    /// `DROP INDEX CONCURRENTLY`, as the statement without that word.
    ConcurrentDrop(Box<ast::Statement>),
    /// `ALTER EXTENSION name SET SCHEMA schema`, or `UPDATE [TO version]`.
    AlterExtension {
        name: String,
        schema: Option<String>,
        version: Option<String>,
    },
    /// CREATE SCHEMA, and the statements that it has in it.
    Schema(Vec<super::Body>),
    /// `ALTER RANGE id TRANSFER LEADER TO node`: ours. The numbers are those of `locus.ranges` and `locus.nodes`.
    TransferLeader {
        range: u64,
        node: u64,
    },
    /// `ALTER RANGE id CHECK`: ours.
    CheckRange(u64),
    Transaction(TransactionStatement),
    Comment(Box<Comment>),
    Operation(Operation),
    /// As FETCH, without the rows.
    Move {
        name: ast::Ident,
        direction: ast::FetchDirection,
    },
    /// Roles, privileges, tickets, rules.
    Role(Box<RoleStatement>),
    Type(TypeStatement),
    Database(Box<DatabaseStatement>),
    Publication(Box<PublicationStatement>),
    /// Functions, procedures, triggers, and DO.
    Routine(Box<RoutineStatement>),
}

impl OwnStatement {
    pub fn tag(&self) -> &'static str {
        match self {
            OwnStatement::Maintenance { tag, .. } => tag,
            OwnStatement::DropAbsent(statement) => statement.tag,
            OwnStatement::UnloggedSequence(_) => "CREATE SEQUENCE",
            OwnStatement::AlterSequence(_) => "ALTER SEQUENCE",
            OwnStatement::AlterIdentity(alter) => alter.tag,
            OwnStatement::ConcurrentDrop(_) => "DROP INDEX",
            OwnStatement::Materialized(statement) => statement.tag(),
            OwnStatement::AlterExtension { .. } => "ALTER EXTENSION",
            OwnStatement::Schema(_) => "CREATE SCHEMA",
            OwnStatement::TransferLeader { .. } | OwnStatement::CheckRange(_) => "ALTER RANGE",
            OwnStatement::Transaction(_) => "SET TRANSACTION",
            OwnStatement::Comment(_) => "COMMENT",
            OwnStatement::Move { .. } => "MOVE",
            OwnStatement::Operation(operation) => operation.tag(),
            OwnStatement::Role(statement) => statement.tag(),
            OwnStatement::Type(statement) => statement.tag(),
            OwnStatement::Database(statement) => statement.tag(),
            OwnStatement::Publication(statement) => statement.tag(),
            OwnStatement::Routine(statement) => statement.tag(),
        }
    }

    /// What it is called where it is refused for not [standing alone](Self::stands_alone).
    pub fn name(&self) -> &'static str {
        if let OwnStatement::ConcurrentDrop(_) = self { "DROP INDEX CONCURRENTLY" } else { self.tag() }
    }

    /// DO: nothing changes but by what it runs.
    pub fn is_do(&self) -> bool {
        matches!(self, OwnStatement::Routine(statement) if matches!(**statement, RoutineStatement::Do { .. }))
    }

    /// Whether it is refused in a transaction with others.
    pub fn stands_alone(&self) -> bool {
        match self {
            OwnStatement::Database(statement) => statement.stands_alone(),
            other => matches!(other, OwnStatement::ConcurrentDrop(_) | OwnStatement::Operation(_)),
        }
    }

    /// The columns that it returns, all of them text; `None`: no rows.
    pub fn columns(&self) -> Option<&'static [&'static str]> {
        match self {
            OwnStatement::Role(statement) => statement.columns(),
            OwnStatement::CheckRange(_) => Some(&["outcome", "detail"]),
            _ => self.transfer().map(Transfer::columns),
        }
    }

    /// Whether its text must not be shown or kept.
    pub fn is_secret(&self) -> bool {
        matches!(self, OwnStatement::Role(statement) if statement.is_secret()) || self.transfer().is_some()
    }

    /// BACKUP or RESTORE.
    pub fn transfer(&self) -> Option<&Transfer> {
        let OwnStatement::Database(statement) = self else { return None };
        if let DatabaseStatement::Transfer(transfer) = &**statement { Some(transfer) } else { None }
    }
}

#[derive(Clone, Debug)]
pub struct AlterSequence {
    pub name: ast::ObjectName,
    pub if_exists: bool,
    pub options: Vec<SequenceOptions>,
    pub data_type: Option<ast::DataType>,
    /// RESTART, with the value if one is given.
    pub restart: Option<Option<ast::Expr>>,
    /// `OWNED BY`; `None` within: NONE.
    pub owned_by: Option<Option<ast::ObjectName>>,
}

/// What was read.
pub(super) enum Read {
    Own(OwnStatement),
    Sql(ast::Statement),
}

/// Reads the statement if it is one of these; the parser is left behind it. `tokens` are the whole statement.
pub(super) fn read(parser: &mut Parser<'_>, tokens: &[TokenWithSpan]) -> Option<Result<Read, ParserError>> {
    let words: Vec<String> = (0..2).map(|at| parser.peek_nth_token(at).token.to_string().to_uppercase()).collect();
    match (words[0].as_str(), words[1].as_str()) {
        ("VACUUM", _) => Some(maintenance::read(parser, "VACUUM")),
        ("ANALYZE" | "ANALYSE", _) => Some(maintenance::read(parser, "ANALYZE")),
        ("CHECKPOINT", _) => Some(maintenance::read(parser, "CHECKPOINT")),
        ("CLUSTER", _) => Some(maintenance::read(parser, "CLUSTER")),
        ("REINDEX", _) => Some(maintenance::read(parser, "REINDEX")),
        ("CREATE", "SEQUENCE") => Some(create_sequence(parser)),
        ("CREATE", "UNLOGGED" | "TEMP" | "TEMPORARY") if is_word(&parser.peek_nth_token(2), "SEQUENCE") => {
            Some(create_sequence(parser))
        }
        ("ALTER", "EXTENSION") => Some(alter_extension(parser)),
        ("CREATE", "MATERIALIZED") | ("REFRESH", _) => Some(materialized::read(parser)),
        ("ALTER", "SEQUENCE") => identity::read(parser, tokens).or_else(|| Some(alter_sequence(parser))),
        ("ALTER", "TABLE" | "INDEX" | "MATERIALIZED") => identity::read(parser, tokens),
        ("ALTER", "VIEW") => roles::read(parser).or_else(|| identity::read(parser, tokens)),
        ("ALTER", "RANGE") => Some(alter_range(parser)),
        (verb @ ("CREATE" | "ALTER" | "DROP"), what @ ("TYPE" | "DOMAIN")) => {
            Some(types::read(parser, verb, what == "DOMAIN"))
        }
        (verb @ ("CREATE" | "ALTER" | "DROP"), "DATABASE") => Some(databases::read(parser, verb)),
        (verb @ ("CREATE" | "ALTER" | "DROP"), "PUBLICATION") => Some(publication::read(parser, verb)),
        ("BACKUP" | "RESTORE", _) => Some(backup::read(parser)),
        ("COMMENT", _) => Some(comment::read(parser)),
        ("ALTER", "NODE") | ("CANCEL", "JOB") => Some(operation::read(parser)),
        ("COPY", _) => super::copy::read(parser, tokens),
        ("FETCH" | "MOVE", _) => cursor::read(parser),
        _ => transaction::read(parser)
            .or_else(|| roles::read(parser))
            .or_else(|| routine::read(parser))
            .or_else(|| absent::read(parser)),
    }
}

fn alter_extension(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    parser.expect_keywords(&[Keyword::ALTER, Keyword::EXTENSION])?;
    let (name, mut schema, mut version) = (roles::identifier(parser)?, None, None);
    if parser.parse_keywords(&[Keyword::SET, Keyword::SCHEMA]) {
        schema = Some(roles::identifier(parser)?);
    } else {
        parser.expect_keyword(Keyword::UPDATE)?;
        version = parser.parse_keyword(Keyword::TO).then(|| parser.parse_literal_string()).transpose()?;
    }
    Ok(Read::Own(OwnStatement::AlterExtension { name, schema, version }))
}

fn alter_range(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    parser.next_token();
    parser.next_token();
    let range = parser.parse_literal_uint()?;
    if parser.parse_keyword(Keyword::CHECK) {
        return Ok(Read::Own(OwnStatement::CheckRange(range)));
    }
    for word in ["TRANSFER", "LEADER", "TO"] {
        let token = parser.next_token();
        if !token.token.to_string().eq_ignore_ascii_case(word) {
            return parser.expected(word, token);
        }
    }
    let node = parser.parse_literal_uint()?;
    Ok(Read::Own(OwnStatement::TransferLeader { range, node }))
}

/// The options that CREATE and ALTER SEQUENCE share, in any order.
#[derive(Default)]
pub(super) struct Options {
    options: Vec<SequenceOptions>,
    data_type: Option<ast::DataType>,
    owned_by: Option<Option<ast::ObjectName>>,
    restart: Option<Option<ast::Expr>>,
}

impl Options {
    /// Reads one option; false when there is none. Each may be given once.
    pub(super) fn read(&mut self, parser: &mut Parser<'_>) -> Result<bool, ParserError> {
        let (first, mut next) = (parser.peek_token(), Options::default());
        if !next.read_any(parser)? {
            return Ok(false);
        }
        let is_same = |new| self.options.iter().any(|old| discriminant(old) == discriminant(new));
        let twice = next.options.iter().any(is_same)
            || (self.data_type.is_some() && next.data_type.is_some())
            || (self.owned_by.is_some() && next.owned_by.is_some())
            || (self.restart.is_some() && next.restart.is_some());
        if twice {
            return parser.expected("each option once", first);
        }
        self.options.append(&mut next.options);
        self.data_type = self.data_type.take().or(next.data_type);
        self.owned_by = self.owned_by.take().or(next.owned_by);
        self.restart = self.restart.take().or(next.restart);
        Ok(true)
    }

    fn read_any(&mut self, parser: &mut Parser<'_>) -> Result<bool, ParserError> {
        if parser.parse_keyword(Keyword::INCREMENT) {
            let by = parser.parse_keyword(Keyword::BY);
            self.options.push(SequenceOptions::IncrementBy(parser.parse_number()?, by));
        } else if parser.parse_keyword(Keyword::MINVALUE) {
            self.options.push(SequenceOptions::MinValue(Some(parser.parse_number()?)));
        } else if parser.parse_keyword(Keyword::MAXVALUE) {
            self.options.push(SequenceOptions::MaxValue(Some(parser.parse_number()?)));
        } else if parser.parse_keyword(Keyword::START) {
            let with = parser.parse_keyword(Keyword::WITH);
            self.options.push(SequenceOptions::StartWith(parser.parse_number()?, with));
        } else if parser.parse_keyword(Keyword::CACHE) {
            self.options.push(SequenceOptions::Cache(parser.parse_number()?));
        } else if parser.parse_keyword(Keyword::CYCLE) {
            self.options.push(SequenceOptions::Cycle(false));
        } else if parser.parse_keywords(&[Keyword::NO, Keyword::CYCLE]) {
            self.options.push(SequenceOptions::Cycle(true));
        } else if parser.parse_keywords(&[Keyword::NO, Keyword::MINVALUE]) {
            self.options.push(SequenceOptions::MinValue(None));
        } else if parser.parse_keywords(&[Keyword::NO, Keyword::MAXVALUE]) {
            self.options.push(SequenceOptions::MaxValue(None));
        } else if parser.parse_keyword(Keyword::AS) {
            self.data_type = Some(parser.parse_data_type()?);
        } else if parser.parse_keywords(&[Keyword::OWNED, Keyword::BY]) {
            let none = parser.parse_keyword(Keyword::NONE);
            self.owned_by = Some(if none { None } else { Some(parser.parse_object_name(false)?) });
        } else if parser.parse_keyword(Keyword::RESTART) {
            let with = parser.parse_keyword(Keyword::WITH);
            let number = with || matches!(parser.peek_token().token, Token::Number(..) | Token::Minus);
            self.restart = Some(if number { Some(parser.parse_number()?) } else { None });
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Those of an identity column's sequence, whose type and owner are given by the column; and RESTART.
    pub(super) fn of_identity(
        self,
        parser: &Parser<'_>,
    ) -> Result<(Vec<SequenceOptions>, Option<Option<ast::Expr>>), ParserError> {
        if self.data_type.is_some() || self.owned_by.is_some() {
            return parser.expected("an option of an identity column", parser.peek_token());
        }
        Ok((self.options, self.restart))
    }
}

fn create_sequence(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    parser.next_token();
    let kind = parser.parse_one_of_keywords(&[Keyword::UNLOGGED, Keyword::TEMP, Keyword::TEMPORARY]);
    parser.next_token();
    let if_not_exists = parser.parse_keywords(&[Keyword::IF, Keyword::NOT, Keyword::EXISTS]);
    let name = parser.parse_object_name(false)?;
    let mut options = Options::default();
    while options.read(parser)? {}
    let create = ast::Statement::CreateSequence {
        temporary: kind.is_some_and(|kind| kind != Keyword::UNLOGGED),
        if_not_exists,
        name,
        data_type: options.data_type,
        sequence_options: options.options,
        owned_by: options.owned_by.flatten(),
    };
    Ok(match kind {
        Some(Keyword::UNLOGGED) => Read::Own(OwnStatement::UnloggedSequence(Box::new(create))),
        _ => Read::Sql(create),
    })
}

fn alter_sequence(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    parser.next_token();
    parser.next_token();
    let if_exists = parser.parse_keywords(&[Keyword::IF, Keyword::EXISTS]);
    let name = parser.parse_object_name(false)?;
    let mut options = Options::default();
    while options.read(parser)? {}
    Ok(Read::Own(OwnStatement::AlterSequence(AlterSequence {
        name,
        if_exists,
        options: options.options,
        data_type: options.data_type,
        restart: options.restart,
        owned_by: options.owned_by,
    })))
}
