//! What the nodes of a plan took when it ran, for EXPLAIN ANALYZE.

use std::{collections::BTreeMap, time::Duration};

use base::RangeId;
use txn::RangeWork;

use super::{Change, Plan};

/// A node, by where it lies: a plan that runs does not move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeKey {
    Plan(usize),
    /// The change itself: its source, which may lie at the same place, is a node of its own.
    Change(usize),
}

impl From<&Plan> for NodeKey {
    fn from(plan: &Plan) -> NodeKey {
        match plan {
            Plan::Change(change) => NodeKey::from(&**change),
            plan => NodeKey::Plan(std::ptr::from_ref(plan).addr()),
        }
    }
}

impl From<&Change> for NodeKey {
    fn from(change: &Change) -> NodeKey {
        NodeKey::Change(std::ptr::from_ref(change).addr())
    }
}

/// What one node took, its inputs included, all its loops together.
#[derive(Clone, Debug, Default)]
pub struct Took {
    pub loops: u64,
    pub rows: u64,
    /// Until the first rows of each loop.
    pub startup: Duration,
    pub time: Duration,
    /// What it asked of ranges itself, without its inputs.
    pub ranges: BTreeMap<RangeId, RangeWork>,
    /// How it has sorted or hashed its rows, and what that took: names and what stands behind them.
    pub told: BTreeMap<&'static str, String>,
}

/// What PostgreSQL tells of a node that has run: one loop on the average.
pub(super) struct Actual {
    pub loops: u64,
    pub rows: f64,
    /// Until the first row, and until the last.
    pub times_ms: Option<[f64; 2]>,
}

#[derive(Clone, Debug, Default)]
pub struct Figures {
    nodes: BTreeMap<NodeKey, Took>,
    /// Whether times are told.
    timing: bool,
}

impl Figures {
    pub fn new(timing: bool) -> Figures {
        Figures { nodes: BTreeMap::new(), timing }
    }

    pub fn of(&mut self, node: NodeKey) -> &mut Took {
        self.nodes.entry(node).or_default()
    }

    pub(super) fn actual(&self, node: NodeKey) -> Actual {
        let none = Took::default();
        let took = self.nodes.get(&node).unwrap_or(&none);
        let loops = took.loops.max(1) as f64;
        let times_ms = self.timing.then(|| [took.startup, took.time].map(|time| millis(time) / loops));
        Actual { loops: took.loops, rows: (took.rows as f64 / loops).round(), times_ms }
    }

    /// What the node itself has to say.
    pub(super) fn told(&self, node: NodeKey) -> BTreeMap<&'static str, String> {
        self.nodes.get(&node).map(|took| took.told.clone()).unwrap_or_default()
    }

    /// A line for each range that the node asked.
    pub(super) fn ranges(&self, node: NodeKey) -> Vec<(String, String)> {
        let ranges = self.nodes.get(&node).into_iter().flat_map(|took| &took.ranges);
        let line = |(range, work): (&RangeId, &RangeWork)| {
            let time = match self.timing {
                true => format!(" time={:.3}", millis(work.time)),
                false => String::new(),
            };
            let RangeWork { requests, scanned, rows, .. } = work;
            (format!("On Range {}", range.0), format!("requests={requests} scanned={scanned} rows={rows}{time}"))
        };
        ranges.map(line).collect()
    }
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}
