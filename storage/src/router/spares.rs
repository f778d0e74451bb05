//! Spare timestamps: handed out by the oracle, and used by nobody so far. See [`Cluster::spare_stamp`](crate::Cluster::spare_stamp).

use std::collections::VecDeque;

use base::Timestamp;

use crate::cluster::Stamp;

/// More than the requests for timestamps that a gateway makes while one short transaction runs.
const SPARES_MAX: usize = 1024;

/// The newest spare timestamps of a gateway, ascending.
#[derive(Debug, Default)]
pub struct Spares(VecDeque<Stamp>);

impl Spares {
    pub fn add(&mut self, spare: Stamp) {
        if self.0.len() == SPARES_MAX {
            self.0.pop_front();
        }
        // They come nearly in order.
        let newer = self.0.iter().rev().take_while(|other| other.timestamp > spare.timestamp).count();
        self.0.insert(self.0.len() - newer, spare);
    }

    /// Removes and returns the least one above a timestamp.
    pub fn take(&mut self, above: Timestamp) -> Option<Stamp> {
        self.0.remove(self.0.partition_point(|spare| spare.timestamp <= above))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spares(timestamps: impl IntoIterator<Item = u64>) -> impl FnMut(u64) -> Option<u64> {
        let mut spares = Spares::default();
        timestamps
            .into_iter()
            .for_each(|at| spares.add(Stamp { timestamp: Timestamp(at), fence: 0, fence_open: false }));
        move |above| spares.take(Timestamp(above)).map(|spare| spare.timestamp.0)
    }

    #[test]
    fn the_least_one_above_is_taken_once() {
        assert_eq!([10, 10, 10, 0].map(spares([10, 30, 20])), [Some(20), Some(30), None, Some(10)]);
    }

    #[test]
    fn the_oldest_are_forgotten() {
        assert_eq!(spares(1..=SPARES_MAX as u64 + 5)(0), Some(6));
    }
}
