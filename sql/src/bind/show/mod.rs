//! Kept expressions and views as PostgreSQL shows them (`pg_get_expr`, `pg_get_viewdef` and their kin): literals with their types,
//! implicit casts written out, columns with their tables, and its layout. Tools compare these texts with those that they expect.
//!
//! The printer follows the syntax and asks the binder for types. An expression of a form that it does not know keeps that form
//! around its parts. It knows all clauses of queries, but not all of statements that change rows: there it gives up (`None`),
//! and the caller shows the text as it is kept.

mod aliases;
mod call;
mod change;
mod column;
mod expr;
mod extension;
mod from;
mod query;
mod row;

pub use extension::extension_of;

use std::sync::Arc;

use self::{
    aliases::{Aliases, name_subqueries},
    expr::ExprPrinter,
    query::QueryPrinter,
};
use super::{
    Arguments, Binder, body_text,
    scope::{Names, Scope},
    view::query_of,
};
use crate::{
    catalog::{Relation, Routine, SessionCatalog},
    names::quote_identifier,
    parse,
    plan::OutputColumn,
    stack,
    types::{DataType, format_type, name::exact_type_name, user::UserTypes},
};

/// A longer expression or body is shown as it is kept: each part is bound once for every part around it.
const TEXT_BYTES_MAX: usize = 32 << 10;

/// What the names of a kept expression are about.
#[derive(Clone, Copy)]
pub enum Subject<'s> {
    /// Checks, defaults, indexes and generated columns.
    Row(&'s Arc<Relation>),
    /// The condition of a trigger.
    OldAndNew(&'s Arc<Relation>),
    /// The check of a domain over this type.
    Value(DataType),
    /// The default of a parameter.
    Nothing,
}

/// Returns a kept expression as it is shown. `is_pretty`: with fewer parentheses.
pub fn show_expression(text: &str, subject: Subject<'_>, is_pretty: bool, catalog: &SessionCatalog) -> Option<String> {
    let scope = match subject {
        Subject::Row(relation) => Scope::of_relation(relation, None, None),
        Subject::OldAndNew(relation) => Scope::of_trigger(relation),
        Subject::Nothing => Scope::default(),
        Subject::Value(ty) => Scope::of_columns(
            "",
            &[OutputColumn { name: "value".to_owned(), ty, typmod: -1, origin: None, domain: None }],
        ),
    };
    let mut out = Text::new(catalog, is_pretty, matches!(subject, Subject::OldAndNew(_)));
    stack::with_all(|| {
        let syntax = parse::parse_expression(text).ok().filter(|_| text.len() <= TEXT_BYTES_MAX)?;
        let binder = Binder::new(catalog, "", Vec::new());
        binder.unchecked.set(true);
        ExprPrinter::new(&binder, Names { scope: &scope, up: None }, &None, &mut out).expr(&syntax)
    })?;
    Some(out.text)
}

/// Returns the query of a view as it is shown, without the semicolon; `None` if it cannot be bound, or the statement was cancelled.
pub fn show_view(view: &Arc<Relation>, is_pretty: bool, catalog: &SessionCatalog) -> Option<String> {
    let mut out = Text::new(catalog, is_pretty, true);
    let outputs: Vec<_> = view.columns().iter().map(|column| (column.name.clone(), column.ty)).collect();
    stack::with_all(|| {
        let binder = Binder::new(catalog, "", Vec::new());
        binder.is_definition.set(true);
        binder.view.replace(Some(Arc::clone(view)));
        let mut query = query_of(view).ok()?;
        name_subqueries(&mut query);
        QueryPrinter { binder: &binder, up: None, ctes: None, out: &mut out, shows_names: true }
            .query(&query, Some(&outputs))
    })?;
    Some(out.text)
}

/// Returns a body in SQL's own form as it is shown, if it is an expression or consists of statements of the usual forms.
pub fn show_body(routine: &Routine, catalog: &SessionCatalog) -> Option<String> {
    let (text, types) =
        (Some(body_text(routine)).filter(|text| text.len() <= TEXT_BYTES_MAX)?, routine.argument_types(catalog));
    let (arguments, expression) = (Arguments { routine, types: &types }, routine.body.strip_prefix("RETURN "));
    let mut out = Text::new(catalog, false, true);
    let prefix = if expression.is_some() { String::new() } else { quote_identifier(&routine.name) + "." };
    let shown = |(at, name): (usize, &str)| match name {
        "" => format!("${}", at + 1),
        name => prefix.clone() + &quote_identifier(name),
    };
    out.parameters = routine.inputs().map(|input| &*input.name).enumerate().map(shown).collect();
    stack::with_all(|| {
        let mut binder = Binder::new(catalog, "", Vec::new());
        binder.variables = Some(&arguments);
        if let Some(expression) = expression {
            out.push("RETURN ");
            let names = Names { scope: &Scope::default(), up: None };
            let mut syntax = parse::parse_expression(expression).ok()?;
            name_subqueries(&mut syntax);
            return ExprPrinter::new(&binder, names, &None, &mut out).expr(&syntax);
        }
        out.push("BEGIN ATOMIC\n");
        out.indent = 1;
        for parsed in parse::parse(&text).ok()? {
            let parse::Body::Sql(mut syntax) = parsed.body else { continue };
            name_subqueries(&mut syntax);
            QueryPrinter { binder: &binder, up: None, ctes: None, out: &mut out, shows_names: true }
                .statement(&syntax)?;
            out.push(";\n");
        }
        out.push("END");
        Some(())
    })?;
    Some(out.text)
}

/// What has been printed.
struct Text {
    /// Of whoever looks: the search path decides which names need their schemas.
    catalog: SessionCatalog,
    /// A part could not be printed in any way.
    has_failed: bool,
    text: String,
    indent: usize,
    is_pretty: bool,
    /// Columns are named with their tables.
    is_qualified: bool,
    /// Those of a routine, as they are shown.
    parameters: Vec<String>,
    aliases: Aliases,
}

impl Text {
    /// A query is indented by so much against what is around it.
    const STEP: usize = 8;

    fn new(catalog: &SessionCatalog, is_pretty: bool, is_qualified: bool) -> Text {
        Text {
            catalog: catalog.clone(),
            has_failed: false,
            text: String::new(),
            indent: 0,
            is_pretty,
            is_qualified,
            parameters: Vec::new(),
            aliases: Aliases::default(),
        }
    }

    fn push(&mut self, text: &str) {
        self.text.push_str(text);
    }

    fn type_name(&self, ty: DataType, typmod: i32) -> String {
        let built_in = || if typmod < 0 { exact_type_name(ty) } else { format_type(ty, typmod) };
        self.catalog.type_name(ty).unwrap_or_else(built_in)
    }

    /// Appends a parenthesis that pretty printing leaves out.
    fn parenthesis(&mut self, sign: &str) {
        if !self.is_pretty {
            self.push(sign);
        }
    }

    /// Begins a line so far to the right or left of the indentation.
    fn line(&mut self, offset: isize, text: &str) {
        self.text.truncate(self.text.trim_end_matches(' ').len());
        self.text.extend(["\n", &" ".repeat(self.indent.saturating_add_signed(offset)), text]);
    }

    /// Appends the comma before each item but the first.
    fn separate(&mut self, position: usize) {
        self.push(if position > 0 { ", " } else { "" });
    }
}
