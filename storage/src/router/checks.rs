//! Checks from outside: one is begun and then watched, so that no request has to wait for as long as a range is read.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, RangeId};

use super::{Inner, VIEW_TIMEOUT, chase::Backoff, unavailable, unexpected};
use crate::{
    check::{CheckOutcome, CheckReport},
    error::{Error, Result},
    message::{RequestBody, ResponseBody},
};

/// How often a check is begun whose leader goes away.
const ATTEMPTS_MAX: usize = 3;

impl Inner {
    pub(super) async fn check(&self, range: RangeId, patience: Duration) -> Result<CheckReport> {
        for _ in 0..ATTEMPTS_MAX {
            let begun = match self.ask_any(range, RequestBody::Check { range }, self.runtime.now() + patience).await? {
                ResponseBody::Checks(mut reports) if reports.len() == 1 => reports.remove(0),
                ResponseBody::RangeChanged(_) => return Err(Error::Refused(format!("there is no range {}", range.0))),
                other => return Err(unexpected(&other)),
            };
            if let Some(report) = self.watch(&begun).await {
                return Ok(report);
            }
        }
        Err(unavailable("the leaders of the range went away while it was checked"))
    }

    /// Returns the report of this check or of a later one; `None` if its leader is gone or has forgotten it. The leader ends every check.
    async fn watch(&self, begun: &CheckReport) -> Option<CheckReport> {
        let mut backoff = Backoff::default();
        loop {
            self.runtime.sleep(backoff.next(&*self.runtime)).await;
            let body = RequestBody::Checks { range: Some(begun.id.range) };
            let call = self.client.call(begun.leader, body, VIEW_TIMEOUT);
            let answer = base::runtime::timeout_at(&*self.runtime, self.runtime.now() + VIEW_TIMEOUT, call).await?;
            let Ok(ResponseBody::Checks(reports)) = answer else { return None };
            let report = reports.into_iter().filter(|report| report.id >= begun.id).min_by_key(|report| report.id)?;
            if report.outcome != CheckOutcome::Running {
                return Some(report);
            }
        }
    }

    pub(super) async fn checks(&self, deadline: Monotonic) -> Result<Vec<CheckReport>> {
        let mut reports = Vec::new();
        for (_, answer) in self.ask_all(RequestBody::Checks { range: None }, deadline).await {
            if let Some(ResponseBody::Checks(of_node)) = answer {
                reports.extend(of_node.into_iter().filter(|report| report.outcome != CheckOutcome::Running));
            }
        }
        reports.sort_by_key(|report| report.id);
        let latest: BTreeMap<RangeId, CheckReport> =
            reports.into_iter().map(|report| (report.id.range, report)).collect();
        Ok(latest.into_values().collect())
    }
}
