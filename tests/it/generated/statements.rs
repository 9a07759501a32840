//! Compares what Firstlight says with the model. It reads the texts that people read, so no view can escape it.

use super::{
    runbooks::{GeneratedStep, HOSTS, Undo, Work},
    site::Site,
    walk::Walk,
};
use runbook::model::Danger;
use session::{EndReason, StepState, UndoStatus};
use ui::report::{self, ChangeState, StatusReport};

/// No sentence is wrapped at this width.
pub const WIDTH: u16 = 2_000;
pub const DAY_MS: u64 = 86_400_000;
/// With these words, a sentence does not claim that a step has happened.
const DOUBTS: [&str; 4] = ["may have", "if it has", "WHETHER", "no result"];
const NO_UNDO: [&str; 3] = ["no undo", "NO UNDO", "cannot be undone"];

type Verdict = Result<(), String>;

fn ensure(is_true: bool, wrong: impl FnOnce() -> String) -> Verdict {
    if is_true { Ok(()) } else { Err(wrong()) }
}

/// Everything that Firstlight says at one moment.
struct Said {
    account: StatusReport,
    brief: String,
    /// The last page, or else the lines of an exit.
    closing: String,
    checklist: String,
    /// The abort's dialog, while an abort is possible.
    dialog: Option<String>,
}

impl Said {
    fn new(walk: &Walk, later_ms: u64) -> Self {
        let (state, mut now) = (&walk.sim.state, walk.sim.now);
        now.utc_ms += later_ms as i64;
        now.mono_ms += later_ms;
        let account = StatusReport::new(state, now);
        Self {
            brief: report::brief(state, now, walk.is_driven),
            closing: ui::closing_text(&account, WIDTH),
            account,
            checklist: ui::checklist_text(state, now),
            dialog: (state.end_reason().is_none() && !state.is_over())
                .then(|| ui::abandon_text(state, WIDTH)),
        }
    }

    fn lines(&self) -> impl Iterator<Item = &str> {
        let texts = [&self.brief, &self.closing].into_iter().chain(&self.dialog);
        texts.flat_map(|text| text.lines())
    }

    /// Returns the first line with one of these texts.
    fn line_with(&self, texts: &[&str]) -> Option<&str> {
        self.lines()
            .find(|line| texts.iter().any(|text| line.contains(text)))
    }

    /// The word after the step's title in the checklist.
    fn mark(&self, step: &GeneratedStep) -> Option<&str> {
        let lead = format!("  {}: ", step.title());
        let mut lines = self.checklist.lines();
        let rest = lines.find_map(|line| line.strip_prefix(&lead))?;
        rest.split(',').next()
    }
}

pub fn check(walk: &Walk) -> Verdict {
    let said = Said::new(walk, 0);
    check_all(walk, &said).map_err(|wrong| {
        let dialog = said.dialog.unwrap_or_default();
        format!(
            "{wrong}\n{}\n{}\n{dialog}\n{}\n{:?}\n",
            said.brief, said.closing, said.checklist, walk.sim.world
        )
    })
}

fn check_all(walk: &Walk, said: &Said) -> Verdict {
    service(walk, said)?;
    nothing_changed(walk, said)?;
    no_undo(walk, said)?;
    let loss = said.line_with(&["Lost ", "lost ", "lost:", "the restore", "restored"]);
    ensure(loss.is_none(), || {
        format!("the runbook reports no loss: {loss:?}")
    })?;
    let steps = walk.runbook.steps.iter();
    for step in steps.filter(|step| step.parts() > 0 && !walk.misreported.contains(&step.number)) {
        happened(walk, said, step)?;
        doubt(walk, said, step)?;
        mark(walk, said, step)?;
        for host in step.hosts() {
            changes(walk, said, step, host)?;
        }
        dialog(walk, said, step)?;
        end_of_abort(walk, said, step)?;
    }
    Ok(())
}

/// A day after the end, nobody knows whether the service is up.
pub fn check_later(walk: &Walk) -> Verdict {
    let said = Said::new(walk, DAY_MS);
    let line = said.line_with(&["is UP", "is up", "is DOWN"]);
    ensure(line.is_none(), || format!("a day later: {line:?}"))
}

fn service(walk: &Walk, said: &Said) -> Verdict {
    let (state, site) = (&walk.sim.state, &walk.sim.world);
    let hosts = HOSTS
        .into_iter()
        .filter(|host| state.exclusion(&(*host).into()).is_none());
    let is_up = hosts.clone().all(|host| site.running.contains(host));
    let is_down = !hosts.clone().any(|host| site.running.contains(host));
    let mut steps = walk.runbook.steps.iter();
    let is_misreported = steps.any(|step| {
        matches!(step.work, Work::Stop | Work::Start) && walk.misreported.contains(&step.number)
    });
    for line in said.lines().chain(site.messages.iter().map(String::as_str)) {
        if line.contains("is UP") {
            ensure(is_up || walk.has_died_unseen, || {
                format!("it is not up: {line}")
            })?;
        }
        if line.contains("is up, but") {
            ensure(!is_down || walk.has_died_unseen, || {
                format!("no part of it is up: {line}")
            })?;
        }
        // An action that is under way may have changed it.
        if line.contains("is DOWN") && state.attempts.is_empty() && !is_misreported {
            ensure(is_down, || format!("it is not down: {line}"))?;
        }
    }
    for line in said
        .lines()
        .filter(|_| !is_misreported && state.attempts.is_empty())
    {
        let stopped = line.split_once("stays stopped on ").map(|(_, rest)| rest);
        let words = stopped.unwrap_or_default().split(", ");
        let mut names = words.map_while(|word| {
            word.split([';', '.'])
                .next()
                .filter(|name| HOSTS.contains(name))
        });
        ensure(!names.any(|name| site.running.contains(name)), || {
            format!("it runs: {line}")
        })?;
    }
    if state.is_over() && !is_up && !walk.has_died && !is_misreported {
        let told = ["DOWN", "stopped", "STILL CHANGED", "Work0", "by hand"];
        ensure(told.iter().any(|text| said.closing.contains(text)), || {
            "the session has left the service stopped, and does not say so".to_owned()
        })?;
    }
    Ok(())
}

fn nothing_changed(walk: &Walk, said: &Said) -> Verdict {
    let Some(line) = said.line_with(&["Nothing was changed", "no changes"]) else {
        return Ok(());
    };
    let site = &walk.sim.world;
    let is_changed = |step: &GeneratedStep| match step.work {
        Work::Stop => site.was_switched,
        _ => HOSTS.iter().any(|host| site.parts_made(step, host) > 0),
    };
    let mut steps = walk.runbook.steps.iter();
    let changed = steps.find(|step| is_changed(step) && !walk.misreported.contains(&step.number));
    ensure(changed.is_none(), || {
        format!("{line}, but {changed:?} has changed something")
    })
}

/// Only a step without an undo, or one that settles a change, can end the undo.
fn no_undo(walk: &Walk, said: &Said) -> Verdict {
    let mut steps = walk.runbook.steps.iter();
    if steps.any(|step| step.is_final() || !step.settles.is_empty()) {
        return Ok(());
    }
    let mut lines = said.lines().chain(said.checklist.lines());
    let line = lines.find(|line| NO_UNDO.iter().any(|words| line.contains(words)));
    ensure(line.is_none(), || {
        format!("no step is a point of no return without an undo: {line:?}")
    })
}

fn is_complete(walk: &Walk, step: &GeneratedStep) -> bool {
    let mut hosts = walk.included_hosts(step).into_iter();
    hosts.all(|host| walk.sim.world.parts_made(step, host) == step.parts())
}

fn is_anywhere(site: &Site, step: &GeneratedStep) -> bool {
    step.hosts().iter().any(|host| site.has(step, host))
}

fn is_everywhere(walk: &Walk, step: &GeneratedStep) -> bool {
    let mut hosts = walk.included_hosts(step).into_iter();
    hosts.all(|host| walk.sim.world.has(step, host))
}

fn state_of<'a>(walk: &'a Walk, step: &GeneratedStep) -> &'a StepState {
    let state = &walk.sim.state;
    let mut steps = state.steps.iter();
    steps
        .find(|one| state.step_title(&one.id) == step.title())
        .unwrap()
}

/// A step that is called done has happened on every host. Its `leaves` also says that the change is still there.
fn happened(walk: &Walk, said: &Said, step: &GeneratedStep) -> Verdict {
    let (title, number) = (step.title(), step.label());
    let claims = [
        format!("“{title}” is done"),
        format!("“{title}” was done"),
        format!("Outcome{number}"),
    ];
    let claim = said.line_with(&claims.each_ref().map(String::as_str));
    ensure(claim.is_none() || is_complete(walk, step), || {
        format!("{title} has not happened: {claim:?}")
    })?;
    let has_begun_on = |host: &&str| walk.sim.world.parts_made(step, host) > 0;
    for host in step.hosts().iter().copied().filter(has_begun_on) {
        let denial = format!("{host}: refused, nothing was done");
        let mut lines = said.lines().filter(|line| !line.contains("The undo of"));
        let line = lines.find(|line| line.contains(&title) && line.contains(&denial));
        ensure(line.is_none(), || format!("{title} has begun: {line:?}"))?;
    }
    let leaves = said.line_with(&[&format!("Leaves{number}")]);
    ensure(
        leaves.is_none() || is_complete(walk, step) && is_everywhere(walk, step),
        || format!("the change of {title} is not there: {leaves:?}"),
    )
}

/// "Unknown" is true only if Firstlight has no result.
fn doubt(walk: &Walk, said: &Said, step: &GeneratedStep) -> Verdict {
    let own = state_of(walk, step);
    // It may have made only some of its changes so far.
    if walk.troubled.contains(&step.number) || !own.is_done() {
        return Ok(());
    }
    let title = step.title();
    let mut sentences = said.lines().flat_map(|line| line.split([';', '.']));
    let doubt = sentences.find(|text| text.contains(&title) && has_doubt(text));
    ensure(doubt.is_none(), || {
        format!("{title} has a result: {doubt:?}")
    })
}

fn has_doubt(text: &str) -> bool {
    DOUBTS.iter().any(|words| text.contains(words))
}

/// True while an undo of the step is running, or has no clear result.
fn is_undoing(walk: &Walk, step: &GeneratedStep) -> bool {
    let state = &walk.sim.state;
    let is_pausing = state
        .pause
        .as_ref()
        .is_some_and(|run| run.running.is_some());
    state.undo.iter().any(|entry| {
        entry.step == state_of(walk, step).id
            && entry.status.is_open()
            && (entry.undo_started || is_pausing)
    })
}

fn mark(walk: &Walk, said: &Said, step: &GeneratedStep) -> Verdict {
    let (state, site) = (&walk.sim.state, &walk.sim.world);
    let has_begun = (step.hosts().iter()).any(|host| site.parts_made(step, host) > 0);
    let is_aborted = matches!(state.end_reason(), Some(EndReason::Abandoned { .. }));
    let is_left = (walk.included_hosts(step).iter()).any(|host| site.has(step, host));
    let is_undoing = is_undoing(walk, step);
    let mark = said.mark(step);
    let is_true = match mark {
        Some("done") => {
            is_complete(walk, step) && (!is_aborted || is_anywhere(site, step) || is_undoing)
        }
        Some("undone") => !is_left,
        // The session has gone back over it, so it comes again.
        Some("later") if walk.has_gone_back => true,
        Some("skipped" | "later" | "not needed") | None => !has_begun,
        Some(_) => true,
    };
    ensure(is_true, || {
        format!("the checklist calls {} {mark:?}", step.title())
    })
}

/// The lists of the account: what is undone, what is still changed, and what stays.
fn changes(walk: &Walk, said: &Said, step: &GeneratedStep, host: &str) -> Verdict {
    let (title, remains) = (step.title(), &said.account.remains);
    let is_there = walk.sim.world.has(step, host);
    let entries: Vec<_> = (remains.changed.iter())
        .filter(|entry| entry.step == title && entry.host.as_str() == host)
        .collect();
    let is_retried = !state_of(walk, step).is_closed();
    if !entries.is_empty()
        && entries
            .iter()
            .all(|entry| entry.state == ChangeState::Undone)
        && !is_retried
    {
        // Only the report of a completed session names the work by hand.
        let row = state_of(walk, step).row(&host.into());
        let is_by_hand = remains.stays.iter().any(|text| text.contains(&title))
            || said.account.summary.is_completed() && row.is_some_and(|row| row.by_hand.is_some());
        ensure(!is_there || is_by_hand, || {
            format!("{title} is not undone on {host}")
        })?;
    }
    if entries.iter().any(|entry| entry.open && !entry.is_partial) {
        ensure(is_there || is_undoing(walk, step), || {
            format!("{title} has left nothing on {host}")
        })?;
    }
    for text in &remains.stays {
        let (subject, _) = text.split_once(": ").unwrap();
        let hosts = subject.split_once(" on ").map_or("local", |(_, rest)| rest);
        let is_named = subject.contains(&title) && hosts.split([',', ' ']).any(|one| one == host);
        ensure(!is_named || is_there || has_doubt(text), || {
            format!("nothing is there: {text}")
        })?;
    }
    Ok(())
}

/// True if the runbook says that this change needs no undo: by itself, or since a step has settled it.
fn is_wanted(walk: &Walk, step: &GeneratedStep) -> bool {
    let is_settled = walk.runbook.steps.iter().any(|other| {
        let state = state_of(walk, other);
        other.settles(step)
            && (state.is_done() || other.danger == Danger::PointOfNoReturn && state.has_acted())
    });
    // A crash can come between the last events of a step.
    let mut entries = walk.sim.state.undo.iter();
    let is_recorded = entries.any(|entry| {
        entry.step == state_of(walk, step).id
            && matches!(&entry.status, UndoStatus::Settled { by } if walk.sim.state.is_current(by))
    });
    is_settled || is_recorded || step.undo == Undo::Unneeded
}

/// True if a row of the abort's dialog with one of these labels names the step.
fn is_in_row(dialog: &str, labels: &[&str], step: &GeneratedStep) -> bool {
    dialog.lines().any(|line| {
        labels.iter().any(|label| line.starts_with(label)) && line.contains(&step.title())
    })
}

/// The dialog names every change that is in place, and never promises to undo a point of no return.
fn dialog(walk: &Walk, said: &Said, step: &GeneratedStep) -> Verdict {
    let Some(dialog) = said.dialog.as_ref() else {
        return Ok(());
    };
    let (title, state) = (step.title(), &walk.sim.state);
    let mut open = said.account.remains.open();
    let is_undone = is_in_row(dialog, &["and undo"], step)
        || open.any(|entry| entry.step == title && walk.sim.world.has(step, entry.host.as_str()));
    ensure(
        !(is_undone && step.is_final() && state.attempts.is_empty()),
        || format!("the dialog promises to undo {title}"),
    )?;
    let is_there = (walk.included_hosts(step).iter()).any(|host| walk.sim.world.has(step, host));
    // The failure of such a step is only a warning, which the last page lists.
    let is_warned = step.is_best_effort && walk.troubled.contains(&step.number);
    // An abort has to wait for the result of an action.
    if is_there
        && !is_warned
        && state.attempts.is_empty()
        && !is_wanted(walk, step)
        && !is_left_by_hand(said, step)
    {
        ensure(dialog.contains(&title), || {
            format!("the dialog does not name {title}")
        })?;
    }
    Ok(())
}

/// True if a person has taken a change off the list.
fn is_left_by_hand(said: &Said, step: &GeneratedStep) -> bool {
    let mut entries = said.account.remains.changed.iter();
    entries.any(|entry| entry.step == step.title() && entry.state == ChangeState::ByHand)
}

/// An abort does what its dialog has said, and the last page names what is left.
fn end_of_abort(walk: &Walk, said: &Said, step: &GeneratedStep) -> Verdict {
    let Some((dialog, before)) = walk.abort.as_ref().filter(|_| walk.sim.state.is_over()) else {
        return Ok(());
    };
    let (title, site) = (step.title(), &walk.sim.world);
    if is_in_row(dialog, &["stays"], step) && !is_in_row(dialog, &["undo", "and undo"], step) {
        let mut hosts = step.hosts().iter();
        ensure(
            hosts.all(|host| site.has(step, host) == before.has(step, host)),
            || format!("the dialog said that {title} stays:\n{dialog}"),
        )?;
    }
    let is_there = (walk.included_hosts(step).iter()).any(|host| site.has(step, host));
    if is_there && !is_wanted(walk, step) && !is_left_by_hand(said, step) {
        let mut named = said.closing.lines().filter(|line| line.contains(&title));
        let is_named =
            named.any(|line| !line.starts_with("Undone") && !line.starts_with("Problem"));
        ensure(is_named, || format!("the last page does not name {title}"))?;
    }
    // A renamed or edited file has its old contents somewhere.
    if step.is_final() && step.undo == Undo::Missing && !is_complete(walk, step) {
        let mut kept = site.changed.iter();
        let lost = kept.find(|((number, host, _), path)| {
            *number == step.number
                && step.hosts().contains(&host.as_str())
                && !said.closing.contains(path.as_str())
        });
        ensure(lost.is_none(), || {
            format!("the last page does not say where the old data is: {lost:?}")
        })?;
    }
    Ok(())
}
