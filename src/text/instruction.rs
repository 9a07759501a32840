//! Work for a person, as sentences and commands. They are kept apart, so that nobody pastes a sentence into a shell.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part<'a> {
    Prose(&'a str),
    Command(&'a str),
}

/// The first line is prose, and so is each later one that is written as a sentence.
pub fn parts(instruction: &str) -> impl Iterator<Item = Part<'_>> {
    let lines = instruction.lines().filter(|line| !line.trim().is_empty());
    lines.enumerate().map(|(index, line)| {
        let first_word = line.split(' ').next().unwrap_or_default();
        let is_sentence = line.starts_with(char::is_uppercase)
            && !first_word.contains('=')
            && line.trim_end().ends_with(['.', ':']);
        if index == 0 || is_sentence {
            Part::Prose(line)
        } else {
            Part::Command(line)
        }
    })
}

/// For a place that has only one line. Each command stands in backticks.
pub fn in_one_line(instruction: &str) -> String {
    let texts = parts(instruction).map(|part| match part {
        Part::Prose(text) => text.to_owned(),
        Part::Command(text) => format!("`{}`", text.trim()),
    });
    texts.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_sentence_between_commands_is_no_command() {
        let text = "Stop it:\nsv down a\nOnly then, rename it.\nLANG=C cp -a /b .";
        assert_eq!(
            super::in_one_line(text),
            "Stop it: `sv down a` Only then, rename it. `LANG=C cp -a /b .`"
        );
    }
}
