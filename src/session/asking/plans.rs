//! Compares the ways to recover. A plan is a state that the cluster could have afterwards.

use std::collections::{BTreeMap, BTreeSet};

use crate::values::shared_outputs::DataHosts;
use runbook::{model::HostName, output::Output as _, outputs};

/// Whether a state is readable, consistent, and from this cluster's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Soundness {
    Unsound,
    #[default]
    Unknown,
    Sound,
}

#[derive(Debug, Clone)]
pub struct Plan<Id> {
    pub id: Id,
    pub soundness: Soundness,
    /// The names of what it loses, compared with the newest known state. `None` if that is unknown.
    pub loses: Option<BTreeSet<String>>,
    /// The plans whose changes it includes. This is known even if their losses are not.
    pub contains: Vec<Id>,
}

impl<Id: PartialEq> Plan<Id> {
    /// Returns whether the other one is known to lose everything that this one loses.
    fn loses_no_more_than(&self, other: &Self) -> bool {
        let both = self.loses.as_ref().zip(other.loses.as_ref());
        both.is_some_and(|(own, theirs)| own.is_subset(theirs))
    }

    /// A plan with later changes is better, unless the earlier state is known to lose only a part of what it loses.
    fn is_as_good_as(&self, other: &Self) -> bool {
        let (no_more, no_less) = (
            self.loses_no_more_than(other),
            other.loses_no_more_than(self),
        );
        match (
            self.contains.contains(&other.id),
            other.contains.contains(&self.id),
        ) {
            (true, _) => no_more || !no_less,
            (false, true) => no_more && !no_less,
            (false, false) => no_more,
        }
    }
}

/// Returns the best plan; `None` if none may be sound, or if the best ones cannot be compared. Of equal plans the first one
/// wins, so those that change less come first.
pub fn recommend<Id: PartialEq>(plans: &[Plan<Id>]) -> Option<&Plan<Id>> {
    let soundest = plans
        .iter()
        .map(|plan| plan.soundness)
        .max()?
        .max(Soundness::Unknown);
    let eligible = || plans.iter().filter(|plan| plan.soundness == soundest);
    eligible().find(|plan| eligible().all(|other| other.id == plan.id || plan.is_as_good_as(other)))
}

/// The name of each thing that a plan loses, with how much of it.
pub type NamedLosses = BTreeMap<String, u64>;

outputs! {
    /// The losses to which somebody has agreed, in a size that fits the journal.
    pub struct AgreedLosses {
        first: NamedLosses,
        /// A digest of those after them in the alphabet.
        rest: Option<String>,
    }
}

impl AgreedLosses {
    pub fn new(all: &NamedLosses, names_max: usize) -> Self {
        Self {
            first: all
                .iter()
                .take(names_max)
                .map(|(name, amount)| (name.clone(), *amount))
                .collect(),
            rest: digest(all.iter().skip(names_max)),
        }
    }

    /// Says what is lost beyond these. Any change among the unlisted ones counts, because it may be a new loss.
    pub fn exceeded_by(&self, now: &NamedLosses) -> Option<String> {
        let last = self.first.keys().next_back();
        let (listed, rest): (Vec<_>, Vec<_>) = now
            .iter()
            .partition(|(name, _)| self.rest.is_none() || Some(*name) <= last);
        let mut new = listed
            .into_iter()
            .filter(|(name, amount)| self.first.get(*name) < Some(amount));
        match (new.next(), new.count()) {
            (Some((name, _)), 0) => Some(name.clone()),
            (Some((name, _)), more) => Some(format!("{name} and {more} more")),
            (None, _) => (Some(digest(rest.into_iter())?) != self.rest)
                .then(|| "other things than before".to_owned()),
        }
    }
}

fn digest<'a>(losses: impl Iterator<Item = (&'a String, &'a u64)>) -> Option<String> {
    let lines: String = losses
        .map(|(name, amount)| format!("{amount} {name}\n"))
        .collect();
    (!lines.is_empty()).then(|| format!("{:.16}", text::digest::sha256_hex(lines)))
}

/// The outputs with which any step can say which hosts a recovery needs. Nothing is known about a host that they do not name.
#[derive(Debug, Default)]
pub(crate) struct DataLocations {
    /// Each of these has the best data, so one of them is needed.
    pub best_on: Vec<HostName>,
    /// Their data was read: it cannot help, or is part of a plan already.
    pub useless: Vec<HostName>,
    /// They have the data that is restored, so its source is no longer needed.
    pub copied_to: Vec<HostName>,
}

impl DataLocations {
    pub fn of_plan(outputs: &serde_json::Value) -> Option<Self> {
        Some(Self {
            best_on: DataHosts::read(outputs).file_on?,
            ..Self::default()
        })
    }

    pub fn read(outputs: &serde_json::Value) -> Self {
        let hosts = DataHosts::read(outputs);
        Self {
            best_on: hosts.best_on.into_iter().chain(hosts.only_copy).collect(),
            useless: [hosts.useless, hosts.also_read].concat(),
            copied_to: hosts.copied_to,
        }
    }
}
