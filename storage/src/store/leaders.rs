//! The placement of leaders: each range is brought to its preferred leader, by an early campaign or by a transfer. Only active members
//! are preferred, which is how a draining node loses its leaderships. A node that is about to stop hands them over at once.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    range::{admin, replica::Replica},
    store::{host::Host, introductions::Introductions, output::Target, peers::Peers, replicas::Replicas},
};

/// A leader stays at least so long, and its heir must have been alive as long.
const SPREAD_AFTER: Duration = Duration::from_secs(3);
/// After an attempt that did not end in a change.
const SPREAD_AGAIN: Duration = Duration::from_secs(10);
/// Early campaigns for one range.
const HURRY_MAX: u64 = 5;

#[derive(Default)]
pub(super) struct Leaders {
    /// The earliest moment for the next transfer of a range.
    spread_after: BTreeMap<RangeId, Monotonic>,
    /// How often this node has campaigned for a range without having waited for an election timeout.
    hurried: BTreeMap<RangeId, u64>,
}

impl Leaders {
    /// After a start nobody leads: the preferred leader of a range need not wait for an election timeout. A few attempts,
    /// since the others may have started a little later and keep quiet.
    pub(super) fn campaign_early(
        &mut self,
        ranges: &[RangeId],
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let (now, node) = (host.now, host.options.node);
        for range in ranges {
            let Some(replica) = replicas.get(*range) else { continue };
            let preferred =
                replica.descriptor().and_then(|range| admin::preferred_leader(range, &host.members)) == Some(node);
            let attempts = self.hurried.entry(*range).or_default();
            if preferred && replica.is_leaderless(now) && *attempts < HURRY_MAX {
                *attempts += 1;
                replicas.with(*range, host, |replica, cx| replica.campaign(cx))?;
            }
        }
        Ok(())
    }

    /// Hands ranges to their preferred leaders, when those are alive and have everything.
    pub(super) fn spread_leaders(
        &mut self,
        ranges: &[RangeId],
        introductions: &Introductions,
        peers: &Peers,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let now = host.now;
        for range in ranges {
            let heir = replicas.get(*range).and_then(|replica| {
                let serves = replica.serves_until(host.now, &host.options).is_some();
                let settled = replica.leading_since().is_some_and(|since| now.since(since) >= SPREAD_AFTER);
                let is_ready = |heir: &NodeId| {
                    introductions.votes(*heir)
                        && peers.may_lead(*heir, host)
                        && peers.is_stable(*heir, SPREAD_AFTER, host)
                        && replica.is_caught_up(*heir)
                };
                heirs(replica, host).filter(|_| serves && settled).find(is_ready)
            });
            let waits = self.spread_after.get(range).is_some_and(|after| now < *after);
            if let Some(heir) = heir.filter(|_| !waits) {
                self.spread_after.insert(*range, now + SPREAD_AGAIN);
                transfer(*range, heir, replicas, host)?;
            }
        }
        Ok(())
    }
}

/// Hands over what this node leads, so that nobody has to wait for an election when it stops. Returns true when nothing is left that
/// another node could take.
pub(super) fn hand_over_all(
    introductions: &Introductions,
    peers: &Peers,
    replicas: &mut Replicas,
    host: &mut Host,
) -> Result<bool> {
    let me = host.options.node;
    let is_able = |node: NodeId, host: &Host| node != me && peers.may_lead(node, host) && introductions.votes(node);
    if !host.members.others(me).any(|node| is_able(node, host)) {
        return Ok(true);
    }
    replicas.wake_led_by(|leader| leader == me, host);
    let mut is_done = true;
    for range in replicas.awake_ids() {
        let Some(replica) = replicas.get(range).filter(|replica| replica.is_leader()) else { continue };
        let voters = replica.descriptor().into_iter().flat_map(|range| range.replicas.iter().copied());
        let mut able: Vec<NodeId> = voters.filter(|node| is_able(*node, host)).collect();
        // Equals take turns.
        let Some(turn) = range.0.checked_rem(able.len() as u64) else { continue };
        able.rotate_left(turn as usize);
        is_done = false;
        // A hand-over begins by giving up the lease, so none is begun twice.
        let serves = replica.serves_until(host.now, &host.options).is_some();
        let rank = |node: &NodeId| (replica.is_caught_up(*node), host.members.is_active(*node));
        if let Some(heir) = able.into_iter().max_by_key(rank).filter(|_| serves) {
            transfer(range, heir, replicas, host)?;
        }
    }
    Ok(is_done)
}

fn transfer(range: RangeId, heir: NodeId, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
    replicas.with(range, host, |replica, cx| {
        replica.transfer_leader(heir, Target::Nobody, cx);
        Ok(())
    })
}

/// The nodes to which a leader would rather hand its range, the best first: the preferred one, and any active voter if this node is
/// not active itself.
pub(super) fn heirs(replica: &Replica, host: &Host) -> impl Iterator<Item = NodeId> {
    let (me, members) = (host.options.node, &host.members);
    let must_go = !members.is_active(me);
    let range = replica.descriptor().filter(|_| must_go || host.options.spread_leaders);
    let preferred = range.and_then(|range| admin::preferred_leader(range, members));
    let voters = range.filter(|_| must_go).into_iter().flat_map(|range| range.replicas.iter().copied());
    preferred.into_iter().chain(voters).filter(move |heir| *heir != me && members.is_active(*heir))
}
