//! The session line by line on an ordinary terminal, for screen readers, simple terminals, slow connections and serial
//! consoles. Each change is printed once, and nothing is redrawn. The questions and rules are those of the wizard, and
//! a session can switch between both.

mod answer;
mod question;

use std::{
    collections::BTreeSet,
    io::BufRead as _,
    time::{Duration, Instant},
};

use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::{
    exit::Exit,
    headless::{ended_exit, event_line},
};
use actions::Secrets;
use engine::{Handle, Health, system_clock};
use runbook::model::{InputId, StepId};
use session::{
    Agreed, Command, Event, Finding, Given, Outcome, Refusal, State, awaits_recheck, clocks,
};
use text::{hang, units::Stamp, words::duration};

use answer::{Meant, answer};
pub use question::not_undone;
use question::{Question, Takes, question, secret};
use ui::{Activity, LONG, OnActivity, cluster_text, question_text, waited_for};

/// How often the state is read if nothing changes, because checks can run out of time.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The answer to a "no".
const NOT_AGREED: &str = "Nothing was done. To decide otherwise: :back returns to the last question, :leave stops here for now, \
     :abort shows how to end the session. :help lists all commands.";

/// Typed lines, each with the time when it was read.
pub type Lines = UnboundedReceiver<(String, Instant)>;

/// Reads the standard input on its own thread.
pub fn typed_lines() -> std::io::Result<Lines> {
    let (sender, lines) = unbounded_channel();
    std::thread::Builder::new()
        .name("lines".to_owned())
        .spawn(move || {
            for line in std::io::stdin().lock().lines() {
                let Ok(line) = line else { return };
                if sender.send((line, Instant::now())).is_err() {
                    return;
                }
            }
        })?;
    Ok(lines)
}

/// The output functions of a terminal.
pub struct Terminal {
    /// Prints a line.
    pub say: fn(&str),
    /// Shows or hides what is typed.
    pub echo: fn(bool),
    /// Rings the bell if a question comes after a long wait.
    pub ring: fn(),
    /// Receives mistyped phrases and opened help pages.
    pub on_activity: Option<OnActivity>,
}

/// Runs until the session is over, the engineer leaves, or the input ends. Secrets never become part of the session.
pub async fn run(handle: Handle, mut lines: Lines, secrets: Secrets, terminal: Terminal) -> Exit {
    let mut events = handle.events.subscribe();
    let mut dialogue = Dialogue {
        handle,
        secrets,
        terminal,
        agreed: Agreed::default(),
        asked: None,
        prompted: false,
        heard: Instant::now(),
        paged: None,
        waited: None,
        chosen: None,
        entering: None,
        cluster: None,
        blocked: BTreeSet::new(),
    };
    dialogue.says(
        "Answer each question with one line. An empty line accepts the answer in brackets.\n:help lists all commands.",
    );
    loop {
        let snapshot = dialogue.handle.snapshots.borrow_and_update().clone();
        while let Ok(entry) = events.try_recv() {
            let (_, _, event) = &*entry;
            if is_told(event)
                && let Some(line) = event_line(&snapshot.state, event, "you")
            {
                dialogue.says(&hang("", "  ", &line, usize::from(question::WIDTH)).join("\n"));
            }
        }
        if let Health::ReadOnly(why) = &snapshot.health {
            dialogue.says(&format!("read-only: {why}"));
            return Exit::Left;
        }
        if snapshot.state.is_over() {
            dialogue.says(&question::last_words(&snapshot.state, system_clock()));
            return ended_exit(&snapshot.state);
        }
        if dialogue.goes_on(&snapshot.state).await {
            continue;
        }
        let line = tokio::select! {
            line = lines.recv() => line,
            _ = tokio::time::timeout(LOOK_EVERY, dialogue.handle.snapshots.changed()) => continue,
        };
        let leave_reason = match line {
            Some((line, read_at)) => dialogue.take(&line, read_at).await,
            None => Some("the input ended"),
        };
        if let Some(why) = leave_reason {
            let why = why.to_owned();
            drop(dialogue.handle.ask(Command::Leave { why }).await);
            return Exit::Left;
        }
    }
}

/// The state of the dialogue.
struct Dialogue {
    handle: Handle,
    secrets: Secrets,
    terminal: Terminal,
    agreed: Agreed,
    /// The last question, and when it was printed.
    asked: Option<(Question, Instant)>,
    /// True after a prompt that is not the question.
    prompted: bool,
    /// When the last line was read.
    heard: Instant,
    /// The step whose page was printed last.
    paged: Option<StepId>,
    /// The waiting step that was reported last.
    waited: Option<StepId>,
    /// The step for which the engineer has already chosen what to do.
    chosen: Option<StepId>,
    /// Secrets that are entered between two questions, and the commands that follow.
    entering: Option<(Vec<InputId>, Vec<Command>)>,
    /// The last printed status of the cluster.
    cluster: Option<String>,
    /// The printed lines about the blocked step, without their numbers.
    blocked: BTreeSet<String>,
}

impl Dialogue {
    fn says(&self, text: &str) {
        (self.terminal.say)(text);
    }

    fn report(&self, activity: Activity) {
        if let Some(report) = &self.terminal.on_activity {
            report(&self.handle.snapshots.borrow().state, activity);
        }
    }

    /// Runs the next confirmed step, or prints the question; true if a step was started.
    async fn goes_on(&mut self, state: &State) -> bool {
        let now = system_clock();
        let entering = self
            .entering
            .as_ref()
            .and_then(|(inputs, _)| state.runbook().input(inputs.first()?));
        if let Some((_, input)) = entering {
            self.asks(
                state,
                Some(secret(state, state.current().map(|step| &step.id), input)),
            );
            return false;
        }
        if let Some(command) = self.agreed.next(state, now) {
            if !self.ask(vec![command]).await {
                // Something unexpected happened, so every further step asks again.
                self.agreed = Agreed::default();
            }
            return true;
        }
        self.waits(state, now);
        let next = question(state, now).filter(|next| {
            let model = next.step.as_ref().and_then(|step| state.model(step));
            !model.is_some_and(|model| awaits_recheck(state, model))
        });
        // Choosing what to do was already the confirmation.
        if let Some(question) = &next
            && question.takes == Takes::Key
            && question.step.is_some()
            && question.step == self.chosen
        {
            self.chosen = None;
            if let Meant::Ask(commands) = answer(state, Some(question), "", now) {
                self.ask(commands).await;
            }
            return true;
        }
        self.asks(state, next);
        false
    }

    /// Prints the question, unless it was printed last.
    fn asks(&mut self, state: &State, next: Option<Question>) {
        if next.as_ref().map(Question::key) == self.asked.as_ref().map(|(last, _)| last.key()) {
            return;
        }
        // The answer can arrive as soon as the question is printed, so the echo and the time are set before.
        (self.terminal.echo)(!next.as_ref().is_some_and(Question::is_secret));
        let mut since = Instant::now();
        if let Some(question) = &next
            && let Some(text) = self.news(question)
        {
            self.tells_cluster();
            if let Some(step) = &question.step
                && question.takes != Takes::Remedy
                && self.paged != question.step
            {
                self.says(&question_text(state, step, question::WIDTH));
                self.paged = Some(step.clone());
            }
            since = Instant::now();
            self.says(&text);
            if self.heard.elapsed() >= LONG {
                (self.terminal.ring)();
            }
        }
        self.asked = next.map(|question| (question, since));
    }

    /// Returns the text of a question, or only the new lines if a step is still blocked. Numbers are ignored, because
    /// process ids and times change with every check.
    fn news(&mut self, next: &Question) -> Option<String> {
        if next.takes != Takes::Remedy {
            self.blocked.clear();
            return Some(next.text.clone());
        }
        let is_first = self.blocked.is_empty();
        let mut news = Vec::new();
        for line in next.text.lines() {
            let key = line.chars().filter(|char| !char.is_ascii_digit()).collect();
            if self.blocked.insert(key) {
                news.push(line);
            }
        }
        if is_first {
            return Some(next.text.clone());
        }
        (!news.is_empty()).then(|| news.join("\n"))
    }

    /// Prints the leader and the number of running schedulers, if they have changed.
    fn tells_cluster(&mut self) {
        let text = self.handle.leader.get().map(|seen| cluster_text(&seen));
        if let Some(text) = text.filter(|text| self.cluster.as_ref() != Some(text)) {
            self.says(&text);
            self.cluster = Some(text);
        }
    }

    /// Prints once what a step is waiting for.
    fn waits(&mut self, state: &State, now: Stamp) {
        if let Some(step) = state.current()
            && self.waited.as_ref() != Some(&step.id)
            && let Some(model) = state.model(&step.id)
            && let Some(awaited) = waited_for(step, model, now)
        {
            self.waited = Some(step.id.clone());
            let clocks = clocks(state)
                .into_iter()
                .filter(|clock| clock.at_ms > now.utc_ms);
            let clocks = clocks.map(|clock| {
                let remaining_ms = u64::try_from(clock.at_ms - now.utc_ms).unwrap_or_default();
                format!("; {} in {}", clock.title, duration(remaining_ms))
            });
            self.says(&format!("   {awaited}{}", clocks.collect::<String>()));
        }
    }

    /// Handles a typed line. Returns the reason if the engineer leaves.
    async fn take(&mut self, line: &str, read_at: Instant) -> Option<&'static str> {
        self.heard = read_at;
        let prompted = std::mem::take(&mut self.prompted);
        if prompted && line.trim().is_empty() {
            // Repeat the question, because an empty line always answers the last printed question.
            self.asked = None;
            return None;
        }
        let state = self.handle.snapshots.borrow().state.clone();
        let question = self.asked.as_ref().map(|(question, _)| question);
        // This line was visible, so it is no secret.
        let question = question.filter(|question| !prompted || !question.is_secret());
        let offered = question
            .filter(|question| matches!(question.takes, Takes::Offer { .. } | Takes::Tick(_)));
        let chosen = offered
            .and_then(|question| question.step.clone())
            .filter(|_| !line.starts_with(':'));
        // This line was typed before the question was printed, so it is no answer.
        let is_early = self
            .asked
            .as_ref()
            .is_some_and(|(_, since)| read_at < *since);
        match answer(&state, question, line, system_clock()) {
            Meant::Prompt(text) => {
                (self.terminal.echo)(true);
                self.entering = None;
                self.says(&text);
                self.prompted = true;
                return None;
            }
            Meant::Say(text) => self.says(&text),
            Meant::Help(page, text) => {
                self.report(page);
                self.says(&text);
            }
            Meant::No => {
                self.says(&hang("", "", NOT_AGREED, usize::from(question::WIDTH)).join("\n"));
            }
            Meant::Leave => return Some("the engineer left"),
            _ if is_early => {
                self.says("! that line came before the question: read it, then answer again");
                return None;
            }
            Meant::Keep(input, secret) => {
                (self.terminal.echo)(true);
                self.entered(input, secret).await;
            }
            Meant::Enter(inputs, then) => self.entering = Some((inputs, then)),
            Meant::Correct(step, commands) => {
                if self.ask(commands).await
                    && let Some(model) = state.model(&step)
                {
                    self.agreed = Agreed::only_for(model);
                }
                self.paged = None;
            }
            Meant::Ask(commands) => {
                let is_accepted = self.ask(commands).await;
                self.chosen = chosen.filter(|_| is_accepted);
            }
        }
        // Print the question again, because an empty line always answers the last printed question.
        self.asked = None;
        None
    }

    /// Stores a typed secret, and continues with the commands that waited for it.
    async fn entered(&mut self, input: InputId, secret: Option<String>) {
        if let Some(secret) = secret {
            self.secrets.put(input.clone(), secret);
            let command = Command::Answer {
                input: input.clone(),
                given: Given::Secret,
            };
            if !self.ask(vec![command]).await {
                self.entering = None;
            }
        }
        let Some((mut inputs, then)) = self.entering.take() else {
            return;
        };
        inputs.retain(|other| other != &input);
        if inputs.is_empty() {
            self.ask(then).await;
        } else {
            self.entering = Some((inputs, then));
        }
    }

    /// Sends commands in order; false once one is refused, which is printed.
    async fn ask(&mut self, commands: Vec<Command>) -> bool {
        for command in commands {
            let confirms = Agreed::confirmed_by(&command);
            if matches!(command, Command::GoBack { .. }) {
                self.agreed = Agreed::default();
            }
            if let Err(refusal) = self.handle.ask(command).await {
                if matches!(refusal, Refusal::WrongPhrase { .. }) {
                    self.report(Activity::MistypedPhrase);
                }
                self.says(&format!("! {refusal}"));
                return false;
            }
            confirms.into_iter().for_each(|with| self.agreed.take(with));
        }
        true
    }
}

/// True for steps and problems. Only the report has every command and check.
fn is_told(event: &Event) -> bool {
    match event {
        Event::StepReady { .. }
        | Event::StepSkipped { .. }
        | Event::StepReopened { .. }
        | Event::WentBack { .. }
        | Event::RowStopped { .. }
        | Event::AttemptDoubted { .. }
        | Event::DoubtSettled { .. }
        | Event::Overridden { .. }
        | Event::RowByHand { .. }
        | Event::UndoByHand { .. }
        | Event::Noted { .. }
        | Event::Abandoned { .. }
        | Event::EndedEarly { .. }
        | Event::ClockJumped { .. }
        | Event::LookedBack {
            finding: Finding::Fails | Finding::Unknown,
            ..
        } => true,
        Event::AttemptFinished { outcome, .. } => !matches!(outcome, Outcome::Done(_)),
        _ => false,
    }
}
