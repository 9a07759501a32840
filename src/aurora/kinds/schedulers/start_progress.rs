//! Tells a start that has failed from a slow one, by the scheduler's processes and by what it has logged since.
//!
//! One look cannot show that a supervisor restarts a process, or that a log grows. Earlier looks are therefore remembered,
//! but only in memory: after a resume, the start gets its time again.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::time::{Instant, timeout};

use super::log_mark::{LogMark, NEW_BYTES_MAX};
use actions::{
    kinds::{Service, process::find_processes},
    prelude::*,
};
use hosts::lock;
use logs::logscan::{StartOutput, StartStage};

/// Several gates ask at the same time, and each look starts processes on a host that is busy with the start.
pub(super) const LOOK_INTERVAL: Duration = Duration::from_secs(2);
/// A log that is slow to read must not delay the start for longer.
const MARK_MAX: Duration = Duration::from_secs(5);
/// A service manager may need a moment until it has a process.
const APPEARS_WITHIN: Duration = Duration::from_secs(5);
/// A scheduler that ends again after this time does not only wait for its predecessor's port or lock.
const FAILS_AGAIN_AFTER: Duration = Duration::from_secs(8);
/// Aurora's packages restart a scheduler after 20 seconds.
const RESTARTED_WITHIN: Duration = Duration::from_secs(25);
/// A process that lives this long after the last failure is a new start, and no further round of a loop.
const RECOVERED_AFTER: Duration = Duration::from_mins(1);
/// On a busy host, a healthy start has been silent for 82 seconds.
const SILENCE_MAX: Duration = Duration::from_mins(3);
/// After this time a start is no longer called slow, so that an unattended run ends.
const START_MS_MAX: i64 = 60 * 60_000;

outputs! {
    /// The moment before a scheduler is started.
    pub(crate) struct StartMark {
        at_ms: i64,
        service: String,
        log: String,
        /// `None` if the log cannot be read.
        end: Option<LogMark>,
    }
}

/// What has become of a start.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) enum Progress {
    /// The scheduler has ended, and no later process has come further.
    Failed { error: String, is_final: bool },
    /// The same process runs, and its log grows.
    Starting(String),
    /// It leads, and waits for the other replicas.
    WithoutQuorum,
    /// It is up, or nothing is known.
    #[default]
    Unremarkable,
}

/// The history of each start, by its host and its time.
#[derive(Default)]
struct Histories(Mutex<BTreeMap<(HostName, i64), SharedHistory>>);

type SharedHistory = Arc<tokio::sync::Mutex<History>>;

impl StartMark {
    pub async fn now(context: &Context<'_>, log: &Text, service: &Text) -> Self {
        let limit = MARK_MAX.min(context.time_left() / 2);
        let end = timeout(limit, LogMark::at_end(context, log.as_str())).await;
        Self {
            at_ms: jiff::Timestamp::now().as_millisecond(),
            service: service.0.clone(),
            log: log.0.clone(),
            end: end.ok().and_then(Result::ok),
        }
    }

    /// False if a person has done the step by hand, so that it has no outputs.
    pub fn is_noted(&self) -> bool {
        !self.service.is_empty()
    }

    /// Looks at the host of the context.
    pub async fn progress(&self, context: &Context<'_>) -> Progress {
        let histories = context.env.caches.of::<Histories>();
        let key = (context.host_name.clone(), self.at_ms);
        let history = Arc::clone(lock(&histories.0).entry(key).or_default());
        let mut history = history.lock().await;
        if let Some((at, progress)) = &history.newest
            && at.elapsed() < LOOK_INTERVAL
        {
            return progress.clone();
        }
        let progress = match self.look(context).await {
            Some(look) => history.add(&look, Instant::now()),
            None => Progress::Unremarkable,
        };
        history.newest = Some((Instant::now(), progress.clone()));
        progress
    }

    /// The log is read last, so that it has the last words of a process that is gone.
    async fn look(&self, context: &Context<'_>) -> Option<Look> {
        let service = Text(self.service.clone());
        let processes = find_processes(context, context.host_name, &service).await;
        let process = match processes {
            Ok(found) if found.alive.is_empty() => absence(context, service).await,
            Ok(found) => Process::Runs(found.alive.iter().map(|process| process.pid).collect()),
            Err(_) => Process::Unseen,
        };
        let bytes = match &self.end {
            Some(end) => Some(end.read_after(context, &self.log).await.ok()?),
            None => None,
        };
        Some(Look {
            process,
            output: StartOutput::read(bytes.as_deref().unwrap_or_default()),
            logged_bytes: bytes.map(|bytes| bytes.len()),
            is_old: jiff::Timestamp::now().as_millisecond() - self.at_ms > START_MS_MAX,
        })
    }
}

/// Asks the service manager about a scheduler without a process.
async fn absence(context: &Context<'_>, service: Text) -> Process {
    let status = Service::Running(service);
    match ActionImpl::check(&status, context).await {
        Ok(report) if report.finding == Finding::Fails => Process::Gone,
        _ => Process::Unseen,
    }
}

#[derive(Debug, PartialEq)]
enum Process {
    Runs(Vec<i32>),
    /// None is found, but the service may run, such as a script that has yet to start Java.
    Unseen,
    Gone,
}

struct Look {
    process: Process,
    output: StartOutput,
    /// `None` without a log.
    logged_bytes: Option<usize>,
    is_old: bool,
}

/// What the earlier looks at one start have shown.
#[derive(Default)]
struct History {
    newest: Option<(Instant, Progress)>,
    began_at: Option<Instant>,
    pids: Vec<i32>,
    has_lost_process: bool,
    /// The processes that have logged their end, and yet run.
    hung_pids: Vec<i32>,
    newest_line: String,
    grew_at: Option<Instant>,
    logged_ends: usize,
    /// When an end was first noticed, and when last.
    ended: Option<(Instant, Instant)>,
}

impl History {
    fn add(&mut self, look: &Look, now: Instant) -> Progress {
        self.remember(look, now);
        if self.has_recovered(&look.output, now) {
            self.ended = None;
        }
        let Some((first, last)) = self.ended else {
            return self.without_end(look, now);
        };
        let stays_down = self.pids.is_empty() || self.hangs(&look.output);
        let is_final =
            last - first >= FAILS_AGAIN_AFTER || stays_down && now - last >= RESTARTED_WITHIN;
        Progress::Failed {
            error: describe_end(look),
            is_final: is_final && !look.output.has_failed_as_leader,
        }
    }

    fn remember(&mut self, look: &Look, now: Instant) {
        let has_grown = look.output.newest_line != self.newest_line;
        let pids = match &look.process {
            Process::Runs(pids) => pids.clone(),
            Process::Unseen | Process::Gone => Vec::new(),
        };
        let is_lost = !self.pids.is_empty() && !pids.iter().any(|pid| self.pids.contains(pid));
        let is_overdue = now - *self.began_at.get_or_insert(now) >= APPEARS_WITHIN;
        // A process can be too short-lived for any look.
        let is_gone =
            look.process == Process::Gone && (has_grown || is_overdue && self.ended.is_none());
        let has_logged_end = look.output.ends > self.logged_ends;
        if is_lost || is_gone || has_logged_end {
            self.ended = Some((self.ended.map_or(now, |(first, _)| first), now));
        }
        if has_logged_end && !is_lost {
            self.hung_pids.clone_from(&pids);
        }
        if has_grown {
            self.grew_at = Some(now);
        }
        self.has_lost_process |= is_lost;
        self.newest_line.clone_from(&look.output.newest_line);
        self.logged_ends = look.output.ends;
        self.pids = pids;
    }

    fn hangs(&self, output: &StartOutput) -> bool {
        output.stage == StartStage::Ended && self.pids == self.hung_pids
    }

    /// True if a process runs that is not expected to end like those before it.
    fn has_recovered(&self, output: &StartOutput, now: Instant) -> bool {
        let Some((_, last)) = self.ended else {
            return false;
        };
        if self.pids.is_empty() || self.hangs(output) || output.has_failed_as_leader {
            return false;
        }
        match output.stage {
            StartStage::Launching | StartStage::Ended if output.error().is_some() => {
                now - last >= RECOVERED_AFTER
            }
            // A launcher may hand over to another process.
            StartStage::Launching | StartStage::Ended => {
                !self.has_lost_process || now - last >= FAILS_AGAIN_AFTER
            }
            StartStage::Standing
            | StartStage::Loading
            | StartStage::WithoutQuorum
            | StartStage::Stuck
            | StartStage::Loaded => true,
        }
    }

    fn without_end(&self, look: &Look, now: Instant) -> Progress {
        let output = &look.output;
        // The lines that show the end of the start may be among those that were not read.
        let is_complete = look.logged_bytes < Some(NEW_BYTES_MAX as usize / 2);
        let is_under_way = match output.stage {
            StartStage::Launching | StartStage::Ended => is_complete,
            StartStage::Loading => true,
            StartStage::WithoutQuorum => return Progress::WithoutQuorum,
            StartStage::Standing | StartStage::Stuck | StartStage::Loaded => false,
        };
        let grows = self.grew_at.is_some_and(|at| now - at < SILENCE_MAX);
        match (output.error(), output.last_line()) {
            // A script may start it again and again, while the service runs.
            (Some(error), _) if is_under_way && self.pids.is_empty() => Progress::Failed {
                error: format!("no process is found, and its log says: {error}"),
                is_final: false,
            },
            (_, Some(line)) if is_under_way && grows && !look.is_old => Progress::Starting(
                format!("it is still starting, and its log grows (last line: {line})"),
            ),
            _ => Progress::Unremarkable,
        }
    }
}

fn describe_end(look: &Look) -> String {
    match (look.output.error(), look.output.last_line()) {
        (Some(error), _) => format!("it has ended: {error}"),
        (None, Some(line)) => format!("it has ended, and its last line is: {line}"),
        (None, None) if look.logged_bytes.is_some() => {
            "it has ended, and has logged nothing: ask its service manager why".to_owned()
        }
        (None, None) => {
            "it has ended, and Firstlight cannot read its log: read its output".to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGINS: &str = "I0104 12:19:35.757 [main, log] Logging initialized\n";
    const OPENS: &str = "I0104 12:21:31.097 [main, StateMachine] SchedulerLifecycle state machine transition PREPARING_STORAGE -> STORAGE_PREPARED\n";
    const ELECTED: &str =
        "I0104 12:21:32.000 [Leader-0, SchedulerLifecycle] Elected as leading scheduler!\n";
    const CRASHES: &str = "F0104 12:21:33.000000 7 log.cpp:1] Check failed: something\n";
    const KNOWN: &str = "Error: Could not find or load main class Main\n";
    const UNKNOWN: &str = "E0104 12:19:36.000 [main, Ldap] The directory is on fire\n";

    /// Each look has its second, its process (0 if it is gone), the new lines, and the expected result.
    #[track_caller]
    fn check(looks: &[(u64, i32, &str, &str)]) {
        let (mut history, mut log, began) = (History::default(), String::new(), Instant::now());
        for (second, pid, lines, expected) in looks {
            log.push_str(lines);
            let look = Look {
                process: match pid {
                    0 => Process::Gone,
                    pid => Process::Runs(vec![*pid]),
                },
                output: StartOutput::read(log.as_bytes()),
                logged_bytes: Some(log.len()),
                is_old: false,
            };
            let found = match history.add(&look, began + Duration::from_secs(*second)) {
                Progress::Failed { is_final: true, .. } => "final",
                Progress::Failed { .. } => "failed",
                Progress::Starting(_) => "starting",
                Progress::WithoutQuorum => "no quorum",
                Progress::Unremarkable => "",
            };
            assert_eq!(found, *expected, "after {second} seconds");
        }
    }

    #[test]
    fn a_start_is_slow_while_its_log_grows_and_it_is_not_up() {
        check(&[
            (1, 7, "", ""),
            (11, 7, BEGINS, "starting"),
            (120, 7, "", "starting"),
            (200, 7, "", ""),
            (210, 7, UNKNOWN, "starting"),
            (220, 7, OPENS, ""),
            (230, 7, ELECTED, "starting"),
        ]);
    }

    #[test]
    fn requests_are_no_progress_and_a_leader_without_a_quorum_is_called_that() {
        let request = |second| {
            format!(
                "I0105 12:33:{second}.101 [qtp2045246215-37, RequestLog] 10.70.0.1 - - \"GET /vars.json HTTP/1.1\" 200 18332\n"
            )
        };
        check(&[
            (1, 7, BEGINS, "starting"),
            (100, 7, &request(26), "starting"),
            (200, 7, &request(27), ""),
        ]);
        let tries = "I0105 12:33:24.079583 93450 log.cpp:554] Attempting to start the writer\n";
        let writes =
            "I0105 12:34:24.079583 93450 log.cpp:570] Writer started with ending position 7\n";
        check(&[
            (1, 7, &[OPENS, ELECTED, tries].concat(), "starting"),
            (16, 7, tries, "starting"),
            (31, 7, tries, "no quorum"),
            (32, 7, &request(26), "no quorum"),
            (60, 7, writes, "starting"),
        ]);
    }

    #[test]
    fn a_loop_of_restarts_is_no_slow_start_although_its_log_grows() {
        check(&[
            (1, 7, BEGINS, "starting"),
            (3, 8, UNKNOWN, "failed"),
            (5, 8, BEGINS, "failed"),
            (12, 9, UNKNOWN, "final"),
            // Somebody has repaired it.
            (80, 9, BEGINS, "starting"),
            (90, 9, OPENS, ""),
        ]);
    }

    #[test]
    fn one_failure_is_final_only_if_no_supervisor_repeats_the_start() {
        check(&[(1, 0, UNKNOWN, "failed"), (30, 0, "", "final")]);
        check(&[(1, 7, KNOWN, "failed"), (30, 7, "", "final")]);
        check(&[
            (1, 0, KNOWN, "failed"),
            (22, 8, BEGINS, "failed"),
            (50, 8, "", "failed"),
            (55, 8, OPENS, ""),
        ]);
    }

    #[test]
    fn a_process_may_appear_late() {
        check(&[
            (1, 0, "", ""),
            (7, 0, "", "failed"),
            (8, 7, BEGINS, "starting"),
        ]);
    }

    #[test]
    fn the_next_leader_may_load_the_log() {
        let round = [OPENS, ELECTED, CRASHES].concat();
        check(&[
            (1, 0, &round, "failed"),
            (30, 0, &round, "failed"),
            (40, 9, OPENS, "failed"),
        ]);
    }
}
