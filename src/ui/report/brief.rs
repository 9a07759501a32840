//! The status of a session for the incident channel: its state, the cause, the next step, the loss, and who drives. Any
//! further line is something that has gone wrong. The report has the rest.

use super::{
    course::LISTED_MAX,
    findings::{OutcomeFinding, Subject},
    status::{SessionSummary, StatusReport},
};
use crate::{content::model::duration_in_seconds, drawing::compose::non_empty};
use runbook::{Mode, kind::loss::Topic};
use session::{EndReason, OutageStatus};
use text::compose::{JoinExt, only_if, prefixed};
use text::{
    clean,
    words::{capitalized, utc_time},
};

/// Columns of the label that each line begins with.
pub const BRIEF_LABEL_WIDTH: usize = 11;
/// Longest history, in characters.
const LINE_MAX: usize = 300;

pub fn write(account: &StatusReport) -> String {
    let StatusReport {
        summary, course, ..
    } = account;
    let diagnosed = &summary.diagnosis;
    let is_mended = if summary.over {
        summary.next.is_none()
    } else {
        let status = summary.downtime.map(|outage| outage.status);
        matches!(
            status,
            Some(OutageStatus::Ended(_) | OutageStatus::SeenUp(_))
        )
    };
    let is_past = !diagnosed.is_empty() && is_mended && summary.has_changed;
    let mut lines = vec![
        line(&format!("{}:", course.cluster), describe_state(account)),
        line(
            "cause",
            only_if(is_past, "before the changes: ").to_owned() + &shortened(diagnosed),
        ),
        ending_line(summary),
        line("next", describe_next(account)),
        line("loss", describe_loss(account)),
        line("unknown", shortened(&join_first_few(&course.unknowns))),
    ];
    let findings = summary.findings.iter();
    let troubles = findings.filter(|one| is_trouble(one.subject));
    lines.extend(troubles.map(|one| line(one.subject.label(), one.details.clone())));
    if summary.over {
        lines.push(line("record", describe_record(account)));
    } else {
        let of_team = course.team_changes.clone();
        lines.push(line("your team", of_team.unwrap_or_default()));
        lines.push(line("driver", describe_driver(account)));
    }
    lines.concat()
}

/// True for what the session has passed over, or has left to its engineer.
fn is_trouble(subject: Subject) -> bool {
    subject.is_leftover()
        || matches!(
            subject,
            Subject::Problem | Subject::Next | Subject::Stopped | Subject::ToDo
        )
}

fn describe_state(account: &StatusReport) -> String {
    let StatusReport {
        summary,
        remains,
        course,
        ..
    } = account;
    let mode = match course.mode {
        _ if course.is_practice => Some("PRACTICE, not a real cluster."),
        Mode::Recovery => None,
        Mode::Training => Some("TRAINING."),
    };
    let mut parts = Vec::from_iter(mode.map(str::to_owned));
    parts.extend(summary.uptime.clone());
    if !summary.over {
        if !course.is_driven {
            parts.push(format!("As of {}:", utc_time(course.last_driven_at.utc_ms)));
        }
        parts.extend(summary.done.clone());
        let stopped = remains.stopped_service.as_ref();
        parts.extend(
            stopped
                .filter(|_| !summary.keeps_down())
                .map(|text| format!("{text}.")),
        );
    }
    if summary.over && summary.uptime.is_none() {
        parts.push("The session is over.".to_owned());
    }
    parts.extend(course.odd_services.iter().cloned());
    parts.join(" ")
}

fn describe_next(account: &StatusReport) -> String {
    let step = non_empty(&account.course.next);
    let parts = step
        .into_iter()
        .chain(account.summary.next_event.as_deref());
    parts.map(|part| part.trim_end_matches('.')).joined(". ")
}

fn describe_loss(account: &StatusReport) -> String {
    let summary = &account.summary;
    let is_loss = |one: &&OutcomeFinding| {
        matches!(
            one.subject,
            Subject::Lost | Subject::Besides | Subject::Unknown | Subject::Watch
        )
    };
    let found = summary.findings.iter().filter(is_loss);
    let mut parts: Vec<_> = found.map(|one| one.details.clone()).collect();
    parts.retain(|part| !part.is_empty());
    if !summary.over
        && let Some(ahead) = describe_loss_ahead(account)
    {
        parts.push(if parts.is_empty() {
            ahead
        } else {
            capitalized(&ahead)
        });
    }
    let sentences = parts.iter().map(|part| part.trim_end_matches('.'));
    sentences.joined(". ")
}

fn describe_driver(account: &StatusReport) -> String {
    let course = &account.course;
    let took = duration_in_seconds(account.summary.took_ms);
    if course.is_driven {
        format!(
            "{}, {took} into “{}”. To take over: they press q; then, on that machine: {}",
            course.driver, course.title, course.takeover
        )
    } else {
        format!(
            "NOBODY on this machine. To go on with “{}”, as {}: {}",
            course.title, course.driver, course.takeover
        )
    }
}

fn describe_record(account: &StatusReport) -> String {
    let StatusReport {
        summary, course, ..
    } = account;
    let mut findings = summary.findings.iter();
    let has_work = findings.any(|one| one.subject.is_work() && !is_trouble(one.subject));
    format!(
        "{}, {}, from the login {}{}: firstlight report {}",
        course.title,
        duration_in_seconds(summary.took_ms),
        course.driver,
        only_if(has_work, "; it lists work for the owners"),
        course.session
    )
}

/// For history. Instructions and risks are never cut.
fn shortened(text: &str) -> String {
    let Some((end, _)) = text.char_indices().nth(LINE_MAX) else {
        return text.to_owned();
    };
    let kept = text.split_at(end).0;
    kept.rsplit_once(' ')
        .map_or(kept, |(words, _)| words)
        .to_owned()
        + "…"
}

/// A line of the status; nothing without a text.
fn line(label: &str, text: String) -> String {
    let text = clean::line(text).to_string();
    if text.is_empty() {
        return text;
    }
    // A long label still has a space after it.
    format!("{:<BRIEF_LABEL_WIDTH$}{text}\n", format!("{label} "))
}

/// The line about how the session ended, or why it is ending.
fn ending_line(summary: &SessionSummary) -> String {
    match &summary.end_reason {
        _ if summary.over => line("ended", shortened(&summary.ending)),
        Some(EndReason::Abandoned { reason }) => {
            let result = summary.passed_point().map(|point| &point.result);
            let permanent = prefixed(", but not this: ", result);
            line(
                "aborted",
                format!("{reason}; the remaining steps undo what they can{permanent}"),
            )
        }
        Some(EndReason::Early { outcome }) => line(
            "so far",
            format!("{outcome}; the last steps are not finished"),
        ),
        None => String::new(),
    }
}

fn join_first_few(items: &[String]) -> String {
    let more = items.len().saturating_sub(LISTED_MAX);
    items.iter().take(LISTED_MAX).joined("; ") + &only_if(more > 0, format!("; and {more} more"))
}

fn describe_loss_ahead(account: &StatusReport) -> Option<String> {
    let (summary, losses) = (&account.summary, &account.losses);
    let predicted = &losses.predicted()?.loss;
    let headline = predicted.say(Topic::Headline);
    let headline = headline.trim_end_matches('.');
    match &summary.point_of_no_return {
        Some(point) if point.has_happened => {
            let is_ahead = losses.happened().is_none() && losses.facts().has_owners;
            is_ahead.then(|| format!("{} (not counted yet)", predicted.say(Topic::Predicted)))
        }
        _ if headline.is_empty() || summary.end_reason.is_some() => None,
        Some(point) => Some(format!(
            "if “{}” has happened, {headline}; undo nothing before this is known",
            point.title
        )),
        None => Some(format!("with the restore: {headline}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_history_is_cut_at_a_word() {
        let text = "word ".repeat(LINE_MAX) + "last";
        assert!(shortened(&text).ends_with("word…"));
        assert_eq!(shortened("a few words"), "a few words");
    }
}
