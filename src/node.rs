//! `locus node`: the data tier.

use std::{
    io::Write,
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
    shell::{Join, Node, NodeOptions},
};

use crate::{
    cert::Joining,
    config::{DEFAULT_CLUSTER, File, NodeList, NodeSettings, default_data},
    members,
    metrics::MetricsArgs,
    process::{self, StopSignal},
    secrets::{self, Holder},
    traces::Collector,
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
    /// Directory of the cluster's authority and this node's certificate, made on first use where the authority's key is
    #[arg(long, env = "LOCUS_SECRETS", value_name = "DIR")]
    secrets: Option<PathBuf>,
    /// Speak to whoever connects, and encrypt nothing: for benchmarks
    #[arg(long, env = "LOCUS_INSECURE", num_args = 0..=1, default_missing_value = "true", value_name = "BOOL")]
    insecure: Option<bool>,
    #[command(flatten)]
    joining: Joining,
    #[command(flatten)]
    metrics: MetricsArgs,
    #[command(flatten)]
    collector: Collector,
    #[command(flatten)]
    settings: NodeSettings,
}

impl NodeArgs {
    /// Whether it prints to the terminal and ends.
    pub fn is_tool(&self) -> bool {
        self.tool.is_some()
    }
}

pub async fn run(arguments: NodeArgs, file: &File, mut stop: StopSignal) -> Result<()> {
    if let Some(tool) = arguments.tool {
        return members::run(tool, file, stop).await;
    }
    let (id, listen) = arguments.id.map(NodeId).zip(arguments.listen).context("--id and --listen are required")?;
    let contact = arguments.join.or_else(|| file.join.clone());
    let peers = match arguments.peers {
        Some(peers) => peers.0,
        None => file.nodes()?,
    };
    if contact.is_none() && !peers.is_empty() && !peers.contains_key(&id) {
        bail!("node {} is not among the nodes of the cluster ({}); a new one must --join", id.0, NodeList(peers));
    }
    let data = arguments.data.or_else(|| file.data.clone()).unwrap_or_else(|| default_data(&format!("node-{}", id.0)));
    let cluster = arguments.cluster.or_else(|| file.cluster.clone());
    let settings = arguments.settings.over(&file.node);
    let secrets = arguments.secrets.or_else(|| file.secrets.clone());
    let insecure = arguments.insecure.or(file.insecure).unwrap_or(false);
    if insecure {
        tracing::warn!("INSECURE: this node believes whoever connects, and encrypts nothing");
    }
    let joining = arguments.joining.over(file)?;
    if !insecure {
        joining.bring(secrets.as_deref(), Holder::Node(id), None).await?;
    }
    let is_reachable = !listen.ip().is_unspecified() && listen.port() != 0;
    let advertised = peers.get(&id).cloned().or(arguments.advertise).or_else(|| file.advertise.clone());
    let has_port = |address: &str| address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if let Some(address) = advertised.as_deref().filter(|address| !has_port(address)) {
        anyhow::bail!("the address of this node for the others must be HOST:PORT, not {address:?}");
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
    options.transport = secrets::transport(secrets.as_deref(), insecure, Holder::Node(id))?;
    let exporter = arguments.metrics.serve(file).await?;
    let traces = arguments.collector.export(None, file, ("node", id.0.to_string()), &exporter.sources)?;
    options.tracer = traces.tracer.clone();
    let factory = prepare(&mut options, &data, cluster, &settings, settings.leaders());
    let node = tokio::select! {
        started = Node::start_repairing(options, factory) => started.with_context(|| cannot_start(id, &data))?,
        () = stop.raised() => return Ok(()),
    };
    exporter.sources.add_node(node.client());
    // Whoever has read the line of the first start may be gone at a restart.
    let _ = writeln!(std::io::stdout(), "node {} listens on {}", id.0, node.local_addr());
    let ended = tokio::select! {
        () = stop.raised() => Ok(()),
        () = node.wants_restart() => process::restart(),
        () = node.decommissioned() => Err(anyhow::Error::msg(storage::members::decommissioned(id))),
        objection = node.outdated() => Err(anyhow::Error::msg(objection)),
    };
    if ended.is_ok() && !node.hand_over(HAND_OVER_PATIENCE).await {
        tracing::warn!("not all leaderships were handed over: those ranges will have an election");
    }
    let stopped = shut_down(node).await;
    traces.finish().await;
    stopped.and(ended)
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
