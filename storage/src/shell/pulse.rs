//! Speaks for a core that is busy. A long step keeps a node from sending heartbeats, and the others would take it for dead and
//! replace its leaders early (`store::failover`). This thread tells them that the process lives. It does so for one election timeout
//! only: a core that hangs must fall silent.

use std::thread;

use super::{driver::Driver, runtime::monotonic_now};
use crate::{
    peer::{self, PeerMessage},
    store::Options,
};

/// Runs until the node stops; the thread must be unparked then.
pub fn run_pulse(driver: &Driver, options: &Options) {
    let busy = peer::encode(&PeerMessage::Busy);
    let (mut ticks, mut ticked_at) = (0, monotonic_now());
    while !driver.is_stopping() {
        thread::park_timeout(options.tick * 2);
        let (now, before) = (monotonic_now(), std::mem::replace(&mut ticks, driver.counters.ticks.get()));
        if ticks != before {
            ticked_at = now;
        } else if now.since(ticked_at) < options.election_timeout() {
            driver.broadcast(options.node, &busy);
        }
    }
}
