//! What a node remembers of itself and of the others, so that a node that has forgotten what it promised is found out.
//!
//! Votes and acknowledged entries are promises. A disk that comes back as an older copy of itself has forgotten some and cannot
//! know it. So every start of a node is an *incarnation* with an id of its own; within one, a *mark* is made now and then. The
//! marks are written to the node's one log, among everything else: whoever has a mark has all that was promised before it. The
//! other nodes remember the newest mark that they have seen, durably, and ask for it when the node comes back:
//!
//! ```text
//! node 1    a ──── b ──── (the disk is lost; a copy made during a is put back) ──── [a, c]
//! node 3           has seen b                                        b is not in [a, c]: node 1 has forgotten something
//! ```
//!
//! `docs/decisions/2026-12-17-promises.md` has the protocol and its argument; `store::introductions` carries it out.

use std::collections::BTreeMap;

use base::{NodeId, RangeId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    error::{Error, Result},
    log::{LogRecord, LogState},
    members::Members,
};

/// The node's own memory stands in the log as if it were a range, with this id: its last entry counts.
pub const NODE_RECORD: RangeId = RangeId(0);

/// Incarnations remembered. Who comes back with less than another has seen of it is only brought up to date once more.
const INCARNATIONS_MAX: usize = 1000;

/// A point in the life of a node's storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// Random; drawn at each start.
    pub incarnation: u64,
    pub count: u64,
}

/// Whether a node's promises can be relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// The storage was empty: the cluster is new, or the disk is.
    Founder,
    Member,
    /// It has forgotten promises: no vote until it is up to date again.
    Newcomer,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Memory {
    pub standing: Standing,
    /// The last mark of each incarnation of this storage, the current one last.
    pub marks: Vec<Mark>,
    /// The incarnations of all nodes that were there when the cluster began.
    pub founders: Vec<u64>,
    /// The newest mark that this node has seen of each other.
    pub known: BTreeMap<NodeId, Mark>,
    /// `None`: the founders are all there ever were. Stored after the rest, so that records without it read as they are.
    #[serde(skip)]
    pub members: Option<Members>,
}

impl Memory {
    pub fn new(standing: Standing) -> Memory {
        Memory { standing, marks: Vec::new(), founders: Vec::new(), known: BTreeMap::new(), members: None }
    }

    /// What the log holds, with its index there.
    pub fn load(state: &LogState) -> Result<(Option<Memory>, u64)> {
        let index = state.truncated_index + state.entries.len() as u64;
        let decode = |bytes: &Bytes| {
            let (memory, rest): (Memory, _) = postcard::take_from_bytes(bytes)?;
            let members = if rest.is_empty() { None } else { postcard::from_bytes(rest)? };
            Ok(Memory { members, ..memory })
        };
        let corrupt = |error: postcard::Error| Error::Corrupt(format!("the node's record in the log: {error}"));
        Ok((state.entries.last().map(decode).transpose().map_err(corrupt)?, index))
    }

    /// The records that make this the entry at `index`, and forget the one before.
    pub fn records(&self, index: u64) -> [LogRecord; 2] {
        // Plain data: serialisation into memory cannot fail.
        let bytes = postcard::to_stdvec(&(self, &self.members)).map(Bytes::from).unwrap_or_default();
        let append =
            LogRecord::Append { range: NODE_RECORD, hard_state: None, first_index: index, entries: vec![bytes] };
        [append, LogRecord::Truncate { range: NODE_RECORD, index: index - 1, term: 0 }]
    }

    pub fn begin(&mut self, incarnation: u64) {
        self.marks.push(Mark { incarnation, count: 0 });
        let surplus = self.marks.len().saturating_sub(INCARNATIONS_MAX);
        self.marks.drain(..surplus);
    }

    /// The newest mark; of no incarnation before the first start.
    pub fn mark(&self) -> Mark {
        self.marks.last().copied().unwrap_or(Mark { incarnation: 0, count: 0 })
    }

    /// Makes the next mark of this incarnation.
    pub fn advance(&mut self) {
        if let Some(mark) = self.marks.last_mut() {
            mark.count += 1;
        }
    }

    /// Whether a storage with these marks lacks something that this node has seen of `node`.
    pub fn misses(&self, node: NodeId, marks: &[Mark]) -> bool {
        let has = |seen: &Mark| marks.iter().any(|at| at.incarnation == seen.incarnation && at.count >= seen.count);
        self.known.get(&node).is_some_and(|seen| !has(seen))
    }

    /// Whether any of these is an incarnation with which the cluster began.
    pub fn was_founded_with(&self, marks: &[Mark]) -> bool {
        marks.iter().any(|mark| self.founders.contains(&mark.incarnation))
    }
}

/// What a node says of itself when it is asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Introduction {
    pub standing: Standing,
    pub marks: Vec<Mark>,
    pub logs: Vec<LogEnd>,
}

/// How far a replica's log reaches, and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEnd {
    pub range: RangeId,
    pub term: u64,
    pub last: u64,
}

/// What another node says to an introduction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recognition {
    /// The node once had more than it says that it has.
    Forgotten,
    /// From now on nothing that the node said in earlier incarnations has an effect here.
    Known {
        /// Whether the speaker is a [`Standing::Member`].
        member: bool,
        founder: Founder,
        /// What the speaker knows of each range that it holds.
        floors: Vec<(RangeId, Floor)>,
        /// A newcomer must hear from all of them.
        members: Members,
    },
}

/// How far a range has come at least, for a node that may have forgotten it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    pub term: u64,
    /// 0: not known.
    pub epoch: u64,
    /// Whether the range has no replica on that node in this epoch.
    pub is_stranger: bool,
}

impl Floor {
    /// What follows from two reports.
    pub fn max(self, other: Floor) -> Floor {
        let newer = std::cmp::max_by_key(self, other, |floor| (floor.epoch, !floor.is_stranger));
        Floor { term: self.term.max(other.term), ..newer }
    }
}

/// Whether the node that is asked believes that the other was there when the cluster began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Founder {
    No,
    /// It may be just beginning.
    Perhaps,
    Yes,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_copy_is_found_out() {
        let mut storage = Memory::new(Standing::Member);
        storage.begin(1);
        let mut other = Memory::new(Standing::Member);
        assert!(!other.misses(NodeId(1), &storage.marks), "nothing is known yet");
        let copy = storage.clone();
        storage.advance();
        other.known.insert(NodeId(1), storage.mark());
        let restarted = |memory: &Memory, incarnation| {
            let mut memory = memory.clone();
            memory.begin(incarnation);
            memory.marks
        };
        assert!(!other.misses(NodeId(1), &restarted(&storage, 2)));
        assert!(other.misses(NodeId(1), &restarted(&copy, 2)), "the copy is older than the last mark");
        other.known.insert(NodeId(1), Mark { incarnation: 2, count: 0 });
        assert!(other.misses(NodeId(1), &restarted(&storage, 3)), "the copy is older than the last start");
    }
}
