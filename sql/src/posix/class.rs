//! Sets of characters: what they hold, and how the `regex` crate writes them.

use std::fmt::Write as _;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Class {
    pub items: Vec<Item>,
    pub negated: bool,
    pub ignore_case: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Item {
    /// Both ends belong to it.
    Range(char, char),
    /// A named class, or (`false`) all that is not in it.
    Named(Named, bool),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Named {
    Alnum,
    Alpha,
    Ascii,
    Blank,
    Control,
    Digit,
    Graph,
    Lower,
    Print,
    Punct,
    Space,
    Upper,
    Word,
    HexDigit,
}

impl Named {
    pub fn find(name: &str) -> Option<Named> {
        Some(match name {
            "alnum" => Named::Alnum,
            "alpha" => Named::Alpha,
            "ascii" => Named::Ascii,
            "blank" => Named::Blank,
            "cntrl" => Named::Control,
            "digit" => Named::Digit,
            "graph" => Named::Graph,
            "lower" => Named::Lower,
            "print" => Named::Print,
            "punct" => Named::Punct,
            "space" => Named::Space,
            "upper" => Named::Upper,
            "word" => Named::Word,
            "xdigit" => Named::HexDigit,
            _ => return None,
        })
    }

    fn contains(self, c: char) -> bool {
        match self {
            Named::Alnum => c.is_alphanumeric(),
            Named::Alpha => c.is_alphabetic(),
            Named::Ascii => c.is_ascii(),
            Named::Blank => c == ' ' || c == '\t',
            Named::Control => c.is_control(),
            Named::Digit => c.is_ascii_digit(),
            Named::Graph => !c.is_whitespace() && !c.is_control(),
            Named::Lower => c.is_lowercase(),
            Named::Print => c == ' ' || Named::Graph.contains(c),
            Named::Punct => !c.is_alphanumeric() && Named::Graph.contains(c),
            Named::Space => c.is_whitespace(),
            Named::Upper => c.is_uppercase(),
            Named::Word => is_word(c),
            Named::HexDigit => c.is_ascii_hexdigit(),
        }
    }

    /// For a bracket expression of the `regex` crate; the same sets as [`Named::contains`] knows.
    fn pattern(self) -> &'static str {
        match self {
            Named::Alnum => r"\p{Alphabetic}\p{N}",
            Named::Alpha => r"\p{Alphabetic}",
            Named::Ascii => r"\x00-\x7F",
            Named::Blank => r" \t",
            Named::Control => r"\p{Cc}",
            Named::Digit => "0-9",
            Named::Graph => r"[^\p{White_Space}\p{Cc}]",
            Named::Lower => r"\p{Lowercase}",
            Named::Print => r" [^\p{White_Space}\p{Cc}]",
            Named::Punct => r"[^\p{White_Space}\p{Cc}\p{Alphabetic}\p{N}]",
            Named::Space => r"\p{White_Space}",
            Named::Upper => r"\p{Uppercase}",
            Named::Word => r"\p{Alphabetic}\p{N}_",
            Named::HexDigit => "0-9A-Fa-f",
        }
    }
}

pub(super) fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

impl Class {
    pub fn of(item: Item) -> Class {
        Class { items: vec![item], negated: false, ignore_case: false }
    }

    pub fn one(c: char, ignore_case: bool) -> Class {
        Class { ignore_case, ..Class::of(Item::Range(c, c)) }
    }

    /// Any character, or any but a newline.
    pub fn any(lines_apart: bool) -> Class {
        let items = if lines_apart { vec![Item::Range('\n', '\n')] } else { Vec::new() };
        Class { items, negated: true, ignore_case: false }
    }

    pub fn contains(&self, c: char) -> bool {
        let holds = |c: char| {
            self.items.iter().any(|item| match item {
                Item::Range(from, to) => (*from..=*to).contains(&c),
                Item::Named(named, inside) => named.contains(c) == *inside,
            })
        };
        let other_case = || c.to_lowercase().any(holds) || c.to_uppercase().any(holds);
        (holds(c) || (self.ignore_case && other_case())) != self.negated
    }

    pub fn write(&self, out: &mut String) {
        if self.items.is_empty() {
            return out.push_str(if self.negated { "(?s:.)" } else { r"[^\x00-\x{10FFFF}]" });
        }
        out.push_str(if self.ignore_case { "(?i:[" } else { "[" });
        if self.negated {
            out.push('^');
        }
        for item in &self.items {
            // Writing to a String cannot fail.
            let _ = match item {
                Item::Range(from, to) => write!(out, r"\x{{{:x}}}-\x{{{:x}}}", *from as u32, *to as u32),
                Item::Named(named, true) => write!(out, "[{}]", named.pattern()),
                Item::Named(named, false) => write!(out, "[^{}]", named.pattern()),
            };
        }
        out.push_str(if self.ignore_case { "])" } else { "]" });
    }
}
