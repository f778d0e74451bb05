//! The rules that add and remove replicas.
//!
//! A move is one order, which swaps two voters. Where the range only promotes the new one (`range::membership`, `Step::at`),
//! `trim` later chooses the one that leaves. Among voters that suit equally it keeps to the [`Intent`] of the first order: the sums of
//! the nodes then hold the halves of other moves, and choosing by them can go round in circles.

use base::NodeId;

use super::{
    Intent, Known, Order,
    plan::{Case, MOVES_PER_NODE, Node, Plan},
    weight::Pressure,
};
use crate::locality::TIERS_MAX;

/// How badly a node suits a range; the less the better, in the order of the fields. It goes before balance: a zone with one node
/// holds a copy of everything, however many nodes the other zones have.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Misfit {
    is_outside: bool,
    /// How many other copies share the node's first tier, its first two tiers, and so on.
    crowding: [u8; TIERS_MAX],
}

/// Counts a move that is under way as ended.
pub(super) fn foresee(plan: &mut Plan<'_>, case: &Case<'_>) {
    match case.descriptor.learner {
        Some(learner) if learner.joining().is_some() => _ = count_sending(plan, case, learner.node()),
        Some(learner) => relieve(plan, case, learner.node()),
        None => {}
    }
}

pub(super) fn trim(plan: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    if case.descriptor.replicas.len() <= case.copies || kept(plan, case) == 0 {
        return None;
    }
    let node = least_wanted(plan, case, &voters(plan, case), None)?.id;
    relieve(plan, case, node);
    Some(Order::Remove(node))
}

pub(super) fn repair(plan: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    if kept(plan, case) >= case.copies || !plan.begin_search(case, 1) {
        return None;
    }
    // A second voter alone would only add a way to fail.
    if case.descriptor.replicas.len() == 1 && case.copies > 1 && plan.takers(case.descriptor).nth(1).is_none() {
        return None;
    }
    let voters = voters(plan, case);
    let rank =
        |node: &&Node<'_>| (misfit(case, node, &voters, None), is_busy(node), pressure_on_target(plan, case, node));
    let target = plan.targets(case).min_by_key(rank).filter(|node| !is_busy(node))?.id;
    Some(add(plan, case, target))
}

/// `balance` for the ranges that lie outside of their locality, which get the first searches of a round.
pub(super) fn relocate(plan: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    let is_astray = case.descriptor.replicas.iter().any(|node| plan.node(*node).is_outside(case));
    if is_astray { balance(plan, case) } else { None }
}

/// Only sound ranges move for the sake of balance. Single copies stay together: spread out, they would be lost with any node.
pub(super) fn balance(plan: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    let replicas = &case.descriptor.replicas;
    let is_sound = replicas.len() == case.copies
        && case.borders.is_empty()
        && replicas.iter().map(|node| plan.node(*node)).all(|node| node.is_live() && node.keeps());
    if !is_sound || case.copies == 1 || plan.known == Known::Nothing || !plan.begin_search(case, case.copies + 1) {
        return None;
    }
    let voters = voters(plan, case);
    let rank = |target: &Node<'_>| {
        let relieved = least_wanted(plan, case, &voters, Some(target))?;
        let (old, new) = (misfit(case, relieved, &voters, Some(target)), misfit(case, target, &voters, None));
        let pressure = pressure_on_target(plan, case, target);
        let evens_out = old == new && plan.held.relieves(pressure_on(plan, case, relieved), pressure);
        let fit = if evens_out { Misfit::default() } else { new };
        (new < old || evens_out).then_some((evens_out, fit, is_busy(target), pressure, target.id))
    };
    let (_, _, is_busy, _, target) = plan.targets(case).filter_map(rank).min()?;
    // A worse place would have to be left again.
    (!is_busy).then(|| add(plan, case, target))
}

fn add(plan: &mut Plan<'_>, case: &Case<'_>, target: NodeId) -> Order {
    plan.change(Some(target), |node| node.share.held = node.share.held.plus(case.range.weight));
    Order::Add(count_sending(plan, case, target))
}

/// Counts a replica on its way to `target`, and the end of the one that it will replace.
fn count_sending(plan: &mut Plan<'_>, case: &Case<'_>, target: NodeId) -> Intent {
    plan.change(Some(target), |node| node.receiving += 1);
    plan.change(case.range.leader, |node| node.sending += 1);
    let replaced = least_wanted(plan, case, &voters(plan, case), Some(plan.node(target))).map(|node| node.id);
    let off = replaced.filter(|_| case.descriptor.replicas.len() >= case.copies);
    if let Some(off) = off {
        relieve(plan, case, off);
    }
    Intent { onto: target, off }
}

fn relieve(plan: &mut Plan<'_>, case: &Case<'_>, node: NodeId) {
    plan.change(Some(node), |node| node.share.held = node.share.held.minus(case.range.weight));
}

/// Returns the voter that is to leave first, once `joining` is one as well.
fn least_wanted<'p, 'a>(
    plan: &Plan<'_>,
    case: &Case<'_>,
    voters: &[&'p Node<'a>],
    joining: Option<&Node<'_>>,
) -> Option<&'p Node<'a>> {
    let intended =
        case.range.intent.filter(|intent| case.descriptor.is_held_by(intent.onto)).and_then(|intent| intent.off);
    voters.iter().copied().max_by_key(|node| {
        let unsuited = (!node.keeps(), node.view.health, misfit(case, node, voters, joining));
        (unsuited, intended == Some(node.id), pressure_on(plan, case, node), node.id)
    })
}

/// Copies that are to be replaced crowd nobody.
fn misfit(case: &Case<'_>, node: &Node<'_>, voters: &[&Node<'_>], joining: Option<&Node<'_>>) -> Misfit {
    let mut crowding = [0; TIERS_MAX];
    let others = voters.iter().filter(|other| other.id != node.id && other.keeps()).map(|other| &other.place);
    for place in others.chain(joining.map(|other| &other.place)) {
        for ((count, ours), theirs) in crowding.iter_mut().zip(&node.place).zip(place) {
            *count += u8::from(ours == theirs);
        }
    }
    Misfit { is_outside: node.is_outside(case), crowding }
}

fn pressure_on(plan: &Plan<'_>, case: &Case<'_>, holder: &Node<'_>) -> Pressure {
    plan.held.pressure(holder.share.held, case.range.weight)
}

fn pressure_on_target(plan: &Plan<'_>, case: &Case<'_>, target: &Node<'_>) -> Pressure {
    plan.held.pressure(target.share.held.plus(case.range.weight), case.range.weight)
}

fn is_busy(node: &Node<'_>) -> bool {
    node.receiving >= MOVES_PER_NODE
}

fn kept(plan: &Plan<'_>, case: &Case<'_>) -> usize {
    case.descriptor.replicas.iter().filter(|node| plan.node(**node).keeps()).count()
}

fn voters<'p, 'a>(plan: &'p Plan<'a>, case: &Case<'_>) -> Vec<&'p Node<'a>> {
    case.descriptor.replicas.iter().map(|node| plan.node(*node)).collect()
}
