//! One replica of one range: its parts, and the procedures that need several of them.
//!
//! | part | keeps |
//! |---|---|
//! | `RaftNode` | `raft`, the log, messages that wait for the disk |
//! | `Voter` | the right to vote and to campaign |
//! | `Succession` | the promise to the leader, and the quick election when it is lost |
//! | `StateMachine` | the applied state, committed entries that come next |
//! | `Restore` | a snapshot on its way to the disk |
//! | `Leading` | the lease, latches and requests of one term of leadership |
//! | `Closing` | closed timestamps |
//!
//! Ticks and changes of role are here. Requests pass through `range::propose`, committed entries through `range::apply`,
//! messages and snapshots through `range::inbound`.
//!
//! A replica is *uninitialised* while it does not know its range: another node's leader contacted it before the split
//! that creates it was applied here, or instead of it (the parent came by snapshot). It remembers its vote, votes, asks
//! for a snapshot, and does nothing else. A new learner begins the same way. Where the range has a tombstone, it does not vote.

use base::{Monotonic, NodeId, RangeId, Rng, Timestamp};
use bytes::Bytes;
use raft::StateRole;

use crate::{
    error::Result,
    evaluate::Evaluate,
    incarnation::Floor,
    log::{LogRecord, LogState},
    message::ResponseBody,
    oracle::SystemState,
    peer::Closed,
    range::{
        Change, Descriptor, SYSTEM_RANGE,
        amnesia::Voter,
        apply::{Proposal, ReplicaState},
        border::Border,
        closed::Closing,
        heat::{Heat, HeatCounter},
        heritage::Heritage,
        leading::{Leading, Phase, Work},
        load::Hot,
        log::Log,
        machine::StateMachine,
        membership,
        merge::Absorption,
        raft_node::RaftNode,
        rounds::Haste,
        snapshot::{Outgoing, Restore},
        succession::Succession,
        tombstone::{MERGED, Tombstone},
    },
    store::{
        Options,
        output::{Context, Target, Upcall},
    },
};

pub struct Replica {
    pub(super) id: RangeId,
    pub(super) raft: RaftNode,
    pub(super) voter: Voter,
    pub(super) succession: Succession,
    pub(super) machine: StateMachine,
    /// Uninitialised: the leader that was told to send a snapshot, and its term.
    pub(super) contact: Option<(NodeId, u64)>,
    /// A snapshot is in the engine and not yet durable there; meanwhile Raft stands still.
    pub(super) restore: Option<Restore>,
    pub(super) leading: Option<Leading>,
    pub(super) evaluator: Box<dyn Evaluate>,
    pub(super) heritage: Heritage,
    pub(super) closing: Closing,
    /// Counted while it leads.
    pub(super) heat: HeatCounter,
    /// The latest epoch in which, as others say, the range had no replica on this node.
    removed_in: Option<u64>,
}

/// What a replica starts from.
pub struct Origin {
    pub id: RangeId,
    pub state: Option<ReplicaState>,
    pub log: LogState,
    pub evaluator: Box<dyn Evaluate>,
    pub system: Option<SystemState>,
    pub rng: Rng,
    pub amnesia: Option<u64>,
    pub has_tombstone: bool,
}

impl Replica {
    /// Returns the replica, and a record when the log had to be brought in line with the engine: the engine holds a
    /// snapshot whose log record was lost in a crash.
    ///
    /// The record will be logged with `sequence`.
    pub fn open(
        origin: Origin,
        sequence: u64,
        options: &Options,
        now: Monotonic,
    ) -> Result<(Replica, Option<LogRecord>)> {
        let (raft, record) = RaftNode::open(origin.id, &origin.log, origin.state.as_ref(), sequence, options)?;
        let is_buried = origin.has_tombstone && origin.state.is_none();
        let replica = Replica {
            id: origin.id,
            raft,
            voter: Voter::new(origin.amnesia, is_buried, options, now),
            succession: Succession::default(),
            machine: StateMachine::new(origin.id, origin.state, origin.system, origin.rng),
            contact: None,
            restore: None,
            leading: None,
            evaluator: origin.evaluator,
            heritage: Heritage::default(),
            closing: Closing::default(),
            heat: HeatCounter::default(),
            removed_in: None,
        };
        Ok((replica, record))
    }

    pub fn id(&self) -> RangeId {
        self.id
    }

    pub fn descriptor(&self) -> Option<&Descriptor> {
        self.machine.state().map(|state| &state.descriptor)
    }

    pub fn applied_index(&self) -> u64 {
        self.machine.applied_index()
    }

    pub fn system(&self) -> Option<&SystemState> {
        self.machine.system()
    }

    pub fn term(&self) -> u64 {
        self.raft.term()
    }

    pub fn log(&self) -> &Log {
        self.raft.log()
    }

    pub fn role(&self) -> StateRole {
        self.raft.role()
    }

    pub fn committed_index(&self) -> u64 {
        self.raft.committed_index()
    }

    pub fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    /// Who leads, as far as this replica knows. Not itself while it hands over.
    pub fn leader_hint(&self) -> Option<NodeId> {
        self.raft.leader_hint()
    }

    pub fn tick(&mut self, cx: &mut Context<'_>) -> Result<()> {
        if !self.machine.is_initialized() || self.restore.is_some() {
            return Ok(());
        }
        if self.is_leader() || (self.voter.may_vote(cx.now) && !self.is_sole_voter(cx.options.node)) {
            self.raft.tick(cx.options);
        }
        self.observe_role(cx)?;
        if self.succession.tick(cx.options.node, &self.raft) {
            self.campaign(cx)?;
        }
        self.tick_leader(cx)
    }

    /// Begins an election (pre-vote first), unless it leads already.
    pub fn campaign(&mut self, cx: &mut Context<'_>) -> Result<()> {
        let me = cx.options.node;
        // A sole voter has promised no lease to anybody.
        let may = self.voter.may_vote(cx.now) || (self.is_sole_voter(me) && self.voter.remembers());
        if self.is_voter(me) && self.restore.is_none() && !self.is_leader() && may {
            self.raft.campaign(cx.options);
        }
        self.observe_role(cx)
    }

    /// Moves what `raft` has ready. True when there was something.
    pub fn process_ready(&mut self, cx: &mut Context<'_>) -> Result<bool> {
        if let Some(to) = self.log().take_snapshot_wanted() {
            cx.out.upcalls.push_back(Upcall::SnapshotWanted { range: self.id, to: NodeId(to) });
        }
        if self.restore.is_some() {
            return Ok(false);
        }
        if self.leading.as_ref().is_some_and(|leading| !leading.runnable.is_empty()) {
            self.resume(cx)?;
        }
        if self.leading.as_ref().is_some_and(|leading| leading.waiting() > 0) {
            self.raft.hurry(Haste::Awaited);
        }
        let closed = self.closing.promise(self.leading_term());
        let Some(committed) = self.raft.take_ready(closed, cx)? else { return Ok(false) };
        self.apply(committed, cx)?;
        Ok(true)
    }

    /// Lets the entries go that were waiting for company.
    pub fn end_lingering(&mut self) {
        self.raft.hurry(Haste::Due);
    }

    /// All log records up to `sequence` are durable. True when that concerns this replica.
    pub fn persisted(&mut self, sequence: u64, cx: &mut Context<'_>) -> bool {
        self.raft.persisted(sequence, self.closing.promise(self.leading_term()), cx)
    }

    /// Returns true while log records or a snapshot of this replica are on their way to the disk.
    pub fn waits_for_disk(&self) -> bool {
        !self.raft.is_persisted() || self.restore.is_some()
    }

    /// Returns true if the whole log is applied and nothing is under way: no request, election, transfer or lagging follower.
    pub fn is_at_rest(&self) -> bool {
        self.raft.is_agreed()
            && self.applied_index() == self.raft.last_index()
            && self.requests_len() == 0
            && self.voter.remembers()
            && !self.machine.is_shed()
            && !self.waits_for_disk()
    }

    /// Sends heartbeats now; the answers renew the lease. Followers get a whole election timeout to show that they are there.
    pub fn renew_lease(&mut self) {
        self.raft.renew_lease();
    }

    /// Notices that leadership began or ended.
    pub(super) fn observe_role(&mut self, cx: &mut Context<'_>) -> Result<()> {
        let term = self.is_leader().then_some(self.term());
        if self.leading_term() == term {
            return Ok(());
        }
        if self.leading.is_some() {
            self.unlead(cx);
            cx.out.upcalls.push_back(Upcall::Unled(self.id));
        }
        if let Some(term) = term {
            self.leading = Some(Leading::new(term, self.raft.previous_term(), cx.now));
            cx.out.count("leaderships");
        }
        Ok(())
    }

    /// A leader has applied an entry of its own term: only now does it know everything that was committed before.
    pub(super) fn begin_serving(&mut self, cx: &mut Context<'_>) {
        let applied_term = self.machine.state().map_or(0, |state| state.applied_term);
        if let Some(leading) = &mut self.leading
            && leading.phase == Phase::Electing
            && leading.term == applied_term
        {
            leading.phase = Phase::AwaitingLowWater;
            cx.out.upcalls.push_back(Upcall::NeedLowWater(self.id));
        }
    }

    /// Hands leadership to another replica. The lease ends at once and for this term: `raft` lets the others vote for it
    /// in spite of the lease, and nobody knows when the order arrives.
    pub fn transfer_leader(&mut self, to: NodeId, target: Target, cx: &mut Context<'_>) {
        let known = self.descriptor().is_none_or(|descriptor| descriptor.replicas.contains(&to));
        // The locks of a range that is being absorbed are not in the evaluator yet. Without a bequest the heir grants a grace period.
        let has_all_locks = self.claims().next().is_none();
        let body = match self.leading.as_mut() {
            _ if !known => ResponseBody::Refused(format!("{to} holds no replica of {}", self.id)),
            Some(_) if to == cx.options.node => ResponseBody::Done,
            // The attempt would cost the lease and come to nothing.
            Some(_) if !self.raft.is_followed_by(to) => {
                ResponseBody::Refused(format!("{to} is not following {}", self.id))
            }
            Some(leading) if self.raft.is_leader() => {
                leading.lease.forfeit();
                if leading.phase == Phase::Serving && has_all_locks {
                    self.heritage.bequeath(self.id, leading.term, to, &*self.evaluator, cx);
                }
                self.raft.transfer_leader(to);
                cx.out.count("leader_transfers");
                ResponseBody::Done
            }
            _ => ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false },
        };
        cx.out.reply(target, body, None);
    }

    /// Gives up leadership when a hand-over came to nothing: without a lease this term is of no use.
    pub(super) fn step_down(&mut self, cx: &mut Context<'_>) -> Result<()> {
        self.raft.become_follower(self.term(), cx.options);
        self.observe_role(cx)
    }

    /// Whether the replica on `node` is so close behind this leader that it could take over within a round.
    pub fn is_caught_up(&self, node: NodeId) -> bool {
        self.raft.is_caught_up(node)
    }

    /// The last entry that the replica on `node` is known to have; leaders only.
    pub fn matched(&self, node: NodeId) -> Option<u64> {
        self.raft.matched(node)
    }

    /// Forgets the log up to `index`.
    pub fn truncate(&mut self, index: u64, cx: &mut Context<'_>) {
        if self.machine.is_initialized() && self.restore.is_none() {
            self.raft.truncate(index.min(self.applied_index()), cx);
        }
    }

    /// Becomes the replica that `state` describes: by a split (the log may already reach further: this replica had been
    /// initialised before a crash, or the entries were appended before) or by a snapshot. Keeps term and vote.
    pub(super) fn rebuild(&mut self, state: ReplicaState, cx: &mut Context<'_>) -> Result<()> {
        self.raft.rebuild(&state, cx)?;
        self.machine.reset(state);
        Ok(())
    }

    /// A split applied on this node created the range of this uninitialised replica.
    pub fn initialize(&mut self, state: ReplicaState, cx: &mut Context<'_>) -> Result<()> {
        // An uninitialised replica echoes no stamps: there is no lease that it could break by campaigning at once.
        self.rebuild(state, cx)?;
        if let Some((leader, term)) = self.contact.take() {
            self.raft.announce(leader, term, cx);
        }
        Ok(())
    }

    /// The replica is new: before this moment (the start of the node) at the latest it may have promised anything.
    pub fn quiet_until(&mut self, until: Monotonic) {
        self.voter.set_quiet_until(until);
    }

    /// Whether this replica waits for somebody to take the lead and could do so itself. Not while another campaigns: a second
    /// election would depose the winner, whose followers then refuse their votes for a whole election timeout.
    pub fn is_leaderless(&self, now: Monotonic) -> bool {
        let is_free = !self.voter.is_quiet(now) && !self.voter.is_contested(now) && !self.succession.is_vacant();
        self.machine.is_initialized() && !self.raft.knows_leader() && is_free
    }

    pub fn remembers_promises(&self) -> bool {
        self.voter.remembers()
    }

    pub fn remember_promises(&mut self) {
        self.voter.remember();
    }

    /// What this replica has promised is forgotten.
    pub fn forget_promises(&mut self, cx: &mut Context<'_>) -> Result<()> {
        self.voter.forget();
        if self.role() == StateRole::Follower { Ok(()) } else { self.step_down(cx) }
    }

    /// No promise that was forgotten was about a later term than this.
    pub fn set_floor(&mut self, floor: u64, options: &Options) {
        self.voter.set_floor(floor, &mut self.raft, options);
    }

    /// The node has forgotten what it acknowledged and voted for: neither counts any more.
    pub fn forget_follower(&mut self, node: NodeId, cx: &mut Context<'_>) -> Result<()> {
        match self.role() {
            StateRole::Follower => Ok(()),
            StateRole::Candidate | StateRole::PreCandidate => self.step_down(cx),
            StateRole::Leader => {
                self.raft.reset_progress(node);
                Ok(())
            }
        }
    }

    /// Looks at the counters of requests; about once a second.
    pub fn sample_heat(&mut self, wall_ms: u64) {
        self.heat.sample(wall_ms);
    }

    pub fn heat(&self, wall_ms: u64) -> Vec<Heat> {
        self.heat.recent(wall_ms)
    }

    /// Why the range is hot, if it is; leaders only.
    pub fn hot(&self) -> Option<&Hot> {
        self.leading.as_ref()?.load.hot()
    }

    /// Looks at the load; every few seconds. Returns a verdict whenever there were `per_second` requests for long enough.
    pub fn review_load(&mut self, now: Monotonic, per_second: u64) -> Option<Hot> {
        self.leading.as_mut()?.load.review(now, per_second).cloned()
    }

    /// This replica has been left something by the leader of `term`, or (a new range) by the leader of the range that it
    /// was part of.
    pub fn inherit(&mut self, term: u64, state: Bytes) {
        self.heritage.inherit(term, state);
    }

    /// Promises that nothing is written at or below `timestamp` any more, if this replica serves.
    pub fn close(&mut self, timestamp: Timestamp, cx: &mut Context<'_>) {
        if self.serves_until(cx.now, cx.options).is_none() || self.is_system() {
            return;
        }
        if self.evaluator.close(timestamp) {
            self.closing.make(self.term(), Closed { timestamp, index: self.raft.last_index() });
        }
    }

    /// Whether promises of this replica are of use to anybody.
    pub fn wants_closing(&self, now: Monotonic) -> bool {
        self.closing.is_used(now) && self.is_leader() && !self.is_system()
    }

    /// Freezes the range as it is now.
    pub fn snapshot(&mut self, id: u64, to: NodeId, cx: &Context<'_>) -> Option<Outgoing> {
        let may_send = self.is_leader() && !self.machine.has_backlog() && !self.machine.is_shed();
        let mut state = self.machine.state().filter(|_| may_send)?.clone();
        if let Some(next) = self.log().after(state.applied_index).next().filter(|_| cx.options.faults.short_snapshot) {
            state.advance(next);
        }
        if let Some(leading) = &mut self.leading {
            leading.filled.insert(to);
        }
        Some(Outgoing::new(id, to, &state, self.term(), &**cx.engine, cx.now))
    }

    pub(super) fn leading_term(&self) -> Option<u64> {
        self.leading.as_ref().map(|leading| leading.term)
    }

    pub fn evaluator(&self) -> &dyn Evaluate {
        &*self.evaluator
    }

    pub(super) fn is_system(&self) -> bool {
        self.id == SYSTEM_RANGE
    }
}

/// Changes of the replicas, by the decisions of `range::membership`.
impl Replica {
    pub fn is_voter(&self, me: NodeId) -> bool {
        self.descriptor().is_some_and(|descriptor| descriptor.is_voter(me))
    }

    pub fn is_sole_voter(&self, me: NodeId) -> bool {
        self.descriptor().is_some_and(|descriptor| descriptor.voters().eq([me]))
    }

    /// Returns true if the replica on `node` takes entries as they come; leaders only.
    pub fn is_followed_by(&self, node: NodeId) -> bool {
        self.raft.is_followed_by(node)
    }

    /// Returns true for a leader with no change under way. It serves, so it has committed an entry of its own term: no change
    /// of an earlier leader can still take effect.
    pub fn may_change(&self, now: Monotonic, options: &Options) -> bool {
        self.serves_until(now, options).is_some() && self.leading.as_ref().is_some_and(|leading| !leading.is_changing())
    }

    /// Has a change proposed as soon as the requests before it have ended. [`Replica::may_change`] must hold.
    pub fn queue_change(&mut self, change: Change) {
        if let (Some(leading), Some(state)) = (&mut self.leading, self.machine.state()) {
            let Descriptor { epoch, span, .. } = state.descriptor.clone();
            leading.queue_exclusive(Target::Nobody, Work::Change { change, epoch }, span);
        }
    }

    /// Returns true if the learner has all that was committed at the last call: under load it never has the very last entry.
    /// That includes the entry which added it.
    pub fn time_learner(&mut self) -> bool {
        let (Some(leading), Some(state)) = (&mut self.leading, self.machine.state()) else { return false };
        let goal = leading.learner_goal.replace((state.descriptor.epoch, self.raft.committed_index()));
        let matched = state.descriptor.learner.and_then(|learner| self.raft.matched(learner.node()));
        goal.zip(matched).is_some_and(|((epoch, index), matched)| epoch == state.descriptor.epoch && matched >= index)
    }

    /// Notes that the range had no replica on this node in `epoch`.
    pub fn note_removal(&mut self, epoch: u64, cx: &mut Context<'_>) -> Result<()> {
        self.removed_in = self.removed_in.max(Some(epoch));
        if self.is_leader() && self.removal(cx.options.node).is_some() { self.step_down(cx) } else { Ok(()) }
    }

    /// Returns true if the range is known to be merged away.
    pub fn is_merged(&self) -> bool {
        self.removed_in == Some(MERGED)
    }

    /// What is to stay of this replica, if it is removed and no job writes for it.
    pub fn tombstone(&self, me: NodeId) -> Option<Tombstone> {
        let epoch = self.removal(me).filter(|_| self.restore.is_none() && !self.machine.has_backlog())?;
        // A vote that may be forgotten counts as given away.
        let vote = if self.voter.remembers() { self.raft.vote() } else { me.0 };
        self.leading.is_none().then_some(Tombstone { range: self.id, epoch, term: self.term(), vote })
    }

    /// Returns true for an uninitialised replica in the place of one that was destroyed.
    pub fn is_buried(&self) -> bool {
        self.voter.is_buried()
    }

    /// What this replica can tell a node that may have forgotten the range.
    pub fn floor_for(&self, node: NodeId) -> Floor {
        let term = self.term();
        match (self.added(node), self.descriptor()) {
            (Some(epoch), _) => Floor { term, epoch, is_stranger: false },
            (None, Some(range)) => Floor { term, epoch: range.epoch, is_stranger: !range.is_held_by(node) },
            (None, None) => Floor { term, ..Floor::default() },
        }
    }

    fn removal(&self, me: NodeId) -> Option<u64> {
        membership::removal(self.descriptor(), me, self.removed_in, || self.added(me))
    }

    /// The latest epoch from which an entry that is not applied yet gives `node` a replica.
    fn added(&self, node: NodeId) -> Option<u64> {
        self.log().after(self.applied_index()).filter_map(|entry| Proposal::adds(entry, node)).max()
    }
}

/// The state of a merge, whose steps are in `range::merge`.
impl Replica {
    pub fn border(&self) -> Border {
        self.machine.state().map_or(Border::Pinned, |state| state.borders.start)
    }

    pub fn is_frozen(&self) -> bool {
        self.border() == Border::Frozen
    }

    pub fn may_absorb(&self, right: &Descriptor) -> bool {
        self.machine.state().is_some_and(|state| state.may_absorb(right))
    }

    /// The ranges that entries of the log will absorb, which are not applied yet; committed or not.
    pub fn claims(&self) -> impl Iterator<Item = Descriptor> {
        self.raft.entries_after(self.applied_index()).filter_map(Absorption::of).map(|absorption| absorption.right)
    }

    /// The range that the next entry absorbs, while that waits for other replicas on this node to leave its keys.
    pub fn awaited(&self) -> Option<&Descriptor> {
        self.machine.awaited()
    }

    /// Applies the entry that was waiting: no other replica on this node has any of its keys.
    pub fn absorb(&mut self, cx: &mut Context<'_>) {
        self.machine.absorb(cx);
    }
}
