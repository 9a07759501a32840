//! Compares the ways to recover. A plan is a state that the cluster could have afterwards.

use std::collections::BTreeSet;

use serde::Deserialize;

use runbook::model::HostName;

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
            best_on: Vec::deserialize(outputs.get("file_on")?).ok()?,
            ..Self::default()
        })
    }

    pub fn read(outputs: &serde_json::Value) -> Self {
        let hosts = |name: &str| Vec::deserialize(&outputs[name]).unwrap_or_default();
        let mut best_on = hosts("best_on");
        best_on.extend(outputs["only_copy"].as_str().map(HostName::from));
        Self {
            best_on,
            useless: [hosts("useless"), hosts("also_read")].concat(),
            copied_to: hosts("copied_to"),
        }
    }
}
