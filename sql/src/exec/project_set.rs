//! Set-returning functions in the place of expressions.

use async_trait::async_trait;

use super::{
    Run,
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{EvalContext, Expr, cast, function, functions::SERIES_PART},
    plan::{Plan, SetFunction},
    types::{DataType, Row, Value, convert::CastContext},
};

pub(crate) struct ProjectSet {
    input: Box<Input>,
    current: Option<Current>,
}

/// A row that is being repeated.
struct Current {
    row: Row,
    sets: Vec<Set>,
    number: i64,
    /// Of the sets.
    _memory: Reservation,
}

/// What a function returns for the row.
struct Set {
    values: std::vec::IntoIter<Value>,
    /// Of a series there is only a part at a time: the call that gives the next one, once its first argument is the last value.
    rest: Option<Expr>,
}

impl Set {
    fn new(call: &Expr, row: &[Value], eval: &EvalContext) -> Result<Set> {
        if let Expr::Call { function, args, ty } = call
            && function::get(*function).name == "generate_series"
        {
            let constant = |arg: &Expr| -> Result<Expr> { Ok(Expr::constant(arg.eval(row, eval)?, arg.ty())) };
            let args = args.iter().map(constant).collect::<Result<_>>()?;
            let rest = Expr::Call { function: *function, args, ty: *ty };
            let values = rest.eval_set(&[], eval)?;
            let rest = (values.len() == SERIES_PART).then_some(rest);
            return Ok(Set { values: values.into_iter(), rest });
        }
        let values = match call.is_set_returning() {
            true => call.eval_set(row, eval)?,
            false => vec![call.eval(row, eval)?],
        };
        Ok(Set { values: values.into_iter(), rest: None })
    }

    fn next(&mut self, eval: &EvalContext) -> Result<Option<Value>> {
        let value = self.values.next();
        if self.values.len() == 0
            && let (Some(last), Some(Expr::Call { args, .. })) = (&value, &mut self.rest)
        {
            args[0] = Expr::constant(last.clone(), args[0].ty());
            let part = self.rest.as_ref().map_or(Ok(Vec::new()), |rest| rest.eval_set(&[], eval))?;
            if part.len() < SERIES_PART {
                self.rest = None;
            }
            self.values = part.into_iter();
            // That is the last value again.
            self.values.next();
        }
        Ok(value)
    }
}

/// Gives a record the types that the query expects of it. The function that has made it may return any.
fn conform(value: &mut Value, wanted: &[DataType], eval: &EvalContext) -> Result<()> {
    let Value::Record(record) = value else { return Ok(()) };
    let types = record.fields(DataType::RECORD, eval.format()).types();
    let differs =
        || SqlError::new(SqlState::DATATYPE_MISMATCH, "returned record type does not match expected record type");
    if types.len() != wanted.len() {
        return Err(differs());
    }
    for ((value, from), to) in record.values.iter_mut().zip(types).zip(wanted) {
        if from != *to && !value.is_null() {
            let converted = cast::coerce(Expr::constant(std::mem::take(value), from), *to, -1, CastContext::Assignment);
            *value = converted.map_err(|_| differs())?.eval(&[], eval)?;
        }
    }
    Ok(())
}

impl Current {
    async fn new(row: Row, functions: &[SetFunction], run: &mut Run<'_>) -> Result<Current> {
        let mut memory = run.reservation();
        let mut sets = Vec::with_capacity(functions.len());
        for function in functions {
            let set = match run.routine_set(&function.call, &row).await? {
                Some(mut values) => {
                    if function.is_record && function.call.ty() == DataType::RECORD {
                        for value in &mut values {
                            run.step().await?;
                            conform(value, &function.types, run.eval)?;
                        }
                    }
                    Set { values: values.into_iter(), rest: None }
                }
                None => match Set::new(&function.call, &row, run.eval) {
                    Err(error) if error.is_routine_call() => {
                        let call = run.settled(&function.call, &row).await?;
                        Set::new(&call, &row, run.eval)?
                    }
                    set => set?,
                },
            };
            memory.add_bytes(set.values.as_slice().iter().map(Value::size_bytes).sum())?;
            sets.push(set);
        }
        Ok(Current { row, sets, number: 0, _memory: memory })
    }

    /// The row with the next value of each function; `None` when all have ended.
    fn next(&mut self, functions: &[SetFunction], ordinality: bool, eval: &EvalContext) -> Result<Option<Row>> {
        let mut extended = self.row.clone();
        let mut ended = true;
        for (set, function) in self.sets.iter_mut().zip(functions) {
            let value = set.next(eval)?;
            ended &= value.is_none();
            match value.unwrap_or(Value::Null) {
                value if !function.is_record => extended.push(value),
                Value::Record(mut record) => {
                    record.values.resize(function.types.len(), Value::Null);
                    extended.extend(record.values);
                }
                _ => extended.extend(std::iter::repeat_n(Value::Null, function.types.len())),
            }
        }
        self.number += 1;
        if ordinality {
            extended.push(Value::Int8(self.number));
        }
        Ok((!ended).then_some(extended))
    }
}

impl ProjectSet {
    pub fn new(input: Box<Input>) -> ProjectSet {
        ProjectSet { input, current: None }
    }
}

#[async_trait]
impl Operator for ProjectSet {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::ProjectSet { input, functions, ordinality } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        loop {
            if let Some(current) = &mut self.current {
                while !output.is_full() {
                    run.step().await?;
                    match current.next(functions, *ordinality, run.eval)? {
                        Some(row) => output.push(row)?,
                        None => {
                            self.current = None;
                            break;
                        }
                    }
                }
            }
            if self.current.is_some() || !self.input.may_fill(&output) {
                return Ok(output.finish());
            }
            match self.input.row(input, run).await? {
                Some(row) => self.current = Some(Current::new(row, functions, run).await?),
                None => return Ok(output.finish()),
            }
        }
    }
}
