//! Proposes the values of a member of which its host shows nothing, from those of another member.

use etcd_formats::member::ListedMember;
use text::units::host;

/// Adapts a value of the member `from` to the member `to`. It replaces the name and the address where they are whole words.
pub(super) fn adapt(value: &str, from: &ListedMember, to: &ListedMember) -> String {
    let address = |member: &ListedMember| Some(host::of_url(member.peers.first()?)?.host);
    let mut pairs = vec![(from.name.clone(), to.name.clone())];
    pairs.extend(address(from).zip(address(to)));
    // An address can begin with the name.
    pairs.sort_by_key(|(old, _)| std::cmp::Reverse(old.len()));
    let is_in_word = |char: char| char.is_ascii_alphanumeric();
    let (mut adapted, mut rest) = (String::new(), value);
    while let Some(next) = rest.chars().next() {
        let found = pairs.iter().find_map(|(old, new)| {
            let after = rest.strip_prefix(old.as_str())?;
            let is_word = !adapted.ends_with(is_in_word) && !after.starts_with(is_in_word);
            (is_word && !old.is_empty()).then_some((new, after))
        });
        match found {
            Some((new, after)) => (adapted, rest) = (adapted + new, after),
            None => {
                adapted.push(next);
                rest = rest.split_at(next.len_utf8()).1;
            }
        }
    }
    adapted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_and_addresses_are_replaced() {
        let [from, to] =
            ["e1=https://10.0.0.1:2380", "e2=https://10.0.0.2:2380"].map(ListedMember::from_entry);
        for (value, expected) in [
            ("/var/lib/etcd/e1.etcd", "/var/lib/etcd/e2.etcd"),
            ("/node1/e10/member-e1.pem", "/node1/e10/member-e2.pem"),
            ("https://10.0.0.1:2379", "https://10.0.0.2:2379"),
            ("https://10.0.0.15:2379", "https://10.0.0.15:2379"),
        ] {
            assert_eq!(adapt(value, &from, &to), expected);
        }
    }
}
