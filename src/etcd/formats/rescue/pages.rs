//! Finds the pages of a damaged database that can still be read, and their places in its tree.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashSet},
};

use super::NoRescue;
use crate::{
    bolt::{BoltReader, Element, Node, Pages, Reached},
    database::{Database, ReadError},
    log_entry::{Effect, LogEntry},
    protobuf::{Message, number_field},
    rows::{
        APPLIED_INDEX, Change, Pair, Position, assemble, lacks_rows_between, lease_id, row_key,
        summarize,
    },
};

pub(super) const KEYS: &str = "key";

/// The pairs of a bucket other than that of the keys.
pub(crate) type Bucket = BTreeMap<Vec<u8>, Vec<u8>>;

/// A row of the keys stays on its page, so its value is not kept.
#[derive(Clone)]
pub(super) struct Row {
    pub key: Vec<u8>,
    pub change: Change,
    /// The offset and the length of its message in the file.
    pub place: (u64, usize),
}

pub(super) enum Stored {
    Row(Box<Row>),
    Other { key: Vec<u8>, value: Vec<u8> },
}

fn keep(key: &[u8], value: &[u8], offset: u64) -> Stored {
    match summarize(key, value) {
        Pair::Change(change) => Stored::Row(Box::new(Row {
            key: Message::parse(value).unwrap_or_default().bytes(1).to_vec(),
            change,
            place: (offset, value.len()),
        })),
        _ => Stored::Other {
            key: key.to_vec(),
            value: value.to_vec(),
        },
    }
}

/// Reads a file that arrives in pieces of any size.
pub struct RescueReader(BoltReader<Stored>);

impl Default for RescueReader {
    fn default() -> Self {
        Self(BoltReader::for_damage(keep))
    }
}

/// The rows between these two are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    pub(super) after: Position,
    /// `None` at the end.
    pub(super) before: Option<Position>,
}

/// A page with rows in their order.
#[derive(Clone)]
pub(super) struct Leaf {
    /// `None` if the rows are so few that they are inside the root.
    pub page: Option<u64>,
    pub rows: Vec<Row>,
    /// True if the copy drops its last rows.
    pub is_cut: bool,
}

impl Leaf {
    fn of(page: Option<u64>, elements: &[Element<Stored>]) -> Option<Self> {
        let rows = elements.iter().map(|element| match element {
            Element::Pair(Stored::Row(row)) => Some(Row::clone(row)),
            _ => None,
        });
        let rows: Vec<_> = rows.collect::<Option<_>>()?;
        let is_sorted = rows.is_sorted_by(|one, next| one.change.at < next.change.at);
        (is_sorted && !rows.is_empty()).then_some(Self {
            page,
            rows,
            is_cut: false,
        })
    }

    pub fn first(&self) -> Position {
        self.rows.first().map_or((0, 0), |row| row.change.at)
    }

    pub fn last(&self) -> Position {
        self.rows.last().map_or((0, 0), |row| row.change.at)
    }

    /// The key of its first row, by which a branch finds it.
    pub fn separator(&self) -> Vec<u8> {
        let first = self.rows.first();
        let is_deletion = first.is_some_and(|row| row.change.is_deletion());
        row_key(self.first(), is_deletion)
    }

    pub fn end_before(&mut self, end: Position) {
        let kept = self.rows.partition_point(|row| row.change.at < end);
        self.is_cut |= kept < self.rows.len();
        self.rows.truncate(kept);
    }
}

/// Leaves a lease that is there already as it is.
pub(super) fn add_lease(buckets: &mut BTreeMap<Vec<u8>, Bucket>, id: u64, seconds: u64) {
    let lease = [number_field(1, id), number_field(2, seconds.max(1))].concat();
    let leases = buckets.entry(b"lease".into()).or_default();
    leases.entry(id.to_be_bytes().into()).or_insert(lease);
}

/// What the patched copy has.
pub(super) struct Contents<'a> {
    pub leaves: Vec<Leaf>,
    /// The page of the leaf that was inside the root.
    pub inline_page: &'a [u8],
    /// New rows, after all others.
    pub added: Bucket,
    /// The messages that replace those of wrong rows, by their offsets.
    pub mended: Vec<(u64, Vec<u8>)>,
    pub buckets: BTreeMap<Vec<u8>, Bucket>,
}

impl Contents<'_> {
    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        self.leaves.iter().flat_map(|leaf| &leaf.rows)
    }

    pub fn set_meta(&mut self, key: &[u8], value: Vec<u8>) {
        let meta = self.buckets.entry(b"meta".into()).or_default();
        meta.insert(key.into(), value);
    }

    /// Also returns the first fault of its history.
    pub fn database(&self) -> (Database, Option<ReadError>) {
        let pairs = |bucket: &Bucket| -> Vec<_> {
            let pairs = bucket.iter();
            pairs.map(|(key, value)| summarize(key, value)).collect()
        };
        let rows = self.rows().map(|row| Pair::Change(row.change.clone()));
        let keys = (KEYS.as_bytes(), rows.chain(pairs(&self.added)).collect());
        let others = (self.buckets.iter()).map(|(name, bucket)| (&name[..], pairs(bucket)));
        let all: Vec<_> = others.chain([keys]).collect();
        let all = all
            .iter()
            .map(|(name, pairs)| (*name, pairs.iter().collect()));
        assemble(all.collect())
    }
}

pub(super) struct IntactPages {
    pub page_size: usize,
    pub count: u64,
    /// True if both meta pages prove that the root is the newest one. Otherwise etcd may have freed any of these pages.
    pub is_current: bool,
    /// The leaves of the keys in their order. `None` stands for an unreadable part of the tree.
    leaves: Vec<Option<Leaf>>,
    inline_page: Vec<u8>,
    /// The leaves outside the tree. They are below an unreadable branch, or were freed.
    loose: Vec<Leaf>,
    buckets: BTreeMap<Vec<u8>, Bucket>,
    /// The names of those that lack a part.
    incomplete: BTreeSet<Vec<u8>>,
}

/// The buckets below a root, each with its own root and its raw value.
type Root<'a> = BTreeMap<&'a [u8], (&'a Node<Stored>, &'a [u8])>;

fn root_at(pages: &Pages<Stored>, page: u64) -> Option<Root<'_>> {
    let node = pages.nodes.get(&page)?;
    // The trees of the keys are large, and begin with a number.
    if !node.first_key().first()?.is_ascii_alphabetic() {
        return None;
    }
    let mut root = Root::new();
    for leaf in pages.leaves(node, &mut HashSet::new()) {
        for element in leaf.ok()?.elements {
            let Element::Bucket {
                name,
                root: own,
                value,
            } = element
            else {
                return None;
            };
            root.insert(name, (own, value));
        }
    }
    let has = |name: &str| root.contains_key(name.as_bytes());
    (has(KEYS) && has("meta") && has("auth")).then_some(root)
}

/// Returns the pairs that can be read, and whether that is all of them.
fn read_bucket(pages: &Pages<Stored>, name: &[u8], root: &Node<Stored>) -> (Bucket, bool) {
    let fits = |key: &[u8], value: &[u8]| match name {
        b"lease" => key.len() == 8,
        b"authUsers" | b"authRoles" => Message::parse(value).is_some_and(|one| one.bytes(1) == key),
        _ => !key.is_empty(),
    };
    let pairs_of = |leaf: Reached<'_, Stored>| {
        let pairs = leaf.elements.iter().map(|element| match element {
            Element::Pair(Stored::Other { key, value }) if fits(key, value) => {
                Some((key.clone(), value.clone()))
            }
            _ => None,
        });
        pairs.collect::<Option<Vec<_>>>()
    };
    let (mut bucket, mut is_whole) = (Bucket::new(), true);
    for leaf in pages.leaves(root, &mut HashSet::new()) {
        match leaf.ok().and_then(pairs_of) {
            Some(pairs) => bucket.extend(pairs),
            None => is_whole = false,
        }
    }
    bucket.retain(|key, value| name != b"lease" || lease_id(key, value).is_some());
    (bucket, is_whole)
}

fn applied_index(pages: &Pages<Stored>, root: &Root<'_>) -> Option<u64> {
    let (meta, _) = read_bucket(pages, b"meta", root.get(&b"meta"[..])?.0);
    Some(u64::from_be_bytes(*meta.get(APPLIED_INDEX)?.first_chunk()?))
}

/// Returns the newest root, and whether that is proven.
fn choose_root(pages: &Pages<Stored>, log_end: Option<u64>) -> Option<(Root<'_>, bool)> {
    let named = |place: usize| root_at(pages, *pages.roots.get(place)?);
    let index = |root: &Root<'_>| applied_index(pages, root);
    match (named(0), named(1)) {
        // A page that was never written can still have an earlier root.
        (Some(newest), Some(older)) if index(&newest) < index(&older) => Some((older, false)),
        (Some(newest), _) => Some((newest, pages.roots.len() == 2)),
        (None, Some(older)) => Some((older, false)),
        (None, None) => {
            let all = pages.nodes.keys().filter_map(|page| root_at(pages, *page));
            // A restore begins the indexes again, so a freed root from before it can have a higher one.
            let best = all.max_by_key(|root| (index(root) <= log_end, index(root)))?;
            Some((best, false))
        }
    }
}

impl RescueReader {
    pub fn feed(&mut self, piece: &[u8]) {
        // Only a reader of intact files refuses anything.
        let _ = self.0.feed(piece);
    }

    /// `log_end` is the index of the last entry in the member's log.
    pub(super) fn finish(self, log_end: Option<u64>) -> Result<IntactPages, NoRescue> {
        let pages = self.0.finish().map_err(|_| NoRescue::NoRoot)?;
        let (root, is_current) = choose_root(&pages, log_end).ok_or(NoRescue::NoRoot)?;
        let mut intact = IntactPages {
            page_size: pages.size,
            count: pages.count,
            is_current,
            leaves: Vec::new(),
            inline_page: Vec::new(),
            loose: Vec::new(),
            buckets: BTreeMap::new(),
            incomplete: BTreeSet::new(),
        };
        for (name, (node, value)) in root {
            if name == KEYS.as_bytes() {
                intact.leaves = key_leaves(&pages, node);
                intact.inline_page = value.get(16..).unwrap_or_default().to_vec();
                continue;
            }
            let (bucket, is_whole) = read_bucket(&pages, name, node);
            intact.buckets.insert(name.to_vec(), bucket);
            if !is_whole {
                intact.incomplete.insert(name.to_vec());
            }
        }
        let used = intact.leaves.iter().flatten().map(|leaf| leaf.page);
        let used: BTreeSet<_> = used.flatten().collect();
        let others = pages.nodes.iter().filter(|(page, _)| !used.contains(page));
        intact.loose = others
            .filter_map(|(page, node)| match node {
                Node::Leaf { elements, .. } => Leaf::of(Some(*page), elements),
                Node::Branch(_) => None,
            })
            .collect();
        (intact.loose).sort_by_key(|leaf| (leaf.first(), Reverse(leaf.last()), leaf.page));
        Ok(intact)
    }
}

fn key_leaves(pages: &Pages<Stored>, root: &Node<Stored>) -> Vec<Option<Leaf>> {
    if matches!(root, Node::Leaf { elements, .. } if elements.is_empty()) {
        return Vec::new();
    }
    let leaves = pages.leaves(root, &mut HashSet::new()).into_iter();
    leaves
        .map(|leaf| {
            leaf.ok()
                .and_then(|leaf| Leaf::of(leaf.page, leaf.elements))
        })
        .collect()
}

impl IntactPages {
    pub fn is_whole(&self, bucket: &str) -> bool {
        !self.incomplete.contains(bucket.as_bytes())
    }

    /// Adds the leases of keys that the log has granted, and has not revoked.
    pub fn add_leases(&mut self, entries: &[(u64, &LogEntry)]) {
        let used: BTreeSet<_> = self.rows().map(|row| row.change.version.lease).collect();
        let mut leases = BTreeMap::new();
        for (_, entry) in entries {
            match entry.effect {
                Some(Effect::Grant { lease, seconds }) if used.contains(&lease) => {
                    _ = leases.entry(lease).or_insert(seconds);
                }
                Some(Effect::Revoke(lease)) => _ = leases.remove(&lease),
                _ => {}
            }
        }
        for (id, seconds) in leases {
            add_lease(&mut self.buckets, id, seconds);
        }
    }

    pub fn has_all_users(&self) -> bool {
        self.is_whole("authUsers") && self.is_whole("authRoles")
    }

    /// The database without its keys.
    pub fn settings(&self) -> Database {
        self.contents(Vec::new()).database().0
    }

    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        self.leaves.iter().flatten().flat_map(|leaf| &leaf.rows)
    }

    pub fn gaps(&self) -> Vec<Gap> {
        let compacted = self.settings().compacted;
        let (mut gaps, mut after, mut is_lost) = (Vec::new(), (0, 0), false);
        for leaf in &self.leaves {
            let Some(leaf) = leaf else {
                is_lost = true;
                continue;
            };
            for Row { change, .. } in &leaf.rows {
                if is_lost || lacks_rows_between(after, change.at, compacted) {
                    let before = Some(change.at);
                    gaps.push(Gap { after, before });
                }
                (after, is_lost) = (change.at, false);
            }
        }
        gaps.extend(is_lost.then_some(Gap {
            after,
            before: None,
        }));
        gaps
    }

    fn contents(&self, leaves: Vec<Leaf>) -> Contents<'_> {
        Contents {
            leaves,
            inline_page: &self.inline_page,
            added: Bucket::new(),
            mended: Vec::new(),
            buckets: self.buckets.clone(),
        }
    }

    /// The rows up to a revision.
    pub fn up_to(&self, revision: u64) -> Contents<'_> {
        let mut leaves: Vec<_> = self.leaves.iter().flatten().cloned().collect();
        for leaf in &mut leaves {
            leaf.end_before((revision.saturating_add(1), 0));
        }
        leaves.retain(|leaf| !leaf.rows.is_empty());
        self.contents(leaves)
    }

    /// All rows of the tree, and those of loose leaves in its gaps. A row never changes, so of two leaves that overlap, the
    /// first one can end where the second begins.
    pub fn with_freed_leaves(&self, gaps: &[Gap]) -> Contents<'_> {
        let mut leaves: Vec<_> = self.leaves.iter().flatten().cloned().collect();
        for gap in gaps {
            let mut reached = gap.after;
            for leaf in &self.loose {
                let is_inside = leaf.first() > gap.after
                    && gap.before.is_none_or(|before| leaf.first() < before);
                if is_inside && leaf.last() > reached {
                    reached = leaf.last();
                    leaves.push(leaf.clone());
                }
            }
        }
        leaves.sort_by_key(Leaf::first);
        let starts: Vec<_> = leaves.iter().skip(1).map(Leaf::first).collect();
        for (leaf, next) in leaves.iter_mut().zip(starts) {
            leaf.end_before(next);
        }
        leaves.retain(|leaf| !leaf.rows.is_empty());
        self.contents(leaves)
    }
}
