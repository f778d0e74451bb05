//! Indexes and keys as the clauses that make them again.

use crate::{
    catalog::{
        ColumnId, Index, Relation, SessionCatalog, Table,
        remarks::{COLLATIONS, DEFAULT_COLLATION},
    },
    encode::classes,
    names::quote_identifier,
    types::user::with_names,
};

/// `CREATE INDEX …`, as `pg_get_indexdef` gives it.
pub fn index_definition(catalog: &SessionCatalog, relation: &Relation, index: &Index, qualified: bool) -> String {
    let table_name = quote_identifier(&relation.name);
    let table_name =
        if qualified { format!("{}.{table_name}", quote_identifier(&relation.schema)) } else { table_name };
    let Some(table) = relation.table() else { return String::new() };
    let unique = if index.unique || table.is_key(index) { "UNIQUE " } else { "" };
    let (mut columns, options) = (Vec::new(), table.index_options(index));
    for (key, mut column) in index.columns.iter().zip(table.key_parts(index, quote_identifier)) {
        column.extend(
            other_collation(relation, index, columns.len()).map(|name| format!(" COLLATE {}", quote_identifier(name))),
        );
        column.extend(class_clause(catalog, table, index, columns.len()));
        match (key.descending, key.nulls_first) {
            (false, false) => {}
            (false, true) => column.push_str(" NULLS FIRST"),
            (true, true) => column.push_str(" DESC"),
            (true, false) => column.push_str(" DESC NULLS LAST"),
        }
        columns.push(column);
    }
    let mut text = format!(
        "CREATE {unique}INDEX {} ON {table_name} USING {} ({})",
        quote_identifier(&index.name),
        options.method.name(),
        columns.join(", ")
    );
    if !index.include.is_empty() {
        text.push_str(&format!(" INCLUDE ({})", column_list(table, &index.include)));
    }
    if options.nulls_are_equal {
        text.push_str(" NULLS NOT DISTINCT");
    }
    let parameters =
        table.details.remarks.indexes.get(&index.oid).into_iter().flat_map(|remarks| remarks.options.iter());
    let parameters = parameters.map(|(name, value)| match quote_identifier(value) == value {
        true => format!("{name}={value}"),
        false => format!("{name}='{}'", value.replace('\'', "''")),
    });
    let parameters = Vec::from_iter(parameters).join(", ");
    if !parameters.is_empty() {
        text.push_str(&format!(" WITH ({parameters})"));
    }
    if let Some(predicate) = table.details.predicates.get(&index.oid) {
        text.extend([" WHERE ", predicate]);
    }
    with_names(&text, catalog).into_owned()
}

pub(super) fn key_definition(table: &Table, index: &Index) -> String {
    let ids: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
    let kind = if table.is_primary_key(index) {
        "PRIMARY KEY"
    } else if table.index_options(index).nulls_are_equal {
        "UNIQUE NULLS NOT DISTINCT"
    } else {
        "UNIQUE"
    };
    let mut text = format!("{kind} ({})", column_list(table, &ids));
    if !index.include.is_empty() {
        text.push_str(&format!(" INCLUDE ({})", column_list(table, &index.include)));
    }
    text.push_str(timing_text(table, index.oid));
    text
}

/// When a constraint is checked, if not at once.
pub(super) fn timing_text(table: &Table, constraint: u32) -> &'static str {
    deferral_text(table.details.deferrable.get(&constraint).copied())
}

pub(super) fn deferral_text(deferrable: Option<bool>) -> &'static str {
    match deferrable {
        None => "",
        Some(false) => " DEFERRABLE",
        Some(true) => " DEFERRABLE INITIALLY DEFERRED",
    }
}

pub(super) fn column_list(table: &Table, ids: &[ColumnId]) -> String {
    let names: Vec<String> =
        ids.iter().filter_map(|id| table.column(*id)).map(|column| quote_identifier(&column.name)).collect();
    names.join(", ")
}

/// Returns the name of the collation of a part of an index's key, unless it is the column's own.
fn other_collation(relation: &Relation, index: &Index, position: usize) -> Option<&'static str> {
    let named = *relation.table()?.details.remarks.indexes.get(&index.oid)?.collations.get(&position)?;
    let own = relation.collation(index.columns.get(position)?.column).unwrap_or(DEFAULT_COLLATION);
    COLLATIONS.iter().find(|(oid, _)| *oid == named && named != own).map(|(_, name)| *name)
}

/// Returns the operator class of a part of an index's key behind a space, unless it is the default one without parameters.
fn class_clause(catalog: &SessionCatalog, table: &Table, index: &Index, position: usize) -> Option<String> {
    let options = table.index_options(index);
    let length = table.details.remarks.indexes.get(&index.oid).and_then(|remarks| remarks.signature_length(position));
    let known = classes::of_key(&options, position, table.index_columns(index).get(position)?.ty);
    let name: &str = match options.classes.get(&position) {
        Some(named) => named,
        None => &length.and(known)?.name,
    };
    let extension = known.and_then(|class| class.extension);
    let name = extension.map_or(name.to_owned(), |extension| catalog.extension_member(extension, name));
    Some(length.map_or(format!(" {name}"), |bytes| format!(" {name} (siglen='{bytes}')")))
}
