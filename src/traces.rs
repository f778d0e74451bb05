//! `--otlp-endpoint`: sends the spans of this process to a collector, by OTLP over HTTP in its JSON encoding. Nothing waits for the
//! collector but the one task that sends, and what it does not take is dropped and counted.

mod otlp;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use base::trace::{SpanRecord, Tracer};
use clap::Args;
use hyper::{
    HeaderMap, Method, Uri,
    header::{self, HeaderName, HeaderValue},
};
use object_store::{
    ClientOptions,
    client::{HttpClient, HttpConnector, HttpRequest},
};
use serde::Deserialize;
use storage::{Metric, shell::TokioRuntime};
use tokio::{runtime::Handle, sync::oneshot, task::JoinSet, time::timeout};

use self::otlp::Resource;
use crate::{backup::http::Connector, config::File, metrics::Sources};

const DEFAULT_RATIO: f64 = 0.01;
/// The pause between two looks at the queue.
const EXPORT_EVERY: Duration = Duration::from_millis(500);
/// Spans of one request.
const BATCH_MAX: usize = 512;
/// How long the collector may take for one request.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a process that stops waits for it.
const LAST_EXPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Where spans go.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Collector {
    /// Send traces to this OpenTelemetry collector by OTLP/HTTP, such as http://localhost:4318 [default: nothing is traced]
    #[arg(long = "otlp-endpoint", env = "LOCUS_OTLP_ENDPOINT", value_name = "URL")]
    endpoint: Option<String>,
    /// A header for the collector, such as its key; once per header
    #[arg(long = "otlp-header", env = "LOCUS_OTLP_HEADERS", value_name = "NAME=VALUE")]
    #[arg(value_delimiter = ',', hide_env_values = true)]
    headers: Vec<String>,
}

/// For processes at which traces begin. Nodes trace what comes to them traced.
#[derive(Args)]
pub struct Sampling {
    /// The share of statements, and of requests to the page, that are traced, from 0 to 1. A client's traceparent overrules it
    /// [default: 0.01]
    #[arg(long, env = "LOCUS_TRACE_RATIO", value_name = "SHARE")]
    trace_ratio: Option<f64>,
}

/// Exports until it is finished or dropped.
#[derive(Default)]
pub struct Traces {
    /// `None`: nothing is traced.
    pub tracer: Option<Arc<Tracer>>,
    /// The task ends when this is dropped.
    running: Option<oneshot::Sender<()>>,
    task: JoinSet<()>,
}

struct Sender {
    tracer: Arc<Tracer>,
    client: HttpClient,
    uri: Uri,
    headers: HeaderMap,
    resource: Resource,
    exported: AtomicU64,
    undelivered: AtomicU64,
    /// So that the log tells of an outage once.
    is_failing: AtomicBool,
}

impl Collector {
    /// Begins to export, if there is an endpoint, and adds the counters of that to `metrics`. `tier` and `instance` name the process.
    /// Fails for a wrong URL, header or ratio; not for a collector that is away.
    pub fn export(
        &self,
        sampling: Option<&Sampling>,
        file: &File,
        (tier, instance): (&str, String),
        metrics: &Sources,
    ) -> Result<Traces> {
        let Some(endpoint) = self.endpoint.as_ref().or(file.otlp.endpoint.as_ref()) else {
            return Ok(Traces::default());
        };
        let ratio = sampling.map_or(0.0, |flags| flags.trace_ratio.or(file.trace_ratio).unwrap_or(DEFAULT_RATIO));
        ensure!((0.0..=1.0).contains(&ratio), "--trace-ratio is from 0 to 1, not {ratio}");
        let tracer = Tracer::new(Arc::new(TokioRuntime::new(Handle::current())), ratio);
        let sender = Arc::new(Sender {
            tracer: tracer.clone(),
            client: Connector.connect(&ClientOptions::default())?,
            uri: traces_uri(endpoint).context("in --otlp-endpoint")?,
            headers: headers(if self.headers.is_empty() { &file.otlp.headers } else { &self.headers })?,
            resource: Resource { service: format!("locus-{tier}"), instance },
            exported: AtomicU64::new(0),
            undelivered: AtomicU64::new(0),
            is_failing: AtomicBool::new(false),
        });
        tracing::info!(to = %sender.uri, "traces are exported");
        let counted = sender.clone();
        metrics.add(move || counted.metrics());
        let ((running, stopped), mut task) = (oneshot::channel(), JoinSet::new());
        task.spawn(async move { sender.run(stopped).await });
        Ok(Traces { tracer: Some(tracer), running: Some(running), task })
    }
}

impl Traces {
    /// Sends the last spans, if the collector is quick.
    pub async fn finish(mut self) {
        drop(self.running);
        if timeout(LAST_EXPORT_TIMEOUT, self.task.join_next()).await.is_err() {
            tracing::warn!("the collector has not taken the last spans");
        }
    }
}

impl Sender {
    async fn run(&self, mut stopped: oneshot::Receiver<()>) {
        loop {
            let is_last = timeout(EXPORT_EVERY, &mut stopped).await.is_ok();
            self.export(&self.tracer.take()).await;
            if is_last {
                return;
            }
        }
    }

    /// Gives up all of them at the first failure: newer spans are worth more than a second try.
    async fn export(&self, mut spans: &[SpanRecord]) {
        while !spans.is_empty() {
            let (batch, rest) = spans.split_at(spans.len().min(BATCH_MAX));
            let sent = timeout(EXPORT_TIMEOUT, self.send(batch)).await.unwrap_or_else(|late| Err(late.into()));
            let was_failing = self.is_failing.swap(sent.is_err(), Relaxed);
            if let Err(error) = sent {
                if !was_failing {
                    tracing::warn!(to = %self.uri, "spans are dropped until the collector takes them: {error:#}");
                }
                self.undelivered.fetch_add(spans.len() as u64, Relaxed);
                return;
            }
            if was_failing {
                tracing::info!("the collector takes spans again");
            }
            self.exported.fetch_add(batch.len() as u64, Relaxed);
            spans = rest;
        }
    }

    async fn send(&self, spans: &[SpanRecord]) -> Result<()> {
        let mut request = HttpRequest::new(otlp::encode(&self.resource, spans).into());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = self.uri.clone();
        *request.headers_mut() = self.headers.clone();
        let status = self.client.execute(request).await?.status();
        ensure!(status.is_success(), "it answers {status}");
        Ok(())
    }

    fn metrics(&self) -> Vec<Metric> {
        let dropped = self.undelivered.load(Relaxed) + self.tracer.overflowed();
        let counters = [("locus_spans_exported", self.exported.load(Relaxed)), ("locus_spans_dropped", dropped)];
        counters.map(|(name, value)| Metric { name: name.to_owned(), is_counter: true, value }).into()
    }
}

/// Appends the path that OTLP has for traces, unless it is there.
fn traces_uri(endpoint: &str) -> Result<Uri> {
    const PATH: &str = "/v1/traces";
    let uri: Uri = format!("{}{PATH}", endpoint.trim_end_matches('/').trim_end_matches(PATH)).parse()?;
    let has_user = uri.authority().is_some_and(|authority| authority.as_str().contains('@'));
    if !matches!(uri.scheme_str(), Some("http" | "https")) || has_user || uri.query().is_some() {
        bail!("expected http://HOST:PORT or https://HOST:PORT, perhaps with a path; keys go into --otlp-header");
    }
    Ok(uri)
}

fn headers(given: &[String]) -> Result<HeaderMap> {
    let mut headers = HeaderMap::from_iter([(header::CONTENT_TYPE, HeaderValue::from_static("application/json"))]);
    for entry in given {
        let parse = |(name, value): (&str, &str)| Some((name.parse::<HeaderName>().ok()?, value.parse().ok()?));
        // It may be a secret, so the error does not quote it.
        let (name, value) = entry.split_once('=').and_then(parse).context("--otlp-header takes NAME=VALUE")?;
        headers.append(name, value);
    }
    Ok(headers)
}
