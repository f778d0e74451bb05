//! A PL/pgSQL function at work: its variables, and expressions over them.

use std::{sync::Arc, time::Duration};

use base::Monotonic;

use super::{
    Program,
    inner::{
        Inner, Ran, begin_within, constants_of, is_create_as, is_current, is_query, only_expression, plan_within,
        run_within, statements,
    },
    names::{Names, field_of},
};
use crate::{
    bind::{self, Constants, Subscripts},
    catalog::{SessionCatalog, routine::declared_type, types::base_type},
    error::{Result, SqlError, SqlState},
    exec::{
        Reservation,
        routine::{check_domain, evaluate},
    },
    expr::{DomainChecks, EvalContext, Expr, cast},
    interrupt,
    names::always_quoted,
    plan::OutputColumn,
    plpgsql::{
        self, Sql,
        syntax::{Target, Type},
    },
    session::{Prepared, Session, Statement},
    types::{
        Array, DataType, Record, Row, RowType, UserTypes, Value, convert::CastContext, decode_text, to_text,
        user::Attribute,
    },
};

/// A variable.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub ty: DataType,
    pub typmod: i32,
    /// The fields of a record, as soon as it has any. Those of a composite type stay.
    pub shape: Option<Arc<RowType>>,
    pub value: Value,
    checks: Option<DomainChecks>,
}

/// What a parameter of an expression stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Variable(usize),
    Field(usize, usize),
}

/// What a piece of SQL in a body is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    Expression,
    Statement,
    Cursor,
}

pub(super) struct Typed {
    pub value: Value,
    pub ty: DataType,
}

/// After so long others have their turn; also after so many steps, where no clock runs.
const SLICE: Duration = Duration::from_millis(1);
const SLICE_STEPS: u32 = 10_000;
/// Steps between two looks at the clock.
const STRIDE: u32 = 16;

pub(super) struct Frame<'s> {
    pub session: &'s mut Session,
    pub program: Arc<Program>,
    pub slots: Vec<Slot>,
    pub eval: EvalContext,
    /// Those of the settings and of the programs, when `eval` was made.
    generations: (u64, u64),
    /// Line and kind of the statement that runs.
    pub at: (u32, &'static str),
    /// Rows of the last statement.
    pub row_count: i64,
    /// Errors that are being handled, innermost last.
    pub handled: Vec<SqlError>,
    /// An error on its way out names this function already: it was handled and raised again.
    pub told: bool,
    /// What the function gives back.
    pub returned: Vec<Value>,
    pub memory: Reservation,
    steps: u32,
    slice: Monotonic,
}

impl Slot {
    fn new(ty: &Type, catalog: &SessionCatalog) -> Result<Slot> {
        let (ty, typmod) = match ty {
            Type::Record => (DataType::RECORD, -1),
            Type::Cursor(_) => (DataType::REFCURSOR, -1),
            Type::Named(name) => declared_type(name, catalog)?,
        };
        let checks = bind::domain_checks(ty, catalog)?;
        let (ty, typmod) = base_type((ty, typmod), catalog);
        let shape = catalog.attributes(ty).filter(|_| ty.is_composite()).map(|fields| Arc::new(RowType(fields)));
        Ok(Slot { ty, typmod, shape, value: Value::Null, checks })
    }
}

fn source_value(slots: &[Slot], source: &Source) -> Value {
    match *source {
        Source::Variable(variable) => slots[variable].value.clone(),
        Source::Field(variable, field) => match &slots[variable].value {
            Value::Record(record) => record.get(field).clone(),
            _ => Value::Null,
        },
    }
}

pub(super) fn shape_of(columns: &[OutputColumn]) -> Arc<RowType> {
    let field = |column: &OutputColumn| Attribute { name: column.name.clone(), ty: column.ty, typmod: column.typmod };
    Arc::new(RowType(columns.iter().map(field).collect()))
}

/// A record of this type, with these fields if it is of none that has a name.
pub(super) fn record(values: Row, ty: DataType, shape: Option<&Arc<RowType>>) -> Value {
    Value::Record(match shape {
        Some(shape) if ty == DataType::RECORD => Record { values, row_type: Arc::clone(shape) },
        _ => Record::of_type(values),
    })
}

impl<'s> Frame<'s> {
    pub async fn new(session: &'s mut Session, program: Arc<Program>) -> Result<Frame<'s>> {
        let snapshot = session.snapshot().await?;
        let (_, catalog) = session.variables.view(&snapshot)?;
        let variables = program.function()?.variables.iter();
        let slots = variables.map(|variable| Slot::new(&variable.ty, &catalog)).collect::<Result<_>>()?;
        let eval = session.environment().await?.eval;
        Ok(Frame {
            generations: generations(session),
            slots,
            eval,
            at: (0, ""),
            row_count: 0,
            handled: Vec::new(),
            told: false,
            returned: Vec::new(),
            memory: session.database.reserve(0)?,
            steps: 0,
            slice: session.database.client.runtime.now(),
            session,
            program,
        })
    }

    /// Between two statements others have their turn, and what ends the statement of the client is noticed.
    pub async fn step(&mut self) -> Result<()> {
        self.steps = self.steps.wrapping_add(1);
        if !self.steps.is_multiple_of(STRIDE) {
            return Ok(());
        }
        if self.session.activity.canceller.flag().load(std::sync::atomic::Ordering::Acquire) {
            return Err(interrupt::cancelled("user request"));
        }
        if self.session.statement_timeout().is_some_and(|left| left.is_zero()) {
            return Err(interrupt::cancelled("statement timeout"));
        }
        let runtime = Arc::clone(&self.session.database.client.runtime);
        if runtime.now().since(self.slice) >= SLICE || self.steps.is_multiple_of(SLICE_STEPS) {
            runtime.yield_now().await;
            self.slice = runtime.now();
        }
        Ok(())
    }

    /// What expressions see of the session, after something may have changed it.
    async fn refresh(&mut self) -> Result<()> {
        if generations(self.session) != self.generations {
            self.eval = self.session.environment().await?.eval;
            self.generations = generations(self.session);
        }
        Ok(())
    }

    /// The plan of an expression (`SELECT …` is put in front of it) or a statement.
    pub async fn plan(&mut self, sql: &Sql, used: Use) -> Result<Arc<Inner>> {
        let kept = self.program.plans.lock()[sql.place].clone();
        if let Some(kept) = kept.filter(|kept| self.fits(kept)) {
            // An expression that rests on no view, type or function of a user is true for ever.
            if kept.expression.is_some() && !kept.planned.calls && kept.planned.relations.is_empty() {
                return Ok(kept);
            }
            let snapshot = self.session.snapshot().await?;
            if is_current(self.session, &kept.planned, &snapshot)? {
                return Ok(kept);
            }
        }
        let program = Arc::clone(&self.program);
        let text = self.starless(sql)?;
        let text = if used == Use::Expression { format!("SELECT {text}") } else { text };
        let mut statements = statements(&text)?;
        let Some(statement) = statements.pop().filter(|_| statements.is_empty()) else {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "one statement is expected"));
        };
        let statement = if used == Use::Cursor { statement.for_cursor() } else { statement };
        let snapshot = self.session.snapshot().await?;
        let function = program.function()?;
        let (planned, columns, sources, looked_into) = {
            let names = Names::new(function, &self.slots, sql.scope, self.session);
            let (planned, columns) = plan_within(self.session, &statement, &snapshot, &names)?;
            (planned, columns, names.sources.into_inner(), names.looked_into.into_inner())
        };
        let looked_into = looked_into.into_iter().map(|variable| (variable, self.slots[variable].shape.clone()));
        let inner = Arc::new(Inner {
            expression: only_expression(&planned.statement),
            prepared: Arc::new(Prepared::bare(&statement)),
            planned: Arc::new(planned),
            columns,
            sources,
            looked_into: looked_into.collect(),
        });
        program.plans.lock()[sql.place] = Some(Arc::clone(&inner));
        Ok(inner)
    }

    /// Returns what a statement without a plan takes from the variables.
    pub async fn constants(&mut self, sql: &Sql, statement: &Statement) -> Result<Constants> {
        if !is_create_as(statement) {
            return Ok(Constants::default());
        }
        let snapshot = self.session.snapshot().await?;
        let names = Names::new(self.program.function()?, &self.slots, sql.scope, self.session);
        let constants = constants_of(self.session, statement, &snapshot, &names)?;
        Ok(constants.with_values(&self.values_of(&names.sources.into_inner())))
    }

    /// Whether the records that a plan looks into have the fields that they had.
    fn fits(&self, inner: &Inner) -> bool {
        inner.looked_into.iter().all(|(variable, then)| *then == self.slots[*variable].shape)
    }

    /// The text with the fields of records in the place of `r.*`.
    fn starless(&self, sql: &Sql) -> Result<String> {
        let mut text = sql.text.clone();
        let function = self.program.function()?;
        for star in plpgsql::stars(&sql.text).into_iter().rev() {
            let Some((variable, count)) = plpgsql::find(&function.scopes, sql.scope, &star.names) else { continue };
            let slot = &self.slots[variable];
            if count != star.names.len() || !slot.ty.is_record() {
                continue;
            }
            let record = star.names.iter().map(|name| always_quoted(name)).collect::<Vec<_>>().join(".");
            let fields = slot.shape.iter().flat_map(|shape| &shape.0);
            let fields: Vec<String> =
                fields.map(|column| format!("{record}.{}", always_quoted(&column.name))).collect();
            text.replace_range(star.start..star.end, &if star.is_listed { fields.join(", ") } else { record });
        }
        Ok(text)
    }

    pub fn parameters(&self, inner: &Inner) -> Arc<[Value]> {
        self.values_of(&inner.sources)
    }

    fn values_of(&self, sources: &[Source]) -> Arc<[Value]> {
        sources.iter().map(|source| source_value(&self.slots, source)).collect()
    }

    /// The value of an expression.
    pub async fn value(&mut self, sql: &Sql) -> Result<Typed> {
        let shift = |error: SqlError| error.behind("SELECT ".len() as u32).in_query(&sql.text);
        let inner = self.plan(sql, Use::Expression).await.map_err(shift)?;
        let Some(expr) = &inner.expression else {
            let ran = self.run(&inner, 2).await;
            return single(ran.map_err(|error| error.in_statement("expression", &sql.text))?);
        };
        self.refresh().await?;
        let value = match self.eval_in_place(expr, &inner.sources) {
            Err(error) if error.is_routine_call() => {
                self.eval.parameters = self.parameters(&inner);
                begin_within(self.session)?;
                let eval = self.eval.clone();
                evaluate(expr, &[], &eval, &mut *self.session).await?
            }
            value => value?,
        };
        // `set_config`
        crate::session::set::apply_pending_settings(self.session)?;
        Ok(Typed { value, ty: expr.ty() })
    }

    /// Evaluates an expression that calls no routine. Arrays are lent to it: with a copy for each `a[i]` a loop over one would be quadratic.
    fn eval_in_place(&mut self, expr: &Expr, sources: &[Source]) -> Result<Value> {
        let lend = |source: &Source| match *source {
            Source::Variable(variable) if matches!(self.slots[variable].value, Value::Array(_)) => {
                std::mem::take(&mut self.slots[variable].value)
            }
            _ => source_value(&self.slots, source),
        };
        self.eval.parameters = sources.iter().map(lend).collect();
        let value = expr.eval(&[], &self.eval);
        for (source, lent) in sources.iter().zip(Arc::make_mut(&mut self.eval.parameters)) {
            if let (Source::Variable(variable), Value::Array(_)) = (source, &*lent) {
                self.slots[*variable].value = std::mem::take(lent);
            }
        }
        value
    }

    pub async fn condition(&mut self, sql: &Sql) -> Result<bool> {
        let found = self.value(sql).await?;
        Ok(matches!(self.converted(found.value, found.ty, DataType::BOOL, -1)?, Value::Bool(true)))
    }

    /// An expression as a value of this type.
    pub async fn value_as(&mut self, sql: &Sql, ty: DataType) -> Result<Value> {
        let found = self.value(sql).await?;
        self.converted(found.value, found.ty, ty, -1)
    }

    /// Runs a planned statement for at most `limit` rows (0: all).
    pub async fn run(&mut self, inner: &Arc<Inner>, limit: usize) -> Result<Ran> {
        begin_within(self.session)?;
        let parameters = self.parameters(inner);
        let ran = run_within(self.session, inner, parameters, limit).await?;
        self.refresh().await.map(|()| ran)
    }

    /// A value of another type: as an assignment converts it, else by way of its text.
    pub fn converted(&self, value: Value, from: DataType, to: DataType, typmod: i32) -> Result<Value> {
        if value.is_null() || from == to && typmod == -1 || to == DataType::ANY {
            return Ok(value);
        }
        match cast::coerce(Expr::constant(value.clone(), from), to, typmod, CastContext::Assignment) {
            Ok(expr) => expr.eval(&[], &self.eval),
            Err(error) if error.state().0.starts_with("22") => Err(error),
            Err(_) => decode_text(&to_text(&value, from, self.eval.format()), to, typmod, self.eval.format()),
        }
    }

    /// Puts a value into a variable, a field or an item.
    pub async fn assign(&mut self, target: &Target, typed: Typed) -> Result<()> {
        let program = Arc::clone(&self.program);
        let variable = &program.function()?.variables[target.variable];
        let mut subscripts = Vec::new();
        for subscript in &target.subscripts {
            subscripts.push(self.value(subscript).await.map(|Typed { value, ty }| Expr::constant(value, ty))?);
        }
        let (slot, subfields) = (&self.slots[target.variable], &target.subfields[..]);
        if let Some(field) = &target.field {
            let (position, column) = field_of(slot, &variable.name, field)?;
            let mut values = if let Value::Record(record) = &slot.value { record.values.clone() } else { Vec::new() };
            values.resize(slot.shape.as_ref().map_or(0, |shape| shape.0.len()), Value::Null);
            values[position] =
                self.with_part(&values[position], (column.ty, column.typmod), subscripts, target, typed)?;
            // The check of a table's whole row lets NULLs pass.
            let mut parts = slot.checks.iter().flat_map(|checks| &checks.parts);
            if let Some((_, checks)) = parts.find(|(at, _)| *at == position && values[position].is_null()) {
                Box::pin(check_domain(checks, &Value::Null, &self.eval, &mut *self.session)).await?;
            }
            return self.put(target.variable, record(values, slot.ty, slot.shape.as_ref())).await;
        }
        // Loops fill arrays this way, so it is done in place.
        if let ([Expr::Const { value: Value::Int4(index), .. }], Some(element), None, []) =
            (&subscripts[..], slot.ty.element().filter(|_| !slot.ty.is_vector()), &slot.checks, subfields)
        {
            let value = self.converted(typed.value, typed.ty, element, slot.typmod)?;
            let bytes = value.size_bytes();
            let before = put_item(&mut self.slots[target.variable].value, element, *index, value)?;
            return self.account(before, bytes);
        }
        if !subscripts.is_empty() {
            return self
                .put(target.variable, self.with_part(&slot.value, (slot.ty, slot.typmod), subscripts, target, typed)?)
                .await;
        }
        if variable.not_null && typed.value.is_null() {
            let message = format!("null value cannot be assigned to variable \"{}\" declared NOT NULL", variable.name);
            return Err(SqlError::new(SqlState("22004"), message));
        }
        self.set(target.variable, typed).await
    }

    /// Returns `whole` with `part` under the subscripts; without any, `part` as a value of its type.
    fn with_part(
        &self,
        whole: &Value,
        (ty, typmod): (DataType, i32),
        subscripts: Vec<Expr>,
        Target { is_slice, subfields, .. }: &Target,
        part: Typed,
    ) -> Result<Value> {
        if subscripts.is_empty() {
            return self.with_field(whole, (ty, typmod), subfields, part);
        }
        let subscripts = Subscripts::new(ty, subscripts)?.sliced_if(*is_slice)?;
        let wanted = subscripts.result_type(ty);
        let whole = Expr::constant(whole.clone(), ty);
        let before =
            if subfields.is_empty() { Value::Null } else { subscripts.read(whole.clone())?.eval(&[], &self.eval)? };
        let part = Expr::constant(self.with_field(&before, (wanted, typmod), subfields, part)?, wanted);
        subscripts.write(whole, part)?.eval(&[], &self.eval)
    }

    /// Returns `whole` with `part` in the field that `path` leads to.
    fn with_field(&self, whole: &Value, (ty, typmod): (DataType, i32), path: &[String], part: Typed) -> Result<Value> {
        let Some((name, path)) = path.split_first() else { return self.converted(part.value, part.ty, ty, typmod) };
        let fields = self.eval.format().types.as_ref().and_then(|types| types.attributes(ty)).unwrap_or_default();
        let Some(at) = fields.iter().position(|field| field.name == *name) else {
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, format!("type {ty} has no field \"{name}\"")));
        };
        let mut values = if let Value::Record(record) = whole { record.values.clone() } else { Vec::new() };
        values.resize(fields.len(), Value::Null);
        values[at] = self.with_field(&values[at], (fields[at].ty, fields[at].typmod), path, part)?;
        Ok(record(values, ty, None))
    }

    pub async fn set(&mut self, variable: usize, typed: Typed) -> Result<()> {
        let slot = &self.slots[variable];
        let (ty, typmod) = (slot.ty, slot.typmod);
        if ty == DataType::ANY {
            // It takes the type of what it is given.
            self.slots[variable].ty = typed.ty;
            return self.put(variable, typed.value).await;
        }
        if !ty.is_record() {
            let value = self.converted(typed.value, typed.ty, ty, typmod)?;
            return self.put(variable, value).await;
        }
        let given = match typed.value {
            Value::Record(given) => given,
            Value::Null => return self.put(variable, Value::Null).await,
            text if ty.is_composite() => return self.put(variable, self.converted(text, typed.ty, ty, typmod)?).await,
            _ => {
                let message = "cannot assign non-composite value to a record variable";
                return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
            }
        };
        let from = given.fields(typed.ty, self.eval.format());
        match slot.shape.clone().filter(|_| ty.is_composite()) {
            Some(shape) => {
                let values = self.reshaped(given.values, &from, &shape)?;
                self.put(variable, record(values, ty, None)).await
            }
            None => {
                let value = record(given.values, ty, Some(&from));
                self.slots[variable].shape = Some(from);
                self.put(variable, value).await
            }
        }
    }

    pub async fn put(&mut self, variable: usize, value: Value) -> Result<()> {
        if let Some(checks) = &self.slots[variable].checks {
            Box::pin(check_domain(checks, &value, &self.eval, &mut *self.session)).await?;
        }
        let bytes = value.size_bytes();
        let before = std::mem::replace(&mut self.slots[variable].value, value);
        self.account(before.size_bytes(), bytes)
    }

    /// Fields in the order of others, converted to their types.
    pub fn reshaped(&self, fields: Row, from: &RowType, to: &RowType) -> Result<Row> {
        let mut fields = fields.into_iter().enumerate();
        let converted = to.0.iter().map(|column| match fields.next() {
            Some((at, value)) => {
                let ty = from.0.get(at).map_or(column.ty, |from| from.ty);
                self.converted(value, ty, column.ty, column.typmod)
            }
            None => Ok(Value::Null),
        });
        converted.collect()
    }

    /// A row into variables: into one record as a whole, else one column after the other.
    pub async fn assign_row(&mut self, targets: &[Target], row: Option<Row>, shape: &Arc<RowType>) -> Result<()> {
        let wanted = match targets {
            [Target { variable, field: None, .. }] if self.slots[*variable].ty.is_record() => {
                let slot = &self.slots[*variable];
                slot.shape.as_ref().filter(|_| slot.ty.is_composite()).map(|fields| fields.0.len())
            }
            _ => Some(targets.len()),
        };
        if row.is_some() && wanted.is_some_and(|count| count != shape.0.len()) {
            let message = "number of source and target fields in assignment does not match";
            self.report("strict_multi_assignment", SqlError::new(SqlState::DATATYPE_MISMATCH, message))?;
        }
        if let [target] = targets
            && target.field.is_none()
            && self.slots[target.variable].ty.is_record()
        {
            let mut row = row.unwrap_or_else(|| vec![Value::Null; shape.0.len()]);
            // A variable of a composite type takes a column of that type as a whole.
            let typed = match (&mut row[..], &shape.0[..]) {
                ([value @ Value::Record(_)], [column])
                    if column.ty.is_composite() && column.ty == self.slots[target.variable].ty =>
                {
                    Typed { value: std::mem::take(value), ty: column.ty }
                }
                _ => Typed { value: record(row, DataType::RECORD, Some(shape)), ty: DataType::RECORD },
            };
            return self.set(target.variable, typed).await;
        }
        let mut values = row.unwrap_or_default().into_iter();
        for (at, target) in targets.iter().enumerate() {
            let ty = shape.0.get(at).map_or(DataType::UNKNOWN, |column| column.ty);
            let value = values.next().unwrap_or_default();
            self.assign(target, Typed { value, ty }).await?;
        }
        Ok(())
    }

    /// Accounts for what has taken the place of something else.
    fn account(&mut self, before: usize, now: usize) -> Result<()> {
        self.memory.free_bytes(before);
        self.memory.add_bytes(now)
    }

    pub fn found(&mut self, found: bool) -> Result<()> {
        let variable = self.program.function()?.found;
        self.slots[variable].value = Value::Bool(found);
        Ok(())
    }
}

fn generations(session: &Session) -> (u64, u64) {
    (session.variables.settings.generation(), session.programs.generation)
}

/// The value of a query that stands for one.
fn single(ran: Ran) -> Result<Typed> {
    let [column] = &ran.columns[..] else {
        let message = format!("query returned {} columns", ran.columns.len());
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    };
    if ran.rows.len() > 1 {
        return Err(SqlError::new(SqlState::CARDINALITY_VIOLATION, "query returned more than one row"));
    }
    let value = ran.rows.into_iter().next().and_then(|row| row.into_iter().next()).unwrap_or_default();
    Ok(Typed { value, ty: column.ty })
}

/// Does `a[i] := value`, and returns the size of what was there.
fn put_item(array: &mut Value, element: DataType, index: i32, value: Value) -> Result<usize> {
    if array.is_null() {
        *array = Value::array(Array::new(element, Vec::new()));
    }
    let Value::Array(array) = array else { return Err(SqlError::internal("a variable of an array type holds none")) };
    Ok(array.set(&[index], value)?.size_bytes())
}

pub(super) fn asks_for_rows(inner: &Inner) -> bool {
    is_query(&inner.prepared.statement)
}
