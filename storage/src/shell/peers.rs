//! The way out to the other nodes: one ordered stream each. What does not fit or cannot be sent is dropped: Raft sends again.

use std::{collections::BTreeMap, sync::Arc};

use base::NodeId;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::{
    counters::Counters,
    dial::{Caller, Session, Sessions},
    frame::{self, Frame},
    link::Link,
};
use crate::members;

/// Messages for one node that its connection has not taken yet.
pub const BUFFERED_BYTES_MAX: usize = 64 << 20;

#[derive(Default)]
pub struct Peers {
    sessions: Sessions<Peer>,
    /// True once this node is known to be decommissioned.
    pub dismissed: watch::Sender<bool>,
}

struct Peer {
    me: NodeId,
    link: Mutex<Option<Arc<Link>>>,
    dismissed: watch::Sender<bool>,
}

impl Session for Peer {
    fn up(&self, link: Arc<Link>) {
        *self.link.lock() = Some(link);
    }

    fn received(&self, _: Frame) {}

    fn down(&self) {
        // Messages that were buffered go with the link: a stale one must not arrive after newer ones.
        *self.link.lock() = None;
    }

    fn rejected(&self, reason: &str) {
        if reason == members::decommissioned(self.me) {
            self.dismissed.send_replace(true);
        }
    }
}

impl Peers {
    /// Keeps connections to exactly these nodes.
    pub fn keep(&self, me: NodeId, addresses: &BTreeMap<NodeId, String>, caller: &Caller) {
        self.sessions.keep(addresses, caller, |_| Peer {
            me,
            link: Mutex::default(),
            dismissed: self.dismissed.clone(),
        });
    }

    pub fn close(&self) {
        self.sessions.close();
    }

    pub fn send(&self, node: NodeId, message: &Bytes, outbox: &mut Vec<Arc<Link>>, counters: &Counters) {
        let link = self.sessions.get(node).and_then(|peer| peer.link.lock().clone());
        let sent = link.filter(|link| link.push(|buffer| frame::encode_peer(buffer, message)).is_ok());
        match sent {
            Some(link) => {
                counters.messages_sent.add(1);
                if link.list() {
                    outbox.push(link);
                }
            }
            None => counters.messages_dropped.add(1),
        }
    }
}
