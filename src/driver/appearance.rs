//! Chooses the wizard's characters and colours for this terminal.

use ui::{Colours, SymbolSet, Theme};

/// Text for `--help`.
pub const ENV_HELP: &str = "
Environment variables for the wizard:
  FIRSTLIGHT_THEME  dark or light; without it, the terminal is asked
  NO_COLOR          no colours
  FIRSTLIGHT_ASCII  only ASCII characters
  FIRSTLIGHT_LOG    a session writes debug.log into its directory
";

/// Returns whether this is Linux's own console, which has no window title and few characters.
pub fn is_console() -> bool {
    env_var("TERM").as_deref() == Some("linux")
}

/// Returns the theme, to use until the terminal reports its background.
pub fn theme() -> Theme {
    let signs = if env_var("FIRSTLIGHT_ASCII").is_some() || !is_utf8_locale() {
        SymbolSet::Ascii
    } else if is_console() {
        SymbolSet::Console
    } else {
        SymbolSet::Unicode
    };
    Theme {
        symbols: signs,
        colours: chosen_colours().unwrap_or_default(),
    }
}

/// Returns the colours that the environment chooses, or `None` if only the terminal knows its background.
fn chosen_colours() -> Option<Colours> {
    if env_var("NO_COLOR").is_some() {
        return Some(Colours::None);
    }
    match env_var("FIRSTLIGHT_THEME").as_deref() {
        Some("light") => Some(Colours::Light),
        Some(_) => Some(Colours::Dark),
        None => is_console().then_some(Colours::Dark),
    }
}

/// Returns whether to ask the terminal for its background: the environment does not choose the colours.
pub fn should_query_background() -> bool {
    chosen_colours().is_none()
}

/// Returns an environment variable that is not empty.
fn env_var(name: &str) -> Option<String> {
    std::env::var_os(name)
        .filter(|value| !value.is_empty())
        .map(|value| value.to_string_lossy().into_owned())
}

/// Returns whether the locale uses UTF-8.
fn is_utf8_locale() -> bool {
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find_map(env_var);
    let locale = locale.unwrap_or_default().to_lowercase();
    locale.contains("utf-8") || locale.contains("utf8")
}
