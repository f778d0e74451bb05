//! The views of `information_schema` on types, routines, roles and character sets, and on who may use the first two.

use auth::privilege::{self, Acl, Object};

use super::{
    Output, SystemViews,
    definition::columns_in,
    information::type_figures,
    int4, text,
    usage::{self, grants, table_fields},
    yes_no,
};
use crate::{
    catalog::{Column, ColumnId, RelationKind, remarks::COLLATIONS, system::PG_CATALOG},
    types::Value,
};

type Fields = Vec<(&'static str, Value)>;

pub(super) fn list(views: &SystemViews, name: &str, output: &mut Output<'_>) {
    match name {
        "applicable_roles" | "administrable_role_authorizations" => roles(views, name != "applicable_roles", output),
        "attributes" => attributes(views, output),
        "user_defined_types" => user_defined_types(views, output),
        "role_column_grants" => usage::column_privileges(views, output),
        "routine_privileges" | "role_routine_grants" => routine_privileges(views, output),
        "usage_privileges" | "role_usage_grants" => usage_privileges(views, output),
        "column_udt_usage" | "column_domain_usage" => column_types(views, output),
        "column_column_usage" => generated_columns(views, output),
        "triggered_update_columns" => triggered_update_columns(views, output),
        "collations" => COLLATIONS.iter().for_each(|(_, name)| {
            let names = located(output, ["collation_catalog", "collation_schema", "collation_name"], PG_CATALOG, name);
            output.row(names.into_iter().chain([("pad_attribute", text("NO PAD"))]))
        }),
        "character_sets" => {
            let columns = ["default_collate_catalog", "default_collate_schema", "default_collate_name"];
            let own = [("character_set_name", "UTF8"), ("character_repertoire", "UCS"), ("form_of_use", "UTF8")];
            let collation = located(output, columns, PG_CATALOG, "ucs_basic");
            output.row(collation.into_iter().chain(own.map(|(column, value)| (column, text(value)))))
        }
        _ => {}
    }
}

/// Returns the three fields by which the standard names an object.
fn located(output: &Output<'_>, columns: [&'static str; 3], schema: &str, name: &str) -> Fields {
    columns.into_iter().zip([output.catalog(), text(schema), text(name)]).collect()
}

fn roles(views: &SystemViews, only_with_admin: bool, output: &mut Output<'_>) {
    let roles = &views.catalog.snapshot.roles;
    let of_reader = privilege::membership(roles.facts(), views.settings.identity().acting(), true);
    for (member, facts) in
        roles.facts().iter().filter(|(role, _)| of_reader.contains(role) || views.reader().is(**role))
    {
        for membership in facts.memberships.iter().filter(|membership| membership.admin || !only_with_admin) {
            output.row([
                ("grantee", views.role_name(*member)),
                ("role_name", views.role_name(membership.role)),
                ("is_grantable", yes_no(membership.admin)),
            ]);
        }
    }
}

fn attributes(views: &SystemViews, output: &mut Output<'_>) {
    for ty in views.catalog.snapshot.types() {
        for (field, position) in ty.attributes().into_iter().flatten().zip(1..) {
            let column = Column::plain(ColumnId(0), String::new(), field.ty, field.typmod);
            let [data_type, (_, schema), (_, name)] = views.type_columns(&column);
            let mut row = located(output, ["udt_catalog", "udt_schema", "udt_name"], &ty.schema, &ty.name);
            row.extend(type_figures(&column));
            row.extend([
                ("attribute_name", text(field.name.as_str())),
                ("ordinal_position", int4(position)),
                ("is_nullable", yes_no(true)),
                data_type,
                ("attribute_udt_catalog", output.catalog()),
                ("attribute_udt_schema", schema),
                ("attribute_udt_name", name),
                ("dtd_identifier", text(position.to_string())),
                ("is_derived_reference_attribute", yes_no(false)),
            ]);
            output.row(row);
        }
    }
}

fn user_defined_types(views: &SystemViews, output: &mut Output<'_>) {
    for ty in views.catalog.snapshot.types().filter(|ty| ty.attributes().is_some()) {
        let columns = ["user_defined_type_catalog", "user_defined_type_schema", "user_defined_type_name"];
        let mut row = located(output, columns, &ty.schema, &ty.name);
        row.extend([("user_defined_type_category", text("STRUCTURED")), ("is_instantiable", yes_no(true))]);
        output.row(row);
    }
}

/// Adds a row for each privilege on an object, which `names` names. `only`: no other privilege is listed.
fn add_grants(
    views: &SystemViews,
    output: &mut Output<'_>,
    names: &Fields,
    of: (Object, &str, &Option<Acl>),
    only: &str,
) {
    let (object, owner, acl) = of;
    let acl = acl.clone().unwrap_or_else(|| Acl::standard(object, views.catalog.snapshot.roles.oid(owner)));
    for (_, grant) in acl.0.iter().flat_map(|item| grants(views, owner, item)).filter(|(name, _)| *name == only) {
        output.row(names.iter().cloned().chain(grant));
    }
}

fn routine_privileges(views: &SystemViews, output: &mut Output<'_>) {
    for routine in views.catalog.snapshot.routines.all() {
        let specific = format!("{}_{}", routine.name, routine.oid);
        let names = [
            located(output, ["specific_catalog", "specific_schema", "specific_name"], &routine.schema, &specific),
            located(output, ["routine_catalog", "routine_schema", "routine_name"], &routine.schema, &routine.name),
        ];
        add_grants(views, output, &names.concat(), (Object::Routine, &routine.owner, &routine.acl), "EXECUTE");
    }
}

fn usage_privileges(views: &SystemViews, output: &mut Output<'_>) {
    let snapshot = &views.catalog.snapshot;
    let mut add = |kind: &str, schema: &str, name: &str, of: (Object, &str, &Option<Acl>)| {
        let mut names = located(output, ["object_catalog", "object_schema", "object_name"], schema, name);
        names.push(("object_type", text(kind)));
        add_grants(views, output, &names, of, "USAGE");
    };
    for ty in snapshot.types().filter(|ty| ty.domain().is_some()) {
        add("DOMAIN", &ty.schema, &ty.name, (Object::Type, &ty.owner, &ty.acl));
    }
    for found in snapshot.relations().filter(|relation| matches!(relation.kind, RelationKind::Sequence(_))) {
        add("SEQUENCE", &found.schema, &found.name, (Object::Sequence, &found.owner, &found.acl));
    }
}

/// The columns with their types, or those that have domains with these.
fn column_types(views: &SystemViews, output: &mut Output<'_>) {
    for relation in usage::relations(views) {
        for column in relation.columns() {
            let domain = relation.domain_of(column.id).and_then(|domain| views.catalog.snapshot.user_type(domain));
            let [_, schema, name] = views.type_columns(column);
            let mut row = match domain {
                _ if output.has("udt_name") => vec![("udt_catalog", output.catalog()), schema, name],
                Some(ty) => located(output, ["domain_catalog", "domain_schema", "domain_name"], &ty.schema, &ty.name),
                None => continue,
            };
            row.extend(table_fields(output, relation));
            output.row(row.into_iter().chain([("column_name", text(column.name.as_str()))]));
        }
    }
}

fn generated_columns(views: &SystemViews, output: &mut Output<'_>) {
    for relation in usage::relations(views) {
        let Some(table) = relation.table() else { continue };
        let name = |id: ColumnId| table.column(id).map_or(Value::Null, |column| text(column.name.as_str()));
        for (generated, expression) in &table.details.generated {
            for read in columns_in(&views.catalog, relation, expression) {
                let mut row = table_fields(output, relation);
                row.extend([("column_name", name(read)), ("dependent_column", name(*generated))]);
                output.row(row);
            }
        }
    }
}

fn triggered_update_columns(views: &SystemViews, output: &mut Output<'_>) {
    for relation in usage::relations(views) {
        for trigger in views.catalog.snapshot.routines.triggers_of(relation.id) {
            for column in relation.columns().iter().filter(|column| trigger.columns.contains(&column.id)) {
                let table = ["event_object_catalog", "event_object_schema", "event_object_table"];
                let row = [
                    located(
                        output,
                        ["trigger_catalog", "trigger_schema", "trigger_name"],
                        &relation.schema,
                        &trigger.name,
                    ),
                    located(output, table, &relation.schema, &relation.name),
                    vec![("event_object_column", text(column.name.as_str()))],
                ];
                output.row(row.concat());
            }
        }
    }
}
