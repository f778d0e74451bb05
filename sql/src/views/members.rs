//! The members of extensions. All of them are built in: they are listed in `pg_catalog` until their extension is created, and
//! from then on in its schema, where clients look for them.

use super::{PLPGSQL_OID, operators, support, types::function_oid};
use crate::{
    bind::extension_of,
    catalog::{
        Relation, SessionCatalog, Snapshot,
        comment::class,
        extension::{self, Extension},
        role::BOOTSTRAP_OID,
        system::{self, PG_CATALOG, PG_CATALOG_OID},
    },
    encode::classes,
    expr::function,
    types::registry,
};

const STATISTICS: &str = "pg_stat_statements";

pub(super) fn created<'s>(snapshot: &'s Snapshot, extension: Option<&str>) -> Option<&'s Extension> {
    snapshot.created_extensions.get(extension?)
}

/// Returns the OIDs of the schema and the owner of something built in, which may be a member of an extension.
pub(super) fn home(snapshot: &Snapshot, extension: Option<&str>) -> (u32, u32) {
    created(snapshot, extension).map_or((PG_CATALOG_OID, BOOTSTRAP_OID), |found| (found.schema_oid, found.owner))
}

/// The same for any relation.
pub(super) fn home_of_relation(snapshot: &Snapshot, relation: &Relation) -> (u32, u32) {
    let extension = created(snapshot, extension_of_relation(relation));
    extension.map_or_else(
        || (relation.schema_oid, snapshot.roles.oid(&relation.owner)),
        |found| (found.schema_oid, found.owner),
    )
}

/// Whether the schema of such an object is in the search path.
pub(super) fn is_visible(catalog: &SessionCatalog, extension: Option<&str>) -> bool {
    let schema = catalog.snapshot.schema_by_oid(home(&catalog.snapshot, extension).0);
    schema.is_none_or(|schema| catalog.search_path.contains(&schema.name))
}

/// Returns its name, with the schema unless the search path has that.
pub(super) fn shown_name(catalog: &SessionCatalog, extension: Option<&str>, name: &str) -> String {
    extension.map_or(name.to_owned(), |extension| catalog.extension_member(extension, name))
}

pub(super) fn extension_of_relation(relation: &Relation) -> Option<&'static str> {
    (relation.schema == PG_CATALOG && relation.name == STATISTICS).then_some(STATISTICS)
}

/// Returns the members of the extensions that there are: the OIDs of a catalog, of the member in it, and of its extension.
pub(super) fn all(snapshot: &Snapshot) -> Vec<(u32, u32, u32)> {
    let mut named: Vec<(u32, u32, Option<&str>)> = Vec::new();
    for (id, function) in function::all() {
        let class = if function.operator { class::OPERATOR } else { class::ROUTINE };
        named.push((class, function_oid(id), extension_of(function)));
    }
    named.extend(support::all().map(|function| (class::ROUTINE, function.oid, function.extension())));
    let types = registry::all().filter(|info| !info.oid.is_array());
    named.extend(types.map(|info| (class::TYPE, info.oid.0, registry::extension(info.oid))));
    for cast in operators::casts() {
        named.push((class::CAST, cast.oid, registry::extension(cast.from).or(registry::extension(cast.to))));
    }
    for known in classes::all() {
        named.extend([class::OPERATOR_CLASS, class::OPERATOR_FAMILY].map(|class| (class, known.oid, known.extension)));
    }
    named.extend(system::relations().map(|view| (class::RELATION, view.id.0, extension_of_relation(view))));
    let of_created =
        named.into_iter().filter_map(|(class, oid, name)| Some((class, oid, created(snapshot, name)?.oid)));
    of_created.chain([(class::LANGUAGE, PLPGSQL_OID, extension::LANGUAGE_OID)]).collect()
}
