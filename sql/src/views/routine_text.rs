//! Functions and triggers as statements that make them again: `pg_get_functiondef` and its kin.

use std::sync::Arc;

use super::{definition, functions::with_relation_names, key_triggers, members, support, types::function_oid};
use crate::{
    bind::{Subject, extension_of},
    catalog::{
        CatalogView, Routine, SessionCatalog, Trigger, builtin,
        routine::{Event, Mode, Parameter, declared_type},
    },
    expr::function::{self, Volatility},
    names::quote_identifier,
    types::{DataType, UserTypes, Value, format_type, name::split_qualified, registry, user::with_names},
};

/// The functions that give texts, by name.
pub(crate) fn call(catalog: &SessionCatalog, name: &str, oid: u32, pretty: bool) -> Value {
    let text = |text: Option<String>| text.map_or(Value::Null, Value::text);
    if name == "pg_get_triggerdef" {
        let trigger = catalog.snapshot.routines.triggers().find(|trigger| trigger.oid == oid);
        return text(match trigger {
            Some(trigger) => trigger_definition(catalog, trigger, pretty),
            None => key_triggers::definition(catalog, oid, pretty),
        });
    }
    let Some(routine) = routine(catalog, oid) else { return text(of_built_in(catalog, name, oid)) };
    match name {
        "pg_get_functiondef" => Value::text(definition(catalog, routine)),
        "pg_get_function_arguments" => Value::text(arguments(catalog, routine, true)),
        "pg_get_function_identity_arguments" => Value::text(arguments(catalog, routine, false)),
        "pg_get_function_result" => text((!routine.is_procedure).then(|| result(catalog, routine))),
        "pg_get_function_sqlbody" => text(routine.is_standard_body.then(|| standard_body(catalog, routine))),
        _ => Value::Null,
    }
}

/// A routine that is written in SQL or PL/pgSQL, by a user or in `builtin.sql`.
pub(super) fn routine(catalog: &SessionCatalog, oid: u32) -> Option<&Arc<Routine>> {
    catalog.snapshot.routines.get(oid).or_else(|| builtin::all().find(|routine| routine.oid == oid))
}

fn standard_body(catalog: &SessionCatalog, routine: &Routine) -> String {
    match crate::bind::show_body(routine, catalog) {
        Some(shown) => with_names(&shown, catalog).into_owned(),
        None => crate::parse::respelled(&with_names(&routine.body, catalog)),
    }
}

pub(super) fn type_name(catalog: &SessionCatalog, ty: DataType) -> String {
    let has_schema = ty.user_kind().is_some() || registry::extension(ty).is_some();
    has_schema.then(|| catalog.type_name(ty)).flatten().unwrap_or_else(|| format_type(ty, -1))
}

fn parameter(catalog: &SessionCatalog, parameter: &Parameter, is_procedure: bool) -> String {
    let mode = match parameter.mode {
        Mode::In if is_procedure => "IN ",
        Mode::In | Mode::Table => "",
        Mode::Out => "OUT ",
        Mode::InOut => "INOUT ",
        Mode::Variadic => "VARIADIC ",
    };
    let name = if parameter.name.is_empty() { String::new() } else { quote_identifier(&parameter.name) + " " };
    format!("{mode}{name}{}", type_name(catalog, parameter.ty))
}

/// All of them with their defaults, or (`complete` not set) as much as tells a routine from others of its name.
fn arguments(catalog: &SessionCatalog, routine: &Routine, complete: bool) -> String {
    let shown = routine.parameters.iter().filter(|parameter| parameter.mode != Mode::Table);
    let shown = shown.map(|given| {
        let text = parameter(catalog, given, routine.is_procedure);
        match &given.default {
            Some(default) if complete => format!("{text} DEFAULT {}", shown_default(catalog, default)),
            _ => text,
        }
    });
    shown.collect::<Vec<_>>().join(", ")
}

/// Returns the default of a parameter, with schemas wherever the search path does not find a name.
pub(super) fn shown_default(catalog: &SessionCatalog, default: &str) -> String {
    with_relation_names(catalog, &definition::expression(catalog, default, Subject::Nothing, false))
}

fn result(catalog: &SessionCatalog, routine: &Routine) -> String {
    let columns = routine.parameters.iter().filter(|parameter| parameter.mode == Mode::Table);
    let columns: Vec<String> = columns.map(|column| parameter(catalog, column, false)).collect();
    if !columns.is_empty() {
        return format!("TABLE({})", columns.join(", "));
    }
    let set = if routine.returns_set { "SETOF " } else { "" };
    format!("{set}{}", type_name(catalog, routine.returns))
}

/// `CREATE OR REPLACE FUNCTION …`
fn definition(catalog: &SessionCatalog, routine: &Routine) -> String {
    let kind = routine.kind().to_uppercase();
    let name = format!("{}.{}", quote_identifier(&routine.schema), quote_identifier(&routine.name));
    let mut text = format!("CREATE OR REPLACE {kind} {name}({})\n", arguments(catalog, routine, true));
    if !routine.is_procedure {
        text.push_str(&format!(" RETURNS {}\n", result(catalog, routine)));
    }
    text.push_str(&format!(" LANGUAGE {}\n", routine.language.name()));
    let mut attributes = String::new();
    let given = [
        (routine.volatility == Volatility::Immutable, " IMMUTABLE"),
        (routine.volatility == Volatility::Stable, " STABLE"),
        (routine.parallel == 's', " PARALLEL SAFE"),
        (routine.parallel == 'r', " PARALLEL RESTRICTED"),
        (routine.strict, " STRICT"),
        (routine.security_definer, " SECURITY DEFINER"),
        (routine.leakproof, " LEAKPROOF"),
    ];
    given.iter().filter(|(given, _)| *given).for_each(|(_, attribute)| attributes.push_str(attribute));
    if let Some(cost) = routine.cost.filter(|cost| *cost != 100.0) {
        attributes.push_str(&format!(" COST {cost}"));
    }
    if let Some(rows) = routine.rows.filter(|rows| *rows != 1000.0) {
        attributes.push_str(&format!(" ROWS {rows}"));
    }
    if !attributes.is_empty() {
        text.push_str(&attributes);
        text.push('\n');
    }
    for (name, value) in &routine.settings {
        let is_list = name.eq_ignore_ascii_case("search_path");
        let parts: Vec<&str> = if is_list { value.split(',').map(str::trim).collect() } else { vec![value] };
        let quoted = parts.iter().map(|part| format!("'{}'", part.trim_matches('"').replace('\'', "''")));
        text.push_str(&format!(" SET {name} TO {}\n", quoted.collect::<Vec<_>>().join(", ")));
    }
    if routine.is_standard_body {
        text.push_str(&standard_body(catalog, routine));
        text.push('\n');
        return text;
    }
    // A tag that the body does not have.
    let mut tag = format!("${}$", routine.kind());
    while routine.body.contains(&tag) {
        tag.insert(1, 'x');
    }
    text.push_str(&format!("AS {tag}{}{tag}\n", routine.body));
    text
}

/// `EXECUTE FUNCTION f('a')`
pub(crate) fn action(catalog: &SessionCatalog, trigger: &Trigger) -> String {
    let function = catalog.snapshot.routines.get(trigger.function).map_or("?".to_owned(), |routine| {
        let name = quote_identifier(&routine.name);
        let visible = catalog.routines(None, &routine.name).iter().any(|found| found.oid == routine.oid);
        if visible { name } else { format!("{}.{name}", quote_identifier(&routine.schema)) }
    });
    let arguments: Vec<String> =
        trigger.arguments.iter().map(|argument| format!("'{}'", argument.replace('\'', "''"))).collect();
    format!("EXECUTE FUNCTION {function}({})", arguments.join(", "))
}

fn trigger_definition(catalog: &SessionCatalog, trigger: &Trigger, pretty: bool) -> Option<String> {
    let table = catalog.snapshot.get(trigger.table)?;
    let events: Vec<String> = trigger
        .events
        .iter()
        .map(|event| {
            let columns: Vec<String> = trigger
                .columns
                .iter()
                .filter(|_| *event == Event::Update)
                .filter_map(|id| table.columns().iter().find(|column| column.id == *id))
                .map(|column| quote_identifier(&column.name))
                .collect();
            let of = if columns.is_empty() { String::new() } else { format!(" OF {}", columns.join(", ")) };
            format!("{}{of}", event.name())
        })
        .collect();
    let visible = pretty && catalog.relation(None, &table.name).is_some_and(|found| found.id == table.id);
    let name = quote_identifier(&table.name);
    let name = if visible { name } else { format!("{}.{name}", quote_identifier(&table.schema)) };
    let condition = trigger.condition.as_ref().map_or(String::new(), |condition| {
        format!(
            " WHEN ({})",
            definition::expression(catalog, &whole_rows(condition), Subject::OldAndNew(table), pretty)
        )
    });
    let options = &trigger.options;
    let (kind, mut clauses) = match (options.is_constraint, options.deferrable) {
        (true, None) => ("CONSTRAINT ", " NOT DEFERRABLE INITIALLY IMMEDIATE".to_owned()),
        (true, Some(false)) => ("CONSTRAINT ", " DEFERRABLE INITIALLY IMMEDIATE".to_owned()),
        (true, Some(true)) => ("CONSTRAINT ", " DEFERRABLE INITIALLY DEFERRED".to_owned()),
        (false, _) => ("", if options.has_transitions() { " REFERENCING" } else { "" }.to_owned()),
    };
    if let Some(other) = trigger.referenced.and_then(|id| catalog.snapshot.get(id)) {
        let is_visible = catalog.relation(None, &other.name).is_some_and(|found| found.id == other.id);
        let schema = if is_visible { String::new() } else { format!("{}.", quote_identifier(&other.schema)) };
        clauses.insert_str(0, &format!(" FROM {schema}{}", quote_identifier(&other.name)));
    }
    for (which, name) in [("OLD", &options.old_table), ("NEW", &options.new_table)] {
        clauses.extend(name.iter().map(|name| format!(" {which} TABLE AS {}", quote_identifier(name))));
    }
    Some(format!(
        "CREATE {kind}TRIGGER {} {} {} ON {name}{clauses} FOR EACH {}{condition} {}",
        quote_identifier(&trigger.name),
        trigger.timing.name(),
        events.join(" OR "),
        if trigger.each_row { "ROW" } else { "STATEMENT" },
        action(catalog, trigger)
    ))
}

/// A condition with its rows as PostgreSQL writes them: `old.*` for what the binder takes as `old`.
fn whole_rows(condition: &str) -> String {
    let mut text = String::with_capacity(condition.len());
    let mut quote = None;
    let mut word = String::new();
    let is_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | '$' | '.');
    for c in condition.chars().chain(['\n']) {
        if quote.is_none() && is_word(c) {
            word.push(c);
            continue;
        }
        text.push_str(&word);
        if matches!(word.as_str(), "old" | "new") && c != '(' {
            text.push_str(".*");
        }
        word.clear();
        quote = match quote {
            Some(open) if open == c => None,
            None if matches!(c, '\'' | '"') => Some(c),
            quote => quote,
        };
        text.push(c);
    }
    text.pop();
    text
}

/// A routine by its name, or its name with the types of its arguments: for `regproc` and `regprocedure`.
pub(crate) fn named(catalog: &SessionCatalog, parts: &[String]) -> Option<u32> {
    let (schema, name) = match parts {
        [name] => (None, name),
        [schema, name] => (Some(schema.as_str()), name),
        _ => return None,
    };
    catalog.routines(schema, name).first().map(|routine| routine.oid)
}

pub(super) fn is_visible(catalog: &SessionCatalog, routine: &Routine) -> bool {
    catalog.routines(None, &routine.name).iter().any(|found| found.oid == routine.oid)
}

/// Returns the name, with its schema unless the search path finds it.
pub(super) fn shown_name(catalog: &SessionCatalog, routine: &Routine) -> String {
    let name = quote_identifier(&routine.name);
    if is_visible(catalog, routine) { name } else { format!("{}.{name}", quote_identifier(&routine.schema)) }
}

/// Returns the OID of `name(type, …)`.
pub(super) fn by_signature(catalog: &SessionCatalog, signature: &str) -> Option<u32> {
    let (name, types) = signature.trim().strip_suffix(')')?.split_once('(')?;
    let types = types.split(',').filter(|ty| !ty.trim().is_empty()).map(|ty| Some(declared_type(ty, catalog).ok()?.0));
    let (types, mut parts) = (types.collect::<Option<Vec<_>>>()?, split_qualified(name.trim()));
    let name = parts.pop()?;
    let built_in = function::candidates(&name, false).iter().find(|id| function::get(**id).args == types);
    if let Some(id) = built_in
        && parts.iter().all(|schema| schema == "pg_catalog" || catalog.holds_extension(schema))
    {
        return Some(function_oid(*id));
    }
    catalog
        .routines(parts.pop().as_deref(), &name)
        .iter()
        .find(|routine| routine.input_types() == types)
        .map(|routine| routine.oid)
}

/// What is told of a function that is written in Rust.
pub(super) struct BuiltIn {
    name: &'static str,
    args: &'static [DataType],
    returns: DataType,
    returns_set: bool,
    pub extension: Option<&'static str>,
}

/// Returns the function or operator with this OID.
pub(super) fn built_in(oid: u32) -> Option<BuiltIn> {
    if let Some((_, found)) = function::all().find(|(id, _)| function_oid(*id) == oid) {
        let (returns, returns_set) = (found.returns, found.returns_set);
        return Some(BuiltIn {
            name: found.name,
            args: &found.args,
            returns,
            returns_set,
            extension: extension_of(found),
        });
    }
    let found = support::all().find(|function| function.oid == oid)?;
    let (returns, extension) = (found.returns, found.extension());
    Some(BuiltIn { name: &found.name, args: &found.args, returns, returns_set: false, extension })
}

/// Returns a function as `regproc` writes it, or with the types of its arguments as `regprocedure` does.
pub(super) fn reference(catalog: &SessionCatalog, oid: u32, with_types: bool) -> Option<String> {
    let (name, types) = match routine(catalog, oid) {
        Some(routine) => (shown_name(catalog, routine), routine.input_types()),
        None => {
            let found = built_in(oid)?;
            (members::shown_name(catalog, found.extension, &quote_identifier(found.name)), found.args.to_vec())
        }
    };
    let types = Vec::from_iter(types.into_iter().map(|ty| type_name(catalog, ty))).join(",");
    Some(if with_types { format!("{name}({types})") } else { name })
}

/// The answer of the function `name` about the built-in function with this OID.
fn of_built_in(catalog: &SessionCatalog, name: &str, oid: u32) -> Option<String> {
    let function = built_in(oid)?;
    match name {
        "pg_get_function_arguments" | "pg_get_function_identity_arguments" => {
            Some(Vec::from_iter(function.args.iter().map(|ty| type_name(catalog, *ty))).join(", "))
        }
        "pg_get_function_result" => {
            Some(if function.returns_set { "SETOF " } else { "" }.to_owned() + &type_name(catalog, function.returns))
        }
        _ => None,
    }
}
