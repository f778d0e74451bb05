//! Types that describe themselves.
//!
//! Such a type is a Rust type that implements [`Describe`], in a file of its own, and a line in the list below. How its values are read
//! and written, stored, compared and put into keys follows from that, and so do conversions. Beside it there are only its line in
//! `registry` (what `pg_type` shows) and its functions (`expr::functions`).

mod bits;
mod citext;
mod hstore;
mod inet;
mod lsn;
mod mac;
mod money;
mod padded;
pub mod range;
mod refcursor;
mod timetz;
mod tsquery;
mod tsvector;

use std::{collections::BTreeMap, sync::LazyLock};

use bytes::BytesMut;
use range::{Multirange, Range};
use refcursor::RefCursor;
use serde::{Deserialize, Serialize};

use super::{
    DataType, FormatOptions, Value,
    convert::{CastContext, FromValue, IntoValue, wrong},
};
use crate::error::Result;

pub use bits::{BITS_MAX, Bits};
pub use citext::CiText;
pub use hstore::Hstore;
pub use inet::Inet;
pub use lsn::Lsn;
pub use mac::Mac;
pub use money::{Money, out_of_range as money_out_of_range};
pub use padded::Padded;
pub use timetz::TimeTz;
pub use tsquery::{Item, TsQuery, parse as parse_query, parse_typed};
pub use tsvector::{Lexeme, Place, TsVector, weight};

/// What a type tells of its values. Their order, which decides what is equal, is that of `Ord`.
pub trait Describe: Sized {
    /// The type of this value: one Rust type may serve several.
    fn ty(&self) -> DataType;

    /// Reads what the type's input function does.
    fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Self>;

    fn write(&self, options: &FormatOptions, out: &mut String);

    /// Appends the binary format, which rows are stored in, too.
    fn send(&self, out: &mut BytesMut);

    /// Reads the binary format; whoever calls sees to what is left over.
    fn receive(input: &mut &[u8], ty: DataType) -> Result<Self>;

    /// The types of the values that make a key.
    fn key_types(ty: DataType) -> Vec<DataType>;

    /// Values that, one after the other, order as this one does.
    fn key(&self) -> Vec<Value>;

    fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Self>;

    /// Applies a type modifier, which is not negative.
    fn with_typmod(self, _typmod: i32, _explicit: bool) -> Result<Self> {
        Ok(self)
    }

    /// Memory on the heap.
    fn size_bytes(&self) -> usize {
        0
    }
}

/// A conversion from or to one of these types. Those between text and all types need none.
pub struct Conversion {
    pub from: DataType,
    pub to: DataType,
    pub context: CastContext,
    /// Gets the modifier of the target, which is applied to the result anyway.
    pub convert: fn(&Value, i32, &FormatOptions) -> Result<Value>,
}

macro_rules! described {
    ($($name:ident($rust:ty): $types:pat $(if $guard:expr)?,)+) => {
        /// A value of one of these types.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Described {
            $($name($rust)),+
        }

        /// Whether a type is one of these.
        pub fn is_one(ty: DataType) -> bool {
            $(matches!(ty, $types $(if $guard)?))||+
        }

        impl Described {
            pub fn ty(&self) -> DataType {
                match self { $(Described::$name(value) => value.ty()),+ }
            }

            /// `None`: the type is none of these.
            pub fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Option<Described>> {
                Ok(match ty {
                    $($types $(if $guard)? => Some(Described::$name(<$rust>::parse(text, ty, options)?)),)+
                    _ => None,
                })
            }

            pub fn write(&self, options: &FormatOptions, out: &mut String) {
                match self { $(Described::$name(value) => value.write(options, out)),+ }
            }

            pub fn send(&self, out: &mut BytesMut) {
                match self { $(Described::$name(value) => value.send(out)),+ }
            }

            pub fn receive(input: &mut &[u8], ty: DataType) -> Result<Option<Described>> {
                Ok(match ty {
                    $($types $(if $guard)? => Some(Described::$name(<$rust>::receive(input, ty)?)),)+
                    _ => None,
                })
            }

            pub fn key_types(ty: DataType) -> Vec<DataType> {
                match ty {
                    $($types $(if $guard)? => <$rust>::key_types(ty),)+
                    _ => Vec::new(),
                }
            }

            pub fn key(&self) -> Vec<Value> {
                match self { $(Described::$name(value) => value.key()),+ }
            }

            pub fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Described> {
                match ty {
                    $($types $(if $guard)? => <$rust>::from_key(ty, parts).map(Described::$name),)+
                    _ => None,
                }
            }

            pub fn with_typmod(self, typmod: i32, explicit: bool) -> Result<Described> {
                Ok(match self { $(Described::$name(value) => Described::$name(value.with_typmod(typmod, explicit)?)),+ })
            }

            pub fn size_bytes(&self) -> usize {
                match self { $(Described::$name(value) => value.size_bytes()),+ }
            }
        }

        $(
            impl<'a> FromValue<'a> for &'a $rust {
                fn from_value(value: &'a Value) -> Result<Self> {
                    match value {
                        Value::Described(Described::$name(value)) => Ok(value),
                        other => Err(wrong(other, stringify!($name))),
                    }
                }
            }

            impl IntoValue for $rust {
                fn into_value(self) -> Value {
                    Value::Described(Described::$name(self))
                }
            }
        )+
    };
}

// The order is that of the variants as values travel: new ones go to the end.
described! {
    Inet(Inet): DataType::INET | DataType::CIDR,
    Mac(Mac): DataType::MACADDR | DataType::MACADDR8,
    TimeTz(TimeTz): DataType::TIMETZ,
    Bits(Bits): DataType::BIT | DataType::VARBIT,
    Range(Range): ty if ty.is_range(),
    Multirange(Multirange): ty if ty.is_multirange(),
    Money(Money): DataType::MONEY,
    TsVector(TsVector): DataType::TSVECTOR,
    TsQuery(TsQuery): DataType::TSQUERY,
    CiText(CiText): DataType::CITEXT,
    Hstore(Hstore): DataType::HSTORE,
    Padded(Padded): DataType::BPCHAR,
    RefCursor(RefCursor): DataType::REFCURSOR,
    Lsn(Lsn): DataType::PG_LSN,
}

static CONVERSIONS: LazyLock<BTreeMap<(DataType, DataType), &'static Conversion>> = LazyLock::new(|| {
    let all = [
        inet::CONVERSIONS,
        mac::CONVERSIONS,
        timetz::CONVERSIONS,
        bits::CONVERSIONS,
        money::CONVERSIONS,
        citext::CONVERSIONS,
        hstore::CONVERSIONS,
    ];
    all.into_iter().flatten().map(|found| ((found.from, found.to), found)).collect()
});

pub fn conversion(from: DataType, to: DataType) -> Option<&'static Conversion> {
    if from.is_range() && from.multirange() == Some(to) {
        return Some(&range::WIDENING);
    }
    if is_one(from) || is_one(to) { CONVERSIONS.get(&(from, to)).copied() } else { None }
}

/// Equality, order and hash by what the method `order` gives.
macro_rules! ordered {
    ($ty:ty) => {
        impl PartialEq for $ty {
            fn eq(&self, other: &Self) -> bool {
                self.order() == other.order()
            }
        }

        impl Eq for $ty {}

        impl PartialOrd for $ty {
            fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }

        impl Ord for $ty {
            fn cmp(&self, other: &Self) -> std::cmp::Ordering {
                self.order().cmp(&other.order())
            }
        }

        impl std::hash::Hash for $ty {
            fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
                self.order().hash(state);
            }
        }
    };
}
use ordered;

#[cfg(test)]
pub(crate) mod tests;
