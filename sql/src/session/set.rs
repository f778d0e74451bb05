//! SET, RESET and SHOW.

use sqlparser::ast::{self, ContextModifier, Set};

use super::{
    Session,
    identity::set_identity_by_name,
    modes::{mirror_characteristics, set_characteristic},
};
use crate::{
    error::{Result, SqlError, SqlState},
    names::{fold, quote_identifier},
    settings,
    settings::PendingSetting,
    types::{DataType, FormatOptions, Row, Value, decode_text, timezone},
};

pub(super) fn set_variable(session: &mut Session, set: &Set) -> Result<()> {
    match set {
        Set::SingleAssignment { scope, variable, values, .. } => {
            let name = variable_name(variable);
            let item = if name.eq_ignore_ascii_case("search_path") { schema_text } else { value_text };
            let value = values.iter().map(item).collect::<Result<Vec<_>>>()?.join(", ");
            let default = matches!(&values[..], [ast::Expr::Identifier(word)]
                if word.quote_style.is_none() && word.value.eq_ignore_ascii_case("default"));
            assign(session, &name, (!default).then_some(&value), is_local(scope.as_ref()))
        }
        Set::MultipleAssignments { assignments } => assignments.iter().try_for_each(|assignment| {
            let value = value_text(&assignment.value)?;
            assign(session, &variable_name(&assignment.name), Some(&value), is_local(assignment.scope.as_ref()))
        }),
        Set::SetTimeZone { local, value } => {
            let value = value_text(value)?;
            assign(session, "TimeZone", Some(&value), *local)
        }
        Set::SetNames { charset_name, .. } => assign(session, "client_encoding", Some(&charset_name.value), false),
        Set::SetNamesDefault {} => assign(session, "client_encoding", None, false),
        // Before it comes here (`identity`, `modes`).
        Set::SetTransaction { .. } | Set::SetRole { .. } | Set::SetSessionAuthorization(_) => {
            Err(SqlError::internal("not a variable"))
        }
        Set::ParenthesizedAssignments { .. } | Set::SetSessionParam(_) => {
            Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error in \"{set}\"")))
        }
    }
}

/// Assigns one setting, those of the transaction included.
fn assign(session: &mut Session, name: &str, value: Option<&str>, local: bool) -> Result<()> {
    // Within a function there is a transaction, too, whoever has begun it.
    let in_block = !session.state.is_idle() || session.programs.is_running();
    if local && !in_block {
        let message = "SET LOCAL can only be used in transaction blocks";
        session.notices.warn(SqlState::NO_ACTIVE_SQL_TRANSACTION, message);
        return Ok(());
    }
    set_value(session, name, value, local)
}

/// Does what `set_config` has asked for.
pub(super) fn apply_pending_settings(session: &mut Session) -> Result<()> {
    for PendingSetting { name, value, local } in session.variables.take_pending_settings() {
        if !set_identity_by_name(session, &name, value.as_deref(), local)? {
            set_value(session, &name, value.as_deref(), local)?;
        }
    }
    Ok(())
}

fn set_value(session: &mut Session, name: &str, value: Option<&str>, local: bool) -> Result<()> {
    if set_characteristic(session, &name.to_ascii_lowercase(), value)? {
        return Ok(());
    }
    if name.eq_ignore_ascii_case("seed") {
        return value.map_or(Ok(()), |value| set_seed(session, value));
    }
    session.variables.settings.set(name, value, local)
}

/// `SET seed` is `setseed`: nothing is kept that could be shown or reset.
fn set_seed(session: &mut Session, value: &str) -> Result<()> {
    session.variables.seeded.set(settings::real("seed", value, -1.0, 1.0)?)?;
    // A repetition of the transaction would begin the series anew, after its numbers were told.
    session.indelible += 1;
    Ok(())
}

pub(super) fn reset_variable(session: &mut Session, reset: &ast::ResetStatement) -> Result<()> {
    match &reset.reset {
        ast::Reset::ALL => {
            session.variables.settings.reset_all();
            Ok(())
        }
        ast::Reset::ConfigurationParameter(name) => assign(session, &variable_name(name), None, false),
        ast::Reset::SessionAuthorization => Ok(()),
    }
}

pub(super) fn show_variable(session: &mut Session, variable: &[ast::Ident]) -> Result<Vec<Row>> {
    let name = shown_name(variable);
    if name.eq_ignore_ascii_case("all") {
        return Ok(show_all(session));
    }
    mirror_characteristics(session);
    let value = session.variables.settings.show(&name);
    let value = value.ok_or_else(|| settings::unknown(&name))?;
    Ok(vec![vec![Value::text(value)]])
}

pub(super) fn show_all(session: &mut Session) -> Vec<Row> {
    mirror_characteristics(session);
    let row = |(name, value, description): (String, String, &str)| {
        vec![Value::text(name), Value::text(value), Value::text(description)]
    };
    session.variables.settings.listed().map(row).collect()
}

/// `SET LOCAL …`.
pub(super) fn is_set_local(statement: &ast::Statement) -> bool {
    let ast::Statement::Set(set) = statement else { return false };
    match set {
        Set::SingleAssignment { scope, .. } => is_local(scope.as_ref()),
        Set::MultipleAssignments { assignments } => assignments.iter().any(|one| is_local(one.scope.as_ref())),
        Set::SetTimeZone { local, .. } => *local,
        _ => false,
    }
}

/// `SET` or `RESET` of `transaction_isolation`, its kin, or their defaults.
pub(super) fn is_about_transactions(statement: &ast::Statement) -> bool {
    let variable = match statement {
        ast::Statement::Set(Set::SingleAssignment { variable, .. })
        | ast::Statement::Reset(ast::ResetStatement { reset: ast::Reset::ConfigurationParameter(variable) }) => {
            variable
        }
        _ => return false,
    };
    let name = variable_name(variable).to_ascii_lowercase();
    let name = name.strip_prefix("default_").unwrap_or(&name);
    matches!(name, "transaction_isolation" | "transaction_read_only" | "transaction_deferrable")
}

fn is_local(scope: Option<&ContextModifier>) -> bool {
    matches!(scope, Some(ContextModifier::Local))
}

fn variable_name(name: &ast::ObjectName) -> String {
    let parts: Vec<String> = name
        .0
        .iter()
        .map(|part| match part {
            ast::ObjectNamePart::Identifier(ident) => ident.value.clone(),
            ast::ObjectNamePart::Function(function) => function.to_string(),
        })
        .collect();
    parts.join(".")
}

/// The setting that SHOW names, with its two-word forms; also the name of its column.
pub(super) fn shown_name(variable: &[ast::Ident]) -> String {
    let words: Vec<&str> = variable.iter().map(|ident| ident.value.as_str()).collect();
    match words.join(" ").to_ascii_lowercase().as_str() {
        "time zone" => "TimeZone".to_owned(),
        "session authorization" => "session_authorization".to_owned(),
        "transaction isolation level" => "transaction_isolation".to_owned(),
        _ => {
            let name = words.join(".");
            settings::definition(&name).map_or(name.to_ascii_lowercase(), |known| known.name.to_owned())
        }
    }
}

/// Returns the name of the zone that is so far east of Greenwich. As a name, the text of the interval would mean west.
fn zone_of_offset(offset: &ast::Interval) -> Result<String> {
    let mut text = value_text(&offset.value)?;
    if let (Some(unit), false) = (&offset.leading_field, text.contains(':')) {
        text = format!("{text} {unit}");
    }
    let seconds = match decode_text(&text, DataType::INTERVAL, -1, &FormatOptions::default())? {
        Value::Interval(span) if span.months == 0 && span.days == 0 => i32::try_from(span.micros / 1_000_000).ok(),
        _ => None,
    };
    let seconds = seconds.filter(|seconds| timezone::fixed(*seconds).is_some());
    seconds.map(timezone::posix_name).ok_or_else(|| settings::invalid("TimeZone", &text))
}

/// An item of a search path, quoted where it has to be. A string is one name.
fn schema_text(value: &ast::Expr) -> Result<String> {
    match value {
        ast::Expr::Identifier(ident) => Ok(quote_identifier(&fold(ident))),
        other => value_text(other).map(|name| quote_identifier(&name)),
    }
}

/// A value on the right side of SET: a word, a string or a number.
fn value_text(value: &ast::Expr) -> Result<String> {
    match value {
        ast::Expr::Identifier(ident) => Ok(ident.value.clone()),
        ast::Expr::CompoundIdentifier(parts) => {
            Ok(parts.iter().map(|ident| ident.value.as_str()).collect::<Vec<_>>().join("."))
        }
        ast::Expr::Value(value) => Ok(match &value.value {
            ast::Value::SingleQuotedString(text)
            | ast::Value::DoubleQuotedString(text)
            | ast::Value::EscapedStringLiteral(text) => text.clone(),
            ast::Value::DollarQuotedString(text) => text.value.clone(),
            other => other.to_string(),
        }),
        ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => Ok(format!("-{}", value_text(expr)?)),
        ast::Expr::UnaryOp { op: ast::UnaryOperator::Plus, expr } => value_text(expr),
        ast::Expr::Interval(interval) => zone_of_offset(interval),
        other => {
            let message = format!("syntax error at or near \"{other}\"");
            Err(SqlError::new(SqlState::SYNTAX_ERROR, message))
        }
    }
}
