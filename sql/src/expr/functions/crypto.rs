//! Digests and random bytes (`pgcrypto`), and identifiers made from names and moments (`uuid-ossp`).

use ring::{digest, hmac};

use super::{md5, sha224};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Call, Registry, define},
    types::Value,
};

/// The most that `gen_random_bytes` gives at a time.
const RANDOM_BYTES_MAX: i32 = 1024;

/// Between 1582-10-15, where version 1 counts from, and 1970, in units of 100 ns.
const GREGORIAN: u64 = 0x01b2_1dd2_1381_4000;

const NAMESPACES: [(&str, u8); 4] = [("dns", 0x10), ("url", 0x11), ("oid", 0x12), ("x500", 0x14)];

pub(super) fn register(registry: &mut Registry) {
    for name in ["sha224", "sha256", "sha384", "sha512"] {
        define!(registry, super::leak(format!("{name}(bytea) bytea")), |call, input: &[u8]| {
            digest_by(call.name, input)
        });
    }
    define!(registry, "digest(text, text) bytea", |_, input: &str, name: &str| digest_by(name, input.as_bytes()));
    define!(registry, "digest(bytea, text) bytea", |_, input: &[u8], name: &str| digest_by(name, input));
    define!(registry, "hmac(text, text, text) bytea", |_, input: &str, key: &str, name: &str| {
        keyed_digest(name, key.as_bytes(), input.as_bytes())
    });
    define!(registry, "hmac(bytea, bytea, text) bytea", |_, input: &[u8], key: &[u8], name: &str| {
        keyed_digest(name, key, input)
    });
    define!(registry, "gen_random_bytes(int4) bytea", |call, count: i32| random_bytes(call, count)).volatile();
    identifiers(registry);
}

fn identifiers(registry: &mut Registry) {
    for name in ["uuid_generate_v1", "uuid_generate_v1mc"] {
        define!(registry, super::leak(format!("{name}() uuid")), |call| by_time(call)).volatile();
    }
    define!(registry, "uuid_generate_v3(uuid, text) uuid", |_, space: [u8; 16], name: &str| {
        versioned(3, md5::digest(&[&space[..], name.as_bytes()].concat()))
    });
    define!(registry, "uuid_generate_v5(uuid, text) uuid", |_, space: [u8; 16], name: &str| {
        let digest = digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, &[&space[..], name.as_bytes()].concat());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&digest.as_ref()[..16]);
        versioned(5, bytes)
    });
    define!(registry, "uuid_nil() uuid", |_| Value::Uuid([0; 16]));
    for (name, _) in NAMESPACES {
        define!(registry, super::leak(format!("uuid_ns_{name}() uuid")), |call| namespace(call.name));
    }
}

/// The namespaces of the RFC differ in one byte.
fn namespace(function: &str) -> Value {
    let mut bytes = *b"\x6b\xa7\xb8\x00\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8";
    let known = NAMESPACES.iter().find(|(name, _)| function.ends_with(name));
    bytes[3] = known.map_or(0, |(_, number)| *number);
    Value::Uuid(bytes)
}

fn unknown(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("Cannot use \"{name}\": No such hash algorithm"))
}

fn digest_by(name: &str, input: &[u8]) -> Result<Vec<u8>> {
    let algorithm = match name.to_ascii_lowercase().as_str() {
        "md5" => return Ok(md5::digest(input).to_vec()),
        "sha224" => return Ok(sha224::digest(input)),
        "sha1" => &digest::SHA1_FOR_LEGACY_USE_ONLY,
        "sha256" => &digest::SHA256,
        "sha384" => &digest::SHA384,
        "sha512" => &digest::SHA512,
        _ => return Err(unknown(name)),
    };
    Ok(digest::digest(algorithm, input).as_ref().to_vec())
}

fn keyed_digest(name: &str, key: &[u8], input: &[u8]) -> Result<Vec<u8>> {
    let algorithm = match name.to_ascii_lowercase().as_str() {
        "sha1" => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        "sha256" => hmac::HMAC_SHA256,
        "sha384" => hmac::HMAC_SHA384,
        "sha512" => hmac::HMAC_SHA512,
        _ => return Err(unknown(name)),
    };
    Ok(hmac::sign(&hmac::Key::new(algorithm, key), input).as_ref().to_vec())
}

fn random_bytes(call: &Call<'_>, count: i32) -> Result<Vec<u8>> {
    if !(1..=RANDOM_BYTES_MAX).contains(&count) {
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "Length not in range"));
    }
    let runtime = call.context.runtime()?;
    let mut bytes = Vec::with_capacity(count as usize + 16);
    while bytes.len() < count as usize {
        bytes.extend_from_slice(&runtime.random_u128().to_be_bytes());
    }
    bytes.truncate(count as usize);
    Ok(bytes)
}

/// Version 1, with a random number in place of a network address, as the RFC allows: it has the multicast bit.
fn by_time(call: &Call<'_>) -> Result<Value> {
    let runtime = call.context.runtime()?;
    let time = (runtime.wall_micros() as u64).wrapping_mul(10).wrapping_add(GREGORIAN);
    let mut bytes = runtime.random_u128().to_be_bytes();
    bytes[..4].copy_from_slice(&(time as u32).to_be_bytes());
    bytes[4..6].copy_from_slice(&((time >> 32) as u16).to_be_bytes());
    bytes[6..8].copy_from_slice(&((time >> 48) as u16).to_be_bytes());
    bytes[10] |= 1;
    Ok(versioned(1, bytes))
}

fn versioned(version: u8, mut bytes: [u8; 16]) -> Value {
    bytes[6] = (bytes[6] & 0x0f) | (version << 4);
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    Value::Uuid(bytes)
}
