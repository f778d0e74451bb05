//! What all alternatives of an OR have in common is a condition of its own: `(a AND b) OR (a AND c)` becomes `a AND (b OR c)`. Then it
//! can be the key of a join or lead into an index.

use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{combine, conjunction, parts, split},
    },
    optimize::access::cannot_fail,
    plan::{Tree, logical::Logical},
};

/// An alternative of more parts is left alone: all are compared with all.
const PARTS_MAX: usize = 64;

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    plan.bottom_up(&mut |mut plan| {
        let predicate = match &mut plan {
            Logical::Filter { predicate, .. } => Some(predicate),
            Logical::Join(join) => join.on.as_mut(),
            _ => None,
        };
        if let Some(predicate) = predicate {
            let parts = split(std::mem::replace(predicate, Expr::boolean(true)));
            *predicate = conjunction(parts.into_iter().flat_map(factored));
        }
        Ok(plan)
    })
}

/// Returns conditions that hold together exactly where this one does.
fn factored(condition: Expr) -> Vec<Expr> {
    let Expr::Or(alternatives) = &condition else { return vec![condition] };
    let Some(first) = alternatives.first().map(parts).filter(|first| first.len() <= PARTS_MAX) else {
        return vec![condition];
    };
    let is_common =
        |part: &&Expr| cannot_fail(part) && alternatives[1..].iter().all(|other| parts(other).contains(part));
    let mut common: Vec<Expr> = first.iter().filter(is_common).cloned().collect();
    if common.is_empty() || condition.is_volatile() {
        return vec![condition];
    }
    let rest =
        |alternative| combine(parts(alternative).iter().filter(|part| !common.contains(part)).cloned().collect());
    // An alternative that has nothing besides holds wherever the common parts do.
    let rests: Option<Vec<Expr>> = alternatives.iter().map(rest).collect();
    common.extend(rests.map(Expr::Or));
    common
}
