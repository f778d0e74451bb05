//! INSERT, UPDATE and DELETE in the body of a routine.

use std::sync::Arc;

use sqlparser::ast::{self, Expr as Syntax, SetExpr, Statement, TableFactor, TableWithJoins};

use super::{
    Text,
    expr::ExprPrinter,
    query::{QueryPrinter, SelectList},
};
use crate::{
    bind::scope::{Names, Scope, name_parts},
    catalog::{Column, Relation},
    names::{fold, quote_identifier},
};

impl QueryPrinter<'_> {
    pub fn statement(&mut self, statement: &Statement) -> Option<()> {
        self.out.aliases.0.clear();
        if let Statement::Query(query) = statement {
            return self.query(query, None);
        }
        self.out.indent += Text::STEP;
        let (scope, returning) = match statement {
            Statement::Insert(insert) => (self.insert(insert)?, &insert.returning),
            Statement::Update(update) => (self.update(update)?, &update.returning),
            Statement::Delete(delete) => (self.delete(delete)?, &delete.returning),
            _ => return None,
        };
        if let Some(items) = returning {
            let mut printer = self.printer(&scope);
            let list = SelectList::new(&mut printer, items)?;
            let outputs = Vec::from_iter(list.items.iter().map(|(item, _)| (item.column.name.clone(), item.column.ty)));
            printer.out.line(-7, " RETURNING");
            list.print(&mut printer, &outputs, false)?;
        }
        self.out.indent -= Text::STEP;
        Some(())
    }

    fn insert(&mut self, insert: &ast::Insert) -> Option<Scope> {
        let (ast::TableObject::TableName(name), None) = (&insert.table, &insert.table_alias) else { return None };
        let relation = self.binder.relation(name).ok()?;
        self.out.push(" INSERT INTO ");
        self.table(name, None)?;
        match &insert.source {
            None => self.out.push(" DEFAULT VALUES"),
            Some(source) => self.inserted(&relation, insert, source)?,
        }
        match &insert.on {
            None => {}
            Some(ast::OnInsert::OnConflict(conflict)) => self.on_conflict(&relation, conflict)?,
            Some(_) => return None,
        }
        Some(Scope::of_relation(&relation, None, None))
    }

    /// Prints the columns of an INSERT and their values.
    fn inserted(&mut self, relation: &Relation, insert: &ast::Insert, source: &ast::Query) -> Option<()> {
        let is_plain = source.with.is_none() && source.order_by.is_none() && source.limit_clause.is_none();
        let rows = match &*source.body {
            SetExpr::Values(values) if is_plain => &values.rows[..],
            _ => &[],
        };
        let width = match rows.first() {
            Some(row) => row.content.len(),
            None => self.binder.settled_query(source, None, &None).ok()?.1.len(),
        };
        let columns: Vec<&Column> = match &insert.columns[..] {
            [] => relation.columns().iter().take(width).collect(),
            names => names.iter().map(|name| column_named(relation, name)).collect::<Option<_>>()?,
        };
        let list = Vec::from_iter(columns.iter().map(|column| quote_identifier(&column.name)));
        self.out.push(&format!(" ({}) ", list.join(", ")));
        // These are the forms in which `parse::rescue` passes the clause on.
        self.out.push(if insert.overwrite { "OVERRIDING SYSTEM VALUE " } else { "" });
        self.out.push(if insert.has_table_keyword { "OVERRIDING USER VALUE " } else { "" });
        let comma = match rows {
            [] => return self.query(source, None),
            [_] => ", ",
            _ => ",",
        };
        if rows.len() == 1 {
            self.out.line(-6, "");
        }
        let scope = Scope::default();
        let mut printer = self.printer(&scope);
        for (position, row) in rows.iter().enumerate() {
            printer.word(if position == 0 { "VALUES " } else { ", " })?;
            for (at, (value, column)) in row.content.iter().zip(&columns).enumerate() {
                printer.word(if at == 0 { "(" } else { comma })?;
                assigned(&mut printer, value, column)?;
            }
            printer.word(")")?;
        }
        Some(())
    }

    fn on_conflict(&mut self, relation: &Arc<Relation>, conflict: &ast::OnConflict) -> Option<()> {
        self.out.push(" ON CONFLICT");
        match &conflict.conflict_target {
            None => {}
            Some(ast::ConflictTarget::Columns(names)) => {
                let column = |name| relation.columns().iter().find(|column| column.name == fold(name));
                let names = names.iter().map(|name| Some(quote_identifier(&column(name)?.name)));
                self.out.push(&format!("({})", names.collect::<Option<Vec<_>>>()?.join(", ")));
            }
            Some(ast::ConflictTarget::OnConstraint(_)) => return None,
        }
        let ast::OnConflictAction::DoUpdate(update) = &conflict.action else {
            self.out.push(" DO NOTHING");
            return Some(());
        };
        let mut scope = Scope::of_trigger(relation);
        for (table, alias) in scope.tables.iter_mut().zip([relation.name.as_str(), "excluded"]) {
            alias.clone_into(&mut table.alias);
        }
        self.out.push(" DO UPDATE");
        self.out.aliases.declare(&[], Names { scope: &scope, up: None });
        self.assignments(relation, &update.assignments, &scope)?;
        self.selection(update.selection.as_ref(), &scope)
    }

    fn update(&mut self, update: &ast::Update) -> Option<Scope> {
        let others = match &update.from {
            Some(ast::UpdateTableFromKind::AfterSet(from) | ast::UpdateTableFromKind::BeforeSet(from)) => &from[..],
            None => &[],
        };
        let TableFactor::Table { name, .. } = &update.table.relation else { return None };
        let tables = [std::slice::from_ref(&update.table), others].concat();
        let (relation, scope) = (self.binder.relation(name).ok()?, self.target(" UPDATE ", &tables)?);
        self.assignments(&relation, &update.assignments, &scope)?;
        self.tables(" FROM ", &tables, 1)?;
        self.selection(update.selection.as_ref(), &scope).map(|()| scope)
    }

    fn delete(&mut self, delete: &ast::Delete) -> Option<Scope> {
        let (ast::FromTable::WithFromKeyword(from) | ast::FromTable::WithoutKeyword(from)) = &delete.from;
        let tables = [from.get(..1)?, delete.using.as_deref().unwrap_or_default()].concat();
        let scope = self.target(" DELETE FROM ", &tables)?;
        self.tables(" USING ", &tables, 1)?;
        self.selection(delete.selection.as_ref(), &scope).map(|()| scope)
    }

    /// Prints the first of the tables, which is changed, and returns the scope of them all.
    fn target(&mut self, words: &str, tables: &[TableWithJoins]) -> Option<Scope> {
        let scope = self.declared_scope(tables)?;
        self.out.push(words);
        self.factor(&tables.first()?.relation, &[]).map(|()| scope)
    }

    fn assignments(&mut self, relation: &Relation, assignments: &[ast::Assignment], scope: &Scope) -> Option<()> {
        let mut printer = self.printer(scope);
        for (position, assignment) in assignments.iter().enumerate() {
            let ast::AssignmentTarget::ColumnName(name) = &assignment.target else { return None };
            let column = column_named(relation, name)?;
            printer.word(&format!(
                "{}{} = ",
                if position == 0 { " SET " } else { ", " },
                quote_identifier(&column.name)
            ))?;
            assigned(&mut printer, &assignment.value, column)?;
        }
        Some(())
    }

    fn selection(&mut self, selection: Option<&Syntax>, scope: &Scope) -> Option<()> {
        let Some(selection) = selection else { return Some(()) };
        self.out.line(-7, " WHERE ");
        self.printer(scope).expr(selection)
    }
}

/// `None` also where a part of a column is meant.
fn column_named<'r>(relation: &'r Relation, name: &ast::ObjectName) -> Option<&'r Column> {
    let [name] = &name_parts(name).ok()?[..] else { return None };
    relation.columns().iter().find(|column| column.name == *name)
}

/// Prints the value for a column. Only a literal is shown with the column's type.
fn assigned(printer: &mut ExprPrinter<'_>, value: &Syntax, column: &Column) -> Option<()> {
    match value {
        Syntax::Identifier(word) if word.quote_style.is_none() && fold(word) == "default" => printer.word("DEFAULT"),
        value => super::query::output(printer, value, column.ty),
    }
}
