//! What a range knows of its two borders. Replicated with it, and changed without a new epoch: routers do not care.
//!
//! ```text
//!          UNSPLIT, DROP             a merge begins
//! Pinned ◄───────────────► Loose ───────────────────► Frozen
//!             SPLIT AT
//! ```

use base::RangeId;
use serde::{Deserialize, Serialize};

/// The default is for ranges from before merges: nobody knows which of their borders were asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Borders {
    pub start: Border,
    /// The range that begins where this one ends; `None`: whichever has since before merges. A key can be a border twice, and
    /// this tells a late offer of the first neighbour from one of the second.
    pub next: Option<RangeId>,
}

/// The border at which a range begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Border {
    /// Somebody has asked for it: it stays.
    #[default]
    Pinned,
    /// Made for size or load: it goes when the range is small and cold.
    Loose,
    /// The range serves nothing any more, for good, and waits for its left neighbour to absorb it.
    Frozen,
}

impl Borders {
    /// The borders of both halves after a split.
    pub fn split(self, child: RangeId, border: Border) -> (Borders, Borders) {
        (Borders { next: Some(child), ..self }, Borders { start: border, ..self })
    }
}

impl Border {
    /// Returns true if the diagram above allows the step, or it changes nothing.
    pub fn may_become(self, next: Border) -> bool {
        self == Border::Loose || (self == Border::Pinned && next != Border::Frozen)
    }
}
