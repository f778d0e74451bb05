//! What a newcomer has heard of each range, and how it comes to terms with each (see [`crate::range::amnesia`]).
//!
//! Its disk may have lost tombstones as well as votes. So a range that it no longer holds is settled only by a new tombstone.

use std::collections::BTreeMap;

use base::RangeId;

use crate::{
    error::Result,
    incarnation::Floor,
    range::replica::Replica,
    store::{host::Host, replicas::Replicas},
};

pub(super) struct Floors(BTreeMap<RangeId, Floor>);

impl Floors {
    /// Combines the reports of all other nodes, and moves the replicas here up to their terms.
    pub(super) fn learn<'a>(
        reports: impl Iterator<Item = &'a (RangeId, Floor)>,
        replicas: &mut Replicas,
        host: &Host,
    ) -> Floors {
        let mut floors = Floors(BTreeMap::new());
        for (range, floor) in reports {
            floors.0.insert(*range, floors.of(*range).max(*floor));
        }
        for replica in replicas.change_all() {
            replica.set_floor(floors.of(replica.id()).term, &host.options);
        }
        floors
    }

    pub(super) fn of(&self, range: RangeId) -> Floor {
        self.0.get(&range).copied().unwrap_or_default()
    }

    /// Returns true if every range is up to date here or has a tombstone. Each other range gets a replica, if it has none: a leader
    /// will fill it, or it will be removed like any that has missed its removal.
    pub(super) fn settle(&self, replicas: &mut Replicas, host: &mut Host) -> Result<bool> {
        let mut is_settled = replicas.iter().all(Replica::remembers_promises);
        for (range, floor) in &self.0 {
            if replicas.get(*range).is_some_and(Replica::remembers_promises)
                || replicas.is_buried_since(*range, floor.epoch)
            {
                continue;
            }
            is_settled = false;
            if !replicas.contains(*range) {
                replicas.create_late(*range, None, Some(floor.term), host)?;
            }
            if floor.is_stranger {
                replicas.with(*range, host, |replica, cx| replica.note_removal(floor.epoch, cx))?;
            }
        }
        Ok(is_settled)
    }
}
