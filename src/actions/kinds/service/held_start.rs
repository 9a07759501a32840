//! Starts a service whose start stays blocked, so that the block outlives the session.

use super::{
    block_start::{BlockReason, block_service, check_not_blocked, lifted_path, read_block_state},
    current_state, lock_file_path,
    managers::ServiceState,
    reset_start_limit, run_rendered_change,
};
use crate::{
    prelude::*,
    program::{command_line, sh},
};
use runbook::inventory::ServiceTemplates;

/// Its arguments are three command lines: lift the block, start, and block again. The subshell goes on if its parent
/// is killed. The signals are caught, because a service would inherit it if they were ignored.
const SCRIPT: &str = r#"(trap 'exit 1' HUP INT PIPE TERM; trap 'eval "$3" || exit 1' EXIT; eval "$1" && eval "$2"); exit"#;

pub async fn check(context: &Context<'_>, name: &Text, protected_dir: &Text) -> CheckResult {
    let templates = context.env.service(name)?;
    if templates.runs_held() {
        let state = read_block_state(context, templates, &lock_file_path(protected_dir)).await?;
        if state.block.is_some_and(|block| !block.was_blocked) {
            return Ok(Report::passes(format!(
                "only Firstlight blocks the start of {name}"
            )));
        }
    }
    check_not_blocked(context, name, protected_dir).await
}

pub async fn start(
    context: &Context<'_>,
    name: &Text,
    protected_dir: &Text,
    by: Option<&Text>,
) -> ActionResult {
    let templates = context.env.service(name).map_err(ActionError::Failed)?;
    if !templates.runs_held() {
        return refused(format!(
            "{name} cannot run while its start is blocked: use `release` and `start`"
        ));
    }
    // Someone may have removed the block. That of another session is refused.
    let reason = BlockReason {
        because: &"Its data is incomplete, so only Firstlight may start it.".into(),
        stays: false,
        will_run: true,
    };
    block_service(context, name, protected_dir, &reason, by).await?;
    if current_state(context, templates).await == ServiceState::Running {
        return Ok(Report::passes(format!(
            "{name} already runs; its start stays blocked"
        )));
    }
    reset_start_limit(context, templates).await;
    let argv =
        command(context, templates, &lock_file_path(protected_dir)).map_err(ActionError::Failed)?;
    let ran = run_rendered_change(context, &format!("start {name}"), argv)
        .await?
        .map_err(ActionError::Failed)?;
    Ok(
        Report::passes(format!("start {name}: done; its start stays blocked"))
            .with_printed(&output_lines(&ran)),
    )
}

fn command(
    context: &Context<'_>,
    templates: &ServiceTemplates,
    lock_path: &str,
) -> Result<Vec<String>, String> {
    let mut start = context.render_all(&templates.start)?;
    let (lift, block) = if templates.has_systemd() {
        // systemd would look for the file when it is back already.
        start.retain(|word| word != "--no-block");
        let (held, lifted) = (quoted(lock_path), quoted(&lifted_path(lock_path)));
        (format!("mv {held} {lifted}"), format!("mv {lifted} {held}"))
    } else {
        (
            command_line(&context.render_all(&templates.release)?),
            command_line(&context.render_all(&templates.hold)?),
        )
    };
    Ok(sh(SCRIPT, &["sh", &lift, &command_line(&start), &block]))
}
