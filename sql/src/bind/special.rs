//! Syntax of its own for ordinary functions, and subqueries as expressions.

use sqlparser::ast::{self, Expr as Syntax, Spanned};

use super::{
    build::{compare, distinct, marked, text},
    collect,
    expr::ExprBinder,
    scope::name_parts,
    select::Bound,
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, function, functions::record},
    names::is_bytewise_collation,
    plan::{ApplyKind, Plan},
    types::{DataType, Value},
};

impl ExprBinder<'_> {
    /// A subquery of an expression, one level in.
    pub(super) fn subquery(&mut self, query: &ast::Query) -> Result<Bound> {
        // A default is bound without a look at privileges, and nothing knows that it rests on the tables that it would read.
        if self.clause == super::expr::Clause::Default {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot use subquery in DEFAULT expression"));
        }
        let (mut plan, columns) = self.binder.settled_query(query, Some(&self.names), &self.ctes)?;
        super::outer::take_over(self, &mut plan)?;
        Ok((plan, columns))
    }

    pub(super) fn call_at(&self, name: &str, args: Vec<Expr>, position: Option<u32>) -> Result<Expr> {
        function::call(name, None, args).map_err(|error| error.at(position))
    }

    /// Syntax of its own for ordinary functions.
    pub(super) fn special(&mut self, syntax: &Syntax) -> Result<Expr> {
        let at = self.start(syntax);
        let (name, args): (&str, Vec<Expr>) = match syntax {
            Syntax::Extract { field, expr, .. } => {
                let field = field.to_string().trim_matches('\'').to_lowercase();
                ("extract", vec![text(&field), self.expr(expr)?])
            }
            Syntax::Ceil { expr, .. } => ("ceil", vec![self.expr(expr)?]),
            Syntax::Floor { expr, .. } => ("floor", vec![self.expr(expr)?]),
            Syntax::Position { expr, r#in } => {
                let needle = self.expr(expr)?;
                ("position", vec![self.expr(r#in)?, needle])
            }
            Syntax::Substring { expr, substring_from, substring_for, .. } => {
                let mut args = vec![self.expr(expr)?];
                match (substring_from, substring_for) {
                    (Some(from), _) => args.push(self.expr(from)?),
                    (None, Some(_)) => args.push(Expr::constant(Value::Int4(1), DataType::INT4)),
                    (None, None) => {}
                }
                if let Some(length) = substring_for {
                    args.push(self.expr(length)?);
                }
                if let [_, pattern, escape] = &args[..]
                    && (pattern.ty() == DataType::TEXT
                        || matches!(pattern, Expr::Const { ty: DataType::UNKNOWN, .. })
                            && escape.ty() == DataType::UNKNOWN)
                    && matches!(syntax, Syntax::Substring { shorthand: false, .. })
                {
                    let pattern = self.call_at("similar_to_escape", args.split_off(1), at)?;
                    args.push(pattern);
                }
                ("substring", args)
            }
            Syntax::Trim { trim_where, trim_what, expr, trim_characters } => {
                let name = match trim_where {
                    Some(ast::TrimWhereField::Leading) => "ltrim",
                    Some(ast::TrimWhereField::Trailing) => "rtrim",
                    _ => "btrim",
                };
                let mut args = vec![self.expr(expr)?];
                if let Some(what) = trim_what {
                    args.push(self.expr(what)?);
                }
                for what in trim_characters.iter().flatten() {
                    args.push(self.expr(what)?);
                }
                (name, args)
            }
            Syntax::Overlay { expr, overlay_what, overlay_from, overlay_for } => {
                let mut args = vec![self.expr(expr)?, self.expr(overlay_what)?, self.expr(overlay_from)?];
                if let Some(length) = overlay_for {
                    args.push(self.expr(length)?);
                }
                ("overlay", args)
            }
            Syntax::QualifiedWildcard(name, _) => return self.starred(name),
            Syntax::Wildcard(_) => {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"*\"").at(at));
            }
            _ => return Err(SqlError::unsupported("this expression").at(at)),
        };
        self.call_at(name, args, at)
    }

    pub(super) fn collate(&mut self, inner: &Syntax, collation: &ast::ObjectName) -> Result<Expr> {
        let parts = name_parts(collation)?;
        let name = parts.last().map_or("", String::as_str);
        // Text compares by bytes, which is what "C" asks for and the default is set to.
        if !is_bytewise_collation(name) {
            let message = format!("collation \"{name}\" for encoding \"UTF8\" does not exist");
            return Err(
                SqlError::new(SqlState::UNDEFINED_OBJECT, message).at(self.binder.position(collation.span().start))
            );
        }
        self.expr(inner)
    }

    pub(super) fn scalar(&mut self, query: &ast::Query) -> Result<Expr> {
        let (plan, columns) = self.subquery(query)?;
        let [column] = &columns[..] else { return Err(self.one_column(query)) };
        let ty = column.ty;
        let marker = self.collected.subquery(plan, ApplyKind::Scalar { ty });
        Ok(Expr::Column { slot: marker.slot(), ty })
    }

    /// The fields of a subquery that stands for a row. It runs once for all of them.
    pub(super) fn row_subquery(&mut self, query: &ast::Query) -> Result<Vec<Expr>> {
        let (plan, outputs) = self.subquery(query)?;
        let plan = Plan::Project { expressions: vec![Expr::row(plan.columns())], input: Box::new(plan) };
        let marker = self.collected.subquery(plan, ApplyKind::Scalar { ty: DataType::RECORD });
        let fields = outputs.iter().enumerate();
        fields.map(|(at, output)| record::field(marked(marker, DataType::RECORD), at, output.ty)).collect()
    }

    /// The operands of an operator. Behind a row that is written out, a subquery is a row, too.
    pub(super) fn operands(&mut self, left: &Syntax, right: &Syntax) -> Result<(Expr, Expr)> {
        let first = self.operand(left)?;
        let second = match (left, right) {
            (Syntax::Tuple(_), Syntax::Subquery(query)) => self.row_or_value(query)?,
            (Syntax::Function(call), Syntax::Subquery(query)) if row_fields(call).is_some() => {
                self.row_or_value(query)?
            }
            _ => self.operand(right)?,
        };
        Ok((first, second))
    }

    fn row_or_value(&mut self, query: &ast::Query) -> Result<Expr> {
        let mut fields = self.row_subquery(query)?;
        Ok(if matches!(&fields[..], [row] if row.ty().is_record()) { fields.remove(0) } else { Expr::row(fields) })
    }

    /// `ARRAY(SELECT …)`.
    pub(super) fn array_subquery(&mut self, query: &ast::Query) -> Result<Expr> {
        let (plan, columns) = self.subquery(query)?;
        let [column] = &columns[..] else { return Err(self.one_column(query)) };
        let ty = column.ty.array().or(column.ty.is_array().then_some(column.ty));
        let ty = ty.ok_or_else(|| SqlError::unsupported(format!("an array of {}", column.ty)))?;
        let marker = self.collected.subquery(plan, ApplyKind::Array { element: column.ty });
        Ok(Expr::Column { slot: marker.slot(), ty })
    }

    fn one_column(&self, query: &ast::Query) -> SqlError {
        SqlError::new(SqlState::SYNTAX_ERROR, "subquery must return only one column")
            .at(self.binder.position(query.span().start).map(|position| position.saturating_sub(1).max(1)))
    }

    /// An operand of a comparison. What a literal in a row is depends on the other row.
    pub(super) fn operand(&mut self, syntax: &Syntax) -> Result<Expr> {
        let fields: Vec<&Syntax> = match syntax {
            Syntax::Nested(inner) => return self.operand(inner),
            Syntax::Tuple(fields) => fields.iter().collect(),
            Syntax::Function(function) => match row_fields(function) {
                Some(fields) => fields,
                None => return self.expr(syntax),
            },
            _ => return self.expr(syntax),
        };
        fields.into_iter().map(|field| self.operand(field)).collect::<Result<_>>().map(Expr::row)
    }

    pub(super) fn distinct(&mut self, left: &Syntax, right: &Syntax, negated: bool) -> Result<Expr> {
        let (a, b) = (self.operand(left)?, self.operand(right)?);
        distinct(a, b, negated).map_err(|error| error.at(self.operator_position(left)))
    }

    /// `left OP ANY (subquery)`.
    pub(super) fn quantified(&mut self, left: &Syntax, name: &str, query: &ast::Query, all: bool) -> Result<Expr> {
        let operand = self.operand(left)?;
        let (plan, columns) = self.subquery(query)?;
        let operands = match operand {
            Expr::Row { fields, .. } => fields,
            other => vec![other],
        };
        if operands.len() != columns.len() {
            let many = if columns.len() > operands.len() { "many" } else { "few" };
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("subquery has too {many} columns"))
                .at(self.operator_position(left)));
        }
        let right = columns
            .iter()
            .enumerate()
            .map(|(index, column)| Expr::Column { slot: collect::SUBPLAN_COLUMN + index, ty: column.ty });
        let (operand, right) = match operands.len() {
            1 => (operands.into_iter().next(), right.into_iter().next()),
            _ => (Some(Expr::row(operands)), Some(Expr::row(right.collect()))),
        };
        let (Some(operand), Some(right)) = (operand, right) else {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "subquery has too few columns"));
        };
        let comparison = compare(name, operand, right).map_err(|error| error.at(self.operator_position(left)))?;
        if comparison.ty() != DataType::BOOL {
            let message = "operator of a quantified comparison must yield boolean";
            return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message).at(self.operator_position(left)));
        }
        let marker = self.collected.subquery(plan, ApplyKind::Quantified { comparison, all });
        Ok(Expr::Column { slot: marker.slot(), ty: DataType::BOOL })
    }
}

/// The fields of `ROW(…)`, where it names each.
pub(super) fn row_fields(function: &ast::Function) -> Option<Vec<&Syntax>> {
    let ast::FunctionArguments::List(list) = &function.args else { return None };
    let field = |arg| match arg {
        &ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ref field)) => Some(field),
        _ => None,
    };
    let fields = list.args.iter().map(field).collect();
    if function.name.to_string().eq_ignore_ascii_case("row") { fields } else { None }
}
