//! Writes a new tree for the intact leaves of a bbolt file. The leaves stay where they are, and every other page becomes free.

use super::pages::{Bucket, Contents, KEYS};
use crate::bolt::{BRANCH, HEADER, LEAF, MAGIC, Meta, meta_checksum};

const META: u64 = 4;
/// bbolt then finds the free pages itself.
const NO_FREELIST: u64 = u64::MAX;
/// Any number above 1 makes each branch worth its page, and these fit into one for the keys.
const CHILDREN_MAX: usize = 100;
const PAIRS_MAX: usize = 32;

/// The changes to a copy of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Patch {
    /// The copy is cut to this length first.
    pub length: u64,
    pub appended: Vec<u8>,
    /// Bytes that replace those at an offset.
    pub replaced: Vec<(u64, Vec<u8>)>,
}

/// The first key of a page, and its number.
type Child = (Vec<u8>, u64);

struct Writer {
    page_size: usize,
    first_page: u64,
    pages: Vec<u8>,
}

impl Patch {
    pub(super) fn new(contents: &Contents<'_>, page_size: usize, page_count: u64) -> Self {
        let mut writer = Writer {
            page_size,
            first_page: page_count,
            pages: Vec::new(),
        };
        let (mut replaced, mut leaves) = (contents.mended.clone(), Vec::new());
        for leaf in &contents.leaves {
            let (count, mut inline) = (leaf.rows.len(), contents.inline_page.to_vec());
            let behind_cut = (count + 1) * HEADER;
            match leaf.page.map(|page| page * page_size as u64) {
                _ if !leaf.is_cut => {}
                Some(start) => replaced.extend([
                    (start + 10, (count as u16).to_le_bytes().into()),
                    (start + behind_cut as u64, vec![0; HEADER]),
                ]),
                None => {
                    (inline.iter_mut().skip(behind_cut).take(HEADER)).for_each(|byte| *byte = 0);
                }
            }
            let inline = inline.get(HEADER..).unwrap_or_default();
            let page = (leaf.page).unwrap_or_else(|| writer.page(LEAF, count, inline));
            leaves.push((leaf.separator(), page));
        }
        leaves.extend(writer.leaves(&contents.added, false));
        let mut roots = vec![(KEYS.into(), writer.tree(leaves))];
        for (name, bucket) in &contents.buckets {
            let leaves = writer.leaves(bucket, false);
            roots.push((name.clone(), writer.tree(leaves)));
        }
        let roots = roots
            .into_iter()
            .map(|(name, root)| (name, bucket_at(root)));
        writer.finish(&roots.collect(), replaced)
    }

    /// Gives one bucket of a sound file these pairs. `root` has the raw value of each bucket.
    pub(crate) fn for_bucket(mut root: Bucket, name: &[u8], pairs: &Bucket, meta: Meta) -> Self {
        let mut writer = Writer {
            page_size: meta.page_size,
            first_page: meta.pages,
            pages: Vec::new(),
        };
        let leaves = writer.leaves(pairs, false);
        root.insert(name.to_vec(), bucket_at(writer.tree(leaves)));
        writer.finish(&root, Vec::new())
    }
}

fn bucket_at(root: u64) -> Vec<u8> {
    [root.to_le_bytes(), [0; 8]].concat()
}

fn page_header(page: u64, kind: u64, count: usize, overflow: usize) -> Vec<u8> {
    let (kind, count) = ((kind as u16).to_le_bytes(), (count as u16).to_le_bytes());
    [&page.to_le_bytes()[..], &kind, &count, &word(overflow)].concat()
}

fn word(number: usize) -> [u8; 4] {
    (number as u32).to_le_bytes()
}

impl Writer {
    fn finish(mut self, buckets: &Bucket, mut replaced: Vec<(u64, Vec<u8>)>) -> Patch {
        let leaves = self.leaves(buckets, true);
        let root = self.tree(leaves);
        for page in [0, 1] {
            replaced.push((page * self.page_size as u64, self.meta(page, root)));
        }
        Patch {
            length: self.first_page * self.page_size as u64,
            appended: self.pages,
            replaced,
        }
    }

    fn next_page(&self) -> u64 {
        self.first_page + (self.pages.len() / self.page_size) as u64
    }

    fn page(&mut self, kind: u64, count: usize, body: &[u8]) -> u64 {
        let (page, size) = (
            self.next_page(),
            (HEADER + body.len()).div_ceil(self.page_size),
        );
        let end = self.pages.len() + size * self.page_size;
        self.pages.extend(page_header(page, kind, count, size - 1));
        self.pages.extend(body);
        self.pages.resize(end, 0);
        page
    }

    fn leaves(&mut self, pairs: &Bucket, are_buckets: bool) -> Vec<Child> {
        let pairs: Vec<_> = pairs.iter().collect();
        let leaves = pairs.chunks(PAIRS_MAX).filter_map(|pairs| {
            let (mut elements, mut data) = (Vec::new(), Vec::new());
            for (place, (key, value)) in pairs.iter().enumerate() {
                let distance = (pairs.len() - place) * HEADER + data.len();
                let fields = [are_buckets.into(), distance, key.len(), value.len()];
                elements.extend(fields.into_iter().flat_map(word));
                data.extend([&key[..], value].concat());
            }
            let page = self.page(LEAF, pairs.len(), &[elements, data].concat());
            Some((pairs.first()?.0.clone(), page))
        });
        leaves.collect()
    }

    /// Returns the root above these leaves.
    fn tree(&mut self, mut level: Vec<Child>) -> u64 {
        while level.len() > 1 {
            let mut above = Vec::new();
            let mut rest = level.as_slice();
            while let Some((first, _)) = rest.first() {
                // bbolt panics at a branch with a single child.
                let count = match rest.len() {
                    few if few <= CHILDREN_MAX + 1 => few,
                    _ => CHILDREN_MAX,
                };
                let (children, later) = rest.split_at(count);
                above.push((first.clone(), self.branch(children)));
                rest = later;
            }
            level = above;
        }
        match level.first() {
            Some((_, root)) => *root,
            None => self.page(LEAF, 0, &[]),
        }
    }

    fn branch(&mut self, children: &[Child]) -> u64 {
        let (mut elements, mut keys) = (Vec::new(), Vec::new());
        for (place, (key, page)) in children.iter().enumerate() {
            let distance = (children.len() - place) * HEADER + keys.len();
            elements.extend([&word(distance)[..], &word(key.len()), &page.to_le_bytes()].concat());
            keys.extend(key);
        }
        self.page(BRANCH, children.len(), &[elements, keys].concat())
    }

    fn meta(&self, page: u64, root: u64) -> Vec<u8> {
        let (version, flags, sequence, transaction) = (2, 0, 0, page + 2);
        let mut meta = [MAGIC as usize, version, self.page_size, flags]
            .map(word)
            .concat();
        for number in [root, sequence, NO_FREELIST, self.next_page(), transaction] {
            meta.extend(number.to_le_bytes());
        }
        meta.extend(meta_checksum(&meta).to_le_bytes());
        [page_header(page, META, 0, 0), meta].concat()
    }
}
