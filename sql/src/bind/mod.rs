//! From syntax to plans: names are looked up, types inferred and coerced as PostgreSQL does. Synchronous: all it needs of
//! the catalog is in the [`CatalogView`].
//!
//! Reading order: `scope` (what names mean), `expr` (expressions), `call` (functions, aggregates, windows), `collect`
//! (what expressions need of the plan below them: subqueries, aggregates), `literal`, `from` (tables and joins), `select`, `grouping`,
//! `view` (what names mean in a view), `change` (INSERT, UPDATE, DELETE), `written` (changes through views), `target` (constraints).

mod assignment;
mod build;
mod call;
mod change;
mod citext;
mod clauses;
mod collect;
mod columns;
mod comparable;
mod computed;
mod condition;
mod constants;
mod current;
mod derived;
mod domain;
mod early;
mod expansions;
mod expr;
mod field;
mod from;
mod grouping;
mod guard;
mod limit;
mod literal;
mod merge;
mod named;
mod names;
mod outer;
mod output;
mod place;
mod recursion;
mod returning;
mod rollup;
mod routine;
mod row_expression;
mod sample;
mod scope;
mod select;
mod sets;
mod show;
mod signature;
mod special;
mod subscript;
mod table_function;
mod target;
mod traversal;
mod using;
mod view;
mod window;
mod written;

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
};

use auth::privilege::Privileges;
use base::TableId;
use sqlparser::{ast, tokenizer::Location};

use self::{expansions::Expansions, scope::Scope};
use crate::{
    access::{Needs, OnBehalf},
    catalog::{self, CatalogView, ColumnId, Relation, RelationKind},
    error::{Result, SqlError, SqlState},
    expr::Expr,
    parse::{self, depth::LEVELS_MAX},
    plan::{self, ExplainOptions, Mark, OutputColumn, Plan, Statement, Tree},
    types::{DataType, convert::CastContext, user::Attribute},
};

pub use self::{
    computed::{bind_index_expression, routines_needed},
    constants::Constants,
    view::{Mention, columns_read, grouping_keys, refill_text},
};
pub use self::{
    current::{identifies_rows, identify_rows},
    domain::{check_default, domain_checks, result_checks},
    names::Variables,
    routine::{Arguments, bind_body, body_text, procedure_of, result_columns},
    row_expression::{RowExpression, bind_expression},
    show::{Subject, extension_of, show_body, show_expression, show_view},
    signature::instantiate,
    subscript::Subscripts,
    written::updatable_columns,
};
pub(crate) use self::{
    scope::shift_columns,
    select::is_change,
    view::{named_relations, unread_literals},
};

/// What binding depends on besides the catalog.
pub struct BindOptions<'a> {
    /// The text that the syntax tree was parsed from, for positions in errors.
    pub source: &'a str,
    /// Types of the parameters where the client gave them (`DataType(0)` or missing: to be inferred).
    pub parameters: &'a [DataType],
}

/// A bound statement.
#[derive(Clone, Debug)]
pub struct Bound {
    pub statement: Statement,
    pub parameters: Vec<DataType>,
    /// `None` when it returns no rows.
    pub columns: Option<Vec<OutputColumn>>,
    /// Every stored relation whose descriptor the plan rests on (`Txn::depend_on`).
    pub relations: BTreeMap<TableId, Arc<Relation>>,
    /// The types of users that it rests on.
    pub types: BTreeSet<DataType>,
    /// The relations that its own text names.
    pub mentions: Vec<Mention>,
    /// The composite types that its own text takes apart, with the numbers of their fields.
    pub widths: BTreeMap<DataType, usize>,
    /// What whoever runs it must be allowed.
    pub needs: Needs,
    /// OIDs of the functions of users that it rests on, those of triggers included: if there are any, it may run statements.
    pub routines: BTreeSet<u32>,
}

/// Whether [`bind_statement`] is for this statement: queries, changes of rows, EXPLAIN of them.
pub fn is_plannable(statement: &ast::Statement) -> bool {
    use ast::Statement as S;
    match statement {
        S::Query(_) | S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_) => true,
        S::Explain { statement, .. } => is_plannable(statement),
        _ => false,
    }
}

/// Binds a query, a change, EXPLAIN of one of them, or the arguments of CALL.
pub fn bind_statement(
    statement: &ast::Statement,
    catalog: &dyn CatalogView,
    options: &BindOptions<'_>,
) -> Result<Bound> {
    bind_with(catalog, options, None, &|binder| binder.statement(statement))
}

/// As [`bind_statement`], for a statement of a function's body: names may be those of its variables.
pub fn bind_statement_within(
    statement: &ast::Statement,
    catalog: &dyn CatalogView,
    options: &BindOptions<'_>,
    variables: &dyn Variables,
) -> Result<Bound> {
    bind_with(catalog, options, Some(variables), &|binder| binder.statement(statement))
}

/// Binds the query of a new view. Views that it names are not looked into: what it says about them are their columns.
pub fn bind_view(query: &ast::Query, catalog: &dyn CatalogView, options: &BindOptions<'_>) -> Result<Bound> {
    bind_with(catalog, options, None, &|binder| {
        binder.is_definition.set(true);
        binder.top_query(query)
    })
}

/// Binds a query alone (CREATE TABLE AS, COPY (query)).
pub fn bind_query(query: &ast::Query, catalog: &dyn CatalogView, options: &BindOptions<'_>) -> Result<Bound> {
    bind_with(catalog, options, None, &|binder| binder.top_query(query))
}

/// Binds the condition of a domain once, so that a bad one is refused.
pub fn bind_domain_check(text: &str, (ty, typmod): (DataType, i32), catalog: &dyn CatalogView) -> Result<()> {
    let binder = Binder::new(catalog, text, Vec::new());
    let value = OutputColumn { name: "value".to_owned(), ty, typmod, origin: None, domain: None };
    binder.check(text, &Scope::of_columns("", &[value])).map(drop)
}

/// Binds the condition of a trigger, over rows of (old row, new row).
pub fn bind_trigger_condition(text: &str, relation: &Arc<Relation>, catalog: &dyn CatalogView) -> Result<Expr> {
    Binder::new(catalog, text, Vec::new()).trigger_condition(text, relation)
}

/// An INSERT whose source is fed from outside (COPY): the source begins with `Plan::Values` without rows. The caller gives
/// rows of `columns` (positions; empty: all) to `exec::Inserter`. With the text of a `condition` the source ends in a filter.
pub fn bind_insert(
    relation: &Arc<Relation>,
    columns: &[usize],
    condition: Option<&str>,
    catalog: &dyn CatalogView,
) -> Result<(plan::Insert, Needs)> {
    let binder = Binder::new(catalog, "", Vec::new());
    let insert = binder.fed_insert(relation, columns, condition)?;
    Ok((insert, binder.needs.into_inner()))
}

/// A table that is written to, with its constraints.
pub fn bind_target(relation: &Arc<Relation>, catalog: &dyn CatalogView) -> Result<Arc<plan::Target>> {
    let binder = Binder::new(catalog, "", Vec::new());
    binder.targets(relation).map(|(target, _)| target)
}

/// A type as written, with its modifier (-1: none).
pub fn data_type(ty: &ast::DataType, catalog: &dyn CatalogView) -> Result<(DataType, i32)> {
    catalog::types::data_type(&ty.to_string(), catalog)
}

/// What a statement brings back, before parameters are settled.
pub(crate) struct Output {
    pub statement: Statement,
    pub columns: Option<Vec<OutputColumn>>,
}

/// Binds, and a second time where a parameter's type became known only after it was first met.
fn bind_with(
    catalog: &dyn CatalogView,
    options: &BindOptions<'_>,
    variables: Option<&dyn Variables>,
    bind: &dyn Fn(&Binder<'_>) -> Result<Output>,
) -> Result<Bound> {
    let mut known: Vec<DataType> =
        options.parameters.iter().map(|ty| if ty.0 == 0 { DataType::UNKNOWN } else { *ty }).collect();
    for round in 0..2 {
        let mut binder = Binder::new(catalog, options.source, known.clone());
        binder.variables = variables;
        let mut output = bind(&binder)?;
        if levels(&output.statement) > LEVELS_MAX {
            return Err(SqlError::too_deep());
        }
        comparable::check(&output.statement)?;
        let count = binder.parameters.borrow().len();
        let mut found = vec![DataType::UNKNOWN; count];
        let (mut conflict, mut lost) = (None, None);
        let mut read = Ok(());
        statement_exprs(&mut output.statement, &mut |expr| {
            if read.is_ok() {
                read = binder.read_all(expr);
            }
            expr.walk(&mut |part| {
                lost = lost.take().or_else(|| collect::misplaced(part));
                if let Expr::Parameter { index, ty } = part {
                    match found[*index] {
                        DataType::UNKNOWN => found[*index] = *ty,
                        seen if seen != *ty => conflict = Some((*index, seen, *ty)),
                        _ => {}
                    }
                }
            });
        });
        read?;
        lost.map_or(Ok(()), Err)?;
        if let Some((index, seen, other)) = conflict {
            if round == 1 {
                let message = format!("inconsistent types deduced for parameter ${}", index + 1);
                return Err(SqlError::new(SqlState("42P08"), message).detail(format!("{seen} versus {other}")));
            }
            known = found;
            continue;
        }
        for (index, ty) in found.iter_mut().enumerate() {
            if *ty == DataType::UNKNOWN {
                *ty = binder.parameters.borrow().get(index).copied().unwrap_or(DataType::UNKNOWN);
            }
            // A routine need not use each of its arguments.
            if *ty == DataType::UNKNOWN && variables.is_none() {
                let message = format!("could not determine data type of parameter ${}", index + 1);
                return Err(SqlError::new(SqlState::INDETERMINATE_DATATYPE, message));
            }
        }
        output
            .columns
            .iter_mut()
            .flatten()
            .filter(|column| column.ty == DataType::RECORD)
            .for_each(|column| column.typmod = -1);
        return Ok(Bound {
            statement: output.statement,
            parameters: found,
            columns: output.columns,
            relations: binder.relations.into_inner(),
            types: binder.types.into_inner(),
            mentions: binder.mentions.into_inner(),
            widths: binder.widths.into_inner(),
            needs: binder.needs.into_inner(),
            routines: binder.routines.into_inner(),
        });
    }
    Err(SqlError::internal("binding did not settle"))
}

/// Levels of the statement's plan.
fn levels(statement: &Statement) -> usize {
    match statement {
        Statement::Query(plan) => plan.levels(),
        Statement::Change(change) => change.source().levels(),
        Statement::Explain { statement, .. } => levels(statement),
    }
}

fn statement_exprs(statement: &mut Statement, visit: &mut dyn FnMut(&mut Expr)) {
    match statement {
        Statement::Query(plan) => plan.for_each_expr_mut(0, &mut |expr, _| visit(expr)),
        Statement::Change(change) => {
            // The change itself is a node too: wrap it for the walk.
            let taken = std::mem::replace(&mut **change, plan::Change::placeholder());
            let mut plan = Plan::Change(Box::new(taken));
            plan.for_each_expr_mut(0, &mut |expr, _| visit(expr));
            if let Plan::Change(taken) = plan {
                *change = taken;
            }
        }
        Statement::Explain { statement, .. } => statement_exprs(statement, visit),
    }
}

/// What is shared by all levels of one statement.
pub(crate) struct Binder<'a> {
    catalog: &'a dyn CatalogView,
    source: parse::Source<'a>,
    /// Known types; grows with the parameters met.
    parameters: RefCell<Vec<DataType>>,
    relations: RefCell<BTreeMap<TableId, Arc<Relation>>>,
    types: RefCell<BTreeSet<DataType>>,
    mentions: RefCell<Vec<Mention>>,
    widths: RefCell<BTreeMap<DataType, usize>>,
    next_cte: Cell<u32>,
    next_mark: Cell<Mark>,
    expansions: Rc<Expansions>,
    /// A view is being made: others in it are not looked into.
    is_definition: Cell<bool>,
    /// Queries within each other, those of views included.
    query_depth: Cell<usize>,
    needs: RefCell<Needs>,
    /// The view that is being bound: it reads with its owner's rights, and names mean what they mean to it.
    view: RefCell<Option<Arc<Relation>>>,
    /// What is bound now is the table's own (defaults, checks): it needs nothing.
    unchecked: Cell<bool>,
    /// Of the function whose body is bound.
    variables: Option<&'a dyn Variables>,
    /// See [`Bound::routines`].
    routines: RefCell<BTreeSet<u32>>,
    /// Functions that are being replaced by their expressions, within each other.
    inlining: Cell<u32>,
    /// The fields of columns of type `record`. As in PostgreSQL, the modifier of such a column is its position here.
    records: RefCell<Vec<Vec<Attribute>>>,
    /// Calls that subqueries have left for the queries around them (`outer`).
    outer_aggregates: RefCell<Vec<plan::AggregateCall>>,
}

const QUERY_DEPTH_MAX: usize = 1000;
/// Tables of one FROM clause, and subqueries and sequence calls of one clause: each puts a node on top of the others that passes all
/// their columns on, so that planning takes time with the cube of their number.
const NODES_MAX: usize = 500;

impl<'a> Binder<'a> {
    fn new(catalog: &'a dyn CatalogView, source: &'a str, parameters: Vec<DataType>) -> Binder<'a> {
        Binder {
            catalog,
            source: parse::Source::new(source),
            parameters: RefCell::new(parameters),
            relations: RefCell::default(),
            types: RefCell::default(),
            mentions: RefCell::default(),
            widths: RefCell::default(),
            next_cte: Cell::new(1),
            next_mark: Cell::new(1),
            expansions: Rc::default(),
            is_definition: Cell::new(false),
            query_depth: Cell::new(0),
            needs: RefCell::default(),
            view: RefCell::default(),
            unchecked: Cell::new(false),
            variables: None,
            routines: RefCell::default(),
            inlining: Cell::new(0),
            records: RefCell::default(),
            outer_aggregates: RefCell::default(),
        }
    }

    fn statement(&self, statement: &ast::Statement) -> Result<Output> {
        match statement {
            ast::Statement::Query(query) => self.top_query(query),
            ast::Statement::Insert(insert) => self.insert(insert, None),
            ast::Statement::Update(update) => self.update(update, None),
            ast::Statement::Delete(delete) => self.delete(delete, None),
            ast::Statement::Merge(merge) => merge::bind(self, merge, &None),
            ast::Statement::Call(call) => routine::call_statement(self, call),
            ast::Statement::Explain { statement, analyze, verbose, options, .. } => {
                self.explain(statement, (*analyze, *verbose), options.as_deref().unwrap_or(&[]))
            }
            _ => Err(SqlError::unsupported("this statement")),
        }
    }

    fn explain(
        &self,
        statement: &ast::Statement,
        (mut analyze, mut verbose): (bool, bool),
        options: &[ast::UtilityOption],
    ) -> Result<Output> {
        let (mut timing, mut summary, mut costs, mut is_json) = (None, None, true, false);
        for option in options {
            let value = option.arg.as_ref().map_or(String::new(), |arg| arg.to_string().to_lowercase());
            let value = value.trim_matches(['\'', '"']);
            let on = !matches!(value, "false" | "off" | "0");
            match option.name.value.to_lowercase().as_str() {
                "analyze" => analyze = on,
                "timing" => timing = Some(on),
                "summary" => summary = Some(on),
                "costs" => costs = on,
                "verbose" => verbose = on,
                // Accepted: what they would add is not measured.
                "buffers" | "settings" | "wal" => {}
                "format" if matches!(value, "text" | "json") => is_json = value == "json",
                "format" => return Err(SqlError::unsupported("this EXPLAIN format")),
                other => {
                    let message = format!("unrecognized EXPLAIN option \"{other}\"");
                    return Err(
                        SqlError::new(SqlState::SYNTAX_ERROR, message).at(self.position(option.name.span.start))
                    );
                }
            }
        }
        if timing == Some(true) && !analyze {
            let message = "EXPLAIN option TIMING requires ANALYZE";
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let options = ExplainOptions {
            analyze,
            timing: timing.unwrap_or(true),
            summary: summary.unwrap_or(analyze),
            costs,
            verbose,
            is_json,
        };
        let inner = self.statement(statement)?;
        let ty = if is_json { DataType::JSON } else { DataType::TEXT };
        let column = OutputColumn { name: "QUERY PLAN".to_owned(), ty, typmod: -1, origin: None, domain: None };
        Ok(Output {
            statement: Statement::Explain { options, statement: Box::new(inner.statement) },
            columns: Some(vec![column]),
        })
    }

    /// Character position of a place in the source, for errors.
    fn position(&self, location: Location) -> Option<u32> {
        self.source.position(location)
    }

    /// A relation by name, noted as one the plan rests on.
    fn relation(&self, name: &ast::ObjectName) -> Result<Arc<Relation>> {
        let (schema, table) = scope::qualified(name)?;
        if let Some(view) = &*self.view.borrow() {
            let found = self.meant(view, schema.as_deref(), &table)?;
            self.note(&found);
            return Ok(found);
        }
        let found = self.catalog.relation(schema.as_deref(), &table).ok_or_else(|| {
            let shown = match &schema {
                Some(schema) => format!("{schema}.{table}"),
                None => table.clone(),
            };
            let position = self.position(sqlparser::ast::Spanned::span(name).start);
            SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{shown}\" does not exist")).at(position)
        })?;
        self.note(&found);
        if schema.is_some() {
            self.needs.borrow_mut().schema(found.schema_oid);
        }
        let at = ast::Spanned::span(name).start;
        self.mentions.borrow_mut().push(Mention { schema, name: table, at, relation: Arc::clone(&found) });
        Ok(found)
    }

    fn on_behalf(&self) -> OnBehalf {
        self.view.borrow().as_ref().map(|view| view.id)
    }

    /// Notes that whoever runs the statement must be allowed this.
    fn need(&self, relation: &Arc<Relation>, privilege: Privileges) {
        self.needs.borrow_mut().relation(self.on_behalf(), relation, privilege);
    }

    /// The same for one column.
    fn need_column(&self, relation: &Arc<Relation>, privilege: Privileges, column: ColumnId) {
        self.needs.borrow_mut().column(self.on_behalf(), relation, privilege, column);
    }

    /// A column of this origin is read.
    fn uses(&self, origin: Option<(u32, u16)>) {
        let Some((table, column)) = origin.filter(|_| !self.unchecked.get()) else { return };
        if let Some(relation) = self.catalog.relation_by_id(TableId(table)) {
            self.need_column(&relation, Privileges::SELECT, ColumnId(column));
        }
    }

    /// Names of the function whose body is bound. What tables and views keep as text does not see them.
    fn variables(&self) -> Option<&dyn Variables> {
        self.variables.filter(|_| !self.unchecked.get() && self.view.borrow().is_none())
    }

    /// Binds what belongs to a table itself: nobody needs to be allowed to read it.
    fn without_needs<T>(&self, bind: impl FnOnce() -> Result<T>) -> Result<T> {
        let before = self.unchecked.replace(true);
        let bound = bind();
        self.unchecked.set(before);
        bound
    }

    fn note(&self, relation: &Arc<Relation>) {
        if !matches!(relation.kind, RelationKind::System { .. }) {
            relation.columns().iter().for_each(|column| self.note_type(column.ty));
            self.relations.borrow_mut().insert(relation.id, relation.clone());
        }
    }

    fn note_type(&self, ty: DataType) {
        if ty.user_kind().is_some() {
            self.types.borrow_mut().insert(ty.element().unwrap_or(ty));
        }
    }

    /// A type as it is written in the statement.
    fn data_type(&self, ty: &ast::DataType) -> Result<(DataType, i32)> {
        let (ty, typmod) = data_type(ty, self.catalog)?;

        self.note_type(ty);
        Ok((ty, typmod))
    }

    fn new_cte(&self) -> u32 {
        let id = self.next_cte.get();
        self.next_cte.set(id + 1);
        id
    }

    fn new_mark(&self) -> Mark {
        let mark = self.next_mark.get();
        self.next_mark.set(mark + 1);
        mark
    }

    /// A parameter by its name (`$1`), of the type known for it.
    fn parameter(&self, name: &str) -> Result<Expr> {
        if let Some(variables) = self.variables() {
            let found = variables.find(&[name.to_owned()])?;
            let missing = || SqlError::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter {name}"));
            let found = found.ok_or_else(missing)?;
            self.note_parameters(&found);
            return Ok(found);
        }
        let number: usize = name
            .strip_prefix('$')
            .and_then(|digits| digits.parse().ok())
            .filter(|number| (1..=65535).contains(number))
            .ok_or_else(|| SqlError::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter {name}")))?;
        let mut parameters = self.parameters.borrow_mut();
        if parameters.len() < number {
            parameters.resize(number, DataType::UNKNOWN);
        }
        let declared = parameters[number - 1];
        drop(parameters);
        self.checked(
            declared,
            Expr::Parameter { index: number - 1, ty: catalog::types::base_type((declared, -1), self.catalog).0 },
        )
    }

    /// Variables stand as parameters whose types are known.
    fn note_parameters(&self, expr: &Expr) {
        let mut parameters = self.parameters.borrow_mut();
        expr.walk(&mut |part| {
            if let Expr::Parameter { index, ty } = part {
                if parameters.len() <= *index {
                    parameters.resize(index + 1, DataType::UNKNOWN);
                }
                parameters[*index] = *ty;
            }
        });
    }

    /// A condition: boolean, or an error that names the clause.
    fn boolean(&self, expr: Expr, clause: &str) -> Result<Expr> {
        match expr.ty() {
            DataType::BOOL => Ok(expr),
            DataType::UNKNOWN => crate::expr::cast::coerce(expr, DataType::BOOL, -1, CastContext::Assignment),
            other => {
                let message = format!("argument of {clause} must be type boolean, not type {other}");
                Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message))
            }
        }
    }
}
