//! LISTEN, UNLISTEN and NOTIFY: all take effect when the transaction commits.

use std::sync::Arc;

use sqlparser::ast::{Ident, Statement as Ast};

use super::{
    Session,
    run::Advance,
    state::{State, Transaction},
    transcript::Request,
};
use crate::{
    error::{Result, SqlError},
    names::fold,
    shared::{
        Database,
        activity::Activity,
        notification::{self, Listener},
        signals::{Signal, Signals},
    },
};

/// The channels that a session listens to.
#[derive(Default)]
pub(super) struct Channels {
    listener: Option<Listener>,
}

impl Channels {
    async fn subscribe(&mut self, database: &Database, oid: u32) -> Result<()> {
        if self.listener.is_none() {
            self.listener = Some(database.listeners.subscribe(oid).await?);
        }
        Ok(())
    }

    /// Begins to listen where a transaction that is about to commit will: the gateway may hand out what that has said before the
    /// session learns of the commit. Returns the new channels, for [`Channels::retract`].
    pub(super) fn anticipate(&self, signals: &Signals) -> Vec<String> {
        let Some(listener) = &self.listener else { return Vec::new() };
        signals.channels_to_listen_to().into_iter().filter(|channel| listener.listen(channel)).collect()
    }

    /// Undoes [`Channels::anticipate`]: the commit has failed.
    pub(super) fn retract(&self, channels: &[String]) {
        if let Some(listener) = &self.listener {
            for channel in channels {
                listener.unlisten(Some(channel));
            }
        }
    }

    /// Applies the signals of a committed transaction. Sessions of this gateway get its notifications before its client goes on.
    pub(super) async fn apply(&mut self, signals: &Signals, database: &Database) {
        let Some(listener) = &self.listener else { return };
        let (mut has_notified, mut listens) = (false, true);
        for signal in signals.take() {
            match signal {
                Signal::Notify { .. } => has_notified = true,
                Signal::Listen(channel) => {
                    listener.listen(&channel);
                    listens = true;
                }
                Signal::Unlisten(channel) => listens = listener.unlisten(channel.as_deref()),
            }
        }
        if !listens {
            self.listener = None;
        }
        if has_notified && let Err(error) = database.listeners.read_on().await {
            tracing::debug!(%error, "notifications come a little later");
        }
    }

    /// For `pg_listening_channels`.
    pub(super) fn lister(&self) -> Option<Arc<dyn Fn() -> Vec<String> + Send + Sync>> {
        Some(Arc::new(self.listener.as_ref()?.channels()))
    }

    /// The listener, if a session in `state` gets notifications.
    pub(super) fn receiving(&self, state: &State) -> Option<&Listener> {
        self.listener.as_ref().filter(|_| state.is_idle())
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

pub(super) async fn signal_statement(session: &mut Session, syntax: &Ast) -> Result<Advance> {
    let (signal, tag) = match syntax {
        Ast::NOTIFY { channel, payload } => {
            let payload = payload.clone().unwrap_or_default();
            (Signal::Notify { channel: fold(channel), payload }, "NOTIFY")
        }
        Ast::LISTEN { channel } => {
            session.channels.subscribe(&session.database, session.activity.database.oid).await?;
            (Signal::Listen(fold(channel)), "LISTEN")
        }
        Ast::UNLISTEN { channel } => (Signal::Unlisten(named(channel)), "UNLISTEN"),
        _ => return Err(SqlError::internal("not a statement about channels")),
    };
    add_signal(session, &signal)?;
    session.note(|| Request::Signal(signal));
    Ok(Advance::Finished(Vec::new(), tag.to_owned()))
}

/// Adds one to the transaction that is open.
pub(super) fn add_signal(session: &mut Session, signal: &Signal) -> Result<()> {
    let Some(transaction) = session.transaction() else { return Err(SqlError::internal("no transaction")) };
    match signal {
        Signal::Notify { channel, payload } => transaction.signals.notify(channel, payload),
        other => transaction.signals.add(other.clone()),
    }
}

/// `None` for `*`.
fn named(channel: &Ident) -> Option<String> {
    (channel.quote_style.is_some() || channel.value != "*").then(|| fold(channel))
}
