//! Trigger functions.

use std::sync::Arc;

use base::BoxFuture;

use super::{
    Text,
    block::Returning,
    enter,
    frame::{Frame, record},
    leave, program_of,
};
use crate::{
    bind::Variables,
    catalog::{Column, Relation, RelationKind, Routine, types::row_type},
    error::{Result, SqlError, SqlState},
    exec::routine::Firing,
    expr::Expr,
    plpgsql::{self, prelude::trigger_prelude, syntax::Precedence},
    session::Session,
    stack,
    types::{Array, DataType, Row, RowType, Value, user::Attribute},
    views::TransitionTable,
};

/// Runs a trigger; the row that it returns.
pub(in crate::session) fn fire_trigger<'a>(
    session: &'a mut Session,
    firing: Firing<'a>,
) -> BoxFuture<'a, Result<Option<Row>>> {
    stack::with_more(Box::pin(async move {
        let snapshot = session.snapshot().await?;
        let routine = snapshot.routines.get(firing.trigger.function).cloned().ok_or_else(|| {
            let message = format!("the function of trigger {} does not exist any more", firing.trigger.name);
            SqlError::new(SqlState::UNDEFINED_FUNCTION, message)
        })?;
        let outside = enter(session, Some(&routine))?;
        let result = run_trigger(session, &routine, firing).await;
        leave(session, outside)?;
        result
    }))
}

async fn run_trigger(session: &mut Session, routine: &Arc<Routine>, firing: Firing<'_>) -> Result<Option<Row>> {
    // Its plans are for the rows of this trigger.
    let key = [DataType(firing.trigger.oid)];
    session.programs.transition_tables = transition_tables(&firing);
    let program = program_of(session, routine, &key, |routine| {
        plpgsql::parse(&routine.body, trigger_prelude(routine)).map(Text::PlPgSql)
    })?;
    let field = |column: &Column| Attribute { name: column.name.clone(), ty: column.ty, typmod: column.typmod };
    let shape = Arc::new(RowType(firing.table.columns().iter().map(field).collect()));
    let mut frame = Frame::new(session, program).await?;
    // With the type of their table they can be arguments of functions that take such rows.
    let ty = row_type(firing.table).unwrap_or(DataType::RECORD);
    for (variable, row) in [firing.new, firing.old].into_iter().enumerate() {
        // A row that there is none of is NULL, and so are its fields.
        (frame.slots[variable].ty, frame.slots[variable].shape) = (ty, Some(Arc::clone(&shape)));
        if let Some(row) = row {
            frame.put(variable, record(row.to_vec(), ty, Some(&shape))).await?;
        }
    }
    let trigger = firing.trigger;
    let arguments: Vec<Value> = trigger.arguments.iter().map(|argument| Value::text(argument.as_str())).collect();
    let table = firing.table;
    let told = [
        Value::text(trigger.name.as_str()),
        Value::text(trigger.timing.name()),
        Value::text(if trigger.each_row { "ROW" } else { "STATEMENT" }),
        Value::text(firing.event.name()),
        Value::Oid(table.id.0),
        Value::text(table.name.as_str()),
        Value::text(table.name.as_str()),
        Value::text(table.schema.as_str()),
        Value::Int4(trigger.arguments.len() as i32),
        match arguments.is_empty() {
            true => Value::Null,
            false => Value::array(Array { element: DataType::TEXT, lower: 0, values: arguments }),
        },
    ];
    for (slot, value) in frame.slots[2..].iter_mut().zip(told) {
        slot.value = value;
    }
    let returning =
        Returning { ty: DataType::RECORD, set: false, shape: Some(shape), outputs: Vec::new(), is_procedure: false };
    match frame.call(&returning).await?.pop() {
        Some(Value::Record(row)) => Ok(Some(row.values)),
        _ => Ok(None),
    }
}

fn transition_tables(firing: &Firing<'_>) -> Vec<TransitionTable> {
    let (options, rows) = (&firing.trigger.options, firing.transition);
    let named = [(&options.old_table, rows.map(|rows| &rows.old)), (&options.new_table, rows.map(|rows| &rows.new))];
    let table = |(name, rows): (&Option<String>, Option<&Arc<Vec<Row>>>)| {
        let (name, kind) = (name.clone()?, RelationKind::System { columns: firing.table.columns().to_vec() });
        let relation = Arc::new(Relation { name, kind, schema: String::new(), ..Relation::clone(firing.table) });
        Some(TransitionTable { relation, rows: rows.cloned().unwrap_or_default() })
    };
    named.into_iter().filter_map(table).collect()
}

/// The variables of a function, and its transition tables.
pub(super) struct WithTransitions<'v>(pub &'v dyn Variables, pub &'v [TransitionTable]);

impl Variables for WithTransitions<'_> {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        self.0.find(names)
    }

    fn precedence(&self) -> Precedence {
        self.0.precedence()
    }

    fn relation(&self, name: &str) -> Option<Arc<Relation>> {
        self.1.iter().map(|table| &table.relation).find(|relation| relation.name == name).cloned()
    }
}
