//! Finds a running scheduler whose class and flags are beyond the 4,096 bytes that a kernel before 4.2 shows.

use super::machine::FoundScheduler;
use crate::{aurora_commands::survey::DiscoveredService, discover::connect::command_stdout};
use actions::kinds::service::{
    managers::main_pid,
    signs::{is_descendant, lock_file_path},
};
use hosts::{Host, ProcessInfo};
use runbook::{inventory::ManagedService, text::Text};

/// Returns the process that the service manager names, or that has locked the log. `files` are from the host's files.
pub(super) async fn find(
    host: &dyn Host,
    all: &[ProcessInfo],
    files: &FoundScheduler,
) -> Option<i32> {
    let cut: Vec<i32> = all
        .iter()
        .filter(|process| process.may_be_truncated())
        .map(|process| process.pid)
        .collect();
    if cut.is_empty() {
        return None;
    }
    let main = managers_process(host, files).await;
    let holder = match files.facts.text("log_dir") {
        Some(log) => host.lock_holder(&lock_file_path(&log)).await.ok().flatten(),
        None => None,
    };
    cut.into_iter()
        .find(|pid| holder == Some(*pid) || main.is_some_and(|main| is_descendant(all, *pid, main)))
}

async fn managers_process(host: &dyn Host, files: &FoundScheduler) -> Option<i32> {
    let service = files
        .service
        .as_ref()
        .and_then(DiscoveredService::on_host)?;
    let managed = ManagedService {
        manager: service.manager,
        unit: Text(service.unit),
        program: service.program.into_iter().map(Text).collect(),
        dir: None,
    };
    let command = managed.pid_command()?;
    let argv: Vec<&str> = command.iter().map(Text::as_str).collect();
    main_pid(managed.manager, &command_stdout(host, &argv).await.ok()?)
}
