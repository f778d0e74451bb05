//! Views for those who operate the cluster: its members, the replicas that move, and the history of its statements.

use std::{collections::BTreeMap, time::Duration};

use base::NodeId;

use super::{
    Output, SystemViews, flag, int4,
    observe::{count, float8, instant, or_null},
    text,
};
use crate::error::Result;

pub(super) async fn members(views: &SystemViews, output: &mut Output<'_>) -> Result<()> {
    let client = &views.database.client;
    let deadline = client.runtime.now() + client.options.operation_timeout;
    let members = client.cluster.members(None, deadline).await.map_err(txn::Error::from)?;
    let (nodes, ranges) = futures::try_join!(views.node_statuses(), views.range_statuses())?;
    // By the leaders' word, which is also to be had of a dead node.
    let mut held: BTreeMap<NodeId, (u64, u64)> = BTreeMap::new();
    for range in &ranges {
        for node in range.descriptor.holders() {
            let (replicas, leaders) = held.entry(node).or_default();
            *replicas += 1;
            *leaders += u64::from(range.leader == Some(node));
        }
    }
    for (id, member) in &members.nodes {
        let live = nodes.iter().find(|node| node.id == *id && node.live && members.contains(*id));
        let (replicas, leaders) = held.get(id).copied().unwrap_or_default();
        output.row([
            ("node_id", count(id.0)),
            ("address", text(member.address.as_str())),
            ("state", text(member.state.name())),
            ("is_live", flag(live.is_some())),
            ("replicas", count(replicas)),
            ("leaders", count(leaders)),
            ("locality", or_null(live, |node| text(node.locality.to_string()))),
        ]);
    }
    Ok(())
}

pub(super) async fn moves(views: &SystemViews, output: &mut Output<'_>) -> Result<()> {
    for range in views.range_statuses().await? {
        let Some(learner) = range.descriptor.learner else { continue };
        let (node, direction) = (learner.node(), if learner.joining().is_some() { "joining" } else { "leaving" });
        let (table, index) = views.names_at(&range.descriptor.span.start);
        let follower = range.followers.iter().find(|follower| follower.node == node);
        let behind = follower.map(|follower| range.applied_index.saturating_sub(follower.matched_index));
        output.row([
            ("range_id", count(range.descriptor.id.0)),
            ("table_name", or_null(table, text)),
            ("index_name", or_null(index, text)),
            ("node_id", count(node.0)),
            ("direction", text(direction)),
            ("leader", or_null(range.leader, |leader| count(leader.0))),
            ("size_bytes", or_null(range.leader, |_| count(range.size_bytes))),
            ("entries_behind", or_null(behind, count)),
        ]);
    }
    Ok(())
}

pub(super) async fn statement_history(views: &SystemViews, output: &mut Output<'_>) -> Result<()> {
    let millis = |time: Duration| float8(time.as_micros() as f64 / 1000.0);
    for (period, counts) in views.database.history.read().await? {
        output.row([
            ("period_start", instant(Some(period.start_seconds as i64 * 1_000_000))),
            ("period_seconds", int4(period.seconds.into())),
            ("statements", count(counts.times.count())),
            ("errors", count(counts.errors)),
            ("retries", count(counts.retries)),
            ("p50_ms", millis(counts.times.percentile(50))),
            ("p95_ms", millis(counts.times.percentile(95))),
            ("p99_ms", millis(counts.times.percentile(99))),
            ("max_ms", millis(counts.times.max())),
        ]);
    }
    Ok(())
}
