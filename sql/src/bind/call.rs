//! Function calls: ordinary ones, aggregates, window functions, set-returning and sequence functions.

use std::borrow::Cow;

use sqlparser::ast::{self, Spanned};

use super::{
    Binder,
    build::{marked, settle, unify, with_operand},
    citext,
    collect::Marker,
    expr::{Clause, ExprBinder},
    named, outer,
    scope::{missing_table, qualified},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate, cast, function, functions::internal},
    plan::{SequenceCall, SequenceFunction, SetFunction, SortKey, WindowFunction},
    types::{DataType, Value, convert::CastContext},
};

/// Functions that SQL writes without parentheses and the parser takes for columns.
pub(super) fn is_bare_function(name: &str) -> bool {
    matches!(
        name,
        "current_schema"
            | "current_catalog"
            | "current_role"
            | "current_user"
            | "session_user"
            | "user"
            | "current_date"
            | "current_time"
            | "current_timestamp"
            | "localtime"
            | "localtimestamp"
    )
}

impl ExprBinder<'_> {
    pub(super) fn function(&mut self, call: &ast::Function) -> Result<Expr> {
        let at = self.binder.position(call.name.span().start);
        self.function_call(&without_void(self.binder, call)).map_err(|error| error.at(at))
    }

    fn function_call(&mut self, call: &ast::Function) -> Result<Expr> {
        let (schema, name) = qualified(&call.name)?;
        let schema = schema.as_deref();
        if let ast::FunctionArguments::Subquery(query) = &call.args {
            return match name.as_str() {
                "array" => self.array_subquery(query),
                _ => Err(SqlError::unsupported("a subquery as the arguments of a function")),
            };
        }
        if let Some(over) = &call.over {
            return self.window_call(call, schema, &name, over);
        }
        if !call.within_group.is_empty() {
            return self.ordered_set_call(call, schema, &name);
        }
        if aggregate::is_aggregate(&name) && !self.is_no_aggregate(call, schema, &name) {
            return self.aggregate_call(call, schema, &name);
        }
        if WindowFunction::by_name(&name).is_some() {
            let message = format!("window function {name} requires an OVER clause");
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        reject_aggregate_syntax(call, &name)?;
        if let Some(expr) = self.routine_call(call, schema, &name)? {
            return Ok(expr);
        }
        if name == "row" {
            return self.row_fields(call)?.into_iter().map(settle).collect::<Result<_>>().map(Expr::row);
        }
        if let Ok(args) = plain_args(call)
            && let Some(expr) = self.special_call(schema, &name, &args)?
        {
            return Ok(expr);
        }
        let (names, args) = self.named_arguments(call)?;
        if let Some(field) = self.field_by_call(schema, &name, &args)? {
            return Ok(field);
        }
        let schema = schema.filter(|schema| !self.binder.catalog.holds_extension(schema));
        if names.last().is_some_and(|name| name.as_deref() == Some(crate::parse::VARIADIC)) {
            return internal::variadic_call(&name, schema, args);
        }
        let makes_record = name.ends_with("populate_record") || name.ends_with("populate_recordset");
        let like = makes_record.then(|| plain_args(call).ok()?.first().copied()).flatten();
        let domain = like.zip(args.first()).and_then(|(syntax, like)| self.domain_of(syntax, like));
        let expr = citext::call(&name, schema, named::by_position(&name, &names, args)?)?;
        let expr = self.set_returning(expr)?;
        if makes_record { self.binder.checked(domain.unwrap_or(expr.ty()), expr) } else { Ok(expr) }
    }

    /// Binds what looks like a call but is no function of the registry; `None` for all others.
    fn special_call(&mut self, schema: Option<&str>, name: &str, args: &[&ast::Expr]) -> Result<Option<Expr>> {
        if let Some(function) = SequenceFunction::by_name(name)
            && matches!(schema, None | Some("pg_catalog"))
        {
            return self.sequence_call(function, args).map(Some);
        }
        Ok(Some(match name {
            "coalesce" => {
                let bound = self.choosing("COALESCE", |this| this.exprs_of(args))?;
                let (args, ty) = unify("COALESCE", bound).map_err(|error| self.at_literal(error, args, None))?;
                Expr::Coalesce { args, ty }
            }
            "nullif" if args.len() == 2 => {
                let (left, right) = (self.expr(args[0])?, self.expr(args[1])?);
                with_operand(left, 2, |left| {
                    let test = function::operator("=", Some(left.clone()), right)?;
                    let left = settle(left)?;
                    let ty = left.ty();
                    Ok(Expr::Case { branches: vec![(test, Expr::null(ty))], otherwise: Some(Box::new(left)), ty })
                })?
            }
            "greatest" | "least" => {
                let (args, _) = self.exprs_of(args).and_then(|args| unify(&name.to_uppercase(), args))?;
                function::call(name, None, args)?
            }
            "normalize" => {
                let [value, ast::Expr::Identifier(form)] = args else { return Ok(None) };
                function::call(name, None, vec![self.expr(value)?, super::build::text(&form.value)])?
            }
            "pg_typeof" if args.len() == 1 && matches!(schema, None | Some("pg_catalog")) => {
                let value = self.expr(args[0])?;
                match self.domain_of(args[0], &value) {
                    Some(domain) => Expr::constant(Value::Oid(domain.0), DataType::REGTYPE),
                    None => function::call(name, None, vec![value])?,
                }
            }
            _ => return Ok(None),
        }))
    }

    fn exprs_of(&mut self, args: &[&ast::Expr]) -> Result<Vec<Expr>> {
        args.iter().map(|arg| self.expr(arg)).collect()
    }

    /// A call of a set-returning function is put aside; everything else stays what it is.
    pub(super) fn set_returning(&mut self, expr: Expr) -> Result<Expr> {
        if !expr.is_set_returning() {
            return Ok(expr);
        }
        let message = match (self.choice, self.clause) {
            (None, clause) if clause.allows_sets() => None,
            (None, Clause::Aggregate | Clause::Window) => {
                Some(format!("{} cannot contain set-returning function calls", self.clause.name()))
            }
            (choice, clause) => {
                let place = choice.unwrap_or(clause.name());
                Some(format!("set-returning functions are not allowed in {place}"))
            }
        };
        if let Some(message) = message {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
                .hint("You might be able to move the set-returning function into a LATERAL FROM item."));
        }
        let ty = expr.ty();
        // The same call twice is one: GROUP BY and the select list mean the same rows. Items of FROM are counted.
        let same = |set: &SetFunction| self.clause != Clause::From && set.call == expr && !expr.is_volatile();
        let index = self.collected.sets.iter().position(same).unwrap_or_else(|| {
            self.collected.sets.push(SetFunction { call: expr.clone(), types: vec![ty], is_record: false });
            self.collected.sets.len() - 1
        });
        Ok(marked(Marker::Set(index), ty))
    }

    fn sequence_call(&mut self, function: SequenceFunction, args: &[&ast::Expr]) -> Result<Expr> {
        let count = args.len();
        let args = self.exprs_of(args)?;
        let types: &[DataType] = match function {
            SequenceFunction::Size(size) => size.arguments(count, args.first().map(Expr::ty)),
            SequenceFunction::LastValue
            | SequenceFunction::TransactionNumber
            | SequenceFunction::AssignedNumber
            | SequenceFunction::ExportSnapshot => &[],
            SequenceFunction::Sleep => &[DataType::FLOAT8],
            SequenceFunction::Notify => &[DataType::TEXT, DataType::TEXT],
            SequenceFunction::Advisory(function) => function.arguments(count),
            SequenceFunction::Slot(function) => function.arguments(),
            SequenceFunction::SetValue if count == 3 => &[DataType::REGCLASS, DataType::INT8, DataType::BOOL],
            SequenceFunction::SetValue => &[DataType::REGCLASS, DataType::INT8],
            SequenceFunction::NextValue | SequenceFunction::CurrentValue => &[DataType::REGCLASS],
        };
        if args.len() != types.len() {
            // Let the registry make the error.
            return function::call(function.name(), None, args);
        }
        let args: Result<Vec<Expr>> =
            args.into_iter().zip(types).map(|(arg, ty)| cast::coerce(arg, *ty, -1, CastContext::Implicit)).collect();
        let mut args = args?;
        if function == SequenceFunction::Notify {
            // Alone among them it takes NULL, for nothing.
            let or_empty = |arg| Expr::Coalesce { args: vec![arg, super::build::text("")], ty: DataType::TEXT };
            args = args.into_iter().map(or_empty).collect();
        }
        self.collected.sequences.push(SequenceCall { function, args });
        Ok(marked(Marker::Sequence(self.collected.sequences.len() - 1), function.returns()))
    }

    /// `f(x) WITHIN GROUP (ORDER BY y)`: a function of all values in order.
    fn ordered_set_call(&mut self, call: &ast::Function, schema: Option<&str>, name: &str) -> Result<Expr> {
        if super::derived::RANKS.contains(&name) {
            return super::derived::hypothetical_rank(self, call, name);
        }
        let [key] = &call.within_group[..] else {
            return Err(SqlError::unsupported("WITHIN GROUP with several keys"));
        };
        let value = ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(key.expr.clone()));
        let list = ast::FunctionArgumentList {
            duplicate_treatment: None,
            args: vec![value],
            clauses: vec![ast::FunctionArgumentClause::OrderBy(call.within_group.clone())],
        };
        let values =
            ast::Function { args: ast::FunctionArguments::List(list), within_group: Vec::new(), ..call.clone() };
        let mut args = self.exprs_of(&plain_args(call)?)?;
        for fraction in args.iter_mut().filter(|arg| arg.ty() == DataType::UNKNOWN) {
            super::columns::coerce_in_place(fraction, DataType::FLOAT8, -1, CastContext::Implicit)?;
        }
        args.push(self.aggregate_call(&values, None, "array_agg")?);
        function::call(name, schema, args)
    }

    fn aggregate_call(&mut self, call: &ast::Function, schema: Option<&str>, name: &str) -> Result<Expr> {
        let mut bound = self.bind_aggregate(call, schema, name, Clause::Aggregate)?;
        match outer::level(self, &mut bound)? {
            Some(levels) => outer::hand_up(self, bound, levels),
            None => self.aggregated(bound),
        }
    }

    /// Puts an aggregate aside, and returns what stands for its value.
    pub(super) fn aggregated(&mut self, bound: aggregate::AggregateCall) -> Result<Expr> {
        if !self.clause.allows_aggregates() {
            let message = match self.clause {
                Clause::Aggregate => "aggregate function calls cannot be nested".to_owned(),
                other => format!("aggregate functions are not allowed in {}", other.name()),
            };
            return Err(SqlError::new(SqlState::GROUPING_ERROR, message));
        }
        let ty = bound.ty;
        // The same call twice is computed once.
        let existing = self.collected.aggregates.iter().position(|other| *other == bound);
        let index = existing.unwrap_or_else(|| {
            self.collected.aggregates.push(bound);
            self.collected.aggregates.len() - 1
        });
        Ok(marked(Marker::Aggregate(index), ty))
    }

    pub(super) fn bind_aggregate(
        &mut self,
        call: &ast::Function,
        schema: Option<&str>,
        name: &str,
        clause: Clause,
    ) -> Result<aggregate::AggregateCall> {
        let list = argument_list(call)?;
        self.within(clause, |this| {
            let star = is_star(call);
            let args = match (star, whole_row(call)) {
                (true, _) => Vec::new(),
                (false, Some(table)) => {
                    let (_, table) = qualified(table)?;
                    vec![this.whole_row(&table).ok_or_else(|| missing_table(&table))?]
                }
                (false, None) => this.exprs_of(&plain_args(call)?)?,
            };
            if args.is_empty() && !star && name == "count" {
                let message = "count(*) must be used to call a parameterless aggregate function";
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
            }
            let written = args.clone();
            let mut bound =
                aggregate::resolve(name, schema.filter(|schema| !this.binder.catalog.holds_extension(schema)), args)?;
            if let Some(list) = list {
                bound.distinct = list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
                for clause in &list.clauses {
                    match clause {
                        ast::FunctionArgumentClause::OrderBy(keys) => {
                            bound.order_by = this.aggregate_order(keys, &list.args, &written)?
                        }
                        _ => return Err(SqlError::unsupported("this clause of an aggregate")),
                    }
                }
            }
            use aggregate::Kind::{ArrayAgg, BytesAgg, Json, StringAgg};
            if bound.distinct && matches!(bound.kind()?, ArrayAgg | StringAgg | BytesAgg | Json { .. }) {
                // The items come in order, whatever finds the duplicates: behind what was asked for, their own.
                let known: Vec<Expr> = bound.order_by.iter().map(|key| key.expr.clone()).collect();
                let rest = bound.args.iter().filter(|arg| !known.contains(arg));
                bound.order_by.extend(rest.map(|arg| SortKey {
                    expr: arg.clone(),
                    descending: false,
                    nulls_first: false,
                }));
            }
            if let Some(filter) = &call.filter {
                let expr = this.expr(filter)?;
                bound.filter = Some(this.binder.boolean(expr, "FILTER")?);
            }
            Ok(bound)
        })
    }

    /// Binds the ORDER BY of an aggregate. A key that is written like one of the `args` is its `bound` form: `nextval` is called once.
    fn aggregate_order(
        &mut self,
        keys: &[ast::OrderByExpr],
        args: &[ast::FunctionArg],
        bound: &[Expr],
    ) -> Result<Vec<SortKey>> {
        let bind = |key: &ast::OrderByExpr| {
            let same = args.iter().position(|arg| plain_arg(arg).is_ok_and(|arg| *arg == key.expr));
            let same = same.and_then(|at| bound.get(at)).filter(|arg| arg.ty() != DataType::UNKNOWN);
            sort_key(same.cloned().map_or_else(|| self.known(&key.expr), Ok)?, &key.options)
        };
        keys.iter().map(bind).collect()
    }

    /// ORDER BY inside an aggregate or a window: expressions only.
    pub(super) fn sort_keys(&mut self, keys: &[ast::OrderByExpr]) -> Result<Vec<SortKey>> {
        keys.iter().map(|key| sort_key(self.known(&key.expr)?, &key.options)).collect()
    }
}

/// Direction and NULLs: PostgreSQL puts NULLs last when ascending, first when descending.
pub(super) fn sort_key(expr: Expr, options: &ast::OrderByOptions) -> Result<SortKey> {
    let descending = match &options.sort {
        None | Some(ast::OrderBySort::Asc) => false,
        Some(ast::OrderBySort::Desc) => true,
        Some(ast::OrderBySort::Using(operator)) => match operator.to_string().as_str() {
            "<" | "~<~" => false,
            ">" | "~>~" => true,
            _ => return Err(SqlError::unsupported("ORDER BY USING this operator")),
        },
    };
    Ok(SortKey { expr, descending, nulls_first: options.nulls_first.unwrap_or(descending) })
}

/// Returns a call without the parameters of type `void` among its arguments: JDBC sends one for each result of `{? = call f(?)}`.
fn without_void<'c>(binder: &Binder<'_>, call: &'c ast::Function) -> Cow<'c, ast::Function> {
    let is_void = |arg: &ast::FunctionArg| {
        matches!(arg, ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ast::Expr::Value(value)))
            if matches!(&value.value, ast::Value::Placeholder(name)
                if binder.parameter(name).is_ok_and(|parameter| parameter.ty() == DataType::VOID)))
    };
    let mut call = Cow::Borrowed(call);
    if matches!(&call.args, ast::FunctionArguments::List(list) if list.args.iter().any(is_void))
        && let ast::FunctionArguments::List(list) = &mut call.to_mut().args
    {
        list.args.retain(|arg| !is_void(arg));
    }
    call
}

fn argument_list(call: &ast::Function) -> Result<Option<&ast::FunctionArgumentList>> {
    match &call.args {
        ast::FunctionArguments::None => Ok(None),
        ast::FunctionArguments::List(list) => Ok(Some(list)),
        ast::FunctionArguments::Subquery(_) => Err(SqlError::unsupported("a subquery as arguments")),
    }
}

pub(super) fn is_star(call: &ast::Function) -> bool {
    matches!(&call.args, ast::FunctionArguments::List(list)
        if matches!(&list.args[..], [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Wildcard)]))
}

/// The table of `f(table.*)`.
fn whole_row(call: &ast::Function) -> Option<&ast::ObjectName> {
    match &call.args {
        ast::FunctionArguments::List(list) => match &list.args[..] {
            [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(name))] => Some(name),
            _ => None,
        },
        _ => None,
    }
}

/// The arguments, all positional.
pub(super) fn plain_args(call: &ast::Function) -> Result<Vec<&ast::Expr>> {
    let Some(list) = argument_list(call)? else { return Ok(Vec::new()) };
    list.args.iter().map(plain_arg).collect()
}

pub(super) fn plain_arg(arg: &ast::FunctionArg) -> Result<&ast::Expr> {
    match arg {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Ok(expr),
        ast::FunctionArg::Unnamed(_) => Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"*\"")),
        _ => Err(SqlError::unsupported("named arguments")),
    }
}

fn reject_aggregate_syntax(call: &ast::Function, name: &str) -> Result<()> {
    let list = argument_list(call)?;
    let what = match list {
        Some(list) if list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct) => "DISTINCT",
        Some(list) if list.clauses.iter().any(|clause| matches!(clause, ast::FunctionArgumentClause::OrderBy(_))) => {
            "ORDER BY"
        }
        _ if call.filter.is_some() => "FILTER",
        _ => return Ok(()),
    };
    let message = format!("{what} specified, but {name} is not an aggregate function");
    Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message))
}
