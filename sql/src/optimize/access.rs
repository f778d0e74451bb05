//! Which index a scan uses, and how: by full unique key where the conditions give one, else through the one that leads to the fewest rows.

use std::ops::ControlFlow;

use super::{Methods, combine, cost, estimate};
use crate::{
    expr::{
        Expr,
        aggregate::Kind,
        cast::{can_cast, coerce},
        function,
        implied::implied,
        predicates::{combine, comparison, in_common_zone, is_fixed, is_fixed_for_scan, split},
    },
    plan::{Access, ApplyKind, Bound, Plan, Probe, Scan},
    types::{DataType, Value, convert::CastContext, registry},
};

/// How many of the rows of a plan are asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reading {
    All,
    /// Perhaps only the first: an index then pays, however many rows it could lead to.
    First,
}

impl Reading {
    /// Returns how the inputs of `plan` are read.
    pub fn below(self, plan: &Plan) -> Reading {
        match plan {
            Plan::Limit { .. } => Reading::First,
            Plan::Apply { kind, .. } if matches!(kind.unguarded(), ApplyKind::Exists) => Reading::First,
            Plan::Sort { input, .. } if !is_table(input) => Reading::All,
            // See `extremes`.
            Plan::Aggregate { groups, aggregates, .. } => {
                let are_extremes = aggregates.iter().all(|call| matches!(call.kind(), Ok(Kind::Min | Kind::Max)));
                if groups.is_empty() && are_extremes { Reading::First } else { Reading::All }
            }
            _ => self,
        }
    }
}

/// Whether the rows come as those of one scan do, whose index may spare their sort.
fn is_table(plan: &Plan) -> bool {
    match plan {
        Plan::Project { input, .. } | Plan::Filter { input, .. } | Plan::Sequence { input, .. } => is_table(input),
        Plan::LookupJoin(join) => is_table(&join.input),
        other => matches!(other, Plan::Scan(_)),
    }
}

/// Conditions that call functions of users stay in a filter above their scan. They help to choose its index all the same.
pub(super) fn choose_below_calls(plan: &mut Plan, methods: Methods) {
    if let Plan::Filter { input, predicate } = plan
        && let Plan::Scan(scan) = &mut **input
        && predicate.calls_routine()
    {
        let is_of_table = |condition: &Expr| condition.columns().iter().all(|slot| *slot < scan.columns.len());
        let mut above: Vec<Expr> = split(predicate.clone()).into_iter().filter(is_of_table).collect();
        for condition in &mut above {
            condition.walk_mut(&mut |part| {
                if let Expr::Column { slot, .. } = part {
                    *slot = scan.columns[*slot];
                }
            });
        }
        choose(scan, above, Reading::First, methods);
    }
}

/// What a condition says about one column.
enum Fact {
    Equal(Expr),
    In(Vec<Expr>),
    InArray(Expr),
    Lower(Bound),
    Upper(Bound),
}

impl Fact {
    /// Breaks with a fact that follows from either of the two; continues with `self` if there is none.
    fn or(self, other: &Fact) -> ControlFlow<Fact, Fact> {
        let inclusive = |value| Bound { value, inclusive: true };
        ControlFlow::Break(match (self, other) {
            (Fact::Equal(a), Fact::Equal(b)) if a == *b => Fact::Equal(a),
            (Fact::Equal(a), Fact::Equal(b)) if a.ty() == b.ty() => Fact::In(vec![a, b.clone()]),
            (Fact::In(mut list), Fact::Equal(b)) if list.first().is_some_and(|a| a.ty() == b.ty()) => {
                list.push(b.clone());
                Fact::In(list)
            }
            (Fact::Lower(a), Fact::Equal(b) | Fact::Lower(Bound { value: b, .. })) if a.value == *b => {
                Fact::Lower(inclusive(a.value))
            }
            (Fact::Upper(a), Fact::Equal(b) | Fact::Upper(Bound { value: b, .. })) if a.value == *b => {
                Fact::Upper(inclusive(a.value))
            }
            (known, _) => return ControlFlow::Continue(known),
        })
    }
}

/// A way to reach the rows, and the conditions it has used up.
pub(super) struct Candidate {
    pub index: usize,
    pub access: Access,
    pub used: Vec<usize>,
    pub cost: f64,
}

/// Returns the columns of the table that the filter of a scan gives a value, each with that value.
pub(super) fn fixed_columns(scan: &Scan) -> Vec<(usize, Expr)> {
    let conditions = scan.filter.clone().into_iter().flat_map(split);
    let fixed = conditions.filter_map(|condition| match fact(&condition, scan)? {
        (slot, Fact::Equal(value)) if is_fixed(&value) => Some((slot, value)),
        _ => None,
    });
    fixed.collect()
}

/// `above`: conditions that are applied to the rows of the scan in any case.
pub(super) fn choose(scan: &mut Scan, above: Vec<Expr>, reading: Reading, methods: Methods) {
    if !scan.access.is_whole() || scan.index != 0 || scan.filter.is_none() && above.is_empty() {
        return;
    }
    let mut conditions: Vec<Expr> = scan.filter.clone().into_iter().flat_map(split).collect();
    let own = conditions.len();
    conditions.extend(above);
    let mut found = candidates(scan, &conditions);
    conditions.truncate(own);
    let mut combined = Vec::new();
    if methods.bitmap_scan {
        combined = combine::candidates(scan, &conditions, &found, reading);
        combined.extend(found.iter().filter(|_| !methods.index_scan).filter_map(|single| combine::alone(scan, single)));
    }
    found.retain(|own| if let Access::Search(_) = own.access { methods.bitmap_scan } else { methods.index_scan });
    let best = combine::cheapest(scan, combined, cheapest(scan, found, reading, methods), reading, methods);
    if let Some(best) = best {
        scan.index = best.index;
        scan.access = best.access;
        // A computed key cannot be told from the row when that is looked at again: its conditions stay.
        let is_computed = scan.layouts[best.index].is_computed();
        let mut position = 0;
        conditions.retain(|_| {
            position += 1;
            is_computed || !best.used.contains(&(position - 1))
        });
    }
    scan.filter = combine(conditions);
}

/// Returns for each index that can serve the conditions the way in which it does.
pub(super) fn candidates(scan: &Scan, conditions: &[Expr]) -> Vec<Candidate> {
    let mut facts: Vec<Option<(usize, Fact)>> = conditions.iter().map(|condition| fact(condition, scan)).collect();
    // These stand behind the facts of the conditions, and so use none of them up.
    facts.extend(conditions.iter().filter_map(|condition| prefix_bounds(condition, scan)).flatten().map(Some));
    facts.extend(conditions.iter().flat_map(|condition| time_bounds(condition, scan)).map(Some));
    facts.extend(conditions.iter().flat_map(|condition| common_facts(condition, scan)).map(Some));
    let usable = (0..scan.layouts.len()).filter(|index| has_all_rows(scan, *index, conditions));
    let whole = usable.filter(|index| scan.table().indexes[*index].is_whole());
    let found = whole.filter_map(|index| match scan.layouts[index].inverted_parts() {
        [] => candidate(scan, index, &facts).or_else(|| Some(search(scan, index, list(scan, index, &facts)?))),
        _ => conditions
            .iter()
            .find_map(|condition| terms(scan, index, condition))
            .map(|probe| search(scan, index, probe)),
    });
    found.collect()
}

/// Returns `None` where the whole table is best. A way that passes more rows wins only against an index of which statistics show what
/// it leads to. They cannot show that for a value that comes later, since the plan must serve the rare ones too; and it does not matter
/// where the first rows will do.
fn cheapest(scan: &Scan, mut candidates: Vec<Candidate>, reading: Reading, methods: Methods) -> Option<Candidate> {
    let is_range = |candidate: &Candidate| matches!(candidate.access, Access::Range { .. });
    let is_measured = |candidate: &Candidate| {
        let is_known = !candidate.access.any_expr(&|value| !matches!(value, Expr::Const { .. }));
        let is_about_columns = !scan.layouts[candidate.index].is_computed();
        reading == Reading::All && scan.statistics.is_some() && is_range(candidate) && is_known && is_about_columns
    };
    let is_narrower = |a: &Candidate, b: &Candidate| {
        a.used.len() > b.used.len() && !b.used.is_empty() && b.used.iter().all(|at| a.used.contains(at))
    };
    let is_outdone = |own: &Candidate| {
        is_range(own) && candidates.iter().any(|other| is_narrower(other, own) && !is_measured(other))
    };
    let left = (0..candidates.len()).filter(|at| !is_outdone(&candidates[*at]));
    let best = left.min_by(|a, b| candidates[*a].cost.total_cmp(&candidates[*b].cost))?;
    let is_worse_than_whole =
        |best: &Candidate| is_measured(best) && cost::per_row(scan, best.index) > 1.0 && best.cost > cost::whole(scan);
    Some(candidates.swap_remove(best)).filter(|best| !methods.seq_scan || !is_worse_than_whole(best))
}

/// Whether an index has all rows that the conditions leave: a partial one only if they imply its predicate.
fn has_all_rows(scan: &Scan, index: usize, conditions: &[Expr]) -> bool {
    match scan.layouts[index].predicate_slot() {
        None => true,
        Some(slot) => scan
            .computed
            .get(slot - scan.layouts[index].width())
            .is_some_and(|predicate| implied(predicate, conditions)),
    }
}

fn candidate(scan: &Scan, index: usize, facts: &[Option<(usize, Fact)>]) -> Option<Candidate> {
    let layout = &scan.layouts[index];
    let table_index = &scan.table().indexes[index];
    if table_index.hidden_row_id {
        return None;
    }
    let about = |slot: usize| {
        facts.iter().enumerate().filter_map(move |(at, fact)| match fact {
            Some((column, fact)) if *column == slot => Some((at, fact)),
            _ => None,
        })
    };
    let mut prefix: Vec<Expr> = Vec::new();
    let mut used = Vec::new();
    for column in layout.columns() {
        let equal = about(column.slot).find_map(|(at, fact)| match fact {
            Fact::Equal(value) => Some((at, value.clone())),
            _ => None,
        });
        let Some((at, value)) = equal else { break };
        prefix.push(value);
        used.push(at);
    }
    let count = layout.columns().len();
    let per_row = cost::per_row(scan, index);
    if table_index.unique && prefix.len() == count {
        // One row at most, whatever the statistics say: below the cost of any scan.
        let cost = per_row / (1.0 + cost::FETCH);
        return Some(Candidate { index, access: Access::Points(vec![prefix]), used, cost });
    }
    // `None`: all columns are fixed, and several rows may have these values.
    let next = layout.columns().get(prefix.len());
    if let Some(next) = next
        && table_index.unique
        && prefix.len() + 1 == count
    {
        let list = about(next.slot).find_map(|(at, fact)| match fact {
            Fact::In(values) => {
                let keys = values.iter().map(|value| [&prefix[..], std::slice::from_ref(value)].concat());
                Some((at, values.len(), Access::Points(keys.collect())))
            }
            Fact::InArray(array) if prefix.is_empty() => Some((at, 10, Access::PointArray(array.clone()))),
            _ => None,
        });
        if let Some((at, keys, access)) = list {
            used.push(at);
            return Some(Candidate { index, access, used, cost: keys as f64 * per_row });
        }
    }
    let (mut lower, mut upper) = (None, None);
    for (at, fact) in next.into_iter().flat_map(|next| about(next.slot)) {
        match fact {
            Fact::Lower(bound) if lower.is_none() => lower = Some(bound.clone()),
            Fact::Upper(bound) if upper.is_none() => upper = Some(bound.clone()),
            _ => continue,
        }
        used.push(at);
    }
    let is_partial = layout.predicate_slot().is_some();
    if used.is_empty() && !is_partial {
        return None;
    }
    // A scan that finds next to nothing is still more than a point read.
    let access = Access::Range { prefix, lower, upper };
    let cost = (1.0 + estimate::reached(scan, index, &access)) * per_row;
    Some(Candidate { index, access, used, cost })
}

/// A search uses up no condition. It is taken for a little worse than a range with as many rows.
fn search(scan: &Scan, index: usize, probe: Probe) -> Candidate {
    let access = Access::Search(probe);
    let cost = 2.0 * (0.5 + estimate::reached(scan, index, &access)) * cost::fetch(scan, index);
    Candidate { index, access, used: Vec::new(), cost }
}

/// The values that `IN` or `= ANY` leaves to the first column of an ordered index.
fn list(scan: &Scan, index: usize, facts: &[Option<(usize, Fact)>]) -> Option<Probe> {
    let first = scan.layouts[index].columns().first().filter(|first| !first.ty.is_array())?;
    let array = facts.iter().flatten().filter(|(slot, _)| *slot == first.slot).find_map(|(_, fact)| match fact {
        Fact::In(values) => Some(Expr::Array { element: values.first()?.ty(), elements: values.clone() }),
        Fact::InArray(array) => Some(array.clone()),
        _ => None,
    });
    Some(Probe::List { array: array? })
}

/// Reads a condition as a search in an inverted index.
fn terms(scan: &Scan, index: usize, condition: &Expr) -> Option<Probe> {
    let Expr::Call { function, args, .. } = condition else { return None };
    let (column, operator, operand) = match (&args[..], function::get(*function).name) {
        ([column, operand], name) if is_fixed_for_scan(operand) => (column, name, operand),
        ([operand, column], name @ ("=" | "&&" | "@@" | "%")) if is_fixed_for_scan(operand) => (column, name, operand),
        ([operand, column], "<@") if is_fixed_for_scan(operand) => (column, "@>", operand),
        ([operand, column], "<%") if is_fixed_for_scan(operand) => (column, "%>", operand),
        ([operand, column], "<<%") if is_fixed_for_scan(operand) => (column, "%>>", operand),
        _ => return None,
    };
    let (slot, _) = indexed(column, scan)?;
    let parts = scan.layouts[index].inverted_parts();
    let part = parts.iter().position(|part| part.slot == slot && part.serves(operator, operand.ty()))?;
    Some(Probe::Terms { part, operator, operand: operand.clone() })
}

/// As [`column`]; what an index computes counts too, as it has a slot in the key.
fn indexed(expr: &Expr, scan: &Scan) -> Option<(usize, DataType)> {
    let computed = || scan.computed.iter().position(|known| known == expr);
    column(expr).or_else(|| Some((scan.layouts[0].width() + computed()?, expr.ty())))
}

/// Reads a condition as a statement about one column of the table.
fn fact(condition: &Expr, scan: &Scan) -> Option<(usize, Fact)> {
    let column = |expr: &Expr| indexed(expr, scan);
    match condition {
        Expr::InList { function, left, list } if is_equal(*function) => {
            let (slot, ty) = column(left)?;
            let usable = list.iter().all(|item| is_fixed_for_scan(item) && comparable(ty, item.ty()));
            usable.then(|| (slot, Fact::In(list.to_vec())))
        }
        Expr::ArrayCompare { function, left, array, all: false } if is_equal(*function) => {
            let (slot, ty) = column(left)?;
            let usable =
                is_fixed_for_scan(array) && array.ty().element().is_some_and(|element| comparable(ty, element));
            usable.then(|| (slot, Fact::InArray(Expr::clone(array))))
        }
        // A bare boolean column.
        Expr::Column { slot, ty: DataType::BOOL } if *slot < scan.relation.columns().len() => {
            Some((*slot, Fact::Equal(Expr::boolean(true))))
        }
        _ => {
            let ((slot, ty), name, value) = bound_of(condition, column)?;
            let value = match (in_common_zone(value.clone(), ty), ty) {
                (date, DataType::TIMESTAMP) if date.ty() == DataType::DATE => {
                    Expr::Cast { expr: Box::new(date), to: ty, typmod: -1, explicit: false }
                }
                (value, _) => value,
            };
            if !comparable(ty, value.ty()) {
                return None;
            }
            let bound = |inclusive| Bound { value: value.clone(), inclusive };
            Some((
                slot,
                match name {
                    "=" => Fact::Equal(value.clone()),
                    ">" | ">=" => Fact::Lower(bound(name == ">=")),
                    _ => Fact::Upper(bound(name == "<=")),
                },
            ))
        }
    }
}

/// Reads a comparison as `column operator value`, where the value does not depend on the row.
pub(super) fn bound_of<C>(condition: &Expr, column: impl Fn(&Expr) -> Option<C>) -> Option<(C, &'static str, &Expr)> {
    let (name, left, right) = comparison(condition)?;
    match (column(left), column(right)) {
        (Some(column), _) if is_fixed_for_scan(right) => Some((column, name, right)),
        (_, Some(column)) if is_fixed_for_scan(left) => Some((column, flipped(name), left)),
        _ => None,
    }
}

/// Reads the comparison of a column with a finer kind of time, as in `day > now()`, as bounds of the column's own type. They may let
/// a few more rows through: within the day, or within the hour by which clocks are changed.
fn time_bounds(condition: &Expr, scan: &Scan) -> Vec<(usize, Fact)> {
    let Some(((slot, ty), name, value)) = bound_of(condition, |expr| indexed(expr, scan)) else { return Vec::new() };
    let bound = |to_local| {
        let local = match (ty, value.ty()) {
            (DataType::DATE | DataType::TIMESTAMP, DataType::TIMESTAMPTZ) => {
                function::call(to_local, None, vec![value.clone()]).ok()?
            }
            (DataType::DATE, DataType::TIMESTAMP) => value.clone(),
            _ => return None,
        };
        Some(Bound { value: coerce(local, ty, -1, CastContext::Assignment).ok()?.fold(), inclusive: true })
    };
    let lower = matches!(name, "=" | ">" | ">=").then(|| bound("earliest_local_time")).flatten().map(Fact::Lower);
    let upper = matches!(name, "=" | "<" | "<=").then(|| bound("latest_local_time")).flatten().map(Fact::Upper);
    lower.into_iter().chain(upper).map(|fact| (slot, fact)).collect()
}

/// Returns what all alternatives of an OR say about a column: that it is among some values, as in `(a, b) IN ((1, 2), (3, 4))`, or does
/// not pass one, as in `(a, b) < (1, 2)`.
fn common_facts(condition: &Expr, scan: &Scan) -> Vec<(usize, Fact)> {
    let facts_of = |alternative: &Expr| {
        let parts = split(alternative.clone());
        let mut facts: Vec<(usize, Fact)> = parts.iter().filter_map(|part| fact(part, scan)).collect();
        facts.extend(parts.iter().flat_map(|part| common_facts(part, scan)));
        facts
    };
    let Expr::Or(alternatives) = condition else { return Vec::new() };
    let mut each = alternatives.iter().map(facts_of);
    let mut common = each.next().unwrap_or_default();
    while !common.is_empty()
        && let Some(other) = each.next()
    {
        let widened = |(slot, known): (usize, Fact)| {
            let mut about = other.iter().filter(|(at, _)| *at == slot);
            Some((slot, about.try_fold(known, |known, (_, other)| known.or(other)).break_value()?))
        };
        common = common.into_iter().filter_map(widened).collect();
    }
    common
}

/// Reads `column LIKE 'abc%'` as the bounds between which all texts with that beginning lie.
fn prefix_bounds(condition: &Expr, scan: &Scan) -> Option<[(usize, Fact); 2]> {
    let Expr::Call { function, args, .. } = condition else { return None };
    let [subject, Expr::Const { value: Value::Text(pattern), .. }] = &args[..] else { return None };
    let prefix = match function::get(*function).name {
        "~~" => pattern.split(['%', '_', '\\']).next()?,
        "^@" | "starts_with" => pattern,
        _ => return None,
    };
    let (slot, _) = indexed(subject, scan).filter(|(_, ty)| comparable(*ty, DataType::TEXT))?;
    let mut stem = prefix.chars();
    let next = (stem.next_back()?..=char::MAX).nth(1)?;
    let bound = |text: String, inclusive| Bound { value: Expr::constant(Value::text(text), DataType::TEXT), inclusive };
    let (lower, upper) = (bound(prefix.to_owned(), true), bound(stem.chain([next]).collect(), false));
    Some([(slot, Fact::Lower(lower)), (slot, Fact::Upper(upper))])
}

/// A column, perhaps relabelled as another type of the same order.
pub(crate) fn column(expr: &Expr) -> Option<(usize, DataType)> {
    if let Expr::Column { slot, ty } = uncast(expr) { Some((*slot, *ty)) } else { None }
}

/// Returns what stands within the casts that only relabel it as another type of the same order.
pub(super) fn uncast(expr: &Expr) -> &Expr {
    match expr {
        Expr::Cast { expr: inner, to, typmod: -1, .. } if keeps_values(inner.ty(), *to) => {
            Some(uncast(inner)).filter(|within| comparable(within.ty(), *to)).unwrap_or(expr)
        }
        other => other,
    }
}

/// Whether a condition only compares columns and given values. Then it may be asked ahead of those that it was written behind.
pub(super) fn cannot_fail(condition: &Expr) -> bool {
    !condition.any(&mut |part| match part {
        Expr::Const { .. } | Expr::Outer { .. } | Expr::Parameter { .. } => false,
        Expr::And(_) | Expr::Or(_) | Expr::Not(_) | Expr::IsNull(_) | Expr::IsBool { .. } | Expr::InList { .. } => {
            false
        }
        Expr::Call { function, .. } => !matches!(function::get(*function).name, "=" | "<>" | "<" | "<=" | ">" | ">="),
        other => !matches!(uncast(other), Expr::Column { .. } | Expr::Variable(_)),
    })
}

/// Returns the slot of `inner`, if that is a column in whose keys the values of `outer` can be looked up.
pub(super) fn keyed_column(inner: &Expr, outer: &Expr) -> Option<usize> {
    column(inner).filter(|(_, ty)| comparable(*ty, outer.ty())).map(|(slot, _)| slot)
}

/// Whether a cast between comparable types rounds, cuts and refuses nothing.
fn keeps_values(from: DataType, to: DataType) -> bool {
    from == to || (!matches!(to, DataType::NAME | DataType::JSON) && can_cast(from, to, CastContext::Implicit))
}

/// Whether a value of the other type has the same key as the equal value of the column's type.
pub(super) fn comparable(column: DataType, value: DataType) -> bool {
    let integer = |ty| matches!(ty, DataType::INT2 | DataType::INT4 | DataType::INT8);
    let float = |ty| matches!(ty, DataType::FLOAT4 | DataType::FLOAT8);
    let text = registry::is_text_like;
    column == value
        || (integer(column) && integer(value))
        || (float(column) && float(value))
        || (text(column) && text(value))
}

fn is_equal(function: crate::expr::FunctionId) -> bool {
    let function = function::get(function);
    function.operator && function.name == "="
}

fn flipped(name: &'static str) -> &'static str {
    match name {
        "<" => ">",
        "<=" => ">=",
        ">" => "<",
        ">=" => "<=",
        other => other,
    }
}
