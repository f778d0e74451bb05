//! Named statements (PREPARE, EXECUTE, DEALLOCATE) and cursors (DECLARE, FETCH, CLOSE).

use std::{pin::pin, sync::Arc};

use sqlparser::ast::{self, FetchDirection, Statement as Ast};

use super::{
    Portal, Prepared, Session, Statement, Step, fold,
    portal::Run,
    prepare::failed_block,
    run::Advance,
    state::{NamedCursor, State},
    utility::object_name,
};
use crate::{
    bind,
    error::{Result, SqlError, SqlState},
    exec::{Reservation, Spool, Spooled},
    parse::{Body, OwnStatement, Parsed},
    plan::OutputColumn,
    types::{DataType, Row, Value, row_bytes},
};

/// Rows of a cursor WITH HOLD that are computed at a time.
const HELD_AT_ONCE: usize = 1000;

impl Session {
    /// PREPARE: binds the statement within the current transaction.
    pub(super) async fn prepare_named(
        &mut self,
        name: &ast::Ident,
        text: &Arc<str>,
        types: &[ast::DataType],
        statement: &Ast,
    ) -> Result<Advance> {
        let name = fold(name);
        if self.named.contains_key(&name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(SqlError::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        if !bind::is_plannable(statement) {
            return Err(SqlError::unsupported("PREPARE of this kind of statement"));
        }
        let snapshot = self.snapshot().await?;
        let (_, catalog) = self.view(&snapshot)?;
        let types = types
            .iter()
            .map(|ty| bind::data_type(ty, &catalog).map(|(ty, _)| ty))
            .collect::<Result<Vec<DataType>>>()?;
        let statement = synthetic(statement);
        let prepared = self.prepare_statement(&statement, &types).await?;
        self.indelible += 1;
        self.list(&name, text, &prepared, true);
        self.named.insert(name, prepared);
        Ok(Advance::Finished(Vec::new(), "PREPARE".to_owned()))
    }

    pub(super) fn named_statement(&self, name: &ast::ObjectName) -> Result<Arc<Prepared>> {
        let (_, name) = object_name(name)?;
        self.named.get(&name).cloned().ok_or_else(|| no_statement(&name))
    }

    /// EXECUTE: the portal becomes one of the named statement.
    pub(super) async fn execute_named(
        &mut self,
        portal: &mut Portal,
        syntax: &Ast,
        max_rows: usize,
    ) -> Result<Advance> {
        let Ast::Execute { name: Some(name), parameters, .. } = syntax else {
            return Err(SqlError::unsupported("EXECUTE without a name"));
        };
        let prepared = self.named_statement(name)?;
        if parameters.len() != prepared.parameters.len() {
            let (_, name) = object_name(name)?;
            let message = format!("wrong number of parameters for prepared statement \"{name}\"");
            let detail = format!("Expected {} parameters but got {}.", prepared.parameters.len(), parameters.len());
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).detail(detail));
        }
        let snapshot = self.snapshot().await?;
        let (_, catalog) = self.view(&snapshot)?;
        let context = self.environment().await?.eval;
        let values = parameters
            .iter()
            .zip(&prepared.parameters)
            .map(|(expr, ty)| {
                let bound = bind::bind_expression(&expr.to_string(), None, Some((*ty, -1)), &catalog)?;
                bound.eval(&[], &context)
            })
            .collect::<Result<Vec<Value>>>()?;
        self.start_plan(portal, &prepared, values.into()).await?;
        self.advance(portal, max_rows).await
    }

    pub(super) fn deallocate(&mut self, name: &ast::Ident) -> Result<String> {
        let folded = fold(name);
        self.indelible += 1;
        if name.quote_style.is_none() && folded == "all" {
            self.named.clear();
            self.listed.lock().clear();
            return Ok("DEALLOCATE ALL".to_owned());
        }
        self.named.remove(&folded).ok_or_else(|| no_statement(&folded))?;
        self.listed.lock().remove(&folded);
        Ok("DEALLOCATE".to_owned())
    }

    /// FETCH and MOVE.
    pub(super) async fn go_to(&mut self, portal: &mut Portal, place: Place<'_>) -> Result<Advance> {
        portal.run = Run::Done;
        let (name, mut left) = (fold(place.name), count_to(place.direction)?);
        if !place.moves {
            let rows = self.fetch(&name, left).await?;
            let tag = format!("FETCH {}", rows.len());
            return Ok(Advance::Finished(rows, tag));
        }
        let mut passed = 0;
        while left > 0 {
            let rows = self.fetch(&name, left.min(HELD_AT_ONCE)).await?.len();
            passed += rows;
            left = if rows == 0 { 0 } else { left - rows };
        }
        Ok(Advance::Finished(Vec::new(), format!("MOVE {passed}")))
    }

    pub(super) async fn declare_all(&mut self, portal: &mut Portal, statements: &[ast::Declare]) -> Result<Advance> {
        portal.run = Run::Done;
        let text = Arc::clone(&portal.prepared.statement.text);
        for declare in statements {
            self.declare(declare, &text).await?;
        }
        Ok(Advance::Finished(Vec::new(), "DECLARE CURSOR".to_owned()))
    }

    async fn declare(&mut self, declare: &ast::Declare, text: &Arc<str>) -> Result<()> {
        let (Some(query), [name]) = (&declare.for_query, &declare.names[..]) else {
            return Err(SqlError::unsupported("DECLARE without a query"));
        };
        let hold = declare.hold == Some(true);
        if !hold && !matches!(self.state, State::Open(_)) {
            let message = "DECLARE CURSOR can only be used in transaction blocks";
            return Err(SqlError::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, message));
        }
        if declare.scroll == Some(true) {
            return Err(SqlError::unsupported("DECLARE SCROLL CURSOR"));
        }
        let name = fold(name);
        let is_open = self.transaction().is_some_and(|transaction| transaction.cursors.contains_key(&name));
        if is_open || self.held.contains_key(&name) {
            return Err(SqlError::new(SqlState("42P03"), format!("cursor \"{name}\" already exists")));
        }
        let statement = synthetic(&Ast::Query(query.clone()));
        let prepared = self.prepare_statement(&statement, &[]).await?;
        let mut portal = Portal::new(Arc::clone(&prepared), Arc::from([]));
        self.start_plan(&mut portal, &prepared, Arc::from([])).await?;
        let held = if hold { Some(self.all_rows(&mut portal).await?) } else { None };
        let (text, declared_at) = (Arc::clone(text), self.now_micros());
        if let Some(transaction) = self.transaction() {
            let depth = transaction.savepoints.len();
            transaction.cursors.insert(name, NamedCursor { portal, text, declared_at, held, depth });
        }
        Ok(())
    }

    /// PostgreSQL runs such a cursor at the commit; its rows are the same now.
    async fn all_rows(&mut self, portal: &mut Portal) -> Result<Spooled<Row>> {
        let mut held = Spool::new(Reservation::in_workspace(&self.database.memory, 0, self.workspace()));
        while !matches!(portal.run, Run::Done) {
            for row in self.some_rows(portal, HELD_AT_ONCE).await? {
                held.push(row).await?;
            }
        }
        held.finish().await
    }

    async fn some_rows(&mut self, portal: &mut Portal, count: usize) -> Result<Vec<Row>> {
        match self.advance(portal, count).await? {
            Advance::Finished(rows, _) | Advance::Step(Step::Rows(rows) | Step::Suspended(rows)) => Ok(rows),
            Advance::Step(_) => Err(SqlError::internal("a cursor gave something else than rows")),
        }
    }

    pub(super) async fn fetch(&mut self, name: &str, count: usize) -> Result<Vec<Row>> {
        let mut memory = Reservation::new(&self.database.memory, self.database.options.statement_memory_bytes_max);
        let canceller = self.activity.canceller.clone();
        let runtime = Arc::clone(&self.database.client.runtime);
        let timeout = self.statement_timeout();
        if let Some(held) = self.held_rows(name) {
            let taking = async {
                let mut rows = Vec::new();
                while rows.len() < count
                    && let Some(row) = held.next().await?
                {
                    memory.add_bytes(row_bytes(&row))?;
                    rows.push(row);
                }
                Ok(rows)
            };
            let rows = canceller.guard(&runtime, timeout, pin!(taking)).await?;
            // What has been taken does not come again.
            self.indelible += 1;
            return Ok(rows);
        }
        let transaction = self.transaction().ok_or_else(failed_block)?;
        let mut cursor = transaction.cursors.remove(name).ok_or_else(|| no_cursor(name))?;
        let rows = self.rows_of(&mut cursor.portal, count).await;
        // Also after an error: the statement may be repeated.
        if let Some(transaction) = self.transaction() {
            transaction.cursors.insert(name.to_owned(), cursor);
        }
        rows
    }

    async fn rows_of(&mut self, portal: &mut Portal, count: usize) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        while rows.len() < count && !matches!(portal.run, Run::Done) {
            rows.extend(self.some_rows(portal, count - rows.len()).await?);
        }
        Ok(rows)
    }

    fn held_rows(&mut self, name: &str) -> Option<&mut Spooled<Row>> {
        // Two steps, as a transaction's own cursor comes first.
        if self.transaction().is_some_and(|transaction| transaction.cursors.contains_key(name)) {
            return self.transaction()?.cursors.get_mut(name)?.held.as_mut();
        }
        self.held.get_mut(name)?.held.as_mut()
    }

    /// The columns of a cursor that DECLARE has made.
    pub fn named_cursor_columns(&mut self, name: &str) -> Result<Option<Vec<OutputColumn>>> {
        let own = self.transaction().and_then(|transaction| transaction.cursors.get(name));
        let columns = own.map(|cursor| cursor.portal.prepared.columns.clone());
        let held = || self.held.get(name).map(|cursor| cursor.portal.prepared.columns.clone());
        columns.or_else(held).ok_or_else(|| no_cursor(name))
    }

    pub(super) fn close_cursor(&mut self, cursor: &ast::CloseCursor) -> Result<String> {
        match cursor {
            ast::CloseCursor::All => {
                if let Some(transaction) = self.transaction() {
                    transaction.cursors.clear();
                }
                self.held.clear();
                Ok("CLOSE CURSOR ALL".to_owned())
            }
            ast::CloseCursor::Specific { name } => {
                let name = fold(name);
                let own = self.transaction().and_then(|transaction| transaction.cursors.remove(&name));
                let closed = own.or_else(|| self.held.remove(&name));
                closed.map(|_| "CLOSE CURSOR".to_owned()).ok_or_else(|| no_cursor(&name))
            }
        }
    }
}

/// A statement made from syntax alone: its text is printed from the tree.
fn synthetic(syntax: &Ast) -> Statement {
    let text: Arc<str> = syntax.to_string().into();
    let parsed = Parsed {
        body: Body::Sql(Box::new(syntax.clone())),
        text: Arc::clone(&text),
        source: Arc::clone(&text),
        as_of: None,
        placed: Vec::new(),
    };
    Statement { text, parsed: Arc::new(parsed), _memory: None }
}

/// Where FETCH or MOVE takes a cursor.
pub(super) struct Place<'s> {
    name: &'s ast::Ident,
    direction: &'s FetchDirection,
    moves: bool,
}

impl Place<'_> {
    pub(super) fn of(body: &Body) -> Option<Place<'_>> {
        match body {
            Body::Sql(syntax) => match &**syntax {
                Ast::Fetch { name, direction, .. } => Some(Place { name, direction, moves: false }),
                _ => None,
            },
            Body::Own(own) => match &**own {
                OwnStatement::Move { name, direction } => Some(Place { name, direction, moves: true }),
                _ => None,
            },
            Body::SplitAt { .. } | Body::Empty => None,
        }
    }
}

/// How many rows on a place is.
fn count_to(direction: &FetchDirection) -> Result<usize> {
    let number = |limit: &ast::ValueWithSpan| match &limit.value {
        // Beyond all rows.
        ast::Value::Number(digits, _) => digits.parse().unwrap_or(i64::MAX),
        _ => 0,
    };
    let rows = match direction {
        FetchDirection::Next | FetchDirection::Forward { limit: None } => 1,
        FetchDirection::Count { limit } | FetchDirection::Forward { limit: Some(limit) } => number(limit),
        FetchDirection::All | FetchDirection::ForwardAll => i64::MAX,
        FetchDirection::Relative { limit } if number(limit) == 1 => 1,
        _ => 0,
    };
    match usize::try_from(rows) {
        Ok(rows) if rows > 0 => Ok(rows),
        _ => Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward")
            .hint("Declare it with SCROLL option to enable backward scan.")),
    }
}

fn no_statement(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SQL_STATEMENT_NAME, format!("prepared statement \"{name}\" does not exist"))
}

fn no_cursor(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}
