//! `isolation`: proves on the running scheduler that it cannot reach the Mesos master.
//!
//! A flags file proves nothing, because the service may read another one. So the scheduler is started once while its log
//! directory is empty. Such a replica cannot vote, so no number of them can elect a leader that registers.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::{
    Replica,
    flags::running::StartedMaster,
    log::{
        initialize_log::remove_unused_log,
        log_path::{Evidence, wrong_start},
    },
    schedulers::start_progress::{Progress, StartMark},
};
use actions::{
    kinds::{Service, process::find_processes},
    prelude::*,
};

/// Longest wait until a started scheduler shows its flags.
const FLAGS_TIMEOUT: Duration = Duration::from_mins(1);
/// The part of the action's time that a slow start may take.
const SLOW_START_SHARE: f32 = 0.85;
const FIRST_LOOK: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

fields! {
    /// Whether a scheduler runs with the master address that isolates it.
    pub enum Isolation {
        /// Start the scheduler on an empty log directory, and read its flags. It keeps running. A blank log that another
        /// program has initialized is removed first, and any other log is refused. Outputs: `isolated` (`yes`, `no` or
        /// `unknown`), and `seen`.
        Try {
            /// The service.
            service: Text,
            /// The master address that isolates it.
            master: Text,
            /// Its address, for a process whose command line cannot be read.
            url: Text,
            /// Its log file, for the same purpose.
            log: Text,
            /// The directory of its replicated log.
            path: Text,
            /// The user that owns that directory.
            user: Text,
            /// True to start it as `service: start_held` does, if the service can run so.
            held: bool = default,
            /// The session; set automatically before the action runs.
            by: Option<Text> = default,
        },
        /// Remove the files that `try` has left in the directory. A log that was ever used is refused.
        Clear {
            /// The directory of the replicated log.
            path: Text,
            /// The user that owns it.
            user: Text,
        },
        /// Check: `try` has found the scheduler of this host isolated. Unknown if it has not run, or has seen no flags.
        Tried(String),
        /// Check: the running scheduler is isolated. It fails only if its flags prove the opposite.
        Running {
            /// The service.
            service: Text,
            /// The master address that isolates it.
            master: Text,
            /// Its address, for a process whose command line cannot be read.
            url: Text,
        },
    }
}

outputs! {
    struct Trial {
        isolated: Option<bool> as OrUnknown,
        seen: String,
        other_log: Option<String>,
        has_ended: Option<bool>,
    }
}

impl Spec for Isolation {
    fn change(&self) -> Option<ChangeSpec> {
        match self {
            Self::Try { .. } => Some(ChangeSpec::new("starts a service")),
            Self::Clear { .. } => Some(ChangeSpec::new("removes an unused log")),
            Self::Tried(_) | Self::Running { .. } => None,
        }
    }

    fn outputs(&self) -> OutputType {
        if matches!(self, Self::Try { .. }) {
            OutputType::of::<Trial>()
        } else {
            OutputType::NONE
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Try {
                service,
                master,
                path,
                ..
            } => format!(
                "start service {service} while {path} is empty, and see whether its master is {master}"
            ),
            Self::Clear { path, .. } => format!("remove what that start has left in {path}"),
            Self::Tried(_) => "the scheduler was isolated when it was started".to_owned(),
            Self::Running {
                service, master, ..
            } => {
                format!("{service} runs with no other master than {master}")
            }
        }
    }

    fn role(&self) -> Option<Role<'_>> {
        match self {
            Self::Try { service, .. } => Some(Role::Starts(service)),
            _ => None,
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::Try { held: true, by, .. } = self {
            by.get_or_insert(tag.into());
        }
    }

    fn clear_read_texts(&mut self) {
        if let Self::Try { log, .. } = self {
            log.0.clear();
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Tried(register) => read_as::<Trial>([register]),
            _ => Vec::new(),
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        match self {
            Self::Try { service, .. } => visit(&["try", "service"], Reference::Service(service)),
            Self::Running { service, .. } => {
                visit(&["running", "service"], Reference::Service(service));
            }
            Self::Clear { .. } | Self::Tried(_) => {}
        }
    }
}

impl ActionImpl for Isolation {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Tried(register) => {
                let Trial {
                    isolated,
                    seen,
                    other_log,
                    has_ended,
                } = context
                    .result_of(register, context.host_name)
                    .ok_or("Firstlight has not started it")?;
                if let Some(both) = other_log {
                    return Ok(Report::fails(wrong_start(&both)));
                }
                Ok(match isolated {
                    Some(true) => Report::passes(seen),
                    Some(false) => Report::fails(format!(
                        "{seen}, so it does not use the flags file of the inventory. With a new log it would orphan every \
                         task. Abort, correct flags_file, and start again"
                    )),
                    None if has_ended == Some(true) => {
                        Report::unknown(seen).with_cause(Cause::StartFailed { is_final: true })
                    }
                    None => Report::unknown(seen),
                })
            }
            Self::Running {
                service,
                master,
                url,
            } => {
                let started = StartedMaster::of_process(context, service, url).await?;
                Ok(if started.is(master) {
                    Report::passes(started.describe())
                } else {
                    Report::fails(format!("it is NOT ISOLATED: {}", started.describe()))
                })
            }
            Self::Try { .. } | Self::Clear { .. } => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Self::Try {
                service,
                master,
                url,
                log,
                path,
                user,
                held,
                by,
            } => {
                stop_earlier_try(context, service, path).await?;
                remove_unused_log(context, path, user).await?;
                let (logged_before, mark) = tokio::join!(
                    StartedMaster::in_log(context, log),
                    StartMark::now(context, log, service)
                );
                let start = if *held
                    && context
                        .env
                        .service(service)
                        .is_ok_and(runbook::inventory::ServiceTemplates::runs_held)
                {
                    Service::StartHeld {
                        service: service.clone(),
                        beside: path.clone(),
                        by: by.clone(),
                    }
                } else {
                    Service::Start(service.clone())
                };
                let found = match start.act(context).await {
                    Ok(_) => wait_for_flags(context, &mark, url, logged_before.ok()).await,
                    Err(ActionError::Failed(why)) => {
                        return match mark.progress(context).await {
                            Progress::Failed { error, .. } => failed(format!("{error}\n{why}")),
                            Progress::Starting(_)
                            | Progress::WithoutQuorum
                            | Progress::Unremarkable => failed(why),
                        };
                    }
                    Err(error) => return Err(error),
                };
                let (isolated, seen, has_ended) = match found {
                    Ok(started) => (Some(started.is(master)), started.describe(), None),
                    Err(NoFlags::Ended(error)) => (None, error, Some(true)),
                    Err(NoFlags::Hidden(why)) => {
                        (None, format!("it did not show its flags: {why}"), None)
                    }
                };
                let other_log = match Evidence::of_process(context, path, service, url).await {
                    Ok(Evidence::Other(both)) => Some(both),
                    _ => None,
                };
                Ok(Report::passes(&seen).with_outputs(
                    Trial {
                        isolated,
                        seen,
                        other_log,
                        has_ended,
                    }
                    .into(),
                ))
            }
            Self::Clear { path, user } => {
                remove_unused_log(context, path, user).await?;
                Ok(Report::passes(format!("{path} is empty")))
            }
            Self::Tried(_) | Self::Running { .. } => not_an_action(),
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        let would = || feasible(format!("would {}", self.describe()));
        Ok(self.change().map(|_| would()))
    }
}

/// Stops a scheduler that runs already, because it may have older flags. One whose log has data is left alone.
async fn stop_earlier_try(
    context: &Context<'_>,
    service: &Text,
    path: &Text,
) -> Result<(), ActionError> {
    let processes = find_processes(context, context.host_name, service).await;
    if processes.map_err(ActionError::Refused)?.alive.is_empty() {
        return Ok(());
    }
    let blank = Replica {
        blank: true,
        ..Replica::at(path.as_str())
    };
    let log = Probe::check(&blank, context).await;
    let log = log.map_err(ActionError::Refused)?;
    if log.finding != Finding::Holds {
        return refused(format!("{service} runs, and {}", log.seen));
    }
    let stop = Service::StopUnwatched(service.clone());
    stop.act(context).await.map(drop)
}

/// Why a started scheduler has shown no flags.
enum NoFlags {
    Ended(String),
    Hidden(String),
}

/// A log file counts only if it has changed, because its newest start may be an earlier one.
async fn wait_for_flags(
    context: &Context<'_>,
    mark: &StartMark,
    url: &Text,
    logged_before: Option<StartedMaster>,
) -> Result<StartedMaster, NoFlags> {
    let (service, log) = (Text(mark.service.clone()), Text(mark.log.clone()));
    let began = Instant::now();
    let usual = FLAGS_TIMEOUT.min(context.time_left() / 2);
    let longest = context.time_left().mul_f32(SLOW_START_SHARE);
    loop {
        let why = match StartedMaster::of_process(context, &service, url).await {
            Ok(started) => return Ok(started),
            Err(why) => why,
        };
        if let Ok(logged) = StartedMaster::in_log(context, &log).await
            && logged_before
                .as_ref()
                .is_some_and(|before| *before != logged)
        {
            return Ok(logged);
        }
        let is_over = |limit| began.elapsed() >= limit || context.stop.is_stopped();
        // A healthy scheduler shows its flags at once, and need not wait for a look at its log.
        if is_over(FIRST_LOOK) {
            match mark.progress(context).await {
                Progress::Failed { error, is_final } if is_final || is_over(usual) => {
                    return Err(NoFlags::Ended(error));
                }
                Progress::Starting(_) if !is_over(longest) => {}
                _ if is_over(usual) => return Err(NoFlags::Hidden(why)),
                _ => {}
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}
