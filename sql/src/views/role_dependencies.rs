//! `pg_shdepend`: what roles own and may use, in all databases. What the system needs is not listed: it cannot be dropped anyway.

use std::{collections::BTreeSet, sync::Arc};

use auth::privilege::{Acl, PUBLIC, RoleId};

use super::{Output, int4, letter, oid};
use crate::catalog::{
    Snapshot,
    comment::class,
    extension, publication,
    role::{BOOTSTRAP_OID, predefined},
};

pub(super) fn pg_shdepend(snapshot: &Arc<Snapshot>, output: &mut Output<'_>) {
    for database in snapshot.databases.iter() {
        let owner = snapshot.roles.oid(&database.owner);
        add(output, [0, class::DATABASE, database.oid], 0, owner, database.acl.as_ref());
        snapshot.seen_from(database.oid).iter().for_each(|there| within(there, output));
    }
}

fn within(snapshot: &Snapshot, output: &mut Output<'_>) {
    let (database, roles) = (snapshot.database().oid, &snapshot.roles);
    for schema in snapshot.schemas() {
        add(output, [database, class::SCHEMA, schema.oid], 0, roles.oid(&schema.owner), schema.acl.as_ref());
    }
    for relation in snapshot.relations() {
        let (object, owner) = ([database, class::RELATION, relation.id.0], roles.oid(&relation.owner));
        add(output, object, 0, owner, relation.acl.as_ref());
        relation.column_acls.iter().for_each(|(column, acl)| add(output, object, column.0, owner, Some(acl)));
    }
    for ty in snapshot.types() {
        add(output, [database, class::TYPE, ty.oid.0], 0, roles.oid(&ty.owner), ty.acl.as_ref());
    }
    for routine in snapshot.routines.all() {
        add(output, [database, class::ROUTINE, routine.oid], 0, roles.oid(&routine.owner), routine.acl.as_ref());
    }
    for default in snapshot.default_acls() {
        add(output, [database, class::DEFAULT_PRIVILEGES, default.oid], 0, default.role, Some(&default.acl));
    }
    for listed in snapshot.publications.iter() {
        add(output, [database, publication::CLASS, listed.oid], 0, listed.owner, None);
    }
    for created in snapshot.created_extensions.values() {
        add(output, [database, extension::CLASS, created.oid], 0, created.owner, None);
    }
}

/// Adds the rows of an object, or of one of its columns. The array has the OIDs of its database, its catalog and itself.
fn add(output: &mut Output<'_>, [database, catalog, object]: [u32; 3], column: u16, owner: RoleId, acl: Option<&Acl>) {
    let items = acl.into_iter().flat_map(|acl| &acl.0);
    let named: BTreeSet<RoleId> = items.flat_map(|item| [item.grantee, item.grantor]).collect();
    let others = named.into_iter().filter(|role| *role != owner).map(|role| (role, 'a'));
    for (role, kind) in (column == 0).then_some((owner, 'o')).into_iter().chain(others) {
        if ![PUBLIC, BOOTSTRAP_OID].contains(&role) && !predefined::contains(role) {
            output.row([
                ("dbid", oid(database)),
                ("classid", oid(catalog)),
                ("objid", oid(object)),
                ("objsubid", int4(column.into())),
                ("refclassid", oid(class::ROLE)),
                ("refobjid", oid(role)),
                ("deptype", letter(kind)),
            ]);
        }
    }
}
