//! The page at the end of a drill.

use super::{
    activity::{self, ActivityEntry},
    debrief::{Debrief, Deviation, DrillLoss, Outage, TimedDecision},
    fault::{DrillFault, LeastLoss},
    reactions::{Incident, Reaction},
    record::DrillRecord,
    surprise::SurpriseKind,
};
use driver::page::{ColumnAlign, TextPage};
use text::words::{clock, count, duration, utc_time};

/// Decisions on the page. The report has all of them.
const DECISIONS_MAX: usize = 6;

pub fn render(
    record: &DrillRecord,
    fault: &DrillFault,
    debrief: &Debrief,
    activity: Option<&[ActivityEntry]>,
    earlier: &[String],
) -> String {
    let mut page = TextPage::default();
    let with = if debrief.people.is_empty() {
        ""
    } else {
        " with "
    };
    let (names, began) = (debrief.people.join(", "), utc_time(debrief.began_ms));
    page.paragraph(&format!("DEBRIEF of the drill{with}{names}, {began}"));
    page.field("fault", &format!("{} ({})", fault.description, fault.name));
    page.field(
        "diagnosis",
        &match debrief.diagnosis_ms {
            Some(ms) => format!("{} until you decided what to do", duration(ms)),
            None => "nobody decided what to do".to_owned(),
        },
    );
    page.field("outage", &describe_outage(debrief.outage));
    if let Some(unit) = record.system.loss_unit() {
        page.field("lost", &describe_loss(unit, debrief));
    }
    add_decisions(&mut page, debrief);
    if let Some(activity) = activity {
        page.hanging("Mistyped phrases: ", &activity::mistyped_phrases(activity));
        page.hanging("Help opened: ", &activity::help_pages(activity));
    }
    add_section(
        &mut page,
        "Not as recommended:",
        &ignored_recommendations(debrief),
    );
    let happenings: Vec<String> = debrief.incidents.iter().map(describe_incident).collect();
    add_section(&mut page, "Events:", &happenings);
    add_section(&mut page, "Earlier drills with this fault:", earlier);
    let better = describe_best_recovery(record, fault, debrief);
    if !better.is_empty() {
        page.hanging("Best recovery: ", &better);
    }
    page.hanging("Not judged: ", &describe_not_judged(debrief));
    page.line("Repeat it with:");
    page.quoted_command(&record.repeat_command());
    page.text().to_owned()
}

fn describe_outage(outage: Outage) -> String {
    match outage {
        Outage::None => "none: the cluster stayed up".to_owned(),
        Outage::Ended(ms, true) => format!("{}, from the start of the drill", duration(ms)),
        Outage::Ended(ms, false) => format!("{}: you stopped a cluster that was up", duration(ms)),
        Outage::Ongoing => "not over: the cluster was still down at the end".to_owned(),
        Outage::Unknown => "unknown".to_owned(),
    }
}

fn describe_loss(unit: &str, debrief: &Debrief) -> String {
    let lost = match debrief.lost {
        DrillLoss::Counted(lost) => count(lost, unit),
        DrillLoss::Predicted(lost) => format!("{} (predicted)", count(lost, unit)),
        DrillLoss::Unknown => "unknown".to_owned(),
    };
    // The best recovery never uses a backup that a surprise damaged.
    let has_other_surprises = debrief.incidents.iter().any(|happening| {
        !matches!(
            happening.kind,
            None | Some(SurpriseKind::NewestBackupDamaged)
        )
    });
    let caveat = if has_other_surprises {
        " (surprises not counted)"
    } else {
        ""
    };
    match debrief.best_loss {
        Some(best) => format!("{lost}; the best recovery loses {best}{caveat}"),
        None => format!("{lost}; the loss of the best recovery is unknown"),
    }
}

/// Lists the decisions that took longest, in their order.
fn add_decisions(page: &mut TextPage, debrief: &Debrief) {
    let all = &debrief.decisions;
    if all.is_empty() {
        return;
    }
    let mut longest: Vec<&TimedDecision> = all.iter().collect();
    longest.sort_by_key(|decision| std::cmp::Reverse(decision.took_ms));
    longest.truncate(DECISIONS_MAX);
    longest.sort_by_key(|decision| decision.at_ms);
    let took = duration(all.iter().map(|decision| decision.took_ms).sum());
    page.line(&if all.len() > DECISIONS_MAX {
        format!(
            "All {} decisions took {took}. The longest (time since the start, duration):",
            all.len()
        )
    } else {
        format!("The decisions took {took} (time since the start, duration):")
    });
    let rows: Vec<_> = longest
        .iter()
        .map(|decision| {
            let colon = match (decision.answers.is_empty(), decision.title.ends_with('?')) {
                (true, _) => "",
                (_, true) => " ",
                _ => ": ",
            };
            let mut cells = vec![clock(decision.at_ms), duration(decision.took_ms)];
            cells.extend(debrief.was_handed_over.then(|| decision.by.clone()));
            cells.push(format!(
                "{}{colon}{}",
                decision.title,
                decision.answers.join(", ")
            ));
            cells
        })
        .collect();
    page.table(
        &[
            ColumnAlign::Left,
            ColumnAlign::Right,
            ColumnAlign::Left,
            ColumnAlign::Left,
        ],
        &rows,
    );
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
    let text = format!("{} {}.", clock(event.at_ms), event.description);
    let (noticed, missed) = match event.kind {
        Some(SurpriseKind::SessionKilled) => {
            ("The next person continued it", "Nobody continued it")
        }
        _ => ("A step noticed it", "No step noticed it"),
    };
    let notice = match (event.kind, event.noticed_ms) {
        // It is unknown which records belong to it.
        (Some(SurpriseKind::Damage) | None, _) => String::new(),
        (_, Some(ms)) => format!(" {noticed} after {}.", duration(ms)),
        (_, None) => format!(" {missed}."),
    };
    let reaction = match &event.reaction {
        Some(Reaction {
            after_ms,
            description: what,
        }) => format!(
            " The reaction came after {}: \u{201c}{what}\u{201d}.",
            duration(*after_ms)
        ),
        None if event.needs_reaction => " Nobody reacted to it.".to_owned(),
        None => String::new(),
    };
    text + &notice + &reaction
}

fn add_section(page: &mut TextPage, title: &str, lines: &[String]) {
    if !lines.is_empty() {
        page.line(title);
    }
    for line in lines {
        page.hanging("  - ", line);
    }
}

fn describe_best_recovery(record: &DrillRecord, fault: &DrillFault, debrief: &Debrief) -> String {
    let is_up = matches!(debrief.outage, Outage::Ended(..) | Outage::None);
    let is_best = match (debrief.lost.number(), debrief.best_loss) {
        (Some(lost), Some(best)) => lost <= best,
        (None, None) => fault.least_loss == LeastLoss::Uncountable && debrief.deviations.is_empty(),
        _ => false,
    };
    if let Some(unit) = record.system.loss_unit().filter(|_| is_up && is_best) {
        return format!(
            "yours. No known recovery loses fewer {unit}s.{}",
            fault.follow_up
        );
    }
    let best = &fault.best_recovery;
    let mut happened = debrief.incidents.iter();
    if happened.any(|happening| happening.kind == Some(SurpriseKind::NewestBackupDamaged)) {
        return format!("{best} The damaged backup does not count.");
    }
    best.to_owned()
}

fn describe_not_judged(debrief: &Debrief) -> String {
    let talk = "how you worked together, and whom you told.";
    match debrief.speed.filter(|speed| *speed > 1.0) {
        Some(speed) => format!("{talk} A real cluster waits {speed} times longer."),
        None => talk.to_owned(),
    }
}
