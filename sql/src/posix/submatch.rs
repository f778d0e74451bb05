//! What a match and its groups hold. The whole expression takes the longest match that there is at the first place where it
//! matches (or the shortest, see [`Node::preference`]); within it earlier parts take theirs before later ones.

use super::{
    places::{Direction, Places, Walker},
    syntax::{Node, Preference},
};
use crate::error::Result;

/// Groups by number, from 0 for the whole match; byte offsets.
pub(super) type Groups = Vec<Option<(usize, usize)>>;

/// The match that begins at a place; `None` when there is none.
pub(super) fn match_at(walker: &mut Walker<'_>, node: &Node, start: usize, count: usize) -> Result<Option<Groups>> {
    let ends = walker.reach(node, &Places::one(start), Direction::Forward)?;
    let Some(end) = choose(&ends, node.preference()) else { return Ok(None) };
    let mut groups = vec![None; count + 1];
    groups[0] = Some((start, end));
    dissect(walker, node, start, end, &mut groups)?;
    Ok(Some(groups))
}

fn choose(ends: &Places, preference: Option<Preference>) -> Option<usize> {
    if preference == Some(Preference::Shortest) { ends.first() } else { ends.last() }
}

/// Finds the groups of a part that is known to match from `start` to `end`.
pub(super) fn dissect(
    walker: &mut Walker<'_>,
    node: &Node,
    start: usize,
    end: usize,
    groups: &mut Groups,
) -> Result<()> {
    if !node.has_groups() {
        return Ok(());
    }
    (walker.low, walker.high) = (start, end);
    match node {
        Node::Class(_) | Node::Assert(_) | Node::Look { .. } | Node::Reference { .. } => Ok(()),
        Node::Group(index, node) => {
            groups[*index] = Some((start, end));
            dissect(walker, node, start, end, groups)
        }
        Node::Alternate(branches) => {
            for branch in branches {
                let ends = walker.reach(branch, &Places::one(start), Direction::Forward)?;
                if ends.last() == Some(end) {
                    return dissect(walker, branch, start, end, groups);
                }
            }
            Ok(())
        }
        Node::Concat(parts) => dissect_parts(walker, parts, start, end, groups),
        Node::Repeat { node, min, max, preference } => {
            match last_round(walker, node, (*min, *max), *preference, start, end)? {
                Some((start, end)) => dissect(walker, node, start, end, groups),
                None => Ok(()),
            }
        }
    }
}

fn dissect_parts(walker: &mut Walker<'_>, parts: &[Node], start: usize, end: usize, groups: &mut Groups) -> Result<()> {
    // From where the parts behind each one still come to the end.
    let mut behind = vec![Places::one(end)];
    for part in parts.iter().skip(1).rev() {
        let places = walker.reach(part, &behind[behind.len() - 1], Direction::Backward)?;
        behind.push(places);
    }
    let mut at = start;
    for part in parts {
        (walker.low, walker.high) = (start, end);
        let ends = walker.reach(part, &Places::one(at), Direction::Forward)?;
        let good = ends.and(&behind.pop().unwrap_or_default(), walker.text);
        let Some(next) = choose(&good, part.preference()) else { return Ok(()) };
        dissect(walker, part, at, next, groups)?;
        at = next;
    }
    Ok(())
}

/// A repeated group holds what its last round has matched.
fn last_round(
    walker: &mut Walker<'_>,
    node: &Node,
    (min, max): (u32, Option<u32>),
    preference: Option<Preference>,
    start: usize,
    end: usize,
) -> Result<Option<(usize, usize)>> {
    let text = walker.text;
    if max == Some(0) {
        return Ok(None);
    }
    if let Some(others) = min.checked_sub(1) {
        // All rounds but the last are one part, which takes what it prefers.
        let others_max = max.map(|max| max - 1);
        let ends = walker.repeat(node, others, others_max, &Places::one(start), Direction::Forward)?;
        let good = ends.and(&walker.reach(node, &Places::one(end), Direction::Backward)?, text);
        return Ok(choose(&good, preference.or_else(|| node.preference())).map(|at| (at, end)));
    }
    if start == end {
        // One round that takes nothing, where there can be one.
        let ends = walker.reach(node, &Places::one(start), Direction::Forward)?;
        return Ok((!ends.is_empty()).then_some((start, end)));
    }
    let (mut at, mut last, mut rounds) = (start, None, 0);
    let mut unbounded: Option<Places> = None;
    while at < end {
        rounds += 1;
        let behind = match (&unbounded, max) {
            (Some(places), _) => places.clone(),
            (None, max) => {
                let left = max.map(|max| max.saturating_sub(rounds));
                walker.repeat(node, 0, left, &Places::one(end), Direction::Backward)?
            }
        };
        if max.is_none() {
            unbounded = Some(behind.clone());
        }
        let ends = walker.reach(node, &Places::one(at), Direction::Forward)?.after(at, text);
        let Some(next) = choose(&ends.and(&behind, text), node.preference()) else { break };
        last = Some((at, next));
        at = next;
    }
    Ok(last)
}
