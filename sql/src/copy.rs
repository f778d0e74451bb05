//! COPY: the formats (pure: `options`, `reader`, `writer`, `binary`) and one COPY at work.

pub mod binary;
pub mod options;
pub mod reader;
pub mod writer;

use std::sync::Arc;

use bytes::Bytes;
use txn::Txn;

use self::{
    binary::{BinaryReader, write_header, write_row, write_trailer},
    options::Options,
    reader::{Line, Reader},
    writer::Writer,
};
use crate::{
    catalog::{Column, Relation},
    environment::Environment,
    error::{Result, SqlError, SqlState},
    exec::{self, Inserter, routine::Routines},
    plan::{self, OutputColumn},
    shared::Canceller,
    types::{Encoding, Row, Value, binary::settle, decode_binary, decode_text, to_text},
};

/// Rows handed to the executor at a time: large enough to share requests, small enough to stay in memory.
const BATCH_ROWS: usize = 1000;
const BATCH_BYTES: usize = 1 << 20;
/// Context lines show at most so many bytes of the input.
const SHOWN_BYTES: usize = 100;

/// COPY FROM STDIN.
pub struct CopyIn {
    /// The transaction that it belongs to.
    pub(crate) serial: u64,
    /// What functions that are not VOLATILE see of the writes of the transaction.
    pub view: Option<txn::View>,
    pub(crate) relation: Arc<Relation>,
    columns: Vec<Column>,
    reader: Reader,
    encoding: Encoding,
    /// In its place, for input in binary format.
    binary: Option<BinaryReader>,
    inserter: Inserter,
    pub(crate) environment: Environment,
    rows: Vec<Row>,
    bytes: usize,
    /// Where each of `rows` comes from.
    lines: Vec<Line>,
}

impl CopyIn {
    /// `columns`: positions in the table, in the order of the input.
    pub(crate) fn new(
        serial: u64,
        relation: Arc<Relation>,
        columns: &[usize],
        options: Options,
        insert: plan::Insert,
        environment: Environment,
    ) -> CopyIn {
        let columns: Vec<Column> = columns.iter().map(|position| relation.columns()[*position].clone()).collect();
        let names: Vec<String> = columns.iter().map(|column| column.name.clone()).collect();
        CopyIn {
            serial,
            view: None,
            relation,
            binary: options.binary.then(BinaryReader::default),
            encoding: encoding_of(&options, &environment),
            reader: Reader::new(options, &names),
            columns,
            inserter: Inserter::new(insert),
            environment,
            rows: Vec::new(),
            bytes: 0,
            lines: Vec::new(),
        }
    }

    /// Takes a piece of the input, cut anywhere.
    pub(crate) async fn data(
        &mut self,
        data: &[u8],
        txn: &mut Txn,
        routines: &mut dyn Routines,
        canceller: &Canceller,
    ) -> Result<()> {
        match &mut self.binary {
            Some(binary) => binary.push(data)?,
            None => self.reader.push(data)?,
        }
        self.take(false, txn, routines, canceller).await
    }

    /// The end of the input; how many rows were inserted.
    pub(crate) async fn finish(
        mut self,
        txn: &mut Txn,
        routines: &mut dyn Routines,
        canceller: &Canceller,
    ) -> Result<u64> {
        self.take(true, txn, &mut *routines, canceller).await?;
        self.flush(txn, &mut *routines, canceller).await?;
        let mut context = self.environment.context(txn, canceller.flag());
        context.routines = Some(routines);
        self.inserter.finish(&mut context).await
    }

    /// Takes all rows that have come whole.
    async fn take(
        &mut self,
        last: bool,
        txn: &mut Txn,
        routines: &mut dyn Routines,
        canceller: &Canceller,
    ) -> Result<()> {
        while let Some((line, bytes, row)) = self.next_row(last)? {
            self.lines.push(line);
            self.bytes += bytes;
            self.rows.push(row);
            if self.rows.len() >= BATCH_ROWS || self.bytes >= BATCH_BYTES {
                self.flush(txn, &mut *routines, canceller).await?;
            }
        }
        Ok(())
    }

    /// Returns the next row with its line (no text, in binary format) and its length in the input.
    fn next_row(&mut self, last: bool) -> Result<Option<(Line, usize, Row)>> {
        let (name, encoding) = (&self.relation.name, self.encoding);
        let Some(binary) = &mut self.binary else {
            let number = self.reader.line_number() + 1;
            let line =
                self.reader.next_line(last).and_then(|line| line.map(|line| decoded(line, encoding)).transpose());
            let Some(line) = line.map_err(|error| error.context(format!("COPY {name}, line {number}")))? else {
                return Ok(None);
            };
            let (bytes, row) = (line.raw.len(), self.parse(&line)?);
            return Ok(Some((line, bytes, row)));
        };
        let number = binary.row_number() + 1;
        let fields = binary.next(self.columns.len(), last);
        let Some(fields) = fields.map_err(|error| error.context(format!("COPY {name}, line {number}")))? else {
            return Ok(None);
        };
        let bytes = fields.iter().flatten().map(Vec::len).sum();
        let value = |(field, column): (Option<Vec<u8>>, &Column)| match field {
            None => Ok(Value::Null),
            Some(field) => encoding
                .decode_value(&field, column.ty)
                .and_then(|field| decode_binary(&field, column.ty, column.typmod))
                .and_then(|value| match column.ty.user_kind() {
                    Some(_) => settle(&value, column.ty, self.environment.eval.format()),
                    None => Ok(value),
                })
                .map_err(|error| error.context(format!("COPY {name}, line {number}, column {}", column.name))),
        };
        let row: Result<Row> = fields.into_iter().zip(&self.columns).map(value).collect();
        Ok(Some((Line { number, raw: Vec::new() }, bytes, row?)))
    }

    fn parse(&self, line: &Line) -> Result<Row> {
        let name = &self.relation.name;
        let whole = || format!("COPY {name}, line {}: \"{}\"", line.number, shown(&line.raw));
        if self.columns.is_empty() && line.raw.is_empty() {
            return Ok(Row::new());
        }
        let fields = self.reader.fields(line).map_err(|error| error.context(whole()))?;
        if fields.len() > self.columns.len() {
            let message = "extra data after last expected column";
            return Err(SqlError::new(SqlState::BAD_COPY_FILE_FORMAT, message).context(whole()));
        }
        if let Some(missing) = self.columns.get(fields.len()) {
            let message = format!("missing data for column \"{}\"", missing.name);
            return Err(SqlError::new(SqlState::BAD_COPY_FILE_FORMAT, message).context(whole()));
        }
        let format = self.environment.eval.format();
        let mut row = Row::with_capacity(fields.len() + 1);
        for (field, column) in fields.iter().zip(&self.columns) {
            row.push(match field {
                None => Value::Null,
                Some(text) => decode_text(text, column.ty, column.typmod, format).map_err(|error| {
                    let shown = shown(text.as_bytes());
                    error.context(format!("COPY {name}, line {}, column {}: \"{shown}\"", line.number, column.name))
                })?,
            });
        }
        Ok(row)
    }

    async fn flush(&mut self, txn: &mut Txn, routines: &mut dyn Routines, canceller: &Canceller) -> Result<()> {
        if self.rows.is_empty() {
            return Ok(());
        }
        self.bytes = 0;
        let (rows, lines) = (std::mem::take(&mut self.rows), std::mem::take(&mut self.lines));
        let mut context = self.environment.context(txn, canceller.flag());
        context.routines = Some(routines);
        let inserted = self.inserter.insert(rows, &mut context).await;
        inserted.map_err(|error| {
            // A streamed row that turns out to be a duplicate is long gone; the detail tells its key.
            let place = self.inserter.failed_row().and_then(|position| lines.get(position)).map(|line| {
                let is_shown = self.binary.is_none() && error.state() != SqlState::UNIQUE_VIOLATION;
                let text = if is_shown { format!(": \"{}\"", shown(&line.raw)) } else { String::new() };
                format!(", line {}{text}", line.number)
            });
            error.context(format!("COPY {}{}", self.relation.name, place.unwrap_or_default()))
        })
    }
}

/// COPY TO STDOUT.
pub struct CopyOut {
    pub(crate) serial: u64,
    /// What functions that are not VOLATILE see of the writes of the transaction.
    pub view: Option<txn::View>,
    /// OIDs of the relations that it reads.
    pub(crate) relations: Vec<u32>,
    cursor: exec::Cursor,
    columns: Vec<OutputColumn>,
    writer: Writer,
    encoding: Encoding,
    binary: bool,
    header_due: bool,
    has_ended: bool,
    environment: Environment,
    rows: u64,
}

impl CopyOut {
    pub(crate) fn new(
        serial: u64,
        relations: Vec<u32>,
        cursor: exec::Cursor,
        columns: Vec<OutputColumn>,
        options: Options,
        environment: Environment,
    ) -> CopyOut {
        let names: Vec<String> = columns.iter().map(|column| column.name.clone()).collect();
        let (binary, encoding) = (options.binary, encoding_of(&options, &environment));
        let writer = Writer::new(options, &names);
        let (header_due, has_ended) = (true, false);
        CopyOut {
            serial,
            view: None,
            relations,
            cursor,
            columns,
            writer,
            encoding,
            binary,
            header_due,
            has_ended,
            environment,
            rows: 0,
        }
    }

    /// The next lines; `None` at the end.
    pub(crate) async fn next(
        &mut self,
        txn: &mut Txn,
        routines: &mut dyn Routines,
        canceller: &Canceller,
    ) -> Result<Option<Vec<Bytes>>> {
        if self.has_ended {
            return Ok(None);
        }
        if std::mem::take(&mut self.header_due) {
            if self.binary {
                return Ok(Some(vec![write_header()]));
            }
            let names: Vec<String> = self.columns.iter().map(|column| column.name.clone()).collect();
            if let Some(header) = self.writer.header(&names) {
                return Ok(Some(vec![self.encoded(header)?]));
            }
        }
        let mut context = self.environment.context(txn, canceller.flag());
        context.routines = Some(routines);
        let Some(rows) = self.cursor.next_batch(&mut context).await? else {
            self.has_ended = true;
            return Ok(self.binary.then(|| vec![write_trailer()]));
        };
        self.rows += rows.len() as u64;
        let format = self.environment.eval.format();
        if self.binary {
            return rows.iter().map(|row| write_row(row, &self.columns, format)).collect::<Result<_>>().map(Some);
        }
        let line = |row: &Row| {
            let field = |(value, column): (&Value, &OutputColumn)| match value {
                Value::Null => None,
                value => Some(to_text(value, column.ty, format)),
            };
            let fields: Vec<Option<String>> = row.iter().zip(&self.columns).map(field).collect();
            self.encoded(self.writer.row(&fields))
        };
        rows.iter().map(line).collect::<Result<_>>().map(Some)
    }

    /// A line in the encoding of the output.
    fn encoded(&self, line: Bytes) -> Result<Bytes> {
        match self.encoding.is_unchanged() {
            true => Ok(line),
            false => Ok(self.encoding.encode(&String::from_utf8_lossy(&line))?.into_owned().into()),
        }
    }

    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }
}

/// The encoding of the data. Binary values are always in that of the client.
fn encoding_of(options: &Options, environment: &Environment) -> Encoding {
    options.encoding.filter(|_| !options.binary).unwrap_or(environment.eval.format().encoding)
}

/// A line of the input in UTF-8. What separates and quotes is ASCII, and so the same in all encodings.
fn decoded(line: Line, encoding: Encoding) -> Result<Line> {
    match encoding.is_unchanged() {
        true => Ok(line),
        false => Ok(Line { raw: encoding.decode(&line.raw)?.into_owned().into_bytes(), ..line }),
    }
}

fn shown(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let clipped: String = text.chars().take(SHOWN_BYTES).collect();
    if clipped.len() < text.len() { format!("{clipped}...") } else { clipped }
}
