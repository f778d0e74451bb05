//! The seam through which a scan runs a program of the tier above.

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
    /// What was swallowed, if anything (partial aggregates of this page).
    fn finish(&mut self) -> Result<Option<Bytes>, String>;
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
