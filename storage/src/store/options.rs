//! What a node is told when it starts.

use std::{collections::BTreeMap, time::Duration};

use base::NodeId;

use crate::{
    error::{Error, Result},
    locality::Locality,
    members::Members,
    version::Versions,
};

#[derive(Clone, Debug)]
pub struct Options {
    pub node: NodeId,
    /// The founders of the cluster, this node among them, the same on each; empty on a node that joins. Without effect once the
    /// node remembers a later list of members.
    pub nodes: Vec<NodeId>,
    /// The addresses of the founders, for nodes that join later.
    pub addresses: BTreeMap<NodeId, String>,
    /// The answer of the cluster, at the start with which a node joins.
    pub joined: Option<Joined>,
    pub locality: Locality,
    /// What this node speaks. Only tests of upgrades give other versions than those of the binary.
    pub versions: Versions,
    /// The replicas of a node that has been silent for so long are replaced.
    pub dead_after: Duration,
    /// How often `Event::Tick` is sent. Ticks that come faster are not counted.
    pub tick: Duration,
    /// Without a leader's message for so many ticks (up to twice as many) a replica campaigns.
    pub election_ticks: usize,
    pub heartbeat_ticks: usize,
    /// How long a leader may serve reads after a quorum has heard of it. Must be shorter than `election_ticks` by three
    /// ticks: two by which the counting of ticks may be off, one for the drift of clocks. The same on all nodes. A dead
    /// leader is replaced after little more than this: see [`Options::promise`].
    pub lease: Duration,
    /// A range greater than this is split in the middle.
    pub split_bytes: u64,
    /// A range with more requests per second is hot, and is split where that shares them out; `None`: no range is.
    pub split_load: Option<u64>,
    /// A small range that has been cold for so long is merged into its left neighbour; `None`: only when it is unsplit.
    pub merge_after: Option<Duration>,
    /// Log entries kept in memory, over all ranges; above it the engine is flushed and the log truncated.
    pub log_bytes_max: u64,
    /// Requests that may wait (for latches or parked by the evaluator) in one range.
    pub parked_max: usize,
    /// Proposals in flight in one range.
    pub proposals_max: usize,
    /// New entries may wait for the round before them while rounds are shorter than this (`range::rounds`), and for so long on
    /// their way to a spare follower (`store::thrift`). Zero: they never wait.
    pub gather_within: Duration,
    pub snapshot_chunk_bytes: usize,
    /// So much of an arriving snapshot gathers in memory; then it goes to the engine's stage.
    pub snapshot_buffer_bytes: usize,
    /// An entry of this size or more is applied by a job. For a smaller one, waking a thread would cost more than the write.
    pub apply_job_bytes: usize,
    /// Have placement choose the leaders.
    pub spread_leaders: bool,
    /// So far behind the oracle leaders close timestamps, once a second: whoever commits later than this after its timestamp was
    /// handed out must fetch another, and followers answer reads that are older than this. `None`: followers answer nothing.
    pub close_after: Option<Duration>,
    /// Time without a request after which a range falls asleep (`store::quiescence`); `None`: never. Long enough for an
    /// evaluator to have dropped its caches.
    pub sleep_after: Option<Duration>,
    /// How often the other nodes are given something to remember this one's storage by: an older copy of the disk is found out
    /// when it is older than that.
    pub mark_interval: Duration,
    /// How often the copies of each range are compared unasked ([`crate::check`]); `None`: never.
    pub check_interval: Option<Duration>,
    /// So much of a copy is hashed by one job. A check that nobody waits for gets one job in each tick.
    pub check_slice_bytes: usize,
    /// What the disk holds counts, whatever it may once have held.
    pub accept_lost_writes: bool,
    pub faults: Faults,
}

#[derive(Clone, Debug)]
pub struct Joined {
    pub members: Members,
    /// Whether this very process has made the node a member. If not, an earlier one may have promised something.
    pub is_new: bool,
}

impl Options {
    pub fn new(node: NodeId, nodes: Vec<NodeId>) -> Options {
        Options {
            node,
            nodes,
            addresses: BTreeMap::new(),
            joined: None,
            locality: Locality::default(),
            versions: Versions::BINARY,
            dead_after: Duration::from_secs(300),
            tick: Duration::from_millis(50),
            election_ticks: 20,
            heartbeat_ticks: 4,
            lease: Duration::from_millis(550),
            split_bytes: 96 << 20,
            split_load: Some(2500),
            merge_after: Some(Duration::from_secs(300)),
            log_bytes_max: 64 << 20,
            parked_max: 10_000,
            proposals_max: 4096,
            gather_within: Duration::from_millis(10),
            snapshot_chunk_bytes: 512 << 10,
            snapshot_buffer_bytes: 4 << 20,
            apply_job_bytes: 16 << 10,
            spread_leaders: true,
            close_after: Some(Duration::from_secs(3)),
            sleep_after: Some(Duration::from_secs(25)),
            mark_interval: Duration::from_secs(60),
            check_interval: Some(Duration::from_secs(24 * 3600)),
            check_slice_bytes: 512 << 10,
            accept_lost_writes: false,
            faults: Faults::default(),
        }
    }

    pub fn validate(&self) -> Result<()> {
        let refuse = |reason: &str| Err(Error::Refused(reason.to_owned()));
        let mut distinct = self.nodes.clone();
        distinct.sort_unstable();
        distinct.dedup();
        if self.node == NodeId(0) || distinct.first() == Some(&NodeId(0)) {
            return refuse("node ids begin at 1");
        }
        if distinct.len() != self.nodes.len() || !(distinct.is_empty() || distinct.contains(&self.node)) {
            return refuse("the members must be distinct and include this node");
        }
        if self.split_bytes == 0 || self.dead_after.is_zero() {
            return refuse("--split-bytes and --dead-after must be above 0");
        }
        if self.heartbeat_ticks == 0 || self.election_ticks <= self.heartbeat_ticks + 3 {
            return refuse("the election timeout must be longer than the heartbeat interval by more than three ticks");
        }
        if self.lease > self.tick * (self.election_ticks as u32 - 3) {
            return refuse("the lease must be shorter than the election timeout by three ticks");
        }
        if self.lease < self.tick * 2 * self.heartbeat_ticks as u32 {
            return refuse("the lease must last for two heartbeat intervals");
        }
        Ok(())
    }

    /// The least time between the last message of a leader and the first vote against it: the lease, and an eighth more for the
    /// drift of clocks.
    pub fn promise(&self) -> Duration {
        if self.faults.short_promise { self.lease / 2 } else { self.lease + self.lease / 8 }
    }

    /// The least time after which a leader is replaced whose node is still heard.
    pub fn election_timeout(&self) -> Duration {
        self.tick * self.election_ticks as u32
    }
}

/// Planted bugs, for tests of the simulator and of the history checkers only. All off by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// Take the log for durable as soon as it is handed out.
    pub ack_before_fsync: bool,
    /// Answer writes as soon as they are proposed.
    pub ack_before_quorum: bool,
    /// Answer reads when the lease has run out, and never step down for lack of a quorum.
    pub serve_after_lease: bool,
    /// Followers replace a silent leader before its lease has run out, and it does not resign.
    pub short_promise: bool,
    /// A new oracle begins below the ceiling of the one before.
    pub reuse_timestamps_after_failover: bool,
    /// Apply some batches a second time, later.
    pub apply_twice: bool,
    /// Followers answer reads above the closed timestamp, from whatever they have applied.
    pub stale_follower: bool,
    /// A read that gets its timestamp on arrival gets one that is 50 ms old.
    pub stale_stamped_reads: bool,
    /// Nodes believe that their disks hold all that they ever promised.
    pub trust_own_memory: bool,
    /// A restarted replica keeps its term, and not its vote.
    pub forget_vote: bool,
    /// A new version of the cluster is used before every node has it on its disk.
    pub raise_at_once: bool,
    /// Followers keep the configuration with which they began.
    pub stale_configuration: bool,
    /// Tombstones count for nothing: a removed replica votes as an empty one.
    pub removed_votes: bool,
    /// A snapshot claims one entry more than it holds.
    pub short_snapshot: bool,
    /// A range that is merged away leaves its first key behind.
    pub lose_key_at_merge: bool,
    /// Nodes take part in checks that began before their start.
    pub check_replays: bool,
}
