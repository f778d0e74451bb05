//! Sorting that gives way: what fits in a slice is sorted at once, and the sorted runs are merged row by row.

use std::cmp::Ordering;

use super::{memory::Reservation, pace::Steps};
use crate::error::Result;

/// Items that are sorted in one go.
const RUN_ITEMS: usize = 1024;

/// As `slice::sort_by`: items that compare equal stay in their order. The caller accounts for the items; while they are merged the
/// vectors that hold them are there twice, which `twice` is charged for.
pub(super) async fn sort_by<T: Send>(
    mut items: Vec<T>,
    mut twice: Reservation,
    run: &mut impl Steps,
    compare: impl Fn(&T, &T) -> Ordering + Send + Sync,
) -> Result<Vec<T>> {
    if items.len() <= RUN_ITEMS {
        items.sort_by(&compare);
        return Ok(items);
    }
    twice.add_bytes(items.len() * std::mem::size_of::<T>())?;
    let mut runs = Vec::with_capacity(items.len().div_ceil(RUN_ITEMS));
    let mut items = items.into_iter();
    while items.len() > 0 {
        run.step().await?;
        let mut part: Vec<T> = items.by_ref().take(RUN_ITEMS).collect();
        part.sort_by(&compare);
        runs.push(part);
    }
    drop(items);
    while runs.len() > 1 {
        let mut merged = Vec::with_capacity(runs.len().div_ceil(2));
        let mut rest = runs.into_iter();
        while let Some(left) = rest.next() {
            merged.push(match rest.next() {
                Some(right) => merge(left, right, run, &compare).await?,
                None => left,
            });
        }
        runs = merged;
    }
    Ok(runs.pop().unwrap_or_default())
}

async fn merge<T: Send>(
    mut left: Vec<T>,
    right: Vec<T>,
    run: &mut impl Steps,
    compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
) -> Result<Vec<T>> {
    let in_order = |a: Option<&T>, b: Option<&T>| a.zip(b).is_none_or(|(a, b)| compare(a, b).is_le());
    if in_order(left.last(), right.first()) {
        left.extend(right);
        return Ok(left);
    }
    let mut merged = Vec::with_capacity(left.len() + right.len());
    let (mut left, mut right) = (left.into_iter(), right.into_iter());
    while left.len() > 0 && right.len() > 0 {
        run.step().await?;
        let next = if in_order(left.as_slice().first(), right.as_slice().first()) { &mut left } else { &mut right };
        merged.extend(next.next());
    }
    merged.extend(left);
    merged.extend(right);
    Ok(merged)
}
