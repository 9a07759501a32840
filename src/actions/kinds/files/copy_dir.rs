//! `files: copy_dir`: copies the contents of a directory, also from another host.
//!
//! The files travel in one tar stream, and get their names only when every digest is right. A copy that fails or is
//! stopped before that leaves no file behind. If a host has no tar, the files are copied one by one.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::time::sleep_until;

use super::{
    ENTRIES_MAX, check_path,
    copy::{StoppableReader, Transfer, followed},
    describe_size, file_lines, is_set_aside, regular_files, with_mode,
};
use crate::{
    needs::{self, Need},
    prelude::*,
};
use hosts::{
    Host, HostError, PathKind, RenameSurvey, Stat, TreeEntry, parent_dir,
    shell::{LOST_AND_FOUND, STAGING_DIR, ShellHost, Tar, staged_path},
    total_file_size,
    transport::ScriptReader,
};
use text::words::bytes;

/// The size of a header in a tar stream. Contents are padded to it.
const TAR_BLOCK_BYTES: u64 = 512;

/// A copy that is possible, with both directories as they were found.
pub struct DirectoryCopy<'a> {
    transfer: Transfer<'a>,
    keep_owners: bool,
    source: Arc<dyn Host>,
    /// Relative paths in the source that are not its contents.
    excluded: Vec<&'a str>,
    /// They have digests only if the target already has files.
    entries: Vec<TreeEntry>,
    existing: Vec<TreeEntry>,
    target_exists: bool,
    /// The target, or else its parent. New files get its owner.
    directory: Stat,
    source_mode: u32,
    /// `None` if the files are copied one by one.
    tar: Option<Tar>,
    bytes_sent: AtomicU64,
}

impl<'a> DirectoryCopy<'a> {
    /// Reads both directories, and refuses if one cannot be copied into the other.
    pub async fn survey(transfer: Transfer<'a>, keep_owners: bool) -> Result<Self, ActionError> {
        let Transfer {
            context,
            from,
            ref from_host,
            to,
        } = transfer;
        check_path(to, None)?;
        let source = context.host_named(from_host).or_else(not_copied)?;
        let mut excluded = vec![LOST_AND_FOUND, STAGING_DIR];
        let target = survey_target(context, to).await?;
        let existing = without(target.entries, &excluded);
        let below = to
            .strip_prefix(from)
            .filter(|_| from_host == context.host_name);
        if below == Some("") {
            return not_copied(format!("{from} cannot be copied into itself"));
        }
        // tar would read its own output there.
        let inside = below.and_then(|rest| rest.strip_prefix('/'));
        excluded.extend(inside);
        let digest_limit = regular_files(&existing).next().map_or(0, |_| u64::MAX);
        let at_source = context.for_host(from_host, source.clone());
        let (found, lacks_there, lacks_here) = tokio::join!(
            source.survey(from, from, ENTRIES_MAX, digest_limit),
            needs::find_missing(&at_source, &[Need::Program("tar"), Need::GnuTar]),
            needs::find_missing(context, &[Need::Program("tar"), Need::GnuTar]),
        );
        let found = found.map_err(nothing_changed)?;
        let Some(original) = found.stat.filter(|stat| stat.kind == PathKind::Directory) else {
            return not_copied(format!("{from} is not a directory on {from_host}"));
        };
        let parent = followed(&*context.host, parent_dir(to), target.target).await?;
        let target_exists = target.stat.is_some();
        let Some(directory) = target
            .stat
            .or(parent)
            .filter(|stat| stat.kind == PathKind::Directory)
        else {
            return not_copied(format!("{to} is not a directory"));
        };
        let copy = Self {
            entries: without(found.entries, &excluded),
            tar: match [lacks_there?, lacks_here?].concat() {
                lacks
                    if inside.is_some()
                        || lacks.contains(&needs::missing_program_message("tar")) =>
                {
                    None
                }
                lacks if lacks.is_empty() => Some(Tar::Gnu),
                _ => Some(Tar::Basic),
            },
            transfer,
            keep_owners,
            source,
            excluded,
            existing,
            target_exists,
            directory,
            source_mode: original.attributes.mode,
            bytes_sent: AtomicU64::new(0),
        };
        copy.check().await?;
        Ok(copy)
    }

    async fn check(&self) -> Result<(), ActionError> {
        let Transfer {
            context, from, to, ..
        } = self.transfer;
        if let Some(link) = self.links().next().filter(|_| self.tar.is_none()) {
            return not_copied(format!(
                "the link {from}/{link} needs tar on both hosts, and a target outside of the source"
            ));
        }
        if let Some(special) = self
            .entries
            .iter()
            .find(|entry| entry.stat.kind == PathKind::Other)
        {
            return refused(format!(
                "{from}/{} is no file, directory or link: nothing was copied. Move it away, or copy with a command",
                special.name
            ));
        }
        if let Some(foreign) = not_among(&self.existing, &self.entries)
            .find(|entry| entry.stat.kind != PathKind::Directory)
        {
            return not_copied(format!(
                "{to} already has other contents ({})",
                foreign.name
            ));
        }
        if self.keep_owners {
            let user = context.host.identity().await.map_err(nothing_changed)?.user;
            if self.tar.is_none() {
                return not_copied(
                    "`keep_owners` needs tar on both hosts, and a target outside of the source"
                        .to_owned(),
                );
            }
            if let Some(owner) = self
                .owners_besides(&user)
                .first()
                .filter(|_| user != "root")
            {
                return not_copied(format!(
                    "this user ({user}) may not give files to {owner}; use root or that user"
                ));
            }
        }
        let missing =
            total_file_size(&self.entries).saturating_sub(total_file_size(&self.existing));
        if missing == 0 {
            return Ok(());
        }
        let free = context
            .host
            .free_bytes(self.directory_path())
            .await
            .map_err(nothing_changed)?;
        let needed = if missing > free / 2 {
            self.allocated_bytes().await
        } else {
            None
        };
        self.transfer
            .check_space(
                needed.map_or(missing, |needed| needed.min(missing)),
                free,
                to,
            )
            .map_err(|error| error.into_refusal().with_cause(Cause::DiskFull))
    }

    pub async fn predict(&self) -> PredictResult {
        let mut needed = vec![Need::Write(self.directory_path())];
        // Root can use directories that stay with this account.
        let uid = self.directory.attributes.uid;
        needed.extend((uid != 0).then_some(Need::Chown(uid)));
        let owners = self.owners_besides("root");
        // An owner without a name keeps its number.
        needed.extend(
            owners
                .iter()
                .filter(|owner| self.keep_owners && owner.parse::<u32>().is_err())
                .map(|owner| Need::User(owner)),
        );
        needs::require(self.transfer.context, &needed).await?;
        Ok(feasible(format!("would copy {}", self.describe().await?))
            .with_details(file_lines(&self.entries)))
    }

    /// `time_limit` is that of the whole action.
    pub async fn run(&self, time_limit: Duration) -> ActionResult {
        let Transfer { context, to, .. } = self.transfer;
        let description = self.describe().await?;
        context.cancel_if_stopped("stopped before anything was copied")?;
        context.sink.note(&format!("copying {description}"));
        if !self.target_exists {
            let like = self.directory.attributes;
            // The directory may be all that keeps others from its files.
            let mode = like.mode & (self.source_mode | 0o700);
            context.host.make_dir(to, &with_mode(like, mode)).await?;
        }
        // Only `publish` compares the targets of links.
        let is_complete = !self.keep_owners
            && self.links().next().is_none()
            && not_among(&self.entries, &self.existing).next().is_none();
        match self
            .source
            .archiver()
            .zip(context.host.archiver())
            .zip(self.tar)
        {
            _ if is_complete => {}
            Some(((source, target), tar)) => {
                let staged = self
                    .watch(self.stage(source, target, tar), time_limit)
                    .await;
                if staged.is_err() {
                    self.remove_staged().await;
                }
                staged?;
                let root = context
                    .host
                    .stat(&staged_path(to))
                    .await?
                    .filter(|_| self.keep_owners);
                target
                    .publish(to, root.map(|root| root.attributes))
                    .await
                    .map_err(|error| self.partly(error))?;
            }
            None => self.watch(self.copy_each(), time_limit).await?,
        }
        Ok(Report::passes(format!("copied {description}"))
            .with_details(file_lines(&self.entries))
            .with_outputs(
                super::Saved {
                    to: (*to).to_owned(),
                }
                .into(),
            ))
    }

    /// Shows the progress of the work, and ends it on request or at the deadline.
    async fn watch(
        &self,
        work: impl Future<Output = Result<(), ActionError>>,
        time_limit: Duration,
    ) -> Result<(), ActionError> {
        let context = self.transfer.context;
        tokio::select! {
            biased;
            () = context.stop.stopped() => Err(ActionError::Cancelled(format!("the copy was stopped at {}", self.progress()))),
            result = super::copy::with_progress(context, work, || self.progress()) => result,
            () = sleep_until(context.deadline) => {
                let ms = time_limit.as_secs_f64().round() as u64 * 1_000;
                Err(ActionError::Failed(format!("the time ran out at {}", self.progress())).with_cause(Cause::TimeLimit { ms }))
            }
        }
    }

    fn progress(&self) -> String {
        let size = total_file_size(&self.entries);
        let stream_size = if self.tar.is_some() {
            let padded = regular_files(&self.entries)
                .map(|file| file.stat.len.next_multiple_of(TAR_BLOCK_BYTES));
            padded.sum::<u64>() + TAR_BLOCK_BYTES * self.entries.len() as u64
        } else {
            size
        };
        let percent =
            self.bytes_sent.load(Ordering::Relaxed).saturating_mul(100) / stream_size.max(1);
        format!(
            "{}% of {}{}",
            percent.min(100),
            bytes(size),
            text_if(percent >= 100, ", comparing the digests")
        )
    }

    /// Brings the files into the private directory, and compares them with the source.
    async fn stage(
        &self,
        source: &ShellHost,
        target: &ShellHost,
        tar: Tar,
    ) -> Result<(), ActionError> {
        let Transfer {
            context, from, to, ..
        } = self.transfer;
        let send = async {
            let mut archive = self.counted(source.pack(from, tar).await?);
            let owner = (!self.keep_owners).then_some(self.directory.attributes);
            target.unpack(to, &mut archive, owner, tar).await?;
            context
                .host
                .tree(&staged_path(to), ENTRIES_MAX, u64::MAX)
                .await
        };
        let both = tokio::try_join!(self.read_digests(), send);
        let (originals, copies) =
            both.or_else(|error| failed(format!("{error}; nothing was copied")))?;
        if let Some(entry) = not_among(&originals, &copies)
            .chain(not_among(&copies, &originals))
            .next()
        {
            return failed(format!(
                "the copy of {from}/{} differs, so nothing was copied. Stop the program that writes there",
                entry.name
            ));
        }
        match originals
            .iter()
            .zip(&copies)
            .find(|(original, copy)| self.keep_owners && original.stat.owner != copy.stat.owner)
        {
            Some((original, _)) => failed(format!(
                "{} has no user {}, so nothing was copied. Create that user",
                context.host_name, original.stat.owner
            )),
            None => Ok(()),
        }
    }

    /// A tar that was cut off may still create a file while the directory is removed.
    async fn remove_staged(&self) {
        let Transfer { context, to, .. } = self.transfer;
        let path = format!("{to}/{STAGING_DIR}");
        if context.host.remove(&path).await.is_err()
            && let Err(error) = context.host.remove(&path).await
        {
            context
                .sink
                .note(&format!("{error}; the next copy removes it"));
        }
    }

    async fn copy_each(&self) -> Result<(), ActionError> {
        let Transfer {
            context, from, to, ..
        } = self.transfer;
        let partly = |error| self.partly(error);
        let entries = self.read_digests().await.map_err(nothing_changed)?;
        let missing: Vec<_> = not_among(&entries, &self.existing).collect();
        for entry in missing {
            let target = format!("{to}/{}", entry.name);
            let attributes = with_mode(self.directory.attributes, entry.stat.attributes.mode);
            if entry.stat.kind == PathKind::Directory {
                context
                    .host
                    .make_dir(&target, &attributes)
                    .await
                    .map_err(partly)?;
                continue;
            }
            let reader = self
                .source
                .reader(&format!("{from}/{}", entry.name))
                .await
                .map_err(partly)?;
            context
                .host
                .write_atomic(
                    &target,
                    &mut self.counted(reader),
                    &attributes,
                    entry.sha256.as_deref(),
                )
                .await
                .map_err(partly)?;
        }
        Ok(())
    }

    async fn read_digests(&self) -> Result<Vec<TreeEntry>, HostError> {
        let entries = self
            .source
            .tree(self.transfer.from, ENTRIES_MAX, u64::MAX)
            .await?;
        Ok(without(entries, &self.excluded))
    }

    fn counted(&self, inner: ScriptReader) -> StoppableReader<'_> {
        StoppableReader {
            inner,
            stop: self.transfer.context.stop.clone(),
            bytes_read: &self.bytes_sent,
        }
    }

    fn partly(&self, error: HostError) -> ActionError {
        let Transfer { from, to, .. } = self.transfer;
        partly_done(error, &format!("{to} has only a part of {from}"))
    }

    fn links(&self) -> impl Iterator<Item = String> {
        self.entries
            .iter()
            .filter(|entry| entry.stat.kind == PathKind::Link)
            .map(|entry| entry.name.clone())
    }

    /// The size of the source without its holes, if the copy keeps them.
    async fn allocated_bytes(&self) -> Option<u64> {
        self.tar.filter(|tar| *tar == Tar::Gnu)?;
        let Transfer {
            context,
            from,
            ref from_host,
            ..
        } = self.transfer;
        let run = hosts::Run::new(
            crate::program::sh(r#"du -sk -- "$1""#, &["sh", from]),
            context.time_left(),
        );
        let ran = context
            .for_host(from_host, self.source.clone())
            .exec(&run, &hosts::DiscardOutput)
            .await
            .ok()?;
        String::from_utf8_lossy(&ran.stdout)
            .split_whitespace()
            .next()?
            .parse::<u64>()
            .ok()?
            .checked_mul(1024)
    }

    fn directory_path(&self) -> &str {
        if self.target_exists {
            self.transfer.to
        } else {
            parent_dir(self.transfer.to)
        }
    }

    fn owners_besides(&self, user: &str) -> BTreeSet<String> {
        let owners = self.entries.iter().map(|entry| &entry.stat.owner);
        owners
            .filter(|owner| *owner != user)
            .map(String::from)
            .collect()
    }

    async fn describe(&self) -> Result<String, ActionError> {
        let Transfer {
            context,
            from,
            ref from_host,
            to,
        } = self.transfer;
        let user = context.host.identity().await.map_err(nothing_changed)?.user;
        let owner = if user == "root" {
            &self.directory.owner
        } else {
            &user
        };
        let others = self.owners_besides(owner);
        let warning = text_if(
            !self.keep_owners && !others.is_empty(),
            format!(
                "; the OWNER CHANGES from {} to {}",
                others.iter().joined(", "),
                owner
            ),
        );
        // A link can lead a second server to the first one's data.
        let links = self.links().next().map(|first| {
            format!(
                "; LINKS keep their targets ({}, such as {first})",
                self.links().count()
            )
        });
        let warning = warning
            + &links.unwrap_or_default()
            + &text_if(
                self.tar != Some(Tar::Gnu),
                "; GNU tar cannot be used, so sparse files are filled and extended attributes are lost",
            );
        Ok(format!(
            "{from} from {from_host} to {to} ({}){warning}",
            describe_size(&self.entries)
        ))
    }
}

/// A mount point keeps the data that `move_aside` has renamed inside it. That is not among its contents, and is not read.
async fn survey_target(context: &Context<'_>, to: &str) -> Result<RenameSurvey, ActionError> {
    let survey = async |digest_limit| {
        let found = context
            .host
            .survey(to, parent_dir(to), ENTRIES_MAX, digest_limit);
        let mut found = found.await.map_err(nothing_changed)?;
        let is_mount_point = found.is_mount_point;
        found
            .entries
            .retain(|entry| !(is_mount_point && is_set_aside(entry)));
        Ok::<_, ActionError>(found)
    };
    let found = survey(0).await?;
    if regular_files(&found.entries).next().is_none() {
        return Ok(found);
    }
    survey(u64::MAX).await
}

fn not_copied<T>(why: String) -> Result<T, ActionError> {
    refused(format!("{why}: nothing was copied"))
}

/// Removes the entries at and below these relative paths.
fn without(mut entries: Vec<TreeEntry>, paths: &[&str]) -> Vec<TreeEntry> {
    entries.retain(|entry| {
        !paths
            .iter()
            .any(|path| std::path::Path::new(&entry.name).starts_with(path))
    });
    entries
}

/// Returns the entries for which none of the others has the same name and content.
fn not_among<'e>(
    entries: &'e [TreeEntry],
    others: &'e [TreeEntry],
) -> impl Iterator<Item = &'e TreeEntry> {
    let others: BTreeMap<_, _> = others
        .iter()
        .map(|other| (&other.name, (other.stat.kind, &other.sha256)))
        .collect();
    entries
        .iter()
        .filter(move |entry| others.get(&entry.name) != Some(&(entry.stat.kind, &entry.sha256)))
}
