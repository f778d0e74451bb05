//! Bugs planted on purpose, to prove that the simulator finds such bugs. Run-time switches that only tests turn on.

/// Each is a switch in the code that it breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Planted {
    /// Storage: what is written to the log counts as durable before it is.
    AckBeforeFsync,
    /// Storage: a leader answers as soon as it has proposed.
    AckBeforeQuorum,
    /// Storage: some entries are applied again, later.
    ApplyTwice,
    /// Transactions: dropped key spaces are cleared without looking for who is undecided.
    ClearUnsettled,
    /// Backups: a compaction leaves out deletions.
    CompactAwayDeletions,
    /// Transactions: one that has written early commits below reads that were told it would not.
    DecideBelowReads,
    /// SQL: ROLLBACK TO keeps what was written since the savepoint.
    DropSavepointUndo,
    /// SQL: a block is run again though its client was told of an error in it.
    ForgetErrors,
    /// Storage: a restarted replica has forgotten its vote.
    ForgetVote,
    /// Transactions: a commit does not look for newer versions than it has seen.
    IgnoreConflicts,
    /// Backups: garbage is collected whoever still needs it.
    IgnoreHolds,
    /// Transactions: a write is put below a read that did not see it.
    IgnoreTimestampCache,
    /// Transactions: readers take whoever has written early for undecided, without asking.
    LookPastUnasked,
    /// Storage: a range that is merged away leaves the key at the border behind.
    LoseKeyAtMerge,
    /// Transactions: row locks are forgotten.
    LoseLocks,
    /// Transactions: a leader that hands over keeps the row locks to itself.
    LoseLocksOnTransfer,
    /// Transactions: nobody minds whether locks are given back before or after the next ones are taken.
    OvertakeReleases,
    /// Storage: a replica that was removed and destroyed votes as an empty one.
    RemovedVotes,
    /// Transactions: whoever finds an intent of a transaction that is gone commits it.
    ResolveOrphanAsCommitted,
    /// SQL: a block is run again though its client has seen what it did.
    RetryAfterHandedOut,
    /// Storage: a new oracle begins below the ceiling of the one before.
    ReuseTimestamps,
    /// Storage: a leader answers reads after its lease.
    ServeAfterLease,
    /// Storage: a snapshot lacks the last entry that it claims.
    ShortSnapshot,
    /// SQL: a block is run again, and nobody compares the answers with those that its client has.
    SkipComparison,
    /// Transactions: a new leader grants advisory locks before their holders have come back.
    SkipGrace,
    /// Transactions: moving forward in time, nobody checks that what was read still holds.
    SkipRefresh,
    /// Storage: followers keep the voters with which they began.
    StaleConfiguration,
    /// Transactions: the column cache answers from segments whose spans have been written since.
    StaleColumns,
    /// Storage: followers answer reads of the past from whatever they have applied.
    StaleFollower,
    /// Transactions: the short path of reads takes a timestamp that is 50 ms old.
    StalePointReads,
    /// Transactions: the row cache does not take in what is written.
    StaleRows,
    /// Storage: a read that gets its timestamp on arrival gets one that is 50 ms old.
    StaleStampedReads,
    /// Transactions: an optimistic change commits over whatever has been written since its read.
    TrustOptimism,
    /// Storage: nodes believe that their disks hold all that they ever promised.
    TrustOwnMemory,
}

impl Planted {
    pub const ALL: [Planted; 34] = [
        Planted::AckBeforeFsync,
        Planted::AckBeforeQuorum,
        Planted::ApplyTwice,
        Planted::ClearUnsettled,
        Planted::CompactAwayDeletions,
        Planted::DecideBelowReads,
        Planted::DropSavepointUndo,
        Planted::ForgetErrors,
        Planted::ForgetVote,
        Planted::IgnoreConflicts,
        Planted::IgnoreHolds,
        Planted::IgnoreTimestampCache,
        Planted::LookPastUnasked,
        Planted::LoseKeyAtMerge,
        Planted::LoseLocks,
        Planted::LoseLocksOnTransfer,
        Planted::OvertakeReleases,
        Planted::RemovedVotes,
        Planted::ResolveOrphanAsCommitted,
        Planted::RetryAfterHandedOut,
        Planted::ReuseTimestamps,
        Planted::ServeAfterLease,
        Planted::ShortSnapshot,
        Planted::SkipComparison,
        Planted::SkipGrace,
        Planted::SkipRefresh,
        Planted::StaleConfiguration,
        Planted::StaleColumns,
        Planted::StaleFollower,
        Planted::StalePointReads,
        Planted::StaleRows,
        Planted::StaleStampedReads,
        Planted::TrustOptimism,
        Planted::TrustOwnMemory,
    ];

    /// As the command line names it.
    pub fn name(self) -> &'static str {
        match self {
            Planted::AckBeforeFsync => "ack-before-fsync",
            Planted::AckBeforeQuorum => "ack-before-quorum",
            Planted::ApplyTwice => "apply-twice",
            Planted::ClearUnsettled => "clear-unsettled",
            Planted::CompactAwayDeletions => "compact-away-deletions",
            Planted::DecideBelowReads => "decide-below-reads",
            Planted::DropSavepointUndo => "drop-savepoint-undo",
            Planted::ForgetErrors => "forget-errors",
            Planted::ForgetVote => "forget-vote",
            Planted::IgnoreConflicts => "ignore-conflicts",
            Planted::IgnoreHolds => "ignore-holds",
            Planted::IgnoreTimestampCache => "ignore-timestamp-cache",
            Planted::LookPastUnasked => "look-past-unasked",
            Planted::LoseKeyAtMerge => "lose-key-at-merge",
            Planted::LoseLocks => "lose-locks",
            Planted::LoseLocksOnTransfer => "lose-locks-on-transfer",
            Planted::OvertakeReleases => "overtake-releases",
            Planted::RemovedVotes => "removed-votes",
            Planted::ResolveOrphanAsCommitted => "resolve-orphan-as-committed",
            Planted::RetryAfterHandedOut => "retry-after-handed-out",
            Planted::ReuseTimestamps => "reuse-timestamps-after-failover",
            Planted::ServeAfterLease => "serve-after-lease",
            Planted::ShortSnapshot => "short-snapshot",
            Planted::SkipComparison => "skip-comparison",
            Planted::SkipGrace => "skip-grace",
            Planted::SkipRefresh => "skip-refresh",
            Planted::StaleConfiguration => "stale-configuration",
            Planted::StaleColumns => "stale-columns",
            Planted::StaleFollower => "stale-follower",
            Planted::StalePointReads => "stale-point-reads",
            Planted::StaleRows => "stale-rows",
            Planted::StaleStampedReads => "stale-stamped-reads",
            Planted::TrustOptimism => "trust-optimism",
            Planted::TrustOwnMemory => "trust-own-memory",
        }
    }

    pub fn in_storage(this: Option<Planted>) -> storage::store::Faults {
        let is = |planted| this == Some(planted);
        storage::store::Faults {
            ack_before_fsync: is(Planted::AckBeforeFsync),
            ack_before_quorum: is(Planted::AckBeforeQuorum),
            serve_after_lease: is(Planted::ServeAfterLease),
            // Found by storage's own simulation.
            short_promise: false,
            reuse_timestamps_after_failover: is(Planted::ReuseTimestamps),
            apply_twice: is(Planted::ApplyTwice),
            stale_follower: is(Planted::StaleFollower),
            stale_stamped_reads: is(Planted::StaleStampedReads),
            lose_key_at_merge: is(Planted::LoseKeyAtMerge),
            removed_votes: is(Planted::RemovedVotes),
            short_snapshot: is(Planted::ShortSnapshot),
            // Found below transactions: `storage/tests/simulation/upgrades.rs`.
            raise_at_once: false,
            stale_configuration: is(Planted::StaleConfiguration),
            trust_own_memory: is(Planted::TrustOwnMemory),
            forget_vote: is(Planted::ForgetVote),
            check_replays: false,
        }
    }

    pub fn on_leaders(this: Option<Planted>) -> txn::server::Faults {
        let is = |planted| this == Some(planted);
        txn::server::Faults {
            ignore_timestamp_cache: is(Planted::IgnoreTimestampCache),
            lose_locks: is(Planted::LoseLocks),
            resolve_orphan_as_committed: is(Planted::ResolveOrphanAsCommitted),
            ignore_conflicts: is(Planted::IgnoreConflicts),
            decide_below_reads: is(Planted::DecideBelowReads),
            lose_locks_on_transfer: is(Planted::LoseLocksOnTransfer),
            clear_over_intents: is(Planted::ClearUnsettled),
            obey_late_unlocks: is(Planted::OvertakeReleases),
            ..txn::server::Faults::default()
        }
    }

    pub fn in_coordinators(this: Option<Planted>) -> txn::client::Faults {
        let is = |planted| this == Some(planted);
        txn::client::Faults {
            skip_refresh: is(Planted::SkipRefresh),
            resolve_orphan_as_committed: is(Planted::ResolveOrphanAsCommitted),
            clear_unsettled: is(Planted::ClearUnsettled),
            look_past_unasked: is(Planted::LookPastUnasked),
            stale_point_reads: is(Planted::StalePointReads),
            trust_optimism: is(Planted::TrustOptimism),
            overtake_releases: is(Planted::OvertakeReleases),
        }
    }

    pub fn in_sessions(this: Option<Planted>) -> sql::session::Faults {
        let is = |planted| this == Some(planted);
        sql::session::Faults {
            retry_after_handed_out: is(Planted::RetryAfterHandedOut),
            forget_errors: is(Planted::ForgetErrors),
            skip_comparison: is(Planted::SkipComparison),
            drop_savepoint_undo: is(Planted::DropSavepointUndo),
            ignore_holds: is(Planted::IgnoreHolds),
            compact_away_deletions: is(Planted::CompactAwayDeletions),
            panic_while_running: false,
        }
    }
}
