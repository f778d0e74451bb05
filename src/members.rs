//! `locus node ls|drain|decommission|recommission|…`: the members of a running cluster, and its [`version`]. The cluster does the
//! work; these tools ask for it and watch, so they may be interrupted and run again.

mod obstacle;
mod version;

use std::{path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context, Result, bail};
use base::{Monotonic, NodeId, Runtime};
use clap::{Args, Subcommand};
use serde::Serialize;
use storage::{
    Cluster, MemberChange, MemberState, Members, NodeStatus, RangeStatus,
    router::{Router, RouterOptions},
    shell::{TcpClient, TokioRuntime},
};
use tokio::runtime::Handle;

use crate::{
    config::{DEFAULT_CLUSTER, File, NodeList},
    process::StopSignal,
    secrets::{self, Holder},
    table,
};

/// How long the cluster may take to answer.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long the nodes may take to be reached before they count as silent.
const CONNECT_PATIENCE: Duration = Duration::from_secs(2);
/// How long a node must have looked the same before the tool says what it waits for.
const EXPLAIN_AFTER: Duration = Duration::from_secs(3);
const LOOK_AGAIN: Duration = Duration::from_millis(250);

#[derive(Subcommand)]
pub enum Tool {
    /// List the members of the cluster
    Ls(Access),
    /// Have a node hand over its leaderships and take no new replicas, before it is stopped for a while
    Drain(Order),
    /// Move all replicas off a node, running or dead, and remove it from the cluster for ever
    Decommission(Order),
    /// End the draining of a node, or a decommissioning that is not complete
    Recommission(Order),
    /// Keep the version of the cluster as it is, so that the previous release can be started again after an upgrade
    HoldVersion(Access),
    /// End the hold, and wait until the cluster is at the newest version that its nodes speak. There is no way back
    RaiseVersion(Access),
}

#[derive(Args)]
pub struct Access {
    /// Some nodes of the cluster: 1=HOST:PORT,2=HOST:PORT,…
    #[arg(long, env = "LOCUS_NODES", value_name = "LIST")]
    nodes: Option<NodeList>,
    /// Name of the cluster
    #[arg(long, env = "LOCUS_CLUSTER", value_name = "NAME")]
    cluster: Option<String>,
    /// Directory with a gateway's certificate or the authority's key; without it nothing is encrypted
    #[arg(long, env = "LOCUS_SECRETS", value_name = "DIR")]
    secrets: Option<PathBuf>,
    /// Print JSON; progress as one object per line
    #[arg(long, env = "LOCUS_JSON")]
    json: bool,
}

#[derive(Args)]
pub struct Order {
    /// The id of the node
    id: u64,
    /// Return as soon as the cluster has taken the order
    #[arg(long, env = "LOCUS_NO_WAIT")]
    no_wait: bool,
    #[command(flatten)]
    access: Access,
}

/// A member, and what the leaders of the ranges say that it holds.
#[derive(Clone, PartialEq, Serialize)]
struct Row {
    node_id: u64,
    address: String,
    state: &'static str,
    is_live: bool,
    replicas: usize,
    leaders: usize,
    /// Known of live nodes only.
    locality: Option<String>,
    versions: Option<String>,
    cluster_version: Option<u16>,
    /// Why an order for this node does not get on.
    #[serde(skip_serializing_if = "Option::is_none")]
    waits_because: Option<String>,
}

pub async fn run(tool: Tool, file: &File, mut stop: StopSignal) -> Result<()> {
    let work = async {
        match tool {
            Tool::Ls(access) => list(&Session::open(access, file)?).await,
            Tool::Drain(order) => change(order, MemberChange::Drain, file).await,
            Tool::Decommission(order) => change(order, MemberChange::Decommission, file).await,
            Tool::Recommission(order) => change(order, MemberChange::Recommission, file).await,
            Tool::HoldVersion(access) => version::hold(&Session::open(access, file)?).await,
            Tool::RaiseVersion(access) => version::raise(&Session::open(access, file)?).await,
        }
    };
    tokio::select! {
        ended = work => ended,
        () = stop.raised() => bail!("interrupted; the cluster goes on with what it has been told"),
    }
}

async fn list(session: &Session) -> Result<()> {
    let members = session.members(None).await?;
    let settled = session.runtime.now() + CONNECT_PATIENCE;
    let rows = loop {
        // Connections are only being made: a node that is not there yet may be there in a moment.
        let (rows, ..) = session.look(&members).await?;
        if rows.iter().filter(|row| row.is_live).count() == members.current().count()
            || session.runtime.now() >= settled
        {
            break rows;
        }
        session.runtime.sleep(LOOK_AGAIN).await;
    };
    if session.json {
        println!("{}", serde_json::to_string_pretty(&rows)?);
        return Ok(());
    }
    let cells = |row: Row| {
        let Row { node_id, address, state, is_live, replicas, leaders, locality, versions, .. } = row;
        let [node_id, is_live] = [node_id.to_string(), is_live.to_string()];
        vec![
            node_id,
            address,
            state.into(),
            is_live,
            replicas.to_string(),
            leaders.to_string(),
            locality.unwrap_or_default(),
            versions.unwrap_or_default(),
        ]
    };
    let headings = ["node_id", "address", "state", "is_live", "replicas", "leaders", "locality", "versions"];
    table::print(&headings, &rows.into_iter().map(cells).collect::<Vec<_>>());
    println!("\n{}", version::Standing::of(&members, session).await?);
    Ok(())
}

/// Asks for a change, and prints the node whenever it looks different, until the change has taken its effect.
async fn change(order: Order, change: fn(NodeId) -> MemberChange, file: &File) -> Result<()> {
    let (node, session) = (NodeId(order.id), Session::open(order.access, file)?);
    let mut members = session.members(Some(change(node))).await?;
    let (asked, mut progress) = (members.state(node), Progress::default());
    loop {
        let (rows, nodes, ranges) = session.look(&members).await?;
        let row = rows.into_iter().find(|row| row.node_id == node.0).context("the node is not listed")?;
        let obstacle = || obstacle::find(node, &members, &nodes, &ranges);
        match progress.news(row, session.runtime.now(), obstacle) {
            None => {}
            Some(row) if session.json => println!("{}", serde_json::to_string(row)?),
            Some(Row { state, replicas, leaders, waits_because, .. }) => {
                let why = waits_because.as_ref().map(|why| format!("; it waits, because {why}")).unwrap_or_default();
                println!("node {} is {state}: {replicas} replicas, {leaders} leaders{why}", node.0)
            }
        }
        let is_done = match members.state(node) {
            Some(MemberState::Decommissioned) => true,
            state if state != asked => bail!("somebody else has changed the state of node {}", node.0),
            Some(MemberState::Draining) => !ranges.iter().any(|range| obstacle::must_hand_over(node, range)),
            state => state == Some(MemberState::Active),
        };
        if is_done || order.no_wait {
            return Ok(());
        }
        session.runtime.sleep(LOOK_AGAIN).await;
        members = session.members(None).await?;
    }
}

/// What was last printed of a node.
#[derive(Default)]
struct Progress {
    last: Option<Row>,
    changed_at: Monotonic,
}

impl Progress {
    /// Returns the row if it says something new. One that has stood still for a while gets its `obstacle`.
    fn news(&mut self, mut row: Row, now: Monotonic, obstacle: impl Fn() -> Option<String>) -> Option<&Row> {
        if self.last.clone().is_none_or(|last| Row { waits_because: None, ..last } != row) {
            self.changed_at = now;
        } else if now.since(self.changed_at) >= EXPLAIN_AFTER {
            row.waits_because = obstacle();
        }
        (self.last.as_ref() != Some(&row)).then(|| &*self.last.insert(row))
    }
}

struct Session {
    client: Arc<TcpClient>,
    router: Router,
    runtime: Arc<dyn Runtime>,
    json: bool,
}

impl Session {
    fn open(access: Access, file: &File) -> Result<Session> {
        let nodes = access.nodes.map_or_else(|| file.nodes(), |nodes| Ok(nodes.0))?;
        if nodes.is_empty() {
            bail!("which cluster? (--nodes 1=HOST:PORT,…)");
        }
        let cluster = access.cluster.or_else(|| file.cluster.clone()).unwrap_or_else(|| DEFAULT_CLUSTER.to_owned());
        let secrets = access.secrets.or_else(|| file.secrets.clone());
        let transport = secrets::transport(secrets.as_deref(), secrets.is_none(), Holder::Gateway)?;
        let client = Arc::new(TcpClient::speaking(file.versions, &cluster, &nodes, &transport, &Handle::current()));
        let runtime: Arc<dyn Runtime> = Arc::new(TokioRuntime::new(Handle::current()));
        Ok(Session {
            router: Router::new(client.clone(), runtime.clone(), RouterOptions::new(nodes)),
            client,
            runtime,
            json: access.json,
        })
    }

    async fn members(&self, change: Option<MemberChange>) -> Result<Members> {
        match self.client.unless_outdated(self.router.members(change, self.runtime.now() + PATIENCE)).await? {
            Err(storage::Error::Refused(reason)) => bail!("{reason}"),
            answer => answer.context("the cluster does not answer"),
        }
    }

    async fn look(&self, members: &Members) -> Result<(Vec<Row>, Vec<NodeStatus>, Vec<RangeStatus>)> {
        let deadline = self.runtime.now() + PATIENCE;
        let (nodes, ranges) = (self.router.nodes(deadline).await?, self.router.ranges(deadline).await?);
        let live = |id: NodeId| nodes.iter().find(|node| node.id == id && node.live && members.contains(id));
        let rows = members.nodes.iter().map(|(id, member)| Row {
            node_id: id.0,
            address: member.address.clone(),
            state: member.state.name(),
            is_live: live(*id).is_some(),
            locality: live(*id).map(|node| node.locality.to_string()),
            versions: live(*id).and_then(|node| Some(node.versions?.binary.to_string())),
            cluster_version: live(*id).and_then(|node| Some(node.versions?.cluster.active.0)),
            replicas: ranges.iter().filter(|range| range.descriptor.is_held_by(*id)).count(),
            leaders: ranges.iter().filter(|range| range.leader == Some(*id)).count(),
            waits_because: None,
        });
        Ok((rows.collect(), nodes, ranges))
    }
}
