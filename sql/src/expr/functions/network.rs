//! Addresses of networks, hosts and network cards.

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    types::described::{Inet, Mac},
};

pub(super) fn register(registry: &mut Registry) {
    containment(registry);
    parts(registry);
    arithmetic(registry);
    cards(registry);
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// Whether the first network lies within the second one, or is it.
fn within(a: &Inet, b: &Inet) -> bool {
    a.bits >= b.bits && a.agrees(b, b.bits)
}

fn containment(registry: &mut Registry) {
    for name in ["<<", "network_sub"] {
        define!(registry, leak(format!("{name}(inet, inet) bool")), |_, a: &Inet, b: &Inet| {
            a.bits != b.bits && within(a, b)
        });
    }
    for name in ["<<=", "network_subeq"] {
        define!(registry, leak(format!("{name}(inet, inet) bool")), |_, a: &Inet, b: &Inet| within(a, b));
    }
    for name in [">>", "network_sup"] {
        define!(registry, leak(format!("{name}(inet, inet) bool")), |_, a: &Inet, b: &Inet| {
            a.bits != b.bits && within(b, a)
        });
    }
    for name in [">>=", "network_supeq"] {
        define!(registry, leak(format!("{name}(inet, inet) bool")), |_, a: &Inet, b: &Inet| within(b, a));
    }
    for name in ["&&", "network_overlap"] {
        define!(registry, leak(format!("{name}(inet, inet) bool")), |_, a: &Inet, b: &Inet| {
            a.agrees(b, a.bits.min(b.bits))
        });
    }
    define!(registry, "inet_same_family(inet, inet) bool", |_, a: &Inet, b: &Inet| a.same_family(b));
    define!(registry, "inet_merge(inet, inet) cidr", |_, a: &Inet, b: &Inet| {
        if !a.same_family(b) {
            return Err(invalid("cannot merge addresses from different families"));
        }
        let common = (a.number() ^ b.number()).leading_zeros() as u8 - (128 - a.width());
        Ok(Inet { is_cidr: true, ..a.masked(common.min(a.bits).min(b.bits)) })
    });
}

fn text(write: impl FnOnce(&mut String)) -> String {
    let mut out = String::new();
    write(&mut out);
    out
}

fn parts(registry: &mut Registry) {
    define!(registry, "host(inet) text", |_, a: &Inet| text(|out| a.write_address(out)));
    define!(registry, "abbrev(cidr) text", |_, a: &Inet| text(|out| a.write_network(out)));
    define!(registry, "abbrev(inet) text", |call, a: &Inet| {
        text(|out| crate::types::described::Describe::write(a, call.context.format(), out))
    });
    define!(registry, "family(inet) int4", |_, a: &Inet| if a.address.is_ipv4() { 4 } else { 6 });
    define!(registry, "masklen(inet) int4", |_, a: &Inet| i32::from(a.bits));
    define!(registry, "network(inet) cidr", |_, a: &Inet| Inet { is_cidr: true, ..a.masked(a.bits) });
    define!(registry, "broadcast(inet) inet", |_, a: &Inet| a.with_number(a.number() | a.host_mask(a.bits)));
    define!(registry, "netmask(inet) inet", |_, a: &Inet| {
        Inet { bits: a.width(), ..a.with_number(!a.host_mask(a.bits)) }
    });
    define!(registry, "hostmask(inet) inet", |_, a: &Inet| {
        Inet { bits: a.width(), ..a.with_number(a.host_mask(a.bits)) }
    });
    define!(registry, "set_masklen(inet, int4) inet", |_, a: &Inet, bits: i32| {
        mask_length(a, bits).map(|bits| Inet { bits, ..*a })
    });
    define!(registry, "set_masklen(cidr, int4) cidr", |_, a: &Inet, bits: i32| {
        mask_length(a, bits).map(|bits| a.masked(bits))
    });
}

/// -1 is the whole address.
fn mask_length(a: &Inet, bits: i32) -> Result<u8> {
    let found = if bits == -1 { Some(a.width()) } else { u8::try_from(bits).ok().filter(|bits| *bits <= a.width()) };
    found.ok_or_else(|| invalid(format!("invalid mask length: {bits}")))
}

fn out_of_range() -> SqlError {
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range")
}

fn moved(a: &Inet, by: i128) -> Result<Inet> {
    let number = a.number().checked_add_signed(by).filter(|number| *number <= a.host_mask(0));
    number.map(|number| a.with_number(number)).ok_or_else(out_of_range)
}

/// Joins two addresses bit by bit; the longer network counts.
fn joined(a: &Inet, b: &Inet, verb: &str, join: fn(u128, u128) -> u128) -> Result<Inet> {
    if !a.same_family(b) {
        return Err(invalid(format!("cannot {verb} inet values of different sizes")));
    }
    Ok(Inet { bits: a.bits.max(b.bits), ..a.with_number(join(a.number(), b.number())) })
}

fn arithmetic(registry: &mut Registry) {
    define!(registry, "+(inet, int8) inet", |_, a: &Inet, by: i64| moved(a, by.into()));
    define!(registry, "+(int8, inet) inet", |_, by: i64, a: &Inet| moved(a, by.into()));
    define!(registry, "-(inet, int8) inet", |_, a: &Inet, by: i64| moved(a, -i128::from(by)));
    define!(registry, "-(inet, inet) int8", |_, a: &Inet, b: &Inet| {
        if !a.same_family(b) {
            return Err(invalid("cannot subtract inet values of different sizes"));
        }
        let distance = i128::try_from(a.number().abs_diff(b.number())).map_err(|_| out_of_range())?;
        i64::try_from(if a.number() < b.number() { -distance } else { distance }).map_err(|_| out_of_range())
    });
    define!(registry, "~(inet) inet", |_, a: &Inet| a.with_number(!a.number()));
    define!(registry, "&(inet, inet) inet", |_, a: &Inet, b: &Inet| joined(a, b, "AND", |a, b| a & b));
    define!(registry, "|(inet, inet) inet", |_, a: &Inet, b: &Inet| joined(a, b, "OR", |a, b| a | b));
}

fn cards(registry: &mut Registry) {
    for ty in ["macaddr", "macaddr8"] {
        let signature = |pattern: &str| leak(pattern.replace('$', ty));
        define!(registry, signature("~($) $"), |_, a: &Mac| a.map(|_, octet| !octet));
        define!(registry, signature("&($, $) $"), |_, a: &Mac, b: &Mac| a.map(|at, octet| octet & b.octets()[at]));
        define!(registry, signature("|($, $) $"), |_, a: &Mac, b: &Mac| a.map(|at, octet| octet | b.octets()[at]));
        // What the maker's number leaves.
        define!(registry, signature("trunc($) $"), |_, a: &Mac| a.map(|at, octet| if at < 3 { octet } else { 0 }));
    }
    define!(registry, "macaddr8_set7bit(macaddr8) macaddr8", |_, a: &Mac| {
        a.map(|at, octet| if at == 0 { octet | 2 } else { octet })
    });
}
