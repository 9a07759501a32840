//! Recommends the next commands to type if the cluster is down after a session.

use crate::content::model::is_done;
use runbook::{
    model::{Step, Target},
    shipped::RUNBOOKS,
};
use session::{
    EndReason, RecordedAnswer, RenderContext, SessionLifecycle, State, shared_outputs::Advice,
};
use text::compose::only_if;
use text::shell::shell_quote;

/// The recommendation.
pub struct Recommendation {
    /// In words.
    pub advice: String,
    /// The commands, each as it is typed.
    pub commands: Vec<String>,
    /// Where to type them, for a practice cluster.
    pub place: Option<String>,
}

/// Returns the recommendation. Another session does not help if it would only recommend the same again.
pub fn recommend(state: &State) -> Recommendation {
    if was_refused(state) {
        return Recommendation {
            advice:
                "do what the result says first: until then, this procedure ends in the same way"
                    .to_owned(),
            commands: Vec::new(),
            place: None,
        };
    }
    if let Some(named) = named_by_a_step(state) {
        return named;
    }
    if state.end_reason().is_none() && state.reports_losses() {
        return fix_and_check(state, "fix this");
    }
    if state.ends_with_failed_start() {
        return fix_and_check(state, "fix the error of the start");
    }
    let restart = restart_command(state);
    let (advice, commands) =
        match ended_as_recommended(state).filter(|_| state.next_runbook().is_none()) {
            None => ("start another session".to_owned(), vec![restart.clone()]),
            Some(model) => manual_repair(state, model).unwrap_or_else(|| {
                let doctor = format!(
                    "firstlight doctor {}",
                    shell_quote(&state.session.opened.inventory_name)
                );
                (
                    "a restore does not help; find out what to fix".to_owned(),
                    vec![doctor],
                )
            }),
        };
    let has_place = state.inventory().practice && commands.contains(&restart);
    Recommendation {
        advice,
        commands,
        place: has_place.then(|| practice_place(state)),
    }
}

/// For a fault that a restore does not repair. A practice cluster ends with the wizard.
fn fix_and_check(state: &State, fix: &str) -> Recommendation {
    let opened = &state.session.opened;
    let (advice, commands) = if opened.inventory.practice {
        (fix.to_owned(), Vec::new())
    } else {
        let doctor = format!("firstlight doctor {}", shell_quote(&opened.inventory_name));
        (format!("{fix}, then check the cluster"), vec![doctor])
    };
    Recommendation {
        advice,
        commands,
        place: None,
    }
}

/// The way on that the last step with the output `next_advice` has found, if the session ended early without a change.
pub fn named_by_a_step(state: &State) -> Option<Recommendation> {
    let is_early = matches!(
        state.lifecycle,
        SessionLifecycle::Ended {
            why: Some(EndReason::Early { .. }),
            ..
        }
    );
    if !is_early || state.has_changed_anything() || was_refused(state) {
        return None;
    }
    let (advice, first, next_runbook) = state
        .all_results()
        .filter_map(|found: Advice| {
            Some((found.next_advice?, found.next_commands, found.next_runbook))
        })
        .last()?;
    let cluster = shell_quote(&state.session.opened.inventory_name);
    let command = match &next_runbook {
        Some(runbook) => format!(
            "firstlight start {} --cluster {cluster}",
            shell_quote(runbook)
        ),
        None => format!("firstlight doctor {cluster}"),
    };
    Some(Recommendation {
        advice: text::clean::line(advice).to_string(),
        commands: first
            .into_iter()
            .chain([command])
            .map(|line| text::clean::line(line).to_string())
            .collect(),
        place: state.inventory().practice.then(|| practice_place(state)),
    })
}

/// True if a step has ended the session because the procedure cannot work here.
fn was_refused(state: &State) -> bool {
    let context = RenderContext::local(state);
    let mut done = (state.runbook().all_steps()).filter(|model| is_done(state, &model.id));
    matches!(state.end_reason(), Some(EndReason::Early { .. }))
        && done.any(|model| {
            (model.ends.iter())
                .any(|end| end.refusal && context.evaluate(&end.when).unwrap_or(false))
        })
}

/// The step that ended the session early, if that was by the recommended answer.
fn ended_as_recommended(state: &State) -> Option<&Step> {
    let SessionLifecycle::Ended {
        why: Some(EndReason::Early { .. }),
        ..
    } = &state.lifecycle
    else {
        return None;
    };
    let context = RenderContext::local(state);
    state.runbook().all_steps().find(|model| {
        let ends = model
            .ends
            .as_ref()
            .is_some_and(|end| context.evaluate(&end.when).unwrap_or(false));
        let recommended = model.inputs.iter().any(|input| {
            context.recommended_choice(input).is_some_and(|choice| {
                context.answer(input) == Some(RecordedAnswer::Text(choice.value.clone()))
            })
        });
        is_done(state, &model.id) && ends && recommended
    })
}

/// The repair by hand with its commands, if the step has them for a host.
fn manual_repair(state: &State, model: &Step) -> Option<(String, Vec<String>)> {
    let (Target::Group(group), Some(when)) = (&model.on, &model.by_hand_when) else {
        return None;
    };
    let mut hosts = state.hosts_for(model, group).into_iter();
    let host = hosts
        .find(|host| RenderContext::new(state, host).applies_if_known(Some(when)) == Some(true))?;
    let context = RenderContext::new(state, &host);
    let commands = model.instructions.as_ref().map_or_else(
        || context.render_commands(&model.by_hand),
        |text| runbook::markdown::render(text, &context),
    );
    Some((
        format!("repair it by hand on {host}"),
        commands.lines().map(str::to_owned).collect(),
    ))
}

/// The command that starts another session with the same runbook and cluster.
fn restart_command(state: &State) -> String {
    let opened = &state.session.opened;
    // A shipped runbook has a name, another one only a path.
    let shipped = RUNBOOKS
        .iter()
        .find(|shipped| shipped.file == opened.runbook_name);
    let name = shipped.map_or(opened.runbook_name.as_str(), |shipped| shipped.name);
    // `firstlight start` takes the first shipped runbook if none is named.
    let is_usual = RUNBOOKS.first().is_some_and(|usual| usual.name == name);
    let runbook = only_if(!is_usual, shell_quote(name) + " ");
    format!(
        "firstlight start {runbook}--cluster {}",
        shell_quote(&opened.inventory_name)
    )
}

/// Explains where to type that command for a practice cluster.
fn practice_place(state: &State) -> String {
    // Only the simulated cluster has a speed, and only it can be used from another terminal.
    if state.inventory().cluster_var("speed").is_none() {
        return "This practice cluster stops with the session. To try again, repeat your `firstlight practice` or `drill` command.".to_owned();
    }
    "In a practice, type it in another terminal while the practice is running, or repeat your `firstlight practice` or `drill` command.".to_owned()
}

/// True if a step has named commands for a repair by hand. The last command is always one of Firstlight.
pub fn has_repair_commands(state: &State) -> bool {
    named_by_a_step(state).is_some_and(|next| next.commands.len() > 1)
}
