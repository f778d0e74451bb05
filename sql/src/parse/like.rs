//! `CREATE TABLE … (LIKE model INCLUDING …, …)`. The parser knows it only alone, and hardly an option. It reads a column in its place,
//! whose name says everything.

use sqlparser::{
    ast,
    tokenizer::{Token, TokenWithSpan, Word},
};

use super::rescue::is_word;

/// Stands before each part of the name.
const MARK: char = '\u{1}';

/// What is taken from the model besides the names and types of its columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Comments = 1,
    Constraints = 2,
    Defaults = 4,
    Generated = 8,
    Identity = 16,
    Indexes = 32,
    /// Where it makes no difference what is taken.
    Nothing = 64,
}

const OPTIONS: [(&str, u8); 10] = [
    ("COMMENTS", Part::Comments as u8),
    ("COMPRESSION", Part::Nothing as u8),
    ("CONSTRAINTS", Part::Constraints as u8),
    ("DEFAULTS", Part::Defaults as u8),
    ("GENERATED", Part::Generated as u8),
    ("IDENTITY", Part::Identity as u8),
    ("INDEXES", Part::Indexes as u8),
    ("STATISTICS", Part::Nothing as u8),
    ("STORAGE", Part::Nothing as u8),
    ("ALL", u8::MAX),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Like {
    pub model: ast::ObjectName,
    parts: u8,
}

impl Like {
    /// What the name of a column stands for, if it is none.
    pub(crate) fn of_column(name: &ast::Ident) -> Option<Like> {
        let mut parts = name.value.strip_prefix(MARK)?.split(MARK);
        let included = parts.next()?.parse().ok()?;
        let model: Vec<ast::Ident> = parts.map(|part| ast::Ident::with_quote('"', part)).collect();
        Some(Like { model: model.into(), parts: included })
    }

    pub fn includes(&self, part: Part) -> bool {
        self.parts & part as u8 != 0
    }
}

/// Rewrites the LIKE at the front of `tokens`; how many tokens it had.
pub(super) fn rewrite(output: &mut Vec<TokenWithSpan>, tokens: &[TokenWithSpan]) -> Option<usize> {
    let first = tokens.first().filter(|token| is_word(token, "LIKE"))?;
    let is_element = matches!(output.last()?.token, Token::LParen | Token::Comma);
    let creates = is_word(output.first()?, "CREATE") && output.iter().take(4).any(|token| is_word(token, "TABLE"));
    if !is_element || !creates {
        return None;
    }
    let mut names = vec![name_part(tokens.get(1)?)?];
    let mut length = 2;
    while tokens.get(length).is_some_and(|token| token.token == Token::Period) {
        names.push(name_part(tokens.get(length + 1)?)?);
        length += 2;
    }
    let mut included = 0;
    while let Some([switch, option]) = tokens.get(length..length + 2) {
        let includes = is_word(switch, "INCLUDING");
        if !includes && !is_word(switch, "EXCLUDING") {
            break;
        }
        let (_, parts) = OPTIONS.iter().find(|(name, _)| is_word(option, name))?;
        included = if includes { included | parts } else { included & !parts };
        length += 2;
    }
    let name = format!("{MARK}{included}{MARK}{}", names.join(&MARK.to_string()));
    for token in [Token::make_word(&name, Some('"')), Token::make_word("int", None)] {
        output.push(TokenWithSpan { token, span: first.span });
    }
    Some(length)
}

fn name_part(token: &TokenWithSpan) -> Option<String> {
    match &token.token {
        Token::Word(Word { value, quote_style: None, .. }) => Some(value.to_ascii_lowercase()),
        Token::Word(Word { value, .. }) => Some(value.clone()),
        _ => None,
    }
}
