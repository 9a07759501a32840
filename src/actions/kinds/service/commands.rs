//! Runs the commands of a service, and describes their failures.

use super::stopping;
use crate::{prelude::*, program::command_line};
use hosts::{DetachedId, DiscardOutput, OutputSink, ProgramEnd, Run, RunResult};
use runbook::inventory::{ManagedService, ServiceTemplates};

/// Runs a command of a service in the C locale, so that its messages can be parsed.
pub async fn run_command(
    context: &Context<'_>,
    texts: &[Text],
    output: &dyn OutputSink,
) -> Result<(Run, RunResult), ActionError> {
    let argv = context.render_all(texts).map_err(ActionError::Failed)?;
    exec_command(context, argv, output, None).await
}

/// Runs the status command of a service.
pub(super) async fn ask_status(
    context: &Context<'_>,
    templates: &ServiceTemplates,
) -> Result<RunResult, ActionError> {
    let argv = context
        .render_all(&templates.status)
        .map_err(ActionError::Failed)?;
    Ok(context.ask(&program(context, argv)).await?)
}

async fn exec_command(
    context: &Context<'_>,
    argv: Vec<String>,
    output: &dyn OutputSink,
    detached: Option<DetachedId>,
) -> Result<(Run, RunResult), ActionError> {
    let run = Run {
        detached,
        ..program(context, argv)
    };
    let ran = context.exec(&run, output).await?;
    Ok((run, ran))
}

fn program(context: &Context<'_>, argv: Vec<String>) -> Run {
    // Some time is reserved for checking the result.
    let timeout = context
        .time_left()
        .saturating_sub(stopping::reserved_time(context));
    let mut run = Run::new(argv, timeout);
    run.env.insert("LC_ALL".to_owned(), "C".to_owned());
    run
}

/// Runs a command of a service that changes something and must succeed.
pub async fn run_checked(
    context: &Context<'_>,
    label: &str,
    texts: &[Text],
) -> Result<RunResult, ActionError> {
    run_change(context, label, texts)
        .await?
        .map_err(ActionError::Failed)
}

/// Runs a command of a service that changes something. An exit code other than 0 is returned as text. The error
/// means that it was not started or that its result is unknown.
pub(super) async fn run_change(
    context: &Context<'_>,
    label: &str,
    texts: &[Text],
) -> Result<Result<RunResult, String>, ActionError> {
    let argv = context.render_all(texts).map_err(ActionError::Failed)?;
    run_rendered_change(context, label, argv).await
}

pub(super) async fn run_rendered_change(
    context: &Context<'_>,
    label: &str,
    argv: Vec<String>,
) -> Result<Result<RunResult, String>, ActionError> {
    context.sink.note(&command_line(&argv));
    let (run, ran) = exec_command(context, argv, &context.sink, context.next_detached_id()).await?;
    let description = format!(
        "{label}: {}{}",
        describe_exit(&ran, &run),
        message_suffix(&ran)
    );
    match ran.end {
        ProgramEnd::Exited(0) => Ok(Ok(ran)),
        ProgramEnd::Exited(_) => Ok(Err(description)),
        _ => in_doubt(description),
    }
}

/// Clears systemd's count of starts, because a crash loop uses up the start limit. This comes before every start: a
/// stopped unit does not show the count, and with `--no-block` a refused start reports no error.
pub(super) async fn reset_start_limit(context: &Context<'_>, templates: &ServiceTemplates) {
    let managed = templates.managed.as_ref();
    if let Some(command) = managed.and_then(ManagedService::reset_command)
        && !context.programs.is_reattached
        && let Ok(argv) = context.render_all(&command)
    {
        context.sink.note(&command_line(&argv));
        // It fails for a unit that is not loaded, which has no count. Otherwise the start shows whether it matters.
        let _ = run_command(context, &command, &DiscardOutput).await;
    }
}
