//! Types that users make.
//!
//! All that there is to know of such a type is in the catalog ([`UserType`]), but for what its number tells by itself: what kind
//! of type it is, and which type is the array of which. So functions are resolved, keys encoded and rows filtered without the
//! catalog, also on range leaders.
//!
//! | bits of the OID | |
//! |---|---|
//! | 30 | set: made by a user |
//! | 27–29 | [`Kind`] |
//! | 26 | set: the array of the type with the same other bits |
//! | 0–25 | a number, from a counter of its own; of a range or multirange only 0–20 |
//! | 21–25 | of a range or multirange: the type of its values, by its place in [`SUBTYPES`] |
//!
//! Where its name is not at hand a type is written as a *reference*, `"#1073741825"`: in errors, until they leave the session, and
//! in texts that are kept (defaults, checks, views), so that they outlive a rename. Type names are read in this form too.
//! [`with_names`] puts the names in.

use std::{borrow::Cow, collections::BTreeMap};

use auth::privilege::Acl;
use base::TableId;
use serde::{Deserialize, Deserializer, Serialize};

use super::{DataType, described::range::RangeFamily, enumeration};

/// What kinds of types users make. The order is stored in OIDs: new ones go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Enum,
    /// Values are those of another type, but for some: only casts and columns know of it, an expression has the base type.
    Domain,
    Composite,
    /// The type that each table and view has; its number is the relation's OID.
    Row,
    Range,
    /// Each range has one, with the same number.
    Multirange,
}

const KINDS: [Kind; 6] = [Kind::Enum, Kind::Domain, Kind::Composite, Kind::Row, Kind::Range, Kind::Multirange];
const MADE_BY_USER: u32 = 1 << 30;
const KIND_SHIFT: u32 = 27;
const ARRAY: u32 = 1 << 26;
const SUBTYPE_SHIFT: u32 = 21;

/// The types that users can make ranges of. The order is stored in OIDs: new ones go to the end, and there is room for 32.
#[rustfmt::skip]
pub const SUBTYPES: [DataType; 30] = [
    DataType::BOOL, DataType::BYTEA, DataType::INTERNAL_CHAR, DataType::NAME, DataType::INT2, DataType::INT4,
    DataType::INT8, DataType::OID, DataType::FLOAT4, DataType::FLOAT8, DataType::NUMERIC, DataType::MONEY,
    DataType::TEXT, DataType::VARCHAR, DataType::BPCHAR, DataType::CITEXT, DataType::DATE, DataType::TIME,
    DataType::TIMETZ, DataType::TIMESTAMP, DataType::TIMESTAMPTZ, DataType::INTERVAL, DataType::INET, DataType::CIDR,
    DataType::MACADDR, DataType::MACADDR8, DataType::BIT, DataType::VARBIT, DataType::UUID, DataType::JSONB,
];

impl Kind {
    /// The OID of a type of this kind; `None` when the number is too large for one.
    pub fn oid(self, number: u64) -> Option<DataType> {
        let number = u32::try_from(number).ok().filter(|number| *number < ARRAY)?;
        let kind = KINDS.iter().position(|kind| *kind == self)? as u32;
        Some(DataType(MADE_BY_USER | kind << KIND_SHIFT | number))
    }
}

/// The OIDs of a range over `subtype` and of its multirange; `None` when the number is too large, or the type not among [`SUBTYPES`].
pub fn range_oids(subtype: DataType, number: u64) -> Option<(DataType, DataType)> {
    let place = SUBTYPES.iter().position(|known| *known == subtype).filter(|_| number >> SUBTYPE_SHIFT == 0)?;
    let number = (place as u64) << SUBTYPE_SHIFT | number;
    Kind::Range.oid(number).zip(Kind::Multirange.oid(number))
}

impl DataType {
    /// The kind of a type that a user has made; of an array, that of its elements.
    pub fn user_kind(self) -> Option<Kind> {
        let is_user_made = self.0 & MADE_BY_USER != 0 && self.0 >> 31 == 0;
        KINDS.get((self.0 >> KIND_SHIFT & 7) as usize).copied().filter(|_| is_user_made)
    }

    /// Returns the number that a type of a user has got from its counter.
    pub fn serial_number(self) -> u32 {
        let is_range = matches!(self.user_kind(), Some(Kind::Range | Kind::Multirange));
        self.0 & (if is_range { 1 << SUBTYPE_SHIFT } else { ARRAY } - 1)
    }

    /// The range, the multirange and the type of their values, if it is one of the first two and made by a user.
    pub(super) fn user_range_family(self) -> Option<RangeFamily> {
        if !matches!(self.user_kind(), Some(Kind::Range | Kind::Multirange)) || self.0 & ARRAY != 0 {
            return None;
        }
        let values = *SUBTYPES.get(((self.0 & (ARRAY - 1)) >> SUBTYPE_SHIFT) as usize)?;
        let (range, multirange) = range_oids(values, self.serial_number().into())?;
        Some(RangeFamily { range, multirange, values })
    }

    pub fn is_enum(self) -> bool {
        self.user_kind() == Some(Kind::Enum) && self.0 & ARRAY == 0
    }

    pub fn is_domain(self) -> bool {
        self.user_kind() == Some(Kind::Domain) && self.0 & ARRAY == 0
    }

    /// Whether its values are records with known fields.
    pub fn is_composite(self) -> bool {
        matches!(self.user_kind(), Some(Kind::Composite | Kind::Row)) && self.0 & ARRAY == 0
    }

    /// Whether its values are records.
    pub fn is_record(self) -> bool {
        self == DataType::RECORD || self.is_composite()
    }

    /// The relation whose rows are of this type, or of which it is the array type.
    pub fn relation(self) -> Option<TableId> {
        (self.user_kind() == Some(Kind::Row)).then_some(TableId(self.serial_number()))
    }

    pub(super) fn user_element(self) -> Option<DataType> {
        (self.user_kind().is_some() && self.0 & ARRAY != 0).then_some(DataType(self.0 & !ARRAY))
    }

    pub(super) fn user_array(self) -> Option<DataType> {
        (self.user_kind().is_some() && self.0 & ARRAY == 0).then_some(DataType(self.0 | ARRAY))
    }
}

/// A type as the catalog keeps it. Its array type has no record of its own.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UserType {
    pub oid: DataType,
    pub schema_oid: u32,
    pub schema: String,
    pub name: String,
    pub owner: String,
    /// Who may make columns of it; `None`: everybody.
    pub acl: Option<Acl>,
    pub definition: Definition,
    /// OID of the collation that was named for a domain or a range. A descriptor of an earlier version ends before it.
    #[serde(deserialize_with = "or_default")]
    pub collation: Option<u32>,
    /// The same for the attributes of a composite type, by their names.
    #[serde(deserialize_with = "or_default")]
    pub attribute_collations: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Definition {
    /// The labels in order.
    Enum(Vec<enumeration::Label>),
    Domain(Domain),
    Composite(Vec<Attribute>),
    /// With its `subtype_diff`. The OID tells the type of its values.
    Range(Option<Difference>),
    Multirange,
}

/// The function that tells how far apart two values of a range are. It is kept for dumps: PostgreSQL's GiST indexes alone call it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Difference {
    BuiltIn(String),
    Routine(u32),
}

/// A field of a composite type, or of any other row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attribute {
    pub name: String,
    pub ty: DataType,
    pub typmod: i32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Domain {
    /// What its values are in the end: no domain.
    pub base: DataType,
    pub typmod: i32,
    /// The domain that it was made over.
    pub over: Option<DataType>,
    pub not_null: bool,
    /// SQL text; for columns that have no default of their own.
    pub default: Option<String>,
    /// Its own; those of the domain beneath count too.
    pub checks: Vec<DomainCheck>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DomainCheck {
    pub oid: u32,
    pub name: String,
    /// SQL text over `VALUE`.
    pub expression: String,
    /// False: what was stored before was not checked (`NOT VALID`).
    pub is_valid: bool,
}

impl UserType {
    /// The labels of an enumeration; none of other types.
    pub fn labels(&self) -> &[enumeration::Label] {
        match &self.definition {
            Definition::Enum(labels) => labels,
            _ => &[],
        }
    }

    pub fn domain(&self) -> Option<&Domain> {
        match &self.definition {
            Definition::Domain(domain) => Some(domain),
            _ => None,
        }
    }

    /// The OID of the routine that a range has as its `subtype_diff`.
    pub fn difference_routine(&self) -> Option<u32> {
        match self.definition {
            Definition::Range(Some(Difference::Routine(oid))) => Some(oid),
            _ => None,
        }
    }

    pub fn attributes(&self) -> Option<&[Attribute]> {
        match &self.definition {
            Definition::Composite(attributes) => Some(attributes),
            _ => None,
        }
    }
}

/// The types that users have made, as one session sees them.
pub trait UserTypes: Send + Sync {
    fn user_type(&self, ty: DataType) -> Option<&UserType>;

    /// The fields of a composite type, or of the rows of a relation.
    fn attributes(&self, ty: DataType) -> Option<Vec<Attribute>>;

    /// As `format_type` shows it: with its schema unless the search path finds it.
    fn type_name(&self, ty: DataType) -> Option<String>;
}

/// Reads a last field of a descriptor, which one of an earlier version does not have.
pub(crate) fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(input: D) -> Result<T, D::Error> {
    Ok(T::deserialize(input).unwrap_or_default())
}

/// A type without its name. See the module's documentation.
pub(super) fn reference(ty: DataType) -> String {
    format!("\"#{}\"", ty.0)
}

pub(super) fn parse_reference(text: &str) -> Option<DataType> {
    let number = text.strip_prefix("\"#")?.strip_suffix('"')?;
    number.parse().ok().map(DataType).filter(|ty| ty.user_kind().is_some())
}

/// Puts names in the place of references to types, and labels in that of references to values.
pub fn with_names<'t>(text: &'t str, types: &dyn UserTypes) -> Cow<'t, str> {
    if !text.contains("\"#") {
        return Cow::Borrowed(text);
    }
    let mut parts = text.split("\"#");
    let mut named = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let found = part.split_once('"').and_then(|(inner, rest)| Some((name_of(inner, types)?, rest)));
        match found {
            Some((name, rest)) => named.extend([name.as_str(), rest]),
            None => named.extend(["\"#", part]),
        }
    }
    Cow::Owned(named)
}

/// `inner` is what stands between `"#` and `"`.
fn name_of(inner: &str, types: &dyn UserTypes) -> Option<String> {
    match inner.split_once('.') {
        None => types.type_name(DataType(inner.parse().ok()?)),
        Some((ty, rank)) => enumeration::label_of_reference(DataType(ty.parse().ok()?), rank, types),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::registry;

    #[test]
    fn the_number_tells_kind_and_array() {
        for (kind, category) in [(Kind::Enum, 'E'), (Kind::Domain, 'U'), (Kind::Composite, 'C'), (Kind::Row, 'C')] {
            let ty = kind.oid(77).unwrap();
            let array = ty.array().unwrap();
            assert_eq!((array.element(), array.array(), ty.element()), (Some(ty), None, None));
            assert_eq!((ty.user_kind(), array.user_kind()), (Some(kind), Some(kind)));
            assert_eq!((registry::category(ty), registry::category(array)), (category, 'A'));
            assert_eq!(parse_reference(&reference(array)), Some(array));
            // Some clients read OIDs as signed numbers.
            assert!(i32::try_from(array.0).is_ok());
        }
        assert_eq!(Kind::Enum.oid(u64::from(ARRAY)), None);
        assert!(registry::all().all(|info| info.oid.user_kind().is_none()));
    }
}
