//! A few stores on simulated disks, clocks and a simulated network, in one thread, from one seed.

pub mod gateway;
pub mod toy;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use base::{Monotonic, NodeId, Rng};
use bytes::Bytes;
use storage::{
    ClusterVersion, ColumnFamily, Engine, Locality, Members, Options, Store, Version, Versions, WriteBatch,
    engine::memory::MemoryEngine,
    job::Done,
    log::LogStore,
    message::{ClientId, Effects, Event, Level, Request, RequestBody, ResponseBody},
    store::{
        Joined,
        audit::{self, Holder},
    },
    version::is_outdated,
    wal::{MemoryDisk, MemoryLog},
};

pub const MILLI: u64 = 1_000_000;

/// What goes wrong on its own.
#[derive(Clone, Copy, Debug, Default)]
pub struct Weather {
    /// Of a thousand messages.
    pub lost: u64,
    pub duplicated: u64,
    /// Delay of a message, and of a sync, in milliseconds.
    pub delay_ms: (u64, u64),
    pub sync_ms: (u64, u64),
}

pub struct World {
    pub now: u64,
    pub rng: Rng,
    pub weather: Weather,
    pub nodes: BTreeMap<u64, Node>,
    /// Pairs (from, to) between which nothing passes.
    pub cut: BTreeSet<(u64, u64)>,
    pub replies: Vec<(u64, ClientId, u64, ResponseBody)>,
    heap: BTreeMap<(u64, u64), Item>,
    next_item: u64,
    /// Of the nodes that start from now on.
    pub options: Options,
    /// A rolling hash of everything that happened: equal for equal seeds.
    pub trace: u64,
    pub fatal: Vec<String>,
    /// The nodes' ERROR lines, where some are expected; else they are fatal.
    pub alarms: Option<Vec<String>>,
    /// What nodes have said that stopped, or did not start, because their binary is too old.
    pub outdated: Vec<String>,
    /// The newest list that any node has had.
    pub members: Members,
    /// Where nodes stand from their next start on.
    pub localities: BTreeMap<u64, Locality>,
}

pub struct Node {
    pub engine: Arc<MemoryEngine>,
    pub store: Option<Store>,
    pub starts: u64,
    /// A slow disk completes a sync only so often, in milliseconds.
    pub sync_every_ms: Option<u64>,
    /// The binary with which it starts.
    pub versions: Versions,
    /// What it is told when it starts; `None`: it is a founder.
    joined: Option<Joined>,
    /// What was on the disk when it was copied.
    copy: Option<(MemoryEngine, MemoryDisk)>,
    disk: Arc<parking_lot::Mutex<MemoryDisk>>,
    log: MemoryLog,
    appended: u64,
    paused_until: u64,
    /// The node's clock: its own origin, and its own pace in parts of a thousand.
    origin: u64,
    pace: u64,
}

enum Item {
    Tick { node: u64, start: u64 },
    Deliver { from: u64, to: u64, message: Bytes },
    Sync { node: u64, start: u64 },
    Flush { node: u64, start: u64, sequence: u64 },
    Request { to: u64, client: ClientId, request: Request },
}

impl Node {
    fn new(joined: Option<Joined>, versions: Versions, rng: &mut Rng) -> Node {
        let disk = Arc::new(parking_lot::Mutex::new(MemoryDisk::default()));
        Node {
            engine: Arc::new(MemoryEngine::new()),
            store: None,
            starts: 0,
            sync_every_ms: None,
            versions,
            joined,
            copy: None,
            log: MemoryLog::new(disk.clone()),
            disk,
            appended: 0,
            paused_until: 0,
            origin: rng.below(1 << 40),
            pace: rng.between(985, 1015),
        }
    }
}

impl World {
    /// Unless `adjust` gives other versions, the cluster begins at the newest.
    pub fn new(seed: u64, count: u64, adjust: impl Fn(&mut Options)) -> World {
        let mut rng = Rng::new(seed);
        let nodes: Vec<NodeId> = (1..=count).map(NodeId).collect();
        let addresses = nodes.iter().map(|node| (*node, node.to_string())).collect();
        let mut members = Members::founding(&nodes, &addresses);
        let mut options = Options { addresses, ..Options::new(NodeId(1), nodes) };
        options.versions.oldest = options.versions.newest;
        adjust(&mut options);
        members.cluster_version = ClusterVersion::at(options.versions.oldest);
        let mut world = World {
            now: MILLI,
            rng: rng.split(),
            weather: Weather { delay_ms: (1, 1), sync_ms: (1, 1), ..Weather::default() },
            nodes: BTreeMap::new(),
            cut: BTreeSet::new(),
            replies: Vec::new(),
            heap: BTreeMap::new(),
            next_item: 0,
            options,
            trace: 0,
            fatal: Vec::new(),
            alarms: None,
            outdated: Vec::new(),
            members,
            localities: BTreeMap::new(),
        };
        for id in 1..=count {
            world.nodes.insert(id, Node::new(None, world.options.versions, &mut rng));
            world.start(id);
        }
        world
    }

    pub fn store(&self, node: u64) -> Option<&Store> {
        self.nodes[&node].store.as_ref()
    }

    /// Starts the members in this list that have no machine yet.
    pub fn welcome(&mut self, members: &Members) {
        for (node, _) in members.current() {
            if !self.nodes.contains_key(&node.0) {
                let joined = Joined { members: members.clone(), is_new: true };
                let newest = members.cluster_version.required.max(self.options.versions.newest);
                let versions = Versions { newest, ..self.options.versions };
                self.nodes.insert(node.0, Node::new(Some(joined), versions, &mut self.rng));
                self.start(node.0);
            }
        }
    }

    /// The members that run.
    pub fn holders(&self) -> BTreeMap<NodeId, Holder<'_>> {
        let running = self.members.current().filter_map(|(id, _)| {
            let node = self.nodes.get(&id.0)?;
            Some((id, Holder { replicas: node.store.as_ref()?.status(), reader: &*node.engine }))
        });
        running.collect()
    }

    /// A decommissioned node stays down.
    pub fn start(&mut self, id: u64) {
        let rng = Rng::new(self.rng.next_u64());
        if !self.members.contains(NodeId(id)) {
            return;
        }
        let mut options = Options { node: NodeId(id), joined: self.nodes[&id].joined.clone(), ..self.options.clone() };
        options.versions = self.nodes[&id].versions;
        if options.joined.is_some() {
            options.nodes.clear();
        }
        options.locality = self.localities.get(&id).cloned().unwrap_or_default();
        let now = self.clock(id);
        let Some(node) = self.nodes.get_mut(&id).filter(|node| node.store.is_none()) else { return };
        node.log = MemoryLog::new(node.disk.clone());
        let loaded = node.log.load().expect("log of a crashed node loads");
        let factory: storage::EvaluateFactory = Arc::new(|| Box::<toy::ToyEvaluator>::default());
        node.starts += 1;
        node.appended = 0;
        match Store::open(options, node.engine.clone(), loaded, factory, rng, now) {
            Ok(store) => node.store = Some(store),
            Err(error) => return self.stopped(id, &error.to_string()),
        }
        let start = node.starts;
        self.push(self.now, Item::Tick { node: id, start });
    }

    /// The process dies and the machine loses power: what was not synced may be lost.
    pub fn crash(&mut self, id: u64) {
        let mut rng = self.rng.split();
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.store = None;
        node.engine.crash();
        node.disk.lock().crash(&mut rng);
    }

    /// Restarts a node with the binary of the release that speaks up to `newest`.
    pub fn install(&mut self, id: u64, newest: Version) {
        self.crash(id);
        self.nodes.entry(id).and_modify(|node| node.versions.newest = newest);
        self.start(id);
    }

    fn stopped(&mut self, id: u64, reason: &str) {
        self.crash(id);
        if is_outdated(reason) { &mut self.outdated } else { &mut self.fatal }.push(format!("n{id}: {reason}"));
    }

    /// The disk is replaced by an empty one.
    pub fn wipe(&mut self, id: u64) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.store = None;
        node.engine = Arc::new(MemoryEngine::new());
        // One of several founders may come back as it was started; any other node must join again.
        if node.joined.is_some() || self.members.founders.len() == 1 && self.members.version > 0 {
            node.joined = Some(Joined { members: self.members.clone(), is_new: false });
        }
        node.disk = Arc::new(parking_lot::Mutex::new(MemoryDisk::default()));
    }

    /// Copies what is durable.
    pub fn copy(&mut self, id: u64) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.copy = Some((node.engine.copy(), node.disk.lock().clone()));
        }
    }

    /// The copy takes the place of the disk.
    pub fn put_back(&mut self, id: u64) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let Some((engine, disk)) = node.copy.take() else { return };
        (node.store, node.engine) = (None, Arc::new(engine));
        node.disk = Arc::new(parking_lot::Mutex::new(disk));
    }

    /// What the log got since the copy is gone, though it was synced; the log finds out that something is missing.
    pub fn shorten_log(&mut self, id: u64) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let Some((_, mut disk)) = node.copy.take() else { return };
        disk.lost = true;
        (node.store, node.disk) = (None, Arc::new(parking_lot::Mutex::new(disk)));
    }

    /// Changes the list under a key on one node, durably and behind the back of every checksum.
    pub fn corrupt(&mut self, id: u64, key: &[u8]) {
        let (engine, mut batch) = (&self.nodes[&id].engine, WriteBatch::default());
        batch.put(ColumnFamily::Data, toy::engine_key(key), postcard::to_stdvec(&[666u64][..]).unwrap());
        engine.write(&batch).and_then(|()| engine.flush()).unwrap();
    }

    /// Tells a node that it is about to stop.
    pub fn announce_stop(&mut self, id: u64) {
        self.step(id, Event::Stopping);
    }

    /// Tells a node how much room its disk of 100 GiB has.
    pub fn report_room(&mut self, id: u64, available_bytes: u64) {
        self.step(id, Event::DiskSpace { total_bytes: 100 << 30, available_bytes });
    }

    pub fn pause(&mut self, id: u64, duration_ms: u64) {
        let until = self.now + duration_ms * MILLI;
        if let Some(node) = self.nodes.get_mut(&id) {
            node.paused_until = until;
        }
    }

    pub fn isolate(&mut self, id: u64) {
        for other in self.nodes.keys().copied().filter(|other| *other != id) {
            self.cut.insert((id, other));
            self.cut.insert((other, id));
        }
    }

    pub fn heal(&mut self) {
        self.cut.clear();
    }

    pub fn request(&mut self, to: u64, client: ClientId, id: u64, timeout_ms: u32, body: RequestBody) {
        let at = self.now + self.delay();
        self.push(at, Item::Request { to, client, request: Request { id, timeout_ms, body } });
    }

    /// Runs for so long.
    pub fn run(&mut self, duration: Duration) {
        let until = self.now + duration.as_nanos() as u64;
        while let Some((at, _)) = self.heap.keys().next().copied().filter(|(at, _)| *at <= until) {
            self.now = at;
            self.run_next();
        }
        self.now = until;
    }

    /// Runs until the condition holds; false when it does not within the time.
    pub fn run_until(&mut self, within: Duration, mut done: impl FnMut(&World) -> bool) -> bool {
        let until = self.now + within.as_nanos() as u64;
        while !done(self) {
            match self.heap.keys().next().copied() {
                Some((at, _)) if at <= until => {
                    self.now = at;
                    self.run_next();
                }
                _ => return false,
            }
        }
        true
    }

    fn delay(&mut self) -> u64 {
        let (low, high) = self.weather.delay_ms;
        self.rng.between(low * MILLI, high * MILLI)
    }

    fn clock(&self, id: u64) -> Monotonic {
        let node = &self.nodes[&id];
        Monotonic(node.origin + (u128::from(self.now) * u128::from(node.pace) / 1000) as u64)
    }

    fn push(&mut self, at: u64, item: Item) {
        self.next_item += 1;
        self.heap.insert((at, self.next_item), item);
    }

    fn run_next(&mut self) {
        let Some((_, item)) = self.heap.pop_first() else { return };
        let target = match &item {
            Item::Tick { node, .. } | Item::Sync { node, .. } | Item::Flush { node, .. } => *node,
            Item::Deliver { to, .. } | Item::Request { to, .. } => *to,
        };
        if self.nodes.get(&target).is_some_and(|node| node.paused_until > self.now) {
            // In order: items of a paused node keep theirs, since the sequence grows.
            let at = self.nodes[&target].paused_until;
            self.push(at, item);
            return;
        }
        match item {
            Item::Tick { node, start } => {
                if self.is_running(node, start) {
                    let at = self.now + self.options.tick.as_nanos() as u64;
                    self.push(at, Item::Tick { node, start });
                    self.step(node, Event::Tick);
                }
            }
            Item::Deliver { from, to, message } => {
                if !self.cut.contains(&(from, to)) {
                    self.step(to, Event::Peer { from: NodeId(from), message });
                }
            }
            Item::Sync { node, start } => {
                if self.is_running(node, start) {
                    self.nodes.get_mut(&node).unwrap().log.sync().unwrap();
                    let sequence = self.nodes[&node].appended;
                    self.step(node, Event::Persisted { sequence });
                }
            }
            Item::Flush { node, start, sequence } => {
                if self.is_running(node, start) {
                    self.nodes[&node].engine.flush().unwrap();
                    self.step(node, Event::Flushed { sequence });
                }
            }
            Item::Request { to, client, request } => self.step(to, Event::Request { client, request }),
        }
    }

    fn is_running(&self, node: u64, start: u64) -> bool {
        self.nodes[&node].store.is_some() && self.nodes[&node].starts == start
    }

    fn step(&mut self, id: u64, event: Event) {
        if !self.nodes.contains_key(&id) {
            return;
        }
        let now = self.clock(id);
        // Wall clocks disagree by up to a second.
        let wall_ms = 1_700_000_000_000 + self.now / MILLI + id * 300;
        let Some(store) = self.nodes.get_mut(&id).and_then(|node| node.store.as_mut()) else { return };
        let mut effects = store.step(event, now, wall_ms);
        let mut events = Vec::new();
        for job in std::mem::take(&mut effects.jobs) {
            match job.run().unwrap() {
                Done::Reply(reply) => effects.replies.push(reply),
                Done::Finished(finished) => events.push(Event::Finished(Box::new(finished))),
                Done::Silently => {}
            }
        }
        self.perform(id, now, effects);
        events.into_iter().for_each(|event| self.step(id, event));
    }

    fn perform(&mut self, id: u64, now: Monotonic, effects: Effects) {
        if let Some(reason) = effects.fatal {
            return self.stopped(id, &reason);
        }
        let alarms = effects.said.iter().filter(|(level, _)| *level == Level::Error);
        self.alarms.as_mut().unwrap_or(&mut self.fatal).extend(alarms.map(|(_, what)| format!("n{id}: {what}")));
        if let Some(members) = effects.members.filter(|members| members.version > self.members.version) {
            self.members = members;
        }
        let node = self.nodes.get_mut(&id).unwrap();
        self.fatal.extend(audit::outrun(&self.members, NodeId(id), node.versions));
        let start = node.starts;
        if !effects.log.is_empty() {
            assert_eq!(effects.log_sequence, node.appended + 1, "log sequences have no gaps");
            node.log.append(&effects.log).unwrap();
            node.appended = effects.log_sequence;
            let (low, high) = self.weather.sync_ms;
            let at = self.now + self.rng.between(low * MILLI, high * MILLI);
            let at = node.sync_every_ms.map_or(at, |every_ms| at.next_multiple_of(every_ms * MILLI));
            self.push(at, Item::Sync { node: id, start });
        }
        for (to, message) in effects.messages {
            self.trace = self.trace.rotate_left(5) ^ self.now ^ crc32(&message) ^ to.0;
            let copies = match self.rng.below(1000) {
                roll if roll < self.weather.lost => 0,
                roll if roll < self.weather.lost + self.weather.duplicated => 2,
                _ => 1,
            };
            for _ in 0..copies {
                let at = self.now + self.delay();
                self.push(at, Item::Deliver { from: id, to: to.0, message: message.clone() });
            }
        }
        for reply in effects.replies {
            if reply.valid_until.is_some_and(|until| now >= until) {
                continue;
            }
            self.replies.push((id, reply.client, reply.response.id, reply.response.body));
        }
        if let Some(sequence) = effects.flush {
            let at = self.now + self.rng.between(MILLI, 20 * MILLI);
            self.push(at, Item::Flush { node: id, start, sequence });
        }
    }
}

fn crc32(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3))
}
