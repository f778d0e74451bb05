//! `locus.checks`: what came of the last comparison of each range's copies.

use txn::Finding;

use super::{Output, SystemViews, array, int8, observe::instant, text};
use crate::{error::Result, types::DataType};

pub(super) async fn locus_checks(views: &SystemViews, output: &mut Output<'_>) -> Result<()> {
    let client = &views.database.client;
    let deadline = client.runtime.now() + client.options.operation_timeout;
    for report in client.cluster.checks(deadline).await.map_err(txn::Error::from)? {
        let count = |value: u64| int8(value as i64);
        let nodes = |finding| array(DataType::INT8, report.nodes(finding).map(|node| count(node.0)).collect());
        output.row([
            ("range_id", count(report.id.range.0)),
            ("outcome", text(report.outcome.name())),
            ("started_at", instant(Some(report.started_ms as i64 * 1000))),
            ("duration_ms", count(report.duration_ms)),
            ("applied_index", count(report.id.index)),
            ("size_bytes", count(report.size_bytes)),
            ("agreeing", nodes(Finding::Agrees)),
            ("differing", nodes(Finding::Differs)),
            ("unreadable", nodes(Finding::Unreadable)),
            ("silent", nodes(Finding::Silent)),
        ]);
    }
    Ok(())
}
