//! How values look as text, as far as the session decides: time zone, DateStyle, IntervalStyle, bytea_output.

use std::sync::Arc;

use jiff::tz::TimeZone;

use super::{
    CatalogFunctions, DataType, SessionView, UserTypes, format_type, registry, timezone,
    user::{self, Attribute},
};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateStyle {
    #[default]
    Iso,
    Sql,
    German,
    Postgres,
    /// ISO 8601 as XML Schema has it, with a `T`: nobody can set it, it is how moments look in JSON.
    Xsd,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateOrder {
    #[default]
    MonthDayYear,
    DayMonthYear,
    YearMonthDay,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IntervalStyle {
    #[default]
    Postgres,
    PostgresVerbose,
    SqlStandard,
    Iso8601,
}

/// Made once for a statement; cheap to clone.
#[derive(Clone)]
pub struct FormatOptions {
    pub time_zone: TimeZone,
    pub date_style: DateStyle,
    pub date_order: DateOrder,
    pub interval_style: IntervalStyle,
    /// `bytea_output = escape`.
    pub bytea_escape: bool,
    /// `extra_float_digits` below 1 asks for rounded output.
    pub extra_float_digits: i32,
    /// Of the client. Values are read and written in UTF-8 all the same: whoever talks to the client translates.
    pub encoding: super::Encoding,
    /// What `'now'`, `'today'` mean: microseconds since 2000-01-01 UTC.
    pub now_micros: i64,
    /// For names of the `reg*` types.
    pub catalog: Option<Arc<dyn CatalogFunctions>>,
    /// For the labels of enumerations.
    pub types: Option<Arc<dyn UserTypes>>,
    pub session: Option<Arc<SessionView>>,
}

impl Default for FormatOptions {
    fn default() -> FormatOptions {
        FormatOptions {
            time_zone: TimeZone::UTC,
            date_style: DateStyle::default(),
            date_order: DateOrder::default(),
            interval_style: IntervalStyle::default(),
            bytea_escape: false,
            extra_float_digits: 1,
            encoding: super::Encoding::Utf8,
            now_micros: 0,
            catalog: None,
            types: None,
            session: None,
        }
    }
}

/// `SET DateStyle`: the present style with what the new value says of output and order. The error says what is wrong.
pub fn change_date_style(present: &str, value: &str) -> Result<String, String> {
    let (mut style, mut order) = (None, None);
    let conflict = || "Conflicting \"datestyle\" specifications.".to_owned();
    let choose = |slot: &mut Option<&'static str>, word: &'static str| match slot.replace(word) {
        Some(other) if other != word => Err(conflict()),
        _ => Ok(()),
    };
    let mut is_default = false;
    for word in value.split(',').map(str::trim) {
        let upper = word.to_ascii_uppercase();
        match upper.as_str() {
            "" if value.trim().is_empty() => {}
            "" => return Err("List syntax is invalid.".to_owned()),
            "ISO" => choose(&mut style, "ISO")?,
            "SQL" => choose(&mut style, "SQL")?,
            "GERMAN" => choose(&mut style, "German")?,
            _ if upper.starts_with("POSTGRES") => choose(&mut style, "Postgres")?,
            "YMD" => choose(&mut order, "YMD")?,
            "MDY" | "US" => choose(&mut order, "MDY")?,
            _ if upper.starts_with("NONEURO") => choose(&mut order, "MDY")?,
            "DMY" => choose(&mut order, "DMY")?,
            _ if upper.starts_with("EURO") => choose(&mut order, "DMY")?,
            "DEFAULT" => is_default = true,
            _ => return Err(format!("Unrecognized key word: \"{}\".", word.to_ascii_lowercase())),
        }
    }
    if style == Some("German") {
        order = order.or(Some("DMY"));
    }
    let (old_style, old_order) = match is_default {
        true => ("ISO", "MDY"),
        false => present.split_once(", ").unwrap_or(("ISO", "MDY")),
    };
    Ok(format!("{}, {}", style.unwrap_or(old_style), order.unwrap_or(old_order)))
}

impl FormatOptions {
    /// The fields of a composite type.
    pub fn attributes(&self, ty: DataType) -> Option<Vec<Attribute>> {
        if ty.is_composite() { self.types.as_ref()?.attributes(ty) } else { None }
    }

    /// A type's name as PostgreSQL's `format_type` gives it.
    pub fn type_name(&self, ty: DataType, typmod: i32) -> String {
        let by_catalog = || self.types.as_ref()?.type_name(ty);
        match ty.user_kind() {
            None => registry::extension(ty).and_then(|_| by_catalog()).unwrap_or_else(|| format_type(ty, typmod)),
            Some(_) => by_catalog().unwrap_or_else(|| "???".to_owned()),
        }
    }

    /// A text with the names of the types that it refers to, if they are known (see `user`).
    pub fn with_type_names(&self, text: String) -> String {
        match &self.types {
            Some(types) => user::with_names(&text, &**types).into_owned(),
            None => text,
        }
    }

    /// From the session's settings; what is not set or not understood has PostgreSQL's default.
    pub fn from_session(session: &SessionView) -> FormatOptions {
        let mut options = FormatOptions::default();
        if let Some(zone) = timezone::find(&session.time_zone) {
            options.time_zone = zone;
        }
        for word in session.settings.get("datestyle").map_or("", String::as_str).split(',') {
            match word.trim().to_ascii_lowercase().as_str() {
                "iso" => options.date_style = DateStyle::Iso,
                "sql" => options.date_style = DateStyle::Sql,
                "german" => options.date_style = DateStyle::German,
                "postgres" => options.date_style = DateStyle::Postgres,
                "dmy" => options.date_order = DateOrder::DayMonthYear,
                "mdy" => options.date_order = DateOrder::MonthDayYear,
                "ymd" => options.date_order = DateOrder::YearMonthDay,
                _ => {}
            }
        }
        options.interval_style = match session.settings.get("intervalstyle").map_or("", String::as_str) {
            "postgres_verbose" => IntervalStyle::PostgresVerbose,
            "sql_standard" => IntervalStyle::SqlStandard,
            "iso_8601" => IntervalStyle::Iso8601,
            _ => IntervalStyle::Postgres,
        };
        options.encoding =
            session.settings.get("client_encoding").and_then(|name| super::Encoding::named(name)).unwrap_or_default();
        options.bytea_escape = session.settings.get("bytea_output").is_some_and(|value| value == "escape");
        if let Some(digits) = session.settings.get("extra_float_digits").and_then(|value| value.parse().ok()) {
            options.extra_float_digits = digits;
        }
        options
    }
}
