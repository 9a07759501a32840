//! The status of a session in about ten lines, for the incident channel or for the next person who drives it.
//!
//! Each line answers one question: what was found, what was done, what is running, what is unknown, what is decided
//! next, what is at risk, how to take over.

use super::{
    course::LISTED_MAX,
    findings::OutcomeFinding,
    status::{SessionSummary, StatusReport},
};
use crate::content::model::duration_in_seconds;
use runbook::{Mode, kind::loss::Topic};
use session::{EndReason, Tense};
use text::compose::{JoinExt, only_if, prefixed};
use text::{clean, words::count};

/// Columns of the label that each line begins with.
pub const BRIEF_LABEL_WIDTH: usize = 11;
/// Longest line, in characters.
const LINE_MAX: usize = 300;

pub fn write(account: &StatusReport) -> String {
    let StatusReport {
        summary,
        losses,
        course,
        ..
    } = account;
    let mode = match course.mode {
        _ if course.is_practice => "PRACTICE, not a real cluster",
        Mode::Recovery => "recovery",
        Mode::Training => "training",
    };
    let has_no_driver = !course.is_driven && !summary.over;
    let what = format!(
        "{}; {mode}; {}{}, driven{} from the login {}",
        course.title,
        duration_in_seconds(summary.took_ms),
        only_if(!summary.over, " so far"),
        only_if(has_no_driver, " by nobody now, last"),
        course.driver
    );
    let diagnosed = &summary.diagnosis;
    let is_past =
        !diagnosed.is_empty() && summary.over && summary.next.is_none() && summary.has_changed;
    let services_label = if has_no_driver || summary.over {
        "last seen"
    } else {
        "runs"
    };
    let mut lines = vec![
        line(&format!("{}:", course.cluster), what),
        cluster_line(summary),
        line("to come", summary.next_event.clone().unwrap_or_default()),
        ending_line(summary),
        line(
            "found",
            diagnosed.to_owned() + only_if(is_past, " (before the changes)"),
        ),
        line("decided", course.decisions.clone()),
        line("done", course.done.clone()),
        line(services_label, course.services.clone()),
        finding_lines(&summary.findings),
        line(&losses.say(Topic::Unit), losses.say(Topic::Names)),
        line("messages", losses.messages_file.clone().unwrap_or_default()),
        line("unknown", join_first_few(&course.unknowns)),
    ];
    let upcoming = course.upcoming.iter();
    lines.extend(upcoming.map(|(label, text)| line(label, text.clone())));
    lines.push(line("at risk", describe_risks(account)));
    if !summary.over {
        let of_team = course.team_changes.clone();
        lines.push(line("your team", of_team.unwrap_or_default()));
        lines.push(line("take over", course.takeover.clone()));
    }
    lines.push(line(
        "record",
        format!("firstlight report {}", course.session),
    ));
    lines.concat()
}

fn cluster_line(summary: &SessionSummary) -> String {
    let uptime = summary.uptime.clone().unwrap_or_default();
    let label = match summary.tense {
        Tense::Present => "now",
        Tense::Past => "cluster",
    };
    if summary.keeps_down() {
        let rest = match summary.tense {
            Tense::Present => {
                "It stays down until this session continues; what is already running keeps running."
            }
            Tense::Past => "This session starts it only if someone resumes it.",
        };
        return line(label, format!("{uptime} {rest}"));
    }
    line(label, uptime)
}

/// Findings with the same subject share a line, unless each is a piece of work with its own commands.
fn finding_lines(findings: &[OutcomeFinding]) -> String {
    let told = findings.iter().filter(|one| !one.details.is_empty());
    let by_subject = crate::drawing::compose::grouped(told.map(|one| (one.subject, &one.details)));
    let mut lines = String::new();
    for (subject, texts) in by_subject {
        if subject.is_leftover() {
            lines.extend(
                texts
                    .iter()
                    .map(|text| line(subject.label(), (*text).clone())),
            );
        } else {
            lines += &line(subject.label(), texts.iter().joined("; "));
        }
    }
    lines
}

/// A line of the status; nothing without a text. Instructions and risks are never cut.
fn line(label: &str, text: String) -> String {
    let mut text = clean::line(text).to_string();
    if !matches!(
        label,
        "to do"
            | "to undo"
            | "stays"
            | "next"
            | "to tell"
            | "to act"
            | "watch"
            | "to decide"
            | "at risk"
    ) && let Some((end, _)) = text.char_indices().nth(LINE_MAX)
    {
        text.truncate(end);
        text.truncate(text.rfind(' ').unwrap_or(end));
        text.push('…');
    }
    if text.is_empty() {
        return text.clone();
    }
    // A long label still has a space after it.
    format!("{:<BRIEF_LABEL_WIDTH$}{text}\n", format!("{label} "))
}

/// The line about how the session ended, or why it is ending.
fn ending_line(summary: &SessionSummary) -> String {
    match &summary.end_reason {
        _ if summary.over => line("ended", summary.ending.clone()),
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

/// Describes what will be lost, and what stays changed, if the session continues or stops here.
fn describe_risks(account: &StatusReport) -> String {
    let StatusReport {
        summary, remains, ..
    } = account;
    // The findings of a finished session have all this.
    if summary.over {
        return String::new();
    }
    let mut risks = Vec::from_iter(describe_loss_ahead(account));
    if let Some(stopped) = remains.stopped_in_clause() {
        risks.push(format!(
            "{stopped}, until this session or a person starts it"
        ));
    }
    let mut changes = remains.counted().filter(|entry| !entry.is_of_team);
    let number = changes.clone().count() as u64;
    if changes.any(|entry| entry.is_partial) {
        risks.push(format!(
            "up to {} on the cluster, counting failed actions, until this session ends",
            count(number, "change")
        ));
    } else if number == 1 {
        risks.push(
            "1 change stays on the cluster until this session finishes or undoes it".to_owned(),
        );
    } else if number > 1 {
        risks.push(format!(
            "{number} changes stay on the cluster until this session finishes or undoes them"
        ));
    }
    risks.join("; ")
}

fn describe_loss_ahead(account: &StatusReport) -> Option<String> {
    let (summary, losses) = (&account.summary, &account.losses);
    let predicted = &losses.predicted()?.loss;
    let headline = predicted.say(Topic::Headline);
    let headline = headline.trim_end_matches('.');
    match &summary.point_of_no_return {
        Some(point) if point.has_happened => {
            let is_ahead = losses.happened().is_none() && losses.facts().has_owners;
            let amount = predicted.say(Topic::Amount);
            is_ahead.then(|| format!("{amount}, since “{}” was done", point.title))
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
    fn a_long_history_is_cut_but_a_risk_is_not() {
        let text = "word ".repeat(LINE_MAX) + "last";
        assert!(line("done", text.clone()).ends_with("word…\n"));
        for label in ["to decide", "at risk"] {
            assert!(line(label, text.clone()).ends_with("last\n"));
        }
    }
}
