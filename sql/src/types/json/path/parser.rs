//! Reads a path by recursive descent. Predicates and other expressions are told apart by what they turn out to be, because both may
//! stand in parentheses.

use super::{
    Level, Method, Operator, RegexFlags, Step, Steps,
    lexer::{Lexer, MALFORMED, Token},
};
use crate::{
    error::{Result, SqlError, SqlState},
    posix::compile,
    stack,
    types::Numeric,
};

/// Operators and brackets of one path: whoever walks it goes as deep.
const NESTED_MAX: usize = 2000;

/// `None` for an empty text. The flag is that of strict mode.
pub(super) fn parse(text: &str) -> Result<Option<(bool, Steps)>> {
    let mut parser = Parser { lexer: Lexer::new(text), token: Token::End, nested: 0 };
    parser.advance()?;
    if parser.token == Token::End {
        return Ok(None);
    }
    let strict = parser.takes_word("strict")?;
    if !strict {
        parser.takes_word("lax")?;
    }
    let steps = parser.any(0)?;
    if parser.token != Token::End {
        return Err(parser.syntax_error());
    }
    check_places(&steps, Place { in_filter: false, in_subscript: false })?;
    Ok(Some((strict, steps)))
}

struct Parser<'t> {
    lexer: Lexer<'t>,
    /// The one to be looked at next.
    token: Token,
    nested: usize,
}

const OPERATORS: &[(&str, Operator)] = &[
    ("||", Operator::Or),
    ("&&", Operator::And),
    ("==", Operator::Equal),
    ("!=", Operator::NotEqual),
    ("<>", Operator::NotEqual),
    ("<", Operator::Less),
    ("<=", Operator::LessOrEqual),
    (">", Operator::Greater),
    (">=", Operator::GreaterOrEqual),
    ("+", Operator::Add),
    ("-", Operator::Subtract),
    ("*", Operator::Multiply),
    ("/", Operator::Divide),
    ("%", Operator::Modulo),
];

const METHODS: [Method; 7] =
    [Method::Abs, Method::Size, Method::Type, Method::Floor, Method::Double, Method::Ceiling, Method::KeyValue];

fn is_predicate(steps: &[Step]) -> bool {
    matches!(steps, [step] if step.is_predicate())
}

impl Parser<'_> {
    fn advance(&mut self) -> Result<Token> {
        let next = self.lexer.next()?;
        Ok(std::mem::replace(&mut self.token, next))
    }

    fn syntax_error(&self) -> SqlError {
        self.lexer.error("syntax error")
    }

    fn is_sign(&self, sign: &str) -> bool {
        matches!(self.token, Token::Sign(found) if found == sign)
    }

    fn is_word(&self, word: &str) -> bool {
        matches!(&self.token, Token::Word(found) if found.eq_ignore_ascii_case(word))
    }

    fn takes_sign(&mut self, sign: &str) -> Result<bool> {
        let found = self.is_sign(sign);
        if found {
            self.advance()?;
        }
        Ok(found)
    }

    fn takes_word(&mut self, word: &str) -> Result<bool> {
        let found = self.is_word(word);
        if found {
            self.advance()?;
        }
        Ok(found)
    }

    fn expect(&mut self, sign: &str) -> Result<()> {
        if self.takes_sign(sign)? { Ok(()) } else { Err(self.syntax_error()) }
    }

    fn nest(&mut self) -> Result<()> {
        self.nested += 1;
        if self.nested > NESTED_MAX { Err(SqlError::too_deep()) } else { Ok(()) }
    }

    fn predicate(&mut self) -> Result<Steps> {
        let steps = self.any(0)?;
        if is_predicate(&steps) { Ok(steps) } else { Err(self.syntax_error()) }
    }

    fn expression(&mut self) -> Result<Steps> {
        let steps = self.any(Operator::Add.priority())?;
        if is_predicate(&steps) { Err(self.syntax_error()) } else { Ok(steps) }
    }

    /// Operators that bind as tight as `priority` or tighter, with their operands.
    fn any(&mut self, priority: u8) -> Result<Steps> {
        self.nest()?;
        let mut left = stack::level(|| self.unary())?;
        loop {
            if priority <= 2 && !is_predicate(&left) && self.takes_word("like_regex")? {
                left = self.like_regex(left)?;
            }
            let Some(operator) = self.operator().filter(|operator| operator.priority() >= priority) else {
                return Ok(left);
            };
            // AND and OR stand between predicates, all others between anything else.
            let joins_predicates = operator.priority() < 2;
            if is_predicate(&left) != joins_predicates {
                return Err(self.syntax_error());
            }
            self.nest()?;
            self.advance()?;
            let step = match operator {
                Operator::StartsWith => {
                    if !self.takes_word("with")? {
                        return Err(self.syntax_error());
                    }
                    let initial = match self.advance()? {
                        Token::String(text) => Step::String(text),
                        Token::Variable(name) => Step::Variable(name),
                        _ => return Err(self.syntax_error()),
                    };
                    Step::Binary(operator, left, vec![initial])
                }
                _ => {
                    let right = stack::level(|| self.any(operator.priority() + 1))?;
                    if is_predicate(&right) != joins_predicates {
                        return Err(self.syntax_error());
                    }
                    Step::Binary(operator, left, right)
                }
            };
            left = vec![step];
        }
    }

    fn operator(&self) -> Option<Operator> {
        match &self.token {
            Token::Sign(sign) => OPERATORS.iter().find(|(symbol, _)| symbol == sign).map(|(_, operator)| *operator),
            _ if self.is_word("starts") => Some(Operator::StartsWith),
            _ => None,
        }
    }

    fn unary(&mut self) -> Result<Steps> {
        let negative = self.is_sign("-");
        if negative || self.is_sign("+") {
            self.nest()?;
            self.advance()?;
            let operand = stack::level(|| self.unary())?;
            return match &operand[..] {
                _ if is_predicate(&operand) => Err(self.syntax_error()),
                [Step::Number(number)] if negative => Ok(vec![Step::Number(number.neg())]),
                [Step::Number(_)] => Ok(operand),
                _ => Ok(vec![Step::Sign { negative, operand }]),
            };
        }
        if self.takes_sign("!")? {
            let operand = match self.is_word("exists") {
                true => self.exists()?,
                false => {
                    self.expect("(")?;
                    let operand = self.predicate()?;
                    self.expect(")")?;
                    operand
                }
            };
            return Ok(vec![Step::Not(operand)]);
        }
        if self.is_word("exists") {
            return self.exists();
        }
        self.accessors()
    }

    fn exists(&mut self) -> Result<Steps> {
        self.advance()?;
        self.expect("(")?;
        let operand = self.expression()?;
        self.expect(")")?;
        Ok(vec![Step::Exists(operand)])
    }

    fn like_regex(&mut self, operand: Steps) -> Result<Steps> {
        let Token::String(pattern) = self.advance()? else { return Err(self.syntax_error()) };
        let mut flags = RegexFlags::default();
        if self.takes_word("flag")? {
            let Token::String(letters) = self.advance()? else { return Err(self.syntax_error()) };
            flags = read_flags(&letters)?;
        }
        compile(&pattern, flags.letters())?;
        Ok(vec![Step::LikeRegex { operand, pattern, flags }])
    }

    /// Something to begin with, and what is done with it.
    fn accessors(&mut self) -> Result<Steps> {
        let mut steps = match &self.token {
            Token::Sign("(") => {
                self.advance()?;
                let inner = self.any(0)?;
                self.expect(")")?;
                if is_predicate(&inner) && self.takes_word("is")? {
                    if !self.takes_word("unknown")? {
                        return Err(self.syntax_error());
                    }
                    return Ok(vec![Step::IsUnknown(inner)]);
                }
                inner
            }
            _ => vec![self.primary()?],
        };
        while let Some(step) = self.accessor()? {
            steps.push(step);
        }
        Ok(steps)
    }

    fn primary(&mut self) -> Result<Step> {
        let step = match &self.token {
            Token::Sign("$") => Step::Root,
            Token::Sign("@") => Step::Current,
            Token::String(text) => Step::String(text.clone()),
            Token::Variable(name) => Step::Variable(name.clone()),
            Token::Integer(number) | Token::Number(number) => Step::Number(number.clone()),
            // Unlike the others these are written in small letters only.
            Token::Word(word) if word == "null" => Step::Null,
            Token::Word(word) if word == "true" => Step::Bool(true),
            Token::Word(word) if word == "false" => Step::Bool(false),
            _ if self.is_word("last") => Step::Last,
            _ => return Err(self.syntax_error()),
        };
        self.advance()?;
        Ok(step)
    }

    fn accessor(&mut self) -> Result<Option<Step>> {
        match self.token {
            Token::Sign("[") => self.subscripts().map(Some),
            Token::Sign("?") => {
                self.advance()?;
                self.expect("(")?;
                let predicate = self.predicate()?;
                self.expect(")")?;
                Ok(Some(Step::Filter(predicate)))
            }
            Token::Sign(".") => {
                self.advance()?;
                self.member().map(Some)
            }
            _ => Ok(None),
        }
    }

    fn subscripts(&mut self) -> Result<Step> {
        self.advance()?;
        if self.takes_sign("*")? {
            self.expect("]")?;
            return Ok(Step::AnyItem);
        }
        let mut subscripts = Vec::new();
        loop {
            let from = self.expression()?;
            let to = if self.takes_word("to")? { Some(self.expression()?) } else { None };
            subscripts.push((from, to));
            if !self.takes_sign(",")? {
                self.expect("]")?;
                return Ok(Step::Items(subscripts));
            }
        }
    }

    /// What follows a dot.
    fn member(&mut self) -> Result<Step> {
        if self.takes_sign("*")? {
            return Ok(Step::AnyKey);
        }
        if self.takes_sign("**")? {
            return self.levels();
        }
        let name = match &self.token {
            Token::Word(name) => name.clone(),
            Token::String(key) => {
                let key = Step::Key(key.clone());
                self.advance()?;
                return Ok(key);
            }
            _ => return Err(self.syntax_error()),
        };
        self.advance()?;
        let method = METHODS.iter().find(|method| method.name().eq_ignore_ascii_case(&name));
        let is_datetime = name.eq_ignore_ascii_case("datetime");
        if !(self.is_sign("(") && (is_datetime || method.is_some())) {
            return Ok(Step::Key(name));
        }
        self.advance()?;
        let step = match method {
            Some(method) => Step::Method(*method),
            None => Step::DateTime(match &self.token {
                Token::String(template) => {
                    let template = template.clone();
                    self.advance()?;
                    Some(template)
                }
                _ => None,
            }),
        };
        self.expect(")")?;
        Ok(step)
    }

    /// `{2}` or `{1 to last}` behind `**`.
    fn levels(&mut self) -> Result<Step> {
        if !self.takes_sign("{")? {
            return Ok(Step::Within(Level::At(0), Level::Last));
        }
        let first = self.level()?;
        let last = if self.takes_word("to")? { self.level()? } else { first };
        self.expect("}")?;
        Ok(Step::Within(first, last))
    }

    fn level(&mut self) -> Result<Level> {
        let level = match &self.token {
            Token::Integer(number) => {
                let level =
                    number.to_i64().and_then(|level| i32::try_from(level).ok()).ok_or_else(|| out_of_range(number))?;
                Level::At(level.unsigned_abs())
            }
            _ if self.is_word("last") => Level::Last,
            _ => return Err(self.syntax_error()),
        };
        self.advance()?;
        Ok(level)
    }
}

fn out_of_range(number: &Numeric) -> SqlError {
    let message = format!("value \"{number}\" is out of range for type integer");
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
}

fn read_flags(letters: &str) -> Result<RegexFlags> {
    let mut flags = RegexFlags::default();
    for letter in letters.chars() {
        match letter {
            'i' => flags.ignore_case = true,
            's' => flags.dot_all = true,
            'm' => flags.lines = true,
            'q' => flags.literal = true,
            'x' => flags.expanded = true,
            other => {
                let detail = format!("Unrecognized flag character \"{other}\" in LIKE_REGEX predicate.");
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, MALFORMED).detail(detail));
            }
        }
    }
    if flags.expanded && !flags.literal {
        let message = "XQuery \"x\" flag (expanded regular expressions) is not implemented";
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(flags)
}

#[derive(Clone, Copy)]
struct Place {
    in_filter: bool,
    in_subscript: bool,
}

/// `@` means something in a filter only, `last` in a subscript.
fn check_places(steps: &[Step], place: Place) -> Result<()> {
    let error = |message: &str| Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    steps.iter().try_for_each(|step| match step {
        Step::Current if !place.in_filter => error("@ is not allowed in root expressions"),
        Step::Last if !place.in_subscript => error("LAST is allowed only in array subscripts"),
        Step::Binary(_, left, right) => stack::level(|| {
            check_places(left, place)?;
            check_places(right, place)
        }),
        Step::Sign { operand, .. } | Step::LikeRegex { operand, .. } => stack::level(|| check_places(operand, place)),
        Step::Not(operand) | Step::IsUnknown(operand) | Step::Exists(operand) => {
            stack::level(|| check_places(operand, place))
        }
        Step::Filter(predicate) => stack::level(|| check_places(predicate, Place { in_filter: true, ..place })),
        Step::Items(subscripts) => stack::level(|| {
            let place = Place { in_subscript: true, ..place };
            subscripts
                .iter()
                .flat_map(|(from, to)| [Some(from), to.as_ref()])
                .flatten()
                .try_for_each(|steps| check_places(steps, place))
        }),
        _ => Ok(()),
    })
}
