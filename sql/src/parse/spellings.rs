//! Short or old spellings, rewritten as those that the parser knows.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | `a ISNULL`, `a NOTNULL` | `a IS NULL`, `a IS NOT NULL` |
//! | `ROWS FROM (f(), g())` | `"ROWS FROM"(f(), g())` |
//! | `ROWS FROM (f() AS (a int))` | `"ROWS FROM"(f(), "COLUMN LIST"(a => "COLUMN TYPE"::int))` |
//! | `GROUP BY ALL a`, `GROUP BY DISTINCT a` | `GROUP BY a`, `GROUP BY "DISTINCT SETS"(), a` |
//! | `f(VARIADIC a)` | `f("VARIADIC" => a)` |
//! | `f(a := 1)` | `f(a => 1)` |
//! | `WHERE CURRENT OF c` | `WHERE "CURRENT OF"(c)` |
//! | `THEN INSERT DEFAULT VALUES` of MERGE | `THEN INSERT VALUES (DEFAULT)` |
//! | `SUBSTRING(a SIMILAR b ESCAPE c)` | `SUBSTRING(a FROM b FOR c)` |
//! | `a::text COLLATE "C"` | `a::text`: text has one order |
//! | `= ANY (VALUES …)` | `= ANY (SELECT * FROM (VALUES …) AS "*VALUES*")` |
//! | `SET LOCAL SESSION AUTHORIZATION r` | `SET LOCAL session_authorization TO r` |
//! | `CREATE VIEW v AS … WITH CHECK OPTION` | `CREATE VIEW v WITH (check_option = cascaded) AS …` |
//! | `'1 day'::interval PRECEDING`, `'1' PRECEDING` | `('1 day')::interval PRECEDING`, `('1') PRECEDING` |
//! | `GROUPING SETS (a, GROUPING SETS (b, c))` | `GROUPING SETS (a, b, c)` |
//! | `ROLLUP ((a)::text)` | `ROLLUP (((a)::text))`: the parser takes the first parentheses for those of a list |
//! | `a OPERATOR(public.=) ANY (b)` | `a = ANY (b)` |
//! | `CREATE EXTENSION e SCHEMA s` | `CREATE EXTENSION e WITH SCHEMA s` |
//! | `gist_trgm_ops (siglen = 32)` | `"gist_trgm_ops siglen=32"` |
//! | `REFERENCES t (x, y) ON DELETE SET NULL (b)` | `REFERENCES t (x, y, "ON DELETE SET", b) ON DELETE SET NULL` |
//! | `a int UNIQUE NULLS NOT DISTINCT` | `a int UNIQUE COMMENT 'NULLS NOT DISTINCT'` |
//! | `a BETWEEN SYMMETRIC b AND c`, `… ASYMMETRIC b …` | `a BETWEEN "SYMMETRIC"(b) AND c`, `… b …` |
//! | `SELECT WHERE p` | `SELECT FROM (VALUES (1)) AS "*VALUES*" WHERE p` |
//! | `((SELECT a) UNION …)` | `(SELECT a UNION …)`, where that means the same |
//! | `RESET TIME ZONE` | `RESET timezone` |
//! | `CREATE VIEW v WITH (security_barrier)` | `… WITH (security_barrier = TRUE)` |
//! | `CREATE TABLE t (a, b) AS` | `CREATE TABLE t (a text, b text) AS`; the query decides the types |
//! | `CREATE TABLE t AS EXECUTE p (a)` | `CREATE TABLE t AS SELECT "EXECUTE"(p, a)` |
//! | `SELECT a INTO TEMP t FROM …` | `CREATE TEMP TABLE t AS SELECT a FROM …` |

use sqlparser::{
    ast,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    rescue::{is_word, opening, starts},
    subscripts::position_outside,
};

pub(super) fn keywords<'w>(words: &'w [&str], at: &'w TokenWithSpan) -> impl Iterator<Item = TokenWithSpan> {
    words.iter().map(|word| TokenWithSpan { token: Token::make_keyword(word), span: at.span })
}

pub(super) fn is_one_of(token: &TokenWithSpan, words: &[&str]) -> bool {
    words.iter().any(|word| is_word(token, word))
}

pub(super) fn null_test(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let test = rest.first().filter(|token| is_one_of(token, &["ISNULL", "NOTNULL"]))?;
    let is_label = output.last().is_none_or(|before| is_word(before, "AS") || before.token == Token::Period);
    if is_label || rest.get(1).is_some_and(|next| next.token == Token::LParen) {
        return None;
    }
    output.extend(keywords(if is_word(test, "ISNULL") { &["IS", "NULL"] } else { &["IS", "NOT", "NULL"] }, test));
    Some(1)
}

pub(super) fn extension_options(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let option = rest.first().filter(|token| is_one_of(token, &["SCHEMA", "VERSION", "CASCADE"]))?;
    let before_name = if starts(output.get(2..)?, &["IF", "NOT", "EXISTS"]) { 5 } else { 2 };
    (starts(output, &["CREATE", "EXTENSION"]) && output.len() == before_name + 1).then(|| {
        output.extend(keywords(&["WITH"], option).chain([option.clone()]));
        1
    })
}

const SIGNATURE_LENGTH: &str = " siglen=";

pub(super) fn signature_length(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [class, open, name, _, length, close, ..] = rest else { return None };
    let (Token::Number(length, _) | Token::SingleQuotedString(length)) = &length.token else { return None };
    let is_class = is_one_of(class, &["gist_trgm_ops", "gist_hstore_ops", "tsvector_ops"]);
    (is_class && open.token == Token::LParen && is_word(name, "siglen") && close.token == Token::RParen).then(|| {
        let name = format!("{}{SIGNATURE_LENGTH}{length}", class.token.to_string().to_ascii_lowercase());
        output.extend(placed([Token::make_word(&name, Some('"'))], class));
        6
    })
}

/// Returns the name of an operator class, and its `siglen` as it was written.
pub(crate) fn operator_class(parsed: &str) -> (&str, Option<&str>) {
    parsed.split_once(SIGNATURE_LENGTH).map_or((parsed, None), |(class, length)| (class, Some(length)))
}

/// The name of the function that stands for `ROWS FROM`, and of the argument that is marked `VARIADIC`.
pub(crate) const ROWS_FROM: &str = "ROWS FROM";
pub(crate) const VARIADIC: &str = "VARIADIC";
/// The name of the function that stands for `CURRENT OF`.
pub(crate) const CURRENT_OF: &str = "CURRENT OF";
/// The names of the functions that stand for a list of columns within `ROWS FROM`, and for the `DISTINCT` of `GROUP BY`.
pub(crate) const COLUMN_LIST: &str = "COLUMN LIST";
pub(crate) const DISTINCT_SETS: &str = "DISTINCT SETS";

/// Returns the text of a parsed query with these as PostgreSQL spells them.
pub(crate) fn respelled(text: &str) -> String {
    super::queries::with_using_aliases(text)
        .replace("\"ROWS FROM\"(", "ROWS FROM(")
        .replace("BETWEEN \"SYMMETRIC\"(", "BETWEEN SYMMETRIC (")
        .replace("\"VARIADIC\" => ", "VARIADIC ")
        .replace(", \"COLUMN LIST\"(", " AS (")
        .replace(" => \"COLUMN TYPE\"::", " ")
        .replace("\"DISTINCT SETS\"(), ", "DISTINCT ")
}

pub(super) fn column_list(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [word, open, list @ ..] = rest else { return None };
    if !is_word(word, "AS") || open.token != Token::LParen || output.last()?.token != Token::RParen {
        return None;
    }
    let function = &output[open_bracket(output)?.checked_sub(1)?].token;
    if !matches!(function, Token::Word(function) if function.value == ROWS_FROM) {
        return None;
    }
    let mut read = Vec::from(placed([Token::Comma, Token::make_word(COLUMN_LIST, Some('"')), Token::LParen], word));
    let (mut depth, mut begins_column) = (0, true);
    for (position, token) in list.iter().enumerate() {
        read.push(token.clone());
        if std::mem::take(&mut begins_column) {
            read.extend(placed([Token::RArrow, Token::make_word("COLUMN TYPE", Some('"')), Token::DoubleColon], token));
        }
        match token.token {
            Token::RParen if depth == 0 => {
                output.append(&mut read);
                return Some(position + 3);
            }
            Token::RParen => depth -= 1,
            Token::LParen => depth += 1,
            Token::Comma => begins_column = depth == 0,
            _ => {}
        }
    }
    None
}

pub(super) fn group_quantifier(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let quantifier =
        rest.get(2).filter(|word| starts(rest, &["GROUP", "BY"]) && is_one_of(word, &["ALL", "DISTINCT"]))?;
    output.extend_from_slice(&rest[..2]);
    if is_word(quantifier, "DISTINCT") {
        output.extend(placed(
            [Token::make_word(DISTINCT_SETS, Some('"')), Token::LParen, Token::RParen, Token::Comma],
            quantifier,
        ));
    }
    Some(3)
}

pub(super) fn rows_from(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [rows, _, open, first, ..] = rest else { return None };
    // Else it is a column called `rows`, before a subquery.
    let is_call = matches!(first.token, Token::Word(_)) && !is_one_of(first, &["SELECT", "VALUES", "WITH", "TABLE"]);
    let is_item = output
        .last()
        .is_some_and(|before| before.token == Token::Comma || is_one_of(before, &["FROM", "JOIN", "LATERAL"]));
    (starts(rest, &["ROWS", "FROM"]) && open.token == Token::LParen && is_call && is_item).then(|| {
        output.push(TokenWithSpan { token: Token::make_word(ROWS_FROM, Some('"')), span: rows.span });
        2
    })
}

pub(super) fn variadic(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let word = rest.first().filter(|token| is_word(token, VARIADIC))?;
    let names_routine =
        output.iter().take(8).any(|token| is_one_of(token, &["FUNCTION", "PROCEDURE", "ROUTINE", "AGGREGATE"]));
    (matches!(output.last()?.token, Token::LParen | Token::Comma) && !names_routine).then(|| {
        if rest.get(2).is_none_or(|arrow| !matches!(arrow.token, Token::RArrow | Token::Assignment)) {
            output.extend(
                [Token::make_word(VARIADIC, Some('"')), Token::RArrow]
                    .map(|token| TokenWithSpan { token, span: word.span }),
            );
        }
        1
    })
}

/// Beginnings of statements, and what they are read as.
pub(super) fn beginning(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    const FORMS: [(&[&str], &[&str]); 6] = [
        (&["SET", "SCHEMA"], &["SET", "search_path", "TO"]),
        (&["RESET", "TIME", "ZONE"], &["RESET", "timezone"]),
        (&["SET", "LOCAL", "SESSION", "AUTHORIZATION"], &["SET", "LOCAL", "session_authorization", "TO"]),
        (&["SET", "ROLE", "TO", "DEFAULT"], &["SET", "ROLE", "NONE"]),
        (&["SET", "ROLE", "TO"], &["SET", "ROLE"]),
        (&["SET", "LOCAL", "ROLE", "TO"], &["SET", "LOCAL", "ROLE"]),
    ];
    let (written, read) = FORMS.iter().find(|(written, _)| output.is_empty() && starts(rest, written))?;
    output.extend(keywords(read, &rest[0]));
    Some(written.len())
}

pub(super) fn placed<const N: usize>(tokens: [Token; N], at: &TokenWithSpan) -> [TokenWithSpan; N] {
    tokens.map(|token| TokenWithSpan { token, span: at.span })
}

pub(super) fn named_argument(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let sign = rest.first().filter(|sign| sign.token == Token::Assignment)?;
    output.extend(placed([Token::RArrow], sign));
    Some(1)
}

/// The comment that stands for these words behind a column.
pub(crate) const NULLS_NOT_DISTINCT: &str = "NULLS NOT DISTINCT";

pub(super) fn unique_nulls(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let forms: [&[&str]; 2] = [&["UNIQUE", "NULLS", "DISTINCT"], &["UNIQUE", "NULLS", "NOT", "DISTINCT"]];
    let length = forms.into_iter().find(|form| starts(rest, form))?.len();
    if rest.get(length).is_some_and(|next| next.token == Token::LParen) {
        return None;
    }
    output.push(rest[0].clone());
    if is_word(&rest[2], "NOT") {
        output.extend(placed(
            [Token::make_keyword("COMMENT"), Token::SingleQuotedString(NULLS_NOT_DISTINCT.to_owned())],
            &rest[0],
        ));
    }
    Some(length)
}

/// The name that stands between the columns that a foreign key refers to and those that its action sets.
pub(crate) const ON_DELETE_SET: &str = "ON DELETE SET";

pub(super) fn delete_set_columns(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    if !starts(rest, &["ON", "DELETE", "SET"]) || rest.get(4)?.token != Token::LParen {
        return None;
    }
    let end = rest.iter().position(|token| token.token == Token::RParen)?;
    let mut list = output.iter().rposition(|token| is_word(token, "REFERENCES"))? + 2;
    while output.get(list).is_some_and(|token| token.token == Token::Period) {
        list += 2;
    }
    let behind_table = output.get(list..)?;
    let mut separator = Token::LParen;
    if behind_table.first().is_some_and(|token| token.token == Token::LParen) {
        list += behind_table.iter().position(|token| token.token == Token::RParen)?;
        separator = Token::Comma;
    }
    let columns = rest.get(5..=end)?;
    if separator == Token::Comma {
        output.remove(list);
    }
    let mark = placed([separator, Token::make_word(ON_DELETE_SET, Some('"')), Token::Comma], &rest[0]);
    output.splice(list..list, mark.into_iter().chain(columns.iter().cloned()));
    output.extend_from_slice(&rest[..4]);
    Some(end + 1)
}

pub(super) fn current_of(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let cursor = rest.get(2).filter(|_| starts(rest, &["CURRENT", "OF"]))?;
    output.extend(placed(
        [Token::make_word(CURRENT_OF, Some('"')), Token::LParen, cursor.token.clone(), Token::RParen],
        cursor,
    ));
    Some(3)
}

pub(super) fn merged_defaults(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    starts(rest, &["THEN", "INSERT", "DEFAULT", "VALUES"]).then(|| {
        output.extend(keywords(&["THEN", "INSERT", "VALUES"], &rest[0]));
        output.extend(placed([Token::LParen, rest[2].token.clone(), Token::RParen], &rest[2]));
        4
    })
}

pub(super) fn substring_similar(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    if !starts(rest, &["SIMILAR"]) || is_word(rest.get(1)?, "TO") {
        return None;
    }
    let escape = position_outside(rest, |token| is_word(token, "ESCAPE"))?;
    output.extend(
        keywords(&["FROM"], &rest[0]).chain(rest[1..escape].iter().cloned()).chain(keywords(&["FOR"], &rest[escape])),
    );
    Some(escape + 1)
}

#[allow(clippy::ptr_arg, reason = "the signature of all rewrites")]
pub(super) fn collated_cast(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let ([.., cast, _], [collate, name, ..]) = (&output[..], rest) else { return None };
    let is_bytewise = || ["\"C\"", "\"POSIX\"", "\"default\""].contains(&&*name.token.to_string());
    (cast.token == Token::DoubleColon && is_word(collate, "COLLATE") && is_bytewise()).then_some(2)
}

/// The name that a list of VALUES has as a table.
pub(crate) const VALUES_ALIAS: &str = "*VALUES*";

pub(super) fn values_subquery(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let close = rest.first().filter(|token| token.token == Token::RParen)?;
    let open = open_bracket(output)?;
    let [before, _, values, row, ..] = &output[open.checked_sub(1)?..] else { return None };
    if !is_word(values, "VALUES") || row.token != Token::LParen || !is_one_of(before, &["ANY", "ALL", "SOME", "SELECT"])
    {
        return None;
    }
    output.splice(
        open..open,
        placed([Token::LParen, Token::make_keyword("SELECT"), Token::Mul, Token::make_keyword("FROM")], close),
    );
    output.extend(placed(
        [Token::RParen, Token::make_keyword("AS"), Token::make_word(VALUES_ALIAS, Some('"')), Token::RParen],
        close,
    ));
    Some(1)
}

pub(super) fn qualified_quantifier(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let inside = rest.get(2..).filter(|_| is_word(&rest[0], "OPERATOR") && rest[1].token == Token::LParen)?;
    let schema = if inside.get(1)?.token == Token::Period { 2 } else { 0 };
    let [operator, close, quantifier, ..] = &inside[schema..] else { return None };
    (close.token == Token::RParen && is_one_of(quantifier, &["ANY", "SOME", "ALL"])).then(|| {
        output.push(operator.clone());
        schema + 4
    })
}

pub(super) fn frame_offset(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [literal @ TokenWithSpan { token: Token::SingleQuotedString(_), .. }, cast, after @ ..] = rest else {
        return None;
    };
    let ends = |token: &TokenWithSpan| is_one_of(token, &["PRECEDING", "FOLLOWING"]);
    let is_alone = ends(cast) && is_one_of(output.last()?, &["BETWEEN", "AND", "RANGE", "ROWS", "GROUPS"]);
    (is_alone || cast.token == Token::DoubleColon && after.iter().take(3).any(ends)).then(|| {
        output.extend(placed([Token::LParen, literal.token.clone(), Token::RParen], literal));
        1
    })
}

/// Returns the position of the bracket that the next token closes.
pub(super) fn open_bracket(output: &[TokenWithSpan]) -> Option<usize> {
    let mut depth = 1;
    output.iter().rposition(|token| {
        depth += i32::from(token.token == Token::RParen) - i32::from(token.token == Token::LParen);
        depth == 0
    })
}

pub(super) fn nested_sets(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    rest.first().filter(|token| token.token == Token::RParen)?;
    let clause = |tokens: &[TokenWithSpan]| {
        open_bracket(tokens)?.checked_sub(2).filter(|at| starts(&tokens[*at..], &["GROUPING", "SETS"]))
    };
    let inner = clause(output).filter(|inner| clause(&output[..*inner]).is_some())?;
    output.drain(inner..inner + 3);
    Some(1)
}

pub(super) fn grouped_operand(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let end = rest.first().filter(|token| matches!(token.token, Token::Comma | Token::RParen))?;
    let mut depth = 0;
    let before = output.iter().rposition(|token| {
        depth += i32::from(token.token == Token::RParen) - i32::from(token.token == Token::LParen);
        depth < 0 || depth == 0 && token.token == Token::Comma
    })?;
    if output.get(before + 1)?.token != Token::LParen || opening(output) == Some(before + 1) {
        return None;
    }
    is_one_of(&output[open_bracket(output)?.checked_sub(1)?], &["ROLLUP", "CUBE"]).then(|| {
        output.splice(before + 1..before + 1, placed([Token::LParen], end));
        output.extend(placed([Token::RParen, end.token.clone()], end));
        1
    })
}

pub(super) fn check_option(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let ([with, _, _] | [with, _, _, _]) = rest else { return None };
    if !is_word(with, "WITH") || !starts(&rest[rest.len() - 2..], &["CHECK", "OPTION"]) || !creates(output, "VIEW") {
        return None;
    }
    let level = if rest.len() == 4 { rest[1].token.clone() } else { Token::make_keyword("cascaded") };
    let mut query = position_outside(output, |token| is_word(token, "AS"))?;
    if output[..query].iter().any(|token| is_word(token, "WITH")) {
        output[query - 1].token = Token::Comma;
    } else {
        output.splice(query..query, placed([with.token.clone(), Token::LParen], with));
        query += 2;
    }
    output.splice(query..query, placed([Token::make_keyword("check_option"), Token::Eq, level, Token::RParen], with));
    Some(rest.len())
}

pub(super) fn view_options(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let is_list = is_word(rest.first()?, "WITH") && rest.get(1)?.token == Token::LParen;
    if !is_list || !creates(output, "VIEW") {
        return None;
    }
    let end = rest.iter().position(|token| token.token == Token::RParen)?;
    output.extend_from_slice(&rest[..2]);
    complete_names(output, &rest[2..=end], &[Token::Eq, Token::make_keyword("TRUE")]);
    Some(end + 1)
}

pub(super) fn column_names(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    const HEAD_TOKENS_MAX: usize = 12;
    let is_head = output.len() <= HEAD_TOKENS_MAX
        && !output.iter().any(|token| is_word(token, "AS") || token.token == Token::LParen);
    if rest.first()?.token != Token::LParen || !is_head || !creates(output, "TABLE") {
        return None;
    }
    let end = rest.iter().position(|token| token.token == Token::RParen)?;
    let are_names = rest[1..end].split(|token| token.token == Token::Comma).all(|item| item.len() == 1);
    (are_names && rest[end..].iter().any(|token| is_word(token, "AS"))).then(|| {
        output.push(rest[0].clone());
        complete_names(output, &rest[1..=end], &[Token::make_keyword("TEXT")]);
        end + 1
    })
}

fn creates(statement: &[TokenWithSpan], kind: &str) -> bool {
    starts(statement, &["CREATE"]) && statement.iter().take(5).any(|token| is_word(token, kind))
}

/// Appends a list and its closing parenthesis, with `missing` behind each item that is only a name.
fn complete_names(output: &mut Vec<TokenWithSpan>, list: &[TokenWithSpan], missing: &[Token]) {
    for item in list.split_inclusive(|token| token.token == Token::Comma) {
        output.push(item[0].clone());
        if let [name, _separator] = item {
            output.extend(missing.iter().map(|token| TokenWithSpan { token: token.clone(), span: name.span }));
        }
        output.extend_from_slice(&item[1..]);
    }
}

pub(super) fn select_into(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let into = rest.first().filter(|token| is_word(token, "INTO") && starts(output, &["SELECT"]))?;
    let before = output.last()?;
    if is_one_of(before, &["AS", "INSERT"]) || before.token == Token::Period {
        return None;
    }
    let kind = 1 + usize::from(is_one_of(rest.get(1)?, &["TEMP", "TEMPORARY", "UNLOGGED"]));
    let name = kind + usize::from(is_word(rest.get(kind)?, "TABLE"));
    let end = name + if rest.get(name + 1).is_some_and(|token| token.token == Token::Period) { 3 } else { 1 };
    let head = keywords(&["CREATE"], into).chain(rest[1..kind].iter().cloned()).chain(keywords(&["TABLE"], into));
    output.splice(0..0, head.chain(rest.get(name..end)?.iter().cloned()).chain(keywords(&["AS"], into)));
    Some(end)
}

const SYMMETRIC: &str = "SYMMETRIC";

pub(super) fn between_symmetry(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let word = rest.first().filter(|word| is_one_of(word, &[SYMMETRIC, "ASYMMETRIC"]))?;
    output.last().filter(|before| is_word(before, "BETWEEN"))?;
    if is_word(word, SYMMETRIC) {
        output.extend(placed([Token::make_word(SYMMETRIC, Some('"')), Token::LParen], word));
    }
    Some(1)
}

/// Closes the parenthesis that [`between_symmetry`] has opened.
pub(super) fn symmetric_end(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let and = rest.first().filter(|word| is_word(word, "AND"))?;
    let [name, open, bound @ ..] = &output[open_bracket(output)?.checked_sub(1)?..] else { return None };
    let count = |word| bound.iter().filter(|token| is_word(token, word)).count();
    // Both have the place of the one word that they were made of.
    let is_end = name.token == Token::make_word(SYMMETRIC, Some('"')) && name.span == open.span;
    (is_end && count("CASE") == count("END")).then(|| {
        output.extend(placed([Token::RParen, and.token.clone()], and));
        1
    })
}

/// Returns the first bound of a BETWEEN, and whether that is SYMMETRIC.
pub(crate) fn first_bound(parsed: &ast::Expr) -> (&ast::Expr, bool) {
    match marked_arguments(parsed, SYMMETRIC).as_deref() {
        Some(&[bound]) => (bound, true),
        _ => (parsed, false),
    }
}

/// Returns what a BETWEEN SYMMETRIC is shown as: a plain one for each order of its bounds. `None`: it is something else.
pub(crate) fn both_orders(parsed: &ast::Expr) -> Option<ast::Expr> {
    let ast::Expr::Between { expr, negated, low, high } = parsed else { return None };
    let (low, true) = first_bound(low) else { return None };
    let [left, right] = [(low, &**high), (&**high, low)].map(|(low, high)| {
        let (low, high) = (Box::new(low.clone()), Box::new(high.clone()));
        Box::new(ast::Expr::Between { expr: expr.clone(), negated: *negated, low, high })
    });
    Some(ast::Expr::BinaryOp {
        left,
        op: if *negated { ast::BinaryOperator::And } else { ast::BinaryOperator::Or },
        right,
    })
}

const SET_OPERATORS: [&str; 3] = ["UNION", "EXCEPT", "INTERSECT"];

pub(super) fn empty_select(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    const CLAUSES: [&str; 6] = ["WHERE", "GROUP", "HAVING", "ORDER", "LIMIT", "OFFSET"];
    let select = rest.first().filter(|word| is_word(word, "SELECT"))?;
    let ends = |next: &TokenWithSpan| {
        next.token == Token::RParen || is_one_of(next, &CLAUSES) || is_one_of(next, &SET_OPERATORS)
    };
    // Behind AS it is the name of a column, unless it begins the query of a definition.
    let is_name = |before: &TokenWithSpan| {
        let is_query =
            || is_one_of(&output[0], &["CREATE", "PREPARE"]) && !output.iter().any(|token| is_word(token, "SELECT"));
        before.token == Token::Period || is_word(before, "AS") && !is_query()
    };
    if !rest.get(1).is_none_or(ends) || output.last().is_some_and(is_name) {
        return None;
    }
    output.extend(keywords(&["SELECT", "FROM"], select));
    let (values, one) = (Token::make_keyword("VALUES"), Token::Number("1".to_owned(), false));
    output.extend(placed([Token::LParen, values, Token::LParen, one, Token::RParen, Token::RParen], select));
    output.extend(placed([Token::make_keyword("AS"), Token::make_word(VALUES_ALIAS, Some('"'))], select));
    Some(1)
}

/// The parser takes what is in parentheses for a query, and not for a value, only if it begins with a word.
pub(super) fn first_operand(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let operator = rest.first().filter(|word| is_one_of(word, &SET_OPERATORS))?;
    let open = opening(output)?;
    let [before, _, query @ .., _] = &output[open.checked_sub(1)?..] else { return None };
    let needs_them = |token: &TokenWithSpan| {
        is_one_of(token, &["ORDER", "LIMIT", "OFFSET", "FETCH", "FOR"]) || is_one_of(token, &SET_OPERATORS)
    };
    if before.token != Token::LParen || !starts(query, &["SELECT"]) || position_outside(query, needs_them).is_some() {
        return None;
    }
    output.pop();
    output.remove(open);
    output.push(operator.clone());
    Some(1)
}

const EXECUTE: &str = "EXECUTE";

pub(super) fn as_execute(output: &mut Vec<TokenWithSpan>, rest: &[TokenWithSpan]) -> Option<usize> {
    let [word, execute, name, after @ ..] = rest else { return None };
    if !starts(rest, &["AS", EXECUTE]) || !creates(output, "TABLE") || output.iter().any(|token| is_word(token, "AS")) {
        return None;
    }
    let has_arguments = after.first().is_some_and(|open| open.token == Token::LParen);
    let call = [Token::make_keyword("SELECT"), Token::make_word(EXECUTE, Some('"')), Token::LParen];
    output.push(word.clone());
    output.extend(placed(call, execute));
    output.extend(placed([name.token.clone(), if has_arguments { Token::Comma } else { Token::RParen }], name));
    Some(3 + usize::from(has_arguments))
}

/// Returns the name of the prepared statement and its arguments, if the query of a new table stands for EXECUTE.
pub(crate) fn executed(query: &ast::Query) -> Option<(&ast::Ident, Vec<ast::Expr>)> {
    let [ast::SelectItem::UnnamedExpr(call)] = &query.body.as_select()?.projection[..] else { return None };
    match marked_arguments(call, EXECUTE)?.split_first()? {
        (ast::Expr::Identifier(name), arguments) => Some((name, arguments.iter().copied().cloned().collect())),
        _ => None,
    }
}

/// Returns the arguments of a call of the function that stands for the word `mark`.
pub(super) fn marked_arguments<'e>(parsed: &'e ast::Expr, mark: &str) -> Option<Vec<&'e ast::Expr>> {
    let ast::Expr::Function(ast::Function { name, args: ast::FunctionArguments::List(list), .. }) = parsed else {
        return None;
    };
    name.0.first()?.as_ident().filter(|name| name.value == mark && name.quote_style.is_some())?;
    let plain = |argument: &'e ast::FunctionArg| match argument {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(argument)) => Some(argument),
        _ => None,
    };
    list.args.iter().map(plain).collect()
}
