//! `pg_constraint`.

use super::{Output, array, definition::columns_in, flag, int2, int4, letter, objects::shown_indexes, oid, text};
use crate::{
    catalog::{ForeignKeyAction, SessionCatalog, Table},
    types::{DataType, Value},
};

pub(super) fn pg_constraint(catalog: &SessionCatalog, output: &mut Output<'_>) {
    for ty in catalog.snapshot.types() {
        for check in ty.domain().into_iter().flat_map(|domain| &domain.checks) {
            let mut row = constraint_row((0, ty.schema_oid), check.oid, &check.name, 'c');
            row.extend([("contypid", oid(ty.oid.0)), ("convalidated", flag(check.is_valid))]);
            row.push(("conbin", text(check.expression.as_str())));
            output.row(row);
        }
    }
    for relation in catalog.snapshot.relations() {
        let Some(table) = relation.table() else { continue };
        let of = (relation.id.0, relation.schema_oid);
        for index in shown_indexes(table).filter(|index| index.constraint) {
            let kind = if table.is_primary_key(index) {
                'p'
            } else if table.is_key(index) {
                'u'
            } else {
                'x'
            };
            // The OID of the index serves as that of its constraint, in a table of its own.
            let mut row = constraint_row(of, index.oid, &index.name, kind);
            row.push(("conindid", oid(index.oid)));
            row.extend(deferral(table, index.oid));
            row.push(("conkey", attnums(index.columns.iter().map(|column| column.column.0))));
            output.row(row);
        }
        let triggers = catalog.snapshot.routines.triggers_of(relation.id).iter();
        for trigger in triggers.filter(|trigger| trigger.options.is_constraint) {
            let mut row = constraint_row(of, trigger.oid, &trigger.name, 't');
            row.push(("condeferrable", flag(trigger.options.deferrable.is_some())));
            row.push(("condeferred", flag(trigger.options.deferrable == Some(true))));
            output.row(row);
        }
        for check in &table.checks {
            let mut row = constraint_row(of, check.oid, &check.name, 'c');
            row.push(("convalidated", flag(table.is_validated(check.oid))));
            row.push(("connoinherit", flag(table.details.remarks.uninherited.contains(&check.oid))));
            let read = columns_in(catalog, relation, &check.expression);
            row.extend((!read.is_empty()).then(|| ("conkey", attnums(read.iter().map(|id| id.0)))));
            row.push(("conbin", text(check.expression.as_str())));
            output.row(row);
        }
        for key in &table.foreign_keys {
            let mut row = constraint_row(of, key.oid, &key.name, 'f');
            row.retain(|(name, _)| !matches!(*name, "confrelid" | "confupdtype" | "confdeltype" | "confmatchtype"));
            row.push(("convalidated", flag(table.is_validated(key.oid))));
            row.extend(deferral(table, key.oid));
            row.push(("conindid", oid(key.referenced_index)));
            row.push(("confrelid", oid(key.referenced_table.0)));
            row.push(("confupdtype", letter(action_letter(key.on_update))));
            row.push(("confdeltype", letter(action_letter(key.on_delete))));
            let is_full = table.details.full_matches.contains(&key.oid);
            row.push(("confmatchtype", letter(if is_full { 'f' } else { 's' })));
            row.push(("conkey", attnums(key.columns.iter().map(|id| id.0))));
            let set = table.details.set_on_delete.get(&key.oid);
            row.extend(set.map(|set| ("confdelsetcols", attnums(set.iter().map(|id| id.0)))));
            row.push(("confkey", attnums(key.referenced_columns.iter().map(|id| id.0))));
            output.row(row);
        }
    }
}

/// Whether the check of a constraint may be put off, and is.
fn deferral(table: &Table, constraint: u32) -> [(&'static str, Value); 2] {
    let deferrable = table.details.deferrable.get(&constraint).copied();
    [("condeferrable", flag(deferrable.is_some())), ("condeferred", flag(deferrable == Some(true)))]
}

/// `table`: its OID and that of its schema.
fn constraint_row(table: (u32, u32), id: u32, name: &str, kind: char) -> Vec<(&'static str, Value)> {
    vec![
        ("oid", oid(id)),
        ("conname", text(name)),
        ("connamespace", oid(table.1)),
        ("contype", letter(kind)),
        ("condeferrable", flag(false)),
        ("condeferred", flag(false)),
        ("convalidated", flag(true)),
        ("conrelid", oid(table.0)),
        ("contypid", oid(0)),
        ("conindid", oid(0)),
        ("conparentid", oid(0)),
        ("confrelid", oid(0)),
        ("confupdtype", letter(' ')),
        ("confdeltype", letter(' ')),
        ("confmatchtype", letter(' ')),
        ("conislocal", flag(true)),
        ("coninhcount", int4(0)),
        ("connoinherit", flag(kind != 'c')),
    ]
}

fn attnums(ids: impl Iterator<Item = u16>) -> Value {
    array(DataType::INT2, ids.map(|id| int2(i64::from(id))).collect())
}

fn action_letter(action: ForeignKeyAction) -> char {
    match action {
        ForeignKeyAction::NoAction => 'a',
        ForeignKeyAction::Restrict => 'r',
        ForeignKeyAction::Cascade => 'c',
        ForeignKeyAction::SetNull => 'n',
        ForeignKeyAction::SetDefault => 'd',
    }
}
