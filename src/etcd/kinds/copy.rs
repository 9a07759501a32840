//! `etcd_copy`: brings the file to restore next to a member's data, and proves that it is still the same.

use std::{collections::BTreeMap, sync::Mutex};

use crate::{
    limits,
    member_host::{MemberHost, VARS},
    sources::{Content, SourceEntry, SourcesOutputs},
};
use actions::{kinds::Files, prelude::*};
use hosts::lock;

fields! {
    /// The copy of the file to restore, on the row's host. It is removed at the end of the session.
    pub enum EtcdCopy {
        /// Copy a snapshot before the stop. It does nothing for the data of a member, or unless three copies are known to fit.
        Early {
            /// The register of `etcd_sources`.
            sources: String,
            /// The `id` of the entry. If it is empty, the recommended one.
            file: Text,
            /// The copy. Its name must have the id of the session.
            to: Text,
        },
        /// Copy a file, unless it is there already. The copy of another file is removed first.
        File {
            /// The source.
            from: Text,
            /// The host with the source.
            from_host: Text,
            /// Its SHA-256 (hex).
            sha256: Text,
            /// As for `early`.
            to: Text,
        },
        /// Check: the copy has this SHA-256 (hex). It is read again only if its inode has changed.
        Intact {
            /// The copy.
            path: Text,
            /// The digest.
            sha256: Text,
        },
    }
}

outputs! {
    struct Copied {
        copied: bool,
    }
}

impl Spec for EtcdCopy {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Early { .. } | Self::File { .. } => OutputType::of::<Copied>(),
            Self::Intact { .. } => OutputType::NONE,
        }
    }

    fn change(&self) -> Option<ChangeSpec> {
        let (Self::Early { to, .. } | Self::File { to, .. }) = self else {
            return None;
        };
        let remove = Files::Remove {
            path: to.clone(),
            only_if_sha256: None,
        };
        Some(ChangeSpec {
            inverse: Some(remove.into()),
            changes_files: true,
            may_leave_partial: true,
            is_temporary: true,
            ..ChangeSpec::new("copies the file to restore")
        })
    }

    fn describe(&self) -> String {
        match self {
            Self::Early { to, .. } => {
                format!("if a snapshot is chosen and there is room, copy it to {to}")
            }
            Self::File {
                from,
                from_host,
                sha256,
                to,
            } => format!("copy {from_host}:{from} to {to}, SHA-256 {sha256}"),
            Self::Intact { path, sha256 } => format!("{path} has SHA-256 {sha256}"),
        }
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        Copied::from_json(outputs).is_some_and(|outputs| !outputs.copied)
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Early { sources, .. } => read_as::<SourcesOutputs>([sources]),
            Self::File { .. } | Self::Intact { .. } => Vec::new(),
        }
    }
}

impl ActionImpl for EtcdCopy {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Self::Intact { path, sha256 } = self else {
            return not_a_check();
        };
        let found = digest(&MemberHost::own(context)?, path.as_str()).await?;
        Ok(match found {
            Some(found) if found == sha256.0 => Report::passes(self.describe()),
            Some(found) => Report::fails(format!("{path} has SHA-256 {found}, not {sha256}")),
            None => Report::fails(format!("{path} does not exist")),
        })
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let host = MemberHost::own(context).map_err(ActionError::Refused)?;
        match self {
            Self::Early { sources, file, to } => {
                let Some(entry) = chosen_snapshot(context, sources, file.as_str()) else {
                    return not_copied("no snapshot is chosen");
                };
                if !has_room(&host, entry.bytes).await {
                    return not_copied("its room is not proven, so it is copied after the stop");
                }
                let holder = context.host_named(&entry.host.as_str().into());
                if let Ok(holder) = holder
                    && let Ok(None) = holder.stat(&entry.path).await
                {
                    let why = format!(
                        "{} is gone from {}. No member was stopped",
                        entry.path, entry.host
                    );
                    return Err(ActionError::Refused(why).with_cause(Cause::UnusableFile));
                }
                let source = [&entry.path, &entry.host, &entry.sha256].map(String::as_str);
                let copied = copy(context, &host, source, to).await;
                copied.map_err(|error| {
                    error.after(&format!(
                        "no member was stopped, because the copy to {to} failed"
                    ))
                })
            }
            Self::File {
                from,
                from_host,
                sha256,
                to,
            } => {
                copy(
                    context,
                    &host,
                    [from, from_host, sha256].map(Text::as_str),
                    to,
                )
                .await
            }
            Self::Intact { .. } => not_an_action(),
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(self
            .change()
            .map(|_| feasible(format!("would do this: {}", self.describe()))))
    }
}

fn not_copied(why: &str) -> ActionResult {
    Ok(Report::passes(why).with_outputs(Copied { copied: false }.into()))
}

fn chosen_snapshot(context: &Context<'_>, sources: &str, file: &str) -> Option<SourceEntry> {
    let mut entries = context
        .first_result::<SourcesOutputs>(sources)?
        .files
        .into_iter();
    let entry = entries.find(|entry| entry.id == file || entry.name == file);
    entry.filter(|entry| entry.what != Some(Content::SurvivingData))
}

/// The member may still run, and must not run out of space.
async fn has_room(host: &MemberHost<'_>, bytes: u64) -> bool {
    (limits::read(host).await).is_ok_and(|limits| limits.has_proven_room(bytes))
}

async fn copy(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    [from, from_host, sha256]: [&str; 3],
    to: &Text,
) -> ActionResult {
    if !to.0.contains(&context.session_name()) {
        return refused(format!(
            "{to} may be another's file: its name lacks the session's id"
        ));
    }
    match digest(host, to.as_str())
        .await
        .map_err(ActionError::Failed)?
    {
        Some(found) if found == sha256 => return not_copied("the copy is there already"),
        Some(_) => _ = context.host.remove(to.as_str()).await?,
        None => {}
    }
    let copy = Files::Copy {
        from: from.into(),
        from_host: Some(from_host.into()),
        to: to.clone(),
        sha256: Some(sha256.into()),
        owner: None,
        rename_other: false,
    };
    let report = ActionImpl::act(&copy, context).await?;
    // This is the reading that the later checks rely on.
    digest(host, to.as_str())
        .await
        .map_err(ActionError::Failed)?;
    Ok(report.with_outputs(Copied { copied: true }.into()))
}

/// By host and path: the state of a file's inode, and its digest in that state.
#[derive(Default)]
struct Digests(Mutex<BTreeMap<(String, String), (String, String)>>);

/// `None` if the file does not exist.
async fn digest(host: &MemberHost<'_>, path: &str) -> Result<Option<String>, String> {
    let digests = host.context.env.caches.of::<Digests>();
    let key = (host.name().to_owned(), path.to_owned());
    let (inode, known) = lock(&digests.0).get(&key).cloned().unwrap_or_default();
    let printed = host
        .ask(include_str!("scripts/digest.sh"), &[path, &inode])
        .await?;
    if printed.has("unchanged") {
        return Ok(Some(known));
    }
    let found = printed.get("sha256").map(str::to_owned);
    if let Some((inode, found)) = printed.get("inode").zip(found.clone()) {
        lock(&digests.0).insert(key, (inode.to_owned(), found));
    }
    Ok(found)
}
