//! What happens as time passes: ticks, heartbeats, map reports, automatic splits, merges, moves, spreading of leaders, flushes and
//! truncation of the log.

use std::time::Duration;

use base::{NodeId, RangeId};
use bytes::Bytes;

use crate::{
    error::Result,
    range::{SYSTEM_RANGE, admin, load::Hot, replica::Replica},
    store::{
        Store,
        asks::Purpose,
        failover,
        leaders::{hand_over_all, heirs},
        output::Target,
        schedule::Due,
    },
};

/// How long an automatic split may take.
const SPLIT_PATIENCE: Duration = Duration::from_secs(10);

impl Store {
    pub(super) fn tick(&mut self) -> Result<()> {
        let Some(due) = self.schedule.tick(self.host.now, &self.host.options) else { return Ok(()) };
        self.peers.tick();
        self.health.tick(&self.peers, &mut self.host);
        self.tick_quiescence();
        let ranges = self.replicas.awake_ids();
        for range in &ranges {
            failover::watch(*range, &self.peers, &mut self.replicas, &mut self.host)?;
            self.replicas.with(*range, &mut self.host, |replica, cx| replica.tick(cx))?;
        }
        self.introductions.tick(&mut self.replicas, &mut self.host)?;
        if due.early_campaigns && !self.host.is_sick {
            self.leaders.campaign_early(&ranges, &mut self.replicas, &mut self.host)?;
        }
        if self.host.is_stopping || self.host.is_sick {
            let is_done = hand_over_all(&self.introductions, &self.peers, &mut self.replicas, &mut self.host)?;
            self.host.out.may_stop = is_done && self.host.is_stopping;
        }
        self.asks.tick(&mut self.oracle, &mut self.replicas, &mut self.host);
        self.oracle.expire(&self.replicas, &mut self.host);
        if due.heartbeats {
            self.peers.send_heartbeats(&self.introductions, &self.replicas, &mut self.host);
            self.mover().end_moves();
            self.merger().tick()?;
            self.mover().identify_cluster();
            self.upgrades.report(&self.introductions, &self.replicas, &mut self.host);
            self.upgrades.raise(&self.oracle, &mut self.replicas, &mut self.host);
        }
        self.tick_placement(&due);
        self.checker().tick(due.second);
        if due.second {
            self.oracle.report_map(&self.replicas, &mut self.host);
            self.asks.ask_to_close(&mut self.oracle, &mut self.replicas, &mut self.host);
            self.leaders.spread_leaders(
                (&ranges, &self.demand),
                &self.introductions,
                &self.peers,
                &mut self.replicas,
                &mut self.host,
            )?;
            self.flushes.want_truncation(&self.replicas, &mut self.host);
            self.demand.report(&self.replicas, &mut self.host)?;
            self.peers.recall_silent(&mut self.host);
            self.peers.look_around(&mut self.host);
            self.replicas.sample_heat(self.host.wall_ms);
            self.merger().search()?;
        }
        if due.split_check {
            self.check_splits(&ranges)?;
        }
        self.snapshots.tick(self.schedule.is_second(self.host.now), &self.replicas, &mut self.host);
        Ok(())
    }

    /// Runs placement on the leader of the system range: once a second, and more often while ranges move.
    fn tick_placement(&mut self, due: &Due) {
        if self.oracle.leads_until(&self.replicas, &self.host).is_none() {
            return;
        }
        if due.second || (due.heartbeats && self.survey.is_busy()) {
            self.mover().give_orders();
        }
        if due.second {
            self.mover().review_nodes();
        }
    }

    /// Splits a range that is led here at a border of the policies. One that has slept follows the next copy of the order.
    pub(super) fn split_as_ordered(&mut self, range: RangeId, key: Bytes) -> Result<()> {
        if !self.replicas.get(range).is_some_and(Replica::is_leader) || self.asks.is_splitting(range) {
            return Ok(());
        }
        self.replicas.wake(range, &mut self.host);
        self.split(Target::Nobody, range, key, self.host.now + SPLIT_PATIENCE)
    }

    /// Splits the ranges that are too large, or hot in a way that a split helps.
    fn check_splits(&mut self, ranges: &[RangeId]) -> Result<()> {
        for range in ranges.iter().filter(|range| **range != SYSTEM_RANGE) {
            let (now, split_load) = (self.host.now, self.host.options.split_load);
            let hot = split_load.and_then(|load| self.replicas.change(*range)?.review_load(now, load));
            if self.asks.is_splitting(*range) {
                continue;
            }
            let Some(replica) = self.replicas.get(*range) else { continue };
            let serves = replica.serves_until(self.host.now, &self.host.options).is_some();
            let Some(span) = replica.descriptor().map(|descriptor| descriptor.span.clone()).filter(|_| serves) else {
                continue;
            };
            let (engine, evaluator) = (&*self.host.engine, replica.evaluator());
            // Both halves would be led from here, and commits that touch both would do twice the work.
            let is_at_home = self.demand.home(*range) == Some(self.host.options.node);
            let key = match hot {
                Some(Hot::Spread(key)) if !is_at_home => admin::stored_key(engine, &span, &key, evaluator)?,
                _ if admin::size_bytes(engine, &span)? <= self.host.options.split_bytes => None,
                _ => admin::middle_key(engine, &span, evaluator)?,
            };
            if let Some(key) = key.and_then(|key| admin::border_near(&key, &span)) {
                let deadline = self.host.now + SPLIT_PATIENCE;
                let split = Purpose::Split { range: *range, key, target: Target::Nobody, deadline };
                self.asks.ask(split, &mut self.oracle, &mut self.replicas, &mut self.host);
            }
        }
        Ok(())
    }

    /// Wakes the followers of nodes that have gone silent, and puts idle ranges to sleep.
    fn tick_quiescence(&mut self) {
        let is_gone = |leader: &NodeId| self.peers.is_absent(*leader, &self.host);
        let gone: Vec<NodeId> = self.replicas.sleeping_leaders().filter(is_gone).collect();
        self.replicas.wake_led_by(|leader| gone.contains(&leader), &mut self.host);
        let Some(sleep_after) = self.host.options.sleep_after else { return };
        let idle = self.replicas.idle(self.host.now, sleep_after);
        let tired: Vec<RangeId> = idle.filter(|replica| self.may_sleep(replica)).map(Replica::id).collect();
        for range in tired {
            self.replicas.put_to_sleep(range, &mut self.host);
        }
    }

    /// Returns true for a leader for which housekeeping has nothing left to do.
    fn may_sleep(&self, replica: &Replica) -> bool {
        let Some(descriptor) = replica.descriptor() else { return false };
        replica.id() != SYSTEM_RANGE
            && !self.host.is_stopping
            && replica.serves_until(self.host.now, &self.host.options).is_some()
            && replica.is_at_rest()
            && descriptor.learner.is_none()
            && descriptor.replicas.iter().all(|node| self.introductions.votes(*node))
            && !heirs(replica, &self.demand, &self.host).any(|heir| self.peers.may_lead(heir, &self.host))
            && self.oracle.is_reported(replica, &self.replicas, &self.host)
    }
}
