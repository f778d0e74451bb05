//! Foreign keys. While a statement writes, it only notes which values must have a parent and which values have lost theirs;
//! when all is written, both are looked up (own writes included), and the actions run, which may note more.
//!
//! Both are about what is there now, at every isolation level, and must still be true at the commit (`Txn::lock_latest`,
//! `Txn::scan_latest`). A parent is locked so that its key stays (KEY SHARE): who wants to remove it waits, who changes other
//! columns of it does not. What an action changes, it changes as a statement of the transaction would.

use std::collections::{BTreeMap, BTreeSet};

use base::TableId;
use serde::{Deserialize, Serialize};
use txn::{LockMode, LockedRow, WaitPolicy};

use super::{
    deferred::Doubt,
    reference::{declared_key, equal_in, no_parent, parent_key, referring},
    row::validate,
    trigger::{self, AfterTriggers, Assigned, Triggering},
    unique::Written,
    update::apply,
    write::{ChangedRow, remove, values_at},
};
use crate::{
    catalog::{ForeignKeyAction, Relation, routine::Event},
    error::{Result, SqlError, SqlState},
    exec::{
        Run,
        earlier::Journal,
        memory::Reservation,
        rows,
        scan::PrefixScan,
        spill::{File, Item, TapeWriter},
        spool::Spool,
    },
    expr::{EvalContext, Expr, cast, function},
    plan::{IncomingKey, OutgoingKey, Target, Targets},
    types::{DataType, FormatOptions, Row, Value, row_bytes, to_text},
};

/// Values that are looked up by one request.
const PORTION_ROWS: usize = 1000;

/// (table, number of the foreign key among its outgoing or incoming ones).
type Which = (TableId, usize);

/// What is still to be looked up. It goes to disk when there is much of it.
pub(super) struct Pending {
    /// Off under `session_replication_role = replica`.
    enforces_keys: bool,
    needed: Needed,
    gone: Spool<Gone>,
    /// Keys that may be there twice.
    unique: Written,
    pub after: AfterTriggers,
    /// What the statement assigns.
    pub assigned: Assigned,
    /// Of a change behind WITH whose table is read afterwards.
    pub journal: Option<Journal>,
}

/// Values that must be found in a referenced table.
struct Needed {
    /// Each once, until there are too many.
    values: BTreeMap<Which, BTreeSet<Row>>,
    memory: Reservation,
    tape: Option<TapeWriter<Reference>>,
}

#[derive(Serialize, Deserialize)]
struct Reference {
    which: Which,
    values: Row,
}

/// Referenced values that are gone, and what has replaced them (UPDATE).
#[derive(Serialize, Deserialize)]
struct Gone {
    which: Which,
    values: Row,
    replaced: Option<Row>,
}

impl Item for Reference {
    fn size_bytes(&self) -> usize {
        size_of::<Which>() + row_bytes(&self.values)
    }
}

impl Item for Gone {
    fn size_bytes(&self) -> usize {
        size_of::<Which>() + row_bytes(&self.values) + self.replaced.size_bytes()
    }
}

impl Needed {
    async fn add(&mut self, which: Which, values: Row) -> Result<()> {
        let bytes = 2 * row_bytes(&values);
        if !self.values.entry(which).or_default().insert(values) {
            return Ok(());
        }
        self.memory.add_bytes(bytes)?;
        if self.memory.is_excessive() {
            let tape = match &mut self.tape {
                Some(tape) => tape,
                None => self.tape.insert(TapeWriter::new(&File::create(&self.memory).await?, &self.memory)),
            };
            for (which, all) in std::mem::take(&mut self.values) {
                for values in all {
                    tape.push(&Reference { which, values }).await?;
                }
            }
            self.memory.clear();
        }
        Ok(())
    }

    async fn check(&mut self, targets: &Targets, run: &mut Run<'_>) -> Result<()> {
        if let Some(tape) = self.tape.take() {
            let mut tape = tape.finish().await?.read(&self.memory);
            let mut portion: BTreeMap<Which, BTreeSet<Row>> = BTreeMap::new();
            while let Some(Reference { which, values }) = tape.next().await? {
                run.step().await?;
                let all = portion.entry(which).or_default();
                all.insert(values);
                if all.len() >= PORTION_ROWS {
                    check_all(std::mem::take(all), which, targets, run).await?;
                }
            }
            for (which, values) in portion {
                check_all(values, which, targets, run).await?;
            }
        }
        for (which, values) in std::mem::take(&mut self.values) {
            check_all(values, which, targets, run).await?;
        }
        self.memory.clear();
        Ok(())
    }
}

async fn check_all(values: BTreeSet<Row>, (table, number): Which, targets: &Targets, run: &mut Run<'_>) -> Result<()> {
    let target = find(targets, table)?;
    let (relation, outgoing) = (&target.relation, &target.outgoing[number]);
    if run.deferral.defers(relation, outgoing.key.oid) {
        return run.deferral.note((outgoing.key.oid, table), table, Doubt::NoParent, values);
    }
    let values: Vec<Row> = values.into_iter().collect();
    for values in values.chunks(PORTION_ROWS) {
        if let Some(values) = without_parent(relation, outgoing, values, run).await?.first() {
            return Err(no_parent(relation, outgoing, values, run.eval));
        }
    }
    Ok(())
}

impl Pending {
    pub fn new(statement: Triggering<'_>, run: &Run<'_>) -> Pending {
        let needed = Needed { values: BTreeMap::new(), memory: run.reservation(), tape: None };
        let (gone, after) = (Spool::new(run.reservation()), AfterTriggers::new(&statement, run));
        Pending {
            enforces_keys: !run.eval.session.is_replica(),
            needed,
            gone,
            unique: Written::new(run),
            after,
            assigned: statement.assigned,
            journal: None,
        }
    }

    fn enforces_keys_of(&self, target: &Target) -> bool {
        self.enforces_keys && target.relation.table().is_some_and(|table| !table.details.skips_foreign_keys)
    }

    /// A row was inserted (`old` is `None`) or changed.
    pub async fn written(&mut self, target: &Target, old: Option<&Row>, new: &Row) -> Result<()> {
        self.after.row(target, old, Some(new), &self.assigned).await?;
        self.unique.add(target, old, new)?;
        self.journal.iter_mut().try_for_each(|journal| journal.note(target, old, Some(new)))?;
        if !self.enforces_keys_of(target) {
            return Ok(());
        }
        let table = target.relation.id;
        for (number, outgoing) in target.outgoing.iter().enumerate() {
            let Some(values) = referring(&target.relation, outgoing, new)? else { continue };
            if old.is_none_or(|old| values_at(old, &outgoing.slots).as_ref() != Some(&values)) {
                self.needed.add((table, number), values).await?;
            }
        }
        let Some(old) = old else { return Ok(()) };
        for (number, incoming) in target.incoming.iter().enumerate() {
            let Some(values) = values_at(old, &incoming.referenced_slots) else { continue };
            let replaced: Row = incoming.referenced_slots.iter().map(|&slot| new[slot].clone()).collect();
            let acts = incoming.key.on_update != ForeignKeyAction::NoAction;
            if values != replaced || acts && values.iter().zip(&replaced).any(is_respelled) {
                self.gone.push(Gone { which: (table, number), values, replaced: Some(replaced) }).await?;
            }
        }
        Ok(())
    }

    pub async fn removed(&mut self, target: &Target, old: &Row) -> Result<()> {
        self.after.row(target, Some(old), None, &self.assigned).await?;
        self.journal.iter_mut().try_for_each(|journal| journal.note(target, Some(old), None))?;
        if !self.enforces_keys_of(target) {
            return Ok(());
        }
        for (number, incoming) in target.incoming.iter().enumerate() {
            if let Some(values) = values_at(old, &incoming.referenced_slots) {
                self.gone.push(Gone { which: (target.relation.id, number), values, replaced: None }).await?;
            }
        }
        Ok(())
    }

    /// Does what follows the last row: constraints, and the triggers AFTER.
    pub async fn check(&mut self, targets: &Targets, run: &mut Run<'_>) -> Result<()> {
        // Actions first: they may write what has to be checked then.
        while !self.gone.is_empty() {
            let mut gone = std::mem::replace(&mut self.gone, Spool::new(run.reservation())).finish().await?;
            while let Some(gone) = gone.next().await? {
                run.step().await?;
                // Triggers, checks and defaults of the referencing table are its owner's code, and get no more privileges.
                run.act_for(Some(&find(targets, gone.which.0)?.incoming[gone.which.1].referencing.owner));
                self.act(gone, targets, run).await?;
                run.act_for(None);
            }
        }
        self.needed.check(targets, run).await?;
        self.unique.check(targets, run).await?;
        self.after.fire(targets, &self.assigned, run).await
    }

    /// Deals with the rows that refer to values which are gone, a page at a time: a row that was changed no longer refers to them, or
    /// stays where it was.
    async fn act(&mut self, gone: Gone, targets: &Targets, run: &mut Run<'_>) -> Result<()> {
        let Gone { which: (table, number), values, replaced } = gone;
        let parent = find(targets, table)?;
        let incoming = &parent.incoming[number];
        let action = if replaced.is_some() { incoming.key.on_update } else { incoming.key.on_delete };
        // Actions are never put off.
        let child = &incoming.referencing;
        if action == ForeignKeyAction::NoAction && run.deferral.defers(child, incoming.key.oid) {
            return run.deferral.note((incoming.key.oid, child.id), table, Doubt::StillReferenced, [values]);
        }
        let Some(mut referencing) = Referencing::new(&parent.relation, incoming, &values, run)? else { return Ok(()) };
        if matches!(action, ForeignKeyAction::NoAction | ForeignKeyAction::Restrict) {
            // Another row may have taken the values over.
            if referencing.is_any(run).await?
                && (action == ForeignKeyAction::Restrict || !parent_exists(parent, incoming, &values, run).await?)
            {
                return Err(still_referenced(&parent.relation, incoming, &values, run));
            }
            return Ok(());
        }
        let child = find(targets, incoming.referencing.id)?;
        let removes = action == ForeignKeyAction::Cascade && replaced.is_none();
        self.after.begin_action(child, if removes { Event::Delete } else { Event::Update }, run).await?;
        if removes {
            while let Some(found) = referencing.next(Some(LockMode::Removal), run).await? {
                for (row, key) in found {
                    run.step().await?;
                    let kept = trigger::before_row(child, Event::Delete, Some(&row), None, &self.assigned, run).await?;
                    if kept.is_some() {
                        trigger::check_unchanged(child, (&row, &key), true, run).await?;
                        self.removed(child, &row).await?;
                        remove(child, row, &key, run).await?;
                    }
                }
            }
            return Ok(());
        }
        let named = child.relation.table().and_then(|table| table.details.set_on_delete.get(&incoming.key.oid));
        let named = named.filter(|_| replaced.is_none());
        let is_set = |slot: usize| named.is_none_or(|named| named.contains(&child.relation.columns()[slot].id));
        let replaced = replaced.filter(|_| action == ForeignKeyAction::Cascade);
        let replaced = replaced.map(|values| stored_as(&parent.relation, incoming, values, run.eval)).transpose()?;
        while let Some(found) = referencing.next(Some(LockMode::NoKeyUpdate), run).await? {
            let mut changes = Vec::with_capacity(found.len());
            for (old, key) in found {
                let mut new = old.clone();
                for (position, &slot) in incoming.slots.iter().enumerate().filter(|(_, slot)| is_set(**slot)) {
                    new[slot] = match (action, &replaced) {
                        (ForeignKeyAction::Cascade, Some(replaced)) => replaced[position].clone(),
                        (ForeignKeyAction::SetDefault, _) => match &child.defaults[slot] {
                            Some(default) => run.value(default, &[]).await?,
                            None => Value::Null,
                        },
                        _ => Value::Null,
                    };
                }
                let assigned = &self.assigned;
                let new = trigger::before_row(child, Event::Update, Some(&old), Some(new), assigned, run).await?;
                let Some(mut new) = new else { continue };
                validate(child, &mut new, run).await?;
                if action == ForeignKeyAction::SetDefault {
                    self.need_parent(child, incoming.key.oid, &new).await?;
                }
                changes.push(ChangedRow::new(child, old, key, new, run).await?);
            }
            for change in &changes {
                trigger::check_unchanged(child, (&change.old, &change.old_key), false, run).await?;
            }
            apply(child, &changes, self, run).await?;
        }
        Ok(())
    }

    /// Has a foreign key of a row checked even if it stays the same: SET DEFAULT may leave it with the very key that has gone.
    async fn need_parent(&mut self, child: &Target, key: u32, row: &Row) -> Result<()> {
        let Some(number) = child.outgoing.iter().position(|outgoing| outgoing.key.oid == key) else { return Ok(()) };
        let Some(values) = referring(&child.relation, &child.outgoing[number], row)? else { return Ok(()) };
        self.needed.add((child.relation.id, number), values).await
    }
}

/// Whether two equal values look different, as `Ab` and `AB` of `citext`, or 1.0 and 1.00.
fn is_respelled((old, new): (&Value, &Value)) -> bool {
    let text = |value| to_text(value, DataType::UNKNOWN, &FormatOptions::default());
    matches!(old, Value::Described(_) | Value::Numeric(_)) && text(old) != text(new)
}

pub(super) fn find(targets: &Targets, table: TableId) -> Result<&Target> {
    let target = targets.0.get(&table);
    target.map(|target| &**target).ok_or_else(|| SqlError::internal("a foreign key reaches a table that was not bound"))
}

/// The rows of a referencing table that have certain values, a page at a time.
struct Referencing<'k> {
    incoming: &'k IncomingKey,
    values: Row,
    scan: PrefixScan,
}

impl<'k> Referencing<'k> {
    /// `None`: there can be none.
    fn new(
        parent: &Relation,
        incoming: &'k IncomingKey,
        values: &[Value],
        run: &mut Run<'_>,
    ) -> Result<Option<Referencing<'k>>> {
        let columns = incoming.referenced_slots.iter().zip(&incoming.slots).zip(values);
        let values: Option<Row> = columns
            .map(|((&slot, &other), value)| {
                equal_in(value, parent.columns()[slot].ty, incoming.referencing.columns()[other].ty, run.eval)
            })
            .collect();
        // Nothing of the referencing column's type is equal to it.
        values.map(|values| Referencing::with_values(incoming, values, run)).transpose()
    }

    /// The same for values of the referencing columns' types.
    fn with_values(incoming: &'k IncomingKey, values: Row, run: &mut Run<'_>) -> Result<Referencing<'k>> {
        let (index, prefix, filter) = match &incoming.index {
            Some((index, which)) => (*index, which.iter().map(|&position| values[position].clone()).collect(), None),
            // The whole table is looked through. Only rows that refer here may matter, now and at the commit.
            None => (0, Vec::new(), Some(reference(incoming, &values)?)),
        };
        let scan = PrefixScan::new(&incoming.layouts, index, &prefix, filter, true, run)?;
        Ok(Referencing { incoming, values, scan })
    }

    /// Whether there is any.
    async fn is_any(&mut self, run: &mut Run<'_>) -> Result<bool> {
        while let Some(found) = self.next(None, run).await? {
            if !found.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_meant(&self, row: &Row) -> bool {
        self.incoming.slots.iter().zip(&self.values).all(|(&slot, value)| row[slot] == *value)
    }

    /// The next of them with their keys; of a page there may be none. With a mode they are locked for the action that follows: a change
    /// like any other, so at REPEATABLE READ one that the transaction cannot see is a conflict.
    async fn next(&mut self, mode: Option<LockMode>, run: &mut Run<'_>) -> Result<Option<Vec<(Row, bytes::Bytes)>>> {
        let layouts = &self.incoming.layouts;
        let Some(mut found) = self.scan.next(layouts, run).await? else { return Ok(None) };
        found.retain(|(row, _)| self.is_meant(row));
        let Some(mode) = mode.filter(|_| !found.is_empty()) else { return Ok(Some(found)) };
        let keys: Vec<bytes::Bytes> = found.into_iter().map(|(_, key)| key).collect();
        let locked = run.txn.lock(&keys, mode, WaitPolicy::Wait).await?;
        let mut newest = Vec::with_capacity(keys.len());
        for (key, locked) in keys.into_iter().zip(locked) {
            if let Some(value) = locked.value {
                let row = rows::storage_row(layouts, &key, &value)?;
                if self.is_meant(&row) {
                    newest.push((row, key));
                }
            }
        }
        Ok(Some(newest))
    }
}

/// Whether a row of the referencing table has these values, as an expression.
fn reference(incoming: &IncomingKey, values: &[Value]) -> Result<Expr> {
    let equal = incoming.slots.iter().zip(values).map(|(&slot, value)| {
        let ty = incoming.referencing.columns()[slot].ty;
        function::operator("=", Some(Expr::Column { slot, ty }), Expr::constant(value.clone(), ty))
    });
    Ok(Expr::And(equal.collect::<Result<_>>()?))
}

/// Values of the referenced columns as the referencing ones store them.
fn stored_as(parent: &Relation, incoming: &IncomingKey, values: Vec<Value>, eval: &EvalContext) -> Result<Vec<Value>> {
    let columns = incoming.referenced_slots.iter().zip(&incoming.slots);
    let stored = values.into_iter().zip(columns).map(|(value, (&slot, &other))| {
        let column = &incoming.referencing.columns()[other];
        let value = Expr::constant(value, parent.columns()[slot].ty);
        cast::coerce_assignment(value, &column.name, column.ty, column.typmod)?.eval(&[], eval)
    });
    stored.collect()
}

/// Whether a row with these values is there (again).
async fn parent_exists(parent: &Target, incoming: &IncomingKey, values: &[Value], run: &mut Run<'_>) -> Result<bool> {
    let (index, order) = &incoming.referenced_index;
    let ordered: Vec<Value> = order.iter().map(|&position| values[position].clone()).collect();
    let key = parent.layouts[*index].prefix_key(&ordered)?.into();
    Ok(run.txn.get_latest(&[key]).await?.iter().any(Option::is_some))
}

/// Those of the values that no row of the referenced table has; the others' parents are locked.
async fn without_parent<'v>(
    relation: &Relation,
    outgoing: &OutgoingKey,
    values: &'v [Row],
    run: &mut Run<'_>,
) -> Result<Vec<&'v Row>> {
    let mut keys = Vec::with_capacity(values.len());
    let mut missing = Vec::new();
    for values in values {
        match parent_key(relation, outgoing, values, run.eval)? {
            Some(key) => keys.push((values, key)),
            None => missing.push(values),
        }
    }
    let found = lock_parents(outgoing, keys.iter().map(|(_, key)| key.clone()).collect(), run).await?;
    missing.extend(keys.iter().zip(found).filter(|(_, found)| !found).map(|((values, _), _)| *values));
    Ok(missing)
}

/// Checks values that the referencing table was given earlier: those that are still there must have a parent by now.
pub(super) async fn check_children(
    (child, parent): (&Target, &Target),
    constraint: u32,
    values: &BTreeSet<Row>,
    run: &mut Run<'_>,
) -> Result<()> {
    let outgoing = child.outgoing.iter().find(|outgoing| outgoing.key.oid == constraint);
    let incoming = parent.incoming.iter().find(|incoming| incoming.key.oid == constraint);
    let (Some(outgoing), Some(incoming)) = (outgoing, incoming) else { return Ok(()) };
    let values: Vec<Row> = values.iter().cloned().collect();
    for values in values.chunks(PORTION_ROWS) {
        for values in without_parent(&child.relation, outgoing, values, run).await? {
            // Both directions have the columns in an order of their own.
            let position = |slot: &usize| outgoing.slots.iter().position(|other| other == slot);
            let ordered = incoming.slots.iter().filter_map(|slot| Some(values[position(slot)?].clone()));
            if Referencing::with_values(incoming, ordered.collect(), run)?.is_any(run).await? {
                return Err(no_parent(&child.relation, outgoing, values, run.eval));
            }
        }
    }
    Ok(())
}

/// Checks values that the referenced table has lost earlier: nobody may refer to them, unless they are back.
pub(super) async fn check_removed(
    parent: &Target,
    constraint: u32,
    values: &BTreeSet<Row>,
    run: &mut Run<'_>,
) -> Result<()> {
    let Some(incoming) = parent.incoming.iter().find(|incoming| incoming.key.oid == constraint) else { return Ok(()) };
    for values in values {
        let Some(mut referencing) = Referencing::new(&parent.relation, incoming, values, run)? else { continue };
        if referencing.is_any(run).await? && !parent_exists(parent, incoming, values, run).await? {
            return Err(still_referenced(&parent.relation, incoming, values, run));
        }
    }
    Ok(())
}

/// Whether there is a row under each of these keys of the referenced index; it is locked so that it keeps its key.
async fn lock_parents(outgoing: &OutgoingKey, keys: Vec<bytes::Bytes>, run: &mut Run<'_>) -> Result<Vec<bool>> {
    let (layouts, index) = (&outgoing.layouts, outgoing.index);
    if index == 0 {
        let locked = run.txn.lock_latest(&keys, LockMode::KeyShare, WaitPolicy::Wait).await?;
        return Ok(locked.into_iter().map(|locked| locked.value.is_some()).collect());
    }
    // An entry leads to the row, which is what is locked.
    let entries = run.txn.get_latest(&keys).await?;
    let mut parents = Vec::new();
    for (key, entry) in keys.iter().zip(&entries) {
        if let Some(entry) = entry {
            parents.push(rows::primary_key(layouts, index, key, entry)?);
        }
    }
    let mut locked = run.txn.lock_latest(&parents, LockMode::KeyShare, WaitPolicy::Wait).await?.into_iter();
    let mut parents = parents.iter();
    let mut found = Vec::with_capacity(keys.len());
    for (key, entry) in keys.iter().zip(&entries) {
        let parent = if entry.is_some() { parents.next().zip(locked.next()) } else { None };
        found.push(match parent {
            Some((parent, LockedRow { value: Some(value), .. })) => {
                layouts[index].encode_key(&rows::storage_row(layouts, parent, &value)?)? == *key
            }
            _ => false,
        });
    }
    Ok(found)
}

fn still_referenced(parent: &Relation, incoming: &IncomingKey, values: &[Value], run: &Run<'_>) -> SqlError {
    let child = &incoming.referencing;
    let message = format!(
        "update or delete on table \"{}\" violates foreign key constraint \"{}\" on table \"{}\"",
        parent.name, incoming.key.name, child.name
    );
    SqlError::new(SqlState::FOREIGN_KEY_VIOLATION, message)
        .detail(format!(
            "{} is still referenced from table \"{}\".",
            declared_key(parent, &incoming.key.referenced_columns, &incoming.referenced_slots, values, run.eval),
            child.name
        ))
        .table(&child.schema, &child.name)
        .constraint(&incoming.key.name)
}
