//! One connection: the loop that takes messages and drives one [`sql::Session`].

use std::{
    collections::BTreeMap,
    future::{Future, poll_fn},
    panic::AssertUnwindSafe,
    pin::{Pin, pin},
    sync::Arc,
};

use base::trace;
use futures::FutureExt;
use pgwire::messages::{
    response::{NotificationResponse, ReadyForQuery, TransactionStatus as WireStatus},
    startup::ParameterStatus,
};
use sql::{
    Session, SqlError, SqlState,
    session::{Canceller, TransactionStatus},
};
use tokio::sync::watch;

use crate::{
    error::{End, Fault, Outcome, error_response, notice_response, state},
    extended::PreparedStatement,
    message::{ClientMessage, Invalid},
    pipeline::Pipeline,
    turns::{Turn, Turns},
    wire::{Incoming, Wire},
};

pub(crate) struct Connection {
    pub(crate) wire: Wire,
    pub(crate) session: Session,
    /// Statements of the extended protocol by name; the unnamed one has the empty name.
    pub(crate) statements: BTreeMap<String, Arc<PreparedStatement>>,
    pub(crate) guard: Guard,
    pub(crate) pipeline: Pipeline,
    /// An error in the extended protocol: everything up to the next Sync is thrown away.
    skipping: bool,
    /// The client has the turn: ReadyForQuery was the last word.
    clients_turn: bool,
}

/// What may disturb a running statement.
pub(crate) struct Guard {
    canceller: Canceller,
    shutdown: watch::Receiver<bool>,
    turn: Turn,
}

impl Connection {
    pub(crate) fn new(wire: Wire, session: Session, shutdown: watch::Receiver<bool>, turns: Arc<Turns>) -> Connection {
        let guard = Guard { canceller: session.canceller(), shutdown, turn: Turn::new(turns) };
        Connection {
            wire,
            session,
            statements: BTreeMap::new(),
            guard,
            pipeline: Pipeline::new(),
            skipping: false,
            clients_turn: false,
        }
    }

    /// Serves the client until one side ends it. The client has been told why, where it can be told.
    pub(crate) fn run(self) -> impl Future<Output = ()> {
        sql::stack::with_room(self.run_here())
    }

    async fn run_here(mut self) {
        let served = async {
            match self.ready().await {
                Ok(()) => self.serve().await,
                Err(end) => end,
            }
        };
        // What `contained` does not hold back: undoing a transaction, or the connection's own doing.
        let end = AssertUnwindSafe(served).catch_unwind().await.unwrap_or_else(|_| End::internal(INTERNAL));
        match &end {
            End::Closed => tracing::debug!("client closed the connection"),
            End::Terminated => {}
            End::Fatal(error) => {
                tracing::info!(%error, "connection ended");
                if self.wire.put(&error_response("FATAL", error)).is_ok() {
                    self.wire.finish().await;
                }
            }
        }
        self.session.close().await;
    }

    async fn serve(&mut self) -> End {
        loop {
            let incoming = match self.wire.try_next() {
                Ok(Some(incoming)) => Ok(incoming),
                Ok(None) => self.wait().await,
                Err(end) => Err(end),
            };
            let handled = match incoming {
                Ok(incoming) => self.handle(incoming).await,
                Err(end) => Err(end),
            };
            if let Err(end) = handled {
                return end;
            }
            if self.guard.canceller.is_terminated() {
                return if self.wire.is_closed() { End::Closed } else { End::Fatal(terminated()) };
            }
        }
    }

    /// Waits for the client, if it does not take too long.
    async fn wait(&mut self) -> Result<Incoming, End> {
        let limit = self.session.idle_limit().filter(|_| self.clients_turn);
        let too_long = async {
            match limit {
                Some((limit, error)) => {
                    tokio::time::sleep(limit).await;
                    error
                }
                None => std::future::pending().await,
            }
        };
        let mut too_long = pin!(too_long);
        loop {
            let notified = self.session.notified();
            tokio::select! {
                biased;
                incoming = self.guard.receive(&mut self.wire) => return incoming,
                error = &mut too_long => return Err(End::Fatal(error)),
                () = notified, if self.clients_turn => {
                    self.put_notifications()?;
                    self.guard.send(&mut self.wire).await?;
                }
            }
        }
    }

    fn put_notifications(&mut self) -> Result<(), End> {
        for told in self.session.take_notifications().map_err(End::Fatal)? {
            self.wire.put(&NotificationResponse::new(told.pid, told.channel, told.payload))?;
        }
        Ok(())
    }

    /// Takes one message from its arrival to its answer.
    async fn handle(&mut self, incoming: Incoming) -> Result<(), End> {
        self.clients_turn = false;
        let (tag, body) = match incoming {
            Incoming::Message { tag, body } => (tag, body),
            Incoming::TooLarge { tag, length } => {
                return Box::pin(self.refuse(tag, too_large(length))).await;
            }
        };
        if !self.skipping {
            self.note_message(tag, &body);
        }
        match ClientMessage::decode(tag, body, self.wire.encoding()) {
            Ok(ClientMessage::Terminate) => Err(End::Terminated),
            Ok(ClientMessage::Sync) => self.sync().await,
            Ok(_) if self.skipping => Ok(()),
            Ok(ClientMessage::Query(text)) => Box::pin(self.query(&text)).await,
            // These two come with every statement, and wait for nothing.
            Ok(ClientMessage::Bind(bind)) => {
                let outcome = contained(async { self.bind(&bind) }).await;
                self.settle(outcome).await
            }
            Ok(ClientMessage::Describe { target, name }) => {
                let outcome = contained(async { self.describe(target, &name) }).await;
                self.settle(outcome).await
            }
            Ok(message) => {
                self.forget_unrepeatable(&message);
                let outcome = contained(pin!(self.extended(message))).await;
                self.settle(outcome).await
            }
            // Only what it is about is wrong: where the next one begins is known.
            Err(Invalid::Malformed(message)) => {
                Box::pin(self.refuse(tag, SqlError::new(state::PROTOCOL_VIOLATION, message))).await
            }
            Err(Invalid::UnknownType(tag)) => Err(End::violation(format!("invalid frontend message type {tag}"))),
            Err(Invalid::Encoding(error)) => Box::pin(self.refuse(tag, error)).await,
        }
    }

    /// The outcome of a message of the extended protocol: after an error everything up to the next Sync is skipped, unless the
    /// pipeline so far can be repeated.
    async fn settle(&mut self, mut outcome: Outcome<()>) -> Result<(), End> {
        while let Err(fault) = outcome {
            if !Box::pin(self.taken_back(&fault)).await {
                return Box::pin(self.skip_after(fault)).await;
            }
            outcome = contained(Box::pin(self.replay())).await;
        }
        Ok(())
    }

    /// Tells of an error at once: a client may send its Sync only after it has read the answer.
    async fn skip_after(&mut self, fault: Fault) -> Result<(), End> {
        self.report(fault).await?;
        self.skipping = true;
        self.wire.flush().await
    }

    /// Answers a message that cannot be executed, in the way of the protocol that it belongs to.
    async fn refuse(&mut self, tag: u8, error: SqlError) -> Result<(), End> {
        // Data of a COPY that has failed already is not answered either.
        if self.skipping || matches!(tag, b'd' | b'f') {
            return Ok(());
        }
        if matches!(tag, b'Q' | b'F') {
            self.report(Fault::Error(error)).await?;
            self.ready().await
        } else {
            self.skip_after(Fault::Error(error)).await
        }
    }

    pub(crate) async fn extended(&mut self, message: ClientMessage) -> Outcome<()> {
        match message {
            ClientMessage::Parse { name, query, types } => Box::pin(self.parse(name, &query, &types)).await,
            ClientMessage::Bind(bind) => self.bind(&bind),
            ClientMessage::Describe { target, name } => self.describe(target, &name),
            ClientMessage::Execute { portal, max_rows } => self.execute(&portal, max_rows).await,
            ClientMessage::Close { target, name } => self.close(target, &name),
            ClientMessage::Flush => Ok(self.guard.send(&mut self.wire).await?),
            // Left over from a COPY that failed; the protocol says to ignore them.
            ClientMessage::CopyData(_) | ClientMessage::CopyDone | ClientMessage::CopyFail(_) => Ok(()),
            ClientMessage::FunctionCall => {
                self.report(Fault::Error(SqlError::unsupported("the function call message"))).await?;
                Ok(self.ready().await?)
            }
            ClientMessage::Password(_) => Err(End::violation("unexpected authentication message").into()),
            // Handled before.
            ClientMessage::Query(_) | ClientMessage::Sync | ClientMessage::Terminate => Ok(()),
        }
    }

    /// The end of a pipeline.
    async fn sync(&mut self) -> Result<(), End> {
        if !std::mem::take(&mut self.skipping) {
            let outcome = contained(pin!(self.end_pipeline())).await;
            self.settle(outcome).await?;
            self.skipping = false;
        }
        self.ready().await
    }

    pub(crate) async fn end_pipeline(&mut self) -> Outcome<()> {
        let commit = pin!(self.session.sync());
        Ok(self.guard.drive(&mut self.wire, pin!(trace::within(self.pipeline.span.take(), commit))).await?)
    }

    /// Tells the client of an error; ends the connection where the fault says so.
    pub(crate) async fn report(&mut self, fault: Fault) -> Result<(), End> {
        let error = match fault {
            Fault::Error(error) => error,
            Fault::End(end) => return Err(end),
        };
        self.guard.drive(&mut self.wire, Box::pin(self.session.fail()).as_mut()).await;
        if error.state() == SqlState::QUERY_CANCELED && self.guard.canceller.is_terminated() {
            // Nobody has asked for the end of the statement alone; a pool would keep the connection.
            return Err(End::Fatal(terminated()));
        }
        self.put_notices()?;
        self.wire.put(&error_response("ERROR", &error))
    }

    /// Hands the turn to the client: changed parameters, ReadyForQuery, and everything goes out.
    pub(crate) async fn ready(&mut self) -> Result<(), End> {
        self.put_notices()?;
        for (name, value) in self.session.take_parameter_changes() {
            self.wire.put(&ParameterStatus::new(name, value))?;
        }
        let status = match self.session.status() {
            TransactionStatus::Idle => WireStatus::Idle,
            TransactionStatus::Open => WireStatus::Transaction,
            TransactionStatus::Failed => WireStatus::Error,
        };
        self.session.portals().end_pipeline();
        self.put_notifications()?;
        self.wire.put(&ReadyForQuery::new(status))?;
        self.pipeline.end();
        self.clients_turn = true;
        self.guard.turn.begin();
        self.guard.send(&mut self.wire).await
    }

    /// Follows a call of the session, which may have changed the client's encoding as well.
    pub(crate) fn put_notices(&mut self) -> Result<(), End> {
        self.wire.set_encoding(self.session.client_encoding());
        for notice in self.session.take_notices() {
            self.wire.put(&notice_response(&notice))?;
        }
        Ok(())
    }
}

impl Guard {
    /// Completes when the gateway shuts down.
    pub(crate) async fn stopping(&mut self) {
        stopped(&mut self.shutdown).await;
    }

    /// Sends the output, unless the session is to end. The client may take as long as it likes.
    pub(crate) async fn send(&mut self, wire: &mut Wire) -> Result<(), End> {
        let canceller = self.canceller.clone();
        tokio::select! {
            biased;
            sent = wire.flush() => sent,
            () = self.stopping() => Err(End::shutdown()),
            () = canceller.terminated() => Err(End::Fatal(terminated())),
        }
    }

    /// Waits for a message, unless the session is to end.
    pub(crate) async fn receive(&mut self, wire: &mut Wire) -> Result<Incoming, End> {
        let canceller = self.canceller.clone();
        tokio::select! {
            biased;
            incoming = wire.next() => incoming,
            () = self.stopping() => Err(End::shutdown()),
            () = canceller.terminated() => Err(End::Fatal(terminated())),
        }
    }

    /// Drives a call of the session to its end, whatever happens meanwhile: a call that is dropped half way could leave a
    /// commit undecided. A client that disappears and a shutdown cancel the statement instead, and those that would follow it.
    /// Input that arrives is read (up to a limit), because that is how a disconnect is noticed.
    ///
    /// The call comes pinned: these futures have kilobytes, and each one that is handed on by value is copied.
    pub(crate) async fn drive<T>(&mut self, wire: &mut Wire, mut call: Pin<&mut impl Future<Output = T>>) -> T {
        let Guard { canceller, shutdown, turn } = self;
        let mut stopping = false;
        loop {
            if wire.is_closed() {
                canceller.terminate();
            }
            tokio::select! {
                biased;
                result = poll_fn(|context| turn.poll(call.as_mut(), context)) => return result,
                () = wire.fill(), if wire.may_read_ahead() => {}
                () = stopped(shutdown), if !stopping => {
                    stopping = true;
                    canceller.terminate();
                }
            }
        }
    }
}

async fn stopped(shutdown: &mut watch::Receiver<bool>) {
    // An error means that the sender is gone, which is the end as well.
    let _ = shutdown.wait_for(|stop| *stop).await;
}

/// What the client is told of a panic. The log has the rest.
const INTERNAL: &str = "the statement failed by an internal error";

/// Handles a part of what the client has asked for. A panic in it is an error of that statement like any other: it ends the
/// transaction, with which everything goes that was half done, and neither the session nor any other.
pub(crate) async fn contained<T>(handling: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    let caught = AssertUnwindSafe(handling).catch_unwind().await;
    caught.unwrap_or_else(|_| Err(Fault::new(SqlState::INTERNAL_ERROR, INTERNAL)))
}

/// `pg_terminate_backend`.
fn terminated() -> SqlError {
    SqlError::new(SqlState("57P01"), "terminating connection due to administrator command")
}

pub(crate) fn too_large(length: usize) -> SqlError {
    SqlError::new(
        SqlState::PROGRAM_LIMIT_EXCEEDED,
        format!("message of {length} bytes exceeds the limit of this server"),
    )
}
