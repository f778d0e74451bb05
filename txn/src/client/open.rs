//! What a transaction holds at the leaders, as its gateway knows it: shared with the heartbeat.

use std::{collections::BTreeMap, future::poll_fn, sync::Arc, task::Poll, time::Duration};

use base::{Monotonic, Span, Timestamp, TxnId};
use futures::{FutureExt, channel::oneshot};
use parking_lot::Mutex;

use crate::{
    client::{TxnClient, TxnStats, reclaim::Reclaimed},
    command::{Check, Command, Key, LockMode, Locked, Unlock},
    error::{Error, Result, RetryReason},
};

/// By how much a release is late with the planted fault.
const OVERTAKEN_FOR: Duration = Duration::from_millis(10);

/// The part of a transaction that its heartbeat needs too.
#[derive(Debug)]
pub(crate) struct Open {
    pub id: TxnId,
    pub began: Monotonic,
    pub state: Mutex<OpenState>,
    /// Held while a reclaim is under way, which no release may overtake.
    pub reclaiming: Arc<futures::lock::Mutex<()>>,
}

#[derive(Debug, Default)]
pub(crate) struct OpenState {
    pub locks: BTreeMap<Key, Held>,
    /// What was seen without a lock, or under one that was given back to a savepoint, and must be true nevertheless.
    pub seen_before: BTreeMap<Key, Grant>,
    /// What each grant since the first savepoint replaced, oldest first. `None`: there is no savepoint.
    log: Option<Vec<(Key, Option<Grant>)>>,
    /// The keys of a request for locks that has not ended well yet.
    asked: Vec<Key>,
    /// How often locks have been given back ([`Unlock::releases`]).
    releases: u32,
    /// The deadlock detector was told of a wait.
    pub reported: bool,
    /// Locks are being given back.
    releasing: Option<oneshot::Receiver<()>>,
    /// Where the fate of the transaction is kept, once its commit has begun.
    pub decider: Option<Key>,
    /// The same, once there may be an intent to keep alive.
    pub primary: Option<Key>,
    pub reclaimed: Option<Reclaimed>,
    watched: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Held {
    /// Asked for; the leader may keep a place in the queue, or the lock.
    Queued,
    Granted(Grant),
}

/// A lock, and what was seen under it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Grant {
    pub mode: LockMode,
    /// The newest version at that time.
    pub seen: Timestamp,
    /// Whether it had a value.
    pub present: bool,
}

impl Grant {
    /// The transaction depends on the key's being there, and on nothing else.
    pub(crate) fn presence_only(&self) -> bool {
        self.mode == LockMode::KeyShare && self.present
    }

    pub(crate) fn check(&self, key: &Key) -> Check {
        Check { key: key.clone(), seen: self.seen, presence: self.presence_only() }
    }
}

/// Locks to give back, and locks to weaken.
#[derive(Debug, Default)]
pub(crate) struct Undone {
    pub released: Vec<Key>,
    pub weakened: Vec<(Key, LockMode)>,
}

impl Undone {
    pub(crate) fn is_empty(&self) -> bool {
        self.released.is_empty() && self.weakened.is_empty()
    }
}

impl Open {
    pub(crate) fn new(id: TxnId, began: Monotonic) -> Arc<Open> {
        Arc::new(Open { id, began, state: Mutex::default(), reclaiming: Arc::default() })
    }

    /// What was seen of a key under its lock, if the whole of it counts.
    pub(crate) fn seen(&self, key: &Key) -> Option<Timestamp> {
        match self.state.lock().locks.get(key) {
            Some(Held::Granted(grant)) if !grant.presence_only() => Some(grant.seen),
            _ => None,
        }
    }

    pub(crate) fn is_held(&self, key: &Key) -> bool {
        self.held_mode(key).is_some()
    }

    pub(crate) fn held_mode(&self, key: &Key) -> Option<LockMode> {
        match self.state.lock().locks.get(key) {
            Some(Held::Granted(grant)) => Some(grant.mode),
            _ => None,
        }
    }

    /// The transaction has been told that the key has a value, and may have acted on that.
    pub(crate) fn rely_on_presence(&self, key: &Key, seen: Timestamp) {
        let mut state = self.state.lock();
        // What is known already is checked as well, and says at least as much.
        if !matches!(state.locks.get(key), Some(Held::Granted(_))) {
            let grant = Grant { mode: LockMode::KeyShare, seen, present: true };
            state.seen_before.entry(key.clone()).or_insert(grant);
        }
    }

    pub(crate) fn forget_seen(&self, span: &Span) {
        self.state.lock().seen_before.retain(|key, _| !span.contains(key));
    }

    pub(crate) fn holds_nothing(&self) -> bool {
        let state = self.state.lock();
        state.locks.is_empty() && state.seen_before.is_empty()
    }

    /// The newest version that was seen under a lock.
    pub(crate) fn newest_seen(&self) -> Timestamp {
        let state = self.state.lock();
        let granted = state.locks.values().filter_map(|held| match held {
            Held::Granted(grant) => Some(grant.seen),
            Held::Queued => None,
        });
        granted.max().unwrap_or(Timestamp::ZERO)
    }

    /// Whether somebody may wait for a lock of this transaction, or for what it has written early.
    pub(crate) fn holds_anything(&self) -> bool {
        let state = self.state.lock();
        state.primary.is_some() || state.locks.values().any(|held| *held != Held::Queued)
    }

    pub(crate) fn releases(&self) -> u32 {
        self.state.lock().releases
    }

    /// Locks are about to be given back once more; how often they had been before.
    pub(crate) fn next_release(&self) -> u32 {
        let mut state = self.state.lock();
        state.releases += 1;
        state.releases - 1
    }

    /// Waits until everything that was given back is released.
    pub(crate) async fn released_all(&self) {
        poll_fn(|cx| {
            let mut state = self.state.lock();
            // An error: there was too much to do in the background. Then the locks are still held, which does no harm.
            let pending = state.releasing.as_mut().is_some_and(|releasing| releasing.poll_unpin(cx).is_pending());
            if pending {
                return Poll::Pending;
            }
            state.releasing = None;
            Poll::Ready(())
        })
        .await;
    }

    pub(crate) fn queue(&self, keys: &[Key]) {
        let mut state = self.state.lock();
        state.asked = keys.to_vec();
        for key in keys {
            state.locks.entry(key.clone()).or_insert(Held::Queued);
        }
    }

    /// What a request for locks that has not ended well may have left at the leaders: places and locks of which nobody was told, and
    /// locks that are stronger than anybody knows.
    pub(crate) fn take_asked(&self) -> Undone {
        let mut state = self.state.lock();
        let mut undone = Undone::default();
        for key in std::mem::take(&mut state.asked) {
            match state.locks.get(&key) {
                Some(Held::Granted(grant)) => undone.weakened.push((key, grant.mode)),
                Some(Held::Queued) => {
                    state.locks.remove(&key);
                    undone.released.push(key);
                }
                None => {}
            }
        }
        undone
    }

    /// Remembers what was seen under each lock. A lock that was held before and now shows something newer was lost in
    /// between.
    pub(crate) fn note_locked(&self, keys: &[Key], mode: LockMode, locked: &[Locked]) -> Result<()> {
        let mut state = self.state.lock();
        for (key, locked) in keys.iter().zip(locked) {
            let before = match state.locks.get(key) {
                Some(Held::Granted(grant)) => Some(*grant),
                _ => None,
            };
            if !locked.granted || locked.own {
                if before.is_none() {
                    state.locks.remove(key);
                }
                continue;
            }
            let mut grant = Grant { mode, seen: locked.version_ts, present: locked.value.is_some() };
            let known = [before, state.seen_before.get(key).copied()];
            if known.into_iter().flatten().any(|known| known.is_contradicted_by(&grant)) {
                let reason = if before.is_some() { RetryReason::LockLost } else { RetryReason::ReadChanged };
                return Err(Error::Retry { reason, key: Some(key.clone()), other: locked.writer });
            }
            if let Some(before) = before {
                grant.mode = grant.mode.max(before.mode);
            }
            if before != Some(grant) {
                state.locks.insert(key.clone(), Held::Granted(grant));
                if let Some(log) = &mut state.log {
                    log.push((key.clone(), before));
                }
            }
        }
        state.asked.clear();
        Ok(())
    }

    /// From now on grants can be undone; how many of them there are.
    pub(crate) fn mark(&self) -> usize {
        self.state.lock().log.get_or_insert_default().len()
    }

    /// Nothing will be undone any more.
    pub(crate) fn forget_marks(&self) {
        self.state.lock().log = None;
    }

    /// Undoes all grants but the first `mark`. `seen_counts`: what was seen under them must still be true at the commit.
    pub(crate) fn rollback_to(&self, mark: usize, seen_counts: bool) -> Undone {
        let mut state = self.state.lock();
        let mut before = BTreeMap::new();
        for (key, grant) in state.log.as_mut().map(|log| log.split_off(mark.min(log.len()))).unwrap_or_default() {
            // The first entry of a key tells how it was at the mark.
            before.entry(key).or_insert(grant);
        }
        let mut undone = Undone::default();
        for (key, before) in before {
            let Some(Held::Granted(now)) = state.locks.get(&key).copied() else { continue };
            // What was seen as a whole counts more than mere presence.
            if seen_counts && state.seen_before.get(&key).is_none_or(Grant::presence_only) {
                state.seen_before.insert(key.clone(), now);
            }
            match before {
                Some(before) => {
                    state.locks.insert(key.clone(), Held::Granted(before));
                    undone.weakened.push((key, before.mode));
                }
                None => {
                    state.locks.remove(&key);
                    undone.released.push(key);
                }
            }
        }
        undone
    }

    /// Forgets locks that a request of the commit has released.
    pub(crate) fn released<'k>(&self, keys: impl Iterator<Item = &'k Key>) {
        let mut state = self.state.lock();
        if state.locks.is_empty() {
            return;
        }
        for key in keys {
            state.locks.remove(key);
        }
    }

    /// Forgets what was locked or seen of keys that have an early intent: that keeps others out, and was put only because all was as
    /// it had been seen.
    pub(crate) fn written<'k>(&self, keys: impl Iterator<Item = &'k Key>) {
        let mut state = self.state.lock();
        for key in keys {
            state.locks.remove(key);
            state.seen_before.remove(key);
        }
    }

    pub(crate) fn take_locks(&self) -> Vec<Key> {
        std::mem::take(&mut self.state.lock().locks).into_keys().collect()
    }

    /// The first key at or after `from` that this transaction holds, with the primary among them.
    pub(crate) fn next_key(&self, from: &Key) -> Option<Key> {
        let state = self.state.lock();
        let lock = state.locks.range::<Key, _>(from..).next().map(|(key, _)| key);
        let primary = state.primary.as_ref().filter(|key| *key >= from);
        lock.into_iter().chain(primary).min().cloned()
    }

    /// Whether it was watched before; it is now.
    pub(crate) fn watch(&self) -> bool {
        std::mem::replace(&mut self.state.lock().watched, true)
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.state.lock().watched
    }
}

impl Grant {
    /// What is seen now is not what the transaction has relied on.
    fn is_contradicted_by(&self, now: &Grant) -> bool {
        if self.presence_only() { !now.present } else { now.seen > self.seen }
    }
}

impl TxnClient {
    /// Gives locks back in the background, one lot after the other. The next request for locks waits for that
    /// ([`Open::released_all`]), lest it be overtaken by the release of what it has just taken.
    pub(crate) fn release(&self, open: &Open, undone: Undone) {
        if undone.is_empty() {
            return;
        }
        let (done, released) = oneshot::channel();
        let earlier = open.state.lock().releasing.replace(released);
        let reclaiming = Arc::clone(&open.reclaiming);
        let (client, txn, releases) = (self.clone(), open.id, open.next_release());
        self.background(Box::pin(async move {
            if let Some(earlier) = earlier {
                let _dropped = earlier.await;
            }
            drop(reclaiming.lock().await);
            if client.options.faults.overtake_releases {
                // As on a gateway that has much to do in the background.
                client.runtime.sleep(OVERTAKEN_FOR).await;
            }
            client.give_back(txn, undone, releases).await;
            // The transaction may be over.
            let _nobody_waits = done.send(());
        }));
    }

    /// Gives back all locks of a transaction that is over, in the background.
    pub(crate) fn release_all(&self, open: &Open) {
        self.release(open, Undone { released: open.take_locks(), weakened: Vec::new() });
    }

    /// Releases and weakens locks.
    async fn give_back(&self, txn: TxnId, undone: Undone, releases: u32) {
        let Undone { released, weakened } = undone;
        let keys: Vec<Key> = released.iter().chain(weakened.iter().map(|(key, _)| key)).cloned().collect();
        let make = |items: &[usize]| {
            let (mut gone, mut weaken) = (Vec::new(), Vec::new());
            for &item in items {
                match item.checked_sub(released.len()) {
                    None => gone.push(keys[item].clone()),
                    Some(item) => weaken.push(weakened[item].clone()),
                }
            }
            Command::Unlock(Unlock { txn, keys: gone, weaken, releases })
        };
        let deadline = self.deadline();
        // What cannot be released now expires at its leader.
        if let Err(error) = self.each_range::<()>(&keys, make, deadline, &mut TxnStats::default()).await {
            tracing::debug!(%txn, %error, "locks are left to expire");
        }
    }
}
