//! `locus.backups`: the continuous backups of the cluster.

use base::Timestamp;
use txn::Txn;

use super::{Output, SystemViews, flag, int8, observe::instant, text};
use crate::{
    error::Result,
    shared::continuous::{self, State},
    types::Value,
};

pub(super) async fn locus_backups(views: &SystemViews, output: &mut Output<'_>, txn: &mut Txn) -> Result<()> {
    // They are outside of transactions, and shown as they are now.
    let now = txn.look_at_fences().await?.timestamp;
    let moment = |at: Timestamp| instant(Some(at.millis() as i64 * 1000));
    for (location, backup) in continuous::list(&mut views.database.client.begin_at(now)).await? {
        let state = match backup.state {
            State::Ended => "ended",
            State::Failed => "failed",
            _ if backup.error.is_some() => "retrying",
            _ if backup.is_free(now) => "waiting",
            _ => "running",
        };
        let coverage = &backup.coverage;
        // The last millisecond of which it has all.
        let whole = Timestamp::from_millis(coverage.until.next().millis()).prev();
        let lag_seconds = now.millis().saturating_sub(coverage.until.millis()) as f64 / 1000.0;
        output.row([
            ("database", text(&*coverage.name)),
            ("location", text(location)),
            ("state", text(state)),
            ("gateway", backup.gateway(now).map_or(Value::Null, text)),
            ("restorable_from", moment(coverage.from)),
            ("restorable_until", moment(whole)),
            ("lag_seconds", if backup.state == State::Ended { Value::Null } else { Value::Float8(lag_seconds) }),
            ("every_seconds", Value::Float8(backup.every.as_secs_f64())),
            ("size_bytes", int8(coverage.size_bytes as i64)),
            ("is_encrypted", flag(coverage.is_encrypted)),
            ("error", backup.error.as_deref().map_or(Value::Null, text)),
        ]);
    }
    Ok(())
}
