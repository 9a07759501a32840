//! Sorts lists with one copy of the algorithm.
//!
//! The compiler copies `slice::sort_by` for each call, about 5 kB each time. These methods are a little slower, so code
//! that sorts millions of items uses the standard ones.

use std::cmp::Ordering;

/// The stable sorts of a slice, with less machine code.
pub trait SortList<T> {
    fn sort_list_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn sort_list_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.sort_list_by(|a, b| key(a).cmp(&key(b)));
    }

    fn sort_list(&mut self)
    where
        T: Ord,
    {
        self.sort_list_by(T::cmp);
    }
}

impl<T> SortList<T> for [T] {
    fn sort_list_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = swaps_to_sort(self.len(), &mut |a, b| match (self.get(a), self.get(b)) {
            (Some(a), Some(b)) => compare(a, b),
            _ => Ordering::Equal,
        });
        for (position, other) in swaps.into_iter().enumerate() {
            self.swap(position, other);
        }
    }
}

/// Returns for each position, from the first to the last, the position to swap it with.
#[expect(clippy::indexing_slicing, reason = "all numbers are below `len`")]
fn swaps_to_sort(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut sorted: Vec<usize> = (0..len).collect();
    let (mut position_of, mut item_at) = (sorted.clone(), sorted.clone());
    sorted.sort_by(|a, b| compare(*a, *b));
    for (position, item) in sorted.iter_mut().enumerate() {
        let (other, displaced) = (position_of[*item], item_at[position]);
        (position_of[displaced], item_at[other]) = (other, displaced);
        *item = other;
    }
    sorted
}

#[cfg(test)]
mod tests {
    use super::SortList as _;

    #[test]
    fn the_order_matches_the_standard_stable_sort() {
        for len in 0..200_usize {
            let items = (0..len).map(|index| (index * (len + 7) * 31 % 13, index));
            let mut expected: Vec<_> = items.collect();
            let mut actual = expected.clone();
            expected.sort_by_key(|(key, _)| *key);
            actual.sort_list_by_key(|(key, _)| *key);
            assert_eq!(actual, expected);
        }
    }
}
