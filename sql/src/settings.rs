//! Settings (`SET`, `SHOW`): what exists, what is valid, and the values of one session with PostgreSQL's transactional
//! behaviour (a `SET` is undone with its transaction, a `SET LOCAL` ends with it).

mod changes;
mod definitions;
mod identity;
mod values;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::trace::Traceparent;
use identity::Identities;
use values::Values;

use crate::{
    error::{Result, SqlError, SqlState},
    names::split_identifiers,
    parse::{Level, ONE_TIME_CODE},
    types::{format, timezone},
};

pub(crate) use changes::{PendingSetting, SettingChanges};
pub use definitions::{DEFINITIONS, Definition, Kind, SERVER_VERSION, SERVER_VERSION_NUM};
pub use identity::{Identity, Shown};
pub use values::Frequent;

/// Fails with 54000 if settings of these sizes, in bytes, are more than a session may have.
pub(crate) fn check_size(sizes: impl Iterator<Item = usize>) -> Result<()> {
    const BYTES_MAX: usize = 16 << 20;
    const ENTRY_BYTES: usize = 4 << 10;
    if sizes.map(|size| size + ENTRY_BYTES).sum::<usize>() > BYTES_MAX {
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the settings of this session are too large"));
    }
    Ok(())
}

/// What only superusers may set.
const PROTECTED: &[&str] = &[
    "deadlock_timeout",
    "log_duration",
    "log_lock_waits",
    "log_min_duration_statement",
    "log_min_error_statement",
    "log_min_messages",
    "log_statement",
    "session_replication_role",
    "temp_file_limit",
];

/// What SHOW tells by name, and no list has.
const UNLISTED: &[&str] = &["default_with_oids", "is_superuser", "role", "seed", "session_authorization"];

/// What the protocol reports to the client whenever it changes.
const REPORTED: &[&str] = &[
    "application_name",
    "client_encoding",
    "DateStyle",
    "default_transaction_read_only",
    "in_hot_standby",
    "integer_datetimes",
    "IntervalStyle",
    "is_superuser",
    "server_encoding",
    "server_version",
    "session_authorization",
    "standard_conforming_strings",
    "TimeZone",
];

/// Finds a setting by name; case does not matter.
pub fn definition(name: &str) -> Option<&'static Definition> {
    let order = |known: &Definition| {
        let known = known.name.bytes().map(|byte| byte.to_ascii_lowercase());
        known.cmp(name.bytes().map(|byte| byte.to_ascii_lowercase()))
    };
    DEFINITIONS.binary_search_by(order).ok().map(|found| &DEFINITIONS[found])
}

type Overrides = Arc<Values>;

/// The values of one session.
#[derive(Clone, Debug)]
pub struct Settings {
    /// What holds when nothing was set: start-up values of this connection over the built-in ones.
    startup: Overrides,
    /// What survives the transaction.
    session: Overrides,
    /// What holds now: `session` and what was `SET LOCAL`.
    current: Overrides,
    identities: Identities,
    /// What `transaction_isolation` and its kin show.
    characteristics: Characteristics,
    /// What the client was told, and the generation that it was right for. Shared: every statement has a copy of the settings.
    reported: Arc<BTreeMap<&'static str, String>>,
    reported_at: Option<u64>,
    /// Grows with every change: whoever derives something from settings compares it.
    generation: u64,
}

/// All that decides what the settings show. Unlike their generation it can come back.
pub(crate) struct Basis {
    startup: Overrides,
    current: Overrides,
    identity: Identity,
    characteristics: Characteristics,
}

/// What a transaction is like. It belongs to the transaction; the settings show it under the names that PostgreSQL gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Characteristics {
    pub level: Level,
    pub read_only: bool,
    pub deferrable: bool,
}

impl Default for Characteristics {
    fn default() -> Characteristics {
        Characteristics { level: Level::Serializable, read_only: false, deferrable: false }
    }
}

impl Characteristics {
    fn show(self, name: &str) -> Option<&'static str> {
        let switch = |on: bool| Some(if on { "on" } else { "off" });
        match name {
            "transaction_isolation" => Some(self.level.name()),
            "transaction_read_only" => switch(self.read_only),
            "transaction_deferrable" => switch(self.deferrable),
            _ => None,
        }
    }
}

/// A point to return to.
#[derive(Clone, Debug)]
pub struct SettingsMark {
    session: Overrides,
    current: Overrides,
    identities: Identities,
}

impl Settings {
    pub fn new(user: &str) -> Settings {
        let mut startup = Overrides::default();
        Arc::make_mut(&mut startup).insert("session_authorization".to_owned(), user.to_owned());
        Settings {
            session: Arc::clone(&startup),
            current: Arc::clone(&startup),
            startup,
            identities: Identities::default(),
            characteristics: Characteristics::default(),
            reported: Arc::default(),
            reported_at: None,
            generation: 0,
        }
    }

    /// A value given at start-up: it is also what `RESET` returns to.
    pub fn set_startup(&mut self, name: &str, value: &str) -> Result<()> {
        let (key, value) = validated(name, value, self.get("DateStyle"))?;
        self.begin_with(key, value);
        Ok(())
    }

    /// As [`Settings::set_startup`], unchecked: for what the server tells about itself. `key` is in lower case.
    pub fn begin_with(&mut self, key: String, value: String) {
        Arc::make_mut(&mut self.startup).insert(key, value);
        self.session = Arc::clone(&self.startup);
        self.current = Arc::clone(&self.startup);
        self.generation += 1;
    }

    /// `SET [LOCAL]`; `None` resets.
    pub fn set(&mut self, name: &str, value: Option<&str>, local: bool) -> Result<()> {
        check_rights(name, self.is_on("is_superuser"))?;
        let (key, value) = match value {
            Some(value) => validated(name, value, self.get("DateStyle")).map(|(key, value)| (key, Some(value)))?,
            None => {
                let key = known_key(name)?;
                let value = self.startup.get(&key).cloned();
                (key, value)
            }
        };
        let others =
            self.current.iter().filter(|(other, _)| **other != key).map(|(name, value)| name.len() + value.len());
        check_size(others.chain(value.as_ref().map(|value| key.len() + value.len())))?;
        // A setting of one's own stays known once it has been set: it is empty where its value has ended.
        if definition(name).is_none() && !self.startup.contains_key(&key) {
            check_size(self.startup.keys().chain([&key]).map(String::len))?;
            Arc::make_mut(&mut self.startup).insert(key.clone(), String::new());
        }
        let apply = |map: &mut Overrides| match &value {
            Some(value) => {
                Arc::make_mut(map).insert(key.clone(), value.clone());
            }
            None => {
                Arc::make_mut(map).remove(&key);
            }
        };
        apply(&mut self.current);
        if !local {
            apply(&mut self.session);
        }
        self.generation += 1;
        Ok(())
    }

    /// From now on this is what the settings of the current transaction show.
    pub fn mirror(&mut self, characteristics: Characteristics) {
        if self.characteristics != characteristics {
            self.characteristics = characteristics;
            self.generation += 1;
        }
    }

    /// The value as `SHOW` prints it; `None` for a setting that does not exist.
    pub fn show(&self, name: &str) -> Option<String> {
        let key = name.to_ascii_lowercase();
        if let Some(value) = self.characteristics.show(&key) {
            return Some(value.to_owned());
        }
        let raw = self.current.get(&key).map(String::as_str);
        match definition(name) {
            Some(definition) => Some(display(definition.kind, raw.unwrap_or(definition.default))),
            None => raw.or(self.at_start(&key)).map(str::to_owned),
        }
    }

    /// What a setting has been set to without LOCAL.
    pub fn lasting(&self, name: &str) -> Option<String> {
        self.session.get(&name.to_ascii_lowercase()).cloned()
    }

    /// What RESET returns to, unless that is the default.
    pub fn at_start(&self, name: &str) -> Option<&str> {
        self.startup.get(&name.to_ascii_lowercase()).map(String::as_str)
    }

    /// Whether the session has given it another value than that.
    pub fn is_set(&self, name: &str) -> bool {
        self.current.get(&name.to_ascii_lowercase()).is_some_and(|value| Some(&**value) != self.at_start(name))
    }

    /// The value of a setting known to exist.
    pub fn get(&self, name: &'static str) -> &str {
        self.current.value(name)
    }

    pub fn frequent(&self) -> &Frequent {
        self.current.frequent()
    }

    /// A setting in milliseconds; `None` for 0.
    pub fn timeout(&self, name: &'static str) -> Option<Duration> {
        self.current.timeout(name)
    }

    pub fn is_on(&self, name: &'static str) -> bool {
        self.get(name) == "on"
    }

    /// A number (milliseconds, kilobytes).
    pub fn number(&self, name: &'static str) -> i64 {
        self.get(name).parse().unwrap_or(0)
    }

    /// The schemas of `search_path`, `"$user"` replaced.
    pub fn search_path(&self, user: &str) -> Vec<String> {
        split_identifiers(self.get("search_path"))
            .into_iter()
            .map(|name| if name == "$user" { user.to_owned() } else { name })
            .collect()
    }

    /// Those that `SHOW ALL` and `pg_settings` list. Custom ones are not among them: applications keep secrets there.
    pub fn listed(&self) -> impl Iterator<Item = (String, String, &'static str)> {
        self.all().into_iter().filter(|(name, ..)| definition(name).is_some() && !UNLISTED.contains(&name.as_str()))
    }

    /// All known settings and custom ones: name, value, description.
    pub fn all(&self) -> Vec<(String, String, &'static str)> {
        let mut all: Vec<_> = DEFINITIONS
            .iter()
            .map(|known| (known.name.to_owned(), self.show(known.name).unwrap_or_default(), known.description))
            .collect();
        let ended = self.startup.iter().filter(|(name, _)| !self.current.contains_key(*name));
        let custom = self.current.iter().chain(ended).filter(|(name, _)| definition(name).is_none());
        all.extend(custom.map(|(name, value)| (name.clone(), value.clone(), "")));
        all
    }

    pub fn mark(&self) -> SettingsMark {
        let (session, current) = (Arc::clone(&self.session), Arc::clone(&self.current));
        SettingsMark { session, current, identities: self.identities }
    }

    pub fn return_to(&mut self, mark: SettingsMark) {
        let is_there = Arc::ptr_eq(&self.session, &mark.session)
            && Arc::ptr_eq(&self.current, &mark.current)
            && self.identities == mark.identities;
        if is_there {
            return;
        }
        self.session = mark.session;
        self.current = mark.current;
        self.identities = mark.identities;
        self.generation += 1;
    }

    /// The transaction has committed: what was `LOCAL` ends.
    pub fn end_local(&mut self) {
        if !Arc::ptr_eq(&self.current, &self.session) {
            self.current = Arc::clone(&self.session);
            self.identities.current = self.identities.session;
            self.generation += 1;
        }
    }

    pub(crate) fn basis(&self) -> Basis {
        let (startup, current) = (Arc::clone(&self.startup), Arc::clone(&self.current));
        Basis { startup, current, identity: self.identity(), characteristics: self.characteristics }
    }

    /// Returns true if all settings show what they did when `basis` was taken.
    pub(crate) fn has_basis(&self, basis: &Basis) -> bool {
        let is_same = |now: &Overrides, then: &Overrides| Arc::ptr_eq(now, then) || now.iter().eq(then.iter());
        (self.identity(), self.characteristics) == (basis.identity, basis.characteristics)
            && is_same(&self.current, &basis.current)
            && is_same(&self.startup, &basis.startup)
    }

    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Reported settings whose values differ from what was reported last.
    pub fn take_changes(&mut self) -> Vec<(String, String)> {
        let mut changes = Vec::new();
        if self.reported_at.replace(self.generation) == Some(self.generation) {
            return changes;
        }
        for name in REPORTED {
            let value = self.show(name).unwrap_or_default();
            if self.reported.get(name) != Some(&value) {
                changes.push(((*name).to_owned(), value.clone()));
                Arc::make_mut(&mut self.reported).insert(name, value);
            }
        }
        changes
    }
}

/// Refuses a setting that only superusers may set (42501).
pub fn check_rights(name: &str, is_superuser: bool) -> Result<()> {
    match PROTECTED.iter().find(|protected| protected.eq_ignore_ascii_case(name)) {
        Some(name) if !is_superuser => {
            Err(SqlError::new(SqlState("42501"), format!("permission denied to set parameter \"{name}\"")))
        }
        _ => Ok(()),
    }
}

/// Returns what SHOW would print after a setting was given this value, or the error of SET.
pub fn shown_as(name: &str, value: &str, date_style: &str) -> Result<String> {
    let (_, value) = validated(name, value, date_style)?;
    Ok(definition(name).map_or(value.clone(), |known| display(known.kind, &value)))
}

fn known_key(name: &str) -> Result<String> {
    if name.eq_ignore_ascii_case(ONE_TIME_CODE) {
        let message = format!("parameter \"{ONE_TIME_CODE}\" cannot be set after connection start");
        return Err(SqlError::new(SqlState("55P02"), message));
    }
    if definition(name).is_none() && !name.contains('.') {
        return Err(unknown(name));
    }
    Ok(name.to_ascii_lowercase())
}

/// The error for a setting that does not exist.
pub fn unknown(name: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized configuration parameter \"{name}\""))
}

/// The error for a value that a switch does not take.
pub fn not_boolean(name: &str) -> SqlError {
    let message = format!("parameter \"{name}\" requires a Boolean value");
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// The error for a value that a known setting does not take.
pub fn invalid(name: &str, value: &str) -> SqlError {
    let error = SqlError::new(SqlState::INVALID_PARAMETER_VALUE, invalid_message(name, value));
    match definition(name).map(|definition| definition.kind) {
        Some(Kind::Enum(choices)) => error.hint(format!("Available values: {}.", choices.join(", "))),
        _ => error,
    }
}

/// Reads the number that is given to a setting. Fails with 22023 if it is none, or not within the bounds.
pub(crate) fn real(name: &str, value: &str, low: f64, high: f64) -> Result<f64> {
    let number: f64 = value.trim().parse().map_err(|_| invalid(name, value))?;
    if (low..=high).contains(&number) { Ok(number) } else { Err(outside(name, number, low, high, "")) }
}

/// Checks a value and brings it into the form that is stored. A new DateStyle may leave half of the present one as it is.
fn validated(name: &str, value: &str, date_style: &str) -> Result<(String, String)> {
    let key = known_key(name)?;
    let Some(definition) = definition(name) else {
        return Ok((key, value.to_owned()));
    };
    let name = definition.name;
    let invalid = || invalid(name, value);
    let value = match definition.kind {
        Kind::ReadOnly => {
            let message = format!("parameter \"{name}\" cannot be changed");
            return Err(SqlError::new(SqlState("55P02"), message));
        }
        Kind::Text => value.to_owned(),
        Kind::Bool => match parse_bool(value) {
            Some(true) => "on".to_owned(),
            Some(false) => "off".to_owned(),
            None => return Err(not_boolean(name)),
        },
        Kind::Int(low, high) => bounded(name, value.trim().parse().map_err(|_| invalid())?, low, high, "")?,
        Kind::Real(low, high) => real(name, value, low, high)?.to_string(),
        Kind::Millis(low, high) => {
            let units = "Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\".";
            bounded(name, with_unit(value, MILLIS).ok_or_else(|| invalid().hint(units))?, low, high, " ms")?
        }
        Kind::KiloBytes(low, high) => {
            let units = "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\".";
            bounded(name, with_unit(value, KILOBYTES).ok_or_else(|| invalid().hint(units))?, low, high, " kB")?
        }
        Kind::Enum(choices) => {
            // A list that has `on` or `off` takes their other spellings, too.
            let switch = parse_bool(value).map(|on| if on { "on" } else { "off" });
            let found = choices.iter().find(|choice| Some(**choice) == switch || choice.eq_ignore_ascii_case(value));
            (*found.ok_or_else(invalid)?).to_owned()
        }
        Kind::Locale => match value.split('.').next() {
            Some("" | "C" | "POSIX" | "en_US") => value.to_owned(),
            _ => return Err(invalid().hint("Locus writes numbers, money and dates as C and en_US do.")),
        },
        Kind::Encoding => crate::types::Encoding::named(value).ok_or_else(invalid)?.name().to_owned(),
        Kind::Traceparent if value.is_empty() || Traceparent::parse(value).is_some() => value.to_owned(),
        Kind::Traceparent => return Err(invalid().hint("Give 00-TRACE-SPAN-FLAGS, as in W3C Trace Context.")),
        Kind::TimeZone => time_zone(value).ok_or_else(invalid)?,
        Kind::DateStyle => format::change_date_style(date_style, value).map_err(|detail| invalid().detail(detail))?,
    };
    Ok((key, value))
}

fn invalid_message(name: &str, value: &str) -> String {
    format!("invalid value for parameter \"{name}\": \"{value}\"")
}

fn bounded(name: &str, number: i64, low: i64, high: i64, unit: &str) -> Result<String> {
    if (low..=high).contains(&number) { Ok(number.to_string()) } else { Err(outside(name, number, low, high, unit)) }
}

fn outside<T: std::fmt::Display>(name: &str, number: T, low: T, high: T, unit: &str) -> SqlError {
    let message = format!("{number}{unit} is outside the valid range for parameter \"{name}\" ({low} .. {high})");
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// Units in multiples of the base unit, greatest first; below one as fractions.
const MILLIS: &[(&str, f64)] =
    &[("d", 86_400_000.0), ("h", 3_600_000.0), ("min", 60_000.0), ("s", 1000.0), ("ms", 1.0), ("us", 0.001)];
const KILOBYTES: &[(&str, f64)] =
    &[("TB", 1_073_741_824.0), ("GB", 1_048_576.0), ("MB", 1024.0), ("kB", 1.0), ("B", 1.0 / 1024.0)];

fn with_unit(text: &str, units: &[(&str, f64)]) -> Option<i64> {
    let text = text.trim();
    let digits = text.find(|c: char| !(c.is_ascii_digit() || matches!(c, '-' | '+' | '.'))).unwrap_or(text.len());
    let number: f64 = text[..digits].parse().ok()?;
    let factor = match text[digits..].trim() {
        "" => 1.0,
        unit => units.iter().find(|(name, _)| *name == unit)?.1,
    };
    let value = (number * factor).round();
    // Beyond this a float no longer counts every integer; the bounds of all settings are far below.
    (value.abs() < 9e15).then_some(value as i64)
}

fn display(kind: Kind, raw: &str) -> String {
    let units = match kind {
        Kind::Millis(..) => MILLIS,
        Kind::KiloBytes(..) => KILOBYTES,
        _ => return raw.to_owned(),
    };
    let Ok(number) = raw.parse::<i64>() else { return raw.to_owned() };
    if number <= 0 {
        return raw.to_owned();
    }
    let fits = |factor: f64| factor >= 1.0 && number % factor as i64 == 0;
    match units.iter().find(|(_, factor)| fits(*factor)) {
        Some((unit, factor)) => format!("{}{unit}", number / *factor as i64),
        None => raw.to_owned(),
    }
}

/// `on`, `off` and their kin; unambiguous beginnings count.
pub fn parse_bool(text: &str) -> Option<bool> {
    let text = text.trim().to_ascii_lowercase();
    if text.is_empty() {
        return None;
    }
    match text.as_str() {
        "on" | "1" => Some(true),
        "off" | "of" | "0" => Some(false),
        word if "true".starts_with(word) || "yes".starts_with(word) => Some(true),
        word if "false".starts_with(word) || "no".starts_with(word) => Some(false),
        _ => None,
    }
}

fn time_zone(value: &str) -> Option<String> {
    let value = value.trim();
    if value.eq_ignore_ascii_case("default") || value.eq_ignore_ascii_case("local") {
        return Some("UTC".to_owned());
    }
    if value.eq_ignore_ascii_case("utc") || value.eq_ignore_ascii_case("gmt") || value.eq_ignore_ascii_case("z") {
        return Some(value.to_ascii_uppercase().replace('Z', "UTC"));
    }
    let zone = timezone::find(value)?;
    if value.parse::<f64>().is_ok() {
        return zone.to_fixed_offset().ok().map(|offset| timezone::posix_name(offset.seconds()));
    }
    Some(zone.iana_name().unwrap_or(value).to_owned())
}

#[cfg(test)]
#[path = "settings_test.rs"]
mod tests;
