//! A commit that a reader has pushed moves only just past that reader, to a spare timestamp.

use base::Timestamp;
use bytes::Bytes;
use txn::{Error, Options, Result, Txn, TxnClient, testing::World};

/// Another transaction, while one that has read `a` has yet to write `z`.
#[derive(Clone, Copy)]
enum Other {
    ReadsZ,
    WritesA,
}

use Other::{ReadsZ, WritesA};

async fn read(client: &TxnClient, key: &'static str) -> Txn {
    let mut txn = client.begin();
    txn.get(&[Bytes::from(key)]).await.unwrap();
    txn
}

async fn commit(mut txn: Txn, written: &[&'static str]) -> Result<Timestamp> {
    written.iter().try_for_each(|key| txn.put_blind(Bytes::from(*key), Bytes::from("new")))?;
    Ok(txn.commit().await?.commit_ts)
}

/// Returns how many of the others come before that transaction, when it writes to one range and to two. `None`: it has to be repeated.
fn places(has_spares: bool, others: &'static [Other]) -> [Option<usize>; 2] {
    [&["z"][..], &["b", "z"]].map(|written| {
        let mut world = World { has_spares, ..World::real(1) };
        world.cell.split(b"m");
        let (_, client) = world.gateway(Options::default());
        world.block_on(async move {
            let (pushed, mut commits) = (read(&client, "a").await, Vec::new());
            for other in others {
                let committed = match other {
                    ReadsZ => commit(read(&client, "z").await, &[]).await,
                    WritesA => commit(client.begin(), &["a"]).await,
                };
                commits.push(committed.unwrap());
            }
            match commit(pushed, written).await {
                Ok(own) => Some(commits.iter().filter(|other| **other < own).count()),
                Err(Error::Retry { .. }) => None,
                Err(error) => panic!("{error}"),
            }
        })
    })
}

#[test]
fn it_commits_between_the_reader_and_a_later_writer() {
    assert_eq!(places(true, &[ReadsZ, WritesA]), [Some(1); 2]);
    assert_eq!(places(true, &[ReadsZ, ReadsZ, WritesA]), [Some(2); 2]);
    assert_eq!(places(false, &[ReadsZ, WritesA]), [None; 2], "a fresh timestamp lies behind the writer");
}

#[test]
fn it_fails_where_real_time_puts_the_writer_before_the_reader() {
    assert_eq!(places(true, &[WritesA, ReadsZ]), [None; 2]);
    assert_eq!(places(true, &[ReadsZ, WritesA, ReadsZ]), [None; 2]);
}
