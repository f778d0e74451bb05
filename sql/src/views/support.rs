//! Functions that the catalogs name and that no expression calls: those that read and write the values of a type, those behind keys,
//! and window functions. Drivers choose their decoders by these names, so they are PostgreSQL's.

use std::sync::LazyLock;

use super::{key_triggers, types::function_oid};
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
    // The general ones come first, and so keep the general types.
    let general = [
        ("array_", DataType::ANYARRAY),
        ("enum_", DataType::ANYENUM),
        ("range_", DataType::ANYRANGE),
        ("multirange_", DataType::ANYMULTIRANGE),
        ("domain_", DataType::ANY),
    ];
    let general = general.into_iter().map(|(stem, ty)| (stem.to_owned(), ty));
    for (stem, ty) in general.chain(registry::all().map(|info| (stem(info.oid), info.oid))) {
        add(format!("{stem}in"), vec![DataType::TEXT], ty, 'f');
        add(format!("{stem}out"), vec![ty], DataType::TEXT, 'f');
        add(format!("{stem}recv"), vec![DataType::BYTEA], ty, 'f');
        add(format!("{stem}send"), vec![ty], DataType::BYTEA, 'f');
    }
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
    let callable = || function::candidates(name, false).first().map(|id| function_oid(*id));
    all().find(|function| function.name == name).map(|function| function.oid).or_else(callable)
}

/// Returns how the names of a type's functions begin: `int4` of `int4send`, `date_` of `date_in`.
pub(super) fn stem(ty: DataType) -> String {
    const WITHOUT_UNDERSCORE: [&str; 15] = [
        "bool", "bytea", "char", "name", "int", "float", "text", "oid", "bpchar", "varchar", "reg", "tsvector",
        "tsquery", "unknown", "citext",
    ];
    let Some(info) = registry::get(ty) else { return String::new() };
    let name = match info.kind {
        'd' => "domain",
        'e' => "enum",
        'c' => "record",
        'r' => "range",
        'm' => "multirange",
        _ if info.name.starts_with('_') || ty.user_kind().is_some() => "array",
        _ if ty == DataType::MONEY => "cash",
        _ => info.name,
    };
    let is_joined = name != "interval" && WITHOUT_UNDERSCORE.iter().any(|start| name.starts_with(start));
    format!("{name}{}", if is_joined { "" } else { "_" })
}
