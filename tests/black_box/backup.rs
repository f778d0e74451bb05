//! Backups in directories: made beside writers, and restored into another cluster.

use std::{
    fs,
    path::Path,
    process::{Command, Output},
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

use futures::future::{join, join_all};
use tokio_postgres::Client;

use crate::common::{Demo, LOCUS, Server, column, connect, eventually, one, rows, signal, state};

const BANK: &str = "
    CREATE ROLE teller;
    CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);
    CREATE INDEX ON accounts (balance);
    CREATE TABLE transfers (id serial PRIMARY KEY, source int, target int);
    CREATE TABLE notes (note text);
    GRANT SELECT ON accounts TO teller;
    INSERT INTO accounts SELECT i, 100 FROM generate_series(0, 99) i;
    INSERT INTO notes SELECT 'old' FROM generate_series(1, 20)";

/// All rows, in one text.
const STATE: &str = "SELECT (SELECT string_agg(a::text, '' ORDER BY id) FROM accounts a) || (SELECT string_agg(t::text, '' ORDER BY id) FROM transfers t)";

/// Accounts whose balance is not what the transfers make it, read by the index.
const WRONG: &str = "SELECT count(*) FROM accounts a WHERE balance > -1000000 AND balance <> 100
    + (SELECT count(*) FROM transfers WHERE target = a.id) - (SELECT count(*) FROM transfers WHERE source = a.id)";

async fn transfer_until(url: &str, seed: u64, stop: &AtomicBool, done: &AtomicU64) {
    let client = connect(url).await;
    for round in (seed..).step_by(3).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let (source, target) = (round * 7 % 50, 50 + round * 13 % 50);
        let transfer = format!(
            "BEGIN; UPDATE accounts SET balance = balance - 1 WHERE id = {source};
             UPDATE accounts SET balance = balance + 1 WHERE id = {target};
             INSERT INTO transfers (source, target) VALUES ({source}, {target}); COMMIT"
        );
        client.batch_execute(&transfer).await.expect("a backup fails no writer");
        done.fetch_add(1, Ordering::Relaxed);
    }
}

async fn state_at(client: &Client, moment: &str) -> String {
    one(client, &format!("{STATE} AS OF SYSTEM TIME '{moment}'")).await
}

fn of_database(url: &str, name: &str) -> String {
    format!("{}/{name}", url.rsplit_once('/').expect("a URL").0)
}

/// Without the positions of sequences: a restored one skips what gateways had reserved.
fn dump(url: &str) -> String {
    let output = Command::new("pg_dump").arg(url).output().expect("pg_dump is installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("text");
    let lasting = |line: &&str| !line.contains("restrict ") && !line.contains("setval");
    text.lines().filter(lasting).collect::<Vec<_>>().join("\n")
}

fn verify(location: &str, passphrase_file: &Path) -> Output {
    let mut command = Command::new(LOCUS);
    command.args(["backup", "verify", location, "--passphrase-file"]).arg(passphrase_file).output().expect("it runs")
}

#[tokio::test]
async fn every_moment_of_a_bank_comes_back_in_another_cluster() {
    let (old, new, directory) = (Server::start(&[]), Server::start(&[]), tempfile::tempdir().unwrap());
    let (source, target) = (connect(&old.url).await, connect(&new.url).await);
    source.batch_execute(BANK).await.unwrap();
    source.batch_execute("ALTER TABLE accounts SPLIT AT VALUES (25), (50), (75)").await.unwrap();
    let location = format!("'file://{}'", directory.path().display());
    let (stop, done) = (AtomicBool::new(false), AtomicU64::new(0));
    let more = async || {
        let wanted = done.load(Ordering::Relaxed) + 30;
        eventually("transfers", async || (done.load(Ordering::Relaxed) >= wanted).then_some(())).await
    };
    let back_up = async |options: &str| {
        let row = rows(&source, &format!("BACKUP DATABASE locus TO {location} {options}")).await.remove(0);
        row.get("as_of").expect("a moment").to_owned()
    };
    let backups = async {
        more().await;
        let mut moments = vec![back_up("").await];
        for _ in 0..2 {
            more().await;
            moments.push(one(&source, "SELECT clock_timestamp()").await);
            more().await;
            moments.push(back_up("WITH (incremental)").await);
        }
        stop.store(true, Ordering::Relaxed);
        moments
    };
    let (moments, _) = join(backups, join_all((0..3).map(|seed| transfer_until(&old.url, seed, &stop, &done)))).await;
    back_up("WITH (incremental)").await;

    // This gateway now holds the very row ids that the backup has.
    target.batch_execute("CREATE TABLE early (a int); INSERT INTO early VALUES (1); DROP TABLE early").await.unwrap();
    target.batch_execute(&format!("RESTORE DATABASE locus FROM {location}")).await.unwrap();
    assert_eq!(dump(&new.url), dump(&old.url));
    target.batch_execute("INSERT INTO notes SELECT 'new' FROM generate_series(1, 20)").await.unwrap();
    assert_eq!(one(&target, "SELECT count(*) FROM notes").await, "40");
    let foreign = target.batch_execute(&format!("BACKUP DATABASE locus TO {location} WITH (incremental)")).await;
    assert_eq!(state(&foreign.unwrap_err()), "55000");

    for (number, moment) in moments.iter().enumerate() {
        let restore = format!("RESTORE DATABASE at{number} FROM {location} AS OF SYSTEM TIME '{moment}'");
        target.batch_execute(&restore).await.unwrap();
        let restored = connect(&of_database(&new.url, &format!("at{number}"))).await;
        assert_eq!(one(&restored, STATE).await, state_at(&source, moment).await, "{moment}");
        assert_eq!(one(&restored, "SELECT sum(balance) FROM accounts").await, "10000");
        assert_eq!(one(&restored, WRONG).await, "0");
        assert_eq!(one(&restored, "SELECT nextval('transfers_id_seq') > max(id) FROM transfers").await, "t");
    }
}

/// Returns true if a file in the directory, at any depth, has this text.
fn holds(directory: &Path, text: &str) -> bool {
    Command::new("grep").args(["-rqsaF", text]).arg(directory).status().expect("grep runs").success()
}

#[tokio::test]
async fn a_continuous_backup_outlives_its_gateway() {
    let (demo, directory) =
        (Demo::start(&["--nodes", "1", "--gateways", "2", "--empty"]), tempfile::tempdir().unwrap());
    let urls = [0, 1].map(|number| demo.report["sql_urls"][number].as_str().unwrap().to_owned());
    let (location, key) = (format!("file://{}/live", directory.path().display()), directory.path().join("key"));
    let first = connect(&urls[0]).await;
    first.batch_execute(BANK).await.unwrap();
    let start = format!("BACKUP DATABASE locus TO '{location}' WITH (continuous, every '500ms', passphrase 'sesame')");
    first.batch_execute(&start).await.unwrap();
    let working = async || {
        let gateway = column(&first, "SELECT gateway FROM locus.backups WHERE gateway IS NOT NULL").await.pop()?;
        urls.iter().position(|url| url.contains(&format!("@{gateway}/")))
    };
    let doomed = eventually("a gateway is at the backup", working).await;
    let (url, client) = (&urls[1 - doomed], connect(&urls[1 - doomed]).await);

    let has_begun = "SELECT clock_timestamp() > restorable_from FROM locus.backups";
    eventually("the clock is past the full backup", async || (one(&client, has_begun).await == "t").then_some(()))
        .await;

    let changes = [
        "UPDATE accounts SET balance = 0 WHERE id < 10; INSERT INTO transfers (source, target) VALUES (1, 2)",
        "DELETE FROM accounts WHERE id > 50; ALTER TABLE transfers ADD COLUMN amount int DEFAULT 3",
        "TRUNCATE transfers; INSERT INTO transfers (source, target) VALUES (3, 4)",
    ];
    let mut moments = Vec::new();
    for change in changes {
        client.batch_execute(change).await.unwrap();
        let moment = one(&client, "SELECT clock_timestamp()").await;
        let is_covered = format!("SELECT restorable_until >= '{moment}' FROM locus.backups");
        let is_over = format!("SELECT 1 AS OF SYSTEM TIME '{moment}'");
        eventually("the moment is over", async || client.batch_execute(&is_over).await.ok()).await;
        // The gateway is killed after the first change, and the others are made before its lease is over.
        if moments.len() != 1 {
            eventually("it is covered", async || (one(&client, &is_covered).await == "t").then_some(())).await;
        }
        if moments.is_empty() {
            signal(demo.pid("gateway", doomed as u64 + 1), "KILL");
        }
        moments.push(moment);
    }

    for (number, moment) in moments.iter().enumerate() {
        let from = format!("'{location}' AS OF SYSTEM TIME '{moment}' WITH (passphrase 'sesame')");
        client.batch_execute(&format!("RESTORE DATABASE at{number} FROM {from}")).await.unwrap();
        let restored = connect(&of_database(url, &format!("at{number}"))).await;
        assert_eq!(one(&restored, STATE).await, state_at(&client, moment).await, "{moment}");
    }
    fs::write(&key, "sesame\n").unwrap();
    assert!(verify(&location, &key).status.success());
    assert!(holds(&demo.directory, &location) && !holds(&demo.directory, "sesame"));
    client.batch_execute(&format!("BACKUP STOP '{location}'")).await.unwrap();
    assert_eq!(one(&client, "SELECT count(*) FROM locus.backups").await, "0");
}

#[tokio::test]
async fn damage_and_wrong_passphrases_are_told() {
    let (server, directory) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let client = connect(&server.url).await;
    client.batch_execute(BANK).await.unwrap();
    let (location, key) = (format!("file://{}/a/b", directory.path().display()), directory.path().join("key"));
    let refusal = async |statement: String| {
        let error = client.batch_execute(&statement).await.unwrap_err();
        assert!(!format!("{error:?}").contains("sesame"), "{error:?}");
        state(&error)
    };
    let restore =
        |passphrase: &str| format!("RESTORE DATABASE copy FROM '{location}' WITH (passphrase '{passphrase}')");
    client.batch_execute(&format!("BACKUP DATABASE locus TO '{location}' WITH (passphrase 'sesame')")).await.unwrap();
    assert_eq!(refusal(restore("sesame seed")).await, "22023");
    for (wrong, expected) in [
        ("s3://me:sesame@b/p", "22023"),
        ("s3://b/p?k=sesame", "22023"),
        ("file:sesame", "22023"),
        ("ftp://sesame", "0A000"),
    ] {
        assert_eq!(refusal(format!("BACKUP DATABASE locus TO '{wrong}'")).await, expected);
    }
    fs::write(&key, "sesame\n").unwrap();
    let verified = verify(&location, &key);
    assert!(verified.status.success() && String::from_utf8_lossy(&verified.stdout).contains("is whole, and encrypted"));

    let file = fs::read_dir(directory.path().join("a/b/data")).unwrap().next().unwrap().unwrap().path();
    let whole = fs::read(&file).unwrap();
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 4;
    for damaged in [&flipped[..], &whole[..whole.len() - 1], &[&whole[..], b"more"].concat(), b"", b"something else"] {
        fs::write(&file, damaged).unwrap();
        assert_eq!(refusal(restore("sesame")).await, "XX001");
    }
    let verified = verify(&location, &key);
    assert!(!verified.status.success() && String::from_utf8_lossy(&verified.stderr).contains("is damaged"));
    fs::write(&file, whole).unwrap();
    client.batch_execute(&restore("sesame")).await.unwrap();
    for view in ["locus.audit", "locus.statement_stats", "locus.sessions", "pg_stat_activity"] {
        let shown = column(&client, &format!("SELECT v::text FROM {view} v")).await.concat();
        assert!(!shown.is_empty() && !shown.contains("sesame"), "{shown}");
    }
}
