//! The sort of rows that lie in columns. It sorts by a piece of the first key, then the rows that tie by the next piece or key, and so on
//! (after Bentley and Sedgewick's multikey sort, 1997). A value is thus read once for each piece that matters, not once for each comparison.

use std::ops::Range;

use super::{BATCH_ROWS, memory::Reservation, pace::Steps, sorting::sort_by};
use crate::{
    error::Result,
    vector::{Abbreviation, Abbreviator, Chunk, SortOrder, positions},
};

/// The memory that the caller of [`sorted_positions`] has to reserve for each row.
pub(super) const ROW_BYTES: usize = size_of::<u32>() + size_of::<Abbreviation>();
/// So few rows are sorted by comparing their keys.
const COMPARED_ROWS_MAX: usize = if cfg!(test) { 2 } else { 8 };
/// Values that agree in so many bytes are compared too, which passes over equal bytes faster.
const OFFSET_MAX: usize = if cfg!(test) { 30 } else { 120 };

/// Returns the positions of the rows in the order of their keys. Rows with equal keys keep their order.
pub(super) async fn sorted_positions(
    keys: &Chunk,
    orders: &[SortOrder],
    memory: Reservation,
    run: &mut impl Steps,
) -> Result<Vec<u32>> {
    let mut sort = KeySort { keys, orders, positions: positions(0..keys.len()), pending: Vec::new() };
    sort.add(Tie { places: 0..keys.len(), column: 0, offset: 0 });
    while let Some(tie) = sort.pending.pop() {
        if let Some(abbreviations) = sort.abbreviate(&tie, run).await? {
            let sorted = sort_by(abbreviations, memory.another(), run, Ord::cmp).await?;
            sort.place(&tie, &sorted, run).await?;
        } else {
            let tied = &mut sort.positions[tie.places];
            let by_keys = |a: &u32, b: &u32| keys.compare(*a as usize, (keys, *b as usize), orders);
            let sorted = sort_by(tied.to_vec(), memory.another(), run, by_keys).await?;
            tied.copy_from_slice(&sorted);
        }
    }
    Ok(sort.positions)
}

struct KeySort<'k> {
    keys: &'k Chunk,
    orders: &'k [SortOrder],
    /// In their final order, but within the pending ties.
    positions: Vec<u32>,
    pending: Vec<Tie>,
}

/// Rows that agree in the keys before `column`, and in the first `offset` bytes of that one.
struct Tie {
    places: Range<usize>,
    column: usize,
    offset: usize,
}

impl KeySort<'_> {
    /// Sorts a small tie at once, and keeps a large one for later.
    #[inline]
    fn add(&mut self, tie: Tie) {
        let (keys, orders) = (self.keys, self.orders);
        match tie.places.len() {
            _ if tie.column == orders.len() => {}
            0 | 1 => {}
            2..=COMPARED_ROWS_MAX => {
                self.positions[tie.places].sort_by(|a, b| keys.compare(*a as usize, (keys, *b as usize), orders));
            }
            _ => self.pending.push(tie),
        }
    }

    /// Returns `None` if the rows have to be compared.
    async fn abbreviate(&self, tie: &Tie, run: &mut impl Steps) -> Result<Option<Vec<Abbreviation>>> {
        if tie.offset >= OFFSET_MAX {
            return run.step().await.map(|()| None);
        }
        let mut abbreviator = Abbreviator::new(&self.keys.columns()[tie.column], self.orders[tie.column], tie.offset);
        let mut abbreviations = Vec::with_capacity(tie.places.len());
        for batch in self.positions[tie.places.clone()].chunks(BATCH_ROWS) {
            run.step().await?;
            let end = abbreviations.len() + batch.len();
            abbreviations.extend(batch.iter().map_while(|position| abbreviator.abbreviate(*position)));
            if abbreviations.len() < end {
                return Ok(None);
            }
        }
        Ok(Some(abbreviations))
    }

    /// Puts the rows of a tie in the order of their `sorted` abbreviations, and adds the ties that are left.
    async fn place(&mut self, tie: &Tie, sorted: &[Abbreviation], run: &mut impl Steps) -> Result<()> {
        let mut start = tie.places.start;
        for (at, (place, own)) in tie.places.clone().zip(sorted).enumerate() {
            self.positions[place] = own.position();
            let is_last = sorted.get(at + 1).is_none_or(|next| !next.ties_with(*own));
            if at % BATCH_ROWS == 0 || (is_last && place > start) {
                run.step().await?;
            }
            if is_last {
                let (column, offset) = if own.goes_on(self.orders[tie.column]) {
                    (tie.column, tie.offset + Abbreviation::BYTES)
                } else {
                    (tie.column + 1, 0)
                };
                self.add(Tie { places: start..place + 1, column, offset });
                start = place + 1;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use proptest::{collection::vec, prelude::*, sample::select};

    use super::*;
    use crate::{
        exec::memory::MemoryPool,
        types::{Described, Row, Value, described::Padded},
    };

    /// Counts steps, and never waits.
    struct Counter(usize);

    impl Steps for Counter {
        async fn step(&mut self) -> Result<()> {
            self.0 += 1;
            Ok(())
        }
    }

    /// Checks the sort against one that compares keys, and returns the number of its steps.
    fn check(rows: Vec<Row>, orders: &[SortOrder]) -> usize {
        let (keys, mut steps) = (Chunk::from_rows(rows), Counter(0));
        let mut expected = positions(0..keys.len());
        expected.sort_by(|a, b| keys.compare(*a as usize, (&keys, *b as usize), orders));
        let memory = Reservation::new(&MemoryPool::new(1 << 30), 0);
        let sorted = sorted_positions(&keys, orders, memory, &mut steps).now_or_never();
        assert_eq!(sorted.unwrap().unwrap(), expected);
        steps.0
    }

    /// Values that often tie, and end around the borders of pieces.
    fn values(kind: u8) -> BoxedStrategy<Value> {
        let texts = "(|a{9}|a{19}|a{29})[\t aé]{0,2}";
        let bytes = |text: String| text.bytes().map(|byte| if byte == b' ' { 0 } else { byte | 0xf7 }).collect();
        let floats = vec![f64::NAN, -f64::NAN, f64::INFINITY, -2.5, -1.0, -0.0, 0.0, 1.0];
        match kind {
            0 => texts.prop_map(|text| Value::text(&*text)).boxed(),
            1 => texts.prop_map(|text| Value::Described(Described::Padded(Padded((&*text).into())))).boxed(),
            2 => texts.prop_map(move |text| Value::Bytea(bytes(text))).boxed(),
            3 => select(vec![i64::MIN, -1, 0, 256, i64::MAX]).prop_map(Value::Int8).boxed(),
            4 => select(floats).prop_map(Value::Float8).boxed(),
            5 => Just(Value::Null).boxed(),
            _ => prop_oneof![values(0), values(2), values(4)].boxed(),
        }
    }

    fn rows(kinds: [u8; 3]) -> impl Strategy<Value = Vec<Row>> {
        vec(kinds.map(|kind| prop_oneof![1 => Just(Value::Null), 6 => values(kind)]).to_vec(), 0..200)
    }

    proptest! {
        #[test]
        fn the_order_is_that_of_comparisons_and_stable(
            rows in [0..7_u8, 0..7, 0..7].prop_flat_map(rows),
            orders: [(bool, bool); 3],
        ) {
            check(rows, &orders.map(|(descending, nulls_first)| SortOrder { descending, nulls_first }));
        }
    }

    #[test]
    fn runs_of_texts_with_common_prefixes_are_merged() {
        let url = |n: usize| Value::text(&*format!("https://{}.example.com/{}", n % 2, n * 7919 % 4001));
        check((0..10_000).map(|n| vec![url(n)]).collect(), &[SortOrder::default()]);
    }

    #[test]
    fn each_pass_over_equal_keys_gives_way() {
        let (batches, passes) = (50, ["abbreviate", "sort", "place"]);
        let steps = check(vec![vec![Value::Int8(1)]; batches * BATCH_ROWS], &[SortOrder::default()]);
        assert!(steps >= batches * passes.len(), "{steps}");
    }
}
