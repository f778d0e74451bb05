//! Golden scripts of `placement` (`scripts/placement`), and what must hold of it in random and in large clusters.
//!
//! - `node N… [state=STATE] [health=HEALTH] [locality=TIERS]`: adds nodes, or changes them
//! - `range ID N… [joining=N] [count=C] [mb=M]`: puts a range, or so many from this id on, on these voters. The first leads. Range 7
//!   has the keys from 70 to 80
//! - `work ID PER_SECOND [count=C] [locality=TIERS]`: sets the requests that gateways there send to ranges
//! - `policy FROM TO [copies=C] [locality=TIERS]`: sets the policy of keys
//! - `leaders`: from now on leaders are placed too
//! - `plan`: prints the orders that would be given now
//! - `places`: prints how many ranges lie in each combination of localities
//! - `settle`: carries out orders until there are none; prints how many, and what each node has

use std::{collections::BTreeMap, error::Error, fmt::Write, path::Path, time::Duration};

use base::{Monotonic, NodeId, RangeId, Rng, Span};
use bytes::Bytes;
use goldenscript::{Command, Context, Runner};
use storage::{
    Descriptor, Locality, MemberState, Policies, Policy, Version, Versions,
    map::ClusterMap,
    placement::{
        Health, Intent, Known, MOVES_PER_NODE, NodeView, Order, RangeView, Shares, Step, Survey, View, Weight,
        placement,
    },
    range::{Change, Learner, SYSTEM_RANGE, admin},
};
use test_each_file::test_each_path;

test_each_path! { in "./storage/tests/scripts/placement" as scripts => run }

fn run(path: &Path) {
    goldenscript::run(&mut Script::default(), path).expect("golden script");
}

#[test]
fn orders_end_in_any_cluster_and_no_wish_costs_a_copy() {
    for seed in 0..150 {
        let mut script = Script { is_old: seed % 3 == 0, ..Script::random(&mut Rng::new(seed)) };
        script.settle();
        for range in script.ranges.values().map(|range| &range.descriptor) {
            let policy = script.policies.at(&range.span.start);
            let is_inside = |node: &&NodeId| script.nodes[*node].locality.lies_in(&policy.locality);
            let copies = policy.copies.min((script.nodes.len() - 1) | 1);
            assert!(script.policies.is_uniform(&range.span), "seed {seed}: {range:?}");
            assert_eq!(range.replicas.len(), copies, "seed {seed}: {range:?}");
            let inside = copies.min(script.nodes.keys().filter(is_inside).count());
            assert_eq!(range.replicas.iter().filter(is_inside).count(), inside, "seed {seed}: {range:?}");
        }
    }
}

/// No round sees all ranges. Still every one is found, and the sums that the survey keeps are those of the map.
#[test]
fn a_survey_heals_a_map_that_is_larger_than_a_round() {
    const NODES: u64 = 60;
    let (mut map, mut survey, dead) = (ClusterMap::default(), Survey::default(), NodeId(7));
    for id in 2..20_000 {
        let mut replicas: Vec<NodeId> = (id..id + 3).map(|node| NodeId(node % NODES + 1)).collect();
        let leader = replicas.iter().copied().find(|node| *node != dead);
        replicas.sort_unstable();
        map.put(descriptor(RangeId(id), replicas), leader);
    }
    let health = |id| if id == dead { Health::Dead } else { Health::Live };
    let nodes =
        (1..=NODES).map(NodeId).map(|id| (id, NodeView { health: health(id), ..node(Locality::ANYWHERE) })).collect();
    let mut quiet_rounds = 0;
    for round in 0..200 {
        let now = Monotonic::default() + Duration::from_millis(200) * round;
        let orders = survey.round(&map, &nodes, &Policies::default(), now);
        quiet_rounds = if orders.is_empty() { quiet_rounds + 1 } else { 0 };
        let changed: Vec<Descriptor> =
            orders.iter().map(|(range, order)| moved(range, order, Versions::BINARY.newest)).collect();
        for range in changed {
            let leader = range.replicas.iter().copied().find(|node| *node != dead);
            map.put(range, leader);
        }
        if quiet_rounds > 3 {
            break;
        }
    }
    assert!(quiet_rounds > 3, "the moves do not end");
    assert!(map.descriptors().all(|range| range.replicas.len() == 3 && !range.is_held_by(dead)));
    let shares = survey.shares().expect("a sweep has ended");
    assert!(map.replica_counts().iter().all(|(node, count)| shares.held(*node).count == *count));
    assert_eq!(shares.held(dead).count, 0);
}

#[derive(Default)]
struct Script {
    nodes: BTreeMap<NodeId, NodeView>,
    ranges: BTreeMap<RangeId, Range>,
    policies: Policies,
    places_leaders: bool,
    /// The cluster is at a version without joint consensus.
    is_old: bool,
}

struct Range {
    descriptor: Descriptor,
    leader: NodeId,
    bytes: u64,
    origins: Vec<(Locality, u64)>,
    intent: Option<Intent>,
}

impl Range {
    fn weight(&self) -> Weight {
        Weight::of_range(self.origins.iter().map(|(_, requests)| requests).sum(), self.bytes)
    }
}

impl Script {
    fn random(rng: &mut Rng) -> Script {
        let mut script = Script { places_leaders: true, ..Script::default() };
        let locality = |rng: &mut Rng| format!("region={},zone={}", rng.below(2), rng.below(3)).parse().unwrap();
        for id in 1..=rng.between(3, 12) {
            script.nodes.insert(NodeId(id), node(locality(rng)));
        }
        for id in (2..rng.between(3, 60)).map(RangeId) {
            let origins = (0..rng.below(3)).map(|_| (locality(rng), rng.below(2) * rng.below(100_000))).collect();
            let (descriptor, bytes) =
                (descriptor(id, (1..=3).map(NodeId).collect()), rng.below(2) * rng.below(96 << 20));
            script.ranges.insert(id, Range { descriptor, leader: NodeId(1), bytes, origins, intent: None });
        }
        for _ in 0..rng.below(4) {
            let (start, locality) = (rng.between(20, 300), format!("region={}", rng.below(3)).parse().unwrap());
            let policy = Policy { copies: Policy::COPIES[rng.below(3) as usize], locality };
            script.policies.set(&Span::new(key(start), key(start + rng.between(1, 100))), policy);
        }
        script
    }

    /// Has a range whose leader is gone elect another.
    fn elect(&mut self) {
        for range in self.ranges.values_mut() {
            let mut live = range.descriptor.replicas.iter().filter(|node| self.nodes[*node].health == Health::Live);
            if !live.clone().any(|node| *node == range.leader) {
                range.leader = live.next().copied().unwrap_or(range.leader);
            }
        }
    }

    fn shares(&self) -> Shares {
        let mut shares = Shares::default();
        for range in self.ranges.values() {
            shares.add(&Vec::from_iter(range.descriptor.holders()), Some(range.leader), range.weight());
        }
        shares
    }

    fn plan(&mut self) -> Vec<(RangeId, Order)> {
        self.elect();
        self.nodes.values_mut().for_each(|node| node.may_lead = self.places_leaders);
        let ranges = self.ranges.values().map(|range| RangeView {
            descriptor: &range.descriptor,
            leader: Some(range.leader),
            weight: range.weight(),
            origins: &range.origins,
            intent: range.intent,
        });
        let (nodes, policies, shares) = (&self.nodes, &self.policies, &self.shares());
        let view = View { nodes, policies, shares, known: Known::Weights, ranges: ranges.collect() };
        placement(&view).into_iter().map(|(at, order)| (view.ranges[at].descriptor.id, order)).collect()
    }

    fn settle(&mut self) -> String {
        let (mut copied, mut handed) = (0, 0);
        for _ in 0..500 {
            let orders = self.plan();
            if orders.is_empty() {
                let handed = if self.places_leaders { format!(", {handed} handed over") } else { String::new() };
                return format!("{copied} copied{handed}\n{}", self.summary());
            }
            for node in self.nodes.keys() {
                let onto =
                    orders.iter().filter(|(_, order)| matches!(order, Order::Add(intent) if intent.onto == *node));
                assert!(onto.count() <= MOVES_PER_NODE);
            }
            for (range, order) in orders {
                copied += usize::from(matches!(order, Order::Add(_)));
                handed += usize::from(matches!(order, Order::Lead(_)));
                self.carry_out(range, order);
            }
        }
        panic!("the orders do not end: {:?}", self.plan());
    }

    fn carry_out(&mut self, id: RangeId, order: Order) {
        let child = RangeId(self.ranges.keys().last().map_or(0, |last| last.0) + 1);
        let range = self.ranges.get_mut(&id).expect("a known range");
        match order {
            Order::Add(_) | Order::Remove(_) => {
                let version = if self.is_old { Version::FIRST } else { Versions::BINARY.newest };
                range.descriptor = moved(&range.descriptor, &order, version);
                // As in the survey: it is kept until a voter has left.
                range.intent = match order {
                    Order::Add(intent) if intent.step().at(version) == Step::Onto(intent.onto) => Some(intent),
                    _ => None,
                };
            }
            Order::Lead(heir) => range.leader = heir,
            Order::Split(key) => {
                let (left, right) = admin::split(&range.descriptor, &key, child).expect("a key inside");
                range.descriptor = left;
                let right = Range { descriptor: right, bytes: 0, origins: Vec::new(), ..*range };
                self.ranges.insert(child, right);
            }
        }
    }

    fn places(&self) -> String {
        let mut counts: BTreeMap<Vec<String>, usize> = BTreeMap::new();
        for range in self.ranges.values() {
            let nodes = range.descriptor.replicas.iter();
            let mut places: Vec<_> = nodes.map(|node| self.nodes[node].locality.to_string()).collect();
            places.sort();
            *counts.entry(places).or_default() += 1;
        }
        counts.iter().map(|(places, count)| format!("{count}: {}\n", places.join(" "))).collect()
    }

    fn summary(&self) -> String {
        let show = |weight: Weight| {
            let bytes = (weight.bytes > 0).then(|| format!(" ({} MB)", weight.bytes >> 20));
            let load = (weight.load > 0).then(|| format!(" ({}/s)", weight.load / 60));
            format!("{}{}{}", weight.count, bytes.unwrap_or_default(), load.unwrap_or_default())
        };
        let (shares, mut out) = (self.shares(), String::new());
        for node in self.nodes.keys() {
            let led = self.places_leaders.then(|| format!(", leads {}", show(shares.led(*node))));
            let _ = writeln!(out, "{node}: {}{}", show(shares.held(*node)), led.unwrap_or_default());
        }
        out
    }
}

impl Runner for Script {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let states = [MemberState::Active, MemberState::Draining, MemberState::Decommissioning];
        let state = args.take_key("state").unwrap_or("active");
        let state = states.into_iter().find(|known| known.name() == state).ok_or("which state?")?;
        let health = match args.take_key("health") {
            None => Health::Live,
            Some("suspect") => Health::Suspect,
            Some("dead") => Health::Dead,
            Some(other) => return Err(format!("unknown health {other}").into()),
        };
        let locality: Locality = args.take_key("locality").unwrap_or_default().parse()?;
        let mut number = |name| args.take_key(name).map(str::parse::<u64>).transpose();
        let learner = number("joining")?.map(|node| Learner::Joining(NodeId(node)));
        let (count, copies) = (number("count")?.unwrap_or(1), number("copies")?.unwrap_or(3) as usize);
        let bytes = number("mb")?.unwrap_or(0) << 20;
        let numbers: Vec<u64> = std::iter::from_fn(|| args.next_pos()).map(str::parse).collect::<Result<_, _>>()?;
        args.reject_next()?;
        match (command.name.as_str(), &numbers[..]) {
            ("node", ids) => self
                .nodes
                .extend(ids.iter().map(|id| (NodeId(*id), NodeView { state, health, ..node(locality.clone()) }))),
            ("range", [first, voters @ ..]) => {
                for id in (*first..first + count).map(RangeId) {
                    let descriptor =
                        Descriptor { learner, ..descriptor(id, voters.iter().copied().map(NodeId).collect()) };
                    self.ranges.insert(
                        id,
                        Range { descriptor, leader: NodeId(voters[0]), bytes, origins: Vec::new(), intent: None },
                    );
                }
            }
            ("work", [first, per_second]) => {
                for (_, range) in self.ranges.range_mut(RangeId(*first)..RangeId(first + count)) {
                    range.origins.retain(|(origin, _)| *origin != locality);
                    range.origins.push((locality.clone(), per_second * 60));
                }
            }
            ("policy", [from, to]) => self.policies.set(&Span::new(key(*from), key(*to)), Policy { copies, locality }),
            ("leaders", []) => self.places_leaders = true,
            ("plan", []) => {
                let lines: Vec<String> = self.plan().iter().map(show).collect();
                return Ok(if lines.is_empty() { "nothing".into() } else { lines.join("\n") });
            }
            ("places", []) => return Ok(self.places()),
            ("settle", []) => return Ok(self.settle()),
            (name, _) => return Err(format!("unknown command {name}").into()),
        }
        Ok(String::new())
    }
}

fn key(number: u64) -> Bytes {
    format!("{number:06}").into()
}

fn node(locality: Locality) -> NodeView {
    NodeView { state: MemberState::Active, health: Health::Live, locality, may_lead: false }
}

fn descriptor(id: RangeId, replicas: Vec<NodeId>) -> Descriptor {
    let start = if id == SYSTEM_RANGE { Bytes::new() } else { key(id.0 * 10) };
    Descriptor { id, epoch: 1, span: Span::new(start, key(id.0 * 10 + 10)), replicas, learner: None }
}

/// The range after all changes of an order to add or to remove, in a cluster of this version.
fn moved(range: &Descriptor, order: &Order, version: Version) -> Descriptor {
    let step = match *order {
        Order::Add(intent) => intent.step().at(version),
        Order::Remove(node) => Step::Off(node),
        _ => panic!("{order:?} is no move"),
    };
    let changes = match step {
        Step::Onto(node) => vec![Change::Add(node), Change::Promote(node)],
        Step::Off(node) => vec![Change::Demote(node), Change::Remove(node)],
        Step::Replace(swap) => {
            vec![
                Change::AddFor(swap),
                Change::EnterJoint(swap),
                Change::LeaveJoint(swap),
                Change::Remove(swap.outgoing),
            ]
        }
    };
    changes.into_iter().try_fold(range.clone(), |range, change| range.changed(change)).expect("a move that fits")
}

fn show((range, order): &(RangeId, Order)) -> String {
    match order {
        Order::Add(intent) => format!("{range} onto {}", intent.onto),
        Order::Remove(node) => format!("{range} off {node}"),
        Order::Split(key) => format!("{range} split at {}", key.escape_ascii().to_string().trim_start_matches('0')),
        Order::Lead(node) => format!("{range} led by {node}"),
    }
}
