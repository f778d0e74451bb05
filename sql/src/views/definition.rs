//! Kept texts as the catalog shows them: in PostgreSQL's form where `bind::show` knows it, or else as they are.

use std::sync::Arc;

use crate::{
    bind::{self, Subject},
    catalog::{Relation, RelationKind, SessionCatalog, definition::view_definition},
    types::user::with_names,
};

pub(super) fn expression(catalog: &SessionCatalog, text: &str, subject: Subject<'_>, is_pretty: bool) -> String {
    let shown = bind::show_expression(text, subject, is_pretty, catalog);
    with_names(shown.as_deref().unwrap_or(text), catalog).into_owned()
}

/// Returns the query of a view; nothing for other relations.
pub(super) fn view(catalog: &SessionCatalog, relation: &Arc<Relation>, is_pretty: bool) -> String {
    match bind::show_view(relation, is_pretty, catalog) {
        Some(shown) => format!("{};", with_names(&shown, catalog)),
        None => relation.view().map_or(String::new(), |view| format!(" {};", view_definition(catalog, view))),
    }
}

/// Returns a table with the expressions and the predicate of one index as they are shown.
pub(super) fn with_shown_index(
    catalog: &SessionCatalog,
    relation: &Arc<Relation>,
    index: u32,
    is_pretty: bool,
) -> Relation {
    let mut shown = Relation::clone(relation);
    if let RelationKind::Table(table) = &mut shown.kind {
        for text in table.details.texts_of(&[index]) {
            *text = expression(catalog, text, Subject::Row(relation), is_pretty);
        }
        // A definition encloses a key even if its text has parentheses of its own.
        for key in table.details.expressions.get_mut(&index).into_iter().flatten().filter(|key| !key.is_call()) {
            key.text = format!("({})", key.text);
        }
    }
    shown
}
