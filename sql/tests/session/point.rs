//! The short path of reads (`sql/src/session/point.rs`) answers as the general one does, whatever happens between two executions.

use std::{sync::Arc, time::Duration};

use base::Rng;
use sql::{
    Database, Row, Session, Value,
    catalog::role::BOOTSTRAP_OID,
    pushdown::Compiler,
    session::{ClientInfo, Ending, Options, Prepared, Startup, Step},
    types::decode_text,
};
use txn::testing::World;

use crate::guessing::execute as run;

const SETUP: &str = "
    CREATE ROLE reader;
    CREATE SCHEMA other;
    CREATE TABLE t (id int8 PRIMARY KEY, a int, b text, c numeric(6, 2), d int, UNIQUE (a, b));
    CREATE UNIQUE INDEX ON t (c) WHERE d > 1;
    CREATE UNIQUE INDEX ON t ((id * 2));
    CREATE TABLE other.t (LIKE t INCLUDING ALL);
    INSERT INTO t SELECT n, n % 3, (n / 3)::text, n, nullif(n % 4, 3) FROM generate_series(0, 7) n;
    INSERT INTO other.t SELECT id, a, b, c, 7 FROM t;
    GRANT SELECT ON t TO reader";

const COLUMNS: [&str; 8] = ["*", "d", "id", "b, id, b", "", "c AS x, a", "d + 1", "now() = now()"];
const KEYS: [&str; 7] = [
    "id = $1",
    "id = $1::int2 + 1",
    "id = 6 / $1",
    "a = $1 AND b = '1'",
    "b = $1 AND a = 2",
    "c = $1 AND d > 1",
    "id * 2 = $1",
];
const FILTERS: [&str; 7] =
    ["", "", " AND d IS NOT NULL", " AND 6 / d > 2", " AND b <> current_user", " LIMIT $2", " LIMIT 1 OFFSET 1"];

/// By another gateway; some of them fail.
const CHANGES: [&str; 14] = [
    "UPDATE t SET d = # WHERE id % 3 = # % 3",
    "UPDATE t SET a = a + 1 WHERE id = #",
    "DELETE FROM t WHERE id = #",
    "INSERT INTO t (id, a, b, c, d) VALUES (#, # % 3, '1', #, 2)",
    "INSERT INTO t (id, a, b, c, d) VALUES (#, 2, '#', #, 0)",
    "ALTER TABLE t ADD COLUMN e int DEFAULT #",
    "ALTER TABLE t DROP COLUMN e",
    "ALTER TABLE t ALTER COLUMN d TYPE int USING d + 1",
    "CREATE INDEX ON t (d)",
    "TRUNCATE other.t",
    "REVOKE SELECT ON t FROM reader",
    "GRANT SELECT ON t TO reader",
    "ALTER TABLE t SPLIT AT VALUES (#)",
    "ANALYZE t",
];
/// By the reading session.
const SETTINGS: [&str; 6] = [
    "SET ROLE reader",
    "RESET ROLE",
    "SET search_path = other, public",
    "RESET search_path",
    "CREATE TEMPORARY TABLE t (LIKE other.t INCLUDING ALL)",
    "DROP TABLE pg_temp.t",
];

/// Rows and tag, or the error's state and message.
pub type Answer = Result<(Vec<Row>, String), (&'static str, String)>;

#[test]
fn both_paths_give_the_same_answers() {
    for seed in 1..=4 {
        let (mut world, [here, there]) = gateways(seed);
        world.block_on(async move {
            let (mut rng, mut reader, mut other) = (Rng::new(seed), session(&here), session(&there));
            run(&mut other, SETUP).await.expect("setup");
            let mut statements = Vec::new();
            for _ in 0..12 {
                let (columns, key, filter) =
                    (pick(&mut rng, &COLUMNS), pick(&mut rng, &KEYS), pick(&mut rng, &FILTERS));
                statements.push(prepare(&mut reader, &format!("SELECT {columns} FROM t WHERE {key}{filter}")).await);
            }
            for round in 0..600 {
                let number = rng.below(9).to_string();
                let _may_fail = match rng.below(40) {
                    0..3 => run(&mut other, &pick(&mut rng, &CHANGES).replace('#', &number)).await,
                    3 => run(&mut reader, pick(&mut rng, &SETTINGS)).await,
                    _ => Ok(()),
                };
                let prepared = &statements[rng.below(12) as usize];
                let options = reader.format_options();
                let values = prepared.parameters.iter().map(|ty| match rng.below(11) {
                    10 => Value::Null,
                    number => decode_text(&(number as i64 - 1).to_string(), *ty, -1, &options).expect("a number"),
                });
                let values: Vec<Value> = values.collect();
                let alone = execute(&mut reader, prepared, values.clone()).await;
                // Beside an open cursor everything takes the general path.
                run(&mut reader, "BEGIN; DECLARE open CURSOR FOR SELECT 1").await.expect("begin");
                let in_block = execute(&mut reader, prepared, values.clone()).await;
                run(&mut reader, "ROLLBACK").await.expect("rollback");
                assert_eq!(
                    alone,
                    in_block,
                    "seed {seed}, round {round}: {} with {values:?}",
                    prepared.statement().text
                );
            }
            assert!(point_reads(&here) >= 30, "seed {seed}: {} took the short path", point_reads(&here));
        });
    }
}

#[test]
fn a_read_waits_for_a_locked_table_and_can_run_out_of_time() {
    let (mut world, [here, there]) = gateways(1);
    world.block_on(async move {
        let (mut reader, mut other) = (session(&here), session(&there));
        run(&mut other, SETUP).await.expect("setup");
        for (setting, state) in [("statement_timeout = 10", "57014"), ("lock_timeout = 500", "55P03")] {
            run(&mut reader, &format!("RESET ALL; SET {setting}")).await.expect("set");
            let prepared = prepare(&mut reader, "SELECT d FROM t WHERE id = 1").await;
            let one = Ok((vec![vec![Value::Int4(1)]], "SELECT 1".to_owned()));
            // The first read may have to clear up after the writer.
            assert_eq!(execute(&mut reader, &prepared, Vec::new()).await, one);
            let before = point_reads(&here);
            assert_eq!(execute(&mut reader, &prepared, Vec::new()).await, one);
            assert_eq!(point_reads(&here), before + 1);
            run(&mut other, "BEGIN; LOCK TABLE t").await.expect("lock");
            assert_eq!(execute(&mut reader, &prepared, Vec::new()).await.map_err(|(state, _)| state), Err(state));
            run(&mut other, "ROLLBACK").await.expect("rollback");
        }
    });
}

pub fn gateways(seed: u64) -> (World, [Arc<Database>; 2]) {
    gateways_with(seed, txn::server::Options { grace: Duration::ZERO, ..Default::default() })
}

pub fn gateways_with(seed: u64, leaders: txn::server::Options) -> (World, [Arc<Database>; 2]) {
    let mut world = World::new(seed, txn::server::evaluate_factory(Arc::new(Compiler), leaders));
    world.has_spares = true;
    let databases = [(); 2].map(|()| Database::new(world.gateway(txn::Options::default()).1, Options::default()));
    for database in databases.clone() {
        world.block_on(async move { database.bootstrap().await }).expect("bootstrap");
    }
    (world, databases)
}

pub fn session(database: &Arc<Database>) -> Session {
    let client = ClientInfo { superuser: true, ..ClientInfo::default() };
    let startup = Startup { role: BOOTSTRAP_OID, user: "locus".to_owned(), client, ..Startup::default() };
    Session::new(Arc::clone(database), startup).expect("session")
}

pub fn pick(rng: &mut Rng, texts: &[&'static str]) -> &'static str {
    texts[rng.below(texts.len() as u64) as usize]
}

fn point_reads(database: &Database) -> u64 {
    counter(database, "point_reads")
}

pub fn counter(database: &Database, name: &str) -> u64 {
    database.metrics().iter().find(|metric| metric.name == format!("locus_gateway_{name}")).expect("a counter").value
}

/// Prepares a statement in a pipeline of its own.
pub async fn prepare(session: &mut Session, text: &str) -> Arc<Prepared> {
    let statement = session.parse(text).expect(text).remove(0);
    let prepared = session.prepare(&statement, &[]).await.expect(text);
    session.sync().await.expect("sync");
    prepared
}

pub async fn execute(session: &mut Session, prepared: &Arc<Prepared>, values: Vec<Value>) -> Answer {
    let mut portal = session.bind(prepared, values).expect("bind");
    match session.execute(&mut portal, 0, Ending::Commit).await {
        Ok(Step::Complete(rows, tag)) => Ok((rows, tag)),
        Ok(other) => panic!("{other:?}"),
        Err(error) => Err((error.state().0, error.fields().message.clone())),
    }
}
