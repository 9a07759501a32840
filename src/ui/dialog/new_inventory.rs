//! A corrected inventory: reads the file again, shows what differs, and lets the caller of the wizard resume the
//! session with it.

use super::{DialogContent, DialogHeight, DialogKind, DialogOptions};
use crate::{
    drawing::{doc::Doc, theme::TextRole},
    keys::handlers::{self, Situation, UiRequest},
    ui_state::UiState,
    view::Scene,
};

/// The differences from the session's inventory, or the reason why the session cannot use the new one.
type Differences = Result<Vec<String>, String>;

#[derive(Clone)]
pub struct NewInventory {
    /// The id of the request for the differences.
    request_id: u64,
    /// `None` until they have arrived.
    differences: Option<Differences>,
}

impl NewInventory {
    /// Opens the dialog and asks for the differences.
    pub fn open(ui: &mut UiState) {
        let request_id = ui.new_request_id();
        ui.open_dialog(Self {
            request_id,
            differences: None,
        });
        ui.requests.push(UiRequest::ReloadInventory(request_id));
    }

    /// Shows the differences, unless the dialog was closed meanwhile.
    pub fn handle_result(ui: &mut UiState, request_id: u64, differences: Differences) {
        if let Some(dialog) = &mut ui.dialog
            && let DialogKind::NewInventory(content) = &mut dialog.kind
            && content.request_id == request_id
        {
            content.differences = Some(differences);
            dialog.revision += 1;
        }
    }
}

impl DialogContent for NewInventory {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            height: DialogHeight::Screen,
            // Only if the session can use the new inventory, and it differs.
            can_submit: matches!(&self.differences, Some(Ok(changes)) if !changes.is_empty()),
            ..DialogOptions::confirm("use the new inventory")
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        match &self.differences {
            None => doc.text(TextRole::Busy, "Reading the inventory…"),
            Some(Err(why)) => doc.text(TextRole::Bad, why),
            Some(Ok(changes)) if changes.is_empty() => doc.text(
                TextRole::Plain,
                "Nothing: the session already uses this inventory. Edit its file in another terminal first.",
            ),
            Some(Ok(changes)) => changes
                .iter()
                .for_each(|line| doc.text(TextRole::Plain, line)),
        }
        "Changes in the inventory".to_owned()
    }

    /// Leaves as soon as no action runs. The caller of the wizard then resumes the session with the new inventory.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        if self.options().can_submit {
            ui.has_new_inventory = true;
            handlers::leave_when_idle(situation, ui);
        }
    }
}
