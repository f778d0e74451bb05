//! A node in the real world: threads, sockets, disks and clocks around [`crate::store::Store`].
//!
//! ```ignore
//! // Within a tokio runtime:
//! let node = Node::start(NodeOptions::new(NodeId(1), "127.0.0.1:7501".parse()?, peers), factory)?;
//! // A gateway in the same process (single node):
//! let client: Arc<dyn NodeClient> = Arc::new(node.sql_client());
//! // A gateway elsewhere:
//! let client: Arc<dyn NodeClient> = Arc::new(TcpClient::new("locus", &addresses, &transport, &tokio));
//! let router = Router::new(client, Arc::new(TokioRuntime::new(tokio)), RouterOptions::new(addresses));
//! ```
//!
//! Who does what:
//!
//! | thread or task | does |
//! |---|---|
//! | task per connection | reads frames, steps the core (see [`driver`]), sends what comes out |
//! | caller of a [`NodeHandle`] | the same, without a connection |
//! | worker | ticks; works off what others left |
//! | pulse | tells the other nodes that the process lives while the core is in a long step |
//! | log | appends and syncs, one fsync for all that has gathered; steps the core with `Persisted` |
//! | flush | flushes the engine in the background; measures in between (see [`gauges`]) |
//! | reads, writes | run jobs of low and high priority (see [`jobs`]), one thread of each for each processor |
//!
//! `docs/architecture.md` says why there are so few: waking a thread costs more than a read.

mod acquaintance;
mod call_back;
mod client;
mod clients;
mod counters;
mod dial;
mod driver;
mod founding;
mod frame;
mod gauges;
mod identity;
mod jobs;
mod join;
mod link;
mod machine;
mod peer_client;
mod peers;
mod persist;
mod port;
mod pulse;
mod repair;
mod runtime;
mod server;
mod spans;
mod stream;
mod tls;

#[cfg(test)]
mod shell_test;

use std::{
    collections::BTreeMap,
    io,
    net::{SocketAddr, TcpListener},
    num::NonZero,
    path::PathBuf,
    sync::Arc,
    thread::{self, JoinHandle},
};

use base::{NodeId, Rng, trace::Tracer};
use tokio::{runtime::Handle, sync::watch, task::AbortHandle};

pub use client::TcpClient;
pub use clients::NodeHandle;
pub use identity::create_private;
pub use join::Join;
pub use machine::usable_memory_bytes;
pub use peer_client::PeerClient;
pub use port::listen_on_lasting_port;
pub use runtime::{TokioRuntime, monotonic_now, random_u64, wall_micros, worked};
pub use stream::Transport;
pub use tls::{Credentials, GATEWAY_NAME, PeerTls, Pem, fingerprint, node_name};

use self::{
    acquaintance::Acquaintance, counters::Counters, dial::Caller, driver::Driver, frame::Role, gauges::Sampler,
    identity::Identity, server::Server,
};
use crate::{
    engine::{
        Engine,
        memory::MemoryEngine,
        rocks::{RocksEngine, RocksOptions},
    },
    error::{Error, Result},
    evaluate::EvaluateFactory,
    job::Priority,
    locality::Locality,
    log::LogStore,
    message::{Event, RequestBody},
    store::{Options, Store, has_joined},
    wal::{FileLog, FileLogOptions, MemoryLog},
};

const MIXED_DIRECTORY: &str =
    "its engine/ and its log/ are of different clusters. Put the right one back, or start the node empty with --join";

#[derive(Clone, Debug)]
pub struct NodeOptions {
    pub id: NodeId,
    /// Nodes and gateways of other clusters are refused.
    pub cluster: String,
    pub listen: SocketAddr,
    /// The addresses of the other founders (this one may be among them). They win over those in the list of members.
    pub peers: BTreeMap<NodeId, String>,
    /// The node is no founder: it asks for admission, unless its disk says that it has been admitted.
    pub join: Option<Join>,
    /// How this node and the others, and gateways, speak to each other.
    pub transport: Transport,
    /// Without one everything is kept in memory and lost at the end: for tests.
    pub data_dir: Option<PathBuf>,
    pub store: Options,
    pub rocks: RocksOptions,
    pub log: FileLogOptions,
    /// Requests that wait for the core; further ones are answered `Overloaded`.
    pub requests_max: usize,
    /// Set by [`Node::start_repairing`].
    repair: Option<Arc<repair::Repair>>,
    /// Takes the spans of requests that come traced.
    pub tracer: Option<Arc<Tracer>>,
}

impl NodeOptions {
    pub fn new(id: NodeId, listen: SocketAddr, peers: BTreeMap<NodeId, String>) -> NodeOptions {
        let mut nodes: Vec<NodeId> = peers.keys().copied().chain([id]).collect();
        nodes.sort_unstable();
        nodes.dedup();
        NodeOptions {
            id,
            cluster: "locus".into(),
            listen,
            store: Options { addresses: peers.clone(), ..Options::new(id, nodes) },
            peers,
            join: None,
            transport: Transport::Plain,
            data_dir: None,
            rocks: RocksOptions::default(),
            log: FileLogOptions::default(),
            requests_max: 65_536,
            repair: None,
            tracer: None,
        }
    }

    fn is_sole_founder_with_an_address(&self) -> bool {
        self.store.nodes == [self.id] && self.store.addresses.contains_key(&self.id)
    }
}

/// A running node. Dropping it stops it at once, as a crash would but for the threads; [`Node::shutdown`] is the clean end.
pub struct Node {
    id: NodeId,
    address: SocketAddr,
    driver: Arc<Driver>,
    engine: Option<Arc<dyn Engine>>,
    /// See [`Caller::outdated`].
    outdated: watch::Sender<Option<String>>,
    tasks: Vec<AbortHandle>,
    threads: Vec<JoinHandle<()>>,
}

impl Node {
    /// Opens the data, begins to listen, and starts the threads. Must be called within a tokio runtime (of several threads).
    pub fn start(options: NodeOptions, factory: EvaluateFactory) -> Result<Node> {
        let listener = TcpListener::bind(options.listen).map_err(|error| {
            let advice = match error.kind() {
                io::ErrorKind::AddrInUse => ". Another process has this port: is this node running already?",
                io::ErrorKind::AddrNotAvailable => ". This machine has no such address",
                _ => "",
            };
            Error::Environment(format!("cannot listen on {}: {error}{advice}", options.listen))
        })?;
        Node::start_on(listener, options, factory)
    }

    /// Like [`Node::start`], on a socket that listens already.
    pub fn start_on(listener: TcpListener, options: NodeOptions, factory: EvaluateFactory) -> Result<Node> {
        let tokio = Handle::try_current().map_err(|error| Error::Refused(error.to_string()))?;
        let (listener, address) = adopt(listener, &tokio)?;
        let identify = |dir| Identity::open(dir, &options.cluster, options.id, options.store.versions);
        let identity = options.data_dir.as_deref().map(identify).transpose()?;
        let (engine, mut log) = open_storage(&options)?;
        let loaded = log.load()?;
        let rng = Rng::new(random_u64());
        let mut settings = options.store.clone();
        if let Some(join) = &options.join {
            settings.nodes.clear();
            if !has_joined(&loaded)? {
                let joining = join::join(join, &listener, &options, &tokio);
                settings.joined = Some(tokio::task::block_in_place(|| tokio.block_on(joining))?);
            }
        } else if loaded.ranges.is_empty() && options.is_sole_founder_with_an_address() {
            let listening = founding::listen_for_members(&listener, &options.cluster, &options.transport);
            tokio::task::block_in_place(|| tokio.block_on(listening))?;
        }
        let store = Store::open(settings, engine.clone(), loaded, factory, rng, monotonic_now())?;
        if store.has_foreign_engine() {
            return Err(Error::Environment(MIXED_DIRECTORY.into()));
        }
        let acquaintance = Acquaintance::of_node(store.memory());
        let (members, counters) = (store.members().clone(), Arc::new(Counters::default()));
        for node in options.peers.keys().filter(|node| members.state(**node).is_none()) {
            tracing::warn!("{node} is among --peers, but no member as far as this node knows: new nodes need --join");
        }
        let own = dial::addresses(&members, &options.peers).remove(&options.id);
        let driver = Arc::new(Driver::new(Box::new(store), members, options.requests_max, counters));
        if let Some(repair) = &options.repair {
            driver.repair.get_or_init(|| repair.clone());
        }
        *driver.address.lock() = own.unwrap_or_else(|| address.to_string());
        if let Some(identity) = identity {
            log = identity.follow(driver.members.subscribe(), log);
        }
        let outdated = watch::Sender::default();
        let mut node =
            Node { id: options.id, address, driver, engine: Some(engine), outdated, tasks: vec![], threads: vec![] };
        node.start_threads(log, &options)?;
        node.start_tasks(listener, acquaintance, &options, &tokio);
        tracing::info!(node = %node.id, %address, cluster = options.cluster, "node started");
        Ok(node)
    }

    fn start_threads(&mut self, log: Box<dyn LogStore>, options: &NodeOptions) -> Result<()> {
        let tick = options.store.tick;
        let driver = self.driver.clone();
        self.spawn("worker", move || driver.work(tick))?;
        let (driver, settings) = (self.driver.clone(), options.store.clone());
        self.spawn("pulse", move || pulse::run_pulse(&driver, &settings))?;
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            for (role, priority) in [("writes", Priority::High), ("reads", Priority::Low)] {
                let driver = self.driver.clone();
                self.spawn(role, move || jobs::run_jobs(&driver, priority))?;
            }
        }
        let driver = self.driver.clone();
        self.spawn("log", move || persist::run_log(&driver, log))?;
        if let Some(engine) = self.engine.clone() {
            let (driver, purged) = (self.driver.clone(), engine.clone());
            self.spawn("purge", move || persist::run_purge(&driver, &*purged))?;
            let driver = self.driver.clone();
            let sampler = Sampler::new(options.data_dir.clone());
            self.spawn("flush", move || persist::run_flush(&driver, engine, sampler))?;
        }
        Ok(())
    }

    fn spawn(&mut self, role: &str, run: impl FnOnce() + Send + 'static) -> Result<()> {
        let name = format!("{}-{role}", self.id);
        let thread = thread::Builder::new().name(name).spawn(run);
        self.threads.push(thread.map_err(|error| Error::Overloaded(format!("cannot start a thread: {error}")))?);
        Ok(())
    }

    fn start_tasks(
        &mut self,
        listener: tokio::net::TcpListener,
        acquaintance: Acquaintance,
        options: &NodeOptions,
        tokio: &Handle,
    ) {
        let role = Role::Node(self.id);
        let caller = Caller {
            acquaintance: Arc::new(acquaintance),
            outdated: self.outdated.clone(),
            buffered_bytes_max: peers::BUFFERED_BYTES_MAX,
            ..Caller::new(role, options.store.versions, &options.cluster, &options.transport, tokio)
        };
        let server = Server::new(caller.clone(), self.driver.clone(), options.tracer.clone());
        self.tasks.push(tokio.spawn(Arc::new(server).run(listener)).abort_handle());
        let dialing = dial_members(self.id, options.peers.clone(), caller, self.driver.clone());
        self.tasks.push(tokio.spawn(dialing).abort_handle());
    }

    /// Completes when the node learns that it is decommissioned. It is of no use from then on.
    pub async fn decommissioned(&self) {
        // The sender lives as long as `self`.
        let _ = self.driver.peers.dismissed.subscribe().wait_for(|is_dismissed| *is_dismissed).await;
    }

    /// Completes, with the reason, when the cluster has gone on to a version that this node does not speak.
    pub async fn outdated(&self) -> String {
        dial::await_outdated(&self.outdated).await
    }

    /// Hands the node's leaderships to others before a planned stop. Returns false if `patience` did not suffice.
    pub async fn hand_over(&self, patience: std::time::Duration) -> bool {
        let mut may_stop = self.driver.may_stop.subscribe();
        self.driver.push(Event::Stopping);
        self.driver.wake_worker();
        tokio::time::timeout(patience, may_stop.wait_for(|may_stop| *may_stop)).await.is_ok()
    }

    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Where the node listens; the port is the real one when `listen` had port 0.
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// A way to call this node from the same process.
    pub fn client(&self) -> NodeHandle {
        NodeHandle::new(self.id, &self.driver)
    }

    /// The same for the SQL of this process, whose work draws leaders here.
    pub fn sql_client(&self) -> NodeHandle {
        let client = self.client();
        // Nobody waits for the answer.
        drop(client.request(RequestBody::Origin(Locality::within(self.id)), std::time::Duration::ZERO));
        client
    }

    /// Stops, and makes the engine's state durable so that the next start has nothing to replay. Blocks.
    pub fn shutdown(mut self) -> Result<()> {
        self.stop();
        let flushed = self.engine.take().map_or(Ok(()), |engine| engine.flush());
        self.driver.drop_machine();
        tracing::info!(node = %self.id, "node stopped");
        flushed
    }

    fn stop(&mut self) {
        for task in self.tasks.drain(..) {
            task.abort();
        }
        self.driver.stop_threads();
        self.driver.peers.close();
        for thread in self.threads.drain(..) {
            thread.thread().unpark();
            // A thread that panicked has said so.
            let _ = thread.join();
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.stop();
        self.driver.drop_machine();
    }
}

/// Keeps a connection to every other member, until the task is aborted.
async fn dial_members(me: NodeId, given: BTreeMap<NodeId, String>, caller: Caller, driver: Arc<Driver>) {
    let mut members = driver.members.subscribe();
    loop {
        let current = members.borrow_and_update().clone();
        caller.acquaintance.belong_to(current.cluster_id);
        let mut addresses = dial::addresses(&current, &given);
        addresses.remove(&me);
        driver.peers.keep(me, &addresses, &caller);
        // An abort does not interrupt this task between two awaits: the node may have closed its connections just before.
        if driver.is_stopping() || members.changed().await.is_err() {
            return driver.peers.close();
        }
    }
}

fn adopt(listener: TcpListener, tokio: &Handle) -> Result<(tokio::net::TcpListener, SocketAddr)> {
    let _context = tokio.enter();
    let adopt = || {
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        Ok((tokio::net::TcpListener::from_std(listener)?, address))
    };
    adopt().map_err(|error: std::io::Error| Error::Refused(format!("cannot listen: {error}")))
}

fn open_storage(options: &NodeOptions) -> Result<(Arc<dyn Engine>, Box<dyn LogStore>)> {
    let Some(dir) = &options.data_dir else {
        return Ok((Arc::new(MemoryEngine::new()), Box::new(MemoryLog::default())));
    };
    let engine = RocksEngine::open(&dir.join("engine"), &options.rocks)?;
    let log = FileLog::open(&dir.join("log"), options.log.clone())?;
    Ok((Arc::new(engine), Box::new(log)))
}
