//! `service`: starts, stops and checks a service with its manager or the inventory's commands.
//!
//! A start ends with its command; whether the service is up is checked separately. A stop with a known manager
//! waits until the service stays down, because a manager that restarts it (`Restart=always`, `respawn`) shows
//! it as down for a moment. If a command reports an error, the state afterwards decides. Starts, stops and
//! restarts can be taken over by a later process, because the host keeps their commands. Blocking a start, in
//! `hold`, also writes files and cannot be taken over.

pub(crate) mod hold;
mod managers;
pub(crate) mod signs;
mod stopping;

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use self::{
    managers::{State, state},
    stopping::Stopping,
};
use crate::{
    action::{Action, NOT_A_LOOK, NOT_AN_ACTION},
    context::{ActionError, ActionResult, Context, finding, nothing_changed, time_text},
    kinds::command::{details, ended, last_words, quoted},
    needs::{self, Need},
};
use hosts::{DetachedId, End, Output, Precondition, Quiet, Ran, Run, above};
use runbook::{
    describe::HostLookup,
    inventory::{OnHost, ServiceTemplates},
    kind::{Change, Kind, Reference, Role, Spec},
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};

/// A service named in the inventory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Service {
    /// Start it.
    Start(Text),
    /// Stop it.
    Stop(Text),
    /// Stop it, then start it.
    Restart(Text),
    /// End its processes with SIGKILL, because they ignore the stop command. Files that they are writing may be
    /// incomplete.
    Kill {
        /// The service.
        service: Text,
        /// True to start it again afterwards.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        start: bool,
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
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        stays: bool,
        /// The session; set automatically before the action runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<Text>,
    },
    /// Unblock its start. The file of another session stays.
    Release {
        /// The service.
        service: Text,
        /// The directory to protect. The file has its name and `.held`.
        beside: Text,
        /// The session; set automatically before the action runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<Text>,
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

/// Returns the path of the file that explains why the start is blocked.
pub fn mark_beside(beside: &Text) -> String {
    format!("{}.held", beside.as_str().trim_end_matches('/'))
}

impl Service {
    /// The service's name.
    pub fn service(&self) -> &Text {
        match self {
            Self::Start(name)
            | Self::Stop(name)
            | Self::Restart(name)
            | Self::Running(name)
            | Self::Stopped(name) => name,
            Self::Kill { service, .. }
            | Self::Hold { service, .. }
            | Self::Release { service, .. }
            | Self::Held { service, .. }
            | Self::Free { service, .. } => service,
        }
    }
}

impl Spec for Service {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        match self {
            Self::Start(name)
            | Self::Stop(name)
            | Self::Restart(name)
            | Self::Running(name)
            | Self::Stopped(name) => {
                give(Slot::Plain(name));
            }
            Self::Hold {
                service,
                beside,
                because,
                by,
                stays: _,
            } => {
                give(Slot::Plain(service));
                give(Slot::Plain(beside));
                give(Slot::Plain(because));
                by.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::Release {
                service,
                beside,
                by,
            } => {
                give(Slot::Plain(service));
                give(Slot::Plain(beside));
                by.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::Kill { service, start: _ } => give(Slot::Plain(service)),
            Self::Held { service, beside } | Self::Free { service, beside } => {
                give(Slot::Plain(service));
                give(Slot::Plain(beside));
            }
        }
    }

    fn change(&self) -> Option<Change> {
        Some(match self {
            Self::Start(name) => Change {
                inverse: Some(Self::Stop(name.clone()).into()),
                happened: Some(Self::Running(name.clone()).into()),
                can_reattach: true,
                ..Change::new("starts a service")
            },
            // No check can tell whether a lost stop happened: a service that its manager is about to restart is also
            // down for a moment.
            Self::Stop(name) => Change {
                inverse: Some(Self::Start(name.clone()).into()),
                can_reattach: true,
                ..Change::new("stops a service")
            },
            Self::Restart(_) => Change {
                can_reattach: true,
                ..Change::new("restarts a service")
            },
            Self::Kill { service, start } => Change {
                inverse: (!start).then(|| Self::Start(service.clone()).into()),
                ..Change::new("ends a service with SIGKILL")
            },
            Self::Hold {
                service,
                beside,
                by,
                because: _,
                stays: _,
            } => {
                let (service, beside) = (service.clone(), beside.clone());
                Change {
                    inverse: by.is_some().then(|| {
                        let (service, beside, by) = (service.clone(), beside.clone(), by.clone());
                        Self::Release {
                            service,
                            beside,
                            by,
                        }
                        .into()
                    }),
                    happened: Some(Self::Held { service, beside }.into()),
                    ..Change::new("blocks a service's start")
                }
            }
            Self::Release {
                service, beside, ..
            } => {
                let (service, beside) = (service.clone(), beside.clone());
                Change {
                    happened: Some(Self::Free { service, beside }.into()),
                    ..Change::new("unblocks a service's start")
                }
            }
            Self::Running(_) | Self::Stopped(_) | Self::Held { .. } | Self::Free { .. } => {
                return None;
            }
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        let was = match self {
            Self::Start(_) => "running",
            Self::Stop(_) => "stopped",
            Self::Restart(_)
            | Self::Kill { .. }
            | Self::Hold { .. }
            | Self::Release { .. }
            | Self::Running(_)
            | Self::Stopped(_)
            | Self::Held { .. }
            | Self::Free { .. } => return false,
        };
        outputs.get("was").and_then(Value::as_str) == Some(was)
    }

    fn describe(&self) -> String {
        match self {
            Self::Start(name) => format!("start service {name}"),
            Self::Stop(name) => format!("stop service {name}"),
            Self::Restart(name) => format!("restart service {name}"),
            Self::Kill { service, start } => {
                format!(
                    "kill -KILL the processes of service {service}{}",
                    if *start { ", and start it" } else { "" }
                )
            }
            Self::Running(name) => format!("service {name} runs"),
            Self::Stopped(name) => format!("service {name} is stopped"),
            Self::Hold {
                service, beside, ..
            } => {
                format!(
                    "block the start of service {service}, with the file {mark}",
                    mark = mark_beside(beside)
                )
            }
            Self::Release {
                service, beside, ..
            } => {
                format!(
                    "unblock the start of service {service}, and remove the file {mark}",
                    mark = mark_beside(beside)
                )
            }
            Self::Held { service, beside } => {
                format!(
                    "the start of service {service} is blocked, with the file {mark}",
                    mark = mark_beside(beside)
                )
            }
            Self::Free { service, beside } => {
                format!(
                    "the start of service {service} is not blocked, and there is no file {mark}",
                    mark = mark_beside(beside)
                )
            }
        }
    }

    /// Shows the inventory's commands for it.
    fn describe_on(&self, on: &HostLookup<'_>) -> String {
        let Some(templates) = on.inventory.services.get(self.service().as_str()) else {
            return self.describe();
        };
        let line = |argv: &[Text]| on.command_line(argv);
        match self {
            Self::Start(_) => line(&templates.start),
            Self::Stop(_) => line(&templates.stop),
            Self::Restart(_) => format!("{} && {}", line(&templates.stop), line(&templates.start)),
            Self::Running(_) if templates.managed.is_some() => {
                format!("{} (says that it runs)", line(&templates.status))
            }
            Self::Stopped(_) if templates.managed.is_some() => {
                format!("{} (says that it is stopped)", line(&templates.status))
            }
            Self::Running(_) => format!("{} (exits 0)", line(&templates.status)),
            Self::Stopped(_) => format!("{} (exits 3)", line(&templates.status)),
            Self::Hold { beside, .. } => held(
                &line(&templates.hold),
                &format!("write {}", mark_beside(beside)),
            ),
            Self::Release { beside, .. } => held(
                &line(&templates.release),
                &format!("remove {}", mark_beside(beside)),
            ),
            Self::Kill { .. } | Self::Held { .. } | Self::Free { .. } => self.describe(),
        }
    }

    fn role(&self) -> Option<Role<'_>> {
        let service = self.service();
        Some(match self {
            Self::Start(_) | Self::Restart(_) | Self::Kill { start: true, .. } => {
                Role::Starts(service)
            }
            Self::Stop(_) | Self::Kill { .. } => Role::Stops(service),
            Self::Hold { stays, .. } => Role::Blocks {
                service,
                stays: *stays,
            },
            Self::Release { .. } => Role::Blocks {
                service,
                stays: false,
            },
            _ => return None,
        })
    }

    fn forced(&self) -> Option<Kind> {
        let start = match self {
            Self::Stop(_) => false,
            Self::Restart(_) => true,
            _ => return None,
        };
        let service = self.service().clone();
        Some(Self::Kill { service, start }.into())
    }

    fn programs(&self, on: &OnHost<'_>) -> Vec<String> {
        let Some(templates) = on.inventory.services.get(self.service().as_str()) else {
            return Vec::new();
        };
        let commands = match self {
            Self::Start(_) => [&templates.start, &templates.status],
            Self::Restart(_) => [&templates.start, &templates.stop],
            _ => [&templates.stop, &templates.status],
        };
        commands
            .into_iter()
            .filter_map(|argv| runbook::template::render(argv.first()?, on).ok())
            .filter(|program| program.starts_with('/') || !program.contains('/'))
            .collect()
    }

    fn settle_names(&mut self, tag: &str) {
        if let Self::Hold { by, .. } | Self::Release { by, .. } = self
            && by.is_none()
        {
            *by = Some(Text(tag.to_owned()));
        }
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        give(&[], Reference::Service(self.service()));
    }
}

/// Joins the manager's command, if there is one, and the change of the file.
fn held(command: &str, mark: &str) -> String {
    if command.is_empty() {
        mark.to_owned()
    } else {
        format!("{command} && {mark}")
    }
}

/// How long a stopped service must stay down. runit restarts after a second, supervisord immediately; systemd
/// and Upstart do not restart a service that was stopped through them.
const STAYS_DOWN: Duration = Duration::from_secs(2);
/// Time between checks of a service that is being stopped.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Time until a stopped service is checked again, because it may be about to restart.
const DOWN_AGAIN: Duration = Duration::from_secs(1);
/// Part of the time that is reserved for reporting.
const MARGIN: Duration = Duration::from_millis(500);

#[async_trait]
impl Action for Service {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let name = self.service();
        let wanted_running = match self {
            Service::Running(_) => true,
            Service::Stopped(_) => false,
            Service::Held { beside, .. } => return hold::look_held(context, name, beside).await,
            Service::Free { beside, .. } => return hold::look_free(context, name, beside).await,
            Service::Start(_)
            | Service::Stop(_)
            | Service::Restart(_)
            | Service::Kill { .. }
            | Service::Hold { .. }
            | Service::Release { .. } => {
                return Err(NOT_A_LOOK.to_owned());
            }
        };
        let (state, ran) = status(context, context.world.service(name)?).await?;
        let report = match state {
            State::Running => Report::new(finding(wanted_running), format!("{name} runs")),
            State::Stopped => Report::new(finding(!wanted_running), format!("{name} does not run")),
            // This state is known, but neither running nor stopped.
            State::Between(words) => {
                Report::fails(format!("{name} is neither running nor stopped: {words}"))
            }
            State::Unknown(words) => Report::unknown(format!(
                "the status command of {name} does not say whether it runs: {words}{}",
                last_words(&ran)
            )),
        };
        Ok(report.with_details(details(&ran)))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let name = self.service();
        match self {
            Service::Start(_) => change_state(context, Verb::Start, name).await,
            Service::Stop(_) => change_state(context, Verb::Stop, name).await,
            Service::Restart(_) => {
                let stopped = change_state(context, Verb::Stop, name).await?;
                let started = change_state(context, Verb::Start, name)
                    .await
                    .map_err(|error| match error {
                        ActionError::Failed(why) => {
                            ActionError::Failed(format!("stopped it, but {why}"))
                        }
                        error @ (ActionError::Refused(_)
                        | ActionError::InDoubt(_)
                        | ActionError::Cancelled(_)
                        | ActionError::Unseen(_)) => error,
                    })?;
                Ok(Report::holds(format!("{}; {}", stopped.seen, started.seen)))
            }
            Service::Kill { start, .. } => {
                let killed = stopping::kill(context, name).await?;
                // The manager was told to stop it, but may restart it anyway.
                let verb = if *start { Verb::Start } else { Verb::Stop };
                let then = match change_state(context, verb, name).await {
                    Err(ActionError::Failed(_))
                        if !start && stopping::is_gone(context, name).await =>
                    {
                        return Ok(Report::holds(killed));
                    }
                    then => then?,
                };
                Ok(Report::holds(format!("{killed}; {}", then.seen)))
            }
            Service::Hold {
                beside,
                because,
                stays,
                by,
                ..
            } => {
                hold::hold(
                    context,
                    name,
                    beside,
                    &hold::Reason {
                        because,
                        stays: *stays,
                    },
                    by.as_ref(),
                )
                .await
            }
            Service::Release { beside, by, .. } => {
                hold::release(context, name, beside, by.as_ref()).await
            }
            Service::Running(_)
            | Service::Stopped(_)
            | Service::Held { .. }
            | Service::Free { .. } => Err(ActionError::Failed(NOT_AN_ACTION.to_owned())),
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Option<Prediction> {
        let name = self.service();
        let templates = match context.world.service(name) {
            Ok(templates) => templates,
            Err(why) => return Some(Prediction::new(Finding::Fails, why)),
        };
        let (commands, also): (Vec<&[Text]>, Option<String>) = match self {
            Service::Start(_) => (vec![&templates.start], None),
            Service::Stop(_) => (vec![&templates.stop], None),
            Service::Restart(_) => (vec![&templates.stop, &templates.start], None),
            Service::Kill { .. } => {
                return Some(Prediction::new(
                    Finding::Holds,
                    format!("would {}", runbook::plan::describe(&self.clone().into())),
                ));
            }
            Service::Hold { beside, .. } => (
                vec![&templates.hold],
                Some(format!("write {}", mark_beside(beside))),
            ),
            Service::Release { beside, .. } => (
                vec![&templates.release],
                Some(format!("remove {}", mark_beside(beside))),
            ),
            Service::Running(_)
            | Service::Stopped(_)
            | Service::Held { .. }
            | Service::Free { .. } => {
                return None;
            }
        };
        let commands = commands.into_iter().filter(|texts| !texts.is_empty());
        let rendered: Result<Vec<_>, _> = commands
            .map(|texts| {
                context
                    .world
                    .render_all(context.name, texts)
                    .map(|argv| typed(&argv))
            })
            .collect();
        let lines: Vec<String> = match rendered {
            Ok(lines) => lines.into_iter().chain(also).collect(),
            Err(why) => return Some(Prediction::new(Finding::Fails, why)),
        };
        if let Err(error) = possible(context, templates, self).await {
            return Some(error.into_prediction());
        }
        let now = match status(context, templates).await {
            Ok((State::Running, _)) => format!("at present {name} runs"),
            Ok((State::Stopped, _)) => format!("at present {name} does not run"),
            Ok((State::Between(words), _)) => {
                format!("at present {name} is neither running nor stopped: {words}")
            }
            // Without a status, it would wait until the deadline.
            Ok((State::Unknown(words), _)) if templates.managed.is_some() => {
                let why = format!("the service manager does not say whether {name} runs: {words}");
                return Some(Prediction::new(Finding::Unknown, why));
            }
            Ok((State::Unknown(_), _)) => {
                format!("its status command does not say whether {name} runs at present")
            }
            Err(why) => why,
        };
        let time = match (self, &templates.managed) {
            (Service::Stop(_) | Service::Restart(_), Some(_)) => {
                format!(
                    " and check for {} that it stays down",
                    time_text(STAYS_DOWN)
                )
            }
            _ => String::new(),
        };
        Some(
            Prediction::new(
                Finding::Holds,
                format!("would run {}{time}; {now}", lines.join(" && ")),
            )
            .with(lines),
        )
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        match self {
            Service::Held { beside, .. } => vec![Precondition::There(mark_beside(beside))],
            Service::Free { beside, .. } => vec![Precondition::Absent(mark_beside(beside))],
            // A few words of shell cannot ask the manager.
            Service::Running(_)
            | Service::Stopped(_)
            | Service::Start(_)
            | Service::Stop(_)
            | Service::Restart(_)
            | Service::Kill { .. }
            | Service::Hold { .. }
            | Service::Release { .. } => Vec::new(),
        }
    }
}

/// Refuses if a program is missing or another session blocks the service.
async fn possible(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    service: &Service,
) -> Result<(), ActionError> {
    let (commands, mark): (Vec<&[Text]>, _) = match service {
        Service::Start(_) => (vec![&templates.start], None),
        Service::Stop(_) | Service::Restart(_) => (vec![&templates.stop, &templates.start], None),
        Service::Hold { beside, by, .. } => (vec![&templates.hold], Some((beside, by.as_ref()))),
        Service::Release { beside, by, .. } => {
            (vec![&templates.release], Some((beside, by.as_ref())))
        }
        Service::Kill { .. }
        | Service::Running(_)
        | Service::Stopped(_)
        | Service::Held { .. }
        | Service::Free { .. } => return Ok(()),
    };
    let first = commands.into_iter().filter_map(<[Text]>::first);
    let programs: Result<Vec<String>, String> = first
        .map(|text| context.world.render(context.name, text))
        .collect();
    let programs = programs.map_err(ActionError::Failed)?;
    let mut needs: Vec<Need<'_>> = programs
        .iter()
        .map(|program| Need::Program(program))
        .collect();
    if let Some((beside, by)) = mark {
        hold::not_by_others(context, beside, by).await?;
        let directory = above(beside.as_str());
        let found = context
            .host
            .stat(directory)
            .await
            .map_err(nothing_changed)?;
        let found =
            found.ok_or_else(|| ActionError::Failed(format!("{directory} does not exist")))?;
        needs.extend([Need::Write(directory), Need::Give(found.attributes.uid)]);
    }
    needs::met(context, &needs).await
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verb {
    Start,
    Stop,
}

impl Verb {
    const fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
        }
    }
}

/// Runs a command of a service in the C locale, so that its messages can be parsed.
pub(crate) async fn run(
    context: &Context<'_>,
    texts: &[Text],
    output: &dyn Output,
) -> Result<(Run, Ran), ActionError> {
    run_as(context, texts, output, None).await
}

async fn run_as(
    context: &Context<'_>,
    texts: &[Text],
    output: &dyn Output,
    detached: Option<DetachedId>,
) -> Result<(Run, Ran), ActionError> {
    let argv = context
        .world
        .render_all(context.name, texts)
        .map_err(ActionError::Failed)?;
    // Some time is reserved for checking the result.
    let within = context
        .time_left()
        .saturating_sub(stopping::margin(context));
    let mut run = Run::new(argv, within);
    run.env.insert("LC_ALL".to_owned(), "C".to_owned());
    run.detached = detached;
    let ran = context.host.exec(&run, output, context.stop).await?;
    Ok((run, ran))
}

/// Runs a command of a service that changes something and must succeed.
pub(crate) async fn must_run(
    context: &Context<'_>,
    what: &str,
    texts: &[Text],
) -> Result<Ran, ActionError> {
    tell(context, what, texts)
        .await?
        .map_err(ActionError::Failed)
}

/// Runs a command of a service that changes something. An exit code other than 0 is returned as text. The error
/// means that it was not started or that its result is unknown.
async fn tell(
    context: &Context<'_>,
    what: &str,
    texts: &[Text],
) -> Result<Result<Ran, String>, ActionError> {
    context.sink.note(&typed(
        &context
            .world
            .render_all(context.name, texts)
            .map_err(ActionError::Failed)?,
    ));
    let (run, ran) = run_as(context, texts, context.sink, context.detached()).await?;
    let words = format!("{what}: {}{}", ended(&ran, &run), last_words(&ran));
    match ran.end {
        End::Exited(0) => Ok(Ok(ran)),
        End::Exited(_) => Ok(Err(words)),
        End::Signalled(_) | End::TimedOut | End::Stopped => Err(ActionError::InDoubt(words)),
    }
}

async fn change_state(context: &Context<'_>, verb: Verb, name: &Text) -> ActionResult {
    let templates = context.world.service(name).map_err(ActionError::Failed)?;
    let texts = match verb {
        Verb::Start => &templates.start,
        Verb::Stop => &templates.stop,
    };
    let was = was(context, verb, templates).await;
    let outputs = was.map_or(Value::Null, |was| json!({ "was": was }));
    let mut stopping = if verb == Verb::Stop {
        Some(Stopping::of(context, name).await)
    } else {
        None
    };
    let ran = match (
        tell(context, &format!("{} {name}", verb.name()), texts).await,
        &stopping,
    ) {
        // The stop command waited for the service, but it did not end.
        (Err(ActionError::InDoubt(why)), Some(stopping)) if !context.stop.is_stopped() => {
            return Err(stopping
                .ignored(context, name)
                .await
                .unwrap_or(ActionError::InDoubt(why)));
        }
        (ran, _) => ran?,
    };
    if templates.managed.is_none() {
        let (seen, lines) = match ran {
            Ok(ran) => (format!("{} {name}: done", verb.name()), details(&ran)),
            Err(why) if verb == Verb::Start && was == Some("running") => {
                (format!("{name} already runs ({why})"), Vec::new())
            }
            Err(why) => {
                let ignored = match &stopping {
                    Some(stopping) if stopping.has_waited() => {
                        stopping.ignored(context, name).await
                    }
                    _ => None,
                };
                return Err(ignored.unwrap_or(ActionError::Failed(why)));
            }
        };
        if let Some(stopping) = &mut stopping {
            stopping.ended(context, name).await?;
        }
        return Ok(Report::holds(seen)
            .with_details(lines)
            .with_outputs(outputs));
    }
    let (said, lines) = match ran {
        Ok(ran) => (None, details(&ran)),
        Err(why) => (Some(why), Vec::new()),
    };
    let seen = match verb {
        Verb::Start => started(context, templates, name, said).await?,
        Verb::Stop => stays_down(context, templates, name, (said, stopping)).await?,
    };
    Ok(Report::holds(seen)
        .with_details(lines)
        .with_outputs(outputs))
}

/// Returns whether the service ran before, because only real changes are undone. `None` if unknown.
async fn was(
    context: &Context<'_>,
    verb: Verb,
    templates: &ServiceTemplates,
) -> Option<&'static str> {
    if context.programs.begun {
        return None;
    }
    match status(context, templates).await.ok()?.0 {
        State::Running => Some("running"),
        State::Stopped if verb == Verb::Start => Some("stopped"),
        State::Stopped => {
            sleep(DOWN_AGAIN.min(context.time_left())).await;
            let still = status(context, templates)
                .await
                .is_ok_and(|(state, _)| matches!(state, State::Stopped));
            still.then_some("stopped")
        }
        State::Between(_) | State::Unknown(_) => None,
    }
}

/// A successful start command is sufficient. If it fails, the service may already be running.
async fn started(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    said: Option<String>,
) -> Result<String, ActionError> {
    let Some(why) = said else {
        return Ok(format!("start {name}: done"));
    };
    match status(context, templates)
        .await
        .map_err(ActionError::Failed)?
        .0
    {
        State::Running => Ok(format!("{name} already runs ({why})")),
        State::Between(words) => Err(ActionError::InDoubt(format!("{why}; now {words}"))),
        State::Stopped | State::Unknown(_) => Err(ActionError::Failed(why)),
    }
}

/// Waits until the service stays down.
async fn stays_down(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    (said, mut stopping): (Option<String>, Option<Stopping>),
) -> Result<String, ActionError> {
    let margin = stopping::margin(context);
    let mut down_since: Option<Instant> = None;
    let also = said.map(|why| format!(" ({why})")).unwrap_or_default();
    loop {
        // If the connection fails, the check is repeated.
        let state = status(context, templates)
            .await
            .map_or_else(State::Unknown, |(state, _)| state);
        let now = Instant::now();
        let since = match state {
            State::Stopped => Some(*down_since.get_or_insert(now)),
            State::Running | State::Between(_) | State::Unknown(_) => None,
        };
        if since.is_some_and(|since| now.duration_since(since) >= STAYS_DOWN) {
            return Ok(format!("stop {name}: it is down and stays down{also}"));
        }
        down_since = since;
        if context.stop.is_stopped() {
            return Err(ActionError::InDoubt(format!(
                "stopped while {name} was being stopped{also}"
            )));
        }
        if let Some(stopping) = &mut stopping {
            stopping.tell(context, name).await;
        }
        if context.time_left() <= margin {
            if let Some(stopping) = &stopping
                && let Some(ignored) = stopping.ignored(context, name).await
            {
                return Err(ignored);
            }
            let words = match state {
                State::Running => "it runs".to_owned(),
                State::Stopped => "it is down, but not for long enough".to_owned(),
                State::Between(words) | State::Unknown(words) => words,
            };
            return Err(ActionError::InDoubt(format!(
                "stop {name}: it did not stay down in time: {words}{also}"
            )));
        }
        sleep(LOOK_EVERY.min(context.time_left())).await;
    }
}

fn typed(argv: &[String]) -> String {
    argv.iter()
        .map(|word| quoted(word))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the state of a service according to its status command.
async fn status(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<(State, Ran), String> {
    let (_, ran) = run(context, &templates.status, &Quiet).await?;
    let manager = templates.managed.as_ref().map(|managed| managed.manager);
    Ok((state(manager, &ran), ran))
}
