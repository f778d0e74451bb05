//! CREATE, ALTER and DROP, of TYPE and DOMAIN.

use sqlparser::{
    ast::{self, UserDefinedTypeRepresentation as Representation},
    dialect::{Dialect, PostgreSqlDialect, Precedence},
    keywords::Keyword,
    parser::Parser,
    tokenizer::Token,
};

use super::{
    own::{OwnStatement, Read},
    roles::{Parse, RoleName, expect, identifier, list, role_name, skip, word, words},
};
use crate::names::fold;

#[derive(Clone, Debug)]
pub enum TypeStatement {
    CreateEnum {
        name: ast::ObjectName,
        labels: Vec<String>,
    },
    CreateComposite {
        name: ast::ObjectName,
        attributes: Vec<NewAttribute>,
    },
    CreateRange {
        name: ast::ObjectName,
        options: Vec<RangeOption>,
    },
    CreateDomain {
        name: ast::ObjectName,
        domain: NewDomain,
    },
    /// `domain`: it was called one.
    Alter {
        name: ast::ObjectName,
        change: TypeChange,
        domain: bool,
    },
    AlterDomain {
        name: ast::ObjectName,
        change: DomainChange,
    },
    Drop {
        names: Vec<ast::ObjectName>,
        if_exists: bool,
        cascade: bool,
        domain: bool,
    },
}

/// `name = value` in CREATE TYPE … AS RANGE.
#[derive(Clone, Debug)]
pub enum RangeOption {
    Subtype(ast::DataType),
    Other(String, ast::ObjectName),
}

#[derive(Clone, Debug)]
pub struct NewAttribute {
    pub name: String,
    pub ty: ast::DataType,
    pub collation: Option<ast::ObjectName>,
}

#[derive(Clone, Debug)]
pub enum AttributeChange {
    Add(NewAttribute),
    Drop { name: String, if_exists: bool },
    Type(NewAttribute),
    Rename { from: String, to: String },
}

#[derive(Clone, Debug)]
pub enum TypeChange {
    AddValue {
        label: String,
        if_not_exists: bool,
        /// The label beside which it goes, and whether behind it; `None`: to the end.
        place: Option<(String, bool)>,
    },
    RenameValue {
        from: String,
        to: String,
    },
    Attributes(Vec<AttributeChange>),
    Rename(String),
    SetSchema(String),
    Owner(RoleName),
}

#[derive(Clone, Debug)]
pub struct NewDomain {
    pub collation: Option<ast::ObjectName>,
    pub base: ast::DataType,
    pub default: Option<ast::Expr>,
    pub not_null: bool,
    pub checks: Vec<DomainCheckSpec>,
}

#[derive(Clone, Debug)]
pub struct DomainCheckSpec {
    pub name: Option<String>,
    pub condition: ast::Expr,
    /// False: `NOT VALID`.
    pub is_valid: bool,
}

#[derive(Clone, Debug)]
pub enum DomainChange {
    /// `None`: DROP DEFAULT.
    Default(Option<ast::Expr>),
    NotNull(bool),
    AddCheck(DomainCheckSpec),
    DropCheck {
        name: String,
        if_exists: bool,
    },
    RenameCheck {
        from: String,
        to: String,
    },
    Validate(String),
}

impl TypeStatement {
    pub fn tag(&self) -> &'static str {
        match self {
            TypeStatement::CreateEnum { .. }
            | TypeStatement::CreateComposite { .. }
            | TypeStatement::CreateRange { .. } => "CREATE TYPE",
            TypeStatement::CreateDomain { .. } => "CREATE DOMAIN",
            TypeStatement::Alter { domain: false, .. } => "ALTER TYPE",
            TypeStatement::Alter { .. } | TypeStatement::AlterDomain { .. } => "ALTER DOMAIN",
            TypeStatement::Drop { domain: false, .. } => "DROP TYPE",
            TypeStatement::Drop { .. } => "DROP DOMAIN",
        }
    }
}

/// Reads the statement, whose first two words say that it is one of these.
pub(super) fn read(parser: &mut Parser<'_>, verb: &str, domain: bool) -> Parse<Read> {
    skip(parser, 2);
    if verb == "CREATE"
        && !domain
        && let Some(name) = parser.maybe_parse(range_name)?
    {
        let options = list(parser, range_option)?;
        parser.expect_token(&Token::RParen)?;
        return Ok(Read::Own(OwnStatement::Type(TypeStatement::CreateRange { name, options })));
    }
    let statement = match verb {
        "CREATE" if domain => {
            let name = parser.parse_object_name(false)?;
            TypeStatement::CreateDomain { name, domain: new_domain(parser)? }
        }
        "CREATE" => match parser.parse_create_type()? {
            ast::Statement::CreateType { name, representation: Some(Representation::Enum { labels }) } => {
                // The parser takes names for labels as well.
                if labels.iter().any(|label| label.quote_style != Some('\'')) {
                    return parser.expected("a string", parser.peek_token());
                }
                TypeStatement::CreateEnum { name, labels: labels.into_iter().map(|label| label.value).collect() }
            }
            ast::Statement::CreateType { name, representation: Some(Representation::Composite { attributes }) } => {
                let attribute = |new: ast::UserDefinedTypeCompositeAttributeDef| NewAttribute {
                    name: fold(&new.name),
                    ty: new.data_type,
                    collation: new.collation,
                };
                TypeStatement::CreateComposite { name, attributes: attributes.into_iter().map(attribute).collect() }
            }
            other => return Ok(Read::Sql(other)),
        },
        "ALTER" => {
            let name = parser.parse_object_name(false)?;
            match if domain { domain_change(parser)? } else { None } {
                Some(change) => TypeStatement::AlterDomain { name, change },
                None => TypeStatement::Alter { name, change: change(parser)?, domain },
            }
        }
        _ => {
            let if_exists = words(parser, &["IF", "EXISTS"]);
            let names = list(parser, |parser| parser.parse_object_name(false))?;
            let cascade = word(parser, "CASCADE");
            let _ = !cascade && word(parser, "RESTRICT");
            TypeStatement::Drop { names, if_exists, cascade, domain }
        }
    };
    Ok(Read::Own(OwnStatement::Type(statement)))
}

/// Reads `name AS RANGE (`.
fn range_name(parser: &mut Parser<'_>) -> Parse<ast::ObjectName> {
    let name = parser.parse_object_name(false)?;
    parser.expect_keywords(&[Keyword::AS, Keyword::RANGE])?;
    parser.expect_token(&Token::LParen)?;
    Ok(name)
}

fn range_option(parser: &mut Parser<'_>) -> Parse<RangeOption> {
    let name = fold(&parser.parse_identifier()?);
    parser.expect_token(&Token::Eq)?;
    Ok(match name.as_str() {
        "subtype" => RangeOption::Subtype(parser.parse_data_type()?),
        _ => RangeOption::Other(name, parser.parse_object_name(false)?),
    })
}

fn change(parser: &mut Parser<'_>) -> Parse<TypeChange> {
    if words(parser, &["ADD", "VALUE"]) {
        let if_not_exists = words(parser, &["IF", "NOT", "EXISTS"]);
        let label = parser.parse_literal_string()?;
        let place = if word(parser, "BEFORE") {
            Some((parser.parse_literal_string()?, false))
        } else if word(parser, "AFTER") {
            Some((parser.parse_literal_string()?, true))
        } else {
            None
        };
        return Ok(TypeChange::AddValue { label, if_not_exists, place });
    }
    if words(parser, &["RENAME", "VALUE"]) {
        let from = parser.parse_literal_string()?;
        expect(parser, "TO")?;
        return Ok(TypeChange::RenameValue { from, to: parser.parse_literal_string()? });
    }
    if words(parser, &["RENAME", "ATTRIBUTE"]) {
        let from = identifier(parser)?;
        expect(parser, "TO")?;
        let change = AttributeChange::Rename { from, to: identifier(parser)? };
        skip_behaviour(parser);
        return Ok(TypeChange::Attributes(vec![change]));
    }
    if ["ADD", "DROP", "ALTER"].iter().any(|verb| starts(parser, &[verb, "ATTRIBUTE"])) {
        return list(parser, attribute_change).map(TypeChange::Attributes);
    }
    if words(parser, &["RENAME", "TO"]) {
        return Ok(TypeChange::Rename(identifier(parser)?));
    }
    if words(parser, &["SET", "SCHEMA"]) {
        return Ok(TypeChange::SetSchema(identifier(parser)?));
    }
    expect(parser, "OWNER")?;
    expect(parser, "TO")?;
    Ok(TypeChange::Owner(role_name(parser)?))
}

fn attribute_change(parser: &mut Parser<'_>) -> Parse<AttributeChange> {
    let change = if words(parser, &["DROP", "ATTRIBUTE"]) {
        let if_exists = words(parser, &["IF", "EXISTS"]);
        AttributeChange::Drop { name: identifier(parser)?, if_exists }
    } else if words(parser, &["ADD", "ATTRIBUTE"]) {
        AttributeChange::Add(new_attribute(identifier(parser)?, parser)?)
    } else {
        expect(parser, "ALTER")?;
        expect(parser, "ATTRIBUTE")?;
        let name = identifier(parser)?;
        words(parser, &["SET", "DATA"]);
        expect(parser, "TYPE")?;
        AttributeChange::Type(new_attribute(name, parser)?)
    };
    skip_behaviour(parser);
    Ok(change)
}

fn new_attribute(name: String, parser: &mut Parser<'_>) -> Parse<NewAttribute> {
    let ty = parser.parse_data_type()?;
    let collation = word(parser, "COLLATE").then(|| parser.parse_object_name(false)).transpose()?;
    Ok(NewAttribute { name, ty, collation })
}

/// There are no tables made of a type (`OF`) that a change could cascade to.
fn skip_behaviour(parser: &mut Parser<'_>) {
    let _ = word(parser, "CASCADE") || word(parser, "RESTRICT");
}

fn starts(parser: &Parser<'_>, expected: &[&str]) -> bool {
    expected.iter().enumerate().all(|(at, word)| parser.peek_nth_token(at).token.to_string().eq_ignore_ascii_case(word))
}

fn new_domain(parser: &mut Parser<'_>) -> Parse<NewDomain> {
    word(parser, "AS");
    let mut domain = NewDomain {
        base: parser.parse_data_type()?,
        collation: None,
        default: None,
        not_null: false,
        checks: Vec::new(),
    };
    let mut null = false;
    loop {
        let name = if word(parser, "CONSTRAINT") { Some(identifier(parser)?) } else { None };
        let next = parser.peek_token();
        if word(parser, "COLLATE") {
            domain.collation = Some(parser.parse_object_name(false)?);
        } else if word(parser, "DEFAULT") {
            domain.default = Some(default(parser)?);
        } else if parser.parse_keyword(Keyword::NULL) {
            null = true;
        } else if parser.parse_keywords(&[Keyword::NOT, Keyword::NULL]) {
            domain.not_null = true;
        } else if let Some(check) = check(parser, name.clone())? {
            domain.checks.push(check);
        } else if name.is_none() && next.token == Token::EOF {
            return Ok(domain);
        } else {
            return parser.expected("a constraint that domains can have", next);
        }
        if null && domain.not_null {
            return parser.expected("either NULL or NOT NULL", next);
        }
    }
}

/// An expression that a constraint may follow: `NOT NULL` is none of its operators.
fn default(parser: &mut Parser<'_>) -> Parse<ast::Expr> {
    parser.parse_subexpr(PostgreSqlDialect {}.prec_value(Precedence::Is)).and_then(super::depth::checked)
}

fn check(parser: &mut Parser<'_>, name: Option<String>) -> Parse<Option<DomainCheckSpec>> {
    if !word(parser, "CHECK") {
        return Ok(None);
    }
    parser.expect_token(&Token::LParen)?;
    let condition = parser.parse_expr().and_then(super::depth::checked)?;
    parser.expect_token(&Token::RParen)?;
    Ok(Some(DomainCheckSpec { name, condition, is_valid: !words(parser, &["NOT", "VALID"]) }))
}

/// What only domains can be told; `None`: nothing of that.
fn domain_change(parser: &mut Parser<'_>) -> Parse<Option<DomainChange>> {
    Ok(Some(if words(parser, &["SET", "DEFAULT"]) {
        DomainChange::Default(Some(default(parser)?))
    } else if words(parser, &["DROP", "DEFAULT"]) {
        DomainChange::Default(None)
    } else if words(parser, &["SET", "NOT", "NULL"]) {
        DomainChange::NotNull(true)
    } else if words(parser, &["DROP", "NOT", "NULL"]) {
        DomainChange::NotNull(false)
    } else if words(parser, &["VALIDATE", "CONSTRAINT"]) {
        DomainChange::Validate(identifier(parser)?)
    } else if words(parser, &["DROP", "CONSTRAINT"]) {
        let if_exists = words(parser, &["IF", "EXISTS"]);
        let name = identifier(parser)?;
        let _ = word(parser, "CASCADE") || word(parser, "RESTRICT");
        DomainChange::DropCheck { name, if_exists }
    } else if words(parser, &["RENAME", "CONSTRAINT"]) {
        let from = identifier(parser)?;
        expect(parser, "TO")?;
        DomainChange::RenameCheck { from, to: identifier(parser)? }
    } else if word(parser, "ADD") {
        let name = if word(parser, "CONSTRAINT") { Some(identifier(parser)?) } else { None };
        match check(parser, name)? {
            Some(check) => DomainChange::AddCheck(check),
            None => return parser.expected("CHECK", parser.peek_token()),
        }
    } else {
        return Ok(None);
    }))
}
