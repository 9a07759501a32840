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

use crate::headless::event_line;
use engine::{Clock, Handle, Health};
use runbook::model::{InputId, StepId};
use session::{
    Agreed, Command, Event, Finding, Given, Outcome, Refusal, State, awaits_look_back, clocks,
};
use text::{hang, words::duration};

pub use question::not_undone;
use question::{Question, Takes, question, secret};
use text::units::Stamp;
use ui::{Activity, LONG, OnActivity, cluster_text, question_text, waited_for};

/// How often the state is read if nothing changes, because checks can run out of time.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The answer to a "no".
const NOT_AGREED: &str = "Nothing was done. To decide otherwise: :back returns to the last question, :leave stops here for now, \
     :abort shows how to end the session. :help lists all commands.";

/// How it ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlainEnd {
    /// The session is over.
    Over,
    /// The engineer left, or the input ended. The session can be resumed.
    Left,
}

/// Typed lines, each with the time when it was read.
pub type Lines = UnboundedReceiver<(String, Instant)>;

/// Reads the standard input on its own thread.
pub fn typed_lines() -> std::io::Result<Lines> {
    let (to, lines) = unbounded_channel();
    std::thread::Builder::new()
        .name("lines".to_owned())
        .spawn(move || {
            for line in std::io::stdin().lock().lines() {
                let Ok(line) = line else { return };
                if to.send((line, Instant::now())).is_err() {
                    return;
                }
            }
        })?;
    Ok(lines)
}

/// Stores a secret. Secrets never become part of the session.
pub type KeepSecret = Box<dyn Fn(&InputId, String) + Send + Sync>;

/// Shows or hides what is typed.
pub type Echo = fn(bool);

/// Rings the bell.
pub type Ring = fn();

/// The abilities of a terminal besides reading and writing lines.
pub struct Terminal {
    /// Stores secrets.
    pub keep_secret: KeepSecret,
    /// Shows or hides what is typed.
    pub echo: Echo,
    /// Rings the bell if a question comes after a long wait.
    pub ring: Ring,
    /// Receives mistyped phrases and opened help pages.
    pub on_activity: Option<OnActivity>,
}

/// Runs until the session is over or the engineer leaves.
pub async fn run(
    handle: Handle,
    mut lines: Lines,
    clock: Clock,
    terminal: Terminal,
    say: impl FnMut(&str),
) -> PlainEnd {
    let mut events = handle.events.subscribe();
    let agreed = Agreed::default();
    let mut walk = Walk {
        handle,
        clock,
        terminal,
        say,
        agreed,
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
    walk.says(
        "Answer each question with one line. An empty line accepts the answer in brackets.\n:help lists all commands.",
    );
    loop {
        let snapshot = walk.handle.snapshots.borrow_and_update().clone();
        while let Ok(entry) = events.try_recv() {
            if is_told(&entry.2)
                && let Some(line) = event_line(&snapshot.state, &entry.2, "you")
            {
                walk.says(&hang("", "  ", &line, usize::from(question::WIDTH)).join("\n"));
            }
        }
        if let Health::ReadOnly(why) = &snapshot.health {
            walk.says(&format!("read-only: {why}"));
            return PlainEnd::Left;
        }
        if snapshot.state.is_over() {
            walk.says(&question::last_words(&snapshot.state, (walk.clock)()));
            return PlainEnd::Over;
        }
        if walk.goes_on(&snapshot.state).await {
            continue;
        }
        let line = tokio::select! {
            line = lines.recv() => line,
            changed = tokio::time::timeout(LOOK_EVERY, walk.handle.snapshots.changed()) => {
                drop(changed);
                continue;
            }
        };
        let left = match line {
            Some((line, read)) => walk.take(&line, read).await,
            None => Some("the input ended"),
        };
        if let Some(why) = left {
            drop(
                walk.handle
                    .ask(Command::Leave {
                        why: why.to_owned(),
                    })
                    .await,
            );
            return PlainEnd::Left;
        }
    }
}

/// The state of the dialogue.
struct Walk<S> {
    handle: Handle,
    clock: Clock,
    terminal: Terminal,
    say: S,
    agreed: Agreed,
    /// The last question, and when it was printed.
    asked: Option<(Question, Instant)>,
    /// True after a text asked for something else than the question.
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

impl<S: FnMut(&str)> Walk<S> {
    fn says(&mut self, text: &str) {
        (self.say)(text);
    }

    fn report(&self, activity: Activity) {
        if let Some(report) = &self.terminal.on_activity {
            report(&self.handle.snapshots.borrow().state, activity);
        }
    }

    /// Runs the next confirmed step, or prints the question; true if a step was started.
    async fn goes_on(&mut self, state: &State) -> bool {
        let now = (self.clock)();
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
            let model = next.step.as_ref().and_then(|step| state.step_model(step));
            !model.is_some_and(|(_, model)| awaits_look_back(state, model))
        });
        // Choosing what to do was already the confirmation.
        let meant = next
            .as_ref()
            .filter(|next| next.takes == Takes::Key && next.step.is_some());
        if let Some(question) = meant.filter(|next| next.step == self.chosen) {
            self.chosen = None;
            if let answer::Meant::Ask(commands) = answer::answer(state, Some(question), "", now) {
                self.ask(commands).await;
            }
            return true;
        }
        self.asks(state, next);
        false
    }

    /// Prints the question, unless it was printed last.
    fn asks(&mut self, state: &State, next: Option<Question>) {
        if next.as_ref().map(Question::key) != self.asked.as_ref().map(|(known, _)| known.key()) {
            if let Some(text) = next.as_ref().and_then(|next| self.news(next))
                && let Some(question) = &next
            {
                self.tells_cluster();
                if let Some(step) = question
                    .step
                    .as_ref()
                    .filter(|_| question.takes != Takes::WayOn)
                    && self.paged != question.step
                {
                    self.says(&question_text(state, step, question::WIDTH));
                    self.paged.clone_from(&question.step);
                }
                self.says(&text);
                if self.heard.elapsed() >= LONG {
                    (self.terminal.ring)();
                }
            }
            let hidden = next
                .as_ref()
                .is_some_and(|question| matches!(question.takes, Takes::Secret(..)));
            (self.terminal.echo)(!hidden);
            self.asked = next.map(|question| (question, Instant::now()));
        }
    }

    /// Returns the text of a question, or only the news about a step that is still blocked. Process numbers and times
    /// change with every check, and are no news.
    fn news(&mut self, next: &Question) -> Option<String> {
        if next.takes != Takes::WayOn {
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
        let told = self.handle.leader.get().map(|seen| cluster_text(&seen));
        if let Some(told) = told.filter(|told| self.cluster.as_ref() != Some(told)) {
            self.says(&told);
            self.cluster = Some(told);
        }
    }

    /// Prints once what a step is waiting for.
    fn waits(&mut self, state: &State, now: Stamp) {
        let Some(step) = state
            .current()
            .filter(|step| self.waited.as_ref() != Some(&step.id))
        else {
            return;
        };
        let say = state
            .model(&step.id)
            .and_then(|model| waited_for(step, model, now));
        if let Some(say) = say {
            self.waited = Some(step.id.clone());
            let clocks = clocks(state)
                .into_iter()
                .filter(|clock| clock.at_ms > now.utc_ms);
            let clocks = clocks.map(|clock| {
                let left = u64::try_from(clock.at_ms - now.utc_ms).unwrap_or_default();
                format!("; {} in {}", clock.title, duration(left))
            });
            self.says(&format!("   {say}{}", clocks.collect::<String>()));
        }
    }

    /// Handles a typed line. Returns the reason if it was to leave.
    async fn take(&mut self, line: &str, read: Instant) -> Option<&'static str> {
        self.heard = read;
        let prompted = std::mem::take(&mut self.prompted);
        if prompted && line.trim().is_empty() {
            // Repeat the question, because an empty line always answers the last printed question.
            self.asked = None;
            return None;
        }
        let state = self.handle.snapshots.borrow().state.clone();
        let question = self.asked.as_ref().map(|(question, _)| question);
        // This line was visible, so it is no secret.
        let question =
            question.filter(|question| !prompted || !matches!(question.takes, Takes::Secret(..)));
        let offered =
            question.filter(|question| matches!(question.takes, Takes::Offer(..) | Takes::Tick(_)));
        let chosen = offered
            .and_then(|question| question.step.clone())
            .filter(|_| !line.starts_with(':'));
        // This line was typed before the question was printed, so it is no answer.
        let early = self.asked.as_ref().is_some_and(|(_, since)| read < *since);
        match answer::answer(&state, question, line, (self.clock)()) {
            answer::Meant::Prompt(text) => {
                (self.terminal.echo)(true);
                self.entering = None;
                self.says(&text);
                self.prompted = true;
            }
            answer::Meant::Say(text) => {
                self.says(&text);
                // Repeat the question.
                self.asked = None;
            }
            answer::Meant::Help(page, text) => {
                self.report(page);
                self.says(&text);
                self.asked = None;
            }
            answer::Meant::No => {
                self.says(&hang("", "", NOT_AGREED, usize::from(question::WIDTH)).join("\n"));
                // An empty line always answers the last printed question.
                self.asked = None;
            }
            answer::Meant::Leave => return Some("the engineer left"),
            answer::Meant::Ask(_)
            | answer::Meant::Correct(..)
            | answer::Meant::Keep(..)
            | answer::Meant::Enter(..)
                if early =>
            {
                self.says("! that line came before the question: read it, then answer again");
            }
            answer::Meant::Keep(input, secret) => {
                (self.terminal.echo)(true);
                self.entered(input, secret).await;
                self.asked = None;
            }
            answer::Meant::Enter(inputs, then) => {
                self.entering = Some((inputs, then));
                self.asked = None;
            }
            answer::Meant::Correct(step, commands) => {
                if self.ask(commands).await
                    && let Some((_, model)) = state.step_model(&step)
                {
                    self.agreed = Agreed::only_for(model);
                }
                (self.asked, self.paged) = (None, None);
            }
            answer::Meant::Ask(commands) => {
                self.chosen = if self.ask(commands).await {
                    chosen
                } else {
                    None
                };
                // Ask again after a refusal.
                self.asked = None;
            }
        }
        None
    }

    /// Stores a typed secret, and continues with the commands behind it.
    async fn entered(&mut self, input: InputId, secret: Option<String>) {
        if let Some(secret) = secret {
            (self.terminal.keep_secret)(&input, secret);
            if !self
                .ask(vec![Command::Answer {
                    input: input.clone(),
                    given: Given::Secret,
                }])
                .await
            {
                self.entering = None;
            }
        }
        let Some((mut inputs, then)) = self.entering.take() else {
            return;
        };
        inputs.retain(|one| one != &input);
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
