//! `practice DIR --abort-everywhere`: aborts once after each changing step, and compares the system with its state before.
//!
//! The state is the lines that the system's script prints. A step whose change stays by declaration excuses only
//! the lines that it has changed itself, so it cannot hide the wrong undo of another step.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{Arc, Mutex},
};

use anyhow::Result;

use super::{
    PracticeSystem, RunningSystem, SystemDamage,
    definition::{HEALTHY, STATE},
};
use crate::practice_clusters::{
    PracticeCluster as _,
    life_cycle::{close_replaced, mode_for, open_session},
};
use driver::{
    Hooks,
    exit::{Exit, bad_input},
    headless::{BeforeAbort, EventFormat},
    locate,
    output::print,
    page::TextPage,
    run::{Frontend, run_session},
};
use runbook::model::{Danger, Step, StepId};
use session::{EndReason, Happened, State};
use text::compose::{JoinExt as _, phrase};

/// A row names this many lines that are new, and as many that are gone.
const LINES_MAX: usize = 5;

type Lines = BTreeSet<String>;

/// One session with its abort.
struct Trial {
    session: State,
    /// The state before the session, before the abort, and at the end; `None` without a script, or without an abort.
    states: Option<[Vec<String>; 3]>,
}

pub fn run(
    system: &PracticeSystem,
    dir: &Path,
    damage: &SystemDamage,
    hooks: &'static Hooks,
) -> Result<Exit> {
    let source = system.runbook_for(&damage.name)?;
    system.check(&source)?;
    let runbook = system.load(&source)?;
    let steps = runbook.steps_with_phases();
    let steps = steps.filter(|(phase, step)| !phase.always && step.danger > Danger::Reads);
    let steps: Vec<_> = steps.map(|(_, step)| step).collect();
    if steps.is_empty() {
        return Err(bad_input(
            "the runbook has no changing step, so there is nothing to abort",
        ));
    }
    let mut changes = Changes::default();
    let (mut rows, mut exit) = (vec![("abort after", "result".to_owned())], Exit::Done);
    let mut trials = Vec::new();
    for (number, step) in (1..).zip(&steps) {
        tell!(
            "firstlight: abort {number} of {}, after “{}” …",
            steps.len(),
            step.title
        );
        trials.push((step, try_abort(system, dir, damage, &step.id, hooks)?));
    }
    // Only the session knows which host goes last.
    trials.sort_by_key(|(step, trial)| trial.session.position(&step.id));
    for (step, trial) in &trials {
        let row = changes.judge(trial, step).unwrap_or_else(|(code, why)| {
            exit = code;
            format!(
                "{why}. See `firstlight report {}`",
                trial.session.session.opened.session
            )
        });
        rows.push((trial.session.step_title(&step.id), row));
    }
    let mut page = TextPage::default();
    let width = rows
        .iter()
        .map(|(title, _)| title.chars().count())
        .max()
        .unwrap_or(0);
    for (title, row) in &rows {
        page.hanging(&format!("{title:width$}  "), row);
    }
    let has_script = system.read_file(STATE)?.is_some();
    if has_script && exit == Exit::Done && changes.of_step.values().all(Lines::is_empty) {
        page.paragraph("NOTHING WAS COMPARED, because no step has changed what `state` prints. Correct that script, or choose another --scenario.");
        exit = Exit::Unknown;
    } else if !has_script {
        page.paragraph(&format!(
            "NOTHING WAS COMPARED, because {} does not exist. Write that script: it prints the state of the system, one fact in \
             each line.",
            system.display_path(STATE)
        ));
    }
    print(page.text())?;
    Ok(exit)
}

fn try_abort(
    system: &PracticeSystem,
    dir: &Path,
    damage: &SystemDamage,
    step: &StepId,
    hooks: &'static Hooks,
) -> Result<Trial> {
    let (sessions, mut answers) = (locate::sessions()?, system.answers(&damage.name)?);
    let source = system.runbook_for(&damage.name)?;
    let copy = Arc::new(RunningSystem::create(system, dir, &damage.name)?);
    let at_abort = Arc::new(Mutex::new(None));
    let (in_hook, found) = (Arc::clone(&copy), Arc::clone(&at_abort));
    answers.abort_after = Some(step.clone());
    // A script has its own runtime, so it cannot run on the session's thread.
    answers.before_abort = Some(BeforeAbort(Arc::new(move || {
        let state = std::thread::scope(|scope| scope.spawn(|| in_hook.state()).join());
        *hosts::lock(&found) = state.ok();
    })));
    let run = || {
        let (inventory, before) = (copy.inventory_path(), copy.state()?);
        close_replaced(&sessions, &inventory)?;
        let session = open_session(
            &sessions,
            &source,
            &inventory,
            mode_for(damage.name == HEALTHY),
        )?;
        let (id, answers) = (session.id.clone(), Box::new(answers));
        let frontend = Frontend::Headless {
            answers,
            format: EventFormat::Quiet,
        };
        if run_session(&sessions, session, frontend, hooks)? == Exit::Left {
            return Err(Exit::Left.error("interrupted: the other aborts were not tried"));
        }
        let at_abort = hosts::lock(&at_abort).take().transpose()?.flatten();
        let states = before.zip(at_abort).zip(copy.state()?);
        Ok(Trial {
            session: driver::sessions::replay(sessions.open_read_only(&id)?.0)?,
            states: states.map(|((before, at_abort), after)| [before, at_abort, after]),
        })
    };
    let (trial, stopped) = (run(), copy.stop());
    trial.and_then(|trial| stopped.map(|()| trial))
}

/// What the trials so far have shown about the steps.
#[derive(Default)]
struct Changes {
    /// The lines that each step has added or removed.
    of_step: BTreeMap<StepId, Lines>,
    /// Those that all of them together have.
    so_far: Lines,
}

impl Changes {
    /// Notes what the step has changed, and fails with the differences that no staying step excuses.
    fn compare<'a>(
        &mut self,
        states: &[Vec<String>; 3],
        step: &Step,
        staying: impl Iterator<Item = &'a StepId>,
    ) -> Result<(), String> {
        let [before, at_abort, after] = states
            .each_ref()
            .map(|lines| lines.iter().cloned().collect::<Lines>());
        let changed = &before ^ &at_abort;
        self.of_step
            .insert(step.id.clone(), &changed ^ &self.so_far);
        self.so_far = changed;
        let excused: Lines = staying
            .filter_map(|id| self.of_step.get(id))
            .flatten()
            .cloned()
            .collect();
        let [new, gone] =
            [&after - &before, &before - &after].map(|lines| listed(&(&lines - &excused)));
        if new.is_some() || gone.is_some() {
            let parts = [phrase("it has ", new, ""), phrase("it had ", gone, "")];
            return Err(parts.iter().filter(|part| !part.is_empty()).joined("; "));
        }
        let [first, _, last] = states
            .each_ref()
            .map(|lines| lines.iter().filter(|line| !excused.contains(*line)));
        match first.zip(last).find(|(had, has)| had != has) {
            Some((had, has)) => Err(format!("“{has}” now comes before “{had}”")),
            None => Ok(()),
        }
    }

    /// Returns the result for a row. The trials have to come in the order of their steps.
    fn judge(&mut self, trial: &Trial, step: &Step) -> Result<String, (Exit, String)> {
        let state = &trial.session;
        match state.end_reason() {
            Some(EndReason::Abandoned { .. })
                if state.is_over() && state.open_changes().next().is_none() => {}
            Some(EndReason::Abandoned { .. }) => {
                return Err((
                    Exit::Failed,
                    "NOT UNDONE: the abort has not worked".to_owned(),
                ));
            }
            _ if state.is_over() => return Ok("not reached: the session ends before it".to_owned()),
            _ => {
                return Err((
                    Exit::Failed,
                    "NOT REACHED: the session has stopped before the abort".to_owned(),
                ));
            }
        }
        let steps = state
            .runbook()
            .steps_with_phases()
            .filter(|(phase, _)| !phase.always);
        let staying = steps.filter_map(|(_, model)| Some((model, state.why_change_stays(model)?)));
        let staying: Vec<_> = staying.collect();
        if let Some(states) = &trial.states {
            self.compare(states, step, staying.iter().map(|(model, _)| &model.id))
                .map_err(|why| (Exit::Differs, format!("DIFFERS: {why}")))?;
        }
        let (own, others): (Vec<_>, Vec<_>) =
            staying.iter().partition(|(model, _)| model.id == step.id);
        let result = match own.first() {
            Some((_, why)) => format!("stays, as declared: {why}"),
            None if state.happened(&step.id) == Happened::No => {
                "changes nothing in this scenario".to_owned()
            }
            None => match self.of_step.get(&step.id) {
                Some(lines) if lines.is_empty() => "not compared: `state` does not show its change",
                Some(_) => "undone",
                None => "not compared: the undo has run",
            }
            .to_owned(),
        };
        let others = others.iter().map(|(model, _)| format!("“{}”", model.title));
        Ok(result
            + &phrase(
                ". Stays, as declared: ",
                Some(others.joined(", ")).filter(|all| !all.is_empty()),
                "",
            ))
    }
}

fn listed(lines: &Lines) -> Option<String> {
    let named = lines.iter().take(LINES_MAX).map(|line| format!("“{line}”"));
    let more = lines.len().checked_sub(LINES_MAX).filter(|more| *more > 0);
    (!lines.is_empty()).then(|| named.joined(", ") + &phrase(" and ", more, " more"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_lines_in_another_order_differ() {
        let text = "{ format: 1, id: a, title: A, phases: [{ title: A, steps: [{ title: A }] }] }";
        let runbook = runbook::load_runbook("a", text.as_bytes()).unwrap();
        let step = runbook.all_steps().next().unwrap();
        let states = ["allow deny", "deny", "deny allow"];
        let states = states.map(|lines| lines.split(' ').map(str::to_owned).collect());
        let found = Changes::default().compare(&states, step, [].iter());
        assert_eq!(found.unwrap_err(), "“deny” now comes before “allow”");
    }
}
