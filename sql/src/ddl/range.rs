//! CREATE TYPE … AS RANGE. One statement makes the range, its multirange and their five constructors; they are dropped together.

use std::{collections::BTreeSet, sync::Arc};

use sqlparser::ast;

use super::{
    SchemaChange,
    callers::users_of,
    drop::clear_way,
    parameters::collation_for,
    role::acting,
    routine::put_routine,
    types::{new_type, place_for_type, put_type, type_dependents, type_oid},
};
use crate::{
    access::Needs,
    catalog::{
        CatalogView, Routine,
        details::IndexOptions,
        role::BOOTSTRAP_ROLE,
        routine::{Language, Mode, Parameter},
        system::PG_CATALOG,
        types::data_type,
    },
    encode::classes,
    error::{Result, SqlError, SqlState},
    expr::function::{self, Volatility},
    names::object_name,
    parse::types::RangeOption,
    types::{
        DataType, UserType,
        described::range::{self, RangeFamily},
        registry,
        user::{Definition, Difference, SUBTYPES, range_oids},
    },
};

/// The options as they were given.
#[derive(Default)]
struct Options<'o> {
    subtype: Option<&'o ast::DataType>,
    class: Option<&'o ast::ObjectName>,
    collation: Option<&'o ast::ObjectName>,
    difference: Option<&'o ast::ObjectName>,
    multirange: Option<&'o ast::ObjectName>,
}

pub(super) async fn create_range(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    options: &[RangeOption],
) -> Result<()> {
    let place = place_for_type(change, name).await?;
    let options = read_options(options)?;
    let subtype = subtype(change, &options)?;
    if options.collation.is_some() && registry::category(subtype) != 'S' {
        let message = "range collation specified but subtype does not support collation";
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
    }
    let collation = options.collation.map(|name| collation_for(subtype, name)).transpose()?;
    let difference = options.difference.map(|name| difference(change, name, subtype)).transpose()?;
    let (range, multirange) = type_oid(change, |number| range_oids(subtype, number)).await?;
    let range = UserType { collation, ..new_type(change, place, range, Definition::Range(difference)) };
    put_type(change, range.clone())?;
    let name = options.multirange.cloned().unwrap_or_else(|| multirange_name(&range));
    let place = place_for_type(change, &name).await?;
    let multirange = new_type(change, place, multirange, Definition::Multirange);
    put_type(change, multirange.clone())?;
    let (bound, ranges) = ((Mode::In, subtype), range.oid.array().unwrap_or(range.oid));
    let constructors: [(&UserType, &str, &[(Mode, DataType)]); 5] = [
        (&range, "range_constructor2", &[bound, bound]),
        (&range, "range_constructor3", &[bound, bound, (Mode::In, DataType::TEXT)]),
        (&multirange, "multirange_constructor0", &[]),
        (&multirange, "multirange_constructor1", &[(Mode::In, range.oid)]),
        (&multirange, "multirange_constructor2", &[(Mode::Variadic, ranges)]),
    ];
    for (ty, body, parameters) in constructors {
        add_constructor(change, &range, ty, body, parameters).await?;
    }
    Ok(())
}

fn read_options(given: &[RangeOption]) -> Result<Options<'_>> {
    let mut options = Options::default();
    for option in given {
        let is_repeated = match option {
            RangeOption::Subtype(ty) => options.subtype.replace(ty).is_some(),
            RangeOption::Other(name, value) => match name.as_str() {
                "subtype_opclass" => options.class.replace(value).is_some(),
                "collation" => options.collation.replace(value).is_some(),
                "subtype_diff" => options.difference.replace(value).is_some(),
                "multirange_type_name" => options.multirange.replace(value).is_some(),
                "canonical" => return Err(SqlError::unsupported("a canonical function of a range")),
                _ => {
                    let message = format!("type attribute \"{name}\" not recognized");
                    return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
                }
            },
        };
        if is_repeated {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
    }
    Ok(options)
}

/// Returns the type of the values, which are always in their default order.
fn subtype(change: &SchemaChange<'_>, options: &Options<'_>) -> Result<DataType> {
    let missing = || SqlError::new(SqlState::SYNTAX_ERROR, "type attribute \"subtype\" is required");
    let (ty, _) = data_type(&options.subtype.ok_or_else(missing)?.to_string(), &change.catalog)?;
    if registry::category(ty) == 'P' {
        return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, format!("range subtype cannot be {ty}")));
    }
    let class = classes::of_key(&IndexOptions::default(), 0, ty);
    if class.is_none() && ty.user_kind().is_none() {
        let message = format!("data type {ty} has no default operator class for access method \"btree\"");
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message).hint(
            "You must specify an operator class for the range type or define a default operator class for the subtype.",
        ));
    }
    if !SUBTYPES.contains(&ty) {
        return Err(SqlError::unsupported(format!("a range of type {ty}")));
    }
    match options.class.map(object_name).transpose()? {
        Some((_, name)) if class.is_none_or(|class| class.name != name) => {
            Err(SqlError::unsupported("a range with another operator class than the default one"))
        }
        _ => Ok(ty),
    }
}

/// Finds and checks the function that is named as `subtype_diff`.
fn difference(change: &SchemaChange<'_>, written: &ast::ObjectName, subtype: DataType) -> Result<Difference> {
    let ((schema, name), types) = (object_name(written)?, [subtype; 2]);
    change.may_look_into(schema.as_deref())?;
    let shown =
        format!("{}{name}({subtype}, {subtype})", schema.as_ref().map_or(String::new(), |schema| schema.clone() + "."));
    let may_be_built_in = schema.as_deref().is_none_or(|schema| schema == PG_CATALOG);
    // Those of the built-in ranges are in `pg_proc` only.
    let mut alike = range::built_in().filter(|family| family.values == subtype);
    if may_be_built_in && alike.any(|family| format!("{}_subdiff", family.range) == name) {
        return Ok(Difference::BuiltIn(name));
    }
    let mut built_in = function::candidates(&name, false).iter().map(|id| function::get(*id));
    let routines = change.catalog.routines(schema.as_deref(), &name);
    let routine = routines.iter().find(|routine| !routine.is_procedure && routine.input_types() == types);
    let (found, returns, volatility) = match (built_in.find(|found| may_be_built_in && found.args == types), routine) {
        (Some(function), _) => (Difference::BuiltIn(name), function.returns, function.volatility),
        (None, Some(routine)) => {
            let mut needs = Needs::default();
            needs.routine(routine.oid);
            needs.check(&change.catalog.snapshot, acting(change))?;
            (Difference::Routine(routine.oid), routine.returns, routine.volatility)
        }
        (None, None) => {
            return Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, format!("function {shown} does not exist")));
        }
    };
    let demand = match (returns, volatility) {
        (DataType::FLOAT8, Volatility::Immutable) => return Ok(found),
        (DataType::FLOAT8, _) => "be immutable",
        _ => "return type double precision",
    };
    Err(SqlError::new(SqlState("42P17"), format!("range subtype diff function {shown} must {demand}")))
}

/// `floatrange` has `floatmultirange`, `span` has `span_multirange`.
fn multirange_name(range: &UserType) -> ast::ObjectName {
    const NAME_BYTES_MAX: usize = 63;
    const SUFFIX: &str = "_multirange";
    let clipped = |name: &str, bytes: usize| name[..name.floor_char_boundary(bytes)].to_owned();
    let name = match range.name.contains("range") {
        true => clipped(&range.name.replacen("range", "multirange", 1), NAME_BYTES_MAX),
        false => clipped(&range.name, NAME_BYTES_MAX - SUFFIX.len()) + SUFFIX,
    };
    ast::ObjectName::from([&range.schema, &name].map(|part| ast::Ident::with_quote('"', part)).to_vec())
}

/// Stores a function that returns `ty` and has its name. As in PostgreSQL it stands beside the range, and belongs to the owner of the system.
async fn add_constructor(
    change: &mut SchemaChange<'_>,
    range: &UserType,
    ty: &UserType,
    body: &str,
    parameters: &[(Mode, DataType)],
) -> Result<()> {
    let parameters = parameters.iter().map(|&(mode, ty)| Parameter { name: String::new(), mode, ty, default: None });
    let routine = Routine {
        oid: change.oid().await?,
        schema_oid: range.schema_oid,
        schema: range.schema.clone(),
        owner: BOOTSTRAP_ROLE.to_owned(),
        volatility: Volatility::Immutable,
        strict: ty.oid.is_multirange(),
        parallel: 's',
        cost: Some(1.0),
        body: body.to_owned(),
        ..Routine::new(ty.name.clone(), Language::Internal, parameters.collect(), ty.oid)
    };
    if change
        .catalog
        .snapshot
        .routines
        .named(&range.schema, &ty.name)
        .any(|other| other.input_types() == routine.input_types())
    {
        let message = format!("function \"{}\" already exists with same argument types", ty.name);
        return Err(SqlError::new(SqlState("42723"), message));
    }
    put_routine(change, routine)
}

/// Drops a range with its multirange and their constructors, unless it is gone already.
pub(super) async fn drop_range(change: &mut SchemaChange<'_>, family: RangeFamily, cascade: bool) -> Result<()> {
    let catalog = Arc::clone(&change.catalog.snapshot);
    let Some(range) = catalog.user_type(family.range) else { return Ok(()) };
    let types = [family.range, family.multirange];
    let constructors =
        || catalog.routines.all().filter(|routine| routine.is_constructor() && types.contains(&routine.returns));
    let mut dependents = Vec::new();
    for ty in types.iter().filter_map(|ty| catalog.user_type(*ty)) {
        dependents.extend(type_dependents(change, ty.oid, &format!("type {}", ty.name)));
    }
    dependents.extend(constructors().flat_map(|routine| users_of(change, routine)));
    let mut seen = BTreeSet::new();
    dependents.retain(|dependent| seen.insert(dependent.identity()));
    clear_way(change, &format!("type {}", range.name), dependents, cascade).await?;
    constructors()
        .map(|routine| routine.oid)
        .chain([family.multirange.0, family.range.0])
        .try_for_each(|oid| change.remove(oid))
}
