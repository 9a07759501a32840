//! `new_log`: the actions and checks with which a whole log replaces the old ones.

use super::{
    in_place::{InPlace, Site},
    install,
};
use crate::outputs::BuiltLog;
use actions::prelude::*;
use runbook::{
    kind::{Fields as _, KindField},
    text::TextSlot,
};

fields! {
    /// A log that an earlier step has built, and its place on a host.
    pub struct LogPlace {
        /// The group of hosts with a replica each.
        pub among: String,
        /// The replica's directory.
        pub path: Text,
        /// The user who owns it.
        pub user: Text,
        /// Registers of `backup_log` or `rebuilt_log`. The first one with a log counts.
        pub from: Vec<String>,
    }
}

fields! {
    /// Replaces the logs of a group. Use `stage`, then `move_aside` of `files`, then `install`, each in a step of its own:
    /// a new log next to two old ones can kill every task. Every action can be repeated.
    pub enum NewLog {
        /// Copy the new log next to the replica's directory, or into it if that is a mount point.
        Stage(LogPlace),
        /// Delete the staged copy.
        Discard(LogPlace),
        /// Rename the copy into place; in a mount point file by file, `CURRENT` last. It refuses while another state is in
        /// place on any host. A log without a state, as Puppet may initialize it, is renamed and kept.
        Install(LogPlace),
        /// Undo `install`. The log stays, and is reported, if a scheduler has changed the state on any host.
        Remove(LogPlace),
        /// Check: each file of the copy has its SHA-256.
        Staged(LogPlace),
        /// Check: the new log is in place. The log of a backup may also have what a leader has written since. The output
        /// `copied_to` names this host.
        Installed(LogPlace),
        /// Check: as `installed`, on every host of the group.
        InstalledEverywhere(LogPlace),
    }
}

outputs! {
    struct Installed {
        copied_to: Vec<HostName>,
    }
}

impl KindField for LogPlace {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        for (_, field) in self.fields() {
            field.visit_texts(visit);
        }
    }
}

impl NewLog {
    pub fn place(&self) -> &LogPlace {
        let (Self::Stage(place)
        | Self::Discard(place)
        | Self::Install(place)
        | Self::Remove(place)
        | Self::Staged(place)
        | Self::Installed(place)
        | Self::InstalledEverywhere(place)) = self;
        place
    }
}

impl Spec for NewLog {
    fn change(&self) -> Option<ChangeSpec> {
        let inverse = match self.clone() {
            Self::Stage(place) => Some(Self::Discard(place)),
            Self::Install(place) => Some(Self::Remove(place)),
            Self::Discard(_) | Self::Remove(_) => None,
            Self::Staged(_) | Self::Installed(_) | Self::InstalledEverywhere(_) => return None,
        };
        Some(ChangeSpec {
            may_leave_partial: inverse.is_some(),
            inverse: inverse.map(Kind::from),
            ..ChangeSpec::new("writes or removes a new log")
        })
    }

    fn outputs(&self) -> OutputType {
        match self {
            Self::Installed(_) => OutputType::of::<Installed>(),
            _ => OutputType::NONE,
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<BuiltLog>(&self.place().from)
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["among"], Reference::Group(&self.place().among));
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.place().path, ValueFormat::OwnDirectory)]
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            stays_once_used: matches!(self, Self::Remove(_)),
            only_saves_data: matches!(self, Self::Stage(_)),
            ..KindFacts::default()
        }
    }

    fn describe(&self) -> String {
        let LogPlace { path, user, .. } = self.place();
        match self {
            Self::Stage(_) => format!("copy the new log next to {path}, owned by {user}"),
            Self::Discard(_) => format!("delete the copy of the new log next to {path}"),
            Self::Install(_) => {
                format!("rename the new log to {path}, if no host has an old one in place")
            }
            Self::Remove(_) => {
                format!("take the new log out of {path}, before any old log comes back")
            }
            Self::Staged(_) => format!("the copy next to {path} has the SHA-256 of the new log"),
            Self::Installed(_) => format!("{path} has the new log"),
            Self::InstalledEverywhere(_) => "every host has the new log".to_owned(),
        }
    }
}

impl ActionImpl for NewLog {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let site = Site::new(context, self.place())?;
        Ok(match self {
            Self::Staged(_) => {
                let copy = install::copy_path(context, site.path).await?;
                let is_whole = site
                    .compare(context, &copy)
                    .await?
                    .is_some_and(|names| names.len() == site.files.len());
                passes_if(
                    is_whole,
                    format!(
                        "{copy} {} the new log",
                        if is_whole { "has" } else { "does not have" }
                    ),
                )
            }
            Self::Installed(_) => {
                let host = context.host_name.clone();
                let found = site.in_place(context, site.path).await?;
                let copied_to = vec![host.clone()];
                installed(vec![(host, found)]).with_outputs(Installed { copied_to }.into())
            }
            Self::InstalledEverywhere(_) => installed(site.everywhere(context).await?),
            _ => return not_a_check(),
        })
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let site = || Site::new(context, self.place()).map_err(ActionError::Refused);
        match self {
            Self::Stage(_) => Ok(Report::passes(format!(
                "wrote {}",
                install::stage(context, &site()?, &[]).await?
            ))),
            Self::Install(_) => install::install(context, &site()?).await,
            Self::Remove(_) => install::remove(context, &site()?).await,
            Self::Discard(place) => {
                let copy = install::copy_path(context, place.path.as_str()).await?;
                context.host.remove(&copy).await?;
                Ok(Report::passes(format!("{copy} is gone")))
            }
            Self::Staged(_) | Self::Installed(_) | Self::InstalledEverywhere(_) => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        if let Self::Stage(place) = self {
            install::attributes(context, place.path.as_str(), &place.user).await?;
        }
        Ok(self
            .change()
            .map(|_| feasible(format!("would {}", self.describe()))))
    }
}

fn installed(hosts: Vec<(HostName, InPlace)>) -> Report {
    let problem = hosts.into_iter().find_map(|(host, found)| match found {
        InPlace::New | InPlace::Opened | InPlace::Used => None,
        InPlace::Other(what) => Some(format!(
            "{host} has another log, or a scheduler has changed the new one: {what}"
        )),
        InPlace::Part(_) | InPlace::Stateless => {
            Some(format!("the new log is not in place on {host}"))
        }
    });
    problem.map_or_else(|| Report::passes("the new log is in place"), Report::fails)
}
