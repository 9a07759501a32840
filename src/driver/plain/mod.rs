//! The session line by line on an ordinary terminal, for screen readers, simple terminals, slow connections and serial
//! consoles. Each change is printed once, and nothing is redrawn. The questions and rules are those of the wizard, and
//! a session can switch between both.

mod answer;
mod block;
mod question;
pub mod terminal;

use std::{
    io::IsTerminal as _,
    time::{Duration, Instant},
};

use rustix::event::{PollFd, PollFlags, poll};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::{
    exit::Exit,
    headless::{event_line, final_exit},
    live_output::LiveOutput,
};
use actions::Secrets;
use engine::{EngineHandle, TerminalLoan, system_clock};
use question::{ExpectedAnswer, LineQuestion, secret_question};
use runbook::model::{InputId, StepId};
use session::{
    Command, Confirmations, Event, Finding, GivenAnswer, Outcome, Refusal, State,
    active_countdowns, awaits_recheck,
};
use text::{units::Stamp, words::duration, wrap_hanging};
use ui::{Activity, LONG_WAIT, OnActivity, awaited_check, cluster_text, question_text};

pub use answer::{ParsedInput, parse_line};
pub use question::{WIDTH, current_question};

/// How often the state is read if nothing changes, because checks can run out of time.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How often the reader of lines looks whether it has the terminal.
const LOAN_INTERVAL: Duration = Duration::from_millis(100);

/// The answer to a "no".
const DECLINED_HINT: &str = "Nothing was done. To decide otherwise: :back returns to the last question, :leave stops here for now, \
     :abort shows how to end the session. :help lists all commands.";

/// Typed lines, each with the time when it was read.
pub type TypedLines = UnboundedReceiver<(String, Instant)>;

/// Reads the standard input on its own thread.
fn spawn_line_reader() -> std::io::Result<TypedLines> {
    let (sender, lines) = unbounded_channel();
    std::thread::Builder::new()
        .name("lines".to_owned())
        .spawn(move || {
            let mut lines = std::io::stdin().lines();
            while let Some(Ok(line)) = wait_for_own_input().and_then(|()| lines.next()) {
                if sender.send((line, Instant::now())).is_err() {
                    return;
                }
            }
        })?;
    Ok(lines)
}

/// Waits until a terminal has a line that is not for a block. A terminal gives one line at a time, so no buffer has another.
fn wait_for_own_input() -> Option<()> {
    let stdin = std::io::stdin();
    while stdin.is_terminal() {
        match poll(
            &mut [PollFd::new(&stdin, PollFlags::IN)],
            Some(&LOAN_INTERVAL.try_into().ok()?),
        ) {
            _ if TerminalLoan::is_open() => std::thread::sleep(LOAN_INTERVAL),
            Ok(0) | Err(rustix::io::Errno::INTR) => {}
            _ => break,
        }
    }
    Some(())
}

/// The output functions of a terminal.
pub struct Terminal {
    /// Prints a line.
    pub print: fn(&str),
    /// Shows or hides what is typed.
    pub echo: fn(bool),
    /// Rings the bell if a question comes after a long wait.
    pub ring: fn(),
    /// Receives mistyped phrases and opened help pages.
    pub on_activity: Option<OnActivity>,
}

/// Runs until the session is over, the engineer leaves, or the input ends. Secrets never become part of the session.
pub async fn run(
    handle: EngineHandle,
    lines: &mut TypedLines,
    secrets: Secrets,
    terminal: Terminal,
) -> Exit {
    let mut events = handle.events.subscribe();
    let mut live = LiveOutput::default();
    let mut dialogue = Dialogue {
        handle,
        secrets,
        terminal,
        agreed: Confirmations::default(),
        last_question: None,
        prompted: false,
        last_input_at: Instant::now(),
        printed_step: None,
        reported_wait: None,
        decided_step: None,
        pending_secrets: None,
        pending_block: None,
        cluster_status: None,
        printed_problem: None,
    };
    dialogue.print(
        "Answer each question with one line. An empty line accepts the answer in brackets.\n:help lists all commands.",
    );
    dialogue.print_resume();
    loop {
        let snapshot = dialogue.handle.snapshots.borrow_and_update().clone();
        for line in live.take_lines(&snapshot.state, &dialogue.handle.output, system_clock()) {
            dialogue.print(&line);
        }
        while let Ok(entry) = events.try_recv() {
            let (_, _, event) = &*entry;
            // The page may have other facts now.
            if matches!(event, Event::WentBack { .. }) {
                dialogue.printed_step = None;
            }
            if is_printed(event)
                && let Some(line) = event_line(&snapshot.state, event, "you")
            {
                dialogue
                    .print(&wrap_hanging("", "  ", &line, usize::from(question::WIDTH)).join("\n"));
            }
        }
        if let Some(why) = snapshot.access.why_read_only() {
            dialogue.print(&format!("read-only: {why}"));
            return Exit::Left;
        }
        if snapshot.state.is_over() {
            dialogue.print(&ui::last_page_text(&snapshot.state, system_clock(), WIDTH));
            return final_exit(&snapshot.state);
        }
        if dialogue.advance(&snapshot.state).await {
            continue;
        }
        let line = tokio::select! {
            line = lines.recv() => line,
            _ = tokio::time::timeout(POLL_INTERVAL, dialogue.handle.snapshots.changed()) => continue,
        };
        let leave_reason = match line {
            Some((line, read_at)) => dialogue.handle_line(&line, read_at).await,
            None => Some("the input ended"),
        };
        if let Some(why) = leave_reason {
            let why = why.to_owned();
            drop(dialogue.handle.send(Command::Leave { why }).await);
            return Exit::Left;
        }
    }
}

/// The state of the dialogue.
struct Dialogue {
    handle: EngineHandle,
    secrets: Secrets,
    terminal: Terminal,
    agreed: Confirmations,
    /// The last question, and when it was printed.
    last_question: Option<(LineQuestion, Instant)>,
    /// True after a prompt that is not the question.
    prompted: bool,
    /// When the last line was read.
    last_input_at: Instant,
    /// The step whose page was printed last.
    printed_step: Option<StepId>,
    /// The waiting step that was reported last.
    reported_wait: Option<StepId>,
    /// The step for which the engineer has already chosen what to do.
    decided_step: Option<StepId>,
    /// Secrets that are entered between two questions, and the commands that follow.
    pending_secrets: Option<(Vec<InputId>, Vec<Command>)>,
    /// The block that the next line decides on, and when it was printed.
    pending_block: Option<(ui::BlockChoice, Instant)>,
    /// The last printed status of the cluster.
    cluster_status: Option<String>,
    /// The headline and the answers of the problem that was printed last.
    printed_problem: Option<(String, Vec<session::Remedy>)>,
}

impl Dialogue {
    fn print(&self, text: &str) {
        (self.terminal.print)(text);
    }

    /// Says where a resumed session was interrupted, and what it continues without a question.
    fn print_resume(&self) {
        let snapshot = self.handle.snapshots.borrow().clone();
        if snapshot.access.why_read_only().is_none()
            && let Some(text) = ui::resume_text(&snapshot.state, question::WIDTH)
        {
            self.print(&text);
        }
    }

    fn report_activity(&self, activity: Activity) {
        if let Some(report) = &self.terminal.on_activity {
            report(&self.handle.snapshots.borrow().state, activity);
        }
    }

    /// Runs the next confirmed step, or prints the question; true if a step was started.
    async fn advance(&mut self, state: &State) -> bool {
        if self.pending_block.is_some() {
            return false;
        }
        let now = system_clock();
        let entering = self
            .pending_secrets
            .as_ref()
            .and_then(|(inputs, _)| state.runbook().input(inputs.first()?));
        if let Some((_, input)) = entering {
            self.print_question(
                state,
                Some(secret_question(
                    state,
                    state.current_step().map(|step| &step.id),
                    input,
                )),
            );
            return false;
        }
        if let Some(command) = self.agreed.next_command(state, now) {
            if !self.send(vec![command]).await {
                // Something unexpected happened, so every further step asks again.
                self.agreed = Confirmations::default();
            }
            return true;
        }
        self.print_wait(state, now);
        let next = current_question(state, now).filter(|next| {
            let model = next.step.as_ref().and_then(|step| state.runbook_step(step));
            !model.is_some_and(|model| awaits_recheck(state, model))
        });
        // Choosing what to do was already the confirmation.
        if let Some(question) = &next
            && question.expects == ExpectedAnswer::Confirmation
            && question.step.is_some()
            && question.step == self.decided_step
        {
            self.decided_step = None;
            if let ParsedInput::Send(commands) = parse_line(state, Some(question), "", now) {
                self.send(commands).await;
            }
            return true;
        }
        self.print_question(state, next);
        false
    }

    /// Prints the question, unless it was printed last.
    fn print_question(&mut self, state: &State, next: Option<LineQuestion>) {
        if next.as_ref().map(LineQuestion::key)
            == self.last_question.as_ref().map(|(last, _)| last.key())
        {
            return;
        }
        // The answer can arrive as soon as the question is printed, so the echo and the time are set before.
        (self.terminal.echo)(!next.as_ref().is_some_and(LineQuestion::is_secret));
        let mut since = Instant::now();
        if let Some(question) = &next
            && let Some(text) = self.unprinted_text(state, question)
        {
            self.print_cluster_status();
            if let Some(step) = &question.step
                && !matches!(
                    question.expects,
                    ExpectedAnswer::Remedy | ExpectedAnswer::Lesson
                )
                && self.printed_step != question.step
            {
                self.print(&question_text(state, step, question::WIDTH));
                if let Some(proof) = ui::proof_text(state, step, system_clock(), question::WIDTH) {
                    self.print(&proof);
                }
                for warning in state.watch_warnings() {
                    self.print(&format!("! {warning}"));
                }
                if state.offers_block() && std::io::stdin().is_terminal() {
                    self.print(block::HINT);
                }
                self.printed_step = Some(step.clone());
            }
            since = Instant::now();
            self.print(&text);
            if self.last_input_at.elapsed() >= LONG_WAIT {
                (self.terminal.ring)();
            }
        }
        self.last_question = next.map(|question| (question, since));
    }

    /// Returns the text of a question, unless it is the last problem in other words: process ids and times change with
    /// every check.
    fn unprinted_text(&mut self, state: &State, next: &LineQuestion) -> Option<String> {
        let problem = state
            .problem(system_clock())
            .filter(|_| next.expects == ExpectedAnswer::Remedy);
        let key = problem.map(|problem| (problem.headline, problem.remedies));
        let is_printed = key.is_some() && key == self.printed_problem;
        self.printed_problem = key;
        (!is_printed).then(|| next.text.clone())
    }

    /// Prints the leader and the number of running schedulers, if they have changed.
    fn print_cluster_status(&mut self) {
        let state = self.handle.snapshots.borrow().state.clone();
        let text = self
            .handle
            .leader
            .get()
            .map(|seen| cluster_text(&state, &seen));
        if let Some(text) = text.filter(|text| self.cluster_status.as_ref() != Some(text)) {
            self.print(&text);
            self.cluster_status = Some(text);
        }
    }

    /// Prints once what a step is waiting for.
    fn print_wait(&mut self, state: &State, now: Stamp) {
        if let Some(step) = state.current_step()
            && self.reported_wait.as_ref() != Some(&step.id)
            && let Some(model) = state.runbook_step(&step.id)
            && let Some(awaited) = awaited_check(step, model, now)
        {
            self.reported_wait = Some(step.id.clone());
            let clocks = active_countdowns(state)
                .into_iter()
                .filter(|clock| clock.at_ms > now.utc_ms);
            let clocks = clocks.map(|clock| {
                let remaining_ms = u64::try_from(clock.at_ms - now.utc_ms).unwrap_or_default();
                format!("; {} in {}", clock.title, duration(remaining_ms))
            });
            self.print(&format!("   {awaited}{}", clocks.collect::<String>()));
            for line in ui::meanwhile_text(state).lines() {
                self.print(&format!("   {line}"));
            }
        }
    }

    /// Handles a typed line. Returns the reason if the engineer leaves.
    async fn handle_line(&mut self, line: &str, read_at: Instant) -> Option<&'static str> {
        self.last_input_at = read_at;
        let prompted = std::mem::take(&mut self.prompted);
        if prompted && line.trim().is_empty() {
            // Repeat the question, because an empty line always answers the last printed question.
            self.last_question = None;
            return None;
        }
        let state = self.handle.snapshots.borrow().state.clone();
        if let Some((choice, since)) = self.pending_block.take() {
            let line = if read_at < since { "" } else { line };
            self.answer_about_block(&state, choice, line).await;
            return None;
        }
        let question = self.last_question.as_ref().map(|(question, _)| question);
        // This line was visible, so it is no secret.
        let question = question.filter(|question| !prompted || !question.is_secret());
        let offered = question.filter(|question| {
            matches!(
                question.expects,
                ExpectedAnswer::Offer { .. } | ExpectedAnswer::Tick(_)
            )
        });
        let chosen = offered
            .and_then(|question| question.step.clone())
            .filter(|_| !line.starts_with(':'));
        // This line was typed before the question was printed, so it is no answer.
        let is_early = self
            .last_question
            .as_ref()
            .is_some_and(|(_, since)| read_at < *since);
        match parse_line(&state, question, line, system_clock()) {
            ParsedInput::Prompt(text) => {
                (self.terminal.echo)(true);
                self.pending_secrets = None;
                self.print(&text);
                self.prompted = true;
                return None;
            }
            ParsedInput::Print(text) => self.print(&text),
            ParsedInput::Help(page, text) => {
                self.report_activity(page);
                self.print(&text);
            }
            ParsedInput::Declined => {
                self.print(
                    &wrap_hanging("", "", DECLINED_HINT, usize::from(question::WIDTH)).join("\n"),
                );
            }
            ParsedInput::AskAboutBlock(choice) => self.ask_about_block(&state, choice),
            ParsedInput::Leave => return Some("the engineer left"),
            ParsedInput::SecureAndLeave => {
                crate::absence::secure(&self.handle).await;
                return Some("the engineer left");
            }
            _ if is_early => {
                self.print("! that line came before the question: read it, then answer again");
                return None;
            }
            ParsedInput::StoreSecret(input, secret) => {
                (self.terminal.echo)(true);
                self.store_secret(input, secret).await;
            }
            ParsedInput::AskSecrets(inputs, then) => self.pending_secrets = Some((inputs, then)),
            ParsedInput::Correct(step, commands) => {
                if self.send(commands).await
                    && let Some(model) = state.runbook_step(&step)
                {
                    self.agreed = Confirmations::for_step(model);
                }
                self.printed_step = None;
            }
            ParsedInput::Switch(command) => {
                self.send(vec![command]).await;
                self.printed_step = None;
            }
            ParsedInput::Send(commands) => {
                let is_accepted = self.send(commands).await;
                self.decided_step = chosen.filter(|_| is_accepted);
            }
        }
        // Print the question again, because an empty line always answers the last printed question.
        self.last_question = None;
        self.printed_problem = None;
        None
    }

    /// Stores a typed secret, and continues with the commands that waited for it.
    async fn store_secret(&mut self, input: InputId, secret: Option<String>) {
        if let Some(secret) = secret {
            self.secrets.insert(input.clone(), secret);
            let command = Command::Answer {
                input: input.clone(),
                given: GivenAnswer::Secret,
            };
            if !self.send(vec![command]).await {
                self.pending_secrets = None;
            }
        }
        let Some((mut inputs, then)) = self.pending_secrets.take() else {
            return;
        };
        inputs.retain(|other| other != &input);
        if inputs.is_empty() {
            self.send(then).await;
        } else {
            self.pending_secrets = Some((inputs, then));
        }
    }

    /// Sends commands in order; false once one is refused, which is printed.
    async fn send(&mut self, commands: Vec<Command>) -> bool {
        for command in commands {
            let confirms = Confirmations::confirmed_by(&command);
            if matches!(command, Command::GoBack { .. }) {
                self.agreed = Confirmations::default();
            }
            if let Err(refusal) = self.handle.send(command).await {
                if matches!(refusal, Refusal::WrongPhrase { .. }) {
                    self.report_activity(Activity::MistypedPhrase);
                }
                self.print(&format!("! {refusal}"));
                return false;
            }
            confirms.into_iter().for_each(|with| self.agreed.push(with));
        }
        true
    }
}

/// True for steps and problems. Only the report has every command and check.
fn is_printed(event: &Event) -> bool {
    match event {
        Event::StepReady { .. }
        | Event::StepSkipped { .. }
        | Event::StepReopened { .. }
        | Event::WentBack { .. }
        | Event::RowStopped { .. }
        | Event::AttemptDoubted { .. }
        | Event::DoubtSettled { .. }
        | Event::Overridden { .. }
        | Event::Waived { .. }
        | Event::ValueEntered { .. }
        | Event::RowByHand { .. }
        | Event::UndoByHand { .. }
        | Event::Noted { .. }
        | Event::Abandoned { .. }
        | Event::EndedEarly { .. }
        | Event::ClockJumped { .. }
        | Event::Rechecked {
            finding: Finding::Fails | Finding::Unknown,
            ..
        } => true,
        Event::AttemptFinished { outcome, .. } => !matches!(outcome, Outcome::Done(_)),
        _ => false,
    }
}
