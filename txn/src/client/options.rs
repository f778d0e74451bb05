//! Limits and timeouts of the transactions of a gateway.

use std::time::Duration;

#[derive(Clone, Debug)]
pub struct Options {
    /// How long one operation may take before the transaction gives up (faults included).
    pub operation_timeout: Duration,
    /// Limit of buffered writes of one transaction, in bytes: of those that may still be undone.
    pub write_buffer_bytes_max: usize,
    /// When so much is buffered it leaves, as intents, while the transaction goes on.
    pub early_write_bytes: usize,
    /// A large transaction streams the writes of a statement that has at least so many rows at hand ([`crate::Stream`]).
    pub stream_rows_min: usize,
    /// Size of the sorted runs in which a stream leaves. It holds 32 times as much of writes that come out of order.
    pub run_bytes: usize,
    /// Size of the pieces of a divided scan, as the leader's engine counts: compressed ([`crate::Txn::scan_divided`]).
    pub piece_bytes: u64,
    /// Pieces of one scan that are worked on at the same time, at least 1 ([`crate::Txn::scan_widely`]).
    pub pieces_at_once: usize,
    /// A commit over several ranges lists at most so many keys in its primary; with more it writes them first, as if early.
    pub staged_keys_max: usize,
    /// An open transaction that holds locks or intents says so this often. Well below the leaders' patience.
    pub heartbeat_interval: Duration,
    /// How long an intent whose primary has no trace of the transaction is left alone: the prewrites of one transaction arrive
    /// in any order. Too short a grace costs a retry, never a wrong answer.
    pub orphan_grace: Duration,
    /// Reads of transactions in the past ([`TxnClient::begin_at`]) that are older than this ask any replica first. Leaders close
    /// timestamps about four seconds behind the oracle; asking too early costs a message.
    pub follower_reads_after: Duration,
    pub faults: Faults,
}

/// Planted errors, to check that the checkers find them. All off in production.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// A [`PointReader`](crate::PointReader) reads at a timestamp that is 50 ms old.
    pub stale_point_reads: bool,
    /// An optimistic transaction commits whatever has been written since it read.
    pub trust_optimism: bool,
    /// Move forward in time without checking that what was read still holds.
    pub skip_refresh: bool,
    /// Whoever recovers a transaction commits what it finds, without asking whether all of it is there.
    pub resolve_orphan_as_committed: bool,
    /// Old versions and dropped key spaces are cleared away without looking for transactions that are undecided.
    pub clear_unsettled: bool,
    /// A reader takes whoever has written early for undecided, without asking.
    pub look_past_unasked: bool,
    /// Ask for locks before those that were given back are released, which takes a while.
    pub overtake_releases: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            operation_timeout: Duration::from_secs(30),
            write_buffer_bytes_max: 512 << 20,
            early_write_bytes: 4 << 20,
            stream_rows_min: 500,
            run_bytes: 2 << 20,
            piece_bytes: 1 << 20,
            pieces_at_once: 8,
            staged_keys_max: 1024,
            heartbeat_interval: Duration::from_secs(1),
            orphan_grace: Duration::from_secs(1),
            follower_reads_after: Duration::from_millis(4500),
            faults: Faults::default(),
        }
    }
}
