//! Trigger functions.

use std::sync::Arc;

use base::BoxFuture;

use super::{
    Text,
    block::Returning,
    frame::{Frame, Typed},
};
use crate::{
    catalog::{Column, Routine},
    error::{Result, SqlError, SqlState},
    exec::routine::Firing,
    plpgsql::{self, prelude::trigger_prelude},
    session::Session,
    stack,
    types::{Array, DataType, Record, Row, RowType, Value, user::Attribute},
};

impl Session {
    /// Runs a trigger; the row that it returns.
    pub(in crate::session) fn fire_trigger<'a>(&'a mut self, firing: Firing<'a>) -> BoxFuture<'a, Result<Option<Row>>> {
        stack::with_more(Box::pin(async move {
            let snapshot = self.snapshot().await?;
            let routine = snapshot.routines.get(firing.trigger.function).cloned().ok_or_else(|| {
                let message = format!("the function of trigger {} does not exist any more", firing.trigger.name);
                SqlError::new(SqlState::UNDEFINED_FUNCTION, message)
            })?;
            let outside = self.enter(Some(&routine))?;
            let result = self.run_trigger(&routine, firing).await;
            self.leave(outside)?;
            result
        }))
    }

    async fn run_trigger(&mut self, routine: &Arc<Routine>, firing: Firing<'_>) -> Result<Option<Row>> {
        // Its plans are for the rows of this table.
        let key = [DataType(firing.table.id.0)];
        let program = self.program(routine, &key, |routine| {
            plpgsql::parse(&routine.body, trigger_prelude(routine)).map(Text::PlPgSql)
        })?;
        let field = |column: &Column| Attribute { name: column.name.clone(), ty: column.ty, typmod: column.typmod };
        let shape = Arc::new(RowType(firing.table.columns().iter().map(field).collect()));
        let mut frame = Frame::new(self, program).await?;
        for (variable, row) in [firing.new, firing.old].into_iter().enumerate() {
            // A row that there is none of is NULL, and so are its fields.
            frame.slots[variable].shape = Some(Arc::clone(&shape));
            if let Some(row) = row {
                let value = Value::Record(Record { values: row.to_vec(), row_type: Arc::clone(&shape) });
                frame.set(variable, Typed { value, ty: DataType::RECORD })?;
            }
        }
        let trigger = firing.trigger;
        let arguments = trigger.arguments.iter().map(|argument| Value::text(argument.as_str())).collect();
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
            Value::Array(Box::new(Array { element: DataType::TEXT, values: arguments })),
        ];
        for (slot, value) in frame.slots[2..].iter_mut().zip(told) {
            slot.value = value;
        }
        let returning = Returning {
            ty: DataType::RECORD,
            set: false,
            shape: Some(shape),
            outputs: Vec::new(),
            is_procedure: false,
        };
        match frame.call(&returning).await?.pop() {
            Some(Value::Record(row)) => Ok(Some(row.values)),
            _ => Ok(None),
        }
    }
}
