//! Questions to the system range's leader, by this node and by others: a timestamp for a new leader, an id for a new range.
//!
//! They are asked again until they are answered or nobody needs the answer any more. A timestamp that is answered was
//! allocated after the question was sent, by whoever held the oracle's lease then, so it is above everything that was
//! handed out before.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId, Timestamp};
use bytes::Bytes;

use crate::{
    error::Result,
    message::ResponseBody,
    peer::{Answer, Ask, PeerMessage},
    range::{SYSTEM_RANGE, replica::Replica},
    store::{host::Host, oracle_service::OracleService, output::Target, replicas::Replicas},
};

const ASK_AGAIN: Duration = Duration::from_millis(200);

pub(super) struct Asks {
    next_id: u64,
    open: BTreeMap<u64, Open>,
}

struct Open {
    purpose: Purpose,
    asked_at: Monotonic,
}

#[derive(Clone)]
pub(super) enum Purpose {
    LowWater {
        range: RangeId,
        term: u64,
    },
    Split {
        range: RangeId,
        key: Bytes,
        target: Target,
        deadline: Monotonic,
    },
    /// For the ranges that are led here, to close what is old.
    Close,
}

impl Asks {
    /// `first_id` must be random: a late answer to a question from before a restart must not be taken for a fresh one.
    pub(super) fn new(first_id: u64) -> Asks {
        Asks { next_id: first_id, open: BTreeMap::new() }
    }

    pub(super) fn ask_low_water(
        &mut self,
        range: RangeId,
        oracle: &mut OracleService,
        replicas: &mut Replicas,
        host: &mut Host,
    ) {
        let Some(replica) = replicas.get(range).filter(|replica| replica.is_leader()) else { return };
        let term = replica.term();
        if range == SYSTEM_RANGE
            && !oracle.is_leading()
            && let Some(state) = replica.system()
        {
            oracle.lead(state, host);
        }
        self.ask(Purpose::LowWater { range, term }, oracle, replicas, host);
    }

    /// Whether a split of the range is on its way.
    pub(super) fn is_splitting(&self, range: RangeId) -> bool {
        let of_range = |open: &Open| matches!(open.purpose, Purpose::Split { range: other, .. } if other == range);
        self.open.values().any(of_range)
    }

    /// Has timestamps closed in the ranges that are led here. One request for all of them; what is still open from the last
    /// time is forgotten.
    pub(super) fn ask_to_close(&mut self, oracle: &mut OracleService, replicas: &mut Replicas, host: &mut Host) {
        self.open.retain(|_, open| !matches!(open.purpose, Purpose::Close));
        let wanted = host.options.close_after.is_some();
        if wanted && replicas.awake().any(|replica| replica.wants_closing(host.now)) {
            self.ask(Purpose::Close, oracle, replicas, host);
        }
    }

    pub(super) fn ask(
        &mut self,
        purpose: Purpose,
        oracle: &mut OracleService,
        replicas: &mut Replicas,
        host: &mut Host,
    ) {
        self.next_id = self.next_id.wrapping_add(1);
        let id = self.next_id;
        self.open.insert(id, Open { purpose: purpose.clone(), asked_at: host.now });
        send_ask(id, &purpose, oracle, replicas, host);
    }

    pub(super) fn answered(&mut self, id: u64, answer: Answer, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        match (self.open.get(&id).map(|open| open.purpose.clone()), answer) {
            (Some(Purpose::LowWater { range, term }), Answer::Stamp(stamp)) => {
                self.open.remove(&id);
                replicas.with(range, host, |replica, cx| replica.set_low_water(term, stamp.timestamp, cx))
            }
            (Some(Purpose::Split { range, key, target, .. }), Answer::RangeId(child)) => {
                self.open.remove(&id);
                begin_split(range, key, child, target, replicas, host)
            }
            (Some(Purpose::Close), Answer::Stamp(stamp)) => {
                self.open.remove(&id);
                close_timestamps(stamp.timestamp, replicas, host)
            }
            // Answered before, or given up.
            _ => Ok(()),
        }
    }

    /// Repeats all open questions at once, for a new oracle.
    pub(super) fn repeat(&mut self, oracle: &mut OracleService, replicas: &mut Replicas, host: &mut Host) {
        for (id, open) in &mut self.open {
            open.asked_at = host.now;
            send_ask(*id, &open.purpose, oracle, replicas, host);
        }
    }

    /// Asks again what was not answered, and gives up what is of no use any more.
    pub(super) fn tick(&mut self, oracle: &mut OracleService, replicas: &mut Replicas, host: &mut Host) {
        let now = host.now;
        let mut again = Vec::new();
        let mut over = Vec::new();
        for (id, open) in &mut self.open {
            let wanted = match &open.purpose {
                Purpose::LowWater { range, term } => {
                    replicas.get(*range).is_some_and(|replica| replica.is_leader() && replica.term() == *term)
                }
                Purpose::Split { range, deadline, .. } => {
                    replicas.get(*range).is_some_and(Replica::is_leader) && now < *deadline
                }
                // Asked anew every second.
                Purpose::Close => true,
            };
            if !wanted {
                over.push(*id);
            } else if now.since(open.asked_at) >= ASK_AGAIN {
                open.asked_at = now;
                again.push((*id, open.purpose.clone()));
            }
        }
        for id in over {
            if let Some(Open { purpose: Purpose::Split { target, .. }, .. }) = self.open.remove(&id) {
                host.out.reply(target, ResponseBody::Timeout { maybe_applied: false }, None);
            }
        }
        for (id, purpose) in again {
            send_ask(id, &purpose, oracle, replicas, host);
        }
    }
}

fn send_ask(id: u64, purpose: &Purpose, oracle: &mut OracleService, replicas: &mut Replicas, host: &mut Host) {
    let body = match purpose {
        Purpose::LowWater { .. } | Purpose::Close => Ask::Stamp,
        Purpose::Split { .. } => Ask::RangeId,
    };
    if oracle.is_leading() {
        oracle.serve_ask(Target::Myself { id }, body, replicas, host);
        return;
    }
    let me = host.options.node;
    let to: Vec<NodeId> = match replicas.oracle_hint(host).filter(|hint| *hint != me) {
        Some(leader) => vec![leader],
        None => host.others(),
    };
    for node in to {
        host.out.messages.push((node, PeerMessage::Ask { id, body }));
    }
}

fn close_timestamps(now: Timestamp, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
    let Some(behind) = host.options.close_after else { return Ok(()) };
    let behind = Timestamp::from_millis(behind.as_millis() as u64);
    let timestamp = Timestamp(now.0.saturating_sub(behind.0));
    let leading: Vec<RangeId> = replicas.awake().filter(|replica| replica.is_leader()).map(Replica::id).collect();
    for range in leading {
        replicas.with(range, host, |replica, cx| {
            replica.close(timestamp, cx);
            Ok(())
        })?;
    }
    Ok(())
}

fn begin_split(
    range: RangeId,
    key: Bytes,
    child: RangeId,
    target: Target,
    replicas: &mut Replicas,
    host: &mut Host,
) -> Result<()> {
    let Some(replica) = replicas.change(range) else { return Ok(()) };
    if !replica.split_at(target, key, child, &mut host.context())? {
        let hint = replica.leader_hint();
        host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
    }
    Ok(())
}
