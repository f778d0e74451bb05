//! Joins of two inputs that come in the order of their keys: inner, left, semi and anti. Both stream, and the output has the order of the
//! left one. Only a *window* of right rows is held: whole groups of equal keys, about a batch of them, or one group, on disk if it is
//! large. A row with a NULL in its key may come anywhere.

use std::sync::Arc;

use async_trait::async_trait;

use super::{
    Run,
    join::{Side, probing_left},
    memory::Reservation,
    mismatch,
    narrowing::Source,
    operator::{Batch, Input, Operator},
    parted::Batches,
    spill::{File, Tape, TapeWriter},
};
use crate::{
    error::{Result, SqlError},
    plan::{Join, JoinKind, Plan},
    vector::{Chunk, JoinTable, Keyed, Probing, SortOrder, positions_where},
};

pub(crate) struct MergeJoin {
    left: Sorted,
    right: Sorted,
    orders: Vec<SortOrder>,
    /// Since the first left row.
    window: Option<Window>,
    /// The left rows that are being paired.
    probing: Option<Probing>,
}

/// An input, and the rows that have been read of it.
struct Sorted {
    input: Box<Input>,
    is_left: bool,
    rows: Keyed,
    taken: usize,
    /// The last key without a NULL; no row before the first.
    last: Chunk,
    is_exhausted: bool,
}

struct Window {
    /// Its rows; of a group on disk, those that are looked at now.
    table: JoinTable,
    /// No right row up to this key is still to come. `None`: none at all is.
    bound: Option<Chunk>,
    large: Option<LargeGroup>,
    memory: Reservation,
}

/// The left rows of its key are paired one at a time, which keeps their order.
struct LargeGroup {
    tape: Arc<Tape<Keyed>>,
    /// The left row that is being paired, and the right rows that it has not met yet.
    under_way: Option<(Keyed, Batches<Keyed>)>,
}

impl MergeJoin {
    pub fn new(join: &Join, run: &Run<'_>) -> MergeJoin {
        let side = |plan, is_left| {
            let (rows, last) = Default::default();
            Sorted { input: run.build(plan), is_left, rows, taken: 0, last, is_exhausted: false }
        };
        let orders = join.merged.iter().map(|&descending| SortOrder { descending, nulls_first: false }).collect();
        MergeJoin { left: side(&join.left, true), right: side(&join.right, false), orders, window: None, probing: None }
    }

    /// Returns the next left rows, ready for the window; `None` where no more can give anything.
    async fn next_probing(&mut self, join: &Join, run: &mut Run<'_>) -> Result<Option<Probing>> {
        if let Some(window) = &mut self.window
            && let Some(probing) = window.next_piece(self.probing.take(), join, run).await?
        {
            return Ok(Some(probing));
        }
        loop {
            let is_over =
                |window: &Window| window.bound.is_none() && matches!(join.kind, JoinKind::Inner | JoinKind::Semi);
            if self.window.as_ref().is_some_and(is_over) || !self.left.fill(join, &self.orders, run).await? {
                return Ok(None);
            }
            let Some(window) =
                self.window.as_mut().filter(|window| window.covers(&self.left, self.left.taken, &self.orders))
            else {
                self.window = None;
                self.window = Some(self.next_window(join, run).await?);
                continue;
            };
            let (keys, first) = (&self.left.rows.keys, self.left.taken);
            let (Some(large), Some(bound)) = (&mut window.large, &window.bound) else {
                let end = (first..keys.len()).find(|at| !window.covers(&self.left, *at, &self.orders));
                return Ok(Some(Probing::new(self.left.take_until(end.unwrap_or(keys.len())), &window.table)));
            };
            let is_partner = keys.equals(first, (bound, 0));
            let row = self.left.take_until(first + 1);
            if !is_partner {
                return Ok(Some(Probing::new(row, &window.table)));
            }
            large.under_way = Some((row, Batches::new(&large.tape, &window.memory)));
            return window.next_piece(None, join, run).await;
        }
    }

    /// Returns the window that begins at the key of the next left row, or behind it.
    async fn next_window(&mut self, join: &Join, run: &mut Run<'_>) -> Result<Window> {
        let (mut memory, orders) = (run.reservation(), &self.orders[..]);
        let wanted = (&self.left.rows.keys, self.left.taken);
        while self.right.fill(join, orders, run).await? {
            // A left key with a NULL says nothing about those behind it.
            if !wanted.0.has_null(wanted.1) {
                self.right.taken = self.right.first_not(|keys, at| keys.compare(at, wanted, orders).is_lt());
            }
            let Some(last) = self.right.rows.len().checked_sub(1).filter(|last| *last >= self.right.taken) else {
                continue;
            };
            // The last group may go on in the next rows.
            let end = self.right.first_not(|keys, at| !keys.equals(at, (keys, last)));
            let (held, tape) = match end > self.right.taken {
                true => (self.right.take_until(end), None),
                false => self.right.take_group(join, orders, &mut memory, run).await?,
            };
            memory.resize(JoinTable::bytes_for(&held))?;
            let bound = Some(held.keys.slice(held.len() - 1..held.len()));
            let large = tape.map(|tape| LargeGroup { tape, under_way: None });
            return Ok(Window { table: JoinTable::new(held, 0, run).await?, bound, large, memory });
        }
        let table = JoinTable::new(Keyed::default(), join.right.width(), run).await?;
        Ok(Window { table, bound: None, large: None, memory })
    }
}

impl Window {
    /// Returns true if a left row has no partner behind the window.
    fn covers(&self, left: &Sorted, at: usize, orders: &[SortOrder]) -> bool {
        let keys = &left.rows.keys;
        self.bound.as_ref().is_none_or(|bound| keys.compare(at, (bound, 0), orders).is_le() || keys.has_null(at))
    }

    /// Goes on to the next rows of a large group, if a left row is under way through one. `before`: how it did with the last ones.
    async fn next_piece(&mut self, before: Option<Probing>, join: &Join, run: &mut Run<'_>) -> Result<Option<Probing>> {
        let Some(LargeGroup { under_way, .. }) = &mut self.large else { return Ok(None) };
        let Some((row, pieces)) = under_way else { return Ok(None) };
        let is_decided = !join.kind.yields_pairs() && before.as_ref().is_some_and(|before| before.found == [true]);
        let Some(piece) = (if is_decided { None } else { pieces.next().await? }) else {
            *under_way = None;
            return Ok(None);
        };
        self.memory.resize(JoinTable::bytes_for(&piece))?;
        self.table = JoinTable::new(piece, 0, run).await?;
        let mut probing = Probing::new(row.clone(), &self.table);
        probing.found = before.map_or(probing.found, |before| before.found);
        probing.is_last = pieces.is_over();
        Ok(Some(probing))
    }
}

impl Sorted {
    /// Sees that there are rows at hand; false at the end. Rows out of order are an error, and never a wrong answer.
    async fn fill(&mut self, join: &Join, orders: &[SortOrder], run: &mut Run<'_>) -> Result<bool> {
        while self.taken == self.rows.len() && !self.is_exhausted {
            let next = Side::of(join, &mut self.input, self.is_left).next(run).await?;
            self.is_exhausted = next.is_none();
            let rows = next.unwrap_or_default();
            let complete = positions_where(rows.len(), |at| !rows.keys.has_null(at));
            let keys = rows.keys.gather(&complete);
            let before = |at: usize| at.checked_sub(1).map_or((&self.last, 0), |before| (&keys, before));
            if (0..keys.len()).any(|at| keys.compare(at, before(at), orders).is_lt()) {
                return Err(SqlError::internal("the input of a merge join is out of order"));
            }
            if !keys.is_empty() {
                self.last = keys.slice(keys.len() - 1..keys.len());
            }
            (self.rows, self.taken) = (if self.is_left { rows } else { rows.gather(&complete) }, 0);
        }
        Ok(!self.is_exhausted)
    }

    /// Returns the first row at hand that is not among those at the beginning which pass.
    fn first_not(&self, passes: impl Fn(&Chunk, usize) -> bool) -> usize {
        let mut rest = self.taken..self.rows.len();
        while !rest.is_empty() {
            let middle = rest.start.midpoint(rest.end);
            rest = if passes(&self.rows.keys, middle) { middle + 1..rest.end } else { rest.start..middle };
        }
        rest.start
    }

    fn take_until(&mut self, end: usize) -> Keyed {
        self.rows.slice(std::mem::replace(&mut self.taken, end)..end)
    }

    /// Takes all rows that have the key of the next one. If they are too many for `memory` it returns the first, and all on a tape.
    async fn take_group(
        &mut self,
        join: &Join,
        orders: &[SortOrder],
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<(Keyed, Option<Arc<Tape<Keyed>>>)> {
        // Without a further condition, a semi or anti join needs one partner only.
        let needs_all = join.on.is_some() || join.kind.yields_pairs();
        let first = self.take_until(self.taken + 1);
        let (mut pieces, mut tape) = (vec![first.clone()], None);
        while self.fill(join, orders, run).await? && self.rows.keys.equals(self.taken, (&first.keys, 0)) {
            let more = self.take_until(self.first_not(|keys, at| keys.equals(at, (&first.keys, 0))));
            if needs_all {
                memory.add_bytes(JoinTable::bytes_for(&more))?;
                pieces.push(more);
            }
            if tape.is_none() && memory.is_excessive() {
                tape = Some(TapeWriter::new(&File::create(memory).await?, memory));
            }
            if let Some(tape) = &mut tape {
                for piece in pieces.drain(..) {
                    tape.push(&piece).await?;
                }
                memory.clear();
            }
        }
        if let Some(tape) = tape {
            return Ok((first, Some(tape.finish().await?)));
        }
        let mut all = Keyed::default();
        pieces.into_iter().for_each(|piece| all.append(piece));
        Ok((all, None))
    }
}

#[async_trait]
impl Operator for MergeJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Join(join) = plan else { return Err(mismatch()) };
        let how = (probing_left(join.kind), join.on.as_ref());
        loop {
            if let (Some(probing), Some(window)) = (&mut self.probing, &mut self.window)
                && let Some(made) = probing.next(&mut window.table, how, run).await?
            {
                return Ok(Some(made));
            }
            self.probing = self.next_probing(join, run).await?;
            if self.probing.is_none() {
                self.window.take_if(|window| window.bound.is_some());
                return Ok(None);
            }
        }
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::Join(join) = plan else { return None };
        match slot.checked_sub(join.left.width()) {
            None => self.left.input.source(&join.left, slot),
            Some(slot) if join.kind == JoinKind::Inner => self.right.input.source(&join.right, slot),
            Some(_) => None,
        }
    }
}
