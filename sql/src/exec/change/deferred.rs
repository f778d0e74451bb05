//! Checks that deferrable constraints put off until the transaction commits, or until SET CONSTRAINTS asks for them.
//!
//! Of a row that was written or removed the values are kept that the constraint is about, each once. Whether the constraint holds is
//! decided by what is there in the end: a parent may come after its children, and a row may leave that had none.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::TableId;
use parking_lot::Mutex;

use super::{foreign, unique};
use crate::{
    catalog::{Relation, routine::Event},
    error::Result,
    exec::{Context, MemoryPool, Reservation, routine::Firing},
    plan::Target,
    types::{Value, row_bytes},
};

/// What values of a constraint must be looked up for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// Written by the referencing table: the parent may be missing.
    NoParent,
    /// Gone from the referenced table: somebody may still refer to them.
    StillReferenced,
    /// Written under a unique constraint or `EXCLUDE`: they may be there twice, or conflict.
    Duplicate,
}

/// Values of one constraint.
#[derive(Clone, Debug)]
pub struct Doubtful {
    /// The constraint, and the table that it belongs to.
    pub constraint: u32,
    pub table: TableId,
    /// The table that the values were written to, or removed from: they are of its types.
    pub written: TableId,
    pub doubt: Doubt,
    pub values: Arc<BTreeSet<Vec<Value>>>,
}

/// When the constraints of a transaction are checked, as SET CONSTRAINTS has said, and the triggers that wait for it.
#[derive(Clone, Debug, Default)]
pub struct Modes {
    all: Option<bool>,
    single: BTreeMap<u32, bool>,
    /// Oldest first. Savepoints share them.
    firings: rpds::VectorSync<Arc<DeferredFiring>>,
}

impl Modes {
    fn defers(&self, constraint: u32, initially: bool) -> bool {
        self.single.get(&constraint).copied().or(self.all).unwrap_or(initially)
    }
}

/// A row that a constraint trigger is still to be told of.
#[derive(Debug)]
pub struct DeferredFiring {
    /// OID of the trigger.
    pub trigger: u32,
    pub table: Arc<Relation>,
    pub event: Event,
    pub old: Option<Vec<Value>>,
    pub new: Option<Vec<Value>>,
    _memory: Option<Reservation>,
}

/// What the statements of one transaction share.
#[derive(Clone, Debug, Default)]
pub struct Deferral(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    modes: Modes,
    doubtful: BTreeMap<(u32, Doubt), Doubtful>,
    memory: Option<Reservation>,
}

impl Deferral {
    /// From now on counts what is kept in the pool.
    pub(crate) fn account(&self, pool: &Arc<MemoryPool>) {
        self.0.lock().memory.get_or_insert_with(|| Reservation::new(pool, 0));
    }

    /// Whether a constraint of a table is put off now.
    pub fn defers(&self, relation: &Relation, constraint: u32) -> bool {
        let Some(initially) = relation.table().and_then(|table| table.details.deferrable.get(&constraint)) else {
            return false;
        };
        self.0.lock().modes.defers(constraint, *initially)
    }

    /// Keeps a firing for later and returns true, if its trigger is deferred now.
    pub(super) fn put_off(&self, firing: &Firing<'_>) -> Result<bool> {
        let (mut state, trigger) = (self.0.lock(), firing.trigger.oid);
        if !firing.trigger.options.deferrable.is_some_and(|initially| state.modes.defers(trigger, initially)) {
            return Ok(false);
        }
        let (old, new) = (firing.old.map(<[Value]>::to_vec), firing.new.map(<[Value]>::to_vec));
        let bytes = size_of::<DeferredFiring>() + old.iter().chain(&new).map(row_bytes).sum::<usize>();
        let mut memory = state.memory.as_ref().map(Reservation::another);
        memory.iter_mut().try_for_each(|memory| memory.add_bytes(bytes))?;
        let (table, event) = (Arc::clone(firing.table), firing.event);
        state.modes.firings.push_back_mut(Arc::new(DeferredFiring {
            trigger,
            table,
            event,
            old,
            new,
            _memory: memory,
        }));
        Ok(true)
    }

    /// Removes and returns the firings of these triggers (`None`: of all), oldest first.
    pub fn take_firings(&self, triggers: Option<&BTreeSet<u32>>) -> Vec<Arc<DeferredFiring>> {
        let firings = &mut self.0.lock().modes.firings;
        let is_due = |firing: &Arc<DeferredFiring>| triggers.is_none_or(|due| due.contains(&firing.trigger));
        let (due, rest): (Vec<_>, Vec<_>) = firings.iter().cloned().partition(is_due);
        if !due.is_empty() {
            *firings = rest.into_iter().collect();
        }
        due
    }

    /// Keeps values that `written` was given or has lost, for a constraint of `table`.
    pub(super) fn note(
        &self,
        (constraint, table): (u32, TableId),
        written: TableId,
        doubt: Doubt,
        values: impl IntoIterator<Item = Vec<Value>>,
    ) -> Result<()> {
        let mut state = self.0.lock();
        let State { doubtful, memory, .. } = &mut *state;
        let known = doubtful.entry((constraint, doubt)).or_insert_with(|| Doubtful {
            constraint,
            table,
            written,
            doubt,
            values: Arc::default(),
        });
        let known = Arc::make_mut(&mut known.values);
        for values in values {
            let bytes = row_bytes(&values);
            if known.insert(values)
                && let Some(memory) = memory
            {
                memory.add_bytes(bytes)?;
            }
        }
        Ok(())
    }

    /// SET CONSTRAINTS; `None`: of all constraints.
    pub fn set(&self, constraints: Option<&BTreeSet<u32>>, deferred: bool) {
        let modes = &mut self.0.lock().modes;
        match constraints {
            None => (modes.all, modes.single) = (Some(deferred), BTreeMap::new()),
            Some(constraints) => modes.single.extend(constraints.iter().map(|constraint| (*constraint, deferred))),
        }
    }

    pub fn modes(&self) -> Modes {
        self.0.lock().modes.clone()
    }

    /// Returns the modes and the firings so far, for [`Deferral::return_to`]. Until then those firings are not there.
    pub fn set_firings_aside(&self) -> Modes {
        let modes = self.modes();
        self.0.lock().modes.firings = Default::default();
        modes
    }

    /// The modes of a savepoint are those of the transaction again. What is in doubt stays: it is about what is there in the end.
    pub fn return_to(&self, modes: &Modes) {
        self.0.lock().modes = modes.clone();
    }

    /// Whether something that was written to this table is in doubt. Values of unique keys count only `with_keys`.
    pub fn has_written(&self, table: TableId, with_keys: bool) -> bool {
        let state = self.0.lock();
        let counts =
            |doubtful: &Doubtful| doubtful.written == table && (with_keys || doubtful.doubt != Doubt::Duplicate);
        state.doubtful.values().any(counts) || state.modes.firings.iter().any(|firing| firing.table.id == table)
    }

    /// Everything that is in doubt, or what these constraints have put off.
    pub fn doubtful(&self, constraints: Option<&BTreeSet<u32>>) -> Vec<Doubtful> {
        let state = self.0.lock();
        let wanted = |doubtful: &&Doubtful| constraints.is_none_or(|wanted| wanted.contains(&doubtful.constraint));
        state.doubtful.values().filter(wanted).cloned().collect()
    }

    /// These constraints hold (`None`: all of them), and no savepoint could bring a doubt back.
    pub fn settle(&self, constraints: Option<&BTreeSet<u32>>) {
        let mut state = self.0.lock();
        state.doubtful.retain(|(constraint, _), _| constraints.is_some_and(|settled| !settled.contains(constraint)));
        let bytes = state.doubtful.values().flat_map(|doubtful| doubtful.values.iter()).map(row_bytes).sum();
        if let Some(memory) = &mut state.memory {
            memory.free_bytes(memory.bytes().saturating_sub(bytes));
        }
    }
}

/// A constraint's values with the tables as they are now.
pub struct Due {
    pub doubtful: Doubtful,
    pub table: Arc<Target>,
    /// Of a foreign key.
    pub referenced: Option<Arc<Target>>,
}

/// Checks what was put off. Fails as the statement would have that brought it about.
pub async fn check_due(due: &[Due], context: &mut Context<'_>) -> Result<()> {
    let mut state = None;
    let mut run = context.begun(&mut state);
    for Due { doubtful, table, referenced } in due {
        let (constraint, values) = (doubtful.constraint, &*doubtful.values);
        match (doubtful.doubt, referenced) {
            (Doubt::Duplicate, _) => unique::check(table, constraint, values, &mut run).await?,
            (Doubt::NoParent, Some(parent)) => {
                foreign::check_children((table, parent), constraint, values, &mut run).await?;
            }
            (Doubt::StillReferenced, Some(parent)) => {
                foreign::check_removed(parent, constraint, values, &mut run).await?;
            }
            // The foreign key is gone, or its table.
            (Doubt::NoParent | Doubt::StillReferenced, None) => {}
        }
    }
    Ok(())
}
