//! `leadership`: watches the leader in ZooKeeper for some time, or while a session is open.
//!
//! Each change is reported with its time and duration. Gaps are reported as gaps. The result allows no step by
//! itself, because it only describes this period.

use std::{convert::Infallible, time::Duration};

use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::{Instant, sleep_until},
};

use super::roster::{learn, roster, text_var};
use crate::{
    World,
    client::{EnsembleAccess, follow},
    declare::among,
    kinds::zookeeper::{ENDPOINT, NO_ENSEMBLE, access},
    prelude::*,
    reach::ensemble_access,
};
use aurora::leadership::{History, LeaderStanding, Sighting};
use engine::system_clock;
use text::units::Stamp;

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

outputs! {
    struct Outputs {
        watched: &'static str,
        elections: u32,
        leader: String,
        says: String,
        story: Vec<String>,
        page: Vec<String>,
    }
}

impl Spec for Leadership {
    fn outputs(&self) -> Option<Vec<String>> {
        Some(Outputs::names())
    }

    fn formats(&self) -> Vec<(&Text, Format<'_>)> {
        vec![(&self.connect, Format::ZooKeeper(Some(&self.path)))]
    }

    fn describe(&self) -> String {
        format!(
            "watch for {} who leads under {} in ZooKeeper at {}",
            self.r#for, self.path, self.connect
        )
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        among(&self.among, ("url_var", &self.url_var), give);
    }
}

/// Longest time until the first reading, when the period begins.
const FIRST_MAX: Duration = Duration::from_secs(8);
/// Maximum number of lines about the changes in outputs.
const STORY: usize = 60;
/// Number of new leaders in one period that counts as changing. A single one may be a normal handover.
const CHANGING: u32 = 2;

type Sightings = UnboundedReceiver<(Sighting, Stamp)>;

#[async_trait]
impl Probe for Leadership {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let access = access(context, self.connect.as_str())?;
        let window =
            text::units::duration::read(self.r#for.as_str())? / context.world.inventory.pace();
        let hosts = context.all_hosts_of(&self.among);
        let mut history =
            History::new(roster(context.world, &hosts, &self.url_var).await, ENDPOINT);
        let (sender, receiver) = unbounded_channel();
        let watching = sight(&access, self.path.as_str(), system_clock, sender);
        tokio::select! {
            never = watching => match never {},
            () = gather(context, &mut history, receiver, window) => {}
        }
        Ok(report(&history, window))
    }
}

/// Follows the nodes and sends each observation with its time. The receiver runs in parallel, so the times are exact.
async fn sight(
    access: &EnsembleAccess,
    path: &str,
    clock: fn() -> Stamp,
    sender: UnboundedSender<(Sighting, Stamp)>,
) -> Infallible {
    // The receiver only ends when this future is dropped.
    follow(access, path, move |observation| {
        drop(sender.send((observation, clock())));
    })
    .await
}

/// Adds an observation to the history, after resolving unknown names.
async fn take(history: &mut History, observation: &Sighting, at: Stamp) {
    if let Sighting::Nodes { nodes, .. } = observation {
        learn(history.roster_mut(), nodes, ENDPOINT).await;
    }
    history.take(observation, at);
}

/// Records the observations of a period that begins with the first successful one.
async fn gather(
    context: &Context<'_>,
    history: &mut History,
    mut receiver: Sightings,
    window: Duration,
) {
    let mut deadline = context.deadline.min(Instant::now() + FIRST_MAX);
    let mut is_first = true;
    loop {
        tokio::select! {
            biased;
            Some((observation, at)) = receiver.recv() => {
                if is_first && !matches!(observation, Sighting::Blind(_)) {
                    is_first = false;
                    deadline = context.deadline.min(Instant::now() + window);
                }
                take(history, &observation, at).await;
            }
            () = sleep_until(deadline) => break,
        }
    }
}

fn report(history: &History, window: Duration) -> Report {
    let mut timeline: Vec<String> = history.story().iter().map(clean::line).collect();
    timeline.drain(..timeline.len().saturating_sub(STORY));
    let Some(last) = history.now() else {
        return Report::unknown("ZooKeeper did not answer in time").with_details(timeline);
    };
    if history
        .spans()
        .all(|span| matches!(span.standing, LeaderStanding::Unknown(_)))
    {
        return Report::unknown(clean::line(last.standing.words())).with_details(timeline);
    }
    let elections = history.elections();
    let no_contact = Duration::from_millis(history.blind_ms());
    let watched = watched(history, &last.standing);
    let headline = match watched {
        "changing" => format!("the leader keeps changing: {elections} changes"),
        "handed_over" => "the leader changed once".to_owned(),
        "nobody" => "no scheduler stood for election".to_owned(),
        "steady" => "one stable leader".to_owned(),
        _ => "it is unknown who led all the time".to_owned(),
    };
    let gap = text_if(
        !no_contact.is_zero(),
        format!(", no contact for {}", time_text(no_contact)),
    );
    let says = format!(
        "{headline}, in {} of watching ZooKeeper{gap}; now: {}",
        time_text(window),
        last.standing.words()
    );
    let says = clean::line(&says);
    let leader = match &last.standing {
        LeaderStanding::Advertised(name) | LeaderStanding::Elected(name) => clean::line(name),
        _ => String::new(),
    };
    let outputs = Outputs {
        watched,
        elections,
        leader,
        says: says.clone(),
        story: timeline.clone(),
        page: timeline.clone(),
    };
    Report::holds(says)
        .with_details(timeline)
        .with_outputs(outputs.into())
}

/// Summarizes the period in one word. With a gap, the leader does not count as steady.
fn watched(history: &History, last: &LeaderStanding) -> &'static str {
    match (history.elections(), last) {
        (CHANGING.., _) => "changing",
        (
            _,
            LeaderStanding::Unknown(_) | LeaderStanding::Unclear(_) | LeaderStanding::Several(_),
        ) => "unknown",
        _ if history.blind_ms() > 0 => "unknown",
        (1, _) => "handed_over",
        (_, LeaderStanding::Advertised(_) | LeaderStanding::Elected(_))
            if history.leaders() == 1 =>
        {
            "steady"
        }
        (_, LeaderStanding::Nobody) if history.leaders() == 0 => "nobody",
        // The leader appeared or disappeared within the period.
        _ => "handed_over",
    }
}

/// Watches the leader while a session is open.
pub struct LeaderWatch {
    access: EnsembleAccess,
    path: String,
    world: World,
}

/// Cluster variable with the ZooKeeper servers.
const CONNECT_VAR: &str = "zookeeper";
const PATH_VAR: &str = "serverset_path";
/// Host variable with the base URL of a scheduler.
const URL_VAR: &str = "api_url";

impl LeaderWatch {
    /// Creates the watch of an inventory; `None` if it names no ZooKeeper. The error says why ZooKeeper cannot
    /// be asked.
    pub fn of(world: &World) -> Option<Result<Self, String>> {
        let [connect, path] = [CONNECT_VAR, PATH_VAR].map(|name| {
            let value = world.inventory.cluster_var(name)?;
            Some(value.as_str()?.trim().to_owned())
        });
        let connect = connect.filter(|connect| !connect.is_empty() && connect != NO_ENSEMBLE)?;
        let path = path?;
        let access = ensemble_access(&world.inventory, &connect).map_err(error_text);
        Some(access.map(|access| Self {
            access,
            path,
            world: world.clone(),
        }))
    }

    /// Watches until it is dropped, and passes the history after each observation.
    pub async fn run(&self, clock: fn() -> Stamp, on_change: impl FnMut(&History)) {
        let hosts: Vec<HostName> = self
            .world
            .host_names()
            .filter(|host| text_var(&self.world, host, URL_VAR).is_some())
            .cloned()
            .collect();
        let history = History::new(roster(&self.world, &hosts, URL_VAR).await, ENDPOINT);
        let (sender, receiver) = unbounded_channel();
        let watching = sight(&self.access, &self.path, clock, sender);
        tokio::select! {
            never = watching => match never {},
            () = keep_telling(history, receiver, on_change) => {}
        }
    }
}

async fn keep_telling(
    mut history: History,
    mut receiver: Sightings,
    mut on_change: impl FnMut(&History),
) {
    while let Some((observation, at)) = receiver.recv().await {
        take(&mut history, &observation, at).await;
        on_change(&history);
    }
}
