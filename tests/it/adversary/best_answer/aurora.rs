//! Adds contents to the model of Aurora: the changes that each log and each backup has, and their replay.

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{CHANGES, Changes, Fault, Model, first_changes};
use crate::{
    adversary::{
        cluster::{Cluster, Listing, TASKS_IN_BACKUP},
        log::ModelContent,
        looks::{BACKUP, HOSTS, host_index, included, run_check, silence},
        mischief::boot,
        plans::{choose, outputs_of},
    },
    session::{
        aurora_runbook,
        sim::{Healthy, Sim, World},
    },
    typed::{Typed, typed},
};
use actions::{kinds::Files, wording::yes_no};
use aurora_kinds::{
    Aurora, NewLog, Plans, RecoveryPlans,
    outputs::{ChosenOutputs, KillCount},
    plans::{Chosen, Comparison, LogPlace, Offer, Way, best_backup, offer_of_log},
};
use runbook::{Mode, kind::Kind, output::Output, text::Text};
use session::{
    ActionRequest, Cause, CheckRequest, EarlierOutputs, Outcome, Report, plans::Soundness,
};

#[test]
fn no_answer_keeps_more_than_the_recommended_one() {
    super::assert_best::<Site>(&Sim::new(aurora_runbook(), Mode::Recovery, Healthy));
}

#[derive(Clone)]
struct Site {
    cluster: Cluster,
    logs: [Changes; 3],
    /// The intact ones with their hosts, the newest last. The digest of a file is its changes.
    backups: Vec<(usize, Changes)>,
    /// The changes whose tasks still run. The others are jobs, releases or quotas.
    running: Changes,
    /// What a comparison has read of the logs, and the hosts whose backups it has read.
    read: (Changes, [bool; 3]),
    staged: Changes,
    state: Option<Changes>,
}

impl std::fmt::Debug for Site {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let hosts = self
            .cluster
            .machines
            .each_ref()
            .map(|one| (one.on, one.log.map(|log| log.holds)));
        write!(
            out,
            "{hosts:?}, logs {:x?}, backups {:x?}, running {:x}, {:?}",
            self.logs, self.backups, self.running, self.cluster.listing
        )
    }
}

fn has_holes(changes: Changes) -> bool {
    !(changes + 1).is_power_of_two()
}

fn end_of(changes: Changes) -> u32 {
    changes.bit_width()
}

/// Reads the number at the end of a name.
fn changes_in(name: &str) -> Changes {
    name.rsplit('-').next().unwrap().parse().unwrap()
}

fn returned(back: Option<&Text>) -> impl Iterator<Item = usize> {
    back.into_iter()
        .flat_map(|names| names.as_str().split(' '))
        .filter_map(host_index)
}

fn entry(host: &str, changes: Changes) -> Value {
    let name = format!("{BACKUP}-{host}-{changes}");
    json!({ "host": host, "path": format!("/backups/{name}"), "name": name, "sha256": changes.to_string(), "fit": "yes", "rank": -2 * i64::from(changes) })
}

impl Model for Site {
    const HOSTS: [&str; 3] = HOSTS;
    const STEPS: &[&str] = &[
        "decide",
        "stop-schedulers",
        "replicas-stopped",
        "set-lost-aside",
        "set-old-aside",
        "move-aside",
        "leader",
        "choose-backup",
        "commit",
    ];

    fn disaster(rng: &mut fastrand::Rng) -> Self {
        let mut replicas = [(); 3].map(|()| {
            if rng.bool() {
                (None, 0)
            } else {
                (
                    Some(ModelContent::Damaged),
                    rng.u32(..) & rng.u32(..) & first_changes(CHANGES),
                )
            }
        });
        if rng.bool() {
            let hole = u32::from(rng.u8(..3) == 0) << rng.u32(..CHANGES);
            replicas[rng.usize(..3)] = (
                Some(ModelContent::Original),
                first_changes(rng.u32(3..=CHANGES)) & !hole,
            );
        }
        let mut cluster = Cluster::new(replicas.map(|(content, _)| content), rng.fork());
        cluster
            .machines
            .iter_mut()
            .for_each(|one| one.has_backup = true);
        cluster.listing = rng
            .choice([
                Listing::Complete,
                Listing::Complete,
                Listing::AgentsNotBack,
                Listing::Silent,
            ])
            .unwrap();
        let newer = [2, rng.u32(3..CHANGES)].map(|count| (rng.usize(..3), first_changes(count)));
        Self {
            cluster,
            logs: replicas.map(|(_, changes)| changes),
            backups: (0..3).map(|at| (at, 1)).chain(newer).collect(),
            // After a power cut, nothing runs.
            running: if rng.u8(..4) == 0 {
                0
            } else {
                rng.u32(..) & first_changes(CHANGES)
            },
            read: Default::default(),
            staged: 0,
            state: None,
        }
    }

    fn suffer(&mut self, fault: Fault) {
        let cluster = &mut self.cluster;
        match fault {
            Fault::HostDies(at) => {
                cluster.machines[at].on = false;
                cluster.stop(at);
            }
            Fault::HostsReturn => (0..3).for_each(|at| boot(cluster, at)),
            Fault::NewestFileBreaks => drop(self.backups.pop()),
            Fault::MasterComesOrGoes if cluster.listing == Listing::Complete => {
                cluster.listing = Listing::Silent;
            }
            Fault::MasterComesOrGoes => cluster.listing = Listing::Complete,
        }
    }

    fn advance_to(&mut self, now_ms: u64) {
        self.cluster.advance_to(now_ms);
    }

    /// An excluded host that boots during an election can register before the session stops it. No answer changes that, so it
    /// does not count here.
    fn kept(&self) -> Option<Changes> {
        self.state.filter(|_| self.cluster.serves())
    }

    fn readable(&self) -> Changes {
        let backups = self.backups.iter().filter(|(at, _)| self.read.1[*at]);
        backups.fold(self.read.0 | self.logs_on(0..3), |all, (_, changes)| {
            all | changes
        })
    }
}

impl World for Site {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if order.kind.is_read_only() {
            return Outcome::from_read(self.look(
                &order.kind,
                order.host.as_str(),
                &order.earlier_outputs,
            ));
        }
        if let Typed::Files(Files::Copy {
            from,
            from_host: Some(host),
            ..
        }) = typed(&order.kind)
            && let Some(report) = self.why_unreadable(host.as_str(), from.as_str())
        {
            return Outcome::refused(report.seen).with_cause(report.cause);
        }
        let outcome = self.cluster.attempt(order);
        self.cluster
            .machines
            .iter_mut()
            .for_each(|one| one.has_backup = true);
        match typed(&order.kind) {
            _ if !matches!(outcome, Outcome::Done(_)) => {}
            Typed::Aurora(Aurora::Stage { backup, .. }) => {
                self.staged = changes_in(backup.as_str());
            }
            Typed::Aurora(Aurora::Commit { .. }) => self.state = Some(self.staged),
            Typed::InitializeLog(_) | Typed::NewLog(NewLog::Remove(_)) => self.state = None,
            Typed::NewLog(NewLog::Install(_))
                if let Some(path) =
                    outputs_of(&order.earlier_outputs, Some("direct"))["path"].as_str() =>
            {
                self.state = Some(changes_in(path));
            }
            // Aurora starts on a log with holes, and fails later.
            Typed::NewLog(NewLog::Install(_)) => {
                let rebuilt = outputs_of(&order.earlier_outputs, Some("rebuilt"));
                self.state = Changes::deserialize(&rebuilt["changes"])
                    .ok()
                    .filter(|changes| !has_holes(*changes));
            }
            _ => {}
        }
        outcome
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.look(&check.kind, check.host.as_str(), &check.earlier_outputs)
    }
}

impl Site {
    fn is_on(&self, at: usize) -> bool {
        self.cluster.machines[at].on
    }

    fn logs_on(&self, hosts: impl Iterator<Item = usize>) -> Changes {
        hosts
            .filter(|at| self.is_on(*at))
            .fold(0, |all, at| all | self.logs[at])
    }

    fn kills(&self, state: Changes) -> Option<u64> {
        (self.cluster.listing == Listing::Complete)
            .then(|| (self.running & !state).count_ones().into())
    }

    fn why_unreadable(&self, host: &str, path: &str) -> Option<Report> {
        match host_index(host)? {
            at if !self.is_on(at) => Some(silence(host)),
            at if self.backups.contains(&(at, changes_in(path))) => None,
            _ => Some(Report::fails("it is damaged").with_cause(Cause::UnusableFile)),
        }
    }

    fn look(&mut self, kind: &Kind, host: &str, known: &EarlierOutputs) -> Report {
        let seen = |outputs| Report::passes("seen").with_outputs(outputs);
        match typed(kind) {
            _ if host_index(host).is_some_and(|at| !self.is_on(at)) => silence(host),
            Typed::Backups(_) => {
                let own = self.backups.iter().filter(|(at, _)| HOSTS[*at] == host);
                seen(json!({ "backups": own.map(|(_, changes)| entry(host, *changes)).collect::<Vec<_>>() }))
            }
            Typed::Backup(file) => self.why_unreadable(host, file.path.as_str()).unwrap_or_else(|| seen(json!({ "tasks": TASKS_IN_BACKUP, "active": TASKS_IN_BACKUP, "age": "1h", "stale": "no", "timestamp_ms": 1, "path": file.path }))),
            Typed::BackupLog(build) => {
                let mut outputs = run_check(&mut self.cluster, kind, host, known).outputs;
                outputs["path"] = outputs_of(known, Some(&build.backup))["path"].clone();
                seen(outputs)
            }
            Typed::RebuiltLog(_) | Typed::RecoveryPlans(_) if let Some(at) = included(known).find(|at| !self.is_on(*at)) => silence(HOSTS[at]),
            Typed::RebuiltLog(_) => {
                let (mut outputs, changes) = (run_check(&mut self.cluster, kind, host, known).outputs, self.logs_on(included(known)));
                outputs["changes"] = json!(changes);
                outputs["whole"] = json!(yes_no(!has_holes(changes)));
                outputs["kills"] = json!(self.kills(changes));
                seen(outputs)
            }
            Typed::RecoveryPlans(plans) => seen(self.compare(plans, known)),
            Typed::Plans(Plans::Record(chosen)) => {
                let mut outputs = choose(chosen, known).outputs;
                if let Some(digest) = &chosen.backup {
                    let plan = self.offer(Way::OtherBackup, changes_in(digest.as_str()), self.read.0);
                    outputs = Chosen { plan: plan.shown(), backup: Some(digest.to_string()), ..Chosen::default() }.into();
                }
                outputs["logs"] = outputs_of(known, Some(&chosen.plans))["logs"].clone();
                seen(outputs)
            }
            Typed::NoNewFacts(check) if check.back.is_some() && outputs_of(known, Some(&check.since))["back"].as_u64() < Some(returned(check.back.as_ref()).count() as u64) => Report::fails("a host is back"),
            _ => run_check(&mut self.cluster, kind, host, known),
        }
    }

    fn offer(&self, way: Way, state: Changes, newest: Changes) -> Offer {
        let lost = |of: Changes| {
            (0..CHANGES)
                .filter(move |change| (of & !state) >> change & 1 == 1)
                .map(|change| change.to_string())
        };
        Offer {
            way,
            kills: self
                .kills(state)
                .map_or(KillCount::Unknown, KillCount::Exact),
            killed: self.kills(state).map(|_| lost(self.running).collect()),
            killed_jobs: lost(self.running).map(|job| (job, (1, None))).collect(),
            setbacks: lost(newest).map(aurora::replay::Setback::Job).collect(),
            has_holes: has_holes(state),
            at_ms: Some(end_of(state).into()),
            soundness: Soundness::Sound,
            ..Offer::default()
        }
    }

    /// Builds the plans, and lets the product compare them.
    fn compare(&mut self, kind: &RecoveryPlans, known: &EarlierOutputs) -> Value {
        let earlier = outputs_of(known, kind.chosen.as_deref());
        let chosen = ChosenOutputs::read(earlier).chosen;
        let logs = self.logs_on(included(known).chain(returned(kind.back.as_ref())))
            | Changes::deserialize(&earlier["logs"]).unwrap_or(0);
        let mut backups = self.backups.clone();
        backups.retain(|(at, _)| included(known).any(|host| host == *at));
        // The model notes what could be read before the product sees any of it.
        let newest = backups
            .iter()
            .rev()
            .max_by_key(|(_, changes)| changes)
            .unwrap()
            .0;
        self.read.0 |= logs;
        self.read.1[newest] = true;
        // The last two are the newest, but have no change: one is of a removed framework, and one is empty.
        let sound = backups
            .iter()
            .map(|(_, changes)| (Soundness::Sound, Some(i64::from(*changes))));
        let times: Vec<_> = sound
            .chain([
                (Soundness::Unsound, Some(i64::MAX)),
                (Soundness::Unknown, Some(i64::MAX)),
            ])
            .collect();
        let base = backups
            .get(best_backup(&times).unwrap())
            .copied()
            .unwrap_or((newest, 0));
        let replay = base.1 | logs;
        let mut files = vec![(Way::Backup, HOSTS[base.0], base.1)];
        files.extend((replay != base.1).then_some((Way::Replay, "local", replay)));
        let named = chosen
            .as_ref()
            .and_then(|chosen| chosen.backup.as_deref())
            .map(changes_in);
        files.extend(
            backups
                .iter()
                .find(|(_, changes)| Some(*changes) == named)
                .map(|(at, changes)| (Way::OtherBackup, HOSTS[*at], *changes)),
        );
        let rebuilt = outputs_of(known, kind.rebuilt.as_deref());
        let comparison = Comparison {
            offers: files
                .iter()
                .map(|(way, _, state)| self.offer(*way, *state, replay))
                .chain(offer_of_log(&Output::read(rebuilt)))
                .collect(),
            log_place: match end_of(Changes::deserialize(&rebuilt["changes"]).unwrap_or(replay)) {
                end if end < end_of(base.1) => LogPlace::BehindBackup,
                end if end < end_of(replay) => LogPlace::BehindReplay,
                _ => LogPlace::Ahead,
            },
            unbuilt: None,
        };
        let way = chosen
            .as_ref()
            .map_or(comparison.first(), |chosen| comparison.revisit(chosen).0)
            .map(|offer| offer.way);
        let mut outputs = comparison.outputs(chosen.as_ref()).to_json();
        let needs_backup = if kind.save {
            way == Some(Way::Backup)
        } else {
            way != Some(Way::Log)
        };
        outputs["file_on"] = backups
            .iter()
            .filter(|(_, changes)| needs_backup && *changes == base.1)
            .map(|(at, _)| HOSTS[*at])
            .collect();

        outputs["logs"] = json!(logs);
        outputs["back"] = json!(returned(kind.back.as_ref()).count());
        outputs["master_lists"] = json!(yes_no(self.kills(0).is_some()));
        for (own, host, state) in files.into_iter().filter(|_| kind.save) {
            let mut file = entry(host, state);
            if Some(own) == way {
                outputs["path"] = file["path"].clone();
            }
            if own == Way::Replay {
                file["rank"] = json!(1 - 2 * i64::from(base.1));
                file["advised"] = json!(comparison.best().is_some_and(|best| best.way == own));
                outputs["backups"] = json!([file]);
            }
        }
        outputs
    }
}
