//! Finds and reads everything on the hosts that can be restored.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::{
    files::ReadDatabase,
    member_host::{MemberHost, Printed},
    observe,
    ranking::{RestoreSource, SourceKind, SourceRanking, rank},
    replay_plan::{ReplayPlan, UnusedLog},
};
use actions::prelude::*;
use etcd_formats::{
    copies::Copies,
    database::ReadError,
    diagnosis::ComparedMembers,
    member::{EtcdMemberFacts, ListedMember, MemberData, MemberState, hosts_of},
};
use text::words::count;

/// After this time, or this many keys in memory, the older snapshots of a host are left out.
const READING_MAX: Duration = Duration::from_mins(4);
const KEYS_MAX: usize = 5_000_000;
pub(crate) const SNAPSHOTS_MAX: usize = 300;

#[derive(Default)]
pub struct SourceSurvey {
    pub sources: Vec<RestoreSource>,
    /// Before the stop: the databases of the other members that take no writes.
    pub witnesses: Vec<RestoreSource>,
    /// Files that cannot be restored, and places that were not read.
    pub problems: Vec<String>,
    /// The problems of snapshots that are known to be of no use.
    pub damaged: Vec<String>,
    /// The problems of files that could not be opened or read to their end.
    pub unread: Vec<String>,
    /// The problems of files that have to be unpacked first.
    pub unchecked: Vec<String>,
    /// Why there may be more snapshots.
    pub unsearched: Option<String>,
    /// The newest file that is compressed in a way that Firstlight cannot read: its time, and its problem.
    pub packed: Option<(i64, String)>,
    pub members: Vec<EtcdMemberFacts>,
    pub inventory: Vec<ListedMember>,
    pub replay: Option<ReplayPlan>,
    /// The logs that may have writes which no source has.
    pub unused_logs: Vec<UnusedLog>,
    /// The SHA-256 of the snapshot that a finished replay began with.
    pub replayed_from: Option<String>,
    /// Only if there is no source.
    pub dead_end: Option<String>,
}

impl SourceSurvey {
    pub fn ranking(&self) -> SourceRanking<'_> {
        let mut ranking = rank(&self.sources, &self.members, &self.inventory);
        if !self.unused_logs.is_empty() {
            for judged in &mut ranking.sources {
                judged.lacks = None;
                judged.loss.ends_at_damage =
                    judged.source.is_replay() && self.unused_logs.iter().all(|log| log.is_cut);
                judged.loss.unused_logs = self.unused_logs.iter().map(|log| &log.host).joined(", ");
            }
        }
        ranking
    }

    /// Logs with the same reason share a sentence.
    pub(crate) fn describe_unused_logs(&self) -> Option<String> {
        let groups = self.unused_logs.chunk_by(|one, other| one.why == other.why);
        let sentences = groups.filter_map(|logs| {
            let hosts = logs.iter().map(|log| &log.host).joined(", ");
            let log = logs.first()?;
            let why = &log.why;
            Some(if log.is_rescued {
                format!("The rescue of {hosts} is INCOMPLETE: {why}.")
            } else if log.is_cut {
                format!(
                    "The log of {hosts} {why}. Its replay ends there, so later writes may be lost."
                )
            } else {
                format!("The log of {hosts} is not used: {why}.")
            })
        });
        Some(sentences.joined(" ")).filter(|text| !text.is_empty())
    }

    /// What is left if nothing can be restored, and the way on.
    pub(crate) fn describe_dead_end(&self, context: &Context<'_>, group: &str) -> String {
        let damaged = self.members.iter().filter(|member| {
            member.has_only_log || matches!(member.data, MemberData::Damaged | MemberData::Corrupt)
        });
        let files = (self.damaged.len() + self.unread.len() + self.unchecked.len()) as u64;
        let left = [
            Some(hosts_of(damaged))
                .filter(|hosts| !hosts.is_empty())
                .map(|hosts| format!("the damaged data of {hosts}")),
            (files > 0).then(|| count(files, "unusable snapshot")),
        ];
        let left = left
            .into_iter()
            .flatten()
            .reduce(|one, two| format!("{one}, and {two}"));
        let directory = context.hosts_of(group).into_iter().find_map(|host| {
            let directory = MemberHost::named(context, &host).ok()?.var("snapshots");
            directory
                .starts_with('/')
                .then(|| format!("{directory} on {host}"))
        });
        format!(
            "{}{}If you find a snapshot, {}start again with --backup FILE",
            phrase("", self.describe_unused_logs(), " "),
            phrase("Keep what is left, which may still have keys: ", left, ". "),
            phrase("copy it to ", directory, ", or "),
        )
    }

    /// The search cannot tell a working copy with a fixed name from a snapshot.
    pub(crate) fn forget_snapshot(&mut self, host: &MemberHost<'_>, path: &str) {
        self.sources
            .retain(|one| !(one.is_snapshot() && one.host == host.name() && one.path == path));
    }

    /// The hosts whose data may be read after the stop.
    pub(crate) fn hosts_with_data(&self) -> impl Iterator<Item = &str> {
        let members = self.members.iter();
        members
            .filter(|member| member.data != MemberData::None)
            .map(|member| member.host.as_str())
    }

    /// Reads the snapshots of all hosts of a group.
    pub async fn of_snapshots(
        context: &Context<'_>,
        group: &str,
        members: Vec<EtcdMemberFacts>,
    ) -> Self {
        Self::of_newest(context, group, members, SNAPSHOTS_MAX).await
    }

    /// Goes back in time on each host, until it has so many snapshots that can be read.
    pub(crate) async fn of_newest(
        context: &Context<'_>,
        group: &str,
        members: Vec<EtcdMemberFacts>,
        wanted: usize,
    ) -> Self {
        let mut all = Self {
            members,
            inventory: observe::inventory_members(context),
            ..Self::default()
        };
        let names = context.hosts_of(group);
        for (name, found) in names.iter().zip(
            join_all(
                names
                    .iter()
                    .map(|name| Self::of_host(context, name, wanted)),
            )
            .await,
        ) {
            let found = found.unwrap_or_else(|why| Self {
                problems: vec![why.clone()],
                unsearched: Some(why),
                ..Self::default()
            });
            if let Some(why) = found.unsearched {
                all.unsearched.get_or_insert(format!(
                    "{name} may have more snapshots, because the search failed: {why}"
                ));
            }
            all.sources.extend(found.sources);
            all.damaged.extend(found.damaged);
            all.unread.extend(found.unread);
            all.unchecked.extend(found.unchecked);
            all.packed = all.packed.max(found.packed);
            all.problems.extend(
                found
                    .problems
                    .iter()
                    .map(|problem| format!("{name}: {problem}")),
            );
        }
        for path in &context.env.inventory.local_backups {
            match local_snapshot(context, path).await {
                Ok(source) => all.sources.push(source),
                Err(why) => all.problems.insert(0, format!("{path} {why}")),
            }
        }
        all
    }

    pub(crate) async fn of_host(
        context: &Context<'_>,
        name: &HostName,
        wanted: usize,
    ) -> Result<Self, String> {
        let (host, mut found, began) = (
            MemberHost::named(context, name)?,
            Self::default(),
            Instant::now(),
        );
        let (directory, printed) = (
            host.var("snapshots"),
            host.ask(include_str!("scripts/snapshots.sh"), &[]).await?,
        );
        found.problems.extend(
            printed
                .get("problem")
                .map(|problem| format!("{directory} {problem}")),
        );
        found.unsearched = printed.get("unsearched").map(str::to_owned);
        found.problems.extend(
            found
                .unsearched
                .iter()
                .map(|why| format!("the search is incomplete: {why}")),
        );
        let files = newest_first(&printed);
        let (mut keys, mut others) = (0, Vec::new());
        for (index, (written_ms, path)) in files.iter().copied().enumerate() {
            if began.elapsed() > READING_MAX || keys > KEYS_MAX || found.sources.len() >= wanted {
                found.problems.push(format!(
                    "skipped {}: `touch` one to have it read",
                    count((files.len() - index) as u64, "older file")
                ));
                break;
            }
            let short = short_name(path, &directory);
            match host.read_database(path).await {
                Ok(read) if read.database.revision <= 1 => {
                    found.problems.push(format!("{short} is EMPTY"));
                    found.damaged.push(format!("{name}: {short} is EMPTY"));
                }
                Ok(read) => {
                    keys += read.database.keys.len();
                    found.sources.push(RestoreSource {
                        name: short.to_owned(),
                        written_ms,
                        ..source(&host, path.to_owned(), SourceKind::Snapshot, read)
                    });
                }
                Err(error @ ReadError::NoDatabase) => {
                    // Scripts and logs often share the directory.
                    if is_named_like_a_snapshot(path) {
                        found.damaged.push(format!("{name}: {short} {error}"));
                    }
                    others.push(short);
                }
                Err(error) => {
                    let problem = format!("{short} {error}");
                    if let ReadError::Packed(_) = error {
                        found.packed = found.packed.max(written_ms.map(|at| (at, problem.clone())));
                    }
                    let list = match error {
                        ReadError::Packed(_) => &mut found.unchecked,
                        ReadError::Access(_) => &mut found.unread,
                        _ => &mut found.damaged,
                    };
                    list.push(format!("{name}: {problem}"));
                    found.problems.push(problem);
                }
            }
        }
        found.problems.extend(match others.as_slice() {
            [] => None,
            [only] => Some(format!("{only} {}", ReadError::NoDatabase)),
            [first, more @ ..] => Some(format!("{first} and {} more are no snapshots", more.len())),
        });
        Ok(found)
    }

    /// Adds the newest data of a member without stopping it. Call it after the snapshots were read, so that none is
    /// ahead only because it was taken later.
    pub async fn add_current(&mut self, context: &Context<'_>) {
        let cluster = ComparedMembers::new(&self.members);
        let readable = self.members.iter().filter(|member| {
            member.revision > Some(1)
                && !cluster.is_odd(member)
                && !matches!(member.state, MemberState::Unknown | MemberState::Learner)
        });
        let Some(member) = readable
            .rev()
            .max_by_key(|member| (member.revision, member.has_leader()))
        else {
            return;
        };
        let name = HostName(member.host.clone());
        let reading = async {
            let host = MemberHost::named(context, &name)?;
            let read = if member.has_leader() {
                ReadDatabase {
                    database: host.list_keys().await?.into(),
                    has_keys: true,
                }
            } else {
                host.read_database(&host.database_path())
                    .await
                    .map_err(|error| format!("its database {error}"))?
            };
            let has_answered = member.has_leader() || member.state == MemberState::NoLeader;
            Ok::<_, String>(source(
                &host,
                host.database_path(),
                if has_answered {
                    SourceKind::MemberData
                } else {
                    SourceKind::MemberDatabase
                },
                read,
            ))
        };
        match reading.await {
            Ok(current) => {
                if current.has_values() {
                    self.add_other_members(context, &current).await;
                }
                self.sources.push(current);
            }
            Err(why) => self.problems.push(format!(
                "{name}: its keys cannot be compared before the stop: {why}"
            )),
        }
    }

    /// Those that differ from the newest data become sources.
    async fn add_other_members(&mut self, context: &Context<'_>, current: &RestoreSource) {
        let cluster = ComparedMembers::new(&self.members);
        for member in &self.members {
            let name = HostName(member.host.clone());
            if member.host != current.host
                && member.revision > Some(1)
                && member.state != MemberState::Unknown
                && !member.has_leader()
                && !cluster.is_odd(member)
                && let Ok(host) = MemberHost::named(context, &name)
                && let Ok(read) = host.read_database(&host.database_path()).await
            {
                let other = source(
                    &host,
                    host.database_path(),
                    SourceKind::MemberDatabase,
                    read,
                );
                if Copies::compare(&current.database, &other.database)
                    .damaged
                    .is_empty()
                {
                    self.witnesses.push(other);
                } else {
                    self.sources.push(other);
                }
            }
        }
    }

    pub(crate) fn set_logged_since(&mut self, host: &str, since: Option<u64>) {
        for member in self.members.iter_mut().filter(|member| member.host == host) {
            member.logged_since = since;
        }
    }

    /// Adds the data that the stopped members had. It fails if one is missing, because the list would then begin with a
    /// file that loses more.
    pub(crate) async fn add_saved(
        &mut self,
        context: &Context<'_>,
        register: &str,
    ) -> Result<(), String> {
        for (name, outputs) in context.results::<crate::save::SavedData>(register) {
            let Some(Digits(revision)) = outputs.revision else {
                continue;
            };
            if context.is_excluded(name) {
                let members = self
                    .members
                    .iter_mut()
                    .filter(|member| member.host == name.as_str());
                members.for_each(|member| member.revision = Some(revision));
                continue;
            }
            let host = MemberHost::named(context, name)?;
            let path = outputs.path.unwrap_or_else(|| host.saved_path());
            self.forget_snapshot(&host, &path);
            let read = host.read_database(&path).await.map_err(|error| {
                format!("{name}:{path} {error}. Go back, and read the data of the members again")
            })?;
            // The plan has already judged the logs of the other members.
            let could_start = self
                .members
                .iter()
                .any(|member| member.host == name.as_str() && !member.data.is_gone());
            if could_start && let Some(why) = outputs.without_log {
                self.unused_logs.push(UnusedLog::whole(name.0.clone(), why));
            }
            self.set_logged_since(name.as_str(), outputs.logged_since);
            let kind = if let Some(why) = outputs.differs {
                self.unused_logs
                    .push(UnusedLog::rescued(name.0.clone(), format!("it {why}")));
                SourceKind::IncompleteRescue
            } else if outputs.replayed {
                SourceKind::MemberData
            } else {
                SourceKind::MemberDatabase
            };
            self.sources.push(source(&host, path, kind, read));
        }
        Ok(())
    }
}

/// The files that `snapshots.sh` has found, each with its time.
fn newest_first(printed: &Printed) -> Vec<(Option<i64>, &str)> {
    let lines = printed.all("file").filter_map(|line| line.split_once(' '));
    let millis = |seconds: &str| Some((seconds.parse::<f64>().ok()? * 1e3) as i64);
    let files: BTreeSet<_> = lines
        .map(|(seconds, path)| (millis(seconds), path))
        .collect();
    files.into_iter().rev().collect()
}

fn is_named_like_a_snapshot(path: &str) -> bool {
    let unpacked = path.strip_suffix(".gz").unwrap_or(path);
    unpacked.rsplit('.').next() == Some("db")
}

fn short_name<'a>(path: &'a str, directory: &str) -> &'a str {
    let below = path
        .strip_prefix(directory)
        .filter(|rest| !rest.is_empty() && !directory.is_empty());
    let of_kubeadm = || {
        path.split('/')
            .find(|part| part.starts_with("kubeadm-backup-etcd"))
    };
    below
        .or_else(of_kubeadm)
        .unwrap_or(runbook::kind::file_name(path))
        .trim_start_matches('/')
}

/// Reads a file of `--backup`.
async fn local_snapshot(context: &Context<'_>, path: &str) -> Result<RestoreSource, String> {
    let name = HostName::from(runbook::model::LOCAL);
    let host = MemberHost {
        context: context.for_host(&name, context.env.host(&name)?),
    };
    let read = host.read_database(path).await.map_err(error_text)?;
    if read.database.revision <= 1 {
        return Err("is EMPTY".to_owned());
    }
    Ok(RestoreSource {
        name: short_name(path, "").to_owned(),
        written_ms: host
            .context
            .host
            .stat(path)
            .await?
            .map(|stat| stat.modified_ms),
        ..source(&host, path.to_owned(), SourceKind::Snapshot, read)
    })
}

/// The name of a member's data in a list.
pub(crate) fn data_name(host: &str) -> String {
    format!("data of {host}")
}

pub(crate) fn source(
    host: &MemberHost<'_>,
    path: String,
    kind: SourceKind,
    read: ReadDatabase,
) -> RestoreSource {
    RestoreSource {
        host: host.name().to_owned(),
        path,
        name: data_name(host.name()),
        kind,
        written_ms: None,
        database: read.database,
        has_keys: read.has_keys,
        earlier: None,
    }
}
