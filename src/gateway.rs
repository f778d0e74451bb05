//! `locus gateway`: the logic tier.

use std::{io::Write, net::SocketAddr, sync::Arc, time::Duration};

use anyhow::{Context, Result, bail};
use base::{Runtime, trace::Tracer};
use clap::Args;
use gateway::{Gateway, HashingThreads};
use sql::{Database, security::Security};
use storage::{
    router::{NodeClient, Router, RouterOptions},
    shell::{TcpClient, TokioRuntime},
};
use tokio::{net::TcpSocket, runtime::Handle};
use txn::TxnClient;

use crate::{
    cert::{self, Joining},
    config::{DEFAULT_CLUSTER, DEFAULT_SQL_ADDR, File, GatewaySettings, NodeList},
    metrics::{MetricsArgs, Sources},
    process::{StopSignal, announce},
    secrets::{self, Holder, Secrets},
    traces::{Collector, Sampling},
};

/// Said where nobody proves anything.
pub const INSECURE: &str =
    "INSECURE: every client on this machine is trusted to be who it says it is, and nothing is encrypted";

/// How long a gateway that stops goes on releasing what its sessions have held, and tries to save its history.
const RELEASE_PATIENCE: Duration = Duration::from_secs(2);

/// The pause between two saves of the history of statements: so much of it is lost when a gateway is killed.
const SAVE_HISTORY_EVERY: Duration = Duration::from_secs(10);

/// Connections that the kernel holds until they are accepted.
const BACKLOG: u32 = 1024;

#[derive(Args)]
pub struct GatewayArgs {
    /// Where to listen for PostgreSQL clients [default: 127.0.0.1:7432]
    #[arg(long, env = "LOCUS_SQL_ADDR", value_name = "ADDR", value_parser = crate::config::listen_address)]
    sql_addr: Option<SocketAddr>,
    /// All nodes of the cluster: 1=HOST:PORT,2=HOST:PORT,…
    #[arg(long, env = "LOCUS_NODES", value_name = "LIST")]
    nodes: Option<NodeList>,
    /// Name of the cluster
    #[arg(long, env = "LOCUS_CLUSTER", value_name = "NAME")]
    cluster: Option<String>,
    /// Where the gateway stands, as for nodes: region=eu,zone=eu-1. The leaders of the ranges that it keeps busy move near it
    #[arg(long, env = "LOCUS_LOCALITY", value_name = "TIERS")]
    locality: Option<storage::Locality>,
    #[command(flatten)]
    joining: Joining,
    #[command(flatten)]
    metrics: MetricsArgs,
    #[command(flatten)]
    collector: Collector,
    #[command(flatten)]
    sampling: Sampling,
    #[command(flatten)]
    settings: GatewaySettings,
}

pub async fn run(arguments: GatewayArgs, file: &File, stop: StopSignal) -> Result<()> {
    let nodes = match arguments.nodes {
        Some(nodes) => nodes.0,
        None => file.nodes()?,
    };
    if nodes.is_empty() {
        bail!("which nodes? (--nodes 1=HOST:PORT,2=HOST:PORT,…)");
    }
    let cluster = arguments.cluster.or_else(|| file.cluster.clone()).unwrap_or_else(|| DEFAULT_CLUSTER.to_owned());
    let settings = arguments.settings.over(&file.gateway_settings());
    let (sql_addr, joining) = (sql_addr(arguments.sql_addr, file), arguments.joining.over(file)?);
    if !settings.is_insecure() {
        joining.bring(settings.secrets.as_deref(), Holder::Gateway, Some(sql_addr)).await?;
    }
    let transport = secrets::transport(settings.secrets.as_deref(), settings.is_insecure(), Holder::Gateway)?;
    let locality = arguments.locality.or_else(|| file.node.locality.clone()).unwrap_or_default();
    let client =
        Arc::new(TcpClient::located(locality, file.versions, &cluster, &nodes, &transport, &Handle::current()));
    let prepared = Prepared::bind(sql_addr, settings)?;
    let exporter = arguments.metrics.serve(file).await?;
    let process = ("gateway", prepared.address.to_string());
    let traces = arguments.collector.export(Some(&arguments.sampling), file, process, &exporter.sources)?;
    let routing = RouterOptions::new(nodes);
    let serving = serve(prepared, client.clone(), routing, &exporter.sources, traces.tracer.clone(), stop);
    client.unless_outdated(serving).await??;
    traces.finish().await;
    Ok(())
}

/// The address for PostgreSQL clients: flag (or variable), file, default.
pub fn sql_addr(flag: Option<SocketAddr>, file: &File) -> SocketAddr {
    flag.or(file.sql_addr).unwrap_or_else(|| DEFAULT_SQL_ADDR.parse().expect("a valid address"))
}

/// A gateway that has its port, and whose settings have been found good. It does not listen before it can serve: that may take for ever,
/// and a refused connection is what sends every driver on to its next host.
pub struct Prepared {
    socket: TcpSocket,
    pub address: SocketAddr,
    settings: GatewaySettings,
    options: sql::session::Options,
    front: ::gateway::Options,
}

impl Prepared {
    /// First of all, so that a port in use or a wrong setting is told at once.
    pub fn bind(address: SocketAddr, settings: GatewaySettings) -> Result<Prepared> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        // Sockets with this option share a port until one of them listens. Only connections of an earlier process make it necessary.
        let bound = socket.bind(address).or_else(|_| socket.set_reuseaddr(true).and_then(|()| socket.bind(address)));
        bound.with_context(|| cannot_listen(address))?;
        let address = socket.local_addr()?;
        let mut options = sql::session::Options { gateway: address.to_string(), ..settings.database()? };
        let mut front = settings.gateway();
        prepare_security(&settings, address, &mut options.security, &mut front)?;
        Ok(Prepared { socket, address, settings, options, front })
    }
}

fn cannot_listen(address: SocketAddr) -> String {
    format!("cannot listen on {address}")
}

/// Runs a gateway over the nodes until it is told to stop.
pub async fn serve(
    Prepared { socket, address, settings, options, front }: Prepared,
    client: Arc<dyn NodeClient>,
    routing: RouterOptions,
    metrics: &Sources,
    tracer: Option<Arc<Tracer>>,
    mut stop: StopSignal,
) -> Result<()> {
    let runtime: Arc<dyn Runtime> = Arc::new(TokioRuntime::new(Handle::current()));
    let router = Router::new(client, runtime.clone(), routing);
    let transactions = TxnClient::new(Arc::new(router), runtime.clone(), settings.transactions());
    let database = Database::new(transactions.clone(), sql::session::Options { tracer, ..options });
    let counted = database.clone();
    metrics.add(move || counted.metrics());
    tokio::select! {
        () = bootstrap(&database) => {}
        () = stop.raised() => return Ok(()),
    }
    socket.set_reuseaddr(true)?;
    let listener = socket.listen(BACKLOG).with_context(|| cannot_listen(address))?;
    database.start_background();
    tracing::info!(%address, "gateway serves");
    if let Some(directory) = settings.secrets.as_ref().filter(|_| !settings.is_insecure()) {
        let directory = directory.display();
        announce(&format!(
            "The first sign-in: locus sql --secrets {directory} --url postgresql://locus@{address}/locus"
        ));
    }
    // Programs wait for this line and read no further.
    announce(&format!("SQL: postgresql://locus@{address}/locus"));
    runtime.spawn(Box::pin(keep_history(database.clone())));
    Arc::new(Gateway::new(database.clone(), runtime, front)).serve(listener, stop.receiver()).await;
    if !matches!(tokio::time::timeout(RELEASE_PATIENCE, database.save_history()).await, Ok(Ok(()))) {
        tracing::info!("the last seconds are missing in the history of statements");
    }
    // Else others would wait until the locks of its last transactions have expired.
    let (runtime, until) = (&transactions.runtime, transactions.runtime.now() + RELEASE_PATIENCE);
    while transactions.has_background_work() && runtime.now() < until {
        runtime.sleep(Duration::from_millis(5)).await;
    }
    tracing::info!("gateway stopped");
    Ok(())
}

/// Runs until the process ends.
async fn keep_history(database: Arc<Database>) {
    loop {
        tokio::time::sleep(SAVE_HISTORY_EVERY).await;
        if let Err(error) = database.save_history().await {
            tracing::debug!(%error, "saving the history of statements: trying again later");
        }
    }
}

/// Secrets from disk, threads for passwords, a certificate for clients; or a loud word that nobody proves anything.
fn prepare_security(
    settings: &GatewaySettings,
    address: SocketAddr,
    security: &mut Security,
    front: &mut ::gateway::Options,
) -> Result<()> {
    security.jobs = Arc::new(HashingThreads::new());
    security.insecure = settings.is_insecure();
    if security.insecure {
        if !address.ip().is_loopback() {
            bail!("--insecure trusts whoever connects: it listens on loopback only, not on {address}");
        }
        tracing::warn!("{INSECURE}");
        let _may_be_closed = writeln!(std::io::stderr(), "{INSECURE}");
    }
    match &settings.secrets {
        Some(directory) => {
            let secrets = Secrets::open(directory)?;
            security.cluster_key = Some(secrets.key());
            if !security.insecure {
                front.tls = Some(secrets.tls(&[address.ip()])?);
                let directory = directory.clone();
                let list = move || cert::list::rows(&directory).map_err(|error| format!("{error:#}"));
                security.certificates = Some(Arc::new(list));
            }
        }
        None if security.insecure => {}
        None => bail!("where are the cluster's key and certificates? (--secrets DIR, the same on all gateways)"),
    }
    Ok(())
}

/// Prepares a new database. The nodes may come up later than the gateway: it waits for them.
async fn bootstrap(database: &Database) {
    while let Err(error) = database.bootstrap().await {
        tracing::warn!(%error, "the cluster does not answer yet");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}
