//! Whether the cluster is up or down, and since when, as far as the journal knows. Every view takes it from here.

use crate::{Availability, Stamp, State};
use text::{
    compose::only_if,
    words::{clock_difference_ms, duration, time_of_day, utc_time},
};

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
    /// The service was started, or the session is over, but no check has seen the cluster serve.
    Unconfirmed,
    /// A check has seen it serve at this time.
    Ended(Stamp),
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
            _ if self.keeps_down() => OutageStatus::Kept,
            (_, None) => OutageStatus::Found,
            (Some(at), _) => OutageStatus::Ended(at),
            (None, _) => OutageStatus::Unconfirmed,
        };
        Some(Outage {
            since,
            is_older: since == self.session.opened_at,
            status,
        })
    }

    /// Says since when the cluster is down, while this session keeps it down.
    pub fn describe_downtime(&self) -> Option<String> {
        let outage = self.cluster_outage()?;
        let cluster = &self.inventory().cluster;
        (outage.status == OutageStatus::Kept)
            .then(|| format!("{cluster} is DOWN since {}", outage.describe_start()))
    }

    /// The sentences that begin a brief, a report and the closing lines; `None` if there is nothing to say yet.
    pub fn describe_uptime(&self) -> Option<String> {
        let cluster = &self.inventory().cluster;
        let health = self.cluster_health().filter(|_| self.is_over());
        let outage = self.cluster_outage();
        let ended = outage.and_then(|outage| match outage.status {
            OutageStatus::Ended(at) => Some((time_of_day(at.utc_ms), outage.length()?)),
            _ => None,
        });
        Some(match (health, ended) {
            (Some(health), Some((at, length)))
                if health.availability != Availability::Up || !health.unchecked.is_empty() =>
            {
                format!(
                    "{}. It was down for {length}, until {at}.",
                    health.headline()
                )
            }
            (Some(health), None) => format!("{}.", health.headline()),
            // Without last checks, only the start is known.
            (None, _) if self.is_over() => return None,
            (_, Some((at, length))) => {
                format!("{cluster} is UP since {at}. It was down for {length}.")
            }
            (None, None) => match outage?.status {
                OutageStatus::Unconfirmed => {
                    format!("{cluster} was started again, but no check shows that it is up.")
                }
                OutageStatus::Found => format!("{cluster} was found DOWN."),
                _ => self.describe_downtime()? + ".",
            },
        })
    }
}
