//! `undo`: never runs on a host. The session undoes its changes one by one, each as its own action.

use crate::prelude::*;
use runbook::kind::Undo;

impl ActionImpl for Undo {
    async fn act(&self, _: &Context<'_>) -> ActionResult {
        failed("undo is not an action itself: the session undoes its changes one after another")
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        let would =
            "would undo the changes of this session, newest first; the list is known only then";
        Ok(Some(feasible(would)))
    }
}
