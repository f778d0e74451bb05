//! CREATE, ALTER and DROP EXTENSION.

use sqlparser::ast;

use super::{
    SchemaChange,
    callers::{calls, with_text},
    drop::clear_way,
    owner::must_own,
    types::type_dependents,
};
use crate::{
    bind::extension_of,
    catalog::{
        CatalogView,
        comment::{Comment, Subject},
        extension::{AVAILABLE, Available, Extension},
        store::Stored,
    },
    error::{Result, SqlError, SqlState},
    expr::function,
    names::fold,
    types::registry,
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
    let available = available(&name, create.version.as_ref().map(|version| &*version.value))?;
    let schema = change.target_schema(create.schema.as_ref().map(fold).as_deref(), &name)?;
    let owner = change.environment.eval.session.role;
    let extension = Extension { oid: change.oid().await?, name, schema_oid: schema.oid, owner };
    let subject = Subject::whole(crate::catalog::extension::CLASS, extension.oid);
    change.store(Stored::Extension(extension))?;
    let comment = Comment { oid: change.oid().await?, subject, text: available.comment.to_owned() };
    change.store(Stored::Comment(comment))
}

fn available(name: &str, version: Option<&str>) -> Result<&'static Available> {
    let Some(available) = Available::named(name) else {
        let message = format!("extension \"{name}\" is not available");
        let names = AVAILABLE.map(|available| available.name).join(", ");
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message).hint(format!("There are: {names}.")));
    };
    if let Some(version) = version.filter(|version| *version != available.version) {
        let message =
            format!("extension \"{name}\" has no installation script nor update path for version \"{version}\"");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(available)
}

/// An extension that was created, and that belongs to the acting role.
fn own_extension(change: &SchemaChange<'_>, name: &str) -> Result<Extension> {
    let found = change.catalog.snapshot.extensions().into_iter().find(|known| known.name == name);
    let found = found
        .ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, format!("extension \"{name}\" does not exist")))?;
    must_own(change, &change.catalog.snapshot.roles.name(found.owner), "extension", name)?;
    change
        .catalog
        .snapshot
        .extension(found.oid)
        .cloned()
        .ok_or_else(|| SqlError::unsupported(format!("a change of extension {name}")))
}

/// Moves an extension to `schema`; without one, updates it. Each has a single version.
pub(super) fn alter_extension(
    change: &mut SchemaChange<'_>,
    name: &str,
    schema: Option<&str>,
    version: Option<&str>,
) -> Result<()> {
    let extension = own_extension(change, name)?;
    if schema.is_some() {
        must_not_be_named_by_schema(change, &extension)?;
        let schema_oid = change.target_schema(schema, name)?.oid;
        return change.store(Stored::Extension(Extension { schema_oid, ..extension }));
    }
    let version = available(name, version)?.version;
    change.notice(SqlState("00000"), format!("version \"{version}\" of extension \"{name}\" is already installed"));
    Ok(())
}

/// Fails if a kept text names a part of the extension together with its schema, which is about to change.
pub(super) fn must_not_be_named_by_schema(change: &SchemaChange<'_>, extension: &Extension) -> Result<()> {
    let names = |text: &str| {
        text.contains(&format!(".{}", extension.name))
            || calls(text, &|schema, name| schema.is_some() && is_member(name, extension))
    };
    match with_text(change, "", &names).first() {
        Some(user) => Err(SqlError::unsupported(format!(
            "another schema for an extension that {} names by its schema",
            user.describe().0
        ))),
        None => Ok(()),
    }
}

pub(super) async fn drop_extensions(change: &mut SchemaChange<'_>, drop: &ast::DropExtension) -> Result<()> {
    let cascade = drop.cascade_or_restrict == Some(ast::ReferentialAction::Cascade);
    for name in &drop.names {
        match own_extension(change, &fold(name)) {
            Err(error) if drop.if_exists && error.state() == SqlState::UNDEFINED_OBJECT => {
                change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message))
            }
            found => remove_extension(change, &found?, cascade).await?,
        }
    }
    Ok(())
}

/// Drops an extension with all that uses its types, functions or operator classes, or says what does.
pub(super) async fn remove_extension(
    change: &mut SchemaChange<'_>,
    extension: &Extension,
    cascade: bool,
) -> Result<()> {
    let what = format!("extension {}", extension.name);
    if let Some(ty) = registry::by_name(&extension.name) {
        clear_way(change, &what, type_dependents(change, ty.oid, &what), cascade).await?;
    }
    let users = with_text(change, &what, &|text| {
        let is_built_in = |schema: Option<&str>, name: &str| change.catalog.routines(schema, name).is_empty();
        extension.name == "pg_trgm" && text.ends_with("_trgm_ops")
            || calls(text, &|schema, name| is_member(name, extension) && is_built_in(schema, name))
    });
    clear_way(change, &what, users, cascade).await?;
    change.remove(extension.oid)
}

/// Whether all functions of this name belong to the extension.
fn is_member(name: &str, extension: &Extension) -> bool {
    let mut functions = function::candidates(name, false).iter().map(|id| function::get(*id));
    function::exists(name) && functions.all(|function| extension_of(function) == Some(&extension.name))
}
