//! Shows the status of the session, to paste into a chat.

use super::{DialogContent, DialogOptions};
use crate::{drawing::doc::Doc, keys::handlers::Situation, report, view::Scene};

#[derive(Clone)]
pub struct Brief(pub String);

impl DialogContent for Brief {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::READ_ONLY
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        for line in self.0.lines() {
            let (label, text) = line
                .split_at_checked(report::BRIEF_LABEL_WIDTH)
                .unwrap_or(("", line));
            doc.fact(label, text);
        }
        "Status, to paste into the incident channel".to_owned()
    }

    fn text_to_copy(&self, _: Situation<'_>) -> Option<String> {
        Some(self.0.clone())
    }
}
