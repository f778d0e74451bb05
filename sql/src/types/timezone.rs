//! Time zones by PostgreSQL's names. What a name means depends on where it stands:
//!
//! | | setting `TimeZone` | `AT TIME ZONE` | literal, `make_timestamptz` |
//! |---|---|---|---|
//! | `5.5` | hours east of Greenwich | | |
//! | `+05:30` | POSIX: west | POSIX: west | ISO 8601: east |
//! | `CET` | the zone with its summer time | an abbreviation: +1 | an abbreviation: +1 |
//! | `Europe/Rome`, `UTC+3` (west) | IANA, POSIX | IANA, POSIX | IANA, POSIX |

use std::{collections::BTreeMap, sync::LazyLock};

use jiff::tz::{Offset, TimeZone};

/// Finds a zone for the `TimeZone` setting.
pub fn find(name: &str) -> Option<TimeZone> {
    let name = name.trim();
    if let Ok(hours) = name.parse::<f64>() {
        // A cast of what is no number or too large would invent an offset.
        return (hours.abs() < 168.0).then_some((hours * 3600.0) as i32).and_then(fixed);
    }
    full_name(name)
}

/// Finds a zone for `AT TIME ZONE`.
pub fn find_for_conversion(name: &str) -> Option<TimeZone> {
    let name = name.trim();
    abbreviation(name).or_else(|| full_name(name))
}

/// A name of IANA's database, or what POSIX allows in `TZ`.
fn full_name(name: &str) -> Option<TimeZone> {
    if ["utc", "gmt", "z"].iter().any(|known| name.eq_ignore_ascii_case(known)) {
        return Some(TimeZone::UTC);
    }
    // The database holds every name of IANA; a lookup is cached by jiff.
    if let Ok(zone) = TimeZone::get(name) {
        return Some(zone);
    }
    // With rules for summer time, as in `CET-1CEST,M3.5.0,M10.5.0/3`; those of the United States where none are given.
    posix(name).or_else(|| TimeZone::posix(name).or_else(|_| TimeZone::posix(&format!("{name},M3.2.0,M11.1.0"))).ok())
}

/// Letters (or any name in `<>`) and an offset to the west, such as `UTC+3` or `+3`.
fn posix(name: &str) -> Option<TimeZone> {
    let offset = match name.strip_prefix('<') {
        Some(rest) => rest.split_once('>')?.1,
        None => name.trim_start_matches(|c: char| c.is_ascii_alphabetic()),
    };
    let (sign, digits) = match offset.strip_prefix('-') {
        Some(digits) => (1, digits),
        None => (-1, offset.strip_prefix('+').unwrap_or(offset)),
    };
    let mut parts = digits
        .split(':')
        .map(|part| part.bytes().all(|byte| byte.is_ascii_digit()).then(|| part.parse::<i32>().ok()).flatten());
    let hours = parts.next()??;
    let (minutes, seconds) = (parts.next().unwrap_or(Some(0))?, parts.next().unwrap_or(Some(0))?);
    let valid = hours < 168 && minutes < 60 && seconds < 60 && parts.next().is_none();
    valid.then(|| sign * (hours * 3600 + minutes * 60 + seconds)).and_then(fixed)
}

/// How the setting names a zone that was given as a number: the offset to the east as the abbreviation, then that to the west.
pub fn posix_name(seconds: i32) -> String {
    let (hours, minutes, rest) = (seconds.abs() / 3600, seconds.abs() / 60 % 60, seconds.abs() % 60);
    let offset = match (minutes, rest) {
        (0, 0) => format!("{hours:02}"),
        (_, 0) => format!("{hours:02}:{minutes:02}"),
        _ => format!("{hours:02}:{minutes:02}:{rest:02}"),
    };
    if seconds < 0 { format!("<-{offset}>+{offset}") } else { format!("<+{offset}>-{offset}") }
}

pub fn fixed(seconds: i32) -> Option<TimeZone> {
    Offset::from_seconds(seconds).ok().map(TimeZone::fixed)
}

/// Why a text is no displacement from Greenwich.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoDisplacement {
    OutOfRange,
    Syntax,
}

/// Seconds east of Greenwich of `+05`, `-03:30`, `+0530`, `+01:02:03`: ISO 8601, at most 15 hours.
pub fn displacement(text: &str) -> Result<i32, NoDisplacement> {
    let (sign, digits) = match text.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, text.strip_prefix('+').ok_or(NoDisplacement::Syntax)?),
    };
    let number = |part: &str| match part.parse::<i32>() {
        Ok(value) => Ok(value),
        Err(_) if !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()) => Err(NoDisplacement::OutOfRange),
        Err(_) => Err(NoDisplacement::Syntax),
    };
    let parts = digits.split(':').map(number).collect::<Result<Vec<i32>, _>>()?;
    let (hours, minutes, seconds) = match parts[..] {
        [all] if digits.len() > 2 => (all / 100, all % 100, 0),
        [hours] => (hours, 0, 0),
        [hours, minutes] => (hours, minutes, 0),
        [hours, minutes, seconds] => (hours, minutes, seconds),
        _ => return Err(NoDisplacement::Syntax),
    };
    if hours > 15 || minutes > 59 || seconds > 59 {
        return Err(NoDisplacement::OutOfRange);
    }
    Ok(sign * (hours * 3600 + minutes * 60 + seconds))
}

/// Abbreviations with their offsets of today, in seconds: PostgreSQL's default set.
#[rustfmt::skip]
pub const ABBREVIATIONS: &[(&str, i32)] = &[
    ("ACDT", 37800), ("ACSST", 37800), ("ACST", 34200), ("ACT", -18000), ("ACWST", 31500), ("ADT", -10800),
    ("AEDT", 39600), ("AESST", 39600), ("AEST", 36000), ("AFT", 16200), ("AKDT", -28800), ("AKST", -32400),
    ("ALMST", 25200), ("ALMT", 21600), ("AMST", 14400), ("AMT", -14400), ("ANAST", 43200), ("ANAT", 43200),
    ("ARST", -10800), ("ART", -10800), ("AST", -14400), ("AWSST", 32400), ("AWST", 28800), ("AZOST", 0),
    ("AZOT", -3600), ("AZST", 14400), ("AZT", 14400), ("BDST", 7200), ("BDT", 21600), ("BNT", 28800),
    ("BORT", 28800), ("BOT", -14400), ("BRA", -10800), ("BRST", -7200), ("BRT", -10800), ("BST", 3600),
    ("BTT", 21600), ("CADT", 37800), ("CAST", 34200), ("CCT", 28800), ("CDT", -18000), ("CEST", 7200),
    ("CET", 3600), ("CETDST", 7200), ("CHADT", 49500), ("CHAST", 45900), ("CHUT", 36000), ("CKT", -36000),
    ("CLST", -10800), ("CLT", -10800), ("COT", -18000), ("CST", -21600), ("CXT", 25200), ("DAVT", 25200),
    ("DDUT", 36000), ("EASST", -18000), ("EAST", -18000), ("EAT", 10800), ("EDT", -14400), ("EEST", 10800),
    ("EET", 7200), ("EETDST", 10800), ("EGST", 0), ("EGT", -3600), ("EST", -18000), ("FET", 10800),
    ("FJST", 46800), ("FJT", 43200), ("FKST", -10800), ("FKT", -10800), ("FNST", -3600), ("FNT", -7200),
    ("GALT", -21600), ("GAMT", -32400), ("GEST", 14400), ("GET", 14400), ("GFT", -10800), ("GILT", 43200),
    ("GMT", 0), ("GYT", -14400), ("HKT", 28800), ("HST", -36000), ("ICT", 25200), ("IDT", 10800), ("IOT", 21600),
    ("IRKST", 28800), ("IRKT", 28800), ("IRT", 12600), ("IST", 7200), ("JAYT", 32400), ("JST", 32400),
    ("KDT", 36000), ("KGST", 21600), ("KGT", 21600), ("KOST", 39600), ("KRAST", 25200), ("KRAT", 25200),
    ("KST", 32400), ("LHDT", 39600), ("LHST", 37800), ("LIGT", 36000), ("LINT", 50400), ("LKT", 19800),
    ("MAGST", 39600), ("MAGT", 39600), ("MART", -34200), ("MAWT", 18000), ("MDT", -21600), ("MEST", 7200),
    ("MESZ", 7200), ("MET", 3600), ("METDST", 7200), ("MEZ", 3600), ("MHT", 43200), ("MMT", 23400), ("MPT", 36000),
    ("MSD", 14400), ("MSK", 10800), ("MST", -25200), ("MUST", 18000), ("MUT", 14400), ("MVT", 18000),
    ("MYT", 28800), ("NDT", -9000), ("NFT", -12600), ("NOVST", 25200), ("NOVT", 25200), ("NPT", 20700),
    ("NST", -12600), ("NUT", -39600), ("NZDT", 46800), ("NZST", 43200), ("NZT", 43200), ("OMSST", 21600),
    ("OMST", 21600), ("PDT", -25200), ("PET", -18000), ("PETST", 43200), ("PETT", 43200), ("PGT", 36000),
    ("PHT", 28800), ("PKST", 21600), ("PKT", 18000), ("PMDT", -7200), ("PMST", -10800), ("PONT", 39600),
    ("PST", -28800), ("PWT", 32400), ("PYST", -10800), ("PYT", -10800), ("RET", 14400), ("SADT", 37800),
    ("SAST", 7200), ("SCT", 14400), ("SGT", 28800), ("TAHT", -36000), ("TFT", 18000), ("TJT", 18000),
    ("TKT", 46800), ("TMT", 18000), ("TOT", 46800), ("TRUT", 36000), ("TVT", 43200), ("UCT", 0), ("ULAST", 32400),
    ("ULAT", 28800), ("UT", 0), ("UTC", 0), ("UYST", -7200), ("UYT", -10800), ("UZST", 21600), ("UZT", 18000),
    ("VET", -14400), ("VLAST", 36000), ("VLAT", 36000), ("VOLT", 10800), ("VUT", 39600), ("WADT", 28800),
    ("WAKT", 43200), ("WAST", 25200), ("WAT", 3600), ("WDT", 32400), ("WET", 0), ("WETDST", 3600), ("WFT", 43200),
    ("WGST", -7200), ("WGT", -10800), ("XJT", 21600), ("YAKST", 32400), ("YAKT", 32400), ("YAPT", 36000),
    ("YEKST", 21600), ("YEKT", 18000), ("Z", 0), ("ZULU", 0),
];

/// Abbreviations whose offset has changed over time, with the zones that tell it.
#[rustfmt::skip]
const CHANGING: &[(&str, &str)] = &[
    ("AMST", "Asia/Yerevan"), ("ANAST", "Asia/Anadyr"), ("ANAT", "Asia/Anadyr"),
    ("ARST", "America/Argentina/Buenos_Aires"), ("ART", "America/Argentina/Buenos_Aires"), ("AZST", "Asia/Baku"),
    ("AZT", "Asia/Baku"), ("CKT", "Pacific/Rarotonga"), ("CLT", "America/Santiago"), ("DAVT", "Antarctica/Davis"),
    ("EASST", "Pacific/Easter"), ("EAST", "Pacific/Easter"), ("FKST", "Atlantic/Stanley"),
    ("FKT", "Atlantic/Stanley"), ("GEST", "Asia/Tbilisi"), ("GET", "Asia/Tbilisi"), ("GYT", "America/Guyana"),
    ("IOT", "Indian/Chagos"), ("IRKST", "Asia/Irkutsk"), ("IRKT", "Asia/Irkutsk"), ("KGT", "Asia/Bishkek"),
    ("KOST", "Pacific/Kosrae"), ("KRAST", "Asia/Krasnoyarsk"), ("KRAT", "Asia/Krasnoyarsk"),
    ("LHDT", "Australia/Lord_Howe"), ("LINT", "Pacific/Kiritimati"), ("LKT", "Asia/Colombo"),
    ("MAGST", "Asia/Magadan"), ("MAGT", "Asia/Magadan"), ("MAWT", "Antarctica/Mawson"), ("MSK", "Europe/Moscow"),
    ("NOVST", "Asia/Novosibirsk"), ("NOVT", "Asia/Novosibirsk"), ("NUT", "Pacific/Niue"), ("OMSST", "Asia/Omsk"),
    ("OMST", "Asia/Omsk"), ("PETST", "Asia/Kamchatka"), ("PETT", "Asia/Kamchatka"), ("PYT", "America/Asuncion"),
    ("SGT", "Asia/Singapore"), ("TKT", "Pacific/Fakaofo"), ("TMT", "Asia/Ashgabat"), ("ULAT", "Asia/Ulaanbaatar"),
    ("VET", "America/Caracas"), ("VLAST", "Asia/Vladivostok"), ("VLAT", "Asia/Vladivostok"),
    ("VOLT", "Europe/Volgograd"), ("YAKST", "Asia/Yakutsk"), ("YAKT", "Asia/Yakutsk"), ("YEKT", "Asia/Yekaterinburg"),
];

/// The zone that an abbreviation stands for: one offset, or those that it has meant over time.
pub fn abbreviation(name: &str) -> Option<TimeZone> {
    static HISTORIES: LazyLock<BTreeMap<&str, TimeZone>> =
        LazyLock::new(|| CHANGING.iter().filter_map(|(name, zone)| Some((*name, history(name, zone)?))).collect());
    let upper = name.to_ascii_uppercase();
    let index = ABBREVIATIONS.binary_search_by_key(&upper.as_str(), |(known, _)| known).ok()?;
    let (name, seconds) = ABBREVIATIONS[index];
    let changes = CHANGING.iter().any(|(known, _)| *known == name);
    changes.then(|| HISTORIES.get(name).cloned()).flatten().or_else(|| fixed(seconds))
}

/// At each instant the offset that `zone` has last called `abbreviation`, before that the first one. Where the database of zones
/// has given up the abbreviation, the zone itself.
fn history(abbreviation: &str, zone: &str) -> Option<TimeZone> {
    let zone = TimeZone::get(zone).ok()?;
    // The first version of the format has 32 bits for an instant.
    let uses: Vec<(i32, i32)> = zone
        .following(jiff::Timestamp::from_second(i32::MIN.into()).ok()?)
        .map_while(|change| Some((i32::try_from(change.timestamp().as_second()).ok()?, change)))
        .filter(|(_, change)| change.abbreviation() == abbreviation)
        .map(|(at, change)| (at, change.offset().seconds()))
        .take(u8::MAX.into())
        .collect();
    if uses.is_empty() {
        return Some(zone);
    }
    // `jiff` makes a zone with transitions only of a TZif file (RFC 8536). Each transition gets a type of local time of its own.
    let mut file = [&b"TZif"[..], &[0; 28]].concat();
    file.extend(
        [uses.len(), uses.len(), abbreviation.len() + 1].into_iter().flat_map(|count| (count as u32).to_be_bytes()),
    );
    file.extend(uses.iter().flat_map(|(at, _)| at.to_be_bytes()));
    file.extend(0..uses.len() as u8);
    file.extend(uses.iter().flat_map(|(_, offset)| offset.to_be_bytes().into_iter().chain([0, 0])));
    file.extend(abbreviation.bytes().chain([0]));
    TimeZone::tzif(abbreviation, &file).ok()
}

/// Seconds east of Greenwich at an instant (microseconds since 2000-01-01 UTC).
pub fn offset_at(zone: &TimeZone, micros: i64) -> i32 {
    if let Ok(offset) = zone.to_fixed_offset() {
        return offset.seconds();
    }
    // Beyond jiff's years the rules of its last year hold, shifted by whole cycles of 400 years.
    zone.to_offset(instant(micros)).seconds()
}

/// The abbreviation in force at an instant, for `to_char` and the non-ISO date styles.
pub fn abbreviation_at(zone: &TimeZone, micros: i64) -> String {
    zone.to_offset_info(instant(micros)).abbreviation().to_owned()
}

/// Whether summer time is in force at an instant.
pub fn is_summer_at(zone: &TimeZone, micros: i64) -> bool {
    zone.to_offset_info(instant(micros)).dst().is_dst()
}

/// The zones of IANA's database, by name.
pub fn all() -> impl Iterator<Item = (String, TimeZone)> {
    jiff::tz::db().available().filter_map(|name| Some((name.to_string(), TimeZone::get(name.as_str()).ok()?)))
}

const POSTGRES_EPOCH_SECONDS: i64 = 946_684_800;
const CYCLE_MICROS: i64 = 146_097 * 86_400_000_000;
/// Years 1 to 9998 or so, as far as jiff goes with room to spare.
const MIN_MICROS: i64 = -1999 * 365 * 86_400_000_000;
const MAX_MICROS: i64 = 7900 * 365 * 86_400_000_000;

fn instant(micros: i64) -> jiff::Timestamp {
    let mut micros = micros;
    if micros > MAX_MICROS {
        micros = MAX_MICROS - CYCLE_MICROS + (micros - MAX_MICROS).rem_euclid(CYCLE_MICROS);
    }
    let seconds = micros.max(MIN_MICROS).div_euclid(1_000_000) + POSTGRES_EPOCH_SECONDS;
    jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::UNIX_EPOCH)
}

/// The instant of a local time. In a gap the offset before it holds, in a fold the one after it, as PostgreSQL chooses.
pub fn local_to_utc(zone: &TimeZone, local_micros: i64) -> i64 {
    let shift = |offset: i32| local_micros.saturating_sub(i64::from(offset) * 1_000_000);
    if let Ok(offset) = zone.to_fixed_offset() {
        return shift(offset.seconds());
    }
    // The offsets a day before and after bracket any transition near this local time.
    let before = offset_at(zone, local_micros.saturating_sub(86_400_000_000));
    let after = offset_at(zone, local_micros.saturating_add(86_400_000_000));
    let valid = |offset: i32| offset_at(zone, shift(offset)) == offset;
    if valid(after) {
        return shift(after);
    }
    let near = offset_at(zone, shift(before));
    if !valid(before) && valid(near) {
        return shift(near);
    }
    shift(before)
}
