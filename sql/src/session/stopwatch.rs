//! The time of a statement for the history: all that the session spends on it, from binding over hidden attempts to its commit, and
//! none that the client takes.

use std::{mem, time::Duration};

use base::Monotonic;

use crate::shared::Database;

/// What has been spent since the last statement ended.
#[derive(Default)]
pub(super) struct Stopwatch {
    spent: Duration,
    retries: u64,
}

impl Stopwatch {
    /// Adds the time of a call that began at `start`, and counts the statement if that `completes` it. An error does not: the gateway
    /// may still repeat what has failed.
    pub fn end_call(&mut self, database: &Database, start: Monotonic, completes: bool) {
        self.spent += database.client.runtime.now().since(start);
        if completes {
            self.stop(database, false);
        }
    }

    pub fn add_retries(&mut self, retries: u64) {
        self.retries += retries;
    }

    /// Counts a statement whose error the client is told.
    pub fn fail(&mut self, database: &Database) {
        self.stop(database, true);
    }

    fn stop(&mut self, database: &Database, has_failed: bool) {
        let Stopwatch { spent, retries } = mem::take(self);
        database.history.record(spent, has_failed, retries);
    }
}
