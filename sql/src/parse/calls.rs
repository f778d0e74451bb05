//! Forms of `TRIM` and `SUBSTRING` that the parser lacks or misreads. They are rewritten when their parenthesis closes.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | `TRIM(FROM a)`, `TRIM(BOTH FROM a)` | `TRIM(a)`, `TRIM(BOTH a)` |
//! | `TRIM(LEADING a, b)`, `TRIM(LEADING FROM a, b)` | `TRIM(LEADING b FROM a)` |
//! | `SUBSTRING(a FOR b FROM c)` | `SUBSTRING(a FROM c FOR b)` |

use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::{
    rescue::is_word,
    spellings::{is_one_of, open_bracket},
    subscripts::position_outside,
};

pub(super) fn trim(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let first = first_argument(output, rest, "TRIM")?;
    let has_side = is_one_of(output.get(first)?, &["BOTH", "LEADING", "TRAILING"]);
    let text = first + usize::from(has_side);
    if is_word(output.get(text)?, "FROM") {
        output.remove(text);
    }
    if has_side && let Some(comma) = position_outside(&output[text..], |token| token.token == Token::Comma) {
        let characters = output.split_off(text + comma + 1);
        let from = TokenWithSpan { token: Token::make_keyword("FROM"), span: output.pop()?.span };
        output.splice(text..text, characters.into_iter().chain([from]));
    }
    output.push(rest[0].clone());
    Some(1)
}

pub(super) fn substring(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let first = first_argument(output, rest, "SUBSTRING")?;
    let length = first + position_outside(&output[first..], |token| is_word(token, "FOR"))?;
    let start = position_outside(&output[length..], |token| is_word(token, "FROM"))?;
    output[length..].rotate_left(start);
    output.push(rest[0].clone());
    Some(1)
}

/// Returns where the arguments begin, if the next token ends a call of this function.
fn first_argument(output: &[TokenWithSpan], rest: &[TokenWithSpan], function: &str) -> Option<usize> {
    rest.first().filter(|token| token.token == Token::RParen)?;
    let open = open_bracket(output)?;
    is_word(&output[open.checked_sub(1)?], function).then_some(open + 1)
}
