//! Reading PostgreSQL's advanced regular expressions (manual, section 9.7.3) into a tree.

use std::{iter::Peekable, str::Chars};

use super::class::{Class, Item, Named};
use crate::error::{Result, SqlError, SqlState};

/// A regular expression.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Node {
    Class(Class),
    Assert(Assertion),
    /// One after the other; none: the empty text.
    Concat(Vec<Node>),
    /// Two or more.
    Alternate(Vec<Node>),
    Repeat {
        node: Box<Node>,
        min: u32,
        max: Option<u32>,
        /// `{2}` has none of its own.
        preference: Option<Preference>,
    },
    /// A capturing group, from 1.
    Group(usize, Box<Node>),
    /// Matches the empty text where the part does, or does not, begin (`(?=…)`, `(?!…)`) or end (`(?<=…)`, `(?<!…)`).
    Look {
        node: Box<Node>,
        behind: bool,
        negated: bool,
    },
    /// The text of a group once more.
    Reference {
        group: usize,
        ignore_case: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Assertion {
    TextStart,
    TextEnd,
    LineStart,
    LineEnd,
    WordStart,
    WordEnd,
    WordBoundary,
    NotWordBoundary,
}

/// Whether the longest or the shortest match is wanted.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Preference {
    Longest,
    Shortest,
}

/// What the letters of options ask for.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Options {
    pub ignore_case: bool,
    /// Blanks and comments in the pattern do not count.
    pub expanded: bool,
    /// `.` and `[^a]` do not match a newline.
    pub lines_apart: bool,
    /// `^` and `$` match at newlines.
    pub anchors_at_lines: bool,
    /// The pattern is a plain text.
    pub literal: bool,
}

impl Options {
    /// `g` is the caller's.
    pub fn read(letters: &str) -> Result<Options> {
        let mut options = Options::default();
        for letter in letters.chars() {
            options.set(letter)?;
        }
        Ok(options)
    }

    fn set(&mut self, letter: char) -> Result<()> {
        match letter {
            'i' => self.ignore_case = true,
            'c' => self.ignore_case = false,
            'x' => self.expanded = true,
            't' => self.expanded = false,
            'n' | 'm' => (self.lines_apart, self.anchors_at_lines) = (true, true),
            's' => (self.lines_apart, self.anchors_at_lines) = (false, false),
            'p' => (self.lines_apart, self.anchors_at_lines) = (true, false),
            'w' => (self.lines_apart, self.anchors_at_lines) = (false, true),
            'q' => self.literal = true,
            'g' => {}
            'b' | 'e' => return Err(SqlError::unsupported("a basic or extended regular expression (options b and e)")),
            other => {
                let message = format!("invalid regular expression option: \"{other}\"");
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
        }
        Ok(())
    }
}

pub(super) fn invalid(reason: &str) -> SqlError {
    SqlError::new(SqlState("2201B"), format!("invalid regular expression: {reason}"))
}

const PARENTHESES: &str = "parentheses () not balanced";
const BRACKETS: &str = "brackets [] not balanced";
const BRACES: &str = "braces {} not balanced";
const OPERAND: &str = "quantifier operand invalid";
const ESCAPE: &str = "invalid escape \\ sequence";
const REFERENCE: &str = "invalid backreference number";
const COUNT: &str = "invalid repetition count(s)";
const TOO_COMPLEX: &str = "regular expression is too complex";
/// As in PostgreSQL.
const REPETITIONS_MAX: u32 = 255;
/// Bytes of a pattern: matching takes time for each of them times each character of the text.
const PATTERN_BYTES_MAX: usize = 8192;
/// Groups within groups; the tree is walked recursively.
const DEPTH_MAX: usize = 200;

/// What was read: the tree, the number of its groups, and the options with those that the pattern itself has set.
pub(super) fn parse(pattern: &str, options: Options) -> Result<(Node, usize, Options)> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(invalid(TOO_COMPLEX));
    }
    let mut options = options;
    let mut body = pattern;
    if let Some(rest) = pattern.strip_prefix("***") {
        let (kind, rest) = rest.split_at_checked(1).ok_or_else(|| invalid(OPERAND))?;
        match kind {
            "=" => options.literal = true,
            ":" => {}
            _ => return Err(invalid(OPERAND)),
        }
        body = rest;
    }
    if options.literal {
        return Ok((literal(body, options), 0, options));
    }
    // Options at the beginning: `(?i)…`
    if let Some((letters, rest)) = body.strip_prefix("(?").and_then(|rest| rest.split_once(')'))
        && !letters.is_empty()
        && letters.bytes().all(|byte| byte.is_ascii_alphabetic())
    {
        for letter in letters.chars() {
            options.set(letter).map_err(|_| invalid("invalid embedded option"))?;
        }
        body = rest;
        if options.literal {
            return Ok((literal(body, options), 0, options));
        }
    }
    let mut parser = Parser { chars: body.chars().peekable(), options, groups: 0, depth: 0 };
    let node = parser.alternatives()?;
    match parser.chars.next() {
        None => Ok((node, parser.groups, options)),
        Some(_) => Err(invalid(PARENTHESES)),
    }
}

fn literal(text: &str, options: Options) -> Node {
    Node::Concat(text.chars().map(|c| Node::Class(Class::one(c, options.ignore_case))).collect())
}

struct Parser<'a> {
    chars: Peekable<Chars<'a>>,
    options: Options,
    groups: usize,
    depth: usize,
}

impl Parser<'_> {
    fn alternatives(&mut self) -> Result<Node> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(invalid(TOO_COMPLEX));
        }
        let mut branches = vec![self.branch()?];
        while self.chars.next_if_eq(&'|').is_some() {
            branches.push(self.branch()?);
        }
        self.depth -= 1;
        Ok(if branches.len() == 1 { branches.remove(0) } else { Node::Alternate(branches) })
    }

    /// Parts without groups that want the same kind of match are one part: it is matched as a whole before the rest is
    /// looked at.
    fn branch(&mut self) -> Result<Node> {
        let mut parts = Vec::new();
        let mut run: Vec<Node> = Vec::new();
        let mut wanted: Option<Preference> = None;
        loop {
            self.skip_comments();
            if matches!(self.chars.peek(), None | Some('|' | ')')) {
                break;
            }
            let Some(part) = self.part()? else { continue };
            let preference = part.preference();
            let clash = preference.is_some() && wanted.is_some() && preference != wanted;
            if part.has_groups() || part.is_mixed() || clash {
                if !run.is_empty() {
                    parts.push(Node::Concat(std::mem::take(&mut run)));
                }
                parts.push(part);
                wanted = None;
            } else {
                run.push(part);
                wanted = wanted.or(preference);
            }
        }
        if parts.is_empty() {
            return Ok(Node::Concat(run));
        }
        if !run.is_empty() {
            parts.push(Node::Concat(run));
        }
        Ok(Node::Concat(parts))
    }

    fn skip_comments(&mut self) {
        if !self.options.expanded {
            return;
        }
        while let Some(c) = self.chars.next_if(|c| c.is_whitespace() || *c == '#') {
            if c == '#' {
                while self.chars.next_if(|c| *c != '\n').is_some() {}
            }
        }
    }

    /// An atom with its quantifier, or an assertion; `None` for a comment.
    fn part(&mut self) -> Result<Option<Node>> {
        let Some(c) = self.chars.next() else { return Ok(None) };
        let lines = self.options.anchors_at_lines;
        let atom = match c {
            '^' => return Ok(Some(Node::Assert(if lines { Assertion::LineStart } else { Assertion::TextStart }))),
            '$' => return Ok(Some(Node::Assert(if lines { Assertion::LineEnd } else { Assertion::TextEnd }))),
            '*' | '+' | '?' => return Err(invalid(OPERAND)),
            '{' if self.chars.peek().is_some_and(char::is_ascii_digit) => return Err(invalid(OPERAND)),
            '(' => match self.group()? {
                Some(group) => group,
                None => return Ok(None),
            },
            '[' => match self.brackets()? {
                Node::Assert(word) => return Ok(Some(Node::Assert(word))),
                class => class,
            },
            '.' => Node::Class(Class::any(self.options.lines_apart)),
            '\\' => match self.escape()? {
                Node::Assert(assertion) => return Ok(Some(Node::Assert(assertion))),
                class => class,
            },
            c => Node::Class(Class::one(c, self.options.ignore_case)),
        };
        self.quantified(atom).map(Some)
    }

    fn group(&mut self) -> Result<Option<Node>> {
        let mut index = None;
        if self.chars.next_if_eq(&'?').is_none() {
            self.groups += 1;
            index = Some(self.groups);
        } else {
            match self.chars.next() {
                Some(':') => {}
                Some('#') => {
                    self.chars.by_ref().find(|c| *c == ')');
                    return Ok(None);
                }
                Some(kind @ ('=' | '!' | '<')) if kind != '<' || matches!(self.chars.peek(), Some('=' | '!')) => {
                    let behind = kind == '<';
                    let negated = if behind { self.chars.next() } else { Some(kind) } == Some('!');
                    // Parentheses within do not capture.
                    let groups = self.groups;
                    let node = Box::new(self.alternatives()?);
                    self.groups = groups;
                    self.chars.next_if_eq(&')').ok_or_else(|| invalid(PARENTHESES))?;
                    if node.any(Node::is_reference) {
                        return Err(invalid(REFERENCE));
                    }
                    return Ok(Some(Node::Look { node, behind, negated }));
                }
                _ => return Err(invalid(OPERAND)),
            }
        }
        let node = self.alternatives()?;
        self.chars.next_if_eq(&')').ok_or_else(|| invalid(PARENTHESES))?;
        Ok(Some(match index {
            Some(index) => Node::Group(index, Box::new(node)),
            None => node,
        }))
    }

    fn quantified(&mut self, atom: Node) -> Result<Node> {
        self.skip_comments();
        let mut exact = false;
        let (min, max) = match self.chars.peek() {
            Some('*') => (0, None),
            Some('+') => (1, None),
            Some('?') => (0, Some(1)),
            Some('{') => {
                let mut ahead = self.chars.clone();
                ahead.next();
                if !ahead.peek().is_some_and(char::is_ascii_digit) {
                    return Ok(atom);
                }
                self.chars.next();
                let min = self.count()?.unwrap_or(0);
                exact = self.chars.next_if_eq(&',').is_none();
                let max = if exact { Some(min) } else { self.count()? };
                if max.is_some_and(|max| max < min) {
                    return Err(invalid(COUNT));
                }
                if self.chars.peek() != Some(&'}') {
                    return Err(invalid(BRACES));
                }
                (min, max)
            }
            _ => return Ok(atom),
        };
        self.chars.next();
        let preference = match self.chars.next_if_eq(&'?') {
            _ if exact => None,
            Some(_) => Some(Preference::Shortest),
            None => Some(Preference::Longest),
        };
        Ok(Node::Repeat { node: Box::new(atom), min, max, preference })
    }

    fn count(&mut self) -> Result<Option<u32>> {
        let mut count = None;
        while let Some(digit) = self.chars.peek().and_then(|c| c.to_digit(10)) {
            self.chars.next();
            let grown = count.unwrap_or(0) * 10 + digit;
            if grown > REPETITIONS_MAX {
                return Err(invalid(COUNT));
            }
            count = Some(grown);
        }
        Ok(count)
    }

    /// `[a-z]`, `[^[:space:]]`; `[[:<:]]` and `[[:>:]]` are the ends of words.
    fn brackets(&mut self) -> Result<Node> {
        let rest: String = self.chars.clone().take(6).collect();
        let word = match rest.as_str() {
            "[:<:]]" => Some(Assertion::WordStart),
            "[:>:]]" => Some(Assertion::WordEnd),
            _ => None,
        };
        if let Some(word) = word {
            self.chars.by_ref().take(6).for_each(drop);
            return Ok(Node::Assert(word));
        }
        let negated = self.chars.next_if_eq(&'^').is_some();
        let mut items = Vec::new();
        loop {
            match self.chars.peek() {
                None => return Err(invalid(BRACKETS)),
                // A bracket that comes first is itself.
                Some(']') if !items.is_empty() => break,
                _ => {}
            }
            let first = self.bracket_item()?;
            let mut ahead = self.chars.clone();
            let is_range = ahead.next() == Some('-') && !matches!(ahead.next(), None | Some(']'));
            match first {
                Item::Range(from, _) if is_range => {
                    self.chars.next();
                    let Item::Range(to, _) = self.bracket_item()? else {
                        return Err(invalid("invalid character range"));
                    };
                    if from > to {
                        return Err(invalid("invalid character range"));
                    }
                    items.push(Item::Range(from, to));
                }
                item => items.push(item),
            }
        }
        self.chars.next();
        if negated && self.options.lines_apart {
            items.push(Item::Range('\n', '\n'));
        }
        Ok(Node::Class(Class { items, negated, ignore_case: self.options.ignore_case }))
    }

    fn bracket_item(&mut self) -> Result<Item> {
        let c = self.chars.next().ok_or_else(|| invalid(BRACKETS))?;
        let kind = self.chars.peek().copied();
        match (c, kind) {
            ('[', Some(kind @ (':' | '.' | '='))) => {
                self.chars.next();
                let mut name = String::new();
                loop {
                    match self.chars.next().ok_or_else(|| invalid(BRACKETS))? {
                        c if c == kind && self.chars.next_if_eq(&']').is_some() => break,
                        c => name.push(c),
                    }
                }
                let mut letters = name.chars();
                match (kind, letters.next(), letters.next()) {
                    (':', ..) => match Named::find(&name) {
                        Some(named) => Ok(Item::Named(named, true)),
                        None => Err(invalid("invalid character class")),
                    },
                    // A collating element or an equivalence class of one character is that character.
                    (_, Some(c), None) => Ok(Item::Range(c, c)),
                    _ => Err(invalid("invalid collating element")),
                }
            }
            ('\\', _) => match self.escape()? {
                Node::Class(Class { items, .. }) if items.len() == 1 => Ok(items[0].clone()),
                _ => Err(invalid(ESCAPE)),
            },
            (c, _) => Ok(Item::Range(c, c)),
        }
    }

    /// What follows a backslash.
    fn escape(&mut self) -> Result<Node> {
        let c = self.chars.next().ok_or_else(|| invalid(ESCAPE))?;
        let named = |named, inside| Ok(Node::Class(Class::of(Item::Named(named, inside))));
        let control = |code: u8| Ok(char::from(code));
        let character = match c {
            'd' => return named(Named::Digit, true),
            'D' => return named(Named::Digit, false),
            's' => return named(Named::Space, true),
            'S' => return named(Named::Space, false),
            'w' => return named(Named::Word, true),
            'W' => return named(Named::Word, false),
            'A' => return Ok(Node::Assert(Assertion::TextStart)),
            'Z' => return Ok(Node::Assert(Assertion::TextEnd)),
            'm' => return Ok(Node::Assert(Assertion::WordStart)),
            'M' => return Ok(Node::Assert(Assertion::WordEnd)),
            'y' => return Ok(Node::Assert(Assertion::WordBoundary)),
            'Y' => return Ok(Node::Assert(Assertion::NotWordBoundary)),
            'a' => control(7),
            'b' => control(8),
            't' => control(9),
            'n' => control(10),
            'v' => control(11),
            'f' => control(12),
            'r' => control(13),
            'e' => control(27),
            'B' => Ok('\\'),
            'c' => self.chars.next().map(|c| char::from(c as u8 & 31)).ok_or_else(|| invalid(ESCAPE)),
            'u' => self.code(4, 16, 4),
            'U' => self.code(8, 16, 8),
            'x' => self.code(1, 16, usize::MAX),
            '0' => self.code(0, 8, 2),
            digit @ '1'..='9' => return self.reference(digit),
            c if c.is_ascii_alphanumeric() => Err(invalid(ESCAPE)),
            c => Ok(c),
        }?;
        Ok(Node::Class(Class::one(character, self.options.ignore_case)))
    }

    /// A back reference; or, where several digits name no group, a character in octal.
    fn reference(&mut self, first: char) -> Result<Node> {
        let mut digits = String::from(first);
        digits.extend(std::iter::from_fn(|| self.chars.next_if(char::is_ascii_digit)).take(2));
        let ignore_case = self.options.ignore_case;
        if let Some(group) = digits.parse().ok().filter(|group| *group <= self.groups) {
            return Ok(Node::Reference { group, ignore_case });
        }
        let code =
            u8::from_str_radix(&digits, 8).ok().filter(|_| digits.len() > 1).ok_or_else(|| invalid(REFERENCE))?;
        Ok(Node::Class(Class::one(char::from(code), ignore_case)))
    }

    /// A character by its code, of so many digits.
    fn code(&mut self, digits_min: usize, radix: u32, digits_max: usize) -> Result<char> {
        let (mut code, mut digits) = (0u32, 0);
        while digits < digits_max
            && let Some(digit) = self.chars.peek().and_then(|c| c.to_digit(radix))
        {
            self.chars.next();
            code = code.checked_mul(radix).and_then(|code| code.checked_add(digit)).ok_or_else(|| invalid(ESCAPE))?;
            digits += 1;
        }
        char::from_u32(code).filter(|_| digits >= digits_min).ok_or_else(|| invalid(ESCAPE))
    }
}

impl Node {
    /// Returns true if the test holds for this part or one within, not counting those within a look-around.
    pub fn any(&self, test: fn(&Node) -> bool) -> bool {
        test(self)
            || match self {
                Node::Concat(parts) | Node::Alternate(parts) => parts.iter().any(|part| part.any(test)),
                Node::Repeat { node, .. } | Node::Group(_, node) => node.any(test),
                Node::Class(_) | Node::Assert(_) | Node::Look { .. } | Node::Reference { .. } => false,
            }
    }

    pub fn is_reference(&self) -> bool {
        matches!(self, Node::Reference { .. })
    }

    /// The first part that prefers something decides; alternatives always want the longest match.
    pub fn preference(&self) -> Option<Preference> {
        match self {
            Node::Class(_) | Node::Assert(_) | Node::Look { .. } | Node::Reference { .. } => None,
            Node::Concat(parts) => parts.iter().find_map(Node::preference),
            Node::Alternate(_) => Some(Preference::Longest),
            Node::Repeat { node, preference, .. } => preference.or_else(|| node.preference()),
            Node::Group(_, node) => node.preference(),
        }
    }

    fn parts(&self) -> &[Node] {
        match self {
            Node::Class(_) | Node::Assert(_) | Node::Look { .. } | Node::Reference { .. } => &[],
            Node::Concat(parts) | Node::Alternate(parts) => parts,
            Node::Repeat { node, .. } | Node::Group(_, node) => std::slice::from_ref(node),
        }
    }

    pub fn has_groups(&self) -> bool {
        self.any(|part| matches!(part, Node::Group(..)))
    }

    /// Whether parts want different kinds of matches.
    fn is_mixed(&self) -> bool {
        let own = self.preference();
        let differs = |part: &Node| part.preference().is_some_and(|preference| Some(preference) != own);
        self.parts().iter().any(|part| differs(part) || part.is_mixed())
    }
}
