//! The settings by which a user pins a plan. As in PostgreSQL, a method that is off is still used where there is no other.

use crate::types::SessionView;

/// What the planner may choose from.
#[derive(Clone, Copy, Debug)]
pub struct Methods {
    /// `enable_seqscan`: a whole table, although an index would serve.
    pub(super) seq_scan: bool,
    /// `enable_indexscan`: keys and ranges of an index, its order, and lookup joins.
    pub(super) index_scan: bool,
    /// `enable_bitmapscan`: searches, unions and intersections.
    pub(super) bitmap_scan: bool,
    /// `enable_hashjoin`, also in the place of a subquery with aggregates.
    pub(super) hash_join: bool,
    /// `enable_mergejoin`.
    pub(super) merge_join: bool,
    /// `enable_nestloop`: lookup joins.
    pub(super) nested_loop: bool,
    /// `join_collapse_limit` is not 1.
    pub(super) reorders_joins: bool,
}

impl Methods {
    pub const ALL: Methods = Methods {
        seq_scan: true,
        index_scan: true,
        bitmap_scan: true,
        hash_join: true,
        merge_join: true,
        nested_loop: true,
        reorders_joins: true,
    };

    /// Reads the settings. A kept plan follows them, because it is good only for the view that it was made with.
    pub fn of(session: &SessionView) -> Methods {
        let is_not = |name: &str, value: &str| session.settings.get(name).is_none_or(|given| given != value);
        Methods {
            seq_scan: is_not("enable_seqscan", "off"),
            index_scan: is_not("enable_indexscan", "off"),
            bitmap_scan: is_not("enable_bitmapscan", "off"),
            hash_join: is_not("enable_hashjoin", "off"),
            merge_join: is_not("enable_mergejoin", "off"),
            nested_loop: is_not("enable_nestloop", "off"),
            reorders_joins: is_not("join_collapse_limit", "1"),
        }
    }

    pub(super) fn may_look_up(self) -> bool {
        self.nested_loop && self.index_scan
    }
}
