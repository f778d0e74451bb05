//! The surroundings of a running statement: catalog, environment and limits.

use std::{pin::Pin, sync::Arc, time::Duration};

use base::Runtime;

use super::{
    Session,
    listing::named_objects,
    state::{State, failed_block},
};
use crate::{
    catalog::snapshot::Snapshot,
    environment::Environment,
    error::Result,
    exec::{self},
    expr::EvalContext,
    shared::{Canceller, sequence::StatementSequences, size::Ranges},
    types::{SessionView, datetime::POSTGRES_EPOCH_MICROS},
    views::SystemViews,
};

/// The two things that end a statement early: a cancel request, and its timeout.
pub(super) struct Limits {
    pub canceller: Canceller,
    runtime: Arc<dyn Runtime>,
    timeout: Option<Duration>,
}

impl Limits {
    /// Runs `work` until it is done, or fails with 57014.
    pub(super) async fn guard<T>(&self, work: Pin<&mut impl Future<Output = Result<T>>>) -> Result<T> {
        self.canceller.guard(&self.runtime, self.timeout, work).await
    }
}

impl Session {
    pub(super) fn limits(&self) -> Limits {
        let runtime = Arc::clone(&self.database.client.runtime);
        Limits { canceller: self.canceller(), runtime, timeout: self.statement_timeout() }
    }

    /// What `statement_timeout` leaves for the statement that runs; for one that is run again, what is left for all of them.
    pub(super) fn statement_timeout(&self) -> Option<Duration> {
        let now = || self.database.client.runtime.now();
        if let State::Open(transaction) = &self.state
            && let Some(until) = transaction.behind
        {
            return Some(until.since(now()));
        }
        let timeout = self.variables.settings.frequent().statement_timeout?;
        let used = self.statement_start.map_or(Duration::ZERO, |start| now().since(start));
        Some(timeout.saturating_sub(used))
    }

    pub(super) fn now_micros(&self) -> i64 {
        self.database.client.runtime.wall_micros() - POSTGRES_EPOCH_MICROS
    }

    /// The catalog for the next statement; begins the implicit transaction where none is open.
    pub(super) async fn snapshot(&mut self) -> Result<Arc<Snapshot>> {
        self.ensure_transaction();
        match &mut self.state {
            State::Implicit(transaction) | State::Open(transaction) => {
                transaction.snapshot(&self.database, &self.activity.database).await
            }
            State::Idle | State::Failed(_) => Err(failed_block()),
        }
    }

    /// What expressions and operators of the next statement see besides the transaction.
    pub(super) async fn environment(&mut self) -> Result<Environment> {
        let snapshot = self.snapshot().await?;
        let (view, catalog) = self.variables.view(&snapshot)?;
        let eval = self.eval_context(Arc::clone(&view))?;
        let Some(transaction) = self.transaction() else { return Err(failed_block()) };
        let (own, forbidden_writes) = (transaction.changes.own_sequences().clone(), transaction.forbidden_writes());
        let (deferral, signals) = (transaction.deferral.clone(), transaction.signals.clone());
        deferral.account(&self.database.memory);
        let listing = named_objects(self);
        Ok(Environment {
            eval,
            system: SystemViews::new(
                Arc::clone(&self.database),
                catalog.clone(),
                &self.variables.settings,
                listing,
                self.programs.transition_tables.clone(),
            ),
            sequences: StatementSequences {
                cache: Arc::clone(&self.database.sequences),
                memory: Arc::clone(&self.resources.sequences),
                catalog,
                own,
                role: view.role,
                locks: Arc::clone(&self.resources.locks),
                slots: Arc::clone(&self.resources.slots),
                signals,
                forbidden_writes,
                sizes: Ranges::default(),
            },
            memory: Arc::clone(&self.database.memory),
            memory_bytes_max: self.database.options.statement_memory_bytes_max,
            workspace: self.workspace(),
            deferral,
            unseen: None,
        })
    }

    /// The part of [`Session::environment`] that expressions see.
    pub(super) fn eval_context(&mut self, view: Arc<SessionView>) -> Result<EvalContext> {
        let outside = self.eval_context_outside(view);
        let Some(transaction) = self.transaction() else { return Err(failed_block()) };
        Ok(EvalContext {
            transaction_micros: transaction.micros,
            cursors: transaction.cursors.iter().map(|(name, cursor)| (name.clone(), cursor.current.clone())).collect(),
            ..outside
        })
    }

    /// The same for a statement that is a transaction by itself, and begins now.
    pub(super) fn eval_context_outside(&self, view: Arc<SessionView>) -> EvalContext {
        let now = self.now_micros();
        EvalContext {
            transaction_micros: now,
            statement_micros: now,
            runtime: Some(Arc::clone(&self.database.client.runtime)),
            seeded: Some(Arc::clone(&self.variables.seeded)),
            catalog: self.variables.format_options().catalog.clone(),
            trigger_depth: self.programs.trigger_depth,
            channels: self.channels.lister(),
            ..EvalContext::new(view)
        }
    }

    /// How much the session's next statement may keep in memory for each sort and hash table, and where it goes on.
    pub(crate) fn workspace(&self) -> exec::Workspace {
        let settings = self.variables.settings.frequent();
        exec::Workspace {
            memory_bytes: settings.work_mem_bytes,
            scratch: Arc::clone(&self.database.options.scratch),
            disk: self.resources.disk.with_limit(settings.temp_file_limit_bytes),
        }
    }
}
