//! A uniform sample of a table's rows, in bounded memory.
//!
//! Each row draws a lot, which is a hash of its position, and the rows with the lowest lots are kept. So equal tables have equal
//! samples, and a sample that takes too much memory can shrink and still be uniform.

use std::collections::BTreeMap;

use super::estimate::width_bytes;
use crate::{
    encode::IndexLayout,
    error::Result,
    types::{Row, Value, compare::split_mix, row_bytes},
};

/// Wider values are only counted, as in PostgreSQL.
const WIDTH_BYTES_MAX: usize = 1024;

pub(super) struct Sample {
    layout: IndexLayout,
    /// By slot, whether a column is decoded.
    needed: Vec<bool>,
    rows_max: usize,
    bytes_max: usize,
    /// By lot.
    kept: BTreeMap<u64, SampledRow>,
    kept_bytes: usize,
    /// The lowest lot that was given up: no higher one has a chance.
    bar: u64,
    /// All rows that were offered.
    pub table_rows: u64,
    pub table_bytes: u64,
}

pub(super) struct SampledRow {
    position: u64,
    /// By slot. NULL stands in for values that are too wide.
    pub values: Row,
    /// The slots of those, and their widths.
    wide: Vec<(usize, usize)>,
}

impl Sample {
    pub fn new(layout: IndexLayout, needed: Vec<bool>, rows_max: usize, bytes_max: usize) -> Sample {
        let kept = BTreeMap::new();
        Sample {
            layout,
            needed,
            rows_max,
            bytes_max,
            kept,
            kept_bytes: 0,
            bar: u64::MAX,
            table_rows: 0,
            table_bytes: 0,
        }
    }

    /// Counts the next row of the table, and decodes it if its lot is low enough.
    pub fn offer(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        let position = self.table_rows;
        self.table_rows += 1;
        self.table_bytes += (key.len() + value.len()) as u64;
        let lot = lot_of(position);
        if lot >= self.bar {
            return Ok(());
        }
        let mut row = SampledRow { position, values: self.layout.empty_row(), wide: Vec::new() };
        self.layout.decode(key, value, &mut row.values, Some(&self.needed))?;
        if key.len() + value.len() > WIDTH_BYTES_MAX {
            row.drop_wide_values();
        }
        self.kept_bytes += row.size_bytes();
        self.kept.insert(lot, row);
        while self.kept.len() > self.rows_max || self.kept_bytes > self.bytes_max {
            let Some((lot, row)) = self.kept.pop_last() else { break };
            self.kept_bytes -= row.size_bytes();
            self.bar = lot;
        }
        Ok(())
    }

    pub fn size_bytes(&self) -> usize {
        self.kept_bytes
    }

    /// Returns the rows in the order of the table.
    pub fn into_rows(self) -> Vec<SampledRow> {
        let mut rows: Vec<SampledRow> = self.kept.into_values().collect();
        rows.sort_unstable_by_key(|row| row.position);
        rows
    }
}

impl SampledRow {
    /// Returns the width of a value that was too wide to keep.
    pub fn wide_bytes(&self, slot: usize) -> Option<usize> {
        self.wide.iter().find(|(wide, _)| *wide == slot).map(|(_, bytes)| *bytes)
    }

    fn drop_wide_values(&mut self) {
        for (slot, value) in self.values.iter_mut().enumerate() {
            let bytes = width_bytes(value);
            if bytes > WIDTH_BYTES_MAX {
                *value = Value::Null;
                self.wide.push((slot, bytes));
            }
        }
    }

    fn size_bytes(&self) -> usize {
        size_of::<SampledRow>() + row_bytes(&self.values) + size_of_val(&self.wide[..])
    }
}

/// SplitMix64. No two positions have the same lot.
pub(super) fn lot_of(position: u64) -> u64 {
    split_mix(position.wrapping_mul(0x9e37_79b9_7f4a_7c15))
}
