//! Edits a scheduler's flags, predicts the edit, and restores the original.

use super::{
    Flags, MASTER_FLAG, flag_values,
    redact::{masked_flag, redacted_diff_lines},
    revert::{Versions, without_edit},
    running::startup_flags,
    store::{FlagsContent, FlagsStore, ResolvedFlags},
};
use actions::{
    EvidenceError,
    needs::{self, Need},
    prelude::*,
};
use aurora::{flags::Flags as Given, flags_file::EditedFlagsFile};
use hosts::{Replacement, parent_dir};
use text::{diff::diff, units::master_address::MasterAddress};

/// Maximum number of names in the directory of a flags file.
const NAMES_MAX: usize = 100_000;

async fn resolve_flags(
    store: &FlagsStore<'_>,
    bytes: &[u8],
    flags: &Flags,
) -> Result<ResolvedFlags, ActionError> {
    let given = store
        .effective_flags(bytes)
        .await
        .map_err(ActionError::Failed)?;
    ResolvedFlags::new(flags.requested(), &given).map_err(ActionError::Failed)
}

async fn edited_text(
    store: &FlagsStore<'_>,
    original: &[u8],
    flags: &Flags,
) -> Result<EditedFlagsFile, ActionError> {
    resolve_flags(store, original, flags)
        .await?
        .edit(store, original)
        .await
}

pub(super) async fn edit(store: &FlagsStore<'_>, keep: &str, flags: &Flags) -> ActionResult {
    let (context, path) = (store.context, store.path);
    let [current, saved] = store
        .read_with_original(keep)
        .await
        .map_err(ActionError::into_refusal)?;
    let Some(current) = current else {
        return refused(format!("{path} does not exist"));
    };
    let outputs = super::Outputs {
        file: Some(path.to_owned()),
        keep: Some(keep.to_owned()),
        ..super::Outputs::default()
    }
    .into();
    if let Some(saved) = saved
        && !store.is_same(&saved.bytes, &current.bytes)
    {
        // The original tells which flags the release knows: the edit may remove that information.
        let expected = edited_text(store, &saved.bytes, flags).await;
        if expected.is_ok_and(|expected| store.is_same(&expected.bytes, &current.bytes)) {
            store.reload(&current.bytes).await?;
            let message = format!("{path} is already edited; its original is at {keep}");
            return Ok(Report::passes(message).with_outputs(outputs));
        }
        return failed(format!(
            "{keep} exists, but its text differs from {path}: nothing was changed"
        ));
    }
    let resolved = resolve_flags(store, &current.bytes, flags)
        .await
        .map_err(ActionError::into_refusal)?;
    resolved.validate().map_err(ActionError::Refused)?;
    let edited = resolved
        .edit(store, &current.bytes)
        .await
        .map_err(ActionError::into_refusal)?;
    // This file is no original, and the undo of the earlier edit covers it.
    if edited.diff.is_empty()
        && let Some(earlier) = earlier_original(store, keep).await
    {
        store.reload(&current.bytes).await?;
        let outputs = super::Outputs {
            file: Some(path.to_owned()),
            keep: Some(earlier.clone()),
            sha256: None,
            was_edited: true,
        };
        let message = format!("{path} is already edited; its original is at {earlier}");
        return Ok(Report::passes(message).with_outputs(outputs.into()));
    }
    let mut details = redacted_diff_lines(&edited.diff);
    context.sink.note(&details.join("\n"));
    if let Some(unchecked) = resolved.unchecked_note() {
        context.sink.note(&unchecked);
        details.push(unchecked);
    }
    context.cancel_if_stopped("stopped before anything was changed")?;
    match context
        .save_evidence("flags-original", current.bytes.clone())
        .await
    {
        Ok(saved) => details.push(format!(
            "the original is also saved in the session: {}",
            saved.path.display()
        )),
        // A check or a preview without a session saves nothing.
        Err(EvidenceError::NoSession) => {}
        Err(error) => {
            return refused(format!(
                "the original could not be saved: {error}; nothing was changed"
            ));
        }
    }
    let FlagsContent {
        bytes, attributes, ..
    } = &current;
    if edited.diff.is_empty() {
        context
            .host
            .write_atomic(keep, &mut bytes.as_slice(), attributes, None)
            .await?;
        // The process that wrote the file may have crashed before it reloaded the manager.
        store.reload(&current.bytes).await?;
        return Ok(Report::passes(format!("{path} already has these flags")).with_outputs(outputs));
    }
    let change = Replacement {
        old_content: Some(bytes),
        new_content: &edited.bytes,
        attributes,
        backup_path: Some(keep),
    };
    let changed = store.replace(&change).await;
    if matches!(
        changed,
        Err(ActionError::Failed(_) | ActionError::Refused(_))
    ) {
        report_other_change(store, bytes, change.new_content).await;
    }
    changed?;
    let message = format!("edited {path}; the original is at {keep}");
    Ok(Report::passes(message)
        .with_details(details)
        .with_outputs(outputs))
}

/// Reports a change by somebody else, if that is why nothing was changed.
async fn report_other_change(store: &FlagsStore<'_>, original: &[u8], edited: &[u8]) {
    let Ok(now) = store.read().await else { return };
    let now = now.map_or_default(|current| current.bytes);
    if !store.is_same(&now, original) && !store.is_same(&now, edited) {
        let since = diff(
            &String::from_utf8_lossy(original),
            &String::from_utf8_lossy(&now),
        );
        note_diff(
            store.context,
            "someone else changed this at the same time",
            &since,
        );
    }
}

/// Shows a diff in the live output, without secrets.
fn note_diff(context: &Context<'_>, title: &str, diff: &str) {
    let lines = redacted_diff_lines(diff).join("\n");
    context.sink.note(&format!("{title}:\n{lines}"));
}

pub(super) async fn restore(store: &FlagsStore<'_>, keep: &str, flags: &Flags) -> ActionResult {
    let (context, path) = (store.context, store.path);
    let host = &*context.host;
    let [current, saved] = store.read_with_original(keep).await?;
    let Some(saved) = saved else {
        let report = restore_without_original(store, keep, current.as_ref(), flags).await?;
        // An interrupted edit left at most an incomplete copy.
        host.remove(keep).await?;
        return Ok(report);
    };
    let edit = resolve_flags(store, &saved.bytes, flags).await?;
    let edited = edit.edit(store, &saved.bytes).await?;
    let (now, attributes) = match current {
        Some(current) => (Some(current.bytes), current.attributes),
        None => (None, saved.attributes),
    };
    match now {
        Some(now) if store.is_same(&now, &saved.bytes) => {
            store.reload(&saved.bytes).await?;
            host.remove(keep).await?;
            Ok(Report::passes(format!(
                "{path} is already the original; removed {keep}"
            )))
        }
        Some(now) if !store.is_same(&now, &edited.bytes) => {
            let since = diff(&edited.text, &String::from_utf8_lossy(&now));
            note_diff(context, "what someone changed since", &since);
            let versions = Versions {
                original: &saved.bytes,
                edited: &edited.bytes,
                current: &now,
            };
            let reverted = without_edit(store, &versions, &edit).await.map_err(|why| {
                ActionError::Failed(format!(
                    "someone has changed {path} on {}, and its flags cannot be taken back: {why}. Then undo again. The \
                     original is at {keep}",
                    context.host_name
                ))
            })?;
            let seen = if reverted == now {
                store.reload(&now).await?;
                format!("{path} no longer has the edited flags")
            } else {
                let change = Replacement {
                    old_content: Some(&now),
                    new_content: &reverted,
                    attributes: &attributes,
                    backup_path: None,
                };
                store.replace(&change).await?;
                format!("took the edited flags back in {path}")
            };
            host.remove(keep)
                .await
                .map_err(|error| partly_done(error, &seen))?;
            Ok(Report::passes(format!(
                "{seen}; someone else's changes stay; removed {keep}"
            )))
        }
        // The file is gone or still as the edit left it.
        now => {
            store
                .replace(&Replacement {
                    old_content: now.as_deref(),
                    new_content: &saved.bytes,
                    attributes: &attributes,
                    backup_path: None,
                })
                .await?;
            let proof = store.describe_verification(&saved.bytes);
            host.remove(keep).await.map_err(|error| {
                partly_done(error, &format!("the original {path} was restored"))
            })?;
            Ok(Report::passes(format!(
                "restored the original {path} ({proof}); removed {keep}"
            )))
        }
    }
}

/// Handles a restore without a saved original: either the edit did not happen, or its original is missing.
async fn restore_without_original(
    store: &FlagsStore<'_>,
    keep: &str,
    current: Option<&FlagsContent>,
    flags: &Flags,
) -> ActionResult {
    let given = match current {
        Some(current) => Some(store.effective_flags(&current.bytes).await),
        None => None,
    };
    // This must not block the undo: the edit fails for the same reason, before it saves the original.
    if let Some(Err(why)) = &given {
        return Ok(Report::passes(format!(
            "nothing was restored: there is no original at {keep}, and the flags cannot be read ({why})"
        )));
    }
    if let Some(Ok(given)) = given
        && let Ok(resolved) = ResolvedFlags::new(flags.requested(), &given)
        && is_applied(&resolved, &given)
    {
        if let Some(earlier) = earlier_original(store, keep).await {
            return Ok(Report::passes(format!(
                "there is no original at {keep}: an earlier edit of this session made the change, and its undo \
                 restores {earlier}"
            )));
        }
        let (path, host) = (store.path, store.context.host_name);
        let edited = resolved.set.iter();
        let edited = edited.map(|(flag, value)| masked_flag(&format!("-{flag}={value}")));
        let master = store.context.env.inventory.host_text(host, MASTER_FLAG);
        return failed(format!(
            "{path} on {host} still has {}, and its original {keep} is gone. Set these flags back by hand, and undo \
             again. {}The session's evidence has the original, in a file that ends with flags-original",
            edited.joined(" "),
            phrase(
                "The real master is ",
                master.as_deref().map(masked_flag),
                ". "
            )
        ));
    }
    Ok(Report::passes(format!(
        "the edit that would have saved {keep} did not happen: nothing to restore"
    )))
}

/// Returns whether the flags show the edit. An edit that sets no flag leaves no sign.
fn is_applied(edit: &ResolvedFlags, given: &Given) -> bool {
    !edit.set.is_empty()
        && edit
            .set
            .iter()
            .all(|(flag, value)| flag_values(given, flag) == [value.as_str()])
        && !edit.unset.iter().any(|flag| given.has(flag))
}

/// Returns the original that an earlier edit of this session saved. An edit that changes nothing saves none.
async fn earlier_original(store: &FlagsStore<'_>, keep: &str) -> Option<String> {
    let (directory, name) = keep.rsplit_once('/')?;
    let (session, _) = name.rsplit_once("-a")?;
    let names = store.context.host.list(directory, NAMES_MAX).await.ok()?;
    let attempts = names.iter().filter_map(|entry| {
        let attempt = entry.name.strip_prefix(session)?.strip_prefix("-a")?;
        Some((attempt.parse::<u64>().ok()?, &entry.name))
    });
    let (_, first) = attempts.min().filter(|(_, first)| *first != name)?;
    Some(format!("{directory}/{first}"))
}

pub(super) async fn predict_edit(store: &FlagsStore<'_>, flags: &Flags) -> PredictResult {
    match try_edit(store, flags).await {
        Err(why)
            if store
                .has_timed_out
                .load(std::sync::atomic::Ordering::Relaxed) =>
        {
            Err(ActionError::Unreadable(why.into()))
        }
        other => other,
    }
}

/// Edits only a copy in memory.
async fn try_edit(store: &FlagsStore<'_>, flags: &Flags) -> PredictResult {
    let path = store.path;
    let Some(current) = store.read().await? else {
        return failed(format!("{path} does not exist"));
    };
    let resolved = resolve_flags(store, &current.bytes, flags).await?;
    resolved.validate().map_err(ActionError::Failed)?;
    let edited = resolved.edit(store, &current.bytes).await?;
    if edited.diff.is_empty() {
        return Ok(feasible(format!("{path} already has these flags")));
    }
    needs::require(
        store.context,
        &[
            Need::Write(parent_dir(path)),
            Need::Chown(current.attributes.uid),
        ],
    )
    .await?;
    needs::require(store.context, &needs::programs(&store.write_program())).await?;
    if store.write_program().is_none()
        && store
            .context
            .host
            .is_mount_point(path)
            .await
            .map_err(nothing_changed)?
    {
        return failed(format!(
            "{path} is a mount point, and cannot be replaced: mount its directory instead"
        ));
    }
    let mut details = redacted_diff_lines(&edited.diff);
    match why_file_is_unused(store, &current.bytes, flags, &resolved).await {
        Ok(None) => {}
        Ok(Some(why)) => return failed(why),
        Err(why) => details.push(format!(
            "it is unknown whether the scheduler reads {path}: {why}"
        )),
    }
    details.extend(resolved.unchecked_note());
    Ok(feasible(format!("would edit {path}")).with_details(details))
}

/// Returns the addresses of the master without credentials, because a log does not contain them.
fn master_addresses(given: &Given) -> Vec<String> {
    let texts = flag_values(given, MASTER_FLAG).into_iter();
    texts
        .map(|text| MasterAddress::parse(&text).map_or(text, |address| address.to_string()))
        .collect()
}

/// Checks that the scheduler reads this file: the master that it was started with must be the one in the file.
/// Otherwise an edit would not isolate the scheduler, and with an empty log it would kill every task.
/// Returns the reason if it does not read the file. An error means that this is unknown.
async fn why_file_is_unused(
    store: &FlagsStore<'_>,
    bytes: &[u8],
    flags: &Flags,
    resolved: &ResolvedFlags,
) -> Result<Option<String>, String> {
    let Flags::Edit {
        service: Some(service),
        log,
        url,
        ..
    } = flags
    else {
        return Ok(None);
    };
    let Some(isolated_master) = resolved.set.get(MASTER_FLAG) else {
        return Ok(None);
    };
    let file = store.effective_flags(bytes).await?;
    let (source, started) =
        startup_flags(store.context, service, (log.as_ref(), url.as_ref())).await?;
    let (in_file, at_start) = (master_addresses(&file), master_addresses(&started));
    // A variable with an unknown value cannot be compared.
    if at_start == in_file
        || at_start == [isolated_master.clone()]
        || in_file.iter().any(|value| value.contains('$'))
    {
        return Ok(None);
    }
    if at_start.is_empty() {
        return Err(format!("{source} shows no -{MASTER_FLAG}"));
    }
    Ok(Some(format!(
        "the scheduler does not seem to read {path}: the file sets the master to {}, but {source} shows {}. Set \
         flags_file to the file that it reads. If this file was changed after the scheduler started, continue and \
         give that as the reason",
        in_file.iter().joined_or(" and ", "none"),
        at_start.join(" and "),
        path = store.path,
    )))
}
