//! Compares the wizard's screen and the brief with the model while a page waits, also after a colleague has acted. A
//! statement is true now, or has its time.

use std::{cell::RefCell, future::ready};

use futures_util::FutureExt as _;

use super::{
    cluster::Flags,
    looks::{self, host_index},
    statements::ensure,
    walk::Simulation,
};
use crate::{
    session::sim::World as _,
    typed::{Typed, typed},
};
use actions::kinds::Process;
use runbook::{
    kind::Kind,
    model::{Danger, HostName, StepId},
};
use session::{Command, Finding, Sighting, StepStatus};
use ui::{ScriptedWizard, report};

/// A check that has a tick on the page: its step, its number and its host.
type Tick = (StepId, usize, HostName);

/// The cluster can go on changing by itself while Firstlight checks it.
const LOOKS_MAX: usize = 3;

impl Simulation<'_> {
    /// Looks at the cluster and at each host, as the wizard does every few seconds.
    pub fn look(&mut self) {
        let (state, asked_at) = (self.sim.state.clone(), self.sim.now);
        let is_up = Some(self.sim.world.serves());
        let mut sightings = vec![Sighting::Cluster { is_up }];
        let examine = Kind::from(aurora_kinds::Examine::by_inventory());
        let world = RefCell::new(&mut self.sim.world);
        for host in ui::table_hosts(&state) {
            let ask = |request| ready(world.borrow_mut().check(&request));
            let look = driver::host_watch::look(&state, &host, Some(&examine), ask);
            sightings.extend(look.now_or_never().unwrap());
        }
        for sighting in sightings {
            self.send_result(&Command::Saw { sighting, asked_at });
        }
    }

    /// Lets the wizard and the session catch up with the cluster. False if they did not.
    pub fn catch_up(&mut self) -> Result<bool, String> {
        for _ in 0..LOOKS_MAX {
            self.look();
            if !self.sim.state.is_rechecking() && (self.waits() || self.sim.state.is_over()) {
                return Ok(true);
            }
            let was_steady = std::mem::replace(&mut self.steady, true);
            while self.sim.state.is_rechecking() && self.run_next() {
                self.check()?;
            }
            self.steady = was_steady;
            self.run_until_user_needed()?;
        }
        Ok(false)
    }

    /// Compares every view with the model, after this has happened while the page was on the screen.
    pub fn compare_views_after(&mut self, happens: impl FnOnce(&mut Self)) -> Result<(), String> {
        let was_current = self.catch_up()?;
        let mut true_ticks = ticks(self);
        true_ticks.retain(|tick| was_current && is_true(self, tick));
        let resumed_at = self.sim.state.resumed_at;
        let attempts = self.count_attempts();
        happens(self);
        if !self.catch_up()? {
            return Ok(());
        }
        // Otherwise the wizard has not seen the change, and the tick has only its age.
        if resumed_at == self.sim.state.resumed_at && attempts == self.count_attempts() {
            for tick in ticks(self) {
                let holds = !true_ticks.contains(&tick) || is_true(self, &tick);
                ensure(holds, &format!("the tick {tick:?}"))?;
            }
        }
        let mut wizard = ScriptedWizard::default();
        wizard.size = Some((160, 50));
        let screen = wizard.screen(self);
        let views = status_line(self, &screen)
            .and_then(|()| table_of_hosts(self, &screen))
            .and_then(|()| start_page(self, &screen));
        views.map_err(|wrong| format!("{wrong}:\n{screen}"))?;
        briefs(self)
    }

    fn count_attempts(&self) -> usize {
        let events = self.sim.events.iter();
        events
            .filter(|(_, event)| matches!(event, session::Event::AttemptStarted { .. }))
            .count()
    }
}

/// The ticks of the waiting page that are about a process or a flags file.
fn ticks(walk: &Simulation) -> Vec<Tick> {
    let state = &walk.sim.state;
    let Some(step) = state.current_step() else {
        return Vec::new();
    };
    let model = state.runbook_step(&step.id).unwrap();
    let is_decision = step.status == StepStatus::Ready && model.danger > Danger::Reads;
    if !is_decision || model.is_manual() || state.is_paused {
        return Vec::new();
    }
    let mut all = Vec::new();
    for proof in state.proofs_before(&step.id) {
        let kind = &state.runbook_step(proof.step).unwrap().gates[proof.gate].kind;
        let is_cheap = matches!(
            typed(kind),
            Typed::Flags(aurora_kinds::Flags::File { .. })
                | Typed::Process(
                    Process::Absent(_) | Process::Present(_) | Process::Running { .. }
                )
        );
        if is_cheap && proof.has_passed() {
            let hosts = proof.hosts.iter();
            all.extend(hosts.map(|host| (proof.step.clone(), proof.gate, (*host).clone())));
        }
    }
    all
}

fn is_true(walk: &Simulation, (step, gate, host): &Tick) -> bool {
    let state = &walk.sim.state;
    let kind = &state.row(step, host).unwrap().gates[*gate].rendered.kind;
    let known = state.earlier_outputs(kind);
    let report = looks::run_check(&mut walk.sim.world.clone(), kind, host.as_str(), &known);
    report.finding == Finding::Holds
}

fn status_line(walk: &Simulation, screen: &str) -> Result<(), String> {
    let serves = walk.sim.world.serves();
    let says = |words: &str| screen.contains(words);
    ensure(serves || !says(" UP for"), "a cluster that is down")?;
    ensure(serves || !says("users can work"), "users who can work")?;
    ensure(
        !serves || !says("stays down until"),
        "a cluster that stays down",
    )?;
    ensure(!serves || !says(" DOWN for"), "a cluster that is up")
}

fn table_of_hosts(walk: &Simulation, screen: &str) -> Result<(), String> {
    let mut table = screen
        .lines()
        .skip_while(|line| !line.contains("Hosts, checked"));
    ensure(table.next().is_some(), "the age of its table of hosts")?;
    let mut rows = 0;
    for line in table {
        // The checklist stands to its left.
        let row = line.rsplit('│').nth(1).unwrap_or_default();
        let words: Vec<_> = row.split_whitespace().collect();
        let Some(at) = words.iter().take(2).find_map(|word| host_index(word)) else {
            continue;
        };
        rows += 1;
        let machine = &walk.sim.world.machines[at];
        let answers = machine.on && machine.answers;
        for (word, is_true) in [
            ("stopped", machine.process.is_none()),
            ("runs", machine.process.is_some()),
            ("RUNS", machine.process.is_some()),
            ("normal", machine.flags == Flags::Own),
            ("isolated", machine.flags == Flags::Prepared),
        ] {
            let claim = format!("“{word}” on s{}", at + 1);
            ensure(!words.contains(&word) || is_true && answers, &claim)?;
        }
    }
    ensure(
        rows == ui::table_hosts(&walk.sim.state).len(),
        "the number of hosts",
    )
}

/// The page names each scheduler that its confirmation would restart.
fn start_page(walk: &Simulation, screen: &str) -> Result<(), String> {
    let state = &walk.sim.state;
    if !screen.contains("type to confirm: start west") || screen.contains("anyway") {
        return Ok(());
    }
    let page = ui::question_text(state, &"start-normal".into(), 400);
    for host in ui::table_hosts(state) {
        let machine = &walk.sim.world.machines[host_index(host.as_str()).unwrap()];
        let Some(kind) = state.check_before_start(&host) else {
            continue;
        };
        let known = state.earlier_outputs(&kind);
        let found = looks::run_check(&mut walk.sim.world.clone(), &kind, host.as_str(), &known);
        let mut lines = page.lines();
        let is_named = lines.any(|line| line.contains("RESTARTED") && line.contains(host.as_str()));
        let needs_stop = found.outputs["state"] == "needs_stop" && machine.process.is_some();
        ensure(is_named == needs_stop, &format!("a restart on {host}"))?;
    }
    Ok(())
}

fn briefs(walk: &Simulation) -> Result<(), String> {
    let (state, world) = (&walk.sim.state, &walk.sim.world);
    // The last checks have their own rule for the tense.
    if state.is_over() {
        return Ok(());
    }
    let runs_on = |at: usize| {
        let machine = &world.machines[at];
        let is_included = state.exclusion(&looks::HOSTS[at].into()).is_none();
        machine.answers && machine.process.is_some() && is_included && !world.is_unlisted(at)
    };
    let brief = report::brief(state, walk.sim.now, true);
    let mut claims = vec![
        (" is UP".to_owned(), world.serves()),
        (" is DOWN".to_owned(), !world.serves()),
        ("schedulers are stopped".to_owned(), !(0..3).any(runs_on)),
    ];
    claims.extend((0..3).map(|at| (format!("stays stopped on s{}", at + 1), !runs_on(at))));
    for (words, is_true) in claims {
        ensure(
            is_true || !brief.contains(&words),
            &format!("“{words}”:\n{brief}"),
        )?;
    }
    // A colleague may have taken the session over, on another machine.
    let record = report::brief(&walk.sim.replay(), walk.sim.now, false);
    let is_dated = !record.contains(" is UP") && !record.contains(" is DOWN");
    ensure(
        is_dated,
        &format!("a cluster that it does not see:\n{record}"),
    )
}
