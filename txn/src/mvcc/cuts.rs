//! Keys that cut a span into pieces of about equal size, for a divided scan.

use base::Span;
use storage::{ColumnFamily, Reader, Result};

use super::parse_data_key;
use crate::command::{Cuts, Key};

/// Cuts in one answer. A scan waits for them, so it gets a few at a time.
const CUTS_MAX: usize = 32;

/// Returns the first cuts of a span. Only versions count, and none of them is cut off from the others of its key.
pub fn find(reader: &dyn Reader, span: &Span, piece_bytes: u64) -> Result<Cuts> {
    let (mut keys, mut rest) = (Vec::new(), span.clone());
    for _ in 0..CUTS_MAX {
        let Some(raw) = reader.key_after(ColumnFamily::Data, &rest, piece_bytes)? else {
            return Ok(Cuts { keys, has_more: false });
        };
        let key = Key::copy_from_slice(parse_data_key(&raw)?.0);
        if key > *keys.last().unwrap_or(&span.start) {
            keys.push(key);
        }
        rest.start = raw;
    }
    Ok(Cuts { keys, has_more: true })
}
