//! The Raft node of one replica: `raft`'s `RawNode`, its log, and the messages that wait for the disk.
//!
//! Two rules are kept here. A message that depends on a log record leaves only when that record is durable. The election
//! timeout is pinned after every input, so that a seed replays exactly.

use std::{collections::VecDeque, ops::Range};

use base::{NodeId, RangeId};
use bytes::Bytes;
use protobuf::Message as _;
use raft::{
    RawNode, StateRole,
    eraftpb::{Entry, Message, MessageType},
};

use crate::{
    error::{Error, Result},
    log::{HardState, LogRecord, LogState},
    peer::{Closed, Envelope},
    range::{
        Change,
        apply::{Body, ReplicaState},
        configuration::{as_single, conf_change},
        followers::{self, follows},
        lease::Echo,
        log::Log,
        merge::Absorption,
        outbound::{cut, delay_commit},
        rounds::{Haste, Rounds},
    },
    slog_adapter,
    store::{Options, output::Context},
};

/// Entries of one append message, in bytes.
const MESSAGE_BYTES_MAX: u64 = 1 << 20;
/// Committed entries applied in one write, in bytes.
const APPLY_BYTES_MAX: u64 = 16 << 20;
/// Entries proposed and not committed, in bytes; above it proposals are refused.
const UNCOMMITTED_BYTES_MAX: u64 = 256 << 20;
const INFLIGHT_MESSAGES_MAX: usize = 256;
/// So many new entries, or bytes of them, are worth a round of their own.
const GATHERED_MAX: usize = 64;
const GATHERED_BYTES_MAX: usize = 64 << 10;

pub(super) struct RaftNode {
    id: RangeId,
    node: NodeId,
    raw: RawNode<Log>,
    /// Steps whose log records are not durable yet, in order.
    unpersisted: VecDeque<Unpersisted>,
    echo: Echo,
    rounds: Rounds,
    /// The commit index when the range itself last changed: followers learn of that at once.
    urgent_commit: u64,
}

struct Unpersisted {
    sequence: u64,
    /// Of the ready; 0 when it belongs to a `RawNode` that is gone.
    number: u64,
    messages: Vec<Message>,
}

impl RaftNode {
    /// Returns the node, and a record to be logged with `sequence` if the log had to be aligned with `state`.
    pub(super) fn open(
        id: RangeId,
        log: &LogState,
        state: Option<&ReplicaState>,
        sequence: u64,
        options: &Options,
    ) -> Result<(RaftNode, Option<LogRecord>)> {
        let mut log = Log::load(log)?;
        if options.faults.forget_vote {
            log.set_hard_state(HardState { vote: raft::INVALID_ID, ..log.hard_state() });
        }
        let record = state.and_then(|state| log.align(id, state));
        let raw = raw_node(options, log, state)?;
        let (unpersisted, echo, rounds, urgent_commit) = Default::default();
        let mut raft = RaftNode { id, node: options.node, raw, unpersisted, echo, rounds, urgent_commit };
        if record.is_some() {
            raft.unpersisted.push_back(Unpersisted { sequence, number: 0, messages: Vec::new() });
        }
        raft.pin(options);
        Ok((raft, record))
    }

    /// Starts `raft` again from `state`, with the same term and vote.
    pub(super) fn rebuild(&mut self, state: &ReplicaState, cx: &mut Context<'_>) -> Result<()> {
        let mut log = std::mem::take(self.raw.mut_store());
        if let Some(record) = log.align(self.id, state) {
            cx.out.log.push(record);
            // Nothing that this replica says from now on may leave before the record is durable.
            let sequence = cx.out.sequence;
            self.unpersisted.push_back(Unpersisted { sequence, number: 0, messages: Vec::new() });
        }
        for step in &mut self.unpersisted {
            step.number = 0;
        }
        self.raw = raw_node(cx.options, log, Some(state))?;
        self.pin(cx.options);
        Ok(())
    }

    pub(super) fn term(&self) -> u64 {
        self.raw.raft.term
    }

    pub(super) fn log(&self) -> &Log {
        self.raw.raft.store()
    }

    pub(super) fn role(&self) -> StateRole {
        self.raw.raft.state
    }

    pub(super) fn committed_index(&self) -> u64 {
        self.raw.raft.raft_log.committed
    }

    pub(super) fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    /// Who leads, as far as this replica knows. Not itself while it hands over.
    pub(super) fn leader_hint(&self) -> Option<NodeId> {
        let known = match (self.is_leader(), self.raw.raft.lead_transferee) {
            (true, Some(to)) => to,
            _ => self.raw.raft.leader_id,
        };
        (known != raft::INVALID_ID).then_some(NodeId(known))
    }

    pub(super) fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// The term and the index of the last entry.
    pub(super) fn last_entry(&self) -> (u64, u64) {
        (self.raw.raft.raft_log.last_term(), self.last_index())
    }

    /// The term of the last entry that an earlier leader has made; the present term if the log does not tell any more.
    pub(super) fn previous_term(&self) -> u64 {
        let log = &self.raw.raft.raft_log;
        let mut terms = (log.first_index() - 1..=log.last_index()).rev().map_while(|index| log.term(index).ok());
        terms.find(|term| *term < self.term()).unwrap_or(self.term())
    }

    /// Lets a follower vote: `raft` refuses for a whole election timeout as long as it knows a leader.
    pub(super) fn forget_leader(&mut self) {
        self.raw.raft.leader_id = raft::INVALID_ID;
    }

    pub(super) fn knows_leader(&self) -> bool {
        self.raw.raft.leader_id != raft::INVALID_ID
    }

    pub(super) fn is_follower_of(&self, leader: NodeId, term: u64) -> bool {
        let raft = &self.raw.raft;
        (raft.term, raft.leader_id, raft.state) == (term, leader.0, StateRole::Follower)
    }

    pub(super) fn is_transferring(&self) -> bool {
        self.raw.raft.lead_transferee.is_some()
    }

    /// Returns true if no election, transfer or lagging follower is known here.
    pub(super) fn is_agreed(&self) -> bool {
        let raft = &self.raw.raft;
        let last = raft.raft_log.last_index();
        match raft.state {
            StateRole::Leader => {
                raft.lead_transferee.is_none() && raft.prs().iter().all(|(_, progress)| progress.matched == last)
            }
            StateRole::Follower => raft.leader_id != raft::INVALID_ID,
            StateRole::PreCandidate | StateRole::Candidate => false,
        }
    }

    /// Returns true if the replica on `node` takes entries as they come.
    pub(super) fn is_followed_by(&self, node: NodeId) -> bool {
        self.raw.raft.prs().get(node.0).is_some_and(follows)
    }

    /// Whether the replica on `node` has everything that is committed, as this leader knows; but for what may have been held back.
    pub(super) fn is_caught_up(&self, node: NodeId) -> bool {
        let committed = self.rounds.overdue().unwrap_or(self.committed_index());
        self.raw.raft.prs().get(node.0).is_some_and(|progress| progress.matched >= committed && follows(progress))
    }

    /// The last entry that the replica on `node` is known to have; leaders only.
    pub(super) fn matched(&self, node: NodeId) -> Option<u64> {
        self.is_leader().then(|| self.raw.raft.prs().get(node.0).map(|progress| progress.matched))?
    }

    pub(super) fn tick(&mut self, options: &Options) {
        self.raw.tick();
        self.rounds.tick(self.raw.raft.raft_log.committed, options.gather_within);
        self.pin(options);
    }

    pub(super) fn campaign(&mut self, options: &Options) {
        // A sole voter wins at once, and `raft` requires the whole log of a new leader to be durable.
        let raft = &self.raw.raft;
        if raft.prs().is_singleton() && raft.raft_log.persisted < self.last_index() {
            return;
        }
        let _ = self.raw.campaign();
        self.pin(options);
    }

    pub(super) fn step(&mut self, message: Message, options: &Options) {
        // Errors are refusals of messages that came too late (an unknown peer, a dropped proposal): nothing to do.
        let _ = self.raw.step(message);
        self.pin(options);
    }

    pub(super) fn become_follower(&mut self, term: u64, options: &Options) {
        self.raw.raft.become_follower(term, raft::INVALID_ID);
        self.pin(options);
    }

    /// `raft` draws election timeouts from the thread's own randomness; replaced after every input, so that a seed
    /// replays exactly.
    fn pin(&mut self, options: &Options) {
        let raft = &mut self.raw.raft;
        let mut hash = 0xcbf2_9ce4_8422_2325u64;
        for part in [self.id.0, self.node.0, raft.term] {
            hash = (hash ^ part).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
        }
        raft.set_randomized_election_timeout(options.election_ticks + (hash % options.election_ticks as u64) as usize);
    }

    /// Proposes `data`, the encoded proposal of `body`. A change of the replicas becomes an entry of `raft`'s own kind, with the
    /// proposal as its context: only for such an entry does `raft` keep a replica from campaigning between commit and application.
    pub(super) fn propose(&mut self, body: &Body, data: Vec<u8>) -> raft::Result<()> {
        match body {
            // `raft` would put an empty entry in its place, and say nothing.
            Body::Change(_) if self.raw.raft.has_pending_conf() => Err(raft::Error::ProposalDropped),
            Body::Change(change) => {
                let change = conf_change(*change);
                match as_single(&change) {
                    Some(single) => self.raw.propose_conf_change(data, single),
                    None => self.raw.propose_conf_change(data, change),
                }
            }
            _ => self.raw.propose(Vec::new(), data),
        }
    }

    /// Proposes the entry that [`Absorption`] describes.
    pub(super) fn propose_absorption(&mut self, head: Vec<u8>, contents: &[u8]) -> raft::Result<()> {
        self.raw.propose(head, contents.to_vec())
    }

    /// The entries after `index`, with those that `raft` has taken in this step. Some may be about to be replaced.
    pub(super) fn entries_after(&self, index: u64) -> impl Iterator<Item = &Entry> {
        self.log().after(index).chain(self.raw.raft.raft_log.unstable_entries())
    }

    /// Switches to the configuration after a change, and logs the commit index. Else a restart could take a range back from three
    /// voters to two, of which one may be gone by then.
    pub(super) fn apply_change(&mut self, change: Change, cx: &mut Context<'_>) -> Result<()> {
        self.log_commit(cx);
        let applied = self.raw.apply_conf_change(&conf_change(change));
        applied.map(drop).map_err(|error| Error::Corrupt(format!("{}: {change:?}: {error}", self.id)))
    }

    /// Logs the commit index, which otherwise waits for the next entry.
    pub(super) fn log_commit(&self, cx: &mut Context<'_>) {
        let (hard_state, first_index) = (Some(self.log().hard_state()), self.log().last() + 1);
        cx.out.log.push(LogRecord::Append { range: self.id, hard_state, first_index, entries: Vec::new() });
    }

    pub(super) fn vote(&self) -> u64 {
        self.raw.raft.vote
    }

    pub(super) fn transfer_leader(&mut self, to: NodeId) {
        self.raw.transfer_leader(to.0);
    }

    pub(super) fn advance_apply_to(&mut self, index: u64) {
        self.raw.advance_apply_to(index);
    }

    /// Notes a stamp of the leader of `term`, to be echoed in responses.
    pub(super) fn note_stamp(&mut self, term: u64, stamp: u64) {
        self.echo.stepped(term, stamp);
    }

    /// Gives the vote of this term to its leader, unless it is given already.
    pub(super) fn vote_for_leader(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.vote == raft::INVALID_ID {
            raft.vote = raft.leader_id;
        }
    }

    /// Forgets the log up to `index`.
    pub(super) fn truncate(&mut self, index: u64, cx: &mut Context<'_>) {
        if let Some(term) = self.raw.mut_store().truncate(index) {
            cx.out.log.push(LogRecord::Truncate { range: self.id, index, term });
        }
    }

    /// Sends heartbeats now; the answers renew the lease. Followers get a whole election timeout to show that they are there.
    pub(super) fn renew_lease(&mut self) {
        if self.is_leader() {
            self.raw.raft.election_elapsed = 0;
            self.raw.ping();
        }
    }

    /// Lets followers know at once what is committed.
    pub(super) fn broadcast_commit(&mut self) {
        if self.is_leader() {
            self.urgent_commit = self.committed_index();
            self.raw.raft.bcast_append();
        }
    }

    /// Lets the entry that was proposed last wait for company (`range::rounds`).
    pub(super) fn linger(&mut self, cx: &mut Context<'_>) {
        if self.rounds.linger(self.last_index(), cx.options.gather_within) {
            cx.out.count("entries_lingering");
            cx.out.lingering.note(self.id, cx.now + cx.options.gather_within);
        }
    }

    pub(super) fn hurry(&mut self, haste: Haste) {
        self.rounds.hurry(&self.new_indexes(), haste);
    }

    /// The indexes of a leader's entries that have not left yet.
    fn new_indexes(&self) -> Range<u64> {
        self.log().last() + 1..self.last_index() + 1
    }

    /// Returns true if all that `raft` has ready is a leader's new entries, and these should wait for more (`range::rounds`). That is as if
    /// the step went on: whatever else comes, such as a heartbeat, takes them along.
    fn gathers(&mut self, cx: &Context<'_>) -> bool {
        if !self.is_leader() {
            self.rounds = Rounds::default();
            return false;
        }
        let (raft, last) = (&self.raw.raft, self.raw.raft.store().last());
        let (log, new) = (&raft.raft_log, raft.raft_log.unstable_entries());
        self.rounds.reach(log.committed.min(log.persisted), cx.now);
        (self.rounds.is_gathering(cx.now, cx.options.gather_within) || self.rounds.are_lingering(&self.new_indexes()))
            && log.applied == log.committed
            && (1..GATHERED_MAX).contains(&new.len())
            && new.iter().map(|entry| entry.data.len()).sum::<usize>() < GATHERED_BYTES_MAX
            && raft.msgs.iter().all(|message| message.get_msg_type() == MessageType::MsgAppend && message.index >= last)
    }

    /// Sends and logs what `raft` has ready. Returns the newly committed entries, or `None` if nothing was ready.
    pub(super) fn take_ready(&mut self, closed: Option<Closed>, cx: &mut Context<'_>) -> Result<Option<Vec<Entry>>> {
        if self.gathers(cx) {
            cx.out.count("rounds_put_off");
            return Ok(None);
        }
        if !self.raw.has_ready() {
            return Ok(None);
        }
        let mut ready = self.raw.ready();
        for message in ready.take_messages() {
            self.send(message, closed, cx);
        }
        let mut held = ready.take_persisted_messages();
        // The answer to a heartbeat says nothing about the log. If it waited for the disk, slow followers would cost the lease.
        for message in held.extract_if(.., |message| message.get_msg_type() == MessageType::MsgHeartbeatResponse) {
            self.send(message, closed, cx);
        }
        if let Some(hard_state) = ready.hs() {
            // `raft` knows less than the log while the replica is uninitialised.
            let commit = hard_state.commit.max(self.log().hard_state().commit);
            self.raw.mut_store().set_hard_state(HardState { term: hard_state.term, vote: hard_state.vote, commit });
        }
        if !ready.snapshot().is_empty() {
            return Err(Error::Corrupt(format!("{}: a snapshot inside a Raft message", self.id)));
        }
        let entries = ready.take_entries();
        let encoded = self.raw.mut_store().append(&entries)?;
        if let Some(last) = entries.last().filter(|_| self.is_leader()) {
            self.rounds.begin(last.index, cx.now);
        }
        let sequence = if ready.must_sync() {
            let first_index = entries.first().map_or(self.log().last() + 1, |entry| entry.index);
            *cx.out.counters.entry("entries_appended").or_default() += entries.len() as u64;
            let hard_state = Some(self.log().hard_state());
            cx.out.log.push(LogRecord::Append { range: self.id, hard_state, first_index, entries: encoded });
            Some(cx.out.sequence)
        } else {
            self.unpersisted.back().map(|last| last.sequence)
        };
        let committed = ready.take_committed_entries();
        let number = ready.number();
        self.raw.advance_append_async(ready);
        match sequence {
            Some(sequence) if !cx.options.faults.ack_before_fsync => {
                self.unpersisted.push_back(Unpersisted { sequence, number, messages: held });
            }
            _ => self.on_persisted(number, held, closed, cx),
        }
        Ok(Some(committed))
    }

    /// All log records up to `sequence` are durable. True when that concerns this replica.
    pub(super) fn persisted(&mut self, sequence: u64, closed: Option<Closed>, cx: &mut Context<'_>) -> bool {
        let mut any = false;
        while self.unpersisted.front().is_some_and(|first| first.sequence <= sequence) {
            if let Some(step) = self.unpersisted.pop_front() {
                self.on_persisted(step.number, step.messages, closed, cx);
                any = true;
            }
        }
        any
    }

    fn on_persisted(&mut self, number: u64, messages: Vec<Message>, closed: Option<Closed>, cx: &mut Context<'_>) {
        if number > 0 {
            self.raw.on_persist_ready(number);
        }
        for message in messages {
            self.send(message, closed, cx);
        }
    }

    pub(super) fn is_persisted(&self) -> bool {
        self.unpersisted.is_empty()
    }

    /// Sends a message. A heartbeat carries `closed`, the closed timestamp of the leader.
    fn send(&mut self, mut message: Message, closed: Option<Closed>, cx: &mut Context<'_>) {
        delay_commit(&mut message, self.urgent_commit, |index| self.log().term_of(index));
        for message in cut(message) {
            let Ok(bytes) = message.write_to_bytes() else { return };
            let kind = message.get_msg_type();
            let from_leader = matches!(kind, MessageType::MsgAppend | MessageType::MsgHeartbeat);
            let response = matches!(kind, MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse);
            let echo = if response { self.echo.of_term(message.term) } else { None };
            cx.out.count("raft_messages_sent");
            let absorbs = message.entries.iter().filter_map(|entry| Some((entry.index, Absorption::of(entry)?.right)));
            let may_wait = self.rounds.are_queueing(cx.options.gather_within)
                && !message.entries.is_empty()
                && followers::is_spare(&self.raw.raft, NodeId(message.to), &cx.out.ranking);
            let parcel = cx.out.parcels.entry(NodeId(message.to)).or_default();
            parcel.is_urgent |= !may_wait;
            parcel.envelopes.push(Envelope {
                range: self.id,
                stamp: from_leader.then_some(cx.now.0),
                echo,
                message: Bytes::from(bytes),
                closed: if kind == MessageType::MsgHeartbeat { closed } else { None },
                committed: if from_leader { self.committed_in_term() } else { None },
                absorbs: absorbs.collect(),
            });
        }
    }

    /// Up to where the log is committed, once that includes an entry of the leader's own term: before, it may know too little.
    fn committed_in_term(&self) -> Option<u64> {
        let committed = self.committed_index();
        (self.log().term_of(committed) == Some(self.term())).then_some(committed)
    }

    /// Tells a leader where this replica is: it need not send a snapshot, or the one it sent has arrived.
    pub(super) fn announce(&mut self, leader: NodeId, term: u64, cx: &mut Context<'_>) {
        if term < self.term() {
            return;
        }
        let committed = self.committed_index();
        let mut response = Message::default();
        response.set_msg_type(MessageType::MsgAppendResponse);
        (response.from, response.to, response.term) = (self.node.0, leader.0, term);
        (response.index, response.commit) = (committed, committed);
        match self.unpersisted.back_mut() {
            Some(last) if !cx.options.faults.ack_before_fsync => last.messages.push(response),
            _ => self.send(response, None, cx),
        }
    }

    /// Tells the leader that there is nothing here to append to. Promises nothing: neither the term nor the leader is
    /// noted, and the stamp is not echoed.
    pub(super) fn ask_for_snapshot(&mut self, message: &Message, cx: &mut Context<'_>) {
        self.reject(message, message.index.max(1), 0, cx);
        if message.get_msg_type() == MessageType::MsgHeartbeat {
            // Has the leader try again, should it have been busy with another snapshot.
            let mut response = Message::default();
            response.set_msg_type(MessageType::MsgHeartbeatResponse);
            (response.from, response.to, response.term) = (self.node.0, message.from, message.term);
            self.send(response, None, cx);
        }
    }

    /// Tells the sender of a message that its term is over.
    pub(super) fn tell_term(&mut self, message: &Message, cx: &mut Context<'_>) {
        let mut response = Message::default();
        response.set_msg_type(MessageType::MsgAppendResponse);
        (response.from, response.to, response.term) = (self.node.0, message.from, self.term());
        self.send(response, None, cx);
    }

    /// Limits a heartbeat to the log here: a leader that remembers more of it (a lost disk) must not commit what is missing.
    pub(super) fn limit_commit(&mut self, heartbeat: &mut Message, cx: &mut Context<'_>) {
        let last = self.last_index();
        if heartbeat.commit > last {
            self.reject(heartbeat, heartbeat.commit, last, cx);
            heartbeat.commit = last;
        }
    }

    /// Rejects an entry at `index`: the log here ends at `last`.
    fn reject(&mut self, message: &Message, index: u64, last: u64, cx: &mut Context<'_>) {
        let mut response = Message::default();
        response.set_msg_type(MessageType::MsgAppendResponse);
        (response.from, response.to, response.term) = (self.node.0, message.from, message.term);
        (response.index, response.reject, response.reject_hint) = (index, true, last);
        self.send(response, None, cx);
    }

    /// See [`followers::reset`].
    pub(super) fn reset_progress(&mut self, node: NodeId) {
        followers::reset(&mut self.raw.raft, node);
    }

    /// Takes note of a follower's answer. Returns false if `raft` is not to see it.
    pub(super) fn weigh_response(&mut self, message: &Message, cx: &mut Context<'_>) -> bool {
        let raft = &mut self.raw.raft;
        let is_current = raft.state == StateRole::Leader && message.term == raft.term;
        if !is_current || message.get_msg_type() != MessageType::MsgAppendResponse {
            return true;
        }
        if message.reject {
            return !followers::forget(raft, message);
        }
        if self.rounds.are_queueing(cx.options.gather_within) {
            followers::rank(raft, message, &mut cx.out.ranking);
        }
        true
    }

    /// Raft's promise, checked at the last moment: what was committed here is never replaced.
    pub(super) fn check_committed(&self, message: &Message) -> Result<()> {
        let (log, committed) = (&self.raw.raft.raft_log, self.raw.raft.raft_log.committed);
        if message.term < self.raw.raft.term {
            return Ok(());
        }
        for entry in message.entries.iter().filter(|entry| entry.index <= committed) {
            if log.term(entry.index).is_ok_and(|term| term != 0 && term != entry.term) {
                return Err(Error::Corrupt(format!(
                    "{}: entry {} was committed here, and the others have another one of term {}. Some of them have lost data, and \
                     this node may have the only copy of it: keep its directory",
                    self.id, entry.index, entry.term
                )));
            }
        }
        Ok(())
    }
}

fn raw_node(options: &Options, log: Log, state: Option<&ReplicaState>) -> Result<RawNode<Log>> {
    let applied = state.map_or(log.truncated().0, |state| state.applied_index);
    if applied < log.truncated().0 {
        return Err(Error::Corrupt(format!(
            "the log begins at {} but the engine ends at {applied}",
            log.truncated().0 + 1
        )));
    }
    let config = raft::Config {
        id: options.node.0,
        election_tick: options.election_ticks,
        heartbeat_tick: options.heartbeat_ticks,
        applied: if state.is_some() { applied } else { 0 },
        max_size_per_msg: MESSAGE_BYTES_MAX,
        max_inflight_msgs: INFLIGHT_MESSAGES_MAX,
        check_quorum: !options.faults.serve_after_lease,
        pre_vote: true,
        batch_append: true,
        // Followers learn what is committed with the next append or heartbeat; nobody waits for them to apply.
        skip_bcast_commit: true,
        max_uncommitted_size: UNCOMMITTED_BYTES_MAX,
        max_committed_size_per_ready: APPLY_BYTES_MAX,
        ..raft::Config::default()
    };
    RawNode::new(&config, log, &slog_adapter::logger()).map_err(|error| Error::Corrupt(format!("raft: {error}")))
}
