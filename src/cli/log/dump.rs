//! `log dump`: prints the contents of a replica, position by position, with the holes that `mesos-log read` silently
//! skips.

use std::path::Path;

use clap::Args;
use serde_json::json;

use super::{
    inspect::{Library, without_end_slashes},
    inspect_text::wrapped,
};
use crate::{
    cli::{
        args::bad_input,
        output::{print, print_exact},
        page::Page,
    },
    exit::Exit,
};
use hosts::Disk;
use logs::replog::{
    Inspection, MesosView, Span, Summary, content::Line, inspect_as, spans_of, subtract,
    verdict::one_line,
};
use text::words;

/// Bytes to print at once.
const CHUNK: usize = 64 * 1024;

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
    #[arg(long, value_enum, default_value_t = Library::Bundled)]
    leveldb: Library,
}

/// Prints the positions of a replica.
pub(super) fn dump(args: &DumpArgs) -> anyhow::Result<Exit> {
    let dir = without_end_slashes(&args.dir);
    let source = Disk::new(Path::new(&dir));
    let inspection = inspect_as(&source, args.leveldb.profile());
    let view = &inspection.mesos_view;
    if let Some(finding) = inspection.finding("directory-unreadable") {
        return Err(Exit::Unreadable.because(format!("{dir}: {}", finding.message)));
    }
    if !inspection.summary.exists {
        let why =
            format!("{dir} does not exist. Check the path (-native_log_file_path) and the host");
        return Err(Exit::Unreadable.because(why));
    }
    let present = inspection
        .actions()
        .iter()
        .chain(inspection.hidden())
        .map(|stored| stored.action.position);
    let (first, last) = (present.clone().min(), present.max());
    let range = Span::new(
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
        heading(&inspection.summary)?;
    }
    if view.opens || !inspection.actions().is_empty() {
        rows(&source, &inspection, range, args.json)?;
    }
    hidden(&source, &inspection, range, args.json)?;
    Ok(match view {
        MesosView { certain: false, .. } => Exit::Unreadable,
        MesosView { opens: true, .. } => Exit::Done,
        _ => Exit::NotSound,
    })
}

/// Prints positions in the files that no replica would see.
fn hidden(source: &Disk, inspection: &Inspection, range: Span, json: bool) -> anyhow::Result<()> {
    let mut hidden = inspection.hidden().iter();
    if !hidden.any(|stored| range.contains(stored.action.position)) {
        return Ok(());
    }
    if !json && inspection.mesos_view.opens {
        print(&wrapped(
            "",
            "Also in the files, but hidden from a replica that opens this directory:",
        ))?;
    }
    let mut rows = Rows::default();
    inspection.hidden_lines(source, range, &mut |line| {
        rows.add(&held_row(&line, json, true));
    });
    rows.end()
}

/// Prints rows in large pieces. Stops after the first error.
#[derive(Default)]
struct Rows {
    waiting: String,
    failed: Option<anyhow::Error>,
}

impl Rows {
    fn add(&mut self, row: &str) {
        self.waiting.push_str(row);
        if self.waiting.len() > CHUNK {
            let rows = std::mem::take(&mut self.waiting);
            if self.failed.is_none() {
                self.failed = print_exact(&rows).err();
            }
        }
    }

    fn end(self) -> anyhow::Result<()> {
        self.failed.map_or_else(|| print_exact(&self.waiting), Err)
    }
}

fn heading(summary: &Summary) -> anyhow::Result<()> {
    let mut page = Page::default();
    page.words("", &format!("{}: {}", summary.path, one_line(summary)));
    if !summary.mesos_view.opens && summary.mesos_view.certain {
        page.words(
            "",
            "No replica can open it. These positions can still be read from its files:",
        );
    }
    page.line(&format!(
        "{}contents",
        columns("position", "state", "kind", "bytes")
    ));
    print(page.text())
}

/// Prints the positions in a range, with the gaps between them. There are no gaps after the end of the log.
fn rows(source: &Disk, inspection: &Inspection, range: Span, json: bool) -> anyhow::Result<()> {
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
    let known = Span::new(
        range.first.max(view.begin.unwrap_or(0)),
        range.last.min(end),
    );
    let mut gaps = subtract(known, &present).into_iter().peekable();

    let mut rows = Rows::default();
    inspection.lines(source, range, &mut |line| {
        while let Some(span) = gaps.next_if(|span| span.first < line.position) {
            rows.add(&gap_row(span, json, view.certain));
        }
        rows.add(&held_row(&line, json, false));
    });
    gaps.for_each(|span| rows.add(&gap_row(span, json, view.certain)));
    rows.end()
}

/// Formats the columns before the contents of a position.
fn columns(position: &str, state: &str, kind: &str, bytes: &str) -> String {
    format!("{position:>10}  {state:<8}  {kind:<8}  {bytes:>8}  ")
}

/// Formats a position. `hidden` means that no replica would see it.
fn held_row(line: &Line, json: bool, hidden: bool) -> String {
    if json {
        let value = json!({
            "position": line.position,
            "state": state(line),
            "promised": line.promised,
            "performed": line.performed,
            "kind": line.kind,
            "bytes": line.bytes,
            "holds": contents(line),
            "hidden": hidden,
        });
        return format!("{value}\n");
    }
    let bytes = line
        .bytes
        .map(|bytes| bytes.to_string())
        .unwrap_or_default();
    let kind = line.kind.as_deref().unwrap_or_default().to_lowercase();
    wrapped(
        &columns(&line.position.to_string(), state(line), &kind, &bytes),
        &contents(line),
    )
}

fn gap_row(span: Span, json: bool, certain: bool) -> String {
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
        &columns(&span.first.to_string(), state, "", ""),
        &format!("{count} {what}"),
    )
}

fn state(line: &Line) -> &'static str {
    match (line.learned, &line.kind) {
        (true, _) => "learned",
        (false, Some(_)) => "written",
        (false, None) => "promised",
    }
}

/// Describes the contents of a position.
fn contents(line: &Line) -> String {
    let taken = line
        .timestamp_ms
        .map(|ms| format!("taken {}", words::moment(ms)));
    let parts = [
        line.class.clone(),
        (!line.note.is_empty()).then(|| line.note.clone()),
        taken,
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(": ")
}
