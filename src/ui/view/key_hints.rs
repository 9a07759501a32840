//! The bottom line: the keys that do something now.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Scene;
use crate::{
    available_keys::is_useful,
    canvas::{Canvas, GAP, right_of},
    dialog::{Dialog, DialogKind, Form},
    exclusion,
    keymap::{self, Binding, Intent, KeyContext},
    model::Item,
    mouse::Touched,
    pending_decision, step_keys,
    theme::Role,
};

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let keys = Keys {
        scene,
        context: scene.ui.context(scene.state()),
        selected: scene.selected(),
        form: scene.ui.dialog.as_ref().map_or(Form::READ, Dialog::form),
    };
    // These keys are always at the end of the line.
    let close = (keys.context == KeyContext::Table).then_some(Intent::Close);
    let last: Vec<_> = [Intent::Help, Intent::Leave]
        .into_iter()
        .chain(close)
        .filter_map(|intent| keymap::binding(keys.context, intent))
        .map(|binding| (keys.hint(binding), binding))
        .collect();
    let last_width = last.iter().map(|(hint, _)| hint.width() + GAP).sum();
    let mut space = usize::from(area.width).saturating_sub(last_width);
    let mut hints = Vec::new();
    for binding in keymap::bindings(keys.context).filter(|binding| keys.is_shown(binding.intent)) {
        let hint = keys.hint(binding);
        if let Some(remaining) = space.checked_sub(hint.width() + GAP) {
            space = remaining;
            hints.push((hint, binding));
        }
    }
    let mut rest = right_of(area, 1);
    for (hint, binding) in hints.into_iter().chain(last) {
        let after = canvas.write(rest, Role::Strong, &hint);
        if !rest.is_empty()
            && let Some(key) = binding.keys.first()
        {
            canvas.spot(
                Rect {
                    width: after.x - rest.x,
                    ..rest
                },
                Touched::Key(key.event()),
            );
        }
        rest = right_of(after, GAP);
    }
}

/// Everything that decides which keys the line shows.
struct Keys<'a> {
    scene: Scene<'a>,
    context: KeyContext,
    selected: Option<Item>,
    /// The form of the open dialog.
    form: Form,
}

impl Keys<'_> {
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
            | Intent::Help
            | Intent::Leave => false,
            // On the page of a step, Enter opens the evidence.
            Intent::Evidence if scene.decision().is_none() => false,
            Intent::Run if step_keys::act_runs(situation, ui) => false,
            _ if context.is_page() => is_useful(situation, ui, self.selected.as_ref(), intent),
            Intent::Close => context != KeyContext::Table,
            Intent::ColumnsRight => {
                context == KeyContext::Output
                    && ui.output.unwrap_or_default().left < ui.facts.output_left_max
            }
            Intent::ColumnsLeft => {
                context == KeyContext::Output && ui.output.unwrap_or_default().left > 0
            }
            Intent::NextMatch | Intent::PreviousMatch => !ui.query.is_empty(),
            Intent::DidByHand => matches!(dialog, Some(DialogKind::Manual(_))),
            Intent::Copy => {
                dialog.is_none_or(|dialog| dialog.content().text_to_copy(situation).is_some())
            }
            Intent::UseAsAnswer => ui.open_table().is_some_and(|table| table.answers.is_some()),
            Intent::NextField => self.form.has_fields,
            Intent::Submit => self.form.can_submit,
            _ => true,
        }
    }

    /// A key with its label. Some labels depend on what the key does at this moment.
    fn hint(&self, binding: &Binding) -> String {
        let Self { scene, context, .. } = *self;
        let Scene { situation, ui, .. } = scene;
        let label = match binding.intent {
            Intent::ExcludeHost if let Some(label) = exclusion::label(situation, ui) => {
                return format!("{} {label}", binding.key_name());
            }
            Intent::Acknowledge if context == KeyContext::Plan => "accept",
            Intent::Activate if matches!(self.selected, Some(Item::Ask(_))) => "answer",
            Intent::Run | Intent::Activate if context == KeyContext::Plan => "start",
            Intent::Activate if let Some(pending) = scene.decision() => {
                match pending_decision::first_asked(situation.state, pending.model) {
                    Some(_) => "choose",
                    None if pending.runs() => "run",
                    None => "continue",
                }
            }
            Intent::Activate if step_keys::act_runs(situation, ui) => "run",
            Intent::Pause if situation.state.held => "continue",
            // A question may have come up while the engineer was reading.
            Intent::Close if context == KeyContext::Read && scene.decision().is_some() => {
                "back to the question"
            }
            Intent::Close if matches!(context, KeyContext::Type | KeyContext::Confirm) => "cancel",
            Intent::Submit if ui.dialog.is_some() => self.form.submit_label,
            Intent::Retry
                if scene
                    .shown_step()
                    .is_some_and(|(_, model)| model.actions.is_empty()) =>
            {
                "check again"
            }
            _ => binding.label,
        };
        format!("{} {label}", binding.key_name())
    }
}
