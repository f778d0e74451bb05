//! Joins of two inputs. One side is read into memory first, hashed by the keys where there are any; then the other streams past
//! it. Without keys every pair is looked at.
//!
//! A side that is too much for memory goes to disk, and the other one after it, both apart by the hash of their keys (`parts`):
//! then each part is a join of its own. A side of a few rows can go to the range leaders of the other instead (`piped`).

use async_trait::async_trait;

use super::{
    BATCH_BYTES, Run,
    memory::Reservation,
    mismatch,
    narrowing::{Narrowing, Source},
    operator::{Batch, Input, Operator},
    parts::Parts,
    piped::Route,
    seen::Usage,
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{self, JoinKind, Plan},
    pushdown::{Broadcast, Step},
    vector::{Chunk, JoinTable, Keyed, Pairing, Probing, Yields},
};

/// Held rows go to the leaders, with the request for each page, if together they have at most so many bytes, and each of them so many.
const BROADCAST_BYTES_MAX: usize = BATCH_BYTES;
const BROADCAST_ROW_BYTES_MAX: usize = 1 << 10;
/// And if the table that is scanned has so many rows for each of them, and so many at all.
const BROADCAST_FACTOR: f64 = 4.0;
const BROADCAST_TABLE_ROWS_MIN: f64 = 2_000.0;

pub(crate) struct HashJoin {
    left: Box<Input>,
    right: Box<Input>,
    /// The held side, or the rows of it that are looked at now.
    held: Option<JoinTable>,
    memory: Reservation,
    /// Since the held side was too much for memory.
    parts: Option<Parts>,
    /// The streaming rows that are being paired.
    probing: Option<Probing>,
    /// The streaming side has ended; the next held row that may come out by itself.
    rest: Option<usize>,
}

/// One input of a join.
pub(super) struct Side<'s> {
    pub input: &'s mut Input,
    pub plan: &'s Plan,
    keys: Vec<&'s Expr>,
}

impl<'s> Side<'s> {
    pub fn of(join: &'s plan::Join, input: &'s mut Input, is_left: bool) -> Side<'s> {
        let keys = join.keys.iter().map(|(left, right)| if is_left { left } else { right }).collect();
        Side { input, plan: if is_left { &join.left } else { &join.right }, keys }
    }

    /// Returns its next rows with their keys.
    pub async fn next(&mut self, run: &mut Run<'_>) -> Result<Option<Keyed>> {
        self.input.keyed(self.plan, &self.keys, run).await
    }
}

impl HashJoin {
    pub fn new(join: &plan::Join, run: &Run<'_>) -> HashJoin {
        let (mut left, mut right) = (run.build(&join.left), run.build(&join.right));
        if join.holds_left { &mut left } else { &mut right }.will_drain();
        HashJoin { left, right, held: None, memory: run.reservation(), parts: None, probing: None, rest: None }
    }

    /// Returns the held side and the streaming one.
    fn sides<'s>(&'s mut self, join: &'s plan::Join) -> (Side<'s>, Side<'s>) {
        let (left, right) = (Side::of(join, &mut self.left, true), Side::of(join, &mut self.right, false));
        if join.holds_left { (left, right) } else { (right, left) }
    }

    /// Reads the held side, unless that is done; where it is too much, both.
    async fn hold(&mut self, plan: &Plan, join: &plan::Join, run: &mut Run<'_>) -> Result<()> {
        if self.held.is_some() {
            return Ok(());
        }
        let (mut held, mut memory) = (Keyed::default(), run.reservation());
        let (mut holding, mut streaming) = self.sides(join);
        let mut narrowing = Narrowing::new(join, &mut streaming);
        while let Some(more) = holding.next(run).await? {
            narrowing.insert(&more.keys);
            held.append(more);
            memory.resize(JoinTable::bytes_for(&held))?;
            if memory.is_excessive() {
                self.parts = Some(Parts::new(join, (held, memory), (holding, streaming), narrowing, run).await?);
                return self.next_part(join, run).await.map(drop);
            }
        }
        narrowing.finish(join, &mut streaming);
        if !join.keys.is_empty() {
            let usage = Usage { batches: 1, memory_bytes: memory.bytes(), disk_bytes: 0 };
            run.tell(plan, "Batches", || usage.to_string());
        }
        self.memory = memory;
        self.look_at(held, join, run).await
    }

    async fn look_at(&mut self, held: Keyed, join: &plan::Join, run: &mut Run<'_>) -> Result<()> {
        // Nothing can come of rows without a partner that do not come out by themselves.
        let is_over = held.is_empty() && !matches!(pairing(join).yields, Yields::PairsOrAlone | Yields::NotFound);
        let width = if held.is_empty() { if join.holds_left { &join.left } else { &join.right }.width() } else { 0 };
        self.held = Some(JoinTable::new(held, width, run).await?);
        self.rest = is_over.then_some(0);
        Ok(())
    }

    /// The next held rows from disk; false when there are none.
    async fn next_part(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<bool> {
        let Some(parts) = &mut self.parts else { return Ok(false) };
        // What has been looked at makes room first.
        self.held = None;
        self.memory.clear();
        let held = parts.next_held(join, &mut self.memory, run).await?;
        let is_there = held.is_some();
        self.look_at(held.unwrap_or_default(), join, run).await?;
        Ok(is_there)
    }

    /// Returns what comes of the next streaming rows; `None` when they have ended.
    async fn stream(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let mut streaming = match join.holds_left {
            true => Side::of(join, &mut self.right, false),
            false => Side::of(join, &mut self.left, true),
        };
        let table = self.held.as_mut().ok_or_else(mismatch)?;
        while self.rest.is_none() {
            if let Some(probing) = &mut self.probing {
                if let Some(made) = probing.next(table, (pairing(join), join.on.as_ref()), run).await? {
                    return Ok(Some(made));
                }
                self.parts.iter_mut().for_each(|parts| parts.note(probing));
            }
            self.probing = match &mut self.parts {
                Some(parts) => parts.next_probing(table).await?,
                None => streaming.next(run).await?.map(|probes| Probing::new(probes, table)),
            };
            self.rest = self.probing.is_none().then_some(0);
        }
        Ok(None)
    }

    /// Returns held rows that come out by themselves: those without a partner, or of a semi join those with one.
    fn alone(&mut self, join: &plan::Join) -> Option<Chunk> {
        let (table, next) = self.held.as_ref().zip(self.rest.as_mut()).filter(|_| keeps_held(join))?;
        let rows = table.marked(join.kind == JoinKind::Semi, next)?;
        let nulls = |plan: &Plan| Chunk::nulls(rows.len(), plan.width());
        Some(match join.kind {
            JoinKind::Semi | JoinKind::Anti => rows,
            _ if join.holds_left => rows.clone().beside(nulls(&join.right)),
            _ => nulls(&join.left).beside(rows),
        })
    }

    /// Returns the held rows as a step for the leaders of a table of so many rows, if they are few, and no row finds two.
    fn broadcast(&self, join: &plan::Join, table_rows: f64) -> Option<Step> {
        let table = self.held.as_ref().filter(|_| self.parts.is_none() && !keeps_held(join))?;
        let held = table.held();
        let is_worth = table_rows >= BROADCAST_TABLE_ROWS_MIN.max(BROADCAST_FACTOR * held.len() as f64);
        if held.is_empty() || !is_worth || held.size_bytes() > BROADCAST_BYTES_MAX || !table.is_unique() {
            return None;
        }
        let widest = (0..held.len() as u32).map(held.rows.row_sizes()).max();
        let keys = join.keys.iter().map(|(left, right)| if join.holds_left { right } else { left }.clone()).collect();
        let step = Step::Join(Broadcast { held: held.clone(), keys, pairing: pairing(join), on: join.on.clone() });
        (widest <= Some(BROADCAST_ROW_BYTES_MAX)).then_some(step)
    }
}

#[async_trait]
impl Operator for HashJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Join(join) = plan else { return Err(mismatch()) };
        self.hold(plan, join, run).await?;
        loop {
            if let Some(made) = self.stream(join, run).await?.or_else(|| self.alone(join)) {
                return Ok(Some(made));
            }
            if !self.next_part(join, run).await? {
                if let Some(parts) = &self.parts {
                    run.tell(plan, "Batches", || parts.usage().to_string());
                }
                return Ok(None);
            }
        }
    }

    async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        let Plan::Join(join) = plan else { return Err(mismatch()) };
        self.hold(plan, join, run).await?;
        if self.broadcast(join, f64::INFINITY).is_none() {
            return Ok(None);
        }
        let streaming = self.sides(join).1;
        let Some(route) = streaming.input.route(streaming.plan, run).await? else { return Ok(None) };
        let step = route.table_rows.and_then(|rows| self.broadcast(join, rows));
        Ok(step.and_then(|step| route.with(step, plan, run)))
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::Join(join) = plan else { return None };
        match slot.checked_sub(join.left.width()) {
            None if !join.kind.keeps_right() => self.left.source(&join.left, slot),
            Some(slot) if !join.kind.keeps_left() => self.right.source(&join.right, slot),
            _ => None,
        }
    }
}

/// Returns true if held rows can come out by themselves.
fn keeps_held(join: &plan::Join) -> bool {
    match join.kind {
        JoinKind::Semi | JoinKind::Anti => join.holds_left,
        kind if join.holds_left => kind.keeps_left(),
        kind => kind.keeps_right(),
    }
}

fn pairing(join: &plan::Join) -> Pairing {
    let yields = match join.kind {
        kind if !join.holds_left => return probing_left(kind),
        JoinKind::Semi | JoinKind::Anti => Yields::Marks,
        kind if kind.keeps_right() => Yields::PairsOrAlone,
        _ => Yields::Pairs,
    };
    Pairing { yields, held_first: true }
}

/// Returns the pairing of a join whose left rows look for partners.
pub(super) fn probing_left(kind: JoinKind) -> Pairing {
    let yields = match kind {
        JoinKind::Semi => Yields::Found,
        JoinKind::Anti => Yields::NotFound,
        JoinKind::Left | JoinKind::Full => Yields::PairsOrAlone,
        JoinKind::Inner | JoinKind::Right => Yields::Pairs,
    };
    Pairing { yields, held_first: false }
}
