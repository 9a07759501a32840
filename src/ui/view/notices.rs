//! The lines below the page: the message after the last key, what blocks the step, and what comes next. They stay visible
//! while the page is scrolled.

use super::{Scene, screen::PageKind};
use crate::{
    content::{
        messages,
        model::{self, HostProgress, NAMED_HOSTS_MAX, PageItem},
    },
    drawing::{compose::grouped, doc::Doc, theme::TextRole},
};
use engine::WriteAccess;
use runbook::model::{Danger, HostName, Step, StepId};
use session::{
    EndReason, RowStatus, SessionLifecycle, State, StepDisplayStatus, StepState, StepStatus,
    block_reasons, display_status, steps_confirmed_with,
};
use text::compose::JoinExt;
use text::words::{count, duration};

/// Most reasons that are shown if the step has many hosts.
const REASONS_MAX: usize = 3;
const NEXT: &str = "next  ";
/// After a claim that the step was done by hand, while its checks fail.
const NOT_BY_HAND: &str = "if it was not done by hand, r runs it";

pub fn build(scene: Scene<'_>, page: PageKind<'_>, width: u16) -> Doc {
    let mut doc = Doc::new(scene.theme, width);
    if let Some(message) = &scene.ui.message
        && scene.phrase_field().is_none()
    {
        doc.message(message);
    }
    if let Some(complaint) = scene.info.complaint
        && matches!(page, PageKind::Plan | PageKind::Decision(_))
        && !scene.state().has_changed_anything()
    {
        doc.warning("ticket  ", complaint);
    }
    if let WriteAccess::ReadOnly(why) = scene.situation.health {
        doc.marked(TextRole::Bad, "read-only: ", TextRole::Bad, why);
    }
    match &scene.state().lifecycle {
        _ if matches!(page, PageKind::Checking) => {
            if scene.ui.is_leaving {
                write_leaving(scene, &mut doc);
            }
        }
        SessionLifecycle::Opening if !scene.situation.is_writing() => {}
        SessionLifecycle::Opening => doc.labelled(NEXT, TextRole::Strong, &how_to_start(scene)),
        SessionLifecycle::Running => write_session_notices(scene, page, &mut doc),
        // The checklist shows what is left, and the last page has the outcome.
        SessionLifecycle::Ending {
            why: EndReason::Early { .. },
        } if matches!(page, PageKind::Decision(_)) => write_session_notices(scene, page, &mut doc),
        SessionLifecycle::Ending { why } => {
            doc.text(
                TextRole::Warn,
                &match why {
                    EndReason::Abandoned { reason } => {
                        format!("aborted: {reason}. The remaining steps clean up.")
                    }
                    EndReason::Early { outcome } => {
                        format!("Only the last phase is left: {outcome}.")
                    }
                },
            );
            write_session_notices(scene, page, &mut doc);
        }
        SessionLifecycle::Ended { .. } if matches!(page, PageKind::Debrief(_)) => {
            doc.text(TextRole::Dim, "The session is over. Enter shows its result");
        }
        SessionLifecycle::Ended { .. } => {}
    }
    doc
}

fn how_to_start(scene: Scene<'_>) -> String {
    let runbook = scene.state().runbook();
    let unaccepted = runbook
        .consequences
        .len()
        .saturating_sub(scene.state().acknowledged.len());
    match runbook.inputs.len() {
        _ if matches!(scene.selected(), Some(PageItem::Question(_))) => {
            if runbook.consequences.is_empty() {
                "Enter changes this answer; to start, go up to “Start”, then Enter"
            } else {
                "Enter changes this answer; to start, go up to the consequences, then Enter"
            }
        }
        _ if unaccepted > 0 => {
            return format!(
                "Enter accepts {} and starts the session",
                count(unaccepted as u64, "consequence")
            );
        }
        0 => "Enter starts the session",
        _ if !scene.state().answers.is_empty() => {
            "Enter starts the session, with the answers below"
        }
        1 => "Enter starts the session; the question below keeps its default",
        _ => "Enter starts the session; the questions below keep their defaults",
    }
    .to_owned()
}

fn write_session_notices(scene: Scene<'_>, page: PageKind<'_>, doc: &mut Doc) {
    let state = scene.state();
    if scene.ui.is_leaving {
        write_leaving(scene, doc);
    } else if state.is_paused && state.lesson().is_none() && scene.situation.is_writing() {
        doc.warning("paused: ", "nothing new is started; p continues");
    }
    for warning in state.watch_warnings() {
        doc.warning("! ", warning);
    }
    if let Some(text) = state
        .watch_stop_notice()
        .or_else(|| state.unblocked_start_warning())
    {
        doc.warning("! ", &text);
    }
    let drift = state.relevant_drift().count() as u64;
    if drift > 0 && scene.problem_page().is_none() {
        doc.warning(
            "! ",
            &format!(
                "{} of earlier steps may have changed; {}D lists them",
                count(drift, "result"),
                text::compose::only_if(scene.ui.is_confirming_run(), "Esc, then ")
            ),
        );
    }
    let Some((step, model)) = scene.shown_step() else {
        return;
    };
    write_returned_host(scene, page, doc, &step.id);
    match page {
        // These pages begin with the news.
        PageKind::Decision(_) if state.since_interruption().is_some() => {}
        _ if scene.problem_page().is_some() && state.since_interruption().is_some() => {}
        PageKind::Progress | PageKind::GoOn if state.since_interruption().is_some() => {}
        _ => {
            if let Some(news) = crate::content::resume::news(state) {
                let since = text::compose::prefixed(" ", news.since);
                doc.message(&format!("{} {}{since}", news.interrupted, news.done));
            }
            write_resolved_doubts(state, doc);
        }
    }
    // The other pages already say what comes next.
    if !matches!(page, PageKind::Step) {
        return;
    }
    if step.status == StepStatus::Active {
        super::meanwhile::write(state, doc, |key| format!("[{key}] "));
    }
    if !step.is_closed() {
        let is_free = write_blockers(scene, doc, step, model);
        if is_free || step.status == StepStatus::Active {
            write_next(scene, doc, step, model);
        }
    } else if state.current_step().is_some() {
        doc.fact(NEXT, "c shows the current step");
    }
}

/// Adds what blocks a step, and what it waits for. Returns true if there is nothing.
fn write_blockers(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) -> bool {
    let (state, now) = (scene.state(), scene.situation.now);
    let blockers = block_reasons(state, &step.id, now);
    let is_free = blockers.is_empty();
    let all_wait = display_status(state, step, now) == StepDisplayStatus::Verifying;
    let with_progress = blockers.into_iter().map(|(host, why)| {
        let row = host.as_ref().and_then(|host| step.row(host));
        (
            row.map(|row| HostProgress::for_row(model, row, now)),
            why,
            host,
        )
    });
    // A check that still has time to pass does not block the step yet.
    let (waits, mut reasons): (Vec<_>, Vec<_>) = with_progress
        .partition(|(progress, ..)| all_wait || *progress >= Some(HostProgress::Checking));
    let mut max_reasons = usize::MAX;
    if step.rows.len() > NAMED_HOSTS_MAX {
        reasons.sort_by_key(|(progress, ..)| *progress);
        max_reasons = REASONS_MAX;
    }
    let reasons = grouped(reasons.into_iter().map(|(_, why, host)| (why, host)));
    let label = if step.status == StepStatus::Ready {
        "first "
    } else {
        "blocked: "
    };
    for (why, hosts) in reasons.iter().take(max_reasons) {
        let hosts: Vec<_> = hosts.iter().flatten().collect();
        doc.marked(
            TextRole::Bad,
            label,
            TextRole::Strong,
            &match hosts.len() {
                0 => why.clone(),
                1..=NAMED_HOSTS_MAX => format!("{}: {why}", model::host_list(&hosts)),
                count => format!("{count} hosts: {why}"),
            },
        );
    }
    if reasons.len() > max_reasons {
        doc.text(
            TextRole::Bad,
            &format!(
                "and {} other reasons; Tab selects the next host",
                reasons.len() - max_reasons
            ),
        );
    }
    if !waits.is_empty() {
        let hint = match all_wait {
            false => "",
            true if step.is_unconfirmed(model) => &format!("; {NOT_BY_HAND}"),
            true if model.is_manual() => "; is your work complete?",
            true if state.is_look(&model.id) => "; repair a host that stays down",
            true => "; nothing to do for you",
        };
        doc.labelled(
            "waits ",
            TextRole::Busy,
            &format!("for {} to pass{hint}", count(waits.len() as u64, "check")),
        );
    }
    is_free
}

/// Adds what the wizard waits for before it leaves.
fn write_leaving(scene: Scene<'_>, doc: &mut Doc) {
    if !scene.ui.is_showing(messages::LEAVING) {
        doc.text(TextRole::Warn, messages::LEAVING);
    }
    let attempts = scene
        .state()
        .attempts
        .values()
        .filter(|attempt| attempt.doubt.is_none());
    for (step, runs) in grouped(attempts.map(|attempt| {
        (
            &attempt.step,
            (&attempt.host, scene.situation.now.since(attempt.started_at)),
        )
    })) {
        if let Some(model) = scene.state().runbook_step(step) {
            let text = format!(
                "\u{201c}{}\u{201d} on {} (at most {})",
                model.title,
                describe_running(&runs),
                duration(model.timeout_ms)
            );
            doc.labelled("waits for ", TextRole::Busy, &text);
        }
    }
}

/// After a crash the engineer must read that the interrupted action has happened.
pub fn write_resolved_doubts(state: &State, doc: &mut Doc) {
    for text in state.describe_recovered_results() {
        doc.message(&text);
    }
}

/// Warns if an excluded host is back, unless the page already does.
fn write_returned_host(scene: Scene<'_>, page: PageKind<'_>, doc: &mut Doc, id: &StepId) {
    let state = scene.state();
    let costs = match page {
        PageKind::Decision(pending) => pending.decision.costs.as_ref(),
        _ => None,
    };
    let names_unread_hosts = costs
        .and_then(|costs| runbook::template::names(costs.as_str()).ok())
        .is_some_and(|names| {
            names
                .iter()
                .any(|name| name.parts() == ["session", "unread"])
        });
    let is_named = |host| names_unread_hosts && state.may_have_best_data(host);
    for excluded in &state.excluded_hosts {
        if let (PageKind::Decision(_), Some(back)) =
            (page, excluded.describe_return(state.main_service()))
            && excluded.last_finding() == session::Finding::Holds
            && !is_named(&excluded.host)
        {
            doc.warning("! ", &format!("{back}. It is still excluded"));
        }
    }
    let Some((returned, text)) = state
        .running_excluded_host()
        .zip(state.returned_host_warning())
    else {
        return;
    };
    let is_shown = match page {
        PageKind::Progress => true,
        PageKind::Decision(_) => is_named(&returned.host),
        _ => block_reasons(state, id, scene.situation.now)
            .iter()
            .any(|(_, why)| *why == text),
    };
    if !is_shown {
        doc.marked(TextRole::Bad, "! ", TextRole::Bad, &text);
    }
}

fn write_next(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) {
    let (state, now) = (scene.state(), scene.situation.now);
    // On a selected question, Enter answers it.
    let key = if crate::keys::step_keys::enter_runs_step(scene.situation, scene.ui) {
        "Enter"
    } else {
        "r"
    };
    match step.status {
        StepStatus::Ready
            if scene.shows_instructions() && steps_confirmed_with(state, model).is_empty() =>
        {
            doc.fact(
                NEXT,
                &format!("read to the end, do what applies, then press {key}"),
            );
        }
        StepStatus::Ready if model.is_manual() && steps_confirmed_with(state, model).is_empty() => {
            doc.labelled(
                NEXT,
                TextRole::Strong,
                &format!("do it yourself, then press {key}"),
            );
        }
        StepStatus::Ready if model.danger > Danger::Reads => {
            doc.labelled(
                NEXT,
                TextRole::Strong,
                &format!("{key} shows what will run, then asks"),
            );
            let covered = steps_confirmed_with(state, model);
            if !covered.is_empty() {
                doc.fact(
                    "then  ",
                    &format!("without asking, if needed: {}", covered.join(" \u{b7} ")),
                );
            }
        }
        StepStatus::Ready => doc.labelled(
            NEXT,
            TextRole::Strong,
            &format!("{key} runs it; it changes nothing"),
        ),
        StepStatus::Active => {
            let runs = step.rows.iter().filter_map(|row| match row.status {
                RowStatus::Running { since, .. } => Some((&row.host, now.since(since))),
                _ => None,
            });
            let runs: Vec<_> = runs.collect();
            let is_blocked = display_status(state, step, now) == StepDisplayStatus::Blocked;
            if !runs.is_empty() {
                doc.labelled("runs  ", TextRole::Busy, &describe_running(&runs));
            } else if is_blocked && step.is_unconfirmed(model) {
                doc.labelled(NEXT, TextRole::Strong, NOT_BY_HAND);
            } else if is_blocked && model.actions.is_empty() && state.is_current(&step.id) {
                doc.labelled(NEXT, TextRole::Strong, "R checks earlier results again, and offers to rerun the steps whose results changed");
            }
        }
        _ => {}
    }
}

/// Shows the hosts on which actions run, and for how long. For many hosts: their number, and the one that takes
/// longest.
fn describe_running(runs: &[(&HostName, u64)]) -> String {
    match runs.iter().rev().max_by_key(|(_, ms)| ms) {
        Some((host, ms)) if runs.len() > NAMED_HOSTS_MAX => format!(
            "on {} hosts, the longest on {host} for {}",
            runs.len(),
            duration(*ms)
        ),
        _ => runs
            .iter()
            .map(|(host, ms)| format!("{host} for {}", duration(*ms)))
            .joined(", "),
    }
}
