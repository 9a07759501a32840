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
    current_state, lock_file_path,
    managers::{ServiceState, systemd_property},
    run_checked, run_command,
};
use crate::{kinds::files::with_mode, prelude::*, program::command_line, session_lock::read_value};
use hosts::{DiscardOutput, Host, HostError, PathKind, Replacement, parent_dir};
use runbook::inventory::{ManagedService, ServiceManager, ServiceTemplates};
use session::shared_outputs::Enforcement;

/// Maximum size of a lock file or a manager's file; both have a few lines.
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// Everybody may read a lock file.
const FILE_MODE: u32 = 0o644;
/// Mode of a drop-in directory.
const DIR_MODE: u32 = 0o755;
/// The first release of Upstart that reads overrides.
const UPSTART_OVERRIDES_SINCE: (u32, u32) = (1, 3);
/// A directive that systemd checks before each start. Releases before 218 silently ignore it.
const ASSERTION: &str = "AssertPathExists=";
const CONDITION: &str = "ConditionPathExists=";
/// Identifies our line in an Upstart override.
const MANUAL: &str = "manual # held by firstlight";
/// First line of a lock file.
const TITLE: &str = "held by firstlight";

/// The session that blocks a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartBlock {
    pub session: String,
    /// Since when, in UTC.
    pub since: String,
    /// Whether the start was already blocked by someone else.
    pub(super) was_blocked: bool,
    /// Whether the session ended and left the block on purpose. Another session may take it over.
    pub stays: bool,
}

/// Why a service is blocked.
pub struct BlockReason<'a> {
    /// The reason, for people who find the lock file.
    pub because: &'a Text,
    /// Whether the block remains when the session ends.
    pub stays: bool,
    /// Whether the service is about to run behind the block.
    pub will_run: bool,
}

impl StartBlock {
    /// Parses the lock file at a path.
    fn parse(path: &str, text: &str) -> Result<Self, String> {
        let Some(session) = read_value(text, "session").filter(|_| text.starts_with(TITLE)) else {
            return Err(format!(
                "{path} exists, but Firstlight did not write it: look at it"
            ));
        };
        Ok(Self {
            session: clean::line(session).to_string(),
            since: clean::line(read_value(text, "since").unwrap_or_default()).to_string(),
            was_blocked: read_value(text, "held before") == Some("yes"),
            stays: read_value(text, "stays") == Some("yes"),
        })
    }

    pub fn describe(&self) -> String {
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
pub async fn read_start_block(
    host: &dyn Host,
    protected_dir: &str,
) -> Result<Option<StartBlock>, String> {
    let path = lock_file_path(&Text::from(protected_dir));
    let content = host.read_files(&[path.as_str()], FILE_BYTES_MAX).await?;
    content
        .into_iter()
        .next()
        .flatten()
        .map(|content| StartBlock::parse(&path, &String::from_utf8_lossy(&content.bytes)))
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
async fn edit_file(
    host: &dyn Host,
    path: &str,
    change: impl FnOnce(Option<&str>) -> String,
) -> Result<(), ActionError> {
    let directory = parent_dir(path);
    let paths = [path];
    let (content, above) = tokio::try_join!(
        host.read_files(&paths, FILE_BYTES_MAX),
        hosts::stat_target(host, directory)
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
            old_content: old_bytes,
            new_content: after.as_bytes(),
            attributes: &attributes,
            backup_path: None,
        },
    )
    .await?;
    Ok(())
}

/// Returns the file that makes the manager block the start, with the names of this host.
fn manager_block_file(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<Option<(ServiceManager, String)>, String> {
    let Some(managed) = &templates.managed else {
        return Ok(None);
    };
    let file = managed
        .start_block_file()
        .map(|text| context.render(&text))
        .transpose()?;
    Ok(file.map(|file| (managed.manager, file)))
}

/// The state of a service's block.
pub(super) struct BlockState {
    pub block: Option<StartBlock>,
    /// Whether the lock file is still at its `lifted_path`.
    is_lifted: bool,
    /// Whether the manager blocks the start; `None` if that is not visible.
    manager_blocks: Option<bool>,
    /// Whether this systemd supports assertions.
    has_assertions: bool,
}

/// How a manager can block a start.
#[derive(Default)]
struct ManagerSupport {
    /// Whether it has read the file that blocks the start; `None` if it does not say.
    has_read_file: Option<bool>,
    /// Whether this systemd supports assertions.
    has_assertions: bool,
    /// Whether this Upstart ignores overrides.
    ignores_overrides: bool,
}

/// Where the lock file is during Firstlight's own start. It stays there if the host dies at that moment.
pub(super) fn lifted_path(lock_path: &str) -> String {
    format!("{lock_path}.lifted")
}

/// Reads the state before a change, and puts a lifted lock file back.
async fn repair_block_state(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    lock_path: &str,
) -> Result<BlockState, ActionError> {
    let state = read_block_state(context, templates, lock_path)
        .await
        .map_err(ActionError::Failed)?;
    if state.is_lifted {
        context
            .host
            .rename(&lifted_path(lock_path), lock_path)
            .await?;
    }
    Ok(state)
}

/// Reads the lock file and the manager's file, and asks the manager in parallel.
pub(super) async fn read_block_state(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    lock_path: &str,
) -> Result<BlockState, String> {
    let (manager, file) = manager_block_file(context, templates)?.unzip();
    let lifted = lifted_path(lock_path);
    let paths: Vec<&str> = [lock_path, &lifted]
        .into_iter()
        .chain(file.as_deref())
        .collect();
    let (contents, support_result) =
        tokio::join!(context.host.read_files(&paths, FILE_BYTES_MAX), async {
            match (manager, file.as_deref()) {
                (Some(ServiceManager::Systemd), Some(file)) => {
                    systemd_support(context, templates, file).await
                }
                (Some(ServiceManager::Upstart), _) => upstart_support(context, templates).await,
                _ => Ok(ManagerSupport::default()),
            }
        });
    let mut texts = contents?
        .into_iter()
        .map(|file| Some(String::from_utf8_lossy(&file?.bytes).into_owned()));
    let (in_place, lifted) = (texts.next().flatten(), texts.next().flatten());
    let is_lifted = in_place.is_none() && lifted.is_some();
    let block = in_place
        .or(lifted)
        .map(|text| StartBlock::parse(lock_path, &text))
        .transpose()?;
    let manager_file = texts.next().flatten();
    let support = support_result?;
    let held = match manager {
        Some(ServiceManager::Systemd) => {
            let is_ignored = !support.has_assertions
                && manager_file
                    .as_ref()
                    .is_some_and(|text| text.contains(TITLE) && !text.contains(CONDITION));
            Some(
                support.has_read_file.unwrap_or(manager_file.is_some())
                    && !is_ignored
                    && !is_lifted,
            )
        }
        Some(ServiceManager::Upstart) if support.ignores_overrides => None,
        Some(ServiceManager::Upstart) => Some(manager_file.is_some_and(|text| {
            text.lines()
                .any(|line| line.split('#').next().unwrap_or_default().trim() == "manual")
        })),
        Some(ServiceManager::Runit) => Some(manager_file.is_some()),
        Some(ServiceManager::Sysv | ServiceManager::Supervisor) | None => None,
    };
    Ok(BlockState {
        block,
        is_lifted,
        manager_blocks: held,
        has_assertions: support.has_assertions,
    })
}

/// Returns whether the unit is masked or systemd has read the drop-in, which has no effect before a reload.
/// `None` if this release does not say what it has read.
async fn systemd_support(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    file: &str,
) -> Result<ManagerSupport, String> {
    let (_, ran) = run_command(context, &templates.status, &DiscardOutput).await?;
    let text = String::from_utf8_lossy(&ran.stdout);
    let has_read = match systemd_property(&text, "LoadState") {
        None => return Err("systemd does not say whether the unit is masked".to_owned()),
        Some("masked") => Some(true),
        Some(_) => systemd_property(&text, "DropInPaths").map(|paths| {
            paths
                .split(' ')
                .any(|path| path.rsplit('/').next() == file.rsplit('/').next())
        }),
    };
    Ok(ManagerSupport {
        has_read_file: has_read,
        has_assertions: systemd_property(&text, "AssertResult").is_some(),
        ignores_overrides: false,
    })
}

/// `init (upstart 0.6.5)` of `CentOS` 6 ignores overrides.
async fn upstart_support(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<ManagerSupport, String> {
    let Some(command) = templates
        .managed
        .as_ref()
        .and_then(ManagedService::version_command)
    else {
        return Ok(ManagerSupport::default());
    };
    let (_, ran) = run_command(context, &command, &DiscardOutput).await?;
    let text = String::from_utf8_lossy(&ran.stdout);
    let release = text.split_once("upstart ").and_then(|(_, rest)| {
        let mut numbers = rest
            .split(|c: char| !c.is_ascii_digit())
            .map(str::parse::<u32>);
        Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
    });
    Ok(ManagerSupport {
        ignores_overrides: release.is_some_and(|release| release < UPSTART_OVERRIDES_SINCE),
        ..ManagerSupport::default()
    })
}

pub async fn block_service(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
    reason: &BlockReason<'_>,
    by: Option<&Text>,
) -> ActionResult {
    let host = &*context.host;
    let path = &lock_file_path(protected_dir);
    let templates = context.env.service(name).map_err(ActionError::Failed)?;
    let session = session_of(by)?;
    if !path.starts_with('/') {
        return failed(format!("{path:?} is not an absolute path"));
    }
    let before = repair_block_state(context, templates, path).await?;
    let was_blocked = match before.block {
        Some(block) if block.session != session && !block.stays => {
            return refused(format!("{path}: {}", block.describe()));
        }
        Some(block) if block.session == session => block.was_blocked,
        stale => {
            context.cancel_if_stopped("stopped before anything was changed")?;
            // If an ended session left the block, this session takes it over, including the manager's part.
            let was_blocked = stale.map_or(before.manager_blocks == Some(true), |block| {
                block.was_blocked
            });
            let text = lock_file_text(context, templates, name, path, reason, by, was_blocked)
                .map_err(ActionError::Failed)?;
            edit_file(host, path, |_| text).await?;
            was_blocked
        }
    };
    // Tell the manager even if the file exists: an earlier run may have been killed between the two.
    if !templates.hold.is_empty() || !was_blocked {
        let drop_in = drop_in_text(path, before.has_assertions, reason.will_run);
        block_in_manager(context, templates, drop_in).await?;
    }
    let after = read_block_state(context, templates, path).await;
    match after.map_err(ActionError::InDoubt)?.manager_blocks {
        Some(false) => failed(format!(
            "{path} is written, but the service manager would still start {name}"
        )),
        is_told if !context.env.inventory.blocks_every_start(name.as_str()) => {
            let limit = if is_told.is_some() {
                "only holds back its own starts"
            } else {
                "cannot block a start"
            };
            Ok(unenforced(format!(
                "wrote {path}, but the service manager of {name} {limit}: tell everyone who could start it"
            )))
        }
        Some(true) => Ok(Report::passes(format!(
            "the start of {name} is blocked; {path} says why"
        ))),
        None => Ok(Report::passes(format!(
            "told the service manager to block the start of {name}; {path} says why"
        ))),
    }
}

fn unenforced(seen: String) -> Report {
    Report::passes(seen).with_outputs(
        Enforcement {
            enforced: Some(false),
        }
        .into(),
    )
}

/// Adds Upstart's line that prevents automatic starts. `start` still works.
fn with_manual(before: Option<&str>) -> String {
    let before = before.unwrap_or_default();
    if before.lines().any(|line| line == MANUAL) {
        return before.to_owned();
    }
    let gap = text_if(!before.is_empty() && !before.ends_with('\n'), "\n");
    format!("{before}{gap}{MANUAL}\n")
}

/// Makes the manager block the start.
async fn block_in_manager(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    drop_in: String,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let Some((manager, file)) =
        manager_block_file(context, templates).map_err(ActionError::Failed)?
    else {
        return run_if_given(context, "hold", &templates.hold).await;
    };
    match manager {
        ServiceManager::Upstart => edit_file(host, &file, with_manual).await?,
        ServiceManager::Runit => {
            // The file is written first, so that it counts if the supervisor starts at the same time.
            edit_file(host, &file, |before| before.unwrap_or_default().to_owned()).await?;
            run_checked(context, "hold", &templates.hold).await?;
        }
        ServiceManager::Systemd => {
            write_drop_in(context, templates, &file, drop_in).await?;
        }
        ServiceManager::Sysv | ServiceManager::Supervisor => {}
    }
    Ok(())
}

fn drop_in_text(lock_path: &str, asserts: bool, will_run: bool) -> String {
    // A failed assertion is reported to anyone who starts the service; a failed condition is silent.
    let directive = if asserts { ASSERTION } else { CONDITION };
    // The block must not depend on whether a release of systemd checks them before its own restarts, too.
    let no_restart = text_if(will_run, "[Service]\nRestart=no\n");
    format!(
        "# {TITLE}\n[Unit]\n{directive}!{}\n{no_restart}",
        lock_path.replace('%', "%%")
    )
}

async fn write_drop_in(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    file: &str,
    drop_in: String,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let directory = parent_dir(file);
    if host.stat(directory).await?.is_none() {
        let parent = parent_dir(directory);
        let parent_stat = host
            .stat(parent)
            .await?
            .ok_or_else(|| HostError::NotFound(parent.to_owned()))?;
        host.make_dir(directory, &with_mode(parent_stat.attributes, DIR_MODE))
            .await?;
    }
    edit_file(host, file, |_| drop_in).await?;
    run_if_given(context, "reload", &reload_command(templates)).await
}

fn reload_command(templates: &ServiceTemplates) -> Vec<Text> {
    templates
        .managed
        .as_ref()
        .map_or_default(ManagedService::reload_command)
}

async fn run_if_given(
    context: &Context<'_>,
    label: &str,
    command: &[Text],
) -> Result<(), ActionError> {
    if !command.is_empty() {
        run_checked(context, label, command).await?;
    }
    Ok(())
}

pub async fn unblock_service(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
    by: Option<&Text>,
) -> ActionResult {
    let host = &*context.host;
    let path = &lock_file_path(protected_dir);
    let templates = context.env.service(name).map_err(ActionError::Failed)?;
    let session = session_of(by)?;
    let before = repair_block_state(context, templates, path).await?;
    let Some(block) = before.block else {
        // An interrupted block left at most an incomplete lock file.
        host.remove(path).await?;
        let remark = text_if(
            before.manager_blocks == Some(true),
            "; its service manager still blocks the start: someone else has told it to",
        );
        return Ok(Report::passes(format!(
            "{path} does not exist: nothing to unblock{remark}"
        )));
    };
    if block.session != session {
        return failed(format!("{path}: {}; it was not removed", block.describe()));
    }
    if !block.was_blocked {
        unblock_in_manager(context, templates).await?;
        let after = read_block_state(context, templates, path).await;
        if after.map_err(ActionError::InDoubt)?.manager_blocks == Some(true) {
            return failed(format!(
                "the service manager still blocks the start of {name}; {path} was not removed"
            ));
        }
    }
    host.remove(path).await?;
    if before.manager_blocks.is_none() && templates.hold.is_empty() {
        return Ok(Report::passes(format!("removed the note {path}")));
    }
    let remark = text_if(
        block.was_blocked,
        "; its start was blocked before, and still is",
    );
    Ok(Report::passes(format!(
        "unblocked the start of {name}; removed {path}{remark}"
    )))
}

async fn unblock_in_manager(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<(), ActionError> {
    let host = &*context.host;
    let Some((manager, file)) =
        manager_block_file(context, templates).map_err(ActionError::Failed)?
    else {
        return run_if_given(context, "release", &templates.release).await;
    };
    match manager {
        ServiceManager::Upstart => {
            let Some(stat) = host.stat(&file).await? else {
                return Ok(());
            };
            let mut is_empty = false;
            edit_file(host, &file, |before| {
                let lines = before.unwrap_or_default().split_inclusive('\n');
                let rest: String = lines.filter(|line| line.trim_end() != MANUAL).collect();
                is_empty = rest.is_empty();
                rest
            })
            .await?;
            if is_empty && stat.kind == PathKind::File {
                host.remove(&file).await?;
            }
        }
        ServiceManager::Runit => {
            host.remove(&file).await?;
        }
        ServiceManager::Systemd => {
            if host.remove(&file).await? {
                let directory = parent_dir(&file);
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
        ServiceManager::Sysv | ServiceManager::Supervisor => {}
    }
    Ok(())
}

/// Returns the text of the lock file, for people who do not know Firstlight.
fn lock_file_text(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    name: &Text,
    path: &str,
    reason: &BlockReason<'_>,
    by: Option<&Text>,
    was_blocked: bool,
) -> Result<String, String> {
    let by = by.map_or_default(Text::as_str);
    let (session, attempt) = by.rsplit_once('-').unwrap_or((by, ""));
    let manager = match &templates.managed {
        Some(managed) => {
            let unit = context.render(&managed.unit)?;
            format!("{} ({}, {unit})", name, managed.manager.name())
        }
        None => name.to_string(),
    };
    let mut undo = Vec::new();
    match manager_block_file(context, templates)? {
        Some((ServiceManager::Upstart, file)) => {
            undo.push(format!("remove the line `{MANUAL}` from {file}"));
        }
        Some((ServiceManager::Systemd, file)) => {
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
            "The session undoes this itself; `firstlight resume` continues it. Only if nobody can resume it, undo it by \
             hand, with all of these lines:"
        },
        host = context.host_name,
        since = jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ"),
        was_blocked = yes_no(was_blocked),
        undo = undo.iter().map(|line| format!("  {line}")).joined("\n"),
    ))
}

/// Refuses if another session blocks the service, because it can neither be blocked nor unblocked then.
pub async fn refuse_if_blocked_by_others(
    context: &Context<'_>,
    protected_dir: &Text,
    by: Option<&Text>,
) -> Result<(), ActionError> {
    let session = session_of(by)?;
    match read_start_block(&*context.host, protected_dir.as_str())
        .await
        .map_err(ActionError::Failed)?
    {
        Some(block) if block.session != session && !block.stays => refused(format!(
            "{}: {}",
            lock_file_path(protected_dir),
            block.describe()
        )),
        _ => Ok(()),
    }
}

pub async fn check_blocked(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
) -> CheckResult {
    let lock_path = &lock_file_path(protected_dir);
    let state = read_block_state(context, context.env.service(name)?, lock_path).await?;
    Ok(match (state.block, state.manager_blocks) {
        (Some(_), Some(true)) if is_still_running(context, name).await => Report::fails(format!(
            "{lock_path} exists, but {name} runs: its service manager was not told"
        )),
        (Some(_), Some(false)) => Report::fails(format!(
            "{lock_path} exists, but the service manager would start {name}"
        )),
        (Some(block), _) if !context.env.inventory.blocks_every_start(name.as_str()) => {
            unenforced(format!(
                "{lock_path} of session {} says not to start {name}; nothing enforces that",
                block.session
            ))
        }
        (Some(block), _) => Report::passes(format!(
            "the start of {name} is blocked: {}",
            block.describe()
        )),
        (None, Some(true)) => Report::fails(format!(
            "the start of {name} is blocked, but {lock_path} does not exist"
        )),
        (None, _) => Report::fails(format!("the start of {name} is not blocked")),
    })
}

/// Returns whether the service still runs, although its manager should have stopped it when it blocked the
/// start. If that is unknown, the file that blocks the start is sufficient.
async fn is_still_running(context: &Context<'_>, name: &Text) -> bool {
    let Ok(templates) = context.env.service(name) else {
        return false;
    };
    templates.managed.is_some()
        && !templates.hold.is_empty()
        && !templates.runs_held()
        && current_state(context, templates).await == ServiceState::Running
}

pub async fn check_not_blocked(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
) -> CheckResult {
    let lock_path = &lock_file_path(protected_dir);
    let state = read_block_state(context, context.env.service(name)?, lock_path).await?;
    Ok(match (state.block, state.manager_blocks) {
        (Some(block), _) => Report::fails(format!(
            "{name} must not be started: {} (see {lock_path})",
            block.describe()
        )),
        (None, Some(true)) => Report::fails(format!(
            "the service manager blocks the start of {name}, but not because of Firstlight"
        )),
        (None, _) => Report::passes(format!("the start of {name} is not blocked")),
    })
}
