//! `files`: renames, copies, removes and checks files and directories. Also has the helpers for other kinds that work
//! with files.

mod aside;
mod copy;
mod copy_dir;
mod save_deleted;

pub use save_deleted::{HeldFiles, held_files};

use self::{copy::Transfer, copy_dir::DirectoryCopy};
use crate::prelude::*;
use hosts::{
    Attributes, FileContent, PathKind, Precondition, RenameSurvey, Stat, TreeEntry,
    is_aside_or_lost_found, total_file_size,
};
use runbook::{kind::file_name, model::Danger};

fields! {
    /// Files and directories on the host.
    pub enum Files {
        /// Rename a file or directory and keep it, with a list of its contents. A directory is replaced by an empty one
        /// with the same owner and mode. The contents of a mount point move into a new directory inside it. A link to a
        /// directory stays, and its target is renamed. Outputs `to` (the new path) and `manifest`.
        MoveAside {
            /// The path.
            path: Text,
            /// The new path; set automatically before the action runs.
            to: Option<Text> = default,
        },
        /// Rename it back. Files that the session left in its place are renamed first. Data that someone else put there
        /// stays, and is reported.
        MoveBack {
            /// The path after `move_aside`.
            from: Text,
            /// The original path.
            to: Text,
            /// The inode of the directory that was left in its place; set by `move_aside`.
            left: Option<u64> = default,
            /// True if there was nothing to rename; set by `move_aside`.
            absent: bool = default,
            /// The target of `to`, if that is a link; set by `move_aside`.
            real: Option<Text> = default,
        },
        /// Delete a file or directory.
        Remove {
            /// The path.
            path: Text,
            /// Delete the file only if it has this SHA-256 (hex). Otherwise it stays, and is reported.
            only_if_sha256: Option<Text> = default,
        },
        /// Copy a file. It gets its name only after its digest was checked. An equal file stays as it is.
        Copy {
            /// The source.
            from: Text,
            /// The host with the source. Without it, the same host.
            from_host: Option<Text> = default,
            /// The target file.
            to: Text,
            /// The SHA-256 (hex) that the source must have.
            sha256: Option<Text> = default,
            /// The user who gets the file, if Firstlight is root there. Otherwise the owner of the directory.
            owner: Option<Text> = default,
            /// If a different file has the target's name, add the start of its SHA-256 to its name. An undo leaves it so.
            /// Without this, the copy is refused.
            rename_other: bool = default,
        },
        /// Copy the contents of a directory into an empty or new one. The files get their names only after their digests
        /// were checked. Equal files stay as they are; anything else in the target is refused. The source may have no socket or
        /// device, and at most 100,000 names. It shows its progress, and an abort stops it. Without `tar` on both
        /// hosts, it is much slower, and refuses links. A link keeps its target. GNU tar also keeps sparse files and the extended
        /// attributes `user.*`. ACLs and security labels are not copied. Output `to`.
        CopyDir {
            /// The source.
            from: Text,
            /// The host with the source. Without it, the same host.
            from_host: Option<Text> = default,
            /// The target directory.
            to: Text,
            /// True if the files and the target directory get the owners, groups and modes of the source, as a database
            /// needs. Otherwise the files get the owner of the target directory, and the result says if that is a change.
            keep_owners: bool = default,
        },
        /// Save files that were deleted, but that a running process still has open or mapped. They are lost when it ends. Output
        /// `to`: their new place, or `none`.
        SaveDeleted {
            /// The directory.
            path: Text,
            /// The directory for the saved files; set automatically before the action runs.
            to: Option<Text> = default,
        },
        /// Check: it exists.
        Exists {
            /// The path.
            path: Text,
        },
        /// Check: it does not exist.
        Absent {
            /// The path.
            path: Text,
        },
        /// Check: it was renamed. Output `to`: its new path.
        MovedAside {
            /// The original path.
            path: Text,
            /// The new path.
            to: Text,
        },
        /// Check: the renamed file or directory is back, or was never renamed.
        MovedBack {
            /// The path after `move_aside`.
            from: Text,
            /// The original path.
            to: Text,
        },
        /// Check: the file has this SHA-256 (hex).
        Same {
            /// The path.
            path: Text,
            /// The digest.
            sha256: Text,
        },
    }
}

outputs! {
    pub struct MovedAside {
        to: Option<String>,
        manifest: String,
        /// The inode of the directory that was left in its place.
        left: Option<u64>,
        absent: Option<bool> as Flag,
        real: Option<String>,
    }

    struct Copied {
        to: String,
        sha256: Option<String>,
        bytes: u64,
        copied: Option<bool>,
    }

    struct Saved {
        to: String,
    }
}

impl MovedAside {
    fn to(path: &str) -> Self {
        Self {
            to: Some(path.to_owned()),
            manifest: aside::manifest_path(path),
            ..Self::default()
        }
    }
}

impl Spec for Files {
    fn outputs(&self) -> OutputType {
        match self {
            Self::MoveAside { .. } | Self::MovedAside { .. } => OutputType::lenient::<MovedAside>(),
            Self::Copy { .. } => OutputType::lenient::<Copied>(),
            Self::CopyDir { .. } | Self::SaveDeleted { .. } => OutputType::lenient::<Saved>(),
            _ => OutputType::ANY,
        }
    }

    fn change(&self) -> Option<ChangeSpec> {
        let mut change = ChangeSpec {
            changes_files: true,
            ..ChangeSpec::new("changes files")
        };
        let (inverse, happened) = match self.clone() {
            Self::MoveAside { path, to } => {
                change.may_leave_partial = true;
                let back = to.clone().map(|from| Self::MoveBack {
                    from,
                    to: path.clone(),
                    left: None,
                    absent: false,
                    real: None,
                });
                (back, to.map(|to| Self::MovedAside { path, to }))
            }
            Self::MoveBack { from, to, .. } => (None, Some(Self::MovedBack { from, to })),
            Self::Remove { path, .. } => {
                (change.danger, change.effect) = (Danger::Destroys, "deletes something for good");
                (None, Some(Self::Absent { path }))
            }
            Self::Copy {
                to: path, sha256, ..
            } => {
                let remove = Self::Remove {
                    path: path.clone(),
                    only_if_sha256: sha256.clone(),
                };
                (
                    Some(remove),
                    sha256.map(|sha256| Self::Same { path, sha256 }),
                )
            }
            // A copy needs no undo: it goes to a new place, or next to the original, and only uses disk space.
            Self::CopyDir { .. } | Self::SaveDeleted { .. } => (None, None),
            Self::Exists { .. }
            | Self::Absent { .. }
            | Self::MovedAside { .. }
            | Self::MovedBack { .. }
            | Self::Same { .. } => return None,
        };
        Some(ChangeSpec {
            inverse: inverse.map(Kind::from),
            happened_check: happened.map(Kind::from),
            ..change
        })
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        match self {
            Self::MoveAside { path, .. } => vec![(path, ValueFormat::OwnDirectory)],
            Self::SaveDeleted { path, .. } => vec![(path, ValueFormat::Path)],
            // The other values are only known later.
            _ => Vec::new(),
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::MoveAside { path, to: Some(to) } => format!("rename {path} to {to}, and keep it"),
            Self::MoveAside { path, to: None } => format!("rename {path}, and keep it"),
            Self::MoveBack {
                to, absent: true, ..
            } => format!("rename {to}, which did not exist before"),
            Self::MoveBack { from, to, .. } => format!("rename {from} back to {to}"),
            Self::Remove {
                path,
                only_if_sha256,
            } => {
                format!(
                    "remove {path}{}",
                    phrase(" if its SHA-256 is ", only_if_sha256, "")
                )
            }
            Self::Copy {
                from,
                from_host,
                to,
                sha256,
                rename_other,
                ..
            } => {
                let host = phrase("", from_host, ":");
                format!(
                    "copy {host}{from} to {to}{}{}",
                    phrase(", SHA-256 ", sha256, ""),
                    text_if(*rename_other, "; rename a different file of that name")
                )
            }
            Self::CopyDir {
                from,
                from_host,
                to,
                keep_owners,
            } => {
                let host = phrase("", from_host, ":");
                format!(
                    "copy the contents of {host}{from} into {to}{}",
                    text_if(*keep_owners, ", with their owners")
                )
            }
            Self::SaveDeleted { path, .. } => {
                format!("save deleted files of {path} that a running process still has open")
            }
            Self::Exists { path } => format!("{path} exists"),
            Self::Absent { path } => format!("{path} does not exist"),
            Self::MovedAside { path, to } => format!("{path} was renamed to {to}"),
            Self::MovedBack { from, to } => format!("{from} has its original name {to} again"),
            Self::Same { path, sha256 } => format!("{path} has SHA-256 {sha256}"),
        }
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            only_saves_data: matches!(self, Self::SaveDeleted { .. }),
            can_interrupt: matches!(self, Self::CopyDir { .. }),
            ..KindFacts::default()
        }
    }

    fn role(&self) -> Option<Role<'_>> {
        Some(match self {
            Self::MoveAside { .. } => Role::SetsAside,
            Self::MoveBack {
                from, to, absent, ..
            } => Role::Restores {
                from: (!absent).then_some(from),
                to,
            },
            Self::Remove { path, .. } => Role::Deletes(path),
            Self::Copy { to, .. } => Role::Creates {
                path: to,
                is_backup: false,
            },
            Self::CopyDir { to, from_host, .. } => Role::Creates {
                path: to,
                is_backup: from_host.is_none(),
            },
            Self::Exists { path } => Role::ExpectsPath { path, exists: true },
            Self::Absent { path } => Role::ExpectsPath {
                path,
                exists: false,
            },
            _ => return None,
        })
    }

    fn may_install_program(&self, program: &str) -> bool {
        match self {
            Self::Copy { to, .. } | Self::MoveBack { to, .. } => {
                file_name(to.as_str()) == file_name(program)
            }
            Self::CopyDir { to, .. } => program.starts_with(to.as_str()),
            _ => false,
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        let (path, to, suffix) = match self {
            Self::MoveAside { path, to } => (path, to, "aside"),
            Self::SaveDeleted { path, to } => (path, to, "deleted"),
            _ => return,
        };
        to.get_or_insert(Text(format!(
            "{}.{suffix}-{tag}",
            path.0.trim_end_matches('/')
        )));
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        matches!(self, Self::Copy { .. }) && Copied::read(outputs).copied == Some(false)
    }

    fn saved_paths(&self, outputs: &Value) -> Vec<String> {
        match self {
            Self::SaveDeleted { to: Some(to), .. } if Saved::read(outputs).to == to.0 => {
                vec![to.0.clone()]
            }
            _ => Vec::new(),
        }
    }

    fn predicted_outputs(&self) -> Value {
        match self {
            Self::MoveAside { to: Some(to), .. } => MovedAside::to(to.as_str()).into(),
            _ => Value::Null,
        }
    }

    fn undo_command(&self) -> Option<String> {
        let word = |path| quoted(trim_slashes(path));
        Some(match self {
            Self::MoveBack {
                from,
                to,
                absent,
                real,
                ..
            } => {
                let to = real.as_ref().unwrap_or(to);
                if *absent {
                    format!("sudo mv -T {0} {0}.replaced", word(to))
                } else if std::path::Path::new(from.as_str()).starts_with(to.as_str()) {
                    // The contents of a mount point were moved into a directory inside it.
                    return None;
                } else {
                    format!("sudo mv -T --backup=numbered {} {}", word(from), word(to))
                }
            }
            Self::Remove { path, .. } => format!("sudo rm -r {}", word(path)),
            _ => return None,
        })
    }

    fn inverse_after(&self, outputs: &Value) -> Option<Kind> {
        let inverse = match self {
            Self::MoveAside { path, .. } => {
                let moved = MovedAside::read(outputs);
                Self::MoveBack {
                    from: Text(moved.to?),
                    to: path.clone(),
                    left: moved.left,
                    absent: moved.absent == Some(true),
                    real: moved.real.map(Text),
                }
            }
            // The undo deletes the copy only if it still has the digest, because someone may have put another file
            // there.
            Self::Copy { to, .. } => Self::Remove {
                path: to.clone(),
                only_if_sha256: Some(Text(Copied::read(outputs).sha256?)),
            },
            _ => return None,
        };
        Some(inverse.into())
    }
}

/// Returns the new path for the contents of a directory that cannot be renamed to `to`, such as a mount point: a
/// directory inside it with the name of `to`.
fn path_inside_mount_point(path: &str, to: &str) -> String {
    format!(
        "{}/{}",
        path.trim_end_matches('/'),
        file_name(to.trim_end_matches('/'))
    )
}

/// Maximum number of entries below a moved path; a log directory has a few dozen, a backup directory some
/// hundred.
pub const ENTRIES_MAX: usize = 100_000;
/// Maximum number of files that are listed in a report's details.
const DETAIL_LINES: usize = 30;
/// Maximum size of a configuration file; usual ones have a few kilobytes.
pub const CONFIG_BYTES_MAX: u64 = 1024 * 1024;

impl ActionImpl for Files {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let host = &*context.host;
        match self {
            Files::Exists { path } | Files::Absent { path } => {
                let stat = host.stat(path.as_str()).await?;
                let summary = if stat.is_some() {
                    "exists"
                } else {
                    "does not exist"
                };
                let should_exist = matches!(self, Files::Exists { .. });
                Ok(passes_if(
                    stat.is_some() == should_exist,
                    format!("{path} {summary}"),
                ))
            }
            Files::Same { path, sha256 } => {
                if host.stat(path.as_str()).await?.is_none() {
                    return Ok(Report::fails(format!("{path} does not exist")));
                }
                let digest = host.sha256(path.as_str()).await?;
                if digest.eq_ignore_ascii_case(sha256.as_str()) {
                    return Ok(Report::passes(format!("{path} has the expected SHA-256")));
                }
                Ok(Report::fails(format!(
                    "{path} has SHA-256 {digest}, not {sha256}"
                )))
            }
            Files::MovedAside { path, to } => {
                aside::check_moved_aside(context, trim_slashes(path), trim_slashes(to)).await
            }
            Files::MovedBack { from, to } => {
                aside::check_moved_back(context, trim_slashes(from), trim_slashes(to)).await
            }
            _ => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Self::MoveAside { path, to: Some(to) } => {
                aside::move_aside(context, trim_slashes(path), trim_slashes(to)).await
            }
            Self::MoveAside { to: None, .. } => failed("it is not defined where to move it"),
            Self::MoveBack {
                from,
                to,
                left,
                real,
                ..
            } => {
                let to = real.as_ref().unwrap_or(to);
                aside::move_back(context, trim_slashes(from), trim_slashes(to), *left).await
            }
            Self::Remove {
                path,
                only_if_sha256,
            } => remove(context, trim_slashes(path), only_if_sha256.as_ref()).await,
            Self::Copy {
                from,
                from_host,
                to,
                sha256,
                owner,
                rename_other,
            } => {
                Transfer::new(context, &from.0, from_host.as_ref(), &to.0)
                    .copy_file(sha256.as_ref(), owner.as_ref(), *rename_other)
                    .await
            }
            Self::CopyDir {
                from,
                from_host,
                to,
                keep_owners,
            } => {
                let time_limit = context.time_left();
                let [from, to] = Transfer::new(context, &from.0, from_host.as_ref(), &to.0)
                    .directories()
                    .await?;
                let transfer = Transfer::new(context, from.real(), from_host.as_ref(), to.real());
                DirectoryCopy::survey(transfer, *keep_owners)
                    .await?
                    .run(time_limit)
                    .await
            }
            Self::SaveDeleted { path, to: Some(to) } => {
                save_deleted::save(context, trim_slashes(path), &to.0).await
            }
            Self::SaveDeleted { to: None, .. } => failed("it is not defined where to save it"),
            _ => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        let predicted = match self {
            Self::MoveAside { path, to } => {
                let path = trim_slashes(path);
                let to = to
                    .as_ref()
                    .map_or_else(|| format!("{path}.aside-\u{2026}"), |to| to.0.clone());
                aside::predict_move_aside(context, path, &to).await
            }
            Self::MoveBack {
                from,
                to,
                left,
                real,
                ..
            } => {
                let to = real.as_ref().unwrap_or(to);
                aside::predict_move_back(context, trim_slashes(from), trim_slashes(to), *left).await
            }
            Self::Remove {
                path,
                only_if_sha256,
            } => predict_removal(context, trim_slashes(path), only_if_sha256.as_ref()).await,
            Self::Copy {
                from,
                from_host,
                to,
                sha256,
                rename_other,
                ..
            } => {
                Transfer::new(context, &from.0, from_host.as_ref(), &to.0)
                    .predict_file(sha256.as_ref(), *rename_other)
                    .await
            }
            Self::CopyDir {
                from,
                from_host,
                to,
                keep_owners,
            } => {
                let [from, to] = Transfer::new(context, &from.0, from_host.as_ref(), &to.0)
                    .directories()
                    .await?;
                let transfer = Transfer::new(context, from.real(), from_host.as_ref(), to.real());
                DirectoryCopy::survey(transfer, *keep_owners)
                    .await?
                    .predict()
                    .await
            }
            Self::SaveDeleted { path, .. } => {
                save_deleted::predict(context, trim_slashes(path)).await
            }
            _ => return Ok(None),
        };
        predicted.map(Some)
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        match self {
            Files::Exists { path } => vec![Precondition::Exists(path.0.clone())],
            Files::Absent { path } => vec![Precondition::Absent(path.0.clone())],
            Files::Same { path, sha256 } => {
                vec![Precondition::HasDigest(path.0.clone(), sha256.0.clone())]
            }
            _ => Vec::new(),
        }
    }
}

fn trim_slashes(path: &Text) -> &str {
    hosts::without_final_slash(path.as_str())
}

/// Returns the owner of `like` with the permission bits of `mode`.
pub fn with_mode(like: Attributes, mode: u32) -> Attributes {
    Attributes {
        mode: mode & 0o777,
        ..like
    }
}

/// Reads configuration files in one round trip, before any change.
pub async fn read_files<const N: usize>(
    context: &Context<'_>,
    paths: [&str; N],
) -> Result<[Option<FileContent>; N], ActionError> {
    let contents = context.host.read_files(&paths, CONFIG_BYTES_MAX).await;
    let mut contents = contents.map_err(nothing_changed)?.into_iter();
    Ok(std::array::from_fn(|_| contents.next().flatten()))
}

/// Refuses dangerous paths: relative ones, `/`, directories directly below it, paths with `..`, and links.
pub fn check_path(path: &str, stat: Option<&Stat>) -> Result<(), ActionError> {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    let why = if !path.starts_with('/') {
        "the path is not absolute"
    } else if parts.len() < 2 {
        "it is the root directory or directly below it"
    } else if parts.iter().any(|part| matches!(*part, "." | "..")) {
        "the path contains `.` or `..`"
    } else {
        match stat.map(|stat| stat.kind) {
            Some(PathKind::Link) => "it is a symbolic link; give the path of its target",
            Some(PathKind::Other) => "it is a device, pipe or socket",
            Some(PathKind::File | PathKind::Directory) | None => return Ok(()),
        }
    };
    refused(format!("refused to change {path:?}: {why}"))
}

/// Returns whether an entry below a mount point belongs to contents that were moved aside within it.
pub fn is_set_aside(entry: &TreeEntry) -> bool {
    is_aside_or_lost_found(entry.name.split('/').next().unwrap_or_default())
}

fn regular_files(entries: &[TreeEntry]) -> impl Iterator<Item = &TreeEntry> {
    entries
        .iter()
        .filter(|entry| entry.stat.kind == PathKind::File)
}

fn describe_size(entries: &[TreeEntry]) -> String {
    let files = regular_files(entries).count();
    let noun = if files == 1 { "file" } else { "files" };
    format!("{files} {noun}, {} bytes", total_file_size(entries))
}

fn file_lines(entries: &[TreeEntry]) -> Vec<String> {
    regular_files(entries)
        .take(DETAIL_LINES)
        .map(|entry| format!("{} bytes  {}", entry.stat.len, entry.name))
        .collect()
}

async fn remove(context: &Context<'_>, path: &str, only_if_sha256: Option<&Text>) -> ActionResult {
    let host = &*context.host;
    check_path(path, None)?;
    let digest_limit = if only_if_sha256.is_some() {
        u64::MAX
    } else {
        0
    };
    let RenameSurvey { stat, entries, .. } = host
        .survey(path, path, ENTRIES_MAX, digest_limit)
        .await
        .map_err(nothing_changed)?;
    check_path(path, stat.as_ref())?;
    let Some(stat) = stat else {
        // An interrupted copy left at most an incomplete file.
        host.remove(path).await?;
        return Ok(Report::passes(format!(
            "{path} does not exist: nothing to remove"
        )));
    };
    if let Some(expected) = only_if_sha256 {
        let Some(digest) = file_digest(&stat, &entries) else {
            return refused(format!("{path} is not a file: it was not removed"));
        };
        if !digest.eq_ignore_ascii_case(&expected.0) {
            // A file of somebody else does not block the undo.
            return Ok(Report::fails(format!(
                "{path} has changed, so it was not removed: its SHA-256 is {digest}, not {expected}"
            )));
        }
    }
    context.cancel_if_stopped("stopped before anything was removed")?;
    match host.remove(path).await {
        Ok(_) => Ok(Report::passes(format!(
            "removed {path} ({})",
            describe_size(&entries)
        ))),
        Err(error) if stat.kind == PathKind::Directory => Err(partly_done(
            error,
            &format!("a part of {path} may be removed"),
        )),
        Err(error) => Err(error.into()),
    }
}

/// Returns the digest of the surveyed path itself, if it is a file.
fn file_digest<'a>(stat: &Stat, entries: &'a [TreeEntry]) -> Option<&'a str> {
    let entry = entries.first().filter(|_| stat.kind == PathKind::File)?;
    entry.sha256.as_deref()
}

async fn predict_removal(
    context: &Context<'_>,
    path: &str,
    only_if_sha256: Option<&Text>,
) -> PredictResult {
    let (host, stat) = (&context.host, context.stat(path).await?);
    check_path(path, stat.as_ref())?;
    if stat.is_none() {
        return Ok(feasible(format!(
            "{path} does not exist: nothing to remove"
        )));
    }
    if let Some(expected) = only_if_sha256
        && !host.sha256(path).await?.eq_ignore_ascii_case(&expected.0)
    {
        return failed(format!(
            "{path} does not have SHA-256 {expected}: it would not be removed"
        ));
    }
    let entries = host.tree(path, ENTRIES_MAX, 0).await?;
    Ok(
        feasible(format!("would remove {path} ({})", describe_size(&entries)))
            .with_details(file_lines(&entries)),
    )
}
