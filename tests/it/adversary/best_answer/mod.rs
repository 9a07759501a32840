//! Whoever follows every recommendation keeps all that was readable, and no other answer keeps more.
//!
//! Each seed makes a disaster and up to two faults. After the last fault, every other answer to every question is run to
//! its end, too. Earlier questions are those of a seed with fewer faults. The models count what each end keeps, without
//! the product's comparison.

mod aurora;
mod etcd;
mod second_cluster;

use super::number;
use crate::session::sim::{Healthy, Sim, World};
use runbook::model::{Confirm, Input, InputKind};
use session::{
    Command, Effect, GivenAnswer, Question, RecordedAnswer, RemedyAction, RenderContext, StepStatus,
};

/// Sessions for each system in a test run.
const SESSIONS: u64 = 300;
const MOVES_MAX: usize = 20_000;
/// After a fault, the engineer needs this long for the next page.
const READING_MS: u64 = 45_000;
const TYPING_MS: u64 = 3_000;

/// A bit for each change that clients have made, the oldest one lowest.
type Changes = u32;
const CHANGES: u32 = 8;

fn first_changes(count: u32) -> Changes {
    (1 << count) - 1
}

#[derive(Debug, Clone, Copy)]
enum Fault {
    HostDies(usize),
    HostsReturn,
    NewestFileBreaks,
    MasterComesOrGoes,
}

trait Model: World + Clone + std::fmt::Debug {
    const HOSTS: [&str; 3];
    /// The steps at which a fault can happen.
    const STEPS: &[&str];
    fn disaster(rng: &mut fastrand::Rng) -> Self;
    fn suffer(&mut self, fault: Fault);
    fn advance_to(&mut self, _now_ms: u64) {}
    /// What the cluster has; `None` if it is down, or its state is not sound.
    fn kept(&self) -> Option<Changes>;
    /// What the session has read or could have read, unless a fault has destroyed it since.
    fn readable(&self) -> Changes;
}

struct Run<'a, M> {
    start: &'a Sim<Healthy>,
    sim: Sim<M>,
    due: Vec<(u64, Effect)>,
    faults: Vec<(&'static str, Fault)>,
    reads_until: u64,
    /// It also chooses the route.
    seed: u64,
    /// The sessions that have given another answer since the last fault. They have no such list themselves.
    others: Option<Vec<Self>>,
    /// Nothing was recommended in a list of files, so the engineer had to know.
    has_guessed: bool,
    has_waited: bool,
    story: Vec<String>,
}

impl<M: Model> Run<'_, M> {
    fn finish(&mut self) -> Result<Option<Changes>, String> {
        for _ in 0..MOVES_MAX {
            if self.sim.state.next_runbook().is_some() {
                (self.sim, self.reads_until) = (self.start.fork(self.sim.world.clone()), 0);
                self.due.clear();
                self.sim.begin();
            } else if self.sim.state.is_over() {
                return Ok(self.sim.world.kept());
            }
            self.next_move()
                .map_err(|why| format!("{why}: {:#?}", self.story))?;
        }
        self.story.truncate(30);
        Err(format!(
            "it does not end at {:?}: {:#?}",
            self.sim.current(),
            self.story
        ))
    }

    fn next_move(&mut self) -> Result<(), String> {
        let step = self.sim.current().unwrap_or_default();
        if let Some(at) = self.faults.iter().position(|(at, _)| *at == step) {
            let (_, fault) = self.faults.remove(at);
            self.suffer(fault);
        }
        let now = self.sim.now;
        for effect in self.sim.pending.drain(..) {
            let delay = if let Effect::Check(check) = &effect {
                check.delay_ms
            } else {
                0
            };
            self.due.push((now.mono_ms + delay, effect));
        }
        let next = (0..self.due.len()).min_by_key(|at| self.due[*at].0);
        let is_idle = next.is_none_or(|at| self.due[at].0 > now.mono_ms.max(self.reads_until));
        if is_idle && self.act()? {
            return Ok(());
        }
        let (at, mut effect) = self
            .due
            .remove(next.ok_or(format!("nothing happens at {step}"))?);
        if let Effect::Check(check) = &mut effect {
            check.delay_ms = at.saturating_sub(now.mono_ms);
        }
        self.sim.world.advance_to(at.max(now.mono_ms));
        self.sim.pending.push_front(effect);
        self.sim.run_one_effect();
        Ok(())
    }

    fn suffer(&mut self, fault: Fault) {
        self.note(format_args!("{fault:?}"));
        self.sim.world.suffer(fault);
        self.reads_until = self.sim.now.mono_ms + READING_MS;
        self.others.iter_mut().for_each(Vec::clear);
    }

    fn note(&mut self, what: impl std::fmt::Display) {
        self.story.push(format!(
            "{}: {what}",
            self.sim.current().unwrap_or_default()
        ));
    }

    /// Does what is recommended, or else goes on without an unknown result; false if the session needs nobody now.
    fn act(&mut self) -> Result<bool, String> {
        let state = &self.sim.state;
        if let Some(problem) = state.problem(self.sim.now) {
            let remedy = problem
                .remedies
                .iter()
                .find(|one| {
                    one.is_recommended
                        || matches!(one.action, RemedyAction::Waive(_) | RemedyAction::Skip)
                })
                .ok_or(format!("no way on: {}", problem.headline))?;
            self.note(&remedy.label);
            self.reads_until = self.sim.now.mono_ms + TYPING_MS;
            match &remedy.action {
                RemedyAction::Wait => {
                    self.has_waited = true;
                    self.suffer(Fault::HostsReturn);
                }

                action => {
                    let phrase = action
                        .phrase(&self.sim.state, &problem.step)
                        .unwrap_or_default();
                    let commands = action.commands(&problem.step, "so it is", &phrase);
                    if commands.is_empty() || commands.iter().any(|one| self.sim.send(one).is_err())
                    {
                        return Ok(self.sim.run_step(&problem.step).is_ok());
                    }
                }
            }
            return Ok(true);
        }
        if let Some(Question::Step(question)) = state.question() {
            let mut inputs = question.inputs.iter().map(|open| open.input);
            if let Some(switch) = inputs.clone().find(|input| input.switch).cloned() {
                let values = switch.kind.choice_values();
                return self
                    .answer(&switch, values[self.seed as usize % values.len()])
                    .map(|()| true);
            }
            if let Some(input) = inputs
                .find(|input| matches!(input.kind, InputKind::Choice(_) | InputKind::Pick { .. }))
            {
                return self.choose(&input.clone()).map(|()| true);
            }
            let ticks: Vec<_> = question
                .unticked
                .iter()
                .map(|item| Command::Tick {
                    step: question.model.id.clone(),
                    item: item.id.clone(),
                    on: true,
                })
                .collect();
            ticks.iter().for_each(|tick| self.sim.send(tick).unwrap());
        }
        let state = &self.sim.state;
        let is_ready = state.current_step().is_some_and(|step| {
            let has_phrase = matches!(
                state.runbook_step(&step.id).unwrap().confirm,
                Confirm::Phrase(_)
            );
            let typed_at = step.ready_at.map_or(0, |at| at.mono_ms + TYPING_MS);
            step.status == StepStatus::Ready
                && !(has_phrase && self.due.iter().any(|(at, _)| *at < typed_at))
        });
        Ok(is_ready && self.sim.run().is_ok())
    }

    fn choose(&mut self, input: &Input) -> Result<(), String> {
        let offered: Vec<_> = ui::offers(&self.sim.state, input)
            .into_iter()
            .map(|offer| offer.value)
            .filter(|value| value != "wait")
            .collect();
        let proposed = match RenderContext::local(&self.sim.state).proposed_answer(input) {
            Some(RecordedAnswer::Text(value) | RecordedAnswer::Picked { value, .. }) => value,
            _ => {
                self.has_guessed |= matches!(input.kind, InputKind::Pick { .. });
                offered.first().ok_or("nothing is offered")?.clone()
            }
        };
        for other in offered.iter().filter(|other| **other != proposed) {
            let Some(others) = &mut self.others else {
                break;
            };
            let mut run = Self {
                start: self.start,
                seed: self.seed,
                sim: self.sim.fork(self.sim.world.clone()),
                due: self.due.clone(),
                faults: Vec::new(),
                reads_until: 0,
                others: None,
                has_guessed: false,
                has_waited: false,
                story: self.story.clone(),
            };
            others.extend(run.answer(input, other).ok().map(|()| run));
        }
        self.answer(input, &proposed)
    }

    fn answer(&mut self, input: &Input, value: &str) -> Result<(), String> {
        self.note(value);
        let answer = Command::Answer {
            input: input.id.clone(),
            given: GivenAnswer::Text(value.to_owned()),
        };
        self.sim
            .send(&answer)
            .map_err(|refusal| refusal.to_string())
    }
}

/// Returns the number of other answers that were compared; `None` if no file was recommended.
fn run_seed<M: Model>(start: &Sim<Healthy>, seed: u64) -> Result<Option<usize>, String> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut world = M::disaster(&mut rng);
    if rng.u8(..3) == 0 {
        world.suffer(Fault::HostDies(rng.usize(..M::HOSTS.len())));
    }
    let faults = (0..rng.u8(..=2)).map(|_| {
        let all = [
            Fault::HostDies(rng.usize(..M::HOSTS.len())),
            Fault::HostsReturn,
            Fault::NewestFileBreaks,
            Fault::MasterComesOrGoes,
        ];
        (*rng.choice(M::STEPS).unwrap(), rng.choice(all).unwrap())
    });
    let mut run = Run {
        start,
        seed,
        story: vec![format!("{world:?}")],
        sim: start.fork(world),
        due: Vec::new(),
        faults: faults.collect(),
        reads_until: 0,
        others: Some(Vec::new()),
        has_guessed: false,
        has_waited: false,
    };
    run.sim.begin();
    let (kept, readable) = (run.finish()?, run.sim.world.readable());
    if run.has_guessed {
        return Ok(None);
    }
    let lacks = |changes: Changes| changes & !kept.unwrap_or(0) != 0;
    if lacks(readable) {
        return Err(format!(
            "it keeps {kept:x?} of {readable:x}: {:#?}",
            run.story
        ));
    }
    let mut others = run.others.unwrap_or_default();
    for other in &mut others {
        // Whoever has waited for dead hosts could read more.
        if let Some(more) = other
            .finish()?
            .filter(|theirs| lacks(*theirs) && !other.has_waited)
        {
            return Err(format!(
                "it keeps {kept:x?}: {:#?}, but this keeps {more:x}: {:#?}",
                run.story, other.story
            ));
        }
    }
    Ok(Some(others.len()))
}

fn assert_best<M: Model>(start: &Sim<Healthy>) {
    let first = number("FIRSTLIGHT_FIRST").unwrap_or(0);
    let count = number("FIRSTLIGHT_WALKS").unwrap_or(SESSIONS);
    let (mut compared, mut wrong) = (Vec::new(), Vec::new());
    for seed in first..first + count {
        match run_seed::<M>(start, seed) {
            Ok(others) => compared.extend(others),
            Err(why) => wrong.push(format!("FIRSTLIGHT_FIRST={seed}: {why}")),
        }
    }
    println!(
        "{} of {count} sessions had recommendations, and {} other answers",
        compared.len(),
        compared.iter().sum::<usize>()
    );
    assert!(
        wrong.is_empty(),
        "{} are wrong:\n{}",
        wrong.len(),
        wrong[..wrong.len().min(super::FAILURES_MAX)].join("\n")
    );
    assert!(
        compared.len() as u64 >= count * 9 / 10,
        "too few files are recommended"
    );
}
