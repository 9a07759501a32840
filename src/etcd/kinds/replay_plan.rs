//! Chooses, before the stop, the log to replay and its base. It says why a log that may have more is not used.

use std::cmp::Reverse;

use crate::{
    SourceSurvey, disk,
    member_host::MemberHost,
    ranking::{RestoreSource, SourceKind},
    replay::read_log,
    rescue::{self, describe_doubts},
    survey::source,
};
use actions::prelude::*;
use etcd_formats::{
    database::Database,
    diagnosis::ComparedMembers,
    member::{EtcdMemberFacts, MemberData},
    origin::Origin,
    replay::{NoReplay, part_for, prove},
    wal::{LogEnd, LogPart, RaftFiles},
};
use session::plans::Soundness;

/// An older snapshot needs more of the log, so it only helps if the newer ones are of another history.
const SNAPSHOTS_MAX: usize = 10;

outputs! {
    pub struct ReplayPlan {
        /// The member with the log.
        host: String,
        name: String,
        /// The base. The database of a member has no digest, because it can change until the stop.
        from_host: String,
        path: String,
        sha256: String,
        /// The place for the copy of the base; empty if the log needs none.
        copy: String,
        to: String,
        /// The same two places, with names of this session.
        own_copy: Option<String>,
        own_to: Option<String>,
        /// Where the replay ends, if the log is damaged.
        cut: Option<String>,
        /// True if the base is the member's own damaged database.
        is_rescue: bool,
    }

    pub struct UnusedLog {
        host: String,
        why: String,
        /// True if only the part after its damage is not used.
        is_cut: bool as Flag,
        /// True if only an incomplete rescue has its writes. `why` then has the doubts.
        is_rescued: bool as Flag,
    }
}

impl UnusedLog {
    pub(crate) fn whole(host: String, why: String) -> Self {
        Self {
            host,
            why,
            ..Self::default()
        }
    }

    pub(crate) fn rescued(host: String, doubts: String) -> Self {
        Self {
            is_rescued: true,
            ..Self::whole(host, doubts)
        }
    }
}

struct ProvenLog {
    end: LogEnd,
    plan: ReplayPlan,
    source: RestoreSource,
}

impl ProvenLog {
    /// The entries after the damage of a log are unknown, so that doubt remains even if there is a better source.
    fn doubt(&self, is_used: bool) -> Option<UnusedLog> {
        let (host, cut) = (self.plan.host.clone(), self.plan.cut.clone()?);
        Some(if is_used {
            UnusedLog {
                is_cut: true,
                ..UnusedLog::whole(host, cut)
            }
        } else {
            UnusedLog::whole(host, adds_nothing(&cut))
        })
    }
}

fn adds_nothing(cut: &str) -> String {
    format!("it {cut}, and adds nothing before that")
}

impl SourceSurvey {
    /// Adds the replay of the most up-to-date proven log. Nothing is written before the stop, so its keys are unknown.
    pub(crate) async fn plan_replay(
        &mut self,
        context: &Context<'_>,
        any_base: bool,
        rescues: bool,
    ) {
        // `save_data` replays the log of a member that can start.
        let mut damaged = self.members.clone();
        let doubted = self.hosts_that_differ_from_a_snapshot();
        damaged.retain(|member| {
            let has_database = member.revision > Some(1);
            (member.data.is_gone() || doubted.contains(&member.host))
                && if has_database {
                    any_base
                } else {
                    member.has_only_log || rescues && has_unreadable_database(member)
                }
        });
        if damaged.is_empty() || ComparedMembers::new(&self.members).has_quorum() {
            return;
        }
        let mut bases = self.own_snapshots();
        if any_base {
            bases.extend(self.member_databases(context).await);
        }
        let may_begin_empty = any_base && self.sources.is_empty();
        let mut proven = Vec::new();
        let (mut refused, mut incomplete) = (Vec::new(), Vec::new());
        for member in &damaged {
            let name = HostName(member.host.clone());
            let mut end = None;
            let proof = async {
                let host = MemberHost::named(context, &name)?;
                let log = read_log(&host).await?;
                end = log.whole().end().filter(|_| !log.whole().is_cut);
                prove_log(&host, member, &log, &bases, may_begin_empty)
            };
            let mut proof = proof.await;
            let needs_rescue = proof
                .as_ref()
                .map_or(true, |log| log.is_none() && bases.is_empty());
            if rescues && needs_rescue && has_unreadable_database(member) {
                match plan_rescue(context, &name).await {
                    Ok(PlannedRescue::Complete(log)) => proof = Ok(Some(log)),
                    Ok(PlannedRescue::Incomplete(rescue)) => incomplete.push(rescue),
                    Err(why) => {
                        let of_log = phrase("", proof.err(), "; and ");
                        proof = Err(format!(
                            "{of_log}its database cannot be rescued, because {why}"
                        ));
                    }
                }
            }
            match proof {
                Ok(found) => proven.extend(found),
                Err(why) => refused.push((end, UnusedLog::whole(name.0, why))),
            }
        }
        let mut used = self.ends_of_survivors(context).await;
        let is_leading = |log: &ProvenLog| !used.iter().any(|end| end.covers(log.end));
        let best =
            most_up_to_date(&proven).filter(|best| is_leading(best) || best.plan.cut.is_none());
        let is_best = |log: &ProvenLog| best.is_some_and(|best| best.plan.host == log.plan.host);
        self.unused_logs
            .extend(proven.iter().filter_map(|log| log.doubt(is_best(log))));
        if let Some(best) = best {
            let mut source = best.source.clone();
            if is_leading(best) {
                source.kind = SourceKind::LeadingReplay;
            }
            used.push(best.end);
            self.replay = Some(best.plan.clone());
            self.sources.push(source);
        }
        for (end, log) in refused {
            if !end.is_some_and(|end| used.iter().any(|other| other.covers(end))) {
                self.unused_logs.push(log);
            }
        }
        if self.replay.is_none() {
            self.offer_best_rescue(incomplete, &used);
        }
    }

    /// `used` has the ends of the logs that other sources contain.
    fn offer_best_rescue(&mut self, mut rescues: Vec<IncompleteRescue>, used: &[LogEnd]) {
        let of_members = self.sources.iter().filter(|source| !source.is_snapshot());
        let newest = of_members.map(|source| source.database.revision).max();
        rescues.retain(|rescue| match rescue.end {
            Some(end) => !used.iter().any(|other| other.covers(end)),
            None => Some(rescue.source.database.revision) > newest,
        });
        let best = rescues.into_iter();
        let Some(best) = best.max_by_key(|one| (one.end, one.source.database.keys.len())) else {
            return;
        };
        self.unused_logs.retain(|log| log.host != best.plan.host);
        self.unused_logs
            .push(UnusedLog::rescued(best.plan.host.clone(), best.doubts));
        self.replay = Some(best.plan);
        self.sources.push(best.source);
    }

    /// Their logs can continue that snapshot.
    fn hosts_that_differ_from_a_snapshot(&self) -> Vec<String> {
        let mut doubted = self.ranking().sources;
        doubted.retain(|one| one.loss.doubted.is_some() && one.soundness == Soundness::Sound);
        let (snapshots, members): (Vec<_>, Vec<_>) =
            doubted.iter().partition(|one| one.source.is_snapshot());
        let members = members.iter().filter(|_| !snapshots.is_empty());
        members.map(|one| one.source.host.clone()).collect()
    }

    fn own_snapshots(&self) -> Vec<RestoreSource> {
        let own = self.ranking().sources.into_iter().filter(|one| {
            one.source.is_snapshot()
                && one.source.has_keys
                && one.origin <= Origin::Unknown
                && one.obstacles.is_empty()
        });
        own.take(SNAPSHOTS_MAX)
            .map(|one| one.source.clone())
            .collect()
    }

    /// The intact databases of the members, the newest first.
    async fn member_databases(&self, context: &Context<'_>) -> Vec<RestoreSource> {
        let cluster = ComparedMembers::new(&self.members);
        let mut found = Vec::new();
        for member in &self.members {
            let name = HostName(member.host.clone());
            if member.revision > Some(1)
                && !cluster.is_odd(member)
                && !context.is_excluded(&name)
                && let Ok(host) = MemberHost::named(context, &name)
                && let Ok(read) = host.read_database(&host.database_path()).await
                && read.has_keys
            {
                found.push(source(
                    &host,
                    host.database_path(),
                    SourceKind::MemberDatabase,
                    read,
                ));
            }
        }
        found.sort_by_key(|one| Reverse(one.database.revision));
        found
    }

    async fn ends_of_survivors(&self, context: &Context<'_>) -> Vec<LogEnd> {
        let mut ends = Vec::new();
        for member in &self.members {
            let name = HostName(member.host.clone());
            if member.data == MemberData::Yes
                && let Ok(host) = MemberHost::named(context, &name)
                && let Ok(log) = disk::read_log_end(&host).await
            {
                ends.extend(log.whole().end());
            }
        }
        ends
    }
}

fn has_unreadable_database(member: &EtcdMemberFacts) -> bool {
    member.data == MemberData::Damaged && member.revision.is_none()
}

struct IncompleteRescue {
    end: Option<LogEnd>,
    plan: ReplayPlan,
    source: RestoreSource,
    doubts: String,
}

enum PlannedRescue {
    Complete(ProvenLog),
    Incomplete(IncompleteRescue),
}

async fn plan_rescue(context: &Context<'_>, name: &HostName) -> Result<PlannedRescue, String> {
    let host = MemberHost::named(context, name)?;
    let log = rescue::read_log(&host).await?;
    let member = rescue::read_member(&host, &log).await?;
    let rescue = (member.rewound()).map_or_else(|| member.gathered(), Ok);
    let rescue = rescue.map_err(error_text)?;
    let plan = ReplayPlan {
        host: name.0.clone(),
        name: rescue::name(host.name()),
        to: host.saved_path(),
        own_to: Some(host.scratch_file("survived")),
        own_copy: Some(String::new()),
        cut: member.log().and_then(LogPart::describe_cut),
        is_rescue: true,
        ..ReplayPlan::default()
    };
    let mut source = RestoreSource {
        host: plan.host.clone(),
        path: plan.to.clone(),
        name: plan.name.clone(),
        kind: SourceKind::Replay,
        written_ms: None,
        database: rescue.base.into(),
        has_keys: false,
        earlier: None,
    };
    Ok(
        match (
            member.log().and_then(LogPart::end),
            describe_doubts(&rescue.doubts),
        ) {
            (Some(end), None) => PlannedRescue::Complete(ProvenLog { end, plan, source }),
            (end, doubts) => {
                source.kind = SourceKind::IncompleteRescue;
                PlannedRescue::Incomplete(IncompleteRescue {
                    end,
                    plan,
                    source,
                    doubts: doubts.unwrap_or_default(),
                })
            }
        },
    )
}

/// Each restore begins a cluster whose terms start again. The cluster that continues the newest base is the current one.
fn most_up_to_date(logs: &[ProvenLog]) -> Option<&ProvenLog> {
    let newest = logs
        .iter()
        .max_by_key(|log| log.source.database.revision)?
        .end;
    let current = logs
        .iter()
        .filter(|log| log.end.cluster_id == newest.cluster_id);
    current.max_by_key(|log| (log.end, log.plan.cut.is_none()))
}

/// `None` if the log has nothing to add. The error is the reason why it is not used.
fn prove_log(
    host: &MemberHost<'_>,
    member: &EtcdMemberFacts,
    log: &RaftFiles,
    bases: &[RestoreSource],
    may_begin_empty: bool,
) -> Result<Option<ProvenLog>, String> {
    let part = |base: Option<&RestoreSource>| part_for(log, base.map(|base| &*base.database));
    if log.whole().end().is_none() {
        let cut = part(None).describe_cut();
        return Err(cut.map_or("it is missing".to_owned(), |cut| adds_nothing(&cut)));
    }
    let alone = prove(log, None);
    let proofs: Vec<_> = bases
        .iter()
        .map(|base| (base, prove(log, Some(&base.database))))
        .collect();
    let first = proofs.first();
    if alone == Err(NoReplay::NothingLater) && !part(None).is_cut {
        return Ok(None);
    }
    if let Some((base, Err(NoReplay::NothingLater))) = first {
        let cut = part(Some(base)).describe_cut();
        return cut.map_or(Ok(None), |cut| Err(adds_nothing(&cut)));
    }
    let continued = || {
        proofs
            .iter()
            .filter(|(_, proof)| proof.is_ok())
            .map(|(base, _)| *base)
    };
    // A later base may begin after the damage.
    let base = continued().min_by_key(|base| Reverse(part(Some(base)).end()));
    let cut = part(base).describe_cut();
    let has_more = |(base, proof): &(&RestoreSource, _)| {
        !base.is_snapshot() && *proof == Err(NoReplay::NothingLater)
    };
    if let Some(cut) = cut.as_ref().filter(|_| proofs.iter().any(has_more)) {
        return Err(adds_nothing(cut));
    }
    let data_dir = host.var("data_dir");
    // The member's database alone stays in the list, if it has keys.
    let purpose = if member.revision > Some(1) {
        "replayed"
    } else {
        "survived"
    };
    let mut plan = ReplayPlan {
        host: member.host.clone(),
        name: format!("log of {}", member.host),
        to: format!("{data_dir}.{purpose}.db"),
        own_to: Some(host.scratch_file(purpose)),
        own_copy: Some(String::new()),
        cut,
        ..ReplayPlan::default()
    };
    match (base, first) {
        (Some(base), _) => {
            plan.name = format!("{} + {}", plan.name, base.name);
            plan.from_host.clone_from(&base.host);
            plan.path.clone_from(&base.path);
            plan.sha256 = text_if(base.is_snapshot(), &base.database.sha256);
            plan.copy = format!("{data_dir}.base.db");
            plan.own_copy = Some(host.scratch_file("base"));
        }
        (None, Some((base, Err(why)))) => {
            let cut = phrase(". It ", part(Some(base)).describe_cut(), "");
            return Err(format!("compared with {}, {why}{cut}", base.name));
        }
        _ if may_begin_empty && alone.is_ok() => {}
        _ => {
            return Err(
                "it needs a snapshot or a database to begin with, and none could be compared"
                    .to_owned(),
            );
        }
    }
    let end = part(base).end().ok_or("it is missing")?;
    let newest = continued().max_by_key(|base| base.database.revision);
    let empty = Database {
        revision: 1,
        ..Database::default()
    };
    let source = RestoreSource {
        host: plan.host.clone(),
        path: plan.to.clone(),
        name: plan.name.clone(),
        kind: SourceKind::Replay,
        written_ms: None,
        database: newest.map_or_else(|| empty.into(), |base| base.database.clone()),
        has_keys: false,
        earlier: None,
    };
    Ok(Some(ProvenLog { end, plan, source }))
}
