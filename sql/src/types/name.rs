//! Names of types with their modifiers: reading (`character varying(20)[]`) and writing (`format_type`).

use super::{DataType, described::BITS_MAX, registry, user};
use crate::{
    error::{Result, SqlError, SqlState},
    names::truncate_name,
};

/// As [`find_type`], of the types that are built in.
pub fn parse_type_name(text: &str) -> Result<(DataType, i32)> {
    find_type(text, &|_, _| None)
}

/// Looks up a type that a user has made, by schema and name.
pub type FindUserType<'f> = &'f dyn Fn(Option<&str>, &str) -> Option<DataType>;

/// Reads a type's name as SQL writes it, with an optional modifier and array brackets. 42704 when there is none.
pub fn find_type(text: &str, find_user_type: FindUserType<'_>) -> Result<(DataType, i32)> {
    let unknown = || {
        let folded = split_qualified(text).join(".");
        SqlError::new(SqlState::UNDEFINED_OBJECT, format!("type \"{folded}\" does not exist"))
    };
    let mut rest = text.trim();
    rest = ["pg_catalog.", "\"pg_catalog\"."].iter().find_map(|schema| rest.strip_prefix(schema)).unwrap_or(rest);
    let mut dimensions = 0;
    while let Some(inner) = rest.strip_suffix(']') {
        let open = inner.rfind('[').ok_or_else(unknown)?;
        rest = inner[..open].trim_end();
        dimensions += 1;
    }
    if let Some(word) = rest.to_ascii_lowercase().strip_suffix(" array") {
        rest = &rest[..word.len()];
        dimensions += 1;
    }
    let (name, arguments) = split_arguments(rest).ok_or_else(unknown)?;
    let user_made = || user::parse_reference(&name).or_else(|| find_qualified(&name, find_user_type));
    let (ty, default_typmod) = by_sql_name(&name).or_else(|| Some((user_made()?, -1))).ok_or_else(unknown)?;
    let (ty, arguments) = match arguments[..] {
        [bits] if name.eq_ignore_ascii_case("float") => (float_type(bits)?, Vec::new()),
        _ => (ty, arguments),
    };
    let typmod = match (&arguments[..], interval_mask(default_typmod)) {
        ([], _) => default_typmod,
        // `interval day to second(2)`: both the fields and the precision are the modifier.
        ([precision], mask) if mask & SECOND_FIELD != 0 => mask << 16 | interval_precision(*precision)?,
        (_, mask) if mask != 0 => return Err(unknown()),
        _ => type_modifier(ty, &arguments)?,
    };
    if dimensions == 0 {
        return Ok((ty, typmod));
    }
    Ok((ty.array().ok_or_else(unknown)?, typmod))
}

/// `float(bits)`: the smaller of the types whose mantissa has so many bits.
fn float_type(bits: i32) -> Result<DataType> {
    let limit = match bits {
        ..1 => "at least 1 bit",
        1..=24 => return Ok(DataType::FLOAT4),
        25..=53 => return Ok(DataType::FLOAT8),
        _ => "less than 54 bits",
    };
    Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("precision for type float must be {limit}")))
}

fn find_qualified(name: &str, find_user_type: FindUserType<'_>) -> Option<DataType> {
    match &split_qualified(name)[..] {
        [name] => find_user_type(None, name),
        [schema, name] | [_, schema, name] => find_user_type(Some(schema), name),
        _ => None,
    }
}

/// Splits a possibly qualified and quoted name; unquoted parts are folded to lower case.
pub(crate) fn split_qualified(name: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut quoted = false;
    let mut chars = name.trim().chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if quoted && chars.peek() == Some(&'"') => {
                chars.next();
                if let Some(part) = parts.last_mut() {
                    part.push('"');
                }
            }
            '"' => quoted = !quoted,
            '.' if !quoted => parts.push(String::new()),
            c => {
                if let Some(part) = parts.last_mut() {
                    if quoted { part.push(c) } else { part.push(c.to_ascii_lowercase()) }
                }
            }
        }
    }
    parts.iter().map(|part| truncate_name(part).to_owned()).collect()
}

/// `timestamp(3) with time zone` → (`timestamp with time zone`, [3]).
fn split_arguments(text: &str) -> Option<(String, Vec<i32>)> {
    // What is quoted is all name.
    let quoted = text.rfind('"').map_or(0, |end| end + 1);
    let Some(open) = text[quoted..].find('(').map(|at| at + quoted) else { return Some((text.to_owned(), Vec::new())) };
    let close = text[open..].find(')')? + open;
    let arguments: Option<Vec<i32>> = text[open + 1..close].split(',').map(|part| part.trim().parse().ok()).collect();
    let name = format!("{} {}", text[..open].trim_end(), text[close + 1..].trim_start());
    Some((name.trim().to_owned(), arguments?))
}

fn by_sql_name(name: &str) -> Option<(DataType, i32)> {
    if let Some(quoted) = name.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        return registry::by_name(quoted).map(|info| (info.oid, -1));
    }
    let lower = name.split_whitespace().collect::<Vec<_>>().join(" ").to_ascii_lowercase();
    let lower = lower.strip_prefix("pg_catalog.").unwrap_or(&lower);
    let lower = lower.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(lower);
    let ty = match lower {
        "boolean" | "bool" => DataType::BOOL,
        "smallint" | "int2" => DataType::INT2,
        "integer" | "int" | "int4" => DataType::INT4,
        // `pg_current_xact_id()` gives a `bigint` here.
        "bigint" | "int8" | "xid8" => DataType::INT8,
        "real" | "float4" => DataType::FLOAT4,
        "double precision" | "float8" | "float" => DataType::FLOAT8,
        "decimal" | "dec" | "numeric" => DataType::NUMERIC,
        "character varying"
        | "char varying"
        | "varchar"
        | "national character varying"
        | "national char varying"
        | "nchar varying" => DataType::VARCHAR,
        // Without a length, CHAR is one character long.
        "character" | "char" | "nchar" | "national character" | "national char" => return Some((DataType::BPCHAR, 5)),
        "time" | "time without time zone" => DataType::TIME,
        "timetz" | "time with time zone" => DataType::TIMETZ,
        // Without a length, BIT is one bit long.
        "bit" => return Some((DataType::BIT, 1)),
        "bit varying" | "varbit" => DataType::VARBIT,
        "timestamp" | "timestamp without time zone" => DataType::TIMESTAMP,
        "timestamptz" | "timestamp with time zone" => DataType::TIMESTAMPTZ,
        "any" => DataType::ANY,
        lower => {
            if lower == "interval" || lower.starts_with("interval ") {
                return Some((DataType::INTERVAL, interval_fields(lower.strip_prefix("interval")?)?));
            }
            return registry::by_name(lower).map(|info| (info.oid, -1));
        }
    };
    Some((ty, -1))
}

const FULL_PRECISION: i32 = 0xffff;
const ANY_FIELDS: i32 = 0x7fff;
const SECOND_FIELD: i32 = 1 << 12;

/// The modifier of `interval day to second` and the like: a mask of fields.
fn interval_fields(fields: &str) -> Option<i32> {
    let mask = |fields: &[u32]| fields.iter().fold(0, |mask, bit| mask | (1 << bit));
    let (year, month, day, hour, minute, second) = (2, 1, 3, 10, 11, 12);
    let mask = match fields.trim() {
        "" => return Some(-1),
        "year" => mask(&[year]),
        "month" => mask(&[month]),
        "day" => mask(&[day]),
        "hour" => mask(&[hour]),
        "minute" => mask(&[minute]),
        "second" => mask(&[second]),
        "year to month" => mask(&[year, month]),
        "day to hour" => mask(&[day, hour]),
        "day to minute" => mask(&[day, hour, minute]),
        "day to second" => mask(&[day, hour, minute, second]),
        "hour to minute" => mask(&[hour, minute]),
        "hour to second" => mask(&[hour, minute, second]),
        "minute to second" => mask(&[minute, second]),
        _ => return None,
    };
    Some((mask << 16) | FULL_PRECISION)
}

/// The fields that an INTERVAL's modifier names, a bit for each; 0 where it names none.
pub(super) fn interval_mask(typmod: i32) -> i32 {
    let mask = (typmod >> 16) & ANY_FIELDS;
    if typmod < 0 || mask == ANY_FIELDS { 0 } else { mask }
}

/// The `typmod` of a type's arguments, as `varchar(20)` or `numeric(10,2)`.
pub fn type_modifier(ty: DataType, arguments: &[i32]) -> Result<i32> {
    let invalid = |message: String| Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    match (ty, arguments) {
        (DataType::VARCHAR | DataType::BPCHAR, [length]) => {
            let name = if ty == DataType::VARCHAR { "varchar" } else { "char" };
            if *length < 1 {
                return invalid(format!("length for type {name} must be at least 1"));
            }
            if *length > 10_485_760 {
                return invalid(format!("length for type {name} cannot exceed 10485760"));
            }
            Ok(length + 4)
        }
        (DataType::NUMERIC, [precision]) => numeric_modifier(*precision, 0),
        (DataType::NUMERIC, [precision, scale]) => numeric_modifier(*precision, *scale),
        (DataType::BIT | DataType::VARBIT, [length]) => {
            let name = if ty == DataType::BIT { "bit" } else { "varbit" };
            if *length < 1 {
                return invalid(format!("length for type {name} must be at least 1"));
            }
            if *length > BITS_MAX {
                return invalid(format!("length for type {name} cannot exceed {BITS_MAX}"));
            }
            Ok(*length)
        }
        (DataType::TIME | DataType::TIMETZ | DataType::TIMESTAMP | DataType::TIMESTAMPTZ, [precision]) => {
            if *precision < 0 {
                return invalid(format!("{ty}({precision}) precision must not be negative"));
            }
            Ok((*precision).min(6))
        }
        (DataType::INTERVAL, [precision]) => Ok(ANY_FIELDS << 16 | interval_precision(*precision)?),
        _ => Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("type modifier is not allowed for type \"{ty}\""))),
    }
}

fn interval_precision(precision: i32) -> Result<i32> {
    if precision < 0 {
        let message = format!("INTERVAL({precision}) precision must not be negative");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(precision.min(6))
}

fn numeric_modifier(precision: i32, scale: i32) -> Result<i32> {
    let invalid = |message: String| Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    if !(1..=1000).contains(&precision) {
        return invalid(format!("NUMERIC precision {precision} must be between 1 and 1000"));
    }
    if !(-1000..=1000).contains(&scale) {
        return invalid(format!("NUMERIC scale {scale} must be between -1000 and 1000"));
    }
    Ok(((precision << 16) | (scale & 0x7ff)) + 4)
}

/// Precision and scale of a NUMERIC modifier.
pub fn numeric_precision(typmod: i32) -> Option<(i32, i32)> {
    (typmod >= 4).then(|| {
        let packed = typmod - 4;
        ((packed >> 16) & 0xffff, ((packed & 0x7ff) ^ 1024) - 1024)
    })
}

/// The length of a VARCHAR or CHAR modifier.
pub fn character_length(typmod: i32) -> Option<usize> {
    (typmod >= 4).then_some((typmod - 4) as usize)
}

/// Returns a name that is read as the type without any modifier. `character` and `bit` would be one long.
pub fn exact_type_name(ty: DataType) -> String {
    let name = match ty.element().unwrap_or(ty) {
        DataType::BPCHAR => "bpchar",
        DataType::BIT => "\"bit\"",
        _ => return format_type(ty, -1),
    };
    format!("{name}{}", if ty.is_array() { "[]" } else { "" })
}

/// As PostgreSQL's `format_type`; a `typmod` of -1 adds nothing. Of a type that a user has made: a reference (see `user`).
pub fn format_type(ty: DataType, typmod: i32) -> String {
    if ty.user_kind().is_some() {
        return user::reference(ty);
    }
    let Some(info) = registry::get(ty) else { return "???".to_owned() };
    if let Some(element) = info.element
        && !ty.is_vector()
    {
        return format!("{}[]", format_type(element, typmod));
    }
    if typmod < 0 {
        return info.sql_name.to_owned();
    }
    match ty {
        DataType::VARCHAR | DataType::BPCHAR => match character_length(typmod) {
            Some(length) => format!("{}({length})", info.sql_name),
            None => info.sql_name.to_owned(),
        },
        DataType::NUMERIC => match numeric_precision(typmod) {
            Some((precision, scale)) => format!("numeric({precision},{scale})"),
            None => info.sql_name.to_owned(),
        },
        DataType::TIME => format!("time({typmod}) without time zone"),
        DataType::TIMETZ => format!("time({typmod}) with time zone"),
        DataType::BIT | DataType::VARBIT => format!("{}({typmod})", info.sql_name),
        DataType::TIMESTAMP => format!("timestamp({typmod}) without time zone"),
        DataType::TIMESTAMPTZ => format!("timestamp({typmod}) with time zone"),
        DataType::INTERVAL => format_interval_type(typmod),
        _ => info.sql_name.to_owned(),
    }
}

fn format_interval_type(typmod: i32) -> String {
    let precision = typmod & 0xffff;
    let mask = (typmod >> 16) & 0x7fff;
    const NAMES: [&str; 13] = [
        "year",
        "month",
        "day",
        "hour",
        "minute",
        "second",
        "year to month",
        "day to hour",
        "day to minute",
        "day to second",
        "hour to minute",
        "hour to second",
        "minute to second",
    ];
    let named = NAMES.iter().find(|name| interval_fields(name) == Some((mask << 16) | FULL_PRECISION));
    let mut text = "interval".to_owned();
    if let Some(name) = named {
        text.push(' ');
        text.push_str(name);
    }
    if precision != FULL_PRECISION {
        text.push_str(&format!("({precision})"));
    }
    text
}
