//! `sweep`: calculates when a scheduler first kills the tasks that it does not know.
//!
//! Since 0.9, this is the first implicit reconciliation: `reconciliation_initial_delay` plus
//! `reconciliation_schedule_spread` after the scheduler registered, each rounded down to minutes. The master
//! knows the time of the registration; the flags are those of the running process. Releases before 0.9 have no
//! reconciliation: the executors on each host ask, so there is no single time. In a practice cluster, the waits
//! are shorter by its speed.

use std::time::Duration;

use crate::{
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    schedulers::vars::{self, base_url},
    tasks::impact,
};
use actions::prelude::*;
use aurora::{
    flags::{Flags, TimeAmount},
    impact::MasterAnswer,
    mesos::state::{FrameworkStatus, MasterState},
};

fields! {
    /// Calculates the time of the first implicit reconciliation, at which Aurora kills the tasks that it does not know. It
    /// uses the time of the registration and the scheduler's flags. Outputs `at_ms`, `at` and `after` (the delay in words).
    /// Each can be `unknown`, as in Aurora up to 0.8, which has no reconciliation. `why_unknown` then has the reason.
    pub struct Sweep {
        /// Base URL of the leading scheduler.
        pub url: Text,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

outputs! {
    struct Outputs {
        at_ms: Option<i64> as OrUnknown,
        at: String,
        after: String,
        why_unknown: Option<String>,
    }
}

impl Spec for Sweep {
    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<FrameworksOutputs>(&self.frameworks)
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.url, ValueFormat::Url), (&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        format!(
            "calculate when Aurora kills unknown tasks, from {}/vars and {}/state",
            base_url(&self.url),
            self.master
        )
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.url, &path.key("url"));
        checker.check_http_url(&self.master, &path.key("master"));
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::LossAt)
    }
}

/// Default of `-reconciliation_initial_delay`.
const INITIAL_DELAY: Duration = Duration::from_mins(1);
/// Default of `-reconciliation_schedule_spread`.
const SCHEDULE_SPREAD: Duration = Duration::from_mins(30);
/// A flag that only releases without reconciliation have.
const GC_EXECUTOR_FLAG: &str = "gc_executor_path";
/// Inventory variable with the speed of a practice cluster.
const SPEED_VAR: &str = "speed";

impl Probe for Sweep {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Some(flags) = vars::fetch(context, &self.url).await?.flags() else {
            return Ok(unknown_time_report(
                "the scheduler does not show the flags that it was started with",
            ));
        };
        let scaled = match delay_on_cluster(context, &flags) {
            Ok(delay) => delay,
            Err(why) => return Ok(unknown_time_report(&why)),
        };
        let live = impact::fetch_live_side(context, self.master.as_str()).await;
        let registered = match &live.master {
            MasterAnswer::Answered(state) => {
                match (registered_ms(state), state.hidden_data_reason()) {
                    (Err(_), Some(hidden)) => Err(hidden),
                    (registered, _) => Ok(registered?),
                }
            }
            MasterAnswer::NoAnswer(why) => Err(why.clone()),
        };
        let registered = match registered {
            Ok(registered) => registered,
            Err(why) => return Ok(unknown_start_report(scaled, &why)),
        };
        let at_ms =
            registered.saturating_add(i64::try_from(scaled.as_millis()).unwrap_or(i64::MAX));
        let at = jiff::Timestamp::from_millisecond(at_ms)
            .map_or_else(|_| "unknown".to_owned(), |at| at.to_string());
        let after = time_text(scaled);
        let message =
            format!("the scheduler kills unknown tasks {after} after it registered, at {at}");
        let outputs = Outputs {
            at_ms: Some(at_ms),
            at,
            after,
            why_unknown: None,
        };
        Ok(Report::passes(message).with_outputs(outputs.into()))
    }
}

fn unknown_time_report(why: &str) -> Report {
    let outputs = Outputs {
        at_ms: None,
        at: "unknown".into(),
        after: "unknown".into(),
        why_unknown: Some(why.to_owned()),
    };
    Report::passes(format!(
        "it is unknown when the scheduler kills unknown tasks: {why}"
    ))
    .with_outputs(outputs.into())
}

/// Reports the delay alone, because the master does not say when the scheduler registered.
fn unknown_start_report(delay: Duration, why: &str) -> Report {
    let after = time_text(delay);
    let message = format!(
        "the scheduler kills unknown tasks {after} after it registered, but it is unknown when that was: {why}"
    );
    let outputs = Outputs {
        at_ms: None,
        at: "unknown".into(),
        after,
        why_unknown: Some(why.to_owned()),
    };
    Report::passes(message).with_outputs(outputs.into())
}

/// Returns the time from the registration to the first implicit reconciliation on this cluster, or why there is none.
pub(crate) fn delay_on_cluster(context: &Context<'_>, flags: &Flags) -> Result<Duration, String> {
    if flags.has(GC_EXECUTOR_FLAG) {
        let why = "each agent's GC executor runs at a random time within -executor_gc_interval, by default an hour";
        return Err(why.to_owned());
    }
    let inventory = &context.env.inventory;
    if !aurora::releases::ReleaseWords::of(crate::site_release(inventory).as_deref()).reconciles() {
        return Err(format!(
            "without -{GC_EXECUTOR_FLAG}, this release NEVER kills them"
        ));
    }
    let speed = inventory
        .cluster_var(SPEED_VAR)
        .and_then(|speed| speed.as_f64())
        .filter(|speed| inventory.practice && speed.is_finite() && *speed >= 1.0);
    Ok(sweep_delay(flags)?.div_f64(speed.unwrap_or(1.0)))
}

/// Returns the time of a flag, of which the scheduler only uses whole minutes.
fn read_whole_minutes(flags: &Flags, name: &str, default: Duration) -> Result<Duration, String> {
    let Some(text) = flags.get(name) else {
        return Ok(default);
    };
    let amount = TimeAmount::parse(text).map_err(|error| format!("-{name}={text}: {error}"))?;
    Ok(Duration::from_secs(amount.duration().as_secs() / 60 * 60))
}

/// Returns the delay that results from the flags; the error names an unreadable value.
fn sweep_delay(flags: &Flags) -> Result<Duration, String> {
    let initial = read_whole_minutes(flags, "reconciliation_initial_delay", INITIAL_DELAY)?;
    let spread = read_whole_minutes(flags, "reconciliation_schedule_spread", SCHEDULE_SPREAD)?;
    Ok(initial.saturating_add(spread))
}

/// Returns when Aurora's only registered scheduler registered with the master.
fn registered_ms(state: &MasterState) -> Result<i64, String> {
    let active: Vec<_> = state
        .aurora_frameworks()
        .filter(|framework| framework.status == FrameworkStatus::Active)
        .collect();
    let [framework] = active.as_slice() else {
        return Err(format!(
            "{} schedulers are registered with the master",
            active.len()
        ));
    };
    let newest = framework.registered_ms.max(framework.reregistered_ms);
    newest.ok_or_else(|| "the master does not say when the scheduler registered".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_comes_from_the_flags_in_whole_minutes() {
        let cases = [
            ("", Some(31)),
            ("-reconciliation_initial_delay=5mins", Some(35)),
            (
                "-reconciliation_initial_delay=90secs -reconciliation_schedule_spread=10mins",
                Some(11),
            ),
            ("-reconciliation_initial_delay=soon", None),
        ];
        for (line, minutes) in cases {
            let actual = sweep_delay(&Flags::parse_line(line))
                .ok()
                .map(|delay| delay.as_secs() / 60);
            assert_eq!(actual, minutes, "{line}");
        }
    }
}
