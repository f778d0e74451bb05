//! Portals that the protocol's Bind has named. They share their names with cursors: FETCH or MOVE makes a cursor of such a portal, and
//! Execute fetches from a cursor. They end with their transaction, or with a return to a savepoint that is older.

use std::{collections::BTreeMap, sync::Arc};

use sqlparser::ast::Statement as Ast;

use super::{
    Formats, Portal, Prepared, Session,
    cursor::{self, NamedCursor},
    portal::Run,
    repeat::{begin_attempts, recover},
    run::start_plan,
    state::failed_block,
    suspended,
};
use crate::{
    error::{Result, SqlError, SqlState},
    parse::Body,
    views::session_objects::ListedCursor,
};

/// Limit of the portals of one session.
const PORTALS_MAX: usize = 65_536;

/// A portal with what its client has said of it.
pub struct OpenPortal {
    /// `None` for the empty statement.
    pub portal: Option<Portal>,
    pub prepared: Option<Arc<Prepared>>,
    pub formats: Formats,
    /// Its rows have all been brought: asked again, it brings none, and this tag.
    pub exhausted: Option<String>,
}

/// By name; the unnamed portal has the empty one.
#[derive(Default)]
pub(super) struct BoundPortals(BTreeMap<String, Bound>);

struct Bound {
    /// `None` while it is executed.
    open: Option<OpenPortal>,
    text: Arc<str>,
    /// Microseconds since 2000.
    bound_at: i64,
    /// The number of savepoints whose return ends it.
    depth: usize,
}

impl BoundPortals {
    pub fn get(&self, name: &str) -> Option<&OpenPortal> {
        self.0.get(name)?.open.as_ref()
    }

    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns false if there is none of this name.
    pub fn remove(&mut self, name: &str) -> bool {
        self.0.remove(name).is_some()
    }

    /// Ends all but the one that is executed.
    pub fn close_others(&mut self) {
        self.0.retain(|_, bound| bound.open.is_none());
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// RELEASE has left so many savepoints.
    pub fn release(&mut self, savepoints: usize) {
        self.0.values_mut().for_each(|bound| bound.depth = bound.depth.min(savepoints));
    }

    /// The transaction has returned to the last of so many savepoints.
    pub fn return_to(&mut self, savepoints: usize) {
        self.0.retain(|_, bound| bound.depth < savepoints);
    }

    pub fn listed(&self) -> impl Iterator<Item = ListedCursor> {
        self.0.iter().map(|(name, bound)| ListedCursor {
            name: name.clone(),
            text: Arc::clone(&bound.text),
            declared_at: bound.bound_at,
            holds: false,
            is_binary: false,
            scrolls: false,
        })
    }
}

/// The portals and cursors of a session, as the messages of the protocol name them.
pub struct Portals<'s>(pub(super) &'s mut Session);

impl Portals<'_> {
    /// Gives a portal a name. The empty name is taken from whoever has it; any other must be free (42P03).
    pub fn insert(self, name: &str, open: OpenPortal) -> Result<()> {
        let session = self.0;
        if !name.is_empty() {
            cursor::check_name_is_free(session, name)?;
        }
        if session.resources.portals.0.len() >= PORTALS_MAX {
            let message = format!("too many portals (limit {PORTALS_MAX})");
            return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        let text = open.prepared.as_ref().map(|prepared| Arc::clone(&prepared.statement.text)).unwrap_or_default();
        let bound = Bound { open: Some(open), text, bound_at: session.now_micros(), depth: session.state.savepoints() };
        session.resources.portals.0.insert(name.to_owned(), bound);
        Ok(())
    }

    /// The statement of a portal (`None`: the empty one) and the formats of its columns; 34000 if there is none.
    pub fn describe(self, name: &str) -> Result<(Option<Arc<Prepared>>, Formats)> {
        if let Some(open) = self.0.resources.portals.get(name) {
            return Ok((open.prepared.clone(), open.formats.clone()));
        }
        let cursor = cursor::find(self.0, name).ok_or_else(|| no_portal(name))?;
        Ok((Some(Arc::clone(&cursor.portal.prepared)), cursor.formats.clone()))
    }

    /// Takes a portal out to be executed, until [`Portals::put_back`]. For a cursor it is one that fetches from it. 34000 if there is none.
    pub fn take(self, name: &str) -> Result<OpenPortal> {
        if let Some(open) = self.0.resources.portals.0.get_mut(name).and_then(|bound| bound.open.take()) {
            return Ok(open);
        }
        let (prepared, formats) = self.describe(name)?;
        let fetching = |prepared| Portal { cursor: Some(name.into()), ..Portal::new(prepared, Arc::from([])) };
        Ok(OpenPortal { portal: prepared.clone().map(fetching), prepared, formats, exhausted: None })
    }

    /// Undoes [`Portals::take`], unless the portal has ended meanwhile. `None` ends it.
    pub fn put_back(self, name: &str, open: Option<OpenPortal>) {
        let portals = &mut self.0.resources.portals;
        match (portals.0.get_mut(name), open) {
            (Some(bound), open @ Some(_)) => bound.open = open,
            _ => drop(portals.remove(name)),
        }
    }

    /// Closes a portal or a cursor, if there is one.
    pub fn close(self, name: &str) {
        cursor::close_named(self.0, name);
    }

    /// Ends the portals where no transaction block keeps them: the client has been told that its pipeline is over.
    pub fn end_pipeline(self) {
        if self.0.state.is_idle() {
            self.0.resources.portals.clear();
        }
    }
}

/// Makes a cursor of the portal with this name, if there is one, for a FETCH or MOVE. 0A000 unless it is a query.
pub(super) async fn turn_into_cursor(session: &mut Session, name: &str) -> Result<()> {
    let Some(Bound { open, text, bound_at, depth }) = session.resources.portals.0.remove(name) else { return Ok(()) };
    let is_query = |portal: &Portal| match &portal.prepared.statement.parsed.body {
        Body::Sql(syntax) => matches!(**syntax, Ast::Query(_)) && portal.prepared.columns.is_some(),
        _ => false,
    };
    let Some((mut portal, formats)) = open.and_then(|open| Some((open.portal.filter(is_query)?, open.formats))) else {
        return Err(SqlError::unsupported("FETCH or MOVE with a portal of something else than a query"));
    };
    suspended::resume(&mut portal);
    if matches!(portal.run, Run::Ready) {
        start(session, &mut portal).await?;
    }
    session.ensure_transaction();
    let transaction = session.transaction().ok_or_else(failed_block)?;
    // Outside a block the cursor would not outlive a repetition: only the whole pipeline can have one.
    transaction.handed_out = true;
    let mut cursor = NamedCursor::new(portal, text, bound_at, depth);
    cursor.formats = formats;
    transaction.cursors.insert(name.to_owned(), cursor);
    Ok(())
}

/// Begins the query of a portal, as a request of its own: the FETCH that follows may be repeated without it.
async fn start(session: &mut Session, portal: &mut Portal) -> Result<()> {
    let (prepared, parameters) = (Arc::clone(&portal.prepared), Arc::clone(&portal.parameters));
    let mut attempts = begin_attempts(session);
    loop {
        session.ensure_transaction_for(&prepared.statement).await?;
        session.begin_statement(false)?;
        match start_plan(session, portal, &prepared, Arc::clone(&parameters)).await {
            Ok(()) => break,
            Err(error) => recover(session, error, &mut attempts).await?,
        }
    }
    session.settle();
    Ok(())
}

fn no_portal(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_CURSOR_NAME, format!("portal \"{name}\" does not exist"))
}
