//! Finds out what a real replica would load from a directory, and which losses it would not report.
//!
//! This follows Mesos's own code: it parses every value that LevelDB returns, ignores keys, and does not notice
//! if LevelDB stops with an error. [`Salvage`] lists what is really in the files, so that silent losses become
//! findings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::content::{self, LogContent, LogSnapshot, ReplayOutcome};
use super::finding::{FindingSeverity, Findings, LogFinding, limit_spans};
use super::leveldb::{self, DbFileKind, LevelDbVersion, OpenedDb, ValueReader, is_kind, open};
use super::loader::{LoadedActions, ReplicaLoader, StoredAction};
use super::positions::{PositionSpan, count_positions, describe_with_count, spans_of, union};
use super::readable::{self, Losses};
use super::record::VotingStatus;
use super::task_index::TaskIndex;
use text::directory::{DirError, DirSource, FileEntry};

/// The view of a real replica after it opened the directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MesosView {
    /// Whether it starts.
    pub opens: bool,
    /// Its error message if it does not start.
    pub error: Option<String>,
    /// False if we could not read something that the replica's user may be able to read.
    pub certain: bool,
    /// Its status; `None` when it does not open.
    pub status: Option<VotingStatus>,
    /// Highest promised proposal.
    pub promised: Option<u64>,
    /// First position after truncation.
    pub begin: Option<u64>,
    /// Highest position.
    pub end: Option<u64>,
    /// The position at which a new log was started after an older one; unknown after the next truncation.
    #[serde(default)]
    pub begun_at: Option<u64>,
    /// Positions of `begin..=end` without an entry. A blank log has one: position 0.
    pub holes: Option<u64>,
    /// Positions that are written or promised but not learned.
    pub unlearned: Option<u64>,
    /// The holes; at most 64.
    pub hole_spans: Vec<PositionSpan>,
    /// The unlearned positions; at most 64 spans.
    pub unlearned_spans: Vec<PositionSpan>,
    /// Actions that it would hold, learned or not.
    pub actions: u64,
}

impl MesosView {
    /// Counts the actions that a leader wrote. The first action of a log that begins after an older one does
    /// not count.
    pub fn written_actions(&self) -> u64 {
        self.actions
            .saturating_sub(u64::from(self.begun_at.is_some()))
    }
}

/// The real contents of the files, even if a replica would ignore them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Salvage {
    /// Status in the newest metadata record.
    pub status: Option<VotingStatus>,
    /// Its promise.
    pub promised: Option<u64>,
    /// Positions with an intact, learned action, in at most 64 spans.
    pub learned_spans: Vec<PositionSpan>,
    /// How many positions are learned.
    pub learned: u64,
    /// Highest position found.
    pub end: Option<u64>,
    /// Positions in the files that the replica would ignore.
    pub hidden_spans: Vec<PositionSpan>,
    /// How many those are.
    pub hidden: u64,
    /// First position after truncation, according to all files.
    #[serde(default)]
    pub begin: Option<u64>,
    /// The state that a scheduler would get from a new log that is built from these files; absent if a replica sees
    /// all entries anyway.
    #[serde(default)]
    pub replay: Option<ReplayOutcome>,
}

impl Salvage {
    /// Returns whether a new log built from these files has a state, although a replica would not see all of
    /// it.
    pub fn has_state(&self) -> bool {
        self.replay.is_some_and(ReplayOutcome::has_state)
    }
}

/// The serializable result, for journals, reports and other machines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplicaSummary {
    /// The directory.
    pub path: String,
    /// Whether the directory exists.
    pub exists: bool,
    /// Number of files.
    pub files: u64,
    /// Bytes in all files.
    pub bytes: u64,
    /// The state that the real replica would restore.
    pub mesos_view: MesosView,
    /// The contents of the files, even if a replica ignores them.
    pub salvage: Salvage,
    /// Aurora's entries, as the replica sees them.
    pub content: LogContent,
    /// Findings, the most serious first.
    pub findings: Vec<LogFinding>,
}

impl ReplicaSummary {
    /// Returns the highest severity of all findings.
    pub fn worst_severity(&self) -> Option<FindingSeverity> {
        self.findings.iter().map(|finding| finding.severity).max()
    }

    /// Returns whether a scheduler can start with this state.
    pub fn is_usable(&self) -> bool {
        self.content.replay.has_state()
            && self.mesos_view.opens
            && !self.has_finding("snapshot-missing")
    }

    /// Returns whether a replica that starts here would delete, ignore or fail to read data that can still be
    /// read.
    pub fn start_loses_data(&self) -> bool {
        self.salvage.hidden > 0
    }

    /// Returns the first finding with this code.
    pub fn finding(&self, code: &str) -> Option<&LogFinding> {
        self.findings.iter().find(|finding| finding.code == code)
    }

    /// Returns whether there is a finding with this code.
    pub fn has_finding(&self, code: &str) -> bool {
        self.finding(code).is_some()
    }

    /// Returns the first finding that is damage.
    pub fn first_damage(&self) -> Option<&LogFinding> {
        self.findings.iter().find(|finding| finding.is_damage())
    }

    /// Returns whether the replica has this snapshot, or a gap in its place.
    pub(crate) fn may_have_had_snapshot(&self, snapshot: &LogSnapshot) -> bool {
        let mut holes = self.mesos_view.hole_spans.iter();
        holes.any(|span| span.contains(snapshot.positions.first))
            || self.content.snapshots.contains(snapshot)
    }
}

/// The result for one directory.
#[derive(Debug, Default)]
pub struct ReplicaInspection {
    /// The serializable part.
    pub summary: ReplicaSummary,
    tasks: TaskIndex,
    actions: Vec<StoredAction>,
    hidden: Vec<StoredAction>,
    spare: Vec<StoredAction>,
    losses: Losses,
}

impl std::ops::Deref for ReplicaInspection {
    type Target = ReplicaSummary;

    fn deref(&self) -> &ReplicaSummary {
        &self.summary
    }
}

impl ReplicaInspection {
    /// The tasks of a scheduler that replayed this log.
    pub fn tasks(&self) -> &TaskIndex {
        &self.tasks
    }

    /// The actions that a real replica would have, ascending by position.
    pub fn actions(&self) -> &[StoredAction] {
        &self.actions
    }

    /// Actions in the files that a real replica would ignore, ascending by position; all of them if it cannot
    /// open the log.
    pub fn hidden_actions(&self) -> &[StoredAction] {
        &self.hidden
    }

    /// Every action with a correct checksum, in any order. A position may have several.
    pub(super) fn intact_actions(&self) -> impl Iterator<Item = &StoredAction> {
        let visible = self.actions.iter().filter(|stored| stored.is_intact);
        visible.chain(&self.spare)
    }

    /// What the files show of entries that cannot be read.
    pub(super) const fn losses(&self) -> &Losses {
        &self.losses
    }

    /// Passes a description of every position in `range` to `each`, ascending, and returns the totals. Reads the source
    /// again.
    pub fn describe_positions(
        &self,
        source: &dyn DirSource,
        range: PositionSpan,
        each: &mut dyn FnMut(content::PositionInfo),
    ) -> LogContent {
        content::read(actions_in(&self.actions, range), source, Some(each)).0
    }

    /// Does the same for positions that the replica ignores.
    pub fn describe_hidden_positions(
        &self,
        source: &dyn DirSource,
        range: PositionSpan,
        each: &mut dyn FnMut(content::PositionInfo),
    ) {
        content::read(actions_in(&self.hidden, range), source, Some(each));
    }

    /// Reads the bytes of an APPEND again; `None` for other actions, or if the file has changed.
    pub fn payload(&self, source: &dyn DirSource, stored: &StoredAction) -> Option<Vec<u8>> {
        stored.payload(&mut ValueReader::new(source))
    }
}

fn actions_in(
    actions: &[StoredAction],
    range: PositionSpan,
) -> impl Iterator<Item = &StoredAction> {
    actions
        .iter()
        .filter(move |stored| range.contains(stored.position()))
}

/// Inspects a directory as the LevelDB of Mesos 1.3 and later would open it.
pub fn inspect(source: &dyn DirSource) -> ReplicaInspection {
    inspect_as(source, LevelDbVersion::Leveldb119)
}

/// How often a changing directory is read. A running replica turns a write-ahead log into a table only from
/// time to time.
const ATTEMPTS_MAX: u32 = 6;

/// Inspects a directory as a given library would open it. If files appear or disappear meanwhile, it reads
/// everything again.
pub fn inspect_as(source: &dyn DirSource, profile: LevelDbVersion) -> ReplicaInspection {
    let mut changed_earlier: Vec<String> = Vec::new();
    let mut attempts = 0;
    loop {
        attempts += 1;
        let (mut inspection, listing) = read_once(source, profile);
        let summary = &mut inspection.summary;
        let new_listing = source.list().unwrap_or_default();
        let changed = if summary.exists {
            changed_files(&listing, &new_listing)
        } else {
            Vec::new()
        };
        if !changed.is_empty() && attempts < ATTEMPTS_MAX {
            changed_earlier = changed;
            continue;
        }
        let findings = &mut summary.findings;
        if !changed.is_empty() {
            // Files from different moments do not match. Only findings about unchanged tables stay valid.
            findings.retain(|finding| {
                listing.iter().any(|file| {
                    finding.file.as_deref() == Some(&file.name)
                        && is_kind(&file.name, DbFileKind::Table)
                        && new_listing.contains(file)
                })
            });
            let text = format!(
                "files kept changing while they were read ({ATTEMPTS_MAX} attempts): {}",
                changed.join(", ")
            );
            findings.push(LogFinding::warning("directory-changing", text));
            summary.mesos_view.error = None;
            summary.mesos_view.opens = true;
            mark_uncertain(summary);
        } else if !changed_earlier.is_empty() {
            let text = format!(
                "files changed while they were read ({}), so everything was read again",
                changed_earlier.join(", ")
            );
            findings.push(LogFinding::info("read-again", text));
        }
        if let Some(log) = growing_wal(&listing, &new_listing).filter(|_| changed.is_empty()) {
            // The replica was writing at its end.
            inspection.losses.is_end_damaged = false;
            summary.findings.retain(|finding| {
                finding.code != "wal-torn" || finding.file.as_deref() != Some(&log)
            });
            let text = format!(
                "{log} grew while it was read: a replica is writing, and newer entries are not shown"
            );
            summary
                .findings
                .push(LogFinding::info("log-grew", text).in_file(&log));
        }
        LogFinding::sort(&mut summary.findings);
        return inspection;
    }
}

/// Findings that something is missing: they are only valid if the whole directory was read.
const ABSENCE_CODES: [&str; 12] = [
    "positions-lost",
    "positions-locked-in",
    "status-lost",
    "metadata-lost",
    "not-initialized",
    "blank",
    "holes",
    "unlearned",
    "frame-aborted",
    "chunk-orphaned",
    "snapshot-incomplete",
    "snapshot-missing",
];

/// Marks everything as unknown that was not read, or not read at the same moment.
fn mark_uncertain(summary: &mut ReplicaSummary) {
    let view = &mut summary.mesos_view;
    view.certain = false;
    (view.holes, view.unlearned) = (None, None);
    view.hole_spans.clear();
    view.unlearned_spans.clear();
    if view.status == Some(VotingStatus::Empty) {
        (view.status, view.promised) = (None, None);
    }
    summary.salvage.hidden = 0;
    summary.salvage.hidden_spans.clear();
    summary
        .findings
        .retain(|finding| !ABSENCE_CODES.contains(&finding.code.as_str()));
}

/// Returns the names of log files that changed since they were listed. A write-ahead log may grow, but a
/// manifest that grew lists other tables.
fn changed_files(before: &[FileEntry], now: &[FileEntry]) -> Vec<String> {
    let changed = before.iter().filter(|file| {
        !now.iter()
            .any(|other| other == *file || has_grown(file, other))
    });
    let new = now
        .iter()
        .filter(|file| !before.iter().any(|other| other.name == file.name));
    let names = changed.chain(new).map(|file| &file.name);
    names
        .filter(|name| is_part_of_log(name))
        .take(8)
        .cloned()
        .collect()
}

/// Returns whether a replica needs this file. It does not read its text log, and only locks `LOCK`.
fn is_part_of_log(name: &str) -> bool {
    !matches!(name, "LOG" | "LOG.old" | "LOCK") && leveldb::parse_file_name(name).is_some()
}

/// Returns whether this write-ahead log has become longer.
fn has_grown(before: &FileEntry, now: &FileEntry) -> bool {
    now.name == before.name && now.len > before.len && is_kind(&now.name, DbFileKind::Wal)
}

/// Returns the name of a write-ahead log that has become longer.
fn growing_wal(before: &[FileEntry], now: &[FileEntry]) -> Option<String> {
    before
        .iter()
        .find(|file| now.iter().any(|other| has_grown(file, other)))
        .map(|file| file.name.clone())
}

/// Code of the finding for a directory that has files, but no log.
pub const NOT_A_LOG: &str = "not-a-log";
/// Directory that every new ext file system contains.
pub const LOST_AND_FOUND: &str = "lost+found";

/// Reads the directory once. Also returns the list of files that was used.
fn read_once(
    source: &dyn DirSource,
    profile: LevelDbVersion,
) -> (ReplicaInspection, Vec<FileEntry>) {
    let mut findings = Findings::default();
    let mut inspection = ReplicaInspection::default();
    let summary = &mut inspection.summary;
    summary.path = source.path().to_owned();
    summary.exists = true;
    summary.mesos_view.certain = true;
    let listing = match source.list() {
        Ok(listing) => listing,
        Err(error) => {
            report_unlistable(summary, &error, &mut findings);
            summary.findings = findings.finish();
            return (inspection, Vec::new());
        }
    };
    summary.files = listing.len() as u64;
    summary.bytes = listing
        .iter()
        .fold(0, |sum: u64, file| sum.saturating_add(file.len));
    if !listing.is_empty()
        && listing.iter().all(|file| {
            leveldb::parse_file_name(&file.name).is_none() && file.name != LOST_AND_FOUND
        })
    {
        findings.push(LogFinding::warning(
            NOT_A_LOG,
            "no log files here: is the path right? A replica that starts here creates an empty log",
        ));
    }
    let mut loader = ReplicaLoader::default();
    // Aurora's entries are read in the same pass. If positions are unordered, they are read again.
    let mut reader = content::ContentReader::new(source);
    let db = open(
        source,
        &listing,
        profile,
        &mut findings,
        &mut |entry, is_visible, value| {
            if let Some(stored) = loader.visit(entry, is_visible) {
                reader.read_action(stored, value);
            }
        },
    );
    let is_final = loader.is_final();
    let (loaded, salvage) =
        loader.finish(db.error.as_deref(), &mut summary.mesos_view, &mut findings);
    let LoadedActions {
        visible: actions,
        hidden,
        spare,
    } = loaded;
    summary.salvage = salvage;
    findings.add_hidden_positions(&summary.salvage.hidden_spans);
    add_findings(&db, summary, &mut findings);
    let begin = summary.mesos_view.begin.unwrap_or(0);
    let (content, tasks, content_findings) = if is_final {
        reader.finish()
    } else {
        content::read(
            actions.iter().filter(|stored| stored.position() >= begin),
            source,
            None,
        )
    };
    findings.append(content_findings);
    // Entries before the beginning are truncated only if a snapshot at the beginning replaces them, or if there
    // were none.
    let is_truncated = begin > 1 && summary.mesos_view.begun_at.is_none();
    let has_snapshot = !matches!(
        content.replay,
        ReplayOutcome::TransactionsOnly | ReplayOutcome::NoopsOnly | ReplayOutcome::Blank
    );
    if is_truncated && !has_snapshot && content.undecodable == 0 && content.unread == 0 {
        let text = "everything before this position was truncated, and the snapshot that belongs here is missing: a \
                    scheduler starts without that state, and reports no error";
        findings.push(
            LogFinding::damage("snapshot-missing", text)
                .with_positions(&[PositionSpan::single(begin)]),
        );
    }
    summary.content = content;
    summary.findings = findings.finish();
    if db.is_uncertain {
        mark_uncertain(summary);
    }
    (inspection.tasks, inspection.actions, inspection.hidden) = (tasks, actions, hidden);
    inspection.spare = spare;
    add_salvage(&mut inspection, source, &db);
    (inspection, listing)
}

/// Notes what a new log that is built from these files would have, and what it would lack.
fn add_salvage(inspection: &mut ReplicaInspection, source: &dyn DirSource, db: &OpenedDb) {
    let all = readable::best_actions(inspection.intact_actions());
    let begin = readable::truncation_point(all.values().copied());
    let learned = all.values().filter(|stored| stored.action.is_learned());
    let learned = spans_of(learned.map(|stored| stored.position()));
    let replay = (!inspection.hidden.is_empty()).then(|| {
        let kept = all.range(begin..);
        let has_beginning = kept
            .clone()
            .next()
            .is_some_and(|(at, _)| *at <= begin.max(1));
        match content::read(kept.map(|(_, stored)| *stored), source, None)
            .0
            .replay
        {
            // Transactions need the entries before them.
            ReplayOutcome::TransactionsOnly if !has_beginning => ReplayOutcome::EmptyByLoss,
            replay => replay,
        }
    });
    // A promise alone also shows that a table's last key was read.
    let highest = inspection
        .intact_actions()
        .map(StoredAction::position)
        .max();
    let reached = db
        .end
        .listed
        .filter(|listed| Some(*listed) > highest && *listed > 0);
    let in_bad_blocks = inspection.actions.iter().chain(&inspection.hidden);
    let damaged = in_bad_blocks
        .filter(|stored| !stored.is_intact)
        .map(|stored| PositionSpan::single(stored.position()));
    let damage = inspection
        .findings
        .iter()
        .filter(|finding| finding.is_damage());
    let at_risk = damage.flat_map(|finding| finding.positions.iter().copied());
    let losses = Losses {
        damaged: union(damaged.chain(at_risk).collect()),
        reached,
        is_end_damaged: db.end.may_be_lost(all.keys().next_back().copied()),
    };
    let has_actions = !all.is_empty();
    inspection.losses = losses;
    let salvage = &mut inspection.summary.salvage;
    salvage.begin = has_actions.then_some(begin);
    salvage.learned = count_positions(&learned);
    salvage.learned_spans = limit_spans(learned);
    salvage.replay = replay;
}

/// Handles a directory that does not exist or cannot be read.
fn report_unlistable(summary: &mut ReplicaSummary, error: &DirError, findings: &mut Findings) {
    let view = &mut summary.mesos_view;
    if matches!(error, DirError::NotFound | DirError::NoParent) {
        summary.exists = false;
        view.opens = true;
        view.status = Some(VotingStatus::Empty);
        (view.promised, view.begin, view.end) = (Some(0), Some(0), Some(0));
        (view.holes, view.unlearned) = (Some(1), Some(0));
        view.hole_spans = vec![PositionSpan::single(0)];
        let text = if *error == DirError::NoParent {
            "neither this directory nor its parent exists: is the path right? A scheduler creates both and starts \
             with an EMPTY replica, without an error"
        } else {
            "this directory does not exist: a scheduler that starts here creates an EMPTY replica, without an error"
        };
        findings.push(LogFinding::damage("directory-missing", text));
        return;
    }
    view.error = Some(format!(
        "IO error: {}/LOCK: {}",
        summary.path,
        error.os_message()
    ));
    view.certain = *error == DirError::NotADirectory;
    findings.push(LogFinding::warning(
        "directory-unreadable",
        format!("the directory cannot be listed: {error}"),
    ));
}

/// Adds findings about data that a replica would lose or ignore, and other facts about a log that opens.
fn add_findings(db: &OpenedDb, summary: &ReplicaSummary, findings: &mut Findings) {
    let (view, salvage) = (&summary.mesos_view, &summary.salvage);
    if salvage.hidden > 0 {
        let (code, what) = if view.opens {
            (
                "positions-lost",
                "a replica that opens this directory ignores them, without an error",
            )
        } else {
            (
                "positions-locked-in",
                "readable, but no replica can open the log",
            )
        };
        let text = format!(
            "{} in the files: {what}",
            describe_with_count(salvage.hidden, &salvage.hidden_spans)
        );
        findings.push(LogFinding::damage(code, text).with_positions(&salvage.hidden_spans));
    }
    if !view.opens {
        return;
    }
    match (view.status, salvage.status) {
        (Some(VotingStatus::Empty), Some(status)) if status != VotingStatus::Empty => {
            let text = format!(
                "the files say {status}, but a replica that opens this directory becomes EMPTY"
            );
            findings.push(LogFinding::damage("status-lost", text));
        }
        (Some(VotingStatus::Empty), _) if view.actions > 0 => {
            let text = "there are entries, but no metadata: the replica becomes EMPTY and does not vote, and \
                        `mesos-log initialize` would accept it";
            findings.push(LogFinding::damage("metadata-lost", text));
        }
        _ => {}
    }
    if db.is_new && summary.files == 0 {
        findings.push(LogFinding::damage(
            "directory-empty",
            "the directory is empty: a replica here starts as EMPTY",
        ));
    }
    add_status_findings(view, salvage, findings);
    add_position_findings(view, findings);
}

fn add_status_findings(view: &MesosView, salvage: &Salvage, findings: &mut Findings) {
    let finding = match view.status {
        Some(VotingStatus::Empty) if view.actions == 0 && salvage.hidden == 0 => {
            LogFinding::warning(
                "not-initialized",
                "EMPTY and without entries: never initialized, or wiped",
            )
        }
        Some(VotingStatus::Starting) => {
            LogFinding::warning("status-starting", "STARTING: it does not vote")
        }
        Some(VotingStatus::Recovering) => LogFinding::warning(
            "status-recovering",
            "RECOVERING: it was copying from the others when it stopped. Start its scheduler next to a voting \
             quorum, and it continues",
        ),
        Some(VotingStatus::Voting) if view.written_actions() == 0 => {
            LogFinding::info("blank", "initialized and VOTING, but without entries")
        }
        _ => return,
    };
    findings.push(finding);
}

fn add_position_findings(view: &MesosView, findings: &mut Findings) {
    if let Some(position) = view.begun_at {
        let text = format!(
            "a new log was started at position {position}: an older replica that ends before it cannot bring its old state \
             back"
        );
        findings.push(
            LogFinding::info("begun-anew", text).with_positions(&[PositionSpan::single(position)]),
        );
    }
    if let Some(count @ 1..) = view.unlearned {
        let unlearned = describe_with_count(count, &view.unlearned_spans);
        let text = format!("{unlearned} written but not learned; the next leader completes them");
        findings.push(LogFinding::info("unlearned", text).with_positions(&view.unlearned_spans));
    }
    if let Some(count @ 1..) = view.holes
        && view.actions > 0
    {
        let holes = describe_with_count(count, &view.hole_spans);
        let text = format!("{holes} missing: this replica was down, or is damaged");
        findings.push(LogFinding::warning("holes", text).with_positions(&view.hole_spans));
    }
}
