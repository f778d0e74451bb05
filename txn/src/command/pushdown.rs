//! The seam through which a scan runs a program of the tier above.

use std::{any::Any, ops::Range, sync::Arc};

use bytes::Bytes;

/// Work on rows that is done where they lie, injected into the server half by whoever starts a node: `sql` implements it.
/// A program is compiled once per request.
pub trait Pushdown: Send + Sync {
    /// An error refuses the command.
    fn compile(&self, program: &[u8]) -> Result<Box<dyn RowSink>, String>;
}

/// Receives the visible rows of a scan in key order.
pub trait RowSink {
    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<Verdict, String>;
    /// Returns about how much [`RowSink::finish`] would give now. It counts for the size of the page.
    fn size_bytes(&self) -> usize {
        0
    }
    /// What was swallowed, if anything (columns or partial aggregates of this page).
    fn finish(&mut self) -> Result<Option<Bytes>, String>;
    /// The same sink for rows in columns, if it takes such. A page may have rows of both kinds.
    fn columnar(&mut self) -> Option<&mut dyn ColumnSink> {
        None
    }
}

/// Rows in the form of columns, which only the tier above understands. They are kept in the [`ColumnCache`](crate::ColumnCache), for any
/// later program.
pub trait Columns: Any + Send + Sync {
    fn size_bytes(&self) -> usize;
}

/// A program that runs over [`Columns`].
pub trait ColumnSink {
    /// Returns true if all the columns that it needs are there.
    fn can_use(&self, columns: &dyn Columns) -> bool;
    /// Begins to make those columns. `known` has others of the same rows, which the result has too.
    fn transposer(&self, known: Option<&dyn Columns>) -> Box<dyn Transposer + '_>;
    /// Does what [`RowSink::row`] would for each of `rows`, and appends the verdicts that are not [`Verdict::Drop`] to `kept`, in order.
    /// Returns the number of rows that have passed its filter.
    fn run(
        &mut self,
        columns: &dyn Columns,
        rows: Range<usize>,
        kept: &mut Vec<(usize, Verdict)>,
    ) -> Result<usize, String>;
}

/// Turns rows into [`Columns`].
pub trait Transposer {
    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<(), String>;
    fn finish(self: Box<Self>) -> Result<Arc<dyn Columns>, String>;
}

/// What becomes of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Goes into the page as it is.
    Keep,
    /// Goes into the page with another value (projection).
    Replace(Bytes),
    /// Filtered out, or swallowed by an aggregate.
    Drop,
}
