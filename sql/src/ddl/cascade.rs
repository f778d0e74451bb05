//! What goes along with something that is dropped is told in one notice, as PostgreSQL does.

use super::SchemaChange;
use crate::{
    catalog::{CatalogView, Relation},
    error::{Notice, SqlError, SqlState},
};

const CASCADE: &str = "drop cascades to ";
/// Clients are told of so many objects by name.
const SHOWN_MAX: usize = 100;

pub(super) fn join_cascades(change: &mut SchemaChange<'_>) {
    let told = |notice: &Notice| notice.error.fields().message.strip_prefix(CASCADE).map(str::to_owned);
    let Some(first) = change.notices.iter().position(|notice| told(notice).is_some()) else { return };
    let objects: Vec<String> = change.notices.iter().filter_map(told).collect();
    if objects.len() == 1 {
        return;
    }
    change.notices.retain(|notice| told(notice).is_none());
    let mut lines: Vec<String> = objects.iter().take(SHOWN_MAX).map(|object| format!("{CASCADE}{object}")).collect();
    if objects.len() > SHOWN_MAX {
        lines.push(format!("and {} other objects (see server log for list)", objects.len() - SHOWN_MAX));
    }
    let message = format!("{CASCADE}{} other objects", objects.len());
    let error = SqlError::new(SqlState("00000"), message).detail(lines.join("\n"));
    change.notices.insert(first, Notice { severity: "NOTICE", error });
}

/// A relation's name, with its schema unless the search path finds it.
pub(super) fn shown_name(change: &SchemaChange<'_>, relation: &Relation) -> String {
    match change.catalog.relation(None, &relation.name) {
        Some(found) if found.id == relation.id => relation.name.clone(),
        _ => format!("{}.{}", relation.schema, relation.name),
    }
}
