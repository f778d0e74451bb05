//! `pg_table_size` and its kin, by what they measure.

use crate::types::DataType;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    Relation,
    Table,
    Indexes,
    Total,
    Database,
}

const FUNCTIONS: [(&str, Size); 5] = [
    ("pg_relation_size", Size::Relation),
    ("pg_table_size", Size::Table),
    ("pg_indexes_size", Size::Indexes),
    ("pg_total_relation_size", Size::Total),
    ("pg_database_size", Size::Database),
];

impl Size {
    pub fn by_name(name: &str) -> Option<Size> {
        FUNCTIONS.into_iter().find(|(known, _)| *known == name).map(|(_, size)| size)
    }

    pub fn name(self) -> &'static str {
        FUNCTIONS.into_iter().find(|(_, size)| *size == self).map_or("", |(name, _)| name)
    }

    /// The types of its arguments; a database goes by name or by number, and a relation has one fork.
    pub fn arguments(self, count: usize, first: Option<DataType>) -> &'static [DataType] {
        match (self, count, first) {
            (Size::Database, _, Some(DataType::OID)) => &[DataType::OID],
            (Size::Database, ..) => &[DataType::NAME],
            (Size::Relation, 2, _) => &[DataType::REGCLASS, DataType::TEXT],
            _ => &[DataType::REGCLASS],
        }
    }
}
