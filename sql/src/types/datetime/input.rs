//! Reading dates and times: ISO 8601 and the many other forms that PostgreSQL takes. A text is cut into fields
//! (`datetime_fields`), and each field says something about the moment: a day, a time, a zone. Nothing may be said twice.

use jiff::tz::TimeZone;

use super::{
    MICROS_PER_DAY, MICROS_PER_SECOND, days_from_civil,
    fields::{Field, Kind, Word, fields, word},
    timestamp_in_range,
};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        FormatOptions,
        format::DateOrder,
        timezone::{self, NoDisplacement},
    },
};

#[derive(Debug, PartialEq)]
pub(in crate::types) enum Failure {
    Syntax,
    OutOfRange,
    /// Perhaps month and day are swapped.
    DateOrder,
    Displacement,
    Zone(String),
}

pub(in crate::types) type Read<T> = std::result::Result<T, Failure>;

pub fn parse_date(text: &str, options: &FormatOptions) -> Result<i32> {
    let moment = read(text, options, false).map_err(|failure| error(failure, "date", text))?;
    if let Some(special) = moment.special {
        return Ok(super::timestamp_to_date(special));
    }
    let days = moment.days().ok_or_else(|| error(Failure::Syntax, "date", text))?;
    i32::try_from(days)
        .ok()
        .filter(|days| super::date_in_range(*days))
        .ok_or_else(|| SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date out of range: \"{text}\"")))
}

pub fn parse_time(text: &str, options: &FormatOptions) -> Result<i64> {
    let moment = read(text, options, true).map_err(|failure| error(failure, "time", text))?;
    match moment.seen & TIME == TIME && moment.special.is_none() {
        true => Ok(moment.micros),
        false => Err(error(Failure::Syntax, "time", text)),
    }
}

/// Microseconds since midnight and seconds east of Greenwich. Where the text has no zone it is the session's, of its date or of today.
pub fn parse_timetz(text: &str, options: &FormatOptions) -> Result<(i64, i32)> {
    const TYPE: &str = "time with time zone";
    let moment = read(text, options, true).map_err(|failure| error(failure, TYPE, text))?;
    if moment.seen & TIME != TIME || moment.special.is_some() {
        return Err(error(Failure::Syntax, TYPE, text));
    }
    let zone = moment.zone.as_ref().unwrap_or(&options.time_zone);
    let east = match moment.days() {
        Some(days) => super::offset_at_local(super::timestamp(days, moment.micros)?, zone),
        None => super::offset_today(moment.micros, &FormatOptions { time_zone: zone.clone(), ..options.clone() }),
    };
    Ok((moment.micros, east))
}

pub fn parse_timestamp(text: &str, options: &FormatOptions) -> Result<i64> {
    const TYPE: &str = "timestamp";
    let moment = read(text, options, false).map_err(|failure| error(failure, TYPE, text))?;
    moment.local(TYPE, text)
}

pub fn parse_timestamptz(text: &str, options: &FormatOptions) -> Result<i64> {
    const TYPE: &str = "timestamp with time zone";
    let moment = read(text, options, false).map_err(|failure| error(failure, TYPE, text))?;
    let local = moment.local(TYPE, text)?;
    if moment.special.is_some() {
        return Ok(local);
    }
    let zone = moment.zone.as_ref().unwrap_or(&options.time_zone);
    let utc = timezone::local_to_utc(zone, local);
    if timestamp_in_range(utc) { Ok(utc) } else { Err(out_of_range(text)) }
}

fn out_of_range(text: &str) -> SqlError {
    SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("timestamp out of range: \"{text}\""))
}

fn error(failure: Failure, ty: &str, text: &str) -> SqlError {
    match failure {
        Failure::Syntax => {
            SqlError::new(SqlState::INVALID_DATETIME_FORMAT, format!("invalid input syntax for type {ty}: \"{text}\""))
        }
        Failure::OutOfRange => {
            SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date/time field value out of range: \"{text}\""))
        }
        Failure::DateOrder => {
            error(Failure::OutOfRange, ty, text).hint("Perhaps you need a different \"datestyle\" setting.")
        }
        Failure::Displacement => {
            SqlError::new(SqlState("22009"), format!("time zone displacement out of range: \"{text}\""))
        }
        Failure::Zone(name) => {
            SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" not recognized"))
        }
    }
}

/// What a text has spoken of: a bit for each.
const YEAR: u32 = 1;
const MONTH: u32 = 2;
const DAY: u32 = 4;
const DATE: u32 = YEAR | MONTH | DAY;
const HOUR: u32 = 8;
const MINUTE: u32 = 16;
const SECOND: u32 = 32;
const TIME: u32 = HOUR | MINUTE | SECOND;
const ZONE: u32 = 64;
const WEEKDAY: u32 = 128;
const ERA: u32 = 256;
const HALF: u32 = 512;
const SPECIAL: u32 = 1024;

/// A label before a number: `Y2001M02D04`, `J2451187`, the `T` before a time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Label {
    Year,
    Month,
    Day,
    Hour,
    Minute,
    Second,
    Julian,
    Time,
}

/// What has been read so far.
#[derive(Debug, Default)]
struct Moment {
    seen: u32,
    year: i64,
    month: i64,
    day: i64,
    day_of_year: Option<i64>,
    /// Days since 2000-01-01, said as a Julian day.
    julian: Option<i64>,
    /// The year was written with one or two digits.
    short_year: bool,
    month_by_name: bool,
    before_christ: bool,
    afternoon: Option<bool>,
    /// Microseconds since midnight.
    micros: i64,
    zone: Option<TimeZone>,
    /// Infinities, and `epoch`: nothing else counts then.
    special: Option<i64>,
    label: Option<Label>,
    /// For TIME: numbers are never dates.
    only_time: bool,
    /// The zone was given by an abbreviation, which has an offset even without a date: that of today.
    is_abbreviated: bool,
    /// The text has one field.
    alone: bool,
}

fn read(text: &str, options: &FormatOptions, only_time: bool) -> Read<Moment> {
    let fields = fields(text)?;
    let mut moment = Moment { only_time, alone: fields.len() == 1, ..Moment::default() };
    for (index, field) in fields.iter().enumerate() {
        let said = match field.kind {
            Kind::Date => moment.take_date_or_zone(&field.text, options)?,
            Kind::Time => {
                if !matches!(moment.label.take(), None | Some(Label::Time)) {
                    return Err(Failure::Syntax);
                }
                moment.micros = clock(&field.text)?;
                TIME
            }
            Kind::Signed => {
                moment.zone = displacement(&field.text)?;
                ZONE
            }
            Kind::Number => moment.take_number(&field.text, options)?,
            Kind::Word => moment.take_word(&field.text, fields.get(index + 1), options)?,
        };
        if moment.seen & said != 0 {
            return Err(Failure::Syntax);
        }
        moment.seen |= said;
    }
    moment.check()?;
    Ok(moment)
}

fn displacement(text: &str) -> Read<Option<TimeZone>> {
    let seconds = timezone::displacement(text).map_err(|reason| match reason {
        NoDisplacement::OutOfRange => Failure::Displacement,
        NoDisplacement::Syntax => Failure::Syntax,
    })?;
    Ok(timezone::fixed(seconds))
}

fn whole(digits: &str) -> Read<i64> {
    match digits.parse::<i32>() {
        Ok(value) => Ok(value.into()),
        Err(_) if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) => Err(Failure::OutOfRange),
        Err(_) => Err(Failure::Syntax),
    }
}

/// The digits after a point, as microseconds.
fn fraction(digits: &str) -> Read<i64> {
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(Failure::Syntax);
    }
    let value: f64 = format!("0.{digits}0").parse().map_err(|_| Failure::Syntax)?;
    Ok((value * 1e6).round_ties_even() as i64)
}

/// `07:08[:09[.123]]`, and `08:09.123` as minutes and seconds.
fn clock(text: &str) -> Read<i64> {
    let (clock, decimals) = text.split_once('.').map_or((text, None), |(clock, decimals)| (clock, Some(decimals)));
    let parts = clock.split(':').map(|part| if part.is_empty() { Ok(0) } else { whole(part) });
    let (hour, minute, second) = match (&parts.collect::<Read<Vec<i64>>>()?[..], decimals) {
        ([minute, second], Some(_)) => (0, *minute, *second),
        ([hour, minute], None) => (*hour, *minute, 0),
        ([hour, minute, second], _) => (*hour, *minute, *second),
        _ => return Err(Failure::Syntax),
    };
    time_of_day(hour, minute, second, fraction(decimals.unwrap_or(""))?)
}

fn time_of_day(hour: i64, minute: i64, second: i64, micros: i64) -> Read<i64> {
    let total = ((hour * 60 + minute) * 60 + second) * MICROS_PER_SECOND + micros;
    if hour > 24 || minute > 59 || second > 60 || total > MICROS_PER_DAY {
        return Err(Failure::OutOfRange);
    }
    Ok(total)
}

impl Moment {
    /// A field with separators: a date, or what follows one: a zone's name, or a time with its zone (`040506-08`).
    fn take_date_or_zone(&mut self, text: &str, options: &FormatOptions) -> Read<u32> {
        if self.label == Some(Label::Julian) {
            self.label = None;
            let end = text.find(['-', '+']).ok_or(Failure::Syntax)?;
            self.julian = Some(whole(&text[..end])? - JULIAN_EPOCH);
            self.zone = displacement(&text[end..])?;
            return Ok(DATE | TIME | ZONE);
        }
        let named = text.starts_with(|c: char| c.is_ascii_alphabetic());
        let date_known = self.seen & (MONTH | DAY) == MONTH | DAY || (self.only_time && (named || self.alone));
        if self.label.is_none() && !date_known {
            return self.take_date(text, options);
        }
        if named && self.label.is_none() {
            self.zone = Some(timezone::find_for_conversion(text).ok_or_else(|| Failure::Zone(text.to_owned()))?);
            return Ok(ZONE);
        }
        if !matches!(self.label.take(), None | Some(Label::Time)) || self.seen & TIME == TIME {
            return Err(Failure::Syntax);
        }
        let (digits, _) = text.split_once('-').ok_or(Failure::Syntax)?;
        self.zone = displacement(&text[digits.len()..])?;
        Ok(self.take_run(digits, true)? | ZONE)
    }

    /// Numbers and perhaps a month's name between separators: all of a date.
    fn take_date(&mut self, text: &str, options: &FormatOptions) -> Read<u32> {
        let mut parts: Vec<&str> = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            rest = rest.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
            let digits = rest.starts_with(|c: char| c.is_ascii_digit());
            let same = |c: char| if digits { c.is_ascii_digit() } else { c.is_ascii_alphabetic() };
            let end = rest.find(|c| !same(c)).unwrap_or(rest.len());
            if end == 0 {
                return Err(Failure::Syntax);
            }
            parts.push(&rest[..end]);
            // One separator goes with the part before it.
            rest = &rest[end..];
            if rest.starts_with(|c: char| !c.is_ascii_alphanumeric()) {
                rest = &rest[1..];
            }
        }
        let mut said = 0;
        let seen = self.seen;
        parts.retain(|part| match word(part) {
            Some(Word::Month(month)) => {
                (self.month, self.month_by_name) = (month, true);
                said |= MONTH;
                false
            }
            _ => true,
        });
        for part in parts {
            let more = self.take_part(part, (seen | said) & DATE, options)?;
            if (seen | said) & more != 0 {
                return Err(Failure::Syntax);
            }
            said |= more;
        }
        // All of the date, and nothing but a zone before it.
        if (seen | said) & !ZONE == DATE { Ok(said) } else { Err(Failure::Syntax) }
    }

    /// One number of a date. Which it is follows from what is known, from its length, and from DateStyle.
    fn take_part(&mut self, digits: &str, known: u32, options: &FormatOptions) -> Read<u32> {
        let value = whole(digits)?;
        let long = digits.len() >= 3;
        if digits.len() == 3 && known == YEAR && (1..=366).contains(&value) {
            self.day_of_year = Some(value);
            return Ok(MONTH | DAY);
        }
        let year_first = long || options.date_order == DateOrder::YearMonthDay;
        let part = match known {
            0 if year_first => YEAR,
            0 if options.date_order == DateOrder::DayMonthYear => DAY,
            0 => MONTH,
            YEAR | DAY => MONTH,
            MONTH if self.month_by_name && year_first => YEAR,
            MONTH => DAY,
            // `8-Jan-1999`, where the 8 was taken for a year.
            known if known == YEAR | MONTH && self.month_by_name && long && self.short_year => {
                (self.day, self.year, self.short_year) = (self.year, value, false);
                return Ok(DAY);
            }
            known if known == YEAR | MONTH => DAY,
            known if known == MONTH | DAY => YEAR,
            _ => return Err(Failure::Syntax),
        };
        match part {
            YEAR => (self.year, self.short_year) = (value, digits.len() <= 2),
            MONTH => self.month = value,
            _ => self.day = value,
        }
        Ok(part)
    }

    /// Digits without separators: `20240506`, `070809`, `0708`.
    fn take_run(&mut self, digits: &str, date_known: bool) -> Read<u32> {
        let (digits, decimals) = digits.split_once('.').map_or((digits, None), |(whole, rest)| (whole, Some(rest)));
        let at = |from: usize, to: usize| whole(&digits[from..to]);
        let length = digits.len();
        if decimals.is_none() && !date_known && length >= 6 {
            (self.day, self.month, self.year) =
                (at(length - 2, length)?, at(length - 4, length - 2)?, at(0, length - 4)?);
            self.short_year = length == 6;
            return Ok(DATE);
        }
        let (hour, minute, second) = match length {
            _ if self.seen & TIME == TIME => return Err(Failure::Syntax),
            6 => (at(0, 2)?, at(2, 4)?, at(4, 6)?),
            4 => (at(0, 2)?, at(2, 4)?, 0),
            _ => return Err(Failure::Syntax),
        };
        self.micros = time_of_day(hour, minute, second, fraction(decimals.unwrap_or(""))?)?;
        Ok(TIME)
    }

    fn take_number(&mut self, text: &str, options: &FormatOptions) -> Read<u32> {
        if let Some(label) = self.label.take() {
            return self.take_labelled(label, text);
        }
        let date_known = self.only_time || self.seen & DATE == DATE;
        let before_point = text.find('.').unwrap_or(text.len());
        let has_point = before_point < text.len();
        if has_point && !self.only_time && self.seen & DATE == 0 {
            return self.take_date(text, options);
        }
        let incomplete = self.seen & DATE == 0 || self.seen & TIME == 0;
        if (has_point && before_point > 2) || (text.len() >= 6 && incomplete) || date_known {
            return self.take_run(text, date_known);
        }
        self.take_part(text, self.seen & DATE, options)
    }

    fn take_labelled(&mut self, label: Label, text: &str) -> Read<u32> {
        let (digits, decimals) = text.split_once('.').map_or((text, None), |(whole, rest)| (whole, Some(rest)));
        if decimals.is_some() && !matches!(label, Label::Julian | Label::Time | Label::Second) {
            return Err(Failure::Syntax);
        }
        if label == Label::Time {
            return self.take_run(text, true);
        }
        let value = whole(digits)?;
        let clock = |unit: i64| value.checked_mul(unit * MICROS_PER_SECOND).ok_or(Failure::OutOfRange);
        Ok(match label {
            Label::Year => {
                (self.year, self.short_year) = (value, false);
                YEAR
            }
            // Behind an hour an M is for minutes.
            Label::Month if self.seen & HOUR == 0 => {
                self.month = value;
                MONTH
            }
            Label::Day => {
                self.day = value;
                DAY
            }
            Label::Hour => {
                self.micros += clock(3600)?;
                HOUR
            }
            Label::Month | Label::Minute => {
                self.micros += clock(60)?;
                MINUTE
            }
            Label::Julian => {
                self.julian = Some(value - JULIAN_EPOCH);
                let Some(decimals) = decimals else { return Ok(DATE) };
                // A part of a day.
                let part: f64 = format!("0.{decimals}0").parse().map_err(|_| Failure::Syntax)?;
                self.micros = (part * MICROS_PER_DAY as f64) as i64;
                DATE | TIME
            }
            Label::Second | Label::Time => {
                self.micros += clock(1)? + fraction(decimals.unwrap_or(""))?;
                SECOND
            }
        })
    }

    fn take_word(&mut self, text: &str, next: Option<&Field>, options: &FormatOptions) -> Read<u32> {
        if let Some(zone) = timezone::abbreviation(text) {
            (self.zone, self.is_abbreviated) = (Some(zone), true);
            return Ok(ZONE);
        }
        let Some(word) = word(text) else {
            self.zone = Some(timezone::find_for_conversion(text).ok_or(Failure::Syntax)?);
            return Ok(ZONE);
        };
        Ok(match word {
            Word::Ignored => 0,
            Word::Instant(micros) => {
                self.special = Some(micros);
                SPECIAL
            }
            Word::Now | Word::Day(_) => {
                let local = super::to_zone(options.now_micros, &options.time_zone);
                let shift = if let Word::Day(shift) = word { shift } else { 0 };
                self.julian = Some(local.div_euclid(MICROS_PER_DAY) + shift);
                if word != Word::Now {
                    return Ok(DATE);
                }
                self.micros = local.rem_euclid(MICROS_PER_DAY);
                DATE | TIME | ZONE
            }
            Word::Midnight => {
                (self.micros, self.zone) = (0, Some(TimeZone::UTC));
                TIME | ZONE
            }
            Word::Month(month) => {
                // `08 Jan`: what was taken for a month is a day.
                let is_day =
                    self.seen & (MONTH | DAY) == MONTH && !self.month_by_name && (1..=31).contains(&self.month);
                self.month_by_name = true;
                if is_day {
                    (self.day, self.month) = (self.month, month);
                    return Ok(DAY);
                }
                self.month = month;
                MONTH
            }
            Word::Weekday => WEEKDAY,
            Word::Half(afternoon) => {
                self.afternoon = Some(afternoon);
                HALF
            }
            Word::Era(before_christ) => {
                self.before_christ = before_christ;
                ERA
            }
            Word::Label(Label::Time) => {
                let follows = next.is_some_and(|next| matches!(next.kind, Kind::Number | Kind::Time | Kind::Date));
                if !follows || (self.seen & DATE != DATE && !self.only_time) {
                    return Err(Failure::Syntax);
                }
                self.label = Some(Label::Time);
                0
            }
            Word::Label(label) => {
                self.label = Some(label);
                0
            }
        })
    }

    /// The last adjustments, which need everything that was said.
    fn check(&mut self) -> Read<()> {
        if self.special.is_some() {
            return Ok(());
        }
        if self.julian.is_none() && self.seen & YEAR != 0 {
            self.year = match self.year {
                // 0 is 1 BC here, and people write no year 0.
                year if self.before_christ && year > 0 => 1 - year,
                year if !self.before_christ && self.short_year => year + if year < 70 { 2000 } else { 1900 },
                year if !self.before_christ && year > 0 => year,
                _ => return Err(Failure::OutOfRange),
            };
        }
        if self.julian.is_none() && self.day_of_year.is_none() {
            let wrong_month = self.seen & MONTH != 0 && !(1..=12).contains(&self.month);
            if wrong_month || (self.seen & DAY != 0 && !(1..=31).contains(&self.day)) {
                return Err(Failure::DateOrder);
            }
            if self.seen & DATE == DATE && self.day > i64::from(super::days_in_month(self.year, self.month as u32)) {
                return Err(Failure::OutOfRange);
            }
        }
        if let Some(afternoon) = self.afternoon {
            const NOON: i64 = MICROS_PER_DAY / 2;
            const HOUR_MICROS: i64 = 3600 * MICROS_PER_SECOND;
            if self.micros >= NOON + HOUR_MICROS {
                return Err(Failure::OutOfRange);
            }
            self.micros = self.micros % NOON + if afternoon { NOON } else { 0 };
        }
        // Which offset a zone has depends on the day.
        let varies = self.zone.as_ref().is_some_and(|zone| zone.to_fixed_offset().is_err());
        let needs_date = !self.only_time || varies && !self.is_abbreviated;
        if self.seen & DATE == DATE || !needs_date { Ok(()) } else { Err(Failure::Syntax) }
    }

    /// Days since 2000-01-01, once a date was said.
    fn days(&self) -> Option<i64> {
        match (self.julian, self.day_of_year) {
            (Some(days), _) => Some(days),
            _ if self.seen & DATE != DATE => None,
            (None, Some(day)) => Some(days_from_civil(self.year, 1, 1) + day - 1),
            (None, None) => Some(days_from_civil(self.year, self.month as u32, self.day as u32)),
        }
    }

    fn local(&self, ty: &str, text: &str) -> Result<i64> {
        if let Some(special) = self.special {
            return Ok(special);
        }
        let days = self.days().ok_or_else(|| error(Failure::Syntax, ty, text))?;
        super::timestamp(days, self.micros).map_err(|_| out_of_range(text))
    }
}

/// 2000-01-01 as a Julian day.
const JULIAN_EPOCH: i64 = 2_451_545;
