//! Parses yes and no, in the forms that YAML, templates and people use.

/// Each word for yes, with its opposite.
const WORDS: [(&str, &str); 3] = [("yes", "no"), ("true", "false"), ("on", "off")];

/// Parses `yes`, `no`, `true`, `false`, `on` and `off` in upper or lower case; `None` for everything else.
pub fn parse(text: &str) -> Option<bool> {
    let text = text.trim();
    WORDS.iter().find_map(|(yes, no)| {
        let is_yes = text.eq_ignore_ascii_case(yes);
        (is_yes || text.eq_ignore_ascii_case(no)).then_some(is_yes)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yes_and_no_are_parsed_case_insensitively() {
        for yes in ["yes", "Yes", "TRUE", "on", " true "] {
            assert_eq!(parse(yes), Some(true), "{yes}");
        }
        for no in ["no", "No", "FALSE", "Off"] {
            assert_eq!(parse(no), Some(false), "{no}");
        }
        for neither in ["", "1", "y", "none", "unsure", "yes please"] {
            assert_eq!(parse(neither), None, "{neither}");
        }
    }
}
