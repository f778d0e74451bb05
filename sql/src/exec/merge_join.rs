//! Joins of two inputs that come in the order of their keys: inner, left, semi and anti. Both stream, and the output has the order of the
//! left one. Only the right rows of one key are held, on disk if they are many. A row with a NULL in its key may come anywhere.

use std::{cmp::Ordering, sync::Arc};

use async_trait::async_trait;

use super::{
    Run, mismatch,
    narrowing::Source,
    operator::{Batch, Input, Operator, Output},
    pairs::{Key, key},
    spill::TapeReader,
    spool::{Shared, Spool},
};
use crate::{
    error::{Result, SqlError},
    plan::{Join, JoinKind, Plan},
    types::{Row, Value},
};

pub(crate) struct MergeJoin {
    left: Side,
    right: Side,
    /// The right row that has been read and is in no group yet.
    ahead: Option<(Row, Key)>,
    /// The right rows with the key of the last left row, if there are any.
    group: Option<(Key, Arc<Shared<Row>>)>,
    /// The left row that is being paired.
    probe: Option<Probe>,
}

struct Side {
    input: Box<Input>,
    is_left: bool,
    /// The last key without a NULL; empty before the first.
    last: Key,
    is_exhausted: bool,
}

struct Probe {
    row: Row,
    partners: Partners,
    found: bool,
}

/// The rows of a group that a left row has not met yet.
enum Partners {
    None,
    Memory(Arc<Shared<Row>>, usize),
    Disk(Box<TapeReader<Row>>),
}

impl MergeJoin {
    pub fn new(left: Box<Input>, right: Box<Input>) -> MergeJoin {
        let side = |input, is_left| Side { input, is_left, last: Key::new(), is_exhausted: false };
        MergeJoin { left: side(left, true), right: side(right, false), ahead: None, group: None, probe: None }
    }

    /// Makes `group` that of a key, and passes over the right rows before it.
    async fn seek(&mut self, join: &Join, wanted: Key, run: &mut Run<'_>) -> Result<()> {
        if self.group.as_ref().is_some_and(|(key, _)| *key == wanted) {
            return Ok(());
        }
        self.group = None;
        // Without a further condition, a semi or anti join needs one partner only.
        let needs_all = join.on.is_some() || matches!(join.kind, JoinKind::Inner | JoinKind::Left);
        let mut rows = Spool::new(run.reservation());
        loop {
            let (row, key) = match self.ahead.take() {
                Some(ahead) => ahead,
                None => match self.right.next(join, run).await? {
                    Some((row, Some(key))) => (row, key),
                    Some((_, None)) => continue,
                    None => break,
                },
            };
            match compare(join, &key, &wanted) {
                Ordering::Equal if needs_all || rows.is_empty() => rows.push(row).await?,
                Ordering::Less | Ordering::Equal => {}
                Ordering::Greater => {
                    self.ahead = Some((row, key));
                    break;
                }
            }
        }
        if !rows.is_empty() {
            self.group = Some((wanted, rows.share().await?));
        }
        Ok(())
    }

    /// Whether no left row that is still to come can give anything.
    fn is_over(&self, join: &Join) -> bool {
        self.right.is_exhausted && self.group.is_none() && matches!(join.kind, JoinKind::Inner | JoinKind::Semi)
    }
}

#[async_trait]
impl Operator for MergeJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Join(join) = plan else { return Err(mismatch()) };
        let (mut output, right_width) = (run.output(), join.right.width());
        loop {
            if let Some(probe) = &mut self.probe
                && !probe.fill(join, right_width, &mut output, run).await?
            {
                break;
            }
            self.probe = None;
            if self.is_over(join) || !self.left.input.may_fill(&output) {
                break;
            }
            let Some((row, key)) = self.left.next(join, run).await? else {
                (self.group, self.ahead) = (None, None);
                break;
            };
            let mut partners = Partners::None;
            if let Some(key) = key {
                self.seek(join, key, run).await?;
                partners = self.group.as_ref().map_or(Partners::None, |(_, rows)| Partners::of(rows));
            }
            self.probe = Some(Probe { row, partners, found: false });
        }
        Ok(output.finish())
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

impl Side {
    /// Returns the next row, with its key unless that has a NULL. Rows out of order are an error, and never a wrong answer.
    async fn next(&mut self, join: &Join, run: &mut Run<'_>) -> Result<Option<(Row, Option<Key>)>> {
        let (is_left, plan) = (self.is_left, if self.is_left { &join.left } else { &join.right });
        let row = if self.is_exhausted { None } else { self.input.row(plan, run).await? };
        let Some(row) = row else {
            self.is_exhausted = true;
            return Ok(None);
        };
        let key = key(join.keys.iter().map(|(left, right)| if is_left { left } else { right }), &row, run.eval)?;
        if let Some(key) = key.as_ref().filter(|key| **key != self.last) {
            if compare(join, key, &self.last).is_lt() {
                return Err(SqlError::internal("the input of a merge join is out of order"));
            }
            self.last = key.clone();
        }
        Ok(Some((row, key)))
    }
}

impl Probe {
    /// Puts out what this row gives; false when the output was full before that was all.
    async fn fill(&mut self, join: &Join, right_width: usize, output: &mut Output, run: &mut Run<'_>) -> Result<bool> {
        let is_existence = matches!(join.kind, JoinKind::Semi | JoinKind::Anti);
        while !(is_existence && self.found) {
            if output.is_full() {
                return Ok(false);
            }
            run.step().await?;
            let Some(pair) = self.partners.next_pair(&self.row).await? else { break };
            if let Some(on) = &join.on
                && !run.holds(on, &pair).await?
            {
                continue;
            }
            self.found = true;
            if !is_existence {
                output.push(pair)?;
            }
        }
        let mut row = std::mem::take(&mut self.row);
        match (join.kind, self.found) {
            (JoinKind::Semi, true) | (JoinKind::Anti, false) => output.push(row)?,
            (JoinKind::Left, false) => {
                row.resize(row.len() + right_width, Value::Null);
                output.push(row)?;
            }
            _ => {}
        }
        Ok(true)
    }
}

impl Partners {
    fn of(group: &Arc<Shared<Row>>) -> Partners {
        match &**group {
            Shared::Memory { .. } => Partners::Memory(Arc::clone(group), 0),
            Shared::Disk(tape, memory) => Partners::Disk(Box::new(tape.read(memory))),
        }
    }

    /// Returns the left row with the columns of the next partner behind it.
    async fn next_pair(&mut self, left: &[Value]) -> Result<Option<Row>> {
        match self {
            Partners::None => Ok(None),
            Partners::Memory(group, next) => {
                let Shared::Memory { items, .. } = &**group else { return Err(mismatch()) };
                *next += 1;
                Ok(items.get(*next - 1).map(|right| [left, &right[..]].concat()))
            }
            Partners::Disk(tape) => Ok(tape.next().await?.map(|right| [left, &right[..]].concat())),
        }
    }
}

/// Compares keys in the order in which they come.
fn compare(join: &Join, a: &[Value], b: &[Value]) -> Ordering {
    let mut each = a.iter().zip(b).zip(&join.merged).map(|((a, b), descending)| a.cmp_sort(b, *descending, false));
    each.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}
