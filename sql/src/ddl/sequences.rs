//! CREATE SEQUENCE, and the sequences behind columns.

use std::sync::Arc;

use base::TableId;
use sqlparser::ast::{self, SequenceOptions, Statement as Ast};

use super::{
    SchemaChange,
    create::is_taken,
    foreign::stored,
    identity::identity_of,
    no_column,
    owner::must_own_relation,
    temporary::schema_for,
    truncate::{locked_sequence, write_sequence},
};
use crate::{
    catalog::{
        CatalogView, ColumnId, Relation, RelationKind, Schema, Sequence,
        store::{self, SequenceState},
    },
    error::{Result, SqlError, SqlState},
    names::object_name,
    parse::AlterSequence,
    types::{DataType, parse_type_name},
};

pub(super) async fn create_sequence(change: &mut SchemaChange<'_>, syntax: &Ast, is_unlogged: bool) -> Result<()> {
    let Ast::CreateSequence { temporary, if_not_exists, name, data_type, sequence_options, owned_by } = syntax else {
        return Err(SqlError::internal("not CREATE SEQUENCE"));
    };
    let (schema, name) = object_name(name)?;
    let schema: Arc<Schema> = schema_for(change, *temporary, schema.as_deref(), &name).await?;
    if is_taken(change, &schema, &name, *if_not_exists)? {
        return Ok(());
    }
    let ty = match data_type {
        Some(ty) => Some(parse_type_name(&ty.to_string())?.0),
        None => None,
    };
    let owner = match owned_by {
        Some(column) if !column.to_string().eq_ignore_ascii_case("none") => Some(owner_column(change, column)?),
        _ => None,
    };
    let sequence = Sequence { is_unlogged: Some(is_unlogged), ..sequence_of(&name, ty, sequence_options, owner)? };
    let id = store_sequence(change, schema.oid, &schema.name, &name, sequence).await?;
    if let Some(column) = owned_by.as_ref().filter(|_| owner.is_some()) {
        own(change, column, id)?;
    }
    Ok(())
}

pub(super) async fn alter_sequence(change: &mut SchemaChange<'_>, alter: &AlterSequence) -> Result<()> {
    let (schema, name) = object_name(&alter.name)?;
    let relation = match change.catalog.relation(schema.as_deref(), &name) {
        Some(relation) => relation,
        None if alter.if_exists => {
            change.notice(SqlState("00000"), format!("relation \"{name}\" does not exist, skipping"));
            return Ok(());
        }
        None => return Err(super::no_relation(schema.as_deref(), &name)),
    };
    let RelationKind::Sequence(old) = &relation.kind else {
        let message = format!("\"{name}\" is not a sequence");
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
    };
    must_own_relation(change, &relation)?;

    let mut changed = stored(change, relation.id)?;

    let mut sequence = Sequence { is_unlogged: old.is_unlogged, ..altered(&name, old, alter)? };
    if let Some(owner) = &alter.owned_by {
        if let Some((table, _)) = identity_of(change, &relation) {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot change ownership of identity sequence")
                .detail(format!("Sequence \"{name}\" is linked to table \"{}\".", table.name)));
        }
        disown(change, relation.id)?;
        sequence.owned_by = match owner {
            Some(column) => Some(own(change, column, relation.id)?),
            None => None,
        };
    }
    let restart = match &alter.restart {
        None => None,
        Some(None) => Some(sequence.start),
        Some(Some(value)) => Some(number(value)?),
    };
    let (min, max) = (sequence.min, sequence.max);
    let within = |value: i64| {
        if (min..=max).contains(&value) {
            return Ok(value);
        }
        let (which, limit) = if value < min { ("less than MINVALUE", min) } else { ("greater than MAXVALUE", max) };
        Err(invalid(&format!("RESTART value ({value}) cannot be {which} ({limit})")))
    };
    let state = locked_sequence(change, relation.id).await?;
    let sequences = &change.database.sequences;
    // A refusal costs no numbers.
    within(restart.unwrap_or(sequences.handed_out(relation.id, state, old.increment).last))?;
    let state = sequences.take_back(relation.id, state, old.increment);
    let value = within(restart.unwrap_or(state.last))?;
    changed.kind = RelationKind::Sequence(sequence);
    change.put(changed)?;
    // Numbers reserved under the old rules are void.
    write_sequence(change, relation.id, |_| SequenceState {
        last: value,
        called: state.called && restart.is_none(),
        generation: state.generation + 1,
    })
    .await
}

/// The descriptor with the options that were given in place of the old ones.
fn altered(name: &str, old: &Sequence, alter: &AlterSequence) -> Result<Sequence> {
    let given = |wanted: fn(&SequenceOptions) -> bool| alter.options.iter().any(wanted);
    let plain = |value: i64| ast::Expr::Value(ast::Value::Number(value.to_string(), false).into());
    let mut options = alter.options.clone();
    if !given(|option| matches!(option, SequenceOptions::IncrementBy(..))) {
        options.push(SequenceOptions::IncrementBy(plain(old.increment), true));
    }
    let ty = match &alter.data_type {
        Some(ty) => parse_type_name(&ty.to_string())?.0,
        None => old.ty,
    };
    // Ends that were those of the old type become those of the new one; others stay.
    let ((low, high), (new_low, new_high)) = (limits(old.ty)?, limits(ty)?);
    if !given(|option| matches!(option, SequenceOptions::MinValue(_))) {
        options.push(SequenceOptions::MinValue(Some(plain(if old.min == low { new_low } else { old.min }))));
    }
    if !given(|option| matches!(option, SequenceOptions::MaxValue(_))) {
        options.push(SequenceOptions::MaxValue(Some(plain(if old.max == high { new_high } else { old.max }))));
    }
    if !given(|option| matches!(option, SequenceOptions::StartWith(..))) {
        options.push(SequenceOptions::StartWith(plain(old.start), true));
    }
    if !given(|option| matches!(option, SequenceOptions::Cache(_))) {
        options.push(SequenceOptions::Cache(plain(old.cache)));
    }
    if !given(|option| matches!(option, SequenceOptions::Cycle(_))) {
        options.push(SequenceOptions::Cycle(!old.cycle));
    }
    sequence_of(name, Some(ty), &options, old.owned_by)
}

/// Makes a column the owner of a sequence.
fn own(change: &mut SchemaChange<'_>, column: &ast::ObjectName, sequence: TableId) -> Result<(TableId, ColumnId)> {
    let (table, column) = owner_column(change, column)?;
    let mut relation = stored(change, table)?;
    for other in &mut super::table_mut(&mut relation)?.columns {
        // An identity column goes on drawing from its own.
        if other.id == column && other.identity.is_none() {
            other.owned_sequence = Some(sequence);
        }
    }
    change.put(relation)?;
    Ok((table, column))
}

/// The sequences that belong to a table, or to one column of it. A column may have several, and knows of its latest only.
pub(super) fn owned_sequences(
    change: &SchemaChange<'_>,
    table: TableId,
    column: Option<ColumnId>,
) -> Vec<Arc<Relation>> {
    let is_owned = |relation: &&Arc<Relation>| match &relation.kind {
        RelationKind::Sequence(Sequence { owned_by: Some((of, id)), .. }) => {
            *of == table && column.is_none_or(|column| column == *id)
        }
        _ => false,
    };
    change.catalog.snapshot.relations().filter(is_owned).cloned().collect()
}

/// Nobody owns the sequence any more.
pub(super) fn disown(change: &mut SchemaChange<'_>, sequence: TableId) -> Result<()> {
    let owners: Vec<TableId> = change
        .catalog
        .snapshot
        .relations()
        .filter(|relation| relation.columns().iter().any(|column| column.owned_sequence == Some(sequence)))
        .map(|relation| relation.id)
        .collect();
    for owner in owners {
        let mut relation = stored(change, owner)?;
        for column in &mut super::table_mut(&mut relation)?.columns {
            if column.owned_sequence == Some(sequence) {
                column.owned_sequence = None;
            }
        }
        change.put(relation)?;
    }
    Ok(())
}

/// `[schema.]table.column` of OWNED BY.
fn owner_column(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<(TableId, ColumnId)> {
    let mut parts = name.0.clone();
    let column = match parts.pop() {
        Some(ast::ObjectNamePart::Identifier(ident)) if !parts.is_empty() => crate::names::fold(&ident),
        _ => {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "invalid OWNED BY option")
                .hint("Specify OWNED BY table.column or OWNED BY NONE."));
        }
    };
    let relation = change.find_table(&ast::ObjectName(parts))?;
    must_own_relation(change, &relation)?;
    let found = relation.columns().iter().find(|other| other.name == column);
    let found = found.ok_or_else(|| no_column(&relation, &column))?;
    Ok((relation.id, found.id))
}

/// A sequence descriptor from its options.
pub(super) fn sequence_of(
    name: &str,
    ty: Option<DataType>,
    options: &[SequenceOptions],
    owned_by: Option<(TableId, ColumnId)>,
) -> Result<Sequence> {
    let ty = ty.unwrap_or(DataType::INT8);
    let (low, high) = limits(ty)?;
    let (mut increment, mut min, mut max, mut start, mut cache, mut cycle) = (1, None, None, None, 1, false);
    for option in options {
        match option {
            SequenceOptions::IncrementBy(value, _) => increment = number(value)?,
            SequenceOptions::MinValue(value) => min = value.as_ref().map(number).transpose()?,
            SequenceOptions::MaxValue(value) => max = value.as_ref().map(number).transpose()?,
            SequenceOptions::StartWith(value, _) => start = Some(number(value)?),
            SequenceOptions::Cache(value) => cache = number(value)?,
            // The parser's flag says whether it is `NO CYCLE`.
            SequenceOptions::Cycle(no) => cycle = !no,
        }
    }
    if increment == 0 {
        return Err(invalid("INCREMENT must not be zero"));
    }
    if cache < 1 {
        return Err(invalid(&format!("CACHE ({cache}) must be greater than zero")));
    }
    let ascending = increment > 0;
    let min = min.unwrap_or(if ascending { 1 } else { low });
    let max = max.unwrap_or(if ascending { high } else { -1 });
    let type_name = crate::types::format_type(ty, -1);
    if min < low {
        return Err(invalid(&format!("MINVALUE ({min}) is out of range for sequence data type {type_name}")));
    }
    if max > high {
        return Err(invalid(&format!("MAXVALUE ({max}) is out of range for sequence data type {type_name}")));
    }
    if min >= max {
        return Err(invalid(&format!("MINVALUE ({min}) must be less than MAXVALUE ({max})")));
    }
    let start = start.unwrap_or(if ascending { min } else { max });
    if start < min {
        return Err(invalid(&format!("START value ({start}) cannot be less than MINVALUE ({min})")));
    }
    if start > max {
        return Err(invalid(&format!("START value ({start}) cannot be greater than MAXVALUE ({max})")));
    }
    if name.is_empty() {
        return Err(invalid("a sequence needs a name"));
    }
    Ok(Sequence { ty, start, increment, min, max, cycle, cache, owned_by, is_unlogged: None })
}

/// Stores a new sequence with its first state.
pub(super) async fn store_sequence(
    change: &mut SchemaChange<'_>,
    schema_oid: u32,
    schema: &str,
    name: &str,
    sequence: Sequence,
) -> Result<TableId> {
    let start = sequence.start;
    let oid = change.oid().await?;
    let owner = change.environment.eval.session.user.clone();
    let schema = Schema { oid: schema_oid, name: schema.to_owned(), owner, acl: None };
    let relation = change.relation(oid, &schema, name, RelationKind::Sequence(sequence));
    let id = change.put(relation)?.id;
    let state = SequenceState { last: start, called: false, generation: 1 };
    change.txn.put_blind(store::sequence_key(id), store::encode(&state)?)?;
    change.state.own_sequences.insert(id);
    Ok(id)
}

/// The least and the greatest number of a type.
fn limits(ty: DataType) -> Result<(i64, i64)> {
    match ty {
        DataType::INT2 => Ok((i64::from(i16::MIN), i64::from(i16::MAX))),
        DataType::INT4 => Ok((i64::from(i32::MIN), i64::from(i32::MAX))),
        DataType::INT8 => Ok((i64::MIN, i64::MAX)),
        _ => Err(invalid("sequence type must be smallint, integer, or bigint")),
    }
}

fn number(value: &ast::Expr) -> Result<i64> {
    let text = value.to_string().replace(' ', "");
    text.parse().map_err(|_| {
        let message = format!("value \"{text}\" is out of range for type bigint");
        SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
    })
}

fn invalid(message: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
