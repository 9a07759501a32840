//! `files: copy`: copies a file, also from another host.
//!
//! The file gets its name only when its digest is right, and an identical file is kept. The prediction shows source,
//! destination and size, and checks the free space.

use std::{
    io,
    pin::Pin,
    sync::atomic::{AtomicU64, Ordering},
    task::{self, Poll},
    time::Duration,
};

use tokio::io::{AsyncRead, ReadBuf};

use super::{ENTRIES_MAX, check_path, file_digest, with_mode};
use crate::{
    needs::{self, Need},
    prelude::*,
    program::sh,
};
use hosts::{
    Attributes, DiscardOutput, Host, HostDir, PathKind, Run, Stat, StopSignal, parent_dir,
    stat_target,
};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Notes the progress while the work goes on.
pub(super) async fn with_progress<T>(
    context: &Context<'_>,
    work: impl Future<Output = T>,
    progress: impl Fn() -> String,
) -> T {
    let mut work = std::pin::pin!(work);
    loop {
        match tokio::time::timeout(PROGRESS_INTERVAL, &mut work).await {
            Ok(result) => return result,
            Err(_) => context.sink.note(&progress()),
        }
    }
}

/// A copy from a host to the host of the context.
pub struct Transfer<'a> {
    pub context: &'a Context<'a>,
    pub from: &'a str,
    pub from_host: HostName,
    pub to: &'a str,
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

    /// The source and the target.
    pub async fn directories(&self) -> Result<[HostDir; 2], ActionError> {
        let source = self
            .context
            .host_named(&self.from_host)
            .map_err(ActionError::Refused)?;
        let both = tokio::try_join!(
            HostDir::find(&*source, self.from),
            HostDir::find(&*self.context.host, self.to)
        );
        Ok(both.map_err(nothing_changed)?.into())
    }

    pub async fn copy_file(
        &self,
        expected: Option<&Text>,
        owner: Option<&Text>,
        rename_other: bool,
    ) -> ActionResult {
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
        let directory_stat = followed(&*context.host, directory, target_site.target).await?;
        let Some(original) = followed(&*source, from, source_site.stat).await? else {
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
                "{from} on {from_host} is not the expected file, so it was not copied. It has SHA-256 {digest}, not {expected}"
            ))
            .map_err(|error: ActionError| error.with_cause(session::Cause::UnusableFile));
        }
        let existing = target_site
            .stat
            .as_ref()
            .map(|stat| file_digest(stat, &target_site.entries));
        let is_there = existing == Some(Some(&digest));
        let outputs = super::Copied {
            to: to.to_owned(),
            sha256: Some(digest.clone()),
            bytes: original.len,
            copied: Some(!is_there),
        }
        .into();
        if is_there {
            return Ok(
                Report::passes(format!("{to} already exists with the same content"))
                    .with_outputs(outputs),
            );
        }
        let aside = match existing {
            None => None,
            Some(Some(other)) if rename_other => Some(format!("{to}-{other:.8}")),
            Some(_) => {
                return refused(format!(
                    "{to} already exists with other content: it was not replaced. Rename it, and try again"
                ));
            }
        };
        let other_owner = owner.filter(|owner| {
            directory_stat
                .as_ref()
                .is_some_and(|stat| stat.owner != owner.0)
        });
        let mut attributes = new_file_attributes(directory, directory_stat, &original)?;
        if let Some(owner) = other_owner {
            let run = Run::new(
                sh(r#"[ "$(id -u)" = 0 ] && id -u -- "$0""#, &[&owner.0]),
                context.time_left(),
            );
            let ran = context
                .host
                .exec(&run, &DiscardOutput, &context.stop)
                .await
                .map_err(nothing_changed)?;
            attributes.uid = String::from_utf8_lossy(&ran.stdout)
                .trim()
                .parse()
                .unwrap_or(attributes.uid);
        }
        let inner = source.reader(from).await.map_err(nothing_changed)?;
        let bytes_read = &AtomicU64::new(0);
        let mut reader = StoppableReader {
            inner,
            stop: context.stop.clone(),
            bytes_read,
        };
        if let Some(aside) = &aside {
            context.host.rename(to, aside).await?;
        }
        let writing = context
            .host
            .write_atomic(to, &mut reader, &attributes, Some(&digest));
        let progress = || {
            let percent =
                bytes_read.load(Ordering::Relaxed).saturating_mul(100) / original.len.max(1);
            format!(
                "copying {from}: {percent}% of {}",
                text::words::bytes(original.len)
            )
        };
        let written = with_progress(context, writing, progress)
            .await
            .map_err(ActionError::from);
        if matches!(written, Err(ActionError::Failed(_))) {
            context.cancel_if_stopped("stopped before the copy was complete")?;
        }
        let written = written?;
        let summary = format!(
            "copied {from} from {from_host} to {to} ({} bytes, SHA-256 {}){}",
            written.len,
            written.sha256,
            phrase("; the file that was there is now ", aside, "")
        );
        Ok(Report::passes(summary).with_outputs(outputs))
    }

    pub async fn predict_file(&self, expected: Option<&Text>, rename_other: bool) -> PredictResult {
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
            stat_target(&*source, from),
            context.host.survey(to, directory, ENTRIES_MAX, 0),
            context.host.free_bytes(directory)
        );
        let original = original.map_err(nothing_changed)?;
        let target_site = target_site.map_err(nothing_changed)?;
        let directory_stat = followed(&*context.host, directory, target_site.target).await?;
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
            if context.host.sha256(to).await.map_err(nothing_changed)? == digest {
                return Ok(feasible(format!(
                    "{to} already exists with the same content"
                )));
            }
            if !rename_other {
                return failed(format!("{to} already exists with other content"));
            }
        }
        new_file_attributes(directory, directory_stat, &original)?;
        needs::require(context, &[Need::Write(directory)]).await?;
        let (free, size) = (free.map_err(nothing_changed)?, original.len);
        self.check_space(size, free, directory)?;
        Ok(feasible(format!(
            "would copy {from} from {from_host} to {to} ({size} bytes, {free} bytes free)"
        )))
    }

    pub fn check_space(&self, size: u64, free: u64, directory: &str) -> Result<(), ActionError> {
        if free > size {
            return Ok(());
        }
        failed(format!(
            "{} has {size} bytes, and only {free} are free in {directory}: free some space",
            self.from
        ))
    }
}

/// Asks the host again only if the path is a link.
pub async fn followed(
    host: &dyn Host,
    path: &str,
    stat: Option<Stat>,
) -> Result<Option<Stat>, ActionError> {
    match stat {
        Some(stat) if stat.kind == PathKind::Link => {
            stat_target(host, path).await.map_err(nothing_changed)
        }
        stat => Ok(stat),
    }
}

/// Returns the attributes of a new file. It gets the owner of its directory, so that the service can read it, as
/// far as the account may give it away.
fn new_file_attributes(
    directory: &str,
    directory_stat: Option<Stat>,
    original: &Stat,
) -> Result<Attributes, ActionError> {
    match directory_stat {
        Some(stat) if stat.kind == PathKind::Directory => {
            Ok(with_mode(stat.attributes, original.attributes.mode))
        }
        Some(_) => refused(format!("{directory} is not a directory")),
        None => refused(format!("{directory} does not exist")),
    }
}

/// A reader that counts its bytes, and fails after a stop request.
pub struct StoppableReader<'a> {
    pub inner: Box<dyn AsyncRead + Send + Unpin>,
    pub stop: StopSignal,
    pub bytes_read: &'a AtomicU64,
}

impl AsyncRead for StoppableReader<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.stop.is_stopped() {
            return Poll::Ready(Err(io::Error::other("stopped")));
        }
        let before = into.filled().len();
        let result = Pin::new(&mut self.inner).poll_read(context, into);
        self.bytes_read
            .fetch_add((into.filled().len() - before) as u64, Ordering::Relaxed);
        result
    }
}
