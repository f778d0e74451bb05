//! Functions and triggers of users, as a running statement calls them.
//!
//! Expressions are evaluated synchronously, which cannot be done with a call that runs statements of its own. So evaluation gives up
//! at one ([`SqlError::calls_routine`]), and the expression is evaluated once more, here, part by part: what CASE, AND, OR and
//! COALESCE leave out is left out. Who calls nothing pays nothing. See docs/decisions/2026-12-18-functions.md.

use std::{future::ready, sync::Arc};

use base::{BoxFuture, TableId};
use txn::Txn;

use super::Run;
use crate::{
    catalog::{Relation, Trigger, routine::Event},
    error::{Result, SqlError},
    expr::{DomainChecks, EvalContext, Expr, RoutineCall},
    plan::{Change, Plan, Statement, Target, Tree},
    types::{Row, Value},
};

/// Runs functions and triggers within the transaction of the statement that calls them. The session does.
pub trait Routines: Send {
    /// Makes the calls that follow with the privileges of this role; `None`: of whoever runs the statement.
    fn act_for(&mut self, owner: Option<&str>);

    /// Whether a call may have written to the table since the client's statement began.
    fn may_have_changed(&self, table: TableId) -> bool;

    /// The transaction's writes as they were when the running statement began.
    fn view(&self) -> Option<&txn::View>;

    /// Whether a VOLATILE function may have read the table since then.
    fn may_have_read(&self, table: TableId) -> bool;

    /// Whether the text of a VOLATILE function of the statement says that it may read the table, or what a trigger writes.
    fn may_read(&self, table: TableId) -> bool;

    /// What a function returns: one value, or those of its set.
    fn call<'a>(
        &'a mut self,
        call: &'a RoutineCall,
        args: Vec<Value>,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, Result<Vec<Value>>>;

    /// The row that a trigger returns; `None`: NULL.
    fn fire<'a>(&'a mut self, firing: Firing<'a>, txn: &'a mut Txn) -> BoxFuture<'a, Result<Option<Row>>>;
}

/// Why a trigger fires.
#[derive(Clone, Copy)]
pub struct Firing<'a> {
    pub trigger: &'a Trigger,
    pub table: &'a Arc<Relation>,
    pub event: Event,
    pub old: Option<&'a [Value]>,
    pub new: Option<&'a [Value]>,
    /// All rows of the statement, for a trigger that has `REFERENCING`.
    pub transition: Option<&'a Transition>,
}

impl<'a> Firing<'a> {
    /// A firing without any rows.
    pub fn new(trigger: &'a Trigger, table: &'a Arc<Relation>, event: Event) -> Firing<'a> {
        Firing { trigger, table, event, old: None, new: None, transition: None }
    }
}

/// The rows of a table before and after a statement has inserted, changed or removed them.
#[derive(Default)]
pub struct Transition {
    pub old: Arc<Vec<Row>>,
    pub new: Arc<Vec<Row>>,
}

/// Returns true if several nodes make calls, a VOLATILE function of a user among them. Then none may run ahead of the others by a row.
pub(super) fn calls_in_turn(statement: &Statement) -> bool {
    fn callers(plan: &Plan) -> usize {
        let mut count = usize::from(plan.makes_calls());
        plan.for_each_child(&mut |child, _| count += callers(child));
        count
    }
    let plan = match statement {
        Statement::Query(plan) => plan,
        Statement::Change(change) => change.source(),
        Statement::Explain { statement, .. } => return calls_in_turn(statement),
    };
    plan.calls_volatile_routine() && callers(plan) > 1
}

/// Makes the calls of an expression.
pub(crate) trait Caller: Send {
    fn call<'a>(&'a mut self, call: &'a RoutineCall, args: Vec<Value>) -> BoxFuture<'a, Result<Vec<Value>>>;
}

/// The value of an expression that calls functions.
pub(crate) fn evaluate<'a>(
    expr: &'a Expr,
    row: &'a [Value],
    eval: &'a EvalContext,
    caller: &'a mut dyn Caller,
) -> BoxFuture<'a, Result<Value>> {
    Box::pin(async move {
        match expr {
            _ if !expr.calls_routine() => expr.eval(row, eval),
            Expr::Routine { call, args, .. } => {
                let mut values = Vec::with_capacity(args.len());
                for arg in args {
                    values.push(evaluate(arg, row, eval, &mut *caller).await?);
                }
                if call.strict && values.iter().any(Value::is_null) {
                    return Ok(Value::Null);
                }
                Ok(caller.call(call, values).await?.pop().unwrap_or_default())
            }
            Expr::Domain { expr, checks } => {
                let value = evaluate(expr, row, eval, &mut *caller).await?;
                check_domain(checks, &value, eval, caller).await.map(|()| value)
            }
            Expr::Let { operand, body } => {
                let operand = evaluate(operand, row, eval, &mut *caller).await?;
                evaluate(body, &[row, &[operand]].concat(), eval, caller).await
            }
            Expr::And(parts) | Expr::Or(parts) => {
                let decisive = matches!(expr, Expr::Or(_));
                let mut unknown = false;
                for part in parts {
                    match evaluate(part, row, eval, &mut *caller).await? {
                        Value::Bool(value) if value == decisive => return Ok(Value::Bool(value)),
                        Value::Bool(_) => {}
                        _ => unknown = true,
                    }
                }
                Ok(if unknown { Value::Null } else { Value::Bool(!decisive) })
            }
            Expr::Case { branches, otherwise, .. } => {
                for (condition, result) in branches {
                    if let Value::Bool(true) = evaluate(condition, row, eval, &mut *caller).await? {
                        return evaluate(result, row, eval, caller).await;
                    }
                }
                match otherwise {
                    Some(otherwise) => evaluate(otherwise, row, eval, caller).await,
                    None => Ok(Value::Null),
                }
            }
            Expr::Coalesce { args, .. } => {
                for arg in args {
                    let value = evaluate(arg, row, eval, &mut *caller).await?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                Ok(Value::Null)
            }
            _ => settled(expr, row, eval, caller).await?.eval(row, eval),
        }
    })
}

/// As [`DomainChecks::check`], whatever the conditions call.
pub(crate) async fn check_domain(
    checks: &DomainChecks,
    value: &Value,
    eval: &EvalContext,
    caller: &mut dyn Caller,
) -> Result<()> {
    let mut due = Vec::new();
    checks.each_condition(value, &mut |checks, check, part| {
        due.push((checks, check, part));
        Ok(())
    })?;
    for (checks, (name, condition), part) in due {
        checks.judge(name, &evaluate(condition, std::slice::from_ref(part), eval, &mut *caller).await?)?;
    }
    Ok(())
}

/// The expression with values in the place of its parts.
async fn settled(expr: &Expr, row: &[Value], eval: &EvalContext, caller: &mut dyn Caller) -> Result<Expr> {
    let mut settled = expr.clone();
    let mut parts = Vec::new();
    settled.for_each_child_mut(&mut |part| parts.push(std::mem::replace(part, Expr::boolean(true))));
    let mut values = Vec::with_capacity(parts.len());
    for part in &parts {
        values.push(Expr::constant(evaluate(part, row, eval, &mut *caller).await?, part.ty()));
    }
    let mut values = values.into_iter();
    settled.for_each_child_mut(&mut |part| values.next().into_iter().for_each(|value| *part = value));
    Ok(settled)
}

/// The way from an operator, or a schema change, to the session.
pub(crate) struct Through<'r> {
    routines: Option<&'r mut dyn Routines>,
    txn: &'r mut Txn,
}

impl<'r> Through<'r> {
    /// Without `routines` a call is 0A000.
    pub fn new(routines: Option<&'r mut (dyn Routines + '_)>, txn: &'r mut Txn) -> Through<'r> {
        Through { routines: routines.map(|routines| routines as &mut dyn Routines), txn }
    }

    /// The value of an expression, whatever it calls.
    pub async fn value(&mut self, expr: &Expr, row: &[Value], eval: &EvalContext) -> Result<Value> {
        match expr.eval(row, eval) {
            Err(error) if error.is_routine_call() => evaluate(expr, row, eval, self).await,
            value => value,
        }
    }
}

impl Caller for Through<'_> {
    fn call<'a>(&'a mut self, call: &'a RoutineCall, args: Vec<Value>) -> BoxFuture<'a, Result<Vec<Value>>> {
        match &mut self.routines {
            Some(routines) => routines.call(call, args, self.txn),
            None => Box::pin(ready(Err(SqlError::calls_routine(&call.name)))),
        }
    }
}

impl Run<'_> {
    /// The value of an expression, whatever it calls.
    pub async fn value(&mut self, expr: &Expr, row: &[Value]) -> Result<Value> {
        match expr.eval(row, self.eval) {
            Err(error) if error.is_routine_call() => self.value_of_calls(expr, row).await,
            value => value,
        }
    }

    /// Whether a condition holds.
    pub async fn holds(&mut self, condition: &Expr, row: &[Value]) -> Result<bool> {
        match condition.eval_filter(row, self.eval) {
            Err(error) if error.is_routine_call() => {
                Ok(matches!(self.value_of_calls(condition, row).await?, Value::Bool(true)))
            }
            holds => holds,
        }
    }

    pub async fn values(&mut self, exprs: &[Expr], row: &[Value]) -> Result<Row> {
        let mut values = Row::with_capacity(exprs.len());
        for expr in exprs {
            values.push(match expr.eval(row, self.eval) {
                Err(error) if error.is_routine_call() => self.value_of_calls(expr, row).await?,
                value => value?,
            });
        }
        Ok(values)
    }

    /// Puts behind a storage row what its indexes need besides: only then it can be encoded for them.
    pub async fn complete(&mut self, target: &Target, row: &mut Row) -> Result<()> {
        if target.computed.is_empty() {
            return Ok(());
        }
        row.truncate(target.layouts[0].width());
        let computed = self.values(&target.computed, row).await?;
        row.extend(computed);
        Ok(())
    }

    /// Fails unless a value is one of a domain.
    pub async fn check_domain(&mut self, checks: &DomainChecks, value: &Value) -> Result<()> {
        match checks.check(value, self.eval) {
            Err(error) if error.is_routine_call() => {
                let (mut caller, eval) = self.caller();
                Box::pin(check_domain(checks, value, eval, &mut caller)).await
            }
            checked => checked,
        }
    }

    fn value_of_calls<'r>(&'r mut self, expr: &'r Expr, row: &'r [Value]) -> BoxFuture<'r, Result<Value>> {
        Box::pin(async move {
            let (mut caller, eval) = self.caller();
            evaluate(expr, row, eval, &mut caller).await
        })
    }

    /// The values of a set that a function of a user returns, one a row; `None` where the expression is no such call.
    pub async fn routine_set(&mut self, expr: &Expr, row: &[Value]) -> Result<Option<Vec<Value>>> {
        let Expr::Routine { call, args, .. } = expr else { return Ok(None) };
        let args = self.values(args, row).await?;
        if call.strict && args.iter().any(Value::is_null) {
            return Ok(Some(if call.returns_set { Vec::new() } else { vec![Value::Null] }));
        }
        self.caller().0.call(call, args).await.map(Some)
    }

    /// The expression with values in the place of its parts.
    pub async fn settled(&mut self, expr: &Expr, row: &[Value]) -> Result<Expr> {
        let (mut caller, eval) = self.caller();
        settled(expr, row, eval, &mut caller).await
    }

    /// See [`Routines::act_for`].
    pub fn act_for(&mut self, owner: Option<&str>) {
        self.routines.iter_mut().for_each(|routines| routines.act_for(owner));
    }

    /// Whether a function may have written to `table` since the statement had made so many `calls`.
    pub fn is_changed_since(&self, calls: u64, table: TableId) -> bool {
        self.state.calls != calls && self.routines.as_ref().is_some_and(|routines| routines.may_have_changed(table))
    }

    /// Notes whether a VOLATILE function in `source` may come to read the table that its rows are written to.
    pub fn foresee(&mut self, source: &Plan, table: TableId) {
        if self.routines.as_ref().is_some_and(|routines| routines.may_read(table)) && source.calls_volatile_routine() {
            self.state.foreseen.insert(table);
        }
    }

    /// As [`Run::foresee`], for what the VOLATILE functions may write that a change calls for the rows of its source.
    pub fn foresee_own_calls(&mut self, change: &Change) {
        if self.routines.is_some() && change.calls_volatile_for_rows() && change.source().calls_volatile_routine() {
            self.state.foreseen.insert(change.target().relation.id);
        }
    }

    /// Whether a VOLATILE function may read `table` for the next row: that was foreseen, or one may have done so since the statement had
    /// made so many `calls`.
    pub fn is_looked_at(&self, calls: u64, table: TableId) -> bool {
        let was_read = || self.routines.as_ref().is_some_and(|routines| routines.may_have_read(table));
        self.state.foreseen.contains(&table) || self.state.calls != calls && was_read()
    }

    /// Whether a row is handed on before the next one is computed: a function was called since the statement had made so many `calls`,
    /// or one that is to see that row may be called for the next.
    pub fn ends_batch(&self, calls: u64) -> bool {
        self.state.calls != calls || self.state.calls_in_turn || !self.state.foreseen.is_empty()
    }

    /// Runs a trigger.
    pub async fn fire(&mut self, firing: Firing<'_>) -> Result<Option<Row>> {
        self.state.calls += 1;
        match &mut self.routines {
            Some(routines) => routines.fire(firing, self.txn).await,
            None => Err(SqlError::unsupported(format!("the trigger {} in this place", firing.trigger.name))),
        }
    }

    fn caller(&mut self) -> (Through<'_>, &EvalContext) {
        self.state.calls += 1;
        (Through::new(self.routines.as_deref_mut(), self.txn), &*self.eval)
    }
}
