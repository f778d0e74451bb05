//! Nodes that join, leave and are replaced, and replicas that move.
//!
//! A fault is a list of [`Act`]s. Each ends only when the cluster shows its effect, and can be begun again from any point: what the
//! end of the run cuts short is completed then, so that no node is left half in and no fault goes unverified.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use anyhow::{Context, Result};
use base::{BoxFuture, NodeId, RangeId, Rng};
use storage::{MemberChange, MemberState, members::COPIES, placement::Step};
use tokio::time::Instant;

use super::{Kind, Nemesis};
use crate::real::{
    cluster::Cluster,
    operator::{Spares, complete, look_again},
    places::Member,
};

/// Nodes that a cluster may have more than at its start: each is a process on this machine.
const SURPLUS_MAX: usize = 2;
/// After so long a node that has joined is ordered a replica. Placement gives it none if there are too few ranges.
const PLACEMENT_PATIENCE: Duration = Duration::from_secs(5);

pub struct Reshape {
    kind: Kind,
    founders: usize,
    /// What is left to do, and the turn that it is done in.
    acts: VecDeque<Act>,
    turn: Option<Spares>,
    /// What was done, for people.
    done: Vec<String>,
}

#[derive(Clone, Copy, Debug)]
enum Act {
    Join(Member),
    /// kill -9, for good.
    Lose(Member),
    Decommission(Member),
    Storm {
        until: Instant,
        seed: u64,
    },
}

impl Reshape {
    pub fn new(kind: Kind, cluster: &Cluster) -> Reshape {
        Reshape { kind, founders: cluster.nodes().len(), acts: VecDeque::new(), turn: None, done: Vec::new() }
    }

    /// The fault, after what makes room for it; `None` if the spare machines do not suffice.
    fn plan(&self, cluster: &Cluster, spares: &mut Spares, rng: &mut Rng) -> Option<VecDeque<Act>> {
        let (nodes, victim) = (cluster.nodes().len(), cluster.some_node(rng));
        let mut join = || spares.pop_front().map(Act::Join);
        let needed = match self.kind {
            Kind::Join => 0,
            Kind::Replace => COPIES,
            _ => COPIES + 1,
        };
        let mut acts: VecDeque<Act> = (nodes..needed).map(|_| join()).collect::<Option<_>>()?;
        match self.kind {
            Kind::Join => {
                let is_full = nodes >= self.founders.max(COPIES) + SURPLUS_MAX;
                acts.extend(is_full.then_some(Act::Decommission(victim)).into_iter().chain([join()?]));
            }
            Kind::Remove => acts.push_back(Act::Decommission(victim)),
            Kind::Replace => acts.extend([Act::Lose(victim), join()?, Act::Decommission(victim)]),
            _ => {
                let until = Instant::now() + Duration::from_millis(rng.between(4000, 10_000));
                acts.push_back(Act::Storm { until, seed: rng.next_u64() });
            }
        }
        Some(acts)
    }

    async fn work_off(&mut self, cluster: &Cluster) -> Result<()> {
        while let Some(act) = self.acts.front().copied() {
            self.done.push(match act {
                Act::Join(node) => join(cluster, node).await?,
                Act::Lose(node) => lose(cluster, node).await?,
                Act::Decommission(node) => decommission(cluster, node).await?,
                Act::Storm { until, seed } => storm(cluster, until, Rng::new(seed)).await?,
            });
            self.acts.pop_front();
        }
        Ok(())
    }
}

impl Nemesis for Reshape {
    fn begin<'a>(&'a mut self, cluster: &'a Cluster, rng: &'a mut Rng) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            let mut spares = cluster.operator()?.take_turn().await;
            let Some(acts) = self.plan(cluster, &mut spares, rng) else {
                return Ok("nothing: the spare machines are used up".to_owned());
            };
            (self.acts, self.turn, self.done) = (acts, Some(spares), Vec::new());
            self.work_off(cluster).await?;
            Ok(self.done.join("; "))
        })
    }

    fn end<'a>(&'a mut self, cluster: &'a Cluster) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let completed = complete(self.work_off(cluster)).await;
            self.turn = None;
            completed.with_context(|| format!("left to do: {:?}", self.acts))
        })
    }

    fn lasts(&self, _rng: &mut Rng) -> Duration {
        Duration::ZERO
    }
}

/// Ends when the node votes in a range.
async fn join(cluster: &Cluster, node: Member) -> Result<String> {
    let (operator, id) = (cluster.operator()?, id_of(node)?);
    let impatient_from = Instant::now() + PLACEMENT_PATIENCE;
    for contact in cluster.nodes().into_iter().filter(|contact| *contact != node).cycle() {
        {
            // It gives up when it reaches nobody, and is started again.
            let mut process = cluster.process(node)?.lock().await;
            (process.is_shelved, process.may_end) = (false, true);
            process.ended();
            if !process.is_up() {
                process.set_variable("LOCUS_JOIN", &cluster.places.seen_from(node, contact).to_string());
                process.start()?;
            }
        }
        let ranges = operator.ranges().await;
        if ranges.iter().any(|range| range.replicas.contains(&id)) {
            break;
        }
        if let Some(range) = ranges.last().filter(|_| Instant::now() >= impatient_from) {
            operator.order(range, Step::Onto(id)).await;
        }
        look_again().await;
    }
    cluster.process(node)?.lock().await.may_end = false;
    cluster.enrol(node, true);
    Ok(format!("{node} has joined and votes"))
}

/// Waits until no range depends on the node alone.
async fn lose(cluster: &Cluster, node: Member) -> Result<String> {
    let operator = cluster.operator()?;
    loop {
        let ranges = operator.ranges().await;
        if !ranges.is_empty() && ranges.iter().all(|range| range.replicas.len() >= COPIES) {
            break;
        }
        look_again().await;
    }
    switch_off(cluster, node).await?;
    Ok(format!("{node} is lost"))
}

/// Ends when the cluster says that the node is decommissioned, which it does when no range is left there.
async fn decommission(cluster: &Cluster, node: Member) -> Result<String> {
    let (operator, id) = (cluster.operator()?, id_of(node)?);
    cluster.enrol(node, false);
    cluster.process(node)?.lock().await.may_end = true;
    loop {
        let members = operator.members(Some(MemberChange::Decommission(id))).await;
        if members.is_some_and(|members| members.state(id) == Some(MemberState::Decommissioned)) {
            break;
        }
        look_again().await;
    }
    switch_off(cluster, node).await?;
    Ok(format!("{node} is decommissioned"))
}

async fn switch_off(cluster: &Cluster, node: Member) -> Result<()> {
    cluster.enrol(node, false);
    let mut process = cluster.process(node)?.lock().await;
    process.is_shelved = true;
    process.kill().await
}

/// Orders moves of all ranges until the time is up and at least one was made. Placement undoes many: replicas return to their nodes.
async fn storm(cluster: &Cluster, until: Instant, mut rng: Rng) -> Result<String> {
    let operator = cluster.operator()?;
    let mut voters: BTreeMap<RangeId, Vec<NodeId>> = BTreeMap::new();
    let mut changes = 0;
    while Instant::now() < until || changes == 0 {
        for range in operator.ranges().await {
            let before = voters.insert(range.id, range.replicas.clone());
            changes += u64::from(before.is_some_and(|before| before != range.replicas));
            let node = id_of(cluster.some_node(&mut rng))?;
            operator.order(&range, if range.is_held_by(node) { Step::Off(node) } else { Step::Onto(node) }).await;
        }
        look_again().await;
    }
    Ok(format!("the voters of ranges were seen to change {changes} times"))
}

fn id_of(node: Member) -> Result<NodeId> {
    node.node_id().with_context(|| format!("{node} is no node"))
}
