//! Runs a session with an answers file, and checks that file first.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, sync::Mutex, time::Duration};

use anyhow::{Context as _, Result, ensure};

use crate::{
    Hooks,
    exit::Exit,
    headless::{
        AnswerProblems, AnswersFile, EventFormat, SecretSource, drive, load_answers,
        printer::EventPrinter, validate_answers,
    },
    live_output::LiveOutput,
    output::{prefixed, print_notices},
    run::{Frontend, OpenSession, RunningSession, run_and_print_paths},
    sessions::{remaining_changes, repairs_on_return},
};
use actions::{Secrets, keep_memory_private};
use engine::journal::SessionStore;
use session::{Problem, State};
use ui::report::{StatusReport, Subject};

/// Permissions of everybody but the file's owner.
const GROUP_AND_OTHERS: u32 = 0o077;
/// How often the output of long actions is printed.
const OUTPUT_INTERVAL: Duration = Duration::from_millis(500);
/// How often the run looks for a problem that it has not named yet. Most are over sooner.
const WAIT_NOTICE_INTERVAL: Duration = Duration::from_secs(10);
/// The largest file with a secret in its first line.
const SECRET_FILE_BYTES_MAX: usize = 1024 * 1024;

/// Runs a session with answers, and prints the path of its record.
pub fn run_with_answers(
    sessions: &SessionStore,
    session: OpenSession,
    answers: AnswersFile,
    format: EventFormat,
    hooks: &'static Hooks,
) -> Result<Exit> {
    let answers = Box::new(answers);
    run_and_print_paths(
        sessions,
        session,
        Frontend::Headless { answers, format },
        hooks,
    )
}

/// Answers and prints the events until the session is over or cannot continue.
pub async fn run(running: &RunningSession, answers: &AnswersFile, format: EventFormat) -> Exit {
    let live = Mutex::new(LiveOutput::default());
    let printer = Mutex::new(EventPrinter::new(format, &running.state()));
    let print_output = || {
        let lines = hosts::lock(&live).take_lines(
            &running.state(),
            &running.handle.output,
            engine::system_clock(),
        );
        for line in lines {
            hosts::lock(&printer).print_output(&line);
        }
    };
    let following = async {
        loop {
            tokio::time::sleep(OUTPUT_INTERVAL).await;
            print_output();
        }
    };
    let explaining = async {
        let mut told = None;
        loop {
            tokio::time::sleep(WAIT_NOTICE_INTERVAL).await;
            let problem = running.state().problem(engine::system_clock());
            if let Some(problem) = problem.filter(|new| told.as_ref() != Some(&new.headline)) {
                tell!("firstlight: {}", describe_wait(&problem));
                told = Some(problem.headline);
            }
        }
    };
    let driving = drive(running.handle.clone(), answers, |entry, state| {
        print_output();
        hosts::lock(&printer).print_event(entry, state);
    });
    let ended = tokio::select! {
        ended = running.until_signal(driving) => ended,
        never = following => never,
        never = explaining => never,
    };
    let (exit, why) = ended.unwrap_or_else(|why| (Exit::Left, why));
    if !running.state().is_over() {
        running.secure_and_leave(&why).await;
    }
    let state = running.state();
    // The story's last page has said the rest.
    if format == EventFormat::Story && state.is_over() {
        tell!("firstlight: {why}");
    } else if format != EventFormat::Quiet || !state.is_over() {
        let account = StatusReport::new(&state, engine::system_clock());
        if state.is_over() {
            print_notices(account.position());
        }
        tell!("firstlight: {why}");
        print_notices(account.labelled(&[Subject::NotUndone, Subject::Stays]));
        print_notices(repairs_on_return(&state));
    }
    if !state.is_over() {
        tell!(
            "firstlight: the session is not finished{}. Continue it with `firstlight resume {}`, without a terminal add `--answers FILE`",
            prefixed(": ", remaining_changes(&state)),
            state.session.opened.session
        );
    }
    exit
}

fn describe_wait(problem: &Problem) -> String {
    let detail = problem.detail.lines().next().unwrap_or_default();
    let line = format!("waiting: {}. {detail}", problem.headline);
    text::clean::line(line).to_string()
}

/// Reads an answers file.
pub fn read_answers(path: &Path) -> Result<AnswersFile> {
    let name = path.display().to_string();
    let bytes = crate::input_file::read_yaml(path)
        .with_context(|| format!("reading the answers {name}"))?;
    let answers = load_answers(&name, &bytes)?;
    // Read the secrets now, because a missing one would stop the session in the middle.
    read_secrets(&answers)?;
    Ok(answers)
}

/// Reads the secrets that the answers file names.
pub fn read_secrets(answers: &AnswersFile) -> Result<Secrets> {
    keep_memory_private();
    let secrets = Secrets::default();
    for (input, source) in &answers.secrets {
        let secret = read_secret(source).map_err(|error| {
            Exit::MissingAnswer.error(format!("the secret `{input}`: {error:#}"))
        })?;
        secrets.insert(input.clone(), secret);
    }
    Ok(secrets)
}

fn read_secret(source: &SecretSource) -> Result<String> {
    let secret = match source {
        SecretSource::Env(name) => {
            std::env::var(name).with_context(|| format!("the environment variable {name}"))?
        }
        SecretSource::File(path) => {
            let mode = fs::metadata(path)
                .with_context(|| format!("reading {path}"))?
                .permissions()
                .mode();
            ensure!(
                mode & GROUP_AND_OTHERS == 0,
                "other users can read {path}: chmod 600 {path}"
            );
            let text = crate::input_file::read_text(path, SECRET_FILE_BYTES_MAX)
                .with_context(|| format!("reading {path}"))?;
            text.lines().next().unwrap_or_default().to_owned()
        }
    };
    ensure!(!secret.is_empty(), "it is empty");
    Ok(secret)
}

/// Refuses answers that are incomplete before anything begins. A shipped runbook has many questions that only rare outages
/// raise, so those get a warning only if `is_verbose`.
pub fn ensure_complete(state: &State, answers: &AnswersFile, is_verbose: bool) -> Result<()> {
    let AnswerProblems {
        certain,
        mut possible,
    } = validate_answers(state, answers);
    if state.has_shipped_runbook() && !is_verbose {
        possible.clear();
    }
    for problem in possible {
        tell!("firstlight: warning: the session stops if this is asked: {problem}");
    }
    if certain.is_empty() {
        return Ok(());
    }
    Err(Exit::MissingAnswer.error(format!(
        "nothing was started, because answers are missing or do not fit:\n  {}",
        certain.join("\n  ")
    )))
}
