//! Predicts what the actions of a step would do, for a dry run and for the wizard's preview. Changes nothing.
//!
//! Values that depend on later steps are shown as in the runbook.

use std::sync::Arc;

use actions::PrecedingActions;
use runbook::{
    CountsFor,
    kind::Kind,
    model::{HostName, LOCAL, Step, Target},
    plan::describe,
    template::render_known_kind,
};
use session::{ActionPrediction, Finding, Need, RenderContext, State, needed_programs};

/// Indents details below their line.
const INDENT: &str = "    ";

/// The actions that were predicted so far.
#[derive(Default)]
pub struct EarlierActions {
    pub all: PrecedingActions,
    /// The actions that are certain to run.
    pub certain: PrecedingActions,
}

/// Which actions of a step are predicted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Actions {
    All,
    /// Not those whose condition depends on a later result. It usually exists because the action is not always possible.
    Decided,
}

/// The prediction for a step.
pub struct StepPrediction {
    pub lines: Vec<String>,
    /// The lines that say why an action may not work.
    pub findings: Vec<String>,
    /// Whether all actions would work.
    pub possible: Finding,
}

impl StepPrediction {
    /// Says what a condition means for the run. Returns whether it is certainly true; `None` if it is false.
    fn note(&mut self, host: &str, need: Need) -> Option<bool> {
        let (line, is_certain) = match need {
            Need::Yes => return Some(true),
            Need::No(why) => (format!("not needed: {why}"), None),
            Need::Expected(why) | Need::Perhaps(why) => (format!("may run: {why}"), Some(false)),
            Need::Undecidable(why) => {
                let line =
                    format!("{host}cannot tell whether it is needed, so the run stops here: {why}");
                self.add_finding(Finding::Unknown, line);
                return Some(false);
            }
        };
        self.lines.push(format!("{host}{line}"));
        is_certain
    }

    fn fail(&mut self, host: &HostName, why: &str, is_certain: bool) {
        let (verb, finding) = if is_certain {
            ("could not", Finding::Fails)
        } else {
            ("might fail", Finding::Unknown)
        };
        self.add_finding(finding, format!("{host}: {verb}: {why}"));
    }

    /// Completes the last line. A finding does without the action's parameters.
    fn add_action(&mut self, kind: &Kind) {
        if let Some(line) = self.lines.last_mut() {
            *line = format!("{line} ({})", describe(kind));
        }
    }

    fn add_finding(&mut self, finding: Finding, line: String) {
        self.findings.push(line.clone());
        self.lines.push(line);
        self.possible = worse(self.possible, finding);
    }
}

/// Combines two findings. An action that would fail counts more than an unknown one.
pub fn worse(so_far: Finding, next: Finding) -> Finding {
    if next == Finding::Fails || so_far == Finding::Holds {
        next
    } else {
        so_far
    }
}

/// Calls `predict` for every action on every host, and adds the actions to `earlier`.
pub async fn for_step(
    state: &State,
    step: &Step,
    need: Need,
    actions: Actions,
    earlier: &mut EarlierActions,
    predict: impl AsyncFn(&HostName, &Kind, &PrecedingActions) -> ActionPrediction,
) -> StepPrediction {
    let mut predicted = StepPrediction {
        lines: Vec::new(),
        findings: Vec::new(),
        possible: Finding::Holds,
    };
    let Some(runs) = predicted.note("", need) else {
        return predicted;
    };
    let hosts = step_hosts(state, step).unwrap_or_else(|host| {
        predicted.lines.extend(
            step.actions
                .iter()
                .map(|action| describe_deferred(state, &host, &action.kind)),
        );
        Vec::new()
    });
    for host in hosts {
        let context = RenderContext::new(state, &host);
        for action in &step.actions {
            let Some(applies) = predicted.note(
                &format!("{host}: "),
                context.action_need(action.when.as_ref()),
            ) else {
                continue;
            };
            if !applies && actions == Actions::Decided {
                continue;
            }
            let is_certain = runs && applies;
            if let Some(why) = state.runbook().why_value_is_missing(&action.kind) {
                predicted.fail(&host, &why, is_certain);
                continue;
            }
            let mut kind = match context.render_kind(&action.kind) {
                // Even a check would reach one of the team's services.
                Ok(kind) if !step.is_for_cluster() => {
                    predicted
                        .lines
                        .push(format!("{host}: would do this: {}", describe(&kind)));
                    continue;
                }
                Ok(kind) => kind,
                Err(error) if error.is_not_yet_known() => {
                    predicted
                        .lines
                        .push(describe_deferred(state, &host, &action.kind));
                    continue;
                }
                Err(error) => {
                    predicted.fail(
                        &host,
                        &format!("{error} ({})", describe_known(state, &host, &action.kind)),
                        is_certain,
                    );
                    continue;
                }
            };
            // Files that are renamed twice need two names.
            kind.assign_attempt_names(&format!(
                "{}-a{}",
                state.session.opened.session,
                earlier.all.len()
            ));
            let mut prediction = predict(&host, &kind, &earlier.all).await;
            if action.may_fail {
                prediction.possible = Finding::Holds;
            }
            let mut is_sure = is_certain;
            // The actions that may run can also be left out.
            if !kind.is_read_only() && earlier.certain.len() < earlier.all.len() {
                let without = predict(&host, &kind, &earlier.certain).await;
                is_sure &= without.possible == prediction.possible;
                if prediction.possible == Finding::Holds
                    && (is_certain || without.possible == Finding::Holds)
                {
                    prediction = without;
                }
            }
            add_prediction(
                &mut predicted,
                &host,
                &kind,
                &prediction,
                &earlier.all,
                is_sure,
            );
            Arc::make_mut(&mut earlier.certain)
                .extend(is_certain.then(|| (host.clone(), kind.clone())));
            Arc::make_mut(&mut earlier.all).push((host.clone(), kind));
        }
        for gate in &step.gates {
            if let Some(why) = state.runbook().why_value_is_missing(&gate.kind) {
                predicted.fail(&host, &why, runs && gate.when.is_none());
            }
        }
        let programs = needed_programs(state, &host, &[step]);
        if !programs.is_empty() {
            let needed = Kind::programs_exist(programs);
            let prediction = predict(&host, &needed, &earlier.all).await;
            if prediction.possible == Finding::Fails {
                let missing = prediction.details.join("; ");
                let why = format!("a program is missing: {missing}");
                if step.counts_for() == CountsFor::Warning {
                    predicted
                        .lines
                        .push(format!("{host}: would only warn: {why}"));
                } else {
                    predicted.fail(&host, &why, runs);
                }
            }
        }
    }
    if predicted.lines.is_empty() {
        predicted.lines.push("only checks".to_owned());
    }
    predicted
}

/// Adds the prediction for one action. The result of a check does not count if an earlier action would change
/// something.
fn add_prediction(
    predicted: &mut StepPrediction,
    host: &HostName,
    kind: &Kind,
    prediction: &ActionPrediction,
    earlier: &PrecedingActions,
    is_certain: bool,
) {
    let is_early = kind.is_read_only() && earlier.iter().any(|(_, kind)| !kind.is_read_only());
    let (would, so_far, found) = (
        &prediction.summary,
        predicted.possible,
        predicted.findings.len(),
    );
    match prediction.possible {
        Finding::Fails if !is_early => {
            predicted.fail(host, would, is_certain);
            predicted.add_action(kind);
        }
        Finding::Unknown if !is_early => {
            predicted.add_finding(Finding::Unknown, format!("{host}: cannot tell: {would}"));
            predicted.add_action(kind);
        }
        _ => predicted.lines.push(format!("{host}: {would}")),
    }
    // A system answers differently after the earlier steps.
    if kind.system().is_some() {
        predicted.possible = so_far;
        predicted.findings.truncate(found);
    }
    // The sentence may contain the command already.
    let details = prediction
        .details
        .iter()
        .filter(|line| !would.contains(line.as_str()));
    predicted
        .lines
        .extend(details.map(|line| format!("{INDENT}{line}")));
}

/// Describes an action that needs the result of an earlier step.
fn describe_deferred(state: &State, host: &HostName, kind: &Kind) -> String {
    let verb = if kind.is_read_only() {
        "check"
    } else {
        "do this"
    };
    format!(
        "{host}: would {verb}: {}; values in <> are known only then",
        describe_known(state, host, kind)
    )
}

/// Describes an action, with the values that are known.
fn describe_known(state: &State, host: &HostName, kind: &Kind) -> String {
    let mut shown = kind.clone();
    render_known_kind(&mut shown, &RenderContext::new(state, host));
    describe(&shown)
}

/// Returns the hosts of a step, or the text that will name its host if that is not known yet.
fn step_hosts(state: &State, step: &Step) -> Result<Vec<HostName>, HostName> {
    let local = HostName::from(LOCAL);
    match &step.on {
        Target::Local => Ok(vec![local]),
        Target::Group(group) => Ok(state.hosts_for(step, group)),
        Target::Host(text) => {
            let context = RenderContext::local(state);
            context
                .render(text)
                .map(|name| vec![HostName(name)])
                .map_err(|_| HostName(context.display(text)))
        }
    }
}
