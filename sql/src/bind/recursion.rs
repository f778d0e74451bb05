//! `WITH RECURSIVE`: each of its queries is in sight of all of them, also of those that are written before it.

use std::{collections::BTreeSet, ops::ControlFlow, rc::Rc};

use sqlparser::ast;

use super::from::{CteEnv, Ctes};
use crate::{
    error::{SqlError, SqlState},
    names::fold,
    parse::walk,
};

/// Returns the queries of a WITH, each behind those that it reads. With RECURSIVE their names hide tables and outer queries in `ctes`
/// from now on, and are refused (42P19) until they are defined.
pub(super) fn in_order<'w>(with: &'w ast::With, ctes: &mut Ctes) -> Vec<&'w ast::Cte> {
    if !with.recursive {
        return with.cte_tables.iter().collect();
    }
    let mut waiting: Vec<_> =
        with.cte_tables.iter().map(|cte| (fold(&cte.alias.name), named(&*cte.query), cte)).collect();
    let mut undefined = BTreeSet::new();
    for (name, ..) in &waiting {
        let message = format!("recursive reference to query \"{name}\" must appear only behind its own UNION");
        let refusal = Some(SqlError::new(SqlState("42P19"), message));
        *ctes = Some(Rc::new(CteEnv {
            name: name.clone(),
            id: 0,
            columns: Vec::new(),
            hidden: 0,
            refusal,
            up: ctes.take(),
        }));
        undefined.insert(name.clone());
    }
    let mut order = Vec::new();
    while !waiting.is_empty() {
        let is_ready =
            |name: &String, read: &BTreeSet<String>| read.intersection(&undefined).all(|other| other == name);
        // What looks like a circle may be none: a name may be that of something nearer.
        let (name, _, cte) =
            waiting.remove(waiting.iter().position(|(name, read, _)| is_ready(name, read)).unwrap_or(0));
        undefined.remove(&name);
        order.push(cte);
    }
    order
}

/// Returns the names without a schema by which a query reads relations, whatever they mean.
pub(super) fn named(query: &impl ast::Visit) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let _ = walk::relations(query, |relation| {
        if let [ast::ObjectNamePart::Identifier(ident)] = &relation.0[..] {
            names.insert(fold(ident));
        }
        ControlFlow::<()>::Continue(())
    });
    names
}

/// Returns what is within parentheses that have no clauses around them.
pub(super) fn without_parentheses(mut query: &ast::Query) -> &ast::Query {
    while let ast::Query { body, with: None, order_by: None, limit_clause: None, fetch: None, locks, .. } = query
        && let (ast::SetExpr::Query(inner), []) = (&**body, &locks[..])
    {
        query = inner;
    }
    query
}
