//! Functions, procedures and triggers: CREATE, ALTER and DROP, and DO. With trees of our own: the parser's leave out much of
//! PostgreSQL's.

use serde::{Deserialize, Serialize};
use sqlparser::{
    ast,
    parser::Parser,
    tokenizer::{Location, Token, TokenWithSpan},
};

use super::{
    own::{OwnStatement, Read},
    rescue::{is_word, starts},
    roles::{Parse, RoleName, expect, identifier, list, role_name, setting_name, setting_value, skip, word, words},
    trigger::{CreateTrigger, trigger},
};

#[derive(Clone, Debug)]
pub enum RoutineStatement {
    Create(CreateRoutine),
    Drop { kind: RoutineKind, routines: Vec<Signature>, if_exists: bool, cascade: bool },
    Alter { kind: RoutineKind, routine: Signature, change: RoutineChange },
    Do { language: Option<String>, body: Quoted },
    CreateTrigger(CreateTrigger),
    DropTrigger { name: String, table: ast::ObjectName, if_exists: bool },
    RenameTrigger { name: String, table: ast::ObjectName, to: String },
}

/// What a statement calls the thing that it is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoutineKind {
    Function,
    Procedure,
    /// Either.
    Routine,
}

#[derive(Clone, Debug)]
pub struct CreateRoutine {
    pub name: ast::ObjectName,
    pub is_procedure: bool,
    pub or_replace: bool,
    pub parameters: Vec<ParameterSyntax>,
    pub returns: Option<String>,
    pub returns_set: bool,
    pub options: RoutineOptions,
}

/// Types are kept as text: what they mean is looked up in the catalog.
#[derive(Clone, Debug)]
pub struct ParameterSyntax {
    pub name: String,
    pub mode: Mode,
    pub ty: String,
    pub default: Option<String>,
}

/// How a statement names a routine; without types there must be only one of the name.
#[derive(Clone, Debug)]
pub struct Signature {
    pub name: ast::ObjectName,
    pub types: Option<Vec<String>>,
}

/// What CREATE and ALTER say of a routine; `None`: nothing.
#[derive(Clone, Debug, Default)]
pub struct RoutineOptions {
    pub language: Option<String>,
    /// `i`, `s` or `v`
    pub volatility: Option<char>,
    pub strict: Option<bool>,
    pub leakproof: Option<bool>,
    pub security_definer: Option<bool>,
    /// `s`, `r` or `u`
    pub parallel: Option<char>,
    pub cost: Option<f32>,
    pub rows: Option<f32>,
    pub settings: Vec<(String, SettingSyntax)>,
    pub body: Option<Quoted>,
    /// `RETURN …` or `BEGIN ATOMIC … END`
    pub standard_body: Option<String>,
}

#[derive(Clone, Debug)]
pub enum SettingSyntax {
    Value(String),
    FromCurrent,
    /// RESET, or SET … TO DEFAULT.
    Reset,
}

/// The text of a literal, and where it begins.
#[derive(Clone, Debug)]
pub struct Quoted {
    pub text: String,
    pub start: Location,
    /// Characters of the quote in front of it.
    pub quote: u32,
}

#[derive(Clone, Debug)]
pub enum RoutineChange {
    Owner(RoleName),
    Rename(String),
    Schema(String),
    Options(RoutineOptions),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    In,
    Out,
    InOut,
    Variadic,
    /// A column of RETURNS TABLE.
    Table,
}

impl RoutineStatement {
    pub fn tag(&self) -> &'static str {
        match self {
            RoutineStatement::Create(create) if create.is_procedure => "CREATE PROCEDURE",
            RoutineStatement::Create(_) => "CREATE FUNCTION",
            RoutineStatement::Drop { kind, .. } => kind.word(["DROP FUNCTION", "DROP PROCEDURE", "DROP ROUTINE"]),
            RoutineStatement::Alter { kind, .. } => kind.word(["ALTER FUNCTION", "ALTER PROCEDURE", "ALTER ROUTINE"]),
            RoutineStatement::Do { .. } => "DO",
            RoutineStatement::CreateTrigger(_) => "CREATE TRIGGER",
            RoutineStatement::DropTrigger { .. } => "DROP TRIGGER",
            RoutineStatement::RenameTrigger { .. } => "ALTER TRIGGER",
        }
    }
}

impl RoutineKind {
    /// One of three, for functions, procedures and either.
    pub fn word(self, words: [&'static str; 3]) -> &'static str {
        words[self as usize]
    }
}

impl Mode {
    pub fn is_input(self) -> bool {
        matches!(self, Mode::In | Mode::InOut | Mode::Variadic)
    }

    pub fn is_output(self) -> bool {
        matches!(self, Mode::Out | Mode::InOut | Mode::Table)
    }
}

/// Splits a text at its semicolons, but for those within BEGIN ATOMIC.
pub(super) fn split(tokens: &[TokenWithSpan]) -> Vec<&[TokenWithSpan]> {
    let mut pieces = Vec::new();
    let (mut start, mut open) = (0, 0usize);
    for (at, token) in tokens.iter().enumerate() {
        let begins_atomic = || {
            is_word(token, "ATOMIC")
                && at > start
                && is_word(&tokens[at - 1], "BEGIN")
                && starts(&tokens[start..], &["CREATE"])
        };
        if open > 0 {
            open += usize::from(is_word(token, "CASE"));
            open -= usize::from(is_word(token, "END"));
        } else if token.token == Token::SemiColon {
            pieces.push(&tokens[start..at]);
            start = at + 1;
        } else if begins_atomic() {
            open = 1;
        }
    }
    pieces.push(&tokens[start..]);
    pieces
}

/// Reads the statement if it is one of these; the parser is left behind it.
pub(super) fn read(parser: &mut Parser<'_>) -> Option<Parse<Read>> {
    let at = |position: usize| parser.peek_nth_token(position).token.to_string().to_uppercase();
    let first = at(0);
    let behind = match (first.as_str(), at(1).as_str()) {
        ("CREATE", "OR") => 3,
        ("CREATE" | "ALTER" | "DROP", _) => 1,
        ("DO", _) => return Some(block(parser).map(own)),
        _ => return None,
    };
    let (object, next) = (at(behind), at(behind + 1));
    let or_replace = behind == 3;
    let kind = match object.as_str() {
        "FUNCTION" => RoutineKind::Function,
        "PROCEDURE" => RoutineKind::Procedure,
        "ROUTINE" if first != "CREATE" => RoutineKind::Routine,
        "TRIGGER" => return Some(trigger(parser, &first, or_replace).map(own)),
        "CONSTRAINT" if next == "TRIGGER" && first == "CREATE" => {
            return Some(trigger(parser, &first, or_replace).map(own));
        }
        _ => return None,
    };
    skip(parser, behind + 1);
    let statement = match first.as_str() {
        "CREATE" => create(parser, kind == RoutineKind::Procedure, or_replace).map(RoutineStatement::Create),
        "ALTER" => alter(parser, kind),
        _ => drop(parser, kind),
    };
    Some(statement.map(own))
}

fn own(statement: RoutineStatement) -> Read {
    Read::Own(OwnStatement::Routine(Box::new(statement)))
}

fn create(parser: &mut Parser<'_>, is_procedure: bool, or_replace: bool) -> Parse<CreateRoutine> {
    let name = parser.parse_object_name(false)?;
    let mut parameters = parameters(parser)?;
    let (mut returns, mut returns_set) = (None, false);
    // `RETURNS NULL ON NULL INPUT` is an option.
    if !is_procedure && !is_word(&parser.peek_nth_token(1), "NULL") && word(parser, "RETURNS") {
        if word(parser, "TABLE") {
            returns_set = true;
            parser.expect_token(&Token::LParen)?;
            parameters.extend(list(parser, |parser| {
                let name = identifier(parser)?;
                Ok(ParameterSyntax { name, mode: Mode::Table, ty: type_text(parser)?, default: None })
            })?);
            parser.expect_token(&Token::RParen)?;
        } else {
            returns_set = word(parser, "SETOF");
            returns = Some(type_text(parser)?);
        }
    }
    let options = options(parser)?;
    Ok(CreateRoutine { name, is_procedure, or_replace, parameters, returns, returns_set, options })
}

/// `(…)`
fn parameters(parser: &mut Parser<'_>) -> Parse<Vec<ParameterSyntax>> {
    parser.expect_token(&Token::LParen)?;
    if parser.consume_token(&Token::RParen) {
        return Ok(Vec::new());
    }
    let parameters = list(parser, parameter)?;
    parser.expect_token(&Token::RParen)?;
    Ok(parameters)
}

fn parameter(parser: &mut Parser<'_>) -> Parse<ParameterSyntax> {
    let mut mode = mode(parser);
    let name = if is_type_alone(parser) { String::new() } else { identifier(parser)? };
    // It may also stand behind the name.
    mode = mode.or_else(|| self::mode(parser));
    let ty = type_text(parser)?;
    let has_default =
        word(parser, "DEFAULT") || parser.consume_token(&Token::Eq) || parser.consume_token(&Token::Assignment);
    let default =
        if has_default { Some(parser.parse_expr().and_then(super::depth::checked)?.to_string()) } else { None };
    Ok(ParameterSyntax { name, mode: mode.unwrap_or(Mode::In), ty, default })
}

fn mode(parser: &mut Parser<'_>) -> Option<Mode> {
    if words(parser, &["IN", "OUT"]) || word(parser, "INOUT") {
        Some(Mode::InOut)
    } else if word(parser, "IN") {
        Some(Mode::In)
    } else if word(parser, "OUT") {
        Some(Mode::Out)
    } else if word(parser, "VARIADIC") {
        Some(Mode::Variadic)
    } else {
        None
    }
}

/// Whether a parameter begins with its type: it has no name.
fn is_type_alone(parser: &Parser<'_>) -> bool {
    let [first, second] = [0, 1].map(|at| parser.peek_nth_token(at).token);
    let Token::Word(next) = &second else { return true };
    let (first, next) = (first.to_string().to_uppercase(), next.value.to_uppercase());
    match first.as_str() {
        "DOUBLE" => next == "PRECISION",
        "CHARACTER" | "CHAR" | "NCHAR" | "BIT" => next == "VARYING",
        "NATIONAL" => next.starts_with("CHAR"),
        "TIMESTAMP" | "TIME" => next == "WITH" || next == "WITHOUT",
        "INTERVAL" => ["YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"].contains(&next.as_str()),
        _ => next == "DEFAULT" || next == "ARRAY",
    }
}

/// A type as text, `x%TYPE` too.
pub(super) fn type_text(parser: &mut Parser<'_>) -> Parse<String> {
    let mut text = parser.parse_data_type()?.to_string();
    if parser.consume_token(&Token::Mod) {
        expect(parser, "TYPE")?;
        text.push_str("%TYPE");
    }
    Ok(text)
}

pub(super) fn signature(parser: &mut Parser<'_>) -> Parse<Signature> {
    let name = parser.parse_object_name(false)?;
    let types = match parser.peek_token().token {
        Token::LParen => {
            let inputs = parameters(parser)?.into_iter().filter(|parameter| parameter.mode.is_input());
            Some(inputs.map(|parameter| parameter.ty).collect())
        }
        _ => None,
    };
    Ok(Signature { name, types })
}

fn options(parser: &mut Parser<'_>) -> Parse<RoutineOptions> {
    let mut options = RoutineOptions::default();
    while option(parser, &mut options)? {}
    Ok(options)
}

/// Reads one option; false when there is none.
fn option(parser: &mut Parser<'_>, options: &mut RoutineOptions) -> Parse<bool> {
    for (name, letter) in [("IMMUTABLE", 'i'), ("STABLE", 's'), ("VOLATILE", 'v')] {
        if word(parser, name) {
            options.volatility = Some(letter);
            return Ok(true);
        }
    }
    if word(parser, "LANGUAGE") {
        let token = parser.next_token();
        options.language = Some(match token.token {
            Token::SingleQuotedString(name) => name.to_lowercase(),
            Token::Word(name) => name.value.to_lowercase(),
            _ => return parser.expected("a language", token),
        });
    } else if word(parser, "STRICT") || words(parser, &["RETURNS", "NULL", "ON", "NULL", "INPUT"]) {
        options.strict = Some(true);
    } else if words(parser, &["CALLED", "ON", "NULL", "INPUT"]) {
        options.strict = Some(false);
    } else if word(parser, "LEAKPROOF") {
        options.leakproof = Some(true);
    } else if words(parser, &["NOT", "LEAKPROOF"]) {
        options.leakproof = Some(false);
    } else if word(parser, "EXTERNAL")
        || matches!(parser.peek_token().token, Token::Word(ref next) if next.value.eq_ignore_ascii_case("SECURITY"))
    {
        expect(parser, "SECURITY")?;
        options.security_definer = Some(word(parser, "DEFINER"));
        if options.security_definer == Some(false) {
            expect(parser, "INVOKER")?;
        }
    } else if word(parser, "PARALLEL") {
        let token = parser.next_token();
        options.parallel = Some(match token.token.to_string().to_uppercase().as_str() {
            "SAFE" => 's',
            "RESTRICTED" => 'r',
            "UNSAFE" => 'u',
            _ => return parser.expected("SAFE, RESTRICTED or UNSAFE", token),
        });
    } else if word(parser, "COST") {
        options.cost = Some(number(parser)?);
    } else if word(parser, "ROWS") {
        options.rows = Some(number(parser)?);
    } else if word(parser, "SET") {
        options.settings.push(assignment(parser)?);
    } else if word(parser, "RESET") {
        options.settings.push((setting_name(parser)?, SettingSyntax::Reset));
    } else if word(parser, "AS") {
        options.body = Some(quoted(parser)?);
    } else if word(parser, "RETURN") {
        options.standard_body = Some(format!("RETURN {}", parser.parse_expr().and_then(super::depth::checked)?));
    } else if words(parser, &["BEGIN", "ATOMIC"]) {
        let mut body = "BEGIN ATOMIC\n".to_owned();
        while !word(parser, "END") {
            body.push_str(&format!(" {};\n", parser.parse_statement().and_then(super::depth::checked)?));
            parser.expect_token(&Token::SemiColon)?;
        }
        options.standard_body = Some(body + "END");
    } else {
        return Ok(false);
    }
    Ok(true)
}

fn number(parser: &mut Parser<'_>) -> Parse<f32> {
    let token = parser.next_token();
    match token.token.to_string().parse() {
        Ok(number) => Ok(number),
        Err(_) => parser.expected("a number", token),
    }
}

pub(super) fn assignment(parser: &mut Parser<'_>) -> Parse<(String, SettingSyntax)> {
    let is_time_zone = words(parser, &["TIME", "ZONE"]);
    let name = match is_time_zone {
        true => "TimeZone".to_owned(),
        false => setting_name(parser)?,
    };
    if words(parser, &["FROM", "CURRENT"]) {
        return Ok((name, SettingSyntax::FromCurrent));
    }
    let needs_sign = !is_time_zone && !name.eq_ignore_ascii_case("role");
    if !word(parser, "TO") && !parser.consume_token(&Token::Eq) && needs_sign {
        return parser.expected("TO", parser.peek_token());
    }
    let value = setting_value(parser, &name)?;
    Ok((name, value.map_or(SettingSyntax::Reset, SettingSyntax::Value)))
}

/// The text of a function: a literal of any kind.
fn quoted(parser: &mut Parser<'_>) -> Parse<Quoted> {
    let token = parser.next_token();
    let start = token.span.start;
    let (text, quote) = match token.token {
        Token::SingleQuotedString(text) => (text, 1),
        Token::EscapedStringLiteral(text) => (text, 2),
        Token::DollarQuotedString(text) => {
            let tag = text.tag.as_ref().map_or(0, |tag| tag.chars().count());
            (text.value, tag as u32 + 2)
        }
        _ => return parser.expected("a string", token),
    };
    if parser.peek_token().token == Token::Comma {
        // The file and the symbol of a function in C.
        return parser.expected("one string", parser.peek_token());
    }
    Ok(Quoted { text, start, quote })
}

fn alter(parser: &mut Parser<'_>, kind: RoutineKind) -> Parse<RoutineStatement> {
    let routine = signature(parser)?;
    let change = if words(parser, &["OWNER", "TO"]) {
        RoutineChange::Owner(role_name(parser)?)
    } else if words(parser, &["RENAME", "TO"]) {
        RoutineChange::Rename(identifier(parser)?)
    } else if words(parser, &["SET", "SCHEMA"]) {
        RoutineChange::Schema(identifier(parser)?)
    } else {
        let options = options(parser)?;
        word(parser, "RESTRICT");
        RoutineChange::Options(options)
    };
    Ok(RoutineStatement::Alter { kind, routine, change })
}

fn drop(parser: &mut Parser<'_>, kind: RoutineKind) -> Parse<RoutineStatement> {
    let if_exists = words(parser, &["IF", "EXISTS"]);
    let routines = list(parser, signature)?;
    let cascade = word(parser, "CASCADE");
    let _ = !cascade && word(parser, "RESTRICT");
    Ok(RoutineStatement::Drop { kind, routines, if_exists, cascade })
}

/// `DO [LANGUAGE name] '…'`, the language before or behind.
fn block(parser: &mut Parser<'_>) -> Parse<RoutineStatement> {
    skip(parser, 1);
    let mut options = RoutineOptions::default();
    loop {
        if word(parser, "LANGUAGE") {
            options.language = Some(identifier(parser)?);
        } else if options.body.is_none() {
            options.body = Some(quoted(parser)?);
        } else {
            break;
        }
    }
    match options.body {
        Some(body) => Ok(RoutineStatement::Do { language: options.language, body }),
        None => parser.expected("a string", parser.peek_token()),
    }
}
