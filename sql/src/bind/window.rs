//! Calls with `OVER`: window functions, their windows and frames.

use sqlparser::ast;

use super::{
    build::{marked, settle, text, unify},
    call::plain_args,
    collect::Marker,
    expr::{Clause, ExprBinder},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate, cast, function},
    names::fold,
    parse::Exclusion,
    plan::{Frame, FrameBound, FrameUnit, SortKey, WindowCall, WindowFunction},
    types::{DataType, Interval, Value, convert::CastContext},
};

/// Named windows of one query; each may inherit from the one before.
const NAMED_MAX: usize = 200;

impl ExprBinder<'_> {
    pub(super) fn window_call(
        &mut self,
        call: &ast::Function,
        schema: Option<&str>,
        name: &str,
        over: &ast::WindowType,
    ) -> Result<Expr> {
        if !self.clause.allows_windows() {
            let message = match self.clause {
                Clause::Window => "window function calls cannot be nested".to_owned(),
                Clause::Aggregate => "aggregate function calls cannot contain window function calls".to_owned(),
                other => format!("window functions are not allowed in {}", other.name()),
            };
            return Err(windowing(message));
        }
        let spec = self.window_spec(over, self.windows)?;
        let bound = self.within(Clause::Window, |this| this.bind_window(call, schema, name, &spec))?;
        let ty = bound.ty;
        self.collected.windows.push(bound);
        Ok(marked(Marker::Window(self.collected.windows.len() - 1), ty))
    }

    /// The window with what it inherits from named ones. Each may name only those of `known`, which were defined before it.
    fn window_spec(
        &self,
        over: &ast::WindowType,
        known: &[ast::NamedWindowDefinition],
    ) -> Result<(ast::WindowSpec, Exclusion)> {
        let mut spec = match over {
            ast::WindowType::WindowSpec(spec) => spec.clone(),
            ast::WindowType::NamedWindow(name) => return self.named_window(name, known),
        };
        let (base, exclusion) = Exclusion::take(spec.window_name.take());
        let Some(name) = base else { return Ok((spec, exclusion)) };
        let ((base, _), name) = (self.named_window(&name, known)?, fold(&name));
        if !spec.partition_by.is_empty() {
            return Err(windowing(format!("cannot override PARTITION BY clause of window \"{name}\"")));
        }
        if !spec.order_by.is_empty() && !base.order_by.is_empty() {
            return Err(windowing(format!("cannot override ORDER BY clause of window \"{name}\"")));
        }
        if base.window_frame.is_some() {
            return Err(windowing(format!("cannot copy window \"{name}\" because it has a frame clause")));
        }
        spec.partition_by = base.partition_by;
        spec.order_by.extend(base.order_by);
        Ok((spec, exclusion))
    }

    fn named_window(
        &self,
        name: &ast::Ident,
        known: &[ast::NamedWindowDefinition],
    ) -> Result<(ast::WindowSpec, Exclusion)> {
        if known.len() > NAMED_MAX {
            return Err(SqlError::too_deep());
        }
        let position = known.iter().position(|definition| fold(&definition.0) == fold(name));
        match position.map(|position| (&known[position].1, &known[..position])) {
            Some((ast::NamedWindowExpr::WindowSpec(spec), earlier)) => {
                self.window_spec(&ast::WindowType::WindowSpec(spec.clone()), earlier)
            }
            _ => Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("window \"{}\" does not exist", fold(name)))
                .at(self.binder.position(name.span.start))),
        }
    }

    fn bind_window(
        &mut self,
        call: &ast::Function,
        schema: Option<&str>,
        name: &str,
        (spec, exclusion): &(ast::WindowSpec, Exclusion),
    ) -> Result<WindowCall> {
        let partition_by = self.known_list(&spec.partition_by)?;
        let mut order_by = self.sort_keys(&spec.order_by)?;
        let frame = self.frame(&spec.window_frame.clone().unwrap_or_default(), *exclusion, &mut order_by)?;
        let filter = None;
        if aggregate::is_aggregate(name) {
            // Other aggregates may stand in its arguments: those are computed before.
            let bound = self.bind_aggregate(call, schema, name, Clause::Window)?;
            if bound.distinct || !bound.order_by.is_empty() {
                let what = if bound.distinct { "DISTINCT" } else { "aggregate ORDER BY" };
                return Err(SqlError::new(
                    SqlState::FEATURE_NOT_SUPPORTED,
                    format!("{what} is not implemented for window functions"),
                ));
            }
            let ty = bound.ty;
            let function = WindowFunction::Aggregate(Box::new(bound));
            return Ok(WindowCall { function, args: Vec::new(), filter, partition_by, order_by, frame, ty });
        }
        let Some(function) = WindowFunction::by_name(name) else {
            let message = format!("OVER specified, but {name} is not a window function nor an aggregate function");
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        };
        let mut args: Vec<Expr> = plain_args(call)?.into_iter().map(|arg| self.expr(arg)).collect::<Result<_>>()?;
        if let (Some(value), false) = (args.first(), matches!(function, WindowFunction::Ntile) || args.len() == 3) {
            args[0] = settle(value.clone())?;
        }
        use WindowFunction as W;
        let integer = |arg: &mut Expr| -> Result<()> {
            let taken = std::mem::replace(arg, Expr::boolean(false));
            *arg = cast::coerce(taken, DataType::INT4, -1, CastContext::Implicit)?;
            Ok(())
        };
        let ty = match (&function, args.len()) {
            (W::RowNumber | W::Rank | W::DenseRank, 0) => DataType::INT8,
            (W::PercentRank | W::CumeDist, 0) => DataType::FLOAT8,
            (W::Ntile, 1) => {
                integer(&mut args[0])?;
                DataType::INT4
            }
            (W::FirstValue | W::LastValue, 1) | (W::Lag | W::Lead, 1) => args[0].ty(),
            (W::NthValue, 2) | (W::Lag | W::Lead, 2) => {
                integer(&mut args[1])?;
                args[0].ty()
            }
            (W::Lag | W::Lead, 3) => {
                integer(&mut args[1])?;
                let (both, ty) = unify(name, vec![args[0].clone(), args[2].clone()])?;
                args.iter_mut().step_by(2).zip(both).for_each(|(arg, unified)| *arg = unified);
                ty
            }
            _ => return function::call(name, schema, args).and(Err(SqlError::internal("window function"))),
        };
        Ok(WindowCall { function, args, filter, partition_by, order_by, frame, ty })
    }

    fn frame(&mut self, frame: &ast::WindowFrame, exclusion: Exclusion, order: &mut [SortKey]) -> Result<Frame> {
        use FrameBound::{CurrentRow, Following, Preceding, UnboundedFollowing, UnboundedPreceding};
        let unit = match frame.units {
            ast::WindowFrameUnits::Rows => FrameUnit::Rows,
            ast::WindowFrameUnits::Range => FrameUnit::Range,
            ast::WindowFrameUnits::Groups => FrameUnit::Groups,
        };
        let mut bound = |bound: &ast::WindowFrameBound| match bound {
            ast::WindowFrameBound::CurrentRow => Ok(CurrentRow),
            ast::WindowFrameBound::Preceding(None) => Ok(UnboundedPreceding),
            ast::WindowFrameBound::Following(None) => Ok(UnboundedFollowing),
            ast::WindowFrameBound::Preceding(Some(offset)) => {
                self.offset(offset, frame.units, order, true).map(Preceding)
            }
            ast::WindowFrameBound::Following(Some(offset)) => {
                self.offset(offset, frame.units, order, false).map(Following)
            }
        };
        let (start, end) = (bound(&frame.start_bound)?, frame.end_bound.as_ref().map_or(Ok(CurrentRow), bound)?);
        Err(windowing(match (&start, &end) {
            _ if unit == FrameUnit::Groups && order.is_empty() => "GROUPS mode requires an ORDER BY clause",
            (UnboundedFollowing, _) => "frame start cannot be UNBOUNDED FOLLOWING",
            (_, UnboundedPreceding) => "frame end cannot be UNBOUNDED PRECEDING",
            (CurrentRow, Preceding(_)) => "frame starting from current row cannot have preceding rows",
            (Following(_), Preceding(_) | CurrentRow) => "frame starting from following row cannot have preceding rows",
            _ => return Ok(Frame { unit, start, end, exclusion }),
        }))
    }

    /// A number of rows or groups; for RANGE, the value of the sort key at which the frame begins or ends.
    fn offset(
        &mut self,
        syntax: &ast::Expr,
        units: ast::WindowFrameUnits,
        order: &mut [SortKey],
        precedes: bool,
    ) -> Result<Expr> {
        let offset = self.expr(syntax)?;
        if offset.columns().into_iter().any(|slot| Marker::of(slot).is_none()) {
            return Err(SqlError::new(
                SqlState::INVALID_COLUMN_REFERENCE,
                format!("argument of {units} must not contain variables"),
            ));
        }
        if offset.columns().into_iter().any(|slot| !matches!(Marker::of(slot), Some(Marker::Subquery(_)))) {
            let message = format!("aggregate functions are not allowed in window {units}");
            return Err(SqlError::new(SqlState::GROUPING_ERROR, message));
        }
        if units != ast::WindowFrameUnits::Range {
            return cast::coerce(offset, DataType::INT8, -1, CastContext::Assignment);
        }
        let [key] = order else {
            return Err(windowing("RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column"));
        };
        let refused =
            format!("RANGE with offset PRECEDING/FOLLOWING is not supported for column type {}", key.expr.ty());
        if key.expr.ty() == DataType::TIME {
            // The same order, and sums do not wrap round at midnight.
            key.expr = cast::coerce(key.expr.clone(), DataType::INTERVAL, -1, CastContext::Explicit)?;
        }
        if key.expr.ty() == DataType::TIMETZ {
            let seconds = function::call("date_part", None, vec![text("epoch"), key.expr.clone()])?;
            let second = Value::Interval(Interval { micros: 1_000_000, ..Interval::default() });
            key.expr = function::operator("*", Some(seconds), Expr::constant(second, DataType::INTERVAL))?;
        }
        let ty = match key.expr.ty() {
            DataType::INT2 | DataType::INT4 | DataType::INT8 => DataType::INT8,
            DataType::FLOAT4 | DataType::FLOAT8 => DataType::FLOAT8,
            DataType::NUMERIC => DataType::NUMERIC,
            DataType::DATE | DataType::TIMESTAMP | DataType::TIMESTAMPTZ | DataType::INTERVAL => DataType::INTERVAL,
            _ => return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, refused)),
        };
        if offset.ty() != DataType::UNKNOWN && !cast::can_cast(offset.ty(), ty, CastContext::Implicit) {
            return Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                format!("{refused} and offset type {}", offset.ty()),
            ));
        }
        let sign = if precedes == key.descending { "+" } else { "-" };
        function::operator(sign, Some(key.expr.clone()), cast::coerce(offset, ty, -1, CastContext::Implicit)?)
    }
}

/// Fails with 42P20 if the WINDOW clause has a name twice.
pub(super) fn check_names(windows: &[ast::NamedWindowDefinition]) -> Result<()> {
    let mut names = std::collections::BTreeSet::new();
    match windows.iter().map(|window| fold(&window.0)).find(|name| !names.insert(name.clone())) {
        Some(name) => Err(windowing(format!("window \"{name}\" is already defined"))),
        None => Ok(()),
    }
}

fn windowing(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState("42P20"), message)
}
