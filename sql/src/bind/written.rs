//! What INSERT, UPDATE and DELETE name: a table, a view with triggers INSTEAD OF, or simple views on top of either (PostgreSQL's
//! manual, CREATE VIEW, "Updatable Views").
//!
//! A change through simple views is a change of what lies beneath them. Their columns and conditions become expressions over its
//! row, and each view's owner must be allowed to change the next relation down.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::Privileges;
use base::IndexId;
use sqlparser::ast::{self, SetExpr, TableFactor};

use super::{
    Binder, collect,
    expr::{Clause, ExprBinder},
    from::aliased,
    scope::{Names, Scope, qualified},
    view::query_of,
};
use crate::{
    catalog::{CatalogView, Index, Relation, RelationKind, Table, View, publication::ReplicaIdentity},
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    parse::Event,
    plan::{Mark, Plan},
};

pub(super) struct Written {
    /// The table, or the view whose triggers take the rows.
    pub base: Arc<Relation>,
    /// `base` as a table, with the defaults that the views have for its columns.
    pub table: Arc<Relation>,
    /// Innermost first.
    layers: Vec<Layer>,
}

/// A simple view.
struct Layer {
    view: Arc<Relation>,
    beneath: Arc<Relation>,
    /// The names that its text sees.
    scope: Scope,
    selection: Option<ast::Expr>,
    /// Its columns over the row of the base.
    columns: Vec<Expr>,
    /// For each of them its position in `beneath`; `None` if it is computed.
    positions: Vec<Option<usize>>,
}

/// Returns, for each column of a relation, whether `event` can write it without a trigger. Fails if it cannot change the relation.
pub fn updatable_columns(relation: &Arc<Relation>, event: Event, catalog: &dyn CatalogView) -> Result<Vec<bool>> {
    let binder = Binder::new(catalog, "", Vec::new());
    let written = Written::without_triggers(&binder, relation, event)?;
    Ok((0..relation.columns().len())
        .map(|position| written.base.table().is_some() && written.position(&binder, position, event).is_ok())
        .collect())
}

impl Written {
    /// Finds out what a change of `relation` writes, and notes the privileges on whole relations that this takes.
    pub fn new(binder: &Binder<'_>, relation: &Arc<Relation>, event: Event) -> Result<Written> {
        binder.need(relation, privilege(event));
        let triggers = binder.catalog.triggers(relation.id);
        if triggers.iter().any(|trigger| trigger.is_instead_of(event)) {
            return Ok(Written { base: Arc::clone(relation), table: stand_in(relation), layers: Vec::new() });
        }
        Written::without_triggers(binder, relation, event)
    }

    fn without_triggers(binder: &Binder<'_>, relation: &Arc<Relation>, event: Event) -> Result<Written> {
        if relation.view().is_some() {
            return binder.in_view(relation, || Written::through(binder, relation, event));
        }
        binder.writable(relation, verb(event))?;
        must_be_identified(binder, relation, event)?;
        Ok(Written { base: Arc::clone(relation), table: Arc::clone(relation), layers: Vec::new() })
    }

    fn through(binder: &Binder<'_>, view: &Arc<Relation>, event: Event) -> Result<Written> {
        let refused = |which: &str| not_updatable(view, event, which);
        let query = query_of(view)?;
        let (select, name, alias) = simple_select(&query).map_err(refused)?;
        let beneath = binder.relation(name)?;
        if beneath.table().is_none() && beneath.view().is_none() {
            return Err(refused(NO_SINGLE_TABLE));
        }
        let mut written = Written::new(binder, &beneath, event)?;
        let mut scope = written.scope(alias.map(|alias| fold(&alias.name)).as_deref(), None);
        let (schema, table) = qualified(name)?;
        binder.name_as_meant(&mut scope, schema.as_deref(), &table, alias.is_some());
        let scope = aliased(scope, alias)?;
        let mut expressions = ExprBinder::new(binder, Names { scope: &scope, up: None }, None, Clause::Select);
        expressions.windows = &select.named_window;
        let mut items = expressions.select_items(&select.projection)?;
        items.truncate(view.columns().len());
        let collect::Collected { aggregates, windows, sets, .. } = expressions.collected;
        let found = [(aggregates.len(), "aggregate"), (windows.len(), "window"), (sets.len(), "set-returning")];
        if let Some((_, kind)) = found.iter().find(|(count, _)| *count > 0) {
            return Err(refused(&format!("that return {kind} functions")));
        }
        let (mut columns, mut positions) = (Vec::new(), Vec::new());
        for item in items {
            let origin = item.column.origin;
            positions.push(origin.and_then(|(_, id)| beneath.columns().iter().position(|column| column.id.0 == id)));
            super::build::check_copies(&item.expr, view.columns().len())?;
            columns.push(super::view::with_objects(collect::never_attached(super::build::settle(item.expr)?), view));
        }
        if event != Event::Delete && positions.iter().all(Option::is_none) {
            return Err(refused("that have no updatable columns"));
        }
        written.push(Layer {
            view: Arc::clone(view),
            beneath,
            scope,
            selection: select.selection.clone(),
            columns,
            positions,
        });
        Ok(written)
    }

    fn push(&mut self, layer: Layer) {
        for (column, expr) in layer.view.columns().iter().zip(&layer.columns) {
            if let (Some(default), Expr::Column { slot, .. }) = (&column.default, expr)
                && let RelationKind::Table(table) = &mut Arc::make_mut(&mut self.table).kind
                && let Some(column) = table.columns.get_mut(*slot)
            {
                column.default = Some(default.clone());
            }
        }
        self.layers.push(layer);
    }

    /// Returns the relation that the statement names.
    pub fn named(&self) -> &Arc<Relation> {
        self.layers.last().map_or(&self.base, |layer| &layer.view)
    }

    /// Returns the relation that the executor writes.
    pub fn target(&self) -> &Arc<Relation> {
        if self.base.table().is_some() { &self.base } else { &self.table }
    }

    /// Returns the names that the statement sees, over the row of the base.
    pub fn scope(&self, alias: Option<&str>, key: Option<(usize, Mark)>) -> Scope {
        let mut scope = Scope::of_relation(self.named(), alias, key);
        if let Some(layer) = self.layers.last() {
            scope.columns.iter_mut().zip(&layer.columns).for_each(|(column, expr)| column.expr = expr.clone());
        }
        scope
    }

    /// Returns the position in the base of a column that `event` writes, and notes the privileges that this takes.
    pub fn position(&self, binder: &Binder<'_>, mut position: usize, event: Event) -> Result<usize> {
        binder.need_column(self.named(), privilege(event), self.named().columns()[position].id);
        for Layer { view, beneath, positions, .. } in self.layers.iter().rev() {
            position = positions[position].ok_or_else(|| {
                let (verb, column) = (verb(event), &view.columns()[position].name);
                SqlError::new(
                    SqlState::FEATURE_NOT_SUPPORTED,
                    format!("cannot {verb} column \"{column}\" of view \"{}\"", view.name),
                )
                .detail("View columns that are not columns of their base relation are not updatable.")
            })?;
            binder.needs.borrow_mut().column(Some(view.id), beneath, privilege(event), beneath.columns()[position].id);
        }
        Ok(position)
    }

    /// Notes that a column of the base is read to find a conflict; `None`: an expression.
    pub fn reads(&self, binder: &Binder<'_>, position: Option<usize>) {
        let is_it = |expr: &Expr| matches!(expr, Expr::Column { slot, .. } if Some(*slot) == position);
        binder.need(self.named(), Privileges::SELECT);
        binder.uses(
            self.scope(None, None).columns.iter().find(|column| is_it(&column.expr)).and_then(|column| column.origin),
        );
    }

    /// Keeps those rows of the base that the views show.
    pub fn restrict(&self, binder: &Binder<'_>, mut plan: Plan) -> Result<Plan> {
        for layer in &self.layers {
            if let Some(predicate) = layer.condition(binder, &mut plan)? {
                plan = Plan::Filter { input: Box::new(plan), predicate };
            }
            plan = super::view::behind_barrier(plan, &layer.view);
        }
        Ok(plan)
    }

    /// Returns the views that must show a written row, and their conditions over `plan`, to which subqueries are attached.
    pub fn checks(&self, binder: &Binder<'_>, plan: &mut Plan) -> Result<Vec<(String, Expr)>> {
        let mut checks = Vec::new();
        for (at, layer) in self.layers.iter().enumerate() {
            let is_checked = layer.check_option().is_some()
                || self.layers[at..].iter().any(|above| above.check_option() == Some("cascaded"));
            if is_checked && let Some(condition) = layer.condition(binder, plan)? {
                checks.push((layer.view.name.clone(), condition));
            }
        }
        Ok(checks)
    }
}

impl Layer {
    fn check_option(&self) -> Option<&str> {
        self.view.view()?.options.get(View::CHECK_OPTION)
    }

    fn condition(&self, binder: &Binder<'_>, plan: &mut Plan) -> Result<Option<Expr>> {
        let Some(selection) = &self.selection else { return Ok(None) };
        let mut expressions = ExprBinder::new(binder, Names { scope: &self.scope, up: None }, None, Clause::Where);
        let mut condition = binder.in_view(&self.view, || expressions.condition(selection))?;
        for pending in &mut expressions.collected.subqueries {
            super::view::settle_objects(&mut pending.plan, &self.view);
        }
        *plan = expressions.collected.attach(std::mem::replace(plan, Plan::one_row()), &mut [&mut condition])?;
        Ok(Some(super::view::with_objects(condition, &self.view)))
    }
}

const NO_SINGLE_TABLE: &str = "that do not select from a single table or view";

/// Returns the SELECT of a simple view with its one relation, or else which kind of view it is.
fn simple_select(
    query: &ast::Query,
) -> std::result::Result<(&ast::Select, &ast::ObjectName, Option<&ast::TableAlias>), &'static str> {
    let select = match &*query.body {
        _ if query.with.is_some() => return Err("containing WITH"),
        _ if query.limit_clause.is_some() || query.fetch.is_some() => return Err("containing LIMIT or OFFSET"),
        SetExpr::Query(inner) => return simple_select(inner),
        SetExpr::Select(select) => select,
        SetExpr::SetOperation { .. } => return Err("containing UNION, INTERSECT, or EXCEPT"),
        _ => return Err(NO_SINGLE_TABLE),
    };
    match &select.from[..] {
        _ if select.distinct.is_some() => Err("containing DISTINCT"),
        _ if !matches!(&select.group_by, ast::GroupByExpr::Expressions(keys, _) if keys.is_empty()) => {
            Err("containing GROUP BY")
        }
        _ if select.having.is_some() => Err("containing HAVING"),
        [ast::TableWithJoins { relation: TableFactor::Table { sample: Some(_), .. }, .. }] => {
            Err("containing TABLESAMPLE")
        }
        [ast::TableWithJoins { relation: TableFactor::Table { name, alias, args: None, .. }, joins }]
            if joins.is_empty() =>
        {
            Ok((select, name, alias.as_ref()))
        }
        _ => Err(NO_SINGLE_TABLE),
    }
}

/// Returns a table with the columns of a view.
fn stand_in(view: &Relation) -> Arc<Relation> {
    let table = Table {
        columns: view.columns().to_vec(),
        next_column_id: 0,
        indexes: vec![Index::hidden(IndexId(0))],
        next_index_id: 0,
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        domains: BTreeMap::new(),
        details: Default::default(),
    };
    Arc::new(Relation { kind: RelationKind::Table(table), ..view.clone() })
}

fn privilege(event: Event) -> Privileges {
    match event {
        Event::Insert => Privileges::INSERT,
        Event::Update => Privileges::UPDATE,
        _ => Privileges::DELETE,
    }
}

fn verb(event: Event) -> &'static str {
    match event {
        Event::Insert => "insert into",
        Event::Update => "update",
        _ => "delete from",
    }
}

fn not_updatable(view: &Relation, event: Event, which: &str) -> SqlError {
    SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("cannot {} view \"{}\"", verb(event), view.name))
        .detail(format!("Views {which} are not automatically updatable."))
        .hint("Provide an INSTEAD OF trigger.")
}

/// Fails with 55000 where an update or a deletion is published, and nothing would tell its reader which row is meant.
fn must_be_identified(binder: &Binder<'_>, relation: &Relation, event: Event) -> Result<()> {
    if !relation.table().is_some_and(|table| matches!(ReplicaIdentity::of(table), ReplicaIdentity::Nothing)) {
        return Ok(());
    }
    let (changes, changing) = match (event, binder.catalog.published(relation)) {
        (Event::Update, published) if published.update => ("updates", "updating"),
        (Event::Delete, published) if published.delete => ("deletes", "deleting from"),
        _ => return Ok(()),
    };
    let (verb, name) = (verb(event), &relation.name);
    let message =
        format!("cannot {verb} table \"{name}\" because it does not have a replica identity and publishes {changes}");
    Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint(format!("To enable {changing} the table, set REPLICA IDENTITY using ALTER TABLE.")))
}
