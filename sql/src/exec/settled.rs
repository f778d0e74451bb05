//! A scan whose keys call functions of users. The calls are made when it begins, and it goes on with their values.

use async_trait::async_trait;

use super::{
    Run,
    operator::{Batch, Input, Operator},
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Plan, Tree},
};

/// The scan with constants for keys, since the first call.
#[derive(Default)]
pub(super) struct SettledScan(Option<(Plan, Box<Input>)>);

#[async_trait]
impl Operator for SettledScan {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let (settled, input) = match &mut self.0 {
            Some(running) => running,
            None => {
                let settled = settle(plan.clone(), run).await?;
                let input = run.build_unmeasured(&settled);
                self.0.insert((settled, input))
            }
        };
        input.batch(settled, run).await
    }
}

async fn settle(mut scan: Plan, run: &mut Run<'_>) -> Result<Plan> {
    let (mut calls, mut values) = (Vec::new(), Vec::new());
    scan.for_each_own_expr_mut(&mut |expr| calls.extend(expr.calls_routine().then(|| expr.clone())));
    for call in calls.iter().rev() {
        values.push(run.value(call, &[]).await?);
    }
    scan.for_each_own_expr_mut(&mut |expr| {
        if expr.calls_routine() {
            *expr = Expr::constant(values.pop().unwrap_or_default(), expr.ty());
        }
    });
    Ok(scan)
}
