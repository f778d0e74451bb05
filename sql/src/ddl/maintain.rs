//! Who may look after an object: VACUUM, ANALYZE, REINDEX, CLUSTER and CHECKPOINT.

use sqlparser::ast;

use super::{
    SchemaChange,
    owner::must_own_relation,
    role::{DENIED, acts_as, is_superuser},
};
use crate::error::{Result, SqlError, SqlState};

/// There is nothing to do, but the tables must exist, and belong to whoever names them.
pub(super) fn maintain(change: &mut SchemaChange<'_>, tag: &str, relations: &[ast::ObjectName]) -> Result<()> {
    if tag == "CHECKPOINT" && !is_superuser(change) {
        return Err(SqlError::new(DENIED, "must be superuser to do CHECKPOINT"));
    }
    for name in relations {
        let relation = change.find(name)?;
        match tag {
            "VACUUM" | "ANALYZE" => {
                if !acts_as(change, &relation.owner) && !owns_database(change) {
                    let (name, what) = (&relation.name, tag.to_lowercase());
                    let message = format!("skipping \"{name}\" --- only table or database owner can {what} it");
                    change.warning(SqlState("01000"), message);
                }
            }
            _ => must_own_relation(change, &relation)?,
        }
    }
    Ok(())
}

pub(super) fn owns_database(change: &SchemaChange<'_>) -> bool {
    acts_as(change, &change.catalog.snapshot.database().owner)
}
