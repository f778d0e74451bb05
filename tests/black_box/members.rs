//! A cluster of real processes grows and shrinks under writes.

use std::{
    cell::Cell,
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    process::{Command, Output, Stdio},
    sync::Arc,
};

use base::Runtime;
use serde_json::Value;
use storage::{
    Cluster, Policies,
    router::{Router, RouterOptions},
    shell::{TcpClient, TokioRuntime, Transport},
};

use crate::{
    between::{CLUSTER, Process},
    common::{LOCUS, PATIENCE, column, connect, eventually, one},
};

/// Where nodes keep their data and listen; node N has `addresses[N]`.
pub struct Site {
    directory: tempfile::TempDir,
    addresses: Vec<SocketAddr>,
    security: Vec<String>,
}

impl Site {
    pub fn new(is_secure: bool) -> Site {
        let directory = tempfile::tempdir().expect("a directory");
        let listeners: Vec<TcpListener> =
            (0..7).map(|_| storage::shell::listen_on_lasting_port([127, 0, 0, 1].into()).expect("a port")).collect();
        let addresses = listeners.iter().map(|listener| listener.local_addr().expect("an address")).collect();
        let secrets = format!("--secrets={}", directory.path().join("secrets").display());
        Site { directory, addresses, security: if is_secure { vec![secrets] } else { Vec::new() } }
    }

    pub fn list(&self, ids: &[usize]) -> String {
        ids.iter().map(|id| format!("{id}={}", self.addresses[*id])).collect::<Vec<_>>().join(",")
    }

    pub fn data(&self, place: usize) -> std::path::PathBuf {
        self.directory.path().join(format!("node-{place}"))
    }

    /// The command line of node `id` in the place of node `place`.
    fn command(&self, id: usize, place: usize, cluster: &str, more: &[&str]) -> Vec<String> {
        let data = self.data(place);
        let line =
            format!("node --id {id} --listen {} --data {} --cluster {cluster}", self.addresses[place], data.display());
        let security = self.security.first().map_or("--insecure", String::as_str);
        line.split(' ').chain([security]).chain(more.iter().copied()).map(str::to_owned).collect()
    }

    pub fn start(&self, id: usize, more: &[&str]) -> Process {
        self.start_at(id, id, more)
    }

    pub fn start_at(&self, id: usize, place: usize, more: &[&str]) -> Process {
        Process::start(&self.command(id, place, CLUSTER, more).iter().map(String::as_str).collect::<Vec<_>>(), "node ")
    }

    pub fn join(&self, id: usize, contact: usize) -> Process {
        self.start(id, &["--join", &self.addresses[contact].to_string()])
    }

    /// What a node says that is turned away.
    pub async fn refusal(&self, id: usize, place: usize, cluster: &str, more: &[&str]) -> String {
        let output = locus(self.command(id, place, cluster, more)).await;
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    /// Runs `locus node …`, which knows of one node only.
    async fn tool(&self, contact: usize, words: &str) -> Output {
        let line = format!("node {words} --json --cluster {CLUSTER} --nodes {}", self.list(&[contact]));
        locus(line.split(' ').map(str::to_owned).chain(self.security.clone()).collect()).await
    }

    /// The last line of the progress of an order that succeeds.
    pub async fn order(&self, contact: usize, words: &str) -> Value {
        let output = self.tool(contact, words).await;
        assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_str(String::from_utf8_lossy(&output.stdout).lines().last().expect("a line")).expect("JSON")
    }

    /// Gives an order that cannot be carried out, and returns what the tool says that it waits for.
    async fn obstacle(&self, contact: usize, words: &str) -> String {
        let line = format!("node {words} --stop-with-stdin --cluster {CLUSTER} --nodes {}", self.list(&[contact]));
        let mut command = Command::new(LOCUS);
        command.args(line.split(' ')).stdin(Stdio::piped()).stdout(Stdio::piped());
        let run = move || {
            let mut tool = command.spawn().expect("locus runs");
            let mut lines = BufReader::new(tool.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
            let found = lines.find(|line| line.contains("it waits, because no"));
            tool.kill().and_then(|()| tool.wait()).expect("it ends");
            found.expect("an obstacle")
        };
        tokio::task::spawn_blocking(run).await.expect("no panic")
    }

    /// Waits until the members, in order, have numbers of replicas that are `wanted`.
    pub async fn await_replicas(&self, contact: usize, wanted: impl Fn(&[u64]) -> bool) {
        eventually("replicas move", async || {
            let rows: Vec<Value> = serde_json::from_slice(&self.tool(contact, "ls").await.stdout).ok()?;
            wanted(&rows.iter().filter_map(|row| row["replicas"].as_u64()).collect::<Vec<u64>>()).then_some(())
        })
        .await;
    }
}

pub async fn locus(arguments: Vec<String>) -> Output {
    let run = move || Command::new(LOCUS).args(arguments).stdin(Stdio::null()).output().expect("locus runs");
    tokio::task::spawn_blocking(run).await.expect("no panic")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_become_five_and_three_under_writes() {
    let site = Site::new(false);
    let founders = site.list(&[1, 2, 3]);
    let mut nodes: Vec<Process> = (1..=3).map(|id| site.start(id, &["--peers", &founders])).collect();
    // It knows only the nodes that will leave.
    let gateway = Process::gateway(&site.list(&[1, 2]), &["--insecure"]);
    let client = connect(&gateway.url()).await;
    let schema = "CREATE TABLE t (k int PRIMARY KEY, v int); ALTER TABLE t SPLIT AT VALUES (1), (2), (3), (4), (5)";
    for statement in schema.split(';') {
        client.batch_execute(statement).await.expect("a table");
    }
    let (written, is_over) = (Cell::new(0), Cell::new(false));
    let writer = async {
        while !is_over.get() {
            let row =
                format!("INSERT INTO t VALUES ({}, 1) ON CONFLICT (k) DO UPDATE SET v = t.v + 1", written.get() % 6);
            client.batch_execute(&row).await.expect("no write fails");
            written.set(written.get() + 1);
        }
    };
    let operator = async {
        nodes.extend([site.join(4, 1), site.join(5, 4)]);
        site.await_replicas(5, |counts| counts.len() == 5 && counts.iter().all(|count| count.abs_diff(counts[0]) <= 1))
            .await;
        // SQL gives the same orders as the tool.
        let admin = connect(&gateway.url()).await;
        for (order, state) in [("DRAIN", "draining"), ("RECOMMISSION", "active")] {
            admin.batch_execute(&format!("ALTER NODE 3 {order}")).await.expect("an order");
            assert_eq!(one(&admin, "SELECT state FROM locus.members WHERE node_id = 3").await, state);
        }
        assert_eq!(site.order(4, "drain 1").await["leaders"], 0);
        assert_eq!(site.order(4, "decommission 1").await["state"], "decommissioned");
        eventually("node 1 ends", async || nodes[0].has_ended().then_some(())).await;
        // The second dies first.
        drop(nodes.remove(1));
        assert_eq!(site.order(5, "decommission 2").await["state"], "decommissioned");
        is_over.set(true);
    };
    tokio::join!(writer, operator);
    assert_eq!(column(&client, "SELECT node_id FROM locus.nodes WHERE is_live ORDER BY 1").await, ["3", "4", "5"]);
    assert_eq!(column(&client, "SELECT DISTINCT replicas::text FROM locus.ranges").await, ["{3,4,5}"]);
    let gone = "SELECT node_id FROM locus.members WHERE state = 'decommissioned' AND replicas = 0 AND NOT is_live";
    assert_eq!(column(&client, gone).await, ["1", "2"]);
    let too_few = String::from_utf8_lossy(&site.tool(3, "decommission 3").await.stderr).into_owned();
    assert!(too_few.contains("too few nodes would be left"), "{too_few}");
    for (id, place, cluster, expected) in [
        (2, 2, CLUSTER, "n2 was decommissioned"),
        (4, 6, CLUSTER, "the id 4 is taken"),
        (7, 0, "elsewhere", "belongs to cluster"),
    ] {
        let said = site.refusal(id, place, cluster, &["--join", &site.addresses[3].to_string()]).await;
        assert!(said.contains(expected), "{said}");
    }
    // The two that joined have everything, and find each other without being told.
    nodes.clear();
    nodes.extend([4, 5].map(|id| site.start(id, &[])));
    assert_eq!(one(&client, "SELECT sum(v) FROM t").await, written.get().to_string());
    assert!(written.get() > 20, "only {} writes", written.get());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_becomes_replicated_over_tls() {
    let site = Site::new(true);
    let _nodes = [site.start(1, &[]), site.join(2, 1), site.join(3, 2)];
    site.await_replicas(3, |counts| counts == [2, 2, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_not_at_its_address_is_refused_and_keeps_its_id() {
    for site in [Site::new(false), Site::new(true)] {
        let (_founder, _stranger) = (site.start(1, &[]), site.start_at(1, 5, &[]));
        let contact = site.addresses[1].to_string();
        for (place, problem) in [(6, "Connection refused"), (5, "another process answers there")] {
            let wrong = site.addresses[place].to_string();
            let said = site.refusal(2, 2, CLUSTER, &["--join", &contact, "--advertise", &wrong]).await;
            assert!(said.contains(&format!("does not reach n2 at {wrong}: {problem}")), "{said}");
        }
        let _joined = site.join(2, 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_that_waits_says_why() {
    let site = Site::new(false);
    let _nodes = [site.start(1, &[]), site.join(2, 1), site.join(3, 1)];
    site.await_replicas(1, |counts| counts == [2, 2, 2]).await;
    drop(site.join(4, 1));
    let said = site.obstacle(1, "decommission 3").await;
    // The system range may have been left before node 4 was missed.
    let names = |range| said.contains(&format!("no node can take its copy of range {range} (node 4 does not answer)"));
    assert!(names(1) || names(2), "{said}");
    site.order(1, "drain 2").await;
    let said = site.obstacle(1, "drain 1").await;
    assert!(said.contains("no other node can lead range") && said.contains("node 2 is draining"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_ends_a_running_node_with_an_ordinary_failure() {
    let site = Site::new(false);
    let data = site.data(1);
    std::fs::create_dir(&data).expect("a directory");
    std::fs::write(data.join("IDENTITY"), format!("cluster {CLUSTER:?}\nnode 1\nversion 6\n")).expect("a file");
    // The thread of the log writes this file when the cluster raises its version.
    std::os::unix::fs::symlink("/dev/full", data.join("IDENTITY.tmp")).expect("a link");
    let said = site.refusal(1, 1, CLUSTER, &[]).await;
    let last = said.lines().last().expect("a line");
    assert!(last.contains("the node must stop") && last.contains("the disk is full"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copies_move_to_zones_that_have_none() {
    let site = Site::new(false);
    let (founders, contact) = (site.list(&[1, 2, 3]), site.addresses[1].to_string());
    let mut nodes: Vec<Process> =
        (1..=3).map(|id| site.start(id, &["--peers", &founders, "--locality", "zone=a"])).collect();
    let gateway = Process::gateway(&founders, &["--insecure"]);
    let client = connect(&gateway.url()).await;
    for statement in ["CREATE TABLE t (k int PRIMARY KEY)", "ALTER TABLE t SPLIT AT VALUES (1), (2), (3), (4)"] {
        client.batch_execute(statement).await.expect("a table");
    }
    nodes.extend(
        [(4, "zone=b"), (5, "zone=c")].map(|(id, zone)| site.start(id, &["--join", &contact, "--locality", zone])),
    );
    let zones = "SELECT DISTINCT string_agg(locality, ' ' ORDER BY locality) \
                 FROM locus.ranges JOIN locus.nodes ON node_id = ANY (replicas) WHERE range_id > 1 GROUP BY range_id";
    eventually("each zone has a copy", async || {
        (column(&client, zones).await == ["zone=a zone=b zone=c"]).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_lie_where_they_wish_and_leaders_follow_their_gateway() {
    let site = Site::new(false);
    let (founders, contact) = (site.list(&[1, 2, 3]), site.addresses[1].to_string());
    let places = ["region=us", "region=us", "region=eu,zone=a", "region=eu,zone=b", "region=eu,zone=c"];
    let way_in = |id| if id <= 3 { ["--peers", &founders] } else { ["--join", &contact] };
    let start = |(id, place)| site.start(id, &[&way_in(id)[..], &["--locality", place]].concat());
    let _nodes: Vec<Process> = (1..).zip(places).map(start).collect();
    let gateway = Process::gateway(&founders, &["--insecure", "--locality", "region=eu,zone=b"]);
    let client = connect(&gateway.url()).await;
    let run = async |statement: &str| client.batch_execute(statement).await.expect(statement);
    let comes_to = async |query: &str, wanted: &[&str]| {
        eventually(query, async || (column(&client, query).await == wanted).then_some(())).await;
    };
    let states = "SELECT state FROM locus.placements";
    let of_index = "SELECT replicas::text FROM locus.ranges WHERE index_name = 'i'";
    run("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (locality = 'region=eu'); INSERT INTO t VALUES (1, 1)").await;
    run("CREATE INDEX i ON t (v) WITH (copies = 5, locality = '')").await;
    run("TRUNCATE t").await;
    comes_to(states, &["placed", "placed"]).await;
    comes_to(of_index, &["{1,2,3,4,5}"]).await;

    // Storage has not heard of the wishes, as if their gateway had died right after the commit.
    let (tokio, nodes) = (tokio::runtime::Handle::current(), [(base::NodeId(1), contact.clone())].into());
    let runtime = Arc::new(TokioRuntime::new(tokio.clone()));
    let connections = Arc::new(TcpClient::new(CLUSTER, &nodes, &Transport::Plain, &tokio));
    let router = Router::new(connections, runtime.clone(), RouterOptions::new(nodes));
    let known = async || router.policies(runtime.now() + PATIENCE).await.expect("policies");
    let (wished, mut none) = (known().await, Policies::default());
    none.as_of = wished.as_of.next();
    router.set_policies(none, runtime.now() + PATIENCE).await.expect("policies");
    run("BEGIN; ALTER TABLE t SET (copies = 7); ROLLBACK").await;
    let is_back = |known: Policies| known.as_of > wished.as_of.next() && known.agrees_with(&wished);
    eventually("storage is told again", async || is_back(known().await).then_some(())).await;

    run("ALTER INDEX i RESET (copies, locality)").await;
    comes_to(states, &["placed"]).await;
    comes_to(of_index, &["{3,4,5}"]).await;
    let busy = "SELECT count(*) FROM locus.ranges r JOIN locus.range_heat USING (range_id) \
                WHERE r.table_name = 'public.t' AND leader = 4 AND reads >= 20";
    eventually("the leader is next to the gateway", async || {
        for _ in 0..20 {
            run("SELECT * FROM t WHERE k = 1").await;
        }
        (one(&client, busy).await != "0").then_some(())
    })
    .await;
    run("DROP TABLE t").await;
    eventually("no wish is left", async || known().await.spans().next().is_none().then_some(())).await;
}

/// A node that is killed leaves its ranges without a leader for a second at least; one that is stopped has passed them on before.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_node_has_handed_over_its_ranges() {
    let site = Site::new(false);
    let (founders, metrics) = (site.list(&[1, 2, 3]), site.addresses[0].to_string());
    let mut stopped = site.start(3, &["--peers", &founders]);
    let _others =
        [site.start(1, &["--peers", &founders, "--metrics-addr", &metrics]), site.start(2, &["--peers", &founders])];
    let gateway = Process::gateway(&founders, &["--insecure"]);
    let client = connect(&gateway.url()).await;
    let led = "SELECT count(*) FROM locus.ranges WHERE leader = 3";
    eventually("node 3 leads a range", async || (one(&client, led).await == "1").then_some(())).await;
    stopped.terminate();
    eventually("node 3 ends", async || stopped.has_ended().then_some(())).await;
    assert_eq!(one(&client, "SELECT count(*) FROM locus.replicas WHERE role = 'leader'").await, "2");

    let (mut stream, mut page) = (TcpStream::connect(metrics).expect("node 1 serves metrics"), String::new());
    stream
        .write_all(b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n")
        .and_then(|()| stream.read_to_string(&mut page))
        .expect("a page");
    assert!(
        page.contains("\nlocus_node_ranges 2\n") && page.contains("\n# TYPE locus_node_fsyncs_total counter\n"),
        "{page}"
    );
    let mut types: Vec<&str> = page.lines().filter(|line| line.starts_with("# TYPE")).collect();
    types.sort_unstable();
    assert!(types.is_sorted_by(|a, b| a < b), "Prometheus refuses a name that comes twice: {page}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_gateway_leaves_no_lock_and_strangers_get_few_connections() {
    let site = Site::new(false);
    let node = site.start(1, &[]);
    let [mut stopped, other] = [(); 2].map(|()| Process::gateway(&site.list(&[1]), &["--insecure"]));
    let (holder, client) = (connect(&stopped.url()).await, connect(&other.url()).await);
    holder.batch_execute("CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)").await.expect("a table");
    holder.batch_execute("BEGIN; SELECT * FROM t WHERE k = 1 FOR UPDATE").await.expect("a lock");
    stopped.terminate();
    eventually("the gateway ends", async || stopped.has_ended().then_some(())).await;
    assert_eq!(one(&client, "SELECT k FROM t WHERE k = 1 FOR UPDATE NOWAIT").await, "1");

    // The oldest is closed long before its five seconds for a hello are over.
    let mut silent: Vec<TcpStream> = (0..140).map(|_| TcpStream::connect(node.1).expect("it listens")).collect();
    silent[0].set_read_timeout(Some(std::time::Duration::from_secs(2))).expect("a timeout");
    assert_eq!(silent[0].read(&mut [0]).ok(), Some(0));
    assert_eq!(one(&client, "SELECT count(*) FROM t").await, "1");
}
