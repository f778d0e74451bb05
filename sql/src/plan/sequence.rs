//! Calls that take more than computing: of sequences, and others that wait for something.

use super::size::Size;
use crate::{
    expr::{Expr, advisory::Advisory, slots::SlotFunction},
    types::DataType,
};

#[derive(Clone, Debug)]
pub struct SequenceCall {
    pub function: SequenceFunction,
    /// `lastval` has none, `pg_sleep` the seconds (`float8`); the others begin with the sequence (`regclass`).
    pub args: Vec<Expr>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequenceFunction {
    NextValue,
    CurrentValue,
    SetValue,
    LastValue,
    /// `txid_current`, also called `pg_current_xact_id`.
    TransactionNumber,
    /// The same, but NULL while the transaction has neither written nor been asked for its number.
    AssignedNumber,
    ExportSnapshot,
    /// `pg_sleep`: no sequence, but like them a call that takes more than computing.
    Sleep,
    /// `pg_notify`. As little a sequence.
    Notify,
    /// As little a sequence.
    Advisory(Advisory),
    Size(Size),
    Slot(SlotFunction),
}

impl SequenceFunction {
    const ALL: [SequenceFunction; 9] = [
        SequenceFunction::ExportSnapshot,
        SequenceFunction::TransactionNumber,
        SequenceFunction::AssignedNumber,
        SequenceFunction::NextValue,
        SequenceFunction::CurrentValue,
        SequenceFunction::SetValue,
        SequenceFunction::LastValue,
        SequenceFunction::Sleep,
        SequenceFunction::Notify,
    ];

    pub fn by_name(name: &str) -> Option<SequenceFunction> {
        let name = match name {
            "pg_current_xact_id" => "txid_current",
            "pg_current_xact_id_if_assigned" => "txid_current_if_assigned",
            other => other,
        };
        let found = Self::ALL.into_iter().find(|function| function.name() == name);
        let found = found.or_else(|| Advisory::by_name(name).map(SequenceFunction::Advisory));
        let found = found.or_else(|| SlotFunction::by_name(name).map(SequenceFunction::Slot));
        found.or_else(|| Size::by_name(name).map(SequenceFunction::Size))
    }

    pub fn name(self) -> &'static str {
        match self {
            SequenceFunction::NextValue => "nextval",
            SequenceFunction::CurrentValue => "currval",
            SequenceFunction::SetValue => "setval",
            SequenceFunction::LastValue => "lastval",
            SequenceFunction::TransactionNumber => "txid_current",
            SequenceFunction::AssignedNumber => "txid_current_if_assigned",
            SequenceFunction::ExportSnapshot => "pg_export_snapshot",
            SequenceFunction::Sleep => "pg_sleep",
            SequenceFunction::Notify => "pg_notify",
            SequenceFunction::Advisory(function) => function.name(),
            SequenceFunction::Size(size) => size.name(),
            SequenceFunction::Slot(function) => function.name(),
        }
    }

    /// Whether what it does is undone with the transaction.
    pub fn is_of_transaction(self) -> bool {
        match self {
            SequenceFunction::Notify | SequenceFunction::ExportSnapshot => true,
            SequenceFunction::Advisory(lock) => lock.is_of_transaction(),
            _ => false,
        }
    }

    pub fn returns(self) -> DataType {
        match self {
            SequenceFunction::Sleep | SequenceFunction::Notify => DataType::VOID,
            SequenceFunction::Advisory(function) => function.returns(),
            SequenceFunction::Slot(function) => function.returns(),
            SequenceFunction::ExportSnapshot => DataType::TEXT,
            _ => DataType::INT8,
        }
    }
}
