//! Finds the parts of a snapshot that make a scheduler fail while it loads them.
//!
//! Up to 0.18, a scheduler may take these parts from an SQL script instead, so nothing is refused for those releases.
//! The names of tiers are not checked: only the site's own configuration has them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    releases::{AuroraVersion, Support, since},
    types::{HostAttributes, QuotaConfiguration, Resource, StoredCronJob, StoredJobUpdateDetails},
    value::{Struct, Value},
};

/// The stores in memory check what they get.
const CHECKED_STORES: u16 = 19;
const CHECKED_QUOTAS: u16 = 20;
const NO_FLAT_QUOTAS: u16 = 21;
const UPDATE_STRATEGIES: u16 = 22;

/// A part of a snapshot that newer releases cannot load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Unloadable {
    /// The first release that fails, as the number after `0.`.
    pub from_release: u16,
    /// The part, and what is wrong with it.
    pub what: String,
}

/// Says why a scheduler of this release fails. If the release is unknown, only what no scheduler writes counts.
pub fn load_failure(parts: &[Unloadable], release: Option<&str>) -> Option<String> {
    let release = release.and_then(AuroraVersion::parse).unwrap_or_default();
    let part = parts
        .iter()
        .find(|part| match release.is_among(since(part.from_release)) {
            Support::Yes => true,
            Support::No => false,
            Support::Unknown => part.from_release != NO_FLAT_QUOTAS,
        })?;
    Some(format!(
        "Aurora 0.{} and later cannot load it: {}",
        part.from_release, part.what
    ))
}

/// Keeps the first part for each release.
#[derive(Default)]
pub struct LoaderCheck(pub Vec<Unloadable>);

impl LoaderCheck {
    fn add(&mut self, from_release: u16, part: &str, name: &str, problem: &str) {
        if self
            .0
            .iter()
            .all(|known| known.from_release != from_release)
        {
            self.0.push(Unloadable {
                from_release,
                what: format!("the {part} {name:.200} {problem}"),
            });
        }
    }

    pub fn quota(&mut self, quota: &QuotaConfiguration) {
        let Some(amounts) = &quota.quota else {
            return self.add(CHECKED_STORES, "quota of", &quota.role, "has no amounts");
        };
        let resources = amounts.resources.as_ref().map_or(&[][..], |set| &set.0);
        let kinds: [fn(&Resource) -> bool; 3] = [
            |one| one.num_cpus.is_some(),
            |one| one.ram_mb.is_some(),
            |one| one.disk_mb.is_some(),
        ];
        if resources.is_empty() {
            self.add(
                NO_FLAT_QUOTAS,
                "quota of",
                &quota.role,
                "has the form of 0.13. Restore it with 0.20 first",
            );
        } else if resources.len() != kinds.len()
            || !kinds.iter().all(|kind| resources.iter().any(kind))
        {
            self.add(
                CHECKED_QUOTAS,
                "quota of",
                &quota.role,
                "must have exactly CPUs, RAM and disk",
            );
        }
    }

    pub fn host(&mut self, host: &HostAttributes) {
        let mut attributes = host.attributes.iter().flat_map(|set| set.iter());
        let lacks_value =
            attributes.any(|one| one.values.as_ref().is_none_or(|values| values.is_empty()));
        // A scheduler drops a host without an agent id.
        if host.slave_id.is_some() && (host.mode.is_none() || lacks_value) {
            self.add(
                CHECKED_STORES,
                "host",
                &host.host,
                "lacks its mode, or the value of an attribute",
            );
        }
    }

    pub fn cron_job(&mut self, stored: &StoredCronJob) {
        let is_name = |name: &String| {
            !name.is_empty()
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
        };
        let job = stored.job_configuration.as_ref();
        let key = job.and_then(|job| job.key.as_ref());
        if !key.is_some_and(|key| {
            [&key.role, &key.environment, &key.name]
                .into_iter()
                .all(is_name)
        }) {
            self.add(
                CHECKED_STORES,
                "cron job",
                &key.map_or_default(ToString::to_string),
                "has no valid key",
            );
        }
    }

    pub fn job_update(&mut self, stored: &StoredJobUpdateDetails) {
        const INITIAL_STATE: i16 = 1;
        const DESIRED_STATE: i16 = 2;
        const SETTINGS: i16 = 3;
        let instructions = stored
            .details
            .as_ref()
            .and_then(|details| details.update.as_ref()?.instructions.as_ref());
        let member = |id| instructions?.get(id);
        let initial = member(INITIAL_STATE)
            .and_then(Value::as_items)
            .unwrap_or_default();
        let states: Vec<_> = initial
            .iter()
            .chain(member(DESIRED_STATE))
            .filter_map(Value::as_struct)
            .collect();
        let (release, problem) = if stored.summary().is_none()
            || states.is_empty()
            || !states.into_iter().all(has_task_and_instances)
        {
            (
                CHECKED_STORES,
                "lacks its summary, its tasks or their instances",
            )
        } else if member(SETTINGS).is_none() {
            (UPDATE_STRATEGIES, "has no settings")
        } else {
            return;
        };
        self.add(
            release,
            "update",
            &stored
                .summary()
                .map_or_default(crate::types::JobUpdateSummary::name),
            problem,
        );
    }
}

fn has_task_and_instances(state: &Struct) -> bool {
    state.get(1).is_some()
        && state
            .get(2)
            .and_then(Value::as_items)
            .is_some_and(|ranges| !ranges.is_empty())
}
