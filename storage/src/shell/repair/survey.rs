//! Whether the cluster can do without all that one node has stored, asked of the cluster itself.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use base::{NodeId, RangeId};
use tokio::time::sleep;

use crate::{
    check::{CheckOutcome, Finding},
    cluster::{Cluster, NodeStatus, RangeStatus},
    locality::Locality,
    members::{COPIES, Members},
    router::{Router, RouterOptions},
    shell::{TcpClient, TokioRuntime, dial::Caller, monotonic_now},
};

/// How long an obstacle may last: the ranges that this node has led need an election, and the others may be starting just now.
const PATIENCE: Duration = Duration::from_secs(10);
const ANSWER_PATIENCE: Duration = Duration::from_secs(3);
const TRY_AGAIN: Duration = Duration::from_millis(250);

pub(super) struct Survey {
    me: NodeId,
    router: Router,
}

/// Why the store must stay, for people.
pub(super) enum Obstacle {
    NotNow(String),
    NoGoodCopy(String),
}

impl Survey {
    pub(super) fn new(me: NodeId, caller: Caller, addresses: BTreeMap<NodeId, String>) -> Survey {
        let runtime = Arc::new(TokioRuntime::new(caller.tokio.clone()));
        let client = Arc::new(TcpClient::of(caller, addresses.clone(), Locality::ANYWHERE));
        Survey { me, router: Router::new(client, runtime, RouterOptions::new(addresses)) }
    }

    /// Returns the members once each range of this node has been read whole on another, and a last look has found all in order.
    pub(super) async fn verify(&self) -> Result<Members, Obstacle> {
        let mut verified = BTreeSet::new();
        loop {
            let (members, ranges) = patiently(async || self.look().await).await?;
            // Splits make new ones.
            let left: Vec<RangeId> = ranges.difference(&verified).copied().collect();
            if left.is_empty() {
                return Ok(members);
            }
            tracing::info!(ranges = left.len(), "the other nodes read their copies of what this one holds");
            for range in left {
                patiently(async || self.check(range).await).await?;
                verified.insert(range);
            }
        }
    }

    /// Returns the members and the ranges in which this node votes, if all others vote and every key has a leader and copies enough.
    pub(super) async fn look(&self) -> Result<(Members, BTreeSet<RangeId>), Obstacle> {
        let deadline = || monotonic_now() + ANSWER_PATIENCE;
        let members = self.router.members(None, deadline()).await?;
        let ranges = own_ranges(self.me, &self.router.ranges(deadline()).await?)?;
        let nodes = self.router.nodes(deadline()).await?;
        let votes = |node: &NodeStatus| node.counters.iter().any(|(name, value)| name == "voting" && *value == 1);
        let missing = members.others(self.me).find(|id| !nodes.iter().any(|node| node.id == *id && votes(node)));
        match missing {
            Some(node) => Err(Obstacle::NotNow(format!("{node} is down, or is being brought up to date"))),
            None => Ok((members, ranges)),
        }
    }

    async fn check(&self, range: RangeId) -> Result<(), Obstacle> {
        let report = self.router.check(range, ANSWER_PATIENCE).await?;
        let reason = format!("no other node has shown a good copy of {range} ({})", report.detail());
        match report.outcome {
            _ if report.nodes(Finding::Agrees).any(|node| node != self.me) => Ok(()),
            CheckOutcome::Undecided if report.nodes(Finding::Silent).all(|node| node == self.me) => {
                Err(Obstacle::NoGoodCopy(reason))
            }
            _ => Err(Obstacle::NotNow(reason)),
        }
    }
}

/// Returns the ranges in which `me` votes, if the leaders that have reported cover all keys.
fn own_ranges(me: NodeId, ranges: &[RangeStatus]) -> Result<BTreeSet<RangeId>, Obstacle> {
    let led = || ranges.iter().filter(|range| range.leader.is_some()).map(|range| &range.descriptor);
    // The first key and the end of all keys are both empty.
    let (starts, ends) = (led().map(|range| &range.span.start[..]), led().map(|range| &range.span.end[..]));
    if led().next().is_none() || !starts.chain([&b""[..]]).eq([&b""[..]].into_iter().chain(ends)) {
        return Err(Obstacle::NotNow("some range has no leader".into()));
    }
    let own = || led().filter(|range| range.is_voter(me));
    match own().find(|range| range.replicas.len() < COPIES) {
        Some(range) => Err(Obstacle::NotNow(format!("{} has fewer than {COPIES} copies", range.id))),
        None => Ok(own().map(|range| range.id).collect()),
    }
}

/// Repeats `attempt` while its obstacle may pass, for [`PATIENCE`].
async fn patiently<T>(attempt: impl AsyncFn() -> Result<T, Obstacle>) -> Result<T, Obstacle> {
    let deadline = monotonic_now() + PATIENCE;
    loop {
        match attempt().await {
            Err(Obstacle::NotNow(_)) if monotonic_now() < deadline => sleep(TRY_AGAIN).await,
            ended => return ended,
        }
    }
}

impl From<crate::Error> for Obstacle {
    fn from(error: crate::Error) -> Obstacle {
        Obstacle::NotNow(format!("the cluster does not answer without it ({error})"))
    }
}
