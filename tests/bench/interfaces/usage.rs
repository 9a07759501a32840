//! Uses one interface as a person would, and reads from `time` what that has cost.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    process::{Command, Stdio},
};

use portable_pty::CommandBuilder;

use super::{Interface, inputs::Site};
use crate::{pty::Result, screen::Terminal};

const USAGE_FILE: &str = "usage";

pub struct Usage {
    /// CPU time, with that of the programs that it has waited for.
    pub seconds: f64,
    /// The peak of the largest process.
    pub megabytes: u64,
}

pub fn of(site: &Site<'_>, interface: Interface) -> Result<Usage> {
    let args = site.arguments(interface);
    let mut command = Command::new("time");
    command.args(["-o", USAGE_FILE, "-f", "%U %S %M", &site.build.path]);
    command.args(args.split_whitespace());
    site.enter(&mut command);
    let has_worked = match interface {
        Interface::Wizard => walk_wizard(&command),
        Interface::LineMode => answer_lines(&mut command)?,
        // The cluster is broken.
        Interface::Doctor => command.output()?.status.code() == Some(22),
        _ => {
            let ran = command.output()?;
            if !ran.status.success() {
                std::io::stderr().write_all(&[ran.stdout, ran.stderr].concat())?;
            }
            ran.status.success()
        }
    };
    let text = fs::read_to_string(site.path(USAGE_FILE))?;
    let figures: Vec<_> = text.lines().last().unwrap_or_default().split(' ').collect();
    match figures[..] {
        [user, system, kilobytes] if has_worked => Ok(Usage {
            seconds: user.parse::<f64>()? + system.parse::<f64>()?,
            megabytes: kilobytes.parse::<u64>()? / 1024,
        }),
        _ => Err(format!("`{} {args}` has failed: {text}", site.build.path).into()),
    }
}

fn walk_wizard(command: &Command) -> bool {
    let mut on_terminal = CommandBuilder::new(command.get_program());
    on_terminal.args(command.get_args());
    if let Some(dir) = command.get_current_dir() {
        on_terminal.cwd(dir);
    }
    for (name, value) in command.get_envs() {
        on_terminal.env(name, value.unwrap_or_default());
    }
    let mut terminal = Terminal::run(on_terminal, (30, 120));
    let is_over = |text: &str| text.contains("The session is over");
    let may_start = |text: &str| text.contains("[Enter] start") && !text.contains("PgDn shows it");
    while !is_over(&terminal.follow_until(|text| is_over(text) || may_start(text))) {
        terminal.press("\r");
    }
    terminal.press("q");
    terminal.code() == 0
}

/// Types each phrase, and takes each recommendation.
fn answer_lines(command: &mut Command) -> Result<bool> {
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = piped.stderr(Stdio::null()).spawn()?;
    let mut keyboard = child.stdin.take().ok_or("no input")?;
    for line in BufReader::new(child.stdout.take().ok_or("no output")?).lines() {
        let line = line?;
        if let Some(phrase) = line.strip_prefix("Type: ") {
            writeln!(keyboard, "{phrase}")?;
        } else if line.ends_with("[yes]") || line.contains("Choose a number") {
            writeln!(keyboard)?;
        }
    }
    Ok(child.wait()?.success())
}
