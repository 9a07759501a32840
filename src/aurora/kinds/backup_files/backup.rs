//! `backup`: decodes one backup file. Passes if the backup is safe to restore and has the expected digest.

use crate::backup_files::{
    backup_cache::{self, Proof},
    backups::{first_problems, is_stale, output_entry, summary_line},
};
use actions::prelude::*;

fields! {
    /// Reads one backup file. It passes if the file is safe to restore and has the digest. Its outputs are those of one
    /// entry of `backups`, and `stale`: `yes` if it is older than `max_age`, otherwise `no`.
    pub struct Backup {
        /// The file.
        pub path: Text,
        /// The SHA-256 (hex) that it must have.
        pub sha256: Option<Text> = default,
        /// The age at which a backup is stale, such as `2h`. It can still be restored.
        pub max_age: Option<Text> = default,
    }
}

impl Spec for Backup {
    fn outputs(&self) -> OutputType {
        OutputType::lenient::<crate::outputs::BackupEntry>()
    }

    fn describe(&self) -> String {
        let digest = phrase(", SHA-256 ", &self.sha256, "");
        let age = phrase(", stale if older than ", &self.max_age, "");
        format!(
            "backup {} is readable and safe to restore{digest}{age}",
            self.path
        )
    }
}

impl Probe for Backup {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let report = check_on_host(context, self).await?;
        Ok(match report.finding {
            Finding::Fails => report.with_cause(Cause::UnusableFile),
            _ => report,
        })
    }
}

/// Reads the file on the host of the context.
async fn check_on_host(context: &Context<'_>, backup: &Backup) -> CheckResult {
    let path = backup.path.as_str();
    let max_age = match &backup.max_age {
        Some(text) => Some(text::units::duration::parse(text.as_str())?),
        None => None,
    };
    let Some(stat) = context.host.stat(path).await? else {
        return Ok(Report::fails(format!("{path} does not exist")));
    };
    let report = backup_cache::report(context, path, backup_cache::version(&stat), Proof::Digest)
        .await?
        .0
        .for_staging()
        .for_release(crate::backup_files::backups::site_release(&context.env.inventory).as_deref());
    let sha256 = report
        .sha256
        .as_deref()
        .unwrap_or("unknown, because the file could not be read completely");
    let has_digest = backup
        .sha256
        .as_ref()
        .is_none_or(|expected| expected.as_str().eq_ignore_ascii_case(sha256));
    let stale = max_age.is_some_and(|limit| is_stale(report.age_ms, limit));
    let mut outputs = output_entry(context, &report, "");
    outputs.stale = Some(stale);
    let changed = text_if(
        !has_digest,
        format!("; the file has changed since it was listed (SHA-256 {sha256})"),
    );
    let result = passes_if(has_digest && report.fit, summary_line(&report) + &changed);
    Ok(result
        .with_details(first_problems(&report))
        .with_outputs(outputs.into()))
}
