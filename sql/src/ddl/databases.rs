//! CREATE, ALTER and DROP DATABASE.

use std::{slice, sync::Arc, time::Duration};

use auth::privilege;
use txn::{LockMode, WaitPolicy};

use super::{
    SchemaChange,
    copy::copy_database,
    drop::drop_relation,
    owner::{must_own, new_owner},
    restore::restore_database,
    role::{DENIED, OBJECT_IN_USE, acting, acts_as, audit, find_role, is_superuser},
};
use crate::{
    catalog::{
        DatabaseInfo,
        databases::{LOCALE, no_database},
        store::{self, Stored},
    },
    error::{Result, SqlError, SqlState},
    names::NAME_BYTES_MAX,
    parse::{
        backup::Verb,
        databases::{DatabaseOption, DatabaseStatement},
        roles::RoleName,
        routine::SettingSyntax,
    },
    settings::{self, Settings},
};

const DUPLICATE_DATABASE: SqlState = SqlState("42P04");

/// How long a database that is to go may still have sessions: whoever has just left it may still be about to close the door.
const PATIENCE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(50);

pub(super) async fn database_statement(change: &mut SchemaChange<'_>, statement: &DatabaseStatement) -> Result<()> {
    match statement {
        DatabaseStatement::Create { name, options } => create_database(change, name, options).await,
        DatabaseStatement::Alter { name, options } => alter_database(change, name, options),
        DatabaseStatement::Rename { name, to } => rename_database(change, name, to).await,
        DatabaseStatement::Set { name, setting, value } => {
            set_database_setting(change, name, setting.as_deref(), value)
        }
        DatabaseStatement::Drop { name, if_exists, force } => drop_database(change, name, *if_exists, *force).await,
        DatabaseStatement::Transfer(transfer) if transfer.verb == Verb::Restore => {
            Box::pin(restore_database(change, transfer)).await
        }
        DatabaseStatement::Transfer(_) => Err(SqlError::internal("not a schema change")),
    }
}

pub(super) fn find_database(change: &SchemaChange<'_>, name: &str) -> Result<DatabaseInfo> {
    let found = change.catalog.snapshot.databases.named(name);
    found.map(|found| DatabaseInfo::clone(found)).ok_or_else(|| no_database(name))
}

fn own_database(change: &SchemaChange<'_>, name: &str) -> Result<DatabaseInfo> {
    let found = find_database(change, name)?;
    must_own(change, &found.owner, "database", name)?;
    Ok(found)
}

pub(super) fn may_create_databases(change: &SchemaChange<'_>) -> bool {
    let acting = change.catalog.snapshot.roles.get(acting(change));
    acting.is_some_and(|role| role.superuser || role.create_database)
}

/// From here on `catalog` is as another database sees it; the one that saw it so far.
pub(super) fn turn_to(change: &mut SchemaChange<'_>, database: u32) -> Result<u32> {
    let home = change.catalog.snapshot.database().oid;
    let turned = change.catalog.snapshot.seen_from(database);
    change.catalog.snapshot = turned.ok_or_else(|| SqlError::internal("a database got lost"))?;
    Ok(home)
}

async fn create_database(change: &mut SchemaChange<'_>, name: &str, options: &[DatabaseOption]) -> Result<()> {
    let wanted = Wanted::read(options, true)?;
    let session = Arc::clone(&change.environment.eval.session);
    let owner = wanted.owner.map(RoleName::Named);
    let owner = owner.map(|owner| find_role(change, &owner).map(|_| owner)).transpose()?;
    if !may_create_databases(change) {
        return Err(SqlError::new(DENIED, "permission denied to create database"));
    }
    let owner = owner.map_or_else(|| Ok(session.user.clone()), |owner| new_owner(change, &owner))?;
    let template = wanted.template.unwrap_or_else(|| "template1".to_owned());
    let template = change.catalog.snapshot.databases.named(&template).cloned().ok_or_else(|| {
        SqlError::new(SqlState::INVALID_CATALOG_NAME, format!("template database \"{template}\" does not exist"))
    })?;
    if !template.is_template && !acts_as(change, &template.owner) {
        let message = format!("permission denied to copy database \"{}\"", template.name);
        return Err(SqlError::new(DENIED, message));
    }
    new_database_name(change, name)?;
    let plain = DatabaseInfo::new(change.oid().await?, name);
    let database = DatabaseInfo {
        owner: owner.clone(),
        is_template: wanted.is_template.unwrap_or(false),
        allows_connections: wanted.allows_connections.unwrap_or(true),
        connection_limit: wanted.connection_limit.unwrap_or(-1),
        collate: wanted.collate.unwrap_or_else(|| template.collate.clone()),
        ctype: wanted.ctype.unwrap_or_else(|| template.ctype.clone()),
        first_row_id: template.first_row_id,
        ..plain
    };
    if database.ctype != LOCALE {
        let message = format!("letters beyond ASCII are as in {LOCALE} everywhere");
        change.notice(SqlState("00000"), message);
    }
    let oid = database.oid;
    change.store(Stored::Database(database))?;
    copy_database(change, &template, oid).await?;
    audit(change, "database", name, format!("created after {}", template.name));
    Ok(())
}

pub(super) fn new_database_name(change: &SchemaChange<'_>, name: &str) -> Result<()> {
    // A client could not name it: start-up packets are cut there, as PostgreSQL does.
    if name.len() > NAME_BYTES_MAX {
        return Err(SqlError::new(SqlState("42622"), format!("database name \"{name}\" is too long"))
            .detail(format!("Names of databases have at most {NAME_BYTES_MAX} bytes.")));
    }
    if change.catalog.snapshot.databases.named(name).is_some() {
        return Err(SqlError::new(DUPLICATE_DATABASE, format!("database \"{name}\" already exists")));
    }
    Ok(())
}

fn alter_database(change: &mut SchemaChange<'_>, name: &str, options: &[DatabaseOption]) -> Result<()> {
    let wanted = Wanted::read(options, false)?;
    let mut database = own_database(change, name)?;
    if wanted.allows_connections == Some(false) && database.oid == change.catalog.snapshot.database().oid {
        let message = "cannot disallow connections for current database";
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    database.is_template = wanted.is_template.unwrap_or(database.is_template);
    database.allows_connections = wanted.allows_connections.unwrap_or(database.allows_connections);
    database.connection_limit = wanted.connection_limit.unwrap_or(database.connection_limit);
    change.store(Stored::Database(database))?;
    audit(change, "database", name, "attributes changed");
    Ok(())
}

async fn rename_database(change: &mut SchemaChange<'_>, name: &str, to: &str) -> Result<()> {
    let mut database = own_database(change, name)?;
    if !may_create_databases(change) {
        return Err(SqlError::new(DENIED, "permission denied to rename database"));
    }
    new_database_name(change, to)?;
    if database.oid == change.catalog.snapshot.database().oid {
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "current database cannot be renamed"));
    }
    if database.is_required() {
        let message = format!("database \"{name}\" cannot be renamed");
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
            .detail("It is required by the database system under this name."));
    }
    vacate(change, &database).await?;
    to.clone_into(&mut database.name);
    change.store(Stored::Database(database))?;
    audit(change, "database", to, format!("renamed from {name}"));
    Ok(())
}

fn set_database_setting(
    change: &mut SchemaChange<'_>,
    name: &str,
    setting: Option<&str>,
    value: &SettingSyntax,
) -> Result<()> {
    let mut database = own_database(change, name)?;
    change_settings(change, &mut database.settings, setting, value)?;
    change.store(Stored::Database(database))?;
    audit(change, "setting", name, format!("setting {} changed", setting.unwrap_or("(all)")));
    Ok(())
}

async fn drop_database(change: &mut SchemaChange<'_>, name: &str, if_exists: bool, force: bool) -> Result<()> {
    if if_exists && change.catalog.snapshot.databases.named(name).is_none() {
        change.notice(SqlState("00000"), format!("database \"{name}\" does not exist, skipping"));
        return Ok(());
    }
    let database = own_database(change, name)?;
    if database.oid == change.catalog.snapshot.database().oid {
        return Err(SqlError::new(OBJECT_IN_USE, "cannot drop the currently open database"));
    }
    if database.is_template {
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, "cannot drop a template database"));
    }
    if database.is_required() {
        let message = format!("cannot drop database {name} because it is required by the database system");
        return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
    }
    if force {
        turn_out(change, &database)?
    } else {
        vacate(change, &database).await?
    }
    let home = turn_to(change, database.oid)?;
    let relations: Vec<_> = change.catalog.snapshot.relations().map(|relation| relation.id).collect();
    for relation in relations {
        drop_relation(change, relation).await?;
    }
    for object in change.catalog.snapshot.objects() {
        change.remove(object.oid())?;
    }
    change.settle().await?;
    turn_to(change, home)?;
    change.remove(database.oid)?;
    crate::shared::slots::remove_all(change.txn, database.oid).await?;
    audit(change, "database", name, "dropped");
    Ok(())
}

/// Waits a moment until nobody is in a database, and keeps others out of it.
async fn vacate(change: &mut SchemaChange<'_>, database: &DatabaseInfo) -> Result<()> {
    let runtime = Arc::clone(&change.database.client.runtime);
    let until = runtime.now() + PATIENCE;
    let key = store::presence_key(database.oid);
    loop {
        let sessions = change.database.sessions_in(database.oid).len();
        if sessions == 0 {
            let lock = change.txn.lock_latest(slice::from_ref(&key), LockMode::Update, WaitPolicy::SkipLocked);
            if lock.await?.iter().all(|lock| lock.granted) {
                return Ok(());
            }
        }
        if runtime.now() >= until {
            let message = format!("database \"{}\" is being accessed by other users", database.name);
            return Err(SqlError::new(OBJECT_IN_USE, message).detail(match sessions {
                0 => "There are sessions of other gateways using the database.".to_owned(),
                1 => "There is 1 other session using the database.".to_owned(),
                sessions => format!("There are {sessions} other sessions using the database."),
            }));
        }
        runtime.sleep(LOOK_EVERY).await;
    }
}

/// Ends the sessions in a database. Those of other gateways end when these learn that it is gone.
fn turn_out(change: &SchemaChange<'_>, database: &DatabaseInfo) -> Result<()> {
    let sessions = change.database.sessions_in(database.oid);
    let facts = change.catalog.snapshot.roles.facts();
    if sessions.iter().any(|session| !privilege::acts_as(facts, acting(change), session.role)) {
        let message = "must be a member of the role whose process is being terminated or member of pg_signal_backend";
        return Err(SqlError::new(DENIED, message));
    }
    sessions.iter().for_each(|session| session.canceller.terminate());
    Ok(())
}

/// What the options ask for.
#[derive(Default)]
struct Wanted {
    owner: Option<String>,
    template: Option<String>,
    is_template: Option<bool>,
    allows_connections: Option<bool>,
    connection_limit: Option<i32>,
    collate: Option<String>,
    ctype: Option<String>,
}

impl Wanted {
    /// `creates`: the options of CREATE DATABASE; ALTER DATABASE has fewer.
    fn read(options: &[DatabaseOption], creates: bool) -> Result<Wanted> {
        let mut wanted = Wanted::default();
        for (position, option) in options.iter().enumerate() {
            if options[..position].iter().any(|before| before.name == option.name) {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            wanted.take(option, creates)?;
        }
        Ok(wanted)
    }

    fn take(&mut self, option: &DatabaseOption, creates: bool) -> Result<()> {
        let DatabaseOption { name, value } = option;
        let given = value.as_deref();
        match name.as_str() {
            "is_template" => self.is_template = flag(option)?,
            "allow_connections" => self.allows_connections = flag(option)?,
            "connection_limit" => self.connection_limit = limit(option)?,
            "tablespace" if matches!(given, None | Some("pg_default")) => {}
            "tablespace" => return Err(SqlError::unsupported("a tablespace for a database")),
            "collation_version" => return Err(SqlError::unsupported("a version of collations")),
            "owner" if creates => self.owner.clone_from(value),
            "template" if creates => self.template.clone_from(value),
            "encoding" if creates => check_encoding(given)?,
            "locale" if creates => {
                let locale = given.map(locale).transpose()?;
                self.collate = self.collate.take().or_else(|| locale.clone());
                self.ctype = self.ctype.take().or(locale);
            }
            "lc_collate" if creates => self.collate = given.map(locale).transpose()?.or(self.collate.take()),
            "lc_ctype" if creates => self.ctype = given.map(locale).transpose()?.or(self.ctype.take()),
            "locale_provider" if creates && matches!(given, None | Some("libc")) => {}
            "locale_provider" | "icu_locale" if creates => return Err(SqlError::unsupported("a locale of ICU")),
            // Both copy what there is, as one transaction.
            "strategy" if creates && matches!(given, None | Some("wal_log" | "file_copy")) => {}
            "strategy" if creates => {
                let message = format!("invalid create database strategy \"{}\"", given.unwrap_or_default());
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
                    .hint("Valid strategies are \"wal_log\", and \"file_copy\"."));
            }
            "oid" | "location" if creates => {
                return Err(SqlError::unsupported(format!("option \"{name}\" of CREATE DATABASE")));
            }
            _ => return Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" not recognized"))),
        }
        Ok(())
    }
}

fn flag(option: &DatabaseOption) -> Result<Option<bool>> {
    let parse = |value: &String| {
        let message = format!("{} requires a Boolean value", option.name);
        settings::parse_bool(value).ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, message))
    };
    option.value.as_ref().map(parse).transpose()
}

fn limit(option: &DatabaseOption) -> Result<Option<i32>> {
    let Some(value) = &option.value else { return Ok(None) };
    let message = || format!("{} requires an integer value", option.name);
    let limit: i32 = value.parse().map_err(|_| SqlError::new(SqlState::SYNTAX_ERROR, message()))?;
    if limit < -1 {
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid connection limit: {limit}")));
    }
    Ok(Some(limit))
}

fn check_encoding(name: Option<&str>) -> Result<()> {
    let Some(name) = name else { return Ok(()) };
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    match plain.to_ascii_lowercase().as_str() {
        "utf8" | "unicode" | "6" => Ok(()),
        _ => Err(SqlError::unsupported(format!("encoding \"{name}\"")).hint("All databases are encoded in UTF8.")),
    }
}

/// The name under which a locale is kept.
fn locale(name: &str) -> Result<String> {
    match name.to_ascii_lowercase().as_str() {
        "c" | "posix" => Ok(name.to_ascii_uppercase()),
        "c.utf-8" | "c.utf8" => Ok(LOCALE.to_owned()),
        _ => Err(SqlError::unsupported(format!("locale \"{name}\""))
            .hint(format!("There are \"{LOCALE}\" and, with the same order, \"C\"."))),
    }
}

/// Changes the settings that sessions begin with. No `setting` resets all of them.
pub(super) fn change_settings(
    change: &SchemaChange<'_>,
    list: &mut Vec<(String, String)>,
    setting: Option<&str>,
    value: &SettingSyntax,
) -> Result<()> {
    let Some(setting) = setting else {
        list.clear();
        return Ok(());
    };
    settings::check_rights(setting, is_superuser(change))?;
    let value = assigned_value(change, setting, value)?;
    // Whether a session may take a role is decided when it begins.
    if !setting.eq_ignore_ascii_case("role") {
        Settings::new(&change.environment.eval.session.user).set(setting, value.as_deref(), false)?;
    }
    list.retain(|(known, _)| !known.eq_ignore_ascii_case(setting));
    list.extend(value.map(|value| (setting.to_owned(), value)));
    Ok(())
}

/// Returns the value that a definition gives to a setting; `None`: it is reset. Fails with 42704 if there is no current one to take.
pub(super) fn assigned_value(change: &SchemaChange<'_>, name: &str, syntax: &SettingSyntax) -> Result<Option<String>> {
    match syntax {
        SettingSyntax::Value(value) => Ok(Some(value.clone())),
        SettingSyntax::FromCurrent => {
            let current = change.environment.eval.session.settings.get(&name.to_lowercase());
            current.cloned().map(Some).ok_or_else(|| settings::unknown(name))
        }
        SettingSyntax::Reset => Ok(None),
    }
}
