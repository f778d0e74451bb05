//! The resources that a session holds across transactions.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;

use super::{bound::BoundPortals, cursor::NamedCursor, suspended::Suspended, temporary::Temporary};
use crate::{
    exec::DiskQuota,
    shared::{Database, activity::Activity, advisory::AdvisoryLocks, sequence::SequenceMemory, slots::Slots},
};

pub(super) struct Resources {
    /// The values of `currval` and `lastval`.
    pub sequences: Arc<Mutex<SequenceMemory>>,
    pub locks: Arc<AdvisoryLocks>,
    pub slots: Arc<Slots>,
    /// The temporary schema, once something was made there.
    pub temporary: Option<Temporary>,
    /// Cursors WITH HOLD whose transaction has committed.
    pub held: BTreeMap<String, NamedCursor>,
    pub portals: BoundPortals,
    /// Portals that have brought some of their rows.
    pub suspended: Vec<Weak<Suspended>>,
    /// Temporary files.
    pub disk: DiskQuota,
}

impl Resources {
    pub(super) fn new(database: &Arc<Database>, activity: &Arc<Activity>) -> Resources {
        Resources {
            sequences: Arc::default(),
            locks: Arc::new(AdvisoryLocks::new(database.client.clone(), Arc::clone(activity))),
            slots: Arc::new(Slots::new(database, activity)),
            temporary: None,
            held: BTreeMap::new(),
            portals: BoundPortals::default(),
            suspended: Vec::new(),
            disk: DiskQuota::within(&database.temp_files),
        }
    }
}
