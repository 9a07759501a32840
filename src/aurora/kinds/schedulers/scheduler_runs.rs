//! `scheduler_runs`: looks at a scheduler before a stop or a start, so that neither happens without need.

use futures_util::future::join;

use crate::{LogFits, flags::running::StartedMaster, schedulers::vars};
use actions::{
    kinds::{Service, process::find_processes},
    prelude::*,
};
use aurora::vars::SchedulerLifecycle;

fields! {
    /// Always passes. The output `state` is `stopped` if neither a process nor the service manager contradicts that. It is
    /// `serves` if the scheduler answers, has the real master address, and its log fits. Otherwise it is `needs_stop`.
    pub struct SchedulerRuns {
        /// The service.
        pub service: Text,
        /// Its address.
        pub url: Text,
        /// The real master address.
        pub master: Text,
        /// The keys of `log_fits`. Without them, no scheduler counts as serving.
        pub log: Option<LogFits> = default,
    }
}

output_words! {
    enum Found {
        Stopped = "stopped",
        Serves = "serves",
        NeedsStop = "needs_stop",
    }
}

outputs! {
    struct Outputs {
        state: Option<Found>,
    }
}

impl Spec for SchedulerRuns {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        format!("see whether service {} runs already", self.service)
    }

    fn found_running(&self, outputs: &Value) -> Option<&Text> {
        (Outputs::read(outputs).state == Some(Found::Serves)).then_some(&self.service)
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            foretells_start: self.log.is_some(),
            ..KindFacts::default()
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        self.log.as_ref().map_or_default(Spec::needed_registers)
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["service"], Reference::Service(&self.service));
    }
}

impl SchedulerRuns {
    async fn is_stopped(&self, context: &Context<'_>) -> bool {
        let stopped = Service::Stopped(self.service.clone());
        let (processes, status) = join(
            find_processes(context, context.host_name, &self.service),
            ActionImpl::check(&stopped, context),
        )
        .await;
        processes.is_ok_and(|found| found.alive.is_empty())
            && status.is_ok_and(|report| report.finding == Finding::Holds)
    }

    /// The error says why the scheduler cannot stay as it is.
    async fn prove_serving(&self, context: &Context<'_>, log: &LogFits) -> Result<(), String> {
        let started = StartedMaster::of_process(context, &self.service, &self.url).await?;
        if !started.is(&self.master) {
            return Err(started.describe());
        }
        let vars = vars::fetch(context, &self.url).await.map_err(error_text)?;
        match vars.lifecycle().map_err(error_text)? {
            SchedulerLifecycle::Dead => return Err("it has ended its work".to_owned()),
            SchedulerLifecycle::Idle | SchedulerLifecycle::PreparingStorage => {
                return Err("it has not opened its log".to_owned());
            }
            SchedulerLifecycle::StoragePrepared
            | SchedulerLifecycle::LeaderAwaitingRegistration
            | SchedulerLifecycle::Active => {}
        }
        match log.check_in_use(context).await? {
            report if report.finding == Finding::Holds => Ok(()),
            _ => Err("its log is not known to have the right state".to_owned()),
        }
    }
}

impl Probe for SchedulerRuns {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (state, seen) = match &self.log {
            _ if self.is_stopped(context).await => (Found::Stopped, "it is stopped".to_owned()),
            None => (Found::NeedsStop, "it may run".to_owned()),
            Some(log) => match self.prove_serving(context, log).await {
                Ok(()) => (
                    Found::Serves,
                    "it has the right flags and log, and keeps running".to_owned(),
                ),
                Err(why) => (
                    Found::NeedsStop,
                    format!("it runs, and has to be RESTARTED: {why}"),
                ),
            },
        };
        if state != Found::Stopped {
            context.sink.note(&seen);
        }
        let outputs = Outputs { state: Some(state) };
        Ok(Report::passes(seen).with_outputs(outputs.into()))
    }
}
