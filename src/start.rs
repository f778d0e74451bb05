//! `locus start`: all tiers in one process. Calls between them are function calls.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, sync::Arc};

use anyhow::Result;
use base::NodeId;
use clap::Args;
use storage::{router::RouterOptions, shell::NodeOptions};
use tokio::{net::TcpListener, task::JoinHandle};

use crate::{
    config::{File, GatewaySettings, NodeSettings, default_data},
    gateway,
    metrics::MetricsArgs,
    node,
    process::StopSignal,
    secrets::{self, Holder},
    traces::{Collector, Sampling},
    web::{self, WebSettings},
};

#[derive(Args)]
pub struct StartArgs {
    /// Directory of the data [default: ~/.local/share/locus/start]
    #[arg(long, env = "LOCUS_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// Where to listen for PostgreSQL clients [default: 127.0.0.1:7432]
    #[arg(long, env = "LOCUS_SQL_ADDR", value_name = "ADDR", value_parser = crate::config::listen_address)]
    sql_addr: Option<SocketAddr>,
    /// Where the page listens for browsers [default: 127.0.0.1:7480, or any free port where that one is taken]
    #[arg(long, env = "LOCUS_WEB_ADDR", value_name = "ADDR", value_parser = crate::config::listen_address)]
    web_addr: Option<SocketAddr>,
    #[command(flatten)]
    web: WebSettings,
    #[command(flatten)]
    node: NodeSettings,
    #[command(flatten)]
    gateway: GatewaySettings,
    #[command(flatten)]
    metrics: MetricsArgs,
    #[command(flatten)]
    collector: Collector,
    #[command(flatten)]
    sampling: Sampling,
}

pub async fn run(arguments: StartArgs, file: &File, stop: StopSignal) -> Result<()> {
    let id = NodeId(1);
    let data = arguments.data.or_else(|| file.data.clone()).unwrap_or_else(|| default_data("start"));
    // Nobody needs to reach the node but `locus status`: any port will do.
    let listen = SocketAddr::from(([127, 0, 0, 1], 0));
    let cluster = file.cluster.clone();
    let mut settings = arguments.gateway.over(&file.gateway_settings());
    if !settings.is_insecure() {
        settings.secrets.get_or_insert_with(|| data.join("secrets"));
    }
    // Where there is room for the data.
    settings.temp_dir.get_or_insert_with(|| data.join("temp"));
    let mut options = NodeOptions::new(id, listen, BTreeMap::new());
    options.store.versions = file.versions;
    options.transport = secrets::transport(settings.secrets.as_deref(), settings.is_insecure(), Holder::Node(id))?;
    let node_settings = arguments.node.over(&file.node);
    // No session outlives this process, so none comes back for its locks.
    let leaders = txn::server::Options { grace: std::time::Duration::ZERO, ..node_settings.leaders() };
    let exporter = arguments.metrics.serve(file).await?;
    exporter.sources.add_caches(&leaders);
    let node = node::start(options, data, cluster, &node_settings, leaders)?;
    exporter.sources.add_node(node.client());
    let routing = RouterOptions::within(id, node.local_addr().to_string());
    let prepared = gateway::Prepared::bind(gateway::sql_addr(arguments.sql_addr, file), settings.clone())?;
    let page = web::listener(arguments.web_addr.or(file.web_addr)).await?;
    let mut page_settings = arguments.web.over(&file.web);
    if !settings.is_insecure() {
        let own = settings.secrets.as_deref().map(secrets::trusted);
        page_settings.gateway_authority = page_settings.gateway_authority.or(own);
    }
    let gateway = secrets::reachable(prepared.address);
    let (metrics, process) = (&exporter.sources, ("start", gateway.to_string()));
    let traces = arguments.collector.export(Some(&arguments.sampling), file, process, metrics)?;
    let server = web::Server::new(gateway.to_string(), &page_settings, metrics, traces.tracer.clone())?;
    let page = serve_page(server.announce(&page)?, page, stop.clone());
    let (client, tracer) = (Arc::new(node.sql_client()), traces.tracer.clone());
    let served = gateway::serve(prepared, client, routing, metrics, tracer, stop).await;
    // It was told to stop as well.
    page.abort();
    let ended = node::shut_down(node).await;
    traces.finish().await;
    served.and(ended)
}

#[allow(clippy::disallowed_methods)]
fn serve_page(server: Arc<web::Server>, listener: TcpListener, stop: StopSignal) -> JoinHandle<()> {
    tokio::spawn(server.serve(listener, stop))
}
