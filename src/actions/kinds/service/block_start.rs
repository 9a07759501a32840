//! Blocks the start of a service, so that nobody starts it by accident, and unblocks it.
//!
//! First, a lock file on the host says who blocks the service, since when, why, and how to undo it by hand.
//! Then the service manager is configured, if it supports this: a drop-in with an assertion that the lock file
//! does not exist (systemd; a condition before 218), `manual` in an override (Upstart 1.3 and newer), a `down`
//! file (runit), or the inventory's own command. Otherwise there is only the lock file, and the result says so.
//!
//! Unblocking does the same in reverse order. It keeps the lock of another session and a block that existed
//! before. An interruption between any two steps and a reboot of the host do no harm. `systemctl mask
//! --runtime` is not used, because a reboot removes it and a unit in `/etc` has priority over it.

use super::{
    current_state,
    managers::{State, property},
    mark_beside, must_run, run,
};
use crate::{kinds::files::with_mode, prelude::*, program::command_line, session_lock::read_value};
use hosts::{FileKind, Host, HostError, Quiet, Replacement, above};
use runbook::inventory::{Managed, Manager, ServiceTemplates};

/// Maximum size of a lock file or a manager's file; both have a few lines.
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// Everybody may read a lock file.
const FILE_MODE: u32 = 0o644;
/// Mode of a drop-in directory.
const DIR_MODE: u32 = 0o755;
/// The first release of Upstart that reads overrides.
const OVERRIDES: (u32, u32) = (1, 3);
/// A directive that systemd checks before each start. Releases before 218 silently ignore it.
const ASSERTION: &str = "AssertPathExists=";
const CONDITION: &str = "ConditionPathExists=";
/// Identifies our line in an Upstart override.
const MANUAL: &str = "manual # held by firstlight";
/// First line of a lock file.
const TITLE: &str = "held by firstlight";

/// The session that blocks a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    pub session: String,
    /// Since when, in UTC.
    pub since: String,
    /// Whether the start was already blocked by someone else.
    found_held: bool,
    /// Whether the session ended and left the block on purpose. Another session may take it over.
    pub stays: bool,
}

/// Why a service is blocked.
pub(super) struct Reason<'a> {
    /// The reason, for people who find the lock file.
    pub because: &'a Text,
    /// Whether the block remains when the session ends.
    pub stays: bool,
}

impl Mark {
    /// Parses the lock file at a path.
    fn at(path: &str, text: &str) -> Result<Self, String> {
        let Some(session) = read_value(text, "session").filter(|_| text.starts_with(TITLE)) else {
            return Err(format!(
                "{path} exists, but Firstlight did not write it: look at it"
            ));
        };
        Ok(Self {
            session: clean::line(session),
            since: clean::line(read_value(text, "since").unwrap_or_default()),
            found_held: read_value(text, "held before") == Some("yes"),
            stays: read_value(text, "stays") == Some("yes"),
        })
    }

    pub fn words(&self) -> String {
        if self.stays {
            return format!(
                "session {} left its start blocked on purpose, at {}",
                self.session, self.since
            );
        }
        format!(
            "session {} has blocked its start since {}",
            self.session, self.since
        )
    }
}

/// Reads the lock file next to a directory; none if nobody blocks the service.
pub async fn held_by(host: &dyn Host, protected_dir: &str) -> Result<Option<Mark>, String> {
    let path = mark_beside(&Text::from(protected_dir));
    let content = host.read_files(&[path.as_str()], FILE_BYTES_MAX).await?;
    content
        .into_iter()
        .next()
        .flatten()
        .map(|content| Mark::at(&path, &String::from_utf8_lossy(&content.bytes)))
        .transpose()
}

/// Returns the session in an id that consists of session and attempt.
fn session_of(by: Option<&Text>) -> Result<&str, ActionError> {
    let session = by
        .and_then(|by| by.as_str().rsplit_once('-'))
        .map(|(session, _)| session);
    session.ok_or_else(|| ActionError::Failed("it is not defined which session this is".to_owned()))
}

/// Replaces a file's text by the result of `change`, which gets `None` if there is no file. Links are followed.
/// Changes that somebody else makes at the same time are not overwritten.
async fn edit(
    host: &dyn Host,
    path: &str,
    change: impl FnOnce(Option<&str>) -> String,
) -> Result<(), ActionError> {
    let directory = above(path);
    let paths = [path];
    let (content, above) = tokio::try_join!(
        host.read_files(&paths, FILE_BYTES_MAX),
        host.stat(directory)
    )?;
    let above = above.ok_or_else(|| HostError::NotFound(directory.to_owned()))?;
    let content = content.into_iter().next().flatten();
    let old_bytes = content.as_ref().map(|content| content.bytes.as_slice());
    let Ok(before) = old_bytes.map(std::str::from_utf8).transpose() else {
        return failed(format!("{path} is not text"));
    };
    let after = change(before);
    if before == Some(after.as_str()) {
        return Ok(());
    }
    let attributes = match &content {
        Some(content) => content.stat.attributes,
        None => with_mode(above.attributes, FILE_MODE),
    };
    host.replace(
        path,
        &Replacement {
            seen: old_bytes,
            with: after.as_bytes(),
            like: &attributes,
            keep: None,
        },
    )
    .await?;
    Ok(())
}

/// Returns the file that makes the manager block the start, with the names of this host.
fn hold_file(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<Option<(Manager, String)>, String> {
    let Some(managed) = &templates.managed else {
        return Ok(None);
    };
    let file = managed
        .hold_file()
        .map(|text| context.render(&text))
        .transpose()?;
    Ok(file.map(|file| (managed.manager, file)))
}

/// The state of a service's block.
struct HoldState {
    mark: Option<Mark>,
    /// Whether the manager blocks the start; `None` if that is not visible.
    held: Option<bool>,
    /// Whether this systemd supports assertions.
    asserts: bool,
}

/// How a manager can block a start.
#[derive(Default)]
struct Means {
    /// Whether it has read the file that blocks the start; `None` if it does not say.
    has_read: Option<bool>,
    /// Whether this systemd supports assertions.
    asserts: bool,
    /// Whether this Upstart ignores overrides.
    none: bool,
}

/// Reads the lock file and the manager's file, and asks the manager in parallel.
async fn hold_state(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    lock_path: &str,
) -> Result<HoldState, String> {
    let (manager, file) = hold_file(context, templates)?.unzip();
    let paths: Vec<&str> = std::iter::once(lock_path).chain(file.as_deref()).collect();
    let (contents, support_result) =
        tokio::join!(context.host.read_files(&paths, FILE_BYTES_MAX), async {
            match (manager, file.as_deref()) {
                (Some(Manager::Systemd), Some(file)) => {
                    systemd_means(context, templates, file).await
                }
                (Some(Manager::Upstart), _) => upstart_means(context, templates).await,
                _ => Ok(Means::default()),
            }
        });
    let mut texts = contents?
        .into_iter()
        .map(|file| Some(String::from_utf8_lossy(&file?.bytes).into_owned()));
    let block = texts
        .next()
        .flatten()
        .map(|text| Mark::at(lock_path, &text))
        .transpose()?;
    let manager_file = texts.next().flatten();
    let support = support_result?;
    let held = match manager {
        Some(Manager::Systemd) => {
            let is_ignored = !support.asserts
                && manager_file
                    .as_ref()
                    .is_some_and(|text| text.contains(TITLE) && !text.contains(CONDITION));
            Some(support.has_read.unwrap_or(manager_file.is_some()) && !is_ignored)
        }
        Some(Manager::Upstart) if support.none => None,
        Some(Manager::Upstart) => Some(manager_file.is_some_and(|text| {
            text.lines()
                .any(|line| line.split('#').next().unwrap_or_default().trim() == "manual")
        })),
        Some(Manager::Runit) => Some(manager_file.is_some()),
        Some(Manager::Sysv | Manager::Supervisor) | None => None,
    };
    Ok(HoldState {
        mark: block,
        held,
        asserts: support.asserts,
    })
}

/// Returns whether the unit is masked or systemd has read the drop-in, which has no effect before a reload.
/// `None` if this release does not say what it has read.
async fn systemd_means(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    file: &str,
) -> Result<Means, String> {
    let (_, ran) = run(context, &templates.status, &Quiet).await?;
    let text = String::from_utf8_lossy(&ran.stdout);
    let has_read = match property(&text, "LoadState") {
        None => return Err("systemd does not say whether the unit is masked".to_owned()),
        Some("masked") => Some(true),
        Some(_) => property(&text, "DropInPaths").map(|paths| {
            paths
                .split(' ')
                .any(|path| path.rsplit('/').next() == file.rsplit('/').next())
        }),
    };
    Ok(Means {
        has_read,
        asserts: property(&text, "AssertResult").is_some(),
        none: false,
    })
}

/// `init (upstart 0.6.5)` of `CentOS` 6 ignores overrides.
async fn upstart_means(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<Means, String> {
    let Some(command) = templates.managed.as_ref().and_then(Managed::release) else {
        return Ok(Means::default());
    };
    let (_, ran) = run(context, &command, &Quiet).await?;
    let text = String::from_utf8_lossy(&ran.stdout);
    let release = text.split_once("upstart ").and_then(|(_, rest)| {
        let mut numbers = rest
            .split(|c: char| !c.is_ascii_digit())
            .map(str::parse::<u32>);
        Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
    });
    Ok(Means {
        none: release.is_some_and(|release| release < OVERRIDES),
        ..Means::default()
    })
}

pub(super) async fn hold(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
    reason: &Reason<'_>,
    by: Option<&Text>,
) -> ActionResult {
    let host = &*context.host;
    let path = &mark_beside(protected_dir);
    let templates = context.world.service(name).map_err(ActionError::Failed)?;
    let session = session_of(by)?;
    if !path.starts_with('/') {
        return failed(format!("{path:?} is not an absolute path"));
    }
    let before = hold_state(context, templates, path)
        .await
        .map_err(ActionError::Failed)?;
    let was_blocked = match before.mark {
        Some(block) if block.session != session && !block.stays => {
            return refused(format!("{path}: {}", block.words()));
        }
        Some(block) if block.session == session => block.found_held,
        stale => {
            context.cancel_if_stopped("stopped before anything was changed")?;
            // If an ended session left the block, this session takes it over, including the manager's part.
            let was_blocked = stale.map_or(before.held == Some(true), |block| block.found_held);
            let text = mark_text(context, templates, name, path, reason, by, was_blocked)
                .map_err(ActionError::Failed)?;
            edit(host, path, |_| text).await?;
            was_blocked
        }
    };
    // Tell the manager even if the file exists: an earlier run may have been killed between the two.
    if !templates.hold.is_empty() || !was_blocked {
        block_start(context, templates, path, before.asserts).await?;
    }
    let after = hold_state(context, templates, path).await;
    match after.map_err(ActionError::InDoubt)?.held {
        Some(true) => Ok(Report::holds(format!(
            "the start of {name} is blocked; {path} says why"
        ))),
        Some(false) => failed(format!(
            "{path} is written, but the service manager would still start {name}"
        )),
        None if templates.hold.is_empty() => Ok(Report::holds(format!(
            "wrote {path}, but the service manager of {name} cannot block a start: tell everyone who could start it"
        ))),
        None => Ok(Report::holds(format!(
            "told the service manager to block the start of {name}; {path} says why"
        ))),
    }
}

/// Adds Upstart's line that blocks the start.
fn with_manual(before: Option<&str>) -> String {
    let before = before.unwrap_or_default();
    if before.lines().any(|line| line == MANUAL) {
        return before.to_owned();
    }
    let gap = text_if(!before.is_empty() && !before.ends_with('\n'), "\n");
    format!("{before}{gap}{MANUAL}\n")
}

/// Makes the manager block the start.
async fn block_start(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    lock_path: &str,
    asserts: bool,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let Some((manager, file)) = hold_file(context, templates).map_err(ActionError::Failed)? else {
        return run_if_given(context, "hold", &templates.hold).await;
    };
    match manager {
        Manager::Upstart => edit(host, &file, with_manual).await?,
        Manager::Runit => {
            // The file is written first, so that it counts if the supervisor starts at the same time.
            edit(host, &file, |_| String::new()).await?;
            must_run(context, "hold", &templates.hold).await?;
        }
        Manager::Systemd => drop_in(context, templates, &file, lock_path, asserts).await?,
        Manager::Sysv | Manager::Supervisor => {}
    }
    Ok(())
}

async fn drop_in(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    file: &str,
    lock_path: &str,
    asserts: bool,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let directory = above(file);
    if host.stat(directory).await?.is_none() {
        let parent = above(directory);
        let parent_stat = host
            .stat(parent)
            .await?
            .ok_or_else(|| HostError::NotFound(parent.to_owned()))?;
        host.make_dir(directory, &with_mode(parent_stat.attributes, DIR_MODE))
            .await?;
    }
    // A failed assertion is reported to anyone who starts the service; a failed condition is silent.
    let directive = if asserts { ASSERTION } else { CONDITION };
    let text = format!(
        "# {TITLE}\n[Unit]\n{directive}!{}\n",
        lock_path.replace('%', "%%")
    );
    edit(host, file, |_| text).await?;
    run_if_given(context, "reload", &reload_command(templates)).await
}

fn reload_command(templates: &ServiceTemplates) -> Vec<Text> {
    templates
        .managed
        .as_ref()
        .map(Managed::reload)
        .unwrap_or_default()
}

async fn run_if_given(
    context: &Context<'_>,
    label: &str,
    command: &[Text],
) -> Result<(), ActionError> {
    if !command.is_empty() {
        must_run(context, label, command).await?;
    }
    Ok(())
}

pub(super) async fn release(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
    by: Option<&Text>,
) -> ActionResult {
    let host = &*context.host;
    let path = &mark_beside(protected_dir);
    let templates = context.world.service(name).map_err(ActionError::Failed)?;
    let session = session_of(by)?;
    let before = hold_state(context, templates, path)
        .await
        .map_err(ActionError::Failed)?;
    let Some(block) = before.mark else {
        // An interrupted block left at most an incomplete lock file.
        host.remove(path).await?;
        let remark = text_if(
            before.held == Some(true),
            "; its service manager still blocks the start: someone else has told it to",
        );
        return Ok(Report::holds(format!(
            "{path} does not exist: nothing to unblock{remark}"
        )));
    };
    if block.session != session {
        return failed(format!("{path}: {}; it was not removed", block.words()));
    }
    if !block.found_held {
        unblock_start(context, templates).await?;
        let after = hold_state(context, templates, path).await;
        if after.map_err(ActionError::InDoubt)?.held == Some(true) {
            return failed(format!(
                "the service manager still blocks the start of {name}; {path} was not removed"
            ));
        }
    }
    host.remove(path).await?;
    let remark = text_if(
        block.found_held,
        "; its start was blocked before, and still is",
    );
    Ok(Report::holds(format!(
        "unblocked the start of {name}; removed {path}{remark}"
    )))
}

async fn unblock_start(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let Some((manager, file)) = hold_file(context, templates).map_err(ActionError::Failed)? else {
        return run_if_given(context, "release", &templates.release).await;
    };
    match manager {
        Manager::Upstart => {
            let Some(stat) = host.stat(&file).await? else {
                return Ok(());
            };
            let mut is_empty = false;
            edit(host, &file, |before| {
                let lines = before.unwrap_or_default().split_inclusive('\n');
                let rest: String = lines.filter(|line| line.trim_end() != MANUAL).collect();
                is_empty = rest.is_empty();
                rest
            })
            .await?;
            if is_empty && stat.kind == FileKind::File {
                host.remove(&file).await?;
            }
        }
        Manager::Runit => {
            host.remove(&file).await?;
        }
        Manager::Systemd => {
            if host.remove(&file).await? {
                let directory = above(&file);
                if host
                    .list(directory, 1)
                    .await
                    .is_ok_and(|entries| entries.is_empty())
                {
                    host.remove(directory).await?;
                }
                run_if_given(context, "reload", &reload_command(templates)).await?;
            }
        }
        Manager::Sysv | Manager::Supervisor => {}
    }
    Ok(())
}

/// Returns the text of the lock file, for people who do not know Firstlight.
fn mark_text(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    path: &str,
    reason: &Reason<'_>,
    by: Option<&Text>,
    was_blocked: bool,
) -> Result<String, String> {
    let by = by.map(Text::as_str).unwrap_or_default();
    let (session, attempt) = by.rsplit_once('-').unwrap_or((by, ""));
    let manager = match &templates.managed {
        Some(managed) => {
            let unit = context.render(&managed.unit)?;
            format!("{} ({}, {unit})", name, managed.manager.name())
        }
        None => name.to_string(),
    };
    let mut undo = Vec::new();
    match hold_file(context, templates)? {
        Some((Manager::Upstart, file)) => {
            undo.push(format!("remove the line `{MANUAL}` from {file}"));
        }
        Some((Manager::Systemd, file)) => {
            let reload = command_line(&context.render_all(&reload_command(templates))?);
            undo.push(format!("rm -f {} && {reload}", quoted(&file)));
        }
        Some((_, file)) => undo.push(format!("rm -f {}", quoted(&file))),
        None if !templates.release.is_empty() => {
            undo.push(command_line(&context.render_all(&templates.release)?));
        }
        None => {}
    }
    undo.push(format!("rm {}", quoted(path)));
    if reason.stays {
        undo.push(command_line(&context.render_all(&templates.start)?));
    }
    Ok(format!(
        "{TITLE}: do not start this service.\n\
         \n\
         {because}\n\
         \n\
         service: {manager}\n\
         host: {host}\n\
         session: {session}\n\
         attempt: {attempt}\n\
         since: {since}\n\
         held before: {was_blocked}\n\
         stays: {stays}\n\
         \n\
         {end}\n\
         {undo}\n",
        because = clean::line(reason.because.as_str()),
        stays = yes_no(reason.stays),
        end = if reason.stays {
            "This is on purpose. The next session for this cluster takes it over. To start the service without a \
             session, type:"
        } else {
            "The session undoes this itself. Only if the session is lost and nobody resumes it, undo it by hand:"
        },
        host = context.name,
        since = jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ"),
        was_blocked = yes_no(was_blocked),
        undo = undo.iter().map(|line| format!("  {line}")).joined("\n"),
    ))
}

/// Refuses if another session blocks the service, because it can neither be blocked nor unblocked then.
pub(super) async fn not_by_others(
    context: &Context<'_>,
    protected_dir: &Text,
    by: Option<&Text>,
) -> Result<(), ActionError> {
    let session = session_of(by)?;
    match held_by(&*context.host, protected_dir.as_str())
        .await
        .map_err(ActionError::Failed)?
    {
        Some(block) if block.session != session && !block.stays => {
            refused(format!("{}: {}", mark_beside(protected_dir), block.words()))
        }
        _ => Ok(()),
    }
}

pub(super) async fn look_held(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
) -> CheckResult {
    let lock_path = &mark_beside(protected_dir);
    let state = hold_state(context, context.world.service(name)?, lock_path).await?;
    Ok(match (state.mark, state.held) {
        (Some(_), Some(true)) if still_runs(context, name).await => Report::fails(format!(
            "{lock_path} exists, but {name} runs: its service manager was not told"
        )),
        (Some(_), Some(false)) => Report::fails(format!(
            "{lock_path} exists, but the service manager would start {name}"
        )),
        (Some(block), _) => {
            Report::holds(format!("the start of {name} is blocked: {}", block.words()))
        }
        (None, Some(true)) => Report::fails(format!(
            "the start of {name} is blocked, but {lock_path} does not exist"
        )),
        (None, _) => Report::fails(format!("the start of {name} is not blocked")),
    })
}

/// Returns whether the service still runs, although its manager should have stopped it when it blocked the
/// start. If that is unknown, the file that blocks the start is sufficient.
async fn still_runs(context: &Context<'_>, name: &Text) -> bool {
    let Ok(templates) = context.world.service(name) else {
        return false;
    };
    templates.managed.is_some()
        && !templates.hold.is_empty()
        && current_state(context, templates).await == State::Running
}

pub(super) async fn look_free(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
) -> CheckResult {
    let lock_path = &mark_beside(protected_dir);
    let state = hold_state(context, context.world.service(name)?, lock_path).await?;
    Ok(match (state.mark, state.held) {
        (Some(block), _) => Report::fails(format!(
            "{name} must not be started: {} (see {lock_path})",
            block.words()
        )),
        (None, Some(true)) => Report::fails(format!(
            "the service manager blocks the start of {name}, but not because of Firstlight"
        )),
        (None, _) => Report::holds(format!("the start of {name} is not blocked")),
    })
}
