//! A path as PostgreSQL shows it: keys in quotes, parentheses wherever they could matter.

use std::fmt::{self, Display, Formatter, Write};

use super::{Level, Path, RegexFlags, Step};
use crate::{stack, types::json::write_string};

impl Display for Path {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(if self.strict { "strict " } else { "" })?;
        write_steps(&self.steps, true, f)
    }
}

/// How tight a step binds by itself.
fn priority(steps: &[Step]) -> u8 {
    match steps.first() {
        Some(Step::Binary(operator, ..)) => operator.priority(),
        Some(Step::Sign { .. }) => 5,
        _ => 6,
    }
}

fn quoted(text: &str, f: &mut Formatter<'_>) -> fmt::Result {
    let mut out = String::new();
    write_string(text, &mut out);
    f.write_str(&out)
}

fn write_steps(steps: &[Step], in_parentheses: bool, f: &mut Formatter<'_>) -> fmt::Result {
    let Some((first, rest)) = steps.split_first() else { return Ok(()) };
    stack::level(|| match first {
        // Else what follows would belong to the number.
        Step::Number(number) if !rest.is_empty() => write!(f, "({number})"),
        first => write_first(first, in_parentheses, f),
    })?;
    rest.iter().try_for_each(|step| write_accessor(step, f))
}

fn write_first(step: &Step, in_parentheses: bool, f: &mut Formatter<'_>) -> fmt::Result {
    let operand = |operand: &[Step], own: u8, f: &mut Formatter<'_>| write_steps(operand, priority(operand) <= own, f);
    let (open, close) = if in_parentheses { ("(", ")") } else { ("", "") };
    match step {
        Step::Root => f.write_char('$'),
        Step::Current => f.write_char('@'),
        Step::Last => f.write_str("last"),
        Step::Null => f.write_str("null"),
        Step::Bool(value) => write!(f, "{value}"),
        Step::Number(number) => write!(f, "{number}"),
        Step::String(text) => quoted(text, f),
        Step::Variable(name) => {
            f.write_char('$')?;
            quoted(name, f)
        }
        Step::Binary(operator, left, right) => {
            f.write_str(open)?;
            operand(left, operator.priority(), f)?;
            write!(f, " {} ", operator.symbol())?;
            operand(right, operator.priority(), f)?;
            f.write_str(close)
        }
        Step::Sign { negative, operand: inner } => {
            f.write_str(open)?;
            f.write_char(if *negative { '-' } else { '+' })?;
            operand(inner, 5, f)?;
            f.write_str(close)
        }
        Step::LikeRegex { operand: inner, pattern, flags } => {
            f.write_str(open)?;
            operand(inner, 6, f)?;
            f.write_str(" like_regex ")?;
            quoted(pattern, f)?;
            write_flags(*flags, f)?;
            f.write_str(close)
        }
        Step::Not(inner) => write_call("!(", inner, ")", f),
        Step::IsUnknown(inner) => write_call("(", inner, ") is unknown", f),
        Step::Exists(inner) => write_call("exists (", inner, ")", f),
        accessor => write_accessor(accessor, f),
    }
}

fn write_call(before: &str, inner: &[Step], after: &str, f: &mut Formatter<'_>) -> fmt::Result {
    f.write_str(before)?;
    write_steps(inner, false, f)?;
    f.write_str(after)
}

fn write_flags(flags: RegexFlags, f: &mut Formatter<'_>) -> fmt::Result {
    if flags == RegexFlags::default() {
        return Ok(());
    }
    f.write_str(" flag \"")?;
    let letters = [
        (flags.ignore_case, 'i'),
        (flags.dot_all, 's'),
        (flags.lines, 'm'),
        (flags.expanded, 'x'),
        (flags.literal, 'q'),
    ];
    for (is_set, letter) in letters {
        if is_set {
            f.write_char(letter)?;
        }
    }
    f.write_char('"')
}

fn write_accessor(step: &Step, f: &mut Formatter<'_>) -> fmt::Result {
    match step {
        Step::Key(key) => {
            f.write_char('.')?;
            quoted(key, f)
        }
        Step::AnyKey => f.write_str(".*"),
        Step::AnyItem => f.write_str("[*]"),
        Step::Items(subscripts) => {
            f.write_char('[')?;
            for (index, (from, to)) in subscripts.iter().enumerate() {
                f.write_str(if index > 0 { "," } else { "" })?;
                write_steps(from, false, f)?;
                if let Some(to) = to {
                    f.write_str(" to ")?;
                    write_steps(to, false, f)?;
                }
            }
            f.write_char(']')
        }
        Step::Within(Level::At(0), Level::Last) => f.write_str(".**"),
        Step::Within(first, last) if first == last => write!(f, ".**{{{first}}}"),
        Step::Within(first, last) => write!(f, ".**{{{first} to {last}}}"),
        Step::Filter(predicate) => write_call("?(", predicate, ")", f),
        Step::Method(method) => write!(f, ".{}()", method.name()),
        Step::DateTime(template) => {
            f.write_str(".datetime(")?;
            template.iter().try_for_each(|template| quoted(template, f))?;
            f.write_char(')')
        }
        _ => Ok(()),
    }
}

impl Display for Level {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Level::At(level) => write!(f, "{level}"),
            Level::Last => f.write_str("last"),
        }
    }
}
