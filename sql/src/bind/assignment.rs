//! The SET clause of UPDATE and of ON CONFLICT DO UPDATE.

use sqlparser::ast::{self, Spanned};

use super::{
    call::plain_args,
    change::{is_default, is_generated},
    expr::ExprBinder,
    place::Place,
    written::Written,
};
use crate::{
    catalog::Identity,
    error::{Result, SqlError, SqlState},
    expr::Expr,
    parse::Event,
    plan::table_of,
};

/// Returns the positions of the columns that are set, and their new values.
pub(super) fn bind(
    expressions: &mut ExprBinder<'_>,
    written: &Written,
    clause: &[ast::Assignment],
) -> Result<Vec<(usize, Expr)>> {
    let mut assignments = Assignments { expressions, written, bound: Vec::new() };
    for ast::Assignment { target, value } in clause {
        match target {
            ast::AssignmentTarget::ColumnName(name) => assignments.one(name, value)?,
            ast::AssignmentTarget::Tuple(names) => assignments.several(names, value)?,
        }
    }
    // PostgreSQL evaluates them in the order of the columns.
    assignments.bound.sort_by_key(|(place, _)| place.position);
    Ok(assignments.bound.into_iter().map(|(place, value)| (place.position, value)).collect())
}

struct Assignments<'a, 'b> {
    expressions: &'a mut ExprBinder<'b>,
    written: &'a Written,
    /// For each column the last place that was set in it, and its whole value.
    bound: Vec<(Place, Expr)>,
}

impl Assignments<'_, '_> {
    fn one(&mut self, name: &ast::ObjectName, syntax: &ast::Expr) -> Result<()> {
        let place = self.place(name, is_default(syntax))?;
        let value = self.expressions.value_for(&place, self.written, syntax)?;
        self.add(place, value)
    }

    fn several(&mut self, names: &[ast::ObjectName], syntax: &ast::Expr) -> Result<()> {
        let values = match syntax {
            ast::Expr::Nested(inner) => return self.several(names, inner),
            ast::Expr::Tuple(values) => values.iter().collect(),
            ast::Expr::Function(call) if call.name.to_string().eq_ignore_ascii_case("row") => match plain_args(call) {
                Ok(values) => values,
                Err(_) => return self.expressions.row_fields(call).and_then(|fields| self.each(names, fields)),
            },
            ast::Expr::Subquery(query) => {
                return self.expressions.row_subquery(query).and_then(|fields| self.each(names, fields));
            }
            other if names.len() == 1 => vec![other],
            _ => return Err(SqlError::unsupported("this source of a multiple-column assignment")),
        };
        must_match(names.len(), values.len())?;
        names.iter().zip(values).try_for_each(|(name, value)| self.one(name, value))
    }

    fn each(&mut self, names: &[ast::ObjectName], values: Vec<Expr>) -> Result<()> {
        must_match(names.len(), values.len())?;
        for (name, value) in names.iter().zip(values) {
            let place = self.place(name, false)?;
            let value = place.coerce(value)?;
            self.add(place, value)?;
        }
        Ok(())
    }

    fn add(&mut self, place: Place, value: Expr) -> Result<()> {
        let slot = place.position;
        let before = match self.bound.iter().position(|(earlier, _)| earlier.position == slot) {
            Some(earlier) => self.bound.remove(earlier).1,
            None => Expr::Column { slot, ty: self.written.table.columns()[slot].ty },
        };
        let value = place.assign(before, value)?;
        self.bound.push((place, value));
        Ok(())
    }

    fn place(&mut self, name: &ast::ObjectName, to_default: bool) -> Result<Place> {
        let place = Place::bind(self.expressions, self.written, name, Event::Update)?;
        let table = table_of(&self.written.table);
        let column = &table.columns[place.position];
        if self.bound.iter().any(|(earlier, _)| earlier.clashes(&place)) {
            let message = format!("multiple assignments to same column \"{}\"", column.name);
            return Err(
                SqlError::new(SqlState::SYNTAX_ERROR, message).at(self.expressions.binder.position(name.span().start))
            );
        }
        if !to_default && (column.identity == Some(Identity::Always) || is_generated(table, column)) {
            let message = format!("column \"{}\" can only be updated to DEFAULT", column.name);
            let how = if column.identity.is_some() {
                "an identity column defined as GENERATED ALWAYS"
            } else {
                "a generated column"
            };
            return Err(
                SqlError::new(SqlState("428C9"), message).detail(format!("Column \"{}\" is {how}.", column.name))
            );
        }
        Ok(place)
    }
}

impl ExprBinder<'_> {
    /// Binds an expression, or DEFAULT, as a value of the place's type.
    pub(super) fn value_for(&mut self, place: &Place, written: &Written, syntax: &ast::Expr) -> Result<Expr> {
        if is_default(syntax) {
            return place.default(self, written);
        }
        let value = place.coerce(self.expr(syntax)?).map_err(|error| error.at(self.start(syntax)))?;
        self.with_literals(value, syntax)
    }
}

fn must_match(columns: usize, values: usize) -> Result<()> {
    let message = "number of columns does not match number of values";
    if columns == values { Ok(()) } else { Err(SqlError::new(SqlState::SYNTAX_ERROR, message)) }
}
