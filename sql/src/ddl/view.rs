//! CREATE and ALTER VIEW.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::TableId;
use sqlparser::ast;

use super::{
    SchemaChange,
    callers::qualify_calls,
    create::is_no_type,
    domain::domains_of,
    foreign::stored,
    literal::{read_literal, settle_times, settle_types},
    owner::must_own_relation,
    temporary::schema_for,
};
use crate::{
    bind::{self, BindOptions},
    catalog::{
        Column, ColumnId, Relation, RelationKind, View, deparse,
        descriptor::{Meanings, NamedObject},
        remarks::Options,
        snapshot::Named,
    },
    error::{Result, SqlError, SqlState},
    names::{fold, is_temporary, object_name},
    parse::{
        Event,
        storage::{self, Parameter},
    },
    types::{DataType, FormatOptions, Value, decode_text, registry, user::Kind},
};

pub(super) async fn create_view(change: &mut SchemaChange<'_>, create: &ast::CreateView) -> Result<()> {
    if create.materialized {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"MATERIALIZED\""));
    }
    let (schema, name) = object_name(&create.name)?;
    let names: Vec<String> = create.columns.iter().map(|column| fold(&column.name)).collect();
    let mut view = bind_view(change, &create.query, &names)?;
    set_options(&mut view.options, &storage::of_relation(&create.options)?)?;
    let rests_on_temporary = reads_temporary(change, &view);
    if rests_on_temporary && !create.temporary {
        change.notice(SqlState("00000"), format!("view \"{name}\" will be a temporary view"));
    }
    let schema = schema_for(change, create.temporary || rests_on_temporary, schema.as_deref(), &name).await?;
    let existing = match change.catalog.snapshot.named(&schema.name, &name) {
        None => None,
        Some(Named::Relation(id)) if create.or_replace => Some(stored(change, id)?),
        Some(_) => {
            let message = format!("relation \"{name}\" already exists");
            return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
        }
    };
    let relation = match existing {
        None => {
            is_no_type(change, &schema.name, &name)?;
            let id = change.oid().await?;
            change.relation(id, &schema, &name, RelationKind::View(view))
        }
        Some(mut relation) => {
            let RelationKind::View(old) = &relation.kind else {
                let message = format!("\"{name}\" is not a view");
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
            };
            check_replacement(old, &view)?;
            view.columns.iter_mut().zip(&old.columns).for_each(|(new, old)| new.default.clone_from(&old.default));
            must_own_relation(change, &relation)?;
            relation.kind = RelationKind::View(view);
            relation
        }
    };
    put_view(change, relation)
}

fn put_view(change: &mut SchemaChange<'_>, relation: Relation) -> Result<()> {
    let relation = change.put(relation)?;
    if relation.view().is_some_and(|view| view.options.get(View::CHECK_OPTION).is_some())
        && let Err(error) = bind::updatable_columns(&relation, Event::Insert, &change.catalog)
        && error.fields().message.ends_with(&format!("\"{}\"", relation.name))
    {
        let message = "WITH CHECK OPTION is supported only on automatically updatable views";
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
            .hint(error.fields().detail.clone().unwrap_or_default()));
    }
    Ok(())
}

/// `SET (name = value)`, and `RESET (name)` where there is no value.
pub(super) fn set_view_options(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    options: &[(String, Option<String>)],
) -> Result<()> {
    if let RelationKind::View(view) = &mut relation.kind {
        set_options(&mut view.options, options)?;
    }
    put_view(change, relation)
}

pub(super) fn alter_view(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    operation: &ast::AlterTableOperation,
) -> Result<()> {
    use ast::{AlterColumnOperation as ColumnOp, AlterTableOperation as Op};
    let mut columns = relation.columns().to_vec();
    let position = |name: &ast::Ident| {
        relation
            .columns()
            .iter()
            .position(|column| column.name == fold(name))
            .ok_or_else(|| super::no_column(&relation, &fold(name)))
    };
    match operation {
        Op::AlterColumn { column_name, op: ColumnOp::DropDefault } => columns[position(column_name)?].default = None,
        Op::AlterColumn { column_name, op: ColumnOp::SetDefault { value } } => {
            let (column, mut value) = (&mut columns[position(column_name)?], value.clone());
            settle_types(change, &mut value);
            qualify_calls(change, &mut value)?;
            column.default = deparse::default_text(&value, (column.ty, column.typmod), relation.domain_of(column.id));
        }
        Op::RenameColumn { new_column_name: new, .. } if position(new).is_ok() => {
            let message = format!("column \"{}\" of relation \"{}\" already exists", fold(new), relation.name);
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        Op::RenameColumn { old_column_name: old, new_column_name: new } => columns[position(old)?].name = fold(new),
        _ => {
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", relation.name)));
        }
    }
    if let RelationKind::View(view) = &mut relation.kind {
        view.columns = columns;
    }
    change.put(relation).map(drop)
}

pub(super) fn reads_temporary(change: &SchemaChange<'_>, view: &View) -> bool {
    let mut read = view.meanings.relations.iter().filter_map(|named| change.catalog.snapshot.get(named.id));
    read.any(|relation| is_temporary(&relation.schema))
}

pub(super) fn bind_view(change: &SchemaChange<'_>, query: &ast::Query, names: &[String]) -> Result<View> {
    if changes_rows(query) {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "the query of a view must not change rows"));
    }
    let ctes = query.with.iter().flat_map(|with| &with.cte_tables);
    if ctes.into_iter().any(|cte| changes_rows(&cte.query)) {
        let message = "views must not contain data-modifying statements in WITH";
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let options = BindOptions { source: change.source, parameters: &[] };
    let mut bound = bind::bind_view(query, &change.catalog, &options)?;
    if !bound.parameters.is_empty() {
        return Err(SqlError::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
    }
    let literals = bind::unread_literals(&mut bound.statement);
    let meanings = Meanings {
        relations: bind::named_relations(std::mem::take(&mut bound.mentions)),
        objects: named_objects(change, &literals)?,
        widths: bound.widths,
    };
    let outputs = bound.columns.unwrap_or_default();
    if names.len() > outputs.len() {
        let message = "CREATE VIEW specifies more column names than columns";
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    let (mut columns, domains) = (Vec::<Column>::new(), domains_of(&outputs));
    let mut collations = BTreeMap::new();
    for (position, output) in outputs.into_iter().enumerate() {
        let name = names.get(position).cloned().unwrap_or(output.name);
        if columns.iter().any(|other| other.name == name) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        let ty = if output.ty == DataType::UNKNOWN { DataType::TEXT } else { output.ty };
        let id = ColumnId(position as u16 + 1);
        let collation = output
            .origin
            .and_then(|(of, column)| change.catalog.snapshot.get(TableId(of))?.collation(ColumnId(column)));
        collations.extend(collation.map(|collation| (id, collation)));
        columns.push(Column::plain(id, name, ty, output.typmod));
    }
    let mut kept = query.clone();
    settle_types(change, &mut kept);
    settle_times(change, &mut kept, &literals)?;
    qualify_calls(change, &mut kept)?;
    Ok(View { columns, query: kept.to_string(), meanings, options: Options::default(), collations, domains })
}

/// Looks up what literals name.
fn named_objects(change: &SchemaChange<'_>, literals: &[(DataType, String)]) -> Result<Vec<NamedObject>> {
    let look_up = |(ty, name): (DataType, String)| match read_literal(change, ty, &name)? {
        Value::Oid(oid) => Ok(NamedObject { ty, name, oid }),
        other => Err(SqlError::internal(format!("an object's name gives {other:?}"))),
    };
    literals.iter().filter(|(ty, _)| registry::is_oid_like(*ty) && *ty != DataType::OID).cloned().map(look_up).collect()
}

/// The views whose own texts read a column of a table.
pub(super) fn views_reading(change: &SchemaChange<'_>, table: TableId, column: ColumnId) -> Vec<Arc<Relation>> {
    let mut views = dependent_views(change, &[table]);
    // What cannot be read any more may use anything.
    views.retain(|view| bind::columns_read(view, &change.catalog).map_or(true, |read| read.contains(&(table, column))));
    // Which fields of the table's row type a view takes is told by its text only.
    let name = change.catalog.snapshot.get(table).and_then(|table| Some(table.table()?.column(column)?.name.clone()));
    let takes_field = |view: &&Arc<Relation>| {
        let (Some((query, meanings)), Some(ty), Some(name)) = (view.query(), Kind::Row.oid(u64::from(table.0)), &name)
        else {
            return false;
        };
        let is_named = query.replace("(*)", "").contains('*') || query.to_lowercase().contains(&name.to_lowercase());
        meanings.widths.contains_key(&ty) && is_named && views.iter().all(|known| known.id != view.id)
    };
    let takers: Vec<Arc<Relation>> = change.catalog.snapshot.relations().filter(takes_field).cloned().collect();
    views.extend(takers);
    views
}

/// The views that rest on one of these relations, directly or through other views.
pub(super) fn dependent_views(change: &SchemaChange<'_>, ids: &[TableId]) -> Vec<Arc<Relation>> {
    let snapshot = &change.catalog.snapshot;
    let mut resting: BTreeSet<TableId> = ids.iter().copied().collect();
    let rests_on = |(query, meanings): (&str, &Meanings), resting: &BTreeSet<TableId>| {
        let objects = meanings.objects.iter().filter(|object| object.ty == DataType::REGCLASS);
        let row_types = resting.iter().filter_map(|id| Kind::Row.oid(u64::from(id.0)));
        if row_types.flat_map(|ty| [Some(ty), ty.array()]).flatten().any(|ty| query.contains(&ty.to_string())) {
            return true;
        }
        let mut named =
            meanings.relations.iter().map(|named| named.id).chain(objects.map(|object| TableId(object.oid)));
        named.any(|id| resting.contains(&id))
    };
    loop {
        let views = snapshot.relations().filter_map(|relation| Some((relation.id, relation.query()?)));
        let more = views.filter(|(id, view)| !resting.contains(id) && rests_on(*view, &resting)).map(|(id, _)| id);
        let more: Vec<TableId> = more.collect();
        if more.is_empty() {
            break;
        }
        resting.extend(more);
    }
    let found = snapshot.relations().filter(|relation| resting.contains(&relation.id) && !ids.contains(&relation.id));
    found.cloned().collect()
}

fn set_options(options: &mut Options, given: &[Parameter]) -> Result<()> {
    for (name, value) in given {
        options.set(name, value.as_ref().map(|value| option_value(name, value)).transpose()?);
    }
    Ok(())
}

/// Checks an option of a view, and returns its value as it is kept.
fn option_value(name: &str, value: &str) -> Result<String> {
    let invalid = |message| Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    match (name, value.to_ascii_lowercase().as_str()) {
        (View::CHECK_OPTION, level @ ("local" | "cascaded")) => Ok(level.to_owned()),
        (View::CHECK_OPTION, _) => invalid(format!("invalid value for enum option \"{name}\": {value}")),
        (View::SECURITY_BARRIER | View::SECURITY_INVOKER, _) => {
            match decode_text(value, DataType::BOOL, -1, &FormatOptions::default()) {
                Ok(Value::Bool(on)) => Ok(on.to_string()),
                _ => invalid(format!("invalid value for boolean option \"{name}\": {value}")),
            }
        }
        _ => invalid(format!("unrecognized parameter \"{name}\"")),
    }
}

fn changes_rows(query: &ast::Query) -> bool {
    use ast::SetExpr as S;
    matches!(*query.body, S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_))
}

/// CREATE OR REPLACE may only add columns at the end.
fn check_replacement(old: &View, new: &View) -> Result<()> {
    if new.columns.len() < old.columns.len() {
        return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, "cannot drop columns from view"));
    }
    for (old, new) in old.columns.iter().zip(&new.columns) {
        if old.name != new.name {
            let message = format!("cannot change name of view column \"{}\" to \"{}\"", old.name, new.name);
            return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message)
                .hint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead."));
        }
        if old.ty != new.ty || old.typmod != new.typmod && old.typmod.min(new.typmod) >= 0 {
            let message = format!(
                "cannot change data type of view column \"{}\" from {} to {}",
                old.name,
                crate::types::format_type(old.ty, old.typmod),
                crate::types::format_type(new.ty, new.typmod)
            );
            return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
        }
    }
    Ok(())
}
