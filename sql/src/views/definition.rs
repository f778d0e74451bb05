//! Kept texts as the catalog shows them: in PostgreSQL's form where `bind::show` knows it, or else as they are.

use std::sync::Arc;

use base::TableId;

use super::{functions::with_relation_names, objects::REWRITE_OID};
use crate::{
    bind::{self, Subject},
    catalog::{ColumnId, Relation, RelationKind, SessionCatalog},
    error::{Result, SqlError},
    interrupt,
    names::quote_identifier,
    parse::{Event, respelled},
    types::{DataType, Value, user::with_names},
};

pub(super) fn expression(catalog: &SessionCatalog, text: &str, subject: Subject<'_>, is_pretty: bool) -> String {
    let shown = bind::show_expression(text, subject, is_pretty, catalog);
    with_names(&shown.unwrap_or_else(|| respelled(text)), catalog).into_owned()
}

pub(super) fn domain_default(catalog: &SessionCatalog, text: &str) -> String {
    expression(catalog, &with_relation_names(catalog, text), Subject::Nothing, false)
}

/// Returns the query of a view. Fails with 0A000 where it cannot be shown: in a dump the text as it is kept might mean something else.
pub(super) fn view(catalog: &SessionCatalog, relation: &Arc<Relation>, is_pretty: bool) -> Result<String> {
    let shown = bind::show_view(relation, is_pretty, catalog);
    interrupt::check()?;
    let shown =
        shown.ok_or_else(|| SqlError::unsupported(format!("showing the query of view \"{}\"", relation.name)))?;
    Ok(format!("{};", with_names(&shown, catalog)))
}

/// Returns the query of a view for a listing, which goes on without one that cannot be shown.
pub(super) fn listed_view(catalog: &SessionCatalog, relation: &Arc<Relation>) -> Value {
    view(catalog, relation, false).map_or(Value::Null, Value::text)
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

/// Returns the columns of its table that a kept expression reads.
pub(super) fn columns_in(catalog: &SessionCatalog, relation: &Arc<Relation>, text: &str) -> Vec<ColumnId> {
    let slots = bind::bind_expression(text, Some(relation), Some((DataType::ANY, -1)), catalog)
        .map_or(Vec::new(), |bound| bound.columns());
    slots.into_iter().filter_map(|slot| Some(relation.columns().get(slot)?.id)).collect()
}

/// Returns the rule that `pg_rewrite` lists for a view.
pub(super) fn rule(catalog: &SessionCatalog, oid: u32, is_pretty: bool) -> Option<String> {
    let relation = catalog.snapshot.get(TableId(oid ^ REWRITE_OID)).filter(|relation| relation.query().is_some())?;
    let name = match is_pretty {
        true => catalog.shown_name(relation),
        false => format!("{}.{}", quote_identifier(&relation.schema), quote_identifier(&relation.name)),
    };
    Some(format!(
        "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO {name} DO INSTEAD {}",
        view(catalog, relation, is_pretty).ok()?
    ))
}

/// `pg_relation_is_updatable(relation, with_triggers)`, which has a bit for each kind of change, and
/// `pg_column_is_updatable(relation, column, with_triggers)`.
pub(super) fn updatable(catalog: &SessionCatalog, args: &[Value]) -> Value {
    let [Value::Oid(oid), column @ .., Value::Bool(with_triggers)] = args else { return Value::Null };
    let relation = catalog.snapshot.get(TableId(*oid));
    let allows = |event: Event, position: Option<usize>| {
        let Some(relation) = relation.filter(|relation| relation.materialized().is_none()) else { return false };
        let triggers = catalog.snapshot.routines.triggers_of(relation.id);
        let by_itself = || match (bind::updatable_columns(relation, event, catalog), position) {
            (Ok(columns), Some(position)) => columns.get(position) == Some(&true),
            (Ok(columns), None) => event == Event::Delete || columns.contains(&true),
            (Err(_), _) => false,
        };
        relation.table().is_some()
            || *with_triggers && triggers.iter().any(|trigger| trigger.is_instead_of(event))
            || relation.view().is_some() && by_itself()
    };
    if let [Value::Int2(number)] = column {
        let position = usize::try_from(i32::from(*number) - 1).ok();
        return Value::Bool(position.is_some() && allows(Event::Update, position));
    }
    let bits = [(Event::Update, 4), (Event::Insert, 8), (Event::Delete, 16)];
    Value::Int4(bits.into_iter().filter(|(event, _)| allows(*event, None)).map(|(_, bit)| bit).sum())
}
