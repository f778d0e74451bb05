//! Rows written in bulk: their entries go into a [`Stream`] with a lane for each index.

use txn::{Expected, Lane, Stream, Txn};

use crate::{
    encode::IndexLayout,
    error::{Result, SqlError},
    types::{Row, Value},
};

/// Writes complete rows (`Target::complete`) into some indexes.
pub struct Loader {
    stream: Stream,
    layouts: Vec<IndexLayout>,
    /// Buffers for one entry.
    key: Vec<u8>,
    value: Vec<u8>,
}

/// Why rows could not be written.
pub enum LoadError {
    /// The key of a row is taken in the index at this position. The row has only what its entry tells.
    Duplicate(usize, Row),
    Other(SqlError),
}

impl LoadError {
    /// Returns the error for the client; `duplicate` words that of a key that is taken.
    pub fn worded(self, duplicate: impl FnOnce(usize, &Row) -> SqlError) -> SqlError {
        match self {
            LoadError::Duplicate(position, row) => duplicate(position, &row),
            LoadError::Other(error) => error,
        }
    }

    fn new(error: txn::Error, layouts: &[IndexLayout]) -> LoadError {
        if let txn::Error::Duplicate(entry) = &error
            && let Some(position) = layouts.iter().position(|layout| layout.span().contains(&entry.key))
            && let Ok(row) = layouts[position].row_of_entry(&entry.key, &entry.value)
        {
            // An entry that need not be unique ends in the key of its row: that is what was taken.
            return LoadError::Duplicate(if layouts[position].must_be_unique(&row) { position } else { 0 }, row);
        }
        LoadError::Other(error.into())
    }
}

impl From<SqlError> for LoadError {
    fn from(error: SqlError) -> LoadError {
        LoadError::Other(error)
    }
}

impl Loader {
    /// Opens a stream with one of `lanes` for each layout.
    pub async fn open(txn: &mut Txn, layouts: &[IndexLayout], lanes: Vec<Lane>) -> Result<Loader> {
        Ok(Loader::new(txn.stream(lanes, Vec::new()).await?, layouts))
    }

    /// Opens a loader of intents for all indexes of a table. `expected` is about the keys of its rows. The indexes at the positions
    /// in `begun` have no buffered entries but those of this statement's first rows; these are streamed too.
    pub async fn of_intents(
        txn: &mut Txn,
        layouts: &[IndexLayout],
        expected: Expected,
        begun: &[usize],
    ) -> Result<Loader> {
        let mut lanes = vec![Lane::Intents(Expected::Anything); layouts.len()];
        lanes[0] = Lane::Intents(expected);
        let adopted = begun.iter().map(|&position| (position, layouts[position].span())).collect();
        Ok(Loader::new(txn.stream(lanes, adopted).await?, layouts))
    }

    fn new(stream: Stream, layouts: &[IndexLayout]) -> Loader {
        Loader { stream, layouts: layouts.to_vec(), key: Vec::new(), value: Vec::new() }
    }

    /// Opens a loader for key spaces that nobody else reads yet.
    pub async fn unseen(txn: &mut Txn, layouts: &[IndexLayout]) -> Result<Loader> {
        let lanes = layouts.iter().map(|layout| Lane::Versions { unique: layout.is_unique() }).collect();
        Loader::open(txn, layouts, lanes).await
    }

    pub fn insert(&mut self, row: &[Value]) -> Result<()> {
        for (lane, layout) in self.layouts.iter().enumerate() {
            layout.write_value(row, &mut self.value)?;
            each_key(layout, row, &mut self.key, |key| self.stream.put(lane, key, &self.value))?;
        }
        Ok(())
    }

    /// Removes the row that has `key` in the first index.
    pub fn remove(&mut self, row: &[Value], key: &[u8]) -> Result<()> {
        self.stream.delete(0, key);
        for (lane, layout) in self.layouts.iter().enumerate().skip(1) {
            each_key(layout, row, &mut self.key, |key| self.stream.delete(lane, key))?;
        }
        Ok(())
    }

    /// Removes a row of a table that has one index only.
    #[inline]
    pub fn remove_key(&mut self, key: &[u8]) {
        assert_eq!(self.layouts.len(), 1, "the entries of other indexes are found by the row");
        self.stream.delete(0, key);
    }

    /// Replaces a row that keeps `key` in the first index, and all of its other unique keys.
    pub fn replace(&mut self, old: &[Value], new: &[Value], key: &[u8]) -> Result<()> {
        self.layouts[0].write_value(new, &mut self.value)?;
        self.stream.put(0, key, &self.value);
        for (lane, layout) in self.layouts.iter().enumerate().skip(1) {
            let (old_keys, new_keys) = (layout.entry_keys(old)?, layout.entry_keys(new)?);
            layout.write_value(new, &mut self.value)?;
            let is_same = layout.encode_value(old)? == self.value;
            for key in old_keys.iter().filter(|key| new_keys.binary_search(key).is_err()) {
                self.stream.delete(lane, key);
            }
            for key in new_keys.iter().filter(|key| !is_same || old_keys.binary_search(key).is_err()) {
                self.stream.put(lane, key, &self.value);
            }
        }
        Ok(())
    }

    /// Returns the bytes that have not left yet.
    pub fn size_bytes(&self) -> usize {
        self.stream.size_bytes()
    }

    /// Sends what is due. To be called after each portion of rows.
    pub async fn make_room(&mut self, txn: &mut Txn) -> std::result::Result<(), LoadError> {
        self.stream.make_room(txn).await.map_err(|error| LoadError::new(error, &self.layouts))
    }

    /// Waits until all rows are written.
    pub async fn finish(self, txn: &mut Txn) -> std::result::Result<(), LoadError> {
        self.stream.finish(txn).await.map_err(|error| LoadError::new(error, &self.layouts))
    }
}

/// Visits the keys of a row's entries in an index.
fn each_key(layout: &IndexLayout, row: &[Value], buffer: &mut Vec<u8>, mut visit: impl FnMut(&[u8])) -> Result<()> {
    if !layout.inverted_parts().is_empty() {
        layout.entry_keys(row)?.iter().for_each(|key| visit(key));
    } else if layout.has_entry(row)? {
        layout.write_key(row, buffer)?;
        visit(buffer);
    }
    Ok(())
}
