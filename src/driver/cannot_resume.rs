//! Refuses to resume a session that needs a retired key or kind, and says how to finish it.

use anyhow::Result;

use crate::{exit::Exit, locate::NO_INVENTORY, sessions::repairs_on_return};
use runbook::{kind::Role, model::HostName, plan::describe_on, retired::Retired, shipped};
use session::State;
use text::{clean, compose::JoinExt as _, shell::shell_quote, units::release};
use ui::report::{StatusReport, Subject};

/// A session can go back to any step, so it makes no difference where its runbook has the key or the kind.
pub fn ensure_resumable(state: &State) -> Result<()> {
    let of_undo = state
        .open_changes()
        .filter_map(|entry| entry.kind.retired());
    let mut needed: Vec<&Retired> = state
        .runbook()
        .retired
        .iter()
        .copied()
        .chain(of_undo)
        .collect();
    needed.retain(|retired| retired.is_needed());
    needed.sort_by_key(|retired| (release::parse(retired.last_release), retired.name));
    needed.dedup();
    let Some(oldest) = needed.first() else {
        return Ok(());
    };
    if state.is_over() {
        return Ok(());
    }
    let id = &state.session.opened.session;
    let mut lines = vec![
        format!(
            "session {id} was not resumed, because Firstlight {} no longer has what it needs: {}.",
            env!("CARGO_PKG_VERSION"),
            needed.iter().map(|retired| retired.describe()).joined(", ")
        ),
        format!(
            "Finish or abort it with Firstlight {}.",
            oldest.last_release
        ),
    ];
    let account = StatusReport::of_record(state, state.last_event_at);
    lines.extend(account.position());
    lines.push(String::new());
    lines.push("If you cannot use that release, end the session by hand:".to_owned());
    for (number, task) in (1..).zip(work_by_hand(state, &account)) {
        let mut parts = task.lines();
        lines.extend(parts.next().map(|first| format!("{number:>2}. {first}")));
        lines.extend(parts.map(|command| format!("      {command}")));
    }
    let shown = lines.iter().map(clean::line).joined("\n");
    Err(Exit::Journal.error(shown))
}

/// Lists the work in its order. A command has a line of its own.
///
/// An abort checks the data before it starts a service, and this list cannot. So it leaves every start to a diagnosis.
fn work_by_hand(state: &State, account: &StatusReport) -> Vec<String> {
    let id = &state.session.opened.session;
    let remains = &account.remains;
    let mut work = vec![format!("Read what it has done:\nfirstlight report {id}")];
    if let Some(step) = &account.summary.undecided {
        work.push(format!(
            "Find out whether {step} has happened. Undo NOTHING before you know, because that could destroy its result."
        ));
    }
    for (step, host) in &remains.half_done {
        work.push(format!(
            "“{step}” has stopped halfway on {host}. Check what it has left."
        ));
    }
    let mut undos = interrupted_changes(state);
    for change in remains.open() {
        let effect = if change.moves_back {
            Effect::MovesBack
        } else if change.lifts_block {
            Effect::LiftsBlock
        } else if change.starts_service {
            Effect::Starts
        } else {
            Effect::Other
        };
        let instruction = change.instruction.clone();
        undos.push(Undo {
            instruction,
            effect,
        });
    }
    let (starts, undos): (Vec<Undo>, Vec<Undo>) = undos
        .into_iter()
        .partition(|undo| matches!(undo.effect, Effect::LiftsBlock | Effect::Starts));
    let mut has_stopped = false;
    for undo in undos {
        // The changes before this one may need a service that runs.
        if undo.effect == Effect::MovesBack && !has_stopped {
            work.extend(stop_commands(state));
            has_stopped = true;
        }
        work.push(undo.instruction);
    }
    work.extend(account.labelled(&[Subject::NotUndone]));
    for change in &remains.stays {
        work.push(format!(
            "Check this, because Firstlight knows no undo for it: {change}"
        ));
    }
    work.extend(repairs_on_return(state));
    work.extend(unlock_command(state));
    if has_stopped || remains.stopped_service.is_some() || !starts.is_empty() {
        work.extend(how_to_start(state, starts));
    }
    work
}

/// The way back from one change.
struct Undo {
    instruction: String,
    effect: Effect,
}

/// What an undo does, as far as that decides its place in the list.
#[derive(PartialEq)]
enum Effect {
    MovesBack,
    LiftsBlock,
    Starts,
    Other,
}

/// The changes without a result, the newest first. No other change came after them.
fn interrupted_changes(state: &State) -> Vec<Undo> {
    let mut undos = Vec::new();
    for attempt in state.attempts.values().rev() {
        // An interrupted undo is still among the open changes.
        if attempt.kind.is_read_only() || attempt.undoes.is_some() {
            continue;
        }
        let describe = |kind| describe_on(kind, state.inventory(), &attempt.host);
        let mut instruction = format!(
            "MAY BE CHANGED on {} by “{}”, which was interrupted: {}. Check whether that has happened",
            attempt.host,
            state.step_title(&attempt.step),
            describe(&attempt.kind)
        );
        let inverse = attempt.inverse.as_ref();
        if let Some(inverse) = inverse {
            instruction.push_str("; if so, undo it:\n");
            instruction.push_str(&inverse.undo_command().unwrap_or_else(|| describe(inverse)));
        }
        let effect = match inverse.and_then(|inverse| inverse.role()) {
            Some(Role::Restores { .. }) => Effect::MovesBack,
            Some(Role::Blocks {
                is_release: true, ..
            }) => Effect::LiftsBlock,
            Some(Role::Starts(_)) => Effect::Starts,
            _ => Effect::Other,
        };
        undos.push(Undo {
            instruction,
            effect,
        });
    }
    undos
}

/// Stops each service that the session has stopped or started, on the included hosts.
fn stop_commands(state: &State) -> Vec<String> {
    let mut services: Vec<(&HostName, &str)> = state
        .service_changes
        .iter()
        .filter(|change| state.exclusion(&change.host).is_none())
        .map(|change| (&change.host, change.service.as_str()))
        .collect();
    services.sort();
    services.dedup();
    let mut tasks = Vec::new();
    for (host, service) in services {
        if let Some(command) = state
            .inventory()
            .service_command_lines(host, service, "stop")
        {
            tasks.push(format!(
                "Before you move a directory, stop the service {service} on {host}:\n{command}"
            ));
        }
    }
    tasks
}

fn unlock_command(state: &State) -> Option<String> {
    let opened = &state.session.opened;
    (opened.inventory_name != NO_INVENTORY).then(|| {
        format!(
            "Remove its lock. It stays listed as unfinished: do not repeat these steps, and give a later `run` on this machine \
             `--beside`.\nfirstlight sessions --cluster {} --unlock {} --because 'ended by hand'",
            shell_quote(&opened.inventory_name),
            opened.session
        )
    })
}

/// `starts` are the undos that let a service start.
fn how_to_start(state: &State, starts: Vec<Undo>) -> Vec<String> {
    let opened = &state.session.opened;
    let warning = "Do NOT start a stopped service before you know that its data is complete.";
    let Some(shipped) = shipped::by_file(&opened.runbook_name) else {
        let mut tasks = vec![format!("{warning} Then start what has to run.")];
        tasks.extend(starts.into_iter().map(|undo| undo.instruction));
        return tasks;
    };
    let mut tasks = vec![format!(
        "{warning} Pause whatever could start it, such as Puppet: a new session cannot begin behind this one's block."
    )];
    let lifts = starts
        .into_iter()
        .filter(|undo| undo.effect == Effect::LiftsBlock);
    tasks.extend(lifts.map(|undo| undo.instruction));
    tasks.push(format!(
        "Begin a new session at once. It checks the data, and starts the cluster when that is safe. Answer n if it offers the \
         old one:\nfirstlight start {} --cluster {}",
        shipped.name,
        shell_quote(&opened.inventory_name)
    ));
    tasks
}
