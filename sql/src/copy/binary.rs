//! COPY in binary format: a header, then for each row the number of its fields and each field with its length.

use bytes::{BufMut, Bytes, BytesMut};

use crate::{
    error::{Result, SqlError, SqlState},
    plan::OutputColumn,
    types::{FormatOptions, Row, binary::encode_prefixed},
};

const SIGNATURE: &[u8; 11] = b"PGCOPY\n\xff\r\n\0";
/// In the header's flags: rows come with OIDs, as they did before PostgreSQL 12.
const HAS_OIDS: u32 = 1 << 16;
/// A row that does not end within so many bytes is refused.
const ROW_BYTES_MAX: usize = 256 << 20;

/// The fields of one row; `None` is NULL.
pub type Fields = Vec<Option<Vec<u8>>>;

/// Cuts bytes, which come in pieces cut anywhere, into rows.
#[derive(Default)]
pub struct BinaryReader {
    buffer: Vec<u8>,
    /// What of the buffer has been read.
    start: usize,
    has_begun: bool,
    /// The trailer has come.
    has_ended: bool,
    rows: u64,
}

impl BinaryReader {
    pub fn push(&mut self, data: &[u8]) -> Result<()> {
        self.buffer.drain(..std::mem::take(&mut self.start));
        self.buffer.extend_from_slice(data);
        if self.buffer.len() > ROW_BYTES_MAX {
            return Err(bad("a row of COPY data is too long"));
        }
        Ok(())
    }

    /// The number of the row that was read last, from 1.
    pub fn row_number(&self) -> u64 {
        self.rows
    }

    /// The next row, as far as it has come whole. At the end of the input nothing may be left over.
    pub fn next(&mut self, columns: usize, last: bool) -> Result<Option<Fields>> {
        let mut rest = Cursor(&self.buffer[self.start..]);
        let found = if self.has_ended { None } else { self.row(&mut rest, columns)? };
        let left = rest.0.len();
        match found {
            Some((begun, fields)) => {
                self.start = self.buffer.len() - left;
                (self.has_begun, self.has_ended) = (begun, fields.is_none());
                self.rows += u64::from(fields.is_some());
                Ok(fields)
            }
            None if last && !self.has_ended => Err(bad("unexpected EOF in COPY data")),
            None => Ok(None),
        }
    }

    /// `None`: more must come first. Within: that the header is read, and the row, if it is not the trailer.
    fn row(&self, rest: &mut Cursor<'_>, columns: usize) -> Result<Option<(bool, Option<Fields>)>> {
        if !self.has_begun {
            let Some(()) = header(rest)? else { return Ok(None) };
        }
        let Some(count) = rest.take(2) else { return Ok(None) };
        let count = i16::from_be_bytes([count[0], count[1]]);
        if count == -1 {
            return Ok(Some((true, None)));
        }
        if usize::try_from(count) != Ok(columns) {
            return Err(bad(format!("row field count is {count}, expected {columns}")));
        }
        let mut fields = Vec::with_capacity(columns);
        for _ in 0..columns {
            let Some(length) = rest.number() else { return Ok(None) };
            fields.push(match usize::try_from(length as i32) {
                Ok(length) => match rest.take(length) {
                    Some(field) => Some(field.to_vec()),
                    None => return Ok(None),
                },
                Err(_) if length as i32 == -1 => None,
                Err(_) => return Err(bad("invalid field size")),
            });
        }
        Ok(Some((true, Some(fields))))
    }
}

fn header(rest: &mut Cursor<'_>) -> Result<Option<()>> {
    let Some(signature) = rest.take(SIGNATURE.len()) else { return Ok(None) };
    if signature != SIGNATURE {
        return Err(bad("COPY file signature not recognized"));
    }
    let (Some(flags), Some(extension)) = (rest.number(), rest.number()) else { return Ok(None) };
    if flags & HAS_OIDS != 0 {
        return Err(bad("invalid COPY file header (WITH OIDS)"));
    }
    if flags >> 16 != 0 {
        return Err(bad("unrecognized critical flags in COPY file header"));
    }
    Ok(rest.take(extension as usize).map(|_| ()))
}

struct Cursor<'b>(&'b [u8]);

impl<'b> Cursor<'b> {
    fn take(&mut self, count: usize) -> Option<&'b [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    fn number(&mut self) -> Option<u32> {
        let bytes = self.take(4)?;
        Some(u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]))
    }
}

fn bad(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState::BAD_COPY_FILE_FORMAT, message.into())
}

pub fn write_header() -> Bytes {
    [&SIGNATURE[..], &[0; 8]].concat().into()
}

pub fn write_trailer() -> Bytes {
    Bytes::from_static(&[0xff, 0xff])
}

pub fn write_row(row: &Row, columns: &[OutputColumn], options: &FormatOptions) -> Result<Bytes> {
    let mut out = BytesMut::with_capacity(2 + 12 * columns.len());
    out.put_i16(columns.len() as i16);
    for (value, column) in row.iter().zip(columns) {
        let at = out.len();
        encode_prefixed(value, column.ty, options, &mut out);
        if !options.encoding.is_unchanged() && !value.is_null() {
            let written = out.split_off(at);
            let field = options.encoding.encode_value(&written[4..], column.ty)?;
            out.put_i32(field.len() as i32);
            out.put_slice(&field);
        }
    }
    Ok(out.freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_found_wherever_the_input_is_cut() {
        let mut input = write_header().to_vec();
        input.extend([0, 2, 0, 0, 0, 3, b'a', b'b', b'c', 0xff, 0xff, 0xff, 0xff]);
        input.extend([0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 7]);
        input.extend_from_slice(&write_trailer());
        let expected: [Fields; 2] = [vec![Some(b"abc".to_vec()), None], vec![Some(Vec::new()), Some(vec![7])]];
        for cut in 0..=input.len() {
            let mut reader = BinaryReader::default();
            let mut found = Vec::new();
            for piece in [&input[..cut], &input[cut..]] {
                reader.push(piece).unwrap();
                while let Some(fields) = reader.next(2, false).unwrap() {
                    found.push(fields);
                }
            }
            assert!(reader.next(2, true).unwrap().is_none());
            assert_eq!(found, expected, "cut at {cut}");
        }
    }

    #[test]
    fn what_is_no_copy_data_is_refused() {
        let read = |input: &[u8]| {
            let mut reader = BinaryReader::default();
            reader.push(input).unwrap();
            reader.next(1, true).unwrap_err().to_string()
        };
        assert!(read(b"1\t2\n12345678901").contains("signature"));
        assert!(read(&write_header()).contains("unexpected EOF"));
        assert!(read(&[&write_header()[..], &[0, 2]].concat()).contains("field count is 2"));
    }
}
