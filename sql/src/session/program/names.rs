//! What the names in the SQL of a PL/pgSQL function mean.

use std::cell::RefCell;

use super::frame::{Slot, Source};
use crate::{
    bind::Variables,
    error::{Result, SqlError, SqlState},
    expr::Expr,
    plpgsql::{self, Function, syntax::Precedence},
    session::Session,
    types::{DataType, user::Attribute},
};

/// How names are looked up at one place of a body.
pub(super) struct Names<'f> {
    function: &'f Function,
    slots: &'f [Slot],
    scope: usize,
    /// As `plpgsql.variable_conflict` says.
    usual: Precedence,
    pub sources: RefCell<Vec<Source>>,
    pub looked_into: RefCell<Vec<usize>>,
}

impl<'f> Names<'f> {
    pub fn new(function: &'f Function, slots: &'f [Slot], scope: usize, session: &Session) -> Names<'f> {
        let setting = session.variables.settings.show("plpgsql.variable_conflict");
        let usual = setting.and_then(|name| Precedence::named(&name.to_ascii_lowercase())).unwrap_or_default();
        Names { function, slots, scope, usual, sources: RefCell::default(), looked_into: RefCell::default() }
    }

    fn parameter(&self, source: Source, ty: DataType) -> Expr {
        let mut sources = self.sources.borrow_mut();
        let index = sources.iter().position(|known| *known == source).unwrap_or_else(|| {
            sources.push(source);
            sources.len() - 1
        });
        Expr::Parameter { index, ty }
    }
}

impl Variables for Names<'_> {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        let Some((variable, count)) = plpgsql::find(&self.function.scopes, self.scope, names) else { return Ok(None) };
        let slot = &self.slots[variable];
        match &names[count..] {
            [] => {
                if slot.ty.is_record() {
                    self.looked_into.borrow_mut().push(variable);
                }
                Ok(Some(self.parameter(Source::Variable(variable), slot.ty)))
            }
            [field] if slot.ty.is_record() => {
                self.looked_into.borrow_mut().push(variable);
                let name = &self.function.variables[variable].name;
                let (position, column) = field_of(slot, name, field)?;
                Ok(Some(self.parameter(Source::Field(variable, position), column.ty)))
            }
            _ => Ok(None),
        }
    }

    fn precedence(&self) -> Precedence {
        self.function.precedence.unwrap_or(self.usual)
    }
}

pub(super) fn field_of<'s>(slot: &'s Slot, record: &str, field: &str) -> Result<(usize, &'s Attribute)> {
    let Some(shape) = &slot.shape else {
        let message = format!("record \"{record}\" is not assigned yet");
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .detail("The tuple structure of a not-yet-assigned record is indeterminate."));
    };
    shape.0.iter().enumerate().find(|(_, column)| column.name == *field).ok_or_else(|| {
        SqlError::new(SqlState::UNDEFINED_COLUMN, format!("record \"{record}\" has no field \"{field}\""))
    })
}
