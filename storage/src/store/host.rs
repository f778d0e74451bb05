//! What every part of a store works with.

use std::sync::Arc;

use base::{Monotonic, NodeId, RangeId, Rng};

use crate::{
    engine::Engine,
    members::Members,
    store::{
        Options,
        events::{EventKind, Events},
        output::{Context, Output},
    },
};

/// The settings, members, engine and randomness of a node, with the time and the output of the current step. It decides nothing.
pub(super) struct Host {
    pub(super) options: Options,
    /// The newest list that this node knows.
    pub(super) members: Members,
    pub(super) engine: Arc<dyn Engine>,
    pub(super) rng: Rng,
    pub(super) now: Monotonic,
    pub(super) wall_ms: u64,
    pub(super) opened_at: Monotonic,
    /// See [`Event::Stopping`](crate::message::Event).
    pub(super) is_stopping: bool,
    /// This and the next: see `store::health`.
    pub(super) is_sick: bool,
    pub(super) disk_lag: u64,
    pub(super) out: Output,
    pub(super) events: Events,
}

impl Host {
    pub(super) fn new(options: Options, members: Members, engine: Arc<dyn Engine>, rng: Rng, now: Monotonic) -> Host {
        let out = Output { sequence: 1, ..Output::default() };
        Host {
            options,
            members,
            engine,
            rng,
            now,
            wall_ms: 0,
            opened_at: now,
            is_stopping: false,
            is_sick: false,
            disk_lag: 0,
            out,
            events: Events::default(),
        }
    }

    /// The other members.
    pub(super) fn others(&self) -> Vec<NodeId> {
        self.members.others(self.options.node).collect()
    }

    /// The context for a call of a replica.
    pub(super) fn context(&mut self) -> Context<'_> {
        Context { now: self.now, options: &self.options, engine: &self.engine, out: &mut self.out }
    }

    pub(super) fn note(&mut self, kind: EventKind, range: Option<RangeId>, node: Option<NodeId>) {
        self.events.note(self.wall_ms, kind, range, node);
    }
}
