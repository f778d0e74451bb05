//! Operator classes: how an index of some method treats values of some type. They have PostgreSQL's names, since statements and
//! dumps say them.

use std::sync::LazyLock;

use super::key::is_indexable;
use crate::{
    catalog::details::{IndexOptions, Method},
    types::{DataType, registry},
};

pub struct OperatorClass {
    /// Also that of its family, of which it is the only member.
    pub oid: u32,
    pub name: String,
    pub method: Method,
    /// The type that it is for; another type may go by the same class.
    pub input: DataType,
    pub is_default: bool,
    /// The type that the index shows for its column, if that is not the one of the values.
    pub key: Option<DataType>,
    pub extension: Option<&'static str>,
}

const FIRST_OID: u32 = 10_000;

/// Method, name, input, whether it is the default, key type, extension.
type Line = (Method, &'static str, DataType, bool, Option<DataType>, Option<&'static str>);

/// Those that do not follow from the list of types.
#[rustfmt::skip]
const NAMED: &[Line] = &[
    (Method::BTree, "varchar_ops",         DataType::TEXT,     false, None, None),
    (Method::BTree, "text_pattern_ops",    DataType::TEXT,     false, None, None),
    (Method::BTree, "varchar_pattern_ops", DataType::TEXT,     false, None, None),
    (Method::BTree, "bpchar_pattern_ops",  DataType::BPCHAR,   false, None, None),
    (Method::BTree, "citext_pattern_ops",  DataType::CITEXT,   false, None, Some("citext")),
    (Method::Hash,  "text_pattern_ops",    DataType::TEXT,     false, Some(DataType::INT4), None),
    (Method::Hash,  "varchar_pattern_ops", DataType::TEXT,     false, Some(DataType::INT4), None),
    (Method::Hash,  "bpchar_pattern_ops",  DataType::BPCHAR,   false, Some(DataType::INT4), None),
    (Method::Gin,   "array_ops",           DataType::ANYARRAY, true,  Some(DataType::ANYELEMENT), None),
    (Method::Gin,   "jsonb_ops",           DataType::JSONB,    true,  Some(DataType::TEXT), None),
    (Method::Gin,   "jsonb_path_ops",      DataType::JSONB,    false, Some(DataType::INT4), None),
    (Method::Gin,   "tsvector_ops",        DataType::TSVECTOR, true,  Some(DataType::TEXT), None),
    (Method::Gin,   "gin_hstore_ops",      DataType::HSTORE,   true,  Some(DataType::TEXT), Some("hstore")),
    (Method::Gin,   "gin_trgm_ops",        DataType::TEXT,     false, Some(DataType::INT4), Some("pg_trgm")),
    (Method::Gist,  "tsvector_ops",        DataType::TSVECTOR, true,  None, None),
    (Method::Gist,  "range_ops",           DataType::ANYRANGE, true,  None, None),
    (Method::Gist,  "multirange_ops",      DataType::ANYMULTIRANGE, true, None, None),
    (Method::Gist,  "inet_ops",            DataType::INET,     false, None, None),
    (Method::Gist,  "gist_hstore_ops",     DataType::HSTORE,   true,  None, Some("hstore")),
    (Method::Gist,  "gist_trgm_ops",       DataType::TEXT,     false, None, Some("pg_trgm")),
];

static CLASSES: LazyLock<Vec<OperatorClass>> = LazyLock::new(|| {
    let named = NAMED.iter().map(|&(method, name, input, is_default, key, extension)| OperatorClass {
        oid: 0,
        name: name.to_owned(),
        method,
        input,
        is_default,
        key,
        extension,
    });
    let mut classes: Vec<OperatorClass> = named.collect();
    let kinds = [DataType::ANYARRAY, DataType::ANYENUM, DataType::ANYRANGE, DataType::ANYMULTIRANGE, DataType::RECORD];
    let has_own = |ty: &DataType| input_of(*ty) == *ty && is_indexable(*ty) && *ty != DataType::UNKNOWN;
    for input in registry::all().map(|info| info.oid).filter(has_own).chain(kinds) {
        for (method, ..) in Method::ALL {
            if !classes.iter().any(|class| class.is_default && (class.method, class.input) == (method, input)) {
                classes.push(default_class(method, input));
            }
        }
    }
    classes.into_iter().zip(FIRST_OID..).map(|(class, oid)| OperatorClass { oid, ..class }).collect()
});

fn default_class(method: Method, input: DataType) -> OperatorClass {
    let ty = registry::get(input).map_or("", |info| info.name).trim_start_matches("any");
    let (name, extension) = match method {
        Method::BTree | Method::Hash => (format!("{ty}_ops"), None),
        Method::Brin => (format!("{ty}_minmax_ops"), None),
        Method::Gin => (format!("{ty}_ops"), Some("btree_gin")),
        Method::Gist => (format!("gist_{ty}_ops"), Some("btree_gist")),
    };
    let name = if input == DataType::HSTORE { format!("{}_{ty}_ops", method.name()) } else { name };
    let (key, extension) =
        ((method == Method::Hash).then_some(DataType::INT4), registry::extension(input).or(extension));
    OperatorClass { oid: 0, name, method, input, is_default: true, key, extension }
}

/// The type whose classes serve this one.
fn input_of(ty: DataType) -> DataType {
    match ty {
        DataType::VARCHAR => DataType::TEXT,
        DataType::CIDR => DataType::INET,
        _ if ty.is_array() => DataType::ANYARRAY,
        _ if ty.is_enum() => DataType::ANYENUM,
        _ if ty.is_composite() => DataType::RECORD,
        _ if ty.is_range() => DataType::ANYRANGE,
        _ if ty.is_multirange() => DataType::ANYMULTIRANGE,
        _ if registry::is_oid_like(ty) => DataType::OID,
        _ => ty,
    }
}

pub fn all() -> impl Iterator<Item = &'static OperatorClass> {
    CLASSES.iter()
}

/// Returns the class of the part at `position` of an index's key, which is of type `ty`.
pub fn of_key(options: &IndexOptions, position: usize, ty: DataType) -> Option<&'static OperatorClass> {
    let mut classes = all().filter(|class| class.method == options.method);
    match options.classes.get(&position) {
        Some(name) => classes.find(|class| class.name == *name),
        None => classes.find(|class| class.is_default && class.input == input_of(ty)),
    }
}
