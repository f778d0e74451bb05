//! `OVER (w ROWS … EXCLUDE TIES)`: the parser knows no EXCLUDE. It reads `OVER ("w EXCLUDE TIES" ROWS …)`, a window of that name.

use sqlparser::{
    ast::Ident,
    keywords::Keyword,
    tokenizer::{Token, TokenWithSpan},
};

use super::rescue::{opening, starts};
use crate::names::fold;

/// The rows that a frame leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    NoOthers,
    CurrentRow,
    Group,
    Ties,
}

const SPELLINGS: [(&[&str], Exclusion); 4] = [
    (&["EXCLUDE", "NO", "OTHERS"], Exclusion::NoOthers),
    (&["EXCLUDE", "CURRENT", "ROW"], Exclusion::CurrentRow),
    (&["EXCLUDE", "GROUP"], Exclusion::Group),
    (&["EXCLUDE", "TIES"], Exclusion::Ties),
];

impl Exclusion {
    /// Divides the name of the window that another one inherits from into that name and the exclusion.
    pub fn take(name: Option<Ident>) -> (Option<Ident>, Exclusion) {
        let marked = SPELLINGS.iter().find_map(|(words, exclusion)| {
            let base = name.as_ref()?.value.strip_suffix(&words.join(" "))?.trim_end();
            Some(((!base.is_empty()).then(|| Ident::with_quote('"', base)), *exclusion))
        });
        marked.unwrap_or((name, Exclusion::NoOthers))
    }
}

/// Rewrites the end of a window if `rest` begins with one; returns the number of tokens that it took.
pub(super) fn rewrite(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let (words, _) = SPELLINGS.iter().find(|(words, _)| starts(rest, words))?;
    output.push(rest.get(words.len()).filter(|token| token.token == Token::RParen)?.clone());
    if let Some(first) = opening(output).map(|open| open + 1) {
        let (span, marker) = (output[first].span, words.join(" "));
        let (name, replaced) = match &output[first].token {
            Token::Word(base) if base.keyword == Keyword::NoKeyword => {
                (format!("{} {marker}", fold(&base.to_ident(span))), 1)
            }
            _ => (marker, 0),
        };
        output.splice(first..first + replaced, [TokenWithSpan { token: Token::make_word(&name, Some('"')), span }]);
    }
    Some(words.len() + 1)
}
