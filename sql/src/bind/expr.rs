//! Expressions.

use std::collections::BTreeMap;

use sqlparser::ast::{self, BinaryOperator, Expr as Syntax, Spanned, UnaryOperator};

use super::{
    Binder,
    build::{bit_string, check_copies, compare, negate, number, settle, unify, unknown_text, with_operand},
    collect::{Collected, Marker},
    from::Ctes,
    output::is_marker,
    scope::Names,
};
use crate::{
    catalog::types::base_type,
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, function, functions::record, predicates::conjunction},
    interrupt,
    plan::ApplyKind,
    types::{DataType, convert::CastContext, parse_type_name},
};

/// Where an expression stands: decides what it may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Clause {
    Select,
    Where,
    JoinOn,
    GroupBy,
    Having,
    OrderBy,
    Limit,
    Values,
    /// The VALUES of an INSERT, where they are one row.
    SingleRow,
    Set,
    Returning,
    From,
    Default,
    Check,
    /// Of a trigger.
    When,
    /// Arguments of an aggregate; the flag is not needed: aggregates do not nest, windows neither.
    Aggregate,
    Window,
}

impl Clause {
    pub fn name(self) -> &'static str {
        match self {
            Clause::Select => "SELECT",
            Clause::Where => "WHERE",
            Clause::JoinOn => "JOIN conditions",
            Clause::GroupBy => "GROUP BY",
            Clause::Having => "HAVING",
            Clause::OrderBy => "ORDER BY",
            Clause::Limit => "LIMIT",
            Clause::Values | Clause::SingleRow => "VALUES",
            Clause::Set => "UPDATE",
            Clause::Returning => "RETURNING",
            Clause::From => "functions in FROM",
            Clause::Default => "DEFAULT expressions",
            Clause::Check => "check constraints",
            Clause::When => "trigger WHEN conditions",
            Clause::Aggregate => "aggregate function calls",
            Clause::Window => "window definitions",
        }
    }

    pub fn allows_aggregates(self) -> bool {
        matches!(self, Clause::Select | Clause::Having | Clause::OrderBy | Clause::Window)
    }

    pub fn allows_windows(self) -> bool {
        matches!(self, Clause::Select | Clause::OrderBy)
    }

    pub fn allows_sets(self) -> bool {
        matches!(self, Clause::Select | Clause::GroupBy | Clause::OrderBy | Clause::From | Clause::SingleRow)
    }
}

/// Binds the expressions of one query level.
pub(super) struct ExprBinder<'b> {
    pub binder: &'b Binder<'b>,
    pub names: Names<'b>,
    pub ctes: Ctes,
    pub clause: Clause,
    /// The innermost CASE or COALESCE around, by name: what they do not choose is not evaluated.
    pub choice: Option<&'static str>,
    pub collected: Collected,
    /// Names of windows defined in the WINDOW clause.
    pub windows: &'b [ast::NamedWindowDefinition],
    /// Where each slot of the input row was first named, for errors found later.
    pub mentions: BTreeMap<usize, (String, Option<u32>)>,
}

impl<'b> ExprBinder<'b> {
    pub fn new(binder: &'b Binder<'b>, names: Names<'b>, ctes: Ctes, clause: Clause) -> ExprBinder<'b> {
        ExprBinder {
            binder,
            names,
            ctes,
            clause,
            choice: None,
            collected: Collected::default(),
            windows: &[],
            mentions: BTreeMap::new(),
        }
    }

    /// Binds in another clause.
    pub fn within<T>(&mut self, clause: Clause, bind: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let outer = std::mem::replace(&mut self.clause, clause);
        let result = bind(self);
        self.clause = outer;
        result
    }

    /// Binds the branches of a CASE or COALESCE.
    pub fn choosing<T>(&mut self, name: &'static str, bind: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let outer = self.choice.replace(name);
        let result = bind(self);
        self.choice = outer;
        result
    }

    /// A condition.
    pub fn condition(&mut self, syntax: &Syntax) -> Result<Expr> {
        let expr = self.expr(syntax)?;
        let clause = match self.clause {
            Clause::JoinOn => "JOIN/ON",
            other => other.name(),
        };
        self.binder.boolean(expr, clause).map_err(|error| error.at(self.start(syntax)))
    }

    pub fn exprs(&mut self, list: &[Syntax]) -> Result<Vec<Expr>> {
        list.iter().map(|syntax| self.expr(syntax)).collect()
    }

    pub fn start(&self, syntax: &Syntax) -> Option<u32> {
        self.binder.position(syntax.span().start)
    }

    pub fn expr(&mut self, syntax: &Syntax) -> Result<Expr> {
        // Each name is looked for among all columns in sight.
        interrupt::check()?;
        let expr = self.any_expr(syntax)?;
        self.with_literals(expr, syntax)
    }

    fn any_expr(&mut self, syntax: &Syntax) -> Result<Expr> {
        match syntax {
            Syntax::Identifier(ident) => self.identifier(ident),
            Syntax::CompoundIdentifier(parts) => self.compound(parts).map(|found| found.expr),
            Syntax::Value(value) => self.literal(value),
            Syntax::Nested(inner) => self.expr(inner),
            Syntax::BinaryOp { left, op, right } => self.binary(left, op, right),
            Syntax::UnaryOp { op, expr } => self.unary(*op, expr),
            Syntax::Cast { expr, data_type, kind, .. } => self.cast(expr, data_type, kind),
            Syntax::TypedString(typed) => {
                let text = typed.value.value.clone().into_string().unwrap_or_default();
                self.typed_literal(&text, &typed.data_type, self.start(syntax))
            }
            Syntax::Interval(interval) => self.interval(interval),
            Syntax::Function(function) => self.function(function),
            Syntax::Case { operand, conditions, else_result, .. } => {
                self.choosing("CASE", |this| this.case(operand.as_deref(), conditions, else_result.as_deref()))
            }
            Syntax::IsNull(inner) => Ok(Expr::IsNull(Box::new(self.known(inner)?))),
            Syntax::IsNotNull(inner) => match self.known(inner)? {
                record if record.ty() == DataType::RECORD || record.ty().is_composite() => record::is_full(record),
                value => Ok(Expr::Not(Box::new(Expr::IsNull(Box::new(value))))),
            },
            Syntax::IsTrue(inner) => self.is_bool(inner, Some(true), false),
            Syntax::IsNotTrue(inner) => self.is_bool(inner, Some(true), true),
            Syntax::IsFalse(inner) => self.is_bool(inner, Some(false), false),
            Syntax::IsNotFalse(inner) => self.is_bool(inner, Some(false), true),
            Syntax::IsUnknown(inner) => self.is_bool(inner, None, false),
            Syntax::IsNotUnknown(inner) => self.is_bool(inner, None, true),
            Syntax::IsDistinctFrom(left, right) => self.distinct(left, right, false),
            Syntax::IsNotDistinctFrom(left, right) => self.distinct(left, right, true),
            Syntax::InList { expr, list, negated } => self.in_list(expr, list, *negated),
            Syntax::InSubquery { expr, subquery, negated } => {
                self.quantified(expr, "=", subquery, false).map(|found| negate(found, *negated))
            }
            Syntax::Between { expr, negated, low, high } => self.between(expr, *negated, low, high),
            Syntax::Like { negated, any, expr, pattern, escape_char } => {
                self.like(["~~", "!~~"], *negated, *any, expr, pattern, escape_char.as_deref())
            }
            Syntax::ILike { negated, any, expr, pattern, escape_char } => {
                self.like(["~~*", "!~~*"], *negated, *any, expr, pattern, escape_char.as_deref())
            }
            Syntax::SimilarTo { negated, expr, pattern, escape_char } => {
                let mut args = vec![self.expr(pattern)?];
                if let Some(escape) = escape_char {
                    args.push(self.expr(escape)?);
                }
                let left = self.expr(expr)?;
                let pattern = function::call("similar_to_escape", None, args)?;
                function::operator(if *negated { "!~" } else { "~" }, Some(left), pattern)
            }
            Syntax::AnyOp { left, compare_op, right, .. } => {
                self.any_all(left, &operator_name(compare_op), right, false)
            }
            Syntax::AllOp { left, compare_op, right } => self.any_all(left, &operator_name(compare_op), right, true),
            Syntax::Exists { subquery, negated } => {
                let (plan, _) = self.subquery(subquery)?;
                let marker = self.collected.subquery(plan, ApplyKind::Exists);
                Ok(negate(Expr::Column { slot: marker.slot(), ty: DataType::BOOL }, *negated))
            }
            Syntax::Subquery(query) => self.scalar(query),
            Syntax::Array(array) => self.array(&array.elem),
            Syntax::Tuple(parts) => Ok(Expr::row(self.known_list(parts)?)),
            Syntax::Collate { expr, collation } => self.collate(expr, collation),
            Syntax::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            Syntax::AtTimeZone { timestamp, time_zone } => {
                let args = vec![self.expr(time_zone)?, self.expr(timestamp)?];
                self.call_at("timezone", args, self.start(syntax))
            }
            _ => self.special(syntax),
        }
    }

    fn literal(&mut self, literal: &ast::ValueWithSpan) -> Result<Expr> {
        use ast::Value as V;
        let at = self.binder.position(literal.span.start);
        match &literal.value {
            V::Number(digits, _) => number(&digits.to_string()).map_err(|error| error.at(at)),
            V::SingleQuotedString(value)
            | V::EscapedStringLiteral(value)
            | V::UnicodeStringLiteral(value)
            | V::NationalStringLiteral(value) => unknown_text(value).map_err(|error| error.at(at)),
            V::DollarQuotedString(value) => unknown_text(&value.value).map_err(|error| error.at(at)),
            V::SingleQuotedByteStringLiteral(digits) => bit_string('b', digits).map_err(|error| error.at(at)),
            V::HexStringLiteral(digits) => bit_string('x', digits).map_err(|error| error.at(at)),
            V::Boolean(value) => Ok(Expr::boolean(*value)),
            V::Null => Ok(Expr::null(DataType::UNKNOWN)),
            V::Placeholder(name) => self.binder.parameter(name).map_err(|error| error.at(at)),
            _ => Err(SqlError::unsupported("this kind of literal").at(at)),
        }
    }

    fn typed_literal(&mut self, value: &str, ty: &ast::DataType, at: Option<u32>) -> Result<Expr> {
        let (found, typmod) = self.binder.data_type(ty).map_err(|error| error.at(at))?;
        // Only columns and casts are one long where no length is given.
        let has_no_length =
            matches!(ty, ast::DataType::Bit(None) | ast::DataType::Char(None) | ast::DataType::Character(None));
        let typmod = if has_no_length { -1 } else { typmod };
        self.cast_to(unknown_text(value)?, (found, typmod)).map_err(|error| error.at(at))
    }

    fn interval(&mut self, interval: &ast::Interval) -> Result<Expr> {
        let value = match &*interval.value {
            Syntax::Value(value) => value.value.clone().into_string().unwrap_or_default(),
            _ => return Err(SqlError::unsupported("an interval of an expression")),
        };
        let at = self.start(&interval.value);
        let (ty, typmod) = interval_type(interval).map_err(|error| error.at(at))?;
        cast::coerce(unknown_text(&value)?, ty, typmod, CastContext::Explicit).map_err(|error| error.at(at))
    }

    fn cast(&mut self, inner: &Syntax, ty: &ast::DataType, kind: &ast::CastKind) -> Result<Expr> {
        let at = self.start(inner);
        if matches!(kind, ast::CastKind::TryCast | ast::CastKind::SafeCast) {
            return Err(SqlError::unsupported("this form of cast").at(at));
        }
        let (to, typmod) = self.binder.data_type(ty).map_err(|error| error.at(at))?;
        let expr = match (bare(inner), base_type((to, typmod), self.binder.catalog).0.element()) {
            (Syntax::Array(array), Some(element)) => self.array_of(&array.elem, element)?,
            _ => self.expr(inner)?,
        };
        self.cast_to(expr, (to, typmod)).map_err(|error| error.at(at))
    }

    /// `ARRAY[…]` under a cast, which tells the type of its elements.
    fn array_of(&mut self, items: &[Syntax], element: DataType) -> Result<Expr> {
        let mut elements = Vec::with_capacity(items.len());
        for item in items {
            let expr = if let Syntax::Array(inner) = bare(item) {
                self.array_of(&inner.elem, element)?
            } else {
                self.expr(item)?
            };
            let ty = element.array().filter(|_| expr.ty().is_array() && !element.is_array()).unwrap_or(element);
            elements
                .push(cast::coerce(expr, ty, -1, CastContext::Explicit).map_err(|error| error.at(self.start(item)))?);
        }
        if elements.windows(2).any(|pair| pair[0].ty() != pair[1].ty()) {
            return self.array(items);
        }
        Ok(Expr::Array { elements, element })
    }

    fn binary(&mut self, left: &Syntax, op: &BinaryOperator, right: &Syntax) -> Result<Expr> {
        match op {
            BinaryOperator::And => {
                let parts = [self.logical(left, "AND")?, self.logical(right, "AND")?];
                return Ok(conjunction(parts.into_iter()));
            }
            BinaryOperator::Or => {
                let mut parts = Vec::new();
                for part in [self.logical(left, "OR")?, self.logical(right, "OR")?] {
                    match part {
                        Expr::Or(inner) => parts.extend(inner),
                        other => parts.push(other),
                    }
                }
                return Ok(Expr::Or(parts));
            }
            _ => {}
        }
        let name = operator_name(op);
        let (a, b) = self.operands(left, right)?;
        compare(&name, a, b).map_err(|error| self.at_literal(error, &[left, right], self.operator_position(left)))
    }

    /// The place of an error: of the literal that could not be read as the type it had to have, else as given.
    pub fn at_literal(&self, error: SqlError, operands: &[&Syntax], otherwise: Option<u32>) -> SqlError {
        let unreadable = error.state().0.starts_with("22");
        let literal = operands.iter().find(|operand| {
            matches!(operand, Syntax::Value(ast::ValueWithSpan { value: ast::Value::SingleQuotedString(_), .. }))
        });
        match literal {
            Some(literal) if unreadable => error.at(self.start(literal)),
            _ => error.at(otherwise),
        }
    }

    /// The operator stands after its left side.
    pub fn operator_position(&self, left: &Syntax) -> Option<u32> {
        let after = self.binder.position(left.span().end)?;
        let rest = self.binder.source.text.chars().skip(after.saturating_sub(1) as usize);
        let skipped = rest.take_while(|character| character.is_whitespace() || *character == ')').count();
        Some(after + u32::try_from(skipped).ok()?)
    }

    fn logical(&mut self, syntax: &Syntax, operator: &str) -> Result<Expr> {
        let expr = self.expr(syntax)?;
        self.binder.boolean(expr, operator).map_err(|error| error.at(self.start(syntax)))
    }

    fn unary(&mut self, op: UnaryOperator, inner: &Syntax) -> Result<Expr> {
        let name = match op {
            UnaryOperator::Not => return Ok(Expr::Not(Box::new(self.logical(inner, "NOT")?))),
            UnaryOperator::Minus => match inner {
                // Part of the literal, so that the least integers can be written.
                Syntax::Value(ast::ValueWithSpan { value: ast::Value::Number(digits, _), .. }) => {
                    return number(&format!("-{digits}"));
                }
                _ => "-",
            },
            UnaryOperator::Plus => "+",
            UnaryOperator::BitwiseNot => "~",
            UnaryOperator::PGAbs => "@",
            UnaryOperator::PGSquareRoot => "|/",
            UnaryOperator::PGCubeRoot => "||/",
            UnaryOperator::PGPrefixFactorial => "!!",
            _ => return Err(SqlError::unsupported("this operator").at(self.start(inner))),
        };
        let expr = self.expr(inner)?;
        function::operator(name, None, expr).map_err(|error| error.at(self.start(inner)))
    }

    fn is_bool(&mut self, inner: &Syntax, value: Option<bool>, negated: bool) -> Result<Expr> {
        let name = match value {
            Some(true) => "IS TRUE",
            Some(false) => "IS FALSE",
            None => "IS UNKNOWN",
        };
        let expr = Box::new(self.logical(inner, name)?);
        Ok(negate(
            match value {
                Some(value) => Expr::IsBool { expr, value },
                None => Expr::IsNull(expr),
            },
            negated,
        ))
    }

    /// With a type: literals and parameters of unknown type are text.
    pub fn known(&mut self, syntax: &Syntax) -> Result<Expr> {
        let expr = self.expr(syntax)?;
        settle(expr)
    }

    pub fn known_list(&mut self, list: &[Syntax]) -> Result<Vec<Expr>> {
        list.iter().map(|syntax| self.known(syntax)).collect()
    }

    fn case(
        &mut self,
        operand: Option<&Syntax>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&Syntax>,
    ) -> Result<Expr> {
        let Some(operand) = operand else { return self.branches(None, conditions, otherwise) };
        with_operand(self.expr(operand)?, conditions.len(), |operand| {
            self.branches(Some(&operand), conditions, otherwise)
        })
    }

    fn branches(
        &mut self,
        operand: Option<&Expr>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&Syntax>,
    ) -> Result<Expr> {
        let mut tests = Vec::new();
        let mut results = Vec::new();
        for when in conditions {
            let test = match operand {
                Some(operand) => {
                    let value = self.expr(&when.condition)?;
                    function::operator("=", Some(operand.clone()), value)
                        .map_err(|error| error.at(self.start(&when.condition)))?
                }
                None => self.logical(&when.condition, "CASE/WHEN")?,
            };
            tests.push(test);
            results.push(self.expr(&when.result)?);
        }
        let has_else = otherwise.is_some();
        results.push(match otherwise {
            Some(otherwise) => self.expr(otherwise)?,
            None => Expr::null(DataType::UNKNOWN),
        });
        let operands: Vec<&Syntax> = conditions.iter().map(|when| &when.result).chain(otherwise).collect();
        // PostgreSQL lets the ELSE branch decide first.
        results.rotate_right(1);
        let (mut results, ty) = unify("CASE", results).map_err(|error| self.at_literal(error, &operands, None))?;
        results.rotate_left(1);
        let last = results.pop().filter(|_| has_else);
        Ok(Expr::Case { branches: tests.into_iter().zip(results).collect(), otherwise: last.map(Box::new), ty })
    }

    fn in_list(&mut self, left: &Syntax, list: &[Syntax], negated: bool) -> Result<Expr> {
        let operand = self.operand(left)?;
        let items = list.iter().map(|item| self.operand(item)).collect::<Result<Vec<Expr>>>()?;
        let is_set = |part: &Expr| is_marker(part, |marker| matches!(marker, Marker::Set(_)));
        if items.iter().any(|item| item.any(&mut |part| is_set(part))) {
            let error = SqlError::new(SqlState::DATATYPE_MISMATCH, "argument of IN must not return a set");
            return Err(error.at(self.start(left)));
        }
        if matches!(operand, Expr::Row { .. }) {
            check_copies(&operand, items.len())?;
            let tests: Result<Vec<Expr>> = items.into_iter().map(|item| compare("=", operand.clone(), item)).collect();
            return Ok(negate(Expr::Or(tests.map_err(|error| error.at(self.operator_position(left)))?), negated));
        }
        function::in_list(operand, items, negated).map_err(|error| {
            let operands: Vec<&Syntax> = std::iter::once(left).chain(list).collect();
            self.at_literal(error, &operands, self.operator_position(left))
        })
    }

    fn between(&mut self, inner: &Syntax, negated: bool, low: &Syntax, high: &Syntax) -> Result<Expr> {
        let value = self.operand(inner)?;
        let (low, is_symmetric) = crate::parse::first_bound(low);
        check_copies(&value, if is_symmetric { 4 } else { 2 })?;
        let (low, high) = (self.operand(low)?, self.operand(high)?);
        let within = |low, high| {
            let tests: Result<Vec<Expr>> =
                [compare(">=", value.clone(), low), compare("<=", value.clone(), high)].into_iter().collect();
            tests.map(Expr::And).map_err(|error| error.at(self.operator_position(inner)))
        };
        if !is_symmetric {
            return Ok(negate(within(low, high)?, negated));
        }
        [&low, &high].into_iter().try_for_each(|bound| check_copies(bound, 2))?;
        Ok(negate(Expr::Or(vec![within(low.clone(), high.clone())?, within(high, low)?]), negated))
    }

    fn like(
        &mut self,
        names: [&str; 2],
        negated: bool,
        any: bool,
        left: &Syntax,
        pattern: &Syntax,
        escape: Option<&Syntax>,
    ) -> Result<Expr> {
        let name = names[usize::from(negated)];
        if let Some((patterns, all)) = quantified_patterns(any, pattern) {
            return self.any_all(left, name, patterns, all);
        }
        let operand = self.expr(left)?;
        let mut right = self.expr(pattern)?;

        if let Some(escape) = escape {
            right = function::call("like_escape", None, vec![right, self.expr(escape)?])?;
        }
        function::operator(name, Some(operand), right).map_err(|error| error.at(self.operator_position(left)))
    }

    fn any_all(&mut self, left: &Syntax, name: &str, right: &Syntax, all: bool) -> Result<Expr> {
        if let Syntax::Subquery(query) = bare(right) {
            return self.quantified(left, name, query, all);
        }
        let operand = self.expr(left)?;
        let array = self.expr(right)?;
        let compared = function::array_compare(name, operand, array, all);
        compared.map_err(|error| error.at(self.operator_position(left)))
    }

    pub fn array(&mut self, elements: &[Syntax]) -> Result<Expr> {
        if elements.is_empty() {
            return Err(SqlError::new(SqlState::INDETERMINATE_DATATYPE, "cannot determine type of empty array")
                .hint("Explicitly cast to the desired type, for example ARRAY[]::integer[]."));
        }
        let operands: Vec<&Syntax> = elements.iter().collect();
        let elements = self.exprs(elements)?;
        let (elements, element) = unify("ARRAY", elements).map_err(|error| self.at_literal(error, &operands, None))?;
        // Arrays of arrays are arrays of more dimensions.
        match (element.array(), element.element()) {
            (Some(_), _) => Ok(Expr::Array { elements, element }),
            (None, Some(element)) => Ok(Expr::Array { elements, element }),
            (None, None) => Err(SqlError::unsupported(format!("an array of {element}"))),
        }
    }
}

/// Returns an expression without the parentheses around it.
pub(super) fn bare(mut syntax: &Syntax) -> &Syntax {
    while let Syntax::Nested(inner) = syntax {
        syntax = inner;
    }
    syntax
}

/// Returns what stands behind `LIKE ANY` or `LIKE ALL`, and whether it is the second, which the parser takes for a call.
pub(super) fn quantified_patterns(is_any: bool, pattern: &Syntax) -> Option<(&Syntax, bool)> {
    if let Syntax::Function(call) = pattern
        && call.name.to_string().eq_ignore_ascii_case("all")
        && let Ok(&[patterns]) = super::call::plain_args(call).as_deref()
    {
        return Some((patterns, true));
    }
    is_any.then_some((pattern, false))
}

/// The SQL text of a binary operator.
pub(super) fn operator_name(op: &BinaryOperator) -> String {
    match op {
        BinaryOperator::PGCustomBinaryOperator(parts) => parts.last().cloned().unwrap_or_default(),
        other => other.to_string(),
    }
}

/// Returns the type of an interval literal, with the modifier that its fields and its precision make.
pub(super) fn interval_type(interval: &ast::Interval) -> Result<(DataType, i32)> {
    let mut ty = "interval".to_owned();
    if let Some(field) = &interval.leading_field {
        ty = format!("{ty} {field}");
    }
    if let Some(field) = &interval.last_field {
        ty = format!("{ty} to {field}");
    }
    if let Some(precision) = interval.fractional_seconds_precision.or(interval.leading_precision) {
        ty = format!("{ty}({precision})");
    }
    parse_type_name(&ty)
}
