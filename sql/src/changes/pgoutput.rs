//! The messages of `pgoutput` (PostgreSQL's manual, "Logical Replication Message Formats"). Only those of its first version are
//! written: the later ones add messages for transactions that are not over, which a server need not send.

use std::{collections::BTreeMap, sync::Arc};

use base::{TableId, Timestamp};
use bytes::{BufMut, Bytes, BytesMut};

use super::{
    gather::Event,
    timeline::{Period, Published},
};
use crate::{
    catalog::{Column, SessionCatalog, Snapshot, publication::ReplicaIdentity},
    error::{Result, SqlError, SqlState},
    parse::replication::{self, Options},
    settings::parse_bool,
    shared::{Database, slots},
    types::{DataType, FormatOptions, datetime::POSTGRES_EPOCH_MICROS, described::Lsn, encode_binary, encode_text},
    views::functions::SessionFunctions,
};

/// Transaction ids are timestamps modulo this prime, above the three that PostgreSQL reserves.
const XID_MODULUS: u64 = 4_294_967_291;
const FIRST_XID: u32 = 3;

/// The options of `START_REPLICATION`.
pub struct Wishes {
    pub(super) publications: Vec<String>,
    pub(super) is_binary: bool,
}

impl Wishes {
    pub(crate) fn read(options: &Options) -> Result<Wishes> {
        let invalid = |message: String| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let (mut version, mut publications, mut is_binary) = (0, None, false);
        for (name, value) in options {
            let wrong = || invalid(format!("invalid value of option \"{name}\""));
            let flag = || value.as_deref().map_or(Some(true), parse_bool).ok_or_else(wrong);
            let text = value.as_deref().unwrap_or_default();
            match name.as_str() {
                "proto_version" => version = text.parse::<u32>().map_err(|_| wrong())?,
                "publication_names" => publications = Some(replication::names(text).ok_or_else(wrong)?),
                "binary" => is_binary = flag()?,
                // Both allow messages of which there are none.
                "messages" | "streaming" => flag().map(drop)?,
                "two_phase" => slots::check_kind(slots::PLUGIN, flag()?)?,
                _ => return Err(invalid(format!("unrecognized pgoutput option: {name}"))),
            }
        }
        if !(1..=3).contains(&version) {
            return Err(SqlError::unsupported(format!("proto_version {version}")).hint("There are versions 1 to 3."));
        }
        let publications = publications.ok_or_else(|| invalid("publication_names parameter missing".to_owned()))?;
        Ok(Wishes { publications, is_binary })
    }
}

/// One message. A reader that has it and all before it has all commits before `lsn`, and before `lsn` + 1.
pub struct Message {
    pub lsn: Lsn,
    pub data: Bytes,
}

pub(super) struct Encoder {
    format: FormatOptions,
    is_binary: bool,
    /// The commit whose changes are being written.
    open: Option<Timestamp>,
    /// How many of them there were.
    change_count: u64,
    /// The latest of them, until it is known whether it is the last.
    held: Option<Message>,
    /// How tables were described last.
    described: BTreeMap<TableId, Shape>,
    /// The message that is being written.
    out: BytesMut,
    messages: Vec<Message>,
    size_bytes: usize,
}

/// How the rows of a table are sent.
#[derive(Clone)]
struct Shape {
    version: u64,
    /// The letter of `pg_class.relreplident`.
    identity: u8,
    /// The slots of the columns that are sent, with true for those that identify a row.
    columns: Arc<[(usize, bool)]>,
}

impl Shape {
    /// `names_rows`: a row is updated or deleted. Statements refuse that without a replica identity; where it has happened all
    /// the same, the whole row names itself.
    fn of(published: &Published, names_rows: bool) -> Result<Shape> {
        let table = published.table()?;
        let declared = table.details.replica_identity.map_or(b'd', |(letter, _)| letter as u8);
        let (identity, key) = match ReplicaIdentity::of(table) {
            ReplicaIdentity::Key(index) => (declared, &index.columns[..]),
            ReplicaIdentity::Nothing if !names_rows => (declared, &[][..]),
            ReplicaIdentity::Nothing | ReplicaIdentity::Full => (b'f', &[][..]),
        };
        let identifies = |column: &Column| identity == b'f' || key.iter().any(|part| part.column == column.id);
        let sent =
            table.columns.iter().enumerate().filter(|(_, column)| !table.details.generated.contains_key(&column.id));
        let columns = sent.map(|(slot, column)| (slot, identifies(column))).collect();
        Ok(Shape { version: published.relation.version, identity, columns })
    }
}

impl Encoder {
    pub fn new(format: FormatOptions, is_binary: bool) -> Encoder {
        let (described, out, messages) = (BTreeMap::new(), BytesMut::new(), Vec::new());
        Encoder { format, is_binary, open: None, change_count: 0, held: None, described, out, messages, size_bytes: 0 }
    }

    /// The size of what [`Encoder::take`] would return.
    pub fn size_bytes(&self) -> usize {
        self.size_bytes
    }

    pub fn take(&mut self) -> Vec<Message> {
        self.size_bytes = 0;
        std::mem::take(&mut self.messages)
    }

    /// Goes by the period's catalog from now on, and writes the TRUNCATE that it begins with, if any.
    pub fn begin_period(&mut self, database: &Arc<Database>, period: &Period) -> Result<()> {
        let catalog = SessionCatalog { snapshot: Arc::clone(&period.catalog), search_path: Arc::default() };
        self.format.types = Some(Arc::new(catalog.clone()));
        self.format.catalog =
            Some(Arc::new(SessionFunctions::new(Arc::clone(database), catalog, Arc::default(), false)));
        self.described.retain(|id, _| period.tables.contains_key(id));
        let emptied = period.fresh.iter().filter(|(_, was_emptied)| **was_emptied);
        let emptied: Vec<&Published> =
            emptied.filter_map(|(id, _)| period.tables.get(id)).filter(|table| table.actions.truncate).collect();
        if emptied.is_empty() {
            return Ok(());
        }
        self.begin(period.since.next());
        for table in &emptied {
            self.describe(table, &period.catalog, false)?;
        }
        self.out.put_u8(b'T');
        self.out.put_u32(emptied.len() as u32);
        // Neither CASCADE nor RESTART IDENTITY.
        self.out.put_u8(0);
        emptied.iter().for_each(|table| self.out.put_u32(table.relation.id.0));
        self.end_change(true);
        Ok(())
    }

    /// Writes the change of a row, after the end of the transaction before it if it is of another one.
    pub fn change(&mut self, period: &Period, event: &Event) -> Result<()> {
        let table = period.tables.get(&event.table).ok_or_else(|| SqlError::internal("a change of no table"))?;
        self.begin(event.ts);
        let shape = self.describe(table, &period.catalog, event.old.is_some())?;
        let is_full = shape.identity == b'f';
        let tuple = |value: &Option<Bytes>, is_whole| {
            value.as_ref().map(|value| self.tuple(table, &shape, (&event.key, value), is_whole)).transpose()
        };
        let (mut old, new) = (tuple(&event.old, is_full)?, tuple(&event.new, true)?);
        // An update has the old key only if that has changed.
        if !is_full && old.is_some() && old == tuple(&event.new, false)? {
            old = None;
        }
        self.out.put_u8(match (&event.old, &event.new) {
            (None, _) => b'I',
            (Some(_), Some(_)) => b'U',
            (Some(_), None) => b'D',
        });
        self.out.put_u32(event.table.0);
        for (kind, tuple) in [(if is_full { b'O' } else { b'K' }, old), (b'N', new)] {
            if let Some(tuple) = tuple {
                self.out.put_u8(kind);
                self.out.put_slice(&tuple);
            }
        }
        self.end_change(event.new.is_none());
        Ok(())
    }

    fn begin(&mut self, ts: Timestamp) {
        if self.open == Some(ts) {
            return;
        }
        self.commit();
        self.open = Some(ts);
        self.change_count = 0;
        self.out.put_u8(b'B');
        self.out.put_u64(Lsn::of_commit(ts).0);
        self.out.put_i64(micros(ts));
        self.out.put_u32((ts.0 % XID_MODULUS) as u32 + FIRST_XID);
        self.end_message();
    }

    /// Ends the transaction that is open, if any.
    pub fn commit(&mut self) {
        let Some(ts) = self.open.take() else { return };
        if let Some(last) = &mut self.held {
            last.lsn = Lsn::of_last_change(ts);
        }
        self.out.put_slice(b"C\0");
        self.out.put_u64(Lsn::of_commit(ts).0);
        self.out.put_u64(Lsn::after(ts).0);
        self.out.put_i64(micros(ts));
        self.end_message_at(Lsn::after(ts));
    }

    /// Tells the reader of a table and its types, unless it knows them so.
    fn describe(&mut self, table: &Published, catalog: &Snapshot, names_rows: bool) -> Result<Shape> {
        let relation = &table.relation;
        let serves = |shape: &&Shape| {
            shape.version == relation.version
                && (!names_rows || shape.columns.iter().any(|(_, identifies)| *identifies))
        };
        if let Some(shape) = self.described.get(&relation.id).filter(serves) {
            return Ok(shape.clone());
        }
        let shape = Shape::of(table, names_rows)?;
        for ty in shape.columns.iter().map(|(slot, _)| relation.columns()[*slot].ty) {
            if let Some(own) = catalog.user_type(ty.element().unwrap_or(ty)) {
                self.out.put_u8(b'Y');
                self.out.put_u32(ty.0);
                self.put_name(&own.schema)?;
                self.put_name(&format!("{}{}", if own.oid == ty { "" } else { "_" }, own.name))?;
                self.end_message();
            }
        }
        self.out.put_u8(b'R');
        self.out.put_u32(relation.id.0);
        self.put_name(&relation.schema)?;
        self.put_name(&relation.name)?;
        self.out.put_u8(shape.identity);
        self.out.put_u16(shape.columns.len() as u16);
        for (slot, identifies) in shape.columns.iter() {
            let column = &relation.columns()[*slot];
            self.out.put_u8(u8::from(*identifies));
            self.put_name(&column.name)?;
            self.out.put_u32(column.ty.0);
            self.out.put_i32(column.typmod);
        }
        self.end_message();
        self.described.insert(relation.id, shape.clone());
        Ok(shape)
    }

    /// Returns the values of a row; unless `is_whole`, with NULL for those that do not identify it.
    fn tuple(
        &self,
        table: &Published,
        shape: &Shape,
        (key, stored): (&[u8], &[u8]),
        is_whole: bool,
    ) -> Result<Vec<u8>> {
        let (mut row, mut tuple, mut value) = (table.layout.empty_row(), Vec::new(), BytesMut::new());
        table.layout.decode(key, stored, &mut row, None)?;
        tuple.put_u16(shape.columns.len() as u16);
        for &(slot, identifies) in shape.columns.iter() {
            if row[slot].is_null() || !(is_whole || identifies) {
                tuple.put_u8(b'n');
                continue;
            }
            let ty = table.relation.columns()[slot].ty;
            value.clear();
            let (kind, written_as) = if self.is_binary {
                encode_binary(&row[slot], ty, &self.format, &mut value);
                (b'b', ty)
            } else {
                encode_text(&row[slot], ty, &self.format, &mut value);
                (b't', DataType::TEXT)
            };
            let value = self.format.encoding.encode_value(&value, written_as)?;
            tuple.put_u8(kind);
            tuple.put_u32(value.len() as u32);
            tuple.put_slice(&value);
        }
        Ok(tuple)
    }

    fn put_name(&mut self, name: &str) -> Result<()> {
        self.out.put_slice(&self.format.encoding.encode(name)?);
        self.out.put_u8(0);
        Ok(())
    }

    /// Ends a message of the open transaction that changes nothing.
    fn end_message(&mut self) {
        self.end_message_at(Lsn::of_begin(self.open.unwrap_or_default()));
    }

    fn end_change(&mut self, removes: bool) {
        self.release_held();
        let lsn = Lsn::of_change(self.open.unwrap_or_default(), self.change_count, removes);
        self.change_count += 1;
        self.held = Some(Message { lsn, data: self.out.split().freeze() });
    }

    fn end_message_at(&mut self, lsn: Lsn) {
        self.release_held();
        self.size_bytes += self.out.len();
        self.messages.push(Message { lsn, data: self.out.split().freeze() });
    }

    fn release_held(&mut self) {
        if let Some(change) = self.held.take() {
            self.size_bytes += change.data.len();
            self.messages.push(change);
        }
    }
}

/// The time of a commit, in microseconds since 2000.
fn micros(ts: Timestamp) -> i64 {
    ts.millis() as i64 * 1000 - POSTGRES_EPOCH_MICROS
}
