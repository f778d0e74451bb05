//! Operations of ALTER TABLE on identity columns, most of which the parser does not know: `ADD GENERATED … AS IDENTITY (SEQUENCE
//! NAME s …)` as dumps write it, `SET GENERATED …`, `SET INCREMENT …`, `RESTART`, `DROP IDENTITY`; and the options of such a
//! sequence in any order.

use sqlparser::{
    ast::{self, SequenceOptions},
    keywords::Keyword,
    parser::{Parser, ParserError},
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    depth,
    own::{Options, OwnStatement, Read},
    rescue::{is_word, starts},
    roles::words,
    table::{self, TableChange},
};

/// ALTER TABLE with an operation that the parser does not know, and perhaps others; or ALTER of another kind of relation.
#[derive(Clone, Debug)]
pub struct AlterIdentity {
    pub table: ast::ObjectName,
    pub if_exists: bool,
    /// The first words of the statement, which say what kind of relation it is about.
    pub tag: &'static str,
    pub operations: Vec<TableOperation>,
}

#[derive(Clone, Debug)]
pub enum TableOperation {
    Identity { column: ast::Ident, change: IdentityChange },
    Own(TableChange),
    Other(Box<ast::AlterTableOperation>),
}

#[derive(Clone, Debug)]
pub enum IdentityChange {
    Add {
        always: bool,
        /// The name that the sequence must get; `None`: one is made from those of the table and the column.
        sequence: Option<ast::ObjectName>,
        options: Vec<SequenceOptions>,
    },
    Set {
        always: Option<bool>,
        options: Vec<SequenceOptions>,
        /// RESTART, with the value if one is given.
        restart: Option<Option<ast::Expr>>,
    },
    Drop {
        if_exists: bool,
    },
}

/// Reads ALTER of a relation, unless the parser or `own` knows all of it. `tokens` are the whole statement.
pub(super) fn read(parser: &mut Parser<'_>, tokens: &[TokenWithSpan]) -> Option<Result<Read, ParserError>> {
    let anywhere = |begins: fn(&[TokenWithSpan]) -> bool| (0..tokens.len()).any(|at| begins(&tokens[at..]));
    let is_about = if is_word(&tokens[1], "SEQUENCE") {
        anywhere(|rest| starts(rest, &["SET"]) || starts(rest, &["RENAME", "TO"]) || starts(rest, &["OWNER", "TO"]))
    } else {
        !is_word(&tokens[1], "TABLE") || anywhere(changes_identity) || anywhere(table::begins)
    };
    is_about.then(|| alter_table(parser).map(Read::Own))
}

/// Whether an operation on an identity column begins here.
fn changes_identity(tokens: &[TokenWithSpan]) -> bool {
    const SET: [&str; 8] = ["GENERATED", "INCREMENT", "MINVALUE", "MAXVALUE", "START", "CACHE", "CYCLE", "NO"];
    let word = |at: usize, expected: &str| tokens.get(at).is_some_and(|token| is_word(token, expected));
    let at = if word(1, "COLUMN") { 3 } else { 2 };
    word(0, "ALTER")
        && ((word(at, "ADD") && word(at + 1, "GENERATED"))
            || (word(at, "DROP") && word(at + 1, "IDENTITY"))
            || word(at, "RESTART")
            || (word(at, "SET") && SET.iter().any(|option| word(at + 1, option))))
}

fn alter_table(parser: &mut Parser<'_>) -> Result<OwnStatement, ParserError> {
    parser.expect_keyword(Keyword::ALTER)?;
    const TAGS: [&str; 5] = ["ALTER TABLE", "ALTER VIEW", "ALTER INDEX", "ALTER SEQUENCE", "ALTER MATERIALIZED VIEW"];
    let next = parser.peek_token();
    let Some(tag) = TAGS.into_iter().find(|tag| words(parser, &Vec::from_iter(tag.split(' ').skip(1)))) else {
        return parser.expected("a kind of relation", next);
    };
    let if_exists = parser.parse_keywords(&[Keyword::IF, Keyword::EXISTS]);
    let _only = parser.parse_keyword(Keyword::ONLY);
    let table = parser.parse_object_name(false)?;
    let operations = parser.parse_comma_separated(operation)?;
    Ok(OwnStatement::AlterIdentity(AlterIdentity { table, if_exists, tag, operations }))
}

fn operation(parser: &mut Parser<'_>) -> Result<TableOperation, ParserError> {
    let next = parser.peek_tokens_with_location::<5>();
    if table::begins(&next) {
        return table::read(parser);
    }
    if !changes_identity(&next) {
        let other = parser.parse_alter_table_operation().and_then(depth::checked)?;
        return Ok(TableOperation::Other(Box::new(other)));
    }
    parser.expect_keyword(Keyword::ALTER)?;
    let _column = parser.parse_keyword(Keyword::COLUMN);
    let column = parser.parse_identifier()?;
    let change = if parser.parse_keywords(&[Keyword::ADD, Keyword::GENERATED]) {
        add(parser)?
    } else if parser.parse_keywords(&[Keyword::DROP, Keyword::IDENTITY]) {
        IdentityChange::Drop { if_exists: parser.parse_keywords(&[Keyword::IF, Keyword::EXISTS]) }
    } else {
        set(parser)?
    };
    Ok(TableOperation::Identity { column, change })
}

fn add(parser: &mut Parser<'_>) -> Result<IdentityChange, ParserError> {
    let always = is_always(parser)?;
    parser.expect_keywords(&[Keyword::AS, Keyword::IDENTITY])?;
    let mut options = Options::default();
    let mut sequence = None;
    if parser.consume_token(&Token::LParen) {
        while !parser.consume_token(&Token::RParen) {
            if sequence.is_none() && parser.parse_keywords(&[Keyword::SEQUENCE, Keyword::NAME]) {
                sequence = Some(parser.parse_object_name(false)?);
            } else if !options.read(parser)? {
                return parser.expected("an option of the sequence", parser.peek_token());
            }
        }
    }
    match options.of_identity(parser)? {
        (options, None) => Ok(IdentityChange::Add { always, sequence, options }),
        _ => parser.expected("no RESTART", parser.peek_token()),
    }
}

/// `SET GENERATED …`, `SET option` and `RESTART …`, one behind the other.
fn set(parser: &mut Parser<'_>) -> Result<IdentityChange, ParserError> {
    let (mut always, mut options) = (None, Options::default());
    loop {
        let set = parser.parse_keyword(Keyword::SET);
        let next = parser.peek_token();
        let restarts = is_word(&next, "RESTART");
        if !set && !restarts {
            break;
        }
        if set && always.is_none() && parser.parse_keyword(Keyword::GENERATED) {
            always = Some(is_always(parser)?);
        } else if set == restarts || !options.read(parser)? {
            return parser.expected("an option of an identity column", next);
        }
    }
    let (options, restart) = options.of_identity(parser)?;
    Ok(IdentityChange::Set { always, options, restart })
}

/// `ALWAYS` or `BY DEFAULT`.
fn is_always(parser: &mut Parser<'_>) -> Result<bool, ParserError> {
    let always = parser.parse_keyword(Keyword::ALWAYS);
    if !always {
        parser.expect_keywords(&[Keyword::BY, Keyword::DEFAULT])?;
    }
    Ok(always)
}

/// The parser knows the options behind `AS IDENTITY` in one order only. `tokens` begin with the parenthesis; the tokens in that
/// order, and how many there were.
pub(super) fn in_order(tokens: &[TokenWithSpan]) -> Option<(Vec<TokenWithSpan>, usize)> {
    const ORDER: [&str; 6] = ["INCREMENT", "MINVALUE", "MAXVALUE", "START", "CACHE", "CYCLE"];
    let rank = |token: &TokenWithSpan| ORDER.iter().position(|word| is_word(token, word));
    let end = tokens.iter().position(|token| token.token == Token::RParen)?;
    let mut options: Vec<(usize, Vec<TokenWithSpan>)> = Vec::new();
    let mut rest = &tokens[1..end];
    while let Some(first) = rest.first() {
        let head = if is_word(first, "NO") { 1 } else { 0 };
        let rank_of_option = rank(rest.get(head)?)?;
        let behind = &rest[head + 1..];
        let starts_next = |token: &TokenWithSpan| rank(token).is_some() || is_word(token, "NO");
        let length = head + 1 + behind.iter().position(starts_next).unwrap_or(behind.len());
        options.push((rank_of_option, rest[..length].to_vec()));
        rest = &rest[length..];
    }
    options.sort_by_key(|(rank, _)| *rank);
    let mut ordered = vec![tokens[0].clone()];
    ordered.extend(options.into_iter().flat_map(|(_, tokens)| tokens));
    ordered.push(tokens[end].clone());
    Some((ordered, end + 1))
}
