//! What joins have in common: the rows of one side in memory, in chains of equal keys, and the pairs that rows of the other
//! side make with them. Pairs are made a batch at a time, however many there are.

use foldhash::{HashMap, HashMapExt};
use smallvec::SmallVec;

use super::{Run, memory::Reservation, operator::Output};
use crate::{
    error::Result,
    expr::{EvalContext, Expr},
    plan::JoinKind,
    types::{Row, Value},
};

/// The values that a join compares. Most often there is one, which takes no allocation.
pub(super) type Key = SmallVec<[Value; 1]>;

/// The end of a chain.
const END: u32 = u32::MAX;
/// What the entry of a key costs besides the key.
const ENTRY_BYTES: usize = std::mem::size_of::<(Key, u32)>();

/// Rows held in memory.
pub(super) struct Table {
    pub rows: Vec<Row>,
    /// The first row of each key; `None`: every row is a candidate for every other.
    first: Option<HashMap<Key, u32>>,
    /// From each row to the next one of the same key.
    next: Vec<u32>,
    /// Which rows have found a partner; empty where that does not matter.
    pub matched: Vec<bool>,
    memory: Reservation,
}

impl Table {
    /// All rows are candidates.
    pub fn unkeyed(rows: Vec<Row>, memory: Reservation) -> Table {
        Table { rows, first: None, next: Vec::new(), matched: Vec::new(), memory }
    }

    /// `key` gives the key of the row at a position; `None` where one of its values is NULL: such a row is no candidate.
    pub async fn keyed(
        rows: Vec<Row>,
        mut memory: Reservation,
        run: &mut Run<'_>,
        mut key: impl FnMut(usize, &Row, &EvalContext) -> Result<Option<Key>> + Send,
    ) -> Result<Table> {
        memory.add_bytes(rows.len() * (std::mem::size_of::<u32>() + ENTRY_BYTES))?;
        let mut first: HashMap<Key, u32> = HashMap::with_capacity(rows.len());
        let mut next = vec![END; rows.len()];
        // Backwards, so that the chains come out in the order of the rows.
        for position in (0..rows.len()).rev() {
            run.step().await?;
            if let Some(key) = key(position, &rows[position], run.eval)? {
                let bytes = key.iter().map(Value::size_bytes).sum();
                if let Some(after) = first.insert(key, position as u32) {
                    next[position] = after;
                } else {
                    memory.add_bytes(bytes)?;
                }
            }
        }
        Ok(Table { rows, first: Some(first), next, matched: Vec::new(), memory })
    }

    /// What it takes in memory.
    pub fn bytes(&self) -> usize {
        self.memory.bytes()
    }

    /// A row of the other side begins to look for partners. `key` is not asked for where there are no keys.
    pub fn probe(&self, row: Row, key: impl FnOnce(&Row) -> Result<Option<Key>>) -> Result<Probe> {
        let at = match &self.first {
            None if self.rows.is_empty() => END,
            None => 0,
            Some(_) => self.first_with(key(&row)?),
        };
        Ok(Probe { row, at, found: false })
    }

    /// Returns the rows of a keyed table that have this key, in their order.
    pub fn with_key(&self, key: Option<Key>) -> impl Iterator<Item = &Row> {
        let known = |at: u32| (at != END).then_some(at);
        std::iter::successors(known(self.first_with(key)), move |at| known(self.after(*at)))
            .map(|at| &self.rows[at as usize])
    }

    fn first_with(&self, key: Option<Key>) -> u32 {
        self.first.as_ref().zip(key).and_then(|(first, key)| first.get(&key).copied()).unwrap_or(END)
    }

    fn after(&self, at: u32) -> u32 {
        match &self.first {
            Some(_) => self.next[at as usize],
            None if at as usize + 1 < self.rows.len() => at + 1,
            None => END,
        }
    }
}

/// How two rows become one.
#[derive(Clone, Copy)]
pub(super) struct Pairing<'p> {
    /// Semi and Anti: what comes out is the probing row; or nothing yet where the left side is held, whose rows are only marked.
    pub kind: JoinKind,
    pub on: Option<&'p Expr>,
    /// The columns of the held rows come first.
    pub held_first: bool,
    /// Columns of a held row.
    pub held_width: usize,
    /// A probing row without a partner comes out with NULLs in the place of one.
    pub keeps_probes: bool,
    /// Who finds no partner now has none: no other held rows follow.
    pub is_last: bool,
}

impl Pairing<'_> {
    fn pair(&self, probe: &[Value], held: &[Value], pair: &mut Row) {
        let (left, right) = if self.held_first { (held, probe) } else { (probe, held) };
        pair.clear();
        pair.reserve_exact(left.len() + right.len());
        pair.extend_from_slice(left);
        pair.extend_from_slice(right);
    }

    fn alone(&self, mut probe: Row) -> Row {
        let nulls = vec![Value::Null; self.held_width];
        if self.held_first {
            probe.splice(..0, nulls);
        } else {
            probe.extend(nulls);
        }
        probe
    }
}

/// A row that looks for partners, and how far it has come.
pub(super) struct Probe {
    row: Row,
    at: u32,
    /// It has found one, among these held rows or earlier ones.
    pub found: bool,
}

impl Probe {
    /// Puts out what this row gives; false when the output was full before that was all.
    pub async fn fill(
        &mut self,
        output: &mut Output,
        table: &mut Table,
        pairing: Pairing<'_>,
        run: &mut Run<'_>,
    ) -> Result<bool> {
        let is_existence = matches!(pairing.kind, JoinKind::Semi | JoinKind::Anti);
        if is_existence && pairing.held_first {
            return self.mark(table, pairing, run).await.map(|()| true);
        }
        let mut pair = Row::new();
        while self.at != END {
            if output.is_full() {
                return Ok(false);
            }
            run.step().await?;
            let position = self.at as usize;
            self.at = table.after(self.at);
            if pairing.on.is_some() || !is_existence {
                pairing.pair(&self.row, &table.rows[position], &mut pair);
            }
            if let Some(on) = pairing.on
                && !run.holds(on, &pair).await?
            {
                continue;
            }
            self.found = true;
            if is_existence {
                self.at = END;
            } else {
                table.matched.get_mut(position).into_iter().for_each(|matched| *matched = true);
                output.push(std::mem::take(&mut pair))?;
            }
        }
        let row = std::mem::take(&mut self.row);
        match pairing.kind {
            JoinKind::Semi if self.found => output.push(row)?,
            JoinKind::Anti if !self.found && pairing.is_last => output.push(row)?,
            JoinKind::Semi | JoinKind::Anti => {}
            _ if pairing.keeps_probes && !self.found && pairing.is_last => output.push(pairing.alone(row))?,
            _ => {}
        }
        Ok(true)
    }

    /// Marks the held rows that this one is a partner of. They leave their chain, but for its first row, so that the many rows of a
    /// frequent key are not passed again and again.
    async fn mark(&mut self, table: &mut Table, pairing: Pairing<'_>, run: &mut Run<'_>) -> Result<()> {
        let (mut pair, mut previous) = (Row::new(), None);
        while self.at != END {
            run.step().await?;
            let position = self.at as usize;
            self.at = table.after(self.at);
            table.matched[position] = match pairing.on {
                Some(on) if !table.matched[position] => {
                    pairing.pair(&self.row, &table.rows[position], &mut pair);
                    run.holds(on, &pair).await?
                }
                _ => true,
            };
            match previous.and_then(|previous: usize| table.next.get_mut(previous)) {
                Some(link) if table.matched[position] => *link = self.at,
                _ => previous = Some(position),
            }
        }
        Ok(())
    }
}

/// The values of the key expressions; `None` when one is NULL, which equals nothing.
pub(super) fn key<'e>(exprs: impl Iterator<Item = &'e Expr>, row: &[Value], eval: &EvalContext) -> Result<Option<Key>> {
    let mut values = Key::new();
    for expr in exprs {
        match expr.eval(row, eval)? {
            Value::Null => return Ok(None),
            value => values.push(value),
        }
    }
    Ok(Some(values))
}
