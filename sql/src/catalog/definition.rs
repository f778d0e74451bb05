//! The text of a view as it is shown: with the names of today, so that whoever runs it gets the same view again.

use std::{collections::BTreeSet, ops::ControlFlow};

use sqlparser::ast::{self, TableFactor};

use super::{
    Relation, SessionCatalog,
    descriptor::{Meanings, NamedRelation},
    snapshot::{Named, Snapshot},
};
use crate::{
    names::{fold, object_name, quote_identifier},
    parse::{
        self, Body,
        walk::{WalkerMut, walk_mut},
    },
    types::user::with_names,
};

/// As it was written, where that still means the same to whoever looks.
pub fn view_definition(catalog: &SessionCatalog, query: &str, meanings: &Meanings) -> String {
    let renamed = meanings.relations.iter().any(|named| {
        let relation = catalog.snapshot.get(named.id);
        relation.is_some_and(|relation| !is_found(catalog, named) || !has_its_columns(relation, named))
    });
    let rewritten = renamed.then(|| parse_query(query)).flatten().map(|mut query| {
        let mut renaming = Renaming { snapshot: &catalog.snapshot, meanings, queries: BTreeSet::new() };
        let _ = walk_mut(&mut query, &mut renaming);
        query.to_string()
    });
    crate::parse::respelled(&with_names(&rewritten.unwrap_or_else(|| query.to_owned()), catalog))
}

/// Whether the name as it was written leads there.
fn is_found(catalog: &SessionCatalog, named: &NamedRelation) -> bool {
    catalog.named(named.schema.as_deref(), &named.name) == Some(Named::Relation(named.id))
}

fn has_its_columns(relation: &Relation, named: &NamedRelation) -> bool {
    let now = relation.columns().iter().map(|column| (column.id, &column.name));
    now.eq(named.columns.iter().map(|(id, name)| (*id, name)))
}

struct Renaming<'a> {
    snapshot: &'a Snapshot,
    meanings: &'a Meanings,
    /// The names of WITH: they are no relations.
    queries: BTreeSet<String>,
}

impl WalkerMut for Renaming<'_> {
    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        let named = query.with.iter().flat_map(|with| &with.cte_tables);
        self.queries.extend(named.map(|query| fold(&query.alias.name)));
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, alias, args: None, .. } = factor
            && let Ok((schema, table)) = object_name(name)
            && !(schema.is_none() && self.queries.contains(&table))
            && let Some(named) =
                self.meanings.relations.iter().find(|named| (&named.schema, &named.name) == (&schema, &table))
            && let Some(relation) = self.snapshot.get(named.id)
            && let Some(mut today) = today(relation, named)
        {
            if let (Some(alias), TableFactor::Table { alias: place, .. } | TableFactor::Derived { alias: place, .. }) =
                (alias.take(), &mut today)
            {
                *place = Some(alias);
            }
            *factor = today;
        }
        ControlFlow::Continue(())
    }
}

/// The relation as an item of FROM, with the names that the view gives it and its columns.
fn today(relation: &Relation, named: &NamedRelation) -> Option<TableFactor> {
    let place = format!("{}.{}", quote_identifier(&relation.schema), quote_identifier(&relation.name));
    let alias =
        if relation.name == named.name { String::new() } else { format!(" AS {}", quote_identifier(&named.name)) };
    let text = if has_its_columns(relation, named) {
        format!("SELECT * FROM {place}{alias}")
    } else {
        let column = |(id, then): &(_, String)| {
            let now = relation.columns().iter().find(|column| column.id == *id)?;
            let then = if now.name == *then { String::new() } else { format!(" AS {}", quote_identifier(then)) };
            Some(format!("{}{then}", quote_identifier(&now.name)))
        };
        let columns: Vec<String> = named.columns.iter().filter_map(column).collect();
        format!("SELECT * FROM (SELECT {} FROM {place}) AS {}", columns.join(", "), quote_identifier(&named.name))
    };
    match *parse_query(&text)?.body {
        ast::SetExpr::Select(select) => select.from.into_iter().next().map(|table| table.relation),
        _ => None,
    }
}

fn parse_query(text: &str) -> Option<ast::Query> {
    match parse::parse(text).ok()?.into_iter().next()?.body {
        Body::Sql(syntax) => match *syntax {
            ast::Statement::Query(query) => Some(*query),
            _ => None,
        },
        _ => None,
    }
}
