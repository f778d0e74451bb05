//! How a schema change is kept apart from others: by locks on what it is about, and on nothing else.
//!
//! | what it does to an object | locks | writes besides the descriptor |
//! |---|---|---|
//! | makes it | | |
//! | changes or removes it | the descriptor | its definition, if that changes (`store::definition_key`) |
//! | gives it a name | the name | the name |
//! | has it rest on another object | the other's descriptor, shared | an entry among the other's dependents |
//! | changes a table's definition | the table: waits for all who have written it or hold it by LOCK TABLE | |
//!
//! A statement works on the newest catalog there is, computes all it writes, and locks it then ([`SchemaChange::settle`]); before it looks at
//! many rows, and at its end. If somebody else has come first with any of it, what it has computed is worth nothing: it is *overtaken*,
//! and begins anew on the catalog of then, with its locks (`Session::change_schema`). So locks make statements wait and not fail. No
//! rule rests on them: should they be lost with a leader, the commit finds what is not as it was seen.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use base::{Span, TableId};
use bytes::Bytes;
use txn::{LockMode, RetryReason, SpanMode, Stamp, WaitPolicy};

use super::{SchemaChange, online::must_not_be_rekeying};
use crate::{
    catalog::{
        Routine,
        footprint::{Footprint, Scope},
        store::{self, FIRST_USER_OID, Stored},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    shared::cache,
    types::DataType,
};

/// What a statement has written, or relied on, and not locked yet.
#[derive(Default)]
pub(super) struct Unsettled {
    /// Objects that others know, and how they must not use them meanwhile.
    changed: BTreeMap<u32, LockMode>,
    names: BTreeSet<(Scope, String)>,
    rests_on: BTreeSet<u32>,
    /// The rows of tables that have another definition now.
    rows: Vec<Span>,
}

/// An object as it was before it was written.
#[derive(Default)]
struct Before {
    footprint: Option<Footprint>,
    /// What running statements go by.
    definition: Option<Bytes>,
    rows: Option<Span>,
}

impl SchemaChange<'_> {
    /// Stores an object, new or changed.
    pub(super) fn store(&mut self, object: Stored) -> Result<()> {
        let oid = object.oid();
        if let Stored::Relation(changed) = &object {
            must_not_be_rekeying(self, changed)?;
            self.state.wishes.note(self.catalog.snapshot.get(changed.id).map(|old| &**old), Some(changed));
        }
        let value = store::encode(&object.clone().within(self.catalog.snapshot.database().oid))?;
        let before = self.before(oid)?;
        self.snapshot_mut().put(object);
        if before.footprint.is_none() && oid >= FIRST_USER_OID {
            self.state.created.insert(oid);
            self.txn.put_blind(store::descriptor_key(oid), value)?;
        } else {
            self.txn.put(store::descriptor_key(oid), value)?;
        }
        if before.definition.is_some() && before.definition != self.definition(oid)? {
            self.tell_redefined(oid, before.rows)?;
        }
        let after = self.catalog.snapshot.footprint(oid).unwrap_or_default();
        self.note(oid, before.footprint.unwrap_or_default(), after)
    }

    /// Removes an object.
    pub(super) fn remove(&mut self, oid: u32) -> Result<()> {
        let before = self.before(oid)?;
        self.txn.delete(store::descriptor_key(oid), false)?;
        self.state.wishes.note(self.catalog.snapshot.get(TableId(oid)).map(|old| &**old), None);
        self.snapshot_mut().remove(oid);
        if before.definition.is_some() {
            self.tell_redefined(oid, before.rows)?;
        }
        self.note(oid, before.footprint.unwrap_or_default(), Footprint::default())
    }

    /// What statements under way know of a table is not all any more, though its descriptor stays as it is.
    pub(super) fn redefine(&mut self, id: TableId) -> Result<()> {
        let rows = self.rows_of(id)?;
        self.tell_redefined(id.0, rows)
    }

    fn tell_redefined(&mut self, oid: u32, rows: Option<Span>) -> Result<()> {
        if self.state.created.contains(&oid) {
            return Ok(());
        }
        self.unsettled.rows.extend(rows);
        Ok(self.txn.put_blind(store::definition_key(oid), store::encode(&oid)?)?)
    }

    fn before(&self, oid: u32) -> Result<Before> {
        let footprint = self.catalog.snapshot.footprint(oid);
        Ok(Before { footprint, definition: self.definition(oid)?, rows: self.rows_of(TableId(oid))? })
    }

    fn definition(&self, oid: u32) -> Result<Option<Bytes>> {
        let catalog = &self.catalog.snapshot;
        // A statement has found it by its name: once that is another table's, so are the rows that it is about to write.
        let relation = catalog.get(TableId(oid));
        let relation = relation.map(|relation| store::encode(&(relation.schema_oid, &relation.name, &relation.kind)));
        let ty = || Some(store::encode(&catalog.user_type(DataType(oid))?.definition));
        // Whoever may call it is asked at each call.
        let callable = |routine: &Arc<Routine>| Routine { acl: None, version: 0, ..Routine::clone(routine) };
        let routine = || Some(store::encode(&callable(catalog.routines.get(oid)?)));
        relation.or_else(ty).or_else(routine).transpose()
    }

    /// The keys of a table's rows; `None`: it is none, or nobody else knows where they are.
    fn rows_of(&self, id: TableId) -> Result<Option<Span>> {
        let relation = self.catalog.snapshot.get(id);
        let Some(table) = relation.and_then(|relation| relation.table()) else { return Ok(None) };
        if self.state.fresh.contains_key(&table.primary().id) {
            return Ok(None);
        }
        IndexLayout::new(id, table, table.primary())?.prefix_span(&[]).map(Some)
    }

    fn note(&mut self, oid: u32, before: Footprint, after: Footprint) -> Result<()> {
        self.state.changed.insert(oid);
        for (scope, name) in before.names.difference(&after.names) {
            self.txn.delete(store::name_key(*scope, name), true)?;
        }
        for other in before.rests_on.difference(&after.rests_on) {
            self.txn.delete(store::dependent_key(*other, oid), true)?;
        }
        for (scope, name) in after.names.difference(&before.names) {
            self.txn.put(store::name_key(*scope, name), store::encode(&oid)?)?;
            self.unsettled.names.insert((*scope, name.clone()));
        }
        for other in after.rests_on.difference(&before.rests_on) {
            self.txn.put_blind(store::dependent_key(*other, oid), store::encode(&oid)?)?;
            self.unsettled.rests_on.insert(*other);
        }
        if !self.state.created.contains(&oid) {
            // Others rest on a relation as it is, and on anything else by its name.
            let stays = before.names == after.names && self.catalog.snapshot.get(TableId(oid)).is_none();
            let mode = if stays { LockMode::NoKeyUpdate } else { LockMode::Update };
            let wanted = self.unsettled.changed.entry(oid).or_insert(mode);
            *wanted = mode.max(*wanted);
        }
        Ok(())
    }

    /// Locks all that the statement has written or relied on so far.
    pub(super) async fn settle(&mut self) -> Result<()> {
        let Unsettled { changed, names, rests_on, rows } = std::mem::take(&mut self.unsettled);
        self.hold_rows(rows, SpanMode::Redefinition).await?;
        let mut wanted: BTreeMap<LockMode, Vec<Bytes>> = BTreeMap::new();
        for (oid, mode) in &changed {
            wanted.entry(*mode).or_default().push(store::descriptor_key(*oid));
        }
        let mut taken = wanted.get(&LockMode::Update).into_iter().flatten();
        let takes_more = taken.any(|key| !self.txn.holds_in(key, LockMode::Update));
        let names = names.iter().map(|(scope, name)| store::name_key(*scope, name));
        wanted.entry(LockMode::Update).or_default().extend(names);
        for oid in rests_on.difference(&self.state.created) {
            let mode = match self.catalog.snapshot.get(TableId(*oid)) {
                Some(_) => LockMode::Share,
                None => LockMode::KeyShare,
            };
            // What belongs to the system is always there.
            if self.catalog.snapshot.footprint(*oid).is_some() {
                wanted.entry(mode).or_default().push(store::descriptor_key(*oid));
            }
        }
        for (mode, keys) in wanted.into_iter().rev() {
            self.lock(keys, mode).await?;
        }
        // Something may have come to rest on an object before the lock on it was granted.
        if takes_more {
            let now = self.txn.look_at_fences().await?;
            self.check_catalog(now)?;
        }
        for (oid, _) in changed.into_iter().filter(|(_, mode)| *mode == LockMode::Update) {
            self.txn.depend_on(store::dependents_span(oid));
        }
        Ok(())
    }

    async fn lock(&mut self, mut keys: Vec<Bytes>, mode: LockMode) -> Result<()> {
        keys.retain(|key| !self.txn.holds_in(key, mode));
        if keys.is_empty() {
            return Ok(());
        }
        let rows = self.txn.lock(&keys, mode, WaitPolicy::Wait).await?;
        match rows.iter().any(|row| row.version > self.as_of.timestamp) {
            true => Err(self.overtaken()),
            false => Ok(()),
        }
    }

    /// Waits until nobody else has written a table or keeps it by LOCK TABLE, and keeps them out until the end of the transaction:
    /// before its rows are looked at.
    pub(super) async fn hold(&mut self, id: TableId, mode: SpanMode) -> Result<()> {
        let rows = self.rows_of(id)?;
        self.hold_rows(rows.into_iter().collect(), mode).await
    }

    /// New writers queue behind whoever waits for a span. So a change that lets them go on waits for moments only, each a little longer
    /// than the last; with a `lock_timeout` it waits once.
    async fn hold_rows(&mut self, rows: Vec<Span>, mode: SpanMode) -> Result<()> {
        const MOMENT: Duration = Duration::from_millis(50);
        const PAUSE_MOMENTS: u32 = 5;
        if !self.is_online || self.txn.lock_timeout().is_some() {
            return self.wait_for_rows(rows, mode).await;
        }
        let mut patience = MOMENT;
        loop {
            self.txn.set_lock_timeout(Some(patience));
            let held = self.wait_for_rows(rows.clone(), mode).await;
            self.txn.set_lock_timeout(None);
            match held {
                Err(error) if error.state() == SqlState::LOCK_NOT_AVAILABLE => {}
                other => return other,
            }
            self.database.client.runtime.sleep(patience * PAUSE_MOMENTS).await;
            patience += MOMENT;
        }
    }

    async fn wait_for_rows(&mut self, mut rows: Vec<Span>, mode: SpanMode) -> Result<()> {
        rows.retain(|span| !self.txn.holds_span(span));
        if rows.is_empty() {
            return Ok(());
        }
        let now = self.txn.hold_spans(&rows, mode).await?;
        self.check_catalog(now)
    }

    /// While the statement waited, others may have changed the catalog.
    fn check_catalog(&mut self, now: Stamp) -> Result<()> {
        if cache::may_differ(self.as_of, now) { Err(self.overtaken()) } else { Ok(()) }
    }

    /// Ends the attempt.
    fn overtaken(&mut self) -> SqlError {
        self.is_overtaken = true;
        txn::Error::Retry { reason: RetryReason::ReadChanged, key: None, other: None }.into()
    }

    /// From now on the statement cannot begin anew, and what it writes need not stay in memory. Nothing may follow that has to be
    /// settled.
    pub(super) async fn settle_for_good(&mut self) -> Result<()> {
        self.settle().await?;
        if let Some(start) = self.start.take() {
            self.txn.release(start);
        }
        Ok(())
    }
}
