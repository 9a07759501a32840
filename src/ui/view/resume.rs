//! The pages after a resume: its checks, and then the question whether a step that had begun goes on.

use super::{Scene, progress::write_spinner};
use crate::{
    content::{
        decision::Fact,
        model,
        resume::{self, News},
    },
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::model::LOCAL;
use session::{State, StepStatus};
use text::{compose::prefixed, words::count};

/// Adds the news. Line mode prints the interruption once, at its start.
pub fn write_news(news: Option<&News>, doc: &mut Doc) {
    let Some(news) = news else { return };
    if !doc.is_text {
        doc.text(TextRole::Plain, &news.interrupted);
    }
    let text = news.done.clone() + &prefixed(" ", news.since);
    doc.optional_fact("", text.trim_start());
    doc.gap();
}

pub fn write_checks(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    doc.optional_fact(
        "",
        &resume::describe_interruption(state).unwrap_or_default(),
    );
    doc.gap();
    write_spinner(scene, doc, "Checking the cluster…");
    if let [first, others @ ..] = state.steps_being_checked().as_slice() {
        let others = (!others.is_empty()).then(|| count(others.len() as u64, "other step"));
        let text = format!(
            "waits for the checks of “{}”{}",
            first.title,
            prefixed(" and ", others)
        );
        doc.labelled("  ", TextRole::Dim, &text);
    }
}

pub fn write_question(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let Some((step, mut hosts)) = state.held_change() else {
        return;
    };
    write_news(resume::news(state).as_ref(), doc);
    doc.text(TextRole::Strong, &format!("Go on with “{}”?", step.title));
    doc.gap();
    hosts.retain(|host| host.as_str() != LOCAL);
    let mut rows = Vec::new();
    if !hosts.is_empty() && !step.runs_undo() {
        rows.push(Fact::new("Changes", &model::host_list(&hosts)));
    }
    rows.push(if scene.situation.is_writing() {
        Fact::new("Enter", "goes on, up to the next decision")
    } else {
        Fact::new("Waits", &format!("for {}", state.driver))
    });
    doc.facts(&rows);
    doc.required_lines = doc.len();
}

/// The first lines of line mode after a resume.
pub fn resume_text(state: &State, width: u16) -> Option<String> {
    state.since_interruption()?;
    let interrupted = resume::describe_interruption(state)?;
    Some(Doc::render_text(width, |doc| {
        doc.text(TextRole::Plain, &interrupted);
        for run in state.unknown_blocks() {
            doc.text(TextRole::Plain, &format!("{}.", run.describe()));
        }
        if let Some((step, model)) = model::current(state)
            && step.status == StepStatus::Active
        {
            let text = format!("Firstlight continues “{}”.", model.title);
            doc.text(TextRole::Plain, &text);
        }
    }))
}
