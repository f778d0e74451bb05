//! What happens as time passes: ticks, heartbeats, map reports, automatic splits, moves, spreading of leaders, flushes and
//! truncation of the log.

use std::time::Duration;

use base::RangeId;

use crate::{
    error::Result,
    range::{SYSTEM_RANGE, admin, replica::Replica},
    store::{
        Store,
        asks::Purpose,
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
        self.tick_quiescence();
        let ranges = self.replicas.awake_ids();
        for range in &ranges {
            self.replicas.with(*range, &mut self.host, |replica, cx| replica.tick(cx))?;
        }
        self.introductions.tick(&mut self.replicas, &mut self.host)?;
        if due.early_campaigns {
            self.leaders.campaign_early(&ranges, &mut self.replicas, &mut self.host)?;
        }
        if self.host.is_stopping {
            self.host.out.may_stop =
                hand_over_all(&self.introductions, &self.peers, &mut self.replicas, &mut self.host)?;
        }
        self.asks.tick(&mut self.oracle, &mut self.replicas, &mut self.host);
        self.oracle.expire(&self.replicas, &mut self.host);
        if due.heartbeats {
            self.peers.send_heartbeats(&self.introductions, &self.replicas, &mut self.host);
            self.mover().end_moves();
        }
        self.tick_placement(&due);
        if due.second {
            self.oracle.report_map(&self.replicas, &mut self.host);
            self.asks.ask_to_close(&mut self.oracle, &mut self.replicas, &mut self.host);
            self.leaders.spread_leaders(
                &ranges,
                &self.introductions,
                &self.peers,
                &mut self.replicas,
                &mut self.host,
            )?;
            self.flushes.want_truncation(&self.replicas, &mut self.host);
            self.peers.recall_silent(&mut self.host);
            self.peers.look_around(&mut self.host);
            self.replicas.sample_heat(self.host.wall_ms);
        }
        if due.split_check {
            self.check_sizes(&ranges)?;
        }
        self.snapshots.tick(self.schedule.is_second(self.host.now), &self.replicas, &mut self.host);
        Ok(())
    }

    /// Runs placement on the leader of the system range: once a second, and more often while ranges move.
    fn tick_placement(&mut self, due: &Due) {
        if self.oracle.leads_until(&self.replicas, &self.host).is_none() {
            return;
        }
        if due.second || (due.heartbeats && self.are_ranges_moving) {
            self.are_ranges_moving = self.mover().order_moves();
        }
        if due.second {
            self.mover().review_nodes();
        }
    }

    fn check_sizes(&mut self, ranges: &[RangeId]) -> Result<()> {
        for range in ranges.iter().filter(|range| **range != SYSTEM_RANGE) {
            if self.asks.is_splitting(*range) {
                continue;
            }
            let Some(replica) = self.replicas.get(*range) else { continue };
            let serves = replica.serves_until(self.host.now, &self.host.options).is_some();
            let Some(span) = replica.descriptor().map(|descriptor| descriptor.span.clone()).filter(|_| serves) else {
                continue;
            };
            if admin::size_bytes(&*self.host.engine, &span)? <= self.host.options.split_bytes {
                continue;
            }
            if let Some(key) = admin::middle_key(&*self.host.engine, &span, replica.evaluator())? {
                let deadline = self.host.now + SPLIT_PATIENCE;
                let split = Purpose::Split { range: *range, key, target: Target::Nobody, deadline };
                self.asks.ask(split, &mut self.oracle, &mut self.replicas, &mut self.host);
            }
        }
        Ok(())
    }

    /// Wakes the followers of nodes that have gone silent, and puts idle ranges to sleep.
    fn tick_quiescence(&mut self) {
        let (me, now, timeout) = (self.host.options.node, self.host.now, self.host.options.election_timeout());
        let is_gone = |leader| leader != me && !self.peers.is_heard_within(leader, now, timeout);
        self.replicas.wake_led_by(is_gone, &mut self.host);
        let Some(sleep_after) = self.host.options.sleep_after else { return };
        let idle = self.replicas.idle(now, sleep_after);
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
            && !heirs(replica, &self.host).any(|heir| self.peers.is_live(heir, &self.host))
            && self.oracle.is_reported(replica, &self.replicas, &self.host)
    }
}
