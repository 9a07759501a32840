//! The page at the end of a drill.

use super::{
    super::page::{Page, Side},
    activity::{self, Noted},
    debrief::{Against, Debrief, Decision, Loss, Outage},
    fault::{Fault, System},
    reactions::{Happening, Reaction},
    record::DrillRecord,
    surprise::What,
};
use text::words::{clock, count, duration, moment};

/// Decisions on the page. The report has all of them.
const DECISIONS_MAX: usize = 6;

pub fn page(
    record: &DrillRecord,
    fault: &Fault,
    debrief: &Debrief,
    activity: Option<&[Noted]>,
    earlier: &[String],
) -> String {
    let mut page = Page::default();
    let with = if debrief.people.is_empty() {
        ""
    } else {
        " with "
    };
    let (names, began) = (debrief.people.join(", "), moment(debrief.began_ms));
    page.paragraph(&format!("DEBRIEF of the drill{with}{names}, {began}"));
    page.field("fault", &format!("{} ({})", fault.lesson().0, fault.name()));
    page.field(
        "diagnosis",
        &match debrief.diagnosis_ms {
            Some(ms) => format!("{} until you decided what to do", duration(ms)),
            None => "nobody decided what to do".to_owned(),
        },
    );
    page.field("outage", &outage(debrief.outage));
    if let Some(unit) = record.system.unit() {
        page.field("lost", &lost(unit, debrief));
    }
    decisions(&mut page, debrief);
    if let Some(activity) = activity {
        page.words("Mistyped phrases: ", &activity::mistyped_phrases(activity));
        page.words("Help opened: ", &activity::help_pages(activity));
    }
    section(
        &mut page,
        "Not as recommended:",
        &ignored_recommendations(debrief),
    );
    let happenings: Vec<String> = debrief.happenings.iter().map(happening).collect();
    section(&mut page, "Events:", &happenings);
    section(&mut page, "Earlier drills with this fault:", earlier);
    let better = better(record, fault, debrief);
    if !better.is_empty() {
        page.words("Best recovery: ", &better);
    }
    page.words("Not judged: ", &not_judged(debrief));
    page.line("Repeat it with:");
    page.push_command(&record.command());
    page.text().to_owned()
}

fn outage(outage: Outage) -> String {
    match outage {
        Outage::None => "none: the cluster stayed up".to_owned(),
        Outage::Over(ms, true) => format!("{}, from the start of the drill", duration(ms)),
        Outage::Over(ms, false) => format!("{}: you stopped a cluster that was up", duration(ms)),
        Outage::Lasts => "not over: the cluster was still down at the end".to_owned(),
        Outage::Unknown => "unknown".to_owned(),
    }
}

fn lost(unit: &str, debrief: &Debrief) -> String {
    let lost = match debrief.lost {
        Loss::Counted(lost) => count(lost, unit),
        Loss::Predicted(lost) => format!("{} (predicted)", count(lost, unit)),
        Loss::Unknown => "unknown".to_owned(),
    };
    // The best recovery never uses a backup that a surprise damaged.
    let has_other_surprises = debrief
        .happenings
        .iter()
        .any(|happening| !matches!(happening.kind, None | Some(What::NewestBackupDamaged)));
    let caveat = if has_other_surprises {
        " (surprises not counted)"
    } else {
        ""
    };
    match debrief.best {
        Some(best) => format!("{lost}; the best recovery loses {best}{caveat}"),
        None => format!("{lost}; the loss of the best recovery is unknown"),
    }
}

/// Lists the decisions that took longest, in their order.
fn decisions(page: &mut Page, debrief: &Debrief) {
    let all = &debrief.decisions;
    if all.is_empty() {
        return;
    }
    let mut longest: Vec<&Decision> = all.iter().collect();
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
            let colon = match (decision.answers.is_empty(), decision.what.ends_with('?')) {
                (true, _) => "",
                (_, true) => " ",
                _ => ": ",
            };
            let mut cells = vec![clock(decision.at_ms), duration(decision.took_ms)];
            cells.extend(debrief.was_handed_over.then(|| decision.by.clone()));
            cells.push(format!(
                "{}{colon}{}",
                decision.what,
                decision.answers.join(", ")
            ));
            cells
        })
        .collect();
    page.table(&[Side::Left, Side::Right, Side::Left, Side::Left], &rows);
}

fn ignored_recommendations(debrief: &Debrief) -> Vec<String> {
    let answers = debrief.against.iter().map(|answer| {
        let Against { by, question, chosen, recommended } = answer;
        let description = format!("chose \u{201c}{chosen}\u{201d} at \u{201c}{question}\u{201d}; recommended was \u{201c}{recommended}\u{201d}.");
        (by.clone(), description)
    });
    let all = answers.chain(debrief.overridden.clone());
    all.map(|(by, description)| match by.as_str() {
        _ if !debrief.was_handed_over => format!("You {description}"),
        "" => format!("Somebody {description}"),
        _ => format!("{by} {description}"),
    })
    .collect()
}

fn happening(event: &Happening) -> String {
    let text = format!("{} {}.", clock(event.at_ms), event.what);
    let (noticed, missed) = match event.kind {
        Some(What::SessionKilled) => ("The next person continued it", "Nobody continued it"),
        _ => ("A step noticed it", "No step noticed it"),
    };
    let notice = match (event.kind, event.found_ms) {
        // It is unknown which records belong to it.
        (Some(What::Damage) | None, _) => String::new(),
        (_, Some(ms)) => format!(" {noticed} after {}.", duration(ms)),
        (_, None) => format!(" {missed}."),
    };
    let reaction = match &event.reaction {
        Some(Reaction { after_ms, what }) => format!(
            " The reaction came after {}: \u{201c}{what}\u{201d}.",
            duration(*after_ms)
        ),
        None if event.needs_reaction => " Nobody reacted to it.".to_owned(),
        None => String::new(),
    };
    text + &notice + &reaction
}

fn section(page: &mut Page, title: &str, lines: &[String]) {
    if !lines.is_empty() {
        page.line(title);
    }
    for line in lines {
        page.words("  - ", line);
    }
}

fn better(record: &DrillRecord, fault: &Fault, debrief: &Debrief) -> String {
    let is_up = matches!(debrief.outage, Outage::Over(..) | Outage::None);
    let is_best = match (debrief.lost.number(), debrief.best) {
        (Some(lost), Some(best)) => lost <= best,
        // etcd cannot say how much a snapshot lacks if all members have lost their data.
        (None, None) => record.system == System::Etcd && debrief.against.is_empty(),
        _ => false,
    };
    if let Some(unit) = record.system.unit().filter(|_| is_up && is_best) {
        return format!(
            "yours. No known recovery loses fewer {unit}s.{}",
            fault.left_to_do()
        );
    }
    let (_, best) = fault.lesson();
    let mut happened = debrief.happenings.iter();
    if happened.any(|happening| happening.kind == Some(What::NewestBackupDamaged)) {
        return best.replace("the newest ", "the newest undamaged ");
    }
    best.to_owned()
}

fn not_judged(debrief: &Debrief) -> String {
    let talk = "how you worked together, and whom you told.";
    match debrief.speed.filter(|speed| *speed > 1.0) {
        Some(speed) => format!("{talk} A real cluster waits {speed} times longer."),
        None => talk.to_owned(),
    }
}
