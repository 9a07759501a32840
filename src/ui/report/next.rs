//! Recommends the next commands to type if the cluster is down after a session.

use std::path::Path;

use super::{radius, standing::point_of_no_return};
use runbook::{
    model::{HostName, Step, Target},
    template::quote,
};
use session::{Answer, Closing, Context, Ending, Life, State, StepStatus};

/// The runbook that `firstlight start` takes if none is named.
const USUAL_RUNBOOK: &str = "aurora-restore-from-backup";

/// The recommendation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Next {
    /// In words.
    pub say: String,
    /// The commands, each as it is typed.
    pub commands: Vec<String>,
}

impl Next {
    /// All of it in one line.
    pub fn words(&self) -> String {
        format!("{}: {}", self.say, self.commands.join("; "))
    }
}

/// Returns the recommendation. Another session does not help if it would only recommend the same again.
pub fn next(state: &State) -> Next {
    let Some(model) = ended_as_recommended(state) else {
        return Next {
            say: "start another session".to_owned(),
            commands: vec![start_again(state)],
        };
    };
    match by_hand(state, model) {
        Some((host, commands)) => Next {
            say: format!("repair it by hand on {host}"),
            commands,
        },
        None => {
            let doctor = format!(
                "firstlight doctor {}",
                typed(&state.session.opened.inventory_name)
            );
            Next {
                say: "a restore does not help; find out what to fix".to_owned(),
                commands: vec![doctor],
            }
        }
    }
}

/// The step that ended the session early, if that was by the recommended answer.
fn ended_as_recommended(state: &State) -> Option<&Step> {
    let context = Context::here(state);
    let Life::Ended {
        why: Some(Ending::Early { .. }),
        ..
    } = &state.life
    else {
        return None;
    };
    state
        .runbook()
        .steps()
        .map(|(_, model)| model)
        .find(|model| {
            let done = state
                .step(&model.id)
                .is_some_and(|step| step.status == StepStatus::Closed(Closing::Done));
            let ends = model
                .ends
                .as_ref()
                .is_some_and(|end| context.applies(&end.when).unwrap_or(false));
            let recommended = model.inputs.iter().any(|input| {
                let choice = context
                    .advised(input)
                    .map(|choice| Answer::Text(choice.value.clone()));
                choice.is_some() && choice == context.answer(input)
            });
            done && ends && recommended
        })
}

/// The commands for a repair by hand, if the step has them for a host.
fn by_hand(state: &State, model: &Step) -> Option<(HostName, Vec<String>)> {
    let Target::Group(group) = &model.on else {
        return None;
    };
    let when = model.by_hand_when.as_ref()?;
    let host = state
        .hosts_of(group)
        .into_iter()
        .find(|host| Context::new(state, host).comes(Some(when)) == Some(true))?;
    let commands = Context::new(state, &host).typed(&model.by_hand);
    Some((host, commands.lines().map(str::to_owned).collect()))
}

/// The command that starts another session with the same runbook and cluster.
pub fn start_again(state: &State) -> String {
    let opened = &state.session.opened;
    // A shipped runbook has a name, another one only a path.
    let shipped = runbook::shipped::RUNBOOKS
        .iter()
        .find(|shipped| shipped.file == opened.runbook_name);
    let runbook = match shipped.map_or(opened.runbook_name.as_str(), |shipped| shipped.name) {
        USUAL_RUNBOOK => String::new(),
        other => format!("{} ", typed(other)),
    };
    format!(
        "firstlight start {runbook}--cluster {}",
        typed(&opened.inventory_name)
    )
}

/// Returns the place in which to type that command for a practice cluster.
pub fn start_again_where(state: &State) -> Option<String> {
    let opened = &state.session.opened;
    if !opened.inventory.practice {
        return None;
    }
    // Only Aurora's practice cluster has a speed.
    if opened.inventory.cluster_var("speed").is_none() {
        let again = "practice: this cluster stops with the session. To try again, repeat your `firstlight practice` or `drill` command";
        return Some(again.to_owned());
    }
    // The cluster of a scenario is in a directory with its name.
    let mut above = Path::new(&opened.inventory_name)
        .ancestors()
        .skip(1)
        .filter_map(|path| path.file_name()?.to_str());
    let scenario = above.next().filter(|_| above.next() == Some("practice"));
    let scenario = scenario
        .map(|name| format!(" --scenario {name}"))
        .unwrap_or_default();
    Some(format!(
        "practice: type it in another terminal while this cluster is up, or start over with firstlight practice{scenario}"
    ))
}

/// Jobs that were not in the restored backup: someone has to create them again.
pub fn to_create(state: &State) -> Vec<String> {
    let all = radius::gather(state);
    let predicted = radius::last(&all, "predicted");
    let committed = predicted.filter(|_| point_of_no_return(state).is_some());
    let gone = committed.and_then(|one| one.found.get("gone")?.as_array());
    gone.into_iter()
        .flatten()
        .filter_map(|job| job.as_str().map(str::to_owned))
        .collect()
}

/// A word as a shell takes it.
fn typed(word: &str) -> String {
    quote(word).unwrap_or_else(|| word.to_owned())
}
