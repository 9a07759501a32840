//! A text field with one line.

use crossterm::event::KeyCode;

use crate::keys::key::KeyCombo;

/// Longest text in characters. A pasted list of a few thousand task ids fits.
const CHARS_MAX: usize = 256 * 1024;

#[derive(Clone, Default)]
pub struct Editor {
    before: String,
    after: String,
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
        format!("{}{}", self.before, self.after)
    }

    /// The text before the cursor.
    pub fn before_cursor(&self) -> &str {
        &self.before
    }

    /// Handles a key; false if the field does not use it.
    pub fn handle_key(&mut self, key: KeyCombo) -> bool {
        if std::mem::take(&mut self.is_proposal)
            && matches!(key.code, KeyCode::Char(_))
            && !key.ctrl
        {
            self.before.clear();
        }
        match (key.code, key.ctrl) {
            (KeyCode::Char('u'), true) => self.before.clear(),
            (KeyCode::Char('k'), true) => self.after.clear(),
            (KeyCode::Char('w'), true) => self.erase_word(),
            (KeyCode::Char('a'), true) | (KeyCode::Home, _) => {
                self.after.insert_str(0, &self.before);
                self.before.clear();
            }
            (KeyCode::Char('e'), true) | (KeyCode::End, _) => {
                self.before.push_str(&self.after);
                self.after.clear();
            }
            (KeyCode::Char('h'), true) | (KeyCode::Backspace, _) => drop(self.before.pop()),
            (KeyCode::Delete, _) => drop(self.remove_next()),
            (KeyCode::Left, _) => {
                if let Some(char) = self.before.pop() {
                    self.after.insert(0, char);
                }
            }
            (KeyCode::Right, _) => {
                let next = self.remove_next();
                self.before.extend(next);
            }
            (KeyCode::Char(char), false) => self.insert(char),
            _ => return false,
        }
        true
    }

    /// Inserts pasted text. Line ends become spaces, and other control characters are removed.
    pub fn paste(&mut self, text: &str) {
        if std::mem::take(&mut self.is_proposal) {
            self.before.clear();
        }
        // Terminals send the line ends of a paste as carriage returns.
        let text = text.trim_end_matches(['\n', '\r']).replace("\r\n", "\n");
        let text = text.replace(['\n', '\r', '\t'], " ");
        let space = CHARS_MAX.saturating_sub(self.text().chars().count());
        self.before
            .extend(text.chars().filter(|char| !char.is_control()).take(space));
    }

    /// Removes the character after the cursor.
    fn remove_next(&mut self) -> Option<char> {
        (!self.after.is_empty()).then(|| self.after.remove(0))
    }

    fn insert(&mut self, char: char) {
        if !char.is_control() && self.before.len() + self.after.len() < CHARS_MAX {
            self.before.push(char);
        }
    }

    fn erase_word(&mut self) {
        let kept = self
            .before
            .trim_end()
            .trim_end_matches(|char: char| !char.is_whitespace());
        self.before.truncate(kept.len());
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
    fn a_word_is_erased_after_a_wide_space() {
        let mut editor = Editor::default();
        editor.paste("one\u{3000}two ");
        editor.erase_word();
        assert_eq!(editor.text(), "one\u{3000}");
    }
}
