//! Logical replication on the wire: messages, positions, and who may have a slot.

use std::process::Command;

use bytes::Buf;

use crate::common::{Raw, Server, connect, error_field, eventually, message, one, query, startup, state};

const START: &str = "START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')";

fn replication(server: &Server, user: &str) -> Raw {
    let mut raw = Raw::connect(server.addr);
    raw.send(&startup(3 << 16, format!("user\0{user}\0database\0locus\0replication\0database\0\0").as_bytes()));
    raw
}

fn reader(server: &Server) -> Raw {
    let mut raw = replication(server, "locus");
    raw.until(b'Z');
    raw
}

/// Reads one transaction. Returns its messages in short, and the position behind it.
fn transaction(raw: &mut Raw) -> (String, u64) {
    let mut told = Vec::new();
    loop {
        let (tag, body) = raw.next().expect("a stream");
        assert!(matches!(tag, b'W' | b'd'), "{}", body.escape_ascii());
        match body[..] {
            [b'w', ..] if body[25] == b'C' => return (told.join(" "), (&body[1..]).get_u64()),
            [b'w', ..] if matches!(body[25], b'I' | b'U' | b'D') => told.push(row(body[25], &body[30..])),
            [b'w', ..] => told.push(char::from(body[25]).to_string()),
            _ => {}
        }
    }
}

/// Shows the change of a row as `U:K(1,-)N(2,x)`.
fn row(kind: u8, mut rest: &[u8]) -> String {
    let mut shown = format!("{}:", char::from(kind));
    while rest.has_remaining() {
        let kind = char::from(rest.get_u8());
        let values = (0..rest.get_u16()).map(|_| match rest.get_u8() {
            b'n' => "-".to_owned(),
            _ => {
                let length = rest.get_u32() as usize;
                String::from_utf8_lossy(&rest.copy_to_bytes(length)).into_owned()
            }
        });
        shown += &format!("{kind}({})", values.collect::<Vec<_>>().join(","));
    }
    shown
}

/// Confirms all before `lsn`, and ends the stream.
fn leave(raw: &mut Raw, lsn: u64) {
    let status = [&b"r"[..], &lsn.to_be_bytes(), &lsn.to_be_bytes(), &[0; 17]].concat();
    raw.send(&[message(b'd', &status), message(b'c', b"")].concat());
    assert!(raw.tags_until(b'Z').ends_with("cCCZ"));
}

#[tokio::test]
async fn a_stream_goes_on_where_it_was_confirmed() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = Server::start_in(directory.path(), &[]);
    let (client, mut raw) = (connect(&server.url).await, reader(&server));
    let run = async |text: &str| client.batch_execute(text).await.unwrap();
    run("CREATE TABLE t (k int PRIMARY KEY, v text); CREATE TABLE other (k int); CREATE PUBLICATION p FOR TABLE t")
        .await;
    run("INSERT INTO t VALUES (0, 'before')").await;
    assert_eq!(raw.ask(&query("CREATE_REPLICATION_SLOT s LOGICAL pgoutput")), "slot_name: s CREATE_REPLICATION_SLOT");
    run("INSERT INTO t VALUES (1, 'a'), (2, NULL); INSERT INTO other VALUES (1)").await;
    run("BEGIN; INSERT INTO t VALUES (3, 'undone'); ROLLBACK").await;
    run("UPDATE t SET v = 'b' WHERE k = 1; DELETE FROM t WHERE k = 2").await;
    run("ALTER TABLE t REPLICA IDENTITY FULL; UPDATE t SET v = 'c' WHERE k = 1").await;
    run("ALTER TABLE t ALTER k TYPE int8").await;
    run("ALTER PUBLICATION p SET (publish = 'insert, truncate')").await;
    run("DELETE FROM t WHERE k = 0").await;
    run("TRUNCATE t; INSERT INTO t VALUES (4, 'd')").await;
    raw.send(&query(START));
    let (first, behind_first) = transaction(&mut raw);
    assert_eq!(first, "B R I:N(1,a) I:N(2,-)");
    assert_eq!(transaction(&mut raw).0, "B D:K(2,-) U:N(1,b)");
    assert_eq!(reader(&server).ask(&query(START)), "55006");
    assert_eq!(state(&client.batch_execute("SELECT pg_drop_replication_slot('s')").await.unwrap_err()), "55006");
    leave(&mut raw, behind_first);

    server.kill();
    let server = Server::start_in(directory.path(), &[]);
    let (client, mut raw) = (connect(&server.url).await, reader(&server));
    raw.send(&query(START));
    for wanted in ["B R D:K(2,-) U:N(1,b)", "B R U:O(1,b)N(1,c)", "B R T I:N(4,d)"] {
        assert_eq!(transaction(&mut raw).0, wanted);
    }
    client.batch_execute("DROP PUBLICATION p").await.unwrap();
    assert_eq!(error_field(&raw.until(b'E').pop().unwrap().1, b'C').unwrap(), "42704");
}

#[tokio::test]
async fn what_cannot_be_done_is_refused() {
    let server = Server::start(&[]);
    let (client, mut raw) = (connect(&server.url).await, reader(&server));
    let schema = "CREATE ROLE plain LOGIN; CREATE ROLE follower LOGIN REPLICATION;
                  CREATE TABLE t (k int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t";
    client.batch_execute(schema).await.unwrap();
    assert_eq!(replication(&server, "plain").fatal(), "42501");
    replication(&server, "follower").until(b'Z');
    assert_eq!(Raw::session(server.addr).ask(&query("IDENTIFY_SYSTEM")), "42601");
    for (command, answer) in [
        (START, "42704"),
        ("CREATE_REPLICATION_SLOT s LOGICAL wal2json", "0A000"),
        ("CREATE_REPLICATION_SLOT s PHYSICAL", "0A000"),
        ("CREATE_REPLICATION_SLOT \"S\" LOGICAL pgoutput", "42602"),
        ("CREATE_REPLICATION_SLOT s LOGICAL pgoutput USE_SNAPSHOT", "25001"),
        (
            "CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput (SNAPSHOT 'nothing')",
            "slot_name: s CREATE_REPLICATION_SLOT",
        ),
        ("CREATE_REPLICATION_SLOT s LOGICAL pgoutput", "42710"),
        (&START.replace("'p'", "'q'"), "42704"),
        (&START.replace("'1'", "'4'"), "0A000"),
        (&START.replace("0/0", "FFFFFFFF/0"), "22023"),
        ("START_REPLICATION SLOT s LOGICAL 0/0 (", "42601"),
        ("INSERT INTO t VALUES (1); ALTER TABLE t ALTER k TYPE int8", "INSERT 0 1 0A000"),
    ] {
        assert_eq!(raw.ask(&query(command)), answer, "{command}");
    }
    let slots = "SELECT count(*) FROM pg_replication_slots WHERE temporary AND active";
    assert_eq!(one(&client, slots).await, "1");
    // A reader that says nothing is ended, and its temporary slot with it.
    raw.ask(&query("SET wal_sender_timeout = '1s'"));
    raw.send(&query(START));
    assert_eq!(raw.fatal(), "08006");
    eventually("the slot is gone", async || (one(&client, slots).await == "0").then_some(())).await;
}

#[tokio::test]
async fn pg_recvlogical_reads_up_to_a_position() {
    let server = Server::start(&[]);
    let client = connect(&server.url).await;
    let receive = |arguments: &str| {
        let mut command = Command::new("pg_recvlogical");
        let output = command.args(["-d", &server.url, "-S", "s"]).args(arguments.split(' ')).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    client.batch_execute("CREATE PUBLICATION p FOR ALL TABLES").await.unwrap();
    receive("--create-slot -P pgoutput");
    for (statement, has, lacks) in [
        ("CREATE TABLE t AS SELECT 'first' AS word", "first", "second"),
        ("INSERT INTO t VALUES ('second')", "second", "first"),
    ] {
        client.batch_execute(statement).await.unwrap();
        let end = one(&client, "SELECT pg_current_wal_lsn()").await;
        let read = receive(&format!("--start -n -f - -E {end} -o proto_version=1 -o publication_names=p"));
        assert!(read.contains(has) && !read.contains(lacks), "{read}");
        let is_free = "SELECT NOT active FROM pg_replication_slots";
        eventually("the slot is free", async || (one(&client, is_free).await == "t").then_some(())).await;
    }
    receive("--drop-slot");
}
