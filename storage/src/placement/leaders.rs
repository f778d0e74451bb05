//! Which voter leads a range. In this order:
//!
//! 1. One in the locality of the range's policy.
//! 2. One near the gateways that send its requests (CockroachDB's "follow the workload"). A leader that is [`FAR`] behind the nearest
//!    voter hands over, and only voters that are [`NEAR`] to it are handed anything: work that wavers in between moves nothing.
//! 3. One that relieves the leader's node, by load or by count (`weight`).
//! 4. The one whose turn it is by the range's id, if that costs nothing: it is the one that campaigns first after a start.
//!
//! The system range is not moved from here, but by its own leader (`store::leaders`): a new one has to survey the cluster anew.

use super::{
    Known, Order, RangeView,
    plan::{Case, Node, Plan},
};
use crate::{
    locality::Locality,
    range::{SYSTEM_RANGE, admin},
};

/// Differences of [`nearness`]. Between two places, `FAR` is 65 requests to 35.
const FAR: u64 = 30;
const NEAR: u64 = 15;
/// Requests a minute below which it does not matter where they come from.
const FOLLOWED_MIN: u64 = 5 * 60;

pub(super) fn lead(plan: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    let leader = plan.node(case.range.leader?);
    let is_seated = leader.may_lead() && case.descriptor.replicas.contains(&leader.id);
    if !is_seated || case.descriptor.id == SYSTEM_RANGE || plan.known == Known::Nothing {
        return None;
    }
    let (heirs, must_go) = suitable(plan, case, leader);
    let weight = case.range.weight.of_leading();
    let old = plan.led.pressure(leader.share.led, weight);
    let new = |heir: &Node<'_>| plan.led.pressure(heir.share.led.plus(weight), weight);
    let turn = admin::in_turn(case.descriptor, |node| plan.node(node).may_lead());
    let in_turn = heirs.iter().find(|heir| Some(heir.id) == turn && new(heir).is_nowhere_above(old));
    let emptiest = heirs.iter().min_by_key(|heir| new(heir));
    let heir = in_turn.or(emptiest.filter(|heir| must_go || plan.led.relieves(old, new(heir))))?.id;
    plan.change(case.range.leader, |node| node.share.led = node.share.led.minus(weight));
    plan.change(Some(heir), |node| node.share.led = node.share.led.plus(weight));
    Some(Order::Lead(heir))
}

/// Returns the other voters that suit the range by its policy and its work, and whether the leader does not.
fn suitable<'p, 'a>(plan: &'p Plan<'a>, case: &Case<'_>, leader: &Node<'_>) -> (Vec<&'p Node<'a>>, bool) {
    let voters = case.descriptor.replicas.iter().map(|node| plan.node(*node));
    let mut able: Vec<&Node<'a>> = voters.filter(|node| node.may_lead()).collect();
    let has_inside = able.iter().any(|node| !node.is_outside(case));
    able.retain(|node| !has_inside || !node.is_outside(case));
    let nearness = |node: &Node<'_>| nearness(plan, case.range, node);
    let nearest = able.iter().map(|node| nearness(node)).max().unwrap_or(0);
    able.retain(|node| node.id != leader.id && nearness(node) + NEAR >= nearest);
    (able, has_inside && leader.is_outside(case) || nearness(leader) + FAR <= nearest)
}

/// From 0 to 100: how many of their tiers the gateways share with the node, in the mean over all requests. For SQL within a node,
/// the process counts as much as all tiers.
fn nearness(plan: &Plan<'_>, range: &RangeView<'_>, node: &Node<'_>) -> u64 {
    let total: u64 = range.origins.iter().map(|(_, requests)| requests).sum();
    if total < FOLLOWED_MIN {
        return 0;
    }
    let percent = |origin: &Locality| match origin.node() {
        Some(home) if home == node.id => 100,
        Some(home) => plan.node(home).view.locality.percent_shared_with(&node.view.locality) / 2,
        None => origin.percent_shared_with(&node.view.locality),
    };
    range.origins.iter().map(|(origin, requests)| requests * percent(origin)).sum::<u64>() / total
}
