//! What is known of each type: the table behind `pg_type`. A new type is a new row here, and a file in `described`.

use std::{collections::BTreeMap, sync::LazyLock};

use super::{DataType, user::Kind};

#[derive(Clone, Debug)]
pub struct TypeInfo {
    pub oid: DataType,
    /// `pg_type.typname`.
    pub name: &'static str,
    /// As `format_type` shows it.
    pub sql_name: &'static str,
    /// `pg_type.typcategory`.
    pub category: char,
    pub preferred: bool,
    /// `pg_type.typlen`; -1 for variable length.
    pub len: i16,
    pub array: Option<DataType>,
    pub element: Option<DataType>,
    /// `pg_type.typtype`: `b` base, `c` composite, `d` domain, `e` enumeration, `m` multirange, `p` pseudo, `r` range.
    pub kind: char,
    pub delimiter: char,
}

/// (oid, typname, SQL name, category, preferred, length, array oid)
type Line = (u32, &'static str, &'static str, char, bool, i16, u32);

#[rustfmt::skip]
const BASE: &[Line] = &[
    (16,   "bool",        "boolean",                     'B', true,   1, 1000),
    (17,   "bytea",       "bytea",                       'U', false, -1, 1001),
    (18,   "char",        "\"char\"",                    'Z', false,  1, 1002),
    (19,   "name",        "name",                        'S', false, 64, 1003),
    (20,   "int8",        "bigint",                      'N', false,  8, 1016),
    (21,   "int2",        "smallint",                    'N', false,  2, 1005),
    (22,   "int2vector",  "int2vector",                  'A', false, -1, 1006),
    (23,   "int4",        "integer",                     'N', false,  4, 1007),
    (24,   "regproc",     "regproc",                     'N', false,  4, 1008),
    (25,   "text",        "text",                        'S', true,  -1, 1009),
    (26,   "oid",         "oid",                         'N', true,   4, 1028),
    (30,   "oidvector",   "oidvector",                   'A', false, -1, 1013),
    (114,  "json",        "json",                        'U', false, -1, 199),
    (650,  "cidr",        "cidr",                        'I', false, -1, 651),
    (700,  "float4",      "real",                        'N', false,  4, 1021),
    (701,  "float8",      "double precision",            'N', true,   8, 1022),
    (705,  "unknown",     "unknown",                     'X', false, -2, 0),
    (774,  "macaddr8",    "macaddr8",                    'U', false,  8, 775),
    (790,  "money",       "money",                      'N', false,  8, 791),
    (829,  "macaddr",     "macaddr",                     'U', false,  6, 1040),
    (869,  "inet",        "inet",                        'I', true,  -1, 1041),
    (1042, "bpchar",      "character",                   'S', false, -1, 1014),
    (1043, "varchar",     "character varying",           'S', false, -1, 1015),
    (1082, "date",        "date",                        'D', false,  4, 1182),
    (1083, "time",        "time without time zone",      'D', false,  8, 1183),
    (1114, "timestamp",   "timestamp without time zone", 'D', false,  8, 1115),
    (1184, "timestamptz", "timestamp with time zone",    'D', true,   8, 1185),
    (1186, "interval",    "interval",                    'T', true,  16, 1187),
    (1266, "timetz",      "time with time zone",        'D', false, 12, 1270),
    (1560, "bit",         "bit",                        'V', false, -1, 1561),
    (1562, "varbit",      "bit varying",                'V', true,  -1, 1563),
    (1700, "numeric",     "numeric",                     'N', false, -1, 1231),
    (1790, "refcursor",   "refcursor",                   'U', false, -1, 2201),
    (2202, "regprocedure", "regprocedure",               'N', false, 4, 2207),
    (2204, "regoperator", "regoperator",                 'N', false,  4, 2209),
    (2205, "regclass",    "regclass",                    'N', false,  4, 2210),
    (2206, "regtype",     "regtype",                     'N', false,  4, 2211),
    (4089, "regnamespace","regnamespace",                'N', false,  4, 4090),
    (4096, "regrole",     "regrole",                     'N', false,  4, 4097),
    (2950, "uuid",        "uuid",                        'U', false, 16, 2951),
    (3220, "pg_lsn",      "pg_lsn",                      'U', false,  8, 3221),
    (3802, "jsonb",       "jsonb",                       'U', false, -1, 3807),
    (4072, "jsonpath",    "jsonpath",                    'U', false, -1, 4073),
    (3614, "tsvector",    "tsvector",                   'U', false, -1, 3643),
    (3615, "tsquery",     "tsquery",                    'U', false, -1, 3645),
    (3734, "regconfig",   "regconfig",                  'N', false,  4, 3735),
    (3769, "regdictionary", "regdictionary",            'N', false,  4, 3770),
    (3904, "int4range",   "int4range",                  'R', false, -1, 3905),
    (3906, "numrange",    "numrange",                   'R', false, -1, 3907),
    (3908, "tsrange",     "tsrange",                    'R', false, -1, 3909),
    (3910, "tstzrange",   "tstzrange",                  'R', false, -1, 3911),
    (3912, "daterange",   "daterange",                  'R', false, -1, 3913),
    (3926, "int8range",   "int8range",                  'R', false, -1, 3927),
    (4451, "int4multirange","int4multirange",             'R', false, -1, 6150),
    (4532, "nummultirange","nummultirange",              'R', false, -1, 6151),
    (4533, "tsmultirange","tsmultirange",               'R', false, -1, 6152),
    (4534, "tstzmultirange","tstzmultirange",             'R', false, -1, 6153),
    (4535, "datemultirange","datemultirange",             'R', false, -1, 6155),
    (4536, "int8multirange","int8multirange",             'R', false, -1, 6157),
    (DataType::CITEXT.0, "citext", "citext",             'S', false, -1, DataType::CITEXT.0 + 1),
    (DataType::HSTORE.0, "hstore", "hstore",             'U', false, -1, DataType::HSTORE.0 + 1),
    // Pseudo-types.
    (2249, "record",      "record",                      'P', false, -1, 2287),
    (2278, "void",        "void",                        'P', false,  4, 0),
    (2276, "any",         "\"any\"",                     'P', false,  4, 0),
    (2277, "anyarray",    "anyarray",                    'P', false, -1, 0),
    (2776, "anynonarray", "anynonarray",                 'P', false,  4, 0),
    (2283, "anyelement",  "anyelement",                  'P', false,  4, 0),
    (3500, "anyenum",     "anyenum",                     'P', false,  4, 0),
    (3831, "anyrange",    "anyrange",                    'P', false, -1, 0),
    (4537, "anymultirange", "anymultirange",             'P', false, -1, 0),
    (5077, "anycompatible", "anycompatible",             'P', false,  4, 0),
    (5078, "anycompatiblearray", "anycompatiblearray",   'P', false, -1, 0),
    (5079, "anycompatiblenonarray", "anycompatiblenonarray", 'P', false, 4, 0),
    (5080, "anycompatiblerange", "anycompatiblerange", 'P', false, -1, 0),
    (4538, "anycompatiblemultirange", "anycompatiblemultirange", 'P', false, -1, 0),
    (2279, "trigger",     "trigger",                     'P', false,  4, 0),
];

/// (array typname, element oid): the names of array types are `_` and the element's.
static TYPES: LazyLock<BTreeMap<DataType, TypeInfo>> = LazyLock::new(|| {
    let mut types = BTreeMap::new();
    for (oid, name, sql_name, category, preferred, len, array) in BASE.iter().copied() {
        let oid = DataType(oid);
        let element = match oid {
            DataType::INT2VECTOR => Some(DataType::INT2),
            DataType::OIDVECTOR => Some(DataType::OID),
            _ => None,
        };
        let array = (array != 0).then_some(DataType(array));
        let kind = match category {
            'P' => 'p',
            'R' if oid.is_multirange() => 'm',
            'R' => 'r',
            _ => 'b',
        };
        let info = TypeInfo { oid, name, sql_name, category, preferred, len, array, element, kind, delimiter: ',' };
        types.insert(oid, info);
        if let Some(array) = array {
            // Leaked once, at first use: the names live as long as the program.
            let array_name: &'static str = Box::leak(format!("_{name}").into_boxed_str());
            let array_sql: &'static str = Box::leak(format!("{sql_name}[]").into_boxed_str());
            let info = TypeInfo {
                oid: array,
                name: array_name,
                sql_name: array_sql,
                category: if category == 'P' { 'P' } else { 'A' },
                preferred: false,
                len: -1,
                array: None,
                element: Some(oid),
                kind: if category == 'P' { 'p' } else { 'b' },
                delimiter: ',',
            };
            types.insert(array, info);
        }
    }
    types
});

/// What is known of a type. Of one that a user has made: what all types of its kind have in common, its name not being
/// among that.
pub fn get(ty: DataType) -> Option<&'static TypeInfo> {
    match ty.user_kind() {
        None => TYPES.get(&ty),
        Some(_) if ty.user_element().is_some() => Some(&USER_ARRAY),
        Some(Kind::Enum) => Some(&USER_ENUM),
        Some(Kind::Domain) => Some(&USER_DOMAIN),
        Some(Kind::Composite | Kind::Row) => Some(&USER_COMPOSITE),
        Some(Kind::Range) => Some(&USER_RANGE),
        Some(Kind::Multirange) => Some(&USER_MULTIRANGE),
    }
}

const USER_ENUM: TypeInfo = TypeInfo {
    oid: DataType::ANYENUM,
    name: "anyenum",
    sql_name: "anyenum",
    category: 'E',
    preferred: false,
    len: 4,
    array: None,
    element: None,
    kind: 'e',
    delimiter: ',',
};

/// Length and category are those of its base type.
const USER_DOMAIN: TypeInfo = TypeInfo { category: 'U', len: -1, kind: 'd', ..USER_ENUM };

const USER_COMPOSITE: TypeInfo = TypeInfo { category: 'C', len: -1, kind: 'c', ..USER_ENUM };

const USER_RANGE: TypeInfo = TypeInfo { category: 'R', len: -1, kind: 'r', ..USER_ENUM };

const USER_MULTIRANGE: TypeInfo = TypeInfo { kind: 'm', ..USER_RANGE };

const USER_ARRAY: TypeInfo = TypeInfo {
    oid: DataType::ANYARRAY,
    name: "anyarray",
    sql_name: "anyarray",
    category: 'A',
    len: -1,
    kind: 'b',
    ..USER_ENUM
};

/// By `typname` (`int4`, `_text`).
pub fn by_name(name: &str) -> Option<&'static TypeInfo> {
    TYPES.values().find(|info| info.name == name)
}

/// Every type, in order of OID.
pub fn all() -> impl Iterator<Item = &'static TypeInfo> {
    TYPES.values()
}

pub fn category(ty: DataType) -> char {
    get(ty).map_or('X', |info| info.category)
}

pub fn is_preferred(ty: DataType) -> bool {
    get(ty).is_some_and(|info| info.preferred)
}

/// Types whose values are `Value::Oid`.
pub fn is_oid_like(ty: DataType) -> bool {
    matches!(
        ty,
        DataType::OID
            | DataType::REGPROC
            | DataType::REGPROCEDURE
            | DataType::REGCLASS
            | DataType::REGTYPE
            | DataType::REGNAMESPACE
            | DataType::REGCONFIG
            | DataType::REGDICTIONARY
            | DataType::REGOPERATOR
            | DataType(4096)
    )
}

/// Types whose values are `Value::Text`.
pub fn is_text_like(ty: DataType) -> bool {
    matches!(ty, DataType::TEXT | DataType::VARCHAR | DataType::NAME | DataType::JSON | DataType::UNKNOWN)
}

/// The extension that a type, or the type of its elements, belongs to in PostgreSQL.
pub fn extension(ty: DataType) -> Option<&'static str> {
    let base = get(ty.element().unwrap_or(ty))?;
    matches!(base.oid, DataType::CITEXT | DataType::HSTORE).then_some(base.name)
}
