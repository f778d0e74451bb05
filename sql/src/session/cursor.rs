//! Cursors: DECLARE, FETCH, MOVE, CLOSE. A plain cursor runs as far as it is asked. The rows of one with SCROLL or WITH HOLD are computed
//! at once and kept, in a temporary file beyond `work_mem`; so are those of a plain one, anew, when it first goes backward.

use std::{pin::pin, sync::Arc};

use sqlparser::ast::{self, FetchDirection, Statement as Ast};
use txn::Stamp;

use super::{
    Formats, Portal, Session, Statement, Step,
    control::require_block,
    named::synthetic,
    portal::{Planned, Run},
    prepare::prepare_statement,
    run::{Advance, advance_plan, begin_running, start_plan},
    state::failed_block,
    suspended::finish_portals_on,
    transcript::Request,
};
use crate::{
    error::{Result, SqlError, SqlState},
    exec::{IndexedRows, Reservation, Spool},
    names::fold,
    parse::{Body, Motion, OwnStatement},
    plan::{OutputColumn, Writing},
    types::{Row, row_bytes},
};

/// Rows that are computed at a time.
const ROWS_AT_ONCE: usize = 1000;

pub(super) struct NamedCursor {
    pub portal: Portal,
    /// The statement that declared it, and when that was, in microseconds since 2000.
    pub text: Arc<str>,
    pub declared_at: i64,
    /// The number of savepoints at that time.
    pub depth: usize,
    pub holds: bool,
    /// Those of Describe and Execute, and whether FETCH in the simple protocol gives binary values.
    pub formats: Formats,
    pub is_binary: bool,
    scrolls: bool,
    /// How to begin again, where the declaration leaves open whether it scrolls and the rows would be the same.
    origin: Option<Origin>,
    kept: Option<Kept>,
    /// The current row, from 1; 0 is before the first.
    position: i64,
    /// The hidden columns of that row (`bind::identify_rows`).
    pub current: Option<Row>,
    /// A loop of PL/pgSQL runs over it, and goes on when its body ends the transaction.
    pub is_pinned: bool,
    /// Its query has failed, and rows may have been lost with that.
    is_failed: bool,
}

impl NamedCursor {
    /// A cursor that goes on from where the portal is, and only forward.
    pub fn new(mut portal: Portal, text: Arc<str>, declared_at: i64, depth: usize) -> NamedCursor {
        let (mut position, mut kept) = (portal.position as i64, None);
        match std::mem::replace(&mut portal.run, Run::Done) {
            Run::Computed(rest) => {
                let (rows, left) = rest.into_rows();
                kept = Some(Kept::behind(position - left.start as i64, (rows, left.end)));
            }
            Run::Done => position += 1,
            run => portal.run = run,
        }
        NamedCursor {
            portal,
            text,
            declared_at,
            depth,
            holds: false,
            formats: Formats::text(),
            is_binary: false,
            scrolls: false,
            origin: None,
            kept,
            position,
            current: None,
            is_pinned: false,
            is_failed: false,
        }
    }

    pub fn may_scroll(&self) -> bool {
        self.scrolls || self.origin.is_some()
    }

    /// OIDs of the relations that the cursor is still reading.
    pub fn relations(&self) -> &[u32] {
        match &self.portal.run {
            Run::Rows(running) => &running.planned.relations,
            _ => &[],
        }
    }
}

/// What a cursor has begun with.
struct Origin {
    planned: Arc<Planned>,
    /// The transaction, and when the cursor reads in it.
    serial: u64,
    stamp: Stamp,
}

/// Rows that were computed before they were fetched.
struct Kept {
    rows: IndexedRows,
    /// The number of rows before them, and that of all rows.
    skipped: i64,
    len: i64,
}

impl Kept {
    fn behind(skipped: i64, (rows, count): (IndexedRows, usize)) -> Kept {
        Kept { rows, skipped, len: skipped + count as i64 }
    }
}

/// The rows that a cursor has passed.
pub(super) struct Fetched {
    /// Empty for MOVE.
    pub rows: Vec<Row>,
    pub count: usize,
    /// `None`: rows are only counted.
    memory: Option<Reservation>,
    /// The number of visible columns, and the hidden ones of the last row.
    width: usize,
    hidden: Option<Row>,
}

impl Fetched {
    fn add(&mut self, mut row: Row) -> Result<()> {
        self.hidden = Some(row.split_off(self.width.min(row.len())));
        self.count += 1;
        if let Some(memory) = &mut self.memory {
            memory.add_bytes(row_bytes(&row))?;
            self.rows.push(row);
        }
        Ok(())
    }
}

/// FETCH and MOVE.
pub(super) async fn go_to(session: &mut Session, portal: &mut Portal, place: Place<'_>) -> Result<Advance> {
    portal.run = Run::Done;
    let Fetched { rows, count, .. } = fetch(session, &place.name(), Motion::of(place.direction), !place.moves).await?;
    Ok(Advance::Finished(rows, format!("{} {count}", if place.moves { "MOVE" } else { "FETCH" })))
}

/// Execute of the protocol with the name of a cursor: at most `max_rows` rows (0: all).
pub(super) async fn execute_cursor(session: &mut Session, name: &str, max_rows: usize) -> Result<Advance> {
    let wanted = i64::try_from(max_rows).ok().filter(|rows| *rows > 0).unwrap_or(i64::MAX);
    let Fetched { rows, count, .. } = fetch(session, name, Motion::Over(wanted), true).await?;
    Ok(match count as i64 == wanted {
        true => Advance::Step(Step::Suspended(rows)),
        false => Advance::Finished(rows, format!("SELECT {count}")),
    })
}

/// DECLARE, whose parameters are those of its query.
pub(super) async fn declare(
    session: &mut Session,
    portal: &mut Portal,
    statements: &[ast::Declare],
) -> Result<Advance> {
    portal.run = Run::Done;
    let (declare, name, query) = declared(statements)?;
    let holds = declare.hold == Some(true);
    if !holds {
        require_block(session, &portal.prepared.statement, "DECLARE CURSOR")?;
    }
    check_name_is_free(session, &name)?;
    let prepared = prepare_statement(session, &query, &portal.prepared.parameters).await?;
    let mut running = Portal::new(Arc::clone(&prepared), Arc::clone(&portal.parameters));
    start_plan(session, &mut running, &prepared, Arc::clone(&portal.parameters)).await?;
    let text = Arc::clone(&portal.prepared.statement.text);
    open_cursor(session, name, running, text, (holds, declare.scroll)).await?.is_binary = declare.binary == Some(true);
    Ok(Advance::Finished(Vec::new(), "DECLARE CURSOR".to_owned()))
}

/// Gives a running portal a name. PostgreSQL computes a cursor WITH HOLD at the commit; its rows are the same now.
pub(super) async fn open_cursor(
    session: &mut Session,
    name: String,
    mut portal: Portal,
    text: Arc<str>,
    (holds, scroll): (bool, Option<bool>),
) -> Result<&mut NamedCursor> {
    let scrolls = scroll.unwrap_or(holds);
    let kept = if holds || scrolls { Some(Kept::behind(0, remaining_rows(session, &mut portal).await?)) } else { None };
    let origin = match &portal.run {
        Run::Rows(running) if scroll.is_none() && running.planned.statement.writes(Writing::Any).is_none() => {
            Some(Origin { planned: Arc::clone(&running.planned), serial: running.serial, stamp: running.stamp })
        }
        _ => None,
    };
    let declared_at = session.now_micros();
    let transaction = session.transaction().ok_or_else(failed_block)?;
    let depth = transaction.savepoints.len();
    let cursor = NamedCursor::new(portal, text, declared_at, depth);
    let cursor = NamedCursor { holds, scrolls, origin, kept, position: 0, ..cursor };
    Ok(transaction.cursors.entry(name).or_insert(cursor))
}

/// Computes the remaining rows of the cursors that read one of `relations`, before a statement writes there. A cursor must not see
/// what its transaction writes after it was opened.
pub(super) async fn finish_cursors_on(session: &mut Session, relations: &[u32]) -> Result<()> {
    finish_portals_on(session, relations).await?;
    for cursor in session.transaction().ok_or_else(failed_block)?.cursors.values_mut() {
        cursor.origin.take_if(|origin| origin.planned.relations.iter().any(|oid| relations.contains(oid)));
    }
    loop {
        let transaction = session.transaction().ok_or_else(failed_block)?;
        let reads = |cursor: &NamedCursor| cursor.relations().iter().any(|oid| relations.contains(oid));
        let name = transaction.cursors.iter().find(|(_, cursor)| reads(cursor)).map(|(name, _)| name.clone());
        let Some((name, mut cursor)) = name.and_then(|name| transaction.cursors.remove_entry(&name)) else {
            return Ok(());
        };
        cursor.kept = Some(Kept::behind(cursor.position, rows_before_change(session, &mut cursor.portal).await?));
        session.transaction().ok_or_else(failed_block)?.cursors.insert(name, cursor);
    }
}

/// Removes and returns the pinned cursors with their remaining rows computed, for the transaction that follows this one.
pub(super) async fn take_pinned(session: &mut Session) -> Result<Vec<(String, NamedCursor)>> {
    let cursors = &mut session.transaction().ok_or_else(failed_block)?.cursors;
    let mut pinned: Vec<_> = cursors.extract_if(.., |_, cursor| cursor.is_pinned).collect();
    for (_, cursor) in pinned.iter_mut().filter(|(_, cursor)| cursor.kept.is_none()) {
        cursor.kept = Some(Kept::behind(cursor.position, remaining_rows(session, &mut cursor.portal).await?));
        cursor.origin = None;
    }
    Ok(pinned)
}

/// Returns the remaining rows of a portal and their number, for the sake of the statement that is about to write.
pub(super) async fn rows_before_change(session: &mut Session, portal: &mut Portal) -> Result<(IndexedRows, usize)> {
    session.indelible += 1;
    let once = || Request::Once("a change under an open cursor");
    if !session.transaction().ok_or_else(failed_block)?.transcript.is_settled() {
        // The reads below cannot be kept without the unfinished requests before them: this rules a repetition out.
        session.ask(once);
    }
    // The time of the statement that writes is drawn first, so that the cursor keeps its own.
    session.transaction().ok_or_else(failed_block)?.txn.stamp().await?;
    let rows = remaining_rows(session, portal).await?;
    // The rows outlive an attempt that fails in the statement that writes, so the next attempt must read the same.
    session.settle();
    session.ask(once);
    Ok(rows)
}

async fn remaining_rows(session: &mut Session, portal: &mut Portal) -> Result<(IndexedRows, usize)> {
    let mut rows = Spool::new(Reservation::in_workspace(&session.database.memory, 0, session.workspace()));
    let mut count = 0;
    while !matches!(portal.run, Run::Done) {
        for row in some_rows(session, portal, ROWS_AT_ONCE).await? {
            rows.push(row).await?;
            count += 1;
        }
    }
    Ok((IndexedRows::of(rows).await?, count))
}

/// Makes a plain cursor one that scrolls: its query is run again, at the same time as before. Fails with 55000 where it cannot be.
async fn make_scrollable(session: &mut Session, cursor: &mut NamedCursor) -> Result<()> {
    let origin = cursor.origin.take().ok_or_else(|| {
        SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward")
            .hint("Declare it with SCROLL option to enable backward scan.")
    })?;
    session.indelible += 1;
    session.ask(|| Request::Once("a cursor that goes backward"));
    let portal = &mut cursor.portal;
    let parameters = Arc::clone(&portal.parameters);
    let mut running = begin_running(session, origin.planned, parameters, &portal.prepared.parameters, None).await?;
    if running.serial == origin.serial {
        running.stamp = origin.stamp;
    }
    portal.run = Run::Rows(Box::new(running));
    (cursor.kept, cursor.scrolls) = (Some(Kept::behind(0, remaining_rows(session, portal).await?)), true);
    Ok(())
}

async fn some_rows(session: &mut Session, portal: &mut Portal, count: usize) -> Result<Vec<Row>> {
    match advance_plan(session, portal, count).await? {
        Advance::Finished(rows, _) | Advance::Step(Step::Rows(rows) | Step::Suspended(rows)) => Ok(rows),
        Advance::Step(_) => Err(SqlError::internal("a cursor gave something else than rows")),
    }
}

pub(super) async fn fetch(session: &mut Session, name: &str, motion: Motion, wants_rows: bool) -> Result<Fetched> {
    let own = session.transaction().and_then(|transaction| transaction.cursors.remove(name));
    let is_own = own.is_some();
    let Some(mut cursor) = own.or_else(|| session.resources.held.remove(name)) else {
        return Err(match session.resources.portals.contains(name) {
            true => SqlError::unsupported("FETCH or MOVE in a function with a portal of the protocol"),
            false => no_cursor(name),
        });
    };
    let memory = Reservation::new(&session.database.memory, session.database.options.statement_memory_bytes_max);
    let width = cursor.portal.prepared.columns.as_ref().map_or(0, Vec::len);
    let mut fetched = Fetched { width, hidden: None, rows: Vec::new(), count: 0, memory: wants_rows.then_some(memory) };
    let moved = match cursor.is_failed {
        true => {
            Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("portal \"{name}\" cannot be run")))
        }
        false => move_cursor(session, &mut cursor, motion, &mut fetched).await,
    };
    cursor.is_failed |= is_own && moved.as_ref().is_err_and(|error| !error.fields().retryable);
    // Also after an error: the statement may be repeated.
    if !is_own {
        session.resources.held.insert(name.to_owned(), cursor);
    } else if let Some(transaction) = session.transaction() {
        transaction.cursors.insert(name.to_owned(), cursor);
    }
    moved.map(|()| fetched)
}

async fn move_cursor(
    session: &mut Session,
    cursor: &mut NamedCursor,
    motion: Motion,
    fetched: &mut Fetched,
) -> Result<()> {
    let positions =
        |cursor: &NamedCursor| motion.positions(cursor.position, cursor.kept.as_ref().map_or(0, |kept| kept.len));
    let (first, last) = positions(cursor);
    let stays_at_start = (last, cursor.position) == (0, 0);
    let goes_back = matches!(motion, Motion::Absolute(..0)) || first <= cursor.position && !stays_at_start;
    if goes_back && !cursor.scrolls {
        Box::pin(make_scrollable(session, cursor)).await?;
    }
    let (first, last) = positions(cursor);
    let Some(Kept { rows, skipped, len }) = &mut cursor.kept else {
        let had_ended = matches!(cursor.portal.run, Run::Done);
        while cursor.position < last && !matches!(cursor.portal.run, Run::Done) {
            for row in
                some_rows(session, &mut cursor.portal, ROWS_AT_ONCE.min((last - cursor.position) as usize)).await?
            {
                cursor.position += 1;
                if cursor.position >= first {
                    fetched.add(row)?;
                }
            }
        }
        cursor.current = fetched.hidden.take().filter(|_| cursor.position == last);
        // The place behind the last row.
        cursor.position += i64::from(!had_ended && matches!(cursor.portal.run, Run::Done));
        return Ok(());
    };
    let limits = session.limits();
    let (low, high) = (first.min(last).max(*skipped + 1), first.max(last).min(*len));
    let taking = async {
        for position in (low..=high).map(|position| if first <= last { position } else { low + high - position }) {
            fetched.add(rows.get((position - *skipped) as usize - 1).await?.clone())?;
        }
        Ok(())
    };
    limits.guard(pin!(taking)).await?;
    cursor.position = last.clamp(0, *len + 1);
    cursor.current = fetched.hidden.take().filter(|_| (1..=*len).contains(&last));
    // Rows that were kept are not computed again.
    session.indelible += 1;
    Ok(())
}

/// The cursor of this name, also in a failed block that a savepoint may bring back.
pub(super) fn find<'s>(session: &'s Session, name: &str) -> Option<&'s NamedCursor> {
    let own = session.state.transaction().and_then(|transaction| transaction.cursors.get(name));
    own.or_else(|| session.resources.held.get(name))
}

/// The columns of a cursor or a portal.
pub(super) fn cursor_columns(session: &Session, name: &str) -> Result<Option<Vec<OutputColumn>>> {
    let of_portal = || session.resources.portals.get(name)?.prepared.as_ref();
    let prepared = find(session, name).map(|cursor| &cursor.portal.prepared).or_else(of_portal);
    prepared.map(|prepared| prepared.columns.clone()).ok_or_else(|| no_cursor(name))
}

pub(super) fn is_name_taken(session: &Session, name: &str) -> bool {
    find(session, name).is_some() || session.resources.portals.contains(name)
}

/// Fails with 42P03 if a cursor or a portal has this name.
pub(super) fn check_name_is_free(session: &Session, name: &str) -> Result<()> {
    match is_name_taken(session, name) {
        true => Err(SqlError::new(SqlState("42P03"), format!("cursor \"{name}\" already exists"))),
        false => Ok(()),
    }
}

/// Closes a cursor or a portal. Returns false if there is none of this name.
pub(super) fn close_named(session: &mut Session, name: &str) -> bool {
    let own = session.state.transaction_mut().and_then(|transaction| transaction.cursors.remove(name));
    own.or_else(|| session.resources.held.remove(name)).is_some() || session.resources.portals.remove(name)
}

pub(super) fn close_cursor(session: &mut Session, cursor: &ast::CloseCursor) -> Result<String> {
    match cursor {
        ast::CloseCursor::All => {
            if let Some(transaction) = session.transaction() {
                transaction.cursors.clear();
            }
            session.resources.held.clear();
            session.resources.portals.close_others();
            Ok("CLOSE CURSOR ALL".to_owned())
        }
        ast::CloseCursor::Specific { name } => {
            let name = fold(name);
            close_named(session, &name).then(|| "CLOSE CURSOR".to_owned()).ok_or_else(|| no_cursor(&name))
        }
    }
}

/// The one declaration of a DECLARE, with its name and its query.
pub(super) fn declared(statements: &[ast::Declare]) -> Result<(&ast::Declare, String, Statement)> {
    match statements {
        [declare @ ast::Declare { for_query: Some(query), names, .. }] if names.len() == 1 => {
            let query = synthetic(&Ast::Query(query.clone()));
            Ok((declare, fold(&names[0]), if declare.hold == Some(true) { query } else { query.for_cursor() }))
        }
        _ => Err(SqlError::unsupported("this form of DECLARE")),
    }
}

/// Where FETCH or MOVE takes a cursor.
pub(super) struct Place<'s> {
    name: &'s ast::Ident,
    direction: &'s FetchDirection,
    moves: bool,
}

impl Place<'_> {
    pub(super) fn name(&self) -> String {
        fold(self.name)
    }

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

fn no_cursor(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}
