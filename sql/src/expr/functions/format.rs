//! `to_char` of timestamps and intervals. The templates are read in `date_template`; what goes the other way is in
//! `from_char`, numbers are in `format_number`.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    types::{
        Interval,
        convert::{Timestamp, TimestampTz},
        datetime::{self, MICROS_PER_DAY, MONTHS, WEEKDAYS},
        timezone,
    },
};

use super::{
    date_template::{Case, Field, Piece, pieces},
    datetime::zone,
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "to_char(timestamp, text) text", |_, at: Timestamp, template: &str| {
        moment(at.0, None).map(|parts| parts.to_char(template)).transpose()
    });
    define!(registry, "to_char(timestamptz, text) text", |call, at: TimestampTz, template: &str| {
        moment(at.0, Some(zone(call))).map(|parts| parts.to_char(template)).transpose()
    })
    .stable();
    define!(registry, "to_char(interval, text) text", |_, span: Interval, template: &str| duration(span)
        .to_char(template));
    super::from_char::register(registry);
    super::format_number::register(registry);
}

/// A timestamp or an interval, taken apart.
struct Parts {
    /// Of a timestamp astronomical: 0 is 1 BC.
    year: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    /// Since 2000-01-01.
    days: i64,
    hour: i64,
    minute: i64,
    second: i64,
    /// Microseconds within the second.
    fraction: i64,
    is_interval: bool,
    /// Offset and abbreviation.
    zone: Option<(i32, String)>,
}

/// Of an instant with its zone, or of a local time. The infinities have no parts.
fn moment(micros: i64, zone: Option<&jiff::tz::TimeZone>) -> Option<Parts> {
    if datetime::is_infinite(micros) {
        return None;
    }
    let local = zone.map_or(micros, |zone| datetime::to_zone(micros, zone));
    let fields = datetime::fields(local);
    Some(Parts {
        year: i64::from(fields.year),
        month: i64::from(fields.month),
        day: i64::from(fields.day),
        day_of_year: datetime::day_of_year(fields.year, fields.month, fields.day),
        days: local.div_euclid(MICROS_PER_DAY),
        hour: fields.hour(),
        minute: fields.minute(),
        second: fields.second(),
        fraction: fields.fraction(),
        is_interval: false,
        zone: zone.map(|zone| (timezone::offset_at(zone, micros), timezone::abbreviation_at(zone, micros))),
    })
}

fn duration(span: Interval) -> Parts {
    let (year, month, day) = (i64::from(span.months / 12), i64::from(span.months % 12), i64::from(span.days));
    // Day numbers of an interval mean little; they are counted as PostgreSQL does for whole and positive ones.
    let first = datetime::days_from_civil(year + (month - 1).div_euclid(12), (month - 1).rem_euclid(12) as u32 + 1, 1);
    Parts {
        year,
        month,
        day,
        day_of_year: i64::from(span.months) * 30 + day,
        days: first + day - 1,
        hour: span.micros / 3_600_000_000,
        minute: span.micros / 60_000_000 % 60,
        second: span.micros / 1_000_000 % 60,
        fraction: span.micros % 1_000_000,
        is_interval: true,
        zone: None,
    }
}

/// The local time in words of a template, for other functions.
pub(super) fn local_to_char(local: i64, template: &str) -> Result<String> {
    moment(local, None).map_or_else(|| Ok(String::new()), |parts| parts.to_char(template))
}

pub(super) fn ordinal_suffix(number: &str, upper: bool) -> String {
    let digits = number.trim().as_bytes();
    let teen = digits.len() > 1 && digits[digits.len() - 2] == b'1';
    let suffix = match digits.last() {
        Some(b'1') if !teen => "st",
        Some(b'2') if !teen => "nd",
        Some(b'3') if !teen => "rd",
        _ => "th",
    };
    if upper { suffix.to_ascii_uppercase() } else { suffix.to_owned() }
}

/// A name in the case in which its field was written.
fn cased(name: &str, case: Case) -> String {
    match case {
        Case::Upper => name.to_uppercase(),
        Case::Title => name.to_owned(),
        Case::Lower => name.to_lowercase(),
    }
}

const ROMAN: [&str; 12] = ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];

/// What a field becomes.
enum Shown {
    /// A number and the places it is filled to.
    Number(i64, usize),
    Text(String),
}

impl Parts {
    fn to_char(&self, template: &str) -> Result<String> {
        let mut out = String::new();
        for piece in pieces(template) {
            match piece {
                Piece::Text(c) | Piece::Separator(c) => out.push(c),
                Piece::Field(field) => self.write(&field, &mut out)?,
            }
        }
        Ok(out)
    }

    fn write(&self, field: &Field, out: &mut String) -> Result<()> {
        let shown = match self.of_calendar(field)? {
            Some(shown) => shown,
            None => self.of_clock(field)?,
        };
        let text = match shown {
            Shown::Text(text) => {
                out.push_str(&text);
                return Ok(());
            }
            Shown::Number(value, width) if field.fill => format!("{value:0width$}"),
            Shown::Number(value, _) => value.to_string(),
        };
        out.push_str(&text);
        if let Some(case) = field.ordinal {
            out.push_str(&ordinal_suffix(&text, case == Case::Upper));
        }
        Ok(())
    }

    /// The year as people count: 1 BC is 1 as well. An interval's is what it is.
    fn shown_year(&self, year: i64) -> i64 {
        if self.is_interval || year > 0 { year } else { 1 - year }
    }

    fn named(&self, text: String) -> Result<Shown> {
        if self.is_interval {
            let message = "invalid format specification for an interval value";
            return Err(SqlError::new(SqlState::INVALID_DATETIME_FORMAT, message)
                .hint("Intervals are not tied to specific calendar dates."));
        }
        Ok(Shown::Text(text))
    }

    /// `None`: not a field of the calendar.
    fn of_calendar(&self, field: &Field) -> Result<Option<Shown>> {
        let padded = |name: &str, width: usize| {
            let text = cased(name, field.case);
            if field.fill { format!("{text:width$}") } else { text }
        };
        let weekday = datetime::weekday(self.days);
        let month = MONTHS[(self.month.rem_euclid(12) as usize + 11) % 12];
        let (iso_year, iso_week) = datetime::iso_week(self.days as i32);
        let iso_year = self.shown_year(i64::from(iso_year));
        let year = self.shown_year(self.year);
        let iso_day = i64::from((weekday + 6) % 7 + 1);
        Ok(Some(match field.name {
            "Y,YYY" => {
                let text = format!("{},{:03}", year / 1000, year % 1000);
                let suffix = field.ordinal.map(|case| ordinal_suffix(&text, case == Case::Upper));
                Shown::Text(text + &suffix.unwrap_or_default())
            }
            "YYYY" => signed(year, 4),
            "YYY" => signed(year % 1000, 3),
            "YY" => signed(year % 100, 2),
            "Y" => signed(year % 10, 1),
            "IYYY" => signed(iso_year, 4),
            "IYY" => signed(iso_year % 1000, 3),
            "IY" => signed(iso_year % 100, 2),
            "I" => signed(iso_year % 10, 1),
            "IDDD" => Shown::Number((i64::from(iso_week) - 1) * 7 + iso_day, 3),
            "IW" => Shown::Number(i64::from(iso_week), 2),
            "ID" | "D" if self.is_interval => self.named(String::new())?,
            "ID" => Shown::Number(iso_day, 1),
            "D" => Shown::Number(i64::from(weekday) + 1, 1),
            "A.D." | "B.C." => self.named(cased(if self.year > 0 { "A.D." } else { "B.C." }, field.case))?,
            "AD" | "BC" => self.named(cased(if self.year > 0 { "AD" } else { "BC" }, field.case))?,
            "MONTH" => self.named(padded(month, 9))?,
            "MON" => self.named(cased(&month[..3], field.case))?,
            "DAY" => self.named(padded(WEEKDAYS[weekday as usize], 9))?,
            "DY" => self.named(cased(&WEEKDAYS[weekday as usize][..3], field.case))?,
            "MM" => signed(self.month, 2),
            // An interval of whole years has no month, but twelve of them.
            "RM" | "Q" if self.month == 0 && (self.year == 0 || field.name == "Q") => Shown::Text(String::new()),
            // Negative months are counted from the end of a year.
            "RM" if (self.year, self.month) == (0, 0) => Shown::Text(String::new()),
            "RM" => {
                // An interval of whole years has the last month, and negative ones count from the end.
                let month = match self.month {
                    0 if self.year < 0 => 1,
                    0 => 12,
                    ..0 => self.month + 13,
                    month => month,
                };
                Shown::Text(padded(ROMAN[month as usize - 1], 4))
            }
            "Q" => Shown::Number((self.month - 1) / 3 + 1, 1),
            "DDD" => Shown::Number(self.day_of_year, 3),
            "DD" => Shown::Number(self.day, 2),
            "WW" => Shown::Number((self.day_of_year - 1) / 7 + 1, 2),
            "W" => Shown::Number((self.day - 1) / 7 + 1, 1),
            "CC" => signed(self.century(), 2),
            "J" => Shown::Number(self.days + 2_451_545, 1),
            _ => return Ok(None),
        }))
    }

    fn century(&self) -> i64 {
        match self.year {
            year if self.is_interval => year / 100,
            year if year > 0 => (year - 1) / 100 + 1,
            year => year / 100 - 1,
        }
    }

    fn of_clock(&self, field: &Field) -> Result<Shown> {
        let afternoon = self.hour % 24 >= 12;
        let offset = self.zone.as_ref().map_or(0, |(offset, _)| *offset);
        Ok(match field.name {
            "A.M." | "P.M." => Shown::Text(cased(if afternoon { "P.M." } else { "A.M." }, field.case)),
            "AM" | "PM" => Shown::Text(cased(if afternoon { "PM" } else { "AM" }, field.case)),
            "HH24" => signed(self.hour, 2),
            "HH12" | "HH" if self.hour % 12 == 0 => Shown::Number(12, 2),
            "HH12" | "HH" => signed(self.hour % 12, 2),
            "MI" => signed(self.minute, 2),
            "SS" => signed(self.second, 2),
            "SSSS" | "SSSSS" => Shown::Number(self.hour * 3600 + self.minute * 60 + self.second, 1),
            "MS" => always_filled(self.fraction / 1000, 3, field),
            "US" => always_filled(self.fraction, 6, field),
            "FF1" | "FF2" | "FF3" | "FF4" | "FF5" | "FF6" => {
                let digits = usize::from(field.name.as_bytes()[2] - b'0');
                always_filled(self.fraction / 10i64.pow(6 - digits as u32), digits, field)
            }
            "TZ" => {
                let name = self.zone.as_ref().map_or("", |(_, name)| name);
                self.named(if field.case == Case::Lower { name.to_lowercase() } else { name.to_owned() })?
            }
            "TZH" => {
                let sign = if offset < 0 { '-' } else { '+' };
                self.named(format!("{sign}{:02}", offset.abs() / 3600))?
            }
            "TZM" => self.named(format!("{:02}", offset.abs() / 60 % 60))?,
            "OF" => {
                let mut text = String::new();
                datetime::write_offset(offset, &mut text);
                self.named(text)?
            }
            // `FX` is for reading.
            _ => Shown::Text(String::new()),
        })
    }
}

/// The minus sign takes a place of its own.
fn signed(value: i64, width: usize) -> Shown {
    Shown::Number(value, width + usize::from(value < 0))
}

/// Parts of a second keep their zeros, also after `FM`.
fn always_filled(value: i64, width: usize, field: &Field) -> Shown {
    let text = format!("{value:0width$}");
    let suffix = field.ordinal.map(|case| ordinal_suffix(&text, case == Case::Upper));
    Shown::Text(text + &suffix.unwrap_or_default())
}
