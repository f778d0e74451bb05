//! Whole nodes in one process: real threads, sockets, files.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::TcpListener,
    path::Path,
    sync::Arc,
    time::Duration,
};

use base::{NodeId, RangeId, Runtime};
use bytes::Bytes;
use storage::{
    Cluster, Error, EvaluateFactory, FenceOp,
    message::{RequestBody, ResponseBody},
    range::{FIRST_USER_RANGE, SYSTEM_RANGE},
    router::{NodeClient, Router, RouterOptions},
    shell::{Node, NodeOptions, TcpClient, TokioRuntime, Transport, monotonic_now},
};
use tempfile::TempDir;

use crate::world::toy::{Toy, ToyEvaluator, decode_list};

const PATIENCE: Duration = Duration::from_secs(30);

fn factory() -> EvaluateFactory {
    Arc::new(|| Box::<ToyEvaluator>::default())
}

/// Nodes on loopback, each with a directory, and a router over TCP.
struct Nodes {
    dirs: BTreeMap<NodeId, TempDir>,
    addresses: BTreeMap<NodeId, String>,
    running: BTreeMap<NodeId, Node>,
    client: Client,
}

/// What a gateway has.
#[derive(Clone)]
struct Client {
    runtime: Arc<TokioRuntime>,
    router: Router,
}

impl Nodes {
    fn start(count: u64) -> Nodes {
        Nodes::start_with(count, |_| {})
    }

    fn start_with(count: u64, change: impl Fn(&mut NodeOptions)) -> Nodes {
        let listeners: BTreeMap<NodeId, TcpListener> = (1..=count)
            .map(|id| (NodeId(id), storage::shell::listen_on_lasting_port([127, 0, 0, 1].into()).expect("bind")))
            .collect();
        let addresses: BTreeMap<NodeId, String> =
            listeners.iter().map(|(id, listener)| (*id, listener.local_addr().expect("address").to_string())).collect();
        let tokio = tokio::runtime::Handle::current();
        let runtime = Arc::new(TokioRuntime::new(tokio.clone()));
        let connections = Arc::new(TcpClient::new("test", &addresses, &Transport::Plain, &tokio));
        let router = Router::new(connections, runtime.clone(), RouterOptions::new(addresses.clone()));
        let dirs = listeners.keys().map(|id| (*id, TempDir::new().expect("temporary directory"))).collect();
        let client = Client { runtime, router };
        let mut nodes = Nodes { dirs, addresses, running: BTreeMap::new(), client };
        for (id, listener) in listeners {
            let mut options = nodes.options(id);
            change(&mut options);
            let node = Node::start_on(listener, options, factory()).expect("start");
            nodes.running.insert(id, node);
        }
        nodes
    }

    fn options(&self, id: NodeId) -> NodeOptions {
        let listen = self.addresses[&id].parse().expect("address");
        let mut options = NodeOptions::new(id, listen, self.addresses.clone());
        options.cluster = "test".into();
        options.data_dir = Some(self.dirs[&id].path().to_path_buf());
        options.store.tick = Duration::from_millis(25);
        options.store.election_ticks = 16;
        options.store.heartbeat_ticks = 3;
        options.store.lease = Duration::from_millis(300);
        options.rocks.block_cache_bytes = 8 << 20;
        options.log.segment_bytes = 1 << 20;
        options
    }

    /// As `kill -9` would end it, but for what RocksDB writes when it is closed.
    fn kill(&mut self, id: NodeId) {
        drop(self.running.remove(&id).expect("it runs"));
    }

    /// Starts a node again on its directory.
    async fn restart(&mut self, id: NodeId) {
        let node = Node::start_on(self.listen_as(id).await, self.options(id), factory()).expect("start");
        self.running.insert(id, node);
    }

    /// Takes the port of a node as soon as that is free.
    async fn listen_as(&self, id: NodeId) -> TcpListener {
        let deadline = monotonic_now() + PATIENCE;
        loop {
            match TcpListener::bind(&self.addresses[&id]) {
                Ok(listener) => return listener,
                Err(error) => assert!(monotonic_now() < deadline, "{error}"),
            }
            self.client.runtime.sleep(Duration::from_millis(5)).await;
        }
    }
}

impl Client {
    async fn run(&self, command: Toy) -> Vec<u64> {
        self.try_to_run(command).await.unwrap_or_else(|error| panic!("{error}"))
    }

    async fn try_to_run(&self, command: Toy) -> Result<Vec<u64>, Error> {
        let deadline = monotonic_now() + PATIENCE;
        loop {
            let route = self.router.locate(command.key(), deadline).await.expect("located");
            match self.router.evaluate(&route, command.encode(), deadline).await {
                Err(Error::RangeChanged(_)) => {}
                answer => return answer.map(|evaluated| decode_list(&evaluated.reply)),
            }
        }
    }

    /// Waits until the list of members is recorded.
    async fn await_cluster_id(&self) {
        let deadline = monotonic_now() + PATIENCE;
        while self.router.members(None, deadline).await.expect("the members").cluster_id.is_none() {
            self.runtime.sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits until all nodes have applied as much of a range as any has now.
    async fn await_applied(&self, range: RangeId) {
        let deadline = monotonic_now() + PATIENCE;
        let applied = async || -> BTreeSet<_> {
            let statuses = self.router.nodes(deadline).await.expect("nodes");
            let views = statuses.iter().map(|status| status.replicas.iter().find(|view| view.range == range));
            views.map(|view| view.map(|view| view.applied_index)).collect()
        };
        let at_first = applied().await;
        while applied().await.first() < at_first.last() {
            assert!(monotonic_now() < deadline, "a replica of {range} stays behind");
            self.runtime.sleep(Duration::from_millis(5)).await;
        }
    }

    /// The sum of a counter over all nodes.
    async fn counter(&self, name: &str) -> u64 {
        let statuses = self.router.nodes(monotonic_now() + PATIENCE).await.expect("nodes");
        assert!(statuses.iter().all(|status| status.live), "{statuses:?}");
        let counters = statuses.iter().flat_map(|status| &status.counters);
        counters.filter(|(known, _)| known == name).map(|(_, count)| count).sum()
    }

    /// Appends an item and checks that the answer has it.
    async fn append(&self, key: &str, item: u64) {
        let list = self.run(Toy::Append { key: user_key(key), item }).await;
        assert!(list.contains(&item));
    }

    async fn get(&self, key: &str) -> BTreeSet<u64> {
        self.run(Toy::Get { key: user_key(key) }).await.into_iter().collect()
    }

    /// Until a node reports this value.
    async fn wait_for(&self, node: NodeId, counter: &str, value: u64) {
        let deadline = monotonic_now() + PATIENCE;
        loop {
            let statuses = self.router.nodes(deadline).await.expect("nodes");
            let counters = statuses.iter().filter(|status| status.id == node).flat_map(|status| &status.counters);
            if counters.into_iter().any(|(name, found)| name == counter && *found == value) {
                return;
            }
            assert!(monotonic_now() < deadline, "{counter} of {node} is not {value}");
            self.runtime.sleep(Duration::from_millis(20)).await;
        }
    }

    /// The leader of a range, once it has one that answers.
    async fn leader(&self, range: RangeId) -> NodeId {
        let deadline = monotonic_now() + PATIENCE;
        loop {
            let ranges = self.router.ranges(deadline).await.expect("ranges");
            if let Some(leader) =
                ranges.iter().find(|status| status.descriptor.id == range).and_then(|status| status.leader)
            {
                return leader;
            }
            assert!(monotonic_now() < deadline, "{range} has no leader");
            self.runtime.sleep(Duration::from_millis(20)).await;
        }
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("directory");
    for entry in fs::read_dir(from).expect("directory").map(|entry| entry.expect("entry").path()) {
        let target = to.join(entry.file_name().expect("name"));
        match entry.is_dir() {
            true => copy(&entry, &target),
            false => drop(fs::copy(&entry, &target).expect("copy")),
        }
    }
}

/// One node lags, one forgets what it has acknowledged, the third is away: nobody answers as if it had never been, and when the
/// third is back everything is there.
async fn forget(harm: impl Fn(&Path, &Path)) {
    let [forgetful, away, lagging] = [1, 2, 3].map(NodeId);
    let mut nodes = Nodes::start(3);
    nodes.client.append("k", 1).await;
    let (dir, old) = (nodes.dirs[&forgetful].path().to_path_buf(), TempDir::new().expect("temporary directory"));
    nodes.kill(forgetful);
    copy(&dir, old.path());
    nodes.restart(forgetful).await;
    nodes.client.wait_for(forgetful, "nodes_that_know_this_one", 2).await;
    nodes.kill(lagging);
    nodes.client.append("k", 2).await;
    nodes.kill(forgetful);
    nodes.kill(away);
    harm(&dir, old.path());
    nodes.restart(forgetful).await;
    nodes.restart(lagging).await;
    let command = Toy::Get { key: user_key("k") };
    let range = nodes.client.router.locate(command.key(), monotonic_now() + Duration::from_secs(3)).await;
    if let Ok(range) = range {
        let answer =
            nodes.client.router.evaluate(&range, command.encode(), monotonic_now() + Duration::from_secs(3)).await;
        assert!(matches!(answer, Err(Error::Unavailable { .. })), "{answer:?}");
    }
    nodes.restart(away).await;
    assert_eq!(nodes.client.get("k").await, [1, 2].into());
    nodes.client.wait_for(forgetful, "replicas_not_voting", 0).await;
    nodes.kill(away);
    nodes.client.append("k", 3).await;
    assert_eq!(nodes.client.get("k").await, [1, 2, 3].into());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_copy_of_a_disk_loses_nothing() {
    forget(|dir, old| {
        fs::remove_dir_all(dir).expect("remove");
        copy(old, dir);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_end_of_the_log_loses_nothing() {
    forget(|dir, _| {
        let files = fs::read_dir(dir.join("log")).expect("directory").map(|entry| entry.expect("entry").path());
        let newest = files.filter(|path| path.extension().is_some_and(|suffix| suffix == "log")).max();
        fs::remove_file(newest.expect("a segment")).expect("remove");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_disk_loses_nothing() {
    forget(|dir, _| fs::remove_dir_all(dir).expect("remove")).await;
}

fn user_key(key: &str) -> Bytes {
    format!("\x02{key}").into()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_survives_each_node_and_all_of_them() {
    let mut nodes = Nodes::start(3);
    let mut expected = BTreeSet::new();
    let mut item = 0;
    for victim in (1..=3).map(NodeId) {
        for _ in 0..20 {
            item += 1;
            nodes.client.append("k", item).await;
            expected.insert(item);
        }
        nodes.kill(victim);
        for _ in 0..20 {
            item += 1;
            nodes.client.append("k", item).await;
            expected.insert(item);
        }
        assert_eq!(nodes.client.get("k").await, expected, "while {victim} is down");
        nodes.restart(victim).await;
    }
    for id in (1..=3).map(NodeId) {
        nodes.kill(id);
    }
    for id in (1..=3).map(NodeId) {
        nodes.restart(id).await;
    }
    assert_eq!(nodes.client.get("k").await, expected, "after all were down");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_fails_over_under_load() {
    let mut nodes = Nodes::start(3);
    nodes.client.append("warm", 0).await;
    let victim = nodes.client.leader(FIRST_USER_RANGE).await;
    let (writers, rounds) = (8, 60);
    let half = Arc::new(tokio::sync::Semaphore::new(0));
    let tasks: Vec<_> = (0..writers)
        .map(|writer| {
            let (client, half) = (nodes.client.clone(), half.clone());
            tokio::runtime::Handle::current().spawn(async move {
                for round in 0..rounds {
                    client.append(&format!("w{writer}"), round).await;
                    if round == rounds / 2 {
                        half.add_permits(1);
                    }
                }
            })
        })
        .collect();
    // In the middle of the work of the quickest.
    drop(half.acquire().await.expect("never closed"));
    nodes.kill(victim);
    for task in tasks {
        task.await.expect("writer");
    }
    for writer in 0..writers {
        assert_eq!(nodes.client.get(&format!("w{writer}")).await, (0..rounds).collect());
    }
    assert_ne!(nodes.client.leader(FIRST_USER_RANGE).await, victim);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timestamps_grow_over_a_failover_of_the_oracle() {
    let mut nodes = Nodes::start(3);
    let mut last = base::Timestamp::ZERO;
    for round in 0..2 {
        let stamps =
            futures::future::join_all((0..100).map(|_| nodes.client.router.stamp(monotonic_now() + PATIENCE))).await;
        let mut stamps: Vec<_> = stamps.into_iter().map(|stamp| stamp.expect("stamp").timestamp).collect();
        stamps.sort_unstable();
        assert!(stamps[0] > last);
        assert!(stamps.windows(2).all(|pair| pair[0] < pair[1]), "a timestamp was handed out twice");
        last = stamps[99];
        if round == 0 {
            let victim = nodes.client.leader(SYSTEM_RANGE).await;
            nodes.kill(victim);
        }
    }
    let fenced = nodes.client.router.fence(FenceOp::Open(7), monotonic_now() + PATIENCE).await.expect("fence");
    assert!(fenced.timestamp > last && fenced.fence_open);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn splits_and_views() {
    let nodes = Nodes::start(3);
    for key in ["a", "m", "z"] {
        nodes.client.append(key, 1).await;
    }
    let deadline = monotonic_now() + PATIENCE;
    nodes.client.router.split(&user_key("m"), deadline).await.expect("split");
    nodes.client.router.split(&user_key("m"), deadline).await.expect("no-op");
    for key in ["a", "m", "z"] {
        nodes.client.append(key, 2).await;
        assert_eq!(nodes.client.get(key).await, [1, 2].into());
    }
    let left = nodes.client.router.locate(&user_key("a"), deadline).await.expect("route");
    let right = nodes.client.router.locate(&user_key("z"), deadline).await.expect("route");
    assert_ne!(left.descriptor.id, right.descriptor.id);
    assert_eq!(right.descriptor.span.start, user_key("m"));
    let ranges = nodes.client.router.ranges(deadline).await.expect("ranges");
    assert_eq!(ranges.len(), 3);
    assert!(ranges.windows(2).all(|pair| pair[0].descriptor.span.end == pair[1].descriptor.span.start));
    let statuses = nodes.client.router.nodes(deadline).await.expect("nodes");
    assert_eq!(
        statuses.iter().map(|status| &status.address).collect::<Vec<_>>(),
        nodes.addresses.values().collect::<Vec<_>>()
    );
    for status in &statuses {
        let counter = |name: &str| status.counters.iter().find(|(known, _)| known == name).map(|(_, count)| *count);
        assert!(status.live && counter("fsyncs") > Some(0), "{status:?}");
    }
}

/// The request is answered once and for all; no other node gets it, and who waits in the same range still gets his answer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_panic_is_the_answer_to_one_request() {
    let nodes = Nodes::start(3);
    let client = &nodes.client;
    client.append("k", 1).await;
    let waiting = {
        let client = client.clone();
        tokio::runtime::Handle::current().spawn(async move { client.run(Toy::Await { key: user_key("later") }).await })
    };
    for round in 1..=3 {
        let refused = client.try_to_run(Toy::Panic { key: user_key("k") }).await;
        assert!(matches!(&refused, Err(Error::Refused(reason)) if reason.contains("panicked")), "{refused:?}");
        client.append("k", 1 + round).await;
        assert_eq!(client.counter("evaluations_panicked").await, round);
    }
    assert_eq!(client.get("k").await, (1..=4).collect());
    assert_eq!(client.run(Toy::Notes { key: user_key("k") }).await, [0; 0], "half an evaluation has left something");
    client.append("later", 7).await;
    assert_eq!(waiting.await.expect("it is answered"), [7]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_in_process() {
    let options = NodeOptions::new(NodeId(1), "127.0.0.1:0".parse().expect("address"), BTreeMap::new());
    let node = Node::start(options, factory()).expect("start");
    let client = Arc::new(node.client());
    let addresses = BTreeMap::from([(NodeId(1), node.local_addr().to_string())]);
    let runtime = Arc::new(TokioRuntime::new(tokio::runtime::Handle::current()));
    let router = Router::new(client.clone(), runtime, RouterOptions::new(addresses));
    let deadline = monotonic_now() + PATIENCE;
    let key = user_key("k");
    let route = router.locate(&key, deadline).await.expect("route");
    let command = Toy::Append { key: key.clone(), item: 5 }.encode();
    assert!(router.evaluate(&route, command, deadline).await.expect("appended").replicated);
    let reply = router.evaluate(&route, Toy::Get { key }.encode(), deadline).await.expect("read");
    assert!(!reply.replicated);
    assert_eq!(decode_list(&reply.reply), [5]);
    // What needs no disk is served before the call returns, unless another thread has the core just then.
    loop {
        let call = client.call(NodeId(1), RequestBody::Stamp { count: 1 }, PATIENCE);
        if matches!(futures::FutureExt::now_or_never(call), Some(Ok(ResponseBody::Stamp(_)))) {
            break;
        }
        assert!(monotonic_now() < deadline, "no call was ever served at once");
        tokio::task::yield_now().await;
    }
    node.shutdown().expect("shutdown");
    let after = client.call(NodeId(1), RequestBody::NodeStatus, PATIENCE).await;
    assert!(after.is_err(), "{after:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_belongs_to_one_node() {
    let dir = TempDir::new().expect("temporary directory");
    let start = |id: u64, cluster: &str, dir: &Path| {
        let mut options = NodeOptions::new(NodeId(id), "127.0.0.1:0".parse().expect("address"), BTreeMap::new());
        options.data_dir = Some(dir.to_path_buf());
        options.cluster = cluster.into();
        Node::start(options, factory())
    };
    start(1, "a", dir.path()).expect("start").shutdown().expect("shutdown");
    assert!(matches!(start(2, "a", dir.path()), Err(Error::Refused(_))));
    assert!(matches!(start(1, "b", dir.path()), Err(Error::Refused(_))));
    start(1, "a", dir.path()).expect("start").shutdown().expect("shutdown");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_without_its_engine_replays_its_log_or_says_what_is_missing() {
    let mut nodes = Nodes::start(1);
    nodes.client.await_cluster_id().await;
    nodes.client.append("k", 1).await;
    nodes.kill(NodeId(1));
    std::fs::remove_dir_all(nodes.dirs[&NodeId(1)].path().join("engine")).expect("the engine is lost");
    match Node::start_on(nodes.listen_as(NodeId(1)).await, nodes.options(NodeId(1)), factory()) {
        Ok(_node) => assert_eq!(nodes.client.get("k").await, BTreeSet::from([1])),
        Err(error) => assert!(error.to_string().contains("the engine ends at"), "{error}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_founder_remembers_the_others() {
    let mut nodes = Nodes::start(3);
    nodes.client.append("k", 1).await;
    nodes.client.await_cluster_id().await;
    nodes.client.await_applied(SYSTEM_RANGE).await;
    // A write that needs n1 makes its log durable, and with it the list of members.
    nodes.kill(NodeId(2));
    nodes.client.append("k", 2).await;
    nodes.kill(NodeId(1));
    let mut options = nodes.options(NodeId(1));
    (options.peers, options.store.nodes) = (BTreeMap::new(), vec![NodeId(1)]);
    let _alone = Node::start_on(nodes.listen_as(NodeId(1)).await, options, factory()).expect("start");
    assert_eq!(nodes.client.get("k").await, BTreeSet::from([1, 2]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_is_opened_only_by_a_binary_that_speaks_its_version() {
    let dir = TempDir::new().expect("temporary directory");
    let start = |versions: &str| {
        let mut options = NodeOptions::new(NodeId(1), "127.0.0.1:0".parse().expect("address"), BTreeMap::new());
        options.data_dir = Some(dir.path().to_path_buf());
        options.store.versions = versions.parse().expect("versions");
        Node::start(options, factory()).and_then(Node::shutdown).map_err(|error| error.to_string())
    };
    // As the builds before version 6 have left it.
    let (identity, unversioned) = (dir.path().join("IDENTITY"), "cluster \"locus\"\nnode 1\n");
    std::fs::write(&identity, unversioned).expect("write");
    assert!(start("7-8").is_err_and(|said| said.starts_with("this binary is too new")));
    assert_eq!(start("6"), Ok(()));
    assert_eq!(std::fs::read_to_string(&identity).expect("read"), format!("{unversioned}version 6\n"));
    std::fs::write(&identity, format!("{unversioned}version 7\n")).expect("write");
    assert!(start("6").is_err_and(|said| said.starts_with("this binary is too old")));
}

/// Three founders that have met, and were stopped before their first election: their cluster has no id.
async fn stopped_before_the_id() -> Nodes {
    let mut nodes = Nodes::start_with(3, |options| options.store.election_ticks = 100_000);
    for node in [1, 2, 3].map(NodeId) {
        nodes.client.wait_for(node, "nodes_that_know_this_one", 2).await;
        nodes.client.wait_for(node, "voting", 1).await;
    }
    let statuses = nodes.client.router.nodes(monotonic_now() + PATIENCE).await.expect("nodes");
    assert!(statuses.iter().all(|status| status.leaders == 0), "{statuses:?}");
    for node in [1, 2, 3].map(NodeId) {
        nodes.kill(node);
    }
    nodes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_without_an_id_is_let_in_by_its_own_cluster_only() {
    let (mut ours, mut theirs) = tokio::join!(stopped_before_the_id(), stopped_before_the_id());
    ours.restart(NodeId(1)).await;
    ours.restart(NodeId(2)).await;
    ours.client.await_cluster_id().await;
    ours.client.append("k", 1).await;

    let own_disk = ours.dirs.insert(NodeId(3), theirs.dirs.remove(&NodeId(3)).expect("a disk")).expect("a disk");
    ours.restart(NodeId(3)).await;
    let (stranger, end) = (ours.running[&NodeId(3)].client(), monotonic_now() + Duration::from_secs(2));
    // Longer than any node takes to call again. Had it been heard, the others would believe that they have lost data.
    while monotonic_now() < end {
        ours.client.get("k").await;
        let status = stranger.call(NodeId(3), RequestBody::NodeStatus, PATIENCE).await;
        assert!(matches!(&status, Ok(ResponseBody::Node(status)) if status.peers.iter().all(|peer| !peer.live)));
        ours.client.runtime.sleep(Duration::from_millis(50)).await;
    }
    ours.client.append("k", 2).await;

    ours.kill(NodeId(3));
    ours.dirs.insert(NodeId(3), own_disk);
    ours.restart(NodeId(3)).await;
    ours.client.wait_for(NodeId(3), "nodes_that_know_this_one", 2).await;
    ours.kill(NodeId(1));
    ours.client.append("k", 3).await;
    assert_eq!(ours.client.get("k").await, [1, 2, 3].into());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_does_not_start_on_the_engine_of_another_cluster() {
    let (node, mut clusters) = (NodeId(1), [Nodes::start(1), Nodes::start(1)]);
    for nodes in &mut clusters {
        nodes.client.await_cluster_id().await;
        nodes.client.append("k", 1).await;
        nodes.running.remove(&node).expect("it runs").shutdown().expect("shutdown");
    }
    let [ours, theirs] = clusters.each_ref().map(|nodes| nodes.dirs[&node].path().join("engine"));
    fs::remove_dir_all(&ours).and_then(|()| fs::rename(theirs, ours)).expect("the engines are mixed up");
    let started = Node::start_on(clusters[0].listen_as(node).await, clusters[0].options(node), factory());
    let said = started.err().expect("a refusal").to_string();
    assert!(said.contains("are of different clusters"), "{said}");
}
