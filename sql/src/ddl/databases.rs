//! CREATE, ALTER and DROP DATABASE.

use std::{slice, sync::Arc, time::Duration};

use auth::privilege;
use txn::{LockMode, WaitPolicy};

use super::{
    Change,
    names::NAME_BYTES_MAX,
    role::{DENIED, OBJECT_IN_USE},
};
use crate::{
    catalog::{
        DatabaseInfo,
        databases::{LOCALE, no_database},
        store::{self, Stored},
    },
    error::{Result, SqlError, SqlState},
    parse::{
        databases::{DatabaseOption, DatabaseStatement},
        roles::RoleName,
    },
    settings::{self, Settings},
};

const DUPLICATE_DATABASE: SqlState = SqlState("42P04");

/// How long a database that is to go may still have sessions: whoever has just left it may still be about to close the door.
const PATIENCE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(50);

impl Change<'_> {
    pub(super) async fn database_statement(&mut self, statement: &DatabaseStatement) -> Result<()> {
        match statement {
            DatabaseStatement::Create { name, options } => self.create_database(name, options).await,
            DatabaseStatement::Alter { name, options } => self.alter_database(name, options),
            DatabaseStatement::Rename { name, to } => self.rename_database(name, to).await,
            DatabaseStatement::Set { name, setting, value } => {
                self.set_database_setting(name, setting.as_deref(), value.as_deref())
            }
            DatabaseStatement::Drop { name, if_exists, force } => self.drop_database(name, *if_exists, *force).await,
        }
    }

    pub(super) fn find_database(&self, name: &str) -> Result<DatabaseInfo> {
        let found = self.catalog.snapshot.databases.named(name);
        found.map(|found| DatabaseInfo::clone(found)).ok_or_else(|| no_database(name))
    }

    fn own_database(&self, name: &str) -> Result<DatabaseInfo> {
        let found = self.find_database(name)?;
        self.must_own(&found.owner, "database", name)?;
        Ok(found)
    }

    pub(super) fn may_create_databases(&self) -> bool {
        let acting = self.catalog.snapshot.roles.get(self.acting());
        acting.is_some_and(|role| role.superuser || role.create_database)
    }

    /// From here on `catalog` is as another database sees it; the one that saw it so far.
    pub(super) fn turn_to(&mut self, database: u32) -> Result<u32> {
        let home = self.catalog.snapshot.database().oid;
        let turned = self.catalog.snapshot.seen_from(database);
        self.catalog.snapshot = turned.ok_or_else(|| SqlError::internal("a database got lost"))?;
        Ok(home)
    }

    async fn create_database(&mut self, name: &str, options: &[DatabaseOption]) -> Result<()> {
        let wanted = Wanted::read(options, true)?;
        let session = Arc::clone(&self.environment.eval.session);
        let owner = wanted.owner.map(RoleName::Named);
        let owner = owner.map(|owner| self.role(&owner).map(|_| owner)).transpose()?;
        if !self.may_create_databases() {
            return Err(SqlError::new(DENIED, "permission denied to create database"));
        }
        let owner = owner.map_or_else(|| Ok(session.user.clone()), |owner| self.new_owner(&owner))?;
        let template = wanted.template.unwrap_or_else(|| "template1".to_owned());
        let template = self.catalog.snapshot.databases.named(&template).cloned().ok_or_else(|| {
            SqlError::new(SqlState::INVALID_CATALOG_NAME, format!("template database \"{template}\" does not exist"))
        })?;
        if !template.is_template && !self.acts_as(&template.owner) {
            let message = format!("permission denied to copy database \"{}\"", template.name);
            return Err(SqlError::new(DENIED, message));
        }
        self.new_database_name(name)?;
        let plain = DatabaseInfo::new(self.oid().await?, name);
        let database = DatabaseInfo {
            owner: owner.clone(),
            is_template: wanted.is_template.unwrap_or(false),
            allows_connections: wanted.allows_connections.unwrap_or(true),
            connection_limit: wanted.connection_limit.unwrap_or(-1),
            collate: wanted.collate.unwrap_or_else(|| template.collate.clone()),
            ctype: wanted.ctype.unwrap_or_else(|| template.ctype.clone()),
            ..plain
        };
        if database.ctype != LOCALE {
            let message = format!("letters beyond ASCII are as in {LOCALE} everywhere");
            self.notice(SqlState("00000"), message);
        }
        let oid = database.oid;
        self.store(Stored::Database(database))?;
        self.copy_database(&template, oid, &owner).await?;
        self.audit("database", name, format!("created after {}", template.name));
        Ok(())
    }

    fn new_database_name(&self, name: &str) -> Result<()> {
        // A client could not name it: start-up packets are cut there, as PostgreSQL does.
        if name.len() > NAME_BYTES_MAX {
            return Err(SqlError::new(SqlState("42622"), format!("database name \"{name}\" is too long"))
                .detail(format!("Names of databases have at most {NAME_BYTES_MAX} bytes.")));
        }
        if self.catalog.snapshot.databases.named(name).is_some() {
            return Err(SqlError::new(DUPLICATE_DATABASE, format!("database \"{name}\" already exists")));
        }
        Ok(())
    }

    fn alter_database(&mut self, name: &str, options: &[DatabaseOption]) -> Result<()> {
        let wanted = Wanted::read(options, false)?;
        let mut database = self.own_database(name)?;
        if wanted.allows_connections == Some(false) && database.oid == self.catalog.snapshot.database().oid {
            let message = "cannot disallow connections for current database";
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        database.is_template = wanted.is_template.unwrap_or(database.is_template);
        database.allows_connections = wanted.allows_connections.unwrap_or(database.allows_connections);
        database.connection_limit = wanted.connection_limit.unwrap_or(database.connection_limit);
        self.store(Stored::Database(database))?;
        self.audit("database", name, "attributes changed");
        Ok(())
    }

    async fn rename_database(&mut self, name: &str, to: &str) -> Result<()> {
        let mut database = self.own_database(name)?;
        if !self.may_create_databases() {
            return Err(SqlError::new(DENIED, "permission denied to rename database"));
        }
        self.new_database_name(to)?;
        if database.oid == self.catalog.snapshot.database().oid {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "current database cannot be renamed"));
        }
        if database.is_required() {
            let message = format!("database \"{name}\" cannot be renamed");
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
                .detail("It is required by the database system under this name."));
        }
        self.vacate(&database).await?;
        to.clone_into(&mut database.name);
        self.store(Stored::Database(database))?;
        self.audit("database", to, format!("renamed from {name}"));
        Ok(())
    }

    fn set_database_setting(&mut self, name: &str, setting: Option<&str>, value: Option<&str>) -> Result<()> {
        let mut database = self.own_database(name)?;
        match setting {
            None => database.settings.clear(),
            Some(setting) => {
                settings::check_rights(setting, self.is_superuser())?;
                Settings::new(&self.environment.eval.session.user).set(setting, value, false)?;
                database.settings.retain(|(known, _)| !known.eq_ignore_ascii_case(setting));
                database.settings.extend(value.map(|value| (setting.to_owned(), value.to_owned())));
            }
        }
        self.store(Stored::Database(database))?;
        self.audit("setting", name, format!("setting {} changed", setting.unwrap_or("(all)")));
        Ok(())
    }

    async fn drop_database(&mut self, name: &str, if_exists: bool, force: bool) -> Result<()> {
        if if_exists && self.catalog.snapshot.databases.named(name).is_none() {
            self.notice(SqlState("00000"), format!("database \"{name}\" does not exist, skipping"));
            return Ok(());
        }
        let database = self.own_database(name)?;
        if database.oid == self.catalog.snapshot.database().oid {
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
            self.turn_out(&database)?
        } else {
            self.vacate(&database).await?
        }
        let home = self.turn_to(database.oid)?;
        let relations: Vec<_> = self.catalog.snapshot.relations().map(|relation| relation.id).collect();
        for relation in relations {
            self.drop_relation(relation).await?;
        }
        for object in self.catalog.snapshot.objects() {
            self.remove(object.oid())?;
        }
        self.settle().await?;
        self.turn_to(home)?;
        self.remove(database.oid)?;
        self.audit("database", name, "dropped");
        Ok(())
    }

    /// Waits a moment until nobody is in a database, and keeps others out of it.
    async fn vacate(&mut self, database: &DatabaseInfo) -> Result<()> {
        let runtime = Arc::clone(&self.database.client.runtime);
        let until = runtime.now() + PATIENCE;
        let key = store::presence_key(database.oid);
        loop {
            let sessions = self.database.sessions_in(database.oid).len();
            if sessions == 0 {
                let lock = self.txn.lock_latest(slice::from_ref(&key), LockMode::Update, WaitPolicy::SkipLocked);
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
    fn turn_out(&self, database: &DatabaseInfo) -> Result<()> {
        let sessions = self.database.sessions_in(database.oid);
        let facts = self.catalog.snapshot.roles.facts();
        if sessions.iter().any(|session| !privilege::acts_as(facts, self.acting(), session.role)) {
            let message =
                "must be a member of the role whose process is being terminated or member of pg_signal_backend";
            return Err(SqlError::new(DENIED, message));
        }
        sessions.iter().for_each(|session| session.canceller.terminate());
        Ok(())
    }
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
