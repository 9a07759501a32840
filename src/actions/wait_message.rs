//! Reports which server a call is waiting for, after some seconds without an answer.

use std::{pin::pin, sync::OnceLock, time::Duration};

use text::words::std_duration;

/// Most servers answer within this time.
const MESSAGE_DELAY: Duration = Duration::from_secs(3);

static PRINT: OnceLock<fn(&str)> = OnceLock::new();

/// Turns on these messages. They are off by default, because the wizard controls the whole screen.
pub fn enable_wait_messages(print: fn(&str)) {
    // Only the first call has an effect.
    let _ = PRINT.set(print);
}

/// Runs a call to `server` and reports if it takes long. `silence` is how long it may get no answer before it
/// fails.
pub async fn with_wait_message<T>(
    server: &str,
    silence: Duration,
    call: impl Future<Output = T>,
) -> T {
    let Some(print) = PRINT.get() else {
        return call.await;
    };
    let mut call = pin!(call);
    if let Ok(result) = tokio::time::timeout(MESSAGE_DELAY, &mut call).await {
        return result;
    }
    print(&format!(
        "waiting for {server}: no answer yet; the time limit is {}",
        std_duration(silence)
    ));
    call.await
}
