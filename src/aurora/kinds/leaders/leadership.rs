//! `leadership`: watches the leader in ZooKeeper for some time, or while a session is open.
//!
//! Each change is reported with its time and duration. Gaps are reported as gaps. The result describes only this
//! period, so it is not enough to allow a step.

use std::{convert::Infallible, time::Duration};

use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::{Instant, sleep_until},
};

use crate::leaders::roster::{build_roster, rendered_var, resolve_node_names};
use actions::{
    Environment,
    credentials::ensemble_access,
    declare::visit_group_references,
    ensemble::{EnsembleAccess, follow},
    kinds::zookeeper::{DEFAULT_ENDPOINT, NO_ENSEMBLE, access_to_ensemble},
    prelude::*,
};
use aurora::leadership::{LeaderHistory, LeaderStatus};
use engine::system_clock;
use text::units::{Stamp, ensemble::ServersetReading};

fields! {
    /// Watches the leader in ZooKeeper for some time.
    ///
    /// Outputs:
    /// - `watched`: `steady`, `handed_over`, `changing`, `nobody` or `unknown`
    /// - `elections`: how often the leader changed
    /// - `leader`: the last leader
    /// - `says`: everything in words
    /// - `story`: one line for each change, with its time and how long it lasted
    pub struct Leadership {
        /// The group of schedulers.
        pub among: String,
        /// The host variable with a scheduler's base URL.
        pub url_var: String,
        /// The ZooKeeper servers, `host:port,host:port`.
        pub connect: Text,
        /// The path of the serverset, with the chroot.
        pub path: Text,
        /// How long to watch, such as `20s`.
        pub r#for: Text,
    }
}

output_words! {
    pub(crate) enum Watched {
        Changing = "changing",
        HandedOver = "handed_over",
        Nobody = "nobody",
        Steady = "steady",
    }
}

outputs! {
    pub(crate) struct LeadershipOutputs {
        watched: Option<Watched> as OrUnknown,
        elections: u32,
        leader: String,
        says: String,
        story: Vec<String>,
        page: Vec<String>,
    }
}

impl Spec for Leadership {
    fn outputs(&self) -> OutputType {
        OutputType::of::<LeadershipOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.connect, ValueFormat::ZooKeeper(Some(&self.path)))]
    }

    fn describe(&self) -> String {
        format!(
            "watch for up to {} who leads under {} in ZooKeeper at {}",
            self.r#for, self.path, self.connect
        )
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit_group_references(&self.among, ("url_var", &self.url_var), give);
    }
}

/// Longest time until the first reading, when the period begins.
const FIRST_READING_TIMEOUT: Duration = Duration::from_secs(8);
/// Maximum number of lines about the changes in outputs.
const TIMELINE_MAX: usize = 60;
/// Number of new leaders in one period that counts as changing. A single one may be a normal handover.
const FLAPPING_ELECTIONS_MIN: u32 = 2;

type Observations = UnboundedReceiver<(ServersetReading, Stamp)>;

impl Probe for Leadership {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let access = access_to_ensemble(context, self.connect.as_str())?;
        let window =
            text::units::duration::parse(self.r#for.as_str())? / context.env.inventory.speedup();
        let hosts = context.all_hosts_of(&self.among);
        let mut history = LeaderHistory::new(
            build_roster(context.env, &hosts, &self.url_var).await,
            DEFAULT_ENDPOINT,
        );
        let (sender, receiver) = unbounded_channel();
        let watching = send_observations(&access, self.path.as_str(), system_clock, sender);
        tokio::select! {
            never = watching => match never {},
            () = record_period(context, &mut history, receiver, window) => {}
        }
        Ok(period_report(&history, window))
    }
}

/// Follows the nodes and sends each observation with its time. The receiver runs in parallel, so the times are exact.
async fn send_observations(
    access: &EnsembleAccess,
    path: &str,
    clock: fn() -> Stamp,
    sender: UnboundedSender<(ServersetReading, Stamp)>,
) -> Infallible {
    // The receiver only ends when this future is dropped.
    follow(access, path, move |observation| {
        drop(sender.send((observation, clock())));
    })
    .await
}

/// Adds an observation to the history, after resolving unknown names.
async fn record_observation(
    history: &mut LeaderHistory,
    observation: &ServersetReading,
    at: Stamp,
) {
    if let ServersetReading::Nodes { nodes, .. } = observation {
        resolve_node_names(history.roster_mut(), nodes, DEFAULT_ENDPOINT).await;
    }
    history.record(observation, at);
}

/// Records the observations of a period that begins with the first successful one.
async fn record_period(
    context: &Context<'_>,
    history: &mut LeaderHistory,
    mut receiver: Observations,
    window: Duration,
) {
    let mut deadline = context.deadline.min(Instant::now() + FIRST_READING_TIMEOUT);
    let mut is_first = true;
    loop {
        tokio::select! {
            biased;
            Some((observation, at)) = receiver.recv() => {
                if is_first && !matches!(observation, ServersetReading::Failed(_)) {
                    is_first = false;
                    deadline = context.deadline.min(Instant::now() + window);
                }
                record_observation(history, &observation, at).await;
            }
            () = sleep_until(deadline) => break,
        }
    }
}

fn period_report(history: &LeaderHistory, window: Duration) -> Report {
    let mut timeline: Vec<String> = history.timeline();
    timeline.drain(..timeline.len().saturating_sub(TIMELINE_MAX));
    let Some(last) = history.current() else {
        return Report::unknown("ZooKeeper did not answer in time").with_details(timeline);
    };
    if history
        .spans()
        .all(|span| matches!(span.status, LeaderStatus::Unknown(_)))
    {
        return Report::unknown(last.status.describe()).with_details(timeline);
    }
    let elections = history.elections();
    let no_contact = Duration::from_millis(history.gap_ms());
    let watched = classify_period(history, &last.status);
    let headline = match watched {
        Some(Watched::Changing) => format!("the leader keeps changing: {elections} changes"),
        Some(Watched::HandedOver) => "the leader changed once".to_owned(),
        Some(Watched::Nobody) => "no scheduler stood for election".to_owned(),
        Some(Watched::Steady) => "no change of the leader".to_owned(),
        None => "it is unknown who led all the time".to_owned(),
    };
    let gap = text_if(
        !no_contact.is_zero(),
        format!(", no contact for {}", time_text(no_contact)),
    );
    let says = format!(
        "{headline}, in {} of watching ZooKeeper{gap}; now: {}",
        time_text(window),
        last.status.describe()
    );
    let leader = match &last.status {
        LeaderStatus::Advertised(name) | LeaderStatus::Elected(name) => name.clone(),
        _ => String::new(),
    };
    let outputs = LeadershipOutputs {
        watched,
        elections,
        leader,
        says: says.clone(),
        story: timeline.clone(),
        page: timeline.clone(),
    };
    Report::passes(says)
        .with_details(timeline)
        .with_outputs(outputs.into())
}

/// Summarizes the period in one word. With a gap, the leader does not count as steady.
fn classify_period(history: &LeaderHistory, last: &LeaderStatus) -> Option<Watched> {
    match (history.elections(), last) {
        (FLAPPING_ELECTIONS_MIN.., _) => Some(Watched::Changing),
        (_, LeaderStatus::Unknown(_) | LeaderStatus::Unclear(_) | LeaderStatus::Several(_)) => None,
        _ if history.gap_ms() > 0 => None,
        (1, _) => Some(Watched::HandedOver),
        (_, LeaderStatus::Advertised(_) | LeaderStatus::Elected(_))
            if history.leader_count() == 1 =>
        {
            Some(Watched::Steady)
        }
        (_, LeaderStatus::Nobody) if history.leader_count() == 0 => Some(Watched::Nobody),
        // The leader appeared or disappeared within the period.
        _ => Some(Watched::HandedOver),
    }
}

/// Watches the leader while a session is open.
pub struct LeaderWatch {
    access: EnsembleAccess,
    path: String,
    env: Environment,
}

/// Cluster variable with the ZooKeeper servers.
const CONNECT_VAR: &str = "zookeeper";
const PATH_VAR: &str = "serverset_path";
/// Host variable with the base URL of a scheduler.
const URL_VAR: &str = "api_url";

impl LeaderWatch {
    /// Creates the watch of an inventory; `None` if it names no ZooKeeper. The error says why ZooKeeper cannot
    /// be asked.
    pub fn from_environment(env: &Environment) -> Option<Result<Self, String>> {
        let [connect, path] = [CONNECT_VAR, PATH_VAR].map(|name| {
            let value = env.inventory.cluster_var(name)?;
            Some(value.as_str()?.trim().to_owned())
        });
        let connect = connect.filter(|connect| !connect.is_empty() && connect != NO_ENSEMBLE)?;
        let path = path?;
        let access = ensemble_access(&env.inventory, &connect).map_err(error_text);
        Some(access.map(|access| Self {
            access,
            path,
            env: env.clone(),
        }))
    }

    /// Watches until it is dropped, and passes the history after each observation.
    pub async fn run(&self, clock: fn() -> Stamp, on_change: impl FnMut(&LeaderHistory)) {
        let hosts: Vec<HostName> = self
            .env
            .host_names()
            .filter(|host| rendered_var(&self.env, host, URL_VAR).is_some())
            .cloned()
            .collect();
        let history = LeaderHistory::new(
            build_roster(&self.env, &hosts, URL_VAR).await,
            DEFAULT_ENDPOINT,
        );
        let (sender, receiver) = unbounded_channel();
        let watching = send_observations(&self.access, &self.path, clock, sender);
        tokio::select! {
            never = watching => match never {},
            () = publish_changes(history, receiver, on_change) => {}
        }
    }
}

async fn publish_changes(
    mut history: LeaderHistory,
    mut receiver: Observations,
    mut on_change: impl FnMut(&LeaderHistory),
) {
    while let Some((observation, at)) = receiver.recv().await {
        record_observation(&mut history, &observation, at).await;
        on_change(&history);
    }
}
