//! Whether a row may be stored, in PostgreSQL's words where not.

use crate::{
    catalog::Relation,
    error::{Result, SqlError, SqlState},
    exec::Run,
    expr::EvalContext,
    plan::{Target, table_of},
    types::{DataType, Row, Value, text},
};

/// Fills in the generated columns. Then checks domains, NOT NULL and CHECK, in this order.
pub(super) async fn validate(target: &Target, row: &mut Row, run: &mut Run<'_>) -> Result<()> {
    for (slot, expr) in &target.generated {
        row[*slot] = run.value(expr, row).await?;
    }
    let row = &*row;
    for (slot, checks) in &target.domains {
        run.check_domain(checks, &row[*slot]).await?;
    }
    let relation = &*target.relation;
    if let Some(column) = forbidden_null(relation, row) {
        let message =
            format!("null value in column \"{column}\" of relation \"{}\" violates not-null constraint", relation.name);
        return Err(failing_row(SqlError::new(SqlState::NOT_NULL_VIOLATION, message), relation, row, run.eval)
            .table(&relation.schema, &relation.name)
            .column(column));
    }
    for (name, check) in &target.checks {
        // NULL passes.
        if let Value::Bool(false) = run.value(check, row).await? {
            let message = format!("new row for relation \"{}\" violates check constraint \"{name}\"", relation.name);
            return Err(failing_row(SqlError::new(SqlState::CHECK_VIOLATION, message), relation, row, run.eval)
                .table(&relation.schema, &relation.name)
                .constraint(name));
        }
    }
    Ok(())
}

/// The name of the first column that is NULL and must not be.
pub(super) fn forbidden_null<'r>(relation: &'r Relation, row: &Row) -> Option<&'r str> {
    let mut columns = relation.columns().iter().zip(row);
    columns.find(|(column, value)| column.not_null && value.is_null()).map(|(column, _)| column.name.as_str())
}

/// 44000 for a row that a view WITH CHECK OPTION does not show.
pub(super) fn outside_view(target: &Target, view: &str, row: &Row, eval: &EvalContext) -> SqlError {
    let message = format!("new row violates check option for view \"{view}\"");
    failing_row(SqlError::new(SqlState("44000"), message), &target.relation, row, eval)
}

/// Adds the row, as far as the acting role may read it: `(1, x)`, or `(a) = (1)` where it may read some columns only.
fn failing_row(error: SqlError, relation: &Relation, row: &Row, eval: &EvalContext) -> SqlError {
    // The row may have a hidden id behind its columns.
    let count = relation.columns().len();
    let readable: Vec<usize> = (0..count).filter(|slot| may_read(relation, *slot, eval)).collect();
    let columns: Vec<&str> = readable.iter().map(|&slot| relation.columns()[slot].name.as_str()).collect();
    let values: Vec<String> =
        readable.iter().map(|&slot| shown(&row[slot], relation.columns()[slot].ty, eval)).collect();
    let (columns, values) = (columns.join(", "), values.join(", "));
    match readable.len() {
        0 => error,
        all if all == count => error.detail(format!("Failing row contains ({values}).")),
        _ => error.detail(format!("Failing row contains ({columns}) = ({values}).")),
    }
}

/// Whether the acting role may see a column. An error must not tell what a query would not.
fn may_read(relation: &Relation, slot: usize, eval: &EvalContext) -> bool {
    let Some(catalog) = &eval.catalog else { return true };
    let column = relation.columns()[slot].id;
    let args =
        [Value::Oid(relation.id.0), Value::Int2(i16::try_from(column.0).unwrap_or(i16::MAX)), Value::text("SELECT")];
    // NULL: a table of this very transaction, which the catalog does not have yet.
    matches!(catalog.call("has_column_privilege", &args, &eval.session), Ok(Value::Bool(true) | Value::Null))
}

fn shown(value: &Value, ty: DataType, eval: &EvalContext) -> String {
    match value {
        Value::Null => "null".to_owned(),
        value => text::to_text(value, ty, eval.format()),
    }
}

/// `Key (a, b)=(1, x)`, for the columns at these positions; `None` where the acting role may not read them all.
pub(super) fn key_text(relation: &Relation, slots: &[usize], values: &[Value], eval: &EvalContext) -> Option<String> {
    if !slots.iter().all(|&slot| may_read(relation, slot, eval)) {
        return None;
    }
    let columns = slots.iter().map(|&slot| &relation.columns()[slot]);
    let names: Vec<&str> = columns.clone().map(|column| column.name.as_str()).collect();
    let shown: Vec<String> = columns.zip(values).map(|(column, value)| shown(value, column.ty, eval)).collect();
    Some(format!("Key ({})=({})", names.join(", "), shown.join(", ")))
}

/// `(a, lower(b))=(1, x)`, for values in the order of an index's layout; `None` where the acting role may not read what they come from.
pub(super) fn keys_shown(target: &Target, index: usize, values: &[Value], eval: &EvalContext) -> Option<String> {
    let (relation, table, layout) = (&*target.relation, table_of(&target.relation), &target.layouts[index]);
    let count = relation.columns().len();
    // An expression may be of any column.
    let is_source = |slot: &usize| layout.columns().iter().any(|part| part.slot == *slot || part.slot >= count);
    if !(0..count).filter(is_source).all(|slot| may_read(relation, slot, eval)) {
        return None;
    }
    let index = &table.indexes[index];
    let mut texts = vec![String::new(); index.columns.len()];
    for ((at, part), value) in table.key_order(index).into_iter().zip(layout.columns()).zip(values) {
        texts[at] = shown(value, part.ty, eval);
    }
    let as_shown = |kept: String| {
        let args = [Value::text(kept.as_str()), Value::Oid(relation.id.0), Value::Bool(true)];
        match eval.catalog.as_ref().map(|catalog| catalog.call("pg_get_expr", &args, &eval.session)) {
            Some(Ok(Value::Text(shown))) if kept.starts_with('(') && *shown != *kept => format!("({shown})"),
            Some(Ok(Value::Text(shown))) => shown.to_string(),
            _ => kept,
        }
    };
    let parts = Vec::from_iter(table.key_parts(index, crate::names::quote_identifier).into_iter().map(as_shown));
    Some(format!("({})=({})", parts.join(", "), texts.join(", ")))
}

/// 23505 for an index.
pub(super) fn duplicate(target: &Target, index: usize, row: &Row, eval: &EvalContext) -> SqlError {
    let relation = &*target.relation;
    let values: Row = target.layouts[index].columns().iter().map(|part| row[part.slot].clone()).collect();
    let (key, index) = (keys_shown(target, index, &values, eval), &table_of(relation).indexes[index]);
    let message = format!("duplicate key value violates unique constraint \"{}\"", index.name);
    let error = SqlError::new(SqlState::UNIQUE_VIOLATION, message);
    let error = match key {
        Some(key) => error.detail(format!("Key {key} already exists.")),
        None => error,
    };
    error.table(&relation.schema, &relation.name).constraint(&index.name)
}
