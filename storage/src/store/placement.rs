//! The placement of leaders: each range is brought to its preferred leader, by an early campaign or by a transfer.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, RangeId};

use crate::{
    error::Result,
    range::admin,
    store::{host::Host, introductions::Introductions, output::Target, peers::Peers, replicas::Replicas},
};

/// A leader stays at least so long, and its heir must have been alive as long.
const SPREAD_AFTER: Duration = Duration::from_secs(3);
/// After an attempt that did not end in a change.
const SPREAD_AGAIN: Duration = Duration::from_secs(10);
/// Early campaigns for one range.
const HURRY_MAX: u64 = 5;

#[derive(Default)]
pub(super) struct Placement {
    /// The earliest moment for the next transfer of a range.
    spread_after: BTreeMap<RangeId, Monotonic>,
    /// How often this node has campaigned for a range without having waited for an election timeout.
    hurried: BTreeMap<RangeId, u64>,
}

impl Placement {
    /// After a start nobody leads: the preferred leader of a range need not wait for an election timeout. A few attempts,
    /// since the others may have started a little later and keep quiet.
    pub(super) fn campaign_early(
        &mut self,
        ranges: &[RangeId],
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let (now, node) = (host.now, host.options.node);
        for range in ranges {
            let Some(replica) = replicas.get(*range) else { continue };
            let preferred = replica.descriptor().and_then(admin::preferred_leader) == Some(node);
            let attempts = self.hurried.entry(*range).or_default();
            if preferred && replica.is_leaderless(now) && *attempts < HURRY_MAX {
                *attempts += 1;
                replicas.with(*range, host, |replica, cx| replica.campaign(cx))?;
            }
        }
        Ok(())
    }

    /// Hands ranges to their preferred leaders, when those are alive and have everything.
    pub(super) fn spread_leaders(
        &mut self,
        ranges: &[RangeId],
        introductions: &Introductions,
        peers: &Peers,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        if !host.options.spread_leaders {
            return Ok(());
        }
        let now = host.now;
        for range in ranges {
            let heir = replicas.get(*range).and_then(|replica| {
                let serves = replica.serves_until(host.now, &host.options).is_some();
                let settled = replica.leading_since().is_some_and(|since| now.since(since) >= SPREAD_AFTER);
                let heir = replica.descriptor().and_then(admin::preferred_leader)?;
                let ready = heir != host.options.node
                    && introductions.votes(heir)
                    && peers.is_stable(heir, SPREAD_AFTER, host)
                    && replica.is_caught_up(heir);
                (serves && settled && ready).then_some(heir)
            });
            let waits = self.spread_after.get(range).is_some_and(|after| now < *after);
            if let Some(heir) = heir.filter(|_| !waits) {
                self.spread_after.insert(*range, now + SPREAD_AGAIN);
                replicas.with(*range, host, |replica, cx| {
                    replica.transfer_leader(heir, Target::Nobody, cx);
                    Ok(())
                })?;
            }
        }
        Ok(())
    }
}
