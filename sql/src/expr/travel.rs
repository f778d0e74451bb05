//! Expressions that travel to range leaders. A leader evaluates them on a thread that it shares with everybody, with a stack and
//! a memory that nobody accounts for: what may need much of either stays at the gateway, and is refused by the leader.

use std::cell::Cell;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use super::{Expr, function::Function};
use crate::types::DataType;

/// Levels of an expression that travels.
pub const DEPTH_MAX: usize = 64;

thread_local! {
    /// How deep the expression is that is being decoded on this thread.
    static DEPTH: Cell<usize> = const { Cell::new(0) };
}

/// One level, while it is being decoded.
struct Level;

impl Level {
    fn enter() -> Option<Level> {
        let depth = DEPTH.get();
        (depth < DEPTH_MAX).then(|| {
            DEPTH.set(depth + 1);
            Level
        })
    }
}

impl Drop for Level {
    fn drop(&mut self) {
        DEPTH.set(DEPTH.get() - 1);
    }
}

/// Bytes from outside could be deeper than any stack: each level is counted before it is read.
impl<'de> Deserialize<'de> for Expr {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Expr, D::Error> {
        let _level = Level::enter().ok_or_else(|| D::Error::custom("an expression is nested too deeply"))?;
        Expr::deserialize(deserializer)
    }
}

impl Serialize for Expr {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Expr::serialize(self, serializer)
    }
}

/// Whether a call may make much of little: one row of it can take seconds and gigabytes.
pub(super) fn may_grow(function: &Function, args: &[Expr]) -> bool {
    match function.name {
        "format" | "lpad" | "repeat" | "rpad" | "jsonb_pretty" | "jsonb_subscript_assign" | "@?" | "@@" => true,
        "^" | "exp" | "factorial" | "ln" | "log" | "log10" | "pow" | "power" => function.returns == DataType::NUMERIC,
        // What a path finds can be far more than there is.
        name if name.starts_with("jsonb_path_") => true,
        "regexp_replace" | "replace" => !matches!(args.get(2), Some(Expr::Const { .. })),
        _ => false,
    }
}
