//! `possible`: predicts all later steps on this host at once, and reports every problem.
//!
//! Each action is predicted as in a dry run. If one does not answer in time, it is unknown and does not hide
//! the others. The checks of those steps also run, so that a wrong inventory is found before anything depends
//! on it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures_util::future::join_all;
use tokio::time::timeout;

use super::action_of;
use crate::{
    context::worse_finding,
    kinds::{check_once, service::signs},
    needs,
    predicted_host::EarlierActions,
    prelude::*,
    preview::Answers,
    run::predict_until_deadline,
};
use runbook::inventory::Reach;
use runbook::kind::{LaterAction, LaterCheck, NeededProgram, PlannedAction, Possible, WayPast};

/// Longest time to check the programs of one host.
const PROGRAMS_MAX: Duration = Duration::from_secs(5);

/// Why a later step would not pass.
struct Obstacle {
    finding: Finding,
    /// The step's title in quotes, unless `why` has it.
    step: Option<String>,
    why: String,
    way_past: Option<WayPast>,
}

impl Probe for Possible {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let predicted = self
            .actions
            .iter()
            .enumerate()
            .filter(|(_, action)| !action.unasked);
        let answers = context
            .earlier_actions
            .map_or_else(|| context.env.answers(), |before| before.answers.clone());
        let futures = predicted.map(|(index, action)| {
            predict(context, action, self.actions.iter().take(index), &answers)
        });
        let (predictions, missing, contradictions, unmet) = tokio::join!(
            join_all(futures),
            missing_programs(context, &self.programs),
            signs::find_contradictions(context, &self.checks),
            join_all(self.checks.iter().map(|check| check_early(context, check)))
        );
        if self.steps.is_empty() && self.plan.is_none() {
            let missing: Vec<String> = missing.into_iter().map(describe_missing).collect();
            return Ok(if missing.is_empty() {
                // A host that does not answer must not block the others. Its own steps report it.
                Report::passes("no program for the later steps is known to be missing")
            } else {
                Report::fails(format!(
                    "programs that later steps need are missing: {}. To continue without them, run this step again", missing.join("; ")
                ))
                .with_cause(Cause::MissingPrograms).with_details(missing)
            });
        }
        let predicted = self.actions.iter().filter(|action| !action.unasked);
        let results: Vec<_> = predicted.zip(&predictions).collect();
        let contradictions = contradictions
            .into_iter()
            .map(|(step, finding, why)| Obstacle {
                finding,
                step: Some(format!("\u{201c}{step}\u{201d}")),
                why,
                way_past: None,
            });
        let of_actions = results.iter().filter_map(|(action, prediction)| {
            let prediction = prediction.as_ref()?;
            (prediction.possible != Finding::Holds).then(|| Obstacle {
                finding: prediction.possible,
                step: Some(step_label(action)),
                why: prediction.summary.clone(),
                way_past: action.way_past.clone(),
            })
        });
        // The prediction of an action has named its program already.
        let is_named = |needed: &NeededProgram| {
            let message = needs::missing_program_message(&needed.program);
            predictions
                .iter()
                .flatten()
                .any(|prediction| prediction.summary.contains(&message))
        };
        let missing = missing
            .into_iter()
            .filter(|needed| !is_named(needed))
            .map(describe_missing);
        let of_programs = missing.map(|why| Obstacle {
            finding: Finding::Fails,
            step: None,
            why,
            way_past: None,
        });
        let obstacles: Vec<Obstacle> = contradictions
            .chain(unmet.into_iter().flatten())
            .chain(of_actions)
            .chain(of_programs)
            .collect();
        let mut named = BTreeSet::new();
        let refused = reasons(&obstacles, Finding::Fails, &mut named);
        let unknown = reasons(&obstacles, Finding::Unknown, &mut named);
        let details = results
            .iter()
            .flat_map(|(action, prediction)| detail_lines(action, prediction.as_ref()))
            .collect();
        let (mut finding, mut parts) = (Finding::Holds, Vec::new());
        // Everyone who shows an unknown result says so.
        let doubt = if refused.is_empty() { "" } else { "unknown: " };
        for (result, label, reasons) in [
            (Finding::Fails, "not possible: ", refused),
            (Finding::Unknown, doubt, unknown),
        ] {
            if !reasons.is_empty() {
                finding = worse_finding(finding, result);
                parts.push(format!("{label}{}", reasons.join("; ")));
            }
        }
        if finding == Finding::Holds {
            parts.push("the later steps are possible".to_owned());
        } else if let Some(advice) = sudo_advice(context, &self.actions).await {
            // The other problems probably follow from it.
            return Ok(Report::new(finding, advice).with_details([parts, details].concat()));
        }
        let unchecked = predictions
            .iter()
            .filter(|prediction| prediction.is_none())
            .count();
        if unchecked > 0 && finding == Finding::Holds {
            parts.push(format!(
                "{unchecked} of {} actions cannot be checked yet",
                results.len()
            ));
        }
        let report = Report::new(finding, parts.join("; ")).with_details(details);
        let ways: Option<Vec<WayPast>> = obstacles
            .into_iter()
            .map(|obstacle| obstacle.way_past)
            .collect();
        Ok(match ways {
            Some(ways) if !ways.is_empty() => report.with_cause(Cause::LaterSteps { ways }),
            _ => report,
        })
    }
}

/// Says what to do if the login may not write the data, and the inventory names no `sudo`.
async fn sudo_advice(context: &Context<'_>, actions: &[LaterAction]) -> Option<String> {
    let (.., host) = context.env.inventory.host(context.host_name)?;
    let path = actions
        .iter()
        .find_map(|action| action.kind()?.owned_path())?;
    let is_met = async |need| Some(needs::find_missing(context, &[need]).await.ok()?.is_empty());
    if is_met(needs::Need::Write(hosts::parent_dir(&path.0))).await? {
        return None;
    }
    let user = context.host.identity().await.ok()?.user;
    let then = "write `sudo: root` next to each `to` in the inventory";
    Some(match &host.reach {
        Reach::Local if user != "root" => {
            format!("{user} may not change the data: start Firstlight with sudo")
        }
        Reach::Ssh(ssh) if ssh.sudo.is_none() && user != "root" => {
            match hosts::ssh::sudo_problem(&*context.host, "root").await {
                Some(why) => format!("{user} needs sudo: {then}. Also, {why}"),
                None => format!("{user} needs sudo: {then}"),
            }
        }
        _ => return None,
    })
}

/// Predicts an action after the earlier ones; `None` if its values are not known yet.
async fn predict<'a>(
    context: &Context<'_>,
    action: &LaterAction,
    earlier: impl Iterator<Item = &'a LaterAction>,
    answers: &Arc<Answers>,
) -> Option<ActionPrediction> {
    if let PlannedAction::Never(why) = &action.known {
        return Some(ActionPrediction::new(Finding::Fails, why));
    }
    let kind = action.kind()?;
    let earlier =
        earlier.filter_map(|action| Some((context.host_name.clone(), action.kind()?.clone())));
    let before = EarlierActions::new(&context.env.hosts, Arc::new(earlier.collect()), answers);
    let host = before
        .predicted_host(context.host_name)
        .unwrap_or_else(|_| context.host.clone());
    let mut predicted_context = context.for_host(context.host_name, host);
    predicted_context.earlier_actions = Some(&before);
    Some(predict_until_deadline(&predicted_context, kind).await)
}

/// Returns the missing programs, each with the first step that needs it. A host that does not answer in time
/// reports nothing.
async fn missing_programs<'a>(
    context: &Context<'_>,
    needed: &'a [NeededProgram],
) -> Vec<&'a NeededProgram> {
    let hosts: BTreeSet<&HostName> = needed.iter().map(|needed| &needed.host).collect();
    let futures = hosts.into_iter().map(|name| async move {
        let on_host: Vec<&NeededProgram> = needed
            .iter()
            .filter(|needed| &needed.host == name)
            .collect();
        let host_context = context.for_host(name, context.host_named(name).ok()?);
        let needs = needs::programs(on_host.iter().map(|needed| &needed.program));
        let missing = timeout(
            context.time_left_capped(PROGRAMS_MAX),
            needs::find_missing(&host_context, &needs),
        )
        .await
        .ok()?
        .ok()?;
        let on_host = on_host
            .into_iter()
            .filter(|needed| missing.contains(&needs::missing_program_message(&needed.program)));
        Some(on_host.collect::<Vec<_>>())
    });
    join_all(futures)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .collect()
}

fn describe_missing(needed: &NeededProgram) -> String {
    format!(
        "\u{201c}{}\u{201d} needs {}, which is not installed on {}",
        needed.step, needed.program, needed.host
    )
}

/// Runs a check whose result does not depend on earlier steps: if it fails or is unknown now, it would be the
/// same later.
async fn check_early(context: &Context<'_>, check: &LaterCheck) -> Option<Obstacle> {
    let must_pass = action_of(&check.kind).early_check()? == EarlyCheck::MustPass;
    let local = HostName::from(runbook::model::LOCAL);
    let report = if check.is_local {
        check_once(
            &context.for_host(&local, context.host_named(&local).ok()?),
            &check.kind,
        )
        .await
    } else {
        check_once(context, &check.kind).await
    };
    let counts =
        report.finding == Finding::Unknown || must_pass && report.finding == Finding::Fails;
    counts.then(|| Obstacle {
        finding: report.finding,
        step: Some(format!("\u{201c}{}\u{201d}", check.step)),
        why: report.seen,
        way_past: check.way_past.clone(),
    })
}

/// Each cause is named once, with the first step that it stops.
fn reasons<'a>(
    obstacles: &'a [Obstacle],
    finding: Finding,
    named: &mut BTreeSet<&'a str>,
) -> Vec<String> {
    obstacles
        .iter()
        .filter(|obstacle| obstacle.finding == finding && named.insert(&obstacle.why))
        .map(|Obstacle { step, why, .. }| phrase("", step.as_ref(), ": ") + why)
        .collect()
}

fn step_label(action: &LaterAction) -> String {
    let perhaps = text_if(action.perhaps, ", if it is needed");
    format!("\u{201c}{}\u{201d}{perhaps}", action.step)
}

fn detail_lines(action: &LaterAction, prediction: Option<&ActionPrediction>) -> Vec<String> {
    let title = step_label(action);
    match (&action.known, prediction) {
        (PlannedAction::NotYet(why), _) => vec![format!("{title}: not checked, {why}")],
        (_, Some(prediction)) => {
            let label = match prediction.possible {
                Finding::Holds => "",
                Finding::Fails => "not possible: ",
                Finding::Unknown => "unknown: ",
            };
            let details = prediction
                .details
                .iter()
                .filter(|line| !prediction.summary.contains(line.as_str()));
            std::iter::once(format!("{title}: {label}{}", prediction.summary))
                .chain(details.map(|line| format!("    {line}")))
                .collect()
        }
        (_, None) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_that_stops_several_steps_is_named_once() {
        let obstacles = [
            (Finding::Unknown, "Stop", "no flags"),
            (Finding::Fails, "Isolate", "no flags"),
            (Finding::Fails, "Rename", "no flags"),
            (Finding::Unknown, "Start", "no answer"),
        ];
        let obstacles = obstacles.map(|(finding, step, why)| Obstacle {
            finding,
            step: Some(step.to_owned()),
            why: why.to_owned(),
            way_past: None,
        });
        let mut named = BTreeSet::new();
        let said = [Finding::Fails, Finding::Unknown]
            .map(|finding| reasons(&obstacles, finding, &mut named));
        assert_eq!(said, [["Isolate: no flags"], ["Start: no answer"]]);
    }
}
