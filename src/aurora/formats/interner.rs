//! Interns texts and resource amounts: stores each only once, and identifies it by a number.
//!
//! This holds a million task ids or host names in a single text with a hash table, which needs about 30 bytes
//! per text besides the text itself. Numbers are assigned in order, from 0. Entries are never removed.

use std::{collections::BTreeMap, hash::BuildHasher, ops::Range};

use foldhash::quality::FixedState;
use hashbrown::HashTable;

/// Does not depend on the process, so that the same input gives the same result.
const HASH: FixedState = FixedState::with_seed(0x6e61_6d65);

/// Number of a text in one [`Interner`].
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Symbol(pub u32);

impl Symbol {
    /// Returns the number as an index into other lists.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// There is no space for another text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("more than {} bytes of names", u32::MAX)]
pub struct InternerFull;

/// Texts without duplicates.
#[derive(Debug, Clone, Default)]
pub struct Interner {
    text: String,
    ends: Vec<u32>,
    /// Keeps each hash, so that the table can grow without reading the texts again.
    index: HashTable<(u64, Symbol)>,
}

impl PartialEq for Interner {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Interner {
    /// Returns the text with this number; empty for an unknown number.
    #[inline]
    pub fn get(&self, sym: Symbol) -> &str {
        self.text.get(self.range(sym)).unwrap_or_default()
    }

    #[inline]
    fn range(&self, sym: Symbol) -> Range<usize> {
        let index = sym.index();
        let before = index
            .checked_sub(1)
            .and_then(|before| self.ends.get(before));
        let start = before.copied().unwrap_or(0);
        start as usize..self.ends.get(index).copied().unwrap_or(start) as usize
    }

    /// Returns the number of this text, if it exists.
    pub fn find(&self, text: &str) -> Option<Symbol> {
        self.find_hashed(text, HASH.hash_one(text))
    }

    fn find_hashed(&self, text: &str, hash: u64) -> Option<Symbol> {
        let hit = self.index.find(hash, |entry| {
            entry.0 == hash
                && self.text.as_bytes().get(self.range(entry.1)) == Some(text.as_bytes())
        })?;
        Some(hit.1)
    }

    /// Adds a text if it is new, and returns its number.
    pub fn intern(&mut self, text: &str) -> Result<Symbol, InternerFull> {
        let hash = HASH.hash_one(text);
        if let Some(sym) = self.find_hashed(text, hash) {
            return Ok(sym);
        }
        // If the texts fit into 32 bits, their number does too.
        let end = u32::try_from(self.text.len() + text.len()).map_err(|_| InternerFull)?;
        let sym = Symbol(self.ends.len() as u32);
        self.text.push_str(text);
        self.ends.push(end);
        self.index.insert_unique(hash, (hash, sym), |entry| entry.0);
        Ok(sym)
    }

    /// Every text, in the order of the numbers.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.ends.len()).map(|index| self.get(Symbol(index as u32)))
    }
}

/// Cores, MiB of memory and MiB of disk of one task.
pub type TaskResources = (Option<f64>, Option<f64>, Option<f64>);

/// Resource amounts without duplicates, since few tasks differ.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ResourceInterner {
    symbols: BTreeMap<[u64; 3], Symbol>,
    values: Vec<TaskResources>,
}

impl ResourceInterner {
    /// The amount of this number.
    pub fn get(&self, sym: Symbol) -> TaskResources {
        self.values.get(sym.index()).copied().unwrap_or_default()
    }

    /// The number of this amount.
    pub fn intern(&mut self, amount: TaskResources) -> Result<Symbol, InternerFull> {
        let key = [amount.0, amount.1, amount.2].map(|value| value.map_or(u64::MAX, f64::to_bits));
        if let Some(sym) = self.symbols.get(&key) {
            return Ok(*sym);
        }
        let sym = Symbol(u32::try_from(self.values.len()).map_err(|_| InternerFull)?);
        self.symbols.insert(key, sym);
        self.values.push(amount);
        Ok(sym)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_text_is_interned_once_and_can_be_looked_up() {
        let mut names = Interner::default();
        assert_eq!(names.find("x"), None);
        for _ in 0..2 {
            for n in 0..5000_u32 {
                assert_eq!(names.intern(&format!("name {n}")), Ok(Symbol(n)));
            }
        }
        let empty = names.intern("").unwrap();
        assert_eq!((names.get(empty), names.iter().count()), ("", 5001));
        assert_eq!(names.find("name 4999"), Some(Symbol(4999)));
        assert_eq!(names.find("name 5000"), None);
        assert_eq!(names.get(Symbol(9_999_999)), "");
        assert_eq!(names.iter().nth(17), Some("name 17"));
    }
}
