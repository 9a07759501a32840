//! `etcd_sources`: lists what can be restored, and what each restore loses.

use crate::ranking::{RestoreSource, SourceKind, SourceRanking};
use crate::{
    SourceSurvey, limits,
    member_host::{MemberHost, VARS, visit_vars},
    observe,
    observe::MemberFacts,
    plan::Choice,
    plan::Chosen,
    ranking::JudgedSource,
    replay::Replayed,
    replay_plan::{ReplayPlan, UnusedLog},
    save::SavedData,
    survey::data_name,
    witnesses,
};
use actions::prelude::*;
use etcd_formats::{
    diagnosis::ComparedMembers, diff::KeyChange, member::ListedMember, origin::Origin,
};
use session::plans::Soundness;
use text::words;

/// The details have the other problems.
const PROBLEMS_SHOWN: usize = 3;
const PLANS_SHOWN: usize = 2;
/// The members that the wizard shows below the selected entry.
const DETAILS: [&str; 8] = [
    "loss",
    "you_get_back",
    "leases",
    "no_witness",
    "host",
    "revision",
    "written",
    "encryption_keys",
];

fields! {
    /// Reads the snapshots of all hosts and of `--backup`, and compares each with the newest data of a member. It keeps no value of a key.
    ///
    /// Outputs:
    /// - `files`: the list for a `pick`, the best first. An entry has `id`, `file`, `what`, `host`, `path`, `sha256`,
    ///   `revision`, `keys`, `written`, `age`, `origin`, `installation`, `lacks` (revisions), the numbers `brings_back`, `removes` and
    ///   `sets_back`, the texts `loss` and `you_get_back`, `leases` and `no_witness`, and `restore.bump`, `restore.revision` (the raised one),
    ///   `restore.title`, `restore.result`, `restore.note` and `restore.others`. For
    ///   `etcd_restore: fits` it has `bytes`, `version` and `encryption_keys`, and `fails_gate` if that check would fail
    /// - `unfit`: a warning, only if the hosts do not allow a snapshot
    /// - `doubt`: a warning, only if two copies differ, and no log decides. `members_differ` is true if both are members
    /// - `unread_on`: the host whose data `save_data` has left for later. The list is then that of `earlier`, with only its snapshots
    /// - `unsearched`: a warning, only if a search for snapshots has failed. With nothing else to restore, the result is unknown
    /// - `without_logs`: a warning, only if a log that may have later writes is not used to its end.
    ///   `unused_logs` lists them
    /// - `dead_end`: only if the list is empty, what is left and the way on
    /// - `later`: without `saved`, the `id` and `name` that the data of each member has after the stop
    /// - `some`: `yes` if there is a snapshot
    /// - `from_elsewhere`: the name of a snapshot with other members, if no snapshot is ours
    /// - `highest`: the highest revision that was seen
    /// - `ahead`: the name of a snapshot that is newer than every member, or `perhaps_ahead` if its origin is unknown
    /// - `members`: for `etcd_unlisted`, those of our newest snapshot, if it is newer than the data of every member
    /// - `can_choose`: `no` if the list is empty, or if only the data of the stopped members can show the best entry
    /// - `file_on`: the hosts that have the chosen file, or else the recommended one
    /// - `agreed`: the `id` to go on with. `stands` is `yes` if it is the one from `chosen` and needs no new decision,
    ///   and otherwise `differs` says why
    pub struct EtcdSources {
        /// The group of the members.
        pub among: String,
        /// The register of `etcd_diagnosis`.
        pub members: String,
        /// The register of `etcd_restore: save_data`. Without it, a member is read as it is, and its entry cannot be restored.
        pub saved: Option<String> = default,
        /// The register of `etcd_plan: choose`.
        pub chosen: Option<String> = default,
        /// Without `saved`: true if it also offers a snapshot with the later changes in the log of a damaged member. The output
        /// `replay` then has that `host`, the entry's `name`, and the snapshot's `from_host`, `path` and `sha256`. If the log is
        /// damaged, `cut` says where.
        pub plans_replay: bool = default,
        /// With `plans_replay`: true if the log may also continue the database of a member, or begin with nothing. `replay` then
        /// has an empty `sha256`. Its `own_copy` and `own_to` are for `file` and `to` of `etcd_restore: replay`. `copy` and
        /// `to` are the same without the session's id.
        pub any_base: bool = default,
        /// With `plans_replay`: true if it also offers the rescue of a damaged database. `replay` then has `is_rescue`, for
        /// `rescue` of `etcd_restore: replay`. A rescue that may lack something comes last, and has to be named.
        pub rescues: bool = default,
        /// With `saved`: the register of this check before the stop, which knows the logs that are not used.
        pub earlier: Option<String> = default,
        /// With `saved`: the register of `etcd_restore: replay`.
        pub replayed: Option<String> = default,
    }
}

output_words! {
    pub enum Content {
        SurvivingData = "surviving data",
        Snapshot = "snapshot",
        SnapshotWithoutChecksum = "snapshot without checksum",
    }

    pub enum Owner {
        Ours = "ours",
        Foreign = "FOREIGN",
    }
}

outputs! {
    /// The wizard shows the first long texts below the selected entry.
    pub struct SourceEntry {
        file: String,
        problems: Vec<String>,
        fails_gate: Option<String> as OrNull,
        bytes: u64,
        installation: Option<String> as OrEmpty,
        version: Option<String> as OrEmpty,
        loss: String,
        you_get_back: Option<String> as OrEmpty,
        leases: Option<String> as OrEmpty,
        no_witness: Option<String> as OrEmpty,
        brings_back: Option<String> as OrUnknown,
        removes: Option<String> as OrUnknown,
        sets_back: Option<String> as OrUnknown,
        origin: Option<Owner> as OrUnknown,
        host: String,
        revision: u64,
        keys: Option<Digits> as OrUnknown,
        encryption_keys: Option<String> as OrEmpty,
        age: Option<String> as OrEmpty,
        written: Option<String> as OrEmpty,
        lacks: Option<Digits> as OrUnknown,
        what: Option<Content>,
        id: String,
        advised: bool as Flag,
        changes_nothing: bool as Flag,
        choice: Option<Choice>,
        path: String,
        sha256: String,
        made_from: Option<String>,
        detail_members: Vec<String>,
        name: String,
        rank: usize,
        never_first: bool as Flag,
        unlisted: bool as Flag,
        restore: RestoreValues,
    }

    pub struct RestoreValues {
        bump: u64,
 revision: u64,
 others: String,
        title: String,
        result: String,
        note: String,
    }

    pub struct LaterEntry {
        id: String,
        name: Option<String> as OrNull,
    }

    pub struct SourcesOutputs {
        files: Vec<SourceEntry>,
        later: Vec<LaterEntry>,
        unfit: Option<String>,
 doubt: Option<String>,
 members_differ: bool as Flag,
 unread_on: Option<String> as OrEmpty,
        some: bool,
        can_choose: bool,
        file_on: Vec<String>,
        agreed: Option<String>,
        stands: bool,
        differs: Option<String>,
        better: bool as Flag,
        highest: u64,
        members: Vec<ListedMember> as Serde,
        ahead: Option<String>,
        perhaps_ahead: Option<String>,
        replay: Option<ReplayPlan>,
        unused_logs: Vec<UnusedLog>,
        without_logs: Option<String>,
        unsearched: Option<String>,
        from_elsewhere: Option<String>,
        dead_end: Option<String>,
    }
}

impl Spec for EtcdSources {
    fn outputs(&self) -> OutputType {
        OutputType::of::<SourcesOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "read the snapshots of all {}, and compare their keys with the newest data",
            self.among
        )
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            lists_files_of_hosts: true,
            reads_local_backups: true,
            ..KindFacts::default()
        }
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit_vars(&self.among, visit);
        visit(
            &[],
            Reference::GroupVar {
                group: &self.among,
                var: "snapshots",
            },
        );
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<MemberFacts>([&self.members]),
            read_as::<SavedData>(&self.saved),
            read_as::<SourcesOutputs>(&self.earlier),
            read_as::<Chosen>(&self.chosen),
            read_as::<Replayed>(&self.replayed),
        ]
        .concat()
    }
}

impl Probe for EtcdSources {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let mut members = observe::recorded(context, &self.members, &self.among);
        let mut saved = self
            .saved
            .iter()
            .flat_map(|register| context.results::<SavedData>(register));
        if let Some((host, _)) = saved.find(|(_, one)| one.later)
            && let Some(earlier) = context.optional_result(self.earlier.as_ref())
            && let Some(chosen) = self
                .chosen
                .as_ref()
                .and_then(|register| Choice::recorded(context, register))
        {
            return Ok(as_before_the_stop(
                earlier,
                chosen,
                host,
                ComparedMembers::new(&members).has_quorum(),
            ));
        }
        if self.saved.is_some() {
            limits::refresh(context, &mut members).await;
        }
        let mut survey = SourceSurvey::of_snapshots(context, &self.among, members).await;
        // It may have the best file.
        for host in context.hosts_of(&self.among) {
            if context.env.host(&host)?.is_silent() {
                return Ok(Report::unknown(format!("{host} does not answer"))
                    .with_cause(Cause::HostUnreachable { host }));
            }
        }
        let later = match &self.saved {
            Some(register) => {
                let earlier: SourcesOutputs = context
                    .optional_result(self.earlier.as_ref())
                    .unwrap_or_default();
                survey.unused_logs = earlier.unused_logs;
                survey.add_saved(context, register).await?;
                if let Some(register) = &self.replayed {
                    survey
                        .add_replayed(context, register, earlier.replay)
                        .await?;
                }
                if survey.sources.is_empty() && survey.unsearched.is_none() {
                    let problems = phrase(" (", survey.problems.first(), ")");
                    return Ok(Report::fails(format!(
                        "nothing can be restored{problems}. {}",
                        survey.describe_dead_end(context, &self.among)
                    )));
                }
                Vec::new()
            }
            None => {
                survey.add_current(context).await;
                if self.plans_replay {
                    survey
                        .plan_replay(context, self.any_base, self.rescues)
                        .await;
                }
                later_entries(context, &survey)?
            }
        };
        if survey.sources.is_empty()
            && later.is_empty()
            && let Some(why) = &survey.unsearched
        {
            return Err(format!(
                "{why}. Correct that, and try again. Or start with --backup FILE"
            ));
        }
        survey.mind_earlier_sessions(context);
        let chosen = self
            .chosen
            .as_ref()
            .and_then(|register| Choice::recorded(context, register));
        if survey.sources.is_empty() {
            survey.dead_end = Some(survey.describe_dead_end(context, &self.among));
        }
        tokio::task::spawn_blocking(move || report(&survey, later, chosen.as_ref()))
            .await
            .map_err(error_text)
    }
}

/// The list for a chosen snapshot, while the old data is still unread.
fn as_before_the_stop(
    mut found: SourcesOutputs,
    chosen: Choice,
    host: &HostName,
    took_writes: bool,
) -> Report {
    found
        .files
        .retain(|entry| entry.what != Some(Content::SurvivingData));
    for entry in found.files.iter_mut().filter(|_| took_writes) {
        entry.loss.push_str(", and any later write up to the stop");
        entry.lacks = None;
        if entry.restore.result.starts_with("; lost") {
            entry.restore.result.clear();
        }
    }
    let outputs = SourcesOutputs {
        agreed: Some(chosen.id),
        stands: true,
        unread_on: Some(host.0.clone()),
        later: Vec::new(),
        ..found
    };
    Report::passes("the old data is compared after the start").with_outputs(outputs.into())
}

/// For the outcome. Any other loss has a line of its own.
pub(crate) fn describe_result(judged: &JudgedSource<'_>) -> String {
    if judged.lacks == Some(0) {
        return format!("; lost: {}", judged.describe_loss());
    }
    let differences = judged.differences.as_ref();
    phrase(
        "; back: ",
        differences.and_then(|all| all.describe(KeyChange::Deleted)),
        "",
    )
}

/// The plans that are left if this one fails.
fn describe_others(own: &Choice, all: &[Choice]) -> String {
    let others = all
        .iter()
        .filter(|other| other.name != own.name)
        .take(PLANS_SHOWN);
    let others = others.map(|other| format!("With {}, you lose {}.", other.name, other.loss));
    others.joined_or(
        " ",
        "There is no other plan, unless you have a snapshot for --backup FILE.",
    )
}

/// The entries that the members' data adds once it is saved. A name that the list already has is not repeated.
fn later_entries(context: &Context<'_>, survey: &SourceSurvey) -> Result<Vec<LaterEntry>, String> {
    // An incomplete rescue keeps its own id.
    let is_whole = |host: &&str| {
        let mut sources = survey.sources.iter();
        !sources.any(|source| source.host == *host && source.kind == SourceKind::IncompleteRescue)
    };
    let hosts = survey.hosts_with_data().filter(is_whole).map(|host| {
        let path = MemberHost::named(context, &host.into())?.saved_path();
        let name = data_name(host);
        let is_listed = survey.sources.iter().any(|source| source.name == name);
        Ok(LaterEntry {
            id: entry_id(host, &path),
            name: (!is_listed).then_some(name),
        })
    });
    hosts.collect()
}

pub fn entry_id(host: &str, path: &str) -> String {
    format!("{host}:{path}")
}

/// Answers files name an entry by its id, so the id of a member's data leaves out the session's part of its path.
pub(crate) fn source_id(source: &RestoreSource, ranking: &SourceRanking<'_>) -> String {
    let id = entry_id(&source.host, &source.path);
    if source.is_snapshot() {
        let mut others = ranking.sources.iter().map(|other| other.source);
        let is_taken = others.any(|other| !other.is_snapshot() && source_id(other, ranking) == id);
        return id + &text_if(is_taken, " (snapshot)");
    }
    let short = ["survived", "replayed"].iter().find_map(|purpose| {
        let (data_dir, rest) = id.rsplit_once(&format!(".{purpose}-"))?;
        (!rest.contains('/')).then(|| format!("{data_dir}.{purpose}.db"))
    });
    let id = short.unwrap_or(id);
    // A file that names the data of a member has not agreed to its gaps.
    match id.strip_suffix(".survived.db") {
        Some(data_dir) if source.kind == SourceKind::IncompleteRescue => {
            format!("{data_dir}.rescued.db")
        }
        _ => id,
    }
}

pub fn report(survey: &SourceSurvey, later: Vec<LaterEntry>, chosen: Option<&Choice>) -> Report {
    let mut ranking = survey.ranking();
    if let Some(((at, problem), first)) = survey.packed.as_ref().zip(ranking.sources.first_mut())
        && first.may_be_default
        && first.source.written_ms.is_some_and(|own| own < *at)
    {
        first
            .warnings
            .insert(0, format!("The NEWER file {problem}"));
        first.may_be_default = false;
    }
    let choices = Choice::all(&ranking);
    let best = choices.iter().find(|one| one.is_best);
    let (agreed, differs) =
        chosen.map_or((best, None), |chosen| chosen.revisit(&choices, &ranking));
    let snapshots = || {
        ranking
            .sources
            .iter()
            .filter(|judged| judged.source.is_snapshot())
    };
    let mut parts = vec![format!(
        "{} can be read",
        words::count(snapshots().count() as u64, "snapshot")
    )];
    for (origin, words) in [
        (Origin::OtherMembers, "with OTHER MEMBERS"),
        (Origin::Foreign, "of ANOTHER CLUSTER"),
    ] {
        let count = snapshots().filter(|judged| judged.origin == origin).count();
        parts.extend((count > 0).then(|| format!("{count} {words}")));
    }
    parts.extend(
        snapshots()
            .filter(|judged| judged.origin == Origin::Own)
            .find_map(|judged| {
                let namespaces = judged.differences.as_ref()?.namespaces(KeyChange::Deleted);
                Some(format!(
                    "{} still has the deleted namespace {}",
                    judged.source.name,
                    namespaces.first()?
                ))
            }),
    );
    parts.extend(survey.problems.iter().take(PROBLEMS_SHOWN).cloned());
    let mut unfit = snapshots().filter_map(|judged| {
        let why = judged.obstacles.first()?;
        Some(format!("{} is UNFIT. {why}.", judged.source.name))
    });
    let unfit = unfit.next().map(|first| match unfit.count() as u64 {
        0 => first,
        more => format!(
            "{first} UNFIT too: {}.",
            words::count(more, "other snapshot")
        ),
    });
    parts.extend(
        unfit
            .iter()
            .map(|text| text.trim_end_matches('.').to_owned()),
    );
    let outputs = SourcesOutputs {
        unfit,
        can_choose: !(choices.is_empty() || ranking.is_split),
        file_on: agreed.or(best).map_or_default(|one| one.file_on.clone()),
        agreed: agreed.map(|one| one.id.clone()),
        stands: chosen.is_some() && differs.is_none(),
        better: differs.is_some()
            && chosen.is_some_and(|chosen| chosen.is_outdone(&choices, &ranking)),
        differs,
        files: entries(survey, &ranking, &choices, !later.is_empty()),
        unread_on: None,
        doubt: ranking.doubt.as_ref().map(|doubt| doubt.text.clone()),
        members_differ: ranking
            .doubt
            .as_ref()
            .is_some_and(|doubt| doubt.is_among_members),
        later,
        some: snapshots().next().is_some(),
        perhaps_ahead: ranking.perhaps_ahead.map(|source| source.name.clone()),
        highest: ranking.highest,
        replay: survey.replay.clone(),
        unused_logs: survey.unused_logs.clone(),
        unsearched: survey.unsearched.clone(),
        dead_end: survey.dead_end.clone(),
        without_logs: survey.describe_unused_logs(),
        from_elsewhere: snapshots()
            .next()
            .filter(|first| {
                first.origin >= Origin::Unknown
                    && first.origin != Origin::GivenUp
                    && first.source.has_keys
            })
            .map(|first| first.source.name.clone()),
        members: ranking.lost_members.to_vec(),
        ahead: ranking.ahead.map(|source| source.name.clone()),
    };
    let losses = ranking.sources.iter().map(|judged| {
        format!(
            "with {}, you lose {}",
            judged.source.name,
            judged.describe_loss()
        )
    });
    let details = survey
        .problems
        .iter()
        .cloned()
        .chain(survey.describe_unused_logs())
        .chain(outputs.doubt.clone())
        .chain(outputs.files.iter().filter_map(|one| {
            Some(format!(
                "{} has no witness {}",
                one.name,
                one.no_witness.as_ref()?
            ))
        }))
        .chain(losses)
        .take(100)
        .collect();
    Report::passes(parts.join("; "))
        .with_details(details)
        .with_outputs(outputs.into())
}

fn entries(
    survey: &SourceSurvey,
    ranking: &SourceRanking<'_>,
    choices: &[Choice],
    is_before_the_stop: bool,
) -> Vec<SourceEntry> {
    let own = || {
        ranking
            .sources
            .iter()
            .filter(|one| one.origin == Origin::Own)
    };
    let all = ranking.sources.iter().zip(choices).enumerate();
    all.map(|(rank, (judged, choice))| {
        let mut entry = entry(rank, judged, choice);
        // The choice comes after the stop, when this data has another id.
        entry.unlisted = (ranking.is_split
            || judged.loss.doubted.is_some() && judged.soundness == Soundness::Unsound)
            && is_before_the_stop
            && !judged.source.is_snapshot();
        if judged.source.is_replay() {
            entry.made_from = survey.replayed_from.clone();
        }
        let others = survey.witnesses.iter().chain(own().map(|one| one.source));
        entry.no_witness = witnesses::describe(judged.source, others, &survey.members);
        entry.restore.others = describe_others(choice, choices);
        entry
    })
    .collect()
}

fn entry(rank: usize, judged: &JudgedSource<'_>, choice: &Choice) -> SourceEntry {
    let (source, database) = (judged.source, &judged.source.database);
    let differences = judged.differences.as_ref();
    let brief = |change| judged.brief_count(change);
    let back = differences.and_then(|all| all.describe(KeyChange::Deleted));
    let keys = (!database.encryption_keys.is_empty())
        .then(|| database.encryption_keys.iter().joined(", "));
    let (what, title) = match (source.is_snapshot(), database.has_checksum) {
        _ if source.is_replay() => (
            Content::SurvivingData,
            format!(
                "the {}{}",
                source.name,
                text_if(
                    source.has_keys,
                    format!(" ({})", words::count(database.keys.len() as u64, "key"))
                )
            ),
        ),
        (false, _) => (
            Content::SurvivingData,
            format!("surviving data of {}", source.host),
        ),
        (true, true) => (
            Content::Snapshot,
            format!("snapshot {} of {}", source.name, source.host),
        ),
        (true, false) => (
            Content::SnapshotWithoutChecksum,
            format!("{} of {}, which has no checksum", source.name, source.host),
        ),
    };
    let leases = (source.is_snapshot() && (!database.leases.is_empty() || !source.has_keys))
        .then(|| "return for their whole time, and so do the locks on them".to_owned());
    let note = [
        phrase("You get back ", &back, ". "),
        phrase("Its leases ", &leases, ". "),
        phrase(
            "It has encrypted objects. The API server's encryption config must still have: ",
            &keys,
            ". ",
        ),
        judged
            .warnings
            .iter()
            .map(|warning| format!("{warning}. "))
            .collect(),
    ];
    let is_fit = judged.obstacles.is_empty();
    let now_ms = std::time::UNIX_EPOCH
        .elapsed()
        .map_or(0, |time| time.as_millis() as i64);
    SourceEntry {
        file: text_if(judged.origin == Origin::Foreign, "FOREIGN ")
            + &text_if(source.kind == SourceKind::IncompleteRescue, "INCOMPLETE ")
            + &text_if(!is_fit, "UNFIT ")
            + &source.name,
        problems: [&judged.obstacles[..], &judged.warnings].concat(),
        fails_gate: (!is_fit).then(|| judged.obstacles.join(". ")),
        bytes: database.bytes,
        installation: database.kubernetes_uid.clone(),
        version: database.version.clone(),
        loss: choice.loss.clone(),
        you_get_back: back,
        leases,
        no_witness: None,
        brings_back: brief(KeyChange::Deleted),
        removes: brief(KeyChange::Created),
        sets_back: brief(KeyChange::Changed),
        origin: match judged.origin {
            Origin::Own => Some(Owner::Ours),
            Origin::Foreign => Some(Owner::Foreign),
            _ => None,
        },
        host: source.host.clone(),
        revision: database.revision,
        keys: source
            .has_keys
            .then_some(Digits(database.keys.len() as u64)),
        encryption_keys: keys,
        age: source
            .written_ms
            .map(|then| words::age(Some((now_ms - then) / 1000 * 1000))),
        written: source.written_ms.map(words::utc_time),
        lacks: judged.lacks.map(Digits),
        what: Some(what),
        made_from: None,
        id: choice.id.clone(),
        advised: choice.is_best && !judged.changes_nothing,
        changes_nothing: judged.changes_nothing,
        choice: Some(choice.clone()),
        path: source.path.clone(),
        sha256: database.sha256.clone(),
        // A replay has its revision only after it has run.
        detail_members: DETAILS
            .into_iter()
            .filter(|member| *member != "revision" || source.has_keys || !source.is_replay())
            .map(str::to_owned)
            .collect(),
        name: source.name.clone(),
        rank,
        never_first: !judged.may_be_default,

        unlisted: false,
        restore: RestoreValues {
            bump: judged.bump,
            title,
            result: describe_result(judged),
            revision: database.last_change.saturating_add(judged.bump),
            others: String::new(),
            note: note.concat().trim_end().to_owned(),
        },
    }
}
