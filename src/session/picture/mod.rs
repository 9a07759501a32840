//! The picture: what the cluster and each host were last seen to do, and when. A front end keeps looking, and every view
//! reads the result from here.
//!
//! The picture allows no step. If it changes while a page waits, the session checks the results behind that page again.

mod saw;

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};

use crate::{Event, RenderContext, Stamp, State, StepStatus};
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL},
    outputs,
};

outputs! {
    /// The result of the kind with which a system reads a host.
    pub struct ExaminedHost {
        runs: Option<bool>,
        /// A word or two for the table of hosts, by the title of their column.
        cells: BTreeMap<String, String>,
    }
}

/// The result of one look.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Sighting {
    /// Whether the cluster serves its users; `None` if that is unknown.
    Cluster {
        is_up: Option<bool>,
    },
    Host {
        host: HostName,
        facts: HostFacts,
    },
    /// What the start that waits for its confirmation would do with a service that runs already.
    BeforeStart {
        host: HostName,
        seen: String,
    },
}

impl Sighting {
    fn host(&self) -> Option<&HostName> {
        match self {
            Self::Cluster { .. } => None,
            Self::Host { host, .. } | Self::BeforeStart { host, .. } => Some(host),
        }
    }

    fn has_subject_of(&self, other: &Self) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other) && self.host() == other.host()
    }
}

/// A fact that is missing is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostFacts {
    pub answers: Option<bool>,
    /// Whether the runbook's service runs.
    pub runs: Option<bool>,
    pub cells: BTreeMap<String, String>,
}

impl HostFacts {
    /// Takes over what a later look knows.
    fn update(&mut self, later: &Self) {
        self.answers = later.answers.or(self.answers);
        self.runs = later.runs.or(self.runs);
        self.cells.extend(later.cells.clone());
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeenHost {
    pub facts: HostFacts,
    /// The last value of each fact, also if the last look could not read it.
    known: HostFacts,
    pub at: Stamp,
    /// True if an action of this session has ended on the host since.
    pub is_outdated: bool,
}

/// Whether the cluster serves its users. An election in a cluster that is down does not change it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Serving {
    pub is_up: bool,
    pub since: Stamp,
    /// True if this was the state at the first look, so that it began before `since`.
    pub began_earlier: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Picture {
    /// It keeps its beginning through looks without a result.
    serving: Option<Serving>,
    /// `None` if the last look at the cluster had no result.
    serving_at: Option<Stamp>,
    /// When the record has the cluster come up, unless it went down again.
    came_up_at: Option<Stamp>,
    hosts: BTreeMap<HostName, SeenHost>,
    before_start: BTreeMap<HostName, (Stamp, String)>,
    /// When a change by this session last ended on each host.
    own_changes: BTreeMap<HostName, Stamp>,
    /// When each host was last found changed by something else.
    news: BTreeMap<HostName, Stamp>,
    /// The newest sighting of each subject in the journal.
    recorded: Vec<Sighting>,
}

impl Picture {
    /// With the time of the look.
    pub fn serving(&self) -> Option<(Serving, Stamp)> {
        self.serving.zip(self.serving_at)
    }

    pub fn host(&self, host: &HostName) -> Option<&SeenHost> {
        self.hosts.get(host)
    }

    pub fn silent_hosts(&self) -> impl Iterator<Item = &HostName> {
        let all = self.hosts.iter();
        all.filter_map(|(host, seen)| (seen.facts.answers == Some(false)).then_some(host))
    }

    /// What differs from an earlier picture: whether the cluster serves, or else the first host.
    pub fn first_change(&self, earlier: &Self) -> Option<Sighting> {
        if let Some((now, then)) = self.serving.zip(earlier.serving)
            && now.is_up != then.is_up
        {
            let is_up = Some(now.is_up);
            return Some(Sighting::Cluster { is_up });
        }
        let mut all = self.hosts.iter();
        let (host, seen) = all.find(|(host, seen)| {
            earlier
                .host(host)
                .is_some_and(|old| old.facts != seen.facts)
        })?;
        Some(Sighting::Host {
            host: host.clone(),
            facts: seen.facts.clone(),
        })
    }

    pub(crate) fn came_up_at(&self) -> Option<Stamp> {
        self.came_up_at
    }

    /// True if something else has changed the host after this time. A result about the whole cluster is about every host.
    pub(crate) fn has_news(&self, host: &HostName, after: Stamp) -> bool {
        let mut news = self.news.iter();
        news.any(|(on, at)| (on == host || host.as_str() == LOCAL) && at.utc_ms > after.utc_ms)
    }

    /// For a process that reads the journal of another one, and looks at the cluster itself.
    pub fn take_serving_from(&mut self, own: &Self) {
        self.serving = own.serving;
        self.serving_at = own.serving_at;
    }

    fn see_cluster(&mut self, is_up: Option<bool>, at: Stamp) {
        self.serving_at = is_up.and(Some(at));
        if let Some(is_up) = is_up
            && self.serving.is_none_or(|last| last.is_up != is_up)
        {
            self.serving = Some(Serving {
                is_up,
                since: at,
                began_earlier: self.serving.is_none(),
            });
        }
    }

    fn see(&mut self, sighting: &Sighting, at: Stamp) {
        match sighting {
            Sighting::Cluster { is_up } => self.see_cluster(*is_up, at),
            Sighting::Host { host, facts } => {
                let last = self.host(host).filter(|last| !last.is_outdated);
                let mut known = last.map_or_default(|last| last.known.clone());
                known.update(facts);
                let seen = SeenHost {
                    facts: facts.clone(),
                    known,
                    at,
                    is_outdated: false,
                };
                self.hosts.insert(host.clone(), seen);
            }
            Sighting::BeforeStart { host, seen } => {
                self.before_start.insert(host.clone(), (at, seen.clone()));
            }
        }
    }

    fn record(&mut self, sighting: &Sighting) {
        self.recorded.retain(|old| !old.has_subject_of(sighting));
        self.recorded.push(sighting.clone());
        if let Some(serving) = self.serving {
            self.came_up_at = (serving.is_up && !serving.began_earlier).then_some(serving.since);
        }
    }
}

impl State {
    /// Adds a look to the picture of a process that cannot write the journal.
    pub fn glimpse(&mut self, sighting: &Sighting, at: Stamp) {
        self.apply_sighting(sighting, false, false, at);
    }

    pub(crate) fn apply_sighting(
        &mut self,
        sighting: &Sighting,
        is_news: bool,
        is_recorded: bool,
        at: Stamp,
    ) {
        let picture = Arc::make_mut(&mut self.picture);
        picture.see(sighting, at);
        if is_news && let Some(host) = sighting.host() {
            picture.news.insert(host.clone(), at);
        }
        if is_recorded {
            picture.record(sighting);
        }
    }

    /// An own change outdates what was seen on its host. Nobody knows what has happened before a resume.
    pub(crate) fn follow_picture(&mut self, at: Stamp, event: &Event) {
        let changed = match event {
            Event::Resumed { .. } => {
                self.picture = Arc::default();
                None
            }
            Event::AttemptFinished { attempt, .. } | Event::DoubtSettled { attempt, .. } => {
                let open = self.attempts.get(attempt);
                open.filter(|open| !open.kind.is_read_only())
                    .map(|open| &open.host)
            }
            Event::SideActionFinished { host, .. } => Some(host),
            _ => None,
        };
        // Without a front end that looks, each state would copy a list of all hosts for nothing.
        let Some(host) = changed.filter(|_| !self.picture.hosts.is_empty()) else {
            return;
        };
        let picture = Arc::make_mut(&mut self.picture);
        picture.own_changes.insert(host.clone(), at);
        if let Some(seen) = picture.hosts.get_mut(host) {
            seen.is_outdated = true;
        }
    }

    /// True while an action of this session changes the host.
    pub fn is_changing(&self, host: &HostName) -> bool {
        let mut attempts = self.attempts.values();
        self.runs_side_action_on(host)
            || attempts
                .any(|open| &open.host == host && open.doubt.is_none() && !open.kind.is_read_only())
    }

    /// True if the last look has found the runbook's service running, and this session has done nothing there since.
    pub fn is_seen_running(&self, host: &HostName) -> bool {
        let seen = self.picture.host(host);
        seen.is_some_and(|seen| seen.facts.runs == Some(true) && !seen.is_outdated)
            && !self.is_changing(host)
    }

    /// The check that says what the waiting step would do with the service that runs on this host.
    pub fn check_before_start(&self, host: &HostName) -> Option<Kind> {
        let step = self.current_step()?;
        let first = &self.runbook_step(&step.id)?.actions.first()?.kind;
        if step.status != StepStatus::Ready
            || !first.facts().foretells_start
            || self.exclusion(host).is_some()
        {
            return None;
        }
        RenderContext::new(self, host).render_kind(first).ok()
    }

    /// The results of that check.
    pub fn findings_before_start(&self) -> Vec<(&str, &HostName)> {
        let ready_at = self.current_step().and_then(|step| step.ready_at);
        let mut findings = Vec::new();
        for (host, (at, seen)) in &self.picture.before_start {
            if ready_at.is_some_and(|ready| ready.utc_ms <= at.utc_ms)
                && self.is_seen_running(host)
                && self.check_before_start(host).is_some()
            {
                findings.push((seen.as_str(), host));
            }
        }
        findings
    }
}
