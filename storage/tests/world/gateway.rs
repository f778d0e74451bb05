//! The real router on the simulated network: all futures are polled once in every millisecond of the world.

use std::{
    collections::BTreeMap,
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use base::{BoxFuture, Monotonic, NodeId, Rng, Runtime};
use parking_lot::Mutex;
use storage::{
    message::{ClientId, RequestBody, ResponseBody},
    router::{CallError, NodeClient, Router, RouterOptions},
};

use super::World;

pub struct Gateway {
    pub router: Router,
    pub wire: Wire,
}

/// The router's clock and connections.
#[derive(Clone)]
pub struct Wire(Arc<Mutex<State>>);

struct State {
    now: Monotonic,
    rng: Rng,
    tasks: Vec<BoxFuture<'static, ()>>,
    last_id: u64,
    unsent: Vec<(u64, Duration, RequestBody)>,
    calls: BTreeMap<u64, Call>,
}

struct Call {
    node: NodeId,
    answer: Option<Result<ResponseBody, CallError>>,
}

impl Gateway {
    pub fn new(world: &mut World) -> Gateway {
        let (now, rng) = (Monotonic(world.now), world.rng.split());
        let state = State { now, rng, tasks: Vec::new(), last_id: 0, unsent: Vec::new(), calls: BTreeMap::new() };
        let wire = Wire(Arc::new(Mutex::new(state)));
        let nodes = world.nodes.keys().map(|node| (NodeId(*node), String::new())).collect();
        Gateway { router: Router::new(Arc::new(wire.clone()), Arc::new(wire.clone()), RouterOptions::new(nodes)), wire }
    }

    /// Lets one millisecond pass.
    pub fn step(&self, world: &mut World) {
        let mut tasks = std::mem::take(&mut self.wire.0.lock().tasks);
        tasks.retain_mut(|task| task.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        let state = &mut *self.wire.0.lock();
        state.tasks.append(&mut tasks);
        for (id, timeout, body) in state.unsent.drain(..) {
            world.request(state.calls[&id].node.0, ClientId(1), id, timeout.as_millis() as u32, body);
        }
        world.run(Duration::from_millis(1));
        state.now = Monotonic(world.now);
        for (_, _, id, body) in world.replies.drain(..) {
            if let Some(call) = state.calls.get_mut(&id) {
                call.answer = Some(Ok(body));
            }
        }
        for call in state.calls.values_mut().filter(|call| world.store(call.node.0).is_none()) {
            call.answer.get_or_insert(Err(CallError::Lost("the connection broke".into())));
        }
    }
}

impl Drop for Gateway {
    /// Tasks hold the wire that holds them.
    fn drop(&mut self) {
        let tasks = std::mem::take(&mut self.wire.0.lock().tasks);
        drop(tasks);
    }
}

impl Runtime for Wire {
    fn now(&self) -> Monotonic {
        self.0.lock().now
    }

    fn wall_micros(&self) -> i64 {
        0
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        let (wire, end) = (self.clone(), self.now() + duration);
        Box::pin(poll_fn(move |_| if wire.now() >= end { Poll::Ready(()) } else { Poll::Pending }))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.0.lock().tasks.push(task);
    }

    fn random_u64(&self) -> u64 {
        self.0.lock().rng.next_u64()
    }
}

impl NodeClient for Wire {
    fn call(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<ResponseBody, CallError>> {
        let mut state = self.0.lock();
        state.last_id += 1;
        let id = state.last_id;
        state.unsent.push((id, timeout, body));
        state.calls.insert(id, Call { node, answer: None });
        Box::pin(poll_fn(move |_| {
            let answered = self.0.lock().calls.extract_if(id..=id, |_, call| call.answer.is_some()).next();
            answered.and_then(|(_, call)| call.answer).map_or(Poll::Pending, Poll::Ready)
        }))
    }
}
