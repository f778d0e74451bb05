//! The values that volatile functions have given to one run of a statement, so that another run of it gets the same.

use std::future::Future;

use parking_lot::Mutex;

use crate::{error::Result, types::Value};

/// More are not remembered: a statement that draws so many cannot be run again.
const DRAWS_MAX: usize = 10_000;

/// Everything that calls of volatile functions have returned, in their order: `random()`, `clock_timestamp()`, `nextval()`, … Whoever
/// calls one asks here first, so a function needs nothing but its declaration as volatile. What a call does besides returning a value
/// (`setval`, `set_config`, `pg_cancel_backend`) is done once; so a call counts as the same only with the same arguments.
#[derive(Debug, Default)]
pub struct Draws(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    drawn: Vec<Draw>,
    /// Where the present run stands, and how many values it is to be given again.
    next: usize,
    again: usize,
    /// The present run has made other calls than the one before.
    differs: bool,
    /// There were too many.
    lost: bool,
    /// Memory that nobody has accounted for yet.
    bytes: usize,
}

#[derive(Debug)]
struct Draw {
    function: &'static str,
    args: Vec<Value>,
    value: Value,
}

impl Draws {
    /// The value of a call: the one of the run before, or a new one.
    pub fn draw(&self, function: &'static str, args: &[Value], call: impl FnOnce() -> Result<Value>) -> Result<Value> {
        match self.recall(function, args) {
            Some(value) => Ok(value),
            None => Ok(self.keep(function, args, call()?)),
        }
    }

    /// As [`Draws::draw`], for calls that wait for something.
    pub async fn draw_later(
        &self,
        function: &'static str,
        args: &[Value],
        call: impl Future<Output = Result<Value>>,
    ) -> Result<Value> {
        match self.recall(function, args) {
            Some(value) => Ok(value),
            None => Ok(self.keep(function, args, call.await?)),
        }
    }

    /// The statement is run again, from its beginning.
    pub fn rewind(&self) {
        let mut state = self.0.lock();
        (state.next, state.again, state.differs) = (0, state.drawn.len(), false);
    }

    /// Whether the present run has made the same calls as the one before. One that `ended` has made all of them, and no others.
    pub fn are_same(&self, ended: bool) -> bool {
        let state = self.0.lock();
        !state.differs && (!ended || state.next == state.again && state.drawn.len() == state.again)
    }

    /// Whether they are all here.
    pub fn are_known(&self) -> bool {
        !self.0.lock().lost
    }

    /// What they have come to take in memory since the last call.
    pub fn take_bytes(&self) -> usize {
        std::mem::take(&mut self.0.lock().bytes)
    }

    /// The value to be given again, if the run before has made this call at this place.
    fn recall(&self, function: &'static str, args: &[Value]) -> Option<Value> {
        let state = &mut *self.0.lock();
        let before = state.drawn.get(state.next).filter(|_| state.next < state.again && !state.differs)?;
        state.differs = before.function != function || before.args != args;
        state.next += usize::from(!state.differs);
        (!state.differs).then(|| before.value.clone())
    }

    /// Remembers a new value. A call that fails leaves nothing behind: what it would have said is the statement's error.
    fn keep(&self, function: &'static str, args: &[Value], value: Value) -> Value {
        let mut state = self.0.lock();
        if state.drawn.len() >= DRAWS_MAX {
            (state.lost, state.differs) = (true, true);
            state.drawn = Vec::new();
        }
        if !state.lost {
            state.bytes += size_of::<Draw>() + args.iter().chain([&value]).map(Value::size_bytes).sum::<usize>();
            state.drawn.push(Draw { function, args: args.to_vec(), value: value.clone() });
        }
        value
    }
}

#[cfg(test)]
#[path = "draws_test.rs"]
mod tests;
