//! Calls of window functions, and their frames.

use std::mem;

use super::{AggregateCall, SortKey};
use crate::{expr::Expr, parse::Exclusion, types::DataType};

#[derive(Clone, Debug)]
pub struct WindowCall {
    pub function: WindowFunction,
    pub args: Vec<Expr>,
    pub filter: Option<Expr>,
    pub partition_by: Vec<Expr>,
    pub order_by: Vec<SortKey>,
    pub frame: Frame,
    pub ty: DataType,
}

/// How far behind a row its value depends on the rows of its window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lookahead {
    pub rows: u32,
    /// Also on all that tie with it.
    pub peers: bool,
}

impl WindowCall {
    /// Returns the order in which the window needs its rows.
    pub fn sort_keys(&self) -> Vec<SortKey> {
        self.partition_by.iter().cloned().map(SortKey::ascending).chain(self.order_by.iter().cloned()).collect()
    }

    /// Returns `None` where the value may depend on the whole partition.
    pub fn lookahead(&self) -> Option<Lookahead> {
        let constant = |count: &Expr| if let Expr::Const { value, .. } = count { value.as_integer() } else { None };
        let distance = || self.args.get(1).map_or(Some(1), constant);
        let rows = match (&self.function, self.frame.unit, &self.frame.end) {
            (WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank, ..) => 0,
            (WindowFunction::PercentRank | WindowFunction::CumeDist | WindowFunction::Ntile, ..) => return None,
            (WindowFunction::Lag, ..) => distance()?.saturating_neg(),
            (WindowFunction::Lead, ..) => distance()?,
            (_, FrameUnit::Rows, FrameBound::Preceding(_) | FrameBound::CurrentRow) => 0,
            (_, FrameUnit::Rows, FrameBound::Following(count)) => constant(count)?,
            (_, _, FrameBound::Preceding(_) | FrameBound::CurrentRow) if !self.order_by.is_empty() => {
                return Some(Lookahead { rows: 0, peers: true });
            }
            _ => return None,
        };
        Some(Lookahead { rows: u32::try_from(rows.max(0)).ok()?, peers: false })
    }
}

#[derive(Clone, Debug)]
pub enum WindowFunction {
    RowNumber,
    Rank,
    DenseRank,
    PercentRank,
    CumeDist,
    Ntile,
    Lag,
    Lead,
    FirstValue,
    LastValue,
    NthValue,
    /// The call's own arguments and filter; those of `WindowCall` are empty.
    Aggregate(Box<AggregateCall>),
}

impl WindowFunction {
    /// All but the aggregates.
    const NAMED: [(&'static str, WindowFunction); 11] = [
        ("row_number", WindowFunction::RowNumber),
        ("rank", WindowFunction::Rank),
        ("dense_rank", WindowFunction::DenseRank),
        ("percent_rank", WindowFunction::PercentRank),
        ("cume_dist", WindowFunction::CumeDist),
        ("ntile", WindowFunction::Ntile),
        ("lag", WindowFunction::Lag),
        ("lead", WindowFunction::Lead),
        ("first_value", WindowFunction::FirstValue),
        ("last_value", WindowFunction::LastValue),
        ("nth_value", WindowFunction::NthValue),
    ];

    pub fn by_name(name: &str) -> Option<WindowFunction> {
        Self::NAMED.iter().find(|(known, _)| *known == name).map(|(_, function)| function.clone())
    }

    pub fn name(&self) -> &'static str {
        let own = mem::discriminant(self);
        let known = Self::NAMED.iter().find(|(_, function)| mem::discriminant(function) == own);
        known.map_or("aggregate", |(name, _)| name)
    }
}

#[derive(Clone, Debug)]
pub struct Frame {
    pub unit: FrameUnit,
    pub start: FrameBound,
    pub end: FrameBound,
    pub exclusion: Exclusion,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameUnit {
    Rows,
    Range,
    Groups,
}

/// The expressions count rows or groups. For RANGE they compute, from the current row, the sort key at the bound.
#[derive(Clone, Debug)]
pub enum FrameBound {
    UnboundedPreceding,
    Preceding(Expr),
    CurrentRow,
    Following(Expr),
    UnboundedFollowing,
}
