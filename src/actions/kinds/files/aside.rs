//! Moves files and directories away and back, for `files`.
//!
//! A path is renamed within its file system, which needs no time and no space. Before that, a manifest is saved
//! next to the new path. A mount point cannot be renamed, so its contents go into a directory inside it.
//! Therefore both places are searched later.
//!
//! Moving back overwrites only what the session itself left there. Files that somebody else created since then
//! are kept and named. If the path did not exist, only a manifest is written that says so, and moving back
//! means moving away what was created since.

use std::{collections::BTreeMap, fmt::Write as _};

use super::MovedAside;
use super::{
    DETAIL_LINES, ENTRIES_MAX, check_path, describe_size, file_lines, is_set_aside,
    path_inside_mount_point, regular_files, with_mode,
};
use crate::{
    foreign_data::{self, DataOwner},
    needs::{self, Need},
    prelude::*,
};
use hosts::{
    AsidePlan, Host, HostDir, PathKind, RenameSurvey, Stat, TreeEntry, parent_dir, total_file_size,
};
use runbook::kind::file_name;
use serde_json::json;

/// Maximum number of bytes to digest for a manifest. More would turn a quick rename into minutes.
const DIGEST_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;
/// Maximum size of a manifest that is read.
const MANIFEST_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Marks in a manifest, and in outputs, that the path did not exist.
const ABSENT: &str = "absent";

pub(super) fn manifest_path(to: &str) -> String {
    format!("{to}.manifest")
}

/// Refuses a link to a file, which would lead nowhere after the move.
async fn find_movable(context: &Context<'_>, path: &str) -> Result<HostDir, ActionError> {
    check_path(path, None)?;
    let dir = context.directory(path).await?;
    if dir.is_linked()
        && dir
            .stat()
            .is_some_and(|stat| stat.kind != PathKind::Directory)
    {
        return refused(format!(
            "refused to change {path:?}: it is a symbolic link; give the path of its target, {}",
            dir.real()
        ));
    }
    Ok(dir)
}

/// Reads the source and the destination of a move, and refuses dangerous paths. Also returns the destination: for a
/// mount point it is inside the directory, and only the contents are moved.
async fn survey(
    context: &Context<'_>,
    path: &str,
    to: &str,
    digest_limit: u64,
) -> Result<(RenameSurvey, String), ActionError> {
    check_path(path, None)?;
    check_path(to, None)?;
    let mut site = context
        .host
        .survey(path, to, ENTRIES_MAX, digest_limit)
        .await
        .map_err(nothing_changed)?;
    let mut to = to.to_owned();
    if site.is_mount_point {
        to = path_inside_mount_point(path, &to);
        site.siblings = site
            .entries
            .iter()
            .filter(|entry| !entry.name.contains('/'))
            .cloned()
            .collect();
        site.entries.retain(|entry| !is_set_aside(entry));
        site.target = context.stat(&to).await?;
    }
    check_path(path, site.stat.as_ref())?;
    refuse_foreign_manifest(context, &to).await?;
    Ok((site, to))
}

/// Returns the parent directory of a path that does not exist.
async fn stat_parent(context: &Context<'_>, path: &str) -> Result<Stat, ActionError> {
    let parent = context.stat_target(parent_dir(path)).await?;
    parent.ok_or_else(|| {
        ActionError::Refused(format!("neither {path} nor its parent directory exists"))
    })
}

pub async fn move_aside(context: &Context<'_>, path: &str, to: &str) -> ActionResult {
    let host = &*context.host;
    let dir = find_movable(context, path).await?;
    let path = dir.real();
    let real = dir.is_linked().then(|| path.to_owned());
    let (site, to) = survey(context, path, &dir.real_aside(to), DIGEST_BYTES_MAX).await?;
    let entries = site.entries;
    if site.target.is_some() {
        return refused(format!("{to} already exists; nothing was renamed"));
    }
    let Some(stat) = site.stat else {
        return record_absence(context, path, &to, real).await;
    };
    context.cancel_if_stopped("stopped before anything was renamed")?;
    let (manifest, text) = (
        manifest_path(&to),
        build_manifest(path, &to, &stat, &entries),
    );
    host.set_aside(
        path,
        &AsidePlan {
            destination: &to,
            manifest_path: &manifest,
            manifest_text: &text,
            attributes: &stat.attributes,
        },
    )
    .await?;
    remove_stale_manifests(host, &to, &site.siblings).await;
    let undigested = text_if(
        total_file_size(&entries) > DIGEST_BYTES_MAX,
        "; too large for checksums in the manifest",
    );
    let what = text_if(site.is_mount_point, "the contents of ");
    let summary = format!(
        "renamed {what}{path} ({}) to {to}{undigested}",
        describe_size(&entries)
    );
    // Without the inode of what replaced the moved path, only the contents tell who created it.
    let left_inode = host.stat(path).await.ok().flatten().map(|stat| stat.inode);
    foreign_data::start_tracking(context, &to, path).await;
    let outputs = MovedAside {
        left: left_inode,
        real,
        ..MovedAside::to(&to)
    }
    .into();
    Ok(Report::passes(summary)
        .with_details(file_lines(&entries))
        .with_outputs(outputs))
}

/// Records that the path did not exist. It is not created, because it may later become a file or a
/// directory. An empty directory is created at the destination, so that later steps find what they expect.
async fn record_absence(
    context: &Context<'_>,
    path: &str,
    to: &str,
    real: Option<String>,
) -> ActionResult {
    let host = &*context.host;
    let parent = stat_parent(context, path).await?.attributes;
    let attributes = with_mode(parent, parent.mode);
    let manifest = manifest_path(to);
    let text = json!({ "moved": path, "to": to, (ABSENT): true }).to_string() + "\n";

    host.write_atomic(
        &manifest,
        &mut text.as_bytes(),
        &with_mode(attributes, 0o600),
        None,
    )
    .await?;
    // The empty directory is created last, because it proves that this step is complete.
    host.make_dir(to, &attributes)
        .await
        .map_err(|error| partly_done(error, &format!("{manifest} was written")))?;
    foreign_data::start_tracking(context, to, path).await;
    let summary = format!(
        "{path} does not exist, so nothing was renamed. If you undo this step, whatever is there by then is renamed"
    );
    Ok(Report::passes(summary).with_outputs(
        MovedAside {
            absent: Some(true),
            real,
            ..MovedAside::to(to)
        }
        .into(),
    ))
}

/// Finds what was moved from `dir` to `to`; `None` if it is in neither place. With `include_partial`, an interrupted
/// move also counts.
async fn find_moved(
    context: &Context<'_>,
    dir: &HostDir,
    to: &str,
    include_partial: bool,
) -> Result<Option<String>, ActionError> {
    let beside = dir.real_aside(to);
    let within = path_inside_mount_point(dir.real(), &beside);
    let partial = format!("{}/.{}.part", parent_dir(&within), file_name(&within));
    for (candidate, place) in [
        (to, to),
        (&beside, &beside),
        (&within, &within),
        (&partial, &within),
    ] {
        if (include_partial || candidate != partial) && context.stat(candidate).await?.is_some() {
            return Ok(Some(place.to_owned()));
        }
    }
    Ok(None)
}

/// A link counts only if the move has followed it. Otherwise someone has made it since.
fn original_place<'a>(dir: &'a HostDir, named: &'a str, moved: &str) -> &'a str {
    let is_beside = dir.aside_places().contains(&parent_dir(moved));
    if is_beside && file_name(moved).starts_with(&dir.aside_name("")) {
        dir.real()
    } else {
        named
    }
}

pub async fn check_moved_aside(context: &Context<'_>, path: &str, to: &str) -> CheckResult {
    let dir = context.directory(path).await?;
    Ok(match find_moved(context, &dir, to, false).await? {
        Some(place) => Report::passes(format!("the renamed original is at {place}"))
            .with_outputs(MovedAside::to(&place).into()),
        None => Report::fails(format!("{to} does not exist")),
    })
}

pub async fn check_moved_back(context: &Context<'_>, from: &str, to: &str) -> CheckResult {
    let dir = context.directory(to).await?;
    Ok(match find_moved(context, &dir, from, true).await? {
        Some(place) => Report::fails(format!("{place} still exists")),
        None => Report::passes(format!("{from} no longer exists")),
    })
}

pub async fn move_back(
    context: &Context<'_>,
    from: &str,
    to: &str,
    left_inode: Option<u64>,
) -> ActionResult {
    let host = &*context.host;
    check_path(from, None)?;
    let dir = context.directory(to).await?;
    let Some(place) = find_moved(context, &dir, from, true).await? else {
        return Ok(
            if foreign_data::is_unchanged(context, from, to, left_inode).await? {
                Report::fails(format!(
                    "{from} IS GONE, someone has removed it: {to} stays as this session left it"
                ))
            } else {
                Report::passes(format!("{from} does not exist: nothing to restore"))
            },
        );
    };
    let to = original_place(&dir, to, &place);
    let (from, manifest) = (place.as_str(), manifest_path(&place));
    let (site, text) = tokio::join!(
        host.survey(from, to, ENTRIES_MAX, 0),
        host.read_file(&manifest, MANIFEST_BYTES_MAX)
    );
    let RenameSurvey {
        stat: original,
        entries,
        target,
        siblings,
        ..
    } = site.map_err(nothing_changed)?;
    check_path(from, original.as_ref())?;
    check_path(to, target.as_ref())?;
    let was_absent = text.as_ref().is_ok_and(|text| records_absence(text));
    let status =
        foreign_data::find_data_owner(context, from, to, target.as_ref(), left_inode).await?;
    if let DataOwner::SomeoneElse(description) = &status {
        return Ok(Report::fails(foreign_data::explain_foreign_data(
            from,
            to,
            description,
            was_absent,
        )));
    }
    let numbered = (2..100).map(|count| format!("{from}.replaced-{count}"));
    let replaced_path = std::iter::once(format!("{from}.replaced"))
        .chain(numbered)
        .find(|path| {
            !siblings
                .iter()
                .any(|entry| path.ends_with(&format!("/{}", entry.name)))
        });
    let Some(replaced_path) = replaced_path else {
        return failed(format!("too many replaced copies next to {from} already"));
    };
    if let DataOwner::RestoredElsewhere(description) = &status {
        // A log that this session left there would vote without the restored data.
        if target.is_none()
            || !host
                .list(to, ENTRIES_MAX)
                .await
                .map_err(nothing_changed)?
                .is_empty()
        {
            move_aside(context, to, &replaced_path).await?;
        }
        return Ok(Report::fails(foreign_data::explain_restored_elsewhere(
            from,
            to,
            description,
        )));
    }
    if was_absent {
        let report = restore_absence(host, from, to, target.as_ref(), &replaced_path).await?;
        foreign_data::stop_tracking(context, from);
        return Ok(report);
    }
    // Only complete directories are compared with their manifest.
    let differences = match text {
        Ok(text) if original.is_some() => compare_with_manifest(&text, &entries),
        _ => Vec::new(),
    };
    let replaced = match host
        .restore_aside(from, to, &replaced_path, &manifest)
        .await
        .map_err(ActionError::from)
    {
        Err(ActionError::InDoubt(why)) if target.is_some() => {
            return in_doubt(format!("{why}; what was at {to} may be at {replaced_path}"));
        }
        Err(ActionError::Failed(why)) => return failed(format!("{why}; {from} was not touched")),
        replaced => text_if(
            replaced?,
            format!("; what stood there is at {replaced_path}"),
        ),
    };
    foreign_data::stop_tracking(context, from);
    let changed = text_if(
        !differences.is_empty(),
        format!("; it has changed since: {} differences", differences.len()),
    );
    Ok(
        Report::passes(format!("renamed {from} back to {to}{replaced}{changed}"))
            .with_details(differences)
            .with_outputs(replaced_output(
                !replaced.is_empty(),
                replaced_path.as_ref(),
            )),
    )
}

/// Moves away what was created since, because the path did not exist before.
async fn restore_absence(
    host: &dyn Host,
    from: &str,
    to: &str,
    stat: Option<&Stat>,
    replaced_path: &str,
) -> ActionResult {
    if !host
        .list(from, ENTRIES_MAX)
        .await
        .map_err(nothing_changed)?
        .is_empty()
    {
        return refused(format!(
            "{from} was empty, and someone has put files there: move them away, and try again"
        ));
    }
    let mut is_replaced = false;
    let mut summary = format!("{to} did not exist before, and does not exist now");
    if let Some(stat) = stat {
        let is_directory = stat.kind == PathKind::Directory;
        if is_directory
            && host
                .lock_holder(&format!("{to}/LOCK"))
                .await
                .map_err(nothing_changed)?
                .is_some()
        {
            return failed(format!(
                "{to} is in use: a process has locked the file LOCK in it"
            ));
        }
        if is_directory && host.list(to, 1).await.is_ok_and(|names| names.is_empty()) {
            host.remove(to).await?;
        } else {
            host.rename(to, replaced_path).await?;
            let _ = write!(summary, "; what stood there is at {replaced_path}");
            is_replaced = true;
        }
    }
    // The move back is not complete while the manifest exists.
    for path in [&manifest_path(from), from] {
        host.remove(path)
            .await
            .map_err(|error| partly_done(error, &summary))?;
    }
    Ok(Report::passes(summary).with_outputs(replaced_output(is_replaced, replaced_path)))
}

/// Returns whether a manifest says that the path did not exist.
fn records_absence(manifest: &[u8]) -> bool {
    manifest_head(manifest).get(ABSENT) == Some(&json!(true))
}

fn manifest_head(manifest: &[u8]) -> Value {
    let first = manifest
        .split(|byte| *byte == b'\n')
        .next()
        .unwrap_or_default();
    serde_json::from_slice(first).unwrap_or_default()
}

/// Removes the misleading manifests of this session's moves that were interrupted before anything was moved. If
/// that fails, it does no harm.
async fn remove_stale_manifests(host: &dyn Host, to: &str, siblings: &[TreeEntry]) {
    let Some((dir, name)) = to.rsplit_once('/') else {
        return;
    };
    let Some(session) = without_attempt(name) else {
        return;
    };
    for entry in siblings {
        // The name of an incomplete manifest begins with a dot and has a random end.
        let Some((aside, _)) = entry.name.trim_start_matches('.').split_once(".manifest") else {
            continue;
        };
        let is_moved = siblings.iter().any(|entry| entry.name == aside);
        if without_attempt(aside) == Some(session) && aside != name && !is_moved {
            let _ = host.remove(&manifest_path(&format!("{dir}/{aside}"))).await;
        }
    }
}

/// Returns `NAME.aside-SESSION` for a name that a session has chosen, and `None` for one from a runbook.
fn without_attempt(name: &str) -> Option<&str> {
    let (session, attempt) = name.rsplit_once("-a")?;
    (session.contains(".aside-") && attempt.parse::<u64>().is_ok()).then_some(session)
}

/// A runbook that names the destination has not named the manifest's file.
async fn refuse_foreign_manifest(context: &Context<'_>, to: &str) -> Result<(), ActionError> {
    let path = manifest_path(to);
    if without_attempt(file_name(to)).is_some() || context.stat(&path).await?.is_none() {
        return Ok(());
    }
    let text = context
        .host
        .read_file(&path, MANIFEST_BYTES_MAX)
        .await
        .map_err(nothing_changed)?;
    if manifest_head(&text).get("to") == Some(&json!(to)) {
        return Ok(());
    }
    refused(format!(
        "{path} exists, and Firstlight did not write it: rename it, and try again"
    ))
}

/// Compares the entries with the manifest by name and size.
fn compare_with_manifest(text: &[u8], entries: &[TreeEntry]) -> Vec<String> {
    let mut missing: BTreeMap<String, u64> = String::from_utf8_lossy(text)
        .lines()
        .skip(1)
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|entry| entry["kind"] == "file")
        .filter_map(|entry| {
            Some((
                entry.get("name")?.as_str()?.to_owned(),
                entry.get("bytes")?.as_u64()?,
            ))
        })
        .collect();
    let mut lines = Vec::new();
    for entry in regular_files(entries) {
        match missing.remove(&entry.name) {
            Some(len) if len == entry.stat.len => {}
            Some(len) => lines.push(format!(
                "{} had {len} bytes, and now has {}",
                entry.name, entry.stat.len
            )),
            None => lines.push(format!("{} did not exist before", entry.name)),
        }
    }
    lines.extend(missing.keys().map(|name| format!("{name} is gone")));
    lines.truncate(DETAIL_LINES);
    lines
}

/// Returns a manifest: JSON with one entry per line, for `less` and `diff`.
fn build_manifest(path: &str, to: &str, stat: &Stat, entries: &[TreeEntry]) -> String {
    let mut text = json!({
        "moved": path, "to": to, "owner": stat.owner, "mode": format!("{:04o}", stat.attributes.mode),
        "entries": entries.len(), "bytes": total_file_size(entries),
    })
    .to_string();
    for entry in entries {
        let line = json!({
            "name": entry.name,
            "kind": match entry.stat.kind {
                PathKind::File => "file",
                PathKind::Directory => "directory",
                PathKind::Link => "link",
                PathKind::Other => "other",
            },
            "bytes": entry.stat.len,
            "sha256": entry.sha256,
            "owner": entry.stat.owner,
            "mode": format!("{:04o}", entry.stat.attributes.mode),
        });
        let _ = write!(text, "\n{line}");
    }
    text.push('\n');
    text
}

/// Predicts `move_aside`. The replacement of a directory is expected to need as much space.
pub async fn predict_move_aside(context: &Context<'_>, path: &str, to: &str) -> PredictResult {
    let dir = find_movable(context, path).await?;
    let path = dir.real();
    let (site, to) = survey(context, path, &dir.real_aside(to), 0).await?;
    let (entries, is_emptied) = (site.entries, site.is_mount_point);
    let Some(stat) = site.stat else {
        stat_parent(context, path).await?;
        return Ok(feasible(format!(
            "{path} does not exist: nothing to rename"
        )));
    };
    if site.target.is_some() {
        return failed(format!("{to} already exists"));
    }
    let (amount, lines) = (describe_size(&entries), file_lines(&entries));
    if is_emptied && stat.kind != PathKind::Directory {
        return failed(format!(
            "{path} is a mount point, but not a directory that could be emptied"
        ));
    }
    // On overlayfs, a file can have another device than its directory.
    if !is_emptied && stat.kind == PathKind::Directory {
        let parent_stat = context.stat_target(parent_dir(path)).await?;
        if parent_stat.is_some_and(|above| above.device != stat.device) {
            return failed(format!(
                "{path} is on another file system than its parent directory"
            ));
        }
    }
    let parent = if is_emptied { path } else { parent_dir(path) };
    let rights = [Need::Write(parent), Need::Chown(stat.attributes.uid)];
    let missing = needs::find_missing(context, &rights).await?;
    if !missing.is_empty() {
        return Err(ActionError::Failed(missing.join("; ")).with_cause(Cause::PermissionDenied));
    }
    if stat.kind == PathKind::Directory {
        let free = context
            .host
            .free_bytes(path)
            .await
            .map_err(nothing_changed)?;
        let size = total_file_size(&entries);
        if free < size {
            let why = format!(
                "{path} has {size} bytes, which are kept, and only {free} are free for the new data: free some space"
            );
            return Err(ActionError::Failed(why).with_cause(Cause::DiskFull));
        }
    }
    let summary = if is_emptied {
        format!("would move the contents of {path} ({amount}) to {to}, because it is a mount point")
    } else if total_file_size(&entries) == 0 {
        // An earlier step may fill it.
        format!("would rename {path} to {to}")
    } else {
        format!("would rename {path} ({amount}) to {to}")
    };
    Ok(feasible(summary).with_details(lines))
}

/// Predicts `move_back`.
pub async fn predict_move_back(
    context: &Context<'_>,
    from: &str,
    to: &str,
    left_inode: Option<u64>,
) -> PredictResult {
    let host = &*context.host;
    let dir = context.directory(to).await?;
    let Some(place) = find_moved(context, &dir, from, true).await? else {
        return Ok(feasible(format!(
            "{from} does not exist: nothing to restore"
        )));
    };
    let to = original_place(&dir, to, &place);
    let (original, target) = (context.stat(&place).await?, context.stat(to).await?);
    check_path(&place, original.as_ref())?;
    let manifest = host
        .read_file(&manifest_path(&place), MANIFEST_BYTES_MAX)
        .await;
    let was_absent = manifest.is_ok_and(|text| records_absence(&text));
    match foreign_data::find_data_owner(context, &place, to, target.as_ref(), left_inode).await? {
        DataOwner::SomeoneElse(description) => {
            return failed(foreign_data::explain_foreign_data(
                &place,
                to,
                &description,
                was_absent,
            ));
        }
        DataOwner::RestoredElsewhere(description) => {
            return failed(foreign_data::explain_restored_elsewhere(
                &place,
                to,
                &description,
            ));
        }
        DataOwner::ThisSession | DataOwner::Unknown => {}
    }
    if was_absent {
        return Ok(feasible(format!(
            "would rename {to}, which did not exist before"
        )));
    }
    let entries = if original.is_some() {
        host.tree(&place, ENTRIES_MAX, 0)
            .await
            .map_err(nothing_changed)?
    } else {
        Vec::new()
    };
    Ok(feasible(format!(
        "would rename {place} ({}) back to {to}",
        describe_size(&entries)
    ))
    .with_details(file_lines(&entries)))
}

fn replaced_output(is_replaced: bool, path: &str) -> Value {
    if is_replaced {
        session::shared_outputs::Undone {
            replaced: Some(path.to_owned()),
        }
        .into()
    } else {
        Value::Null
    }
}
