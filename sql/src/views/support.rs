//! Functions that the catalogs name and that no expression calls: those that read and write the values of a type, those behind keys,
//! and window functions. Drivers choose their decoders by these names, so they are PostgreSQL's.

use std::{collections::BTreeMap, sync::LazyLock};

use super::{key_triggers, type_functions, types::function_oid};
use crate::{
    expr::function,
    types::{DataType, registry},
};

pub(super) struct SupportFunction {
    pub oid: u32,
    pub name: String,
    pub args: Vec<DataType>,
    pub returns: DataType,
    /// `pg_proc.prokind`.
    pub kind: char,
}

const FIRST_OID: u32 = 14_000;
const TRIGGER: DataType = DataType(2279);

/// Those whose OIDs clients have written into their queries.
const FIXED_OIDS: [(&str, u32); 4] = [("array_in", 750), ("record_in", 2290), ("domain_in", 2597), ("enum_in", 3504)];

static FUNCTIONS: LazyLock<Vec<SupportFunction>> = LazyLock::new(|| {
    let mut all: Vec<SupportFunction> = Vec::new();
    let mut add = |name: String, args: Vec<DataType>, returns: DataType, kind: char| {
        if kind == 'w' || !function::exists(&name) && all.iter().all(|known| known.name != name) {
            let fixed = FIXED_OIDS.iter().find(|(known, _)| *known == name);
            let oid = fixed.map_or(FIRST_OID + all.len() as u32, |(_, oid)| *oid);
            all.push(SupportFunction { oid, name, args, returns, kind });
        }
    };
    type_functions::all().for_each(|(name, argument, result)| add(name, vec![argument], result, 'f'));
    key_triggers::function_names().for_each(|name| add(name, Vec::new(), TRIGGER, 'f'));
    add("plpgsql_call_handler".to_owned(), Vec::new(), DataType::VOID, 'f');
    let (any, int4, int8, float8) = (DataType::ANYELEMENT, DataType::INT4, DataType::INT8, DataType::FLOAT8);
    let windows: [(&[&str], &[DataType], DataType); 6] = [
        (&["row_number", "rank", "dense_rank"], &[], int8),
        (&["percent_rank", "cume_dist"], &[], float8),
        (&["ntile"], &[int4], int4),
        (&["lag", "lead", "first_value", "last_value"], &[any], any),
        (&["lag", "lead", "nth_value"], &[any, int4], any),
        (&["lag", "lead"], &[any, int4, any], any),
    ];
    for (names, args, returns) in windows {
        names.iter().for_each(|name| add((*name).to_owned(), args.to_vec(), returns, 'w'));
    }
    all
});

impl SupportFunction {
    pub fn extension(&self) -> Option<&'static str> {
        self.args.iter().chain([&self.returns]).find_map(|ty| registry::extension(*ty))
    }
}

pub(super) fn all() -> impl Iterator<Item = &'static SupportFunction> {
    FUNCTIONS.iter()
}

/// Returns the OID of one of these, or else of the first built-in function of this name.
pub(super) fn named(name: &str) -> Option<u32> {
    // Backwards, so that the first of a name stays.
    static OIDS: LazyLock<BTreeMap<&str, u32>> =
        LazyLock::new(|| FUNCTIONS.iter().rev().map(|function| (&*function.name, function.oid)).collect());
    let callable = || function::candidates(name, false).first().map(|id| function_oid(*id));
    OIDS.get(name).copied().or_else(callable)
}
