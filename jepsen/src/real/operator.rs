//! What an operator has beside SQL: a way to the nodes, as `locus node` takes it, and machines for nodes that join.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, anyhow};
use base::{Monotonic, NodeId};
use storage::{
    Cluster, Descriptor, MemberChange, Members, Version, Versions,
    placement::{Move, Step},
    router::{Router, RouterOptions},
    shell::{TcpClient, TokioRuntime, Transport, monotonic_now},
};
use tokio::{
    runtime::Handle,
    sync::{Mutex, OwnedMutexGuard},
    time::{sleep, timeout},
};

use super::{
    inside::Inside,
    places::{Member, Places},
};

/// How long one request may take while faults are about.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// How long it may take to complete what the end of the run has cut short.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// The machines that were not used yet. Whoever changes the members holds them meanwhile, so that changes take turns.
pub type Spares = OwnedMutexGuard<VecDeque<Member>>;

/// Requests may fail at any time, since other nemeses are at work: they tell nothing then, and are made again.
pub struct Operator {
    router: Router,
    spares: Arc<Mutex<VecDeque<Member>>>,
    /// Where the connections are made: beside the first gateway, whose links they share.
    _inside: Inside,
}

impl Operator {
    /// For a cluster that runs with `--insecure`.
    pub fn new(places: &Places, founders: &[Member], spares: &[Member], cluster: &str) -> Result<Operator> {
        let gateway = *places.gateways.first().context("there is no gateway")?;
        let inside = match &places.namespaces {
            Some(namespaces) => Inside::enter(namespaces.path(&gateway.short()))?,
            None => Inside::here(),
        };
        let address = |node: &Member| Some((node.node_id()?, places.seen_from(gateway, *node).to_string()));
        let nodes: BTreeMap<NodeId, String> = founders.iter().filter_map(address).collect();
        // It must not hold up an upgrade.
        let versions = Versions { newest: Version(u16::MAX), ..Versions::BINARY };
        let client = TcpClient::speaking(versions, cluster, &nodes, &Transport::Plain, inside.handle());
        let runtime = Arc::new(TokioRuntime::new(Handle::current()));
        Ok(Operator {
            router: Router::new(Arc::new(client), runtime, RouterOptions::new(nodes)),
            spares: Arc::new(Mutex::new(spares.iter().copied().collect())),
            _inside: inside,
        })
    }

    /// Waits until nobody else changes the members.
    pub async fn take_turn(&self) -> Spares {
        self.spares.clone().lock_owned().await
    }

    /// The members, after a change if one is given.
    pub async fn members(&self, change: Option<MemberChange>) -> Option<Members> {
        self.router.members(change, deadline()).await.ok()
    }

    /// Returns true if the node answers.
    pub async fn reaches(&self, node: NodeId) -> bool {
        self.router
            .nodes(deadline())
            .await
            .is_ok_and(|nodes| nodes.iter().any(|status| status.id == node && status.live))
    }

    /// The ranges that have a leader, as that has them.
    pub async fn ranges(&self) -> Vec<Descriptor> {
        let ranges = self.router.ranges(deadline()).await.unwrap_or_default();
        ranges.into_iter().filter(|range| range.leader.is_some()).map(|range| range.descriptor).collect()
    }

    /// Orders a move, which the leader of the range may refuse.
    pub async fn order(&self, range: &Descriptor, step: Step) {
        let _ = self.router.begin_move(Move { range: range.id, epoch: range.epoch, step }, deadline()).await;
    }
}

fn deadline() -> Monotonic {
    monotonic_now() + REQUEST_TIMEOUT
}

/// Pauses between two looks at the cluster. Loops that call it end with the run, or by [`complete`].
pub async fn look_again() {
    sleep(LOOK_AGAIN).await;
}

/// Runs what is left of a fault when the run has ended. It is an error if that takes too long.
pub async fn complete(rest: impl Future<Output = Result<()>>) -> Result<()> {
    let late = |_| anyhow!("it was not complete {} s after the end of the run", COMPLETION_TIMEOUT.as_secs());
    timeout(COMPLETION_TIMEOUT, rest).await.map_err(late)?
}
