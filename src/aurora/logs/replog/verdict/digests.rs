//! Digests of a replica's values, to compare replicas on different hosts.
//!
//! A learned value is the same on every replica, and a quorum accepted it before. If two learned values differ,
//! the log has split or a value is damaged. If fewer than a quorum have a learned position, disks lost it.

use thiserror::Error;

use crate::replog::{ActionKind, PositionSpan, ReplicaInspection, spans_of};

/// Maximum number of positions that are sent from a host or saved: about ten times as many as in a log of 250 MB.
const POSITIONS_MAX: usize = 1_000_000;
/// Size of one position: position, digest, learned or not.
const VALUE_BYTES: usize = 17;

/// One position of one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ValueDigest {
    position: u64,
    digest: u64,
    learned: bool,
}

/// All positions of one replica, ascending.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ValueDigests(Vec<ValueDigest>);

/// Why bytes are no valid list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ValueDigestsError {
    /// The length does not fit.
    #[error("{0} bytes are not a list of values")]
    Length(usize),
    /// The positions are not ascending.
    #[error("the positions do not ascend at {0}")]
    Order(u64),
}

impl ValueDigests {
    /// Creates the list for a directory; `None` if it has too many positions to send or save it.
    pub fn from_inspection(inspection: &ReplicaInspection) -> Option<Self> {
        (inspection.actions().len() <= POSITIONS_MAX).then(|| Self::without_limit(inspection))
    }

    /// Creates the list for a directory of any size. It needs less memory than the inspection.
    pub fn without_limit(inspection: &ReplicaInspection) -> Self {
        let values = inspection.actions().iter().map(|at| ValueDigest {
            position: at.position(),
            digest: at.digest ^ kind_digest(at.action.kind),
            learned: at.action.is_learned(),
        });
        Self(values.collect())
    }

    /// Serializes the list: 8 bytes of position, 8 bytes of digest (little endian), and one byte that is 1 if
    /// it is learned.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.0.len().saturating_mul(VALUE_BYTES));
        for value in &self.0 {
            bytes.extend(value.position.to_le_bytes());
            bytes.extend(value.digest.to_le_bytes());
            bytes.push(u8::from(value.learned));
        }
        bytes
    }

    /// Reads the result of [`Self::to_bytes`].
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ValueDigestsError> {
        let (parts, rest) = bytes.as_chunks::<VALUE_BYTES>();
        if !rest.is_empty() || parts.len() > POSITIONS_MAX {
            return Err(ValueDigestsError::Length(bytes.len()));
        }
        let mut values: Vec<ValueDigest> = Vec::with_capacity(parts.len());
        for part in parts {
            let (numbers, _) = part.as_chunks::<8>();
            let [position, digest] = numbers else {
                continue;
            };
            let [position, digest] = [*position, *digest].map(u64::from_le_bytes);
            if values.last().is_some_and(|last| last.position >= position) {
                return Err(ValueDigestsError::Order(position));
            }
            values.push(ValueDigest {
                position,
                digest,
                learned: part.last() == Some(&1),
            });
        }
        Ok(Self(values))
    }

    /// Returns whether this replica has the same values as `other` at all of these positions.
    pub(super) fn matches_at(&self, other: &Self, spans: &[PositionSpan]) -> bool {
        !spans.is_empty() && self.digests_at(spans).eq(other.digests_at(spans))
    }

    /// Returns the positions in these ranges, with their digests.
    fn digests_at(&self, spans: &[PositionSpan]) -> impl Iterator<Item = (u64, u64)> {
        self.0
            .iter()
            .filter(|value| spans.iter().any(|span| span.contains(value.position)))
            .map(|value| (value.position, value.digest))
    }

    /// Returns positions from `begin` on with different learned values. Earlier positions are truncated on one
    /// side, which returns blanks for them.
    pub(super) fn differing_positions(&self, other: &Self, begin: u64) -> Vec<PositionSpan> {
        let mut theirs = other.0.as_slice();
        let different = self.learned_from(begin).filter(|mine| {
            advance_to(&mut theirs, mine.position)
                .is_some_and(|their| their.learned && their.digest != mine.digest)
        });
        spans_of(different.map(|value| value.position))
    }

    fn learned_from(&self, begin: u64) -> impl Iterator<Item = &ValueDigest> {
        self.0
            .iter()
            .filter(move |value| value.learned && value.position >= begin)
    }
}

/// Skips the values before a position, and returns the value at that position.
fn advance_to(rest: &mut &[ValueDigest], position: u64) -> Option<ValueDigest> {
    while rest.first()?.position < position {
        rest.split_off_first();
    }
    rest.first()
        .copied()
        .filter(|value| value.position == position)
}

/// Returns learned positions of `own`, from `begin` on, that fewer than `quorum` of `all` have, even if `unknown` more
/// have them.
pub(super) fn positions_below_quorum(
    own: &ValueDigests,
    all: &[&ValueDigests],
    unknown: usize,
    quorum: usize,
    begin: u64,
) -> Vec<PositionSpan> {
    let mut rest: Vec<&[ValueDigest]> = all.iter().map(|values| values.0.as_slice()).collect();
    let positions = own.learned_from(begin).map(|value| value.position);
    spans_of(positions.filter(|position| {
        let holders = rest
            .iter_mut()
            .filter_map(|values_left| advance_to(values_left, *position));
        holders.count() + unknown < quorum
    }))
}

/// Returns a number that distinguishes types and truncations; 0 for an APPEND, whose bytes have a digest.
fn kind_digest(kind: Option<ActionKind>) -> u64 {
    // Random odd numbers, because they are combined with XOR.
    const NOP: u64 = 0x9e37_79b9_7f4a_7c15;
    const TOMBSTONE: u64 = 0xc2b2_ae3d_27d4_eb4f;
    const TRUNCATE: u64 = 0x1656_67b1_9e37_79f9;
    match kind {
        Some(ActionKind::Append { .. }) => 0,
        Some(ActionKind::Nop { tombstone: false }) => NOP,
        Some(ActionKind::Nop { tombstone: true }) => TOMBSTONE,
        Some(ActionKind::Truncate { to }) => TRUNCATE ^ to.wrapping_mul(NOP),
        None => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(list: &[(u64, u64, bool)]) -> ValueDigests {
        ValueDigests(
            list.iter()
                .map(|&(position, digest, learned)| ValueDigest {
                    position,
                    digest,
                    learned,
                })
                .collect(),
        )
    }

    #[test]
    fn values_differ_only_where_both_are_learned() {
        let one = values(&[
            (1, 1, true),
            (2, 2, true),
            (3, 3, false),
            (5, 5, true),
            (6, 6, true),
        ]);
        let other = values(&[
            (2, 9, true),
            (3, 9, true),
            (5, 9, true),
            (6, 9, true),
            (7, 7, true),
        ]);
        let spans = vec![
            PositionSpan { first: 2, last: 2 },
            PositionSpan { first: 5, last: 6 },
        ];
        assert_eq!(
            (
                one.differing_positions(&other, 0),
                other.differing_positions(&one, 2)
            ),
            (spans.clone(), spans)
        );
        assert_eq!(
            one.differing_positions(&other, 3),
            [PositionSpan { first: 5, last: 6 }]
        );
        assert_eq!(one.differing_positions(&one, 0), []);
    }

    #[test]
    fn positions_on_fewer_replicas_than_a_quorum_are_found() {
        let long = values(&[
            (1, 1, true),
            (2, 2, true),
            (3, 3, true),
            (4, 4, true),
            (5, 5, false),
        ]);
        let short = values(&[(1, 1, true), (2, 2, false)]);
        let spans =
            |unknown| positions_below_quorum(&long, &[&long, &short, &short], unknown, 2, 1);
        assert_eq!(spans(0), [PositionSpan { first: 3, last: 4 }]);
        assert_eq!(spans(1), []);
        assert_eq!(
            positions_below_quorum(&short, &[&long, &short], 0, 2, 0),
            []
        );
    }

    #[test]
    fn bytes_round_trip_and_nonsense_is_refused() {
        let some = values(&[(1, 7, true), (9, 8, false)]);
        assert_eq!(ValueDigests::from_bytes(&some.to_bytes()), Ok(some.clone()));
        assert_eq!(
            ValueDigests::from_bytes(&[0; 5]),
            Err(ValueDigestsError::Length(5))
        );
        let twice = [some.to_bytes(), some.to_bytes()].concat();
        assert_eq!(
            ValueDigests::from_bytes(&twice),
            Err(ValueDigestsError::Order(1))
        );
    }
}
