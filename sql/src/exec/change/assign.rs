//! What the SET clause makes of a row, on the general path and on the short one.

use crate::{
    error::{Result, SqlError},
    exec::Run,
    expr::Expr,
    types::{Row, Value},
};

/// The slots that are set, and their new values.
pub(super) type Assignments = [(usize, Expr)];

/// Works out the values of assignments.
pub(super) trait Evaluator: Send {
    type Failure;

    fn value_to_assign(
        &mut self,
        expr: &Expr,
        source: &[Value],
    ) -> impl Future<Output = std::result::Result<Value, Self::Failure>> + Send;
}

impl Evaluator for Run<'_> {
    type Failure = SqlError;

    async fn value_to_assign(&mut self, expr: &Expr, source: &[Value]) -> Result<Value> {
        self.value(expr, source).await
    }
}

/// Returns `old` with the assignments, which look at `source`.
pub(super) async fn assign<E: Evaluator>(
    old: &[Value],
    assignments: &Assignments,
    source: &[Value],
    evaluator: &mut E,
) -> std::result::Result<Row, E::Failure> {
    let mut new = old.to_vec();
    for (slot, expr) in assignments {
        new[*slot] = evaluator.value_to_assign(expr, source).await?;
    }
    Ok(new)
}
