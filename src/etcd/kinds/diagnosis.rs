//! `etcd_diagnosis`: compares the members, and says what the cluster needs.

use crate::{
    SourcesOutputs,
    member_host::{VARS, visit_vars},
    observe,
    observe::MemberFacts,
    unlisted::{UnlistedOutputs, how_to_add},
};
use actions::prelude::*;
use etcd_formats::{
    diagnosis::{ComparedMembers, Course, Diagnosis},
    member::{EtcdMemberFacts, MemberData, MemberState, hosts_of},
    unlisted::{Unlisted, UnlistedSign},
};

fields! {
    /// Compares the members' cluster ids, lists of members and hashes, and says what the cluster needs.
    ///
    /// Outputs:
    /// - `course`: `nothing`, `repair` (by hand), `replace`, `restore` or `undecided`
    /// - `headline`, `advice`: the finding and the way on. `instead`: what to do without a restore, in a few words
    /// - `next_runbook`, `next_advice`, `next_commands`: for the last page of a session that ends here
    /// - `quorum`: `yes` if the cluster serves. `may_serve_elsewhere`: true if members outside the inventory could form a quorum
    /// - `v2_keys`: `yes` if a member has keys of the v2 API. `only_v2_keys`: `yes` if none has any other
    /// - `hosts`, `majority`, `with_a_leader`, `with_their_data`, `perhaps_with_data`, `api_servers`: numbers of hosts
    /// - `without`, `without_on`, `suspect`: the number of members that are not well, their names, and the name if it is one
    /// - `best_on`: without a quorum, the hosts with the newest data. A session recommends waiting for the last of them
    /// - `most`, `size`: the highest revision, and the largest data in MB
    /// - `shrinks`: a warning, only if hosts are excluded. `warning` adds v2 keys, unlisted members and unfit snapshots
    /// - `owners`: a note, only if the user that etcd runs as is unknown on a host
    /// - `to_renew`: advice, only if a certificate of the API server has expired
    /// - `rows`: an entry for each host, with `host`, `state`, `data`, `fit`, `revision` and `keys`
    /// - `facts`: for `etcd_sources`
    pub struct EtcdDiagnosis {
        /// The group of the members.
        pub among: String,
        /// The register of `etcd_member`, or of an earlier diagnosis.
        pub members: String,
        /// The register of `etcd_sources`. A snapshot that is ahead of the cluster is an alarm.
        pub sources: Option<String> = default,
        /// The register of `etcd_unlisted`.
        pub unlisted: Option<String> = default,
    }
}

output_words! {
    CourseWord for Course {
        Nothing = "nothing",
        Repair = "repair",
        Replace = "replace",
        Restore = "restore",
        Undecided = "undecided",
    }
}

outputs! {
    pub struct MemberRow {
        host: String,
        state: String,
        data: String,
        fit: Option<bool> as OrUnknown,
        revision: String,
        keys: String,
    }

    pub struct DiagnosisOutputs {
        course: Option<Course> as CourseWord,
        headline: String,
        advice: String,
        instead: String,
        next_runbook: Option<String>,
        next_advice: Option<String>,
        next_commands: Vec<String>,
        owners: Option<String>,
        to_renew: Option<String>,
        quorum: bool,
        may_serve_elsewhere: bool as Flag,
        v2_keys: bool,
        only_v2_keys: bool,
        hosts: usize,
        majority: usize,
        with_a_leader: usize,
        with_their_data: Option<usize>,
        perhaps_with_data: usize,
        api_servers: usize,
        without: usize,
        without_on: String,
        suspect: Option<String>,
        best_on: Vec<String>,
        most: Option<Digits> as OrNone,
        size: u64,
        shrinks: Option<String>,
        warning: Option<String>,
        rows: Vec<MemberRow>,
        facts: observe::MemberFacts as Flat,
    }
}

impl Spec for EtcdDiagnosis {
    fn finds_serving(&self, outputs: &Value) -> Option<bool> {
        let found = DiagnosisOutputs::from_json(outputs)?;
        (found.quorum || !found.may_serve_elsewhere).then_some(found.quorum)
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<DiagnosisOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "compare the cluster ids, lists of members and hashes of all {}{}",
            self.among,
            phrase(", and the revisions in `", &self.sources, "`")
        )
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit_vars(&self.among, visit);
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<MemberFacts>([&self.members]),
            read_as::<SourcesOutputs>(&self.sources),
            read_as::<UnlistedOutputs>(&self.unlisted),
        ]
        .concat()
    }
}

impl Probe for EtcdDiagnosis {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let mut members = observe::recorded(context, &self.members, &self.among);
        if members.iter().all(|member| member.hash.is_none()) {
            observe::add_hashes(context, &mut members).await;
            crate::failing_calls::add(context, &mut members).await;
        }
        let sources: SourcesOutputs = context
            .optional_result(self.sources.as_ref())
            .unwrap_or_default();
        let cluster = ComparedMembers::new(&members);
        let mut diagnosis = diagnose(&cluster, &sources);
        let UnlistedOutputs { unlisted, .. } = context
            .optional_result(self.unlisted.as_ref())
            .unwrap_or_default();
        unlisted.correct(
            &mut diagnosis,
            cluster.has_quorum(),
            &how_to_add(context, &self.among, &unlisted),
        );
        let count = |wanted: fn(&EtcdMemberFacts) -> bool| {
            members.iter().filter(|member| wanted(member)).count()
        };
        let unwell = cluster.unwell();
        let (headline, advice) = (diagnosis.headline, diagnosis.advice);
        let next_commands = repair_commands(&cluster, &unlisted);
        let report = Report::passes(&headline)
            .with_details([vec![advice.clone()], next_commands.clone()].concat());
        let shrinks = shrink_warning(context, &self.among);
        let unfit = sources.unfit.as_deref();
        let v2_keys = count(|member| member.has_v2_keys) > 0;
        let others = unlisted.describe();
        let warning = [
            v2_keys.then_some("The restore LOSES ALL v2 KEYS."),
            others.as_deref(),
            shrinks.as_deref(),
            unfit,
        ]
        .into_iter()
        .flatten()
        .joined(" ");
        let outputs = DiagnosisOutputs {
            course: Some(diagnosis.course),
            instead: match diagnosis.course {
                Course::Repair | Course::Undecided => "changes nothing; you repair it by hand",
                Course::Nothing => "no restore is needed, unless keys were lost",
                Course::Replace | Course::Restore => "changes nothing",
            }
            .to_owned(),
            next_runbook: match diagnosis.course {
                Course::Replace => Some("etcd-replace-member".to_owned()),
                Course::Restore | Course::Undecided => Some("etcd-restore".to_owned()),
                Course::Nothing | Course::Repair => None,
            },
            next_advice: match diagnosis.course {
                Course::Replace => Some("replace the member".to_owned()),
                Course::Restore | Course::Undecided => Some("restore the cluster".to_owned()),
                Course::Repair if count(|member| !member.frees_space.is_empty()) > 0 => Some("Run these commands, which the report has, too. Each member pauses during its defrag. Leave this session before the last one".to_owned()),
                Course::Repair if cluster.has_quorum() && !cluster.moved_members().is_empty() => Some("Correct the stored address. Leave this session before the last command".to_owned()),
                Course::Repair if !next_commands.is_empty() => Some("Bring the missing members back, or remove those that are gone for good, also from the inventory. Leave this session before the last command".to_owned()),
                Course::Repair => Some(format!("{advice} Then leave this session, and check the cluster")),
                Course::Nothing => None,
            },
            headline,
            advice,
            next_commands,
            owners: describe_kept_owners(&members),
            to_renew: cluster.client_fault(),
            quorum: cluster.has_quorum(),
            may_serve_elsewhere: cluster.may_serve_elsewhere() || unlisted.could_form_quorum(0),
            v2_keys,
            only_v2_keys: v2_keys
                && count(|member| member.revision > Some(1) || member.data == MemberData::Unknown)
                    <= context.excluded_hosts().len(),
            hosts: members.len(),
            majority: members.len() / 2 + 1,
            with_a_leader: count(EtcdMemberFacts::has_leader),
            with_their_data: Some(count(|member| member.data == MemberData::Yes)),
            perhaps_with_data: count(|member| !member.data.is_gone() || member.revision > Some(1))
                .saturating_sub(context.excluded_hosts().len()),
            api_servers: count(|member| member.has_api_server),
            without: unwell.len(),
            without_on: hosts_of(unwell.iter().copied()),
            suspect: unwell
                .first()
                // Otherwise, it may be the only one with the right data.
                .filter(|_| {
                    unwell.len() == 1
                        && cluster.member_ahead().is_none()
                        && diagnosis.course != Course::Undecided
                })
                .map(|member| member.host.clone()),
            best_on: cluster.hosts_with_newest_data(),
            most: members
                .iter()
                .filter_map(|member| member.revision)
                .max()
                .map(Digits),
            size: members
                .iter()
                .map(|member| member.megabytes)
                .max()
                .unwrap_or(0),
            shrinks,
            warning: (!warning.is_empty()).then_some(warning),
            rows: members.iter().map(|member| row(&cluster, member)).collect(),
            facts: observe::facts_output(&members),
        };
        Ok(report.with_outputs(outputs.into()))
    }
}

fn diagnose(cluster: &ComparedMembers<'_>, sources: &SourcesOutputs) -> Diagnosis {
    let mut diagnosis = cluster.diagnose(sources.ahead.as_deref());
    if let Some(snapshot) = sources.perhaps_ahead.as_deref() {
        diagnosis.doubt(snapshot);
    }
    if let Some(snapshot) = &sources.from_elsewhere {
        diagnosis.mention_new_machines(snapshot);
    }
    if let Some(replay) = sources
        .replay
        .as_ref()
        .filter(|_| diagnosis.course == Course::Restore)
    {
        let (part, state) = match replay.cut {
            _ if replay.is_rescue => (
                "database",
                "is damaged, and its intact pages can be rescued",
            ),
            Some(_) => ("log", "can be replayed up to its damage"),
            None => ("log", "is intact, and can be replayed"),
        };
        diagnosis.advice = format!(
            "{} The {part} of {} {state}.",
            diagnosis.advice, replay.host
        );
    }
    if let Some(why) = sources
        .without_logs
        .as_ref()
        .filter(|_| diagnosis.course == Course::Restore && sources.replay.is_none())
    {
        diagnosis.advice = format!("{} {why}", diagnosis.advice);
    }
    if let Some(doubt) = &sources.doubt {
        diagnosis.mind_copies(doubt, sources.members_differ);
    }
    diagnosis.mind_v2_keys(cluster.members);
    diagnosis
}

/// The commands that free space, correct addresses, and remove the members on silent hosts.
fn repair_commands(cluster: &ComparedMembers<'_>, unlisted: &Unlisted) -> Vec<String> {
    let full = cluster
        .members
        .iter()
        .find(|member| !member.frees_space.is_empty());
    let mut commands = full.map_or_default(|member| member.frees_space.clone());
    let mut silent = cluster.silent_members();
    silent.extend(unlisted.with(|sign| sign == UnlistedSign::Silent));
    let serving = cluster.members.iter().find(|member| {
        matches!(member.state, MemberState::Leader | MemberState::Follower)
            && !cluster.is_odd(member)
            && !member.defines_ctl.is_empty()
    });
    let Some(serving) = serving else {
        return commands;
    };
    for moved in cluster.moved_members() {
        if commands.is_empty() {
            commands.clone_from(&serving.defines_ctl);
        }
        let peers = quoted(&moved.configured.peers.join(","));
        commands.push(format!(
            "ctl member update {:x} --peer-urls={peers}",
            moved.stored.id
        ));
    }
    // A snapshot may name former members.
    for gone in silent
        .iter()
        .filter(|gone| serving.list.iter().any(|one| one.id == gone.id))
    {
        if commands.is_empty() {
            commands.clone_from(&serving.defines_ctl);
        }
        commands.push(format!("# Only if {} is gone for good:", gone.describe()));
        commands.push(format!("ctl member remove {:x}", gone.id));
    }
    commands
}

fn describe_kept_owners(members: &[EtcdMemberFacts]) -> Option<String> {
    let kept = members
        .iter()
        .filter_map(|member| {
            Some(format!(
                "{} on {}",
                member.kept_owner.as_ref()?,
                member.host
            ))
        })
        .joined(", ");
    (!kept.is_empty()).then(|| {
        format!(
            "The user that etcd runs as is unknown, so the new data keeps the old owner: {kept}."
        )
    })
}

fn row(cluster: &ComparedMembers<'_>, member: &EtcdMemberFacts) -> MemberRow {
    let data = if member.data == MemberData::Yes && cluster.is_odd(member) {
        "DIFFERS"
    } else {
        member.data.as_str()
    };
    let fit = match member.data {
        MemberData::Unknown => None,
        has => Some(has == MemberData::Yes && !cluster.is_odd(member)),
    };
    MemberRow {
        host: member.host.clone(),
        state: member.describe_state().to_owned(),
        data: data.to_owned(),
        fit,
        revision: member.figure(member.revision),
        keys: member.figure(member.keys),
    }
}

pub fn shrink_warning(context: &Context<'_>, group: &str) -> Option<String> {
    let (left, gone) = (context.hosts_of(group), context.excluded_hosts());
    let risk = text_if(
        gone.len() > left.len(),
        " If they are only cut off, they still serve clients, and you get TWO clusters.",
    );
    (!gone.is_empty()).then(|| {
        format!(
            "The new cluster has only {}. Do not let etcd run on {}.{risk}",
            left.iter().joined(", "),
            gone.join(", ")
        )
    })
}
