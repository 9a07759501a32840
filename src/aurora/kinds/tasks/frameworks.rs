//! `frameworks`: compares the framework ids of the logs, the backups and the master, and finds orphaned tasks.

use std::collections::{BTreeMap, BTreeSet};

use crate::outputs::{BackupList, LogLinesOutputs, ReplicaOutputs};
use serde::{Deserialize, Serialize};

use crate::{
    inventory_values::MASTER_URLS,
    leaders::roster::{build_roster, rendered_var},
    log::earlier_outputs::{elections_in, replica_summary},
    tasks::master::fetch_shared,
};
use actions::{Environment, prelude::*};
use aurora::mesos::state::{ClusterIdentity, FrameworkStatus, MasterState, MesosFramework};
use logs::logscan::LeaderEnd;
use text::words::{count, duration, utc_time};

const URL_VAR: &str = "api_url";
/// A leader registers within this time after its election.
const REGISTERS_WITHIN_MS: i64 = 10 * 60_000;

fields! {
    /// Finds this cluster's frameworks at the Mesos master: a log or a backup has their id, or they registered from a host
    /// with an `api_url`. Other kinds take its register as `frameworks`, and then ignore the frameworks of other clusters.
    ///
    /// Outputs:
    /// - `orphans`: the number of tasks that run under another of them than the schedulers use, or `unknown`
    /// - `orphaned`: `none`, `few` (fewer than half as many as the others), `many`, `unknown`, or `most` if an older
    ///   framework has more than twice as many
    /// - `warning`, `reminder`: only with such tasks. They say when Mesos kills them, and what to do
    /// - `several`: `yes` if the master has more than one framework that may be Aurora's, or one of another cluster
    /// - `cluster_frameworks`: for other kinds
    pub struct Frameworks {
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The register of `replica`.
        pub replicas: String,
        /// The register of `backups`.
        pub backups: Option<String> = default,
        /// The register of `log_lines`. It may show when a framework lost its scheduler.
        pub logs: Option<String> = default,
        /// The register of an earlier result. The check then fails if `many` or `most` tasks are orphaned.
        pub earlier: Option<String> = default,
        /// With `earlier`: true if it only checks that no new framework has registered since then. It has no outputs then.
        pub none_new: bool = default,
    }
}

output_words! {
    pub(crate) enum Orphaned {
        None = "none",
        Few = "few",
        Many = "many",
        Most = "most",
    }
}

outputs! {
    pub(crate) struct FrameworksOutputs {
        orphans: Option<u64> as OrUnknown,
        orphaned: Option<Orphaned> as OrUnknown,
        warning: Option<String>,
        reminder: Option<String>,
        several: bool,
        cluster_frameworks: Option<ClusterFrameworks> as Serde,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OrphanShare {
    Few,
    Many,
    Most,
}

/// Tasks of this cluster that no scheduler manages.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Orphans {
    pub share: OrphanShare,
    /// The largest first.
    frameworks: Vec<OrphanedFramework>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct OrphanedFramework {
    id: String,
    tasks: u64,
    timeout_ms: Option<u64>,
    deadline_ms: Option<i64>,
    /// A master starts the failover timer only when it sees a scheduler disconnect.
    #[serde(default, skip_serializing_if = "is_default")]
    lacks_timer: bool,
}

impl Orphans {
    /// `lost_ms` returns when a framework lost its scheduler. The master does not say that.
    pub fn find(
        state: &MasterState,
        identity: &ClusterIdentity,
        lost_ms: impl Fn(&MesosFramework) -> Option<i64>,
    ) -> Option<Self> {
        let current = state.current_framework(identity);
        let frameworks = state
            .orphaned_by(current)
            .into_iter()
            .map(|one| OrphanedFramework {
                id: one.id.clone(),
                tasks: one.alive_tasks(),
                timeout_ms: one
                    .failover_timeout_secs
                    .map(|seconds| (seconds * 1e3) as u64),
                deadline_ms: lost_ms(one).and_then(|at| one.removal(Some(at))?.earliest_ms),
                lacks_timer: one.status != FrameworkStatus::Disconnected,
            });
        let mut found = Self {
            share: OrphanShare::Many,
            frameworks: frameworks.collect(),
        };
        found
            .frameworks
            .sort_by_key(|one| std::cmp::Reverse(one.tasks));
        if state.is_usurper(current) {
            found.share = OrphanShare::Most;
        } else if current
            .and_then(|id| state.framework(id))
            .is_some_and(|own| own.alive_tasks() > 2 * found.tasks())
        {
            found.share = OrphanShare::Few;
        }
        (found.tasks() > 0).then_some(found)
    }

    fn tasks(&self) -> u64 {
        self.frameworks.iter().map(|one| one.tasks).sum()
    }

    pub fn headline(&self) -> String {
        let verb = if self.tasks() == 1 { "is" } else { "are" };
        format!("{} {verb} orphaned", count(self.tasks(), "task"))
    }

    pub fn cause(&self) -> &'static str {
        match self.share {
            OrphanShare::Most => {
                "Aurora has registered as a new framework, as after a start with an empty log"
            }
            OrphanShare::Few | OrphanShare::Many => {
                "another framework of this cluster runs without a scheduler"
            }
        }
    }

    /// Says whether Mesos kills them, and when.
    pub fn fate(&self) -> String {
        let each = self.frameworks.iter().map(|one| {
            if one.lacks_timer {
                return format!("The tasks of framework {} run until someone ends them, because the new Mesos master has started no failover timer.", one.id);
            }
            let when = match (one.timeout_ms.map(duration), one.deadline_ms.map(utc_time)) {
                (Some(timeout), Some(deadline)) => {
                    format!("its failover timeout of {timeout} ends, at about {deadline}")
                }
                (Some(timeout), None) => {
                    format!("its failover timeout of {timeout} ends; it is unknown when that began")
                }
                (None, _) => "its failover timeout ends, which is unknown".to_owned(),
            };
            format!("Mesos kills the tasks of framework {} when {when}.", one.id)
        });
        each.joined(" ")
    }

    pub fn describe(&self) -> String {
        format!("{}: {}. {}", self.headline(), self.cause(), self.fate())
    }

    fn with_advice(&self) -> String {
        format!("{}. {} {}", self.headline(), self.fate(), self.advice())
    }

    pub fn advice(&self) -> &'static str {
        match self.share {
            OrphanShare::Most => "Restore a backup of that framework",
            OrphanShare::Many => {
                "Find out which framework should stay: see `firstlight manual problems orphaned-tasks`"
            }
            OrphanShare::Few => {
                "Create their jobs again, and then end that framework: see `firstlight manual problems orphaned-tasks`"
            }
        }
    }
}

/// What other kinds read.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ClusterFrameworks {
    pub identity: ClusterIdentity,
    /// The frameworks at the master that may be ours, each with whether it had a scheduler.
    pub listed: BTreeMap<String, bool>,
    pub orphans: Option<Orphans>,
}

impl ClusterFrameworks {
    /// Also returns whether the master or the logs have more than one framework.
    pub fn in_outputs(outputs: &Value) -> (Self, bool) {
        let outputs = FrameworksOutputs::read(outputs);
        let found = outputs.cluster_frameworks.unwrap_or_default();
        let has_several = outputs.several || found.known_ids().len() > 1;
        (found, has_several)
    }

    /// A kind gets only the registers that it names, so this finds the one in its field `frameworks`.
    pub fn recorded(context: &Context<'_>) -> Self {
        context
            .all_results()
            .find_map(|outputs: FrameworksOutputs| outputs.cluster_frameworks)
            .unwrap_or_default()
    }

    /// Fails if the master has a framework of this cluster that was unknown then.
    pub fn find_new(&self, state: &MasterState) -> Report {
        let known = self.known_ids();
        // If the master listed none then, only the frameworks themselves can show which one is new.
        let new = state.aurora_frameworks().find(|one| {
            !known.contains(&one.id) && (!self.listed.is_empty() || state.is_usurper(Some(&one.id)))
        });
        let Some(new) = new else {
            return Report::passes("no new framework is listed");
        };
        let orphans: u64 = state
            .orphaned_by(Some(&new.id))
            .into_iter()
            .map(MesosFramework::alive_tasks)
            .sum();
        Report::fails(format!(
            "Aurora has registered as a new framework, and has orphaned {}. Continue: any backup from before that has the old framework.",
            count(orphans, "task")
        ))
    }

    /// A log with any other id comes from a later start with an empty log.
    pub fn known_ids(&self) -> BTreeSet<String> {
        self.identity
            .ids()
            .chain(self.listed.keys())
            .cloned()
            .collect()
    }
}

/// Sets whose each framework is.
pub async fn assign_frameworks(
    env: &Environment,
    identity: &ClusterIdentity,
    state: &mut MasterState,
) {
    let candidates: Vec<_> = state
        .frameworks
        .iter()
        .filter(|one| one.is_aurora() != Some(false))
        .collect();
    let mut hosts: Vec<_> = env
        .host_names()
        .filter(|host| rendered_var(env, host, URL_VAR).is_some())
        .cloned()
        .collect();
    // The usual cluster does not wait for DNS.
    if matches!(candidates[..], [only] if identity.ids().all(|id| *id == only.id)) {
        hosts.clear();
    }
    state.assign_frameworks(identity, &build_roster(env, &hosts, URL_VAR).await);
}

impl Spec for Frameworks {
    fn outputs(&self) -> OutputType {
        OutputType::of::<FrameworksOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        format!(
            "compare the framework ids of the logs and the backups with GET {}/state",
            self.master
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<BackupList>(&self.backups),
            read_as::<LogLinesOutputs>(&self.logs),
            read_as::<FrameworksOutputs>(&self.earlier),
        ]
        .concat()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            needs_own_stops: true,
            ..KindFacts::default()
        }
    }
}

impl Probe for Frameworks {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let earlier = ClusterFrameworks::recorded(context);
        let mut identity = earlier.identity.clone();
        if context.has_register(&self.replicas) {
            // An old log has been renamed, and now counts as a backup does.
            identity.in_backups.extend(std::mem::replace(
                &mut identity.in_logs,
                ids_in_logs(context, &self.replicas),
            ));
        }
        identity.in_backups.extend(
            self.backups
                .iter()
                .flat_map(|register| ids_in_backups(context, register)),
        );
        let mut state = fetch_shared(
            &crate::leaders::registration::leaving_time(context),
            self.master.as_str(),
        )
        .await;
        let mut several = false;
        if let Ok(state) = &mut state {
            let by_name = state.aurora_frameworks().count();
            assign_frameworks(context.env, &identity, state).await;
            several = by_name > 1 || by_name != state.aurora_frameworks().count();
        }
        if self.none_new {
            return Ok(earlier.find_new(&state?));
        }
        Ok(self.report(&state, identity, several, |one| {
            self.lost_ms(context, &earlier, one)
        }))
    }
}

pub(crate) fn ids_in_logs(context: &Context<'_>, register: &str) -> Vec<String> {
    let ids = context.hosts_in(register).filter_map(|host| {
        replica_summary(context, register, host)?
            .content
            .held
            .framework_id
    });
    ids.filter(|id| !id.is_empty()).collect()
}

pub(crate) fn ids_in_backups(context: &Context<'_>, register: &str) -> Vec<String> {
    context
        .results::<BackupList>(register)
        .flat_map(|(_, list)| list.backups)
        .filter_map(|entry| entry.framework_id)
        .collect()
}

/// A standby can still register while the schedulers are being stopped.
fn stopped_after(registered: i64, stops: &[(i64, i64)]) -> Option<i64> {
    let later = stops.iter().filter(|(_, until)| *until >= registered);
    later.map(|(from, _)| registered.max(*from)).min()
}

impl Frameworks {
    /// When the leader that registered last has ended, by its log, or else by this session's stop.
    fn lost_ms(
        &self,
        context: &Context<'_>,
        earlier: &ClusterFrameworks,
        framework: &MesosFramework,
    ) -> Option<i64> {
        let registered = framework.registered_ms.max(framework.reregistered_ms)?;
        let logs = self
            .logs
            .iter()
            .flat_map(|register| context.results(register));
        let terms = logs
            .flat_map(|(_, outputs)| elections_in(context, &outputs))
            .filter(|term| {
                term.registered
                    && term.started_ms.is_some_and(|at| {
                        (registered - REGISTERS_WITHIN_MS..=registered).contains(&at)
                    })
                    && matches!(
                        term.end,
                        Some(
                            LeaderEnd::Shutdown
                                | LeaderEnd::Quit
                                | LeaderEnd::LostLeadership
                                | LeaderEnd::LogFailed
                        )
                    )
            });
        let stop = stopped_after(registered, context.own_stops())
            .filter(|_| earlier.listed.get(&framework.id) == Some(&true));
        terms
            .filter_map(|term| term.ended_ms)
            .chain(stop)
            .filter(|at| *at >= registered)
            .min()
    }

    pub fn report(
        &self,
        state: &Result<MasterState, String>,
        identity: ClusterIdentity,
        several: bool,
        lost_ms: impl Fn(&MesosFramework) -> Option<i64>,
    ) -> Report {
        let orphans = state
            .as_ref()
            .ok()
            .and_then(|state| Orphans::find(state, &identity, lost_ms));
        let unknown = state
            .as_ref()
            .map_or_else(|why| Some(why.clone()), MasterState::unlisted_tasks_reason);
        let (report, number, share) = match (&orphans, unknown) {
            (Some(found), _) => (
                if self.earlier.is_none() || found.share == OrphanShare::Few {
                    Report::passes(found.headline())
                } else {
                    Report::fails(found.with_advice())
                },
                Some(found.tasks()),
                Some(match found.share {
                    OrphanShare::Few => Orphaned::Few,
                    OrphanShare::Many => Orphaned::Many,
                    OrphanShare::Most => Orphaned::Most,
                }),
            ),
            (None, Some(why)) => (
                Report::passes(format!("it is unknown whether tasks are orphaned: {why}")),
                None,
                None,
            ),
            (None, None) => (
                Report::passes("no task is orphaned"),
                Some(0),
                Some(Orphaned::None),
            ),
        };
        let listed = state
            .iter()
            .flat_map(MasterState::aurora_frameworks)
            .map(|one| (one.id.clone(), one.has_scheduler()))
            .collect();
        let outputs = FrameworksOutputs {
            orphans: number,
            orphaned: share,
            warning: orphans.as_ref().map(Orphans::describe),
            reminder: orphans.as_ref().map(|found| found.with_advice() + "."),
            several,
            cluster_frameworks: Some(ClusterFrameworks {
                identity,
                listed,
                orphans,
            }),
        };
        report.with_outputs(outputs.into())
    }
}

/// A sentence for a page that decides on a state; empty without such tasks.
pub(crate) fn describe_left_orphaned(tasks: u64) -> String {
    text_if(
        tasks > 0,
        format!(
            "{} of another framework will be orphaned.",
            count(tasks, "task")
        ),
    )
}

/// The same for the costs of a plan.
pub(crate) fn describe_orphans(tasks: u64) -> String {
    text_if(tasks > 0, format!("; leaves {tasks} orphaned"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_registration_during_the_stop_ends_with_it() {
        let stops = [(10, 12), (11, 20)];
        assert_eq!(
            [5, 15, 25].map(|at| super::stopped_after(at, &stops)),
            [Some(10), Some(15), None]
        );
    }
}
