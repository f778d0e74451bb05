//! The names that tables and their columns are shown by. A view's text has those of the day when it was made, and leaves it to the
//! binder which table a column is of. What is shown has those of today, and each table has a name that hides no other.

use std::{collections::BTreeSet, ops::ControlFlow};

use sqlparser::ast::{self, TableFactor};

use crate::{
    bind::scope::{Names, Scope, ScopeColumn, ScopeTable},
    names::{NAME_BYTES_MAX, fold, quote_identifier},
    parse::walk::{WalkerMut, walk_mut},
};

/// The tables of the query that is being printed and of all around it, outermost first.
#[derive(Default)]
pub(super) struct Aliases(pub Vec<Alias>);

#[derive(Clone)]
pub(super) struct Alias {
    /// How many queries the table's own can see around itself.
    height: usize,
    /// The schema and the name in the text.
    pub known_as: (Option<String>, String),
    pub name: String,
    pub columns: Vec<String>,
    /// The columns have these names only if they are listed behind the alias.
    pub needs_list: bool,
}

impl Aliases {
    /// Names the tables of a FROM clause, whose scope is the innermost of `names`.
    pub fn declare(&mut self, from: &[ast::TableWithJoins], names: Names<'_>) {
        let scope = names.scope;
        // USING needs the same name on both sides, whatever they have been renamed to.
        let merged = scope.columns.iter().filter(|column| column.table.is_none()).map(|column| &*column.name);
        let (merged, factors) = (merged.collect::<BTreeSet<&str>>(), factors(from));
        for (at, table) in scope.tables.iter().enumerate() {
            let written =
                factors.iter().filter_map(|factor| alias_of(factor)).find(|alias| fold(&alias.name) == table.alias);
            let listed = written.map_or(0, |alias| alias.columns.len());
            let known = Vec::from_iter(columns_of(scope, at).map(|column| &*column.name));
            let own: Vec<&str> = match &table.relation {
                Some(relation) => relation.columns().iter().map(|column| &*column.name).collect(),
                None => known.clone(),
            };
            let mut columns: Vec<String> = Vec::new();
            let mut taken = BTreeSet::new();
            for (position, (known, own)) in known.iter().zip(&own).enumerate() {
                let is_merged = merged.contains(known);
                let wanted = if position < listed || is_merged { known } else { own };
                let name = unique(wanted, |name| taken.contains(name) || merged.contains(name) && name != *known);
                taken.insert(name.clone());
                columns.push(name);
            }
            let today = table.relation.as_ref().filter(|_| table.schema.is_some()).map(|relation| &relation.name);
            let name = unique(today.unwrap_or(&table.alias), |name| self.0.iter().any(|other| other.name == name));
            let needs_list = columns != own || listed > 0 && table.relation.is_none();
            let known_as = (table.schema.clone(), table.alias.clone());
            self.0.push(Alias { height: height(names), known_as, name, columns, needs_list });
        }
    }

    /// Returns the names of a table in the innermost scope of `names`, if it was declared.
    pub fn of(&self, table: &ScopeTable, names: Names<'_>) -> Option<&Alias> {
        self.find(table.schema.as_deref(), &table.alias, names)
    }

    /// As [`Aliases::of`], by the schema and the name in the text.
    pub fn find(&self, schema: Option<&str>, name: &str, names: Names<'_>) -> Option<&Alias> {
        // A subquery of FROM has the height of the query around it, and comes later.
        let mut level = self.0.iter().rev().filter(|alias| alias.height == height(names));
        level.find(|alias| (alias.known_as.0.as_deref(), &*alias.known_as.1) == (schema, name))
    }

    /// Whether a table further in than the innermost scope of `names` has a column that is shown by this name.
    pub fn is_hidden(&self, column: &str, names: Names<'_>) -> bool {
        self.0.iter().any(|alias| alias.height > height(names) && alias.columns.iter().any(|name| name == column))
    }
}

impl Alias {
    /// Returns `name` or `name(column, …)`.
    pub fn text(&self) -> String {
        let columns = Vec::from_iter(self.columns.iter().map(|column| quote_identifier(column)));
        let list =
            if self.needs_list && !columns.is_empty() { format!("({})", columns.join(", ")) } else { String::new() };
        quote_identifier(&self.name) + &list
    }
}

fn height(names: Names<'_>) -> usize {
    std::iter::successors(names.up, |names| names.up).count()
}

pub(super) fn columns_of(scope: &Scope, table: usize) -> impl Iterator<Item = &ScopeColumn> {
    scope.columns.iter().filter(move |column| column.table == Some(table))
}

/// Returns `name`, or else the first of `name_1`, `name_2` … that is not taken.
pub(super) fn unique(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let (mut candidate, mut number) = (name.to_owned(), 0_usize);
    while is_taken(&candidate) {
        number += 1;
        let suffix = format!("_{number}");
        let room = (0..=name.len().min(NAME_BYTES_MAX - suffix.len())).rfind(|at| name.is_char_boundary(*at));
        candidate = format!("{}{suffix}", &name[..room.unwrap_or(0)]);
    }
    candidate
}

/// Returns the items of a FROM clause that can be named in its query.
pub(super) fn factors(from: &[ast::TableWithJoins]) -> Vec<&TableFactor> {
    let written = from
        .iter()
        .flat_map(|table| std::iter::once(&table.relation).chain(table.joins.iter().map(|join| &join.relation)));
    written
        .flat_map(|factor| match factor {
            TableFactor::NestedJoin { table_with_joins, alias: None } => {
                factors(std::slice::from_ref(table_with_joins))
            }
            other => vec![other],
        })
        .collect()
}

pub(super) fn alias_of(factor: &TableFactor) -> Option<&ast::TableAlias> {
    match factor {
        TableFactor::Table { alias, .. }
        | TableFactor::Derived { alias, .. }
        | TableFactor::Function { alias, .. }
        | TableFactor::UNNEST { alias, .. }
        | TableFactor::NestedJoin { alias, .. } => alias.as_ref(),
        _ => None,
    }
}

/// Gives each subquery of FROM an alias. PostgreSQL 15 asks for one, and its columns are shown with it.
pub(super) fn name_subqueries(tree: &mut impl ast::VisitMut) {
    struct Unnamed(usize);

    impl WalkerMut for Unnamed {
        fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
            if let TableFactor::Derived { alias: alias @ None, .. } = factor {
                self.0 += 1;
                let name = ast::Ident::new(format!("unnamed_subquery_{}", self.0));
                *alias = Some(ast::TableAlias { explicit: false, name, columns: Vec::new(), at: None });
            }
            ControlFlow::Continue(())
        }
    }

    let _ = walk_mut(tree, &mut Unnamed(0));
}
