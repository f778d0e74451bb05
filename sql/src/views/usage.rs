//! The views of `information_schema` on what uses what, and on who may.

use std::sync::Arc;

use auth::privilege::{Acl, AclItem, Object, PUBLIC};

use super::{Output, SystemViews, information::is_standard, objects::shown_indexes, text, yes_no};
use crate::{
    bind,
    catalog::{Column, Relation, RelationKind},
    types::Value,
};

type Fields = Vec<(&'static str, Value)>;

pub(super) fn table_fields(output: &Output<'_>, relation: &Relation) -> Fields {
    vec![
        ("table_catalog", output.catalog()),
        ("table_schema", text(relation.schema.as_str())),
        ("table_name", text(relation.name.as_str())),
    ]
}

/// Returns the relations of users that the reader is shown.
pub(super) fn listed(views: &SystemViews) -> impl Iterator<Item = &Arc<Relation>> {
    views.catalog.snapshot.relations().filter(|relation| is_standard(views, relation))
}

/// The same without sequences.
pub(super) fn relations(views: &SystemViews) -> impl Iterator<Item = &Arc<Relation>> {
    listed(views).filter(|relation| !matches!(relation.kind, RelationKind::Sequence(_)))
}

/// Returns the fields of a row for each privilege of an item, if it is the reader's business.
pub(super) fn grants(views: &SystemViews, owner: &str, item: &AclItem) -> Vec<(&'static str, Fields)> {
    let (roles, reader) = (&views.catalog.snapshot.roles, views.reader());
    let is_known = item.grantee == PUBLIC || reader.knows(item.grantee) || reader.knows(item.grantor);
    let grantee = if item.grantee == PUBLIC { "PUBLIC".to_owned() } else { roles.name(item.grantee) };
    let names = item.privileges.names().filter(|_| is_known).map(|(privilege, name)| {
        let is_grantable = item.grantable.contains(privilege) || roles.acts_as(item.grantee, roles.oid(owner));
        (
            name,
            vec![
                ("grantor", text(roles.name(item.grantor))),
                ("grantee", text(grantee.as_str())),
                ("privilege_type", text(name)),
                ("is_grantable", yes_no(is_grantable)),
            ],
        )
    });
    names.collect()
}

fn acl_of(views: &SystemViews, relation: &Relation) -> Acl {
    relation
        .acl
        .clone()
        .unwrap_or_else(|| Acl::standard(Object::Table, views.catalog.snapshot.roles.oid(&relation.owner)))
}

pub(super) fn table_privileges(views: &SystemViews, output: &mut Output<'_>) {
    for relation in relations(views) {
        for (name, grant) in acl_of(views, relation).0.iter().flat_map(|item| grants(views, &relation.owner, item)) {
            output.row(
                [table_fields(output, relation), grant, vec![("with_hierarchy", yes_no(name == "SELECT"))]].concat(),
            );
        }
    }
}

pub(super) fn column_privileges(views: &SystemViews, output: &mut Output<'_>) {
    for relation in relations(views) {
        let of_table = acl_of(views, relation);
        for column in relation.columns() {
            let items =
                of_table.0.iter().chain(relation.column_acls.get(&column.id).into_iter().flat_map(|acl| &acl.0));
            for (name, grant) in items.flat_map(|item| grants(views, &relation.owner, item)) {
                if matches!(name, "SELECT" | "INSERT" | "UPDATE" | "REFERENCES") {
                    output.row(
                        [table_fields(output, relation), grant, vec![("column_name", text(column.name.as_str()))]]
                            .concat(),
                    );
                }
            }
        }
    }
}

pub(super) fn enabled_roles(views: &SystemViews, output: &mut Output<'_>) {
    for role in views.catalog.snapshot.roles.iter().filter(|role| views.reader().knows(role.oid)) {
        output.row([("role_name", text(role.name.as_str()))]);
    }
}

pub(super) fn constraint_table_usage(views: &SystemViews, output: &mut Output<'_>) {
    for relation in relations(views) {
        let Some(table) = relation.table() else { continue };
        let keys = shown_indexes(table).filter(|index| index.constraint).map(|index| (&index.name, relation.id));
        for (name, used) in keys.chain(table.foreign_keys.iter().map(|key| (&key.name, key.referenced_table))) {
            let Some(used) = views.catalog.snapshot.get(used) else { continue };
            let constraint = vec![
                ("constraint_catalog", output.catalog()),
                ("constraint_schema", text(relation.schema.as_str())),
                ("constraint_name", text(name.as_str())),
            ];
            output.row([table_fields(output, used), constraint].concat());
        }
    }
}

pub(super) fn view_column_usage(views: &SystemViews, output: &mut Output<'_>) {
    for view in relations(views).filter(|relation| relation.view().is_some()) {
        for (table, id) in bind::columns_read(view, &views.catalog).unwrap_or_default() {
            let Some(table) = views.catalog.snapshot.get(table) else { continue };
            let Some(column) = table.columns().iter().find(|column| column.id == id) else { continue };
            let own = vec![
                ("view_catalog", output.catalog()),
                ("view_schema", text(view.schema.as_str())),
                ("view_name", text(view.name.as_str())),
                ("column_name", text(column.name.as_str())),
            ];
            output.row([table_fields(output, table), own].concat());
        }
    }
}

/// Those of columns; parameters of functions are not listed.
pub(super) fn element_types(views: &SystemViews, output: &mut Output<'_>) {
    for relation in relations(views) {
        for column in relation.columns() {
            let Some(ty) = column.ty.element() else { continue };
            let own = [
                ("object_catalog", output.catalog()),
                ("object_schema", text(relation.schema.as_str())),
                ("object_name", text(relation.name.as_str())),
                ("object_type", text("TABLE")),
                ("collection_type_identifier", text(column.id.0.to_string())),
                ("udt_catalog", output.catalog()),
                ("dtd_identifier", text(format!("a{}", column.id.0))),
            ];
            output.row(own.into_iter().chain(views.type_columns(&Column { ty, ..column.clone() })));
        }
    }
}
