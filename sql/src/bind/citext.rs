//! Text functions that ignore case when they are called with `citext`, written in terms of those for `text`.

use crate::{
    error::{Result, SqlError},
    expr::{Expr, function},
    types::{DataType, Value},
};

/// Builds the call of a built-in function, as [`function::call`] does for all other arguments.
pub(super) fn call(name: &str, schema: Option<&str>, mut args: Vec<Expr>) -> Result<Expr> {
    let types = (args.first().map(Expr::ty), args.get(1).map(Expr::ty));
    if schema.is_some() || !matches!(types, (Some(DataType::CITEXT), Some(DataType::CITEXT | DataType::UNKNOWN))) {
        return function::call(name, schema, args);
    }
    let text = |text: &str| Expr::constant(Value::text(text), DataType::TEXT);
    let replace = |args: Vec<Expr>| function::call("regexp_replace", None, [args, vec![text("giq")]].concat());
    let flags = match name {
        "regexp_match" | "regexp_matches" | "regexp_split_to_array" | "regexp_split_to_table" => Some(2),
        "regexp_replace" => Some(3),
        _ => None,
    };
    match (name, args.len()) {
        ("replace", 3) => return replace(args),
        ("translate", 3) => return Err(SqlError::unsupported("translate of citext").hint("Cast it to text.")),
        ("strpos", 2) => {
            args = args.into_iter().map(|arg| function::call("lower", None, vec![arg])).collect::<Result<_>>()?
        }
        ("split_part", 3) => {
            // No text holds this character.
            let field = std::mem::replace(&mut args[2], text("\0"));
            args = vec![replace(args)?, text("\0"), field];
        }
        (_, count) if flags == Some(count) => args.push(text("i")),
        (_, count) if flags == Some(count - 1) && args[count - 1].ty() != DataType::INT4 => {
            args[count - 1] = function::operator("||", Some(text("i")), args[count - 1].clone())?;
        }
        _ => {}
    }
    function::call(name, None, args)
}
