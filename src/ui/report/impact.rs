//! Places the predicted and the counted losses in the report. Their system words them.

use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;

use super::{
    SessionReport,
    page::{ReportBlock, ReportLine, ReportPage, Tone, plain, strong},
};
use runbook::kind::{
    ReportRole,
    loss::{Loss, LossBlock, LossLine, LossTimes, Topic},
};
use session::{FoundLoss, State, shared_outputs::LossTime};
use text::words::{capitalized, utc_time};

#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    Predicted,
    Happened,
}

/// A prediction, or the actual effect.
#[derive(Serialize)]
pub struct Impact {
    /// The step's title.
    pub step: String,
    /// The host that reported it.
    host: String,
    what: Stage,
    /// The findings, with the saved files.
    found: Value,
    #[serde(skip)]
    pub loss: Arc<dyn Loss>,
}

impl From<FoundLoss<'_>> for Impact {
    fn from(found: FoundLoss<'_>) -> Self {
        Self {
            step: found.step.title.clone(),
            host: found.host.to_string(),
            what: if found.role == ReportRole::LossCounted {
                Stage::Happened
            } else {
                Stage::Predicted
            },
            found: runbook::stored::as_recorded(found.outputs),
            loss: found.loss,
        }
    }
}

/// All predictions and effects of a commit, in the runbook's order.
pub fn gather(state: &State) -> Vec<Impact> {
    state
        .predictions_and_counts()
        .into_iter()
        .filter(|found| found.role != ReportRole::LossAtStart)
        .map(Impact::from)
        .collect()
}

/// Describes the prediction for the start, once the loss may have come.
pub fn describe_unchecked(at_start: &Impact) -> String {
    format!(
        "nobody has checked since the start. Prediction: {}",
        at_start.loss.say(Topic::Amount)
    )
}

pub fn last(impacts: &[Impact], what: Stage) -> Option<&Impact> {
    impacts.iter().rfind(|impact| impact.what == what)
}

/// True if a checklist was ticked below the table of a prediction: the owners have been warned then.
pub fn owners_were_warned(state: &State) -> bool {
    let mut ticked = state.steps.iter().filter(|step| !step.ticked.is_empty());
    ticked.any(|step| {
        let table = state
            .runbook_step(&step.id)
            .and_then(|model| model.decision.as_ref()?.table.as_ref());
        let mut actions = state.runbook().all_steps().flat_map(|step| &step.actions);
        table.is_some_and(|table| {
            actions.any(|action| {
                action.kind.report_role() == Some(ReportRole::LossPredicted)
                    && action.register.as_ref() == Some(&table.from)
            })
        })
    })
}

/// The predicted time of the loss, if it is past.
pub fn sweep_time(state: &State) -> Option<i64> {
    let writers = state
        .runbook()
        .all_steps()
        .flat_map(runbook::model::Step::writers);
    writers
        .filter(|(_, kind)| kind.report_role() == Some(ReportRole::LossAt))
        .flat_map(|(register, _)| state.results::<LossTime>(register.as_str()))
        .filter_map(|time| time.at_ms)
        .max()
        .filter(|at_ms| *at_ms <= state.last_event_at.utc_ms)
}

/// Adds what was lost and whom to tell; if nobody has checked, the prediction. Returns the step that found it.
pub fn write_lost<'s>(report: &'s SessionReport, page: &mut ReportPage) -> Option<&'s String> {
    let SessionReport {
        summary, losses, ..
    } = report;
    let coming = summary
        .coming
        .first()
        .map(|clock| format!(" The {} comes at {}.", clock.title, utc_time(clock.at_ms)));
    if let Some(gone) = &losses.so_far {
        page.text(strong(format!("Gone at the end: {gone}.")));
        // The sentence names only the first ones.
        if let Some(jobs) = losses
            .so_far_jobs
            .as_ref()
            .filter(|jobs| jobs.iter().any(|job| !gone.contains(job)))
        {
            page.list(jobs.iter().map(plain).collect());
        }
    }
    let Some(source) = losses.to_tell() else {
        // Nothing was committed, but services were started with the data that they had.
        page.text(strong(format!("{}.", summary.means.as_ref()?)).plain(coming?));
        return None;
    };
    let times = LossTimes {
        no_way_back: summary.no_way_back.as_deref(),
        coming: coming.as_deref(),
        has_looked: losses.so_far.is_some(),
        came_ms: report.remains.swept.as_ref().map(|at| at.utc_ms),
        clock: &|ms| report.clock_ms(ms),
    };
    for block in source.loss.section(&times) {
        match block {
            LossBlock::Text(text) => page.text(line(text)),
            LossBlock::Warning(text) => page.notice(Tone::Warn, line(text)),
            LossBlock::List(list) => page.list(lines(list)),
            LossBlock::Table(head, rows) => page.push(ReportBlock::Table(
                head,
                rows.into_iter().map(lines).collect(),
            )),
        }
    }
    Some(&source.step)
}

/// Adds the section of the appendix, if anything was predicted.
pub fn write(impacts: &[Impact], page: &mut ReportPage) {
    if let Some(first) = impacts.first() {
        page.heading(capitalized(&first.loss.say(Topic::Unit)));
    }
    let mut written = Vec::new();
    for Impact {
        step,
        host,
        what,
        loss,
        ..
    } in impacts
    {
        let stage = match what {
            Stage::Predicted => "predicted",
            Stage::Happened => "happened",
        };
        let heading = strong(step).plain(format!(" (from {host}), {stage}:"));
        let essence = (
            loss.details(),
            loss.say(Topic::Names),
            loss.say(Topic::Owners),
        );
        if *what == Stage::Predicted && written.contains(&essence) {
            page.text(heading.plain(" the same."));
        } else {
            page.text(heading);
            page.list(lines(loss.details()));
        }
        written.push(essence);
        let files = loss.files().into_iter();
        page.details(
            "saved files",
            files
                .map(|saved| format!("{}, SHA-256 {}", saved.file, saved.sha256))
                .collect(),
        );
    }
}

fn lines(all: Vec<LossLine>) -> Vec<ReportLine> {
    all.into_iter().map(line).collect()
}

fn line(line: LossLine) -> ReportLine {
    let and = |line: ReportLine, text: String| {
        if text.is_empty() {
            line
        } else {
            line.plain(text)
        }
    };
    match line {
        LossLine::Plain(text) => plain(text),
        LossLine::Named(before, name, after) => {
            and(and(ReportLine::default(), before).code(name), after)
        }
        LossLine::Strong(words, rest) => and(strong(words), rest),
    }
}
