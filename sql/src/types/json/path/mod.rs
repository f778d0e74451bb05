//! The type `jsonpath`: `lexer` and `parser` read it, `display` writes it. What it finds in a document is in
//! `expr::functions::json::path`.

mod display;
mod lexer;
mod parser;

use std::sync::Arc;

use crate::{
    error::{Result, SqlError, SqlState},
    types::Numeric,
};

/// A value of type `jsonpath`.
#[derive(Clone, Debug)]
pub struct Path {
    /// `strict`: what is not there is an error.
    pub strict: bool,
    pub steps: Arc<Steps>,
    /// Bytes of the text that it was read from.
    length: usize,
}

/// Where to begin, and what to do with each value that the step before gives. There is at least one.
pub type Steps = Vec<Step>;

#[derive(Clone, Debug)]
pub enum Step {
    /// `$`
    Root,
    /// `@`
    Current,
    /// `last`, in a subscript.
    Last,
    Null,
    Bool(bool),
    Number(Numeric),
    String(String),
    Variable(String),
    /// `.key`
    Key(String),
    /// `.*`
    AnyKey,
    /// `[*]`
    AnyItem,
    /// `[1, 2 to 4]`
    Items(Vec<(Steps, Option<Steps>)>),
    /// `.**{2 to last}`
    Within(Level, Level),
    /// `? (…)`
    Filter(Steps),
    Method(Method),
    /// `.datetime("template")`
    DateTime(Option<String>),
    Binary(Operator, Steps, Steps),
    /// `+` or `-`
    Sign {
        negative: bool,
        operand: Steps,
    },
    Not(Steps),
    IsUnknown(Steps),
    Exists(Steps),
    LikeRegex {
        operand: Steps,
        pattern: String,
        flags: RegexFlags,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    At(u32),
    Last,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Abs,
    Size,
    Type,
    Floor,
    Double,
    Ceiling,
    KeyValue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    StartsWith,
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

/// Letters behind `flag`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RegexFlags {
    /// `i`
    pub ignore_case: bool,
    /// `s`: a dot is any character.
    pub dot_all: bool,
    /// `m`: lines have a beginning and an end.
    pub lines: bool,
    /// `x`: accepted together with `q`, where it means nothing.
    pub expanded: bool,
    /// `q`: nothing in the pattern is special.
    pub literal: bool,
}

impl RegexFlags {
    /// As the flags of `regexp_match` have them.
    pub fn letters(self) -> &'static str {
        match (self.literal, self.ignore_case, self.dot_all, self.lines) {
            (true, true, ..) => "qi",
            (true, false, ..) => "q",
            (false, false, false, false) => "p",
            (false, false, false, true) => "n",
            (false, false, true, false) => "s",
            (false, false, true, true) => "w",
            (false, true, false, false) => "pi",
            (false, true, false, true) => "ni",
            (false, true, true, false) => "si",
            (false, true, true, true) => "wi",
        }
    }
}

impl Path {
    /// Errors: 42601, 22P02.
    pub fn parse(text: &str) -> Result<Path> {
        let (strict, steps) = parser::parse(text)?.ok_or_else(|| {
            let message = format!("invalid input syntax for type jsonpath: \"{text}\"");
            SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
        })?;
        Ok(Path { strict, steps: steps.into(), length: text.len() })
    }

    pub(crate) fn size_bytes(&self) -> usize {
        // A step for every few letters.
        self.length * 32 + 64
    }
}

impl serde::Serialize for Path {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Path {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> std::result::Result<Path, D::Error> {
        let text = <String as serde::Deserialize>::deserialize(deserializer)?;
        Path::parse(&text).map_err(serde::de::Error::custom)
    }
}

impl Method {
    pub fn name(self) -> &'static str {
        match self {
            Method::Abs => "abs",
            Method::Size => "size",
            Method::Type => "type",
            Method::Floor => "floor",
            Method::Double => "double",
            Method::Ceiling => "ceiling",
            Method::KeyValue => "keyvalue",
        }
    }
}

impl Operator {
    pub fn symbol(self) -> &'static str {
        match self {
            Operator::Or => "||",
            Operator::And => "&&",
            Operator::Equal => "==",
            Operator::NotEqual => "!=",
            Operator::Less => "<",
            Operator::LessOrEqual => "<=",
            Operator::Greater => ">",
            Operator::GreaterOrEqual => ">=",
            Operator::StartsWith => "starts with",
            Operator::Add => "+",
            Operator::Subtract => "-",
            Operator::Multiply => "*",
            Operator::Divide => "/",
            Operator::Modulo => "%",
        }
    }

    /// What binds tighter has more.
    fn priority(self) -> u8 {
        match self {
            Operator::Or => 0,
            Operator::And => 1,
            Operator::Add | Operator::Subtract => 3,
            Operator::Multiply | Operator::Divide | Operator::Modulo => 4,
            _ => 2,
        }
    }
}

impl Step {
    /// Whether it gives true, false or unknown.
    pub fn is_predicate(&self) -> bool {
        match self {
            Step::Binary(operator, ..) => operator.priority() < 3,
            Step::Not(_) | Step::IsUnknown(_) | Step::Exists(_) | Step::LikeRegex { .. } => true,
            _ => false,
        }
    }
}
