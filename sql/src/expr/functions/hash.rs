//! `hashtext`, with PostgreSQL's values: applications derive the keys of advisory locks from it. The function is Bob Jenkins' lookup3
//! with another initial state, and with the third word of the last block moved up by a byte.

use crate::expr::function::{Registry, define};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "hashtext(text) int4", |_, text: &str| hash(text.as_bytes(), 0) as i32);
    define!(registry, "hashint4(int4) int4", |_, number: i32| hash(&number.to_le_bytes(), 0) as i32);
    define!(registry, "hashint8(int8) int4", |_, number: i64| {
        // The same as that of the equal `int4`, where there is one.
        let high = if number < 0 { !number >> 32 } else { number >> 32 };
        hash(&((number ^ high) as i32).to_le_bytes(), 0) as i32
    });
    define!(
        registry,
        "hashtextextended(text, int8) int8",
        |_, text: &str, seed: i64| hash(text.as_bytes(), seed as u64) as i64
    );
}

type State = [u32; 3];

pub(super) fn hash(bytes: &[u8], seed: u64) -> u64 {
    let mut state = [(0x9e37_79b9_u32 + 3_923_095).wrapping_add(bytes.len() as u32); 3];
    if seed != 0 {
        state = mix(add(state, [(seed >> 32) as u32, seed as u32, 0]));
    }
    let (blocks, rest) = bytes.as_chunks::<12>();
    for block in blocks {
        state = mix(add(state, words(block)));
    }
    let [a, b, c] = words(rest);
    state = add(state, [a, b, c << 8]);
    for (round, bits) in [14, 11, 25, 16, 4, 14, 24].into_iter().enumerate() {
        let (from, to) = (state[(round + 1) % 3], &mut state[(round + 2) % 3]);
        *to = (*to ^ from).wrapping_sub(from.rotate_left(bits));
    }
    u64::from(state[1]) << 32 | u64::from(state[2])
}

/// Reads up to twelve bytes as little-endian words.
fn words(bytes: &[u8]) -> State {
    let mut words = [0; 3];
    bytes.iter().enumerate().for_each(|(at, byte)| words[at / 4] |= u32::from(*byte) << (at % 4 * 8));
    words
}

fn add(state: State, words: State) -> State {
    std::array::from_fn(|at| state[at].wrapping_add(words[at]))
}

fn mix(state: State) -> State {
    [4, 6, 8, 16, 19, 4]
        .into_iter()
        .fold(state, |[a, b, c], bits| [b, c.wrapping_add(b), a.wrapping_sub(c) ^ c.rotate_left(bits)])
}
