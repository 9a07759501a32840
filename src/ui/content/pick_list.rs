//! Lays out a list from a step's outputs, such as backups, as a table for a given width, and describes the selected entry.

use runbook::output::Output as _;
use serde_json::Value;
use session::shared_outputs::{EntryLimits, EntryMarks, EntryNotes};
use unicode_width::UnicodeWidthStr;

use crate::drawing::{
    canvas::width_with_gaps,
    theme::{TextRole, Theme},
};
use runbook::model::Input;
use session::{RenderContext, State, is_advised, is_usable};
use text::compose::{JoinExt, only_if};
use text::table::{ColumnKind, format_cell};
use text::truncate_start;

/// Columns with long texts are not made narrower than this.
const COLUMN_WIDTH_MIN: usize = 12;

/// The member that marks an entry of an excluded host, and the end of its line.
const HOST_IS_EXCLUDED: &str = "host_is_excluded";
const EXCLUDED_MARK: &str = "  (host EXCLUDED)";
/// Members that are not shown.
const HIDDEN_MEMBERS: [&str; 11] = [
    HOST_IS_EXCLUDED,
    "changes_nothing",
    "problems",
    "never_recommended",
    "advised",
    "never_first",
    "rank",
    "timestamp_ms",
    "sha256",
    "path",
    "framework_id",
];

/// Members whose names do not say what they are.
const LABELS: [(&str, &str); 6] = [
    ("bytes", "size"),
    ("changes", "changed:"),
    ("fit", "usable"),
    ("holds", "has"),
    ("loss", "you lose"),
    ("version", "written by version"),
];
/// Most characters of one detail.
const DETAIL_CHARS_MAX: usize = 400;

/// The entries of a list for a person: the recommended one is on top. `first` in an answers file keeps the list's own
/// order.
pub fn entries(state: &State, input: &Input) -> Vec<Value> {
    let context = RenderContext::local(state);
    let mut entries = context.pick_entries(input);
    for entry in &mut entries {
        if context.excluded_host_of(entry).is_some()
            && let Some(members) = entry.as_object_mut()
        {
            members.insert(HOST_IS_EXCLUDED.to_owned(), true.into());
            EntryMarks {
                advised: Some(false),
                ..EntryMarks::default()
            }
            .add_to(entry);
        }
    }
    entries.sort_by_key(|entry| !is_advised(entry));
    // One is enough for a training.
    entries.dedup_by(|one, other| {
        EntryLimits::read(one).changes_nothing && EntryLimits::read(other).changes_nothing
    });
    entries
}

#[derive(Debug)]
pub struct ListLayout {
    pub heading: String,
    /// Each entry's line, and whether the entry is usable.
    pub lines: Vec<(String, bool)>,
    /// Members that are shortened or missing in the lines.
    pub shortened: Vec<String>,
    /// For each entry, the members that its own line shortens or omits: their names, and their complete texts.
    pub full_texts: Vec<Vec<(String, String)>>,
}

/// Lays out entries in at most `width` columns. Long texts are shortened first. If that is not enough, later columns
/// with names are dropped. Any other column can have a loss, so it stays, even if the line is then too long.
pub fn lay_out(theme: Theme, entries: &[Value], show: &[String], width: usize) -> ListLayout {
    let mut show = show.to_vec();
    show.retain(|name| entries.iter().any(|entry| !cell(entry, name).is_empty()));
    let mut columns = show
        .iter()
        .map(|name| ListColumn::new(theme, entries, name))
        .collect();
    let is_excluded = |entry: &Value| entry[HOST_IS_EXCLUDED] == true;
    // Two columns are for the mark of unusable entries.
    let space =
        width.saturating_sub(2 + only_if(entries.iter().any(is_excluded), EXCLUDED_MARK.len()));
    fit_to(&mut columns, space);
    let headings = columns
        .iter()
        .map(|column| column.fit(theme, &column.heading));
    let mut layout = ListLayout {
        heading: format!("  {}", headings.joined("  ").trim_end()),
        lines: Vec::new(),
        shortened: Vec::new(),
        full_texts: vec![Vec::new(); entries.len()],
    };
    for (index, entry) in entries.iter().enumerate() {
        let cells = columns
            .iter()
            .filter_map(|column| Some(column.fit(theme, column.cells.get(index)?)));
        let mark = if is_usable(entry) {
            "  "
        } else {
            theme.symbol("✗ ", "x ")
        };
        layout.lines.push((
            format!(
                "{mark}{}{}",
                cells.joined("  ").trim_end(),
                only_if(is_excluded(entry), EXCLUDED_MARK)
            ),
            is_usable(entry),
        ));
    }
    for name in &show {
        let column = columns.iter().find(|column| column.name == *name);
        if column.is_none_or(|column| column.width < column.natural_width) {
            layout.shortened.push(name.clone());
        }
        for (entry, cut) in entries.iter().zip(&mut layout.full_texts) {
            let text = theme.clean_line(&full_cell(entry, name));
            if text.width() > column.map_or(0, |column| column.width) {
                cut.push((label(name), text));
            }
        }
    }
    layout
}

/// The role of an entry's line.
pub fn role(is_usable: bool) -> TextRole {
    if is_usable {
        TextRole::Plain
    } else {
        TextRole::Bad
    }
}

struct ListColumn {
    name: String,
    heading: String,
    cells: Vec<String>,
    width: usize,
    natural_width: usize,
    is_right_aligned: bool,
    /// True if the ends of the texts are shown, not their beginnings.
    cuts_front: bool,
    /// Width of the directory that all texts share.
    common_prefix_width: usize,
}

impl ListColumn {
    fn new(theme: Theme, entries: &[Value], name: &str) -> Self {
        let cells: Vec<_> = entries
            .iter()
            .map(|entry| theme.clean_line(&cell(entry, name)))
            .collect();
        let head = theme.clean_line(&label(name));
        let natural = cells
            .iter()
            .map(|cell| cell.width())
            .fold(head.width(), usize::max);
        Self {
            name: name.to_owned(),
            cuts_front: has_long_common_prefix(&cells),
            common_prefix_width: common_directory_width(&cells),
            heading: head,
            cells,
            width: natural,
            natural_width: natural,
            is_right_aligned: entries
                .iter()
                .any(|entry| entry.get(name).is_some_and(Value::is_number)),
        }
    }

    /// The width at which each text still has its first number, and the mark that it was cut.
    fn least_width(&self) -> usize {
        let ends = self.cells.iter().filter_map(|cell| {
            let from = cell.find(|char: char| char.is_ascii_digit())?;
            Some(
                cell.get(from..)?
                    .find(' ')
                    .map_or(cell.len(), |at| from + at + 2),
            )
        });
        ends.fold(COLUMN_WIDTH_MIN / 2, usize::max)
    }

    /// Cuts or fills a text to the width of the column.
    fn fit(&self, theme: Theme, text: &str) -> String {
        let text = if self.cuts_front {
            truncate_start(text, self.width, theme.ellipsis())
        } else {
            theme.cut(text, self.width)
        };
        let blanks = " ".repeat(self.width.saturating_sub(text.width()));
        if self.is_right_aligned {
            blanks + &text
        } else {
            text + &blanks
        }
    }
}

/// The width of a line with all columns.
fn line_width(columns: &[ListColumn]) -> usize {
    width_with_gaps(columns.iter().map(|column| column.width))
}

fn fit_to(columns: &mut Vec<ListColumn>, space: usize) {
    let mut total_width = line_width(columns);
    // The common prefix carries no information: remove it first.
    for column in columns
        .iter_mut()
        .filter(|column| column.common_prefix_width > 1)
    {
        let excess = total_width.saturating_sub(space);
        let reduction = excess
            .min(column.common_prefix_width - 1)
            .min(column.width.saturating_sub(column.heading.width()));
        total_width -= reduction;
        column.width -= reduction;
        column.cuts_front |= reduction > 0;
    }
    while line_width(columns) > space {
        // What would be left of it tells less than the other columns.
        let mut later = columns.iter().skip(1);
        if let Some(at) = later.position(|column| {
            column.name == "name" && column.cuts_front && column.width <= COLUMN_WIDTH_MIN
        }) {
            drop_column(columns, at + 1);
            continue;
        }
        let long = columns
            .iter_mut()
            .filter(|column| column.width > COLUMN_WIDTH_MIN && !column.is_right_aligned);
        if let Some(widest) = long.max_by_key(|column| (column.cuts_front, column.width)) {
            widest.width -= 1;
            continue;
        }
        let Some(dropped) = columns.iter().skip(1).rposition(|column| column.cuts_front) else {
            let wide = columns
                .iter_mut()
                .filter(|column| column.width > column.least_width());
            let Some(widest) = wide.max_by_key(|column| column.width) else {
                return;
            };
            widest.width -= 1;
            continue;
        };
        drop_column(columns, dropped + 1);
    }
}

fn drop_column(columns: &mut Vec<ListColumn>, at: usize) {
    columns.remove(at);
    for column in columns {
        column.width = column.natural_width;
    }
}

/// The details of an entry that its line does not show, problems first.
pub fn details(entry: &Value, show: &[String], short: &[String]) -> Vec<(String, TextRole)> {
    let mut lines = Vec::new();
    let notes = EntryNotes::read(entry);
    let role = if is_usable(entry) {
        TextRole::Warn
    } else {
        TextRole::Bad
    };
    for problem in notes.problems {
        let prefix = only_if(!is_usable(entry), "not usable: ");
        lines.push((format!("{prefix}{}", problem.0), role));
    }
    let Some(members) = entry.as_object() else {
        return lines;
    };
    // Start with members that did not fit into the line.
    for name in show
        .iter()
        .filter(|name| short.contains(name) && entry.get(name.as_str()).is_some())
    {
        lines.push((
            format!("{} {}", label(name), cell(entry, name)),
            TextRole::Plain,
        ));
    }
    let wanted = notes.detail_members.as_ref();
    let mut others: Vec<String> = Vec::new();
    for (name, value) in members {
        let is_hidden = HIDDEN_MEMBERS.contains(&name.as_str())
            || value.is_object()
            || wanted.is_some_and(|wanted| wanted.iter().all(|one| one != name));
        let text = cell(entry, name);
        if is_hidden || show.contains(name) || text.is_empty() {
            continue;
        }
        let detail = format!("{} {text}", label(name));
        // Long texts get their own line; short ones share lines.
        if detail.chars().count() > 40 {
            lines.push((detail, TextRole::Plain));
        } else {
            others.push(detail);
        }
    }
    if !others.is_empty() {
        lines.push((others.join(", "), TextRole::Dim));
    }
    lines
}

/// An entry in one sentence, with the members of its row.
pub fn describe(entry: &Value, show: &[String]) -> String {
    let cells = show.iter().map(|name| (label(name), cell(entry, name)));
    let cells = cells.filter(|(_, text)| !text.is_empty());
    cells
        .map(|(label, text)| format!("{label}: {text}"))
        .joined("; ")
}

/// The name of a member for people.
fn label(name: &str) -> String {
    let entry = LABELS
        .iter()
        .chain(runbook::kind::MemberLabels::all())
        .find(|(member, _)| *member == name);
    entry.map_or_else(|| name.replace('_', " "), |(_, label)| (*label).to_owned())
}

pub fn cell(entry: &Value, name: &str) -> String {
    full_cell(entry, name)
        .chars()
        .take(DETAIL_CHARS_MAX)
        .collect()
}

fn full_cell(entry: &Value, name: &str) -> String {
    let text = match entry.get(name) {
        Some(Value::Null) => "unknown".to_owned(),
        Some(value) if name == "host" && value == runbook::model::LOCAL => "here".to_owned(),
        Some(value) => value_text(value),
        None => String::new(),
    };
    let kind = match name {
        "bytes" | "size" => ColumnKind::Bytes,
        name if name.ends_with("_ms") => ColumnKind::Time,
        _ => ColumnKind::Text,
    };
    format_cell(kind, &text)
}

fn value_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        Value::Array(items) => items.iter().map(value_text).joined("; "),
        other => other.to_string(),
    }
}

/// True if the texts have such a long common beginning that it does not tell them apart.
fn has_long_common_prefix(texts: &[String]) -> bool {
    let Some((first, others)) = texts.split_first() else {
        return false;
    };
    let prefix: String = first.chars().take(COLUMN_WIDTH_MIN).collect();
    first.width() > COLUMN_WIDTH_MIN
        // The beginning of a phrase says most, such as its number of kills.
&& !first.contains(' ') && !others.is_empty()
        && others.iter().all(|text| text.starts_with(&prefix))
}

/// Returns the width of the directory that all texts begin with, such as the role and the environment of jobs.
fn common_directory_width(texts: &[String]) -> usize {
    let Some((first, others)) = texts.split_first().filter(|(_, others)| !others.is_empty()) else {
        return 0;
    };
    let prefixes = first.match_indices('/').map(|(at, _)| &first[..=at]);
    let shared = prefixes.take_while(|prefix| others.iter().all(|text| text.starts_with(prefix)));
    shared.last().map_or(0, UnicodeWidthStr::width)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::drawing::theme::{Colours, SymbolSet};

    #[test]
    fn a_list_fits_its_width_and_details_show_shortened_cells() {
        let theme = Theme {
            symbols: SymbolSet::Ascii,
            colours: Colours::None,
        };
        let entry = |hour: u32, fit: &str| {
            json!({
                "name": format!("scheduler-backup-2026-11-22-{hour}-00"),
                "age": "1h 12m",
                "bytes": 98_000_000,
                "tasks": 1412,
                "fit": fit,
                "impact": "kills 12 tasks of 3 jobs, starts 4 again",
                "changes": "3 jobs more, 120 tasks more than an hour before",
                "problems": ["the file ends early"],
                "rank": hour,
            })
        };
        let show = ["name", "age", "bytes", "tasks", "fit", "impact", "changes"].map(str::to_owned);
        let entries = [entry(18, "yes"), entry(17, "no")];
        for width in [160, 78, 66] {
            let layout = lay_out(theme, &entries, &show, width);
            let lines = layout
                .lines
                .iter()
                .map(|(line, _)| line)
                .chain([&layout.heading]);
            assert!(
                lines.clone().all(|line| line.width() <= width),
                "{layout:#?}"
            );
            let texts: Vec<String> = details(&entries[1], &show, &layout.shortened)
                .into_iter()
                .map(|(text, _)| text)
                .collect();
            let all = format!("{}\n{}", layout.lines[1].0, texts.join("\n"));
            for word in [
                "-17-00",
                "98.0 MB",
                "starts 4 again",
                "than an hour before",
                "not usable: the file ends early",
            ] {
                assert!(all.contains(word), "{word} is not in\n{all}");
            }
            assert!(layout.lines[1].0.starts_with("x ") && !layout.lines[1].1 && layout.lines[0].1);
        }
        assert_eq!(lay_out(theme, &entries, &show, 200).shortened, [""; 0]);
    }

    #[test]
    fn a_name_at_the_end_goes_before_a_loss_is_cut() {
        let impact = "kills 13, starts 4 new";
        let entries = ["21-54-a1ec-replayed", "21-53"].map(
            |end| json!({ "impact": impact, "name": format!("scheduler-backup-2027-01-09-{end}") }),
        );
        let show = ["impact", "name"].map(str::to_owned);
        let layout = lay_out(Theme::default(), &entries, &show, 36);
        assert_eq!(layout.lines[0].0.trim(), impact);
        assert_eq!(layout.shortened, ["name"]);
    }

    #[test]
    fn no_width_hides_a_loss() {
        let entries = [
            json!({ "file": "snapshot-of-monday.db on m1", "age": "3h 5m", "brings_back": "0", "removes": "2100 objects (4 kinds)", "sets_back": "0" }),
        ];
        let show = ["file", "age", "brings_back", "removes", "sets_back"].map(str::to_owned);
        for width in 0..120 {
            let layout = lay_out(Theme::default(), &entries, &show, width);
            assert!(
                layout.heading.contains("remov") && layout.lines[0].0.contains("2100"),
                "{layout:?}"
            );
        }
    }

    #[test]
    fn a_name_is_cut_before_a_number_of_kills() {
        let theme = Theme {
            symbols: SymbolSet::Ascii,
            colours: Colours::None,
        };
        let entries = [17, 18].map(|hour| json!({ "impact": "kills 2000, restarts 2000", "name": format!("scheduler-backup-2026-11-22-{hour}-00") }));
        let (line, _) =
            &lay_out(theme, &entries, &["impact", "name"].map(str::to_owned), 46).lines[0];
        assert!(
            line.contains("kills 2000, restarts 2000") && line.contains("17-00"),
            "{line}"
        );
    }

    #[test]
    fn common_job_prefixes_are_dropped_before_owners_are_truncated() {
        let theme = Theme {
            symbols: SymbolSet::Ascii,
            colours: Colours::None,
        };
        let entry = |name: &str, owner: &str| json!({ "job": format!("payments/production/{name}"), "owners": [owner] });
        let long = "first.responders.of.payments@mail.example.com";
        let entries = [entry("ledger", "a@example.com"), entry("api", long)];
        let show = ["job", "owners"].map(str::to_owned);
        let layout = lay_out(theme, &entries, &show, 60);
        assert!(
            layout.lines[0].0.contains("/ledger") && layout.lines[1].0.contains(long),
            "{layout:#?}"
        );
        // The owner does not fit at this width, but the complete text is available.
        let layout = lay_out(theme, &entries, &show, 40);
        assert!(!layout.lines[1].0.contains(long));
        assert!(
            layout.full_texts[1].contains(&("owners".to_owned(), long.to_owned())),
            "{layout:#?}"
        );
        assert!(
            layout.full_texts[0].iter().all(|(name, _)| name == "job"),
            "{layout:#?}"
        );
    }
}
