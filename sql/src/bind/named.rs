//! Named arguments of built-in functions: `make_interval(days => 3)`.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    types::{DataType, Value},
};

/// Returns the names of a function's parameters, each followed by `=` and its default if it has one.
fn parameters(function: &str) -> &'static str {
    match function {
        "make_interval" => "years=0 months=0 weeks=0 days=0 hours=0 mins=0 secs=0",
        "parse_ident" => "str strict",
        "make_date" => "year month day",
        "make_time" => "hour min sec",
        "make_timestamp" | "make_timestamptz" => "year month mday hour min sec timezone",
        "jsonb_insert" => "jsonb_in path replacement insert_after",
        "jsonb_set" | "jsonb_set_lax" => "jsonb_in path replacement create_if_missing=true null_value_treatment",
        _ if function.starts_with("jsonb_path_") => "target path vars={} silent",
        _ => "",
    }
}

/// Puts the arguments in the order of the parameters, with defaults in the gaps. `names` has one entry for each argument.
pub(super) fn by_position(function: &str, names: &[Option<String>], args: Vec<Expr>) -> Result<Vec<Expr>> {
    if names.iter().all(Option::is_none) {
        return Ok(args);
    }
    let unknown = || {
        SqlError::new(
            SqlState::UNDEFINED_FUNCTION,
            format!("function {function} with these named arguments does not exist"),
        )
    };
    let mut given: Vec<(Option<&str>, Expr)> = names.iter().map(Option::as_deref).zip(args).collect();
    let mut parameters = parameters(function).split_whitespace();
    let mut placed = Vec::new();
    while !given.is_empty() {
        let mut parts = parameters.next().ok_or_else(unknown)?.split('=');
        let (name, default) = (parts.next(), parts.next());
        placed.push(match given.iter().position(|(given, _)| given.is_none() || *given == name) {
            Some(position) => given.remove(position).1,
            None => Expr::constant(Value::text(default.ok_or_else(unknown)?), DataType::UNKNOWN),
        });
    }
    Ok(placed)
}
