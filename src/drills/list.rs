//! `firstlight drills`: lists all drills, or prints the debrief of one.

use anyhow::Context as _;
use serde::Serialize;
use serde_json::Value;

use super::{
    fault::{DrillFault, DrillSetup},
    record::DrillRecord,
};
use aurora::impact::csv_cell;
use driver::{
    output::prefixed,
    page::{ColumnAlign, TextPage},
};
use engine::journal::{SessionListing, SessionStore};
use runbook::inventory::scalar_text;
use text::words::duration;
use ui::report::ComparedDrill;

/// Columns for the names.
const NAMES_WIDTH: usize = 14;
/// Earlier drills in a debrief.
const EARLIER_MAX: usize = 3;
/// Drills in the chart of a report.
const COMPARED_MAX: usize = 12;

/// The members of a [`DrillRow`] that CSV has.
const CSV_COLUMNS: &str = "session,began,system,seed,names,scenario,took_ms,diagnosis_ms,outage_ms,still_down,lost,best_lost,surprises,not_recommended,mistyped,help_pages";

/// The format of the list.
#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
pub enum DrillListFormat {
    /// A table for people.
    Table,
    /// Comma-separated values with a line of names.
    Csv,
    /// JSON.
    Json,
}

/// A drill in the list. Its members are those of the JSON and CSV output.
#[derive(Serialize)]
struct DrillRow {
    session: String,
    /// When it began, UTC.
    began: String,
    began_ms: Option<i64>,
    system: String,
    #[serde(skip)]
    loss_unit: Option<&'static str>,
    seed: u64,
    names: Vec<String>,
    /// `null` until the drill is over.
    scenario: Option<String>,
    took_ms: Option<u64>,
    diagnosis_ms: Option<u64>,
    outage_ms: Option<u64>,
    still_down: Option<bool>,
    lost: Option<u64>,
    #[serde(skip)]
    is_predicted: bool,
    best_lost: Option<u64>,
    /// The value of `--surprises`.
    surprises: Option<String>,
    not_recommended: Option<usize>,
    mistyped: Option<usize>,
    help_pages: Option<usize>,
}

impl DrillRow {
    /// Reads the drill of a session. Returns `None` if the session is no drill.
    fn read(
        sessions: &SessionStore,
        listing: &SessionListing,
        setup: &DrillSetup,
    ) -> anyhow::Result<Option<Self>> {
        let Some(record) = DrillRecord::for_session(sessions, &listing.id)? else {
            return Ok(None);
        };
        let began_ms = listing
            .header
            .as_ref()
            .map(|heading| heading.started.utc_ms);
        let (names, is_over) = (record.people(), record.result.is_some());
        let result = record.result.unwrap_or_default();
        Ok(Some(Self {
            session: listing.id.clone(),
            began: began_ms.map_or_default(engine::journal::utc_text),
            began_ms,
            loss_unit: setup.system(&record.system).loss_unit(),
            system: record.system,
            seed: record.seed,
            names,
            scenario: is_over.then_some(result.scenario),
            took_ms: is_over.then_some(result.took_ms),
            diagnosis_ms: result.diagnosis_ms,
            outage_ms: result.outage_ms,
            still_down: is_over.then_some(result.still_down),
            lost: result.lost,
            is_predicted: result.is_predicted,
            best_lost: result.best,
            surprises: record.surprises_from,
            not_recommended: result.not_recommended,
            mistyped: result.mistyped,
            help_pages: result.help_pages,
        }))
    }

    /// The date and the participants.
    fn label(&self) -> String {
        let [date, who, ..] = self.cells();
        if who.is_empty() {
            date
        } else {
            format!("{date}, {who}")
        }
    }

    /// The cells of the table.
    fn cells(&self) -> [String; 8] {
        let unknown = if self.scenario.is_some() { "?" } else { "" };
        let [took, mut outage] =
            [self.took_ms, self.outage_ms].map(|ms| ms.map_or(unknown.to_owned(), duration));
        if self.still_down == Some(true) {
            outage = "still down".to_owned();
        }
        let [lost, best_lost] = [self.lost, self.best_lost].map(|lost| match self.loss_unit {
            Some(_) => lost.map_or(unknown.to_owned(), |lost| lost.to_string()),
            None => String::new(),
        });
        let fault = self.scenario.as_deref().unwrap_or("not finished");
        let star = if self.surprises.is_some() { "*" } else { "" };
        [
            self.began.split('T').next().unwrap_or_default().to_owned(),
            text::truncate(&self.names.join(", "), NAMES_WIDTH, '…'),
            format!("{fault}{star}"),
            took,
            outage,
            lost,
            best_lost,
            self.seed.to_string(),
        ]
    }
}

/// Returns the list, newest first.
pub fn render_list(
    sessions: &SessionStore,
    format: DrillListFormat,
    setup: &DrillSetup,
) -> anyhow::Result<String> {
    let mut rows = Vec::new();
    for listing in sessions.list()? {
        match DrillRow::read(sessions, &listing, setup) {
            Ok(row) => rows.extend(row),
            Err(error) => tell!("firstlight: {}: {error:#}", listing.id),
        }
    }
    Ok(match format {
        DrillListFormat::Json => format!("{:#}\n", serde_json::to_value(&rows)?),
        DrillListFormat::Csv => render_csv(&rows)?,
        DrillListFormat::Table if rows.is_empty() => {
            "There are no drills yet. `firstlight drill` starts one.\n".to_owned()
        }
        DrillListFormat::Table => render_table(&rows),
    })
}

fn render_table(rows: &[DrillRow]) -> String {
    let titles = "DATE WHO FAULT TIME OUTAGE LOST (BEST) SEED".split(' ');
    let mut lines = vec![titles.map(str::to_owned).collect()];
    lines.extend(rows.iter().map(|row| row.cells().to_vec()));
    let sides = [&[ColumnAlign::Left; 3][..], &[ColumnAlign::Right; 5]].concat();
    let mut page = TextPage::default();
    page.table(&sides, &lines);
    page.blank();
    page.paragraph(
        "LOST has the counted or predicted tasks or revisions. * marks a drill with surprises. `firstlight drills last` prints the newest debrief.",
    );
    page.text().to_owned()
}

fn render_csv(rows: &[DrillRow]) -> anyhow::Result<String> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(CSV_COLUMNS.split(','))?;
    for row in rows {
        let members = serde_json::to_value(row)?;
        let cells = CSV_COLUMNS
            .split(',')
            .map(|column| match members.get(column) {
                None | Some(Value::Null) => String::new(),
                // People typed these, so a spreadsheet must not read them as formulas.
                Some(_) if column == "names" => csv_cell(&row.names.join("; ")).into_owned(),
                Some(Value::String(text)) if column == "surprises" => csv_cell(text).into_owned(),
                Some(value) => scalar_text(value),
            });
        writer.write_record(cells)?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}

/// Returns this drill and all earlier ones that are over, newest first.
fn finished_up_to(
    sessions: &SessionStore,
    id: &str,
    setup: &DrillSetup,
) -> anyhow::Result<impl Iterator<Item = DrillRow>> {
    let listings = sessions.list()?.into_iter();
    Ok(listings
        .skip_while(move |listing| listing.id != id)
        .filter_map(|listing| DrillRow::read(sessions, &listing, setup).ok()?)
        .filter(|row| row.scenario.is_some()))
}

/// Returns this drill and the newest earlier ones on the same kind of cluster, oldest first.
pub fn comparable_drills(
    sessions: &SessionStore,
    id: &str,
    system: &str,
    setup: &DrillSetup,
) -> anyhow::Result<Vec<ComparedDrill>> {
    let mut drills: Vec<ComparedDrill> = finished_up_to(sessions, id, setup)?
        .filter(|row| row.system == system)
        .take(COMPARED_MAX)
        .map(|row| ComparedDrill {
            label: row.label(),
            session: row.session,
            outage_ms: row.outage_ms,
            still_down: row.still_down == Some(true),
            lost: row.lost,
            is_predicted: row.is_predicted,
        })
        .collect();
    drills.reverse();
    Ok(drills)
}

/// Describes the newest drills with the same fault that began before this one.
pub fn describe_earlier(
    sessions: &SessionStore,
    id: &str,
    system: &str,
    scenario: &str,
    setup: &DrillSetup,
) -> anyhow::Result<Vec<String>> {
    let rows = finished_up_to(sessions, id, setup)?.filter(|row| {
        row.session != id && row.system == system && row.scenario.as_deref() == Some(scenario)
    });
    let lines = rows.take(EARLIER_MAX).map(|row| {
        let [_, _, _, took, outage, lost, ..] = row.cells();
        let lost = prefixed(", lost ", row.loss_unit.and(Some(lost)));
        let predicted = if row.is_predicted { " (predicted)" } else { "" };
        let surprises = row.surprises.as_ref().map_or("", |_| ", with surprises");
        format!(
            "{}: took {took}, outage {outage}{lost}{predicted}{surprises}",
            row.label()
        )
    });
    Ok(lines.collect())
}

/// The fault of the newest drill with this system.
pub fn last_fault(sessions: &SessionStore, system: &str, setup: &DrillSetup) -> Option<DrillFault> {
    let listings = sessions.list().ok()?.into_iter();
    let mut records =
        listings.filter_map(|listing| DrillRecord::for_session(sessions, &listing.id).ok()?);
    records
        .find(|record| record.system == system)?
        .fault(setup)
        .ok()
}

/// Finds a drill by its session's id, a part of it, or `last` for the newest drill.
pub fn resolve(sessions: &SessionStore, word: &str) -> anyhow::Result<String> {
    if word != "last" {
        return Ok(sessions.origin(&sessions.resolve_to_read(word)?));
    }
    let mut ids = sessions.list()?.into_iter().map(|listing| listing.id);
    // A drill whose record is damaged is still the newest one.
    ids.find(|id| !matches!(DrillRecord::for_session(sessions, id), Ok(None)))
        .context("there are no drills yet; `firstlight drill` starts one")
}
