//! Asks the schedulers whether one of them is registered with the Mesos master.
//!
//! Their answer counts if the master cannot be asked. It also corrects a master that has not noticed the death of the
//! leader's host: no connection was closed, so the master keeps the framework active for minutes.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::{client::ClientError, leaders::roster::required_var, schedulers::vars};
use actions::prelude::*;
use aurora::vars::SchedulerLifecycle;

/// Longest wait for the schedulers.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(6);

/// What a scheduler says about its registration.
enum Registration {
    Registered,
    /// It says no, or does not run.
    NotRegistered,
    /// Its host does not answer.
    Silent(String),
    /// Something answers, but not to this question.
    Unreadable(String),
}

/// The answers of some schedulers.
pub(crate) struct Registrations(Vec<(HostName, Registration)>);

impl Registrations {
    /// Asks these hosts in parallel. `url_var` is the host variable with a scheduler's base URL.
    pub async fn ask(context: &Context<'_>, hosts: Vec<HostName>, url_var: &str) -> Self {
        let limited = with_timeout(
            context,
            context.time_left().mul_f32(0.9).min(ANSWER_TIMEOUT),
        );
        let answers = join_all(hosts.iter().map(|host| ask_one(&limited, host, url_var))).await;
        Self(hosts.into_iter().zip(answers).collect())
    }

    /// Returns the first scheduler that says that it is registered.
    pub fn registered_host(&self) -> Option<&HostName> {
        let mut answers = self.0.iter();
        let found = answers.find(|(_, answer)| matches!(answer, Registration::Registered));
        found.map(|(host, _)| host)
    }

    /// Returns whether a scheduler runs that does not say whether it is registered.
    pub fn has_unreadable(&self) -> bool {
        let mut answers = self.0.iter();
        answers.any(|(_, answer)| matches!(answer, Registration::Unreadable(_)))
    }

    /// Describes the first scheduler without a yes or a no.
    pub fn first_unknown(&self) -> Option<String> {
        self.0.iter().find_map(|(host, answer)| match answer {
            Registration::Silent(why) | Registration::Unreadable(why) => {
                Some(format!("{host}: {why}"))
            }
            Registration::Registered | Registration::NotRegistered => None,
        })
    }
}

/// Returns a context for asking the master that leaves time to ask the schedulers afterwards.
pub(crate) fn leaving_time<'a>(context: &Context<'a>) -> Context<'a> {
    let left = context.time_left();
    with_timeout(context, left.saturating_sub(ANSWER_TIMEOUT.min(left / 3)))
}

fn with_timeout<'a>(context: &Context<'a>, timeout: Duration) -> Context<'a> {
    let mut shorter = context.for_host(context.host_name, context.host.clone());
    shorter.deadline = Instant::now() + timeout;
    shorter
}

async fn ask_one(context: &Context<'_>, host: &HostName, url_var: &str) -> Registration {
    let url = match required_var(context.env, host, url_var) {
        Ok(url) => Text::from(url.as_str()),
        Err(why) => return Registration::Unreadable(why),
    };
    match vars::fetch(context, &url).await {
        Ok(vars) => match (vars.int("framework_registered"), vars.lifecycle()) {
            (Some(1..), _) | (None, Ok(SchedulerLifecycle::Active)) => Registration::Registered,
            (Some(_), _) | (None, Ok(_)) => Registration::NotRegistered,
            (None, Err(_)) => Registration::Unreadable("its /vars do not say".to_owned()),
        },
        Err(error) if error.is_refused() => Registration::NotRegistered,
        Err(
            error @ (ClientError::Connect { .. }
            | ClientError::Timeout { .. }
            | ClientError::ConnectionLost { .. }),
        ) => Registration::Silent(error.to_string()),
        Err(error) => Registration::Unreadable(error.to_string()),
    }
}
