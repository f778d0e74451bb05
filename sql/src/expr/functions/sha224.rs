//! SHA-224 (FIPS 180-4), which `ring` lacks, for the SQL functions.

const INITIAL: [u32; 8] =
    [0xc105_9ed8, 0x367c_d507, 0x3070_dd17, 0xf70e_5939, 0xffc0_0b31, 0x6858_1511, 0x64f9_8fa7, 0xbefa_4fa4];

pub(super) fn digest(input: &[u8]) -> Vec<u8> {
    // The constants of the standard: the first 32 bits behind the point of the cube roots of the first primes.
    let primes = (2_u32..).filter(|n| (2..=n.isqrt()).all(|divisor| !n.is_multiple_of(divisor)));
    let constants: Vec<u32> = primes.take(64).map(|n| (f64::from(n).cbrt().fract() * 4_294_967_296.0) as u32).collect();
    let (blocks, rest) = input.as_chunks::<64>();
    let mut tail = [rest, &[0x80]].concat();
    tail.resize((tail.len() + 8).next_multiple_of(64) - 8, 0);
    tail.extend_from_slice(&(input.len() as u64).wrapping_mul(8).to_be_bytes());
    let blocks = blocks.iter().chain(tail.as_chunks::<64>().0);
    let state = blocks.fold(INITIAL, |state, block| compress(state, block, &constants));
    state[..7].iter().flat_map(|word| word.to_be_bytes()).collect()
}

fn compress(state: [u32; 8], block: &[u8; 64], constants: &[u32]) -> [u32; 8] {
    let sum = |terms: &[u32]| terms.iter().fold(0_u32, |sum, term| sum.wrapping_add(*term));
    let mut words = [0; 64];
    words.iter_mut().zip(block.as_chunks::<4>().0).for_each(|(word, bytes)| *word = u32::from_be_bytes(*bytes));
    for at in 16..64 {
        let (x, y) = (words[at - 15], words[at - 2]);
        let of_x = x.rotate_right(7) ^ x.rotate_right(18) ^ (x >> 3);
        let of_y = y.rotate_right(17) ^ y.rotate_right(19) ^ (y >> 10);
        words[at] = sum(&[words[at - 16], of_x, words[at - 7], of_y]);
    }
    let mixed = words.iter().zip(constants).fold(state, |[a, b, c, d, e, f, g, h], (word, constant)| {
        let of_e = e.rotate_right(6) ^ e.rotate_right(11) ^ e.rotate_right(25);
        let of_a = a.rotate_right(2) ^ a.rotate_right(13) ^ a.rotate_right(22);
        let first = sum(&[h, of_e, (e & f) ^ (!e & g), *constant, *word]);
        [sum(&[first, of_a, (a & b) ^ (a & c) ^ (b & c)]), a, b, c, d.wrapping_add(first), e, f, g]
    });
    std::array::from_fn(|at| state[at].wrapping_add(mixed[at]))
}
