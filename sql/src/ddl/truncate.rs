//! TRUNCATE: new key spaces for all indexes; the old ones become garbage.

use std::{collections::BTreeMap, slice};

use auth::privilege::Privileges;
use base::TableId;
use sqlparser::ast;

use super::{SchemaChange, drop::discard, foreign::stored, owner::may, table::must_be_settled, table_mut, table_of};
use crate::{
    catalog::{
        RelationKind,
        store::{self, SequenceState},
    },
    error::{Result, SqlError, SqlState},
};

pub(super) async fn truncate(change: &mut SchemaChange<'_>, truncate: &ast::Truncate) -> Result<()> {
    let cascade = matches!(truncate.cascade, Some(ast::CascadeOption::Cascade));
    let mut targets = BTreeMap::new();
    for target in &truncate.table_names {
        let relation = change.find_table(&target.name)?;
        may(change, &relation, Privileges::TRUNCATE)?;
        must_be_settled(change, &relation, "TRUNCATE")?;
        targets.insert(relation.id, relation);
    }
    let mut pending: Vec<TableId> = targets.keys().copied().collect();
    while let Some(id) = pending.pop() {
        for referencing in change.catalog.snapshot.referencing(id) {
            if targets.contains_key(&referencing.id) {
                continue;
            }
            if !cascade {
                let referenced = targets.get(&id).map_or("", |relation| relation.name.as_str());
                let name = &referencing.name;
                let message = "cannot truncate a table referenced in a foreign key constraint";
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
                    .detail(format!("Table \"{name}\" references \"{referenced}\"."))
                    .hint(format!("Truncate table \"{name}\" at the same time, or use TRUNCATE ... CASCADE.")));
            }
            let message = format!("truncate cascades to table \"{}\"", referencing.name);
            change.notice(SqlState("00000"), message);
            may(change, &referencing, Privileges::TRUNCATE)?;
            pending.push(referencing.id);
            targets.insert(referencing.id, referencing);
        }
    }
    let restart = matches!(truncate.identity, Some(ast::TruncateIdentityOption::Restart));
    for id in targets.into_keys() {
        empty(change, id, restart).await?;
    }
    Ok(())
}

pub(super) async fn empty(change: &mut SchemaChange<'_>, id: TableId, restart: bool) -> Result<()> {
    let mut relation = stored(change, id)?;
    table_mut(&mut relation)?.details.truncations += 1;
    let count = table_of(&relation)?.indexes.len();
    for position in 0..count {
        let space = change.key_space().await?;
        let old = std::mem::replace(&mut table_mut(&mut relation)?.indexes[position].id, space);
        discard(change, id, old).await?;
    }
    if restart {
        for column in relation.columns().to_vec() {
            if let Some(sequence) = column.owned_sequence {
                restart_sequence(change, sequence).await?;
            }
        }
    }
    change.put(relation).map(|_| ())
}

/// Sets a sequence back to its start, with this transaction.
pub(super) async fn restart_sequence(change: &mut SchemaChange<'_>, id: TableId) -> Result<()> {
    let relation = stored(change, id)?;
    let RelationKind::Sequence(sequence) = &relation.kind else {
        return Err(SqlError::internal("not a sequence"));
    };
    let start = sequence.start;
    write_sequence(change, id, |state| SequenceState { last: start, called: false, generation: state.generation + 1 })
        .await
}

/// Changes the state of a sequence with this transaction.
pub(super) async fn write_sequence(
    change: &mut SchemaChange<'_>,
    id: TableId,
    alteration: impl FnOnce(SequenceState) -> SequenceState,
) -> Result<()> {
    let state = locked_sequence(change, id).await?;
    change.txn.put(store::sequence_key(id), store::encode(&alteration(state))?)?;
    change.state.own_sequences.insert(id);
    Ok(())
}

/// The state of a sequence, which nobody else changes from now on.
pub(super) async fn locked_sequence(change: &mut SchemaChange<'_>, id: TableId) -> Result<SequenceState> {
    let key = store::sequence_key(id);
    let rows = change.txn.lock(slice::from_ref(&key), txn::LockMode::Update, txn::WaitPolicy::Wait).await?;
    match rows.into_iter().next().and_then(|row| row.value) {
        Some(value) => store::decode(&value),
        None => Ok(SequenceState { last: 0, called: false, generation: 0 }),
    }
}
