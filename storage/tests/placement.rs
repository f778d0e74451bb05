//! Golden scripts of `placement` (`scripts/placement`).
//!
//! - `node N… [state=STATE] [health=HEALTH] [locality=TIERS]`: adds nodes, or changes them
//! - `range ID N… [joining=N] [count=C]`: puts a range, or so many from this id on, on these voters
//! - `plan`: prints the moves that would begin now
//! - `places`: prints how many ranges lie in each combination of localities
//! - `settle`: carries out moves until there are none; prints how many, and the replicas of each node

use std::{collections::BTreeMap, error::Error, fmt::Write, path::Path};

use base::{NodeId, RangeId, Span};
use goldenscript::{Command, Context, Runner};
use storage::{
    Descriptor, Locality, MemberState,
    placement::{Health, MOVES_MAX, Move, NodeView, Step, View, placement},
    range::{Change, Learner},
};
use test_each_file::test_each_path;

test_each_path! { in "./storage/tests/scripts/placement" as scripts => run }

fn run(path: &Path) {
    goldenscript::run(&mut Script::default(), path).expect("golden script");
}

#[derive(Default)]
struct Script {
    nodes: BTreeMap<NodeId, NodeView>,
    ranges: BTreeMap<RangeId, Descriptor>,
}

impl Script {
    fn plan(&self) -> Vec<Move> {
        placement(&View { nodes: self.nodes.clone(), ranges: self.ranges.values().collect() })
    }

    fn settle(&mut self) -> String {
        let mut copied = 0;
        for _ in 0..10_000 {
            let moves = self.plan();
            assert!(moves.len() <= MOVES_MAX);
            if moves.is_empty() {
                return format!("{copied} copied\n{}", self.summary());
            }
            for Move { range, step, .. } in moves {
                let changes = match step {
                    Step::Onto(node) => [Change::Add(node), Change::Promote(node)],
                    Step::Off(node) => [Change::Demote(node), Change::Remove(node)],
                };
                copied += usize::from(matches!(step, Step::Onto(_)));
                let range = self.ranges.get_mut(&range).expect("a known range");
                changes.into_iter().for_each(|change| *range = range.changed(change).expect("a move that fits"));
            }
        }
        panic!("the moves do not end");
    }

    fn places(&self) -> String {
        let mut counts: BTreeMap<Vec<String>, usize> = BTreeMap::new();
        for range in self.ranges.values() {
            let mut places: Vec<_> = range.replicas.iter().map(|node| self.nodes[node].locality.to_string()).collect();
            places.sort();
            *counts.entry(places).or_default() += 1;
        }
        counts.iter().map(|(places, count)| format!("{count}: {}\n", places.join(" "))).collect()
    }

    fn summary(&self) -> String {
        let mut out = String::new();
        for node in self.nodes.keys() {
            let held = self.ranges.values().filter(|range| range.is_held_by(*node)).count();
            let _ = writeln!(out, "{node}: {held}");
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
        let learner = args.take_key("joining").map(str::parse).transpose()?.map(|node| Learner::Joining(NodeId(node)));
        let count: u64 = args.take_key("count").map(str::parse).transpose()?.unwrap_or(1);
        let numbers: Vec<u64> = std::iter::from_fn(|| args.next_pos()).map(str::parse).collect::<Result<_, _>>()?;
        args.reject_next()?;
        match (command.name.as_str(), &numbers[..]) {
            ("node", nodes) => self.nodes.extend(
                nodes.iter().map(|node| (NodeId(*node), NodeView { state, health, locality: locality.clone() })),
            ),
            ("range", [first, voters @ ..]) => {
                for id in (*first..first + count).map(RangeId) {
                    let replicas = voters.iter().copied().map(NodeId).collect();
                    self.ranges.insert(id, Descriptor { id, epoch: 1, span: Span::all(), replicas, learner });
                }
            }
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

fn show(order: &Move) -> String {
    match order.step {
        Step::Onto(node) => format!("{} onto {node}", order.range),
        Step::Off(node) => format!("{} off {node}", order.range),
    }
}
