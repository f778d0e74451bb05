//! Prepared statements and portals: what a statement is between parse and its last row.

use std::{
    collections::VecDeque,
    sync::{Arc, OnceLock},
};

use parking_lot::Mutex;
use sqlparser::ast;
use txn::Stamp;

use super::{
    foresight::Foresight,
    optimistic::Backoff,
    suspended::{Rest, Suspended},
    transcript::Pins,
};
use crate::{
    bind::Mention,
    catalog::{CatalogView, SessionCatalog, Snapshot},
    copy::{CopyIn, CopyOut},
    environment::Environment,
    exec::{self, Reservation},
    parse::{Body, Parsed},
    plan::{self, OutputColumn},
    shared::statistics::fingerprint,
    types::{DataType, Row, SessionView, Value},
};

/// One parsed statement and its text.
#[derive(Clone, Debug)]
pub struct Statement {
    pub text: Arc<str>,
    pub(crate) parsed: Arc<Parsed>,
    /// What the whole text that it came in takes, where that is much.
    pub(crate) memory: Option<Arc<Reservation>>,
    /// Its text has several statements. They are an implicit block, in which `LOCK TABLE` and `DECLARE` are allowed.
    pub(crate) is_among_others: bool,
}

impl Statement {
    /// Returns the statement as a cursor runs it: a query has the hidden columns that `WHERE CURRENT OF` needs.
    pub(super) fn for_cursor(mut self) -> Statement {
        if let Body::Sql(syntax) = &mut Arc::make_mut(&mut self.parsed).body
            && let ast::Statement::Query(query) = &mut **syntax
        {
            crate::bind::identify_rows(query);
        }
        self
    }

    pub(super) fn is_for_cursor(&self) -> bool {
        let Body::Sql(syntax) = &self.parsed.body else { return false };
        matches!(&**syntax, ast::Statement::Query(query) if crate::bind::identifies_rows(query))
    }
}

/// A statement that is bound: its parameter and column types are known. Bound again when the catalog has changed.
pub struct Prepared {
    pub parameters: Vec<DataType>,
    /// `None` when it returns no rows.
    pub columns: Option<Vec<OutputColumn>>,
    pub(crate) statement: Statement,
    /// The plan of the last execution, if the statement has one.
    pub(super) planned: Mutex<Option<Arc<Planned>>>,
    pub(super) fingerprint: OnceLock<String>,
    pub(super) optimism: Backoff,
}

impl Prepared {
    pub fn statement(&self) -> &Statement {
        &self.statement
    }

    /// Returns true if its last plan can take the short path.
    pub fn is_point(&self) -> bool {
        self.planned.lock().as_ref().is_some_and(|planned| planned.point.is_some())
    }

    /// What the statistics of statements know it by.
    pub(super) fn fingerprint(&self) -> &str {
        self.fingerprint.get_or_init(|| fingerprint(&self.statement.text))
    }

    /// The plan of the last execution.
    pub(super) fn plan(&self) -> Option<Arc<plan::Statement>> {
        self.planned.lock().as_ref().map(|planned| Arc::clone(&planned.statement))
    }
}

/// A plan, and what it is true for.
#[derive(Clone)]
pub(super) struct Planned {
    pub statement: Arc<plan::Statement>,
    /// Set if it can take the short path.
    pub point: Option<Arc<exec::Point>>,
    /// OIDs of the descriptors it rests on.
    pub relations: Vec<u32>,
    /// What the names in the statement stand for.
    pub mentions: Vec<Mention>,
    pub snapshot: Arc<Snapshot>,
    pub view: Arc<SessionView>,
    /// It may call functions of users, or fire triggers.
    pub calls: bool,
    /// Of a plan that does so and writes, since it first ran.
    pub foresight: OnceLock<Arc<Foresight>>,
}

impl Planned {
    /// Returns true if it is known to be true for just this catalog and these settings.
    pub fn is_for(&self, snapshot: &Arc<Snapshot>, view: &Arc<SessionView>) -> bool {
        Arc::ptr_eq(&self.snapshot, snapshot) && Arc::ptr_eq(&self.view, view)
    }

    /// The same plan for another catalog, if nothing that it rests on is different there.
    pub fn in_catalog(&self, catalog: &SessionCatalog, view: &Arc<SessionView>) -> Option<Planned> {
        let means_the_same = |mention: &Mention| {
            let found = catalog.relation(mention.schema.as_deref(), &mention.name);
            found.is_some_and(|found| found.id == mention.relation.id)
        };
        let holds = Arc::ptr_eq(&self.view, view)
            && self.snapshot.has_rights_of(&catalog.snapshot)
            // A new function may suit a call better than the one that was chosen.
            && Arc::ptr_eq(&self.snapshot.routines, &catalog.snapshot.routines)
            && self.snapshot.publications.is_same(&catalog.snapshot.publications)
            && self.relations.iter().all(|oid| self.snapshot.shares(&catalog.snapshot, *oid))
            && self.mentions.iter().all(means_the_same);
        holds.then(|| Planned { snapshot: Arc::clone(&catalog.snapshot), foresight: OnceLock::new(), ..self.clone() })
    }
}

/// A prepared statement with its parameters, possibly half run.
pub struct Portal {
    pub(super) prepared: Arc<Prepared>,
    pub(super) parameters: Arc<[Value]>,
    pub(super) run: Run,
    /// The rows that the client has got so far.
    pub(super) position: usize,
    /// It does not run its statement, but fetches from the cursor of this name, which does.
    pub(super) cursor: Option<Arc<str>>,
}

pub(super) enum Run {
    Ready,
    Rows(Box<Running>),
    /// Between two calls of the client.
    Suspended(Arc<Suspended>),
    /// Its transaction has written meanwhile to what it reads.
    Computed(Box<Rest>),
    CopyIn(Box<CopyIn>, Arc<Foresight>),
    CopyOut(Box<CopyOut>),
    Done,
}

/// A plan that is being run.
pub(super) struct Running {
    /// The transaction that it belongs to.
    pub serial: u64,
    /// When its statement reads.
    pub stamp: Stamp,
    /// What functions that are not VOLATILE see of the transaction's writes, where the plan calls any or belongs to one.
    pub view: Option<txn::View>,
    /// It belongs to such a function, and sees no more itself.
    pub reads_through_view: bool,
    pub cursor: exec::Cursor,
    pub planned: Arc<Planned>,
    pub environment: Environment,
    /// In a block that can be repeated.
    pub pins: Option<Pins>,
    /// Rows that came with a batch and were not asked for yet.
    pub pending: VecDeque<Row>,
    /// For the rows of the step that is on its way to the client.
    pub memory: Vec<exec::Reservation>,
    pub portion: Portion,
}

/// What one call of the client for a limited number of rows has brought so far.
#[derive(Default)]
pub(super) struct Portion {
    pub rows: usize,
    /// It has brought all that was asked for: the next call begins to count anew.
    pub is_full: bool,
}

impl Portion {
    /// How many of `max_rows` rows (0: any number) the call may still bring.
    pub(super) fn left(&mut self, max_rows: usize) -> usize {
        if self.is_full {
            *self = Portion::default();
        }
        if max_rows == 0 { 0 } else { max_rows.saturating_sub(self.rows).max(1) }
    }
}

impl Portal {
    pub(super) fn new(prepared: Arc<Prepared>, parameters: Arc<[Value]>) -> Portal {
        Portal { prepared, parameters, run: Run::Ready, position: 0, cursor: None }
    }

    /// Rows that the current call of the client has brought.
    pub(super) fn brought(&self) -> usize {
        match &self.run {
            Run::Rows(running) => running.portion.rows,
            Run::Computed(rest) => rest.portion.rows,
            _ => 0,
        }
    }
}
