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

use super::{ENTRIES_MAX, amount, check_path, file_lines, own_digest, with_mode};
use crate::{
    needs::{self, Need},
    prelude::*,
};
use hosts::{Attributes, Entry, FileKind, Host, Stat, Stop, above, bytes_of};

/// A copy from a host to the host of the context.
pub(super) struct Transfer<'a> {
    context: &'a Context<'a>,
    from: &'a str,
    from_host: HostName,
    to: &'a str,
}

/// The contents of a source directory, and what already exists at the destination.
struct Directories {
    source: Arc<dyn Host>,
    entries: Vec<Entry>,
    there: Vec<Entry>,
    /// Whether the destination exists.
    is_there: bool,
    /// Owner and mode of new files.
    like: Attributes,
}

impl<'a> Transfer<'a> {
    pub fn new(
        context: &'a Context<'a>,
        from: &'a str,
        from_host: Option<&Text>,
        to: &'a str,
    ) -> Self {
        let from_host = HostName::from(from_host.map_or(context.name.as_str(), Text::as_str));
        Self {
            context,
            from,
            from_host,
            to,
        }
    }

    pub async fn file(&self, expected: Option<&Text>) -> ActionResult {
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
        let directory = above(to);
        let (source_site, target_site) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, directory, ENTRIES_MAX, u64::MAX)
        );
        let source_site = source_site.map_err(nothing_changed)?;
        let target_site = target_site.map_err(nothing_changed)?;
        let Some(original) = source_site.found else {
            return refused(format!("{from} does not exist on {from_host}"));
        };
        let digest = match own_digest(&original, &source_site.entries) {
            Some(digest) => digest.to_owned(),
            // Links are followed.
            None => source.sha256(from).await.map_err(nothing_changed)?,
        };
        if let Some(expected) =
            expected.filter(|expected| !expected.0.eq_ignore_ascii_case(&digest))
        {
            return refused(format!(
                "{from} on {from_host} has SHA-256 {digest}, not {expected}: it was not copied"
            ));
        }
        let copied = yes_no(target_site.found.is_none());
        let outputs =
            json!({ "to": to, "sha256": digest, "bytes": original.len, "copied": copied });
        if let Some(existing) = &target_site.found {
            if own_digest(existing, &target_site.entries) != Some(&digest) {
                return refused(format!(
                    "{to} already exists with other content: it was not replaced"
                ));
            }
            return Ok(
                Report::holds(format!("{to} already exists with the same content"))
                    .with_outputs(outputs),
            );
        }
        let attributes = like_the_directory(directory, target_site.target, &original)?;
        let inner = source.reader(from).await.map_err(nothing_changed)?;
        let mut reader = Stoppable {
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
        Ok(Report::holds(summary).with_outputs(outputs))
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
        let directory = above(to);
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
        if target_site.found.is_some() {
            if context.host.sha256(to).await.map_err(nothing_changed)? != digest {
                return failed(format!("{to} already exists with other content"));
            }
            return Ok(feasible(format!(
                "{to} already exists with the same content"
            )));
        }
        let attributes = like_the_directory(directory, target_site.target, &original)?;
        needs::met(
            context,
            &[Need::Write(directory), Need::Give(attributes.uid)],
        )
        .await?;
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
    async fn directories(&self) -> Result<Directories, ActionError> {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        check_path(to, None)?;
        let source = context.host_named(from_host).or_else(not_copied)?;
        if from_host == context.name && from == to {
            return not_copied(format!("{from} cannot be copied into itself"));
        }
        let (source_site, existing) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, to, ENTRIES_MAX, u64::MAX)
        );
        let source_site = source_site.map_err(nothing_changed)?;
        let existing = existing.map_err(nothing_changed)?;
        if source_site
            .found
            .is_none_or(|stat| stat.kind != FileKind::Directory)
        {
            return not_copied(format!("{from} is not a directory on {from_host}"));
        }
        let target_exists = existing.found.is_some();
        let target = if target_exists {
            existing.found
        } else {
            context.stat(above(to)).await?
        };
        let Some(target) = target.filter(|target| target.kind == FileKind::Directory) else {
            return not_copied(format!("{to} is not a directory"));
        };
        let (entries, existing) = (source_site.entries, existing.entries);
        if let Some(special) = entries
            .iter()
            .find(|entry| !matches!(entry.stat.kind, FileKind::File | FileKind::Directory))
        {
            return not_copied(format!(
                "{from}/{} is neither a file nor a directory",
                special.name
            ));
        }
        if let Some(foreign) = existing
            .iter()
            .find(|entry| entry.stat.kind != FileKind::Directory && !has_same(&entries, entry))
        {
            return not_copied(format!(
                "{to} already has other contents ({})",
                clean::line(&foreign.name)
            ));
        }
        Ok(Directories {
            source,
            entries,
            there: existing,
            is_there: target_exists,
            like: target.attributes,
        })
    }

    pub async fn directory(&self) -> ActionResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        let Directories {
            source,
            entries,
            there: existing,
            is_there: target_exists,
            like: attributes,
        } = self.directories().await?;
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
            if entry.stat.kind == FileKind::Directory {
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
            amount(&entries)
        );
        Ok(Report::holds(summary)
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
        let Directories {
            entries,
            is_there: target_exists,
            like: attributes,
            ..
        } = self.directories().await?;
        let directory = if target_exists { to } else { above(to) };
        needs::met(
            context,
            &[Need::Write(directory), Need::Give(attributes.uid)],
        )
        .await?;
        let free = context
            .host
            .free_bytes(directory)
            .await
            .map_err(nothing_changed)?;
        self.check_space(bytes_of(&entries), free, to)?;
        let summary = format!(
            "would copy {from} from {from_host} to {to} ({})",
            amount(&entries)
        );
        Ok(feasible(summary).with(file_lines(&entries)))
    }
}

fn not_copied<T>(why: String) -> Result<T, ActionError> {
    refused(format!("{why}: nothing was copied"))
}

/// Returns whether one of the entries has the same name and content.
fn has_same(entries: &[Entry], wanted: &Entry) -> bool {
    entries.iter().any(|entry| {
        entry.name == wanted.name
            && entry.stat.kind == wanted.stat.kind
            && entry.sha256 == wanted.sha256
    })
}

/// Returns the attributes of a new file. It gets the owner of its directory, so that the service can read it.
fn like_the_directory(
    directory: &str,
    directory_stat: Option<Stat>,
    original: &Stat,
) -> Result<Attributes, ActionError> {
    match directory_stat {
        Some(stat) if matches!(stat.kind, FileKind::Directory | FileKind::Link) => {
            Ok(with_mode(stat.attributes, original.attributes.mode))
        }
        Some(_) => refused(format!("{directory} is not a directory")),
        None => refused(format!("{directory} does not exist")),
    }
}

/// A reader that fails after a stop request.
struct Stoppable {
    inner: Box<dyn AsyncRead + Send + Unpin>,
    stop: Stop,
}

impl AsyncRead for Stoppable {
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
