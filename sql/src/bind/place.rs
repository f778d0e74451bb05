//! What an assignment or an INSERT gives a value to: a column, or a part of one such as `home.street` and `tags[2:3]`.

use sqlparser::ast::{self, AccessExpr, Spanned};

use super::{build::check_copies, expr::ExprBinder, scope::name_parts, subscript::Subscripts, written::Written};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, functions::record},
    names::fold,
    parse::{self, Event},
    types::DataType,
};

#[derive(Clone)]
pub(super) struct Place {
    /// Of the column, in the table that is written.
    pub position: usize,
    steps: Vec<Step>,
    /// Of the column or of the last field, for errors.
    name: String,
    pub ty: DataType,
    pub typmod: i32,
    /// False where UPDATE names a column of a view that has no default of its own: DEFAULT is NULL there.
    has_default: bool,
}

#[derive(Clone)]
enum Step {
    Field { position: usize, count: usize, ty: DataType },
    Subscripts(Subscripts),
}

impl Place {
    /// Returns the whole column at a position of the relation that the statement names.
    pub fn column(expressions: &ExprBinder<'_>, written: &Written, position: usize, event: Event) -> Result<Place> {
        let name = written.named().columns()[position].name.clone();
        let has_default = event == Event::Insert
            || written.named().view().is_none()
            || written.named().columns()[position].default.is_some();
        let position = written.position(expressions.binder, position, event)?;
        let column = &written.table.columns()[position];
        Ok(Place { position, steps: Vec::new(), name, ty: column.ty, typmod: column.typmod, has_default })
    }

    /// Binds a target as it was written.
    pub fn bind(
        expressions: &mut ExprBinder<'_>,
        written: &Written,
        target: &ast::ObjectName,
        event: Event,
    ) -> Result<Place> {
        let at = expressions.binder.position(target.span().start);
        let name = name_parts(target)?.into_iter().next().unwrap_or_default();
        let position = written.named().columns().iter().position(|column| column.name == name).ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", written.named().name);
            SqlError::new(SqlState::UNDEFINED_COLUMN, message).at(at)
        })?;
        let mut place = Place::column(expressions, written, position, event)?;
        for part in super::subscript::steps(&parse::indirection(target)?) {
            let step = match part {
                [AccessExpr::Dot(ast::Expr::Identifier(field))] => place.field(expressions, fold(field)),
                _ => expressions.subscripts(place.ty, part).map(|subscripts| {
                    place.ty = subscripts.result_type(place.ty);
                    Step::Subscripts(subscripts)
                }),
            };
            place.steps.push(step.map_err(|error| error.without_position().at(at))?);
        }
        Ok(place)
    }

    fn field(&mut self, expressions: &ExprBinder<'_>, field: String) -> Result<Step> {
        let Place { name, ty, .. } = &*self;
        let refused = |state, reason: String| {
            SqlError::new(state, format!("cannot assign to field \"{field}\" of column \"{name}\" because {reason}"))
        };
        let fields = expressions
            .binder
            .attributes(*ty)
            .ok_or_else(|| refused(SqlState::DATATYPE_MISMATCH, format!("its type {ty} is not a composite type")))?;
        let position = fields
            .iter()
            .position(|known| known.name == field)
            .ok_or_else(|| refused(SqlState::UNDEFINED_COLUMN, format!("there is no such column in data type {ty}")))?;
        (self.name, self.ty, self.typmod) = (field, fields[position].ty, fields[position].typmod);
        Ok(Step::Field { position, count: fields.len(), ty: self.ty })
    }

    pub fn is_whole(&self) -> bool {
        self.steps.is_empty()
    }

    /// Returns true if one statement cannot give values to both.
    pub fn clashes(&self, other: &Place) -> bool {
        self.position == other.position && (self.is_whole() || other.is_whole())
    }

    /// Converts a value to the type of the place.
    pub fn coerce(&self, value: Expr) -> Result<Expr> {
        let (Place { name, ty, .. }, from) = (self, value.ty());
        cast::coerce_assignment(value, name, *ty, self.typmod).map_err(|error| match self.steps.last() {
            Some(Step::Subscripts(_)) if error.state() == SqlState::DATATYPE_MISMATCH => error.message(format!(
                "subscripted assignment to \"{name}\" requires type {ty} but expression is of type {from}"
            )),
            _ => error,
        })
    }

    /// Returns the value that DEFAULT stands for.
    pub fn default(&self, expressions: &mut ExprBinder<'_>, written: &Written) -> Result<Expr> {
        let table = crate::plan::table_of(&written.table);
        let part = match self.steps.first() {
            None if !self.has_default => return Ok(Expr::null(self.ty)),
            None => return expressions.binder.default(table, &table.columns[self.position], expressions),
            Some(Step::Field { .. }) => "a subfield",
            Some(Step::Subscripts(_)) => "an array element",
        };
        Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, format!("cannot set {part} to DEFAULT")))
    }

    /// Returns the column, which was `before`, with `value` in this place.
    pub fn assign(&self, before: Expr, value: Expr) -> Result<Expr> {
        check_copies(&before, self.steps.len())?;
        if before.levels() + self.steps.len() > super::NODES_MAX {
            return Err(SqlError::too_deep());
        }
        assign(&self.steps, before, value)
    }
}

fn assign(steps: &[Step], whole: Expr, value: Expr) -> Result<Expr> {
    match steps {
        [] => Ok(value),
        [Step::Field { position, count, ty }, rest @ ..] => {
            let part = assign(rest, record::field(whole.clone(), *position, *ty)?, value)?;
            record::with_field(whole, *position, *count, part)
        }
        [Step::Subscripts(subscripts), rest @ ..] => {
            let part = assign(rest, subscripts.read(whole.clone())?, value)?;
            subscripts.write(whole, part)
        }
    }
}
