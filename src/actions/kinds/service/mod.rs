//! `service`: starts, stops and checks a service with its manager or the inventory's commands.
//!
//! A start ends with its command; whether the service is up is checked separately. A stop with a known manager
//! waits until the service stays down, because a manager that restarts it (`Restart=always`, `respawn`) shows
//! it as down for a moment. If a command reports an error, the state afterwards decides. Starts, stops and
//! restarts can be taken over by a later process, because the host keeps their commands. Blocking a start, in
//! `block_start`, also writes files and cannot be taken over.

pub mod block_start;
mod commands;
mod held_start;
pub mod managers;
pub mod signs;
mod stopping;

use std::time::Duration;

use tokio::time::{Instant, sleep};

pub use self::commands::{run_checked, run_command};
use self::{
    commands::{reset_start_limit, run_change, run_rendered_change},
    managers::{ServiceState, parse_state, shows_coming_restart},
    stopping::StopWatcher,
};
use crate::{
    needs::{self, Need},
    prelude::*,
    program::command_line,
};
use hosts::{Precondition, RunResult, parent_dir};
use runbook::{
    describe::HostLookup,
    inventory::{HostVars, ServiceTemplates},
};

fields! {
    /// A service named in the inventory.
    pub enum Service {
        /// Start it.
        Start(Text),
        /// Start it with another command than the inventory's, for example to bootstrap a cluster. The inventory's
        /// commands still stop and check it, also for the undo. This is refused if the service already runs.
        StartWith {
            /// The service.
            service: Text,
            /// The program and its arguments. It must end once the service runs in the background.
            argv: Vec<Text>,
        },
        /// Stop it. With a service manager, watch for 2 seconds that it stays down.
        Stop(Text),
        /// Stop it, and wait only until it is down. Use this if the next action starts it, or if a gate with
        /// `stable_for` watches it.
        StopUnwatched(Text),
        /// Stop it, then start it. An abort restarts it again once the earlier changes on its host are undone, or stops it
        /// if it did not run before.
        Restart(Text),
        /// End its processes with SIGKILL, because they ignore the stop command. Files that they are writing may be
        /// incomplete.
        Kill {
            /// The service.
            service: Text,
            /// True to start it again afterwards.
            start: bool = default,
        },
        /// Block its start: by its service manager, if that can do so, and by a file on the host that explains it.
        Hold {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
            /// The reason, for people who find the file.
            because: Text,
            /// True if the start stays blocked after the session. Another session can take this over.
            stays: bool = default,
            /// The session; set automatically before the action runs.
            by: Option<Text> = default,
        },
        /// Unblock its start. The file of another session stays.
        Release {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
            /// The session; set automatically before the action runs.
            by: Option<Text> = default,
        },
        /// Start it, and keep its start blocked for everyone else. One command on the host lifts the block, starts it, and
        /// sets the block again. This needs `service.NAME.runs_held`, and an earlier `hold`, whose undo ends the block.
        StartHeld {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
            /// The session; set automatically before the action runs.
            by: Option<Text> = default,
        },
        /// Check: as `free`, but a block that `start_held` can lift passes, too.
        MayStart {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
        },
        /// Check: its status says that it runs.
        Running(Text),
        /// Check: its status says that it is stopped, and that no restart is coming.
        Stopped(Text),
        /// Check: its start is blocked, and the file exists.
        Held {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
        },
        /// Check: its start is not blocked, and there is no file.
        Free {
            /// The service.
            service: Text,
            /// The directory to protect. The file has its name and `.held`.
            beside: Text,
        },
    }
}

/// Returns the path of the file that explains why the start is blocked.
fn lock_file_path(protected_dir: &Text) -> String {
    format!("{}.held", protected_dir.as_str().trim_end_matches('/'))
}

impl Service {
    pub fn service(&self) -> &Text {
        match self {
            Self::Start(name)
            | Self::StartWith { service: name, .. }
            | Self::Stop(name)
            | Self::StopUnwatched(name)
            | Self::Restart(name)
            | Self::Running(name)
            | Self::Stopped(name)
            | Self::Kill { service: name, .. }
            | Self::Hold { service: name, .. }
            | Self::Release { service: name, .. }
            | Self::StartHeld { service: name, .. }
            | Self::MayStart { service: name, .. }
            | Self::Held { service: name, .. }
            | Self::Free { service: name, .. } => name,
        }
    }
}

output_words! {
    enum Was {
        Running = "running",
        Stopped = "stopped",
    }
}

outputs! {
    struct Changed {
        was: Option<Was>,
    }
}

impl Spec for Service {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Start(_) | Self::Stop(_) | Self::StopUnwatched(_) | Self::Restart(_) => {
                OutputType::lenient::<Changed>()
            }
            _ => OutputType::ANY,
        }
    }

    fn change(&self) -> Option<ChangeSpec> {
        let (does, inverse, happened) = match self.clone() {
            Self::Start(name) | Self::StartWith { service: name, .. } => (
                "starts a service",
                Some(Self::Stop(name.clone())),
                Some(Self::Running(name)),
            ),
            // No check can tell whether a lost stop happened: a service that its manager is about to restart is also
            // down for a moment.
            Self::Stop(name) | Self::StopUnwatched(name) => {
                ("stops a service", Some(Self::Start(name)), None)
            }
            // A running service does not show that the block is back.
            Self::StartHeld { service, .. } => {
                ("starts a service", Some(Self::Stop(service)), None)
            }
            Self::Restart(name) => ("restarts a service", Some(Self::Restart(name)), None),
            Self::Kill { service, start } => (
                "ends a service with SIGKILL",
                (!start).then_some(Self::Start(service)),
                None,
            ),
            Self::Hold {
                service,
                beside,
                by,
                ..
            } => {
                let held = Self::Held {
                    service: service.clone(),
                    beside: beside.clone(),
                };
                let release = by.is_some().then_some(Self::Release {
                    service,
                    beside,
                    by,
                });
                ("blocks a service's start", release, Some(held))
            }
            Self::Release {
                service, beside, ..
            } => (
                "unblocks a service's start",
                None,
                Some(Self::Free { service, beside }),
            ),
            Self::Running(_)
            | Self::Stopped(_)
            | Self::Held { .. }
            | Self::Free { .. }
            | Self::MayStart { .. } => {
                return None;
            }
        };
        Some(ChangeSpec {
            inverse: inverse.map(Kind::from),
            happened_check: happened.map(Kind::from),
            can_reattach: matches!(
                self,
                Self::Start(_)
                    | Self::StartWith { .. }
                    | Self::Stop(_)
                    | Self::StopUnwatched(_)
                    | Self::Restart(_)
            ),
            ..ChangeSpec::new(does)
        })
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        match self {
            Self::Start(_) => Changed::read(outputs).was == Some(Was::Running),
            Self::Stop(_) | Self::StopUnwatched(_) => {
                Changed::read(outputs).was == Some(Was::Stopped)
            }
            _ => false,
        }
    }

    fn inverse_after(&self, outputs: &Value) -> Option<Kind> {
        let was_stopped = Changed::read(outputs).was == Some(Was::Stopped);
        (matches!(self, Self::Restart(_)) && was_stopped)
            .then(|| Self::Stop(self.service().clone()).into())
    }

    fn describe(&self) -> String {
        let name = self.service();
        match self {
            Self::Start(_) => format!("start service {name}"),
            Self::StartWith { argv, .. } => format!(
                "start service {name} with {}",
                argv.iter().map(runbook::describe::quote_word).joined(" ")
            ),
            Self::Stop(_) | Self::StopUnwatched(_) => format!("stop service {name}"),
            Self::StartHeld { .. } => {
                format!("start service {name}, and keep its start blocked for others")
            }
            Self::MayStart { .. } => format!("nobody else blocks the start of service {name}"),
            Self::Restart(_) => format!("restart service {name}"),
            Self::Kill { start, .. } => format!(
                "kill -KILL the processes of service {name}{}",
                text_if(*start, ", and start it")
            ),
            Self::Running(_) => format!("service {name} runs"),
            Self::Stopped(_) => format!("service {name} is stopped"),
            Self::Hold { beside, .. } => format!(
                "block the start of service {name}, with the file {}",
                lock_file_path(beside)
            ),
            Self::Release { beside, .. } => format!(
                "remove any block of service {name}, and the file {}",
                lock_file_path(beside)
            ),
            Self::Held { beside, .. } => format!(
                "the start of service {name} is blocked, with the file {}",
                lock_file_path(beside)
            ),
            Self::Free { beside, .. } => format!(
                "the start of service {name} is not blocked, and there is no file {}",
                lock_file_path(beside)
            ),
        }
    }

    fn describe_on_paper(&self) -> Option<String> {
        let name = self.service();
        Some(match self {
            Self::Hold { .. } => format!("block the start of service {name}"),
            Self::Release { .. } => format!("unblock the start of service {name}"),
            Self::Held { .. } => format!("the start of service {name} is blocked"),
            Self::Free { .. } => format!("the start of service {name} is not blocked"),
            _ => return None,
        })
    }

    /// Shows the inventory's commands for it.
    fn describe_on(&self, on: &HostLookup<'_>) -> String {
        let Some(templates) = on.inventory.services.get(self.service().as_str()) else {
            return self.describe();
        };
        let line = |argv: &[Text]| on.command_line(argv);
        match self {
            Self::Start(_) => line(&templates.start),
            Self::StartHeld { .. } => format!(
                "{} (with the block lifted meanwhile)",
                line(&templates.start)
            ),
            Self::Stop(_) | Self::StopUnwatched(_) => line(&templates.stop),
            Self::Restart(_) => format!("{} && {}", line(&templates.stop), line(&templates.start)),
            Self::Running(_) if templates.managed.is_some() => {
                format!("{} (says that it runs)", line(&templates.status))
            }
            Self::Stopped(_) if templates.managed.is_some() => {
                format!("{} (says that it is stopped)", line(&templates.status))
            }
            Self::Running(_) => format!("{} (exits 0)", line(&templates.status)),
            Self::Stopped(_) => format!("{} (exits 3)", line(&templates.status)),
            Self::Hold { beside, .. } => describe_block_change(
                &line(&templates.hold),
                &format!("write {}", lock_file_path(beside)),
            ),
            // The drop-in has to go, too: it may switch off the restarts.
            Self::Release {
                service, beside, ..
            } if let Some(host) = on.host.filter(|_| templates.has_systemd())
                && let Some(lines) =
                    on.inventory
                        .service_command_lines(host, service.as_str(), "release") =>
            {
                format!(
                    "{}; sudo rm {}",
                    lines.replace('\n', "; "),
                    quoted(&lock_file_path(beside))
                )
            }
            Self::Release { beside, .. } => describe_block_change(
                &line(&templates.release),
                &format!("sudo rm {}", quoted(&lock_file_path(beside))),
            ),
            _ => self.describe(),
        }
    }

    fn role(&self) -> Option<Role<'_>> {
        let service = self.service();
        Some(match self {
            Self::Start(_)
            | Self::StartWith { .. }
            | Self::StartHeld { .. }
            | Self::Restart(_)
            | Self::Kill { start: true, .. } => Role::Starts(service),
            Self::Stop(_) | Self::StopUnwatched(_) | Self::Kill { .. } => Role::Stops(service),
            Self::Hold { stays, .. } => Role::Blocks {
                service,
                is_release: false,
                outlasts_session: *stays,
            },
            Self::Release { .. } => Role::Blocks {
                service,
                is_release: true,
                outlasts_session: false,
            },
            _ => return None,
        })
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            keeps_block: matches!(self, Self::StartHeld { .. }),
            ..KindFacts::default()
        }
    }

    fn forced_variant(&self) -> Option<Kind> {
        let start = match self {
            Self::Stop(_) | Self::StopUnwatched(_) => false,
            Self::Restart(_) => true,
            _ => return None,
        };
        let service = self.service().clone();
        Some(Self::Kill { service, start }.into())
    }

    fn programs(&self, on: &HostVars<'_>) -> Vec<String> {
        let Some(templates) = on.inventory.services.get(self.service().as_str()) else {
            return Vec::new();
        };
        let commands = match self {
            Self::Start(_) | Self::StartHeld { .. } => [&templates.start, &templates.status],
            Self::StartWith { argv, .. } => [argv, &templates.status],
            Self::Restart(_) => [&templates.start, &templates.stop],
            _ => [&templates.stop, &templates.status],
        };
        commands
            .into_iter()
            .filter_map(|argv| runbook::template::render(argv.first()?, on).ok())
            .filter(|program| program.starts_with('/') || !program.contains('/'))
            .collect()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if matches!(self, Self::StartWith { argv, .. } if argv.is_empty()) {
            checker.error(
                path,
                "there is nothing to run: write the program into `argv`",
            );
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::Hold { by, .. } | Self::Release { by, .. } | Self::StartHeld { by, .. } = self
        {
            by.get_or_insert(tag.into());
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&[], Reference::Service(self.service()));
    }
}

/// Joins the manager's command, if there is one, and the change of the file.
fn describe_block_change(command: &str, lock_file: &str) -> String {
    if command.is_empty() {
        lock_file.to_owned()
    } else {
        format!("{command} && {lock_file}")
    }
}

/// How long a stopped service must stay down. runit restarts after a second, supervisord immediately; systemd
/// and Upstart do not restart a service that was stopped through them.
const STAYS_DOWN: Duration = Duration::from_secs(2);
/// Time between checks of a service that is being stopped.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Time until a stopped service is checked again, because it may be about to restart.
const RECHECK_DELAY: Duration = Duration::from_secs(1);
/// Part of the time that is reserved for reporting.
const MARGIN_MIN: Duration = Duration::from_millis(500);

impl ActionImpl for Service {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let name = self.service();
        let should_run = match self {
            Service::Running(_) => true,
            Service::Stopped(_) => false,
            Service::Held { beside, .. } => {
                return block_start::check_blocked(context, name, beside).await;
            }
            Service::Free { beside, .. } => {
                return block_start::check_not_blocked(context, name, beside).await;
            }
            Service::MayStart { beside, .. } => {
                return held_start::check(context, name, beside).await;
            }
            _ => return not_a_check(),
        };
        let (state, ran) = read_status(context, context.env.service(name)?).await?;
        let report = match state {
            ServiceState::Running => passes_if(should_run, format!("{name} runs")),
            ServiceState::Stopped => passes_if(!should_run, format!("{name} does not run")),
            // This state is known, but neither running nor stopped.
            ServiceState::Changing(description) => Report::fails(format!(
                "{name} is neither running nor stopped: {description}"
            )),
            ServiceState::Unknown(description) => Report::unknown(format!(
                "the status command of {name} does not say whether it runs: {description}{}",
                message_suffix(&ran)
            )),
        };
        Ok(report.with_printed(&output_lines(&ran)))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let name = self.service();
        match self {
            Service::Start(_) => change_state(context, StartOrStop::Start, name).await,
            Service::StartWith { argv, .. } => start_with(context, name, argv).await,
            Service::StartHeld { beside, by, .. } => {
                held_start::start(context, name, beside, by.as_ref()).await
            }
            Service::Stop(_) => change_state(context, StartOrStop::Stop, name).await,
            Service::StopUnwatched(_) => {
                change_state(context, StartOrStop::StopUnwatched, name).await
            }
            Service::Restart(_) => restart(context, name).await,
            Service::Kill { start, .. } => {
                let killed = stopping::kill(context, name).await?;
                // The manager was told to stop it, but may restart it anyway.
                let verb = if *start {
                    StartOrStop::Start
                } else {
                    StartOrStop::Stop
                };
                match change_state(context, verb, name).await {
                    Err(ActionError::Failed(_))
                        if !start && stopping::is_gone(context, name).await =>
                    {
                        Ok(Report::passes(killed))
                    }
                    then => Ok(Report::passes(format!("{killed}; {}", then?.seen))),
                }
            }
            Service::Hold {
                beside,
                because,
                stays,
                by,
                ..
            } => {
                let reason = block_start::BlockReason {
                    because,
                    stays: *stays,
                    will_run: false,
                };
                block_start::block_service(context, name, beside, &reason, by.as_ref()).await
            }
            Service::Release { beside, by, .. } => {
                block_start::unblock_service(context, name, beside, by.as_ref()).await
            }
            _ => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        let name = self.service();
        let templates = context.env.service(name).map_err(ActionError::Failed)?;
        let ServiceTemplates {
            start,
            stop,
            hold,
            release,
            managed,
            ..
        } = templates;
        let (commands, lock_file) = match self {
            Self::Start(_) | Self::StartHeld { .. } => (vec![start], None),
            Self::StartWith { argv, .. } => {
                needs::require(
                    context,
                    &needs::programs(argv.first().map(|program| &program.0)),
                )
                .await?;
                return Ok(Some(feasible(format!("would {}", self.describe()))));
            }
            Self::Stop(_) | Self::StopUnwatched(_) => (vec![stop], None),
            Self::Restart(_) => (vec![stop, start], None),
            Self::Kill { .. } => return Ok(Some(feasible(format!("would {}", self.describe())))),
            Self::Hold { beside, by, .. } => (vec![hold], Some(("write", beside, by))),
            Self::Release { beside, by, .. } => (vec![release], Some(("remove", beside, by))),
            _ => return Ok(None),
        };
        let mut lines = Vec::new();
        for command in commands.iter().filter(|command| !command.is_empty()) {
            lines.push(command_line(
                &context.render_all(command).map_err(ActionError::Failed)?,
            ));
        }
        lines.extend(
            lock_file.map(|(verb, beside, _)| format!("{verb} {}", lock_file_path(beside))),
        );
        // The undo of a stop is a start, and that of a block is its release.
        let stops = matches!(
            self,
            Self::Stop(_) | Self::StopUnwatched(_) | Self::Restart(_)
        );
        let needed = match self {
            _ if stops => vec![stop, start],
            Self::Hold { .. } => vec![hold, release],
            _ => commands,
        };
        check_needs(
            context,
            &needed,
            lock_file.map(|(_, beside, by)| (beside, by.as_ref())),
        )
        .await?;
        let now = match read_status(context, templates)
            .await
            .map(|(state, _)| state)
        {
            Ok(ServiceState::Running) => format!("at present {name} runs"),
            Ok(ServiceState::Stopped) => format!("at present {name} does not run"),
            Ok(ServiceState::Changing(description)) => {
                format!("at present {name} is neither running nor stopped: {description}")
            }
            // Without a status, it would wait until the deadline.
            Ok(ServiceState::Unknown(description)) if managed.is_some() => {
                let why =
                    format!("the service manager does not say whether {name} runs: {description}");
                return Err(ActionError::Unreadable(why));
            }
            Ok(ServiceState::Unknown(_)) => {
                format!("its status command does not say whether {name} runs at present")
            }
            Err(why) => why,
        };
        let time = text_if(
            matches!(self, Self::Stop(_) | Self::Restart(_)) && managed.is_some(),
            format!(
                " and check for {} that it stays down",
                time_text(STAYS_DOWN)
            ),
        );
        Ok(Some(
            feasible(format!("would run {}{time}; {now}", lines.join(" && "))).with_details(lines),
        ))
    }

    fn preconditions(&self, context: &Context<'_>, _: &Report) -> Vec<Precondition> {
        match self {
            Service::Held { beside, .. } => vec![Precondition::Exists(lock_file_path(beside))],
            Service::MayStart { service, .. }
                if context
                    .env
                    .service(service)
                    .is_ok_and(ServiceTemplates::runs_held) =>
            {
                Vec::new()
            }
            Service::Free { beside, .. } | Service::MayStart { beside, .. } => {
                vec![Precondition::Absent(lock_file_path(beside))]
            }
            // A short shell test cannot ask the manager.
            _ => Vec::new(),
        }
    }
}

/// Refuses if a program is missing or another session blocks the service.
async fn check_needs(
    context: &Context<'_>,
    commands: &[&Vec<Text>],
    lock_file: Option<(&Text, Option<&Text>)>,
) -> Result<(), ActionError> {
    let first = commands.iter().filter_map(|command| command.first());
    let programs: Result<Vec<String>, String> = first.map(|text| context.render(text)).collect();
    let programs = programs.map_err(ActionError::Failed)?;
    let mut needs = needs::programs(&programs);
    if let Some((protected_dir, by)) = lock_file {
        block_start::refuse_if_blocked_by_others(context, protected_dir, by).await?;
        let directory = parent_dir(protected_dir.as_str());
        let Some(stat) = context.stat(directory).await? else {
            return failed(format!("{directory} does not exist"));
        };
        needs.extend([Need::Write(directory), Need::Chown(stat.attributes.uid)]);
    }
    needs::require(context, &needs).await
}

#[derive(Clone, Copy, PartialEq)]
enum StartOrStop {
    Start,
    Stop,
    StopUnwatched,
}

async fn change_state(context: &Context<'_>, verb: StartOrStop, name: &Text) -> ActionResult {
    let templates = context.env.service(name).map_err(ActionError::Failed)?;
    let was = state_before(context, verb, templates).await;
    let report = match verb {
        StartOrStop::Start => start(context, templates, name, was).await?,
        StartOrStop::Stop => stop(context, templates, name, STAYS_DOWN).await?,
        StartOrStop::StopUnwatched => stop(context, templates, name, Duration::ZERO).await?,
    };
    Ok(report.with_outputs(was.map_or(Value::Null, |_| Changed { was }.into())))
}

async fn restart(context: &Context<'_>, name: &Text) -> ActionResult {
    let stopped = change_state(context, StartOrStop::Stop, name).await?;
    let was_stopped = Changed::read(&stopped.outputs).was == Some(Was::Stopped);
    match change_state(context, StartOrStop::Start, name).await {
        Err(ActionError::Failed(why)) if was_stopped => {
            Err(ActionError::Failed(format!("it did not run, and {why}"))
                .with_cause(Cause::WasStopped))
        }
        Err(ActionError::Failed(why)) => failed(format!("stopped it, but {why}")),
        started => {
            let seen = format!("{}; {}", stopped.seen, started?.seen);
            Ok(Report::passes(seen).with_outputs(stopped.outputs))
        }
    }
}

/// Returns whether the service ran before, because only real changes are undone. `None` if unknown.
async fn state_before(
    context: &Context<'_>,
    verb: StartOrStop,
    templates: &ServiceTemplates,
) -> Option<Was> {
    if context.programs.is_reattached {
        return None;
    }
    let manager = templates.managed.as_ref().map(|managed| managed.manager);
    match current_state(context, templates).await {
        ServiceState::Running => Some(Was::Running),
        ServiceState::Stopped if verb == StartOrStop::Start || shows_coming_restart(manager) => {
            Some(Was::Stopped)
        }
        ServiceState::Stopped => {
            sleep(RECHECK_DELAY.min(context.time_left())).await;
            (current_state(context, templates).await == ServiceState::Stopped)
                .then_some(Was::Stopped)
        }
        ServiceState::Changing(_) | ServiceState::Unknown(_) => None,
    }
}

/// A successful start command is sufficient. If it fails, the service may already be running.
async fn start(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    was: Option<Was>,
) -> ActionResult {
    if was != Some(Was::Running) {
        reset_start_limit(context, templates).await;
    }
    let why = match run_change(context, &format!("start {name}"), &templates.start).await? {
        Ok(ran) => {
            return Ok(
                Report::passes(format!("start {name}: done")).with_printed(&output_lines(&ran))
            );
        }
        Err(why) => why,
    };
    let runs = match templates.managed {
        None => was == Some(Was::Running),
        Some(_) => match read_status(context, templates)
            .await
            .map_err(ActionError::Failed)?
            .0
        {
            ServiceState::Changing(description) => {
                return in_doubt(format!("{why}; now {description}"));
            }
            state => state == ServiceState::Running,
        },
    };
    if !runs {
        return failed(why);
    }
    Ok(Report::passes(format!("{name} already runs ({why})")))
}

/// A service that already runs was started in the usual way, which is not what the runbook asks for.
async fn start_with(context: &Context<'_>, name: &Text, argv: &[Text]) -> ActionResult {
    let templates = context.env.service(name).map_err(ActionError::Failed)?;
    if state_before(context, StartOrStop::Start, templates).await == Some(Was::Running) {
        return refused(format!(
            "{name} already runs, so this command would not start it: stop it first"
        ));
    }
    reset_start_limit(context, templates).await;
    let label = format!("start {name}");
    let argv = argv.iter().map(|word| word.0.clone()).collect();
    let ran = run_rendered_change(context, &label, argv)
        .await?
        .map_err(ActionError::Failed)?;
    Ok(Report::passes(format!("{label}: done")).with_printed(&output_lines(&ran)))
}

/// With a manager, the state afterwards decides. Without one, the command must succeed and the processes must end.
async fn stop(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    watch: Duration,
) -> ActionResult {
    let mut stopping = StopWatcher::begin(context, name).await;
    let ran = match run_change(context, &format!("stop {name}"), &templates.stop).await {
        // The stop command waited for the service, but it did not end.
        Err(ActionError::InDoubt(why)) if !context.stop.is_stopped() => {
            stopping.fail_if_running(context, name).await?;
            return in_doubt(why);
        }
        ran => ran?,
    };
    let lines = ran.as_ref().map_or_default(output_lines);
    let summary = match ran {
        _ if templates.managed.is_some() => {
            wait_until_down(context, templates, name, ran.err(), stopping, watch).await?
        }
        Ok(_) => {
            stopping.wait_until_ended(context, name).await?;
            format!("stop {name}: done{}", stopping.unchecked_remark())
        }
        Err(why) => {
            if stopping.has_waited() {
                stopping.fail_if_running(context, name).await?;
            }
            return failed(why);
        }
    };
    Ok(Report::passes(summary).with_printed(&lines))
}

/// Waits until the service has been down for the time `watch`.
async fn wait_until_down(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    stop_error: Option<String>,
    mut stopping: StopWatcher,
    watch: Duration,
) -> Result<String, ActionError> {
    let margin = stopping::reserved_time(context);
    let mut down_since: Option<Instant> = None;
    let remark = phrase(" (", stop_error, ")");
    loop {
        // If the connection fails, the check is repeated.
        let state = current_state(context, templates).await;
        let now = Instant::now();
        down_since = (state == ServiceState::Stopped).then(|| down_since.unwrap_or(now));
        if down_since.is_some_and(|since| now.duration_since(since) >= watch) {
            let stays = text_if(!watch.is_zero(), " and stays down");
            return Ok(format!("stop {name}: it is down{stays}{remark}"));
        }

        if context.stop.is_stopped() {
            return in_doubt(format!("stopped while {name} was being stopped{remark}"));
        }
        stopping.report_progress(context, name).await;
        if context.time_left() <= margin {
            stopping.fail_if_running(context, name).await?;
            let description = match state {
                ServiceState::Running => "it runs".to_owned(),
                ServiceState::Stopped => "it is down, but not for long enough".to_owned(),
                ServiceState::Changing(description) | ServiceState::Unknown(description) => {
                    description
                }
            };
            return in_doubt(format!(
                "stop {name}: it did not stay down in time: {description}{remark}"
            ));
        }
        sleep(POLL_INTERVAL.min(context.time_left())).await;
    }
}

/// Returns the state of a service according to its status command.
async fn read_status(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<(ServiceState, RunResult), String> {
    let ran = commands::ask_status(context, templates).await?;
    let manager = templates.managed.as_ref().map(|managed| managed.manager);
    Ok((parse_state(manager, &ran), ran))
}

/// Returns the state of a service; unknown if its status command cannot be run.
async fn current_state(context: &Context<'_>, templates: &ServiceTemplates) -> ServiceState {
    read_status(context, templates)
        .await
        .map_or_else(ServiceState::Unknown, |(state, _)| state)
}
