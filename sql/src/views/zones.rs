//! The time zones that there are.

use super::{Output, flag, text};
use crate::types::{Interval, Value, timezone};

/// The rows of `pg_timezone_names`, as they are at the instant `now`.
pub(super) fn list_names(output: &mut Output<'_>, now: i64) {
    for (name, zone) in timezone::all() {
        output.row([
            ("name", text(name)),
            ("abbrev", text(timezone::abbreviation_at(&zone, now))),
            ("utc_offset", offset(timezone::offset_at(&zone, now))),
            ("is_dst", flag(timezone::is_summer_at(&zone, now))),
        ]);
    }
}

/// The rows of `pg_timezone_abbrevs`. Which of them stand for summer time is not known.
pub(super) fn list_abbreviations(output: &mut Output<'_>) {
    for (name, seconds) in timezone::ABBREVIATIONS {
        output.row([("abbrev", text(*name)), ("utc_offset", offset(*seconds))]);
    }
}

fn offset(seconds: i32) -> Value {
    Value::Interval(Interval { months: 0, days: 0, micros: i64::from(seconds) * 1_000_000 })
}
