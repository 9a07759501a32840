//! Calculates a digest of values, to compare the entries of two replicas.
//!
//! The digest has 64 bits and is the same on every machine. It detects damage, not forgery: two different
//! values have the same digest once in 2^64. It is not cryptographic, because every byte of a log goes through
//! it.

/// Odd constants with balanced bits.
const KEYS: [u64; 4] = [
    0x9e37_79b9_7f4a_7c15,
    0xd6e8_feb8_6659_fd93,
    0xa076_1d64_78bd_642f,
    0xe703_7ed1_a0b4_28db,
];

/// Multiplies two words, and combines both halves of the product.
fn mix(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    product as u64 ^ (product >> 64) as u64
}

fn padded_word(bytes: &[u8]) -> u64 {
    let mut word = [0; 8];
    for (to, from) in word.iter_mut().zip(bytes) {
        *to = *from;
    }
    u64::from_le_bytes(word)
}

/// Returns the digest of bytes. Their length is part of it.
pub(crate) fn digest(bytes: &[u8]) -> u64 {
    let [_, _, c, d] = KEYS;
    // Four independent products at a time, so that the processor can calculate them in parallel.
    let mut lanes = KEYS;
    let (chunks, rest) = bytes.as_chunks::<64>();
    for chunk in chunks {
        let (pairs, _) = chunk.as_chunks::<16>();
        for ((lane, key), pair) in lanes.iter_mut().zip(KEYS).zip(pairs) {
            let both = u128::from_le_bytes(*pair);
            *lane = mix(
                both as u64 ^ *lane,
                (both >> 64) as u64 ^ key.rotate_left(32),
            );
        }
    }
    let mut state = lanes
        .iter()
        .fold(0, |sum: u64, lane| sum.rotate_left(23) ^ lane);
    for piece in rest.chunks(8) {
        state = mix(state ^ padded_word(piece), c);
    }
    mix(state ^ bytes.len() as u64, d)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bit_and_every_length_changes_the_digest() {
        let base: Vec<u8> = (1..=100_u8).collect();
        let mut seen = std::collections::BTreeSet::from([digest(&base)]);
        for bit in 0..base.len() * 8 {
            let mut changed = base.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(seen.insert(digest(&changed)), "{bit}");
        }
        for len in 0..base.len() {
            assert!(seen.insert(digest(&base[..len])), "{len}");
            assert!(
                seen.insert(digest(&vec![0; len])) || len == 0,
                "{len} zeros"
            );
        }
    }
}
