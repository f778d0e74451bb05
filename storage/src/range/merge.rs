//! The two entries of a merge, as replicas see them. `store::merger` has the messages between them, and
//! `docs/decisions/2026-12-26-merges.md` the argument.
//!
//! 1. The right range **freezes**. There is no way back.
//! 2. Whichever range ends at that border **absorbs** it, by an entry that holds all keys of the right range.
//!
//! So the log of the left range is complete by itself: a replica applies it whatever its node has of the right one.

use std::sync::Arc;

use base::{NodeId, RangeId, Span};
use bytes::Bytes;
use raft::eraftpb::{self, EntryType};
use serde::{Deserialize, Serialize};

use crate::{
    engine::{ColumnFamily, Entry, Reader, WriteBatch},
    error::{Error, Result},
    evaluate::Token,
    job::{Finished, Priority},
    keys,
    merging::right_bytes_max,
    message::ResponseBody,
    range::{
        Descriptor,
        apply::{Body, Proposal, ReplicaState},
        border::Border,
        leading::{Pending, Phase, Stage, Work},
        replica::Replica,
        snapshot::entry_bytes,
    },
    store::output::{Context, Target, Upcall},
};

/// All that a frozen range is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    pub right: Descriptor,
    /// Its own right neighbour.
    pub next: Option<RangeId>,
    /// An encoded batch that puts its keys. Only jobs look inside.
    pub contents: Bytes,
    /// Those of the meta family once more, for `Evaluate::before_merge`.
    pub meta: Vec<Entry>,
    /// `Evaluate::export`.
    pub heritage: Bytes,
}

/// The head of the entry that absorbs a range. It travels as the entry's context, with [`Offer::contents`] as the data, so it is
/// read without them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Absorption {
    pub right: Descriptor,
    pub next: Option<RangeId>,
    /// Written after the contents.
    pub batch: WriteBatch,
}

impl Absorption {
    pub(super) fn is_in(entry: &eraftpb::Entry) -> bool {
        entry.get_entry_type() == EntryType::EntryNormal && !entry.context.is_empty()
    }

    pub(super) fn of(entry: &eraftpb::Entry) -> Option<Absorption> {
        match Absorption::is_in(entry).then(|| Proposal::decode(&entry.context))?.ok()?.body {
            Body::Absorb(absorption) => Some(*absorption),
            _ => None,
        }
    }

    /// Extends `state` over the right range. The epoch exceeds both, so that of every key only ever grows.
    pub(super) fn extend(&self, state: &mut ReplicaState) {
        state.descriptor.epoch = state.descriptor.epoch.max(self.right.epoch) + 1;
        state.descriptor.span.end = self.right.span.end.clone();
        state.borders.next = self.next;
    }

    /// Has a job write the contents of `entry`, together with the state that follows `state`.
    pub(super) fn start_job(self, entry: &eraftpb::Entry, mut state: ReplicaState, cx: &mut Context<'_>) {
        state.advance(entry);
        self.extend(&mut state);
        let (engine, contents) = (Arc::clone(cx.engine), entry.data.clone());
        cx.out.job(Priority::High, move || {
            let contents: WriteBatch = postcard::from_bytes(&contents).map_err(corrupt)?;
            let mut batch = WriteBatch::default();
            keys::clear(&self.right.span, &mut batch);
            batch.ops.extend(contents.ops.into_iter().chain(self.batch.ops));
            state.put(&mut batch)?;
            engine.await_room();
            engine.write(&batch)?;
            Ok(Finished::Applied { range: state.descriptor.id })
        });
    }
}

impl ReplicaState {
    /// Returns true if `right` is the neighbour of this range, which may take it in.
    pub(super) fn may_absorb(&self, right: &Descriptor) -> bool {
        self.descriptor.span.end == right.span.start
            && self.borders.next.is_none_or(|next| next == right.id)
            && self.borders.start != Border::Frozen
    }
}

/// Has the border changed as soon as the requests before have ended, unless the epoch is another by then.
pub fn queue_border(replica: &mut Replica, target: Target, border: Border) {
    if let (Some(leading), Some(state)) = (&mut replica.leading, replica.machine.state()) {
        let Descriptor { epoch, span, .. } = state.descriptor.clone();
        leading.queue_exclusive(target, Work::Border { border, epoch }, span);
    }
}

/// Proposes a change of the border that holds its latch. Before a freeze, a job checks that the range fits into an entry.
pub(super) fn run_border(
    replica: &mut Replica,
    token: Token,
    mut pending: Pending,
    (border, epoch): (Border, u64),
    cx: &mut Context<'_>,
) {
    let Some(span) = replica.descriptor().filter(|range| range.epoch == epoch).map(|range| range.span.clone()) else {
        cx.out.range_changed(pending.target, pending.accesses[0].span.clone());
        return replica.release(token);
    };
    if border != Border::Frozen {
        replica.propose(token, pending, Body::Border(border), Bytes::new(), cx);
    } else if let Some(leading) = &mut replica.leading {
        let (range, term, view) = (replica.id, leading.term, cx.engine.snapshot());
        let bytes_max = right_bytes_max(cx.options);
        cx.out.job(Priority::High, move || {
            let fits = read(&*view, &span, bytes_max)?.is_some();
            Ok(Finished::Measured { range, term, token, fits })
        });
        pending.stage = Stage::Computing;
        leading.insert(token, pending);
    }
}

/// Proposes the freeze that a job has measured the range for, if it `fits`.
pub fn measured(replica: &mut Replica, (term, token): (u64, Token), fits: bool, cx: &mut Context<'_>) -> Result<()> {
    let leading = replica.leading.as_mut().filter(|leading| leading.term == term);
    let Some(pending) = leading.and_then(|leading| leading.remove(token)) else { return Ok(()) };
    if fits {
        replica.propose(token, pending, Body::Border(Border::Frozen), Bytes::new(), cx);
    } else {
        replica.release(token);
    }
    replica.resume(cx)
}

pub(super) fn finish_border(replica: &mut Replica, token: Option<Token>, cx: &mut Context<'_>) -> Result<()> {
    if let Some(target) = token.and_then(|token| replica.end_internal(token, cx)) {
        cx.out.reply(target, ResponseBody::Done, None);
        cx.out.upcalls.push_back(Upcall::BorderChanged(replica.id));
    }
    replica.resume(cx)
}

/// Has a job read a frozen range, for the node `to`. Its locks go along, if its leader has taken them over.
pub fn offer(replica: &Replica, to: NodeId, cx: &mut Context<'_>) {
    let Some(state) = replica.machine.state().filter(|_| replica.is_frozen() && !replica.machine.is_shed()) else {
        return;
    };
    let has_locks = replica.leading.as_ref().is_some_and(|leading| leading.phase == Phase::Serving);
    let heritage = if has_locks { replica.evaluator.export() } else { Bytes::new() };
    let (right, next, view) = (state.descriptor.clone(), state.borders.next, cx.engine.snapshot());
    let lost = usize::from(cx.options.faults.lose_key_at_merge);
    cx.out.job(Priority::High, move || {
        let entries = read(&*view, &right.span, u64::MAX)?.unwrap_or_default();
        let meta = entries.iter().filter(|(cf, ..)| *cf == ColumnFamily::Meta).cloned().collect();
        let mut batch = WriteBatch::default();
        batch.put_all(entries.into_iter().skip(lost));
        let contents = postcard::to_stdvec(&batch).map_err(corrupt)?.into();
        Ok(Finished::Offered { to, offer: Box::new(Offer { right, next, contents, meta, heritage }) })
    });
}

/// Has an offer proposed as soon as the requests before it have ended. [`Replica::may_change`] must hold.
pub fn queue_absorption(replica: &mut Replica, offer: Box<Offer>) {
    if let (Some(leading), Some(state)) = (&mut replica.leading, replica.machine.state()) {
        leading.queue_exclusive(Target::Nobody, Work::Absorb(offer), state.descriptor.span.clone());
    }
}

/// Proposes an offer that holds its latch. It is checked here for the last time: followers rely on every such entry that is
/// committed to take effect.
pub(super) fn run_absorption(
    replica: &mut Replica,
    token: Token,
    mut pending: Pending,
    cx: &mut Context<'_>,
) -> Result<()> {
    if let (Work::Absorb(offer), Some(state), Some(leading)) =
        (&pending.work, replica.machine.state(), &mut replica.leading)
        && state.may_absorb(&offer.right)
    {
        let batch = replica.evaluator.before_merge(&state.descriptor, &offer.meta, &**cx.engine)?;
        let body = Body::Absorb(Box::new(Absorption { right: offer.right.clone(), next: offer.next, batch }));
        let head = Proposal { proposer: cx.options.node, id: token, epoch: state.descriptor.epoch, body };
        if replica.raft.propose_absorption(head.encode()?, &offer.contents).is_ok() {
            pending.stage = Stage::Proposed { reply: Bytes::new() };
            leading.insert(token, pending);
            return Ok(());
        }
    }
    replica.release(token);
    Ok(())
}

/// The new keys were read through another leader, at timestamps that this one does not know. So a leader begins anew as after an
/// election, above a fresh timestamp, and inherits the locks of both sides.
pub(super) fn finish_absorption(
    replica: &mut Replica,
    token: Option<Token>,
    right: Descriptor,
    cx: &mut Context<'_>,
) -> Result<()> {
    if let (Some(leading), Some(state)) = (&mut replica.leading, replica.machine.state()) {
        let pending = token.and_then(|token| leading.remove(token));
        if let Some(token) = token {
            leading.release(token);
        }
        if leading.phase == Phase::Serving {
            if let Some(Pending { work: Work::Absorb(offer), .. }) = pending {
                let left = Span::new(state.descriptor.span.start.clone(), right.span.start.clone());
                let both = replica.evaluator.export_merged(&left, &right.span, &offer.heritage);
                replica.heritage.inherit(leading.term - 1, both);
            }
            replica.begin_anew(cx);
        }
        replica.raft.broadcast_commit();
    }
    cx.out.upcalls.push_back(Upcall::Absorbed { range: replica.id, right });
    replica.resume(cx)
}

/// Returns all entries of a range, or `None` if they take more than `bytes_max`.
fn read(reader: &dyn Reader, span: &Span, bytes_max: u64) -> Result<Option<Vec<Entry>>> {
    let (mut entries, mut bytes) = (Vec::new(), 0);
    for cf in ColumnFamily::ALL {
        let mut cursor = reader.cursor(cf, &span.start, &span.end)?;
        cursor.seek(&span.start)?;
        while let Some(key) = cursor.key() {
            bytes += entry_bytes(key, cursor.value()) as u64;
            if bytes > bytes_max {
                return Ok(None);
            }
            entries.push((cf, Bytes::copy_from_slice(key), Bytes::copy_from_slice(cursor.value())));
            cursor.next()?;
        }
    }
    Ok(Some(entries))
}

fn corrupt(error: postcard::Error) -> Error {
    Error::Corrupt(format!("contents of a merged range: {error}"))
}
