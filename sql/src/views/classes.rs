//! Operator classes: which order an index keeps. Each type has one, with PostgreSQL's names and numbers.

use super::{Output, SystemViews, flag, oid, text};
use crate::{
    catalog::{
        details::{IndexOptions, Method},
        role::BOOTSTRAP_OID,
        system::PG_CATALOG_OID,
    },
    types::{DataType, registry},
};

struct Class {
    oid: u32,
    name: &'static str,
    family: u32,
    /// The type that it is for; another type may go by the same class.
    input: DataType,
    is_default: bool,
    method: Method,
}

const fn class(oid: u32, name: &'static str, family: u32, input: u32) -> Class {
    Class { oid, name, family, input: DataType(input), is_default: true, method: Method::BTree }
}

const fn other(oid: u32, name: &'static str, family: u32, input: u32) -> Class {
    Class { is_default: false, ..class(oid, name, family, input) }
}

const ARRAY: u32 = 10000;
const ENUMERATION: u32 = 10069;
const RECORD: u32 = 10034;

const CLASSES: &[Class] = &[
    class(1978, "int4_ops", 1976, 23),
    class(1979, "int2_ops", 1976, 21),
    class(1981, "oid_ops", 1989, 26),
    class(3122, "date_ops", 434, 1082),
    class(3123, "float8_ops", 1970, 701),
    class(3124, "int8_ops", 1976, 20),
    class(3125, "numeric_ops", 1988, 1700),
    class(3126, "text_ops", 1994, 25),
    class(3127, "timestamptz_ops", 434, 1184),
    class(3128, "timestamp_ops", 434, 1114),
    other(4217, "text_pattern_ops", 2095, 25),
    other(4218, "varchar_pattern_ops", 2095, 25),
    other(4219, "bpchar_pattern_ops", 2097, 1042),
    class(ARRAY, "array_ops", 397, 2277),
    class(10003, "bool_ops", 424, 16),
    class(10004, "bpchar_ops", 426, 1042),
    class(10006, "bytea_ops", 428, 17),
    class(10007, "char_ops", 429, 18),
    class(10012, "float4_ops", 1970, 700),
    class(10022, "interval_ops", 1982, 1186),
    class(10028, "name_ops", 1994, 19),
    class(RECORD, "record_ops", 2994, 2249),
    class(10038, "time_ops", 1996, 1083),
    other(10044, "varchar_ops", 1994, 25),
    class(10065, "uuid_ops", 2968, 2950),
    class(ENUMERATION, "enum_ops", 3522, 3500),
    class(10088, "jsonb_ops", 4033, 3802),
    Class { method: Method::Gin, ..other(10091, "jsonb_path_ops", 4037, 3802) },
    Class { method: Method::Gin, ..other(9010, "gin_trgm_ops", 9011, 25) },
    Class { method: Method::Gist, ..other(9012, "gist_trgm_ops", 9013, 25) },
];

/// The classes of an index's columns, which are of these types.
pub(super) fn classes_of(options: &IndexOptions, types: &[DataType]) -> impl Iterator<Item = u32> {
    let named = |at| CLASSES.iter().find(|class| options.classes.get(&at).is_some_and(|name| name == class.name));
    types.iter().enumerate().map(move |(at, ty)| named(at).map_or_else(|| class_of(*ty), |class| class.oid))
}

/// The default class of a type; 0 where it has none.
fn class_of(ty: DataType) -> u32 {
    let found = match registry::get(ty).map(|info| info.kind) {
        Some('e') => Some(ENUMERATION),
        Some('c') => Some(RECORD),
        _ if ty.is_array() => Some(ARRAY),
        _ => {
            let ty = if ty == DataType::VARCHAR { DataType::TEXT } else { ty };
            CLASSES.iter().find(|class| class.input == ty && class.is_default).map(|class| class.oid)
        }
    };
    found.unwrap_or(0)
}

impl SystemViews {
    pub(super) fn pg_opclass(&self, output: &mut Output<'_>) {
        for class in CLASSES {
            output.row([
                ("oid", oid(class.oid)),
                ("opcmethod", oid(class.method.oid())),
                ("opcname", text(class.name)),
                ("opcnamespace", oid(PG_CATALOG_OID)),
                ("opcowner", oid(BOOTSTRAP_OID)),
                ("opcfamily", oid(class.family)),
                ("opcintype", oid(class.input.0)),
                ("opcdefault", flag(class.is_default)),
                ("opckeytype", oid(0)),
            ]);
        }
    }
}
