//! `has_table_privilege` and its kin.

use std::sync::Arc;

use auth::privilege::{self, Acl, Object, PUBLIC, Privileges, RoleId};
use base::TableId;

use crate::{
    access,
    catalog::{
        CatalogView, Column, DatabaseInfo, Relation, RelationKind, Routine, Schema, SessionCatalog, Snapshot,
        databases::no_database, role::BOOTSTRAP_ROLE, system, types::data_type,
    },
    error::{Result, SqlError, SqlState},
    types::{Array, DataType, SessionView, UserType, Value, name::split_qualified},
};

/// The catalog as one session asks about privileges.
pub(crate) struct Privileged<'a> {
    pub catalog: &'a SessionCatalog,
    pub session: &'a SessionView,
}

impl Privileged<'_> {
    /// `has_…_privilege([role,] object, [column,] privileges)`
    pub fn has(&self, function: &str, args: &[Value]) -> Result<Value> {
        let kind = function.trim_start_matches("has_").trim_end_matches("_privilege");
        let objects = if kind == "column" { 2 } else { 1 };
        let (role, rest) = match args.len() > objects + 1 {
            true => (self.role(&args[0])?, &args[1..]),
            false => (self.session.role, args),
        };
        let Some(Value::Text(wanted)) = rest.last() else { return Ok(Value::Null) };
        let object = &rest[0];
        let snapshot = &self.catalog.snapshot;
        let found = match kind {
            "table" | "any_column" | "column" | "sequence" => self
                .relation(object)?
                .map(|relation| self.of_relation(&relation, kind, rest.get(1), role))
                .transpose()?,
            "schema" => self.schema(object)?.map(|schema| {
                (access::schema_held(snapshot, role, schema.oid), self.grantable(role, &schema.owner, &schema.acl))
            }),
            "database" => self.database(object)?.map(|found| {
                (access::database_held(snapshot, role, found), self.grantable(role, &found.owner, &found.acl))
            }),
            "type" => Some(match self.ty(object)? {
                Some(ty) => self.by_list(role, Object::Type, &ty.owner, &ty.acl),
                None => self.by_list(role, Object::Type, BOOTSTRAP_ROLE, &None),
            }),
            "function" => Some(match self.routine(object)? {
                Some(routine) => self.by_list(role, Object::Routine, &routine.owner, &routine.acl),
                None => self.by_list(role, Object::Routine, BOOTSTRAP_ROLE, &None),
            }),
            // Languages, tablespaces: all are open to everybody.
            _ => return Ok(Value::Bool(true)),
        };
        let Some((held, grantable)) = found else { return Ok(Value::Null) };
        let mut any = false;
        for word in wanted.split(',') {
            let word = word.trim().to_ascii_uppercase();
            let plain = word.strip_suffix(" WITH GRANT OPTION").unwrap_or(&word);
            let privilege = Privileges::by_name(plain).ok_or_else(|| {
                let message = format!("unrecognized privilege type: \"{word}\"");
                SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
            })?;
            any |= if plain == word { held } else { grantable }.contains(privilege);
        }
        Ok(Value::Bool(any))
    }

    /// Returns what a role may do by one list, and what of it it may pass on.
    fn by_list(&self, role: RoleId, object: Object, owner: &str, acl: &Option<Acl>) -> (Privileges, Privileges) {
        let roles = &self.catalog.snapshot.roles;
        (privilege::held(roles.facts(), role, object, roles.oid(owner), acl.as_ref()), self.grantable(role, owner, acl))
    }

    fn grantable<'l>(&self, role: RoleId, owner: &str, lists: impl IntoIterator<Item = &'l Acl>) -> Privileges {
        let roles = &self.catalog.snapshot.roles;
        if roles.acts_as(role, roles.oid(owner)) {
            return !Privileges::NONE;
        }
        let own = lists.into_iter().flat_map(|acl| &acl.0).filter(|item| roles.acts_as(role, item.grantee));
        own.fold(Privileges::NONE, |all, item| all | item.grantable)
    }

    /// The same of a relation, together with the columns that a function of this `kind` asks about.
    fn of_relation(
        &self,
        relation: &Relation,
        kind: &str,
        column: Option<&Value>,
        role: RoleId,
    ) -> Result<(Privileges, Privileges)> {
        let snapshot = &self.catalog.snapshot;
        let mut held = access::held(snapshot, relation, role);
        if matches!(relation.kind, RelationKind::System { .. }) && !system::is_restricted(relation) {
            held = held | Privileges::SELECT;
        }
        let is_chosen = |known: &&Column| match (kind, column) {
            ("any_column", _) => true,
            ("column", Some(Value::Text(name))) => known.name == **name,
            ("column", Some(Value::Int2(number))) => i64::from(known.id.0) == i64::from(*number),
            _ => false,
        };
        let chosen: Vec<&Column> = relation.columns().iter().filter(is_chosen).collect();
        if let ("column", Some(Value::Text(name)), []) = (kind, column, &chosen[..]) {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", relation.name);
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        }
        let held =
            chosen.iter().fold(held, |held, known| held | access::column_held(snapshot, relation, known.id, role));
        let lists = chosen.iter().filter_map(|known| relation.column_acls.get(&known.id)).chain(&relation.acl);
        Ok((held, self.grantable(role, &relation.owner, lists)))
    }

    /// `pg_has_role([member,] role, 'MEMBER' | 'USAGE')`
    pub fn has_role(&self, args: &[Value]) -> Result<Value> {
        let (member, rest) = match args.len() > 2 {
            true => (self.role(&args[0])?, &args[1..]),
            false => (self.session.role, args),
        };
        let role = self.role(&rest[0])?;
        let Some(Value::Text(how)) = rest.get(1) else { return Ok(Value::Null) };
        let facts = self.catalog.snapshot.roles.facts();
        if how.to_ascii_uppercase().ends_with(" OPTION") {
            return Ok(Value::Bool(privilege::may_admit(facts, member, role)));
        }
        let inherited = how.to_ascii_uppercase().starts_with("USAGE");
        let found = privilege::membership(facts, member, inherited).contains(&role);
        Ok(Value::Bool(found || privilege::is_superuser(facts, member)))
    }

    fn role(&self, value: &Value) -> Result<RoleId> {
        match value {
            Value::Text(name) if &**name == "public" => Ok(PUBLIC),
            Value::Text(name) => match self.catalog.snapshot.roles.named(name) {
                Some(role) => Ok(role.oid),
                None => Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"))),
            },
            Value::Oid(oid) => Ok(*oid),
            _ => Ok(PUBLIC),
        }
    }

    fn relation(&self, value: &Value) -> Result<Option<Arc<Relation>>> {
        match value {
            Value::Text(name) => {
                let parts = split_qualified(name);
                let found = match &parts[..] {
                    [name] => self.catalog.relation(None, name),
                    [schema, name] | [_, schema, name] => self.catalog.relation(Some(schema), name),
                    _ => None,
                };
                found.map(Some).ok_or_else(|| {
                    SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{name}\" does not exist"))
                })
            }
            Value::Oid(oid) => Ok(self.catalog.relation_by_id(TableId(*oid))),
            _ => Ok(None),
        }
    }

    /// A type of a user; `None`: one that is built in, or that of a relation.
    fn ty(&self, value: &Value) -> Result<Option<&Arc<UserType>>> {
        let ty = match value {
            Value::Text(name) => data_type(name, self.catalog)?.0,
            Value::Oid(oid) => DataType(*oid),
            _ => return Ok(None),
        };
        Ok(self.catalog.snapshot.user_type(ty.element().unwrap_or(ty)))
    }

    /// A function of a user; `None`: one that is built in.
    fn routine(&self, value: &Value) -> Result<Option<&Arc<Routine>>> {
        let oid = match value {
            Value::Oid(oid) => *oid,
            Value::Text(text) => super::routine_text::by_signature(self.catalog, text).ok_or_else(|| {
                SqlError::new(SqlState::UNDEFINED_FUNCTION, format!("function \"{text}\" does not exist"))
            })?,
            _ => return Ok(None),
        };
        Ok(self.catalog.snapshot.routines.get(oid))
    }

    fn schema(&self, value: &Value) -> Result<Option<Arc<Schema>>> {
        let mut schemas = self.catalog.schemas().into_iter();
        match value {
            Value::Text(name) => schemas.find(|schema| *schema.name == **name).map(Some).ok_or_else(|| {
                SqlError::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"))
            }),
            Value::Oid(oid) => Ok(schemas.find(|schema| schema.oid == *oid)),
            _ => Ok(None),
        }
    }

    fn database(&self, value: &Value) -> Result<Option<&Arc<DatabaseInfo>>> {
        let databases = &self.catalog.snapshot.databases;
        Ok(match value {
            Value::Text(name) => Some(databases.named(name).ok_or_else(|| no_database(name))?),
            Value::Oid(oid) => databases.get(*oid),
            _ => None,
        })
    }
}

/// `acldefault(kind, owner)`: what holds of an object before anybody has granted or revoked anything.
pub(crate) fn default_acl(snapshot: &Snapshot, args: &[Value]) -> Value {
    let [Value::Char(kind), Value::Oid(owner)] = args else { return Value::Null };
    let name = |role| snapshot.roles.name(role);
    let object = match kind {
        b'c' => Some(Object::Column),
        b'r' => Some(Object::Table),
        b's' => Some(Object::Sequence),
        b'd' => Some(Object::Database),
        b'n' => Some(Object::Schema),
        _ => None,
    };
    let owner_name = name(*owner);
    let items: Vec<String> = match (object, kind) {
        (Some(object), _) => Acl::standard(object, *owner).0.iter().map(|item| item.show(&name)).collect(),
        // Functions, languages and types are open to everybody.
        (None, b'f') => ["", &owner_name].map(|role| format!("{role}=X/{owner_name}")).to_vec(),
        (None, b'l' | b'T') => ["", &owner_name].map(|role| format!("{role}=U/{owner_name}")).to_vec(),
        (None, b'L') => vec![format!("{owner_name}=rw/{owner_name}")],
        (None, b't') => vec![format!("{owner_name}=C/{owner_name}")],
        (None, _) => vec![format!("{owner_name}=U/{owner_name}")],
    };
    Value::array(Array::new(DataType::TEXT, items.into_iter().map(Value::text).collect()))
}
