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
    at_first: Leaderships,
    memory_mib_max: u64,
    peak_mib: AtomicU64,
}

impl Watch {
    pub fn new(pids: &[u32], url: &str, memory_mib_max: u64) -> Result<Watch> {
        ensure!(!pids.is_empty(), "no processes to watch");
        let at_first = Leaderships::read(url)?;
        Ok(Watch { pids: pids.to_vec(), url: url.to_owned(), at_first, memory_mib_max, peak_mib: AtomicU64::new(0) })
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
        match Leaderships::read(&self.url) {
            Err(error) => failures.push(format!("no answer at the end: {error:#}")),
            Ok(now) => failures.extend(now.lost_since(&self.at_first)),
        }
        failures
    }
}

struct Leaderships {
    /// By range.
    terms: BTreeMap<u64, u64>,
    /// Hand-overs that the nodes have begun. Placement orders them as the load shifts, and each begins a term.
    transfers: u64,
}

impl Leaderships {
    fn read(url: &str) -> Result<Leaderships> {
        let number = |row: &Vec<String>, at: usize| row.get(at)?.parse::<u64>().ok();
        let ranges = session::rows(url, "SELECT range_id, term FROM locus.ranges")?;
        let nodes = session::rows(url, "SELECT counters ->> 'leader_transfers' FROM locus.nodes")?;
        Ok(Leaderships {
            terms: ranges.iter().filter_map(|row| number(row, 0).zip(number(row, 1))).collect(),
            transfers: nodes.iter().filter_map(|row| number(row, 0)).sum(),
        })
    }

    /// Returns a complaint if the ranges of `before` have had more elections than there were hand-overs.
    fn lost_since(&self, before: &Leaderships) -> Option<String> {
        let grown = |(range, term): (&u64, &u64)| self.terms.get(range)?.checked_sub(*term);
        let elections: u64 = before.terms.iter().filter_map(grown).sum();
        let transfers = self.transfers.saturating_sub(before.transfers);
        (elections > transfers).then(|| {
            format!("a lease was lost: terms {:?} became {:?}, with {transfers} hand-overs", before.terms, self.terms)
        })
    }
}
