//! Measures and groups the parts of a line.

/// The number of characters in the longest text.
pub fn max_chars<'a>(texts: impl Iterator<Item = &'a String>) -> usize {
    texts.map(|text| text.chars().count()).max().unwrap_or(0)
}

pub fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

/// Groups values by their keys, so that they can share a line. The groups keep the order in which their keys came.
pub fn grouped<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(existing, _)| *existing == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

/// Each item once, in the order in which they came first.
pub fn unique<T: PartialEq>(items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    let groups = grouped(items.map(|item| (item, ())));
    groups.into_iter().map(|(item, _)| item)
}
