//! The blocks of a person's step that Firstlight can run on request: its `by_hand`, or the code in its `instructions`.

use std::sync::LazyLock;

use regex_lite::Regex;

use crate::{
    markdown::{Prompt, WrittenBlock, behind_prompts, regex, written_blocks},
    model::{Runbook, Step},
    names::is_secret,
    shell, shipped, slot_values,
    template::{self, Lookup, TemplatePart},
    text::Text,
};

static GAP: LazyLock<Regex> = LazyLock::new(|| regex(r"<([A-Za-z](?:[\w. -]*\w)?)>"));

/// A block with its values filled in, or a part of one whose prompts name several hosts or users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CodeBlock {
    /// The whole block, as the page of its step has it.
    pub shown: String,
    /// The text to run, or why it can only be copied.
    pub commands: Result<String, String>,
    /// Its commands, also if they can only be copied. A gap is a word here, such as `‹host›`.
    pub written: String,
    pub prompt: Option<Prompt>,
    /// The lines that count as sample output.
    pub output: Vec<String>,
}

impl Runbook {
    /// The texts of the shipped steps bypass their guards, also in a copy of their runbook.
    pub fn has_blocks(&self, step: &Step) -> bool {
        let is_shipped = (shipped::RUNBOOKS.iter()).any(|shipped| shipped.name == self.id);
        step.actions.is_empty() && (step.id.is_of_team() || !is_shipped)
    }

    pub fn blocks(&self, step: &Step, lookup: &dyn Lookup) -> Vec<CodeBlock> {
        let code = step.by_hand.as_str().trim_end();
        let written = match &step.instructions {
            _ if !self.has_blocks(step) => Vec::new(),
            Some(instructions) => written_blocks(instructions.as_str()),
            None if code.is_empty() => Vec::new(),
            None => vec![WrittenBlock {
                code: code.to_owned(),
                parts: behind_prompts(code),
            }],
        };
        let for_people = |text: &str| template::render_commands(&text.into(), lookup);
        let mut blocks = Vec::new();
        for block in written {
            let shown = for_people(&block.code);
            match block.parts {
                Err(why) => blocks.push(CodeBlock {
                    shown,
                    commands: Err(why),
                    written: String::new(),
                    prompt: None,
                    output: Vec::new(),
                }),
                Ok(parts) => blocks.extend(parts.into_iter().map(|part| {
                    CodeBlock {
                        shown: shown.clone(),
                        written: for_people(&GAP.replace_all(&part.commands, "‹$1›")),
                        commands: self.with_values(&Text(part.commands), lookup),
                        prompt: part.prompt,
                        output: part
                            .output
                            .iter()
                            .map(|line| template::render_known(&line.as_str().into(), lookup))
                            .collect(),
                    }
                })),
            }
        }
        blocks
    }

    /// Refuses unless each value is known, and reaches its command as it is.
    fn with_values(&self, commands: &Text, lookup: &dyn Lookup) -> Result<String, String> {
        let mut parts = template::parse(commands.as_str()).map_err(|error| error.to_string())?;
        for part in &mut parts {
            match part.name() {
                Some(name) if is_secret(self, name) => {
                    return Err(format!("it needs the secret `{name}`"));
                }
                // Its value is a command.
                Some(name) if name.parts().first() == Some(&"service") => {
                    let command = template::scalar_value(name, lookup);
                    *part = TemplatePart::Literal(command.map_err(|error| error.to_string())?);
                }
                _ => {}
            }
        }
        slot_values::render_block(parts, lookup).map_err(|error| error.to_string())
    }
}

/// Why nobody may run this text, even after editing it.
pub fn why_not_runnable(commands: &str) -> Option<&'static str> {
    let mut chars = commands.chars().filter(|char| !matches!(char, '\n' | '\t'));
    if commands.trim().is_empty() {
        Some("it is empty")
    } else if shell::pieces(commands).is_empty() {
        Some("it has only comments. If `#` is the prompt of root, remove it with an edit")
    } else if chars.any(|char| {
        text::clean::line(char.to_string()).to_string() != char.to_string() && char != ' '
    }) {
        Some("it has characters that the screen cannot show")
    } else {
        None
    }
}

/// Splits a text after the first command that opens a shell, because the rest is meant for that shell.
pub fn up_to_login(commands: &str) -> (&str, &str) {
    let pieces = shell::pieces(commands);
    let login = pieces
        .iter()
        .find(|piece| piece.opens_shell.is_some() && Some(*piece) != pieces.last());
    match login.and_then(|piece| commands.split_at_checked(piece.end)) {
        Some((own, rest)) => (own.trim_end(), rest.trim_start_matches('\n')),
        None => (commands, ""),
    }
}

/// Finds a gap for the reader, such as `<host>`. A shell would take it for two redirections.
pub fn gap_in(commands: &str) -> Option<&str> {
    Some(GAP.find(commands)?.as_str())
}
