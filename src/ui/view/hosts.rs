//! The table of hosts: the health of each one, its service, and the runbook's own columns.

use ratatui::layout::Rect;
use runbook::output::Output as _;
use session::shared_outputs::HostEntry;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    content::model,
    drawing::{
        canvas::{Canvas, GAP, right_of},
        compose::unique,
        theme::TextRole,
    },
};
use runbook::{
    inventory::scalar_text,
    model::{HostName, Target},
    overview::{HostCell, HostColumn},
};
use session::{Finding, RenderContext, State, StepRow, StepState, UndoStatus};
use text::compose::{JoinExt, only_if};

/// Of more hosts, those with a problem come first, and the others are counted.
const ROWS_MAX: usize = 7;
const CELL_WIDTH_MAX: usize = 30;

type Cell = (String, TextRole);

/// The hosts that the runbook uses.
pub fn table_hosts(state: &State) -> Vec<HostName> {
    let groups = state.runbook().needs.groups.keys();
    let mut seen = std::collections::BTreeSet::new();
    groups
        .flat_map(|group| state.inventory().hosts_of(group))
        .filter(|host| seen.insert(host.clone()))
        .collect()
}

/// With its heading and its border; 0 without hosts.
pub fn height(state: &State) -> u16 {
    let rows = table_hosts(state).len().min(ROWS_MAX) as u16;
    only_if(rows > 0, rows + 3)
}

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let (state, theme) = (scene.state(), scene.theme);
    let rows = state.current_step().into_iter().flat_map(|step| &step.rows);
    let silent: Vec<&HostName> = rows
        .filter_map(StepRow::silent_host)
        .filter(|host| state.exclusion(host).is_none())
        .collect();
    let answers = |host: &HostName| {
        if silent.contains(&host) {
            Some(false)
        } else if state
            .exclusion(host)
            .is_some_and(session::Exclusion::has_returned)
        {
            Some(true)
        } else {
            state.picture.host(host)?.facts.answers
        }
    };
    let mut hosts = table_hosts(state);
    let mut title = "Hosts".to_owned();
    if hosts.len() > ROWS_MAX {
        title = format!("{ROWS_MAX} of {} hosts", hosts.len());
        hosts.sort_by_cached_key(|host| {
            answers(host) != Some(false) && state.exclusion(host).is_none()
        });
        hosts.truncate(ROWS_MAX);
    }
    let times = hosts
        .iter()
        .filter_map(|host| Some(scene.situation.now.since(state.picture.host(host)?.at)));
    if let Some(age) = times.max() {
        title = format!("{title}, checked {} ago", model::duration_in_seconds(age));
    }
    let mut columns: Vec<(String, Vec<Cell>)> = Vec::new();
    let mut add = |heading: &str, cell: &dyn Fn(&HostName) -> Cell| {
        columns.push((heading.to_owned(), hosts.iter().map(cell).collect()));
    };
    add("", &|host| {
        let (symbol, role) = match health(state, host) {
            _ if answers(host) == Some(false) => theme.finding(Finding::Fails),
            _ if state
                .exclusion(host)
                .is_some_and(|out| out.repair_note.is_none())
                || state.unwanted_service().is_some_and(|(on, _)| on == host) =>
            {
                ('!', TextRole::Warn)
            }
            Some(finding) => theme.finding(finding),
            None => (theme.symbol('·', '.'), TextRole::Plain),
        };
        (format!("{symbol} {host}"), role)
    });
    add(state.main_service().unwrap_or_default(), &|host| {
        service_cell(scene, host, answers(host))
    });
    let seen = hosts.iter().filter_map(|host| state.picture.host(host));
    for title in unique(seen.flat_map(|seen| seen.facts.cells.keys())) {
        add(title, &|host| seen_cell(state, host, title));
    }
    for column in &state.runbook().host_columns {
        add(&dated_title(scene, column, &hosts), &|host| {
            let is_old = answers(host) == Some(false) || state.exclusion(host).is_some();
            match column_value(state, column, host).unwrap_or_default() {
                (value, _) if is_old && !value.is_empty() => {
                    (format!("before: {value}"), TextRole::Dim)
                }
                (value, Some(Finding::Fails)) => (value, TextRole::Bad),
                (value, _) => (value, TextRole::Plain),
            }
        });
    }
    add("to undo", &|host| {
        let open = state.undo.iter().filter(|entry| {
            &entry.host == host
                && entry.status == UndoStatus::Open
                && state.replacing_step(entry).is_none()
                && !state.was_tried_again(entry)
        });
        let has_failed = open
            .clone()
            .any(|entry| state.is_uncertain(entry) && !entry.is_partial);
        // The numbers add up to what an abort undoes.
        let text = match open.clone().filter(|entry| !entry.is_partial).count() {
            _ if open.count() == 0 => String::new(),
            _ if state.exclusion(host).is_some() => "by hand".to_owned(),
            0 => "leftovers".to_owned(),
            count => {
                only_if(has_failed, "up to ").to_owned()
                    + &text::words::count(count as u64, "change")
            }
        };
        (text, TextRole::Plain)
    });
    columns.retain(|(_, cells)| cells.iter().any(|(text, _)| !text.is_empty()));
    let mut rest = canvas.draw_panel(area, &title);
    for (heading, mut cells) in columns {
        cells.insert(0, (heading.clone(), TextRole::Dim));
        let width = cells
            .iter()
            .map(|(text, _)| text.width())
            .max()
            .unwrap_or(0)
            .min(CELL_WIDTH_MAX.max(usize::from(area.width / 3)));
        let width = width.min(rest.width.into());
        if width < heading.width() {
            break;
        }
        for ((text, role), row) in cells.iter().zip(rest.rows()) {
            canvas.write(row, *role, &theme.fit(text, width));
        }
        rest = right_of(rest, width + GAP);
    }
}

fn seen_cell(state: &State, host: &HostName, title: &str) -> Cell {
    let Some(seen) = state.picture.host(host) else {
        return (String::new(), TextRole::Dim);
    };
    match seen.facts.cells.get(title) {
        _ if seen.is_outdated || state.is_changing(host) => ("checking".to_owned(), TextRole::Dim),
        Some(text) => (text.clone(), TextRole::Plain),
        None => ("unknown".to_owned(), TextRole::Dim),
    }
}

/// A runbook's column has what steps have found or done, so its heading has the age of its oldest cell.
fn dated_title(scene: Scene<'_>, column: &HostColumn, hosts: &[HostName]) -> String {
    let state = scene.state();
    let steps = hosts
        .iter()
        .filter_map(|host| last_step_of(state, column, host));
    let times = steps.filter_map(|(step, _)| step.closed_at.or(step.started_at));
    match times.map(|at| scene.situation.now.since(at)).max() {
        Some(age) => format!("{}, {} ago", column.title, model::duration_in_seconds(age)),
        None => column.title.clone(),
    }
}

fn service_cell(scene: Scene<'_>, host: &HostName, answers: Option<bool>) -> Cell {
    let state = scene.state();
    let seen = state
        .picture
        .host(host)
        .map(|seen| (seen.at, seen.facts.runs));
    let changed = state
        .service_changes
        .iter()
        .rfind(|change| &change.host == host && Some(&*change.service) == state.main_service());
    let changed = changed.map(|change| {
        (
            change.finished_at,
            (!change.must_repeat).then_some(change.is_start),
        )
    });
    let runs = seen
        .into_iter()
        .chain(changed)
        .max_by_key(|(at, _)| at.utc_ms)
        .and_then(|(_, runs)| runs);
    let leads = scene
        .situation
        .leader
        .and_then(|leader| leader.host.as_deref())
        == Some(host.as_str());
    let members = scene
        .situation
        .leader
        .and_then(|leader| leader.running_members.as_ref());
    let is_open = members.and_then(|members| members.open_ports.get(host.as_str()).copied());
    // The session's own finding can be minutes old.
    let may_run = seen.is_none_or(|(_, runs)| runs == Some(true));
    let (text, role) = match (state.exclusion(host), runs) {
        (Some(excluded), _) if excluded.repair_note.is_none() => match excluded.last_finding() {
            Finding::Fails if may_run => ("excluded, RUNS", TextRole::Bad),
            Finding::Fails | Finding::Holds | Finding::Unknown => ("excluded", TextRole::Warn),
        },
        _ if answers == Some(false) => ("no answer", TextRole::Bad),
        _ if may_run && state.unwanted_service().is_some_and(|(on, _)| on == host) => {
            ("RUNS", TextRole::Bad)
        }
        // The status line counts ports, and asks at other moments.
        (_, Some(true)) if is_open == Some(false) => ("runs, port DOWN", TextRole::Warn),
        (_, Some(false)) if is_open == Some(true) => ("port open", TextRole::Warn),
        (_, Some(true)) if leads => ("LEADER", TextRole::Strong),
        (_, Some(true)) => ("runs", TextRole::Plain),
        (_, Some(false)) => ("stopped", TextRole::Plain),
        (_, None) => (
            only_if(state.main_service().is_some(), "unknown"),
            TextRole::Dim,
        ),
    };
    (text.to_owned(), role)
}

/// The worst finding about a host's data, and of the last checks once the session is over. `None` if nothing has judged it.
fn health(state: &State, host: &HostName) -> Option<Finding> {
    let columns = state.runbook().host_columns.iter();
    let mut findings: Vec<_> = columns
        .filter_map(|column| column_value(state, column, host)?.1)
        .collect();
    if state.is_over()
        && let Some(health) = state.cluster_health()
    {
        findings.extend(
            health
                .checks
                .iter()
                .filter(|check| check.host.as_ref() == Some(host))
                .map(|check| check.finding),
        );
    }
    [Finding::Fails, Finding::Unknown, Finding::Holds]
        .into_iter()
        .find(|worst| findings.contains(worst))
}

/// The last step of a column that is done for the host, and was not undone.
fn last_step_of<'a>(
    state: &'a State,
    column: &'a HostColumn,
    host: &HostName,
) -> Option<(&'a StepState, &'a HostCell)> {
    state
        .inventory()
        .groups_of(host)
        .find(|group| **group == column.on)?;
    let counts = |id| {
        let (step, model) = model::step(state, id)?;
        let excluded_at = state.exclusion(host).map(|excluded| excluded.at.utc_ms);
        let is_done = match model.on {
            Target::Local => {
                step.is_done()
                    && step
                        .closed_at
                        .is_some_and(|closed| excluded_at.is_none_or(|at| closed.utc_ms < at))
            }
            Target::Host(_) | Target::Group(_) => model::is_done_on(step, host),
        };
        let is_undone = state.undo.iter().any(|entry| {
            (&entry.step, &entry.host) == (id, host)
                && matches!(entry.status, UndoStatus::Undone { .. })
        });
        state.position(id).filter(|_| is_done && !is_undone)
    };
    let (_, id, cell) = column
        .after
        .iter()
        .filter_map(|(id, cell)| Some((counts(id)?, id, cell)))
        .max_by_key(|(position, ..)| *position)?;
    Some((state.step(id)?, cell))
}

/// The text of a cell, and the member `fit` of its entry.
fn column_value(
    state: &State,
    column: &HostColumn,
    host: &HostName,
) -> Option<(String, Option<Finding>)> {
    let (_, cell) = last_step_of(state, column, host)?;
    let context = RenderContext::new(state, host);
    match cell {
        HostCell::Text(text) => Some((context.render(text).ok()?, None)),
        HostCell::Entry(of) => {
            let entries = context.list_entries(&of.from, &of.list);
            let entry = entries
                .iter()
                .find(|entry| HostEntry::read(entry).host.as_ref() == Some(host))?;
            let fit =
                HostEntry::read(entry)
                    .fit
                    .map(|fit| match text::units::yes_no::parse(&fit.0) {
                        Some(true) => Finding::Holds,
                        Some(false) => Finding::Fails,
                        None => Finding::Unknown,
                    });
            Some((
                of.show
                    .iter()
                    .filter_map(|member| entry.get(member))
                    .map(scalar_text)
                    .joined(" "),
                fit,
            ))
        }
    }
}
