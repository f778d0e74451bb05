//! `EXCLUDE` constraints: no two rows for which all operators are true.
//!
//! The index of one is an ordered one that begins with the parts that are compared by `=` (`Table::key_order`). After a statement has
//! written its rows, the entries that agree with one of them in these parts are read, and searched for a pair that conflicts. They are
//! read as they are now, and must be the same at the commit (`Txn::scan_latest`): so the later of two transactions learns of the other,
//! at every level of isolation. The leaders keep back entries that overlap with none of the rows, so writers of those disturb nobody.

use std::collections::BTreeSet;

use txn::ScanRequest;

use super::{row::keys_shown, write::values_at};
use crate::{
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    exec::{Context, Run, memory::Reservation},
    expr::{EvalContext, Expr, function},
    plan::{Target, table_of},
    pushdown::{Output, Program, decode_pushed},
    types::{Row, Value, row_bytes},
};

/// Keys that one filter is made of. For more, all entries with their prefix are read.
const FILTERED_KEYS_MAX: usize = 16;
const VIOLATION: SqlState = SqlState("23P01");

/// One constraint. Its keys are in the order of the layout's columns.
pub(super) struct Exclusion<'t> {
    target: &'t Target,
    index: usize,
    /// The number of parts that are compared by `=`.
    equal: usize,
    /// Operators of the other parts, each with its call over a row of the two values.
    tests: Vec<(&'t str, Expr)>,
}

impl<'t> Exclusion<'t> {
    /// `None`: the index at this position backs no such constraint.
    pub fn of(target: &'t Target, index: usize) -> Result<Option<Exclusion<'t>>> {
        let table = table_of(&target.relation);
        let Some(operators) = table.exclusion(&table.indexes[index]) else { return Ok(None) };
        let equal = operators.iter().filter(|operator| *operator == "=").count();
        let parts = table.key_order(&table.indexes[index]).into_iter().zip(target.layouts[index].columns());
        let tests = parts.skip(equal).map(|(at, part)| {
            let [left, right] = [0, 1].map(|slot| Expr::Column { slot, ty: part.ty });
            Ok((operators[at].as_str(), function::operator(&operators[at], Some(left), right)?))
        });
        Ok(Some(Exclusion { target, index, equal, tests: tests.collect::<Result<_>>()? }))
    }

    /// Fails if a row that has one of these keys conflicts with another row.
    pub async fn check(&self, written: &BTreeSet<Row>, run: &mut Run<'_>) -> Result<()> {
        let keys: Vec<&Row> = written.iter().collect();
        for group in keys.chunk_by(|a, b| a[..self.equal] == b[..self.equal]) {
            let entries = self.entries(&group[0][..self.equal], group, run)?;
            let Some(mut pair) = self.find_pair(entries, run).await? else { continue };
            if written.contains(&pair[1]) {
                pair.swap(0, 1);
            }
            return Err(self.error("conflicting key value violates", "existing key", pair, run.eval));
        }
        Ok(())
    }

    /// Returns true if a complete row, which is not stored yet, would conflict with one that is.
    pub async fn refuses(&self, row: &Row, run: &mut Run<'_>) -> Result<bool> {
        let slots: Vec<usize> = self.layout().columns().iter().map(|part| part.slot).collect();
        let (true, Some(key)) = (self.layout().has_entry(row)?, values_at(row, &slots)) else { return Ok(false) };
        let mut entries = self.entries(&key[..self.equal], &[&key], run)?;
        while let Some(other) = entries.next(self.layout(), run).await? {
            if self.passed_tests(&key, &other, run.eval)? == self.tests.len() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn layout(&self) -> &'t IndexLayout {
        &self.target.layouts[self.index]
    }

    /// The entries with a prefix; at least those that conflict with one of `keys`, or all where none is given.
    fn entries(&self, prefix: &[Value], keys: &[&Row], run: &Run<'_>) -> Result<Entries> {
        let parts = self.layout().columns().iter().enumerate().skip(self.equal).zip(&self.tests);
        // A key that conflicts with any overlaps with itself, so that its own entry passes. Other operators do not promise that.
        let overlapping = parts.filter(|(_, (operator, _))| *operator == "&&");
        let overlaps_with = |key: &&Row| {
            let tests = overlapping.clone().map(|((at, part), _)| {
                let column = Expr::Column { slot: part.slot, ty: part.ty };
                function::operator("&&", Some(column), Expr::constant(key[at].clone(), part.ty))
            });
            tests.collect::<Result<_>>().map(Expr::And)
        };
        let mut request = ScanRequest { span: self.layout().prefix_span(prefix)?, ..ScanRequest::default() };
        if (1..=FILTERED_KEYS_MAX).contains(&keys.len()) {
            let filter = Expr::Or(keys.iter().map(overlaps_with).collect::<Result<_>>()?);
            let program = Program::new(self.layout().with_computed_keys(), Some(filter), Output::Rows, run.eval);
            request.pushdown = program.is_pushable().then(|| program.encode()).transpose()?;
        }
        Ok(Entries { request: Some(request), page: txn::RowsLeft::default(), memory: run.reservation() })
    }

    /// Two keys that conflict, in the order of the index.
    async fn find_pair(&self, mut entries: Entries, run: &mut Run<'_>) -> Result<Option<[Row; 2]>> {
        // Ranges come by their lower bounds: one that does not reach the next one reaches no later one.
        let is_swept = self.tests.first().is_some_and(|(operator, _)| *operator == "&&")
            && self.layout().columns()[self.equal].ty.is_range();
        let (mut open, mut memory) = (Vec::<Row>::new(), run.reservation());
        while let Some(key) = entries.next(self.layout(), run).await? {
            let mut kept = Vec::new();
            for earlier in open.into_iter().filter(|earlier| earlier[..self.equal] == key[..self.equal]) {
                run.step().await?;
                match self.passed_tests(&earlier, &key, run.eval)? {
                    all if all == self.tests.len() => return Ok(Some([earlier, key])),
                    0 if is_swept => {}
                    _ => kept.push(earlier),
                }
            }
            kept.push(key);
            memory.resize(kept.iter().map(row_bytes).sum())?;
            open = kept;
        }
        Ok(None)
    }

    /// How many of the tests are true of two keys before one is not.
    fn passed_tests(&self, a: &Row, b: &Row, eval: &EvalContext) -> Result<usize> {
        for (passed, (_, test)) in self.tests.iter().enumerate() {
            let at = self.equal + passed;
            if !test.eval_filter(&[a[at].clone(), b[at].clone()], eval)? {
                return Ok(passed);
            }
        }
        Ok(self.tests.len())
    }

    fn error(&self, what: &str, other: &str, pair: [Row; 2], eval: &EvalContext) -> SqlError {
        let relation = &*self.target.relation;
        let name = &table_of(relation).indexes[self.index].name;
        let detail = match pair.map(|key| keys_shown(self.target, self.index, &key, eval)) {
            [Some(first), Some(second)] => format!("Key {first} conflicts with {other} {second}."),
            _ => format!("Key conflicts with {other}."),
        };
        SqlError::new(VIOLATION, format!("{what} exclusion constraint \"{name}\""))
            .detail(detail)
            .table(&relation.schema, &relation.name)
            .constraint(name)
    }
}

/// Fails if any two rows conflict under the constraint whose index, at this position, has just been filled.
pub async fn verify_exclusion(target: &Target, index: usize, context: &mut Context<'_>) -> Result<()> {
    let Some(exclusion) = Exclusion::of(target, index)? else { return Ok(()) };
    let mut state = None;
    let mut run = context.begun(&mut state);
    let pair = exclusion.find_pair(exclusion.entries(&[], &[], &run)?, &mut run).await?;
    pair.map_or(Ok(()), |pair| Err(exclusion.error("could not create", "key", pair, run.eval)))
}

/// A scan of an index, a page at a time.
struct Entries {
    /// Of the next page; `None`: there is none.
    request: Option<ScanRequest>,
    page: txn::RowsLeft,
    memory: Reservation,
}

impl Entries {
    /// The next key that has no NULL: those conflict with nothing.
    async fn next(&mut self, layout: &IndexLayout, run: &mut Run<'_>) -> Result<Option<Row>> {
        loop {
            run.step().await?;
            if let Some((key, _)) = self.page.next_borrowed() {
                let values = layout.decode_columns(key)?;
                if values.iter().any(Value::is_null) {
                    continue;
                }
                return Ok(Some(values));
            }
            let Some(request) = self.request.take() else { return Ok(None) };
            let page = run.txn.scan_latest(&request).await?;
            run.state.scanned += page.scanned;
            page.pushed.iter().try_for_each(|pushed| decode_pushed(pushed).map(drop))?;
            self.memory.resize(page.rows.data_bytes())?;
            self.request = page.resume.map(|span| ScanRequest { span, ..request });
            self.page = page.rows.into_iter();
        }
    }
}
