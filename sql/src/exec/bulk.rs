//! Index entries written past the write buffer, into key spaces that nobody else can see yet.

use bytes::Bytes;
use txn::Txn;

use crate::{
    encode::IndexLayout,
    error::{Result, SqlError},
    types::Row,
};

/// Why rows could not be written in bulk.
pub enum BulkFailure {
    /// This row's key is there already.
    Duplicate(Row),
    Other(SqlError),
}

/// Writes the entries of rows in bulk.
pub async fn write_entries(
    txn: &mut Txn,
    layout: &IndexLayout,
    unique: bool,
    rows: &[Row],
) -> std::result::Result<(), BulkFailure> {
    let entries = entries(layout, rows).map_err(BulkFailure::Other)?;
    if entries.is_empty() {
        return Ok(());
    }
    match txn.bulk_write(entries, unique).await {
        Ok(()) => Ok(()),
        Err(txn::Error::Duplicate { key }) => {
            let found = rows.iter().find(|row| layout.encode_key(row).is_ok_and(|other| other == key));
            Err(match found {
                Some(row) => BulkFailure::Duplicate(row.clone()),
                None => BulkFailure::Other(SqlError::internal("a duplicate of a key that was not written")),
            })
        }
        Err(error) => Err(BulkFailure::Other(error.into())),
    }
}

fn entries(layout: &IndexLayout, rows: &[Row]) -> Result<Vec<(Bytes, Bytes)>> {
    let mut entries = Vec::with_capacity(rows.len());
    for row in rows {
        for key in layout.entry_keys(row)? {
            entries.push((key, layout.encode_value(row)?));
        }
    }
    Ok(entries)
}
