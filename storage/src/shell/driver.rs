//! The loop: take events, step the core, carry out the effects.
//!
//! The core has one owner at a time, but no thread of its own: whoever brings an event (a task that read a socket, a caller
//! in the same process, the log thread after its fsync) takes the core if it is free, steps it and sends what comes out. So
//! a read is served on the thread that received it, and nobody waits for a thread to wake up. If the core is busy the event
//! stays in the mailbox, and the one who has the core takes it up before he leaves. The worker thread ticks, and takes over
//! when a caller has worked for others long enough.
//!
//! The look-ups of a brief read are done by the same thread, after it has given the core back: so they run on all processors at once.

use std::{
    collections::VecDeque,
    iter, mem, process,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use base::{Monotonic, NodeId};
use parking_lot::{Condvar, Mutex};
use tokio::sync::watch;

use super::{
    clients::{Clients, overloaded},
    counters::Counters,
    gauges::Gauges,
    jobs::{self, JobQueue},
    link::Link,
    peers::Peers,
    persist::{FlushQueue, LogQueue},
    repair::Repair,
    runtime::{monotonic_now, wall_millis},
};
use crate::{
    job::Job,
    members::Members,
    message::{ClientId, Effects, Event, Level, Reply, Request, Response, ResponseBody},
    store::Store,
};

/// Requests, and other events, taken by one step of the core.
const ROUND_EVENTS_MAX: usize = 256;

/// After so long a step takes no further request: what it has to say (heartbeats, records of the log) must leave.
const ROUND_TIME_MAX: Duration = Duration::from_millis(10);

/// Rounds after which a caller hands over to the worker thread.
const CALLER_ROUNDS_MAX: usize = 4;

/// Rounds after which the worker thread looks at the clock.
const WORKER_ROUNDS_MAX: usize = 16;

/// Peer messages waiting for the core; more are dropped, as a network would.
const PEER_MESSAGES_MAX: usize = 16_384;

/// The core, as the loop sees it.
pub trait Machine: Send {
    fn step_all(&mut self, events: &mut dyn Iterator<Item = Event>, now: Monotonic, wall_ms: u64) -> Effects;
}

impl Machine for Store {
    fn step_all(&mut self, events: &mut dyn Iterator<Item = Event>, now: Monotonic, wall_ms: u64) -> Effects {
        Store::step_all(self, events, now, wall_ms)
    }
}

/// What came of [`Driver::step_request`].
pub enum Stepped<T> {
    Answered(ResponseBody),
    Later(T),
    /// The core has not seen the request.
    Busy(Request),
}

/// What a step leaves for the time when the core is free again.
#[derive(Default)]
struct Outbox {
    links: Vec<Arc<Link>>,
    reads: Vec<Job>,
}

#[derive(Default)]
struct Mailbox {
    /// Ticks, messages of peers, what the disk has done: short, and never behind requests, which may be long.
    events: VecDeque<Event>,
    /// Requests of clients, and who has left.
    requests: VecDeque<Event>,
    peer_messages: usize,
    tick: bool,
}

impl Mailbox {
    fn is_empty(&self) -> bool {
        self.events.is_empty() && self.requests.is_empty()
    }
}

/// Everything that the threads and tasks of a node share.
pub struct Driver {
    mailbox: Mutex<Mailbox>,
    /// `None` once the node has stopped.
    machine: Mutex<Option<Box<dyn Machine>>>,
    requests_max: usize,
    pub log: LogQueue,
    pub flush: FlushQueue,
    /// By [`Priority`](crate::job::Priority).
    pub jobs: [JobQueue; 2],
    pub clients: Clients,
    pub peers: Peers,
    /// The members as the core knows them.
    pub members: watch::Sender<Members>,
    /// See [`Effects::may_stop`].
    pub may_stop: watch::Sender<bool>,
    pub counters: Arc<Counters>,
    /// This node's address, for `NodeStatus`.
    pub address: Mutex<String>,
    /// The latest measurements, for `NodeStatus`.
    pub gauges: Mutex<Gauges>,
    /// Empty where damage only stops the node.
    pub(super) repair: OnceLock<Arc<Repair>>,
    worker: Worker,
    stopping: AtomicBool,
}

#[derive(Default)]
struct Worker {
    orders: Mutex<Orders>,
    wake: Condvar,
}

#[derive(Default)]
struct Orders {
    /// Somebody has left work behind.
    is_wanted: bool,
    /// See [`Effects::alarm`].
    alarm: Option<Monotonic>,
}

impl Worker {
    fn set_alarm(&self, at: Monotonic) {
        let mut orders = self.orders.lock();
        if orders.alarm.is_none_or(|earlier| at < earlier) {
            orders.alarm = Some(at);
            self.wake.notify_one();
        }
    }
}

impl Driver {
    pub fn new(machine: Box<dyn Machine>, members: Members, requests_max: usize, counters: Arc<Counters>) -> Driver {
        Driver {
            mailbox: Mutex::default(),
            machine: Mutex::new(Some(machine)),
            requests_max,
            log: LogQueue::default(),
            flush: FlushQueue::default(),
            jobs: Default::default(),
            clients: Clients::default(),
            peers: Peers::default(),
            members: watch::Sender::new(members),
            may_stop: watch::Sender::new(false),
            counters,
            address: Mutex::default(),
            gauges: Mutex::default(),
            repair: OnceLock::new(),
            worker: Worker::default(),
            stopping: AtomicBool::new(false),
        }
    }

    /// Puts a request into the mailbox, or says at once why not. Call [`Driver::drive`] afterwards.
    pub fn push_request(&self, client: ClientId, request: Request) -> Result<(), ResponseBody> {
        let mut mailbox = self.mailbox.lock();
        if self.is_stopping() {
            // Others will serve it.
            return Err(ResponseBody::NotLeader { hint: None, maybe_applied: false });
        }
        if mailbox.requests.len() >= self.requests_max {
            self.counters.requests_refused.add(1);
            return Err(overloaded());
        }
        mailbox.requests.push_back(Event::Request { client, request });
        self.counters.requests.add(1);
        Ok(())
    }

    /// Puts messages of a peer into the mailbox; drops them when too many wait.
    pub fn push_peer(&self, from: NodeId, messages: impl Iterator<Item = bytes::Bytes>) {
        let mut mailbox = self.mailbox.lock();
        for message in messages {
            if mailbox.peer_messages >= PEER_MESSAGES_MAX {
                self.counters.messages_dropped.add(1);
                continue;
            }
            mailbox.peer_messages += 1;
            mailbox.events.push_back(Event::Peer { from, message });
            self.counters.messages_received.add(1);
        }
    }

    /// Puts any other event into the mailbox.
    pub fn push(&self, event: Event) {
        let mut mailbox = self.mailbox.lock();
        if matches!(event, Event::Tick) && mem::replace(&mut mailbox.tick, true) {
            return;
        }
        match event {
            Event::OldClient { .. } | Event::ClientGone { .. } => mailbox.requests.push_back(event),
            _ => mailbox.events.push_back(event),
        }
    }

    /// Works off the mailbox, unless somebody does already; leaves the rest to the worker if there is much.
    pub fn drive(&self) {
        if !self.run(CALLER_ROUNDS_MAX) {
            self.wake_worker();
        }
    }

    /// Steps the core with one request of this process, past the mailbox, if it is idle. Returns the answer if that step has one.
    /// Otherwise it comes as all others do, but not before `await_later` has been called.
    pub fn step_request<T>(&self, client: ClientId, request: Request, await_later: impl FnOnce() -> T) -> Stepped<T> {
        let is_idle = self.mailbox.lock().is_empty() && !self.is_stopping();
        let Some(mut core) = is_idle.then(|| self.machine.try_lock()).flatten() else { return Stepped::Busy(request) };
        let Some(machine) = core.as_mut() else { return Stepped::Busy(request) };
        let id = request.id;
        let mut effects =
            self.step(&mut **machine, &mut iter::once(Event::Request { client, request }), monotonic_now());
        self.counters.requests.add(1);
        self.counters.events.add(1);
        let own = effects.replies.iter().position(|reply| (reply.client, reply.response.id) == (client, id));
        let answer = own.map(|at| effects.replies.remove(at));
        let read =
            effects.jobs.iter().position(|job| job.brief == Some((client, id))).map(|at| effects.jobs.remove(at));
        let later = (answer.is_none() && read.is_none()).then(await_later);
        let outbox = self.carry_out(effects);
        drop(core);
        self.deliver(outbox);
        // Others may have found the core taken.
        self.drive();
        match answer.or_else(|| jobs::run(self, read?)) {
            Some(reply) => Stepped::Answered(self.finished(reply).body),
            None => Stepped::Later(later.expect("a read ends in its answer")),
        }
    }

    /// Leaves the mailbox to the worker.
    pub fn wake_worker(&self) {
        self.worker.orders.lock().is_wanted = true;
        self.worker.wake.notify_one();
    }

    /// `false` when work is left after so many rounds.
    fn run(&self, rounds: usize) -> bool {
        for _ in 0..rounds {
            if self.mailbox.lock().is_empty() {
                return true;
            }
            let outbox = {
                // If another thread has the core, it will look into the mailbox once more after giving it back.
                let Some(mut machine) = self.machine.try_lock() else { return true };
                let Some(machine) = machine.as_mut() else { return true };
                self.round(&mut **machine)
            };
            self.deliver(outbox);
        }
        self.mailbox.lock().is_empty()
    }

    fn round(&self, machine: &mut dyn Machine) -> Outbox {
        let (mut events, mut requests) = self.take_events();
        let count = events.len() + requests.len();
        // The clock is read after the events were taken: leases rest on that.
        let now = monotonic_now();
        let mut first = true;
        let in_time = iter::from_fn(|| {
            let is_time = mem::take(&mut first) || monotonic_now() < now + ROUND_TIME_MAX;
            if is_time { requests.pop_front() } else { None }
        });
        let effects = self.step(machine, &mut events.drain(..).chain(in_time), now);
        self.counters.events.add((count - requests.len()) as u64);
        self.put_back(requests);
        self.carry_out(effects)
    }

    fn step(&self, machine: &mut dyn Machine, events: &mut dyn Iterator<Item = Event>, now: Monotonic) -> Effects {
        let _guard = AbortOnPanic;
        self.counters.rounds.add(1);
        machine.step_all(events, now, wall_millis())
    }

    fn carry_out(&self, effects: Effects) -> Outbox {
        for (level, what) in &effects.said {
            match level {
                Level::Info => tracing::info!("{what}"),
                Level::Warn => tracing::warn!("{what}"),
                Level::Error => tracing::error!("{what}"),
            }
        }
        if let Some(reason) = &effects.damage {
            self.meet_damage(reason, effects.fatal.is_some());
        }
        if let Some(reason) = &effects.fatal {
            fatal(reason);
        }
        // Before the log, which takes the version of the directory from here.
        if let Some(members) = effects.members {
            self.members.send_replace(members);
        }
        if !effects.log.is_empty() {
            self.log.push(effects.log, effects.log_sequence);
        }
        if let Some(sequence) = effects.flush {
            self.flush.push(sequence);
        }
        if let Some(at) = effects.alarm {
            self.worker.set_alarm(at);
        }
        if effects.may_stop {
            self.may_stop.send_replace(true);
        }
        let mut outbox = Outbox::default();
        for (node, message) in &effects.messages {
            self.peers.send(*node, message, &mut outbox.links, &self.counters);
        }
        for reply in effects.replies {
            self.answer(reply, &mut outbox.links);
        }
        for job in effects.jobs {
            if job.brief.is_some() { outbox.reads.push(job) } else { self.jobs[job.priority as usize].push(job) }
        }
        outbox
    }

    /// Sends, and then does the brief reads. This thread may be the one that ticks or logs: where they are slow, it leaves the rest to others.
    fn deliver(&self, Outbox { links, reads }: Outbox) {
        send(links);
        if reads.is_empty() {
            return;
        }
        let (mut links, until) = (Vec::new(), monotonic_now() + ROUND_TIME_MAX);
        for read in reads {
            if monotonic_now() >= until {
                self.jobs[read.priority as usize].push(read);
            } else if let Some(reply) = jobs::run(self, read) {
                self.answer(reply, &mut links);
            }
        }
        send(links);
    }

    /// Answers a client, from any thread.
    pub fn reply(&self, reply: Reply) {
        let mut outbox = Vec::new();
        self.answer(reply, &mut outbox);
        send(outbox);
    }

    /// Sends a message to all other members, from any thread.
    pub fn broadcast(&self, me: NodeId, message: &bytes::Bytes) {
        let mut outbox = Vec::new();
        for node in self.members.borrow().others(me) {
            self.peers.send(node, message, &mut outbox, &self.counters);
        }
        send(outbox);
    }

    /// What comes first, and the requests.
    fn take_events(&self) -> (VecDeque<Event>, VecDeque<Event>) {
        let mut mailbox = self.mailbox.lock();
        let events = take_front(&mut mailbox.events);
        for event in &events {
            match event {
                Event::Peer { .. } => mailbox.peer_messages -= 1,
                Event::Tick => {
                    mailbox.tick = false;
                    self.counters.ticks.add(1);
                }
                _ => {}
            }
        }
        (events, take_front(&mut mailbox.requests))
    }

    /// Requests that a step did not get to are the first of the next one.
    fn put_back(&self, mut requests: VecDeque<Event>) {
        if !requests.is_empty() {
            let mut mailbox = self.mailbox.lock();
            requests.append(&mut mailbox.requests);
            mailbox.requests = requests;
        }
    }

    fn answer(&self, reply: Reply, outbox: &mut Vec<Arc<Link>>) {
        self.clients.answer(reply.client, self.finished(reply), outbox);
    }

    /// A reply as it may leave now.
    fn finished(&self, mut reply: Reply) -> Response {
        if reply.valid_until.is_some_and(|until| monotonic_now() >= until) {
            reply.response.body = ResponseBody::NotLeader { hint: None, maybe_applied: false };
        }
        if let ResponseBody::Node(status) = &mut reply.response.body {
            status.counters.extend(self.counters.list());
            status.gauges = self.gauges.lock().clone();
            status.address = self.address.lock().clone();
        }
        self.counters.replies.add(1);
        reply.response
    }

    /// The worker thread: ticks, and works off what was left to it, until the node stops.
    pub fn work(&self, tick: Duration) {
        let mut next_tick = monotonic_now() + tick;
        while !self.is_stopping() {
            let now = monotonic_now();
            if now >= next_tick {
                next_tick = now + tick;
                self.push(Event::Tick);
            }
            if self.worker.orders.lock().alarm.take_if(|at| *at <= now).is_some() {
                self.push(Event::Alarm);
            }
            // Bounded, or a mailbox that never empties would stop the ticks.
            if self.run(WORKER_ROUNDS_MAX) {
                let mut orders = self.worker.orders.lock();
                if !orders.is_wanted && !self.is_stopping() {
                    let until = orders.alarm.map_or(next_tick, |alarm| alarm.min(next_tick));
                    self.worker.wake.wait_for(&mut orders, until.since(monotonic_now()));
                }
                orders.is_wanted = false;
            }
        }
    }

    pub fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    /// Ends the worker, log and flush threads as soon as they have done what is queued.
    pub fn stop_threads(&self) {
        self.stopping.store(true, Ordering::Release);
        self.wake_worker();
        self.log.stop();
        self.flush.stop();
        self.jobs.iter().for_each(JobQueue::stop);
    }

    /// Drops the core, and with it the engine.
    pub fn drop_machine(&self) {
        let machine = self.machine.lock().take();
        drop(machine);
        self.clients.close_all();
    }
}

fn send(outbox: Vec<Arc<Link>>) {
    for link in outbox {
        link.unlist();
        // An error closes the link, and its reader notices.
        let _ = link.flush();
    }
}

fn take_front(queue: &mut VecDeque<Event>) -> VecDeque<Event> {
    let rest = queue.split_off(queue.len().min(ROUND_EVENTS_MAX));
    mem::replace(queue, rest)
}

/// Stored state cannot be trusted, or a promise could not be kept: nothing must leave this process any more.
pub fn fatal(reason: &str) -> ! {
    tracing::error!(reason, "the node must stop");
    // Not `process::exit`: that would run RocksDB's destructors under its threads, while the others go on sending.
    signal_hook::low_level::exit(1)
}

/// A core that has panicked in the middle of a step is in no known state. Tasks would swallow the panic.
pub struct AbortOnPanic;

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        if thread::panicking() {
            tracing::error!(reason = "the core has panicked", "the node must stop");
            // A bug, unlike a full disk, is worth a core dump.
            process::abort();
        }
    }
}
