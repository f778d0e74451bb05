//! CREATE TABLE with the columns of another table, and what else is wanted of that.

use auth::privilege::Privileges;
use sqlparser::ast::{self, SequenceOptions};

use super::{
    SchemaChange,
    column::{ColumnSpec, WantedSequence},
    constraint::{Constraint, KeySpec},
    index::create_index,
    online::add_constraint,
    role::acting,
};
use crate::{
    access::Needs,
    catalog::{
        CatalogView, Column, ColumnId, Relation, RelationKind, Table,
        comment::{Comment, Subject, class},
        store::Stored,
    },
    error::{Result, SqlError},
    parse::{self, Body, Like, Part},
    views::{exclusion::exclusion_definition, functions::index_definition},
};

/// The columns, of which `taken` stand before them; constraints are appended.
pub(super) fn columns_like(
    change: &SchemaChange<'_>,
    like: &Like,
    taken: usize,
    constraints: &mut Vec<Constraint>,
) -> Result<Vec<ColumnSpec>> {
    let model = change.find(&like.model)?;
    let mut needs = Needs::default();
    model.columns().iter().for_each(|column| needs.column(None, &model, Privileges::SELECT, column.id));
    needs.check(&change.catalog.snapshot, acting(change))?;
    if let Some(table) = model.table() {
        constraints.extend(constraints_like(like, table));
    }
    let generated = model.table().map(|table| &table.details.generated).filter(|_| like.includes(Part::Generated));
    let mut specs = Vec::new();
    for (position, column) in model.columns().iter().enumerate() {
        let identity = column.identity.filter(|_| like.includes(Part::Identity));
        let sequence = identity.and(column.owned_sequence).and_then(|id| change.catalog.relation_by_id(id));
        let is_default = column.identity.is_none() && like.includes(Part::Defaults);
        specs.push(ColumnSpec {
            column: Column {
                id: ColumnId((taken + position + 1) as u16),
                default: column.default.clone().filter(|_| is_default),
                owned_sequence: None,
                missing: None,
                identity,
                ..column.clone()
            },
            domain: model.domain_of(column.id),
            sequence: sequence.and_then(|sequence| sequence_like(&sequence)),
            generated: generated.and_then(|generated| generated.get(&column.id).cloned()),
        });
    }
    Ok(specs)
}

/// What can only be made once the table is there.
pub(super) async fn complete_like(change: &mut SchemaChange<'_>, like: &Like, name: &ast::ObjectName) -> Result<()> {
    let model = change.find(&like.model)?;
    let Some(table) = model.table() else { return Ok(()) };
    let plain = table.indexes.iter().filter(|index| !index.constraint && !index.hidden_row_id && index.is_whole());
    for index in plain.filter(|_| like.includes(Part::Indexes)) {
        let text = index_definition(&change.catalog, &model, index, true);
        let parsed = parse::parse(&text)?.into_iter().next().map(|parsed| parsed.body);
        let Some(Body::Sql(syntax)) = parsed else { return Err(SqlError::internal("an index without definition")) };
        if let ast::Statement::CreateIndex(mut create) = *syntax {
            create.name = None;
            create.table_name = name.clone();
            create_index(change, &create).await?;
        }
    }
    for index in table.indexes.iter().filter(|index| index.constraint && like.includes(Part::Indexes)) {
        let Some(text) = exclusion_definition(&change.catalog, &model, index, false) else { continue };
        let parsed = parse::parse(&format!("CREATE TABLE t ({text})"))?.into_iter().next().map(|parsed| parsed.body);
        let Some(Body::Sql(syntax)) = parsed else { return Err(SqlError::internal("a constraint without definition")) };
        if let ast::Statement::CreateTable(create) = *syntax {
            let copy = Relation::clone(&*change.find(name)?);
            add_constraint(change, copy, &create.constraints[0], false).await?;
        }
    }
    if like.includes(Part::Comments) {
        copy_comments(change, &model, name).await?;
    }
    Ok(())
}

/// Those of the columns.
async fn copy_comments(change: &mut SchemaChange<'_>, model: &Relation, name: &ast::ObjectName) -> Result<()> {
    let copy = change.find(name)?;
    for column in model.columns() {
        let Some(twin) = copy.columns().iter().find(|twin| twin.name == column.name) else { continue };
        let of_column = |relation: &Relation, column: &Column| Subject {
            column: column.id.0,
            ..Subject::whole(class::RELATION, relation.id.0)
        };
        let comments = &change.catalog.snapshot.comments;
        let text = comments.get(of_column(model, column)).map(|comment| comment.text.clone());
        if let Some(text) = text {
            let comment = Comment { oid: change.oid().await?, subject: of_column(&copy, twin), text };
            change.store(Stored::Comment(comment))?;
        }
    }
    Ok(())
}

fn constraints_like(like: &Like, table: &Table) -> Vec<Constraint> {
    let mut constraints = Vec::new();
    if like.includes(Part::Constraints) {
        constraints.extend(table.checks.iter().filter(|check| !table.is_provisional(check.oid)).map(|check| {
            Constraint::Check { name: Some(check.name.clone()), text: check.expression.clone(), column: None }
        }));
    }
    let name = |id| table.column(id).map(|column| column.name.clone());
    for index in
        table.indexes.iter().filter(|index| table.is_key(index) && index.is_whole() && like.includes(Part::Indexes))
    {
        let columns = index.columns.iter().filter_map(|key| name(key.column)).collect();
        constraints.push(Constraint::Key(KeySpec {
            include: index.include.iter().filter_map(|id| name(*id)).collect(),
            nulls_are_equal: table.index_options(index).nulls_are_equal,
            deferrable: table.details.deferrable.get(&index.oid).copied(),
            ..KeySpec::new(None, columns, table.is_primary_key(index))
        }));
    }
    constraints
}

/// A sequence of the same kind that begins anew.
fn sequence_like(model: &Relation) -> Option<WantedSequence> {
    let RelationKind::Sequence(sequence) = &model.kind else { return None };
    let plain = |value: i64| ast::Expr::Value(ast::Value::Number(value.to_string(), false).into());
    let options = vec![
        SequenceOptions::IncrementBy(plain(sequence.increment), true),
        SequenceOptions::MinValue(Some(plain(sequence.min))),
        SequenceOptions::MaxValue(Some(plain(sequence.max))),
        SequenceOptions::StartWith(plain(sequence.start), true),
        SequenceOptions::Cache(plain(sequence.cache)),
        // The parser's flag says whether it is `NO CYCLE`.
        SequenceOptions::Cycle(!sequence.cycle),
    ];
    Some(WantedSequence { ty: sequence.ty, name: None, options })
}
