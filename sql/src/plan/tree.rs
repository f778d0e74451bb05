//! What can be asked of logical and physical plans alike.

use crate::{error::Result, expr::Expr, interrupt};

/// What a node does besides yielding rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It calls `nextval` or its kin.
    Draws,
    /// It writes or locks rows.
    Acts,
}

/// A tree of operators. Its default is one row without columns.
pub trait Tree: Default {
    /// Visits the inputs of this node. The flag tells whether the input is a subquery, which sees a row of this node.
    fn for_each_child(&self, visit: &mut dyn FnMut(&Self, bool));

    fn for_each_child_mut(&mut self, visit: &mut dyn FnMut(&mut Self, bool));

    /// Visits the expressions of this node itself.
    fn for_each_own_expr(&self, visit: &mut dyn FnMut(&Expr));

    fn for_each_own_expr_mut(&mut self, visit: &mut dyn FnMut(&mut Expr));

    fn effect(&self) -> Option<Effect>;

    /// Returns true if this node or one below it passes the test.
    fn any(&self, test: &dyn Fn(&Self) -> bool) -> bool {
        let mut found = test(self);
        self.for_each_child(&mut |child, _| found = found || child.any(test));
        found
    }

    /// Returns true if an expression of this node or of one below it passes the test.
    fn any_expr(&self, test: impl Fn(&Expr) -> bool) -> bool {
        self.any(&|node| {
            let mut found = false;
            node.for_each_own_expr(&mut |expr| found = found || test(expr));
            found
        })
    }

    /// Visits every expression of the tree, with `levels` plus the number of subqueries around it: an `Expr::Outer` whose depth is
    /// greater by n looks n levels above the root.
    fn for_each_expr(&self, levels: usize, visit: &mut dyn FnMut(&Expr, usize)) {
        self.for_each_own_expr(&mut |expr| visit(expr, levels));
        self.for_each_child(&mut |child, inner| child.for_each_expr(levels + usize::from(inner), visit));
    }

    fn for_each_expr_mut(&mut self, levels: usize, visit: &mut dyn FnMut(&mut Expr, usize)) {
        self.for_each_own_expr_mut(&mut |expr| visit(expr, levels));
        self.for_each_child_mut(&mut |child, inner| child.for_each_expr_mut(levels + usize::from(inner), visit));
    }

    /// Replaces each input of this node by what `rewrite` makes of it.
    fn rewrite_children(&mut self, rewrite: &mut dyn FnMut(Self) -> Result<Self>) -> Result<()> {
        let mut outcome = Ok(());
        self.for_each_child_mut(&mut |child, _| {
            if outcome.is_ok() {
                outcome = rewrite(std::mem::take(child)).map(|new| *child = new);
            }
        });
        outcome
    }

    /// Rewrites all nodes from the leaves up. Fails if the statement is cancelled meanwhile.
    fn bottom_up(mut self, rewrite: &mut dyn FnMut(Self) -> Result<Self>) -> Result<Self> {
        interrupt::check()?;
        self.rewrite_children(&mut |child| child.bottom_up(rewrite))?;
        rewrite(self)
    }

    /// Returns the height of the tree.
    fn levels(&self) -> usize {
        let mut below = 0;
        self.for_each_child(&mut |child, _| below = below.max(child.levels()));
        below + 1
    }

    /// Whether it gives other rows each time it runs, or changes something.
    fn is_volatile(&self) -> bool {
        self.any(&|node| node.effect().is_some()) || self.any_expr(Expr::is_volatile)
    }

    /// As [`Tree::is_volatile`], with functions of users by what they declare.
    fn has_effects(&self) -> bool {
        self.any(&|node| node.effect().is_some()) || self.any_expr(Expr::is_declared_volatile)
    }

    /// Whether it writes or locks rows.
    fn acts(&self) -> bool {
        self.any(&|node| node.effect() == Some(Effect::Acts))
    }

    /// Whether any node calls a function of a user.
    fn calls_routine(&self) -> bool {
        self.any_expr(Expr::calls_routine)
    }

    /// Whether any node calls a VOLATILE one.
    fn calls_volatile_routine(&self) -> bool {
        self.any_expr(Expr::calls_volatile_routine)
    }
}
