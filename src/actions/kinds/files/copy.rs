//! `files: copy` and `files: copy_dir`: copy a file, or the contents of a directory, also from another host.
//!
//! Each file gets its name only when its digest is right, and identical files are kept. So an interrupted copy
//! can be continued. The prediction shows sources, destinations and sizes, and checks the free space.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{self, Poll},
};

use tokio::io::{AsyncRead, ReadBuf};

use super::{ENTRIES_MAX, check_path, describe_size, file_digest, file_lines, with_mode};
use crate::{
    needs::{self, Need},
    prelude::*,
};
use hosts::{Attributes, Host, PathKind, Stat, StopSignal, TreeEntry, parent_dir, total_file_size};

/// A copy from a host to the host of the context.
pub struct Transfer<'a> {
    context: &'a Context<'a>,
    from: &'a str,
    from_host: HostName,
    to: &'a str,
}

/// The contents of a source directory, and what already exists at the destination.
struct DirectoryCopy {
    source: Arc<dyn Host>,
    entries: Vec<TreeEntry>,
    existing: Vec<TreeEntry>,
    /// Whether the destination exists.
    target_exists: bool,
    /// Owner and mode of new files.
    attributes: Attributes,
}

impl<'a> Transfer<'a> {
    pub fn new(
        context: &'a Context<'a>,
        from: &'a str,
        from_host: Option<&Text>,
        to: &'a str,
    ) -> Self {
        let from_host = HostName::from(from_host.map_or(context.host_name.as_str(), Text::as_str));
        Self {
            context,
            from,
            from_host,
            to,
        }
    }

    pub async fn copy_file(&self, expected: Option<&Text>) -> ActionResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        check_path(to, None)?;
        let source = context
            .host_named(from_host)
            .map_err(ActionError::Refused)?;
        let directory = parent_dir(to);
        let (source_site, target_site) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, directory, ENTRIES_MAX, u64::MAX)
        );
        let source_site = source_site.map_err(nothing_changed)?;
        let target_site = target_site.map_err(nothing_changed)?;
        let Some(original) = source_site.stat else {
            return refused(format!("{from} does not exist on {from_host}"));
        };
        let digest = match file_digest(&original, &source_site.entries) {
            Some(digest) => digest.to_owned(),
            // Links are followed.
            None => source.sha256(from).await.map_err(nothing_changed)?,
        };
        if let Some(expected) =
            expected.filter(|expected| !expected.0.eq_ignore_ascii_case(&digest))
        {
            return refused(format!(
                "{from} on {from_host} has SHA-256 {digest}, not {expected}: it was not copied"
            ))
            .map_err(|error: ActionError| error.with_cause(session::Cause::UnusableFile));
        }
        let copied = yes_no(target_site.stat.is_none());
        let outputs =
            json!({ "to": to, "sha256": digest, "bytes": original.len, "copied": copied });
        if let Some(existing) = &target_site.stat {
            if file_digest(existing, &target_site.entries) != Some(&digest) {
                return refused(format!(
                    "{to} already exists with other content: it was not replaced"
                ));
            }
            return Ok(
                Report::passes(format!("{to} already exists with the same content"))
                    .with_outputs(outputs),
            );
        }
        let attributes = new_file_attributes(directory, target_site.target, &original)?;
        let inner = source.reader(from).await.map_err(nothing_changed)?;
        let mut reader = StoppableReader {
            inner,
            stop: context.stop.clone(),
        };
        let written = context
            .host
            .write_atomic(to, &mut reader, &attributes, Some(&digest))
            .await
            .map_err(ActionError::from);
        if matches!(written, Err(ActionError::Failed(_))) {
            context.cancel_if_stopped("stopped before the copy was complete")?;
        }
        let written = written?;
        let summary = format!(
            "copied {from} from {from_host} to {to} ({} bytes, SHA-256 {})",
            written.len, written.sha256
        );
        Ok(Report::passes(summary).with_outputs(outputs))
    }

    pub async fn predict_file(&self, expected: Option<&Text>) -> PredictResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        check_path(to, None)?;
        let source = context.host_named(from_host).map_err(ActionError::Failed)?;
        let directory = parent_dir(to);
        let (original, target_site, free) = tokio::join!(
            source.stat(from),
            context.host.survey(to, directory, ENTRIES_MAX, 0),
            context.host.free_bytes(directory)
        );
        let original = original.map_err(nothing_changed)?;
        let target_site = target_site.map_err(nothing_changed)?;
        let Some(original) = original else {
            return failed(format!("{from} does not exist on {from_host}"));
        };
        let digest = source.sha256(from).await.map_err(nothing_changed)?;
        if expected.is_some_and(|expected| !expected.0.eq_ignore_ascii_case(&digest)) {
            return failed(format!(
                "{from} on {from_host} has SHA-256 {digest}, not the expected one"
            ));
        }
        if target_site.stat.is_some() {
            if context.host.sha256(to).await.map_err(nothing_changed)? != digest {
                return failed(format!("{to} already exists with other content"));
            }
            return Ok(feasible(format!(
                "{to} already exists with the same content"
            )));
        }
        new_file_attributes(directory, target_site.target, &original)?;
        needs::require(context, &[Need::Write(directory)]).await?;
        let (free, size) = (free.map_err(nothing_changed)?, original.len);
        self.check_space(size, free, directory)?;
        Ok(feasible(format!(
            "would copy {from} from {from_host} to {to} ({size} bytes, {free} bytes free)"
        )))
    }

    fn check_space(&self, size: u64, free: u64, directory: &str) -> Result<(), ActionError> {
        if free > size {
            return Ok(());
        }
        failed(format!(
            "{} has {size} bytes, and only {free} are free in {directory}: free some space",
            self.from
        ))
    }

    /// Reads both directories, and refuses if one cannot be copied into the other.
    async fn survey_directories(&self) -> Result<DirectoryCopy, ActionError> {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        check_path(to, None)?;
        let source = context.host_named(from_host).or_else(not_copied)?;
        if from_host == context.host_name && from == to {
            return not_copied(format!("{from} cannot be copied into itself"));
        }
        let (source_site, existing) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, to, ENTRIES_MAX, u64::MAX)
        );
        let source_site = source_site.map_err(nothing_changed)?;
        let existing = existing.map_err(nothing_changed)?;
        if source_site
            .stat
            .is_none_or(|stat| stat.kind != PathKind::Directory)
        {
            return not_copied(format!("{from} is not a directory on {from_host}"));
        }
        let target_exists = existing.stat.is_some();
        let target = if target_exists {
            existing.stat
        } else {
            context.stat(parent_dir(to)).await?
        };
        let Some(target) = target.filter(|target| target.kind == PathKind::Directory) else {
            return not_copied(format!("{to} is not a directory"));
        };
        let (entries, existing) = (source_site.entries, existing.entries);
        if let Some(special) = entries
            .iter()
            .find(|entry| !matches!(entry.stat.kind, PathKind::File | PathKind::Directory))
        {
            return not_copied(format!(
                "{from}/{} is neither a file nor a directory",
                special.name
            ));
        }
        if let Some(foreign) = existing
            .iter()
            .find(|entry| entry.stat.kind != PathKind::Directory && !has_same(&entries, entry))
        {
            return not_copied(format!(
                "{to} already has other contents ({})",
                clean::line(&foreign.name)
            ));
        }
        Ok(DirectoryCopy {
            source,
            entries,
            existing,
            target_exists,
            attributes: target.attributes,
        })
    }

    pub async fn copy_directory(&self) -> ActionResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        let DirectoryCopy {
            source,
            entries,
            existing,
            target_exists,
            attributes,
        } = self.survey_directories().await?;
        let host = &context.host;
        if !target_exists {
            host.make_dir(to, &with_mode(attributes, attributes.mode))
                .await?;
        }
        let done = format!("{to} has only a part of {from}");
        let partly = |error| partly_done(error, &done);
        for entry in entries.iter().filter(|entry| !has_same(&existing, entry)) {
            context.cancel_if_stopped(&format!("stopped before {from} was copied completely"))?;
            let target = format!("{to}/{}", entry.name);
            let attributes = with_mode(attributes, entry.stat.attributes.mode);
            if entry.stat.kind == PathKind::Directory {
                host.make_dir(&target, &attributes).await.map_err(partly)?;
                continue;
            }
            let mut reader = source
                .reader(&format!("{from}/{}", entry.name))
                .await
                .map_err(partly)?;
            host.write_atomic(&target, &mut reader, &attributes, entry.sha256.as_deref())
                .await
                .map_err(partly)?;
        }
        let summary = format!(
            "copied {from} from {from_host} to {to} ({})",
            describe_size(&entries)
        );
        Ok(Report::passes(summary)
            .with_details(file_lines(&entries))
            .with_outputs(json!({ "to": to })))
    }

    pub async fn predict_directory(&self) -> PredictResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        let DirectoryCopy {
            entries,
            target_exists,
            attributes,
            ..
        } = self.survey_directories().await?;
        let directory = if target_exists { to } else { parent_dir(to) };
        let mut needed = vec![Need::Write(directory)];
        // Root can use directories that stay with this account.
        needed.extend((attributes.uid != 0).then_some(Need::Chown(attributes.uid)));
        needs::require(context, &needed).await?;
        let free = context
            .host
            .free_bytes(directory)
            .await
            .map_err(nothing_changed)?;
        self.check_space(total_file_size(&entries), free, to)?;
        let summary = format!(
            "would copy {from} from {from_host} to {to} ({})",
            describe_size(&entries)
        );
        Ok(feasible(summary).with_details(file_lines(&entries)))
    }
}

fn not_copied<T>(why: String) -> Result<T, ActionError> {
    refused(format!("{why}: nothing was copied"))
}

/// Returns whether one of the entries has the same name and content.
fn has_same(entries: &[TreeEntry], wanted: &TreeEntry) -> bool {
    entries.iter().any(|entry| {
        entry.name == wanted.name
            && entry.stat.kind == wanted.stat.kind
            && entry.sha256 == wanted.sha256
    })
}

/// Returns the attributes of a new file. It gets the owner of its directory, so that the service can read it, as
/// far as the account may give it away.
fn new_file_attributes(
    directory: &str,
    directory_stat: Option<Stat>,
    original: &Stat,
) -> Result<Attributes, ActionError> {
    match directory_stat {
        Some(stat) if matches!(stat.kind, PathKind::Directory | PathKind::Link) => {
            Ok(with_mode(stat.attributes, original.attributes.mode))
        }
        Some(_) => refused(format!("{directory} is not a directory")),
        None => refused(format!("{directory} does not exist")),
    }
}

/// A reader that fails after a stop request.
struct StoppableReader {
    inner: Box<dyn AsyncRead + Send + Unpin>,
    stop: StopSignal,
}

impl AsyncRead for StoppableReader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.stop.is_stopped() {
            return Poll::Ready(Err(io::Error::other("stopped")));
        }
        Pin::new(&mut self.inner).poll_read(context, into)
    }
}
