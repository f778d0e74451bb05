//! Reads: `get` and `scan` at the transaction's timestamp, own writes included.

use std::{sync::Arc, time::Duration};

use base::{BoxFuture, Monotonic, Span, Timestamp};
use bytes::Bytes;
use futures::future::join_all;
use storage::{Route, Version};

use crate::{
    client::{
        Isolation, ScanPage, ScanRequest, Txn, View, ahead,
        overlay::{self, Assembly},
        read_set::ReadSet,
        times::At,
        wait::Patience,
    },
    command::{Blocker, Command, Key, Page, Read, ReadBody, ReadReply, Scan},
    error::{Error, Result},
};

/// A page over several ranges ends once it has so many bytes. One answer of a leader may have four times as much.
const PAGE_BYTES: usize = 256 << 10;
/// Ranges that work on a pushed-down scan at the same time.
const WAVE_RANGES: usize = 8;
/// How much larger the pieces of [`Reach::Wide`] are.
const WIDE_FACTOR: u64 = 4;

/// How far a scan will go.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    Unknown,
    /// To the end of its span, forward: it is divided where it is long (`cuts`).
    End,
    /// The same with a program that leaves little of its rows: in larger pieces, more of them at once.
    Wide,
}

impl Txn {
    /// Opens a view of what the transaction has written so far.
    pub fn open_view(&mut self) -> View {
        Arc::make_mut(&mut self.writes).views.add()
    }

    /// Has [`Txn::get`] and [`Txn::scan`] read through a view (`None`: see all writes) until the next call, or a return to a savepoint.
    /// Returns the view that they had. Locks and reads for constraints always see all writes.
    pub fn read_through(&mut self, view: Option<View>) -> Option<View> {
        std::mem::replace(&mut self.view, view)
    }

    /// As [`Txn::scan`], for who will go on to the end of the span and is worth several threads of a leader. Only a scan that goes
    /// forward and has no limit is divided, and only once it has turned out to be long.
    pub fn scan_divided<'a>(&'a mut self, request: &'a ScanRequest) -> BoxFuture<'a, Result<ScanPage>> {
        self.scan_to_end(request, Reach::End)
    }

    /// As [`Txn::scan_divided`], for a program that leaves little of its rows: [`Options::pieces_at_once`](crate::Options) threads, of
    /// one leader or of several, work on it.
    pub fn scan_widely<'a>(&'a mut self, request: &'a ScanRequest) -> BoxFuture<'a, Result<ScanPage>> {
        self.scan_to_end(request, Reach::Wide)
    }

    fn scan_to_end<'a>(&'a mut self, request: &'a ScanRequest, reach: Reach) -> BoxFuture<'a, Result<ScanPage>> {
        let can_divide =
            !request.reverse && request.limit_rows == 0 && self.client.cluster.version() >= Version::DIVIDED_SCANS;
        Box::pin(self.read_page(request, At::Snapshot, if can_divide { reach } else { Reach::Unknown }))
    }

    /// Returns true if all nodes understand the programs of [`Version::PIPELINES`].
    pub fn has_pipelines(&self) -> bool {
        self.client.cluster.version() >= Version::PIPELINES
    }

    /// The timestamp for a read. What is read as of now waits for no lock, but comes after all that were granted.
    async fn timestamp_for(&mut self, at: At) -> Result<Timestamp> {
        self.times.used = true;
        let read_ts = self.read_ts().await?;
        if self.fixed {
            self.check_has_come(read_ts).await?;
        }
        if at == At::Snapshot || self.times.serial || self.fixed {
            return Ok(read_ts);
        }
        self.constrained = true;
        if !self.times.firm_is_fresh {
            Box::pin(self.move_forward(read_ts)).await?;
        }
        Ok(self.times.firm.timestamp)
    }

    /// A timestamp from outside must be one of the past: a read in the future would keep every writer waiting for it.
    pub(super) async fn check_has_come(&mut self, read_ts: Timestamp) -> Result<()> {
        if read_ts <= self.client.newest_known() || read_ts <= self.fresh_stamp().await?.timestamp {
            return Ok(());
        }
        Err(Error::InFuture { read_ts })
    }

    /// Whether followers will have closed this timestamp, by the newest one that this gateway was given.
    fn is_answered_anywhere(&self, read_ts: Timestamp) -> bool {
        let age_ms = self.client.newest_known().millis().saturating_sub(read_ts.millis());
        self.fixed && Duration::from_millis(age_ms) >= self.client.options.follower_reads_after
    }

    /// What a read is about that says nothing special.
    fn at(&self, at: At) -> At {
        if self.times.for_good && !self.times.serial && !self.fixed { At::ForGood } else { at }
    }

    pub(super) async fn read_keys(&mut self, keys: &[Key], at: At) -> Result<Vec<Option<Bytes>>> {
        let view = self.view.clone().filter(|_| at == At::Snapshot);
        let at = self.at(at);
        self.make_room().await?;
        let mut values: Vec<Option<Bytes>> = vec![None; keys.len()];
        let mut missing = Vec::with_capacity(keys.len());
        let mut positions = Vec::with_capacity(keys.len());
        for (position, key) in keys.iter().enumerate() {
            let own = self.writes.get(key);
            match own.and_then(|own| view.as_ref().map_or_else(|| Some(own.clone()), |view| view.own(key, own))) {
                Some(own) => values[position] = own.value,
                None => {
                    missing.push(key.clone());
                    positions.push(position);
                }
            }
        }
        if missing.is_empty() {
            return Ok(values);
        }
        let deadline = self.client.deadline();
        let read_ts = self.timestamp_for(at).await?;
        let found = self.values_at(&missing, read_ts, deadline).await?;
        for ((key, position), value) in missing.iter().zip(positions).zip(found) {
            self.note_read(key, value.as_ref(), read_ts, at);
            values[position] = value;
        }
        Ok(values)
    }

    /// Committed values as of a timestamp, in the order asked.
    pub(super) async fn values_at(
        &mut self,
        keys: &[Key],
        read_ts: Timestamp,
        deadline: Monotonic,
    ) -> Result<Vec<Option<Bytes>>> {
        let mut patience = Patience::until(deadline, None);
        let anywhere = self.is_answered_anywhere(read_ts);
        let mut values: Vec<Option<Bytes>> = vec![None; keys.len()];
        let mut left: Vec<usize> = (0..keys.len()).collect();
        while !left.is_empty() {
            let (txn, deadline) = (self.open.id, deadline.max(self.client.deadline()));
            let known = self.fates.known_at(read_ts);
            let missing: Vec<Key> = left.iter().map(|position| keys[*position].clone()).collect();
            let make = |items: &[usize]| {
                let keys = items.iter().map(|item| missing[*item].clone()).collect();
                let (body, known) = (ReadBody::Get { keys }, known.clone());
                Command::Read(Read { txn, read_ts, protect: true, anywhere, known, body })
            };
            let replies = self.client.each_range::<ReadReply>(&missing, make, deadline, &mut self.stats).await?;
            let mut blockers = Vec::new();
            let mut blocked = Vec::new();
            for (items, reply) in replies {
                match reply {
                    ReadReply::Values(found) if found.len() == items.len() => {
                        for (item, value) in items.into_iter().zip(found) {
                            values[left[item]] = value;
                        }
                    }
                    ReadReply::Blocked(by) => {
                        blockers.extend(by);
                        blocked.extend(items.into_iter().map(|item| left[item]));
                    }
                    ReadReply::TooOld => return Err(Error::TooOld),
                    ReadReply::Values(_) | ReadReply::Rows(_) | ReadReply::History(_) => return Err(unexpected_reply()),
                }
            }
            left = blocked;
            if !left.is_empty() {
                Box::pin(self.look_past(&mut patience, blockers, read_ts)).await?;
            }
        }
        Ok(values)
    }

    /// A key locked at or before its reading needs no place in the read set: the commit checks what was seen under the lock.
    fn note_read(&mut self, key: &Key, value: Option<&Bytes>, read_ts: Timestamp, at: At) {
        if self.open.seen(key).is_some_and(|seen| seen <= read_ts)
            || self.is_premise(at) && self.premises.add_value(key, value)
        {
            return;
        }
        if let Some(reads) = self.read_set(at) {
            reads.add_point(key);
        }
    }

    fn is_premise(&self, at: At) -> bool {
        at == At::Latest && !self.times.serial && !self.fixed
    }

    /// Where a read is remembered, if it must be. Plain reads of REPEATABLE READ matter only if the transaction becomes
    /// serializable yet; of READ COMMITTED not even then.
    fn read_set(&mut self, at: At) -> Option<&mut ReadSet> {
        let statements_only = self.times.isolation == Isolation::ReadCommitted && !self.times.serial;
        match at {
            _ if self.fixed => None,
            // Too much for `Premises`.
            At::Latest | At::ForGood if !self.times.serial => Some(&mut self.premises.unanswered),
            _ if statements_only || self.in_passing => None,
            At::Latest | At::ForGood | At::Snapshot => Some(&mut self.reads),
        }
    }

    pub(super) async fn read_page(&mut self, request: &ScanRequest, at: At, reach: Reach) -> Result<ScanPage> {
        let view = self.view.clone().filter(|_| at == At::Snapshot);
        let at = self.at(at);
        self.make_room().await?;
        let deadline = self.client.deadline();
        let read_ts = self.timestamp_for(at).await?;
        // The assembly reads the buffer while requests borrow the rest. It is shared, not taken out: who cancels the statement drops
        // this call, and the transaction may go on from a savepoint.
        let writes = match view {
            Some(view) => Arc::new(self.writes.seen_through(&view, &request.span)),
            None => Arc::clone(&self.writes),
        };
        let page = self.assemble(request, read_ts, &writes, reach, deadline).await?;
        let Some(covered) = covered(request.span.clone(), page.resume.as_ref(), request.reverse) else {
            return Ok(page);
        };
        let request = ScanRequest { span: covered.clone(), limit_rows: 0, ..request.clone() };
        if self.is_premise(at) && self.premises.add_scan(request, &page.rows, &self.writes) {
            return Ok(page);
        }
        if let Some(reads) = self.read_set(at) {
            reads.add_span(covered);
        }
        Ok(page)
    }

    pub(super) async fn assemble(
        &mut self,
        request: &ScanRequest,
        read_ts: Timestamp,
        writes: &super::write_buffer::WriteBuffer,
        reach: Reach,
        deadline: Monotonic,
    ) -> Result<ScanPage> {
        let mut assembly = Assembly::new(&request.span, request.reverse, request.limit_rows, writes);
        let mut whole = ScanPage::default();
        // Where the leaders swallow most rows, ranges work at the same time; else one page fills up from the first.
        let parallel = request.pushdown.is_some() && request.limit_rows == 0;
        let (is_divided, is_wide) = (reach != Reach::Unknown, reach == Reach::Wide);
        let options = &self.client.options;
        let (at_once, piece_bytes) = match is_wide {
            true => (options.pieces_at_once, WIDE_FACTOR * options.piece_bytes),
            false => (1 + ahead::RANGES, options.piece_bytes),
        };
        let mut is_dense = self.ahead.dense.take().is_some_and(|rest| rest == request.span);
        // Other scans may have come between two pages.
        is_dense |= is_divided && self.ahead.pieces.hold(&request.span.start);
        while let (Some(rest), Some(wanted)) = (assembly.rest().cloned(), assembly.wanted_rows()) {
            if assembly.size_bytes() + pushed_bytes(&whole.pushed) >= PAGE_BYTES {
                break;
            }
            let count = match (parallel, is_dense) {
                (true, false) => WAVE_RANGES,
                (_, true) if parallel || is_divided => at_once,
                _ => 1,
            };
            let mut routes = self.nearest_ranges(&rest, request.reverse, count, deadline).await?;
            if is_divided && is_dense {
                let wanted = (count, piece_bytes);
                routes = Box::pin(self.ahead.pieces.nearest(&self.client, &mut self.stats, routes, wanted, deadline))
                    .await?;
            }
            let scans = routes.into_iter().map(|(route, span)| RangeScan {
                route,
                reads_ahead: is_dense && wanted == 0,
                goes_on: parallel && (is_dense || !is_wide),
                scan: Scan { limit_rows: wanted, is_long: is_dense, ..long_scan(request, span) },
            });
            let mut scans: Vec<RangeScan> = scans.collect();
            if is_dense {
                for RangeScan { route, scan, .. } in scans.drain(scans.len().min(1)..) {
                    self.ahead.start(&self.client, route, self.scan_command(scan, read_ts), ahead::BYTES / (count - 1));
                }
            }
            let answers = self.scan_wave(scans, read_ts, deadline).await?;
            let last_of_first = answers.first().and_then(|(_, pages)| pages.last());
            let was_cut_short = last_of_first.is_some_and(|(_, page)| page.resume.is_some());
            is_dense = is_dense && (parallel || is_divided) || was_cut_short;
            for (asked, pages) in answers {
                // After a page that ended early the others are not next any more.
                if assembly.rest().is_none_or(|rest| !begins(rest, &asked, request.reverse)) {
                    is_dense |= is_wide && self.keep_early(request, pages, read_ts);
                    continue;
                }
                for (asked, mut page) in pages {
                    whole.scanned += page.scanned;
                    whole.pushed.extend(page.pushed.take());
                    assembly.accept(&asked, page)?;
                }
            }
        }
        (whole.rows, whole.resume) = assembly.finish();
        self.ahead.dense = whole.resume.clone().filter(|_| is_dense);
        Ok(whole)
    }

    /// Makes what these pages have covered pieces of a divided scan, whose answers are there. Returns true if there were any.
    fn keep_early(&mut self, request: &ScanRequest, pages: Vec<(Span, Page)>, read_ts: Timestamp) -> bool {
        let has_any = !pages.is_empty();
        for (asked, mut page) in pages {
            let Some(covered) = covered(asked, page.resume.take().as_ref(), request.reverse) else { continue };
            self.ahead.keep(&self.client, &self.scan_command(long_scan(request, covered.clone()), read_ts), page);
            self.ahead.pieces.push(covered);
        }
        has_any
    }

    /// Scans several ranges at once; each answers with its pages. A range that has changed answers none: it is asked anew.
    async fn scan_wave(
        &mut self,
        scans: Vec<RangeScan>,
        read_ts: Timestamp,
        deadline: Monotonic,
    ) -> Result<Vec<(Span, Vec<(Span, Page)>)>> {
        let mut patience = Patience::until(deadline, None);
        loop {
            self.stats.round_trips += 1;
            let outcomes = if let [scan] = &scans[..] {
                vec![self.scan_range(scan, read_ts, deadline).await]
            } else {
                join_all(scans.iter().map(|scan| self.scan_range(scan, read_ts, deadline))).await
            };
            let mut answers = Vec::with_capacity(outcomes.len());
            let mut blockers = Vec::new();
            let mut changed = false;
            for (scan, outcome) in scans.iter().zip(outcomes) {
                let outcome = outcome?;
                self.stats.range_requests += outcome.requests;
                changed |= outcome.pages.is_empty() && outcome.blockers.is_empty();
                blockers.extend(outcome.blockers);
                answers.push((scan.scan.span.clone(), outcome.pages));
            }
            // Something at the near end came: take it. Else wait for whoever is in the way, or look for the ranges again.
            if answers.first().is_some_and(|(_, pages)| !pages.is_empty()) {
                return Ok(answers);
            }
            if !blockers.is_empty() {
                Box::pin(self.look_past(&mut patience, blockers, read_ts)).await?;
            }
            if changed {
                self.client.pause_after_change(&mut patience.pace, true, deadline).await?;
                return Ok(Vec::new());
            }
        }
    }

    /// Reads one range. With a pushdown it goes on page after page while the rows that come back are few: each of them is an operation
    /// with a time of its own.
    async fn scan_range(&self, scan: &RangeScan, read_ts: Timestamp, deadline: Monotonic) -> Result<RangeOutcome> {
        let mut outcome = RangeOutcome::default();
        let mut rest = Some(scan.scan.span.clone());
        let mut size_bytes = 0;
        while let Some(span) = rest.take() {
            outcome.requests += 1;
            let deadline = deadline.max(self.client.deadline());
            let request = |span: &Span| {
                let is_long = scan.scan.is_long || *span != scan.scan.span;
                self.scan_command(Scan { span: span.clone(), is_long, ..scan.scan.clone() }, read_ts)
            };
            let command = request(&span);
            let answer = match self.ahead.take(&self.client, &command).await {
                Some(page) => Ok((ReadReply::Rows(page), false)),
                None => self.client.send::<ReadReply>(&scan.route, &command, deadline).await,
            };
            match answer {
                Ok((ReadReply::Rows(page), _)) => {
                    if let Some(next) = page.resume.as_ref().filter(|_| scan.reads_ahead) {
                        self.ahead.start(&self.client, scan.route.clone(), request(next), 0);
                    }
                    size_bytes += page.rows.data_bytes();
                    // Aggregation may leave as much as there was.
                    size_bytes += pushed_bytes(&page.pushed);
                    let progress = page.resume.as_ref() != Some(&span);
                    if progress && scan.goes_on && size_bytes < PAGE_BYTES {
                        rest = page.resume.clone();
                    }
                    outcome.pages.push((span, page));
                }
                Ok((ReadReply::Blocked(blockers), _)) => outcome.blockers = blockers,
                Ok((ReadReply::TooOld, _)) => return Err(Error::TooOld),
                Ok((ReadReply::Values(_) | ReadReply::History(_), _)) => return Err(unexpected_reply()),
                Err(storage::Error::RangeChanged(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(outcome)
    }

    /// Also a read of the past is protected: a transaction that began before it may still be about to commit there. Below a closed
    /// timestamp that costs nothing.
    fn scan_command(&self, scan: Scan, read_ts: Timestamp) -> Command {
        let (anywhere, known) = (self.is_answered_anywhere(read_ts), self.fates.known_at(read_ts));
        Command::Read(Read { txn: self.open.id, read_ts, protect: true, anywhere, known, body: ReadBody::Scan(scan) })
    }

    /// The ranges at the near end of a span, each with its piece, at most `count`.
    async fn nearest_ranges(
        &self,
        span: &Span,
        reverse: bool,
        count: usize,
        deadline: Monotonic,
    ) -> Result<Vec<(Route, Span)>> {
        let mut found = Vec::with_capacity(count);
        let mut rest = Some(span.clone());
        while let Some(span) = rest.take().filter(|span| !span.is_empty() && found.len() < count) {
            let route = if reverse {
                self.last_range(&span, deadline).await?
            } else {
                self.client.cluster.locate(&span.start, deadline).await?
            };
            let range = &route.descriptor.span;
            let piece = span.intersect(range).ok_or_else(|| Error::Internal("a route beside its key".into()))?;
            rest = if reverse {
                (piece.start > span.start).then(|| Span { start: span.start.clone(), end: piece.start.clone() })
            } else {
                (piece.end != span.end).then(|| Span { start: piece.end.clone(), end: span.end.clone() })
            };
            found.push((route, piece));
        }
        Ok(found)
    }

    /// The range that holds the end of a span. Routes are found by a key inside a range, so the search begins just before the
    /// end and walks on from there.
    async fn last_range(&self, span: &Span, deadline: Monotonic) -> Result<Route> {
        let mut key = just_before(&span.end).max(span.start.clone());
        loop {
            let route = self.client.cluster.locate(&key, deadline).await?;
            let end = &route.descriptor.span.end;
            if end.is_empty() || (!span.end.is_empty() && *end >= span.end) {
                return Ok(route);
            }
            key = end.clone();
        }
    }
}

/// Returns the part of a span that a page has covered, if any.
fn covered(asked: Span, resume: Option<&Span>, reverse: bool) -> Option<Span> {
    match resume {
        Some(rest) => overlay::without(&asked, rest, reverse),
        None => Some(asked),
    }
}

fn long_scan(request: &ScanRequest, span: Span) -> Scan {
    Scan {
        span,
        reverse: request.reverse,
        limit_rows: 0,
        limit_bytes: 0,
        is_long: true,
        pushdown: request.pushdown.clone(),
    }
}

/// A key a little less than `end`: no complete key of ours is likely to lie between.
fn just_before(end: &Bytes) -> Bytes {
    let mut key = end.to_vec();
    match key.pop() {
        None => key.extend([0xff; 32]),
        Some(0) => {}
        Some(last) => {
            key.push(last - 1);
            key.extend([0xff; 32]);
        }
    }
    key.into()
}

/// Whether `piece` lies at the near end of `rest`.
fn begins(rest: &Span, piece: &Span, reverse: bool) -> bool {
    if reverse { rest.end == piece.end } else { rest.start == piece.start }
}

fn pushed_bytes<'p>(pushed: impl IntoIterator<Item = &'p Bytes>) -> usize {
    pushed.into_iter().map(Bytes::len).sum()
}

pub(super) fn unexpected_reply() -> Error {
    Error::Internal("a reply of another kind than the request's".into())
}

struct RangeScan {
    route: Route,
    reads_ahead: bool,
    /// Page after page, while little has come.
    goes_on: bool,
    scan: Scan,
}

/// What came of scanning one range: pages in order, and who was in the way after them.
#[derive(Default)]
struct RangeOutcome {
    pages: Vec<(Span, Page)>,
    blockers: Vec<Blocker>,
    requests: u64,
}

impl From<Page> for ScanPage {
    fn from(page: Page) -> ScanPage {
        ScanPage {
            rows: page.rows,
            pushed: page.pushed.into_iter().collect(),
            resume: page.resume,
            scanned: page.scanned,
        }
    }
}
