//! Copies a new log to a host, puts it in place, and takes it out again. Each of these continues after an interruption.

use super::in_place::{InPlace, Site};
use crate::log::{
    initialize_log::{FILE_MODE, require_owner, stat_parent},
    rebuilt_log::recovered_log,
};
use actions::{
    kinds::{
        Files,
        files::{check_path, with_mode},
    },
    prelude::*,
};
use hosts::Attributes;
use session::shared_outputs::Undone;

/// Each host looks at all others first, which must not be halfway then.
static ONE_AT_A_TIME: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Only this session uses such a name.
async fn beside(context: &Context<'_>, path: &str, suffix: &str) -> Result<String, ActionError> {
    let dir = context.directory(path).await?;
    check_path(dir.real(), dir.stat())?;
    let tag = format!("{}-{suffix}", context.session_name());
    dir.aside(&*context.host, &tag)
        .await
        .map_err(nothing_changed)
}

pub(super) async fn copy_path(context: &Context<'_>, path: &str) -> Result<String, ActionError> {
    beside(context, path, "new").await
}

/// The new directory is like the old one, or else like its parent.
pub(super) async fn attributes(
    context: &Context<'_>,
    path: &str,
    user: &Text,
) -> Result<Attributes, ActionError> {
    let dir = context.directory(path).await?;
    let path = dir.real();
    let (like, stat) = match dir.stat().cloned() {
        Some(stat) => (path, stat),
        None => (hosts::parent_dir(path), stat_parent(context, path).await?),
    };
    require_owner(like, &stat, user)?;
    Ok(stat.attributes)
}

/// Completes the copy, except for the files that are in place already. Returns its path.
pub(super) async fn stage(
    context: &Context<'_>,
    site: &Site<'_>,
    in_place: &[&str],
) -> Result<String, ActionError> {
    let (host, copy) = (&context.host, copy_path(context, site.path).await?);
    let directory = attributes(context, site.path, site.user).await?;
    let present = site.compare(context, &copy).await?.unwrap_or_default();
    if present.is_empty() {
        // It may have the log of an earlier choice, or an incomplete file.
        host.remove(&copy).await?;
        host.make_dir(&copy, &directory).await?;
    }
    for file in &site.files {
        if present.contains(&file.name) || in_place.contains(&file.name) {
            continue;
        }
        let mut source: Box<dyn tokio::io::AsyncRead + Send + Unpin> = match &file.bytes {
            Some(bytes) => Box::new(bytes.as_slice()),
            None => match tokio::fs::File::open(&site.wal.path).await {
                Ok(saved) => Box::new(saved),
                Err(_) => Box::new(std::io::Cursor::new(
                    recovered_log(context, site.register, site.path).await?,
                )),
            },
        };
        host.write_atomic(
            &format!("{copy}/{}", file.name),
            &mut source,
            &with_mode(directory, FILE_MODE),
            Some(&file.sha256),
        )
        .await?;
    }
    Ok(copy)
}

pub(super) async fn install(context: &Context<'_>, site: &Site<'_>) -> ActionResult {
    let _turn = ONE_AT_A_TIME.lock().await;
    let host = &context.host;
    let dir = context.directory(site.path).await?;
    let path = dir.real();
    let mut found = InPlace::Stateless;
    for (name, there) in site.everywhere(context).await? {
        if let InPlace::Other(what) = there {
            return refused(format!(
                "another log is in place on {name}, and would vote next to the new one: {what}. If that is an old log, rename it and try again. If a scheduler has run with the new one, abort: that keeps it, and offers the start"
            ));
        }
        found = there;
    }
    let copy = copy_path(context, path).await?;
    let is_mount_point = hosts::parent_dir(&copy) == path;
    let (mut present, mut note) = (Vec::new(), String::new());
    match found {
        InPlace::New | InPlace::Opened | InPlace::Used => {
            host.remove(&copy).await?;
            return Ok(Report::passes("the new log is in place already"));
        }
        InPlace::Part(names) if is_mount_point || names.is_empty() => present = names,
        _ => {
            note = format!(
                "; another program had made a log there, which is now {}. STOP THAT PROGRAM (Puppet, Chef, a cron job)",
                set_aside(context, path).await?
            );
        }
    }
    stage(context, site, &present).await?;
    if is_mount_point {
        for file in site
            .files
            .iter()
            .filter(|file| !present.contains(&file.name))
        {
            host.rename(
                &format!("{copy}/{}", file.name),
                &format!("{path}/{}", file.name),
            )
            .await?;
        }
        host.remove(&copy).await?;
    } else {
        // One command replaces the empty directory, so that nothing can create it again in between.
        host.restore_aside(
            &copy,
            path,
            &unused_path(context, path).await?,
            &format!("{copy}.manifest"),
        )
        .await?;
    }
    Ok(Report::passes(format!(
        "renamed the new log to {path}{note}"
    )))
}

pub(super) async fn remove(context: &Context<'_>, site: &Site<'_>) -> ActionResult {
    let path = site.path;
    let mut replaced = None;
    let all = site.everywhere(context).await?;
    if let Some((name, _)) = all
        .iter()
        .find(|(_, there)| matches!(there, InPlace::Used | InPlace::Other(_)))
    {
        return Ok(Report::fails(format!(
            "{path} stays as it is: on {name}, a scheduler has changed the new log, or someone has put another one in place"
        )));
    }
    match all.last() {
        // The write-ahead log goes first, and with it the whole state and the vote.
        Some((_, InPlace::New | InPlace::Part(_))) => {
            for file in &site.files {
                context
                    .host
                    .remove(&format!("{path}/{}", file.name))
                    .await?;
            }
        }
        _ => replaced = Some(set_aside(context, path).await?),
    }
    Ok(Report::passes(format!(
        "the new log is no longer in {path}{}",
        phrase("; it is kept as ", &replaced, "")
    ))
    .with_outputs(Undone { replaced }.into()))
}

async fn unused_path(context: &Context<'_>, path: &str) -> Result<String, ActionError> {
    for number in 1..100 {
        let candidate = beside(context, path, &format!("replaced-{number}")).await?;
        if context.stat(&candidate).await?.is_none() {
            return Ok(candidate);
        }
    }
    refused(format!(
        "too many replaced logs next to {path}: delete some"
    ))
}

/// Keeps what a directory has, and leaves it empty.
async fn set_aside(context: &Context<'_>, path: &str) -> Result<String, ActionError> {
    let to = unused_path(context, path).await?;
    Files::MoveAside {
        path: path.into(),
        to: Some(to.as_str().into()),
    }
    .act(context)
    .await?;
    Ok(to)
}
