//! One request on its way to whoever leads its range.

use std::{
    future::poll_fn,
    ops::ControlFlow::{self, Break, Continue},
    task::Poll,
    time::Duration,
};

use base::{BoxFuture, Monotonic, NodeId, RangeId, Runtime};
use futures::FutureExt;
use smallvec::SmallVec;

use super::{CallError, Inner};
use crate::{
    error::{Error, Result},
    message::{RequestBody, ResponseBody},
    range::Descriptor,
};

/// After so many times `hedge_after` without a word about a leader among the replicas, the map is asked whether the range has
/// moved. Two may pass while a request waits for a lock.
const LOST_AFTER_HEDGES: u32 = 3;

type Nodes = SmallVec<[NodeId; 5]>;

/// Pauses between attempts: exponential, with jitter.
#[derive(Default)]
pub struct Backoff {
    attempts: u32,
}

impl Backoff {
    const FIRST: Duration = Duration::from_millis(4);
    const LAST: Duration = Duration::from_millis(64);

    pub fn next(&mut self, runtime: &dyn Runtime) -> Duration {
        let full = Self::LAST.min(Self::FIRST * (1 << self.attempts.min(8)));
        self.attempts += 1;
        // Half of it for sure, the rest at random, so that those who failed together do not return together.
        let permille = (runtime.random_u64() % 500) as u32;
        full / 2 + full * permille / 1000
    }
}

/// Sends a request to the presumed leader and follows the hints; asks another replica as well when one stays silent, without
/// giving the first up (a request that waits for a lock is silent, too).
pub struct Chase<'a> {
    router: &'a Inner,
    range: RangeId,
    /// What the router believes of the range; `None`: it may lie on any node.
    descriptor: Option<&'a Descriptor>,
    replicas: Nodes,
    /// When the chase began, a replica last named another as the leader, or the map was last asked.
    guided_at: Monotonic,
    lookup: Option<BoxFuture<'a, Option<Vec<Descriptor>>>>,
    body: RequestBody,
    deadline: Monotonic,
    in_flight: SmallVec<[Flight<'a>; 1]>,
    /// The node that was asked last, until the chase has its answer.
    unanswered: Option<NodeId>,
    /// The replica that is tried when there is no hint: an index into `replicas`.
    turn: usize,
    /// Hints followed without a pause in between.
    redirects: usize,
    backoff: Backoff,
    maybe_applied: bool,
    /// Why the last attempt has failed, if one has.
    reason: Option<String>,
}

struct Flight<'a> {
    node: NodeId,
    sent_at: Monotonic,
    answer: BoxFuture<'a, std::result::Result<ResponseBody, CallError>>,
}

/// What to do next.
enum Next {
    /// Send to this node now.
    Send(NodeId),
    /// Send to the next replica in turn after a pause.
    Pause(Duration),
}

enum Woken {
    Answer(NodeId, std::result::Result<ResponseBody, CallError>),
    /// The map has these in the place of the descriptor.
    Moved(Vec<Descriptor>),
    Timer,
}

impl<'a> Chase<'a> {
    pub fn new(
        router: &'a Inner,
        range: RangeId,
        descriptor: Option<&'a Descriptor>,
        body: RequestBody,
        deadline: Monotonic,
    ) -> Chase<'a> {
        Chase {
            router,
            range,
            descriptor,
            replicas: descriptor.map_or_else(|| all_nodes(router), |descriptor| descriptor.voters().collect()),
            guided_at: router.runtime.now(),
            lookup: None,
            body,
            deadline,
            in_flight: SmallVec::new(),
            unanswered: None,
            turn: 0,
            redirects: 0,
            backoff: Backoff::default(),
            maybe_applied: false,
            reason: None,
        }
    }

    pub async fn run(mut self) -> Result<ResponseBody> {
        let result = self.pursue().await;
        if !matches!(result, Err(Error::Unavailable { .. })) {
            self.unanswered = None;
        }
        result
    }

    async fn pursue(&mut self) -> Result<ResponseBody> {
        let mut next = match self.first_choice() {
            Some(node) => Next::Send(node),
            None => return Err(Error::Refused("the range has no replicas".into())),
        };
        loop {
            let wait = match next {
                Next::Send(node) => {
                    self.send(node);
                    self.router.options.hedge_after
                }
                Next::Pause(pause) => pause,
            };
            let left = self.deadline.since(self.router.runtime.now());
            if left.is_zero() {
                return Err(self.give_up());
            }
            self.reorient();
            next = match self.wait(wait.min(left)).await {
                Woken::Answer(node, answer) => match self.judge(node, answer) {
                    Continue(next) => next,
                    Break(verdict) => return verdict,
                },
                Woken::Moved(current) => return Ok(ResponseBody::RangeChanged(current)),
                Woken::Timer => match self.next_in_turn() {
                    Some(node) => Next::Send(node),
                    None => Next::Pause(self.router.options.hedge_after),
                },
            };
        }
    }

    /// The presumed leader, or any replica. A node that has hung in another chase is asked only when a hint leads to it: else each
    /// of its ranges would cost `hedge_after` once more.
    fn first_choice(&self) -> Option<NodeId> {
        let cache = self.router.cache.lock();
        let mut choices = cache.leader(self.range).into_iter().chain(self.replicas.iter().copied());
        choices.find(|node| !cache.is_silent(*node)).or(self.replicas.first().copied())
    }

    /// None of the replicas may be left, and nodes that are gone tell nothing.
    fn reorient(&mut self) {
        let now = self.router.runtime.now();
        if now.since(self.guided_at) < self.router.options.hedge_after * LOST_AFTER_HEDGES || self.lookup.is_some() {
            return;
        }
        self.guided_at = now;
        match self.descriptor {
            Some(descriptor) => self.lookup = Some(self.router.successors(descriptor, self.deadline)),
            None => self.replicas = all_nodes(self.router),
        }
    }

    fn send(&mut self, node: NodeId) {
        let now = self.router.runtime.now();
        let timeout = self.deadline.since(now);
        // With no time left nothing is sent; `run` gives up right after.
        if !timeout.is_zero() && !self.is_in_flight(node) {
            let answer = self.router.client.call(node, self.body.clone(), timeout);
            self.in_flight.push(Flight { node, sent_at: now, answer });
            self.unanswered = Some(node);
            self.turn = self.replicas.iter().position(|replica| *replica == node).map_or(self.turn, |at| at + 1);
        }
    }

    /// Whether the node has the request, as far as one can believe: a network may have swallowed it. So after a while it is
    /// sent once more, but the first copy is not given up: it may wait in a queue and must not lose its place.
    fn is_in_flight(&self, node: NodeId) -> bool {
        let (now, believed) = (self.router.runtime.now(), self.router.options.resend_after);
        self.in_flight.iter().any(|flight| flight.node == node && now.since(flight.sent_at) < believed)
    }

    /// The next answer, or the end of the pause. The timer is made only when there is something to wait for.
    async fn wait(&mut self, pause: Duration) -> Woken {
        let mut timer: Option<BoxFuture<'static, ()>> = None;
        let (in_flight, lookup, runtime) = (&mut self.in_flight, &mut self.lookup, &self.router.runtime);
        poll_fn(|cx| {
            for i in 0..in_flight.len() {
                if let Poll::Ready(answer) = in_flight[i].answer.poll_unpin(cx) {
                    return Poll::Ready(Woken::Answer(in_flight.remove(i).node, answer));
                }
            }
            if let Some(Poll::Ready(found)) = lookup.as_mut().map(|lookup| lookup.poll_unpin(cx)) {
                *lookup = None;
                if let Some(current) = found {
                    return Poll::Ready(Woken::Moved(current));
                }
            }
            timer.get_or_insert_with(|| runtime.sleep(pause)).poll_unpin(cx).map(|()| Woken::Timer)
        })
        .await
    }

    /// What follows from an answer: the next step, or the end of the chase.
    fn judge(
        &mut self,
        node: NodeId,
        answer: std::result::Result<ResponseBody, CallError>,
    ) -> ControlFlow<Result<ResponseBody>, Next> {
        if answer.is_ok() {
            self.router.cache.lock().set_silent(node, false);
        }
        match answer {
            Ok(ResponseBody::NotLeader { hint, maybe_applied }) => {
                self.maybe_applied |= maybe_applied;
                self.reason = Some(format!("{node} does not lead {}", self.range));
                self.router.cache.lock().set_leader(self.range, hint);
                let hint = hint.filter(|hint| *hint != node && self.replicas.contains(hint));
                if hint.is_some() && self.descriptor.is_some() {
                    self.guided_at = self.router.runtime.now();
                }
                Continue(self.follow(hint))
            }
            Ok(ResponseBody::Timeout { maybe_applied }) => {
                self.maybe_applied |= maybe_applied;
                self.reason = Some(format!("{node} could not finish in time"));
                Continue(self.follow(None))
            }
            Ok(ResponseBody::Overloaded(what)) if !self.is_ambiguous() => Break(Err(Error::Overloaded(what))),
            Ok(ResponseBody::Overloaded(what)) => {
                self.reason = Some(format!("{node} is overloaded: {what}"));
                Continue(self.follow(None))
            }
            Ok(ResponseBody::Refused(what)) => Break(Err(Error::Refused(what))),
            Ok(ResponseBody::TooLarge(what)) => Break(Err(Error::TooLarge(what))),
            Ok(ResponseBody::RangeChanged(current)) => {
                if !current.iter().any(|range| range.id == self.range && range.is_voter(node)) {
                    self.distrust(node);
                }
                Break(Ok(ResponseBody::RangeChanged(current)))
            }
            // It says nothing about who leads the range.
            Ok(ResponseBody::NoStamp) => Break(Ok(ResponseBody::NoStamp)),
            Ok(body) => {
                let mut cache = self.router.cache.lock();
                cache.set_leader(self.range, Some(node));
                for flight in self.in_flight.iter().filter(|flight| flight.node != node) {
                    cache.set_silent(flight.node, true);
                }
                Break(Ok(body))
            }
            Err(error) => {
                self.maybe_applied |= matches!(error, CallError::Lost(_));
                self.distrust(node);
                self.reason = Some(format!("{node}: {error}"));
                Continue(self.follow(None))
            }
        }
    }

    /// Drops the belief that this node leads.
    fn distrust(&self, node: NodeId) {
        let mut cache = self.router.cache.lock();
        if cache.leader(self.range) == Some(node) {
            cache.set_leader(self.range, None);
        }
    }

    /// Whether an earlier attempt may have been executed, or may still be.
    fn is_ambiguous(&self) -> bool {
        self.maybe_applied || !self.in_flight.is_empty()
    }

    /// Goes where the hint says; or on to the next replica, after a pause when all had their turn.
    fn follow(&mut self, hint: Option<NodeId>) -> Next {
        self.redirects += 1;
        let round = self.redirects > self.replicas.len();
        let node = match hint.filter(|hint| !self.is_in_flight(*hint)) {
            Some(hint) => Some(hint),
            // The one that is hinted at has the request already: give it time.
            None if hint.is_some() => return Next::Pause(self.router.options.hedge_after),
            None => self.next_in_turn(),
        };
        match node {
            Some(node) if !round => Next::Send(node),
            _ => {
                self.redirects = 0;
                Next::Pause(self.backoff.next(&*self.router.runtime))
            }
        }
    }

    /// The next replica that does not have the request; the one that is presumed to lead comes first.
    fn next_in_turn(&mut self) -> Option<NodeId> {
        let leader = self.router.cache.lock().leader(self.range);
        if let Some(leader) = leader.filter(|leader| self.redirects == 0 && !self.is_in_flight(*leader)) {
            return Some(leader);
        }
        for _ in 0..self.replicas.len() {
            let node = self.replicas[self.turn % self.replicas.len()];
            self.turn += 1;
            if !self.is_in_flight(node) {
                return Some(node);
            }
        }
        None
    }

    fn give_up(&self) -> Error {
        Error::Unavailable {
            reason: self.reason.clone().unwrap_or_else(|| "no answer".into()),
            maybe_applied: self.is_ambiguous(),
        }
    }
}

/// A chase that is cancelled or gives up leaves its place to the next one, which begins with the following replica and, once all
/// had their turn, with the map. Else callers who are less patient than `hedge_after` would ask a dead node for ever.
impl Drop for Chase<'_> {
    fn drop(&mut self) {
        let Some(silent) = self.unanswered else { return };
        let mut cache = self.router.cache.lock();
        if cache.leader(self.range).is_some_and(|leader| leader != silent) {
            return;
        }
        let following = self.replicas.iter().skip_while(|replica| **replica != silent).nth(1);
        cache.set_leader(self.range, following.or(self.replicas.first()).copied());
        if following.is_none() && self.descriptor.is_some() {
            cache.remove(self.range);
        }
    }
}

fn all_nodes(router: &Inner) -> Nodes {
    router.known_nodes().keys().copied().collect()
}
