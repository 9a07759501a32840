//! Whether the cluster is up or down, and since when, as far as the journal knows. Every view takes it from here.

use crate::{Availability, ClusterHealth, Stamp, State};
use text::{
    compose::{only_if, prefixed},
    words::{clock_difference_ms, duration, time_of_day, utc_time},
};

/// For this long, the result of the last checks is told in the present tense.
const PRESENT_MS: u64 = 60_000;

/// Whether a sentence about the cluster describes this moment, or the time of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tense {
    Present,
    Past,
}

/// The beginning of a sentence in the past tense.
pub(crate) fn on_date(at: Stamp) -> String {
    format!("On {}", utc_time(at.utc_ms).replacen(' ', " at ", 1))
}

/// An outage that this session has found or caused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    pub since: Stamp,
    /// True if the cluster was already down when the session began.
    pub is_older: bool,
    pub status: OutageStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutageStatus {
    /// The session has found it, and has stopped nothing.
    Found,
    /// The session keeps the cluster down.
    Kept,
    /// The service was or may have been started, or the session is over, but no check has seen the cluster serve.
    Unconfirmed,
    /// A check has seen it serve at this time.
    Ended(Stamp),
    /// It has served since this time, although the session keeps it down, or has not checked it yet.
    SeenUp(Stamp),
    /// It had ended, and the cluster has been down again since this time.
    DownAgain(Stamp),
}

impl Outage {
    /// Its length, once it has ended.
    pub fn length(&self) -> Option<String> {
        let OutageStatus::Ended(at) = self.status else {
            return None;
        };
        let length = duration(clock_difference_ms(self.since.utc_ms, at.utc_ms));
        Some(only_if(self.is_older, "at least ").to_owned() + &length)
    }

    fn describe_start(&self) -> String {
        let since = utc_time(self.since.utc_ms);
        if self.is_older {
            format!("before {since}")
        } else {
            // It may not have served before the stop, either.
            format!("{since} or earlier")
        }
    }
}

impl State {
    /// `None` if no check has found the cluster down, and the session has not stopped it everywhere.
    pub fn cluster_outage(&self) -> Option<Outage> {
        let stopped = self.downtime();
        let since = match self.was_seen_serving {
            Some(false) => self.session.opened_at,
            _ => stopped?.0,
        };
        let served = if self.is_over() {
            self.served_again_at()
        } else {
            self.serving_since
                .filter(|_| self.relevant_drift().next().is_none())
        };
        let status = match (served, stopped) {
            _ if let Some(status) = self.status_in_picture(served) => status,
            _ if self.keeps_down() && self.may_have_been_started() => OutageStatus::Unconfirmed,
            _ if self.keeps_down() => OutageStatus::Kept,
            (_, None) => OutageStatus::Found,
            (Some(at), _) => OutageStatus::Ended(self.first_seen_up(at)),
            (None, _) => OutageStatus::Unconfirmed,
        };
        Some(Outage {
            since,
            is_older: since == self.session.opened_at,
            status,
        })
    }

    /// What the picture says against the session's own record. `served` is when a check has found the cluster up.
    fn status_in_picture(&self, served: Option<Stamp>) -> Option<OutageStatus> {
        let (seen, looked_at) = self.picture.serving().filter(|_| !self.is_over())?;
        match served.filter(|_| !self.keeps_down()) {
            Some(at) => (!seen.is_up && seen.since.utc_ms > at.utc_ms && !seen.began_earlier)
                .then_some(OutageStatus::DownAgain(seen.since)),
            None => (seen.is_up && self.is_after_stops(looked_at))
                .then_some(OutageStatus::SeenUp(seen.since)),
        }
    }

    fn is_after_stops(&self, at: Stamp) -> bool {
        let mut stops = self.stop_times().into_iter();
        stops.all(|(_, finished)| finished < at.utc_ms)
    }

    /// The picture can have the cluster up long before the session gets to its own check.
    pub(crate) fn first_seen_up(&self, checked: Stamp) -> Stamp {
        match self.picture.came_up_at() {
            Some(at) if at.utc_ms < checked.utc_ms && self.is_after_stops(at) => at,
            _ => checked,
        }
    }

    /// Says since when the cluster is down, while this session keeps it down.
    pub fn describe_downtime(&self) -> Option<String> {
        let outage = self.cluster_outage()?;
        let cluster = &self.inventory().cluster;
        (outage.status == OutageStatus::Kept)
            .then(|| format!("{cluster} is DOWN since {}", outage.describe_start()))
    }

    /// The tense for the process that drives the session. Its checks from before a resume are past, and so are those of
    /// a session that ended a while ago, or whose cluster has changed since.
    pub fn tense_at(&self, now: Stamp) -> Tense {
        let is_recent = match self.cluster_health().filter(|_| self.is_over()) {
            Some(health) => {
                clock_difference_ms(health.checked_at.utc_ms, now.utc_ms) < PRESENT_MS
                    && !self.has_changed_since(&health)
            }
            None if self.picture.serving().is_some() || self.keeps_down() => true,
            None => (self.serving_since.zip(self.resumed_at))
                .is_none_or(|(seen, resumed)| seen.utc_ms >= resumed.utc_ms),
        };
        if is_recent {
            Tense::Present
        } else {
            Tense::Past
        }
    }

    /// True if the picture has the cluster go down or come up after these checks.
    fn has_changed_since(&self, health: &ClusterHealth) -> bool {
        let was_up = health.availability != Availability::Down;
        self.picture.serving().is_some_and(|(seen, _)| {
            seen.is_up != was_up && seen.since.utc_ms > health.checked_at.utc_ms
        })
    }

    /// The sentences that begin a brief, a report and the closing lines; `None` if there is nothing to say yet.
    pub fn describe_uptime(&self, tense: Tense) -> Option<String> {
        let cluster = &self.inventory().cluster;
        let outage = self.cluster_outage();
        let was = match tense {
            Tense::Present => "was",
            Tense::Past => "had been",
        };
        let down_for = outage.and_then(|outage| outage.length());
        let down_for = prefixed(&format!(". It {was} down for "), down_for);
        if self.is_over() {
            // Without last checks, only the start is known.
            let headline = self.cluster_health()?.headline_in(tense);
            return Some(format!("{headline}{down_for}."));
        }
        Some(match (outage?.status, tense) {
            (OutageStatus::Ended(at), Tense::Present) => {
                format!(
                    "{cluster} is UP since {}{down_for}.",
                    time_of_day(at.utc_ms)
                )
            }
            (OutageStatus::Ended(at), Tense::Past) => {
                format!("{}, {cluster} was UP{down_for}.", on_date(at))
            }
            (OutageStatus::SeenUp(at), _) => {
                let is_foreign = self.keeps_down() && !self.may_have_been_started();
                let who = only_if(is_foreign, " This session has not started it.");
                match tense {
                    Tense::Present => format!(
                        "{cluster} is UP, first seen at {}.{who}",
                        time_of_day(at.utc_ms)
                    ),
                    Tense::Past => format!("{}, {cluster} was UP.{who}", on_date(at)),
                }
            }
            (OutageStatus::DownAgain(at), Tense::Present) => {
                format!("{cluster} is DOWN again since {}.", time_of_day(at.utc_ms))
            }
            (OutageStatus::DownAgain(at), Tense::Past) => {
                format!("{}, {cluster} was DOWN again.", on_date(at))
            }
            (OutageStatus::Unconfirmed, _) if self.keeps_down() => {
                format!("{cluster} was stopped, and may have been started again.")
            }
            (OutageStatus::Unconfirmed, _) => {
                format!("{cluster} was started again, but no check shows that it is up.")
            }
            (OutageStatus::Found, _) => format!(
                "{cluster} was found DOWN at the start of this session, {}.",
                utc_time(self.session.opened_at.utc_ms)
            ),
            (OutageStatus::Kept, Tense::Past) => format!(
                "{}, {cluster} was DOWN, since {}.",
                on_date(self.last_driven_at()),
                outage?.describe_start()
            ),
            (OutageStatus::Kept, Tense::Present) => self.describe_downtime()? + ".",
        })
    }
}
