//! Reads a bbolt file in one pass, so that it can come through a pipe or from another host.
//!
//! The crates for bbolt need the whole file on this machine, and etcd's files contain secrets. This reader keeps a
//! summary of each page that looks like a node. At the end it follows the tree, which leaves out the free pages.

use std::collections::{HashMap, HashSet};

use crate::database::ReadError;

pub const MAGIC: u64 = 0xED0C_DAED;
/// The size of the header of a page, of an element, and of the header of a bucket.
pub const HEADER: usize = 16;
const PAGE_SIZES: [usize; 5] = [4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10];
/// Both meta pages are within this many bytes.
pub const HEAD_BYTES: usize = 65 << 10;
/// A leaf has a few values, and etcd recommends at most 10 MiB for one.
const NODE_BYTES_MAX: usize = 256 << 20;
pub const BRANCH: u64 = 1;
pub const LEAF: u64 = 2;

/// Turns a key, its value and the value's offset in the file into what is kept of them.
pub type Summarize<T> = fn(&[u8], &[u8], u64) -> T;

pub enum Node<T> {
    /// The first key of each child, and its page. The root of a bucket has no key.
    Branch(Vec<(Vec<u8>, u64)>),
    /// Its keys are in order.
    Leaf {
        first: Vec<u8>,
        last: Vec<u8>,
        elements: Vec<Element<T>>,
    },
}

impl<T> Node<T> {
    pub fn above(page: u64) -> Self {
        Self::Branch(vec![(Vec::new(), page)])
    }

    pub fn first_key(&self) -> &[u8] {
        match self {
            Self::Branch(children) => children.first().map_or(&[], |(key, _)| key),
            Self::Leaf { first, .. } => first,
        }
    }
}

pub enum Element<T> {
    Pair(T),
    Bucket {
        name: Vec<u8>,
        root: Node<T>,
        /// Only from a damaged file: its header, and its page if that is inside.
        value: Vec<u8>,
    },
}

/// Every page of a file that looks like a node, also the free ones.
pub struct Pages<T> {
    pub size: usize,
    pub count: u64,
    /// The root of each intact meta page, the newest first.
    pub roots: Vec<u64>,
    pub nodes: HashMap<u64, Node<T>>,
    /// For each node with more than one page, the page after it.
    ends: HashMap<u64, u64>,
}

/// A leaf of a tree. It has no page if it is inside the root.
pub struct Reached<'a, T> {
    pub page: Option<u64>,
    pub elements: &'a [Element<T>],
}

impl<T> Pages<T> {
    /// Returns the leaves below a node in their order, and the number of each page that is unreadable, out of order, or
    /// among those that are `used` already.
    ///
    /// A page can be readable, and yet have the contents that it had before it was freed. Its branch then has another key for it.
    pub fn leaves<'a>(
        &'a self,
        root: &'a Node<T>,
        used: &mut HashSet<u64>,
    ) -> Vec<Result<Reached<'a, T>, u64>> {
        let (mut leaves, mut reached) = (Vec::new(), None);
        let mut pending = vec![Ok((None, root))];
        while let Some(next) = pending.pop() {
            match next {
                Ok((_, Node::Branch(children))) => {
                    let children = children.iter().map(|(key, page)| {
                        let end = self
                            .ends
                            .get(page)
                            .copied()
                            .unwrap_or(page.saturating_add(1));
                        let node = self.nodes.get(page).ok_or(*page)?;
                        let is_expected = key.is_empty() || key == node.first_key();
                        if is_expected && (*page..end).all(|part| used.insert(part)) {
                            Ok((Some(*page), node))
                        } else {
                            Err(*page)
                        }
                    });
                    pending.extend(children.rev());
                }
                Ok((Some(page), Node::Leaf { first, .. })) if Some(first) <= reached => {
                    leaves.push(Err(page));
                }
                Ok((page, Node::Leaf { last, elements, .. })) => {
                    reached = Some(last);
                    leaves.push(Ok(Reached { page, elements }));
                }
                Err(page) => leaves.push(Err(page)),
            }
        }
        leaves
    }

    /// Returns the name and the pairs of each bucket, in the order of their keys.
    pub fn buckets(&self) -> Result<HashMap<&[u8], Vec<&T>>, ReadError> {
        let (mut buckets, mut used) = (HashMap::new(), HashSet::new());
        let page = self.roots.first().copied().unwrap_or(0);
        let root = self.nodes.get(&page).ok_or(ReadError::Page(page))?;
        used.extend(page..self.ends.get(&page).copied().unwrap_or(page + 1));
        for leaf in self.leaves(root, &mut used) {
            let leaf = leaf.map_err(ReadError::Page)?;
            for element in leaf.elements {
                let Element::Bucket { name, root, .. } = element else {
                    return Err(ReadError::Page(leaf.page.unwrap_or(page)));
                };
                let pairs: &mut Vec<_> = buckets.entry(&name[..]).or_default();
                for leaf in self.leaves(root, &mut used) {
                    let elements = leaf.map_err(ReadError::Page)?.elements.iter();
                    pairs.extend(elements.filter_map(|element| match element {
                        Element::Pair(pair) => Some(pair),
                        Element::Bucket { .. } => None,
                    }));
                }
            }
        }
        Ok(buckets)
    }
}

#[derive(Clone, Copy)]
pub struct Meta {
    pub page_size: usize,
    pub root: u64,
    pub pages: u64,
    transaction: u64,
}

pub struct BoltReader<T> {
    summarize: Summarize<T>,
    meta: Option<Meta>,
    /// The bytes after those of `pages`.
    window: Vec<u8>,
    pages: Pages<T>,
    /// The bytes that may still be parsed. In a damaged file, many elements can point at the same ones.
    budget: usize,
    expects_damage: bool,
}

/// True if one of the two meta pages has bbolt's magic number.
pub fn is_bolt(head: &[u8]) -> bool {
    let mut starts = [0].into_iter().chain(PAGE_SIZES);
    starts.any(|start| number::<4>(head, start + HEADER) == Some(MAGIC))
}

impl<T> BoltReader<T> {
    pub fn new(summarize: Summarize<T>) -> Self {
        Self {
            summarize,
            meta: None,
            window: Vec::new(),
            pages: Pages {
                size: 0,
                count: 0,
                roots: Vec::new(),
                nodes: HashMap::new(),
                ends: HashMap::new(),
            },
            budget: 0,
            expects_damage: false,
        }
    }

    /// Needs no meta page, and accepts a file that is cut off.
    pub fn for_damage(summarize: Summarize<T>) -> Self {
        Self {
            expects_damage: true,
            ..Self::new(summarize)
        }
    }

    pub fn feed(&mut self, bytes: &[u8]) -> Result<(), ReadError> {
        self.window.extend_from_slice(bytes);
        self.budget = self.budget.saturating_add(bytes.len() * 2);
        if self.meta.is_some() || self.window.len() >= HEAD_BYTES {
            self.read_pages(false)?;
        }
        Ok(())
    }

    pub fn finish(mut self) -> Result<Pages<T>, ReadError> {
        let meta = self.read_pages(true)?;
        let mut pages = self.pages;
        if self.expects_damage {
            // A node inside another one was written after that one was freed.
            let mut freed = pages.ends.clone();
            freed
                .retain(|page, end| (page + 1..*end).any(|inner| pages.nodes.contains_key(&inner)));
            pages.nodes.retain(|page, _| !freed.contains_key(page));
        } else if pages.count < meta.pages {
            return Err(ReadError::CutOff {
                has: pages.count,
                needs: meta.pages,
            });
        }
        Ok(pages)
    }

    fn read_meta(&mut self) -> Result<Meta, ReadError> {
        let metas = intact_metas(&self.window);
        let meta = if self.expects_damage {
            Meta {
                page_size: metas.first().map_or(PAGE_SIZES[0], |meta| meta.page_size),
                root: 0,
                pages: u64::MAX,
                transaction: 0,
            }
        } else {
            newest_meta(&self.window)?
        };
        self.pages.roots = metas.iter().map(|meta| meta.root).collect();
        (self.meta, self.pages.size) = (Some(meta), meta.page_size);
        Ok(meta)
    }

    fn read_pages(&mut self, is_end: bool) -> Result<Meta, ReadError> {
        let meta = self.meta.map_or_else(|| self.read_meta(), Ok)?;
        let mut window = std::mem::take(&mut self.window);
        let mut rest = window.as_slice();
        // The pages after a free node can be in use again, so none is skipped.
        while let Some(after) = rest.get(meta.page_size..) {
            let page = self.pages.count;
            if let Some(size) = node_size(rest, page, meta) {
                match rest.get(..size) {
                    Some(bytes) => {
                        let node = self.parse_node(bytes, page * meta.page_size as u64, false);
                        self.pages.nodes.extend(node.map(|node| (page, node)));
                        if size > meta.page_size {
                            let end = page + (size / meta.page_size) as u64;
                            self.pages.ends.insert(page, end);
                        }
                    }
                    None if is_end => {}
                    None => break,
                }
            }
            rest = after;
            self.pages.count += 1;
        }
        let used = window.len() - rest.len();
        window.drain(..used);
        self.window = window;
        Ok(meta)
    }

    /// `offset` is that of the page in the file.
    fn parse_node(&mut self, page: &[u8], offset: u64, is_inline: bool) -> Option<Node<T>> {
        let (is_leaf, elements) = elements_of(page)?;
        self.budget = self.budget.checked_sub(elements.len() * HEADER)?;
        if !is_leaf {
            let children = elements.map(|element| {
                let (key, page) = child_of(element)?;
                self.budget = self.budget.checked_sub(key.len())?;
                Some((key.to_vec(), page))
            });
            let children: Vec<_> = children.collect::<Option<_>>()?;
            return (!children.is_empty()).then_some(Node::Branch(children));
        }
        let (mut first, mut last, mut kept) = (None, &[][..], Vec::with_capacity(elements.len()));
        for element in elements {
            let pair = RawPair::of(element).filter(|pair| pair.key > last)?;
            self.budget = (self.budget).checked_sub(pair.key.len() + pair.value.len())?;
            (first, last) = (first.or(Some(pair.key)), pair.key);
            let offset = offset + offset_in(page, pair.value);
            kept.push(match pair.is_bucket {
                false => Element::Pair((self.summarize)(pair.key, pair.value, offset)),
                true if is_inline => return None,
                true => self.parse_bucket(&pair, offset)?,
            });
        }
        Some(Node::Leaf {
            first: first.unwrap_or_default().to_vec(),
            last: last.to_vec(),
            elements: kept,
        })
    }

    fn parse_bucket(&mut self, pair: &RawPair<'_>, offset: u64) -> Option<Element<T>> {
        let root = match number::<8>(pair.value, 0)? {
            0 => self.parse_node(pair.value.get(HEADER..)?, offset + HEADER as u64, true)?,
            page => Node::above(page),
        };
        let value = if self.expects_damage { pair.value } else { &[] };
        Some(Element::Bucket {
            name: pair.key.to_vec(),
            root,
            value: value.to_vec(),
        })
    }
}

fn offset_in(whole: &[u8], part: &[u8]) -> u64 {
    (part.as_ptr().addr() - whole.as_ptr().addr()) as u64
}

/// The bytes of the node that begins here, if its header has this page's number.
pub fn node_size(bytes: &[u8], page: u64, meta: Meta) -> Option<usize> {
    let pages = number::<4>(bytes, 12)? + 1;
    let is_node = number::<8>(bytes, 0)? == page && page.saturating_add(pages) <= meta.pages;
    (pages as usize)
        .checked_mul(meta.page_size)
        .filter(|size| is_node && *size <= NODE_BYTES_MAX)
}

/// Returns true for a leaf, and the rest of the page from each element on.
pub fn elements_of(page: &[u8]) -> Option<(bool, impl ExactSizeIterator<Item = &[u8]>)> {
    let (kind, count) = (number::<2>(page, 8)?, number::<2>(page, 10)? as usize);
    if ![BRANCH, LEAF].contains(&kind) || (count + 1) * HEADER > page.len() {
        return None;
    }
    // The first key follows the last element, which shows a wrong count. A rescue erases the element behind its cut.
    let first_key = number::<4>(page, if kind == LEAF { 20 } else { 16 }).unwrap_or(0) as usize;
    let is_cut = page.get((count + 1) * HEADER..(count + 2) * HEADER) == Some(&[0; HEADER]);
    if first_key < count * HEADER || first_key > count * HEADER && !is_cut {
        return None;
    }
    let elements = (0..count).map(|index| page.split_at((index + 1) * HEADER).1);
    Some((kind == LEAF, elements))
}

/// The key and the page in an element of a branch.
pub fn child_of(element: &[u8]) -> Option<(&[u8], u64)> {
    let (start, len) = (number::<4>(element, 0)?, number::<4>(element, 4)?);
    let key = element.get(start as usize..)?.get(..len as usize)?;
    (!key.is_empty()).then_some((key, number::<8>(element, 8)?))
}

/// An element of a leaf.
pub struct RawPair<'a> {
    is_bucket: bool,
    pub key: &'a [u8],
    pub value: &'a [u8],
}

impl<'a> RawPair<'a> {
    pub fn of(element: &'a [u8]) -> Option<Self> {
        let field = |index: usize| number::<4>(element, index * 4).map(|number| number as usize);
        let mut data = element.get(field(1)?..)?;
        Some(Self {
            is_bucket: field(0)? & 1 == 1,
            key: data.split_off(..field(2)?)?,
            value: data.split_off(..field(3)?)?,
        })
    }
}

/// The newest first.
fn intact_metas(head: &[u8]) -> Vec<Meta> {
    let second = PAGE_SIZES
        .into_iter()
        .find_map(|size| parse_meta(head.get(size..)?).filter(|meta| meta.page_size == size));
    let mut metas: Vec<_> = second.into_iter().chain(parse_meta(head)).collect();
    metas.sort_by_key(|meta| std::cmp::Reverse(meta.transaction));
    metas
}

/// Like bbolt, this uses the older meta page if the newer one was not written completely.
pub fn newest_meta(head: &[u8]) -> Result<Meta, ReadError> {
    let newest = intact_metas(head).first().copied();
    newest.ok_or_else(|| match text::ArchiveFormat::detect(head) {
        _ if is_bolt(head) => ReadError::Page(0),
        Some(format) => ReadError::Packed(format.unpack_command().to_owned()),
        None => ReadError::NoDatabase,
    })
}

/// FNV-1a.
pub fn meta_checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

fn parse_meta(page: &[u8]) -> Option<Meta> {
    let bytes = page.get(HEADER..)?;
    let fnv = meta_checksum(bytes.get(..56)?);
    let meta = Meta {
        page_size: number::<4>(bytes, 8)? as usize,
        root: number::<8>(bytes, 16)?,
        pages: number::<8>(bytes, 40)?,
        transaction: number::<8>(bytes, 48)?,
    };
    let found = [
        number::<4>(bytes, 0)?,
        number::<4>(bytes, 4)?,
        number::<8>(bytes, 56)?,
    ];
    (found == [MAGIC, 2, fnv] && PAGE_SIZES.contains(&meta.page_size)).then_some(meta)
}

/// Reads a little-endian number of `N` bytes.
pub fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<u64> {
    let bytes = bytes.get(at..)?.first_chunk::<N>()?;
    Some(
        bytes
            .iter()
            .rev()
            .fold(0, |number, byte| number << 8 | u64::from(*byte)),
    )
}
