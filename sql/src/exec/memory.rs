//! Accounts for what statements keep in memory: rows, hash tables, the states of aggregates, batches on their way. A
//! [`Reservation`] gives its bytes back when it is dropped, so an operator that goes (at its end, after an error, when its
//! statement is cancelled) leaves nothing behind.
//!
//! Operators that keep much go on on disk as soon as a reservation of theirs [is excessive](Reservation::is_excessive). What cannot
//! be there (one value, the state of an aggregate) stays in memory; at its limit the statement ends with 53200.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use super::spill::Workspace;
use crate::{
    error::{Result, SqlError, SqlState},
    types::{Row, row_bytes},
};

/// Reservations take memory in portions of this size, so that small ones seldom touch the shared counters.
const PORTION: usize = 4 << 10;
/// Where memory is scarce, who holds more than this goes on on disk.
const MODEST_BYTES: usize = 64 << 10;

/// The memory that the statements of one gateway hold together.
#[derive(Debug)]
pub struct MemoryPool {
    bytes_max: usize,
    used: AtomicUsize,
}

impl MemoryPool {
    /// `bytes_max` of 0: no limit.
    pub fn new(bytes_max: usize) -> Arc<MemoryPool> {
        Arc::new(MemoryPool { bytes_max: unlimited_if_zero(bytes_max), used: AtomicUsize::new(0) })
    }

    /// The limit; `usize::MAX` if there is none.
    pub fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    /// Bytes that are reserved now.
    pub fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }
}

fn unlimited_if_zero(bytes_max: usize) -> usize {
    if bytes_max == 0 { usize::MAX } else { bytes_max }
}

/// What one statement holds of the pool.
#[derive(Debug)]
struct Account {
    pool: Arc<MemoryPool>,
    bytes_max: usize,
    used: AtomicUsize,
    /// `None`: of something that stays in memory.
    workspace: Option<Workspace>,
}

/// More than three quarters.
fn is_nearly_all(used: &AtomicUsize, bytes_max: usize) -> bool {
    used.load(Ordering::Relaxed) > bytes_max - bytes_max / 4
}

impl Account {
    fn is_scarce(&self) -> bool {
        is_nearly_all(&self.used, self.bytes_max) || is_nearly_all(&self.pool.used, self.pool.bytes_max)
    }

    fn take(&self, bytes: usize) -> Result<()> {
        let used = self.used.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        let together = self.pool.used.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        if used <= self.bytes_max && together <= self.pool.bytes_max {
            return Ok(());
        }
        self.give_back(bytes);
        let (detail, hint) = if used > self.bytes_max {
            (
                format!("The statement needs more than {} bytes at a time.", self.bytes_max),
                "Ask for fewer rows, or start the gateway with a greater --statement-memory-bytes-max.",
            )
        } else {
            (
                format!("The statements of this gateway need more than {} bytes together.", self.pool.bytes_max),
                "Try again when others have ended, or start the gateway with a greater --memory-bytes-max.",
            )
        };
        Err(SqlError::new(SqlState::OUT_OF_MEMORY, "out of memory").detail(detail).hint(hint))
    }

    fn give_back(&self, bytes: usize) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
        self.pool.used.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// Bytes that are kept for a statement.
#[derive(Debug)]
pub(crate) struct Reservation {
    account: Arc<Account>,
    bytes: usize,
    /// What the account has given for them: at least as much.
    taken: usize,
}

impl Reservation {
    /// For something that may hold `bytes_max` bytes (0: as many as the pool has).
    pub fn new(pool: &Arc<MemoryPool>, bytes_max: usize) -> Reservation {
        Reservation::of(pool, bytes_max, None)
    }

    /// The first one of a statement, which goes on on disk where it keeps more than its workspace allows.
    pub fn in_workspace(pool: &Arc<MemoryPool>, bytes_max: usize, workspace: Workspace) -> Reservation {
        Reservation::of(pool, bytes_max, Some(workspace))
    }

    fn of(pool: &Arc<MemoryPool>, bytes_max: usize, workspace: Option<Workspace>) -> Reservation {
        let (pool, bytes_max) = (Arc::clone(pool), unlimited_if_zero(bytes_max));
        let account = Account { pool, bytes_max, used: AtomicUsize::new(0), workspace };
        Reservation { account: Arc::new(account), bytes: 0, taken: 0 }
    }

    /// An empty one of the same statement.
    pub fn another(&self) -> Reservation {
        Reservation { account: Arc::clone(&self.account), bytes: 0, taken: 0 }
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether what it is for belongs on disk: it is more than `work_mem`, or memory is scarce and it is not little.
    pub fn is_excessive(&self) -> bool {
        let Some(workspace) = &self.account.workspace else { return false };
        self.bytes > workspace.memory_bytes || self.bytes > MODEST_BYTES && self.account.is_scarce()
    }

    /// Where its statement goes on when memory is not enough.
    pub fn workspace(&self) -> Option<&Workspace> {
        self.account.workspace.as_ref()
    }

    /// Returns the bytes that may be added to a hash table between two looks at its size: a small part of what it may take.
    pub fn batch_bytes(&self) -> usize {
        self.workspace().map_or(usize::MAX, |workspace| workspace.memory_bytes / 8).min(super::BATCH_BYTES)
    }

    pub fn add(&mut self, rows: &[Row]) -> Result<()> {
        self.add_bytes(rows.iter().map(row_bytes).sum())
    }

    pub fn add_bytes(&mut self, bytes: usize) -> Result<()> {
        let wanted = self.bytes.saturating_add(bytes);
        if wanted > self.taken {
            let portion = (wanted - self.taken).checked_next_multiple_of(PORTION).unwrap_or(usize::MAX / 2);
            self.account.take(portion)?;
            self.taken += portion;
        }
        self.bytes = wanted;
        Ok(())
    }

    pub fn free_bytes(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes);
        let spare = self.taken - self.bytes;
        if spare >= 2 * PORTION {
            self.account.give_back(spare);
            self.taken = self.bytes;
        }
    }

    /// Holds so many bytes from now on.
    pub fn resize(&mut self, bytes: usize) -> Result<()> {
        self.free_bytes(self.bytes.saturating_sub(bytes));
        self.add_bytes(bytes.saturating_sub(self.bytes))
    }

    pub fn clear(&mut self) {
        self.free_bytes(self.bytes);
    }

    /// Takes over what another reservation of the statement holds.
    pub fn absorb(&mut self, mut other: Reservation) {
        assert!(Arc::ptr_eq(&self.account, &other.account), "reservations of two statements");
        self.bytes += std::mem::take(&mut other.bytes);
        self.taken += std::mem::take(&mut other.taken);
    }

    /// Hands some of its bytes to a new reservation.
    pub fn split(&mut self, bytes: usize) -> Reservation {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        self.taken -= bytes;
        Reservation { account: Arc::clone(&self.account), bytes, taken: bytes }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if self.taken > 0 {
            self.account.give_back(self.taken);
        }
    }
}

#[cfg(test)]
#[path = "memory_test.rs"]
mod tests;
