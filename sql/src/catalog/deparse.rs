//! Expressions of descriptors as text, in PostgreSQL's manner: operators parenthesised, so that what `\d` shows looks the
//! same. The text is parsed and bound again whenever the table is used.

use sqlparser::ast::{self, BinaryOperator, Expr, UnaryOperator, Value};

use crate::{
    names::quote_identifier,
    types::{DataType, format_type, name::exact_type_name},
};

/// The DEFAULT of something of type `ty`, or of a `domain` over it. `DEFAULT NULL` is none, unless it overrules that of the domain.
pub fn default_text(expr: &Expr, (ty, typmod): (DataType, i32), domain: Option<DataType>) -> Option<String> {
    // The fields of an interval tell how its text is read; other modifiers are applied to the value.
    let literal_type = if ty == DataType::INTERVAL { format_type(ty, typmod) } else { exact_type_name(ty) };
    match strip(expr) {
        // PostgreSQL shows such a constant without a modifier of its own.
        Expr::Interval(_) | Expr::Cast { .. } if (ty, typmod) == (DataType::INTERVAL, -1) => {
            let text = expression(expr);
            Some(if text.ends_with("::interval") { text } else { format!("({text})::interval") })
        }
        Expr::Value(value) => match &value.value {
            Value::Null => domain.filter(|domain| !domain.is_array()).map(|_| format!("NULL::{}", exact_type_name(ty))),
            Value::SingleQuotedString(text) | Value::EscapedStringLiteral(text) => {
                Some(format!("{}::{literal_type}", quote(text)))
            }
            Value::DollarQuotedString(text) => Some(format!("{}::{literal_type}", quote(&text.value))),
            _ => Some(expression(expr)),
        },
        Expr::UnaryOp { op: UnaryOperator::Minus, expr: inner } => match strip(inner) {
            Expr::Value(value) => match &value.value {
                Value::Number(number, _) if number.contains('.') => Some(format!("'-{number}'::numeric")),
                Value::Number(number, _) => Some(
                    format!("'-{number}'::integer")
                        .replace("integer", if number.parse::<i32>().is_ok() { "integer" } else { "bigint" }),
                ),
                _ => Some(expression(expr)),
            },
            _ => Some(expression(expr)),
        },
        other => Some(expression(other)),
    }
}

/// Any expression.
pub fn expression(expr: &Expr) -> String {
    if let Some(both) = crate::parse::both_orders(expr) {
        return expression(&both);
    }
    match expr {
        Expr::Nested(inner) => expression(inner),
        Expr::BinaryOp { left, op, right } => {
            let op = match op {
                BinaryOperator::NotEq => "<>".to_owned(),
                other => other.to_string(),
            };
            format!("({} {op} {})", operand(left), operand(right))
        }
        Expr::UnaryOp { op: UnaryOperator::Not, expr } => format!("(NOT {})", operand(expr)),
        Expr::IsNull(inner) => format!("({} IS NULL)", operand(inner)),
        Expr::IsNotNull(inner) => format!("({} IS NOT NULL)", operand(inner)),
        Expr::IsTrue(inner) => format!("({} IS TRUE)", operand(inner)),
        Expr::IsFalse(inner) => format!("({} IS FALSE)", operand(inner)),
        Expr::IsDistinctFrom(left, right) => format!("({} IS DISTINCT FROM {})", operand(left), operand(right)),
        Expr::IsNotDistinctFrom(left, right) => {
            format!("({} IS NOT DISTINCT FROM {})", operand(left), operand(right))
        }
        Expr::Between { expr, negated: false, low, high } => {
            let value = operand(expr);
            format!("(({value} >= {}) AND ({value} <= {}))", operand(low), operand(high))
        }
        Expr::Between { expr, negated: true, low, high } => {
            let value = operand(expr);
            format!("(({value} < {}) OR ({value} > {}))", operand(low), operand(high))
        }
        Expr::InList { expr, list, negated } => {
            let items: Vec<String> = list.iter().map(expression).collect();
            let not = if *negated { "NOT " } else { "" };
            format!("({} {not}IN ({}))", operand(expr), items.join(", "))
        }
        Expr::Identifier(ident) => identifier(ident),
        Expr::CompoundIdentifier(parts) => parts.iter().map(identifier).collect::<Vec<_>>().join("."),
        Expr::Value(value) => match &value.value {
            Value::Boolean(value) => value.to_string(),
            Value::SingleQuotedString(text) | Value::EscapedStringLiteral(text) => quote(text),
            Value::DollarQuotedString(text) => quote(&text.value),
            other => other.to_string(),
        },
        Expr::Cast { expr, data_type, kind: ast::CastKind::Cast | ast::CastKind::DoubleColon, .. } => {
            let name = data_type.to_string();
            let name = crate::types::parse_type_name(&name)
                .map_or(name, |(ty, typmod)| if typmod < 0 { exact_type_name(ty) } else { format_type(ty, typmod) });
            match strip(expr) {
                value @ Expr::Value(_) => format!("{}::{name}", expression(value)),
                other => format!("({})::{name}", expression(other)),
            }
        }
        Expr::Function(function) => function_call(function),
        other => other.to_string(),
    }
}

/// An operand. What [`expression`] prints as it was parsed needs the parentheses that it was written with.
fn operand(expr: &Expr) -> String {
    let text = expression(expr);
    let is_as_parsed = matches!(expr, Expr::Nested(_)) && text == strip(expr).to_string();
    let holds_together = matches!(
        strip(expr),
        Expr::Identifier(_) | Expr::CompoundIdentifier(_) | Expr::Value(_) | Expr::Function(_) | Expr::Cast { .. }
    );
    if is_as_parsed && !holds_together { format!("({text})") } else { text }
}

fn function_call(function: &ast::Function) -> String {
    let text = function.to_string();
    let name = function.name.to_string();
    // Names fold to lower case unless quoted; the rest is printed as parsed.
    match text.strip_prefix(&name) {
        Some(rest) if !name.contains('"') && rest.starts_with('(') => {
            let ast::FunctionArguments::List(list) = &function.args else {
                return format!("{}{rest}", name.to_lowercase());
            };
            let plain = list.duplicate_treatment.is_none() && list.clauses.is_empty();
            let args: Option<Vec<String>> = list
                .args
                .iter()
                .map(|arg| match arg {
                    ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Some(expression(expr)),
                    _ => None,
                })
                .collect();
            match args {
                Some(args) if plain => format!("{}({})", name.to_lowercase(), args.join(", ")),
                _ => format!("{}{rest}", name.to_lowercase()),
            }
        }
        Some("") => name.to_uppercase(),
        _ => text,
    }
}

fn strip(expr: &Expr) -> &Expr {
    match expr {
        Expr::Nested(inner) => strip(inner),
        other => other,
    }
}

fn identifier(ident: &ast::Ident) -> String {
    quote_identifier(&crate::names::fold(ident))
}

fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
