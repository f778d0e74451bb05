//! What definitions say that makes no difference here: storage parameters, names of the one order of text, and the like. It is kept
//! so that it is shown and dumped, for it may make one to PostgreSQL. Only the parameters of `placement` have an effect.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ColumnId;

/// The remarks on the parts of a table. Indexes and constraints go by their OIDs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Remarks {
    pub columns: BTreeMap<ColumnId, ColumnRemarks>,
    pub indexes: BTreeMap<u32, IndexRemarks>,
    /// Checks that are `NO INHERIT`.
    pub uninherited: BTreeSet<u32>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ColumnRemarks {
    /// OID of the collation, if one was named.
    pub collation: Option<u32>,
    /// The letter of `pg_attribute.attcompression`.
    pub compression: Option<char>,
    pub options: Options,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct IndexRemarks {
    /// OIDs of the collations that were named, by position in the key.
    pub collations: BTreeMap<usize, u32>,
    pub options: Options,
}

/// The first character of the entries of [`Options`] that are about a part of an index's key, not parameters: a stored descriptor
/// has no room for another field.
const OF_KEY_PART: char = '#';

impl IndexRemarks {
    /// Returns the statistics target of the expression at a position of the key; `None`: as by default.
    pub fn statistics(&self, position: usize) -> Option<i32> {
        self.number(&format!("{OF_KEY_PART}{position}"))
    }

    /// Returns the `siglen` of the operator class at a position of the key, in bytes; `None`: none was named.
    pub fn signature_length(&self, position: usize) -> Option<i32> {
        self.number(&format!("{OF_KEY_PART}{position} siglen"))
    }

    pub fn set_signature_length(&mut self, position: usize, bytes: Option<i32>) {
        self.options.set(&format!("{OF_KEY_PART}{position} siglen"), bytes.map(|bytes| bytes.to_string()));
    }

    fn number(&self, name: &str) -> Option<i32> {
        self.options.0.iter().find(|(known, _)| known == name)?.1.parse().ok()
    }

    pub fn set_statistics(&mut self, position: usize, target: Option<i32>) {
        self.options.set(&format!("{OF_KEY_PART}{position}"), target.map(|target| target.to_string()));
    }
}

/// The list of `WITH (name = value, …)`, in the order in which it was set. It is stored as the map that it once was.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Options(Vec<(String, String)>);

impl Options {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    /// `None` removes it.
    pub fn set(&mut self, name: &str, value: Option<String>) {
        self.0.retain(|(known, _)| known != name);
        self.0.extend(value.map(|value| (name.to_owned(), value)));
    }

    /// Returns those of a table itself, and those that begin with `toast.`, without that.
    pub fn apart_from_toast(&self) -> (Options, Options) {
        let (mut own, mut of_toast) = (Options::default(), Options::default());
        for (name, value) in self.iter() {
            let (options, name) = name.strip_prefix("toast.").map_or((&mut own, name), |name| (&mut of_toast, name));
            options.set(name, Some(value.to_owned()));
        }
        (own, of_toast)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().filter(|(name, _)| !name.starts_with(OF_KEY_PART)).map(|(name, value)| (&**name, &**value))
    }
}

pub const DEFAULT_COLLATION: u32 = 100;

/// The collations there are, with their OIDs. All of them order by bytes.
pub const COLLATIONS: [(u32, &str); 5] =
    [(DEFAULT_COLLATION, "default"), (950, "C"), (951, "POSIX"), (12340, "ucs_basic"), (12341, "C.utf8")];

pub fn collation_named(name: &str) -> Option<u32> {
    let name = name.replace('-', "");
    COLLATIONS.iter().find(|(_, known)| known.eq_ignore_ascii_case(&name)).map(|(oid, _)| *oid)
}

impl Remarks {
    /// Forgets those on what the table has lost.
    pub(super) fn tidy(&mut self, parts: &[u32], columns: &[ColumnId]) {
        self.columns.retain(|id, _| columns.contains(id));
        self.indexes.retain(|oid, _| parts.contains(oid));
        self.uninherited.retain(|oid| parts.contains(oid));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::store;

    #[test]
    fn options_are_read_from_a_stored_map() {
        let stored = store::encode(&BTreeMap::from([("a", "1"), ("b", "2")])).unwrap();
        assert_eq!(Vec::from_iter(store::decode::<Options>(&stored).unwrap().iter()), [("a", "1"), ("b", "2")]);
    }
}
