//! Who is alive: when a transaction was last heard of in this range. Volatile; after a change of leader everybody gets the
//! benefit of the doubt for as long as a silence may last.
//!
//! Who has written early is given more time: there is much to lose, and readers do not wait for it.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, TxnId};

const EARLY_FACTOR: u32 = 3;

#[derive(Clone, Debug)]
pub struct Liveness {
    /// Those heard since `turned`, and those of the period before. A period is as long as the longest silence.
    heard: [BTreeMap<TxnId, Monotonic>; 2],
    turned: Monotonic,
    since: Monotonic,
    silence_max: Duration,
}

impl Liveness {
    pub fn new(now: Monotonic, silence_max: Duration) -> Liveness {
        Liveness { heard: Default::default(), turned: now, since: now, silence_max }
    }

    pub fn hear(&mut self, txn: TxnId, now: Monotonic) {
        self.heard[0].insert(txn, now);
    }

    pub fn is_alive(&self, txn: TxnId, early: bool, now: Monotonic) -> bool {
        let last = self.heard.iter().find_map(|heard| heard.get(&txn)).map_or(self.since, |heard| *heard);
        now.since(last) < if early { self.silence_max * EARLY_FACTOR } else { self.silence_max }
    }

    pub fn tick(&mut self, now: Monotonic) {
        if now.since(self.turned) >= self.silence_max * EARLY_FACTOR {
            self.heard = [BTreeMap::new(), std::mem::take(&mut self.heard[0])];
            self.turned = now;
        }
    }
}
