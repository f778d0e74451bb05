//! The client side of the cluster: finds the leader of a range, retries, heals its beliefs, and shares timestamps.
//!
//! Runs in gateways, over any [`NodeClient`]: connections, calls within one process, the simulated network. Deterministic
//! given its [`Runtime`].
//!
//! Everything cached here (descriptors, leaders) is a belief: nodes answer `RangeChanged` or `NotLeader` to wrong ones.

mod cache;
mod chase;
mod checks;
pub mod spares;
mod stamps;

#[cfg(test)]
mod router_test;

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use base::{BoxFuture, Monotonic, NodeId, RangeId, Runtime, Span, Timestamp};
use bytes::Bytes;
use futures::future::join_all;
use parking_lot::Mutex;

use crate::{
    check::CheckReport,
    cluster::{Cluster, Evaluated, FenceOp, NodeStatus, RangeStatus, Route, Stamp},
    error::{Error, Result},
    members::{MemberChange, Members},
    message::{RequestBody, ResponseBody},
    placement::Move,
    policy::Policies,
    range::{Descriptor, SYSTEM_RANGE},
    version::Version,
};

use cache::RangeCache;
use chase::{Backoff, Chase};
use stamps::Stamps;

/// How long views over all nodes wait for one of them.
const VIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// Descriptors asked for in one lookup: scans walk on to the next range.
const LOOKUP_RANGES: u32 = 16;

/// Sends one request to one node.
pub trait NodeClient: Send + Sync + 'static {
    /// The answer, or why there is none. Completes within about `timeout`, which travels with the request.
    fn call(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> BoxFuture<'_, std::result::Result<ResponseBody, CallError>>;

    /// The members with their addresses, once a node has told them; until then [`RouterOptions::nodes`] count.
    fn nodes(&self) -> Option<Arc<BTreeMap<NodeId, String>>> {
        None
    }

    /// The active version of the cluster, as far as a node has told it.
    fn version(&self) -> Version {
        Version::FIRST
    }
}

/// Why a call has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The node never got the request.
    #[error("not sent: {0}")]
    Unsent(String),
    /// The node may have got it.
    #[error("no answer: {0}")]
    Lost(String),
}

#[derive(Clone, Debug)]
pub struct RouterOptions {
    /// The nodes to begin with, and their addresses (for people; the client knows how to reach them).
    pub nodes: Arc<BTreeMap<NodeId, String>>,
    /// After so long without an answer the request is sent to another replica as well: its node may hang. Commands are
    /// idempotent, so a second execution does no harm.
    pub hedge_after: Duration,
    /// After so long without an answer the request is sent to the same node once more: it may have been swallowed.
    pub resend_after: Duration,
    /// Ranges kept in the cache.
    pub cached_ranges_max: usize,
    /// The node that is asked first for what any replica may answer; `None`: each in turn.
    pub nearest: Option<NodeId>,
    /// The node that runs in this process.
    pub own: Option<NodeId>,
}

impl RouterOptions {
    pub fn new(nodes: BTreeMap<NodeId, String>) -> RouterOptions {
        RouterOptions {
            nodes: Arc::new(nodes),
            hedge_after: Duration::from_millis(400),
            resend_after: Duration::from_secs(2),
            cached_ranges_max: 100_000,
            nearest: None,
            own: None,
        }
    }

    /// For SQL in the process of the node at `address`.
    pub fn within(node: NodeId, address: String) -> RouterOptions {
        RouterOptions { nearest: Some(node), own: Some(node), ..RouterOptions::new([(node, address)].into()) }
    }
}

/// A handle; clones share everything.
#[derive(Clone)]
pub struct Router {
    inner: Arc<Inner>,
}

struct Inner {
    client: Arc<dyn NodeClient>,
    runtime: Arc<dyn Runtime>,
    options: RouterOptions,
    cache: Mutex<RangeCache>,
    stamps: Mutex<Stamps>,
}

impl Router {
    pub fn new(client: Arc<dyn NodeClient>, runtime: Arc<dyn Runtime>, options: RouterOptions) -> Router {
        let cache = Mutex::new(RangeCache::new(options.cached_ranges_max));
        Router { inner: Arc::new(Inner { client, runtime, options, cache, stamps: Mutex::default() }) }
    }

    /// The members of the cluster, after a change if one is given.
    pub async fn members(&self, change: Option<MemberChange>, deadline: Monotonic) -> Result<Members> {
        match self.inner.ask_system(RequestBody::Members { change }, deadline).await? {
            ResponseBody::Members(members) => Ok(members),
            other => Err(unexpected(&other)),
        }
    }

    /// Has the leader of a range begin a move. Placement takes over from there, and may undo it.
    pub async fn begin_move(&self, order: Move, deadline: Monotonic) -> Result<()> {
        match self.inner.ask_any(order.range, RequestBody::Move(order), deadline).await? {
            ResponseBody::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }
}

impl Inner {
    fn known_nodes(&self) -> Arc<BTreeMap<NodeId, String>> {
        self.client.nodes().unwrap_or_else(|| self.options.nodes.clone())
    }

    /// Has the leader of a range answer `body`.
    async fn ask(&self, range: &Descriptor, body: RequestBody, deadline: Monotonic) -> Result<ResponseBody> {
        Chase::new(self, range.id, Some(range), body, deadline).run().await
    }

    /// The same for a range that may lie on any node.
    async fn ask_any(&self, range: RangeId, body: RequestBody, deadline: Monotonic) -> Result<ResponseBody> {
        Chase::new(self, range, None, body, deadline).run().await
    }

    async fn ask_system(&self, body: RequestBody, deadline: Monotonic) -> Result<ResponseBody> {
        self.ask_any(SYSTEM_RANGE, body, deadline).await
    }

    /// What the map has in the place of `stale`, once that is newer. Boxed, as a chase calls it and it chases.
    fn successors<'a>(&'a self, stale: &'a Descriptor, deadline: Monotonic) -> BoxFuture<'a, Option<Vec<Descriptor>>> {
        Box::pin(async move {
            let mut found = self.look_up(&stale.span.start, LOOKUP_RANGES, deadline).await.ok()?;
            found.retain(|range| range.epoch > stale.epoch && range.span.overlaps(&stale.span));
            (!found.is_empty()).then_some(found)
        })
    }

    async fn ask_stamp(&self, body: RequestBody, deadline: Monotonic) -> Result<Stamp> {
        match self.ask_system(body, deadline).await? {
            ResponseBody::Stamp(stamp) => Ok(stamp),
            other => Err(unexpected(&other)),
        }
    }

    async fn locate(&self, key: &[u8], deadline: Monotonic) -> Result<Route> {
        if let Some(route) = self.cache.lock().route(key) {
            return Ok(route);
        }
        let mut backoff = Backoff::default();
        loop {
            let found = self.look_up(key, LOOKUP_RANGES, deadline).await?;
            if let Some(descriptor) = found.into_iter().find(|descriptor| descriptor.span.contains(key)) {
                // Even when the cache knows better about a part of it: the node it leads to will tell the rest.
                let cache = self.cache.lock();
                return Ok(cache.route(key).unwrap_or_else(|| cache.route_to(Arc::new(descriptor))));
            }
            if self.runtime.now() >= deadline {
                return Err(unavailable("the key lies in no range known to the cluster's map"));
            }
            self.runtime.sleep(backoff.next(&*self.runtime)).await;
        }
    }

    async fn look_up(&self, key: &[u8], limit: u32, deadline: Monotonic) -> Result<Vec<Descriptor>> {
        let body = RequestBody::Lookup { key: Bytes::copy_from_slice(key), limit };
        match self.ask_system(body, deadline).await? {
            ResponseBody::Descriptors(found) => {
                let mut cache = self.cache.lock();
                for (descriptor, leader) in &found {
                    cache.insert(descriptor.clone());
                    // What this router has seen itself is fresher than the map.
                    if let Some(leader) = leader.filter(|_| cache.leader(descriptor.id).is_none()) {
                        cache.set_leader(descriptor.id, Some(leader));
                    }
                }
                Ok(found.into_iter().map(|(descriptor, _)| descriptor).collect())
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Drops the belief that was wrong and takes up what the node said instead.
    fn heal(&self, wrong: RangeId, current: &[Descriptor]) {
        let mut cache = self.cache.lock();
        cache.remove(wrong);
        for descriptor in current {
            cache.insert(descriptor.clone());
        }
    }

    /// The error for any answer to a command but its reply.
    fn not_evaluated(&self, range: RangeId, answer: ResponseBody) -> Error {
        let ResponseBody::RangeChanged(current) = answer else { return unexpected(&answer) };
        self.heal(range, &current);
        Error::RangeChanged(current)
    }

    async fn evaluate(&self, descriptor: &Descriptor, command: Bytes, deadline: Monotonic) -> Result<Evaluated> {
        let body = RequestBody::Evaluate { range: descriptor.id, epoch: descriptor.epoch, command };
        match self.ask(descriptor, body, deadline).await? {
            ResponseBody::Evaluated { reply, replicated } => Ok(Evaluated { reply, replicated }),
            other => Err(self.not_evaluated(descriptor.id, other)),
        }
    }

    async fn evaluate_now(
        &self,
        descriptor: &Descriptor,
        command: Bytes,
        deadline: Monotonic,
    ) -> Result<Option<(Stamp, Bytes)>> {
        let is_one_node = {
            let cache = self.cache.lock();
            cache.leader(descriptor.id).is_some_and(|leader| cache.leader(SYSTEM_RANGE) == Some(leader))
        };
        if !is_one_node || self.client.version() < Version::STAMPED_READS {
            return Ok(None);
        }
        let body = RequestBody::EvaluateNow { range: descriptor.id, epoch: descriptor.epoch, command };
        match self.ask(descriptor, body, deadline).await? {
            ResponseBody::EvaluatedAt { stamp, reply } => Ok(Some((stamp, reply))),
            ResponseBody::NoStamp => Ok(None),
            other => Err(self.not_evaluated(descriptor.id, other)),
        }
    }

    /// Asks one replica for what it can tell without being the leader, and then the leader.
    async fn evaluate_past(&self, descriptor: &Descriptor, command: Bytes, deadline: Monotonic) -> Result<Evaluated> {
        let replicas = &descriptor.replicas;
        let any =
            (!replicas.is_empty()).then(|| replicas[(self.runtime.random_u64() % replicas.len() as u64) as usize]);
        if let Some(node) = self.options.nearest.filter(|node| replicas.contains(node)).or(any) {
            let timeout = self.options.hedge_after.min(deadline.since(self.runtime.now()));
            let range = descriptor.id;
            let body = RequestBody::ReadClosed { range, epoch: descriptor.epoch, command: command.clone() };
            let until = self.runtime.now() + timeout;
            let call = self.client.call(node, body, timeout);
            match base::runtime::timeout_at(&*self.runtime, until, call).await {
                Some(Ok(ResponseBody::Evaluated { reply, replicated })) => return Ok(Evaluated { reply, replicated }),
                Some(Ok(changed @ ResponseBody::RangeChanged(_))) => return Err(self.not_evaluated(range, changed)),
                // The leader would come to the same end.
                Some(Ok(ResponseBody::Refused(what))) => return Err(Error::Refused(what)),
                // Slow, gone, or not able to tell: the leader is.
                _ => {}
            }
        }
        self.evaluate(descriptor, command, deadline).await
    }

    async fn split(&self, key: &[u8], deadline: Monotonic) -> Result<()> {
        let mut backoff = Backoff::default();
        loop {
            let range = self.locate(key, deadline).await?.descriptor;
            let id = range.id;
            let body = RequestBody::Split { range: id, key: Bytes::copy_from_slice(key) };
            match self.ask(&range, body, deadline).await? {
                ResponseBody::Done => {
                    self.heal(id, &[]);
                    return Ok(());
                }
                ResponseBody::RangeChanged(current) => self.heal(id, &current),
                other => return Err(unexpected(&other)),
            }
            if self.runtime.now() >= deadline {
                return Err(unavailable("the range keeps changing"));
            }
            self.runtime.sleep(backoff.next(&*self.runtime)).await;
        }
    }

    async fn unsplit(&self, span: Span, deadline: Monotonic) -> Result<Option<Span>> {
        let mut backoff = Backoff::default();
        while self.runtime.now() < deadline {
            let range = self.locate(&span.start, deadline).await?.descriptor;
            let body = RequestBody::Unsplit { range: range.id, epoch: range.epoch, span: span.clone() };
            match self.ask(&range, body, deadline).await? {
                ResponseBody::Done if range.span.covers(&span) => return Ok(None),
                ResponseBody::Done => return Ok(Some(Span::new(range.span.end.clone(), span.end))),
                ResponseBody::RangeChanged(current) => self.heal(range.id, &current),
                other => return Err(unexpected(&other)),
            }
            self.runtime.sleep(backoff.next(&*self.runtime)).await;
        }
        Err(unavailable("the range keeps changing"))
    }

    async fn transfer_leader(&self, range: RangeId, to: NodeId, deadline: Monotonic) -> Result<()> {
        match self.ask_any(range, RequestBody::TransferLeader { range, to }, deadline).await? {
            ResponseBody::Done => {
                self.cache.lock().set_leader(range, Some(to));
                Ok(())
            }
            ResponseBody::RangeChanged(_) => Err(Error::Refused(format!("there is no range {range}"))),
            other => Err(unexpected(&other)),
        }
    }

    /// Asks every node the same; those that do not answer are left out.
    async fn ask_all(&self, body: RequestBody, deadline: Monotonic) -> Vec<(NodeId, Option<ResponseBody>)> {
        let timeout = deadline.since(self.runtime.now()).min(VIEW_TIMEOUT);
        join_all(self.known_nodes().keys().map(|node| {
            let call = self.client.call(*node, body.clone(), timeout);
            let until = self.runtime.now() + timeout;
            async move { (*node, base::runtime::timeout_at(&*self.runtime, until, call).await.and_then(|r| r.ok())) }
        }))
        .await
    }

    async fn ranges(&self, deadline: Monotonic) -> Result<Vec<RangeStatus>> {
        let mut newest: BTreeMap<RangeId, RangeStatus> = BTreeMap::new();
        for (_, answer) in self.ask_all(RequestBody::LocalRanges, deadline).await {
            let Some(ResponseBody::Ranges(statuses)) = answer else { continue };
            for status in statuses {
                let age = |status: &RangeStatus| (status.descriptor.epoch, status.term);
                if newest.get(&status.descriptor.id).is_none_or(|known| age(known) < age(&status)) {
                    newest.insert(status.descriptor.id, status);
                }
            }
        }
        // Ranges without a leader are known to the map at best.
        let view = (self.runtime.now() + VIEW_TIMEOUT).min(deadline);
        for descriptor in self.look_up(&[], u32::MAX, view).await.unwrap_or_default() {
            let known = newest.values().any(|status| status.descriptor.span.overlaps(&descriptor.span));
            if !known {
                let status = RangeStatus {
                    descriptor,
                    leader: None,
                    term: 0,
                    size_bytes: 0,
                    applied_index: 0,
                    followers: Vec::new(),
                    heat: Vec::new(),
                    is_pinned: false,
                    hot: None,
                };
                newest.insert(status.descriptor.id, status);
            }
        }
        let mut statuses: Vec<RangeStatus> = newest.into_values().collect();
        statuses.sort_by_key(|status| (status.descriptor.span.start.clone(), Reverse(status.descriptor.epoch)));
        // The leader of a range that was merged away may not know yet.
        statuses.dedup_by(|later, earlier| earlier.descriptor.supersedes(&later.descriptor));
        Ok(statuses)
    }

    async fn nodes(&self, deadline: Monotonic) -> Result<Vec<NodeStatus>> {
        let answers = self.ask_all(RequestBody::NodeStatus, deadline).await;
        let statuses = answers.into_iter().map(|(id, answer)| match answer {
            Some(ResponseBody::Node(status)) => status,
            _ => NodeStatus::silent(id, self.known_nodes().get(&id).cloned().unwrap_or_default()),
        });
        Ok(statuses.collect())
    }
}

impl Cluster for Router {
    fn stamp(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>> {
        Box::pin(stamps::stamp(&self.inner, deadline))
    }

    fn spare_stamp(&self, above: Timestamp) -> Option<Stamp> {
        self.inner.stamps.lock().spares.take(above)
    }

    fn fence(&self, op: FenceOp, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>> {
        Box::pin(self.inner.ask_stamp(RequestBody::Fence { op }, deadline))
    }

    fn locate(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<Route>> {
        // Nearly always cached: no copy of the key then.
        if let Some(route) = self.inner.cache.lock().route(key) {
            return Box::pin(std::future::ready(Ok(route)));
        }
        let key = key.to_vec();
        Box::pin(async move { self.inner.locate(&key, deadline).await })
    }

    fn evaluate(&self, route: &Route, command: Bytes, deadline: Monotonic) -> BoxFuture<'_, Result<Evaluated>> {
        let descriptor = route.descriptor.clone();
        Box::pin(async move { self.inner.evaluate(&descriptor, command, deadline).await })
    }

    fn evaluate_now(
        &self,
        route: &Route,
        command: Bytes,
        deadline: Monotonic,
    ) -> BoxFuture<'_, Result<Option<(Stamp, Bytes)>>> {
        let descriptor = route.descriptor.clone();
        Box::pin(async move { self.inner.evaluate_now(&descriptor, command, deadline).await })
    }

    fn evaluate_past(&self, route: &Route, command: Bytes, deadline: Monotonic) -> BoxFuture<'_, Result<Evaluated>> {
        let descriptor = route.descriptor.clone();
        Box::pin(async move { self.inner.evaluate_past(&descriptor, command, deadline).await })
    }

    fn split(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        let key = key.to_vec();
        Box::pin(async move { self.inner.split(&key, deadline).await })
    }

    fn unsplit(&self, span: Span, deadline: Monotonic) -> BoxFuture<'_, Result<Option<Span>>> {
        Box::pin(self.inner.unsplit(span, deadline))
    }

    fn transfer_leader(&self, range: RangeId, to: NodeId, deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.inner.transfer_leader(range, to, deadline))
    }

    fn policies(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Policies>> {
        Box::pin(async move {
            match self.inner.ask_system(RequestBody::Policies, deadline).await? {
                ResponseBody::Policies(policies) => Ok(policies),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn set_policies(&self, policies: Policies, deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.inner.ask_stamp(RequestBody::SetPolicies(policies), deadline).await.map(drop) })
    }

    fn version(&self) -> Version {
        self.inner.client.version()
    }

    fn members(&self, change: Option<MemberChange>, deadline: Monotonic) -> BoxFuture<'_, Result<Members>> {
        Box::pin(Router::members(self, change, deadline))
    }

    fn ranges(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<RangeStatus>>> {
        Box::pin(self.inner.ranges(deadline))
    }

    fn nodes(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<NodeStatus>>> {
        Box::pin(self.inner.nodes(deadline))
    }

    fn check(&self, range: RangeId, patience: Duration) -> BoxFuture<'_, Result<CheckReport>> {
        Box::pin(self.inner.check(range, patience))
    }

    fn checks(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<CheckReport>>> {
        Box::pin(self.inner.checks(deadline))
    }
}

fn unavailable(reason: &str) -> Error {
    Error::Unavailable { reason: reason.to_owned(), maybe_applied: false }
}

/// A node that answers another question than it was asked has a bug or another version.
fn unexpected(body: &ResponseBody) -> Error {
    Error::Refused(format!("a node gave an answer of the wrong kind: {body:?}"))
}
