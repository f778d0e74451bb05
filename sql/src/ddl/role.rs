//! CREATE, ALTER and DROP ROLE, and membership.

use std::sync::Arc;

use auth::{
    Factors,
    audit::Record,
    password::Encryption,
    privilege::{self, Membership, RoleId},
};

use super::{
    SchemaChange,
    databases::change_settings,
    grant::{change_defaults, change_privileges},
    owner::{database_owner, drop_owned, reassign_owned, rename_owner, role_dependents, schema_owner, view_owner},
    sign_in::{change_rules, create_ticket, drop_ticket, test_rules},
};
use crate::{
    catalog::{
        Role,
        databases::DatabaseInfo,
        role::{BOOTSTRAP_OID, predefined},
        store::Stored,
    },
    error::{Result, SqlError, SqlState},
    names::NAME_BYTES_MAX,
    parse::{
        roles::{FactorChange, Objects, RoleName, RoleOptions, RoleStatement},
        routine::SettingSyntax,
    },
    types::{Row, Value},
};

pub(super) const DENIED: SqlState = SqlState("42501");
const RESERVED_NAME: SqlState = SqlState("42939");
const INVALID_GRANT: SqlState = SqlState("0LP01");
pub(super) const OBJECT_IN_USE: SqlState = SqlState("55006");
const ALTER_SUPERUSERS: &str = "alter superuser roles or change superuser attribute";
const ALTER_REPLICATION: &str = "alter replication roles or change replication attribute";

/// Runs the statement; the rows it returns.
pub(super) async fn role_statement(change: &mut SchemaChange<'_>, statement: &RoleStatement) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    match statement {
        RoleStatement::Create { name, login, options } => create_role(change, name, *login, options).await?,
        RoleStatement::Alter { name, options } => alter_role(change, name, options).await?,
        RoleStatement::Factor { name, change: alteration } => rows = change_factor(change, name, alteration).await?,
        RoleStatement::Rename { name, to } => rename_role(change, name, to).await?,
        RoleStatement::Set { name, database, setting, value } => {
            set_role_setting(change, name, database.as_deref(), setting.as_deref(), value).await?;
        }
        RoleStatement::Drop { names, if_exists } => drop_roles(change, names, *if_exists).await?,
        RoleStatement::Grant { revoke, roles, members, admin } => {
            grant_roles(change, *revoke, roles, members, *admin).await?;
        }
        RoleStatement::Privileges(statement) => change_privileges(change, statement).await?,
        RoleStatement::Defaults { roles, schemas, statement } => {
            change_defaults(change, roles, schemas, statement).await?;
        }
        RoleStatement::Owner { object: Objects::Schemas(names), to } => schema_owner(change, names, to).await?,
        RoleStatement::Owner { object: Objects::Databases(names), to } => database_owner(change, names, to).await?,
        RoleStatement::Owner { object: Objects::Relations(_, names), to } => {
            for name in names {
                view_owner(change, name, to).await?;
            }
        }
        RoleStatement::Owner { .. } => return Err(SqlError::unsupported("this change of owner")),
        RoleStatement::ReassignOwned { from, to } => reassign_owned(change, from, to).await?,
        RoleStatement::DropOwned { roles, cascade } => Box::pin(drop_owned(change, roles, *cascade)).await?,
        RoleStatement::CreateTicket => rows = create_ticket(change).await?,
        RoleStatement::DropTicket(id) => drop_ticket(change, id).await?,
        RoleStatement::Rules(text) => change_rules(change, text.as_deref()).await?,
        RoleStatement::TestRules { role, address, encrypted, database } => {
            rows = test_rules(change, role, address, *encrypted, database.as_deref()).await?;
        }
    }
    Ok(rows)
}

/// The role under whose rights the statement runs.
pub(super) fn acting(change: &SchemaChange<'_>) -> RoleId {
    change.environment.eval.session.role
}

pub(super) fn is_superuser(change: &SchemaChange<'_>) -> bool {
    privilege::is_superuser(change.catalog.snapshot.roles.facts(), acting(change))
}

/// Whether the acting role may do what only this owner may.
pub(super) fn acts_as(change: &SchemaChange<'_>, owner: &str) -> bool {
    let roles = &change.catalog.snapshot.roles;
    privilege::acts_as(roles.facts(), acting(change), roles.oid(owner))
}

pub(super) fn find_role(change: &SchemaChange<'_>, name: &RoleName) -> Result<Arc<Role>> {
    let (session, roles) = (&change.environment.eval.session, &change.catalog.snapshot.roles);
    let (found, name) = match name {
        RoleName::Named(name) => (roles.named(name), name.as_str()),
        RoleName::CurrentRole => (roles.get(session.role), session.user.as_str()),
        RoleName::SessionUser => (roles.get(session.session_role), session.session_user.as_str()),
        RoleName::Public => (None, "public"),
    };
    found.cloned().ok_or_else(|| no_role(name))
}

/// A role that may be changed: 42939 for a predefined one.
fn find_alterable(change: &SchemaChange<'_>, name: &RoleName) -> Result<Role> {
    let role = find_role(change, name)?;
    if predefined::contains(role.oid) {
        return Err(SqlError::new(RESERVED_NAME, format!("role name \"{}\" is reserved", role.name))
            .detail("Cannot alter reserved roles."));
    }
    Ok(Role::clone(&role))
}

fn put_role(change: &mut SchemaChange<'_>, role: Role) -> Result<()> {
    change.store(Stored::Role(role))
}

/// Writes an audit row with this change: both come about, or neither.
pub(super) fn audit(change: &mut SchemaChange<'_>, event: &str, object: &str, detail: impl Into<String>) {
    let session = &change.environment.eval.session;
    let record = Record {
        unix_micros: change.database.client.runtime.wall_micros(),
        event: event.to_owned(),
        role: session.user.clone(),
        address: session.client.address.map_or(String::new(), |address| address.to_string()),
        object: object.to_owned(),
        succeeded: true,
        detail: detail.into(),
    };
    change.state.audit.push(record);
}

/// Programs and pages keep tickets, and a ticket ends: whoever has got hold of one must not make more of it than that.
pub(super) fn refuse_by_ticket(change: &SchemaChange<'_>) -> Result<()> {
    if !change.environment.eval.session.client.factors.contains(Factors::TICKET) {
        return Ok(());
    }
    let message = "a session that was begun by a ticket cannot change how anybody signs in";
    Err(SqlError::new(DENIED, message).hint("Sign in by password or key."))
}

pub(super) fn may_create_roles(change: &SchemaChange<'_>) -> bool {
    let acting = change.catalog.snapshot.roles.get(acting(change));
    acting.is_some_and(|role| role.superuser || role.create_role)
}

fn new_role_name(change: &SchemaChange<'_>, name: &str) -> Result<()> {
    // A client could not name it: start-up packets are cut there, as PostgreSQL does.
    if name.len() > NAME_BYTES_MAX {
        return Err(SqlError::new(SqlState("42622"), format!("role name \"{name}\" is too long"))
            .detail(format!("Names of roles have at most {NAME_BYTES_MAX} bytes.")));
    }
    let prefix = ["pg_", auth::ticket::PREFIX].into_iter().find(|prefix| name.starts_with(prefix));
    if prefix.is_some() || matches!(name, "public" | "none") {
        let error = SqlError::new(RESERVED_NAME, format!("role name \"{name}\" is reserved"));
        return Err(match prefix {
            Some(prefix) => error.detail(format!("Role names starting with \"{prefix}\" are reserved.")),
            None => error,
        });
    }
    if change.catalog.snapshot.roles.named(name).is_some() {
        return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, format!("role \"{name}\" already exists")));
    }
    Ok(())
}

async fn create_role(change: &mut SchemaChange<'_>, name: &RoleName, login: bool, options: &RoleOptions) -> Result<()> {
    let name = match name {
        RoleName::Named(name) => name.clone(),
        _ => return Err(SqlError::new(RESERVED_NAME, "role name \"public\" is reserved")),
    };
    if !may_create_roles(change) {
        return Err(SqlError::new(DENIED, "permission denied to create role"));
    }
    let given = [
        (options.superuser == Some(true), "create superusers"),
        (options.replication == Some(true), "create replication users"),
        (options.bypass_row_security == Some(true), "create bypassrls users"),
    ];
    leave_to_superusers(change, &given)?;
    new_role_name(change, &name)?;
    let mut role = Role { login, ..Role::new(change.oid().await?, &name) };
    apply(change, &mut role, options).await?;
    put_role(change, role.clone())?;
    audit(change, "role", &name, "created");
    if let Some(password) = &options.password {
        set_password(change, &role, password.as_ref().map(|secret| secret.0.as_str())).await?;
    }
    let own = [RoleName::Named(name)];
    for group in &options.in_roles {
        grant_roles(change, false, std::slice::from_ref(group), &own, false).await?;
    }
    grant_roles(change, false, &own, &options.members, false).await?;
    grant_roles(change, false, &own, &options.admins, true).await
}

/// Fails for others than superusers with the first of the deeds that the statement does.
fn leave_to_superusers(change: &SchemaChange<'_>, deeds: &[(bool, &str)]) -> Result<()> {
    match deeds.iter().find(|(is_done, _)| *is_done && !is_superuser(change)) {
        Some((_, deed)) => Err(SqlError::new(DENIED, format!("must be superuser to {deed}"))),
        None => Ok(()),
    }
}

async fn apply(change: &mut SchemaChange<'_>, role: &mut Role, options: &RoleOptions) -> Result<()> {
    let flags = [
        (&mut role.superuser, options.superuser),
        (&mut role.create_role, options.create_role),
        (&mut role.create_database, options.create_database),
        (&mut role.inherit, options.inherit),
        (&mut role.login, options.login),
        (&mut role.replication, options.replication),
        (&mut role.bypass_row_security, options.bypass_row_security),
    ];
    for (flag, value) in flags {
        *flag = value.unwrap_or(*flag);
    }
    if let Some(limit) = options.connection_limit {
        if limit < -1 {
            let message = format!("invalid connection limit: {limit}");
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        role.connection_limit = limit;
    }
    if let Some(until) = &options.valid_until {
        refuse_by_ticket(change)?;
        let (rows, _) = change.query(&format!("SELECT '{}'::timestamptz", until.replace('\'', "''"))).await?;
        role.valid_until = match rows.first().and_then(|row| row.first()) {
            Some(Value::TimestampTz(i64::MAX)) => None,
            Some(Value::TimestampTz(micros)) => Some(*micros),
            _ => return Err(SqlError::internal("a time that is none")),
        };
    }
    Ok(())
}

async fn set_password(change: &mut SchemaChange<'_>, role: &Role, password: Option<&str>) -> Result<()> {
    refuse_by_ticket(change)?;
    let session = Arc::clone(&change.environment.eval.session);
    let encryption = session.settings.get("password_encryption").and_then(|name| Encryption::by_name(name));
    let database = Arc::clone(change.database);
    let encryption = encryption.unwrap_or_default();
    database.set_password(change.txn, role, password, encryption, session.client.address).await?;
    let detail = if password.is_some() { "password changed" } else { "password removed" };
    audit(change, "role", &role.name, detail);
    Ok(())
}

async fn alter_role(change: &mut SchemaChange<'_>, name: &RoleName, options: &RoleOptions) -> Result<()> {
    let mut role = find_alterable(change, name)?;
    let changed = [
        (options.superuser.is_some(), ALTER_SUPERUSERS),
        (options.replication.is_some(), ALTER_REPLICATION),
        (options.bypass_row_security.is_some(), "change bypassrls attribute"),
    ];
    leave_to_superusers(change, &changed)?;
    let only_password = RoleOptions { password: options.password.clone(), ..RoleOptions::default() };
    let plain = format!("{only_password:?}") == format!("{options:?}");
    if !(is_itself(change, &role) && plain) {
        may_alter(change, &role)?;
    }
    if let Some(password) = &options.password {
        set_password(change, &role, password.as_ref().map(|secret| secret.0.as_str())).await?;
    }
    let before = role.clone();
    apply(change, &mut role, options).await?;
    if role != before {
        let name = role.name.clone();
        put_role(change, role)?;
        audit(change, "role", &name, "attributes changed");
    }
    Ok(())
}

/// Whether the role is the acting one. `SET ROLE` does not make one a replication role: CREATEROLE may join it, and would get to sign in as it.
fn is_itself(change: &SchemaChange<'_>, role: &Role) -> bool {
    role.oid == acting(change) && (!role.replication || role.oid == change.environment.eval.session.session_role)
}

/// Superusers alter everybody, roles with CREATEROLE everybody but superusers and replication roles.
fn may_alter(change: &SchemaChange<'_>, role: &Role) -> Result<()> {
    leave_to_superusers(change, &[(role.superuser, ALTER_SUPERUSERS), (role.replication, ALTER_REPLICATION)])?;
    if !may_create_roles(change) {
        return Err(SqlError::new(DENIED, "permission denied"));
    }
    Ok(())
}

async fn change_factor(change: &mut SchemaChange<'_>, name: &RoleName, alteration: &FactorChange) -> Result<Vec<Row>> {
    refuse_by_ticket(change)?;
    let role = find_alterable(change, name)?;
    // What weakens is left to others than the role itself where the role is required to have it.
    let weakens = matches!(alteration, FactorChange::RequireOtp(false));
    let required = weakens || matches!(alteration, FactorChange::DisableOtp) && requires_otp(change, &role).await?;
    if !is_itself(change, &role) || required {
        may_alter(change, &role)?;
    }
    let database = Arc::clone(change.database);
    let rows = database.change_factor(change.txn, &role, alteration).await?;
    let detail = match alteration {
        FactorChange::EnableOtp => "one-time password begun",
        FactorChange::ConfirmOtp(_) => "one-time password confirmed",
        FactorChange::DisableOtp => "one-time password removed",
        FactorChange::RequireOtp(true) => "one-time password required",
        FactorChange::RequireOtp(false) => "one-time password no longer required",
        FactorChange::RecoveryCodes => "recovery codes renewed",
        FactorChange::AddKey(_) => "key added",
        FactorChange::DropKey(_) => "key removed",
    };
    audit(change, "key", &role.name, detail);
    Ok(rows.into_iter().map(|text| vec![Value::text(text)]).collect())
}

async fn requires_otp(change: &mut SchemaChange<'_>, role: &Role) -> Result<bool> {
    Ok(crate::security::credential(change.txn, role.oid).await?.require_otp)
}

async fn rename_role(change: &mut SchemaChange<'_>, name: &RoleName, to: &str) -> Result<()> {
    let mut role = find_alterable(change, name)?;
    may_alter(change, &role)?;
    if role.oid == change.environment.eval.session.session_role {
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "session user cannot be renamed"));
    }
    if role.oid == BOOTSTRAP_OID {
        // Its name stands for the owner of the system.
        let message = format!("role \"{}\" cannot be renamed", role.name);
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
            .detail("It is required by the database system under this name."));
    }
    new_role_name(change, to)?;
    let old = std::mem::replace(&mut role.name, to.to_owned());
    // Owners are known by name.
    rename_owner(change, &old, to).await?;
    put_role(change, role)?;
    audit(change, "role", to, format!("renamed from {old}"));
    Ok(())
}

async fn set_role_setting(
    change: &mut SchemaChange<'_>,
    name: &RoleName,
    database: Option<&str>,
    setting: Option<&str>,
    value: &SettingSyntax,
) -> Result<()> {
    let mut role = find_alterable(change, name)?;
    if !is_itself(change, &role) {
        may_alter(change, &role)?;
    }
    let (name, detail) = (role.name.clone(), format!("setting {} changed", setting.unwrap_or("(all)")));
    if let Some(database) = database {
        let mut database =
            DatabaseInfo::clone(
                change.catalog.snapshot.databases.named(database).ok_or_else(|| {
                    SqlError::new(SqlState("3D000"), format!("database \"{database}\" does not exist"))
                })?,
            );
        change_settings(change, database.role_settings.entry(role.oid).or_default(), setting, value)?;
        change.store(Stored::Database(database))?;
    } else {
        change_settings(change, &mut role.settings, setting, value)?;
        put_role(change, role)?;
    }
    audit(change, "setting", &name, detail);
    Ok(())
}

async fn drop_roles(change: &mut SchemaChange<'_>, names: &[RoleName], if_exists: bool) -> Result<()> {
    for name in names {
        let role = match find_role(change, name) {
            Ok(role) => role,
            Err(error) if if_exists && error.state() == SqlState::UNDEFINED_OBJECT => {
                change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message));
                continue;
            }
            Err(error) => return Err(error),
        };
        if !may_create_roles(change) {
            return Err(SqlError::new(DENIED, "permission denied to drop role"));
        }
        if role.superuser && !is_superuser(change) {
            return Err(SqlError::new(DENIED, "must be superuser to drop superusers"));
        }
        let session = &change.environment.eval.session;
        if role.oid == session.role || role.oid == session.session_role {
            let which = if role.oid == session.role { "current" } else { "session" };
            return Err(SqlError::new(OBJECT_IN_USE, format!("{which} user cannot be dropped")));
        }
        if role.oid == BOOTSTRAP_OID || predefined::contains(role.oid) {
            let message = format!("cannot drop role {} because it is required by the database system", role.name);
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
        }
        let dependents = role_dependents(change, &role);
        if !dependents.is_empty() {
            let message = format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).detail(dependents.join("\n")));
        }
        forget_role(change, &role).await?;
    }
    Ok(())
}

async fn forget_role(change: &mut SchemaChange<'_>, role: &Role) -> Result<()> {
    let members: Vec<Role> = change
        .catalog
        .snapshot
        .roles
        .iter()
        .filter(|member| member.memberships.iter().any(|membership| membership.role == role.oid))
        .map(|member| Role::clone(member))
        .collect();
    for mut member in members {
        member.memberships.retain(|membership| membership.role != role.oid);
        put_role(change, member)?;
    }
    change.remove(role.oid)?;
    change.state.dropped_roles.insert(role.oid);
    let database = Arc::clone(change.database);
    database.forget_factors(change.txn, role).await?;
    audit(change, "role", &role.name, "dropped");
    Ok(())
}

async fn grant_roles(
    change: &mut SchemaChange<'_>,
    revoke: bool,
    groups: &[RoleName],
    members: &[RoleName],
    admin: bool,
) -> Result<()> {
    for group in groups {
        let group = find_role(change, group)?;
        let roles = &change.catalog.snapshot.roles;
        let acting = acting(change);
        let create_role = roles.get(acting).is_some_and(|role| role.create_role) && !group.superuser;
        if !members.is_empty() && !create_role && !privilege::may_admit(roles.facts(), acting, group.oid) {
            let message = match group.superuser {
                true => "must be superuser to alter superusers".to_owned(),
                false => format!("must have admin option on role \"{}\"", group.name),
            };
            return Err(SqlError::new(DENIED, message));
        }
        for member in members {
            let member = find_alterable(change, member)?;
            match revoke {
                true => revoke_membership(change, &group, member, admin).await?,
                false => add_membership(change, &group, member, admin).await?,
            }
        }
    }
    Ok(())
}

async fn add_membership(change: &mut SchemaChange<'_>, group: &Role, mut member: Role, admin: bool) -> Result<()> {
    if group.oid == predefined::DATABASE_OWNER {
        return Err(SqlError::new(INVALID_GRANT, format!("role \"{}\" cannot have explicit members", group.name)));
    }
    let facts = change.catalog.snapshot.roles.facts();
    if privilege::membership(facts, group.oid, false).contains(&member.oid) {
        let message = format!("role \"{}\" is a member of role \"{}\"", group.name, member.name);
        return Err(SqlError::new(INVALID_GRANT, message));
    }
    let grantor = acting(change);
    match member.memberships.iter_mut().find(|membership| membership.role == group.oid) {
        Some(known) if known.admin || !admin => {
            let message = format!("role \"{}\" is already a member of role \"{}\"", member.name, group.name);
            change.notice(SqlState("00000"), message);
            return Ok(());
        }
        Some(known) => known.admin = true,
        None => member.memberships.push(Membership { role: group.oid, grantor, admin }),
    }
    let name = member.name.clone();
    put_role(change, member)?;
    audit(change, "role", &group.name, format!("granted to {name}"));
    Ok(())
}

async fn revoke_membership(
    change: &mut SchemaChange<'_>,
    group: &Role,
    mut member: Role,
    only_admin: bool,
) -> Result<()> {
    let Some(position) = member.memberships.iter().position(|membership| membership.role == group.oid) else {
        let message = format!("role \"{}\" is not a member of role \"{}\"", member.name, group.name);
        change.warning(SqlState("01000"), message);
        return Ok(());
    };
    if only_admin {
        member.memberships[position].admin = false;
    } else {
        member.memberships.remove(position);
    }
    let name = member.name.clone();
    put_role(change, member)?;
    audit(change, "role", &group.name, format!("revoked from {name}"));
    Ok(())
}

pub(super) fn no_role(name: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"))
}
