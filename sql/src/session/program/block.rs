//! Functions in PL/pgSQL as a whole, and blocks with their exceptions: a block that handles some is a savepoint.

use std::{mem, sync::Arc};

use base::BoxFuture;

use super::{
    Program, Text,
    frame::{Frame, Typed, record, shape_of},
    function::void,
    program_of,
};
use crate::{
    bind::result_columns,
    catalog::{Routine, routine::Mode},
    error::{Result, SqlError, SqlState},
    plpgsql::{
        self,
        prelude::routine_prelude,
        syntax::{Block, Condition, Statement},
    },
    session::{Session, conflict::explain, modes::mirror_characteristics, state::HANDLER_SAVEPOINT},
    types::{DataType, RowType, Value},
};

/// What follows a statement.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Flow {
    Next,
    /// EXIT, or CONTINUE (`true`), on the way to its loop.
    Leave(Option<String>, bool),
    Return,
}

/// What a function is to give back.
pub(super) struct Returning {
    pub ty: DataType,
    pub set: bool,
    /// Of rows; `None`: whatever the function gives.
    pub shape: Option<Arc<RowType>>,
    /// The variables that are its results.
    pub outputs: Vec<usize>,
    pub is_procedure: bool,
}

pub(super) async fn run_function(
    session: &mut Session,
    routine: &Arc<Routine>,
    types: &[DataType],
    args: Vec<Value>,
) -> Result<Vec<Value>> {
    let program = program_of(session, routine, types, |routine| {
        plpgsql::parse(&routine.body, routine_prelude(routine, types)).map(Text::PlPgSql)
    })?;
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let parameters = routine.parameters.iter().enumerate();
    let outputs = parameters.filter(|(_, parameter)| parameter.mode.is_output()).map(|(variable, _)| variable);
    let returning = Returning {
        ty: routine.returns,
        set: routine.returns_set,
        shape: result_columns(routine, routine.returns, &catalog)?.map(|columns| shape_of(&columns)),
        outputs: outputs.collect(),
        is_procedure: routine.is_procedure,
    };
    let mut frame = Frame::new(session, program).await?;
    let counts = |mode: Mode| mode.is_input() || routine.is_procedure;
    let inputs = routine.parameters.iter().enumerate().filter(|(_, parameter)| counts(parameter.mode));
    for ((variable, parameter), value) in inputs.zip(args) {
        if parameter.mode != Mode::Out {
            let ty = frame.slots[variable].ty;
            frame.set(variable, Typed { value, ty }).await?;
        }
    }
    frame.call(&returning).await
}

impl Frame<'_> {
    /// Runs the whole body; what it gives back. Errors say where it was.
    pub async fn call(&mut self, returning: &Returning) -> Result<Vec<Value>> {
        let program = Arc::clone(&self.program);
        let depth = self.session.programs.places.len();
        self.session.programs.places.push((Arc::clone(&program), self.at));
        let flow = self.body(&program, returning).await;
        self.session.programs.places.truncate(depth);
        let flow = match flow {
            Ok(flow) => flow,
            Err(error) if mem::take(&mut self.told) => return Err(error),
            Err(error) => return Err(error.within(self.place())),
        };
        if returning.set {
            return Ok(mem::take(&mut self.returned));
        }
        match (flow, self.returned.pop()) {
            (_, Some(value)) => Ok(vec![value]),
            _ if !returning.outputs.is_empty() => Ok(vec![self.output(returning)]),
            _ if returning.ty == DataType::VOID || returning.is_procedure => Ok(vec![void()]),
            _ => {
                let error = SqlError::new(SqlState("2F005"), "control reached end of function without RETURN");
                Err(error.within(format!("PL/pgSQL function {}", program.name)))
            }
        }
    }

    async fn body(&mut self, program: &Arc<Program>, returning: &Returning) -> Result<Flow> {
        self.block(&program.function()?.body, returning).await
    }

    /// Where the function is, as the context of an error says it.
    pub fn place(&self) -> String {
        self.program.place(self.at)
    }

    /// Notes the line and the kind of the statement that runs. Returns those before.
    fn move_to(&mut self, at: (u32, &'static str)) -> (u32, &'static str) {
        if let Some((_, place)) = self.session.programs.places.last_mut() {
            *place = at;
        }
        mem::replace(&mut self.at, at)
    }

    /// The results as the variables for them have them.
    pub fn output(&self, returning: &Returning) -> Value {
        let mut values = returning.outputs.iter().map(|variable| self.slots[*variable].value.clone());
        match returning.ty {
            ty if ty == DataType::RECORD && (values.len() > 1 || returning.is_procedure) => {
                record(values.collect(), ty, returning.shape.as_ref())
            }
            _ => values.next().unwrap_or_default(),
        }
    }

    pub fn block<'a>(&'a mut self, block: &'a Block, returning: &'a Returning) -> BoxFuture<'a, Result<Flow>> {
        Box::pin(async move {
            let at = mem::replace(&mut self.at.1, "during statement block local variable initialization");
            for variable in &block.variables {
                self.initialise(*variable).await?;
            }
            self.at.1 = at;
            let flow = match &block.handlers[..] {
                [] => self.statements(&block.body, returning).await?,
                _ => self.guarded(block, returning).await?,
            };
            Ok(match flow {
                Flow::Leave(Some(label), false) if block.label.as_ref() == Some(&label) => Flow::Next,
                flow => flow,
            })
        })
    }

    async fn initialise(&mut self, variable: usize) -> Result<()> {
        let program = Arc::clone(&self.program);
        let declared = &program.function()?.variables[variable];
        if self.slots[variable].ty == DataType::RECORD {
            self.slots[variable].shape = None;
        }
        let typed = match &declared.default {
            Some(default) => self.value(default).await?,
            None => Typed { value: Value::Null, ty: self.slots[variable].ty },
        };
        if declared.not_null && typed.value.is_null() {
            let message = format!("null value cannot be assigned to variable \"{}\" declared NOT NULL", declared.name);
            return Err(SqlError::new(SqlState("22004"), message));
        }
        self.set(variable, typed).await
    }

    /// Runs a block that handles exceptions: what it has done until then is undone.
    async fn guarded(&mut self, block: &Block, returning: &Returning) -> Result<Flow> {
        set_mark(self.session, HANDLER_SAVEPOINT)?;
        let error = match self.statements(&block.body, returning).await {
            Ok(flow) => {
                release_mark(self.session, HANDLER_SAVEPOINT);
                return Ok(flow);
            }
            Err(error) => error,
        };
        // What only a repetition of the whole can mend is nobody's to handle.
        let handler = match error.fields().retryable || error.fields().passes_handlers {
            true => None,
            false => block
                .handlers
                .iter()
                .find(|handler| handler.conditions.iter().any(|condition| condition.fits(error.state()))),
        };
        let Some(handler) = handler else {
            release_mark(self.session, HANDLER_SAVEPOINT);
            return Err(error);
        };
        return_to_mark(self.session, HANDLER_SAVEPOINT);
        let error = explain(self.session, error);
        let error = if mem::take(&mut self.told) { error } else { error.within(self.place()) };
        if let Some((state, message)) = block.error {
            let text = |text: &str| Typed { value: Value::text(text), ty: DataType::TEXT };
            self.set(state, text(error.state().0)).await?;
            self.set(message, text(&error.fields().message)).await?;
        }
        self.handled.push(error);
        let flow = self.statements(&handler.body, returning).await;
        self.handled.pop();
        flow
    }

    pub fn statements<'a>(
        &'a mut self,
        statements: &'a [Statement],
        returning: &'a Returning,
    ) -> BoxFuture<'a, Result<Flow>> {
        Box::pin(async move {
            for statement in statements {
                self.step().await?;
                let outer = self.move_to((statement.line, statement.action.name()));
                let flow = self.statement(&statement.action, returning).await?;
                self.move_to(outer);
                if flow != Flow::Next {
                    return Ok(flow);
                }
            }
            Ok(Flow::Next)
        })
    }
}

impl Condition {
    fn fits(&self, state: SqlState) -> bool {
        match self {
            Condition::Others => !matches!(state, SqlState::QUERY_CANCELED | SqlState("P0004")),
            Condition::State(code) if code.ends_with("000") => code[..2] == state.0[..2],
            Condition::State(code) => code == state.0,
        }
    }
}

/// Sets a savepoint of the session's own, in whatever transaction there is.
fn set_mark(session: &mut Session, name: &str) -> Result<()> {
    let settings = session.variables.settings.mark();
    let activity = session.activity.clone();
    let transaction = session.transaction().ok_or_else(super::failed_block)?;
    transaction.set_savepoint(name, settings, &activity);
    Ok(())
}

fn release_mark(session: &mut Session, name: &str) {
    if let Some(transaction) = session.transaction() {
        transaction.release(name);
        mirror_characteristics(session);
    }
}

fn return_to_mark(session: &mut Session, name: &str) {
    session.programs.generation += 1;
    let keep_writes = session.database.options.faults.drop_savepoint_undo;
    let activity = session.activity.clone();
    session.variables.forget_pending_settings();
    let settings = session.transaction().and_then(|transaction| transaction.rollback_to(name, keep_writes, &activity));
    if let Some(settings) = settings {
        session.variables.settings.return_to(settings);
        mirror_characteristics(session);
    }
    release_mark(session, name);
}
