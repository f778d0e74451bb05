//! Read-ahead. While a statement works on one page of a long scan, the leader reads the next, and the leaders of the following ranges
//! begin with theirs. These are the requests that would have been sent later, and at the same timestamp they have the same answers,
//! unless the transaction itself writes early in between.

use base::{Span, trace};
use bytes::Bytes;
use futures::{StreamExt, channel::mpsc};
use parking_lot::Mutex;
use storage::Route;

use crate::{
    client::{TxnClient, cuts::Pieces},
    command::{Command, Page, Read, ReadBody, ReadReply},
};

/// Ranges, or pieces of a divided scan, that are read beyond the one that a scan is in.
pub(super) const RANGES: usize = 2;
/// Each of them stops when it has brought so much.
pub(super) const RANGE_BYTES: usize = 4 << 20;
/// Of all scans of a transaction. The oldest makes room for another.
const STREAMS_MAX: usize = 2 * (RANGES + 1);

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
    /// Each with the request for the page behind it, if that was sent as well.
    pages: mpsc::UnboundedReceiver<(Page, Option<Command>)>,
}

impl ReadAhead {
    /// Sends a scan in the background, unless it is under way. It goes on page after page while less than `bytes_max` has come.
    pub fn start(&self, client: &TxnClient, route: Route, command: Command, bytes_max: usize) {
        let mut streams = self.streams.lock();
        if streams.iter().any(|stream| stream.next == command) {
            return;
        }
        if streams.len() == STREAMS_MAX {
            streams.remove(0);
        }
        let (sender, pages) = mpsc::unbounded();
        streams.push(Stream { next: command.clone(), pages });
        let (runtime, client) = (&client.runtime, client.clone());
        runtime.spawn(Box::pin(trace::inherit(async move {
            let (mut next, mut bytes) = (Some(command), 0);
            while let Some(command) = next.take()
                && let Ok((ReadReply::Rows(page), _)) = client.send(&route, &command, client.deadline()).await
            {
                bytes += size_bytes(&page);
                next = page.resume.as_ref().filter(|_| bytes < bytes_max).and_then(|rest| continued(command, rest));
                if sender.unbounded_send((page, next.clone())).is_err() {
                    return;
                }
            }
        })));
    }

    /// Returns the page, if this very command was sent ahead and has brought one.
    pub async fn take(&self, command: &Command) -> Option<Page> {
        let mut stream = self.streams.lock().extract_if(.., |stream| stream.next == *command).next()?;
        let (page, next) = stream.pages.next().await?;
        self.streams.lock().extend(next.map(|next| Stream { next, ..stream }));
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
