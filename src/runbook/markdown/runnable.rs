//! Tells the blocks with shell commands from other code and from sample output.

use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, Tag};
use regex_lite::Regex;

use super::{Block, admonitions, blocks::flattened, parse, parser, plain_text, regex};
use crate::shell;

const SHELLS: [&str; 3] = ["sh", "bash", "shell"];
/// These have commands only behind a prompt.
const SESSIONS: [&str; 6] = [
    "console",
    "screen",
    "shell-session",
    "shellsession",
    "sh-session",
    "terminal",
];

/// `$ `, `HOST# `, or a prompt with a user, a host and perhaps a directory.
static PROMPT: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^\s*(?:\([\w.-]+\) )?(?:\$|\[?([\w.-]+)@([\w.-]+)[: ]?([^\s$#\]]*)\]? ?[$#]|([a-z][\w.-]+)#) +",
    )
});
/// A line that may be a command behind an unknown prompt.
static MAYBE_PROMPT: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\s*([~/]\S* )?\S*[#$>] +[A-Za-z./]"));
/// Such as `mysql> `, `postgres=# ` and `>>> `.
static OTHER_PROMPT: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\s*([\w.:\[\]()-]+(>|=[#>])|>>>|[>%]) "));
/// Such as `/data $ ` in a container.
static DIRECTORY_PROMPT: LazyLock<Regex> = LazyLock::new(|| regex(r"^\s*[~/]\S* \$ |^\s*[~/] # "));
static ANNOUNCES_OUTPUT: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?i)\b(output|prints|returns|response|results?|looks? like|should (see|show|say)|will see|expected|message)\b[^.]*\.?$",
    )
});

const UNCLEAR: &str = "it is unclear where its commands end and their output begins";

/// A block of code, with its placeholders.
pub struct WrittenBlock {
    pub code: String,
    /// Its commands, in one part for each place that its prompts name. Otherwise, why it has none.
    pub parts: Result<Vec<Part>, String>,
}

/// The commands of a block for one user on one host.
#[derive(Debug, Default)]
pub struct Part {
    /// Without prompts and output.
    pub commands: String,
    pub prompt: Option<Prompt>,
    /// The lines that count as sample output.
    pub output: Vec<String>,
}

/// The first prompt of a part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prompt {
    pub text: String,
    pub user: Option<String>,
    pub host: Option<String>,
    pub directory: Option<String>,
}

impl Prompt {
    fn is_same_place(&self, other: &Self) -> bool {
        (&self.user, &self.host) == (&other.user, &other.host)
    }
}

/// True for a line of sample output such as `# reboot`, where the sign may be the prompt of root.
pub fn may_be_command(output: &str) -> bool {
    MAYBE_PROMPT.is_match(output)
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
                let language = own.map_or_default(|at| languages.remove(at).1);
                let parts = parts_of(code, &language, &std::mem::take(&mut before));
                all.push(WrittenBlock {
                    code: code.clone(),
                    parts,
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
fn parts_of(code: &str, language: &str, before: &str) -> Result<Vec<Part>, String> {
    let is_shell = SHELLS.contains(&language);
    if !(is_shell || language.is_empty() || SESSIONS.contains(&language)) {
        return Err(format!("it is {language}, and no shell command"));
    }
    if code.lines().any(|line| PROMPT.is_match(line)) {
        return behind_prompts(code);
    }
    if code.lines().any(|line| DIRECTORY_PROMPT.is_match(line)) {
        return Err("it has the prompt of another shell".to_owned());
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
        behind_prompts(code)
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
pub(crate) fn behind_prompts(code: &str) -> Result<Vec<Part>, String> {
    if !code.lines().any(|line| PROMPT.is_match(line)) {
        return Ok(vec![Part {
            commands: code.to_owned(),
            ..Part::default()
        }]);
    }
    let (mut parts, mut part, mut command) = (Vec::new(), Part::default(), String::new());
    for line in code.lines() {
        let is_document = !command.is_empty() && shell::scan(&command).has_open_here_document;
        command += match PROMPT.captures(line) {
            _ if is_document => line,
            Some(_) if !command.is_empty() => return Err(UNCLEAR.to_owned()),
            None if !command.is_empty() => line.strip_prefix("> ").unwrap_or(line),
            Some(found) => {
                let group = |number| {
                    Some(found.get(number)?.as_str().to_owned()).filter(|text| !text.is_empty())
                };
                let prompt = Prompt {
                    text: found[0].trim().to_owned(),
                    user: group(1),
                    host: group(2).or_else(|| group(4)),
                    directory: group(3),
                };
                if part
                    .prompt
                    .as_ref()
                    .is_some_and(|own| !own.is_same_place(&prompt))
                {
                    parts.push(std::mem::take(&mut part));
                }
                part.prompt.get_or_insert(prompt);
                line.get(found[0].len()..).unwrap_or_default()
            }
            None => {
                part.output
                    .extend((!line.trim().is_empty()).then(|| line.to_owned()));
                continue;
            }
        };
        command.push('\n');
        if shell::is_complete(&command) {
            part.commands += &std::mem::take(&mut command);
        }
    }
    if !command.is_empty() {
        return Err(UNCLEAR.to_owned());
    }
    parts.push(part);
    for part in &mut parts {
        part.commands.truncate(part.commands.trim_end().len());
    }
    Ok(parts)
}
