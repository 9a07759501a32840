//! The first page: what the runbook does, its consequences, its questions and its outline.

use super::{Scene, step_page};
use crate::{
    content::{messages, model::PageItem},
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::model::{Danger, SUBSECTION_MARK};
use session::RenderContext;
use text::compose::{JoinExt, only_if, prefixed};

pub fn write_page(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let runbook = state.runbook();
    doc.marked(
        TextRole::Busy,
        "FIRSTLIGHT  ",
        TextRole::Strong,
        &runbook.title,
    );
    doc.optional_fact("", runbook.summary.trim_end());
    doc.gap();
    let hosts = super::table_hosts(state);
    if !hosts.is_empty() {
        doc.fact(
            "cluster  ",
            &format!(
                "{}, with {}",
                state.inventory().cluster,
                crate::content::model::host_list(&hosts)
            ),
        );
    }
    let phases = runbook.outline.iter().map(|section| &section.title);
    doc.optional_fact("phases   ", &phases.joined(doc.theme.symbol(" → ", " > ")));
    let mode = messages::mode_sentence(state);
    doc.labelled(
        "mode     ",
        TextRole::Strong,
        &format!("{mode}{}", prefixed(" ", scene.info.practice_note.as_ref())),
    );
    if let Some(why) = &state.missing_lock {
        doc.warning(
            "NO LOCK  ",
            &format!("Another session could run at the same time: {why}."),
        );
    }
    for note in &scene.info.notes {
        doc.warning("note     ", note);
    }
    if let Some(outage) = &scene.info.outage_note {
        doc.fact("outage   ", outage);
        doc.fact(
            "stop     ",
            "A aborts the exercise and undoes its changes, until a step marked NO UNDO has begun. After that step, continue to the end.",
        );
    }
    doc.gap();
    for item in &runbook.consequences {
        doc.marked(
            TextRole::Warn,
            "! ",
            TextRole::Plain,
            RenderContext::local(state).display(&item.text).trim_end(),
        );
    }
    let mut allowed = session::steps_allowed_by(state, runbook::model::ConfirmedWith::Begin);
    // A cleanup only undoes what other confirmations allow.
    allowed.retain(|step| !step.runs_undo());
    step_page::write_allowed_steps(state, doc, &allowed);
    if crate::content::model::has_start_item(state) {
        let label = if runbook.consequences.is_empty() {
            "Start"
        } else {
            "I have read the consequences. Start"
        };
        doc.item(
            PageItem::Consequences,
            TextRole::Strong,
            "",
            TextRole::Strong,
            label,
        );
    }
    doc.required_lines = doc.len();
    doc.gap();
    let mut inputs = runbook
        .inputs
        .iter()
        .filter(|input| state.is_asked(input))
        .peekable();
    if inputs.peek().is_some() {
        doc.text(
            TextRole::Dim,
            "questions (Tab selects one, Enter answers it)",
        );
    }
    for input in inputs {
        let is_selected = doc.selected == Some(PageItem::Question(input.id.clone()));
        step_page::write_question(state, doc, input, is_selected);
    }
    if runbook.outline.is_empty() {
        write_steps(state, doc);
    }
}

fn write_steps(state: &session::State, doc: &mut Doc) {
    doc.gap();
    doc.text(
        TextRole::Dim,
        if state.inventory().groups.is_empty() {
            "the plan"
        } else {
            "the plan (until you start, Firstlight writes only its lock on the hosts)"
        },
    );
    for (number, phase) in (1..).zip(&state.runbook().phases) {
        let always = only_if(phase.always, "  (always runs, also after an abort)");
        doc.text(
            TextRole::Strong,
            &format!("{number} {}{always}", phase.title),
        );
        let heading = phase
            .title
            .rsplit(SUBSECTION_MARK)
            .next()
            .unwrap_or_default();
        // The steps of an imported section only repeat its heading.
        for (step_number, step) in (1..)
            .zip(&phase.steps)
            .filter(|(_, step)| !(step.is_only_described() && step.title.starts_with(heading)))
        {
            let role = if step.danger > Danger::Changes {
                TextRole::Bad
            } else {
                TextRole::Plain
            };
            let sometimes = only_if(state.runbook().is_branch(step), ", only if needed");
            doc.labelled(
                &format!("  {number}.{step_number} "),
                role,
                &format!("{}  [{}{sometimes}]", step.title, step.danger_label()),
            );
        }
    }
}
