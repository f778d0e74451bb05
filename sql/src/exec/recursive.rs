//! The recursion of a common table expression. While a round runs, the rows of the round before stand under the expression's id
//! (see `cte`). Rows leave as they come, so a recursion goes only as far as it is read.

use async_trait::async_trait;

use super::{
    Run,
    cte::{Rows, Store},
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    seen::Seen,
};
use crate::{error::Result, plan::Plan};

pub(crate) struct Recursive {
    /// The round that runs; `None` after the last one.
    round: Option<Box<Input>>,
    /// The rows of the round before; `None` in the first one.
    working: Option<Rows>,
    /// The rows of this round so far.
    found: Store,
    /// Without ALL: the rows of all rounds.
    seen: Seen,
}

impl Recursive {
    pub fn new(initial: Box<Input>, memory: Reservation) -> Recursive {
        Recursive { round: Some(initial), working: None, found: Store::new(memory.another()), seen: Seen::new(memory) }
    }
}

#[async_trait]
impl Operator for Recursive {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Recursive { id, initial, step, distinct, .. } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while output.is_empty()
            && let Some(round) = &mut self.round
        {
            let batch = match &self.working {
                None => round.batch(initial, run).await?,
                Some(working) => {
                    // A reader of the whole expression must not find the rows of a round there, nor a recursion within this one.
                    let outer = run.state.ctes.insert(*id, working.clone());
                    let batch = round.batch(step, run).await;
                    match outer {
                        Some(outer) => run.state.ctes.insert(*id, outer),
                        None => run.state.ctes.remove(id),
                    };
                    batch?
                }
            };
            let Some(Batch { rows, memory }) = batch else {
                self.round = (self.found.count() > 0).then(|| run.build(step));
                self.working = Some(std::mem::replace(&mut self.found, Store::new(run.reservation())).into());
                continue;
            };
            drop(memory);
            for row in rows {
                run.step().await?;
                if !distinct || self.seen.is_new(&row)? {
                    self.found.push(row.clone()).await?;
                    output.push(row)?;
                }
            }
        }
        Ok(output.finish())
    }
}
