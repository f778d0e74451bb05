//! Queries, clause by clause.

use std::rc::Rc;

use sqlparser::ast::{self, Expr as Syntax, SelectItem, SetExpr};

use super::{
    Text,
    call::direction,
    column::{column, is_column},
    expr::{Binding, ExprPrinter, bare},
};
use crate::{
    bind::{
        Binder,
        call::plain_args,
        clauses::ordinal,
        from::{Ctes, Surroundings},
        output,
        scope::{Names, Scope},
        sets::quantified,
    },
    names::{fold, quote_identifier},
    parse::{
        VALUES_ALIAS,
        traversal::{Traversal, TraversalKind, traversals},
    },
    types::DataType,
};

/// The names and types that the columns of a query are to have.
type Outputs = [(String, DataType)];

pub(super) struct QueryPrinter<'p> {
    pub binder: &'p Binder<'p>,
    pub up: Option<&'p Names<'p>>,
    pub ctes: Ctes,
    pub out: &'p mut Text,
    /// Somebody can see what the columns are called.
    pub shows_names: bool,
}

impl QueryPrinter<'_> {
    pub fn query(&mut self, query: &ast::Query, outputs: Option<&Outputs>) -> Option<()> {
        if let Some(merged) = without_parentheses(query) {
            return self.query(&merged, outputs);
        }
        let (_, columns) = self.binder.settled_query(query, self.up, &self.ctes).ok()?;
        let own: Vec<_> = columns.into_iter().map(|column| (column.name, column.ty)).collect();
        let outputs = Some(outputs.unwrap_or(&own)).filter(|outputs| outputs.len() == own.len())?;
        let (indent, ctes, declared) = (self.out.indent, self.ctes.clone(), self.out.aliases.0.len());
        query.with.iter().try_for_each(|with| self.with(with))?;
        let order = match query.order_by.as_ref().map(|order| &order.kind) {
            Some(ast::OrderByKind::Expressions(keys)) => &keys[..],
            _ => &[],
        };
        self.body(&query.body, outputs, order)?;
        if query.body.as_select().is_none() {
            self.output_order(order, &own, matches!(*query.body, SetExpr::Values(_)))?;
        }
        if let Some(ast::LimitClause::LimitOffset { limit, offset, .. }) = &query.limit_clause {
            for (word, count) in
                [(" OFFSET ", offset.as_ref().map(|offset| &offset.value)), (" LIMIT ", limit.as_ref())]
            {
                let Some(count) = count else { continue };
                self.out.line(-8, word);
                self.printer(&Scope::default()).expr(count)?;
            }
        }
        if let Some(fetch) = &query.fetch {
            let count = fetch.quantity.as_ref().map_or("1".to_owned(), ToString::to_string);
            let (head, tail) = if fetch.with_ties { (" FETCH FIRST (", ") ROWS WITH TIES") } else { (" LIMIT ", "") };
            self.out.line(-8, &format!("{head}{count}{tail}"));
        }
        for lock in &query.locks {
            self.lock(lock, &query.body.as_select()?.from)?;
        }
        (self.out.indent, self.ctes) = (indent, ctes);
        self.out.aliases.0.truncate(declared);
        Some(())
    }

    /// Prints the ORDER BY of what is no SELECT, which knows its output `columns` only.
    fn output_order(&mut self, order: &[ast::OrderByExpr], columns: &Outputs, is_values: bool) -> Option<()> {
        for (position, key) in order.iter().enumerate() {
            if position == 0 {
                self.out.line(-7, " ORDER BY ");
            }
            self.out.separate(position);
            let number = 1 + match crate::bind::select::output_name(&key.expr) {
                Some(name) => columns.iter().position(|(column, _)| *column == name)?,
                None => ordinal(&key.expr, columns.len(), "").ok()??,
            };
            let name = if is_values { format!("\"{VALUES_ALIAS}\".column") } else { String::new() };
            self.out.push(&format!("{name}{number}{}", direction(&key.options)?));
        }
        Some(())
    }

    pub fn printer<'s>(&'s mut self, scope: &'s Scope) -> ExprPrinter<'s> {
        ExprPrinter::new(self.binder, Names { scope, up: self.up }, &self.ctes, self.out)
    }

    pub fn scope(&self, from: &[ast::TableWithJoins]) -> Option<Scope> {
        Some(
            self.binder
                .from(from, Surroundings { up: self.up, ctes: &self.ctes, locks: &[], identifies: false })
                .ok()?
                .scope,
        )
    }

    /// Returns the scope of a FROM clause that is about to be printed, and names its tables.
    pub fn declared_scope(&mut self, from: &[ast::TableWithJoins]) -> Option<Scope> {
        let scope = self.scope(from)?;
        self.out.aliases.declare(from, Names { scope: &scope, up: self.up });
        Some(scope)
    }

    fn with(&mut self, with: &ast::With) -> Option<()> {
        self.out.push(if with.recursive { " WITH RECURSIVE " } else { " WITH " });
        self.out.indent += Text::STEP;
        for (position, cte) in crate::bind::recursion::in_order(with, &mut self.ctes).into_iter().enumerate() {
            let known = Some(Rc::new(self.binder.cte(cte, with.recursive, self.up, &self.ctes).ok()?.0));
            let how = cte.materialized.as_ref().map_or(String::new(), |how| format!("{how} "));
            self.out.separate(position);
            self.out.push(&format!("{} AS {how}(", alias_text(&cte.alias)?));
            self.out.line(0, "");
            let ctes = if with.recursive { known.clone() } else { self.ctes.clone() };
            let clauses = traversals(&cte.query);
            let bare = (!clauses.is_empty()).then(|| ast::Query { order_by: None, ..ast::Query::clone(&cte.query) });
            QueryPrinter { binder: self.binder, up: self.up, ctes, out: self.out, shows_names: true }
                .query(bare.as_ref().unwrap_or(&cte.query), None)?;
            self.out.line(0, ")");
            clauses.iter().try_for_each(|clause| self.traversal(clause))?;
            self.ctes = known;
        }
        self.out.indent -= Text::STEP;
        self.out.line(0, "");
        Some(())
    }

    /// Prints SEARCH or CYCLE.
    fn traversal(&mut self, Traversal { kind, column, by }: &Traversal<'_>) -> Option<()> {
        let head = match kind {
            TraversalKind::DepthFirst => "SEARCH DEPTH FIRST BY",
            TraversalKind::BreadthFirst => "SEARCH BREADTH FIRST BY",
            TraversalKind::Cycle { .. } => "CYCLE",
        };
        let by: Vec<String> = by.iter().map(|name| quote_identifier(name)).collect();
        self.out.push(&format!(" {head} {} SET {}", by.join(", "), quote_identifier(column)));
        let TraversalKind::Cycle { path, marks } = kind else { return Some(()) };
        if marks.map(ToString::to_string) != ["true", "false"] {
            // Only a plain constant may stand there.
            self.out.push(&format!(" TO {} DEFAULT {}", marks[0], marks[1]));
        }
        self.out.push(&format!(" USING {}", quote_identifier(path)));
        Some(())
    }

    fn body(&mut self, body: &SetExpr, outputs: &Outputs, order: &[ast::OrderByExpr]) -> Option<()> {
        match body {
            SetExpr::Select(select) => self.select(select, outputs, order),
            SetExpr::Query(query) => {
                self.out.push("(");
                self.query(query, Some(outputs))?;
                self.out.push(")");
                Some(())
            }
            SetExpr::SetOperation { op, set_quantifier, left, right } => {
                let (indent, declared) = (self.out.indent, self.out.aliases.0.len());
                self.body(left, outputs, &[])?;
                self.out.indent = indent;
                self.out.aliases.0.truncate(declared);
                self.out
                    .line(0, &format!("{op}{}", if *set_quantifier == ast::SetQuantifier::All { " ALL" } else { "" }));
                self.out.line(0, "");
                self.shows_names = false;
                self.body(right, outputs, &[])
            }
            SetExpr::Values(values) => self.values(values, outputs),
            _ => None,
        }
    }

    /// Prints VALUES, within a SELECT if its columns are to have other names.
    fn values(&mut self, values: &ast::Values, outputs: &Outputs) -> Option<()> {
        let is_renamed = (1..).zip(outputs).any(|(at, (name, _))| *name != format!("column{at}"));
        self.out.indent += Text::STEP;
        if is_renamed {
            for (at, (name, _)) in (1..).zip(outputs) {
                self.out.push(if at == 1 { " SELECT " } else { "," });
                if at > 1 {
                    self.out.line(-4, "");
                }
                self.out.push(&format!("\"{VALUES_ALIAS}\".column{at}"));
                if *name != format!("column{at}") {
                    self.out.push(&format!(" AS {}", quote_identifier(name)));
                }
            }
            self.out.line(-6, " FROM ");
        }
        self.out.push(if is_renamed { "(VALUES " } else { " VALUES " });
        let scope = Scope::default();
        let mut printer = self.printer(&scope);
        for (position, row) in values.rows.iter().enumerate() {
            printer.word(if position == 0 { "(" } else { ", (" })?;
            for (at, value) in row.content.iter().enumerate() {
                printer.word(if at == 0 { "" } else { "," })?;
                // `table.*` stands for any number of columns.
                let column = outputs.get(at).filter(|_| row.content.len() == outputs.len());
                output(&mut printer, value, column.map_or(DataType::ANY, |(_, ty)| *ty))?;
            }
            printer.word(")")?;
        }
        if is_renamed { printer.word(&format!(") \"{VALUES_ALIAS}\"")) } else { Some(()) }
    }

    fn select(&mut self, select: &ast::Select, outputs: &Outputs, order: &[ast::OrderByExpr]) -> Option<()> {
        let ast::GroupByExpr::Expressions(groups, _) = &select.group_by else { return None };
        let (scope, shows_names) = (self.declared_scope(&select.from)?, self.shows_names);
        let mut printer = self.printer(&scope);
        printer.expressions.windows = &select.named_window;
        let list = SelectList::new(&mut printer, &select.projection)?;
        printer.out.indent += Text::STEP;
        printer.word(if matches!(select.distinct, Some(ast::Distinct::Distinct)) {
            " SELECT DISTINCT"
        } else {
            " SELECT"
        })?;
        if let Some(ast::Distinct::On(keys)) = &select.distinct {
            printer.word(" DISTINCT ON (")?;
            list.keys(&mut printer, &Vec::from_iter(keys.iter().map(|key| (key, ""))), true)?;
            printer.word(")")?;
        }
        list.print(&mut printer, outputs, shows_names)?;
        drop(printer);
        self.tables(" FROM ", &select.from, 0)?;
        let mut printer = self.printer(&scope);
        printer.expressions.windows = &select.named_window;
        if let Some(selection) = &select.selection {
            printer.out.line(-7, " WHERE ");
            printer.expr(selection)?;
        }
        if !groups.is_empty() {
            let (is_distinct, groups) = quantified(groups);
            printer.out.line(-7, if is_distinct { " GROUP BY DISTINCT " } else { " GROUP BY " });
            let keys = groups.iter().flat_map(|key| match key {
                Syntax::Tuple(keys) if !keys.is_empty() => &keys[..],
                key => std::slice::from_ref(key),
            });
            list.keys(&mut printer, &Vec::from_iter(keys.map(|key| (key, ""))), false)?;
        }
        if let Some(having) = &select.having {
            printer.out.line(-8, " HAVING ");
            printer.expr(having)?;
        }
        for (position, ast::NamedWindowDefinition(name, window)) in select.named_window.iter().enumerate() {
            let ast::NamedWindowExpr::WindowSpec(window) = window else { return None };
            if position == 0 {
                printer.out.line(-7, " WINDOW ");
            }
            printer.out.separate(position);
            printer.word(&format!("{} AS ", quote_identifier(&fold(name))))?;
            printer.window(window)?;
        }
        if !order.is_empty() {
            printer.out.line(-7, " ORDER BY ");
        }
        list.keys(
            &mut printer,
            &order.iter().map(|key| Some((&key.expr, direction(&key.options)?))).collect::<Option<Vec<_>>>()?,
            true,
        )
    }
}

/// Returns `(query) ORDER BY …` as one query, unless that would have a clause twice or in another order.
fn without_parentheses(query: &ast::Query) -> Option<ast::Query> {
    let SetExpr::Query(inner) = &*query.body else { return None };
    let is_cut = |query: &ast::Query| query.limit_clause.is_some() || query.fetch.is_some();
    let is_sorted_twice = query.order_by.is_some() && inner.order_by.is_some();
    if query.with.is_some() && inner.with.is_some()
        || is_sorted_twice
        || is_cut(inner) && (is_cut(query) || query.order_by.is_some())
    {
        return None;
    }
    let (outer, inner) = (query.clone(), ast::Query::clone(inner));
    Some(ast::Query {
        with: outer.with.or(inner.with),
        order_by: outer.order_by.or(inner.order_by),
        limit_clause: outer.limit_clause.or(inner.limit_clause),
        fetch: outer.fetch.or(inner.fetch),
        ..inner
    })
}

/// The output columns, each with its expression unless it is a plain column.
pub(super) struct SelectList {
    pub items: Vec<(output::SelectItem, Option<Syntax>)>,
}

impl SelectList {
    pub fn new(printer: &mut ExprPrinter<'_>, projection: &[SelectItem]) -> Option<SelectList> {
        let mut items = Vec::new();
        for written in projection {
            for item in printer.expressions.select_items(std::slice::from_ref(written)).ok()? {
                let mut syntax = match written {
                    SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(bare(expr).clone()),
                    _ => None,
                };
                match &mut syntax {
                    Some(name @ (Syntax::Identifier(_) | Syntax::CompoundIdentifier(_)))
                        if is_column(&item.expr) && !printer.expressions.is_table(name) =>
                    {
                        syntax = None
                    }
                    // One field of `(record).*`.
                    Some(Syntax::CompoundFieldAccess { access_chain, .. }) if item.written.is_none() => {
                        *access_chain.last_mut()? =
                            ast::AccessExpr::Dot(Syntax::Identifier(ast::Ident::with_quote('"', &item.column.name)))
                    }
                    _ => {}
                }
                items.push((item, syntax));
            }
        }
        Some(SelectList { items })
    }

    /// Prints GROUPING SETS, ROLLUP or CUBE.
    fn sets(&self, printer: &mut ExprPrinter<'_>, head: &str, sets: &[Vec<Syntax>]) -> Option<()> {
        printer.word(head)?;
        for (position, set) in sets.iter().enumerate() {
            printer.out.separate(position);
            let (open, keys, close) = match &set[..] {
                [Syntax::Function(call)] if ["rollup", "cube"].contains(&&*call.name.to_string().to_lowercase()) => {
                    (call.name.to_string().to_uppercase() + "(", plain_args(call).ok()?, ")")
                }
                [key] if !head.starts_with("GROUPING") => (String::new(), vec![key], ""),
                keys => ("(".to_owned(), keys.iter().collect(), ")"),
            };
            printer.word(&open)?;
            self.keys(printer, &Vec::from_iter(keys.into_iter().map(|key| (key, ""))), false)?;
            printer.word(close)?;
        }
        printer.word(")")
    }

    pub fn print(&self, printer: &mut ExprPrinter<'_>, outputs: &Outputs, shows_names: bool) -> Option<()> {
        for (position, ((item, syntax), (name, ty))) in self.items.iter().zip(outputs).enumerate() {
            printer.word(if position == 0 { " " } else { "," })?;
            if position > 0 && !matches!(syntax, Some(Syntax::Case { .. })) {
                printer.out.line(-4, "");
            }
            let is_named = match syntax {
                Some(syntax) => output(printer, syntax, *ty).map(|()| !shows_names && name == "?column?")?,
                None => column(printer, &item.expr)? == *name,
            };
            if !is_named {
                printer.word(&format!(" AS {}", quote_identifier(name)))?;
            }
        }
        Some(())
    }

    /// Prints keys that may be positions or names of items, each with the words behind it.
    fn keys(&self, printer: &mut ExprPrinter<'_>, keys: &[(&Syntax, &str)], items_first: bool) -> Option<()> {
        for (position, (key, words)) in keys.iter().enumerate() {
            printer.out.separate(position);
            let item = match key {
                Syntax::Tuple(_) => None,
                Syntax::Identifier(name) if items_first || printer.bound(key).is_none() => {
                    self.items.iter().find(|(item, _)| item.column.name == fold(name))
                }
                _ => ordinal(key, self.items.len(), "").ok()?.map(|at| &self.items[at]),
            };
            match item {
                Some((item, None)) => column(printer, &item.expr).map(drop)?,
                Some((_, Some(syntax))) => printer.key(syntax)?,
                None => match key {
                    Syntax::GroupingSets(sets) => self.sets(printer, "GROUPING SETS (", sets)?,
                    Syntax::Rollup(sets) => self.sets(printer, "ROLLUP(", sets)?,
                    Syntax::Cube(sets) => self.sets(printer, "CUBE(", sets)?,
                    Syntax::Tuple(set) if !items_first => {
                        printer.word("(")?;
                        self.keys(printer, &Vec::from_iter(set.iter().map(|key| (key, ""))), false)?;
                        printer.word(")")?;
                    }
                    key => printer.key(key)?,
                },
            }
            printer.word(words)?;
        }
        Some(())
    }
}

/// Prints an output column. Only a literal is shown with the type that it gets there.
pub(super) fn output(printer: &mut ExprPrinter<'_>, syntax: &Syntax, ty: DataType) -> Option<()> {
    let is_unknown = printer.type_of(syntax)? == DataType::UNKNOWN;
    printer.operand(syntax, if is_unknown { ty } else { DataType::ANY }, Binding::Loosest)
}

/// Returns `name(column, …)`; `None` if the columns have types.
fn alias_text(alias: &ast::TableAlias) -> Option<String> {
    let columns =
        alias.columns.iter().map(|column| column.data_type.is_none().then(|| quote_identifier(&fold(&column.name))));
    let (name, columns) = (quote_identifier(&fold(&alias.name)), columns.collect::<Option<Vec<_>>>()?);
    Some(if columns.is_empty() { name } else { format!("{name}({})", columns.join(", ")) })
}
