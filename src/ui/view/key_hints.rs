//! The bottom line: the keys that do something now.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::{Scene, screen::PageKind};
use crate::{
    content::{model::PageItem, pending_decision},
    dialog::{Dialog, DialogKind, DialogOptions},
    drawing::{
        canvas::{Canvas, GAP, right_of},
        theme::TextRole,
    },
    flows::exclusion,
    keys::{
        available_keys::is_available,
        keymap::{self, Binding, Intent, KeyContext},
        mouse::ClickTarget,
        step_keys,
    },
};

/// `?` lists the other keys.
const HINTS_MAX: usize = 6;

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let keys = KeyHints {
        scene,
        context: scene.ui.key_context(scene.state()),
        selected: scene.selected(),
        has_unread: canvas.layout.read_step.is_none()
            && crate::flows::instructions::has_unread(scene.state(), scene.ui),
        dialog_options: scene
            .ui
            .dialog
            .as_ref()
            .map_or(DialogOptions::READ_ONLY, Dialog::options),
    };
    // These keys are always at the end of the line.
    let close = (keys.context == KeyContext::Table).then_some(Intent::Close);
    // A problem passes letters on to the page of its step.
    let is_problem = scene.problem_page().is_some();
    let has_help = crate::keys::phrase_field::takes_help(scene.situation, scene.ui);
    let context = if is_problem || has_help {
        KeyContext::Running
    } else {
        keys.context
    };
    let last: Vec<_> = is_problem
        .then_some(Intent::Pane)
        .into_iter()
        .chain([Intent::Help])
        .chain((!has_help).then_some(Intent::Leave))
        .chain(close)
        .filter_map(|intent| keymap::binding(context, intent))
        .map(|binding| (keys.hint(binding), binding))
        .collect();
    let last_width = last.iter().map(|(hint, _)| hint.width() + GAP).sum();
    let mut space = usize::from(area.width).saturating_sub(last_width);
    let mut hints = Vec::new();
    let mut shown: Vec<_> = keymap::bindings(keys.context)
        .filter(|binding| keys.is_shown(binding.intent))
        .collect();
    if keys.context.is_page() {
        shown.sort_by_key(|binding| keys.rank(binding.intent));
    } else if shown.len() > HINTS_MAX {
        shown.sort_by_key(|binding| binding.intent != Intent::Close);
    }
    if matches!(scene.page(), PageKind::Step)
        && scene.shown_step().is_some_and(|(step, model)| {
            model.is_manual() && step.status == session::StepStatus::Ready
        })
        && keys.context.is_page()
    {
        // The page already says how to do it by hand.
        shown.retain(|binding| binding.intent != Intent::ByHand);
        shown.sort_by_key(|binding| match binding.intent {
            Intent::Run | Intent::Activate => 0,
            Intent::RunBlock | Intent::Copy | Intent::SkipSection => 1,
            Intent::Skip => 2,
            _ => 3,
        });
    }
    for binding in shown {
        let hint = keys.hint(binding);
        if hints.len() + last.len() < HINTS_MAX
            && let Some(remaining) = space.checked_sub(hint.width() + GAP)
        {
            space = remaining;
            hints.push((hint, binding));
        } else if keys.context.is_page() && keys.rank(binding.intent) > 2 {
            break;
        }
    }
    let mut rest = right_of(area, 1);
    for (hint, binding) in hints.into_iter().chain(last) {
        let (key, label) = hint.split_at(hint.find(' ').unwrap_or(0));
        let after = canvas.write(rest, TextRole::Strong, key);
        let after = canvas.write(after, TextRole::Dim, label);
        if !rest.is_empty()
            && let Some(key) = binding.keys.first()
        {
            canvas.add_click_target(
                Rect {
                    width: after.x - rest.x,
                    ..rest
                },
                ClickTarget::Key(key.event()),
            );
        }
        rest = right_of(after, GAP);
    }
}

/// Everything that decides which keys the line shows.
struct KeyHints<'a> {
    scene: Scene<'a>,
    context: KeyContext,
    selected: Option<PageItem>,
    has_unread: bool,
    /// The form of the open dialog.
    dialog_options: DialogOptions,
}

impl KeyHints<'_> {
    /// The line has the lowest: the way on, the way out, and then what helps on this page.
    fn rank(&self, intent: Intent) -> u8 {
        let is_step = matches!(self.scene.page(), PageKind::Step);
        match intent {
            Intent::Pause if self.scene.state().is_paused => 0,
            Intent::Run
            | Intent::Activate
            | Intent::Acknowledge
            | Intent::TakeOver
            | Intent::TakeOffer => 0,
            Intent::ResolveDoubt | Intent::Retry | Intent::AskColleague | Intent::CurrentStep => 1,
            Intent::Pane if !is_step => 2,
            Intent::Abandon => 3,
            Intent::Override | Intent::Skip | Intent::SkipSection | Intent::Drift => 4,
            Intent::ExcludeHost
            | Intent::GoBack
            | Intent::Owners
            | Intent::Pane
            | Intent::RunBlock => 5,
            Intent::Brief if self.scene.state().is_over() => 6,
            _ => 7,
        }
    }

    fn is_shown(&self, intent: Intent) -> bool {
        let Self { scene, context, .. } = *self;
        let Scene { situation, ui, .. } = scene;
        let dialog = ui.dialog_kind();
        match intent {
            Intent::Redraw
            | Intent::ToggleMouse
            | Intent::Suspend
            | Intent::Interrupt
            | Intent::Top
            | Intent::Bottom
            | Intent::PageDown
            | Intent::PageUp
            | Intent::NextItem
            | Intent::PreviousItem
            | Intent::PreviousRow
            | Intent::SelectNumber
            | Intent::SelectExit
            | Intent::Help
            | Intent::Leave => false,
            Intent::Acknowledge if scene.decision().is_some() || context == KeyContext::Plan => {
                false
            }
            // The details of a decision show how to do it by hand.
            Intent::ByHand if scene.decision().is_some() => false,
            _ if ui.outdated_page().is_some() && context.is_page() => intent == Intent::Activate,
            // They open tabs of the pane.
            Intent::Evidence
            | Intent::Output
            | Intent::Search
            | Intent::OpenTable
            | Intent::Preview
            | Intent::UndoList
                if context.is_page() =>
            {
                false
            }
            Intent::ToggleDetails | Intent::NextRow
                if !matches!(scene.page(), PageKind::Step | PageKind::Plan) =>
            {
                false
            }
            Intent::NextStep | Intent::PreviousStep
                if context.is_page() && !matches!(scene.page(), PageKind::Step) =>
            {
                false
            }
            Intent::Run if step_keys::enter_runs_step(situation, ui) => false,
            _ if context.is_page() => is_available(situation, ui, self.selected.as_ref(), intent),
            Intent::Close => context != KeyContext::Table,
            Intent::ColumnsRight => {
                context == KeyContext::Output
                    && ui.output.unwrap_or_default().hidden_left < ui.layout.output_left_max
            }
            Intent::ColumnsLeft => {
                context == KeyContext::Output && ui.output.unwrap_or_default().hidden_left > 0
            }
            Intent::EditBlock => matches!(dialog, Some(DialogKind::RunBlock(_))),
            Intent::NextMatch | Intent::PreviousMatch => !ui.query.is_empty(),
            Intent::DidByHand => {
                matches!(dialog, Some(DialogKind::Manual(open)) if situation.state.runbook_step(&open.step).is_some_and(|step| !step.is_question_only()))
            }
            Intent::Copy => {
                dialog.is_none_or(|dialog| dialog.content().text_to_copy(situation).is_some())
            }
            Intent::UseAsAnswer => ui
                .open_table()
                .is_some_and(|table| table.question.is_some()),
            Intent::NextField if scene.phrase_field().is_some() => true,
            Intent::NextField => self.dialog_options.has_fields,
            Intent::Submit => self.dialog_options.can_submit,
            _ => true,
        }
    }

    /// A key with its label. Some labels depend on what the key does at this moment.
    fn hint(&self, binding: &Binding) -> String {
        let Self { scene, context, .. } = *self;
        let Scene { situation, ui, .. } = scene;
        let is_manual = scene
            .shown_step()
            .is_some_and(|(_, model)| model.is_manual());
        let label = match binding.intent {
            Intent::ExcludeHost if let Some(label) = exclusion::key_label(situation, ui) => {
                return format!("[{}] {label}", binding.key_name());
            }
            Intent::AskColleague if let Some(favour) = situation.state.favours().next() => {
                return format!("[C] ask {}", favour.say);
            }
            Intent::Activate if matches!(scene.page(), PageKind::Lesson) => "go on",
            Intent::Activate if matches!(scene.page(), PageKind::GoOn) => "continue",
            Intent::Activate if ui.outdated_page().is_some() => "new page",
            Intent::Activate if self.has_unread => "read on",
            Intent::Activate if matches!(scene.page(), PageKind::Debrief(_)) => "result",
            Intent::Activate if ui.debrief.is_some() && ui.viewing.is_none() => "debrief",
            Intent::Activate | Intent::Submit
                if (ui.dialog.is_none() || scene.phrase_field().is_some())
                    && step_keys::is_open_box_selected(situation, ui) =>
            {
                "tick the box"
            }
            Intent::NextField if scene.phrase_field().is_some() => "details",
            Intent::Close if scene.phrase_field().is_some() => "other keys",
            Intent::Close if scene.problem_page().is_some() => "whole step",

            Intent::Activate if matches!(self.selected, Some(PageItem::Question(_))) => "answer",
            Intent::Run | Intent::Activate if context == KeyContext::Plan => "start",
            Intent::Activate if let Some(pending) = scene.decision() => {
                match pending_decision::decision_question(situation.state, pending.model) {
                    Some(_) => "choose",
                    None if pending.runs_step() => "run",
                    None => "continue",
                }
            }
            Intent::Activate if is_manual && step_keys::enter_runs_step(situation, ui) => "done",
            Intent::Run if is_manual => "done",
            Intent::Submit if is_manual && ui.is_confirming_run() => "it is done",
            Intent::Activate if step_keys::enter_runs_step(situation, ui) => "run",
            Intent::Pause if situation.state.is_paused => "continue",
            // A question may have come up while the engineer was reading.
            Intent::Close if context == KeyContext::Read && scene.decision().is_some() => {
                "back to the question"
            }
            Intent::Close if matches!(context, KeyContext::Type | KeyContext::Confirm) => "cancel",
            Intent::Submit if ui.dialog.is_some() => self.dialog_options.submit_label,
            Intent::Retry
                if scene
                    .shown_step()
                    .is_some_and(|(_, model)| model.actions.is_empty()) =>
            {
                "check again"
            }
            _ => binding.label,
        };
        format!("[{}] {label}", binding.key_name())
    }
}
