//! Joins of two inputs. One side is read into memory first, hashed by the keys where there are any; then the other streams past
//! it. Without keys every pair is looked at.
//!
//! A side that is too much for memory goes to disk, and the other one after it, both apart by the hash of their keys (`parts`):
//! then each part is a join of its own.

use async_trait::async_trait;

use super::{
    Run, mismatch,
    narrowing::{Narrowing, Source},
    operator::{Batch, Input, Operator, Output},
    pairs::{Key, Pairing, Probe, Table, key},
    parts::Parts,
    seen::Usage,
};
use crate::{
    error::Result,
    expr::EvalContext,
    plan::{self, JoinKind, Plan},
    types::{Row, Value},
};

pub(crate) struct HashJoin {
    left: Box<Input>,
    right: Box<Input>,
    /// The held side, or the rows of it that are looked at now.
    held: Option<Table>,
    /// Since the held side was too much for memory.
    parts: Option<Parts>,
    /// The streaming row that is being paired.
    probe: Option<Probe>,
    /// The streaming side has ended; the next held row that may have found no partner.
    rest: Option<usize>,
}

impl HashJoin {
    pub fn new(left: Box<Input>, right: Box<Input>) -> HashJoin {
        HashJoin { left, right, held: None, parts: None, probe: None, rest: None }
    }

    /// Reads the held side; where that is too much, both.
    async fn hold(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<Table> {
        let (holding, streaming) = match join.holds_left {
            true => ((&mut self.left, &join.left), (&mut self.right, &join.right)),
            false => ((&mut self.right, &join.right), (&mut self.left, &join.left)),
        };
        let mut held = Batch { rows: Vec::new(), memory: run.reservation() };
        while let Some(batch) = holding.0.batch(holding.1, run).await? {
            held.memory.absorb(batch.memory);
            held.rows.extend(batch.rows);
            if held.memory.is_excessive() {
                self.parts = Some(Parts::new(join, held, holding, streaming, run).await?);
                return Ok(Table::unkeyed(Vec::new(), run.reservation()));
            }
        }
        let mut narrowing = Narrowing::new(join, (streaming.0, streaming.1));
        let table = table(join, held, run, |key| narrowing.insert(key)).await?;
        narrowing.finish(join, (streaming.0, streaming.1));
        Ok(table)
    }

    /// Pairs streaming rows until the output is full or they have ended.
    async fn stream(&mut self, join: &plan::Join, output: &mut Output, run: &mut Run<'_>) -> Result<()> {
        let mut pairing = pairing(join);
        let (streaming, plan) = match join.holds_left {
            true => (&mut self.right, &join.right),
            false => (&mut self.left, &join.left),
        };
        let Some(table) = &mut self.held else { return Err(mismatch()) };
        pairing.is_last = self.parts.as_ref().is_none_or(Parts::is_last);
        // Nothing can come of rows without a partner that do not come out by themselves.
        let over = table.rows.is_empty() && !pairing.keeps_probes && (join.kind != JoinKind::Anti || join.holds_left);
        while self.rest.is_none() && !over {
            if let Some(probe) = &mut self.probe {
                if !probe.fill(output, table, pairing, run).await? {
                    return Ok(());
                }
                if let Some(parts) = &mut self.parts {
                    parts.note(probe.found);
                }
                self.probe = None;
            }
            let next = match &mut self.parts {
                _ if output.is_full() => return Ok(()),
                Some(parts) => parts.next_probe(join, run).await?,
                None if streaming.may_fill(output) => streaming.row(plan, run).await?.map(|row| (row, false)),
                None => return Ok(()),
            };
            match next {
                Some((row, found)) => {
                    let mut probe = table.probe(row, |row| probe_key(join, row, run.eval))?;
                    probe.found = found;
                    self.probe = Some(probe);
                }
                None => self.rest = Some(0),
            }
        }
        self.rest.get_or_insert(0);
        Ok(())
    }

    /// Held rows that come out by themselves: those without a partner, or of a semi join those with one.
    async fn alone(&mut self, join: &plan::Join, output: &mut Output, run: &mut Run<'_>) -> Result<()> {
        let (Some(table), Some(next)) = (&self.held, &mut self.rest) else { return Ok(()) };
        let missing = match join.kind {
            JoinKind::Semi | JoinKind::Anti => 0,
            _ if join.holds_left => join.right.width(),
            _ => join.left.width(),
        };
        let nulls = vec![Value::Null; missing];
        while *next < table.matched.len() && !output.is_full() {
            run.step().await?;
            if table.matched[*next] == (join.kind == JoinKind::Semi) {
                let held = &table.rows[*next];
                output.push(if join.holds_left {
                    [&held[..], &nulls[..]].concat()
                } else {
                    [&nulls[..], &held[..]].concat()
                })?;
            }
            *next += 1;
        }
        Ok(())
    }

    /// The next held rows from disk; false when there are none.
    async fn next_part(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<bool> {
        let Some(parts) = &mut self.parts else { return Ok(false) };
        // What has been looked at makes room first.
        self.held = None;
        let held = parts.next_held(join, run).await?;
        let found = held.is_some();
        let held = held.unwrap_or_else(|| Batch { rows: Vec::new(), memory: run.reservation() });
        self.held = Some(table(join, held, run, |_| ()).await?);
        (self.probe, self.rest) = (None, if found { None } else { Some(0) });
        Ok(found)
    }
}

#[async_trait]
impl Operator for HashJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Join(join) = plan else { return Err(mismatch()) };
        if self.held.is_none() {
            let table = self.hold(join, run).await?;
            if !join.keys.is_empty() && self.parts.is_none() {
                let usage = Usage { batches: 1, memory_bytes: table.bytes(), disk_bytes: 0 };
                run.tell(plan, "Batches", || usage.to_string());
            }
            self.held = Some(table);
            // Of parts the first one is yet to come.
            self.rest = self.parts.is_some().then_some(0);
        }
        let mut output = run.output();
        loop {
            self.stream(join, &mut output, run).await?;
            self.alone(join, &mut output, run).await?;
            if !output.is_empty() {
                return Ok(output.finish());
            }
            if !self.next_part(join, run).await? {
                if let Some(parts) = &self.parts {
                    run.tell(plan, "Batches", || parts.usage().to_string());
                }
                return Ok(None);
            }
        }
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

/// Held rows, ready to be looked up. `seen` is told each key.
async fn table(join: &plan::Join, held: Batch, run: &mut Run<'_>, mut seen: impl FnMut(&Key) + Send) -> Result<Table> {
    let mut memory = held.memory;
    let keeps_held = match join.kind {
        JoinKind::Semi | JoinKind::Anti => join.holds_left,
        kind if join.holds_left => kind.keeps_left(),
        kind => kind.keeps_right(),
    };
    let key = |_, row: &Row, eval: &EvalContext| Ok(held_key(join, row, eval)?.inspect(&mut seen));
    let matched = if keeps_held { vec![false; held.rows.len()] } else { Vec::new() };
    memory.add_bytes(matched.len())?;
    let mut table = match join.keys.is_empty() {
        true => Table::unkeyed(held.rows, memory),
        false => Table::keyed(held.rows, memory, run, key).await?,
    };
    table.matched = matched;
    Ok(table)
}

/// The key of a held row; `None` where one of its values is NULL.
pub(super) fn held_key(join: &plan::Join, row: &Row, eval: &EvalContext) -> Result<Option<Key>> {
    key(join.keys.iter().map(|(left, right)| if join.holds_left { left } else { right }), row, eval)
}

/// The same for a row of the other side.
pub(super) fn probe_key(join: &plan::Join, row: &Row, eval: &EvalContext) -> Result<Option<Key>> {
    key(join.keys.iter().map(|(left, right)| if join.holds_left { right } else { left }), row, eval)
}

fn pairing(join: &plan::Join) -> Pairing<'_> {
    let held = if join.holds_left { &join.left } else { &join.right };
    Pairing {
        kind: join.kind,
        on: join.on.as_ref(),
        held_first: join.holds_left,
        held_width: held.width(),
        keeps_probes: if join.holds_left { join.kind.keeps_right() } else { join.kind.keeps_left() },
        is_last: true,
    }
}
