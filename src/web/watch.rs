//! What the web tier tells about itself: counters, and a span for some of its requests.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use base::trace::{Attribute, OpenSpan, Tracer};
use hyper::StatusCode;
use storage::Metric;

#[derive(Default)]
pub struct Watch {
    tracer: Option<Arc<Tracer>>,
    requests: AtomicU64,
    refusals: AtomicU64,
    sessions_begun: AtomicU64,
    sessions_ended: AtomicU64,
}

impl Watch {
    pub fn new(tracer: Option<Arc<Tracer>>) -> Watch {
        Watch { tracer, ..Watch::default() }
    }

    /// Counts a request and perhaps begins its span. The name is never the address, which may hold a statement for the editor;
    /// and no header is honoured, since nobody has signed in.
    pub fn begin_request(&self, name: &'static str) -> Option<OpenSpan> {
        self.requests.fetch_add(1, Relaxed);
        self.tracer.as_ref()?.sample(None, || name.to_owned())
    }

    pub fn end_request(&self, span: Option<OpenSpan>, status: StatusCode) {
        self.refusals.fetch_add(u64::from(status.is_client_error() || status.is_server_error()), Relaxed);
        if let Some(mut span) = span {
            span.set("http.response.status_code", Attribute::Number(status.as_u16().into()));
            span.set_error(status.canonical_reason().filter(|_| status.is_server_error()));
        }
    }

    /// Counts a session while it is relayed.
    pub async fn session(&self, relay: impl Future<Output = ()>) {
        self.sessions_begun.fetch_add(1, Relaxed);
        relay.await;
        self.sessions_ended.fetch_add(1, Relaxed);
    }

    pub fn metrics(&self) -> Vec<Metric> {
        let (ended, begun) = (self.sessions_ended.load(Relaxed), self.sessions_begun.load(Relaxed));
        let all = [
            ("requests", true, self.requests.load(Relaxed)),
            ("requests_refused", true, self.refusals.load(Relaxed)),
            ("sessions_opened", true, begun),
            ("sessions", false, begun.saturating_sub(ended)),
        ];
        all.map(|(name, is_counter, value)| Metric { name: format!("locus_web_{name}"), is_counter, value }).into()
    }
}
