//! `recovery_plans`: builds every plan that the files allow, and compares them.

use super::{
    Chosen, Comparison, LogPlace, Way,
    costs::{self, Costs},
    deleted_logs,
    file::PlanFile,
    lists_every_task, moments,
    new_facts::returned_hosts,
    sources::{Obstacle, Sources, best_of, listed_backups, read_backup, saved_logs},
};
use crate::{
    backup_files::newest_backup::NewestOutputs,
    frameworks::FrameworksOutputs,
    leaders::roster::required_var,
    log::fetched_logs::{FetchedLog, WhichLog, fetch_logs, fetch_readable_entries},
    outputs::{
        BackupEntry, BackupList, BaseFile, ChosenOutputs, PlansOutputs, RebuiltOutputs,
        ReplicaOutputs, SeenSources,
    },
    tasks::impact::fetch_live_side,
};
use actions::prelude::*;
use aurora::replay::{Moments, ReplayError, ReplayReport};
use text::table;

fields! {
    /// Compares the ways to recover: a rebuilt log, the newest backup, and that backup with the log's later changes. It also
    /// finds logs that this session has renamed. It changes nothing on a host.
    ///
    /// Outputs:
    /// - `best`: `log`, `replay`, `backup` or `none`. `why_best` has the reason, or `no_recommendation` what to find out
    /// - `first`: the best plan, or else the likeliest. `adopt`, `log`, `replay` and `backup` are the others, if they exist. Each has
    ///   `way`, `name`, `title`, `what`, `costs`, `kills`, `orphans`, `loses_nothing`, and in `updates` the jobs whose updates go on.
    ///   `row` has `backup`, `kills` and `also` for a table, if the kills can be counted.
    ///   `completeness` is `whole`, `holes` if it lacks entries of the log, or `unknown` if no log shows the later changes
    /// - `warning`: only if something limits the plans, or has changed. `page` has each plan's losses by name
    /// - `best_backup`: the path of the backup to restore if every log is lost. `base_file` has its `sha256`
    /// - `master_lists`: `no` if the master does not list every running task
    /// - `file_on`: the hosts with the backup that the plan needs. A session recommends waiting for the last of them
    /// - `back`, `also_read`: the excluded hosts that were back, and those whose logs are part of the replay
    /// - `logs`: copies of the entries, in case a host dies or Aurora truncates its log
    /// - with `undo`: `moments`, a list of the changes that people have made. `reach` says how far back they go, and `offer`
    ///   describes them. `suspect` has the `position` and the `change` of the series that killed the most, and `mistake` the
    ///   same if it stands out. `damage` says that most tasks were just killed. If the log does not reach back to that,
    ///   `beyond_reach` says so, and `before_kills` has the `path` of the last backup that does. `undo` and `earlier`
    ///   are the plans for `mistake` and `before_kills`
    /// - `backup_age`, and `timeline` for the key of that name in a decision
    /// - with `chosen`: `stands` is `yes` if that plan needs no new decision, and otherwise `differs` says why.
    ///   `better` says that another plan is now the best, and loses no more.
    ///   `survivor` is `copy`, `repair` or `restore`. `other_base` says if the plan now begins with another backup
    /// - `setbacks`: with `save`, a file that tells `impact` which known changes each file lacks
    /// - with `save`: `backups`, a list as that of `backups` with the files that were made, on the host `local`. `file` is
    ///   the path of the last one, or `none`. `path` and `sha256` name the file of the chosen plan, and `state` is the newest known state.
    ///   `adoptable` is a table of the jobs for `adopt`.
    #[derive(Default)]
    pub struct RecoveryPlans {
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The register of `rebuilt_log`, if that log may be another way to recover.
        pub rebuilt: Option<String> = default,
        /// The register of `newest_backup`. Its warning is passed on if the first plan depends on the backup's age.
        pub newest: Option<String> = default,
        /// The register of `plans: record`.
        pub chosen: Option<String> = default,
        /// True if the log is healthy, and an earlier state is wanted. Its later changes are no plan then.
        pub undo: bool = default,
        /// True if it saves the files of the plans in the session's directory.
        pub save: bool = default,
        /// Jobs as `ROLE/ENV/NAME`, separated by commas. Their running tasks are added if no log knows them, perhaps with
        /// an outdated configuration.
        pub adopt: Option<Text> = default,
        /// `yes` pauses the rolling updates in the file of the chosen plan.
        pub pause: Option<Text> = default,
        /// The excluded hosts whose logs are read, too: `{{ session.back }}`.
        pub back: Option<Text> = default,
        /// The host variable with their log directory.
        pub path_var: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
        /// True if it also reads what `save_deleted` of `files` has saved of each log. Without `chosen`, it warns of such files.
        pub deleted: bool = default,
        }
}

impl Spec for RecoveryPlans {
    fn outputs(&self) -> OutputType {
        OutputType::of::<PlansOutputs>()
    }

    fn describe(&self) -> String {
        let jobs = self.adopt.as_ref().filter(|jobs| !jobs.0.is_empty());
        let plans = if self.undo {
            "the log's earlier states"
        } else {
            "the log's later changes"
        };
        format!(
            "compare the newest backup with {plans}{}{}",
            text_if(self.save, ", and save the result"),
            phrase("; adopt the running tasks of ", jobs, "")
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<BackupList>([&self.backups]),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<RebuiltOutputs>(&self.rebuilt),
            read_as::<NewestOutputs>(&self.newest),
            read_as::<ChosenOutputs>(&self.chosen),
            read_as::<ReplicaOutputs>([&self.replicas]),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

/// The plans, while they are built.
#[derive(Default)]
struct Built {
    /// Backups as they are, with their entries. The newest comes first.
    plain: Vec<(BackupEntry, Costs)>,
    /// The newest known state. It is a plan if it has later changes.
    replay: Option<PlanFile>,
    others: Vec<PlanFile>,
    /// Why there is no replay.
    obstacle: Option<Obstacle>,
    warnings: Vec<String>,
    /// True if deleted files of the log will be read after the stop.
    awaits_files: bool,
}

impl Built {
    fn timeline(&self) -> Option<Vec<session::shared_outputs::TimeMark>> {
        let (backup, _) = self.plain.first()?;
        let replay = self
            .replay
            .as_ref()
            .filter(|file| file.has_later_changes() && !file.report.is_other_history)?;
        Some(super::timeline::marks(backup.timestamp_ms?, &replay.report))
    }
}

impl Probe for RecoveryPlans {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let chosen = context
            .optional_result(self.chosen.as_ref())
            .and_then(|outputs: ChosenOutputs| outputs.chosen);
        let live = fetch_live_side(context, self.master.as_str()).await;
        let (logs, mut details) = self.read_logs(context, chosen.as_ref()).await;
        // It may have the best data.
        for host in context
            .hosts_in(&self.replicas)
            .filter(|host| !context.is_excluded(host))
        {
            if context.env.host(host)?.is_silent() {
                return Ok(Report::unknown(format!("{host} does not answer"))
                    .with_cause(Cause::HostUnreachable { host: host.clone() }));
            }
        }
        let mut sources = Sources::new(context, &self.replicas, logs, live);
        // A saved file may be restored, so no task is left out of its comparison.
        if sources.is_served() && !self.save {
            sources.add_later_answer(fetch_live_side(context, self.master.as_str()).await);
        }
        let mut built = Built {
            warnings: details
                .iter()
                .map(|unread| text::words::capitalized(unread) + ".")
                .collect(),
            ..Built::default()
        };
        if self.deleted && self.chosen.is_none() {
            let open = deleted_logs::open_files(context, &self.replicas).await;
            built.warnings.extend(open.warning);
            built.awaits_files = open.can_be_saved;
        }
        if let Some(base) = best_of(&self.bases(context, chosen.as_ref()), &sources.live) {
            built
                .warnings
                .extend(super::size_warning(base.bytes, base.tasks).map(str::to_owned));
            self.build(context, &mut sources, base, chosen.as_ref(), &mut built)
                .await;
        }
        let comparison = self.compare(
            &context
                .optional_result(self.rebuilt.as_ref())
                .unwrap_or_default(),
            &mut built,
            !sources.logs.is_empty(),
        );

        let way = chosen
            .as_ref()
            .map_or(comparison.first(), |chosen| comparison.revisit(chosen).0)
            .map(|offer| offer.way);
        let page = self.page(&comparison, &built);
        let also_read = sources
            .logs
            .iter()
            .map(|log| log.host.clone())
            .filter(|host| built.replay.is_some() && context.is_excluded(&host.as_str().into()));
        let base_file = built.plain.first().map(|(entry, _)| BaseFile::of(entry));
        // `listed_backups` would leave out the unusable ones.
        let lists = context.results::<BackupList>(&self.backups);
        let listed: Vec<_> = lists.flat_map(|(_, list)| list.backups).collect();
        let mut outputs = PlansOutputs {
            other_base: chosen
                .as_ref()
                .and_then(|chosen| comparison.other_base(chosen, base_file.as_ref()?, &listed)),
            base_file,
            page: page.clone(),
            timeline: built.timeline(),
            seen: SeenSources {
                master_lists: Some(lists_every_task(&sources.live)),
                back: returned_hosts(context, self.back.as_ref()),
            },
            also_read: also_read.collect(),
            best_backup: built.plain.first().map(|(entry, _)| entry.path.clone()),
            file_on: Some(self.file_on(context, &built, way)),
            ..comparison.outputs(chosen.as_ref())
        };
        if self.save {
            self.save_files(
                context,
                &mut built,
                &comparison,
                way,
                &mut outputs,
                &mut details,
            )
            .await?;
        } else if self.chosen.is_none() {
            self.keep_entries(context, &sources, &mut built, &mut outputs, &mut details)
                .await;
        }
        let needs_backup = comparison.first().is_none_or(|first| {
            first.way == Way::Backup || first.way != Way::Log && first.has_holes
        });
        let newest = context.optional_result::<NewestOutputs>(self.newest.as_ref());
        let age = needs_backup.then(|| newest?.warning).flatten();
        let texts = [
            &outputs.differs,
            &outputs.other_base,
            &outputs.no_recommendation,
            &age,
        ]
        .into_iter()
        .flatten();
        let warning = texts.chain(&built.warnings).joined(" ");
        outputs.warning = (!warning.is_empty()).then_some(warning);
        details.extend(page);
        let summary = way
            .and_then(|way| comparison.offer(way))
            .or(comparison.first())
            .map(super::Offer::describe);
        Ok(
            Report::passes(summary.unwrap_or_else(|| "no backup is usable".to_owned()))
                .with_details(details)
                .with_outputs(outputs.into()),
        )
    }
}

impl RecoveryPlans {
    /// The backups that a plan can begin with. This session's own file is among the listed ones once it is on the leader.
    fn bases(&self, context: &Context<'_>, chosen: Option<&Chosen>) -> Vec<BackupEntry> {
        let mut listed = listed_backups(context, &self.backups);
        if chosen.is_some_and(|chosen| chosen.position.is_some()) {
            listed = super::sources::of_logs_framework(context, &self.replicas, listed);
        }
        let is_own = |entry: &BackupEntry| {
            chosen.is_some_and(|chosen| chosen.base.as_ref() != Some(&entry.path))
                && listed
                    .iter()
                    .any(|base| super::file::is_made_from(entry, base))
        };
        listed
            .iter()
            .filter(|entry| !is_own(entry))
            .cloned()
            .collect()
    }

    /// Returns the logs, and a line for each one that cannot be read.
    async fn read_logs(
        &self,
        context: &Context<'_>,
        chosen: Option<&Chosen>,
    ) -> (Vec<FetchedLog>, Vec<String>) {
        let earlier = chosen.and_then(|chosen| chosen.logs.as_deref());
        // Aurora may have truncated its log since.
        if chosen.is_some_and(|chosen| chosen.position.is_some()) {
            let saved = saved_logs(context, earlier, |_| true).await;
            if !saved.is_empty() {
                return (saved, Vec::new());
            }
        }
        let (mut logs, mut unread) = fetch_logs(context, &self.replicas, WhichLog::Original).await;
        for host in returned_hosts(context, self.back.as_ref()) {
            let read = async {
                let path = required_var(
                    context.env,
                    &host,
                    self.path_var.as_deref().unwrap_or_default(),
                )?;
                fetch_readable_entries(context, &host, &path, WhichLog::Original).await
            };
            match read.await {
                Ok(log) => logs.extend(log),
                Err(why) => unread.push(format!("the log of {host} could not be read: {why}")),
            }
        }
        let saved = saved_logs(context, earlier, |host| {
            logs.iter().all(|log| log.host != host.0)
        })
        .await;
        logs.extend(saved);
        if self.deleted && self.chosen.is_some() {
            unread.extend(deleted_logs::add_saved(context, &self.replicas, &mut logs).await);
        }
        (logs, unread)
    }

    async fn build(
        &self,
        context: &Context<'_>,
        sources: &mut Sources,
        base: &BackupEntry,
        chosen: Option<&Chosen>,
        built: &mut Built,
    ) {
        let replay = async {
            let has_only_returned = sources
                .logs
                .iter()
                .all(|log| context.is_excluded(&log.host.as_str().into()));
            match sources.apply_logs(context, base).await {
                // A host that returns without a log copies the new, empty one. That must not prevent an adoption.
                Err(Obstacle::Files(ReplayError::Unrelated)) if has_only_returned => {
                    sources.logs = Vec::new().into();
                    sources.apply_logs(context, base).await?;
                }
                applied => applied?,
            }
            sources
                .compute(context, |sources| sources.replay(Vec::new()))
                .await
        };
        match replay.await {
            Ok(file) if self.save => built.replay = Some(file),
            // Only its costs are needed, and the next plan needs the memory.
            Ok(file) => {
                built.replay = Some(PlanFile {
                    bytes: Vec::new(),
                    ..file
                });
            }
            Err(why) => built.obstacle = Some(why),
        }
        let named = chosen.and_then(|chosen| chosen.backup.as_deref());
        let other = listed_backups(context, &self.backups)
            .into_iter()
            .find(|entry| named.is_some() && entry.sha256.as_deref() == named);
        for (way, entry) in [(Way::Backup, base.clone())]
            .into_iter()
            .chain(other.map(|entry| (Way::OtherBackup, entry)))
        {
            match sources.plain(context, way, &entry).await {
                Ok(costs) => built.plain.push((entry, costs)),
                Err(why) => built
                    .warnings
                    .push(format!("A backup cannot be read: {why}.")),
            }
        }
        let jobs = self.jobs_to_adopt(built, chosen);
        let file =
            match chosen.and_then(|chosen| Some((chosen.position?, chosen.plan.what.clone()))) {
                Some((position, what)) => sources.rewind(context, base, position, what).await,
                None if jobs.is_empty() => return,
                None => {
                    sources
                        .compute(context, |sources| sources.replay(jobs))
                        .await
                }
            };
        match file {
            Ok(file) => {
                built
                    .warnings
                    .extend(file.problems.iter().map(|problem| format!("{problem}.")));
                built
                    .others
                    .extend((file.costs.offer.way != Way::Replay).then_some(file));
            }
            Err(why) => built
                .warnings
                .push(format!("A plan could not be built: {why}.")),
        }
    }

    fn named_jobs(&self) -> Vec<String> {
        self.adopt
            .iter()
            .flat_map(|jobs| jobs.0.split([',', ' ']))
            .filter(|job| !job.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// Before a choice, every job is adopted that can be, to show what that saves.
    fn jobs_to_adopt(&self, built: &Built, chosen: Option<&Chosen>) -> Vec<String> {
        match (self.named_jobs(), chosen) {
            (named, _) if !named.is_empty() => named,
            (_, Some(chosen)) => chosen
                .plan
                .facts
                .iter()
                .flat_map(|facts| facts.adopts.clone())
                .collect(),
            _ if self.save || self.undo => Vec::new(),
            _ => built
                .replay
                .iter()
                .flat_map(|file| &file.report.unknown_jobs)
                .filter(|job| job.can_adopt)
                .map(|job| job.job.clone())
                .collect(),
        }
    }

    fn costs<'b>(&self, built: &'b Built) -> impl Iterator<Item = &'b Costs> {
        let replay = built
            .replay
            .as_ref()
            .filter(|file| !self.undo && file.has_later_changes());
        replay
            .into_iter()
            .chain(&built.others)
            .map(|file| &file.costs)
            .chain(built.plain.iter().map(|(_, costs)| costs))
    }

    fn compare(&self, rebuilt: &RebuiltOutputs, built: &mut Built, has_logs: bool) -> Comparison {
        let log = costs::of_log(rebuilt);
        let mut comparison = Comparison::default();
        match (
            built.replay.as_ref().map(|file| &file.report),
            &built.obstacle,
        ) {
            _ if self.undo || !has_logs => {}
            (Some(report), _) if report.is_log_behind => {
                comparison.log_place = LogPlace::BehindBackup;
            }
            (Some(report), _)
                if report.applied.last().copied().max(report.snapshot) > rebuilt.end =>
            {
                comparison.log_place = LogPlace::BehindReplay;
            }
            (
                _,
                Some(Obstacle::Files(
                    ReplayError::OtherHistory | ReplayError::OtherFramework { .. },
                )),
            ) if log.is_some() => comparison.log_place = LogPlace::Apart,
            (_, Some(Obstacle::Files(why))) if log.is_none() => built
                .warnings
                .push(format!("The log's later changes cannot be added: {why}.")),
            (_, why) => comparison.unbuilt = why.as_ref().map(ToString::to_string),
        }
        comparison.offers = log
            .into_iter()
            .chain(self.costs(built).map(|costs| costs.offer.clone()))
            .collect();
        for offer in &mut comparison.offers {
            offer.awaits_files = built.awaits_files;
        }
        let (has_changes, now_ms) = (
            comparison.offer(Way::Replay).is_some(),
            jiff::Timestamp::now().as_millisecond(),
        );
        for offer in comparison
            .offers
            .iter_mut()
            .filter(|offer| offer.way != Way::Log)
        {
            let own = built
                .plain
                .iter()
                .find(|(_, costs)| costs.offer.way == offer.way);
            offer.base = own
                .or(built.plain.first())
                .map(|(entry, _)| super::offer::BaseBackup {
                    file: BaseFile::of(entry).what,
                    age_ms: entry.timestamp_ms.map(|then| now_ms - then),
                    taken_ms: entry.timestamp_ms,
                    is_amended: has_changes && own.is_none(),
                });
        }
        comparison
    }

    fn page(&self, comparison: &Comparison, built: &Built) -> Vec<String> {
        let log = comparison.offer(Way::Log).map(super::Offer::describe);
        let replay = built
            .replay
            .iter()
            .filter(|_| comparison.offer(Way::Replay).is_some())
            .flat_map(|file| {
                [
                    "The backup with later changes, as a file. Only a commit changes the cluster:"
                        .to_owned(),
                ]
                .into_iter()
                .chain(file.page())
            });
        log.into_iter()
            .chain(self.costs(built).flat_map(Costs::lines))
            .chain(replay)
            .collect()
    }

    fn file_on(&self, context: &Context<'_>, built: &Built, way: Option<Way>) -> Vec<HostName> {
        let needed = built.plain.last().filter(|(_, costs)| {
            if self.save {
                way == Some(costs.offer.way)
            } else {
                way != Some(Way::Log)
            }
        });
        let copies = listed_backups(context, &self.backups)
            .into_iter()
            .filter(|entry| needed.is_some_and(|(needed, _)| needed.sha256 == entry.sha256));
        copies.map(|entry| entry.host).collect()
    }

    async fn keep_entries(
        &self,
        context: &Context<'_>,
        sources: &Sources,
        built: &mut Built,
        outputs: &mut PlansOutputs,
        details: &mut Vec<String>,
    ) {
        let mut logs = Vec::new();
        for log in sources.logs.iter() {
            logs.extend(log.save(context, details).await);
        }
        outputs.logs = Some(logs);
        if self.undo {
            let found = sources.compute(context, |sources| {
                Ok(sources
                    .histories()?
                    .first()
                    .map(Moments::of)
                    .transpose()?
                    .unwrap_or_default())
            });
            match found.await {
                Ok(found) => {
                    let backups = super::sources::of_logs_framework(
                        context,
                        &self.replicas,
                        listed_backups(context, &self.backups),
                    );
                    let recent = moments::outputs(&found, &backups);
                    // If these fail, their rows have no costs. The step that records the choice then says why.
                    if let Some((mistake, base)) = recent
                        .mistake
                        .as_ref()
                        .zip(best_of(&backups, &sources.live))
                    {
                        let what = format!("to before “{}”", mistake.change);
                        let file = sources.rewind(context, base, mistake.position, what).await;
                        outputs.undo = file.ok().map(|file| file.costs.offer.shown());
                    }
                    if let Some(earlier) = &recent.before_kills
                        && let Some(entry) =
                            backups.iter().find(|entry| entry.sha256 == earlier.sha256)
                    {
                        let costs = sources.plain(context, Way::OtherBackup, entry).await;
                        outputs.earlier = costs.ok().map(|costs| costs.offer.shown());
                    }
                    outputs.recent = Some(recent);
                }
                Err(why) => built
                    .warnings
                    .push(format!("The recent changes cannot be listed: {why}.")),
            }
        }
    }

    /// Adds the outputs of `save`. `way` is the plan to go on with.
    async fn save_files(
        &self,
        context: &Context<'_>,
        built: &mut Built,
        comparison: &Comparison,
        way: Option<Way>,
        outputs: &mut PlansOutputs,
        details: &mut Vec<String>,
    ) -> Result<(), String> {
        let Some((base, _)) = built.plain.first() else {
            return Ok(());
        };
        let way = comparison.offer(Way::Adopt).map(|_| Way::Adopt).or(way);
        let as_it_is = built
            .plain
            .iter()
            .find(|(_, costs)| Some(costs.offer.way) == way);
        outputs.path = as_it_is.map(|(entry, _)| entry.path.clone());
        outputs.sha256 = as_it_is.and_then(|(entry, _)| entry.sha256.clone());
        let mut files = Vec::new();
        if let Some(replay) = built.replay.take().filter(|_| !self.undo) {
            if let Some(jobs) = replay.adoptable_jobs().map_err(error_text)? {
                outputs.adoptable = context
                    .save_as_output(&format!("adoptable{}", table::FILE_SUFFIX), jobs, details)
                    .await;
            }
            let state = serde_json::to_vec(
                &aurora::replay::Wanted::read(&replay.bytes).map_err(error_text)?,
            )
            .map_err(error_text)?;
            outputs.state = context.save_as_output("state.json", state, details).await;
            files.extend(comparison.offer(Way::Replay).map(|_| (base, replay)));
        }
        files.extend(built.others.drain(..).map(|file| (base, file)));
        if self
            .pause
            .as_ref()
            .is_some_and(|pause| pause.as_str() == "yes")
            && let Err(why) = pause_updates(context, as_it_is, &mut files).await
        {
            outputs.differs = Some(format!("The updates are NOT paused: {why}."));
            (outputs.stands, outputs.better) = (false, false);
        }
        // `recommended` means the best plan, unless someone has asked for an adoption or a moment.
        let advised = way
            .filter(|way| matches!(way, Way::Adopt | Way::Moment))
            .or(comparison.best().map(|best| best.way));
        let mut setbacks: Vec<_> = built
            .plain
            .iter()
            .map(|(entry, costs)| (entry.sha256.clone(), costs.offer.setbacks.clone()))
            .collect();
        let chosen = context.optional_result::<ChosenOutputs>(self.chosen.as_ref());
        let logs = chosen
            .and_then(|outputs| outputs.chosen?.logs)
            .unwrap_or_default();
        for (base, file) in files {
            let (own, lacks) = (
                Some(file.costs.offer.way),
                file.costs.offer.setbacks.clone(),
            );
            let mut entry = file.save(context, base, &logs, details).await?;
            entry.advised = Some(own == advised);
            outputs.file = Some(entry.path.clone());
            if own == way {
                outputs.path = outputs.file.clone();
                outputs.sha256.clone_from(&entry.sha256);
            }
            setbacks.push((entry.sha256.clone(), lacks));
            outputs.backups.push(entry);
        }
        let setbacks = serde_json::to_vec(&setbacks).map_err(error_text)?;
        outputs.setbacks = context
            .save_as_output("setbacks.json", setbacks, details)
            .await;
        Ok(())
    }
}

/// Pauses the updates in each file. A plain backup gets a copy for that.
async fn pause_updates<'a>(
    context: &Context<'_>,
    plain: Option<&'a (BackupEntry, Costs)>,
    files: &mut Vec<(&'a BackupEntry, PlanFile)>,
) -> Result<(), String> {
    if let Some((entry, costs)) = plain.filter(|(_, costs)| !costs.offer.updates.is_empty()) {
        let mut copy = PlanFile {
            bytes: read_backup(context, entry).await?,
            report: ReplayReport::default(),
            costs: costs.clone(),
            problems: Vec::new(),
        };
        copy.pause_updates()?;
        files.push((entry, copy));
    }
    files
        .iter_mut()
        .try_for_each(|(_, file)| file.pause_updates())
}
