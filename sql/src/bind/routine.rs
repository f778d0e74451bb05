//! Calls of functions of users. Which one is meant is decided together with the built-in ones; a function that is one expression
//! is replaced by it, and all others stay calls ([`Expr::Routine`]), which the executor makes in the statement's transaction.

use std::{rc::Rc, sync::Arc};

use sqlparser::ast::{self, SetExpr};

use super::{
    Binder, Output,
    expr::{Clause, ExprBinder},
    names::Variables,
    scope::{Names, Scope},
};
use crate::{
    catalog::{
        CatalogView, Routine,
        routine::{Language, Mode, Parameter},
        types::base_type,
    },
    error::{Result, SqlError, SqlState},
    expr::{
        Expr, FunctionId, RoutineCall, cast, function,
        functions::internal,
        resolve::{self, Selection},
    },
    names::fold,
    parse,
    plan::{OutputColumn, Plan, Statement},
    plpgsql::syntax::Precedence,
    types::{DataType, Value, convert::CastContext, user::Kind},
};

/// Functions that are replaced by their expressions within each other.
const INLINED_MAX: u32 = 10;

/// The parameters of a function as its SQL sees them: by name, by `function.name`, and by number.
pub struct Arguments<'r> {
    pub routine: &'r Routine,
    /// What was given for each input.
    pub types: &'r [DataType],
}

impl Variables for Arguments<'_> {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        let name = match names {
            [name] => name,
            [function, name] if *function == self.routine.name => name,
            _ => return Ok(None),
        };
        let number = name.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        let index = match number {
            Some(number) => number.checked_sub(1),
            None => self.routine.inputs().position(|parameter| parameter.name == *name),
        };
        Ok(index.and_then(|index| Some(Expr::Parameter { index, ty: *self.types.get(index)? })))
    }

    fn precedence(&self) -> Precedence {
        Precedence::Column
    }

    fn is_kept(&self) -> bool {
        self.routine.is_standard_body
    }
}

/// The parameters of a routine that is being defined.
struct Declared<'r>(&'r Arguments<'r>);

impl Variables for Declared<'_> {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        self.0.find(names)
    }

    fn precedence(&self) -> Precedence {
        self.0.precedence()
    }

    fn is_definition(&self) -> bool {
        true
    }
}

/// Binds a statement of a routine that is being defined. The result must not be run: the key of `ON CONFLICT` may be missing yet,
/// as it is while a dump is restored.
pub fn bind_body(
    statement: &ast::Statement,
    catalog: &dyn CatalogView,
    options: &super::BindOptions<'_>,
    arguments: &Arguments<'_>,
) -> Result<super::Bound> {
    super::bind_statement_within(statement, catalog, options, &Declared(arguments))
}

/// A function that may be meant by a call.
struct Candidate {
    /// `None`: one of the registry.
    routine: Option<Arc<Routine>>,
    /// What it declares for each argument as given.
    declared: Vec<DataType>,
}

impl ExprBinder<'_> {
    /// A call by a name that functions of users have too; `None` where there is none.
    pub(super) fn routine_call(
        &mut self,
        call: &ast::Function,
        schema: Option<&str>,
        name: &str,
    ) -> Result<Option<Expr>> {
        let routines = self.binder.catalog.routines(schema, name);
        if routines.is_empty() {
            return Ok(None);
        }
        let (names, args) = self.named_arguments(call)?;
        let types: Vec<DataType> = args.iter().map(Expr::ty).collect();
        // A kept text names functions of users with their schemas: none on the search path may take the place of a built-in one.
        if self.binder.unchecked.get()
            && schema.is_none()
            && let Ok(built_in) = function::call(name, None, args.clone())
        {
            return self.set_returning(built_in).map(Some);
        }
        if let ([DataType::UNKNOWN], Some(made)) =
            (&types[..], routines.iter().find(|routine| routine.is_constructor()))
        {
            // A literal is read as the type, as with the built-in ranges.
            return args.into_iter().next().map(|literal| self.cast_to(literal, (made.returns, -1))).transpose();
        }
        let mut candidates = candidates((schema, name), &routines, &names, self.binder);
        let signatures: Vec<Vec<DataType>> = candidates.iter().map(|candidate| candidate.declared.clone()).collect();
        let chosen = match resolve::choose(&signatures, &types) {
            Ok(Some(chosen)) => candidates.swap_remove(chosen),
            Ok(None) if candidates.is_empty() && routines.iter().all(|routine| routine.is_procedure) => {
                let message = format!("{} is a procedure", routines[0].signature());
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message).hint("To call a procedure, use CALL."));
            }
            Ok(None) => {
                let missing = || resolve::function_call_error(name, schema, &given(&names, &types), Selection::None);
                return self.field_by_call(schema, name, &args)?.ok_or_else(missing).map(Some);
            }
            Err(()) => {
                return Err(resolve::function_call_error(name, schema, &given(&names, &types), Selection::Ambiguous));
            }
        };
        let result = chosen.routine.as_ref().map(|routine| routine.returns);
        let domain = result.and_then(|result| self.result_domain(call, &args, &chosen.declared, result));
        let expr = match chosen.routine {
            None => function::call(name, schema, args)?,
            Some(routine) if routine.is_trigger() => {
                let message = "trigger functions can only be called as triggers";
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            Some(routine) => {
                if schema.is_some() && !self.binder.unchecked.get() {
                    self.binder.needs.borrow_mut().schema(routine.schema_oid);
                }
                let args = self.binder.complete(&routine, names, args, &chosen.declared)?;
                self.binder.routine_expr(&routine, args)?
            }
        };
        let expr = self.set_returning(expr)?;
        self.binder.checked(domain.unwrap_or(DataType::UNKNOWN), expr).map(Some)
    }

    /// Whether a call by the name of an aggregate can mean only a function of a user.
    pub(super) fn is_no_aggregate(&self, call: &ast::Function, schema: Option<&str>, name: &str) -> bool {
        let ast::FunctionArguments::List(list) = &call.args else { return false };
        let takes = |id: &FunctionId| resolve::declared(*id, list.args.len()).is_some();
        let star = |arg: &ast::FunctionArg| matches!(arg, ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Wildcard));
        let built_in = matches!(schema, None | Some("pg_catalog"));
        !(built_in && (list.args.iter().any(star) || function::candidates(name, false).iter().any(takes)))
            && !self.binder.catalog.routines(schema, name).is_empty()
    }

    pub(super) fn named_arguments(&mut self, call: &ast::Function) -> Result<(Vec<Option<String>>, Vec<Expr>)> {
        let ast::FunctionArguments::List(list) = &call.args else { return Ok((Vec::new(), Vec::new())) };
        let (mut names, mut args) = (Vec::new(), Vec::new());
        for arg in &list.args {
            let (name, arg) = match arg {
                ast::FunctionArg::Named { name, arg, .. } => (Some(fold(name)), arg),
                ast::FunctionArg::Unnamed(_) if names.last().is_some_and(Option::is_some) => {
                    let message = "positional argument cannot follow named argument";
                    return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
                }
                ast::FunctionArg::Unnamed(arg) => (None, arg),
                ast::FunctionArg::ExprNamed { .. } => return Err(SqlError::unsupported("this name of an argument")),
            };
            args.push(match arg {
                ast::FunctionArgExpr::Expr(expr) => self.expr(expr)?,
                ast::FunctionArgExpr::QualifiedWildcard(name) => self.starred(name)?,
                _ => return Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"*\"")),
            });
            names.push(name);
        }
        Ok((names, args))
    }
}

/// The built-in functions and the `routines` of a name that take arguments with these `names`, without those that others hide.
fn candidates(
    (schema, name): (Option<&str>, &str),
    routines: &[Arc<Routine>],
    names: &[Option<String>],
    binder: &Binder<'_>,
) -> Vec<Candidate> {
    let catalog = binder.catalog;
    let mut candidates: Vec<Candidate> = Vec::new();
    if names.iter().all(Option::is_none) && matches!(schema, None | Some("pg_catalog")) {
        let built_in = function::candidates(name, false).iter();
        let declared = built_in.filter_map(|id| resolve::declared(*id, names.len()));
        candidates.extend(declared.map(|declared| Candidate { routine: None, declared }));
    }
    for routine in routines.iter().filter(|routine| !routine.is_procedure) {
        let Some(declared) = declared(routine, names, catalog) else { continue };
        // What comes first on the search path hides its like. Within a schema, what takes no array of the arguments does.
        let is_sibling =
            |other: &Candidate| other.routine.as_ref().is_some_and(|other| other.schema_oid == routine.schema_oid);
        let is_variadic = |other: &Candidate| other.routine.as_ref().is_some_and(|other| other.is_variadic());
        if schema.is_none() && !binder.is_kept() && catalog.precedes_built_ins(&routine.schema) {
            candidates.retain(|other| other.routine.is_some() || other.declared != declared);
        }
        candidates.retain(|other| {
            other.declared != declared || !is_sibling(other) || is_variadic(other) <= routine.is_variadic()
        });
        if candidates
            .iter()
            .all(|other| other.declared != declared || is_sibling(other) && is_variadic(other) == routine.is_variadic())
        {
            candidates.push(Candidate { routine: Some(Arc::clone(routine)), declared });
        }
    }
    candidates
}

/// The arguments of a call as errors tell them.
fn given(names: &[Option<String>], types: &[DataType]) -> Vec<String> {
    let argument = |(name, ty): (&Option<String>, &DataType)| match name {
        Some(name) => format!("{name} => {ty}"),
        None => ty.to_string(),
    };
    names.iter().zip(types).map(argument).collect()
}

/// What a routine declares for these arguments; `None` where it does not take them.
fn declared(routine: &Routine, names: &[Option<String>], catalog: &dyn CatalogView) -> Option<Vec<DataType>> {
    let inputs: Vec<&Parameter> = routine.inputs().collect();
    let mut given = vec![false; inputs.len()];
    let mut declared = Vec::with_capacity(names.len());
    for (position, name) in names.iter().enumerate() {
        let place = match name {
            Some(name) if name == parse::VARIADIC => position,
            Some(name) => inputs.iter().position(|input| input.name == *name)?,
            None if routine.is_variadic() => position.min(inputs.len() - 1),
            None => position,
        };
        let input = inputs.get(place)?;
        let repeats = input.mode == Mode::Variadic && name.is_none();
        if std::mem::replace(&mut given[place], true) && !repeats {
            return None;
        }
        declared.push(match base_type((input.ty, -1), catalog).0 {
            ty if !repeats => ty,
            DataType::ANYARRAY => DataType::ANYELEMENT,
            DataType::ANYCOMPATIBLEARRAY => DataType::ANYCOMPATIBLE,
            ty => ty.element()?,
        });
    }
    let complete = inputs.iter().zip(&given).all(|(input, given)| *given || input.default.is_some());
    complete.then_some(declared)
}

impl Binder<'_> {
    /// Whether the text is the query of a view or a body in SQL's own form.
    fn is_kept(&self) -> bool {
        self.view.borrow().is_some() || self.variables.is_some_and(|variables| variables.is_kept())
    }

    /// One argument for each input: as declared, defaults filled in.
    pub(crate) fn complete(
        &self,
        routine: &Routine,
        names: Vec<Option<String>>,
        mut args: Vec<Expr>,
        declared: &[DataType],
    ) -> Result<Vec<Expr>> {
        let inputs: Vec<&Parameter> = routine.inputs().collect();
        let place = |(position, name): (usize, &Option<String>)| {
            let named = name.as_ref().and_then(|name| inputs.iter().position(|input| input.name == *name));
            named.unwrap_or(position.min(inputs.len() - 1))
        };
        let (mut places, mut declared): (Vec<usize>, _) =
            (names.iter().enumerate().map(place).collect(), declared.to_vec());
        for (place, ty) in routine.argument_types(self.catalog).into_iter().enumerate() {
            if !places.contains(&place) {
                places.push(place);
                declared.push(ty);
                args.push(self.default_argument(inputs[place])?);
            }
        }
        let actual: Vec<DataType> = args.iter().map(Expr::ty).collect();
        let (concrete, _) = resolve::concrete(&declared, &actual, DataType::VOID)
            .ok_or_else(|| SqlError::new(SqlState::DATATYPE_MISMATCH, resolve::UNDETERMINED))?;
        let mut given: Vec<Vec<Expr>> = vec![Vec::new(); inputs.len()];
        for ((place, arg), ty) in places.into_iter().zip(args).zip(concrete) {
            given[place].push(cast::coerce(
                arg,
                ty,
                base_type((inputs[place].ty, -1), self.catalog).1,
                CastContext::Assignment,
            )?);
        }
        let complete = given.into_iter().enumerate().map(|(place, mut elements)| {
            let repeats = inputs[place].mode == Mode::Variadic && names.get(place) == Some(&None);
            self.checked(
                inputs[place].ty,
                if repeats { Expr::Array { element: elements[0].ty(), elements } } else { elements.remove(0) },
            )
        });
        complete.collect()
    }

    fn default_argument(&self, input: &Parameter) -> Result<Expr> {
        let text = input.default.as_ref().ok_or_else(|| SqlError::internal("a call without an argument"))?;
        let (syntax, mut expressions) = (parse::parse_expression(text)?, self.detached());
        let default = self.expansions.expand(|| self.without_needs(|| expressions.expr(&syntax)))?;
        if !expressions.collected.is_empty() {
            return Err(SqlError::unsupported("a subquery or a sequence in the default of a parameter"));
        }
        Ok(default)
    }

    /// A call with an argument for each input, or what it stands for.
    fn routine_expr(&self, routine: &Arc<Routine>, args: Vec<Expr>) -> Result<Expr> {
        let types: Vec<DataType> = args.iter().map(Expr::ty).collect();
        let ty = super::instantiate(routine, &types, self.catalog).returns;
        self.routines.borrow_mut().insert(routine.oid);
        self.needs.borrow_mut().routine(routine.oid);
        // Its result has other fields when that table has other columns.
        if let Some(relation) = ty.relation().and_then(|id| self.catalog.relation_by_id(id)) {
            self.note(&relation);
        }
        if routine.is_constructor() {
            return internal::constructor(ty, args);
        }
        if let Some(expr) = self.inlined(routine, &args, ty) {
            // An argument that the text does not use has told the type of a parameter all the same.
            let unused = |arg: &&Expr| matches!(arg, Expr::Parameter { .. }) && !expr.any(&mut |part| part == *arg);
            args.iter().filter(unused).for_each(|arg| self.note_parameters(arg));
            return Ok(expr);
        }
        let call = RoutineCall {
            oid: routine.oid,
            name: routine.name.clone(),
            strict: routine.strict,
            volatility: routine.volatility,
            returns_set: routine.returns_set,
            types,
        };
        Ok(Expr::Routine { call: Box::new(call), args, ty })
    }

    /// What a function's text is as an expression, if it is one and it makes no difference: how often its arguments are evaluated,
    /// and what becomes of NULL.
    fn inlined(&self, routine: &Routine, args: &[Expr], ty: DataType) -> Option<Expr> {
        let plain = routine.language == Language::Sql
            && !routine.returns_set
            // In FROM it names the column.
            && routine.outputs().all(|output| output.name.is_empty())
            && !routine.security_definer
            && routine.settings.is_empty()
            && !ty.is_record()
            && routine.returns.user_kind() != Some(Kind::Domain)
            && ty != DataType::VOID;
        let depth = self.inlining.get();
        if !plain || depth >= INLINED_MAX {
            return None;
        }
        let syntax = only_expression(routine)?;
        let types: Vec<DataType> = args.iter().map(Expr::ty).collect();
        let arguments = Arguments { routine, types: &types };
        let mut binder = Binder::new(self.catalog, "", Vec::new());
        binder.variables = Some(&arguments);
        binder.inlining.set(depth + 1);
        binder.expansions = Rc::clone(&self.expansions);
        let scope = Scope::default();
        let mut expressions = ExprBinder::new(&binder, Names { scope: &scope, up: None }, None, Clause::Values);
        let expr =
            self.expansions.expand(|| expressions.expr(&syntax)).ok().filter(|_| expressions.collected.is_empty())?;
        let expr = cast::coerce(expr, ty, -1, CastContext::Assignment).ok()?;
        let mut used = vec![0usize; args.len()];
        expr.walk(&mut |part| {
            if let Expr::Parameter { index, .. } = part {
                used[*index] += 1;
            }
        });
        let cheap = |arg: &Expr| {
            matches!(arg, Expr::Const { .. } | Expr::Column { .. } | Expr::Outer { .. } | Expr::Parameter { .. })
        };
        let is_same =
            args.iter().zip(&used).enumerate().all(|(index, (arg, used))| {
                (*used == 1 || cheap(arg)) && (!routine.strict || gives_null(&expr, index))
            });
        if !is_same || expr.volatility() > routine.volatility {
            return None;
        }
        drop(expressions);
        self.routines.borrow_mut().extend(binder.routines.take());
        self.needs.borrow_mut().all_of(binder.needs.take());
        Some(expr.transform(&mut |part| match part {
            Expr::Parameter { index, .. } => args[index].clone(),
            other => other,
        }))
    }
}

/// The columns of what a routine returns; `None` for a record that only the call can tell.
pub fn result_columns(routine: &Routine, ty: DataType, catalog: &dyn CatalogView) -> Result<Option<Vec<OutputColumn>>> {
    let column = |name: &str, ty, typmod| {
        let (ty, typmod) = base_type((ty, typmod), catalog);
        OutputColumn { name: name.to_owned(), ty, typmod, origin: None, domain: None }
    };
    let outputs: Vec<&Parameter> = routine.outputs().collect();
    let named = |parameter: &&Parameter, position: usize| match parameter.name.is_empty() {
        true => format!("column{}", position + 1),
        false => parameter.name.clone(),
    };
    if let Some(attributes) = catalog.user_types().filter(|_| ty.is_composite()).and_then(|types| types.attributes(ty))
    {
        return Ok(Some(attributes.iter().map(|known| column(&known.name, known.ty, known.typmod)).collect()));
    }
    Ok(match &outputs[..] {
        [] if ty == DataType::RECORD => None,
        [] => Some(vec![column(&routine.name, ty, -1)]),
        [one] => {
            // Its type may have been anything until now. Procedures give rows always.
            let ty = if ty == DataType::RECORD { one.ty } else { ty };
            Some(vec![column(if one.name.is_empty() { &routine.name } else { &one.name }, ty, -1)])
        }
        several => {
            let columns = several.iter().enumerate();
            Some(columns.map(|(at, output)| column(&named(output, at), output.ty, -1)).collect())
        }
    })
}

/// The expression that is all of a function's text.
fn only_expression(routine: &Routine) -> Option<ast::Expr> {
    let text = routine.body.trim();
    if routine.is_standard_body {
        return parse::parse_written_expression(text.strip_prefix("RETURN ")?).ok();
    }
    let mut parsed = parse::parse(text).ok()?;
    let parse::Body::Sql(statement) = parsed.pop().filter(|_| parsed.is_empty())?.body else { return None };
    let ast::Statement::Query(query) = *statement else { return None };
    let bare = query.with.is_none()
        && query.order_by.is_none()
        && query.limit_clause.is_none()
        && query.fetch.is_none()
        && query.locks.is_empty();
    let SetExpr::Select(select) = *query.body else { return None };
    let bare = bare
        && select.distinct.is_none()
        && select.into.is_none()
        && select.from.is_empty()
        && select.selection.is_none()
        && select.having.is_none()
        && matches!(&select.group_by, ast::GroupByExpr::Expressions(by, _) if by.is_empty());
    match <[ast::SelectItem; 1]>::try_from(select.projection).ok()? {
        [ast::SelectItem::UnnamedExpr(expr) | ast::SelectItem::ExprWithAlias { expr, .. }] if bare => Some(expr),
        _ => None,
    }
}

/// Whether the expression is NULL when this parameter is.
fn gives_null(expr: &Expr, parameter: usize) -> bool {
    match expr {
        Expr::Parameter { index, .. } => *index == parameter,
        Expr::Call { function, args, .. } => {
            function::get(*function).strict && args.iter().any(|arg| gives_null(arg, parameter))
        }
        Expr::Cast { expr, .. } => gives_null(expr, parameter),
        _ => false,
    }
}

/// The statements of a function in SQL, as text.
pub fn body_text(routine: &Routine) -> String {
    if !routine.is_standard_body {
        return routine.body.clone();
    }
    match routine.body.strip_prefix("RETURN ") {
        Some(expression) => format!("SELECT {expression}"),
        None => routine.body.trim_start_matches("BEGIN ATOMIC").trim_end_matches("END").to_owned(),
    }
}

/// Binds CALL as a query of one row: the procedure (see [`procedure_of`]), then an argument for each of its parameters.
pub(super) fn call_statement(binder: &Binder<'_>, call: &ast::Function) -> Result<Output> {
    let mut expressions = binder.detached();
    let (names, args) = expressions.named_arguments(call)?;
    if !expressions.collected.subqueries.is_empty() {
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot use subquery in CALL argument"));
    }
    let (oid, mut row) = procedure_call(binder, &call.name, &names, args)?;
    row.insert(0, Expr::constant(Value::Oid(oid), DataType::OID));
    let input = Box::new(expressions.collected.attach(Plan::one_row(), &mut Vec::from_iter(&mut row))?);
    let column = |expr: &Expr| OutputColumn {
        name: String::new(),
        ty: expr.ty(),
        typmod: -1,
        origin: Some((oid, 0)),
        domain: None,
    };
    let columns = Some(row.iter().map(column).collect());
    Ok(Output { statement: Statement::Query(Plan::Project { input, expressions: row }), columns })
}

/// Returns the procedure of a CALL that was bound to these columns, with the types that it has there.
pub fn procedure_of(columns: Option<&[OutputColumn]>, catalog: &dyn CatalogView) -> Result<Arc<Routine>> {
    let found = columns.and_then(<[_]>::split_first).and_then(|(first, args)| {
        let types: Vec<DataType> = args.iter().map(|arg| arg.ty).collect();
        Some(super::instantiate(&catalog.routine_by_oid(first.origin?.0)?, &types, catalog))
    });
    found.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_FUNCTION, "the procedure does not exist any more"))
}

/// The OID of the procedure that CALL means, and an argument for each of its parameters.
fn procedure_call(
    binder: &Binder<'_>,
    name: &ast::ObjectName,
    names: &[Option<String>],
    args: Vec<Expr>,
) -> Result<(u32, Vec<Expr>)> {
    let (catalog, (schema, name)) = (binder.catalog, super::scope::qualified(name)?);
    let types: Vec<DataType> = args.iter().map(Expr::ty).collect();
    let routines = catalog.routines(schema.as_deref(), &name);
    let fitting: Vec<(&Arc<Routine>, Vec<DataType>)> =
        routines.iter().filter_map(|routine| Some((routine, declared(routine, names, catalog)?))).collect();
    let signatures: Vec<Vec<DataType>> = fitting.iter().map(|(_, declared)| declared.clone()).collect();
    let missing = |found| {
        let error = resolve::function_error(&name, schema.as_deref(), &types, found);
        let message = error.fields().message.replacen("function", "procedure", 1);
        let hint = "No procedure matches the given name and argument types. You might need to add explicit type casts.";
        error.message(message).hint(hint)
    };
    let (routine, declared) = match resolve::choose(&signatures, &types) {
        Ok(Some(chosen)) => &fitting[chosen],
        Ok(None) => return Err(missing(Selection::None)),
        Err(()) => return Err(missing(Selection::Ambiguous)),
    };
    if !routine.is_procedure {
        let message = format!("{} is not a procedure", routine.signature());
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message).hint("To call a function, use SELECT."));
    }
    binder.routines.borrow_mut().insert(routine.oid);
    binder.needs.borrow_mut().routine(routine.oid);
    if schema.is_some() {
        binder.needs.borrow_mut().schema(routine.schema_oid);
    }
    Ok((routine.oid, binder.complete(routine, names.to_vec(), args, declared)?))
}
