//! Tells the blocks with shell commands from other code and from sample output.

use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, Tag};
use regex_lite::Regex;

use super::{Block, admonitions, blocks::flattened, parse, parser, plain_text, regex};
use crate::shell;

const SHELLS: [&str; 3] = ["sh", "bash", "shell"];
/// These have commands only behind a prompt.
const SESSIONS: [&str; 5] = [
    "console",
    "shell-session",
    "shellsession",
    "sh-session",
    "terminal",
];

/// `$ `, or a prompt with a user and a host.
static PROMPT: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\s*(\$|\[?[\w.-]+@[\w.-]+[: ]?[^\s$#]*\]? ?[$#]) +"));
/// Such as `mysql> `, `postgres=# ` and `>>> `.
static OTHER_PROMPT: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\s*([\w.:\[\]()-]+(>|=[#>])|>>>|[>%]) "));
static ANNOUNCES_OUTPUT: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?i)\b(output|prints|returns|response|results?|looks? like|should (see|show|say)|will see|expected|message)\b[^.]*\.?$",
    )
});

const UNCLEAR: &str = "it is unclear where its commands end and their output begins";

/// A block of code, with its placeholders.
pub struct WrittenBlock {
    pub code: String,
    /// Its commands without prompts and output, or why it has none.
    pub commands: Result<String, String>,
}

pub fn written_blocks(instructions: &str) -> Vec<WrittenBlock> {
    let source = admonitions::as_quotes(instructions);
    let mut languages = fenced_languages(&source);
    let (blocks, mut before, mut all) = (parse(&source), String::new(), Vec::new());
    for block in flattened(&blocks) {
        match block {
            Block::Prose(spans) => before = plain_text(spans),
            Block::Code(code) => {
                let own = languages
                    .iter()
                    .position(|(text, _)| text.trim_end() == code.trim_end());
                let language = own.map(|at| languages.remove(at).1).unwrap_or_default();
                let commands = commands_of(code, &language, &std::mem::take(&mut before));
                all.push(WrittenBlock {
                    code: code.clone(),
                    commands,
                });
            }
            _ => {}
        }
    }
    all
}

/// The text of each fenced block, and the first word after its fence.
fn fenced_languages(source: &str) -> Vec<(String, String)> {
    let (mut events, mut all) = (parser(source), Vec::new());
    while let Some(event) = events.next() {
        if let Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) = event {
            let mut text = String::new();
            while let Some(Event::Text(part)) = events.next() {
                text += &part;
            }
            let mut words = info.split(|char: char| char.is_whitespace() || "{}.,".contains(char));
            let language = words
                .find(|word| !word.is_empty())
                .filter(|word| !word.contains('='));
            all.push((text, language.unwrap_or_default().to_lowercase()));
        }
    }
    all
}

/// `before` is the paragraph above the block.
fn commands_of(code: &str, language: &str, before: &str) -> Result<String, String> {
    let is_shell = SHELLS.contains(&language);
    if !(is_shell || language.is_empty() || SESSIONS.contains(&language)) {
        return Err(format!("it is {language}, and no shell command"));
    }
    if code.lines().any(|line| PROMPT.is_match(line)) {
        return behind_prompts(code);
    }
    let may_be_session = code
        .lines()
        .any(|line| line.starts_with("# ") || OTHER_PROMPT.is_match(line));
    if code
        .lines()
        .next()
        .is_some_and(|line| OTHER_PROMPT.is_match(line))
    {
        Err("it has the prompt of another program".to_owned())
    } else if is_shell
        || language.is_empty() && !may_be_session && !ANNOUNCES_OUTPUT.is_match(before)
    {
        Ok(code.to_owned())
    } else {
        Err(
            "it may be sample output. If it has only commands, write `sh` after its fence"
                .to_owned(),
        )
    }
}

/// Splits a text at its prompts, and leaves them out. A quote in the output of one command is no part of the next one.
pub(crate) fn split_at_prompts(code: &str) -> Vec<&str> {
    let (mut parts, mut start, mut at) = (Vec::new(), 0, 0);
    for line in code.split_inclusive('\n') {
        if let Some(prompt) = PROMPT.find(line) {
            parts.extend(code.get(start..at));
            start = at + prompt.end();
        }
        at += line.len();
    }
    parts.extend(code.get(start..));
    parts
}

/// The lines without a prompt are output, unless they continue a command.
pub(crate) fn behind_prompts(code: &str) -> Result<String, String> {
    if !code.lines().any(|line| PROMPT.is_match(line)) {
        return Ok(code.to_owned());
    }
    let (mut all, mut command) = (String::new(), String::new());
    for line in code.lines() {
        let is_document = !command.is_empty() && shell::scan(&command).has_open_here_document;
        command += match PROMPT.find(line) {
            _ if is_document => line,
            Some(_) if !command.is_empty() => return Err(UNCLEAR.to_owned()),
            None if !command.is_empty() => line.strip_prefix("> ").unwrap_or(line),
            Some(prompt) => line.get(prompt.end()..).unwrap_or_default(),
            None => continue,
        };
        command.push('\n');
        if shell::is_complete(&command) {
            all += &std::mem::take(&mut command);
        }
    }
    if !command.is_empty() {
        return Err(UNCLEAR.to_owned());
    }
    Ok(all.trim_end().to_owned())
}
