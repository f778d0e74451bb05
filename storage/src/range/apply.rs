//! A committed entry becomes changes of the engine: bytes only, the same on every replica, once per index.
//!
//! Small entries are applied by the core, many in one write. A large one is applied by a job, and later entries of its range wait
//! for it; ranges apply on as many cores as there are. Until the job has reported, the engine may be ahead of the replica's state.
//! The leader does not notice, as the entry's keys are still latched; followers read from a view that stands still; and no snapshot
//! is taken or installed.

use base::{NodeId, RangeId, Span};
use bytes::Bytes;
use raft::eraftpb::Entry;
use serde::{Deserialize, Serialize};

use crate::{
    encoding,
    engine::{ColumnFamily, WriteBatch},
    error::{Error, Result},
    keys,
    oracle::SystemCommand,
    range::{
        Change, Descriptor,
        border::{Border, Borders},
        digest::CheckOrder,
        log::{INITIAL_INDEX, INITIAL_TERM},
        machine::Author,
        merge::{self, Absorption},
        replica::Replica,
    },
    store::output::{Context, SplitApplied, Target, Upcall},
};

/// What an entry of the log holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    /// Who waits for it, under which number, if that node is still the leader of the entry's term.
    pub proposer: NodeId,
    pub id: u64,
    /// The epoch of the range when the proposal was evaluated. In another epoch the span may be another: not applied.
    pub epoch: u64,
    pub body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    Write(WriteBatch),
    /// Keys from `key` on become the range `child`, whose border is pinned.
    Split {
        key: Bytes,
        child: RangeId,
    },
    /// Only in the system range.
    System(SystemCommand),
    Change(Change),
    /// As `Split`, with a loose border.
    LooseSplit {
        key: Bytes,
        child: RangeId,
    },
    /// Changes the border at which the range begins.
    Border(Border),
    Absorb(Box<Absorption>),
    Check(CheckOrder),
}

impl Proposal {
    pub fn encode(&self) -> Result<Vec<u8>> {
        encoding::encode(self).map_err(|error| Error::Refused(format!("proposal: {error}")))
    }

    /// The bytes of the proposal in an entry; empty in the first entry of a leader.
    pub(super) fn bytes_of(entry: &Entry) -> &Bytes {
        if entry.context.is_empty() { &entry.data } else { &entry.context }
    }

    /// The epoch from which an entry gives `node` a replica, if it is such an entry.
    pub(super) fn adds(entry: &Entry, node: NodeId) -> Option<u64> {
        let proposal = Proposal::decode(&entry.context).ok()?;
        matches!(proposal.body, Body::Change(change) if change.added() == Some(node)).then_some(proposal.epoch + 1)
    }

    pub fn decode(bytes: &[u8]) -> Result<Proposal> {
        postcard::from_bytes(bytes).map_err(|error| Error::Corrupt(format!("entry of the log: {error}")))
    }
}

/// What a node keeps about its replica, in the same batch as the data it describes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaState {
    pub descriptor: Descriptor,
    pub applied_index: u64,
    pub applied_term: u64,
    /// Stored after the rest, so that states without it read as they are.
    #[serde(skip)]
    pub borders: Borders,
}

impl ReplicaState {
    /// A range before its first entry.
    pub fn initial(descriptor: Descriptor) -> ReplicaState {
        ReplicaState {
            descriptor,
            applied_index: INITIAL_INDEX,
            applied_term: INITIAL_TERM,
            borders: Borders::default(),
        }
    }

    pub(super) fn advance(&mut self, entry: &Entry) {
        assert_eq!(entry.index, self.applied_index + 1, "entries are applied without a gap");
        (self.applied_index, self.applied_term) = (entry.index, entry.term);
    }

    pub fn put(&self, batch: &mut WriteBatch) -> Result<()> {
        let value = encoding::encode(&(self, self.borders)).map_err(corrupt_state)?;
        batch.put(ColumnFamily::Meta, keys::replica_state(self.descriptor.id), value);
        Ok(())
    }

    pub fn decode(bytes: &[u8]) -> Result<ReplicaState> {
        let (state, rest): (ReplicaState, _) = postcard::take_from_bytes(bytes).map_err(corrupt_state)?;
        let borders =
            if rest.is_empty() { state.borders } else { postcard::from_bytes(rest).map_err(corrupt_state)? };
        Ok(ReplicaState { borders, ..state })
    }
}

fn corrupt_state(error: postcard::Error) -> Error {
    Error::Corrupt(format!("replica state: {error}"))
}

/// What came of an entry.
#[derive(Debug)]
pub enum Applied {
    Done,
    RangeId(RangeId),
    /// Proposed in another epoch: nothing was changed.
    Rejected(Span),
    Split(ReplicaState),
    Border,
    /// This range is part of ours now.
    Absorbed(Descriptor),
    /// A change of the replicas has begun `epoch`.
    Changed {
        change: Change,
        epoch: u64,
    },
    /// False: another list of members has come first.
    Members {
        is_next: bool,
    },
}

impl Replica {
    /// Applies committed entries, now or after those before them.
    pub(super) fn apply(&mut self, committed: Vec<Entry>, cx: &mut Context<'_>) -> Result<()> {
        let has_job = self.machine.has_backlog();
        self.machine.enqueue(committed);
        if !has_job {
            return self.work_off(cx);
        }
        self.machine.look_ahead(cx);
        self.observe_role(cx)
    }

    /// Applies the backlog up to the first entry that is for a job, and starts that.
    fn work_off(&mut self, cx: &mut Context<'_>) -> Result<()> {
        while let Some(entries) = self.machine.take_or_start_job(cx) {
            for (author, applied) in self.machine.apply(&entries, cx)? {
                self.finish(Some(author), applied, cx)?;
            }
            self.raft.advance_apply_to(self.applied_index());
        }
        self.machine.look_ahead(cx);
        self.observe_role(cx)?;
        self.begin_serving(cx);
        Ok(())
    }

    /// The first entry of the backlog is in the engine.
    pub fn applied_by_job(&mut self, cx: &mut Context<'_>) -> Result<()> {
        let (author, applied) = self.machine.end_job()?;
        self.raft.advance_apply_to(self.applied_index());
        cx.out.count("entries_applied");
        self.finish(author, applied, cx)?;
        self.work_off(cx)
    }

    /// Ends what an entry stood for. A request waits for it only if this leader is its author.
    fn finish(&mut self, author: Option<Author>, applied: Applied, cx: &mut Context<'_>) -> Result<()> {
        let is_mine = |author: &Author| author.node == cx.options.node && self.leading_term() == Some(author.term);
        let id = author.filter(is_mine).map(|author| author.id);
        match applied {
            Applied::Split(child) => {
                let target = id.and_then(|id| self.end_internal(id, cx)).unwrap_or(Target::Nobody);
                let heritage = self.evaluator.split(&child.descriptor.span.start).export();
                let campaign = self.leading_term().is_some();
                // The sooner the others split, the sooner the new range has its quorum.
                self.raft.broadcast_commit();
                // A follower that has the new range already may refuse the entries before it (`store::replicas::overlap`), so a restart must
                // not have to commit the split again.
                self.raft.log_commit(cx);
                cx.out.upcalls.push_back(Upcall::Split(Box::new(SplitApplied { child, heritage, campaign, target })));
                self.resume(cx)
            }
            Applied::Border => merge::finish_border(self, id, cx),
            Applied::Absorbed(right) => merge::finish_absorption(self, id, right, cx),
            Applied::Changed { change, epoch } => self.finish_change(id, change, epoch, cx),
            Applied::Members { is_next } => {
                if let Some(target) = id.and_then(|id| self.end_internal(id, cx)) {
                    cx.out.upcalls.push_back(Upcall::MembersApplied { target, is_next });
                }
                Ok(())
            }
            Applied::Done | Applied::RangeId(_) if self.system().is_some() => {
                let range_id = if let Applied::RangeId(id) = applied { Some(id) } else { None };
                match id {
                    Some(id) if self.is_internal(id) => {
                        let target = self.end_internal(id, cx).unwrap_or(Target::Nobody);
                        cx.out.upcalls.push_back(Upcall::SystemApplied { target, range_id });
                        Ok(())
                    }
                    Some(id) => self.end_command(id, None, cx),
                    None => Ok(()),
                }
            }
            Applied::Done | Applied::RangeId(_) => id.map_or(Ok(()), |id| self.end_command(id, None, cx)),
            Applied::Rejected(span) => id.map_or(Ok(()), |id| self.end_command(id, Some(span), cx)),
        }
    }

    /// Switches `raft` to the configuration that the descriptor has now.
    fn finish_change(&mut self, id: Option<u64>, change: Change, epoch: u64, cx: &mut Context<'_>) -> Result<()> {
        if self.is_leader() || !cx.options.faults.stale_configuration {
            self.raft.apply_change(change, cx)?;
        }
        if let Some(id) = id {
            self.end_internal(id, cx);
        }
        if !self.is_leader() {
            return Ok(());
        }
        cx.out.count("replica_changes");
        cx.out.upcalls.push_back(Upcall::Changed { range: self.id, change, epoch });
        self.raft.broadcast_commit();
        // Proposed by an earlier leader, and committed by this one.
        if change.demoted() == Some(cx.options.node) { self.step_down(cx) } else { self.resume(cx) }
    }
}
