//! Reports which server a call is waiting for, after some seconds without an answer.

use std::{pin::pin, sync::OnceLock, time::Duration};

use text::words::span;

/// Most servers answer within this time.
const QUIET: Duration = Duration::from_secs(3);

static TELL: OnceLock<fn(&str)> = OnceLock::new();

/// Turns on these messages. They are off by default, because the wizard controls the whole screen.
pub fn tell_waits(print: fn(&str)) {
    // Only the first call has an effect.
    let _ = TELL.set(print);
}

/// Runs a call to `server` and reports if it takes long. `silence` is how long it may get no answer before it
/// fails.
pub(super) async fn with_wait_message<T>(
    server: &str,
    silence: Duration,
    call: impl Future<Output = T>,
) -> T {
    let Some(print) = TELL.get() else {
        return call.await;
    };
    let mut call = pin!(call);
    if let Ok(result) = tokio::time::timeout(QUIET, &mut call).await {
        return result;
    }
    print(&format!(
        "waiting for {server}: no answer yet; the time limit is {}",
        span(silence)
    ));
    call.await
}
