//! RAISE, ASSERT and GET DIAGNOSTICS.

use super::frame::{Frame, Typed};
use crate::{
    error::{Notice, Result, SqlError, SqlState},
    plpgsql::{
        Sql, conditions,
        syntax::{Raise, Target},
    },
    types::{DataType, Value, to_text},
};

impl Frame<'_> {
    pub async fn raise(&mut self, raise: &Raise) -> Result<()> {
        if raise.again {
            let error = self.handled.last().cloned();
            self.told = error.is_some();
            let unhandled = "RAISE without parameters cannot be used outside an exception handler";
            return Err(error.unwrap_or_else(|| SqlError::new(SqlState("0Z002"), unhandled)));
        }
        let mut message = match &raise.format {
            Some(format) => Some(self.formatted(format, &raise.arguments).await?),
            None => None,
        };
        let mut state = match &raise.condition {
            Some((_, code)) => Some(conditions::state(code)?),
            None => None,
        };
        let mut error = SqlError::new(SqlState("P0001"), "");
        for (option, value) in &raise.options {
            let value = match self.value_as(value, DataType::TEXT).await? {
                Value::Text(value) => value.to_string(),
                _ => {
                    let message = "RAISE statement option cannot be null";
                    return Err(SqlError::new(SqlState("22004"), message));
                }
            };
            match option.as_str() {
                "message" if message.is_some() => return Err(given_twice("MESSAGE")),
                "message" => message = Some(value),
                "errcode" if state.is_some() => return Err(given_twice("ERRCODE")),
                "errcode" => {
                    state = Some(match conditions::code(&value) {
                        Some(code) => SqlState(code),
                        None => conditions::state(&value)?,
                    });
                }
                "detail" => error = error.detail(value),
                "hint" => error = error.hint(value),
                "column" => error = error.column(&value),
                "constraint" => error = error.constraint(&value),
                "datatype" => error = error.with(|fields| fields.data_type = Some(value)),
                "table" => error = error.with(|fields| fields.table = Some(value)),
                _ => error = error.with(|fields| fields.schema = Some(value)),
            }
        }
        let is_error = raise.level == "EXCEPTION";
        let condition = raise.condition.as_ref().map(|(name, _)| name.clone());
        let message = message.or(condition).or_else(|| Some(state?.0.to_owned()));
        let message = message.unwrap_or_else(|| "unhandled exception".to_owned());
        let usual = match raise.level {
            "EXCEPTION" => SqlState("P0001"),
            "WARNING" => SqlState("01000"),
            _ => SqlState("00000"),
        };
        let state = state.unwrap_or(usual);
        let error = error.with(|fields| (fields.state, fields.message) = (state, message));
        if is_error {
            return Err(error);
        }
        let error = error.within(self.place());
        self.session.notices.raise(Notice { severity: raise.level, error }, &self.session.variables.settings);
        Ok(())
    }

    /// `%` stands for the next argument.
    async fn formatted(&mut self, format: &str, arguments: &[Sql]) -> Result<String> {
        let mut values = Vec::with_capacity(arguments.len());
        for argument in arguments {
            let typed = self.value(argument).await?;
            values.push(match typed.value {
                Value::Null => "<NULL>".to_owned(),
                value => to_text(&value, typed.ty, self.eval.format()),
            });
        }
        let mut values = values.into_iter();
        let mut text = String::new();
        let mut chars = format.chars().peekable();
        while let Some(c) = chars.next() {
            match c {
                '%' if chars.peek() == Some(&'%') => {
                    chars.next();
                    text.push('%');
                }
                '%' => text.push_str(&values.next().unwrap_or_default()),
                c => text.push(c),
            }
        }
        Ok(text)
    }

    pub async fn assert(&mut self, condition: &Sql, message: Option<&Sql>) -> Result<()> {
        let setting = self.session.variables.settings.show("plpgsql.check_asserts");
        let is_checked = setting.and_then(|value| crate::settings::parse_bool(&value)).unwrap_or(true);
        if !is_checked || self.condition(condition).await? {
            return Ok(());
        }
        let message = match message {
            Some(message) => self.value_as(message, DataType::TEXT).await?,
            None => Value::Null,
        };
        let message = match message {
            Value::Text(message) => message.to_string(),
            _ => "assertion failed".to_owned(),
        };
        Err(SqlError::new(SqlState("P0004"), message))
    }

    /// Returns the setting by which an extra check is asked for, if one does.
    pub fn extra_check(&self, check: &str) -> Option<&'static str> {
        ["plpgsql.extra_errors", "plpgsql.extra_warnings"].into_iter().find(|setting| {
            let checks = self.session.variables.settings.show(setting).unwrap_or_default().to_ascii_lowercase();
            checks.split(',').any(|listed| [check, "all"].contains(&listed.trim()))
        })
    }

    /// Reports what an extra check has found as an error, as a warning, or not at all.
    pub fn report(&mut self, check: &str, error: SqlError) -> Result<()> {
        match self.extra_check(check) {
            Some("plpgsql.extra_errors") => return Err(error),
            Some(_) => {
                self.session.notices.raise(Notice { severity: "WARNING", error }, &self.session.variables.settings)
            }
            None => {}
        }
        Ok(())
    }

    pub async fn diagnostics(&mut self, stacked: bool, items: &[(Target, String)]) -> Result<()> {
        let error = self.handled.last().cloned();
        if stacked && error.is_none() {
            let message = "GET STACKED DIAGNOSTICS cannot be used outside an exception handler";
            return Err(SqlError::new(SqlState("0Z002"), message));
        }
        let fields = error.as_ref().map(SqlError::fields);
        for (target, item) in items {
            let text = |field: Option<&String>| Value::text(field.map_or("", String::as_str));
            let of = |field: fn(&crate::error::Fields) -> Option<&String>| text(fields.and_then(field));
            let (value, ty) = match item.as_str() {
                "row_count" => (Value::Int8(self.row_count), DataType::INT8),
                "pg_context" => {
                    let places = self.session.programs.places.iter().rev().map(|(program, at)| program.place(*at));
                    (Value::text(Vec::from_iter(places).join("\n")), DataType::TEXT)
                }
                "pg_routine_oid" => {
                    let oid = self.program.routine.as_ref().map_or(0, |routine| routine.oid);
                    (Value::Oid(oid), DataType::OID)
                }
                "returned_sqlstate" => (Value::text(fields.map_or("", |fields| fields.state.0)), DataType::TEXT),
                "message_text" => (of(|fields| Some(&fields.message)), DataType::TEXT),
                "pg_exception_detail" => (of(|fields| fields.detail.as_ref()), DataType::TEXT),
                "pg_exception_hint" => (of(|fields| fields.hint.as_ref()), DataType::TEXT),
                "pg_exception_context" => (of(|fields| fields.context.as_ref()), DataType::TEXT),
                "column_name" => (of(|fields| fields.column.as_ref()), DataType::TEXT),
                "constraint_name" => (of(|fields| fields.constraint.as_ref()), DataType::TEXT),
                "pg_datatype_name" => (of(|fields| fields.data_type.as_ref()), DataType::TEXT),
                "table_name" => (of(|fields| fields.table.as_ref()), DataType::TEXT),
                _ => (of(|fields| fields.schema.as_ref()), DataType::TEXT),
            };
            self.assign(target, Typed { value, ty }).await?;
        }
        Ok(())
    }
}

fn given_twice(option: &str) -> SqlError {
    SqlError::new(SqlState::SYNTAX_ERROR, format!("RAISE option already specified: {option}"))
}
