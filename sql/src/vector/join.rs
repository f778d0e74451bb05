//! What all joins have in common: the rows of one side in memory, in chains of equal keys, and what rows of the other side make with them.
//! Results come a batch at a time, however many there are, and in the order of the probing rows.

use hashbrown::HashTable;
use serde::{Deserialize, Serialize};

use super::{BATCH_BYTES, BATCH_ROWS, Chunk, Evaluator, Keyed, NONE, evaluate::load, keys::secret_seed, pick, select};
use crate::{error::Result, expr::Expr, types::Value};

/// What a held row takes besides its values: its link, its mark and its place in the hash table.
const ENTRY_BYTES: usize = 16;

/// Held rows, ready to be looked up. Without keys every row is a candidate for every other; with a NULL in its key it is for none.
pub(crate) struct JoinTable {
    held: Keyed,
    /// The first row of each key.
    first: HashTable<u32>,
    /// From each row to the next one of the same key.
    next: Vec<u32>,
    /// Which rows have found a partner.
    matched: Vec<bool>,
    seed: u64,
}

/// How two rows become one.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Pairing {
    pub yields: Yields,
    /// The columns of the held rows come first.
    pub held_first: bool,
}

/// What comes of a probing row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Yields {
    Pairs,
    /// Without a partner it comes out with NULLs in the place of one.
    PairsOrAlone,
    /// The row itself, if it has a partner.
    Found,
    /// The row itself, if it has none.
    NotFound,
    /// Nothing. Its partners are marked.
    Marks,
}

impl JoinTable {
    /// Returns the memory that a table of these rows takes.
    pub fn bytes_for(held: &Keyed) -> usize {
        held.size_bytes() + held.len() * ENTRY_BYTES
    }

    /// `width`: the columns of a held row, of which there may be none.
    pub async fn new(mut held: Keyed, width: usize, evaluator: &mut impl Evaluator) -> Result<JoinTable> {
        if held.is_empty() {
            held.rows = Chunk::nulls(0, width);
        }
        let (len, seed) = (held.len(), secret_seed());
        let mut first = HashTable::with_capacity(if held.keys.width() == 0 { 1 } else { len });
        let mut next = vec![NONE; len];
        // Backwards, so that the chains come out in the order of the rows.
        for start in (0..len).step_by(BATCH_ROWS).rev() {
            let keys = held.keys.slice(start..len.min(start + BATCH_ROWS));
            for (at, hash) in keys.hashes(seed).into_iter().enumerate().rev().filter(|(at, _)| !keys.has_null(*at)) {
                let position = (start + at) as u32;
                match first.find_mut(hash, |known: &u32| held.keys.equals(*known as usize, (&keys, at))) {
                    Some(known) => next[start + at] = std::mem::replace(known, position),
                    None => drop(first.insert_unique(hash, position, |_| unreachable!("there is room for all rows"))),
                }
            }
            evaluator.worked(keys.len()).await?;
        }
        Ok(JoinTable { held, first, next, matched: vec![false; len], seed })
    }

    pub fn held(&self) -> &Keyed {
        &self.held
    }

    /// Returns true if no key has more than one row.
    pub fn is_unique(&self) -> bool {
        self.next.iter().all(|next| *next == NONE)
    }

    /// Returns the rows that have this key, in their order.
    pub fn with_key(&self, key: impl IntoIterator<Item = Value>) -> impl Iterator<Item = usize> {
        let known = |at: u32| (at != NONE).then_some(at as usize);
        let first = self.candidates(&Chunk::from_rows([key]))[0];
        std::iter::successors(known(first), move |at| known(self.next[*at]))
    }

    /// Returns a batch of the rows from `*next` on that have, or have not, found a partner; `None` at the end.
    pub fn marked(&self, is_matched: bool, next: &mut usize) -> Option<Chunk> {
        let wanted = (*next..self.held.len()).filter(|at| self.matched[*at] == is_matched);
        let rows = self.held.rows.batch_of(wanted.map(|at| at as u32));
        *next = rows.last().map_or(self.held.len(), |last| *last as usize + 1);
        (!rows.is_empty()).then(|| self.held.rows.gather(&rows))
    }

    /// Returns the first candidate for each key, or [`NONE`].
    fn candidates(&self, keys: &Chunk) -> Vec<u32> {
        let find = |(at, hash)| {
            let found = self.first.find(hash, |known| self.held.keys.equals(*known as usize, (keys, at)));
            found.copied().unwrap_or(NONE)
        };
        keys.hashes(self.seed).into_iter().enumerate().map(find).collect()
    }
}

/// Rows that look for partners, and how far they have come.
pub(crate) struct Probing {
    rows: Chunk,
    /// For each row its next candidate.
    candidates: Vec<u32>,
    /// The first row that is not done.
    next: usize,
    /// Which rows have found a partner, among these held rows or earlier ones.
    pub found: Vec<bool>,
    /// A row that finds no partner now has none: no other held rows follow.
    pub is_last: bool,
}

impl Probing {
    pub fn new(probes: Keyed, table: &JoinTable) -> Probing {
        let (candidates, found) = (table.candidates(&probes.keys), vec![false; probes.len()]);
        Probing { rows: probes.rows, candidates, next: 0, found, is_last: true }
    }

    /// Returns the next rows of the result, at least one; `None` at the end. `on` is a further condition, over both sides.
    pub async fn next(
        &mut self,
        table: &mut JoinTable,
        (pairing, on): (Pairing, Option<&Expr>),
        evaluator: &mut impl Evaluator,
    ) -> Result<Option<Chunk>> {
        while self.next < self.rows.len() {
            let made = match pairing.yields {
                Yields::Pairs | Yields::PairsOrAlone => self.pairs(table, (pairing, on), evaluator).await?,
                Yields::Found | Yields::NotFound | Yields::Marks => {
                    self.search(table, (pairing, on), evaluator).await?
                }
            };
            if !made.is_empty() {
                return Ok(Some(made));
            }
        }
        Ok(None)
    }

    /// Looks at a batch of pairs.
    async fn pairs(
        &mut self,
        table: &mut JoinTable,
        (pairing, on): (Pairing, Option<&Expr>),
        evaluator: &mut impl Evaluator,
    ) -> Result<Chunk> {
        let (begun, keeps_alone) = (self.next, pairing.yields == Yields::PairsOrAlone && self.is_last);
        let (mut probes, mut partners) = self.next_candidates(table, keeps_alone);
        evaluator.worked(probes.len().max(self.next - begun)).await?;
        let (sides, held_first) = ((&self.rows, &table.held.rows), pairing.held_first);
        if let Some(on) = on.filter(|_| !probes.is_empty()) {
            let read = on.columns();
            let pairs = paired(sides, (&probes, &partners), held_first, |slot| read.contains(&slot));
            let passed = select(on, &pairs, evaluator).await?;
            (probes, partners) = (pick(&probes, &passed), pick(&partners, &passed));
        }
        probes.iter().for_each(|probe| self.found[*probe as usize] = true);
        partners.iter().for_each(|partner| table.matched[*partner as usize] = true);
        if keeps_alone && self.found[begun..self.next].contains(&false) {
            let alone = (begun..self.next).filter(|probe| !self.found[*probe]).map(|probe| (probe as u32, NONE));
            let mut all: Vec<(u32, u32)> = probes.into_iter().zip(partners).chain(alone).collect();
            all.sort_by_key(|(probe, _)| *probe);
            (probes, partners) = all.into_iter().unzip();
        }
        Ok(if probes.is_empty() { Chunk::default() } else { paired(sides, (&probes, &partners), held_first, |_| true) })
    }

    /// Returns the positions on both sides of as many pairs as a batch has, with room for rows that stay alone.
    fn next_candidates(&mut self, table: &JoinTable, keeps_alone: bool) -> (Vec<u32>, Vec<u32>) {
        let (size_of_probe, size_of_held) = (self.rows.row_sizes(), table.held.rows.row_sizes());
        let room = BATCH_ROWS.min(self.rows.len());
        let (mut probes, mut partners, mut bytes) = (Vec::with_capacity(room), Vec::with_capacity(room), 0);
        while self.next < self.rows.len() && probes.len() < BATCH_ROWS && bytes < BATCH_BYTES {
            let (probe, candidate) = (self.next as u32, &mut self.candidates[self.next]);
            if *candidate != NONE {
                probes.push(probe);
                partners.push(*candidate);
                bytes += size_of_probe(probe) + size_of_held(*candidate);
                *candidate = table.next[*candidate as usize];
            } else if keeps_alone {
                bytes += size_of_probe(probe);
            }
            self.next += usize::from(*candidate == NONE);
        }
        (probes, partners)
    }

    /// Finds out for a batch of rows whether they have partners, pair by pair: the condition is asked no more than it takes to tell.
    async fn search(
        &mut self,
        table: &mut JoinTable,
        (pairing, on): (Pairing, Option<&Expr>),
        evaluator: &mut impl Evaluator,
    ) -> Result<Chunk> {
        let mut test = on.map(|on| PairTest::new(on, (&self.rows, &table.held.rows), pairing.held_first));
        let batch = self.rows.batch_of(self.next as u32..self.rows.len() as u32);
        self.next += batch.len();
        evaluator.worked(batch.len()).await?;
        let mut output = Vec::with_capacity(batch.len());
        for probe in batch {
            let (mut candidate, found) = (self.candidates[probe as usize], &mut self.found[probe as usize]);
            if pairing.yields == Yields::Marks {
                mark(table, candidate, (&self.rows, probe), test.as_mut(), evaluator).await?;
                continue;
            }
            let was_found = *found;
            while !*found && candidate != NONE {
                *found = match &mut test {
                    Some(test) => test.holds((&self.rows, probe), (&table.held.rows, candidate), evaluator).await?,
                    None => true,
                };
                candidate = table.next[candidate as usize];
            }
            if if pairing.yields == Yields::Found { *found && !was_found } else { !*found && self.is_last } {
                output.push(probe);
            }
        }
        Ok(if output.is_empty() { Chunk::default() } else { self.rows.gather(&output) })
    }
}

/// Marks the held rows that one row is a partner of. They leave their chain, but for its first row, so that the many rows of a frequent
/// key are not passed again and again.
async fn mark(
    table: &mut JoinTable,
    mut candidate: u32,
    probe: (&Chunk, u32),
    mut test: Option<&mut PairTest<'_>>,
    evaluator: &mut impl Evaluator,
) -> Result<()> {
    let mut previous = None;
    while candidate != NONE {
        let position = candidate as usize;
        table.matched[position] = match &mut test {
            Some(test) if !table.matched[position] => {
                test.holds(probe, (&table.held.rows, candidate), evaluator).await?
            }
            _ => true,
        };
        candidate = table.next[position];
        match previous {
            Some(previous) if table.matched[position] => table.next[previous] = candidate,
            _ => previous = Some(position),
        }
    }
    Ok(())
}

/// Returns the rows of both sides at these positions beside each other, with NULLs for the columns that are not wanted.
fn paired(
    (probing, held): (&Chunk, &Chunk),
    (probes, partners): (&[u32], &[u32]),
    held_first: bool,
    is_wanted: impl Fn(usize) -> bool,
) -> Chunk {
    let mut sides = [(probing, probes), (held, partners)];
    sides.rotate_left(held_first.into());
    let [(left, of_left), (right, of_right)] = sides;
    left.gather_some(of_left, &is_wanted).beside(right.gather_some(of_right, |slot| is_wanted(left.width() + slot)))
}

/// A condition over single pairs.
struct PairTest<'e> {
    on: &'e Expr,
    held_first: bool,
    /// The slots that it reads of the left row, and of the right one.
    read: [Vec<usize>; 2],
    pair: Vec<Value>,
}

impl<'e> PairTest<'e> {
    fn new(on: &'e Expr, (probing, held): (&Chunk, &Chunk), held_first: bool) -> PairTest<'e> {
        let left_width = if held_first { held.width() } else { probing.width() };
        let (left, right): (Vec<usize>, Vec<usize>) = on.columns().into_iter().partition(|slot| *slot < left_width);
        let read = [left, right.into_iter().map(|slot| slot - left_width).collect()];
        PairTest { on, held_first, read, pair: vec![Value::Null; probing.width() + held.width()] }
    }

    async fn holds(
        &mut self,
        probe: (&Chunk, u32),
        held: (&Chunk, u32),
        evaluator: &mut impl Evaluator,
    ) -> Result<bool> {
        let (left, right) = if self.held_first { (held, probe) } else { (probe, held) };
        load(&mut self.pair, &self.read[0], left.0, left.1 as usize);
        load(&mut self.pair[left.0.width()..], &self.read[1], right.0, right.1 as usize);
        evaluator.holds_on(self.on, &self.pair).await
    }
}
