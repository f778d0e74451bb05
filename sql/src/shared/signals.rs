//! The LISTEN, UNLISTEN and NOTIFY of one transaction, collected until it commits.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;

use super::notification::Notification;
use crate::error::{Result, SqlError, SqlState};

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
    pub(crate) fn size_bytes(&self) -> usize {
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

    pub fn add(&self, signal: Signal) -> Result<()> {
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

    /// Removes and returns the signals, in the order they were added.
    pub fn take(&self) -> Vec<Signal> {
        std::mem::take(&mut self.0.lock().list)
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

    /// The channels that LISTEN has named.
    pub fn channels_to_listen_to(&self) -> Vec<String> {
        let channel = |signal: &Signal| if let Signal::Listen(channel) = signal { Some(channel.clone()) } else { None };
        self.0.lock().list.iter().filter_map(channel).collect()
    }

    pub fn said(&self, pid: i32) -> Vec<Notification> {
        let notification = |signal: &Signal| match signal {
            Signal::Notify { channel, payload } => {
                Some(Notification { pid, channel: channel.clone(), payload: payload.clone() })
            }
            _ => None,
        };
        self.0.lock().list.iter().filter_map(notification).collect()
    }
}

#[derive(Debug, Default)]
struct Collected {
    list: Vec<Signal>,
    /// What is said twice is told once.
    said: BTreeSet<(String, String)>,
    bytes: usize,
}
