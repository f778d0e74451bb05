//! The leader's path of a request: admission, latches, evaluation, proposal, answer.
//!
//! ```text
//!             ┌────────── woken ◄─────────┐
//!             ▼                           │
//!  admit ► Latching ► (evaluate) ► Parked ┘
//!                          │  └──► answered (nothing to replicate)
//!                          └────► (Computing) ► Proposed ► applied ► answered
//! ```
//!
//! Latches are held from evaluation to application, not while parked. All of this is volatile and ends with leadership.

use base::{Monotonic, RangeId, Span, Timestamp};
use bytes::Bytes;

use crate::{
    engine::Reader,
    error::{Error, Result},
    evaluate::{Access, Computed, EvaluateContext, Outcome, Token},
    job::{Finished, Priority},
    message::ResponseBody,
    oracle::SystemCommand,
    range::{
        apply::{Body, Proposal},
        closed::FollowerRead,
        leading::{Leading, Pending, Phase, Stage, Work},
        merge, panics,
        replica::Replica,
    },
    store::{
        Options,
        output::{Context, Target, Upcall},
    },
};

/// A proposal greater than this is refused: it must fit into one message of the transport.
const PROPOSAL_BYTES_MAX: usize = 48 << 20;

impl Replica {
    /// Whether this replica leads, knows all that was committed, and holds its lease; until when.
    pub fn leads_until(&self, now: Monotonic, options: &Options) -> Option<Monotonic> {
        let leading = self.leading.as_ref()?;
        let current = self.is_leader() && leading.term == self.term() && leading.phase != Phase::Electing;
        let current = current && !self.machine.is_shed();
        if current && options.faults.serve_after_lease {
            return Some(Monotonic(u64::MAX));
        }
        leading.lease.valid_until(options.node, self.descriptor()?, now, options.lease).filter(|_| current)
    }

    /// Whether requests may be evaluated; until when.
    pub fn serves_until(&self, now: Monotonic, options: &Options) -> Option<Monotonic> {
        self.leads_until(now, options)
            .filter(|_| self.leading.as_ref().is_some_and(|leading| leading.phase == Phase::Serving))
            .filter(|_| !self.is_frozen())
    }

    pub fn leading_since(&self) -> Option<Monotonic> {
        self.leading.as_ref().map(|leading| leading.since)
    }

    /// Returns true for a leader that has applied nothing of its term yet.
    pub fn is_electing(&self) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.phase == Phase::Electing)
    }

    /// Requests in any stage.
    pub fn requests_len(&self) -> usize {
        self.leading.as_ref().map_or(0, |leading| leading.requests.len())
    }

    /// Timestamps up to `low_water` may have been read through earlier leaders, none above it.
    pub fn set_low_water(&mut self, term: u64, low_water: Timestamp, cx: &mut Context<'_>) -> Result<()> {
        let awaits_it = |leading: &&mut Leading| leading.term == term && leading.phase == Phase::AwaitingLowWater;
        let Some(leading) = self.leading.as_mut().filter(awaits_it) else { return Ok(()) };
        leading.phase = Phase::Serving;
        self.evaluator.lead(low_water, cx.now);
        self.heritage.accept(leading.previous_term..term, &mut *self.evaluator, cx);
        cx.out.upcalls.push_back(Upcall::Serving(self.id));
        self.resume(cx)
    }

    /// A request of a client.
    pub fn evaluate(
        &mut self,
        target: Target,
        deadline: Monotonic,
        epoch: u64,
        command: Bytes,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let not_leader = ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false };
        let (Some(valid_until), Some(state)) = (self.serves_until(cx.now, cx.options), self.machine.state()) else {
            cx.out.reply(target, not_leader, None);
            return Ok(());
        };
        let accesses = match panics::refusing(|| self.evaluator.access(&command)) {
            Ok(accesses) => accesses,
            Err(error) => return refuse(target, error, cx),
        };
        let covered = accesses.iter().all(|access| state.descriptor.span.covers(&access.span));
        if epoch != state.descriptor.epoch || !covered {
            cx.out.range_changed(target, union(&accesses));
            return Ok(());
        }
        let Some(leading) = &mut self.leading else { return Ok(()) };
        if leading.waiting() >= cx.options.parked_max || leading.proposed >= cx.options.proposals_max {
            cx.out.count("requests_overloaded");
            cx.out.reply(target, ResponseBody::Overloaded(format!("{} has too many requests", self.id)), None);
            return Ok(());
        }
        cx.out.count("requests_evaluated");
        self.closing.note_use(cx.now);
        leading.load.note(&accesses);
        let token = leading.token();
        let free = leading.latches.is_free(&accesses);
        let pending = Pending { target, deadline, work: Work::Command(command), accesses, stage: Stage::Latching };
        if free {
            // Needs no place in the queue unless it proposes something.
            self.execute(token, pending, false, valid_until, cx)?;
        } else {
            leading.latches.acquire(token, pending.accesses.clone());
            leading.insert(token, pending);
        }
        self.resume(cx)
    }

    /// See [`Evaluate::read_at`](crate::Evaluate::read_at).
    pub fn read_at(&self, command: &Bytes, timestamp: Timestamp) -> Result<Bytes> {
        panics::refusing(|| self.evaluator.read_at(command, timestamp))
    }

    /// A request that reads the past: answered here if this replica leads, or if all that it asks for is closed and applied.
    pub fn read_closed(
        &mut self,
        target: Target,
        deadline: Monotonic,
        epoch: u64,
        command: Bytes,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        if self.serves_until(cx.now, cx.options).is_some() {
            return self.evaluate(target, deadline, epoch, command, cx);
        }
        let ask_leader = ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false };
        let Some(state) = self.machine.state().filter(|_| self.restore.is_none() && !self.machine.is_shed()) else {
            cx.out.reply(target, ask_leader, None);
            return Ok(());
        };
        self.closing.read(FollowerRead { target, epoch, command, ask_leader }, state, &*self.evaluator, cx)
    }

    /// Splits the range at `key`; answered when applied. The caller has checked that the key lies inside. A border that somebody
    /// has asked for is pinned.
    pub fn split_at(&mut self, target: Target, key: Bytes, child: RangeId, cx: &mut Context<'_>) -> Result<bool> {
        let Some(span) = self.descriptor().map(|descriptor| descriptor.span.clone()) else { return Ok(false) };
        let Some(leading) = &mut self.leading else { return Ok(false) };
        leading.queue_exclusive(target, Work::Split { key, child, is_pinned: target != Target::Nobody }, span);
        self.resume(cx)?;
        Ok(true)
    }

    /// Proposes a command of the system range. False when it was dropped.
    pub fn propose_system(&mut self, target: Target, command: SystemCommand, cx: &mut Context<'_>) -> bool {
        let Some(leading) = &mut self.leading else { return false };
        let token = leading.token();
        let pending = Pending {
            target,
            deadline: Monotonic(u64::MAX),
            work: Work::System(command.clone()),
            accesses: Vec::new(),
            stage: Stage::Latching,
        };
        self.propose(token, pending, Body::System(command), Bytes::new(), cx).is_none()
    }

    /// Evaluates whatever can be, until nothing more can.
    pub(super) fn resume(&mut self, cx: &mut Context<'_>) -> Result<()> {
        loop {
            let woken = self.evaluator.take_woken();
            let Some(leading) = &mut self.leading else { return Ok(()) };
            for token in woken {
                leading.wake(token);
            }
            let Some(token) = leading.runnable.pop_front() else { return Ok(()) };
            if let Some(pending) = leading.remove(token) {
                self.run(token, pending, cx)?;
            }
        }
    }

    /// The request holds its latches; its turn has come. The world may have changed while it waited.
    fn run(&mut self, token: Token, pending: Pending, cx: &mut Context<'_>) -> Result<()> {
        let valid_until = self.serves_until(cx.now, cx.options);
        let covered = self
            .descriptor()
            .is_some_and(|descriptor| pending.accesses.iter().all(|access| descriptor.span.covers(&access.span)));
        let (Some(valid_until), true) = (valid_until, covered) else {
            self.evaluator.cancel(token);
            if covered {
                let body = ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false };
                cx.out.reply(pending.target, body, None);
            } else {
                cx.out.range_changed(pending.target, union(&pending.accesses));
            }
            self.release(token);
            return Ok(());
        };
        match &pending.work {
            Work::Command(_) => self.execute(token, pending, true, valid_until, cx),
            Work::Split { key, child, is_pinned } => {
                let body = match is_pinned {
                    true => Body::Split { key: key.clone(), child: *child },
                    false => Body::LooseSplit { key: key.clone(), child: *child },
                };
                if self.prepare_split(key, cx)? {
                    self.propose(token, pending, body, Bytes::new(), cx);
                } else {
                    let body = ResponseBody::Overloaded(format!("{} takes no split now", self.id));
                    cx.out.reply(pending.target, body, None);
                    self.release(token);
                }
                Ok(())
            }
            Work::Change { change, epoch } => {
                if self.descriptor().is_some_and(|descriptor| descriptor.epoch == *epoch) {
                    let body = Body::Change(*change);
                    self.propose(token, pending, body, Bytes::new(), cx);
                } else {
                    self.release(token);
                }
                Ok(())
            }
            &Work::Border { border, epoch } => {
                merge::run_border(self, token, pending, (border, epoch), cx);
                Ok(())
            }
            Work::Absorb(_) => merge::run_absorption(self, token, pending, cx),
            Work::System(command) => {
                let body = Body::System(command.clone());
                self.propose(token, pending, body, Bytes::new(), cx);
                Ok(())
            }
        }
    }

    /// Proposes what the right part must hold of its own, to be applied just before the split. The latches keep everybody else
    /// out; should the split come to nothing, these writes do no harm. False: it is not possible now.
    fn prepare_split(&mut self, key: &Bytes, cx: &mut Context<'_>) -> Result<bool> {
        let (Some(state), Some(leading)) = (self.machine.state(), &mut self.leading) else { return Ok(false) };
        let batch = self.evaluator.before_split(key, &state.descriptor, &**cx.engine)?;
        if batch.is_empty() {
            return Ok(true);
        }
        let (proposer, id, epoch) = (cx.options.node, leading.token(), state.descriptor.epoch);
        let proposal = Proposal { proposer, id, epoch, body: Body::Write(batch) };
        Ok(self.raft.propose(&proposal.body, proposal.encode()?).is_ok())
    }

    fn execute(
        &mut self,
        token: Token,
        pending: Pending,
        latched: bool,
        valid_until: Monotonic,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let (Some(state), Work::Command(command)) = (self.machine.state(), &pending.work) else { return Ok(()) };
        let context = EvaluateContext { now: cx.now, descriptor: &state.descriptor };
        let reader: &dyn Reader = &**cx.engine;
        let Some(outcome) = panics::attempt(|| self.evaluator.evaluate(token, command, context, reader)) else {
            self.release(token);
            cx.out.count("evaluations_panicked");
            self.begin_anew(cx);
            return refuse(pending.target, panics::refusal(), cx);
        };
        if !latched
            && matches!(outcome, Ok(Outcome::Propose { .. } | Outcome::Compute(_)))
            && let Some(leading) = &mut self.leading
        {
            let granted = leading.latches.acquire(token, pending.accesses.clone());
            assert!(granted, "the latches were free");
        }
        self.conclude(token, pending, outcome, valid_until, cx)
    }

    /// Drops the state of the evaluator, after a panic or a merge. Until there is a new low-water mark nothing is served.
    pub(super) fn begin_anew(&mut self, cx: &mut Context<'_>) {
        self.evaluator.unlead();
        let hint = self.leader_hint();
        let Some(leading) = &mut self.leading else { return };
        leading.phase = Phase::AwaitingLowWater;
        // Nobody would wake them any more.
        for target in leading.take_parked() {
            cx.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
        }
        cx.out.upcalls.push_back(Upcall::NeedLowWater(self.id));
    }

    /// Goes on with a request whose job has ended, unless it was given up meanwhile.
    pub fn computed(
        &mut self,
        (term, token): (u64, Token),
        result: std::result::Result<Computed, ResponseBody>,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let leading = self.leading.as_mut().filter(|leading| leading.term == term);
        let Some(pending) = leading.and_then(|leading| leading.remove(token)) else { return Ok(()) };
        match (result, self.serves_until(cx.now, cx.options)) {
            (Ok(computed), Some(valid_until)) => {
                let outcome = self.evaluator.computed(token, computed);
                self.conclude(token, pending, outcome, valid_until, cx)?;
            }
            (result, _) => {
                self.evaluator.cancel(token);
                self.release(token);
                let not_leader = ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false };
                cx.out.reply(pending.target, result.err().unwrap_or(not_leader), None);
            }
        }
        self.resume(cx)
    }

    /// Carries out what came of an evaluation.
    fn conclude(
        &mut self,
        token: Token,
        mut pending: Pending,
        outcome: Result<Outcome>,
        valid_until: Monotonic,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let is_brief = matches!(outcome, Ok(Outcome::BriefRead(_)));
        match outcome {
            Ok(Outcome::Compute(work)) => {
                let (range, term, view) = (self.id, self.term(), cx.engine.snapshot());
                cx.out.job(Priority::High, move || {
                    let result = match panics::refusing(|| work(&*view)) {
                        Ok(computed) => Ok(computed),
                        Err(error) => Err(refusal(error)?),
                    };
                    Ok(Finished::Computed { range, term, token, result })
                });
                pending.stage = Stage::Computing;
                if let Some(leading) = &mut self.leading {
                    leading.insert(token, pending);
                }
            }
            Ok(Outcome::Reply(reply)) => {
                self.heat.read();
                cx.out.reply(pending.target, ResponseBody::Evaluated { reply, replicated: false }, Some(valid_until));
                self.release(token);
            }
            Ok(Outcome::Read(work) | Outcome::BriefRead(work)) => {
                self.heat.read();
                cx.out.read(pending.target, cx.engine.snapshot(), work, is_brief);
                self.release(token);
            }
            Ok(Outcome::Propose { batch, reply }) => {
                self.heat.write();
                let is_proposed = self.propose(token, pending, Body::Write(batch), reply, cx).is_none();
                if is_proposed && self.evaluator.may_linger(token) {
                    self.raft.linger(cx);
                }
            }
            Ok(Outcome::Blocked) => {
                self.release(token);
                pending.stage = Stage::Parked;
                if let Some(leading) = &mut self.leading {
                    leading.insert(token, pending);
                }
            }
            Err(error) => {
                self.evaluator.cancel(token);
                self.release(token);
                return refuse(pending.target, error, cx);
            }
        }
        Ok(())
    }

    pub(super) fn release(&mut self, token: Token) {
        if let Some(leading) = &mut self.leading {
            leading.release(token);
        }
    }

    /// Hands a body to Raft. Returns the target (answered already) when that was not possible.
    pub(super) fn propose(
        &mut self,
        token: Token,
        mut pending: Pending,
        body: Body,
        reply: Bytes,
        cx: &mut Context<'_>,
    ) -> Option<Target> {
        let epoch = self.descriptor().map_or(0, |descriptor| descriptor.epoch);
        let proposal = Proposal { proposer: cx.options.node, id: token, epoch, body };
        let failure = match proposal.encode() {
            Err(error) => ResponseBody::Refused(error.to_string()),
            Ok(data) if data.len() > PROPOSAL_BYTES_MAX => ResponseBody::TooLarge(format!(
                "a write of {} bytes, where {PROPOSAL_BYTES_MAX} are possible",
                data.len()
            )),
            Ok(data) => match self.raft.propose(&proposal.body, data) {
                Ok(()) => {
                    cx.out.count("proposals");
                    if cx.options.faults.ack_before_quorum && matches!(pending.work, Work::Command(_)) {
                        let body = ResponseBody::Evaluated { reply: reply.clone(), replicated: true };
                        cx.out.reply(pending.target, body, None);
                    }
                    pending.stage = Stage::Proposed { reply };
                    if let Some(leading) = &mut self.leading {
                        leading.insert(token, pending);
                    }
                    return None;
                }
                Err(_) if self.raft.is_transferring() || !self.is_leader() => {
                    ResponseBody::NotLeader { hint: self.leader_hint(), maybe_applied: false }
                }
                Err(error) => ResponseBody::Overloaded(error.to_string()),
            },
        };
        if matches!(pending.work, Work::Command(_)) {
            self.evaluator.finished(token, false);
        }
        self.release(token);
        cx.out.reply(pending.target, failure, None);
        Some(pending.target)
    }

    /// The entry of a command was applied, or rejected because the range is another now.
    pub(super) fn end_command(&mut self, token: Token, rejected: Option<Span>, cx: &mut Context<'_>) -> Result<()> {
        let Some(pending) = self.leading.as_mut().and_then(|leading| leading.remove(token)) else { return Ok(()) };
        self.release(token);
        if matches!(pending.work, Work::Command(_)) {
            self.evaluator.finished(token, rejected.is_none());
        }
        match (rejected, pending.stage) {
            (Some(_), _) => cx.out.range_changed(pending.target, union(&pending.accesses)),
            (None, Stage::Proposed { reply }) => {
                cx.out.reply(pending.target, ResponseBody::Evaluated { reply, replicated: true }, None);
            }
            (None, _) => {}
        }
        self.resume(cx)
    }

    /// Whether the token names a split, a change or a command of the system range.
    pub(super) fn is_internal(&self, token: Token) -> bool {
        let pending = self.leading.as_ref().and_then(|leading| leading.requests.get(&token));
        pending.is_some_and(|pending| !matches!(pending.work, Work::Command(_)))
    }

    /// Ends a split, a change or a command of the system range; who waits for it.
    pub(super) fn end_internal(&mut self, token: Token, _cx: &mut Context<'_>) -> Option<Target> {
        let pending = self.leading.as_mut()?.remove(token)?;
        self.release(token);
        Some(pending.target)
    }

    /// Leadership is over. What was proposed may still be applied by the next leader; the rest was never executed.
    pub(super) fn unlead(&mut self, cx: &mut Context<'_>) {
        let Some(leading) = self.leading.take() else { return };
        let hint = self.leader_hint();
        for (token, pending) in leading.requests {
            let maybe_applied = matches!(pending.stage, Stage::Proposed { .. });
            if maybe_applied && matches!(pending.work, Work::Command(_)) {
                self.evaluator.finished(token, false);
            }
            cx.out.reply(pending.target, ResponseBody::NotLeader { hint, maybe_applied }, None);
        }
        if leading.phase == Phase::Serving {
            self.evaluator.unlead();
        }
        // Whoever was woken by that is gone already.
        self.evaluator.take_woken();
    }

    pub(super) fn tick_leader(&mut self, cx: &mut Context<'_>) -> Result<()> {
        let Some(leading) = &mut self.leading else { return Ok(()) };
        if leading.lease.is_forfeited() && !self.raft.is_transferring() {
            return self.step_down(cx);
        }
        if leading.phase != Phase::Serving {
            return Ok(());
        }
        // Nobody can renew a lock in a frozen range, so none expires there.
        if !self.is_frozen() {
            self.evaluator.tick(cx.now);
        }
        self.expire(cx);
        self.resume(cx)
    }

    fn expire(&mut self, cx: &mut Context<'_>) {
        while let Some(leading) = &mut self.leading
            && let Some((_, token)) = leading.deadlines.first().copied().filter(|(deadline, _)| *deadline <= cx.now)
            && let Some(mut pending) = leading.remove(token)
        {
            let maybe_applied = matches!(pending.stage, Stage::Proposed { .. });
            cx.out.reply(pending.target, ResponseBody::Timeout { maybe_applied }, None);
            if maybe_applied {
                (pending.target, pending.deadline) = (Target::Nobody, Monotonic(u64::MAX));
                leading.insert(token, pending);
            } else {
                leading.release(token);
                self.evaluator.cancel(token);
            }
        }
    }

    /// The client is gone: nobody waits for its requests any more.
    pub fn client_gone(&mut self, gone: crate::message::ClientId, cx: &mut Context<'_>) -> Result<()> {
        let Some(leading) = &mut self.leading else { return Ok(()) };
        let tokens: Vec<Token> = leading
            .requests
            .iter()
            .filter(|(_, pending)| pending.target.request().is_some_and(|(client, _)| client == gone))
            .map(|(token, _)| *token)
            .collect();
        for token in tokens {
            let Some(leading) = &mut self.leading else { break };
            let Some(mut pending) = leading.remove(token) else { continue };
            if matches!(pending.stage, Stage::Proposed { .. }) || !matches!(pending.work, Work::Command(_)) {
                pending.target = Target::Nobody;
                leading.insert(token, pending);
            } else {
                leading.release(token);
                self.evaluator.cancel(token);
            }
        }
        self.resume(cx)
    }
}

pub(crate) fn refuse(target: Target, error: Error, cx: &mut Context<'_>) -> Result<()> {
    cx.out.reply(target, refusal(error)?, None);
    Ok(())
}

/// The answer to a command that an error has ended. What is corrupt stops the node.
pub(crate) fn refusal(error: Error) -> Result<ResponseBody> {
    match error {
        Error::Corrupt(_) | Error::Damaged(_) => Err(error),
        Error::Refused(reason) => Ok(ResponseBody::Refused(reason)),
        Error::Overloaded(reason) => Ok(ResponseBody::Overloaded(reason)),
        other => Ok(ResponseBody::Refused(other.to_string())),
    }
}

/// The least span that holds all of them.
pub fn union(accesses: &[Access]) -> Span {
    accesses.iter().map(|access| access.span.clone()).reduce(|all, span| all.hull(&span)).unwrap_or_else(Span::all)
}
