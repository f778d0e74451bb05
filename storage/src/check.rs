//! Checks: the copies of a range are compared at one index of its log. Why that raises no false alarm, and what follows from a
//! difference: `docs/decisions/2026-12-26-check.md`.
//!
//! ```text
//! leader (store::checks)                       each voter, the leader too (store::digests)
//! proposes Body::Check ──────── log ─────────► freezes a view when it applies the entry, and hashes it in slices
//!                      ───────── Ask ────────► once a second: keeps the work alive, makes up for lost answers
//!                      ◄─────── Answer ───────
//! judge()              ─────── Verdict ──────► a copy that is named sheds its data (range::shed)
//! ```

use base::{NodeId, RangeId};
use serde::{Deserialize, Serialize};

/// What came of a check, or how far it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckReport {
    pub id: CheckId,
    /// The node that began it, and keeps this report.
    pub leader: NodeId,
    /// Milliseconds since 1970.
    pub started_ms: u64,
    pub duration_ms: u64,
    /// Of keys and values in the largest copy, before compression.
    pub size_bytes: u64,
    pub outcome: CheckOutcome,
    /// One for each voter; none while it runs.
    pub findings: Vec<(NodeId, Finding)>,
}

/// The entry of the log at which the copies are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CheckId {
    pub range: RangeId,
    pub term: u64,
    pub index: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheckOutcome {
    Running,
    /// All copies were read, and are the same.
    Equal,
    /// Some did not answer; the others are the same.
    Incomplete,
    /// Some differ or are unreadable. They are told to fetch the range anew.
    Repairing,
    /// Some differ or are unreadable, and nobody can tell which is right. All stay as they are.
    Undecided,
}

/// What is known of one copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Finding {
    /// It is the same as the majority, or as all others that could be read.
    Agrees,
    Differs,
    /// Its disk has failed a checksum or a read.
    Unreadable,
    Silent,
}

/// What a copy says of itself when it has been read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reading {
    Digest { sha256: [u8; 32], size_bytes: u64 },
    Unreadable,
}

/// Between the leader and the voters of a check; see the table above.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheckMessage {
    Ask {
        /// Somebody waits: the copy is read without pauses.
        is_urgent: bool,
    },
    /// `None`: it is still being read.
    Answer(Option<Reading>),
    Verdict {
        /// The nodes whose copies are to be replaced.
        shed: Vec<NodeId>,
        /// Whoever leads the range afterwards is to check it once more.
        check_again: bool,
    },
}

impl CheckReport {
    /// Returns the nodes of whose copies this was found.
    pub fn nodes(&self, finding: Finding) -> impl Iterator<Item = NodeId> {
        self.findings.iter().filter(move |(_, found)| *found == finding).map(|(node, _)| *node)
    }

    /// Returns the findings for people, such as `n1 agrees, n2 differs, n3 agrees`.
    pub fn detail(&self) -> String {
        let words = |(node, finding): &(NodeId, Finding)| match finding {
            Finding::Agrees => format!("{node} agrees"),
            Finding::Differs => format!("{node} differs"),
            Finding::Unreadable => format!("{node} is unreadable"),
            Finding::Silent => format!("{node} is silent"),
        };
        self.findings.iter().map(words).collect::<Vec<String>>().join(", ")
    }
}

impl CheckOutcome {
    pub fn name(self) -> &'static str {
        match self {
            CheckOutcome::Running => "running",
            CheckOutcome::Equal => "equal",
            CheckOutcome::Incomplete => "incomplete",
            CheckOutcome::Repairing => "repairing",
            CheckOutcome::Undecided => "undecided",
        }
    }
}

impl Finding {
    pub(crate) fn is_bad(self) -> bool {
        matches!(self, Finding::Differs | Finding::Unreadable)
    }
}

/// Judges the readings of all voters; `None` is a silent one. A digest is believed if a majority of the voters has it, or if no
/// other was read: an unreadable copy has given itself away, and needs no majority against it.
pub(crate) fn judge(readings: &[(NodeId, Option<Reading>)]) -> (CheckOutcome, Vec<(NodeId, Finding)>) {
    let digests = || readings.iter().filter_map(|(_, reading)| *reading).filter(|read| *read != Reading::Unreadable);
    let believed = digests().find(|digest| {
        let count = digests().filter(|other| other == digest).count();
        count * 2 > readings.len() || count == digests().count()
    });
    let finding = |reading: Option<Reading>| match reading {
        None => Finding::Silent,
        Some(Reading::Unreadable) => Finding::Unreadable,
        digest if digest == believed => Finding::Agrees,
        Some(_) => Finding::Differs,
    };
    let findings: Vec<(NodeId, Finding)> = readings.iter().map(|(node, reading)| (*node, finding(*reading))).collect();
    let outcome = match (findings.iter().any(|(_, finding)| finding.is_bad()), believed) {
        (true, Some(_)) => CheckOutcome::Repairing,
        (true, None) => CheckOutcome::Undecided,
        (false, _) if digests().count() < readings.len() => CheckOutcome::Incomplete,
        (false, _) => CheckOutcome::Equal,
    };
    (outcome, findings)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Letters are digests; `!` is an unreadable copy and `-` a silent one. Returns the outcome and the copies that are blamed.
    fn judged(copies: &str) -> (CheckOutcome, Vec<u64>) {
        let reading = |letter| match letter {
            b'-' => None,
            b'!' => Some(Reading::Unreadable),
            _ => Some(Reading::Digest { sha256: [letter; 32], size_bytes: 1 }),
        };
        let (outcome, findings) = judge(&(1..).map(NodeId).zip(copies.bytes().map(reading)).collect::<Vec<_>>());
        (outcome, findings.into_iter().filter(|(_, finding)| finding.is_bad()).map(|(node, _)| node.0).collect())
    }

    #[test]
    fn only_a_majority_or_a_checksum_condemns_a_copy() {
        for (copies, outcome, blamed) in [
            ("aaa", CheckOutcome::Equal, &[][..]),
            ("a", CheckOutcome::Equal, &[]),
            ("a--", CheckOutcome::Incomplete, &[]),
            ("---", CheckOutcome::Incomplete, &[]),
            ("baa", CheckOutcome::Repairing, &[1]),
            ("abaca", CheckOutcome::Repairing, &[2, 4]),
            ("!a!", CheckOutcome::Repairing, &[1, 3]),
            ("ab-", CheckOutcome::Undecided, &[1, 2]),
            ("ab!", CheckOutcome::Undecided, &[1, 2, 3]),
            ("aabb", CheckOutcome::Undecided, &[1, 2, 3, 4]),
            ("aab--", CheckOutcome::Undecided, &[1, 2, 3]),
            ("!", CheckOutcome::Undecided, &[1]),
        ] {
            assert_eq!(judged(copies), (outcome, blamed.to_vec()), "{copies}");
        }
    }
}
