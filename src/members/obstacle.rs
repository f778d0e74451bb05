//! Why a node that is drained or decommissioned is not rid of its ranges, as far as that can be seen from outside.

use base::NodeId;
use storage::{MemberState, Members, NodeStatus, RangeStatus};

/// Nodes that are named in one line.
const NAMED_MAX: usize = 5;

/// Returns true if `node` leads the range, or may come to. The only copy of a range has nobody to hand over to.
pub fn must_hand_over(node: NodeId, range: &RangeStatus) -> bool {
    range.descriptor.voters().count() > 1
        && range.leader.map_or(range.descriptor.is_held_by(node), |leader| leader == node)
}

/// Returns, for people, what keeps the first range that cannot leave `node`.
pub fn find(node: NodeId, members: &Members, nodes: &[NodeStatus], ranges: &[RangeStatus]) -> Option<String> {
    let is_leaving = members.state(node) == Some(MemberState::Decommissioning);
    let unfit = |other: NodeId| unfit(other, members, nodes);
    // `None` as soon as one of them is fit.
    let all_unfit = |others: Vec<NodeId>| others.into_iter().map(unfit).collect::<Option<Vec<String>>>();
    ranges.iter().filter(|range| range.descriptor.is_held_by(node)).find_map(|range| {
        let (id, voters) = (range.descriptor.id.0, || range.descriptor.voters());
        if range.leader.is_none() {
            return Some(format!("range {id} has no leader{}", list(voters().filter_map(unfit).collect())));
        }
        if must_hand_over(node, range)
            && let Some(reasons) = all_unfit(voters().filter(|voter| *voter != node).collect())
        {
            return Some(format!("no other node can lead range {id}{}", list(reasons)));
        }
        let without_copy = members.others(node).filter(|other| voters().all(|voter| voter != *other));
        let reasons = all_unfit(without_copy.collect()).filter(|reasons| is_leaving && !reasons.is_empty())?;
        Some(format!("no node can take its copy of range {id}{}. Bring one back, or let another join", list(reasons)))
    })
}

/// Returns why a node takes neither leaderships nor replicas.
fn unfit(node: NodeId, members: &Members, nodes: &[NodeStatus]) -> Option<String> {
    let status = nodes.iter().find(|status| status.id == node && status.live);
    let is_refilled = |status: &NodeStatus| status.counters.iter().any(|(name, value)| name == "voting" && *value == 0);
    let what = match (members.state(node)?, status) {
        (MemberState::Active, None) => "does not answer".to_owned(),
        (MemberState::Active, Some(status)) if is_refilled(status) => "has lost data and does not vote yet".to_owned(),
        (MemberState::Active, Some(_)) => return None,
        (state, _) => format!("is {}", state.name()),
    };
    Some(format!("node {} {what}", node.0))
}

/// The reasons in parentheses; nothing if there are none.
fn list(mut reasons: Vec<String>) -> String {
    if reasons.len() > NAMED_MAX {
        let more = reasons.split_off(NAMED_MAX).len();
        reasons.push(format!("and {more} more"));
    }
    if reasons.is_empty() { String::new() } else { format!(" ({})", reasons.join(", ")) }
}
