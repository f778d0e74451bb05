//! Bound, typed expressions. No names, no subqueries (the binder turns those into `Plan::Apply`), no I/O: evaluation is a
//! pure function of a row, the parameters and an [`EvalContext`].
//!
//! How the binder builds expressions (all of these coerce their arguments as PostgreSQL does, and make polymorphic result
//! types concrete):
//!
//! - [`function::call`] for `f(x, …)`, [`function::operator`] for `a + b` and prefix operators, [`cast::coerce`] for casts,
//!   [`cast::unify`] for CASE, COALESCE, VALUES, UNION, ARRAY[…] (all made one type), [`function::distinct_from`],
//!   [`function::in_list`], [`function::array_compare`] (`= ANY (array)`), [`aggregate::resolve`] for aggregates.
//! - An untyped string literal is `Const { Value::Text, UNKNOWN }`; coercion reads it with the target's input function. A
//!   parameter without a type is `Parameter { ty: UNKNOWN }`; coercion gives it the target's type, in place: the binder
//!   collects the types at the end with [`Expr::walk`].
//! - Syntax that PostgreSQL maps to functions is mapped by the binder: `LIKE` is `~~`, `ILIKE` `~~*` (`!~~`, `!~~*`), with
//!   ESCAPE the pattern is `like_escape(pattern, escape)`; `SIMILAR TO` is `~` with `similar_to_escape(pattern[, escape])`;
//!   `POSITION(a IN b)` is `position(b, a)`; `SUBSTRING(s FROM f FOR n)` is `substring(s, f, n)`; `TRIM(LEADING c FROM s)`
//!   is `ltrim(s, c)` (`rtrim`, `btrim`); `OVERLAY(s PLACING r FROM f FOR n)` is `overlay(s, r, f, n)`; `EXTRACT(f FROM x)`
//!   is `extract('f', x)`; `x AT TIME ZONE z` is `timezone(z, x)`; `GREATEST`, `LEAST`, `CURRENT_DATE`, `CURRENT_TIME`,
//!   `CURRENT_TIMESTAMP`, `LOCALTIME`, `LOCALTIMESTAMP`, `CURRENT_USER`, `SESSION_USER`, `CURRENT_CATALOG`,
//!   `CURRENT_SCHEMA` are functions of their lower-case names; `array[i]` is `array_subscript(array, i)`.
//! - `NULLIF(a, b)` is a `Case`; `BETWEEN` two comparisons.
//!
//! Sequence functions (`nextval`, `currval`, `lastval`, `setval`) need I/O. The registry has their signatures only:
//! the binder makes steps of the plan of them. Functions that look at the
//! catalog (`pg_get_indexdef`, `regclass` input and output, …) ask [`EvalContext::catalog`].
//!
//! Before an expression travels (pushdown) or is evaluated many times, [`Expr::freeze`] replaces parameters, outer columns
//! and stable functions by their values; then [`Expr::is_pushable`] tells whether a range leader can evaluate it.

pub mod advisory;
pub mod aggregate;
pub mod cast;
mod context;
mod domain;
mod draws;
mod eval;
mod fold;
pub mod function;
pub mod functions;
pub(crate) mod implied;
pub(crate) mod predicates;
mod regression;
pub mod resolve;
mod searched;
mod seed;
pub mod slots;
mod spread;
mod travel;
mod variable;

pub use context::EvalContext;
pub(crate) use context::FOLLOWER_LAG_MICROS;
pub use domain::DomainChecks;
pub use draws::Draws;
pub use searched::Searched;
pub use seed::Seeded;
pub(crate) use variable::{Ids, Variables};
pub use variable::{Variable, VariableId};

use std::sync::Arc;

use crate::types::{DataType, RowType, Value, record};

/// A typed expression. Serialisable, because filters travel to the range leaders (`travel` puts a bound to that).
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(remote = "Self")]
pub enum Expr {
    Const {
        value: Value,
        ty: DataType,
    },
    /// A column of the input row.
    Column {
        slot: usize,
        ty: DataType,
    },
    /// A column of the row of an enclosing `Plan::Apply`, `depth` levels up (1 = the nearest).
    Outer {
        depth: usize,
        slot: usize,
        ty: DataType,
    },
    /// A statement parameter, from 0.
    Parameter {
        index: usize,
        ty: DataType,
    },
    /// Any function or operator of the registry (resolved by name and types).
    Call {
        function: FunctionId,
        args: Vec<Expr>,
        ty: DataType,
    },
    And(Vec<Expr>),
    Or(Vec<Expr>),
    Not(Box<Expr>),
    IsNull(Box<Expr>),
    /// `IS TRUE`, `IS FALSE`: `IS [NOT] DISTINCT FROM`: calls.
    IsBool {
        expr: Box<Expr>,
        value: bool,
    },
    Case {
        branches: Vec<(Expr, Expr)>,
        otherwise: Option<Box<Expr>>,
        ty: DataType,
    },
    Coalesce {
        args: Vec<Expr>,
        ty: DataType,
    },
    /// Conversion, with the type modifier of the target (-1: none); explicit casts truncate where PostgreSQL does.
    Cast {
        expr: Box<Expr>,
        to: DataType,
        typmod: i32,
        explicit: bool,
    },
    /// `left OP ANY (array)` / `ALL`; `function` is the boolean operator.
    ArrayCompare {
        function: FunctionId,
        left: Box<Expr>,
        array: Box<Searched<Expr>>,
        all: bool,
    },
    /// `left IN (list)` with SQL's treatment of NULL; `function` is `=`.
    InList {
        function: FunctionId,
        left: Box<Expr>,
        list: Box<Searched<Vec<Expr>>>,
    },
    Array {
        elements: Vec<Expr>,
        element: DataType,
    },
    Row {
        fields: Vec<Expr>,
        #[serde(with = "record::shared")]
        row_type: Arc<RowType>,
    },
    /// A cast to a domain, from its base type: the same value, or an error. The checks are about that value alone and no parts of the
    /// expression around.
    Domain {
        expr: Box<Expr>,
        checks: Box<DomainChecks>,
    },
    /// A function of a user. It runs statements, so it cannot be evaluated here: the executor makes the call.
    Routine {
        call: Box<RoutineCall>,
        args: Vec<Expr>,
        ty: DataType,
    },
    /// `CASE operand WHEN …` or `NULLIF` of a volatile operand, which is evaluated once. The body finds its value behind the columns of the row.
    /// It never travels ([`Expr::is_pushable`]), so older nodes need not know it.
    Let {
        operand: Box<Expr>,
        body: Box<Expr>,
    },
    /// The operand of the nearest [`Expr::Let`].
    Operand {
        ty: DataType,
    },
    /// A column by its id, in the place of `Column` and `Outer` while a plan is logical. It is never evaluated and never travels.
    #[serde(skip)]
    Variable(Variable),
}

/// Which function of a user is called, and how.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct RoutineCall {
    pub oid: u32,
    pub name: String,
    /// NULL in, NULL out, without a call.
    pub strict: bool,
    pub volatility: function::Volatility,
    pub returns_set: bool,
    /// Of the arguments; polymorphic ones are what they stand for.
    pub types: Vec<DataType>,
}

/// Index into the function registry. Travels and is stored as a hash of the function's signature (see `expr::function`),
/// so that it outlives changes of the registry's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FunctionId(pub u32);

impl serde::Serialize for FunctionId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(function::stable_id(*self))
    }
}

impl<'de> serde::Deserialize<'de> for FunctionId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<FunctionId, D::Error> {
        let stable = u64::deserialize(deserializer)?;
        function::from_stable_id(stable)
            .ok_or_else(|| serde::de::Error::custom(format!("unknown function {stable:016x}: another version's?")))
    }
}

/// Both walks over the parts of an expression; `$iter` is `iter` or `iter_mut`.
macro_rules! visit_parts {
    ($expr:expr, $visit:expr, $iter:ident) => {
        match $expr {
            Expr::Const { .. } | Expr::Column { .. } | Expr::Outer { .. } | Expr::Parameter { .. } => {}
            Expr::Operand { .. } | Expr::Variable(_) => {}
            Expr::Let { operand, body } => {
                $visit(operand);
                $visit(body);
            }
            Expr::Call { args, .. } | Expr::Coalesce { args, .. } | Expr::Routine { args, .. } => {
                args.$iter().for_each($visit);
            }
            Expr::And(parts) | Expr::Or(parts) | Expr::Row { fields: parts, .. } => parts.$iter().for_each($visit),
            Expr::Array { elements, .. } => elements.$iter().for_each($visit),
            Expr::Not(expr) | Expr::IsNull(expr) => $visit(expr),
            Expr::IsBool { expr, .. } | Expr::Cast { expr, .. } | Expr::Domain { expr, .. } => $visit(expr),
            Expr::Case { branches, otherwise, .. } => {
                for (condition, result) in branches {
                    $visit(condition);
                    $visit(result);
                }
                otherwise.$iter().for_each(|expr| $visit(expr));
            }
            Expr::ArrayCompare { left, array, .. } => {
                $visit(left);
                $visit(array);
            }
            Expr::InList { left, list, .. } => {
                $visit(left);
                list.$iter().for_each($visit);
            }
        }
    };
}

impl Expr {
    /// Returns true if any part calls a function of a user.
    pub fn calls_routine(&self) -> bool {
        self.any_call(&|_| true)
    }

    /// Returns true if such a call passes the test. Those in the checks of domains count.
    pub fn any_call(&self, test: &dyn Fn(&RoutineCall) -> bool) -> bool {
        self.any(&mut |part| match part {
            Expr::Routine { call, .. } => test(call),
            Expr::Domain { checks, .. } => checks.conditions().iter().any(|condition| condition.any_call(test)),
            _ => false,
        })
    }

    pub fn null(ty: DataType) -> Expr {
        Expr::Const { value: Value::Null, ty }
    }

    pub fn constant(value: Value, ty: DataType) -> Expr {
        Expr::Const { value, ty }
    }

    pub fn boolean(value: bool) -> Expr {
        Expr::Const { value: Value::Bool(value), ty: DataType::BOOL }
    }

    /// `ROW(…)`.
    pub fn row(fields: Vec<Expr>) -> Expr {
        let row_type = Arc::new(RowType::unnamed(fields.iter().map(Expr::ty)));
        Expr::Row { fields, row_type }
    }

    /// What the record is made of that it gives, where that is known without evaluating it.
    pub fn row_type(&self) -> Option<&Arc<RowType>> {
        match self {
            Expr::Row { row_type, .. } => Some(row_type),
            Expr::Const { value: Value::Record(record), .. } => Some(&record.row_type),
            _ => None,
        }
    }

    /// The type of its result.
    pub fn ty(&self) -> DataType {
        match self {
            Expr::Const { ty, .. }
            | Expr::Column { ty, .. }
            | Expr::Outer { ty, .. }
            | Expr::Parameter { ty, .. }
            | Expr::Call { ty, .. }
            | Expr::Case { ty, .. }
            | Expr::Coalesce { ty, .. }
            | Expr::Operand { ty }
            | Expr::Variable(Variable { ty, .. })
            | Expr::Routine { ty, .. } => *ty,
            Expr::Cast { to, .. } => *to,
            Expr::Domain { expr, .. } | Expr::Let { body: expr, .. } => expr.ty(),
            Expr::And(_)
            | Expr::Or(_)
            | Expr::Not(_)
            | Expr::IsNull(_)
            | Expr::IsBool { .. }
            | Expr::ArrayCompare { .. }
            | Expr::InList { .. } => DataType::BOOL,
            Expr::Array { element, .. } => element.array().unwrap_or(DataType::TEXT_ARRAY),
            Expr::Row { .. } => DataType::RECORD,
        }
    }

    /// The type modifier of its result, where it is known (-1: none): a cast's. A column's is known to the binder only.
    pub fn typmod(&self) -> i32 {
        match self {
            Expr::Cast { typmod, .. } => *typmod,
            Expr::Domain { expr, .. } => expr.typmod(),
            _ => -1,
        }
    }

    /// Visits this expression and all below it, parents first.
    pub fn walk(&self, visit: &mut dyn FnMut(&Expr)) {
        visit(self);
        self.for_each_child(&mut |child| child.walk(visit));
    }

    /// Visits this expression and all below it, parents last: what `visit` puts in is not visited again.
    pub fn walk_mut(&mut self, visit: &mut dyn FnMut(&mut Expr)) {
        self.for_each_child_mut(&mut |child| child.walk_mut(visit));
        visit(self);
    }

    /// Whether any part satisfies the test.
    pub fn any(&self, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
        let mut found = false;
        self.walk(&mut |part| found = found || test(part));
        found
    }

    /// Levels of the tree.
    pub fn levels(&self) -> usize {
        let mut below = 0;
        self.for_each_child(&mut |child| below = below.max(child.levels()));
        below + 1
    }

    /// Rewrites from the leaves up.
    pub fn transform(mut self, rewrite: &mut dyn FnMut(Expr) -> Expr) -> Expr {
        self.for_each_child_mut(&mut |child| {
            let taken = std::mem::replace(child, Expr::boolean(false));
            *child = taken.transform(rewrite);
        });
        rewrite(self)
    }

    pub fn for_each_child(&self, visit: &mut dyn FnMut(&Expr)) {
        visit_parts!(self, visit, iter);
    }

    pub fn for_each_child_mut(&mut self, visit: &mut dyn FnMut(&mut Expr)) {
        visit_parts!(self, visit, iter_mut);
    }

    /// The slots of the input row that it looks at, ascending, without repetition.
    pub fn columns(&self) -> Vec<usize> {
        let mut slots = std::collections::BTreeSet::new();
        self.walk(&mut |part| {
            if let Expr::Column { slot, .. } = part {
                slots.insert(*slot);
            }
        });
        slots.into_iter().collect()
    }
}
