//! LISTEN and NOTIFY across gateways.
//!
//! What a transaction says goes with its commit into a log beside the catalog, under the next number. The newest number is locked until
//! that commit, so the log has the order of commits. A gateway whose sessions listen reads on in the log, and hands out what is for them.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    future::Future,
    sync::{Arc, Weak},
    task::Poll,
    time::Duration,
};

use base::Span;
use futures::{lock::Mutex as AsyncMutex, task::AtomicWaker};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use txn::{Isolation, LockMode, ScanRequest, Txn, TxnClient, WaitPolicy};

use crate::{
    catalog::store,
    error::{Result, SqlError, SqlState},
};

/// How often a gateway with listeners looks for what others have said.
const LOOK_EVERY: Duration = Duration::from_millis(25);
/// What one record of the log holds, and what may wait for one session.
const RECORD_BYTES: usize = 256 << 10;
const WAITING_BYTES_MAX: usize = 16 << 20;
/// How long records are kept. A gateway that was cut off for longer ends the sessions that listen.
pub const KEPT_MILLIS: u64 = 600_000;

/// As a client is told of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The process id of the session that has sent it.
    pub pid: i32,
    pub channel: String,
    pub payload: String,
}

/// One record of the log.
#[derive(Debug, Serialize, Deserialize)]
pub struct Record {
    pub sent_millis: u64,
    /// Channels are those of a database.
    database: u32,
    said: Vec<Notification>,
}

/// Writes what a transaction has said into the log. Its commit must follow: until then nobody else can speak.
pub async fn write(txn: &mut Txn, database: u32, said: Vec<Notification>) -> Result<()> {
    let newest = store::newest_notification_key();
    txn.set_lock_timeout(None);
    let locked = txn.lock_latest(std::slice::from_ref(&newest), LockMode::Update, WaitPolicy::Wait).await?;
    let value = locked.first().and_then(|row| row.value.as_ref());
    let mut number: u64 = value.map_or(Ok(0), |value| store::decode(value))?;
    let sent_millis = txn.stamp().await?.timestamp.millis();
    let mut record = Record { sent_millis, database, said: Vec::new() };
    let mut bytes = 0;
    let mut said = said.into_iter().peekable();
    while let Some(notification) = said.next() {
        bytes += notification.channel.len() + notification.payload.len();
        record.said.push(notification);
        if bytes >= RECORD_BYTES || said.peek().is_none() {
            number += 1;
            txn.put_blind(store::notification_key(number), store::encode(&record)?)?;
            record.said.clear();
            bytes = 0;
        }
    }
    Ok(txn.put(newest, store::encode(&number)?)?)
}

/// What the sessions of one gateway listen to.
pub struct Listeners {
    client: TxnClient,
    inboxes: Mutex<Inboxes>,
    /// The number of the last record that was handed out. Whoever has it is the only one to read on, or to begin listening.
    position: AsyncMutex<u64>,
}

#[derive(Default)]
struct Inboxes {
    by_number: BTreeMap<u64, Arc<Inbox>>,
    next: u64,
    /// There is a task that looks into the log.
    watched: bool,
}

/// What has arrived for one session.
struct Inbox {
    database: u32,
    state: Mutex<Arrived>,
    waker: AtomicWaker,
}

#[derive(Default)]
struct Arrived {
    channels: BTreeSet<String>,
    waiting: VecDeque<Notification>,
    bytes: usize,
    /// Something has been lost.
    broken: bool,
}

/// A session's place among the listeners; it ends with this.
pub struct Listener {
    listeners: Arc<Listeners>,
    number: u64,
    inbox: Arc<Inbox>,
}

impl Listeners {
    pub fn new(client: TxnClient) -> Arc<Listeners> {
        Arc::new(Listeners { client, inboxes: Mutex::default(), position: AsyncMutex::default() })
    }

    /// A place for a session in this database. It hears what is said from now on, on the channels that it will have.
    pub async fn subscribe(self: &Arc<Self>, database: u32) -> Result<Listener> {
        let mut position = self.position.lock().await;
        let begins = !self.inboxes.lock().watched;
        if begins {
            let mut txn = self.client.begin_with(Isolation::ReadCommitted);
            *position = newest(&mut txn).await?;
            txn.rollback().await;
        }
        let inbox = Arc::new(Inbox { database, state: Mutex::default(), waker: AtomicWaker::new() });
        let mut inboxes = self.inboxes.lock();
        let number = inboxes.next;
        inboxes.next += 1;
        inboxes.by_number.insert(number, Arc::clone(&inbox));
        inboxes.watched = true;
        if begins {
            self.client.runtime.spawn(Box::pin(watch(Arc::downgrade(self))));
        }
        Ok(Listener { listeners: Arc::clone(self), number, inbox })
    }

    /// Hands out what is new in the log. False when nobody listens any more.
    pub async fn read_on(&self) -> Result<bool> {
        let mut position = self.position.lock().await;
        {
            let mut inboxes = self.inboxes.lock();
            if inboxes.by_number.is_empty() {
                inboxes.watched = false;
                return Ok(false);
            }
        }
        let mut txn = self.client.begin_with(Isolation::ReadCommitted);
        let outcome = self.read_from(&mut position, &mut txn).await;
        txn.rollback().await;
        outcome.map(|()| true)
    }

    async fn read_from(&self, position: &mut u64, txn: &mut Txn) -> Result<()> {
        let newest = newest(txn).await?;
        let mut rest = (newest > *position).then(|| store::notifications_after(*position));
        while let Some(span) = rest {
            let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
            for (key, value) in page.rows {
                let number = store::notification_number(&key).ok_or_else(|| SqlError::internal("a damaged log"))?;
                let record: Record = store::decode(&value)?;
                if number != *position + 1 {
                    self.has_missed();
                }
                *position = number;
                self.hand_out(&record);
            }
            rest = page.resume;
        }
        if *position < newest {
            self.has_missed();
            *position = newest;
        }
        Ok(())
    }

    fn hand_out(&self, record: &Record) {
        let inboxes = self.inboxes.lock();
        for inbox in inboxes.by_number.values().filter(|inbox| inbox.database == record.database) {
            let mut arrived = inbox.state.lock();
            record.said.iter().for_each(|notification| arrived.take(notification));
            if !arrived.waiting.is_empty() {
                inbox.waker.wake();
            }
        }
    }

    /// Records were removed before this gateway had read them.
    fn has_missed(&self) {
        for inbox in self.inboxes.lock().by_number.values() {
            inbox.state.lock().broken = true;
            inbox.waker.wake();
        }
    }
}

impl Arrived {
    fn take(&mut self, notification: &Notification) {
        if !self.channels.contains(&notification.channel) {
            return;
        }
        self.bytes += size_of::<Notification>() + notification.channel.len() + notification.payload.len();
        if self.bytes > WAITING_BYTES_MAX {
            self.broken = true;
            self.waiting = VecDeque::new();
        } else {
            self.waiting.push_back(notification.clone());
        }
    }
}

impl Listener {
    /// Takes effect at once. False when it listens to the channel already.
    pub fn listen(&self, channel: &str) -> bool {
        self.inbox.state.lock().channels.insert(channel.to_owned())
    }

    /// `None`: to nothing any more. False when no channel is left.
    pub fn unlisten(&self, channel: Option<&str>) -> bool {
        let channels = &mut self.inbox.state.lock().channels;
        match channel {
            Some(channel) => drop(channels.remove(channel)),
            None => channels.clear(),
        }
        !channels.is_empty()
    }

    /// Returns a way to list the channels, as they are then.
    pub fn channels(&self) -> impl Fn() -> Vec<String> + Send + Sync + use<> {
        let inbox = Arc::clone(&self.inbox);
        move || inbox.state.lock().channels.iter().cloned().collect()
    }

    /// What has arrived since the last call, on the channels that it still listens to. An error ends the session: something was lost.
    pub fn take(&self) -> Result<Vec<Notification>> {
        let mut arrived = self.inbox.state.lock();
        if arrived.broken {
            let message = "terminating connection because notifications for it were lost";
            return Err(SqlError::new(SqlState("53400"), message));
        }
        arrived.bytes = 0;
        let Arrived { waiting, channels, .. } = &mut *arrived;
        Ok(waiting.drain(..).filter(|notification| channels.contains(&notification.channel)).collect())
    }

    /// Completes when there is something to take. One task may wait for it.
    pub fn arrival(&self) -> impl Future<Output = ()> + Send + use<> {
        let inbox = Arc::clone(&self.inbox);
        std::future::poll_fn(move |context| {
            inbox.waker.register(context.waker());
            let arrived = inbox.state.lock();
            if arrived.broken || !arrived.waiting.is_empty() { Poll::Ready(()) } else { Poll::Pending }
        })
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.listeners.inboxes.lock().by_number.remove(&self.number);
    }
}

async fn newest(txn: &mut Txn) -> Result<u64> {
    let values = txn.get(&[store::newest_notification_key()]).await?;
    values.into_iter().flatten().next().map_or(Ok(0), |value| store::decode(&value))
}

async fn watch(listeners: Weak<Listeners>) {
    loop {
        let Some(strong) = listeners.upgrade() else { return };
        match strong.read_on().await {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => tracing::debug!(%error, "reading notifications: trying again"),
        }
        let runtime = Arc::clone(&strong.client.runtime);
        drop(strong);
        runtime.sleep(LOOK_EVERY).await;
    }
}

/// Removes the records that every gateway has read, or has missed.
pub async fn forget(client: &TxnClient, now_millis: u64) -> Result<()> {
    let mut rest = Some(store::notifications_after(0));
    while let Some(span) = rest {
        let mut txn = client.begin_with(Isolation::ReadCommitted);
        let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
        rest = page.resume.clone().filter(|rest: &Span| !rest.is_empty());
        for (key, value) in page.rows {
            if store::decode::<Record>(&value)?.sent_millis + KEPT_MILLIS > now_millis {
                rest = None;
                break;
            }
            txn.delete(key, true)?;
        }
        if txn.is_read_only() {
            txn.rollback().await;
        } else {
            txn.commit().await?;
        }
    }
    Ok(())
}
