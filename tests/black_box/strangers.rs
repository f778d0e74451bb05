//! What somebody gets to see and to hold up who may do nothing: values of others' rows, and places at the door.

use std::{collections::BTreeSet, net::SocketAddr};

use tokio::net::TcpSocket;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

use crate::{
    common::{Raw, Server, column, drive, error_field, eventually, one, startup, state},
    sign_in::{PASSWORD, Secure, connect, run},
};

/// Stands in keys, rows and literals of the victim.
const MARKER: &str = "XYZZYVALUE";
/// Is what the victim is called.
const NAME: &str = "xyzzyname";

/// The system views in which each text can be seen.
async fn seen(client: &Client, texts: [&str; 2]) -> [BTreeSet<String>; 2] {
    let views = "SELECT n.nspname || '.' || c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
        WHERE n.nspname IN ('pg_catalog', 'information_schema') \
        UNION SELECT 'locus.' || view_name FROM locus.view_columns ORDER BY 1";
    let mut found = [BTreeSet::new(), BTreeSet::new()];
    let views = column(client, views).await;
    assert!(views.len() > 100, "{views:?}");
    for view in views {
        let messages = match client.simple_query(&format!("SELECT * FROM {view}")).await {
            Ok(messages) => messages,
            Err(error) if state(&error) == "42501" => continue,
            Err(error) => panic!("{view}: {error:?}"),
        };
        for message in messages {
            let SimpleQueryMessage::Row(row) = message else { continue };
            let shown: Vec<&str> = (0..row.len()).filter_map(|column| row.get(column)).collect();
            for (found, text) in found.iter_mut().zip(texts) {
                if shown.iter().any(|value| value.contains(text)) {
                    found.insert(view.clone());
                }
            }
        }
    }
    found
}

fn set(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[tokio::test]
async fn no_system_view_shows_values_of_others() {
    let secure = Secure::start();
    let (url, owner) = (&secure.server.url, secure.owner().await);
    run(&owner, &format!("CREATE ROLE mallory LOGIN PASSWORD '{PASSWORD}'; GRANT CREATE ON SCHEMA public TO public"))
        .await;
    run(&owner, &format!("CREATE ROLE {NAME} LOGIN PASSWORD '{PASSWORD}'")).await;
    let victim = connect(url, NAME, PASSWORD, "").await.expect("a session");
    run(&victim, "CREATE TABLE private (k text PRIMARY KEY, v text UNIQUE)").await;
    run(&victim, &format!("INSERT INTO private VALUES ('a', 'b'), ('{MARKER}', '{MARKER}')")).await;
    run(&victim, &format!("ALTER TABLE private SPLIT AT VALUES ('{MARKER}')")).await;
    for number in 0..30 {
        run(&victim, &format!("UPDATE private SET v = '{MARKER}{number}' WHERE k = '{MARKER}' AND v <> 'x{MARKER}'"))
            .await;
    }
    let waiter = connect(url, NAME, PASSWORD, "").await.expect("a session");
    let update = format!("UPDATE private SET v = 'c' WHERE k = '{MARKER}'");
    // They get into each other's way.
    run(&victim, "BEGIN").await;
    one(&victim, &format!("SELECT v FROM private WHERE k = '{MARKER}'")).await;
    run(&waiter, &format!("UPDATE private SET v = 'd' WHERE k = '{MARKER}'")).await;
    victim.batch_execute(&update).await.expect_err("what was read has changed");
    run(&victim, "ROLLBACK").await;
    run(&victim, "BEGIN").await;
    run(&victim, &update).await;
    let waits = async {
        let _ = waiter.batch_execute(&update).await;
    };
    let looks = async {
        let waiting = "SELECT count(*) FROM locus.lock_waits";
        eventually("a wait", async || (one(&owner, waiting).await != "0").then_some(())).await;
        // Requests are counted about once a second.
        let heat = format!("SELECT count(*) FROM locus.range_heat WHERE start_key LIKE '%{MARKER}%'");
        eventually("heat", async || (one(&owner, &heat).await != "0").then_some(())).await;
        // Who may see it does.
        let [values, _] = seen(&owner, [MARKER, NAME]).await;
        let known = [
            "locus.conflicts",
            "locus.lock_waits",
            "locus.range_heat",
            "locus.ranges",
            "locus.sessions",
            "locus.statement_stats",
            "pg_catalog.pg_stat_activity",
        ];
        assert_eq!(values, set(&known));
        let mallory = connect(url, "mallory", PASSWORD, "").await.expect("a session");
        let [values, names] = seen(&mallory, [MARKER, NAME]).await;
        assert_eq!(values, set(&[]));
        // Whose a thing is, is no secret in PostgreSQL. A view that is new here needs a reason.
        let open = [
            "locus.sessions",
            "locus.statement_stats",
            "pg_catalog.pg_roles",
            "pg_catalog.pg_stat_activity",
            "pg_catalog.pg_tables",
            "pg_catalog.pg_user",
        ];
        assert_eq!(names, set(&open));
        run(&victim, "ROLLBACK").await;
    };
    tokio::join!(waits, looks);
}

/// A connection that comes from another address of this machine.
async fn from(address: [u8; 4], server: &Server, user: &str, password: &str) -> Result<Client, tokio_postgres::Error> {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(SocketAddr::from((address, 0))).expect("all of 127.0.0.0/8 is this machine");
    let stream = socket.connect(server.addr).await.expect("a connection");
    let mut config: tokio_postgres::Config = server.url.parse().expect("a URL");
    let (client, connection) = config.user(user).password(password).connect_raw(stream, NoTls).await?;
    drive(connection);
    Ok(client)
}

#[tokio::test]
async fn who_has_not_signed_in_takes_no_place_of_a_session() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Server::start_secure_with(directory.path(), &["--connections-max", "6"]);
    let pass = crate::sign_in::owner_pass(&directory.path().join("secrets"));
    let owner = from([127, 0, 0, 1], &server, "locus", &pass).await.expect("the owner gets in");
    run(&owner, &format!("CREATE ROLE clerk LOGIN PASSWORD '{PASSWORD}'")).await;
    // They say who they want to be, and then nothing.
    let strangers: Vec<Raw> = (0..30)
        .map(|_| {
            let mut raw = Raw::connect(server.addr);
            raw.send(&startup(3 << 16, b"user\0clerk\0database\0locus\0\0"));
            assert_eq!(raw.until(b'R').len(), 1, "asked for a password");
            raw
        })
        .collect();
    let mut clerks = Vec::new();
    for _ in 0..2 {
        clerks.push(from([127, 0, 0, 2], &server, "clerk", PASSWORD).await.expect("there is room"));
    }
    // Of six places three are for superusers, and one of the others is taken by one.
    let refused = from([127, 0, 0, 2], &server, "clerk", PASSWORD).await.expect_err("no room");
    assert_eq!(state(&refused), "53300");
    from([127, 0, 0, 2], &server, "locus", &pass).await.expect("a superuser finds a place");
    drop(strangers);
}

#[tokio::test]
async fn an_address_that_floods_the_door_holds_up_no_other() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Server::start_secure_with(directory.path(), &["--connections-max", "9"]);
    let pass = crate::sign_in::owner_pass(&directory.path().join("secrets"));
    let owner = from([127, 0, 0, 1], &server, "locus", &pass).await.expect("the owner gets in");
    run(&owner, &format!("CREATE ROLE clerk LOGIN PASSWORD '{PASSWORD}'")).await;
    let silent: Vec<Raw> = (0..65).map(|_| Raw::connect(server.addr)).collect();
    from([127, 0, 0, 2], &server, "clerk", PASSWORD).await.expect("another address gets in");
    // One had to go for the last of them, and one for the clerk. The others are closed after a while.
    let told = silent.into_iter().filter_map(|mut raw| raw.next());
    let told: Vec<_> = told.map(|(_, body)| error_field(&body, b'C')).collect();
    assert!(!told.is_empty() && told.iter().all(|state| state.as_deref() == Some("53300")), "{told:?}");
}

#[tokio::test]
async fn silent_sockets_do_not_use_up_the_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Server::start_with_file_limit(directory.path(), 256);
    let old = crate::common::connect(&server.url).await;
    let doors = [server.addr, server.page_addr()];
    let silent: Vec<Raw> = (0..300).flat_map(|_| doors.map(Raw::connect)).collect();
    // Newcomers have the address of the flood, and do not wait until it has timed out.
    #[allow(clippy::disallowed_methods)]
    let start = std::time::Instant::now();
    assert_eq!(one(&crate::common::connect(&server.url).await, "SELECT 1").await, "1");
    let mut browser = Raw::connect(server.page_addr());
    browser.send(b"GET /pg HTTP/1.1\r\nHost: localhost\r\n\r\n");
    let mut status = [0; 12];
    std::io::Read::read_exact(&mut browser.stream, &mut status).expect("an answer");
    assert_eq!(&status, b"HTTP/1.1 426");
    assert!(start.elapsed().as_secs() < 5);
    run(&old, "SET work_mem = '64kB'").await;
    assert_eq!(one(&old, "SELECT n FROM generate_series(1, 20000) n ORDER BY -n OFFSET 19999").await, "1");
    drop(silent);
}
