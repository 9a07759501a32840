//! Parses the status output of service managers.
//!
//! A service that is starting, stopping or about to restart is neither running nor stopped, and is reported as
//! such.

use hosts::{End, Ran};
use runbook::inventory::Manager;

/// Exit code of a status command for a running service (LSB).
const RUNS: i32 = 0;
/// Exit code of a status command for a stopped service (LSB).
const RUNS_NOT: i32 = 3;

/// State of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    Running,
    /// It is stopped and will not be restarted.
    Stopped,
    /// Starting, stopping or about to restart, with the manager's description.
    Between(String),
    /// The output shows no state.
    Unknown(String),
}

/// Interprets the output of a status command.
pub(super) fn state(manager: Option<Manager>, ran: &Ran) -> State {
    let End::Exited(code) = ran.end else {
        return State::Unknown(format!("{:?}", ran.end));
    };
    let text = String::from_utf8_lossy(&ran.stdout);
    match manager {
        None => by_code(code),
        Some(Manager::Sysv) => sysv(&text, code),
        Some(Manager::Systemd) => systemd(&text, code),
        Some(Manager::Upstart) => upstart(&text, code),
        Some(Manager::Runit) => runit(&text, code),
        Some(Manager::Supervisor) => supervisor(&text, code),
    }
}

fn by_code(code: i32) -> State {
    match code {
        RUNS => State::Running,
        RUNS_NOT => State::Stopped,
        other => State::Unknown(format!("exit code {other}")),
    }
}

/// In the LSB, 1 and 2 mean that the program is dead but left its pid file or lock, which some scripts never
/// remove. Some scripts also use these codes for other errors, so the text must confirm it.
fn sysv(text: &str, code: i32) -> State {
    let died = matches!(code, 1 | 2)
        && ["dead", "not running"]
            .iter()
            .any(|words| text.contains(words));
    if died { State::Stopped } else { by_code(code) }
}

fn unsaid(text: &str, code: i32) -> State {
    let first = text.lines().next().unwrap_or_default();
    State::Unknown(format!(
        "exit code {code}: {:?}",
        first.chars().take(120).collect::<String>()
    ))
}

/// Returns the value of a property from `systemctl show`.
pub(super) fn property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
        .map(str::trim)
}

fn systemd(text: &str, code: i32) -> State {
    let (Some(active), Some(load)) = (property(text, "ActiveState"), property(text, "LoadState"))
    else {
        return unsaid(text, code);
    };
    let sub = property(text, "SubState").unwrap_or_default();
    match (active, load) {
        (_, "not-found" | "bad-setting" | "error") if active != "active" => {
            State::Unknown(format!("systemd has no such unit: it is {load}"))
        }
        ("active" | "reloading", _) => State::Running,
        ("inactive" | "failed", _) => State::Stopped,
        _ => State::Between(format!("{active} ({sub})")),
    }
}

/// Parses `aurora-scheduler start/running, process 812`: the goal and the state.
fn upstart(text: &str, code: i32) -> State {
    let first = text.lines().next().unwrap_or_default();
    let goal_and_state = first
        .split_whitespace()
        .find(|word| word.contains('/') && !word.starts_with('/'));
    let Some((goal, state)) =
        goal_and_state.and_then(|word| word.trim_end_matches(',').split_once('/'))
    else {
        return unsaid(text, code);
    };
    match (goal, state) {
        ("start", "running") => State::Running,
        ("stop", "waiting") => State::Stopped,
        ("start" | "stop", _) => State::Between(format!("{goal}/{state}")),
        _ => unsaid(text, code),
    }
}

/// Parses `run: /etc/service/x: (pid 812) 5s` and `down: …: 3s, normally up`, with `want down` or `want up`
/// during a change.
fn runit(text: &str, code: i32) -> State {
    let service_line = text
        .lines()
        .next()
        .unwrap_or_default()
        .split("; run: log")
        .next()
        .unwrap_or_default();
    let service_line = service_line.split("; down: log").next().unwrap_or_default();
    let word = service_line.split(':').next().unwrap_or_default();
    let notes: Vec<&str> = service_line.split(", ").map(str::trim).collect();
    match word {
        "run" if notes.contains(&"want down") => {
            State::Between("it runs, but has been told to stop".to_owned())
        }
        "run" => State::Running,
        "down" if notes.contains(&"want up") => {
            State::Between("it is down, but is about to start again".to_owned())
        }
        "down" => State::Stopped,
        "finish" => State::Between("it has ended, and its finish script runs".to_owned()),
        _ => unsaid(text, code),
    }
}

/// Parses `scheduler   RUNNING   pid 812, uptime 0:00:05`, one line per process of a group.
fn supervisor(text: &str, code: i32) -> State {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let states: Vec<&str> = lines
        .map(|line| line.split_whitespace().nth(1).unwrap_or_default())
        .collect();
    if let Some(state) = states
        .iter()
        .find(|state| matches!(**state, "STARTING" | "BACKOFF" | "STOPPING"))
    {
        return State::Between((*state).to_owned());
    }
    let running = states.iter().filter(|state| **state == "RUNNING").count();
    let stopped = states
        .iter()
        .filter(|state| matches!(**state, "STOPPED" | "EXITED" | "FATAL"))
        .count();
    match (running, stopped) {
        _ if states.is_empty() || running + stopped < states.len() => unsaid(text, code),
        (_, 0) => State::Running,
        (0, _) => State::Stopped,
        _ => State::Between(states.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ran(code: i32, stdout: &str) -> Ran {
        let stdout = stdout.as_bytes().to_vec();
        Ran {
            end: End::Exited(code),
            stdout,
            stdout_cut: false,
            stderr: Vec::new(),
            held: false,
        }
    }

    #[test]
    #[expect(clippy::too_many_lines, reason = "a table")]
    fn each_manager_is_understood_in_its_own_words() {
        use Manager::{Runit, Supervisor, Systemd, Sysv, Upstart};
        use State::{Running, Stopped};
        let between = |words: &str| State::Between(words.to_owned());
        let unknown = |code: i32| State::Unknown(format!("exit code {code}"));
        let systemd = |load: &str, active: &str, sub: &str| {
            format!("LoadState={load}\nActiveState={active}\nSubState={sub}\n")
        };
        let stopping = "it runs, but has been told to stop";
        let again = "it is down, but is about to start again";
        for (manager, code, text, expected) in [
            (None, 0, "", Running),
            (None, 3, "", Stopped),
            (None, 1, "", unknown(1)),
            (Some(Sysv), 0, "aurora (pid 812) is running...", Running),
            (Some(Sysv), 3, "aurora is stopped", Stopped),
            (Some(Sysv), 1, "aurora dead but pid file exists", Stopped),
            (Some(Sysv), 2, "aurora dead but subsys locked", Stopped),
            (Some(Sysv), 2, "Usage: aurora start|stop", unknown(2)),
            (None, 2, "dead", unknown(2)),
            (
                Some(Systemd),
                0,
                &systemd("loaded", "active", "running"),
                Running,
            ),
            (
                Some(Systemd),
                0,
                &systemd("loaded", "inactive", "dead"),
                Stopped,
            ),
            (
                Some(Systemd),
                0,
                &systemd("loaded", "failed", "failed"),
                Stopped,
            ),
            (
                Some(Systemd),
                0,
                &systemd("masked", "inactive", "dead"),
                Stopped,
            ),
            (
                Some(Systemd),
                0,
                &systemd("loaded", "activating", "auto-restart"),
                between("activating (auto-restart)"),
            ),
            (
                Some(Systemd),
                0,
                &systemd("loaded", "deactivating", "stop-sigterm"),
                between("deactivating (stop-sigterm)"),
            ),
            (
                Some(Upstart),
                0,
                "aurora-scheduler start/running, process 812\n",
                Running,
            ),
            (Some(Upstart), 0, "aurora-scheduler stop/waiting\n", Stopped),
            (
                Some(Upstart),
                0,
                "aurora-scheduler start/post-stop, process 90\n",
                between("start/post-stop"),
            ),
            (
                Some(Upstart),
                0,
                "aurora-scheduler stop/killed, process 90\n",
                between("stop/killed"),
            ),
            (
                Some(Runit),
                0,
                "run: /etc/service/a: (pid 812) 5s\n",
                Running,
            ),
            (
                Some(Runit),
                0,
                "run: a: (pid 812) 5s; run: log: (pid 9) 7s, want down\n",
                Running,
            ),
            (
                Some(Runit),
                0,
                "run: a: (pid 812) 5s, want down, got TERM\n",
                between(stopping),
            ),
            (Some(Runit), 0, "down: a: 3s, normally up\n", Stopped),
            (
                Some(Runit),
                0,
                "down: a: 0s, normally up, want up\n",
                between(again),
            ),
            (
                Some(Supervisor),
                0,
                "a   RUNNING   pid 812, uptime 0:00:05\n",
                Running,
            ),
            (
                Some(Supervisor),
                3,
                "a   STOPPED   Nov 30 03:04 AM\n",
                Stopped,
            ),
            (
                Some(Supervisor),
                3,
                "a   FATAL     Exited too quickly\n",
                Stopped,
            ),
            (
                Some(Supervisor),
                3,
                "a   BACKOFF   Exited too quickly\n",
                between("BACKOFF"),
            ),
            (
                Some(Supervisor),
                3,
                "g:a RUNNING pid 8\ng:b STOPPED x\n",
                between("RUNNING, STOPPED"),
            ),
        ] {
            assert_eq!(
                state(manager, &ran(code, text)),
                expected,
                "{manager:?} {text:?}"
            );
        }
        for (manager, code, text) in [
            (Systemd, 0, systemd("not-found", "inactive", "dead")),
            (
                Systemd,
                1,
                "Failed to connect to bus: No such file or directory\n".to_owned(),
            ),
            (Upstart, 1, "initctl: Unknown job: aurora\n".to_owned()),
            (
                Runit,
                1,
                "fail: a: unable to change to service directory: file does not exist\n".to_owned(),
            ),
            (Supervisor, 4, "a: ERROR (no such process)\n".to_owned()),
            (Supervisor, 4, "unix:///x.sock no such file\n".to_owned()),
        ] {
            assert!(
                matches!(state(Some(manager), &ran(code, &text)), State::Unknown(_)),
                "{manager:?} {text:?}"
            );
        }
        let killed = Ran {
            end: End::TimedOut,
            ..ran(0, "")
        };
        assert!(matches!(state(None, &killed), State::Unknown(_)));
    }
}
