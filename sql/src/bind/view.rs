//! Views: their texts, bound in the name of their owners.
//!
//! What a name in such a text means was settled when the view was made ([`Meanings`]). The reader's search path has no say in
//! it; relations and columns that were renamed since are found under their names of then, and columns that were added are not
//! there.

use std::sync::Arc;

use sqlparser::ast;

use super::{Binder, from::Item, scope::Scope};
use crate::{
    catalog::{
        Relation, View,
        descriptor::{Meanings, NamedObject, NamedRelation},
    },
    error::{Result, SqlError, SqlState},
    expr::Expr,
    parse,
    plan::{Plan, Statement},
    types::{DataType, Value},
};

/// A relation that a statement has named, as it was written.
#[derive(Clone, Debug)]
pub struct Mention {
    pub schema: Option<String>,
    pub name: String,
    pub relation: Arc<Relation>,
}

impl Binder<'_> {
    /// All rows of a view.
    pub(super) fn view_item(&self, relation: &Arc<Relation>, view: &View, alias: Option<&str>) -> Result<Item> {
        if self.is_definition.get() {
            let types = view.columns.iter().map(|column| column.ty).collect();
            let plan = Plan::Values { rows: Vec::new(), types };
            return Ok(Item { plan, scope: Scope::of_relation(relation, alias, None) });
        }
        let parsed = parse::parse(&view.query)?;
        let [parse::Parsed { body: parse::Body::Sql(statement), .. }] = &parsed[..] else {
            return Err(SqlError::internal(format!("view {} has no query", relation.name)));
        };
        let ast::Statement::Query(query) = &**statement else {
            return Err(SqlError::internal(format!("view {} is not a query", relation.name)));
        };
        let before = self.view.replace(Some(Arc::clone(relation)));
        let bound = self.expansions.expand(|| self.settled_query(query, None, &None));
        self.view.replace(before);
        let (mut plan, columns) = bound?;
        if columns.len() < view.columns.len() {
            return Err(SqlError::internal(format!("view {} has lost columns", relation.name)));
        }
        settle_objects(&mut plan, &view.meanings.objects);
        if view.is_on(View::SECURITY_BARRIER) {
            // No condition moves below a LIMIT, so none of the reader's sees a row that the view hides.
            plan = Plan::Limit { input: Box::new(plan), limit: None, offset: None };
        }
        Ok(Item { plan, scope: Scope::of_relation(relation, alias, None) })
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
    let Meanings { relations, .. } = &view.view()?.meanings;
    relations.iter().find(|known| known.schema.as_deref() == schema && known.name == name)
}

/// What a new view is to remember of the relations that its text names.
pub fn named_relations(mentions: Vec<Mention>) -> Vec<NamedRelation> {
    let mut named: Vec<NamedRelation> = Vec::new();
    for Mention { schema, name, relation } in mentions {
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

fn settle_objects(plan: &mut Plan, objects: &[NamedObject]) {
    if objects.is_empty() {
        return;
    }
    let settle = |expr: Expr| {
        let known = expr
            .unread_literal()
            .and_then(|(ty, text)| objects.iter().find(|object| object.ty == ty && object.name == text));
        match known {
            Some(object) => Expr::constant(Value::Oid(object.oid), object.ty),
            None => expr,
        }
    };
    plan.for_each_expr_mut(0, &mut |expr, _| {
        let taken = std::mem::replace(expr, Expr::boolean(false));
        *expr = taken.transform(&mut |part| settle(part));
    });
}
