//! The fault that merges ranges under traffic.

use std::time::Duration;

use base::{Rng, Runtime};
use storage::Cluster as _;

use super::cluster::Cluster;

const LENGTH: Duration = Duration::from_secs(3);
const PATIENCE: Duration = Duration::from_millis(500);

/// Takes borders away and draws them again, in the background, so that other faults meet the merges. In the end all are back, unless
/// those faults are in the way.
pub(super) fn storm(cluster: &mut Cluster, mut rng: Rng) {
    let (operator, clock) = (cluster.operator.clone(), cluster.clock.clone());
    cluster.world.executor.spawn(Box::pin(async move {
        let end = clock.now() + LENGTH;
        let ranges = operator.ranges(clock.now() + PATIENCE).await.unwrap_or_default();
        let borders: Vec<_> = ranges.into_iter().skip(2).map(|range| range.descriptor.span.start).collect();
        while let Some(key) = rng.pick(&borders).filter(|_| clock.now() < end) {
            let deadline = clock.now() + PATIENCE;
            if rng.chance(2, 3) {
                let _ = operator.unsplit(base::Span::point(key.clone()), deadline).await;
            } else {
                let _ = operator.split(key, deadline).await;
            }
            clock.sleep(Duration::from_millis(rng.between(10, 250))).await;
        }
        for key in borders {
            let _ = operator.split(&key, clock.now() + PATIENCE).await;
        }
    }));
}
