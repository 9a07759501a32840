//! Ranks everything that can be restored, and says what each restore loses.

use std::{cmp::Reverse, sync::Arc};

use crate::{
    loss::{Extent, SourceLoss},
    witnesses::{self, CopyDoubt},
};
use session::plans::{Plan, Soundness, recommend};
use text::words::grouped;

use etcd_formats::{
    database::Database,
    diagnosis::ComparedMembers,
    diff::KeyDifferences,
    limits,
    member::{EtcdMemberFacts, ListedMember, MemberData, hosts_of},
    origin::Origin,
};

/// A restore adds this to the highest known revision, for the changes that nobody saw. Kubernetes needs more than a
/// week for them at 1,500 writes a second.
const REVISION_MARGIN: u64 = 1_000_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceKind {
    /// A planned replay of a log that is ahead of every member that can start.
    LeadingReplay,
    MemberData,
    /// The database of a member, without the last writes in its write-ahead log.
    MemberDatabase,
    /// A base with the later changes in a member's log. Until it has run, its database is the newest one that the log continues.
    Replay,
    Snapshot,
    /// The intact pages of a damaged database. Nobody knows what it lacks.
    IncompleteRescue,
}

#[derive(Debug, Clone)]
pub struct RestoreSource {
    pub host: String,
    pub path: String,
    /// The name for people.
    pub name: String,
    pub kind: SourceKind,
    pub written_ms: Option<i64>,
    pub database: Arc<Database>,
    /// False if only its revision and its digest are known.
    pub has_keys: bool,
    pub earlier: Option<EarlierUse>,
}

/// What an earlier session has done with a source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EarlierUse {
    /// It has restored older data instead.
    PassedOver,
    /// It has restored this, and etcd did not serve its keys.
    NotServed,
}

impl RestoreSource {
    /// A member that serves lists only its keys.
    pub(crate) fn has_values(&self) -> bool {
        self.has_keys && !self.database.sha256.is_empty()
    }

    pub fn is_snapshot(&self) -> bool {
        self.kind == SourceKind::Snapshot
    }

    pub fn is_replay(&self) -> bool {
        matches!(
            self.kind,
            SourceKind::Replay | SourceKind::LeadingReplay | SourceKind::IncompleteRescue
        )
    }

    /// True if it has the changes of the other one, or has replaced them. A higher revision alone may be of an earlier history.
    fn follows(&self, other: &Self) -> bool {
        let (own, theirs) = (&self.database, &other.database);
        let is_later =
            other.is_snapshot() && (!self.is_snapshot() || self.written_ms > other.written_ms);
        let uids = own
            .kubernetes_uid
            .as_ref()
            .zip(theirs.kubernetes_uid.as_ref());
        let is_same_history = || {
            uids.is_none_or(|(one, two)| one == two)
                && (!(self.has_keys && other.has_keys) || theirs.leads_to(own))
        };
        own.revision >= theirs.revision && (is_later || is_same_history())
    }
}

pub struct JudgedSource<'a> {
    pub source: &'a RestoreSource,
    pub origin: Origin,
    pub soundness: Soundness,
    pub warnings: Vec<String>,
    /// Why the cluster would not work with it on these hosts.
    pub obstacles: Vec<String>,
    /// From this source to the newest data, if both were read.
    pub differences: Option<KeyDifferences>,
    /// The number of revisions that it lacks, if that is known.
    pub lacks: Option<u64>,
    pub(crate) loss: SourceLoss<'a>,
    /// The value for `--bump-revision`.
    pub bump: u64,
    /// False if a person has to choose it.
    pub may_be_default: bool,
    /// True if the cluster already serves this data.
    pub changes_nothing: bool,
}

pub struct SourceRanking<'a> {
    /// The best first.
    pub sources: Vec<JudgedSource<'a>>,
    /// True if the members disagree, and nothing shows which side is right.
    pub is_split: bool,
    pub doubt: Option<CopyDoubt>,
    /// A snapshot that is newer than every member, although the cluster could go on.
    pub ahead: Option<&'a RestoreSource>,
    /// The same, of unknown origin.
    pub perhaps_ahead: Option<&'a RestoreSource>,
    /// The highest revision that a client may have seen, as far as is known.
    pub highest: u64,
    /// The members in a snapshot of this cluster that is newer than the data of every member.
    pub lost_members: &'a [ListedMember],
}

/// What each source is compared with.
#[derive(Default)]
struct Baseline<'a> {
    /// The newest data of a member.
    current: Option<&'a RestoreSource>,
    /// The newest snapshot of this cluster, if it is newer than that.
    newer_snapshot: Option<&'a RestoreSource>,
    /// The highest revision that a member had.
    had: Option<u64>,
    /// The hosts that may have had later changes.
    uncompared: String,
}

/// `inventory` has the names and addresses that the members should have.
pub fn rank<'a>(
    sources: &'a [RestoreSource],
    members: &[EtcdMemberFacts],
    inventory: &[ListedMember],
) -> SourceRanking<'a> {
    // Nothing is compared with an incomplete rescue, because each difference may be one of its gaps.
    let (rescues, others): (Vec<_>, Vec<_>) = sources
        .iter()
        .partition(|source| source.kind == SourceKind::IncompleteRescue);
    let seen = rescues.iter().map(|source| source.database.revision).max();
    let mut ranking = rank_whole(&others, seen.unwrap_or(0), members, inventory);
    for source in rescues {
        let mut judged = Baseline::default().judge(source, Origin::Own, ranking.highest);
        judged.loss.extent = Extent::Gaps;
        judged.loss.has_v2_keys = members.iter().any(|member| member.has_v2_keys);
        judged.warnings =
            vec!["Keys can be missing, outdated, or back after their deletion".to_owned()];
        (judged.soundness, judged.may_be_default) = (Soundness::Unknown, false);
        ranking.sources.push(judged);
    }
    ranking
}

/// `also_seen` is a revision that clients have seen, besides those of the sources and the members.
fn rank_whole<'a>(
    sources: &[&'a RestoreSource],
    also_seen: u64,
    members: &[EtcdMemberFacts],
    inventory: &[ListedMember],
) -> SourceRanking<'a> {
    let cluster = ComparedMembers::new(members);
    let is_odd = |source: &RestoreSource| {
        !source.is_snapshot()
            && members
                .iter()
                .any(|member| member.host == source.host && cluster.is_odd(member))
    };
    let of_members = || sources.iter().copied().filter(|one| !one.is_snapshot());
    let current = of_members()
        .filter(|source| !is_odd(source))
        .min_by_key(|source| (Reverse(source.database.revision), source.kind));
    let origin_of = |source: &RestoreSource| match source.kind {
        _ if source.earlier == Some(EarlierUse::PassedOver) => Origin::GivenUp,
        SourceKind::Snapshot => Origin::of(
            &source.database,
            inventory,
            current.map(|current| &*current.database),
        ),
        _ if is_odd(source) => Origin::Unknown,
        _ => Origin::Own,
    };
    let mut with_origin: Vec<_> = sources
        .iter()
        .map(|source| (*source, origin_of(source)))
        .collect();
    if current.is_none() {
        mark_earlier_lives(&mut with_origin);
    }
    let with_data = members
        .iter()
        .filter(|member| member.data == MemberData::Yes);
    let needs_no_restore = with_data.count() >= cluster.quorum();
    mark_replaced(&mut with_origin, current.is_some() && !needs_no_restore);
    let regular = members.iter().filter(|member| !cluster.is_odd(member));
    let had = regular
        .filter_map(|member| member.revision)
        .chain(current.map(|current| current.database.revision))
        .max();
    let newer = with_origin.iter().filter(|(source, origin)| {
        source.is_snapshot()
            && *origin <= Origin::EarlierLife
            && Some(source.database.revision) > had
    });
    let newer_snapshot = newer
        .map(|(source, _)| *source)
        .min_by_key(|source| Reverse(source.database.revision));
    let unread = members.iter().filter(|member| {
        !cluster.has_quorum()
            && member.data != MemberData::Yes
            && of_members().all(|source| source.host != member.host)
    });
    let baseline = Baseline {
        current,
        newer_snapshot,
        had,
        uncompared: hosts_of(unread),
    };
    let seen = with_origin
        .iter()
        .filter(|(_, origin)| *origin != Origin::Foreign)
        .map(|(source, _)| source.database.revision);
    let highest = seen
        .chain(members.iter().filter_map(|member| member.revision))
        .fold(also_seen, u64::max);
    let is_undecided = cluster
        .disagreement
        .as_ref()
        .is_some_and(|found| found.odd.is_empty());
    let judge = |(source, origin): &(&'a RestoreSource, Origin)| {
        let mut judged = baseline.judge(source, *origin, highest);
        // The data of a member has already run on these hosts.
        if source.is_snapshot() {
            judged.obstacles = limits::obstacles(members, &source.database.as_ref().into());
            judged.may_be_default &= judged.obstacles.is_empty();
        }
        if !source.is_snapshot()
            && cluster.has_quorum()
            && cluster.disagreement.is_none()
            && cluster.member_ahead().is_none()
        {
            judged.changes_nothing = true;
            judged
                .warnings
                .push("The cluster already has this data, so it brings nothing back".to_owned());
        }
        if let Some(found) = &cluster.disagreement {
            judged.lacks = None;
            judged.loss.has_other_side = true;
            judged.may_be_default &= !is_undecided;
            judged
                .warnings
                .extend((is_undecided && !source.is_snapshot()).then(|| found.headline.clone()));
        }
        judged
    };
    let mut judged: Vec<_> = with_origin.iter().map(judge).collect();
    let doubt = witnesses::mark(&mut judged, members);
    judged.sort_by_key(|one| {
        let source = one.source;
        let tier = (one.soundness != Soundness::Sound).then_some(one.origin);
        (tier, Reverse(source.database.revision), source.kind)
    });
    // Members that could go on as they are have lost what a snapshot ahead of them has. Keeping their state needs no restore.
    let given_up = had.filter(|_| newer_snapshot.is_some() && needs_no_restore);
    doubt_the_first(&mut judged, given_up);
    let can_go_on = members
        .iter()
        .any(|member| member.has_leader() || member.data == MemberData::Yes);
    let is_known = members
        .iter()
        .all(|member| member.data != MemberData::Unknown)
        || cluster.has_quorum();
    let perhaps_ahead = unknown_ahead(&with_origin, had);
    add_v2_loss(&mut judged, members);
    SourceRanking {
        is_split: is_undecided || doubt.as_ref().is_some_and(|one| one.is_among_members),
        doubt,
        lost_members: lost_members(&with_origin, inventory, had),
        perhaps_ahead: perhaps_ahead.filter(|_| can_go_on && is_known),
        sources: judged,
        ahead: baseline.newer_snapshot.filter(|_| can_go_on && is_known),
        highest,
    }
}

fn unknown_ahead<'a>(
    sources: &[(&'a RestoreSource, Origin)],
    had: Option<u64>,
) -> Option<&'a RestoreSource> {
    let ahead = sources.iter().find(|(source, origin)| {
        source.is_snapshot() && *origin == Origin::Unknown && Some(source.database.revision) > had
    });
    ahead.map(|(source, _)| *source)
}

/// A snapshot without any listed address is from former hosts. Its origin does not tell, because one that also lists other
/// members looks like a clone's.
fn lost_members<'a>(
    sources: &[(&'a RestoreSource, Origin)],
    inventory: &[ListedMember],
    had: Option<u64>,
) -> &'a [ListedMember] {
    let newer = sources.iter().filter(|(source, origin)| {
        let mut members = source.database.members.iter();
        *origin < Origin::GivenUp
            && Some(source.database.revision) > had
            && members.any(|one| inventory.iter().any(|own| own.shares_address(one)))
    });
    let newest = newer.min_by_key(|(source, origin)| (*origin, Reverse(source.database.revision)));
    newest.map_or(&[], |(source, _)| &source.database.members)
}

/// No file has the keys of the v2 API.
fn add_v2_loss(judged: &mut [JudgedSource<'_>], members: &[EtcdMemberFacts]) {
    if !members.iter().any(|member| member.has_v2_keys) {
        return;
    }
    for one in judged {
        one.loss.has_v2_keys = true;
        one.warnings.insert(
            0,
            "It lacks all v2 keys. `firstlight manual etcd` says how to keep them".to_owned(),
        );
        (one.lacks, one.may_be_default) = (None, false);
    }
}

/// Without the data of a member, the snapshot that was written last shows which installation is the current one.
fn mark_earlier_lives(sources: &mut [(&RestoreSource, Origin)]) {
    let mut own: Vec<_> = sources
        .iter_mut()
        .filter(|(source, origin)| {
            *origin == Origin::Own && source.database.kubernetes_uid.is_some()
        })
        .collect();
    let last = own
        .iter()
        .map(|(source, _)| *source)
        .max_by_key(|source| (source.written_ms, source.database.revision));
    for (source, origin) in &mut own {
        if last.is_some_and(|last| last.database.kubernetes_uid != source.database.kubernetes_uid) {
            *origin = Origin::EarlierLife;
        }
    }
}

/// Marks earlier installations as replaced once the snapshots of the current one span a week, or if it is the current one
/// that has lost its quorum. Otherwise it may be a cluster that was wiped by mistake.
fn mark_replaced(sources: &mut [(&RestoreSource, Origin)], has_lost_quorum: bool) {
    const WEEK_MS: i64 = 7 * 24 * 3_600_000;
    let own = sources.iter().filter(|(source, origin)| {
        source.is_snapshot() && *origin == Origin::Own && source.database.kubernetes_uid.is_some()
    });
    let times = own.filter_map(|(source, _)| source.written_ms);
    if has_lost_quorum
        || times
            .clone()
            .min()
            .zip(times.max())
            .is_some_and(|(first, last)| last - first >= WEEK_MS)
    {
        for (_, origin) in sources
            .iter_mut()
            .filter(|(_, origin)| *origin == Origin::EarlierLife)
        {
            *origin = Origin::Replaced;
        }
    }
}

fn doubt_the_first(judged: &mut [JudgedSource<'_>], given_up: Option<u64>) {
    if let Some((why, first)) = why_first_is_not_best(judged, given_up).zip(judged.first_mut()) {
        first.may_be_default = false;
        first.warnings.insert(0, why);
    }
}

/// Only the first source can contain the others, because of their order. States up to the revision `given_up` do not compete.
fn why_first_is_not_best(judged: &[JudgedSource<'_>], given_up: Option<u64>) -> Option<String> {
    let first = judged.first().filter(|first| first.may_be_default)?;
    let revision = |one: &JudgedSource<'_>| one.source.database.revision;
    let (contained, rivals): (Vec<_>, Vec<_>) = judged
        .iter()
        .enumerate()
        .partition(|(_, one)| Some(revision(one)) <= given_up || first.source.follows(one.source));
    let plans: Vec<_> = judged
        .iter()
        .enumerate()
        .map(|(id, one)| Plan {
            id,
            soundness: one.soundness,
            loses: None,
            contains: contained
                .iter()
                .filter(|_| id == 0)
                .map(|(id, _)| *id)
                .collect(),
        })
        .collect();
    let mut rivals = rivals.into_iter().map(|(_, one)| one);
    if recommend(&plans).is_none() {
        let rival = rivals.find(|one| one.soundness == first.soundness)?;
        return Some(format!(
            "{} has ANOTHER HISTORY, so the revisions cannot be compared. Find out which one the clients used last",
            rival.source.name
        ));
    }
    // It may be ours, for example if it was too large to be read.
    let newer = rivals.find(|one| {
        first.source.is_snapshot()
            && one.origin == Origin::Unknown
            && revision(one) > revision(first)
    })?;
    Some(format!(
        "{} is newer, but its origin is unknown",
        newer.source.name
    ))
}

impl<'a> Baseline<'a> {
    fn judge(&self, source: &'a RestoreSource, origin: Origin, highest: u64) -> JudgedSource<'a> {
        let database = &*source.database;
        // The newest snapshot says nothing about what came after itself.
        let reference = self.current.or(self
            .newer_snapshot
            .filter(|newest| newest.database.revision > database.revision));
        let reference = reference.filter(|reference| reference.has_keys && source.has_keys);
        let differences =
            reference.map(|reference| KeyDifferences::between(database, &reference.database));
        let is_complete = self.newer_snapshot.is_none()
            && self.current.is_some_and(|current| {
                current.kind == SourceKind::MemberData
                    && Some(current.database.revision) >= self.had
            });
        let is_our_past = origin == Origin::Own
            && reference.is_some_and(|reference| database.leads_to(&reference.database));
        let mut warnings = Vec::new();
        if source.is_snapshot() {
            warnings.extend(origin.warning(database));
        } else if origin != Origin::Own {
            warnings.push("The data of this member DIFFERS from that of the others".to_owned());
        }
        if let Some(newer) = self
            .newer_snapshot
            .filter(|newer| newer.database.revision > database.revision)
        {
            warnings.push(format!(
                "{} is newer, by {} revisions",
                newer.name,
                grouped(newer.database.revision - database.revision)
            ));
        }
        warnings.extend(database.terminating().first().filter(|_| source.is_snapshot()).map(|name| format!("The namespace {name} was being deleted then: only an older snapshot brings it back")));
        warnings.extend(
            differences
                .as_ref()
                .and_then(KeyDifferences::volume_warning),
        );
        let has_failed = source.earlier == Some(EarlierUse::NotServed);
        warnings.extend(has_failed.then(|| {
            "An earlier session has restored it, and etcd did not serve its keys".to_owned()
        }));
        if !source.has_keys && !source.is_replay() {
            warnings.push("Its keys were not compared, because the connection is too slow. The helper reads it on its host".to_owned());
        }
        let extent = match (reference, self.newer_snapshot) {
            _ if origin == Origin::OtherMembers && self.current.is_none() => Extent::PerhapsForeign,
            _ if origin >= Origin::OtherMembers => {
                Extent::Everything(reference.map(|reference| reference.database.keys.len() as u64))
            }
            (_, None) if source.is_replay() && Some(database.revision) >= self.had => {
                Extent::EndOfLog
            }
            (None, _) => Extent::Uncompared,
            (Some(reference), _) if is_complete => Extent::Complete {
                reference,
                uncompared: self.uncompared.clone(),
            },
            (_, Some(newer)) => Extent::UpToSnapshot(newer),
            (Some(reference), None) => Extent::UpToRevision(reference.database.revision),
        };
        let soundness = match origin {
            Origin::Own => Soundness::Sound,
            // The cluster may have been wiped by mistake.
            Origin::EarlierLife if Some(database.revision) > self.had => Soundness::Sound,
            Origin::EarlierLife | Origin::Unknown => Soundness::Unknown,
            Origin::GivenUp | Origin::Replaced | Origin::OtherMembers | Origin::Foreign => {
                Soundness::Unsound
            }
        };
        JudgedSource {
            source,
            origin,
            soundness,
            warnings,
            obstacles: Vec::new(),
            changes_nothing: false,
            differences,
            lacks: self
                .had
                .filter(|_| is_complete && is_our_past)
                .map(|had| had.saturating_sub(database.revision)),
            loss: SourceLoss {
                extent,
                has_other_side: false,
                has_v2_keys: false,
                unused_logs: String::new(),
                ends_at_damage: false,
                doubted: None,
            },
            bump: highest
                .max(database.revision)
                .saturating_sub(database.last_change)
                + REVISION_MARGIN,
            may_be_default: soundness != Soundness::Unsound && !has_failed,
        }
    }
}
