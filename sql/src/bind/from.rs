//! The FROM clause: tables, views, subqueries, functions, and the joins between them.

use std::{collections::BTreeSet, rc::Rc};

use auth::privilege::Privileges;
use sqlparser::ast::{self, Spanned, TableFactor};

use super::{
    Binder,
    collect::lower_outer,
    condition::{apply_filtered, full_join, make_nullable, right_join},
    expr::{Clause, ExprBinder},
    scope::{Names, Scope, qualified},
    table_function::{TableCall, calls_of, defined_columns},
    using::{merge, natural_names},
};
use crate::{
    catalog::{Relation, RelationKind, system},
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast},
    interrupt,
    names::fold,
    parse,
    plan::{ApplyKind, Join, JoinKind, OutputColumn, Plan, Scan, SetFunction, table_of},
    types::{DataType, convert::CastContext},
};

/// The common table expressions in sight, innermost first.
pub(super) type Ctes = Option<Rc<CteEnv>>;

pub(super) struct CteEnv {
    pub name: String,
    pub id: u32,
    pub columns: Vec<OutputColumn>,
    /// So many of the last columns are left out by `*`: those of SEARCH and CYCLE, within the query itself.
    pub hidden: usize,
    /// Why it cannot be read: it is a change without RETURNING, or not yet defined.
    pub refusal: Option<SqlError>,
    pub up: Ctes,
}

/// A plan and what its columns are called.
pub(super) struct Item {
    pub plan: Plan,
    pub scope: Scope,
}

/// What a FROM clause is bound with.
#[derive(Clone, Copy)]
pub(super) struct Surroundings<'n> {
    pub up: Option<&'n Names<'n>>,
    pub ctes: &'n Ctes,
    /// How rows will be locked. If they will, scans give their keys.
    pub locks: &'n [ast::LockClause],
    /// Rows must be told apart (`current`).
    pub identifies: bool,
}

impl Binder<'_> {
    pub(super) fn from(&self, tables: &[ast::TableWithJoins], around: Surroundings<'_>) -> Result<Item> {
        let mut left: Option<Item> = None;
        for table in tables {
            left = Some(self.comma_item(left, table, around)?);
        }
        Ok(left.unwrap_or_else(|| Item { plan: Plan::one_row(), scope: Scope::default() }))
    }

    fn comma_item(&self, left: Option<Item>, table: &ast::TableWithJoins, around: Surroundings<'_>) -> Result<Item> {
        let Some(left) = left else { return self.joins(self.plain_factor(&table.relation, around)?, table, around) };
        // A lateral item among the joins may look at everything before. The joins are built on top of that if they give the same
        // rows there: none of them keeps unmatched rows of its right side, or finds its columns by their names.
        let is_associative = |join: &ast::Join| {
            use ast::JoinConstraint::{None, On};
            matches!(join_kind(&join.join_operator), Ok((JoinKind::Inner | JoinKind::Left, On(_) | None)))
        };
        if has_lateral(table) && table.joins.iter().all(is_associative) {
            let first = self.join(left, &table.relation, JoinKind::Inner, &ast::JoinConstraint::None, around)?;
            return self.joins(first, table, around);
        }
        let (right, refers) = self.joins_beside(table, &left.scope, around)?;
        if !refers {
            return cross(left, right);
        }
        left.scope.check_aliases(&right.scope)?;
        let Item { plan, mut scope } = left;
        scope.append(right.scope, plan.width());
        let kind = ApplyKind::Join { left: false, on: None };
        Ok(Item { plan: Plan::Apply { input: Box::new(plan), subplan: Box::new(right.plan), kind }, scope })
    }

    /// Joined tables as one item, whose lateral parts may look at `left`. See [`Self::factor`] for the flag.
    fn joins_beside(
        &self,
        table: &ast::TableWithJoins,
        left: &Scope,
        around: Surroundings<'_>,
    ) -> Result<(Item, bool)> {
        if left.tables.is_empty() || !has_lateral(table) {
            return Ok((self.comma_item(None, table, around)?, false));
        }
        let beside = Names { scope: left, up: around.up };
        let mut item = self.comma_item(None, table, Surroundings { up: Some(&beside), ..around })?;
        let refers = item.plan.refers_to_outer(1);
        if !refers {
            lower_outer(&mut item.plan);
        }
        Ok((item, refers))
    }

    /// Joins the other items of `table` to its first one.
    fn joins(&self, first: Item, table: &ast::TableWithJoins, around: Surroundings<'_>) -> Result<Item> {
        table.joins.iter().try_fold(first, |item, join| {
            let (kind, constraint) = join_kind(&join.join_operator)?;
            self.join(item, &join.relation, kind, constraint, around)
        })
    }

    /// An item that sees nothing of its siblings.
    fn plain_factor(&self, factor: &TableFactor, around: Surroundings<'_>) -> Result<Item> {
        self.factor(factor, &Scope::default(), around).map(|(item, _)| item)
    }

    /// An item of FROM. With `true` its plan refers to the row of `left` as `Outer { depth: 1 }`.
    fn factor(&self, factor: &TableFactor, left: &Scope, around: Surroundings<'_>) -> Result<(Item, bool)> {
        match factor {
            TableFactor::Table { name, alias, args: None, sample: None, .. } => {
                Ok((self.named_table(name, alias.as_ref(), false, around)?, false))
            }
            TableFactor::Table { name, alias, args: None, sample: Some(sample), .. } => {
                let item = self.named_table(name, alias.as_ref(), true, around)?;
                Ok((super::sample::sampled(self, item, sample, around)?, false))
            }
            // `locus.verify_audit()`: a view that is written as a function because looking at it takes long.
            TableFactor::Table { name, alias, args: Some(args), .. }
                if args.args.is_empty() && is_view_function(name) =>
            {
                Ok((self.named_table(name, alias.as_ref(), false, around)?, false))
            }

            TableFactor::Table { name, alias, args: Some(args), with_ordinality, sample: None, .. } => {
                let call = function_syntax(name, &args.args);
                self.table_function(&calls_of(call)?, alias.as_ref(), *with_ordinality, left, around)
            }
            TableFactor::Function { name, args, alias, with_ordinality, .. } => {
                let call = function_syntax(name, args);
                self.table_function(&calls_of(call)?, alias.as_ref(), *with_ordinality, left, around)
            }
            TableFactor::UNNEST { alias, array_exprs, with_ordinality, .. } => {
                let call = |array| TableCall { call: super::table_function::unnest(array), columns: Vec::new() };
                let calls: Vec<TableCall> = array_exprs.iter().map(call).collect();
                self.table_function(&calls, alias.as_ref(), *with_ordinality, left, around)
            }
            TableFactor::Derived { lateral, subquery, alias, sample: None } => {
                self.derived(*lateral, subquery, alias.as_ref(), left, around)
            }
            TableFactor::NestedJoin { table_with_joins, alias } => {
                let (item, refers) = self.joins_beside(table_with_joins, left, around)?;
                match alias {
                    Some(alias) => Ok((aliased_join(item, alias)?, refers)),
                    None => Ok((item, refers)),
                }
            }
            _ => Err(SqlError::unsupported("this item of FROM").at(self.position(factor.span().start))),
        }
    }

    /// The columns of these names are read, on both sides of a join.
    fn uses_all(&self, scope: &Scope, names: &[String]) {
        let names = BTreeSet::from_iter(names);
        scope.columns.iter().filter(|column| names.contains(&column.name)).for_each(|column| self.uses(column.origin));
    }

    fn named_table(
        &self,
        name: &ast::ObjectName,
        alias: Option<&ast::TableAlias>,
        needs_key: bool,
        around: Surroundings<'_>,
    ) -> Result<Item> {
        let (schema, table) = qualified(name)?;
        let alias_name = alias.map(|alias| fold(&alias.name));
        if schema.is_none() {
            let mut cte = around.ctes.as_ref();
            while let Some(found) = cte {
                if found.name == table {
                    if let Some(refusal) = &found.refusal {
                        return Err(refusal.clone().at(self.position(name.span().start)));
                    }
                    let mut scope = Scope::of_columns(alias_name.as_deref().unwrap_or(&table), &found.columns);
                    scope.columns.iter_mut().rev().take(found.hidden).for_each(|column| column.hidden = true);
                    let types = found.columns.iter().map(|column| column.ty).collect();
                    let plan = Plan::CteScan { id: found.id, name: table, types };
                    return Ok(Item { plan, scope: aliased(scope, alias)? });
                }
                cte = found.up.as_ref();
            }
            if let Some(relation) = self.variables().and_then(|variables| variables.relation(&table)) {
                let mut item = self.relation_item(&relation, alias_name.as_deref(), false)?;
                item.scope.columns.iter_mut().for_each(|column| column.origin = None);
                return Ok(Item { scope: aliased(item.scope, alias)?, ..item });
            }
        }
        let relation = self.relation(name)?;
        self.need(&relation, Privileges::SELECT);
        if !around.locks.is_empty() {
            // Locking rows is a step to changing them.
            self.need(&relation, Privileges::UPDATE);
        }
        let has_only_key = relation.table().is_some_and(|table| table.primary().hidden_row_id);
        let with_key = needs_key || !around.locks.is_empty() || around.identifies && has_only_key;
        let mut item = match relation.view().is_some() || super::view::is_refreshing(&relation, alias_name.as_deref()) {
            true => self.view_item(&relation, alias_name.as_deref(), around.locks)?,
            false => self.relation_item(&relation, alias_name.as_deref(), with_key)?,
        };
        self.name_as_meant(&mut item.scope, schema.as_deref(), &table, alias.is_some());
        item.scope = aliased(item.scope, alias)?;
        Ok(item)
    }

    /// All columns of a relation.
    pub(super) fn relation_item(
        &self,
        relation: &std::sync::Arc<Relation>,
        alias: Option<&str>,
        with_key: bool,
    ) -> Result<Item> {
        match &relation.kind {
            RelationKind::Table(_) => {
                let mut scan = Scan::full(relation.clone(), alias.map(str::to_owned))?;
                scan.computed = self.computed(table_of(relation), &Scope::of_relation(relation, None, None))?;
                // A table that was empty has not told anything yet.
                scan.statistics = self.catalog.statistics(relation.id).filter(|statistics| statistics.rows >= 1.0);
                scan.with_key = with_key;
                scan.mark = with_key.then(|| self.new_mark());
                let key = scan.mark.map(|mark| (scan.columns.len(), mark));
                let scope = Scope::of_relation(relation, alias, key);
                Ok(Item { plan: Plan::Scan(Box::new(scan)), scope })
            }
            RelationKind::System { columns } => {
                let types = columns.iter().map(|column| column.ty).collect();
                let plan = Plan::System { relation: relation.clone(), types, hash_keys: None };
                Ok(Item { plan, scope: Scope::of_relation(relation, alias, None) })
            }
            RelationKind::View(_) => self.view_item(relation, alias, &[]),
            // As if it were a table of one row.
            RelationKind::Sequence(_) => self.relation_item(&system::sequence_relation(relation), alias, false),
        }
    }

    fn derived(
        &self,
        lateral: bool,
        query: &ast::Query,
        alias: Option<&ast::TableAlias>,
        left: &Scope,
        around: Surroundings<'_>,
    ) -> Result<(Item, bool)> {
        let name = alias.map(|alias| fold(&alias.name)).unwrap_or_default();
        let beside = Names { scope: left, up: around.up };
        let up = if lateral { Some(&beside) } else { around.up };
        let (mut plan, columns) = match locked_inside(query, &name, around.locks) {
            Some(query) => self.settled_query(&query, up, around.ctes)?,
            None => self.settled_query(query, up, around.ctes)?,
        };
        let scope = aliased(Scope::of_columns(&name, &columns), alias)?;
        let refers = lateral && plan.refers_to_outer(1);
        if lateral && !refers {
            lower_outer(&mut plan);
        }
        Ok((Item { plan, scope }, refers))
    }

    fn table_function(
        &self,
        calls: &[TableCall],
        alias: Option<&ast::TableAlias>,
        ordinality: bool,
        left: &Scope,
        around: Surroundings<'_>,
    ) -> Result<(Item, bool)> {
        let beside = Names { scope: left, up: around.up };
        let empty = Scope::default();
        let names = Names { scope: &empty, up: Some(&beside) };
        let mut expressions = ExprBinder::new(self, names, around.ctes.clone(), Clause::From);
        let mut functions = Vec::new();
        let mut columns = Vec::new();
        // The types that lists of columns name, by the places of those columns.
        let mut declared = Vec::new();
        let name =
            calls.first().map_or(Ok(String::new()), |first| qualified(&first.call.name).map(|(_, name)| name))?;
        for listed @ TableCall { call, .. } in calls {
            let list = listed.columns(alias, calls.len())?;
            let defined = defined_columns(self, list)?;
            declared.extend((columns.len()..).zip(list.iter().filter_map(|column| column.data_type.as_ref())));
            let sets = expressions.collected.sets.len();
            let expr = expressions.table_function(call, defined.as_ref())?;
            let mut function = match expressions.collected.sets.len() - sets {
                0 => SetFunction { types: vec![expr.ty()], call: expr, is_record: false },
                1 => expressions.collected.sets[sets].clone(),
                _ => return Err(SqlError::unsupported("a set-returning function as an argument")),
            };
            let lends_alias = alias.filter(|_| calls.len() == 1).map(|alias| fold(&alias.name));
            let name = qualified(&call.name)?.1;
            columns.append(&mut self.function_columns(&name, lends_alias, defined.as_ref(), &mut function)?);
            functions.push(function);
        }
        let mut calls: Vec<&mut Expr> = functions.iter_mut().map(|function| &mut function.call).collect();
        let input = expressions.collected.attach(Plan::one_row(), &mut calls)?;
        let skip = input.width();
        let is_value = !ordinality && matches!(&functions[..], [function] if !function.is_record);
        if ordinality {
            columns.push(OutputColumn {
                name: "ordinality".into(),
                ty: DataType::INT8,
                typmod: -1,
                origin: None,
                domain: None,
            });
        }
        let mut plan = Plan::ProjectSet { input: Box::new(input), functions, ordinality };
        if skip > 0 || !declared.is_empty() {
            let mut expressions = plan.columns().split_off(skip);
            for (at, ty) in declared {
                let sized =
                    cast::coerce(expressions[at].clone(), columns[at].ty, columns[at].typmod, CastContext::Assignment)?;
                expressions[at] = self.checked(self.data_type(ty)?.0, sized)?;
            }
            plan = Plan::Project { input: Box::new(plan), expressions };
        }
        let name = alias.map_or(name, |alias| fold(&alias.name));
        let mut scope = aliased(Scope::of_columns(&name, &columns), alias)?;
        scope.tables.iter_mut().for_each(|table| table.is_value = is_value);
        let refers = plan.refers_to_outer(1);
        if !refers {
            lower_outer(&mut plan);
        }
        Ok((Item { plan, scope }, refers))
    }

    fn join(
        &self,
        left: Item,
        right: &TableFactor,
        kind: JoinKind,
        constraint: &ast::JoinConstraint,
        around: Surroundings<'_>,
    ) -> Result<Item> {
        interrupt::check()?;
        let at = self.position(right.span().start);
        let (right, lateral) = self.factor(right, &left.scope, around)?;
        left.scope.check_aliases(&right.scope).map_err(|error| error.at(at))?;
        let left = if kind.keeps_right() { make_nullable(left) } else { left };
        let right = if kind.keeps_left() { make_nullable(right) } else { right };
        let shift = left.plan.width();
        let mut scope = left.scope.clone();
        let left_columns = scope.columns.len();
        scope.append(right.scope, shift);
        let mut subqueries = None;
        let on = match constraint {
            ast::JoinConstraint::None => None,
            ast::JoinConstraint::On(syntax) => {
                let names = Names { scope: &scope, up: around.up };
                let mut expressions = ExprBinder::new(self, names, around.ctes.clone(), Clause::JoinOn);
                let condition = expressions.condition(syntax)?;
                subqueries = (!expressions.collected.is_empty()).then_some(expressions.collected);
                Some(condition)
            }
            ast::JoinConstraint::Using(columns) => {
                let (columns, alias) = parse::using_list(columns);
                let names = columns.iter().map(|name| Ok(qualified(name)?.1)).collect::<Result<Vec<String>>>()?;
                self.uses_all(&scope, &names);
                let on = merge(&mut scope, left_columns, &names, kind)?;
                alias.iter().try_for_each(|alias| scope.name_merged(alias, names.len()))?;
                on
            }
            ast::JoinConstraint::Natural => {
                let names = natural_names(&scope, left_columns);
                self.uses_all(&scope, &names);
                merge(&mut scope, left_columns, &names, kind)?
            }
        };
        if lateral {
            if kind.keeps_right() {
                let message = "invalid reference to FROM-clause entry: the combining JOIN type must be INNER or LEFT for a LATERAL reference";
                return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message).at(at));
            }
            let left_join = kind == JoinKind::Left;
            if let (Some(collected), Some(on)) = (subqueries, &on) {
                let plan = apply_filtered(left.plan, right.plan, (left_join, true), on.clone(), collected)?;
                return Ok(Item { plan, scope });
            }
            let kind = ApplyKind::Join { left: left_join, on };
            let plan = Plan::Apply { input: Box::new(left.plan), subplan: Box::new(right.plan), kind };
            return Ok(Item { plan, scope });
        }
        let Some(mut collected) = subqueries else {
            let join = Join::new(kind, left.plan, right.plan, on);
            return Ok(Item { plan: Plan::Join(Box::new(join)), scope });
        };
        let mut on = match (kind, on) {
            // Evaluated on the joined row.
            (JoinKind::Inner, Some(on)) => on,
            (JoinKind::Left, Some(on)) => {
                let plan = apply_filtered(left.plan, right.plan, (true, false), on, collected)?;
                return Ok(Item { plan, scope });
            }
            (JoinKind::Right, Some(on)) => {
                return Ok(Item { plan: right_join(left.plan, right.plan, on, collected)?, scope });
            }
            (JoinKind::Full, Some(on)) => {
                return Ok(Item { plan: full_join(left.plan, right.plan, on, collected)?, scope });
            }
            _ => return Err(SqlError::internal("subqueries of a join without a condition")),
        };
        let join = Join::new(kind, left.plan, right.plan, None);
        let types = join.left.types().into_iter().chain(join.right.types());
        let expressions = types.enumerate().map(|(slot, ty)| Expr::Column { slot, ty }).collect();
        let input = collected.attach(Plan::Join(Box::new(join)), &mut [&mut on])?;
        let filtered = Plan::Filter { input: Box::new(input), predicate: on };
        Ok(Item { plan: Plan::Project { input: Box::new(filtered), expressions }, scope })
    }
}

/// A subquery of FROM with the locking clauses that reach it: they lock its tables.
pub(super) fn locked_inside(query: &ast::Query, alias: &str, locks: &[ast::LockClause]) -> Option<ast::Query> {
    let mut locked: Option<ast::Query> = None;
    for lock in locks {
        let (weak, of) = parse::strength(lock.of.as_ref());
        let named = |of: &ast::ObjectName| qualified(of).is_ok_and(|(schema, name)| schema.is_none() && name == alias);
        if of.as_ref().is_none_or(named) {
            let inner = ast::LockClause { of: parse::strength_marker(weak), ..lock.clone() };
            locked.get_or_insert_with(|| query.clone()).locks.push(inner);
        }
    }
    locked
}

pub(super) fn cross(left: Item, right: Item) -> Result<Item> {
    left.scope.check_aliases(&right.scope)?;
    let shift = left.plan.width();
    let mut scope = left.scope;
    scope.append(right.scope, shift);
    let join = Join::new(JoinKind::Inner, left.plan, right.plan, None);
    Ok(Item { plan: Plan::Join(Box::new(join)), scope })
}

/// Whether one of the items may look at what stands before it.
pub(super) fn has_lateral(table: &ast::TableWithJoins) -> bool {
    std::iter::once(&table.relation).chain(table.joins.iter().map(|join| &join.relation)).any(|factor| match factor {
        TableFactor::Derived { lateral, .. } => *lateral,
        TableFactor::Table { args, .. } => args.is_some(),
        TableFactor::Function { .. } | TableFactor::UNNEST { .. } => true,
        TableFactor::NestedJoin { table_with_joins, .. } => has_lateral(table_with_joins),
        _ => false,
    })
}

pub(super) fn join_kind(operator: &ast::JoinOperator) -> Result<(JoinKind, &ast::JoinConstraint)> {
    use ast::JoinOperator as J;
    let (kind, constraint) = match operator {
        J::CrossJoin(constraint) => return Ok((JoinKind::Inner, constraint)),
        J::Join(constraint) | J::Inner(constraint) => (JoinKind::Inner, constraint),
        J::Left(constraint) | J::LeftOuter(constraint) => (JoinKind::Left, constraint),
        J::Right(constraint) | J::RightOuter(constraint) => (JoinKind::Right, constraint),
        J::FullOuter(constraint) => (JoinKind::Full, constraint),
        _ => return Err(SqlError::unsupported("this kind of join")),
    };
    match constraint {
        ast::JoinConstraint::None => Err(SqlError::new(SqlState::SYNTAX_ERROR, "a JOIN needs ON or USING")),
        _ => Ok((kind, constraint)),
    }
}

pub(super) fn function_syntax(name: &ast::ObjectName, args: &[ast::FunctionArg]) -> ast::Function {
    ast::Function {
        name: name.clone(),
        uses_odbc_syntax: false,
        parameters: ast::FunctionArguments::None,
        args: ast::FunctionArguments::List(ast::FunctionArgumentList {
            duplicate_treatment: None,
            args: args.to_vec(),
            clauses: Vec::new(),
        }),
        within_group: Vec::new(),
        filter: None,
        null_treatment: None,
        over: None,
    }
}

/// Applies the column names of an alias.
pub(super) fn aliased(mut scope: Scope, alias: Option<&ast::TableAlias>) -> Result<Scope> {
    let Some(alias) = alias else { return Ok(scope) };
    if alias.columns.len() > scope.columns.len() {
        let message = format!(
            "table \"{}\" has {} columns available but {} columns specified",
            fold(&alias.name),
            scope.columns.len(),
            alias.columns.len()
        );
        return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message));
    }
    for (column, name) in scope.columns.iter_mut().zip(&alias.columns) {
        column.name = fold(&name.name);
    }
    Ok(scope)
}

/// A join with a name of its own: its visible columns become the columns of one table.
fn aliased_join(item: Item, alias: &ast::TableAlias) -> Result<Item> {
    let visible = item.scope.columns.into_iter().filter(|column| !column.hidden);
    let (mut columns, mut expressions) = (Vec::new(), Vec::new());
    for column in visible {
        let ty = column.expr.ty();
        columns.push(OutputColumn {
            name: column.name,
            ty,
            typmod: column.typmod,
            origin: column.origin,
            domain: column.domain,
        });
        expressions.push(column.expr);
    }
    let scope = aliased(Scope::of_columns(&fold(&alias.name), &columns), Some(alias))?;
    Ok(Item { plan: Plan::Project { input: Box::new(item.plan), expressions }, scope })
}

pub(super) fn is_view_function(name: &ast::ObjectName) -> bool {
    let known = |name: &str| system::relation(system::LOCUS, name).is_some();
    matches!(qualified(name), Ok((Some(schema), name)) if schema == system::LOCUS && known(&name))
}
