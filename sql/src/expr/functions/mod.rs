//! The families of functions and operators. A new function is one `define!` in the file of its family; a new family is one
//! file and one line here.

mod arithmetic;
mod array;
mod binary;
mod bits;
mod comparison;
mod crypto;
mod date_template;
mod datetime;
mod encoding;
mod enumeration;
mod extract;
mod format;
mod format_number;
mod from_char;
mod fuzzy;
mod hash;
mod hstore;
pub mod internal;
mod json;
mod math;
mod md5;
mod money;
mod network;
mod number_template;
mod ordered;
mod password;
mod pattern;
mod range;
pub mod record;
mod search;
mod search_json;
mod search_steps;
mod sha224;
mod size;
mod spelling;
pub mod system;
mod text;
mod text_quote;
mod timetz;

pub(crate) use fuzzy::similarity_threshold;
pub(crate) use json::{JsonState, nulls};
pub(crate) use math::SERIES_PART;
pub(crate) use range::{common, gathered};
pub use text_quote::quote_literal;

use super::{aggregate, function::Registry};

pub(super) fn register(registry: &mut Registry) {
    comparison::register(registry);
    arithmetic::register(registry);
    math::register(registry);
    text::register(registry);
    pattern::register(registry);
    datetime::register(registry);
    timetz::register(registry);
    network::register(registry);
    bits::register(registry);
    range::register(registry);
    money::register(registry);
    search::register(registry);
    array::register(registry);
    enumeration::register(registry);
    record::register(registry);
    json::register(registry);
    system::register(registry);
    crypto::register(registry);
    password::register(registry);
    hash::register(registry);
    fuzzy::register(registry);
    hstore::register(registry);
    size::register(registry);
    binary::register(registry);
    encoding::register(registry);
    spelling::register(registry);
    search_json::register(registry);
    search_steps::register(registry);
    internal::register(registry);
    ordered::register(registry);
    aggregate::register(registry);
}

/// Signatures made at registration live as long as the registry.
fn leak(signature: String) -> &'static str {
    Box::leak(signature.into_boxed_str())
}

#[cfg(test)]
mod extremes_test;
