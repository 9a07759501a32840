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

    pub async fn file(&self, wanted: Option<&Text>) -> ActionResult {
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
        let (here, there) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, directory, ENTRIES_MAX, u64::MAX)
        );
        let here = here.map_err(nothing_changed)?;
        let there = there.map_err(nothing_changed)?;
        let Some(original) = here.found else {
            return refused(format!("{from} does not exist on {from_host}"));
        };
        let digest = match own_digest(&original, &here.entries) {
            Some(digest) => digest.to_owned(),
            // Links are followed.
            None => source.sha256(from).await.map_err(nothing_changed)?,
        };
        if let Some(wanted) = wanted.filter(|wanted| !wanted.0.eq_ignore_ascii_case(&digest)) {
            return refused(format!(
                "{from} on {from_host} has SHA-256 {digest}, not {wanted}: it was not copied"
            ));
        }
        let copied = yes_no(there.found.is_none());
        let outputs =
            json!({ "to": to, "sha256": digest, "bytes": original.len, "copied": copied });
        if let Some(found) = &there.found {
            if own_digest(found, &there.entries) != Some(&digest) {
                return refused(format!(
                    "{to} already exists with other content: it was not replaced"
                ));
            }
            return Ok(
                Report::holds(format!("{to} already exists with the same content"))
                    .with_outputs(outputs),
            );
        }
        let like = like_the_directory(directory, there.target, &original)?;
        let inner = source.reader(from).await.map_err(nothing_changed)?;
        let mut reader = Stoppable {
            inner,
            stop: context.stop.clone(),
        };
        let written = context
            .host
            .write_atomic(to, &mut reader, &like, Some(&digest))
            .await
            .map_err(ActionError::from);
        if matches!(written, Err(ActionError::Failed(_))) {
            context.cancel_if_stopped("stopped before the copy was complete")?;
        }
        let written = written?;
        let words = format!(
            "copied {from} from {from_host} to {to} ({} bytes, SHA-256 {})",
            written.len, written.sha256
        );
        Ok(Report::holds(words).with_outputs(outputs))
    }

    pub async fn predict_file(&self, wanted: Option<&Text>) -> PredictResult {
        let Self {
            context,
            from,
            ref from_host,
            to,
        } = *self;
        check_path(to, None)?;
        let source = context.host_named(from_host).map_err(ActionError::Failed)?;
        let directory = above(to);
        let (original, there, free) = tokio::join!(
            source.stat(from),
            context.host.survey(to, directory, ENTRIES_MAX, 0),
            context.host.free_bytes(directory)
        );
        let original = original.map_err(nothing_changed)?;
        let there = there.map_err(nothing_changed)?;
        let Some(original) = original else {
            return failed(format!("{from} does not exist on {from_host}"));
        };
        let digest = source.sha256(from).await.map_err(nothing_changed)?;
        if wanted.is_some_and(|wanted| !wanted.0.eq_ignore_ascii_case(&digest)) {
            return failed(format!(
                "{from} on {from_host} has SHA-256 {digest}, not the expected one"
            ));
        }
        if there.found.is_some() {
            if context.host.sha256(to).await.map_err(nothing_changed)? != digest {
                return failed(format!("{to} already exists with other content"));
            }
            return Ok(feasible(format!(
                "{to} already exists with the same content"
            )));
        }
        let like = like_the_directory(directory, there.target, &original)?;
        needs::met(context, &[Need::Write(directory), Need::Give(like.uid)]).await?;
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
        let (here, there) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, to, ENTRIES_MAX, u64::MAX)
        );
        let here = here.map_err(nothing_changed)?;
        let there = there.map_err(nothing_changed)?;
        if here
            .found
            .is_none_or(|found| found.kind != FileKind::Directory)
        {
            return not_copied(format!("{from} is not a directory on {from_host}"));
        }
        let is_there = there.found.is_some();
        let target = if is_there {
            there.found
        } else {
            context.stat(above(to)).await?
        };
        let Some(target) = target.filter(|target| target.kind == FileKind::Directory) else {
            return not_copied(format!("{to} is not a directory"));
        };
        let (entries, there) = (here.entries, there.entries);
        if let Some(odd) = entries
            .iter()
            .find(|entry| !matches!(entry.stat.kind, FileKind::File | FileKind::Directory))
        {
            return not_copied(format!(
                "{from}/{} is neither a file nor a directory",
                odd.name
            ));
        }
        if let Some(other) = there
            .iter()
            .find(|entry| entry.stat.kind != FileKind::Directory && !has_same(&entries, entry))
        {
            return not_copied(format!(
                "{to} already has other contents ({})",
                clean::line(&other.name)
            ));
        }
        Ok(Directories {
            source,
            entries,
            there,
            is_there,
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
            there,
            is_there,
            like,
        } = self.directories().await?;
        let host = &context.host;
        if !is_there {
            host.make_dir(to, &with_mode(like, like.mode)).await?;
        }
        let left = format!("{to} has only a part of {from}");
        let partly = |error| partly_done(error, &left);
        for entry in entries.iter().filter(|entry| !has_same(&there, entry)) {
            context.cancel_if_stopped(&format!("stopped before {from} was copied completely"))?;
            let target = format!("{to}/{}", entry.name);
            let like = with_mode(like, entry.stat.attributes.mode);
            if entry.stat.kind == FileKind::Directory {
                host.make_dir(&target, &like).await.map_err(partly)?;
                continue;
            }
            let mut reader = source
                .reader(&format!("{from}/{}", entry.name))
                .await
                .map_err(partly)?;
            host.write_atomic(&target, &mut reader, &like, entry.sha256.as_deref())
                .await
                .map_err(partly)?;
        }
        let words = format!(
            "copied {from} from {from_host} to {to} ({})",
            amount(&entries)
        );
        Ok(Report::holds(words)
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
            is_there,
            like,
            ..
        } = self.directories().await?;
        let directory = if is_there { to } else { above(to) };
        needs::met(context, &[Need::Write(directory), Need::Give(like.uid)]).await?;
        let free = context
            .host
            .free_bytes(directory)
            .await
            .map_err(nothing_changed)?;
        self.check_space(bytes_of(&entries), free, to)?;
        let words = format!(
            "would copy {from} from {from_host} to {to} ({})",
            amount(&entries)
        );
        Ok(feasible(words).with(file_lines(&entries)))
    }
}

fn not_copied<T>(why: String) -> Result<T, ActionError> {
    refused(format!("{why}: nothing was copied"))
}

/// Returns whether one of the entries has the same name and content.
fn has_same(entries: &[Entry], wanted: &Entry) -> bool {
    entries.iter().any(|one| {
        one.name == wanted.name && one.stat.kind == wanted.stat.kind && one.sha256 == wanted.sha256
    })
}

/// Returns the attributes of a new file. It gets the owner of its directory, so that the service can read it.
fn like_the_directory(
    directory: &str,
    found: Option<Stat>,
    original: &Stat,
) -> Result<Attributes, ActionError> {
    match found {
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
