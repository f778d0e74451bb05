//! LISTEN, UNLISTEN and NOTIFY: all take effect when the transaction commits.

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
        activity::Activity,
        notification::{self, Notification},
        signals::{Signal, Signals},
    },
};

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
        let list = signals.take();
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
