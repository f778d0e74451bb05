//! The messages of a step on their way to other nodes: addressed, cut to size, encoded, and perhaps held (`store::thrift`).

use std::mem;

use base::{Monotonic, NodeId};
use bytes::Bytes;

use crate::{
    peer::{self, Envelope, PeerMessage},
    store::{host::Host, introductions::Introductions, output::Parcel, thrift::Postponed},
};

/// Raft messages of one step to one node are cut into messages of about this size.
const PEER_MESSAGE_BYTES: usize = 4 << 20;

#[derive(Default)]
pub(super) struct Post {
    postponed: Postponed,
}

impl Post {
    /// Returns the messages that leave now, and when the next of the others is due.
    pub(super) fn dispatch(
        &mut self,
        introductions: &Introductions,
        host: &mut Host,
    ) -> (Vec<(NodeId, Bytes)>, Option<Monotonic>) {
        let mut leaving = Vec::new();
        while let Some((node, Parcel { envelopes, is_urgent })) = host.out.parcels.pop_first() {
            let Some((sender, receiver)) = introductions.addressed(node) else { continue };
            for envelopes in batches(envelopes) {
                let message = peer::encode(&PeerMessage::Raft { sender, receiver, envelopes });
                if is_urgent {
                    self.postponed.send(node, message, &mut leaving);
                } else {
                    host.out.count("appends_postponed");
                    self.postponed.hold(node, message, host.now, host.options.gather_within);
                }
            }
        }
        for (node, message) in mem::take(&mut host.out.messages) {
            self.postponed.send(node, peer::encode(&message), &mut leaving);
        }
        let due = self.postponed.release(host.now, &mut leaving);
        (leaving, due)
    }
}

/// Cuts envelopes into messages of bounded size, in order.
fn batches(envelopes: Vec<Envelope>) -> Vec<Vec<Envelope>> {
    let mut messages = Vec::new();
    let (mut batch, mut bytes) = (Vec::new(), 0);
    for envelope in envelopes {
        if bytes > 0 && bytes + envelope.message.len() > PEER_MESSAGE_BYTES {
            messages.push(std::mem::take(&mut batch));
            bytes = 0;
        }
        bytes += envelope.message.len();
        batch.push(envelope);
    }
    messages.push(batch);
    messages
}
