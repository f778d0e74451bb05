//! Thrifty replication (Lamport and Massa, "Cheap Paxos"; Moraru et al., "There is more consensus in egalitarian parliaments"): while
//! rounds queue (`range::rounds`), a leader's entries go at once only to the followers that make its quorum. The *spare* ones get them
//! a few milliseconds later, many at a time, for one wake-up and one fsync.
//!
//! Messages are held as they would leave, encoded and addressed, and stay in order. So this is a slow network to everything else, and
//! nothing rests on it but speed. A follower that slows down or dies costs one such delay: then the spare one has overtaken it.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId};
use bytes::Bytes;

/// So many bytes are worth an fsync of their own.
const HELD_BYTES_MAX: usize = 256 << 10;

/// The other nodes, the quickest to acknowledge entries first. One for all ranges of a node, so that they spare the same nodes.
#[derive(Debug, Default)]
pub struct Ranking(Vec<NodeId>);

impl Ranking {
    /// Notes that `node` has acknowledged an entry which those that `lag` have not.
    pub fn overtake(&mut self, node: NodeId, lag: impl Fn(NodeId) -> bool) {
        let place = self.ahead_of(node).count();
        if place == self.0.len() {
            self.0.push(node);
        }
        if let Some(first) = self.0[..place].iter().position(|other| lag(*other)) {
            self.0[first..=place].rotate_right(1);
        }
    }

    pub fn ahead_of(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        self.0.iter().copied().take_while(move |other| *other != node)
    }
}

/// Messages that wait, by their destination.
#[derive(Debug, Default)]
pub(super) struct Postponed(BTreeMap<NodeId, Held>);

#[derive(Debug)]
struct Held {
    due: Monotonic,
    messages: Vec<Bytes>,
    size_bytes: usize,
}

impl Postponed {
    /// Holds a message for at most `delay`.
    pub(super) fn hold(&mut self, node: NodeId, message: Bytes, now: Monotonic, delay: Duration) {
        let held = self.0.entry(node).or_insert(Held { due: now + delay, messages: Vec::new(), size_bytes: 0 });
        held.size_bytes += message.len();
        held.messages.push(message);
    }

    /// Adds a message to those that leave now, behind all that was held for its node.
    pub(super) fn send(&mut self, node: NodeId, message: Bytes, leaving: &mut Vec<(NodeId, Bytes)>) {
        let held = self.0.remove(&node).into_iter().flat_map(|held| held.messages);
        leaving.extend(held.chain([message]).map(|message| (node, message)));
    }

    /// Lets go what has waited long enough or grown large. Returns when that is to be asked next.
    pub(super) fn release(&mut self, now: Monotonic, leaving: &mut Vec<(NodeId, Bytes)>) -> Option<Monotonic> {
        for (node, held) in self.0.extract_if(.., |_, held| held.due <= now || held.size_bytes >= HELD_BYTES_MAX) {
            leaving.extend(held.messages.into_iter().map(|message| (node, message)));
        }
        self.0.values().map(|held| held.due).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: Duration = Duration::from_millis(10);

    #[test]
    fn a_node_overtakes_only_those_that_it_has_raced() {
        let mut ranking = Ranking::default();
        (2..=5).for_each(|node| ranking.overtake(NodeId(node), |_| false));
        ranking.overtake(NodeId(5), |other| other == NodeId(4));
        ranking.overtake(NodeId(3), |other| other == NodeId(5));
        assert_eq!(ranking.0, [2, 3, 5, 4].map(NodeId));
        ranking.overtake(NodeId(4), |_| true);
        assert_eq!(ranking.0, [4, 2, 3, 5].map(NodeId));
    }

    #[test]
    fn messages_leave_in_order_when_due_when_many_or_before_an_urgent_one() {
        let (mut postponed, mut left, start) = (Postponed::default(), Vec::new(), Monotonic(0));
        for (node, message) in [(2, "a"), (3, "b"), (2, "c")] {
            postponed.hold(NodeId(node), message.into(), start, DELAY);
        }
        postponed.hold(NodeId(3), "d".into(), start + DELAY / 2, DELAY);
        assert_eq!(postponed.release(start + DELAY / 2, &mut left), Some(start + DELAY));
        postponed.send(NodeId(2), "e".into(), &mut left);
        assert_eq!(postponed.release(start + DELAY, &mut left), None);
        let expected = [(2, "a"), (2, "c"), (2, "e"), (3, "b"), (3, "d")];
        assert_eq!(left, expected.map(|(node, message)| (NodeId(node), Bytes::from(message))));

        postponed.hold(NodeId(2), vec![0; HELD_BYTES_MAX].into(), start, DELAY);
        assert_eq!(postponed.release(start, &mut left), None);
    }
}
