//! Timestamps from the oracle: one request in flight, for everybody who was waiting when it was sent.
//!
//! A timestamp must be allocated after the call began. So whoever comes while a request is in flight waits for the next one.

use std::sync::Arc;

use base::{Monotonic, Timestamp, runtime::timeout_at};
use futures::channel::oneshot;

use super::{Inner, spares::Spares, unavailable};
use crate::{
    cluster::Stamp,
    error::{Error, Result},
    message::RequestBody,
    range::SYSTEM_RANGE,
};

/// At most so many timestamps are asked for at once.
const BATCH_MAX: usize = 4096;

#[derive(Default)]
pub struct Stamps {
    waiting: Vec<Waiter>,
    /// Somebody serves the waiters.
    served: bool,
    pub(super) spares: Spares,
}

struct Waiter {
    deadline: Monotonic,
    /// Dropped without a word when the request of a batch failed for reasons of its own: the waiter queues again.
    answer: oneshot::Sender<Result<Stamp>>,
}

pub async fn stamp(router: &Arc<Inner>, deadline: Monotonic) -> Result<Stamp> {
    let silence = || unavailable("the timestamp oracle does not answer");
    loop {
        let received = match router.line_up(deadline) {
            Place::Alone(_duty) => router.allocate(1, deadline).await,
            Place::Waiting(answer) => match timeout_at(&*router.runtime, deadline, answer).await {
                Some(Ok(received)) => received,
                Some(Err(oneshot::Canceled)) | None => Err(silence()),
            },
        };
        match received {
            Err(Error::Unavailable { .. }) if router.runtime.now() < deadline => {}
            Err(Error::Unavailable { .. }) => return Err(silence()),
            received => return received,
        }
    }
}

enum Place<'r> {
    /// The caller asks for itself, without the detour over a task.
    Alone(Option<Duty<'r>>),
    Waiting(oneshot::Receiver<Result<Stamp>>),
}

/// The duty of the first caller to see to those who come while it asks. When it ends, at whatever await, a task takes over if any wait.
struct Duty<'r>(&'r Arc<Inner>);

impl Drop for Duty<'_> {
    fn drop(&mut self) {
        let mut stamps = self.0.stamps.lock();
        stamps.served = !stamps.waiting.is_empty();
        if stamps.served {
            drop(stamps);
            let router = self.0.clone();
            self.0.runtime.spawn(Box::pin(async move { router.serve_all().await }));
        }
    }
}

impl Inner {
    fn line_up(self: &Arc<Inner>, deadline: Monotonic) -> Place<'_> {
        // A function call costs less than waiting for one.
        if self.options.own.is_some() && self.cache.lock().leader(SYSTEM_RANGE) == self.options.own {
            return Place::Alone(None);
        }
        let mut stamps = self.stamps.lock();
        if !std::mem::replace(&mut stamps.served, true) {
            return Place::Alone(Some(Duty(self)));
        }
        let (answer, receiver) = oneshot::channel();
        stamps.waiting.push(Waiter { deadline, answer });
        Place::Waiting(receiver)
    }

    /// Returns the first of `count` consecutive timestamps, and keeps one more as a spare.
    async fn allocate(&self, count: u32, deadline: Monotonic) -> Result<Stamp> {
        let first = self.ask_stamp(RequestBody::Stamp { count: count + 1 }, deadline).await?;
        self.stamps.lock().spares.add(Stamp { timestamp: Timestamp(first.timestamp.0 + u64::from(count)), ..first });
        Ok(first)
    }

    fn take_batch(&self) -> Vec<Waiter> {
        let mut stamps = self.stamps.lock();
        let count = stamps.waiting.len().min(BATCH_MAX);
        stamps.waiting.drain(..count).collect()
    }

    /// Serves batch after batch until nobody waits.
    async fn serve_all(&self) {
        loop {
            {
                let mut stamps = self.stamps.lock();
                // Whose caller has gone needs no timestamp.
                stamps.waiting.retain(|waiter| !waiter.answer.is_canceled());
                if stamps.waiting.is_empty() {
                    stamps.served = false;
                    return;
                }
            }
            let batch = self.take_batch();
            let deadline = batch.iter().map(|waiter| waiter.deadline).max().unwrap_or_default();
            self.serve_batch(batch, deadline).await;
        }
    }

    async fn serve_batch(&self, batch: Vec<Waiter>, deadline: Monotonic) {
        if batch.is_empty() {
            return;
        }
        match self.allocate(batch.len() as u32, deadline).await {
            Ok(first) => {
                for (i, waiter) in batch.into_iter().enumerate() {
                    let timestamp = Timestamp(first.timestamp.0 + i as u64);
                    // An error means that the caller has gone.
                    let _ = waiter.answer.send(Ok(Stamp { timestamp, ..first }));
                }
            }
            Err(Error::Unavailable { .. }) => drop(batch),
            Err(error) => {
                for waiter in batch {
                    let _ = waiter.answer.send(Err(error.clone()));
                }
            }
        }
    }
}
