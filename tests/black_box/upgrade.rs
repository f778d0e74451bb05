//! Every process of a cluster is upgraded under writes, one after the other.
//!
//! `LOCUS_PREVIOUS=path` names the binary of the previous release. Without it that is this binary, told that it speaks one version
//! less: it then writes only the old formats, though it could read the new ones.

use std::{
    cell::{Cell, RefCell},
    net::{SocketAddr, TcpListener},
    process::{Command, Output, Stdio},
    time::Duration,
};

use serde_json::Value;
use storage::Versions;

use crate::{
    between::{CLUSTER, Process},
    common::{LOCUS, column, connect, eventually, one},
};

/// Three nodes, then two gateways.
const PROCESSES: usize = 5;
const NODES: usize = 3;
/// Between two writes, so that the test leaves the processors to others.
const PACE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq)]
enum Release {
    Previous,
    Next,
}

impl Release {
    fn command(self) -> Command {
        let previous = std::env::var_os("LOCUS_PREVIOUS");
        let is_pretended = previous.is_none() && self == Release::Previous;
        let mut command = Command::new(previous.filter(|_| self == Release::Previous).unwrap_or_else(|| LOCUS.into()));
        if is_pretended {
            command.arg(format!("--speak-versions={}-{}", Versions::BINARY.oldest, self.newest()));
        }
        command
    }

    /// Each release speaks one version more than the one before.
    fn newest(self) -> u16 {
        Versions::BINARY.newest.0 - u16::from(self == Release::Previous)
    }
}

struct Site {
    directory: tempfile::TempDir,
    /// Of the processes, and of one more node.
    addresses: Vec<SocketAddr>,
    processes: RefCell<Vec<Process>>,
    /// The gateway that the writer is to use, and the one that it uses.
    doors: (Cell<usize>, Cell<usize>),
    written: Cell<u64>,
}

impl Site {
    fn start() -> Site {
        let listen = |_| storage::shell::listen_on_lasting_port([127, 0, 0, 1].into()).expect("a port");
        let listeners: Vec<TcpListener> = (0..=PROCESSES).map(listen).collect();
        let site = Site {
            directory: tempfile::tempdir().expect("a directory"),
            addresses: listeners.into_iter().map(|listener| listener.local_addr().expect("an address")).collect(),
            processes: RefCell::default(),
            doors: (Cell::new(NODES), Cell::new(NODES)),
            written: Cell::new(0),
        };
        site.processes.replace((0..PROCESSES).map(|place| site.spawn(place, Release::Previous)).collect());
        site
    }

    fn nodes(&self) -> String {
        (0..NODES).map(|place| format!("{}={}", place + 1, self.addresses[place])).collect::<Vec<_>>().join(",")
    }

    fn url(&self, place: usize) -> String {
        format!("postgresql://locus@{}/locus", self.addresses[place])
    }

    fn command(&self, place: usize, release: Release) -> Command {
        let (id, address) = (place + 1, self.addresses[place]);
        let line = match place {
            ..NODES => format!("node --id {id} --listen {address} --data {id} --peers {}", self.nodes()),
            PROCESSES => format!("node --id {id} --listen {address} --data {id} --join {}", self.addresses[1]),
            _ => format!("gateway --sql-addr {address} --nodes {}", self.nodes()),
        };
        let mut command = release.command();
        command.args(line.split(' ')).args(["--insecure", "--cluster", CLUSTER]).current_dir(self.directory.path());
        command
    }

    fn spawn(&self, place: usize, release: Release) -> Process {
        Process::spawn(self.command(place, release), if place < NODES { "node " } else { "SQL: " })
    }

    /// Sends SIGTERM, to a gateway once the writer has left it.
    async fn stop(&self, place: usize) {
        if place >= NODES {
            self.doors.0.set(if place == NODES { NODES + 1 } else { NODES });
            eventually("the writer leaves", async || (self.doors.1.get() != place).then_some(())).await;
        }
        self.processes.borrow()[place].terminate();
        eventually("it ends", async || self.processes.borrow_mut()[place].has_ended().then_some(())).await;
    }

    /// Restarts a process, and waits as an operator does before the next.
    async fn install(&self, place: usize, release: Release) {
        if !self.processes.borrow_mut()[place].has_ended() {
            self.stop(place).await;
        }
        let process = self.spawn(place, release);
        self.processes.borrow_mut()[place] = process;
        let wanted = self.written.get() + 3;
        eventually("the next may be stopped", async || {
            let status: Value = serde_json::from_str(&self.tool("status --json").await).ok()?;
            (status["may_stop_a_node"] == true && self.written.get() >= wanted).then_some(())
        })
        .await;
    }

    /// What a tool of the newer release prints.
    async fn tool(&self, words: &str) -> String {
        let mut command = Release::Next.command();
        command.args(words.split(' ')).args(["--cluster", CLUSTER, "--nodes", &self.nodes()]);
        String::from_utf8_lossy(&run(command).await.stdout).into_owned()
    }

    /// The last words of a process of the previous release.
    async fn refusal(&self, place: usize) -> String {
        let output = run(self.command(place, Release::Previous)).await;
        assert_eq!(output.status.code(), Some(1));
        String::from_utf8_lossy(&output.stderr).lines().last().unwrap_or_default().to_owned()
    }

    async fn write_until(&self, is_over: &Cell<bool>) {
        while !is_over.get() {
            let door = self.doors.0.get();
            let client = connect(&self.url(door)).await;
            self.doors.1.set(door);
            while !is_over.get() && self.doors.0.get() == door {
                let text = format!("UPDATE t SET v = v + 1 WHERE k = {}", self.written.get() % 3);
                client.batch_execute(&text).await.expect("no write fails");
                self.written.set(self.written.get() + 1);
                tokio::time::sleep(PACE).await;
            }
        }
    }
}

async fn run(mut command: Command) -> Output {
    tokio::task::spawn_blocking(move || command.stdin(Stdio::null()).output().expect("locus runs"))
        .await
        .expect("no panic")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_process_is_upgraded_under_writes() {
    let (site, is_over) = (Site::start(), Cell::new(false));
    let (old, new) = (Release::Previous.newest(), Release::Next.newest());
    let client = connect(&site.url(NODES)).await;
    let schema = "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (0, 0), (1, 0), (2, 0); \
                  ALTER TABLE t SPLIT AT VALUES (1), (2)";
    for statement in schema.split(';') {
        client.batch_execute(statement).await.expect("a table");
    }
    let await_standing = async |wanted: String| {
        eventually(&wanted, async || site.tool("node ls").await.contains(&wanted).then_some(())).await;
    };
    let operator = async {
        await_standing(format!("The cluster is at version {old}.")).await;
        assert!(site.tool("node hold-version").await.contains("held"));
        for place in 0..PROCESSES - 1 {
            site.install(place, Release::Next).await;
        }
        await_standing(format!("a gateway or tool at node 1 speaks no more than {old}")).await;
        site.install(PROCESSES - 1, Release::Next).await;
        // The way back is open.
        site.install(0, Release::Previous).await;
        await_standing(format!("at version {old}, and held there until `locus node raise-version`; node 1 speaks"))
            .await;
        site.install(0, Release::Next).await;
        let raised = site.tool("node raise-version").await;
        assert!(raised.ends_with(&format!("The cluster is at version {new}.\n")), "{raised}");
        // Now it is closed.
        for (place, what) in [(0, "the data in 1"), (NODES, "the cluster")] {
            site.stop(place).await;
            let said = site.refusal(place).await;
            assert!(
                said.contains("this binary is too old") && said.contains(&format!("{what} is at version {new}")),
                "{said}"
            );
            site.install(place, Release::Next).await;
        }
        let joiner = site.refusal(PROCESSES).await;
        assert!(joiner.contains("cannot join") && joiner.contains("this binary is too old"), "{joiner}");
        is_over.set(true);
    };
    tokio::join!(site.write_until(&is_over), operator);
    let client = connect(&site.url(NODES)).await;
    assert_eq!(one(&client, "SELECT sum(v) FROM t").await, site.written.get().to_string());
    let versions =
        "SELECT DISTINCT ready_for_version || ' ' || cluster_version || ' ' || is_version_held FROM locus.nodes";
    let wanted = [format!("{new} {new} false")];
    eventually("all nodes tell the new version", async || (column(&client, versions).await == wanted).then_some(()))
        .await;
}
