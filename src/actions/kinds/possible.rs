//! `possible`: predicts all later steps on this host at once, and reports every problem.
//!
//! Each action is predicted as in a dry run. If one does not answer in time, it is unknown and does not hide
//! the others. The checks of those steps also run, so that a wrong inventory is found before anything depends
//! on it.

use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use tokio::time::timeout;

use crate::{
    action::Probe,
    ahead::Before,
    context::{Context, Programs},
    kinds::{Flags, Port, Typed, action_of, service::signs, typed},
    needs::{self, Need},
    run::prediction_of,
};
use hosts::Precondition;
use runbook::{
    kind::{Foreknown, LaterAction, LaterCheck, MISSING_PROGRAMS, NeededProgram, Possible},
    model::HostName,
};
use session::{Finding, Prediction, Report};

/// Longest time to check the programs of one host.
const PROGRAMS_MAX: Duration = Duration::from_secs(5);

#[async_trait]
impl Probe for Possible {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let looks = self
            .actions
            .iter()
            .enumerate()
            .filter(|(_, action)| !action.unasked)
            .map(|(at, action)| async move {
                match &action.known {
                    Foreknown::Whole(kind) => {
                        let before = self
                            .actions
                            .iter()
                            .take(at)
                            .filter_map(|action| match &action.known {
                                Foreknown::Whole(kind) => {
                                    Some((context.name.clone(), (**kind).clone()))
                                }
                                Foreknown::NotYet(_) | Foreknown::Never(_) => None,
                            })
                            .collect();
                        let before = Before::new(&context.world.hosts, before);
                        let host = before
                            .host(context.name)
                            .unwrap_or_else(|| context.host.clone());
                        let (programs, before) = (Programs::default(), Some(&before));
                        let context = Context {
                            host,
                            tag: None,
                            programs,
                            before,
                            ..*context
                        };
                        Some(prediction_of(&context, kind).await)
                    }
                    Foreknown::NotYet(_) => None,
                    Foreknown::Never(why) => Some(Prediction::new(Finding::Fails, why.clone())),
                }
            });
        let compared = async {
            tokio::join!(
                signs::contradictions(context, &self.checks),
                join_all(self.checks.iter().map(|one| now(context, one)))
            )
        };
        let (predictions, missing, (contradictions, unmet)) = tokio::join!(
            join_all(looks),
            missing_programs(context, &self.programs),
            compared
        );
        if self.steps.is_empty() {
            let missing = missing.join("; ");
            return Ok(if missing.is_empty() {
                Report::holds("the programs for the later steps are installed")
            } else {
                Report::fails(format!(
                    "{MISSING_PROGRAMS}: {missing}. To continue without them, run this step again"
                ))
            });
        }
        let wrong: Vec<(String, Finding, String)> = contradictions
            .into_iter()
            .chain(unmet.into_iter().flatten())
            .collect();
        let asked = self.actions.iter().filter(|action| !action.unasked);
        let all: Vec<_> = asked.zip(&predictions).collect();
        let (mut refused, unseen) = (
            reasons(&wrong, &all, Finding::Fails),
            reasons(&wrong, &all, Finding::Unknown),
        );
        refused.extend(missing);
        let details = all
            .iter()
            .flat_map(|(action, prediction)| lines(action, prediction.as_ref()))
            .collect();
        let finding = match (refused.is_empty(), unseen.is_empty()) {
            (false, _) => Finding::Fails,
            (true, false) => Finding::Unknown,
            (true, true) => Finding::Holds,
        };
        let mut said = Vec::new();
        if !refused.is_empty() {
            said.push(format!("not possible: {}", refused.join("; ")));
        }
        if !unseen.is_empty() {
            said.push(format!("unknown: {}", unseen.join("; ")));
        }
        if finding == Finding::Holds {
            said.push("the later steps are possible".to_owned());
        }
        let later = predictions
            .iter()
            .filter(|prediction| prediction.is_none())
            .count();
        if later > 0 {
            said.push(format!(
                "{later} of {} actions cannot be checked yet",
                all.len()
            ));
        }
        Ok(Report::new(finding, said.join("; ")).with_details(details))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Returns the missing programs, each with the first step that needs it. A host that does not answer in time
/// reports nothing.
async fn missing_programs(context: &Context<'_>, needed: &[NeededProgram]) -> Vec<String> {
    let mut hosts: Vec<&HostName> = needed.iter().map(|needed| &needed.host).collect();
    hosts.sort();
    hosts.dedup();
    let looks = hosts.into_iter().map(|name| async move {
        let own: Vec<&NeededProgram> = needed
            .iter()
            .filter(|needed| &needed.host == name)
            .collect();
        let host = context.host_named(name)?;
        let there = Context {
            name,
            host,
            tag: None,
            programs: Programs::default(),
            ..*context
        };
        let needs: Vec<Need<'_>> = own
            .iter()
            .map(|needed| Need::Program(&needed.program))
            .collect();
        let missing = timeout(
            context.at_most(PROGRAMS_MAX),
            needs::missing(&there, &needs),
        )
        .await
        .ok()?
        .ok()?;
        let own = own
            .into_iter()
            .filter(|needed| missing.contains(&needs::no_program(&needed.program)));
        let says = own.map(|needed| {
            format!(
                "\u{201c}{}\u{201d} needs {}, which is not installed on {}",
                needed.step, needed.program, needed.host
            )
        });
        Some(says.collect::<Vec<_>>())
    });
    join_all(looks)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .collect()
}

/// Runs a check whose result does not depend on earlier steps: if it fails or is unknown now, it would be the
/// same later.
async fn now(context: &Context<'_>, check: &LaterCheck) -> Option<(String, Finding, String)> {
    let has_to_hold = if let Typed::Flags(flags @ Flags::File { .. }) = typed(&check.kind) {
        let wanted = flags.wanted();
        // An earlier step may still write these flags.
        if !(wanted.set.is_empty() && wanted.where_known.is_empty() && wanted.unset.is_empty()) {
            return None;
        }
        true
    } else if matches!(typed(&check.kind), Typed::Port(Port::NoMasterAt(_))) {
        true
    } else if matches!(
        typed(&check.kind),
        Typed::Master(_) | Typed::Serverset(_) | Typed::LogGroup(_)
    ) {
        false
    } else {
        return None;
    };
    let report = action_of(&check.kind)
        .look(context)
        .await
        .unwrap_or_else(Report::unknown);
    let counts =
        report.finding == Finding::Unknown || has_to_hold && report.finding == Finding::Fails;
    counts.then(|| (check.step.clone(), report.finding, report.seen))
}

/// Returns the reasons of all predictions with this result, each after the title of its step.
fn reasons(
    wrong: &[(String, Finding, String)],
    all: &[(&LaterAction, &Option<Prediction>)],
    finding: Finding,
) -> Vec<String> {
    let known = wrong.iter().filter(|(_, found, _)| *found == finding);
    let known = known.map(|(step, _, why)| format!("\u{201c}{step}\u{201d}: {why}"));
    let these = all.iter().filter_map(|(action, prediction)| {
        let prediction = prediction
            .as_ref()
            .filter(|prediction| prediction.possible == finding)?;
        Some(format!("{}: {}", titled(action), prediction.would))
    });
    let mut reasons: Vec<String> = known.chain(these).collect();
    // Two actions of a step can have the same reason.
    reasons.dedup();
    reasons
}

fn titled(action: &LaterAction) -> String {
    let perhaps = if action.perhaps {
        ", if it is needed"
    } else {
        ""
    };
    format!("\u{201c}{}\u{201d}{perhaps}", action.step)
}

fn lines(action: &LaterAction, prediction: Option<&Prediction>) -> Vec<String> {
    let title = titled(action);
    match (&action.known, prediction) {
        (Foreknown::NotYet(why), _) => vec![format!("{title}: not checked, {why}")],
        (Foreknown::Whole(_) | Foreknown::Never(_), Some(prediction)) => {
            let word = match prediction.possible {
                Finding::Holds => "",
                Finding::Fails => "not possible: ",
                Finding::Unknown => "unknown: ",
            };
            let more = prediction
                .details
                .iter()
                .filter(|line| !prediction.would.contains(line.as_str()));
            std::iter::once(format!("{title}: {word}{}", prediction.would))
                .chain(more.map(|line| format!("    {line}")))
                .collect()
        }
        (Foreknown::Whole(_) | Foreknown::Never(_), None) => Vec::new(),
    }
}
