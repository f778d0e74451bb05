//! `locus node`: the data tier, and with `--sql-addr` the logic tier beside it.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, bail};
use base::NodeId;
use clap::Args;
use storage::{
    EvaluateFactory,
    router::RouterOptions,
    shell::{Join, Node, NodeOptions, PeerClient, Transport},
};

use crate::{
    cert::Joining,
    config::{DEFAULT_CLUSTER, File, GatewaySettings, NodeList, NodeSettings, default_data},
    gateway, members,
    metrics::{MetricsArgs, Sources},
    process::{self, StopSignal},
    secrets::{self, Holder},
    traces::{Collector, Sampling},
};

/// How long a node that is told to stop tries to hand over its leaderships.
const HAND_OVER_PATIENCE: Duration = Duration::from_secs(3);

#[derive(Args)]
#[command(subcommand_negates_reqs = true)]
pub struct NodeArgs {
    #[command(subcommand)]
    tool: Option<members::Tool>,
    /// This node's id, from 1 on; never given to another node
    #[arg(long, env = "LOCUS_NODE_ID", required = true)]
    id: Option<u64>,
    /// Where to listen for gateways and other nodes
    #[arg(long, env = "LOCUS_LISTEN", value_name = "ADDR", required = true, value_parser = crate::config::listen_address)]
    listen: Option<SocketAddr>,
    /// Where others reach this node, if it is not in --peers; told to the cluster once [default: --listen]
    #[arg(long, env = "LOCUS_ADVERTISE", value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// Join the running cluster of the node at this address; of no effect once this node has joined
    #[arg(long, env = "LOCUS_JOIN", value_name = "HOST:PORT")]
    join: Option<String>,
    /// The nodes that found the cluster, the same on each: 1=HOST:PORT,2=HOST:PORT,…
    #[arg(long, env = "LOCUS_NODES", value_name = "LIST")]
    peers: Option<NodeList>,
    /// Directory of this node's data
    #[arg(long, env = "LOCUS_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// Name of the cluster; nodes and gateways of others are refused
    #[arg(long, env = "LOCUS_CLUSTER", value_name = "NAME")]
    cluster: Option<String>,
    /// Serve SQL here as well, as a gateway does: leaders move to the node whose SQL keeps them busy, and are called as functions
    #[arg(long, env = "LOCUS_NODE_SQL_ADDR", value_name = "ADDR", value_parser = crate::config::listen_address)]
    sql_addr: Option<SocketAddr>,
    #[command(flatten)]
    joining: Joining,
    #[command(flatten)]
    metrics: MetricsArgs,
    #[command(flatten)]
    collector: Collector,
    #[command(flatten)]
    sampling: Sampling,
    #[command(flatten)]
    settings: NodeSettings,
    #[command(flatten)]
    gateway: GatewaySettings,
}

impl NodeArgs {
    /// Whether it prints to the terminal and ends.
    pub fn is_tool(&self) -> bool {
        self.tool.is_some()
    }

    /// The options that say who the node is, and where it and the others are.
    fn place(&self, file: &File) -> Result<NodeOptions> {
        let (id, listen) = self.id.map(NodeId).zip(self.listen).context("--id and --listen are required")?;
        let contact = self.join.clone().or_else(|| file.join.clone());
        let peers = match &self.peers {
            Some(peers) => peers.0.clone(),
            None => file.nodes()?,
        };
        if contact.is_none() && !peers.is_empty() && !peers.contains_key(&id) {
            bail!("node {} is not among the nodes of the cluster ({}); a new one must --join", id.0, NodeList(peers));
        }
        let is_reachable = !listen.ip().is_unspecified() && listen.port() != 0;
        let advertised = peers.get(&id).or(self.advertise.as_ref()).or(file.advertise.as_ref()).cloned();
        let has_port = |address: &str| address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if let Some(address) = advertised.as_deref().filter(|address| !has_port(address)) {
            bail!("the address of this node for the others must be HOST:PORT, not {address:?}");
        }
        let address = advertised.or_else(|| is_reachable.then(|| listen.to_string()));
        let mut options = NodeOptions::new(id, listen, peers);
        options.store.versions = file.versions;
        options.store.addresses.extend(address.clone().map(|address| (id, address)));
        if let Some(contact) = contact {
            let address = address
                .with_context(|| format!("others cannot reach {listen}: where can they? (--advertise HOST:PORT)"))?;
            options.join = Some(Join { contact, address });
        }
        Ok(options)
    }
}

pub async fn run(mut arguments: NodeArgs, file: &File, mut stop: StopSignal) -> Result<()> {
    if let Some(tool) = arguments.tool.take() {
        return members::run(tool, file, stop).await;
    }
    let mut options = arguments.place(file)?;
    let id = options.id;
    let data = arguments.data.or_else(|| file.data.clone()).unwrap_or_else(|| default_data(&format!("node-{}", id.0)));
    let cluster = arguments.cluster.or_else(|| file.cluster.clone());
    let settings = arguments.settings.over(&file.node);
    let secrets = arguments.gateway.secrets.clone().or_else(|| file.secrets.clone());
    let insecure = arguments.gateway.insecure.or(file.insecure).unwrap_or(false);
    let joining = arguments.joining.over(file)?;
    if insecure {
        tracing::warn!("INSECURE: this node believes whoever connects, and encrypts nothing");
    } else {
        joining.bring(secrets.as_deref(), Holder::Node(id), None).await?;
    }
    options.transport = secrets::transport(secrets.as_deref(), insecure, Holder::Node(id))?;
    let sql = match arguments.sql_addr.or(file.node_sql_addr) {
        Some(address) => {
            let settings = arguments.gateway.over(&file.gateway_settings());
            Some(Sql::prepare(address, settings, joining).await?)
        }
        None => None,
    };
    let exporter = arguments.metrics.serve(file).await?;
    let sampling = sql.is_some().then_some(&arguments.sampling);
    let traces = arguments.collector.export(sampling, file, ("node", id.0.to_string()), &exporter.sources)?;
    options.tracer = traces.tracer.clone();
    let leaders = settings.leaders();
    exporter.sources.add_caches(&leaders);
    let factory = prepare(&mut options, &data, cluster, &settings, leaders);
    let node = tokio::select! {
        started = Node::start_repairing(options.clone(), factory) => started.with_context(|| cannot_start(id, &data))?,
        () = stop.raised() => return Ok(()),
    };
    exporter.sources.add_node(node.client());
    process::announce(&format!("node {} listens on {}", id.0, node.local_addr()));
    let (end_sessions, sessions_end) = StopSignal::of_part();
    let until_ended = async {
        let ended = await_end(&node, stop).await;
        end_sessions.send_replace(true);
        anyhow::Ok(ended)
    };
    // Sessions end before the node does: they release their locks through it.
    let ended = match sql {
        Some(sql) => {
            let serving = sql.serve(&node, &options, &exporter.sources, sessions_end);
            tokio::try_join!(until_ended, serving).and_then(|(ended, ())| ended)
        }
        None => until_ended.await?,
    };
    if ended.is_ok() && !node.hand_over(HAND_OVER_PATIENCE).await {
        tracing::warn!("not all leaderships were handed over: those ranges will have an election");
    }
    let stopped = shut_down(node).await;
    traces.finish().await;
    stopped.and(ended)
}

/// Waits until the node is told to stop, or must.
async fn await_end(node: &Node, mut stop: StopSignal) -> Result<()> {
    tokio::select! {
        () = stop.raised() => Ok(()),
        () = node.wants_restart() => process::restart(),
        () = node.decommissioned() => Err(anyhow::Error::msg(storage::members::decommissioned(node.id()))),
        objection = node.outdated() => Err(anyhow::Error::msg(objection)),
    }
}

/// The gateway within a node, before it serves.
struct Sql {
    gateway: gateway::Prepared,
    /// To the other nodes it is a gateway like any other, with the certificate of one.
    transport: Transport,
}

impl Sql {
    async fn prepare(address: SocketAddr, settings: GatewaySettings, joining: Joining) -> Result<Sql> {
        let (secrets, insecure) = (settings.secrets.as_deref(), settings.is_insecure());
        if !insecure {
            let brought = joining.without_token().bring(secrets, Holder::Gateway, Some(address)).await;
            brought
                .context("--sql-addr needs the certificates of a gateway as well: let one join in this directory")?;
        }
        let transport = secrets::transport(secrets, insecure, Holder::Gateway)?;
        Ok(Sql { gateway: gateway::Prepared::bind(address, settings)?, transport })
    }

    async fn serve(self, node: &Node, options: &NodeOptions, metrics: &Sources, stop: StopSignal) -> Result<()> {
        let address = secrets::reachable(node.local_addr()).to_string();
        let client = Arc::new(PeerClient::new(node, options, address.clone(), &self.transport));
        let routing = RouterOptions::within(node.id(), address);
        gateway::serve(self.gateway, client, routing, metrics, options.tracer.clone(), stop).await
    }
}

/// Starts a node with SQL's evaluators.
pub fn start(
    mut options: NodeOptions,
    data: PathBuf,
    cluster: Option<String>,
    settings: &NodeSettings,
    leaders: txn::server::Options,
) -> Result<Node> {
    let (id, factory) = (options.id, prepare(&mut options, &data, cluster, settings, leaders));
    Node::start(options, factory).with_context(|| cannot_start(id, &data))
}

/// Completes `options`, and returns SQL's evaluators.
fn prepare(
    options: &mut NodeOptions,
    data: &Path,
    cluster: Option<String>,
    settings: &NodeSettings,
    leaders: txn::server::Options,
) -> EvaluateFactory {
    options.cluster = cluster.unwrap_or_else(|| DEFAULT_CLUSTER.to_owned());
    options.data_dir = Some(data.to_owned());
    settings.apply(options);
    let pushdown = Arc::new(sql::pushdown::Compiler);
    txn::server::evaluate_factory(pushdown, leaders)
}

fn cannot_start(id: NodeId, data: &Path) -> String {
    format!("cannot start node {} on {}", id.0, data.display())
}

pub async fn shut_down(node: Node) -> Result<()> {
    tokio::task::spawn_blocking(move || node.shutdown()).await?.context("at the end of the node")
}
