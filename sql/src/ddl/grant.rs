//! GRANT and REVOKE of privileges, and those that new objects begin with.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::{self, Acl, Object, PUBLIC, Privileges, RoleId};
use sqlparser::ast;

use super::{
    SchemaChange,
    databases::find_database,
    no_schema,
    role::{DENIED, acting, acts_as, audit, find_role},
    routine::{find_routine, put_routine},
    types::{own_type, put_type},
};
use crate::{
    catalog::{ColumnId, DefaultAcl, Relation, Routine, Schema, store::Stored},
    error::{Result, SqlError, SqlState},
    expr::function,
    names::object_name,
    parse::{
        roles::{Objects, PrivilegeStatement, RoleName},
        routine::RoutineKind,
    },
};

const INVALID_GRANT: SqlState = SqlState("0LP01");
const NOT_GRANTED: SqlState = SqlState("01007");
const NOT_REVOKED: SqlState = SqlState("01006");

/// One object whose list changes.
struct Subject<'a> {
    object: Object,
    name: &'a str,
    owner: RoleId,
}

pub(super) async fn change_privileges(change: &mut SchemaChange<'_>, statement: &PrivilegeStatement) -> Result<()> {
    if let Some(grantor) = &statement.grantor
        && find_role(change, grantor)?.oid != acting(change)
    {
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "grantor must be current user"));
    }
    let changed = match &statement.objects {
        Objects::Relations(object, names) => {
            let mut changed = Vec::new();
            for name in names {
                let relation = change.find(name)?;
                if *object == Object::Sequence && relation.privilege_object() != Object::Sequence {
                    let message = format!("\"{}\" is not a sequence", relation.name);
                    return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
                }
                changed.push(relation.name.clone());
                change_relation_privileges(change, Relation::clone(&relation), statement)?;
            }
            changed
        }
        Objects::AllInSchemas(object, schemas) => {
            for schema in schemas {
                let found = change.catalog.snapshot.schema(schema).cloned().ok_or_else(|| no_schema(schema))?;
                let of_kind =
                    |relation: &Relation| relation.schema_oid == found.oid && relation.privilege_object() == *object;
                let all: Vec<Relation> = change
                    .catalog
                    .snapshot
                    .relations()
                    .filter(|relation| of_kind(relation))
                    .map(|relation| Relation::clone(relation))
                    .collect();
                for relation in all {
                    change_relation_privileges(change, relation, statement)?;
                }
            }
            schemas.clone()
        }
        Objects::Routines(..) | Objects::RoutinesInSchemas(..) => {
            let routines = named_routines(change, statement)?;
            for routine in &routines {
                change_routine_privileges(change, Routine::clone(routine), statement)?;
            }
            match &statement.objects {
                Objects::RoutinesInSchemas(_, schemas) => schemas.clone(),
                _ => routines.iter().map(|routine| routine.name.clone()).collect(),
            }
        }
        Objects::Schemas(names) => {
            for name in names {
                let found = change.catalog.snapshot.schema(name).ok_or_else(|| no_schema(name))?;
                let mut schema = Schema::clone(found);
                let owner = change.catalog.snapshot.roles.oid(&schema.owner);
                let subject = Subject { object: Object::Schema, name, owner };
                schema.acl = Some(changed_acl(change, &subject, schema.acl.as_ref(), statement, None)?);
                put_schema(change, schema)?;
            }
            names.clone()
        }
        Objects::Databases(names) => {
            for name in names {
                let mut database = find_database(change, name)?;
                let owner = change.catalog.snapshot.roles.oid(&database.owner);
                let subject = Subject { object: Object::Database, name, owner };
                database.acl = Some(changed_acl(change, &subject, database.acl.as_ref(), statement, None)?);
                change.store(Stored::Database(database))?;
            }
            names.clone()
        }
        Objects::Types(names) => {
            for name in names {
                let mut ty = own_type(change, name)?;
                let owner = change.catalog.snapshot.roles.oid(&ty.owner);
                let subject = Subject { object: Object::Type, name: &ty.name, owner };
                ty.acl = Some(changed_acl(change, &subject, ty.acl.as_ref(), statement, None)?);
                put_type(change, ty)?;
            }
            names.iter().map(ast::ObjectName::to_string).collect()
        }
        Objects::Others => return must_stay_open(statement, "a language"),
        Objects::Kind(_) => return Ok(()),
    };
    let verb = if statement.revoke { "revoked" } else { "granted" };
    audit(change, "privilege", &changed.join(", "), format!("{} {verb}", shown(statement)));
    Ok(())
}

/// Returns the routines of users that a statement is about.
fn named_routines(change: &SchemaChange<'_>, statement: &PrivilegeStatement) -> Result<Vec<Arc<Routine>>> {
    let (snapshot, mut found) = (&change.catalog.snapshot, Vec::new());
    match &statement.objects {
        Objects::Routines(kind, routines) => {
            for named in routines {
                match find_routine(change, *kind, named) {
                    Ok(routine) => found.push(routine),
                    Err(_) if function::exists(&object_name(&named.name)?.1) => {
                        must_stay_open(statement, "a built-in function")?
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Objects::RoutinesInSchemas(kind, schemas) => {
            let left_out =
                |routine: &Routine| if routine.is_procedure { RoutineKind::Function } else { RoutineKind::Procedure };
            for schema in schemas {
                let oid = snapshot.schema(schema).ok_or_else(|| no_schema(schema))?.oid;
                let inside = snapshot.routines.all().filter(|routine| routine.schema_oid == oid);
                found.extend(inside.filter(|routine| *kind != left_out(routine)).cloned());
            }
        }
        _ => {}
    }
    Ok(found)
}

fn change_routine_privileges(
    change: &mut SchemaChange<'_>,
    mut routine: Routine,
    statement: &PrivilegeStatement,
) -> Result<()> {
    let owner = change.catalog.snapshot.roles.oid(&routine.owner);
    let name = routine.name.clone();
    let subject = Subject { object: Object::Routine, name: &name, owner };
    routine.acl = Some(changed_acl(change, &subject, routine.acl.as_ref(), statement, None)?);
    put_routine(change, routine)
}

fn change_relation_privileges(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    statement: &PrivilegeStatement,
) -> Result<()> {
    let owner = change.catalog.snapshot.roles.oid(&relation.owner);
    let name = relation.name.clone();
    let object = relation.privilege_object();
    let whole: Vec<Privileges> = match &statement.privileges {
        None if statement.all_columns.is_empty() => vec![object.all()],
        None => Vec::new(),
        Some(list) => list.iter().filter(|(_, columns)| columns.is_empty()).map(|(one, _)| *one).collect(),
    };
    let mut by_column: BTreeMap<ColumnId, Privileges> = BTreeMap::new();
    let mut note = |relation: &Relation, column: &str, privileges: Privileges| {
        let found = relation.columns().iter().find(|known| known.name == *column).ok_or_else(|| {
            let message = format!("column \"{column}\" of relation \"{}\" does not exist", relation.name);
            SqlError::new(SqlState::UNDEFINED_COLUMN, message)
        })?;
        let noted = by_column.entry(found.id).or_default();
        *noted = *noted | privileges;
        Ok::<(), SqlError>(())
    };
    for column in &statement.all_columns {
        note(&relation, column, Object::Column.all())?;
    }
    for (privileges, columns) in statement.privileges.iter().flatten() {
        if !columns.is_empty() && !Object::Column.all().contains(*privileges) {
            return Err(invalid(*privileges, "column"));
        }
        for column in columns {
            note(&relation, column, *privileges)?;
        }
    }
    let whole = whole.into_iter().fold(Privileges::NONE, |all, one| all | one);
    if statement.revoke {
        // Taking a privilege on the table takes it on every column as well.
        for (column, _) in relation.column_acls.iter() {
            let noted = by_column.entry(*column).or_default();
            *noted = *noted | (whole & Object::Column.all());
        }
    }
    if !whole.is_empty() {
        let subject = Subject { object, name: &name, owner };
        relation.acl = Some(changed_acl(change, &subject, relation.acl.as_ref(), statement, Some(whole))?);
    }
    for (column, privileges) in by_column {
        if privileges.is_empty() {
            continue;
        }
        let subject = Subject { object: Object::Column, name: &name, owner };
        let before = relation.column_acls.remove(&column);
        let acl = changed_acl(change, &subject, before.as_ref(), statement, Some(privileges))?;
        if !acl.0.is_empty() {
            relation.column_acls.insert(column, acl);
        }
    }
    change.put(relation).map(|_| ())
}

/// The list after the statement; `privileges` where they are not those of the statement as a whole.
fn changed_acl(
    change: &mut SchemaChange<'_>,
    subject: &Subject<'_>,
    before: Option<&Acl>,
    statement: &PrivilegeStatement,
    privileges: Option<Privileges>,
) -> Result<Acl> {
    let Subject { object, name, owner } = *subject;
    let wanted = match (privileges, &statement.privileges) {
        (Some(privileges), _) => privileges,
        (None, None) => object.all(),
        (None, Some(list)) => list.iter().fold(Privileges::NONE, |all, (one, _)| all | *one),
    };
    if !object.all().contains(wanted) {
        return Err(invalid(wanted & !object.all(), object.name()));
    }
    let mut acl = before.cloned().unwrap_or_else(|| Acl::standard(object, owner));
    let facts = change.catalog.snapshot.roles.facts().clone();
    let acting = acting(change);
    let (grantor, options) = privilege::grantor(&facts, acting, object, owner, &acl, wanted);
    let possible = wanted & options;
    if options.is_empty() {
        let held = privilege::held(&facts, acting, object, owner, Some(&acl));
        if held.is_empty() {
            return Err(denied(object, name));
        }
    }
    if possible != wanted {
        let none = possible.is_empty();
        let (state, message) = match (statement.revoke, none) {
            (false, true) => (NOT_GRANTED, format!("no privileges were granted for \"{name}\"")),
            (false, false) => (NOT_GRANTED, format!("not all privileges were granted for \"{name}\"")),
            (true, true) => (NOT_REVOKED, format!("no privileges could be revoked for \"{name}\"")),
            (true, false) => (NOT_REVOKED, format!("not all privileges could be revoked for \"{name}\"")),
        };
        change.warning(state, message);
    }
    for grantee in &statement.grantees {
        let grantee = find_grantee(change, grantee)?;
        if possible.is_empty() {
            continue;
        }
        if !statement.revoke {
            if statement.option && grantee == PUBLIC {
                return Err(SqlError::new(INVALID_GRANT, "grant options can only be granted to roles"));
            }
            acl.grant(grantor, grantee, possible, statement.option);
        } else if acl.revoke(grantor, grantee, possible, statement.option, statement.cascade, owner).is_err() {
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist")
                .hint("Use CASCADE to revoke them too."));
        }
    }
    Ok(acl)
}

fn find_grantee(change: &SchemaChange<'_>, name: &RoleName) -> Result<RoleId> {
    match name {
        RoleName::Public => Ok(PUBLIC),
        name => Ok(find_role(change, name)?.oid),
    }
}

pub(super) async fn change_defaults(
    change: &mut SchemaChange<'_>,
    roles: &[RoleName],
    schemas: &[String],
    statement: &PrivilegeStatement,
) -> Result<()> {
    let Objects::Kind(object) = statement.objects else { return Ok(()) };
    if object == Object::Schema && !schemas.is_empty() {
        return Err(SqlError::new(INVALID_GRANT, "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS"));
    }
    let current = [RoleName::CurrentRole];
    for role in if roles.is_empty() { &current[..] } else { roles } {
        let role = find_role(change, role)?;
        if !acts_as(change, &role.name) {
            return Err(SqlError::new(DENIED, "permission denied to change default privileges"));
        }
        let mut places = Vec::new();
        for schema in schemas {
            places.push(change.catalog.snapshot.schema(schema).ok_or_else(|| no_schema(schema))?.oid);
        }
        if places.is_empty() {
            places.push(0);
        }
        for schema in places {
            let same = |known: &&DefaultAcl| known.role == role.oid && known.schema == schema && known.object == object;
            let known = change.catalog.snapshot.default_acls().find(same).cloned();
            // Within a schema only what is granted besides counts.
            let begin = if schema == 0 { Acl::standard(object, role.oid) } else { Acl::default() };
            let oid = match &known {
                Some(known) => known.oid,
                None => change.oid().await?,
            };
            let mut acl = known.map_or(begin, |known| known.acl);
            let all = statement
                .privileges
                .as_ref()
                .map_or(object.all(), |list| list.iter().fold(Privileges::NONE, |all, (one, _)| all | *one));
            if !object.all().contains(all) {
                return Err(invalid(all & !object.all(), object.name()));
            }
            for grantee in &statement.grantees {
                let grantee = find_grantee(change, grantee)?;
                if statement.revoke {
                    // Nobody depends on what does not exist yet.
                    let _ = acl.revoke(role.oid, grantee, all, statement.option, true, role.oid);
                } else {
                    acl.grant(role.oid, grantee, all, statement.option);
                }
            }
            let default = DefaultAcl { oid, role: role.oid, schema, object, acl };
            change.store(Stored::DefaultAcl(default))?;
        }
    }
    audit(change, "privilege", "default privileges", shown(statement));
    Ok(())
}

/// The list that a new object of the acting role begins with; `None`: the standard one.
pub(super) fn initial_acl(change: &SchemaChange<'_>, object: Object, schema: u32) -> Option<Acl> {
    let owner = acting(change);
    let mut acl = None;
    for default in change.catalog.snapshot.default_acls() {
        if default.role != owner || default.object != object {
            continue;
        }
        if default.schema == 0 {
            acl = Some(default.acl.clone());
        }
    }
    for default in change.catalog.snapshot.default_acls() {
        if default.role == owner && default.object == object && default.schema == schema && schema != 0 {
            let begun = acl.get_or_insert_with(|| Acl::standard(object, owner));
            for item in &default.acl.0 {
                begun.grant(item.grantor, item.grantee, item.privileges, false);
                begun.grant(item.grantor, item.grantee, item.grantable, true);
            }
        }
    }
    acl
}

pub(super) fn put_schema(change: &mut SchemaChange<'_>, schema: Schema) -> Result<()> {
    change.store(Stored::Schema(schema))
}

pub(super) fn denied(object: Object, name: &str) -> SqlError {
    let kind = if object == Object::Column { "table" } else { object.name() };
    SqlError::new(DENIED, format!("permission denied for {kind} {name}"))
}

fn invalid(privileges: Privileges, kind: &str) -> SqlError {
    let kind = if kind == Object::Table.name() { "relation" } else { kind };
    let name = privileges.names().next().map_or("?", |(_, name)| name);
    SqlError::new(INVALID_GRANT, format!("invalid privilege type {name} for {kind}"))
}

fn shown(statement: &PrivilegeStatement) -> String {
    let names = match &statement.privileges {
        None => "ALL".to_owned(),
        Some(list) => list.iter().map(|(one, _)| one.to_string()).collect::<Vec<_>>().join(", "),
    };
    let grantees: Vec<String> = statement
        .grantees
        .iter()
        .map(|grantee| match grantee {
            RoleName::Named(name) => name.clone(),
            RoleName::Public => "PUBLIC".to_owned(),
            RoleName::CurrentRole => "CURRENT_ROLE".to_owned(),
            RoleName::SessionUser => "SESSION_USER".to_owned(),
        })
        .collect();
    format!("{names} for {}", grantees.join(", "))
}

/// What is built in is open to everybody. So a grant changes nothing, and nor does a revocation, but for one from everybody.
fn must_stay_open(statement: &PrivilegeStatement, what: &str) -> Result<()> {
    if statement.revoke && !statement.option && statement.grantees.iter().any(|name| matches!(name, RoleName::Public)) {
        return Err(SqlError::unsupported(format!("REVOKE from PUBLIC on {what}")));
    }
    Ok(())
}
