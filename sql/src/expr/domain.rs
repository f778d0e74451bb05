//! What domains ask of their values.

use serde::{Deserialize, Serialize};

use super::{EvalContext, Expr};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{DataType, Value},
};

/// The constraints of a domain and of those that it was made over, bound.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DomainChecks {
    pub domain: DataType,
    /// Schema and name, for errors.
    pub schema: String,
    pub name: String,
    pub not_null: bool,
    /// Name and condition, over a row that has the value as its only column. In the order in which they count.
    pub checks: Vec<(String, Expr)>,
    /// Those of the fields of a record by position, or of all elements of an array.
    pub parts: Vec<(usize, DomainChecks)>,
}

impl DomainChecks {
    /// Returns checks that every value passes.
    pub fn none(domain: DataType) -> DomainChecks {
        DomainChecks {
            domain,
            schema: String::new(),
            name: String::new(),
            not_null: false,
            checks: Vec::new(),
            parts: Vec::new(),
        }
    }

    /// Returns all conditions, those of parts included.
    pub fn conditions(&self) -> Vec<&Expr> {
        self.checks
            .iter()
            .map(|(_, condition)| condition)
            .chain(self.parts.iter().flat_map(|(_, part)| part.conditions()))
            .collect()
    }

    /// 23502 or 23514 when the value is none of the domain.
    pub fn check(&self, value: &Value, context: &EvalContext) -> Result<()> {
        self.each_condition(value, &mut |checks, (name, condition), value| {
            checks.judge(name, &condition.eval(std::slice::from_ref(value), context)?)
        })
    }

    /// Visits each condition with the part of the value that it is about. 23502 for a NULL that must not be.
    pub(crate) fn each_condition<'c>(
        &'c self,
        value: &'c Value,
        visit: &mut impl FnMut(&'c DomainChecks, &'c (String, Expr), &'c Value) -> Result<()>,
    ) -> Result<()> {
        for (position, part) in &self.parts {
            match value {
                // A row of a table may be one that was not found, whatever its domains say.
                Value::Record(record) if self.domain.relation().is_some() && record.get(*position).is_null() => {}
                Value::Record(record) => part.each_condition(record.get(*position), visit)?,
                Value::Array(array) => array.items().try_for_each(|item| part.each_condition(item, visit))?,
                _ => {}
            }
        }
        if self.not_null && value.is_null() {
            let message = format!("domain {} does not allow null values", self.domain);
            return Err(SqlError::new(SqlState::NOT_NULL_VIOLATION, message).data_type(&self.schema, &self.name));
        }
        self.checks.iter().try_for_each(|check| visit(self, check, value))
    }

    /// 23514 where the condition of this name has come out false. NULL passes.
    pub(crate) fn judge(&self, name: &str, outcome: &Value) -> Result<()> {
        let Value::Bool(false) = outcome else { return Ok(()) };
        let message = format!("value for domain {} violates check constraint \"{name}\"", self.domain);
        Err(SqlError::new(SqlState::CHECK_VIOLATION, message).data_type(&self.schema, &self.name).constraint(name))
    }
}
