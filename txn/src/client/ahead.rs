//! Read-ahead. While a statement works on one page of a long scan, the leader reads the next, and the leaders of the following ranges
//! begin with theirs. These are the requests that would have been sent later, and at the same timestamp they have the same answers,
//! unless the transaction itself writes early in between.

use std::{collections::BTreeMap, sync::Arc};

use base::{RangeId, Span, trace};
use bytes::Bytes;
use futures::{StreamExt, channel::mpsc};
use parking_lot::Mutex;
use storage::Route;

use crate::{
    client::{RangeWork, TxnClient, cuts::Pieces, trace::Trace},
    command::{Command, Page, Read, ReadBody, ReadReply},
};

/// Ranges, or pieces of a divided scan, that are read beyond the one that a scan is in.
pub(super) const RANGES: usize = 2;
/// Together they stop when they have brought so much.
pub(super) const BYTES: usize = 8 << 20;
/// Scans of a transaction that can read ahead at the same time. The oldest stream makes room for another.
const SCANS_MAX: usize = 2;

#[derive(Default)]
pub(super) struct ReadAhead {
    /// The rest of the last scan whose page one range has filled. A wave of ranges would work on it for nothing.
    pub dense: Option<Span>,
    pub pieces: Pieces,
    streams: Mutex<Vec<Stream>>,
}

/// Pages of one range that follow each other.
struct Stream {
    /// The request that its next page answers.
    next: Command,
    pages: mpsc::UnboundedReceiver<Arrived>,
}

struct Arrived {
    page: Page,
    /// The request for the page behind it, if that was sent as well.
    next: Option<Command>,
    /// For the trace. It counts when the page is taken, and so for whoever has wanted it.
    work: BTreeMap<RangeId, RangeWork>,
}

impl ReadAhead {
    /// Sends a scan in the background, unless it is under way. It goes on page after page while less than `bytes_max` has come.
    pub fn start(&self, client: &TxnClient, route: Route, command: Command, bytes_max: usize) {
        let Some(sender) = self.open(client, &command) else { return };
        let own_trace = client.trace.as_ref().map(|trace| Arc::new(Trace::new(trace.pushed_rows)));
        let (runtime, client) = (&client.runtime, TxnClient { trace: own_trace, ..client.clone() });
        runtime.spawn(Box::pin(trace::inherit(async move {
            let (mut next, mut bytes) = (Some(command), 0);
            while let Some(command) = next.take()
                && let Ok((ReadReply::Rows(page), _)) = client.send(&route, &command, client.deadline()).await
            {
                bytes += size_bytes(&page);
                next = page.resume.as_ref().filter(|_| bytes < bytes_max).and_then(|rest| continued(command, rest));
                let work = client.trace.as_ref().map(|trace| trace.take()).unwrap_or_default();
                if sender.unbounded_send(Arrived { page, next: next.clone(), work }).is_err() {
                    return;
                }
            }
        })));
    }

    /// Keeps the answer to a scan that has come before its turn.
    pub fn keep(&self, client: &TxnClient, command: &Command, page: Page) {
        if let Some(sender) = self.open(client, command) {
            let _may_have_made_room = sender.unbounded_send(Arrived { page, next: None, work: BTreeMap::new() });
        }
    }

    /// Adds a stream, unless there is one for this command.
    fn open(&self, client: &TxnClient, command: &Command) -> Option<mpsc::UnboundedSender<Arrived>> {
        let mut streams = self.streams.lock();
        if streams.iter().any(|stream| stream.next == *command) {
            return None;
        }
        if streams.len() >= SCANS_MAX * (client.options.pieces_at_once.max(RANGES) + 1) {
            streams.remove(0);
        }
        let (sender, pages) = mpsc::unbounded();
        streams.push(Stream { next: command.clone(), pages });
        Some(sender)
    }

    /// Returns the page, if this very command was sent ahead and has brought one.
    pub async fn take(&self, client: &TxnClient, command: &Command) -> Option<Page> {
        let mut stream = self.streams.lock().extract_if(.., |stream| stream.next == *command).next()?;
        let Arrived { page, next, work } = stream.pages.next().await?;
        self.streams.lock().extend(next.map(|next| Stream { next, ..stream }));
        if let Some(trace) = &client.trace {
            work.into_iter().for_each(|(range, work)| trace.note(range, work));
        }
        Some(page)
    }

    pub fn forget(&mut self) {
        self.streams.get_mut().clear();
    }
}

/// Returns the request for the `rest` of a scan, unless that would be the same again.
fn continued(mut command: Command, rest: &Span) -> Option<Command> {
    let Command::Read(Read { body: ReadBody::Scan(scan), .. }) = &mut command else { return None };
    (std::mem::replace(&mut scan.span, rest.clone()) != *rest).then_some(command)
}

fn size_bytes(page: &Page) -> usize {
    size_of::<Page>() + page.rows.size_bytes() + page.pushed.as_ref().map_or(0, Bytes::len)
}
