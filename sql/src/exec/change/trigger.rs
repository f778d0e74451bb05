//! Triggers. Those BEFORE a row is written decide what is written; those AFTER fire when the statement has written everything and its
//! foreign keys have been looked at, in the order of the rows.

use std::{collections::BTreeMap, sync::Arc};

use base::{Span, TableId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::foreign::find;
use crate::{
    catalog::routine::{Event, Timing},
    error::{Result, SqlError, SqlState},
    exec::{
        Reservation, Run, Spool,
        routine::{Firing, Transition},
        rows,
        spill::Item,
    },
    expr::Expr,
    plan::{Change, ConflictAction, Insert, Merge, MergeAction, OnConflict, Target, Targets, TriggerCall},
    types::{Row, Value, row_bytes},
};

/// Which columns an UPDATE is about, for `UPDATE OF`.
#[derive(Clone, Debug, Default)]
pub(super) enum Assigned {
    /// Those that have changed.
    #[default]
    Changed,
    /// Those that the statement names, of its table.
    Named(TableId, Vec<usize>),
}

/// What triggers FOR EACH STATEMENT are told of one.
pub(super) struct Triggering<'c> {
    target: &'c Target,
    /// In the order in which they begin; they end the other way round.
    events: &'static [Event],
    pub assigned: Assigned,
}

/// Something that has happened, and the triggers that are due.
#[derive(Serialize, Deserialize)]
struct Happened {
    table: TableId,
    event: Event,
    old: Option<Row>,
    new: Option<Row>,
    /// Positions in `Target::triggers`.
    due: Vec<usize>,
}

impl Target {
    /// Those that fire at this moment, by position.
    fn due(
        &self,
        timing: Timing,
        event: Event,
        each_row: bool,
        assigned: &dyn Fn(usize) -> bool,
    ) -> impl Iterator<Item = (usize, &TriggerCall)> {
        self.triggers.iter().enumerate().filter(move |(_, call)| {
            let trigger = &call.trigger;
            trigger.timing == timing
                && trigger.each_row == each_row
                && trigger.events.contains(&event)
                && (event != Event::Update || call.slots.is_empty() || call.slots.iter().any(|slot| assigned(*slot)))
        })
    }

    /// Whether rows must be looked at one after the other: a trigger or a VOLATILE check may read what the rows before have left.
    pub(super) fn decides_rows(&self, event: Event) -> bool {
        let decides = |call: &TriggerCall| {
            let trigger = &call.trigger;
            trigger.timing == Timing::Before && trigger.each_row && trigger.events.contains(&event)
        };
        self.triggers.iter().any(decides) || self.any_expr(Expr::calls_volatile_routine)
    }
}

/// What the triggers BEFORE or INSTEAD OF a row make of it: the new row, or the old one where it is removed; `None`: leave it as it is.
pub(super) async fn before_row(
    target: &Target,
    event: Event,
    old: Option<&Row>,
    new: Option<Row>,
    assigned: &Assigned,
    run: &mut Run<'_>,
) -> Result<Option<Row>> {
    if target.triggers.is_empty() {
        return Ok(new.or_else(|| old.cloned()));
    }
    let width = target.relation.columns().len();
    let timing = if target.is_view() { Timing::InsteadOf } else { Timing::Before };
    let mut row = new;
    let is_assigned = |slot| assigned.has(target, slot, old, row.as_ref());
    let due: Vec<usize> = target.due(timing, event, true, &is_assigned).map(|(position, _)| position).collect();
    for position in due {
        // They are computed after the triggers.
        if let Some(row) = &mut row {
            target.generated.iter().for_each(|(slot, _)| row[*slot] = Value::Null);
        }
        let call = &target.triggers[position];
        let (before, now) = (old.map(|old| &old[..width]), row.as_ref().map(|row| &row[..width]));
        if !applies(call, target, before, now, run).await? {
            continue;
        }
        let firing = Firing { old: before, new: now, ..Firing::new(&call.trigger, &target.relation, event) };
        match run.fire(firing).await? {
            None => return Ok(None),
            // What is there behind the columns (a hidden id) stays.
            Some(given) => {
                if let Some(row) = &mut row {
                    row.splice(..width, given);
                }
            }
        }
    }
    Ok(row.or_else(|| old.cloned()))
}

impl<'c> Triggering<'c> {
    pub fn of_change(change: &'c Change) -> Triggering<'c> {
        match change {
            Change::Insert(insert) => Triggering::of_insert(insert),
            Change::Update(update) => {
                let assigned = Assigned::slots(&update.target, &update.assignments);
                Triggering { target: &update.target, events: &[Event::Update], assigned }
            }
            Change::Delete(delete) => {
                Triggering { target: &delete.target, events: &[Event::Delete], assigned: Assigned::Changed }
            }
            Change::Merge(merge) => Triggering::of_merge(merge),
        }
    }

    /// MERGE counts as a statement of each kind that it has an action of.
    fn of_merge(merge: &'c Merge) -> Triggering<'c> {
        use Event::{Delete as D, Insert as I, Update as U};
        const KINDS: [&[Event]; 8] = [&[], &[I], &[U], &[I, U], &[D], &[I, D], &[U, D], &[I, U, D]];
        let (mut kinds, mut slots) = (0, Vec::new());
        for change in merge.actions.iter().filter_map(MergeAction::change) {
            kinds |= match change {
                Change::Insert(_) => 1,
                Change::Update(update) => {
                    slots.extend(update.assignments.iter().map(|(slot, _)| *slot));
                    2
                }
                _ => 4,
            };
        }
        let target = &*merge.target;
        Triggering { target, events: KINDS[kinds], assigned: Assigned::Named(target.relation.id, slots) }
    }

    fn of_insert(insert: &'c Insert) -> Triggering<'c> {
        let target = &*insert.target;
        match &insert.on_conflict {
            Some(OnConflict { action: ConflictAction::Update { assignments, .. }, .. }) => {
                let assigned = Assigned::slots(target, assignments);
                Triggering { target, events: &[Event::Insert, Event::Update], assigned }
            }
            _ => Triggering { target, events: &[Event::Insert], assigned: Assigned::Changed },
        }
    }

    /// Returns the table and the events that the statement itself fires triggers for.
    pub fn own(&self) -> (TableId, &'static [Event]) {
        (self.target.relation.id, self.events)
    }

    /// The statement begins.
    pub async fn before(&self, run: &mut Run<'_>) -> Result<()> {
        for event in self.events {
            self.fire(Timing::Before, *event, None, run).await?;
        }
        Ok(())
    }

    async fn fire(
        &self,
        timing: Timing,
        event: Event,
        transition: Option<&Transition>,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let Triggering { target, assigned, .. } = self;
        let is_assigned = |slot: usize| matches!(assigned, Assigned::Named(_, slots) if slots.contains(&slot));
        let due: Vec<usize> = target.due(timing, event, false, &is_assigned).map(|(position, _)| position).collect();
        for position in due {
            let call = &target.triggers[position];
            let firing = Firing { transition, ..Firing::new(&call.trigger, &target.relation, event) };
            if applies(call, target, None, None, run).await? {
                run.fire(firing).await?;
            }
        }
        Ok(())
    }
}

async fn applies(
    call: &TriggerCall,
    target: &Target,
    old: Option<&[Value]>,
    new: Option<&[Value]>,
    run: &mut Run<'_>,
) -> Result<bool> {
    if !call.trigger.fires_in(&run.eval.session) {
        return Ok(false);
    }
    let Some(condition) = &call.condition else { return Ok(true) };
    let nulls = vec![Value::Null; target.relation.columns().len()];
    let both = [old.unwrap_or(&nulls), new.unwrap_or(&nulls)].concat();
    run.holds(condition, &both).await
}

impl Assigned {
    fn slots(target: &Target, assignments: &[(usize, Expr)]) -> Assigned {
        Assigned::Named(target.relation.id, assignments.iter().map(|(slot, _)| *slot).collect())
    }

    fn has(&self, target: &Target, slot: usize, old: Option<&Row>, new: Option<&Row>) -> bool {
        match (self, old, new) {
            (Assigned::Named(table, slots), ..) if *table == target.relation.id => slots.contains(&slot),
            (_, Some(old), Some(new)) => old.get(slot) != new.get(slot),
            _ => true,
        }
    }
}

/// What the triggers AFTER are told when all rows of a statement are written.
pub(super) struct AfterTriggers {
    happened: Spool<Happened>,
    transitions: BTreeMap<(TableId, Event), Transition>,
    /// Of `transitions`.
    memory: Reservation,
    /// What the actions of foreign keys have set about. Each counts as a statement.
    actions: Vec<(TableId, Event)>,
    /// See [`Triggering::own`].
    own: (TableId, &'static [Event]),
}

impl AfterTriggers {
    pub fn new(statement: &Triggering<'_>, run: &Run<'_>) -> AfterTriggers {
        let (happened, memory) = (Spool::new(run.reservation()), run.reservation());
        AfterTriggers { happened, transitions: BTreeMap::new(), memory, actions: Vec::new(), own: statement.own() }
    }

    /// Notes a row that was inserted (no `old`), changed, or removed (no `new`).
    pub async fn row(
        &mut self,
        target: &Target,
        old: Option<&Row>,
        new: Option<&Row>,
        assigned: &Assigned,
    ) -> Result<()> {
        let event = match (old, new) {
            (None, _) => Event::Insert,
            (_, None) => Event::Delete,
            _ => Event::Update,
        };
        if target
            .triggers
            .iter()
            .any(|call| call.trigger.options.has_transitions() && call.trigger.events.contains(&event))
        {
            let transition = self.transitions.entry((target.relation.id, event)).or_default();
            for (rows, row) in [(&mut transition.old, old), (&mut transition.new, new)] {
                self.memory.add_bytes(row.map_or(0, row_bytes))?;
                Arc::make_mut(rows).extend(row.map(|row| row[..target.relation.columns().len()].to_vec()));
            }
        }
        match Happened::row(target, event, old, new, assigned) {
            Some(happened) => self.happened.push(happened).await,
            None => Ok(()),
        }
    }

    /// Fires the triggers BEFORE the statement that the action of a foreign key is, once for each table and event.
    pub async fn begin_action(&mut self, target: &Target, event: Event, run: &mut Run<'_>) -> Result<()> {
        let is_own = self.own.0 == target.relation.id && self.own.1.contains(&event);
        if is_own || self.actions.contains(&(target.relation.id, event)) {
            return Ok(());
        }
        self.actions.push((target.relation.id, event));
        Triggering { target, events: &[], assigned: Assigned::Changed }.fire(Timing::Before, event, None, run).await
    }

    /// Fires the triggers AFTER each row, AFTER the actions of foreign keys, and AFTER the statement.
    pub async fn fire(&mut self, targets: &Targets, assigned: &Assigned, run: &mut Run<'_>) -> Result<()> {
        let mut happened = std::mem::replace(&mut self.happened, Spool::new(run.reservation())).finish().await?;
        while let Some(happened) = happened.next().await? {
            run.step().await?;
            let transition = self.transitions.get(&(happened.table, happened.event));
            happened.fire(targets, transition, run).await?;
        }
        for action @ (table, event) in std::mem::take(&mut self.actions) {
            let triggering = Triggering { target: find(targets, table)?, events: &[], assigned: Assigned::Changed };
            triggering.fire(Timing::After, event, self.transitions.get(&action), run).await?;
        }
        let (table, events) = self.own;
        let target = find(targets, table)?;
        for event in events.iter().rev().filter(|_| !target.triggers.is_empty()) {
            let triggering = Triggering { target, events, assigned: assigned.clone() };
            triggering.fire(Timing::After, *event, self.transitions.get(&(table, *event)), run).await?;
        }
        Ok(())
    }
}

impl Happened {
    /// A row was written or removed; `None` where no trigger wants to know.
    fn row(
        target: &Target,
        event: Event,
        old: Option<&Row>,
        new: Option<&Row>,
        assigned: &Assigned,
    ) -> Option<Happened> {
        if target.triggers.is_empty() {
            return None;
        }
        let is_assigned = |slot| assigned.has(target, slot, old, new);
        let due: Vec<usize> =
            target.due(Timing::After, event, true, &is_assigned).map(|(position, _)| position).collect();
        let width = target.relation.columns().len();
        let visible = |row: &Row| row[..width].to_vec();
        let (old, new) = (old.map(visible), new.map(visible));
        (!due.is_empty()).then_some(Happened { table: target.relation.id, event, old, new, due })
    }

    async fn fire(self, targets: &Targets, transition: Option<&Transition>, run: &mut Run<'_>) -> Result<()> {
        let Some(target) = targets.0.get(&self.table) else {
            return Err(SqlError::internal("a trigger of a table that was not bound"));
        };
        let (old, new) = (self.old.as_deref(), self.new.as_deref());
        for position in self.due {
            let call = &target.triggers[position];
            if applies(call, target, old, new, run).await? {
                let firing =
                    Firing { old, new, transition, ..Firing::new(&call.trigger, &target.relation, self.event) };
                if !run.deferral.put_off(&firing)? {
                    run.fire(firing).await?;
                }
            }
        }
        Ok(())
    }
}

impl Item for Happened {
    fn size_bytes(&self) -> usize {
        self.old.iter().chain(&self.new).map(row_bytes).sum::<usize>() + size_of::<Happened>()
    }
}

/// A row that is about to be changed or removed must still be what the statement has read: a trigger or a function may have written to
/// it since.
pub(super) async fn check_unchanged(
    target: &Target,
    (old, key): (&Row, &Bytes),
    removed: bool,
    run: &mut Run<'_>,
) -> Result<()> {
    let may_be_written = || run.txn.has_early_writes() || run.txn.has_writes_in(&Span::point(key.clone()));
    if !run.is_changed_since(0, target.relation.id) || !may_be_written() {
        return Ok(());
    }
    let found = run.txn.get_latest(std::slice::from_ref(key)).await?.pop().flatten();
    let found = found.map(|value| rows::storage_row(&target.layouts, key, &value)).transpose()?;
    // `old` may have the computed keys of its indexes behind it.
    if found.is_some_and(|found| old.starts_with(&found)) {
        return Ok(());
    }
    let verb = if removed { "deleted" } else { "updated" };
    let message = format!("tuple to be {verb} was already modified by an operation triggered by the current command");
    Err(SqlError::new(SqlState("27000"), message)
        .hint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows."))
}
