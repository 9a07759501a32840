//! `newest_backup`: compares the age of the newest usable backup with the agreed limit.
//!
//! It uses the list of backups from an earlier step and reads no file. The age comes from the time inside the
//! backup.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{action::Probe, context::Context};
use aurora::backups::words;
use hosts::{Precondition, clean};
use runbook::{
    kind::{Change, Spec},
    model::Register,
    text::{Slot, Text},
};
use session::{Report, is_fit};

/// Compares the age of the newest usable backup of all hosts with a limit. It always passes.
///
/// Outputs:
/// - `usable`: `no` if no host has a usable backup, otherwise `yes`
/// - `host`, `name`, `age`: of the newest one
/// - `stale`: `yes` if it is older than the limit, or if its age is unknown
/// - `warning`: what is wrong, only if there is no backup or if it is too old
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewestBackup {
    /// The register with each host's `backups` outputs.
    pub backups: String,
    /// The age at which a backup is too old, such as `2h`.
    pub max_age: Text,
}

impl Spec for NewestBackup {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.max_age));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        Some(&["usable", "host", "name", "age", "stale", "warning"])
    }

    fn describe(&self) -> String {
        "compare the age of the newest backup with the limit".to_owned()
    }

    fn registers(&self) -> Vec<&str> {
        vec![&self.backups]
    }
}

#[async_trait]
impl Probe for NewestBackup {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let limit = text::units::duration::read(self.max_age.as_str())?;
        let known = context.known.get(&Register::from(self.backups.as_str()));
        let Some(known) = known else {
            // If that step was skipped, this check passes with a warning.
            let words =
                "No list of backups was read, so it is unknown whether there is a usable one.";
            let outputs = json!({ "usable": "unknown", "stale": "unknown", "warning": words });
            return Ok(Report::holds("no list of backups was read").with_outputs(outputs));
        };
        let listed = known
            .iter()
            .filter(|(host, _)| context.left_out().all(|(out, _)| out != *host));
        let listed = listed
            .filter_map(|(_, outputs)| outputs.get("backups")?.as_array())
            .flatten();
        // The order in which the backups are offered.
        let Some(newest) = listed.filter(|entry| is_fit(entry)).min_by_key(|entry| {
            entry
                .get("rank")
                .and_then(Value::as_i64)
                .unwrap_or(i64::MAX)
        }) else {
            let words = "No scheduler host has a usable backup, so nothing can be restored. Look for one elsewhere first.";
            let outputs = json!({ "usable": "no", "stale": "no", "warning": words });
            return Ok(Report::holds("no host has a usable backup").with_outputs(outputs));
        };
        let now_ms = jiff::Timestamp::now().as_millisecond();
        let age_ms = newest
            .get("timestamp_ms")
            .and_then(Value::as_i64)
            .map(|then| now_ms - then);
        let stale = age_ms
            .and_then(|age| u128::try_from(age).ok())
            .is_none_or(|age| age > limit.as_millis());
        let [host, name] = ["host", "name"].map(|member| {
            clean::line(
                newest
                    .get(member)
                    .and_then(Value::as_str)
                    .unwrap_or_default(),
            )
        });
        let (age, limit) = (words::age(age_ms), self.max_age.as_str().trim());
        let mut outputs = json!({
            "usable": "yes", "host": host, "name": name, "age": age, "stale": if stale { "yes" } else { "no" },
        });
        if let Some(outputs) = outputs.as_object_mut().filter(|_| stale) {
            let words = format!(
                "The newest usable backup is {age} old, past your limit of {limit}. Look for a newer one before you restore: tasks started since then are killed."
            );
            outputs.insert("warning".to_owned(), json!(words));
        }
        let word = if stale { "more than" } else { "within" };
        Ok(
            Report::holds(format!("{age} old, on {host}: {word} the limit of {limit}"))
                .with_outputs(outputs),
        )
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
