//! The processes of a simulated cluster: nodes, gateways, and how they die and come back.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{NodeId, Rng};
use sql::Database;
use storage::{
    Versions,
    router::{Router, RouterOptions},
    store::{self, Joined, audit},
};
use txn::TxnClient;

use super::{
    archive::ObjectStore,
    backups,
    executor::{Owner, SimRuntime, WORLD},
    gateways::{Gateway, Gateways, Slot},
    network::{Endpoint, Network},
    node::{ClockError, SimNode},
    planted::Planted,
    trace::Trace,
    world::World,
};

/// The founders.
pub const NODES: u64 = 3;
pub const GATEWAYS: u32 = 3;

/// How far leaders close timestamps behind the oracle: as always, or so soon that many transactions meet it.
const CLOSE_AFTER: [Duration; 2] = [Duration::from_secs(3), Duration::from_millis(500)];

/// How much gateways buffer before it leaves: as always, or nothing, so that every transaction writes early.
const EARLY_WRITE_BYTES: [usize; 3] = [4 << 20, 4 << 20, 0];

/// Streams leave in runs of a few rows, so that faults come between them.
const RUN_BYTES: usize = 200;

/// How often each gateway collects garbage, where that is wanted.
const GARBAGE_INTERVAL: Duration = Duration::from_millis(300);

/// How often each gateway looks for tables to analyse, in a quarter of the runs.
const ANALYZE_INTERVAL: Duration = Duration::from_millis(700);

/// Rows that get their entries in a new index at a time: few, so that much happens in between.
const INDEX_PAGE_ROWS: u64 = 20;

pub struct ClusterOptions {
    pub planted: Option<Planted>,
    /// `None`: nothing is collected.
    pub retention: Option<Duration>,
    /// Gateways have an object store for backups.
    pub has_backups: bool,
    pub keep_trace: bool,
}

pub struct Cluster {
    pub world: World,
    pub slots: Vec<Slot>,
    /// The clients' own time.
    pub clock: Arc<SimRuntime>,
    planted: Option<Planted>,
    retention: Option<Duration>,
    close_after: Duration,
    early_write_bytes: usize,
    analyze_interval: Option<Duration>,
    rng: Rng,
    /// Every life of a gateway has its own owner.
    next_owner: u64,
    owners: Vec<Owner>,
    /// The operator's way to the nodes, over the links of the first gateway.
    pub operator: Router,
    pub(super) object_store: Option<ObjectStore>,
}

impl Cluster {
    /// Starts all processes; elections follow in simulated time.
    pub fn start(options: &ClusterOptions, rng: &mut Rng) -> Cluster {
        let ids: Vec<NodeId> = (1..=NODES).map(NodeId).collect();
        let close_after = CLOSE_AFTER[rng.below(2) as usize];
        let early_write_bytes = EARLY_WRITE_BYTES[rng.clone().below(3) as usize];
        let analyze_interval = (rng.clone().split().split().below(4) == 0).then_some(ANALYZE_INTERVAL);
        let versions = audit::RELEASES[rng.clone().split().below(audit::RELEASES.len() as u64) as usize];
        let node = |id: &NodeId| node(founder(*id, &ids, versions), options.planted, close_after, rng);
        let nodes = ids.iter().map(node).collect();
        let tick = store::Options::new(ids[0], ids.clone()).tick;
        let mut world = World::new(nodes, tick, Network::new(rng.split()), Trace::new(options.keep_trace));
        for id in &ids {
            world.start_node(*id);
        }
        let clock = world.runtime(WORLD, rng.split());
        let operator =
            Router::new(Arc::new(world.client(0, clock.clone())), clock.clone(), RouterOptions::new(addresses()));
        let mut cluster = Cluster {
            operator,
            object_store: options.has_backups.then(|| ObjectStore::new(clock.clone())),
            world,
            slots: (0..GATEWAYS).map(|_| Slot::default()).collect(),
            clock,
            planted: options.planted,
            retention: options.retention,
            close_after,
            early_write_bytes,
            analyze_interval,
            rng: rng.split(),
            next_owner: 1,
            owners: vec![WORLD; GATEWAYS as usize],
        };
        for gateway in 0..GATEWAYS {
            cluster.start_gateway(gateway);
        }
        cluster
    }

    /// Starts the members that have no machine yet.
    pub fn welcome(&mut self) {
        let members = self.world.members.clone();
        for (id, _) in members.current() {
            if !self.world.nodes.contains_key(&id) {
                let joined = Some(Joined { members: members.clone(), is_new: true });
                let mut options = store::Options { joined, ..store::Options::new(id, Vec::new()) };
                options.versions.newest = members.cluster_version.required;
                self.world.nodes.insert(id, node(options, self.planted, self.close_after, &mut self.rng));
                self.world.start_node(id);
            }
        }
    }

    pub fn start_gateway(&mut self, gateway: u32) {
        let owner = Owner(self.next_owner);
        self.next_owner += 1;
        self.owners[gateway as usize] = owner;
        let runtime = self.world.runtime(owner, self.rng.split());
        let client = Arc::new(self.world.client(gateway, runtime.clone()));
        let router = Router::new(client, runtime.clone(), RouterOptions::new(addresses()));
        let faults = Planted::in_coordinators(self.planted);
        let follower_reads_after = self.close_after + Duration::from_millis(1500);
        let early_write_bytes = self.early_write_bytes;
        let mut options = txn::client::Options {
            faults,
            follower_reads_after,
            early_write_bytes,
            stream_rows_min: 2,
            run_bytes: RUN_BYTES,
            piece_bytes: RUN_BYTES as u64,
            ..txn::client::Options::default()
        };
        if let Some(retention) = self.retention {
            // The longest operations that go with it.
            options.operation_timeout = retention / 4;
        }
        let client = TxnClient::new(Arc::new(router), runtime.clone(), options);
        let faults = Planted::in_sessions(self.planted);
        let mut options = sql::session::Options {
            garbage_interval: None,
            analyze_interval: self.analyze_interval,
            // Every index on a table with rows is built beside its writers.
            index_rows_at_once: 0,
            index_page_rows: INDEX_PAGE_ROWS,
            faults,
            ..Default::default()
        };
        if let Some(retention) = self.retention {
            (options.retention, options.garbage_interval) = (retention, Some(GARBAGE_INTERVAL));
        }
        if let Some(store) = &self.object_store {
            backups::equip(&mut options, store);
        }
        let database = Database::new(client.clone(), options);
        database.start_background();
        *self.slots[gateway as usize].lock() = Some(Gateway { database, client, runtime });
    }

    pub fn kill_gateway(&mut self, gateway: u32) {
        let now = self.world.now();
        self.world.trace.line(now, format_args!("g{gateway} is killed"));
        *self.slots[gateway as usize].lock() = None;
        self.world.executor.kill(self.owners[gateway as usize]);
    }

    /// Ends every fault: processes run, links work, disks are quick.
    pub fn heal(&mut self) {
        self.world.network.heal();
        self.welcome();
        let ids: Vec<NodeId> = self.world.nodes.keys().copied().collect();
        for id in ids {
            self.world.resume_node(id);
            self.world.start_node(id);
            if let Some(node) = self.world.nodes.get_mut(&id) {
                node.slow_disk = Duration::ZERO;
            }
        }
        for gateway in 0..GATEWAYS {
            if self.slots[gateway as usize].lock().is_none() {
                self.start_gateway(gateway);
            }
        }
        let now = self.world.now();
        self.world.trace.line(now, format_args!("everything heals"));
    }

    pub fn gateways(&self) -> Gateways {
        Gateways { slots: self.slots.clone(), clock: self.clock.clone() }
    }

    pub fn endpoints(&self) -> Vec<Endpoint> {
        let nodes = self.world.nodes.keys().map(|id| Endpoint::Node(*id));
        nodes.chain((0..GATEWAYS).map(Endpoint::Gateway)).collect()
    }
}

fn addresses() -> BTreeMap<NodeId, String> {
    (1..=NODES).map(NodeId).map(|id| (id, id.to_string())).collect()
}

fn founder(id: NodeId, ids: &[NodeId], versions: Versions) -> store::Options {
    store::Options { addresses: addresses(), versions, ..store::Options::new(id, ids.to_vec()) }
}

fn node(mut options: store::Options, planted: Option<Planted>, close_after: Duration, rng: &mut Rng) -> SimNode {
    // Shorter than many faults: nodes that are taken for dead come back.
    options.dead_after = Duration::from_secs(3);
    options.close_after = Some(close_after);
    // Small limits, so that splits, truncation and snapshots happen within a run.
    options.split_bytes = 256 << 10;
    options.merge_after = Some(Duration::from_secs(2));
    options.log_bytes_max = 32 << 10;
    options.snapshot_chunk_bytes = 1 << 10;
    options.snapshot_buffer_bytes = 2 << 10;
    options.apply_job_bytes = 300;
    // Each node has its own: ranges sleep between two requests, during a fault, or seldom.
    options.sleep_after = Some(Duration::from_millis([50, 400, 2000][rng.clone().below(3) as usize]));
    options.locality = format!("zone={}", rng.clone().below(1 << 16) % 4).parse().expect("a locality");
    options.mark_interval = Duration::from_millis(500);
    // In two nodes of three, checks fall between everything else. Any that finds something fails the run.
    let check_interval = rng.clone().below(1 << 24) % 6000;
    options.check_interval = (check_interval < 4000).then(|| Duration::from_millis(check_interval * 4));
    options.check_slice_bytes = 8 << 10;
    options.faults = Planted::in_storage(planted);
    let pushdown: Arc<dyn txn::Pushdown> = Arc::new(sql::pushdown::Compiler);
    let faults = Planted::on_leaders(planted);
    let mut server = txn::server::Options { faults, ..txn::server::Options::default() };
    // On two nodes of three, even scans of a few rows leave the core, and segments are so small that some outlast a write.
    if rng.clone().below(1 << 28) % 3 != 0 {
        let cache = txn::ColumnCache::new(1 << 20, txn::SegmentLimits { keys_max: 3, bytes_max: 4 << 10 });
        server.columns = Arc::new(cache.ignoring_writes(planted == Some(Planted::StaleColumns)));
        server.trial_versions_max = 2;
    }
    // Blocks have a few rows. The row cache is off, too small for them all, or large.
    server.rows = Arc::new(txn::RowCache::new(txn::RowCacheOptions {
        bytes_max: [0, 8 << 10, 1 << 20][(rng.clone().below(1 << 30) % 3) as usize],
        block_bytes: 1 << 10,
        misses_per_fill: 2,
        ignores_writes: planted == Some(Planted::StaleRows),
    }));
    if planted == Some(Planted::SkipGrace) {
        server.grace = Duration::ZERO;
    }
    let factory = txn::server::evaluate_factory(pushdown, server);
    let clock = ClockError {
        offset: Duration::from_secs(rng.below(1000)),
        drift_ppm: rng.between(0, 10_000) as i64 - 5_000,
        wall_offset_ms: rng.between(0, 20_000) as i64 - 10_000,
    };
    SimNode::new(options, factory, clock, rng.split())
}
