//! The order of inner joins. With statistics it is the cheapest one (`search`). Without, and for more than ten inputs, it is found
//! greedily: the smallest input first, then always one that is connected by an equality.

mod search;

use std::{collections::BTreeSet, ops::Range};

use self::search::Input;
use super::{
    Methods,
    access::comparable,
    lookup_join,
    push_filters::{filtered, renumbered},
    rewrite_children,
};
use crate::{
    error::Result,
    expr::{
        Expr, function,
        predicates::{combine, equality, split},
    },
    interrupt,
    plan::{Join, JoinKind, Plan},
    types::DataType,
};

/// Classes are not made of more conditions: each is compared with all.
const CONDITIONS_MAX: usize = 256;

/// The conditions of a tree of inner joins, over the columns of all its inputs side by side.
struct Graph {
    /// The first slot of each input.
    starts: Vec<usize>,
    conditions: Vec<Expr>,
    /// Slots that the conditions make equal, directly or through others.
    classes: Vec<Vec<usize>>,
}

/// An order of joins.
enum Tree {
    Input(usize),
    Join(Box<[Tree; 2]>),
}

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    match plan {
        Plan::Join(join) if join.kind == JoinKind::Inner && (methods.reorders_joins || has_product(&join)) => {
            let mut leaves = Vec::new();
            let mut conditions = Vec::new();
            flatten(Plan::Join(join), 0, &mut leaves, &mut conditions);
            let leaves: Result<Vec<Plan>> = leaves.into_iter().map(|leaf| apply(leaf, methods)).collect();
            ordered(leaves?, conditions, methods)
        }
        mut other => {
            rewrite_children(&mut other, &mut |child| apply(child, methods))?;
            Ok(other)
        }
    }
}

/// Whether a tree of inner joins has one without a condition. A list in FROM may look like that, and nobody means that order.
fn has_product(join: &Join) -> bool {
    let is_one = |side: &Plan| matches!(side, Plan::Join(side) if side.kind == JoinKind::Inner && has_product(side));
    join.on.is_none() || is_one(&join.left) || is_one(&join.right)
}

/// The inputs of a tree of inner joins, left to right, and its conditions over all their columns.
fn flatten(plan: Plan, offset: usize, leaves: &mut Vec<Plan>, conditions: &mut Vec<Expr>) -> usize {
    match plan {
        Plan::Join(join) if join.kind == JoinKind::Inner => {
            let join = *join;
            let middle = flatten(join.left, offset, leaves, conditions);
            let end = flatten(join.right, middle, leaves, conditions);
            for mut condition in join.on.into_iter().flat_map(split) {
                crate::bind::shift_columns(&mut condition, offset);
                conditions.push(condition);
            }
            end
        }
        leaf => {
            let end = offset + leaf.width();
            leaves.push(leaf);
            end
        }
    }
}

fn ordered(leaves: Vec<Plan>, conditions: Vec<Expr>, methods: Methods) -> Result<Plan> {
    interrupt::check()?;
    let widths: Vec<usize> = leaves.iter().map(Plan::width).collect();
    let types: Vec<_> = leaves.iter().flat_map(Plan::types).collect();
    let starts = widths.iter().scan(0, |next, width| Some(std::mem::replace(next, *next + width))).collect();
    let mut graph = Graph { starts, conditions, classes: Vec::new() };
    let tree = graph.order(&leaves, methods)?;
    // Old slot to new slot.
    let mut slots = vec![0; types.len()];
    let old_slots = tree.inputs().into_iter().flat_map(|leaf| graph.starts[leaf]..graph.starts[leaf] + widths[leaf]);
    old_slots.enumerate().for_each(|(new, old)| slots[old] = new);
    let column = |old: usize| Expr::Column { slot: slots[old], ty: types[old] };
    let mut builder = Builder {
        leaves: leaves.into_iter().zip(widths).map(Some).collect(),
        conditions: graph.conditions.into_iter().map(|condition| renumbered(condition, &|slot| slots[slot])).collect(),
        classes: graph
            .classes
            .iter()
            .map(|class| class.iter().map(|old| (slots[*old], types[*old])).collect())
            .collect(),
    };
    let (plan, _) = builder.build(&tree, 0);
    let plan = filtered(plan, builder.conditions);
    if slots.iter().copied().eq(0..slots.len()) {
        return Ok(plan);
    }
    Ok(Plan::Project { input: Box::new(plan), expressions: (0..types.len()).map(column).collect() })
}

impl Graph {
    /// Returns the input that a slot belongs to.
    fn owner(&self, slot: usize) -> usize {
        self.starts.partition_point(|start| *start <= slot) - 1
    }

    fn order(&mut self, leaves: &[Plan], methods: Methods) -> Result<Tree> {
        // Two inputs are joined as they are written: `build_side` decides which one is held in memory.
        if leaves.len() < 3 {
            return Ok(Tree::chain(0..leaves.len()));
        }
        let input = |leaf: &Plan| Ok(Input::new(leaf, &lookup_join::apply(leaf.clone(), methods)?, methods));
        let inputs = leaves.iter().map(input).collect::<Result<Vec<Input>>>()?;
        let is_small = inputs.len() <= search::INPUTS_MAX && self.conditions.len() <= CONDITIONS_MAX;
        if is_small && inputs.iter().any(Input::is_informed) {
            self.classes = classes(&self.conditions);
            if let Some(tree) = search::cheapest(self, &inputs) {
                return Ok(tree);
            }
        }
        let sizes: Vec<f64> = inputs.iter().map(Input::rows).collect();
        Ok(Tree::chain(greedy(&sizes, &edges(&self.conditions, &|slot| self.owner(slot)))))
    }
}

impl Tree {
    /// Joins each input with all before it.
    fn chain(inputs: impl IntoIterator<Item = usize>) -> Tree {
        let joined = inputs.into_iter().map(Tree::Input).reduce(|left, right| Tree::Join(Box::new([left, right])));
        joined.unwrap_or(Tree::Input(0))
    }

    /// From left to right.
    fn inputs(&self) -> Vec<usize> {
        match self {
            Tree::Input(input) => vec![*input],
            Tree::Join(sides) => sides.iter().flat_map(Tree::inputs).collect(),
        }
    }
}

/// Returns the slots of `a = b`, where equality carries over from one such pair to the next.
fn equal_columns(condition: &Expr) -> Option<[usize; 2]> {
    let (Expr::Column { slot: a, ty }, Expr::Column { slot: b, ty: other }) = equality(condition)? else { return None };
    let is_transitive = ty == other || comparable(*ty, DataType::INT8) && comparable(*other, DataType::INT8);
    (is_transitive && !condition.is_volatile()).then_some([*a, *b])
}

fn classes(conditions: &[Expr]) -> Vec<Vec<usize>> {
    let mut classes: Vec<BTreeSet<usize>> = Vec::new();
    for pair in conditions.iter().filter_map(equal_columns) {
        let touched = classes.extract_if(.., |class| pair.iter().any(|slot| class.contains(slot)));
        let merged = touched.flatten().chain(pair).collect();
        classes.push(merged);
    }
    classes.into_iter().map(Vec::from_iter).collect()
}

/// Makes the plan of a tree. Slots are those of its output.
struct Builder {
    /// With their widths.
    leaves: Vec<Option<(Plan, usize)>>,
    /// Those that no join has taken yet.
    conditions: Vec<Expr>,
    classes: Vec<Vec<(usize, DataType)>>,
}

impl Builder {
    /// Returns the plan of a subtree whose columns begin at `start`, and where they end.
    fn build(&mut self, tree: &Tree, start: usize) -> (Plan, usize) {
        let sides = match tree {
            Tree::Join(sides) => sides,
            Tree::Input(leaf) => {
                let (plan, width) = self.leaves[*leaf].take().expect("a tree has each input once");
                return (plan, start + width);
            }
        };
        let (left, middle) = self.build(&sides[0], start);
        let (right, end) = self.build(&sides[1], middle);
        let is_here = |condition: &mut Expr| condition.columns().iter().all(|slot| (start..end).contains(slot));
        let mut here: Vec<Expr> = self.conditions.extract_if(.., is_here).collect();
        let implied = self.classes.iter().filter_map(|class| implied(class, start..middle, middle..end, &here));
        here.extend(Vec::from_iter(implied));
        let on = combine(here).map(|on| renumbered(on, &|slot| slot - start));
        let join = Join::new(JoinKind::Inner, left, right, on);
        (Plan::Join(Box::new(join)), end)
    }
}

/// Returns an equality between two sides that a class connects, unless one is `written`. It removes rows that would go later anyway.
fn implied(class: &[(usize, DataType)], left: Range<usize>, right: Range<usize>, written: &[Expr]) -> Option<Expr> {
    let is_member = |slot: usize| class.iter().any(|(member, _)| *member == slot);
    let connects = |[a, b]: [usize; 2]| is_member(a) && left.contains(&a) != left.contains(&b);
    if written.iter().filter_map(equal_columns).any(connects) {
        return None;
    }
    let member = |side: &Range<usize>| class.iter().find(|(slot, _)| side.contains(slot));
    let [a, b] = [member(&left)?, member(&right)?].map(|&(slot, ty)| Expr::Column { slot, ty });
    function::operator("=", Some(a), b).ok()
}

/// Pairs of inputs that an equality connects.
fn edges(conditions: &[Expr], owner: &dyn Fn(usize) -> usize) -> BTreeSet<(usize, usize)> {
    let mut edges = BTreeSet::new();
    for condition in conditions.iter().filter(|condition| equality(condition).is_some()) {
        let owners: BTreeSet<usize> = condition.columns().into_iter().map(owner).collect();
        for &a in &owners {
            for &b in owners.iter().filter(|b| **b != a) {
                edges.insert((a, b));
            }
        }
    }
    edges
}

fn greedy(sizes: &[f64], edges: &BTreeSet<(usize, usize)>) -> Vec<usize> {
    let count = sizes.len();
    let smallest = |candidates: &mut dyn Iterator<Item = usize>| {
        candidates.min_by(|a, b| sizes[*a].total_cmp(&sizes[*b]).then(a.cmp(b)))
    };
    let mut order: Vec<usize> = Vec::with_capacity(count);
    let (mut is_placed, mut is_connected) = (vec![false; count], vec![false; count]);
    while let Some(next) = smallest(&mut (0..count).filter(|leaf| !is_placed[*leaf] && is_connected[*leaf]))
        .or_else(|| smallest(&mut (0..count).filter(|leaf| !is_placed[*leaf])))
    {
        is_placed[next] = true;
        edges.range((next, 0)..(next + 1, 0)).for_each(|(_, other)| is_connected[*other] = true);
        order.push(next);
    }
    order
}
