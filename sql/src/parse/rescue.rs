//! Rewrites on the token level for statements that the parser cannot read but whose meaning it has another form for.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | locking clauses | see [`locking`] |
//! | `ON CONFLICT (lower(a)) WHERE p DO` | see [`conflict`] |
//! | `CREATE TABLE … (LIKE …)` | see [`like`] |
//! | `a @> ANY (b)` | see [`super::quantified`] |
//! | rare forms of `TRIM` and `SUBSTRING` | see [`super::calls`] |
//! | `EXCLUDE` of frames | see [`exclusion`] |
//! | `ISNULL`, `SELECT INTO` and others | see [`spellings`] |
//! | `interval`, `top` and others as names | see [`unreserved`] |
//! | `USING (a) AS j` and others | see [`queries`] |
//! | `SEARCH` and `CYCLE` | see [`traversal`] |
//! | `TABLE t` | `SELECT * FROM t` |
//! | `DROP INDEX CONCURRENTLY` | `DROP INDEX` |
//! | `INSERT INTO t … OVERRIDING USER VALUE` | `INSERT INTO TABLE t …` |
//! | `INSERT INTO t … OVERRIDING SYSTEM VALUE` | `INSERT OVERWRITE INTO t …` |
//! | `AS IDENTITY (START 5 INCREMENT 2)` | `AS IDENTITY (INCREMENT 2 START 5)` |
//! | `COPY … (FORCE_QUOTE *)` | `COPY … (FORCE_QUOTE ("*"))` |
//! | `FROM ONLY t` | `FROM t` |
//! | `INTERVAL(2) '1 day'` | `'1 day'::INTERVAL(2)` |
//! | `inet '10.0.0.1'` | `'10.0.0.1'::inet` |
//! | `NATIONAL CHARACTER`, `NCHAR VARYING` | `CHARACTER`, `CHARACTER VARYING` |
//! | `(expr).*` | `(expr)."*"`, a field of that name |
//! | `$1.*` | `($1).*` |
//! | `COPY … (FREEZE ON, HEADER OFF)` | `COPY … (FREEZE TRUE, HEADER FALSE)` |
//! | `UPDATE t SET a[1] = 2` | see [`subscripts`] |
//! | `CREATE TABLE t (…) WITHOUT OIDS` | `CREATE TABLE t (…)` |
//! | `FROM f(x) AS (a int)` | `FROM f(x) AS f (a int)` |

use sqlparser::{
    keywords::Keyword,
    tokenizer::{Token, TokenWithSpan, Word},
};

use super::{conflict, exclusion, like, locking, queries, spellings, subscripts, traversal, unreserved};
use crate::types::{DataType, described, registry};

/// Appends another form of the clause at the beginning of the input, if there is one, and returns how many tokens it stands for.
type Rewrite = fn(&mut Vec<TokenWithSpan>, &[TokenWithSpan]) -> Option<usize>;

const CLAUSES: &[Rewrite] = &[
    conflict::rewrite,
    like::rewrite,
    exclusion::rewrite,
    traversal::rewrite,
    table_query,
    all_quoted,
    national_character,
    parameter_fields,
    spellings::null_test,
    spellings::extension_options,
    spellings::signature_length,
    spellings::rows_from,
    spellings::column_list,
    spellings::group_quantifier,
    spellings::variadic,
    spellings::beginning,
    spellings::named_argument,
    spellings::current_of,
    spellings::merged_defaults,
    spellings::substring_similar,
    spellings::collated_cast,
    spellings::check_option,
    spellings::frame_offset,
    spellings::qualified_quantifier,
    spellings::view_options,
    spellings::column_names,
    spellings::unique_nulls,
    spellings::delete_set_columns,
    spellings::select_into,
    spellings::between_symmetry,
    spellings::as_execute,
    spellings::empty_select,
    spellings::first_operand,
    queries::fetch_count,
    queries::using_alias,
    queries::whole_row_cast,
    queries::qualified_literal,
];

/// Rewrites that search backwards from every closing bracket or AND, and the word without which a statement is spared that.
const CLOSINGS: [(&str, Rewrite); 7] = [
    ("ROLLUP", spellings::grouped_operand),
    ("CUBE", spellings::grouped_operand),
    ("VALUES", spellings::values_subquery),
    ("SETS", spellings::nested_sets),
    ("SYMMETRIC", spellings::symmetric_end),
    ("TRIM", super::calls::trim),
    ("SUBSTRING", super::calls::substring),
];

pub(super) fn rescue(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let closings = CLOSINGS.map(|(word, rewrite)| tokens.iter().any(|token| is_word(token, word)).then_some(rewrite));
    let mut output: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    let mut rest = tokens.as_slice();

    while let Some((token, tail)) = rest.split_first() {
        if let Some(length) = locking::rewrite(rest, &mut output) {
            rest = &rest[length..];
        } else if starts(rest, &["OVERRIDING", "USER", "VALUE"]) {
            mark_insert(&mut output, 2, "TABLE");
            rest = &rest[3..];
        } else if starts(rest, &["OVERRIDING", "SYSTEM", "VALUE"]) {
            mark_insert(&mut output, 1, "OVERWRITE");
            rest = &rest[3..];
        } else if starts(rest, &["AS", "IDENTITY"])
            && let Some((mut options, length)) = identity_options(&rest[2..])
        {
            output.extend_from_slice(&rest[..2]);
            output.append(&mut options);
            rest = &rest[2 + length..];
        } else if let Some((ty, literal)) = precise_interval(rest) {
            output.push(literal.clone());
            output.push(TokenWithSpan { token: Token::DoubleColon, span: literal.span });
            output.extend_from_slice(ty);
            rest = &rest[ty.len() + 1..];
        } else if let Some(literal) = typed_literal(&output, rest) {
            output.push(literal.clone());
            output.push(TokenWithSpan { token: Token::DoubleColon, span: literal.span });
            output.push(token.clone());
            rest = &rest[2..];
        } else if output.len() == 2 && starts(&output, &["DROP", "INDEX"]) && is_word(token, "CONCURRENTLY") {
            rest = tail;
        } else if token.token == Token::Mul && ends_in_field(&output) {
            output.push(TokenWithSpan { token: Token::make_word("*", Some('"')), span: token.span });
            rest = tail;
        } else if is_only(&output, rest) {
            rest = tail;
        } else if starts(&output, &["CREATE"]) && starts(rest, &["WITHOUT", "OIDS"]) {
            rest = &rest[2..];
        } else if let Some(switch) = copy_switch(&output, token) {
            output.push(switch);
            rest = tail;
        } else if let Some(length) =
            CLAUSES.iter().chain(closings.iter().flatten()).find_map(|rewrite| rewrite(&mut output, rest))
        {
            rest = &rest[length..];
        } else if let Some(function) = defined_function(&output, rest) {
            output.extend([token.clone(), function]);
            rest = tail;
        } else {
            output.push(token.clone());
            rest = tail;
        }
    }
    super::quantified::as_calls(unreserved::as_names(subscripts::rewrite(output)))
}

fn table_query(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    const BEFORE: [&str; 8] = ["AS", "UNION", "ALL", "DISTINCT", "EXCEPT", "INTERSECT", "EXPLAIN", "FOR"];
    let [table, TokenWithSpan { token: Token::Word(name), .. }, ..] = rest else { return None };
    let has_no_query = || {
        let heads: [&[&str]; 3] = [&["REINDEX"], &["CREATE", "PUBLICATION"], &["ALTER", "PUBLICATION"]];
        heads.iter().any(|head| starts(output, head))
    };
    if !is_word(table, "TABLE") || name.keyword == Keyword::FROM || has_no_query() {
        return None;
    }
    let begins_query = match &output[..] {
        [] => true,
        [.., into, _] if is_word(into, "INTO") && starts(output, &["INSERT"]) => true,
        [.., last] => {
            matches!(last.token, Token::LParen | Token::RParen) || BEFORE.iter().any(|word| is_word(last, word))
        }
    };
    begins_query.then(|| {
        let words = [Token::make_keyword("SELECT"), Token::Mul, Token::make_keyword("FROM")];
        output.extend(words.map(|token| TokenWithSpan { token, span: table.span }));
        1
    })
}

fn national_character(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [first, second, ..] = rest else { return None };
    let length = if starts(rest, &["NCHAR", "VARYING"]) {
        1
    } else {
        // A column of type `char` may be called `national`.
        let precedes_column = |last: &TokenWithSpan| {
            matches!(last.token, Token::LParen | Token::Comma)
                || spellings::is_one_of(last, &["ADD", "ATTRIBUTE", "COLUMN", "DOMAIN", "EXISTS"])
        };
        let is_type = is_word(first, "NATIONAL") && spellings::is_one_of(second, &["CHAR", "CHARACTER"]);
        (is_type && !output.last().is_some_and(precedes_column)).then_some(2)?
    };
    output.push(TokenWithSpan { token: Token::make_keyword("CHARACTER"), span: first.span });
    Some(length)
}

fn parameter_fields(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [parameter @ TokenWithSpan { token: Token::Placeholder(_), .. }, period, star, ..] = rest else { return None };
    (period.token == Token::Period && star.token == Token::Mul).then(|| {
        let tokens = [Token::LParen, parameter.token.clone(), Token::RParen];
        output.extend(tokens.map(|token| TokenWithSpan { token, span: parameter.span }));
        1
    })
}

/// Puts a word of another dialect into the last INSERT, so many tokens behind its beginning.
fn mark_insert(output: &mut Vec<TokenWithSpan>, behind: usize, word: &str) {
    if let Some(insert) = output.iter().rposition(|token| is_word(token, "INSERT")) {
        let span = output[insert].span;
        let at = (insert + behind).min(output.len());
        output.insert(at, TokenWithSpan { token: Token::make_keyword(word), span });
    }
}

fn identity_options(tokens: &[TokenWithSpan]) -> Option<(Vec<TokenWithSpan>, usize)> {
    let is_list = tokens.first().is_some_and(|token| token.token == Token::LParen);
    if is_list { super::identity::in_order(tokens) } else { None }
}

/// Whether this is `ALTER TABLE|INDEX name SPLIT AT …` or `UNSPLIT …`; true for an index.
pub(super) fn is_split_at(tokens: &[TokenWithSpan]) -> Option<bool> {
    let is_index = starts(tokens, &["ALTER", "INDEX"]);
    if !is_index && !starts(tokens, &["ALTER", "TABLE"]) {
        return None;
    }
    let mut rest = tokens.get(3..)?;
    while matches!(rest.first()?.token, Token::Period) {
        rest = rest.get(2..)?;
    }
    (starts(rest, &["SPLIT", "AT"]) || starts(rest, &["UNSPLIT"])).then_some(is_index)
}

/// `INTERVAL(n)` before a literal, and the literal.
fn precise_interval(tokens: &[TokenWithSpan]) -> Option<(&[TokenWithSpan], &TokenWithSpan)> {
    let (ty, rest) = tokens.split_at_checked(4)?;
    let precise = is_word(&ty[0], "INTERVAL")
        && ty[1].token == Token::LParen
        && matches!(ty[2].token, Token::Number(..))
        && ty[3].token == Token::RParen;
    let literal = rest.first().filter(|token| matches!(token.token, Token::SingleQuotedString(_)))?;
    precise.then_some((ty, literal))
}

/// The literal behind the name of a type that the parser has no word for.
fn typed_literal<'t>(output: &[TokenWithSpan], tokens: &'t [TokenWithSpan]) -> Option<&'t TokenWithSpan> {
    let [name, literal, ..] = tokens else { return None };
    let Token::Word(Word { value, quote_style: None, keyword: Keyword::NoKeyword | Keyword::NAME }) = &name.token
    else {
        return None;
    };
    let is_literal = matches!(literal.token, Token::SingleQuotedString(_) | Token::EscapedStringLiteral(_));
    if !is_literal || output.last().is_some_and(|before| before.token == Token::Period) {
        return None;
    }
    let ty = registry::by_name(&value.to_ascii_lowercase())?.oid;
    (described::is_one(ty) || registry::is_oid_like(ty) || ty == DataType::NAME).then_some(literal)
}

/// Whether what comes next is a field of an expression in parentheses.
fn ends_in_field(output: &[TokenWithSpan]) -> bool {
    matches!(output, [.., before, period] if before.token == Token::RParen && period.token == Token::Period)
}

/// The `ONLY` before a table: there is no inheritance that it could leave out.
fn is_only(output: &[TokenWithSpan], rest: &[TokenWithSpan]) -> bool {
    let opens = |token: &TokenWithSpan| {
        token.token == Token::Comma || ["FROM", "JOIN", "UPDATE", "ON"].iter().any(|word| is_word(token, word))
    };
    let is_table = rest.get(1).is_some_and(|token| matches!(token.token, Token::Word(_)));
    is_table && is_word(&rest[0], "ONLY") && output.last().is_some_and(opens)
}

/// The `ON` or `OFF` of a switch of COPY as the parser knows it.
fn copy_switch(output: &[TokenWithSpan], token: &TokenWithSpan) -> Option<TokenWithSpan> {
    let option = output.last()?;
    if !starts(output, &["COPY"]) || !(is_word(option, "FREEZE") || is_word(option, "HEADER")) {
        return None;
    }
    let words = [("ON", "TRUE"), ("OFF", "FALSE")];
    let (_, word) = words.iter().find(|(word, _)| is_word(token, word))?;
    Some(TokenWithSpan { token: Token::make_keyword(word), span: token.span })
}

/// The `*` of `FORCE_QUOTE *` and `FORCE QUOTE *`.
fn all_quoted(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let star = rest.first().filter(|token| token.token == Token::Mul && starts(output, &["COPY"]))?;
    let name = Token::make_word("*", Some('"'));
    let tokens = match &output[..] {
        [.., option] if is_word(option, "FORCE_QUOTE") => vec![Token::LParen, name, Token::RParen],
        [.., force, quote] if is_word(force, "FORCE") && is_word(quote, "QUOTE") => vec![name],
        _ => return None,
    };
    output.extend(tokens.into_iter().map(|token| TokenWithSpan { token, span: star.span }));
    Some(1)
}

/// `rest` is `AS (name type, …)` after the call of a function: the function's name, which is the alias that the parser misses.
fn defined_function(output: &[TokenWithSpan], rest: &[TokenWithSpan]) -> Option<TokenWithSpan> {
    let [word, open, name, ty, ..] = rest else { return None };
    let is_list = is_word(word, "AS")
        && open.token == Token::LParen
        && matches!((&name.token, &ty.token), (Token::Word(_), Token::Word(_)))
        && !["SELECT", "WITH", "VALUES", "TABLE", "INSERT", "UPDATE", "DELETE"].iter().any(|word| is_word(name, word));
    let function = is_list.then(|| opening(output))??.checked_sub(1)?;
    let is_call = function > 0
        && (["FROM", "JOIN", "LATERAL"].iter().any(|word| is_word(&output[function - 1], word))
            || matches!(output[function - 1].token, Token::Comma | Token::Period));
    Some(output[function].clone()).filter(|name| is_call && matches!(name.token, Token::Word(_)))
}

/// Where the bracket opens that the last token closes.
pub(super) fn opening(output: &[TokenWithSpan]) -> Option<usize> {
    let (_, before) = output.split_last().filter(|(last, _)| last.token == Token::RParen)?;
    spellings::open_bracket(before)
}

pub(super) fn starts(tokens: &[TokenWithSpan], words: &[&str]) -> bool {
    tokens.len() >= words.len() && words.iter().zip(tokens).all(|(word, token)| is_word(token, word))
}

pub(super) fn is_word(token: &TokenWithSpan, expected: &str) -> bool {
    matches!(&token.token, Token::Word(Word { value, quote_style: None, .. }) if value.eq_ignore_ascii_case(expected))
}
