//! A model of three members of etcd without a quorum. The product's own kinds judge what it shows them.

use std::{
    sync::{Arc, LazyLock},
    time::Duration,
};

use futures_util::FutureExt as _;
use serde_json::json;

use super::{CHANGES, Changes, Fault, Model, first_changes};
use crate::{
    adversary::{looks::silence, plans::outputs_of},
    session::sim::{Healthy, Sim, World},
};
use actions::{
    Environment, Secrets,
    action::DynAction,
    context::Context,
    kinds::{ConfigManagement, Files, Process, Service, Tally},
};
use etcd_formats::{
    database::{Database, KeyVersion},
    member::{EtcdMemberFacts, ListedMember, MemberState},
    unlisted::UnlistedSign,
};
use etcd_kinds::{
    Choice, EtcdCopy, EtcdDiagnosis, EtcdMember, EtcdPlan, EtcdRestore, EtcdSources, EtcdUnlisted,
    SourceSurvey, compare_sources, facts_output,
    ranking::{RestoreSource, SourceKind},
    recorded_members,
};
use runbook::{Mode, inventory::load_inventory, kind::Kind};
use session::{ActionRequest, Cause, CheckRequest, EarlierOutputs, Finding, Outcome, Report};

const HOSTS: [&str; 3] = ["m1", "m2", "m3"];
const INVENTORY: &str = r#"
format: 1
cluster: { name: west }
services:
  etcd: { start: [start], stop: [stop], status: [status], matches: etcd }
groups:
  members:
    vars: { client: "http://127.0.0.1:1", data_dir: /model/data, snapshots: /model/snapshots, ca_file: "", cert_file: "", key_file: "" }
    hosts:
      - { name: m1, reach: local, vars: { member: "m1=http://m1" } }
      - { name: m2, reach: local, vars: { member: "m2=http://m2" } }
      - { name: m3, reach: local, vars: { member: "m3=http://m3" } }
"#;
/// The inventory with only the first hosts.
pub(super) fn inventory(hosts: usize) -> String {
    let lines: Vec<_> = INVENTORY.lines().collect();
    lines[..lines.len() - (HOSTS.len() - hosts)].join("\n")
}

static ENVIRONMENTS: LazyLock<[Environment; 3]> = LazyLock::new(|| {
    [1, 2, 3].map(|hosts| {
        Environment::new(
            Arc::new(load_inventory("west.yaml", inventory(hosts).as_bytes()).unwrap()),
            Secrets::default(),
        )
    })
});

#[test]
fn no_answer_keeps_more_than_the_recommended_one() {
    let runbook = runbook::shipped::by_file("etcd-restore.yaml")
        .unwrap()
        .yaml();
    super::assert_best::<Members>(&Sim::over(INVENTORY, runbook, Mode::Recovery, Healthy));
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Data {
    /// With this many changes.
    Ours(u32),
    /// These two have higher revisions than ours.
    EarlierInstallation,
    Foreign,
}

fn listed(names: [&str; 3]) -> Vec<ListedMember> {
    names
        .map(|name| ListedMember::from_entry(&format!("{name}=http://{name}")))
        .into()
}

impl Data {
    fn changes(self) -> Option<Changes> {
        if let Self::Ours(count) = self {
            Some(first_changes(count))
        } else {
            None
        }
    }

    fn database(self) -> Database {
        let (life, revision) = match self {
            Self::Ours(count) => ("ours", u64::from(count) + 1),
            Self::EarlierInstallation => ("earlier", 20),
            Self::Foreign => ("foreign", 30),
        };
        Database {
            revision,
            keys: (2..=revision)
                .map(|revision| {
                    (
                        format!("/{life}/{revision}"),
                        KeyVersion {
                            revision,
                            value_crc: None,
                            ..KeyVersion::default()
                        },
                    )
                })
                .collect(),
            members: listed(if self == Self::Foreign {
                ["a", "b", "c"]
            } else {
                HOSTS
            }),
            kubernetes_uid: Some(life.to_owned()),
            sha256: format!("{self:?}"),
            ..Database::default()
        }
    }

    fn source(self, host: &str, kind: SourceKind) -> RestoreSource {
        let name = format!("{kind:?}-{self:?}");
        RestoreSource {
            host: host.to_owned(),
            path: name.clone(),
            name,
            kind,
            written_ms: (kind == SourceKind::Snapshot)
                .then(|| i64::from(self.changes().unwrap_or(0)) * 86_400_000),
            database: self.database().into(),
            has_keys: true,
            earlier: None,
        }
    }
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(super) struct Member {
    pub is_dead: bool,
    pub runs: bool,
    /// Its old data, which a restore only renames.
    data: Option<Data>,
    has_damaged_log: bool,
    snapshots: Vec<Data>,
    was_read: bool,
    copy: Option<Data>,
    pub restored: Option<Data>,
}

/// All members, and how many of them the inventory has.
#[derive(Clone)]
pub(super) struct Members(pub [Member; 3], pub usize);

impl std::fmt::Debug for Members {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.iter().try_for_each(|one| {
            write!(
                out,
                "{:?} {:?}, damaged {}, dead {}; ",
                one.data, one.snapshots, one.has_damaged_log, one.is_dead
            )
        })
    }
}

impl Model for Members {
    const HOSTS: [&str; 3] = HOSTS;
    const STEPS: &[&str] = &[
        "decide",
        "plan",
        "stop",
        "survivors",
        "found",
        "copy",
        "restore",
        "start",
    ];

    fn disaster(rng: &mut fastrand::Rng) -> Self {
        let survivor = rng.usize(..4);
        let mut members = [0, 1, 2].map(|at| Member {
            data: (at == survivor || rng.u8(..4) == 0).then(|| Data::Ours(rng.u32(3..=CHANGES))),
            has_damaged_log: at != survivor,
            runs: at == survivor && rng.bool(),
            snapshots: vec![Data::Ours(1)],
            ..Member::default()
        });
        let strangers = [Data::EarlierInstallation, Data::Foreign]
            .map(|data| (rng.u8(..3) == 0).then_some(data));
        for data in strangers
            .into_iter()
            .flatten()
            .chain([2, rng.u32(3..CHANGES)].map(Data::Ours))
        {
            members[rng.usize(..3)].snapshots.push(data);
        }
        Self(members, HOSTS.len())
    }

    fn suffer(&mut self, fault: Fault) {
        match fault {
            Fault::HostDies(at) => (self.0[at].is_dead, self.0[at].runs) = (true, false),
            Fault::HostsReturn | Fault::MasterComesOrGoes => {
                self.0.iter_mut().for_each(|one| one.is_dead = false);
            }
            Fault::NewestFileBreaks => {
                let holder = self
                    .0
                    .iter_mut()
                    .max_by_key(|one| one.snapshots.last().and_then(|data| data.changes()));
                holder.unwrap().snapshots.pop();
                // Nobody could know that the second best file would be needed.
                self.0
                    .iter_mut()
                    .for_each(|one| one.was_read &= !one.is_dead);
            }
        }
    }

    fn kept(&self) -> Option<Changes> {
        self.0
            .iter()
            .filter(|one| one.runs)
            .map(|one| one.restored?.changes())
            .min()?
    }

    fn readable(&self) -> Changes {
        let reached = self.0.iter().filter(|one| one.was_read || !one.is_dead);
        reached
            .flat_map(Member::files)
            .filter_map(Data::changes)
            .max()
            .unwrap_or(0)
    }
}

impl World for Members {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let (kind, host) = (&order.kind, order.host.as_str());
        if kind.is_read_only() {
            return Outcome::from_read(self.look(kind, host, &order.earlier_outputs));
        }
        if let Some(EtcdPlan::NothingNewer {
            since,
            revision,
            installation,
        }) = order.guards.iter().find_map(Kind::get)
            && let Some(offered) =
                outputs_of(&order.earlier_outputs, Some(since))["back"].as_array()
        {
            let excluded = order.earlier_outputs.excluded_hosts.iter();
            let mut unread = excluded
                .filter(|(host, _)| !offered.contains(&json!(host)))
                .map(|(host, _)| self.on(host.as_str()).clone());
            if unread.any(|one| {
                !one.is_dead && one.highest(installation.as_str()) > revision.0.parse().unwrap()
            }) {
                return Outcome::refused("a host has just come back");
            }
        }
        for guard in order
            .guards
            .iter()
            .filter(|guard| guard.get::<EtcdUnlisted>().is_some())
        {
            if let Some(refused) = Outcome::from_guard(
                order,
                guard,
                &self.look(guard, "local", &order.earlier_outputs),
            ) {
                return refused;
            }
        }
        if let Some(EtcdCopy::File {
            from,
            from_host: holder,
            ..
        }) = kind.get()
        {
            let there = self.on(holder.as_str()).clone();
            let files = if from.0.starts_with("Snapshot") {
                there.snapshots
            } else {
                Vec::from_iter(there.data)
            };
            match files
                .into_iter()
                .find(|data| from.0.ends_with(&format!("{data:?}")))
            {
                _ if there.is_dead => {
                    return Outcome::refused("no answer")
                        .with_cause(silence(holder.as_str()).cause);
                }
                None => {
                    return Outcome::refused("it has changed")
                        .with_cause(Some(Cause::UnusableFile));
                }
                found => self.on(host).copy = found,
            }
        }
        let member = self.on(host);
        if member.is_dead {
            return Outcome::refused("no answer").with_cause(silence(host).cause);
        }
        let was = if member.runs { "running" } else { "stopped" };
        match (kind.get(), kind.get(), kind.get()) {
            (Some(Service::Stop(_)), ..) => member.runs = false,
            (Some(Service::Start(_)), ..) => member.runs = true,
            (_, Some(EtcdRestore::Load { .. }), _) => member.restored = member.copy,
            (.., Some(Files::MoveBack { .. })) => member.restored = None,
            _ => {}
        }
        Outcome::Done(Report::passes("done").with_outputs(json!({ "was": was, "old": "/model/data", "old_log": "no", "to": "/model/aside", "manifest": "m", "marked": "yes", "copied": "yes" })))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.look(&check.kind, check.host.as_str(), &check.earlier_outputs)
    }
}

impl Members {
    fn on(&mut self, host: &str) -> &mut Member {
        &mut self.0[HOSTS.iter().position(|known| *known == host).unwrap()]
    }

    fn look(&mut self, kind: &Kind, host: &str, known: &EarlierOutputs) -> Report {
        if HOSTS.contains(&host) {
            return self.on(host).look(kind, host);
        }
        let (name, env) = (host.into(), &ENVIRONMENTS[self.1 - 1]);
        let context = Context::new(
            env,
            &name,
            env.host(&name).unwrap(),
            known,
            Duration::from_mins(1),
        );
        if let Some(sources) = kind.get() {
            return self.sources(sources, &context);
        }
        if let Some(unlisted) = kind.get() {
            return self.ask_unlisted(unlisted, &context);
        }
        let check = match (kind.get(), kind.get()) {
            (
                Some(EtcdPlan::Returned {
                    back,
                    revision,
                    installation,
                }),
                _,
            ) => {
                let back = HOSTS.into_iter().filter(|host| back.0.contains(host));
                let read: Vec<_> = back
                    .map(|host| {
                        (
                            host.into(),
                            Ok(self.on(host).highest(installation.as_str())),
                        )
                    })
                    .collect();
                return EtcdPlan::compare_returned(&read, revision.0.parse().unwrap());
            }
            (_, Some(EtcdRestore::CommonCa { .. } | EtcdRestore::Fits { .. })) => {
                return Report::passes("no obstacle");
            }
            (_, Some(EtcdRestore::Verify { .. })) => {
                return Report::passes("served")
                    .with_outputs(json!({ "is_same": "yes", "seen": "served" }));
            }
            (Some(plan), _) => plan.check(&context),
            (_, Some(restore)) => restore.check(&context),
            _ if kind.get::<ConfigManagement>().is_some() => return ConfigManagement::report(&[]),
            _ if let Some(tally) = kind.get::<Tally>() => tally.check(&context),
            _ => kind
                .get::<EtcdDiagnosis>()
                .unwrap_or_else(|| panic!("the model does not know {kind:?}"))
                .check(&context),
        };
        check.now_or_never().unwrap().unwrap()
    }

    fn ask_unlisted(&mut self, kind: &EtcdUnlisted, context: &Context<'_>) -> Report {
        let mut unlisted = kind.find(context);
        for (member, sign) in &mut unlisted.members {
            if self.on(&member.name).runs {
                *sign = UnlistedSign::Serves { cluster_id: 0 };
            }
        }
        let running = self.0[..self.1].iter().filter(|one| one.runs);
        let clusters: Vec<u64> = running.map(|one| one.restored.is_some().into()).collect();
        kind.report(context, &unlisted, &clusters)
    }

    fn sources(&mut self, kind: &EtcdSources, context: &Context<'_>) -> Report {
        let mut survey = SourceSurvey {
            members: recorded_members(context, &kind.members, &kind.among),
            inventory: listed(HOSTS)[..self.1].to_vec(),
            ..SourceSurvey::default()
        };
        let mut data = Vec::new();
        for host in context.hosts_of(&kind.among) {
            let (host, member) = (host.as_str(), self.on(host.as_str()));
            if member.is_dead {
                return silence(host);
            }
            member.was_read = true;
            survey.sources.extend(
                member
                    .snapshots
                    .iter()
                    .map(|data| data.source(host, SourceKind::Snapshot)),
            );
            let kind = if member.has_damaged_log {
                SourceKind::MemberDatabase
            } else {
                SourceKind::MemberData
            };
            data.extend(member.data.map(|data| data.source(host, kind)));
        }
        // Before the stop, only the newest one is read.
        data.sort_by_key(|source| std::cmp::Reverse(source.database.revision));
        survey.sources.extend(
            data.into_iter()
                .take(if kind.saved.is_some() { 3 } else { 1 }),
        );
        let chosen = kind
            .chosen
            .as_ref()
            .and_then(|register| Choice::recorded(context, register));
        compare_sources(&survey, Vec::new(), chosen.as_ref())
    }
}

impl Member {
    fn highest(&self, installation: &str) -> u64 {
        self.files()
            .filter(|data| EtcdPlan::may_continue(&data.database(), &listed(HOSTS), installation))
            .map(|data| data.database().revision)
            .max()
            .unwrap_or(0)
    }

    fn files(&self) -> impl Iterator<Item = Data> {
        self.data.iter().chain(&self.snapshots).copied()
    }

    fn look(&self, kind: &Kind, host: &str) -> Report {
        let is = |so| Report::new(if so { Finding::Holds } else { Finding::Fails }, "seen");
        match (kind.get(), kind.get(), kind.get()) {
            _ if self.is_dead => silence(host),
            (Some(EtcdMember::State {}), ..) => {
                let mut facts = EtcdMemberFacts::unknown(host);
                facts.state = if self.runs {
                    MemberState::NoLeader
                } else {
                    MemberState::Stopped
                };
                facts.set_revision(self.data.map_or(0, |data| data.database().revision));
                facts.list = self.data.map_or_default(|data| data.database().members);
                if self.has_damaged_log && self.data.is_some() {
                    facts.set_damage("its log is damaged".to_owned());
                }
                is(true).with_outputs(json!({ "data": facts.data.as_str(), "in_image": "no", "facts": facts_output(&[facts]).facts }))
            }
            (Some(EtcdMember::Up { .. }), ..) => is(self.runs && self.restored.is_some())
                .with_outputs(json!({ "leader": "yes", "revision": "1" })),
            (_, Some(Process::Absent(_)), _) => is(!self.runs),
            (.., Some(EtcdCopy::Intact { sha256, .. })) => is(self
                .copy
                .is_some_and(|data| sha256.0 == format!("{data:?}"))),
            _ if matches!(kind.get(), Some(EtcdRestore::ClusterId {})) => {
                is(true).with_outputs(json!({ "cluster_id": "1" }))
            }
            _ => is(true),
        }
    }
}
