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

use super::write_atomically;
use crate::{
    kinds::{Files, Service, action_of, files::is_set_aside},
    prelude::*,
};
use hosts::{Host, Stat};
use text::digest::sha256_hex;

/// Maximum number of entries to compare below a path; with more, only the inode is compared.
const ENTRIES_MAX: usize = 10_000;
/// Reason if the inode differs.
const INODE_DIFFERS: &str = "it is not what this session left there";
/// Longest time to save a note, because the next action waits for it.
const NOTE_TIMEOUT: Duration = Duration::from_secs(5);
/// Name of the directory with the notes, in a session's directory.
const NOTES_DIR: &str = "left-in-place";

/// Who owns the data at a path from which something was renamed.
#[derive(PartialEq)]
pub enum DataOwner {
    /// A file that this session left there.
    ThisSession,
    /// Something that somebody else created, with a description.
    SomeoneElse(String),
    /// A file that this session left there, but that must be removed: on another host somebody restored data that it
    /// could overwrite. With a description.
    RestoredElsewhere(String),
    /// The action does not know.
    Unknown,
}

/// The state of a path after this session's last action on its host.
#[derive(Serialize, Deserialize)]
struct PathNote {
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
pub async fn find_data_owner(
    context: &Context<'_>,
    from: &str,
    to: &str,
    stat: Option<&Stat>,
    left_inode: Option<u64>,
) -> Result<DataOwner, ActionError> {
    if let Some(keeper) = context.earlier_outputs.path_creator.clone() {
        let standing = action_of(&keeper).data_owner(context, from, to).await?;
        if standing != DataOwner::Unknown {
            return Ok(standing);
        }
    }
    let Some(note) = find_note(context, from) else {
        let is_another = stat
            .zip(left_inode)
            .is_some_and(|(stat, left_inode)| stat.inode != left_inode);
        return Ok(if is_another {
            DataOwner::SomeoneElse(INODE_DIFFERS.to_owned())
        } else {
            DataOwner::ThisSession
        });
    };
    Ok(match find_foreign_change(context, &note, stat).await {
        Some(change) if stat.is_some() => DataOwner::SomeoneElse(change),
        _ => DataOwner::ThisSession,
    })
}

/// Returns what somebody else has changed at a path since this session's last action on its host.
async fn find_foreign_change(
    context: &Context<'_>,
    note: &PathNote,
    stat: Option<&Stat>,
) -> Option<String> {
    if note.others.is_some() || note.is_open {
        return note.others.clone();
    }
    match (note.inode, stat, &note.below) {
        (Some(inode), Some(stat), _) if inode != stat.inode => Some(INODE_DIFFERS.to_owned()),
        // Without a digest, something that this session started may have created it.
        (None, Some(_), Some(_)) => Some(INODE_DIFFERS.to_owned()),
        (Some(_), Some(_), Some(digest)) => {
            let current = tree_digest(&*context.host, &note.to).await?;
            (current != *digest)
                .then(|| "it was changed after this session's last action there".to_owned())
        }
        _ => None,
    }
}

/// Returns whether a path is as this session left it, although the moved original is gone.
pub async fn is_unchanged(
    context: &Context<'_>,
    from: &str,
    to: &str,
    left_inode: Option<u64>,
) -> Result<bool, ActionError> {
    let inode = context.stat(to).await?.map(|stat| stat.inode);
    Ok(match find_note(context, from) {
        Some(noted) => noted.inode == inode,
        None => inode.is_some() && inode == left_inode,
    })
}

/// Notes the state of a path after something was moved away from it.
pub async fn start_tracking(context: &Context<'_>, from: &str, to: &str) {
    update_note(context, from, to, true).await;
}

/// Removes the note, because the original is back.
pub fn stop_tracking(context: &Context<'_>, from: &str) {
    if let Some(dir) = notes_dir(context) {
        let _ = fs::remove_file(dir.join(note_file_name(context, from)));
    }
}

/// Updates the notes before an action: records changes by others, and that an action is running.
pub async fn before_action(context: &Context<'_>, kind: &Kind) {
    for mut state in notes_of_host(context) {
        let reading = timeout(NOTE_TIMEOUT, async {
            let stat = context.host.stat(&state.to).await.ok()?;
            find_foreign_change(context, &state, stat.as_ref()).await
        });
        if let Ok(others) = reading.await {
            state.others = others;
        }
        state.below = state.below.filter(|_| !state.is_open);
        // Moving back compares the path with the notes, so they must remain valid.
        state.is_open |= !matches!(kind.get(), Some(Files::MoveBack { .. }));
        write_note(context, &state);
    }
}

/// Updates the notes after an action, for all paths of its host from which something was moved away.
pub async fn after_action(context: &Context<'_>, kind: &Kind) {
    let may_keep_writing = kind.can_reattach()
        && !matches!(
            kind.get(),
            Some(Service::Stop(_) | Service::StopUnwatched(_))
        );
    for state in notes_of_host(context)
        .into_iter()
        .filter(|state| state.others.is_none())
    {
        update_note(
            context,
            &state.from,
            &state.to,
            state.below.is_some() && !may_keep_writing,
        )
        .await;
    }
}

/// Returns the notes for this host.
fn notes_of_host(context: &Context<'_>) -> Vec<PathNote> {
    let files = notes_dir(context)
        .and_then(|dir| fs::read_dir(dir).ok())
        .into_iter()
        .flatten()
        .flatten();
    files
        .filter_map(|file| read_note(&file.path()))
        .filter(|state| state.host == context.host_name.as_str())
        .collect()
}

/// Saves a note. If that fails, the old one is deleted, because it would attribute changes of this session to
/// somebody else.
async fn update_note(context: &Context<'_>, from: &str, to: &str, with_digest: bool) {
    if notes_dir(context).is_none() {
        return;
    }
    let reading = timeout(NOTE_TIMEOUT, async {
        let stat = context.host.stat(to).await.ok()?;
        let below = if with_digest {
            tree_digest(&*context.host, to).await
        } else {
            None
        };
        Some((stat, below))
    });
    let Ok(Some((stat, below))) = reading.await else {
        return stop_tracking(context, from);
    };
    let (host, inode) = (context.host_name.to_string(), stat.map(|stat| stat.inode));
    write_note(
        context,
        &PathNote {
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

fn write_note(context: &Context<'_>, state: &PathNote) {
    let Some(dir) = notes_dir(context) else {
        return;
    };
    let _ = DirBuilder::new().mode(0o700).create(&dir);
    let file = dir.join(note_file_name(context, &state.from));
    let written = serde_json::to_vec(state).map(|text| write_atomically(&dir, &file, &text));
    if !matches!(written, Ok(Ok(()))) {
        stop_tracking(context, &state.from);
    }
}

fn find_note(context: &Context<'_>, from: &str) -> Option<PathNote> {
    read_note(&notes_dir(context)?.join(note_file_name(context, from)))
}

fn read_note(file: &Path) -> Option<PathNote> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

fn notes_dir(context: &Context<'_>) -> Option<PathBuf> {
    Some(context.env.evidence.as_ref()?.session_dir().join(NOTES_DIR))
}

fn note_file_name(context: &Context<'_>, from: &str) -> String {
    sha256_hex(format!("{}\n{from}", context.host_name).as_bytes())
}

/// Returns a digest of names, sizes, times and inodes below a path; `None` if it cannot be listed or has too
/// many entries.
async fn tree_digest(host: &dyn Host, path: &str) -> Option<String> {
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

/// Explains why nothing was moved back over somebody's data, and how to do it by hand.
pub fn explain_foreign_data(from: &str, to: &str, others: &str, was_absent: bool) -> String {
    let explanation =
        format!("{to} was not touched, since someone else has put data there: {others}");
    if was_absent {
        return format!(
            "{explanation}. Nothing was there before this session. To rename it anyway: sudo mv {to} {to}.other"
        );
    }
    let by_hand = manual_restore_command(from, to);
    format!(
        "{explanation}. The renamed original stays at {from}. To restore it anyway, first stop what uses it, then: {by_hand}"
    )
}

/// Explains why nothing was moved back because of restored data on another host, and how to do it by hand.
pub fn explain_restored_elsewhere(from: &str, to: &str, others: &str) -> String {
    let by_hand = manual_restore_command(from, to);
    format!(
        "{to} stays empty: {others}. The renamed original stays at {from}. To restore it anyway, first stop what \
         uses it, then: {by_hand}"
    )
}

fn manual_restore_command(from: &str, to: &str) -> String {
    if from.starts_with(&format!("{to}/")) {
        // A mount point cannot be renamed, so only its contents can be moved.
        format!("move the other contents of {to} away, and the contents of {from} to {to}")
    } else {
        format!("sudo mv {to} {to}.other && sudo mv {from} {to}")
    }
}
