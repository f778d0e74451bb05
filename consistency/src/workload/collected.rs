//! What is cleared away must be missed by nobody. Elements are added to two tables at once, and one of these is emptied again and
//! again; where old versions and dropped key spaces go after moments rather than hours (the simulator sees to that), all that was
//! acknowledged stays in the other table, and a snapshot shows later what it showed before, or says that it is too old.
//!
//! Readers settle the intents that dead gateways leave among the elements. So *witnesses* are written with the table that is emptied
//! too, and read only in the end: their intents stay until the collector has cleared away what they were committed with.

use std::time::Duration;

use base::{BoxFuture, Rng};
use parking_lot::Mutex;

use super::{
    Client, Isolation,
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

/// The longest time between two looks at one snapshot.
const LOOK_AGAIN_MS: u64 = 3000;
const ALL: &str = "SELECT value FROM elements";

#[derive(Default)]
pub struct Collected {
    elements: Elements,
    /// The witnesses that were acknowledged.
    witnesses: Mutex<Vec<i64>>,
}

impl Collected {
    /// The element, its companion, and a newer version of an older element, in several ranges.
    async fn add(client: &mut Client, value: i64) -> Result<()> {
        let id = Elements::id(value);
        let older = Elements::id(client.rng.between(1, value as u64) as i64);
        let mut block = client.begin().await?;
        block.query(&format!("INSERT INTO elements (id, value) VALUES ({id}, {value})")).await?;
        block.query(&format!("INSERT INTO companions VALUES ({id})")).await?;
        block.query(&format!("UPDATE elements SET touched = touched + 1 WHERE id = {older}")).await?;
        block.commit().await
    }

    /// A witness and its companion. That comes first, in time and by its key, and so keeps the fate of both.
    async fn witness(&self, client: &mut Client, value: i64) -> Result<()> {
        let mut block = client.begin().await?;
        block.query(&format!("INSERT INTO companions VALUES (-{value})")).await?;
        block.query(&format!("INSERT INTO witnesses VALUES ({value})")).await?;
        block.commit().await?;
        self.witnesses.lock().push(value);
        Ok(())
    }

    async fn lost_witnesses(&self, client: &mut Client) -> Last {
        let mut found = client.query_until_answered("SELECT value FROM witnesses").await?.numbers();
        found.sort_unstable();
        let acknowledged = self.witnesses.lock();
        let lost = acknowledged.iter().filter(|value| found.binary_search(value).is_err());
        Ok(lost.map(|value| Anomaly::new(Kind::LostWrite, format!("witness {value} is not there"))).collect())
    }

    /// Two looks at one snapshot, which must agree.
    async fn look_twice(client: &mut Client) -> Result<Vec<i64>> {
        let pause = Duration::from_millis(client.rng.below(LOOK_AGAIN_MS));
        let mut block = client.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
        let first = block.query(ALL).await?.numbers();
        block.sleep(pause).await;
        let second = block.query(ALL).await?.numbers();
        block.commit().await?;
        Ok(Elements::agreed(first, second))
    }
}

impl Scenario for Collected {
    type Step = Step;

    fn setup(&self, is_locus: bool) -> Vec<String> {
        let columns = "id int8 PRIMARY KEY, value int8 NOT NULL, touched int8 NOT NULL DEFAULT 0";
        let mut statements = vec![
            format!("CREATE TABLE elements ({columns})"),
            "CREATE TABLE companions (id int8 PRIMARY KEY)".into(),
            "CREATE TABLE witnesses (value int8 PRIMARY KEY)".into(),
        ];
        if is_locus {
            statements.extend([Elements::quarter(), "ALTER TABLE witnesses SPLIT AT VALUES (0)".into()]);
        }
        statements
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        Some(Elements::split(rng))
    }

    fn draw(&self, client: &mut Client) -> Step {
        self.elements.draw(client)
    }

    fn run<'a>(&'a self, client: &'a mut Client, step: &'a Step) -> BoxFuture<'a, Result<Step>> {
        Box::pin(async move {
            if client.number == 0 && client.rng.chance(1, 4) {
                // It may fail, as everything may.
                let _ = client.query("TRUNCATE companions").await;
            }
            match *step {
                Step::Add { value } => {
                    // Only one that was acknowledged is looked for.
                    let _ = self.witness(client, value).await;
                    Self::add(client, value).await.map(|()| step.clone())
                }
                Step::Read { .. } => Ok(Step::Read { seen: Some(Self::look_twice(client).await?) }),
            }
        })
    }

    fn last<'a>(&'a self, client: &'a mut Client, history: &'a Recorder<Step>) -> BoxFuture<'a, Last> {
        Box::pin(async move {
            let begin = client.now();
            let seen = client.query_until_answered(ALL).await?.numbers();
            history.add(begin, client.now(), Step::Read { seen: Some(seen) });
            self.lost_witnesses(client).await
        })
    }

    fn check(&self, history: &History<Step>) -> Vec<Anomaly> {
        set::check(history)
    }

    fn pause(&self) -> Duration {
        Duration::from_millis(40)
    }

    /// Additions, and reads of one snapshot.
    fn promise(&self, _: Isolation) -> Level {
        Level::StrictSerializable
    }
}
