//! Roles as the catalog stores them, and the privileges that belong to no relation: on databases, and those that new objects
//! begin with.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::{self, Acl, Membership, Object, PUBLIC, RoleFacts, RoleId, Roles};
use serde::{Deserialize, Serialize};

/// One role. Its password and its other factors are kept elsewhere (`security`): this much everybody may see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub oid: RoleId,
    pub name: String,
    pub superuser: bool,
    pub create_role: bool,
    pub create_database: bool,
    pub inherit: bool,
    pub login: bool,
    pub replication: bool,
    pub bypass_row_security: bool,
    /// -1: none.
    pub connection_limit: i32,
    /// When its password ends, in microseconds since 2000-01-01 UTC.
    pub valid_until: Option<i64>,
    /// The roles that it is a member of.
    pub memberships: Vec<Membership>,
    /// What its sessions begin with (`ALTER ROLE … SET`).
    pub settings: Vec<(String, String)>,
}

impl Role {
    pub fn new(oid: RoleId, name: &str) -> Role {
        Role {
            oid,
            name: name.to_owned(),
            superuser: false,
            create_role: false,
            create_database: false,
            inherit: true,
            login: false,
            replication: false,
            bypass_row_security: false,
            connection_limit: -1,
            valid_until: None,
            memberships: Vec::new(),
            settings: Vec::new(),
        }
    }

    /// The role that owns the system.
    pub fn bootstrap() -> Role {
        Role {
            superuser: true,
            create_role: true,
            create_database: true,
            login: true,
            replication: true,
            bypass_row_security: true,
            ..Role::new(BOOTSTRAP_OID, BOOTSTRAP_ROLE)
        }
    }
}

/// Who owns the first database and may do what with it, as it was stored when there was no other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatabaseAccess {
    /// `None`: the role that owns the system.
    pub owner: Option<String>,
    pub acl: Option<Acl>,
}

/// What new objects of a role begin with (`ALTER DEFAULT PRIVILEGES`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefaultAcl {
    pub oid: u32,
    pub role: RoleId,
    /// OID of a schema; 0: everywhere.
    pub schema: u32,
    pub object: Object,
    pub acl: Acl,
}

/// The roles that every cluster has. They are not stored, nobody signs in as them, and they cannot be changed.
pub mod predefined {
    use auth::privilege::RoleId;

    /// Its only member is the owner of the database that a session is in.
    pub const DATABASE_OWNER: RoleId = 6171;
    pub const DATABASE_OWNER_NAME: &str = "pg_database_owner";
    pub const READ_ALL_DATA: RoleId = 6181;
    pub const WRITE_ALL_DATA: RoleId = 6182;
    pub const READ_ALL_STATS: RoleId = 3375;
    pub const SIGNAL_BACKEND: RoleId = 4200;
    /// No setting is hidden from anybody, so it adds nothing.
    const READ_ALL_SETTINGS: RoleId = 3374;

    /// Each with the roles that it is a member of.
    pub(super) const ALL: [(RoleId, &str, &[RoleId]); 7] = [
        (DATABASE_OWNER, DATABASE_OWNER_NAME, &[]),
        (READ_ALL_DATA, "pg_read_all_data", &[]),
        (WRITE_ALL_DATA, "pg_write_all_data", &[]),
        (READ_ALL_STATS, "pg_read_all_stats", &[]),
        (READ_ALL_SETTINGS, "pg_read_all_settings", &[]),
        (SIGNAL_BACKEND, "pg_signal_backend", &[]),
        (3373, "pg_monitor", &[READ_ALL_SETTINGS, READ_ALL_STATS]),
    ];

    pub fn contains(role: RoleId) -> bool {
        ALL.iter().any(|(known, ..)| *known == role)
    }
}

/// All roles of a snapshot.
#[derive(Clone, Debug)]
pub struct RoleSet {
    by_oid: Arc<BTreeMap<RoleId, Arc<Role>>>,
    facts: Roles,
    /// Name of the owner of the snapshot's database. Its facts have a membership that is not stored.
    database_owner: String,
}

impl Default for RoleSet {
    fn default() -> RoleSet {
        let mut roles =
            RoleSet { by_oid: Arc::default(), facts: Roles::new(), database_owner: BOOTSTRAP_ROLE.to_owned() };
        for (oid, name, groups) in predefined::ALL {
            let memberships = groups.iter().copied().map(given_membership).collect();
            roles.insert(Arc::new(Role { memberships, ..Role::new(oid, name) }));
        }
        roles
    }
}

fn given_membership(role: RoleId) -> Membership {
    Membership { role, grantor: BOOTSTRAP_OID, admin: false }
}

impl RoleSet {
    pub fn insert(&mut self, role: Arc<Role>) {
        self.note_facts(&role);
        Arc::make_mut(&mut self.by_oid).insert(role.oid, role);
    }

    fn note_facts(&mut self, role: &Role) {
        let mut memberships = role.memberships.clone();
        memberships.extend((role.name == self.database_owner).then(|| given_membership(predefined::DATABASE_OWNER)));
        self.facts.insert(role.oid, RoleFacts { superuser: role.superuser, inherit: role.inherit, memberships });
    }

    /// Makes the role of this name the member of `pg_database_owner`.
    pub(super) fn set_database_owner(self: &mut Arc<RoleSet>, owner: &str) {
        if self.database_owner == owner {
            return;
        }
        let roles = Arc::make_mut(self);
        let former = std::mem::replace(&mut roles.database_owner, owner.to_owned());
        for role in [roles.named(&former).cloned(), roles.named(owner).cloned()].into_iter().flatten() {
            roles.note_facts(&role);
        }
    }

    /// Whether no role was changed since both were one, as far as that can be told at once.
    pub(super) fn has_roles_of(&self, other: &RoleSet) -> bool {
        Arc::ptr_eq(&self.by_oid, &other.by_oid)
    }

    pub fn remove(&mut self, oid: RoleId) {
        self.facts.remove(&oid);
        Arc::make_mut(&mut self.by_oid).remove(&oid);
    }

    /// Whether `who` has the privileges of `group`, as a member or as a superuser.
    pub fn acts_as(&self, who: RoleId, group: RoleId) -> bool {
        privilege::acts_as(&self.facts, who, group)
    }

    pub fn get(&self, oid: RoleId) -> Option<&Arc<Role>> {
        self.by_oid.get(&oid)
    }

    pub fn named(&self, name: &str) -> Option<&Arc<Role>> {
        self.by_oid.values().find(|role| role.name == name)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Role>> {
        self.by_oid.values()
    }

    /// What decisions of `auth` are made from.
    pub fn facts(&self) -> &Roles {
        &self.facts
    }

    /// The OID of a role by name; of one that is not there (a session's whose role was dropped), one that nobody else has.
    pub fn oid(&self, name: &str) -> RoleId {
        self.named(name).map_or_else(|| unknown_oid(name), |role| role.oid)
    }

    /// The name to an OID, as lists of privileges show it.
    pub fn name(&self, oid: RoleId) -> String {
        match self.get(oid) {
            Some(role) => role.name.clone(),
            None if oid == PUBLIC => String::new(),
            None => oid.to_string(),
        }
    }
}

/// The role that owns what bootstrap creates.
pub const BOOTSTRAP_ROLE: &str = "locus";

/// PostgreSQL's OID of the role that owns the system.
pub const BOOTSTRAP_OID: u32 = 10;

/// The OID of a role that does not exist: made from its name, above every OID that is ever given out.
pub fn unknown_oid(name: &str) -> u32 {
    let hash = name.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    0x8000_0000 | hash
}
