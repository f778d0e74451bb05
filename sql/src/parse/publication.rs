//! CREATE, ALTER and DROP PUBLICATION.

use sqlparser::{ast, parser::Parser, tokenizer::Token};

use super::{
    own::{OwnStatement, Read},
    roles::{Parse, RoleName, expect, identifier, list, role_name, skip, word, words},
};

#[derive(Clone, Debug)]
pub enum PublicationStatement {
    Create { name: String, has_all_tables: bool, members: Vec<Member>, options: Options },
    Alter { name: String, change: Alteration },
    Drop { names: Vec<String>, if_exists: bool },
}

#[derive(Clone, Debug)]
pub enum Alteration {
    Add(Vec<Member>),
    Set(Vec<Member>),
    Drop(Vec<Member>),
    Options(Options),
    Owner(RoleName),
    Rename(String),
}

#[derive(Clone, Debug)]
pub enum Member {
    Table(ast::ObjectName),
    /// What Locus does not publish by, as it is called in the refusal.
    Unsupported(&'static str),
}

/// Names and values as they were written: what they mean is for `ddl::publication` to say.
pub type Options = Vec<(String, Option<String>)>;

impl PublicationStatement {
    pub fn tag(&self) -> &'static str {
        match self {
            PublicationStatement::Create { .. } => "CREATE PUBLICATION",
            PublicationStatement::Alter { .. } => "ALTER PUBLICATION",
            PublicationStatement::Drop { .. } => "DROP PUBLICATION",
        }
    }
}

/// Reads a statement that begins with `verb PUBLICATION`.
pub(super) fn read(parser: &mut Parser<'_>, verb: &str) -> Parse<Read> {
    skip(parser, 2);
    let statement = match verb {
        "CREATE" => {
            let name = identifier(parser)?;
            let has_all_tables = words(parser, &["FOR", "ALL", "TABLES"]);
            let members = if !has_all_tables && word(parser, "FOR") { members(parser)? } else { Vec::new() };
            let options = if word(parser, "WITH") { options(parser)? } else { Vec::new() };
            PublicationStatement::Create { name, has_all_tables, members, options }
        }
        "ALTER" => PublicationStatement::Alter { name: identifier(parser)?, change: alteration(parser)? },
        _ => {
            let if_exists = words(parser, &["IF", "EXISTS"]);
            let names = list(parser, identifier)?;
            // Nothing rests on a publication.
            let _ = word(parser, "CASCADE") || word(parser, "RESTRICT");
            PublicationStatement::Drop { names, if_exists }
        }
    };
    Ok(Read::Own(OwnStatement::Publication(Box::new(statement))))
}

fn alteration(parser: &mut Parser<'_>) -> Parse<Alteration> {
    if words(parser, &["RENAME", "TO"]) {
        return identifier(parser).map(Alteration::Rename);
    }
    if words(parser, &["OWNER", "TO"]) {
        return role_name(parser).map(Alteration::Owner);
    }
    if word(parser, "ADD") {
        return members(parser).map(Alteration::Add);
    }
    if word(parser, "DROP") {
        return members(parser).map(Alteration::Drop);
    }
    expect(parser, "SET")?;
    match parser.peek_token().token {
        Token::LParen => options(parser).map(Alteration::Options),
        _ => members(parser).map(Alteration::Set),
    }
}

/// The first one says of which kind it is; the others may.
fn members(parser: &mut Parser<'_>) -> Parse<Vec<Member>> {
    let first = parser.peek_token();
    if !first.token.to_string().eq_ignore_ascii_case("TABLES") {
        expect(parser, "TABLE")?;
    }
    list(parser, member)
}

fn member(parser: &mut Parser<'_>) -> Parse<Member> {
    if words(parser, &["TABLES", "IN", "SCHEMA"]) {
        return identifier(parser).map(|_| Member::Unsupported("a publication of TABLES IN SCHEMA"));
    }
    word(parser, "TABLE");
    word(parser, "ONLY");
    let mut member = Member::Table(parser.parse_object_name(false)?);
    let _ = parser.consume_token(&Token::Mul);
    if parser.consume_token(&Token::LParen) {
        list(parser, identifier)?;
        parser.expect_token(&Token::RParen)?;
        member = Member::Unsupported("a list of columns in a publication");
    }
    if word(parser, "WHERE") {
        parser.parse_expr().and_then(super::depth::checked)?;
        member = Member::Unsupported("WHERE in a publication");
    }
    Ok(member)
}

fn options(parser: &mut Parser<'_>) -> Parse<Options> {
    parser.expect_token(&Token::LParen)?;
    let options = list(parser, |parser| {
        let name = identifier(parser)?;
        if !parser.consume_token(&Token::Eq) {
            return Ok((name, None));
        }
        let token = parser.next_token();
        match &token.token {
            Token::Word(word) => Ok((name, Some(word.value.clone()))),
            Token::SingleQuotedString(text) | Token::Number(text, _) => Ok((name, Some(text.clone()))),
            _ => parser.expected("the value of an option", token),
        }
    })?;
    parser.expect_token(&Token::RParen)?;
    Ok(options)
}
