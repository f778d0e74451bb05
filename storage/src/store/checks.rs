//! The leader's part in checks (see [`crate::check`]): when one begins, who has answered, and what came of the last one of each range.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId, Span};

use crate::{
    check::{CheckId, CheckMessage, CheckOutcome, CheckReport, Reading, judge},
    error::Result,
    message::{Level, ResponseBody},
    peer::PeerMessage,
    range::{
        SYSTEM_RANGE,
        digest::{self, Capture, CheckOrder, Hashed},
        replica::Replica,
    },
    store::{
        digests::Digests, events::EventKind, host::Host, introductions::Introductions, output::Target, peers::Peers,
        replicas::Replicas,
    },
};

/// Checks that one node leads at a time.
const ROUNDS_MAX: usize = 32;
/// A voter that has not answered for so long counts as silent.
const SILENT_AFTER: Duration = Duration::from_secs(10);
/// A range that was repaired is checked again after this time, or when its voters follow again.
const AGAIN_AFTER: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Checks {
    digests: Digests,
    rounds: BTreeMap<RangeId, Round>,
    /// The last check of each range that was led here.
    reports: BTreeMap<RangeId, CheckReport>,
    /// Ranges that were repaired, and when to check them again.
    repaired: BTreeMap<RangeId, Monotonic>,
    /// The last replica that the routine has come to, and when it goes on.
    routine: Option<(RangeId, Monotonic)>,
}

/// A check that runs.
struct Round {
    report: CheckReport,
    cause: Cause,
    started_at: Monotonic,
    voters: BTreeMap<NodeId, Heard>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    Routine,
    Request,
    Repair,
}

/// The last answer of a voter.
struct Heard {
    at: Monotonic,
    reading: Option<Reading>,
}

/// The parts of a store that checks need, lent for one call.
pub(super) struct Checker<'a> {
    pub(super) checks: &'a mut Checks,
    pub(super) replicas: &'a mut Replicas,
    pub(super) peers: &'a Peers,
    pub(super) introductions: &'a Introductions,
    pub(super) host: &'a mut Host,
}

impl Checks {
    /// Returns what came of the last check of a range, if that was made after `index` of its log.
    pub(super) fn outcome_after(&self, range: RangeId, index: u64) -> Option<CheckOutcome> {
        self.reports.get(&range).filter(|report| report.id.index > index).map(|report| report.outcome)
    }
}

impl Checker<'_> {
    /// Begins a check for a client, or hurries the one that runs. Answers with its report.
    pub(super) fn request(&mut self, target: Target, range: RangeId) {
        if let Some(round) = self.checks.rounds.get_mut(&range) {
            round.cause = Cause::Request;
        }
        self.begin(range, Cause::Request);
        let keeps_map = self.replicas.get(SYSTEM_RANGE).is_some_and(Replica::is_leader);
        let is_mapped = || self.replicas.cluster_map().is_none_or(|map| map.descriptors().any(|it| it.id == range));
        let body = match (self.checks.rounds.get(&range), self.replicas.get(range)) {
            (Some(round), _) => ResponseBody::Checks(vec![round.report.clone()]),
            (None, None) if keeps_map && !is_mapped() => return self.host.out.range_changed(target, Span::all()),
            (None, replica) => {
                ResponseBody::NotLeader { hint: replica.and_then(Replica::leader_hint), maybe_applied: false }
            }
        };
        self.host.out.reply(target, body, None);
    }

    /// Answers with the reports of one range or of all, running checks included.
    pub(super) fn list(&mut self, target: Target, range: Option<RangeId>) {
        let ranges = range.map_or(RangeId(0)..=RangeId(u64::MAX), |range| range..=range);
        let ended = self.checks.reports.range(ranges.clone()).map(|(_, report)| report);
        let running = self.checks.rounds.range(ranges).map(|(_, round)| &round.report);
        self.host.out.reply(target, ResponseBody::Checks(ended.chain(running).cloned().collect()), None);
    }

    pub(super) fn tick(&mut self, is_second: bool) {
        self.checks.digests.tick(self.host);
        if !is_second {
            return;
        }
        for range in self.checks.rounds.keys().copied().collect::<Vec<RangeId>>() {
            self.conclude(range);
        }
        for round in self.checks.rounds.values() {
            round.send(&CheckMessage::Ask { is_urgent: round.cause == Cause::Request }, self.host);
        }
        self.check_repaired();
        self.check_next();
    }

    /// A replica here has applied the entry of a check.
    pub(super) fn captured(&mut self, capture: Capture) {
        if let Some(replica) = self.replicas.change(capture.id.range) {
            // Else the followers would begin only with the next heartbeat.
            digest::broadcast_commit(replica);
        }
        if capture.order.incarnations.contains(&self.introductions.incarnation())
            || self.host.options.faults.check_replays
        {
            self.checks.digests.begin(capture, self.host);
        }
    }

    pub(super) fn hashed(&mut self, id: CheckId, hashed: Hashed) {
        self.checks.digests.hashed(id, hashed, self.host);
    }

    pub(super) fn receive(&mut self, from: NodeId, id: CheckId, message: CheckMessage) -> Result<()> {
        match message {
            CheckMessage::Ask { is_urgent } => self.checks.digests.asked(id, is_urgent, self.host),
            CheckMessage::Answer(reading) => {
                let round = self.checks.rounds.get_mut(&id.range).filter(|round| round.report.id == id);
                if let Some(heard) = round.and_then(|round| round.voters.get_mut(&from)) {
                    *heard = Heard { at: self.host.now, reading: reading.or(heard.reading) };
                    self.conclude(id.range);
                }
            }
            CheckMessage::Verdict { shed, check_again } => {
                let Some(span) = self.checks.digests.end(id) else { return Ok(()) };
                if check_again {
                    let due = self.host.now + AGAIN_AFTER;
                    self.checks.repaired.extend(self.replicas.around(&span).map(|range| (range, due)));
                }
                if shed.contains(&self.host.options.node) {
                    self.host.out.count("copies_shed");
                    self.host
                        .out
                        .say(Level::Warn, format!("the copy of {} here is bad, and is fetched anew", id.range));
                    self.replicas.shed(span, self.host)?;
                }
            }
        }
        Ok(())
    }

    /// Does nothing unless the range is led here and has no check running.
    fn begin(&mut self, range: RangeId, cause: Cause) {
        let leader = self.replicas.get(range).filter(|replica| replica.is_leader());
        let Some(voters) = leader.and_then(Replica::descriptor).map(|range| Vec::from_iter(range.voters())) else {
            return;
        };
        if self.checks.rounds.len() >= ROUNDS_MAX || self.checks.rounds.contains_key(&range) {
            return;
        }
        let others = voters.iter().filter_map(|node| Some(self.introductions.addressed(*node)?.1));
        let incarnations = others.chain([self.introductions.incarnation()]).collect();
        let order = CheckOrder { leader: self.host.options.node, incarnations, is_urgent: cause == Cause::Request };
        self.replicas.wake(range, self.host);
        let Host { options, now, wall_ms, .. } = &*self.host;
        let Some(id) = self.replicas.change(range).and_then(|replica| digest::propose(replica, order)) else {
            return;
        };
        let report = CheckReport {
            id,
            leader: options.node,
            started_ms: *wall_ms,
            duration_ms: 0,
            size_bytes: 0,
            outcome: CheckOutcome::Running,
            findings: Vec::new(),
        };
        let voters = voters.into_iter().map(|node| (node, Heard { at: *now, reading: None })).collect();
        self.checks.rounds.insert(range, Round { report, cause, started_at: *now, voters });
    }

    /// Ends a check if no more answers are to be expected.
    fn conclude(&mut self, range: RangeId) {
        let is_awaited = |(node, heard): (&NodeId, &Heard)| {
            let is_there = self.peers.is_live(*node, self.host) && self.host.now.since(heard.at) < SILENT_AFTER;
            heard.reading.is_none() && is_there
        };
        let is_over = |_: &RangeId, round: &mut Round| !round.voters.iter().any(is_awaited);
        let Some((_, mut round)) = self.checks.rounds.extract_if(range..=range, is_over).next() else { return };
        round.judge(self.host.now);
        let CheckReport { outcome, findings, .. } = &round.report;
        let is_repaired = *outcome == CheckOutcome::Repairing;
        let shed = findings.iter().filter(|(_, finding)| is_repaired && finding.is_bad()).map(|(node, _)| *node);
        let check_again = is_repaired && round.cause != Cause::Repair;
        round.send(&CheckMessage::Verdict { shed: shed.collect(), check_again }, self.host);
        tell(&round.report, self.host);
        self.checks.reports.insert(range, round.report);
    }

    fn check_repaired(&mut self) {
        let is_due = |range: &RangeId, at: &mut Monotonic| {
            let leader = self.replicas.get(*range).filter(|replica| replica.is_leader());
            let is_followed = |leader: &Replica| {
                let mut voters = leader.descriptor().into_iter().flat_map(|range| &range.replicas);
                voters.all(|node| leader.is_followed_by(*node))
            };
            self.host.now >= *at && leader.is_none_or(is_followed)
        };
        let due: Vec<RangeId> = self.checks.repaired.extract_if(.., is_due).map(|(range, _)| range).collect();
        due.into_iter().for_each(|range| self.begin(range, Cause::Repair));
    }

    /// The routine: goes round the replicas once in `Options::check_interval`, and checks those that are led here, one at a time.
    fn check_next(&mut self) {
        let (Some(interval), now) = (self.host.options.check_interval, self.host.now) else { return };
        let count = self.replicas.len().clamp(1, u32::MAX as usize);
        let pause = interval / count as u32;
        let (last, due) = self.checks.routine.get_or_insert_with(|| {
            // From anywhere, so that a node that is often restarted comes to all of its ranges.
            let first = self.replicas.iter().nth(self.introductions.incarnation() as usize % count);
            (first.map_or(SYSTEM_RANGE, Replica::id), now + pause)
        });
        if now < *due || self.checks.rounds.values().any(|round| round.cause == Cause::Routine) {
            return;
        }
        let next = self.replicas.next_after(*last).or_else(|| self.replicas.next_after(RangeId(0)));
        let Some(range) = next.map(|replica| replica.id()) else { return };
        if range <= *last {
            self.checks.reports.retain(|range, _| self.replicas.contains(*range));
        }
        (*last, *due) = (range, now + pause);
        self.begin(range, Cause::Routine);
    }
}

impl Round {
    fn send(&self, message: &CheckMessage, host: &mut Host) {
        let id = self.report.id;
        host.out.messages.extend(self.voters.keys().map(|node| (*node, PeerMessage::Check(id, message.clone()))));
    }

    /// Completes the report.
    fn judge(&mut self, now: Monotonic) {
        let readings: Vec<_> = self.voters.iter().map(|(node, heard)| (*node, heard.reading)).collect();
        (self.report.outcome, self.report.findings) = judge(&readings);
        self.report.duration_ms = now.since(self.started_at).as_millis() as u64;
        for (_, reading) in readings {
            if let Some(Reading::Digest { size_bytes, .. }) = reading {
                self.report.size_bytes = self.report.size_bytes.max(size_bytes);
            }
        }
    }
}

/// Counts a check that has ended, and tells operators if it has found something.
fn tell(report: &CheckReport, host: &mut Host) {
    let (counter, advice) = match report.outcome {
        CheckOutcome::Running | CheckOutcome::Incomplete => return host.out.count("checks_incomplete"),
        CheckOutcome::Equal => return host.out.count("checks_equal"),
        CheckOutcome::Repairing => {
            ("checks_repairing", "Bad copies are fetched anew. Look at the disks and the memory of their machines")
        }
        CheckOutcome::Undecided => (
            "checks_undecided",
            "No copy is known to be right, so all stay as they are, and answers may be wrong. Keep all directories, start nodes \
             that are down and run `locus check`; or restore a backup",
        ),
    };
    let CheckId { range, index, .. } = report.id;
    host.out.count(counter);
    host.out.say(Level::Error, format!("{range} has failed its check at index {index}: {}. {advice}", report.detail()));
    for (node, _) in report.findings.iter().filter(|(_, finding)| finding.is_bad()) {
        host.note(EventKind::CheckFailed, Some(range), Some(*node));
    }
}
