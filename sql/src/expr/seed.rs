//! The numbers of `random()` after `setseed`: xoroshiro128**, seeded by splitmix64 (both by Blackman and Vigna). PostgreSQL uses the
//! same, so that a seed gives the same test data in both.

use parking_lot::Mutex;

use crate::error::{Result, SqlError, SqlState};

/// The generator of one session. No rollback takes it back.
#[derive(Debug, Default)]
pub struct Seeded(Mutex<Option<[u64; 2]>>);

/// The bits of a fraction.
const BITS: u32 = 52;

impl Seeded {
    /// Begins the series of `seed`. Fails with 22023 unless that is between -1 and 1.
    pub fn set(&self, seed: f64) -> Result<()> {
        if !(-1.0..=1.0).contains(&seed) {
            let message = format!("setseed parameter {seed} is out of allowed range [-1,1]");
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let whole = (seed * ((1u64 << BITS) - 1) as f64) as i64 as u64;
        *self.0.lock() = Some([1, 2].map(|step| splitmix(whole, step)));
        Ok(())
    }

    /// Returns the next number, in `[0, 1)`; `None`: no seed was set.
    pub fn draw(&self) -> Option<f64> {
        let mut state = self.0.lock();
        let [first, second] = (*state)?;
        let mixed = first ^ second;
        *state = Some([first.rotate_left(24) ^ mixed ^ (mixed << 16), mixed.rotate_left(37)]);
        let bits = first.wrapping_mul(5).rotate_left(7).wrapping_mul(9);
        Some((bits >> (u64::BITS - BITS)) as f64 / (1u64 << BITS) as f64)
    }
}

fn splitmix(seed: u64, step: u64) -> u64 {
    let bits = seed.wrapping_add(step.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}
