//! `etcd_restore`: the parts of a restore that no general kind can do.

use std::time::Duration;

use crate::{
    diagnosis::shrink_warning,
    etcdctl::Refusal,
    kubernetes_ready, limits, log_end,
    member_host::{MemberHost, VARS, visit_vars},
    observe,
    observe::MemberFacts,
    patch,
    plan::Chosen,
    save::{self, SavedData},
    verify,
};
use actions::{
    kinds::{Files, files::MovedAside},
    prelude::*,
};
use etcd_formats::{
    limits::{COPIES, FileNeeds, common_authority, obstacles, unknowns},
    member::EtcdMemberFacts,
};

const WRITE_TRIES: usize = 6;

fields! {
    /// One part of a restore, on the row's host. `runbooks/etcd-restore.yaml` has them in order.
    pub enum EtcdRestore {
        /// Check that a program on the host can restore a snapshot.
        Possible {},
        /// Check that three copies of the data fit next to the data directory. If the data or its log has a file
        /// system of its own, the new one must fit there, too.
        Room {
            /// The size of the data in MB.
            size: Text,
        },
        /// Check that the members trust a common authority for their peers.
        CommonCa {
            /// The group of the members.
            among: String,
            /// The register of `etcd_diagnosis`.
            members: String,
        },
        /// Check a snapshot against all hosts: their free space, quota and release, and the encryption keys of their API
        /// servers. It says what it could not compare.
        Fits {
            /// The group of the members.
            among: String,
            /// The register of `etcd_diagnosis`.
            members: String,
            /// The size of the snapshot.
            bytes: Text,
            /// The release that wrote it; empty if that is unknown.
            version: Text,
            /// The keys that it needs.
            encryption_keys: Text,
        },
        /// Copy etcd's programs out of its container.
        KeepPrograms {
            /// The data directory. The programs go to `DATA_DIR.tools-SESSION`.
            beside: Text,
            /// That directory; set automatically before the action runs.
            to: Option<Text> = default,
        },
        /// Read the term and the index of the last entry in the stopped member's log. Output: `end`.
        LogEnd {},
        /// Write the data of the stopped member to a file, with the last writes from its log. Outputs: `path`,
        /// `revision` (or `none`), `replayed`, and `apart`, which is `yes` if the log is outside the data directory. `old` is
        /// the directory to rename: only `member`, if other files are next to it. `old_log` is `yes` if the log is outside that.
        /// `found` is as `revision`, but `unknown` if the data cannot be read. `differs` says how the result contradicts the log.
        SaveData {
            /// The output `data` of `etcd_member`. If it is `yes`, it is an error to find no data. If it is `damaged`, only the
            /// database is used.
            had: Text,
            /// The file, which is replaced. Without it, `DATA_DIR.survived.db`; an existing one is moved away and kept.
            to: Option<Text> = default,
            /// The register of `log_end`. The log is then replayed past its commit mark, unless another one has a later term.
            logs: Option<String> = default,
            /// The register of `etcd_plan: choose`. If that is a snapshot and the members agree, only the one with the most
            /// up-to-date log is saved. This needs `logs` and `members`.
            chosen: Option<String> = default,
            /// The register of `etcd_diagnosis`.
            members: Option<String> = default,
            /// With `chosen`: the place of the snapshot's copy. If it is there, no member is saved. The output `later` is then `yes`
            /// on the one for `save_old_data`.
            later_if: Option<Text> = default,
        },
        /// As `save_data`, after the data was renamed.
        SaveOldData {
            /// The file, which is replaced. It is removed at the end of the session.
            to: Text,
            /// The register of `save_data`.
            saved: String,
            /// The register of `log_end`.
            logs: String,
            /// The register of the `move_aside` of the data.
            aside: String,
            /// The same for the log, if that has its own directory.
            log_aside: String,
        },
        /// Write a snapshot with the later changes in the stopped member's log to `DATA_DIR.survived.db`. Outputs `name`, or
        /// `problem` if the log has a gap or another history, or if etcd cannot replay it. A damaged log is replayed up to its damage.
        Replay {
            /// The snapshot or database, on this host. Empty if the log has every write.
            file: Text,
            /// The name of the result in the list.
            name: Text,
            /// Another file for the result.
            to: Option<Text> = default,
            /// As for `save_data`.
            logs: Option<String> = default,
            /// With `yes`, the base is the intact pages of the member's own damaged database. It outputs `doubts` if something
            /// may be missing. It also writes `DATA_DIR.base-SESSION.db`, and for a moment `DATA_DIR.pages-SESSION.db`.
            rescue: Option<Text> = default,
        },
        /// Give the member's directories to the user that etcd runs as. Files in them keep their owner.
        Own {
            /// The output `user` of `etcd_member`. If it is empty, the unit decides, or nothing changes.
            user: Text,
        },
        /// List the members of the new cluster: the hosts that are not excluded. Outputs: `cluster` for
        /// `--initial-cluster`, `members` in words, and the warning `shrinks` if hosts are excluded. It comes after the copy, so
        /// `copied_to` names the same hosts.
        Members {
            /// The group of the members.
            among: String,
        },
        /// Replace the member's data with that of a file. Outputs: `marked`, which is `yes` if the revision was raised, and
        /// `kept`, the new places of files that were in its way.
        Load {
            /// The snapshot or database.
            file: Text,
            /// The value of `--initial-cluster`.
            cluster: Text,
            /// The value of `--initial-cluster-token`.
            token: Text,
            /// The value of `--bump-revision`.
            bump: Text,
            /// The revision that this gives. If the tool has no such option, Firstlight writes it into the new database.
            revision: Option<Text> = default,
            /// The owner of the new data, as for `own`.
            user: Option<Text> = default,
            /// A sentence about the other plans, for the message of a failure.
            others: Option<Text> = default,
        },
        /// Read every key from each member, and compare its value with the file. Outputs: `is_same` (`yes` or `no`), and `seen`.
        /// The result is unknown if a read does not finish.
        Verify {
            /// The group of the members.
            among: String,
            /// The digest of the file. Its copy is `DATA_DIR.restore-SESSION.db`.
            sha256: Text,
            /// The revision that the restored data began with.
            revision: Text,
        },
        /// Check that `verify` has found no difference.
        Served {
            /// Its register.
            verified: String,
            /// As for `load`.
            others: Text,
        },
        /// Read the id of the new cluster from the restored files. Output: `cluster_id`.
        ClusterId {},
        /// Clear the alarms that came with the restored data, and prove with a lease that etcd accepts writes.
        Write {},
        /// Wait until one Kubernetes API server is ready, for most of the step's `timeout`. Outputs: `ready` (`yes`, `no`
        /// or `unknown`), and `seen`.
        WaitForKubernetes {
            /// The group of the members.
            among: String,
        },
        /// Record what the restore lost, for the last page and the report. Output: `lost`.
        Lost {
            /// The text.
            what: Text,
        },
    }
}

outputs! {
    struct NewMembers {
        cluster: String,
        members: usize,
        copied_to: Vec<HostName>,
        shrinks: Option<String> as OrEmpty,
    }
}

outputs! {
    struct Loaded {
        marked: bool,
        kept: Option<Vec<String>>,
    }

    struct Founded {
        cluster_id: String,
    }
}

outputs! {
    struct LostText {
        lost: String,
    }
}

impl Spec for EtcdRestore {
    fn looks_ahead(&self) -> bool {
        matches!(self, Self::Possible { .. })
    }

    fn change(&self) -> Option<ChangeSpec> {
        let script = |effect| ChangeSpec {
            can_reattach: true,
            changes_files: true,
            ..ChangeSpec::new(effect)
        };
        match self {
            Self::Possible {}
            | Self::ClusterId {}
            | Self::LogEnd {}
            | Self::Room { .. }
            | Self::CommonCa { .. }
            | Self::Fits { .. }
            | Self::WaitForKubernetes { .. }
            | Self::Members { .. }
            | Self::Verify { .. }
            | Self::Served { .. }
            | Self::Lost { .. } => None,
            Self::KeepPrograms { beside, to } => Some(ChangeSpec {
                inverse: Some(
                    Files::Remove {
                        path: to
                            .clone()
                            .unwrap_or_else(|| Text(format!("{beside}.tools"))),
                        only_if_sha256: None,
                    }
                    .into(),
                ),
                may_leave_partial: true,
                is_temporary: true,
                ..script("copies programs")
            }),
            Self::Own { .. } => Some(script("changes the owner of the data directory")),
            Self::SaveOldData { to, .. } => Some(ChangeSpec {
                inverse: Some(
                    Files::Remove {
                        path: to.clone(),
                        only_if_sha256: None,
                    }
                    .into(),
                ),
                may_leave_partial: true,
                is_temporary: true,
                ..script("writes a copy of the old data")
            }),
            Self::SaveData { .. } | Self::Replay { .. } => {
                Some(script("writes a copy of the data"))
            }
            Self::Load { .. } => Some(script("replaces the data of a member")),
            Self::Write {} => Some(ChangeSpec::new("clears alarms")),
        }
    }

    fn outputs(&self) -> OutputType {
        match self {
            Self::SaveData { .. } | Self::SaveOldData { .. } => OutputType::of::<SavedData>(),
            Self::Verify { .. } => OutputType::of::<verify::Verified>(),
            Self::Replay { .. } => OutputType::of::<crate::replay::Replayed>(),
            Self::Members { .. } => OutputType::of::<NewMembers>(),
            Self::LogEnd {} => OutputType::of::<log_end::FoundEnd>(),
            Self::ClusterId {} => OutputType::of::<Founded>(),
            Self::Load { .. } => OutputType::of::<Loaded>(),
            Self::WaitForKubernetes { .. } => OutputType::of::<kubernetes_ready::Readiness>(),
            Self::Lost { .. } => OutputType::of::<LostText>(),
            _ => OutputType::NONE,
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Possible {} => "etcdutl snapshot restore --help".to_owned(),
            Self::Room { size } => {
                format!("check that {COPIES} times {size} MB are free next to the data")
            }
            Self::CommonCa { among, .. } => {
                format!("compare --peer-trusted-ca-file of all {among}")
            }
            Self::Fits { among, .. } => format!(
                "compare the snapshot with the free space, quota, release and encryption keys of all {among}"
            ),
            Self::KeepPrograms { beside, .. } => format!("copy etcd's programs next to {beside}"),
            Self::Verify { among, revision, .. } => format!("etcdctl get --from-key --rev={revision} on all {among}, and compare the values with the file"),
            Self::SaveData { .. } | Self::SaveOldData { .. } => {
                "replay the write-ahead log on a copy of the data, with etcd --force-new-cluster"
                    .to_owned()
            }
            Self::Replay { rescue, .. } if is_yes(rescue.as_ref()) => {
                "replay the write-ahead log on a copy of the database's intact pages, with etcd --force-new-cluster".to_owned()
            }
            Self::Replay { file, .. } => format!(
                "replay the write-ahead log on a copy of {file}, with etcd --force-new-cluster"
            ),
            Self::Own { .. } => "give the data directory to the user that etcd runs as".to_owned(),
            Self::Members { among } => format!("list the {among} that are not excluded"),
            Self::Load {
                file,
                cluster,
                token,
                bump,
                ..
            } => {
                format!(
                    "restore {file} for the members {cluster}, with the token {token}; raise the revision by {bump}"
                )
            }
Self::Served { .. } => "etcd has served the keys of the file".to_owned(),
            Self::LogEnd {} => "read the last entry of the write-ahead log".to_owned(),
            Self::ClusterId {} => "read the cluster id in the write-ahead log".to_owned(),
            Self::Write {} => "etcdctl alarm disarm; etcdctl lease grant 10".to_owned(),
            Self::WaitForKubernetes { among } => {
                format!("GET /readyz of the API servers on the {among}, until one is ready")
            }
            Self::Lost { .. } => "record what was lost".to_owned(),
        }
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            can_interrupt: matches!(self, Self::WaitForKubernetes { .. } | Self::Verify { .. }),
            ..KindFacts::default()
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::KeepPrograms { beside, to } = self
            && let Some((session, _)) = tag.rsplit_once('-')
        {
            let data_dir = hosts::without_final_slash(beside.as_str());
            *to = Some(Text(format!("{data_dir}.tools-{session}")));
        }
    }

    fn saved_paths(&self, outputs: &Value) -> Vec<String> {
        match self {
            Self::SaveData { .. } => SavedData::read(outputs).kept.unwrap_or_default(),
            Self::Load { .. } => Loaded::read(outputs).kept.unwrap_or_default(),
            _ => Vec::new(),
        }
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Members { among }
        | Self::WaitForKubernetes { among }
        | Self::CommonCa { among, .. }
        | Self::Verify { among, .. }
        | Self::Fits { among, .. } = self
        {
            visit_vars(among, visit);
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::CommonCa { members, .. } | Self::Fits { members, .. } => {
                read_as::<MemberFacts>([members])
            }
            Self::SaveData {
                logs,
                chosen,
                members,
                ..
            } => [
                read_as::<log_end::FoundEnd>(logs),
                read_as::<MemberFacts>(members),
                read_as::<Chosen>(chosen),
            ]
            .concat(),
            Self::SaveOldData {
                saved,
                logs,
                aside,
                log_aside,
                ..
            } => [
                read_as::<SavedData>([saved]),
                read_as::<log_end::FoundEnd>([logs]),
                read_as::<MovedAside>([aside, log_aside]),
            ]
            .concat(),
            Self::Served { verified, .. } => read_as::<verify::Verified>([verified]),
            Self::Replay { logs, .. } => read_as::<log_end::FoundEnd>(logs),
            _ => Vec::new(),
        }
    }
}

impl ActionImpl for EtcdRestore {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Possible {} => {
                let printed = MemberHost::own(context)?
                    .ask(include_str!("scripts/can-restore.sh"), &[])
                    .await?;
                Ok(match printed.get("tool") {
                    Some(tool) => Report::passes(format!("{tool} can restore")),
                    None => Report::fails(
                        "no program here can restore a snapshot: install etcdutl (Debian: package etcd-server). etcdctl 3.6 cannot do it",
                    ),
                })
            }
            Self::LogEnd {} => log_end::check(context).await,
            Self::Served { verified, others } => {
                let found: verify::Verified = context
                    .first_result(verified)
                    .ok_or("the keys were not read")?;
                Ok(passes_if(
                    found.is_same,
                    found.seen
                        + &text_if(
                            !found.is_same,
                            format!(". An abort puts the old data back. {others}"),
                        ),
                ))
            }
            Self::Verify {
                among,
                sha256,
                revision,
            } => {
                let revision = parse_number(revision.as_str(), "revision")?;
                verify::check(context, among, sha256.as_str(), revision).await
            }
            Self::ClusterId {} => {
                let host = MemberHost::own(context)?;
                let facts = observe::host_facts(&host, observe::Depth::Quick).await?;
                let cluster_id = format!("{:x}", crate::disk::cluster_id(&host, &facts).await?);
                Ok(Report::passes(format!("cluster {cluster_id}"))
                    .with_outputs(Founded { cluster_id }.into()))
            }
            Self::Room { size } => room(context, parse_number(size.as_str(), "size")?).await,
            Self::CommonCa { among, members } => Ok(
                match common_authority(&with_limits(context, among, members).await) {
                    Ok(hosts) if hosts.is_empty() => {
                        Report::passes("found no --peer-trusted-ca-file to compare")
                    }
                    Ok(hosts) => Report::passes(format!("a common CA on {hosts}")),
                    Err(why) => Report::fails(why),
                },
            ),
            Self::Fits {
                among,
                members,
                bytes,
                version,
                encryption_keys,
            } => {
                let keys = encryption_keys
                    .as_str()
                    .split(", ")
                    .filter(|key| !key.is_empty());
                let file = FileNeeds {
                    bytes: parse_number(bytes.as_str(), "size")?,
                    version: Some(version.0.clone()).filter(|version| !version.is_empty()),
                    encryption_keys: keys.map(str::to_owned).collect(),
                };
                Ok(fits(&with_limits(context, among, members).await, &file))
            }
            Self::Members { among } => {
                let hosts = context.hosts_of(among);
                let cluster = hosts
                    .iter()
                    .filter_map(|host| context.env.inventory.host_text(host, "member"))
                    .joined(",");
                let outputs = NewMembers {
                    cluster,
                    members: hosts.len(),
                    copied_to: hosts.clone(),
                    shrinks: shrink_warning(context, among),
                }
                .into();
                Ok(Report::passes(hosts.iter().joined(", ")).with_outputs(outputs))
            }
            Self::WaitForKubernetes { among } => {
                Ok(kubernetes_ready::wait_for_one(context, among).await)
            }
            Self::Lost { what } => Ok(Report::passes(format!("lost: {what}")).with_outputs(
                LostText {
                    lost: what.0.clone(),
                }
                .into(),
            )),
            _ => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let host = MemberHost::own(context).map_err(ActionError::Refused)?;
        match self {
            Self::KeepPrograms { beside, .. }
                if hosts::without_final_slash(beside.as_str()) != host.var("data_dir") =>
            {
                refused(format!("{beside} is not the member's data_dir"))
            }
            Self::KeepPrograms { to, .. } => {
                let printed = host
                    .change(context, include_str!("scripts/keep-programs.sh"), &[])
                    .await?;
                Ok(Report::passes(format!(
                    "copied{}: {}",
                    phrase(" to ", to, ""),
                    printed.all("copied").joined_or(", ", "nothing")
                )))
            }
            Self::SaveData {
                had,
                to,
                logs,
                chosen,
                members,
                later_if,
            } => {
                if let (Some(logs), Some(chosen), Some(members)) = (logs, chosen, members)
                    && let Some(best) = save::best_host(context, logs, chosen, members)
                    && (best != *context.host_name || exists(context, later_if.as_ref()).await)
                {
                    return save::leave_unsaved(&host, &best).await;
                }
                save::run(context, &host, had.as_str(), to.as_ref(), logs.as_ref()).await
            }
            Self::SaveOldData {
                to,
                saved,
                logs,
                aside,
                log_aside,
            } => {
                save::run_on_renamed(context, &host, to.as_str(), [saved, logs, aside, log_aside])
                    .await
            }
            Self::Load {
                file,
                cluster,
                token,
                bump,
                revision,
                user,
                others,
            } => {
                let user = user.clone().unwrap_or_default();
                let arguments = [file, cluster, token, bump, &user].map(Text::as_str);
                let loaded = load(context, &host, &arguments, revision.as_ref()).await;
                loaded.map_err(|error| match (error, others) {
                    (ActionError::Failed(why), Some(others)) => ActionError::Failed(format!(
                        "{why}. If the file is the cause, abort, which puts the old data back, and start again. {others}"
                    )),
                    (error, _) => error,
                })
            }
            Self::Replay {
                file,
                name,
                to,
                logs,
                rescue,
            } => {
                let ends = log_end::LogEnds::recorded(context, logs.as_ref());
                let to = to
                    .as_ref()
                    .map_or_else(|| host.saved_path(), |to| to.0.clone());
                if is_yes(rescue.as_ref()) {
                    return crate::rescue::run(context, &host, to, &ends).await;
                }
                crate::replay::run(context, &host, file.as_str(), name.as_str(), to, &ends).await
            }
            Self::Own { user } => {
                let printed = host
                    .change(context, include_str!("scripts/own.sh"), &[user.as_str()])
                    .await?;
                Ok(Report::passes(format!(
                    "changed the owner of {}",
                    printed.all("given").joined_or(", ", "nothing")
                )))
            }
            Self::Write {} => write(&host).await,
            _ => not_an_action(),
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(self
            .change()
            .map(|_| feasible(format!("would do this: {}", self.describe()))))
    }
}

async fn exists(context: &Context<'_>, path: Option<&Text>) -> bool {
    let Some(path) = path else { return false };
    matches!(context.host.stat(path.as_str()).await, Ok(Some(_)))
}

/// `arguments` are those of `restore.sh`.
async fn load(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    arguments: &[&str],
    revision: Option<&Text>,
) -> ActionResult {
    let printed = host
        .change(context, include_str!("scripts/restore.sh"), arguments)
        .await?;
    let mut how = String::new();
    match revision {
        _ if printed.has("raised") => {}
        Some(revision) => {
            let revision =
                parse_number(revision.as_str(), "revision").map_err(ActionError::Failed)?;
            patch::raise_revision(context, host, revision).await?;
            how = format!(", and raised the revision to {revision}");
        }
        None => how.push_str(", which cannot raise the revision"),
    }
    let tool = printed.get("tool").unwrap_or_default();
    let seen = format!(
        "restored with {tool}{how}{}",
        phrase(": ", printed.get("ran"), "")
    );
    let outputs = Loaded {
        marked: printed.has("raised") || revision.is_some(),
        kept: printed.kept_paths(),
    };
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}

fn is_yes(text: Option<&Text>) -> bool {
    text.is_some_and(|text| text.as_str() == "yes")
}

async fn room(context: &Context<'_>, size: u64) -> CheckResult {
    let limits = limits::read(&MemberHost::own(context)?).await?;
    let mut rooms: Vec<_> = limits.room_for_data(size).collect();
    rooms.sort_by_key(|(free, needed)| free.megabytes >= *needed);
    let seen = rooms.iter().map(|(free, needed)| {
        format!(
            "{} has {} MB free, and a restore needs up to {needed} MB",
            free.path, free.megabytes
        )
    });
    let seen = seen.joined("; ");
    match rooms.first() {
        None => Err("the free space next to the data cannot be read".to_owned()),
        Some((free, needed)) if free.megabytes < *needed => {
            Ok(Report::fails(seen).with_cause(Cause::DiskFull))
        }
        Some(_) => Ok(Report::passes(seen)),
    }
}

/// The members that take part, with their limits as they are now.
async fn with_limits(context: &Context<'_>, group: &str, register: &str) -> Vec<EtcdMemberFacts> {
    let mut members = observe::recorded(context, register, group);
    members.retain(|member| !context.is_excluded(&member.host.as_str().into()));
    limits::refresh(context, &mut members).await;
    members
}

fn fits(members: &[EtcdMemberFacts], file: &FileNeeds) -> Report {
    let found = obstacles(members, file);
    if found.is_empty() {
        let unknown = Some(unknowns(members, file).join(", ")).filter(|text| !text.is_empty());
        Report::passes(format!(
            "found no obstacle{}",
            phrase("; not compared: ", unknown, "")
        ))
    } else {
        Report::fails(found.join(". ")).with_cause(Cause::UnusableFile)
    }
}

async fn write(host: &MemberHost<'_>) -> ActionResult {
    let mut why = String::new();
    for _ in 0..WRITE_TRIES {
        // The lease shows whether this has worked.
        let _ = host.etcdctl(&["alarm", "disarm"]).await;
        why = match host.etcdctl(&["lease", "grant", "10"]).await {
            Ok(()) => return Ok(Report::passes("accepts writes")),
            Err(error) if matches!(error.refusal, Refusal::Login | Refusal::Host) => return Err(error.into()),
            Err(error) if error.refusal == Refusal::NoSpace => {
                "its database is larger than --quota-backend-bytes. Compact and defragment it (`firstlight manual etcd` has the \
                 commands), or raise the quota. Then run this step again".to_owned()
            }
            Err(error) => error.message,
        };
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    failed(format!("etcd REFUSES WRITES: {why}"))
}
