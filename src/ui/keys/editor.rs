//! A text field with one line.

use crossterm::event::KeyCode;
use tui_input::{Input, InputRequest};

use crate::keys::key::KeyCombo;

/// Longest text in characters. A pasted list of a few thousand task ids fits.
const CHARS_MAX: usize = 256 * 1024;

#[derive(Clone, Default)]
pub struct Editor {
    input: Input,
    /// True until the first key. A typed or pasted text then replaces this one.
    is_proposal: bool,
}

impl Editor {
    /// A field with a text and the cursor at its end.
    pub fn with_text(text: &str) -> Self {
        let mut editor = Self::default();
        editor.paste(text);
        editor
    }

    pub fn proposing(text: &str) -> Self {
        Self {
            is_proposal: true,
            ..Self::with_text(text)
        }
    }

    pub fn text(&self) -> String {
        self.input.value().to_owned()
    }

    /// The text before the cursor.
    pub fn before_cursor(&self) -> &str {
        let text = self.input.value();
        let next = text.char_indices().nth(self.input.cursor());
        next.map_or(text, |(at, _)| text.split_at(at).0)
    }

    /// Handles a key; false if the field does not use it.
    pub fn handle_key(&mut self, key: KeyCombo) -> bool {
        if std::mem::take(&mut self.is_proposal)
            && matches!(key.code, KeyCode::Char(_))
            && !key.ctrl
        {
            self.input.reset();
        }
        let is_full = self.input.value().len() >= CHARS_MAX;
        let request = match (key.code, key.ctrl) {
            (KeyCode::Char('u'), true) => InputRequest::DeleteFromStart,
            (KeyCode::Char('k'), true) => InputRequest::DeleteTillEnd,
            (KeyCode::Char('w'), true) => InputRequest::DeletePrevWord,
            (KeyCode::Char('a'), true) | (KeyCode::Home, _) => InputRequest::GoToStart,
            (KeyCode::Char('e'), true) | (KeyCode::End, _) => InputRequest::GoToEnd,
            (KeyCode::Char('h'), true) | (KeyCode::Backspace, _) => InputRequest::DeletePrevChar,
            (KeyCode::Delete, _) => InputRequest::DeleteNextChar,
            (KeyCode::Left, _) => InputRequest::GoToPrevChar,
            (KeyCode::Right, _) => InputRequest::GoToNextChar,
            (KeyCode::Char(char), false) if char.is_control() || is_full => return true,
            (KeyCode::Char(char), false) => InputRequest::InsertChar(char),
            _ => return false,
        };
        self.input.handle(request);
        true
    }

    /// Inserts pasted text. Line ends become spaces, and other control characters are removed.
    pub fn paste(&mut self, text: &str) {
        if std::mem::take(&mut self.is_proposal) {
            self.input.reset();
        }
        // Terminals send the line ends of a paste as carriage returns.
        let text = text.trim_end_matches(['\n', '\r']).replace("\r\n", "\n");
        let text = text.replace(['\n', '\r', '\t'], " ");
        let space = CHARS_MAX.saturating_sub(self.input.value().chars().count());
        let pasted: String = text
            .chars()
            .filter(|char| !char.is_control())
            .take(space)
            .collect();
        let mut whole = self.text();
        whole.insert_str(self.before_cursor().len(), &pasted);
        let cursor = self.input.cursor() + pasted.chars().count();
        self.input = Input::new(whole).with_cursor(cursor);
    }
}

#[cfg(test)]
mod tests {
    use super::Editor;

    #[test]
    fn a_new_text_replaces_the_proposed_one() {
        let mut editor = Editor::proposing("s3 did not answer");
        editor.paste("power");
        editor.paste(" is off");
        assert_eq!(editor.text(), "power is off");
    }

    #[test]
    fn a_paste_goes_to_the_cursor() {
        let mut editor = Editor::with_text("\u{fc}c");
        editor.input.handle(tui_input::InputRequest::GoToPrevChar);
        editor.paste("\u{e4}\r\nb\u{7}\n");
        assert_eq!(editor.before_cursor(), "\u{fc}\u{e4} b");
        assert_eq!(editor.text(), "\u{fc}\u{e4} bc");
    }
}
