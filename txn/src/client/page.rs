//! What a scan asks for, and what it gets.

use base::Span;
use bytes::Bytes;

use crate::rows::Rows;

/// What a scan asks for. Rows come in key order (or reverse), with the transaction's own writes overlaid.
#[derive(Clone, Debug, Default)]
pub struct ScanRequest {
    /// Bounds are complete keys, prefixes of keys, or a key with a zero byte after it ([`Span::point`]): nothing else that has a
    /// complete key as its prefix.
    pub span: Span,
    pub reverse: bool,
    /// Rows per page (0: by bytes only).
    pub limit_rows: u64,
    /// Runs at the leaders on committed rows, see [`crate::Pushdown`]. The caller must check [`Txn::has_writes_in`](super::Txn::has_writes_in) first:
    /// own buffered rows are overlaid raw (not passed through the program), which only pure filters survive.
    pub pushdown: Option<Bytes>,
}

/// One page of a scan over several ranges.
#[derive(Clone, Debug, Default)]
pub struct ScanPage {
    pub rows: Rows,
    pub pushed: Vec<Bytes>,
    pub resume: Option<Span>,
    pub scanned: u64,
}
