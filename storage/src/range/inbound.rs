//! Messages and snapshots of other replicas: what is let through to `raft`, and what must be done beside it.

use base::{Monotonic, NodeId};
use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType};

use crate::{
    error::Result,
    peer::{Envelope, PeerMessage},
    range::{Descriptor, replica::Replica, snapshot::Restore, staging::Staging},
    store::output::Context,
};

impl Replica {
    /// A message of another replica. Anything that does not make sense is dropped.
    pub fn step(&mut self, from: NodeId, envelope: Envelope, cx: &mut Context<'_>) -> Result<()> {
        let Some(mut message) = parse(&envelope.message, from, cx.options.node) else {
            cx.out.count("raft_messages_malformed");
            return Ok(());
        };
        if self.restore.is_some() || !self.may_step(&message, cx) {
            return Ok(());
        }
        if self.machine.is_shed() && envelope.committed.is_some() && message.term >= self.term() {
            self.raft.ask_for_snapshot(&message, cx);
            return Ok(());
        }
        if !self.machine.is_initialized() {
            // A vote request may bring news of what is committed; not for whoever cannot apply it.
            (message.commit, message.commit_term) = (0, 0);
        }
        match message.get_msg_type() {
            MessageType::MsgAppend => self.raft.check_committed(&message)?,
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => {
                self.voter.note_campaign(cx.options, cx.now)
            }
            MessageType::MsgHeartbeat => self.raft.limit_commit(&mut message, cx),
            MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse => {
                if let (Some(leading), Some(echo)) = (&mut self.leading, envelope.echo)
                    && message.term == leading.term
                {
                    leading.lease.acknowledge(from, Monotonic(echo));
                }
                if !self.raft.weigh_response(&message, cx) {
                    return Ok(());
                }
            }
            _ => {}
        }
        let term = message.term;
        self.raft.step(message, cx.options);
        if let Some(stamp) = envelope.stamp
            && self.raft.is_follower_of(from, term)
        {
            self.raft.note_stamp(term, stamp);
            self.succession.promise(cx.now + cx.options.promise());
            self.voter.note_covered(envelope.committed, &mut self.raft);
            if let Some(promise) = envelope.closed {
                self.closing.hear(promise);
            }
        }
        self.observe_role(cx)
    }

    /// Whether the message may reach `raft`. Answers for an uninitialised replica.
    fn may_step(&mut self, message: &Message, cx: &mut Context<'_>) -> bool {
        match message.get_msg_type() {
            _ if self.voter.is_silent() => false,
            MessageType::MsgRequestPreVote => {
                self.voter.may_vote(cx.now) && self.succession.weigh_bid(message, &self.raft)
            }
            MessageType::MsgRequestVote if message.context != raft::CAMPAIGN_TRANSFER => self.voter.may_vote(cx.now),
            MessageType::MsgRequestVote | MessageType::MsgTimeoutNow => self.voter.may_vote_in_transfer(),
            MessageType::MsgAppend | MessageType::MsgHeartbeat if !self.machine.is_initialized() => {
                if message.term >= self.term() {
                    self.contact = Some((NodeId(message.from), message.term));
                    self.raft.ask_for_snapshot(message, cx);
                } else if self.voter.is_buried() {
                    // It may have reached this term on its own, unheard of by the range that takes it back.
                    self.raft.tell_term(message, cx);
                }
                false
            }
            // As if it were lost: the leader sends it again.
            MessageType::MsgAppend => !self.machine.is_backlog_full(),
            _ => self.machine.is_initialized(),
        }
    }

    /// Whether a snapshot up to `index`, sent in `leader_term`, would bring this replica forward.
    pub fn wants_snapshot(&self, index: u64, leader_term: u64) -> bool {
        self.restore.is_none()
            && !self.machine.has_backlog()
            && !self.is_leader()
            && !self.voter.is_silent()
            && (index > self.applied_index() || index == self.applied_index() && self.machine.is_shed())
            && leader_term >= self.term()
    }

    /// A snapshot was offered that this replica does not need.
    pub fn decline_snapshot(&mut self, leader: NodeId, index: u64, term: u64, cx: &mut Context<'_>) {
        let may = self.restore.is_none() && !self.is_leader() && !self.voter.is_silent() && !self.machine.is_shed();
        if self.machine.is_initialized() && may && index <= self.applied_index() {
            self.raft.announce(leader, term, cx);
        }
    }

    /// Has a job put a complete snapshot into the engine. The span that was this replica's before is cleared too.
    pub fn begin_restore(&mut self, staging: Staging, cx: &mut Context<'_>) -> Result<()> {
        self.restore = Some(Restore::begin(self.descriptor(), staging, cx)?);
        Ok(())
    }

    /// The snapshot is in the engine.
    pub fn restore_written(&mut self, cx: &mut Context<'_>) {
        if let Some(restore) = &mut self.restore {
            restore.written(cx.out);
        }
    }

    /// Returns the descriptor of the snapshot that is being restored.
    pub fn restoring(&self) -> Option<&Descriptor> {
        self.restore.as_ref().map(Restore::descriptor)
    }

    /// The flush with this number will cover what was written before now.
    pub fn restore_flush_asked(&mut self, sequence: u64) {
        if let Some(restore) = &mut self.restore {
            restore.flush_asked(sequence);
        }
    }

    /// The engine has flushed up to `flushed`: if that covers the snapshot, the replica goes on from it. True when it did.
    pub fn finish_restore(&mut self, flushed: u64, cx: &mut Context<'_>) -> Result<bool> {
        let is_durable = |restore: &mut Restore| restore.is_flushed(flushed) && self.raft.is_persisted();
        let Some(restore) = self.restore.take_if(is_durable) else { return Ok(false) };
        let (leader, term) = restore.sender();
        self.rebuild(restore.into_state(), cx)?;
        self.voter.restored(cx.options, cx.now);
        if self.is_system() {
            self.machine.reload_system(&**cx.engine)?;
        }
        self.raft.announce(leader, term, cx);
        Ok(true)
    }
}

/// The loss of a leader, by the decisions of `store::failover`.
impl Replica {
    /// Returns the leader that this replica follows.
    pub fn followed(&self) -> Option<NodeId> {
        self.leader_hint().filter(|_| !self.is_leader())
    }

    /// Gives up on the leader and begins a quick election among `heirs`, unless the promise still holds.
    pub fn abandon_leader(&mut self, heirs: Vec<NodeId>, cx: &mut Context<'_>) {
        let may_campaign = self.is_voter(cx.options.node) && self.voter.may_vote(cx.now) && self.restore.is_none();
        if may_campaign && !self.is_leader() && self.succession.vacate(heirs, &mut self.raft, cx.now) {
            cx.out.count("leaders_abandoned");
        }
    }

    /// Ends this leadership, and with it the lease, and releases the other voters from their promises.
    pub fn resign(&mut self, stands_again: bool, cx: &mut Context<'_>) -> Result<()> {
        let (range, term) = (self.id, self.term());
        self.step_down(cx)?;
        cx.out.count("leaders_resigned");
        let voters = self.descriptor().into_iter().flat_map(Descriptor::voters);
        for voter in voters.filter(|voter| *voter != cx.options.node) {
            cx.out.messages.push((voter, PeerMessage::Resigned { range, term, stands_again }));
        }
        Ok(())
    }

    /// Takes up [`PeerMessage::Resigned`]. Returns true if it came from the leader that this replica follows.
    pub fn release_promise(&mut self, leader: NodeId, term: u64) -> bool {
        let is_current = self.raft.is_follower_of(leader, term);
        if is_current {
            self.succession.release();
        }
        is_current
    }
}

/// Whether the message is one with which a leader or a candidate makes itself known to a replica that does not exist yet.
pub fn is_contact(envelope: &Envelope, from: NodeId, to: NodeId) -> bool {
    parse(&envelope.message, from, to).is_some_and(|message| {
        matches!(
            message.get_msg_type(),
            MessageType::MsgAppend
                | MessageType::MsgHeartbeat
                | MessageType::MsgRequestVote
                | MessageType::MsgRequestPreVote
        )
    })
}

/// Parses and checks a message from the network. `raft` trusts what it is given and panics on some nonsense.
fn parse(bytes: &Bytes, from: NodeId, to: NodeId) -> Option<Message> {
    let message = Message::parse_from_carllerche_bytes(bytes).ok()?;
    let known = matches!(
        message.get_msg_type(),
        MessageType::MsgAppend
            | MessageType::MsgAppendResponse
            | MessageType::MsgHeartbeat
            | MessageType::MsgHeartbeatResponse
            | MessageType::MsgRequestVote
            | MessageType::MsgRequestVoteResponse
            | MessageType::MsgRequestPreVote
            | MessageType::MsgRequestPreVoteResponse
            | MessageType::MsgTimeoutNow
    );
    let addressed = message.from == from.0 && message.to == to.0 && message.term > 0;
    let in_order =
        message.entries.iter().zip(1..).all(|(entry, offset)| {
            Some(entry.index) == message.index.checked_add(offset) && entry.term <= message.term
        });
    (known && addressed && in_order && message.snapshot.is_none() && message.request_snapshot == 0).then_some(message)
}
