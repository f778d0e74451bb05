//! The FROM clause, and the locking clauses that name its items.

use sqlparser::ast::{self, TableFactor, TableWithJoins};

use super::{
    aliases::{Alias, alias_of, columns_of, factors, unique},
    query::QueryPrinter,
};
use crate::{
    bind::{
        call::plain_args,
        from::{function_syntax, has_lateral, is_view_function, join_kind},
        sample::Sample,
        scope::{Names, Scope, qualified},
        table_function::{TableCall, calls_of, unnest},
        using::natural_names,
    },
    names::{fold, quote_identifier},
    parse,
    plan::JoinKind,
    types::DataType,
};

impl QueryPrinter<'_> {
    /// Prints the list behind FROM or USING, but for so many `printed` items at its front.
    pub fn tables(&mut self, word: &str, tables: &[TableWithJoins], printed: usize) -> Option<()> {
        for (position, table) in tables.iter().enumerate().skip(printed) {
            if position == printed {
                self.out.line(-6, word);
            } else {
                self.out.push(",");
                self.out.line(-4, "");
            }
            self.joins(table, &tables[..position])?;
        }
        Some(())
    }

    fn joins(&mut self, table: &TableWithJoins, earlier: &[TableWithJoins]) -> Option<()> {
        let earlier = if has_lateral(table) { earlier } else { &[] };
        let with =
            |joins: Vec<ast::Join>| [earlier, &[TableWithJoins { relation: table.relation.clone(), joins }]].concat();
        self.out.parenthesis(&"(".repeat(table.joins.len()));
        self.factor(&table.relation, earlier)?;
        for (position, join) in table.joins.iter().enumerate() {
            let (kind, constraint) = join_kind(&join.join_operator).ok()?;
            self.out.line(-4, join_words(kind, constraint));
            let is_enclosed =
                self.out.is_pretty && matches!(join.relation, TableFactor::NestedJoin { alias: None, .. });
            let (left, mut both) = (with(table.joins[..position].to_vec()), table.joins[..=position].to_vec());
            self.out.push(if is_enclosed { "(" } else { "" });
            self.factor(&join.relation, &left)?;
            self.out.push(if is_enclosed { ")" } else { "" });
            match constraint {
                ast::JoinConstraint::None => {}
                ast::JoinConstraint::On(condition) => {
                    let scope = self.scope_behind(earlier, &with(both))?;
                    self.out.push(" ON ");
                    self.out.parenthesis("(");
                    self.printer(&scope).expr(condition)?;
                    self.out.parenthesis(")");
                }
                ast::JoinConstraint::Using(columns) => {
                    let (columns, alias) = parse::using_list(columns);
                    let names = columns.iter().map(|name| Some(qualified(name).ok()?.1));
                    self.out.push(&using(&names.collect::<Option<Vec<_>>>()?));
                    if let Some(alias) = alias {
                        self.out.push(&format!(" AS {}", self.alias(None, &alias)?.text()));
                    }
                }
                ast::JoinConstraint::Natural => {
                    both[position].join_operator = ast::JoinOperator::CrossJoin(ast::JoinConstraint::None);
                    let (mut scope, skipped) = (self.scope(&with(both))?, self.scope(earlier)?.columns.len());
                    scope.columns.drain(..skipped);
                    let names = natural_names(&scope, self.scope(&left)?.columns.len() - skipped);
                    self.out.push(&using(&names));
                }
            }
            self.out.parenthesis(")");
        }
        Some(())
    }

    /// Returns the scope of the items `all`, in which the columns of a join hide those of the `earlier` ones.
    fn scope_behind(&self, earlier: &[TableWithJoins], all: &[TableWithJoins]) -> Option<Scope> {
        let mut scope = self.scope(all)?;
        let (before, own) = scope.columns.split_at_mut_checked(self.scope(earlier)?.columns.len())?;
        for column in before {
            column.hidden |= own.iter().any(|other| !other.hidden && other.name == column.name);
        }
        Some(scope)
    }

    /// Prints an item, to whose `left` these stand.
    pub fn factor(&mut self, factor: &TableFactor, left: &[TableWithJoins]) -> Option<()> {
        let (calls, has_ordinality) = match factor {
            TableFactor::Table { name, alias, args, sample, .. } if args.is_none() || is_view_function(name) => {
                self.table(name, alias.as_ref())?;
                return sample.iter().try_for_each(|sample| self.sample(sample));
            }
            TableFactor::NestedJoin { table_with_joins, alias: None } => return self.joins(table_with_joins, left),
            TableFactor::NestedJoin { table_with_joins, alias: Some(alias) } => {
                return self.named_join(table_with_joins, alias);
            }
            TableFactor::Derived { lateral, subquery, alias: Some(alias), .. } => {
                let scope = self.scope(if *lateral { left } else { &[] })?;
                let beside = Names { scope: &scope, up: self.up };
                self.out.push(if *lateral { "LATERAL (" } else { "(" });
                let up = if *lateral { Some(&beside) } else { self.up };
                QueryPrinter { binder: self.binder, up, ctes: self.ctes.clone(), out: self.out, shows_names: true }
                    .query(subquery, None)?;
                self.out.push(&format!(") {}", self.alias(None, &fold(&alias.name))?.text()));
                return Some(());
            }
            TableFactor::Table { name, args: Some(ast::TableFunctionArgs { args, .. }), with_ordinality, .. }
            | TableFactor::Function { name, args, with_ordinality, .. } => {
                (calls_of(function_syntax(name, args)).ok()?, with_ordinality)
            }
            TableFactor::UNNEST { array_exprs, with_ordinality, .. } => {
                let call = |array| TableCall { call: unnest(array), columns: Vec::new() };
                (array_exprs.iter().map(call).collect(), with_ordinality)
            }
            _ => return None,
        };
        let is_lateral = self.scope(&[TableWithJoins { relation: factor.clone(), joins: Vec::new() }]).is_none();
        self.out.push(if is_lateral { "LATERAL " } else { "" });
        self.calls(&calls, &self.scope(left)?)?;
        self.out.push(if *has_ordinality { " WITH ORDINALITY" } else { "" });
        let written = alias_of(factor);
        let name =
            written.map(|alias| fold(&alias.name)).or_else(|| Some(qualified(&calls.first()?.call.name).ok()?.1))?;
        let alias = self.alias(None, &name)?;
        let list = self.column_list(&alias.columns, written.map_or(&[], |alias| &alias.columns))?;
        self.out.push(&format!(" {}{list}", quote_identifier(&alias.name)));
        Some(())
    }

    fn calls(&mut self, calls: &[TableCall], left: &Scope) -> Option<()> {
        let are_plain = calls.iter().all(|listed| listed.columns.is_empty());
        if let ([only], true) = (calls, are_plain) {
            return self.printer(left).call(&only.call);
        }
        let array =
            |listed: &TableCall| match (&*qualified(&listed.call.name).ok()?.1, &plain_args(&listed.call).ok()?[..]) {
                ("unnest", [array]) if are_plain => Some((*array).clone()),
                _ => None,
            };
        if let Some(arrays) = calls.iter().map(array).collect::<Option<Vec<_>>>() {
            return self.printer(left).list("UNNEST(", &arrays, DataType::ANY, ")");
        }
        self.out.push("ROWS FROM(");
        for (position, TableCall { call, columns }) in calls.iter().enumerate() {
            self.out.separate(position);
            self.printer(left).call(call)?;
            if !columns.is_empty() {
                let names = Vec::from_iter(columns.iter().map(|column| fold(&column.name)));
                self.out.push(&format!(" AS {}", self.column_list(&names, columns)?));
            }
        }
        self.out.push(")");
        Some(())
    }

    /// Returns `(name, …)`, with the types that are `written` for the first of them.
    fn column_list(&self, names: &[String], written: &[ast::TableAliasColumnDef]) -> Option<String> {
        let mut columns = Vec::from_iter(names.iter().map(|name| quote_identifier(name)));
        for (column, written) in columns.iter_mut().zip(written) {
            let Some(written) = &written.data_type else { continue };
            let (ty, typmod) = self.binder.data_type(written).ok()?;
            column.extend([" ", &self.out.type_name(ty, typmod)]);
        }
        Some(if columns.is_empty() { String::new() } else { format!("({})", columns.join(", ")) })
    }

    /// Prints a join with an alias, which hides the tables in it.
    fn named_join(&mut self, join: &TableWithJoins, written: &ast::TableAlias) -> Option<()> {
        let (mut alias, declared) = (self.alias(None, &fold(&written.name))?, self.out.aliases.0.len());
        let scope = self.declared_scope(std::slice::from_ref(join))?;
        let (open, close) = if self.out.is_pretty { ("(", ")") } else { ("", "") };
        self.out.push(open);
        self.joins(join, &[])?;
        // Its list goes by position, so it must have the columns too that its tables have got since.
        let merged = scope.columns.iter().filter(|column| column.table.is_none()).map(|column| (column, &column.name));
        let tables = self.out.aliases.0[declared..].iter().enumerate();
        let inner = merged.chain(tables.flat_map(|(at, table)| columns_of(&scope, at).zip(&table.columns)));
        let (mut known, mut columns) = (alias.columns.iter(), Vec::new());
        for (column, shown) in inner.filter(|(column, _)| !column.hidden || column.name.is_empty()) {
            let name = match column.hidden {
                true => unique(shown, |name| alias.columns.iter().chain(&columns).any(|other| other == name)),
                false => known.next()?.clone(),
            };
            alias.needs_list |= name != *shown;
            columns.push(name);
        }
        self.out.aliases.0.truncate(declared);
        alias.columns = columns;
        self.out.push(&format!("{close} {}", alias.text()));
        Some(())
    }

    fn sample(&mut self, clause: &ast::TableSampleKind) -> Option<()> {
        let Sample { method, percent, seed } = Sample::of(clause).ok()?;
        self.out.push(&format!(" TABLESAMPLE {method} ("));
        self.printer(&Scope::default()).expr(percent)?;
        if let Some(seed) = &seed {
            self.out.push(") REPEATABLE (");
            self.printer(&Scope::default()).expr(seed)?;
        }
        self.out.push(")");
        Some(())
    }

    /// Prints a relation by the name that it has now, and its alias if it needs one.
    pub fn table(&mut self, written: &ast::ObjectName, alias: Option<&ast::TableAlias>) -> Option<()> {
        let shown = self.alias_of_table(written, alias);
        let mut name = qualified(written).ok()?.1;
        if !self.is_cte(written) {
            let relation = self.binder.relation(written).ok()?;
            name.clone_from(&relation.name);
            if self.has_cte(&name)
                || self.binder.catalog.relation(None, &name).is_none_or(|found| found.id != relation.id)
            {
                self.out.push(&format!("{}.", quote_identifier(&relation.schema)));
            }
        }
        self.out.push(&quote_identifier(&name));
        if let Some(shown) = shown.filter(|shown| alias.is_some() || shown.name != name || shown.needs_list) {
            self.out.push(&format!(" {}", shown.text()));
        }
        Some(())
    }

    /// Prints a locking clause, once for each item of `from` that it locks.
    pub fn lock(&mut self, lock: &ast::LockClause, from: &[TableWithJoins]) -> Option<()> {
        let (is_weak, of) = parse::strength(lock.of.as_ref());
        let strength = match (lock.lock_type, is_weak) {
            (ast::LockType::Update, false) => "UPDATE",
            (ast::LockType::Update, true) => "NO KEY UPDATE",
            (ast::LockType::Share, false) => "SHARE",
            (ast::LockType::Share, true) => "KEY SHARE",
        };
        let of = of.map(|of| qualified(&of).map(|(_, name)| name)).transpose().ok()?;
        let mut items = Vec::new();
        for factor in factors(from) {
            let alias = match factor {
                TableFactor::Table { name, alias, args: None, .. } if !self.is_cte(name) => {
                    self.alias_of_table(name, alias.as_ref())?
                }
                TableFactor::Derived { alias: Some(alias), .. } => self.alias(None, &fold(&alias.name))?,
                // The tables in it cannot be named.
                TableFactor::NestedJoin { .. } if of.is_none() => {
                    items = vec![String::new()];
                    break;
                }
                _ => continue,
            };
            if of.as_ref().is_none_or(|of| *of == alias.known_as.1) {
                items.push(format!(" OF {}", quote_identifier(&alias.name)));
            }
        }
        let waiting = lock.nonblock.as_ref().map_or(String::new(), |words| format!(" {words}"));
        for item in items {
            self.out.line(-8, &format!(" FOR {strength}{item}{waiting}"));
        }
        Some(())
    }

    fn alias(&self, schema: Option<&str>, name: &str) -> Option<Alias> {
        self.out.aliases.find(schema, name, Names { scope: &Scope::default(), up: self.up }).cloned()
    }

    fn alias_of_table(&self, written: &ast::ObjectName, alias: Option<&ast::TableAlias>) -> Option<Alias> {
        let name = qualified(written).ok()?.1;
        match alias {
            Some(alias) => self.alias(None, &fold(&alias.name)),
            None if self.is_cte(written) => self.alias(None, &name),
            None => self.alias(Some(&self.binder.relation(written).ok()?.schema), &name),
        }
    }

    fn is_cte(&self, written: &ast::ObjectName) -> bool {
        matches!(qualified(written), Ok((None, name)) if self.has_cte(&name))
    }

    fn has_cte(&self, name: &str) -> bool {
        std::iter::successors(self.ctes.as_ref(), |cte| cte.up.as_ref()).any(|cte| cte.name == name)
    }
}

fn join_words(kind: JoinKind, constraint: &ast::JoinConstraint) -> &'static str {
    match (kind, constraint) {
        (JoinKind::Left, _) => " LEFT JOIN ",
        (JoinKind::Right, _) => " RIGHT JOIN ",
        (JoinKind::Full, _) => " FULL JOIN ",
        (_, ast::JoinConstraint::None) => " CROSS JOIN ",
        _ => " JOIN ",
    }
}

/// Returns the condition of a join by these columns. A natural one may have none.
fn using(columns: &[String]) -> String {
    let columns = Vec::from_iter(columns.iter().map(|name| quote_identifier(name)));
    if columns.is_empty() { " ON TRUE".to_owned() } else { format!(" USING ({})", columns.join(", ")) }
}
