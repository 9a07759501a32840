//! `files: copy_dir`: copies the contents of a directory to an empty or new directory on another host.
//!
//! Each file gets its name only when its digest is right, and identical files are kept. So an interrupted copy
//! can be continued.

use std::sync::Arc;

use serde_json::json;

use super::{
    context::{ActionError, ActionResult, Context, nothing_changed, partly_done},
    needs::{self, Need},
};
use crate::kinds::files::{ENTRIES_MAX, amount, guard, shown};
use hosts::{Attributes, Entry, FileKind, Host, Site, above, bytes_of};
use runbook::model::HostName;
use session::{Finding, Prediction, Report};

/// The source and what already exists at the destination.
struct Copy {
    source: Arc<dyn Host>,
    entries: Vec<Entry>,
    there: Vec<Entry>,
    /// Whether the destination exists.
    is_there: bool,
    /// Owner and mode of new files.
    like: Attributes,
}

impl Copy {
    async fn of(
        context: &Context<'_>,
        from: &str,
        from_host: &HostName,
        to: &str,
    ) -> Result<Self, ActionError> {
        guard(to, None)?;
        let Some(source) = context.host_named(from_host) else {
            return refuse(format!("the inventory has no host {from_host}"));
        };
        if from_host == context.name && from == to {
            return refuse(format!("{from} cannot be copied into itself"));
        }
        let (here, there) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, u64::MAX),
            context.host.survey(to, to, ENTRIES_MAX, u64::MAX)
        );
        let Site { found, entries, .. } = here.map_err(nothing_changed)?;
        let Site {
            found: target,
            entries: there,
            ..
        } = there.map_err(nothing_changed)?;
        if found.is_none_or(|found| found.kind != FileKind::Directory) {
            return refuse(format!("{from} is not a directory on {from_host}"));
        }
        let is_there = target.is_some();
        let target = match target {
            Some(target) => Some(target),
            None => context
                .host
                .stat(above(to))
                .await
                .map_err(nothing_changed)?,
        };
        let Some(target) = target.filter(|target| target.kind == FileKind::Directory) else {
            return refuse(format!("{to} is not a directory"));
        };
        if let Some(odd) = entries
            .iter()
            .find(|entry| !matches!(entry.stat.kind, FileKind::File | FileKind::Directory))
        {
            return refuse(format!(
                "{from}/{} is neither a file nor a directory",
                odd.name
            ));
        }
        if let Some(other) = there.iter().find(|entry| {
            entry.stat.kind != FileKind::Directory && !entries.iter().any(|own| same(own, entry))
        }) {
            return refuse(format!(
                "{to} already has other contents ({})",
                hosts::clean::line(&other.name)
            ));
        }
        Ok(Self {
            source,
            entries,
            there,
            is_there,
            like: target.attributes,
        })
    }

    fn has(&self, entry: &Entry) -> bool {
        self.there.iter().any(|known| same(known, entry))
    }
}

/// Returns whether name and content are equal.
fn same(one: &Entry, other: &Entry) -> bool {
    one.name == other.name && one.stat.kind == other.stat.kind && one.sha256 == other.sha256
}

pub(super) async fn copy(
    context: &Context<'_>,
    from: &str,
    from_host: &HostName,
    to: &str,
) -> ActionResult {
    let copy = Copy::of(context, from, from_host, to).await?;
    if !copy.is_there {
        let like = Attributes {
            mode: copy.like.mode & 0o777,
            ..copy.like
        };
        context.host.make_dir(to, &like).await?;
    }
    let left = format!("{to} has only a part of {from}");
    for entry in copy.entries.iter().filter(|entry| !copy.has(entry)) {
        if context.stop.is_stopped() {
            return Err(ActionError::Cancelled(format!(
                "stopped before {from} was copied completely"
            )));
        }
        let (source, target) = (
            format!("{from}/{}", entry.name),
            format!("{to}/{}", entry.name),
        );
        let like = Attributes {
            mode: entry.stat.attributes.mode & 0o777,
            ..copy.like
        };
        if entry.stat.kind == FileKind::Directory {
            context
                .host
                .make_dir(&target, &like)
                .await
                .map_err(|error| partly_done(error, &left))?;
            continue;
        }
        let mut reader = copy
            .source
            .reader(&source)
            .await
            .map_err(|error| partly_done(error, &left))?;
        context
            .host
            .write_atomic(&target, &mut reader, &like, entry.sha256.as_deref())
            .await
            .map_err(|error| partly_done(error, &left))?;
    }
    let words = format!(
        "copied {from} from {from_host} to {to} ({})",
        amount(&copy.entries)
    );
    Ok(Report::holds(words)
        .with_details(shown(&copy.entries))
        .with_outputs(json!({ "to": to })))
}

pub(super) async fn predict(
    context: &Context<'_>,
    from: &str,
    from_host: &HostName,
    to: &str,
) -> Result<Prediction, ActionError> {
    let copy = Copy::of(context, from, from_host, to).await?;
    let directory = if copy.is_there { to } else { above(to) };
    needs::met(
        context,
        &[Need::Write(directory), Need::Give(copy.like.uid)],
    )
    .await?;
    let (free, size) = (
        context
            .host
            .free_bytes(directory)
            .await
            .map_err(nothing_changed)?,
        bytes_of(&copy.entries),
    );
    if free <= size {
        let why =
            format!("{from} has {size} bytes, and only {free} are free in {to}: free some space");
        return Err(ActionError::Failed(why));
    }
    let words = format!(
        "would copy {from} from {from_host} to {to} ({})",
        amount(&copy.entries)
    );
    Ok(Prediction::new(Finding::Holds, words).with(shown(&copy.entries)))
}

fn refuse<T>(why: String) -> Result<T, ActionError> {
    Err(ActionError::Refused(format!("{why}: nothing was copied")))
}
