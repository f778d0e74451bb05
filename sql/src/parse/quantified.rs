//! `ANY`, `SOME` and `ALL` behind any operator. The parser takes them only behind comparisons and the operators of patterns.
//!
//! Behind the others `a @> ANY (b)` is parsed as a call, `a @> ANY((b))`, so that the operator keeps its precedence. Then the tree
//! gets the node that the parser has for comparisons.

use sqlparser::{
    ast::{Expr, FunctionArg, FunctionArgExpr, FunctionArguments},
    keywords::Keyword,
    tokenizer::{Token, TokenWithSpan},
};

use super::spellings::is_one_of;

const QUANTIFIERS: [&str; 3] = ["ANY", "SOME", "ALL"];
const KNOWN_TO_PARSER: [&str; 14] =
    ["=", "<>", "<", "<=", ">", ">=", "~", "~*", "!~", "!~*", "~~", "~~*", "!~~", "!~~*"];

/// Returns the tokens with these quantifiers as calls.
pub(super) fn as_calls(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.windows(3).any(opens_call) {
        return tokens;
    }
    let mut output = Vec::with_capacity(tokens.len());
    // Of each open parenthesis, whether it was doubled.
    let mut open = Vec::new();
    for token in tokens {
        output.push(token);
        let last = output.len() - 1;
        let is_doubled = match output[last].token {
            Token::LParen => {
                let is_call = opens_call(&output);
                if is_call && let Token::Word(quantifier) = &mut output[last - 1].token {
                    quantifier.keyword = Keyword::NoKeyword;
                }
                open.push(is_call);
                is_call
            }
            Token::RParen => open.pop().unwrap_or(false),
            _ => false,
        };
        if is_doubled {
            output.extend_from_within(last..);
        }
    }
    output
}

/// Whether the tokens end in an operator of this module, a quantifier and a parenthesis.
fn opens_call(tokens: &[TokenWithSpan]) -> bool {
    let [.., operator, quantifier, open] = tokens else { return false };
    if open.token != Token::LParen || !is_one_of(quantifier, &QUANTIFIERS) {
        return false;
    }
    let symbol = operator.token.to_string();
    symbol.chars().all(|sign| "+-*/<>=~!@#%^&|`?".contains(sign)) && !KNOWN_TO_PARSER.contains(&symbol.as_str())
}

/// Makes an operator with such a call on its right a quantified one.
pub(super) fn restore(expr: &mut Expr) {
    let Expr::BinaryOp { left, op, right } = expr else { return };
    let Expr::Function(call) = &mut **right else { return };
    let ([name], FunctionArguments::List(list)) = (&call.name.0[..], &mut call.args) else { return };
    let Some(name) = name.as_ident().filter(|name| name.quote_style.is_none()) else { return };
    let Some(quantifier) = QUANTIFIERS.into_iter().find(|word| name.value.eq_ignore_ascii_case(word)) else { return };
    let [FunctionArg::Unnamed(FunctionArgExpr::Expr(argument))] = &mut list.args[..] else { return };
    let take = |part: &mut Expr| Box::new(std::mem::replace(part, Expr::Tuple(Vec::new())));
    let right = match argument {
        Expr::Nested(array) => take(array),
        Expr::Subquery(_) => take(argument),
        _ => return,
    };
    let (left, compare_op) = (take(left), op.clone());
    *expr = match quantifier {
        "ALL" => Expr::AllOp { left, compare_op, right },
        _ => Expr::AnyOp { left, compare_op, right, is_some: quantifier == "SOME" },
    };
}
