//! LISTEN, UNLISTEN and NOTIFY: all take effect when the transaction commits.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;
use sqlparser::ast::{Ident, Statement as Ast};

use super::{Activity, Session, fold, run::Advance, transcript::Request};
use crate::{
    error::{Result, SqlError, SqlState},
    notification::{self, Notification},
    session::state::{State, Transaction},
};

/// In PostgreSQL the name of a channel and what is said there are shorter than this.
const CHANNEL_BYTES: usize = 64;
const PAYLOAD_BYTES: usize = 8000;
/// What one transaction may say.
const SAID_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Signal {
    Notify {
        channel: String,
        payload: String,
    },
    Listen(String),
    /// `None`: all channels.
    Unlisten(Option<String>),
}

impl Signal {
    pub(super) fn size_bytes(&self) -> usize {
        match self {
            Signal::Notify { channel, payload } => channel.len() + payload.len(),
            Signal::Listen(channel) => channel.len(),
            Signal::Unlisten(channel) => channel.as_ref().map_or(0, String::len),
        }
    }
}

/// Those of one transaction; its functions add to them, too.
#[derive(Clone, Debug, Default)]
pub struct Signals(Arc<Mutex<Collected>>);

#[derive(Debug, Default)]
struct Collected {
    list: Vec<Signal>,
    /// What is said twice is told once.
    said: BTreeSet<(String, String)>,
    bytes: usize,
}

impl Signals {
    /// `pg_notify`.
    pub fn notify(&self, channel: &str, payload: &str) -> Result<()> {
        let invalid = |message| Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        match (channel.len(), payload.len()) {
            (0, _) => invalid("channel name cannot be empty"),
            (CHANNEL_BYTES.., _) => invalid("channel name too long"),
            (_, PAYLOAD_BYTES..) => invalid("payload string too long"),
            _ => self.add(Signal::Notify { channel: channel.to_owned(), payload: payload.to_owned() }),
        }
    }

    fn add(&self, signal: Signal) -> Result<()> {
        let mut locked = self.0.lock();
        let collected = &mut *locked;
        if let Signal::Notify { channel, payload } = &signal {
            if !collected.said.insert((channel.clone(), payload.clone())) {
                return Ok(());
            }
            collected.bytes += size_of::<Signal>() + 2 * (channel.len() + payload.len());
            if collected.bytes > SAID_BYTES_MAX {
                let message = "too many notifications in the NOTIFY queue";
                return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
        }
        collected.list.push(signal);
        Ok(())
    }

    /// How many there are, to go back to.
    pub fn mark(&self) -> usize {
        self.0.lock().list.len()
    }

    pub fn return_to(&self, mark: usize) {
        let mut collected = self.0.lock();
        let kept = mark.min(collected.list.len());
        let undone = collected.list.split_off(kept);
        for signal in undone {
            if let Signal::Notify { channel, payload } = signal {
                collected.said.remove(&(channel, payload));
            }
        }
    }

    fn said(&self, pid: i32) -> Vec<Notification> {
        let notification = |signal: &Signal| match signal {
            Signal::Notify { channel, payload } => {
                Some(Notification { pid, channel: channel.clone(), payload: payload.clone() })
            }
            _ => None,
        };
        self.0.lock().list.iter().filter_map(notification).collect()
    }
}

impl Transaction {
    /// Before the commit: what others are to know of it becomes part of it.
    pub(super) async fn announce(&mut self, session: &Activity) -> Result<()> {
        let said = self.signals.said(session.pid);
        if !said.is_empty() {
            notification::write(&mut self.txn, session.database.oid, said).await?;
        }
        // The commit must follow the opening of its fence.
        if self.changes.is_empty() { Ok(()) } else { self.changes.announce(&mut self.txn).await }
    }
}

impl Session {
    pub(super) async fn signal_statement(&mut self, syntax: &Ast) -> Result<Advance> {
        let (signal, tag) = match syntax {
            Ast::NOTIFY { channel, payload } => {
                let payload = payload.clone().unwrap_or_default();
                (Signal::Notify { channel: fold(channel), payload }, "NOTIFY")
            }
            Ast::LISTEN { channel } => {
                if self.listener.is_none() {
                    self.listener = Some(self.database.listeners.subscribe(self.activity.database.oid).await?);
                }
                (Signal::Listen(fold(channel)), "LISTEN")
            }
            Ast::UNLISTEN { channel } => (Signal::Unlisten(named(channel)), "UNLISTEN"),
            _ => return Err(SqlError::internal("not a statement about channels")),
        };
        self.signal(&signal)?;
        self.note(|| Request::Signal(signal));
        Ok(Advance::Finished(Vec::new(), tag.to_owned()))
    }

    /// Adds one to the transaction that is open.
    pub(super) fn signal(&mut self, signal: &Signal) -> Result<()> {
        let Some(transaction) = self.transaction() else { return Err(SqlError::internal("no transaction")) };
        match signal {
            Signal::Notify { channel, payload } => transaction.signals.notify(channel, payload),
            other => transaction.signals.add(other.clone()),
        }
    }

    /// After the commit. What is for sessions of this gateway, its own before all, is handed out before the client goes on.
    pub(super) async fn apply_signals(&mut self, signals: &Signals) {
        let list = std::mem::take(&mut signals.0.lock().list);
        let mut has_said = false;
        for signal in &list {
            let Some(listener) = &self.listener else { continue };
            match signal {
                Signal::Notify { .. } => has_said = true,
                Signal::Listen(channel) => listener.listen(channel),
                Signal::Unlisten(channel) if !listener.unlisten(channel.as_deref()) => self.listener = None,
                Signal::Unlisten(_) => {}
            }
        }
        if has_said && let Err(error) = self.database.listeners.read_on().await {
            tracing::debug!(%error, "notifications come a little later");
        }
    }

    /// What was said on the channels that the session listens to, since the last call; nothing while a transaction is open. After an
    /// error the session must end.
    pub fn take_notifications(&mut self) -> Result<Vec<Notification>> {
        match (&self.state, &self.listener) {
            (State::Idle, Some(listener)) => listener.take(),
            _ => Ok(Vec::new()),
        }
    }

    /// Completes when there is something for [`Session::take_notifications`].
    pub fn notified(&self) -> impl Future<Output = ()> + Send + use<> {
        let arrival = match (&self.state, &self.listener) {
            (State::Idle, Some(listener)) => Some(listener.arrival()),
            _ => None,
        };
        async {
            match arrival {
                Some(arrival) => arrival.await,
                None => std::future::pending().await,
            }
        }
    }
}

/// `None` for `*`.
fn named(channel: &Ident) -> Option<String> {
    (channel.quote_style.is_some() || channel.value != "*").then(|| fold(channel))
}
