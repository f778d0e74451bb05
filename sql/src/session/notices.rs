//! Notices and warnings on their way to the client.

use crate::names::truncate_name;
use crate::{
    error::{Notice, SqlError, SqlState},
    settings::Settings,
};

/// Bytes of notices that one statement may queue for its client.
const NOTICE_BYTES_MAX: usize = 32 << 20;

#[derive(Default)]
pub(super) struct Notices {
    queued: Vec<Notice>,
    /// Bytes that RAISE has queued during the client's current statement.
    raised_bytes: usize,
}

impl Notices {
    pub(super) fn begin_statement(&mut self) {
        self.raised_bytes = 0;
    }

    pub(super) fn warn(&mut self, state: SqlState, message: impl Into<String>) {
        self.queued.push(Notice { severity: "WARNING", error: SqlError::new(state, message) });
    }

    /// Tells of identifiers that were too long.
    pub(super) fn tell_truncated(&mut self, identifiers: &[String]) {
        for name in identifiers {
            let message = format!("identifier \"{name}\" will be truncated to \"{}\"", truncate_name(name));
            self.queued.push(Notice { severity: "NOTICE", error: SqlError::new(SqlState("42622"), message) });
        }
    }

    pub(super) fn extend(&mut self, notices: Vec<Notice>) {
        self.queued.extend(notices);
    }

    /// Queues a notice of RAISE, unless those of this statement already fill their buffer.
    pub(super) fn raise(&mut self, notice: Notice) {
        if self.raised_bytes > NOTICE_BYTES_MAX {
            return;
        }
        self.raised_bytes += notice.size_bytes();
        self.queued.push(notice);
        if self.raised_bytes > NOTICE_BYTES_MAX {
            self.warn(SqlState::PROGRAM_LIMIT_EXCEEDED, "further notices of this statement are dropped");
        }
    }

    /// A position for [`Notices::return_to`].
    pub(super) fn mark(&self) -> usize {
        self.queued.len()
    }

    /// Drops the notices that were queued after `mark`.
    pub(super) fn return_to(&mut self, mark: usize) {
        self.queued.truncate(mark);
    }

    /// Empties the queue, and returns the notices that `client_min_messages` lets through.
    pub(super) fn take(&mut self, settings: &Settings) -> Vec<Notice> {
        let least = || severity_rank(settings.get("client_min_messages"));
        self.queued.retain(|notice| severity_rank(&notice.severity.to_ascii_lowercase()) >= least());
        std::mem::take(&mut self.queued)
    }
}

/// The order of `client_min_messages`.
fn severity_rank(severity: &str) -> u8 {
    match severity {
        "info" => 9,
        "error" => 8,
        "warning" => 7,
        "notice" => 6,
        "log" => 5,
        _ => 1,
    }
}
