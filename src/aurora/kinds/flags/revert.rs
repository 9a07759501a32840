//! Takes an edit back in a flags file that someone else has changed since. Their changes stay.

use std::collections::BTreeMap;

use super::{
    flag_values,
    redact::masked_flag,
    store::{FlagsStore, ResolvedFlags},
};
use actions::prelude::*;
use aurora::flags::Flags as Given;

/// The three texts of a flags file.
pub(super) struct Versions<'a> {
    pub original: &'a [u8],
    pub edited: &'a [u8],
    pub current: &'a [u8],
}

/// Returns the current text without the edit. The error says what to change by hand.
pub(super) async fn without_edit(
    store: &FlagsStore<'_>,
    versions: &Versions<'_>,
    edit: &ResolvedFlags,
) -> Result<Vec<u8>, String> {
    let original = store.effective_flags(versions.original).await?;
    let by_hand = |why: String| format!("{why}. By hand, {}", describe(&way_back(edit, &original)));
    let current = store.evaluate(versions.current).await.map_err(by_hand)?;
    let mut back = way_back(edit, &original);
    // A flag with a third value is no longer ours.
    let is_ours = |flag: &String| {
        flag_values(&current.flags, flag) == Vec::from_iter(edit.set.get(flag).cloned())
    };
    back.set.retain(|flag, _| is_ours(flag));
    back.unset.retain(is_ours);
    if back.set.is_empty() && back.unset.is_empty() {
        return Ok(versions.current.to_vec());
    }
    // The original lines have the site's own quotes and variables.
    if let Some(merged) = text::diff::revert(versions.original, versions.edited, versions.current)
        && let Ok(after) = store.evaluate(&merged).await
        && current.is_exact_edit(&after, &back.set, &back.unset)
    {
        return Ok(merged);
    }
    match back.edit(store, versions.current).await {
        Ok(reverted) => Ok(reverted.bytes),
        Err(why) => Err(by_hand(why.into())),
    }
}

/// The edit that gives each changed flag its original value.
fn way_back(edit: &ResolvedFlags, original: &Given) -> ResolvedFlags {
    let (mut set, mut unset) = (BTreeMap::new(), Vec::new());
    for flag in edit.set.keys().chain(&edit.unset) {
        match original.get(flag) {
            value if value == edit.set.get(flag).map(String::as_str) => {}
            Some(value) => drop(set.insert(flag.clone(), value.to_owned())),
            None => unset.push(flag.clone()),
        }
    }
    ResolvedFlags {
        set,
        unset,
        version: edit.version.clone(),
    }
}

fn describe(edit: &ResolvedFlags) -> String {
    let set = edit.set.iter();
    let set = set.map(|(flag, value)| format!("set {}", masked_flag(&format!("-{flag}={value}"))));
    let unset = edit.unset.iter().map(|flag| format!("remove -{flag}"));
    set.chain(unset).joined(", ")
}
