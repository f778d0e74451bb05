//! Reading intervals: PostgreSQL's and the verbose style, SQL standard, ISO 8601.
//!
//! A text is cut into fields as dates are, and read from its end, because a unit stands behind its number. Each unit may come
//! once.

use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        Interval,
        datetime::{
            MICROS_PER_DAY,
            fields::{Kind, fields},
        },
        format::IntervalStyle,
        name::interval_mask,
    },
};

enum Failure {
    Syntax,
    /// A field is too great for its part.
    OutOfRange,
    /// The parts together are too great.
    TooLong,
}

type Read<T> = std::result::Result<T, Failure>;

/// Reads an interval. The modifier tells what a number without a unit counts (`interval '5' minute`).
pub fn parse(text: &str, typmod: i32, style: IntervalStyle) -> Result<Interval> {
    let read = match parse_fields(text, interval_mask(typmod), style) {
        Err(Failure::Syntax) => parse_iso(text),
        read => read,
    };
    read.map_err(|failure| match failure {
        Failure::Syntax => {
            let message = format!("invalid input syntax for type interval: \"{text}\"");
            SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
        }
        Failure::OutOfRange => {
            SqlError::new(SqlState("22015"), format!("interval field value out of range: \"{text}\""))
        }
        Failure::TooLong => super::out_of_range(),
    })
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Unit {
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Year,
    Decade,
    Century,
    Millennium,
}

const CLOCK: u32 = 0b1_1111;
const SECONDS: u32 = 0b111;

impl Unit {
    fn bit(self) -> u32 {
        1 << self as u32
    }

    /// Names are told apart by their first ten letters, as in PostgreSQL.
    fn find(name: &str) -> Option<Unit> {
        Some(match name.get(..10).unwrap_or(name) {
            "us" | "usec" | "usecs" | "usecond" | "useconds" | "microsecon" => Unit::Microsecond,
            "ms" | "msec" | "msecs" | "msecond" | "mseconds" | "millisecon" => Unit::Millisecond,
            "s" | "sec" | "secs" | "second" | "seconds" => Unit::Second,
            "m" | "min" | "mins" | "minute" | "minutes" => Unit::Minute,
            "h" | "hr" | "hrs" | "hour" | "hours" => Unit::Hour,
            "d" | "day" | "days" => Unit::Day,
            "w" | "week" | "weeks" => Unit::Week,
            "mon" | "mons" | "month" | "months" => Unit::Month,
            "y" | "yr" | "yrs" | "year" | "years" => Unit::Year,
            "dec" | "decs" | "decade" | "decades" => Unit::Decade,
            "c" | "cent" | "century" | "centuries" => Unit::Century,
            "mil" | "mils" | "millennia" | "millennium" => Unit::Millennium,
            _ => return None,
        })
    }

    /// What a number without a unit counts in an interval of these fields (bits of the type modifier): the smallest.
    fn of_fields(mask: i32) -> Unit {
        let has = |bit: u32| mask & (1 << bit) != 0;
        match () {
            () if has(12) => Unit::Second,
            () if has(11) => Unit::Minute,
            () if has(10) => Unit::Hour,
            () if has(3) => Unit::Day,
            () if has(1) => Unit::Month,
            () if has(2) => Unit::Year,
            () => Unit::Second,
        }
    }
}

/// The sum of the fields. Fractions go down to the next smaller part.
#[derive(Default)]
struct Sum {
    years: i32,
    months: i32,
    days: i32,
    micros: i64,
}

impl Sum {
    fn add(&mut self, whole: i64, fraction: f64, unit: Unit) -> Read<()> {
        match unit {
            Unit::Microsecond => self.add_micros(whole, fraction, 1),
            Unit::Millisecond => self.add_micros(whole, fraction, 1000),
            Unit::Second => self.add_micros(whole, fraction, 1_000_000),
            Unit::Minute => self.add_micros(whole, fraction, 60_000_000),
            Unit::Hour => self.add_micros(whole, fraction, 3_600_000_000),
            Unit::Day => {
                self.add_days(whole, 1)?;
                self.add_micros(0, fraction, MICROS_PER_DAY)
            }
            Unit::Week => self.add_days_and_fraction(whole, fraction, 7),
            Unit::Month => {
                self.months = add_to(self.months, whole)?;
                self.add_days_and_fraction(0, fraction, 30)
            }
            Unit::Year => self.add_years(whole, fraction, 1),
            Unit::Decade => self.add_years(whole, fraction, 10),
            Unit::Century => self.add_years(whole, fraction, 100),
            Unit::Millennium => self.add_years(whole, fraction, 1000),
        }
    }

    fn add_years(&mut self, whole: i64, fraction: f64, factor: i64) -> Read<()> {
        self.years = add_to(self.years, whole.checked_mul(factor).ok_or(Failure::OutOfRange)?)?;
        self.months = add_to(self.months, (fraction * factor as f64 * 12.0).round_ties_even() as i64)?;
        Ok(())
    }

    fn add_days(&mut self, whole: i64, factor: i64) -> Read<()> {
        self.days = add_to(self.days, whole.checked_mul(factor).ok_or(Failure::OutOfRange)?)?;
        Ok(())
    }

    fn add_days_and_fraction(&mut self, whole: i64, fraction: f64, factor: i64) -> Read<()> {
        let days = fraction * factor as f64;
        self.add_days(whole, factor)?;
        self.add_days(days as i64, 1)?;
        self.add_micros(0, days - days.trunc(), MICROS_PER_DAY)
    }

    fn add_micros(&mut self, whole: i64, fraction: f64, factor: i64) -> Read<()> {
        let part = fraction * factor as f64;
        // Half a microsecond is dropped.
        let rounded = part.trunc() as i64 + i64::from(part.fract() > 0.5) - i64::from(part.fract() < -0.5);
        let micros = whole.checked_mul(factor).and_then(|micros| micros.checked_add(rounded));
        self.micros = micros.and_then(|micros| self.micros.checked_add(micros)).ok_or(Failure::OutOfRange)?;
        Ok(())
    }

    fn interval(self) -> Read<Interval> {
        let months = i64::from(self.years) * 12 + i64::from(self.months);
        let months = i32::try_from(months).map_err(|_| Failure::TooLong)?;
        Ok(Interval { months, days: self.days, micros: self.micros })
    }
}

fn add_to(part: i32, value: i64) -> Read<i32> {
    i32::try_from(value).ok().and_then(|value| part.checked_add(value)).ok_or(Failure::OutOfRange)
}

/// `1 year 2 mons -3 days 04:05:06.7`, `@ 1 day ago`, `1-2 3 4:05:06`.
fn parse_fields(text: &str, mask: i32, style: IntervalStyle) -> Read<Interval> {
    let fields = fields(text).map_err(|_| Failure::Syntax)?;
    let mut sum = Sum::default();
    let mut unit: Option<Unit> = None;
    let mut seen = 0;
    let mut ago = false;
    // SQL's leading sign is for all fields where no other has one; PostgreSQL's is for its own field.
    let signs = fields.iter().filter(|field| field.kind == Kind::Signed).count();
    let is_all_negative = style == IntervalStyle::SqlStandard && signs == 1 && fields[0].text.starts_with('-');
    for field in fields.iter().rev() {
        let text = field.text.as_str();
        let bits = match field.kind {
            Kind::Word if text == "ago" => {
                ago = true;
                continue;
            }
            Kind::Word => {
                unit = Some(Unit::find(text).ok_or(Failure::Syntax)?);
                continue;
            }
            Kind::Time | Kind::Signed if text.contains(':') => {
                let (sign, clock) = split_sign(text);
                let sign = if is_all_negative { -1 } else { sign };
                let micros = clock_micros(clock, mask);
                // A signed field that is no clock is no number either.
                let micros = if field.kind == Kind::Signed { micros.map_err(|_| Failure::Syntax) } else { micros }?;
                sum.micros = sum.micros.checked_add(sign * micros).ok_or(Failure::OutOfRange)?;
                // A number before a clock counts days.
                unit = Some(Unit::Day);
                CLOCK
            }
            _ => {
                let (whole, fraction, counted) = number(text, unit.unwrap_or(Unit::of_fields(mask)))?;
                match is_all_negative && field.kind != Kind::Signed {
                    true => sum.add(whole.saturating_neg(), -fraction, counted)?,
                    false => sum.add(whole, fraction, counted)?,
                }
                unit = Some(if counted == Unit::Hour { Unit::Day } else { counted });
                if counted == Unit::Second && fraction != 0.0 { SECONDS } else { counted.bit() }
            }
        };
        if seen & bits != 0 {
            return Err(Failure::Syntax);
        }
        seen |= bits;
    }
    if seen == 0 {
        return Err(Failure::Syntax);
    }
    let interval = sum.interval()?;
    if ago { super::negate(interval).map_err(|_| Failure::TooLong) } else { Ok(interval) }
}

fn split_sign(field: &str) -> (i64, &str) {
    match field.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, field.strip_prefix('+').unwrap_or(field)),
    }
}

/// A number with its fraction, or years and months (`1-2`); and what it counts.
fn number(field: &str, unit: Unit) -> Read<(i64, f64, Unit)> {
    let (sign, digits) = split_sign(field);
    let minus = if sign < 0 { "-" } else { "" };
    // Read with its sign: the least number has no positive counterpart.
    let whole = |digits: &str| match format!("{minus}{digits}").parse::<i64>() {
        Ok(value) => Ok(value),
        Err(_) if digits.is_empty() => Ok(0),
        Err(_) if digits.bytes().all(|byte| byte.is_ascii_digit()) => Err(Failure::OutOfRange),
        Err(_) => Err(Failure::Syntax),
    };
    if let Some((years, months)) = digits.split_once('-') {
        if months.is_empty() || years.is_empty() {
            return Err(Failure::Syntax);
        }
        let (years, months) = (whole(years)?, whole(months)?);
        if months.abs() >= 12 {
            return Err(Failure::OutOfRange);
        }
        let total = years.checked_mul(12).and_then(|total| total.checked_add(months)).ok_or(Failure::OutOfRange)?;
        return Ok((total, 0.0, Unit::Month));
    }
    let (digits, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    Ok((whole(digits)?, sign as f64 * fraction_of(fraction)?, unit))
}

fn fraction_of(digits: &str) -> Read<f64> {
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(Failure::Syntax);
    }
    format!("0.{digits}0").parse().map_err(|_| Failure::Syntax)
}

/// `hh:mm[:ss[.fff]]` in microseconds; `mm:ss` when there is a fraction, or when the type has no hours.
fn clock_micros(clock: &str, mask: i32) -> Read<i64> {
    const MINUTE_TO_SECOND: i32 = 1 << 11 | 1 << 12;
    let (whole, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let parts: Vec<i64> = whole
        .split(':')
        .map(|part| match part.bytes().all(|byte| byte.is_ascii_digit()) {
            true if part.is_empty() => Ok(0),
            true => part.parse().map_err(|_| Failure::OutOfRange),
            false => Err(Failure::Syntax),
        })
        .collect::<Read<_>>()?;
    let (hours, minutes, seconds) = match parts[..] {
        [minutes, seconds] if clock.contains('.') || mask == MINUTE_TO_SECOND => (0, minutes, seconds),
        [hours, minutes] => (hours, minutes, 0),
        [hours, minutes, seconds] => (hours, minutes, seconds),
        _ => return Err(Failure::Syntax),
    };
    if minutes > 59 || seconds > 60 {
        return Err(Failure::OutOfRange);
    }
    let fraction = (fraction_of(fraction)? * 1e6).round_ties_even() as i64;
    let rest = (minutes * 60 + seconds) * 1_000_000 + fraction;
    hours.checked_mul(3_600_000_000).and_then(|micros| micros.checked_add(rest)).ok_or(Failure::OutOfRange)
}

/// `P1Y2M3DT4H5M6S`, and the alternative format `P0001-02-03T04:05:06`.
fn parse_iso(text: &str) -> Read<Interval> {
    let body = text.strip_prefix('P').filter(|body| !body.is_empty()).ok_or(Failure::Syntax)?;
    let (date, time) = match body.split_once('T') {
        Some((date, time)) => (date, Some(time)),
        None => (body, None),
    };
    const DATE: &[(char, Unit)] = &[('Y', Unit::Year), ('M', Unit::Month), ('W', Unit::Week), ('D', Unit::Day)];
    const TIME: &[(char, Unit)] = &[('H', Unit::Hour), ('M', Unit::Minute), ('S', Unit::Second)];
    let mut sum = Sum::default();
    iso_part(date, DATE, '-', 8, [Unit::Year, Unit::Month, Unit::Day], &mut sum)?;
    iso_part(time.unwrap_or(""), TIME, ':', 6, [Unit::Hour, Unit::Minute, Unit::Second], &mut sum)?;
    sum.interval()
}

/// The date or the time of an ISO 8601 interval: numbers with their letters, numbers between separators, or `width` digits.
fn iso_part(
    text: &str,
    letters: &[(char, Unit)],
    separator: char,
    width: usize,
    units: [Unit; 3],
    sum: &mut Sum,
) -> Read<()> {
    let mut rest = text;
    if rest.is_empty() {
        return Ok(());
    }
    if rest.len() >= width && rest.bytes().take(width).all(|byte| byte.is_ascii_digit()) && !rest.contains(separator) {
        let (digits, fraction) = rest.split_once('.').unwrap_or((rest, ""));
        if digits.len() == width {
            let number = |part: &str| part.parse::<i64>().map_err(|_| Failure::Syntax);
            sum.add(number(&digits[..width - 4])?, 0.0, units[0])?;
            sum.add(number(&digits[width - 4..width - 2])?, 0.0, units[1])?;
            return sum.add(number(&digits[width - 2..])?, fraction_of(fraction)?, units[2]);
        }
    }
    let mut plain = 0;
    while !rest.is_empty() {
        let sign = usize::from(rest.starts_with(['-', '+']));
        let length = sign + rest[sign..].bytes().take_while(|byte| byte.is_ascii_digit() || *byte == b'.').count();
        if length == sign {
            return Err(Failure::Syntax);
        }
        let (value, tail) = rest.split_at(length);
        let (whole, fraction, _) = number(value, units[0])?;
        let mut after = tail.chars();
        let unit = match after.next() {
            Some(letter) if letter != separator => {
                let found = letters.iter().find(|(known, _)| *known == letter).ok_or(Failure::Syntax)?;
                if plain > 0 {
                    return Err(Failure::Syntax);
                }
                found.1
            }
            next => {
                let unit = *units.get(plain).ok_or(Failure::Syntax)?;
                plain += 1;
                // All or none have letters, and a separator has something to separate.
                if (plain == 1 && rest.len() != text.len()) || (next.is_some() && after.as_str().is_empty()) {
                    return Err(Failure::Syntax);
                }
                unit
            }
        };
        sum.add(whole, fraction, unit)?;
        rest = after.as_str();
    }
    Ok(())
}
