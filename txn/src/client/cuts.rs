//! Divided scans. One thread of a leader works on a page, and the next page begins where that one ends: so a range is read no faster
//! than by one thread. Who wants all rows of a long span asks the leader for keys that cut it into pieces, and has the next pieces read
//! ahead as if they were ranges (`ahead`). Cuts only say where one request ends and the next begins.

use std::collections::VecDeque;

use base::{Monotonic, Span};
use storage::Route;

use crate::{
    client::{TxnClient, TxnStats},
    command::{Command, Cuts, Key},
    error::Result,
};

/// Pieces that are remembered: enough for several scans that take turns.
const PIECES_MAX: usize = 512;

/// The pieces of the transaction's divided scans, the oldest first.
#[derive(Default)]
pub(super) struct Pieces(VecDeque<Span>);

impl Pieces {
    /// Returns the first `count` pieces of spans that follow each other, each of which lies in the range of its route.
    pub(super) async fn nearest(
        &mut self,
        client: &TxnClient,
        stats: &mut TxnStats,
        ranges: Vec<(Route, Span)>,
        (count, piece_bytes): (usize, u64),
        deadline: Monotonic,
    ) -> Result<Vec<(Route, Span)>> {
        self.0.drain(..self.0.len().saturating_sub(PIECES_MAX));
        let mut found = Vec::with_capacity(count);
        for (route, mut rest) in ranges {
            while found.len() < count {
                if !self.hold(&rest.start) {
                    stats.round_trips += 1;
                    stats.range_requests += 1;
                    let Some(cuts) = ask_for_cuts(client, &route, (&rest, piece_bytes), deadline).await? else {
                        // The scan will learn of the change too, and the next page has the new routes.
                        found.push((route, rest));
                        return Ok(found);
                    };
                    self.add(&rest, cuts);
                }
                let piece = self.first_of(&rest);
                let is_last = piece.end == rest.end;
                rest.start = piece.end.clone();
                found.push((route.clone(), piece));
                if is_last {
                    break;
                }
            }
        }
        Ok(found)
    }

    /// Returns true if one of them holds the key.
    pub(super) fn hold(&self, key: &Key) -> bool {
        self.0.iter().any(|piece| piece.contains(key))
    }

    /// Adds a piece that no leader has cut.
    pub(super) fn push(&mut self, piece: Span) {
        self.0.push_back(piece);
    }

    /// Adds the pieces of a span, at least one. Cuts that are outside of it or out of order are left out.
    fn add(&mut self, span: &Span, cuts: Cuts) {
        let mut rest = span.clone();
        for cut in cuts.keys {
            if cut > rest.start && rest.contains(&cut) {
                self.0.push_back(Span::new(std::mem::replace(&mut rest.start, cut.clone()), cut));
            }
        }
        if !cuts.has_more || rest == *span {
            self.0.push_back(rest);
        }
    }

    /// Returns a span up to its first cut.
    fn first_of(&self, span: &Span) -> Span {
        let piece = self.0.iter().find(|piece| piece.contains(&span.start));
        piece.and_then(|piece| piece.intersect(span)).unwrap_or_else(|| span.clone())
    }
}

/// Returns `None` if the range has changed.
async fn ask_for_cuts(
    client: &TxnClient,
    route: &Route,
    (span, piece_bytes): (&Span, u64),
    deadline: Monotonic,
) -> Result<Option<Cuts>> {
    let command = Command::Cuts { span: span.clone(), piece_bytes };
    match client.send::<Cuts>(route, &command, deadline).await {
        Ok((cuts, _)) => Ok(Some(cuts)),
        Err(storage::Error::RangeChanged(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
