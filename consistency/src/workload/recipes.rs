//! Sets whose elements get there the long way: by bulk writes, through triggers, past deferred constraints. Each element is added
//! by one transaction, and two different queries must name the same elements in every snapshot. An element that is there in part, or
//! against a rule, is named by one of them only.

use std::time::Duration;

use base::{BoxFuture, Rng};

use super::{
    Client, Isolation,
    client::Result,
    scenario::{Last, Recorder, Scenario},
    set::Elements,
};
use crate::{
    check::{
        Anomaly, Level,
        set::{self, Step},
    },
    history::History,
};

/// The statements of such a workload. `#` stands for the element.
pub struct Recipe {
    setup: &'static [&'static str],
    /// One transaction.
    add: &'static [&'static str],
    /// One of these runs alone before every fourth addition. It may fail, and changes no answer.
    beside: &'static [&'static str],
    reads: [&'static str; 2],
    /// The table to split, by its first key column.
    split: &'static str,
    pause: Duration,
}

/// Loads, changes and removals of many rows, keys and indexes that come and go beside them, and reads that spill. The simulator's
/// limits are so low that a dozen rows are many.
pub const BULK: Recipe = Recipe {
    setup: &[
        "CREATE TABLE batches (value int8 PRIMARY KEY)",
        "CREATE TABLE loads (value int8, n int8, part int8, PRIMARY KEY (value, n))",
        "CREATE INDEX loads_part ON loads (part)",
    ],
    add: &[
        "INSERT INTO batches VALUES (#)",
        "INSERT INTO loads SELECT #, n, n * 7 % 12 FROM generate_series(1, 12) n",
        "DELETE FROM loads WHERE value = # AND n > 8",
        "UPDATE loads SET part = (part + 5) % 12 WHERE value = # - 9",
    ],
    beside: &[
        "ALTER TABLE loads DROP CONSTRAINT loads_pkey",
        "ALTER TABLE loads ADD PRIMARY KEY (value, n)",
        "ALTER TABLE loads ADD PRIMARY KEY (value, n)",
        "ALTER TABLE loads ADD CONSTRAINT rule UNIQUE (value, part)",
        "ALTER TABLE loads ADD CONSTRAINT rule CHECK (part < 12)",
        "ALTER TABLE loads ADD CONSTRAINT rule FOREIGN KEY (value) REFERENCES batches",
        "ALTER TABLE loads DROP CONSTRAINT rule",
        "CREATE INDEX loads_n ON loads (n)",
        "DROP INDEX loads_n",
        "CREATE TABLE copied AS SELECT * FROM loads",
        "INSERT INTO copied SELECT * FROM loads",
        "DROP TABLE copied",
    ],
    reads: [
        "SELECT CASE WHEN sum(n) = 36 THEN value ELSE -value END \
         FROM (SELECT value, n FROM loads ORDER BY repeat(n::text, 1000) LIMIT 1000000) sorted GROUP BY value",
        "SELECT value FROM loads WHERE part BETWEEN 0 AND 11 GROUP BY value HAVING count(*) = 8",
    ],
    split: "loads",
    pause: Duration::from_millis(900),
};

/// Two elements in a row want the same seat, and each comes before its parent, which others try to remove.
pub const DEFERRED: Recipe = Recipe {
    setup: &[
        "CREATE TABLE hosts (value int8 PRIMARY KEY)",
        "CREATE TABLE guests (value int8 PRIMARY KEY, seat int8 UNIQUE DEFERRABLE INITIALLY DEFERRED, \
         host int8 REFERENCES hosts DEFERRABLE INITIALLY DEFERRED)",
    ],
    add: &["INSERT INTO guests VALUES (#, # / 2, # / 4)", "INSERT INTO hosts VALUES (# / 4) ON CONFLICT DO NOTHING"],
    beside: &["DELETE FROM hosts WHERE value = # / 4", "INSERT INTO hosts VALUES (# / 4 + 1)"],
    reads: [
        "SELECT value FROM guests",
        "SELECT min(g.value) FROM guests g JOIN hosts h ON h.value = g.host GROUP BY seat",
    ],
    split: "guests",
    pause: Duration::from_millis(120),
};

/// A trigger notes each element once, while its function is replaced and types, domains and other triggers come and go.
pub const TRIGGERS: Recipe = Recipe {
    setup: &[
        "CREATE TABLE causes (value int8 PRIMARY KEY)",
        "CREATE TABLE effects (value int8, note jsonb)",
        "CREATE OR REPLACE FUNCTION take_note() RETURNS trigger LANGUAGE plpgsql AS \
         'BEGIN INSERT INTO effects VALUES (NEW.value, to_jsonb(NEW)); RETURN NEW; END'",
        "CREATE TRIGGER noted AFTER INSERT ON causes FOR EACH ROW EXECUTE FUNCTION take_note()",
    ],
    add: &["INSERT INTO causes VALUES (#)"],
    beside: &[
        "CREATE OR REPLACE FUNCTION take_note() RETURNS trigger LANGUAGE plpgsql AS \
         'BEGIN INSERT INTO effects VALUES (0); PERFORM # / 0; EXCEPTION WHEN division_by_zero THEN \
         INSERT INTO effects VALUES (NEW.value, to_jsonb(NEW)); RETURN NEW; END'",
        "CREATE OR REPLACE TRIGGER noted BEFORE INSERT ON causes FOR EACH ROW EXECUTE FUNCTION take_note()",
        "CREATE INDEX effects_note ON effects USING gin (note)",
        "DROP INDEX effects_note",
        "CREATE TYPE mood AS ENUM ('calm')",
        "CREATE DOMAIN mood AS text CHECK (VALUE <> '')",
        "ALTER TYPE mood ADD VALUE 'mood #'",
        "ALTER TABLE causes ADD COLUMN mood mood DEFAULT 'calm'",
        "DROP TYPE mood CASCADE",
    ],
    reads: [
        "SELECT value FROM effects",
        "SELECT (note ->> 'value')::int8 FROM effects JOIN causes USING (value) WHERE note ? 'value'",
    ],
    split: "causes",
    pause: Duration::from_millis(200),
};

pub struct ByRecipe {
    recipe: Recipe,
    elements: Elements,
}

impl ByRecipe {
    pub fn new(recipe: Recipe) -> ByRecipe {
        ByRecipe { recipe, elements: Elements::default() }
    }

    async fn add(&self, client: &mut Client, value: i64) -> Result<()> {
        let Recipe { add, beside, .. } = self.recipe;
        let filled = |text: &str| text.replace('#', &value.to_string());
        if client.rng.chance(1, 4) {
            let text = beside[client.rng.below(beside.len() as u64) as usize];
            let _may_fail = client.query(&filled(text)).await;
        }
        let mut block = client.begin().await?;
        for text in add {
            block.query(&filled(text)).await?;
        }
        block.commit().await
    }

    async fn look(&self, client: &mut Client) -> Result<Vec<i64>> {
        let mut block = client.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
        block.query("SET LOCAL work_mem = '64kB'").await?;
        let one = block.query(self.recipe.reads[0]).await?.numbers();
        let other = block.query(self.recipe.reads[1]).await?.numbers();
        block.commit().await?;
        Ok(Elements::agreed(one, other))
    }
}

impl Scenario for ByRecipe {
    type Step = Step;

    fn setup(&self, _is_locus: bool) -> Vec<String> {
        self.recipe.setup.iter().map(|text| (*text).to_owned()).collect()
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        let last = self.elements.last();
        Some(format!("ALTER TABLE {} SPLIT AT VALUES ({})", self.recipe.split, last + 2 - rng.below(12) as i64))
    }

    fn draw(&self, client: &mut Client) -> Step {
        self.elements.draw(client)
    }

    fn run<'a>(&'a self, client: &'a mut Client, step: &'a Step) -> BoxFuture<'a, Result<Step>> {
        Box::pin(async move {
            match *step {
                Step::Add { value } => self.add(client, value).await.map(|()| step.clone()),
                Step::Read { .. } => Ok(Step::Read { seen: Some(self.look(client).await?) }),
            }
        })
    }

    fn last<'a>(&'a self, client: &'a mut Client, history: &'a Recorder<Step>) -> BoxFuture<'a, Last> {
        Box::pin(async move {
            // One statement, so one snapshot.
            let ([one, other], begin) = (self.recipe.reads, client.now());
            let text = format!("SELECT 0, * FROM ({one}) one UNION ALL SELECT 1, * FROM ({other}) other");
            let both = client.query_until_answered(&text).await?.pairs();
            let by = |read| both.iter().filter(|(which, _)| *which == read).map(|(_, value)| *value).collect();
            history.add(begin, client.now(), Step::Read { seen: Some(Elements::agreed(by(0), by(1))) });
            Ok(Vec::new())
        })
    }

    fn check(&self, history: &History<Step>) -> Vec<Anomaly> {
        set::check(history)
    }

    fn pause(&self) -> Duration {
        self.recipe.pause
    }

    /// Additions, and reads of one snapshot.
    fn promise(&self, _: Isolation) -> Level {
        Level::StrictSerializable
    }
}
