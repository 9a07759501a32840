//! The page at the end of a drill.

use super::{
    activity::{self, ActivityEntry},
    debrief::{Debrief, Deviation, DrillLoss, Outage},
    fault::DrillFault,
    reactions::{Incident, Reaction},
    record::DrillRecord,
    surprise::SurpriseKind,
};
use driver::page::TextPage;
use text::words::{clock, count, duration, utc_time};
use ui::{DebriefLine, TextRole};

#[derive(Default)]
struct Lines(Vec<DebriefLine>);

impl Lines {
    fn add(&mut self, label: &str, role: TextRole, text: impl Into<String>) {
        self.0.push(DebriefLine {
            label: label.to_owned(),
            text: text.into(),
            role,
        });
    }

    fn field(&mut self, name: &str, text: impl Into<String>) {
        self.add(&format!("  {name:<12}"), TextRole::Plain, text);
    }

    fn heading(&mut self, title: &str) {
        self.add("", TextRole::Plain, "");
        self.add("", TextRole::Strong, title);
    }

    fn section(&mut self, title: &str, role: TextRole, lines: &[String]) {
        if !lines.is_empty() {
            self.heading(title);
        }
        for line in lines {
            self.add("  - ", role, line);
        }
    }
}

pub fn lines(
    record: &DrillRecord,
    fault: &DrillFault,
    debrief: &Debrief,
    activity: Option<&[ActivityEntry]>,
    earlier: &[String],
) -> Vec<DebriefLine> {
    let mut page = Lines::default();
    let with = if debrief.people.is_empty() {
        ""
    } else {
        " with "
    };
    let (names, began) = (debrief.people.join(", "), utc_time(debrief.began_ms));
    page.add(
        "",
        TextRole::Dim,
        format!("DEBRIEF of the drill{with}{names}, {began}"),
    );
    let (role, verdict) = verdict(fault, debrief);
    page.add("", role, verdict);
    page.field("fault", format!("{} ({})", fault.description, fault.name));
    page.field(
        "diagnosis",
        match debrief.diagnosis_ms {
            Some(ms) => format!("{} until you decided what to do", duration(ms)),
            None => "nobody decided what to do".to_owned(),
        },
    );
    page.field("outage", describe_outage(debrief.outage));
    if let Some(unit) = debrief.loss_unit {
        page.field("lost", describe_loss(unit, debrief));
    }
    if !fault.best_recovery.is_empty() {
        let is_damaged = debrief
            .incidents
            .iter()
            .any(|incident| incident.kind == Some(SurpriseKind::NewestBackupDamaged));
        let caveat = if is_damaged && fault.needs_newest_backup {
            " The surprise damaged the only one. After that, only a copy from elsewhere helps."
        } else if is_damaged {
            " If a step rejects a damaged backup, take the next best one."
        } else {
            ""
        };
        page.field("lesson", fault.best_recovery.clone() + caveat);
    }
    // A file can plan the same surprise once for each way to recover.
    let unplayed: std::collections::BTreeSet<_> = record
        .surprises
        .iter()
        .filter(|planned| record.happened.iter().all(|done| done.what != planned.what))
        .map(|planned| serde_json::json!(planned.what).to_string())
        .collect();
    for name in unplayed {
        page.field(
            "not played",
            format!("the surprise {name}: its moment never came in this recovery"),
        );
    }
    page.section(
        "Not as recommended",
        TextRole::Warn,
        &ignored_recommendations(debrief),
    );
    add_timeline(&mut page, debrief);
    page.section("Earlier drills with this fault", TextRole::Plain, earlier);
    page.add("", TextRole::Plain, "");
    if let Some(activity) = activity {
        page.add(
            "Mistyped phrases: ",
            TextRole::Plain,
            activity::mistyped_phrases(activity),
        );
        page.add(
            "Help opened: ",
            TextRole::Plain,
            activity::help_pages(activity),
        );
    }
    page.add(
        "Not judged: ",
        TextRole::Plain,
        describe_not_judged(debrief),
    );
    page.0
}

/// The same as text, with the command that repeats the drill.
pub fn render(record: &DrillRecord, lines: &[DebriefLine]) -> String {
    let mut page = TextPage::default();
    for line in lines {
        if line.text.is_empty() {
            page.blank();
        } else {
            page.hanging(&line.label, &line.text);
        }
    }
    page.line("Repeat it with:");
    page.quoted_command(&record.repeat_command());
    page.text().to_owned()
}

fn verdict(fault: &DrillFault, debrief: &Debrief) -> (TextRole, String) {
    let lost = debrief
        .lost
        .number()
        .map(|lost| lost.saturating_sub(debrief.unpredicted_loss));
    let (best, guessing) = match debrief.loss_by_guessing {
        Some(least) if lost < debrief.best_loss => (Some(least), ""),
        Some(_) => (debrief.best_loss, " without guessing"),
        None => (debrief.best_loss, ""),
    };
    let excess = lost.zip(best).map(|(lost, best)| lost.saturating_sub(best));
    let against = (debrief.deviations.len() + debrief.overrides.len()) as u64;
    let (role, text) = match (debrief.outage, excess.zip(debrief.loss_unit)) {
        (Outage::Ongoing, _) => {
            return (
                TextRole::Bad,
                "NOT RECOVERED: the cluster was still down at the end.".to_owned(),
            );
        }
        (Outage::Unknown, _) => {
            return (
                TextRole::Warn,
                "It is UNKNOWN whether the cluster is up.".to_owned(),
            );
        }
        _ if debrief.has_complaint_left => (
            TextRole::Bad,
            "NOT RECOVERED: the cluster is up, but the mistake was not undone.".to_owned(),
        ),
        (Outage::None, _) if debrief.is_degraded => (
            TextRole::Warn,
            "NOT FINISHED: the cluster needed no restore, but parts of it are still down."
                .to_owned(),
        ),
        (Outage::None, _) => (
            TextRole::Good,
            "RIGHT: the cluster needed no restore, and stayed up.".to_owned(),
        ),
        (Outage::Ended(..), _) if fault.is_false_alarm() => (
            TextRole::Warn,
            "NOT NEEDED: you stopped a healthy cluster.".to_owned(),
        ),
        (_, Some((0, unit))) if debrief.unpredicted_loss > 0 => (
            TextRole::Warn,
            format!(
                "RECOVERED. No plan promised a smaller loss{guessing}, but it cost {} more than predicted.",
                count(debrief.unpredicted_loss, unit)
            ),
        ),
        (_, Some((0, _))) => (
            TextRole::Good,
            format!("RECOVERED, with the smallest loss that was possible{guessing}."),
        ),
        (_, Some(_)) if lost < debrief.best_loss => (
            TextRole::Good,
            "RECOVERED, with a smaller loss than any plan without guessing.".to_owned(),
        ),
        (_, Some((more, unit))) if against == 0 => (
            TextRole::Good,
            format!(
                "RECOVERED. You never went against a recommendation. In hindsight, {} could have been saved{guessing}.",
                count(more, unit)
            ),
        ),
        (_, Some((more, unit))) => (
            TextRole::Warn,
            format!(
                "RECOVERED, but {} could have been saved{guessing}.",
                count(more, unit)
            ),
        ),
        (_, None) => (TextRole::Good, "RECOVERED: the cluster is up.".to_owned()),
    };
    let (role, text) = match role {
        TextRole::Good if against > 0 => (
            TextRole::Warn,
            format!(
                "{text} But {} went against what was known then.",
                count(against, "decision")
            ),
        ),
        _ => (role, text),
    };
    match debrief.to_repair.as_slice() {
        [] => (role, text),
        hosts => (
            role,
            format!("{text} Still to repair: {}.", hosts.join(", ")),
        ),
    }
}

fn describe_outage(outage: Outage) -> String {
    match outage {
        Outage::None => "none: the cluster stayed up".to_owned(),
        Outage::Ended(ms, true) => format!("{}, from the start of the drill", duration(ms)),
        Outage::Ended(ms, false) => format!("{}, from your stop; it was up before", duration(ms)),
        Outage::Ongoing => "not over: the cluster was still down at the end".to_owned(),
        Outage::Unknown => "unknown".to_owned(),
    }
}

fn describe_loss(unit: &str, debrief: &Debrief) -> String {
    let lost = match debrief.lost {
        _ if debrief.outage == Outage::Ongoing => "not known before the recovery".to_owned(),
        DrillLoss::Counted(lost) => count(lost, unit),
        DrillLoss::Predicted(lost) => format!("{} (predicted)", count(lost, unit)),
        DrillLoss::Unknown => format!("an unknown number of {unit}s"),
    };
    match (debrief.best_loss, debrief.loss_by_guessing) {
        (Some(best), Some(guess)) if guess < best => format!(
            "{lost}. Predicted: {best} for the best plan without guessing, and {guess} for adopting tasks, which guesses their configuration"
        ),
        (Some(best), _) => format!("{lost}; the best recovery loses {best}"),
        (None, _) => lost,
    }
}

/// Lists the decisions and the surprises in their order.
fn add_timeline(page: &mut Lines, debrief: &Debrief) {
    let decisions = debrief.decisions.iter().map(|decision| {
        let colon = match (decision.answers.is_empty(), decision.title.ends_with('?')) {
            (true, _) => "",
            (_, true) => " ",
            _ => ": ",
        };
        let by = if debrief.was_handed_over {
            format!("{}, ", decision.by)
        } else {
            String::new()
        };
        (
            decision.at_ms,
            TextRole::Plain,
            format!(
                "{}{colon}{} ({by}{})",
                decision.title,
                decision.answers.join(", "),
                duration(decision.took_ms)
            ),
        )
    });
    let incidents = debrief
        .incidents
        .iter()
        .map(|incident| (incident.at_ms, TextRole::Warn, describe_incident(incident)));
    let mut entries: Vec<_> = decisions.chain(incidents).collect();
    entries.sort_by_key(|(at_ms, ..)| *at_ms);
    page.heading(&format!(
        "Timeline: these decisions took {}",
        duration(
            debrief
                .decisions
                .iter()
                // The lines below show whole seconds, and must add up to this.
                .map(|decision| if decision.took_ms < 1_000 {
                    decision.took_ms
                } else {
                    decision.took_ms / 1_000 * 1_000
                })
                .sum()
        )
    ));
    for (at_ms, role, text) in entries {
        page.add(&format!("  - {}  ", clock(at_ms)), role, text);
    }
}

fn ignored_recommendations(debrief: &Debrief) -> Vec<String> {
    let answers = debrief.deviations.iter().map(|answer| {
        let Deviation { by, question, chosen, recommended } = answer;
        let description = format!("chose \u{201c}{chosen}\u{201d} at \u{201c}{question}\u{201d}; recommended was \u{201c}{recommended}\u{201d}.");
        (by.clone(), description)
    });
    let all = answers.chain(debrief.overrides.clone());
    all.map(|(by, description)| match by.as_str() {
        _ if !debrief.was_handed_over => format!("You {description}"),
        "" => format!("Somebody {description}"),
        _ => format!("{by} {description}"),
    })
    .collect()
}

fn describe_incident(event: &Incident) -> String {
    let text = format!("{}.", event.description);
    let at = |ms: u64| clock(event.at_ms + ms);
    let (noticed, missed) = match event.kind {
        Some(SurpriseKind::SessionKilled) => {
            ("The next person continued it", "Nobody continued it")
        }
        _ => ("A step noticed it", "No step noticed it"),
    };
    let notice = match (event.kind, event.noticed_ms) {
        // It is unknown which records belong to it.
        (Some(SurpriseKind::Damage) | None, _)
        | (Some(SurpriseKind::NewestBackupDamaged), None) => String::new(),
        (_, Some(ms)) => format!(" {noticed} at {}.", at(ms)),
        (_, None) => format!(" {missed}."),
    };
    let reaction = match &event.reaction {
        Some(Reaction {
            after_ms,
            description: what,
        }) => format!(" Then, at {}: \u{201c}{what}\u{201d}.", at(*after_ms)),
        None if event.needs_reaction => " Nobody reacted to it.".to_owned(),
        None => String::new(),
    };
    text + &notice + &reaction
}

fn describe_not_judged(debrief: &Debrief) -> String {
    let talk = "how you worked together, and whom you told.";
    match debrief.speed.filter(|speed| *speed > 1.0) {
        Some(speed) => format!(
            "{talk} On a real cluster, the schedulers' own delays are {speed} times longer."
        ),
        None => talk.to_owned(),
    }
}
