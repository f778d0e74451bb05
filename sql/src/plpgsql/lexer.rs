//! Words and signs. Only as much as it takes to find where expressions and statements end: what is in them is the SQL parser's.

use crate::{
    error::{Result, SqlError, SqlState},
    names::truncate_name,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// An unquoted word, in small letters.
    Word(String),
    /// A quoted identifier.
    Name(String),
    /// What a string says.
    Text(String),
    Number,
    /// `$1`
    Parameter,
    Sign(&'static str),
    End,
}

#[derive(Clone, Debug)]
pub(super) struct Token {
    pub kind: Kind,
    /// Bytes of the text.
    pub start: usize,
    pub end: usize,
    pub line: u32,
}

/// Longer ones first.
const SIGNS: &[&str] = &[
    ":=", "..", "<<", ">>", "=>", "::", "<=", ">=", "<>", "!=", "||", "->", "(", ")", "[", "]", ";", ",", ".", "=",
    "%", "#", "+", "-", "*", "/", "<", ">", "!", "~", "@", "&", "|", "^", "?", ":", "`", "{", "}",
];

pub(super) fn tokens(text: &str) -> Result<Vec<Token>> {
    let mut lexer = Lexer { text, at: 0 };
    let mut tokens = Vec::new();
    let (mut line, mut counted) = (1, 0);
    loop {
        lexer.skip_space()?;
        let start = lexer.at;
        line += text[counted..start].matches('\n').count() as u32;
        counted = start;
        let kind = lexer.next()?;
        let is_end = kind == Kind::End;
        tokens.push(Token { kind, start, end: lexer.at, line });
        if is_end {
            return Ok(tokens);
        }
    }
}

/// Character position of a byte, from 1.
pub(super) fn position(text: &str, byte: usize) -> Option<u32> {
    u32::try_from(text.get(..byte)?.chars().count() + 1).ok()
}

/// `r.*` in a text of SQL.
#[derive(Debug)]
pub struct Star {
    pub names: Vec<String>,
    /// Bytes of the text, with the names.
    pub start: usize,
    pub end: usize,
    /// It stands in a list: for several values, not for the row as one.
    pub is_listed: bool,
}

/// Words after which a bracket holds the fields of a row.
const BEFORE_ROWS: [&str; 10] = ["row", "values", "select", "where", "from", "in", "and", "or", "not", "when"];

/// Where a text has `r.*`.
pub fn stars(text: &str) -> Vec<Star> {
    // Cheap for nearly all texts.
    let Some(tokens) = text.contains('*').then(|| tokens(text).ok()).flatten() else { return Vec::new() };
    let mut stars = Vec::new();
    // For each open bracket, whether it holds the arguments of a function: there a record stays whole.
    let mut are_arguments = Vec::new();
    for (at, pair) in tokens.windows(2).enumerate() {
        match (&pair[0].kind, &pair[1].kind) {
            (Kind::Word(word), Kind::Sign("(")) => are_arguments.push(!BEFORE_ROWS.contains(&word.as_str())),
            (before, Kind::Sign("(")) => are_arguments.push(matches!(before, Kind::Name(_))),
            (_, Kind::Sign(")")) => drop(are_arguments.pop()),
            (_, Kind::Word(word)) if word == "select" || word == "returning" => {
                are_arguments.last_mut().into_iter().for_each(|last| *last = false)
            }
            _ => {}
        }
        if !matches!((&pair[0].kind, &pair[1].kind), (Kind::Sign("."), Kind::Sign("*"))) {
            continue;
        }
        let mut names = Vec::new();
        let mut first = at;
        while let Some(before) = first.checked_sub(1)
            && let Kind::Word(name) | Kind::Name(name) = &tokens[before].kind
        {
            names.insert(0, name.clone());
            first = before;
            match first.checked_sub(1).map(|dot| &tokens[dot].kind) {
                Some(Kind::Sign(".")) => first -= 1,
                _ => break,
            }
        }
        let opens = match first.checked_sub(1).map(|before| &tokens[before].kind) {
            None | Some(Kind::Sign("," | "(")) => true,
            Some(Kind::Word(word)) => ["select", "distinct", "all", "returning"].contains(&word.as_str()),
            _ => false,
        };
        let closes = match tokens.get(at + 2).map(|after| &after.kind) {
            None | Some(Kind::Sign("," | ")" | ";") | Kind::End) => true,
            Some(Kind::Word(word)) => ["from", "where", "union", "order", "limit"].contains(&word.as_str()),
            _ => false,
        };
        stars.push(Star {
            names,
            start: tokens[first].start,
            end: pair[1].end,
            is_listed: opens && closes && are_arguments.last() != Some(&true),
        });
    }
    stars
}

struct Lexer<'t> {
    text: &'t str,
    at: usize,
}

impl Lexer<'_> {
    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    fn error(&self, what: &str) -> SqlError {
        SqlError::new(SqlState::SYNTAX_ERROR, format!("unterminated {what} at or near \"{}\"", self.rest()))
            .at(position(self.text, self.at))
    }

    /// White space and comments, which may stand within each other.
    fn skip_space(&mut self) -> Result<()> {
        loop {
            let rest = self.rest();
            let trimmed = rest.trim_start();
            let space = rest.len() - trimmed.len();
            if trimmed.starts_with("--") {
                self.at += space + trimmed.find('\n').unwrap_or(trimmed.len());
            } else if trimmed.starts_with("/*") {
                self.at += space;
                let mut depth = 0;
                let mut end = None;
                let bytes = self.rest().as_bytes();
                let mut place = 0;
                while let Some(pair) = bytes.get(place..place + 2) {
                    let step = match pair {
                        b"/*" => 1,
                        b"*/" => -1,
                        _ => 0,
                    };
                    depth += step;
                    place += if step == 0 { 1 } else { 2 };
                    if depth == 0 {
                        end = Some(place);
                        break;
                    }
                }
                self.at += end.ok_or_else(|| self.error("/* comment"))?;
            } else {
                self.at += space;
                return Ok(());
            }
        }
    }

    fn next(&mut self) -> Result<Kind> {
        let rest = self.rest();
        let Some(first) = rest.chars().next() else { return Ok(Kind::End) };
        let next = rest[first.len_utf8()..].chars().next();
        match first {
            '\'' => self.string(0, false),
            'e' | 'E' if next == Some('\'') => self.string(1, true),
            'b' | 'B' | 'x' | 'X' | 'n' | 'N' if next == Some('\'') => self.string(1, false),
            '"' => {
                let text = self.quoted('"', 0, false).ok_or_else(|| self.error("quoted identifier"))?;
                Ok(Kind::Name(truncate_name(&text).to_owned()))
            }
            '$' if next.is_some_and(|next| next.is_ascii_digit()) => {
                self.at += 1 + rest[1..].find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len() - 1);
                Ok(Kind::Parameter)
            }
            '$' => self.dollar_quoted(),
            '0'..='9' => {
                let mut end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
                // `1..10` are two numbers.
                if rest[end..].starts_with('.') && !rest[end..].starts_with("..") {
                    end += 1;
                    end += rest[end..].find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len() - end);
                }
                self.at += end;
                Ok(Kind::Number)
            }
            c if c.is_alphabetic() || c == '_' => {
                let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_' && c != '$').unwrap_or(rest.len());
                let word = truncate_name(&rest[..end]).to_ascii_lowercase();
                self.at += end;
                Ok(Kind::Word(word))
            }
            _ => match SIGNS.iter().find(|sign| rest.starts_with(**sign)) {
                Some(sign) => {
                    self.at += sign.len();
                    Ok(Kind::Sign(sign))
                }
                None => Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{first}\""))
                    .at(position(self.text, self.at))),
            },
        }
    }

    fn string(&mut self, prefix: usize, escapes: bool) -> Result<Kind> {
        let text = self.quoted('\'', prefix, escapes).ok_or_else(|| self.error("quoted string"))?;
        Ok(Kind::Text(text))
    }

    /// What stands between two quotes; a doubled one is one of the text.
    fn quoted(&mut self, quote: char, prefix: usize, escapes: bool) -> Option<String> {
        let body = &self.text[self.at + prefix + 1..];
        let mut text = String::new();
        let mut chars = body.char_indices().peekable();
        while let Some((at, c)) = chars.next() {
            match c {
                '\\' if escapes => text.push(match chars.next()?.1 {
                    'n' => '\n',
                    't' => '\t',
                    'r' => '\r',
                    other => other,
                }),
                c if c == quote && chars.peek().is_some_and(|(_, next)| *next == quote) => {
                    chars.next();
                    text.push(quote);
                }
                c if c == quote => {
                    self.at += prefix + 1 + at + quote.len_utf8();
                    return Some(text);
                }
                c => text.push(c),
            }
        }
        None
    }

    fn dollar_quoted(&mut self) -> Result<Kind> {
        let rest = self.rest();
        let tag = rest[1..].find('$').map(|end| &rest[..end + 2]);
        let is_tag = |tag: &&str| tag[1..tag.len() - 1].chars().all(|c| c.is_alphanumeric() || c == '_');
        let Some(tag) = tag.filter(is_tag) else { return Err(self.error("dollar-quoted string")) };
        let body = &rest[tag.len()..];
        let end = body.find(tag).ok_or_else(|| self.error("dollar-quoted string"))?;
        let text = body[..end].to_owned();
        self.at += end + 2 * tag.len();
        Ok(Kind::Text(text))
    }
}
