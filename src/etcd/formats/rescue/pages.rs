//! Finds the pages of a damaged database that can still be read, and their places in its tree.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::NoRescue;
use crate::{
    bolt::{BoltReader, Element, LoosePages, Node},
    database::{Change, Database, Pair, assemble, summarize},
    protobuf::Message,
};

pub(super) const KEYS: &str = "key";

/// A revision, and the place within its transaction.
pub(super) type Position = (u64, u64);
/// The pairs of a bucket other than that of the keys.
pub(super) type Bucket = BTreeMap<Vec<u8>, Vec<u8>>;

/// A row of the keys stays on its page, so its value is not kept.
pub(super) enum Stored {
    Row { key: Vec<u8>, change: Change },
    Other { key: Vec<u8>, value: Vec<u8> },
}

fn keep(key: &[u8], value: &[u8]) -> Stored {
    match summarize(key, value) {
        Pair::Change(change) => Stored::Row {
            key: Message::parse(value).unwrap_or_default().bytes(1).to_vec(),
            change,
        },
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
    pub rows: Vec<(Vec<u8>, Change)>,
    /// True if the copy drops its last rows.
    pub is_cut: bool,
}

impl Leaf {
    fn of(page: Option<u64>, node: &Node<Stored>) -> Option<Self> {
        let Node::Leaf(elements) = node else {
            return None;
        };
        let rows = elements.iter().map(|element| match element {
            Element::Pair(Stored::Row { key, change }) => Some((key.clone(), change.clone())),
            _ => None,
        });
        let rows: Vec<_> = rows.collect::<Option<_>>()?;
        let is_sorted = rows.is_sorted_by(|one, next| one.1.at < next.1.at);
        (is_sorted && !rows.is_empty()).then_some(Self {
            page,
            rows,
            is_cut: false,
        })
    }

    pub fn first(&self) -> Position {
        self.rows.first().map_or((0, 0), |(_, change)| change.at)
    }

    pub fn last(&self) -> Position {
        self.rows.last().map_or((0, 0), |(_, change)| change.at)
    }

    /// The key of its first row, by which a branch finds it.
    pub fn separator(&self) -> Vec<u8> {
        let first = self.rows.first();
        let is_deletion = first.is_some_and(|(_, change)| change.value_crc.is_none());
        row_key(self.first(), is_deletion)
    }

    pub fn end_before(&mut self, end: Position) {
        let kept = self.rows.partition_point(|(_, change)| change.at < end);
        self.is_cut |= kept < self.rows.len();
        self.rows.truncate(kept);
    }
}

pub(super) fn row_key((revision, place): Position, is_deletion: bool) -> Vec<u8> {
    let mark: &[u8] = if is_deletion { b"t" } else { b"" };
    [
        &revision.to_be_bytes()[..],
        b"_",
        &place.to_be_bytes(),
        mark,
    ]
    .concat()
}

/// What the patched copy has.
pub(super) struct Contents<'a> {
    pub leaves: Vec<Leaf>,
    /// The page of the leaf that was inside the root.
    pub inline_page: &'a [u8],
    /// New rows, after all others.
    pub added: Bucket,
    pub buckets: BTreeMap<Vec<u8>, Bucket>,
}

impl Contents<'_> {
    pub fn rows(&self) -> impl Iterator<Item = &(Vec<u8>, Change)> {
        self.leaves.iter().flat_map(|leaf| &leaf.rows)
    }

    pub fn database(&self) -> Option<Database> {
        let pairs = |bucket: &Bucket| -> Vec<_> {
            let pairs = bucket.iter();
            pairs.map(|(key, value)| summarize(key, value)).collect()
        };
        let rows = self.rows().map(|(_, change)| Pair::Change(change.clone()));
        let keys = (KEYS.into(), rows.chain(pairs(&self.added)).collect());
        let others = (self.buckets.iter()).map(|(name, bucket)| (name.clone(), pairs(bucket)));
        assemble(others.chain([keys]).collect()).ok()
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

/// A leaf of a tree: its page, and the key under which its branch has it.
struct Reached<'a> {
    page: Option<u64>,
    separator: Option<&'a [u8]>,
    node: &'a Node<Stored>,
}

/// Returns the leaves below a node in their order, and `None` for each page that cannot be read.
fn walk<'a>(pages: &'a LoosePages<Stored>, root: &'a Node<Stored>) -> Vec<Option<Reached<'a>>> {
    let (mut leaves, mut seen) = (Vec::new(), BTreeSet::new());
    let mut pending = vec![(None, None, Some(root))];
    while let Some((page, separator, node)) = pending.pop() {
        match node {
            Some(Node::Branch(children)) => {
                for (key, child) in children.iter().rev() {
                    let node = pages.nodes.get(child).filter(|_| seen.insert(*child));
                    let key = Some(&key[..]).filter(|key| !key.is_empty());
                    pending.push((Some(*child), key, node));
                }
            }
            node => leaves.push(node.map(|node| Reached {
                page,
                separator,
                node,
            })),
        }
    }
    leaves
}

/// The buckets below a root, each with its own root and its raw value.
type Root<'a> = BTreeMap<&'a [u8], (&'a Node<Stored>, &'a [u8])>;

fn root_at(pages: &LoosePages<Stored>, page: u64) -> Option<Root<'_>> {
    let node = pages.nodes.get(&page)?;
    // The branches of the keys are large, and begin with a number.
    if let Node::Branch(children) = node
        && !children.first()?.0.first()?.is_ascii_alphabetic()
    {
        return None;
    }
    let mut root = Root::new();
    for leaf in walk(pages, node) {
        let Node::Leaf(elements) = leaf?.node else {
            return None;
        };
        for element in elements {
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
fn read_bucket(pages: &LoosePages<Stored>, name: &[u8], root: &Node<Stored>) -> (Bucket, bool) {
    let fits = |key: &[u8], value: &[u8]| match name {
        b"lease" => key.len() == 8 && Message::parse(value).is_some(),
        b"authUsers" | b"authRoles" => Message::parse(value).is_some_and(|one| one.bytes(1) == key),
        _ => !key.is_empty(),
    };
    let pairs_of = |leaf: Reached<'_>| {
        let Node::Leaf(elements) = leaf.node else {
            return None;
        };
        let pairs = elements.iter().map(|element| match element {
            Element::Pair(Stored::Other { key, value }) if fits(key, value) => {
                Some((key.clone(), value.clone()))
            }
            _ => None,
        });
        let pairs: Vec<_> = pairs.collect::<Option<_>>()?;
        let first = pairs.first().map(|(key, _)| &key[..]);
        (leaf.separator.is_none() || leaf.separator == first).then_some(pairs)
    };
    let (mut bucket, mut is_whole) = (Bucket::new(), true);
    for leaf in walk(pages, root) {
        match leaf.and_then(pairs_of) {
            Some(pairs) => bucket.extend(pairs),
            None => is_whole = false,
        }
    }
    (bucket, is_whole)
}

pub(super) const APPLIED_INDEX: &[u8] = b"consistent_index";

fn applied_index(pages: &LoosePages<Stored>, root: &Root<'_>) -> Option<u64> {
    let (meta, _) = read_bucket(pages, b"meta", root.get(&b"meta"[..])?.0);
    Some(u64::from_be_bytes(*meta.get(APPLIED_INDEX)?.first_chunk()?))
}

/// Returns the newest root, and whether that is proven.
fn choose_root(pages: &LoosePages<Stored>, log_end: Option<u64>) -> Option<(Root<'_>, bool)> {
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
        let pages = self.0.into_pages().ok_or(NoRescue::NoRoot)?;
        let (root, is_current) = choose_root(&pages, log_end).ok_or(NoRescue::NoRoot)?;
        let mut intact = IntactPages {
            page_size: pages.page_size,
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
            .filter_map(|(page, node)| Leaf::of(Some(*page), node))
            .collect();
        (intact.loose).sort_by_key(|leaf| (leaf.first(), Reverse(leaf.last()), leaf.page));
        Ok(intact)
    }
}

/// A page can be readable, and yet have the contents that it had before it was freed. Its branch then has another key for it.
fn key_leaves(pages: &LoosePages<Stored>, root: &Node<Stored>) -> Vec<Option<Leaf>> {
    if matches!(root, Node::Leaf(rows) if rows.is_empty()) {
        return Vec::new();
    }
    let mut last = (0, 0);
    let leaves = walk(pages, root).into_iter().map(|reached| {
        let reached = reached?;
        let leaf = Leaf::of(reached.page, reached.node)?;
        let is_expected = reached.separator.is_none_or(|key| key == leaf.separator());
        if !is_expected || leaf.first() <= last {
            return None;
        }
        last = leaf.last();
        Some(leaf)
    });
    leaves.collect()
}

impl IntactPages {
    pub fn is_whole(&self, bucket: &str) -> bool {
        !self.incomplete.contains(bucket.as_bytes())
    }

    pub fn has_all_users(&self) -> bool {
        self.is_whole("authUsers") && self.is_whole("authRoles")
    }

    /// The database without its keys.
    pub fn settings(&self) -> Database {
        self.contents(Vec::new()).database().unwrap_or_default()
    }

    pub fn rows(&self) -> impl Iterator<Item = &(Vec<u8>, Change)> {
        self.leaves.iter().flatten().flat_map(|leaf| &leaf.rows)
    }

    pub fn gaps(&self) -> Vec<Gap> {
        // Each write has the next revision, and only a compaction removes rows. The first write has revision 2.
        let compacted = self.settings().compacted.max(1);
        let (mut gaps, mut after, mut is_lost) = (Vec::new(), (0, 0), false);
        for leaf in &self.leaves {
            let Some(leaf) = leaf else {
                is_lost = true;
                continue;
            };
            if is_lost || leaf.first().0 > after.0.max(compacted) + 1 {
                let before = Some(leaf.first());
                gaps.push(Gap { after, before });
            }
            (after, is_lost) = (leaf.last(), false);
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
            buckets: self.buckets.clone(),
        }
    }

    /// The rows up to a revision.
    pub fn up_to(&self, revision: u64) -> Contents<'_> {
        let mut leaves: Vec<_> = self.leaves.iter().flatten().cloned().collect();
        for leaf in &mut leaves {
            leaf.end_before((revision + 1, 0));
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
        self.contents(leaves)
    }
}
