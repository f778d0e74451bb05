//! Items of a select list: their expressions, names and types.

use sqlparser::ast::{self, SetExpr, Spanned};

use super::{
    collect::{Marker, renumber, resolve},
    early::together,
    expr::ExprBinder,
    scope::{column_and_rest, qualified},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    plan::{OutputColumn, Plan},
    types::{DataType, name::split_qualified, parse_type_name, registry, user::Attribute},
};

/// An item of a select list or RETURNING.
pub(super) struct SelectItem {
    pub expr: Expr,
    pub column: OutputColumn,
    /// Which item of the written list it is; `None`: a column of `*`, or one that was added.
    pub written: Option<usize>,
}

impl ExprBinder<'_> {
    pub(super) fn select_items(&mut self, projection: &[ast::SelectItem]) -> Result<Vec<SelectItem>> {
        let mut items = Vec::with_capacity(projection.len());
        for (written, item) in projection.iter().enumerate() {
            match item {
                ast::SelectItem::UnnamedExpr(syntax) if super::field::is_star(syntax) => {
                    let record = self.record_of(syntax)?;
                    items.extend(self.all_fields(record)?.into_iter().map(SelectItem::of_field));
                }
                ast::SelectItem::UnnamedExpr(syntax) => items.push(self.select_item(syntax, None, written)?),
                ast::SelectItem::ExprWithAlias { expr, alias } => {
                    items.push(self.select_item(expr, Some(fold(alias)), written)?);
                }
                ast::SelectItem::Wildcard(_) => {
                    if self.names.scope.tables.is_empty() {
                        let message = "SELECT * with no tables specified is not valid";
                        return Err(
                            SqlError::new(SqlState::SYNTAX_ERROR, message).at(self.binder.position(item.span().start))
                        );
                    }
                    let columns = self.names.scope.columns.iter().filter(|column| !column.hidden);
                    columns.clone().for_each(|column| self.binder.uses(column.origin));
                    items.extend(columns.map(SelectItem::of_column));
                }
                ast::SelectItem::QualifiedWildcard(ast::SelectItemQualifiedWildcardKind::ObjectName(name), _) => {
                    let (schema, table) = qualified(name)?;
                    let Some(columns) = self.names.table_columns(schema.as_deref(), &table) else {
                        let record =
                            self.starred(name).map_err(|error| error.at(self.binder.position(name.span().start)))?;
                        items.extend(self.all_fields(record)?.into_iter().map(SelectItem::of_field));
                        continue;
                    };
                    columns.iter().for_each(|column| self.binder.uses(column.origin));
                    items.extend(columns.iter().map(SelectItem::of_column));
                }
                _ => return Err(SqlError::unsupported("this item of a select list")),
            }
        }
        Ok(items)
    }

    fn select_item(&mut self, syntax: &ast::Expr, alias: Option<String>, written: usize) -> Result<SelectItem> {
        let (typmod, origin) = match syntax {
            ast::Expr::Identifier(ident) => {
                let found = self.names.column(&fold(ident)).unwrap_or(None);
                found.map_or((-1, None), |found| (found.typmod, found.origin))
            }
            ast::Expr::CompoundIdentifier(parts) => self.compound(parts).map(|found| (found.typmod, found.origin))?,
            _ => (-1, None),
        };
        let expr = self.expr(syntax)?;
        let mut typmod = if typmod == -1 { expr.typmod() } else { typmod };
        if expr.ty() == DataType::RECORD
            && let Some(fields) = self.fields_of(&expr)
        {
            let mut records = self.binder.records.borrow_mut();
            typmod = records.len() as i32;
            records.push(fields);
        }
        // A cast of a literal has become a constant.
        if let (-1, ast::Expr::Cast { data_type, .. }) = (typmod, syntax) {
            typmod = self.binder.data_type(data_type)?.1;
        }
        let name = alias.unwrap_or_else(|| figure_name(syntax).unwrap_or_else(|| "?column?".to_owned()));
        let column = OutputColumn { name, ty: expr.ty(), typmod, origin, domain: self.domain_of(syntax, &expr) };
        Ok(SelectItem { expr, column, written: Some(written) })
    }

    /// Window functions on top of the (grouped) plan.
    pub(super) fn put_windows(&mut self, mut plan: Plan, items: &mut [SelectItem]) -> Result<Plan> {
        let mut windows = std::mem::take(&mut self.collected.windows);
        if windows.is_empty() {
            return Ok(plan);
        }
        self.collected.early.guard_windows(&mut windows);
        plan = together(
            |visit| windows.iter_mut().for_each(|call| call.for_each_expr_mut(visit)),
            |exprs| self.collected.attach(plan, exprs),
        )?;
        let width = plan.width();
        plan = Plan::Window { input: Box::new(plan), calls: windows };
        let map = &mut |slot| match Marker::of(slot) {
            Some(Marker::Window(index)) => Some(width + index),
            _ => None,
        };
        items.iter_mut().for_each(|item| renumber(&mut item.expr, map));
        self.collected.for_each_pending(&mut |expr| renumber(expr, map));
        Ok(plan)
    }

    /// Set-returning functions on top of that.
    pub(super) fn put_sets(&mut self, plan: Plan, items: &mut [SelectItem]) -> Result<Plan> {
        let mut exprs: Vec<&mut Expr> = items.iter_mut().map(|item| &mut item.expr).collect();
        let (plan, slots) = self.collected.expand(plan, &mut exprs)?;
        self.collected.for_each_pending(&mut |expr| resolve(expr, &slots));
        Ok(plan)
    }
}

impl SelectItem {
    fn of_field((Attribute { name, ty, typmod }, expr): (Attribute, Expr)) -> SelectItem {
        SelectItem { expr, column: OutputColumn { name, ty, typmod, origin: None, domain: None }, written: None }
    }

    fn of_column(column: &super::scope::ScopeColumn) -> SelectItem {
        SelectItem {
            expr: column.expr.clone(),
            column: OutputColumn {
                name: column.name.clone(),
                ty: column.expr.ty(),
                typmod: column.typmod,
                origin: column.origin,
                domain: column.domain,
            },
            written: None,
        }
    }
}

pub(super) fn is_marker(expr: &Expr, test: impl Fn(Marker) -> bool) -> bool {
    matches!(expr, Expr::Column { slot, .. } if Marker::of(*slot).is_some_and(test))
}

/// The name PostgreSQL gives an unnamed column (`FigureColname`); `None`: it has none of its own.
fn figure_name(syntax: &ast::Expr) -> Option<String> {
    use ast::Expr as E;
    Some(match syntax {
        E::Identifier(ident) => fold(ident),
        E::CompoundIdentifier(parts) => fold(parts.last()?),
        E::Nested(inner) | E::Collate { expr: inner, .. } => return figure_name(inner),
        E::CompoundFieldAccess { root, access_chain } => {
            let field = access_chain.iter().rev().find_map(|access| match access {
                ast::AccessExpr::Dot(E::Identifier(field)) => Some(fold(field)),
                _ => None,
            });
            if field.is_some() {
                return field;
            }
            let (qualified, _) = column_and_rest(root, access_chain);
            return figure_name(qualified.as_ref().unwrap_or(root));
        }
        E::Function(function) => qualified(&function.name).ok()?.1,
        E::Cast { expr, data_type, .. } => {
            return figure_name(expr).filter(|_| !has_weak_name(expr)).or_else(|| type_name(data_type));
        }
        E::TypedString(typed) => return type_name(&typed.data_type),
        E::Interval(_) => "interval".to_owned(),
        E::Case { else_result, .. } => {
            let named = else_result.as_deref().filter(|result| !has_weak_name(result)).and_then(figure_name);
            named.unwrap_or_else(|| "case".to_owned())
        }
        E::Exists { negated: false, .. } => "exists".to_owned(),
        E::Array(_) => "array".to_owned(),
        E::Tuple(_) => "row".to_owned(),
        E::Subquery(query) => {
            let SetExpr::Select(select) = &*query.body else { return None };
            return match select.projection.first()? {
                ast::SelectItem::UnnamedExpr(inner) => figure_name(inner),
                ast::SelectItem::ExprWithAlias { alias, .. } => Some(fold(alias)),
                _ => None,
            };
        }
        E::Extract { .. } => "extract".to_owned(),
        E::Ceil { .. } => "ceil".to_owned(),
        E::Floor { .. } => "floor".to_owned(),
        E::Position { .. } => "position".to_owned(),
        E::Substring { shorthand: true, .. } => "substr".to_owned(),
        E::BinaryOp { op: ast::BinaryOperator::Overlaps, .. } => "overlaps".to_owned(),
        E::Substring { .. } => "substring".to_owned(),
        E::Overlay { .. } => "overlay".to_owned(),
        E::AtTimeZone { .. } => "timezone".to_owned(),
        E::Trim { trim_where, .. } => match trim_where {
            Some(ast::TrimWhereField::Leading) => "ltrim".to_owned(),
            Some(ast::TrimWhereField::Trailing) => "rtrim".to_owned(),
            _ => "btrim".to_owned(),
        },
        E::Value(ast::ValueWithSpan { value: ast::Value::Boolean(_), .. }) => "bool".to_owned(),
        _ => return None,
    })
}

/// Whether an expression is named only after a type or a keyword. Such a name gives way to that of a cast or a CASE around it.
fn has_weak_name(syntax: &ast::Expr) -> bool {
    use ast::Expr as E;
    match syntax {
        E::Nested(inner) | E::Collate { expr: inner, .. } | E::Cast { expr: inner, .. } => has_weak_name(inner),
        E::Case { else_result, .. } => else_result.as_deref().is_none_or(has_weak_name),
        E::TypedString(_) | E::Interval(_) | E::Value(_) => true,
        E::Subquery(_) => false,
        other => figure_name(other).is_none(),
    }
}

fn type_name(ty: &ast::DataType) -> Option<String> {
    match parse_type_name(ty.to_string().trim_end_matches("[]")) {
        Ok((ty, _)) => registry::get(ty).map(|info| info.name.to_owned()),
        // One that a user has made, or none.
        Err(_) => split_qualified(ty.to_string().trim_end_matches("[]")).pop(),
    }
}
