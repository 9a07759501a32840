//! The ways to recover, and the one that was chosen.

use super::BackupEntry;
use actions::prelude::*;
use logs::replog::Losses;
use session::{plans::AgreedLosses, shared_outputs::TimeMark};

output_words! {
    #[derive(Default)]
    pub enum Way {
        /// The log, rebuilt from its replicas as it is.
        Log = "log",
        /// The newest backup with the log's later changes, and with repairs.
        Replay = "replay",
        /// The same, with running tasks that no log knows.
        Adopt = "adopt",
        /// The newest backup.
        #[default]
        Backup = "backup",
        OtherBackup = "other_backup",
        /// The state just before a change.
        Moment = "moment",
    }

    /// Whether the named losses of a plan are all.
    pub enum Completeness {
        Whole = "whole",
        /// Entries of the log are missing in it.
        Holes = "holes",
        /// Nothing shows what has changed since.
        Unknown = "unknown",
    }

    /// What a plan does with the last good log.
    pub enum SurvivorUse {
        Copy = "copy",
        Repair = "repair",
        Restore = "restore",
    }
}

outputs! {
    /// A plan as the journal and the templates have it. No code decides on its texts.
    pub struct ShownPlan {
        name: String,
        title: Option<String>,
        what: String,
        costs: String,
        /// `None` if the texts only say that no backup is usable.
        facts: Option<PlanFacts> as Flat,
    }

    /// A plan in a table.
    pub struct PlanRow {
        backup: String,
        kills: String,
        also: String,
    }

    pub struct PlanFacts {
        way: Way,
        row: Option<PlanRow>,
        /// What it does, after the words “Plan 1”.
        does: Option<String>,
        details: String,
        kills: Option<u64> as OrNull,
        setbacks: usize,
        orphans: u64,
        has_holes: bool as Flag,
        holes_from_ms: Option<i64> as OrNull,
        at_ms: Option<i64> as OrNull,
        updates: String,
        adopts: Vec<String>,
        loses_nothing: bool,
        completeness: Option<Completeness>,
        /// By job, if they are known.
        killed: Option<AgreedLosses>,
        set_back: Option<AgreedLosses>,
    }

    pub struct PlansOutputs {
        best: Option<Way> as OrNone,
        no_recommendation: Option<String>,
        why_best: Option<String>,
        backup_age: Option<String>,
        timeline: Option<Vec<TimeMark>>,
        /// Going back to before `mistake`, and the backup of `before_kills`.
        undo: Option<ShownPlan>,
        earlier: Option<ShownPlan>,
        first: ShownPlan,
        adopt: Option<ShownPlan>,
        log: Option<ShownPlan>,
        backup: Option<ShownPlan>,
        replay: Option<ShownPlan>,
        stands: bool,
        differs: Option<String>,
        better: bool as Flag,
        survivor: Option<SurvivorUse>,
        page: Vec<String>,
        backups: Vec<BackupEntry>,
        file: Option<String> as OrNone,
        seen: SeenSources as Flat,
        also_read: Vec<String>,
        best_backup: Option<String>,
        base_file: Option<BaseFile>,
        other_base: Option<String>,
        file_on: Option<Vec<HostName>>,
        path: Option<String>,
        sha256: Option<String>,
        adoptable: Option<EvidenceFile>,
        state: Option<EvidenceFile>,
        setbacks: Option<EvidenceFile>,
        logs: Option<Vec<SavedLog>>,
        recent: Option<RecentChanges> as Flat,
        warning: Option<String>,
    }

    /// The backup that the plans begin with.
    pub struct BaseFile {
        /// Its name and its host.
        what: String,
        sha256: Option<String>,
        timestamp_ms: Option<i64>,
    }

    /// What a comparison or a prediction had to do without.
    pub struct SeenSources {
        master_lists: Option<bool>,
        back: Vec<HostName>,
    }

    pub struct SavedLog {
        host: HostName,
        entries: EvidenceFile,
        losses: Option<Losses> as Serde,
    }

    pub struct RecentChanges {
        moments: Vec<MomentEntry>,
        suspect: Option<Suspect>,
        mistake: Option<Suspect>,
        offer: Option<String>,
        reach: Option<String>,
        damage: Option<String>,
        beyond_reach: Option<String>,
        before_kills: Option<EarlierBackup>,
    }

    pub struct EarlierBackup {
        path: String,
        sha256: Option<String>,
        what: String,
    }

    pub struct MomentEntry {
        position: u64,
        time: String,
        change: String,
        name: String,
        by: String,
        undoes: String,
        series: Option<String>,
        detail_members: Vec<String>,
    }

    pub struct Suspect {
        position: u64,
        change: String,
    }

    /// What the engineer has chosen before the stop.
    pub struct Chosen {
        plan: ShownPlan,
        /// True if it stands for the best plan, whichever that is.
        was_best: bool as Flag,
        /// True if it was named, and was the best plan then.
        named_best: bool as Flag,
        /// The digest of a [`Way::OtherBackup`].
        backup: Option<String> as OrNull,
        /// The position of a [`Way::Moment`].
        position: Option<u64> as OrNull,
        /// The path of the best backup at that time.
        base: Option<String> as OrNull,
        base_file: Option<BaseFile>,
        logs: Option<Vec<SavedLog>>,
        page: Vec<String>,
    }

    pub struct ChosenOutputs {
        /// `None` if the choice comes after the stop.
        chosen: Option<Chosen> as Flat,
        effects: EffectTexts as Flat,
        stale: Option<bool>,
        risk: Option<String>,
    }

    /// What an undo means for the jobs, in sentences.
    pub struct EffectTexts {
        comes_back: Option<String>,
        also_lost: Option<String>,
        stays_dead: Option<String>,
    }
}

impl BaseFile {
    pub fn of(entry: &BackupEntry) -> Self {
        Self {
            what: if entry.host.as_str() == runbook::model::LOCAL {
                format!("{} on this machine", entry.path)
            } else {
                format!("{} on {}", entry.name, entry.host)
            },
            sha256: entry.sha256.clone(),
            timestamp_ms: entry.timestamp_ms,
        }
    }
}

impl ShownPlan {
    pub fn describe(&self) -> String {
        format!("{} {}: {}", self.name, self.what, self.costs)
    }
}

impl PlansOutputs {
    /// Takes a plan by the word for its way. `restore` means the first one.
    pub fn choose(&self, name: &str) -> Option<Chosen> {
        let is_named = !matches!(name, "restore" | "first");
        let way_of = |plan: &ShownPlan| plan.facts.as_ref().map(|facts| facts.way);
        let way = if is_named {
            Way::from_json(&name.into())
        } else {
            way_of(&self.first)
        }?;
        let others = [&self.adopt, &self.log, &self.backup, &self.replay]
            .into_iter()
            .flatten();
        Some(Chosen {
            plan: others
                .chain([&self.first])
                .find(|plan| way_of(plan) == Some(way))?
                .clone(),
            was_best: !is_named && self.best == Some(way),
            named_best: is_named && self.best == Some(way),
            base: self.best_backup.clone(),
            base_file: self.base_file.clone(),
            logs: self.logs.clone(),
            page: self.page.clone(),
            ..Chosen::default()
        })
    }
}
