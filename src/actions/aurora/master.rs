//! `master`: reads the frameworks and tasks of the Mesos master from `/state`.
//!
//! A framework that is listed but not active has no running scheduler, while its tasks continue. Aurora's
//! framework is found by its name or its tasks. If a framework may be Aurora's, or if the master may hide one,
//! it does not count as absent.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tokio::time::Instant;

use crate::{
    action::Probe,
    client::mesos::{MasterOptions, fetch_state},
    context::{Context, finding},
};
use aurora::mesos::state::{Framework, MasterState, Standing};
use hosts::{Precondition, clean};
use runbook::{
    checker::Checker,
    kind::{Change, Format, Spec, Told},
    model::Register,
    problem::DocPath,
    text::{Slot, Text},
};
use session::Report;

/// Asks the Mesos master for Aurora's running tasks. Outputs `tasks`, `ids` (some of them), `by_job`, `framework_id`
/// and `registered`. `evidence` is a file with all ids, unless only `registered` is checked.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Master {
    /// Base URL of the master.
    pub url: Text,
    /// True if a scheduler must be registered, false if none may be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registered: Option<bool>,
    /// The framework id. Without it, Aurora's framework is found by its name or its tasks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub framework_id: Option<Text>,
    /// The register of an earlier `master` to compare with. It adds the outputs `lost` (tasks that no longer run) and
    /// `new`, with some ids each, and `lost_count` and `new_count`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
}

impl Spec for Master {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.url));
        self.framework_id
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        match self.since {
            None => Some(&[
                "tasks",
                "ids",
                "by_job",
                "framework_id",
                "registered",
                "evidence",
            ]),
            Some(_) => None,
        }
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.url, Format::MasterUrls);
    }

    fn describe(&self) -> String {
        let registered = match self.registered {
            Some(true) => ", a scheduler must be registered",
            Some(false) => ", no scheduler may be registered",
            None => "",
        };
        let since = self
            .since
            .as_ref()
            .map(|since| format!(", compared with `{since}`"));
        format!(
            "GET {}/state{registered}{}",
            self.url,
            since.unwrap_or_default()
        )
    }

    fn registers(&self) -> Vec<&str> {
        self.since.iter().map(String::as_str).collect()
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.url(&self.url, &path.key("url"));
    }

    fn told(&self) -> Option<Told> {
        Some(Told::Running)
    }
}

/// Maximum number of lost tasks in a message.
const SHOWN: usize = 20;
/// Maximum number of ids in outputs; the evidence file has all of them.
const SAMPLE: usize = 200;

#[async_trait]
impl Probe for Master {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let state = state(context, self.url.as_str()).await?;
        let found = meant(self, &state)?;
        let registered: Vec<&Framework> = found
            .iter()
            .copied()
            .filter(|framework| is_active(framework))
            .collect();
        let chosen = match (found.as_slice(), registered.as_slice()) {
            ([], _) => None,
            ([only], _) | (_, [only]) => Some(*only),
            _ => {
                return Err(format!(
                    "it is unclear which of {} frameworks is Aurora's; give its id",
                    found.len()
                ));
            }
        };
        let is_registered = !registered.is_empty();
        let (ids, by_job) = chosen.map(running).unwrap_or_default();
        let mut words = match chosen {
            Some(_) => {
                let word = if is_registered {
                    "a scheduler is"
                } else {
                    "no scheduler is"
                };
                format!("{} tasks run; {word} registered", ids.len())
            }
            None if self.registered == Some(false) => {
                "no Aurora scheduler is registered with the master".to_owned()
            }
            None => "the master knows no Aurora framework".to_owned(),
        };
        let (mut outputs, mut all) = (Map::new(), Map::new());
        let framework = chosen.map(|framework| format!("framework {}", clean::line(&framework.id)));
        let jobs = by_job.iter().map(|(job, count)| format!("{count} {job}"));
        let mut details: Vec<String> = framework.into_iter().chain(jobs).collect();
        if let Some(register) = &self.since {
            let compared = compare(context, register, &ids).await?;
            words = format!(
                "{words}; {} lost, {} new",
                compared.lost.len(),
                compared.new.len()
            );
            details.splice(
                ..0,
                compared
                    .lost
                    .iter()
                    .take(SHOWN)
                    .map(|id| format!("lost: {id}")),
            );
            outputs.insert("lost_count".to_owned(), json!(compared.lost.len()));
            outputs.insert("new_count".to_owned(), json!(compared.new.len()));
            outputs.insert("lost".to_owned(), json!(sample(&compared.lost)));
            outputs.insert("new".to_owned(), json!(sample(&compared.new)));
            all.insert("lost".to_owned(), json!(compared.lost));
            all.insert("new".to_owned(), json!(compared.new));
        }
        outputs.insert("tasks".to_owned(), json!(ids.len()));
        outputs.insert("ids".to_owned(), json!(sample(&ids)));
        all.insert("ids".to_owned(), json!(ids));
        // A check that only asks whether a scheduler is registered keeps no evidence.
        if self.registered.is_none() || self.since.is_some() {
            let bytes = serde_json::to_vec(&all).unwrap_or_default();
            outputs.insert(
                "evidence".to_owned(),
                context
                    .keep_as_output("running.json", bytes, &mut details)
                    .await,
            );
        }
        outputs.insert("by_job".to_owned(), json!(by_job));
        let id = chosen
            .map(|framework| framework.id.as_str())
            .unwrap_or_default();
        outputs.insert("framework_id".to_owned(), json!(id));
        outputs.insert(
            "registered".to_owned(),
            json!(if is_registered { "yes" } else { "no" }),
        );
        let so = self.registered.is_none_or(|wanted| wanted == is_registered);
        Ok(Report::new(finding(so), words)
            .with_details(details)
            .with_outputs(Value::Object(outputs)))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

fn is_active(framework: &Framework) -> bool {
    framework.standing == Standing::Active
}

/// Returns the frameworks with the given id, or else those of Aurora. It is an error if Aurora's framework may
/// be among the unknown or hidden ones.
fn meant<'s>(asked: &Master, state: &'s MasterState) -> Result<Vec<&'s Framework>, String> {
    let there = state
        .frameworks
        .iter()
        .filter(|framework| framework.standing != Standing::Removed);
    if let Some(id) = &asked.framework_id {
        return Ok(there
            .filter(|framework| framework.id == id.as_str())
            .collect());
    }
    let known: Vec<&Framework> = state.aurora().collect();
    let perhaps: Vec<&Framework> = there
        .filter(|framework| is_active(framework))
        .filter(|framework| framework.is_aurora().is_none())
        .collect();
    match perhaps.as_slice() {
        [first, ..]
            if asked.registered == Some(false)
                && !known.iter().any(|framework| is_active(framework)) =>
        {
            let (name, id) = (clean::line(&first.name), clean::line(&first.id));
            Err(format!(
                "framework {id} is registered as {name:?}, which may be Aurora (-framework_name)"
            ))
        }
        [_, ..] if known.is_empty() => Ok(perhaps),
        // Hidden tasks do not matter for the question whether a framework is registered.
        _ if asked.registered == Some(false) && (!known.is_empty() || state.shows_all_active()) => {
            Ok(known)
        }
        _ => state.hides().map_or(Ok(known), Err),
    }
}

/// Returns the state of the first master that answers, or of the leader that it names; the error says why there
/// is none. `bases` are base URLs, separated by commas, because the first master may be down.
pub async fn master_state(bases: &str, within: Duration) -> Result<MasterState, String> {
    let until = Instant::now() + within;
    let mut silent = Vec::new();
    for base in bases.split(',').map(str::trim) {
        let left = until
            .saturating_duration_since(Instant::now())
            .max(Duration::from_millis(1));
        let options = MasterOptions::default();
        // A master that accepts connections but never answers must leave time for the others.
        let options = MasterOptions {
            read_timeout: options.read_timeout.min(left),
            total_timeout: left,
            ..options
        };
        match fetch_state(base, &options).await {
            Ok(fetched) => return Ok(fetched.state),
            Err(error) => silent.push(error.to_string()),
        }
    }
    Err(silent.join("; "))
}

/// Does the same within the remaining time of a check.
pub(super) async fn state(context: &Context<'_>, base: &str) -> Result<MasterState, String> {
    master_state(base, context.time_left().mul_f32(0.9)).await
}

/// Returns the ids of the running tasks and their number per job. Aurora names a task after its job.
fn running(framework: &Framework) -> (BTreeSet<String>, BTreeMap<String, u64>) {
    let (mut ids, mut by_job) = (BTreeSet::new(), BTreeMap::new());
    for task in framework.tasks.alive() {
        if ids.insert(clean::line(task.id)) {
            *by_job.entry(clean::line(task.name)).or_default() += 1;
        }
    }
    (ids, by_job)
}

struct Compared {
    lost: Vec<String>,
    new: Vec<String>,
}

fn sample<'i>(ids: impl IntoIterator<Item = &'i String>) -> Vec<&'i String> {
    ids.into_iter().take(SAMPLE).collect()
}

/// Returns the ids of an earlier check: from its evidence file, or from its outputs if they are complete.
async fn ids_of(context: &Context<'_>, register: &str) -> Result<BTreeSet<String>, String> {
    let known = context.known.get(&Register::from(register));
    let outputs =
        known.and_then(|known| known.values().find(|outputs| outputs.get("ids").is_some()));
    let outputs = outputs.ok_or_else(|| format!("{register} has no result to compare with"))?;
    let shown = outputs
        .get("ids")
        .and_then(Value::as_array)
        .cloned()
        .unwrap_or_default();
    let count = outputs
        .get("tasks")
        .and_then(Value::as_u64)
        .unwrap_or(shown.len() as u64);
    let ids = if count == shown.len() as u64 {
        shown
    } else {
        let evidence = outputs.get("evidence").unwrap_or(&Value::Null);
        let bytes = context
            .kept(evidence)
            .await
            .map_err(|error| format!("the tasks of {register}: {error}"))?;
        let all: Value = serde_json::from_slice(&bytes)
            .map_err(|error| format!("the tasks of {register}: {error}"))?;
        all.get("ids")
            .and_then(Value::as_array)
            .cloned()
            .unwrap_or_default()
    };
    Ok(ids
        .iter()
        .filter_map(|id| id.as_str().map(str::to_owned))
        .collect())
}

async fn compare(
    context: &Context<'_>,
    register: &str,
    now: &BTreeSet<String>,
) -> Result<Compared, String> {
    let then = ids_of(context, register).await?;
    Ok(Compared {
        lost: then.difference(now).cloned().collect(),
        new: now.difference(&then).cloned().collect(),
    })
}
