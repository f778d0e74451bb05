//! Where temporary objects go: into a schema of the session's own.

use std::sync::Arc;

use auth::privilege::Privileges;

use super::Change;
use crate::{
    access::{self, DENIED},
    catalog::{Relation, Schema, snapshot::TEMPORARY},
    error::{Result, SqlError, SqlState},
    names::is_temporary,
};

impl Change<'_> {
    /// Where an object of this name goes, which is temporary if the statement says so or names that schema.
    pub(super) async fn schema_for(
        &mut self,
        temporary: bool,
        schema: Option<&str>,
        name: &str,
    ) -> Result<Arc<Schema>> {
        let names_it = schema.is_some_and(|schema| schema == TEMPORARY || is_temporary(schema));
        match schema {
            Some(_) if temporary && !names_it => {
                let message = "cannot create temporary relation in non-temporary schema";
                Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message))
            }
            _ if temporary || names_it => self.temporary_schema().await,
            schema => self.target_schema(schema, name),
        }
    }

    async fn temporary_schema(&mut self) -> Result<Arc<Schema>> {
        self.may_have_temporary()?;
        let Some(name) = self.environment.eval.session.temporary_schema.clone() else {
            return Err(SqlError::unsupported("a temporary object in this place"));
        };
        if self.catalog.snapshot.schema(&name).is_none() {
            let oid = self.oid().await?;
            let owner = self.environment.eval.session.user.clone();
            self.put_schema(Schema { oid, name: name.clone(), owner, acl: None })?;
        }
        let found = self.catalog.snapshot.schema(&name);
        found.cloned().ok_or_else(|| SqlError::internal("a schema got lost"))
    }

    fn may_have_temporary(&self) -> Result<()> {
        let database = self.catalog.snapshot.database();
        let held = access::database_held(&self.catalog.snapshot, self.acting(), database);
        if held.contains(Privileges::TEMPORARY) {
            return Ok(());
        }
        let name = &database.name;
        let message = format!("permission denied to create temporary tables in database \"{name}\"");
        Err(SqlError::new(DENIED, message))
    }
}

/// What is permanent must not rest on what is not.
pub(super) fn check_reference(relation: &Relation, referenced: &Relation) -> Result<()> {
    let message = match (is_temporary(&relation.schema), is_temporary(&referenced.schema)) {
        (false, true) => "constraints on permanent tables may reference only permanent tables",
        (true, false) => "constraints on temporary tables may reference only temporary tables",
        _ => return Ok(()),
    };
    Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message))
}
