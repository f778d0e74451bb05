//! Times of day with a zone.

use super::datetime::{named_zone, offset_micros};
use crate::{
    error::Result,
    expr::function::{Call, Registry, define},
    types::{
        Interval,
        convert::{Date, Time, TimestampTz},
        datetime::{self, MICROS_PER_DAY, MICROS_PER_SECOND},
        described::TimeTz,
        timezone,
    },
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "current_time() timetz", |call| now(call)).stable();
    define!(registry, "current_time(int4) timetz", |call, digits: i32| {
        let now = now(call);
        TimeTz { micros: datetime::round_micros(now.micros, digits), ..now }
    })
    .stable();
    define!(registry, "localtime(int4) time", |call, digits: i32| {
        Time(datetime::round_micros(now(call).micros, digits))
    })
    .stable();
    define!(registry, "+(date, timetz) timestamptz", |_, date: Date, time: &TimeTz| instant(date, time));
    define!(registry, "timestamptz(date, timetz) timestamptz", |_, date: Date, time: &TimeTz| instant(date, time));
    define!(registry, "+(timetz, date) timestamptz", |_, time: &TimeTz, date: Date| instant(date, time));
    define!(registry, "+(timetz, interval) timetz", |_, time: &TimeTz, by: Interval| later(time, by.micros));
    define!(registry, "+(interval, timetz) timetz", |_, by: Interval, time: &TimeTz| later(time, by.micros));
    define!(registry, "-(timetz, interval) timetz", |_, time: &TimeTz, by: Interval| {
        later(time, -(by.micros % MICROS_PER_DAY))
    });
    define!(registry, "timezone(text, timetz) timetz", |call, name: &str, time: &TimeTz| {
        time.moved_to(timezone::offset_at(&named_zone(name)?, call.context.transaction_micros).into())
    })
    .stable();
    define!(registry, "timezone(interval, timetz) timetz", |_, east: Interval, time: &TimeTz| {
        time.moved_to(offset_micros(east)? / MICROS_PER_SECOND)
    });
}

fn now(call: &Call<'_>) -> TimeTz {
    TimeTz::at(call.context.transaction_micros, call.context.format())
}

fn instant(date: Date, time: &TimeTz) -> Result<TimestampTz> {
    let midnight = datetime::date_to_timestamp(date.0)?;
    if datetime::is_infinite(midnight) {
        return Ok(TimestampTz(midnight));
    }
    let found = midnight.checked_add(time.utc()).filter(|instant| datetime::timestamp_in_range(*instant));
    found.map(TimestampTz).ok_or_else(datetime::timestamp_out_of_range)
}

fn later(time: &TimeTz, micros: i64) -> TimeTz {
    TimeTz { micros: (time.micros + micros % MICROS_PER_DAY).rem_euclid(MICROS_PER_DAY), ..*time }
}
