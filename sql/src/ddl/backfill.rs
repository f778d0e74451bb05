//! Fills new key spaces from the rows of a table: index builds, and rewrites of whole tables.
//!
//! The table is held before its rows are read, so that nobody writes meanwhile, and the whole of it becomes part of what the
//! transaction depends on: should the hold be lost with a leader, a writer that commits in between makes the schema change fail with
//! 40001, and never an index with a hole.

use std::sync::Arc;

use base::{IndexId, Span, TableId};
use bytes::Bytes;
use txn::{LockMode, ScanRequest, Txn, View, WaitPolicy};

use super::{
    ChangeState, SchemaChange,
    callers::{must_be_callable, value_of},
    constraint::{verify_check, verify_unique},
    drop::discard,
    dropped_field::DroppedField,
    pass::Pass,
    publication::note_rewrite,
    table_mut, table_of,
};
use crate::{
    bind::{self, RowExpression},
    catalog::{
        Column, ColumnId, Index, Relation, Table,
        store::{self, Counter, Garbage},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    exec::{
        bulk::{LoadError, Loader},
        pace::Pace,
    },
    plan::{Statement, Target},
    shared::{Database, sequence::SequenceCache},
    types::{DataType, FormatOptions, Row, Value},
};

/// How rows change when a table is rewritten. Columns are carried over by their id.
#[derive(Default)]
pub struct Rebuild {
    /// This new column gets its default, evaluated for each row.
    pub fill_default: Option<ColumnId>,
    /// The column at this position of the old table is computed anew, over the old row.
    pub convert: Option<(usize, RowExpression)>,
    /// Records lose this field, wherever they are.
    pub without_field: Option<DroppedField>,
}

/// Makes key spaces ready for bulk writes: should this transaction not commit, their garbage records stay behind.
pub async fn prepare_bulk(
    database: &Database,
    txn: &mut Txn,
    state: &mut ChangeState,
    table: TableId,
    spaces: impl IntoIterator<Item = IndexId>,
) -> Result<()> {
    let spaces: Vec<IndexId> = spaces.into_iter().filter(|space| state.prepared.insert(*space)).collect();
    if spaces.is_empty() {
        return Ok(());
    }
    let mut recorder = database.client.begin();
    let since_millis = recorder.stamp().await?.timestamp.millis();
    for space in &spaces {
        store::put_garbage(&mut recorder, table, *space, Garbage::Building { since_millis })?;
    }
    recorder.commit().await?;
    let keys: Vec<Bytes> = spaces.iter().map(|space| store::garbage_key(table, *space)).collect();
    txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    for key in keys {
        txn.delete(key, false)?;
    }
    Ok(())
}

/// Builds a new index of a stored table.
pub(super) async fn fill_index(change: &mut SchemaChange<'_>, relation: &Relation, index: &Index) -> Result<()> {
    change.settle().await?;
    prepare_bulk(change.database, change.txn, change.state, relation.id, [index.id]).await?;
    run_pass(change, &Arc::new(relation.clone()), index.oid).await
}

/// Fills the index, or verifies the foreign key, with this OID. The functions of an index get the privileges of the table's owner.
pub(super) async fn run_pass(change: &mut SchemaChange<'_>, relation: &Arc<Relation>, oid: u32) -> Result<()> {
    let target = bind::bind_target(relation, &change.catalog)?;
    let view = watch(change, target.layouts[0].span());
    let mut pass = Pass::new(&target, &[oid], &change.environment.eval, &mut **change.routines.get_mut())?;
    pass.run_to_end(change.txn, &*change.database.client.runtime).await?;
    must_be_unwritten(&view, relation, &target.layouts[0].span())
}

fn watch(change: &mut SchemaChange<'_>, rows: Span) -> View {
    let view = change.txn.open_view();
    view.watch(rows);
    view
}

/// Fails with 55006 if a function has written rows of a table while they were read: the new key spaces would lack them.
fn must_be_unwritten(view: &View, relation: &Relation, rows: &Span) -> Result<()> {
    if !view.hides_writes_in(rows) {
        return Ok(());
    }
    let message = format!("cannot change rows of \"{}\" while its definition is being changed", relation.name);
    Err(SqlError::new(SqlState("55006"), message))
}

/// Rewrites a table into new key spaces, and stores the new descriptor.
pub(super) async fn rebuild_table(
    change: &mut SchemaChange<'_>,
    old: &Relation,
    mut new: Relation,
    how: Rebuild,
) -> Result<()> {
    let old_table = table_of(old)?;
    let kept: Vec<IndexId> = old_table.indexes.iter().map(|index| index.id).collect();
    for position in 0..table_of(&new)?.indexes.len() {
        // Every index holds the key of the rows, or lies where the old rows are.
        if kept.contains(&table_of(&new)?.indexes[position].id) {
            let space = change.key_space().await?;
            table_mut(&mut new)?.indexes[position].id = space;
        }
    }
    note_rewrite(change, old, &new)?;
    let spaces: Vec<IndexId> = table_of(&new)?.indexes.iter().map(|index| index.id).collect();
    prepare_bulk(change.database, change.txn, change.state, new.id, spaces).await?;
    let new = change.put(new)?;
    change.settle().await?;
    let table = table_of(&new)?;
    let source = IndexLayout::new(old.id, old_table, old_table.primary())?;
    let targets = table
        .indexes
        .iter()
        .map(|index| IndexLayout::new(new.id, table, index))
        .collect::<Result<Vec<IndexLayout>>>()?;
    let is_converted = how.convert.is_some();
    let filling = match how.convert {
        Some((slot, expr)) => Some((old_table.columns[slot].id, Filling::Expr(Box::new(expr)))),
        None => how.fill_default.zip(default_of(change, &new, how.fill_default)?),
    };
    let computing = bind::bind_target(&new, &change.catalog)?;
    let (mut loader, eval) = (Loader::unseen(change.txn, &targets).await?, change.environment.eval.clone());
    let worded = |error: LoadError| error.worded(|at, row| duplicated(table, &table.indexes[at], row, eval.format()));
    let view = watch(change, source.span());
    let (mut rest, mut pace) = (Some(source.span()), Pace::default());
    while let Some(span) = rest {
        let (mut old_rows, resume) = read_page(change.txn, &source, span).await?;
        let mut rows = Vec::with_capacity(old_rows.len());
        let mut values = match &filling {
            Some((_, filling)) => filling.values(change, &old_rows).await?,
            None => Vec::new(),
        }
        .into_iter();
        for row in &mut old_rows {
            pace.step(&*change.database.client.runtime).await;
            how.without_field.iter().for_each(|field| field.remove_from_row(old_table, row));
            let filled = filling.as_ref().map(|(column, _)| *column).zip(values.next());
            rows.push(convert_row(old_table, &new, row, filled)?);
        }
        add_row_ids(change, &source, &targets[0], &old_rows, &mut rows).await?;
        for row in &mut rows {
            pace.step(&*change.database.client.runtime).await;
            compute(change, &computing, row).await?;
            loader.insert(row)?;
        }
        loader.make_room(change.txn).await.map_err(worded)?;
        rest = resume;
    }
    loader.finish(change.txn).await.map_err(worded)?;
    must_be_unwritten(&view, old, &source.span())?;
    for space in kept {
        discard(change, old.id, space).await?;
    }
    if is_converted {
        for check in table.checks.iter().filter(|check| table.is_validated(check.oid)) {
            verify_check(change, &new, check).await?;
        }
        for index in &table.indexes {
            verify_unique(change, &new, index).await?;
        }
    }
    Ok(())
}

/// Fills in the generated columns of a storage row, and what its indexes need besides. Both run as the table's owner.
async fn compute(change: &mut SchemaChange<'_>, target: &Target, row: &mut Row) -> Result<()> {
    if target.generated.is_empty() && target.computed.is_empty() {
        return Ok(());
    }
    change.routines.get_mut().act_for(Some(&target.relation.owner));
    for (slot, expr) in &target.generated {
        row[*slot] = value_of(change, expr, row).await?;
    }
    for expr in &*target.computed {
        let value = value_of(change, expr, row).await?;
        row.push(value);
    }
    change.routines.get_mut().act_for(None);
    Ok(())
}

/// Where the values of a new or converted column come from.
enum Filling {
    Expr(Box<RowExpression>),
    /// The column's own sequence, which is drawn from a page at a time.
    Sequence(TableId, DataType),
}

impl Filling {
    /// One value for each of these old rows.
    async fn values(&self, change: &mut SchemaChange<'_>, rows: &[Row]) -> Result<Vec<Value>> {
        let expr = match self {
            Filling::Expr(expr) => expr,
            Filling::Sequence(sequence, ty) => {
                change.environment.sequences.catalog = change.catalog.clone();
                let numbers = change.environment.sequences.next_within(*sequence, rows.len(), change.txn).await?;
                return numbers.into_iter().map(|number| integer(*ty, number)).collect();
            }
        };
        let Some(plain) = expr.plain() else {
            let (values, _) = change.run_plan(Statement::Query(expr.plan(rows)?)).await?;
            return Ok(values.into_iter().flatten().collect());
        };
        let (mut values, mut pace) = (Vec::with_capacity(rows.len()), Pace::default());
        for row in rows {
            pace.step(&*change.database.client.runtime).await;
            values.push(value_of(change, plain, row).await?);
        }
        Ok(values)
    }
}

/// The default of the column to be filled: an expression, or the sequence that it draws from.
fn default_of(change: &SchemaChange<'_>, relation: &Relation, id: Option<ColumnId>) -> Result<Option<Filling>> {
    let Some(column) = id.and_then(|id| relation.columns().iter().find(|column| column.id == id)) else {
        return Ok(None);
    };
    if let Some(sequence) = column.owned_sequence {
        return Ok(Some(Filling::Sequence(sequence, column.ty)));
    }
    let Some(text) = default_text(change, relation, column) else { return Ok(None) };
    let target = Some((column.ty, column.typmod));
    must_be_callable(change, text, None)?;
    Ok(Some(Filling::Expr(Box::new(RowExpression::bind(text, None, target, &change.catalog)?))))
}

/// Returns the default of a column: its own, or that of its domain.
pub(super) fn default_text<'c>(
    change: &'c SchemaChange<'_>,
    relation: &Relation,
    column: &'c Column,
) -> Option<&'c String> {
    column.default.as_ref().or_else(|| {
        let domain = relation.table()?.domains.get(&column.id)?;
        change.catalog.snapshot.user_type(*domain)?.domain()?.default.as_ref()
    })
}

/// A row of the new table, without its hidden row id. `filled` is the value of the column that is new or converted.
fn convert_row(old: &Table, new: &Relation, row: &Row, mut filled: Option<(ColumnId, Value)>) -> Result<Row> {
    let mut result = Vec::with_capacity(row.len() + 1);
    for column in new.columns() {
        let value = match filled.take_if(|(id, _)| *id == column.id) {
            Some((_, value)) => value,
            None => old.slot(column.id).map_or(Value::Null, |slot| row[slot].clone()),
        };
        if value.is_null() && column.not_null {
            return Err(super::constraint::contains_nulls(new, &column.name));
        }
        result.push(value);
    }
    Ok(result)
}

/// Appends hidden row ids where the new table is keyed by them: the old ones, or fresh ones.
async fn add_row_ids(
    change: &SchemaChange<'_>,
    source: &IndexLayout,
    target: &IndexLayout,
    old: &[Row],
    rows: &mut [Row],
) -> Result<()> {
    if target.hidden_slot().is_none() || rows.is_empty() {
        return Ok(());
    }
    match source.hidden_slot() {
        Some(slot) => {
            for (row, old) in rows.iter_mut().zip(old) {
                row.push(old[slot].clone());
            }
        }
        None => {
            let first = fresh_row_ids(&change.database.sequences, rows.len()).await?;
            for (id, row) in (first..).zip(rows) {
                row.push(Value::Int8(id));
            }
        }
    }
    Ok(())
}

/// A value of an integer type.
fn integer(ty: DataType, number: i64) -> Result<Value> {
    let range = |name: &str| SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{name} out of range"));
    Ok(match ty {
        DataType::INT2 => Value::Int2(number.try_into().map_err(|_| range("smallint"))?),
        DataType::INT4 => Value::Int4(number.try_into().map_err(|_| range("integer"))?),
        _ => Value::Int8(number),
    })
}

/// The first of so many fresh row ids.
pub async fn fresh_row_ids(sequences: &SequenceCache, count: usize) -> Result<i64> {
    let first = sequences.numbers(Counter::Row, count as u64).await?;
    i64::try_from(first).map_err(|_| SqlError::internal("out of row ids"))
}

/// One page of rows, decoded, and what is left to read.
async fn read_page(txn: &mut Txn, layout: &IndexLayout, span: Span) -> Result<(Vec<Row>, Option<Span>)> {
    txn.read_for_good(true);
    let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await;
    txn.read_for_good(false);
    let page = page?;
    let mut rows = Vec::with_capacity(page.rows.len());
    for (key, value) in page.rows.iter() {
        let mut row = layout.empty_row();
        layout.decode(key, value, &mut row, None)?;
        rows.push(row);
    }
    Ok((rows, page.resume))
}

/// `(a, b)=(1, x)`: the key columns of an index and their values in a row.
pub fn key_text(table: &Table, index: &Index, row: &Row, format: &FormatOptions) -> String {
    let names = table.key_parts(index, str::to_owned);
    // Any id will do: where a value stands depends on the columns alone.
    let layout = IndexLayout::new(TableId(0), table, index);
    let shown = |part: &crate::encode::KeyColumn| match &row[part.slot] {
        Value::Null => "null".to_owned(),
        value => crate::types::to_text(value, part.ty, format),
    };
    let values: Vec<String> = layout.iter().flat_map(|layout| layout.columns()).map(shown).collect();
    format!("({})=({})", names.join(", "), values.join(", "))
}

pub fn duplicated(table: &Table, index: &Index, row: &Row, format: &FormatOptions) -> SqlError {
    not_unique(index).detail(format!("Key {} is duplicated.", key_text(table, index, row, format)))
}

pub fn not_unique(index: &Index) -> SqlError {
    let message = format!("could not create unique index \"{}\"", index.name);
    SqlError::new(SqlState::UNIQUE_VIOLATION, message).constraint(&index.name)
}
