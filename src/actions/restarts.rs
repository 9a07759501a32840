//! Repeats a comparison if the service restarted meanwhile. A service that crashes again and again shows signs of two
//! processes. They contradict each other, although the inventory is right.

use crate::{kinds::process::find_processes, prelude::*};

/// Number of comparisons before the result is unknown.
const COMPARISONS_MAX: usize = 5;

/// Compares until the service has the same processes before and after. Returns an error if it restarts every time.
pub async fn retry_on_restart<T, F: Future<Output = T>>(
    context: &Context<'_>,
    service: &Text,
    compare: impl Fn() -> F,
) -> Result<T, String> {
    for _ in 0..COMPARISONS_MAX {
        let before = process_ids(context, service).await;
        let result = compare().await;
        if process_ids(context, service).await == before {
            return Ok(result);
        }
    }
    Err(format!(
        "{service} keeps restarting: it restarted during each of {COMPARISONS_MAX} comparisons"
    ))
}

async fn process_ids(context: &Context<'_>, service: &Text) -> Option<Vec<i32>> {
    let processes = find_processes(context, context.host_name, service)
        .await
        .ok()?;
    Some(processes.alive.iter().map(|process| process.pid).collect())
}
