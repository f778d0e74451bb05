//! What schema changes mean for the place of tables (`catalog::placement`). Every descriptor that is written or removed passes
//! through here, so no statement has to think of it.

use txn::Policy;

use super::SchemaChange;
use crate::{
    catalog::{Relation, placement::wishes},
    error::{Notice, SqlError, SqlState},
};

/// What a transaction has done to wishes.
#[derive(Clone, Default)]
pub(super) struct ChangedWishes {
    /// Storage is to be told after the commit.
    pub(super) is_any: bool,
    /// The new policies of the current statement, with the names of their tables or indexes.
    unchecked: Vec<(String, Policy)>,
}

impl ChangedWishes {
    pub(super) fn note(&mut self, before: Option<&Relation>, after: Option<&Relation>) {
        let (old, new) = (before.map(wishes).unwrap_or_default(), after.map(wishes).unwrap_or_default());
        self.is_any |= old != new;
        let Some(relation) = after else { return };
        for wish in new.into_iter().filter(|wish| old.iter().all(|known| known.policy != wish.policy)) {
            self.unchecked.push((wish.index.unwrap_or_else(|| relation.name.clone()), wish.policy));
        }
    }
}

/// Warns of new wishes that the nodes cannot meet now. They are kept all the same: the nodes may come, and a dump must load anywhere.
pub(super) async fn warn_of_unmet(change: &mut SchemaChange<'_>) {
    let unchecked = std::mem::take(&mut change.state.wishes.unchecked);
    if unchecked.is_empty() {
        return;
    }
    let client = &change.database.client;
    let Ok(nodes) = client.cluster.nodes(client.runtime.now() + client.options.operation_timeout).await else { return };
    for (name, policy) in unchecked {
        if let Some(obstacle) = policy.obstacle(&nodes) {
            let error = SqlError::new(SqlState("01000"), format!("\"{name}\" cannot be placed as wished: {obstacle}"))
                .hint("The wish is kept, and other nodes hold the copies meanwhile. See locus.placements.");
            change.notices.push(Notice { severity: "WARNING", error });
        }
    }
}
