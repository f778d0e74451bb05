//! Binary strings: single bytes and bits, trimming and overlays.

use bytes::Bytes;

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    types::{Value, limit::check_bytes},
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "get_bit(bytea, int8) int4", |_, bytes: &[u8], bit: i64| index(bit, 8 * bytes.len())
        .map(|bit| i32::from(bytes[bit / 8] >> (bit % 8) & 1)));
    define!(registry, "set_bit(bytea, int8, int4) bytea", |_, bytes: &[u8], bit: i64, value: i32| {
        let bit = index(bit, 8 * bytes.len())?;
        if !matches!(value, 0 | 1) {
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "new bit must be 0 or 1"));
        }
        with_byte(bytes, bit / 8, bytes[bit / 8] & !(1 << (bit % 8)) | (value as u8) << (bit % 8))
    });
    define!(registry, "set_byte(bytea, int4, int4) bytea", |_, bytes: &[u8], at: i32, value: i32| index(
        at.into(),
        bytes.len()
    )
    .map(|at| with_byte(bytes, at, value as u8)));
    define!(registry, "bit_count(bytea) int8", |_, bytes: &[u8]| bytes
        .iter()
        .map(|byte| i64::from(byte.count_ones()))
        .sum::<i64>());
    for name in ["btrim", "ltrim", "rtrim"] {
        define!(registry, leak(format!("{name}(bytea, bytea) bytea")), |call, bytes: &[u8], unwanted: &[u8]| {
            let mut stays = [true; 256];
            unwanted.iter().for_each(|byte| stays[usize::from(*byte)] = false);
            let start = bytes.iter().position(|byte| call.name == "rtrim" || stays[usize::from(*byte)]);
            let last = bytes.iter().rposition(|byte| call.name == "ltrim" || stays[usize::from(*byte)]);
            bytea(start.zip(last).map_or(&[], |(start, last)| &bytes[start..=last]))
        });
    }
    define!(registry, "position(bytea, bytea) int4", |_, bytes: &[u8], wanted: &[u8]| {
        // As texts with a character for each byte, whose search takes linear time.
        let [text, wanted] = [bytes, wanted].map(|bytes| bytes.iter().copied().map(char::from).collect::<String>());
        text.find(&wanted).map_or(0, |at| text[..at].chars().count() as i32 + 1)
    });
    registry.add("overlay(bytea, bytea, int4) bytea", Body::Many(overlay));
    registry.add("overlay(bytea, bytea, int4, int4) bytea", Body::Many(overlay));
    define!(registry, "int2send(int2) bytea", |_, x: i16| bytea(&x.to_be_bytes()));
    define!(registry, "int4send(int4) bytea", |_, x: i32| bytea(&x.to_be_bytes()));
    define!(registry, "int8send(int8) bytea", |_, x: i64| bytea(&x.to_be_bytes()));
    define!(registry, "uuid_send(uuid) bytea", |_, x: [u8; 16]| bytea(&x));
    define!(registry, "float4send(float4) bytea", |_, x: f32| bytea(&x.to_be_bytes()));
    define!(registry, "float8send(float8) bytea", |_, x: f64| bytea(&x.to_be_bytes()));
}

fn bytea(bytes: &[u8]) -> Value {
    Value::Bytea(Bytes::copy_from_slice(bytes))
}

fn index(index: i64, count: usize) -> Result<usize> {
    usize::try_from(index).ok().filter(|index| *index < count).ok_or_else(|| {
        SqlError::new(SqlState("2202E"), format!("index {index} out of valid range, 0..{}", count as i64 - 1))
    })
}

fn with_byte(bytes: &[u8], at: usize, byte: u8) -> Value {
    Value::Bytea([&bytes[..at], &[byte], &bytes[at + 1..]].concat().into())
}

fn overlay(_: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [Value::Bytea(bytes), Value::Bytea(new), Value::Int4(from @ 1..), count @ ..] = args else {
        return Err(SqlError::new(SqlState("22011"), "negative substring length not allowed"));
    };
    let (start, count) = (i64::from(*from) - 1, count.first().and_then(Value::as_integer).unwrap_or(new.len() as i64));
    let [start, end] = [start, start + count].map(|at| at.clamp(0, bytes.len() as i64) as usize);
    check_bytes(start + new.len() + bytes.len() - end)?;
    Ok(Value::Bytea([&bytes[..start], new, &bytes[end..]].concat().into()))
}
