//! COMMENT ON: the parser knows fewer objects, and neither every kind of text nor NULL.

use sqlparser::{
    ast,
    parser::{Parser, ParserError},
    tokenizer::Token,
};

use super::{
    own::{OwnStatement, Read},
    roles::{expect, identifier, skip, word, words},
    routine::{self, RoutineKind, Signature},
};

#[derive(Clone, Debug)]
pub struct Comment {
    pub object: Commented,
    /// `None`: the object loses its comment.
    pub text: Option<String>,
}

/// What a comment is about.
#[derive(Clone, Debug)]
pub enum Commented {
    /// The kind in the words of messages.
    Relation {
        kind: &'static str,
        name: ast::ObjectName,
    },
    /// The last part of the name is the column's.
    Column(ast::ObjectName),
    Constraint {
        name: String,
        table: ast::ObjectName,
    },
    DomainConstraint {
        name: String,
        domain: ast::ObjectName,
    },
    Schema(String),
    Database(String),
    Role(String),
    Type(ast::DataType),
    Routine {
        kind: RoutineKind,
        signature: Signature,
    },
    Trigger {
        name: String,
        table: ast::ObjectName,
    },
    /// Something built in that has a name: the kind in the words of messages.
    BuiltIn {
        kind: &'static str,
        name: String,
    },
    /// A kind that takes no comments here.
    Other(String),
}

const RELATIONS: [(&[&str], &str); 5] = [
    (&["TABLE"], "table"),
    (&["VIEW"], "view"),
    (&["MATERIALIZED", "VIEW"], "materialized view"),
    (&["SEQUENCE"], "sequence"),
    (&["INDEX"], "index"),
];

const BUILT_IN: [(&[&str], &str); 8] = [
    (&["EXTENSION"], "extension"),
    (&["PUBLICATION"], "publication"),
    (&["LANGUAGE"], "language"),
    (&["PROCEDURAL", "LANGUAGE"], "language"),
    (&["TABLESPACE"], "tablespace"),
    (&["COLLATION"], "collation"),
    (&["ACCESS", "METHOD"], "access method"),
    (&["CONVERSION"], "conversion"),
];

pub(super) fn read(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    skip(parser, 1);
    expect(parser, "ON")?;
    let object = object(parser)?;
    expect(parser, "IS")?;
    let token = parser.next_token();
    let text = match token.token {
        Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) | Token::UnicodeStringLiteral(text) => text,
        Token::DollarQuotedString(text) => text.value,
        Token::Word(ref word) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case("null") => String::new(),
        _ => return parser.expected("a string or NULL", token),
    };
    let text = Some(text).filter(|text| !text.is_empty());
    Ok(Read::Own(OwnStatement::Comment(Box::new(Comment { object, text }))))
}

fn object(parser: &mut Parser<'_>) -> Result<Commented, ParserError> {
    if let Some(kind) = kind_of(parser, &RELATIONS) {
        return Ok(Commented::Relation { kind, name: parser.parse_object_name(false)? });
    }
    if let Some(kind) = kind_of(parser, &BUILT_IN) {
        return Ok(Commented::BuiltIn { kind, name: identifier(parser)? });
    }
    if word(parser, "COLUMN") {
        return Ok(Commented::Column(parser.parse_object_name(false)?));
    }
    if word(parser, "SCHEMA") {
        return Ok(Commented::Schema(identifier(parser)?));
    }
    if word(parser, "DATABASE") {
        return Ok(Commented::Database(identifier(parser)?));
    }
    if word(parser, "ROLE") {
        return Ok(Commented::Role(identifier(parser)?));
    }
    if word(parser, "TYPE") || word(parser, "DOMAIN") {
        return Ok(Commented::Type(parser.parse_data_type()?));
    }
    let routines =
        [("FUNCTION", RoutineKind::Function), ("PROCEDURE", RoutineKind::Procedure), ("ROUTINE", RoutineKind::Routine)];
    if let Some((_, kind)) = routines.into_iter().find(|(name, _)| word(parser, name)) {
        return Ok(Commented::Routine { kind, signature: routine::signature(parser)? });
    }
    if word(parser, "TRIGGER") {
        let name = identifier(parser)?;
        expect(parser, "ON")?;
        return Ok(Commented::Trigger { name, table: parser.parse_object_name(false)? });
    }
    if word(parser, "CONSTRAINT") {
        let name = identifier(parser)?;
        expect(parser, "ON")?;
        if !word(parser, "DOMAIN") {
            return Ok(Commented::Constraint { name, table: parser.parse_object_name(false)? });
        }
        Ok(Commented::DomainConstraint { name, domain: parser.parse_object_name(false)? })
    } else {
        const OTHERS: [&str; 13] = [
            "AGGREGATE",
            "RULE",
            "POLICY",
            "OPERATOR",
            "CAST",
            "LARGE",
            "STATISTICS",
            "SUBSCRIPTION",
            "SERVER",
            "FOREIGN",
            "EVENT",
            "TEXT",
            "TRANSFORM",
        ];
        match OTHERS.iter().find(|kind| word(parser, kind)) {
            Some(kind) => other(parser, (*kind).to_owned()),
            None => {
                let token = parser.peek_token();
                parser.expected("a kind of object", token)
            }
        }
    }
}

fn kind_of(parser: &mut Parser<'_>, kinds: &[(&[&str], &'static str)]) -> Option<&'static str> {
    kinds.iter().find(|(name, _)| words(parser, name)).map(|(_, kind)| *kind)
}

/// Passes over the name, whatever it is made of.
fn other(parser: &mut Parser<'_>, kind: String) -> Result<Commented, ParserError> {
    let is_end = |token: &Token| match token {
        Token::EOF => true,
        Token::Word(word) => word.quote_style.is_none() && word.value.eq_ignore_ascii_case("is"),
        _ => false,
    };
    while !is_end(&parser.peek_token_ref().token) {
        parser.next_token();
    }
    Ok(Commented::Other(kind))
}
