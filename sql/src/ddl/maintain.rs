//! Who may look after an object: VACUUM, ANALYZE, REINDEX, CLUSTER and CHECKPOINT.

use sqlparser::ast;

use super::{Change, role::DENIED};
use crate::error::{Result, SqlError, SqlState};

impl Change<'_> {
    /// There is nothing to do, but the tables must exist, and belong to whoever names them.
    pub(super) fn maintain(&mut self, tag: &str, relations: &[ast::ObjectName]) -> Result<()> {
        if tag == "CHECKPOINT" && !self.is_superuser() {
            return Err(SqlError::new(DENIED, "must be superuser to do CHECKPOINT"));
        }
        for name in relations {
            let relation = self.find(name)?;
            match tag {
                "VACUUM" | "ANALYZE" => {
                    if !self.acts_as(&relation.owner) && !self.owns_database() {
                        let (name, what) = (&relation.name, tag.to_lowercase());
                        let message = format!("skipping \"{name}\" --- only table or database owner can {what} it");
                        self.warning(SqlState("01000"), message);
                    }
                }
                _ => self.must_own_relation(&relation)?,
            }
        }
        Ok(())
    }

    pub(super) fn owns_database(&self) -> bool {
        self.acts_as(&self.catalog.snapshot.database().owner)
    }
}
