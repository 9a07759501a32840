//! `first_start`: tells a start with a new log that works from one that fails.
//!
//! A leader that cannot load its log ends before it registers, and its process may stay. Its log file says why.

use std::time::Duration;

use futures_util::future::join_all;

use crate::{
    leaders::{registration::Registrations, roster::required_var},
    schedulers::{
        log_lines::scan_tail, log_source::host_zone, start_log::Starts, start_progress::StartMark,
    },
};
use actions::prelude::*;
use aurora::vars::SchedulerLifecycle;
use logs::logscan::LeaderTerm;

const TAIL_BYTES: u64 = 1 << 20;
/// After this time without any leader, the start has failed.
const PATIENCE: Duration = Duration::from_mins(3);

fields! {
    /// Without `since`, on each host right before its start: notes the last leader in its log file.
    ///
    /// With `since`: passes once a scheduler has registered, or the start has failed. It has failed if a majority has led
    /// and ended without registering, if no quorum can start, or if nobody leads or is still starting three minutes after it.
    ///
    /// Outputs: `registered`, and in `error` the reason. `never` is `yes` if every log file shows that nobody has
    /// registered.
    pub struct FirstStart {
        /// The host variable with a scheduler's log file.
        pub log_var: String,
        /// The host variable with its base URL.
        pub url_var: String,
        /// The register of the notes from before the start.
        pub since: Option<String> = default,
        /// True if the schedulers are stopped again. It then passes at once.
        pub stopped: bool = default,
        /// The register of `start_log` from before the start. Without it, only the errors of leaders are found.
        pub marks: Option<String> = default,
        /// With `marks`: the number of schedulers that must run. Without it, all.
        pub quorum: Option<Text> = default,
    }
}

outputs! {
    struct Note {
        at_ms: i64,
        is_read: bool,
        /// By the clock of its host, which need not agree with this machine's.
        elected_ms: Option<i64>,
    }

    struct Outputs {
        registered: bool,
        never: bool,
        error: String,
    }
}

impl Spec for FirstStart {
    fn outputs(&self) -> OutputType {
        if self.since.is_some() {
            OutputType::of::<Outputs>()
        } else {
            OutputType::of::<Note>()
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        let mut needed = read_as::<Note>(&self.since);
        needed.extend(read_as::<StartMark>(&self.marks));
        needed
    }

    fn describe(&self) -> String {
        if self.since.is_some() {
            "read /vars and the log files: has a scheduler registered since the start?"
        } else {
            "note the last leader in the log file"
        }
        .to_owned()
    }
}

impl FirstStart {
    async fn terms(&self, context: &Context<'_>, name: &HostName) -> Option<Vec<LeaderTerm>> {
        let (host, file) = (
            context.host_named(name).ok()?,
            required_var(context.env, name, &self.log_var).ok()?,
        );
        let zone = host_zone(&context.env.inventory, name).ok()?;
        let scan = scan_tail(&*host, &file, zone, TAIL_BYTES, context.time_left() / 2)
            .await
            .ok()?;
        (scan.matched > 0).then_some(scan.elections)
    }

    /// True if the metrics show no leader that still loads its log.
    async fn metrics_show_no_leader(&self, context: &Context<'_>, hosts: &[&HostName]) -> bool {
        let var = |host, name| required_var(context.env, host, name).unwrap_or_default();
        for host in hosts {
            let may_lead = match crate::schedulers::vars::fetch(
                context,
                &Text(var(host, &self.url_var)),
            )
            .await
            {
                Ok(vars) => vars
                    .lifecycle()
                    .map_or(true, SchedulerLifecycle::is_leading),
                Err(error) => !error.is_refused(),
            };
            if may_lead {
                return false;
            }
        }
        true
    }
}

impl Probe for FirstStart {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let at_ms = jiff::Timestamp::now().as_millisecond();
        let Some(since) = &self.since else {
            let terms = self.terms(context, context.host_name).await;
            let note = Note {
                at_ms,
                is_read: terms.is_some(),
                elected_ms: terms.and_then(|terms| terms.last()?.started_ms),
            };
            return Ok(Report::passes("noted the last leader").with_outputs(note.into()));
        };
        let notes: Vec<_> = context
            .results::<Note>(since)
            .filter(|(host, _)| !context.is_excluded(host))
            .collect();
        let answers = Registrations::ask(
            context,
            notes.iter().map(|(host, _)| (*host).clone()).collect(),
            &self.url_var,
        )
        .await;
        if let Some(host) = answers.registered_host() {
            return Ok(registered(host));
        }
        let terms = join_all(notes.iter().map(async |(host, note)| {
            let mut terms = self.terms(context, host).await;
            terms
                .iter_mut()
                .for_each(|terms| terms.retain(|term| term.started_ms > note.elected_ms));
            (*host, terms.filter(|_| note.is_read))
        }))
        .await;
        let starts = match &self.marks {
            Some(marks) => Starts::read(context, marks, self.quorum.as_ref()).await?,
            None => Starts::default(),
        };
        let is_late = starts.slow().is_none()
            && notes
                .iter()
                .all(|(_, note)| at_ms - note.at_ms > PATIENCE.as_millis() as i64);
        let hosts: Vec<_> = notes.iter().map(|(host, _)| *host).collect();
        let lacks_a_log = terms.iter().any(|(_, terms)| terms.is_none());
        let is_over = self.stopped
            || starts.have_failed_for_good()
            || is_late && lacks_a_log && self.metrics_show_no_leader(context, &hosts).await;
        Ok(judge(
            &terms,
            &starts,
            is_over,
            is_late && answers.first_unknown().is_none(),
        ))
    }
}

fn registered(host: &HostName) -> Report {
    let seen = format!("{host} has registered");
    Report::passes(&seen).with_outputs(
        Outputs {
            registered: true,
            never: false,
            error: seen,
        }
        .into(),
    )
}

/// Takes the leaders since the start; `None` for a log file that cannot be read.
fn judge(
    hosts: &[(&HostName, Option<Vec<LeaderTerm>>)],
    starts: &Starts,
    is_over: bool,
    is_late: bool,
) -> Report {
    let terms = || {
        hosts
            .iter()
            .flat_map(|(host, terms)| terms.iter().flatten().map(move |term| (*host, term)))
    };
    if let Some((host, _)) = terms().find(|(_, term)| term.registered) {
        return registered(host);
    }
    let are_read = !hosts.is_empty() && hosts.iter().all(|(_, terms)| terms.is_some());
    let ended = terms().filter(|(_, term)| term.end.is_some()).count();
    let first = terms()
        .filter_map(|(host, term)| Some((term.started_ms, host, &term.ended_at.as_ref()?.text)))
        .min();
    let of_leader = first.map(|(_, host, line)| format!("{host}: {}", innermost(line)));
    let error = match (starts.errors(), of_leader) {
        (Some(errors), _) if starts.have_failed_for_good() => Some(errors),
        (errors, of_leader) => of_leader.or(errors),
    };
    let has_failed =
        is_over || ended > hosts.len() / 2 || is_late && are_read && ended == terms().count();
    if !has_failed {
        let slow = starts.slow();
        let remarks = error.iter().chain(&slow);
        let remarks = remarks.map(|remark| format!("; {remark}")).joined("");
        let report = Report::fails(format!("no scheduler has registered yet{remarks}"));
        return match slow {
            Some(_) => report.with_cause(Cause::StillStarting),
            None => report,
        };
    }
    let error = error.unwrap_or_else(|| {
        "The cause is unknown: read the end of each scheduler's output.".to_owned()
    });
    Report::passes(format!("no scheduler has registered; {error}")).with_outputs(
        Outputs {
            registered: false,
            never: are_read,
            error,
        }
        .into(),
    )
}

/// Java names every exception around the one with the reason.
fn innermost(line: &str) -> &str {
    line.rsplit("Exception: ").next().unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use logs::logscan::LeaderEnd;

    #[test]
    fn a_start_fails_only_on_evidence() {
        let host = HostName::from("s");
        let term = |registered, end| {
            Some(vec![LeaderTerm {
                registered,
                end,
                ..LeaderTerm::default()
            }])
        };
        let (failed, loads, idle) = (
            || term(false, Some(LeaderEnd::Exception)),
            || term(false, None),
            || Some(Vec::new()),
        );
        // The result is `registered` and `never`, or `None` while the wait goes on.
        for (terms, is_late, expected) in [
            ([failed(), idle(), idle()], false, None),
            ([failed(), loads(), idle()], true, None),
            ([idle(), idle(), None], true, None),
            ([idle(), idle(), idle()], true, Some((false, true))),
            ([failed(), failed(), idle()], false, Some((false, true))),
            ([failed(), failed(), None], false, Some((false, false))),
            (
                [failed(), failed(), term(true, Some(LeaderEnd::Died))],
                false,
                Some((true, false)),
            ),
        ] {
            let hosts = terms.map(|terms| (&host, terms));
            let report = judge(&hosts, &Starts::default(), false, is_late);
            let outputs = Outputs::read(&report.outputs);
            assert_eq!(
                (report.finding == Finding::Holds).then_some((outputs.registered, outputs.never)),
                expected,
                "{hosts:?}"
            );
        }
    }
}
