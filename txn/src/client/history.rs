//! Reading all versions of a span between two timestamps: for incremental backups and logical replication.

use base::{Span, Timestamp};
use bytes::Bytes;

use crate::{
    client::{Txn, TxnClient, read::unexpected_reply, wait::Patience},
    command::{Change, Command, HistoryPage, HistoryScan, Read, ReadBody, ReadReply},
    error::{Error, Result},
};

/// The changes of a span within `(since, until]`, in order of [`Change::position`]. As after any read, nobody commits at or below
/// `until` where it has looked.
pub struct History {
    txn: Txn,
    until: Timestamp,
    rest: Option<HistoryScan>,
}

impl History {
    /// `until` must have come.
    pub fn new(client: &TxnClient, scan: HistoryScan, until: Timestamp) -> History {
        History { txn: client.begin_at(until), until, rest: Some(scan).filter(|scan| !scan.span.is_empty()) }
    }

    /// Returns the next changes, which may be none; `None` at the end. Fails with [`Error::TooOld`] where a read at `since`
    /// would: some of them may have been dropped.
    pub async fn next(&mut self) -> Result<Option<Vec<Change>>> {
        Ok(self.next_page().await?.map(|page| page.changes))
    }

    /// As [`History::next`] for a scan that [follows](HistoryScan::follows): each change with the value that it has replaced.
    pub async fn next_with_replaced(&mut self) -> Result<Option<Vec<(Change, Option<Bytes>)>>> {
        let Some(page) = self.next_page().await? else { return Ok(None) };
        if page.replaced.len() != page.changes.len() {
            return Err(unexpected_reply());
        }
        Ok(Some(page.changes.into_iter().zip(page.replaced).collect()))
    }

    async fn next_page(&mut self) -> Result<Option<HistoryPage>> {
        let Some(scan) = self.rest.clone() else { return Ok(None) };
        let (client, read_ts) = (self.txn.client.clone(), self.until);
        self.txn.check_has_come(read_ts).await?;
        let mut patience = Patience::until(client.deadline(), None);
        loop {
            let make = |span| {
                let body = ReadBody::History(HistoryScan { span, ..scan.clone() });
                let known = self.txn.fates.known_at(read_ts);
                Command::Read(Read { txn: self.txn.id(), read_ts, protect: true, anywhere: false, known, body })
            };
            match client.ask_first_range::<ReadReply>(&scan.span, make).await? {
                (ReadReply::History(mut page), behind) => {
                    let next = page.resume.take().or(behind.map(|span| (span.start, Timestamp::MAX)));
                    self.rest = next.map(|(start, ceiling)| HistoryScan {
                        span: Span { start, end: scan.span.end.clone() },
                        ceiling,
                        ..scan.clone()
                    });
                    return Ok(Some(page));
                }
                (ReadReply::Blocked(blockers), _) => self.txn.look_past(&mut patience, blockers, read_ts).await?,
                (ReadReply::TooOld, _) => return Err(Error::TooOld),
                (ReadReply::Values(_) | ReadReply::Rows(_), _) => return Err(unexpected_reply()),
            }
        }
    }
}
