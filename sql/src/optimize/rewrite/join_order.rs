//! The order of inner joins. With statistics it is the cheapest one (`search`). Without, and for more than ten inputs, it is found
//! greedily: the smallest input first, then always one that is connected by an equality.

mod search;

use std::collections::BTreeSet;

pub(super) use self::search::INPUTS_MAX;
use self::search::Input;
use super::join_keys::Sides;
use crate::{
    error::Result,
    expr::{
        Expr, Ids, Variable, function,
        predicates::{combine, equality, split},
    },
    interrupt,
    optimize::{Methods, access::comparable, lookup_join},
    plan::{
        JoinKind, Tree,
        logical::{
            Join, Logical,
            placing::{sketch, sketch_over},
        },
    },
    types::DataType,
};

/// Classes are not made of more conditions: each is compared with all.
const CONDITIONS_MAX: usize = 256;

/// The conditions of a tree of inner joins as the estimates take them: over the columns of all its inputs side by side.
struct Graph {
    /// The first slot of each input.
    starts: Vec<usize>,
    conditions: Vec<Expr>,
    /// Slots that the conditions make equal, directly or through others.
    classes: Vec<Vec<usize>>,
}

/// An order of joins.
enum Order {
    Input(usize),
    Join(Box<[Order; 2]>),
}

pub(super) fn apply(mut plan: Logical, methods: Methods) -> Result<Logical> {
    interrupt::check()?;
    if !as_inner(&plan).is_some_and(|join| methods.reorders_joins || has_product(join)) {
        plan.rewrite_children(&mut |child| apply(child, methods))?;
        return Ok(plan);
    }
    let (mut leaves, mut conditions) = (Vec::new(), Vec::new());
    flatten(plan, &mut leaves, &mut conditions);
    let leaves = leaves.into_iter().map(|leaf| apply(leaf, methods)).collect::<Result<Vec<Logical>>>()?;
    let (order, classes) = order(&leaves, &conditions, methods)?;
    let columns = leaves.iter().flat_map(Logical::ids).collect();
    let mut builder = Builder { leaves, columns, conditions, classes };
    Ok(builder.build(&order))
}

fn as_inner(plan: &Logical) -> Option<&Join> {
    if let Logical::Join(join) = plan { Some(&**join).filter(|join| join.kind == JoinKind::Inner) } else { None }
}

/// Whether a tree of inner joins has one without a condition. A list in FROM may look like that, and nobody means that order.
fn has_product(join: &Join) -> bool {
    join.on.is_none() || [&join.left, &join.right].into_iter().filter_map(as_inner).any(has_product)
}

/// Lists the inputs of a tree of inner joins, left to right, and its conditions.
fn flatten(plan: Logical, leaves: &mut Vec<Logical>, conditions: &mut Vec<Expr>) {
    match plan {
        Logical::Join(join) if join.kind == JoinKind::Inner => {
            flatten(join.left, leaves, conditions);
            flatten(join.right, leaves, conditions);
            conditions.extend(join.on.into_iter().flat_map(split));
        }
        leaf => leaves.push(leaf),
    }
}

/// Returns the order, and the classes of equal columns that it counts on.
fn order(leaves: &[Logical], conditions: &[Expr], methods: Methods) -> Result<(Order, Vec<Vec<Variable>>)> {
    // Two inputs are joined as they are written: `build_side` decides which one is held in memory.
    if leaves.len() < 3 {
        return Ok((Order::chain(0..leaves.len()), Vec::new()));
    }
    let (mut columns, mut starts, mut inputs) = (Vec::new(), Vec::new(), Vec::new());
    for leaf in leaves {
        starts.push(columns.len());
        columns.extend(leaf.columns());
        let open = sketch(leaf.clone())?;
        inputs.push(Input::new(&open, &lookup_join::apply(open.clone(), methods)?, methods));
    }
    let mut graph = Graph { starts, conditions: sketch_over(&columns, conditions)?, classes: Vec::new() };
    if inputs.len() <= INPUTS_MAX && conditions.len() <= CONDITIONS_MAX && inputs.iter().any(Input::is_informed) {
        graph.classes = classes(&graph.conditions);
        if let Some(order) = search::cheapest(&graph, &inputs) {
            let named = |class: &Vec<usize>| class.iter().map(|slot| columns[*slot]).collect();
            return Ok((order, graph.classes.iter().map(named).collect()));
        }
    }
    let sizes: Vec<f64> = inputs.iter().map(Input::rows).collect();
    Ok((Order::chain(greedy(&sizes, &edges(&graph.conditions, &|slot| graph.owner(slot)))), Vec::new()))
}

impl Graph {
    /// Returns the input that a slot belongs to.
    fn owner(&self, slot: usize) -> usize {
        self.starts.partition_point(|start| *start <= slot) - 1
    }
}

impl Order {
    /// Joins each input with all before it.
    fn chain(inputs: impl IntoIterator<Item = usize>) -> Order {
        let joined = inputs.into_iter().map(Order::Input).reduce(|left, right| Order::Join(Box::new([left, right])));
        joined.unwrap_or(Order::Input(0))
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

/// Makes the plan of an order.
struct Builder {
    leaves: Vec<Logical>,
    /// Of all leaves.
    columns: Ids,
    /// Those that no join has taken yet.
    conditions: Vec<Expr>,
    classes: Vec<Vec<Variable>>,
}

impl Builder {
    /// Each condition goes to the first join that has its columns.
    fn build(&mut self, order: &Order) -> Logical {
        let [left, right] = match order {
            Order::Input(leaf) => return std::mem::take(&mut self.leaves[*leaf]),
            Order::Join(sides) => sides.each_ref().map(|side| self.build(side)),
        };
        let sides = Sides::of(&left, &right);
        let is_elsewhere = |id| self.columns.contains(&id) && !sides.left.contains(&id) && !sides.right.contains(&id);
        let is_here = |condition: &mut Expr| !condition.any(&mut |part| part.as_variable().is_some_and(is_elsewhere));
        let mut here: Vec<Expr> = self.conditions.extract_if(.., is_here).collect();
        let implied = Vec::from_iter(self.classes.iter().filter_map(|class| implied(class, &sides, &here)));
        here.extend(implied);
        Logical::join(JoinKind::Inner, left, right, combine(here))
    }
}

/// Returns an equality between two sides that a class connects, unless one is `written`. It removes rows that would go later anyway.
fn implied(class: &[Variable], sides: &Sides, written: &[Expr]) -> Option<Expr> {
    let is_member = |operand: &Expr| class.iter().any(|member| operand.as_variable() == Some(member.id));
    let mut of_members = written.iter().filter_map(equality).filter(|(a, b)| is_member(a) && is_member(b));
    if of_members.any(|(a, b)| a.reads(&sides.left) != b.reads(&sides.left)) {
        return None;
    }
    let member = |side: &Ids| class.iter().find(|member| side.contains(&member.id)).copied().map(Expr::Variable);
    function::operator("=", Some(member(&sides.left)?), member(&sides.right)?).ok()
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
