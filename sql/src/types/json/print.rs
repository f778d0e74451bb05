//! Documents as text.

use super::{Container, Json, Node, Sink};
use crate::{
    error::Result,
    stack,
    types::{Numeric, limit::check_bytes},
};

/// Appends a string in quotes, escaped.
pub(crate) fn write_string(text: &str, out: &mut String) {
    out.push('"');
    let mut plain = 0;
    for (at, byte) in text.bytes().enumerate() {
        let escape = match byte {
            b'"' => "\\\"",
            b'\\' => "\\\\",
            b'\n' => "\\n",
            b'\r' => "\\r",
            b'\t' => "\\t",
            0x08 => "\\b",
            0x0c => "\\f",
            0..0x20 => "",
            _ => continue,
        };
        out.push_str(&text[plain..at]);
        match escape {
            "" => out.push_str(&format!("\\u{byte:04x}")),
            escape => out.push_str(escape),
        }
        plain = at + 1;
    }
    out.push_str(&text[plain..]);
    out.push('"');
}

fn write_scalar(value: Json<'_>, out: &mut String) {
    match value {
        Json::Bool(value) => out.push_str(if value { "true" } else { "false" }),
        Json::Number(number) => number.value().write(out),
        Json::String(text) => write_string(text, out),
        _ => out.push_str("null"),
    }
}

impl Node<'_> {
    /// Appends the output of type `jsonb`.
    pub fn write(self, out: &mut String) {
        match self.view() {
            Json::Array(items) => stack::level(|| {
                out.push('[');
                for (index, item) in items.iter().enumerate() {
                    out.push_str(if index > 0 { ", " } else { "" });
                    item.write(out);
                }
                out.push(']');
            }),
            Json::Object(members) => stack::level(|| {
                out.push('{');
                for (index, (key, value)) in members.iter().enumerate() {
                    out.push_str(if index > 0 { ", " } else { "" });
                    write_string(key, out);
                    out.push_str(": ");
                    value.write(out);
                }
                out.push('}');
            }),
            scalar => write_scalar(scalar, out),
        }
    }
}

/// `jsonb_pretty`: each item on a line of its own.
pub(crate) fn write_pretty(node: Node<'_>, level: usize, out: &mut String) -> Result<()> {
    const INDENT: &str = "    ";
    let begin_line = |level: usize, out: &mut String| {
        out.push('\n');
        out.extend(std::iter::repeat_n(INDENT, level));
        check_bytes(out.len())
    };
    match node.view() {
        Json::Array(items) => stack::level(|| {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                out.push_str(if index > 0 { "," } else { "" });
                begin_line(level + 1, out)?;
                write_pretty(item, level + 1, out)?;
            }
            begin_line(level, out)?;
            out.push(']');
            Ok(())
        }),
        Json::Object(members) => stack::level(|| {
            out.push('{');
            for (index, (key, value)) in members.iter().enumerate() {
                out.push_str(if index > 0 { "," } else { "" });
                begin_line(level + 1, out)?;
                write_string(key, out);
                out.push_str(": ");
                write_pretty(value, level + 1, out)?;
            }
            begin_line(level, out)?;
            out.push('}');
            Ok(())
        }),
        scalar => {
            write_scalar(scalar, out);
            Ok(())
        }
    }
}

/// Takes a document and writes it without blanks, as `to_json` does. What is of type `json` or `jsonb` already stays as it is.
#[derive(Default)]
pub(crate) struct TextWriter {
    pub out: String,
    /// Each item of the outermost container begins a line.
    pub line_feeds: bool,
    open: Vec<Container>,
    /// An item of the innermost container stands before.
    follows: bool,
}

impl TextWriter {
    /// Goes on with a text.
    pub fn appending(out: String) -> TextWriter {
        TextWriter { out, ..TextWriter::default() }
    }

    fn item(&mut self) -> Result<()> {
        if std::mem::replace(&mut self.follows, true) {
            let separator = if self.line_feeds && self.open.len() == 1 { ",\n " } else { "," };
            self.out.push_str(separator);
        }
        check_bytes(self.out.len())
    }
}

impl Sink for TextWriter {
    fn null(&mut self) -> Result<()> {
        self.json("null")
    }

    fn bool(&mut self, value: bool) -> Result<()> {
        self.json(if value { "true" } else { "false" })
    }

    fn number(&mut self, number: &Numeric) -> Result<()> {
        self.item()?;
        number.write(&mut self.out);
        Ok(())
    }

    fn digits(&mut self, digits: &str) -> Result<()> {
        self.json(digits)
    }

    fn string(&mut self, text: &str) -> Result<()> {
        self.item()?;
        write_string(text, &mut self.out);
        Ok(())
    }

    fn begin(&mut self, container: Container) -> Result<()> {
        self.item()?;
        self.out.push(if container == Container::Array { '[' } else { '{' });
        self.open.push(container);
        self.follows = false;
        Ok(())
    }

    fn key(&mut self, key: &str) -> Result<()> {
        self.item()?;
        write_string(key, &mut self.out);
        self.out.push(':');
        self.follows = false;
        Ok(())
    }

    fn end(&mut self) -> Result<()> {
        self.out.push(if self.open.pop() == Some(Container::Object) { '}' } else { ']' });
        self.follows = true;
        Ok(())
    }

    fn json(&mut self, text: &str) -> Result<()> {
        self.item()?;
        self.out.push_str(text);
        Ok(())
    }

    fn jsonb(&mut self, node: Node<'_>) -> Result<()> {
        self.item()?;
        node.write(&mut self.out);
        Ok(())
    }
}
