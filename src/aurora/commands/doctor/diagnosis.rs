//! Runs the kinds of a session's diagnosis, and keeps their outputs. `doctor` only prints what they have found.

use std::{
    collections::BTreeMap, fs::Permissions, os::unix::fs::PermissionsExt as _, time::Duration,
};

use futures_util::future::join_all;
use serde_json::Value;
use tempfile::TempDir;

use super::Schedulers;
use crate::doctor::{CHECK_TIMEOUT, Doctor};
use actions::{Environment, EvidenceStore, context::Context};
use aurora::mesos::state::MasterState;
use aurora_kinds::{
    Backups, Frameworks, Master, Replica, Verdict,
    frameworks::{ClusterFrameworks, Orphans, assign_frameworks},
    outputs::VerdictOutputs,
    shared_master_state,
};
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL},
    output::Output as _,
    text::Text,
};
use session::{CheckPurpose, CheckRequest, EarlierOutputs, Report};

/// Longest time for reading a replicated log, possibly over ssh.
const LOG_READ_TIMEOUT: Duration = Duration::from_secs(90);
const MASTER_TIMEOUT: Duration = CHECK_TIMEOUT.saturating_mul(3);
const BACKUPS_TIMEOUT: Duration = Duration::from_mins(30);

const REPLICAS: &str = "replicas";
const BACKUPS: &str = "backups";
const FRAMEWORKS: &str = "frameworks";
const RUNNING: &str = "running";

/// Runs kinds that save files for each other, as they do in a session.
pub(super) struct Examiner {
    env: Environment,
    _scratch: TempDir,
}

pub(super) struct Diagnosis {
    /// `None` if the inventory names no master.
    pub master: Option<Result<MasterState, String>>,
    pub orphans: Option<Orphans>,
    pub verdict: Result<VerdictOutputs, String>,
}

struct MasterAnswer {
    state: Result<MasterState, String>,
    frameworks: ClusterFrameworks,
    has_several: bool,
}

impl Examiner {
    pub(super) fn new(doctor: &Doctor) -> std::io::Result<Self> {
        let scratch = tempfile::Builder::new()
            .prefix("firstlight-doctor-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        let evidence = EvidenceStore::in_session(scratch.path());
        Ok(Self {
            env: doctor.env.clone().with_evidence(evidence),
            _scratch: scratch,
        })
    }

    pub(super) async fn read_replica(&self, host: &HostName, dir: &str) -> Report {
        let nothing = EarlierOutputs::new();
        let kind = Replica::at(dir).into();
        self.run(host, kind, &nothing, LOG_READ_TIMEOUT).await
    }

    pub(super) async fn diagnose(&self, doctor: &Doctor, schedulers: &Schedulers) -> Diagnosis {
        let mut known = EarlierOutputs::new();
        let read = schedulers.iter().map(|(host, scheduler)| {
            let outputs = scheduler.log.as_ref().map(|log| log.outputs.clone());
            (host.clone(), outputs.unwrap_or_default())
        });
        known.insert(REPLICAS.into(), read.collect());
        let mut master = None;
        let mut orphans = None;
        if let Some(url) = doctor.cluster_var("master_url") {
            let mut answer = self.ask_master(&url, &mut known).await;
            // Reading every backup takes long, and a single framework needs none.
            if answer.has_several {
                self.list_backups(doctor, schedulers, &mut known).await;
                self.ask_master(&url, &mut known).await;
                // The tasks can be counted once it is known whose each framework is.
                answer = self.ask_master(&url, &mut known).await;
            }
            if let Ok(state) = &mut answer.state {
                assign_frameworks(&self.env, &answer.frameworks.identity, state).await;
            }
            master = Some(answer.state);
            orphans = answer.frameworks.orphans;
        }
        Diagnosis {
            master,
            orphans,
            verdict: self.judge(doctor, &known).await,
        }
    }

    /// The three share one request.
    async fn ask_master(&self, url: &str, known: &mut EarlierOutputs) -> MasterAnswer {
        let frameworks = Frameworks {
            master: url.into(),
            replicas: REPLICAS.to_owned(),
            backups: Some(BACKUPS.to_owned()),
            logs: None,
            earlier: None,
            none_new: false,
        };
        let count = Master {
            url: url.into(),
            registered: None,
            brief: false,
            framework_id: None,
            among: None,
            url_var: None,
            frameworks: Some(FRAMEWORKS.to_owned()),
        };
        let here = HostName::from(LOCAL);
        let state = async {
            let context = Context::new(
                &self.env,
                &here,
                self.env.host(&here)?,
                known,
                MASTER_TIMEOUT,
            );
            shared_master_state(&context, url).await
        };
        let (state, frameworks, count) = tokio::join!(
            state,
            self.run(&here, frameworks.into(), known, MASTER_TIMEOUT),
            self.run(&here, count.into(), known, MASTER_TIMEOUT)
        );
        let (found, has_several) = ClusterFrameworks::in_outputs(&frameworks.outputs);
        known.insert(
            FRAMEWORKS.into(),
            [(here.clone(), frameworks.outputs)].into(),
        );
        known.insert(RUNNING.into(), [(here, count.outputs)].into());
        MasterAnswer {
            state,
            frameworks: found,
            has_several,
        }
    }

    /// The row of the backups reports what cannot be read.
    async fn list_backups(
        &self,
        doctor: &Doctor,
        schedulers: &Schedulers,
        known: &mut EarlierOutputs,
    ) {
        let lists = schedulers.keys().map(async |host| {
            let kind = Backups {
                dir: Text(doctor.inventory().host_text(host, "backup_dir")?),
                master: None,
                frameworks: None,
            };
            let report = self.run(host, kind.into(), known, BACKUPS_TIMEOUT).await;
            Some((host.clone(), report.outputs))
        });
        let lists: BTreeMap<HostName, Value> =
            join_all(lists).await.into_iter().flatten().collect();
        known.insert(BACKUPS.into(), lists);
    }

    async fn judge(
        &self,
        doctor: &Doctor,
        known: &EarlierOutputs,
    ) -> Result<VerdictOutputs, String> {
        let quorum = doctor.cluster_var("quorum");
        let verdict = Verdict {
            replicas: REPLICAS.to_owned(),
            quorum: Text(quorum.ok_or("the inventory has no quorum")?),
            running: Some(RUNNING.to_owned()),
            flapping: "unsure".into(),
            messages: "unsure".into(),
            damaged: "unsure".into(),
            logs: None,
            watched: None,
            brought_back: None,
            earlier: None,
            stopped: false,
            frameworks: None,
        };
        // Orphaned tasks have their own row, so they must not take the place of the log's diagnosis.
        let mut known = known.clone();
        known.remove(&FRAMEWORKS.into());
        let report = self
            .run(&LOCAL.into(), verdict.into(), &known, LOG_READ_TIMEOUT)
            .await;
        VerdictOutputs::from_json(&report.outputs).ok_or(report.seen)
    }

    async fn run(
        &self,
        host: &HostName,
        kind: Kind,
        known: &EarlierOutputs,
        within: Duration,
    ) -> Report {
        let request = CheckRequest {
            // Only a gate saves files.
            purpose: CheckPurpose::Gate {
                step: kind.name().into(),
                host: host.clone(),
                gate: 0,
                epoch: 0,
            },
            host: host.clone(),
            kind,
            earlier_outputs: known.clone(),
            delay_ms: 0,
            timeout_ms: within.as_millis() as u64,
        };
        actions::check(&self.env, &request).await
    }
}
