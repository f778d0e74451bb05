//! Walks over syntax trees. `sqlparser` generates its whole traversal anew for each type of visitor: ten of them were two fifths of this
//! crate's functions. Here there are two, one that reads and one that changes, and they call on through `dyn`.

use std::ops::ControlFlow;

use sqlparser::ast::{self, Expr, ObjectName, Query, Select, TableFactor};

macro_rules! walker {
    ($walker:ident, $walk:ident, $tree:ident, $visitor:ident, [$($mut:tt)?], $($hook:ident: $node:ty),+) => {
        /// The hooks of `sqlparser`'s visitors that are in use.
        pub(crate) trait $walker {
            $(fn $hook(&mut self, _: $node) -> ControlFlow<()> {
                ControlFlow::Continue(())
            })+
        }

        impl ast::$visitor for &mut dyn $walker {
            type Break = ();

            $(fn $hook(&mut self, node: $node) -> ControlFlow<()> {
                (**self).$hook(node)
            })+
        }

        pub(crate) fn $walk(tree: &$($mut)? impl ast::$tree, mut walker: &mut dyn $walker) -> ControlFlow<()> {
            tree.visit(&mut walker)
        }
    };
}

walker!(Walker, walk, Visit, Visitor, [],
    pre_visit_expr: &Expr, pre_visit_relation: &ObjectName, pre_visit_select: &Select);
walker!(WalkerMut, walk_mut, VisitMut, VisitorMut, [mut],
    pre_visit_expr: &mut Expr, post_visit_expr: &mut Expr, pre_visit_query: &mut Query, post_visit_query: &mut Query,
    post_visit_relation: &mut ObjectName, pre_visit_table_factor: &mut TableFactor, post_visit_table_factor: &mut TableFactor,
    pre_visit_statement: &mut ast::Statement);

macro_rules! each {
    ($(#[$doc:meta])* $name:ident($tree:ty, $node:ty): $walk:ident, $walker:ident::$hook:ident) => {
        $(#[$doc])*
        pub(crate) fn $name<B>(tree: $tree, visit: impl FnMut($node) -> ControlFlow<B>) -> ControlFlow<B> {
            struct Each<F, B>(F, ControlFlow<B>);

            impl<F: FnMut($node) -> ControlFlow<B>, B> $walker for Each<F, B> {
                fn $hook(&mut self, node: $node) -> ControlFlow<()> {
                    (self.0)(node).map_break(|found| self.1 = ControlFlow::Break(found))
                }
            }

            let mut each = Each(visit, ControlFlow::Continue(()));
            let _ = $walk(tree, &mut each);
            each.1
        }
    };
}

each! {
    /// Visits each expression before its parts.
    expressions(&impl ast::Visit, &Expr): walk, Walker::pre_visit_expr
}
each! {
    /// Visits each expression after its parts.
    expressions_mut(&mut impl ast::VisitMut, &mut Expr): walk_mut, WalkerMut::post_visit_expr
}
each! { relations(&impl ast::Visit, &ObjectName): walk, Walker::pre_visit_relation }
each! { relations_mut(&mut impl ast::VisitMut, &mut ObjectName): walk_mut, WalkerMut::post_visit_relation }
