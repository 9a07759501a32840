//! Aurora's practice cluster with a session: `firstlight practice` without a subcommand, and the surprises of drills.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, bail};

use super::practice::PracticeArgs;
use crate::{
    drills::{self, DrillSetup},
    practice_clusters::{
        PracticeCluster, SurpriseKind,
        life_cycle::{confirm_resume, mode_for, print_resume_hint, resumable_in, run_new},
    },
};
use driver::{
    exit::Exit,
    headless::{AnswersFile, load_answers, run as headless},
    locate,
    plain::terminal as plain,
    run::{Frontend, OpenSession, reopen, run_and_print_paths},
};
use practice::{
    Cluster, ControlReply, ControlVerb, Options, PracticeService, Scenario, default_dir,
};
use runbook::shipped::DEFAULT_RUNBOOK;

/// Nobody reads the page that waits for the reconciliation.
const UNATTENDED_SPEED: f64 = 300.0;

/// Without a person, the answers come from the file of the scenario.
pub fn run(args: &PracticeArgs, setup: &DrillSetup) -> Result<Exit> {
    let hooks = setup.practice.hooks;
    let sessions = locate::sessions()?;
    let mut options = args.cluster.options()?;
    let has_person = !args.headless && plain::has_person();
    if !has_person {
        options.speed = args.cluster.speed.unwrap_or(UNATTENDED_SPEED);
    }
    if !args.headless && !has_person {
        tell!("firstlight: there is no terminal, so Firstlight answers its own questions.");
    }
    let drive = |session: OpenSession| {
        if has_person {
            let id = session.id.clone();
            return run_and_print_paths(&sessions, session, Frontend::Wizard, hooks)
                .inspect(|exit| print_resume_hint(*exit, &id));
        }
        let answers = scenario_answers(options.scenario)?;
        let format = driver::headless::EventFormat::of_options(args.json, args.verbose);
        headless::run_with_answers(&sessions, session, answers, format, hooks)
    };
    let dir = match &options.dir {
        Some(dir) => std::path::absolute(dir)?,
        None => default_dir(options.scenario.name())?,
    };
    if !args.fresh
        && let Some(id) = resumable_in(&sessions, &dir, setup.practice)?
        && (!has_person || confirm_resume(&sessions, &id)?)
    {
        tell!("firstlight: continuing session {id}");
        return drills::resume(reopen(&sessions, &id)?, setup, drive);
    }
    tell!(
        "firstlight: starting a practice cluster ({}) on this machine …",
        options.scenario.name()
    );
    let (runbook, mode) = (
        locate::runbook(DEFAULT_RUNBOOK)?,
        mode_for(options.scenario == Scenario::Healthy),
    );
    run_new(&sessions, &start_new(&options)?, &runbook, mode, drive)
}

pub fn start_new(options: &Options) -> Result<Cluster> {
    let cluster = Cluster::create(options).context("making the practice cluster")?;
    // The first error is the one that matters.
    let started = cluster.start().inspect_err(|_| drop(cluster.down()));
    started.context("starting the practice cluster")?;
    Ok(cluster)
}

/// Returns the answers that recover from a scenario without a person.
pub fn scenario_answers(scenario: Scenario) -> Result<AnswersFile> {
    let (name, yaml) = scenario.answers();
    Ok(load_answers(name, yaml.as_bytes())?)
}

impl PracticeCluster for Cluster {
    fn dir(&self) -> &Path {
        self.dir()
    }

    fn inventory_path(&self) -> PathBuf {
        self.inventory_path()
    }

    fn created_ms(&self) -> i64 {
        self.plan().created_ms
    }

    fn start(&self) -> Result<()> {
        Ok(self.start()?)
    }

    fn stop(&self) -> Result<()> {
        Ok(self.down()?)
    }

    fn is_kept_running(&self) -> bool {
        self.has_live_starter()
    }

    fn trigger(&self, what: SurpriseKind, host: &str) -> Result<Option<String>> {
        let (service, verb) = match what {
            SurpriseKind::SessionKilled | SurpriseKind::Damage => return Ok(None),
            SurpriseKind::NewestBackupDamaged => {
                let schedulers = self.plan().schedulers.iter();
                let dirs =
                    schedulers.map(|scheduler| self.layout().home(&scheduler.name).backup_dir());
                return truncate_newest(&dirs.collect::<Vec<_>>()).map(Some);
            }
            SurpriseKind::DiskFills => {
                self.fill_disk(host)?;
                return Ok(None);
            }
            SurpriseKind::HostDies => (PracticeService::Machine, ControlVerb::Stop),
            SurpriseKind::HostReturns => (PracticeService::Machine, ControlVerb::Start),
            SurpriseKind::ColleagueStartsScheduler => {
                (PracticeService::Scheduler, ControlVerb::Start)
            }
        };
        // This colleague gets around a start block.
        let block = self.layout().home(host).no_start_file();
        let was_blocked = service == PracticeService::Scheduler && fs::remove_file(&block).is_ok();
        let reply = self.service(host, service, verb);
        if was_blocked {
            fs::write(block, "")?;
        }
        match reply? {
            ControlReply::Refused { why } => bail!(why),
            ControlReply::Running { .. } | ControlReply::Stopped { .. } => Ok(None),
        }
    }

    fn free_disk(&self, host: &str) -> bool {
        fs::remove_file(self.layout().home(host).full_file()).is_ok()
    }
}

/// Cuts the newest file in the middle, and returns its name.
fn truncate_newest(dirs: &[PathBuf]) -> anyhow::Result<String> {
    let files = dirs
        .iter()
        .filter_map(|dir| fs::read_dir(dir).ok())
        .flatten()
        .flatten()
        .filter(|entry| entry.path().is_file());
    // Names of Aurora's backups contain their time. All files of a new cluster are equally old.
    let newest = files
        .max_by_key(|entry| {
            (
                entry.file_name(),
                entry
                    .metadata()
                    .and_then(|metadata| metadata.modified())
                    .ok(),
            )
        })
        .context("there is no backup")?;
    let path = newest.path();
    let file = File::options().write(true).open(&path)?;
    let length = file.metadata()?.len();
    file.set_len(length / 2)
        .with_context(|| format!("cutting {}", path.display()))?;
    Ok(newest.file_name().to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_backup_is_truncated() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("backup-1", "older"), ("backup-2", "newest")] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        assert_eq!(
            truncate_newest(&[dir.path().to_owned()]).unwrap(),
            "backup-2"
        );
        assert_eq!(fs::read(dir.path().join("backup-1")).unwrap(), b"older");
        assert_eq!(fs::read(dir.path().join("backup-2")).unwrap(), b"new");
        assert!(truncate_newest(&[dir.path().join("none")]).is_err());
    }
}
