//! EXPLAIN: what there is to say of each node of a plan. `report` writes it down.

mod expression;
mod labels;
mod report;

pub use self::report::Report;

use self::{
    expression::Scope,
    labels::{Labels, sources},
    report::Node,
};
use super::{
    Access, AggregateCall, ApplyKind, Bound, Change, ConflictAction, ExplainOptions, Join, JoinKind, LookupJoin, Path,
    Plan, Probe, Scan, SetOp, SortKey, Statement, WindowCall, WindowFunction,
    figures::{Figures, NodeKey},
    table_of,
};
use crate::{catalog::Relation, expr::function};

/// The lines of a statement's plan.
pub fn explain(statement: &Statement) -> Vec<String> {
    report(statement, None, None).lines()
}

/// What the optimizer expects of a node, its inputs included.
#[derive(Clone)]
pub struct Expected {
    pub rows: f64,
    /// Statistics went into it.
    pub is_informed: bool,
    /// Until the first rows, and until the last. The unit is one row that a range leader looks at.
    pub startup_cost: f64,
    pub total_cost: f64,
    /// Of its rows, over its own columns.
    pub order: Vec<SortKey>,
}

/// Who knows what is expected, and how much of that is asked for.
pub type Expectations = (fn(&Plan) -> Expected, ExplainOptions);

/// Describes a statement's plan, with what each node took if it has run.
pub fn report(statement: &Statement, figures: Option<Figures>, expectations: Option<Expectations>) -> Report {
    let mut output = Output { figures, expectations, ..Output::default() };
    output.labels.is_qualified = match statement {
        Statement::Query(plan) => sources(plan) > 1,
        Statement::Change(change) => sources(change.source()) > 1,
        Statement::Explain { .. } => false,
    };
    match statement {
        Statement::Query(plan) => output.plan(plan, 0, ""),
        Statement::Change(change) => output.change(change, 0, ""),
        Statement::Explain { statement, .. } => return report(statement, output.figures, expectations),
    }
    Report { nodes: output.nodes, ..Report::default() }
}

#[derive(Default)]
struct Output {
    nodes: Vec<Node>,
    figures: Option<Figures>,
    expectations: Option<Expectations>,
    /// The node that is described next, with what is to be told of its estimates and of its order.
    next: Option<(NodeKey, Option<Expected>, Vec<String>)>,
    labels: Labels,
}

impl Output {
    /// Begins a node.
    fn node(&mut self, depth: usize, role: &str, kind: &str) {
        let (key, expected, order) = match self.next.take() {
            Some((key, expected, order)) => (Some(key), expected, order),
            None => (None, None, Vec::new()),
        };
        let measured = self.figures.as_ref().zip(key);
        let actual = measured.map(|(figures, key)| figures.actual(key));
        let ranges = measured.map(|(figures, key)| figures.ranges(key)).unwrap_or_default();
        let (role, kind) = (role.to_owned(), kind.to_owned());
        self.nodes.push(Node { depth, role, kind, expected, actual, ..Node::default() });
        if !order.is_empty() {
            self.notes("Order", order);
        }
        for (range, work) in ranges {
            self.note(&range, work);
        }
    }

    /// Returns the estimates and the order of a plan, as far as they are asked for.
    fn expected(&self, plan: &Plan) -> (Option<Expected>, Vec<String>) {
        let Some((expected, options)) = self.expectations else { return (None, Vec::new()) };
        let expected = expected(plan);
        let order = options.verbose.then(|| self.over(plan, |scope| sort_keys(&expected.order, scope)));
        // Programs that read JSON count on the numbers; people are not shown mere guesses.
        let is_told = options.costs && (options.is_json || expected.is_informed);
        (is_told.then_some(expected), order.unwrap_or_default())
    }

    /// What the node is about: as it follows its kind in a line of text, and by names.
    fn subject(&mut self, text: &str, parts: &[(&'static str, &str)]) {
        if let Some(node) = self.nodes.last_mut() {
            node.subject.push_str(text);
            node.parts.extend(parts.iter().map(|(name, value)| (*name, (*value).to_owned())));
        }
    }

    /// The table that the node reads or writes, behind `word`.
    fn table(&mut self, word: &str, relation: &Relation, alias: Option<&str>) {
        let parts = [("Relation Name", &*relation.name), ("Alias", alias.unwrap_or(&relation.name))];
        self.subject(&format!("{word}{}", named(relation, alias)), &parts);
    }

    /// A property of the node.
    fn note(&mut self, name: &str, text: impl Into<String>) {
        self.notes(name, vec![text.into()]);
    }

    /// A property that has several values.
    fn notes(&mut self, name: &str, values: Vec<String>) {
        if let Some(node) = self.nodes.last_mut() {
            node.notes.push((name.to_owned(), values));
        }
    }

    /// What the node had to say of its work.
    fn told(&mut self, plan: NodeKey) {
        for (name, text) in self.figures.as_ref().map(|figures| figures.told(plan)).unwrap_or_default() {
            self.note(name, text);
        }
    }

    /// Shows something that stands over the columns which `input` yields.
    fn over<T>(&self, input: &Plan, show: impl FnOnce(Scope<'_>) -> T) -> T {
        let columns = self.labels.of(input);
        show(self.labels.scope(&columns))
    }

    /// Shows something that looks at no row but those of enclosing nodes.
    fn constant<T>(&self, show: impl FnOnce(Scope<'_>) -> T) -> T {
        show(self.labels.scope(&[]))
    }

    fn plan(&mut self, plan: &Plan, depth: usize, role: &str) {
        let inner = depth + 1;
        let (expected, order) = self.expected(plan);
        self.next = Some((NodeKey::from(plan), expected, order));
        match plan {
            Plan::Values { rows, types } if rows.len() == 1 && types.is_empty() => self.node(depth, role, "Result"),
            Plan::Values { rows, .. } => {
                self.node(depth, role, "Values");
                self.subject(&format!(" ({} rows)", rows.len()), &[]);
            }
            Plan::Scan(scan) => {
                self.scan(scan, depth, role);
                self.told(plan.into());
            }
            Plan::System { relation, .. } => {
                self.node(depth, role, "System View");
                self.table(&format!(" {}.", relation.schema), relation, None);
            }
            Plan::Filter { input, predicate } => {
                self.node(depth, role, "Filter");
                let text = self.over(input, |scope| scope.show(predicate));
                self.note("Condition", text);
                self.plan(input, inner, "");
            }
            Plan::Project { input, expressions } => {
                self.node(depth, role, "Project");
                self.notes("Output", self.over(input, |scope| scope.each(expressions)));
                self.plan(input, inner, "");
            }
            Plan::Limit { input, limit, offset, ties } => {
                self.node(depth, role, if ties.is_empty() { "Limit" } else { "Limit With Ties" });
                for (name, count) in [("Count", limit), ("Offset", offset)] {
                    if let Some(count) = count {
                        let text = self.constant(|scope| scope.show(count));
                        self.note(name, text);
                    }
                }
                self.plan(input, inner, "");
            }
            Plan::Join(join) => self.join(join, plan.into(), depth, role),
            Plan::LookupJoin(join) => self.lookup_join(join, depth, role),
            Plan::Apply { input, subplan, kind } => self.apply(input, subplan, kind, depth, role),
            Plan::Aggregate { input, groups, aggregates } => {
                let grouped = if plan.is_sorted_aggregate() { "Group Aggregate" } else { "Hash Aggregate" };
                self.node(depth, role, if groups.is_empty() { "Aggregate" } else { grouped });
                if !groups.is_empty() {
                    self.notes("Group Key", self.over(input, |scope| scope.each(groups)));
                }
                if !aggregates.is_empty() {
                    let calls: Vec<String> =
                        self.over(input, |scope| aggregates.iter().map(|call| aggregate(call, scope)).collect());
                    self.note("Aggregates", calls.join(", "));
                }
                self.told(plan.into());
                self.plan(input, inner, "");
            }
            Plan::Distinct { input, on, .. } => {
                self.node(depth, role, "Distinct");
                if let Some(on) = on {
                    let text = self.over(input, |scope| scope.list(on));
                    self.note("On", text);
                }
                self.told(plan.into());
                self.plan(input, inner, "");
            }
            Plan::Sort { input, keys, limit } => {
                self.node(depth, role, if limit.is_some() { "Top-N Sort" } else { "Sort" });
                self.notes("Sort Key", self.over(input, |scope| sort_keys(keys, scope)));
                if let Some(limit) = limit {
                    let text = self.constant(|scope| scope.show(limit));
                    self.note("Rows", text);
                }
                self.told(plan.into());
                self.plan(input, inner, "");
            }
            other => self.rest(other, depth, role),
        }
    }

    fn rest(&mut self, plan: &Plan, depth: usize, role: &str) {
        let inner = depth + 1;
        match plan {
            Plan::SetOperation { op, all, left, right } => {
                let name = match op {
                    SetOp::Union => "Union",
                    SetOp::Intersect => "Intersect",
                    SetOp::Except => "Except",
                };
                self.node(depth, role, &format!("{name}{}", if *all { " All" } else { "" }));
                self.told(plan.into());
                self.plan(left, inner, "");
                self.plan(right, inner, "");
            }
            Plan::ProjectSet { input, functions, .. } => {
                self.node(depth, role, "ProjectSet");
                let show = |scope: Scope<'_>| functions.iter().map(|function| scope.show(&function.call)).collect();
                let calls: Vec<String> = self.over(input, show);
                self.note("Functions", calls.join(", "));
                self.plan(input, inner, "");
            }
            Plan::Window { input, calls } => {
                self.node(depth, role, "Window");
                for call in calls {
                    let text = self.over(input, |scope| {
                        let (partition, order) =
                            (scope.list(&call.partition_by), sort_keys(&call.order_by, scope).join(", "));
                        format!("{} partition by ({partition}) order by ({order})", call_of_window(call, scope))
                    });
                    self.note("Call", text);
                }
                self.plan(input, inner, "");
            }
            Plan::Sequence { input, calls } => {
                self.node(depth, role, "Sequence");
                for call in calls {
                    let args = self.over(input, |scope| scope.list(&call.args));
                    self.note("Call", format!("{}({args})", call.function.name()));
                }
                self.plan(input, inner, "");
            }
            Plan::Lock { input, rows, limit } => {
                let locks: Vec<String> = rows.iter().map(|row| format!("{:?}, {:?}", row.mode, row.wait)).collect();
                self.node(depth, role, "Lock Rows");
                self.subject(&format!(" ({})", locks.join("; ")), &[("Locks", &locks.join("; "))]);
                if let Some(limit) = limit {
                    let text = self.constant(|scope| scope.show(limit));
                    self.note("Rows", text);
                }
                self.plan(input, inner, "");
            }
            Plan::Cte { name, definition, input, .. } => {
                self.plan(input, depth, role);
                self.plan(definition, inner, &format!("CTE {name} "));
            }
            Plan::CteScan { name, .. } => {
                self.node(depth, role, "CTE Scan");
                self.subject(&format!(" on {name}"), &[("CTE Name", name)]);
            }
            Plan::Recursive { name, initial, step, .. } => {
                self.node(depth, role, "Recursive Union");
                self.subject(&format!(" {name}"), &[("CTE Name", name)]);
                self.plan(initial, inner, "");
                self.plan(step, inner, "");
            }
            Plan::Change(change) => self.change(change, depth, role),
            _ => {}
        }
    }

    fn change(&mut self, change: &Change, depth: usize, role: &str) {
        let returned = |source: Expected| Expected { rows: change.returning().map_or(0.0, |_| source.rows), ..source };
        self.next = Some((NodeKey::from(change), self.expected(change.source()).0.map(returned), Vec::new()));
        let (kind, is_locked) = match change {
            Change::Insert(_) => ("Insert", false),
            Change::Update(update) => ("Update", update.locked),
            Change::Delete(delete) => ("Delete", delete.locked),
            Change::Merge(_) => ("Merge", false),
        };
        self.node(depth, role, kind);
        self.table(" on ", &change.target().relation, None);
        self.subject(if is_locked { " (rows locked by the scan)" } else { "" }, &[]);
        match change {
            Change::Insert(insert) => {
                if let Some(conflict) = &insert.on_conflict {
                    let action = match conflict.action {
                        ConflictAction::Nothing => "NOTHING",
                        ConflictAction::Update { .. } => "UPDATE",
                    };
                    self.note("Conflict Resolution", action);
                }
            }
            Change::Update(update) => {
                let columns = &table_of(&update.target.relation).columns;
                let set: Vec<String> = self.over(&update.source, |scope| {
                    let set = update.assignments.iter();
                    set.map(|(slot, expr)| format!("{} = {}", columns[*slot].name, scope.show(expr))).collect()
                });
                self.note("Set", set.join(", "));
            }
            Change::Delete(_) | Change::Merge(_) => {}
        }
        self.plan(change.source(), depth + 1, "");
    }

    fn scan(&mut self, scan: &Scan, depth: usize, role: &str) {
        let table = scan.table();
        let index = &table.indexes[scan.index];
        let covering = (scan.index == 0 || scan.is_covered()) && !matches!(scan.access, Access::Search(_));
        let method = match &scan.access {
            Access::Points(_) | Access::PointArray(_) if scan.lock.is_some() => "Point Lock",
            Access::Points(_) | Access::PointArray(_) => "Point Get",
            Access::Range { prefix, lower: None, upper: None } if prefix.is_empty() && scan.index == 0 => "Scan",
            Access::Range { .. } if covering => "Range Scan",
            Access::Range { .. } => "Index Scan",
            access if access.is_combined() => "Bitmap Heap Scan",
            Access::Search(_) => "Index Search",
        };
        let method = if scan.index > 0 && covering { format!("Index Only {method}") } else { method.to_owned() };
        self.node(depth, role, &method);
        if scan.reverse {
            self.subject(" Backward", &[("Scan Direction", "Backward")]);
        }
        self.table(" on ", &scan.relation, scan.alias.as_deref());
        if method != "Scan" && !scan.access.is_combined() {
            self.subject(&format!(" using {}", index.name), &[("Index Name", &index.name)]);
        }
        let (name, access) = self.access(scan, scan.index, &scan.access);
        let filter = scan.filter.as_ref().map(|filter| self.over_table(&scan.relation, |scope| scope.show(filter)));
        let limit = scan.limit.as_ref().map(|limit| self.constant(|scope| scope.show(limit)));
        for (name, text) in
            [(name, access), ("Filter", filter.unwrap_or_default()), ("Limit", limit.unwrap_or_default())]
        {
            if !text.is_empty() {
                self.note(name, text);
            }
        }
        match &scan.access {
            Access::Search(Probe::Union(paths)) => self.paths(scan, "BitmapOr", paths, depth + 1),
            Access::Search(Probe::Intersection(paths)) => self.paths(scan, "BitmapAnd", paths, depth + 1),
            _ => {}
        }
    }

    /// The indexes that a scan combines, under PostgreSQL's names. What they have taken is told of the scan.
    fn paths(&mut self, scan: &Scan, kind: &str, paths: &[Path], mut depth: usize) {
        if paths.len() > 1 {
            self.node(depth, "", kind);
            depth += 1;
        }
        for path in paths {
            let name = &scan.table().indexes[path.index].name;
            self.node(depth, "", "Bitmap Index Scan");
            self.subject(&format!(" on {name}"), &[("Index Name", name)]);
            let (_, text) = self.access(scan, path.index, &path.access);
            if !text.is_empty() {
                self.note("Index Cond", text);
            }
        }
    }

    /// Returns what is to be said of the rows that an access reaches, and under which name.
    fn access(&self, scan: &Scan, index: usize, access: &Access) -> (&'static str, String) {
        let table = scan.table();
        let index = &table.indexes[index];
        let columns = |position: usize| -> String {
            let parts = table.key_parts(index, str::to_owned);
            table.key_order(index).get(position).map_or_else(|| "?".to_owned(), |at| parts[*at].clone())
        };
        let scope = self.labels.scope(&[]);
        match access {
            Access::Search(Probe::Union(_) | Probe::Intersection(_)) => ("", String::new()),
            Access::Points(keys) => {
                let keys: Vec<String> = keys
                    .iter()
                    .map(|key| {
                        let parts: Vec<String> = key
                            .iter()
                            .enumerate()
                            .map(|(i, expr)| format!("{} = {}", columns(i), scope.show(expr)))
                            .collect();
                        format!("({})", parts.join(", "))
                    })
                    .collect();
                ("Keys", keys.join(", "))
            }
            Access::PointArray(array) => ("Keys", format!("{} = ANY ({})", columns(0), scope.show(array))),
            Access::Search(Probe::List { array }) => {
                ("Search", format!("{} = ANY ({})", columns(0), scope.show(array)))
            }
            Access::Search(Probe::Terms { part, operator, operand }) => {
                ("Search", format!("{} {operator} {}", columns(*part), scope.show(operand)))
            }
            Access::Range { prefix, lower, upper } => {
                let mut parts: Vec<String> = prefix
                    .iter()
                    .enumerate()
                    .map(|(i, expr)| format!("{} = {}", columns(i), scope.show(expr)))
                    .collect();
                let next = columns(prefix.len());
                let mut bound = |bound: &Option<Bound>, operator: &str| {
                    if let Some(bound) = bound {
                        let equal = if bound.inclusive { "=" } else { "" };
                        parts.push(format!("{next} {operator}{equal} {}", scope.show(&bound.value)));
                    }
                };
                bound(lower, ">");
                bound(upper, "<");
                ("Range", parts.join(" AND "))
            }
        }
    }

    /// Shows something that stands over all columns of a table, which are told by their names alone.
    fn over_table<T>(&self, relation: &Relation, show: impl FnOnce(Scope<'_>) -> T) -> T {
        let columns: Vec<String> = relation.columns().iter().map(|column| column.name.clone()).collect();
        show(self.labels.scope(&columns))
    }

    fn join(&mut self, join: &Join, node: NodeKey, depth: usize, role: &str) {
        let (method, condition) =
            if join.is_merge() { ("Merge Join", "Merge Cond") } else { ("Hash Join", "Hash Cond") };
        self.node(depth, role, if join.keys.is_empty() { "Nested Loop" } else { method });
        self.join_type(join.kind);
        if !join.keys.is_empty() {
            let (left, right) = (self.labels.of(&join.left), self.labels.of(&join.right));
            let (left, right) = (self.labels.scope(&left), self.labels.scope(&right));
            let keys: Vec<String> =
                join.keys.iter().map(|(a, b)| format!("({} = {})", left.show(a), right.show(b))).collect();
            self.note(condition, keys.join(" AND "));
        }
        if let Some(on) = &join.on {
            let mut columns = self.labels.of(&join.left);
            columns.extend(self.labels.of(&join.right));
            let text = self.labels.scope(&columns).show(on);
            self.note("Join Filter", text);
        }
        self.told(node);
        // The last one is held in memory.
        let inputs = if join.holds_left { [&join.right, &join.left] } else { [&join.left, &join.right] };
        inputs.into_iter().for_each(|input| self.plan(input, depth + 1, ""));
    }

    fn join_type(&mut self, kind: JoinKind) {
        let name = format!("{kind:?}");
        self.subject(&format!(" ({})", name.to_lowercase()), &[("Join Type", &name)]);
    }

    fn lookup_join(&mut self, join: &LookupJoin, depth: usize, role: &str) {
        let index = &table_of(&join.relation).indexes[join.index];
        self.node(depth, role, "Lookup Join");
        self.join_type(join.kind);
        self.table(" ", &join.relation, join.alias.as_deref());
        self.subject(&format!(" using {}", index.name), &[("Index Name", &index.name)]);
        let keys = self.over(&join.input, |scope| scope.list(&join.keys));
        self.note("Keys", keys);
        if let Some(filter) = &join.filter {
            let text = self.over_table(&join.relation, |scope| scope.show(filter));
            self.note("Filter", text);
        }
        if let Some(on) = &join.on {
            let mut columns = self.labels.of(&join.input);
            columns.extend(self.labels.of_table(&join.relation, join.alias.as_deref(), &join.columns, join.with_key));
            let text = self.labels.scope(&columns).show(on);
            self.note("Join Filter", text);
        }
        self.plan(&join.input, depth + 1, "");
    }

    fn apply(&mut self, input: &Plan, subplan: &Plan, kind: &ApplyKind, depth: usize, role: &str) {
        self.node(depth, role, "Apply");
        self.subject(&format!(" ({})", apply_name(kind)), &[("Operation", apply_name(kind))]);
        let columns = self.labels.of(input);
        self.labels.outer.push(columns.clone());
        let of_subplan = self.labels.of(subplan);
        self.labels.outer.pop();
        let both = [columns.clone(), of_subplan].concat();
        let condition = match kind.unguarded() {
            ApplyKind::Quantified { comparison, .. } => Some(("Comparison", comparison)),
            ApplyKind::Join { on: Some(on), .. } => Some(("Join Filter", on)),
            _ => None,
        };
        if let Some((name, condition)) = condition {
            let text = self.labels.scope(&both).show(condition);
            self.note(name, text);
        }
        self.plan(input, depth + 1, "");
        self.labels.outer.push(columns);
        self.plan(subplan, depth + 1, "SubPlan ");
        self.labels.outer.pop();
    }
}

fn named(relation: &Relation, alias: Option<&str>) -> String {
    match alias {
        Some(alias) if alias != relation.name => format!("{} {alias}", relation.name),
        _ => relation.name.clone(),
    }
}

fn apply_name(kind: &ApplyKind) -> &'static str {
    match kind {
        ApplyKind::Scalar { .. } => "scalar",
        ApplyKind::Exists => "exists",
        ApplyKind::Quantified { all: false, .. } => "any",
        ApplyKind::Quantified { all: true, .. } => "all",
        ApplyKind::Array { .. } => "array",
        ApplyKind::Join { left: false, .. } => "lateral",
        ApplyKind::Join { left: true, .. } => "left lateral",
        ApplyKind::Guarded { kind, .. } => apply_name(kind),
    }
}

fn sort_keys(keys: &[SortKey], scope: Scope<'_>) -> Vec<String> {
    keys.iter()
        .map(|key| {
            let mut text = scope.show(&key.expr);
            if key.descending {
                text.push_str(" DESC");
            }
            if key.nulls_first != key.descending {
                text.push_str(if key.nulls_first { " NULLS FIRST" } else { " NULLS LAST" });
            }
            text
        })
        .collect()
}

fn aggregate(call: &AggregateCall, scope: Scope<'_>) -> String {
    let distinct = if call.distinct { "DISTINCT " } else { "" };
    let args = if call.args.is_empty() { "*".to_owned() } else { scope.list(&call.args) };
    let filter = call.filter.as_ref().map(|filter| format!(" FILTER (WHERE {})", scope.show(filter)));
    format!("{}({distinct}{args}){}", function::get(call.function).name, filter.unwrap_or_default())
}

fn call_of_window(call: &WindowCall, scope: Scope<'_>) -> String {
    match &call.function {
        WindowFunction::Aggregate(call) => aggregate(call, scope),
        other => format!("{}({})", other.name(), scope.list(&call.args)),
    }
}
