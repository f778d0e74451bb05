//! Data types and values. A type is its PostgreSQL OID, so that hundreds more can be added as table rows: what is known of
//! each (name, category, array type, length) is in `registry`; text formats in `text`, binary formats in `binary`. Types that
//! users make are in the catalog, and `user` says how they get here.
//!
//! `Value` has PostgreSQL's order of one type's values as its `Ord` (NULL last, NaN greatest, numeric scale ignored; values
//! of related types compare too), and `Hash` to match: rows can be keys of maps. SQL's three-valued comparison is
//! [`Value::compare`].

use std::sync::Arc;

use bytes::Bytes;

pub mod array;
pub mod binary;
pub mod compare;
mod context;
pub mod convert;
pub mod datetime;
pub mod described;
mod encoding;
pub mod enumeration;
pub mod float;
pub mod format;
pub mod interval;
pub mod json;
pub(crate) mod limit;
pub mod name;
pub mod numeric;
mod numeric_bytes;
pub mod numeric_math;
pub mod record;
pub mod registry;
mod size;
pub mod text;
pub mod timezone;
pub mod typmod;
pub mod user;

pub use array::{Array, SharedArray};
pub use binary::{decode_binary, encode_binary};
pub use context::{CatalogFunctions, ClientInfo, ListenerInfo, SessionView};
pub use described::Described;
pub use encoding::Encoding;
pub use enumeration::EnumValue;
pub use format::FormatOptions;
pub use json::Jsonb;
pub use name::{format_type, parse_type_name};
pub use numeric::Numeric;
pub use record::{Record, RowType};
pub(crate) use size::row_bytes;
pub use text::{decode_text, encode_text, to_text};
pub use user::{UserType, UserTypes};

/// A PostgreSQL type OID. Type modifiers (length, precision) are kept beside it where they matter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize)]
#[serde(from = "StoredType", into = "StoredType")]
pub struct DataType(pub u32);

/// The number of a type in rows, descriptors and backups. It is the OID, but for the types of extensions: they keep the numbers that
/// were once their OIDs.
#[derive(Clone, Copy, serde::Serialize, serde::Deserialize)]
pub(crate) struct StoredType(pub u32);

/// The stored number and the OID of each type of an extension, and of its array.
const RENUMBERED: [(u32, u32); 4] = [
    (9000, DataType::CITEXT.0),
    (9001, DataType::CITEXT.0 + 1),
    (9002, DataType::HSTORE.0),
    (9003, DataType::HSTORE.0 + 1),
];

impl From<StoredType> for DataType {
    fn from(StoredType(number): StoredType) -> DataType {
        DataType(RENUMBERED.iter().find(|(stored, _)| *stored == number).map_or(number, |(_, oid)| *oid))
    }
}

impl From<DataType> for StoredType {
    fn from(DataType(number): DataType) -> StoredType {
        StoredType(RENUMBERED.iter().find(|(_, oid)| *oid == number).map_or(number, |(stored, _)| *stored))
    }
}

impl DataType {
    pub const BOOL: DataType = DataType(16);
    pub const BYTEA: DataType = DataType(17);
    /// The one-byte `"char"`.
    pub const INTERNAL_CHAR: DataType = DataType(18);
    pub const NAME: DataType = DataType(19);
    pub const INT8: DataType = DataType(20);
    pub const INT2: DataType = DataType(21);
    pub const INT2VECTOR: DataType = DataType(22);
    pub const INT4: DataType = DataType(23);
    pub const REGPROC: DataType = DataType(24);
    pub const REGPROCEDURE: DataType = DataType(2202);
    pub const TEXT: DataType = DataType(25);
    pub const OID: DataType = DataType(26);
    pub const OIDVECTOR: DataType = DataType(30);
    pub const JSON: DataType = DataType(114);
    pub const CIDR: DataType = DataType(650);
    pub const FLOAT4: DataType = DataType(700);
    pub const FLOAT8: DataType = DataType(701);
    pub const UNKNOWN: DataType = DataType(705);
    pub const MACADDR8: DataType = DataType(774);
    pub const MONEY: DataType = DataType(790);
    pub const MACADDR: DataType = DataType(829);
    pub const INET: DataType = DataType(869);
    pub const BPCHAR: DataType = DataType(1042);
    pub const VARCHAR: DataType = DataType(1043);
    pub const DATE: DataType = DataType(1082);
    pub const TIME: DataType = DataType(1083);
    pub const TIMESTAMP: DataType = DataType(1114);
    pub const TIMESTAMPTZ: DataType = DataType(1184);
    pub const INTERVAL: DataType = DataType(1186);
    pub const TIMETZ: DataType = DataType(1266);
    pub const BIT: DataType = DataType(1560);
    pub const VARBIT: DataType = DataType(1562);
    pub const NUMERIC: DataType = DataType(1700);
    pub const REGCLASS: DataType = DataType(2205);
    pub const REGTYPE: DataType = DataType(2206);
    pub const REGNAMESPACE: DataType = DataType(4089);
    pub const RECORD: DataType = DataType(2249);
    pub const VOID: DataType = DataType(2278);
    pub const UUID: DataType = DataType(2950);
    pub const PG_LSN: DataType = DataType(3220);
    pub const JSONB: DataType = DataType(3802);
    pub const TSVECTOR: DataType = DataType(3614);
    pub const TSQUERY: DataType = DataType(3615);
    pub const REFCURSOR: DataType = DataType(1790);
    /// Types of extensions. PostgreSQL numbers them as it creates them, and drivers ask `pg_type` only about OIDs in the range of
    /// users. These are far above what the counter of OIDs reaches, and below those of `user`.
    pub const CITEXT: DataType = DataType(1_000_000_000);
    pub const HSTORE: DataType = DataType(1_000_000_002);
    pub const REGCONFIG: DataType = DataType(3734);
    pub const REGDICTIONARY: DataType = DataType(3769);
    pub const REGOPERATOR: DataType = DataType(2204);
    pub const INT4RANGE: DataType = DataType(3904);
    pub const NUMRANGE: DataType = DataType(3906);
    pub const TSRANGE: DataType = DataType(3908);
    pub const TSTZRANGE: DataType = DataType(3910);
    pub const DATERANGE: DataType = DataType(3912);
    pub const INT8RANGE: DataType = DataType(3926);
    pub const JSONPATH: DataType = DataType(4072);
    pub const INT4MULTIRANGE: DataType = DataType(4451);
    pub const NUMMULTIRANGE: DataType = DataType(4532);
    pub const TSMULTIRANGE: DataType = DataType(4533);
    pub const TSTZMULTIRANGE: DataType = DataType(4534);
    pub const DATEMULTIRANGE: DataType = DataType(4535);
    pub const INT8MULTIRANGE: DataType = DataType(4536);

    /// Pseudo-types of function signatures.
    pub const ANY: DataType = DataType(2276);
    pub const ANYARRAY: DataType = DataType(2277);
    pub const ANYNONARRAY: DataType = DataType(2776);
    pub const ANYELEMENT: DataType = DataType(2283);
    pub const ANYENUM: DataType = DataType(3500);
    pub const ANYRANGE: DataType = DataType(3831);
    pub const ANYMULTIRANGE: DataType = DataType(4537);
    pub const ANYCOMPATIBLE: DataType = DataType(5077);
    pub const ANYCOMPATIBLEARRAY: DataType = DataType(5078);
    pub const ANYCOMPATIBLENONARRAY: DataType = DataType(5079);
    pub const ANYCOMPATIBLERANGE: DataType = DataType(5080);
    pub const ANYCOMPATIBLEMULTIRANGE: DataType = DataType(4538);

    pub const BOOL_ARRAY: DataType = DataType(1000);
    pub const NAME_ARRAY: DataType = DataType(1003);
    pub const INT2_ARRAY: DataType = DataType(1005);
    pub const INT4_ARRAY: DataType = DataType(1007);
    pub const TEXT_ARRAY: DataType = DataType(1009);
    pub const VARCHAR_ARRAY: DataType = DataType(1015);
    pub const INT8_ARRAY: DataType = DataType(1016);
    pub const FLOAT8_ARRAY: DataType = DataType(1022);
    pub const OID_ARRAY: DataType = DataType(1028);
    pub const INTERNAL_CHAR_ARRAY: DataType = DataType(1002);
}

impl DataType {
    pub fn is_array(self) -> bool {
        self.element().is_some()
    }

    /// Whether it stands for whatever type a call has.
    pub fn is_polymorphic(self) -> bool {
        matches!(
            self,
            DataType::ANY
                | DataType::ANYELEMENT
                | DataType::ANYARRAY
                | DataType::ANYNONARRAY
                | DataType::ANYRANGE
                | DataType::ANYMULTIRANGE
                | DataType::ANYENUM
        ) || self.is_compatible_family()
    }

    /// Returns true for the polymorphic types whose arguments are converted to a common type.
    pub fn is_compatible_family(self) -> bool {
        matches!(
            self,
            DataType::ANYCOMPATIBLE
                | DataType::ANYCOMPATIBLEARRAY
                | DataType::ANYCOMPATIBLENONARRAY
                | DataType::ANYCOMPATIBLERANGE
                | DataType::ANYCOMPATIBLEMULTIRANGE
        )
    }

    /// The element type of an array type.
    pub fn element(self) -> Option<DataType> {
        if self.user_kind().is_some() { self.user_element() } else { registry::get(self)?.element }
    }

    /// The array type over this type.
    pub fn array(self) -> Option<DataType> {
        if self.user_kind().is_some() { self.user_array() } else { registry::get(self)?.array }
    }
}

/// As `format_type` shows it: `integer`, `character varying`, `text[]`. A type of a user is a reference (see `user`).
impl std::fmt::Display for DataType {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&format_type(*self, -1))
    }
}

/// A row: one value a column.
pub type Row = Vec<Value>;

/// A value of any type. The representation is shared by types that differ only in name: `text`, `varchar` and
/// `name` are `Text`; `oid` and the `reg*` types are `Oid`.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub enum Value {
    #[default]
    Null,
    Bool(bool),
    Int2(i16),
    Int4(i32),
    Int8(i64),
    Float4(f32),
    Float8(f64),
    Numeric(Numeric),
    #[serde(with = "text_serde")]
    Text(Arc<str>),
    Bytea(Bytes),
    /// Days since 2000-01-01; `i32::MIN` and `i32::MAX` are -infinity and infinity.
    Date(i32),
    /// Microseconds since midnight.
    Time(i64),
    /// Microseconds since 2000-01-01 00:00:00; `i64::MIN` and `i64::MAX` are -infinity and infinity.
    Timestamp(i64),
    /// As `Timestamp`, in UTC.
    TimestampTz(i64),
    Interval(Interval),
    Uuid([u8; 16]),
    Oid(u32),
    /// The one-byte `"char"`.
    Char(u8),
    Array(SharedArray),
    /// Of a composite type, or made by ROW.
    Record(Record),
    Enum(EnumValue),
    Jsonb(Jsonb),
    JsonPath(json::path::Path),
    /// Of a type that describes itself: an address, a range and so on.
    Described(Described),
}

/// Months, days and microseconds are kept apart, as PostgreSQL does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Interval {
    pub months: i32,
    pub days: i32,
    pub micros: i64,
}

impl Value {
    pub fn text(text: impl Into<Arc<str>>) -> Value {
        Value::Text(text.into())
    }

    pub fn array(array: Array) -> Value {
        Value::Array(array.into())
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }
}

mod text_serde {
    use std::sync::Arc;

    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(text: &Arc<str>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(text)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<str>, D::Error> {
        Ok(String::deserialize(deserializer)?.into())
    }
}

#[cfg(test)]
#[path = "formats_test.rs"]
mod formats_test;
