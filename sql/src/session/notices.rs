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
    queued: Vec<Queued>,
    /// Bytes that RAISE has queued during the client's current statement.
    raised_bytes: usize,
}

enum Queued {
    /// `client_min_messages` has let it through when it arose: a function may change that setting for a while.
    Wanted(Notice),
    /// It is about the client's statement itself, and the setting decides when that has ended.
    Pending(Notice),
}

impl Notices {
    pub(super) fn begin_statement(&mut self) {
        self.raised_bytes = 0;
    }

    pub(super) fn warn(&mut self, state: SqlState, message: impl Into<String>) {
        self.queued.push(Queued::Pending(Notice { severity: "WARNING", error: SqlError::new(state, message) }));
    }

    /// Tells of identifiers that were too long.
    pub(super) fn tell_truncated(&mut self, identifiers: &[String]) {
        for name in identifiers {
            let message = format!("identifier \"{name}\" will be truncated to \"{}\"", truncate_name(name));
            let error = SqlError::new(SqlState("42622"), message);
            self.queued.push(Queued::Pending(Notice { severity: "NOTICE", error }));
        }
    }

    pub(super) fn extend(&mut self, notices: Vec<Notice>, settings: &Settings) {
        self.queued.extend(notices.into_iter().filter(|notice| is_wanted(notice, settings)).map(Queued::Wanted));
    }

    /// Queues a notice of RAISE, unless those of this statement already fill their buffer.
    pub(super) fn raise(&mut self, notice: Notice, settings: &Settings) {
        if self.raised_bytes > NOTICE_BYTES_MAX || !is_wanted(&notice, settings) {
            return;
        }
        self.raised_bytes += notice.size_bytes();
        self.queued.push(Queued::Wanted(notice));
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
        let wanted = |queued| match queued {
            Queued::Wanted(notice) => Some(notice),
            Queued::Pending(notice) => is_wanted(&notice, settings).then_some(notice),
        };
        std::mem::take(&mut self.queued).into_iter().filter_map(wanted).collect()
    }
}

fn is_wanted(notice: &Notice, settings: &Settings) -> bool {
    severity_rank(&notice.severity.to_ascii_lowercase()) >= severity_rank(settings.get("client_min_messages"))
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
