//! CREATE and DROP EXTENSION.

use sqlparser::ast;

use super::{SchemaChange, owner::must_own};
use crate::{
    catalog::{
        comment::{Comment, Subject},
        extension::{AVAILABLE, Available, Extension},
        store::Stored,
    },
    error::{Result, SqlError, SqlState},
    names::fold,
};

pub(super) async fn create_extension(change: &mut SchemaChange<'_>, create: &ast::CreateExtension) -> Result<()> {
    let name = fold(&create.name);
    if change.catalog.snapshot.extensions().iter().any(|known| known.name == name) {
        let message = format!("extension \"{name}\" already exists");
        if create.if_not_exists {
            change.notice(SqlState::DUPLICATE_OBJECT, format!("{message}, skipping"));
            return Ok(());
        }
        return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
    }
    let Some(available) = Available::named(&name) else {
        let message = format!("extension \"{name}\" is not available");
        let names = AVAILABLE.map(|available| available.name).join(", ");
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message).hint(format!("There are: {names}.")));
    };
    if let Some(version) = create.version.as_ref().filter(|version| version.value != available.version) {
        let message = format!(
            "extension \"{name}\" has no installation script nor update path for version \"{}\"",
            version.value
        );
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let schema = change.target_schema(create.schema.as_ref().map(fold).as_deref(), &name)?;
    let owner = change.environment.eval.session.role;
    let extension = Extension { oid: change.oid().await?, name, schema_oid: schema.oid, owner };
    let subject = Subject::whole(crate::catalog::extension::CLASS, extension.oid);
    change.store(Stored::Extension(extension))?;
    let comment = Comment { oid: change.oid().await?, subject, text: available.comment.to_owned() };
    change.store(Stored::Comment(comment))
}

pub(super) fn drop_extensions(change: &mut SchemaChange<'_>, drop: &ast::DropExtension) -> Result<()> {
    for name in drop.names.iter().map(fold) {
        let found = change.catalog.snapshot.extensions().into_iter().find(|known| known.name == name);
        let Some(found) = found else {
            let message = format!("extension \"{name}\" does not exist");
            if drop.if_exists {
                change.notice(SqlState("00000"), format!("{message}, skipping"));
                continue;
            }
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        };
        let owner = change.catalog.snapshot.roles.name(found.owner);
        must_own(change, &owner, "extension", &name)?;
        if change.snapshot_mut().created_extensions.remove(&name).is_none() {
            return Err(SqlError::unsupported(format!("DROP EXTENSION {name}")));
        }
        change.remove(found.oid)?;
    }
    Ok(())
}
