//! Reads a bbolt file in one pass, so that it can come through a pipe or from another host.
//!
//! The crates for bbolt need the whole file on this machine, and etcd's files contain secrets. This reader keeps a
//! summary of each page that looks like a node. At the end it follows the tree, which leaves out the free pages.

use std::collections::HashMap;

use crate::database::ReadError;

pub const MAGIC: u64 = 0xED0C_DAED;
/// The size of the header of a page, of an element, and of the header of a bucket.
pub const HEADER: usize = 16;
const PAGE_SIZES: [usize; 5] = [4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10];
/// Both meta pages are within this many bytes.
const HEAD_BYTES: usize = 65 << 10;
/// A leaf has a few values, and etcd recommends at most 10 MiB for one.
const NODE_BYTES_MAX: usize = 256 << 20;
pub const BRANCH: u64 = 1;
pub const LEAF: u64 = 2;

/// Turns a key and its value into what is kept of them.
pub type Summarize<T> = fn(&[u8], &[u8]) -> T;

pub enum Node<T> {
    /// The first key of each child, and its page. The root of a bucket has no key.
    Branch(Vec<(Vec<u8>, u64)>),
    Leaf(Vec<Element<T>>),
}

impl<T> Node<T> {
    fn above(page: u64) -> Self {
        Self::Branch(vec![(Vec::new(), page)])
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

/// Every page of a damaged file that looks like a node, also the free ones.
pub struct LoosePages<T> {
    pub page_size: usize,
    pub count: u64,
    /// The root of each intact meta page, the newest first.
    pub roots: Vec<u64>,
    pub nodes: HashMap<u64, Node<T>>,
}

#[derive(Clone, Copy)]
struct Meta {
    page_size: usize,
    root: u64,
    pages: u64,
    transaction: u64,
}

pub struct BoltReader<T> {
    summarize: Summarize<T>,
    meta: Option<Meta>,
    /// The bytes from `next_page` on.
    window: Vec<u8>,
    next_page: u64,
    nodes: HashMap<u64, Node<T>>,
    /// The bytes that may still be parsed. In a damaged file, many elements can point at the same ones.
    budget: usize,
    damage: Option<Damage>,
}

/// What a reader notes besides, if it expects damage.
#[derive(Default)]
struct Damage {
    roots: Vec<u64>,
    /// The nodes with more than one page, each with the page after it.
    long_nodes: Vec<(u64, u64)>,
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
            next_page: 0,
            nodes: HashMap::new(),
            budget: 0,
            damage: None,
        }
    }

    /// Needs no meta page, and ends with [`Self::into_pages`].
    pub fn for_damage(summarize: Summarize<T>) -> Self {
        Self {
            damage: Some(Damage::default()),
            ..Self::new(summarize)
        }
    }

    pub fn into_pages(mut self) -> Option<LoosePages<T>> {
        let meta = self.read_pages(true).ok()?;
        let damage = self.damage?;
        // A node inside another one was written after that one was freed.
        for (page, end) in damage.long_nodes {
            if (page + 1..end).any(|inner| self.nodes.contains_key(&inner)) {
                self.nodes.remove(&page);
            }
        }
        Some(LoosePages {
            page_size: meta.page_size,
            count: self.next_page,
            roots: damage.roots,
            nodes: self.nodes,
        })
    }

    pub fn feed(&mut self, bytes: &[u8]) -> Result<(), ReadError> {
        self.window.extend_from_slice(bytes);
        self.budget = self.budget.saturating_add(bytes.len() * 2);
        if self.meta.is_some() || self.window.len() >= HEAD_BYTES {
            self.read_pages(false)?;
        }
        Ok(())
    }

    /// Returns the name and the pairs of each bucket, in the order of their keys.
    pub fn finish(mut self) -> Result<HashMap<Vec<u8>, Vec<T>>, ReadError> {
        let meta = self.read_pages(true)?;
        if self.next_page < meta.pages {
            return Err(ReadError::CutOff {
                has: self.next_page,
                needs: meta.pages,
            });
        }
        let mut buckets = HashMap::new();
        for element in self.elements(Node::above(meta.root))? {
            if let Element::Bucket { name, root, .. } = element {
                let pairs = self
                    .elements(root)?
                    .into_iter()
                    .filter_map(|element| match element {
                        Element::Pair(pair) => Some(pair),
                        Element::Bucket { .. } => None,
                    });
                buckets.insert(name, pairs.collect());
            }
        }
        Ok(buckets)
    }

    /// Each page is taken only once, so a loop ends with an error.
    fn elements(&mut self, root: Node<T>) -> Result<Vec<Element<T>>, ReadError> {
        let (mut all, mut pending) = (Vec::new(), vec![root]);
        while let Some(node) = pending.pop() {
            match node {
                Node::Leaf(elements) => all.extend(elements),
                Node::Branch(pages) => {
                    for (_, page) in pages.into_iter().rev() {
                        pending.push(self.nodes.remove(&page).ok_or(ReadError::Page(page))?);
                    }
                }
            }
        }
        Ok(all)
    }

    fn read_pages(&mut self, is_end: bool) -> Result<Meta, ReadError> {
        let meta = match (self.meta, &mut self.damage) {
            (Some(meta), _) => meta,
            (None, None) => newest_meta(&self.window)?,
            (None, Some(damage)) => {
                let metas = intact_metas(&self.window);
                damage.roots = metas.iter().map(|meta| meta.root).collect();
                Meta {
                    page_size: metas.first().map_or(PAGE_SIZES[0], |meta| meta.page_size),
                    root: 0,
                    pages: u64::MAX,
                    transaction: 0,
                }
            }
        };
        self.meta = Some(meta);
        let mut window = std::mem::take(&mut self.window);
        let mut rest = window.as_slice();
        // The pages after a free node can be in use again, so none is skipped.
        while let Some(after) = rest.get(meta.page_size..) {
            if let Some(size) = self.node_size(rest, meta) {
                match rest.get(..size) {
                    Some(bytes) => {
                        let node = self.parse_node(bytes, false);
                        self.nodes.extend(node.map(|node| (self.next_page, node)));
                        if let Some(damage) = &mut self.damage
                            && size > meta.page_size
                        {
                            let end = self.next_page + (size / meta.page_size) as u64;
                            damage.long_nodes.push((self.next_page, end));
                        }
                    }
                    None if is_end => {}
                    None => break,
                }
            }
            rest = after;
            self.next_page += 1;
        }
        let used = window.len() - rest.len();
        window.drain(..used);
        self.window = window;
        Ok(meta)
    }

    fn node_size(&self, page: &[u8], meta: Meta) -> Option<usize> {
        let pages = number::<4>(page, 12)? + 1;
        let is_node =
            number::<8>(page, 0)? == self.next_page && self.next_page + pages <= meta.pages;
        (pages as usize)
            .checked_mul(meta.page_size)
            .filter(|size| is_node && *size <= NODE_BYTES_MAX)
    }

    fn parse_node(&mut self, page: &[u8], is_inline: bool) -> Option<Node<T>> {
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
        self.budget = self.budget.checked_sub(count * HEADER)?;
        let elements = (1..=count).map(|index| page.get(index * HEADER..));
        if kind == BRANCH {
            let children = elements.map(|element| self.parse_child(element?));
            return children
                .collect::<Option<_>>()
                .filter(|_| count > 0)
                .map(Node::Branch);
        }
        let elements = elements.map(|element| self.parse_element(element?, is_inline));
        elements.collect::<Option<_>>().map(Node::Leaf)
    }

    fn parse_child(&mut self, element: &[u8]) -> Option<(Vec<u8>, u64)> {
        let mut key = Vec::new();
        if self.damage.is_some() {
            let (start, len) = (number::<4>(element, 0)?, number::<4>(element, 4)?);
            self.budget = self.budget.checked_sub(len as usize)?;
            key = element.get(start as usize..)?.get(..len as usize)?.to_vec();
        }
        Some((key, number::<8>(element, 8)?))
    }

    fn parse_element(&mut self, element: &[u8], is_inline: bool) -> Option<Element<T>> {
        let field = |index: usize| number::<4>(element, index * 4).map(|number| number as usize);
        let mut data = element.get(field(1)?..)?;
        let (key, value) = (data.split_off(..field(2)?)?, data.split_off(..field(3)?)?);
        self.budget = self.budget.checked_sub(key.len() + value.len())?;
        if field(0)? & 1 == 0 {
            return Some(Element::Pair((self.summarize)(key, value)));
        }
        let root = match number::<8>(value, 0)? {
            _ if is_inline => return None,
            0 => self.parse_node(value.get(HEADER..)?, true)?,
            page => Node::above(page),
        };
        Some(Element::Bucket {
            name: key.to_vec(),
            root,
            value: self.damage.as_ref().map_or(Vec::new(), |_| value.to_vec()),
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
fn newest_meta(head: &[u8]) -> Result<Meta, ReadError> {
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
fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<u64> {
    let bytes = bytes.get(at..)?.first_chunk::<N>()?;
    Some(
        bytes
            .iter()
            .rev()
            .fold(0, |number, byte| number << 8 | u64::from(*byte)),
    )
}
