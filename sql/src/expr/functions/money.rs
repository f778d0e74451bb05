//! Arithmetic with amounts of money. Factors round to the nearest cent; whole divisors cut off.

use crate::{
    error::Result,
    expr::function::{Registry, define},
    types::{
        described::{Money, money_out_of_range},
        numeric::division_by_zero,
    },
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "+(money, money) money", |_, a: &Money, b: &Money| checked(a.0.checked_add(b.0)));
    define!(registry, "-(money, money) money", |_, a: &Money, b: &Money| checked(a.0.checked_sub(b.0)));
    define!(registry, "/(money, money) float8", |_, a: &Money, b: &Money| {
        if b.0 == 0 { Err(division_by_zero()) } else { Ok(a.0 as f64 / b.0 as f64) }
    });
    define!(registry, "cash_words(money) text", |_, amount: &Money| in_words(amount));
    macro_rules! with {
        ($ty:literal, $rust:ty, $times:path, $over:path) => {
            define!(registry, concat!("*(money, ", $ty, ") money"), |_, a: &Money, by: $rust| $times(a, by.into()));
            define!(registry, concat!("*(", $ty, ", money) money"), |_, by: $rust, a: &Money| $times(a, by.into()));
            define!(registry, concat!("/(money, ", $ty, ") money"), |_, a: &Money, by: $rust| $over(a, by.into()));
        };
    }
    with!("int2", i16, times, over);
    with!("int4", i32, times, over);
    with!("int8", i64, times, over);
    with!("float4", f32, scaled, scaled_down);
    with!("float8", f64, scaled, scaled_down);
}

fn checked(cents: Option<i64>) -> Result<Money> {
    cents.map(Money).ok_or_else(money_out_of_range)
}

fn times(a: &Money, factor: i64) -> Result<Money> {
    checked(a.0.checked_mul(factor))
}

fn over(a: &Money, divisor: i64) -> Result<Money> {
    if divisor == 0 { Err(division_by_zero()) } else { checked(a.0.checked_div(divisor)) }
}

fn scaled(a: &Money, factor: f64) -> Result<Money> {
    rounded(a.0 as f64 * factor)
}

fn scaled_down(a: &Money, divisor: f64) -> Result<Money> {
    if divisor == 0.0 { Err(division_by_zero()) } else { rounded(a.0 as f64 / divisor) }
}

fn rounded(cents: f64) -> Result<Money> {
    let cents = cents.round_ties_even();
    // Both limits are exact in floating point; a NaN is in no range.
    let fits = (i64::MIN as f64..-(i64::MIN as f64)).contains(&cents);
    checked(fits.then_some(cents as i64))
}

/// Spells an amount as PostgreSQL does, with its two spaces behind a whole thousand.
fn in_words(amount: &Money) -> String {
    const SCALES: [&str; 6] = ["", " thousand ", " million ", " billion ", " trillion ", " quadrillion "];
    let (dollars, cents) = (amount.0.unsigned_abs() / 100, amount.0.unsigned_abs() % 100);
    let group = |(power, scale): (usize, &&str)| match dollars / 1000u64.pow(power as u32) % 1000 {
        0 if power > 0 || dollars > 0 => None,
        count => Some(below_thousand(count) + *scale),
    };
    let whole: String = SCALES.iter().enumerate().rev().filter_map(group).collect();
    let plural = |count: u64| if count == 1 { "" } else { "s" };
    let sign = if amount.0 < 0 { "minus " } else { "" };
    let mut words =
        format!("{sign}{whole} dollar{} and {} cent{}", plural(dollars), below_thousand(cents), plural(cents));
    words[..1].make_ascii_uppercase();
    words
}

fn below_thousand(number: u64) -> String {
    #[rustfmt::skip]
    const SMALL: [&str; 20] = [
        "zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve", "thirteen",
        "fourteen", "fifteen", "sixteen", "seventeen", "eighteen", "nineteen",
    ];
    const TENS: [&str; 8] = ["twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety"];
    match ((number / 100) as usize, (number % 100) as usize) {
        (0, rest @ ..20) => SMALL[rest].to_owned(),
        (0, rest) if rest.is_multiple_of(10) => TENS[rest / 10 - 2].to_owned(),
        (0, rest) => format!("{} {}", TENS[rest / 10 - 2], SMALL[rest % 10]),
        (hundreds, 0) => format!("{} hundred", SMALL[hundreds]),
        (hundreds, rest @ ..20) => format!("{} hundred and {}", SMALL[hundreds], SMALL[rest]),
        (hundreds, _) => format!("{} hundred {}", SMALL[hundreds], below_thousand(number % 100)),
    }
}
