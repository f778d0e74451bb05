//! The replicated state machine of one replica: what is applied, and the committed entries that come next. It knows nothing of
//! leadership or of requests; `range::apply` drives it.

use std::collections::VecDeque;

use base::{NodeId, RangeId, Rng};
use bytes::Bytes;
use raft::eraftpb::Entry;

use crate::{
    check::CheckId,
    engine::{Engine, WriteBatch},
    error::{Error, Result},
    keys,
    oracle::SystemState,
    range::{
        Descriptor, admin,
        apply::{Applied, Body, Proposal, ReplicaState},
        border::Border,
        digest::{Capture, Hashing},
        large_write::{LargeWrite, WriteHead, is_run},
        merge::Absorption,
        tombstone::Tombstone,
    },
    store::output::{Context, Upcall},
};

/// A follower with more than this to apply takes no further entries.
const BACKLOG_BYTES_MAX: usize = 64 << 20;
/// So many entries of the backlog are searched for a run to prepare.
const LOOK_AHEAD_MAX: usize = 16;

pub(super) struct StateMachine {
    id: RangeId,
    /// `None`: uninitialised.
    state: Option<ReplicaState>,
    /// Range 1 only.
    system: Option<SystemState>,
    /// Committed entries that are not applied yet. Between two steps there are any only while a job is at work on the first,
    /// or it waits for room.
    backlog: VecDeque<Entry>,
    /// The first entry of the backlog, while it waits for other replicas on this node to leave its keys.
    awaiting: Option<Absorption>,
    /// A later entry of the backlog that is being prepared.
    upcoming: Option<LargeWrite>,
    /// Its data is bad: see `range::shed`.
    is_shed: bool,
    /// The batches and the dice of [`crate::store::Faults::apply_twice`].
    planted: Vec<(u64, WriteBatch)>,
    rng: Rng,
}

/// The leader that proposed an entry, and its number for the proposal.
pub(super) struct Author {
    pub(super) node: NodeId,
    pub(super) term: u64,
    pub(super) id: u64,
}

impl StateMachine {
    pub(super) fn new(id: RangeId, state: Option<ReplicaState>, system: Option<SystemState>, rng: Rng) -> StateMachine {
        StateMachine {
            id,
            state,
            system,
            backlog: VecDeque::new(),
            awaiting: None,
            upcoming: None,
            is_shed: false,
            planted: Vec::new(),
            rng,
        }
    }

    pub(super) fn state(&self) -> Option<&ReplicaState> {
        self.state.as_ref()
    }

    pub(super) fn is_initialized(&self) -> bool {
        self.state.is_some()
    }

    pub(super) fn applied_index(&self) -> u64 {
        self.state.as_ref().map_or(0, |state| state.applied_index)
    }

    pub(super) fn system(&self) -> Option<&SystemState> {
        self.system.as_ref()
    }

    pub(super) fn has_backlog(&self) -> bool {
        !self.backlog.is_empty()
    }

    pub(super) fn is_backlog_full(&self) -> bool {
        self.backlog.iter().map(|entry| entry.data.len()).sum::<usize>() > BACKLOG_BYTES_MAX
    }

    pub(super) fn is_shed(&self) -> bool {
        self.is_shed
    }

    pub(super) fn shed(&mut self) {
        self.is_shed = true;
    }

    /// Goes on from a state that a split or a snapshot has put into the engine.
    pub(super) fn reset(&mut self, state: ReplicaState) {
        (self.state, self.is_shed) = (Some(state), false);
    }

    pub(super) fn reload_system(&mut self, engine: &dyn Engine) -> Result<()> {
        self.system = Some(SystemState::load(engine)?);
        Ok(())
    }

    /// Adds committed entries to the backlog, except those that are applied already.
    pub(super) fn enqueue(&mut self, committed: Vec<Entry>) {
        let applied = self.applied_index();
        self.backlog.extend(committed.into_iter().filter(|entry| entry.index > applied));
    }

    /// Takes the entries for the next write out of the backlog. A large write at its front is left to a job instead.
    pub(super) fn take_or_start_job(&mut self, cx: &mut Context<'_>) -> Option<Vec<Entry>> {
        let first = self.backlog.front()?;
        self.awaiting = Absorption::of(first)
            .filter(|absorption| self.state.as_ref().is_some_and(|state| state.may_absorb(&absorption.right)));
        if self.awaiting.is_some() {
            return None;
        }
        let is_small = |entry: &&Entry| entry.data.len() < cx.options.apply_job_bytes && !Absorption::is_in(entry);
        let small = self.backlog.iter().take_while(is_small).count();
        if small == 0
            && let Some((head, state)) = WriteHead::of(first).zip(self.state.as_ref())
            && head.epoch == state.descriptor.epoch
            && state.borders.start != Border::Frozen
        {
            let write =
                self.upcoming.take_if(|write| write.index() == first.index).unwrap_or_else(|| LargeWrite::new(first));
            let mut state = state.clone();
            state.advance(first);
            write.start(state, cx);
            return None;
        }
        Some(self.backlog.drain(..small.max(1)).collect())
    }

    /// Has the next large run of the backlog prepared, while a job is at work on the first entry.
    pub(super) fn look_ahead(&mut self, cx: &mut Context<'_>) {
        let applied = self.applied_index();
        if self.upcoming.as_ref().is_none_or(|write| write.index() <= applied) {
            let mut next = self.backlog.iter().skip(1).take(LOOK_AHEAD_MAX);
            let run = next.find(|entry| entry.data.len() >= cx.options.apply_job_bytes && is_run(entry));
            self.upcoming = run.map(|entry| LargeWrite::prepared_early(entry, cx));
        }
    }

    /// The range that the first entry of the backlog waits to absorb.
    pub(super) fn awaited(&self) -> Option<&Descriptor> {
        self.awaiting.as_ref().map(|absorption| &absorption.right)
    }

    /// Starts the job of the entry that was waiting.
    pub(super) fn absorb(&mut self, cx: &mut Context<'_>) {
        if let (Some(absorption), Some(entry), Some(state)) = (self.awaiting.take(), self.backlog.front(), &self.state)
        {
            absorption.start_job(entry, state.clone(), cx);
        }
    }

    /// Notes that a job has written the first entry of the backlog.
    pub(super) fn end_job(&mut self) -> Result<(Option<Author>, Applied)> {
        let entry = self.backlog.pop_front().expect("the entry of a job stays in the backlog");
        let state = self.initialized_state()?;
        state.advance(&entry);
        let author = |node, id| Author { node, term: entry.term, id };
        let Some(absorption) = Absorption::of(&entry) else {
            return Ok((WriteHead::of(&entry).map(|head| author(head.proposer, head.id)), Applied::Done));
        };
        absorption.extend(state);
        let Proposal { proposer, id, .. } = Proposal::decode(&entry.context)?;
        Ok((Some(author(proposer, id)), Applied::Absorbed(absorption.right)))
    }

    /// Applies committed entries in one write. Returns what came of each proposal.
    pub(super) fn apply(&mut self, entries: &[Entry], cx: &mut Context<'_>) -> Result<Vec<(Author, Applied)>> {
        let mut batch = WriteBatch::default();
        let mut finished = Vec::new();
        for entry in entries {
            self.initialized_state()?.advance(entry);
            let bytes = Proposal::bytes_of(entry);
            if !bytes.is_empty() {
                let proposal = Proposal::decode(bytes)?;
                let applied = self.apply_body(proposal.epoch, proposal.body, entry.index, &mut batch, cx)?;
                finished.push((Author { node: proposal.proposer, term: entry.term, id: proposal.id }, applied));
            }
        }
        self.initialized_state()?.put(&mut batch)?;
        cx.engine.write(&batch)?;
        *cx.out.counters.entry("entries_applied").or_default() += finished.len() as u64;
        Ok(finished)
    }

    fn apply_body(
        &mut self,
        epoch: u64,
        body: Body,
        index: u64,
        batch: &mut WriteBatch,
        cx: &mut Context<'_>,
    ) -> Result<Applied> {
        let range = self.id;
        let state = self.initialized_state()?;
        let stale = epoch != state.descriptor.epoch || state.borders.start == Border::Frozen;
        match body {
            Body::Write(_) | Body::Split { .. } | Body::LooseSplit { .. } | Body::Change(_) | Body::Border(_)
                if stale =>
            {
                cx.out.count("entries_rejected");
                Ok(Applied::Rejected(state.descriptor.span.clone()))
            }
            Body::Write(write) => {
                if cx.options.faults.apply_twice {
                    self.plant_apply_twice(&write, batch);
                }
                batch.ops.extend(write.ops);
                Ok(Applied::Done)
            }
            Body::Split { key, child } => split(state, &key, (child, Border::Pinned), batch, cx),
            Body::LooseSplit { key, child } => split(state, &key, (child, Border::Loose), batch, cx),
            Body::Border(border) if state.borders.start.may_become(border) => {
                state.borders.start = border;
                Ok(Applied::Border)
            }
            // An absorption that takes effect is applied by a job.
            Body::Border(_) | Body::Absorb(_) => Ok(Applied::Rejected(state.descriptor.span.clone())),
            Body::Change(change) => {
                let Some(changed) = state.descriptor.changed(change) else {
                    return Ok(Applied::Rejected(state.descriptor.span.clone()));
                };
                state.descriptor = changed;
                Ok(Applied::Changed { change, epoch: state.descriptor.epoch })
            }
            Body::Check(order) => {
                // The view must show this entry's state exactly: all before it, and nothing of the rest of this write.
                state.put(batch)?;
                cx.engine.write(&std::mem::take(batch))?;
                let id = CheckId { range, term: state.applied_term, index };
                let hashing = Hashing::new(&state.descriptor.span, &**cx.engine);
                cx.out.upcalls.push_back(Upcall::Captured(Capture { id, order, hashing }));
                Ok(Applied::Done)
            }
            Body::System(command) => {
                let misplaced = || Error::Corrupt(format!("a command of the system range in the log of {range}"));
                self.system.as_mut().ok_or_else(misplaced)?.apply(index, command, batch)
            }
        }
    }

    /// [`crate::store::Faults::apply_twice`]: some batches are written again after up to eight later ones.
    fn plant_apply_twice(&mut self, write: &WriteBatch, batch: &mut WriteBatch) {
        let mut later = Vec::new();
        for (countdown, old) in std::mem::take(&mut self.planted) {
            match countdown {
                0 => batch.ops.extend(old.ops),
                _ => later.push((countdown - 1, old)),
            }
        }
        self.planted = later;
        if self.rng.chance(1, 3) {
            self.planted.push((self.rng.below(8), write.clone()));
        }
    }

    fn initialized_state(&mut self) -> Result<&mut ReplicaState> {
        let id = self.id;
        self.state.as_mut().ok_or_else(|| Error::Corrupt(format!("{id} applies an entry without knowing its span")))
    }
}

/// Gives the keys from `key` on to a new range.
fn split(
    state: &mut ReplicaState,
    key: &Bytes,
    (child, border): (RangeId, Border),
    batch: &mut WriteBatch,
    cx: &Context<'_>,
) -> Result<Applied> {
    let Some((left, right)) = admin::split(&state.descriptor, key, child) else {
        return Ok(Applied::Rejected(state.descriptor.span.clone()));
    };
    let mut right = ReplicaState::initial(right);
    state.descriptor = left;
    (state.borders, right.borders) = state.borders.split(child, border);
    // The child may have come and gone on this node while its parent lagged.
    if Tombstone::exists(child, &**cx.engine)? {
        keys::clear(&right.descriptor.span, batch);
    } else {
        right.put(batch)?;
    }
    Ok(Applied::Split(right))
}
