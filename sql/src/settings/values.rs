//! The values of settings by name, and beside them, typed, the few that every statement looks at.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    sync::OnceLock,
    time::Duration,
};

use super::{Characteristics, definition};
use crate::{parse::Level, types::Encoding};

/// Values that differ from the defaults, by lower-case name. Any change of them drops what was derived.
#[derive(Clone, Debug, Default)]
pub(super) struct Values {
    by_name: BTreeMap<String, String>,
    frequent: OnceLock<Frequent>,
}

/// The settings on the way of every statement. A timeout of 0 is `None`.
#[derive(Clone, Debug)]
pub struct Frequent {
    pub statement_timeout: Option<Duration>,
    pub lock_timeout: Option<Duration>,
    pub idle_session_timeout: Option<Duration>,
    pub idle_in_transaction_session_timeout: Option<Duration>,
    pub work_mem_bytes: usize,
    pub temp_file_limit_bytes: Option<u64>,
    pub client_encoding: Encoding,
    pub application_name: String,
    /// `default_transaction_isolation` and its kin.
    pub default_characteristics: Characteristics,
    /// `locus.retry_transactions`.
    pub retries_transactions: bool,
    /// `locus.load_control`.
    pub controls_load: bool,
}

impl Values {
    /// The value of a setting known to exist.
    pub(super) fn value(&self, name: &'static str) -> &str {
        let plain = !name.bytes().any(|byte| byte.is_ascii_uppercase());
        let raw = if plain { self.get(name) } else { self.get(&name.to_ascii_lowercase()) };
        raw.map(String::as_str).or_else(|| definition(name).map(|definition| definition.default)).unwrap_or("")
    }

    pub(super) fn timeout(&self, name: &'static str) -> Option<Duration> {
        self.value(name).parse().ok().filter(|millis| *millis > 0).map(Duration::from_millis)
    }

    pub(super) fn frequent(&self) -> &Frequent {
        let bytes = |name| self.value(name).parse::<u64>().ok().map(|kilobytes| kilobytes * 1024);
        let is_on = |name| self.value(name) == "on";
        self.frequent.get_or_init(|| Frequent {
            statement_timeout: self.timeout("statement_timeout"),
            lock_timeout: self.timeout("lock_timeout"),
            idle_session_timeout: self.timeout("idle_session_timeout"),
            idle_in_transaction_session_timeout: self.timeout("idle_in_transaction_session_timeout"),
            work_mem_bytes: bytes("work_mem").unwrap_or(0) as usize,
            temp_file_limit_bytes: bytes("temp_file_limit"),
            client_encoding: Encoding::named(self.value("client_encoding")).unwrap_or_default(),
            application_name: self.value("application_name").to_owned(),
            default_characteristics: Characteristics {
                level: Level::parse(self.value("default_transaction_isolation")).unwrap_or(Level::Serializable),
                read_only: is_on("default_transaction_read_only"),
                deferrable: is_on("default_transaction_deferrable"),
            },
            retries_transactions: is_on("locus.retry_transactions"),
            controls_load: is_on("locus.load_control"),
        })
    }
}

impl Deref for Values {
    type Target = BTreeMap<String, String>;

    fn deref(&self) -> &BTreeMap<String, String> {
        &self.by_name
    }
}

impl DerefMut for Values {
    fn deref_mut(&mut self) -> &mut BTreeMap<String, String> {
        self.frequent.take();
        &mut self.by_name
    }
}
