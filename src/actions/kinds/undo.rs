//! `undo`: never runs on a host. The session undoes its changes one by one, each as its own action.

use async_trait::async_trait;

use crate::{
    action::{Action, NOT_A_LOOK},
    context::{ActionError, ActionResult, Context},
};
use hosts::Precondition;
use runbook::kind::Undo;
use session::{Finding, Prediction, Report};

#[async_trait]
impl Action for Undo {
    async fn look(&self, _: &Context<'_>) -> Result<Report, String> {
        Err(NOT_A_LOOK.to_owned())
    }

    async fn act(&self, _: &Context<'_>) -> ActionResult {
        let why = "undo is not an action itself: the session undoes its changes one after another";
        Err(ActionError::Failed(why.to_owned()))
    }

    async fn predict(&self, _: &Context<'_>) -> Option<Prediction> {
        let would =
            "would undo the changes of this session, newest first; the list is known only then";
        Some(Prediction::new(Finding::Holds, would))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
