//! `backup`: decodes one backup file. Passes if the backup is safe to restore and has the expected digest.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::backups::{REASONS_MAX, decode, entry, line};
use crate::{
    action::Probe,
    context::{Context, finding},
    remote_look::{self, FileProbe},
};
use hosts::{Precondition, clean};
use runbook::{
    kind::{Change, Spec},
    text::{Slot, Text},
};
use session::Report;

/// Reads one backup file. It passes if the file is safe to restore and has the digest. Its outputs are those of one
/// entry of `backups`, and `stale`: `yes` if it is older than `max_age`, otherwise `no`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Backup {
    /// The file.
    pub path: Text,
    /// The SHA-256 (hex) that it must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<Text>,
    /// The age at which a backup is stale, such as `2h`. It can still be restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age: Option<Text>,
}

impl Spec for Backup {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.path));
        self.sha256
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
        self.max_age
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn describe(&self) -> String {
        let digest = self
            .sha256
            .as_ref()
            .map(|sha256| format!(", SHA-256 {sha256}"));
        let age = self
            .max_age
            .as_ref()
            .map(|age| format!(", stale if older than {age}"));
        format!(
            "backup {} is readable and safe to restore{}{}",
            self.path,
            digest.unwrap_or_default(),
            age.unwrap_or_default()
        )
    }
}

#[async_trait]
impl Probe for Backup {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        Ok(remote_look::look(context, FileProbe::Backup(self.clone())).await)
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Reads the file on the host of the context.
pub(crate) async fn look_here(context: &Context<'_>, backup: &Backup) -> Result<Report, String> {
    let path = backup.path.as_str();
    let max_age = match &backup.max_age {
        Some(text) => Some(text::units::duration::read(text.as_str())?),
        None => None,
    };
    if context.host.stat(path).await?.is_none() {
        return Ok(Report::fails(format!("{path} does not exist")));
    }
    let report = decode(context, path).await?;
    let sha256 = report
        .sha256
        .clone()
        .unwrap_or_else(|| "unknown, because the file could not be read completely".to_owned());
    let same = backup
        .sha256
        .as_ref()
        .is_none_or(|wanted| wanted.as_str().eq_ignore_ascii_case(&sha256));
    let old = report.age_ms;
    let stale = max_age.is_some_and(|max| {
        old.is_none_or(|old| u128::try_from(old).map_or(true, |old| old > max.as_millis()))
    });
    let mut outputs = entry(context, &report, "");
    outputs.insert("stale".to_owned(), json!(if stale { "yes" } else { "no" }));
    let mut said = line(&report);
    if !same {
        said = format!("{said}; the file has changed since it was listed (SHA-256 {sha256})");
    }
    let details = report
        .problems
        .iter()
        .chain(&report.warnings)
        .take(REASONS_MAX);
    let details = details.map(|one| clean::line(&one.message)).collect();
    let report = Report::new(finding(same && report.fit), said).with_details(details);
    Ok(report.with_outputs(Value::Object(outputs)))
}
