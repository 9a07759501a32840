//! `etcd_plan`: records the engineer's choice, so that a later comparison can tell whether it still stands.

use std::{collections::BTreeSet, time::Duration};

use crate::{
    SourceSurvey,
    account::{self, Account},
    member_host::{MemberHost, VARS},
    observe::{MemberFacts, inventory_members},
    ranking::{JudgedSource, SourceRanking},
    save::SavedData,
    sources::{SourcesOutputs, source_id},
};
use actions::prelude::*;
use etcd_formats::{
    database::{Database, ReadError},
    member::ListedMember,
    origin::Origin,
};
use session::plans::AgreedLosses;

/// The outage waits this long for an excluded host.
const ANSWER_MAX: Duration = Duration::from_secs(5);

fields! {
    /// The plan of a restore.
    pub enum EtcdPlan {
        /// Record an entry for `etcd_sources: chosen`. Output: `file_on`, the hosts that have it.
        Choose {
            /// The register of `etcd_sources`.
            sources: String,
            /// The `id` of the entry. If it is empty, the choice comes after the stop.
            file: Text,
        },
        /// Say what the restore has lost, with the data of `etcd_restore: save_old_data` if there is any. Outputs: `loss`, `result` and
        /// `lacks` as in the entry, and the warning `more` if that is more than the entry said.
        Account {
            /// The group of the members.
            among: String,
            /// The register of `etcd_diagnosis`.
            members: String,
            /// The register of `etcd_sources`.
            sources: String,
            /// The register of `etcd_restore: save_data`.
            saved: String,
            /// The register of `etcd_restore: save_old_data`.
            old: String,
            /// The `id` of the entry.
            file: Text,
        },
        /// Read the databases and snapshots of excluded hosts that are back. Outputs: `back`, and the warning `newer` if one of them
        /// may be ahead.
        Returned {
            /// These hosts: `{{ session.back }}`.
            back: Text,
            /// The revision that is restored.
            revision: Text,
            /// The `installation` of the restored entry. Snapshots of another one do not count.
            installation: Text = default,
        },
        /// Check that no other host is back since then. It is meant for `watch`.
        NoNewHost {
            /// `{{ session.back }}`.
            back: Text,
            /// The register of `returned`.
            since: String,
        },
        /// Ask the other excluded hosts right now, and fail if one of them has newer data. It is meant as a guard.
        NothingNewer {
            /// The register of `returned`. Without a result there, it passes.
            since: String,
            /// The revision that is restored.
            revision: Text,
            /// The `installation` of the restored entry. Snapshots of another one do not count.
            installation: Text = default,
        },
    }
}

impl Spec for EtcdPlan {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Choose { .. } => OutputType::of::<Chosen>(),
            Self::Account { .. } => OutputType::of::<Account>(),
            Self::Returned { .. } => OutputType::of::<Returned>(),
            Self::NoNewHost { .. } | Self::NothingNewer { .. } => OutputType::NONE,
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Choose { .. } => "record the chosen file, and what it loses".to_owned(),
            Self::Account { .. } => "compare the restored file with the old data".to_owned(),
            Self::Returned { revision, .. } => {
                format!("compare the data of the hosts that are back with revision {revision}")
            }
            Self::NothingNewer { .. } => {
                "no excluded host has just come back with newer data".to_owned()
            }
            Self::NoNewHost { .. } => "no other excluded host is back".to_owned(),
        }
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Choose { sources, .. } => read_as::<SourcesOutputs>([sources]),
            Self::NoNewHost { since, .. } | Self::NothingNewer { since, .. } => {
                read_as::<Returned>([since])
            }
            Self::Account {
                members,
                sources,
                saved,
                old,
                ..
            } => [
                read_as::<MemberFacts>([members]),
                read_as::<SourcesOutputs>([sources]),
                read_as::<SavedData>([saved, old]),
            ]
            .concat(),
            Self::Returned { .. } => Vec::new(),
        }
    }
}

impl Probe for EtcdPlan {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let returned = |back: &Text| {
            back.as_str()
                .split(' ')
                .map(HostName::from)
                .filter(|host| context.is_excluded(host))
                .collect::<Vec<_>>()
        };
        match self {
            Self::Choose { sources, file } => {
                let files = context
                    .first_result::<SourcesOutputs>(sources)
                    .unwrap_or_default()
                    .files;
                let (choice, shown) = files
                    .into_iter()
                    .filter_map(|entry| Some((entry.choice?, (entry.file, entry.leases))))
                    .find(|(one, _)| [&one.id, &one.name].contains(&&file.0))
                    .unzip();
                let seen = choice.as_ref().zip(shown).map_or_else(
                    || "none yet: you choose after the stop".to_owned(),
                    |(one, (shown, leases))| {
                        format!(
                            "restore {shown}: you lose {}{}",
                            one.loss,
                            phrase(". Its leases ", leases, "")
                        )
                    },
                );
                Ok(Report::passes(seen).with_outputs(Chosen { choice }.into()))
            }
            Self::Account {
                among,
                members,
                sources,
                saved,
                old,
                file,
            } => {
                account::check(
                    context,
                    among,
                    [members, sources, saved, old],
                    file.as_str(),
                )
                .await
            }
            Self::Returned {
                back,
                revision,
                installation,
            } => {
                let (hosts, mut read) = (returned(back), Vec::new());
                for name in hosts {
                    let revision = revision_on(context, &name, installation.as_str()).await;
                    read.push((name, revision));
                }
                Ok(Self::compare_returned(
                    &read,
                    parse_number(revision.as_str(), "revision")?,
                ))
            }
            Self::NothingNewer {
                since,
                revision,
                installation,
            } => {
                let restored: u64 = parse_number(revision.as_str(), "revision")?;
                let mut unread = context.excluded_hosts();
                unread.retain(|host| {
                    context
                        .first_result::<Returned>(since)
                        .is_some_and(|then| !then.back.contains(&host.as_str().into()))
                });
                for host in unread {
                    if revision_on(context, &host.as_str().into(), installation.as_str())
                        .await
                        .is_ok_and(|found| found > restored)
                    {
                        return Ok(Report::fails(format!(
                            "{host} has just come back with NEWER DATA. Wait: Firstlight offers it in a moment"
                        )));
                    }
                }
                Ok(Report::passes("no excluded host answers with newer data"))
            }
            Self::NoNewHost { back, since } => {
                let then: Returned = context.first_result(since).unwrap_or_default();
                let new = returned(back)
                    .into_iter()
                    .find(|host| !then.back.contains(host));
                Ok(new.map_or_else(
                    || Report::passes("nothing is new"),
                    |host| Report::fails(format!("{host} is back, so its data can be read")),
                ))
            }
        }
    }
}

/// The highest revision of its database and of this cluster's snapshots; 0 if it has none.
async fn revision_on(
    context: &Context<'_>,
    name: &HostName,
    installation: &str,
) -> Result<u64, String> {
    let host = MemberHost::named(context, name)?;
    let path = host.database_path();
    let found = tokio::time::timeout(ANSWER_MAX, host.context.host.stat(&path))
        .await
        .map_err(|_| "it does not answer")?;
    let has_database = found.map_err(error_text)?.is_some();
    let data = match host.read_database(&path).await {
        Err(ReadError::Access(why)) if has_database => return Err(why),
        read => read.map_or(0, |read| read.database.revision),
    };
    let (snapshots, members) = (
        SourceSurvey::of_host(context, name, crate::survey::SNAPSHOTS_MAX)
            .await
            .unwrap_or_default(),
        inventory_members(context),
    );
    let own = snapshots
        .sources
        .iter()
        .filter(|one| EtcdPlan::may_continue(&one.database, &members, installation));
    Ok(own.map(|one| one.database.revision).fold(data, u64::max))
}

impl EtcdPlan {
    /// True for a snapshot of this cluster whose revision can be compared with that of this installation.
    pub fn may_continue(snapshot: &Database, members: &[ListedMember], installation: &str) -> bool {
        let is_other = snapshot
            .kubernetes_uid
            .as_ref()
            .is_some_and(|uid| !installation.is_empty() && uid != installation);
        !is_other && Origin::of(snapshot, members, None) == Origin::Own
    }

    pub fn compare_returned(hosts: &[(HostName, Result<u64, String>)], restored: u64) -> Report {
        let found = hosts.iter().filter_map(|(host, revision)| match revision {
            Ok(revision) => (*revision > restored)
                .then(|| format!("{host} is back with NEWER DATA: revision {revision}")),
            Err(why) => Some(format!("{host} is back, and its data is unknown: {why}")),
        });
        let newer = found.joined(". ");
        let back = hosts.iter().map(|(host, _)| host.clone()).collect();
        let newer = (!newer.is_empty()).then_some(newer);
        Report::passes(
            newer
                .as_deref()
                .unwrap_or("no host is back with newer data"),
        )
        .with_outputs(Returned { back, newer }.into())
    }
}

/// The list can have hundreds of entries, and the journal keeps this many lost keys of each.
const NAMES_MAX: usize = 20;

outputs! {
    /// An entry of the list, with what decides whether it has to be chosen again.
    pub struct Choice {
        id: String,
        is_best: bool as Flag,
        is_replay: bool as Flag,
        file_on: Vec<String>,
        name: String,
        /// The digest of a snapshot. The data of a member changes until the stop.
        snapshot: Option<String> as OrNull,
        revision: u64,
        loss: String,
        /// The number of objects or keys that it removes or sets back.
        lost: Option<usize> as OrNull,
        /// Their names, if they are known.
        loses: Option<AgreedLosses>,
    }

    pub(crate) struct Chosen {
        /// `None` if the choice comes after the stop.
        choice: Option<Choice> as Flat,
    }

    struct Returned {
        back: Vec<HostName>,
        newer: Option<String>,
    }
}

impl Choice {
    pub fn recorded(context: &Context<'_>, register: &str) -> Option<Self> {
        context.first_result::<Chosen>(register)?.choice
    }

    pub(crate) fn all(ranking: &SourceRanking<'_>) -> Vec<Self> {
        let digest = |one: &JudgedSource<'_>| {
            one.source
                .is_snapshot()
                .then(|| one.source.database.sha256.clone())
        };
        let choice = |(rank, one): (usize, &JudgedSource<'_>)| {
            let (source, snapshot, lost) = (one.source, digest(one), one.lost_keys());
            // The diagnosis names the members with the newest data.
            let copies = ranking
                .sources
                .iter()
                .filter(|other| snapshot.is_some() && digest(other) == snapshot);
            Self {
                id: source_id(source, ranking),
                is_best: rank == 0 && one.may_be_default,
                is_replay: source.is_replay(),
                file_on: copies
                    .map(|copy| copy.source.host.clone())
                    .collect::<BTreeSet<_>>()
                    .into_iter()
                    .collect(),
                name: source.name.clone(),
                snapshot,
                revision: source.database.revision,
                loss: one.describe_loss(),
                lost: lost
                    .as_ref()
                    .map(|names| names.values().sum::<u64>() as usize),
                loses: lost.map(|names| AgreedLosses::new(&names, NAMES_MAX)),
            }
        };
        ranking.sources.iter().enumerate().map(choice).collect()
    }

    /// Says so if the same file now loses more.
    pub(crate) fn exceeded_by(&self, now: &JudgedSource<'_>) -> Option<String> {
        let lost = now.lost_keys()?;
        let new = self
            .loses
            .as_ref()
            .and_then(|agreed| agreed.exceeded_by(&lost));
        let is_more = lost.values().sum::<u64>() as usize > self.lost.unwrap_or(0);
        (is_more || new.is_some()).then(|| {
            format!(
                "It loses more than was known before the stop{}",
                phrase(": ", new, "")
            )
        })
    }

    /// True if it was the best, and another one now is, which loses no more than it did. The revision of a replay is
    /// unknown before the stop.
    pub(crate) fn is_outdone(&self, now: &[Self], ranking: &SourceRanking<'_>) -> bool {
        let best = now
            .iter()
            .zip(&ranking.sources)
            .find(|(one, _)| one.is_best);
        best.is_some_and(|(best, judged)| {
            self.is_best
                && !self.is_replay
                && best.snapshot != self.snapshot
                && best.revision >= self.revision
                && self.exceeded_by(judged).is_none()
        })
    }

    /// Returns the entry to go on with, and why the engineer has to be asked again, if so.
    pub(crate) fn revisit<'a>(
        &self,
        now: &'a [Self],
        ranking: &SourceRanking<'_>,
    ) -> (Option<&'a Self>, Option<String>) {
        // The best data of any member stands for the chosen one, unless the engineer has decided for or against the replay.
        let is_same = |one: &Self| {
            one.snapshot == self.snapshot && (self.is_best || one.is_replay == self.is_replay)
        };
        // Among equal files, the one that the engineer has named stays the chosen one.
        let is_named = |one: &Self| !self.is_best && one.id == self.id;
        let (same, judged) = now
            .iter()
            .zip(&ranking.sources)
            .filter(|(one, _)| is_same(one))
            .min_by_key(|(one, _)| !is_named(one))
            .unzip();
        // Naming a file that could not be compared accepts the loss of all later changes, also once they are known.
        let accepts_all = self.lost.is_none() && !self.is_best && !self.is_replay;
        let new_loss = || self.exceeded_by(judged.filter(|_| !accepts_all)?);
        let (next, why) = match (same, now.iter().find(|one| one.is_best)) {
            _ if self.is_replay && !now.iter().any(|one| one.is_replay) => {
                (None, "The log was not replayed".to_owned())
            }
            (None, _) => (None, "It is gone, or can no longer be read".to_owned()),
            (Some(same), Some(best)) if self.is_best && !same.is_best => {
                (None, format!("Now {} is better", best.name))
            }
            (Some(_), None) if self.is_best => (None, "It may no longer be the best".to_owned()),
            (Some(same), _) if same.revision < self.revision => (
                Some(same),
                format!(
                    "Now the newest data of a member has only revision {}",
                    same.revision
                ),
            ),
            _ if let Some(more) = new_loss() => (same, more),
            _ => return (same, None),
        };
        (next, Some(format!("You chose {}. {why}.", self.name)))
    }
}
