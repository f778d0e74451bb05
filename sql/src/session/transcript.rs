//! What a block has been asked and what it has answered: enough to ask the same of another transaction, and to tell whether it
//! answers the same (`repeat`). Of answers there are digests only.

use std::{hash::Hasher, sync::Arc};

use siphasher::sip128::{Hasher128, SipHasher24};

use super::{Statement, portal::Prepared};
use crate::{
    error::{Result, SqlError, SqlState},
    exec::{MemoryPool, Reservation},
    expr::Draws,
    settings::{Characteristics, SettingsMark},
    shared::signals::Signal,
    types::{DataType, FormatOptions, Row, Value, registry, to_text},
};

/// An error that no query has brought: nobody knows what it rests on.
pub(super) const UNREPEATABLE_ERROR: &str = "an error outside of its queries";

/// What one transcript may take in memory.
const BYTES_MAX: usize = 4 << 20;

/// SipHash-2-4 with 128 bits (Aumasson and Bernstein, 2012), a pseudorandom function. The session keeps its key and its digests to itself,
/// so no client can make two answers look the same.
pub(super) type Digest = [u8; 16];

/// The answer where there is nothing to tell.
pub(super) const NOTHING: Digest = [0; 16];

#[derive(Default)]
pub(super) struct Transcript {
    entries: Vec<Entry>,
    /// How many of them the client has an answer to. The others belong to the request that runs.
    answered: usize,
    memory: Option<Reservation>,
    /// `locus.retry_transactions`: no query is asked twice.
    is_off: bool,
    obstacle: Option<&'static str>,
}

pub(super) struct Entry {
    pub scene: Scene,
    pub request: Request,
    pub answer: Option<Answer>,
}

/// What the session was like at a request.
#[derive(Clone)]
pub(super) struct Scene {
    pub settings: SettingsMark,
    pub characteristics: Characteristics,
}

pub(super) enum Request {
    /// Bind a statement; the answer is its description.
    Prepare(Text),
    /// Begin to run its plan.
    Start {
        text: Text,
        parameters: Arc<[Value]>,
        pins: Pins,
    },
    /// Bring rows of a plan that runs, by the number of its portal.
    Take {
        portal: u64,
        extent: Extent,
    },
    Savepoint(String),
    Release(String),
    RollbackTo(String),
    Signal(Signal),
    /// What cannot be asked again, by its name.
    Once(&'static str),
}

/// A statement to be parsed and bound again: its tree and its plan would take a hundred times as much.
pub(super) struct Text {
    /// What it came in, and what of that it is.
    pub source: Arc<str>,
    pub text: Arc<str>,
    pub types: Vec<DataType>,
    pub is_for_cursor: bool,
}

/// What makes another run of a statement the same as the first.
#[derive(Clone)]
pub(super) struct Pins {
    /// Names the portal, in this session.
    pub portal: u64,
    /// `statement_timestamp()`.
    pub micros: i64,
    pub draws: Arc<Draws>,
}

/// How much of a plan's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    /// What one step brings, at most so many rows (0: no limit): where there was no answer, but an error.
    Step(usize),
    /// So many, and perhaps there are more.
    Rows(usize),
    /// So many, and then it ended.
    End(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Given(Digest),
    Refused(Digest),
}

impl Transcript {
    pub(super) fn new(pool: &Arc<MemoryPool>, is_off: bool) -> Transcript {
        Transcript { memory: Some(Reservation::new(pool, BYTES_MAX)), is_off, ..Transcript::default() }
    }

    /// One of a transaction that cannot be repeated, and why.
    pub(super) fn impossible(obstacle: &'static str) -> Transcript {
        Transcript { obstacle: Some(obstacle), ..Transcript::default() }
    }

    /// Whether requests are written down.
    pub(super) fn is_kept(&self) -> bool {
        self.memory.is_some()
    }

    /// Whether every request so far is one that a repetition makes again.
    pub(super) fn is_settled(&self) -> bool {
        self.answered == self.entries.len()
    }

    pub(super) fn is_off(&self) -> bool {
        self.is_off
    }

    /// Why the transaction cannot be repeated, if so.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        if self.is_kept() { None } else { self.obstacle.or(Some("what was not written down")) }
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(super) fn give_up(&mut self, obstacle: &'static str) {
        *self = Transcript { is_off: self.is_off, ..Transcript::impossible(self.obstacle.unwrap_or(obstacle)) };
    }

    /// A request is about to be executed.
    pub(super) fn ask(&mut self, scene: Scene, request: Request) {
        if self.has_room(request.weight()) {
            self.entries.push(Entry { scene, request, answer: None });
        }
    }

    fn has_room(&mut self, bytes: usize) -> bool {
        let Some(memory) = &mut self.memory else { return false };
        if memory.add_bytes(bytes).is_err() {
            self.give_up("more statements and values than are remembered");
        }
        self.is_kept()
    }

    /// It has been executed.
    pub(super) fn answer(&mut self, digest: Digest) {
        if let Some(entry) = self.entries.last_mut() {
            entry.answer = Some(Answer::Given(digest));
        }
    }

    /// As [`Transcript::answer`], for rows. Their `draws` have come to take so many bytes.
    pub(super) fn answer_rows(&mut self, taken: Extent, digest: Digest, draws: usize) {
        self.has_room(draws);
        if let Some(Entry { request: Request::Take { extent, .. }, .. }) = self.entries.last_mut() {
            *extent = taken;
        }
        self.answer(digest);
    }

    /// The client is told what came of the requests so far.
    pub(super) fn settle(&mut self) {
        let once = self.entries[self.answered..].iter().find_map(|entry| match entry.request {
            Request::Once(name) => Some(name),
            _ => None,
        });
        match once {
            Some(name) => self.give_up(name),
            None => self.answered = self.entries.len(),
        }
    }

    /// The client is told of an error.
    pub(super) fn refuse(&mut self, digest: Digest) {
        match self.entries.last_mut() {
            Some(entry) if entry.answer.is_none() => {
                entry.answer = Some(Answer::Refused(digest));
                self.settle();
            }
            _ => self.give_up(UNREPEATABLE_ERROR),
        }
    }

    /// The request that runs has come to nothing, and nobody knows of it.
    pub(super) fn forget_unanswered(&mut self) {
        self.entries.truncate(self.answered);
    }
}

impl Text {
    pub(super) fn new(statement: &Statement, types: &[DataType]) -> Text {
        let source = Arc::clone(&statement.parsed.source);
        Text {
            source,
            text: Arc::clone(&statement.text),
            types: types.to_vec(),
            is_for_cursor: statement.is_for_cursor(),
        }
    }
}

impl Request {
    /// What it takes in memory, roughly.
    fn weight(&self) -> usize {
        size_of::<Entry>()
            + match self {
                Request::Prepare(text) => text.text.len(),
                Request::Start { text, parameters, .. } => {
                    text.text.len() + parameters.iter().map(Value::size_bytes).sum::<usize>() + size_of::<Draws>()
                }
                Request::Savepoint(name) | Request::Release(name) | Request::RollbackTo(name) => name.len(),
                Request::Signal(signal) => signal.size_bytes(),
                Request::Take { .. } | Request::Once(_) => 0,
            }
    }
}

/// What stands before a row, and before the command tag.
const ANOTHER: u8 = 1;
const LAST: u8 = 0;

/// Makes digests.
pub(super) struct Digester {
    /// Has its key, and no input.
    keyed: SipHasher24,
}

/// The digest of rows that come one after the other: it does not matter in how many steps.
pub(super) struct RowsDigest<'d> {
    hasher: SipHasher24,
    columns: &'d [crate::plan::OutputColumn],
    buffer: Vec<u8>,
}

impl Digester {
    pub(super) fn new(secret: u128) -> Digester {
        Digester { keyed: SipHasher24::new_with_key(&secret.to_le_bytes()) }
    }

    pub(super) fn rows<'d>(&self, prepared: &'d Prepared) -> RowsDigest<'d> {
        let columns = prepared.columns.as_deref().unwrap_or_default();
        RowsDigest { hasher: self.keyed, columns, buffer: Vec::new() }
    }

    /// Of what the client is told about a statement before it runs.
    pub(super) fn description(&self, prepared: &Prepared) -> Result<Digest> {
        let columns: Option<Vec<_>> = prepared.columns.as_ref().map(|columns| {
            columns.iter().map(|column| (&column.name, column.ty, column.typmod, column.origin)).collect()
        });
        self.of(&(&prepared.parameters, columns))
    }

    /// Of an error as the client sees it.
    pub(super) fn error(&self, error: &SqlError) -> Result<Digest> {
        let fields = error.fields();
        let texts = [&fields.detail, &fields.hint, &fields.context, &fields.schema, &fields.table, &fields.column];
        let more = [&fields.data_type, &fields.constraint];
        self.of(&(fields.state.0, &fields.message, texts, more, fields.position))
    }

    fn of(&self, told: &impl serde::Serialize) -> Result<Digest> {
        let bytes = postcard::to_stdvec(told).map_err(SqlError::internal)?;
        Ok(self.keyed.hash(&bytes).as_bytes())
    }
}

impl RowsDigest<'_> {
    /// `names` are what objects of the catalog are shown by.
    pub(super) fn add(&mut self, rows: &[Row], names: &dyn Fn() -> Arc<FormatOptions>) -> Result<()> {
        let named: Vec<usize> = (0..self.columns.len()).filter(|at| shows_names(self.columns[*at].ty)).collect();
        let format = (!named.is_empty()).then(names);
        for row in rows {
            self.buffer.clear();
            self.buffer.push(ANOTHER);
            postcard::to_io(row, &mut self.buffer).map_err(SqlError::internal)?;
            if let Some(format) = &format {
                for at in &named {
                    let shown = row.get(*at).map(|value| to_text(value, self.columns[*at].ty, format));
                    postcard::to_io(&shown, &mut self.buffer).map_err(SqlError::internal)?;
                }
            }
            self.hasher.write(&self.buffer);
        }
        Ok(())
    }

    /// `tag`: of the statement, if it has ended.
    pub(super) fn finish(mut self, tag: Option<&str>) -> Digest {
        self.hasher.write(&[LAST]);
        self.hasher.write(tag.unwrap_or_default().as_bytes());
        self.hasher.finish128().as_bytes()
    }
}

/// Whether values of the type are numbers that are shown by a name: it may have changed.
fn shows_names(ty: DataType) -> bool {
    let single = ty.element().unwrap_or(ty);
    single != DataType::OID && registry::is_oid_like(single)
}

/// Errors that tell of the moment and of nothing in the database: what has been cancelled, locks that others hold, memory that others have,
/// conflicts, nodes that do not answer.
pub(super) fn is_passing(error: &SqlError) -> bool {
    let state = error.state();
    matches!(
        state,
        SqlState::QUERY_CANCELED
            | SqlState::LOCK_NOT_AVAILABLE
            | SqlState::SERIALIZATION_FAILURE
            | SqlState::DEADLOCK_DETECTED
    ) || ["53", "57", "58"].iter().any(|class| state.0.starts_with(class))
}
