//! Queries: SELECT, VALUES, set operations, common table expressions, ORDER BY and LIMIT.

use std::{borrow::Cow, rc::Rc};

use sqlparser::ast::{self, SetExpr, Spanned};

use super::{
    Binder, Output, QUERY_DEPTH_MAX,
    build::{common, settle},
    call::sort_key,
    clauses::{ordinal, repeated_call},
    columns::{coerce_column, coerce_in_place, flat_union, set_operation, values_plan},
    current,
    expr::{Clause, ExprBinder},
    from::{CteEnv, Ctes, Item, Surroundings},
    recursion,
    scope::{Names, Scope},
    traversal,
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    parse::{VALUES_ALIAS, depth::LEVELS_MAX, traversal::traversals},
    plan::{OutputColumn, Plan, RowLock, SetOp, SortKey, Statement, Tree},
    types::{DataType, convert::CastContext},
};

/// A bound query: its columns are the first of the plan's; literals and parameters may still be of unknown type.
pub(super) type Bound = (Plan, Vec<OutputColumn>);

/// A SELECT before ORDER BY and LIMIT are applied: the plan may have columns beyond the visible ones, which sorting and
/// locking need.
struct Selected {
    plan: Plan,
    columns: Vec<OutputColumn>,
    keys: Vec<SortKey>,
    /// The plan already gives its rows in that order.
    is_sorted: bool,
    /// DISTINCT ON, over the plan's row.
    distinct_on: Option<Vec<Expr>>,
    locks: Vec<RowLock>,
    /// So many of the last columns identify the rows of a cursor (`current`).
    hidden: usize,
}

impl Binder<'_> {
    pub(super) fn top_query(&self, query: &ast::Query) -> Result<Output> {
        if let Some(output) = self.change_with(query, None, &None)? {
            return Ok(output);
        }
        let (plan, columns) = self.settled_query(query, None, &None)?;
        Ok(Output { statement: Statement::Query(plan), columns: Some(columns) })
    }

    /// A query whose columns all have types: what is unknown becomes text.
    pub(super) fn settled_query(&self, query: &ast::Query, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        self.settle_bound(self.query(query, up, ctes)?)
    }

    pub(super) fn query(&self, query: &ast::Query, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        let depth = self.query_depth.get();
        if depth >= QUERY_DEPTH_MAX {
            return Err(SqlError::too_deep());
        }
        self.query_depth.set(depth + 1);
        let bound = self.query_with(query, up, ctes);
        self.query_depth.set(depth);
        bound
    }

    fn query_with(&self, query: &ast::Query, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        let (ctes, definitions) = self.definitions(query, up, ctes)?;
        let (plan, columns) = self.ordered(query, up, &ctes)?;
        Ok((defined(plan, definitions), columns))
    }

    /// What WITH defines, and the names that are known after it.
    fn definitions(
        &self,
        query: &ast::Query,
        up: Option<&Names<'_>>,
        ctes: &Ctes,
    ) -> Result<(Ctes, Vec<(u32, String, Plan)>)> {
        let mut ctes = ctes.clone();
        let mut definitions = Vec::new();
        if let Some(with) = &query.with {
            // Each is a node on top of the others.
            if with.cte_tables.len() > LEVELS_MAX {
                return Err(SqlError::too_deep());
            }
            for (position, cte) in with.cte_tables.iter().enumerate() {
                let name = &cte.alias.name;
                if with.cte_tables[..position].iter().any(|other| fold(&other.alias.name) == fold(name)) {
                    let message = format!("WITH query name \"{}\" specified more than once", fold(name));
                    return Err(SqlError::new(SqlState("42712"), message).at(self.position(name.span.start)));
                }
            }
            for cte in recursion::in_order(with, &mut ctes) {
                let (entry, definition) = self.cte(cte, with.recursive, up, &ctes)?;
                definitions.push((entry.id, entry.name.clone(), definition));
                ctes = Some(Rc::new(entry));
            }
        }
        Ok((ctes, definitions))
    }

    pub(super) fn cte(
        &self,
        cte: &ast::Cte,
        recursive: bool,
        up: Option<&Names<'_>>,
        ctes: &Ctes,
    ) -> Result<(CteEnv, Plan)> {
        let name = fold(&cte.alias.name);
        let id = self.new_cte();
        let rename = |mut columns: Vec<OutputColumn>| -> Result<Vec<OutputColumn>> {
            if cte.alias.columns.len() > columns.len() {
                let message = format!(
                    "WITH query \"{name}\" has {} columns available but {} columns specified",
                    columns.len(),
                    cte.alias.columns.len()
                );
                return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message));
            }
            for (column, alias) in columns.iter_mut().zip(&cte.alias.columns) {
                column.name = fold(&alias.name);
            }
            Ok(columns)
        };
        if recursive && let Some((plan, columns)) = self.recursive(&cte.query, id, &name, &rename, up, ctes)? {
            return Ok((CteEnv { name, id, columns, hidden: 0, refusal: None, up: ctes.clone() }, plan));
        }
        if !traversals(&cte.query).is_empty() {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "WITH query is not recursive"));
        }
        if matches!(&*cte.query.body, SetExpr::Merge(_)) {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "MERGE not supported in WITH query"));
        }
        // Anywhere else it might run several times, or never.
        if is_change(&cte.query) && (up.is_some() || self.query_depth.get() > 1) {
            let message = "WITH clause containing a data-modifying statement must be at the top level";
            return Err(
                SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message).at(self.position(cte.alias.name.span.start))
            );
        }
        let (plan, columns) = match self.change_with(&cte.query, up, ctes)? {
            Some(output) => self.change_cte(output)?,
            None => self.settled_query(&cte.query, up, ctes)?,
        };
        let refusal = (columns.is_empty() && is_change(&cte.query)).then(|| {
            let message = format!("WITH query \"{name}\" does not have a RETURNING clause");
            SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
        });
        Ok((CteEnv { name: name.clone(), id, columns: rename(columns)?, hidden: 0, refusal, up: ctes.clone() }, plan))
    }

    /// A UNION whose right side reads what is being defined; `None` where it is an ordinary query.
    fn recursive(
        &self,
        query: &ast::Query,
        id: u32,
        name: &str,
        rename: &dyn Fn(Vec<OutputColumn>) -> Result<Vec<OutputColumn>>,
        up: Option<&Names<'_>>,
        ctes: &Ctes,
    ) -> Result<Option<Bound>> {
        let query = recursion::without_parentheses(query);
        let SetExpr::SetOperation { op: ast::SetOperator::Union, set_quantifier, left, right } = &*query.body else {
            return Ok(None);
        };
        if !recursion::named(&**right).contains(name) {
            return Ok(None);
        }
        let (ctes, definitions) = self.definitions(query, up, ctes)?;
        let (mut initial, columns) = self.settle_bound(self.set_expr(left, up, &ctes)?)?;
        let (mut columns, mut right, clauses) = (rename(columns)?, Cow::Borrowed(&**right), traversals(query));
        let own = columns.len();
        if !clauses.is_empty() {
            (initial, columns) = traversal::first_rows(self, (initial, columns), &clauses)?;
            right = Cow::Owned(traversal::passing_on(&right, name, &clauses)?);
        }
        let hidden = columns.len() - own;
        let itself = CteEnv { name: name.to_owned(), id, columns: columns.clone(), hidden, refusal: None, up: ctes };
        let (mut step, step_columns) = self.set_expr(&right, up, &Some(Rc::new(itself)))?;
        let refused = [
            (query.order_by.is_some() && clauses.is_empty(), "ORDER BY"),
            (query.limit_clause.is_some() || query.fetch.is_some(), "LIMIT"),
            (!query.locks.is_empty(), "FOR UPDATE/SHARE"),
        ];
        if let Some((_, clause)) = refused.iter().find(|(there, _)| *there) {
            let message = format!("{clause} in a recursive query is not implemented");
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        if step_columns.len() != columns.len() {
            let message = "each UNION query must have the same number of columns";
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        for (index, (column, wanted)) in step_columns.iter().zip(&columns).enumerate() {
            if column.ty != wanted.ty {
                step = coerce_column(step, index, wanted.ty, -1, CastContext::Implicit)?;
            }
        }
        if !clauses.is_empty() {
            step = traversal::later_rows(self, step, &columns, &clauses)?;
        }
        let distinct = *set_quantifier != ast::SetQuantifier::All;
        let is_read = match reads(&step, id) {
            count @ (0 | 1) => count == 1,
            _ => {
                let message = format!("recursive reference to query \"{name}\" must not appear more than once");
                return Err(SqlError::new(SqlState("42P19"), message));
            }
        };
        let (initial, step) = (Box::new(initial), Box::new(step));
        let plan = match is_read {
            true => Plan::Recursive { id, name: name.to_owned(), initial, step, distinct },
            // The name was that of something nearer.
            false => Plan::SetOperation { op: SetOp::Union, all: !distinct, left: initial, right: step },
        };
        Ok(Some((defined(plan, definitions), columns)))
    }

    /// An INSERT, UPDATE or DELETE, with what its WITH clause defines; `None` where it is a query.
    fn change_with(&self, query: &ast::Query, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Option<Output>> {
        if !is_change(query) {
            return Ok(None);
        }
        let (ctes, definitions) = self.definitions(query, up, ctes)?;
        let mut output = match &*query.body {
            SetExpr::Insert(ast::Statement::Insert(insert)) => self.insert(insert, ctes)?,
            SetExpr::Update(ast::Statement::Update(update)) => self.update(update, ctes)?,
            SetExpr::Delete(ast::Statement::Delete(delete)) => self.delete(delete, ctes)?,
            SetExpr::Merge(ast::Statement::Merge(merge)) => super::merge::bind(self, merge, &ctes)?,
            _ => return Ok(None),
        };
        if let Statement::Change(change) = &mut output.statement {
            let source = change.source_mut();
            *source = defined(std::mem::replace(source, Plan::one_row()), definitions);
        }
        Ok(Some(output))
    }

    fn change_cte(&self, output: Output) -> Result<Bound> {
        match output.statement {
            Statement::Change(change) => Ok((Plan::Change(change), output.columns.unwrap_or_default())),
            _ => Err(SqlError::internal("a changing WITH query that changes nothing")),
        }
    }

    /// The query without its WITH clause.
    fn ordered(&self, query: &ast::Query, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        let order: &[ast::OrderByExpr] = match &query.order_by {
            None => &[],
            Some(ast::OrderBy { kind: ast::OrderByKind::Expressions(keys), .. }) => keys,
            Some(_) => return Err(SqlError::unsupported("ORDER BY ALL")),
        };
        let body = if order.is_empty() { &query.body } else { without_parentheses(&query.body) };
        let Selected { mut plan, columns, keys, is_sorted, distinct_on, locks, hidden } = match body {
            SetExpr::Select(select) => self.select(
                select,
                order,
                Surroundings { up, ctes, locks: &query.locks, identifies: current::identifies_rows(query) },
            )?,
            body => {
                if !query.locks.is_empty() {
                    let message = "FOR UPDATE is not allowed with UNION/INTERSECT/EXCEPT";
                    return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
                }
                let (plan, columns) = self.set_expr(body, up, ctes)?;
                let keys = self.output_order(order, &columns)?;
                Selected { plan, columns, keys, is_sorted: false, distinct_on: None, locks: Vec::new(), hidden: 0 }
            }
        };
        let ties = super::limit::ties(query, &keys)?;
        if !is_sorted {
            plan = super::clauses::sorted(plan, keys, distinct_on);
        }
        if !locks.is_empty() {
            plan = Plan::Lock { input: Box::new(plan), rows: locks, limit: None };
        }
        plan = super::limit::limited(self, plan, ties, query, up, ctes)?;
        Ok((without_extras(plan, columns.len(), hidden), columns))
    }

    /// ORDER BY of a set operation or VALUES: output columns only.
    fn output_order(&self, order: &[ast::OrderByExpr], columns: &[OutputColumn]) -> Result<Vec<SortKey>> {
        order
            .iter()
            .map(|key| {
                let slot = match ordinal(&key.expr, columns.len(), "ORDER BY")
                    .map_err(|error| self.locate(error, &key.expr))?
                {
                    Some(slot) => slot,
                    None => {
                        let found = output_name(&key.expr)
                            .and_then(|name| columns.iter().position(|column| column.name == name));
                        found.ok_or_else(|| {
                            let message = "invalid UNION/INTERSECT/EXCEPT ORDER BY clause";
                            self.locate(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message), &key.expr)
                                .detail("Only result column names can be used, not expressions or functions.")
                        })?
                    }
                };
                sort_key(Expr::Column { slot, ty: columns[slot].ty }, &key.options)
            })
            .collect()
    }

    pub(super) fn locate(&self, error: SqlError, syntax: &ast::Expr) -> SqlError {
        error.at(self.position(syntax.span().start))
    }

    fn settle_bound(&self, bound: Bound) -> Result<Bound> {
        let (mut plan, mut columns) = bound;
        for (index, column) in columns.iter_mut().enumerate() {
            if column.ty == DataType::UNKNOWN {
                plan = coerce_column(plan, index, DataType::TEXT, -1, CastContext::Implicit)?;
                column.ty = DataType::TEXT;
            }
        }
        Ok((plan, columns))
    }

    fn set_expr(&self, body: &SetExpr, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        match body {
            SetExpr::Select(select) => {
                let selected = self.select(select, &[], Surroundings { up, ctes, locks: &[], identifies: false })?;
                let mut plan = selected.plan;
                if selected.distinct_on.is_some() {
                    plan = Plan::Distinct { input: Box::new(plan), on: selected.distinct_on, is_sorted: false };
                }
                Ok((without_extras(plan, selected.columns.len(), 0), selected.columns))
            }
            SetExpr::Query(query) => self.query(query, up, ctes),
            SetExpr::Values(values) => self.values(values, up, ctes),
            SetExpr::SetOperation { .. } => self.set_operations(body, up, ctes),
            _ => Err(SqlError::unsupported("a data-modifying statement here")),
        }
    }

    /// A chain of set operations, from left to right.
    fn set_operations(&self, body: &SetExpr, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        let mut chain = Vec::new();
        let mut first = body;
        while let SetExpr::SetOperation { op, set_quantifier, left, right } = first {
            let op = match op {
                ast::SetOperator::Union => SetOp::Union,
                ast::SetOperator::Intersect => SetOp::Intersect,
                ast::SetOperator::Except => SetOp::Except,
                ast::SetOperator::Minus => return Err(SqlError::unsupported("MINUS")),
            };
            let all = match set_quantifier {
                ast::SetQuantifier::All => true,
                ast::SetQuantifier::Distinct | ast::SetQuantifier::None => false,
                _ => return Err(SqlError::unsupported("BY NAME")),
            };
            chain.push((op, all, right));
            first = left;
        }
        let mut bound = self.set_expr(first, up, ctes)?;
        for (op, all, right) in chain.into_iter().rev() {
            bound = set_operation(op, all, bound, self.set_expr(right, up, ctes)?)?;
        }
        let (plan, columns) = bound;
        Ok((flat_union(plan), columns))
    }

    fn values(&self, values: &ast::Values, up: Option<&Names<'_>>, ctes: &Ctes) -> Result<Bound> {
        let scope = Scope::default();
        let mut expressions = ExprBinder::new(self, Names { scope: &scope, up }, ctes.clone(), Clause::Values);
        let mut rows: Vec<Vec<Expr>> = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            rows.push(expressions.expanded(&row.content)?);
        }
        let width = rows.first().map_or(0, Vec::len);
        if rows.iter().any(|row| row.len() != width) {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "VALUES lists must all be the same length"));
        }
        let mut columns = Vec::with_capacity(width);
        for index in 0..width {
            let types: Vec<DataType> = rows.iter().map(|row| row[index].ty()).collect();
            let all_unknown = types.iter().all(|ty| *ty == DataType::UNKNOWN);
            let ty = if all_unknown { DataType::UNKNOWN } else { common("VALUES", &types)? };
            if !all_unknown {
                for row in &mut rows {
                    coerce_in_place(&mut row[index], ty, -1, CastContext::Implicit)?;
                }
            }
            columns.push(OutputColumn {
                name: format!("column{}", index + 1),
                ty,
                typmod: -1,
                origin: None,
                domain: None,
            });
        }
        let types = columns.iter().map(|column| column.ty).collect();
        Ok((values_plan(&mut expressions, rows, types)?, columns))
    }

    /// One SELECT. `order` is bound here because it may look at input columns and aggregates.
    fn select(&self, select: &ast::Select, order: &[ast::OrderByExpr], around: Surroundings<'_>) -> Result<Selected> {
        reject_select_syntax(select)?;
        let Surroundings { up, ctes, locks, identifies } = around;
        let Item { mut plan, scope } = self.from(&select.from, around)?;
        let names = Names { scope: &scope, up };
        let mut expressions = ExprBinder::new(self, names, ctes.clone(), Clause::Where);
        super::window::check_names(&select.named_window)?;
        expressions.windows = &select.named_window;
        if let Some(selection) = &select.selection {
            let mut condition = expressions.condition(selection)?;
            plan = expressions.collected.attach(plan, &mut [&mut condition])?;
            plan = Plan::Filter { input: Box::new(plan), predicate: condition };
        }
        let mut items = expressions.within(Clause::Select, |this| this.select_items(&select.projection))?;
        let groups = self.group_items(&mut expressions, select, &items)?;
        let mut having = match &select.having {
            Some(having) => Some(expressions.within(Clause::Having, |this| this.condition(having))?),
            None => None,
        };
        // ORDER BY and DISTINCT ON: existing output columns by position, others as extra columns.
        let visible = items.len();
        let mut keys = Vec::new();
        for key in order {
            let slot = match repeated_call(&key.expr, select, &items) {
                Some(slot) => slot,
                None => self.sort_item(&mut expressions, key, &mut items, visible, "ORDER BY")?,
            };
            keys.push(sort_key(Expr::Column { slot, ty: items[slot].expr.ty() }, &key.options)?);
        }
        let mut distinct_on = match &select.distinct {
            Some(ast::Distinct::On(on)) => {
                Some(self.distinct_items(&mut expressions, on, (order, &keys), &mut items, visible)?)
            }
            _ => None,
        };
        let (has_groups, has_having) = (groups.is_some(), having.is_some());
        let grouped = groups.is_some() || having.is_some() || !expressions.collected.aggregates.is_empty();
        if grouped {
            let mut after: Vec<&mut Expr> = items.iter_mut().map(|item| &mut item.expr).chain(&mut having).collect();
            plan = expressions.group(plan, groups.unwrap_or_default(), &mut after)?;
        }
        if let Some(mut condition) = having {
            plan = expressions.collected.attach(plan, &mut [&mut condition])?;
            plan = Plan::Filter { input: Box::new(plan), predicate: condition };
        }
        plan = expressions.put_windows(plan, &mut items)?;
        if let Some(on) = distinct_on.take_if(|on| Self::chooses_before_sets(&expressions, &items, &keys, on)) {
            plan = Self::choose(&mut expressions, plan, &mut items, std::mem::take(&mut keys), &on)?;
        }
        plan = expressions.put_sets(plan, &mut items)?;
        let distinct = matches!(select.distinct, Some(ast::Distinct::Distinct));
        let obstacle = if select.distinct.is_some() {
            Some("DISTINCT clause")
        } else if has_groups {
            Some("GROUP BY clause")
        } else if has_having {
            Some("HAVING clause")
        } else {
            grouped.then_some("aggregate functions")
        };
        let locks = self.lock_items(locks, &scope, &mut items, obstacle)?;
        let is_sorted = !distinct && Self::sorts_before_calls(&items, &keys, distinct_on.as_deref().unwrap_or(&[]));
        if is_sorted {
            plan = Self::choose(
                &mut expressions,
                plan,
                &mut items,
                keys.clone(),
                &distinct_on.take().unwrap_or_default(),
            )?;
        }
        let mut outputs: Vec<&mut Expr> = items.iter_mut().map(|item| &mut item.expr).collect();
        plan = expressions.collected.attach(plan, &mut outputs)?;
        if distinct {
            if items.len() > visible {
                let message = "for SELECT DISTINCT, ORDER BY expressions must appear in select list";
                return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message));
            }
            for item in &mut items {
                let taken = std::mem::replace(&mut item.expr, Expr::boolean(false));
                item.expr = settle(taken)?;
                item.column.ty = item.expr.ty();
            }
        }
        let types: Vec<DataType> = items.iter().map(|item| item.expr.ty()).collect();
        let (mut expressions, mut columns): (Vec<Expr>, Vec<OutputColumn>) =
            items.into_iter().map(|item| (item.expr, item.column)).unzip();
        columns.truncate(visible);
        let hidden = if identifies && obstacle.is_none() { current::hidden_columns(&scope)? } else { Vec::new() };
        expressions.extend_from_slice(&hidden);
        plan = Plan::Project { input: Box::new(plan), expressions };
        if distinct {
            plan = Plan::Distinct { input: Box::new(plan), on: None, is_sorted: false };
        }
        let distinct_on =
            distinct_on.map(|slots| slots.into_iter().map(|slot| Expr::Column { slot, ty: types[slot] }).collect());
        Ok(Selected { plan, columns, keys, is_sorted, distinct_on, locks, hidden: hidden.len() })
    }
}

/// Removes the columns that sorting and locking have needed: those between the `visible` first and the `hidden` last ones.
fn without_extras(plan: Plan, visible: usize, hidden: usize) -> Plan {
    let mut expressions = plan.columns();
    match expressions.drain(visible..expressions.len() - hidden).count() {
        0 => plan,
        _ => Plan::Project { input: Box::new(plan), expressions },
    }
}

/// Returns the query within parentheses that have no clauses of their own: an ORDER BY behind them is that query's.
fn without_parentheses(mut body: &SetExpr) -> &SetExpr {
    while let SetExpr::Query(query) = body
        && let ast::Query { with: None, order_by: None, limit_clause: None, fetch: None, .. } = **query
        && query.locks.is_empty()
    {
        body = &query.body;
    }
    body
}

fn reject_select_syntax(select: &ast::Select) -> Result<()> {
    let what = if select.into.is_some() {
        "SELECT INTO"
    } else if select.qualify.is_some() {
        "QUALIFY"
    } else if select.top.is_some() {
        "TOP"
    } else if !select.lateral_views.is_empty() || !select.connect_by.is_empty() || select.prewhere.is_some() {
        "this clause of SELECT"
    } else {
        return Ok(());
    };
    Err(SqlError::unsupported(what))
}

/// Whether this is `WITH … INSERT`, UPDATE, DELETE or MERGE.
pub(crate) fn is_change(query: &ast::Query) -> bool {
    matches!(&*query.body, SetExpr::Insert(_) | SetExpr::Update(_) | SetExpr::Delete(_) | SetExpr::Merge(_))
}

/// A plan that reads what was defined before it.
pub(super) fn defined(mut plan: Plan, definitions: Vec<(u32, String, Plan)>) -> Plan {
    for (id, name, definition) in definitions.into_iter().rev() {
        plan = Plan::Cte { id, name, definition: definition.into(), is_lazy: false, input: Box::new(plan) };
    }
    plan
}

/// Counts the scans of a common table expression in a plan.
fn reads(plan: &Plan, id: u32) -> usize {
    let mut found = usize::from(matches!(plan, Plan::CteScan { id: read, .. } if *read == id));
    plan.for_each_child(&mut |child, _| found += reads(child, id));
    found
}

/// Returns the output column that a key of ORDER BY names. Dumps give those of VALUES a table.
pub(super) fn output_name(key: &ast::Expr) -> Option<String> {
    match key {
        ast::Expr::Identifier(name) => Some(fold(name)),
        ast::Expr::CompoundIdentifier(parts) if parts.len() == 2 && parts[0].value == VALUES_ALIAS => {
            Some(fold(&parts[1]))
        }
        _ => None,
    }
}
