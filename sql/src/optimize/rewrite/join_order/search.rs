//! The cheapest order of up to ten inputs, by dynamic programming over their subsets (Selinger and others, 1979). Trees may be bushy.
//! Only inputs that a condition connects are joined, unless there is none to be had.

use super::{Graph, Order};
use crate::{
    expr::{Expr, predicates::equality},
    optimize::{
        Methods,
        access::column,
        cost,
        estimate::{self, Estimate, KeyPair},
        lookup_join::Lookups,
    },
    plan::Plan,
};

/// The search looks at 3 to the power of this many pairs of subsets.
pub(in crate::optimize::rewrite) const INPUTS_MAX: usize = 10;

/// Some of the inputs, a bit for each.
type Set = usize;

/// An input of the joins.
pub(super) struct Input {
    estimate: Estimate,
    /// Of making its rows, without that of shipping them.
    cost: f64,
    /// Where it is a table.
    lookups: Option<Lookups>,
    may_look_up: bool,
}

impl Input {
    /// `chosen`: the same plan with its indexes chosen.
    pub fn new(plan: &Plan, chosen: &Plan, methods: Methods) -> Input {
        let estimate = estimate::of(chosen);
        let cost = if let Plan::Scan(scan) = chosen { cost::joined(scan) } else { estimate.rows };
        Input { estimate, cost, lookups: Lookups::of(plan), may_look_up: methods.may_look_up() }
    }

    pub fn rows(&self) -> f64 {
        self.estimate.rows
    }

    pub fn is_informed(&self) -> bool {
        self.estimate.is_informed
    }
}

/// The best way that is known to join a set.
#[derive(Clone, Copy)]
struct Best {
    rows: f64,
    cost: f64,
    /// The left side of its last join; empty for one input.
    left: Set,
}

/// A condition that is not among the equalities of `Graph::classes`.
struct Condition {
    inputs: Set,
    share: f64,
    /// Of an equality: the inputs of each side, and its slot if it is a column.
    sides: Option<[(Set, Option<usize>); 2]>,
}

struct Search<'a> {
    graph: &'a Graph,
    inputs: &'a [Input],
    /// The columns of all inputs side by side.
    columns: Estimate,
    conditions: Vec<Condition>,
    /// The inputs of each of `Graph::classes`.
    classes: Vec<Set>,
    best: Vec<Option<Best>>,
}

/// Returns `None` if the estimates are of no use.
pub(super) fn cheapest(graph: &Graph, inputs: &[Input]) -> Option<Order> {
    let mut search = Search::new(graph, inputs);
    let (neighbours, all) = (search.neighbours(), search.best.len() - 1);
    for set in (1..=all).filter(|set| !set.is_power_of_two()) {
        // Each subset in turn.
        let lefts = std::iter::successors(Some((set - 1) & set), |left| left.checked_sub(1).map(|next| next & set));
        for left in lefts.filter(|left| neighbours[*left] & set & !left != 0) {
            search.try_join(left, set & !left);
        }
    }
    search.order(all)
}

impl<'a> Search<'a> {
    fn new(graph: &'a Graph, inputs: &'a [Input]) -> Search<'a> {
        let each = inputs.iter().zip(&graph.starts);
        let columns = each.fold(Estimate::default(), |all, (input, start)| all.beside(*start, input.estimate.clone()));
        let set_of = |slots: &[usize]| slots.iter().fold(0, |set, slot| set | 1 << graph.owner(*slot));
        let side = |expr: &Expr| (set_of(&expr.columns()), column(expr).map(|(slot, _)| slot));
        let others = graph.conditions.iter().filter(|condition| super::equal_columns(condition).is_none());
        let conditions = others.map(|condition| Condition {
            inputs: set_of(&condition.columns()),
            share: estimate::share(condition, &columns),
            sides: equality(condition).map(|(a, b)| [side(a), side(b)]),
        });
        let conditions = conditions.collect();
        let mut best = vec![None; 1 << inputs.len()];
        for (position, input) in inputs.iter().enumerate() {
            best[1 << position] = Some(Best { rows: input.rows(), cost: input.cost, left: 0 });
        }
        let classes = graph.classes.iter().map(|class| set_of(class)).collect();
        Search { graph, inputs, columns, conditions, classes, best }
    }

    /// Returns for each set the inputs that it may be joined with.
    fn neighbours(&self) -> Vec<Set> {
        let edges: Vec<Set> = self.conditions.iter().map(|other| other.inputs).chain(self.classes.clone()).collect();
        let grown = |set: Set| edges.iter().filter(|edge| *edge & set != 0).fold(set, |set, edge| set | edge);
        let mut neighbours = vec![0; self.best.len()];
        for set in 1..self.best.len() {
            let lowest = 1 << set.trailing_zeros();
            neighbours[set] = if set == lowest {
                // What no path leads to can only be had by a cross product.
                grown(set) | !self.inputs.iter().fold(set, |reached, _| grown(reached))
            } else {
                neighbours[lowest] | neighbours[set ^ lowest]
            };
        }
        neighbours
    }

    fn try_join(&mut self, left: Set, right: Set) {
        let (Some(a), Some(b)) = (self.best[left], self.best[right]) else { return };
        let set = left | right;
        let rows = self.best[set].map_or_else(|| self.rows(left, a.rows, right, b.rows), |known| known.rows);
        let has_keys = self.classes.iter().any(|class| class & left != 0 && class & right != 0)
            || self.conditions.iter().any(|condition| condition.key_of(left, right).is_some());
        // A table that streams past a hash table sends little more than the rows that find a partner (`pushdown::KeyFilter`).
        let shipped = |set: Set, own: f64, other: f64| match self.lookups(set) {
            Some(_) if has_keys && own > other => own.min(rows) * cost::SHIP,
            Some(_) => own * cost::SHIP,
            None => 0.0,
        };
        let pairing = if has_keys { cost::hash_join(a.rows, b.rows, rows) } else { cost::nested_loop(a.rows, b.rows) };
        let mut cost = b.cost + shipped(left, a.rows, b.rows) + shipped(right, b.rows, a.rows) + pairing;
        let table = self.lookups(right).filter(|_| self.inputs[right.trailing_zeros() as usize].may_look_up);
        if let Some(choice) = table.and_then(|table| table.best(&self.keyed(left, right))) {
            cost = cost.min(shipped(left, a.rows, f64::INFINITY) + a.rows * choice.cost);
        }
        cost += a.cost;
        if self.best[set].is_none_or(|known| cost < known.cost) {
            self.best[set] = Some(Best { rows, cost, left });
        }
    }

    /// Returns the table that a set consists of.
    fn lookups(&self, set: Set) -> Option<&Lookups> {
        self.inputs[set.trailing_zeros() as usize].lookups.as_ref().filter(|_| set.is_power_of_two())
    }

    /// Returns the output columns of the one input `right` that are equal to something of `left`.
    fn keyed(&self, left: Set, right: Set) -> Vec<usize> {
        let classes = self.graph.classes.iter().zip(&self.classes).filter(|(_, inputs)| *inputs & left != 0);
        let of_classes = classes.flat_map(|(class, _)| self.members(class, right));
        let others = self.conditions.iter().filter_map(|condition| condition.key_of(left, right)?[1]);
        of_classes.chain(others).map(|slot| slot - self.graph.starts[right.trailing_zeros() as usize]).collect()
    }

    fn members(&self, class: &[usize], set: Set) -> impl Iterator<Item = usize> {
        class.iter().copied().filter(move |slot| set & 1 << self.graph.owner(*slot) != 0)
    }

    fn rows(&self, left: Set, left_rows: f64, right: Set, right_rows: f64) -> f64 {
        // Columns that have been found equal have no more values than the one with the fewest.
        let fewest = |class: &[usize], set: Set| {
            let known = self.members(class, set).filter_map(|slot| self.columns.at(slot));
            known.min_by(|a, b| a.distinct().total_cmp(&b.distinct())).cloned()
        };
        let classes = self.graph.classes.iter().zip(&self.classes);
        let joining = classes.filter(|(_, inputs)| *inputs & left != 0 && *inputs & right != 0);
        let mut keys: Vec<KeyPair> = joining.map(|(class, _)| (fewest(class, left), fewest(class, right))).collect();
        let mut rows = left_rows * right_rows;
        for condition in &self.conditions {
            let is_within = |set: Set| condition.inputs & !set == 0;
            let known = |slot: Option<usize>| self.columns.at(slot?).cloned();
            match condition.key_of(left, right) {
                Some([a, b]) => keys.push((known(a), known(b))),
                None if is_within(left | right) && !is_within(left) && !is_within(right) => rows *= condition.share,
                None => {}
            }
        }
        (rows * estimate::join_share(&keys, left_rows, right_rows)).max(1.0)
    }

    fn order(&self, set: Set) -> Option<Order> {
        Some(match self.best[set].filter(|best| best.cost.is_finite())?.left {
            0 => Order::Input(set.trailing_zeros() as usize),
            left => Order::Join(Box::new([self.order(left)?, self.order(set & !left)?])),
        })
    }
}

impl Condition {
    /// Returns the columns, where they are such, of an equality between the two sets.
    fn key_of(&self, left: Set, right: Set) -> Option<[Option<usize>; 2]> {
        let [a, b] = self.sides?;
        let is_of = |side: Set, set: Set| side != 0 && side & !set == 0;
        [(a, b), (b, a)].into_iter().find(|(a, b)| is_of(a.0, left) && is_of(b.0, right)).map(|(a, b)| [a.1, b.1])
    }
}
