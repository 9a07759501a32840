//! Asks the installed scheduler whether its flags are good. `aurora::flag_check` says why that starts nothing.

use std::time::Duration;

use super::{
    Scheduler,
    host_facts::{HostFacts, Program},
};
use actions::{kinds::files::CONFIG_BYTES_MAX, prelude::*, program::sh};
use aurora::{
    flag_check::{FlagAnswer, FlagQuestion, is_plain_launcher},
    flags_file::evaluated_flags::{SERVICE_PATH, StartCommand},
};
use hosts::{DiscardOutput, ProgramEnd, Run};
use runbook::kind::file_name;

const SCRIPT: &str = concat!(
    include_str!("../schedulers/as_user.sh"),
    include_str!("ask.sh")
);
/// The script's exit code if it cannot become the user.
const NO_USER: i32 = 77;
/// Java needs about a second, and several on a busy host.
const ANSWER_MAX: Duration = Duration::from_secs(20);
/// The answer has the whole help, with some 500 lines.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// `None` if there is no program that may be asked.
pub(super) async fn ask(
    scheduler: &Scheduler<'_>,
    command: &StartCommand,
    facts: &HostFacts,
) -> Option<FlagAnswer> {
    let context = scheduler.context;
    let program = match facts.program.as_ref()? {
        Program::Java(words) => words.clone(),
        Program::Launcher(path) => {
            let text = context.host.read_file(path, CONFIG_BYTES_MAX).await.ok()?;
            is_plain_launcher(&String::from_utf8_lossy(&text)).then(|| vec![path.clone()])?
        }
    };
    let args = own_args(command);
    let limit = ANSWER_MAX.min(context.time_left() / 2);
    let user = scheduler.check.user.as_str();
    let mut run = Run::new(sh(SCRIPT, &["sh", user]), context.time_left());
    // The flags may have secrets, and sudo logs its command line.
    run.stdin = Some(
        script(
            &FlagQuestion::new(&program, args, &facts.environment),
            limit,
        )
        .into_bytes(),
    );
    run.stdout_limit = ANSWER_BYTES_MAX;
    let ran = context.exec(&run, &DiscardOutput).await.ok()?;
    match (
        FlagAnswer::read(&String::from_utf8_lossy(&ran.stdout), args),
        ran.end,
    ) {
        (_, ProgramEnd::Exited(NO_USER)) => None,
        (FlagAnswer::Silent(line), _) if line.is_empty() => Some(FlagAnswer::Silent(format!(
            "it printed nothing within {}",
            time_text(limit)
        ))),
        (answer, _) => Some(answer),
    }
}

/// `start-stop-daemon` ends its own options with two dashes.
fn own_args(command: &StartCommand) -> &[String] {
    let is_daemon = command
        .program
        .iter()
        .any(|word| file_name(word) == "start-stop-daemon");
    let mut parts = command.args.splitn(2, |arg| is_daemon && arg == "--");
    let first = parts.next().unwrap_or_default();
    parts.next().unwrap_or(first)
}

fn script(question: &FlagQuestion, limit: Duration) -> String {
    let variables = question.environment.iter();
    let variables = variables.map(|(name, value)| format!("{name}={}", quoted(value)));
    format!(
        "export {SERVICE_PATH}; limit=$(command -v timeout); export LC_ALL=C {}\nexec \"$limit\" -s KILL {} {} </dev/null 2>&1\n",
        variables.joined(" "),
        limit.as_secs().max(1),
        question.argv.iter().map(|word| quoted(word)).joined(" ")
    )
}
