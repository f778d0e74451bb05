//! Arrays as text: `{1,NULL,"a b"}`, `{{1,2},{3,4}}`, and with other lower bounds than 1 `[0:1]={7,8}`.

use super::{Array, Bounds, check_dimensions};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{DataType, FormatOptions, Value, decode_text, text::write_text},
};

pub(in crate::types) fn write(array: &Array, ty: DataType, options: &FormatOptions, out: &mut String) {
    if ty.is_vector() {
        for (index, value) in array.values.iter().enumerate() {
            if index > 0 {
                out.push(' ');
            }
            write_text(value, array.element, options, out);
        }
        return;
    }
    if !array.begins_at_one() {
        out.extend(array.bounds().iter().map(Bounds::to_string));
        out.push('=');
    }
    write_values(array, options, out);
}

fn write_values(array: &Array, options: &FormatOptions, out: &mut String) {
    out.push('{');
    for (index, value) in array.values.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        match value {
            Value::Null => {
                out.push_str("NULL");
                continue;
            }
            Value::Array(inner) => {
                write_values(inner, options, out);
                continue;
            }
            _ => {}
        }
        let mut text = String::new();
        write_text(value, array.element, options, &mut text);
        if needs_quotes(&text) {
            out.push('"');
            for c in text.chars() {
                if c == '"' || c == '\\' {
                    out.push('\\');
                }
                out.push(c);
            }
            out.push('"');
        } else {
            out.push_str(&text);
        }
    }
    out.push('}');
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty()
        || text.eq_ignore_ascii_case("null")
        || text.contains(|c: char| matches!(c, '{' | '}' | ',' | '"' | '\\') || c.is_ascii_whitespace() || c == '\x0b')
}

pub(in crate::types) fn parse(text: &str, element: DataType, typmod: i32, options: &FormatOptions) -> Result<Value> {
    let malformed = |detail: &str| {
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed array literal: \"{text}\""))
            .detail(detail)
    };
    let (bounds, rest) = take_bounds(text, &malformed)?;
    let Some(body) = rest.strip_prefix('{') else {
        return Err(malformed(match bounds.is_empty() {
            true => "Array value must start with \"{\" or dimension information.",
            false => "Array contents must start with \"{\".",
        }));
    };
    let mut chars = body.chars().peekable();
    let mut reader = Reader { element, typmod, options, malformed: &malformed };
    let array = reader.values(&mut chars, 1)?;
    if chars.any(|c| !c.is_ascii_whitespace()) {
        return Err(malformed("Junk after closing right brace."));
    }
    if bounds.is_empty() {
        return Ok(Value::array(array));
    }
    if !bounds.iter().map(|bounds| bounds.length).eq(array.dimensions()) {
        return Err(malformed("Specified array dimensions do not match array contents."));
    }
    Ok(Value::array(Array::shaped(element, &bounds, array.items().cloned().collect())))
}

/// Reads `[0:1][3]=`, if it is there, and returns what follows.
fn take_bounds<'t>(text: &'t str, malformed: &dyn Fn(&str) -> SqlError) -> Result<(Vec<Bounds>, &'t str)> {
    let number = |text: &'t str, missing: &str| {
        let rest = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '-' || c == '+');
        Ok::<_, SqlError>((text[..text.len() - rest.len()].parse::<i32>().map_err(|_| malformed(missing))?, rest))
    };
    let (mut bounds, mut rest) = (Vec::new(), text.trim());
    while let Some(inner) = rest.strip_prefix('[') {
        check_dimensions(bounds.len() + 1)?;
        let (first, inner) = number(inner, "\"[\" must introduce explicitly-specified array dimensions.")?;
        let (lower, (upper, inner)) = match inner.strip_prefix(':') {
            Some(inner) => (first, number(inner, "Missing array dimension value.")?),
            None => (1, (first, inner)),
        };
        rest = inner.strip_prefix(']').ok_or_else(|| malformed("Missing \"]\" after array dimensions."))?.trim_start();
        bounds.push(Bounds::between(lower, upper)?);
    }
    if !bounds.is_empty() {
        rest = rest.strip_prefix('=').ok_or_else(|| malformed("Missing \"=\" after array dimensions."))?.trim_start();
    }
    Ok((bounds, rest))
}

struct Reader<'a> {
    element: DataType,
    typmod: i32,
    options: &'a FormatOptions,
    malformed: &'a dyn Fn(&str) -> SqlError,
}

impl Reader<'_> {
    /// What stands between two braces, the first of which is behind us.
    fn values(&mut self, chars: &mut Chars<'_>, depth: usize) -> Result<Array> {
        let malformed = self.malformed;
        let (mut values, mut parts) = (Vec::new(), Vec::new());
        loop {
            skip_spaces(chars);
            match chars.peek() {
                None => return Err(malformed("Unexpected end of input.")),
                Some('}') if values.is_empty() && parts.is_empty() && depth == 1 => {
                    chars.next();
                    break;
                }
                Some(c @ ('}' | ',')) => return Err(malformed(&format!("Unexpected \"{c}\" character."))),
                Some('{') if !values.is_empty() => return Err(malformed("Unexpected \"{\" character.")),
                Some('{') => {
                    check_dimensions(depth + 1)?;
                    chars.next();
                    parts.push(self.values(chars, depth + 1)?);
                }
                Some(_) if !parts.is_empty() => return Err(malformed("Unexpected array element.")),
                Some(_) => values.push(self.item(chars)?),
            }
            skip_spaces(chars);
            match chars.next() {
                Some(',') => {}
                Some('}') => break,
                Some(c) => return Err(malformed(&format!("Unexpected \"{c}\" character."))),
                None => return Err(malformed("Unexpected end of input.")),
            }
        }
        if parts.is_empty() {
            return Ok(Array::new(self.element, values));
        }
        Array::nested(self.element, parts)
            .ok_or_else(|| malformed("Multidimensional arrays must have sub-arrays with matching dimensions."))
    }

    fn item(&self, chars: &mut Chars<'_>) -> Result<Value> {
        let (item, quoted) = take_item(chars).ok_or_else(|| (self.malformed)("Unexpected end of input."))?;
        if !quoted && item.eq_ignore_ascii_case("null") {
            return Ok(Value::Null);
        }
        decode_text(&item, self.element, self.typmod, self.options)
    }
}

type Chars<'a> = std::iter::Peekable<std::str::Chars<'a>>;

fn skip_spaces(chars: &mut Chars<'_>) {
    while chars.next_if(char::is_ascii_whitespace).is_some() {}
}

/// One item and whether it was quoted; `None` at the end of the text.
fn take_item(chars: &mut Chars<'_>) -> Option<(String, bool)> {
    let mut item = String::new();
    if chars.next_if_eq(&'"').is_some() {
        loop {
            match chars.next()? {
                '"' => return Some((item, true)),
                '\\' => item.push(chars.next()?),
                c => item.push(c),
            }
        }
    }
    // Spaces at the end are dropped, but not one that is escaped.
    let mut escaped_bytes = 0;
    loop {
        match chars.peek()? {
            ',' | '}' | '{' | '"' => break,
            '\\' => {
                chars.next();
                item.push(chars.next()?);
                escaped_bytes = item.len();
            }
            _ => item.extend(chars.next()),
        }
    }
    item.truncate(item.trim_end().len().max(escaped_bytes));
    Some((item, escaped_bytes > 0))
}

/// `int2vector` and `oidvector`: numbers between spaces.
pub(in crate::types) fn parse_vector(text: &str, ty: DataType, options: &FormatOptions) -> Result<Value> {
    let element = ty.element().unwrap_or(DataType::OID);
    let values: Result<Vec<Value>> =
        text.split_ascii_whitespace().map(|word| decode_text(word, element, -1, options)).collect();
    Ok(Value::array(Array::vector(element, values?)))
}
