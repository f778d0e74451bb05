//! A node's verdict on its own disk. A sick node hands over its leaderships and is given none; it goes on as a follower.
//!
//! Slowness is judged by the *lag*: for how many ticks the oldest record has waited for its sync, summed over the last
//! [`WINDOW_TICKS`]. One long stall and many slow syncs both raise it. It counts only in comparison with the other nodes: where all
//! disks are slow, nothing is gained by moving leaders.

use std::{collections::VecDeque, time::Duration};

use base::Monotonic;

use crate::{
    incarnation::NODE_RECORD,
    log::LogRecord,
    message::Level,
    store::{host::Host, peers::Peers},
};

const WINDOW_TICKS: usize = 40;
/// A disk becomes slow with a lag above this, and above that many times the usual one. With ticks of 50 ms it is reached by a stall
/// of 0.7 s, or by two seconds in which records are 0.1 s old on average.
const SLOW: Threshold = Threshold { lag: 80, factor: 4 };
/// It stays slow down to this, so that one at the border does not come and go.
const STILL_SLOW: Threshold = Threshold { lag: 10, factor: 2 };
/// A disk is full with less room than this, and less than a twentieth of its size. That is early enough to hand over: a node whose
/// write fails must end.
const ROOM_BYTES_MIN: u64 = 128 << 20;
/// A node is well again after so long without a symptom.
const RECOVERY: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Health {
    /// The newest last.
    window: VecDeque<Sample>,
    /// The sequence number of the last durable batch of the log.
    persisted: u64,
    is_full: bool,
    sick_until: Monotonic,
}

/// The log at one tick.
struct Sample {
    /// The sequence number of the last batch.
    issued: u64,
    waited_ticks: u64,
}

struct Threshold {
    lag: u64,
    factor: u64,
}

impl Health {
    pub(super) fn persisted(&mut self, sequence: u64) {
        self.persisted = self.persisted.max(sequence);
    }

    pub(super) fn note_space(&mut self, total_bytes: u64, available_bytes: u64) {
        self.is_full = available_bytes < ROOM_BYTES_MIN.min(total_bytes / 20);
    }

    /// Brings `Host::disk_lag` and `Host::is_sick` up to date.
    pub(super) fn tick(&mut self, peers: &Peers, host: &mut Host) {
        if host.is_sick && !self.is_full && last_issued(host) == self.persisted {
            // An idle disk would seem well: a record that changes nothing tries it.
            let probe = LogRecord::Append { range: NODE_RECORD, hard_state: None, first_index: 0, entries: Vec::new() };
            host.out.log.push(probe);
        }
        host.disk_lag = self.sample(last_issued(host));
        let Threshold { lag, factor } = if host.is_sick { STILL_SLOW } else { SLOW };
        let is_slow = host.disk_lag > lag
            && peers.usual_disk_lag(host).is_some_and(|usual| host.disk_lag > usual.saturating_mul(factor));
        if is_slow || self.is_full {
            self.sick_until = host.now + RECOVERY;
        }
        let is_sick = host.now < self.sick_until;
        match (std::mem::replace(&mut host.is_sick, is_sick), is_sick) {
            (false, true) => {
                let symptom = if self.is_full { "almost full" } else { "much slower than those of the other nodes" };
                host.out.say(Level::Warn, format!("the disk is {symptom}: this node hands over its leaderships"));
                host.out.count("disk_sicknesses");
            }
            (true, false) => host.out.say(Level::Info, "the disk is well again: this node may lead".into()),
            _ => {}
        }
    }

    /// Adds this tick to the window, and returns the lag.
    fn sample(&mut self, issued: u64) -> u64 {
        let waited_ticks = self.window.iter().filter(|sample| sample.issued > self.persisted).count() as u64;
        if self.window.len() == WINDOW_TICKS {
            self.window.pop_front();
        }
        self.window.push_back(Sample { issued, waited_ticks });
        self.window.iter().map(|sample| sample.waited_ticks).sum()
    }
}

/// The sequence number of the last batch of the log, that of this step included.
fn last_issued(host: &Host) -> u64 {
    host.out.sequence - u64::from(host.out.log.is_empty())
}
