//! `master`: reads the frameworks and tasks of the Mesos master from `/state`.
//!
//! A framework that is listed but not active has no running scheduler, while its tasks continue. Aurora's
//! framework is found by its name or its tasks. If a framework may be Aurora's, or if the master may hide one,
//! it does not count as absent.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use crate::{client::mesos::fetch_first_state, prelude::*};
use aurora::mesos::state::{FrameworkStatus, MasterState, MesosFramework};

fields! {
    /// Asks the Mesos master for Aurora's running tasks. Outputs `tasks`, `ids` (some of them), `by_job`, `framework_id`
    /// and `registered`. `evidence` is a file with all ids, unless only `registered` is checked.
    pub struct Master {
        /// Base URL of the master.
        pub url: Text,
        /// True if a scheduler must be registered, false if none may be.
        pub registered: Option<bool> = default,
        /// The framework id. Without it, Aurora's framework is found by its name or its tasks.
        pub framework_id: Option<Text> = default,
        /// The register of an earlier `master` to compare with. It adds the outputs `lost` (tasks that no longer run) and
        /// `new`, with some ids each, and `lost_count` and `new_count`.
        pub since: Option<String> = default,
    }
}

outputs! {
    struct Outputs {
        tasks: usize,
        ids: Vec<String>,
        evidence: Option<Value>,
        by_job: BTreeMap<String, u64>,
        framework_id: String,
        registered: bool,
    }
}

outputs! {
    /// The outputs with `since`.
    struct ComparedOutputs {
        lost_count: usize,
        new_count: usize,
        lost: Vec<String>,
        new: Vec<String>,
        now: Outputs,
    }
}

impl Spec for Master {
    fn outputs(&self) -> Option<Vec<String>> {
        self.since.is_none().then(Outputs::names)
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.url, ValueFormat::MasterUrls)]
    }

    fn describe(&self) -> String {
        let registered = match self.registered {
            Some(true) => ", a scheduler must be registered",
            Some(false) => ", no scheduler may be registered",
            None => "",
        };
        let since = phrase(", compared with `", &self.since, "`");
        format!("GET {}/state{registered}{since}", self.url)
    }

    fn needed_registers(&self) -> Vec<&str> {
        self.since.iter().map(String::as_str).collect()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.url, &path.key("url"));
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::RunningTasks)
    }
}

/// Maximum number of lost tasks in a message.
const LOST_SHOWN_MAX: usize = 20;
/// Maximum number of ids in outputs; the evidence file has all of them.
const IDS_MAX: usize = 200;

#[async_trait]
impl Probe for Master {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let state = fetch_within_deadline(context, self.url.as_str()).await?;
        let frameworks = select_frameworks(self, &state)?;
        let registered: Vec<&MesosFramework> = frameworks
            .iter()
            .copied()
            .filter(|framework| is_active(framework))
            .collect();
        let chosen = match (frameworks.as_slice(), registered.as_slice()) {
            ([], _) => None,
            ([only], _) | (_, [only]) => Some(*only),
            _ => {
                return Err(format!(
                    "it is unclear which of {} frameworks is Aurora's; give its id",
                    frameworks.len()
                ));
            }
        };
        let is_registered = !registered.is_empty();
        let (ids, by_job) = chosen.map(running_tasks).unwrap_or_default();
        let mut message = match chosen {
            Some(_) if is_registered => {
                format!("{} tasks run; a scheduler is registered", ids.len())
            }
            Some(_) => format!("{} tasks run; no scheduler is registered", ids.len()),
            None if self.registered == Some(false) => {
                "no Aurora scheduler is registered with the master".to_owned()
            }
            None => "the master knows no Aurora framework".to_owned(),
        };

        let framework = chosen.map(|framework| format!("framework {}", clean::line(&framework.id)));
        let jobs = by_job.iter().map(|(job, count)| format!("{count} {job}"));
        let mut details: Vec<String> = framework.into_iter().chain(jobs).collect();
        let (mut evidence, mut changes) = (json!({}), None);
        if let Some(register) = &self.since {
            let earlier = earlier_task_ids(context, register).await?;
            let (lost, new) = (&earlier - &ids, &ids - &earlier);
            message = format!("{message}; {} lost, {} new", lost.len(), new.len());
            details.splice(
                ..0,
                lost.iter()
                    .take(LOST_SHOWN_MAX)
                    .map(|id| format!("lost: {id}")),
            );
            evidence = json!({ "lost": lost, "new": new });
            changes = Some((lost, new));
        }
        let framework_id = phrase("", chosen.map(|framework| &framework.id), "");
        let mut now = Outputs {
            tasks: ids.len(),
            ids: first_ids(&ids),
            evidence: None,
            by_job,
            framework_id,
            registered: is_registered,
        };
        // A check that only asks whether a scheduler is registered keeps no evidence.
        if self.registered.is_none() || self.since.is_some() {
            add_member(&mut evidence, "ids", json!(ids));
            let bytes = serde_json::to_vec(&evidence).unwrap_or_default();
            now.evidence = Some(
                context
                    .save_as_output("running.json", bytes, &mut details)
                    .await,
            );
        }
        let outputs = match changes {
            Some((lost, new)) => ComparedOutputs {
                lost_count: lost.len(),
                new_count: new.len(),
                lost: first_ids(&lost),
                new: first_ids(&new),
                now,
            }
            .into(),
            None => now.into(),
        };
        let passes = self
            .registered
            .is_none_or(|expected| expected == is_registered);
        Ok(passes_if(passes, message)
            .with_details(details)
            .with_outputs(outputs))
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
            let (name, id) = (clean::line(&first.name), clean::line(&first.id));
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

/// Calls [`fetch_first_state`] with the inventory's access and the remaining time of a check.
pub(super) async fn fetch_within_deadline(
    context: &Context<'_>,
    base: &str,
) -> Result<MasterState, String> {
    let api = &context.env.inventory.api;
    fetch_first_state(base, api, context.time_left().mul_f32(0.9)).await
}

/// Returns the ids of the running tasks and their number per job. Aurora names a task after its job.
fn running_tasks(framework: &MesosFramework) -> (BTreeSet<String>, BTreeMap<String, u64>) {
    let (mut ids, mut by_job) = (BTreeSet::new(), BTreeMap::new());
    for task in framework.tasks.alive() {
        if ids.insert(clean::line(task.id)) {
            *by_job.entry(clean::line(task.name)).or_default() += 1;
        }
    }
    (ids, by_job)
}

fn first_ids(ids: &BTreeSet<String>) -> Vec<String> {
    ids.iter().take(IDS_MAX).cloned().collect()
}

/// Returns the ids of an earlier check: from its evidence file, or from its outputs if they are complete.
async fn earlier_task_ids(
    context: &Context<'_>,
    register: &str,
) -> Result<BTreeSet<String>, String> {
    let Some((_, outputs)) = context
        .results(register)
        .find(|(_, outputs)| outputs.get("ids").is_some())
    else {
        return Err(format!("{register} has no result to compare with"));
    };
    let mut ids = outputs["ids"].clone();
    let shown = ids.as_array().map_or(0, Vec::len) as u64;
    if outputs["tasks"]
        .as_u64()
        .is_some_and(|count| count != shown)
    {
        let bytes = context
            .read_evidence(&outputs["evidence"])
            .await
            .map_err(error_text);
        let evidence =
            bytes.and_then(|bytes| serde_json::from_slice::<Value>(&bytes).map_err(error_text));
        let evidence = evidence.map_err(|error| format!("the tasks of {register}: {error}"))?;
        ids = evidence.get("ids").cloned().unwrap_or_default();
    }
    let ids = ids.as_array().into_iter().flatten();
    Ok(ids
        .filter_map(|id| id.as_str().map(str::to_owned))
        .collect())
}
