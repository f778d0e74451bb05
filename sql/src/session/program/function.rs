//! Functions in SQL: their statements one after the other, and the rows of the last as result.

use std::{borrow::Cow, sync::Arc};

use super::{
    Program, Text,
    frame::{record, shape_of},
    inner::{
        self, Inner, Ran, begin_within, has_plan, is_current, only_expression, plan_within, run_utility_with,
        run_within,
    },
    program_of,
};
use crate::{
    bind::{self, Arguments},
    catalog::{CatalogView, Routine},
    error::{Result, SqlError, SqlState},
    expr::{EvalContext, Expr, cast},
    plan::OutputColumn,
    session::{Prepared, Session, Statement},
    types::{DataType, Row, Value, convert::CastContext, user::Attribute},
};

pub(super) async fn run_sql_function(
    session: &mut Session,
    routine: &Arc<Routine>,
    types: &[DataType],
    args: Vec<Value>,
) -> Result<Vec<Value>> {
    let program = program_of(session, routine, types, |routine| Ok(Text::Sql(statements(routine)?)))?;
    let Text::Sql(statements) = &program.text else { return Err(SqlError::internal("no function in SQL")) };
    let parameters: Arc<[Value]> = args.into();
    let mut last = None;
    for (place, statement) in statements.iter().enumerate() {
        let is_last = place + 1 == statements.len();
        let limit = usize::from(is_last && !routine.returns_set);
        let ran = run_sql_statement(session, &program, types, (place, statement), &parameters, limit).await;
        let context = || format!("SQL function \"{}\" statement {}", routine.name, place + 1);
        last = Some(ran.map_err(|error| error.in_query(&statement.parsed.source).within(context()))?);
    }
    let eval = session.environment().await?.eval;
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    results(routine, last, &catalog, &eval)
}

async fn run_sql_statement(
    session: &mut Session,
    program: &Arc<Program>,
    types: &[DataType],
    (place, statement): (usize, &Statement),
    parameters: &Arc<[Value]>,
    limit: usize,
) -> Result<Ran> {
    let routine = program.routine.as_deref().ok_or_else(|| SqlError::internal("DO in SQL"))?;
    if !has_plan(statement) {
        return run_utility_with(session, statement, &Arguments { routine, types }, parameters).await;
    }
    begin_within(session)?;
    let snapshot = session.snapshot().await?;
    let kept = program.plans.lock()[place].clone();
    let inner = match kept {
        Some(kept) if is_current(session, &kept.planned, &snapshot)? => kept,
        _ => {
            let (planned, columns) = plan_within(session, statement, &snapshot, &Arguments { routine, types })?;
            let inner = Arc::new(Inner {
                prepared: Arc::new(Prepared::bare(statement)),
                expression: only_expression(&planned.statement),
                planned: Arc::new(planned),
                columns,
                sources: Vec::new(),
                looked_into: Vec::new(),
            });
            program.plans.lock()[place] = Some(Arc::clone(&inner));
            inner
        }
    };
    run_within(session, &inner, Arc::clone(parameters), limit).await
}

/// The statements of a function in SQL.
fn statements(routine: &Routine) -> Result<Vec<Statement>> {
    inner::statements(&bind::body_text(routine))
}

/// What a function gives back, of the rows of its last statement.
fn results(routine: &Routine, last: Option<Ran>, catalog: &dyn CatalogView, eval: &EvalContext) -> Result<Vec<Value>> {
    if routine.returns == DataType::VOID {
        // As in PostgreSQL, where only PL/pgSQL and C give an empty value.
        return Ok(if routine.returns_set { Vec::new() } else { vec![Value::Null] });
    }
    // Its memory is accounted for until the values have gone on.
    let Some(mut ran) = last else { return Ok(Vec::new()) };
    let rows = std::mem::take(&mut ran.rows);
    let expected = bind::result_columns(routine, routine.returns, catalog)?;
    let is_record = routine.returns.is_record();
    let has_one_record = matches!(expected.as_deref(), Some([field]) if field.ty.is_record());
    let is_whole = is_record
        && matches!(&ran.columns[..], [row] if row.ty.is_record() && (row.ty == routine.returns && row.ty.is_composite() || !has_one_record));
    let of_columns = if is_whole { None } else { conversion(&ran.columns, expected.as_deref())? };
    let shape = shape_of(expected.as_ref().unwrap_or(&ran.columns));
    let value = |mut row: Row| -> Result<Value> {
        let (mut exprs, mut shape) = (Cow::Borrowed(&of_columns), Arc::clone(&shape));
        if is_whole {
            // One column that is a row itself.
            let Some(Value::Record(inner)) = row.pop() else { return Ok(Value::Null) };
            let fields = inner.fields(ran.columns[0].ty, eval.format());
            let column = |field: &Attribute| OutputColumn {
                name: String::new(),
                ty: field.ty,
                typmod: field.typmod,
                origin: None,
                domain: None,
            };
            exprs = Cow::Owned(conversion(&fields.0.iter().map(column).collect::<Vec<_>>(), expected.as_deref())?);
            row = inner.values;
            row.resize(fields.0.len(), Value::Null);
            shape = if expected.is_some() { shape } else { fields };
        }
        let row = match &*exprs {
            Some(exprs) => exprs.iter().map(|expr| expr.eval(&row, eval)).collect::<Result<Row>>()?,
            None => row,
        };
        Ok(if is_record {
            record(row, routine.returns, Some(&shape))
        } else {
            row.into_iter().next().unwrap_or_default()
        })
    };
    let values: Vec<Value> = rows.into_iter().map(value).collect::<Result<_>>()?;
    Ok(if values.is_empty() && !routine.returns_set { vec![Value::Null] } else { values })
}

/// The value of a function that has none.
pub(super) fn void() -> Value {
    Value::text("")
}

/// Makes columns those that are expected; `None` where they are.
fn conversion(columns: &[OutputColumn], expected: Option<&[OutputColumn]>) -> Result<Option<Vec<Expr>>> {
    let Some(expected) = expected else { return Ok(None) };
    let mismatch = || SqlError::new(SqlState("42P13"), "return type mismatch in function");
    if expected.len() != columns.len() {
        return Err(mismatch());
    }
    if columns
        .iter()
        .zip(expected)
        .all(|(column, wanted)| column.ty == wanted.ty && [-1, column.typmod].contains(&wanted.typmod))
    {
        return Ok(None);
    }
    let converted = columns.iter().zip(expected).enumerate().map(|(slot, (column, wanted))| {
        cast::coerce(Expr::Column { slot, ty: column.ty }, wanted.ty, wanted.typmod, CastContext::Assignment)
    });
    converted.collect::<Result<_>>().map(Some).map_err(|error| match error.state() {
        SqlState::DATATYPE_MISMATCH => mismatch(),
        _ => error,
    })
}
