//! DROP of kinds of objects that nobody can make. Migrations say `DROP POLICY IF EXISTS …` to be sure.

use sqlparser::{ast, parser::Parser, tokenizer::Token};

use super::{
    own::{OwnStatement, Read},
    roles::{Parse, expect, identifier, list, skip, word, words},
};

/// Such a statement.
#[derive(Clone, Debug)]
pub struct DropAbsent {
    pub tag: &'static str,
    /// What messages call an object of the kind.
    pub noun: &'static str,
    pub if_exists: bool,
    pub objects: Vec<Absent>,
}

/// How an object is named.
#[derive(Clone, Debug)]
pub enum Absent {
    Named(ast::ObjectName),
    OfTable(String, ast::ObjectName),
    Aggregate(ast::ObjectName, Vec<ast::DataType>),
    /// Its signs, behind its schema if that is given, and the types of its operands.
    Operator(String, Vec<ast::DataType>),
    Cast(Vec<ast::DataType>),
}

type Reader = fn(&mut Parser<'_>) -> Parse<Absent>;

const KINDS: [(&str, &str, Reader); 9] = [
    ("DROP AGGREGATE", "aggregate", aggregate),
    ("DROP CAST", "cast", cast),
    ("DROP EVENT TRIGGER", "event trigger", named),
    ("DROP OPERATOR", "operator", operator),
    ("DROP POLICY", "policy", of_table),
    ("DROP RULE", "rule", of_table),
    ("DROP SERVER", "server", named),
    ("DROP STATISTICS", "statistics object", named),
    ("DROP SUBSCRIPTION", "subscription", named),
];

/// Reads the statement if it is one of these.
pub(super) fn read(parser: &mut Parser<'_>) -> Option<Parse<Read>> {
    let (tag, noun, reader) = KINDS.into_iter().find(|(tag, ..)| words(parser, &Vec::from_iter(tag.split(' '))))?;
    let if_exists = words(parser, &["IF", "EXISTS"]);
    let objects = list(parser, reader);
    let _ = word(parser, "CASCADE") || word(parser, "RESTRICT");
    Some(objects.map(|objects| Read::Own(OwnStatement::DropAbsent(DropAbsent { tag, noun, if_exists, objects }))))
}

fn named(parser: &mut Parser<'_>) -> Parse<Absent> {
    parser.parse_object_name(false).map(Absent::Named)
}

fn of_table(parser: &mut Parser<'_>) -> Parse<Absent> {
    let name = identifier(parser)?;
    expect(parser, "ON")?;
    Ok(Absent::OfTable(name, parser.parse_object_name(false)?))
}

fn aggregate(parser: &mut Parser<'_>) -> Parse<Absent> {
    Ok(Absent::Aggregate(parser.parse_object_name(false)?, types(parser)?))
}

fn operator(parser: &mut Parser<'_>) -> Parse<Absent> {
    let mut name = String::new();
    if parser.peek_nth_token(1).token == Token::Period {
        name = identifier(parser)? + ".";
        skip(parser, 1);
    }
    // The tokenizer may have cut its signs into several operators that it knows.
    while !matches!(parser.peek_token().token, Token::LParen | Token::Word(_) | Token::EOF) {
        name += &parser.next_token().token.to_string();
    }
    Ok(Absent::Operator(name, types(parser)?))
}

fn cast(parser: &mut Parser<'_>) -> Parse<Absent> {
    parser.expect_token(&Token::LParen)?;
    let from = parser.parse_data_type()?;
    expect(parser, "AS")?;
    let to = parser.parse_data_type()?;
    parser.expect_token(&Token::RParen)?;
    Ok(Absent::Cast(vec![from, to]))
}

/// Reads a list of types in parentheses; `*` and NONE stand for none.
fn types(parser: &mut Parser<'_>) -> Parse<Vec<ast::DataType>> {
    parser.expect_token(&Token::LParen)?;
    let types = list(parser, |parser| match parser.consume_token(&Token::Mul) || word(parser, "NONE") {
        true => Ok(None),
        false => parser.parse_data_type().map(Some),
    })?;
    parser.expect_token(&Token::RParen)?;
    Ok(types.into_iter().flatten().collect())
}
