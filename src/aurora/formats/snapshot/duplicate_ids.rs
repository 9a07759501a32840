//! Finds repeated ids by fingerprints of 16 bytes.
//!
//! Two ids with the same fingerprint would count as one. Among a million ids, this is less likely than a memory error.

use foldhash::quality::FixedState;
use std::hash::{BuildHasher, Hasher};

/// The largest number of ids that are compared: four times those of a very large cluster, with 64 MiB of fingerprints.
pub(super) const FINGERPRINTS_MAX: u64 = 4_000_000;
/// The number of parts, by the first byte. Each is sorted separately, and fits into a processor's cache.
const PARTS: usize = 256;

const HIGH: FixedState = FixedState::with_seed(0x6964_7331);
const LOW: FixedState = FixedState::with_seed(0x6964_7332);

/// Fingerprints of ids.
pub(super) struct DuplicateIds {
    parts: Vec<Vec<u128>>,
    stored: u64,
    /// The number of ids that were not compared.
    pub(super) unchecked: u64,
}

impl Default for DuplicateIds {
    fn default() -> Self {
        Self {
            parts: vec![Vec::new(); PARTS],
            stored: 0,
            unchecked: 0,
        }
    }
}

fn hash(state: &FixedState, id: &str) -> u64 {
    let mut hasher = state.build_hasher();
    hasher.write(id.as_bytes());
    hasher.finish()
}

impl DuplicateIds {
    #[inline]
    pub(super) fn add(&mut self, id: &str) {
        if self.stored >= FINGERPRINTS_MAX {
            self.unchecked += 1;
            return;
        }
        let (high, low) = (hash(&HIGH, id), hash(&LOW, id));
        if let Some(part) = self.parts.get_mut((high >> 56) as usize) {
            self.stored += 1;
            part.push(u128::from(high) << 64 | u128::from(low));
        }
    }

    /// Returns how many ids had occurred before.
    pub(super) fn count(mut self) -> u64 {
        let mut duplicates = 0;
        for part in &mut self.parts {
            let total = part.len();
            part.sort_unstable();
            part.dedup();
            duplicates += (total - part.len()) as u64;
        }
        duplicates
    }
}
