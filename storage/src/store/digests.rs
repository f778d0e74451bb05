//! This node's part in checks (see [`crate::check`]): it hashes frozen copies, one slice at a time, and answers their leaders.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId, Span};

use crate::{
    check::{CheckId, CheckMessage, Reading},
    job::{Finished, Priority},
    peer::PeerMessage,
    range::digest::{Capture, Hashed, Hashing},
    store::host::Host,
};

/// Copies that are frozen at a time; further checks go without this node.
const COPIES_MAX: usize = 256;
/// A copy is given up when its leader has not asked for so long.
const ABANDONED_AFTER: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct Digests {
    /// The latest check of each range.
    copies: BTreeMap<RangeId, FrozenCopy>,
    has_job: bool,
}

struct FrozenCopy {
    id: CheckId,
    leader: NodeId,
    span: Span,
    is_urgent: bool,
    asked_at: Monotonic,
    /// `None` while a job has it, and at the end.
    hashing: Option<Box<Hashing>>,
    reading: Option<Reading>,
}

impl Digests {
    pub(super) fn begin(&mut self, capture: Capture, host: &mut Host) {
        if self.copies.len() >= COPIES_MAX {
            return;
        }
        let Capture { id, order, hashing } = capture;
        let (leader, span, is_urgent, asked_at) = (order.leader, hashing.span().clone(), order.is_urgent, host.now);
        let copy = FrozenCopy { id, leader, span, is_urgent, asked_at, hashing: Some(hashing), reading: None };
        self.copies.insert(id.range, copy);
        self.read_slice(false, host);
    }

    /// Checks that nobody waits for get one slice in each tick.
    pub(super) fn tick(&mut self, host: &mut Host) {
        self.copies.retain(|_, copy| host.now.since(copy.asked_at) < ABANDONED_AFTER);
        self.read_slice(true, host);
    }

    pub(super) fn asked(&mut self, id: CheckId, is_urgent: bool, host: &mut Host) {
        if let Some(copy) = self.find(id) {
            (copy.asked_at, copy.is_urgent) = (host.now, is_urgent);
            copy.answer(host);
        }
    }

    /// Takes up the end of a job, whose copy may have been given up since.
    pub(super) fn hashed(&mut self, id: CheckId, hashed: Hashed, host: &mut Host) {
        self.has_job = false;
        let (hashing, reading) = match hashed {
            Hashed::Part(hashing) => (Some(hashing), None),
            Hashed::All(reading) => (None, Some(reading)),
            Hashed::Damaged(what) => {
                host.out.count("copies_unreadable");
                host.out.damage = Some(format!("the copy of {} cannot be read: {what}", id.range));
                (None, Some(Reading::Unreadable))
            }
        };
        if let Some(copy) = self.find(id) {
            (copy.hashing, copy.reading) = (hashing, reading);
            if reading.is_some() {
                copy.answer(host);
            }
        }
        self.read_slice(false, host);
    }

    /// Forgets a check. Returns the span that was read for it, once only: a late verdict condemns nothing.
    pub(super) fn end(&mut self, id: CheckId) -> Option<Span> {
        self.find(id)?;
        self.copies.remove(&id.range).map(|copy| copy.span)
    }

    fn find(&mut self, id: CheckId) -> Option<&mut FrozenCopy> {
        self.copies.get_mut(&id.range).filter(|copy| copy.id == id)
    }

    fn read_slice(&mut self, is_tick: bool, host: &mut Host) {
        if self.has_job {
            return;
        }
        let ready = self.copies.values_mut().filter(|copy| copy.hashing.is_some() && (copy.is_urgent || is_tick));
        let Some(copy) = ready.min_by_key(|copy| !copy.is_urgent) else { return };
        let Some(hashing) = copy.hashing.take() else { return };
        let (id, slice_bytes) = (copy.id, host.options.check_slice_bytes);
        self.has_job = true;
        host.out.job(Priority::Low, move || Ok(Finished::Hashed { id, hashed: hashing.advance(slice_bytes)? }));
    }
}

impl FrozenCopy {
    fn answer(&self, host: &mut Host) {
        host.out.messages.push((self.leader, PeerMessage::Check(self.id, CheckMessage::Answer(self.reading))));
    }
}
