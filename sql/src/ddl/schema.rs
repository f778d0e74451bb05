//! CREATE and ALTER SCHEMA.

use std::sync::Arc;

use auth::privilege::Object;
use sqlparser::ast;

use super::{
    SchemaChange,
    callers::rename_calls,
    extension::must_not_be_named_by_schema,
    grant::{initial_acl, put_schema},
    no_schema,
    owner::{may_create_schemas, must_own, new_owner},
    routine::put_routine,
    tag,
    types::put_type,
};
use crate::{
    catalog::{Relation, Schema, routine::Routine, system},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{Body, roles::RoleName},
    types::user::UserType,
};

const DUPLICATE_SCHEMA: SqlState = SqlState("42P06");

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
    match check_new_name(change, &name) {
        Err(error) if if_not_exists && error.state() == DUPLICATE_SCHEMA => {
            change.notice(DUPLICATE_SCHEMA, format!("{}, skipping", error.fields().message));
            return Ok(name);
        }
        checked => checked?,
    }
    let owner = match authorization {
        Some(role) => new_owner(change, &RoleName::Named(role))?,
        None => change.environment.eval.session.user.clone(),
    };
    let oid = change.oid().await?;
    let schema = Schema { oid, name: name.clone(), owner, acl: initial_acl(change, Object::Schema, 0) };
    put_schema(change, schema).map(|()| name)
}

fn check_new_name(change: &SchemaChange<'_>, name: &str) -> Result<()> {
    may_create_schemas(change)?;
    if name.starts_with("pg_") {
        let message = format!("unacceptable schema name \"{name}\"");
        return Err(
            SqlError::new(SqlState("42939"), message).detail("The prefix \"pg_\" is reserved for system schemas.")
        );
    }
    if change.catalog.snapshot.schema(name).is_some() || system::is_system_schema(name) {
        return Err(SqlError::new(DUPLICATE_SCHEMA, format!("schema \"{name}\" already exists")));
    }
    Ok(())
}

/// `ALTER SCHEMA … RENAME TO`. Every object of a schema carries its name.
pub(super) fn alter_schema(change: &mut SchemaChange<'_>, alter: &ast::AlterSchema) -> Result<()> {
    let [ast::AlterSchemaOperation::Rename { name }] = &alter.operations[..] else {
        return Err(SqlError::unsupported("this form of ALTER SCHEMA"));
    };
    let (old, new) = (object_name(&alter.name)?.1, object_name(name)?.1);
    let catalog = Arc::clone(&change.catalog.snapshot);
    let schema = catalog.schema(&old).filter(|_| !old.starts_with("pg_")).ok_or_else(|| no_schema(&old))?;
    must_own(change, &schema.owner, "schema", &old)?;
    check_new_name(change, &new)?;
    for extension in catalog.extensions().iter().filter(|extension| extension.schema_oid == schema.oid) {
        must_not_be_named_by_schema(change, extension)?;
    }
    put_schema(change, Schema { name: new.clone(), ..Schema::clone(schema) })?;
    for ty in catalog.types().filter(|ty| ty.schema == old) {
        put_type(change, UserType { schema: new.clone(), ..UserType::clone(ty) })?;
    }
    for relation in catalog.relations().filter(|relation| relation.schema == old) {
        change.put(Relation { schema: new.clone(), ..Relation::clone(relation) })?;
    }
    let routines = || catalog.routines.all().filter(|routine| routine.schema == old);
    let moved = |routine: &Routine| Routine { schema: new.clone(), ..routine.clone() };
    routines().try_for_each(|routine| put_routine(change, moved(routine)))?;
    routines().try_for_each(|routine| rename_calls(change, routine, &moved(routine)))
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
