//! The text of each tab. It comes from the runbook and from the outputs that every runbook can have.

use super::Tab;
use crate::{
    content::{
        evidence_files,
        model::{self, PageItem},
    },
    dialog::{self, owner_messages},
    drawing::{doc::Doc, theme::TextRole},
    keys::{handlers::Situation, selection::selected_item},
    ui_state::UiState,
    view::{self, Scene, proof, summary},
};
use runbook::model::{Step, StepId};
use session::{RenderContext, State, StepState};

/// What the details are about.
#[derive(Clone)]
pub struct Subject {
    pub step: StepId,
    item: Option<PageItem>,
    /// True on the last page.
    pub is_result: bool,
}

impl Subject {
    pub fn of(situation: Situation<'_>, ui: &UiState) -> Option<Self> {
        Some(Self {
            step: ui.shown_step(situation.state)?.0.id.clone(),
            item: selected_item(situation, ui),
            is_result: situation.state.is_over() && ui.viewing.is_none(),
        })
    }
}

pub fn write(scene: Scene<'_>, doc: &mut Doc, tab: Tab, subject: &Subject) {
    write_tab(scene, doc, tab, subject);
    if doc.is_empty() {
        doc.text(TextRole::Dim, "This step has nothing to show here.");
    }
}

pub(super) fn write_tab(scene: Scene<'_>, doc: &mut Doc, tab: Tab, subject: &Subject) {
    let state = scene.state();
    let Some((step, model)) = model::step(state, &subject.step) else {
        return;
    };
    match tab {
        Tab::Why if subject.is_result => {
            summary::write_details(&scene.account(), scene.info.report_path.as_deref(), doc);
        }
        Tab::Why => write_why(scene, doc, model),
        Tab::Checks
            if subject.is_result
                && let Some(health) = state.cluster_health() =>
        {
            summary::write_checks(doc, &health);
        }
        Tab::Checks => {
            // A host that has failed, or that the engineer has selected, comes first.
            let (first, last) =
                if scene.ui.chosen_host().is_some() || step.rows.iter().any(model::is_stopped) {
                    (subject.item.as_ref(), None)
                } else {
                    (None, subject.item.as_ref())
                };
            first.inspect(|item| dialog::show_titled_findings(scene, doc, &step.id, item));
            proof::write_all(scene.situation, doc, step, model);
            // While all goes well, the list is enough.
            if super::open_tab(scene.ui).is_none()
                && matches!(scene.page(), view::PageKind::Progress)
                && !doc.is_empty()
                && scene.problem_page().is_none()
            {
                return;
            }
            doc.gap();
            last.inspect(|item| dialog::show_titled_findings(scene, doc, &step.id, item));
            dialog::show_findings(scene, doc, &step.id);
        }
        Tab::Affected => write_affected(scene, doc, model, subject.item.as_ref()),
        Tab::Commands if subject.is_result => doc.text(TextRole::Plain, &dialog::undo_text(state)),
        Tab::Commands => {
            if !model.is_manual() {
                doc.text(TextRole::Dim, "Only if you do this step by hand:");
            }
            view::write_manual_commands(state, doc, "", &step.id, None);
            doc.gap();
            if !model.actions.is_empty() {
                view::write_commands(state, doc, step, model);
            }
        }
        Tab::Output => doc.text(TextRole::Dim, "No action has written any output yet."),
    }
}

/// The reason of the step, and those of the items up to it, the newest first: some pass too fast to be read.
fn write_why(scene: Scene<'_>, doc: &mut Doc, model: &Step) {
    let state = scene.state();
    let context = RenderContext::local(state);
    let mut items = state.runbook().items();
    items.truncate(
        items
            .iter()
            .position(|item| item.has(&model.id))
            .map_or(0, |at| at + 1),
    );
    if let Some(own) = items
        .pop()
        .and_then(|item| item.outline)
        .filter(|_| view::stands_for_item(state, model))
    {
        doc.optional_fact("why         ", &own.why);
        doc.optional_fact("without it  ", &own.without);
    }
    doc.optional_fact("this step   ", context.display(&model.why).trim());
    if let Some(following) = crate::content::decision::following_steps(state, model) {
        doc.fact("then        ", &following.text);
    }
    doc.optional_fact("expect      ", context.display(&model.expect).trim());
    for (item, outline) in items
        .iter()
        .rev()
        .filter_map(|item| Some((item, item.outline?)))
    {
        if !outline.why.is_empty()
            && item
                .main_steps()
                .any(|main| state.step(&main.id).is_some_and(StepState::is_done))
        {
            doc.gap();
            doc.labelled("earlier     ", TextRole::Strong, &outline.title);
            doc.fact("            ", &outline.why);
        }
    }
}

fn write_affected(scene: Scene<'_>, doc: &mut Doc, model: &Step, item: Option<&PageItem>) {
    let state = scene.state();
    let messages = owner_messages(state);
    if let Some(PageItem::Offer(id, value)) = item
        && let Some(input) = model::input(state, id)
    {
        view::write_details(state, doc, input, value);
    } else if item.is_none() && crate::decision_question(state, model).is_some() {
        doc.text(TextRole::Plain, "Select an answer to see what it affects.");
    } else if let Some(decision) = model
        .decision
        .as_ref()
        .filter(|decision| decision.table.is_some())
    {
        view::write_decision_table(state, decision, usize::MAX, doc);
    } else if messages.is_empty() && state.end_reason().is_none() {
        write_last_choice(state, doc);
    }
    // Beside a decision, the table is enough.
    if scene.decision().is_some() && super::open_tab(scene.ui).is_none() {
        if !messages.is_empty() {
            let first = text::compose::only_if(scene.ui.is_confirming_run(), "Esc, then ");
            doc.text(
                TextRole::Dim,
                &format!("{first}O shows a message for each owner."),
            );
        }
        return;
    }
    doc.gap();
    for message in &messages {
        doc.labelled("To ", TextRole::Strong, &message.to);
        doc.text(TextRole::Plain, &message.text);
        doc.gap();
    }
    if !messages.is_empty() {
        doc.text(TextRole::Dim, "O lets you copy each message.");
    }
    if evidence_files::has_any_table(state) {
        doc.text(TextRole::Dim, "t opens the saved tables.");
    }
}

/// Until a step has predicted the loss, the chosen answer says most about it.
fn write_last_choice(state: &State, doc: &mut Doc) -> Option<()> {
    let inputs = state.all_inputs().map(|(_, input)| input);
    let plans = inputs.filter(|input| {
        !input.columns.is_empty()
            || input.agreed.is_some()
            || matches!(input.kind, runbook::model::InputKind::Pick { .. })
    });
    let input = plans
        .filter(|input| state.answers.contains_key(&input.id))
        .last()?;
    let answer = crate::proposed_answer(state, input)?;
    let mut details = Doc::new(doc.theme, doc.width);
    view::write_details(state, &mut details, input, &answer)?;
    details.trim_end();
    if details.is_empty() {
        return None;
    }
    doc.text(TextRole::Dim, "Your plan, when you chose it:");
    view::write_details(state, doc, input, &answer)
}
