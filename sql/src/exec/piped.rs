//! Scans whose rows come in columns, and the operators above them that their range leaders run as well (`pushdown::Pipeline`).
//!
//! An aggregate asks its input for a [`Route`]: a scan begins one, and each filter, projection and join above it adds a step or declines.
//! Asking changes nothing. If the route is taken these operators never run; if it is left half way, they go on from there.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use txn::ScanRequest;

use super::{Run, memory::Reservation, narrowing::KeyFilters};
use crate::{
    encode::IndexLayout,
    error::Result,
    expr::Expr,
    plan::{Plan, figures::NodeKey},
    pushdown::{Aggregation, Output, Piped, Pipeline, Program, Step, decode_pushed},
};

/// The rest of a scan's span, once a route that began with it has been left.
pub(super) type Rest = Arc<OnceLock<base::Span>>;

/// A scan that has not begun, and the operators above it.
pub(crate) struct Route {
    /// `None`: no row can match.
    pub request: Option<ScanRequest>,
    pub layout: IndexLayout,
    pub filter: Option<Expr>,
    pub key_filters: KeyFilters,
    pub pipeline: Pipeline,
    /// That of the scan, and of each step.
    pub nodes: Vec<NodeKey>,
    /// The rows of the table, if they have been counted.
    pub table_rows: Option<f64>,
    pub rest: Rest,
}

impl Route {
    /// Returns the route with the step of one more node, if leaders can run that.
    pub fn with(mut self, step: Step, plan: &Plan, run: &Run<'_>) -> Option<Route> {
        self.pipeline.steps.push(step.frozen(run.eval)?);
        self.nodes.push(NodeKey::from(plan));
        Some(self)
    }

    /// Takes the route. With an `aggregation` its nodes do not run, and their rows are counted here for EXPLAIN ANALYZE.
    pub(super) fn take(self, aggregation: Option<Aggregation>, run: &Run<'_>) -> Result<Pipe> {
        let nodes = if aggregation.is_some() { self.nodes } else { Vec::new() };
        let output = Output::Pipeline(Pipeline { aggregation, ..self.pipeline });
        let pushdown = Some(Program::new(self.layout, self.filter, output, run.eval).encode_with(&self.key_filters)?);
        let request = self.request.map(|request| ScanRequest { pushdown, ..request });
        Ok(Pipe { request, answers: Vec::new().into_iter(), nodes, rest: self.rest, memory: run.reservation() })
    }
}

/// A route that has been taken.
pub(super) struct Pipe {
    /// Of the next page; `None`: there is none.
    request: Option<ScanRequest>,
    /// What is left of the last one.
    answers: std::vec::IntoIter<Bytes>,
    nodes: Vec<NodeKey>,
    rest: Rest,
    memory: Reservation,
}

impl Pipe {
    /// Returns the next answer of a leader. It is accounted for until the next call. `wants_all`: the caller will go on to the end.
    pub async fn next(&mut self, wants_all: bool, run: &mut Run<'_>) -> Result<Option<Piped>> {
        let stages: Vec<_> = self.nodes.iter().rev().map(|node| run.enter(*node)).collect();
        let next = self.receive(wants_all, run).await;
        let counts = next.as_ref().ok().and_then(Option::as_ref).map_or(&[][..], |piped| &piped.counts);
        for (position, stage) in stages.into_iter().rev().enumerate() {
            // If the route is left, the operators count their loop themselves.
            run.leave(stage, counts.get(position).copied().unwrap_or(0), matches!(next, Ok(None)));
        }
        next
    }

    async fn receive(&mut self, wants_all: bool, run: &mut Run<'_>) -> Result<Option<Piped>> {
        self.memory.clear();
        let answer = loop {
            run.step().await?;
            if let Some(answer) = self.answers.next() {
                break answer;
            }
            let Some(request) = self.request.take() else { return Ok(None) };
            let page = if wants_all { run.txn.scan_widely(&request) } else { run.txn.scan(&request) }.await?;
            run.state.scanned += page.scanned;
            self.request = page.resume.map(|span| ScanRequest { span, ..request });
            self.answers = page.pushed.into_iter();
        };
        let piped = decode_pushed(&answer)?;
        let waiting: usize = self.answers.as_slice().iter().map(Bytes::len).sum();
        let chunks: usize = piped.chunks.iter().map(|chunk| chunk.size_bytes()).sum();
        self.memory
            .add_bytes(waiting + chunks + piped.partials.as_ref().map_or(0, |partials| partials.size_bytes()))?;
        Ok(Some(piped))
    }

    /// Leaves the rest of the span to the operators of the route. Returns false, having done nothing, unless this is between two pages.
    pub fn leave(&mut self) -> bool {
        let request = self.request.take_if(|_| self.answers.len() == 0);
        request.is_some_and(|request| self.rest.set(request.span).is_ok())
    }
}
