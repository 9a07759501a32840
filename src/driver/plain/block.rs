//! Runs a block of a person's step in line mode: `:run` shows it, and the next line decides.

use std::io::{IsTerminal as _, stdin};

use super::Dialogue;
use runbook::model::HostName;
use session::State;
use text::{
    clean,
    compose::{JoinExt as _, phrase},
};
use ui::{BlockChoice, RECORDED, RUN_ANYWAY, describe_place};

pub(super) const HINT: &str = "`:run` runs a block of this step in this terminal. It asks first.";

/// `words` can have the number of the block, and a host.
pub(super) fn choose(state: &State, words: &str) -> Result<BlockChoice, String> {
    let model = state.step_with_blocks()?;
    let hosts = state.block_hosts(model);
    let is_host = |word: &&str| hosts.contains(&HostName::from(*word));
    let (named, others): (Vec<_>, Vec<_>) = words.split_whitespace().partition(is_host);
    let blocks = hosts
        .first()
        .map_or_default(|host| state.blocks_on(model, host));
    let index = match others[..] {
        [] if blocks.len() <= 1 => 0,
        [number] if let Ok(number @ 1..) = number.parse::<usize>() => number - 1,
        _ => {
            let lines = (1..).zip(&blocks).map(|(number, block)| {
                let prompt = block.prompt.as_ref().map(|prompt| &prompt.text);
                let text = if block.written.is_empty() {
                    &block.shown
                } else {
                    &block.written
                };
                let first = text.lines().next().unwrap_or_default();
                clean::line(format!("  {number}  {}{first}", phrase("", prompt, " ")))
            });
            return Err(format!(
                "type `:run NUMBER`, and a host if you like ({}):\n{}",
                hosts.iter().joined(", "),
                lines.joined("\n")
            ));
        }
    };
    let mut choice = BlockChoice::new(state, model, index)?;
    let named = hosts
        .iter()
        .position(|host| named.first() == Some(&host.as_str()));
    choice.selected = named.or(choice.selected);
    if choice.selected.is_none() {
        return Err(format!(
            "say where it runs: `:run {} HOST`, with one of {}. `local` is this machine",
            index + 1,
            hosts.iter().joined(", ")
        ));
    }
    Ok(choice)
}

impl Dialogue {
    pub(super) fn ask_about_block(&mut self, state: &State, choice: BlockChoice) {
        let (question, host) = match (choice.question(state), choice.host()) {
            _ if !stdin().is_terminal() => {
                return self.print("! a block runs only for a person at a terminal");
            }
            (Ok(question), Some(host)) => (question, host),
            (question, _) => {
                return self.print(&format!("! {}", question.err().unwrap_or_default()));
            }
        };
        let indented = |code: &str| code.lines().map(|line| format!("  {line}")).joined("\n");
        let mut lines = vec![
            format!("On {}:", describe_place(state, host)),
            indented(&question.commands),
        ];
        for (heading, code) in question.left_out() {
            lines.extend([heading.to_owned(), indented(code)]);
        }
        lines.extend(question.facts.iter().cloned());
        lines.push(RECORDED.to_owned());
        lines.extend(question.doubts.iter().map(|doubt| format!("! {doubt}")));
        let answer = if question.doubts.is_empty() {
            "run"
        } else {
            RUN_ANYWAY
        };
        lines.push(format!(
            "Type `{answer}` or `edit`. Anything else goes back."
        ));
        self.print(&clean::text(&lines.join("\n")));
        self.pending_block = Some((choice, std::time::Instant::now()));
    }

    /// The engine goes on while the block or the editor has the terminal.
    pub(super) async fn answer_about_block(
        &mut self,
        state: &State,
        mut choice: BlockChoice,
        line: &str,
    ) {
        let line = line.trim();
        match (
            line,
            choice.command(state, line == RUN_ANYWAY),
            choice.text_to_edit(state),
        ) {
            ("run" | RUN_ANYWAY, Ok(command), _) => {
                let handle = self.handle.clone();
                let rest = choice
                    .question(state)
                    .map_or_default(|question| question.rest);
                let result =
                    tokio::task::spawn_blocking(move || ui::run_block(&handle, command, &rest))
                        .await;
                return self.print(&result.unwrap_or_else(|error| error.to_string()));
            }
            ("run" | RUN_ANYWAY, Err(why), _) | ("edit", _, Err(why)) => {
                self.print(&format!("! {why}"));
            }
            ("edit", _, Ok(text)) => {
                match tokio::task::spawn_blocking(move || ui::edit_block(&text)).await {
                    Ok(Ok(text)) => choice.set_text(state, text),
                    Ok(Err(why)) => self.print(&format!("! {why}")),
                    Err(error) => self.print(&format!("! {error}")),
                }
            }
            _ => return self.print("Nothing was run."),
        }
        self.ask_about_block(state, choice);
    }
}
