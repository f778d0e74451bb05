//! Loops.

use std::sync::Arc;

use super::{
    block::{Flow, Returning},
    frame::{Frame, Typed, shape_of},
};
use crate::{
    error::{Result, SqlError, SqlState},
    plpgsql::{
        Sql,
        syntax::{Loop, LoopKind, Target},
    },
    types::{DataType, Row, RowType, Value},
};

impl Frame<'_> {
    pub async fn repeat(&mut self, repeated: &Loop, returning: &Returning) -> Result<Flow> {
        match &repeated.kind {
            LoopKind::Endless => loop {
                if let Some(flow) = self.once(repeated, returning).await? {
                    return Ok(flow);
                }
            },
            LoopKind::While(condition) => {
                while self.condition(condition).await? {
                    if let Some(flow) = self.once(repeated, returning).await? {
                        return Ok(flow);
                    }
                }
                Ok(Flow::Next)
            }
            LoopKind::Integers { variable, from, to, by, reverse } => {
                let by = match by {
                    Some(by) => self.bound(by, "BY value").await?,
                    None => 1,
                };
                let (from, to) = (self.bound(from, "lower bound").await?, self.bound(to, "upper bound").await?);
                if by <= 0 {
                    let message = "BY value of FOR loop must be greater than zero";
                    return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
                }
                let by = if *reverse { -by } else { by };
                self.count(repeated, returning, *variable, (from, to, by)).await
            }
            LoopKind::Rows { targets, query } => {
                let ran = self.query(query).await?;
                let shape = shape_of(&ran.columns);
                self.over_rows(repeated, returning, targets, ran.rows, &shape).await
            }
            LoopKind::Cursor { variable, cursor, arguments } => {
                self.open_bound(*cursor, arguments).await?;
                self.pin(*cursor)?;

                let target = Target {
                    variable: *variable,
                    field: None,
                    subscripts: Vec::new(),
                    is_slice: false,
                    subfields: Vec::new(),
                };
                let (mut flow, mut found) = (None, false);
                while flow.is_none() && self.next_row(*cursor, &target).await? {
                    (flow, found) = (self.once(repeated, returning).await?, true);
                }
                self.close(*cursor)?;
                self.found(found)?;
                Ok(flow.unwrap_or(Flow::Next))
            }
            LoopKind::Items { targets, slice, array } => {
                self.over_items(repeated, returning, targets, *slice, array).await
            }
        }
    }

    /// One turn; how to go on where the loop ends with it.
    async fn once(&mut self, repeated: &Loop, returning: &Returning) -> Result<Option<Flow>> {
        self.step().await?;
        Ok(match self.statements(&repeated.body, returning).await? {
            Flow::Next => None,
            Flow::Leave(label, repeats) if label.is_none() || label == repeated.label => {
                if repeats {
                    None
                } else {
                    Some(Flow::Next)
                }
            }
            flow => Some(flow),
        })
    }

    async fn bound(&mut self, sql: &Sql, what: &str) -> Result<i32> {
        match self.value_as(sql, DataType::INT4).await? {
            Value::Int4(bound) => Ok(bound),
            _ => {
                let message = format!("{what} of FOR loop cannot be null");
                Err(SqlError::new(SqlState("22004"), message))
            }
        }
    }

    async fn count(
        &mut self,
        repeated: &Loop,
        returning: &Returning,
        variable: usize,
        (from, to, by): (i32, i32, i32),
    ) -> Result<Flow> {
        let mut next = Some(from);
        let mut found = false;
        while let Some(value) = next.filter(|value| if by > 0 { *value <= to } else { *value >= to }) {
            found = true;
            self.slots[variable].value = Value::Int4(value);
            if let Some(flow) = self.once(repeated, returning).await? {
                self.found(true)?;
                return Ok(flow);
            }
            next = value.checked_add(by);
        }
        self.found(found)?;
        Ok(Flow::Next)
    }

    async fn over_rows(
        &mut self,
        repeated: &Loop,
        returning: &Returning,
        targets: &[Target],
        rows: Vec<Row>,
        shape: &Arc<RowType>,
    ) -> Result<Flow> {
        let found = !rows.is_empty();
        if !found {
            self.assign_row(targets, None, shape).await?;
        }
        for row in rows {
            self.assign_row(targets, Some(row), shape).await?;
            if let Some(flow) = self.once(repeated, returning).await? {
                self.found(true)?;
                return Ok(flow);
            }
        }
        self.found(found)?;
        Ok(Flow::Next)
    }

    async fn over_items(
        &mut self,
        repeated: &Loop,
        returning: &Returning,
        targets: &[Target],
        slice: u32,
        array: &Sql,
    ) -> Result<Flow> {
        let typed = self.value(array).await?;
        let items = match typed.value {
            Value::Array(array) if slice == 0 => {
                let element = array.element;
                let items: Vec<Value> = array.items().cloned().collect();
                (items, element)
            }
            Value::Array(array) => {
                let dimensions = array.dimensions().len();
                let outer = dimensions.checked_sub(slice as usize).ok_or_else(|| {
                    SqlError::new(
                        SqlState("2202E"),
                        format!("slice dimension ({slice}) is out of the valid range 0..{dimensions}"),
                    )
                })?;
                let parts =
                    |value| if let Value::Array(array) = value { array.into_inner().values } else { Vec::new() };
                (
                    (0..outer)
                        .fold(vec![Value::Array(array)], |slices, _| slices.into_iter().flat_map(parts).collect()),
                    typed.ty,
                )
            }
            Value::Null => return Err(SqlError::new(SqlState("22004"), "FOREACH expression must not be null")),
            _ => {
                let message = format!("FOREACH expression must yield an array, not type {}", typed.ty);
                return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
            }
        };
        let (items, ty) = items;
        let found = !items.is_empty();
        for value in items {
            match (targets, value) {
                ([target], value) => self.assign(target, Typed { value, ty }).await?,
                (targets, Value::Record(record)) => {
                    let types = record.fields(ty.element().unwrap_or(ty), self.eval.format()).types();
                    for ((target, value), ty) in targets.iter().zip(record.values).zip(types) {
                        self.assign(target, Typed { value, ty }).await?;
                    }
                }
                _ => return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, "FOREACH needs one variable")),
            }
            if let Some(flow) = self.once(repeated, returning).await? {
                self.found(true)?;
                return Ok(flow);
            }
        }
        self.found(found)?;
        Ok(Flow::Next)
    }
}
