//! The open table: what its keys do, and how marked rows become an answer. The table is loaded elsewhere.

use std::sync::Arc;

use crate::{
    content::{
        evidence_files::{self, SavedFile},
        messages, model,
    },
    dialog,
    keys::{
        editor::Editor,
        handlers::{KeyPress, Situation, UiRequest},
        key::KeyCombo,
        keymap::{Intent, KeyContext},
    },
    ui_state::UiState,
};
use runbook::model::InputId;
use session::{RecordedAnswer, State};
use text::compose::only_if;
use text::table::{ListEntry, Table, TableBrowser, TableIndex};

/// Columns that a query can use, by their names in a query.
const QUERY_COLUMNS: [&str; 5] = ["role", "env", "job", "status", "host"];
/// Most rows that an answer lists one by one. The record keeps each answer in full, so larger selections need a query.
pub const KEYS_MAX: usize = 2_000;
/// Most ids that are copied at once.
const COPIED_MAX: usize = 1_000;
/// How many rows are measured to find the width of a column.
const WIDTH_SAMPLE_ROWS: usize = 4_000;

/// A loaded table with an index for fast browsing.
#[derive(Debug)]
pub struct LoadedTable {
    pub table: Table,
    pub index: TableIndex,
    /// For each column, the width of its widest cell or heading in characters.
    pub widths: Vec<usize>,
}

impl LoadedTable {
    /// Builds the index and the widths. This takes a while for many rows.
    pub fn new(table: Table) -> Self {
        let table = runbook::kind::TableLabels::apply_all(table);
        let index = TableIndex::new(&table);
        let step = (table.len() / WIDTH_SAMPLE_ROWS).max(1);
        let mut widths = Vec::new();
        for (column_index, column) in table.columns().iter().enumerate() {
            let rows = (0..table.len()).step_by(step);
            let cells = rows.map(|row| table.formatted_cell(row, column_index).chars().count());
            widths.push(cells.fold(column.title.chars().count(), usize::max));
        }
        Self {
            table,
            index,
            widths,
        }
    }
}

pub enum LoadState {
    /// It is being read. The result has this request id.
    Loading(u64),
    Failed(String),
    Ready(Arc<LoadedTable>),
}

/// A filter while it is typed.
pub struct FilterInput {
    pub editor: Editor,
    /// The old filter; Esc restores it.
    pub previous: String,
}

/// A table that is open, or was open last.
pub struct TableViewer {
    pub file: SavedFile,
    /// The question that its rows can answer.
    pub question: Option<InputId>,
    /// True while it is visible. A closed table keeps its marks until another one is opened.
    pub is_open: bool,
    pub load: LoadState,
    /// Filter, order and marks.
    pub browse: TableBrowser,
    /// Position of the first visible row.
    pub top: usize,
    pub filter_input: Option<FilterInput>,
    /// The row that is shown in full.
    pub detail_row: Option<usize>,
    /// The first visible line of that row.
    pub row_scroll: usize,
    /// Number of columns hidden on the left, after the first one.
    pub hidden_left: usize,
    /// Earlier filters and groups; Esc returns to them one by one.
    outer_levels: Vec<(String, usize)>,
}

impl TableViewer {
    /// Returns the context that decides what keys mean.
    pub fn context(&self) -> KeyContext {
        match (&self.filter_input, self.detail_row) {
            (Some(_), _) => KeyContext::Filter,
            (None, Some(_)) => KeyContext::Row,
            (None, None) => KeyContext::Table,
        }
    }

    pub fn loaded(&self) -> Option<Arc<LoadedTable>> {
        match &self.load {
            LoadState::Ready(loaded) => Some(loaded.clone()),
            _ => None,
        }
    }

    /// Handles text that is pasted into the filter.
    pub fn paste(&mut self, pasted: &str) {
        if let Some(typing) = &mut self.filter_input {
            typing.editor.paste(pasted);
            let typed = typing.editor.text();
            self.set_filter(&typed);
        }
    }

    fn set_filter(&mut self, typed: &str) {
        if let LoadState::Ready(loaded) = &self.load {
            self.browse.set_filter(&loaded.table, &loaded.index, typed);
        }
    }

    /// Shows the row at the cursor in full.
    fn show_row(&mut self) {
        if let Some(row) = self.row_at_cursor() {
            self.detail_row = Some(row);
            self.row_scroll = 0;
        }
    }

    fn row_at_cursor(&self) -> Option<usize> {
        match self.browse.entry(self.browse.cursor())? {
            ListEntry::Row(row) => Some(row),
            ListEntry::Group(_) => None,
        }
    }

    /// Handles a key while the filter is typed.
    fn handle_filter_key(&mut self, pressed: KeyPress, intent: Option<Intent>) {
        let Some(mut typing) = self.filter_input.take() else {
            return;
        };
        match intent {
            Some(Intent::Submit) => {}
            Some(Intent::StepOut) => self.set_filter(&typing.previous),
            _ => {
                if KeyCombo::from_event(pressed.event)
                    .is_some_and(|key| typing.editor.handle_key(key))
                {
                    self.set_filter(&typing.editor.text());
                }
                self.filter_input = Some(typing);
            }
        }
    }

    /// Filters, marks, sorts or groups the rows.
    fn handle_intent(&mut self, intent: Intent) {
        let Some(loaded) = self.loaded() else { return };
        let LoadedTable { table, index, .. } = &*loaded;
        let browse = &mut self.browse;
        match intent {
            Intent::Filter => {
                let before = browse.filter_text().to_owned();
                let blank = only_if(!before.is_empty() && !before.ends_with(' '), " ");
                self.filter_input = Some(FilterInput {
                    editor: Editor::with_text(&format!("{before}{blank}")),
                    previous: before,
                });
            }
            Intent::Mark => {
                browse.toggle_mark(index);
                browse.move_to(browse.cursor() + 1);
            }
            Intent::MarkRange => browse.mark_range(),
            Intent::MarkShown => browse.toggle_shown(index),
            Intent::Invert => browse.invert_shown(index),
            Intent::Unmark => browse.clear_marks(index),
            Intent::SortNext => {
                let next = browse.sort().map_or(0, |(column, _)| column + 1);
                browse.sort_by(
                    table,
                    index,
                    (next < table.columns().len()).then_some((next, false)),
                );
            }
            Intent::ReverseSort => {
                let (column, descending) = browse.sort().unwrap_or_default();
                browse.sort_by(table, index, Some((column, !descending)));
            }
            Intent::Group => {
                let mut columns = table.columns().iter().enumerate();
                let next = columns.find(|(position, column)| {
                    column.group && Some(*position) > browse.group_column()
                });
                browse.group_by(index, next.map(|(position, _)| position));
            }
            Intent::Details => match (browse.entry(browse.cursor()), browse.group_column()) {
                (Some(ListEntry::Group(group)), Some(column)) => {
                    self.outer_levels
                        .push((browse.filter_text().to_owned(), column));
                    browse.enter_group(table, index, group);
                }
                _ => self.show_row(),
            },
            _ => {}
        }
    }

    /// Goes back one level: to the groups, or to all rows. Returns false at the outermost level.
    fn step_out(&mut self) -> bool {
        let Some(loaded) = self.loaded() else {
            return false;
        };
        if let Some((typed, column)) = self.outer_levels.pop() {
            self.set_filter(&typed);
            self.browse.group_by(&loaded.index, Some(column));
        } else if self.browse.group_column().is_some() {
            self.browse.group_by(&loaded.index, None);
        } else if self.browse.filter_text().is_empty() {
            return false;
        } else {
            self.set_filter("");
        }
        true
    }
}

/// Opens the only table, or the list of saved files.
pub fn open_any(state: &State, ui: &mut UiState) {
    let files = ui
        .shown_step(state)
        .into_iter()
        .flat_map(|(step, _)| evidence_files::for_step(state, &step.id));
    let mut tables = files.filter(SavedFile::is_table);
    match (tables.next(), tables.next()) {
        (Some(only), None) => open(ui, only, None),
        _ if evidence_files::has_any_table(state) => dialog::Choices::SavedFiles.open(ui, None),
        _ => ui.show_message("no step has saved a table yet; the evidence (e) names other files"),
    }
}

/// Opens a table. The last one opens at once and still has its marks.
pub fn open(ui: &mut UiState, file: SavedFile, answers: Option<InputId>) {
    ui.dialog = None;
    if let Some(table) = &mut ui.table
        && table.file.is_same_file(&file)
        && !matches!(table.load, LoadState::Failed(_))
    {
        table.is_open = true;
        table.question = answers.or(table.question.take());
        return;
    }
    let request_id = ui.new_request_id();
    ui.requests
        .push(UiRequest::LoadTable(request_id, file.clone()));
    ui.table = Some(TableViewer {
        file,
        question: answers,
        is_open: true,
        load: LoadState::Loading(request_id),
        browse: TableBrowser::default(),
        top: 0,
        filter_input: None,
        detail_row: None,
        row_scroll: 0,
        hidden_left: 0,
        outer_levels: Vec::new(),
    });
}

/// Shows a loaded table, unless it is no longer wanted.
pub fn handle_loaded(
    situation: Situation<'_>,
    ui: &mut UiState,
    request_id: u64,
    result: Result<Arc<LoadedTable>, String>,
) {
    let Some(table) = &mut ui.table else { return };
    if !matches!(table.load, LoadState::Loading(number) if number == request_id) {
        return;
    }
    table.load = result.map_or_else(LoadState::Failed, LoadState::Ready);
    let LoadState::Ready(loaded) = &table.load else {
        return;
    };
    table.browse = TableBrowser::new(&loaded.table);
    if let Some(answer) = table
        .question
        .as_ref()
        .and_then(|id| answer_text(situation.state, id))
        && !mark_answer(&mut table.browse, loaded, &answer)
    {
        ui.show_message(&format!(
            "these rows do not show all of the earlier answer: {answer}"
        ));
    }
}

fn answer_text(state: &State, id: &InputId) -> Option<String> {
    match session::RenderContext::local(state).answer(model::input(state, id)?)? {
        RecordedAnswer::Text(text) => Some(text),
        _ => None,
    }
}

/// Marks the rows of an answer; false if this table cannot show the whole answer.
fn mark_answer(browse: &mut TableBrowser, loaded: &LoadedTable, answer: &str) -> bool {
    let table = &loaded.table;
    if !answer.contains('=') {
        let keys: Vec<&str> = answer
            .split(|char: char| char == ',' || char.is_whitespace())
            .filter(|key| !key.is_empty())
            .collect();
        return browse.mark_keys(table, &loaded.index, &keys) == keys.len();
    }
    let mut terms = Vec::new();
    for word in answer.split_whitespace() {
        let term = word.split_once('=').and_then(|(id, values)| {
            let id = if id == "environment" { "env" } else { id };
            QUERY_COLUMNS
                .contains(&id)
                .then_some((table.column_index(id)?, values))
        });
        let Some(term) = term else { return false };
        terms.push(term);
    }
    let keys: Vec<&str> = (0..table.len())
        .filter(|row| {
            terms.iter().all(|(column, values)| {
                let cell = table.cell(*row, *column);
                let mut values = values.split(',');
                values.any(|value| match value.strip_suffix('*') {
                    Some(prefix) => cell.starts_with(prefix),
                    None => cell.eq_ignore_ascii_case(value),
                })
            })
        })
        .map(|row| table.key(row))
        .collect();
    browse.mark_keys(table, &loaded.index, &keys);
    true
}

/// Handles a key while a table is open.
pub fn handle_key(
    situation: Situation<'_>,
    ui: &mut UiState,
    pressed: KeyPress,
    intent: Option<Intent>,
) {
    let Some(table) = &mut ui.table else { return };
    let from = if table.detail_row.is_some() {
        ui.layout.row_scroll
    } else {
        table.browse.cursor()
    };
    if let Some(to) = intent
        .and_then(|intent| intent.move_position(from, ui.layout.table_height.saturating_sub(1)))
    {
        match table.detail_row {
            Some(_) => table.row_scroll = to,
            None => table.browse.move_to(to),
        }
        return;
    }
    if table.filter_input.is_some() {
        return table.handle_filter_key(pressed, intent);
    }
    let Some(intent) = intent else { return };
    match intent {
        Intent::NextStep | Intent::PreviousStep => {
            let by = if intent == Intent::NextStep { 1 } else { -1 };
            table
                .browse
                .move_to(table.browse.cursor().saturating_add_signed(by));
            table.show_row();
        }
        Intent::Close if table.detail_row.is_some() => table.detail_row = None,
        Intent::StepOut if table.step_out() => {}
        // A closed table keeps its marks until another table is opened.
        Intent::Close | Intent::StepOut => match table.browse.marked_count() {
            marked @ 1.. if table.question.is_some() => {
                table.is_open = false;
                ui.show_message(&format!("the question is not answered yet; {marked} rows stay marked until you open another table"));
            }
            _ => ui.table = None,
        },
        Intent::Help => ui.open_dialog(dialog::Help::new(situation, ui)),
        Intent::UseAsAnswer => match answer_dialog(situation.state, table) {
            Ok(question) => ui.open_dialog(question),
            Err(why) => ui.show_message(&why),
        },
        Intent::Copy => copy_ids(ui),
        Intent::ColumnsRight if ui.layout.table_hidden_right > 0 => table.hidden_left += 1,
        Intent::ColumnsLeft => table.hidden_left = table.hidden_left.saturating_sub(1),
        _ => table.handle_intent(intent),
    }
}

fn copy_ids(ui: &mut UiState) {
    let Some(table) = &ui.table else { return };
    let LoadState::Ready(loaded) = &table.load else {
        return;
    };
    let marked = only_if(table.detail_row.is_none(), table.browse.marked_count());
    let rows = match marked {
        0 => Vec::from_iter(table.detail_row.or(table.row_at_cursor())),
        _ => table.browse.marked_rows().take(COPIED_MAX).collect(),
    };
    if rows.is_empty() {
        return ui.show_message(messages::NOTHING_MARKED);
    }
    let keys: Vec<_> = rows.iter().map(|row| loaded.table.key(*row)).collect();
    ui.requests.push(UiRequest::Copy(keys.join("\n")));
    let of_total = only_if(rows.len() < marked, format!(" of {marked}"));
    ui.show_message(&format!(
        "{}{of_total} ids copied to the clipboard",
        rows.len()
    ));
}

/// The question whether to answer with the marked rows, or why they are no answer.
fn answer_dialog(state: &State, table: &TableViewer) -> Result<dialog::TakeRows, String> {
    let (Some(input), LoadState::Ready(loaded)) = (table.question.clone(), &table.load) else {
        return Err("this table is for reading only: it answers no question".to_owned());
    };
    let rows = table.browse.marked_count();
    if rows == 0 && answer_text(state, &input).is_none_or(|answer| answer.is_empty()) {
        return Err(messages::NOTHING_MARKED.to_owned());
    }
    Ok(dialog::TakeRows {
        input,
        answer: answer_from_marks(&table.browse, loaded)?,
        rows,
    })
}

/// Turns the marked rows into an answer: a query if one selects exactly these rows, otherwise the list of their ids.
pub fn answer_from_marks(browse: &TableBrowser, loaded: &LoadedTable) -> Result<String, String> {
    let marked = browse.marked_count();
    let table = &loaded.table;
    let columns: Vec<usize> = QUERY_COLUMNS
        .iter()
        .filter_map(|id| table.column_index(id))
        .collect();
    if marked > 1
        && let Some((row, terms)) = browse.identifying_columns(&loaded.index, &columns)
        && let Some(query) = query_for_row(browse, table, row, &terms)
    {
        return Ok(query);
    }
    if marked > KEYS_MAX {
        return Err(format!(
            "{marked} rows are too many to list (at most {KEYS_MAX}), and no single {} selects exactly them: mark a \
             whole group, or fewer rows",
            QUERY_COLUMNS.join("/")
        ));
    }
    let keys: Vec<&str> = browse.marked_rows().map(|row| table.key(row)).collect();
    match keys
        .iter()
        .find(|key| key.contains([',', '=']) || key.chars().any(char::is_whitespace))
    {
        Some(key) => Err(format!("\u{201c}{key}\u{201d} cannot be part of an answer")),
        None => Ok(keys.join(",")),
    }
}

/// Makes a query from the values of a row; `None` if a value has characters that a query cannot have. Queries ignore
/// case in some places and read `*` as any text, so the marked rows must all have exactly these values.
fn query_for_row(
    browse: &TableBrowser,
    table: &Table,
    row: usize,
    terms: &[usize],
) -> Option<String> {
    let mut query = Vec::new();
    for column in terms {
        let (id, value) = (&table.columns().get(*column)?.id, table.cell(row, *column));
        let is_special = value.contains(|char: char| {
            char.is_whitespace() || char.is_control() || "\"'=,*".contains(char)
        });
        let is_shared = browse
            .marked_rows()
            .all(|row| table.cell(row, *column) == value);
        if value.is_empty() || is_special || !is_shared {
            return None;
        }
        query.push(format!("{id}={value}"));
    }
    Some(query.join(" "))
}
