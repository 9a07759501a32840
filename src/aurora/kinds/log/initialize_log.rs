//! `initialize_log`: creates an empty log that votes, with `mesos-log` or, if that is not installed, by writing
//! the files.
//!
//! The files are byte for byte those of `mesos-log initialize`. `CURRENT` is written last, so that an
//! interrupted write leaves a directory that still counts as empty. A log that begins after an older one
//! is always written here, because `mesos-log` cannot create it.
//!
//! The directory must be empty. The only exception is exactly the log that this action would create: a
//! configuration manager may have initialized it in the meantime. This action never empties a directory.

use crate::{Replica, ReplicaStatus, log::restored_log, outputs::ReplicaOutputs};
use actions::{
    foreign_data::DataOwner,
    kinds::{Files, files::with_mode},
    needs::{self, Need},
    prelude::*,
    program::command_line,
};
use hosts::{
    Attributes, HostError, PathKind, ProgramEnd, Run, Stat, TreeEntry, is_aside_or_lost_found,
    parent_dir, without_final_slash,
};
use logs::replog::{
    FindingSeverity, FirstPosition, VotingStatus, files_beginning_at, initialized_files, inspect,
    verdict::describe_replica,
};
use text::digest::sha256_hex;

/// The value of `begin` for a log that begins at the start.
const AT_THE_START: &str = "none";

fields! {
    /// Creates a replica's log in `path`, which must be empty or missing. The replica votes (VOTING) and has no entries.
    /// With `log`, it gets the log that `rebuilt_log` built, the same bytes on every host. Output `begin`: its first
    /// position.
    pub struct InitializeLog {
        /// The directory.
        pub path: Text,
        /// The `mesos-log` program, or `none` if it is not installed. Firstlight then writes the same bytes itself.
        pub with: Text,
        /// The user that runs `mesos-log` and owns the files.
        pub user: Text,
        /// The first position, the same on every host. Use `new_begin` of a `verdict` about the old log: it lies beyond the
        /// old log, so that no returning replica can restore its old state. Without it, or with `none`, the log begins at
        /// the start. A later position needs `with: none`, because `mesos-log` cannot set one.
        pub begin: Option<Text> = default,
    }
}

outputs! {
    struct Outputs {
        begin: u64,
    }
}

impl InitializeLog {
    /// Returns the first position of the log, or `None` for the start. A text that is no position is an error.
    pub fn position(&self) -> Result<Option<u64>, String> {
        match self.begin.as_ref().map(|begin| begin.as_str().trim()) {
            None | Some(AT_THE_START) => Ok(None),
            Some(text) => text
                .parse()
                .map(Some)
                .map_err(|_| format!("`{text}` is neither a position nor `none`")),
        }
    }
}

impl Spec for InitializeLog {
    fn change(&self) -> Option<ChangeSpec> {
        Some(ChangeSpec::new("creates a new log"))
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn owned_path(&self) -> Option<&Text> {
        Some(&self.path)
    }

    fn predicted_outputs(&self) -> Value {
        let begin = self.position().map(Option::unwrap_or_default);
        begin.map_or(Value::Null, |begin| Outputs { begin }.into())
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let is_literal = self
            .begin
            .as_ref()
            .is_some_and(|begin| !begin.as_str().contains("{{"));
        if let Err(why) = self.position()
            && is_literal
        {
            checker.report(&path.key("begin"), why, None);
        }
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.path, ValueFormat::Path)]
    }

    fn describe(&self) -> String {
        let Self {
            path, with, user, ..
        } = self;
        match &self.begin {
            Some(begin) if begin.0 != AT_THE_START => {
                format!("write a log that begins at position {begin} to {path} as {user}")
            }
            _ if with.0 == NO_PROGRAM => format!("write an initialized log to {path} as {user}"),
            _ => format!("run as {user}: {with} initialize --path={path}"),
        }
    }
}

/// Value of the program if it is not installed.
const NO_PROGRAM: &str = "none";
/// Maximum number of names to read from a directory that must be empty; some names make a better message.
const NAMES_MAX: usize = 1_000;
/// Mode of the files and of a new directory.
pub(crate) const FILE_MODE: u32 = 0o644;
const DIR_MODE: u32 = 0o755;

impl ActionImpl for InitializeLog {
    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let dir = context.directory(self.path.as_str()).await?;
        let path = dir.real();
        let begin = requested_begin(self).map_err(ActionError::Refused)?;
        let result = match require_empty(context, path).await {
            Ok(()) if begin.is_some() || self.with.0 == NO_PROGRAM => {
                write_new_log(context, self, path, begin).await
            }
            Ok(()) => run_mesos_log(context, self, path).await,
            Err(error) => Err(error),
        };
        let report = match result {
            Err(error @ (ActionError::Refused(_) | ActionError::Failed(_))) => {
                let Some(existing) = report_if_initialized(context, self, begin).await else {
                    return Err(error);
                };
                context.sink.note(&existing.seen);
                existing
            }
            result => result?,
        };
        let begin = begin.map_or(0, FirstPosition::position);
        Ok(report.with_outputs(Outputs { begin }.into()))
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        let begin = requested_begin(self).map_err(ActionError::Failed)?;
        let would = match check_feasible(context, self).await {
            Ok(()) => describe_plan(self, begin),
            Err(error) => format!(
                "change nothing: {}",
                report_if_initialized(context, self, begin)
                    .await
                    .ok_or(error)?
                    .seen
            ),
        };
        Ok(Some(feasible(format!("would {would}"))))
    }

    async fn data_owner(
        &self,
        context: &Context<'_>,
        from: &str,
        to: &str,
    ) -> Result<DataOwner, ActionError> {
        restored_log::inspect_destination(
            context,
            from,
            to,
            without_final_slash(self.path.as_str()),
        )
        .await
    }
}

fn moves_aside(kind: &Kind, path: &str) -> bool {
    matches!(kind.get(), Some(Files::MoveAside { path: moved, .. }) if without_final_slash(moved.as_str()) == path)
}

/// Refuses the request if it cannot succeed after the earlier actions.
async fn check_feasible(context: &Context<'_>, action: &InitializeLog) -> Result<(), ActionError> {
    let dir = context.directory(action.path.as_str()).await?;
    let path = dir.real();
    if !context.earlier_actions.is_some_and(|before| {
        before
            .on_host(context.host_name)
            .any(|kind| moves_aside(kind, without_final_slash(action.path.as_str())))
    }) {
        require_empty(context, path).await?;
    }
    if action.with.as_str() != NO_PROGRAM && matches!(requested_begin(action), Ok(None)) {
        needs::require(
            context,
            &[
                Need::Program(action.with.as_str()),
                Need::Libraries(action.with.as_str()),
                Need::RunAs(action.user.as_str()),
            ],
        )
        .await?;
    }
    // A directory that replaces another one gets its owner, a new one the owner of its parent.
    let stat = match context.stat(path).await? {
        Some(stat) => stat,
        None => stat_parent(context, path).await?,
    };
    require_owner(path, &stat, &action.user)
}

pub(crate) async fn stat_parent(context: &Context<'_>, path: &str) -> Result<Stat, ActionError> {
    let parent = parent_dir(path);
    let stat = context.stat_target(parent).await?;
    stat.ok_or_else(|| HostError::NotFound(parent.to_owned()).into())
}

/// Returns where the log must begin, if not at the start.
fn requested_begin(action: &InitializeLog) -> Result<Option<FirstPosition>, String> {
    action
        .position()?
        .map(FirstPosition::new)
        .transpose()
        .map_err(error_text)
}

fn describe_plan(action: &InitializeLog, begin: Option<FirstPosition>) -> String {
    let InitializeLog { path, user, .. } = action;
    if let Some(begin) = begin.map(FirstPosition::position) {
        return format!(
            "write the files of a log that begins at position {begin} to {path}, owned by {user}"
        );
    }
    if action.with.as_str() == NO_PROGRAM {
        return format!("write the files of an initialized log to {path}, owned by {user}");
    }
    format!(
        "run as {user}: {} initialize {}",
        quoted(action.with.as_str()),
        quoted(&format!("--path={path}"))
    )
}

/// `mesos-log` treats a database that was opened but never initialized like an empty directory.
async fn require_empty(context: &Context<'_>, path: &str) -> Result<(), ActionError> {
    let Some(existing) = context.stat(path).await? else {
        return Ok(());
    };
    if existing.kind != PathKind::Directory {
        return refused(format!("{path} is not a directory"));
    }
    let source = context.host.open_directory(path);
    let read = tokio::task::spawn_blocking(move || inspect(&*source).summary).await;
    let existing =
        read.map_err(|error| ActionError::Failed(format!("could not read {path}: {error}")))?;
    let (view, salvage) = (&existing.mesos_view, &existing.salvage);
    let is_blank = view.certain && view.status == Some(VotingStatus::Empty) && view.actions == 0;
    let is_damaged = existing.findings.iter().any(|finding| {
        finding.severity == FindingSeverity::Damage
            && !matches!(
                finding.code.as_str(),
                "directory-empty" | "directory-missing"
            )
    });
    if is_blank && !is_damaged && salvage.hidden == 0 && salvage.status.is_none() {
        return Ok(());
    }
    refused(format!(
        "the log in {path} is not empty ({}): rename it first",
        describe_replica(&existing)
    ))
}

/// Returns a message if another program has already created exactly this log.
async fn report_if_initialized(
    context: &Context<'_>,
    action: &InitializeLog,
    begin: Option<FirstPosition>,
) -> Option<Report> {
    let position = begin.map_or_else(|| "none".to_owned(), |begin| begin.position().to_string());
    let expected = Replica {
        status: Some(ReplicaStatus::Voting),
        blank: true,
        begins: Some(Text::from(position)),
        unlocked: true,
        sound: true,
        owner: Some(action.user.clone()),
        ..Replica::at(action.path.as_str())
    };
    let report = Probe::check(&expected, context)
        .await
        .ok()
        .filter(|report| report.finding == Finding::Holds)?;
    let promised = ReplicaOutputs::read(&report.outputs)
        .summary?
        .mesos_view
        .promised?;
    (promised == begin.map_or(0, FirstPosition::promised)).then(|| {
        Report::passes(format!(
            "another program has already initialized the log in {path}, with the same result: VOTING, blank, owned \
             by {user}. Nothing was written. STOP THAT PROGRAM (Puppet, Chef, a cron job) until the restore is over, \
             or it may initialize a log again",
            path = action.path,
            user = action.user
        ))
    })
}

/// Leaves an empty directory, if its replica cannot vote or has never been used. Refuses any other log.
pub(crate) async fn remove_unused_log(
    context: &Context<'_>,
    path: &Text,
    user: &Text,
) -> Result<(), ActionError> {
    let action = InitializeLog {
        path: path.clone(),
        with: NO_PROGRAM.into(),
        user: user.clone(),
        begin: None,
    };
    let dir = context.directory(path.as_str()).await?;
    let path = dir.real();
    if list_entries(context, path).await?.is_empty() {
        return Ok(());
    }
    remove_blank_log(context, &action, path).await?;
    require_empty(context, path).await?;
    remove_entries(context, path).await
}

/// Removes an empty log that another program has created, to make space for a recovered one.
async fn remove_blank_log(
    context: &Context<'_>,
    action: &InitializeLog,
    path: &str,
) -> Result<(), ActionError> {
    if report_if_initialized(context, action, None).await.is_none() {
        return Ok(());
    }
    context.sink.note(&format!(
        "another program has initialized a blank log in {path}. Firstlight replaces it. STOP THAT PROGRAM (Puppet, \
         Chef, a cron job) until the session is over"
    ));
    remove_entries(context, path).await
}

/// Only the database's own files were proved blank, so anything else stays.
async fn remove_entries(context: &Context<'_>, path: &str) -> Result<(), ActionError> {
    let mut entries = list_entries(context, path).await?;
    entries.retain(|entry| {
        entry.stat.kind == PathKind::File && logs::replog::is_database_file(&entry.name)
    });
    for entry in entries {
        context
            .host
            .remove(&format!("{path}/{}", entry.name))
            .await?;
    }
    Ok(())
}

async fn run_mesos_log(context: &Context<'_>, action: &InitializeLog, path: &str) -> ActionResult {
    if context.stat(path).await?.is_none() {
        make_directory(context, action, path).await?;
    }
    let mut argv = vec![
        action.with.as_str().to_owned(),
        "initialize".to_owned(),
        format!("--path={path}"),
    ];
    let user = action.user.as_str();
    if whoami(context).await? != user {
        let sudo = ["sudo", "-n", "-u", user, "--"].map(str::to_owned);
        argv.splice(0..0, sudo);
    }
    context.sink.note(&command_line(&argv));
    let mut run = Run::new(argv, context.time_left());
    run.detached = context.next_detached_id();
    let ran = context.exec(&run, &context.sink).await?;
    let why = describe_exit_and_output(&ran, &run);
    match ran.end {
        ProgramEnd::Exited(0) => {
            Ok(Report::passes(describe_exit(&ran, &run)).with_printed(&output_lines(&ran)))
        }
        ProgramEnd::Exited(_) => failed(why),
        _ => in_doubt(format!("{why}; it is unknown how far it got")),
    }
}

/// Returns the user who runs programs on the host, by id(1).
async fn whoami(context: &Context<'_>) -> Result<String, ActionError> {
    let run = Run::new(vec!["id".to_owned(), "-un".to_owned()], context.time_left());
    let ran = context
        .exec(&run, &context.sink)
        .await
        .map_err(nothing_changed)?;
    if ran.end != ProgramEnd::Exited(0) {
        return failed(format!(
            "the current user is unknown: {}",
            describe_exit(&ran, &run)
        ));
    }
    Ok(String::from_utf8_lossy(&ran.stdout).trim().to_owned())
}

type NewFiles = Vec<(&'static str, Vec<u8>)>;

async fn write_new_log(
    context: &Context<'_>,
    action: &InitializeLog,
    path: &str,
    begin: Option<FirstPosition>,
) -> ActionResult {
    let files = begin.map_or_else(initialized_files, files_beginning_at);
    // Leftovers of LevelDB would be read together with the new files.
    if !list_entries(context, path).await?.is_empty() {
        return refused(format!("{path} is not empty: rename it first"));
    }
    write_files(context, action, path, &files).await
}

/// Lists a directory; empty if it does not exist.
pub(crate) async fn list_entries(
    context: &Context<'_>,
    path: &str,
) -> Result<Vec<TreeEntry>, ActionError> {
    if context.stat_target(path).await?.is_none() {
        return Ok(Vec::new());
    }
    let mut names = context
        .host
        .list(path, NAMES_MAX)
        .await
        .map_err(nothing_changed)?;
    names.retain(|entry| !is_aside_or_lost_found(&entry.name));
    Ok(names)
}

/// Writes each file completely and checks its SHA-256. An identical file is kept.
async fn write_files(
    context: &Context<'_>,
    action: &InitializeLog,
    path: &str,
    files: &NewFiles,
) -> ActionResult {
    let host = &*context.host;
    let names = list_entries(context, path).await?;
    if let Some(other) = names
        .iter()
        .find(|entry| !files.iter().any(|(name, _)| *name == entry.name))
    {
        let name = &other.name;
        return refused(format!(
            "{path} already contains something else ({name}): rename it first"
        ));
    }
    let directory = match context.stat(path).await? {
        Some(stat) => {
            require_owner(path, &stat, &action.user)?;
            stat.attributes
        }
        None => make_directory(context, action, path).await?,
    };
    let file = with_mode(directory, FILE_MODE);
    let mut written = Vec::new();
    let leftover = format!("the contents of {path} are incomplete, and can be renamed");
    for (name, bytes) in files {
        let (file_path, sha256) = (format!("{path}/{name}"), sha256_hex(bytes));
        if names.iter().any(|entry| entry.name == *name) {
            // A file gets its name only when it is complete, so different content means another log.
            let existing = host.sha256(&file_path).await;
            if existing.map_err(|error| partly_done(error, &leftover))? != sha256 {
                return refused(format!(
                    "{path} already contains another log: rename it first"
                ));
            }
            written.push(format!("{name}: already there, SHA-256 {sha256}"));
            continue;
        }
        let done = host
            .write_atomic(&file_path, &mut bytes.as_slice(), &file, Some(&sha256))
            .await
            .map_err(|error| partly_done(error, &leftover))?;
        written.push(format!(
            "{name}: {} bytes, SHA-256 {}",
            done.len, done.sha256
        ));
    }
    Ok(Report::passes(format!("wrote {} files to {path}", written.len())).with_details(written))
}

/// Checks the owner: the files get the owner of the directory, and a scheduler cannot open the files of another
/// user.
pub(crate) fn require_owner(path: &str, stat: &Stat, user: &Text) -> Result<(), ActionError> {
    let (owner, user) = (&stat.owner, user.as_str());
    if owner == user {
        return Ok(());
    }
    refused(format!(
        "{path} belongs to {owner}, not to {user}. Correct the user in the inventory, or the owner of the directory"
    ))
}

/// Creates a directory with the owner of its parent.
async fn make_directory(
    context: &Context<'_>,
    action: &InitializeLog,
    path: &str,
) -> Result<Attributes, ActionError> {
    let parent = stat_parent(context, path).await?;
    require_owner(parent_dir(path), &parent, &action.user)?;
    let attributes = with_mode(parent.attributes, DIR_MODE);
    context.host.make_dir(path, &attributes).await?;
    Ok(attributes)
}
