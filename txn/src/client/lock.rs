//! Locks, and moving forward in time when a locked row turns out to be newer than the transaction.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{Monotonic, Span, Timestamp, TxnId};
use storage::Stamp;

use crate::{
    client::{
        Isolation, LockedRow, Txn, TxnClient,
        open::{Held, Open, Undone},
        read::unexpected_reply,
        reclaim::{OnLoss, Reclaimed},
        times::{At, catalog_may_differ},
        wait::Patience,
    },
    command::{Blocker, Command, Key, Lock, LockMode, LockReply, Locked, RefreshReply, Unlock, WaitPolicy},
    error::{Error, Result, RetryReason},
};

impl Txn {
    /// Makes a lock that the transaction holds outlast the crash of its leader, against those who ask with
    /// [`WaitPolicy::AfterGrace`]. `on_loss` is called if the gateway was cut off for so long that the lock has expired.
    pub fn reclaim_after_crashes(&mut self, key: Key, on_loss: OnLoss) {
        let begin_ts = self.times.begin.unwrap_or_default();
        let mut state = self.open.state.lock();
        state.reclaimed.get_or_insert_with(|| Reclaimed { begin_ts, keys: [].into(), on_loss }).keys.insert(key);
    }

    /// Brings a lock under which nothing was written or decided back to a weaker mode, in the background.
    pub fn weaken(&mut self, key: Key, mode: LockMode) {
        match self.open.state.lock().locks.get_mut(&key) {
            Some(Held::Granted(grant)) if grant.mode > mode => grant.mode = mode,
            _ => return,
        }
        self.client.release(&self.open, Undone { released: Vec::new(), weakened: vec![(key, mode)] });
    }

    /// Passes a lock under which nothing was written on to a new transaction, with no moment in which a third could have it: the heir
    /// stands first in the queue before the lock is released. [`Error::LockNotAvailable`], and nothing has happened, where the lock is
    /// shared and another holder waits for more: that one would come first.
    pub fn pass_on(&mut self, key: Key) -> base::BoxFuture<'_, Result<Txn>> {
        Box::pin(async move {
            let mode = self.open.held_mode(&key).ok_or_else(|| Error::Internal("no lock to pass on".into()))?;
            let (mut heir, keys) = (self.client.begin_with(Isolation::ReadCommitted), [key.clone()]);
            heir.read_ts().await?;
            // Queues go by age.
            heir.times.begin = Some(Timestamp::ZERO);
            heir.lock_timeout = Some(self.client.options.operation_timeout);
            heir.client.watch(&heir.open);
            heir.open.queue(&keys);
            let waiting = heir.ask(&keys, &[0], mode, (WaitPolicy::Wait, Some(Duration::ZERO)), &mut [None]).await?;
            let blocker = waiting.iter().flat_map(|waiting| &waiting.blockers).next();
            if let Some(blocker) = blocker.filter(|_| mode <= LockMode::Share) {
                return Err(Error::LockNotAvailable { key, other: blocker.txn });
            }
            self.let_go(vec![key]);
            heir.lock_keys(&keys, mode, WaitPolicy::Wait, At::Latest).await?;
            Ok(heir)
        })
    }

    pub(super) async fn lock_keys(
        &mut self,
        keys: &[Key],
        mode: LockMode,
        wait: WaitPolicy,
        at: At,
    ) -> Result<Vec<LockedRow>> {
        if self.fixed {
            return Err(Error::Internal("a transaction in the past cannot lock".into()));
        }
        self.times.used = true;
        self.make_room().await?;
        self.read_ts().await?;
        if !self.client.options.faults.overtake_releases {
            self.open.released_all().await;
        }
        if matches!(wait, WaitPolicy::NoWait | WaitPolicy::SkipLocked) {
            Box::pin(self.resolve_known(keys)).await?;
        }
        self.client.watch(&self.open);
        self.open.queue(keys);
        let asking = Asking { client: self.client.clone(), open: self.open.clone() };
        let locked = self.acquire(keys, mode, wait).await?;
        self.times.firm_is_fresh = false;
        self.open.note_locked(keys, mode, &locked)?;
        drop(asking);
        if matches!(wait, WaitPolicy::SkipLocked | WaitPolicy::AfterGrace { skip_locked: true }) {
            let orphans = keys.iter().zip(&locked).filter(|(_, locked)| !locked.granted && locked.writer.is_some());
            self.client.read_over_in_background(orphans.map(|(key, _)| key.clone()).collect());
        }
        let newest = keys.iter().zip(&locked).filter(|(_, locked)| !locked.own);
        let newest = newest.max_by_key(|(_, locked)| locked.version_ts);
        if let Some((key, newest)) = newest
            && newest.version_ts > self.read_ts().await?
        {
            Box::pin(self.meet_newer(key, newest, at)).await?;
        }
        Ok(keys.iter().zip(locked).map(|(key, locked)| self.locked_row(key, locked)).collect())
    }

    /// See [`Txn::claim`].
    pub(super) async fn claim_keys(&mut self, keys: &[Key]) -> Result<Vec<LockedRow>> {
        let is_own = |key: &Key| self.writes.get(key).is_some();
        if !keys.iter().any(is_own) {
            return self.lock_keys(keys, LockMode::Update, WaitPolicy::Claim, At::Latest).await;
        }
        // What this transaction has written is taken or free to it alone, and to be written again under a lock.
        let (own, others): (Vec<Key>, Vec<Key>) = keys.iter().cloned().partition(is_own);
        let own_rows = self.lock_keys(&own, LockMode::Update, WaitPolicy::Wait, At::Latest).await?;
        let mut found: BTreeMap<Key, LockedRow> = own.into_iter().zip(own_rows).collect();
        if !others.is_empty() {
            let rows = self.lock_keys(&others, LockMode::Update, WaitPolicy::Claim, At::Latest).await?;
            found.extend(others.into_iter().zip(rows));
        }
        let missing = || Error::Internal("a claim without an answer".into());
        keys.iter().map(|key| found.get(key).cloned().ok_or_else(missing)).collect()
    }

    /// A locked row is newer than what the transaction reads.
    async fn meet_newer(&mut self, key: &Key, newest: &Locked, at: At) -> Result<()> {
        if self.times.serial {
            return self.move_forward(newest.version_ts).await;
        }
        if self.times.isolation == Isolation::RepeatableRead && at == At::Snapshot {
            let deleted = newest.value.is_none();
            let reason = if deleted { RetryReason::ConcurrentDelete } else { RetryReason::ConcurrentUpdate };
            return Err(Error::Retry { reason, key: Some(key.clone()), other: newest.writer });
        }
        Ok(())
    }

    fn locked_row(&self, key: &Key, locked: Locked) -> LockedRow {
        // SERIALIZABLE has moved forward, and reads at the version's timestamp or after it.
        let read = self.times.read.filter(|_| !self.times.serial);
        let (granted, version) = (locked.granted, locked.version_ts);
        let newer = !locked.own && read.is_some_and(|read| version > read.timestamp);
        match self.writes.get(key) {
            Some(own) => LockedRow { granted, value: own.value.clone(), newer: false, version },
            None => LockedRow { granted, value: locked.value, newer, version },
        }
    }

    /// Asks until every key is granted (or left out). At first all ranges at once; where one lets us wait, what lies behind it
    /// in key order is given back and asked for again afterwards: so two statements that lock the same rows meet in the
    /// same order, as they would in one range, and do not end in a deadlock.
    async fn acquire(&mut self, keys: &[Key], mode: LockMode, wait: WaitPolicy) -> Result<Vec<Locked>> {
        let timeout_at = self.lock_timeout.map(|timeout| self.client.runtime.now() + timeout);
        let mut patience = Patience::endless(mode);
        let mut locked: Vec<Option<Locked>> = vec![None; keys.len()];
        let mut wanted: Vec<usize> = (0..keys.len()).collect();
        loop {
            // Who holds nothing keeps nobody waiting, and is in no deadlock. Of several keys the leader may have given the first ones.
            patience.keeps_others_waiting = wanted.len() > 1
                || locked.iter().any(Option::is_some)
                || self.open.holds_anything()
                || self.spans.mark() > 0;
            let timeout = timeout_at.map(|at| at.since(self.client.runtime.now()));
            let mut waiting = self.ask(keys, &wanted, mode, (wait, timeout), &mut locked).await?;
            waiting.sort_by(|a, b| a.first_key(keys).cmp(&b.first_key(keys)));
            let mut waiting = waiting.into_iter();
            let Some(first) = waiting.next() else {
                wanted = (0..keys.len()).filter(|index| locked[*index].is_none()).collect();
                if wanted.is_empty() {
                    return Ok(locked.into_iter().flatten().collect());
                }
                continue;
            };
            self.give_up_at(timeout_at, &first.blockers)?;
            let granted_behind = wanted.iter().filter(|index| {
                locked[**index].is_some() && Some(&keys[**index]) > first.first_key(keys) && self.is_new(&keys[**index])
            });
            let behind: Vec<usize> = granted_behind.copied().chain(waiting.flat_map(|other| other.items)).collect();
            Box::pin(self.give_back(keys, &behind, &mut locked)).await?;
            wanted = first.items;
            Box::pin(self.wait_out(&mut patience, first.blockers)).await?;
        }
    }

    /// One round: fills in what is granted, and answers who lets us wait.
    async fn ask(
        &mut self,
        keys: &[Key],
        wanted: &[usize],
        mode: LockMode,
        (wait, patience): (WaitPolicy, Option<Duration>),
        locked: &mut [Option<Locked>],
    ) -> Result<Vec<Waiting>> {
        let begin_ts = self.begin_ts().await?;
        let (txn, releases) = (self.open.id, self.open.releases());
        let has_snapshot = self.times.isolation == Isolation::RepeatableRead && !self.times.serial;
        let snapshot = self.times.read.filter(|_| has_snapshot).map(|read| read.timestamp);
        let wanted_keys: Vec<Key> = wanted.iter().map(|index| keys[*index].clone()).collect();
        let make = |items: &[usize]| {
            let keys = items.iter().map(|item| wanted_keys[*item].clone()).collect();
            Command::Lock(Lock { txn, begin_ts, mode, wait, keys, patience, releases, snapshot })
        };
        let deadline = self.client.deadline();
        let replies = self.client.each_range::<LockReply>(&wanted_keys, make, deadline, &mut self.stats).await?;
        let mut waiting = Vec::new();
        for (items, reply) in replies {
            let items: Vec<usize> = items.into_iter().map(|item| wanted[item]).collect();
            match reply {
                LockReply::Granted(granted) if granted.len() == items.len() => {
                    for (index, granted) in items.into_iter().zip(granted) {
                        locked[index] = Some(granted);
                    }
                }
                LockReply::Granted(_) => return Err(unexpected_reply()),
                LockReply::Waiting(blockers) => waiting.push(Waiting { items, blockers }),
                LockReply::Locked(blocker) => {
                    self.client.settle_in_background(vec![blocker.clone()]);
                    return Err(Error::LockNotAvailable { key: blocker.key, other: blocker.txn });
                }
                LockReply::Deadlock(cycle) => return Err(Error::Deadlock(cycle)),
            }
        }
        Ok(waiting)
    }

    /// Whether a key was not held before this statement.
    fn is_new(&self, key: &Key) -> bool {
        !self.open.is_held(key)
    }

    /// Releases locks, or places in queues, that this statement will ask for again.
    async fn give_back(&mut self, keys: &[Key], behind: &[usize], locked: &mut [Option<Locked>]) -> Result<()> {
        if behind.is_empty() {
            return Ok(());
        }
        for index in behind {
            locked[*index] = None;
        }
        let (txn, releases) = (self.open.id, self.open.next_release());
        let released: Vec<Key> =
            behind.iter().map(|index| &keys[*index]).filter(|key| self.is_new(key)).cloned().collect();
        let make = |items: &[usize]| {
            let keys = items.iter().map(|item| released[*item].clone()).collect();
            Command::Unlock(Unlock { txn, keys, weaken: Vec::new(), releases })
        };
        let deadline = self.client.deadline();
        self.client.each_range::<()>(&released, make, deadline, &mut self.stats).await?;
        Ok(())
    }

    pub(super) fn give_up_at(&self, timeout_at: Option<Monotonic>, blockers: &[Blocker]) -> Result<()> {
        match blockers.first() {
            Some(first) if timeout_at.is_some_and(|at| self.client.runtime.now() >= at) => {
                self.client.settle_in_background(blockers.to_vec());
                Err(Error::LockTimeout { key: first.key.clone(), other: first.txn })
            }
            _ => Ok(()),
        }
    }

    /// Where the transaction would commit: above all that it has seen under locks, and everything that must be true at the
    /// commit is.
    pub(super) async fn write_ts(&mut self) -> Result<Timestamp> {
        let Some(read) = self.times.read else { return self.read_ts().await };
        let newest = self.open.newest_seen();
        if self.times.serial {
            return Ok(read.timestamp);
        }
        if self.times.firm.timestamp.max(read.timestamp) <= newest {
            Box::pin(self.move_forward(newest)).await?;
        } else if self.times.firm.timestamp < read.timestamp {
            Box::pin(self.refresh(self.times.firm, read)).await?;
            self.times.firm = read;
        }
        Ok(self.times.firm.timestamp)
    }

    /// Moves the transaction to a fresh timestamp above `at_least`, after showing that all that must be true at the commit is
    /// unchanged there. Below SERIALIZABLE, plain reads stay where they are.
    pub(super) async fn move_forward(&mut self, at_least: Timestamp) -> Result<()> {
        let stamp = self.fresh_stamp().await?;
        if stamp.timestamp <= at_least {
            // Timestamps come from one oracle in order; whoever wrote `at_least` had it from there before us.
            return Err(Error::Internal(format!("the oracle answered {} after {at_least}", stamp.timestamp)));
        }
        self.move_to(stamp).await
    }

    pub(super) async fn move_to(&mut self, stamp: Stamp) -> Result<()> {
        if let Some(from) = self.times.refreshed_to() {
            self.refresh(from, stamp).await?;
        }
        self.times.move_to(stamp);
        Ok(())
    }

    /// Checks that nothing this transaction depends on changed within `(from, to]`. Keys locked at or before `from` are left
    /// out: the commit checks them against what was seen under the lock.
    async fn refresh(&mut self, from: Stamp, to: Stamp) -> Result<()> {
        if self.client.options.faults.skip_refresh {
            return Ok(());
        }
        let catalog_may_differ = catalog_may_differ(from, to);
        let (from, to) = (from.timestamp, to.timestamp);
        let (strict, premises) = {
            let open = self.open.state.lock();
            let checked = |key: &Key| match open.locks.get(key) {
                Some(Held::Granted(grant)) => grant.seen <= from && !grant.presence_only(),
                _ => false,
            };
            let mut strict = self.premises.unanswered.spans(checked);
            if catalog_may_differ {
                strict.extend(self.depends.spans(checked));
            }
            if self.times.serial {
                strict.extend(self.reads.spans(checked));
            }
            (strict, self.premises.spans(checked))
        };
        let mut spans: Vec<Span> = strict.iter().chain(&premises).cloned().collect();
        if spans.is_empty() {
            return Ok(());
        }
        spans.sort();
        self.stats.refreshes += 1;
        let mut changed = self.find_change(&spans, from, to).await?;
        if let Some((key, _)) = &changed
            && premises.iter().any(|span| span.contains(key))
        {
            // That need not matter. The rest must be as it was.
            changed = if strict.is_empty() { None } else { self.find_change(&strict, from, to).await? };
            if changed.is_none() {
                return self.ask_premises_again(to).await;
            }
        }
        match changed {
            Some((key, other)) => {
                Err(Error::Retry { reason: RetryReason::ReadChanged, key: Some(key), other: Some(other) })
            }
            None => Ok(()),
        }
    }

    /// Something that has changed in these spans within `(from, to]`, and by whom. `None`: from now on they count as read at `to`.
    pub(super) async fn find_change(
        &mut self,
        spans: &[Span],
        from: Timestamp,
        to: Timestamp,
    ) -> Result<Option<(Key, TxnId)>> {
        let txn = self.open.id;
        let mut patience = Patience::until(self.client.deadline(), None);
        let mut left = spans.to_vec();
        while !left.is_empty() {
            let known = self.fates.known_at(to);
            let make = |spans: &[Span]| Command::Refresh { txn, spans: spans.to_vec(), from, to, known: known.clone() };
            let deadline = self.client.deadline();
            let replies = self.client.each_span::<RefreshReply>(&left, make, deadline, &mut self.stats).await?;
            left.clear();
            let mut blockers = Vec::new();
            for reply in replies {
                match reply {
                    RefreshReply::Done => {}
                    RefreshReply::Partly { rest } => left.extend(rest),
                    RefreshReply::TooOld => return Err(Error::TooOld),
                    RefreshReply::Changed { key, other } => return Ok(Some((key, other))),
                    RefreshReply::Blocked { blockers: by, rest } => {
                        blockers.extend(by);
                        left.extend(rest);
                    }
                }
            }
            if !blockers.is_empty() {
                Box::pin(self.look_past(&mut patience, blockers, to)).await?;
            }
        }
        Ok(None)
    }
}

/// A request for locks under way. Dropped before everything is granted, by an error or because its statement was cancelled, it is
/// withdrawn: a savepoint may bring the transaction back to life, and others need not wait for that.
struct Asking {
    client: TxnClient,
    open: Arc<Open>,
}

impl Drop for Asking {
    fn drop(&mut self) {
        self.client.wait_is_over(&self.open);
        self.client.release(&self.open, self.open.take_asked());
    }
}

/// A range that lets us wait, and for whom.
struct Waiting {
    items: Vec<usize>,
    blockers: Vec<Blocker>,
}

impl Waiting {
    fn first_key<'k>(&self, keys: &'k [Key]) -> Option<&'k Key> {
        self.items.iter().map(|item| &keys[*item]).min()
    }
}
