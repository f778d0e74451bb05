//! The checkers checked: each bug that can be planted is found by the workload that is meant to find it, within so many
//! seeds. `docs/testing.md` has the table.

use jepsen::{
    nemesis::Fault,
    sim::{Planted, RunOptions, run},
    workload::{Isolation, Shape},
};

/// A planted bug, and what brings it out.
struct Bug {
    planted: Planted,
    workload: &'static str,
    faults: &'static [Fault],
    isolation: Isolation,
    shape: Shape,
    seeds: std::ops::Range<u64>,
}

impl Bug {
    fn new(planted: Planted, workload: &'static str, faults: &'static [Fault]) -> Bug {
        let (isolation, shape) = (Isolation::Serializable, Shape::ManyRanges);
        Bug { planted, workload, faults, isolation, shape, seeds: 1..51 }
    }

    /// Runs seeds until one fails; the same seed without the bug must not.
    fn must_be_found(self) {
        for seed in self.seeds.clone() {
            let mut options = RunOptions::new(seed, self.workload);
            options.planted = Some(self.planted);
            options.faults = Some(self.faults.to_vec());
            (options.isolation, options.shape) = (Some(self.isolation), Some(self.shape));
            let report = run(&options);
            if let Some(failure) = report.failures.first() {
                println!("{} found by {} with seed {seed}: {failure}", self.planted.name(), self.workload);
                options.planted = None;
                let innocent = run(&options).failures;
                assert!(innocent.is_empty(), "seed {seed} fails without the bug too: {innocent:#?}");
                return;
            }
        }
        panic!("{} was not found by {} with the seeds {:?}", self.planted.name(), self.workload, self.seeds);
    }
}

#[test]
fn acknowledging_before_fsync_is_found() {
    Bug::new(Planted::AckBeforeFsync, "kv-append", &[Fault::CrashAll]).must_be_found();
}

#[test]
fn acknowledging_before_quorum_is_found() {
    Bug::new(Planted::AckBeforeQuorum, "set", &[Fault::Crash, Fault::IsolatePeers]).must_be_found();
}

#[test]
fn a_short_path_with_an_old_timestamp_is_found() {
    Bug::new(Planted::StalePointReads, "register", &[Fault::Split]).must_be_found();
}

#[test]
fn an_optimistic_change_that_is_not_checked_is_found() {
    Bug::new(Planted::TrustOptimism, "counter", &[Fault::Split]).must_be_found();
}

#[test]
fn an_old_timestamp_for_a_read_that_brings_none_is_found() {
    Bug::new(Planted::StaleStampedReads, "register", &[Fault::Split]).must_be_found();
}

#[test]
fn a_row_cache_that_misses_writes_is_found() {
    Bug::new(Planted::StaleRows, "bank", &[Fault::Split]).must_be_found();
}

#[test]
fn a_column_cache_that_misses_writes_is_found() {
    Bug { shape: Shape::SecondaryIndex, ..Bug::new(Planted::StaleColumns, "bank", &[Fault::Split]) }.must_be_found();
}

#[test]
fn committing_below_what_readers_were_told_is_found() {
    Bug::new(Planted::DecideBelowReads, "kv-append", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn looking_past_early_writes_unasked_is_found() {
    Bug::new(Planted::LookPastUnasked, "kv-append", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn applying_an_entry_twice_is_found() {
    Bug::new(Planted::ApplyTwice, "kv-append", &[Fault::Crash, Fault::TransferLeader]).must_be_found();
}

#[test]
fn clearing_what_is_unsettled_is_found() {
    // A gateway resolves in all ranges at once. Only where one of them has lost its leader does its death leave half of that undone.
    Bug::new(Planted::ClearUnsettled, "collected", &[Fault::KillGateway, Fault::Crash]).must_be_found();
}

#[test]
fn collecting_what_a_backup_needs_is_found() {
    Bug::new(Planted::IgnoreHolds, "backups", &[Fault::KillGateway]).must_be_found();
}

#[test]
fn compacting_deletions_away_is_found() {
    Bug::new(Planted::CompactAwayDeletions, "backups", &[Fault::KillGateway]).must_be_found();
}

#[test]
fn dropping_the_undo_of_a_savepoint_is_found() {
    Bug::new(Planted::DropSavepointUndo, "savepoints", &[Fault::Split]).must_be_found();
}

#[test]
fn forgetting_errors_is_found() {
    Bug::new(Planted::ForgetErrors, "savepoints", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn forgetting_a_vote_on_restart_is_found() {
    Bug::new(Planted::ForgetVote, "kv-append", &[Fault::SecondBallot]).must_be_found();
}

#[test]
fn ignoring_conflicts_is_found() {
    // Locks that get lost: otherwise they keep conflicts from coming up.
    Bug::new(Planted::IgnoreConflicts, "kv-append", &[Fault::Crash]).must_be_found();
}

#[test]
fn ignoring_the_timestamp_cache_is_found() {
    Bug::new(Planted::IgnoreTimestampCache, "predicate", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn losing_locks_on_transfer_is_found() {
    Bug::new(Planted::LoseLocksOnTransfer, "mutex", &[Fault::TransferLeader, Fault::Split]).must_be_found();
}

#[test]
fn overtaking_the_release_of_locks_is_found() {
    Bug::new(Planted::OvertakeReleases, "mutex", &[Fault::Split]).must_be_found();
}

#[test]
fn reading_a_stale_follower_is_found() {
    Bug::new(Planted::StaleFollower, "past", &[Fault::IsolatePeers, Fault::Crash]).must_be_found();
}

#[test]
fn repeating_what_a_client_has_seen_is_found() {
    Bug::new(Planted::RetryAfterHandedOut, "list-append", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn resolving_orphans_as_committed_is_found() {
    Bug::new(Planted::ResolveOrphanAsCommitted, "kv-append", &[Fault::KillGateway]).must_be_found();
}

#[test]
fn reusing_timestamps_after_failover_is_found() {
    Bug::new(Planted::ReuseTimestamps, "kv-append", &[Fault::Crash, Fault::ClockJump]).must_be_found();
}

#[test]
fn serving_reads_after_the_lease_is_found() {
    Bug::new(Planted::ServeAfterLease, "kv-append", &[Fault::IsolatePeers]).must_be_found();
}

#[test]
fn skipping_the_comparison_of_answers_is_found() {
    Bug::new(Planted::SkipComparison, "interactive", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn skipping_the_grace_period_is_found() {
    Bug::new(Planted::SkipGrace, "advisory", &[Fault::Crash]).must_be_found();
}

#[test]
fn skipping_the_refresh_is_found() {
    Bug::new(Planted::SkipRefresh, "list-append", &[Fault::TransferLeader]).must_be_found();
}

#[test]
fn trusting_ones_own_memory_is_found() {
    Bug::new(Planted::TrustOwnMemory, "set", &[Fault::OldCopy]).must_be_found();
}

#[test]
fn using_a_stale_configuration_is_found() {
    Bug::new(Planted::StaleConfiguration, "kv-append", &[Fault::MoveStorm, Fault::IsolatePeers]).must_be_found();
}

#[test]
fn a_key_lost_at_the_border_of_a_merge_is_found() {
    Bug::new(Planted::LoseKeyAtMerge, "kv-append", &[Fault::MergeStorm]).must_be_found();
}

#[test]
fn voting_after_the_removal_is_found() {
    Bug::new(Planted::RemovedVotes, "kv-append", &[Fault::Strand]).must_be_found();
}

#[test]
fn a_snapshot_that_is_one_entry_short_is_found() {
    Bug::new(Planted::ShortSnapshot, "kv-append", &[Fault::MoveStorm]).must_be_found();
}
