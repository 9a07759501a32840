//! `log dump`: prints the contents of a replica, position by position, with the holes that `mesos-log read` silently
//! skips.

use std::path::Path;

use clap::Args;
use serde_json::json;

use super::{
    inspect::{LevelDbArg, trim_end_slashes},
    inspect_text::wrapped,
};
use aurora::changes::TransactionWords;
use driver::{
    exit::{Exit, bad_input},
    output::{print, print_exact},
    page::TextPage,
};
use hosts::LocalDirectory;
use logs::replog::{
    MesosView, PositionSpan, ReplicaInspection, ReplicaSummary, content::PositionInfo, inspect_as,
    spans_of, subtract, verdict::describe_replica,
};
use text::words;

/// Bytes to print at once.
const CHUNK_BYTES: usize = 64 * 1024;

#[derive(Debug, Args)]
pub struct DumpArgs {
    /// A replica's directory (`-native_log_file_path`), or a copy of it.
    #[arg(value_name = "DIR")]
    dir: String,
    /// The first position. Without it, the beginning of the log.
    #[arg(long)]
    from: Option<u64>,
    /// The last position, included. Without it, the end of the log.
    #[arg(long)]
    to: Option<u64>,
    /// Print a line of JSON for each position and each hole.
    #[arg(long)]
    json: bool,
    /// The version of LevelDB that opens the log.
    #[arg(long, value_enum, default_value_t = LevelDbArg::Bundled)]
    leveldb: LevelDbArg,
}

/// Prints the positions of a replica.
pub(super) fn dump(args: &DumpArgs) -> anyhow::Result<Exit> {
    let dir = trim_end_slashes(&args.dir);
    let source = LocalDirectory::new(Path::new(&dir));
    let inspection = inspect_as(&source, args.leveldb.version());
    let view = &inspection.mesos_view;
    if let Some(finding) = inspection.finding("directory-unreadable") {
        return Err(Exit::Unreadable.error(format!("{dir}: {}", finding.message)));
    }
    if !inspection.summary.exists {
        let why =
            format!("{dir} does not exist. Check the path (-native_log_file_path) and the host");
        return Err(Exit::Unreadable.error(why));
    }
    let present = inspection
        .actions()
        .iter()
        .chain(inspection.hidden_actions())
        .map(|stored| stored.action.position);
    let (first, last) = (present.clone().min(), present.max());
    let range = PositionSpan::new(
        args.from.or(view.begin).or(first).unwrap_or(0),
        args.to.or(view.end.max(last)).unwrap_or(0),
    );
    if range.first > range.last {
        let why = format!(
            "there are no positions from {} to {}",
            range.first, range.last
        );
        return Err(bad_input(why));
    }
    if !args.json {
        print_heading(&inspection.summary)?;
    }
    if view.opens || !inspection.actions().is_empty() {
        print_positions(&source, &inspection, range, args.json)?;
    }
    print_hidden(&source, &inspection, range, args.json)?;
    Ok(match view {
        MesosView { certain: false, .. } => Exit::Unreadable,
        MesosView { opens: true, .. } => Exit::Done,
        _ => Exit::BadReplica,
    })
}

/// Prints positions in the files that no replica would see.
fn print_hidden(
    source: &LocalDirectory,
    inspection: &ReplicaInspection,
    range: PositionSpan,
    json: bool,
) -> anyhow::Result<()> {
    let mut hidden = inspection.hidden_actions().iter();
    if !hidden.any(|stored| range.contains(stored.action.position)) {
        return Ok(());
    }
    if !json && inspection.mesos_view.opens {
        print(&wrapped(
            "",
            "Also in the files, but hidden from a replica that opens this directory:",
        ))?;
    }
    let mut rows = RowPrinter::default();
    // If a replica sees other positions, their list has the holes.
    let (is_all, mut next) = (inspection.actions().is_empty(), None);
    inspection.describe_hidden_positions(source, range, &mut |line| {
        let expected = next.replace(line.position.saturating_add(1));
        if let Some(first) = expected.filter(|first| is_all && *first < line.position) {
            let span = PositionSpan::new(first, line.position - 1);
            rows.add(&gap_row(span, json, inspection.mesos_view.certain));
        }
        rows.add(&position_row(&line, json, true));
    });
    rows.finish()
}

/// Prints rows in large pieces. Stops after the first error.
#[derive(Default)]
struct RowPrinter {
    buffer: String,
    error: Option<anyhow::Error>,
}

impl RowPrinter {
    fn add(&mut self, row: &str) {
        self.buffer.push_str(row);
        if self.buffer.len() > CHUNK_BYTES {
            let rows = std::mem::take(&mut self.buffer);
            if self.error.is_none() {
                self.error = print_exact(&rows).err();
            }
        }
    }

    fn finish(self) -> anyhow::Result<()> {
        self.error.map_or_else(|| print_exact(&self.buffer), Err)
    }
}

fn print_heading(summary: &ReplicaSummary) -> anyhow::Result<()> {
    let mut page = TextPage::default();
    page.hanging(
        "",
        &format!("{}: {}", summary.path, describe_replica(summary)),
    );
    if !summary.mesos_view.opens && summary.mesos_view.certain {
        page.hanging(
            "",
            "No replica can open it. These positions can still be read from its files:",
        );
    }
    page.line(&format!(
        "{}contents",
        format_columns("position", "state", "kind", "bytes")
    ));
    print(page.text())
}

/// Prints the positions in a range, with the gaps between them. There are no gaps after the end of the log.
fn print_positions(
    source: &LocalDirectory,
    inspection: &ReplicaInspection,
    range: PositionSpan,
    json: bool,
) -> anyhow::Result<()> {
    let view = &inspection.mesos_view;
    let present = spans_of(
        inspection
            .actions()
            .iter()
            .map(|stored| stored.action.position),
    );
    let end = view
        .end
        .or_else(|| present.last().map(|span| span.last))
        .unwrap_or(0);
    let known = PositionSpan::new(
        range.first.max(view.begin.unwrap_or(0)),
        range.last.min(end),
    );
    let mut gaps = subtract(known, &present).into_iter().peekable();

    let mut rows = RowPrinter::default();
    inspection.describe_positions(source, range, &mut |line| {
        while let Some(span) = gaps.next_if(|span| span.first < line.position) {
            rows.add(&gap_row(span, json, view.certain));
        }
        rows.add(&position_row(&line, json, false));
    });
    gaps.for_each(|span| rows.add(&gap_row(span, json, view.certain)));
    rows.finish()
}

/// Formats the columns before the contents of a position.
fn format_columns(position: &str, state: &str, kind: &str, bytes: &str) -> String {
    format!("{position:>10}  {state:<8}  {kind:<8}  {bytes:>8}  ")
}

/// Formats a position. `hidden` means that no replica would see it.
fn position_row(line: &PositionInfo, json: bool, hidden: bool) -> String {
    let change = line.change.as_ref();
    if json {
        let value = json!({
            "position": line.position,
            "state": position_state(line),
            "promised": line.promised,
            "performed": line.performed,
            "kind": line.kind,
            "bytes": line.bytes,
            "holds": describe_contents(line),
            "hidden": hidden,
            "intact": line.is_intact,
            "change": change.map(|change| &change.text),
            "jobs": change.map(|change| &change.jobs),
            "time_ms": change.and_then(|change| change.time_ms).or(line.timestamp_ms),
        });
        return format!("{value}\n");
    }
    let bytes = line.bytes.map_or_default(|bytes| bytes.to_string());
    let kind = line.kind.as_deref().unwrap_or_default().to_lowercase();
    let contents = match change {
        Some(TransactionWords {
            text,
            time_ms: Some(ms),
            ..
        }) => format!("{}: {text}", words::utc_time(*ms)),
        Some(change) if !change.text.is_empty() => change.text.clone(),
        _ => describe_contents(line),
    };
    let state = if line.is_intact {
        position_state(line)
    } else {
        "DAMAGED"
    };
    wrapped(
        &format_columns(&line.position.to_string(), state, &kind, &bytes),
        &contents,
    )
}

fn gap_row(span: PositionSpan, json: bool, certain: bool) -> String {
    let (code, state, what) = if certain {
        ("hole", "HOLE", "missing")
    } else {
        ("unknown", "?", "unknown: not everything could be read")
    };
    if json {
        let value = json!({ "position": span.first, "last": span.last, "state": code });
        return format!("{value}\n");
    }
    let count = words::count(span.count(), "position");
    wrapped(
        &format_columns(&span.first.to_string(), state, "", ""),
        &format!("{count} {what}"),
    )
}

fn position_state(line: &PositionInfo) -> &'static str {
    match (line.learned, &line.kind) {
        (true, _) => "learned",
        (false, Some(_)) => "written",
        (false, None) => "promised",
    }
}

/// Describes the contents of a position.
fn describe_contents(line: &PositionInfo) -> String {
    let taken = line
        .timestamp_ms
        .map(|ms| format!("taken {}", words::utc_time(ms)));
    let parts = [
        line.class.clone(),
        (!line.note.is_empty()).then(|| line.note.clone()),
        taken,
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(": ")
}
