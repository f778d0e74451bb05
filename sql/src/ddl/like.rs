//! CREATE TABLE with the columns of another table, and what else is wanted of that.

use auth::privilege::Privileges;
use sqlparser::ast::{self, SequenceOptions};

use super::{
    SchemaChange,
    column::{ColumnSpec, WantedSequence},
    composite::composite_named,
    constraint::{Constraint, KeySpec},
    domain::base_of,
    index::create_index,
    online::add_constraint,
    role::acting,
    table_of,
    types::may_use_type,
};
use crate::{
    access::Needs,
    catalog::{
        CatalogView, Column, ColumnId, Index, Relation, RelationKind, Table,
        comment::{Comment, Subject, class},
        store::Stored,
    },
    error::{Result, SqlError, SqlState},
    parse::{self, Body, Like, Part},
    types::user::Attribute,
    views::{exclusion::exclusion_definition, index_text::index_definition},
};

/// The columns, of which `taken` stand before them; constraints are appended.
pub(super) fn columns_like(
    change: &SchemaChange<'_>,
    like: &Like,
    taken: usize,
    constraints: &mut Vec<Constraint>,
) -> Result<Vec<ColumnSpec>> {
    if let Some(ty) = composite_named(change, &like.model)? {
        may_use_type(change, ty.oid)?;
        let column = |(position, field): (usize, &Attribute)| {
            let collation = ty.attribute_collations.get(&field.name).copied();
            let (domain, ty, typmod) = base_of(change, (field.ty, field.typmod))?;
            let column = Column::plain(ColumnId((taken + position + 1) as u16), field.name.clone(), ty, typmod);
            Ok(ColumnSpec { column, domain, sequence: None, generated: None, collation })
        };
        return ty.attributes().unwrap_or_default().iter().enumerate().map(column).collect();
    }
    let model = change.find(&like.model)?;
    if let RelationKind::Sequence(_) = model.kind {
        let message = format!("relation \"{}\" is invalid in LIKE clause", model.name);
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message)
            .detail("This operation is not supported for sequences."));
    }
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
            collation: model.collation(column.id),
            generated: generated.and_then(|generated| generated.get(&column.id).cloned()),
        });
    }
    Ok(specs)
}

/// What can only be made once the table is there.
pub(super) async fn complete_like(change: &mut SchemaChange<'_>, like: &Like, name: &ast::ObjectName) -> Result<()> {
    if composite_named(change, &like.model)?.is_some() {
        return Ok(());
    }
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
        copy_comments(change, like, &model, name).await?;
    }
    Ok(())
}

async fn copy_comments(
    change: &mut SchemaChange<'_>,
    like: &Like,
    model: &Relation,
    name: &ast::ObjectName,
) -> Result<()> {
    let copy = change.find(name)?;
    let (old, new) = (table_of(model)?, table_of(&copy)?);
    let mut twins = Vec::new();
    for column in &old.columns {
        let subject =
            |of: &Relation, column: &Column| Subject { class: class::RELATION, object: of.id.0, column: column.id.0 };
        let twin = new.columns.iter().find(|twin| twin.name == column.name);
        twins.extend(twin.map(|twin| (subject(model, column), subject(&copy, twin))));
    }
    for check in old.checks.iter().filter(|_| like.includes(Part::Constraints)) {
        let subject = |oid| Subject::whole(class::CONSTRAINT, oid);
        twins.extend(new.constraint_oid(&check.name).map(|twin| (subject(check.oid), subject(twin))));
    }
    for index in old.indexes.iter().filter(|_| like.includes(Part::Indexes)) {
        // The copy of an index has a name of its own.
        let shape = |table: &Table, index: &Index| {
            (index.unique, table.key_parts(index, str::to_owned), table.details.predicates.get(&index.oid).cloned())
        };
        let subject = |index: &Index| Subject::whole(class::RELATION, index.oid);
        twins.extend(
            new.indexes
                .iter()
                .find(|twin| shape(new, twin) == shape(old, index))
                .map(|twin| (subject(index), subject(twin))),
        );
    }
    for (original, subject) in twins {
        let comments = &change.catalog.snapshot.comments;
        if let (Some(comment), None) = (comments.get(original).cloned(), comments.get(subject)) {
            let comment = Comment { oid: change.oid().await?, subject, ..comment };
            change.store(Stored::Comment(comment))?;
        }
    }
    Ok(())
}

fn constraints_like(like: &Like, table: &Table) -> Vec<Constraint> {
    let mut constraints = Vec::new();
    if like.includes(Part::Constraints) {
        constraints.extend(table.checks.iter().filter(|check| !table.is_provisional(check.oid)).map(|check| {
            Constraint::Check {
                name: Some(check.name.clone()),
                text: check.expression.clone(),

                no_inherit: table.details.remarks.uninherited.contains(&check.oid),
            }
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
