//! `firstlight drills`: lists all drills, or prints the debrief of one.

use anyhow::Context as _;
use serde::Serialize;

use super::{
    super::page::{Page, Side},
    fault::System,
    record::DrillRecord,
};
use aurora::impact::csv_cell;
use engine::journal::{Listing, Sessions};
use text::words::duration;
use ui::report::DrillDone;

/// Columns for the names.
const WHO: usize = 14;
/// Earlier drills in a debrief.
const EARLIER_MAX: usize = 3;
/// Drills in the chart of a report.
const COMPARED_MAX: usize = 12;

/// The format of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// A table for people.
    Table,
    /// Comma-separated values with a line of names.
    Csv,
    /// JSON.
    Json,
}

/// A drill in the list. Its members are those of the JSON and CSV output.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct Row {
    session: String,
    /// When it began, UTC.
    began: String,
    began_ms: Option<i64>,
    system: System,
    seed: u64,
    names: Vec<String>,
    /// `null` until the drill is over.
    scenario: Option<String>,
    took_ms: Option<u64>,
    diagnosis_ms: Option<u64>,
    outage_ms: Option<u64>,
    still_down: Option<bool>,
    lost: Option<u64>,
    best_lost: Option<u64>,
    /// The value of `--surprises`.
    surprises: Option<String>,
    not_recommended: Option<usize>,
    mistyped: Option<usize>,
    help_pages: Option<usize>,
}

impl Row {
    fn new(listing: &Listing, record: DrillRecord) -> Self {
        let began_ms = listing
            .heading
            .as_ref()
            .map(|heading| heading.started.utc_ms);
        let names = record.people();
        let result = record.result.as_ref();
        Self {
            session: listing.id.clone(),
            began: began_ms.map(engine::journal::utc_text).unwrap_or_default(),
            began_ms,
            system: record.system,
            seed: record.seed,
            names,
            scenario: result.map(|result| result.scenario.clone()),
            took_ms: result.map(|result| result.took_ms),
            diagnosis_ms: result.and_then(|result| result.diagnosis_ms),
            outage_ms: result.and_then(|result| result.outage_ms),
            still_down: result.map(|result| result.still_down),
            lost: result.and_then(|result| result.lost),
            best_lost: result.and_then(|result| result.best),
            not_recommended: result.and_then(|result| result.not_recommended),
            mistyped: result.and_then(|result| result.mistyped),
            help_pages: result.and_then(|result| result.help_pages),
            surprises: record.surprises_from,
        }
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
        let known = |ms: Option<u64>, show: fn(u64) -> String| match (ms, &self.scenario) {
            (Some(ms), _) => show(ms),
            (None, Some(_)) => "?".to_owned(),
            (None, None) => String::new(),
        };
        let outage = if self.still_down == Some(true) {
            "still down".to_owned()
        } else {
            known(self.outage_ms, duration)
        };
        let [lost, best_lost] = [self.lost, self.best_lost].map(|lost| match self.system.unit() {
            Some(_) => known(lost, |lost| lost.to_string()),
            None => String::new(),
        });
        let fault = self.scenario.as_deref().unwrap_or("not finished");
        let star = if self.surprises.is_some() { "*" } else { "" };
        [
            self.began.split('T').next().unwrap_or_default().to_owned(),
            text::cut(&self.names.join(", "), WHO, '…'),
            format!("{fault}{star}"),
            known(self.took_ms, duration),
            outage,
            lost,
            best_lost,
            self.seed.to_string(),
        ]
    }
}

/// Returns the list, newest first.
pub fn list(sessions: &Sessions, format: Format) -> anyhow::Result<String> {
    let mut rows = Vec::new();
    for listing in sessions.list()? {
        match read(sessions, &listing.id) {
            Ok(Some(record)) => rows.push(Row::new(&listing, record)),
            Ok(None) => {}
            Err(error) => tell!("firstlight: {}: {error:#}", listing.id),
        }
    }
    Ok(match format {
        Format::Json => format!("{:#}\n", serde_json::to_value(&rows)?),
        Format::Csv => csv(&rows)?,
        Format::Table if rows.is_empty() => {
            "There are no drills yet. `firstlight drill` starts one.\n".to_owned()
        }
        Format::Table => table(&rows),
    })
}

fn read(sessions: &Sessions, id: &str) -> anyhow::Result<Option<DrillRecord>> {
    DrillRecord::read(sessions.dir(id)?.path())
}

fn table(rows: &[Row]) -> String {
    let mut lines = vec![
        [
            "DATE", "WHO", "FAULT", "TIME", "OUTAGE", "LOST", "(BEST)", "SEED",
        ]
        .map(str::to_owned)
        .to_vec(),
    ];
    lines.extend(rows.iter().map(|row| row.cells().to_vec()));
    let sides = [
        Side::Left,
        Side::Left,
        Side::Left,
        Side::Right,
        Side::Right,
        Side::Right,
        Side::Right,
        Side::Right,
    ];
    let mut page = Page::default();
    page.table(&sides, &lines);
    page.blank();
    page.words(
        "",
        "LOST counts tasks, or revisions of etcd. * marks a drill with surprises. `firstlight drills last` prints the newest debrief.",
    );
    page.text().to_owned()
}

fn csv(rows: &[Row]) -> anyhow::Result<String> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record([
        "session",
        "began",
        "system",
        "seed",
        "names",
        "scenario",
        "took_ms",
        "diagnosis_ms",
        "outage_ms",
        "still_down",
        "lost",
        "best_lost",
        "surprises",
        "not_recommended",
        "mistyped",
        "help_pages",
    ])?;
    for row in rows {
        let [took, diagnosis, outage, lost, best_lost] = [
            row.took_ms,
            row.diagnosis_ms,
            row.outage_ms,
            row.lost,
            row.best_lost,
        ]
        .map(|number| number.map(|number| number.to_string()).unwrap_or_default());
        let [not_recommended, mistyped, help_pages] =
            [row.not_recommended, row.mistyped, row.help_pages]
                .map(|number| number.map(|number| number.to_string()).unwrap_or_default());
        writer.write_record([
            row.session.clone(),
            row.began.clone(),
            row.system.name(),
            row.seed.to_string(),
            csv_cell(&row.names.join("; ")).into_owned(),
            row.scenario.clone().unwrap_or_default(),
            took,
            diagnosis,
            outage,
            row.still_down
                .map(|down| down.to_string())
                .unwrap_or_default(),
            lost,
            best_lost,
            csv_cell(row.surprises.as_deref().unwrap_or_default()).into_owned(),
            not_recommended,
            mistyped,
            help_pages,
        ])?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}

/// Returns this drill and all earlier ones that are over, newest first.
fn over_until(sessions: &Sessions, id: &str) -> anyhow::Result<impl Iterator<Item = Row>> {
    let listings = sessions.list()?.into_iter();
    Ok(listings
        .skip_while(move |listing| listing.id != id)
        .filter_map(|listing| {
            let record = read(sessions, &listing.id).ok()??;
            Some(Row::new(&listing, record)).filter(|row| row.scenario.is_some())
        }))
}

/// Returns this drill and the newest earlier ones on the same kind of cluster, oldest first.
pub fn done(sessions: &Sessions, id: &str, system: System) -> anyhow::Result<Vec<DrillDone>> {
    let mut done: Vec<DrillDone> = over_until(sessions, id)?
        .filter(|row| row.system == system)
        .take(COMPARED_MAX)
        .map(|row| DrillDone {
            label: row.label(),
            session: row.session,
            outage_ms: row.outage_ms,
            still_down: row.still_down == Some(true),
            lost: row.lost,
        })
        .collect();
    done.reverse();
    Ok(done)
}

/// Describes the newest drills with the same fault that began before this one.
pub fn earlier(sessions: &Sessions, id: &str, scenario: &str) -> anyhow::Result<Vec<String>> {
    let rows = over_until(sessions, id)?
        .filter(|row| row.session != id && row.scenario.as_deref() == Some(scenario));
    let told = rows.take(EARLIER_MAX).map(|row| {
        let [_, _, _, took, outage, lost, ..] = row.cells();
        let lost = match row.system.unit() {
            Some(_) => format!(", lost {lost}"),
            None => String::new(),
        };
        let surprises = row.surprises.as_ref().map_or("", |_| ", with surprises");
        format!(
            "{}: took {took}, outage {outage}{lost}{surprises}",
            row.label()
        )
    });
    Ok(told.collect())
}

/// Finds a drill by its session's id, a part of it, or `last` for the newest drill.
pub fn resolve(sessions: &Sessions, word: &str) -> anyhow::Result<String> {
    if word != "last" {
        return Ok(sessions.resolve_to_read(word)?);
    }
    let listings = sessions.list()?;
    let newest = listings
        .into_iter()
        .find(|listing| matches!(read(sessions, &listing.id), Ok(Some(_))));
    newest
        .map(|listing| listing.id)
        .context("there are no drills yet; `firstlight drill` starts one")
}
