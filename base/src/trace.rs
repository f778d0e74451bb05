//! Spans of distributed traces, in the model of OpenTelemetry.
//!
//! A [`Tracer`] decides which work is traced and queues the spans that have ended; somebody else exports them. Work that runs
//! [`within`] a span finds it by [`child`], so the layers in between need not pass it on. Where nothing is traced, no clock is read
//! and no random number drawn. See `docs/decisions/2026-12-26-traces.md`.

use std::{
    cell::RefCell,
    fmt,
    future::poll_fn,
    mem,
    pin::{Pin, pin},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use serde::{Deserialize, Serialize};

use crate::{Monotonic, Runtime};

/// Spans that wait for their export; further ones are dropped.
pub const QUEUE_MAX: usize = 8192;
/// Texts of attributes are cut here.
const TEXT_BYTES_MAX: usize = 2 << 10;

thread_local! {
    static CURRENT: RefCell<Option<Parent>> = const { RefCell::new(None) };
}

/// The source of the spans of one process.
pub struct Tracer {
    runtime: Arc<dyn Runtime>,
    /// The share of work that is traced where the caller has no opinion.
    ratio: f64,
    queue: Mutex<Vec<SpanRecord>>,
    overflowed: AtomicU64,
}

/// Names a span in any process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpanContext {
    pub trace_id: u128,
    pub span_id: u64,
}

/// What a client says of its own trace: the `traceparent` of W3C Trace Context, section 3.2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traceparent {
    pub context: SpanContext,
    pub is_sampled: bool,
}

/// The part that a span has in a call between processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanKind {
    Internal,
    Server,
    Client,
}

/// The value of an attribute. It leaves the cluster: never a key, a constant of a statement, or the message of an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attribute {
    Text(String),
    Number(u64),
    Flag(bool),
}

/// A span as it is exported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpanRecord {
    pub context: SpanContext,
    pub parent_id: Option<u64>,
    pub name: String,
    pub kind: SpanKind,
    /// Since 1970, by the wall clock of this process.
    pub start_micros: i64,
    pub duration: Duration,
    pub attributes: Vec<(&'static str, Attribute)>,
    /// The class of the error with which it has ended.
    pub error: Option<&'static str>,
}

/// A span under way. It ends when it is dropped.
pub struct OpenSpan {
    parent: Parent,
    started: Monotonic,
    /// Taken at the end. Boxed, as futures have room for an `Option<OpenSpan>` whether or not they are traced.
    record: Option<Box<SpanRecord>>,
}

/// A span as the parent of others. It may have ended.
#[derive(Clone)]
pub struct Parent {
    tracer: Arc<Tracer>,
    context: SpanContext,
}

impl Tracer {
    /// `ratio` is from 0 to 1.
    pub fn new(runtime: Arc<dyn Runtime>, ratio: f64) -> Arc<Tracer> {
        Arc::new(Tracer { runtime, ratio, queue: Mutex::default(), overflowed: AtomicU64::new(0) })
    }

    /// Begins the span of what a client asks for, if that is to be traced: as the client says, or else by chance.
    pub fn sample(self: &Arc<Tracer>, client: Option<Traceparent>, name: impl FnOnce() -> String) -> Option<OpenSpan> {
        let is_sampled = match client {
            Some(client) => client.is_sampled,
            None => f64::from(self.runtime.random_u64() as u32) < self.ratio * (1u64 << 32) as f64,
        };
        is_sampled.then(|| self.begin(client.map(|client| client.context), name(), SpanKind::Server))
    }

    /// Begins a span; without a parent, a new trace.
    pub fn begin(self: &Arc<Tracer>, parent: Option<SpanContext>, name: String, kind: SpanKind) -> OpenSpan {
        // An id of zero means none.
        let trace_id = parent.map_or_else(|| self.runtime.random_u128().max(1), |parent| parent.trace_id);
        let context = SpanContext { trace_id, span_id: self.runtime.random_u64().max(1) };
        let record = SpanRecord {
            context,
            parent_id: parent.map(|parent| parent.span_id),
            name,
            kind,
            start_micros: self.runtime.wall_micros(),
            duration: Duration::ZERO,
            attributes: Vec::new(),
            error: None,
        };
        let parent = Parent { tracer: Arc::clone(self), context };
        OpenSpan { parent, started: self.runtime.now(), record: Some(Box::new(record)) }
    }

    /// Removes and returns the spans that have ended.
    pub fn take(&self) -> Vec<SpanRecord> {
        mem::take(&mut *self.queue())
    }

    /// Returns the number of spans that have found the queue full.
    pub fn overflowed(&self) -> u64 {
        self.overflowed.load(Ordering::Relaxed)
    }

    fn push(&self, record: SpanRecord) {
        let mut queue = self.queue();
        if queue.len() < QUEUE_MAX {
            queue.push(record);
        } else {
            self.overflowed.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn queue(&self) -> MutexGuard<'_, Vec<SpanRecord>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Tracer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tracer").field("ratio", &self.ratio).finish_non_exhaustive()
    }
}

impl OpenSpan {
    pub fn context(&self) -> SpanContext {
        self.parent.context
    }

    pub fn as_parent(&self) -> Parent {
        self.parent.clone()
    }

    /// Adds an attribute.
    pub fn set(&mut self, name: &'static str, mut value: Attribute) {
        if let Attribute::Text(text) = &mut value {
            text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
            text.shrink_to_fit();
        }
        if let Some(record) = &mut self.record {
            record.attributes.push((name, value));
        }
    }

    /// Says with which class of error it ends, if with any.
    pub fn set_error(&mut self, class: Option<&'static str>) {
        if let Some(record) = &mut self.record {
            record.error = class;
        }
    }
}

impl Drop for OpenSpan {
    fn drop(&mut self) {
        if let Some(record) = self.record.take() {
            let tracer = &self.parent.tracer;
            tracer.push(SpanRecord { duration: tracer.runtime.now().since(self.started), ..*record });
        }
    }
}

/// Begins a child of the span [`within`] which this thread works, if there is one.
pub fn child(name: &'static str, kind: SpanKind) -> Option<OpenSpan> {
    CURRENT.with_borrow(|current| {
        current.as_ref().map(|parent| parent.tracer.begin(Some(parent.context), name.to_owned(), kind))
    })
}

/// Runs `work` as a part of `parent`; without one, as it is. Tasks that it spawns are no part of it, unless they [`inherit`].
pub fn within<T>(mut parent: Option<Parent>, mut work: Pin<&mut impl Future<Output = T>>) -> impl Future<Output = T> {
    poll_fn(move |context| {
        let _entered = parent.is_some().then(|| Entered::new(&mut parent));
        work.as_mut().poll(context)
    })
}

/// Makes a task a part of the span within which it is made.
pub fn inherit<T>(task: impl Future<Output = T>) -> impl Future<Output = T> {
    let parent = CURRENT.with_borrow(Option::clone);
    async move { within(parent, pin!(task)).await }
}

/// While it lives its span is the thread's, and its place keeps the one from before. So a panic leaves no span behind.
struct Entered<'a>(&'a mut Option<Parent>);

impl Entered<'_> {
    fn new(parent: &mut Option<Parent>) -> Entered<'_> {
        CURRENT.with_borrow_mut(|current| mem::swap(current, parent));
        Entered(parent)
    }
}

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        CURRENT.with_borrow_mut(|current| mem::swap(current, self.0));
    }
}

impl Traceparent {
    /// Reads `00-TRACE-SPAN-FLAGS`. Later versions may have more behind that.
    pub fn parse(text: &str) -> Option<Traceparent> {
        let mut parts = text.split('-');
        let mut hex = |digits: usize| {
            let is_hex = |part: &&str| part.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
            u128::from_str_radix(parts.next().filter(|part| part.len() == digits).filter(is_hex)?, 16).ok()
        };
        let (version, trace_id, span_id, flags) = (hex(2)?, hex(32)?, hex(16)? as u64, hex(2)?);
        let is_valid = version != 0xff && trace_id != 0 && span_id != 0 && (version > 0 || parts.next().is_none());
        is_valid.then_some(Traceparent { context: SpanContext { trace_id, span_id }, is_sampled: flags & 1 == 1 })
    }
}

#[cfg(test)]
#[path = "trace_test.rs"]
mod tests;
