//! `has_table_privilege` and its kin.

use auth::privilege::{self, Acl, Object, PUBLIC, Privileges, RoleId};
use base::TableId;

use crate::{
    access,
    catalog::{CatalogView, Relation, SessionCatalog, Snapshot, databases::no_database, types::data_type},
    error::{Result, SqlError, SqlState},
    types::{Array, DataType, SessionView, Value, name::split_qualified},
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
        let held = match kind {
            "table" | "any_column" | "column" | "sequence" => {
                let Some(relation) = self.relation(object)? else { return Ok(Value::Null) };
                let mut held = access::held(&self.catalog.snapshot, &relation, role);
                if matches!(relation.kind, crate::catalog::RelationKind::System { .. })
                    && !crate::catalog::system::is_restricted(&relation)
                {
                    held = held | Privileges::SELECT;
                }
                for column in relation.columns() {
                    let chosen = match (kind, rest.get(1)) {
                        ("any_column", _) => true,
                        ("column", Some(Value::Text(name))) => column.name == **name,
                        ("column", Some(Value::Int2(number))) => i64::from(column.id.0) == i64::from(*number),
                        _ => false,
                    };
                    if chosen {
                        held = held | access::column_held(&self.catalog.snapshot, &relation, column.id, role);
                    }
                }
                held
            }
            "schema" => match self.schema(object)? {
                Some(oid) => access::schema_held(&self.catalog.snapshot, role, oid),
                None => return Ok(Value::Null),
            },
            "database" => match self.database(object, role)? {
                Some(held) => held,
                None => return Ok(Value::Null),
            },
            "type" => self.ty(object, role)?,
            "function" => {
                let oid = self.routine(object)?;
                let allowed = oid.is_none_or(|oid| access::check_routine(&self.catalog.snapshot, role, oid).is_ok());
                return Ok(Value::Bool(allowed));
            }
            // Languages, tablespaces: all are open to everybody.
            _ => return Ok(Value::Bool(true)),
        };
        let mut any = false;
        for word in wanted.split(',') {
            let word = word.trim().to_ascii_uppercase();
            let plain = word.strip_suffix(" WITH GRANT OPTION").unwrap_or(&word);
            let privilege = Privileges::by_name(plain).ok_or_else(|| {
                let message = format!("unrecognized privilege type: \"{word}\"");
                SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
            })?;
            any |= held.contains(privilege);
        }
        Ok(Value::Bool(any))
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

    fn relation(&self, value: &Value) -> Result<Option<std::sync::Arc<Relation>>> {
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

    fn ty(&self, value: &Value, role: RoleId) -> Result<Privileges> {
        let ty = match value {
            Value::Text(name) => data_type(name, self.catalog)?.0,
            Value::Oid(oid) => DataType(*oid),
            _ => return Ok(Privileges::NONE),
        };
        let snapshot = &self.catalog.snapshot;
        // What is built in is open to everybody.
        let Some(found) = snapshot.user_type(ty.element().unwrap_or(ty)) else { return Ok(Privileges::USAGE) };
        let owner = snapshot.roles.oid(&found.owner);
        Ok(privilege::held(snapshot.roles.facts(), role, Object::Type, owner, found.acl.as_ref()))
    }

    /// A function of a user; `None`: one that is built in.
    fn routine(&self, value: &Value) -> Result<Option<u32>> {
        Ok(match value {
            Value::Oid(oid) => self.catalog.snapshot.routines.get(*oid).map(|routine| routine.oid),
            Value::Text(text) => {
                let parts = split_qualified(text.split('(').next().unwrap_or_default());
                let found = super::routine_text::named(self.catalog, &parts);
                if found.is_none() && !parts.last().is_some_and(|name| crate::expr::function::exists(name)) {
                    let message = format!("function \"{text}\" does not exist");
                    return Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message));
                }
                found
            }
            _ => None,
        })
    }

    fn schema(&self, value: &Value) -> Result<Option<u32>> {
        let schemas = self.catalog.schemas();
        match value {
            Value::Text(name) => match schemas.iter().find(|schema| *schema.name == **name) {
                Some(schema) => Ok(Some(schema.oid)),
                None => Err(SqlError::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"))),
            },
            Value::Oid(oid) => Ok(schemas.iter().find(|schema| schema.oid == *oid).map(|schema| schema.oid)),
            _ => Ok(None),
        }
    }

    fn database(&self, value: &Value, role: RoleId) -> Result<Option<Privileges>> {
        let databases = &self.catalog.snapshot.databases;
        let found = match value {
            Value::Text(name) => Some(databases.named(name).ok_or_else(|| no_database(name))?),
            Value::Oid(oid) => databases.get(*oid),
            _ => None,
        };
        Ok(found.map(|database| access::database_held(&self.catalog.snapshot, role, database)))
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
    Value::Array(Box::new(Array::new(DataType::TEXT, items.into_iter().map(Value::text).collect())))
}
