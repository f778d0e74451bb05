//! LIKE, SIMILAR TO and the functions of regular expressions; how those match is in `expr::posix`.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    interrupt,
    names::lower,
    posix::{Match, Pattern, compile},
    types::{
        Array, DataType, Value,
        limit::{check_bytes, check_items, collect_items},
    },
};

pub(super) fn register(registry: &mut Registry) {
    operators(registry);
    replacing(registry);
    finding(registry);
    splitting(registry);
}

fn operators(registry: &mut Registry) {
    // Patterns see the blanks at the end of a `char(n)`, which a cast to text would drop.
    for subject in ["text", "bpchar"] {
        let signature = |name: &str| super::leak(format!("{name}({subject}, text) bool"));
        define!(registry, signature("~~"), |_, s: &str, p: &str| like(s, p));
        define!(registry, signature("!~~"), |_, s: &str, p: &str| like(s, p).map(|found| !found));
        define!(registry, signature("~~*"), |_, s: &str, p: &str| like(&lower(s), &lower(p)));
        define!(registry, signature("!~~*"), |_, s: &str, p: &str| like(&lower(s), &lower(p)).map(|found| !found));
        for name in ["~", "!~", "~*", "!~*"] {
            define!(registry, signature(name), |call, s: &str, p: &str| {
                let flags = if call.name.ends_with('*') { "i" } else { "" };
                compile(p, flags)?.is_match(s)? != call.name.starts_with('!')
            });
        }
    }
    for name in ["~~", "!~~"] {
        define!(registry, super::leak(format!("{name}(bytea, bytea) bool")), |call, s: &[u8], p: &[u8]| {
            let [s, p] = [s, p].map(|bytes| bytes.iter().copied().map(char::from).collect::<String>());
            like(&s, &p)? != call.name.starts_with('!')
        });
    }
    define!(registry, "like(text, text) bool", |_, s: &str, p: &str| like(s, p));
    define!(registry, "notlike(text, text) bool", |_, s: &str, p: &str| like(s, p).map(|found| !found));
    define!(registry, "like_escape(text, text) text", |_, pattern: &str, escape: &str| like_escape(pattern, escape));
    define!(registry, "similar_to_escape(text) text", |_, pattern: &str| similar_to(pattern, "\\"));
    define!(registry, "similar_to_escape(text, text) text", |_, pattern: &str, escape: &str| similar_to(
        pattern, escape
    ));
}

/// Whether the whole text matches: `%` any characters, `_` one, `\` takes the next literally.
fn like(text: &str, pattern: &str) -> Result<bool> {
    if !pattern.contains(['_', '\\']) {
        return Ok(like_pieces(text, pattern));
    }
    let text: Vec<char> = text.chars().collect();
    let pattern: Vec<char> = pattern.chars().collect();
    let (mut at, mut in_pattern) = (0, 0);
    // Where to go on after a mismatch: behind the last `%`, one character further in the text.
    let mut retry: Option<(usize, usize)> = None;
    loop {
        interrupt::check()?;
        let matched = match pattern.get(in_pattern) {
            Some('%') => {
                retry = Some((in_pattern + 1, at));
                in_pattern += 1;
                continue;
            }
            None if at == text.len() => return Ok(true),
            None => false,
            Some('_') => at < text.len(),
            // What the text is too short for is no match, however the pattern goes on.
            Some('\\') if at < text.len() => {
                let literal = pattern.get(in_pattern + 1).ok_or_else(|| {
                    SqlError::new(SqlState("22025"), "LIKE pattern must not end with escape character")
                })?;
                let same = text.get(at) == Some(literal);
                in_pattern += usize::from(same);
                same
            }
            Some('\\') => false,
            Some(literal) => text.get(at) == Some(literal),
        };
        if matched {
            at += 1;
            in_pattern += 1;
            continue;
        }
        match retry {
            Some((pattern_at, text_at)) if text_at < text.len() => {
                retry = Some((pattern_at, text_at + 1));
                (in_pattern, at) = (pattern_at, text_at + 1);
            }
            _ => return Ok(false),
        }
    }
}

/// Texts between `%` are looked for one behind the other, in linear time.
fn like_pieces(text: &str, pattern: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('%') else { return text == pattern };
    let (middle, last) = rest.rsplit_once('%').unwrap_or(("", rest));
    let Some(mut rest) = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last)) else { return false };
    middle.split('%').all(|piece| match rest.find(piece) {
        Some(at) => {
            rest = &rest[at + piece.len()..];
            true
        }
        None => false,
    })
}

/// The pattern with `\` as its escape character.
fn like_escape(pattern: &str, escape: &str) -> Result<String> {
    let escape = one_character(escape)?;
    let mut out = String::new();
    let mut rest = pattern.chars();
    while let Some(c) = rest.next() {
        if Some(c) == escape {
            out.push('\\');
            out.extend(rest.next());
        } else {
            if c == '\\' {
                out.push('\\');
            }
            out.push(c);
        }
    }
    Ok(out)
}

/// The escape character; an empty text has none.
fn one_character(escape: &str) -> Result<Option<char>> {
    let mut chars = escape.chars();
    match (chars.next(), chars.next()) {
        (escape, None) => Ok(escape),
        _ => Err(SqlError::new(SqlState("22025"), "invalid escape string")
            .hint("Escape string must be empty or one character.")),
    }
}

/// A SIMILAR TO pattern as a regular expression.
fn similar_to(pattern: &str, escape: &str) -> Result<String> {
    let escape = one_character(escape)?;
    let mut out = String::from("^(?:");
    let mut in_brackets = false;
    let mut rest = pattern.chars();
    // Two escaped double quotes enclose the part that `substring` returns. The part before it is as short as can be.
    let mut separators = ["){1,1}?(", "){1,1}(?:"].into_iter();
    while let Some(c) = rest.next() {
        if Some(c) == escape {
            match rest.next() {
                Some('"') if !in_brackets => out.push_str(separators.next().ok_or_else(|| {
                    SqlError::new(
                        SqlState("2200C"),
                        "SQL regular expression may not contain more than two escape-double-quote separators",
                    )
                })?),
                Some(literal) => out.extend(['\\', literal]),
                None => {}
            }
            continue;
        }
        match c {
            '[' if !in_brackets => {
                in_brackets = true;
                out.push(c);
            }
            ']' if in_brackets => {
                in_brackets = false;
                out.push(c);
            }
            c if in_brackets => {
                if c == '\\' {
                    out.push('\\');
                }
                out.push(c);
            }
            '%' => out.push_str(".*"),
            '_' => out.push('.'),
            '(' => out.push_str("(?:"),
            '\\' | '.' | '^' | '$' => {
                out.push('\\');
                out.push(c);
            }
            c => out.push(c),
        }
    }
    out.push_str(")$");
    Ok(out)
}

/// The arguments of a call, where the last ones may be left out.
struct Arguments<'a> {
    name: &'static str,
    values: &'a [Value],
}

impl<'a> Arguments<'a> {
    fn new(call: &Call<'_>, values: &'a [Value]) -> Arguments<'a> {
        Arguments { name: call.name, values }
    }

    fn text(&self, index: usize) -> &'a str {
        match self.values.get(index) {
            Some(Value::Text(text)) => text,
            _ => "",
        }
    }

    /// A number that must not be below `least`.
    fn number(&self, index: usize, name: &str, least: i32, missing: i32) -> Result<usize> {
        let value = match self.values.get(index) {
            Some(Value::Int4(value)) => *value,
            _ => missing,
        };
        if value >= least {
            return Ok(value as usize);
        }
        let message = format!("invalid value for parameter \"{name}\": {value}");
        Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message))
    }

    /// Flags, without the `g` that these functions have no use for.
    fn flags(&self, index: usize) -> Result<&'a str> {
        let flags = self.text(index);
        if !flags.contains('g') {
            return Ok(flags);
        }
        let message = format!("{}() does not support the \"global\" option", self.name);
        let error = SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
        Err(if self.name == "regexp_match" { error.hint("Use the regexp_matches function instead.") } else { error })
    }

    /// The byte at which the character `start`, counted from 1, begins; `None` behind the text.
    fn start(&self, index: usize) -> Result<Option<usize>> {
        let start = self.number(index, "start", 1, 1)?;
        let text = self.text(0);
        Ok(text.char_indices().map(|(at, _)| at).chain([text.len()]).nth(start - 1))
    }
}

fn replacing(registry: &mut Registry) {
    define!(registry, "regexp_replace(text, text, text) text", |_, s: &str, p: &str, with: &str| {
        replace(s, &*compile(p, "")?, with, Some(0), 1)
    });
    registry.add(
        "regexp_replace(text, text, text, text) text",
        Body::Many(|call, values| {
            let args = Arguments::new(call, values);
            let flags = args.text(3);
            if flags.starts_with(|c: char| c.is_ascii_digit()) {
                let message = format!("invalid regular expression option: \"{}\"", &flags[..1]);
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message).hint(
                    "If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.",
                ));
            }
            let wanted = if flags.contains('g') { 0 } else { 1 };
            replace(args.text(0), &*compile(args.text(1), flags)?, args.text(2), Some(0), wanted).map(Value::text)
        }),
    );
    for signature in [
        "regexp_replace(text, text, text, int4) text",
        "regexp_replace(text, text, text, int4, int4) text",
        "regexp_replace(text, text, text, int4, int4, text) text",
    ] {
        registry.add(
            signature,
            Body::Many(|call, values| {
                let args = Arguments::new(call, values);
                let (start, flags) = (args.start(3)?, args.text(5));
                // Which match is replaced may be said by its number; then `g` does not count.
                let wanted = args.number(4, "n", 0, if flags.contains('g') { 0 } else { 1 })?;
                replace(args.text(0), &*compile(args.text(1), flags)?, args.text(2), start, wanted).map(Value::text)
            }),
        );
    }
}

/// Replaces the match of a number, from 1; 0: all.
fn replace(text: &str, pattern: &Pattern, with: &str, start: Option<usize>, wanted: usize) -> Result<String> {
    let Some(start) = start else { return Ok(text.to_owned()) };
    let mut out = String::new();
    let mut last = 0;
    for (index, found) in pattern.matches(text, start).enumerate() {
        let found = found?;
        if wanted > 0 && wanted != index + 1 {
            continue;
        }
        let range = found.range();
        out.push_str(&text[last..range.start]);
        expand(with, &found, &mut out)?;
        last = range.end;
        if wanted > 0 {
            break;
        }
    }
    out.push_str(&text[last..]);
    check_bytes(out.len())?;
    Ok(out)
}

/// `\1` to `\9` are groups, `\&` the whole match, `\\` a backslash.
fn expand(with: &str, found: &Match<'_>, out: &mut String) -> Result<()> {
    let mut rest = with;
    while let Some((plain, behind)) = rest.split_once('\\') {
        out.push_str(plain);
        let mut chars = behind.chars();
        match chars.next() {
            Some('&') => out.push_str(found.whole()),
            Some(digit @ '1'..='9') => out.push_str(found.group(digit as usize - '0' as usize).unwrap_or("")),
            Some('\\') | None => out.push('\\'),
            Some(other) => {
                out.push('\\');
                out.push(other);
            }
        }
        check_bytes(out.len())?;
        rest = chars.as_str();
    }
    out.push_str(rest);
    check_bytes(out.len())
}

fn finding(registry: &mut Registry) {
    define!(registry, "substring(text, text) text", |_, s: &str, pattern: &str| {
        let pattern = compile(pattern, "")?;
        // The first group where there is one, else the whole match.
        let found = pattern.find_at(s, 0)?;
        Ok(found.and_then(|found| found.texts().next().flatten()).map(str::to_owned))
    });
    define!(registry, "regexp_like(text, text) bool", |_, s: &str, p: &str| compile(p, "")
        .and_then(|regex| regex.is_match(s)));
    registry.add(
        "regexp_like(text, text, text) bool",
        Body::Many(|call, values| {
            let args = Arguments::new(call, values);
            Ok(Value::Bool(compile(args.text(1), args.flags(2)?)?.is_match(args.text(0))?))
        }),
    );
    for types in ["", ", int4", ", int4, text"] {
        registry.add(super::leak(format!("regexp_count(text, text{types}) int4")), Body::Many(count));
    }
    for types in ["", ", int4", ", int4, int4", ", int4, int4, text", ", int4, int4, text, int4"] {
        registry.add(super::leak(format!("regexp_substr(text, text{types}) text")), Body::Many(substr));
    }
    let types = ["int4", "int4", "int4", "text", "int4"];
    for count in 0..=types.len() {
        let types: String = types[..count].iter().map(|ty| format!(", {ty}")).collect();
        registry.add(super::leak(format!("regexp_instr(text, text{types}) int4")), Body::Many(instr));
    }
    for types in ["", ", text"] {
        registry.add(super::leak(format!("regexp_match(text, text{types}) text[]")), Body::Many(first_match));
        registry.add(super::leak(format!("regexp_matches(text, text{types}) setof text[]")), Body::Set(all_matches));
    }
}

fn count(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    let args = Arguments::new(call, values);
    let (start, pattern) = (args.start(2)?, compile(args.text(1), args.flags(3)?)?);
    let Some(start) = start else { return Ok(Value::Int4(0)) };
    let mut count = 0;
    for found in pattern.matches(args.text(0), start) {
        found?;
        count += 1;
    }
    Ok(Value::Int4(count))
}

/// The match of a number, from 1.
fn nth<'t>(pattern: &'t Pattern, text: &'t str, start: Option<usize>, wanted: usize) -> Result<Option<Match<'t>>> {
    let Some(start) = start else { return Ok(None) };
    pattern.matches(text, start).nth(wanted - 1).transpose()
}

fn substr(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    let args = Arguments::new(call, values);
    let (start, wanted) = (args.start(2)?, args.number(3, "n", 1, 1)?);
    let (flags, group) = (args.flags(4)?, args.number(5, "subexpr", 0, 0)?);
    let pattern = compile(args.text(1), flags)?;
    let found = nth(&pattern, args.text(0), start, wanted)?;
    Ok(found.and_then(|found| found.group(group).map(Value::text)).unwrap_or_default())
}

/// The character at which a match, or one of its groups, begins or (`endoption` 1) behind which it ends; 0: there is none.
fn instr(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    let args = Arguments::new(call, values);
    let text = args.text(0);
    let (start, wanted) = (args.start(2)?, args.number(3, "n", 1, 1)?);
    let end = args.number(4, "endoption", 0, 0)?;
    if end > 1 {
        let message = format!("invalid value for parameter \"endoption\": {end}");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let (flags, group) = (args.flags(5)?, args.number(6, "subexpr", 0, 0)?);
    let pattern = compile(args.text(1), flags)?;
    let range = nth(&pattern, text, start, wanted)?.and_then(|found| found.range_of(group));
    let place = range.map(|range| if end == 1 { range.end } else { range.start });
    Ok(Value::Int4(place.map_or(0, |at| text[..at].chars().count() as i32 + 1)))
}

fn groups(found: &Match<'_>) -> Value {
    let values = found.texts().map(|text| text.map_or(Value::Null, Value::text)).collect();
    Value::array(text_array(values))
}

fn first_match(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    let args = Arguments::new(call, values);
    let pattern = compile(args.text(1), args.flags(2)?)?;
    Ok(pattern.find_at(args.text(0), 0)?.map_or(Value::Null, |found| groups(&found)))
}

fn all_matches(call: &Call<'_>, values: &[Value]) -> Result<Vec<Value>> {
    let args = Arguments::new(call, values);
    let flags = args.text(2);
    let limit = if flags.contains('g') { usize::MAX } else { 1 };
    let pattern = compile(args.text(1), flags)?;
    let mut rows = Vec::new();
    for found in pattern.matches(args.text(0), 0).take(limit) {
        check_items(rows.len() + 1)?;
        rows.push(groups(&found?));
    }
    Ok(rows)
}

fn splitting(registry: &mut Registry) {
    for types in ["", ", text"] {
        registry.add(
            super::leak(format!("regexp_split_to_array(text, text{types}) text[]")),
            Body::Many(|call, values| split(call, values).map(|parts| Value::array(text_array(parts)))),
        );
        registry.add(super::leak(format!("regexp_split_to_table(text, text{types}) setof text")), Body::Set(split));
    }
}

pub(super) fn text_array(values: Vec<Value>) -> Array {
    Array::new(DataType::TEXT, values)
}

/// An empty match does not split at the beginning or the end, or right behind another match.
fn split(call: &Call<'_>, values: &[Value]) -> Result<Vec<Value>> {
    let args = Arguments::new(call, values);
    let (text, pattern) = (args.text(0), compile(args.text(1), args.flags(2)?)?);
    let mut parts = Vec::new();
    // The end of the last match, and of the last one that has split.
    let (mut behind, mut last) = (0, 0);
    for found in pattern.matches(text, 0) {
        let range = found?.range();
        if range.start < text.len() && range.end > behind {
            parts.push(&text[last..range.start]);
            last = range.end;
        }
        behind = range.end;
    }
    parts.push(&text[last..]);
    collect_items(parts.into_iter().map(Value::text))
}
