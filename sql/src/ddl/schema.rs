//! CREATE SCHEMA.

use std::sync::Arc;

use auth::privilege::Object;
use sqlparser::ast;

use super::{
    SchemaChange,
    grant::{initial_acl, put_schema},
    no_schema,
    owner::{may_create_schemas, new_owner},
    tag,
};
use crate::{
    catalog::{Schema, system},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{Body, roles::RoleName},
};

/// Returns the name of the schema.
pub(super) async fn create_schema(
    change: &mut SchemaChange<'_>,
    name: &ast::SchemaName,
    if_not_exists: bool,
) -> Result<String> {
    let session = &change.environment.eval.session;
    let role_name = |role: &ast::Ident| match (role.quote_style, fold(role).as_str()) {
        (None, "current_role" | "current_user") => session.user.clone(),
        (None, "session_user") => session.session_user.clone(),
        (_, name) => name.to_owned(),
    };
    let (name, authorization) = match name {
        ast::SchemaName::Simple(name) => (object_name(name)?.1, None),
        ast::SchemaName::NamedAuthorization(name, role) => (object_name(name)?.1, Some(role_name(role))),
        ast::SchemaName::UnnamedAuthorization(role) => (role_name(role), Some(role_name(role))),
    };
    may_create_schemas(change)?;
    if name.starts_with("pg_") {
        let message = format!("unacceptable schema name \"{name}\"");
        return Err(
            SqlError::new(SqlState("42939"), message).detail("The prefix \"pg_\" is reserved for system schemas.")
        );
    }
    if change.catalog.snapshot.schema(&name).is_some() || system::is_system_schema(&name) {
        if if_not_exists {
            change.notice(SqlState("42P06"), format!("schema \"{name}\" already exists, skipping"));
            return Ok(name);
        }
        return Err(SqlError::new(SqlState("42P06"), format!("schema \"{name}\" already exists")));
    }
    let owner = match authorization {
        Some(role) => new_owner(change, &RoleName::Named(role))?,
        None => change.environment.eval.session.user.clone(),
    };
    let oid = change.oid().await?;
    let schema = Schema { oid, name: name.clone(), owner, acl: initial_acl(change, Object::Schema, 0) };
    put_schema(change, schema).map(|()| name)
}

/// Creates a schema, and then in the name of its owner what the other statements put into it.
pub(super) fn create_filled_schema<'c>(
    change: &'c mut SchemaChange<'_>,
    statements: &'c [Body],
) -> base::BoxFuture<'c, Result<()>> {
    Box::pin(async move {
        const ORDER: [&str; 6] =
            ["CREATE SEQUENCE", "CREATE TABLE", "CREATE VIEW", "CREATE INDEX", "CREATE TRIGGER", "GRANT"];
        let [Body::Sql(head), elements @ ..] = statements else {
            return Err(SqlError::internal("no CREATE SCHEMA"));
        };
        let ast::Statement::CreateSchema { schema_name, if_not_exists: false, .. } = &**head else {
            return Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                "CREATE SCHEMA IF NOT EXISTS cannot include schema elements",
            ));
        };
        if let Some(other) = elements.iter().map(tag).find(|tag| !ORDER.contains(tag)) {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("{other} cannot be part of CREATE SCHEMA")));
        }
        let name = create_schema(change, schema_name, false).await?;
        let owner = change.catalog.snapshot.schema(&name).ok_or_else(|| no_schema(&name))?.owner.clone();
        let session = Arc::make_mut(&mut change.environment.eval.session);
        (session.role, session.user) = (change.catalog.snapshot.roles.oid(&owner), owner);
        session.search_path.insert(0, name.clone());
        change.catalog.search_path = session.search_path.as_slice().into();
        for kind in ORDER {
            for element in elements {
                if tag(element) == kind {
                    must_be_within(element, &name)?;
                    change.dispatch(element).await?;
                }
            }
        }
        Ok(())
    })
}

fn must_be_within(element: &Body, schema: &str) -> Result<()> {
    let Body::Sql(syntax) = element else { return Ok(()) };
    let (name, is_temporary) = match &**syntax {
        ast::Statement::CreateTable(create) => (&create.name, create.temporary),
        ast::Statement::CreateView(create) => (&create.name, create.temporary),
        ast::Statement::CreateIndex(create) => (&create.table_name, false),
        ast::Statement::CreateSequence { name, temporary, .. } => (name, *temporary),
        _ => return Ok(()),
    };
    match object_name(name)?.0 {
        _ if is_temporary => Err(SqlError::new(
            SqlState::INVALID_TABLE_DEFINITION,
            "cannot create temporary relation in non-temporary schema",
        )),
        Some(other) if other != schema => {
            let message =
                format!("CREATE specifies a schema ({other}) different from the one being created ({schema})");
            Err(SqlError::new(SqlState("42P15"), message))
        }
        _ => Ok(()),
    }
}
