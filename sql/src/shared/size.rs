//! How much room relations take (`pg_table_size` and its kin).

use std::sync::Arc;

use base::{Span, TableId};
use txn::{RangeStatus, ScanRequest, Txn};

use super::sequence::StatementSequences;
use crate::{
    catalog::{Relation, databases::no_database},
    encode,
    error::Result,
    plan::size::Size,
    types::Value,
};

/// What one statement has asked the cluster about its ranges.
pub type Ranges = futures::lock::Mutex<Option<Arc<Vec<RangeStatus>>>>;

impl StatementSequences {
    /// The bytes that something takes. Where whole ranges belong to it, they are known and include old versions; of a range that it
    /// shares with others its rows are read and counted.
    pub(crate) async fn measure(&self, size: Size, args: &[Value], txn: &mut Txn) -> Result<Value> {
        // A relation has no forks but the one of its rows.
        if matches!(args, [Value::Oid(_), Value::Text(fork)] if &**fork != "main") {
            return Ok(bytes(0));
        }
        let ranges = self.ranges().await?;
        let snapshot = &self.catalog.snapshot;
        let spans: Vec<Span> = if size == Size::Database {
            let database = match args.first() {
                Some(Value::Text(name)) => Some(snapshot.databases.named(name).ok_or_else(|| no_database(name))?),
                Some(Value::Oid(oid)) => snapshot.databases.get(*oid),
                _ => None,
            };
            let Some(seen) = database.and_then(|database| snapshot.seen_from(database.oid)) else {
                return Ok(Value::Null);
            };
            let known: u64 = ranges.iter().map(|range| range.size_bytes).sum();
            let is_all = snapshot.relations_everywhere().count() == seen.relations().count();
            if known > 0 && is_all && seen.relations().next().is_some() {
                return Ok(bytes(known));
            }
            // There are others, or nothing of it is on disk yet.
            seen.relations().flat_map(|relation| spans_of(relation, size)).collect()
        } else {
            let Some(Value::Oid(oid)) = args.first() else { return Ok(Value::Null) };
            if let Some(relation) = snapshot.get(TableId(*oid)) {
                spans_of(relation, size)
            } else if let Some((relation, index)) = snapshot.index_by_oid(*oid) {
                vec![encode::index_span(relation.id, index.id)]
            } else if crate::catalog::system::relation_by_id(TableId(*oid)).is_some() {
                Vec::new()
            } else {
                return Ok(Value::Null);
            }
        };
        let mut total = 0;
        for span in spans {
            for range in ranges.iter() {
                let Some(shared) = range.descriptor.span.intersect(&span) else { continue };
                let is_known = shared == range.descriptor.span && range.size_bytes > 0;
                total += if is_known { range.size_bytes } else { rows_bytes(shared, txn).await? };
            }
        }
        Ok(bytes(total))
    }

    async fn ranges(&self) -> Result<Arc<Vec<RangeStatus>>> {
        let mut known = self.sizes.lock().await;
        if let Some(known) = &*known {
            return Ok(Arc::clone(known));
        }
        let client = &self.cache.client;
        let deadline = client.runtime.now() + client.options.operation_timeout;
        let ranges = Arc::new(client.cluster.ranges(deadline).await.map_err(txn::Error::from)?);
        *known = Some(Arc::clone(&ranges));
        Ok(ranges)
    }
}

/// The key spaces that count; the first one has the rows themselves.
fn spans_of(relation: &Relation, size: Size) -> Vec<Span> {
    let indexes = relation.table().map_or(&[][..], |table| &table.indexes[..]);
    let wanted = indexes.iter().enumerate().filter(|(position, _)| match size {
        Size::Relation | Size::Table => *position == 0,
        Size::Indexes => *position > 0,
        Size::Total | Size::Database => true,
    });
    wanted.map(|(_, index)| encode::index_span(relation.id, index.id)).collect()
}

fn bytes(count: u64) -> Value {
    Value::Int8(i64::try_from(count).unwrap_or(i64::MAX))
}

async fn rows_bytes(span: Span, txn: &mut Txn) -> Result<u64> {
    let mut bytes = 0;
    let mut rest = Some(span);
    while let Some(span) = rest {
        txn.read_in_passing(true);
        let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await;
        txn.read_in_passing(false);
        let page = page?;
        bytes += page.rows.data_bytes() as u64;
        rest = page.resume;
    }
    Ok(bytes)
}
