//! What each statement of PL/pgSQL does, but for loops, cursors and RAISE.

use std::sync::Arc;

use super::{
    block::{Flow, Returning},
    call::{end_within, variable_for},
    frame::{Frame, Typed, Use, asks_for_rows, record, shape_of},
    inner::{
        Inner, Numbered, Ran, begin_within, call_of, has_plan, plan_dynamic, run_utility, run_utility_with, run_within,
        statements,
    },
};
use crate::{
    bind,
    error::{Result, SqlError, SqlState},
    plan::OutputColumn,
    plpgsql::{
        Sql,
        syntax::{Action, Destination, Query, Target},
    },
    types::{DataType, Value, format_type},
};

impl Frame<'_> {
    pub async fn statement(&mut self, action: &Action, returning: &Returning) -> Result<Flow> {
        match action {
            Action::Block(block) => return self.block(block, returning).await,
            Action::Loop(repeated) => return self.repeat(repeated, returning).await,
            Action::If { branches, otherwise } => {
                for (condition, body) in branches {
                    if self.condition(condition).await? {
                        return self.statements(body, returning).await;
                    }
                }
                return self.statements(otherwise, returning).await;
            }
            Action::Case { operand, branches, otherwise } => {
                if let Some((variable, operand)) = operand {
                    let value = self.value(operand).await?;
                    self.slots[*variable].ty = DataType::ANY;
                    self.set(*variable, value).await?;
                }
                for (condition, body) in branches {
                    if self.condition(condition).await? {
                        return self.statements(body, returning).await;
                    }
                }
                return match otherwise {
                    Some(otherwise) => self.statements(otherwise, returning).await,
                    None => {
                        let error = SqlError::new(SqlState("20000"), "case not found");
                        Err(error.hint("CASE statement is missing ELSE part."))
                    }
                };
            }
            Action::Exit { repeats, label, condition } => {
                let leaves = match condition {
                    Some(condition) => self.condition(condition).await?,
                    None => true,
                };
                return Ok(if leaves { Flow::Leave(label.clone(), *repeats) } else { Flow::Next });
            }
            Action::Return(value) => return self.give_back(value.as_ref(), returning).await,
            Action::ReturnNext(value) => self.give_one(value.as_ref(), returning).await?,
            Action::ReturnQuery(query) => self.give_rows(query, returning).await?,
            Action::Assign { target, value } => {
                let value = self.value(value).await?;
                self.assign(target, value).await?;
            }
            Action::Perform(query) => self.perform(query).await?,
            Action::Sql { statement, into } => self.sql(statement, into.as_ref()).await?,
            Action::Execute { text, using, into } => {
                let ran = self.dynamic(text, using, into.as_ref().map_or(0, Destination::limit)).await?;
                self.row_count = ran.affected();
                if let Some(into) = into {
                    self.put_into(into, ran, false).await?;
                }
            }
            Action::Raise(raise) => self.raise(raise).await?,
            Action::Assert { condition, message } => self.assert(condition, message.as_ref()).await?,
            Action::Diagnostics { stacked, items } => self.diagnostics(*stacked, items).await?,
            Action::Open { cursor, source, scrolls } => self.open(*cursor, source, *scrolls).await?,
            Action::Fetch { cursor, direction, into } => self.fetch(*cursor, direction, into.as_ref()).await?,
            Action::Close(cursor) => self.close(*cursor)?,
            Action::Commit { chain } => end_within(self.session, true, *chain).await?,
            Action::Rollback { chain } => end_within(self.session, false, *chain).await?,
            Action::Null => {}
        }
        Ok(Flow::Next)
    }

    async fn perform(&mut self, query: &Sql) -> Result<()> {
        let inner = self.plan(query, Use::Statement).await.map_err(|error| error.in_query(&query.text))?;
        let ran = self.run(&inner, 0).await.map_err(|error| error.in_statement("statement", &query.text))?;
        self.row_count = ran.affected();
        self.found(self.row_count > 0)
    }

    /// A statement of SQL as it stands.
    async fn sql(&mut self, sql: &Sql, into: Option<&Destination>) -> Result<()> {
        if let Some(ran) = self.utility(sql).await? {
            self.row_count = ran.affected();
            return if let Some(into) = into { self.put_into(into, ran, false).await } else { Ok(()) };
        }
        let inner = self.plan(sql, Use::Statement).await.map_err(|error| error.in_query(&sql.text))?;
        if let Some(call) = call_of(&inner.prepared.statement) {
            return self.call_statement(sql, &inner, call).await;
        }
        let limit = match into {
            Some(_) if asks_for_rows(&inner) && self.extra_check("too_many_rows").is_some() => 2,
            Some(into) if asks_for_rows(&inner) => into.limit(),
            _ => 0,
        };
        if into.is_none() && inner.columns.is_some() {
            let error = SqlError::new(SqlState::SYNTAX_ERROR, "query has no destination for result data");
            return Err(error.hint("If you want to discard the results of a SELECT, use PERFORM instead."));
        }
        let ran = self.run(&inner, limit).await.map_err(|error| error.in_statement("statement", &sql.text))?;
        self.row_count = ran.affected();
        self.found(self.row_count > 0)?;
        match into {
            Some(into) => self.put_into(into, ran, !asks_for_rows(&inner)).await,
            None => Ok(()),
        }
    }

    /// Runs a statement if it has no plan.
    async fn utility(&mut self, sql: &Sql) -> Result<Option<Ran>> {
        // Once planned, it need not be parsed to be known.
        if self.program.plans.lock()[sql.place].is_some() {
            return Ok(None);
        }
        let parsed = statements(&sql.text)?.pop();
        let Some(statement) = parsed.filter(|statement| !has_plan(statement)) else { return Ok(None) };
        let constants = self.constants(sql, &statement).await.map_err(|error| error.in_query(&sql.text))?;
        let ran = run_utility(self.session, &statement, constants).await;
        ran.map(Some).map_err(|error| error.in_statement("statement", &sql.text))
    }

    /// The text and the parameters of `EXECUTE text USING …`.
    pub async fn made_up(&mut self, text: &Sql, using: &[Sql]) -> Result<(String, Numbered)> {
        let Value::Text(text) = self.value_as(text, DataType::TEXT).await? else {
            return Err(SqlError::new(SqlState("22004"), "query string argument of EXECUTE is null"));
        };
        let (mut types, mut values) = (Vec::new(), Vec::new());
        for parameter in using {
            let typed = self.value(parameter).await?;
            types.push(typed.ty);
            values.push(typed.value);
        }
        Ok((text.to_string(), Numbered { types, values: values.into() }))
    }

    /// Runs a text that was made up.
    pub async fn dynamic(&mut self, text: &Sql, using: &[Sql], limit: usize) -> Result<Ran> {
        let (text, given) = self.made_up(text, using).await?;
        let mut last = Ran::without_rows("");
        for statement in statements(&text)? {
            let ran = match has_plan(&statement) {
                false => run_utility_with(self.session, &statement, &given, &given.values).await,
                true => match plan_dynamic(self.session, &statement, &given).await {
                    Ok(inner) => {
                        begin_within(self.session)?;
                        let limit = if asks_for_rows(&inner) { limit } else { 0 };
                        run_within(self.session, &inner, Arc::clone(&given.values), limit).await
                    }
                    Err(error) => Err(error),
                },
            };
            last = ran.map_err(|error| error.in_statement("statement", &text))?;
        }
        Ok(last)
    }

    /// INTO: the first row, or NULL.
    async fn put_into(&mut self, into: &Destination, ran: Ran, is_change: bool) -> Result<()> {
        if ran.columns.is_empty() {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "INTO used with a command that cannot return data"));
        }
        if ran.rows.len() > 1 {
            let error = SqlError::new(SqlState("P0003"), "query returned more than one row")
                .hint("Make sure the query returns a single row, or use LIMIT 1.");
            if into.strict || is_change {
                return Err(error);
            }
            self.report("too_many_rows", error)?;
        }
        if ran.rows.is_empty() && into.strict {
            return Err(SqlError::new(SqlState("P0002"), "query returned no rows"));
        }
        let shape = shape_of(&ran.columns);
        self.assign_row(&into.targets, ran.rows.into_iter().next(), &shape).await
    }

    async fn give_back(&mut self, value: Option<&Sql>, returning: &Returning) -> Result<Flow> {
        let Some(value) = value else {
            if !returning.set && !returning.outputs.is_empty() {
                let output = self.output(returning);
                self.returned.push(output);
            }
            return Ok(Flow::Return);
        };
        let typed = self.value(value).await?;
        let value = self.result(typed, returning)?;
        self.returned.push(value);
        Ok(Flow::Return)
    }

    /// A value as the function promises it.
    fn result(&self, typed: Typed, returning: &Returning) -> Result<Value> {
        if !returning.ty.is_record() {
            return self.converted(typed.value, typed.ty, returning.ty, -1);
        }
        match (typed.value, &returning.shape) {
            (Value::Record(given), Some(shape)) if !typed.ty.is_composite() && given.values.len() != shape.0.len() => {
                Err(SqlError::new(
                    SqlState::DATATYPE_MISMATCH,
                    "returned record type does not match expected record type",
                )
                .detail(other_count(given.values.len(), shape.0.len())))
            }
            (Value::Record(given), Some(shape)) => {
                let from = given.fields(typed.ty, self.eval.format());
                Ok(record(self.reshaped(given.values, &from, shape)?, returning.ty, Some(shape)))
            }
            (value @ (Value::Record(_) | Value::Null), _) => Ok(value),
            _ => {
                let message = "cannot return non-composite value from function returning composite type";
                Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message))
            }
        }
    }

    fn push(&mut self, value: Value) -> Result<()> {
        self.memory.add_bytes(value.size_bytes())?;
        self.returned.push(value);
        Ok(())
    }

    async fn give_one(&mut self, value: Option<&Sql>, returning: &Returning) -> Result<()> {
        let value = match value {
            None => self.output(returning),
            Some(value) => {
                let typed = self.value(value).await?;
                self.result(typed, returning)?
            }
        };
        self.push(value)
    }

    async fn give_rows(&mut self, query: &Query, returning: &Returning) -> Result<()> {
        let ran = self.query(query).await?;
        self.check_columns(&ran.columns, returning)?;
        self.row_count = ran.rows.len() as i64;
        self.found(!ran.rows.is_empty())?;
        let shape = shape_of(&ran.columns);
        for row in ran.rows {
            self.step().await?;
            let value = match returning.ty {
                ty if ty.is_record() => record(row, ty, Some(&shape)),
                _ => row.into_iter().next().unwrap_or_default(),
            };
            self.push(value)?;
        }
        Ok(())
    }

    fn check_columns(&self, columns: &[OutputColumn], returning: &Returning) -> Result<()> {
        let mismatch = |detail: String| {
            let message = "structure of query does not match function result type";
            Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message).detail(detail))
        };
        let Some(shape) = &returning.shape else { return Ok(()) };
        if columns.len() != shape.0.len() {
            return mismatch(other_count(columns.len(), shape.0.len()));
        }
        let different = columns.iter().zip(&shape.0).position(|(column, wanted)| {
            column.ty != wanted.ty && !matches!(wanted.ty, DataType::ANYELEMENT | DataType::ANYARRAY | DataType::RECORD)
        });
        match different {
            Some(at) => mismatch(format!(
                "Returned type {} does not match expected type {} in column {}.",
                format_type(columns[at].ty, columns[at].typmod),
                format_type(shape.0[at].ty, shape.0[at].typmod),
                at + 1
            )),
            None => Ok(()),
        }
    }

    /// All rows of a query: what is written while they are looked at must not be among them.
    pub async fn query(&mut self, query: &Query) -> Result<Ran> {
        match query {
            Query::Static(sql) => {
                if let Some(ran) = self.utility(sql).await? {
                    return Ok(ran);
                }
                let inner = self.plan(sql, Use::Statement).await.map_err(|error| error.in_query(&sql.text))?;
                self.run(&inner, 0).await.map_err(|error| error.in_statement("statement", &sql.text))
            }
            Query::Dynamic { text, using } => self.dynamic(text, using, 0).await,
        }
    }

    /// CALL: the procedure's results go into the variables that stand in their places.
    async fn call_statement(&mut self, sql: &Sql, inner: &Arc<Inner>, call: &sqlparser::ast::Function) -> Result<()> {
        let (_, catalog) = self.session.variables.view(&inner.planned.snapshot)?;
        let routine = bind::procedure_of(inner.columns.as_deref(), &catalog)?;
        let mut targets = Vec::new();
        for (place, parameter) in routine.inputs().enumerate().filter(|(_, parameter)| parameter.mode.is_output()) {
            let function = self.program.function()?;
            let target = variable_for(call, place, &parameter.name).and_then(|names| {
                let (variable, count) = crate::plpgsql::find(&function.scopes, sql.scope, &names)?;
                let (field, subscripts, subfields) = (names.get(count).cloned(), Vec::new(), Vec::new());
                (!function.variables[variable].constant).then_some(Target {
                    variable,
                    field,
                    subscripts,
                    is_slice: false,
                    subfields,
                })
            });
            targets.push(target.ok_or_else(|| {
                let message = format!(
                    "procedure parameter \"{}\" is an output parameter but corresponding argument is not writable",
                    parameter.name
                );
                SqlError::new(SqlState::SYNTAX_ERROR, message)
            })?);
        }
        let ran = self.run(inner, 0).await.map_err(|error| error.in_statement("statement", &sql.text))?;
        for ((target, column), value) in targets.iter().zip(ran.columns).zip(ran.rows.into_iter().flatten()) {
            self.assign(target, Typed { value, ty: column.ty }).await?;
        }
        Ok(())
    }
}

fn other_count(returned: usize, expected: usize) -> String {
    format!("Number of returned columns ({returned}) does not match expected column count ({expected}).")
}

impl Destination {
    /// Rows that it takes to tell whether there are too many.
    fn limit(&self) -> usize {
        if self.strict { 2 } else { 1 }
    }
}
