//! Bits are flipped in the files of real nodes.

use std::{fs, path::PathBuf};

use tokio_postgres::Client;

use crate::{
    between::Process,
    common::{column, connect, eventually, one},
    members::{Site, locus},
};

const DIGEST: &str = "SELECT md5(string_agg(v, '' ORDER BY k)) FROM t";

/// Three nodes with a table, and a gateway.
struct Cluster {
    site: Site,
    nodes: [Option<Process>; 3],
    gateway: Process,
    client: Client,
    digest: String,
}

impl Cluster {
    async fn start() -> Cluster {
        let site = Site::new(false);
        let founders = site.list(&[1, 2, 3]);
        let nodes = [1, 2, 3].map(|id| Some(site.start(id, &["--peers", &founders])));
        let gateway = Process::gateway(&founders, &["--insecure"]);
        let client = connect(&gateway.url()).await;
        for statement in [
            "CREATE TABLE t (k int PRIMARY KEY, v text)",
            "ALTER TABLE t SPLIT AT VALUES (0)",
            "INSERT INTO t SELECT n, md5(n::text) || md5((-n)::text) FROM generate_series(1, 3000) n",
        ] {
            client.batch_execute(statement).await.expect("a table");
        }
        let digest = one(&client, DIGEST).await;
        let cluster = Cluster { site, nodes, gateway, client, digest };
        cluster.await_clean().await;
        cluster
    }

    /// Stops a node, which flushes its engine, and flips a bit in the middle of each large file of this kind.
    async fn damage(&mut self, id: usize, part: &str, extension: &str) {
        let mut node = self.nodes[id - 1].take().expect("it runs");
        node.terminate();
        eventually("the node ends", async || node.has_ended().then_some(())).await;
        for file in fs::read_dir(self.site.data(id).join(part)).expect("files") {
            let path = file.expect("a file").path();
            let mut bytes =
                if path.extension() == Some(extension.as_ref()) { fs::read(&path).expect("bytes") } else { continue };
            // A segment of the log ends in zeros.
            if let Some(used @ 50_000..) = bytes.iter().rposition(|byte| *byte != 0) {
                bytes[used / 2] ^= 4;
                fs::write(path, bytes).expect("it is written");
            }
        }
    }

    fn restart(&mut self, id: usize, more: &[&str]) {
        self.nodes[id - 1] = Some(self.site.start(id, &[&["--peers", &self.site.list(&[1, 2, 3])], more].concat()));
    }

    /// Returns the exit code of `locus check`, and what it has printed.
    async fn check(&self, more: &[&str]) -> (Option<i32>, String) {
        let url = self.gateway.url();
        let output = locus(["check", "--url", &url].iter().chain(more).map(|word| word.to_string()).collect()).await;
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Waits until all copies are equal and all nodes vote. No query fails or answers otherwise meanwhile.
    async fn await_clean(&self) {
        let voting = "SELECT sum(value) FROM locus.metrics WHERE name = 'locus_node_voting'";
        eventually("all copies are equal", async || {
            assert_eq!(one(&self.client, DIGEST).await, self.digest);
            (one(&self.client, voting).await == "3" && self.check(&[]).await.0 == Some(0)).then_some(())
        })
        .await;
    }

    async fn await_put_aside(&self, id: usize) {
        let evidence = self.site.data(id).join("damaged");
        eventually("the store is put aside", async || {
            // Whatever meets the damage first: the start, a query or the check.
            assert_eq!(one(&self.client, DIGEST).await, self.digest);
            self.check(&[]).await;
            evidence.exists().then_some(())
        })
        .await;
        assert!(["engine", "log", "DAMAGED"].iter().all(|name| evidence.join(name).exists()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_flipped_bit_heals_by_itself() {
    let mut cluster = Cluster::start().await;
    for (id, part, extension) in [(3, "engine", "sst"), (2, "log", "log")] {
        cluster.damage(id, part, extension).await;
        cluster.restart(id, &[]);
        cluster.await_put_aside(id).await;
        cluster.await_clean().await;
    }
    assert_eq!(column(&cluster.client, "SELECT DISTINCT outcome FROM locus.checks").await, ["equal"]);
    let (code, said) = cluster.check(&["--range", "99", "--json"]).await;
    assert!(code == Some(1) && said.contains("there is no range 99"), "{code:?} {said}");
    // The two that were refilled have everything.
    cluster.nodes[0] = None;
    assert_eq!(one(&cluster.client, DIGEST).await, cluster.digest);
    eventually("a check tells who is missing", async || {
        let (code, said) = cluster.check(&["--range", "2"]).await;
        (code == Some(1) && said.contains("incomplete (n1 is silent, n2 agrees, n3 agrees)")).then_some(())
    })
    .await;
}

/// Each may have the only readable copy of something.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_damaged_nodes_keep_their_stores() {
    let mut cluster = Cluster::start().await;
    for id in 1..=3 {
        cluster.damage(id, "engine", "sst").await;
    }
    let logs = [1, 2, 3].map(|id| cluster.site.data(id).with_extension("txt"));
    for (id, log) in (1..).zip(&logs) {
        cluster.restart(id, &["--log-file", log.to_str().expect("a path")]);
    }
    let has_declined = |log: &PathBuf| fs::read_to_string(log).is_ok_and(|log| log.contains("the damaged store stays"));
    eventually("a node finds that it is needed", async || {
        if !(1..=3).any(|id| cluster.site.data(id).join("DAMAGED").exists()) {
            cluster.check(&[]).await;
        }
        logs.iter().any(has_declined).then_some(())
    })
    .await;
    assert!((1..=3).all(|id| !cluster.site.data(id).join("damaged").exists()));
}
