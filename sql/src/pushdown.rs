//! Work done where the rows lie: a program of filter, projection and partial aggregates travels with a scan and runs on
//! encoded rows at the range leader. Of each row only the columns that matter are decoded, and those of the filter first.
//!
//! An error of an expression (division by zero) is not the scan's failure: it comes back in place of the partial results,
//! with its SQLSTATE. So whoever runs a scan with a program looks at every `pushed` answer with [`decode_pushed`].

mod columnar;
mod groups;
mod key_filter;

use std::{cell::OnceCell, collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use txn::{ColumnSink, RowSink, Verdict};

use self::groups::Groups;
pub use self::key_filter::{KeyFilter, KeyFilterBuilder};
use crate::{
    encode::{IndexLayout, columns::Source},
    error::{Result, SqlError, SqlState},
    expr::{
        EvalContext, Expr,
        aggregate::{AggregateCall, State},
    },
    types::{Row, SessionView},
};

/// What a range leader does with the rows of a scan. Expressions see storage rows (see `encode`); they must be frozen and
/// pushable (`Expr::freeze`, `Expr::is_pushable`).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Program {
    pub layout: IndexLayout,
    pub filter: Option<Expr>,
    pub output: Output,
    /// What of the session matters to immutable-looking text formats.
    pub time_zone: String,
    pub settings: Vec<(String, String)>,
    pub transaction_micros: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Output {
    /// The entries as they are.
    Rows,
    /// The entries with only the columns of these slots in their values (key columns are always there).
    Columns(Vec<usize>),
    /// One partial state of each aggregate for each group; no rows.
    Aggregate { group_by: Vec<Expr>, aggregates: Vec<AggregateCall> },
}

/// Settings that text formats depend on.
const FORMAT_SETTINGS: [&str; 4] = ["datestyle", "intervalstyle", "bytea_output", "extra_float_digits"];

/// A group's key and the partial states of its aggregates.
pub type Group = (Row, Vec<State>);

/// The answer of a page beside its rows.
#[derive(Debug, Serialize, Deserialize)]
enum Pushed {
    /// In the order of their keys.
    Groups(Vec<Group>),
    Failed {
        state: String,
        message: String,
        detail: Option<String>,
        hint: Option<String>,
    },
}

impl Program {
    /// Freezes the expressions in this context.
    pub fn new(layout: IndexLayout, filter: Option<Expr>, output: Output, context: &EvalContext) -> Program {
        let settings = &context.session.settings;
        let freeze = |expr: Expr| expr.freeze(context);
        let output = match output {
            Output::Aggregate { group_by, aggregates } => Output::Aggregate {
                group_by: group_by.into_iter().map(freeze).collect(),
                aggregates: aggregates
                    .into_iter()
                    .map(|call| AggregateCall {
                        args: call.args.into_iter().map(freeze).collect(),
                        filter: call.filter.map(freeze),
                        ..call
                    })
                    .collect(),
            },
            other => other,
        };
        Program {
            layout,
            filter: filter.map(freeze),
            output,
            time_zone: context.session.time_zone.clone(),
            settings: FORMAT_SETTINGS
                .iter()
                .filter_map(|name| settings.get(*name).map(|value| ((*name).to_owned(), value.clone())))
                .collect(),
            transaction_micros: context.transaction_micros,
        }
    }

    /// Whether range leaders can run it.
    pub fn is_pushable(&self) -> bool {
        let output = match &self.output {
            Output::Aggregate { group_by, aggregates } => {
                group_by.iter().all(Expr::is_pushable) && aggregates.iter().all(AggregateCall::is_splittable)
            }
            _ => true,
        };
        output && self.filter.iter().all(Expr::is_pushable)
    }

    pub fn encode(&self) -> Result<Bytes> {
        postcard::to_stdvec(self).map(Bytes::from).map_err(SqlError::internal)
    }

    /// As [`Program::encode`], with filters for the columns of some slots. They trail the program: a node of an earlier release does
    /// not look at them, and sends more rows than it had to.
    pub fn encode_with(&self, key_filters: &[(usize, KeyFilter)]) -> Result<Bytes> {
        match key_filters {
            [] => self.encode(),
            _ => postcard::to_stdvec(&(self, key_filters)).map(Bytes::from).map_err(SqlError::internal),
        }
    }
}

/// Reads the `pushed` answer of a page: the partial groups, or the error that an expression met.
pub fn decode_pushed(bytes: &[u8]) -> Result<Vec<Group>> {
    match postcard::from_bytes(bytes).map_err(SqlError::internal)? {
        Pushed::Groups(groups) => Ok(groups),
        Pushed::Failed { state, message, detail, hint } => {
            let mut error = SqlError::new(state_of(&state), message);
            if let Some(detail) = detail {
                error = error.detail(detail);
            }
            if let Some(hint) = hint {
                error = error.hint(hint);
            }
            Err(error)
        }
    }
}

/// The SQLSTATE of this text. There are few, and each is kept once for as long as the process lives.
fn state_of(code: &str) -> SqlState {
    static KNOWN: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    if code.len() != 5 || !code.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase()) {
        return SqlState::INTERNAL_ERROR;
    }
    let mut known = KNOWN.lock();
    if let Some(code) = known.get(code) {
        return SqlState(code);
    }
    let code: &'static str = Box::leak(code.to_owned().into_boxed_str());
    known.insert(code);
    SqlState(code)
}

/// Compiles programs: what `sql` gives to whoever starts a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Compiler;

impl txn::Pushdown for Compiler {
    fn compile(&self, program: &[u8]) -> std::result::Result<Box<dyn RowSink>, String> {
        let (program, trailer) = postcard::take_from_bytes(program).map_err(|error| error.to_string())?;
        let key_filters = if trailer.is_empty() { Ok(Vec::new()) } else { postcard::from_bytes(trailer) };
        Ok(Box::new(Sink::new(program, key_filters.map_err(|error| error.to_string())?)))
    }
}

/// A running program.
struct Sink {
    program: Program,
    context: EvalContext,
    row: Row,
    projected: Vec<u8>,
    key_filters: Vec<(usize, KeyFilter)>,
    /// Slots that the key filters look at, that the filter does, and that the output does.
    key_slots: Vec<bool>,
    filter_slots: Vec<bool>,
    output_slots: Vec<bool>,
    /// Those of the output that the filter has not read.
    late_slots: Vec<bool>,
    /// See [`Sink::sources`]. Most scans never ask.
    sources: OnceCell<Vec<(usize, Source)>>,
    groups: Groups,
    failure: Option<SqlError>,
}

impl Sink {
    fn new(program: Program, key_filters: Vec<(usize, KeyFilter)>) -> Sink {
        let width = program.layout.width();
        let key_slots: Vec<bool> = (0..width).map(|slot| key_filters.iter().any(|(of, _)| *of == slot)).collect();
        let mut filter_slots = vec![false; width];
        mark(&mut filter_slots, program.filter.iter());
        let mut output_slots = vec![false; width];
        match &program.output {
            Output::Rows => {}
            Output::Columns(slots) => {
                for slot in slots.iter().filter(|slot| **slot < width) {
                    output_slots[*slot] = true;
                }
            }
            Output::Aggregate { group_by, aggregates } => {
                mark(&mut output_slots, group_by.iter());
                for call in aggregates {
                    mark(&mut output_slots, call.args.iter().chain(&call.filter));
                }
            }
        }
        let late_slots = output_slots.iter().zip(&filter_slots).map(|(output, filter)| *output && !filter).collect();
        let session = SessionView {
            time_zone: program.time_zone.clone(),
            settings: program.settings.iter().cloned().collect(),
            ..SessionView::default()
        };
        let context = EvalContext {
            transaction_micros: program.transaction_micros,
            statement_micros: program.transaction_micros,
            ..EvalContext::new(Arc::new(session))
        };
        let row = program.layout.empty_row();
        Sink {
            program,
            context,
            row,
            projected: Vec::new(),
            key_filters,
            key_slots,
            filter_slots,
            output_slots,
            late_slots,
            sources: OnceCell::new(),
            groups: Groups::default(),
            failure: None,
        }
    }

    /// The columns of all slots that the program looks at.
    fn sources(&self) -> &[(usize, Source)] {
        self.sources.get_or_init(|| {
            let (layout, slots) = (&self.program.layout, 0..self.program.layout.width());
            let mut read: BTreeSet<usize> = match self.program.output {
                // The key goes out as it is.
                Output::Columns(_) => layout.stored_slots(&self.output_slots).into_iter().collect(),
                _ => slots.clone().filter(|slot| self.output_slots[*slot]).collect(),
            };
            read.extend(slots.filter(|slot| self.key_slots[*slot] || self.filter_slots[*slot]));
            read.into_iter().filter_map(|slot| Some((slot, layout.source(slot)?))).collect()
        })
    }

    /// Does some work, unless an expression has failed before or fails in it.
    fn attempt<T>(&mut self, work: impl FnOnce(&mut Sink) -> Result<T>) -> std::result::Result<Option<T>, String> {
        if self.failure.is_some() {
            return Ok(None);
        }
        match work(self) {
            Ok(done) => Ok(Some(done)),
            // Corrupt data is the node's problem, everything else the statement's.
            Err(error) if error.state() == SqlState::INTERNAL_ERROR => Err(error.to_string()),
            Err(error) => {
                self.failure = Some(error);
                Ok(None)
            }
        }
    }

    fn process(&mut self, key: &[u8], value: &[u8]) -> Result<Verdict> {
        let layout = &self.program.layout;
        if !self.key_filters.is_empty() {
            layout.decode(key, value, &mut self.row, Some(&self.key_slots))?;
            let passes =
                |(slot, keys): &(usize, KeyFilter)| self.row.get(*slot).is_none_or(|key| keys.may_contain(key));
            if !self.key_filters.iter().all(passes) {
                return Ok(Verdict::Drop);
            }
        }
        if let Some(filter) = &self.program.filter {
            layout.decode(key, value, &mut self.row, Some(&self.filter_slots))?;
            if !filter.eval_filter(&self.row, &self.context)? {
                return Ok(Verdict::Drop);
            }
        }
        match &self.program.output {
            Output::Rows => Ok(Verdict::Keep),
            Output::Columns(_) => {
                layout.project_value(value, &self.output_slots, &mut self.projected).map(Verdict::Replace)
            }
            Output::Aggregate { group_by, aggregates } => {
                if self.late_slots.contains(&true) {
                    layout.decode(key, value, &mut self.row, Some(&self.late_slots))?;
                }
                self.groups.update(group_by, aggregates, &self.row, &self.context)?;
                Ok(Verdict::Drop)
            }
        }
    }
}

fn mark<'a>(slots: &mut [bool], exprs: impl Iterator<Item = &'a Expr>) {
    for expr in exprs {
        for slot in expr.columns() {
            if let Some(needed) = slots.get_mut(slot) {
                *needed = true;
            }
        }
    }
}

impl RowSink for Sink {
    fn row(&mut self, key: &[u8], value: &[u8]) -> std::result::Result<Verdict, String> {
        Ok(self.attempt(|sink| sink.process(key, value))?.unwrap_or(Verdict::Drop))
    }

    fn columnar(&mut self) -> Option<&mut dyn ColumnSink> {
        Some(self)
    }

    fn finish(&mut self) -> std::result::Result<Option<Bytes>, String> {
        let pushed = match (self.failure.take(), &self.program.output) {
            (Some(error), _) => {
                let fields = error.fields();
                Pushed::Failed {
                    state: fields.state.0.to_owned(),
                    message: fields.message.clone(),
                    detail: fields.detail.clone(),
                    hint: fields.hint.clone(),
                }
            }
            (None, Output::Aggregate { .. }) => Pushed::Groups(self.groups.take()),
            (None, _) => return Ok(None),
        };
        postcard::to_stdvec(&pushed).map(|bytes| Some(bytes.into())).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
#[path = "pushdown_test.rs"]
mod tests;
