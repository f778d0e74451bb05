//! Kept expressions and views as PostgreSQL shows them (`pg_get_expr`, `pg_get_viewdef` and their kin): literals with their types,
//! implicit casts written out, columns with their tables, and its layout. Tools compare these texts with those that they expect.
//!
//! The printer follows the syntax and asks the binder for types. An expression of a form that it does not know keeps that form
//! around its parts. Where it cannot name a column, or does not know a clause, it gives up (`None`),
//! and the caller shows the text as it is kept, which means the same.

mod call;
mod change;
mod expr;
mod extension;
mod query;
mod row;

pub use extension::extension_of;

use std::{collections::BTreeMap, sync::Arc};

use self::{expr::ExprPrinter, query::QueryPrinter};
use super::{
    Arguments, Binder, body_text,
    scope::{Names, Scope},
    view::query_of,
};
use crate::{
    catalog::{Relation, Routine, SessionCatalog, descriptor::NamedRelation},
    names::quote_identifier,
    parse,
    plan::OutputColumn,
    stack,
    types::{DataType, format_type, name::exact_type_name, user::UserTypes},
};

/// A longer text is shown as it is kept: each part is bound once for every part around it.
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

/// Returns the query of a view as it is shown, without the semicolon.
pub fn show_view(view: &Arc<Relation>, is_pretty: bool, catalog: &SessionCatalog) -> Option<String> {
    view.query().filter(|(query, _)| query.len() <= TEXT_BYTES_MAX)?;
    let renamed = renamed_relations(view, catalog);
    let print = |renamed| view_text(view, Text { renamed, ..Text::new(catalog, is_pretty, true) });
    // Where the new names cannot be put everywhere, the old ones stay as aliases.
    (!renamed.is_empty()).then(|| print(renamed)).flatten().or_else(|| print(BTreeMap::new()))
}

/// Returns the present names of the relations that a view knows by others, unless such a name means something else in it.
fn renamed_relations(view: &Relation, catalog: &SessionCatalog) -> BTreeMap<String, String> {
    let Some((query, meanings)) = view.query() else { return BTreeMap::new() };
    let words: Vec<String> = query.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_lowercase).collect();
    let named: Vec<(&NamedRelation, &String)> =
        meanings.relations.iter().filter_map(|then| Some((then, &catalog.snapshot.get(then.id)?.name))).collect();
    let is_free = |(then, now): &&(&NamedRelation, &String)| {
        let is_word = now.chars().all(|c| c.is_alphanumeric() || c == '_');
        let is_used = if is_word { words.contains(&now.to_lowercase()) } else { query.contains(*now) };
        let has_namesake =
            named.iter().any(|(other, name)| other.id != then.id && (other.name == then.name || name == now));
        then.name != **now && !is_used && !has_namesake
    };
    named.iter().filter(is_free).map(|(then, now)| (then.name.clone(), (*now).clone())).collect()
}

fn view_text(view: &Arc<Relation>, mut out: Text) -> Option<String> {
    let catalog = &out.catalog.clone();
    let outputs: Vec<_> = view.columns().iter().map(|column| (column.name.clone(), column.ty)).collect();
    stack::with_all(|| {
        let binder = Binder::new(catalog, "", Vec::new());
        binder.is_definition.set(true);
        binder.view.replace(Some(Arc::clone(view)));
        QueryPrinter { binder: &binder, up: None, ctes: None, out: &mut out, shows_names: true }
            .query(&query_of(view).ok()?, Some(&outputs))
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
            return ExprPrinter::new(&binder, names, &None, &mut out).expr(&parse::parse_expression(expression).ok()?);
        }
        out.push("BEGIN ATOMIC\n");
        out.indent = 1;
        for parsed in parse::parse(&text).ok()? {
            let parse::Body::Sql(syntax) = &parsed.body else { continue };
            QueryPrinter { binder: &binder, up: None, ctes: None, out: &mut out, shows_names: true }
                .statement(syntax)?;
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
    /// The names that relations without an alias go by now, by those in the text.
    renamed: BTreeMap<String, String>,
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
            renamed: BTreeMap::new(),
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
