//! The column cache changes no answer. The same random statements run in a world without it, and in one where segments have a few rows:
//! between writes, changes of the columns, open transactions and old snapshots. Nor does it matter whether leaders join and aggregate.

use std::{sync::Arc, time::Duration};

use base::Rng;
use sql::{
    Session,
    session::{Ending, Step},
};
use txn::{ColumnCache, SegmentLimits};

use crate::point::{gateways_with, pick, session};

const SETUP: &str = "
    CREATE TYPE mood AS ENUM ('sad', 'fine', 'glad');
    CREATE TABLE t (a int, k text, s int2, b int8, n numeric(8, 2), m numeric, d date, at timestamp, f float8, c char(3), x text, e mood,
        PRIMARY KEY (a, k));
    CREATE INDEX ON t (n DESC, d) INCLUDE (x);
    CREATE TABLE few AS SELECT g * 7 AS a FROM generate_series(1, 9) g;
    INSERT INTO t SELECT g / 3, chr(97 + g % 3), nullif(g % 11 - 5, 0), (g % 7 - 3) * 3074457345618258602, nullif(g * 37 % 1000, 74) / 100.0,
        CASE g % 97 WHEN 0 THEN 'NaN' WHEN 1 THEN 1.0 WHEN 2 THEN 1e30 ELSE g % 5 END,
        CASE g % 89 WHEN 0 THEN 'infinity' WHEN 1 THEN NULL ELSE date '2020-01-01' + g % 40 END,
        timestamp '2020-01-01' + g % 50 * interval '12 hours', g % 9 / 2.0, chr(65 + g % 4), nullif(md5(g::text), md5('9')),
        (enum_range(NULL::mood))[g % 4]
    FROM generate_series(0, 2099) g;
    ALTER TABLE t SPLIT AT VALUES (250), (500, 'b');
    ANALYZE";

const COMPARED: [(&str, &[&str]); 8] = [
    ("a", &["0", "250", "333", "699", "5000000000", "s", "12.5"]),
    ("s", &["-5", "0", "3", "100000", "NULL", "a"]),
    ("b", &["0", "-9223372036854775806", "9223372036854775806", "9223372036854775807"]),
    ("n", &["0", "5", "3.33", "3.335", "'NaN'", "1e20", "m"]),
    ("m", &["1", "1.00", "2.5", "'NaN'"]),
    ("d", &["'2020-01-20'", "timestamp '2020-01-20 12:00'", "timestamp '2020-01-20'", "'infinity'", "at", "now()"]),
    ("at", &["'2020-01-09'", "date '2020-01-09'", "'-infinity'"]),
    ("e", &["'fine'"]),
];

const CONDITIONS: [&str; 12] = [
    "c = 'B'",
    "c IN ('A', 'D')",
    "k <> 'b'",
    "x LIKE '%a1%'",
    "x IS NULL",
    "s IS NULL OR f > 3",
    "m::text = '1.0'",
    "f BETWEEN 1 AND 2",
    "a % 50 = 0",
    "10 / (s - 4) > 1",
    "a BETWEEN 100 AND 300",
    "a IN (SELECT a FROM few)",
];

const QUERIES: [&str; 9] = [
    "SELECT * FROM t WHERE ?",
    "SELECT a, k FROM t WHERE ?",
    "SELECT s, n, m::text, d, c, x, e FROM t WHERE ?",
    "SELECT n, d, x FROM t WHERE n > 2 AND ?",
    "SELECT to_json(t)::text FROM t WHERE ?",
    "SELECT count(*), sum(n), min(x), max(d), sum(b) FROM t WHERE ?",
    "SELECT c, e, count(s), avg(f) FROM t WHERE ? GROUP BY c, e",
    "SELECT a % 20, s, count(*) FROM t WHERE ? GROUP BY 1, 2",
    "SELECT a, sum FROM few LEFT JOIN (SELECT a, sum(n) FROM t WHERE ? GROUP BY a) AS sums USING (a)",
];

/// Each of them is joined and aggregated by the leaders, the last ones only until that has turned out to save little.
const PIPED: [&str; 9] = [
    "SELECT name, count(*), sum(n * (1 - weight)), max(x) FROM t JOIN kinds ON id = s WHERE ? GROUP BY name",
    "SELECT name, c, count(id), sum(b), avg(n) FROM t LEFT JOIN kinds ON id = s AND weight * 9 < n WHERE ? GROUP BY 1, 2",
    "SELECT e, min(d), sum(m) FROM t WHERE EXISTS (SELECT FROM kinds WHERE id = s AND id <> a % 4) AND ? GROUP BY e",
    "SELECT count(*), max(at) FROM t WHERE NOT EXISTS (SELECT FROM kinds WHERE id = s) AND ?",
    "SELECT p.name, q.name, count(*) FROM t JOIN kinds p ON p.id = s JOIN kinds q ON q.id = a % 5 WHERE ? GROUP BY 1, 2",
    "SELECT sum(n) FILTER (WHERE name < 'c' OR s IS NULL), sum(b / 2 + s) FROM t LEFT JOIN kinds ON id = s WHERE ?",
    "SELECT a, k, count(*), sum(weight) FROM t LEFT JOIN kinds ON id = s WHERE ? GROUP BY a, k",
    "SELECT x, a % 2000, count(name) FROM t LEFT JOIN kinds ON id = s WHERE ? GROUP BY 1, 2",
    "SELECT a, sum(n), min(x) FROM t WHERE ? GROUP BY a",
];

const WRITES: [&str; 6] = [
    "UPDATE t SET s = s + 1, n = n + 0.01, x = NULL WHERE a = ?",
    "UPDATE t SET c = 'Z' WHERE a IN (?, 699 - ?)",
    "DELETE FROM t WHERE a BETWEEN ? AND ? + 20",
    "INSERT INTO t (a, k, s, n) VALUES (?, 'z', 3, 5) ON CONFLICT DO NOTHING",
    "ALTER TABLE t ADD IF NOT EXISTS c? int DEFAULT ?",
    "ALTER TABLE t DROP f, ADD f float8 DEFAULT 1.5",
];

#[test]
fn answers_are_the_same_with_and_without() {
    for seed in 1..=3 {
        let plain = transcript(seed, &Arc::new(ColumnCache::new(0, SegmentLimits::default())));
        let errors = plain.iter().filter(|(_, lines)| lines.first().is_some_and(|line| !line.starts_with('[')));
        assert!(errors.clone().all(|(_, lines)| lines[0].contains("22012")), "{:?}", errors.collect::<Vec<_>>());
        // The last one holds only a part of the table.
        let cache = cache(if seed < 3 { 64 << 20 } else { 128 << 10 }, false);
        for (cached, plain) in transcript(seed, &cache).iter().zip(&plain) {
            assert_eq!(cached, plain, "seed {seed}");
        }
        assert!(cache.stats().rows_scanned > 5_000, "seed {seed}: {cache:?}");
        if seed == 1 {
            assert!(transcript(seed, &self::cache(64 << 20, true)) != plain, "the planted fault went unnoticed");
        }
    }
}

/// A transaction that has written to a table gets its rows one by one, and does all the work itself.
#[test]
fn answers_are_the_same_wherever_rows_are_joined_and_aggregated() {
    in_world(&cache(64 << 20, false), async move |[mut reader, mut writer, _]| {
        let setup = "
            CREATE TABLE kinds AS SELECT g AS id, chr(100 + g % 3) AS name, nullif(g, 2) / 10.0 AS weight FROM generate_series(-3, 4) g;
            INSERT INTO t SELECT a + 700 * g, k, s, b, n, m, d, at, f, c, x, e FROM t, generate_series(1, 7) g;
            ANALYZE;
            SET enable_nestloop = off";
        assert_eq!(answer(&mut reader, setup).await, [""; 0]);
        answer(&mut writer, "BEGIN; UPDATE t SET s = s WHERE a IN (0, 200, 250, 333, 699, 2099)").await;
        let mut rng = Rng::new(7);
        for (number, query) in PIPED.into_iter().enumerate() {
            let explain = format!("EXPLAIN ANALYZE {}", query.replace('?', "true"));
            let (theirs, own) =
                (answer(&mut reader, &explain).await.concat(), answer(&mut writer, &explain).await.concat());
            assert!(theirs.contains("Range Leaders") && !own.contains("Range Leaders"), "{theirs}\n{own}");
            assert!(number < 6 || !theirs.contains("groups of 16800 rows"), "{theirs}");
            for filter in
                (0..5).map(|_| filter(&mut rng)).chain(["true".to_owned()]).filter(|own| !own.contains("10 /"))
            {
                let query = query.replace('?', &filter);
                let rows = answer(&mut reader, &query).await;
                assert!(rows.iter().all(|row| row.starts_with('[')), "{query}: {rows:?}");
                assert_eq!(rows, answer(&mut writer, &query).await, "{query}");
            }
        }
    });
}

#[test]
fn a_write_costs_one_segment_and_a_full_cache_keeps_what_it_has() {
    for (bytes_max, cached_rows) in [(64 << 20, 2_100..2_101), (40 << 10, 200..1_800)] {
        let cache = cache(bytes_max, false);
        in_world(&cache.clone(), async move |[mut session, ..]| {
            let mut scan = async |before: &str| {
                answer(&mut session, before).await;
                let stats = cache.stats();
                answer(&mut session, "SELECT count(*) FROM t WHERE f > 1 AND s > 0").await;
                assert!(cache.stats().bytes <= bytes_max as u64);
                (cache.stats().rows_scanned - stats.rows_scanned, cache.stats().segments_made - stats.segments_made)
            };
            for _ in 0..4 {
                scan("").await;
            }
            let (rows, made) = scan("").await;
            assert!(cached_rows.contains(&rows) && made == 0, "{rows} rows, {made} segments");
            if rows == 2_100 {
                assert_eq!(scan("UPDATE t SET s = 1 WHERE a = 5 AND k = 'a'").await, (rows - 50, 0));
                assert_eq!(scan("").await, (rows, 1));
            }
        });
    }
}

#[test]
fn inserts_and_a_growing_window_leave_no_slivers() {
    let bytes_after = |round: fn(u32) -> String| {
        let cache = cache(64 << 20, false);
        in_world(&cache.clone(), async move |[mut session, ..]| {
            for text in (0..100).map(round).chain([""; 4].map(|_| "SELECT count(*) FROM t WHERE s > 0".to_owned())) {
                answer(&mut session, &text).await;
            }
            cache.stats().bytes
        })
    };
    let quiet = bytes_after(|_| String::new());
    let inserts = bytes_after(|round| {
        let scan = "SELECT count(*) FROM t WHERE a < 40 AND s > 0";
        format!("INSERT INTO t (a, k, s) VALUES (1, 'z{round}', 1); {scan}; {scan}")
    });
    let window = bytes_after(|round| format!("SELECT count(*) FROM t WHERE a < 20 + {round} AND s > 0"));
    assert!(inserts.max(window) < quiet * 3 / 2, "{quiet}, {inserts} and {window} bytes");
}

/// 1.0 and 1.00 are equal, and do not look the same.
#[test]
fn rows_from_before_a_column_show_its_default_as_it_was_written() {
    let cache = cache(64 << 20, false);
    in_world(&cache.clone(), async move |[mut session, ..]| {
        for default in ["1.0", "1.00"] {
            answer(&mut session, &format!("BEGIN; ALTER TABLE t ADD added numeric DEFAULT {default}")).await;
            let before = cache.stats().rows_scanned;
            for _ in 0..4 {
                let lines = answer(&mut session, "SELECT min(added::text) FROM t WHERE s > 0").await;
                assert!(lines[0].contains(&format!("{default:?}")), "{lines:?}");
            }
            assert!(cache.stats().rows_scanned > before);
            answer(&mut session, "ROLLBACK").await;
        }
    });
}

fn cache(bytes_max: usize, is_faulty: bool) -> Arc<ColumnCache> {
    Arc::new(ColumnCache::new(bytes_max, SegmentLimits { keys_max: 50, bytes_max: 7 << 10 }).ignoring_writes(is_faulty))
}

fn in_world<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
    cache: &Arc<ColumnCache>,
    work: impl FnOnce([Session; 3]) -> F + Send + 'static,
) -> T {
    let mut leaders = txn::server::Options { grace: Duration::ZERO, ..Default::default() };
    (leaders.columns, leaders.trial_versions_max, leaders.page_bytes_max) = (cache.clone(), 8, 16 << 10);
    leaders.outside_limits.versions_max = 300;
    let (mut world, [here, there]) = gateways_with(1, leaders);
    world.block_on(async move {
        let mut sessions = [session(&here), session(&there), session(&here)];
        assert_eq!(answer(&mut sessions[0], SETUP).await, [""; 0]);
        work(sessions).await
    })
}

/// Returns each query with its answer.
fn transcript(seed: u64, cache: &Arc<ColumnCache>) -> Vec<(String, Vec<String>)> {
    in_world(cache, async move |[mut reader, mut writer, mut old]| {
        let (mut rng, mut transcript) = (Rng::new(seed), Vec::new());
        for round in 0..30 {
            let write = pick(&mut rng, &WRITES).replace('?', &rng.below(700).to_string());
            // One reader has its snapshot from before the write, and the writer sees it while it is open.
            if !write.starts_with("ALTER") {
                answer(&mut old, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM few").await;
            }
            assert_eq!(answer(&mut writer, &format!("BEGIN; {write}")).await, [""; 0]);
            for turn in 0..5 {
                let query = pick(&mut rng, &QUERIES).replace('?', &filter(&mut rng));
                let session = match turn {
                    0 => &mut writer,
                    4 => &mut old,
                    _ => &mut reader,
                };
                let rows = answer(session, &query).await;
                transcript.push((format!("round {round}, turn {turn}: {query}"), rows));
                answer(session, "COMMIT").await;
            }
        }
        transcript
    })
}

fn filter(rng: &mut Rng) -> String {
    let condition = |rng: &mut Rng| {
        let (column, others) = COMPARED[rng.below(COMPARED.len() as u64) as usize];
        let (operator, other) = (pick(rng, &["<", "<=", "=", ">=", ">", "<>"]), pick(rng, others));
        match rng.below(5) {
            0 | 1 => format!("({})", pick(rng, &CONDITIONS)),
            2 => format!("{other} {operator} {column}"),
            _ => format!("{column} {operator} {other}"),
        }
    };
    (0..rng.between(1, 3)).map(|_| condition(rng)).collect::<Vec<_>>().join(" AND ")
}

/// Returns the sorted rows of all statements, or the first error.
async fn answer(session: &mut Session, text: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for statement in session.parse(text).expect(text) {
        let outcome = async {
            let prepared = session.prepare(&statement, &[]).await?;
            let mut portal = session.bind(&prepared, Vec::new())?;
            loop {
                match session.execute(&mut portal, 0, Ending::Commit).await? {
                    Step::Rows(rows) => lines.extend(rows.iter().map(|row| format!("{row:?}"))),
                    Step::Complete(rows, _) => {
                        break sql::Result::Ok(lines.extend(rows.iter().map(|row| format!("{row:?}"))));
                    }
                    Step::Empty => break Ok(()),
                    other => panic!("{other:?}"),
                }
            }
        };
        if let Err(error) = outcome.await {
            return vec![error.to_string()];
        }
    }
    lines.sort_unstable();
    lines
}
