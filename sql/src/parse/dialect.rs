//! `sqlparser`'s dialect for PostgreSQL, with the precedences of the manual's section 4.1.6 where it has others.
//!
//! | written | meant | `sqlparser` alone |
//! |---|---|---|
//! | `-a ^ b`, `-a AT TIME ZONE b` | `(-a) ^ b` | `-(a ^ b)` |
//! | `~a + b`, `@a - b` | `~(a + b)` | `(~a) + b` |
//! | `a ~ b \|\| c`, `a OPERATOR(+) b \|\| c` | `(a ~ b) \|\| c` | `a ~ (b \|\| c)` |
//! | `a = b ~ c` | `a = (b ~ c)` | `(a = b) ~ c` |
//! | `a IN ((SELECT b), c)` | a list | a subquery, and an error behind it |
//! | `a::varchar(3) COLLATE "C"` | `(a::varchar(3)) COLLATE "C"` | an error |
//!
//! Which words name an output column without AS is PostgreSQL's rule, too.

use std::any::TypeId;

use sqlparser::{
    ast::{Expr, UnaryOperator},
    dialect::{Dialect, PostgreSqlDialect, Precedence},
    keywords::Keyword,
    parser::{Parser, ParserError},
    tokenizer::Token,
};

use super::{rescue::is_word, spellings::is_one_of};

const BASE: PostgreSqlDialect = PostgreSqlDialect {};

#[derive(Debug)]
pub(super) struct Postgres {
    is_kept: bool,
}

pub(super) const WRITTEN: Postgres = Postgres { is_kept: false };
/// For the expressions in descriptors. Their prefix operators other than signs bind as in `sqlparser`: older ones lack the parentheses of `(@a) + b`, and
/// index entries were computed so. Newer ones have enough parentheses for either reading (`signs::keep_apart`).
pub(super) const KEPT: Postgres = Postgres { is_kept: true };

/// Takes answers over from [`BASE`]. All that it overrides must be among them, also after an upgrade of `sqlparser`.
macro_rules! as_base {
    ($($flag:ident)+) => {
        $(fn $flag(&self) -> bool { BASE.$flag() })+
    };
    ($($method:ident($($argument:ident: $ty:ty),+) -> $answer:ty;)+) => {
        $(fn $method(&self, $($argument: $ty),+) -> $answer { BASE.$method($($argument),+) })+
    };
}

impl Dialect for Postgres {
    fn dialect(&self) -> TypeId {
        BASE.dialect()
    }

    fn parse_prefix(&self, parser: &mut Parser<'_>) -> Option<Result<Expr, ParserError>> {
        // Only subscripts and casts hold tighter than a sign.
        let (sign, other) = (BASE.prec_value(Precedence::AtTz) + 1, BASE.prec_value(Precedence::PgOther));
        let (op, precedence) = match parser.peek_token_ref().token {
            Token::Minus => (UnaryOperator::Minus, sign),
            Token::Plus => (UnaryOperator::Plus, sign),
            _ if self.is_kept => return None,
            Token::Tilde => (UnaryOperator::BitwiseNot, other),
            Token::AtSign => (UnaryOperator::PGAbs, other),
            Token::PGSquareRoot => (UnaryOperator::PGSquareRoot, other),
            Token::PGCubeRoot => (UnaryOperator::PGCubeRoot, other),
            Token::DoubleExclamationMark => (UnaryOperator::PGPrefixFactorial, other),
            _ => return None,
        };
        parser.advance_token();
        Some(parser.parse_subexpr(precedence).map(|operand| Expr::UnaryOp { op, expr: Box::new(operand) }))
    }

    fn parse_infix(&self, parser: &mut Parser<'_>, left: &Expr, _: u8) -> Option<Result<Expr, ParserError>> {
        if parser.parse_keyword(Keyword::COLLATE) {
            let collation = parser.parse_object_name(false);
            return Some(collation.map(|collation| Expr::Collate { expr: Box::new(left.clone()), collation }));
        }
        let negated = parser.peek_keyword(Keyword::NOT);
        let at = parser.index() + usize::from(negated);
        if !is_word(parser.token_at(at), "IN") || !opens_list(parser, at + 1) {
            return None;
        }
        while parser.index() <= at + 1 {
            parser.advance_token();
        }
        Some(parser.parse_comma_separated(Parser::parse_expr).and_then(|list| {
            parser.expect_token(&Token::RParen)?;
            Ok(Expr::InList { expr: Box::new(left.clone()), list, negated })
        }))
    }

    fn get_next_precedence(&self, parser: &Parser<'_>) -> Option<Result<u8, ParserError>> {
        let is_other = match &parser.peek_token_ref().token {
            Token::Word(word) => word.keyword == Keyword::OPERATOR,
            Token::Tilde
            | Token::TildeAsterisk
            | Token::ExclamationMarkTilde
            | Token::ExclamationMarkTildeAsterisk
            | Token::DoubleTilde
            | Token::DoubleTildeAsterisk
            | Token::ExclamationMarkDoubleTilde
            | Token::ExclamationMarkDoubleTildeAsterisk => {
                // The parser reads the array of `~ ANY (a || b)` with the precedence of the operator, so that must stay low.
                let quantifiers = [Keyword::ANY, Keyword::ALL, Keyword::SOME];
                !matches!(&parser.peek_nth_token_ref(1).token, Token::Word(word) if quantifiers.contains(&word.keyword))
            }
            _ => false,
        };
        if is_other { Some(Ok(BASE.prec_value(Precedence::PgOther))) } else { BASE.get_next_precedence(parser) }
    }

    fn is_select_item_alias(&self, follows_as: bool, _: &Keyword, parser: &mut Parser<'_>) -> bool {
        // The word is the token that was just taken.
        follows_as
            || matches!(&parser.get_current_token().token, Token::Word(word)
                if word.quote_style.is_some() || super::is_bare_label(&word.value))
    }

    as_base! {
        identifier_quote_style(identifier: &str) -> Option<char>;
        is_delimited_identifier_start(character: char) -> bool;
        is_identifier_start(character: char) -> bool;
        is_identifier_part(character: char) -> bool;
        is_custom_operator_part(character: char) -> bool;
        is_reserved_for_identifier(keyword: Keyword) -> bool;
        is_table_alias(keyword: &Keyword, parser: &mut Parser<'_>) -> bool;
        prec_value(precedence: Precedence) -> u8;
    }

    as_base! {
        supports_unicode_string_literal supports_filter_during_aggregation supports_group_by_expr
        supports_alter_user_as_alter_role allow_extract_custom allow_extract_single_quotes
        supports_create_index_with_clause supports_explain_with_utility_options supports_listen_notify
        supports_exclude_constraint supports_factorial_operator supports_bitwise_shift_operators supports_comment_on
        supports_load_extension supports_named_fn_args_with_colon_operator supports_named_fn_args_with_expr_name
        supports_empty_projections supports_nested_comments supports_string_escape_constant
        supports_numeric_literal_underscores supports_array_typedef_with_brackets supports_geometric_types
        supports_order_by_using_operator supports_set_names supports_alter_column_type_using
        supports_left_associative_joins_without_parens supports_notnull_operator supports_interval_options
        supports_insert_table_alias supports_create_table_like_parenthesized supports_select_wildcard_with_alias
        supports_comma_separated_trim supports_xml_expressions supports_aliased_function_args
        supports_comment_optimizer_hint
    }
}

/// Whether the token at `open` begins a list whose first item begins with a parenthesis, and so may look like a query.
fn opens_list(parser: &Parser<'_>, open: usize) -> bool {
    const WITHIN_QUERY: [&str; 8] = ["EXCEPT", "FETCH", "FOR", "INTERSECT", "LIMIT", "OFFSET", "ORDER", "UNION"];
    let mut tokens = (open..).map(|at| parser.token_at(at)).take_while(|token| token.token != Token::EOF);
    if tokens.by_ref().take(2).any(|token| token.token != Token::LParen) {
        return false;
    }
    let mut depth = 1;
    let mut behind = tokens.skip_while(|token| {
        depth += i32::from(token.token == Token::LParen) - i32::from(token.token == Token::RParen);
        depth > 0
    });
    behind.nth(1).is_some_and(|next| next.token != Token::RParen && !is_one_of(next, &WITHIN_QUERY))
}
