use base::TxnId;
use proptest::prelude::*;
use storage::{Engine, WriteBatch, engine::memory::MemoryEngine};

use super::*;
use crate::mvcc::marker_key;

fn key(table: u8, row: u8) -> Key {
    vec![table, 7, row].into()
}

#[test]
fn a_table_between_two_that_are_written_is_in_no_run() {
    let keys: Vec<Key> = (0..100).flat_map(|row| [key(1, row), key(3, row)]).collect();
    let spans: Vec<Span> = of(keys.iter()).unwrap().iter().map(Run::span).collect();
    assert_eq!(spans.len(), 2);
    assert!(!spans.iter().any(|span| span.contains(&key(2, 0))));
}

fn keys(count: std::ops::Range<usize>) -> impl Strategy<Value = Vec<Key>> {
    prop::collection::vec((0..12u8, any::<u8>()).prop_map(|(table, row)| key(table, row)), count)
}

proptest! {
    #[test]
    fn runs_cover_every_key(keys in keys(KEYS_MIN..200)) {
        let runs = of(keys.iter()).unwrap();
        prop_assert!(runs.len() <= RUNS_MAX);
        prop_assert!(keys.iter().all(|key| runs.iter().any(|run| run.span().contains(key))));
    }

    #[test]
    fn reading_ahead_changes_no_answer(asked in keys(KEYS_MIN..200), intents in keys(0..900), marked in keys(0..900)) {
        let (engine, txn, mut batch) = (MemoryEngine::new(), TxnId(5), WriteBatch::default());
        for key in intents.into_iter().chain(marked.iter().map(|key| marker_key(key, txn))) {
            batch.put(ColumnFamily::Intent, key.clone(), key);
        }
        engine.write(&batch).unwrap();
        let reader = Prefetched::new(&engine, &Command::Resolve { txn, keys: asked.clone(), commit_ts: None }).unwrap();
        for key in asked.iter().flat_map(|key| [key.clone(), marker_key(key, txn)]) {
            for cf in ColumnFamily::ALL {
                prop_assert_eq!(reader.get(cf, &key).unwrap(), engine.get(cf, &key).unwrap());
            }
        }
    }
}
