//! INSERT, UPDATE and DELETE.

use std::{cmp::Ordering, sync::Arc};

use sqlparser::{
    ast::{self, SetExpr, Spanned},
    tokenizer::Location,
};

use super::{
    Binder, Output, assignment,
    columns::{coerce_column, values_plan},
    computed::{check_excluding_arbiter, no_arbiter},
    expr::{Clause, ExprBinder},
    from::{Ctes, Item, Surroundings},
    place::Place,
    scope::{Names, Scope, ScopeTable, name_parts},
    target::unique_index,
    written::Written,
};
use crate::{
    catalog::{Column, ColumnId, Identity, Relation, Table, routine::Event},
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    plan::{Change, ConflictAction, Delete, Insert, Mark, OnConflict, Plan, Update, table_of},
    types::{DataType, convert::CastContext},
};

/// What becomes of values that are given for identity columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Overriding {
    /// They are refused where they are generated ALWAYS.
    No,
    /// They are ignored (`OVERRIDING USER VALUE`).
    User,
    /// They count (`OVERRIDING SYSTEM VALUE`).
    System,
}

impl Overriding {
    /// See `parse::rescue` for the words that stand for it.
    fn of(insert: &ast::Insert) -> Overriding {
        match insert {
            ast::Insert { overwrite: true, .. } => Overriding::System,
            ast::Insert { has_table_keyword: true, .. } => Overriding::User,
            _ => Overriding::No,
        }
    }

    fn ignores(self, column: &Column) -> bool {
        self == Overriding::User && column.identity.is_some()
    }

    fn check(self, table: &Table, position: usize) -> Result<()> {
        let column = &table.columns[position];
        match (self, column.identity) {
            (Overriding::No, Some(Identity::Always)) => Err(generated_always(&column.name)),
            _ => must_not_be_generated(table, column),
        }
    }
}

/// The columns that an INSERT gives values to.
#[derive(Clone, Copy)]
pub(super) struct Listed<'i> {
    /// None: the first ones of the table.
    columns: &'i [ast::ObjectName],
    overriding: Overriding,
}

impl Listed<'_> {
    pub fn new(columns: &[ast::ObjectName]) -> Listed<'_> {
        Listed { columns, overriding: Overriding::No }
    }
}

impl Binder<'_> {
    pub(super) fn insert(&self, insert: &ast::Insert, ctes: Ctes) -> Result<Output> {
        let ast::TableObject::TableName(name) = &insert.table else {
            return Err(SqlError::unsupported("this target of INSERT"));
        };
        if insert.or.is_some() || insert.replace_into {
            return Err(SqlError::unsupported("this form of INSERT"));
        }
        let alias = insert.table_alias.as_ref().map(|alias| fold(&alias.alias));
        let written =
            Written::new(self, &super::view::as_written(self.relation(name)?, alias.as_deref()), Event::Insert)?;
        let (target, targets) = self.targets(written.target())?;
        let source = match &insert.source {
            None => self.completed(Plan::one_row(), &written, &[])?,
            Some(query) => self.insert_source(query, insert, &written, &ctes)?,
        };

        let scope = written.scope(alias.as_deref(), None);
        let on_conflict = match &insert.on {
            None => None,
            Some(ast::OnInsert::OnConflict(conflict)) => Some(self.on_conflict(conflict, &written, &scope, &ctes)?),
            Some(_) => return Err(SqlError::unsupported("ON DUPLICATE KEY")),
        };
        let change = Change::Insert(Insert { target, targets, source, on_conflict, returning: None });
        self.with_returning(change, &written, insert.returning.as_deref(), (&scope, &ctes))
    }

    /// Returns the places of `count` values: those that are listed, or else the first columns. `None`: the value is ignored.
    fn insert_places(
        &self,
        listed: Listed<'_>,
        written: &Written,
        count: usize,
        at: Location,
    ) -> Result<Vec<Option<Place>>> {
        let (mut expressions, mut places) = (self.detached(), Vec::<Place>::new());
        let unlisted = if listed.columns.is_empty() { count.min(written.named().columns().len()) } else { 0 };
        for position in 0..unlisted.max(listed.columns.len()) {
            let name = listed.columns.get(position);
            let place = match name {
                Some(name) => Place::bind(&mut expressions, written, name, Event::Insert)?,
                None => Place::column(&expressions, written, position, Event::Insert)?,
            };
            if places.iter().any(|earlier| earlier.clashes(&place)) {
                let message =
                    format!("column \"{}\" specified more than once", written.table.columns()[place.position].name);
                return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message)
                    .at(name.and_then(|name| self.position(name.span().start))));
            }
            places.push(place);
        }
        if !expressions.collected.is_empty() {
            return Err(SqlError::unsupported("a subquery in the list of columns"));
        }
        let counts = |place: &Place| !listed.overriding.ignores(&written.table.columns()[place.position]);
        let message = match count.cmp(&places.len()) {
            Ordering::Equal => return Ok(places.into_iter().map(|place| Some(place).filter(counts)).collect()),
            Ordering::Greater => "INSERT has more expressions than target columns",
            Ordering::Less => "INSERT has more target columns than expressions",
        };
        Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(self.position(at)))
    }

    fn insert_source(&self, query: &ast::Query, insert: &ast::Insert, written: &Written, ctes: &Ctes) -> Result<Plan> {
        let listed = Listed { columns: &insert.columns, overriding: Overriding::of(insert) };
        let plain = query.with.is_none() && query.order_by.is_none() && query.limit_clause.is_none();
        if let (SetExpr::Values(values), true) = (&*query.body, plain)
            && !values.rows.iter().flat_map(|row| &row.content).any(super::field::is_star)
        {
            return self.insert_values(values, listed, written, None, ctes);
        }
        let (mut plan, outputs) = self.query(query, None, ctes)?;
        let places = self.insert_places(listed, written, outputs.len(), query.span().start)?;
        for (index, (output, place)) in outputs.iter().zip(&places).enumerate() {
            let Some(place) = place else { continue };
            listed.overriding.check(table_of(&written.table), place.position)?;
            if output.ty != place.ty || place.typmod != -1 {
                // For the message.
                place.coerce(Expr::null(output.ty))?;
                plan = coerce_column(plan, index, place.ty, place.typmod, CastContext::Assignment)?;
            }
        }
        self.completed(plan, written, &places)
    }

    pub(super) fn insert_values(
        &self,
        values: &ast::Values,
        listed: Listed<'_>,
        written: &Written,
        up: Option<&Names<'_>>,
        ctes: &Ctes,
    ) -> Result<Plan> {
        let width = values.rows.first().map_or(0, |row| row.content.len());
        if values.rows.iter().any(|row| row.content.len() != width) {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "VALUES lists must all be the same length"));
        }
        let last = values.rows.first().and_then(|row| row.content.last());
        let places =
            self.insert_places(listed, written, width, last.map_or(Location::empty(), |expr| expr.span().start))?;
        // A column that is DEFAULT in every row is as good as not listed.
        let has_value = |(index, place): &(usize, Place)| {
            !place.is_whole() || !values.rows.iter().all(|row| is_default(&row.content[*index]))
        };
        let given: Vec<(usize, Place)> = places
            .into_iter()
            .enumerate()
            .filter_map(|(index, place)| Some((index, place?)))
            .filter(has_value)
            .collect();
        given.iter().try_for_each(|(_, place)| listed.overriding.check(table_of(&written.table), place.position))?;
        let mut expressions = self.detached();
        (expressions.ctes, expressions.names.up) = (ctes.clone(), up);
        if values.rows.len() == 1 {
            expressions.clause = Clause::SingleRow;
        }
        let mut rows: Vec<Vec<Expr>> = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            rows.push(
                given
                    .iter()
                    .map(|(index, place)| expressions.value_for(place, written, &row.content[*index]))
                    .collect::<Result<_>>()?,
            );
        }
        // The calls of a single row and of its defaults are made in the order of the table's columns: `currval` finds the row's own number.
        if let [row] = &rows[..]
            && (!expressions.collected.is_empty() || row.iter().any(Expr::calls_volatile_routine))
        {
            let row =
                self.with_defaults(given.iter().map(|(_, place)| place).zip(row.clone()), written, &mut expressions)?;
            let types = written.table.columns().iter().map(|column| column.ty).collect();
            return values_plan(&mut expressions, vec![row], types);
        }
        let (types, places): (_, Vec<_>) = given.into_iter().map(|(_, place)| (place.ty, Some(place))).unzip();
        self.completed(values_plan(&mut expressions, rows, types)?, written, &places)
    }

    /// Returns a row of the whole table, with `values` in their places and the defaults of the other columns.
    fn with_defaults<'p>(
        &self,
        values: impl Iterator<Item = (&'p Place, Expr)>,
        written: &Written,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<Vec<Expr>> {
        let table = table_of(&written.table);
        let mut row = vec![None; table.columns.len()];
        for (place, value) in values {
            let before = row[place.position].take().unwrap_or(Expr::null(table.columns[place.position].ty));
            row[place.position] = Some(place.assign(before, value)?);
        }
        let columns = row.into_iter().zip(&table.columns);
        columns.map(|(given, column)| given.map_or_else(|| self.default(table, column, expressions), Ok)).collect()
    }

    /// Rows of values for `places` become rows of the whole table: the other columns get their defaults.
    fn completed(&self, plan: Plan, written: &Written, places: &[Option<Place>]) -> Result<Plan> {
        let table = table_of(&written.table);
        let whole = |place: &Option<Place>| place.as_ref().filter(|place| place.is_whole()).map(|place| place.position);
        if places.iter().map(whole).eq((0..table.columns.len()).map(Some)) {
            return Ok(plan);
        }
        let given = places.iter().enumerate();
        let given =
            given.filter_map(|(slot, place)| place.as_ref().map(|place| (place, Expr::Column { slot, ty: place.ty })));
        let mut expressions = self.detached();
        let mut row = self.with_defaults(given, written, &mut expressions)?;
        // Constant rows stay constant rows.
        if let (Plan::Values { rows, .. }, true) = (&plan, expressions.collected.is_empty())
            && !rows.is_empty()
        {
            let rows = rows.iter().map(|values| row.iter().map(|expr| substitute(expr, values)).collect()).collect();
            return Ok(Plan::Values { rows, types: table.columns.iter().map(|column| column.ty).collect() });
        }
        let mut exprs: Vec<&mut Expr> = row.iter_mut().collect();
        let input = expressions.collected.attach(plan, &mut exprs)?;
        Ok(Plan::Project { input: Box::new(input), expressions: row })
    }

    pub(super) fn fed_insert(
        &self,
        relation: &Arc<Relation>,
        columns: &[usize],
        condition: Option<&str>,
    ) -> Result<Insert> {
        self.writable(relation, "copy to")?;
        let (written, (target, targets)) = (Written::new(self, relation, Event::Insert)?, self.targets(relation)?);
        let all: Vec<usize> = (0..relation.columns().len()).collect();
        let columns = if columns.is_empty() { &all } else { columns };
        let places = columns
            .iter()
            .map(|position| Place::column(&self.detached(), &written, *position, Event::Insert).map(Some));
        let places = places.collect::<Result<Vec<_>>>()?;
        let types = places.iter().flatten().map(|place| place.ty).collect();
        let mut source = self.completed(Plan::Values { rows: Vec::new(), types }, &written, &places)?;
        if let Some(condition) = condition {
            source = Plan::Filter { input: Box::new(source), predicate: self.fed_condition(relation, condition)? };
        }
        Ok(Insert { target, targets, source, on_conflict: None, returning: None })
    }

    /// The WHERE of COPY, over a row with its defaults.
    fn fed_condition(&self, relation: &Arc<Relation>, text: &str) -> Result<Expr> {
        let scope = Scope::of_relation(relation, None, None);
        let mut expressions = ExprBinder::new(self, Names { scope: &scope, up: None }, None, Clause::Where);
        let mut condition = expressions.condition(&crate::parse::parse_written_expression(text)?)?;
        let table = table_of(relation);
        let is_generated = |slot: &usize| table.details.generated.contains_key(&table.columns[*slot].id);
        if !expressions.collected.is_empty() || condition.columns().iter().any(is_generated) {
            return Err(SqlError::unsupported("a subquery, a sequence or a generated column in the WHERE of COPY"));
        }
        self.read_all(&mut condition)?;
        Ok(condition)
    }

    /// The position of the index that is the arbiter; `None`: all are.
    fn conflict_index(
        &self,
        conflict: &ast::OnConflict,
        relation: &Arc<Relation>,
        scope: &Scope,
    ) -> Result<Option<usize>> {
        let table = table_of(relation);
        let index = match &conflict.conflict_target {
            None => None,
            Some(ast::ConflictTarget::Columns(names)) => {
                let mut ids: Vec<ColumnId> = Vec::new();
                for name in names {
                    let mut names = ExprBinder::new(self, Names { scope, up: None }, None, Clause::Check);
                    let id = match self.without_needs(|| names.identifier(name))? {
                        Expr::Column { slot, .. } if slot < table.columns.len() => table.columns[slot].id,
                        _ => return Err(no_arbiter(relation, &[])),
                    };
                    if !ids.contains(&id) {
                        ids.push(id);
                    }
                }
                Some(unique_index(table, &ids).ok_or_else(|| no_arbiter(relation, &ids))?)
            }
            Some(ast::ConflictTarget::OnConstraint(name)) => {
                Some(self.named_arbiter(relation, &name_parts(name)?.pop().unwrap_or_default(), scope)?)
            }
        };
        check_excluding_arbiter(table, index, conflict.action != ast::OnConflictAction::DoNothing)?;
        Ok(index)
    }

    fn on_conflict(
        &self,
        conflict: &ast::OnConflict,
        written: &Written,
        scope: &Scope,
        ctes: &Ctes,
    ) -> Result<OnConflict> {
        let relation = &written.table;
        let table = table_of(relation);
        let is_definition = self.variables.is_some_and(|variables| variables.is_definition());
        let index = match self.conflict_index(conflict, relation, scope) {
            Err(error) if is_definition && error.state() == SqlState::INVALID_COLUMN_REFERENCE => None,
            index => index?,
        };
        if let Some(index) = index {
            // Whoever learns what conflicts has read it.
            table.indexes[index].columns.iter().for_each(|key| written.reads(self, table.slot(key.column)));
        }
        let ast::OnConflictAction::DoUpdate(update) = &conflict.action else {
            return Ok(OnConflict { index, action: ConflictAction::Nothing });
        };
        if conflict.conflict_target.is_none() {
            let message = "ON CONFLICT DO UPDATE requires inference specification or constraint name";
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        // The existing row, then the one proposed under the name `excluded`.
        let mut both = scope.clone();
        let mut excluded = written.scope(Some("excluded"), None);
        excluded.tables = vec![ScopeTable { relation: None, ..excluded.tables.remove(0) }];
        both.append(excluded, table.columns.len());
        // Unqualified names mean the existing row.
        for column in both.columns.iter_mut().skip(scope.columns.len()) {
            column.hidden = true;
            // The proposed row is the client's own.
            column.origin = None;
        }
        let mut expressions = ExprBinder::new(self, Names { scope: &both, up: None }, ctes.clone(), Clause::Set);
        let mut assignments = assignment::bind(&mut expressions, written, &update.assignments)?;
        let mut filter = match &update.selection {
            Some(selection) => Some(expressions.within(Clause::Where, |this| this.condition(selection))?),
            None => None,
        };
        if let Some(filter) = filter.as_mut().filter(|_| !expressions.collected.is_empty()) {
            expressions.collected.early.guard_by(filter, assignments.iter_mut().map(|(_, value)| value));
        }
        let mut exprs: Vec<&mut Expr> =
            filter.iter_mut().chain(assignments.iter_mut().map(|(_, value)| value)).collect();
        let row = Plan::outer_row(table.columns.iter().chain(&table.columns).map(|column| column.ty).collect());
        let subplan =
            Some(expressions.collected.attach(row, &mut exprs)?).filter(|_| !expressions.collected.is_empty());
        Ok(OnConflict { index, action: ConflictAction::Update { assignments, filter, subplan } })
    }

    pub(super) fn update(&self, update: &ast::Update, ctes: Ctes) -> Result<Output> {
        if !update.table.joins.is_empty() || update.limit.is_some() || !update.order_by.is_empty() {
            return Err(SqlError::unsupported("this form of UPDATE"));
        }
        let from: &[ast::TableWithJoins] = match &update.from {
            None => &[],
            Some(ast::UpdateTableFromKind::AfterSet(from) | ast::UpdateTableFromKind::BeforeSet(from)) => from,
        };
        let (written, item) = self.changed(&update.table.relation, from, Event::Update, &ctes)?;
        let (target, targets) = self.targets(written.target())?;
        let Item { mut plan, scope } = item;
        let mark = changed_mark(&scope)?;
        let mut expressions = ExprBinder::new(self, Names { scope: &scope, up: None }, ctes.clone(), Clause::Where);
        plan = self.restricted(plan, update.selection.as_ref(), &mut expressions)?;
        let mut assignments =
            expressions.within(Clause::Set, |this| assignment::bind(this, &written, &update.assignments))?;
        let mut values: Vec<&mut Expr> = assignments.iter_mut().map(|(_, expr)| expr).collect();
        plan = expressions.collected.attach(plan, &mut values)?;
        let change =
            Change::Update(Update { target, targets, source: plan, mark, locked: false, assignments, returning: None });
        self.with_returning(change, &written, update.returning.as_deref(), (&scope, &ctes))
    }

    pub(super) fn delete(&self, delete: &ast::Delete, ctes: Ctes) -> Result<Output> {
        let (ast::FromTable::WithFromKeyword(from) | ast::FromTable::WithoutKeyword(from)) = &delete.from;
        let [table] = &from[..] else { return Err(SqlError::unsupported("DELETE from several tables")) };
        if !table.joins.is_empty() || !delete.tables.is_empty() || delete.limit.is_some() || !delete.order_by.is_empty()
        {
            return Err(SqlError::unsupported("this form of DELETE"));
        }
        let using = delete.using.as_deref().unwrap_or(&[]);
        let (written, item) = self.changed(&table.relation, using, Event::Delete, &ctes)?;
        let (target, targets) = self.targets(written.target())?;
        let Item { plan, scope } = item;
        let mark = changed_mark(&scope)?;
        let mut expressions = ExprBinder::new(self, Names { scope: &scope, up: None }, ctes.clone(), Clause::Where);
        let source = self.restricted(plan, delete.selection.as_ref(), &mut expressions)?;
        let change = Change::Delete(Delete { target, targets, source, mark, locked: false, returning: None });
        self.with_returning(change, &written, delete.returning.as_deref(), (&scope, &ctes))
    }

    /// The table that UPDATE or DELETE changes, with its keys, joined with the other tables.
    fn changed(
        &self,
        table: &ast::TableFactor,
        others: &[ast::TableWithJoins],
        event: Event,
        ctes: &Ctes,
    ) -> Result<(Written, Item)> {
        let ast::TableFactor::Table { name, alias, args: None, sample: None, .. } = table else {
            return Err(SqlError::unsupported("this target"));
        };
        let written = Written::new(self, &self.relation(name)?, event)?;
        let alias = alias.as_ref().map(|alias| fold(&alias.name));
        let Item { mut plan, scope } = self.relation_item(&written.base, alias.as_deref(), true)?;
        let mut key = scope.tables[0].key;
        if let Some(view) = written.base.view() {
            // Its rows have no keys, but the place of one.
            let expressions =
                plan.columns().into_iter().take(view.columns.len()).chain([Expr::null(DataType::BYTEA)]).collect();
            (plan, key) =
                (Plan::Project { input: Box::new(plan), expressions }, Some((view.columns.len(), self.new_mark())));
        }
        let mut item = Item { plan: written.restrict(self, plan)?, scope: written.scope(alias.as_deref(), key) };
        if !others.is_empty() {
            item = super::from::cross(
                item,
                self.from(others, Surroundings { up: None, ctes, locks: &[], identifies: false })?,
            )?;
        }
        Ok((written, item))
    }

    pub(super) fn restricted(
        &self,
        plan: Plan,
        selection: Option<&ast::Expr>,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<Plan> {
        let Some(selection) = selection else { return Ok(plan) };
        let mut predicate =
            super::current::condition(expressions, selection).unwrap_or_else(|| expressions.condition(selection))?;
        let input = expressions.collected.attach(plan, &mut [&mut predicate])?;
        Ok(Plan::Filter { input: Box::new(input), predicate })
    }
}

/// The mark of the table that UPDATE or DELETE changes, the first of its scope.
pub(super) fn changed_mark(scope: &Scope) -> Result<Mark> {
    let key = scope.tables.first().and_then(|table| table.key);
    key.map(|(_, mark)| mark).ok_or_else(|| SqlError::internal("a changed table without keys"))
}

pub(super) fn is_default(syntax: &ast::Expr) -> bool {
    matches!(syntax, ast::Expr::Identifier(ident)
        if ident.quote_style.is_none() && ident.value.eq_ignore_ascii_case("default"))
}

pub(super) fn is_generated(table: &Table, column: &Column) -> bool {
    table.details.generated.contains_key(&column.id)
}

fn must_not_be_generated(table: &Table, column: &Column) -> Result<()> {
    if !is_generated(table, column) {
        return Ok(());
    }
    let name = &column.name;
    Err(SqlError::new(SqlState("428C9"), format!("cannot insert a non-DEFAULT value into column \"{name}\""))
        .detail(format!("Column \"{name}\" is a generated column.")))
}

fn generated_always(column: &str) -> SqlError {
    SqlError::new(SqlState("428C9"), format!("cannot insert a non-DEFAULT value into column \"{column}\""))
        .detail(format!("Column \"{column}\" is an identity column defined as GENERATED ALWAYS."))
        .hint("Use OVERRIDING SYSTEM VALUE to override.")
}

/// The columns of an expression replaced by the expressions of a row.
fn substitute(expr: &Expr, row: &[Expr]) -> Expr {
    expr.clone().transform(&mut |part| match part {
        Expr::Column { slot, .. } => row[slot].clone(),
        other => other,
    })
}
