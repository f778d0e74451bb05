//! An aggregate over a frame whose start moves, at constant cost for each row: the "two stacks" of sliding-window aggregation (Hirzel,
//! Schneider and Tangwongsan, 2017). It needs no inverse, so it serves `min` and `max` too.
//!
//! ```text
//! start                  middle                 end
//!   | for each row, the state from it to middle | one state |
//! ```

use std::ops::Range;

use super::{Reservation, Run, partition::Partition};
use crate::{error::Result, expr::aggregate::State, plan::AggregateCall, types::Value};

pub(super) struct Sliding {
    empty: State,
    /// The positions that `front` was made for, and for each the state from there to the last.
    covered: Range<usize>,
    front: Vec<State>,
    /// The state of the rows behind those, up to `end`.
    back: State,
    end: usize,
    memory: Reservation,
}

impl Sliding {
    /// `empty` is the state of no rows; [`State::merges_exactly`] must hold.
    pub fn new(empty: State, memory: Reservation) -> Sliding {
        Sliding { back: empty.clone(), empty, covered: 0..0, front: Vec::new(), end: 0, memory }
    }

    /// The value over the rows at these positions.
    pub async fn value(
        &mut self,
        aggregate: &AggregateCall,
        frame: Range<usize>,
        partition: &mut Partition,
        run: &mut Run<'_>,
    ) -> Result<Value> {
        if frame.is_empty() {
            return self.empty.clone().finish();
        }
        if !self.covered.contains(&frame.start) || frame.end < self.end {
            self.cover(aggregate, frame.clone(), partition, run).await?;
        }
        while self.end < frame.end {
            run.step().await?;
            aggregate.update(&mut self.back, partition.row(self.end).await?, run.eval)?;
            self.end += 1;
        }
        let mut state = self.front[frame.start - self.covered.start].clone();
        state.merge(self.back.clone())?;
        state.finish()
    }

    /// Makes `front` anew. The rows are read forward, as they may lie in a file.
    async fn cover(
        &mut self,
        aggregate: &AggregateCall,
        frame: Range<usize>,
        partition: &mut Partition,
        run: &mut Run<'_>,
    ) -> Result<()> {
        self.memory.resize(frame.len() * size_of::<State>())?;
        self.front.clear();
        for position in frame.clone() {
            run.step().await?;
            let mut state = self.empty.clone();
            aggregate.update(&mut state, partition.row(position).await?, run.eval)?;
            self.front.push(state);
        }
        for at in (1..self.front.len()).rev() {
            run.step().await?;
            let rest = self.front[at].clone();
            self.front[at - 1].merge(rest)?;
        }
        (self.back, self.end, self.covered) = (self.empty.clone(), frame.end, frame);
        Ok(())
    }
}
