//! A tab of the pane on the whole screen.

use super::{DialogContent, DialogOptions};
use crate::{
    content::model,
    drawing::doc::Doc,
    pane::{self, Subject, Tab},
    view::Scene,
};

#[derive(Clone)]
pub struct Details {
    pub tab: Tab,
    pub subject: Subject,
}

impl DialogContent for Details {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::FULL_SCREEN
        }
    }

    fn tab(&self) -> Option<Tab> {
        Some(self.tab)
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        pane::write(scene, doc, self.tab, &self.subject);
        if self.subject.is_result {
            "Result"
        } else {
            model::title(scene.state(), &self.subject.step)
        }
        .to_owned()
    }
}
