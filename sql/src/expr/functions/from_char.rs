//! `to_date` and `to_timestamp`: a text read by a template. The text is gone through field by field (`take_template`); what
//! was found becomes a date and a time in `Found::moment`.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    types::{
        Value,
        convert::{Date, TimestampTz},
        datetime::{self, MICROS_PER_SECOND, MONTHS, WEEKDAYS},
    },
};

use super::{
    date_template::{Field, Piece, is_separator, pieces},
    datetime::zone,
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "to_date(text, text) date", |_, text: &str, template: &str| {
        let (days, _, _) = take_template(text, template, false)?.moment(text)?;
        i32::try_from(days)
            .ok()
            .filter(|days| datetime::date_in_range(*days))
            .map(Date)
            .ok_or_else(|| SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date out of range: \"{text}\"")))
    });
    define!(registry, "to_timestamp(text, text) timestamptz", |call, text: &str, template: &str| {
        let found = take_template(text, template, false)?;
        let (days, micros, offset) = found.moment(text)?;
        let local =
            datetime::timestamp(days, found.precision.map_or(micros, |digits| datetime::round_micros(micros, digits)))?;
        match offset {
            // What the text says about its zone leaves nothing to the session's.
            Some(seconds) => datetime::timestamp(0, local - seconds * MICROS_PER_SECOND),
            None => datetime::from_local(local, zone(call)),
        }
        .map(TimestampTz)
    })
    .stable();
}

/// A text read as SQL/JSON has it: every character of the template counts, and the template decides what it is: date, time, timestamp
/// or timestamptz. Seconds east of Greenwich, where there is a zone; a time with one is a `Time` all the same. 22007.
pub(super) fn read_strictly(text: &str, template: &str) -> Result<(Value, Option<i32>)> {
    let invalid = |message: &str| Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message));
    let found = take_template(text, template, true)?;
    let pieces = pieces(template);
    let has =
        |names: &[&str]| pieces.iter().any(|piece| matches!(piece, Piece::Field(field) if names.contains(&field.name)));
    const TIMED: &[&str] = &[
        "HH24", "HH12", "HH", "MI", "SS", "SSSS", "SSSSS", "MS", "US", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6", "AM",
        "PM", "A.M.", "P.M.",
    ];
    let is_timed = has(TIMED);
    let is_zoned = has(&["TZH", "TZM", "TZ", "OF"]);
    let is_date = |piece: &Piece| match piece {
        Piece::Field(field) => !TIMED.contains(&field.name) && !["TZH", "TZM", "TZ", "OF", "FX"].contains(&field.name),
        _ => false,
    };
    let (days, micros, offset) = found.moment(text)?;
    let zone = offset.and_then(|offset| i32::try_from(offset).ok());
    match (pieces.iter().any(is_date), is_timed) {
        (_, false) if is_zoned => invalid("datetime format is zoned but not timed"),
        (false, false) => invalid("datetime format is not dated and not timed"),
        (false, true) => Ok((Value::Time(micros), zone)),
        (true, false) => match i32::try_from(days).ok().filter(|days| datetime::date_in_range(*days)) {
            Some(days) => Ok((Value::Date(days), None)),
            None => Err(datetime::date_out_of_range()),
        },
        (true, true) => {
            let local = datetime::timestamp(days, micros)?;
            Ok(match zone {
                Some(zone) => (Value::TimestampTz(local - i64::from(zone) * MICROS_PER_SECOND), Some(zone)),
                None => (Value::Timestamp(local), None),
            })
        }
    }
}

/// What a text said in the fields of a template. As in PostgreSQL, 0 is the same as nothing.
#[derive(Default)]
struct Found {
    year: i64,
    /// Digits that the year's field is good for, for `CC`.
    year_width: usize,
    century: i64,
    before_christ: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    week: i64,
    week_of_month: i64,
    /// 1 is Sunday.
    weekday: i64,
    julian: i64,
    hour: i64,
    minute: i64,
    second: i64,
    of_day: i64,
    millis: i64,
    micros: i64,
    /// The digits of the fraction that `FF1` and its kin keep.
    precision: Option<i32>,
    twelve_hours: bool,
    afternoon: i64,
    offset_sign: i64,
    offset_hours: i64,
    offset_minutes: i64,
    calendar: Option<Calendar>,
}

#[derive(Clone, Copy, PartialEq)]
enum Calendar {
    Gregorian,
    IsoWeek,
}

/// The text and how far it has been read.
struct Source<'a> {
    text: &'a str,
    at: usize,
    /// `FX`: every character counts.
    exact: bool,
    /// Blanks passed over beyond those that the template has.
    skipped: i64,
}

fn take_template(text: &str, template: &str, strict: bool) -> Result<Found> {
    let unfit = |message: String| Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message));
    let mut found = Found::default();
    let mut source = Source { text, at: 0, exact: strict, skipped: 0 };
    let pieces = pieces(template);
    for (index, piece) in pieces.iter().enumerate() {
        if source.rest().is_empty() {
            if strict {
                return unfit("input string is too short for datetime format".to_owned());
            }
            break;
        }
        let is_field = matches!(piece, Piece::Field(field) if field.name != "FX");
        if !source.exact && (is_field || index == 0) {
            source.skipped += source.skip_spaces();
        }
        match piece {
            Piece::Separator(c) if strict && !source.rest().starts_with(*c) => {
                return unfit(format!("unmatched format separator \"{c}\""));
            }
            Piece::Text(c) if strict && !source.rest().starts_with(*c) => {
                return unfit(format!("unmatched format character \"{c}\""));
            }
            Piece::Separator(_) if !source.exact => {
                source.skipped -= 1;
                if source.rest().starts_with(is_separator) {
                    source.skip_one();
                    source.skipped += 1;
                }
            }
            // A character that was passed over as a blank already.
            Piece::Text(_) if !source.exact && source.skipped > 0 => source.skipped -= 1,
            Piece::Separator(_) | Piece::Text(_) => source.skip_one(),
            Piece::Field(field) if field.name == "FX" => source.exact = true,
            Piece::Field(field) => {
                let free = !field.fill || followed_by_separator(field, pieces.get(index + 1));
                found.take_field(field, free, &mut source)?;
                if !source.exact {
                    source.skipped = source.skip_spaces();
                }
            }
        }
    }
    if strict && !source.rest().trim_start_matches(is_space).is_empty() {
        return unfit("trailing characters remain in input string after datetime format".to_owned());
    }
    Ok(found)
}

/// Whether a number may be as long as it is: nothing that could be a digit follows.
fn followed_by_separator(field: &Field, next: Option<&Piece>) -> bool {
    match next {
        _ if field.ordinal.is_some() => true,
        None => true,
        Some(Piece::Field(next)) => !is_numeric(next.name),
        Some(Piece::Text(c) | Piece::Separator(c)) => !c.is_ascii_digit(),
    }
}

fn is_numeric(name: &str) -> bool {
    const WORDS: [&str; 16] =
        ["A.D.", "B.C.", "A.M.", "P.M.", "AD", "BC", "AM", "PM", "MONTH", "MON", "DAY", "DY", "RM", "TZ", "TZH", "OF"];
    !WORDS.contains(&name) && name != "FX"
}

impl<'a> Source<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn skip_one(&mut self) {
        self.at += self.rest().chars().next().map_or(0, char::len_utf8);
    }

    fn skip_spaces(&mut self) -> i64 {
        let rest = self.rest();
        let spaces = rest.len() - rest.trim_start_matches(is_space).len();
        self.at += spaces;
        spaces as i64
    }

    /// A whole number and how many characters it took: as many as there are, or exactly `width`.
    fn number(&mut self, field: &Field, width: usize, free: bool) -> Result<(i64, usize)> {
        self.skip_spaces();
        let rest = self.rest();
        let shown: String = rest.chars().take(width).collect();
        let invalid = || invalid(&shown, field);
        let count = shown.chars().count();
        if !free && count < width {
            let message = format!("source string too short for \"{}\" formatting field", field.written());
            return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
                .detail(format!("Field requires {width} characters, but only {count} remain."))
                .hint(FIXED_WIDTH));
        }
        let readable = if free { rest } else { &shown };
        let sign = usize::from(readable.starts_with(['-', '+']));
        let digits = readable[sign..].bytes().take_while(u8::is_ascii_digit).count();
        if digits == 0 {
            return Err(invalid().detail("Value must be an integer."));
        }
        let used = sign + digits;
        if !free && used < width {
            let detail = format!("Field requires {width} characters, but only {used} could be parsed.");
            return Err(invalid().detail(detail).hint(FIXED_WIDTH));
        }
        self.at += used;
        match readable[..used].parse::<i32>() {
            Ok(value) => Ok((i64::from(value), used)),
            Err(_) => {
                let message = format!("value for \"{}\" in source string is out of range", field.written());
                Err(SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, message)
                    .detail("Value must be in the range -2147483648 to 2147483647."))
            }
        }
    }

    /// The index of the name that comes next; case does not matter.
    fn name(&mut self, field: &Field, names: impl IntoIterator<Item = &'a str>) -> Result<i64> {
        let rest = self.rest();
        for (index, name) in names.into_iter().enumerate() {
            if rest.get(..name.len()).is_some_and(|head| head.eq_ignore_ascii_case(name)) {
                self.at += name.len();
                return Ok(index as i64);
            }
        }
        let word = rest.split(is_space).next().unwrap_or("");
        Err(invalid(word, field).detail("The given value did not match any of the allowed values for this field."))
    }
}

const FIXED_WIDTH: &str = "If your source string is not fixed-width, try using the \"FM\" modifier.";

fn is_space(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\x0b'
}

fn invalid(value: &str, field: &Field) -> SqlError {
    let message = format!("invalid value \"{value}\" for \"{}\"", field.written());
    SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
}

fn set(slot: &mut i64, value: i64, field: &Field) -> Result<()> {
    if *slot != 0 && *slot != value {
        let message = format!("conflicting values for \"{}\" field in formatting string", field.written());
        return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
            .detail("This value contradicts a previous setting for the same field type."));
    }
    *slot = value;
    Ok(())
}

/// A year of less than four digits is the one nearest to 2020.
fn full_year(year: i64, digits: usize) -> i64 {
    match year {
        _ if digits >= 4 => year,
        ..70 => year + 2000,
        70..100 => year + 1900,
        100..520 => year + 2000,
        520..1000 => year + 1000,
        _ => year,
    }
}

/// The Roman numerals of months, longer ones before their beginnings.
const ROMAN: [&str; 12] = ["XII", "XI", "X", "IX", "VIII", "VII", "VI", "V", "IV", "III", "II", "I"];

impl Found {
    fn take_field(&mut self, field: &Field, free: bool, source: &mut Source<'_>) -> Result<()> {
        let name = field.name;
        self.choose_calendar(name)?;
        match name {
            "TZ" | "OF" => {
                let message = format!("formatting field \"{}\" is only supported in to_char", field.written());
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            "TZH" => self.take_zone(field, source, free)?,
            "TZM" => {
                self.offset_sign = if self.offset_sign == 0 { 1 } else { self.offset_sign };
                let (minutes, _) = source.number(field, 2, free)?;
                set(&mut self.offset_minutes, minutes, field)?;
            }
            _ if !is_numeric(name) => self.take_name(field, source)?,
            "Y,YYY" => {
                let (thousands, _) = source.number(field, 1, true)?;
                source.skip_one();
                let (rest, _) = source.number(field, 3, false)?;
                set(&mut self.year, thousands.saturating_mul(1000) + rest, field)?;
                self.year_width = 4;
            }
            "HH24" | "HH12" | "HH" | "IDDD" | "ID" | "FF1" | "FF2" | "FF3" | "FF4" | "FF5" | "FF6" => {
                let width = match name {
                    "IDDD" => 3,
                    "ID" => 1,
                    _ if name.starts_with('F') => usize::from(name.as_bytes()[2] - b'0'),
                    _ => 2,
                };
                let (value, used) = source.number(field, width, free)?;
                self.store(field, value, used)?;
            }
            "MS" | "US" => {
                let (value, used) = source.number(field, if name == "MS" { 3 } else { 6 }, free)?;
                self.store(field, value, used)?;
            }
            _ => {
                let (value, used) = source.number(field, name.len(), free)?;
                self.store(field, value, used)?;
            }
        }
        if field.ordinal.is_some() {
            source.skip_one();
            source.skip_one();
        }
        Ok(())
    }

    fn choose_calendar(&mut self, name: &str) -> Result<()> {
        let calendar = match name {
            "IYYY" | "IYY" | "IY" | "I" | "IDDD" | "ID" | "IW" => Calendar::IsoWeek,
            "Y,YYY" | "YYYY" | "YYY" | "YY" | "Y" | "MONTH" | "MON" | "MM" | "RM" | "DDD" | "DD" | "D" | "WW" | "W" => {
                Calendar::Gregorian
            }
            _ => return Ok(()),
        };
        if *self.calendar.get_or_insert(calendar) != calendar {
            let message = "invalid combination of date conventions";
            return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
                .hint("Do not mix Gregorian and ISO week date conventions in a formatting template."));
        }
        Ok(())
    }

    /// A minus sign may have been passed over as a separator.
    fn take_zone(&mut self, field: &Field, source: &mut Source<'_>, free: bool) -> Result<()> {
        let rest = source.rest();
        self.offset_sign = if rest.starts_with(['+', '-', ' ']) {
            source.skip_one();
            if rest.starts_with('-') { -1 } else { 1 }
        } else {
            let before = source.text[..source.at].ends_with('-');
            if source.skipped > 0 && before { -1 } else { 1 }
        };
        let (hours, _) = source.number(field, 2, free)?;
        set(&mut self.offset_hours, hours, field)
    }

    fn take_name(&mut self, field: &Field, source: &mut Source<'_>) -> Result<()> {
        let name = field.name;
        match name {
            "MONTH" => {
                let month = source.name(field, MONTHS)? + 1;
                set(&mut self.month, month, field)
            }
            "MON" => {
                let month = source.name(field, MONTHS.map(|month| &month[..3]))? + 1;
                set(&mut self.month, month, field)
            }
            "RM" => {
                let month = 12 - source.name(field, ROMAN)?;
                set(&mut self.month, month, field)
            }
            "DAY" => {
                let day = source.name(field, WEEKDAYS)? + 1;
                set(&mut self.weekday, day, field)
            }
            "DY" => {
                let day = source.name(field, WEEKDAYS.map(|day| &day[..3]))? + 1;
                set(&mut self.weekday, day, field)
            }
            "AD" | "BC" | "A.D." | "B.C." => {
                let names = if name.len() == 2 { ["AD", "BC"] } else { ["A.D.", "B.C."] };
                let before = source.name(field, names)?;
                set(&mut self.before_christ, before, field)
            }
            _ => {
                self.twelve_hours = true;
                let names = if name.len() == 2 { ["AM", "PM"] } else { ["A.M.", "P.M."] };
                let afternoon = source.name(field, names)?;
                set(&mut self.afternoon, afternoon, field)
            }
        }
    }

    /// Keeps a number of so many characters.
    fn store(&mut self, field: &Field, value: i64, used: usize) -> Result<()> {
        // `.5` is half a second, however many digits the field may have.
        let fraction = |digits: usize| value.saturating_mul(10i64.pow(digits.saturating_sub(used) as u32));
        let (slot, value) = match field.name {
            "YYYY" | "IYYY" => {
                self.year_width = 4;
                (&mut self.year, value)
            }
            "YYY" | "IYY" | "YY" | "IY" | "Y" | "I" => {
                self.year_width = field.name.len();
                (&mut self.year, full_year(value, used))
            }
            "CC" => (&mut self.century, value),
            "MM" => (&mut self.month, value),
            "DD" => (&mut self.day, value),
            "DDD" | "IDDD" => (&mut self.day_of_year, value),
            "WW" | "IW" => (&mut self.week, value),
            "W" => (&mut self.week_of_month, value),
            "D" => (&mut self.weekday, value),
            // Monday is 1 here.
            "ID" => (&mut self.weekday, if value >= 7 { 1 } else { value + 1 }),
            "J" => (&mut self.julian, value),
            "HH24" => (&mut self.hour, value),
            "HH12" | "HH" => {
                self.twelve_hours = true;
                (&mut self.hour, value)
            }
            "MI" => (&mut self.minute, value),
            "SS" => (&mut self.second, value),
            "SSSS" | "SSSSS" => (&mut self.of_day, value),
            "MS" => (&mut self.millis, fraction(3)),
            "US" | "FF1" | "FF2" | "FF3" | "FF4" | "FF5" | "FF6" => {
                self.precision = field.name.strip_prefix("FF").and_then(|digits| digits.parse().ok());
                (&mut self.micros, fraction(6))
            }
            // The quarter is read and says nothing: which day of it would it be?
            _ => return Ok(()),
        };
        set(slot, value, field)
    }

    /// Days since 2000-01-01, microseconds of the day, and seconds east of Greenwich.
    fn moment(&self, text: &str) -> Result<(i64, i64, Option<i64>)> {
        let out_of_range = || {
            SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date/time field value out of range: \"{text}\""))
        };
        let days = self.days()?.ok_or_else(out_of_range)?;
        // Seconds since midnight stand for what is not said by itself.
        let stated = |value: i64, otherwise: i64| if value != 0 { value } else { otherwise };
        let mut hour = stated(self.hour, self.of_day / 3600);
        let minute = stated(self.minute, self.of_day / 60 % 60);
        let second = stated(self.second, self.of_day % 60);
        if self.twelve_hours {
            if !(1..=12).contains(&hour) {
                let message = format!("hour \"{hour}\" is invalid for the 12-hour clock");
                return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
                    .hint("Use the 24-hour clock, or give an hour between 1 and 12."));
            }
            hour = hour % 12 + 12 * self.afternoon;
        }
        let fraction = self.millis.saturating_mul(1000).saturating_add(self.micros);
        let fits = (0..24).contains(&hour) && (0..60).contains(&minute) && (0..60).contains(&second);
        if !fits || !(0..MICROS_PER_SECOND).contains(&fraction) {
            return Err(out_of_range());
        }
        let micros = (hour * 3600 + minute * 60 + second) * MICROS_PER_SECOND + fraction;
        if self.offset_sign == 0 {
            return Ok((days, micros, None));
        }
        if !(0..=15).contains(&self.offset_hours) || !(0..60).contains(&self.offset_minutes) {
            let message = format!("time zone displacement out of range: \"{text}\"");
            return Err(SqlError::new(SqlState("22009"), message));
        }
        let offset = self.offset_sign * (self.offset_hours * 3600 + self.offset_minutes * 60);
        Ok((days, micros, Some(offset)))
    }

    /// The year as it is counted with: 0 is 1 BC, and what a text without a year has.
    fn astronomical_year(&self) -> i64 {
        let before = self.before_christ == 1;
        let century = if before { -self.century } else { self.century };
        match (self.year, century) {
            (0, 0) => 0,
            // The first year of the century.
            (0, 1..) => (century - 1) * 100 + 1,
            (0, _) => century * 100 + 1,
            // A short year within a century; the 21st ends with 2100.
            (year, century) if century != 0 && self.year_width <= 2 => match (year % 100, century) {
                (0, 1..) => century * 100,
                (0, _) => century * 100 + 1,
                (short, 1..) => (century - 1) * 100 + short,
                (short, _) => (century + 1) * 100 - short + 1,
            },
            (year, _) => {
                let year = if before { -year } else { year };
                if year < 0 { year + 1 } else { year }
            }
        }
    }

    /// `None`: there is no such day.
    fn days(&self) -> Result<Option<i64>> {
        let year = self.astronomical_year();
        let iso = self.calendar == Some(Calendar::IsoWeek);
        if self.julian != 0 {
            return Ok(Some(self.julian - 2_451_545));
        }
        if iso && self.week != 0 {
            // Sunday, which is 1 here, ends the week.
            let day = match self.weekday {
                0 => 0,
                1 => 6,
                day => day - 2,
            };
            return Ok(Some(datetime::iso_week_start(year, self.week) + day));
        }
        let day_of_year = if self.week != 0 { (self.week - 1) * 7 + 1 } else { self.day_of_year };
        let day = if self.week_of_month != 0 { (self.week_of_month - 1) * 7 + 1 } else { self.day };
        let (mut month, mut day) = (if self.month == 0 { 1 } else { self.month }, if day == 0 { 1 } else { day });
        if day_of_year != 0 && (month <= 1 || day <= 1) {
            if year == 0 && self.before_christ == 0 {
                let message = "cannot calculate day of year without year information";
                return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message));
            }
            if iso {
                return Ok(Some(datetime::iso_week_start(year, 1) + day_of_year - 1));
            }
            let length = if datetime::is_leap_year(year) { 366 } else { 365 };
            if !(1..=length).contains(&day_of_year) {
                return Ok(None);
            }
            let (_, found_month, found_day) = datetime::civil_from_days(
                (datetime::days_from_civil(year.rem_euclid(400) + 2000, 1, 1) + day_of_year - 1) as i32,
            );
            month = if month <= 1 { i64::from(found_month) } else { month };
            day = if day <= 1 { i64::from(found_day) } else { day };
        }
        let (Ok(month), Ok(day)) = (u32::try_from(month), u32::try_from(day)) else { return Ok(None) };
        let exists = (1..=12).contains(&month) && (1..=datetime::days_in_month(year, month)).contains(&day);
        Ok(exists.then(|| datetime::days_from_civil(year, month, day)))
    }
}
