//! Three real stores among many members. Messages and syncs take no time.
//!
//! To a real store each modelled member is an echo of the next real one: it sends the same heartbeats and introduces itself in the same
//! way. They are draining, so that placement gives them no replicas, which they could not hold.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use base::{Monotonic, NodeId, Rng};
use storage::{
    Descriptor, Engine, Member, MemberState, Options, Store,
    engine::memory::MemoryEngine,
    job::Done,
    log::Loaded,
    message::{ClientId, Event, Request, RequestBody, ResponseBody},
    peer::{self, Heartbeat, PeerMessage},
};

use super::{
    Figures, Sizes, key, timed,
    toy::{Toy, ToyEvaluator},
};

const REAL: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const SLEEP_AFTER: Duration = Duration::from_secs(1);
const IDLE_SECONDS: u64 = 10;
const TRANSACTIONS: u64 = 1000;

pub fn measure(sizes: &Sizes) -> Figures {
    let share = (3 * sizes.ranges / sizes.nodes).max(2);
    eprintln!("stores: splitting into {share} ranges");
    let mut cluster = Cluster::new();
    cluster.run(Duration::from_secs(5));
    cluster.split_into(share);
    eprintln!("stores: {} more members join", sizes.nodes - 3);
    cluster.add_members(sizes.nodes);
    // Until the leaders are spread, and all sizes told.
    cluster.run(Duration::from_secs(30));
    while cluster.awake() > REAL.len() {
        assert!(cluster.now < Monotonic::default() + Duration::from_secs(600), "the ranges do not fall asleep");
        cluster.run(Duration::from_secs(5));
    }
    assert!(cluster.stores.values().all(|(store, _)| store.is_trusted()), "the modelled members are not believed");

    let (oracle, _) = cluster.leader(&[]);
    cluster.costs.clear();
    cluster.run(Duration::from_secs(IDLE_SECONDS));
    let idle = std::mem::take(&mut cluster.costs);
    let (_, plain) = idle.iter().find(|(node, _)| **node != oracle).expect("three nodes");
    let per_second = |count: f64| count / IDLE_SECONDS as f64;

    let (leader, range) = cluster.leader(&key(0));
    cluster.transact(oracle, leader, &range, 0);
    cluster.costs.clear();
    (1..=TRANSACTIONS).for_each(|number| cluster.transact(oracle, leader, &range, number));
    let each = |part: fn(&Cost) -> f64| cluster.costs.values().map(part).sum::<f64>() / TRANSACTIONS as f64;
    vec![
        ("idle_node_replicas", cluster.stores[&oracle].0.status().len() as f64),
        ("idle_node_messages_sent_per_second", per_second(plain.messages as f64)),
        ("idle_node_bytes_sent_per_second", per_second(plain.bytes as f64)),
        ("idle_node_cpu_percent", per_second(plain.cpu.as_secs_f64()) * 100.0),
        ("transaction_requests", each(|cost| cost.requests as f64)),
        ("transaction_messages_between_nodes", each(|cost| cost.messages as f64)),
        ("transaction_cpu_micros_of_all_nodes", each(|cost| cost.cpu.as_secs_f64() * 1e6)),
    ]
}

struct Cluster {
    stores: BTreeMap<NodeId, (Store, Arc<MemoryEngine>)>,
    modelled: Vec<NodeId>,
    /// What each real store was last told by the next one, for modelled members to repeat.
    introductions: BTreeMap<NodeId, PeerMessage>,
    recognitions: BTreeMap<NodeId, PeerMessage>,
    now: Monotonic,
    queue: VecDeque<(NodeId, Event)>,
    answer: Option<ResponseBody>,
    costs: BTreeMap<NodeId, Cost>,
}

#[derive(Default)]
struct Cost {
    cpu: Duration,
    requests: u64,
    messages: u64,
    bytes: u64,
}

impl Cluster {
    fn new() -> Cluster {
        let open = |node: NodeId| {
            let options = Options { sleep_after: Some(SLEEP_AFTER), ..Options::new(node, REAL.to_vec()) };
            let (engine, loaded) = (Arc::new(MemoryEngine::new()), Loaded { ranges: BTreeMap::new(), lost: None });
            let factory: storage::EvaluateFactory = Arc::new(|| Box::<ToyEvaluator>::default());
            let store = Store::open(options, engine.clone(), loaded, factory, Rng::new(node.0), Monotonic::default());
            (node, (store.expect("an empty store opens"), engine))
        };
        Cluster {
            stores: REAL.map(open).into(),
            modelled: Vec::new(),
            introductions: BTreeMap::new(),
            recognitions: BTreeMap::new(),
            now: Monotonic::default(),
            queue: VecDeque::new(),
            answer: None,
            costs: BTreeMap::new(),
        }
    }

    /// Cuts the upper end off the first range of users, again and again.
    fn split_into(&mut self, ranges: u64) {
        let (leader, first) = self.leader(&key(0));
        for number in (2..ranges).rev() {
            let answer = self.ask(leader, RequestBody::Split { range: first.id, key: key(number) });
            assert!(matches!(answer, Some(ResponseBody::Done)), "{answer:?}");
        }
    }

    fn add_members(&mut self, nodes: u64) {
        self.modelled = (4..=nodes).map(NodeId).collect();
        let mut members = self.stores[&REAL[0]].0.members().clone();
        let member = |node: &NodeId| Member { address: node.to_string(), state: MemberState::Draining, nonce: None };
        members.nodes.extend(self.modelled.iter().map(|node| (*node, member(node))));
        members.version += 1;
        REAL.into_iter().for_each(|to| self.send(next(to), to, &PeerMessage::Members(members.clone())));
    }

    /// A timestamp, a read and a write: what a transaction on one row asks of storage.
    fn transact(&mut self, oracle: NodeId, leader: NodeId, range: &Descriptor, number: u64) {
        let row = bytes::Bytes::from([&key(0)[..], &number.to_be_bytes()].concat());
        assert!(matches!(self.ask(oracle, RequestBody::Stamp { count: 1 }), Some(ResponseBody::Stamp(_))));
        for toy in [Toy::Get { key: row.clone() }, Toy::Append { key: row, item: number }] {
            let answer =
                self.ask(leader, RequestBody::Evaluate { range: range.id, epoch: range.epoch, command: toy.encode() });
            assert!(matches!(answer, Some(ResponseBody::Evaluated { .. })), "{answer:?}");
        }
    }

    fn ask(&mut self, node: NodeId, body: RequestBody) -> Option<ResponseBody> {
        self.costs.entry(node).or_default().requests += 1;
        let request = Request { id: 1, timeout_ms: 1000, body };
        self.queue.push_back((node, Event::Request { client: ClientId(1), request }));
        self.work_off();
        self.answer.take()
    }

    fn leader(&self, key: &[u8]) -> (NodeId, Descriptor) {
        let all = self
            .stores
            .iter()
            .flat_map(|(node, (store, _))| store.status().into_iter().map(move |replica| (*node, replica)));
        let mut led = all
            .filter(|(_, replica)| replica.is_leader)
            .filter_map(|(node, replica)| Some((node, replica.descriptor?)));
        led.find(|(_, range)| range.span.contains(key)).expect("the range has a leader")
    }

    /// Counts the replicas that are awake. Those of the system range always are.
    fn awake(&self) -> usize {
        let replicas = self.stores.values().flat_map(|(store, _)| store.status());
        replicas.filter(|replica| !replica.is_asleep).count()
    }

    fn run(&mut self, duration: Duration) {
        let (until, tick) = (self.now + duration, Options::new(REAL[0], Vec::new()).tick);
        while self.now < until {
            self.now = self.now + tick;
            self.queue.extend(REAL.map(|node| (node, Event::Tick)));
            self.work_off();
        }
    }

    /// One event a step, the worst case: a busy shell hands over many at once.
    fn work_off(&mut self) {
        while let Some((node, event)) = self.queue.pop_front() {
            let (store, engine) = self.stores.get_mut(&node).expect("a real node");
            let wall_ms = 1_700_000_000_000 + self.now.0 / 1_000_000;
            let (effects, took) = timed(|| store.step(event, self.now, wall_ms));
            assert_eq!(effects.fatal, None);
            let cost = self.costs.entry(node).or_default();
            cost.cpu += took;
            cost.messages += effects.messages.len() as u64;
            cost.bytes += effects.messages.iter().map(|(_, message)| message.len() as u64).sum::<u64>();
            if !effects.log.is_empty() {
                self.queue.push_back((node, Event::Persisted { sequence: effects.log_sequence }));
            }
            if let Some(sequence) = effects.flush {
                engine.flush().expect("memory is flushed");
                self.queue.push_back((node, Event::Flushed { sequence }));
            }
            for job in effects.jobs {
                match job.run().expect("a job ends well") {
                    Done::Reply(reply) => self.answer = Some(reply.response.body),
                    Done::Finished(finished) => self.queue.push_back((node, Event::Finished(Box::new(finished)))),
                    Done::Silently => {}
                }
            }
            effects.replies.into_iter().for_each(|reply| self.answer = Some(reply.response.body));
            for (to, message) in effects.messages {
                self.deliver(node, to, peer::decode(&message).expect("a message"));
            }
        }
    }

    fn deliver(&mut self, from: NodeId, to: NodeId, message: PeerMessage) {
        if !REAL.contains(&to) {
            return self.answer_as_modelled(to, from, &message);
        }
        self.send(from, to, &message);
        match message {
            _ if from != next(to) => {}
            PeerMessage::Introduction { .. } => _ = self.introductions.insert(to, message),
            PeerMessage::Recognition { .. } => _ = self.recognitions.insert(to, message),
            PeerMessage::Heartbeat(heartbeat) => {
                let echo =
                    peer::encode(&PeerMessage::Heartbeat(Heartbeat { ranges: 0, oracle_term: None, ..heartbeat }));
                self.queue
                    .extend(self.modelled.iter().map(|from| (to, Event::Peer { from: *from, message: echo.clone() })));
            }
            _ => {}
        }
    }

    fn answer_as_modelled(&mut self, modelled: NodeId, real: NodeId, message: &PeerMessage) {
        let PeerMessage::WhoAreYou { nonce, .. } = message else { return };
        if let Some(PeerMessage::Introduction { introduction, .. }) = self.introductions.get(&real).cloned() {
            self.send(modelled, real, &PeerMessage::Introduction { nonce: *nonce, introduction });
            self.send(modelled, real, &self.recognitions[&real].clone());
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: &PeerMessage) {
        self.queue.push_back((to, Event::Peer { from, message: peer::encode(message) }));
    }
}

fn next(real: NodeId) -> NodeId {
    NodeId(real.0 % 3 + 1)
}
