//! Subqueries that could not be turned into joins: the subplan runs for each row. One that looks at nothing of the row runs
//! once.

use std::sync::Arc;

use async_trait::async_trait;
use txn::View;

use super::{
    Run, mismatch,
    operator::{Batch, Input, Operator},
    shortcut::{Members, Memo},
};
use crate::{
    encode::table_span,
    error::{Result, SqlError, SqlState},
    expr::aggregate,
    plan::{ApplyKind, Plan, Tree},
    types::{DataType, Row, Value},
};

/// Rows after which a shortcut is worth preparing.
const ROWS_BEFORE_SHORTCUT: u64 = 4;
/// Below a LIMIT, so many rows are handed on singly. Who has taken more will most likely take all.
const SINGLE_ROWS_MAX: u64 = 256;

pub(crate) struct Apply {
    input: Box<Input>,
    /// The rows of a subplan that is the same for every row; whether it is, once known.
    constant: Option<Arc<Batch>>,
    correlated: Option<bool>,
    /// LATERAL: the row that is being joined.
    joining: Option<Joining>,
    /// Rows that have been given their value.
    rows: u64,
    shortcut: Option<Shortcut>,
}

enum Shortcut {
    Members(Members),
    Memo(Memo),
}

struct Joining {
    row: Row,
    found: bool,
    subrows: Subrows,
    /// The rows at hand, and the next of them.
    block: Arc<Batch>,
    next: usize,
}

/// The rows of the subplan for one row, a block at a time.
enum Subrows {
    Constant(Option<Arc<Batch>>),
    Running(Box<Input>, Arc<[Value]>),
}

impl Subrows {
    fn constant(rows: &Arc<Batch>) -> Subrows {
        Subrows::Constant((!rows.rows.is_empty()).then(|| Arc::clone(rows)))
    }

    /// Some more of them; never an empty block.
    async fn next(&mut self, subplan: &Plan, run: &mut Run<'_>) -> Result<Option<Arc<Batch>>> {
        match self {
            Subrows::Constant(rows) => Ok(rows.take()),
            Subrows::Running(operator, row) => {
                let scope = Scope::enter(subplan, Arc::clone(row), run);
                let batch = operator.batch(subplan, run).await;
                scope.leave(run);
                Ok(batch?.map(Arc::new))
            }
        }
    }
}

/// What a subplan sees while it runs: its outer row, and the tables as they were when its statement began.
enum Scope {
    Plain,
    /// With the view that the transaction had before.
    Viewing(Option<View>),
}

impl Scope {
    fn enter(subplan: &Plan, row: Arc<[Value]>, run: &mut Run<'_>) -> Scope {
        run.eval.outer.insert(0, row);
        view_for(subplan, run).map_or(Scope::Plain, |view| Scope::Viewing(run.txn.read_through(Some(view))))
    }

    fn leave(self, run: &mut Run<'_>) {
        run.eval.outer.remove(0);
        if let Scope::Viewing(before) = self {
            run.txn.read_through(before);
        }
    }
}

/// Returns the statement's view, if its functions or triggers have written to a table of the subplan and the view can hide that.
fn view_for(subplan: &Plan, run: &Run<'_>) -> Option<View> {
    let routines = run.routines.as_deref()?;
    let view = routines.view()?;
    let read = |node: &Plan| match node {
        Plan::Scan(scan) => Some((scan.relation.id, scan.mark.is_some())),
        Plan::LookupJoin(join) => Some((join.relation.id, join.mark.is_some())),
        _ => None,
    };
    let is_changed = |node: &Plan| read(node).is_some_and(|(table, _)| routines.may_have_changed(table));
    // Rows to be changed or locked are read as they are now. The corrections of `earlier` count on seeing all writes too.
    let is_unfit =
        |node: &Plan| read(node).is_some_and(|(table, is_marked)| is_marked || !view.watch(table_span(table)));
    (run.state.earlier.is_empty() && subplan.any(&is_changed) && !subplan.any(&is_unfit)).then(|| view.clone())
}

/// Runs a plan that makes one row of its outer row. Without a plan the row stays as it is.
pub(super) async fn map_row(subplan: Option<&Plan>, row: Row, run: &mut Run<'_>) -> Result<Row> {
    let Some(subplan) = subplan else { return Ok(row) };
    first_row(subplan, row.into(), run).await?.ok_or_else(mismatch)
}

/// Runs a plan for one outer row, as far as its first row.
pub(super) async fn first_row(subplan: &Plan, row: Arc<[Value]>, run: &mut Run<'_>) -> Result<Option<Row>> {
    let rows = Subrows::Running(run.build(subplan), row).next(subplan, run).await?;
    Ok(rows.and_then(|batch| batch.rows.first().cloned()))
}

impl Apply {
    pub fn new(input: Box<Input>) -> Apply {
        Apply { input, constant: None, correlated: None, joining: None, rows: 0, shortcut: None }
    }

    /// As [`Run::ends_batch`]. Below a LIMIT, a subquery is not run for a row that may never be asked for.
    fn ends_batch(&self, calls: u64, run: &Run<'_>) -> bool {
        run.ends_batch(calls) || run.state.is_limited && self.correlated == Some(true) && self.rows <= SINGLE_ROWS_MAX
    }

    /// Returns the subquery's value for a row.
    async fn evaluate(&mut self, row: &Row, subplan: &Plan, kind: &ApplyKind, run: &mut Run<'_>) -> Result<Value> {
        if let ApplyKind::Guarded { guard, .. } = kind
            && !run.holds(guard, row).await?
        {
            return Ok(Value::Null);
        }
        let kind = kind.unguarded();
        if self.rows == ROWS_BEFORE_SHORTCUT {
            self.shortcut = match (kind, &self.constant) {
                (ApplyKind::Quantified { comparison, all: false }, Some(constant)) => {
                    Members::new(comparison, row.len(), &constant.rows, run).await?.map(Shortcut::Members)
                }
                (ApplyKind::Quantified { .. }, _) | (_, Some(_)) => None,
                (_, None) => (!subplan.is_volatile()).then(|| Shortcut::Memo(Memo::new(subplan, run.reservation()))),
            };
        }
        self.rows += 1;
        let key = match &self.shortcut {
            Some(Shortcut::Members(members)) => return members.contains(row, run),
            Some(Shortcut::Memo(memo)) => {
                let key = memo.key(row);
                if let Some(known) = key.as_ref().and_then(|key| memo.get(key)) {
                    return Ok(known);
                }
                key
            }
            None => None,
        };
        let subrows = self.subrows(row, subplan, kind, run).await?;
        let value = value(kind, row, subrows, subplan, run).await?;
        if let (Some(Shortcut::Memo(memo)), Some(key)) = (&mut self.shortcut, key) {
            memo.insert(key, &value);
        }
        Ok(value)
    }

    async fn subrows(&mut self, row: &Row, subplan: &Plan, kind: &ApplyKind, run: &mut Run<'_>) -> Result<Subrows> {
        if let Some(rows) = &self.constant {
            return Ok(Subrows::constant(rows));
        }
        // An expression that looks at nothing outside is evaluated once, as in PostgreSQL also when it is volatile or locks.
        let joins = matches!(kind, ApplyKind::Join { .. });
        let correlated =
            *self.correlated.get_or_insert_with(|| subplan.refers_to_outer(1) || (joins && subplan.is_volatile()));
        let row: Arc<[Value]> = Arc::from(row.as_slice());
        let mut operator = run.build(subplan);
        if correlated {
            return Ok(Subrows::Running(operator, row));
        }
        let scope = Scope::enter(subplan, row, run);
        let rows = match kind {
            // One of them is enough.
            ApplyKind::Exists => operator.batch(subplan, run).await,
            _ => operator.all(subplan, run).await.map(Some),
        };
        scope.leave(run);
        let rows = rows?.unwrap_or_else(|| Batch { rows: Vec::new(), memory: run.reservation() });
        Ok(Subrows::constant(self.constant.insert(Arc::new(rows))))
    }

    /// LATERAL: each row with the rows that its subplan gives.
    async fn join(
        &mut self,
        (input, subplan): (&Plan, &Plan),
        kind: &ApplyKind,
        run: &mut Run<'_>,
    ) -> Result<Option<Batch>> {
        let ApplyKind::Join { left, on } = kind else { return Err(mismatch()) };
        let (mut output, calls) = (run.output(), run.state.calls);
        loop {
            let Some(joining) = &mut self.joining else {
                // As in `Project`, a function of a user is not called ahead of the rows that are asked for.
                if !self.input.may_fill(&output) || self.ends_batch(calls, run) && !output.is_empty() {
                    return Ok(output.finish());
                }
                let Some(row) = self.input.row(input, run).await? else { return Ok(output.finish()) };
                let subrows = self.subrows(&row, subplan, kind, run).await?;
                self.rows += 1;
                let block = Arc::new(Batch { rows: Vec::new(), memory: run.reservation() });
                self.joining = Some(Joining { row, found: false, subrows, block, next: 0 });
                continue;
            };
            while let Some(other) = joining.block.rows.get(joining.next) {
                if output.is_full() {
                    return Ok(output.finish());
                }
                run.step().await?;
                joining.next += 1;
                let pair = [&joining.row[..], &other[..]].concat();
                let fits = match on {
                    Some(on) => run.holds(on, &pair).await?,
                    None => true,
                };
                if fits {
                    joining.found = true;
                    output.push(pair)?;
                }
            }
            if run.ends_batch(calls) && !output.is_empty() {
                return Ok(output.finish());
            }
            match joining.subrows.next(subplan, run).await? {
                Some(block) => (joining.block, joining.next) = (block, 0),
                None => {
                    if *left && !joining.found {
                        let mut row = std::mem::take(&mut joining.row);
                        row.resize(row.len() + subplan.width(), Value::Null);
                        output.push(row)?;
                    }
                    self.joining = None;
                }
            }
        }
    }
}

#[async_trait]
impl Operator for Apply {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Apply { input, subplan, kind } = plan else { return Err(mismatch()) };
        if let ApplyKind::Join { .. } = kind {
            return self.join((input, subplan), kind, run).await;
        }
        let (mut output, calls) = (run.output(), run.state.calls);
        while self.input.may_fill(&output)
            && (!self.ends_batch(calls, run) || output.is_empty())
            && let Some(mut row) = self.input.row(input, run).await?
        {
            let value = self.evaluate(&row, subplan, kind, run).await?;
            row.push(value);
            output.push(row)?;
        }
        Ok(output.finish())
    }
}

/// What a subquery is worth as an expression. Asks for no more rows than it takes to tell.
async fn value(kind: &ApplyKind, row: &Row, mut subrows: Subrows, subplan: &Plan, run: &mut Run<'_>) -> Result<Value> {
    match kind {
        ApplyKind::Scalar { .. } => {
            let Some(block) = subrows.next(subplan, run).await? else { return Ok(Value::Null) };
            if block.rows.len() > 1 || subrows.next(subplan, run).await?.is_some() {
                let message = "more than one row returned by a subquery used as an expression";
                return Err(SqlError::new(SqlState::CARDINALITY_VIOLATION, message));
            }
            Ok(block.rows[0].first().cloned().unwrap_or_default())
        }
        ApplyKind::Exists => Ok(Value::Bool(subrows.next(subplan, run).await?.is_some())),
        ApplyKind::Array { element } => array(*element, subrows, subplan, run).await,
        ApplyKind::Quantified { comparison, all } => {
            // Three-valued: ANY is true if one is, else unknown if one is; ALL the other way round.
            let mut unknown = false;
            let mut pair = row.clone();
            while let Some(block) = subrows.next(subplan, run).await? {
                for other in &block.rows {
                    run.step().await?;
                    pair.truncate(row.len());
                    pair.extend_from_slice(other);
                    match run.value(comparison, &pair).await? {
                        Value::Bool(truth) if truth != *all => return Ok(Value::Bool(truth)),
                        Value::Bool(_) => {}
                        _ => unknown = true,
                    }
                }
            }
            Ok(if unknown { Value::Null } else { Value::Bool(*all) })
        }
        ApplyKind::Join { .. } | ApplyKind::Guarded { .. } => Err(mismatch()),
    }
}

async fn array(element: DataType, mut subrows: Subrows, subplan: &Plan, run: &mut Run<'_>) -> Result<Value> {
    let mut values = Vec::new();
    let mut memory = run.reservation();
    while let Some(block) = subrows.next(subplan, run).await? {
        for row in &block.rows {
            run.step().await?;
            let value = row.first().cloned().unwrap_or_default();
            memory.add_bytes(value.size_bytes())?;
            values.push(value);
        }
    }
    Ok(Value::array(aggregate::accumulated(element, values)?))
}
