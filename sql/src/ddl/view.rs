//! CREATE VIEW.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::TableId;
use sqlparser::ast;

use super::{Change, qualified};
use crate::{
    access::Needs,
    bind::{self, BindOptions},
    catalog::{
        Column, ColumnId, Relation, RelationKind, View,
        descriptor::{Meanings, NamedObject},
        snapshot::Named,
    },
    error::{Result, SqlError, SqlState},
    names::{fold, is_temporary, object_name},
    parse::Body,
    types::{DataType, FormatOptions, Value, decode_text, registry, user::Kind},
};

impl Change<'_> {
    pub(super) async fn create_view(&mut self, create: &ast::CreateView) -> Result<()> {
        if create.materialized {
            return Err(SqlError::unsupported("CREATE MATERIALIZED VIEW"));
        }
        let (schema, name) = object_name(&create.name)?;
        let names: Vec<String> = create.columns.iter().map(|column| fold(&column.name)).collect();
        let view = View { options: view_options(&create.options)?, ..self.bind_view(&create.query, &names)? };
        let rests_on_temporary = schema.is_none() && self.reads_temporary(&view);
        if rests_on_temporary && !create.temporary {
            self.notice(SqlState("00000"), format!("view \"{name}\" will be a temporary view"));
        }
        let schema = self.schema_for(create.temporary || rests_on_temporary, schema.as_deref(), &name).await?;
        let existing = match self.catalog.snapshot.named(&schema.name, &name) {
            None => None,
            Some(Named::Relation(id)) if create.or_replace => Some(self.stored(id)?),
            Some(_) => {
                let message = format!("relation \"{name}\" already exists");
                return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
            }
        };
        let relation = match existing {
            None => {
                self.is_no_type(&schema.name, &name)?;
                let id = self.oid().await?;
                self.relation(id, &schema, &name, RelationKind::View(view))
            }
            Some(mut relation) => {
                let RelationKind::View(old) = &relation.kind else {
                    let message = format!("\"{name}\" is not a view");
                    return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
                };
                check_replacement(old, &view)?;
                self.must_own_relation(&relation)?;
                relation.kind = RelationKind::View(view);
                relation
            }
        };
        self.put(relation).map(|_| ())
    }

    fn reads_temporary(&self, view: &View) -> bool {
        let mut read = view.meanings.relations.iter().filter_map(|named| self.catalog.snapshot.get(named.id));
        read.any(|relation| is_temporary(&relation.schema))
    }

    fn bind_view(&self, query: &ast::Query, names: &[String]) -> Result<View> {
        let ctes = query.with.iter().flat_map(|with| &with.cte_tables);
        if ctes.into_iter().any(|cte| changes_rows(&cte.query)) {
            let message = "views must not contain data-modifying statements in WITH";
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        let options = BindOptions { source: self.source, parameters: &[] };
        let mut bound = bind::bind_view(query, &self.catalog, &options)?;
        if !bound.parameters.is_empty() {
            return Err(SqlError::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        let literals = bind::unread_literals(&mut bound.statement);
        let meanings = Meanings {
            relations: bind::named_relations(std::mem::take(&mut bound.mentions)),
            objects: self.named_objects(&literals)?,
        };
        let outputs = bound.columns.unwrap_or_default();
        if names.len() > outputs.len() {
            let message = "CREATE VIEW specifies more column names than columns";
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        let mut columns: Vec<Column> = Vec::new();
        for (position, output) in outputs.into_iter().enumerate() {
            let name = names.get(position).cloned().unwrap_or(output.name);
            if columns.iter().any(|other| other.name == name) {
                let message = format!("column \"{name}\" specified more than once");
                return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
            }
            let ty = if output.ty == DataType::UNKNOWN { DataType::TEXT } else { output.ty };
            columns.push(Column::plain(ColumnId(position as u16 + 1), name, ty, output.typmod));
        }
        let mut kept = query.clone();
        self.settle_types(&mut kept);
        self.settle_times(&mut kept, &literals)?;
        self.qualify_routines(&mut kept);
        Ok(View { columns, query: kept.to_string(), meanings, options: BTreeMap::new() })
    }

    /// Looks up what literals name.
    fn named_objects(&self, literals: &[(DataType, String)]) -> Result<Vec<NamedObject>> {
        let look_up = |(ty, name): (DataType, String)| match self.read_literal(ty, &name)? {
            Value::Oid(oid) => Ok(NamedObject { ty, name, oid }),
            other => Err(SqlError::internal(format!("an object's name gives {other:?}"))),
        };
        literals
            .iter()
            .filter(|(ty, _)| registry::is_oid_like(*ty) && *ty != DataType::OID)
            .cloned()
            .map(look_up)
            .collect()
    }

    /// The views whose own texts read a column of a table.
    pub(super) fn views_reading(&self, table: TableId, column: ColumnId) -> Vec<Arc<Relation>> {
        let mut views = self.dependent_views(&[table]);
        views.retain(|view| {
            let needs = self.needs_of(&format!("SELECT FROM {}", qualified(view)));
            // What cannot be read any more may use anything.
            needs.map_or(true, |needs| needs.view_reads(view.id, table, column))
        });
        views
    }

    fn needs_of(&self, query: &str) -> Result<Needs> {
        let parsed = crate::parse::parse(query)?;
        let Some(Body::Sql(syntax)) = parsed.first().map(|parsed| &parsed.body) else {
            return Err(SqlError::internal("an internal query is not a statement"));
        };
        let options = BindOptions { source: query, parameters: &[] };
        Ok(bind::bind_statement(syntax, &self.catalog, &options)?.needs)
    }

    /// The views that rest on one of these relations, directly or through other views.
    pub(super) fn dependent_views(&self, ids: &[TableId]) -> Vec<Arc<Relation>> {
        let snapshot = &self.catalog.snapshot;
        let mut resting: BTreeSet<TableId> = ids.iter().copied().collect();
        let rests_on = |view: &View, resting: &BTreeSet<TableId>| {
            let meanings = &view.meanings;
            let objects = meanings.objects.iter().filter(|object| object.ty == DataType::REGCLASS);
            let row_types = resting.iter().filter_map(|id| Kind::Row.oid(u64::from(id.0)));
            if row_types.flat_map(|ty| [Some(ty), ty.array()]).flatten().any(|ty| view.query.contains(&ty.to_string()))
            {
                return true;
            }
            let mut named =
                meanings.relations.iter().map(|named| named.id).chain(objects.map(|object| TableId(object.oid)));
            named.any(|id| resting.contains(&id))
        };
        loop {
            let views = snapshot.relations().filter_map(|relation| Some((relation.id, relation.view()?)));
            let more = views.filter(|(id, view)| !resting.contains(id) && rests_on(view, &resting)).map(|(id, _)| id);
            let more: Vec<TableId> = more.collect();
            if more.is_empty() {
                break;
            }
            resting.extend(more);
        }
        let found =
            snapshot.relations().filter(|relation| resting.contains(&relation.id) && !ids.contains(&relation.id));
        found.cloned().collect()
    }
}

fn view_options(written: &ast::CreateTableOptions) -> Result<BTreeMap<String, String>> {
    let ast::CreateTableOptions::With(options) = written else { return Ok(BTreeMap::new()) };
    let read = |option: &ast::SqlOption| {
        let (name, value) = match option {
            ast::SqlOption::KeyValue { key, value } => (fold(key), value.to_string()),
            other => (other.to_string(), "true".to_owned()),
        };
        let invalid = |message| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
        match name.as_str() {
            View::SECURITY_BARRIER | View::SECURITY_INVOKER => {}
            "check_option" => return Err(SqlError::unsupported("WITH CHECK OPTION")),
            _ => return Err(invalid(format!("unrecognized parameter \"{name}\""))),
        }
        match decode_text(value.trim_matches('\''), DataType::BOOL, -1, &FormatOptions::default()) {
            Ok(Value::Bool(on)) => Ok((name, on.to_string())),
            _ => Err(invalid(format!("invalid value for boolean option \"{name}\": {value}"))),
        }
    };
    options.iter().map(read).collect()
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
        if old.ty != new.ty {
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
