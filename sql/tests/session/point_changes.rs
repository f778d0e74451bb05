//! Within a transaction the short path (`sql/src/session/point.rs`) does what the general one does. The same random statements run in two
//! worlds: prepared by the protocol, and by `PREPARE` and `EXECUTE`, which never take the short path.

use std::{collections::BTreeMap, sync::Arc};

use base::Rng;
use sql::{Session, session::Prepared, types::decode_text};

use crate::{
    guessing::execute as run,
    point::{Answer, counter, execute, gateways, pick, prepare, session},
};

const SETUP: &str = "
    CREATE ROLE writer;
    CREATE TABLE parent (id int PRIMARY KEY, n int);
    CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL DEFAULT 1 CHECK (a < 7), b varchar(2), c int REFERENCES parent, UNIQUE (b, id));
    CREATE INDEX ON t (a) INCLUDE (c);
    CREATE TABLE kv (k int PRIMARY KEY, v int2 CHECK (v <> 5), note text, tags int[]);
    CREATE INDEX ON kv USING gin (tags);
    CREATE TABLE names (id int PRIMARY KEY, name text UNIQUE);
    CREATE TABLE log (n int NOT NULL, half int);
    CREATE INDEX ON log (half);
    INSERT INTO parent SELECT generate_series(0, 4);
    INSERT INTO t SELECT n, n % 3, n::text, n % 4 FROM generate_series(0, 5) n;
    GRANT SELECT, INSERT ON t, kv, log TO writer";

const STATEMENTS: [&str; 22] = [
    "SELECT * FROM t WHERE id = $1::int AND 6 / a > $2::int",
    "SELECT id FROM names WHERE name = $1::int::text LIMIT $2::int",
    "UPDATE t SET a = a + $2::int WHERE id = $1::int",
    "UPDATE t SET a = $2::int WHERE id = $1::int AND a <> 1 RETURNING 6 / a, *",
    "UPDATE t SET c = $2::int WHERE id = $1::int",
    "UPDATE t SET b = repeat('x', $2::int) WHERE id = $1::int",
    "UPDATE t SET id = $2::int WHERE id = $1::int",
    "DELETE FROM t WHERE id = $1::int AND a >= $2::int RETURNING a, b",
    "INSERT INTO t (id, c) VALUES ($1::int, $2::int)",
    "UPDATE parent SET n = $2::int WHERE id = $1::int RETURNING n",
    "DELETE FROM parent WHERE id = $1::int AND $2::int = 3",
    "INSERT INTO kv (k, v, tags) VALUES ($1::int, $2::int, ARRAY[$2::int, 1]) RETURNING v * 9000",
    "INSERT INTO kv (k, v) VALUES ($1::int, $2::int) ON CONFLICT (k) DO UPDATE SET v = kv.v + excluded.v RETURNING *",
    "INSERT INTO kv (k, v) VALUES ($1::int, $2::int) ON CONFLICT DO NOTHING",
    "UPDATE kv SET v = v * 5000, tags = tags || $2::int WHERE k = $1::int",
    "UPDATE kv SET note = repeat('long', 10000 * ($2::int % 3)) WHERE k = $1::int RETURNING length(note)",
    "DELETE FROM kv WHERE k = $1::int + $2::int % 2",
    "INSERT INTO names VALUES ($1::int, $2::int::text)",
    "INSERT INTO names VALUES ($1::int, $2::int::text) ON CONFLICT (id) DO UPDATE SET name = excluded.name",
    "DELETE FROM names WHERE id = $1::int AND name IS DISTINCT FROM $2::int::text",
    "INSERT INTO log VALUES ($1::int, 8 / $2::int) RETURNING *",
    "INSERT INTO log (n) VALUES ($1::int + $2::int)",
];

/// By the same session; some of them fail.
const CONTROLS: [&str; 14] = [
    "BEGIN",
    "BEGIN ISOLATION LEVEL READ COMMITTED",
    "BEGIN ISOLATION LEVEL REPEATABLE READ",
    "BEGIN READ ONLY",
    "BEGIN; SET LOCAL ROLE writer",
    "SAVEPOINT s",
    "SAVEPOINT s",
    "ROLLBACK TO s",
    "COMMIT",
    "COMMIT",
    "ROLLBACK",
    "ALTER TABLE log ADD e int DEFAULT 3; ALTER TABLE log DROP e",
    "CREATE INDEX IF NOT EXISTS later ON kv (v)",
    "ALTER TABLE t ALTER a SET DEFAULT 2",
];

/// Every table, and every index.
const DUMPS: [&str; 9] = [
    "SELECT * FROM t ORDER BY id",
    "SELECT a, c FROM t WHERE a >= -100 ORDER BY 1, 2",
    "SELECT k, v, md5(note), tags FROM kv ORDER BY k",
    "SELECT k FROM kv WHERE tags && '{0,2,3}' ORDER BY k",
    "SELECT v FROM kv WHERE v > -100 ORDER BY v",
    "SELECT * FROM names ORDER BY id",
    "SELECT name FROM names WHERE name > '' ORDER BY name",
    "SELECT count(*), sum(n), sum(half) FROM log",
    "SELECT count(*) FROM log WHERE half = 2",
];

#[test]
fn both_paths_make_the_same_changes() {
    for seed in 1..=3 {
        let ((short, taken), (general, taken_by_execute)) = (transcript(seed, true), transcript(seed, false));
        for (short, general) in short.iter().zip(&general) {
            assert_eq!(short, general, "seed {seed}");
        }
        assert!(
            taken[0] > 100 && taken[1] > 0 && taken_by_execute == [0, 0],
            "seed {seed}: {taken:?} and {taken_by_execute:?} took the short path"
        );
    }
}

/// A conflict has the block run again, on the general path, and its answers compared with those that the short path gave.
#[test]
fn a_block_of_short_statements_is_repeated_unless_an_answer_changes() {
    let (mut world, [here, there]) = gateways(1);
    world.block_on(async move {
        let (mut first, mut other) = (session(&here), session(&there));
        run(&mut other, SETUP).await.expect("setup");
        for (column, outcome) in [("c", Ok(())), ("a", Err("40001"))] {
            let before = counter(&here, "point_statements");
            let block = "BEGIN; INSERT INTO log VALUES (1); SELECT a FROM t WHERE id = 1";
            run(&mut first, block).await.expect("block");
            assert_eq!(counter(&here, "point_statements"), before + 2);
            let conflict = format!("UPDATE t SET {column} = {column} + 1 WHERE id IN (1, 2)");
            run(&mut other, &conflict).await.expect("conflict");
            let ended = run(&mut first, "UPDATE t SET a = 0 WHERE id = 2; COMMIT").await;
            assert_eq!(ended.map_err(|error| error.state().0), outcome);
        }
    });
}

/// Of these, the changes of `kv` take the short path.
#[test]
fn a_given_value_must_fit_its_column_even_if_no_row_matches() {
    let (mut world, [database, _]) = gateways(1);
    world.block_on(async move {
        let mut session = session(&database);
        run(&mut session, SETUP).await.expect("setup");
        for (text, value, outcome) in [
            ("UPDATE t SET b = $1 WHERE id = 100", "123", Err("22001")),
            ("UPDATE t SET b = $1 WHERE id = 100", "12", Ok("UPDATE 0")),
            ("UPDATE t SET b = '12' || '3' WHERE id > $1", "100", Err("22001")),
            ("UPDATE t SET b = b || $1 WHERE id = 100", "123", Ok("UPDATE 0")),
            ("UPDATE kv SET v = $1::int WHERE k = 100", "40000", Err("22003")),
            ("UPDATE kv SET v = $1::int WHERE k = 100", "4", Ok("UPDATE 0")),
        ] {
            let prepared = prepare(&mut session, text).await;
            let answer = bound(&mut session, &prepared, [value, "NULL"]).await;
            let answer = answer.as_ref().map(|(_, tag)| tag.as_str()).map_err(|(state, _)| *state);
            assert_eq!(answer, outcome, "{text} with {value}");
        }
    });
}

/// The short path is taken only with a plan that is still good.
#[test]
fn a_plan_outlasts_settings_that_come_and_go_with_every_block() {
    let (mut world, [database, _]) = gateways(1);
    world.block_on(async move {
        let mut session = session(&database);
        run(&mut session, SETUP).await.expect("setup");
        let read = prepare(&mut session, "SELECT a FROM t WHERE id = 1").await;
        let show =
            prepare(&mut session, "SELECT current_setting('transaction_read_only') || current_setting('work_mem')")
                .await;
        for (begin, shown) in [("BEGIN READ ONLY", "on4MB"), ("BEGIN; SET LOCAL work_mem = '1MB'", "off1MB")] {
            let before = counter(&database, "point_statements");
            for _ in 0..5 {
                run(&mut session, begin).await.expect(begin);
                execute(&mut session, &read, Vec::new()).await.expect("read");
                assert_eq!(
                    execute(&mut session, &show, Vec::new()).await.expect("show").0,
                    [[sql::Value::text(shown)]]
                );
                run(&mut session, "COMMIT").await.expect("commit");
                assert_eq!(
                    execute(&mut session, &show, Vec::new()).await.expect("show").0,
                    [[sql::Value::text("off4MB")]]
                );
            }
            assert_eq!(counter(&database, "point_statements"), before + 4, "{begin}");
        }
    });
}

/// Returns each statement with its answer, and how many have taken the short path: with a lock, and without.
fn transcript(seed: u64, by_protocol: bool) -> (Vec<(String, Answer)>, [u64; 2]) {
    let (mut world, [database, _]) = gateways(seed);
    world.block_on(async move {
        let (mut rng, mut session, mut transcript) = (Rng::new(seed), session(&database), Vec::new());
        run(&mut session, SETUP).await.expect("setup");
        let (mut prepared, before) = (BTreeMap::new(), counter(&database, "point_statements"));
        for (number, text) in STATEMENTS.iter().enumerate() {
            run(&mut session, &format!("PREPARE s{number} AS {text}")).await.expect(text);
            prepared.insert(number, prepare(&mut session, text).await);
        }
        for _ in 0..1000 {
            if rng.chance(1, 6) {
                let _may_fail = run(&mut session, pick(&mut rng, &CONTROLS)).await;
            }
            let number = rng.below(STATEMENTS.len() as u64) as usize;
            let values = [(); 2].map(|()| pick(&mut rng, &["0", "1", "2", "3", "4", "5", "6", "0", "1", "2", "NULL"]));
            let text = format!("EXECUTE s{number} ({})", values.join(", "));
            let answer = match by_protocol {
                true => bound(&mut session, &prepared[&number], values).await,
                false => simple(&mut session, &text).await,
            };
            if answer.is_err() && run(&mut session, "ROLLBACK TO s").await.is_err() {
                run(&mut session, "ROLLBACK").await.expect("rollback");
            }
            transcript.push((format!("{text}: {}", STATEMENTS[number]), answer));
        }
        run(&mut session, "COMMIT; SET enable_seqscan = off").await.expect("commit");
        for text in DUMPS {
            transcript.push((text.to_owned(), Ok(simple(&mut session, text).await.expect(text))));
        }
        (transcript, [counter(&database, "point_statements") - before, counter(&database, "optimistic_changes")])
    })
}

async fn bound(session: &mut Session, prepared: &Arc<Prepared>, values: [&str; 2]) -> Answer {
    let options = session.format_options();
    let values = values.iter().zip(&prepared.parameters).map(|(text, ty)| match *text {
        "NULL" => sql::Value::Null,
        number => decode_text(number, *ty, -1, &options).expect("a number"),
    });
    execute(session, prepared, values.collect()).await
}

async fn simple(session: &mut Session, text: &str) -> Answer {
    let statement = session.parse(text).expect(text).remove(0);
    match session.prepare(&statement, &[]).await {
        Ok(prepared) => execute(session, &prepared, Vec::new()).await,
        Err(error) => Err((error.state().0, error.fields().message.clone())),
    }
}
