//! Constant folding, and making an expression independent of its statement so that it can travel.

use super::{EvalContext, Expr, function, travel};
use crate::types::{DataType, Value, limit::is_large, registry};

use super::function::{Function, Volatility};

/// A constant that was evaluated for a plan may take so many times the memory of what it was made of, and some more: plans are kept.
const GROWTH_MAX: usize = 16;
const SMALL_BYTES: usize = 16 << 10;

impl Expr {
    /// The most volatile thing inside.
    pub fn volatility(&self) -> Volatility {
        let mut worst = Volatility::Immutable;
        self.walk(&mut |part| worst = worst.max(part.own_volatility()));
        worst
    }

    /// Whether it calls a function of a user that may write, and that sees what its statement has written.
    pub fn calls_volatile_routine(&self) -> bool {
        self.any_call(&|call| call.volatility == Volatility::Volatile)
    }

    /// As [`Expr::is_volatile`], with functions of users by what they declare.
    pub fn is_declared_volatile(&self) -> bool {
        self.declared_volatility() == Volatility::Volatile
    }

    /// Whether all parts are immutable, functions of users by what they declare.
    pub fn is_declared_immutable(&self) -> bool {
        self.declared_volatility() == Volatility::Immutable
    }

    /// As [`Expr::volatility`], with functions of users by what they declare.
    pub fn declared_volatility(&self) -> Volatility {
        let mut worst = Volatility::Immutable;
        self.walk(&mut |part| match part {
            Expr::Routine { call, .. } => worst = worst.max(call.volatility),
            Expr::Domain { checks, .. } => {
                worst = checks.conditions().into_iter().map(Expr::declared_volatility).fold(worst, Ord::max);
            }
            other => worst = worst.max(other.own_volatility()),
        });
        worst
    }

    /// Returns the type and the text of a literal whose value depends on the session: `'s'::regclass`, `'today'::date`.
    pub fn unread_literal(&self) -> Option<(DataType, &str)> {
        let Expr::Cast { expr, to, .. } = self else { return None };
        let Expr::Const { value: Value::Text(text), ty: DataType::UNKNOWN } = &**expr else { return None };
        Some((*to, text))
    }

    /// Lists such literals among all parts.
    pub fn unread_literals(&self) -> Vec<(DataType, String)> {
        let mut found = Vec::new();
        self.walk(&mut |part| found.extend(part.unread_literal().map(|(ty, text)| (ty, text.to_owned()))));
        found
    }

    /// Whether a part is volatile: then it must be evaluated once for each row, in place.
    pub fn is_volatile(&self) -> bool {
        self.volatility() == Volatility::Volatile
    }

    /// Whether it is a condition that has been folded to false or NULL.
    pub fn is_never_true(&self) -> bool {
        matches!(self, Expr::Const { value: Value::Bool(false) | Value::Null, .. })
    }

    /// Whether it looks at no row (it may look at parameters).
    pub fn is_row_independent(&self) -> bool {
        !self.any(&mut |part| matches!(part, Expr::Column { .. } | Expr::Outer { .. } | Expr::Variable(_)))
    }

    /// Whether a range leader can evaluate it: after [`Expr::freeze`], nothing volatile, nothing that needs the gateway, and nothing
    /// that could take much time or memory for one row (`travel`).
    pub fn is_pushable(&self) -> bool {
        let mut stays = |part: &Expr| match part {
            Expr::Outer { .. } | Expr::Parameter { .. } | Expr::Routine { .. } | Expr::Let { .. } => true,
            Expr::Variable(_) => true,
            Expr::Cast { expr, to, .. } => needs_catalog(*to) || needs_catalog(expr.ty()),
            // A leader looks at its clock by the bytes that it has read, and would not count these.
            Expr::Const { value: number @ Value::Numeric(_), .. } => is_large(number),
            // Its checks may ask for anything.
            Expr::Domain { .. } => true,
            Expr::Call { function, args, .. } if travel::may_grow(function::get(*function), args) => true,
            Expr::Call { function, args, .. } if writes_names(function::get(*function), args) => true,
            Expr::Call { function, .. } | Expr::ArrayCompare { function, .. } | Expr::InList { function, .. } => {
                let function = function::get(*function);
                function.volatility == Volatility::Volatile || function.local || function.returns_set
            }
            _ => false,
        };
        self.levels() <= travel::DEPTH_MAX && !self.any(&mut stays)
    }

    /// Evaluates what is constant for every session and every moment. What fails stays as it is: the error belongs to
    /// the execution (`CASE WHEN false THEN 1/0 END` has none).
    pub fn fold(self) -> Expr {
        let context = EvalContext::new(Default::default());
        self.transform(&mut |expr| expr.simplify(&context, Volatility::Immutable))
    }

    /// Replaces parameters, outer columns and stable functions by their values in this context, and folds.
    pub fn freeze(self, context: &EvalContext) -> Expr {
        self.transform(&mut |expr| expr.simplify(context, Volatility::Stable))
    }

    fn simplify(self, context: &EvalContext, allowed: Volatility) -> Expr {
        match self {
            Expr::And(parts) => connect(parts, true),
            Expr::Or(parts) => connect(parts, false),
            Expr::Const { .. } | Expr::Column { .. } | Expr::Variable(_) => self,
            Expr::Parameter { .. } | Expr::Outer { .. } if allowed < Volatility::Stable => self,
            // It looks at the session, even if it may stand in an index.
            Expr::Call { function, .. } if allowed < Volatility::Stable && function::get(function).local => self,
            // Nobody accounts for what is made while a statement is planned.
            Expr::Call { function, ref args, .. }
                if allowed < Volatility::Stable && travel::may_grow(function::get(function), args) =>
            {
                self
            }
            _ if allowed < Volatility::Stable && self.writes_by_settings() => self,
            expr if expr.own_volatility() <= allowed && expr.has_constant_children() => match expr.eval(&[], context) {
                Ok(value) if !has_grown(&value, &expr) => Expr::Const { value, ty: expr.ty() },
                _ => expr,
            },
            Expr::Case { branches, otherwise, ty } => shorten_case(branches, otherwise, ty),
            other => other,
        }
    }

    fn own_volatility(&self) -> Volatility {
        match self {
            Expr::Call { function, args, .. } if writes_names(function::get(*function), args) => {
                function::get(*function).volatility.max(Volatility::Stable)
            }
            Expr::Call { function, args, .. } if joins_plain_text(function::get(*function), args) => {
                Volatility::Immutable
            }
            Expr::Call { function, .. } | Expr::ArrayCompare { function, .. } | Expr::InList { function, .. } => {
                function::get(*function).volatility
            }
            Expr::Cast { .. } if self.unread_literal().is_some_and(|(ty, text)| is_absolute(ty, text)) => {
                Volatility::Immutable
            }
            Expr::Cast { expr, to, .. } if cast_is_stable(expr.ty(), *to) => Volatility::Stable,
            Expr::Domain { checks, .. } => {
                checks.conditions().into_iter().map(Expr::volatility).max().unwrap_or(Volatility::Immutable)
            }
            // Whatever it promises, it is evaluated in place: nobody but the executor can do that.
            Expr::Routine { .. } => Volatility::Volatile,
            Expr::Operand { .. } => Volatility::Volatile,
            _ => Volatility::Immutable,
        }
    }

    /// Whether it makes text that `extra_float_digits` or `bytea_output` decide on. PostgreSQL calls that immutable, so it may be in
    /// an index; but a plan outlives the settings.
    fn writes_by_settings(&self) -> bool {
        let plain = |ty: DataType| ty.element().unwrap_or(ty);
        let is_affected =
            |value: &Expr| matches!(plain(value.ty()), DataType::FLOAT4 | DataType::FLOAT8 | DataType::BYTEA);
        match self {
            Expr::Cast { expr, to, .. } => registry::category(plain(*to)) == 'S' && is_affected(expr),
            Expr::Call { function, args, .. } => {
                let function = function::get(*function);
                makes_text(function)
                    && function.args.iter().any(|ty| ty.is_polymorphic())
                    && args.iter().any(is_affected)
            }
            _ => false,
        }
    }

    fn has_constant_children(&self) -> bool {
        let mut constant = true;
        self.for_each_child(&mut |child| constant = constant && matches!(child, Expr::Const { .. }));
        constant && !self.is_set_returning()
    }

    /// Whether this node itself (not one below) returns a set.
    pub fn is_set_returning(&self) -> bool {
        match self {
            Expr::Call { function, .. } => function::get(*function).returns_set,
            Expr::Routine { call, .. } => call.returns_set,
            _ => false,
        }
    }
}

fn has_grown(value: &Value, expr: &Expr) -> bool {
    let mut given_bytes = 0;
    expr.for_each_child(&mut |child| {
        if let Expr::Const { value, .. } = child {
            given_bytes += value.size_bytes();
        }
    });
    value.size_bytes() > SMALL_BYTES + GROWTH_MAX * given_bytes
}

/// Whether a literal of a date or time type means the same in every session and at every moment.
fn is_absolute(ty: DataType, text: &str) -> bool {
    let shape: String = text.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }).collect();
    let zone = shape.strip_prefix("0000-00-00 00:00:00").map(|rest| rest.trim_start_matches(['.', '0']));
    let is_infinite = matches!(text, "infinity" | "-infinity");
    match ty {
        DataType::DATE | DataType::TIMESTAMP => is_infinite || shape == "0000-00-00" || zone == Some(""),
        DataType::TIMESTAMPTZ => is_infinite || matches!(zone, Some("+00" | "-00")),
        DataType::TIME => matches!(&*shape, "00:00" | "00:00:00"),
        // IntervalStyle decides how far a minus reaches.
        DataType::INTERVAL => !text.contains('-'),
        _ => false,
    }
}

/// Conversions that depend on the session's settings: time zone, DateStyle, or names of the catalog.
fn cast_is_stable(from: DataType, to: DataType) -> bool {
    // Of an array or a range its values decide.
    let values = |ty: DataType| ty.element().unwrap_or(ty);
    let values = |ty: DataType| values(ty).range_values().unwrap_or(values(ty));
    let (from, to) = (values(from), values(to));
    let zoned = |ty: DataType| matches!(ty, DataType::TIMESTAMPTZ | DataType::TIMETZ);
    let moment =
        |ty: DataType| matches!(ty, DataType::DATE | DataType::TIMESTAMP | DataType::TIME | DataType::INTERVAL);
    let text = |ty: DataType| registry::category(ty) == 'S' || registry::is_text_like(ty);
    (zoned(from) || zoned(to)) && from != to
        || (moment(from) && text(to))
        || (text(from) && moment(to))
        || needs_catalog(to)
        || needs_catalog(from)
}

/// Whether text of a value of this type, or of one in it, has names of the catalog in it.
fn needs_catalog(ty: DataType) -> bool {
    let named = |ty: DataType| registry::is_oid_like(ty) && !matches!(ty, DataType::OID | DataType::REGCONFIG);
    ty.user_kind().is_some() || named(ty.element().unwrap_or(ty)) || ty == DataType::RECORD
}

/// Whether a function may put such values into the text (or JSON) that it makes: `concat`, `array_to_string`.
fn writes_names(function: &Function, args: &[Expr]) -> bool {
    makes_text(function) && args.iter().any(|arg| needs_catalog(arg.ty()))
}

fn makes_text(function: &Function) -> bool {
    matches!(registry::category(function.returns), 'S' | 'U')
}

/// Whether it is `||` of a text and something whose text is the same in every session, as in `'no. ' || id`.
fn joins_plain_text(function: &Function, args: &[Expr]) -> bool {
    function.name == "||"
        && function.args.contains(&DataType::ANYNONARRAY)
        && args.iter().all(|arg| !cast_is_stable(arg.ty(), DataType::TEXT))
}

/// Flattens AND (`conjunction`) or OR and drops what does not matter.
fn connect(parts: Vec<Expr>, conjunction: bool) -> Expr {
    let mut kept = Vec::with_capacity(parts.len());
    for part in parts {
        match part {
            Expr::And(inner) if conjunction => kept.extend(inner),
            Expr::Or(inner) if !conjunction => kept.extend(inner),
            Expr::Const { value: Value::Bool(value), .. } if value == conjunction => {}
            Expr::Const { value: Value::Bool(value), .. } => return Expr::boolean(value),
            other => kept.push(other),
        }
    }
    match kept.len() {
        0 => Expr::boolean(conjunction),
        1 => kept.remove(0),
        _ if conjunction => Expr::And(kept),
        _ => Expr::Or(kept),
    }
}

/// Drops branches that are never taken and what follows one that always is.
fn shorten_case(branches: Vec<(Expr, Expr)>, otherwise: Option<Box<Expr>>, ty: DataType) -> Expr {
    let mut kept = Vec::with_capacity(branches.len());
    for (condition, result) in branches {
        match condition {
            Expr::Const { value: Value::Bool(true), .. } if kept.is_empty() => return result,
            Expr::Const { value: Value::Bool(true), .. } => {
                return Expr::Case { branches: kept, otherwise: Some(Box::new(result)), ty };
            }
            Expr::Const { .. } => {}
            condition => kept.push((condition, result)),
        }
    }
    match (kept.is_empty(), otherwise) {
        (true, Some(otherwise)) => *otherwise,
        (true, None) => Expr::null(ty),
        (false, otherwise) => Expr::Case { branches: kept, otherwise, ty },
    }
}
