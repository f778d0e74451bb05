//! A rolling upgrade. The next release is this binary, told by `--speak-versions` that it speaks one version more: the restarts, the
//! greetings, the two steps and the data directories are real, but no format differs.

use std::time::Duration;

use anyhow::{Context, Result};
use base::{BoxFuture, Rng};
use storage::{Version, Versions};
use tokio::time::Instant;

use super::Nemesis;
use crate::real::{
    cluster::Cluster,
    operator::{complete, look_again},
    places::Member,
};

/// How long a process may take to answer again before the tour goes on all the same: another nemesis may be in the way.
const READY_PATIENCE: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct RollingUpgrade {
    /// The version that the cluster has yet to reach.
    target: Option<Version>,
}

impl RollingUpgrade {
    /// Restarts what runs with the previous release, nodes that join meanwhile too, until the cluster is at the new version.
    async fn roll(&mut self, cluster: &Cluster) -> Result<()> {
        while let Some(target) = self.target {
            for member in cluster.members() {
                if cluster.process(member)?.lock().await.is_stale() {
                    cluster.restart(member).await?;
                    await_return(cluster, member).await?;
                }
            }
            let members = cluster.operator()?.members(None).await;
            self.target.take_if(|_| members.is_some_and(|members| members.cluster_version.active == target));
            look_again().await;
        }
        Ok(())
    }
}

impl Nemesis for RollingUpgrade {
    fn begin<'a>(&'a mut self, cluster: &'a Cluster, _rng: &'a mut Rng) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            let oldest = loop {
                match cluster.operator()?.members(None).await {
                    Some(members) => break members.cluster_version.active,
                    None => look_again().await,
                }
            };
            let next = Versions { oldest, newest: Version(oldest.0 + 1) };
            for member in cluster.places.members() {
                cluster.process(member)?.lock().await.set_variable("LOCUS_SPEAK_VERSIONS", &next.to_string());
            }
            self.target = Some(next.newest);
            self.roll(cluster).await?;
            Ok(format!("every process was restarted, and the cluster went from version {oldest} to {}", next.newest))
        })
    }

    fn end<'a>(&'a mut self, cluster: &'a Cluster) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { complete(self.roll(cluster)).await.context("the version was not raised") })
    }

    fn lasts(&self, _rng: &mut Rng) -> Duration {
        Duration::ZERO
    }
}

/// Waits, within reason, until a process that was restarted answers.
async fn await_return(cluster: &Cluster, member: Member) -> Result<()> {
    let until = Instant::now() + READY_PATIENCE;
    match member.node_id() {
        Some(node) => {
            while !cluster.operator()?.reaches(node).await && Instant::now() < until {
                look_again().await;
            }
        }
        None => drop(cluster.wait_until_ready(READY_PATIENCE).await),
    }
    Ok(())
}
