//! Asks the terminal for its background colour (OSC 11). The answer arrives among the keys, at any time or never, so the
//! wizard does not wait for it and loses no key.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use crate::drawing::theme::Colours;

/// The query. It ends with BEL, which more terminals know than `ESC \`.
pub(crate) const QUERY: &str = "\u{1b}]11;?\u{7}";
/// An answer such as `11;rgb:ffff/ffff/ffff` is shorter than this.
const ANSWER_MAX: usize = 40;

/// The meaning of a key event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum FilteredKey {
    /// The engineer pressed it.
    Key,
    /// It is a part of the terminal's answer.
    AnswerPart,
    /// It ends the answer.
    Answer(Colours),
}

/// Separates the terminal's answer from the keys. crossterm reports `ESC ]` as Alt-`]`, and the rest as letters.
#[derive(Debug, Default)]
pub(crate) struct AnswerFilter {
    answer: Option<String>,
    /// A slow connection can deliver the `ESC` alone.
    after_esc: bool,
    is_answered: bool,
}

impl AnswerFilter {
    pub(crate) fn push(&mut self, key: KeyEvent) -> FilteredKey {
        let after_esc = std::mem::replace(&mut self.after_esc, key.code == KeyCode::Esc);
        let (alt, control) = (
            key.modifiers.contains(KeyModifiers::ALT),
            key.modifiers.contains(KeyModifiers::CONTROL),
        );
        let Some(mut answer) = self.answer.take() else {
            if key.code == KeyCode::Char(']') && (alt || after_esc) && !self.is_answered {
                self.answer = Some(String::new());
                return FilteredKey::AnswerPart;
            }
            return FilteredKey::Key;
        };
        match key.code {
            // The answer ends with `ESC \` or with BEL, which is Ctrl-G.
            KeyCode::Char('\\') => {}
            KeyCode::Char('g') if control => {}
            KeyCode::Esc if !answer.is_empty() => {
                self.answer = Some(answer);
                return FilteredKey::AnswerPart;
            }
            KeyCode::Char(letter) if !control && can_continue(&answer, letter) => {
                answer.push(letter);
                self.answer = Some(answer);
                return FilteredKey::AnswerPart;
            }
            _ => return FilteredKey::Key,
        }
        self.is_answered = true;
        FilteredKey::Answer(parse_colours(&answer).unwrap_or(Colours::Dark))
    }
}

/// True if an answer can continue with this letter.
fn can_continue(answer: &str, letter: char) -> bool {
    match "11;".chars().nth(answer.len()) {
        Some(expected) => letter == expected,
        None => {
            answer.len() < ANSWER_MAX && (letter.is_ascii_hexdigit() || "rg:/".contains(letter))
        }
    }
}

/// Reads `11;rgb:RRRR/GGGG/BBBB`. Each part has one to four hexadecimal digits.
fn parse_colours(answer: &str) -> Option<Colours> {
    let (_, parts) = answer.split_once(':')?;
    let mut parts = parts.split('/');
    let mut brightness = 0.0;
    for weight in [0.299, 0.587, 0.114] {
        let part = parts.next()?;
        let max = 16_f64.powi(part.len() as i32) - 1.0;
        brightness += weight * f64::from(u16::from_str_radix(part, 16).ok()?) / max;
    }
    Some(if brightness > 0.5 {
        Colours::Light
    } else {
        Colours::Dark
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the letters that count as keys, and the answer. `^` is Esc alone.
    fn filter_keys(letters: &str) -> (String, Option<Colours>) {
        let (mut filter, mut keys, mut answer) = (AnswerFilter::default(), String::new(), None);
        for letter in letters.chars() {
            let code = match letter {
                '^' => KeyCode::Esc,
                letter => KeyCode::Char(letter),
            };
            match filter.push(KeyEvent::from(code)) {
                FilteredKey::Key => keys.push(letter),
                FilteredKey::AnswerPart => {}
                FilteredKey::Answer(colours) => answer = Some(colours),
            }
        }
        (keys, answer)
    }

    #[test]
    fn a_split_terminal_reply_is_not_read_as_keys() {
        let light = filter_keys("x^]11;rgb:ffff/ffff/dddd^\\y");
        assert_eq!(light, ("x^y".to_owned(), Some(Colours::Light)));
        let dark = filter_keys("^]11;rgb:1/2/3^\\^]");
        assert_eq!(dark, ("^^]".to_owned(), Some(Colours::Dark)));
        assert_eq!(filter_keys("]11;rgb:"), ("]11;rgb:".to_owned(), None));
    }
}
