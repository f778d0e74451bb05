//! What the processes do meanwhile: they live, stay within their memory, and keep their leaderships.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    time::Duration,
};

use anyhow::{Result, ensure};

use super::session;
use crate::bench::{failover, locus};

pub struct Watch {
    pids: Vec<u32>,
    url: String,
    /// Terms of the ranges at the beginning.
    terms: BTreeMap<String, String>,
    memory_mib_max: u64,
    peak_mib: AtomicU64,
}

impl Watch {
    pub fn new(pids: &[u32], url: &str, memory_mib_max: u64) -> Result<Watch> {
        ensure!(!pids.is_empty(), "no processes to watch");
        let terms = terms(url)?;
        Ok(Watch { pids: pids.to_vec(), url: url.to_owned(), terms, memory_mib_max, peak_mib: AtomicU64::new(0) })
    }

    pub fn peak_mib(&self) -> u64 {
        self.peak_mib.load(Ordering::Relaxed)
    }

    /// Looks until it is told to stop, and once more; what went wrong.
    pub fn run(&self, stop: &AtomicBool) -> Vec<String> {
        let mut ended: Vec<u32> = Vec::new();
        let mut is_last = false;
        while !is_last {
            is_last = stop.load(Ordering::Relaxed);
            for pid in &self.pids {
                match locus::peak_mib(*pid) {
                    Some(mib) => drop(self.peak_mib.fetch_max(mib, Ordering::Relaxed)),
                    None if !ended.contains(pid) => ended.push(*pid),
                    None => {}
                }
            }
            failover::sleep(Duration::from_millis(200));
        }
        let mut failures: Vec<String> = ended.iter().map(|pid| format!("a process ended: {pid}")).collect();
        if self.peak_mib() > self.memory_mib_max {
            failures.push(format!("too much memory: {} of {} MiB", self.peak_mib(), self.memory_mib_max));
        }
        match terms(&self.url) {
            Err(error) => failures.push(format!("no answer at the end: {error:#}")),
            Ok(now) => {
                for (range, term) in &self.terms {
                    if let Some(now) = now.get(range).filter(|now| *now != term) {
                        failures.push(format!("a lease was lost: range {range} went from term {term} to {now}"));
                    }
                }
            }
        }
        failures
    }
}

fn terms(url: &str) -> Result<BTreeMap<String, String>> {
    let rows = session::rows(url, "SELECT range_id, term FROM locus.ranges")?;
    Ok(rows.into_iter().filter_map(|row| Some((row.first()?.clone(), row.get(1)?.clone()))).collect())
}
