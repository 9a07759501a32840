//! The first page: what the runbook does, its consequences, its questions and all steps.

use super::{Scene, step_page};
use crate::{
    compose::{only_if, prefixed},
    doc::Doc,
    messages,
    model::Item,
    theme::Role,
};
use runbook::model::Danger;
use session::Context;

pub fn page(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let runbook = state.runbook();
    doc.text(Role::Strong, &runbook.title);
    doc.text(Role::Plain, runbook.summary.trim_end());
    doc.gap();
    let mode = messages::mode_sentence(state.session.opened.mode, state.inventory().practice);
    doc.labelled(
        "mode     ",
        Role::Strong,
        &format!("{mode}{}", prefixed(" ", scene.info.practice.as_ref())),
    );
    if let Some(outage) = &scene.info.outage {
        doc.fact("outage   ", outage);
        doc.fact(
            "stop     ",
            "A aborts the exercise and undoes its changes, until a step marked NO UNDO has begun. After that step, continue to the end.",
        );
    }
    doc.gap();
    if !runbook.consequences.is_empty() {
        doc.text(Role::Dim, "consequences");
    }
    for item in &runbook.consequences {
        doc.checkbox(
            Item::Consequence(item.id.clone()),
            state.acknowledged.contains(&item.id),
            &Context::here(state).show(&item.text),
        );
    }
    doc.gap();
    doc.decisive = doc.len();
    let mut inputs = runbook
        .inputs
        .iter()
        .filter(|input| state.is_asked(input))
        .peekable();
    if inputs.peek().is_some() {
        doc.text(Role::Dim, "questions (Tab selects one, Enter answers it)");
    }
    for input in inputs {
        let is_selected = doc.selected == Some(Item::Ask(input.id.clone()));
        step_page::question(state, doc, input, is_selected);
    }
    doc.gap();
    doc.text(
        Role::Dim,
        "the plan (until you start, Firstlight writes only its lock on the hosts)",
    );
    for (number, phase) in (1..).zip(&runbook.phases) {
        let always = only_if(phase.always, "  (always runs, also after an abort)");
        doc.text(Role::Strong, &format!("{number} {}{always}", phase.title));
        for (step_number, step) in (1..).zip(&phase.steps) {
            let role = if step.danger > Danger::Changes {
                Role::Bad
            } else {
                Role::Plain
            };
            let sometimes = only_if(step.when.is_some(), ", only if needed");
            doc.labelled(
                &format!("  {number}.{step_number} "),
                role,
                &format!("{}  [{}{sometimes}]", step.title, step.danger_label()),
            );
        }
    }
}
