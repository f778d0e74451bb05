//! A replica that may have forgotten what it promised. Why this is enough: `docs/decisions/2026-12-17-promises.md`.
//!
//! | stage | `amnesia` | takes entries | votes, campaigns |
//! |---|---|---|---|
//! | not all others have spoken | `Some(UNKNOWN)` | no | no |
//! | the greatest term of the others is known: it is this replica's, too | `Some(term)` | yes | no |
//! | a leader of this term or a later one has brought it up to date | `None` | yes | yes |

use base::Monotonic;

use crate::{range::raft_node::RaftNode, store::Options};

/// The term in which it would be safe to listen to a leader is not known.
pub const UNKNOWN: u64 = u64::MAX;

/// The right of a replica to vote and to campaign. It is suspended while a promise may have been forgotten.
pub(super) struct Voter {
    /// The end of any lease that the replica may have promised to a leader and forgotten.
    quiet_until: Monotonic,
    /// The stage in the table above.
    amnesia: Option<u64>,
    /// An earlier replica of the range has destroyed its log here, and no snapshot has come since: see `range::tombstone`.
    is_buried: bool,
    /// The end of the last election that another replica has begun, at the latest.
    contested_until: Monotonic,
}

impl Voter {
    pub(super) fn new(amnesia: Option<u64>, is_buried: bool, options: &Options, now: Monotonic) -> Voter {
        Voter { quiet_until: now + options.election_timeout(), amnesia, is_buried, contested_until: now }
    }

    pub(super) fn may_vote(&self, now: Monotonic) -> bool {
        !self.is_quiet(now) && self.may_vote_in_transfer()
    }

    /// A leader that hands over has given up its lease, and those of earlier terms had ended when it was elected: no promise binds any
    /// more, forgotten or not. Were the heir to keep quiet, the range would be without a leader until an election.
    pub(super) fn may_vote_in_transfer(&self) -> bool {
        self.remembers() && !self.is_buried
    }

    pub(super) fn is_buried(&self) -> bool {
        self.is_buried
    }

    pub(super) fn is_quiet(&self, now: Monotonic) -> bool {
        now < self.quiet_until
    }

    /// Another replica asks for votes.
    pub(super) fn note_campaign(&mut self, options: &Options, now: Monotonic) {
        self.contested_until = now + options.election_timeout();
    }

    pub(super) fn is_contested(&self, now: Monotonic) -> bool {
        now < self.contested_until
    }

    /// A snapshot has replaced the replica, which may have echoed a leader's stamp just before.
    pub(super) fn restored(&mut self, options: &Options, now: Monotonic) {
        (self.quiet_until, self.is_buried) = (now + options.election_timeout(), false);
    }

    pub(super) fn set_quiet_until(&mut self, until: Monotonic) {
        self.quiet_until = until;
    }

    pub(super) fn remembers(&self) -> bool {
        self.amnesia.is_none()
    }

    /// Returns true while the replica takes no messages at all.
    pub(super) fn is_silent(&self) -> bool {
        self.amnesia == Some(UNKNOWN)
    }

    pub(super) fn remember(&mut self) {
        self.amnesia = None;
    }

    pub(super) fn forget(&mut self) {
        self.amnesia = Some(UNKNOWN);
    }

    /// Notes the greatest term of any forgotten promise, and moves `raft` up to it.
    pub(super) fn set_floor(&mut self, floor: u64, raft: &mut RaftNode, options: &Options) {
        if self.amnesia.is_some() {
            self.amnesia = Some(floor);
            if raft.term() < floor {
                raft.become_follower(floor, options);
            }
        }
    }

    /// A message of the current leader was taken up; all that it knows to be committed lies at or before `committed`.
    pub(super) fn note_covered(&mut self, committed: Option<u64>, raft: &mut RaftNode) {
        let is_covered = committed.is_some_and(|committed| committed <= raft.committed_index());
        if is_covered && self.amnesia.is_some_and(|floor| raft.term() >= floor) {
            // A vote of this very term may be among what was forgotten: nobody but its leader may have one.
            raft.vote_for_leader();
            self.amnesia = None;
        }
    }
}
