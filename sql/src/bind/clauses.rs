//! The clauses of a SELECT that refer to its output columns: GROUP BY, ORDER BY, DISTINCT ON, FOR UPDATE.

use std::collections::{BTreeMap, BTreeSet};

use sqlparser::ast::{self, Spanned};
use txn::{LockMode, WaitPolicy};

use super::{
    Binder,
    build::settle,
    collect::Marker,
    expr::{Clause, ExprBinder},
    guard::has_marker,
    output::{SelectItem, is_marker},
    scope::{Scope, qualified},
    sets::{self, GroupBy},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    parse,
    plan::{OutputColumn, Plan, RowLock, SortKey, layouts},
    types::DataType,
};

impl Binder<'_> {
    /// GROUP BY: `None` when there is no such clause.
    pub(super) fn group_items(
        &self,
        expressions: &mut ExprBinder<'_>,
        select: &ast::Select,
        items: &[SelectItem],
    ) -> Result<Option<GroupBy>> {
        let list = match &select.group_by {
            ast::GroupByExpr::Expressions(list, modifiers) if modifiers.is_empty() => list,
            _ => return Err(SqlError::unsupported("this form of GROUP BY")),
        };
        if list.is_empty() {
            return Ok(None);
        }
        let (is_distinct, list) = sets::quantified(list);
        let mut by = GroupBy { sets: vec![Vec::new()], ..GroupBy::default() };
        for item in list {
            let mut lists = Vec::new();
            for list in sets::alternatives(item)? {
                let mut places = Vec::new();
                for syntax in list {
                    self.group_keys(expressions, syntax, select, items, &mut by, &mut places)?;
                }
                lists.push(places);
            }
            by.sets = sets::product(&by.sets, &lists)?;
        }
        if !list.iter().any(sets::is_of_sets) {
            by.sets.clear();
        } else if is_distinct {
            let mut seen = std::collections::BTreeSet::new();
            by.sets.retain(|set| seen.insert(std::collections::BTreeSet::from_iter(set.clone())));
        }
        Ok(Some(by))
    }

    /// The keys that an expression stands for, added where they are new; their places.
    fn group_keys(
        &self,
        expressions: &mut ExprBinder<'_>,
        syntax: &ast::Expr,
        select: &ast::Select,
        items: &[SelectItem],
        by: &mut GroupBy,
        places: &mut Vec<usize>,
    ) -> Result<()> {
        let named = self.group_alias(expressions, syntax, select, items)?;
        let group = match named {
            Some(item) if matches!(syntax, ast::Expr::Identifier(_)) => items[item].expr.clone(),
            Some(item) => settle(items[item].expr.clone())?,
            None => expressions.within(Clause::GroupBy, |this| this.known(syntax))?,
        };
        let parts = match group {
            Expr::Row { fields: parts, .. } => parts,
            other => vec![other],
        };
        for part in parts {
            if part
                .any(&mut |expr| is_marker(expr, |marker| matches!(marker, Marker::Aggregate(_) | Marker::Window(_))))
            {
                let message = "aggregate functions are not allowed in GROUP BY";
                return Err(self.locate(SqlError::new(SqlState::GROUPING_ERROR, message), syntax));
            }
            let is_it = |item: &usize| items[*item].expr == part;
            let item = named.filter(is_it).or_else(|| (0..items.len()).find(is_it));
            let known = by.keys.iter().zip(&by.items).position(|(key, of)| *key == part && *of == item);
            let place = known.unwrap_or(by.keys.len());
            if known.is_none() {
                by.keys.push(part);
                by.items.push(item);
            }
            places.push(place);
        }
        Ok(())
    }

    /// The item of the select list that one of GROUP BY stands for: by number, or by name where no input column has it.
    fn group_alias(
        &self,
        expressions: &ExprBinder<'_>,
        syntax: &ast::Expr,
        select: &ast::Select,
        items: &[SelectItem],
    ) -> Result<Option<usize>> {
        if let Some(slot) = ordinal(syntax, items.len(), "GROUP BY").map_err(|error| self.locate(error, syntax))? {
            return Ok(Some(slot));
        }
        let ast::Expr::Identifier(ident) = syntax else {
            // The same text twice is one thing, which matters for a subquery: it is computed before the grouping.
            let same = |item: &SelectItem| match item.written.map(|written| &select.projection[written]) {
                Some(ast::SelectItem::UnnamedExpr(expr) | ast::SelectItem::ExprWithAlias { expr, .. }) => {
                    expr == syntax
                }
                _ => false,
            };
            return Ok(items.iter().position(same));
        };
        let name = fold(ident);
        if expressions.names.scope.columns.iter().any(|column| !column.hidden && column.name == name) {
            return Ok(None);
        }
        Ok(items.iter().position(|item| item.column.name == name))
    }

    /// Where an ORDER BY item stands among the output columns; appended when it is none of them.
    pub(super) fn sort_item(
        &self,
        expressions: &mut ExprBinder<'_>,
        key: &ast::OrderByExpr,
        items: &mut Vec<SelectItem>,
        visible: usize,
        clause: &str,
    ) -> Result<usize> {
        if let Some(slot) = ordinal(&key.expr, visible, clause).map_err(|error| self.locate(error, &key.expr))? {
            return Ok(slot);
        }
        if let ast::Expr::Identifier(ident) = &key.expr {
            let name = fold(ident);
            let mut found = (0..visible).filter(|&slot| items[slot].column.name == name);
            if let Some(first) = found.next() {
                if found.any(|other| items[other].expr != items[first].expr) {
                    let message = format!("{clause} \"{name}\" is ambiguous");
                    return Err(self.locate(SqlError::new(SqlState::AMBIGUOUS_COLUMN, message), &key.expr));
                }
                return Ok(first);
            }
        }
        let expr = expressions.within(Clause::OrderBy, |this| this.known(&key.expr))?;
        if let Some(slot) = items.iter().position(|item| item.expr == expr) {
            return Ok(slot);
        }
        let column = OutputColumn { name: String::new(), ty: expr.ty(), typmod: -1, origin: None, domain: None };
        items.push(SelectItem { expr, column, written: None });
        Ok(items.len() - 1)
    }

    /// Returns the positions of the items of DISTINCT ON. Those that are not there yet are added.
    pub(super) fn distinct_items(
        &self,
        expressions: &mut ExprBinder<'_>,
        on: &[ast::Expr],
        (order, keys): (&[ast::OrderByExpr], &[SortKey]),
        items: &mut Vec<SelectItem>,
        visible: usize,
    ) -> Result<Vec<usize>> {
        let mut slots = Vec::new();
        for syntax in on {
            // The same text as in ORDER BY is the same thing.
            let sorted = order.iter().position(|key| key.expr == *syntax);
            if let Some(Expr::Column { slot, .. }) = sorted.map(|position| &keys[position].expr) {
                slots.push(*slot);
                continue;
            }
            let key = ast::OrderByExpr {
                expr: syntax.clone(),
                options: ast::OrderByOptions { sort: None, nulls_first: None },
                with_fill: None,
            };
            slots.push(self.sort_item(expressions, &key, items, visible, "DISTINCT ON")?);
        }
        check_distinct_on(&slots, keys)?;
        Ok(slots)
    }

    /// Whether DISTINCT ON chooses among the rows before set-returning functions multiply them: where ORDER BY says which row
    /// of each group comes first, and neither clause looks at such a function.
    pub(super) fn chooses_before_sets(
        expressions: &ExprBinder<'_>,
        items: &[SelectItem],
        keys: &[SortKey],
        on: &[usize],
    ) -> bool {
        let has_sets = |item: &SelectItem| !expressions.collected.sets_for(item.expr.columns()).is_empty();
        let sorted = keys.iter().filter_map(|key| column_of(&key.expr));
        !keys.is_empty()
            && items.iter().any(has_sets)
            && !sorted.chain(on.iter().copied()).any(|slot| has_sets(&items[slot]))
    }

    /// Whether the rows are sorted before the items that are not sorted by are evaluated, because these make calls. As in PostgreSQL,
    /// `nextval` then counts in the order of the rows, and nothing is called for those that LIMIT or DISTINCT ON leave out.
    pub(super) fn sorts_before_calls(items: &[SelectItem], keys: &[SortKey], on: &[usize]) -> bool {
        if keys.is_empty() {
            return false;
        }
        let used = BTreeSet::from_iter(keys.iter().filter_map(|key| column_of(&key.expr)).chain(on.iter().copied()));
        let sorted = || used.iter().map(|slot| &items[*slot].expr);
        let others = || (0..items.len()).filter(|slot| !used.contains(slot)).map(|slot| &items[slot].expr);
        // The optimizer moves other sorts below the functions that only take time.
        let is_random = sorted().any(Expr::is_declared_volatile);
        let calls = if is_random { Expr::calls_routine } else { Expr::calls_volatile_routine };
        // The items of `(SELECT …).*` have one subquery, which cannot be on both sides.
        let below = BTreeSet::from_iter(sorted().flat_map(Expr::columns).filter_map(Marker::of));
        others().any(|expr| calls(expr) || draws(expr))
            && !others().any(|expr| has_marker(expr, |marker| below.contains(&marker)))
    }

    /// Sorts the rows, and chooses those of DISTINCT ON if there is any. The columns of `plan` stay where they are, and what was sorted by comes behind
    /// them, where the items find it.
    pub(super) fn choose(
        expressions: &mut ExprBinder<'_>,
        plan: Plan,
        items: &mut [SelectItem],
        mut keys: Vec<SortKey>,
        on: &[usize],
    ) -> Result<Plan> {
        let types = plan.types();
        let width = types.len();
        let mut used: Vec<usize> =
            keys.iter().filter_map(|key| column_of(&key.expr)).chain(on.iter().copied()).collect();
        used.sort_unstable();
        used.dedup();
        let place = |slot: usize| width + used.partition_point(|other| *other < slot);
        let mut behind: Vec<Expr> = used.iter().map(|slot| items[*slot].expr.clone()).collect();
        let input = expressions.collected.attach(plan, &mut behind.iter_mut().collect::<Vec<&mut Expr>>())?;
        for slot in &used {
            let ty = items[*slot].expr.ty();
            items[*slot].expr = Expr::Column { slot: place(*slot), ty };
        }
        for key in &mut keys {
            if let Expr::Column { slot, .. } = &mut key.expr {
                *slot = place(*slot);
            }
        }
        let on: Vec<Expr> = on.iter().map(|slot| items[*slot].expr.clone()).collect();
        let columns = types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot, ty });
        let plan = Plan::Project { input: Box::new(input), expressions: columns.chain(behind).collect() };
        Ok(sorted(plan, keys, Some(on).filter(|on| !on.is_empty())))
    }

    /// The locking clauses: the keys of the tables become extra columns. Of several clauses for one table the strongest lock
    /// counts, and the one that waits least. `obstacle` is what makes it impossible: rows that go back to no row of a table.
    pub(super) fn lock_items(
        &self,
        locks: &[ast::LockClause],
        scope: &Scope,
        items: &mut Vec<SelectItem>,
        obstacle: Option<&str>,
    ) -> Result<Vec<RowLock>> {
        let mut wanted: BTreeMap<usize, (LockMode, WaitPolicy)> = BTreeMap::new();
        for lock in locks {
            let (weak, of) = parse::strength(lock.of.as_ref());
            let (mode, name) = match (&lock.lock_type, weak) {
                (ast::LockType::Update, false) => (LockMode::Update, "FOR UPDATE"),
                (ast::LockType::Update, true) => (LockMode::NoKeyUpdate, "FOR NO KEY UPDATE"),
                (ast::LockType::Share, false) => (LockMode::Share, "FOR SHARE"),
                (ast::LockType::Share, true) => (LockMode::KeyShare, "FOR KEY SHARE"),
            };
            if let Some(obstacle) = obstacle {
                let message = format!("{name} is not allowed with {obstacle}");
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            let wait = match lock.nonblock {
                None => WaitPolicy::Wait,
                Some(ast::NonBlock::Nowait) => WaitPolicy::NoWait,
                Some(ast::NonBlock::SkipLocked) => WaitPolicy::SkipLocked,
            };
            let only = match &of {
                None => None,
                Some(of) => {
                    let (schema, table) = qualified(of)?;
                    if schema.is_some() {
                        let message = format!("{name} must specify unqualified relation names");
                        let position = self.position(of.span().start);
                        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(position));
                    }
                    let found = scope.find_table(None, &table).ok_or_else(|| {
                        let message = format!("relation \"{table}\" in {name} clause not found in FROM clause");
                        SqlError::new(SqlState::UNDEFINED_TABLE, message).at(self.position(of.span().start))
                    })?;
                    Some(found)
                }
            };
            for table in (0..scope.tables.len()).filter(|table| only.is_none_or(|only| only == *table)) {
                if scope.tables[table].nullable && scope.tables[table].key.is_some() {
                    let message = format!("{name} cannot be applied to the nullable side of an outer join");
                    return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
                }
                let entry = wanted.entry(table).or_insert((mode, wait));
                entry.0 = entry.0.max(mode);
                if patience(wait) < patience(entry.1) {
                    entry.1 = wait;
                }
            }
        }
        let mut rows = Vec::new();
        for (table, (mode, wait)) in wanted {
            let (Some((slot, mark)), Some(relation)) = (scope.tables[table].key, &scope.tables[table].relation) else {
                continue;
            };
            let expr = Expr::Column { slot, ty: DataType::BYTEA };
            let column =
                OutputColumn { name: String::new(), ty: DataType::BYTEA, typmod: -1, origin: None, domain: None };
            rows.push(RowLock { key: items.len(), mark, layouts: layouts(relation)?, mode, wait });
            items.push(SelectItem { expr, column, written: None });
        }
        Ok(rows)
    }
}

fn column_of(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column { slot, .. } => Some(*slot),
        _ => None,
    }
}

/// How long one waits.
fn patience(wait: WaitPolicy) -> u8 {
    match wait {
        WaitPolicy::NoWait => 0,
        WaitPolicy::SkipLocked => 1,
        _ => 2,
    }
}

/// A bare integer stands for an output column.
pub(super) fn ordinal(syntax: &ast::Expr, count: usize, clause: &str) -> Result<Option<usize>> {
    let ast::Expr::Value(ast::ValueWithSpan { value, .. }) = syntax else { return Ok(None) };
    match value {
        ast::Value::Number(digits, _) => match digits.to_string().parse::<usize>() {
            Ok(number) if (1..=count).contains(&number) => Ok(Some(number - 1)),
            Ok(number) => {
                let message = format!("{clause} position {number} is not in select list");
                Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message))
            }
            Err(_) => Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("non-integer constant in {clause}"))),
        },
        ast::Value::Placeholder(_) | ast::Value::Null => Ok(None),
        _ => Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("non-integer constant in {clause}"))),
    }
}

/// Returns the rows in the order of `keys`; with DISTINCT `on`, only the first of each group.
pub(super) fn sorted(mut plan: Plan, mut keys: Vec<SortKey>, on: Option<Vec<Expr>>) -> Plan {
    let is_sorted = !keys.is_empty();
    if is_sorted {
        // The rows of a group must come together, also where ORDER BY names only a part of its values.
        for expr in on.iter().flatten() {
            let leading = keys.iter().take_while(|key| on.iter().flatten().any(|own| *own == key.expr)).count();
            if keys[..leading].iter().all(|key| key.expr != *expr) {
                keys.insert(leading, SortKey::ascending(expr.clone()));
            }
        }
        plan = Plan::Sort { input: Box::new(plan), keys, limit: None };
    }
    if on.is_some() { Plan::Distinct { input: Box::new(plan), on, is_sorted } } else { plan }
}

/// Returns the position of the item with `nextval` or its kin that a sort key repeats. Bound again, it would be another call.
pub(super) fn repeated_call(key: &ast::Expr, select: &ast::Select, items: &[SelectItem]) -> Option<usize> {
    items.iter().position(|item| match item.written.map(|at| &select.projection[at]) {
        Some(ast::SelectItem::UnnamedExpr(expr) | ast::SelectItem::ExprWithAlias { expr, .. }) => {
            expr == key && draws(&item.expr)
        }
        _ => false,
    })
}

/// Whether an expression has `nextval` or its kin in it.
fn draws(expr: &Expr) -> bool {
    has_marker(expr, |marker| matches!(marker, Marker::Sequence(_)))
}

fn check_distinct_on(on: &[usize], keys: &[SortKey]) -> Result<()> {
    let leading = keys.iter().take(on.len());
    let matches = leading.clone().all(|key| matches!(key.expr, Expr::Column { slot, .. } if on.contains(&slot)));
    if matches {
        return Ok(());
    }
    let message = "SELECT DISTINCT ON expressions must match initial ORDER BY expressions";
    Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message))
}
