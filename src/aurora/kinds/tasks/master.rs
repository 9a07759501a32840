//! `master`: reads the frameworks and tasks of the Mesos master from `/state`.
//!
//! A framework that is listed but not active has no running scheduler, while its tasks continue. Aurora's
//! framework is found by its name or its tasks. If a framework may be Aurora's, or if the master may hide one,
//! it does not count as absent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, Weak},
    time::{Duration, Instant},
};

use tokio::{sync::OnceCell, time::timeout};

use crate::{
    client::mesos::{fetch_first_state, has_no_active_framework},
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    leaders::registration::{Registrations, leaving_time},
    tasks::frameworks::{ClusterFrameworks, assign_frameworks},
};
use actions::{declare::visit_group_references, prelude::*};
use aurora::mesos::state::{FrameworkStatus, MasterState, MesosFramework};

fields! {
    /// Asks the Mesos master for Aurora's running tasks. Outputs `tasks`, `ids` (some of them), `by_job`, `framework_id`
    /// and `registered`. `evidence` is a file with all ids, unless only `registered` is checked. If the master does not
    /// list every task, `tasks` is `unknown`, and `at_least` counts the listed ones. `continue_text` says in a sentence
    /// how many tasks continue without a scheduler.
    pub struct Master {
        /// Base URL of the master.
        pub url: Text,
        /// True if a scheduler must be registered, false if none may be.
        pub registered: Option<bool> = default,
        /// With `registered: false`: true if the tasks are not needed. If the master's metrics count no active framework,
        /// that is the answer, and the tasks are `unknown`.
        pub brief: bool = default,
        /// The framework id. Without it, Aurora's framework is found by its name or its tasks.
        pub framework_id: Option<Text> = default,
        /// The group of schedulers. If the master cannot be asked, their `/vars` say whether one is registered, and the
        /// tasks are unknown. They also overrule a master that has not noticed the death of the leader's host.
        pub among: Option<String> = default,
        /// The host variable with a scheduler's base URL. It goes with `among`.
        pub url_var: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

outputs! {
    pub struct MasterOutputs {
        tasks: Option<u64> as OrUnknown,
        at_least: Option<u64>,
        continue_text: String,
        ids: Vec<String>,
        evidence: Option<EvidenceFile>,
        by_job: BTreeMap<String, u64>,
        framework_id: String,
        registered: bool,
    }
}

outputs! {
    /// The file `evidence`.
    struct AllIds {
        ids: Vec<String>,
    }
}

impl Spec for Master {
    fn outputs(&self) -> OutputType {
        OutputType::of::<MasterOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.url, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        let registered = match self.registered {
            Some(true) => ", a scheduler must be registered",
            Some(false) => ", no scheduler may be registered",
            None => "",
        };
        let among = phrase("; else /vars of ", &self.among, "");
        format!("GET {}/state{registered}{among}", self.url)
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Some((group, url_var)) = self.schedulers() {
            visit_group_references(group, ("url_var", url_var), give);
        }
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            needs_own_stops: self.among.is_some(),
            lost_unit: Some("running task"),
            ..KindFacts::default()
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<FrameworksOutputs>(&self.frameworks)
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.url, &path.key("url"));
        if self.among.is_some() != self.url_var.is_some() {
            checker.error(path, "write both `among` and `url_var`, or neither");
        }
    }

    fn is_uncounted(&self, outputs: &Value) -> bool {
        MasterOutputs::from_json(outputs).is_some_and(|outputs| outputs.tasks.is_none())
    }

    fn finds_serving(&self, outputs: &Value) -> Option<bool> {
        // A passed gate without a register keeps no outputs.
        if outputs.is_null() {
            return self.registered;
        }
        let outputs = MasterOutputs::from_json(outputs)?;
        // Without a count, the master may not have answered.
        (outputs.registered || outputs.tasks.is_some()).then_some(outputs.registered)
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::Workload)
    }
}

/// A check shares an unfinished reading of the master that began at most this long ago.
const SHARED_WITHIN: Duration = Duration::from_millis(500);
const UNKNOWN_TASKS: &str = "the number of running tasks is unknown";
/// Maximum number of ids in outputs; the evidence file has all of them.
const IDS_MAX: usize = 200;

impl Probe for Master {
    fn early_check(&self) -> Option<EarlyCheck> {
        // A scheduler that has started says itself whether it is registered.
        (self.registered != Some(true)).then_some(EarlyCheck::MustAnswer)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let url = self.url.as_str();
        if self.brief
            && self.registered == Some(false)
            && has_no_active_framework(url, &context.env.inventory.api).await
        {
            return Ok(Report::passes("no scheduler is registered")
                .with_outputs(counted_outputs(None, false).into()));
        }
        let state = match self.schedulers() {
            Some(_) => fetch_within_deadline(&leaving_time(context), url).await,
            None => fetch_within_deadline(context, url).await,
        };
        let found = state
            .as_ref()
            .map_err(String::clone)
            .and_then(|state| Ok((state, choose_framework(self, state)?)));
        let (state, chosen) = match found {
            Ok(found) => found,
            Err(why) => return self.check_without_master(context, why).await,
        };
        let (is_registered, registration) = match chosen {
            Some(framework) if is_active(framework) => self.verify_active(context, framework).await,
            Some(_) => (false, "no scheduler is registered".to_owned()),
            None if self.registered == Some(false) => {
                let words = "no Aurora scheduler is registered with the master";
                (false, words.to_owned())
            }
            None => (false, "the master knows no Aurora framework".to_owned()),
        };
        let (ids, by_job) = chosen.map_or_default(running_tasks);
        let unlisted = why_tasks_are_unlisted(state);
        let unreachable = chosen.map_or(0, MesosFramework::unreachable_tasks);
        let orphaned = chosen
            .into_iter()
            .flat_map(|one| state.orphaned_by(Some(&one.id)));
        let orphans: u64 = orphaned.map(MesosFramework::alive_tasks).sum();
        let message = match (&unlisted, chosen) {
            (Some(why), _) => format!("{UNKNOWN_TASKS} ({why}); {registration}"),
            (None, Some(_)) if unreachable > 0 => format!(
                "the master lists {} tasks, {unreachable} of them on unreachable agents; {registration}",
                ids.len()
            ),
            (None, Some(_)) if orphans > 0 => format!(
                "{} tasks run, and {orphans} orphaned; {registration}",
                ids.len()
            ),
            (None, Some(_)) => format!("{} tasks run; {registration}", ids.len()),
            (None, None) => registration,
        };

        let framework = chosen.map(|framework| format!("framework {}", framework.id));
        let jobs = by_job.iter().map(|(job, count)| format!("{count} {job}"));
        let mut details: Vec<String> = framework.into_iter().chain(jobs).collect();
        let framework_id = phrase("", chosen.map(|framework| &framework.id), "");
        let mut now = MasterOutputs {
            at_least: unlisted.is_some().then_some(ids.len() as u64),
            ids: first_ids(&ids),
            by_job,
            framework_id,
            ..counted_outputs(unlisted.is_none().then_some(ids.len()), is_registered)
        };
        if orphans > 0 {
            "Running tasks continue, also the orphaned ones.".clone_into(&mut now.continue_text);
        }
        if unreachable > 0 {
            now.continue_text =
                format!("Running tasks continue; {unreachable} on unreachable agents may not run.");
        }
        // A check that only asks whether a scheduler is registered keeps no evidence.
        if self.registered.is_none() {
            let evidence = AllIds {
                ids: ids.into_iter().collect(),
            };
            let bytes = evidence.to_json().to_string().into_bytes();
            now.evidence = context
                .save_as_output("running.json", bytes, &mut details)
                .await;
        }
        let passes = self
            .registered
            .is_none_or(|expected| expected == is_registered);
        Ok(passes_if(passes, message)
            .with_details(details)
            .with_outputs(now.into()))
    }
}

impl Master {
    /// Returns the group of schedulers and their variable with the URL, if they may be asked.
    fn schedulers(&self) -> Option<(&str, &str)> {
        self.among.as_deref().zip(self.url_var.as_deref())
    }

    /// Answers from the schedulers alone. `why` says why the master's answer is missing.
    async fn check_without_master(&self, context: &Context<'_>, why: String) -> CheckResult {
        let Some((group, url_var)) = self.schedulers() else {
            return Err(why);
        };
        let answers = Registrations::ask(context, context.hosts_of(group), url_var).await;
        let registration = match (answers.registered_host(), answers.first_unknown()) {
            (Some(host), _) => format!("{host} says that it is registered"),
            (None, Some(silent)) if self.registered.is_some() => {
                return Err(format!("{why}; {silent}"));
            }
            (None, _) => "no scheduler says that it is registered".to_owned(),
        };
        let is_registered = answers.registered_host().is_some();
        let passes = self
            .registered
            .is_none_or(|expected| expected == is_registered);
        let message = format!("{UNKNOWN_TASKS}; {registration}. The Mesos master: {why}");
        Ok(passes_if(passes, message).with_outputs(counted_outputs(None, is_registered).into()))
    }

    /// Returns whether a scheduler is behind a framework that the master calls active, and the same in words.
    async fn verify_active(
        &self,
        context: &Context<'_>,
        framework: &MesosFramework,
    ) -> (bool, String) {
        const REGISTERED: &str = "a scheduler is registered";
        const STALE: &str =
            "the master still lists a scheduler, but none says that it is registered";
        let Some((group, url_var)) = self.schedulers().filter(|_| self.registered != Some(true))
        else {
            return (true, REGISTERED.to_owned());
        };
        let hosts = context.all_hosts_of(group);
        let has_dead_host = hosts.iter().any(|host| context.is_excluded(host));
        let answers = Registrations::ask(context, hosts, url_var).await;
        if answers.registered_host().is_some() || answers.has_unreadable() {
            return (true, REGISTERED.to_owned());
        }
        // A scheduler that registered after this session stopped all of them is alive, and not in the inventory.
        let registered_ms = framework.registered_ms.max(framework.reregistered_ms);
        let stopped_ms = context.own_stops().iter().map(|(_, to)| *to).min();
        let is_new = stopped_ms.is_some() && registered_ms > stopped_ms;
        if self.registered.is_none() || has_dead_host && !is_new {
            return (false, STALE.to_owned());
        }
        let advice = "Stop the scheduler that the master names. If its host lost power, restart the leading Mesos master";
        (true, format!("{STALE}. {advice}"))
    }
}

/// Returns the outputs that follow from the number of running tasks, if it is known.
fn counted_outputs(tasks: Option<usize>, registered: bool) -> MasterOutputs {
    MasterOutputs {
        tasks: tasks.map(|tasks| tasks as u64),
        continue_text: match tasks {
            None => "Running tasks continue; their number is unknown.".to_owned(),
            Some(0) => "The Mesos master knows no running task.".to_owned(),
            Some(1) => "The one running task continues.".to_owned(),
            Some(tasks) => format!("The {tasks} running tasks continue."),
        },
        registered,
        ..MasterOutputs::default()
    }
}

/// Returns why more tasks may run than the master lists.
fn why_tasks_are_unlisted(state: &MasterState) -> Option<String> {
    let is_alone = state.agents.0.is_empty() && state.frameworks.is_empty();
    let alone = is_alone.then(|| "no agent is connected to the Mesos master".to_owned());
    state.unlisted_tasks_reason().or(alone)
}

/// Returns Aurora's framework: the only one, the only active one, or else the largest of this cluster's.
fn choose_framework<'s>(
    check: &Master,
    state: &'s MasterState,
) -> Result<Option<&'s MesosFramework>, String> {
    let frameworks = select_frameworks(check, state)?;
    let mut active = frameworks.clone();
    active.retain(|framework| is_active(framework));
    match (frameworks.as_slice(), active.as_slice()) {
        ([], _) => Ok(None),
        ([only], _) | (_, [only]) => Ok(Some(*only)),
        (all, []) if state.own_frameworks().count() == all.len() => {
            Ok(all.iter().copied().max_by_key(|one| one.alive_tasks()))
        }
        _ => Err(format!(
            "it is unclear which of {} frameworks is Aurora's; give its id",
            frameworks.len()
        )),
    }
}

fn is_active(framework: &MesosFramework) -> bool {
    framework.status == FrameworkStatus::Active
}

/// Returns the frameworks with the given id, or else those of Aurora. It is an error if Aurora's framework may
/// be among the unknown or hidden ones.
fn select_frameworks<'s>(
    check: &Master,
    state: &'s MasterState,
) -> Result<Vec<&'s MesosFramework>, String> {
    let listed = state
        .frameworks
        .iter()
        .filter(|framework| framework.status != FrameworkStatus::Removed);
    if let Some(id) = &check.framework_id {
        return Ok(listed
            .filter(|framework| framework.id == id.as_str())
            .collect());
    }
    let known: Vec<&MesosFramework> = state.aurora_frameworks().collect();
    let possible: Vec<&MesosFramework> = listed
        .filter(|framework| is_active(framework) && framework.is_aurora().is_none())
        .collect();
    match possible.as_slice() {
        [first, ..]
            if check.registered == Some(false)
                && !known.iter().any(|framework| is_active(framework)) =>
        {
            let (name, id) = (&first.name, &first.id);
            Err(format!(
                "framework {id} is registered as {name:?}, which may be Aurora (-framework_name)"
            ))
        }
        [_, ..] if known.is_empty() => Ok(possible),
        // Hidden tasks do not matter for the question whether a framework is registered.
        _ if check.registered == Some(false) && (!known.is_empty() || state.shows_all_active()) => {
            Ok(known)
        }
        _ => state.hidden_data_reason().map_or(Ok(known), Err),
    }
}

/// Calls [`fetch_first_state`] without an inventory: a login can only come from `~/.netrc`.
pub async fn master_state(bases: &str, timeout: Duration) -> Result<MasterState, String> {
    fetch_first_state(bases, &runbook::inventory::ApiConfig::default(), timeout).await
}

/// Returns the master's state, and whose each framework is.
pub(crate) async fn fetch_within_deadline(
    context: &Context<'_>,
    base: &str,
) -> Result<MasterState, String> {
    let mut state = fetch_shared(context, base).await?;
    assign_frameworks(
        context.env,
        &ClusterFrameworks::recorded(context).identity,
        &mut state,
    )
    .await;
    Ok(state)
}

/// Calls [`fetch_first_state`] with the inventory's access and the remaining time of a check.
pub async fn fetch_shared(context: &Context<'_>, base: &str) -> Result<MasterState, String> {
    /// The readings that are under way, with their start.
    type Readings = Mutex<BTreeMap<String, (Instant, Weak<OnceCell<Result<MasterState, String>>>)>>;
    let reading = {
        let readings = context.env.caches.of::<Readings>();
        let mut readings = hosts::lock(&readings);
        let recent = readings
            .get(base)
            .filter(|(began, _)| began.elapsed() < SHARED_WITHIN);
        recent
            .and_then(|(_, reading)| reading.upgrade())
            .filter(|reading| !reading.initialized())
            .unwrap_or_else(|| {
                let reading = Arc::default();
                readings.insert(base.to_owned(), (Instant::now(), Arc::downgrade(&reading)));
                reading
            })
    };
    let (api, within) = (&context.env.inventory.api, context.time_left());
    let state = reading.get_or_init(|| fetch_first_state(base, api, within.mul_f32(0.9)));
    timeout(within.mul_f32(0.95), state)
        .await
        .map_err(|_| format!("{base} did not answer in time"))?
        .clone()
}

/// Returns the ids of the running tasks and their number per job. Aurora names a task after its job.
fn running_tasks(framework: &MesosFramework) -> (BTreeSet<String>, BTreeMap<String, u64>) {
    let (mut ids, mut by_job) = (BTreeSet::new(), BTreeMap::new());
    for task in framework.tasks.alive() {
        if ids.insert(task.id.to_owned()) {
            *by_job.entry(task.name.to_owned()).or_default() += 1;
        }
    }
    (ids, by_job)
}

fn first_ids(ids: &BTreeSet<String>) -> Vec<String> {
    ids.iter().take(IDS_MAX).cloned().collect()
}

/// Returns the ids of an earlier check: from its evidence file, or from its outputs if they are complete.
pub(super) async fn earlier_task_ids(
    context: &Context<'_>,
    register: &str,
) -> Result<BTreeSet<String>, String> {
    let earlier = context
        .first_result::<MasterOutputs>(register)
        .ok_or_else(|| format!("{register} has no result to compare with"))?;
    let tasks = earlier
        .tasks
        .ok_or_else(|| format!("the tasks of {register} are unknown"))?;
    if tasks == earlier.ids.len() as u64 {
        return Ok(BTreeSet::from_iter(earlier.ids));
    }
    let bytes = context
        .read_evidence(earlier.evidence.as_ref())
        .await
        .map_err(error_text);
    let evidence = bytes.and_then(|bytes| serde_json::from_slice(&bytes).map_err(error_text));
    let evidence = evidence.map_err(|error| format!("the tasks of {register}: {error}"))?;
    Ok(BTreeSet::from_iter(AllIds::read(&evidence).ids))
}
