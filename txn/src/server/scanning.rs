//! Scans, with the programs that run on their rows. The leader's core tries each first page for a moment. A scan that turns out to be long, and
//! that reads all of its span anyway, leaves the core: the whole span counts as read from then on, and the work goes on over a view
//! of the engine, on another thread. Everything else answers with a page of bounded work.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use storage::{Error, Outcome, Reader, Result, Token};

use super::{Evaluator, Options, answer};
use crate::{
    command::{self, HistoryScan, Pushdown, Read, ReadReply, Scan},
    mvcc::{
        block::Block,
        column_cache::ColumnCache,
        history,
        meter::Limits,
        read::View,
        row_cache::Prefix,
        scan::{self, Cache, Scanned},
    },
};

/// All that a scan needs, wherever it runs.
#[derive(Clone)]
pub(super) struct Scanner {
    pushdown: Arc<dyn Pushdown>,
    page_bytes_max: u64,
    limits: Limits,
    outside_limits: Limits,
    trial_versions_max: u64,
    columns: Arc<ColumnCache>,
    /// From the row cache. They are true only within the core.
    blocks: Vec<Arc<Block>>,
}

/// Where a scan runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Core,
    /// In the core, for a moment: it can go on outside.
    Trial,
    Outside,
}

impl Evaluator {
    pub(super) fn scanner(&self) -> Scanner {
        let Options { page_bytes_max, limits, outside_limits, trial_versions_max, .. } = self.options;
        let (pushdown, columns) = (self.pushdown.clone(), self.options.columns.clone());
        Scanner { pushdown, page_bytes_max, limits, outside_limits, trial_versions_max, columns, blocks: Vec::new() }
    }

    pub(super) fn scan(&mut self, token: Token, read: &Read, scan: &Scan, reader: &dyn Reader) -> Result<Outcome> {
        // Who wants a few rows only would find the rest protected for nothing.
        let may_leave = scan.limit_rows == 0;
        let tried = match may_leave {
            true if scan.is_long => None,
            true => Some(self.scan_in_core(read, scan, Place::Trial, reader)?),
            false => Some(self.scan_in_core(read, scan, Place::Core, reader)?),
        };
        let Some(scanned) = tried.filter(|scanned| !scanned.is_spent) else {
            if read.protect {
                self.cache.record(&scan.span, read.read_ts, read.txn);
            }
            let (scanner, read, scan) = (self.scanner(), read.clone(), scan.clone());
            return Ok(Outcome::Read(Box::new(move |reader| {
                Ok(command::encode(&reply(scanner.run(&read, &scan, Place::Outside, reader)?)))
            })));
        };
        match scanned.covered.clone() {
            None => Ok(self.read_blocked(token, read.txn, scanned.blockers)),
            Some(covered) => {
                if read.protect {
                    self.cache.record(&covered, read.read_ts, read.txn);
                }
                Ok(answer(&reply(scanned)))
            }
        }
    }

    /// Scans with the row cache, and tells it what was missing there.
    fn scan_in_core(&mut self, read: &Read, scan: &Scan, place: Place, reader: &dyn Reader) -> Result<Scanned> {
        let Prefix { blocks, gap } = if scan.reverse { Prefix::default() } else { self.rows.prefix(&scan.span) };
        let scanned = Scanner { blocks, ..self.scanner() }.run(read, scan, place, reader)?;
        // A trial may have been spent on old versions alone.
        let wanted = if scanned.is_spent { Some(&scan.span) } else { scanned.covered.as_ref() };
        if let Some(missed) = gap.zip(wanted).and_then(|(gap, wanted)| gap.intersect(wanted)) {
            self.rows.missed(&missed, reader, self.options.limits.brief(u64::MAX))?;
        }
        Ok(scanned)
    }

    /// A history is always read outside the core.
    pub(super) fn history(&mut self, read: &Read, scan: &HistoryScan) -> Outcome {
        // A tombstone that was collected since would be missed.
        if scan.since < self.horizon() {
            return answer(&ReadReply::TooOld);
        }
        self.cache.record(&scan.span, read.read_ts, read.txn);
        let is_poll = scan.follows && !scan.with_older;
        let keys = is_poll.then(|| self.written.follow(&scan.span, (scan.since, read.read_ts))).flatten();
        let (read, scan, limits) =
            (read.clone(), scan.clone(), (self.options.outside_limits, self.options.page_bytes_max));
        Outcome::Read(Box::new(move |reader| {
            let view = View { txn: read.txn, ts: read.read_ts, known: &read.known };
            let page = history::page(reader, (&scan, keys), &view, limits)?;
            Ok(command::encode(&page.map_or_else(ReadReply::Blocked, ReadReply::History)))
        }))
    }
}

impl Scanner {
    /// Changes nothing but what it returns. So a panic of the program, which is made of a client's expressions, is the answer to
    /// this request and to nobody else.
    pub(super) fn run(&self, read: &Read, scan: &Scan, place: Place, reader: &dyn Reader) -> Result<Scanned> {
        let run = AssertUnwindSafe(|| self.run_program(read, scan, place, reader));
        catch_unwind(run).unwrap_or_else(|_| Err(Error::Refused("the program of a scan has panicked".into())))
    }

    fn run_program(&self, read: &Read, scan: &Scan, place: Place, reader: &dyn Reader) -> Result<Scanned> {
        let program = scan.pushdown.as_ref();
        let mut sink = program.map(|program| self.pushdown.compile(program)).transpose().map_err(Error::Refused)?;
        let or_max = |limit: u64| if limit == 0 { u64::MAX } else { limit };
        let request = scan::Request {
            txn: read.txn,
            read_ts: read.read_ts,
            known: read.known.clone(),
            span: scan.span.clone(),
            reverse: scan.reverse,
            rows_max: or_max(scan.limit_rows),
            bytes_max: or_max(scan.limit_bytes).min(self.page_bytes_max),
            limits: match place {
                Place::Core => self.limits,
                Place::Trial => self.limits.brief(self.trial_versions_max),
                Place::Outside => self.outside_limits,
            },
            is_trial: place == Place::Trial,
        };
        let cache = if place == Place::Outside { Cache::Columns(&self.columns) } else { Cache::Rows(&self.blocks) };
        // Not `map`: a closure would shorten the life of the trait object.
        match &mut sink {
            Some(sink) => scan::scan(reader, &request, Some(&mut **sink), cache),
            None => scan::scan(reader, &request, None, cache),
        }
    }
}

pub(super) fn reply(scanned: Scanned) -> ReadReply {
    match scanned.covered {
        Some(_) => ReadReply::Rows(scanned.page),
        None => ReadReply::Blocked(scanned.blockers),
    }
}
