//! How many statements all gateways have run lately and how long they took, for `locus.statement_history`.
//!
//! A gateway counts in memory, and now and then adds its counts to records in the catalog's key space. These form one ring for each
//! [`Series`], in which a period takes the place of the oldest: so their number is fixed, however many gateways there are, and nothing has
//! to be deleted. A gateway without statements writes nothing. See `docs/decisions/2026-12-26-statement-history.md`.

mod histogram;

use std::{collections::BTreeMap, mem, time::Duration};

use bytes::Bytes;
use futures::lock::Mutex as AsyncMutex;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use txn::{LockMode, Txn, TxnClient, WaitPolicy};

pub(crate) use self::histogram::Histogram;
use crate::{catalog::store, error::Result};

/// The history at one resolution. Percentiles of short periods do not give those of long ones, so each is kept by itself.
#[derive(Clone, Copy)]
struct Series {
    period_seconds: u32,
    periods: u32,
}

/// An hour, six hours, a day.
const SERIES: [Series; 3] = [
    Series { period_seconds: 10, periods: 360 },
    Series { period_seconds: 60, periods: 360 },
    Series { period_seconds: 300, periods: 288 },
];
/// What gateways count in. All other periods are multiples of it.
const FINEST: Series = SERIES[0];

pub(crate) struct History {
    client: TxnClient,
    /// The newest counts; of at most `FINEST.periods` periods, as those below.
    fresh: Mutex<Periods>,
    /// The counts that are to be saved next. Whoever saves or reads holds the lock, so that a reader finds each of them once.
    unsaved: AsyncMutex<Periods>,
}

type Periods = BTreeMap<Period, Counts>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Period {
    pub seconds: u32,
    /// Since 1970; a multiple of `seconds`.
    pub start_seconds: u64,
}

/// Of the statements that have ended in a period.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub times: Histogram,
    /// Those of them whose error the client was told.
    pub errors: u64,
    /// Attempts that the client did not see.
    pub retries: u64,
}

impl History {
    pub fn new(client: TxnClient) -> History {
        History { client, fresh: Mutex::default(), unsaved: AsyncMutex::default() }
    }

    /// Counts a statement that ends now.
    pub fn record(&self, took: Duration, has_failed: bool, retries: u64) {
        let period = FINEST.period_at(self.now_seconds());
        let mut fresh = self.fresh.lock();
        let counts = fresh.entry(period).or_default();
        counts.times.record(took);
        counts.errors += u64::from(has_failed);
        counts.retries += retries;
        forget_oldest(&mut fresh);
    }

    /// Adds what was counted since the last call to the records. After an error it is kept for the next call, unless the commit may
    /// have happened: rather lost than counted twice.
    pub async fn save(&self) -> Result<()> {
        let mut unsaved = self.unsaved.lock().await;
        let additions = self.gather(&mut unsaved);
        if additions.is_empty() {
            return Ok(());
        }
        let mut txn = self.client.begin();
        if let Err(error) = add(&mut txn, additions).await {
            txn.rollback().await;
            return Err(error);
        }
        let taken = mem::take(&mut *unsaved);
        let committed = txn.commit().await;
        if committed.as_ref().is_err_and(|error| !matches!(error, txn::Error::Ambiguous(_))) {
            *unsaved = taken;
        }
        Ok(committed.map(drop)?)
    }

    /// Returns the periods in which there were statements: all of this gateway, and those that the others have saved.
    pub async fn read(&self) -> Result<BTreeMap<Period, Counts>> {
        let mut unsaved = self.unsaved.lock().await;
        // Not in the reader's transaction, which the next save would make fail.
        let mut txn = self.client.begin();
        let records = store::scan(&mut txn, store::history_span()).await;
        txn.rollback().await;
        let (mut all, now) = (self.gather(&mut unsaved), self.now_seconds());
        drop(unsaved);
        for (_, value) in records? {
            let (period, counts): (Period, Counts) = store::decode(&value)?;
            if SERIES.iter().any(|series| series.holds(period, now)) {
                all.entry(period).or_default().add(&counts);
            }
        }
        Ok(all)
    }

    /// Moves the fresh counts to the unsaved ones, and returns what these add to each series.
    fn gather(&self, unsaved: &mut Periods) -> Periods {
        let fresh = mem::take(&mut *self.fresh.lock());
        for (period, counts) in fresh {
            unsaved.entry(period).or_default().add(&counts);
        }
        forget_oldest(unsaved);
        let (mut additions, now) = (Periods::new(), self.now_seconds());
        for (fine, counts) in unsaved.iter() {
            for series in SERIES {
                let period = series.period_at(fine.start_seconds);
                if series.holds(period, now) {
                    additions.entry(period).or_default().add(counts);
                }
            }
        }
        additions
    }

    fn now_seconds(&self) -> u64 {
        u64::try_from(self.client.runtime.wall_micros() / 1_000_000).unwrap_or(0)
    }
}

async fn add(txn: &mut Txn, additions: Periods) -> Result<()> {
    let keys: Vec<Bytes> =
        additions.keys().filter_map(|period| SERIES.iter().find_map(|one| one.key(*period))).collect();
    let records = txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    for ((key, record), (period, mut counts)) in keys.into_iter().zip(records).zip(additions) {
        let stored = record.value.map(|value| store::decode::<(Period, Counts)>(&value)).transpose()?;
        if let Some((_, before)) = stored.filter(|(stored, _)| *stored == period) {
            counts.add(&before);
        }
        txn.put(key, store::encode(&(period, counts))?)?;
    }
    Ok(())
}

fn forget_oldest(periods: &mut Periods) {
    while periods.len() > FINEST.periods as usize {
        periods.pop_first();
    }
}

impl Series {
    fn period_at(self, seconds: u64) -> Period {
        Period { seconds: self.period_seconds, start_seconds: seconds - seconds % u64::from(self.period_seconds) }
    }

    /// Returns true for the periods of the ring as it is at `now_seconds`. Each has a place of its own.
    fn holds(self, period: Period, now_seconds: u64) -> bool {
        let age = now_seconds.checked_sub(period.start_seconds);
        period.seconds == self.period_seconds && age.is_some_and(|age| age < u64::from(period.seconds * self.periods))
    }

    /// Returns the place of a period; `None` if it is of another series.
    fn key(self, period: Period) -> Option<Bytes> {
        let place = period.start_seconds / u64::from(self.period_seconds) % u64::from(self.periods);
        (period.seconds == self.period_seconds).then(|| store::history_key(period.seconds, place as u32))
    }
}

impl Counts {
    fn add(&mut self, other: &Counts) {
        self.times.add(&other.times);
        self.errors += other.errors;
        self.retries += other.retries;
    }
}
