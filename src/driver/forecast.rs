//! Predicts all later actions right before a session's first change, when the results of its reading steps are known.

use std::{cell::RefCell, sync::Arc, time::Duration};

use tokio::time::timeout;

use crate::{predict, run::RunningSession};
use actions::Preview;
use session::{ActionPrediction, Command, Finding, Later, Need, State, Turn, Walk};

/// The first change waits no longer.
const TIME_LIMIT: Duration = Duration::from_secs(15);
const WARNINGS_MAX: usize = 5;

/// Makes the forecast when it is due. Never ends, so that it can run next to a front end.
pub async fn serve(running: &RunningSession) -> std::convert::Infallible {
    let mut snapshots = running.handle.snapshots.clone();
    let is_due = |state: &State| {
        state
            .current_step()
            .and_then(|step| state.runbook_step(&step.id))
            .is_some_and(|model| state.awaits_forecast(model))
    };
    let due = snapshots
        .wait_for(|now| is_due(&now.state))
        .await
        .map(|now| Arc::clone(&now.state));
    if let (Ok(state), Some(executor)) = (due, &running.executor) {
        let warnings = warnings(&state, &executor.preview()).await;
        drop(running.handle.send(Command::Forecast { warnings }).await);
    }
    std::future::pending().await
}

async fn warnings(state: &State, preview: &Preview<'_>) -> Vec<String> {
    let found = RefCell::new(Vec::new());
    let all = async {
        let mut earlier = predict::EarlierActions::default();
        let mut walk = Walk::new(state, Later::Person);
        while let Some(Turn { step, need, .. }) = walk.next() {
            if !need.is_expected() {
                continue;
            }
            predict::for_step(
                walk.state(),
                step,
                Need::Yes,
                predict::Actions::Decided,
                &mut earlier,
                async |host, kind, earlier| {
                    // A check may depend on the changes before it.
                    if kind.is_read_only() {
                        return ActionPrediction::new(Finding::Unknown, "");
                    }
                    let prediction = preview.predict(host, kind, earlier).await;
                    if prediction.possible == Finding::Fails {
                        found.borrow_mut().push(format!(
                            "“{}” may fail on {host}: {}",
                            step.title, prediction.summary
                        ));
                    }
                    prediction
                },
            )
            .await;
        }
    };
    let is_complete = timeout(TIME_LIMIT, all).await.is_ok();
    let mut warnings = found.into_inner();
    if !is_complete || warnings.len() > WARNINGS_MAX {
        warnings.truncate(WARNINGS_MAX);
        warnings.push("This prediction of the later steps is incomplete. `firstlight start --dry-run` has all of it".to_owned());
    }
    warnings
}
