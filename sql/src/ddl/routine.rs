//! CREATE, ALTER and DROP FUNCTION and PROCEDURE.

use std::sync::Arc;

use auth::privilege::Object;
use base::BoxFuture;

use super::{
    SchemaChange,
    callers::{qualify_calls, rename_calls, users_of},
    databases::assigned_value,
    drop::clear_way,
    grant::initial_acl,
    literal::settle_names,
    no_schema,
    owner::{may_create_in, must_own, new_owner},
    role::acts_as,
    standard_body,
    temporary::schema_for,
    trigger::{create_trigger, drop_trigger, rename_trigger},
};
use crate::{
    bind::{self, Arguments, BindOptions},
    catalog::{
        CatalogView, Routine, deparse,
        routine::{Language, Mode, Parameter, TRIGGER, declared_type},
        store::{FIRST_USER_OID, Stored},
        types::base_type,
    },
    error::{Result, SqlError, SqlState},
    expr::{
        cast,
        function::{self, Volatility},
    },
    names::object_name,
    parse::{
        self, Body, RoutineStatement,
        routine::{
            CreateRoutine, ParameterSyntax, RoutineChange, RoutineKind, RoutineOptions, SettingSyntax, Signature,
        },
    },
    plpgsql::{self, prelude::trigger_prelude},
    stack,
    types::{DataType, convert::CastContext, format_type},
};

const INVALID_DEFINITION: SqlState = SqlState("42P13");

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(INVALID_DEFINITION, message)
}

pub(super) async fn routine_statement(change: &mut SchemaChange<'_>, statement: &RoutineStatement) -> Result<()> {
    match statement {
        RoutineStatement::Create(create) => create_routine(change, create).await,
        RoutineStatement::Drop { kind, routines, if_exists, cascade } => {
            for routine in routines {
                drop_routine(change, *kind, routine, *if_exists, *cascade).await?;
            }
            Ok(())
        }
        RoutineStatement::Alter { kind, routine, change: alteration } => {
            let routine = find_routine(change, *kind, routine)?;
            must_own(change, &routine.owner, routine.kind(), &routine.name)?;
            alter_routine(change, Routine::clone(&routine), alteration)
        }
        RoutineStatement::CreateTrigger(create) => create_trigger(change, create).await,
        RoutineStatement::DropTrigger { name, table, if_exists } => drop_trigger(change, name, table, *if_exists),
        RoutineStatement::RenameTrigger { name, table, to } => rename_trigger(change, name, table, to),
        RoutineStatement::Do { .. } => Err(SqlError::internal("DO is no schema change")),
    }
}

async fn create_routine(change: &mut SchemaChange<'_>, create: &CreateRoutine) -> Result<()> {
    let (schema, name) = object_name(&create.name)?;
    let schema = schema_for(change, false, schema.as_deref(), &name).await?;
    let language = language(&create.options)?;
    let parameters = parameters(change, &create.parameters)?;
    let returns = returns(change, create, &parameters)?;
    let mut routine = Routine {
        schema_oid: schema.oid,
        schema: schema.name.clone(),
        owner: change.environment.eval.session.user.clone(),
        acl: initial_acl(change, Object::Routine, schema.oid),
        is_procedure: create.is_procedure,
        returns_set: create.returns_set,
        ..Routine::new(name.clone(), language, parameters, returns)
    };
    set_routine_options(change, &mut routine, &create.options)?;
    check_result_types(&routine)?;
    let types = routine.input_types();
    let same = |other: &&Arc<Routine>| other.input_types() == types;
    let existing = change.catalog.snapshot.routines.named(&schema.name, &name).find(same).cloned();
    match existing {
        Some(existing) if create.or_replace => {
            must_own(change, &existing.owner, existing.kind(), &existing.name)?;
            check_replacement(&existing, &routine)?;
            routine.oid = existing.oid;
            routine.version = existing.version;
            routine.owner = existing.owner.clone();
            routine.acl = existing.acl.clone();
        }
        Some(_) => {
            let message = format!("function \"{name}\" already exists with same argument types");
            return Err(SqlError::new(SqlState("42723"), message));
        }
        None => routine.oid = change.oid().await?,
    }
    if routine.is_standard_body && !routine.is_polymorphic() {
        standard_body::settle(change, &mut routine)?;
    }
    // The body may call the routine itself.
    put_routine(change, routine.clone())?;
    let checks = change.environment.eval.session.settings.get("check_function_bodies");
    if checks.is_none_or(|value| value != "off") {
        check_body(change, &routine).map_err(|error| in_source(change, error, &create.options))?;
    }
    Ok(())
}

/// Errors within the body are told by their place in the statement.
fn in_source(change: &SchemaChange<'_>, error: SqlError, options: &RoutineOptions) -> SqlError {
    let start = options
        .body
        .as_ref()
        .and_then(|body| Some(parse::Source::new(change.source).position(body.start)? + body.quote - 1));
    match (start, &error.fields().query) {
        (Some(start), None) => error.moved(start),
        _ => error,
    }
}

/// A default as it is kept and shown.
fn parameter_default(change: &SchemaChange<'_>, text: &str, ty: DataType) -> Result<String> {
    let mut syntax = parse::parse_written_expression(text)?;
    qualify_calls(change, &mut syntax)?;
    let text = if ty.is_polymorphic() { None } else { deparse::default_text(&syntax, (ty, -1), None) };
    let mut text = text.unwrap_or_else(|| match ty.is_polymorphic() {
        true => deparse::expression(&syntax),
        false => format!("NULL::{}", crate::types::name::exact_type_name(ty)),
    });
    settle_names(change, &mut text)?;
    Ok(text)
}

fn parameters(change: &SchemaChange<'_>, syntax: &[ParameterSyntax]) -> Result<Vec<Parameter>> {
    let mut parameters: Vec<Parameter> = Vec::new();
    for given in syntax {
        let (ty, _) = declared_type(&given.ty, &change.catalog)?;
        let clashes = |known: &Parameter| known.name == given.name && known.mode.is_input() == given.mode.is_input();
        if !given.name.is_empty() && parameters.iter().any(clashes) {
            return Err(invalid(format!("parameter name \"{}\" used more than once", given.name)));
        }
        if given.mode == Mode::Variadic
            && !ty.is_array()
            && !matches!(ty, DataType::ANYARRAY | DataType::ANYCOMPATIBLEARRAY)
        {
            return Err(invalid("VARIADIC parameter must be an array"));
        }
        let after_variadic = parameters.iter().any(|known| known.mode == Mode::Variadic);
        if after_variadic && given.mode.is_input() {
            return Err(invalid("VARIADIC parameter must be the last input parameter"));
        }
        if let Some(default) = &given.default {
            if !given.mode.is_input() {
                return Err(invalid("only input parameters can have default values"));
            }
            bind::bind_expression(
                default,
                None,
                Some(base_type((if ty.is_polymorphic() { DataType::ANY } else { ty }, -1), &change.catalog)),
                &change.catalog,
            )?;
        } else if given.mode.is_input() && parameters.iter().any(|known| known.default.is_some()) {
            return Err(invalid("input parameters after one with a default value must also have defaults"));
        }
        let default = given.default.as_ref().map(|default| parameter_default(change, default, ty)).transpose()?;
        let (name, mode) = (given.name.clone(), given.mode);
        parameters.push(Parameter { name, mode, ty, default });
    }
    Ok(parameters)
}

/// What it returns: as said, or as its outputs tell.
fn returns(change: &SchemaChange<'_>, create: &CreateRoutine, parameters: &[Parameter]) -> Result<DataType> {
    let outputs: Vec<&Parameter> = parameters.iter().filter(|parameter| parameter.mode.is_output()).collect();
    let implied = match &outputs[..] {
        [] => None,
        [one] if !create.is_procedure => Some(one.ty),
        _ => Some(DataType::RECORD),
    };
    let given = create.returns.as_ref().map(|ty| declared_type(ty, &change.catalog)).transpose()?;
    match (given, implied) {
        (Some((given, _)), Some(implied)) if given != implied => {
            let ty = format_type(implied, -1);
            Err(invalid(format!("function result type must be {ty} because of OUT parameters")))
        }
        (Some((given, _)), _) => Ok(given),
        (None, Some(implied)) => Ok(implied),
        (None, None) if create.is_procedure => Ok(DataType::VOID),
        (None, None) => Err(invalid("function result type must be specified")),
    }
}

fn set_routine_options(change: &SchemaChange<'_>, routine: &mut Routine, options: &RoutineOptions) -> Result<()> {
    if routine.is_procedure && (options.volatility.is_some() || options.strict.is_some()) {
        return Err(invalid("invalid attribute in procedure definition"));
    }
    match options.volatility {
        Some('i') => routine.volatility = Volatility::Immutable,
        Some('s') => routine.volatility = Volatility::Stable,
        Some(_) => routine.volatility = Volatility::Volatile,
        None => {}
    }
    routine.strict = options.strict.unwrap_or(routine.strict);
    if options.leakproof == Some(true) && !super::role::is_superuser(change) {
        return Err(SqlError::new(crate::access::DENIED, "only superuser can define a leakproof function"));
    }
    routine.leakproof = options.leakproof.unwrap_or(routine.leakproof);
    routine.security_definer = options.security_definer.unwrap_or(routine.security_definer);
    routine.parallel = options.parallel.unwrap_or(routine.parallel);
    routine.cost = options.cost.or(routine.cost);
    routine.rows = options.rows.or(routine.rows);
    if routine.rows.is_some() && !routine.returns_set {
        let message = "ROWS is not applicable when function does not return a set";
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    for (name, setting) in &options.settings {
        if matches!(setting, SettingSyntax::Reset) && name.eq_ignore_ascii_case("all") {
            routine.settings.clear();
        }
        routine.settings.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
        let Some(value) = assigned_value(change, name, setting)? else { continue };
        if crate::settings::definition(name).is_none() && !name.contains('.') {
            return Err(crate::settings::unknown(name));
        }
        routine.settings.push((name.clone(), value));
    }
    if let Some(body) = &options.body {
        routine.body.clone_from(&body.text);
    } else if let Some(body) = &options.standard_body {
        routine.body.clone_from(body);
        routine.is_standard_body = true;
    }
    if routine.body.is_empty() && options.body.is_none() {
        return Err(invalid("no function body specified"));
    }
    Ok(())
}

/// Whether the text is one of its language, and gives what the function promises.
pub(super) fn check_body(change: &SchemaChange<'_>, routine: &Routine) -> Result<()> {
    if routine.language == Language::PlPgSql {
        if routine.is_trigger() && routine.inputs().next().is_some() {
            return Err(invalid("trigger functions cannot have declared arguments")
                .hint("The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead."));
        }
        let prelude = match routine.is_trigger() {
            true => trigger_prelude(routine),
            false => crate::plpgsql::prelude::routine_prelude(routine, &routine.input_types()),
        };
        let context = format!("compilation of PL/pgSQL function \"{}\" near line 1", routine.name);
        return plpgsql::parse(&routine.body, prelude).map(|_| ()).map_err(|error| match error.fields().position {
            Some(_) => error,
            None => error.within(context),
        });
    }
    if routine.is_trigger() {
        return Err(invalid("SQL functions cannot return type trigger"));
    }
    let text = bind::body_text(routine);
    let (statements, types) = (parse::parse(&text)?, routine.argument_types(&change.catalog));
    if routine.is_polymorphic() {
        // Only a call tells the types.
        let message = "SQL function with unquoted function body cannot have polymorphic arguments";
        return if routine.is_standard_body { Err(invalid(message)) } else { Ok(()) };
    }
    let mut columns = None;
    for parsed in statements {
        columns = None;
        if let Body::Sql(syntax) = &parsed.body
            && bind::is_plannable(syntax)
        {
            let options = BindOptions { source: &parsed.source, parameters: &[] };
            let arguments = Arguments { routine, types: &types };
            columns = bind::bind_body(syntax, &change.catalog, &options, &arguments)?.columns;
        }
    }
    if routine.returns == DataType::VOID {
        return Ok(());
    }
    let mismatch = |detail: String| {
        let ty = format_type(routine.returns, -1);
        Err(invalid(format!("return type mismatch in function declared to return {ty}")).detail(detail))
    };
    let Some(columns) = columns else {
        let detail = "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.";
        return mismatch(detail.to_owned());
    };
    let returns = base_type((routine.returns, -1), &change.catalog).0;
    if returns.is_record()
        && matches!(&columns[..], [row] if row.ty.is_record() && cast::can_cast(row.ty, returns, CastContext::Assignment))
    {
        return Ok(());
    }
    let Some(expected) = bind::result_columns(routine, returns, &change.catalog)? else { return Ok(()) };
    if expected.len() != columns.len() {
        return mismatch(match expected.len() {
            1 => "Final statement must return exactly one column.".to_owned(),
            wanted if columns.len() < wanted => "Final statement returns too few columns.".to_owned(),
            _ => "Final statement returns too many columns.".to_owned(),
        });
    }
    for (at, (column, wanted)) in columns.iter().zip(&expected).enumerate() {
        let polymorphic = crate::types::registry::category(wanted.ty) == 'P';
        if !polymorphic && !cast::can_cast(column.ty, wanted.ty, CastContext::Assignment) {
            let (actual, wanted) = (format_type(column.ty, -1), format_type(wanted.ty, -1));
            return mismatch(match expected.len() {
                1 => format!("Actual return type is {actual}."),
                _ => format!("Final statement returns {actual} instead of {wanted} at column {}.", at + 1),
            });
        }
    }
    Ok(())
}

fn alter_routine(change: &mut SchemaChange<'_>, mut routine: Routine, alteration: &RoutineChange) -> Result<()> {
    let old = routine.clone();
    match alteration {
        RoutineChange::Owner(role) => {
            let (old, owner) = (routine.owner.clone(), new_owner(change, role)?);
            let roles = &change.catalog.snapshot.roles;
            if let Some(acl) = &mut routine.acl {
                acl.change_owner(roles.oid(&old), roles.oid(&owner));
            }
            routine.owner = owner;
        }
        RoutineChange::Rename(name) => {
            check_free(change, &routine.schema, name, &routine)?;
            routine.name.clone_from(name);
        }
        RoutineChange::Schema(schema) => {
            let schema = change.catalog.snapshot.schema(schema).cloned().ok_or_else(|| no_schema(schema))?;
            may_create_in(change, &schema)?;
            if schema.oid != routine.schema_oid {
                check_free(change, &schema.name, &routine.name, &routine)?;
            }
            (routine.schema_oid, routine.schema) = (schema.oid, schema.name.clone());
        }
        RoutineChange::Options(options) => set_routine_options(change, &mut routine, options)?,
    }
    if (&old.schema, &old.name) == (&routine.schema, &routine.name) {
        return put_routine(change, routine);
    }
    check_unambiguous(change, &old, "a new name")?;
    put_routine(change, routine.clone())?;
    // The calls of an overloaded name stay with the routines that keep it.
    if change.catalog.snapshot.routines.named(&old.schema, &old.name).next().is_none() {
        rename_calls(change, &old, &routine)?;
    }
    Ok(())
}

fn check_free(change: &SchemaChange<'_>, schema: &str, name: &str, routine: &Routine) -> Result<()> {
    let types = routine.input_types();
    if change.catalog.snapshot.routines.named(schema, name).all(|other| other.input_types() != types) {
        return Ok(());
    }
    let message = format!(
        "function {} already exists in schema \"{schema}\"",
        Routine { name: name.to_owned(), ..routine.clone() }.signature()
    );
    Err(SqlError::new(SqlState("42723"), message))
}

/// Kept texts know functions by their names alone. Fails if one calls a name that `routine` shares with others.
fn check_unambiguous(change: &SchemaChange<'_>, routine: &Routine, action: &str) -> Result<()> {
    let is_overloaded = function::exists(&routine.name)
        || change.catalog.snapshot.routines.named(&routine.schema, &routine.name).count() > 1;
    match is_overloaded.then(|| users_of(change, routine).pop()).flatten() {
        None => Ok(()),
        Some(user) => Err(SqlError::unsupported(format!(
            "{action} of an overloaded function whose name {} calls",
            user.describe().0
        ))),
    }
}

pub(super) fn put_routine(change: &mut SchemaChange<'_>, mut routine: Routine) -> Result<()> {
    routine.version += 1;
    change.store(Stored::Routine(routine))
}

/// The routine that a statement names.
pub(super) fn find_routine(change: &SchemaChange<'_>, kind: RoutineKind, named: &Signature) -> Result<Arc<Routine>> {
    let (schema, name) = object_name(&named.name)?;
    if let Some(schema) = &schema
        && change.catalog.snapshot.schema(change.catalog.meant(schema)).is_none()
        && !crate::catalog::system::is_system_schema(schema)
    {
        return Err(no_schema(schema));
    }
    let shown = schema.as_ref().map_or(name.clone(), |schema| format!("{schema}.{name}"));
    let word = kind.word(["function", "procedure", "routine"]);
    let mut candidates = change.catalog.routines(schema.as_deref(), &name);
    candidates.retain(|routine| routine.oid >= FIRST_USER_OID);
    let Some(types) = &named.types else {
        candidates
            .retain(|routine| kind == RoutineKind::Routine || routine.is_procedure == (kind == RoutineKind::Procedure));
        return match &candidates[..] {
            [one] => Ok(Arc::clone(one)),
            [] => {
                let message = format!("could not find a {word} named \"{shown}\"");
                Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message))
            }
            _ => Err(SqlError::new(SqlState::AMBIGUOUS_FUNCTION, format!("{word} name \"{shown}\" is not unique"))
                .hint(format!("Specify the argument list to select the {word} unambiguously."))),
        };
    };
    let types = types.iter().map(|ty| declared_type(ty, &change.catalog).map(|(ty, _)| ty));
    let types = types.collect::<Result<Vec<DataType>>>()?;
    let inputs_only = |routine: &Arc<Routine>| {
        let inputs = routine.parameters.iter().filter(|parameter| parameter.mode.is_input());
        inputs.map(|parameter| parameter.ty).eq(types.iter().copied())
    };
    let found = candidates.iter().find(|routine| routine.input_types() == types || inputs_only(routine));
    let list: Vec<String> = types.iter().map(|ty| format_type(*ty, -1)).collect();
    match found {
        Some(found) if kind != RoutineKind::Routine && found.is_procedure != (kind == RoutineKind::Procedure) => {
            Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("{} is not a {word}", found.signature())))
        }
        Some(found) => Ok(Arc::clone(found)),
        None => {
            let message = format!("{word} {shown}({}) does not exist", list.join(", "));
            Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message))
        }
    }
}

async fn drop_routine(
    change: &mut SchemaChange<'_>,
    kind: RoutineKind,
    named: &Signature,
    if_exists: bool,
    cascade: bool,
) -> Result<()> {
    let routine = match find_routine(change, kind, named) {
        Ok(routine) => routine,
        Err(error) if if_exists && error.state() != SqlState::AMBIGUOUS_FUNCTION => {
            if error.state() == SqlState::WRONG_OBJECT_TYPE {
                return Err(error);
            }
            let word = kind.word(["function", "procedure", "routine"]);
            let message = match (&named.types, error.state()) {
                (_, SqlState::INVALID_SCHEMA_NAME | SqlState::UNDEFINED_OBJECT) => error.fields().message.clone(),
                (types, _) => {
                    let types = types.iter().flatten().map(|ty| written_type(ty)).collect::<Vec<_>>().join(",");
                    format!("{word} {}({types}) does not exist", named.name.to_string().to_lowercase())
                }
            };
            change.notice(SqlState("00000"), format!("{message}, skipping"));
            return Ok(());
        }
        Err(error) => return Err(error),
    };
    if routine.is_constructor() {
        return Err(super::types::required_by(&format!("function {}", routine.signature()), routine.returns));
    }
    let schema = change.catalog.snapshot.schema_by_oid(routine.schema_oid);
    if !schema.is_some_and(|schema| acts_as(change, &schema.owner)) {
        must_own(change, &routine.owner, routine.kind(), &routine.name)?;
    }
    remove_routine(change, &routine, cascade).await
}

/// Drops a routine with all that calls it, or says what does.
pub(super) fn remove_routine<'c>(
    change: &'c mut SchemaChange<'_>,
    routine: &'c Routine,
    cascade: bool,
) -> BoxFuture<'c, Result<()>> {
    stack::with_more(Box::pin(async move {
        let catalog = Arc::clone(&change.catalog.snapshot);
        if catalog.routines.get(routine.oid).is_none() {
            return Ok(());
        }
        if let Some(family) = routine.returns.range_family().filter(|_| routine.is_constructor()) {
            return super::range::drop_range(change, family, cascade).await;
        }
        let what = format!("{} {}", routine.kind(), routine.signature());
        let mut users = super::trigger::triggers_using(change, &what, &|trigger| trigger.function == routine.oid);
        if cascade {
            check_unambiguous(change, routine, "DROP … CASCADE")?;
        }
        users.extend(users_of(change, routine));
        // Routines may call each other: this one is nobody's dependent any more.
        put_routine(change, Routine { rests_on: Vec::new(), ..routine.clone() })?;
        clear_way(change, &what, users, cascade).await?;
        change.remove(routine.oid)
    }))
}

/// Fails if a call cannot tell what a polymorphic result stands for.
fn check_result_types(routine: &Routine) -> Result<()> {
    let is_range = |ty: DataType| ty.to_string().ends_with("range");
    let tells = |input: DataType, result: DataType| {
        input.is_polymorphic()
            && input.is_compatible_family() == result.is_compatible_family()
            && is_range(input) >= is_range(result)
    };
    let mut results =
        routine.outputs().map(|output| output.ty).chain([routine.returns]).filter(|ty| ty.is_polymorphic());
    match results.find(|result| !routine.inputs().any(|input| tells(input.ty, *result))) {
        Some(ty) => Err(invalid("cannot determine result data type")
            .detail(format!("A result of type {ty} requires at least one input that tells it."))),
        None => Ok(()),
    }
}

fn language(options: &RoutineOptions) -> Result<Language> {
    match options.language.as_deref() {
        Some("sql") => Ok(Language::Sql),
        Some("plpgsql") => Ok(Language::PlPgSql),
        None if options.standard_body.is_some() => Ok(Language::Sql),
        None => Err(invalid("no language specified")),
        Some(other @ ("c" | "internal")) => Err(SqlError::unsupported(format!("a function in language \"{other}\""))),
        Some(other) => {
            let error = SqlError::new(SqlState::UNDEFINED_OBJECT, format!("language \"{other}\" does not exist"));
            Err(error.hint("Functions can be written in sql and plpgsql."))
        }
    }
}

/// CREATE OR REPLACE keeps what callers rely on.
fn check_replacement(old: &Routine, new: &Routine) -> Result<()> {
    if old.is_procedure != new.is_procedure {
        let error = SqlError::new(SqlState::WRONG_OBJECT_TYPE, "cannot change routine kind");
        return Err(error.detail(format!("\"{}\" is a {}.", old.name, old.kind())));
    }
    let hint = || format!("Use DROP {} {} first.", old.kind().to_uppercase(), old.signature());
    let outputs = |routine: &Routine| -> Vec<(String, DataType)> {
        routine.outputs().map(|output| (output.name.clone(), output.ty)).collect()
    };
    let is_record = new.returns == DataType::RECORD;
    if old.returns != new.returns || old.returns_set != new.returns_set || is_record && outputs(old) != outputs(new) {
        return Err(invalid("cannot change return type of existing function").hint(hint()));
    }
    for (old, new) in old.inputs().zip(new.inputs()) {
        if !old.name.is_empty() && old.name != new.name {
            let message = format!("cannot change name of input parameter \"{}\"", old.name);
            return Err(invalid(message).hint(hint()));
        }
        if old.default.is_some() && new.default.is_none() {
            return Err(invalid("cannot remove parameter defaults from existing function").hint(hint()));
        }
    }
    Ok(())
}

/// A type as PostgreSQL repeats it: words of the grammar by the names that they stand for.
fn written_type(text: &str) -> String {
    let lower = text.to_lowercase();
    match crate::types::parse_type_name(&lower) {
        Ok((ty, _)) if ty != TRIGGER => match crate::types::registry::get(ty) {
            Some(info) if info.name != lower || matches!(info.name, "numeric" | "varchar" | "interval") => {
                format!("pg_catalog.{}", info.name)
            }
            _ => lower,
        },
        _ => lower,
    }
}
