//! Changes of a view: each row goes to its triggers INSTEAD OF, and nothing is written here.

use super::{Outcome, assign::assign, trigger};
use crate::{
    catalog::routine::Event,
    error::Result,
    exec::{Run, Spool, mismatch},
    plan::Change,
    types::Row,
};

pub(super) async fn change(change: &Change, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let (target, plan) = (change.target(), change.source());
    let width = target.relation.columns().len();
    // The triggers write what the view reads.
    let (mut input, mut rows) = (run.build(plan), Spool::<Row>::new(run.reservation()));
    while let Some(row) = input.row(plan, run).await? {
        rows.push(row).await?;
    }
    let mut rows = rows.finish().await?;
    while let Some(mut row) = rows.next().await? {
        run.step().await?;
        let shown = row[..width].to_vec();
        let (event, old, new) = match change {
            Change::Insert(_) => (Event::Insert, None, Some(shown)),
            Change::Merge(_) => return Err(mismatch()),
            Change::Delete(_) => (Event::Delete, Some(shown), None),
            Change::Update(update) => {
                let new = assign(&shown, &update.assignments, &row, run).await?;
                (Event::Update, Some(shown), Some(new))
            }
        };
        if let Some(done) =
            trigger::before_row(target, event, old.as_ref(), new, &outcome.pending.assigned, run).await?
        {
            row.splice(..width, done);
            outcome.count(change.returning(), &row, run).await?;
        }
    }
    Ok(())
}
