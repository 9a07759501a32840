//! `files`: removes, copies and checks files and directories. Moving them away and back is in `aside`.
//!
//! A copy gets its name only when its digest is right. The prediction shows sources, destinations and sizes,
//! and checks the free space.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::io::AsyncRead;

use crate::{
    action::{Action, NOT_A_LOOK, NOT_AN_ACTION},
    aside,
    context::{ActionError, ActionResult, Context, finding, nothing_changed, partly_done},
    copy_dir,
    needs::{self, Need},
    save_deleted,
};
use hosts::{Attributes, Entry, FileKind, Host, Precondition, Site, Stat, above, bytes_of};
use runbook::{
    kind::{Change, Format, Kind, Role, Spec, file_name},
    model::{Danger, HostName},
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};

/// Files and directories on the host.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Files {
    /// Rename a file or directory and keep it, with a list of its contents. A directory is replaced by an empty one
    /// with the same owner and mode. The contents of a mount point move into a new directory inside it. Outputs `to`
    /// (the new path) and `manifest`.
    MoveAside {
        /// The path.
        path: Text,
        /// The new path; set automatically before the action runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<Text>,
    },
    /// Rename it back. Files that the session left in its place are renamed first. Data that someone else put there
    /// stays, and is reported.
    MoveBack {
        /// The path after `move_aside`.
        from: Text,
        /// The original path.
        to: Text,
        /// The inode of the directory that was left in its place; set by `move_aside`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        left: Option<u64>,
        /// True if there was nothing to rename; set by `move_aside`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        absent: bool,
    },
    /// Delete a file or directory.
    Remove {
        /// The path.
        path: Text,
        /// Delete the file only if it has this SHA-256 (hex). Otherwise it stays, and is reported.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        only_if_sha256: Option<Text>,
    },
    /// Copy a file. It gets its name only after its digest was checked. An equal file stays as it is.
    Copy {
        /// The source.
        from: Text,
        /// The host with the source. Without it, the same host.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from_host: Option<Text>,
        /// The target file.
        to: Text,
        /// The SHA-256 (hex) that the source must have.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sha256: Option<Text>,
    },
    /// Copy the contents of a directory into an empty or new one. Each file gets its name only after its digest was
    /// checked. Equal files stay as they are; anything else in the target is refused. Output `to`.
    CopyDir {
        /// The source.
        from: Text,
        /// The host with the source. Without it, the same host.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from_host: Option<Text>,
        /// The target directory.
        to: Text,
    },
    /// Save files that were deleted, but that a running process still has open. They are lost when it ends. Output
    /// `to`: their new place, or `none`.
    SaveDeleted {
        /// The directory.
        path: Text,
        /// The directory for the saved files; set automatically before the action runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<Text>,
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

fn file_change(does: &'static str) -> Change {
    Change {
        changes_files: true,
        ..Change::new(does)
    }
}

const CHANGES_FILES: &str = "changes files";

impl Spec for Files {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        match self {
            Self::MoveAside { path, to } | Self::SaveDeleted { path, to } => {
                give(Slot::Plain(path));
                to.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::MoveBack {
                from,
                to,
                left: _,
                absent: _,
            }
            | Self::MovedBack { from, to } => {
                give(Slot::Plain(from));
                give(Slot::Plain(to));
            }
            Self::MovedAside { path, to } => {
                give(Slot::Plain(path));
                give(Slot::Plain(to));
            }
            Self::Remove {
                path,
                only_if_sha256,
            } => {
                give(Slot::Plain(path));
                only_if_sha256
                    .iter_mut()
                    .for_each(|text| give(Slot::Plain(text)));
            }
            Self::Copy {
                from,
                from_host,
                to,
                sha256,
            } => {
                give(Slot::Plain(from));
                from_host
                    .iter_mut()
                    .for_each(|text| give(Slot::Plain(text)));
                give(Slot::Plain(to));
                sha256.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::CopyDir {
                from,
                from_host,
                to,
            } => {
                give(Slot::Plain(from));
                from_host
                    .iter_mut()
                    .for_each(|text| give(Slot::Plain(text)));
                give(Slot::Plain(to));
            }
            Self::Exists { path } | Self::Absent { path } => give(Slot::Plain(path)),
            Self::Same { path, sha256 } => {
                give(Slot::Plain(path));
                give(Slot::Plain(sha256));
            }
        }
    }

    fn change(&self) -> Option<Change> {
        Some(match self {
            Self::MoveAside { path, to } => Change {
                inverse: to.as_ref().map(|to| {
                    let (from, to) = (to.clone(), path.clone());
                    Self::MoveBack {
                        from,
                        to,
                        left: None,
                        absent: false,
                    }
                    .into()
                }),
                happened: to.as_ref().map(|to| {
                    let (path, to) = (path.clone(), to.clone());
                    Self::MovedAside { path, to }.into()
                }),
                may_leave_a_part: true,
                ..file_change(CHANGES_FILES)
            },
            Self::MoveBack { from, to, .. } => {
                let (from, to) = (from.clone(), to.clone());
                Change {
                    happened: Some(Self::MovedBack { from, to }.into()),
                    ..file_change(CHANGES_FILES)
                }
            }
            Self::Remove { path, .. } => Change {
                danger: Danger::Destroys,
                happened: Some(Self::Absent { path: path.clone() }.into()),
                ..file_change("deletes something for good")
            },
            Self::Copy {
                to: path, sha256, ..
            } => {
                let (path, only_if_sha256) = (path.clone(), sha256.clone());
                Change {
                    happened: sha256.clone().map(|sha256| {
                        let path = path.clone();
                        Self::Same { path, sha256 }.into()
                    }),
                    inverse: Some(
                        Self::Remove {
                            path,
                            only_if_sha256,
                        }
                        .into(),
                    ),
                    ..file_change(CHANGES_FILES)
                }
            }
            // A copy needs no undo: it goes to a new place, or next to the original, and only uses disk space.
            Self::CopyDir { .. } | Self::SaveDeleted { .. } => file_change(CHANGES_FILES),
            Self::Exists { .. }
            | Self::Absent { .. }
            | Self::MovedAside { .. }
            | Self::MovedBack { .. }
            | Self::Same { .. } => return None,
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        match self {
            Self::MoveAside { path, .. } => give(path, Format::OwnDirectory),
            Self::SaveDeleted { path, .. } => give(path, Format::Path),
            // These values are only known later.
            Self::MoveBack { .. }
            | Self::Remove { .. }
            | Self::Copy { .. }
            | Self::CopyDir { .. }
            | Self::Exists { .. }
            | Self::Absent { .. }
            | Self::MovedAside { .. }
            | Self::MovedBack { .. }
            | Self::Same { .. } => {}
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
                let only = only_if_sha256
                    .as_ref()
                    .map(|sha256| format!(" if its SHA-256 is {sha256}"));
                format!("remove {path}{}", only.unwrap_or_default())
            }
            Self::Copy {
                from,
                from_host,
                to,
                sha256,
            } => {
                let host = from_host
                    .as_ref()
                    .map(|host| format!("{host}:"))
                    .unwrap_or_default();
                let digest = sha256.as_ref().map(|sha256| format!(", SHA-256 {sha256}"));
                format!("copy {host}{from} to {to}{}", digest.unwrap_or_default())
            }
            Self::CopyDir {
                from,
                from_host,
                to,
            } => {
                let host = from_host
                    .as_ref()
                    .map(|host| format!("{host}:"))
                    .unwrap_or_default();
                format!("copy the contents of {host}{from} into {to}")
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

    fn may_bring(&self, program: &str) -> bool {
        match self {
            Self::Copy { to, .. } | Self::MoveBack { to, .. } => {
                file_name(to.as_str()) == file_name(program)
            }
            Self::CopyDir { to, .. } => program.starts_with(to.as_str()),
            _ => false,
        }
    }

    fn settle_names(&mut self, tag: &str) {
        if let Self::MoveAside { path, to } = self
            && to.is_none()
        {
            *to = Some(Text(format!(
                "{}.aside-{tag}",
                path.0.trim_end_matches('/')
            )));
        }
        if let Self::SaveDeleted { path, to } = self
            && to.is_none()
        {
            *to = Some(Text(format!(
                "{}.deleted-{tag}",
                path.0.trim_end_matches('/')
            )));
        }
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        matches!(self, Self::Copy { .. })
            && outputs.get("copied").and_then(Value::as_str) == Some("no")
    }

    fn foreseen(&self) -> Value {
        match self {
            Self::MoveAside { to: Some(to), .. } => {
                json!({ "to": to, "manifest": format!("{to}.manifest") })
            }
            Self::MoveAside { to: None, .. }
            | Self::MoveBack { .. }
            | Self::Remove { .. }
            | Self::Copy { .. }
            | Self::CopyDir { .. }
            | Self::SaveDeleted { .. }
            | Self::Exists { .. }
            | Self::Absent { .. }
            | Self::MovedAside { .. }
            | Self::MovedBack { .. }
            | Self::Same { .. } => Value::Null,
        }
    }

    fn inverse_after(&self, outputs: &Value) -> Option<Kind> {
        match self {
            Self::MoveAside { path, .. } => {
                let to = outputs.get("to")?.as_str()?.into();
                let left = outputs.get("left").and_then(Value::as_u64);
                let absent = outputs.get("absent").and_then(Value::as_bool) == Some(true);
                Some(
                    Self::MoveBack {
                        from: to,
                        to: path.clone(),
                        left,
                        absent,
                    }
                    .into(),
                )
            }
            // The undo deletes the copy only if it still has the digest, because someone may have put another file
            // there.
            Self::Copy { to, .. } => {
                let only_if_sha256 = Some(outputs.get("sha256")?.as_str()?.into());
                Some(
                    Self::Remove {
                        path: to.clone(),
                        only_if_sha256,
                    }
                    .into(),
                )
            }
            Self::MoveBack { .. }
            | Self::Remove { .. }
            | Self::CopyDir { .. }
            | Self::SaveDeleted { .. }
            | Self::Exists { .. }
            | Self::Absent { .. }
            | Self::MovedAside { .. }
            | Self::MovedBack { .. }
            | Self::Same { .. } => None,
        }
    }
}

/// Returns the new path for the contents of a directory that cannot be renamed to `to`, such as a mount point: a
/// directory inside it with the name of `to`.
pub fn aside_within(path: &str, to: &str) -> String {
    let path = path.trim_end_matches('/');
    format!(
        "{path}/{}",
        to.trim_end_matches('/')
            .rsplit('/')
            .next()
            .unwrap_or_default()
    )
}

/// Maximum number of entries below a moved path; a log directory has a few dozen, a backup directory some
/// hundred.
pub(crate) const ENTRIES_MAX: usize = 100_000;
/// Maximum number of files that are listed in a report's details.
pub(crate) const DETAIL_LINES: usize = 30;

#[async_trait]
impl Action for Files {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let host = &*context.host;
        match self {
            Files::Exists { path } | Files::Absent { path } => {
                let found = host.stat(path.as_str()).await?;
                let words = if found.is_some() {
                    "exists"
                } else {
                    "does not exist"
                };
                let wanted = matches!(self, Files::Exists { .. });
                Ok(Report::new(
                    finding(found.is_some() == wanted),
                    format!("{path} {words}"),
                ))
            }
            Files::Same { path, sha256 } => {
                if host.stat(path.as_str()).await?.is_none() {
                    return Ok(Report::fails(format!("{path} does not exist")));
                }
                let digest = host.sha256(path.as_str()).await?;
                let same = digest.eq_ignore_ascii_case(sha256.as_str());
                let words = if same {
                    "has the expected SHA-256".to_owned()
                } else {
                    format!("has SHA-256 {digest}, not {sha256}")
                };
                Ok(Report::new(finding(same), format!("{path} {words}")))
            }
            Files::MovedAside { path, to } => {
                aside::look_moved_aside(host, trim(path.as_str()), trim(to.as_str())).await
            }
            Files::MovedBack { from, to } => {
                aside::look_moved_back(host, trim(from.as_str()), trim(to.as_str())).await
            }
            Files::MoveAside { .. }
            | Files::MoveBack { .. }
            | Files::Remove { .. }
            | Files::Copy { .. }
            | Files::CopyDir { .. }
            | Files::SaveDeleted { .. } => Err(NOT_A_LOOK.to_owned()),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Files::MoveAside { path, to: Some(to) } => {
                aside::move_aside(context, trim(path.as_str()), trim(to.as_str())).await
            }
            Files::MoveAside { to: None, .. } => Err(ActionError::Failed(
                "it is not defined where to move it".to_owned(),
            )),
            Files::MoveBack {
                from,
                to,
                left,
                absent: _,
            } => aside::move_back(context, trim(from.as_str()), trim(to.as_str()), *left).await,
            Files::Remove {
                path,
                only_if_sha256,
            } => {
                remove(
                    context,
                    trim(path.as_str()),
                    only_if_sha256.as_ref().map(Text::as_str),
                )
                .await
            }
            Files::Copy {
                from,
                from_host,
                to,
                sha256,
            } => {
                let source = source_of(context, from_host.as_ref());
                copy(
                    context,
                    from.as_str(),
                    &source,
                    to.as_str(),
                    sha256.as_ref().map(Text::as_str),
                )
                .await
            }
            Files::CopyDir {
                from,
                from_host,
                to,
            } => {
                let source = source_of(context, from_host.as_ref());
                copy_dir::copy(context, trim(from.as_str()), &source, trim(to.as_str())).await
            }
            Files::SaveDeleted { path, to: Some(to) } => {
                save_deleted::save(context, trim(path.as_str()), to.as_str()).await
            }
            Files::SaveDeleted { to: None, .. } => Err(ActionError::Failed(
                "it is not defined where to save it".to_owned(),
            )),
            Files::Exists { .. }
            | Files::Absent { .. }
            | Files::MovedAside { .. }
            | Files::MovedBack { .. }
            | Files::Same { .. } => Err(ActionError::Failed(NOT_AN_ACTION.to_owned())),
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Option<Prediction> {
        let predicted = match self {
            Files::MoveAside { path, to } => {
                let path = trim(path.as_str());
                let to = to
                    .as_ref()
                    .map_or_else(|| format!("{path}.aside-\u{2026}"), |to| to.0.clone());
                aside::predict_aside(context, path, &to).await
            }
            Files::MoveBack {
                from,
                to,
                left,
                absent: _,
            } => aside::predict_back(context, trim(from.as_str()), trim(to.as_str()), *left).await,
            Files::Remove {
                path,
                only_if_sha256,
            } => {
                let only_if = only_if_sha256.as_ref().map(Text::as_str);
                predict_removal(&*context.host, trim(path.as_str()), only_if).await
            }
            Files::Copy {
                from,
                from_host,
                to,
                sha256,
            } => {
                let source = source_of(context, from_host.as_ref());
                predict_copy(
                    context,
                    from.as_str(),
                    &source,
                    to.as_str(),
                    sha256.as_ref().map(Text::as_str),
                )
                .await
            }
            Files::CopyDir {
                from,
                from_host,
                to,
            } => {
                let source = source_of(context, from_host.as_ref());
                copy_dir::predict(context, trim(from.as_str()), &source, trim(to.as_str())).await
            }
            Files::SaveDeleted { path, .. } => {
                save_deleted::predict(context, trim(path.as_str())).await
            }
            Files::Exists { .. }
            | Files::Absent { .. }
            | Files::MovedAside { .. }
            | Files::MovedBack { .. }
            | Files::Same { .. } => return None,
        };
        Some(predicted.unwrap_or_else(ActionError::into_prediction))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        match self {
            Files::Exists { path } => vec![Precondition::There(path.0.clone())],
            Files::Absent { path } => vec![Precondition::Absent(path.0.clone())],
            Files::Same { path, sha256 } => {
                vec![Precondition::Holds(path.0.clone(), sha256.0.clone())]
            }
            Files::MoveAside { .. }
            | Files::MoveBack { .. }
            | Files::MovedAside { .. }
            | Files::MovedBack { .. }
            | Files::Remove { .. }
            | Files::Copy { .. }
            | Files::CopyDir { .. }
            | Files::SaveDeleted { .. } => Vec::new(),
        }
    }
}

fn source_of(context: &Context<'_>, from_host: Option<&Text>) -> HostName {
    from_host.map_or_else(
        || context.name.clone(),
        |text| HostName::from(text.as_str()),
    )
}

fn trim(path: &str) -> &str {
    let trimmed = path.trim_end_matches('/');
    if trimmed.is_empty() { path } else { trimmed }
}

pub(crate) async fn stat(host: &dyn Host, path: &str) -> Result<Option<Stat>, ActionError> {
    host.stat(path).await.map_err(nothing_changed)
}

/// Refuses dangerous paths: relative ones, `/`, directories directly below it, paths with `..`, and links.
pub(crate) fn guard(path: &str, stat: Option<&Stat>) -> Result<(), ActionError> {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    let why = if !path.starts_with('/') {
        "the path is not absolute"
    } else if parts.len() < 2 {
        "it is the root directory or directly below it"
    } else if parts.iter().any(|part| matches!(*part, "." | "..")) {
        "the path contains `.` or `..`"
    } else {
        match stat.map(|stat| stat.kind) {
            Some(FileKind::Link) => "it is a symbolic link; give the path of its target",
            Some(FileKind::Other) => "it is a device, pipe or socket",
            Some(FileKind::File | FileKind::Directory) | None => return Ok(()),
        }
    };
    Err(ActionError::Refused(format!(
        "refused to change {path:?}: {why}"
    )))
}

pub(crate) fn amount(entries: &[Entry]) -> String {
    let files = entries
        .iter()
        .filter(|entry| entry.stat.kind == FileKind::File)
        .count();
    let noun = if files == 1 { "file" } else { "files" };
    format!("{files} {noun}, {} bytes", bytes_of(entries))
}

pub(crate) fn shown(entries: &[Entry]) -> Vec<String> {
    entries
        .iter()
        .filter(|entry| entry.stat.kind == FileKind::File)
        .take(DETAIL_LINES)
        .map(|entry| {
            format!(
                "{} bytes  {}",
                entry.stat.len,
                hosts::clean::line(&entry.name)
            )
        })
        .collect()
}

async fn remove(context: &Context<'_>, path: &str, only_if: Option<&str>) -> ActionResult {
    let host = &*context.host;
    guard(path, None)?;
    let digested = if only_if.is_some() { u64::MAX } else { 0 };
    let Site { found, entries, .. } = host
        .survey(path, path, ENTRIES_MAX, digested)
        .await
        .map_err(nothing_changed)?;
    guard(path, found.as_ref())?;
    let Some(found) = found else {
        // An interrupted copy left at most an incomplete file.
        host.remove(path).await?;
        return Ok(Report::holds(format!(
            "{path} does not exist: nothing to remove"
        )));
    };
    if let Some(wanted) = only_if {
        let Some(digest) = own_digest(&found, &entries) else {
            return Err(ActionError::Refused(format!(
                "{path} is not a file: it was not removed"
            )));
        };
        if !digest.eq_ignore_ascii_case(wanted) {
            // A file of somebody else does not block the undo.
            return Ok(Report::fails(format!(
                "{path} has changed, so it was not removed: its SHA-256 is {digest}, not {wanted}"
            )));
        }
    }
    if context.stop.is_stopped() {
        return Err(ActionError::Cancelled(
            "stopped before anything was removed".to_owned(),
        ));
    }
    match host.remove(path).await {
        Ok(_) => Ok(Report::holds(format!(
            "removed {path} ({})",
            amount(&entries)
        ))),
        Err(error) if found.kind == FileKind::Directory => Err(partly_done(
            error,
            &format!("a part of {path} may be removed"),
        )),
        Err(error) => Err(error.into()),
    }
}

/// Returns the digest of the surveyed path itself, if it is a file.
fn own_digest<'a>(found: &Stat, entries: &'a [Entry]) -> Option<&'a str> {
    let own = entries.first().filter(|_| found.kind == FileKind::File)?;
    own.sha256.as_deref()
}

async fn copy(
    context: &Context<'_>,
    from: &str,
    from_host: &HostName,
    to: &str,
    wanted: Option<&str>,
) -> ActionResult {
    let target = &*context.host;
    guard(to, None)?;
    let Some(source) = context.host_named(from_host) else {
        return Err(ActionError::Refused(format!(
            "the inventory has no host {from_host}"
        )));
    };
    let directory = above(to);
    let (here, there) = tokio::join!(
        source.survey(from, from, ENTRIES_MAX, u64::MAX),
        target.survey(to, directory, ENTRIES_MAX, u64::MAX)
    );
    let (here, there) = (
        here.map_err(nothing_changed)?,
        there.map_err(nothing_changed)?,
    );
    let Some(original) = here.found else {
        return Err(ActionError::Refused(format!(
            "{from} does not exist on {from_host}"
        )));
    };
    let digest = match own_digest(&original, &here.entries) {
        Some(digest) => digest.to_owned(),
        // Links are followed.
        None => source.sha256(from).await.map_err(nothing_changed)?,
    };
    if let Some(wanted) = wanted
        && !wanted.eq_ignore_ascii_case(&digest)
    {
        return Err(ActionError::Refused(format!(
            "{from} on {from_host} has SHA-256 {digest}, not {wanted}: it was not copied"
        )));
    }
    let copied = if there.found.is_some() { "no" } else { "yes" };
    let outputs = json!({ "to": to, "sha256": digest, "bytes": original.len, "copied": copied });
    if let Some(found) = &there.found {
        if own_digest(found, &there.entries) == Some(digest.as_str()) {
            return Ok(
                Report::holds(format!("{to} already exists with the same content"))
                    .with_outputs(outputs),
            );
        }
        return Err(ActionError::Refused(format!(
            "{to} already exists with other content: it was not replaced"
        )));
    }
    let like = like_the_directory(directory, there.target, &original.attributes)?;
    let reader = source.reader(from).await.map_err(nothing_changed)?;
    let mut reader = Stopping {
        inner: reader,
        stop: context.stop.clone(),
    };
    let written = target
        .write_atomic(to, &mut reader, &like, Some(&digest))
        .await;
    let written = written.map_err(|error| {
        let error = ActionError::from(error);
        if matches!(error, ActionError::Failed(_)) && context.stop.is_stopped() {
            return ActionError::Cancelled("stopped before the copy was complete".to_owned());
        }
        error
    })?;
    let words = format!(
        "copied {from} from {from_host} to {to} ({} bytes, SHA-256 {})",
        written.len, written.sha256
    );
    Ok(Report::holds(words).with_outputs(outputs))
}

/// Returns the attributes of a new file. It gets the owner of its directory, so that the service can read it.
fn like_the_directory(
    directory: &str,
    found: Option<Stat>,
    original: &Attributes,
) -> Result<Attributes, ActionError> {
    match found {
        Some(stat) if stat.kind == FileKind::Directory || stat.kind == FileKind::Link => {
            Ok(Attributes {
                mode: original.mode & 0o777,
                ..stat.attributes
            })
        }
        Some(_) => Err(ActionError::Refused(format!(
            "{directory} is not a directory"
        ))),
        None => Err(ActionError::Refused(format!("{directory} does not exist"))),
    }
}

/// A reader that fails after a stop request.
struct Stopping {
    inner: Box<dyn AsyncRead + Send + Unpin>,
    stop: hosts::Stop,
}

impl AsyncRead for Stopping {
    fn poll_read(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        into: &mut tokio::io::ReadBuf<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        if self.stop.is_stopped() {
            return std::task::Poll::Ready(Err(std::io::Error::other("stopped")));
        }
        std::pin::Pin::new(&mut self.inner).poll_read(context, into)
    }
}

async fn predict_removal(
    host: &dyn Host,
    path: &str,
    only_if: Option<&str>,
) -> Result<Prediction, ActionError> {
    let found = stat(host, path).await?;
    guard(path, found.as_ref())?;
    if found.is_none() {
        return Ok(Prediction::new(
            Finding::Holds,
            format!("{path} does not exist: nothing to remove"),
        ));
    }
    if let Some(wanted) = only_if
        && !host.sha256(path).await?.eq_ignore_ascii_case(wanted)
    {
        return Err(ActionError::Failed(format!(
            "{path} does not have SHA-256 {wanted}: it would not be removed"
        )));
    }
    let entries = host.tree(path, ENTRIES_MAX, 0).await?;
    Ok(Prediction::new(
        Finding::Holds,
        format!("would remove {path} ({})", amount(&entries)),
    )
    .with(shown(&entries)))
}

async fn predict_copy(
    context: &Context<'_>,
    from: &str,
    from_host: &HostName,
    to: &str,
    wanted: Option<&str>,
) -> Result<Prediction, ActionError> {
    guard(to, None)?;
    let Some(source) = context.host_named(from_host) else {
        return Err(ActionError::Failed(format!(
            "the inventory has no host {from_host}"
        )));
    };
    let directory = above(to);
    let (original, there, free) = tokio::join!(
        stat(&*source, from),
        context.host.survey(to, directory, ENTRIES_MAX, 0),
        context.host.free_bytes(directory)
    );
    let (original, there) = (original?, there.map_err(nothing_changed)?);
    let Some(original) = original else {
        return Err(ActionError::Failed(format!(
            "{from} does not exist on {from_host}"
        )));
    };
    let digest = source.sha256(from).await.map_err(nothing_changed)?;
    if wanted.is_some_and(|wanted| !wanted.eq_ignore_ascii_case(&digest)) {
        return Err(ActionError::Failed(format!(
            "{from} on {from_host} has SHA-256 {digest}, not the expected one"
        )));
    }
    if there.found.is_some() {
        if context.host.sha256(to).await.map_err(nothing_changed)? == digest {
            return Ok(Prediction::new(
                Finding::Holds,
                format!("{to} already exists with the same content"),
            ));
        }
        return Err(ActionError::Failed(format!(
            "{to} already exists with other content"
        )));
    }
    let like = like_the_directory(directory, there.target, &original.attributes)?;
    needs::met(context, &[Need::Write(directory), Need::Give(like.uid)]).await?;
    let (free, size) = (free.map_err(nothing_changed)?, original.len);
    if free <= size {
        let why = format!(
            "{from} has {size} bytes, and only {free} are free in {directory}: free some space"
        );
        return Err(ActionError::Failed(why));
    }
    let words =
        format!("would copy {from} from {from_host} to {to} ({size} bytes, {free} bytes free)");
    Ok(Prediction::new(Finding::Holds, words))
}
