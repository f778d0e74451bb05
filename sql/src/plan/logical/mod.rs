//! Logical plans: which rows a statement asks for, and nothing of how they are got. There are no indexes here, no methods of joins, and
//! no places in rows. See docs/decisions/2026-12-31-logical-plans.md.
//!
//! Each column has an id, and expressions refer to it by [`Expr::Variable`]. Hence:
//!
//! - An expression means the same wherever its variables are in sight. A rule moves it, or exchanges two inputs, and changes nothing else.
//! - A subquery refers to the row around it as to any other: a variable that no input of a node yields is a constant to that node.
//! - A node may yield more columns than it did, and in another order. Whoever takes columns by position has a [`Query`], which lists them.
//!
//! [`naming`] makes such a plan of the binder's tree, and [`placing`] makes a physical one of it.

pub(crate) mod naming;
pub(crate) mod placing;
mod visit;

use std::sync::Arc;

use super::{
    AggregateCall, ApplyKind, JoinKind, Layouts, Mark, RowLock, SequenceCall, SetFunction, SetOp, SortKey, Tree,
    WindowCall,
};
use crate::{
    catalog::{Relation, TableStatistics},
    expr::{Expr, Ids, Variable, VariableId, predicates::combine},
};

/// A node of a logical plan. Each means what the [`Plan`](super::Plan) of its name does.
#[derive(Clone, Debug)]
pub(crate) enum Logical {
    Values {
        rows: Vec<Vec<Expr>>,
        columns: Vec<Variable>,
    },
    Table(Box<Table>),
    System {
        relation: Arc<Relation>,
        columns: Vec<Variable>,
    },
    Filter {
        input: Box<Logical>,
        predicate: Expr,
    },
    /// A column of the input that is merely passed on keeps its id.
    Project {
        input: Box<Logical>,
        outputs: Vec<Output>,
    },
    Limit {
        input: Box<Logical>,
        limit: Option<Expr>,
        offset: Option<Expr>,
        ties: Vec<SortKey>,
    },
    Join(Box<Join>),
    Apply(Box<Apply>),
    Aggregate {
        input: Box<Logical>,
        groups: Vec<Output>,
        aggregates: Vec<(VariableId, AggregateCall)>,
    },
    Distinct(Box<Query>),
    DistinctOn {
        input: Box<Logical>,
        on: Vec<Expr>,
        /// The input is sorted, and the first row of each set of equal values is meant.
        is_sorted: bool,
    },
    Sort {
        input: Box<Logical>,
        keys: Vec<SortKey>,
    },
    SetOperation {
        op: SetOp,
        all: bool,
        sides: Box<[Query; 2]>,
        columns: Vec<Variable>,
    },
    ProjectSet {
        input: Box<Logical>,
        functions: Vec<SetFunction>,
        ordinality: bool,
        added: Vec<Variable>,
    },
    Window {
        input: Box<Logical>,
        calls: Vec<(VariableId, WindowCall)>,
    },
    Sequence {
        input: Box<Logical>,
        calls: Vec<SequenceCall>,
        added: Vec<Variable>,
    },
    Lock {
        input: Box<Logical>,
        rows: Vec<RowLock<VariableId>>,
    },
    Cte {
        id: u32,
        name: String,
        definition: Box<Query>,
        /// Nothing that the statement does can change the rows of the definition, so it need not be evaluated first.
        is_lazy: bool,
        input: Box<Logical>,
    },
    CteScan {
        id: u32,
        name: String,
        columns: Vec<Variable>,
    },
    Recursive {
        id: u32,
        name: String,
        /// The initial rows, and the step.
        sides: Box<[Query; 2]>,
        distinct: bool,
        columns: Vec<Variable>,
    },
    Change(Box<Change>),
}

/// A column, and what it is computed by.
pub(crate) type Output = (VariableId, Expr);

/// A plan, and those of its columns that are taken from it, in their order.
#[derive(Clone, Debug)]
pub(crate) struct Query {
    pub plan: Logical,
    pub columns: Vec<Variable>,
}

/// The rows of a table that pass a filter.
#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub relation: Arc<Relation>,
    pub layouts: Layouts,
    pub alias: Option<String>,
    /// See [`Scan::computed`](super::Scan::computed).
    pub computed: Arc<[Expr]>,
    pub statistics: Option<Arc<TableStatistics>>,
    pub mark: Option<Mark>,
    /// One for each column of the table. The filter may read all of them.
    pub columns: Vec<Variable>,
    /// Positions of those that are yielded.
    pub yielded: Vec<usize>,
    /// The encoded key of the row, if that is yielded too.
    pub key: Option<Variable>,
    pub filter: Option<Expr>,
}

#[derive(Clone, Debug)]
pub(crate) struct Join {
    pub kind: JoinKind,
    pub left: Logical,
    pub right: Logical,
    pub on: Option<Expr>,
    /// Pairs that must be equal too. Each is computed from its own side, before `on` is asked.
    pub keys: Vec<(Expr, Expr)>,
}

/// A subquery for each row of the input, whose columns it may read.
#[derive(Clone, Debug)]
pub(crate) struct Apply {
    pub input: Logical,
    pub subquery: Query,
    pub kind: ApplyKind,
    /// The column that is added. `None` for a lateral join, which adds those of the subquery.
    pub value: Option<Variable>,
}

/// An INSERT, UPDATE, DELETE or MERGE. Only its queries are logical: what it does with their rows leaves nothing to choose.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    /// Without its queries. Its own expressions go by position, as in the physical plan.
    pub action: Box<super::Change>,
    /// In the order of [`Tree::for_each_child`] on the physical node. A subquery comes with the row that is handed to it.
    pub queries: Vec<(Option<Vec<VariableId>>, Query)>,
    /// Of RETURNING.
    pub columns: Vec<Variable>,
}

impl Default for Logical {
    fn default() -> Logical {
        Logical::Values { rows: vec![Vec::new()], columns: Vec::new() }
    }
}

impl Logical {
    /// Returns a join whose keys are yet to be found.
    pub fn join(kind: JoinKind, left: Logical, right: Logical, on: Option<Expr>) -> Logical {
        Logical::Join(Box::new(Join { kind, left, right, on, keys: Vec::new() }))
    }

    /// Returns the rows that meet all conditions.
    pub fn filtered(self, conditions: Vec<Expr>) -> Logical {
        match combine(conditions) {
            Some(predicate) => Logical::Filter { input: Box::new(self), predicate },
            None => self,
        }
    }

    /// Returns the rows with further columns.
    pub fn extended(self, added: Vec<Output>) -> Logical {
        if added.is_empty() {
            return self;
        }
        let outputs = self.columns().into_iter().map(passed).chain(added).collect();
        Logical::Project { input: Box::new(self), outputs }
    }

    /// Returns the columns that it yields, in the order that [`placing`] gives them.
    pub fn columns(&self) -> Vec<Variable> {
        let mut columns = Vec::new();
        self.list_columns(&mut columns);
        columns
    }

    fn list_columns(&self, list: &mut Vec<Variable>) {
        let computed = |(id, expr): &Output| Variable { id: *id, ty: expr.ty() };
        match self {
            Logical::Values { columns, .. }
            | Logical::System { columns, .. }
            | Logical::SetOperation { columns, .. }
            | Logical::CteScan { columns, .. }
            | Logical::Recursive { columns, .. } => list.extend(columns),
            Logical::Change(change) => list.extend(&change.columns),
            Logical::Distinct(query) => list.extend(&query.columns),
            Logical::Table(table) => list.extend(table.yielded.iter().map(|at| table.columns[*at]).chain(table.key)),
            Logical::Filter { input, .. }
            | Logical::Limit { input, .. }
            | Logical::DistinctOn { input, .. }
            | Logical::Sort { input, .. }
            | Logical::Lock { input, .. }
            | Logical::Cte { input, .. } => input.list_columns(list),
            Logical::Project { outputs, .. } => list.extend(outputs.iter().map(computed)),
            Logical::Aggregate { groups, aggregates, .. } => {
                list.extend(groups.iter().map(computed));
                list.extend(aggregates.iter().map(|(id, call)| Variable { id: *id, ty: call.ty }));
            }
            Logical::Join(join) => {
                join.left.list_columns(list);
                if join.kind.yields_pairs() {
                    join.right.list_columns(list);
                }
            }
            Logical::Apply(apply) => {
                apply.input.list_columns(list);
                list.extend(apply.added());
            }
            Logical::ProjectSet { input, added, .. } | Logical::Sequence { input, added, .. } => {
                input.list_columns(list);
                list.extend(added);
            }
            Logical::Window { input, calls } => {
                input.list_columns(list);
                list.extend(calls.iter().map(|(id, call)| Variable { id: *id, ty: call.ty }));
            }
        }
    }

    /// Returns the ids of the columns that it yields.
    pub fn ids(&self) -> Ids {
        ids(&self.columns())
    }

    /// Returns the row that the expressions of this node are evaluated on.
    fn input_row(&self) -> Vec<Variable> {
        match self {
            Logical::Table(table) => table.columns.clone(),
            Logical::Apply(apply) => [apply.input.columns(), apply.subquery.columns.clone()].concat(),
            // These have no expressions, or none with variables.
            Logical::Cte { .. } | Logical::Recursive { .. } | Logical::SetOperation { .. } | Logical::Change(_) => {
                Vec::new()
            }
            _ => {
                let mut row = Vec::new();
                self.for_each_child(&mut |child, _| child.list_columns(&mut row));
                row
            }
        }
    }

    /// Returns true if an expression anywhere in it has one of these variables.
    pub fn reads(&self, ids: &Ids) -> bool {
        self.any_expr(|expr| expr.reads(ids))
    }
}

impl Query {
    /// Takes all columns of a plan.
    pub fn of(plan: Logical) -> Query {
        Query { columns: plan.columns(), plan }
    }
}

impl Apply {
    /// Returns the columns that come behind those of the input.
    pub fn added(&self) -> &[Variable] {
        self.value.as_ref().map_or(&self.subquery.columns, std::slice::from_ref)
    }

    /// Returns true if the subquery reads a column of the input.
    pub fn is_correlated(&self) -> bool {
        self.subquery.plan.reads(&self.input.ids())
    }
}

pub(crate) fn ids(columns: &[Variable]) -> Ids {
    columns.iter().map(|column| column.id).collect()
}

/// Returns the output by which a projection passes a column on.
pub(crate) fn passed(column: Variable) -> Output {
    (column.id, Expr::Variable(column))
}
