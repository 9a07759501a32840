//! Compares the replicas of one log: their values, their ends, and the effect of a restart of the whole group.
//!
//! A learned value never changes and is the same on every replica. If two replicas differ, the log has split. A quorum
//! has accepted every learned position. If fewer replicas have it, disks were lost or replaced. The effect of a
//! restart follows the recovery protocol of Mesos (`recover.cpp`), which assumes a group of 2q-1 replicas. A replica
//! that could not be read counts as unknown. Values are compared by length and digest, so that only the actions are in
//! memory.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::finding::{FindingSeverity, LogFinding, limit_spans};
use super::group_size;
use super::inspect::{MesosView, ReplicaInspection};
use super::loader::{StoredAction, spans_of_actions};
use super::positions::{
    PositionSpan, count_positions, describe_with_count, spans_of, subtract_from_all, union,
};
use super::record::{ActionKind, LogAction, VotingStatus};
use super::stale::{Staleness, staleness};

/// Maximum number of differences that are listed one by one.
const DIFFERENCES_MAX: usize = 64;

/// One replica that takes part in a comparison.
#[derive(Debug, Clone, Copy)]
pub struct ComparedReplica<'a> {
    /// Its host, or its directory.
    pub name: &'a str,
    /// The contents; `None` if they could not be read.
    pub inspection: Option<&'a ReplicaInspection>,
}

/// The settings of the group, which are not in its directories.
#[derive(Debug, Clone, Copy, Default)]
pub struct ReplicaGroup {
    /// `-native_log_quorum_size`. Without it, a majority of the compared replicas.
    pub quorum: Option<u32>,
    /// True if replicas initialize themselves. Aurora's replicas never do.
    pub auto_initialize: bool,
}

/// One replica in the comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComparisonMember {
    /// Its host, or its directory.
    pub name: String,
    /// True if everything necessary could be read.
    pub known: bool,
    /// True if it would start.
    pub opens: bool,
    /// Its status.
    pub status: Option<VotingStatus>,
    /// First position after truncation.
    pub begin: Option<u64>,
    /// Highest position.
    pub end: Option<u64>,
    /// The number of its actions.
    pub actions: u64,
    /// The first position of a new log that was started after an older one, while that can still be seen.
    #[serde(default)]
    pub begun_at: Option<u64>,
    /// Positions, above every truncation, that this replica has learned and no other replica has.
    pub only_here: Vec<PositionSpan>,
    /// The number of these positions.
    pub only_here_count: u64,
    /// The effect of a restart of the whole group on it.
    pub restart: RestartOutcome,
}

/// The effect of a restart of the whole group on one replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RestartOutcome {
    /// It votes.
    Votes,
    /// It first copies the positions of a quorum, and then votes.
    CatchesUp,
    /// All are empty, and initialize themselves.
    InitializesItself,
    /// All are empty. It warns that the log is not initialized, and waits.
    WaitsForInitialize,
    /// It never stops asking the others: there is no quorum, and not all are empty.
    StuckForEver,
    /// It ends with an error.
    DoesNotStart,
    /// It depends on replicas that could not be read.
    #[default]
    Unknown,
}

/// A position with more than one learned value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ValueDifference {
    /// The position.
    pub position: u64,
    /// One value per replica, in their order: a word and a digest, or `None` if it is not learned.
    pub values: Vec<Option<String>>,
}

/// The result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplicaComparison {
    /// The replicas in the order given.
    pub members: Vec<ComparisonMember>,
    /// The quorum size of this comparison.
    pub quorum: u32,
    /// Replicas that are VOTING and would start.
    pub voting: u32,
    /// Replicas that could not be read.
    pub unknown: u32,
    /// The first positions with different learned values.
    pub differences: Vec<ValueDifference>,
    /// All positions with different values, in at most 64 spans.
    pub different: Vec<PositionSpan>,
    /// The number of these positions.
    pub different_count: u64,
    /// Learned positions, above every truncation, that fewer replicas than a quorum have, even if every unknown
    /// replica has them.
    pub below_quorum: Vec<PositionSpan>,
    /// The number of these positions.
    pub below_quorum_count: u64,
    /// The highest end minus the lowest end of the replicas that would start.
    pub ends_apart: u64,
    /// Replicas whose directory must be backed up before any other step, and must not be initialized.
    pub do_not_touch: Vec<String>,
    /// Remarkable facts.
    pub findings: Vec<LogFinding>,
}

/// The contents of one replica.
struct ReplicaContent<'a> {
    actions: &'a [StoredAction],
    spans: Vec<PositionSpan>,
    learned: Vec<PositionSpan>,
}

/// Compares replicas of one log.
pub fn compare(replicas: &[ComparedReplica<'_>], group: ReplicaGroup) -> ReplicaComparison {
    let majority = saturating_u32(replicas.len() / 2 + 1);
    let mut comparison = ReplicaComparison {
        quorum: group.quorum.unwrap_or(majority).max(1),
        ..ReplicaComparison::default()
    };
    let ages = staleness_of_each(replicas, comparison.quorum);
    comparison.members = replicas.iter().map(new_member).collect();
    let (mut contents, mut current) = (Vec::new(), Vec::new());
    for ((replica, member), age) in replicas.iter().zip(&comparison.members).zip(&ages) {
        // An old replica has another log, so its values are not compared.
        let inspection = replica
            .inspection
            .filter(|_| matches!(age, None | Some(Staleness::Unclear)));
        current.extend(inspection.map(|_| member));
        let actions = inspection.map_or_default(ReplicaInspection::actions);
        contents.push(ReplicaContent {
            actions,
            spans: spans_of_actions(actions, |_| true),
            learned: spans_of_actions(actions, LogAction::is_learned),
        });
    }
    comparison.voting = count_members(&comparison, votes);
    comparison.unknown = count_members(&comparison, |member| !member.known);

    // A replica with a new log has not truncated anything.
    let begin = current
        .iter()
        .filter(|member| has_entries(member))
        .filter_map(|member| member.begin)
        .max()
        .unwrap_or(0);
    let ends: Vec<u64> = current
        .iter()
        .filter(|member| member.opens)
        .filter_map(|member| member.end)
        .collect();
    comparison.ends_apart = ends.iter().max().unwrap_or(&0) - ends.iter().min().unwrap_or(&0);
    find_unique_positions(&mut comparison, &contents, begin);
    find_below_quorum(&mut comparison, &contents, begin);
    find_differences(&mut comparison, &contents, begin);
    predict_restarts(&mut comparison, group.auto_initialize);
    find_survivors(&mut comparison);
    add_findings(&mut comparison, &ages);
    comparison
}

fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

fn starts_as(member: &ComparisonMember, status: VotingStatus) -> bool {
    member.known && member.opens && member.status == Some(status)
}

fn votes(member: &ComparisonMember) -> bool {
    starts_as(member, VotingStatus::Voting)
}

fn count_members(
    comparison: &ReplicaComparison,
    predicate: impl Fn(&ComparisonMember) -> bool,
) -> u32 {
    saturating_u32(
        comparison
            .members
            .iter()
            .filter(|member| predicate(member))
            .count(),
    )
}

/// Returns whether a leader ever wrote to this replica.
fn has_entries(member: &ComparisonMember) -> bool {
    member.actions > u64::from(member.begun_at.is_some())
}

/// Finds replicas that were down when the others were restored, with the danger of each.
fn staleness_of_each(replicas: &[ComparedReplica<'_>], quorum: u32) -> Vec<Option<Staleness>> {
    replicas
        .iter()
        .enumerate()
        .map(|(index, replica)| {
            let others = replicas
                .iter()
                .enumerate()
                .filter(|(other_index, _)| *other_index != index);
            let others: Vec<_> = others
                .filter_map(|(_, other)| other.inspection)
                .map(|inspection| &inspection.summary)
                .collect();
            staleness(&replica.inspection?.summary, &others, quorum as usize)
        })
        .collect()
}

fn new_member(replica: &ComparedReplica<'_>) -> ComparisonMember {
    let unread = MesosView::default();
    let view = replica
        .inspection
        .map_or(&unread, |inspection| &inspection.mesos_view);
    ComparisonMember {
        name: replica.name.to_owned(),
        known: view.certain,
        opens: view.opens,
        status: view.status,
        begin: view.begin,
        end: view.end,
        actions: view.actions,
        begun_at: view.begun_at,
        ..ComparisonMember::default()
    }
}

/// Returns the part of ascending spans from `begin` on.
fn spans_from(spans: &[PositionSpan], begin: u64) -> Vec<PositionSpan> {
    spans
        .iter()
        .filter(|span| span.last >= begin)
        .map(|span| PositionSpan::new(span.first.max(begin), span.last))
        .collect()
}

fn find_unique_positions(
    comparison: &mut ReplicaComparison,
    contents: &[ReplicaContent<'_>],
    begin: u64,
) {
    for (index, (member, own)) in comparison.members.iter_mut().zip(contents).enumerate() {
        let others = contents
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != index)
            .flat_map(|(_, other)| &other.spans);
        let others = union(others.copied().collect());
        let unique = subtract_from_all(&spans_from(&own.learned, begin), &others);
        member.only_here_count = count_positions(&unique);
        member.only_here = limit_spans(unique);
    }
}

fn find_below_quorum(
    comparison: &mut ReplicaComparison,
    contents: &[ReplicaContent<'_>],
    begin: u64,
) {
    let learned = union(
        contents
            .iter()
            .flat_map(|content| &content.learned)
            .copied()
            .collect(),
    );
    // The positions at which the number of replicas changes, in order.
    let mut edges: Vec<(u64, i64)> = Vec::new();
    for span in contents
        .iter()
        .flat_map(|content| spans_from(&content.spans, begin))
    {
        edges.push((span.first, 1));
        if let Some(after) = span.last.checked_add(1) {
            edges.push((after, -1));
        }
    }
    edges.sort_unstable();
    let (mut replicas, mut enough) = (i64::from(comparison.unknown), Vec::new());
    for &[(position, change), (next, _)] in edges.array_windows() {
        replicas += change;
        if next > position && replicas >= i64::from(comparison.quorum) {
            enough.push(PositionSpan::new(position, next - 1));
        }
    }
    let enough = union(enough);
    let lacking = subtract_from_all(&spans_from(&learned, begin), &enough);
    comparison.below_quorum_count = count_positions(&lacking);
    comparison.below_quorum = limit_spans(lacking);
}

/// Finds positions with different values. Truncated positions may differ, because a replica returns a blank for them.
fn find_differences(
    comparison: &mut ReplicaComparison,
    contents: &[ReplicaContent<'_>],
    begin: u64,
) {
    let mut rest: Vec<&[StoredAction]> = contents
        .iter()
        .map(|replica| {
            let truncated = replica
                .actions
                .partition_point(|stored| stored.position() < begin);
            replica.actions.split_at(truncated).1
        })
        .collect();
    let mut different: Vec<u64> = Vec::new();
    while let Some(position) = rest
        .iter()
        .filter_map(|replica| replica.first())
        .map(StoredAction::position)
        .min()
    {
        let values: Vec<Option<&StoredAction>> = rest
            .iter_mut()
            .map(|replica| {
                replica
                    .first()
                    .filter(|stored| stored.position() == position)?;
                replica
                    .split_off_first()
                    .filter(|stored| stored.action.is_learned())
            })
            .collect();
        let mut learned = values.iter().flatten();
        let Some(first) = learned.next() else {
            continue;
        };
        if learned
            .all(|stored| stored.action.kind == first.action.kind && stored.digest == first.digest)
        {
            continue;
        }
        if comparison.differences.len() < DIFFERENCES_MAX {
            let values = values
                .iter()
                .map(|stored| stored.map(describe_value))
                .collect();
            comparison
                .differences
                .push(ValueDifference { position, values });
        }
        different.push(position);
    }
    let spans = spans_of(different);
    comparison.different_count = count_positions(&spans);
    comparison.different = limit_spans(spans);
}

fn describe_value(stored: &StoredAction) -> String {
    match stored.action.kind {
        Some(ActionKind::Append { len }) => {
            format!("append of {len} bytes, {:016x}", stored.digest)
        }
        Some(ActionKind::Nop { tombstone: true }) => "nop with tombstone".to_owned(),
        Some(ActionKind::Nop { tombstone: false }) => "nop".to_owned(),
        Some(ActionKind::Truncate { to }) => format!("truncate to {to}"),
        None => "nothing".to_owned(),
    }
}

/// Predicts each replica's restart by the rules of the recovery protocol.
fn predict_restarts(comparison: &mut ReplicaComparison, auto_initialize: bool) {
    let quorum = comparison.quorum;
    let group = saturating_u32(group_size(quorum as usize));
    let [empty, starting] = [VotingStatus::Empty, VotingStatus::Starting]
        .map(|status| count_members(comparison, |member| starts_as(member, status)));
    let (voting, unknown) = (comparison.voting, comparison.unknown);
    for member in &mut comparison.members {
        member.restart = match member.status {
            _ if !member.known => RestartOutcome::Unknown,
            _ if !member.opens => RestartOutcome::DoesNotStart,
            Some(VotingStatus::Voting) => RestartOutcome::Votes,
            _ if voting >= quorum => RestartOutcome::CatchesUp,
            // An unknown replica may vote, or may be as empty as the others.
            _ if voting + unknown >= quorum && unknown > 0 => RestartOutcome::Unknown,
            Some(VotingStatus::Empty) if auto_initialize && empty + starting >= group => {
                RestartOutcome::InitializesItself
            }
            Some(VotingStatus::Starting) if auto_initialize && starting + voting >= group => {
                RestartOutcome::Votes
            }
            Some(VotingStatus::Empty) if !auto_initialize && empty >= group => {
                RestartOutcome::WaitsForInitialize
            }
            _ => RestartOutcome::StuckForEver,
        };
    }
}

/// Finds replicas with entries that no other replica can restore.
fn find_survivors(comparison: &mut ReplicaComparison) {
    let lacks_quorum = comparison.voting < comparison.quorum;
    let survivors = comparison.members.iter().filter(|member| {
        lacks_quorum && votes(member) && has_entries(member) || member.only_here_count > 0
    });
    comparison.do_not_touch = survivors.map(|member| member.name.clone()).collect();
}

fn add_findings(comparison: &mut ReplicaComparison, ages: &[Option<Staleness>]) {
    let mut findings: Vec<LogFinding> = comparison
        .members
        .iter()
        .zip(ages)
        .filter_map(|(member, age)| stale_finding(member, *age))
        .collect();
    if comparison.different_count > 0 {
        let text = format!(
            "{} with different learned values on different replicas: the log has split, or a value was damaged and given a new checksum",
            describe_with_count(comparison.different_count, &comparison.different)
        );
        findings
            .push(LogFinding::damage("values-differ", text).with_positions(&comparison.different));
    }
    if comparison.below_quorum_count > 0 && comparison.members.len() > 1 {
        let text = format!(
            "{} learned and held by fewer than {} replicas, although a quorum accepted each: disks were lost, replaced or initialized",
            describe_with_count(comparison.below_quorum_count, &comparison.below_quorum),
            comparison.quorum
        );
        findings.push(
            LogFinding::damage("below-quorum", text).with_positions(&comparison.below_quorum),
        );
    }
    findings.extend(blank_quorum_finding(comparison));
    if comparison
        .members
        .iter()
        .any(|member| member.restart == RestartOutcome::StuckForEver)
    {
        let text = format!(
            "{} of {} replicas vote, but {} are needed: if you start the group now, it never elects a leader",
            comparison.voting,
            comparison.members.len(),
            comparison.quorum
        );
        findings.push(LogFinding::damage("restart-stuck", text));
    }
    if comparison.ends_apart > 0 {
        let text = format!(
            "the ends are {} positions apart: normal if a replica was down for a while, otherwise entries are lost",
            comparison.ends_apart
        );
        findings.push(LogFinding::info("ends-apart", text));
    }
    let group = group_size(comparison.quorum as usize);
    if comparison.members.len() != group {
        let text = format!(
            "{} replicas with a quorum of {}: the recovery protocol assumes {group}",
            comparison.members.len(),
            comparison.quorum,
        );
        findings.push(LogFinding::warning("group-size", text));
    }
    LogFinding::sort(&mut findings);
    comparison.findings = findings;
}

/// Reports a quorum of replicas without entries, if others have some.
fn blank_quorum_finding(comparison: &ReplicaComparison) -> Option<LogFinding> {
    let (filled, others): (Vec<&ComparisonMember>, Vec<&ComparisonMember>) = comparison
        .members
        .iter()
        .partition(|member| has_entries(member));
    let blank: Vec<&ComparisonMember> = others.into_iter().filter(|member| votes(member)).collect();
    if saturating_u32(blank.len()) < comparison.quorum || filled.is_empty() {
        return None;
    }
    let names: Vec<&str> = filled.iter().map(|member| member.name.as_str()).collect();
    let (names, count) = (names.join(", "), blank.len());
    let begun = blank.iter().map(|member| member.begun_at);
    // `None` if one of them does not begin after an older log.
    if let Some(first_position) = begun.clone().min().flatten()
        && filled
            .iter()
            .all(|member| member.end.is_some_and(|end| end < first_position))
    {
        let text = format!(
            "{count} replicas begin at position {first_position}, beyond the end of {names}: a restore has begun, but no backup is committed yet. The old entries cannot return through an election. Do not copy them to the others"
        );
        return Some(LogFinding::warning("begun-anew", text));
    }
    let text = format!(
        "{count} initialized replicas without entries are a quorum: they can elect a leader that starts at position {}, and the entries of {names} are then lost without a warning",
        begun.max().flatten().unwrap_or(0)
    );
    Some(LogFinding::damage("quorum-of-blanks", text))
}

/// Reports a replica that is older than the restore.
fn stale_finding(member: &ComparisonMember, age: Option<Staleness>) -> Option<LogFinding> {
    let (severity, danger) = match age? {
        Staleness::Dangerous => (
            FindingSeverity::Damage,
            "at the next election, its old state can replace the restored one",
        ),
        Staleness::Behind => (
            FindingSeverity::Warning,
            "it ends long before the others begin: if it is elected, it fills the positions between them one by one",
        ),
        Staleness::Holes(_) => (
            FindingSeverity::Warning,
            "if it is elected, it fills its holes one by one, and Aurora is down meanwhile",
        ),
        Staleness::Harmless => (
            FindingSeverity::Warning,
            "it ends before the others begin, and cannot bring its state back",
        ),
        // The logs do not show whether it is older.
        Staleness::Unclear => return None,
    };
    let text = format!(
        "{} is older than the restore: {danger}. Rename its log directory, and start it without a log: it copies the log from the others",
        member.name
    );
    Some(LogFinding::new("older-than-restore", severity, text))
}
