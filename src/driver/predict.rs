//! Predicts what the actions of a step would do, for a dry run and for the wizard's preview. Changes nothing.
//!
//! Values that depend on later steps are shown as in the runbook.

use runbook::{
    kind::Kind,
    model::{Condition, HostName, LOCAL, Step, Target},
    plan::describe,
    template::render_known_kind,
};
use session::{ActionPrediction, Finding, RenderContext, State, needed_programs};

/// Indents details below their line.
const INDENT: &str = "    ";

/// The actions before this one, in order, each with its host.
pub type PrecedingActions = Vec<(HostName, Kind)>;

/// The prediction for a step.
pub struct StepPrediction {
    pub lines: Vec<String>,
    /// Whether all actions would work.
    pub possible: Finding,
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
    earlier: &mut PrecedingActions,
    predict: impl AsyncFn(&HostName, &Kind, &PrecedingActions) -> ActionPrediction,
) -> StepPrediction {
    let mut predicted = StepPrediction {
        lines: Vec::new(),
        possible: Finding::Holds,
    };
    let local = HostName::from(LOCAL);
    if let Some(why) = why_not_needed(state, &local, step.when.as_ref()) {
        predicted.lines.push(why);
        return predicted;
    }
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
            if let Some(why) = why_not_needed(state, &host, action.when.as_ref()) {
                predicted.lines.push(format!("{host}: {why}"));
                continue;
            }
            let mut kind = match context.render_kind(&action.kind) {
                Ok(kind) => kind,
                Err(error) if error.is_not_yet_known() => {
                    predicted
                        .lines
                        .push(describe_deferred(state, &host, &action.kind));
                    continue;
                }
                Err(error) => {
                    predicted.lines.push(format!(
                        "{host}: could not: {error} ({})",
                        describe_known(state, &host, &action.kind)
                    ));
                    predicted.possible = Finding::Fails;
                    continue;
                }
            };
            // Files that are renamed twice need two names.
            kind.assign_attempt_names(&format!(
                "{}-a{}",
                state.session.opened.session,
                earlier.len()
            ));
            let prediction = predict(&host, &kind, earlier).await;
            add_prediction(&mut predicted, &host, &kind, &prediction, earlier);
            earlier.push((host.clone(), kind));
        }
        let programs = needed_programs(state, &host, &[step]);
        if !programs.is_empty() {
            let needed = Kind::programs_exist(programs);
            let prediction = predict(&host, &needed, earlier).await;
            if prediction.possible == Finding::Fails {
                let missing = prediction.details.join("; ");
                predicted.lines.push(format!(
                    "{host}: could not: a program is missing: {missing}"
                ));
                predicted.possible = Finding::Fails;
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
) {
    let is_early = kind.is_read_only() && earlier.iter().any(|(_, kind)| !kind.is_read_only());
    // A scheduler answers differently after the earlier steps.
    let is_certain = !is_early && kind.system().is_none();
    let would = &prediction.summary;
    predicted.lines.push(match prediction.possible {
        Finding::Fails if !is_early => format!("{host}: could not: {would} ({})", describe(kind)),
        Finding::Unknown if !is_early => {
            format!("{host}: cannot tell: {would} ({})", describe(kind))
        }
        _ => format!("{host}: {would}"),
    });
    if is_certain {
        predicted.possible = worse(predicted.possible, prediction.possible);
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

/// Returns why a step or an action is not needed, if that is known yet.
fn why_not_needed(state: &State, host: &HostName, when: Option<&Condition>) -> Option<String> {
    let context = RenderContext::new(state, host);
    when.filter(|when| context.evaluate(when).is_ok_and(|applies| !applies))
        .map(|when| format!("not needed: {}", context.why_false(when)))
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
        Target::Group(group) => Ok(state.included_hosts(group)),
        Target::Host(text) => {
            let context = RenderContext::local(state);
            context
                .render(text)
                .map(|name| vec![HostName(name)])
                .map_err(|_| HostName(context.display(text)))
        }
    }
}
