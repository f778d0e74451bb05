//! A zone is lost. The real placement orders the moves, on the real map; the nodes that carry them out are a model.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId, Rng, Span};
use bytes::Bytes;
use storage::{
    Descriptor, MemberState, Policies,
    map::ClusterMap,
    placement::{Health, Intent, NodeView, Order, Step, Survey},
    range::{Change, SYSTEM_RANGE},
};

use super::{Figures, Sizes, key, timed};

/// As often as a store runs placement while it is busy.
const ROUND: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(24 * 3600);

/// Every range in three zones, on the next node of each in a shuffled order.
pub fn even_map(sizes: &Sizes) -> ClusterMap {
    let (mut map, mut rng) = (ClusterMap::default(), Rng::new(1));
    let mut decks: Vec<Vec<NodeId>> = vec![Vec::new(); sizes.zones as usize];
    for id in 1..=sizes.ranges {
        let mut draw = |zone: u64| {
            let deck = &mut decks[zone as usize];
            if deck.is_empty() {
                deck.extend((1..=sizes.nodes).filter(|node| node % sizes.zones == zone).map(NodeId));
            }
            deck.swap_remove(rng.below(deck.len() as u64) as usize)
        };
        let mut replicas: Vec<NodeId> = (id..id + 3).map(|zone| draw(zone % sizes.zones)).collect();
        let leader = replicas[0];
        replicas.sort_unstable();
        let start = if RangeId(id) == SYSTEM_RANGE { Bytes::new() } else { key(id) };
        let span = Span::new(start, if id == sizes.ranges { Bytes::new() } else { key(id + 1) });
        map.put(Descriptor { id: RangeId(id), epoch: 1, span, replicas, learner: None }, Some(leader));
    }
    map
}

pub fn measure(map: ClusterMap, sizes: &Sizes) -> Figures {
    let mut model = Model::new(map, sizes);
    eprintln!("healing: surveying the map");
    while model.survey.shares().is_none() {
        model.round();
    }
    let sweep = model.now.since(Monotonic::default());
    let (before, lost) = (std::mem::take(&mut model.costs), model.lose_zone(sizes));
    let lost_at = model.now;
    while model.replicas_lost > 0 && model.now.since(lost_at) < PATIENCE {
        model.round();
        if model.costs.rounds.is_multiple_of(500) {
            eprintln!("healing: {} replicas to go after {:.0?}", model.replicas_lost, model.now.since(lost_at));
        }
    }
    let (seconds, costs) = (model.now.since(lost_at).as_secs_f64(), &model.costs);
    let survivors = model.nodes.values().filter(|node| node.health == Health::Live).count();
    vec![
        ("placement_sweep_seconds", sweep.as_secs_f64()),
        ("placement_first_sweep_round_mean_millis", before.mean_millis()),
        ("healing_replicas_lost", lost as f64),
        ("healing_replicas_not_replaced", model.replicas_lost as f64),
        ("healing_snapshots", costs.snapshots as f64),
        ("healing_seconds_after_dead_after", seconds),
        ("healing_seconds_by_bandwidth_alone", lost as f64 * model.snapshot_takes.as_secs_f64() / survivors as f64),
        ("healing_round_mean_millis", costs.mean_millis()),
        ("healing_round_max_millis", costs.longest.as_secs_f64() * 1e3),
        ("healing_map_changes_per_second", costs.map_changes as f64 / seconds),
    ]
}

struct Model {
    map: ClusterMap,
    nodes: BTreeMap<NodeId, NodeView>,
    survey: Survey,
    now: Monotonic,
    snapshot_takes: Duration,
    /// Until when each node is busy sending a snapshot, and receiving one.
    sending: BTreeMap<NodeId, Monotonic>,
    receiving: BTreeMap<NodeId, Monotonic>,
    /// The changes that end moves, by their time and the first key of their range.
    endings: BTreeMap<(Monotonic, Bytes), Change>,
    /// Replicas on dead nodes.
    replicas_lost: u64,
    costs: Costs,
}

#[derive(Default)]
struct Costs {
    rounds: u64,
    total: Duration,
    longest: Duration,
    snapshots: u64,
    map_changes: u64,
}

impl Model {
    fn new(map: ClusterMap, sizes: &Sizes) -> Model {
        let node = |id: u64| {
            let locality = format!("zone={}", id % sizes.zones).parse().expect("a locality");
            (NodeId(id), NodeView { state: MemberState::Active, health: Health::Live, locality, may_lead: true })
        };
        Model {
            map,
            nodes: (1..=sizes.nodes).map(node).collect(),
            survey: Survey::default(),
            now: Monotonic::default(),
            snapshot_takes: Duration::from_millis(sizes.range_mb * 1000 / sizes.mb_per_second),
            sending: BTreeMap::new(),
            receiving: BTreeMap::new(),
            endings: BTreeMap::new(),
            replicas_lost: 0,
            costs: Costs::default(),
        }
    }

    /// Goes to the moment at which the nodes of zone 0 count as dead; their ranges have long had other leaders. Returns how many
    /// replicas they had.
    fn lose_zone(&mut self, sizes: &Sizes) -> u64 {
        let is_lost = |node: &NodeId| node.0.is_multiple_of(sizes.zones);
        self.nodes.iter_mut().filter(|(id, _)| is_lost(id)).for_each(|(_, node)| node.health = Health::Dead);
        self.end_moves(Monotonic(u64::MAX));
        let all = Span::all();
        let orphans = self.map.overlapping(&all).filter(|(_, leader)| leader.as_ref().is_some_and(is_lost));
        let (orphans, mut rng): (Vec<Descriptor>, _) = (orphans.map(|(range, _)| range.clone()).collect(), Rng::new(2));
        for range in orphans {
            let survivors: Vec<NodeId> = range.replicas.iter().copied().filter(|node| !is_lost(node)).collect();
            self.map.put(range, rng.pick(&survivors).copied());
        }
        self.replicas_lost = self.map.descriptors().flat_map(Descriptor::holders).filter(is_lost).count() as u64;
        self.replicas_lost
    }

    fn round(&mut self) {
        self.now = self.now + ROUND;
        self.end_moves(self.now);
        let (orders, took) = timed(|| self.survey.round(&self.map, &self.nodes, &Policies::default(), self.now));
        let orders: Vec<(Bytes, Order)> =
            orders.into_iter().map(|(range, order)| (range.span.start.clone(), order)).collect();
        self.costs.rounds += 1;
        self.costs.total += took;
        self.costs.longest = self.costs.longest.max(took);
        for (start, order) in orders {
            self.obey(start, order);
        }
    }

    /// A sleeping leader needs a round to wake, and each change is noticed a round after it.
    fn obey(&mut self, start: Bytes, order: Order) {
        let (range, leader) = self.range(&start);
        match order {
            Order::Add(intent @ Intent { onto: node, .. }) => {
                let free = [self.sending.get(&leader), self.receiving.get(&node)].into_iter().flatten().copied();
                let arrives_at = free.fold(self.now + ROUND, Monotonic::max) + self.snapshot_takes;
                self.sending.insert(leader, arrives_at);
                self.receiving.insert(node, arrives_at);
                self.costs.snapshots += 1;
                let (first, second) = match intent.step() {
                    Step::Replace(swap) => (Change::AddFor(swap), Change::EnterJoint(swap)),
                    _ => (Change::Add(node), Change::Promote(node)),
                };
                self.change(&start, first);
                self.endings.insert((arrives_at + ROUND, start), second);
            }
            Order::Remove(node) if node == leader => {
                let is_heir = |heir: &NodeId| *heir != node && self.nodes[heir].health == Health::Live;
                let heir = range.replicas.iter().copied().find(is_heir);
                self.obey(start, Order::Lead(heir.expect("a quorum")));
            }
            Order::Remove(node) => {
                self.change(&start, Change::Demote(node));
                self.endings.insert((self.now + ROUND, start), Change::Remove(node));
            }
            Order::Lead(heir) => {
                self.costs.map_changes += 1;
                self.map.put(range, Some(heir));
            }
            Order::Split(_) => unreachable!("there are no policies"),
        }
    }

    fn end_moves(&mut self, until: Monotonic) {
        while let Some(ending) = self.endings.first_entry().filter(|ending| ending.key().0 <= until) {
            let ((at, start), change) = ending.remove_entry();
            self.change(&start, change);
            let next = match change {
                Change::EnterJoint(swap) => Some(Change::LeaveJoint(swap)),
                Change::LeaveJoint(swap) => Some(Change::Remove(swap.outgoing)),
                _ => None,
            };
            self.endings.extend(next.map(|next| ((at + ROUND, start), next)));
            if matches!(change, Change::Remove(node) if self.nodes[&node].health == Health::Dead) {
                self.replicas_lost = self.replicas_lost.saturating_sub(1);
            }
        }
    }

    fn change(&mut self, start: &Bytes, change: Change) {
        self.costs.map_changes += 1;
        let (range, leader) = self.range(start);
        let range = range.changed(change).expect("a change that fits");
        // An outgoing leader hands over.
        let heir = range.joint().filter(|swap| swap.outgoing == leader).map(|swap| swap.incoming);
        self.costs.map_changes += u64::from(heir.is_some());
        self.map.put(range, heir);
    }

    fn range(&self, start: &Bytes) -> (Descriptor, NodeId) {
        let (range, leader) = self.map.overlapping(&Span::point(start.clone())).next().cloned().expect("a range");
        (range, leader.expect("a leader"))
    }
}

impl Costs {
    fn mean_millis(&self) -> f64 {
        self.total.as_secs_f64() * 1e3 / self.rounds as f64
    }
}
