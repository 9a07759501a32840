//! A page of values that a person checks and corrects before there is a session.

use std::{
    io,
    time::{Duration, Instant},
};

use crossterm::event::KeyCode;
use ratatui::{
    Frame,
    layout::{Constraint, Layout},
};

use crate::{
    TextRole, Theme,
    drawing::doc::{Doc, centred_start},
    keys::{editor::Editor, key::KeyCombo},
    runtime::{
        input::InputThreads,
        terminal::Screen,
        wakeup::{Wakeup, wakeup_channel},
    },
};

/// An Enter before this time was meant for an earlier question.
const READING_TIME: Duration = Duration::from_millis(700);

#[derive(Debug, Default)]
pub struct Form {
    pub headline: String,
    pub warnings: Vec<String>,
    pub fields: Vec<FormField>,
    /// What happens if the person accepts the values.
    pub go_on: String,
}

#[derive(Debug, Default)]
pub struct FormField {
    pub name: String,
    pub value: String,
    /// How the value is known, in one word of at most seven letters.
    pub origin: &'static str,
    /// Its meaning, and where the value comes from.
    pub about: String,
    /// The form cannot be accepted while a field has a question.
    pub question: Option<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum FormAnswer {
    Accept,
    Set { name: String, value: String },
    SearchAgain,
    Leave,
}

impl Form {
    pub fn first_question(&self) -> Option<usize> {
        self.fields
            .iter()
            .position(|field| field.question.is_some())
    }

    /// Shows the page until the person gives one answer.
    pub fn ask(&self, theme: Theme) -> io::Result<FormAnswer> {
        let mut screen = Screen::acquire(false)?;
        let (waker, wakeups) = wakeup_channel();
        let input = InputThreads::start(waker.sender(), Instant::now())?;
        let mut page = FormPage {
            form: self,
            theme,
            row: 0,
            editor: None,
        };
        page.open_first_question();
        loop {
            screen.draw(|frame| page.draw(frame))?;
            match wakeups.receiver.recv() {
                Ok(Wakeup::Key(event, at)) => {
                    if let Some(answer) =
                        KeyCombo::from_event(event).and_then(|key| page.press(key))
                        && (answer != FormAnswer::Accept || at >= READING_TIME)
                    {
                        input.stop(false);
                        return Ok(answer);
                    }
                }
                Ok(Wakeup::Paste(text)) => page
                    .editor
                    .iter_mut()
                    .for_each(|editor| editor.paste(&text)),
                Ok(Wakeup::TerminalLost) | Err(_) => {
                    input.stop(true);
                    return Ok(FormAnswer::Leave);
                }
                Ok(_) => {}
            }
        }
    }
}

struct FormPage<'a> {
    form: &'a Form,
    theme: Theme,
    /// The rows are the way on, the warnings, and the fields.
    row: usize,
    editor: Option<Editor>,
}

impl FormPage<'_> {
    fn first_field_row(&self) -> usize {
        1 + self.form.warnings.len()
    }

    fn field(&self) -> Option<&FormField> {
        self.form
            .fields
            .get(self.row.checked_sub(self.first_field_row())?)
    }

    fn open_first_question(&mut self) {
        if let Some(index) = self.form.first_question() {
            self.row = self.first_field_row() + index;
            self.edit();
        }
    }

    fn edit(&mut self) {
        self.editor = self.field().map(|field| Editor::with_text(&field.value));
    }

    fn press(&mut self, key: KeyCombo) -> Option<FormAnswer> {
        let last = self.form.warnings.len() + self.form.fields.len();
        match (key.code, &mut self.editor) {
            (KeyCode::Char('c'), _) if key.ctrl => return Some(FormAnswer::Leave),
            (KeyCode::Enter, Some(editor)) => {
                let value = editor.text().trim().to_owned();
                return Some(FormAnswer::Set {
                    name: self.field()?.name.clone(),
                    value,
                });
            }
            (KeyCode::Esc, _) => self.editor = None,
            (_, Some(editor)) => drop(editor.handle_key(key)),
            (KeyCode::Char('q'), _) => return Some(FormAnswer::Leave),
            (KeyCode::Char('r'), _) => return Some(FormAnswer::SearchAgain),
            (KeyCode::Up | KeyCode::Char('k'), _) => self.row = self.row.saturating_sub(1),
            (KeyCode::Down | KeyCode::Tab | KeyCode::Char('j'), _) => {
                self.row = last.min(self.row + 1);
            }
            (KeyCode::Home | KeyCode::PageUp, _) => self.row = 0,
            (KeyCode::End | KeyCode::PageDown, _) => self.row = last,
            (KeyCode::Enter, _) if self.row > 0 => self.edit(),
            (KeyCode::Enter, _) if self.form.first_question().is_none() => {
                return Some(FormAnswer::Accept);
            }
            (KeyCode::Enter, _) => self.open_first_question(),
            _ => {}
        }
        None
    }

    /// Returns the rows, and the line of the selected one.
    fn rows(&self, width: u16) -> (Doc, usize) {
        let (form, theme) = (self.form, self.theme);
        let (mut doc, mut starts) = (Doc::new(theme, width), vec![0]);
        let mark = |row: usize| format!("{} ", if row == self.row { theme.cursor() } else { ' ' });
        let role = |row: usize, usual| {
            if row == self.row {
                TextRole::Selected
            } else {
                usual
            }
        };
        let go_on = if form.first_question().is_some() {
            "Answer the lines with a ? first"
        } else {
            &form.go_on
        };
        doc.marked(TextRole::Plain, &mark(0), role(0, TextRole::Strong), go_on);
        for warning in &form.warnings {
            let row = starts.len();
            starts.push(doc.len());
            doc.marked(TextRole::Warn, &(mark(row) + "! "), TextRole::Warn, warning);
        }
        let names = form
            .fields
            .iter()
            .map(|field| field.name.len())
            .max()
            .unwrap_or(0);
        for field in &form.fields {
            let row = starts.len();
            starts.push(doc.len());
            let (sign, usual) = if field.question.is_some() {
                ('?', TextRole::Warn)
            } else {
                (' ', TextRole::Dim)
            };
            let value = theme.cut(
                &theme.clean_line(&field.value),
                doc.remaining_width(names + 15),
            );
            doc.line(
                false,
                [
                    (usual, format!("{}{sign} ", mark(row))),
                    (role(row, usual), format!("{:names$}", field.name)),
                    (TextRole::Dim, format!("  {:7}", field.origin)),
                    (TextRole::Plain, format!("  {value}")),
                ],
            );
        }
        (doc, starts.get(self.row).copied().unwrap_or(0))
    }

    fn draw(&self, frame: &mut Frame<'_>) {
        let (theme, width) = (self.theme, frame.area().width);
        let [mut top, mut bottom] = [(); 2].map(|()| Doc::new(theme, width));
        let rule = || [(TextRole::Dim, theme.horizontal_bar().repeat(width.into()))];
        top.text(TextRole::Strong, &self.form.headline);
        top.line(false, rule());
        bottom.line(false, rule());
        if let Some(field) = self.field() {
            match &field.question {
                Some(question) => bottom.text(TextRole::Strong, question),
                None => bottom.truncated_text(&field.about, 3),
            }
        }
        let mut cursor = None;
        let keys = if let Some(editor) = &self.editor {
            let before = text::truncate_start(
                editor.before_cursor(),
                bottom.remaining_width(4),
                theme.ellipsis(),
            );
            let after = editor.text().split_off(editor.before_cursor().len());
            cursor = Some((2 + ratatui::text::Span::raw(&before).width(), bottom.len()));
            bottom.line(false, [(TextRole::Plain, format!("> {before}{after}"))]);
            "Enter take it   Ctrl-U clear   Esc see the other values"
        } else if self.row > 0 && self.field().is_none() {
            "Down see the values   Home back to the top   r search again   q leave"
        } else if self.row == 0 {
            "Enter go on   Down check the values   r search again   q leave"
        } else {
            "Enter correct it   Home back to the top   r search again   q leave"
        };
        bottom.line(false, [(TextRole::Dim, keys.to_owned())]);
        let heights = [
            Constraint::Length(top.len() as u16),
            Constraint::Fill(1),
            Constraint::Length(bottom.len() as u16),
        ];
        let [top_area, area, bottom_area] = Layout::vertical(heights).areas(frame.area());
        let (rows, selected) = self.rows(width);
        let height = usize::from(area.height);
        // The warnings stay in sight for as long as they can.
        let scroll = if selected + 1 < height {
            0
        } else {
            centred_start(selected, height, rows.len())
        };
        top.draw(top_area, frame.buffer_mut(), 0);
        rows.draw(area, frame.buffer_mut(), scroll);
        bottom.draw(bottom_area, frame.buffer_mut(), 0);
        if let more @ 1.. = rows.len().saturating_sub(scroll + height) {
            let mut note = Doc::new(theme, width);
            note.line(false, [(TextRole::Dim, format!("{more} more below "))]);
            note.draw(bottom_area, frame.buffer_mut(), 0);
        }
        if let Some((x, y)) = cursor {
            frame.set_cursor_position((x as u16, bottom_area.y + y as u16));
        }
    }
}

#[cfg(test)]
mod tests {
    use ratatui::{Terminal, backend::TestBackend};

    use super::*;

    #[test]
    fn an_open_question_comes_before_the_way_on_at_any_size() {
        let field = FormField {
            name: "version".to_owned(),
            question: Some("Which release?".to_owned()),
            ..FormField::default()
        };
        let form = Form {
            warnings: vec!["look ".repeat(90)],
            fields: vec![FormField::default(), field],
            ..Form::default()
        };
        let mut page = FormPage {
            form: &form,
            theme: Theme::PLAIN_TEXT,
            row: 0,
            editor: None,
        };
        let answers = [KeyCode::Enter, KeyCode::Char('q'), KeyCode::Enter].map(|code| {
            for (width, height) in [(1, 1), (20, 4), (80, 24)] {
                Terminal::new(TestBackend::new(width, height))
                    .unwrap()
                    .draw(|frame| page.draw(frame))
                    .unwrap();
            }
            page.press(KeyCombo { code, ctrl: false })
        });
        assert_eq!(
            answers,
            [
                None,
                None,
                Some(FormAnswer::Set {
                    name: "version".to_owned(),
                    value: "q".to_owned()
                })
            ]
        );
    }
}
