//! The columns of logical plans (`plan::logical`), which go by ids and have no place in a row.

use std::{cell::Cell, collections::BTreeSet};

use super::Expr;
use crate::types::DataType;

/// The id of a column within one statement. It stays the same wherever the column or its reader is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VariableId(u32);

impl VariableId {
    pub(crate) fn number(self) -> usize {
        self.0 as usize
    }
}

pub(crate) type Ids = BTreeSet<VariableId>;

/// A column of a logical plan, or a reference to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Variable {
    pub id: VariableId,
    /// A reference may take the column for another type with the same values.
    pub ty: DataType,
}

/// The source of one statement's ids.
#[derive(Default)]
pub(crate) struct Variables(Cell<u32>);

impl Variables {
    pub fn new_id(&self) -> VariableId {
        VariableId(self.0.replace(self.0.get() + 1))
    }

    pub fn new_variable(&self, ty: DataType) -> Variable {
        Variable { id: self.new_id(), ty }
    }
}

impl Expr {
    /// Returns the id, if the expression is nothing but a variable.
    pub(crate) fn as_variable(&self) -> Option<VariableId> {
        if let Expr::Variable(variable) = self { Some(variable.id) } else { None }
    }

    /// Returns the ids of all variables in it.
    pub(crate) fn variables(&self) -> Ids {
        let mut ids = Ids::new();
        self.walk(&mut |part| ids.extend(part.as_variable()));
        ids
    }

    /// Returns true if it has one of these variables.
    pub(crate) fn reads(&self, ids: &Ids) -> bool {
        self.any(&mut |part| part.as_variable().is_some_and(|id| ids.contains(&id)))
    }

    /// Replaces each variable for which `definition` has an expression.
    pub(crate) fn substitute(&mut self, definition: &dyn Fn(Variable) -> Option<Expr>) {
        self.walk_mut(&mut |part| {
            if let Expr::Variable(variable) = part
                && let Some(expr) = definition(*variable)
            {
                *part = expr;
            }
        });
    }
}
