//! What goes along with something that is dropped is told in one notice, as PostgreSQL does.

use super::Change;
use crate::{
    catalog::{CatalogView, Relation},
    error::{Notice, SqlError, SqlState},
};

const CASCADE: &str = "drop cascades to ";
/// Clients are told of so many objects by name.
const SHOWN_MAX: usize = 100;

impl Change<'_> {
    pub(super) fn join_cascades(&mut self) {
        let told = |notice: &Notice| notice.error.fields().message.strip_prefix(CASCADE).map(str::to_owned);
        let Some(first) = self.notices.iter().position(|notice| told(notice).is_some()) else { return };
        let objects: Vec<String> = self.notices.iter().filter_map(told).collect();
        if objects.len() == 1 {
            return;
        }
        self.notices.retain(|notice| told(notice).is_none());
        let mut lines: Vec<String> =
            objects.iter().take(SHOWN_MAX).map(|object| format!("{CASCADE}{object}")).collect();
        if objects.len() > SHOWN_MAX {
            lines.push(format!("and {} other objects (see server log for list)", objects.len() - SHOWN_MAX));
        }
        let message = format!("{CASCADE}{} other objects", objects.len());
        let error = SqlError::new(SqlState("00000"), message).detail(lines.join("\n"));
        self.notices.insert(first, Notice { severity: "NOTICE", error });
    }

    /// A relation's name, with its schema unless the search path finds it.
    pub(super) fn shown_name(&self, relation: &Relation) -> String {
        match self.catalog.relation(None, &relation.name) {
            Some(found) if found.id == relation.id => relation.name.clone(),
            _ => format!("{}.{}", relation.schema, relation.name),
        }
    }
}
