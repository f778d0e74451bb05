//! Queries, clause by clause.

use std::rc::Rc;

use sqlparser::ast::{self, Expr as Syntax, SelectItem, SetExpr, TableFactor};

use super::{
    Text,
    call::direction,
    expr::{Binding, ExprPrinter, bare},
};
use crate::{
    bind::{
        Binder,
        call::plain_args,
        clauses::ordinal,
        from::{Ctes, Surroundings, function_syntax, join_kind},
        output,
        scope::{Names, Scope, qualified},
        table_function::unnest,
    },
    names::{fold, quote_identifier},
    plan::JoinKind,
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
        if !query.locks.is_empty() {
            return None;
        }
        let (_, columns) = self.binder.settled_query(query, self.up, &self.ctes).ok()?;
        let own: Vec<_> = columns.into_iter().map(|column| (column.name, column.ty)).collect();
        let outputs = Some(outputs.unwrap_or(&own)).filter(|outputs| outputs.len() == own.len())?;
        let (indent, ctes) = (self.out.indent, self.ctes.clone());
        query.with.iter().try_for_each(|with| self.with(with))?;
        let order = match query.order_by.as_ref().map(|order| &order.kind) {
            Some(ast::OrderByKind::Expressions(keys)) => &keys[..],
            _ => &[],
        };
        self.body(&query.body, outputs, order)?;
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
            self.out
                .line(-8, &format!(" LIMIT {}", fetch.quantity.as_ref().map_or("1".to_owned(), ToString::to_string)));
        }
        (self.out.indent, self.ctes) = (indent, ctes);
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

    fn with(&mut self, with: &ast::With) -> Option<()> {
        self.out.push(if with.recursive { " WITH RECURSIVE " } else { " WITH " });
        self.out.indent += Text::STEP;
        for (position, cte) in with.cte_tables.iter().enumerate() {
            let known = Some(Rc::new(self.binder.cte(cte, with.recursive, self.up, &self.ctes).ok()?.0));
            let how = cte.materialized.as_ref().map_or(String::new(), |how| format!("{how} "));
            self.out.separate(position);
            self.out.push(&format!("{} AS {how}(", alias_text(&cte.alias)?));
            self.out.line(0, "");
            let ctes = if with.recursive { known.clone() } else { self.ctes.clone() };
            QueryPrinter { binder: self.binder, up: self.up, ctes, out: self.out, shows_names: true }
                .query(&cte.query, None)?;
            self.out.line(0, ")");
            self.ctes = known;
        }
        self.out.indent -= Text::STEP;
        self.out.line(0, "");
        Some(())
    }

    fn body(&mut self, body: &SetExpr, outputs: &Outputs, order: &[ast::OrderByExpr]) -> Option<()> {
        match body {
            SetExpr::Select(select) => self.select(select, outputs, order),
            _ if !order.is_empty() => None,
            SetExpr::Query(query) => {
                self.out.push("(");
                self.query(query, Some(outputs))?;
                self.out.push(")");
                Some(())
            }
            SetExpr::SetOperation { op, set_quantifier, left, right } => {
                let indent = self.out.indent;
                self.body(left, outputs, &[])?;
                self.out.indent = indent;
                self.out
                    .line(0, &format!("{op}{}", if *set_quantifier == ast::SetQuantifier::All { " ALL" } else { "" }));
                self.out.line(0, "");
                self.shows_names = false;
                self.body(right, outputs, &[])
            }
            SetExpr::Values(values) if (1..).zip(outputs).all(|(at, (name, _))| *name == format!("column{at}")) => {
                let scope = Scope::default();
                let mut printer = self.printer(&scope);
                for (position, row) in values.rows.iter().enumerate() {
                    printer.word(if position == 0 { " VALUES " } else { ", " })?;
                    for (at, (value, (_, ty))) in row.content.iter().zip(outputs).enumerate() {
                        printer.word(if at == 0 { "(" } else { "," })?;
                        output(&mut printer, value, *ty)?;
                    }
                    printer.word(")")?;
                }
                Some(())
            }
            _ => None,
        }
    }

    fn select(&mut self, select: &ast::Select, outputs: &Outputs, order: &[ast::OrderByExpr]) -> Option<()> {
        let ast::GroupByExpr::Expressions(groups, _) = &select.group_by else { return None };
        let (scope, shows_names) = (self.scope(&select.from)?, self.shows_names);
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
        self.tables(" FROM ", &select.from, &scope)?;
        let mut printer = self.printer(&scope);
        printer.expressions.windows = &select.named_window;
        if let Some(selection) = &select.selection {
            printer.out.line(-7, " WHERE ");
            printer.expr(selection)?;
        }
        if !groups.is_empty() {
            printer.out.line(-7, " GROUP BY ");
            list.keys(&mut printer, &Vec::from_iter(groups.iter().map(|key| (key, ""))), false)?;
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

    /// Prints the list behind FROM or USING.
    pub fn tables(&mut self, word: &str, tables: &[ast::TableWithJoins], all: &Scope) -> Option<()> {
        for (position, table) in tables.iter().enumerate() {
            if position == 0 {
                self.out.line(-6, word);
            } else {
                self.out.push(",");
                self.out.line(-4, "");
            }
            self.joins(table, all)?;
        }
        Some(())
    }

    fn joins(&mut self, table: &ast::TableWithJoins, all: &Scope) -> Option<()> {
        self.out.parenthesis(&"(".repeat(table.joins.len()));
        self.factor(&table.relation, all)?;
        for (position, join) in table.joins.iter().enumerate() {
            let (kind, constraint) = join_kind(&join.join_operator).ok()?;
            self.out.line(
                -4,
                match (kind, constraint) {
                    (JoinKind::Left, _) => " LEFT JOIN ",
                    (JoinKind::Right, _) => " RIGHT JOIN ",
                    (JoinKind::Full, _) => " FULL JOIN ",
                    (_, ast::JoinConstraint::None) => " CROSS JOIN ",
                    _ => " JOIN ",
                },
            );
            let (open, close) = if self.out.is_pretty && matches!(join.relation, TableFactor::NestedJoin { .. }) {
                ("(", ")")
            } else {
                ("", "")
            };
            self.out.push(open);
            self.factor(&join.relation, all)?;
            self.out.push(close);
            let scope = self.scope(&[ast::TableWithJoins {
                relation: table.relation.clone(),
                joins: table.joins[..=position].to_vec(),
            }])?;
            match constraint {
                ast::JoinConstraint::None => {}
                ast::JoinConstraint::On(condition) => {
                    self.out.push(" ON ");
                    self.out.parenthesis("(");
                    self.printer(&scope).expr(condition)?;
                    self.out.parenthesis(")");
                }
                ast::JoinConstraint::Using(columns) => {
                    let names = columns.iter().map(|name| {
                        qualified(name)
                            .ok()
                            .filter(|(_, name)| is_unchanged(&scope, name))
                            .map(|(_, name)| quote_identifier(&name))
                    });
                    self.out.push(&format!(" USING ({})", names.collect::<Option<Vec<_>>>()?.join(", ")));
                }
                ast::JoinConstraint::Natural => return None,
            }
            self.out.parenthesis(")");
        }
        Some(())
    }

    pub fn factor(&mut self, factor: &TableFactor, all: &Scope) -> Option<()> {
        let (call, alias, has_ordinality) = match factor {
            TableFactor::Table { name, alias, args: None, .. } => return self.table(name, alias.as_ref()),
            TableFactor::NestedJoin { table_with_joins, alias: None } => return self.joins(table_with_joins, all),
            TableFactor::Derived { lateral, subquery, alias: Some(alias), .. } => {
                let beside = Names { scope: all, up: self.up };
                self.out.push(if *lateral { "LATERAL (" } else { "(" });
                QueryPrinter {
                    binder: self.binder,
                    up: if *lateral { Some(&beside) } else { self.up },
                    ctes: self.ctes.clone(),
                    out: self.out,
                    shows_names: true,
                }
                .query(subquery, None)?;
                self.out.push(&format!(") {}", alias_text(alias)?));
                return Some(());
            }
            TableFactor::Table {
                name,
                alias,
                args: Some(ast::TableFunctionArgs { args, .. }),
                with_ordinality,
                ..
            }
            | TableFactor::Function { name, args, alias, with_ordinality, .. } => {
                (function_syntax(name, args), alias, with_ordinality)
            }
            TableFactor::UNNEST { alias, array_exprs, with_ordinality, .. } if array_exprs.len() == 1 => {
                (unnest(&array_exprs[0]), alias, with_ordinality)
            }
            _ => return None,
        };
        let (_, name) = qualified(&call.name).ok().filter(|(_, name)| name != crate::parse::ROWS_FROM)?;
        let name = alias.as_ref().map_or(name, |alias| fold(&alias.name));
        let table = all.find_table(None, &name);
        let mut columns: Vec<String> = all
            .columns
            .iter()
            .filter(|column| column.table == table)
            .map(|column| quote_identifier(&column.name))
            .collect();
        for (column, written) in columns.iter_mut().zip(alias.iter().flat_map(|alias| &alias.columns)) {
            let Some(written) = &written.data_type else { continue };
            let (ty, typmod) = self.binder.data_type(written).ok()?;
            column.extend([" ", &self.out.type_name(ty, typmod)]);
        }
        let is_lateral = self.scope(&[ast::TableWithJoins { relation: factor.clone(), joins: Vec::new() }]).is_none();
        self.out.push(if is_lateral { "LATERAL " } else { "" });
        self.printer(all).call(&call)?;
        self.out.push(&format!(
            "{} {}({})",
            if *has_ordinality { " WITH ORDINALITY" } else { "" },
            quote_identifier(&name),
            columns.join(", ")
        ));
        Some(())
    }

    /// Prints a relation by the name that it has now. The one that the view knows it by becomes an alias.
    pub fn table(&mut self, written: &ast::ObjectName, alias: Option<&ast::TableAlias>) -> Option<()> {
        if alias.is_some_and(|alias| !alias.columns.is_empty()) {
            return None;
        }
        let (schema, mut name) = qualified(written).ok()?;
        let mut known_as = alias.map_or(name.clone(), |alias| fold(&alias.name));
        let is_cte =
            |name: &str| std::iter::successors(self.ctes.as_ref(), |cte| cte.up.as_ref()).any(|cte| cte.name == name);
        if schema.is_some() || !is_cte(&name) {
            let relation = self.binder.relation(written).ok()?;
            if alias.is_none() && self.out.renamed.contains_key(&name) {
                known_as.clone_from(&relation.name);
            }
            name.clone_from(&relation.name);
            if is_cte(&name) || self.binder.catalog.relation(None, &name).is_none_or(|found| found.id != relation.id) {
                self.out.push(&format!("{}.", quote_identifier(&relation.schema)));
            }
        }
        self.out.push(&quote_identifier(&name));
        if alias.is_some() || known_as != name {
            self.out.push(&format!(" {}", quote_identifier(&known_as)));
        }
        Some(())
    }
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
                        if !printer.expressions.is_table(name) =>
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
                None => printer.column(&item.expr)? == *name,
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
                Syntax::Tuple(_) => return None,
                Syntax::Identifier(name) if items_first || printer.bound(key).is_none() => {
                    self.items.iter().find(|(item, _)| item.column.name == fold(name))
                }
                _ => ordinal(key, self.items.len(), "").ok()?.map(|at| &self.items[at]),
            };
            match item {
                Some((item, None)) => printer.column(&item.expr).map(drop)?,
                Some((_, Some(syntax))) => printer.key(syntax)?,
                None => match key {
                    Syntax::GroupingSets(sets) => self.sets(printer, "GROUPING SETS (", sets)?,
                    Syntax::Rollup(sets) => self.sets(printer, "ROLLUP(", sets)?,
                    Syntax::Cube(sets) => self.sets(printer, "CUBE(", sets)?,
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

/// Returns true if the same columns have this name as when the view was made.
fn is_unchanged(scope: &Scope, name: &str) -> bool {
    scope.tables.iter().enumerate().all(|(at, table)| {
        let then = scope.columns.iter().filter(|column| column.table == Some(at));
        then.zip(table.relation.iter().flat_map(|relation| relation.columns()))
            .all(|(then, now)| (then.name == name) == (now.name == name))
    })
}

/// Returns `name(column, …)`; `None` if the columns have types.
fn alias_text(alias: &ast::TableAlias) -> Option<String> {
    let columns =
        alias.columns.iter().map(|column| column.data_type.is_none().then(|| quote_identifier(&fold(&column.name))));
    let (name, columns) = (quote_identifier(&fold(&alias.name)), columns.collect::<Option<Vec<_>>>()?);
    Some(if columns.is_empty() { name } else { format!("{name}({})", columns.join(", ")) })
}
