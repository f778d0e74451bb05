//! The digest of a copy: SHA-256 over all that a snapshot of it would hold, read from a frozen view in slices.

use std::{fmt, sync::Arc};

use base::{NodeId, Span};
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use crate::{
    check::{CheckId, Reading},
    engine::{ColumnFamily, Engine, Reader},
    error::{Error, Result},
    keys,
    range::{
        apply::{Body, Proposal},
        replica::Replica,
        snapshot::{Position, read_slice},
    },
};

/// The entry of the log that begins a check. It changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckOrder {
    /// Who collects the digests.
    pub leader: NodeId,
    /// The incarnations that are to take part. A node that has started since does not: its engine may hold ingested files of later
    /// entries while it replays this one.
    pub incarnations: Vec<u64>,
    pub is_urgent: bool,
}

/// A copy as it was when it applied a [`CheckOrder`].
pub struct Capture {
    pub id: CheckId,
    pub order: CheckOrder,
    pub hashing: Box<Hashing>,
}

/// A digest under way.
#[derive(Clone)]
pub struct Hashing {
    view: Arc<dyn Reader>,
    span: Span,
    position: Position,
    hash: Context,
    size_bytes: u64,
}

/// What a slice ends in.
#[derive(Clone, Debug)]
pub enum Hashed {
    Part(Box<Hashing>),
    All(Reading),
    /// What the engine has said.
    Damaged(String),
}

/// Proposes a check, which needs no lease and no latch. Returns `None` if `raft` takes no proposal now.
pub fn propose(replica: &mut Replica, order: CheckOrder) -> Option<CheckId> {
    let (epoch, id) = (replica.descriptor()?.epoch, replica.leading.as_mut()?.token());
    let proposal = Proposal { proposer: order.leader, id, epoch, body: Body::Check(order) };
    replica.raft.propose(&proposal.body, proposal.encode().ok()?).ok()?;
    Some(CheckId { range: replica.id, term: replica.term(), index: replica.raft.last_index() })
}

/// Lets followers know at once what is committed, if the replica leads.
pub fn broadcast_commit(replica: &mut Replica) {
    replica.raft.broadcast_commit();
}

impl Hashing {
    /// Freezes the keys of a range as the engine has them now.
    pub(super) fn new(span: &Span, engine: &dyn Engine) -> Box<Hashing> {
        let (view, span) = (engine.uncached_snapshot().into(), keys::replicated(span));
        let position = (ColumnFamily::ALL[0], span.start.clone());
        Box::new(Hashing { view, span, position, hash: Context::new(&SHA256), size_bytes: 0 })
    }

    pub fn span(&self) -> &Span {
        &self.span
    }

    /// Reads about `slice_bytes` more; the digest does not depend on that number. The work of a job.
    pub fn advance(mut self: Box<Self>, slice_bytes: usize) -> Result<Hashed> {
        let Hashing { view, span, position, hash, size_bytes } = &mut *self;
        let next = read_slice(&**view, span, position.clone(), slice_bytes, |cf, key, value| {
            hash.update(&[cf as u8]);
            for part in [key, value] {
                hash.update(&(part.len() as u64).to_le_bytes());
                hash.update(part);
                *size_bytes += part.len() as u64;
            }
        });
        match next {
            Ok(Some(position)) => {
                self.position = position;
                Ok(Hashed::Part(self))
            }
            Ok(None) => {
                let (mut sha256, size_bytes) = ([0; 32], self.size_bytes);
                sha256.copy_from_slice(self.hash.finish().as_ref());
                Ok(Hashed::All(Reading::Digest { sha256, size_bytes }))
            }
            Err(Error::Damaged(what)) => Ok(Hashed::Damaged(what)),
            Err(error) => Err(error),
        }
    }
}

impl fmt::Debug for Hashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Hashing({} bytes)", self.size_bytes)
    }
}
