//! The spans of traced requests: one at the caller and one at the node. Their context travels in the frame, beside the request, so the
//! core knows nothing of it.

use std::{collections::HashMap, sync::Arc};

use base::{
    BoxFuture, NodeId,
    trace::{self, Attribute, OpenSpan, SpanContext, SpanKind, Tracer},
};
use parking_lot::Mutex;

use crate::{
    message::{Request, RequestBody, Response, ResponseBody},
    router::CallError,
};

type Answer<'a> = BoxFuture<'a, Result<ResponseBody, CallError>>;

/// Makes a call by `send`, which gets the context that is to travel with it if the caller is traced.
pub fn call<'a>(
    node: NodeId,
    kind: SpanKind,
    body: RequestBody,
    send: impl FnOnce(RequestBody, Option<SpanContext>) -> Answer<'a>,
) -> Answer<'a> {
    let Some(mut span) = trace::child(name(&body), kind) else { return send(body, None) };
    span.set("locus.node", Attribute::Number(node.0));
    note_request(&mut span, &body);
    let answer = send(body, Some(span.context()));
    Box::pin(async move {
        let answer = answer.await;
        match &answer {
            Ok(body) => note_answer(&mut span, body),
            Err(CallError::Unsent(_)) => span.set_error(Some("unsent")),
            Err(CallError::Lost(_)) => span.set_error(Some("lost")),
        }
        answer
    })
}

/// The traced requests of one connection that wait for their answers: no more than it may have in flight.
pub struct Served {
    tracer: Arc<Tracer>,
    // Only ever looked up by id: the order of a HashMap does not show.
    open: Mutex<HashMap<u64, OpenSpan>>,
}

impl Served {
    pub fn new(tracer: Arc<Tracer>) -> Served {
        Served { tracer, open: Mutex::default() }
    }

    pub fn begin(&self, caller: SpanContext, request: &Request) {
        let mut span = self.tracer.begin(Some(caller), name(&request.body).to_owned(), SpanKind::Server);
        note_request(&mut span, &request.body);
        // It stays so if the connection ends first.
        span.set_error(Some("abandoned"));
        self.open.lock().insert(request.id, span);
    }

    pub fn end(&self, response: &Response) {
        let span = self.open.lock().remove(&response.id);
        if let Some(mut span) = span {
            note_answer(&mut span, &response.body);
        }
    }
}

fn name(body: &RequestBody) -> &'static str {
    match body {
        RequestBody::Evaluate { .. } | RequestBody::EvaluateNow { .. } => "node.evaluate",
        RequestBody::ReadClosed { .. } => "node.read_closed",
        RequestBody::Stamp { .. } => "node.timestamp",
        RequestBody::Fence { .. } => "node.fence",
        RequestBody::Lookup { .. } => "node.lookup",
        RequestBody::LocalRanges | RequestBody::NodeStatus => "node.status",
        _ => "node.administer",
    }
}

fn note_request(span: &mut OpenSpan, body: &RequestBody) {
    if let Some(range) = body.range() {
        span.set("locus.range", Attribute::Number(range.0));
    }
}

fn note_answer(span: &mut OpenSpan, body: &ResponseBody) {
    if let ResponseBody::Evaluated { reply, replicated } = body {
        span.set("locus.replicated", Attribute::Flag(*replicated));
        span.set("locus.reply_bytes", Attribute::Number(reply.len() as u64));
    }
    span.set_error(match body {
        ResponseBody::NotLeader { .. } => Some("not_leader"),
        ResponseBody::RangeChanged(_) => Some("range_changed"),
        ResponseBody::Overloaded(_) => Some("overloaded"),
        ResponseBody::Timeout { .. } => Some("timeout"),
        ResponseBody::Refused(_) => Some("refused"),
        ResponseBody::TooLarge(_) => Some("too_large"),
        _ => None,
    });
}
