//! Durations in buckets whose width grows with their value, as in Tene's HdrHistogram. Unlike percentiles, these can be added up.

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

/// The leading bits of a duration that name its bucket: its middle is at most 1/16 away.
const BITS: u32 = 4;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Histogram {
    /// By the least duration that belongs there, in microseconds.
    buckets: BTreeMap<u64, u64>,
    max_micros: u64,
}

impl Histogram {
    pub fn record(&mut self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        *self.buckets.entry(micros - micros % width(micros)).or_default() += 1;
        self.max_micros = self.max_micros.max(micros);
    }

    pub fn add(&mut self, other: &Histogram) {
        for (bucket, count) in &other.buckets {
            *self.buckets.entry(*bucket).or_default() += count;
        }
        self.max_micros = self.max_micros.max(other.max_micros);
    }

    pub fn count(&self) -> u64 {
        self.buckets.values().sum()
    }

    pub fn max(&self) -> Duration {
        Duration::from_micros(self.max_micros)
    }

    /// Returns the least duration that `percent` of all do not exceed, to within 1/16.
    pub fn percentile(&self, percent: u64) -> Duration {
        let (rank, mut seen) = ((self.count() * percent).div_ceil(100), 0);
        let found = self.buckets.iter().find(|(_, count)| {
            seen += **count;
            seen >= rank
        });
        Duration::from_micros(found.map_or(0, |(least, _)| least + width(*least) / 2).min(self.max_micros))
    }
}

/// Of the bucket that holds `micros`.
fn width(micros: u64) -> u64 {
    1 << (u64::BITS - micros.leading_zeros()).saturating_sub(BITS)
}
