//! Raises the revision of a restored database, for tools without `--bump-revision`.
//!
//! etcd starts at the revision of its last compaction, if that is higher than its last change. It refuses a watch from
//! any earlier revision, so the client reads everything again.

use std::collections::BTreeMap;

pub use crate::bolt::HEAD_BYTES;
use crate::{
    bolt::{HEADER, Meta, RawPair, child_of, elements_of, newest_meta, node_size, number},
    rescue::Patch,
    rows::{COMPACTED, row_key},
};

/// A root has about a dozen buckets.
const PAGES_MAX: usize = 64;

#[derive(Debug, PartialEq, Eq)]
pub enum NoPatch {
    /// It needs this many bytes from this offset on. Both are multiples of 512.
    Needs {
        offset: u64,
        bytes: usize,
    },
    Unreadable,
}

/// `parts` are the parts of the file that were read, by their offsets.
pub fn patch(parts: &BTreeMap<u64, Vec<u8>>, revision: u64) -> Result<Patch, NoPatch> {
    let head = parts.get(&0).ok_or(NoPatch::Needs {
        offset: 0,
        bytes: HEAD_BYTES,
    })?;
    let meta = newest_meta(head).map_err(|_| NoPatch::Unreadable)?;
    let file = File { parts, meta };
    let root = file.pairs(file.node(meta.root)?)?;
    let bucket = root.get(&b"meta"[..]).ok_or(NoPatch::Unreadable)?;
    let mut pairs = file.pairs(match number::<8>(bucket, 0) {
        Some(0) => bucket.get(HEADER..).unwrap_or_default(),
        page => file.node(page.ok_or(NoPatch::Unreadable)?)?,
    })?;
    pairs.insert(COMPACTED.to_vec(), row_key((revision, 0), false));
    Ok(Patch::for_bucket(root, b"meta", &pairs, meta))
}

struct File<'a> {
    parts: &'a BTreeMap<u64, Vec<u8>>,
    meta: Meta,
}

impl File<'_> {
    fn node(&self, page: u64) -> Result<&[u8], NoPatch> {
        let offset = page.saturating_mul(self.meta.page_size as u64);
        let needs = |bytes| NoPatch::Needs { offset, bytes };
        let part = self
            .parts
            .get(&offset)
            .ok_or(needs(4 * self.meta.page_size))?;
        let size = node_size(part, page, self.meta).ok_or(NoPatch::Unreadable)?;
        part.get(..size).ok_or(needs(size))
    }

    fn pairs(&self, root: &[u8]) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, NoPatch> {
        let (mut pairs, mut pending) = (BTreeMap::new(), vec![root]);
        for _ in 0..PAGES_MAX {
            let Some(node) = pending.pop() else {
                return Ok(pairs);
            };
            let (is_leaf, elements) = elements_of(node).ok_or(NoPatch::Unreadable)?;
            for element in elements {
                if is_leaf {
                    let pair = RawPair::of(element).ok_or(NoPatch::Unreadable)?;
                    pairs.insert(pair.key.to_vec(), pair.value.to_vec());
                } else {
                    pending.push(self.node(child_of(element).ok_or(NoPatch::Unreadable)?.1)?);
                }
            }
        }
        Err(NoPatch::Unreadable)
    }
}
