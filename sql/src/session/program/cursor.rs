//! Cursors: the session's own, so that a function can leave one open for its caller and for the client.

use std::sync::Arc;

use super::{
    frame::{Frame, Typed, Use, shape_of},
    inner::{Inner, begin_within, call_of, has_plan, open_within, plan_dynamic, statements},
};
use crate::{
    error::{Result, SqlError, SqlState},
    parse::Motion,
    plpgsql::syntax::{Argument, Destination, Direction, Query, Source, Target, Type},
    session::{
        Portal, Prepared,
        cursor::{Fetched, close_named, cursor_columns, fetch, is_name_taken, open_cursor},
        state::failed_block,
    },
    types::{DataType, Value, to_text},
};

impl Frame<'_> {
    pub async fn open(&mut self, cursor: usize, source: &Source, scrolls: Option<bool>) -> Result<()> {
        match source {
            Source::Bound(arguments) => self.open_bound(cursor, arguments).await,
            Source::Query(Query::Static(query)) => {
                let inner = self.plan(query, Use::Cursor).await.map_err(|error| error.in_query(&query.text))?;
                begin_within(self.session)?;
                let parameters = self.parameters(&inner);
                let portal = open_within(self.session, &inner, parameters).await?;
                self.keep(cursor, portal, &inner, scrolls).await
            }
            Source::Query(Query::Dynamic { text, using }) => {
                let (text, given) = self.made_up(text, using).await?;
                let Some(statement) = statements(&text)?.pop().filter(has_plan) else {
                    return Err(SqlError::new(SqlState::INVALID_CURSOR_NAME, "cannot open this statement as cursor"));
                };
                let inner = plan_dynamic(self.session, &statement.for_cursor(), &given).await?;
                begin_within(self.session)?;
                let portal = open_within(self.session, &inner, given.values).await?;
                self.keep(cursor, portal, &inner, scrolls).await
            }
        }
    }

    /// Opens a cursor with the query that it was declared with.
    pub async fn open_bound(&mut self, cursor: usize, arguments: &[Argument]) -> Result<()> {
        let program = Arc::clone(&self.program);
        let variables = &program.function()?.variables;
        let Type::Cursor(Some(bound)) = &variables[cursor].ty else {
            return Err(SqlError::internal("a cursor without a query"));
        };
        let name = &variables[cursor].name;
        if arguments.len() != bound.parameters.len() {
            let message = match bound.parameters.len() {
                0 => format!("cursor \"{name}\" has no arguments"),
                _ => format!("not enough arguments for cursor \"{name}\""),
            };
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        let mut given = Vec::new();
        for (at, argument) in arguments.iter().enumerate() {
            let named = |parameter: &&usize| variables[**parameter].name == argument.name;
            let parameter = match argument.name.is_empty() {
                true => bound.parameters.get(at),
                false => bound.parameters.iter().find(named),
            };
            let parameter = *parameter.ok_or_else(|| {
                let message = format!("cursor \"{name}\" has no argument named \"{}\"", argument.name);
                SqlError::new(SqlState::SYNTAX_ERROR, message)
            })?;
            if given.contains(&parameter) {
                let parameter = &variables[parameter].name;
                let message =
                    format!("value for parameter \"{parameter}\" of cursor \"{name}\" specified more than once");
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
            }
            given.push(parameter);
            let value = self.value(&argument.value).await?;
            self.set(parameter, value).await?;
        }
        if self.slots[cursor].value.is_null() {
            self.give_name(cursor, name).await?;
        }
        let inner = self.plan(&bound.query, Use::Cursor).await.map_err(|error| error.in_query(&bound.query.text))?;
        begin_within(self.session)?;
        let parameters = self.parameters(&inner);
        let portal = open_within(self.session, &inner, parameters).await?;
        self.keep(cursor, portal, &inner, bound.scrolls).await
    }

    /// Makes a portal one of the session's cursors, under the name that the variable has, or a new one.
    async fn keep(&mut self, cursor: usize, mut portal: Portal, inner: &Inner, scrolls: Option<bool>) -> Result<()> {
        if call_of(&inner.prepared.statement).is_some() {
            return Err(SqlError::new(SqlState("42P11"), "cannot open CALL query as cursor"));
        }
        // Whoever fetches must know the columns.
        let bare = Prepared::bare(&inner.prepared.statement);
        portal.prepared = Arc::new(Prepared { columns: inner.columns.clone(), ..bare });
        let text = Arc::clone(&inner.prepared.statement.text);
        let name = match self.given_name(cursor) {
            Some(name) => name,
            None => {
                self.session.programs.unnamed_cursors += 1;
                format!("<unnamed portal {}>", self.session.programs.unnamed_cursors)
            }
        };
        if is_name_taken(self.session, &name) {
            return Err(SqlError::new(SqlState("42P03"), format!("cursor \"{name}\" already in use")));
        }
        open_cursor(self.session, name.clone(), portal, text, (false, scrolls)).await?;
        self.give_name(cursor, &name).await
    }

    async fn give_name(&mut self, cursor: usize, name: &str) -> Result<()> {
        self.set(cursor, Typed { value: Value::text(name), ty: DataType::TEXT }).await
    }

    fn given_name(&self, cursor: usize) -> Option<String> {
        let slot = &self.slots[cursor];
        (!slot.value.is_null()).then(|| to_text(&slot.value, slot.ty, self.eval.format()))
    }

    fn name(&self, cursor: usize) -> Result<String> {
        match self.given_name(cursor) {
            Some(name) => Ok(name),
            None => {
                let name = &self.program.function()?.variables[cursor].name;
                Err(SqlError::new(SqlState("22004"), format!("cursor variable \"{name}\" is null")))
            }
        }
    }

    pub async fn fetch(&mut self, cursor: usize, direction: &Direction, into: Option<&Destination>) -> Result<()> {
        let motion = match direction {
            Direction::Fixed(motion) => *motion,
            Direction::Counted(motion, count) => match self.value_as(count, DataType::INT4).await? {
                Value::Int4(count) => motion(count.into()),
                _ => return Err(SqlError::new(SqlState("22004"), "relative or absolute cursor position is null")),
            },
        };
        let name = self.name(cursor)?;
        let shape = shape_of(&cursor_columns(self.session, &name)?.unwrap_or_default());
        let Fetched { rows, count, .. } = fetch(self.session, &name, motion, into.is_some()).await?;
        self.row_count = count as i64;
        self.found(count > 0)?;
        match into {
            Some(into) => self.assign_row(&into.targets, rows.into_iter().next(), &shape).await,
            None => Ok(()),
        }
    }

    /// Keeps an open cursor over the end of the transaction, for the loop that runs over it.
    pub fn pin(&mut self, cursor: usize) -> Result<()> {
        let name = self.name(cursor)?;
        let cursors = &mut self.session.transaction().ok_or_else(failed_block)?.cursors;
        cursors.get_mut(&name).into_iter().for_each(|cursor| cursor.is_pinned = true);
        Ok(())
    }

    /// Moves a cursor to its next row and assigns that. Returns false at the end.
    pub async fn next_row(&mut self, cursor: usize, target: &Target) -> Result<bool> {
        let name = self.name(cursor)?;
        let shape = shape_of(&cursor_columns(self.session, &name)?.unwrap_or_default());
        let Some(row) = fetch(self.session, &name, Motion::Over(1), true).await?.rows.pop() else { return Ok(false) };
        self.assign_row(std::slice::from_ref(target), Some(row), &shape).await.map(|()| true)
    }

    pub fn close(&mut self, cursor: usize) -> Result<()> {
        let name = self.name(cursor)?;
        match close_named(self.session, &name) {
            true => Ok(()),
            false => Err(SqlError::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))),
        }
    }
}
