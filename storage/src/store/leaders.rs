//! Changes of leaders. Placement chooses them (`placement::leaders`), and its orders are carried out here. What cannot wait for it is
//! decided by each node: early campaigns after a start, the leader of the system range, and the hand-overs of a node that is draining or
//! about to stop.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    range::{SYSTEM_RANGE, admin, replica::Replica},
    store::{
        demand::Demand, host::Host, introductions::Introductions, output::Target, peers::Peers, replicas::Replicas,
    },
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

    /// Hands ranges to their `heirs`, when those are alive and have everything.
    pub(super) fn spread_leaders(
        &mut self,
        (ranges, demand): (&[RangeId], &Demand),
        introductions: &Introductions,
        peers: &Peers,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        for range in ranges {
            let is_ready =
                |replica: &Replica, heir| is_heir(heir, introductions, peers, host) && replica.is_caught_up(heir);
            let heir = replicas
                .get(*range)
                .and_then(|replica| heirs(replica, demand, host).find(|heir| is_ready(replica, *heir)));
            if let Some(heir) = heir {
                self.transfer_if_settled(*range, heir, replicas, host)?;
            }
        }
        Ok(())
    }

    /// Follows an order of placement, if the range is led here. One that has slept follows the next copy of the order.
    pub(super) fn hand_to(
        &mut self,
        range: RangeId,
        heir: NodeId,
        introductions: &Introductions,
        peers: &Peers,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let is_fit =
            heir != host.options.node && host.members.is_active(heir) && is_heir(heir, introductions, peers, host);
        if !is_fit || !replicas.get(range).is_some_and(Replica::is_leader) {
            return Ok(());
        }
        replicas.wake(range, host);
        if replicas.get(range).is_some_and(|replica| replica.is_caught_up(heir)) {
            self.transfer_if_settled(range, heir, replicas, host)?;
        }
        Ok(())
    }

    fn transfer_if_settled(
        &mut self,
        range: RangeId,
        heir: NodeId,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let now = host.now;
        let is_settled = replicas.get(range).is_some_and(|replica| {
            replica.serves_until(now, &host.options).is_some()
                && replica.leading_since().is_some_and(|since| now.since(since) >= SPREAD_AFTER)
        });
        if !is_settled || self.spread_after.get(&range).is_some_and(|after| now < *after) {
            return Ok(());
        }
        self.spread_after.insert(range, now + SPREAD_AGAIN);
        transfer(range, heir, replicas, host)
    }
}

/// Returns true if the node is fit to be handed a range that has a working leader.
pub(super) fn is_heir(node: NodeId, introductions: &Introductions, peers: &Peers, host: &Host) -> bool {
    let is_stable =
        if node == host.options.node { !host.is_stopping } else { peers.is_stable(node, SPREAD_AFTER, host) };
    is_stable && introductions.votes(node) && peers.may_lead(node, host)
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
    // A node that has just started may seem to follow, by what it said before.
    let is_ready = |node: &NodeId, host: &Host| peers.is_stable(*node, host.options.election_timeout(), host);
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
        if let Some(heir) = able.into_iter().filter(|node| is_ready(node, host)).max_by_key(rank).filter(|_| serves) {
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

/// The nodes to which a leader would rather hand its range, without an order, the best first: the preferred leader of the system
/// range, and any active voter if this node is not active itself. Where nodes serve SQL, the system range prefers its home, and
/// stays where it is while it has none: timestamps are function calls there.
pub(super) fn heirs(replica: &Replica, demand: &Demand, host: &Host) -> impl Iterator<Item = NodeId> {
    let (me, members) = (host.options.node, &host.members);
    let must_go = !members.is_active(me);
    let range = replica.descriptor().filter(|range| must_go || host.options.spread_leaders && range.id == SYSTEM_RANGE);
    let preferred = range.and_then(|range| match range.id == SYSTEM_RANGE && demand.serves_nodes() {
        true => demand.lasting_home(range.id).filter(|home| range.replicas.contains(home)),
        false => admin::preferred_leader(range, members),
    });
    let voters = range.filter(|_| must_go).into_iter().flat_map(|range| range.replicas.iter().copied());
    preferred.into_iter().chain(voters).filter(move |heir| *heir != me && members.is_active(*heir))
}
