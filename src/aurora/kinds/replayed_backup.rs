//! `replayed_backup`: offers the newest backup together with the log's later transactions.
//!
//! The file is saved with the session's evidence, so no host changes unless somebody chooses it. A replay that does not
//! work never blocks: the plain backups remain.

use std::io::Read as _;

use futures_util::future::join_all;

use super::{
    backups::{decode_file, output_entry, read_report},
    earlier_outputs::replica_path,
    impact::{describe_listed_kills, fetch_live_side, kills_of_side},
    rebuilt_log::fetch_readable_entries,
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, MasterAnswer},
    replay::{ReplayOptions, amend},
};
use logs::replog::{MemoryDir, RebuildInput, trusted_payloads};
use text::{digest::sha256_hex, words::count};

fields! {
    /// Applies the transactions that the replicas still have to the newest usable backup, as `firstlight backup replay`
    /// does. It also finds logs that this session has renamed. It always passes.
    ///
    /// Outputs `backups`: a list as that of `backups`, with the result on the host `local`, or empty. The entry is
    /// `advised` if it kills fewer tasks than the backup alone. `file` is its path, or `none`.
    /// `page` lists what was applied and repaired.
    pub struct ReplayedBackup {
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
    }
}

/// A larger backup is not read into memory.
const BACKUP_BYTES_MAX: u64 = 512 << 20;
/// The journal keeps these lines; a saved file has all of them.
const LINES_MAX: usize = 200;

impl Spec for ReplayedBackup {
    fn outputs(&self) -> Option<Vec<String>> {
        Some(vec![
            "backups".to_owned(),
            "file".to_owned(),
            "page".to_owned(),
        ])
    }

    fn describe(&self) -> String {
        "apply the log's later transactions to a copy of the newest backup".to_owned()
    }

    fn needed_registers(&self) -> Vec<&str> {
        vec![&self.backups, &self.replicas]
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

#[async_trait]
impl Probe for ReplayedBackup {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let replayed =
            tokio::time::timeout(context.time_left().mul_f32(0.9), self.replay(context)).await;
        let replayed = replayed.unwrap_or_else(|_| {
            Err("it takes too long; `firstlight backup replay` has no limit".to_owned())
        });
        Ok(replayed.unwrap_or_else(|why| {
            Report::passes(clean::line(format!("not possible: {why}")))
                .with_outputs(json!({ "backups": [], "file": "none" }))
        }))
    }
}

impl ReplayedBackup {
    async fn replay(&self, context: &Context<'_>) -> CheckResult {
        let (logs, mut details) = self.fetch_logs(context).await;
        if logs.is_empty() {
            return Err(details.iter().joined_or("; ", "no log has an entry"));
        }
        let (base, backup) = self.read_newest(context).await?;
        let live = fetch_live_side(context, self.master.as_str()).await;
        let built = tokio::task::spawn_blocking(move || {
            let inputs: Vec<_> = logs
                .iter()
                .map(|(name, source)| RebuildInput {
                    name: name.clone(),
                    source,
                })
                .collect();
            let master = match &live.master {
                MasterAnswer::Answered(state) => Some(state),
                MasterAnswer::NoAnswer(_) => None,
            };
            let log = trusted_payloads(&inputs).map_err(error_text)?;
            let (amended, report) = amend(
                &backup,
                &log,
                &ReplayOptions {
                    master,
                    ..ReplayOptions::default()
                },
            )
            .map_err(error_text)?;
            let kills = [&backup, &amended].map(|bytes| {
                kills_of_side(
                    &BackupSide::read(bytes.as_slice()).map_err(error_text)?,
                    &live,
                )
            });
            Ok::<_, String>((amended, report, kills))
        });
        let (amended, report, [before, after]) = built.await.map_err(error_text)??;
        if report.applied.is_empty() && report.snapshot.is_none() {
            return Err("the logs have no change after the newest backup".to_owned());
        }
        let lines: Vec<String> = report
            .describe()
            .iter()
            .map(|(label, text)| clean::line(format!("{label}: {text}")))
            .collect();
        let name = format!(
            "{}-{:.4}-replayed",
            base["name"].as_str().unwrap_or_default(),
            sha256_hex(&amended)
        );
        context
            .save_as_output("replay.txt", lines.join("\n").into(), &mut details)
            .await;
        let saved = context
            .save_as_output("replayed-backup.bin", amended, &mut details)
            .await;
        let path = saved
            .get("path")
            .and_then(Value::as_str)
            .ok_or("the file cannot be saved in the session's directory")?;
        let checked = read_report(&*context.host, path).await?;
        if let Some(problem) = checked.problems.first() {
            return Err(problem.message.clone());
        }
        let start = if report.snapshot.is_some() {
            "the log's snapshot"
        } else {
            "the newest backup"
        };
        let what = format!(
            "{start} and {}",
            count(report.applied.len() as u64, "later change")
        );
        let impact = describe_listed_kills(&after);
        let mut entry = output_entry(context, &checked, "");
        for (member, value) in [
            ("name", name.into()),
            (
                "replayed",
                format!(
                    "{what}{}, with {}",
                    text_if(report.has_holes(), " (some may be lost)"),
                    count(report.repairs.len() as u64, "repair")
                )
                .into(),
            ),
            ("impact", impact.as_str().into()),
            ("problems", json!([])),
            // Right after its backup, which stays the first entry for answers files.
            (
                "rank",
                base["rank"].as_i64().unwrap_or(0).saturating_add(1).into(),
            ),
            (
                "advised",
                matches!((&before, &after), (Ok((before, ..)), Ok((after, ..))) if after < before)
                    .into(),
            ),
        ] {
            add_member(&mut entry, member, value);
        }
        if let Ok((kills, ..)) = after {
            add_member(&mut entry, "kills", kills.into());
        }
        let page: Vec<String> = lines.into_iter().take(LINES_MAX).collect();
        details.extend(page.clone());
        Ok(Report::passes(format!("{what}: {impact}"))
            .with_details(details)
            .with_outputs(json!({ "backups": [entry], "file": path, "page": page })))
    }

    /// Returns the logs by host, and a line for each one that cannot be read.
    async fn fetch_logs(&self, context: &Context<'_>) -> (Vec<(String, MemoryDir)>, Vec<String>) {
        let hosts: Vec<_> = context
            .results(&self.replicas)
            .map(|(host, _)| host)
            .filter(|host| !context.is_excluded(host))
            .collect();
        let fetched = join_all(hosts.iter().map(async |host| {
            let path = replica_path(context, &self.replicas, host.as_str());
            fetch_readable_entries(context, host, path.ok_or("its log is unknown")?).await
        }))
        .await;
        let (mut logs, mut details) = (Vec::new(), Vec::new());
        for (host, files) in hosts.into_iter().zip(fetched) {
            match files {
                Ok(files) => logs.extend(files.map(|files| (host.to_string(), files))),
                Err(why) => details.push(format!("the log of {host} could not be read: {why}")),
            }
        }
        (logs, details)
    }

    async fn read_newest<'a>(&self, context: &Context<'a>) -> Result<(&'a Value, Vec<u8>), String> {
        let lists = context
            .results(&self.backups)
            .filter(|(host, _)| !context.is_excluded(host));
        let entries = lists.flat_map(|(host, outputs)| {
            outputs["backups"]
                .as_array()
                .into_iter()
                .flatten()
                .map(move |entry| (host, entry))
        });
        let newest = entries
            .filter(|(_, entry)| entry["fit"] == "yes")
            .min_by_key(|(_, entry)| entry["rank"].as_i64());
        let (host, entry) = newest.ok_or("no backup is usable")?;
        if entry["bytes"]
            .as_u64()
            .is_none_or(|bytes| bytes > BACKUP_BYTES_MAX)
        {
            return Err(
                "the backup has more than 512 MiB; use `firstlight backup replay`".to_owned(),
            );
        }
        let host = context.env.hosts.get(host).ok_or("its host is unknown")?;
        let read = decode_file(&*host, entry["path"].as_str().unwrap_or_default(), |file| {
            let mut bytes = Vec::new();
            file.take(BACKUP_BYTES_MAX)
                .read_to_end(&mut bytes)
                .map(|_| bytes)
        });
        let bytes = read.await?.map_err(error_text)?;
        if entry["sha256"] != sha256_hex(&bytes) {
            return Err("the backup has changed since it was listed".to_owned());
        }
        Ok((entry, bytes))
    }
}
