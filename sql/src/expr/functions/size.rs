//! `pg_size_pretty`.

use bigdecimal::num_traits::ToPrimitive;

use crate::{
    error::Result,
    expr::function::{Registry, define},
    types::Numeric,
};

const UNITS: [&str; 5] = ["kB", "MB", "GB", "TB", "PB"];
/// Of bytes, and of halves of the other units.
const BYTES_MAX: u128 = 10 * 1024;
const HALVES_MAX: u128 = 20 * 1024 - 1;

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "pg_size_pretty(int8) text", |_, bytes: i64| pretty(i128::from(bytes)));
    define!(registry, "pg_size_pretty(numeric) text", |_, bytes: &Numeric| of_numeric(bytes));
}

fn of_numeric(bytes: &Numeric) -> Result<String> {
    let whole = bytes.trunc(0);
    let number = whole.parts().and_then(|(digits, _)| digits.to_i128());
    Ok(match number {
        Some(number) if number.unsigned_abs() >= BYTES_MAX => pretty(number),
        _ => {
            let mut shown = String::new();
            bytes.write(&mut shown);
            shown + " bytes"
        }
    })
}

/// As in PostgreSQL: the first unit of which there are few enough, rounded to the next whole one.
fn pretty(bytes: i128) -> String {
    if bytes.unsigned_abs() < BYTES_MAX {
        return format!("{bytes} bytes");
    }
    let mut halves = bytes / 512;
    let mut units = UNITS.into_iter().peekable();
    while let Some(unit) = units.next() {
        if halves.unsigned_abs() < HALVES_MAX || units.peek().is_none() {
            return format!("{} {unit}", (halves + halves.signum()) / 2);
        }
        halves /= 1024;
    }
    String::new()
}

#[cfg(test)]
mod tests {
    use super::pretty;

    #[test]
    fn sizes_are_shown_as_postgresql_shows_them() {
        let cases = [
            (0, "0 bytes"),
            (10239, "10239 bytes"),
            (10240, "10 kB"),
            (10752, "11 kB"),
            (-10752, "-11 kB"),
            (10_485_247, "10239 kB"),
            (10_485_248, "10 MB"),
            (1 << 40, "1024 GB"),
            (i128::from(i64::MAX), "8192 PB"),
        ];
        for (bytes, expected) in cases {
            assert_eq!(pretty(bytes), expected, "{bytes}");
        }
    }
}
