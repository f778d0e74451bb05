//! Limits for definitions that the catalog keeps as text: views, checks of domains, defaults of parameters, inlined functions. Each is
//! bound where it is used, and may use itself, or two others that use two others.

use std::cell::Cell;

use crate::{
    error::{Result, SqlError},
    interrupt, stack,
};

/// Definitions within each other.
const DEPTH_MAX: u32 = 32;
/// Definitions that one statement uses through other definitions.
const INDIRECT_MAX: u32 = 50_000;

/// Counts the definitions that one statement has expanded.
#[derive(Default)]
pub(super) struct Expansions {
    depth: Cell<u32>,
    indirect: Cell<u32>,
}

impl Expansions {
    /// Runs `bind` on one more definition. Fails with 54001 beyond the limits.
    pub fn expand<T>(&self, bind: impl FnOnce() -> Result<T>) -> Result<T> {
        interrupt::check()?;
        let depth = self.depth.get();
        if depth >= DEPTH_MAX || self.indirect.get() >= INDIRECT_MAX {
            return Err(SqlError::too_deep());
        }
        self.indirect.set(self.indirect.get() + u32::from(depth > 0));
        self.depth.set(depth + 1);
        let bound = stack::with_all(bind);
        self.depth.set(depth);
        bound
    }
}
