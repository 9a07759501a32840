//! Stops and blocks a watched service before the engineer leaves.

use engine::{EngineHandle, WriteAccess};
use session::Command;
use text::clean::line;

/// A watch can start an action of its own just before the command arrives.
const TRIES_MAX: usize = 3;

pub async fn secure(handle: &EngineHandle) {
    // If that fails, the service has to be stopped.
    if handle.snapshots.borrow().state.renews_before_leaving() {
        send_secure(handle).await;
    }
    let Some(what) = handle.snapshots.borrow().state.securing() else {
        return;
    };
    tell!("Before it ends, Firstlight will {what} …");
    if send_secure(handle).await {
        print_results(handle);
    }
}

/// Returns true once its actions have ended.
async fn send_secure(handle: &EngineHandle) -> bool {
    drop(handle.send(Command::Pause).await);
    for _ in 0..TRIES_MAX {
        wait_until_idle(handle).await;
        match handle.send(Command::Secure).await {
            Ok(_) => {
                wait_until_idle(handle).await;
                return true;
            }
            Err(refusal) => tell!("{refusal}"),
        }
    }
    false
}

fn print_results(handle: &EngineHandle) {
    for action in &handle.snapshots.borrow().state.side_actions {
        let (host, is_stop) = (&action.host, action.kind.stopped_service().is_some());
        match &action.result {
            Some(Ok(_)) if is_stop => tell!("  {host}: stopped"),
            Some(Err(why)) if is_stop => tell!("  {host}: NOT STOPPED: {}", line(why)),
            Some(Ok(seen)) => tell!("  {host}: stopped; {}", line(seen)),
            Some(Err(why)) => tell!("  {host}: stopped, but it CAN STILL START: {}", line(why)),
            None => {}
        }
    }
}

/// Every action has a time limit.
async fn wait_until_idle(handle: &EngineHandle) {
    let mut snapshots = handle.snapshots.clone();
    let idle = snapshots
        .wait_for(|snapshot| !snapshot.state.is_busy() || snapshot.access != WriteAccess::Writable);
    drop(idle.await);
}
