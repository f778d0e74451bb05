//! Views: their texts, bound in the name of their owners.
//!
//! What a name in such a text means was settled when the view was made ([`Meanings`]). The reader's search path has no say in
//! it; relations and columns that were renamed since are found under their names of then, and columns that were added are not
//! there.

use std::sync::Arc;

use base::TableId;
use sqlparser::ast;

use super::{Binder, from::Item, scope::Scope};
use crate::{
    access::Needs,
    catalog::{
        CatalogView, ColumnId, Relation, RelationKind, View,
        descriptor::{Meanings, NamedRelation},
    },
    error::{Result, SqlError, SqlState},
    expr::Expr,
    parse,
    plan::{Plan, Statement, Tree},
    types::convert::CastContext,
    types::{DataType, Value},
};

/// The alias under which a materialized view is read as its query, and written as a table. No client can send a text with this
/// character.
const REFRESHING: &str = "\0";

/// Returns the statement that adds the rows of its query to the materialized view `name`.
pub fn refill_text(name: &str) -> String {
    format!("INSERT INTO {name} AS \"{REFRESHING}\" SELECT * FROM {name} AS \"{REFRESHING}\"")
}

pub(super) fn is_refreshing(relation: &Relation, alias: Option<&str>) -> bool {
    relation.materialized().is_some() && alias == Some(REFRESHING)
}

/// Returns the relation as an INSERT under this alias writes it.
pub(super) fn as_written(mut relation: Arc<Relation>, alias: Option<&str>) -> Arc<Relation> {
    if is_refreshing(&relation, alias)
        && let RelationKind::Table(table) = &mut Arc::make_mut(&mut relation).kind
    {
        table.details.materialized = None;
        // It takes what its query gives, also the NULLs of an outer join.
        table.domains.clear();
    }
    relation
}

/// A relation that a statement has named, as it was written.
#[derive(Clone, Debug)]
pub struct Mention {
    pub schema: Option<String>,
    pub name: String,
    pub relation: Arc<Relation>,
    pub at: sqlparser::tokenizer::Location,
}

impl Binder<'_> {
    /// All rows of a view. `locks` are those of the query that reads it.
    pub(super) fn view_item(
        &self,
        relation: &Arc<Relation>,
        alias: Option<&str>,
        locks: &[ast::LockClause],
    ) -> Result<Item> {
        if self.is_definition.get() {
            let types = relation.columns().iter().map(|column| column.ty).collect();
            let plan = Plan::Values { rows: Vec::new(), types };
            return Ok(Item { plan, scope: Scope::of_relation(relation, alias, None) });
        }
        let query = query_of(relation)?;
        let query = super::from::locked_inside(&query, alias.unwrap_or(&relation.name), locks).unwrap_or(query);
        let (mut plan, columns) = self.in_view(relation, || self.settled_query(&query, None, &None))?;
        if columns.len() < relation.columns().len() {
            return Err(SqlError::internal(format!("view {} has lost columns", relation.name)));
        }
        // The columns keep their types where a later version has come to infer others.
        for (index, (now, kept)) in columns.iter().zip(relation.columns()).enumerate() {
            if now.ty != kept.ty && crate::expr::cast::can_cast(now.ty, kept.ty, CastContext::Assignment) {
                plan = super::columns::coerce_column(plan, index, kept.ty, -1, CastContext::Assignment)?;
            }
        }
        settle_objects(&mut plan, relation);
        Ok(Item { plan: behind_barrier(plan, relation), scope: Scope::of_relation(relation, alias, None) })
    }

    /// Binds a part of a view's text.
    pub(super) fn in_view<T>(&self, view: &Arc<Relation>, bind: impl FnOnce() -> Result<T>) -> Result<T> {
        let before = self.view.replace(Some(Arc::clone(view)));
        let bound = self.expansions.expand(bind);
        self.view.replace(before);
        bound
    }

    /// What the view that is being bound means by this name.
    pub(super) fn meant(&self, view: &Relation, schema: Option<&str>, name: &str) -> Result<Arc<Relation>> {
        let found = meaning(view, schema, name).and_then(|meant| self.catalog.relation_by_id(meant.id));
        found.ok_or_else(|| {
            let message = format!("view \"{}\" does not know what \"{name}\" means", view.name);
            SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .hint("It was made by an earlier version. Use CREATE OR REPLACE VIEW.")
        })
    }

    /// Cuts a list of all fields of a type to those that the view, if one is being bound, has known.
    pub(super) fn keep_known_fields<T>(&self, ty: DataType, fields: &mut Vec<T>) {
        match &*self.view.borrow() {
            Some(view) => fields
                .truncate(view.query().and_then(|(_, known)| known.widths.get(&ty).copied()).unwrap_or(usize::MAX)),
            None => self.widths.borrow_mut().extend(ty.is_composite().then_some((ty, fields.len()))),
        }
    }

    /// Gives a relation in a view's FROM the names that the view's text knows.
    pub(super) fn name_as_meant(&self, scope: &mut Scope, schema: Option<&str>, name: &str, aliased: bool) {
        let view = self.view.borrow();
        let Some(meant) = view.as_ref().and_then(|view| meaning(view, schema, name)) else { return };
        let Some(relation) = scope.tables[0].relation.clone() else { return };
        if !aliased {
            scope.tables[0].alias = name.to_owned();
        }
        for (column, now) in scope.columns.iter_mut().zip(relation.columns()) {
            match meant.columns.iter().find(|(id, _)| *id == now.id) {
                Some((_, then)) => column.name.clone_from(then),
                // Added later.
                None => (column.name, column.hidden) = (String::new(), true),
            }
        }
    }
}

fn meaning<'v>(view: &'v Relation, schema: Option<&str>, name: &str) -> Option<&'v NamedRelation> {
    let Meanings { relations, .. } = view.query()?.1;
    relations.iter().find(|known| known.schema.as_deref() == schema && known.name == name)
}

/// What a new view is to remember of the relations that its text names.
pub fn named_relations(mentions: Vec<Mention>) -> Vec<NamedRelation> {
    let mut named: Vec<NamedRelation> = Vec::new();
    for Mention { schema, name, relation, .. } in mentions {
        if named.iter().all(|known| (&known.schema, &known.name) != (&schema, &name)) {
            let columns = relation.columns().iter().map(|column| (column.id, column.name.clone())).collect();
            named.push(NamedRelation { schema, name, id: relation.id, columns });
        }
    }
    named
}

/// Lists [`Expr::unread_literals`] for all expressions of a statement.
pub fn unread_literals(statement: &mut Statement) -> Vec<(DataType, String)> {
    let mut found = Vec::new();
    super::statement_exprs(statement, &mut |expr| found.extend(expr.unread_literals()));
    found
}

pub(super) fn query_of(view: &Relation) -> Result<ast::Query> {
    if let Some(parsed) = parse::parse(view.query().map_or("", |(query, _)| query))?.pop()
        && let parse::Body::Sql(statement) = parsed.body
        && let ast::Statement::Query(query) = *statement
    {
        return Ok(*query);
    }
    Err(SqlError::internal(format!("view {} has no query", view.name)))
}

/// No condition moves below a LIMIT, so none of the reader's sees a row that a view with a security barrier hides.
pub(super) fn behind_barrier(plan: Plan, view: &Relation) -> Plan {
    match view.view().is_some_and(|view| view.is_on(View::SECURITY_BARRIER)) {
        true => Plan::Limit { input: Box::new(plan), limit: None, offset: None, ties: Vec::new() },
        false => plan,
    }
}

pub(super) fn settle_objects(plan: &mut Plan, view: &Relation) {
    plan.for_each_expr_mut(0, &mut |expr, _| *expr = with_objects(std::mem::replace(expr, Expr::boolean(false)), view));
}

/// Replaces the literals that name objects by what they meant to the view.
pub(super) fn with_objects(expr: Expr, view: &Relation) -> Expr {
    let Some(objects) = view.query().map(|(_, meanings)| &meanings.objects).filter(|objects| !objects.is_empty())
    else {
        return expr;
    };
    expr.transform(&mut |part| {
        let known = part
            .unread_literal()
            .and_then(|(ty, text)| objects.iter().find(|object| object.ty == ty && object.name == text));
        known.map_or(part, |object| Expr::constant(Value::Oid(object.oid), object.ty))
    })
}

/// Returns the OIDs of the primary keys that the GROUP BY clauses of a view rely on.
pub fn grouping_keys(view: &Arc<Relation>, catalog: &dyn CatalogView) -> Vec<u32> {
    let mut keys = needs_of(view, catalog).map_or(Vec::new(), |needs| needs.keys);
    keys.dedup();
    keys
}

/// Returns the columns that the query of a view reads, each with its relation.
pub fn columns_read(view: &Arc<Relation>, catalog: &dyn CatalogView) -> Result<Vec<(TableId, ColumnId)>> {
    Ok(needs_of(view, catalog)?.read_by(view.id).collect())
}

/// Binds the query of a view, without looking into other views.
fn needs_of(view: &Arc<Relation>, catalog: &dyn CatalogView) -> Result<Needs> {
    let binder = Binder::new(catalog, "", Vec::new());
    binder.is_definition.set(true);
    binder.in_view(view, || binder.settled_query(&query_of(view)?, None, &None))?;
    Ok(binder.needs.take())
}
