//! Chooses the wizard's characters and colours for this terminal.

use crate::ui::{Colours, Signs, Theme};

/// Text for `--help`.
pub const VARIABLES: &str = "
Environment variables for the wizard:
  FIRSTLIGHT_THEME  dark or light; without it, the terminal is asked
  NO_COLOR          no colours
  FIRSTLIGHT_ASCII  only ASCII characters
";

/// Returns whether this is Linux's own console, which has no window title and few characters.
pub fn is_console() -> bool {
    variable("TERM").as_deref() == Some("linux")
}

/// Returns the theme, to use until the terminal reports its background.
pub fn theme() -> Theme {
    let signs = if variable("FIRSTLIGHT_ASCII").is_some() || !speaks_utf8() {
        Signs::Ascii
    } else if is_console() {
        Signs::Console
    } else {
        Signs::Fine
    };
    Theme {
        signs,
        colours: chosen_colours().unwrap_or_default(),
    }
}

/// Returns the colours that the environment chooses, or `None` if only the terminal knows its background.
fn chosen_colours() -> Option<Colours> {
    if variable("NO_COLOR").is_some() {
        return Some(Colours::None);
    }
    match variable("FIRSTLIGHT_THEME").as_deref() {
        Some("light") => Some(Colours::Light),
        Some(_) => Some(Colours::Dark),
        None => is_console().then_some(Colours::Dark),
    }
}

/// Returns whether to ask the terminal for its background: the environment does not choose the colours.
pub fn ask_colours() -> bool {
    chosen_colours().is_none()
}

/// Returns an environment variable that is not empty.
fn variable(name: &str) -> Option<String> {
    std::env::var_os(name)
        .filter(|value| !value.is_empty())
        .map(|value| value.to_string_lossy().into_owned())
}

/// Returns whether the locale uses UTF-8.
fn speaks_utf8() -> bool {
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"]
        .into_iter()
        .find_map(variable);
    let locale = locale.unwrap_or_default().to_lowercase();
    locale.contains("utf-8") || locale.contains("utf8")
}
