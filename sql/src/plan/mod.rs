//! Plans: what a statement does, as a tree. Rows between the nodes of a [`Plan`] are positional; every node knows the types of its
//! output. It holds all that execution needs (descriptors, bound constraints), so that it can be kept and run again with other parameters.
//!
//! The binder writes the statement down as a plan that could run as it is. `optimize` makes a `logical` one of that, whose columns have
//! ids, rewrites it, and chooses the physical plan that `exec` runs.

pub mod change;
pub mod display;
pub mod figures;
pub(crate) mod logical;
mod scan;
mod sequence;
pub mod size;
mod tree;
pub(crate) mod verify;
pub(crate) mod visit;
mod window;

use std::sync::Arc;

use txn::{LockMode, WaitPolicy};

use self::scan::table_types;
use crate::{
    catalog::{Relation, TableStatistics},
    expr::Expr,
    types::{DataType, Value},
};

pub use crate::expr::aggregate::{AggregateCall, SortKey};
pub use change::{
    Change, ConflictAction, Delete, IncomingKey, Insert, Merge, MergeAction, OnConflict, OutgoingKey, Returning,
    Target, Targets, TriggerCall, Update,
};
pub use scan::{Access, Bound, HashKeys, Layouts, Mark, Path, Probe, Scan, guarded, layouts, table_of};
pub use sequence::{SequenceCall, SequenceFunction};
pub use tree::{Effect, Tree};
pub use visit::Writing;
pub use window::{Frame, FrameBound, FrameUnit, Lookahead, WindowCall, WindowFunction};

/// An output column of a statement.
#[derive(Clone, Debug)]
pub struct OutputColumn {
    pub name: String,
    pub ty: DataType,
    pub typmod: i32,
    /// Where it comes straight from a table: OID and attnum, for RowDescription.
    pub origin: Option<(u32, u16)>,
    /// The domain that it is declared with; `ty` is its base type then.
    pub domain: Option<DataType>,
}

/// A statement that the executor runs.
#[derive(Clone, Debug)]
pub enum Statement {
    Query(Plan),
    Change(Box<Change>),
    Explain { options: ExplainOptions, statement: Box<Statement> },
}

/// What EXPLAIN is asked to tell.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExplainOptions {
    /// Run the statement.
    pub analyze: bool,
    /// Then tell the times of nodes and ranges.
    pub timing: bool,
    /// Then tell the time of the whole.
    pub summary: bool,
    /// Tell the estimates.
    pub costs: bool,
    /// Tell the order in which the rows of each node come.
    pub verbose: bool,
    /// One JSON document in place of lines of text.
    pub is_json: bool,
}

impl Statement {
    /// Whether its answer holds how long something took.
    pub fn tells_times(&self) -> bool {
        matches!(self, Statement::Explain { options, .. } if options.analyze && (options.timing || options.summary))
    }

    /// The command tag, as in CommandComplete.
    pub fn tag(&self, affected: u64) -> String {
        match self {
            Statement::Query(_) => format!("SELECT {affected}"),
            Statement::Change(change) => match &**change {
                Change::Insert(_) => format!("INSERT 0 {affected}"),
                other => format!("{} {affected}", other.command()),
            },
            Statement::Explain { .. } => "EXPLAIN".to_owned(),
        }
    }

    /// The command that a read-only transaction refuses in it: it can write or lock.
    pub fn writes(&self, scope: Writing) -> Option<&'static str> {
        match self {
            Statement::Query(plan) => plan.writes(scope),
            Statement::Change(change) if scope.covers(&change.target().relation) => Some(change.command()),
            Statement::Change(change) => change.source().writes(scope),
            Statement::Explain { options, statement } => statement.writes(scope).filter(|_| options.analyze),
        }
    }
}

/// A node of a query plan.
#[derive(Clone, Debug)]
pub enum Plan {
    /// Rows of expressions (also: one empty row for a SELECT without FROM).
    Values {
        rows: Vec<Vec<Expr>>,
        types: Vec<DataType>,
    },
    /// A table through one of its indexes.
    Scan(Box<Scan>),
    /// A system view.
    System {
        relation: Arc<Relation>,
        types: Vec<DataType>,
        /// Of the filter above it: rows that do not match may be left out.
        hash_keys: Option<Arc<HashKeys>>,
    },
    Filter {
        input: Box<Plan>,
        predicate: Expr,
    },
    Project {
        input: Box<Plan>,
        expressions: Vec<Expr>,
    },
    Limit {
        input: Box<Plan>,
        limit: Option<Expr>,
        offset: Option<Expr>,
        /// WITH TIES: the keys that the input is sorted by. Rows that equal the last one in them come out beyond the limit.
        ties: Vec<SortKey>,
    },
    Join(Box<Join>),
    /// For each row of the input that reaches a table by index: batched point lookups instead of a scan of the table.
    LookupJoin(Box<LookupJoin>),
    /// For each row of the input the subplan, which sees that row as `Expr::Outer { depth: 1, .. }`.
    Apply {
        input: Box<Plan>,
        subplan: Box<Plan>,
        kind: ApplyKind,
    },
    Aggregate {
        input: Box<Plan>,
        groups: Vec<Expr>,
        aggregates: Vec<AggregateCall>,
    },
    /// Without `on`: all columns are compared. With: the first row of each set of equal values wins.
    Distinct {
        input: Box<Plan>,
        on: Option<Vec<Expr>>,
        /// Equal values come together, and the output must keep their order.
        is_sorted: bool,
    },
    /// `limit`: only so many rows are needed (top-N).
    Sort {
        input: Box<Plan>,
        keys: Vec<SortKey>,
        limit: Option<Expr>,
    },
    SetOperation {
        op: SetOp,
        all: bool,
        left: Box<Plan>,
        right: Box<Plan>,
    },
    /// Set-returning functions: each input row, extended by one column a function, once for each row they return
    /// (the longest decides, the others are filled up with NULL). With `ordinality` a last column counts from 1.
    ProjectSet {
        input: Box<Plan>,
        functions: Vec<SetFunction>,
        ordinality: bool,
    },
    /// Appends one column a call. After `optimize::windows` all calls name one window, and the input is in its order.
    Window {
        input: Box<Plan>,
        calls: Vec<WindowCall>,
    },
    /// Appends one column a call: `nextval` and its kin need the cluster and cannot be plain functions.
    Sequence {
        input: Box<Plan>,
        calls: Vec<SequenceCall>,
    },
    /// Locks the rows of the input that come from these tables.
    Lock {
        input: Box<Plan>,
        rows: Vec<RowLock>,
        /// At most so many rows are needed: no others are locked.
        limit: Option<Expr>,
    },
    /// Evaluates `definition` once, keeps its rows under `id`, then runs `input`, which reads them by `CteScan`.
    Cte {
        id: u32,
        name: String,
        /// Shared with the running statement, where any reader may come to evaluate it.
        definition: Arc<Plan>,
        /// The definition is evaluated as far as it is read, and not to its end before `input` begins.
        is_lazy: bool,
        input: Box<Plan>,
    },
    CteScan {
        id: u32,
        name: String,
        types: Vec<DataType>,
    },
    /// `WITH RECURSIVE`: `initial`, then `step` (which reads the rows of the round before by `CteScan { id }`) until a round
    /// brings nothing. `distinct` for UNION.
    Recursive {
        id: u32,
        name: String,
        initial: Box<Plan>,
        step: Box<Plan>,
        distinct: bool,
    },
    /// A data-modifying statement with RETURNING as a source of rows.
    Change(Box<Change>),
}

/// One table whose rows are locked.
#[derive(Clone, Debug)]
pub struct RowLock<Column = usize> {
    /// The column with the key of the row (NULL: no row, from the outer side of a join).
    pub key: Column,
    pub mark: Mark,
    pub layouts: Layouts,
    pub mode: LockMode,
    pub wait: WaitPolicy,
}

impl<Column> RowLock<Column> {
    /// Returns the same lock with its column named in another way, if `rename` knows it.
    fn with_key<Other>(self, rename: impl FnOnce(Column) -> Option<Other>) -> Option<RowLock<Other>> {
        let RowLock { key, mark, layouts, mode, wait } = self;
        Some(RowLock { key: rename(key)?, mark, layouts, mode, wait })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Right,
    Full,
    /// Rows of the left side that have a match; only its columns come out.
    Semi,
    /// Rows of the left side that have none.
    Anti,
}

impl JoinKind {
    /// Whether the columns of both sides come out, and not those of the left one alone.
    pub fn yields_pairs(self) -> bool {
        !matches!(self, JoinKind::Semi | JoinKind::Anti)
    }
}

#[derive(Clone, Debug)]
pub struct Join {
    pub kind: JoinKind,
    pub left: Plan,
    pub right: Plan,
    /// Over the columns of both sides.
    pub on: Option<Expr>,
    /// Pairs that must be equal, left over the left row and right over the right row. The optimiser takes them out of `on`;
    /// with them the join hashes, without it is nested loops.
    pub keys: Vec<(Expr, Expr)>,
    /// The left side is held in memory and the right one streams past it, not the other way round.
    pub holds_left: bool,
    /// Of a merge join, whose sides both come in the order of the keys: for each key, whether that is descending. Else empty.
    pub merged: Vec<bool>,
}

impl Join {
    /// A join whose keys and method are yet to be found.
    pub fn new(kind: JoinKind, left: Plan, right: Plan, on: Option<Expr>) -> Join {
        Join { kind, left, right, on, keys: Vec::new(), holds_left: false, merged: Vec::new() }
    }

    pub fn is_merge(&self) -> bool {
        !self.merged.is_empty()
    }

    pub fn with_keys(self, keys: Vec<(Expr, Expr)>) -> Join {
        Join { keys, ..self }
    }
}

#[derive(Clone, Debug)]
pub struct LookupJoin {
    /// Inner, Left, Semi or Anti.
    pub kind: JoinKind,
    pub input: Plan,
    pub relation: Arc<Relation>,
    pub layouts: Layouts,
    pub index: usize,
    /// One a column of the index prefix, over the input row. Covers all columns of a unique index or a prefix of any.
    pub keys: Vec<Expr>,
    /// Positions in `Table::columns` that come out after those of the input.
    pub columns: Vec<usize>,
    pub with_key: bool,
    pub mark: Option<Mark>,
    /// Over all columns of the table.
    pub filter: Option<Expr>,
    /// Over the output columns of both sides.
    pub on: Option<Expr>,
    pub alias: Option<String>,
    pub statistics: Option<Arc<TableStatistics>>,
    /// Of one lookup, in the units of `optimize::cost`.
    pub cost: f64,
    /// Below a small LIMIT: so many rows are looked up at first, and then as many as there were before.
    pub first_rows: Option<usize>,
}

#[derive(Clone, Debug)]
pub enum ApplyKind {
    /// Appends the single value of the subplan's first column (NULL for no row, 21000 for more than one).
    Scalar { ty: DataType },
    /// Appends whether there is a row.
    Exists,
    /// Appends `operand OP ANY/ALL (rows)`. `comparison` is over a row of (input row, columns of the subplan) and boolean.
    Quantified { comparison: Expr, all: bool },
    /// Appends the values of the first column as an array.
    Array { element: DataType },
    /// LATERAL: joins each row with the rows of the subplan.
    Join { left: bool, on: Option<Expr> },
    /// Appends the value of `kind` for the rows that pass `guard`; for the others NULL, and the subplan is not run.
    Guarded { guard: Expr, kind: Box<ApplyKind> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOp {
    Union,
    Intersect,
    Except,
}

/// A function that returns rows.
#[derive(Clone, Debug)]
pub struct SetFunction {
    /// An `Expr::Call` of a set-returning function; any other expression stands for one row.
    pub call: Expr,
    /// Types of the columns it gives: one, or the fields of the records it returns.
    pub types: Vec<DataType>,
    /// It returns records, whose fields are the columns.
    pub is_record: bool,
}

/// A statement's parameters, as bound.
pub type Parameters = Arc<[Value]>;

impl Default for Plan {
    fn default() -> Plan {
        Plan::one_row()
    }
}

impl Plan {
    /// One row without columns: the input of a SELECT without FROM.
    pub fn one_row() -> Plan {
        Plan::Values { rows: vec![Vec::new()], types: Vec::new() }
    }

    /// The types of the output columns.
    pub fn types(&self) -> Vec<DataType> {
        match self {
            Plan::Values { types, .. } | Plan::System { types, .. } | Plan::CteScan { types, .. } => types.clone(),
            Plan::Scan(scan) => scan.types(),
            Plan::Filter { input, .. }
            | Plan::Limit { input, .. }
            | Plan::Distinct { input, .. }
            | Plan::Sort { input, .. }
            | Plan::Lock { input, .. }
            | Plan::Cte { input, .. } => input.types(),
            Plan::Project { expressions, .. } => expressions.iter().map(Expr::ty).collect(),
            Plan::Join(join) => {
                let mut types = join.left.types();
                if join.kind.yields_pairs() {
                    types.extend(join.right.types());
                }
                types
            }
            Plan::LookupJoin(join) => {
                let mut types = join.input.types();
                if join.kind.yields_pairs() {
                    types.extend(table_types(&join.relation, &join.columns, join.with_key));
                }
                types
            }
            Plan::Apply { input, subplan, kind } => {
                let mut types = input.types();
                types.extend(kind.value_type().map_or_else(|| subplan.types(), |ty| vec![ty]));
                types
            }
            Plan::Aggregate { groups, aggregates, .. } => {
                groups.iter().map(Expr::ty).chain(aggregates.iter().map(|call| call.ty)).collect()
            }
            Plan::SetOperation { left, .. } => left.types(),
            Plan::Recursive { initial, .. } => initial.types(),
            Plan::ProjectSet { input, functions, ordinality } => {
                let mut types = input.types();
                types.extend(functions.iter().flat_map(|function| function.types.iter().copied()));
                if *ordinality {
                    types.push(DataType::INT8);
                }
                types
            }
            Plan::Window { input, calls } => {
                let mut types = input.types();
                types.extend(calls.iter().map(|call| call.ty));
                types
            }
            Plan::Sequence { input, calls } => {
                let mut types = input.types();
                types.extend(calls.iter().map(|call| call.function.returns()));
                types
            }
            Plan::Change(change) => change.returning_types(),
        }
    }

    /// Returns one row that repeats the outer row, which has these types.
    pub fn outer_row(types: Vec<DataType>) -> Plan {
        let row = types.iter().enumerate().map(|(slot, ty)| Expr::Outer { depth: 1, slot, ty: *ty }).collect();
        Plan::Values { rows: vec![row], types }
    }

    /// Returns a reference to each output column.
    pub fn columns(&self) -> Vec<Expr> {
        self.types().into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot, ty }).collect()
    }

    /// Returns true for an aggregation whose rows come in the order of its groups. It gives rows while it still reads.
    pub fn is_sorted_aggregate(&self) -> bool {
        let Plan::Aggregate { input, groups, .. } = self else { return false };
        matches!(&**input, Plan::Scan(scan) if scan.is_ordered_by(groups))
    }

    /// The number of output columns.
    pub fn width(&self) -> usize {
        // Rules ask at every level of a tree of joins.
        match self {
            Plan::Scan(scan) => scan.columns.len() + usize::from(scan.with_key),
            Plan::Join(join) if !join.kind.yields_pairs() => join.left.width(),
            Plan::Join(join) => join.left.width() + join.right.width(),
            _ => self.types().len(),
        }
    }
}
