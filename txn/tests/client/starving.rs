//! Readers that never pause do not starve a commit, and a commit that never comes back does not starve them.

use std::time::Duration;

use base::Span;
use bytes::Bytes;
use txn::{
    LockMode, Options, Result, ScanRequest, TxnClient, WaitPolicy, server,
    testing::{Network, World},
};

const HOT: Bytes = Bytes::from_static(b"z");
const NEAR: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Debug)]
enum Reader {
    Gets,
    Scans,
    /// As whoever inserts a child of the row.
    SharesKey,
}

async fn read(client: &TxnClient, reader: Reader) -> Result<()> {
    let mut txn = client.begin();
    match reader {
        Reader::Gets => drop(txn.get(&[HOT]).await?),
        Reader::Scans => {
            txn.scan(&ScanRequest { span: Span::new("y", "zz"), reverse: false, limit_rows: 0, pushdown: None })
                .await?;
        }
        Reader::SharesKey => drop(txn.lock(&[HOT], LockMode::KeyShare, WaitPolicy::Wait).await?),
    }
    txn.commit().await.map(drop)
}

/// Changes the hot key, with a primary in another range.
async fn write(client: TxnClient) -> Result<()> {
    let mut txn = client.begin();
    txn.get(&[Bytes::from("a")]).await?;
    txn.put_blind(Bytes::from("b"), Bytes::from("new"))?;
    txn.lock(&[HOT], LockMode::NoKeyUpdate, WaitPolicy::Wait).await?;
    txn.put(HOT, Bytes::from("new"))?;
    txn.commit().await.map(drop)
}

/// Two ranges, and eight readers of the hot key. A message takes up to `delay`.
fn busy_world(reader: Reader, delay: Duration, first_turn: Duration) -> World {
    let mut world = World::with_server(1, server::Options { first_turn, ..server::Options::default() });
    world.cell.split(b"m");
    world.cell.set_network(Network { delay_min: delay / 3, delay_max: delay, ..Network::default() });
    for _ in 0..8 {
        let (_, client) = world.gateway(Options::default());
        client.runtime.clone().spawn(Box::pin(async move {
            loop {
                drop(read(&client, reader).await);
            }
        }));
    }
    world.run_for(20 * delay);
    world
}

/// Returns true if the write commits within the time of 100 messages.
fn commits_soon(reader: Reader, delay: Duration, first_turn: Duration) -> bool {
    let mut world = busy_world(reader, delay, first_turn);
    let (_, client) = world.gateway(Options::default());
    client.runtime.clone().spawn(Box::pin(async move { write(client).await.unwrap() }));
    world.run_for(100 * delay);
    world.cell.versions().iter().any(|version| version.key == HOT)
}

#[test]
fn a_commit_gets_its_turn() {
    let turn = server::Options::default().first_turn;
    for reader in [Reader::Gets, Reader::Scans, Reader::SharesKey] {
        assert!(commits_soon(reader, NEAR, turn), "{reader:?}");
        assert!(commits_soon(reader, turn / 2, turn), "{reader:?}, where one attempt outlasts the first turn");
        assert!(!commits_soon(reader, NEAR, Duration::ZERO), "{reader:?} starves nobody without reservations");
    }
}

#[test]
fn readers_go_on_whenever_the_writer_dies() {
    let turn = server::Options::default().first_turn;
    let waits = (0..20).map(|moment| {
        let mut world = busy_world(Reader::Gets, NEAR, turn);
        let ((doomed, writer), (_, client)) = (world.gateway(Options::default()), world.gateway(Options::default()));
        writer.runtime.clone().spawn(Box::pin(async move { write(writer).await.unwrap() }));
        world.run_for(moment * NEAR);
        world.kill(doomed);
        world.run_for(2 * NEAR);
        let (began, has_intent) = (world.now(), world.cell.intents().contains(&HOT));
        world.block_on(async move { read(&client, Reader::Gets).await }).unwrap();
        if has_intent { Duration::ZERO } else { world.now().since(began) }
    });
    let longest = waits.max().unwrap();
    assert!(turn / 2 < longest && longest < 2 * turn, "{longest:?}");
}
