//! One pass over the rows of a table, page by page: fills new indexes and verifies new constraints. Schema changes do it within their
//! transaction, jobs a part at a time.

use base::{Runtime, Span};
use txn::{ScanPage, ScanRequest, Txn};

use super::{backfill::duplicated, constraint::violated, table_of};
use crate::{
    catalog::{Index, Table},
    encode::IndexLayout,
    error::{Result, SqlError},
    exec::{
        bulk::{LoadError, Loader},
        pace::Pace,
        routine::{Routines, Through},
        verify_references,
    },
    expr::{EvalContext, Expr},
    plan::{OutgoingKey, Target},
    pushdown::{Output, Program, decode_pushed},
    types::{Row, Value},
};

pub(super) struct Pass<'p> {
    pub target: &'p Target,
    pub eval: &'p EvalContext,
    /// Acts for the table's owner while the pass exists.
    routines: &'p mut dyn Routines,
    table: &'p Table,
    indexes: Vec<&'p Index>,
    /// Of `indexes`.
    pub layouts: Vec<IndexLayout>,
    checks: Vec<&'p (String, Expr)>,
    references: Vec<&'p OutgoingKey>,
    /// What `indexes` need of [`Target::computed`], by position.
    computed: Vec<Option<&'p Expr>>,
    /// Slots that any of them looks at.
    needed: Vec<bool>,
    /// The rows that are still to be read; `None` at the end.
    pub rest: Option<Span>,
}

impl<'p> Pass<'p> {
    /// Prepares a pass for the indexes, checks and foreign keys of `target` that have these OIDs.
    pub fn new(
        target: &'p Target,
        oids: &[u32],
        eval: &'p EvalContext,
        routines: &'p mut dyn Routines,
    ) -> Result<Pass<'p>> {
        let (table, source) = (table_of(&target.relation)?, &target.layouts[0]);
        let indexes = table.indexes.iter().zip(target.layouts.iter().cloned());
        let (indexes, layouts): (_, Vec<_>) = indexes.filter(|(index, _)| oids.contains(&index.oid)).unzip();
        let is_meant = |name: &str| table.constraint_oid(name).is_some_and(|oid| oids.contains(&oid));
        let checks: Vec<_> = target.checks.iter().filter(|(name, _)| is_meant(name)).collect();
        let references: Vec<_> = target.outgoing.iter().filter(|key| oids.contains(&key.key.oid)).collect();
        let computed = table.computed().into_iter().zip(&*target.computed);
        let computed: Vec<_> = computed.map(|(part, expr)| oids.contains(&part.index).then_some(expr)).collect();
        let expressions = checks.iter().map(|(_, check)| check).chain(computed.iter().flatten().copied());
        let mut slots: Vec<usize> = expressions.flat_map(Expr::columns).collect();
        slots.extend(references.iter().flat_map(|key| &key.slots));
        slots.extend(layouts.iter().flat_map(IndexLayout::inverted_parts).map(|part| part.slot));
        let is_needed = |slot| slots.contains(&slot) || layouts.iter().any(|layout| layout.provides(slot));
        let needed = (0..source.width()).map(is_needed).collect();
        routines.act_for(Some(&target.relation.owner));
        Ok(Pass {
            target,
            eval,
            routines,
            table,
            indexes,
            layouts,
            checks,
            references,
            computed,
            needed,
            rest: Some(source.span()),
        })
    }

    /// Does all of it within a transaction, which then depends on every row.
    pub async fn run_to_end(&mut self, txn: &mut Txn, runtime: &dyn Runtime) -> Result<()> {
        let mut loader = Loader::unseen(txn, &self.layouts).await?;
        while self.rest.is_some() {
            txn.read_for_good(true);
            let read = self.page(txn, 0, runtime, &mut |row| loader.insert(row)).await;
            txn.read_for_good(false);
            read?;
            loader.make_room(txn).await.map_err(|error| self.worded(error))?;
        }
        loader.finish(txn).await.map_err(|error| self.worded(error))
    }

    /// Reads and verifies the next rows, at most `limit_rows` unless that is 0, and hands each on. Returns how many they were.
    pub async fn page(
        &mut self,
        reader: &mut Txn,
        limit_rows: u64,
        runtime: &dyn Runtime,
        take: &mut (dyn FnMut(&Row) -> Result<()> + Send),
    ) -> Result<u64> {
        const ROWS_AT_ONCE: usize = 2000;
        let (Some(span), source) = (self.rest.take(), &self.target.layouts[0]) else { return Ok(0) };
        let slots = (0..source.width()).filter(|slot| self.needed[*slot]).collect();
        let page = read_columns(reader, source, (span, limit_rows), slots, self.eval).await?;
        let (mut row, mut pace) = (source.empty_row(), Pace::default());
        let mut entries = page.rows.iter();
        while entries.len() > 0 {
            let mut referring = Vec::new();
            for (key, value) in entries.by_ref().take(ROWS_AT_ONCE) {
                pace.step(runtime).await;
                source.decode(key, value, &mut row, Some(&self.needed))?;
                if !self.computed.is_empty() {
                    self.complete(&mut row, reader).await?;
                }
                for (name, check) in &self.checks {
                    let mut calls = Through::new(Some(self.routines), reader);
                    if let Value::Bool(false) = calls.value(check, &row, self.eval).await? {
                        return Err(violated(&self.target.relation, name, &row));
                    }
                }
                referring.extend((!self.references.is_empty()).then(|| row.clone()));
                take(&row)?;
            }
            for key in &self.references {
                verify_references(&self.target.relation, key, &referring, reader, self.eval).await?;
            }
        }
        self.rest = page.resume;
        Ok(page.rows.len() as u64)
    }

    /// Puts behind a storage row what the indexes of the pass need besides.
    pub async fn complete(&mut self, row: &mut Row, reader: &mut Txn) -> Result<()> {
        let mut calls = Through::new(Some(self.routines), reader);
        row.truncate(self.target.layouts[0].width());
        for expr in &self.computed {
            let value = match expr {
                Some(expr) => calls.value(expr, row, self.eval).await?,
                None => Value::Null,
            };
            row.push(value);
        }
        Ok(())
    }

    /// Returns true if each index has as many entries as the rows call for.
    pub async fn has_all_entries(&mut self, reader: &mut Txn, runtime: &dyn Runtime) -> Result<bool> {
        let layouts = self.layouts.clone();
        let mut missing = vec![0; layouts.len()];
        let mut count = |row: &Row| {
            layouts
                .iter()
                .zip(&mut missing)
                .try_for_each(|(layout, count)| layout.entry_keys(row).map(|keys| *count += keys.len() as i64))
        };
        while self.rest.is_some() {
            self.page(reader, 0, runtime, &mut count).await?;
        }
        for (layout, count) in layouts.iter().zip(&mut missing) {
            let mut rest = Some(layout.span());
            while let Some(span) = rest {
                let page = read_columns(reader, layout, (span, 0), Vec::new(), self.eval).await?;
                *count -= page.rows.len() as i64;
                rest = page.resume;
            }
        }
        Ok(missing.iter().all(|count| *count == 0))
    }

    /// Returns the error for the client.
    pub fn worded(&self, error: LoadError) -> SqlError {
        error.worded(|position, row| {
            // Rows with the same primary key meet in the indexes that end in it as well.
            let index = self.table.coming_key_for(self.indexes[position]).unwrap_or(self.indexes[position]);
            duplicated(self.table, index, row, self.eval.format())
        })
    }
}

impl Drop for Pass<'_> {
    fn drop(&mut self) {
        self.routines.act_for(None);
    }
}

/// Reads a page of entries that have only the columns of these slots in their values.
async fn read_columns(
    reader: &mut Txn,
    layout: &IndexLayout,
    (span, limit_rows): (Span, u64),
    slots: Vec<usize>,
    eval: &EvalContext,
) -> Result<ScanPage> {
    let pushdown = Some(Program::new(layout.clone(), None, Output::Columns(slots), eval).encode()?);
    let page = reader.scan_divided(&ScanRequest { span, limit_rows, pushdown, reverse: false }).await?;
    page.pushed.iter().try_for_each(|pushed| decode_pushed(pushed).map(drop))?;
    Ok(page)
}
