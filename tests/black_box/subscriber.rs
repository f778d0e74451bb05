//! A real PostgreSQL subscribes to Locus, and ends equal.

use std::{cell::Cell, net::SocketAddr};

use tokio_postgres::Client;

use crate::{
    common::{Demo, Server, address, column, connect, eventually, one, signal},
    live_postgres::Postgres,
};

/// Subscribes to the publication `everything` at whichever of the gateways answers.
async fn subscribe(subscriber: &Client, gateways: &[SocketAddr], options: &str) {
    let hosts = vec!["127.0.0.1"; gateways.len()].join(",");
    let ports: Vec<String> = gateways.iter().map(|gateway| gateway.port().to_string()).collect();
    let source = format!("host={hosts} port={} user=locus dbname=locus", ports.join(","));
    let statement = format!("CREATE SUBSCRIPTION copy CONNECTION '{source}' PUBLICATION everything {options}");
    subscriber.batch_execute(&statement).await.unwrap();
}

async fn await_copies(subscriber: &Client) {
    let copying = "SELECT count(*) FROM pg_subscription_rel WHERE srsubstate <> 'r'";
    eventually("the tables are copied", async || (one(subscriber, copying).await == "0").then_some(())).await;
}

async fn await_equal(locus: &Client, subscriber: &Client, table: &str) {
    let digest = format!(
        "SELECT count(*) || ' ' || coalesce(md5(string_agg(t::text, '' ORDER BY md5(t::text))), '') FROM {table} t"
    );
    let wanted = one(locus, &digest).await;
    eventually(&format!("{table} is equal"), async || (one(subscriber, &digest).await == wanted).then_some(())).await;
}

/// Moves money between accounts of different ranges, and notes each transfer, until `is_over`.
async fn transfer(url: &str, lane: u64, made: &Cell<u64>, is_over: &Cell<bool>) {
    let client = connect(url).await;
    for round in (0..).take_while(|_| !is_over.get()) {
        let (from, to, amount) = ((round * 7 + lane) % 40, (round * 11 + lane * 13) % 40, round % 9 + 1);
        let statements = format!(
            "UPDATE accounts SET balance = balance - {amount} WHERE id = {from};
             UPDATE accounts SET balance = balance + {amount} WHERE id = {to};
             INSERT INTO transfers VALUES ({lane}, {round}, {amount})"
        );
        // One may fail with the node.
        made.set(made.get() + u64::from(client.batch_execute(&statements).await.is_ok()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sums_stay_right_while_a_node_and_the_gateway_are_killed() {
    let (demo, postgres) =
        (Demo::start(&["--nodes", "3", "--gateways", "2", "--empty", "--insecure"]), Postgres::start());
    let urls = [0, 1].map(|number| demo.report["sql_urls"][number].as_str().unwrap());
    let (locus, subscriber) = (connect(urls[1]).await, connect(&postgres.url).await);
    let schema = "CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);
                  CREATE TABLE transfers (lane int, round int, amount int, PRIMARY KEY (lane, round))";
    subscriber.batch_execute(schema).await.unwrap();
    for statement in [
        schema,
        "INSERT INTO accounts SELECT id, 100 FROM generate_series(0, 39) id",
        "ALTER TABLE accounts SPLIT AT VALUES (10), (20), (30)",
        "CREATE PUBLICATION everything FOR ALL TABLES",
    ] {
        locus.batch_execute(statement).await.unwrap();
    }
    let (made, is_over) = (Cell::new(0), Cell::new(false));
    // Looks at the subscriber until it has transfers that were made after the call.
    let watch = async || {
        let wanted = made.get() + 60;
        eventually("transfers arrive", async || {
            assert_eq!(one(&subscriber, "SELECT sum(balance) FROM accounts").await, "4000");
            let arrived: u64 = one(&subscriber, "SELECT count(*) FROM transfers").await.parse().unwrap();
            (arrived >= wanted).then_some(())
        })
        .await
    };
    let faults = async {
        eventually("transfers before the copy", async || (made.get() > 20).then_some(())).await;
        subscribe(&subscriber, &urls.map(address), "").await;
        await_copies(&subscriber).await;
        watch().await;
        // The youngest range is one of the accounts.
        let leader = "SELECT leader FROM locus.ranges WHERE leader IS NOT NULL ORDER BY range_id DESC LIMIT 1";
        let leader = one(&locus, leader).await;
        signal(demo.pid("node", leader.parse().unwrap()), "KILL");
        watch().await;
        signal(demo.pid("gateway", 1), "KILL");
        watch().await;
        is_over.set(true);
    };
    tokio::join!(faults, transfer(urls[1], 0, &made, &is_over), transfer(urls[1], 1, &made, &is_over));
    for table in ["accounts", "transfers"] {
        await_equal(&locus, &subscriber, table).await;
    }
    subscriber.batch_execute("DROP SUBSCRIPTION copy").await.unwrap();
    assert_eq!(column(&locus, "SELECT slot_name FROM pg_replication_slots").await, [""; 0]);
}

const SCHEMA: &str = "
    CREATE TYPE mood AS ENUM ('sad', 'glad');
    CREATE TABLE people (id int PRIMARY KEY, mail text UNIQUE, mood mood, tags text[], doc jsonb, at timestamptz,
        price numeric(8, 2), twice int GENERATED ALWAYS AS (id * 2) STORED);
    CREATE TABLE heap (a int, b text);
    ALTER TABLE heap REPLICA IDENTITY FULL;
    CREATE TABLE coded (code text NOT NULL, n int);
    CREATE UNIQUE INDEX by_code ON coded (code);
    ALTER TABLE coded REPLICA IDENTITY USING INDEX by_code;
    CREATE TABLE parent (id int PRIMARY KEY, filler text);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE)";

/// Transactions of Locus, each with what the subscriber's owner does before it.
const STEPS: &[(&str, &str)] = &[
    (
        "",
        "INSERT INTO people SELECT n, 'm' || n, 'glad', ARRAY['ä', NULL], '{\"a\": 1}', now(), n / 3.0 FROM generate_series(1, 9) n",
    ),
    (
        "",
        "UPDATE people SET id = 20 WHERE id = 2; DELETE FROM people WHERE id = 9; INSERT INTO people VALUES (0, 'm9')",
    ),
    // Two rows swap a unique value.
    (
        "",
        "UPDATE people SET mail = NULL WHERE id = 3; UPDATE people SET mail = 'm3' WHERE id = 1; UPDATE people SET mail = 'm1' WHERE id = 3",
    ),
    (
        "",
        "INSERT INTO heap VALUES (1, 'x'), (1, 'x'), (2, NULL); INSERT INTO coded VALUES ('a', 1), ('b', 2), ('c', 3)",
    ),
    ("", "UPDATE heap SET a = a + 1; UPDATE coded SET code = 'z' WHERE n = 1; UPDATE coded SET code = 'a' WHERE n = 2"),
    ("", "DELETE FROM heap WHERE b IS NULL; DELETE FROM coded WHERE n = 3; UPDATE coded SET n = n + 10"),
    ("", "INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1, 1)"),
    // Loaded in bulk, with timestamps from before the commit.
    (
        "",
        "TRUNCATE parent, child; INSERT INTO parent SELECT n, repeat('x', 400) FROM generate_series(1, 10000) n; INSERT INTO child VALUES (7, 7), (8, 8)",
    ),
    // Written early, and sorted on disk.
    ("", "UPDATE parent SET filler = repeat('y', 400) WHERE id > 5; DELETE FROM parent WHERE id = 7"),
    (
        "ALTER TABLE people ADD COLUMN more int DEFAULT 5",
        "ALTER TABLE people ADD COLUMN more int DEFAULT 5; UPDATE people SET more = 6 WHERE id = 1",
    ),
    // Rewrites, and what follows them in their transaction.
    (
        "ALTER TABLE coded ADD PRIMARY KEY (code)",
        "ALTER TABLE coded ADD PRIMARY KEY (code); UPDATE coded SET n = 0 WHERE code = 'z'",
    ),
    (
        "ALTER TABLE heap ALTER b TYPE varchar(9)",
        "ALTER TABLE heap ALTER b TYPE varchar(9) USING b || ''; INSERT INTO heap SELECT n FROM generate_series(10, 9000) n",
    ),
    ("ALTER TYPE mood ADD VALUE 'calm'", "ALTER TYPE mood ADD VALUE 'calm'"),
    ("", "UPDATE people SET mood = 'calm' WHERE id = 4"),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_kinds_of_changes_arrive() {
    let (server, postgres) = (Server::start(&[]), Postgres::start());
    let (locus, subscriber) = (connect(&server.url).await, connect(&postgres.url).await);
    for client in [&locus, &subscriber] {
        client.batch_execute(SCHEMA).await.unwrap();
        client.batch_execute("SET TimeZone = 'UTC'").await.unwrap();
    }
    locus.batch_execute("CREATE PUBLICATION everything FOR TABLE people, heap, coded, parent, child").await.unwrap();
    subscribe(&subscriber, &[server.addr], "WITH (binary = true, streaming = true)").await;
    await_copies(&subscriber).await;
    for (at_subscriber, step) in STEPS {
        subscriber.batch_execute(at_subscriber).await.unwrap();
        locus.batch_execute(step).await.unwrap_or_else(|error| panic!("{step}: {error:?}"));
        for table in ["people", "heap", "coded", "parent", "child"].into_iter().filter(|table| step.contains(table)) {
            await_equal(&locus, &subscriber, table).await;
        }
    }
}
