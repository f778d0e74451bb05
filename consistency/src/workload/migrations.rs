//! Applications that migrate at once, each step in a transaction of its own: a table is made, changed, and entered in a register; so
//! the catalog and the register must name the same tables at every moment, whichever gateway is asked, and every table must take rows.

use std::time::Duration;

use base::{BoxFuture, Rng};

use super::{
    Client, Isolation, Parameters,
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

/// Names of tables begin with it; a number follows.
const PREFIX: &str = "migrated.step_";
const BY_REGISTER: &str = "SELECT value FROM register";
const BY_CATALOG: &str = "SELECT substr(table_name, 6)::int8 FROM information_schema.tables \
                          WHERE table_schema = 'migrated' AND table_name LIKE 'step%'";

/// Further objects of a step, where `@` is its table. A row goes in only if all of them are there.
const ADDITIONS: [&[&str]; 4] = [
    &[
        "CREATE TYPE @_state AS ENUM ('new')",
        "ALTER TABLE @ ADD state @_state NOT NULL DEFAULT 'new'",
        "CREATE INDEX ON @ (lower(a)) WHERE state = 'new'",
    ],
    &[
        "CREATE DOMAIN @_size AS int CHECK (VALUE > 0)",
        "ALTER TABLE @ ADD size @_size GENERATED ALWAYS AS (length(a)) STORED",
    ],
    &[
        "ALTER TABLE @ ADD note jsonb NOT NULL",
        "CREATE INDEX ON @ USING gin (note)",
        "CREATE FUNCTION @_note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note := NEW.a; RETURN NEW; END'",
        "CREATE TRIGGER note BEFORE INSERT ON @ FOR EACH ROW EXECUTE FUNCTION @_note()",
    ],
    &["ALTER TABLE @ ADD FOREIGN KEY (id) REFERENCES @ INITIALLY DEFERRED", "COMMENT ON TABLE @ IS 'a step'"],
];

/// How many tables get a row at the end.
const TABLES_TRIED: usize = 20;

/// So often the last reads are tried, and with such pauses.
const ATTEMPTS_MAX: usize = 100;
const PAUSE: Duration = Duration::from_millis(200);

pub struct Migrations {
    isolation: Isolation,
    steps: Elements,
}

impl Migrations {
    pub fn new(parameters: &Parameters) -> Migrations {
        Migrations { isolation: parameters.isolation, steps: Elements::default() }
    }

    /// One step of a migration. Things that several applications make, each if it is not there yet, are among it.
    async fn migrate(client: &mut Client, value: i64) -> Result<()> {
        let table = format!("{PREFIX}{value}");
        let mut block = client.begin().await?;
        if block.rng().chance(1, 4) {
            let common = block.rng().below(3);
            block.query(&format!("CREATE TABLE IF NOT EXISTS migrated.common_{common} (id int8 PRIMARY KEY)")).await?;
        }
        block.query(&format!("CREATE TABLE {table} (id serial PRIMARY KEY, a text UNIQUE)")).await?;
        if block.rng().chance(1, 3) {
            block.query(&format!("ALTER TABLE {table} ADD COLUMN b int8 NOT NULL DEFAULT {value}")).await?;
        }
        if block.rng().chance(1, 3) {
            let addition = ADDITIONS[block.rng().below(ADDITIONS.len() as u64) as usize];
            for statement in addition {
                block.query(&statement.replace('@', &table)).await?;
            }
        }
        block.query(&format!("INSERT INTO register VALUES ({value})")).await?;
        block.commit().await
    }

    /// The register and the catalog must name the same, where the level keeps one snapshot.
    async fn look(&self, client: &mut Client) -> Result<Vec<i64>> {
        if self.isolation == Isolation::ReadCommitted {
            let text = if client.rng.chance(1, 2) { BY_REGISTER } else { BY_CATALOG };
            return Ok(client.query(text).await?.numbers());
        }
        Self::look_both_ways(client, "BEGIN").await
    }

    async fn look_both_ways(client: &mut Client, begin: &str) -> Result<Vec<i64>> {
        let mut block = client.begin_with(begin).await?;
        let by_register = block.query(BY_REGISTER).await?.numbers();
        let by_catalog = block.query(BY_CATALOG).await?.numbers();
        block.commit().await?;
        Ok(Elements::agreed(by_register, by_catalog))
    }

    /// Everything from one snapshot: an operation of unknown outcome may still take effect.
    async fn look_at_last(client: &mut Client) -> std::result::Result<Vec<i64>, String> {
        let mut last = String::new();
        for _ in 0..ATTEMPTS_MAX {
            match Self::look_both_ways(client, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await {
                Ok(seen) => return Ok(seen),
                Err(failed) => last = failed.to_string(),
            }
            client.world.sleep(PAUSE).await;
        }
        Err(format!("the cluster did not recover: the last reads were never answered ({last})"))
    }
}

impl Scenario for Migrations {
    type Step = Step;

    fn setup(&self, _is_locus: bool) -> Vec<String> {
        vec![
            "DROP SCHEMA IF EXISTS migrated CASCADE".into(),
            "CREATE SCHEMA migrated".into(),
            "CREATE TABLE register (value int8 PRIMARY KEY)".into(),
        ]
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        Some(format!("ALTER TABLE register SPLIT AT VALUES ({})", rng.between(1, 200)))
    }

    fn draw(&self, client: &mut Client) -> Step {
        self.steps.draw(client)
    }

    fn run<'a>(&'a self, client: &'a mut Client, step: &'a Step) -> BoxFuture<'a, Result<Step>> {
        Box::pin(async move {
            match *step {
                Step::Add { value } => Self::migrate(client, value).await.map(|()| step.clone()),
                Step::Read { .. } => Ok(Step::Read { seen: Some(self.look(client).await?) }),
            }
        })
    }

    fn last<'a>(&'a self, client: &'a mut Client, history: &'a Recorder<Step>) -> BoxFuture<'a, Last> {
        Box::pin(async move {
            let begin = client.now();
            let mut seen = Self::look_at_last(client).await?;
            history.add(begin, client.now(), Step::Read { seen: Some(seen.clone()) });
            // Whether the tables are whole. Some are enough.
            seen.retain(|value| *value > 0);
            seen.sort_unstable();
            let mut anomalies = Vec::new();
            for value in seen.iter().rev().take(TABLES_TRIED) {
                let insert = format!("INSERT INTO {PREFIX}{value} (a) VALUES ('{value}') ON CONFLICT (a) DO NOTHING");
                client.query_until_answered(&insert).await?;
                let found = client.query_until_answered(&format!("SELECT count(*) FROM {PREFIX}{value}")).await?;
                if found.number() != Some(1) {
                    let text = format!("table {PREFIX}{value} does not hold its only row");
                    anomalies.push(Anomaly::new(Kind::Divergence, text));
                }
            }
            Ok(anomalies)
        })
    }

    fn pause(&self) -> Duration {
        Duration::from_millis(80)
    }

    fn check(&self, history: &History<Step>) -> Vec<Anomaly> {
        set::check(history)
    }

    /// Additions, and reads of one snapshot.
    fn promise(&self, _: Isolation) -> Level {
        Level::StrictSerializable
    }
}
