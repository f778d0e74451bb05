//! Matches of expressions with back references. Where a part leads depends on what the groups hold, so the parts are followed with
//! all different states at once, in the order of preference. The walker's fuel bounds their number.

use std::collections::BTreeSet;

use super::{
    places::{Direction, Places, Walker},
    submatch::{Groups, dissect},
    syntax::{Node, Preference},
};
use crate::error::Result;

/// A place, and the groups on the way to it.
type State = (usize, Groups);

/// The match that begins at a place; `None` when there is none.
pub(super) fn match_at(walker: &mut Walker<'_>, node: &Node, start: usize, count: usize) -> Result<Option<Groups>> {
    let best = follow(walker, node, &(start, vec![None; count + 1]))?.into_iter().next();
    Ok(best.map(|(end, mut groups)| {
        groups[0] = Some((start, end));
        groups
    }))
}

/// Returns the states that a part leads to, the preferred one first.
fn follow(walker: &mut Walker<'_>, node: &Node, from: &State) -> Result<Vec<State>> {
    let (text, (start, groups)) = (walker.text, from);
    let mut states = Vec::new();
    match node {
        Node::Reference { group, ignore_case } => {
            let held = groups[*group].map(|(from, to)| &text[from..to]);
            // Bytes that are compared in the time of a step.
            let stride = if *ignore_case { 1 } else { 16 };
            walker.spend(held.map_or(0, str::len) as u64 / stride)?;
            let is_next = |held: &&str| {
                let next = text.get(*start..start + held.len());
                next.is_some_and(|next| next == *held || *ignore_case && next.to_lowercase() == held.to_lowercase())
            };
            states.extend(held.filter(is_next).map(|held| (start + held.len(), groups.clone())));
        }
        Node::Concat(parts) if node.any(Node::is_reference) => {
            states = parts.iter().try_fold(vec![from.clone()], |states, part| follow_all(walker, part, &states))?;
        }
        Node::Alternate(branches) if node.any(Node::is_reference) => {
            for branch in branches {
                states.extend(follow(walker, branch, from)?);
            }
        }
        Node::Group(index, node) => {
            states = follow(walker, node, from)?;
            states.iter_mut().for_each(|(end, groups)| groups[*index] = Some((*start, *end)));
        }
        Node::Repeat { node, min, max, .. } if node.any(Node::is_reference) => {
            let mut fresh = (0..*min).try_fold(vec![from.clone()], |states, _| follow_all(walker, node, &states))?;
            let (mut rounds, mut seen) = (*min..=max.unwrap_or(u32::MAX), BTreeSet::new());
            while !fresh.is_empty() && rounds.next().is_some() {
                fresh.retain(|state| seen.insert(state.clone()));
                states.extend_from_slice(&fresh);
                fresh = follow_all(walker, node, &fresh)?;
            }
        }
        _ => {
            (walker.low, walker.high) = (0, text.len());
            for end in walker.reach(node, &Places::one(*start), Direction::Forward)?.iter(text) {
                walker.spend(groups.len() as u64)?;
                let mut groups = groups.clone();
                dissect(walker, node, *start, end, &mut groups)?;
                states.push((end, groups));
            }
        }
    }
    walker.spend((states.len() * groups.len()) as u64)?;
    let is_shortest = node.preference() == Some(Preference::Shortest);
    states.sort_by_key(|(end, _)| if is_shortest { *end } else { text.len() - end });
    Ok(states)
}

fn follow_all(walker: &mut Walker<'_>, node: &Node, from: &[State]) -> Result<Vec<State>> {
    let (mut states, mut seen) = (Vec::new(), BTreeSet::new());
    for state in from {
        states.extend(follow(walker, node, state)?.into_iter().filter(|state| seen.insert(state.clone())));
    }
    Ok(states)
}
