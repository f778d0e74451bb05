//! Materialized views. Each is a table that knows its query (`Materialized`). REFRESH gives it new key spaces, as TRUNCATE does, and
//! has the session fill them; others read the old rows until that is committed, with or without CONCURRENTLY.

use sqlparser::ast;

use super::{
    SchemaChange, Sequel,
    create::{is_taken, new_table},
    foreign::stored,
    owner::must_own_relation,
    parameters::{OF_TABLES, set_parameters},
    qualified, table_mut, table_of,
    truncate::empty,
    view::{bind_view, reads_temporary},
};
use crate::{
    bind,
    catalog::{Index, Relation, details::Materialized},
    error::{Result, SqlError, SqlState},
    names::{fold, is_temporary, object_name},
    parse::{MaterializedAction, MaterializedStatement, storage},
};

pub(super) async fn materialized_statement(
    change: &mut SchemaChange<'_>,
    statement: &MaterializedStatement,
) -> Result<()> {
    let (relation, is_new) = match &statement.action {
        MaterializedAction::Create(create) => (new_view(change, create).await?, true),
        MaterializedAction::Refresh { name, concurrently } => {
            (Some(emptied(change, name, *concurrently, statement.fills).await?), false)
        }
    };
    let Some(mut relation) = relation else { return Ok(()) };
    if let Some(view) = &mut table_mut(&mut relation)?.details.materialized {
        view.is_populated = statement.fills;
    }
    let relation = change.put(relation)?;
    if statement.fills {
        let (text, owner) = (bind::refill_text(&qualified(&relation)), relation.owner.clone());
        change.state.sequels.push(Sequel::Refresh { text, owner, is_new });
    }
    Ok(())
}

/// Returns the view, not stored yet; `None` if its name is taken and that is no error.
async fn new_view(change: &mut SchemaChange<'_>, create: &ast::CreateView) -> Result<Option<Relation>> {
    let (schema, name) = object_name(&create.name)?;
    let schema = change.target_schema(schema.as_deref(), &name)?;
    if is_taken(change, &schema, &name, create.if_not_exists)? {
        return Ok(None);
    }
    let names: Vec<String> = create.columns.iter().map(|column| fold(&column.name)).collect();
    let view = bind_view(change, &create.query, &names)?;
    if reads_temporary(change, &view) || is_temporary(&schema.name) {
        let message = "materialized views must not use temporary tables or views";
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let mut relation = new_table(change, &schema, &name, view.columns).await?;
    table_mut(&mut relation)?.domains = view.domains;
    let details = &mut table_mut(&mut relation)?.details;
    set_parameters(&mut details.options, OF_TABLES, &storage::of_relation(&create.options)?)?;
    for (id, collation) in view.collations {
        details.remarks.columns.entry(id).or_default().collation = Some(collation);
    }
    details.materialized = Some(Materialized { is_populated: false, query: view.query, meanings: view.meanings });
    Ok(Some(relation))
}

async fn emptied(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    concurrently: bool,
    fills: bool,
) -> Result<Relation> {
    let relation = change.find(name)?;
    must_own_relation(change, &relation)?;
    let refused = |message: String| Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    let Some(view) = relation.materialized() else {
        return refused(format!("\"{}\" is not a materialized view", relation.name));
    };
    // Nothing here needs these, but a migration that passes should pass on PostgreSQL too.
    let table = table_of(&relation)?;
    let is_key = |index: &Index| index.unique && !index.hidden_row_id && !table.is_computed(index);
    if concurrently && !view.is_populated {
        return refused("CONCURRENTLY cannot be used when the materialized view is not populated".to_owned());
    } else if concurrently && !fills {
        let message = "CONCURRENTLY and WITH NO DATA options cannot be used together";
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    } else if concurrently && !table.indexes.iter().any(is_key) {
        let message =
            format!("cannot refresh materialized view \"{}.{}\" concurrently", relation.schema, relation.name);
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .hint("Create a unique index with no WHERE clause on one or more columns of the materialized view."));
    }
    empty(change, relation.id, false).await?;
    stored(change, relation.id)
}
