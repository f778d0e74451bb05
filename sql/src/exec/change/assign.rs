//! What the SET clause makes of a row, on the general path and on the short one.

use crate::{
    error::{Result, SqlError},
    exec::Run,
    expr::{EvalContext, Expr, function::Volatility},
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

/// For an UPDATE that has found no row: fails if a constant or a parameter does not fit its column. PostgreSQL converts these when it
/// plans, whether rows come or not.
pub(super) fn check_given_values(assignments: &Assignments, eval: &EvalContext) -> Result<()> {
    let mut is_computed =
        |part: &Expr| !matches!(part, Expr::Cast { .. } | Expr::Const { .. } | Expr::Parameter { .. });
    for (_, expr) in assignments {
        if matches!(expr, Expr::Cast { .. })
            && !expr.any(&mut is_computed)
            && expr.volatility() == Volatility::Immutable
        {
            expr.eval(&[], eval)?;
        }
    }
    Ok(())
}
