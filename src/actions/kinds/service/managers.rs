//! Parses the status output of service managers.
//!
//! A service that is starting, stopping or about to restart is neither running nor stopped, and is reported as
//! such.

use hosts::{ProgramEnd, RunResult};
use runbook::inventory::ServiceManager;

/// Exit code of a status command for a running service (LSB).
const EXIT_RUNNING: i32 = 0;
/// Exit code of a status command for a stopped service (LSB).
const EXIT_STOPPED: i32 = 3;

/// State of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServiceState {
    Running,
    /// It is stopped and will not be restarted.
    Stopped,
    /// Starting, stopping or about to restart, with the manager's description.
    Changing(String),
    /// The output shows no state.
    Unknown(String),
}

/// Interprets the output of a status command.
pub fn parse_state(manager: Option<ServiceManager>, ran: &RunResult) -> ServiceState {
    let ProgramEnd::Exited(code) = ran.end else {
        return ServiceState::Unknown(format!("{:?}", ran.end));
    };
    let text = String::from_utf8_lossy(&ran.stdout);
    match manager {
        None => state_from_exit_code(code),
        Some(ServiceManager::Sysv) => parse_sysv(&text, code),
        Some(ServiceManager::Systemd) => parse_systemd(&text, code),
        Some(ServiceManager::Upstart) => parse_upstart(&text, code),
        Some(ServiceManager::Runit) => parse_runit(&text, code),
        Some(ServiceManager::Supervisor) => parse_supervisor(&text, code),
    }
}

/// True if the manager never calls a service stopped between two restarts, so that one answer is enough.
pub fn shows_coming_restart(manager: Option<ServiceManager>) -> bool {
    matches!(
        manager,
        Some(ServiceManager::Systemd | ServiceManager::Upstart | ServiceManager::Runit)
    )
}

/// Reads the answer to a manager's `pid_command`.
pub fn main_pid(manager: ServiceManager, answer: &str) -> Option<i32> {
    let label = match manager {
        ServiceManager::Systemd => "MainPID=",
        ServiceManager::Upstart => ", process ",
        ServiceManager::Runit => "(pid ",
        ServiceManager::Supervisor => " pid ",
        ServiceManager::Sysv => return None,
    };
    // runit names its logger after a semicolon.
    let own = answer.split(['\n', ';']).next()?;
    let number = own
        .split_once(label)?
        .1
        .split(|c: char| !c.is_ascii_digit())
        .next()?;
    number.parse().ok().filter(|pid| *pid > 1)
}

fn state_from_exit_code(code: i32) -> ServiceState {
    match code {
        EXIT_RUNNING => ServiceState::Running,
        EXIT_STOPPED => ServiceState::Stopped,
        other => ServiceState::Unknown(format!("exit code {other}")),
    }
}

/// In the LSB, 1 and 2 mean that the program is dead but left its pid file or lock, which some scripts never
/// remove. Some scripts also use these codes for other errors, so the text must confirm it.
fn parse_sysv(text: &str, code: i32) -> ServiceState {
    let died = matches!(code, 1 | 2)
        && ["dead", "not running", "is stopped"]
            .iter()
            .any(|words| text.contains(words));
    if died {
        ServiceState::Stopped
    } else {
        state_from_exit_code(code)
    }
}

fn unrecognized_output(text: &str, code: i32) -> ServiceState {
    let first = text.lines().next().unwrap_or_default();
    ServiceState::Unknown(format!(
        "exit code {code}: {:?}",
        first.chars().take(120).collect::<String>()
    ))
}

/// Returns the value of a property from `systemctl show`.
pub fn systemd_property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
        .map(str::trim)
}

fn parse_systemd(text: &str, code: i32) -> ServiceState {
    let (Some(active), Some(load)) = (
        systemd_property(text, "ActiveState"),
        systemd_property(text, "LoadState"),
    ) else {
        return unrecognized_output(text, code);
    };
    let sub = systemd_property(text, "SubState").unwrap_or_default();
    match (active, load) {
        (_, "not-found" | "bad-setting" | "error") if active != "active" => {
            ServiceState::Unknown(format!("systemd has no such unit: it is {load}"))
        }
        ("active" | "reloading", _) => ServiceState::Running,
        ("inactive" | "failed", _) => ServiceState::Stopped,
        _ => ServiceState::Changing(format!("{active} ({sub})")),
    }
}

/// Parses `aurora-scheduler start/running, process 812`: the goal and the state.
fn parse_upstart(text: &str, code: i32) -> ServiceState {
    let first = text.lines().next().unwrap_or_default();
    let goal_and_state = first
        .split_whitespace()
        .find(|word| word.contains('/') && !word.starts_with('/'));
    let Some((goal, state)) =
        goal_and_state.and_then(|word| word.trim_end_matches(',').split_once('/'))
    else {
        return unrecognized_output(text, code);
    };
    match (goal, state) {
        ("start", "running") => ServiceState::Running,
        ("stop", "waiting") => ServiceState::Stopped,
        ("start" | "stop", _) => ServiceState::Changing(format!("{goal}/{state}")),
        _ => unrecognized_output(text, code),
    }
}

/// Parses `run: /etc/service/x: (pid 812) 5s` and `down: …: 3s, normally up`, with `want down` or `want up`
/// during a change.
fn parse_runit(text: &str, code: i32) -> ServiceState {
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
            ServiceState::Changing("it runs, but has been told to stop".to_owned())
        }
        "run" => ServiceState::Running,
        "down" if notes.contains(&"want up") => {
            ServiceState::Changing("it is down, but is about to start again".to_owned())
        }
        "down" => ServiceState::Stopped,
        "finish" => ServiceState::Changing("it has ended, and its finish script runs".to_owned()),
        _ => unrecognized_output(text, code),
    }
}

/// Parses `scheduler   RUNNING   pid 812, uptime 0:00:05`, one line per process of a group.
fn parse_supervisor(text: &str, code: i32) -> ServiceState {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let states: Vec<&str> = lines
        .map(|line| line.split_whitespace().nth(1).unwrap_or_default())
        .collect();
    if let Some(state) = states
        .iter()
        .find(|state| matches!(**state, "STARTING" | "BACKOFF" | "STOPPING"))
    {
        return ServiceState::Changing((*state).to_owned());
    }
    let running = states.iter().filter(|state| **state == "RUNNING").count();
    let stopped = states
        .iter()
        .filter(|state| matches!(**state, "STOPPED" | "EXITED" | "FATAL"))
        .count();
    match (running, stopped) {
        _ if states.is_empty() || running + stopped < states.len() => {
            unrecognized_output(text, code)
        }
        (_, 0) => ServiceState::Running,
        (0, _) => ServiceState::Stopped,
        _ => ServiceState::Changing(states.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_running_service_has_a_main_process() {
        use ServiceManager::{Runit, Supervisor, Systemd, Upstart};
        for (manager, answer, pid) in [
            (Systemd, "MainPID=812\n", Some(812)),
            (Systemd, "MainPID=0\n", None),
            (Upstart, "aurora start/running, process 812\n", Some(812)),
            (Upstart, "aurora stop/waiting\n", None),
            (
                Runit,
                "run: aurora: (pid 812) 5s; run: log: (pid 7) 9s\n",
                Some(812),
            ),
            (Runit, "down: aurora: 5s; run: log: (pid 7) 9s\n", None),
            (
                Supervisor,
                "aurora   RUNNING   pid 812, uptime 0:00:05\n",
                Some(812),
            ),
        ] {
            assert_eq!(main_pid(manager, answer), pid, "{answer}");
        }
    }

    fn ran(code: i32, stdout: &str) -> RunResult {
        let stdout = stdout.as_bytes().to_vec();
        RunResult {
            end: ProgramEnd::Exited(code),
            stdout,
            stdout_truncated: false,
            stderr: Vec::new(),
            output_left_open: false,
        }
    }

    #[test]
    #[expect(clippy::too_many_lines, reason = "a table")]
    fn the_status_output_of_each_manager_is_parsed() {
        use ServiceManager::{Runit, Supervisor, Systemd, Sysv, Upstart};
        use ServiceState::{Running, Stopped};
        let between = |words: &str| ServiceState::Changing(words.to_owned());
        let unknown = |code: i32| ServiceState::Unknown(format!("exit code {code}"));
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
            (Some(Sysv), 1, "aurora is stopped", Stopped),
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
                parse_state(manager, &ran(code, text)),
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
                matches!(
                    parse_state(Some(manager), &ran(code, &text)),
                    ServiceState::Unknown(_)
                ),
                "{manager:?} {text:?}"
            );
        }
        let killed = RunResult {
            end: ProgramEnd::TimedOut,
            ..ran(0, "")
        };
        assert!(matches!(
            parse_state(None, &killed),
            ServiceState::Unknown(_)
        ));
    }
}
