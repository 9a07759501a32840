//! Detects whether someone else put data where this session had renamed a file or directory.
//!
//! This works for any file or directory without reading its content. After each action on a host, the session
//! saves the inode of the path. Until it has started a service that writes there, it also saves a digest of
//! names, sizes, times and inodes below it. Later differences were made by somebody else. The notes are in the
//! session's directory. Without them, for example after a takeover on another machine, only the inode from the
//! move's report is compared.
//!
//! An action that knows what it creates at such a path is asked first
//! ([`ActionImpl::data_owner`](super::action::ActionImpl::data_owner)).

use std::{
    fmt::Write as _,
    fs::{self, DirBuilder},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::write_whole;
use crate::{
    kinds::{Files, Service, action_of, files::is_set_aside},
    prelude::*,
};
use hosts::{Host, Stat};
use session::KEEPER;
use text::digest::sha256_hex;

/// Maximum number of entries to compare below a path; with more, only the inode is compared.
const ENTRIES_MAX: usize = 10_000;
/// Reason if the inode differs.
const ANOTHER: &str = "it is not what this session left there";
/// Longest time to save a note, because the next action waits for it.
const NOTING_MAX: Duration = Duration::from_secs(5);
/// Name of the directory with the notes, in a session's directory.
const NOTES: &str = "left-in-place";

/// Who owns the data at a path from which something was renamed.
#[derive(PartialEq)]
pub(super) enum Standing {
    /// A file that this session left there.
    Own,
    /// Something that somebody else created, with a description.
    Restored(String),
    /// A file that this session left there, but that must be removed: on another host somebody restored data that it
    /// could overwrite. With a description.
    RestoredBeside(String),
    /// The action does not know.
    Unknown,
}

/// The state of a path after this session's last action on its host.
#[derive(Serialize, Deserialize)]
struct Left {
    host: String,
    /// The current place of the original content.
    from: String,
    /// The path itself.
    to: String,
    /// `None` if nothing was there.
    inode: Option<u64>,
    /// A digest of the contents, as long as only completed actions of this session could write there.
    below: Option<String>,
    /// Changes that somebody else has made there, with a description. Later actions of this session do not erase them.
    #[serde(default)]
    others: Option<String>,
    /// True during an action, and if its end was not seen: then it may have changed anything there.
    #[serde(default)]
    is_open: bool,
}

/// Reports who owns the data at `to`, from which something was moved to `from`.
pub(super) async fn standing(
    context: &Context<'_>,
    from: &str,
    to: &str,
    stat: Option<&Stat>,
    left_inode: Option<u64>,
) -> Result<Standing, ActionError> {
    if let Some(keeper) = keeper(context) {
        let standing = action_of(&keeper).standing(context, from, to).await?;
        if standing != Standing::Unknown {
            return Ok(standing);
        }
    }
    let Some(note) = noted(context, from) else {
        let is_another = stat
            .zip(left_inode)
            .is_some_and(|(stat, left_inode)| stat.inode != left_inode);
        return Ok(if is_another {
            Standing::Restored(ANOTHER.to_owned())
        } else {
            Standing::Own
        });
    };
    Ok(match others(context, &note, stat).await {
        Some(change) if stat.is_some() => Standing::Restored(change),
        _ => Standing::Own,
    })
}

/// Returns what somebody else has changed at a path since this session's last action on its host.
async fn others(context: &Context<'_>, note: &Left, stat: Option<&Stat>) -> Option<String> {
    if note.others.is_some() || note.is_open {
        return note.others.clone();
    }
    match (note.inode, stat, &note.below) {
        (Some(inode), Some(stat), _) if inode != stat.inode => Some(ANOTHER.to_owned()),
        // Without a digest, something that this session started may have created it.
        (None, Some(_), Some(_)) => Some(ANOTHER.to_owned()),
        (Some(_), Some(_), Some(digest)) => {
            let current = listing(&*context.host, &note.to).await?;
            (current != *digest)
                .then(|| "it was changed after this session's last action there".to_owned())
        }
        _ => None,
    }
}

/// Returns whether a path is as this session left it, although the moved original is gone.
pub(super) async fn is_all_there_is(
    context: &Context<'_>,
    from: &str,
    to: &str,
    left_inode: Option<u64>,
) -> Result<bool, ActionError> {
    let inode = context.stat(to).await?.map(|stat| stat.inode);
    Ok(match noted(context, from) {
        Some(noted) => noted.inode == inode,
        None => inode.is_some() && inode == left_inode,
    })
}

/// Notes the state of a path after something was moved away from it.
pub(super) async fn begin(context: &Context<'_>, from: &str, to: &str) {
    note(context, from, to, true).await;
}

/// Removes the note, because the original is back.
pub(super) fn end(context: &Context<'_>, from: &str) {
    if let Some(dir) = notes(context) {
        let _ = fs::remove_file(dir.join(name(context, from)));
    }
}

/// Updates the notes before an action: records changes by others, and that an action is running.
pub(super) async fn before(context: &Context<'_>, kind: &Kind) {
    for mut state in places(context) {
        let reading = timeout(NOTING_MAX, async {
            let stat = context.host.stat(&state.to).await.ok()?;
            others(context, &state, stat.as_ref()).await
        });
        if let Ok(others) = reading.await {
            state.others = others;
        }
        state.below = state.below.filter(|_| !state.is_open);
        // Moving back compares the path with the notes, so they must remain valid.
        state.is_open |= !matches!(kind.get(), Some(Files::MoveBack { .. }));
        write(context, &state);
    }
}

/// Updates the notes after an action, for all paths of its host from which something was moved away.
pub(super) async fn after(context: &Context<'_>, kind: &Kind) {
    let may_keep_writing = kind.can_reattach() && !matches!(kind.get(), Some(Service::Stop(_)));
    for state in places(context)
        .into_iter()
        .filter(|state| state.others.is_none())
    {
        note(
            context,
            &state.from,
            &state.to,
            state.below.is_some() && !may_keep_writing,
        )
        .await;
    }
}

/// Returns the notes for this host.
fn places(context: &Context<'_>) -> Vec<Left> {
    let files = notes(context)
        .and_then(|dir| fs::read_dir(dir).ok())
        .into_iter()
        .flatten()
        .flatten();
    files
        .filter_map(|file| read(&file.path()))
        .filter(|state| state.host == context.name.as_str())
        .collect()
}

/// Saves a note. If that fails, the old one is deleted, because it would attribute changes of this session to
/// somebody else.
async fn note(context: &Context<'_>, from: &str, to: &str, with_digest: bool) {
    if notes(context).is_none() {
        return;
    }
    let reading = timeout(NOTING_MAX, async {
        let stat = context.host.stat(to).await.ok()?;
        let below = if with_digest {
            listing(&*context.host, to).await
        } else {
            None
        };
        Some((stat, below))
    });
    let Ok(Some((stat, below))) = reading.await else {
        return end(context, from);
    };
    let (host, inode) = (context.name.to_string(), stat.map(|stat| stat.inode));
    write(
        context,
        &Left {
            host,
            from: from.to_owned(),
            to: to.to_owned(),
            inode,
            below,
            others: None,
            is_open: false,
        },
    );
}

fn write(context: &Context<'_>, state: &Left) {
    let Some(dir) = notes(context) else { return };
    let _ = DirBuilder::new().mode(0o700).create(&dir);
    let file = dir.join(name(context, &state.from));
    let written = serde_json::to_vec(state).map(|text| write_whole(&dir, &file, &text));
    if !matches!(written, Ok(Ok(()))) {
        end(context, &state.from);
    }
}

fn noted(context: &Context<'_>, from: &str) -> Option<Left> {
    read(&notes(context)?.join(name(context, from)))
}

fn read(file: &Path) -> Option<Left> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

fn notes(context: &Context<'_>) -> Option<PathBuf> {
    Some(context.world.evidence.as_ref()?.session().join(NOTES))
}

fn name(context: &Context<'_>, from: &str) -> String {
    sha256_hex(format!("{}\n{from}", context.name).as_bytes())
}

/// Returns a digest of names, sizes, times and inodes below a path; `None` if it cannot be listed or has too
/// many entries.
async fn listing(host: &dyn Host, path: &str) -> Option<String> {
    let entries = match host.stat(path).await.ok()? {
        Some(_) => host.tree(path, ENTRIES_MAX, 0).await.ok()?,
        None => Vec::new(),
    };
    let mut text = String::new();
    for entry in entries.iter().filter(|entry| !is_set_aside(entry)) {
        let _ = writeln!(
            text,
            "{:?} {} {} {}",
            entry.name, entry.stat.len, entry.stat.modified_ms, entry.stat.inode
        );
    }
    Some(sha256_hex(text.as_bytes()))
}

/// Returns the action of the runbook that knows what it creates at this path.
fn keeper(context: &Context<'_>) -> Option<Kind> {
    Kind::deserialize(context.register(KEEPER)?.get(context.name)?).ok()
}

/// Explains why nothing was moved back over somebody's data, and how to do it by hand.
pub(super) fn words(from: &str, to: &str, others: &str, was_absent: bool) -> String {
    let explanation =
        format!("{to} was not touched, since someone else has put data there: {others}");
    if was_absent {
        return format!(
            "{explanation}. Nothing was there before this session. To rename it anyway: sudo mv {to} {to}.other"
        );
    }
    let by_hand = by_hand(from, to);
    format!(
        "{explanation}. The renamed original stays at {from}. To restore it anyway, first stop what uses it, then: {by_hand}"
    )
}

/// Explains why nothing was moved back because of restored data on another host, and how to do it by hand.
pub(super) fn words_beside(from: &str, to: &str, others: &str) -> String {
    let by_hand = by_hand(from, to);
    format!(
        "{to} stays empty: {others}. The renamed original stays at {from}. To restore it anyway, first stop what \
         uses it, then: {by_hand}"
    )
}

fn by_hand(from: &str, to: &str) -> String {
    if from.starts_with(&format!("{to}/")) {
        // A mount point cannot be renamed, so only its contents can be moved.
        format!("move the other contents of {to} away, and the contents of {from} to {to}")
    } else {
        format!("sudo mv {to} {to}.other && sudo mv {from} {to}")
    }
}
