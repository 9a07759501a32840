//! With a quorum of hosts and one usable backup, the answers that line mode and the wizard offer lead to a running
//! cluster. The user here knows no runbook: each answer comes from the text on the screen.

use ratatui::crossterm::event::KeyCode;

use super::{
    cluster::Listing,
    log::ModelContent::{self, Blank, Damaged, Original},
    looks::HOSTS,
    walk::Simulation,
};
use crate::screen::{asked_phrase, first_plan, flowed};
use crate::session::{
    aurora_runbook,
    sim::{Healthy, Sim},
};
use driver::plain::{ParsedInput, current_question, parse_line};
use runbook::Mode;
use session::{Command, Refusal, Stamp, State};
use ui::{ScriptedSession, ScriptedWizard};

/// A session that needs more answers does not end.
const ANSWERS_MAX: usize = 300;
const LOGS: [[Option<ModelContent>; 3]; 5] = [
    [None; 3],
    [Some(Damaged); 3],
    [Some(Original), None, None],
    [Some(Original), Some(Blank), None],
    [Some(Original); 3],
];

/// What else is wrong, besides the logs.
#[derive(Debug, Clone, Copy)]
enum Trouble {
    Master(Listing),
    RefusedLogin,
    DeadHost,
    /// The schedulers reach ZooKeeper, but Firstlight does not.
    HiddenZooKeeper,
}

const TROUBLES: [Trouble; 7] = [
    Trouble::Master(Listing::Complete),
    Trouble::Master(Listing::AgentsNotBack),
    Trouble::Master(Listing::HidesTasks),
    Trouble::Master(Listing::Silent),
    Trouble::RefusedLogin,
    Trouble::DeadHost,
    Trouble::HiddenZooKeeper,
];

impl<'a> Simulation<'a> {
    fn troubled(
        start: &'a Sim<Healthy>,
        logs: [Option<ModelContent>; 3],
        troubles: &[Trouble],
    ) -> Self {
        let mut walk = Self::over(logs, start, fastrand::Rng::with_seed(1), true);
        walk.steady = true;
        let cluster = &mut walk.sim.world;
        for trouble in troubles {
            match *trouble {
                Trouble::Master(listing) => cluster.listing = listing,
                Trouble::RefusedLogin => cluster.refuses_login = true,
                Trouble::HiddenZooKeeper => cluster.hides_zookeeper = true,
                Trouble::DeadHost => {
                    cluster.machines[2].on = false;
                    cluster.stop(2);
                }
            }
        }
        walk
    }

    /// Answers until the session is over. The cluster must then run, with its tasks.
    fn follow(
        &mut self,
        mut answer: impl FnMut(&mut Self) -> Result<(), String>,
    ) -> Result<(), String> {
        for _ in 0..ANSWERS_MAX {
            self.run_until_user_needed()?;
            let cluster = &self.sim.world;
            match self.sim.state.is_over() {
                true if cluster.serves() && !cluster.orphaned => return Ok(()),
                true => return Err("the session is over, and the cluster does not run".to_owned()),
                false => answer(self)?,
            }
        }
        Err("the session does not end".to_owned())
    }

    /// Corrects the password if the screen asks for that, which it must do before the outage.
    fn fixes_login(&mut self, shown: &str) -> Result<bool, String> {
        let cluster = &mut self.sim.world;
        if !(cluster.refuses_login && shown.contains("refuses the login")) {
            return Ok(false);
        }
        if !cluster.acted.is_empty() {
            return Err("a refused login shows only after the first change".to_owned());
        }
        cluster.refuses_login = false;
        while self.is_blocked() && self.run_next() {}
        Ok(true)
    }

    fn is_blocked(&self) -> bool {
        let question = current_question(&self.sim.state, self.sim.now);
        question.is_some_and(|question| one_line(&question.text).contains("refuses the login"))
    }

    /// The only values that the runbook cannot do without are names of leaders.
    fn leader_name(&self) -> &'static str {
        HOSTS[self.sim.world.leader.unwrap_or(0)]
    }

    fn answer_in_line_mode(&mut self) -> Result<(), String> {
        let Some(question) = current_question(&self.sim.state, self.sim.now) else {
            self.run_next();
            return Ok(());
        };
        let text = one_line(&question.text);
        if self.fixes_login(&text)? {
            return Ok(());
        }
        let line = if text.starts_with("! ") {
            match way_past(&text)? {
                (number, "Enter it") => format!("{number} {}", self.leader_name()),
                (number, _) if text.contains("and a phrase") => {
                    format!("{number} continue unchecked on west: I checked it")
                }
                (number, _) => format!("{number} I checked it"),
            }
        } else if let Some((_, phrase)) = text.rsplit_once("Type: ") {
            phrase.to_owned()
        } else if text.ends_with("Choose a number") {
            first_plan(&ui::question_text(
                &self.sim.state,
                question.step.as_ref().unwrap(),
                80,
            ))
            .to_owned()
        } else {
            String::new()
        };
        match parse_line(&self.sim.state, Some(&question), &line, self.sim.now) {
            ParsedInput::Send(commands) if commands.iter().all(|one| self.send_command(one)) => {
                Ok(())
            }
            _ => Err(format!("{line:?} is refused at: {text}")),
        }
    }

    fn answer_in_wizard(&mut self, wizard: &mut ScriptedWizard) -> Result<(), String> {
        let seq = self.sim.state.seq;
        let screen = wizard.screen(self);
        let text = flowed(&screen);
        if self.sim.state.seq != seq || self.fixes_login(&text)? {
            return Ok(());
        }
        let keys = screen.lines().last().unwrap_or_default();
        let typed = if keys.contains("[Enter] tick") {
            "\n".to_owned()
        } else if let Some(phrase) = asked_phrase(&screen) {
            format!("{phrase}\n")
        } else if text.contains("Enter a missing value") {
            format!("{}\n", self.leader_name())
        } else if keys.contains("[Enter] save") || keys.contains("[Enter] next") {
            "I checked it\n".to_owned()
        } else if text.contains("─ Changed since ─") {
            "\u{1b}".to_owned()
        } else if keys.contains("[Esc] whole step") {
            format!("{}\n", way_past(&text)?.0)
        } else if text.contains("no answer is recommended here") {
            format!("{}\n", first_plan(&text))
        } else {
            "\n".to_owned()
        };
        self.note(|_| format!("{typed:?} at: {text}"));
        let keys = typed.chars().map(|key| match key {
            '\n' => KeyCode::Enter,
            '\u{1b}' => KeyCode::Esc,
            key => KeyCode::Char(key),
        });
        wizard.press(self, &keys.collect::<Vec<_>>());
        Ok(())
    }
}

impl ScriptedSession for Simulation<'_> {
    fn state(&self) -> &State {
        &self.sim.state
    }

    fn now(&self) -> Stamp {
        self.sim.now
    }

    fn send(&mut self, command: &Command) -> Result<(), Refusal> {
        self.try_command(command)
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Runs each case, and shows the end of every one that goes wrong.
fn assert_all_recover(
    cases: impl Iterator<Item = ([Option<ModelContent>; 3], Vec<Trouble>)>,
    run: impl Fn(&mut Simulation) -> Result<(), String>,
) {
    let start = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let wrong = cases.filter_map(|(logs, troubles)| {
        let mut walk = Simulation::troubled(&start, logs, &troubles);
        let why = run(&mut walk).err()?;
        let trace = walk.trace_lines();
        let end = trace[trace.len().saturating_sub(5)..].join("\n");
        Some(format!("{logs:?}, {troubles:?}: {why}\n{end}"))
    });
    let wrong: Vec<String> = wrong.take(4).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn line_mode_offers_a_way_to_a_running_cluster_with_any_two_troubles() {
    let pairs = (0..TROUBLES.len()).flat_map(|first| {
        (first.max(3) + 1..TROUBLES.len())
            .map(move |second| vec![TROUBLES[first], TROUBLES[second]])
            .chain([vec![TROUBLES[first]]])
    });
    let cases = pairs.flat_map(|troubles| LOGS.map(|logs| (logs, troubles.clone())));
    assert_all_recover(crate::sample(cases), |walk| {
        walk.follow(Simulation::answer_in_line_mode)
    });
}

#[test]
fn the_wizard_offers_a_way_to_a_running_cluster_with_each_trouble() {
    let each_log = LOGS.map(|logs| (logs, Vec::new()));
    let each_trouble = TROUBLES.map(|trouble| (LOGS[0], vec![trouble]));
    assert_all_recover(
        crate::sample(each_log.into_iter().chain(each_trouble)),
        |walk| {
            let mut wizard = ScriptedWizard::default();
            walk.follow(|walk| walk.answer_in_wizard(&mut wizard))
        },
    );
}

/// The answer that gets past a trouble that does not go away, with its number.
fn way_past(page: &str) -> Result<(&str, &'static str), String> {
    let mut ways = ["Continue without s3", "Enter it", "Continue anyway"].into_iter();
    let found = ways.find_map(|label| {
        Some((
            page.split_once(&format!(" {label}"))?
                .0
                .rsplit(' ')
                .next()?,
            label,
        ))
    });
    found.ok_or_else(|| format!("no way on is offered: {page}"))
}

/// Answers in the wizard up to the commit, and returns the steps on whose pages a key was needed.
fn pages_before_the_commit(
    walk: &mut Simulation<'_>,
    wizard: &mut ScriptedWizard,
    mut on_page: impl FnMut(&mut Simulation<'_>, &str),
) -> Vec<String> {
    let mut pages = Vec::new();
    for _ in 0..ANSWERS_MAX {
        walk.run_until_user_needed().unwrap();
        let seq = walk.sim.state.seq;
        wizard.screen(walk);
        if walk.sim.state.seq == seq {
            let step = walk.sim.current().unwrap_or_default();
            if step == "commit" {
                break;
            }
            on_page(walk, &step);
            pages.push(step);
            walk.answer_in_wizard(wizard).unwrap();
        }
    }
    pages
}

#[test]
fn the_backup_is_chosen_again_only_if_it_costs_more() {
    let start = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    for more_tasks in [0, 1] {
        let mut walk = Simulation::troubled(&start, LOGS[0], &[]);
        let pages =
            pages_before_the_commit(&mut walk, &mut ScriptedWizard::default(), |walk, step| {
                if step == "move-aside" {
                    walk.sim.world.tasks += more_tasks;
                }
            });
        assert_eq!(
            pages.contains(&"choose-backup".to_owned()),
            more_tasks > 0,
            "{pages:?}"
        );
    }
}

#[test]
fn the_commit_gets_a_number_when_the_master_returns() {
    let start = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let mut walk = Simulation::troubled(&start, LOGS[0], &[Trouble::Master(Listing::Silent)]);
    let mut wizard = ScriptedWizard::default();
    let total = |walk: &Simulation<'_>| {
        walk.sim.state.outputs[&"doomed".into()]
            .values()
            .next()
            .unwrap()["total"]
            .clone()
    };
    pages_before_the_commit(&mut walk, &mut wizard, |_, _| ());
    assert_eq!(total(&walk), "an unknown number of tasks");
    walk.sim.world.listing = Listing::Complete;
    for _ in 0..50 {
        walk.run_next();
    }
    pages_before_the_commit(&mut walk, &mut wizard, |_, _| ());
    assert_eq!(total(&walk), "4 tasks");
}
