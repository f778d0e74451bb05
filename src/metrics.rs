//! `--metrics-addr`: the counters and gauges of this process in Prometheus's text format, at `/metrics`. They are this process's rows of
//! `locus.metrics`, and those of the web tier and of traces: numbers only, nothing out of anybody's tables, so nobody is asked to sign in.

use std::{
    convert::Infallible,
    fmt::Write,
    net::SocketAddr,
    sync::{Arc, OnceLock},
    time::Duration,
};

use anyhow::{Context, Result};
use bytes::Bytes;
use clap::Args;
use gateway::{Lobby, Stranger};
use http_body_util::Full;
use hyper::{Request, Response, StatusCode, body::Incoming, header, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use storage::{
    Metric,
    message::{RequestBody, ResponseBody},
    shell::NodeHandle,
};
use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::timeout,
};

use crate::{config::File, web::plain};

/// Scrapers served at the same time.
const CONNECTIONS_MAX: usize = 24;
/// How long one connection may last.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Args)]
pub struct MetricsArgs {
    /// Serve this process's counters and gauges to Prometheus at http://ADDR/metrics, to whoever can reach it [default: nowhere]
    #[arg(long, env = "LOCUS_METRICS_ADDR", value_name = "ADDR", value_parser = crate::config::listen_address)]
    metrics_addr: Option<SocketAddr>,
}

/// Serves until it is dropped.
#[derive(Default)]
pub struct Exporter {
    pub sources: Arc<Sources>,
    server: JoinSet<()>,
}

/// The tiers of this process, each from the moment that it runs.
#[derive(Default)]
pub struct Sources {
    node: OnceLock<NodeHandle>,
    /// Those that answer at once.
    others: Mutex<Vec<Box<dyn Fn() -> Vec<Metric> + Send>>>,
}

impl MetricsArgs {
    /// Begins to serve, if an address was given. Fails if it is not free.
    pub async fn serve(&self, file: &File) -> Result<Exporter> {
        let mut exporter = Exporter::default();
        if let Some(address) = self.metrics_addr.or(file.metrics_addr) {
            let listener = TcpListener::bind(address).await.with_context(|| format!("cannot listen on {address}"))?;
            tracing::info!(address = %listener.local_addr()?, "metrics are served");
            exporter.server.spawn(accept(listener, exporter.sources.clone()));
        }
        Ok(exporter)
    }
}

impl Sources {
    pub fn add_node(&self, node: NodeHandle) {
        self.node.get_or_init(|| node);
    }

    pub fn add_caches(&self, leaders: &txn::server::Options) {
        let (columns, rows) = (leaders.columns.clone(), leaders.rows.clone());
        self.add(move || {
            let (columns, rows) = (columns.stats(), rows.stats());
            let metric = |(name, is_counter, value)| Metric { name: format!("locus_{name}"), is_counter, value };
            let all = [
                ("column_cache_bytes", false, columns.bytes),
                ("column_cache_rows_scanned", true, columns.rows_scanned),
                ("column_cache_segments_made", true, columns.segments_made),
                ("row_cache_bytes", false, rows.bytes),
                ("row_cache_hits", true, rows.hits),
                ("row_cache_blocks_filled", true, rows.blocks_filled),
            ];
            all.map(metric).into()
        });
    }

    pub fn add(&self, source: impl Fn() -> Vec<Metric> + Send + 'static) {
        self.others.lock().push(Box::new(source));
    }

    async fn answer(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        if request.uri().path() != "/metrics" {
            return plain(StatusCode::NOT_FOUND, "The metrics are at /metrics.\n");
        }
        let mut metrics: Vec<Metric> = self.others.lock().iter().flat_map(|source| source()).collect();
        if let Some(node) = self.node.get() {
            match node.request(RequestBody::NodeStatus, SCRAPE_TIMEOUT / 2).await {
                Ok(ResponseBody::Node(status)) => metrics.extend(status.metrics()),
                _ => return plain(StatusCode::SERVICE_UNAVAILABLE, "The node does not answer.\n"),
            }
        }
        let mut answer = Response::new(Full::from(exposition(&metrics)));
        let format = header::HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
        answer.headers_mut().insert(header::CONTENT_TYPE, format);
        answer
    }
}

async fn accept(listener: TcpListener, sources: Arc<Sources>) {
    let (mut connections, lobby) = (JoinSet::new(), Lobby::new(CONNECTIONS_MAX));
    loop {
        while connections.try_join_next().is_some() {}
        let (stream, _, stranger) = lobby.accept(&listener).await;
        connections.spawn(scrape(stranger, stream, sources.clone()));
    }
}

async fn scrape(stranger: Stranger, stream: TcpStream, sources: Arc<Sources>) {
    let service = service_fn(|request| async {
        stranger.has_spoken();
        Ok::<_, Infallible>(sources.answer(request).await)
    });
    let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
    if !matches!(stranger.until_displaced(timeout(SCRAPE_TIMEOUT, connection)).await, Some(Ok(Ok(())))) {
        tracing::debug!("a scrape of metrics did not come to its end");
    }
}

/// By Prometheus's convention the name of a counter ends in `_total`.
fn exposition(metrics: &[Metric]) -> String {
    let mut text = String::new();
    for metric @ Metric { name, is_counter, value } in metrics {
        let suffix = if *is_counter { "_total" } else { "" };
        let _strings_do_not_fail = writeln!(text, "# TYPE {name}{suffix} {}\n{name}{suffix} {value}", metric.kind());
    }
    text
}
