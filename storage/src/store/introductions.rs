//! Who the other nodes are, and whether they have kept what they promised: see [`crate::incarnation`].
//!
//! ```text
//! asks                     is asked                 what it is for
//! WhoAreYou(nonce) ──────►                          only a process that lives now can answer
//!                  ◄────── Introduction(nonce)      marks, standing, ends of logs
//! (remembers, durably)
//! Recognition ───────────►                          from here on Raft messages pass between the two
//! ```
//!
//! Raft messages carry the incarnations of both sides and are dropped when either is another by now: no vote and no
//! acknowledgement outlives the memory of having given it.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    incarnation::{Floor, Founder, Introduction, LogEnd, Mark, Memory, Recognition, Standing},
    log::Loaded,
    members::Members,
    message::Level,
    peer::PeerMessage,
    range::{amnesia::UNKNOWN, apply::ReplicaState},
    store::{
        Options,
        events::EventKind,
        floors::Floors,
        host::Host,
        recall::{check_founders, check_version, members_of, recall},
        replicas::Replicas,
    },
};

/// How often a node that does not vote says why.
const COMPLAIN_AFTER: Duration = Duration::from_secs(10);

pub(super) struct Introductions {
    memory: Memory,
    /// Where the memory stands in the log.
    index: u64,
    /// The batch of log records with the current incarnation, and the last batch that is durable.
    logged: u64,
    durable: u64,
    /// The batch with the current list of members.
    members_logged: u64,
    /// The newest mark that is durable: others may know it.
    mark: Mark,
    next_mark: Monotonic,
    next_nonce: u64,
    others: BTreeMap<NodeId, Other>,
    /// Newcomers: how far each range has come anywhere, once all others have told.
    floors: Option<Floors>,
    next_complaint: Monotonic,
}

/// What this node has to do with another.
#[derive(Default)]
struct Other {
    /// The question that it has not answered.
    asked: Option<u64>,
    /// Its question, which waits for our own memory to be durable.
    asks: Option<u64>,
    /// The incarnation that it introduced itself with, and the batch of log records after which that is remembered.
    introduced: Option<(u64, u64)>,
    /// The incarnation with which Raft messages are exchanged.
    met: Option<u64>,
    marks: Vec<Mark>,
    /// What it said to our introduction, when it was not that we have forgotten something.
    recognition: Option<Known>,
    /// Whether it votes.
    votes: bool,
}

/// [`Recognition::Known`].
struct Known {
    member: bool,
    founder: Founder,
    floors: Vec<(RangeId, Floor)>,
}

impl Introductions {
    /// Takes the node's memory out of what the log holds. `states` are those of the engine before anything is made anew.
    pub(super) fn open(
        options: &Options,
        loaded: &mut Loaded,
        states: &BTreeMap<RangeId, ReplicaState>,
        nonce: u64,
    ) -> Result<Introductions> {
        let (memory, index) = recall(options, loaded, states)?;
        let others = members_of(&memory, options).others(options.node).map(|node| (node, Other::default())).collect();
        Ok(Introductions {
            mark: memory.mark(),
            memory,
            index,
            logged: 0,
            durable: 0,
            members_logged: 1,
            next_mark: Monotonic::default(),
            next_nonce: nonce,
            others,
            floors: None,
            next_complaint: Monotonic::default(),
        })
    }

    pub(super) fn members(&self, options: &Options) -> Members {
        members_of(&self.memory, options)
    }

    pub(super) fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Returns true if the node has joined, or has heard of a recorded list of members.
    pub(super) fn remembers_members(&self) -> bool {
        self.memory.members.is_some()
    }

    /// Returns true if the node would know its current list of members after a crash.
    pub(super) fn are_members_durable(&self) -> bool {
        self.durable >= self.members_logged
    }

    /// Takes up a list of members, if it is newer than the one here.
    pub(super) fn adopt(&mut self, members: Members, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        if members.version <= host.members.version || members.is_foreign_to(&host.members) {
            return Ok(());
        }
        check_founders(&host.members, &members)?;
        check_version(&members, &host.options)?;
        let active = members.cluster_version.active;
        if active > host.members.cluster_version.active {
            host.out.say(Level::Info, format!("the cluster is at version {active} now"));
        }
        self.others.retain(|node, _| members.contains(*node));
        for node in members.others(host.options.node) {
            self.others.entry(node).or_default();
        }
        self.memory.members = Some(members.clone());
        self.remember(host);
        self.members_logged = host.out.sequence;
        (host.members, host.out.members_changed) = (members, true);
        // The preferred leaders may be others now.
        let me = host.options.node;
        replicas.wake_led_by(|leader| leader == me, host);
        self.reconsider(replicas, host);
        Ok(())
    }

    /// Returns false if a descriptor of this epoch may be older than what the node has forgotten of the range.
    pub(super) fn is_news(&self, range: RangeId, epoch: u64) -> bool {
        self.is_member() || self.floors.as_ref().is_some_and(|floors| floors.of(range).epoch <= epoch)
    }

    pub(super) fn incarnation(&self) -> u64 {
        self.memory.mark().incarnation
    }

    /// What a new replica has forgotten; see [`crate::range::amnesia`].
    pub(super) fn amnesia(&self, range: RangeId) -> Option<u64> {
        match (self.memory.standing, &self.floors) {
            (Standing::Member, _) => None,
            (Standing::Newcomer, Some(floors)) => Some(floors.of(range).term),
            _ => Some(UNKNOWN),
        }
    }

    pub(super) fn is_member(&self) -> bool {
        self.memory.standing == Standing::Member
    }

    /// Whether another node votes, as far as it has said.
    pub(super) fn votes(&self, node: NodeId) -> bool {
        self.others.get(&node).is_none_or(|other| other.votes)
    }

    /// The newest mark that others may know.
    pub(super) fn mark(&self) -> Mark {
        self.mark
    }

    /// Both incarnations, for Raft messages to a node; `None` while the two have not met.
    pub(super) fn addressed(&self, to: NodeId) -> Option<(u64, u64)> {
        Some((self.incarnation(), self.others.get(&to)?.met?))
    }

    /// Whether this node votes and all others know it as it is now.
    pub(super) fn is_trusted(&self) -> bool {
        self.is_member() && self.others.values().all(|other| other.recognition.is_some())
    }

    /// For operators and tests, among the node's counters.
    pub(super) fn counters(&self, replicas: &Replicas) -> [(String, u64); 3] {
        let not_voting = replicas.iter().filter(|replica| !replica.remembers_promises()).count();
        let known = self.others.values().filter(|other| other.recognition.is_some()).count();
        [
            ("voting".to_owned(), u64::from(self.is_member())),
            ("replicas_not_voting".to_owned(), not_voting as u64),
            ("nodes_that_know_this_one".to_owned(), known as u64),
        ]
    }

    /// A new incarnation of this node; not known to anybody before it is durable.
    pub(super) fn begin_incarnation(&mut self, host: &mut Host) {
        let incarnation = host.rng.next_u64();
        self.memory.begin(incarnation);
        self.remember(host);
        self.logged = host.out.sequence;
        self.next_mark = host.now + host.options.mark_interval;
    }

    fn remember(&mut self, host: &mut Host) {
        self.index += 1;
        host.out.log.extend(self.memory.records(self.index));
    }

    pub(super) fn tick(&mut self, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        let now = host.now;
        let alone = self.others.is_empty();
        if now >= self.next_mark && !alone {
            self.next_mark = now + host.options.mark_interval;
            self.memory.advance();
            self.remember(host);
            self.logged = host.out.sequence;
        }
        let waits = !self.is_member() && self.floors.is_none();
        let strange = |other: &Other| {
            other.asked.is_some()
                || other.met.is_none()
                || other.recognition.as_ref().is_none_or(|known| waits && !known.member)
        };
        let unknown: Vec<NodeId> =
            self.others.iter().filter(|(_, other)| strange(other)).map(|(node, _)| *node).collect();
        for node in unknown {
            self.ask_who(node, host);
        }
        self.readmit(replicas, host)
    }

    /// Asks, or repeats the question.
    fn ask_who(&mut self, node: NodeId, host: &mut Host) {
        let incarnation = self.incarnation();
        let Some(other) = self.others.get_mut(&node) else { return };
        let nonce = *other.asked.get_or_insert_with(|| {
            self.next_nonce = self.next_nonce.wrapping_add(1);
            self.next_nonce
        });
        host.out.messages.push((node, PeerMessage::WhoAreYou { nonce, incarnation }));
    }

    /// A message came from this incarnation of a node. False when it must not be taken up: the two have not met.
    fn has_met(&mut self, node: NodeId, incarnation: u64, host: &mut Host) -> bool {
        let Some(other) = self.others.get(&node) else { return false };
        if other.met == Some(incarnation) {
            return true;
        }
        let known = other.introduced.is_some_and(|(introduced, _)| introduced == incarnation);
        if !known && other.asked.is_none() {
            self.ask_who(node, host);
        }
        false
    }

    /// Returns true if Raft messages between these incarnations may be taken up.
    pub(super) fn admits(&mut self, from: NodeId, (sender, receiver): (u64, u64), host: &mut Host) -> bool {
        self.has_met(from, sender, host) && receiver == self.incarnation() && self.is_vouched_for(host)
    }

    /// After a start this node keeps out of everything until all others have said that it has forgotten nothing, as far as
    /// they are there to say so.
    fn is_vouched_for(&self, host: &Host) -> bool {
        host.now >= host.opened_at + host.options.election_timeout()
            || self.others.values().all(|other| other.recognition.is_some())
    }

    /// The newest mark of a node, and whether it votes.
    pub(super) fn heard_mark(&mut self, from: NodeId, mark: Mark, votes: bool, host: &mut Host) {
        if !self.has_met(from, mark.incarnation, host) {
            return;
        }
        if let Some(other) = self.others.get_mut(&from) {
            other.votes = votes;
        }
        let known = self.memory.known.get(&from);
        if known.is_some_and(|known| known.incarnation == mark.incarnation && known.count < mark.count) {
            self.memory.known.insert(from, mark);
            self.remember(host);
        }
    }

    pub(super) fn asked_who(
        &mut self,
        from: NodeId,
        nonce: u64,
        incarnation: u64,
        replicas: &Replicas,
        host: &mut Host,
    ) {
        let Some(other) = self.others.get_mut(&from) else { return };
        other.asks = Some(nonce);
        self.introduce(replicas, host);
        // Who asks again has perhaps not heard what was said to its introduction.
        if self.has_met(from, incarnation, host) {
            self.recognise(from, replicas, host);
        }
    }

    /// Answers those who ask, as soon as this incarnation is durable: else a crash would make it look forgotten.
    fn introduce(&mut self, replicas: &Replicas, host: &mut Host) {
        if self.durable < self.logged {
            return;
        }
        self.mark = self.memory.mark();
        for (node, other) in &mut self.others {
            let Some(nonce) = other.asks.take() else { continue };
            let logs = replicas.iter().filter(|replica| !replica.is_buried()).map(|replica| LogEnd {
                range: replica.id(),
                term: replica.term(),
                last: replica.log().last(),
            });
            let introduction =
                Introduction { standing: self.memory.standing, marks: self.memory.marks.clone(), logs: logs.collect() };
            host.out.messages.push((*node, PeerMessage::Introduction { nonce, introduction }));
        }
    }

    pub(super) fn introduced(
        &mut self,
        from: NodeId,
        nonce: u64,
        introduction: Introduction,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let Some(mark) = introduction.marks.last().copied() else { return Ok(()) };
        let Some(other) = self.others.get_mut(&from).filter(|other| other.asked == Some(nonce)) else {
            return Ok(());
        };
        other.asked = None;
        if other.introduced.is_some_and(|(incarnation, _)| incarnation == mark.incarnation) {
            return Ok(());
        }
        // Nothing that earlier incarnations have sent is taken up from here on.
        (other.met, other.introduced, other.recognition) = (None, None, None);
        other.votes = introduction.standing == Standing::Member;
        // It leads nothing any more, and does not know who does.
        replicas.wake_led_by(|_| true, host);
        let trusting = host.options.faults.trust_own_memory;
        if introduction.standing != Standing::Newcomer && !trusting && self.has_forgotten(from, &introduction, replicas)
        {
            host.out.messages.push((
                from,
                PeerMessage::Recognition { incarnation: mark.incarnation, recognition: Recognition::Forgotten },
            ));
            return Ok(());
        }
        if introduction.standing != Standing::Member && !trusting {
            for replica in replicas.change_all() {
                replica.forget_follower(from, &mut host.context())?;
            }
        }
        self.memory.known.insert(from, mark);
        self.remember(host);
        if let Some(other) = self.others.get_mut(&from) {
            other.introduced = Some((mark.incarnation, host.out.sequence));
            other.marks = introduction.marks;
        }
        Ok(())
    }

    /// Whether a node has once had more than it says: a mark, or entries that it acknowledged to a leader here.
    fn has_forgotten(&self, node: NodeId, introduction: &Introduction, replicas: &Replicas) -> bool {
        let acknowledged_more = |end: &LogEnd| {
            replicas.get(end.range).is_some_and(|replica| {
                end.term <= replica.term() && replica.matched(node).is_some_and(|matched| matched > end.last)
            })
        };
        self.memory.misses(node, &introduction.marks) || introduction.logs.iter().any(acknowledged_more)
    }

    /// Log records up to `sequence` are durable: whoever is remembered by them may speak now.
    pub(super) fn persisted(&mut self, sequence: u64, replicas: &mut Replicas, host: &mut Host) {
        self.durable = sequence;
        self.introduce(replicas, host);
        let ready =
            |other: &Other| other.met.is_none() && other.introduced.is_some_and(|(_, logged)| logged <= sequence);
        let met: Vec<NodeId> = self.others.iter().filter(|(_, other)| ready(other)).map(|(node, _)| *node).collect();
        for node in met {
            if let Some(other) = self.others.get_mut(&node) {
                other.met = other.introduced.map(|(incarnation, _)| incarnation);
            }
            self.recognise(node, replicas, host);
            self.reconsider(replicas, host);
        }
    }

    fn recognise(&mut self, node: NodeId, replicas: &Replicas, host: &mut Host) {
        let Some(other) = self.others.get(&node) else { return };
        let Some(incarnation) = other.met else { return };
        let founder = match self.memory.standing {
            _ if self.memory.was_founded_with(&other.marks) => Founder::Yes,
            Standing::Founder => Founder::Perhaps,
            _ => Founder::No,
        };
        let floors = replicas.iter().map(|replica| (replica.id(), replica.floor_for(node))).collect();
        let recognition =
            Recognition::Known { member: self.is_member(), founder, floors, members: host.members.clone() };
        host.out.messages.push((node, PeerMessage::Recognition { incarnation, recognition }));
    }

    pub(super) fn recognised(
        &mut self,
        from: NodeId,
        incarnation: u64,
        recognition: Recognition,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        if incarnation != self.incarnation() {
            return Ok(());
        }
        match recognition {
            Recognition::Forgotten if self.memory.standing == Standing::Newcomer => Ok(()),
            Recognition::Forgotten => {
                host.out.say(
                    Level::Warn,
                    format!(
                        "this node has less on its disk than it once told {from}: an older copy was put back, the disk was \
                         replaced, or it lost writes that it had reported as done. It does not vote until the others have \
                         brought it up to date. Leave the other nodes and their data as they are until then"
                    ),
                );
                self.become_newcomer(replicas, host)
            }
            Recognition::Known { member, founder, floors, members } => {
                self.adopt(members, replicas, host)?;
                if let Some(other) = self.others.get_mut(&from) {
                    other.recognition = Some(Known { member, founder, floors });
                }
                self.reconsider(replicas, host);
                Ok(())
            }
        }
    }

    /// This node has forgotten promises: it begins anew, as somebody who has made none.
    fn become_newcomer(&mut self, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        self.memory.standing = Standing::Newcomer;
        self.floors = None;
        for other in self.others.values_mut() {
            other.recognition = None;
        }
        self.begin_incarnation(host);
        host.note(EventKind::PromisesLost, None, None);
        for replica in replicas.change_all() {
            replica.forget_promises(&mut host.context())?;
        }
        Ok(())
    }

    /// What follows from what the others have said.
    fn reconsider(&mut self, replicas: &mut Replicas, host: &mut Host) {
        let said: Vec<&Known> = self.others.values().filter_map(|other| other.recognition.as_ref()).collect();
        let all = said.len() == self.others.len();
        let agree = |wanted| all && said.iter().all(|known| known.founder == wanted);
        let all_known = self.others.values().all(|other| other.introduced.is_some());
        match self.memory.standing {
            // Those who have begun already know with whom.
            Standing::Founder if said.iter().any(|known| known.founder == Founder::Yes) => self.found(replicas, host),
            Standing::Founder if agree(Founder::Perhaps) && all_known => self.found(replicas, host),
            Standing::Founder if agree(Founder::No) => {
                self.memory.standing = Standing::Newcomer;
                self.remember(host);
                self.learn_floors(replicas, host);
            }
            Standing::Newcomer if all => self.learn_floors(replicas, host),
            _ => {}
        }
    }

    /// All others have recognised this newcomer. Whatever it has forgotten had an effect through a quorum, and another node was
    /// in it. That may be any, as a quorum of three copies has two members: so all must have kept their promises.
    fn learn_floors(&mut self, replicas: &mut Replicas, host: &Host) {
        let said = || self.others.values().filter_map(|other| other.recognition.as_ref());
        if said().all(|known| known.member) && self.floors.is_none() {
            self.floors = Some(Floors::learn(said().flat_map(|known| &known.floors), replicas, host));
        }
    }

    /// All nodes have met on empty disks: the cluster begins.
    fn found(&mut self, replicas: &mut Replicas, host: &mut Host) {
        let memory = &mut self.memory;
        memory.standing = Standing::Member;
        let known = memory.known.values().map(|mark| mark.incarnation);
        memory.founders = memory.marks.iter().map(|mark| mark.incarnation).chain(known).collect();
        self.remember(host);
        replicas.remember_promises();
    }

    /// A newcomer votes again when every range that there was is up to date here, or has a tombstone.
    fn readmit(&mut self, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        if self.is_member() {
            return Ok(());
        }
        if self.floors.as_ref().map_or(Ok(false), |floors| floors.settle(replicas, host))? {
            self.memory.standing = Standing::Member;
            self.remember(host);
            host.note(EventKind::PromisesRestored, None, None);
            host.out.say(Level::Info, "this node is up to date again and votes".to_owned());
        } else if host.now >= self.next_complaint {
            self.complain(replicas, host);
        }
        Ok(())
    }

    /// Tells operators whom or what a newcomer waits for.
    fn complain(&mut self, replicas: &Replicas, host: &mut Host) {
        let first = self.next_complaint == Monotonic::default();
        self.next_complaint = host.now + COMPLAIN_AFTER;
        if first {
            return;
        }
        let names = |which: &dyn Fn(&Other) -> bool| {
            let nodes = self.others.iter().filter(|(_, other)| which(other));
            nodes.map(|(node, _)| node.to_string()).collect::<Vec<String>>().join(", ")
        };
        let silent = names(&|other| other.recognition.is_none());
        let harmed = names(&|other| other.recognition.as_ref().is_some_and(|known| !known.member));
        let what = if !silent.is_empty() {
            format!("it must hear from {silent} first. Start them with their data")
        } else if self.floors.is_none() {
            format!(
                "{harmed} lost data as well. Too few copies are left to tell what was written: nothing is answered, lest it be \
                 wrong. Put back the disk of one of these nodes as it was when it stopped, or restore a backup"
            )
        } else {
            let behind = replicas.iter().filter(|replica| !replica.remembers_promises()).count();
            format!("{behind} of its ranges are not up to date")
        };
        let which = match self.memory.standing {
            Standing::Founder => "this node has no data and takes no part yet",
            _ => "this node has lost data and does not vote yet",
        };
        host.out.say(Level::Warn, format!("{which}: {what}"));
    }
}
