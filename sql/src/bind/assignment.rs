//! The SET clause of UPDATE and of ON CONFLICT DO UPDATE.

use std::sync::Arc;

use auth::privilege::Privileges;
use sqlparser::ast::{self, Spanned};

use super::{
    Binder,
    build::marked,
    call::plain_args,
    change::{is_default, is_generated},
    expr::ExprBinder,
    scope::name_parts,
};
use crate::{
    catalog::{Identity, Relation},
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, functions::record},
    plan::{ApplyKind, Plan, table_of},
    types::DataType,
};

impl Binder<'_> {
    pub(super) fn assignments(
        &self,
        assignments: &[ast::Assignment],
        relation: &Arc<Relation>,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<Vec<(usize, Expr)>> {
        let mut bound: Vec<(usize, Expr)> = Vec::with_capacity(assignments.len());
        for assignment in assignments {
            match &assignment.target {
                ast::AssignmentTarget::ColumnName(name) => {
                    self.assign(&mut bound, relation, name, &assignment.value, expressions)?;
                }
                ast::AssignmentTarget::Tuple(names) => {
                    let mut value = &assignment.value;
                    while let ast::Expr::Nested(inner) = value {
                        value = inner;
                    }
                    let values = match value {
                        ast::Expr::Tuple(values) => values.iter().collect(),
                        ast::Expr::Function(call) if call.name.to_string().eq_ignore_ascii_case("row") => {
                            plain_args(call)?
                        }
                        ast::Expr::Subquery(query) if names.len() > 1 => {
                            self.assign_from_subquery(&mut bound, relation, names, query, expressions)?;
                            continue;
                        }
                        other if names.len() == 1 => vec![other],
                        _ => return Err(SqlError::unsupported("this source of a multiple-column assignment")),
                    };
                    must_match(names.len(), values.len())?;
                    for (name, value) in names.iter().zip(values) {
                        self.assign(&mut bound, relation, name, value, expressions)?;
                    }
                }
            }
        }
        Ok(bound)
    }

    fn assign(
        &self,
        bound: &mut Vec<(usize, Expr)>,
        relation: &Arc<Relation>,
        name: &ast::ObjectName,
        value: &ast::Expr,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<()> {
        let field = self.assigned_field(relation, &name_parts(name)?);
        let position = match &field {
            Some((position, _)) => *position,
            None => self.target_column(relation, name)?,
        };
        if field.is_none() && self.assign_part(bound, (relation, position), value, expressions)? {
            return Ok(());
        }
        let column = &table_of(relation).columns[position];
        self.need_column(relation, Privileges::UPDATE, column.id);
        if let Some((_, field)) = &field {
            // Several fields of one column may be set.
            let earlier = bound.iter().position(|(assigned, _)| *assigned == position);
            let before = match earlier {
                Some(earlier) => bound.remove(earlier).1,
                None => expressions.expr(&ast::Expr::Identifier(ast::Ident::with_quote('"', &column.name)))?,
            };
            let new = self.with_field(before, &column.name, field, expressions.expr(value)?);
            let new = new.map_err(|error| error.at(self.position(name.span().start)))?;
            bound.push((position, expressions.with_literals(new, value)?));
            return Ok(());
        }
        self.must_be_assignable(bound, (relation, position), name, is_default(value))?;
        let expr = if is_default(value) {
            self.default(table_of(relation), column, expressions)?
        } else {
            let expr = expressions.expr(value)?;
            let expr = cast::coerce_assignment(expr, &column.name, column.ty, column.typmod)
                .map_err(|error| error.at(expressions.start(value)))?;
            expressions.with_literals(expr, value)?
        };
        bound.push((position, expr));
        Ok(())
    }

    /// `SET (a, b) = (SELECT …)`: the subquery runs once for a row and gives a record.
    fn assign_from_subquery(
        &self,
        bound: &mut Vec<(usize, Expr)>,
        relation: &Arc<Relation>,
        names: &[ast::ObjectName],
        query: &ast::Query,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<()> {
        let (plan, outputs) = expressions.subquery(query)?;
        must_match(names.len(), outputs.len())?;
        let fields = outputs.iter().enumerate().map(|(slot, output)| Expr::Column { slot, ty: output.ty });
        let plan = Plan::Project { input: Box::new(plan), expressions: vec![Expr::row(fields.collect())] };
        let marker = expressions.collected.subquery(plan, ApplyKind::Scalar { ty: DataType::RECORD });
        for (field, (name, output)) in names.iter().zip(&outputs).enumerate() {
            let position = self.target_column(relation, name)?;
            let column = &table_of(relation).columns[position];
            self.need_column(relation, Privileges::UPDATE, column.id);
            self.must_be_assignable(bound, (relation, position), name, false)?;
            let value = record::field(marked(marker, DataType::RECORD), field, output.ty)?;
            bound.push((position, cast::coerce_assignment(value, &column.name, column.ty, column.typmod)?));
        }
        Ok(())
    }

    fn must_be_assignable(
        &self,
        bound: &[(usize, Expr)],
        (relation, position): (&Arc<Relation>, usize),
        name: &ast::ObjectName,
        to_default: bool,
    ) -> Result<()> {
        let column = &table_of(relation).columns[position];
        if bound.iter().any(|(assigned, _)| *assigned == position) {
            let message = format!("multiple assignments to same column \"{}\"", column.name);
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(self.position(name.span().start)));
        }
        if !to_default && (column.identity == Some(Identity::Always) || is_generated(table_of(relation), column)) {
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
        Ok(())
    }
}

fn must_match(columns: usize, values: usize) -> Result<()> {
    let message = "number of columns does not match number of values";
    if columns == values { Ok(()) } else { Err(SqlError::new(SqlState::SYNTAX_ERROR, message)) }
}
