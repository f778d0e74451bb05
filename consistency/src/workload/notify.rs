//! LISTEN and NOTIFY. Each transaction draws the next number under a row lock and announces it, so the numbers are in the order of
//! commits. A listener must hear them without a gap, a repetition or a swap, from the first that was committed after it began.

use std::time::Duration;

use base::{BoxFuture, Rng};
use parking_lot::Mutex;

use super::{
    Client, Failed, Isolation,
    client::Result,
    scenario::{Last, Recorder, Scenario},
    set::Elements,
};
use crate::{
    check::{
        Anomaly, Kind, Level,
        set::{self, Step},
    },
    history::History,
};

const NEWEST: &str = "SELECT n FROM announced";
const ALL: &str = "SELECT value FROM announcements";
/// A listener asks so often, with such pauses.
const POLLS: usize = 12;
const POLL_EVERY: Duration = Duration::from_millis(40);

#[derive(Default)]
pub struct Notify {
    elements: Elements,
    misheard: Mutex<Vec<Anomaly>>,
}

impl Notify {
    async fn announce(client: &mut Client, value: i64) -> Result<()> {
        let mut block = client.begin().await?;
        block.query("UPDATE announced SET n = n + 1").await?;
        block.query("SELECT pg_notify('numbers', n::text) FROM announced").await?;
        block.query(&format!("INSERT INTO announcements VALUES ({value})")).await?;
        if block.rng().chance(1, 8) {
            block.rollback().await?;
            return Err(Failed::declined("nobody may hear of it"));
        }
        block.commit().await
    }

    async fn listen(&self, client: &mut Client) -> Result<Vec<i64>> {
        client.disconnect();
        // No transaction begins: this keeps to one connection.
        let mut session = client.begin_with("LISTEN numbers").await?;
        let first = session.query(NEWEST).await?;
        let (before, mut heard) = (first.number().unwrap_or(0), first.notifications);
        for _ in 0..POLLS {
            session.sleep(POLL_EVERY).await;
            heard.extend(session.query("SELECT 1").await?.notifications);
        }
        let committed = session.query(ALL).await?.numbers();
        client.disconnect();
        let heard: Vec<i64> = heard.iter().map(|payload| payload.parse().unwrap_or(-1)).collect();
        if !is_in_order(&heard, before, committed.len() as i64) {
            let text = format!("a listener since {before} heard {heard:?}, with {} committed", committed.len());
            self.misheard.lock().push(Anomaly::new(Kind::Divergence, text));
        }
        Ok(committed)
    }
}

/// Returns true if the numbers follow each other, begin no later than right after `before`, and were all committed.
fn is_in_order(heard: &[i64], before: i64, newest: i64) -> bool {
    heard.windows(2).all(|pair| pair[0] + 1 == pair[1])
        && heard.first().is_none_or(|first| *first <= before + 1)
        && heard.last().is_none_or(|last| *last <= newest)
}

impl Scenario for Notify {
    type Step = Step;

    fn setup(&self, _is_locus: bool) -> Vec<String> {
        vec![
            "CREATE TABLE announced (n int8)".into(),
            "INSERT INTO announced VALUES (0)".into(),
            "CREATE TABLE announcements (value int8 PRIMARY KEY)".into(),
        ]
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        Some(format!("ALTER TABLE announcements SPLIT AT VALUES ({})", rng.below(200)))
    }

    fn draw(&self, client: &mut Client) -> Step {
        self.elements.draw(client)
    }

    fn run<'a>(&'a self, client: &'a mut Client, step: &'a Step) -> BoxFuture<'a, Result<Step>> {
        Box::pin(async move {
            let Step::Add { value } = *step else { return Ok(Step::Read { seen: Some(self.listen(client).await?) }) };
            Self::announce(client, value).await.map(|()| step.clone())
        })
    }

    fn last<'a>(&'a self, client: &'a mut Client, history: &'a Recorder<Step>) -> BoxFuture<'a, Last> {
        Box::pin(async move {
            let begin = client.now();
            let seen = Some(client.query_until_answered(ALL).await?.numbers());
            history.add(begin, client.now(), Step::Read { seen });
            Ok(std::mem::take(&mut *self.misheard.lock()))
        })
    }

    fn promise(&self, _: Isolation) -> Level {
        Level::StrictSerializable
    }

    fn pause(&self) -> Duration {
        Duration::from_millis(150)
    }

    fn check(&self, history: &History<Step>) -> Vec<Anomaly> {
        set::check(history)
    }
}

#[cfg(test)]
mod tests {
    use super::is_in_order;

    #[test]
    fn gaps_repetitions_swaps_and_rumours_are_found() {
        assert!(is_in_order(&[3, 4, 5], 3, 6));
        for heard in [&[4, 6][..], &[4, 4], &[4, 6, 5], &[5, 6], &[4, 5, 6, 7]] {
            assert!(!is_in_order(heard, 3, 6), "{heard:?}");
        }
    }
}
