//! `start_log`: says why a scheduler is not up, in its own words since this start.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::start_progress::{LOOK_INTERVAL, Progress, StartMark};
use actions::prelude::*;

/// A host that does not answer must not hide the errors of the others.
const HOST_MAX: Duration = Duration::from_secs(5);
const NO_QUORUM: &str = "it is elected, but has NO QUORUM: too few replicas answer it. Check that the others run, and that they \
    reach each other at the addresses that they log as log-replica";
const NO_FAILURE: &str = "no failure of the start is known";

fields! {
    /// Reads what a scheduler has logged since its start. Use `since` and `all` in a step's `explain`.
    pub enum StartLog {
        /// Right before the start: note where its log ends. This passes also without a log.
        Mark {
            /// The log, as for `log_lines`.
            log: Text,
            /// The service.
            service: Text,
        },
        /// Check, with the register of `mark`: fails if the scheduler of this host has ended, or is still starting.
        Since(String),
        /// Check: the same for every host with a mark. The start has failed only if no quorum is left.
        All {
            /// The register of `mark`.
            since: String,
            /// The number of schedulers that must run.
            quorum: Text,
        },
        /// Check, with the register of `mark`: always passes. The output `warning` names the schedulers that have ended,
        /// with their errors, or is empty.
        Errors(String),
    }
}

outputs! {
    struct Errors {
        warning: String,
    }
}

impl Spec for StartLog {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Mark { .. } => OutputType::of::<StartMark>(),
            Self::Since(_) | Self::All { .. } => OutputType::NONE,
            Self::Errors(_) => OutputType::of::<Errors>(),
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Mark { .. } => Vec::new(),
            Self::Since(since) | Self::All { since, .. } | Self::Errors(since) => {
                read_as::<StartMark>([since])
            }
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Mark { log, .. } => format!("note where the log ends: {log}"),
            Self::Since(_) => "read what the scheduler has logged since its start".to_owned(),
            Self::All { .. } | Self::Errors(_) => {
                "read what each scheduler has logged since its start".to_owned()
            }
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Mark { service, .. } = self {
            visit(&["mark", "service"], Reference::Service(service));
        }
    }
}

impl Probe for StartLog {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Mark { log, service } => {
                let mark = StartMark::now(context, log, service).await;
                let seen = match mark.end {
                    Some(_) => "noted where the log ends",
                    None => "there is no log to read",
                };
                Ok(Report::passes(seen).with_outputs(mark.into()))
            }
            Self::Since(since) => {
                let mark: StartMark = context
                    .result_of(since, context.host_name)
                    .filter(StartMark::is_noted)
                    .ok_or("Firstlight has not started it")?;
                Ok(match mark.progress(context).await {
                    Progress::Failed { error, is_final } => {
                        Report::fails(error).with_cause(Cause::StartFailed { is_final })
                    }
                    Progress::Starting(seen) => {
                        Report::fails(seen).with_cause(Cause::StillStarting)
                    }
                    Progress::WithoutQuorum => Report::fails(NO_QUORUM),
                    Progress::Unremarkable => Report::passes(NO_FAILURE),
                })
            }
            Self::All { since, quorum } => {
                Ok(Starts::read(context, since, Some(quorum)).await?.report())
            }
            Self::Errors(since) => {
                let mut starts = Starts::read(context, since, None).await?;
                // One look cannot tell a slow start from a loop of restarts.
                if starts.slow().is_some() {
                    sleep(LOOK_INTERVAL).await;
                    starts = Starts::read(context, since, None).await?;
                }
                let errors = starts.errors();
                let warning = phrase("Not every scheduler runs. ", &errors, "\n");
                let seen = errors.unwrap_or_else(|| NO_FAILURE.to_owned());
                Ok(Report::passes(seen).with_outputs(Errors { warning }.into()))
            }
        }
    }
}

/// The starts on all hosts that take part.
#[derive(Default)]
pub(crate) struct Starts {
    hosts: Vec<(HostName, Progress)>,
    quorum: usize,
}

impl Starts {
    /// Without a quorum, every host is needed.
    pub async fn read(
        context: &Context<'_>,
        marks: &str,
        quorum: Option<&Text>,
    ) -> Result<Self, String> {
        let marks = context.results::<StartMark>(marks);
        let marks = marks.filter(|(name, _)| !context.is_excluded(name));
        let hosts = join_all(marks.map(async |(name, mark)| {
            let progress = match context.host_named(name) {
                Ok(host) if mark.is_noted() && !host.is_silent() => {
                    let context = context.for_host(name, host);
                    let limit = HOST_MAX.min(context.time_left() / 2);
                    timeout(limit, mark.progress(&context))
                        .await
                        .unwrap_or_default()
                }
                _ => Progress::Unremarkable,
            };
            (name.clone(), progress)
        }))
        .await;
        let quorum = match quorum {
            Some(quorum) => parse_number(quorum.as_str(), "a number of schedulers")?,
            None => hosts.len(),
        };
        Ok(Self { hosts, quorum })
    }

    /// True if so many have failed for good that the others are no quorum.
    pub fn have_failed_for_good(&self) -> bool {
        self.lack_quorum(|progress| matches!(progress, Progress::Failed { is_final: true, .. }))
    }

    fn lack_quorum(&self, has_failed: fn(&Progress) -> bool) -> bool {
        let hosts = self.hosts.iter();
        let left = hosts.filter(|(_, progress)| !has_failed(progress)).count();
        left < self.hosts.len() && left < self.quorum
    }

    /// Returns each error once, with its hosts.
    pub fn errors(&self) -> Option<String> {
        let mut errors: Vec<(Vec<&str>, &str)> = Vec::new();
        for (host, progress) in &self.hosts {
            let error = match progress {
                Progress::Failed { error, .. } => error,
                Progress::WithoutQuorum => NO_QUORUM,
                Progress::Starting(_) | Progress::Unremarkable => continue,
            };
            match errors.iter_mut().find(|(_, known)| *known == error) {
                Some((hosts, _)) => hosts.push(host.as_str()),
                None => errors.push((vec![host.as_str()], error)),
            }
        }
        let texts = errors
            .iter()
            .map(|(hosts, error)| format!("{}: {error}", hosts.join(", ")));
        (!errors.is_empty()).then(|| texts.joined("; "))
    }

    /// Describes the first scheduler that is still starting.
    pub fn slow(&self) -> Option<String> {
        self.hosts
            .iter()
            .find_map(|(host, progress)| match progress {
                Progress::Starting(seen) => Some(format!("{host}: {seen}")),
                Progress::Failed { .. } | Progress::WithoutQuorum | Progress::Unremarkable => None,
            })
    }

    fn report(&self) -> Report {
        let has_failed = self.lack_quorum(|progress| matches!(progress, Progress::Failed { .. }));
        match (self.errors(), self.slow()) {
            (Some(errors), _) if has_failed => {
                Report::fails(errors).with_cause(Cause::StartFailed {
                    is_final: self.have_failed_for_good(),
                })
            }
            (errors, Some(slow)) => {
                Report::fails(slow + &phrase("; ", &errors, "")).with_cause(Cause::StillStarting)
            }
            (Some(errors), None) => Report::fails(errors),
            (None, None) => Report::passes(NO_FAILURE),
        }
    }
}
