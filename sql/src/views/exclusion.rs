//! `EXCLUDE` constraints as they are shown.

use std::sync::Arc;

use super::{
    definition,
    index_text::{column_list, timing_text},
};
use crate::{
    catalog::{Index, Relation, SessionCatalog},
    names::quote_identifier,
};

/// As `pg_get_constraintdef` gives it; `None` for an index that backs no such constraint.
pub fn exclusion_definition(
    catalog: &SessionCatalog,
    relation: &Arc<Relation>,
    index: &Index,
    pretty: bool,
) -> Option<String> {
    relation.table()?.exclusion(index)?;
    let shown = definition::with_shown_index(catalog, relation, index.oid, pretty);
    let table = shown.table()?;
    let (operators, options) = (table.exclusion(index)?, table.index_options(index));
    let element = |(at, (part, operator))| match options.classes.get(&at) {
        Some(class) => format!("{part} {class} WITH {operator}"),
        None => format!("{part} WITH {operator}"),
    };
    let elements: Vec<String> =
        table.key_parts(index, quote_identifier).into_iter().zip(operators).enumerate().map(element).collect();
    let mut text = format!("EXCLUDE USING {} ({})", options.method.name(), elements.join(", "));
    if !index.include.is_empty() {
        text += &format!(" INCLUDE ({})", column_list(table, &index.include));
    }
    if let Some(predicate) = table.details.predicates.get(&index.oid) {
        text += &format!(" WHERE ({predicate})");
    }
    Some(text + timing_text(table, index.oid))
}
