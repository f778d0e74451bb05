//! The functions about replication slots, by what they do.

use crate::types::DataType;

/// `Create` and `Advance` return the position alone: PostgreSQL's functions, which return rows, call them (`catalog/builtin.sql`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotFunction {
    CurrentLsn,
    Create,
    Advance,
    Drop,
}

impl SlotFunction {
    /// Their signatures, in the order of the variants.
    pub const ALL: [(SlotFunction, &'static str); 4] = [
        (SlotFunction::CurrentLsn, "pg_current_wal_lsn() pg_lsn"),
        (SlotFunction::Create, "locus_create_slot(name, name, bool, bool) pg_lsn"),
        (SlotFunction::Advance, "locus_advance_slot(name, pg_lsn) pg_lsn"),
        (SlotFunction::Drop, "pg_drop_replication_slot(name) void"),
    ];

    pub fn by_name(name: &str) -> Option<SlotFunction> {
        Self::ALL.into_iter().map(|(function, _)| function).find(|function| function.name() == name)
    }

    pub fn name(self) -> &'static str {
        Self::ALL[self as usize].1.split('(').next().unwrap_or_default()
    }

    pub fn arguments(self) -> &'static [DataType] {
        match self {
            SlotFunction::CurrentLsn => &[],
            SlotFunction::Create => &[DataType::NAME, DataType::NAME, DataType::BOOL, DataType::BOOL],
            SlotFunction::Advance => &[DataType::NAME, DataType::PG_LSN],
            SlotFunction::Drop => &[DataType::NAME],
        }
    }

    pub fn returns(self) -> DataType {
        if self == SlotFunction::Drop { DataType::VOID } else { DataType::PG_LSN }
    }
}
