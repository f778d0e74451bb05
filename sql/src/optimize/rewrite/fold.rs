//! Constant expressions become constants.

use crate::{
    expr::Expr,
    plan::{Tree, logical::Logical},
};

pub(super) fn apply(mut plan: Logical) -> Logical {
    plan.for_each_expr_mut(0, &mut |expr, _| {
        if !matches!(expr, Expr::Const { .. } | Expr::Variable(_) | Expr::Parameter { .. }) {
            let taken = std::mem::replace(expr, Expr::boolean(false));
            *expr = taken.fold();
        }
    });
    plan
}
