//! A large write is applied by a job, in two steps: its batch is decoded and [prepared](Engine::prepare), and then written.
//!
//! For a sorted run the first step writes files and keeps the cores busy; the second mostly waits for syncs. So the next run of a backlog
//! is prepared while the one before it is written. That is safe because a committed entry never changes, and preparing shows nothing
//! to anybody. Whether the entry takes effect is decided in its turn, as for any other.

use std::{mem, sync::Arc};

use base::NodeId;
use bytes::Bytes;
use parking_lot::Mutex;
use raft::eraftpb::Entry;
use serde::Deserialize;

use super::apply::{Body, Proposal, ReplicaState};
use crate::{
    engine::{Engine, Prepared, WriteBatch},
    error::Result,
    job::{Finished, Priority},
    store::output::Context,
};

/// A committed entry whose body is a write.
pub(super) struct LargeWrite {
    index: u64,
    /// Locked while it is prepared.
    progress: Arc<Mutex<Progress>>,
}

enum Progress {
    /// The bytes of the proposal.
    Encoded(Bytes),
    Prepared(Prepared),
    Taken,
}

impl LargeWrite {
    pub(super) fn new(entry: &Entry) -> LargeWrite {
        LargeWrite { index: entry.index, progress: Arc::new(Mutex::new(Progress::Encoded(entry.data.clone()))) }
    }

    /// As [`LargeWrite::new`], and has a job prepare it. If that job has failed, or has got no thread in time,
    /// the write prepares itself.
    pub(super) fn prepared_early(entry: &Entry, cx: &mut Context<'_>) -> LargeWrite {
        let write = LargeWrite::new(entry);
        let (engine, progress) = (Arc::clone(cx.engine), Arc::downgrade(&write.progress));
        cx.out.count("runs_prepared_early");
        cx.out.silent_job(move || {
            if let Some(progress) = progress.upgrade()
                && let Some(mut progress) = progress.try_lock()
                && let Progress::Encoded(proposal) = &*progress
                && let Ok(prepared) = prepare(&*engine, proposal)
            {
                *progress = Progress::Prepared(prepared);
            }
        });
        write
    }

    pub(super) fn index(&self) -> u64 {
        self.index
    }

    /// Has a job write the batch, together with the state that follows it.
    pub(super) fn start(self, state: ReplicaState, cx: &mut Context<'_>) {
        assert_eq!(state.applied_index, self.index, "a batch is written with the state of its own entry");
        let engine = Arc::clone(cx.engine);
        cx.out.job(Priority::High, move || {
            let progress = mem::replace(&mut *self.progress.lock(), Progress::Taken);
            let mut prepared = match progress {
                Progress::Encoded(proposal) => prepare(&*engine, &proposal)?,
                Progress::Prepared(prepared) => prepared,
                Progress::Taken => unreachable!("a write is started once"),
            };
            let mut rest = WriteBatch::default();
            state.put(&mut rest)?;
            prepared.append(rest);
            engine.await_room();
            engine.write_prepared(prepared)?;
            Ok(Finished::Applied { range: state.descriptor.id })
        });
    }
}

fn prepare(engine: &dyn Engine, proposal: &[u8]) -> Result<Prepared> {
    let Body::Write(batch) = Proposal::decode(proposal)?.body else { unreachable!("its head is that of a write") };
    engine.prepare(batch)
}

/// The beginning of a [`Proposal`] whose body is a write. It is decoded without the batch.
#[derive(Deserialize)]
pub(super) struct WriteHead {
    pub(super) proposer: NodeId,
    pub(super) id: u64,
    pub(super) epoch: u64,
    _body: OnlyWrite,
}

/// The first variant of [`Body`].
#[derive(Deserialize)]
enum OnlyWrite {
    Write,
}

impl WriteHead {
    pub(super) fn of(entry: &Entry) -> Option<WriteHead> {
        postcard::from_bytes(Proposal::bytes_of(entry)).ok()
    }
}

/// Returns true if an entry is a write that begins with a sorted run.
pub(super) fn is_run(entry: &Entry) -> bool {
    let head = postcard::take_from_bytes::<WriteHead>(Proposal::bytes_of(entry));
    head.is_ok_and(|(_, batch)| WriteBatch::begins_with_run(batch))
}

#[cfg(test)]
mod tests {
    use base::RangeId;

    use super::*;
    use crate::engine::{ColumnFamily, PutRun, WriteOp, run::SortedRun};

    #[test]
    fn a_run_is_told_by_the_first_bytes_of_its_entry() {
        let (cf, key) = (ColumnFamily::Data, || Bytes::from("k"));
        let run = || WriteOp::PutRun(PutRun { cf, run: SortedRun::default(), key_suffix: key(), value_prefix: key() });
        let write = |ops| Body::Write(WriteBatch { ops });
        for (body, expected) in [
            (write(vec![run()]), true),
            (write(vec![run(); 200]), true),
            (write(vec![WriteOp::Put { cf, key: key(), value: key() }, run()]), false),
            (write(vec![WriteOp::Delete { cf, key: key() }]), false),
            (write(vec![WriteOp::DeleteRange { cf, start: key(), end: key() }]), false),
            (write(Vec::new()), false),
            (Body::Split { key: Bytes::from_static(&[3]), child: RangeId(3) }, false),
        ] {
            let proposal = Proposal { proposer: NodeId(1), id: 1 << 40, epoch: 3, body };
            let entry = Entry { data: proposal.encode().unwrap().into(), ..Entry::default() };
            assert_eq!(is_run(&entry), expected, "{proposal:?}");
        }
    }
}
