//! Functions of `pg_catalog` that run queries or serve as triggers. They are written in `builtin.sql` and run like those of users.

use std::sync::{Arc, LazyLock};

use super::{
    role::BOOTSTRAP_ROLE,
    routine::{Language, Parameter, Routine},
    system::{self, PG_CATALOG},
};
use crate::{
    names::object_name,
    parse::{self, Body, OwnStatement, RoutineStatement},
    types::parse_type_name,
};

const FIRST_OID: u32 = 13700;

static ROUTINES: LazyLock<Vec<Arc<Routine>>> = LazyLock::new(|| {
    let statements = parse::parse(include_str!("builtin.sql")).expect("builtin.sql is well-formed");
    let routines = statements.iter().zip(FIRST_OID..).map(|(parsed, oid)| read(&parsed.body, oid).map(Arc::new));
    routines.collect::<Option<_>>().expect("builtin.sql creates functions over built-in types")
});

pub fn all<'r>() -> impl Iterator<Item = &'r Arc<Routine>> {
    ROUTINES.iter()
}

fn read(statement: &Body, oid: u32) -> Option<Routine> {
    let Body::Own(own) = statement else { return None };
    let OwnStatement::Routine(statement) = &**own else { return None };
    let RoutineStatement::Create(create) = &**statement else { return None };
    let ty = |name: &str| Some(parse_type_name(name).ok()?.0);
    let parameters = create
        .parameters
        .iter()
        .map(|given| Some(Parameter { name: given.name.clone(), mode: given.mode, ty: ty(&given.ty)?, default: None }));
    let language = if create.options.language.as_ref()? == "sql" { Language::Sql } else { Language::PlPgSql };
    let (schema, name) = object_name(&create.name).ok()?;
    let schema = system::schemas().iter().find(|known| known.name == schema.as_deref().unwrap_or(PG_CATALOG))?;
    Some(Routine {
        oid,
        schema_oid: schema.oid,
        schema: schema.name.clone(),
        owner: BOOTSTRAP_ROLE.to_owned(),
        returns_set: create.returns_set,
        strict: create.options.strict == Some(true),
        body: create.options.body.as_ref()?.text.clone(),
        ..Routine::new(name, language, parameters.collect::<Option<_>>()?, ty(create.returns.as_ref()?)?)
    })
}
