//! What `.datetime()` in a path makes of a string.

use std::cmp::Ordering;

use jiff::tz::TimeZone;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::functions::from_char::read_strictly,
    types::{FormatOptions, Value, datetime, datetime::MICROS_PER_SECOND, format::DateStyle, to_text},
};

#[derive(Clone, Debug)]
pub(super) struct Moment {
    /// A date, time, timestamp or timestamptz.
    value: Value,
    /// Seconds east of Greenwich, as the string had it.
    zone: Option<i32>,
}

/// Tried one after the other where a path has no template.
const TEMPLATES: &[&str] = &[
    "yyyy-mm-dd",
    "HH24:MI:SS.USTZH:TZM",
    "HH24:MI:SS.USTZH",
    "HH24:MI:SS.US",
    "HH24:MI:SSTZH:TZM",
    "HH24:MI:SSTZH",
    "HH24:MI:SS",
    "yyyy-mm-dd HH24:MI:SS.USTZH:TZM",
    "yyyy-mm-dd HH24:MI:SS.USTZH",
    "yyyy-mm-dd HH24:MI:SS.US",
    "yyyy-mm-dd HH24:MI:SSTZH:TZM",
    "yyyy-mm-dd HH24:MI:SSTZH",
    "yyyy-mm-dd HH24:MI:SS",
    "yyyy-mm-dd\"T\"HH24:MI:SS.USTZH:TZM",
    "yyyy-mm-dd\"T\"HH24:MI:SS.USTZH",
    "yyyy-mm-dd\"T\"HH24:MI:SS.US",
    "yyyy-mm-dd\"T\"HH24:MI:SSTZH:TZM",
    "yyyy-mm-dd\"T\"HH24:MI:SSTZH",
    "yyyy-mm-dd\"T\"HH24:MI:SS",
];

impl Moment {
    pub fn read(text: &str, template: Option<&str>) -> Result<Moment> {
        let read = |template: &str| read_strictly(text, template).map(|(value, zone)| Moment { value, zone });
        if let Some(template) = template {
            return read(template);
        }
        TEMPLATES.iter().find_map(|template| read(template).ok()).ok_or_else(|| {
            SqlError::new(SqlState("22031"), format!("datetime format is not recognized: \"{text}\""))
                .hint("Use a datetime template argument to specify the input data format.")
        })
    }

    pub fn type_name(&self) -> &'static str {
        match (&self.value, self.zone) {
            (Value::Date(_), _) => "date",
            (Value::Time(_), None) => "time without time zone",
            (Value::Time(_), Some(_)) => "time with time zone",
            (Value::TimestampTz(_), _) => "timestamp with time zone",
            _ => "timestamp without time zone",
        }
    }

    /// As it stands in the result.
    pub fn to_text(&self) -> String {
        let options = FormatOptions { date_style: DateStyle::Xsd, ..FormatOptions::default() };
        let zone = self.zone.unwrap_or(0);
        let shown = match &self.value {
            Value::TimestampTz(micros) => Value::Timestamp(micros.saturating_add(i64::from(zone) * MICROS_PER_SECOND)),
            other => other.clone(),
        };
        let mut text = to_text(&shown, crate::types::DataType::UNKNOWN, &options);
        if self.zone.is_some() {
            datetime::write_offset(zone, &mut text);
            text.push_str(if zone % 3600 == 0 { ":00" } else { "" });
        }
        text
    }

    /// `None` where one is a time and the other has a date. Without the zone of the session (functions whose name does not end with
    /// `_tz`) what has a zone does not compare with what has none: 0A000.
    pub fn compare(&self, other: &Moment, session: Option<&TimeZone>) -> Result<Option<Ordering>> {
        let short = |moment: &Moment| match (&moment.value, moment.zone) {
            (Value::Date(_), _) => "date",
            (Value::Time(_), None) => "time",
            (Value::Time(_), _) => "timetz",
            (Value::TimestampTz(_), _) => "timestamptz",
            _ => "timestamp",
        };
        if matches!(self.value, Value::Time(_)) != matches!(other.value, Value::Time(_)) {
            return Ok(None);
        }
        let utc = TimeZone::UTC;
        let zone = match (self.zone, other.zone, session) {
            (None, None, _) => return Ok(Some(self.value.cmp(&other.value))),
            (Some(_), Some(_), _) => &utc,
            (_, _, Some(zone)) => zone,
            (from, ..) => {
                let (from, to) = if from.is_none() { (self, other) } else { (other, self) };
                let message =
                    format!("cannot convert value from {} to {} without time zone usage", short(from), short(to));
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
                    .hint("Use *_tz() function for time zone support."));
            }
        };
        Ok(Some(self.instant(zone)?.cmp(&other.instant(zone)?)))
    }

    /// Microseconds in UTC; of times that are the same the one further east comes first.
    fn instant(&self, zone: &TimeZone) -> Result<(i64, i32)> {
        let local = |micros: i64| datetime::from_local(micros, zone);
        Ok(match self.value {
            Value::Date(days) => (local(datetime::date_to_timestamp_saturating(days))?, 0),
            Value::Timestamp(micros) => (local(micros)?, 0),
            Value::TimestampTz(micros) => (micros, 0),
            Value::Time(micros) => {
                let offset = self.zone.unwrap_or_else(|| crate::types::timezone::offset_at(zone, 0));
                (micros - i64::from(offset) * MICROS_PER_SECOND, -offset)
            }
            _ => (0, 0),
        })
    }
}
