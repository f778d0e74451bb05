//! `locus.placements`: the wishes of this database's tables and indexes, and how far the ranges follow them.

use txn::Locality;

use super::{Output, SystemViews, int4, int8, text};
use crate::{
    catalog::placement::{policies, wishes},
    error::Result,
    types::Value,
};

pub(super) async fn locus_placements(views: &SystemViews, output: &mut Output<'_>) -> Result<()> {
    let (catalog, client) = (&views.catalog.snapshot, &views.database.client);
    let wishing = catalog.relations().map(|relation| (relation, wishes(relation)));
    let wishing: Vec<_> = wishing.filter(|(_, wishes)| !wishes.is_empty()).collect();
    if wishing.is_empty() {
        return Ok(());
    }
    let deadline = client.runtime.now() + client.options.operation_timeout;
    let (ranges, nodes) = futures::join!(client.cluster.ranges(deadline), client.cluster.nodes(deadline));
    let (ranges, nodes) = (ranges.map_err(txn::Error::from)?, nodes.map_err(txn::Error::from)?);
    let policies = policies(catalog);
    for (relation, wishes) in wishing {
        for wish in wishes {
            let fulfilment = policies.fulfilment(&wish.span, &wish.policy, &ranges, &nodes);
            let locality = Some(&wish.policy.locality).filter(|locality| **locality != Locality::ANYWHERE);
            output.row([
                ("schema_name", text(relation.schema.as_str())),
                ("table_name", text(relation.name.as_str())),
                ("index_name", wish.index.map_or(Value::Null, text)),
                ("copies", int4(wish.policy.copies as i64)),
                ("locality", locality.map_or(Value::Null, |locality| text(locality.to_string()))),
                ("ranges", int8(fulfilment.ranges as i64)),
                ("ranges_placed", int8(fulfilment.ranges_placed as i64)),
                ("state", text(fulfilment.state())),
                ("reason", fulfilment.obstacle.map_or(Value::Null, text)),
            ]);
        }
    }
    Ok(())
}
