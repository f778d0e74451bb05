//! Replication connections: their commands, and the stream of changes with its keepalives and the reader's reports
//! (PostgreSQL's manual, "Streaming Replication Protocol").

use std::{pin::pin, time::Duration};

use bytes::{Buf, BufMut, Bytes};
use pgwire::messages::{
    copy::{CopyBothResponse, CopyData, CopyDone},
    response::CommandComplete,
};
use sql::{
    SqlError, SqlState,
    session::{
        Formats,
        replication::{self, Answer, Batch, Command, Feed, Lsn, Reader},
    },
};
use tokio::time::{MissedTickBehavior, interval};

use crate::{
    connection::{Connection, Guard, contained},
    error::{End, Outcome},
    rows,
    wire::{Incoming, Wire},
};

/// How often a reader is told how far the stream has come.
const TICK: Duration = Duration::from_millis(500);

pub(crate) async fn run(connection: &mut Connection, command: Command, text: &str) -> Outcome<()> {
    let Connection { wire, session, guard, .. } = connection;
    let answer = guard.drive(wire, pin!(replication::run(session, command, text))).await?;
    let tag = match answer {
        Answer::Complete(None, tag) => tag,
        Answer::Complete(Some((columns, row)), tag) => {
            rows::put_description(wire, &columns, &Formats::text())?;
            rows::put_row(wire.output(), &row, &columns, &Formats::text(), &session.format_options())?;
            tag
        }
        Answer::Stream(feed, reader) => {
            let mut link = Link { position: reader.start, told: Lsn::default(), silence: Duration::ZERO, reader };
            let streamed = contained(link.stream(feed, wire, guard)).await;
            let finished = link.reader.finish(session).await;
            streamed?;
            finished?;
            wire.put(&CopyDone::new())?;
            wire.put(&CommandComplete::new("COPY 0".to_owned()))?;
            "START_REPLICATION"
        }
    };
    Ok(wire.put(&CommandComplete::new(tag.to_owned()))?)
}

/// What is known of the reader of a stream.
struct Link {
    reader: Reader,
    /// All commits before this are in the output, or have left.
    position: Lsn,
    /// The position in the last keepalive.
    told: Lsn,
    /// For how long it has said nothing.
    silence: Duration,
}

impl Link {
    /// Streams until the reader ends it. The feed goes on only when the output has left: a slow reader holds back its own stream.
    async fn stream(&mut self, mut feed: Box<Feed>, wire: &mut Wire, guard: &mut Guard) -> Outcome<()> {
        wire.put(&CopyBothResponse::new(0, 0, Vec::new()))?;
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let mut next = pin!(feed.next());
            let batch = loop {
                // What was read while the output waited.
                while let Some(incoming) = wire.try_next()? {
                    if !self.hear(incoming, wire)? {
                        return Ok(());
                    }
                }
                tokio::select! {
                    biased;
                    _ = ticks.tick() => {
                        self.tick(wire)?;
                        continue;
                    }
                    sent = guard.send(wire) => sent?,
                }
                tokio::select! {
                    biased;
                    incoming = guard.receive(wire) => if !self.hear(incoming?, wire)? {
                        return Ok(());
                    },
                    _ = ticks.tick() => self.tick(wire)?,
                    batch = &mut next => break batch?,
                }
            };
            self.reader.check()?;
            self.put_batch(batch, wire)?;
        }
    }

    fn put_batch(&mut self, batch: Batch, wire: &mut Wire) -> Result<(), End> {
        let now = self.reader.now_micros();
        for message in batch.messages {
            let mut data = vec![b'w'];
            // Where it begins, and the end of all that is known.
            data.put_u64(message.lsn.0);
            data.put_u64(message.lsn.0);
            data.put_i64(now);
            data.put_slice(&message.data);
            wire.put(&CopyData::new(data.into()))?;
        }
        self.position = batch.position;
        Ok(())
    }

    fn tick(&mut self, wire: &mut Wire) -> Result<(), End> {
        self.silence += TICK;
        let is_beyond =
            |share: u32| self.reader.patience.is_some_and(|patience| self.silence > patience / share + TICK);
        if is_beyond(1) {
            let message = "terminating connection due to replication timeout";
            return Err(End::Fatal(SqlError::new(SqlState("08006"), message)));
        }
        let wants_reply = is_beyond(2);
        if (wants_reply || self.told != self.position) && !wire.is_output_large() {
            self.put_keepalive(wants_reply, wire)?;
        }
        Ok(())
    }

    fn put_keepalive(&mut self, wants_reply: bool, wire: &mut Wire) -> Result<(), End> {
        self.told = self.position;
        let mut data = vec![b'k'];
        data.put_u64(self.position.0);
        data.put_i64(self.reader.now_micros());
        data.put_u8(u8::from(wants_reply));
        wire.put(&CopyData::new(data.into()))
    }

    /// Takes a message of the reader; false if it ends the stream.
    fn hear(&mut self, incoming: Incoming, wire: &mut Wire) -> Result<bool, End> {
        self.silence = Duration::ZERO;
        match incoming {
            Incoming::Message { tag: b'c', .. } => return Ok(false),
            Incoming::Message { tag: b'X', .. } => return Err(End::Terminated),
            // Feedback of a hot standby holds nothing back here.
            Incoming::Message { tag: b'd', body } if body.first() == Some(&b'h') => {}
            Incoming::Message { tag: b'd', body } => {
                let (flushed, wants_reply) = status(body).ok_or_else(|| End::violation("invalid standby message"))?;
                // It cannot have what was not sent.
                self.reader.confirm(flushed.min(self.position));
                if wants_reply && !wire.is_output_large() {
                    self.put_keepalive(false, wire)?;
                }
            }
            _ => return Err(End::violation("unexpected message type in a stream of changes")),
        }
        Ok(true)
    }
}

/// Reads a status update: what the reader has for good, and whether it wants a reply.
fn status(mut body: Bytes) -> Option<(Lsn, bool)> {
    // The type; written, flushed and applied; the time; the wish.
    if body.len() != 1 + 3 * 8 + 8 + 1 || body.get_u8() != b'r' {
        return None;
    }
    body.advance(8);
    Some((Lsn(body.get_u64()), body.last() != Some(&0)))
}
