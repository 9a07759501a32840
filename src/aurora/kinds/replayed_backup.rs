//! `replayed_backup`: offers the newest backup together with the log's later transactions.
//!
//! The file is saved with the session's evidence, so no host changes unless somebody chooses it. If the files allow no
//! replay, the plain backups remain.

use std::{
    io::Read as _,
    sync::{Arc, Mutex},
};

use super::{
    backups::{decode_file, output_entry, read_report},
    fetched_logs::{FetchedLog, WhichLog, fetch_logs, read_together},
    impact::fetch_live_side,
    plans::{Cost, Way, best_way},
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, LiveSide, MasterAnswer},
    replay::{AppliedLog, ReplayError, ReplayReport, Setback, UnknownJob},
};
use hosts::lock;
use logs::replog::Losses;
use session::plans::Soundness;
use text::{
    digest::sha256_hex,
    table::{self, Column, ColumnKind, Table},
    words::count,
};

fields! {
    /// Applies the transactions that the replicas still have to the newest usable backup, as `firstlight backup replay`
    /// does. It also finds logs that this session has renamed. It passes, unless it cannot save the result.
    ///
    /// Outputs `backups`: a list as that of `backups`, with the result on the host `local`, or empty. The entry is
    /// `advised` unless the backup alone is known to lose less. If it kills no other task than that backup, its `counts`
    /// have `own` and `plain`, each with `total` and `kills` as for `impact`. `file` is its path, or `none`.
    /// `best` is `replay`, `log`, `backup` or `unknown`, and `costs` says what the replay is and kills.
    /// `page` lists what was applied and repaired. `adoptable` is a table of the jobs for `adopt`, if there are any.
    pub struct ReplayedBackup {
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// Jobs as `ROLE/ENV/NAME`, separated by commas. Their running tasks are added if no log knows them, perhaps with
        /// an outdated configuration.
        pub adopt: Option<Text> = default,
        /// True if it only says what the result would kill, and offers no backup.
        pub preview: bool = default,
        /// The register of `rebuilt_log`, if that log is another way to recover.
        pub rebuilt: Option<String> = default,
    }
}

/// A larger backup is not read into memory.
const BACKUP_BYTES_MAX: u64 = 512 << 20;
/// The journal keeps these lines; a saved file has all of them.
const LINES_MAX: usize = 200;
const ADOPT_WARNING: &str = "Adopted tasks get the last known configuration. If the job was updated since, a task that \
                             restarts runs the old release until you deploy the job again.";

impl Spec for ReplayedBackup {
    fn outputs(&self) -> Option<Vec<String>> {
        Some(vec![
            "backups".to_owned(),
            "file".to_owned(),
            "page".to_owned(),
            "best".to_owned(),
            "costs".to_owned(),
            "adoptable".to_owned(),
        ])
    }

    fn describe(&self) -> String {
        let jobs = self.adopt.as_ref().filter(|jobs| !jobs.0.is_empty());
        format!(
            "apply the log's later transactions to a copy of the newest backup{}",
            phrase(", and adopt the running tasks of ", jobs, "")
        )
    }

    fn needed_registers(&self) -> Vec<&str> {
        [&self.backups, &self.replicas]
            .into_iter()
            .chain(&self.rebuilt)
            .map(String::as_str)
            .collect()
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
                .with_outputs(json!({ "backups": [], "file": "none", "best": "unknown" }))
        }))
    }
}

/// A backup with the log's transactions, before the repairs. These depend on the running tasks.
struct Applied {
    /// The digest of the backup, the quorum, and the identity of each log.
    inputs: (Value, usize, Vec<(String, String, Losses)>),
    log: AppliedLog,
    plain: BackupSide,
}

/// A session replays before the stop, after it, and for each adoption, mostly with the same files.
type LastApplied = Mutex<Option<Arc<Applied>>>;

/// An amended backup, before it is saved.
struct Replayed {
    bytes: Vec<u8>,
    report: ReplayReport,
    /// A sentence for each job that was chosen, but has no task to adopt.
    not_adopted: Vec<String>,
    cost: Cost,
    /// The cost of the backup alone, and what else that loses.
    plain: Cost,
    setbacks: Vec<Setback>,
}

impl Replayed {
    fn build(applied: &Applied, live: &LiveSide, mut adopt: Vec<String>) -> Result<Self, String> {
        let master = match &live.master {
            MasterAnswer::Answered(state) => Some(state),
            MasterAnswer::NoAnswer(_) => None,
        };
        let mut not_adopted = Vec::new();
        // A job whose tasks have ended since must not cost the whole replay.
        let (bytes, report) = loop {
            match applied.log.complete(master, &adopt) {
                Err(ReplayError::NothingToAdopt(job)) => {
                    adopt.retain(|other| *other != job);
                    let why = master.map_or(
                        "does not answer",
                        |_| "shows no task of it that can be adopted",
                    );
                    not_adopted.push(clean::line(format!(
                        "{job} is NOT adopted: the master {why}"
                    )));
                }
                result => break result.map_err(error_text)?,
            }
        };
        let side = BackupSide::read(bytes.as_slice()).map_err(error_text)?;
        Ok(Self {
            cost: Cost::of(&side, live),
            plain: Cost::of(&applied.plain, live),
            setbacks: applied.log.setbacks.clone(),
            bytes,
            report,
            not_adopted,
        })
    }

    fn best_way(&self, log: Option<Soundness>) -> Option<Way> {
        best_way(&self.plain, &self.cost, &self.setbacks, log)
    }

    fn adopted(&self) -> impl Iterator<Item = &UnknownJob> {
        self.report.unknown_jobs.iter().filter(|job| job.is_adopted)
    }

    /// Says what it consists of; `None` if it adds nothing to the backup.
    fn describe(&self) -> Option<String> {
        let (changes, adopted) = (
            self.report.applied.len() as u64,
            self.adopted().count() as u64,
        );
        let start = match self.report.snapshot {
            Some(_) => "the log's snapshot",
            None if self.report.is_other_history => "the log's beginning",
            None if changes + adopted == 0 => return None,
            None => "the newest backup",
        };
        Some(format!(
            "{start}{} and {}",
            text_if(adopted > 0, format!(", {}", count(adopted, "adopted job"))),
            count(changes, "later change")
        ))
    }

    fn lines(&self) -> Vec<String> {
        let lines = self
            .report
            .describe()
            .into_iter()
            .map(|(label, text)| clean::line(format!("{label}: {text}")));
        let saved = self
            .setbacks
            .iter()
            .map(|setback| clean::line(format!("saves: {setback}")));
        self.not_adopted
            .iter()
            .cloned()
            .chain(lines)
            .chain(saved)
            .collect()
    }

    /// Returns the lines for the journal.
    fn page(&self) -> Vec<String> {
        let mut lines = self.lines();
        if let more @ 1.. = lines.len().saturating_sub(LINES_MAX) {
            lines.truncate(LINES_MAX);
            lines.push(format!(
                "and {more} more, in the file replay.txt of the session's evidence"
            ));
        }
        lines
    }

    /// Returns the table of the jobs that a person can adopt, in the saved format.
    fn adoptable_jobs(&self) -> Result<Option<Vec<u8>>, table::TableError> {
        let columns = vec![
            Column::groupable("key", "Job"),
            Column::with_kind("tasks", "Tasks", ColumnKind::Number),
            Column::groupable("configuration", "Configuration"),
        ];
        let mut jobs = Table::new("running tasks that no log knows", columns)?;
        for job in self.report.unknown_jobs.iter().filter(|job| job.can_adopt) {
            let name = clean::line(&job.job);
            let doubt = if job.is_in_doubt {
                "IN DOUBT: may be updated"
            } else {
                "no sign of an update"
            };
            jobs.push(
                &name,
                [name.as_str(), &job.tasks.to_string(), doubt],
                [ADOPT_WARNING],
            )?;
        }
        let mut bytes = Vec::new();
        table::write(&jobs, &mut bytes)?;
        Ok((!jobs.is_empty()).then_some(bytes))
    }

    /// Saves the file, and returns its entry for the list of backups. `base` is the entry of the plain backup.
    async fn offer(
        mut self,
        context: &Context<'_>,
        base: &Value,
        what: &str,
        details: &mut Vec<String>,
    ) -> Result<Value, String> {
        let name = format!(
            "{}-{:.4}-replayed",
            base["name"].as_str().unwrap_or_default(),
            sha256_hex(&self.bytes)
        );
        context
            .save_as_output("replay.txt", self.lines().join("\n").into(), details)
            .await;
        let saved = context
            .save_as_output(
                "replayed-backup.bin",
                std::mem::take(&mut self.bytes),
                details,
            )
            .await;
        let path = saved
            .get("path")
            .and_then(Value::as_str)
            .ok_or_else(|| details.last().cloned().unwrap_or_default())?;
        let checked = read_report(&*context.host, path).await?;
        if let Some(problem) = checked.problems.first() {
            return Err(problem.message.clone());
        }
        let holes = text_if(self.report.has_holes(), " (some may be lost)");
        let repairs = count(self.report.repairs.len() as u64, "repair");
        let deploy_again: Vec<_> = self.adopted().map(|job| clean::line(&job.job)).collect();
        let is_advised = self.best_way(None) == Some(Way::Replay);
        let more = self.setbacks.len().saturating_sub(1);
        let saves = phrase(
            "; saves ",
            self.setbacks.first(),
            &text_if(more > 0, format!(" and {more} more")),
        );
        let mut entry = output_entry(context, &checked, "");
        for (member, value) in [
            ("name", name.into()),
            (
                "replayed",
                clean::line(format!("{what}{holes}, with {repairs}{saves}")).into(),
            ),
            (
                "amended",
                json!({ "changes": self.page(), "deploy_again": deploy_again }),
            ),
            ("impact", self.cost.description.as_str().into()),
            ("problems", self.not_adopted.into()),
            // Right after its backup, which stays the first entry for answers files.
            (
                "rank",
                base["rank"].as_i64().unwrap_or(0).saturating_add(1).into(),
            ),
            ("advised", is_advised.into()),
        ] {
            add_member(&mut entry, member, value);
        }
        if self.cost.kills_no_other_task_than(&self.plain) {
            add_member(
                &mut entry,
                "counts",
                json!({ "own": self.cost.counts, "plain": self.plain.counts }),
            );
        }
        if let Some(kills) = self.cost.kills {
            add_member(&mut entry, "kills", kills.into());
        }
        Ok(entry)
    }
}

impl ReplayedBackup {
    async fn replay(&self, context: &Context<'_>) -> CheckResult {
        let (logs, mut details) = fetch_logs(context, &self.replicas, WhichLog::Original).await;
        let why_nothing = if logs.is_empty() {
            details.iter().joined_or("; ", "no log has an entry")
        } else {
            "the logs have no change after the newest backup".to_owned()
        };
        if logs.is_empty() && self.preview {
            return Err(why_nothing);
        }
        let (base, applied) = self.apply_logs(context, logs).await?;
        let live = fetch_live_side(context, self.master.as_str()).await;
        let adopt = self
            .adopt
            .iter()
            .flat_map(|jobs| jobs.0.split([',', ' ']))
            .filter(|job| !job.is_empty())
            .map(str::to_owned)
            .collect();
        let built = tokio::task::spawn_blocking(move || Replayed::build(&applied, &live, adopt));
        let replayed = built.await.map_err(error_text)??;
        let (page, what) = (replayed.page(), replayed.describe());
        let summary = match &what {
            Some(what) => format!("{what}: {}", replayed.cost.description),
            None => clean::line(format!("not possible: {why_nothing}")),
        };
        let summary = [&summary]
            .into_iter()
            .chain(&replayed.not_adopted)
            .joined("; ");
        // Only a replay finds and repairs what lost entries leave behind.
        let rebuilt = self
            .rebuilt
            .as_ref()
            .and_then(|register| context.first_result(register));
        let log = rebuilt.map(|log| {
            if log["whole"] == "yes" {
                Soundness::Sound
            } else {
                Soundness::Unknown
            }
        });
        let best = match replayed.best_way(log) {
            Some(Way::Log) => "log",
            Some(Way::Replay) if what.is_some() => "replay",
            Some(Way::Replay | Way::Backup) => "backup",
            None => "unknown",
        };
        let mut outputs =
            json!({ "backups": [], "file": "none", "page": page, "best": best, "costs": summary });
        if !self.preview {
            if let Some(jobs) = replayed.adoptable_jobs().map_err(error_text)? {
                let name = format!("adoptable{}", table::FILE_SUFFIX);
                add_member(
                    &mut outputs,
                    "adoptable",
                    context.save_as_output(&name, jobs, &mut details).await,
                );
            }
            if let Some(what) = &what {
                let entry = match replayed.offer(context, base, what, &mut details).await {
                    Ok(entry) => entry,
                    // The plain backup would lose what has been read already.
                    Err(why) => {
                        return Ok(Report::unknown(clean::line(format!(
                            "the backup with the later changes is not saved: {why}"
                        ))));
                    }
                };
                add_member(&mut outputs, "file", json!(entry.get("path")));
                add_member(&mut outputs, "backups", json!([entry]));
            }
        }
        details.extend(page);
        Ok(Report::passes(summary)
            .with_details(details)
            .with_outputs(outputs))
    }

    /// Returns the entry of the newest usable backup, and that backup with the logs applied.
    async fn apply_logs<'a>(
        &self,
        context: &Context<'a>,
        logs: Vec<FetchedLog>,
    ) -> Result<(&'a Value, Arc<Applied>), String> {
        let (host, entry) = self.newest(context)?;
        let read = context
            .results(&self.replicas)
            .filter(|(host, _)| !context.is_excluded(host));
        let group = read.count() + context.excluded_hosts().len();
        let quorum = group / 2 + 1;
        let inputs = (
            entry["sha256"].clone(),
            quorum,
            logs.iter().map(FetchedLog::identity).collect(),
        );
        let cache = context.env.caches.of::<LastApplied>();
        let last = lock(&cache).take().filter(|last| last.inputs == inputs);
        let applied = match last {
            Some(last) => last,
            None => {
                let backup = read_backup(context, host, entry).await?;
                let applied = tokio::task::spawn_blocking(move || {
                    let mut reading = read_together(&logs, quorum)?;
                    let histories = reading.payloads().map_err(error_text)?;
                    Ok::<_, String>(Applied {
                        inputs,
                        log: AppliedLog::new(&backup, &histories).map_err(error_text)?,
                        plain: BackupSide::read(backup.as_slice()).map_err(error_text)?,
                    })
                });
                Arc::new(applied.await.map_err(error_text)??)
            }
        };
        *lock(&cache) = Some(Arc::clone(&applied));
        Ok((entry, applied))
    }

    fn newest<'a>(&self, context: &Context<'a>) -> Result<(&'a HostName, &'a Value), String> {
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
        newest.ok_or_else(|| "no backup is usable".to_owned())
    }
}

async fn read_backup(
    context: &Context<'_>,
    host: &HostName,
    entry: &Value,
) -> Result<Vec<u8>, String> {
    if entry["bytes"]
        .as_u64()
        .is_none_or(|bytes| bytes > BACKUP_BYTES_MAX)
    {
        return Err("the backup has more than 512 MiB; use `firstlight backup replay`".to_owned());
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
    Ok(bytes)
}
