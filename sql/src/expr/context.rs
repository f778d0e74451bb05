//! What an expression may look at besides its row.

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use super::{Draws, Seeded};
use crate::{
    error::{Result, SqlError},
    types::{CatalogFunctions, FormatOptions, SessionView, Value},
};

/// What an expression may look at besides its row. Made anew for every statement; build it with
/// `EvalContext { parameters, ..EvalContext::new(session) }`.
#[derive(Clone)]
pub struct EvalContext {
    /// Triggers that are running within each other.
    pub trigger_depth: i32,
    /// The cursors of the transaction, each with the hidden columns of its current row (`bind::current`).
    pub cursors: Vec<(String, Option<Vec<Value>>)>,
    /// Lists the channels that the session listens to.
    pub channels: Option<Arc<dyn Fn() -> Vec<String> + Send + Sync>>,
    pub parameters: Arc<[Value]>,
    /// `now()`: microseconds since 2000-01-01 UTC, fixed for the transaction.
    pub transaction_micros: i64,
    pub statement_micros: i64,
    pub session: Arc<SessionView>,
    /// Rows of enclosing `Apply` nodes, nearest first.
    pub outer: Vec<Arc<[Value]>>,
    /// The clock of `clock_timestamp()` and the randomness of `random()` and `gen_random_uuid()`.
    pub runtime: Option<Arc<dyn base::Runtime>>,
    /// What `random()` draws from instead, once it has a seed. `None` outside of sessions.
    pub seeded: Option<Arc<Seeded>>,
    /// What volatile functions have given to this statement, where it may have to be run again.
    pub draws: Option<Arc<Draws>>,
    /// Functions that look at the catalog. `None` on range leaders.
    pub catalog: Option<Arc<dyn CatalogFunctions>>,
    /// Text formats as the session has set them, made from `session` at first use.
    pub format: OnceLock<FormatOptions>,
}

impl EvalContext {
    pub fn new(session: Arc<SessionView>) -> EvalContext {
        EvalContext {
            parameters: Arc::default(),
            transaction_micros: 0,
            statement_micros: 0,
            session,
            outer: Vec::new(),
            trigger_depth: 0,
            cursors: Vec::new(),
            channels: None,
            runtime: None,
            seeded: None,
            draws: None,
            catalog: None,
            format: OnceLock::new(),
        }
    }

    /// Text formats as the session has set them.
    pub fn format(&self) -> &FormatOptions {
        self.format.get_or_init(|| {
            let mut options = FormatOptions::from_session(&self.session);
            options.types = self.catalog.as_ref().map(|catalog| catalog.types());
            options.catalog = self.catalog.clone();
            options.session = Some(self.session.clone());
            options.now_micros = self.transaction_micros;
            options
        })
    }

    pub(crate) fn runtime(&self) -> Result<&dyn base::Runtime> {
        self.runtime.as_deref().ok_or_else(|| SqlError::internal("a volatile function was evaluated without a runtime"))
    }
}

impl fmt::Debug for EvalContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EvalContext").field("parameters", &self.parameters).field("session", &self.session).finish()
    }
}

/// How far behind the present `follower_read_timestamp()` stands: any replica is expected to know all of that time.
pub(crate) const FOLLOWER_LAG_MICROS: i64 = 4_800_000;
