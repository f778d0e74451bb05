//! Operators' mistakes about who is who: each is refused in a clear line, and the cluster goes on.

use std::{fs, path::Path};

use tokio_postgres::Client;

use crate::{
    between::{CLUSTER, Process},
    common::{column, connect, eventually, one},
    members::{Site, locus},
};

/// Three founders and a gateway, with a table that says `word`.
async fn cluster(site: &Site, word: &str) -> (Vec<Process>, Process, Client) {
    let founders = site.list(&[1, 2, 3]);
    let nodes = (1..=3).map(|id| site.start(id, &["--peers", &founders])).collect();
    let gateway = Process::gateway(&founders, &["--insecure"]);
    let client = connect(&gateway.url()).await;
    client.batch_execute(&format!("CREATE TABLE t AS SELECT '{word}' AS word")).await.expect("a table");
    // Node 3 has the id of its cluster on its disk, with the list that says this.
    for order in ["drain 3", "recommission 3"] {
        site.order(3, order).await;
    }
    client.batch_execute("UPDATE t SET word = word").await.expect("a write");
    (nodes, gateway, client)
}

async fn await_line(log: &Path, words: &str) {
    eventually(words, async || fs::read_to_string(log).ok().filter(|text| text.contains(words))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_of_another_cluster_harms_nobody() {
    let (ours, theirs) = (Site::new(false), Site::new(false));
    drop(cluster(&theirs, "theirs").await);
    let (mut nodes, _gateway, client) = cluster(&ours, "ours").await;
    drop(nodes.pop());
    fs::rename(ours.data(3), ours.data(0)).expect("its own disk is taken out");
    fs::rename(theirs.data(3), ours.data(3)).expect("another is put in");
    let (log, founders) = (ours.data(3).with_extension("txt"), ours.list(&[1, 2, 3]));
    let stranger = ours.start(3, &["--peers", &founders, "--log-file", &log.display().to_string()]);
    await_line(&log, "belongs to another cluster").await;
    assert_eq!(one(&client, "UPDATE t SET word = word || '!' RETURNING word").await, "ours!");
    // The tools do not count it as a copy.
    let status = format!("status --json --cluster {CLUSTER} --nodes {founders}");
    let status =
        String::from_utf8_lossy(&locus(status.split(' ').map(str::to_owned).collect()).await.stdout).into_owned();
    assert!(status.contains("node 3 does not answer"), "{status}");
    // Whichever node greets them first.
    for round in 0..4 {
        let log = ours.data(0).with_extension(format!("{round}.txt"));
        let gateway = Process::gateway(&founders, &["--insecure", "--log-file", &log.display().to_string()]);
        assert_eq!(one(&connect(&gateway.url()).await, "SELECT word FROM t").await, "ours!");
        await_line(&log, "belongs to another cluster").await;
    }

    drop(stranger);
    fs::remove_dir_all(ours.data(3)).expect("the wrong disk is taken out");
    fs::rename(ours.data(0), ours.data(3)).expect("its own is put back");
    nodes[0] = ours.start(3, &["--peers", &founders]);
    assert_eq!(one(&client, "SELECT word FROM t").await, "ours!");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_twin_and_a_founder_that_comes_late_are_turned_away() {
    let site = Site::new(false);
    let (_nodes, _gateway, client) = cluster(&site, "ours").await;
    let cases = [
        (2, 6, site.list(&[1, 2, 3]), "another process runs as n2"),
        (4, 4, site.list(&[1, 2, 3, 4, 5]), "a new node needs --join"),
    ];
    for (id, place, peers, words) in cases {
        let log = site.data(place).with_extension("txt");
        let _stranger = site.start_at(id, place, &["--peers", &peers, "--log-file", &log.display().to_string()]);
        await_line(&log, words).await;
        assert_eq!(one(&client, "UPDATE t SET word = word RETURNING word").await, "ours");
    }
    assert_eq!(one(&client, "SELECT count(*) FROM locus.members").await, "3");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sole_founder_that_has_lost_its_disk_founds_no_second_cluster() {
    let site = Site::new(false);
    let (founder, _others) = (site.start(1, &[]), [site.join(2, 1), site.join(3, 1)]);
    let gateway = Process::gateway(&site.list(&[2, 3]), &["--insecure"]);
    let client = connect(&gateway.url()).await;
    let voters = async || column(&client, "SELECT DISTINCT replicas::text FROM locus.ranges").await;
    eventually("all three vote", async || (voters().await == ["{1,2,3}"]).then_some(())).await;
    drop(founder);
    fs::remove_dir_all(site.data(1)).expect("its disk is lost");
    let said = site.refusal(1, 1, CLUSTER, &[]).await;
    assert!(said.contains("takes it for a member of a running one"), "{said}");
    let _joined = site.join(1, 2);
    site.await_replicas(1, |counts| counts == [2, 2, 2]).await;
}
