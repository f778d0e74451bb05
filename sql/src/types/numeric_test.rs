//! Small numbers are computed in a word. They must give what big integers do.

use std::hash::{BuildHasher, RandomState};

use proptest::prelude::*;

use super::*;

fn small() -> impl Strategy<Value = Numeric> {
    let edges = (0..19_u32, -1..=1_i64).prop_map(|(power, off)| 10_i64.pow(power) + off);
    let digits = prop_oneof![any::<i64>(), -1000..1000_i64, edges, Just(i64::MIN), Just(i64::MAX)];
    (digits, 0..22_u16).prop_map(|(digits, scale)| Numeric::Small { digits, scale })
}

/// The same value in the form that takes no shortcut.
fn large(small: &Numeric) -> Numeric {
    let (digits, scale) = small.parts().unwrap();
    Numeric::Large(Box::new(BigDecimal::new(digits.into_owned(), scale)))
}

fn shown(result: Result<Numeric>) -> String {
    result.map_or_else(|error| error.to_string(), |number| number.to_string())
}

proptest! {
    #[test]
    fn words_compute_as_big_integers_do(a in small(), b in small(), precision in 1..30, scale in -3..22) {
        let (big_a, big_b) = (large(&a), large(&b));
        for operation in [Numeric::add, Numeric::sub, Numeric::mul] {
            prop_assert_eq!(shown(operation(&a, &b)), shown(operation(&big_a, &big_b)));
        }
        prop_assert_eq!(a.cmp(&b), big_a.cmp(&big_b));
        prop_assert_eq!(a.signum(), big_a.signum());
        prop_assert_eq!(shown(a.with_precision(precision, scale)), shown(big_a.with_precision(precision, scale)));
        prop_assert_eq!(shown(Numeric::parse(&big_a.to_string())), big_a.to_string());
        prop_assert_eq!(a.to_bytes(), big_a.to_bytes());
        prop_assert_eq!(Numeric::from_bytes(&a.to_bytes()).unwrap().to_string(), a.to_string());
    }

    #[test]
    fn trailing_zeros_do_not_change_a_hash(a in small(), more in 0..30_i64) {
        let (padded, state) = (a.round(a.scale() + more), RandomState::new());
        prop_assert_eq!(&padded, &a);
        prop_assert_eq!(state.hash_one(&padded), state.hash_one(&a));
    }
}
