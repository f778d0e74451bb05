//! Work done where the rows lie: a program of a filter and a projection, or a whole `pipeline`, travels with a scan and runs on
//! encoded rows at the range leader. Of each row only the columns that matter are decoded, and those of the filter first.
//!
//! An error of an expression (division by zero) is not the scan's failure: it comes back in place of the partial results,
//! with its SQLSTATE. So whoever runs a scan with a program looks at every `pushed` answer with [`decode_pushed`].

mod columnar;
mod key_filter;
mod pipeline;

use std::{cell::OnceCell, collections::BTreeSet, mem::take, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use txn::{ColumnSink, RowSink, Verdict};

use self::pipeline::Flow;
pub use self::{
    key_filter::{KeyFilter, KeyFilterBuilder},
    pipeline::{Aggregation, Broadcast, Piped, Pipeline, Step},
};
use crate::{
    encode::{IndexLayout, columns::Source},
    error::{Result, SqlError, SqlState},
    expr::{
        EvalContext, Expr,
        aggregate::{AggregateCall, State},
    },
    interrupt::Watched,
    types::{Row, SessionView},
    vector::{Chunk, Partials},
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
    /// As a pipeline that only aggregates, with another form of answer. Gateways before version 9 send it.
    Aggregate { group_by: Vec<Expr>, aggregates: Vec<AggregateCall> },
    /// No entries, but an answer of its own. Only where [`txn::Txn::has_pipelines`].
    Pipeline(Pipeline),
}

/// Settings that text formats depend on.
const FORMAT_SETTINGS: [&str; 4] = ["datestyle", "intervalstyle", "bytea_output", "extra_float_digits"];

/// The answer of a page beside its rows.
#[derive(Debug, Serialize, Deserialize)]
enum Pushed {
    /// To [`Output::Aggregate`], in the order of their keys.
    Groups(Vec<(Row, Vec<State>)>),
    Failed {
        state: String,
        message: String,
        detail: Option<String>,
        hint: Option<String>,
    },
    Piped(Piped),
}

impl Program {
    /// Freezes the filter in this context.
    pub fn new(layout: IndexLayout, filter: Option<Expr>, output: Output, context: &EvalContext) -> Program {
        let settings = &context.session.settings;
        Program {
            layout,
            filter: filter.map(|filter| filter.freeze(context)),
            output,
            time_zone: context.session.time_zone.clone(),
            settings: FORMAT_SETTINGS
                .iter()
                .filter_map(|name| settings.get(*name).map(|value| ((*name).to_owned(), value.clone())))
                .collect(),
            transaction_micros: context.transaction_micros,
        }
    }

    /// Whether range leaders can evaluate its filter.
    pub fn is_pushable(&self) -> bool {
        self.filter.iter().all(Expr::is_pushable)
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

/// Reads the `pushed` answer of a page: what came of a pipeline, or the error that an expression met.
pub fn decode_pushed(bytes: &[u8]) -> Result<Piped> {
    match postcard::from_bytes(bytes).map_err(SqlError::internal)? {
        Pushed::Piped(piped) => Ok(piped),
        Pushed::Groups(_) => Err(SqlError::internal("an answer to a program of an earlier release")),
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

/// Returns the number of rows or groups in the `pushed` answer of a page.
pub(crate) fn pushed_rows(bytes: &[u8]) -> u64 {
    let Ok(Piped { chunks, partials, .. }) = decode_pushed(bytes) else { return 0 };
    chunks.iter().chain(partials.as_ref().map(|partials| &partials.keys)).map(|chunk| chunk.len() as u64).sum()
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
        let sink = Sink::new(program, key_filters.map_err(|error| error.to_string())?);
        Ok(Box::new(sink.map_err(|error| error.to_string())?))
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
    /// Takes the rows, unless they go out as entries.
    flow: Option<Flow>,
    failure: Option<SqlError>,
}

impl Sink {
    fn new(mut program: Program, key_filters: Vec<(usize, KeyFilter)>) -> Result<Sink> {
        let width = program.layout.width();
        let (output_slots, pipeline) = match &mut program.output {
            Output::Rows => (Vec::new(), None),
            Output::Columns(slots) => (slots.clone(), None),
            Output::Aggregate { group_by, aggregates } => {
                let of_calls = aggregates.iter().flat_map(AggregateCall::columns);
                let read: Vec<usize> = group_by.iter().flat_map(Expr::columns).chain(of_calls).collect();
                let columns = (0..width).map(|slot| read.contains(&slot).then_some(slot)).collect();
                let aggregation = Some(Aggregation { group_by: take(group_by), calls: take(aggregates) });
                (read, Some(Pipeline { columns, steps: Vec::new(), aggregation }))
            }
            Output::Pipeline(pipeline) => (pipeline.columns.iter().flatten().copied().collect(), Some(take(pipeline))),
        };
        let key_slots = marked(width, key_filters.iter().map(|(slot, _)| *slot));
        let filter_slots = marked(width, program.filter.iter().flat_map(Expr::columns));
        let output_slots = marked(width, output_slots);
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
        let flow = pipeline.map(|pipeline| Flow::new(pipeline, &context)).transpose()?;
        Ok(Sink {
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
            flow,
            failure: None,
        })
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
        // This thread may be in the middle of another statement, whose cancellation or timeout is not the program's.
        let mut others_watch = None;
        let _unwatched = Watched::begin(&mut others_watch);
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
        match (&self.program.output, &mut self.flow) {
            (_, Some(flow)) => {
                if self.late_slots.contains(&true) {
                    layout.decode(key, value, &mut self.row, Some(&self.late_slots))?;
                }
                flow.push_row(&mut self.row, &self.context).map(|()| Verdict::Drop)
            }
            (Output::Columns(_), None) => {
                layout.project_value(value, &self.output_slots, &mut self.projected).map(Verdict::Replace)
            }
            (_, None) => Ok(Verdict::Keep),
        }
    }
}

/// Returns for each of `width` slots whether it is among these.
fn marked(width: usize, slots: impl IntoIterator<Item = usize>) -> Vec<bool> {
    let mut marked = vec![false; width];
    slots.into_iter().filter(|slot| *slot < width).for_each(|slot| marked[slot] = true);
    marked
}

/// Returns the groups one by one, in the order of their keys.
fn as_groups(Partials { keys, states }: Partials) -> Vec<(Row, Vec<State>)> {
    let mut groups: Vec<(Row, Vec<State>)> = keys.into_rows().into_iter().map(|key| (key, Vec::new())).collect();
    for states in states {
        groups.iter_mut().zip(states).for_each(|((_, own), state)| own.push(state));
    }
    groups.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    groups
}

impl RowSink for Sink {
    fn row(&mut self, key: &[u8], value: &[u8]) -> std::result::Result<Verdict, String> {
        Ok(self.attempt(|sink| sink.process(key, value))?.unwrap_or(Verdict::Drop))
    }

    fn columnar(&mut self) -> Option<&mut dyn ColumnSink> {
        Some(self)
    }

    fn size_bytes(&self) -> usize {
        self.flow.as_ref().map_or(0, Flow::size_bytes)
    }

    fn finish(&mut self) -> std::result::Result<Option<Bytes>, String> {
        let piped = self.attempt(|sink| sink.flow.take().map(|flow| flow.finish(&sink.context)).transpose())?;
        let piped = piped.flatten();
        let size_bytes = piped.iter().flat_map(|piped| &piped.chunks).map(Chunk::size_bytes).sum();
        let pushed = match (self.failure.take(), piped) {
            (Some(error), _) => {
                let fields = error.fields();
                Pushed::Failed {
                    state: fields.state.0.to_owned(),
                    message: fields.message.clone(),
                    detail: fields.detail.clone(),
                    hint: fields.hint.clone(),
                }
            }
            (None, Some(piped)) if matches!(self.program.output, Output::Pipeline(_)) => Pushed::Piped(piped),
            (None, Some(piped)) => Pushed::Groups(piped.partials.map(as_groups).unwrap_or_default()),
            (None, None) => return Ok(None),
        };
        postcard::to_io(&pushed, Vec::with_capacity(size_bytes))
            .map(|bytes| Some(bytes.into()))
            .map_err(|error| error.to_string())
    }
}

#[cfg(test)]
#[path = "pushdown_test.rs"]
mod tests;
