//! Compares the digest in an answers file with that of a session. Phrases count only for the plan that they were written
//! for.

use anyhow::Result;

use super::{AnswersFile, PRACTICE_PLAN};
use crate::{exit::Exit, locate::NO_INVENTORY};
use runbook::{
    Mode,
    plan::{plan_digest, shipped_digest},
    shipped,
};
use session::State;
use text::{clean, shell::shell_quote};

/// Returns the digest that `plan` prints for the files with which this session began, and its present inventory.
pub fn session_digest(state: &State, mode: Option<Mode>) -> String {
    let opened = &state.session.opened;
    let inventory = (opened.inventory_name != NO_INVENTORY).then_some(&opened.inventory);
    match shipped::by_file(&opened.runbook_name) {
        Some(_) => shipped_digest(opened.revision, state.runbook(), inventory, mode),
        None => plan_digest(opened.runbook.as_bytes(), state.runbook(), inventory, mode),
    }
}

/// Refuses answers for another runbook or plan.
pub fn ensure_same_plan(answers: &AnswersFile, state: &State) -> Result<()> {
    let runbook = state.runbook();
    let inventory = state.inventory();
    let why = if runbook.id != answers.runbook {
        format!(
            "the answers are for the runbook {}, not for {}",
            answers.runbook, runbook.id
        )
    } else if answers.plan == PRACTICE_PLAN {
        if inventory.practice {
            return Ok(());
        }
        format!(
            "the answers are for a practice cluster, and {} is a real one. Write the digest that `firstlight plan --digest` \
             prints into `plan:`",
            inventory.cluster
        )
    } else {
        let digest = session_digest(state, Some(answers.mode));
        // `plan --digest` needs no mode.
        if answers.plan == digest || answers.plan == session_digest(state, None) {
            return Ok(());
        }
        describe_other_plan(answers, state, &digest)
    };
    Err(Exit::MissingAnswer.error(why))
}

fn describe_other_plan(answers: &AnswersFile, state: &State, digest: &str) -> String {
    let plan = plan_command(state, answers.mode);
    let refusal = format!("the answers are for another plan ({})", answers.plan);
    if shipped::by_file(&state.session.opened.runbook_name).is_none() {
        return format!(
            "{refusal}. Read the new plan with `{plan}`, and then write `plan: {digest}`"
        );
    }
    let has_begun = state.seq > 1;
    let ending = if has_begun {
        "The session keeps the inventory and the team's steps with which it began. If those files have changed or are missing, \
         write this line yourself:"
    } else {
        "The file must have"
    };
    format!(
        "{refusal}. The inventory, your team's steps, the mode or Firstlight has changed since they were written. \
         Read the plan, and write the file again:\n  \
         {plan}\n  \
         {plan} --answers > answers.new.yaml\n\
         Then fill in your answers. {ending} `plan: {digest}`"
    )
}

/// Returns the command that prints the plan of this session.
fn plan_command(state: &State, mode: Mode) -> String {
    let opened = &state.session.opened;
    let name = shipped::by_file(&opened.runbook_name)
        .map_or(opened.runbook_name.as_str(), |shipped| shipped.name);
    let mut words = vec!["firstlight", "plan", name];
    if opened.inventory_name != NO_INVENTORY {
        words.extend(["--cluster", &opened.inventory_name]);
    }
    if let Some(team) = &state.runbook().team_steps {
        words.extend(["--team-steps", &team.file]);
    } else if opened.inventory.team_steps.is_some() {
        words.extend(["--team-steps", "none"]);
    }
    words.extend(["--mode", mode.as_str()]);
    let quoted: Vec<String> = words.into_iter().map(shell_quote).collect();
    clean::line(quoted.join(" ")).to_string()
}
