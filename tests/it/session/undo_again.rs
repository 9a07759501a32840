//! The order of an abort: a restart comes after the change that it has loaded, and one host does not hold up the others.

use serde_json::{Value, json};

use super::sim::{Sim, World};
use actions::kinds::Service;
use driver::headless::{AnswersDriver, DriverMove, load_answers, validate_answers};
use runbook::{Mode, kind::Command as Program};
use session::{ActionRequest, Cause, CheckRequest, Outcome, RemedyAction, Report};

#[derive(Default)]
struct Hosts {
    /// What the abort has tried.
    undone: Vec<String>,
    stopped: &'static str,
    fails: &'static [&'static str],
}

impl World for Hosts {
    fn attempt(&mut self, request: &ActionRequest) -> Outcome {
        let words = match request.kind.get::<Program>() {
            Some(program) => program.argv[0].to_string(),
            None => request.kind.describe().replace(" service scheduler", ""),
        };
        let line = format!("{} {words}", request.host);
        let was_stopped = request.host.as_str() == self.stopped;
        if request.step.as_str() == runbook::model::UNDO_STEP_ID {
            let waits = if request
                .awaited
                .iter()
                .any(|gate| gate.kind.get::<Program>().is_some())
            {
                " and wait"
            } else {
                ""
            };
            self.undone.push(format!("{line}{waits}"));
        }
        if self.fails.contains(&line.as_str()) {
            return Outcome::failed("it broke")
                .with_cause(was_stopped.then_some(Cause::WasStopped));
        }
        let is_stopped = was_stopped || matches!(request.kind.get(), Some(Service::Start(_)));
        let was = if is_stopped { "stopped" } else { "running" };
        Outcome::Done(Report::passes("done").with_outputs(json!({ "was": was })))
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::passes("fine")
    }
}

fn run(name: &str) -> Value {
    json!({ "command": { "argv": [name] } })
}

fn service(verb: &str) -> Value {
    json!({ "service": { verb: "scheduler" } })
}

fn edit() -> Value {
    json!({ "do": [run("edit")], "undo": [run("restore")] })
}

/// The last step has the id `last`.
fn session(steps: &[Value], hosts: Hosts) -> Sim<Hosts> {
    let mut all = Vec::new();
    for (number, own) in (1..).zip(steps) {
        let id = if number == steps.len() {
            "last".to_owned()
        } else {
            format!("s{number}")
        };
        let mut step = json!({
            "id": id, "title": format!("Step {number}"), "on": "schedulers", "danger": "changes", "confirm": "key",
            "idempotent": true, "gates": [{ "command": { "argv": ["serves"], "reads": true } }],
        });
        step.as_object_mut()
            .unwrap()
            .extend(own.as_object().unwrap().clone());
        all.push(step);
    }
    all.push(json!({ "title": "Look", "danger": "reads" }));
    let runbook =
        json!({ "format": 1, "id": "r", "title": "R", "phases": [{ "title": "P", "steps": all }] });
    Sim::new(&runbook.to_string(), Mode::Recovery, hosts)
}

/// Runs an answers file that aborts after the last step, and returns what the abort has tried since the last call.
fn abort(sim: &mut Sim<Hosts>, more: &str) -> String {
    let text = format!(
        "{{ format: 1, runbook: r, mode: recovery, plan: practice, run: {{ all: true }}, abort_after: last, {more} }}"
    );
    let answers = load_answers("answers", text.as_bytes()).unwrap();
    assert_eq!(validate_answers(&sim.state, &answers).certain, [""; 0]);
    let mut driver = AnswersDriver::new(&answers, &sim.state);
    for _ in 0..500 {
        match driver.next_move(&sim.state, sim.now) {
            DriverMove::Send(command) | DriverMove::SendAfter(_, command) => {
                sim.send(&command).unwrap();
            }
            DriverMove::End(..) => return std::mem::take(&mut sim.world.undone).join(", "),
            DriverMove::Wait => drop(sim.run_one_effect()),
        }
    }
    panic!("it does not end, at {:?}", sim.current())
}

#[test]
fn a_restart_runs_again_after_the_change_that_it_has_loaded() {
    let restart = [service("restart")];
    for (step, word) in [
        (json!({ "do": restart }), "restart"),
        (json!({ "do": restart, "undo": restart }), "restart"),
        (json!({ "do": [run("reload")], "undo": "again" }), "reload"),
        (
            json!({ "do": [run("reload")], "undo": [run("reload")] }),
            "reload",
        ),
    ] {
        let mut sim = session(&[edit(), step], Hosts::default());
        assert_eq!(
            abort(&mut sim, ""),
            format!("s3 restore, s2 restore, s1 restore, s3 {word}, s2 {word}, s1 {word}")
        );
        assert_eq!(sim.replay().undo, sim.state.undo);
    }
}

#[test]
fn restarts_take_turns_as_in_their_step() {
    let steps = [
        edit(),
        json!({ "do": [service("restart")], "order": "one_at_a_time" }),
    ];
    let mut sim = session(&steps, Hosts::default());
    assert!(abort(&mut sim, "").ends_with("s3 restart and wait, s2 restart and wait, s1 restart"));

    let mut sim = session(&steps, Hosts::default());
    sim.begin();
    for _ in steps {
        sim.run().unwrap();
        sim.settle(50);
    }
    sim.world.fails = &["s3 restart"];
    assert!(abort(&mut sim, "").ends_with("s1 restore, s3 restart and wait"));
}

#[test]
fn an_abort_starts_no_service_that_was_stopped_before_the_session() {
    let on_s1 = |mut step: Value| {
        step["on"] = json!({ "host": "s1" });
        step
    };
    let restart = json!({ "do": [service("restart")] });
    let stop_and_start = json!({ "do": [service("stop"), service("start")], "undo": "again" });
    for (steps, stopped, expected) in [
        (vec![edit(), restart.clone()], "s1", "s1 stop, s1 restore"),
        (
            vec![edit(), stop_and_start.clone()],
            "s1",
            "s1 stop, s1 restore",
        ),
        (
            vec![edit(), stop_and_start],
            "",
            "s1 restore, s1 stop, s1 start",
        ),
        (
            vec![json!({ "do": [service("start")] }), edit(), restart.clone()],
            "",
            "s1 restore, s1 stop",
        ),
    ] {
        let steps: Vec<_> = steps.into_iter().map(on_s1).collect();
        let mut sim = session(
            &steps,
            Hosts {
                stopped,
                ..Hosts::default()
            },
        );
        assert_eq!(abort(&mut sim, ""), expected);
    }
    for (stopped, expected) in [("s1", "s1 restore"), ("", "s1 restore, s1 restart")] {
        let hosts = Hosts {
            stopped,
            fails: &["s1 restart"],
            ..Hosts::default()
        };
        let mut sim = session(&[on_s1(edit()), on_s1(restart.clone())], hosts);
        abort(&mut sim, "");
        sim.world.fails = &[];
        let reason = "it does not start".to_owned();
        sim.send(&session::Command::Abandon { reason }).unwrap();
        assert_eq!(abort(&mut sim, ""), expected);
    }
}

#[test]
fn a_list_of_undo_actions_runs_in_its_order() {
    let step = json!({ "on": { "host": "s1" }, "do": [run("edit")], "undo": [run("first"), run("second")] });
    assert_eq!(
        abort(&mut session(&[step], Hosts::default()), ""),
        "s1 first, s1 second"
    );
}

fn stuck_at(fails: &'static [&'static str]) -> Sim<Hosts> {
    let steps = [edit(), json!({ "do": [service("stop")] })];
    session(
        &steps,
        Hosts {
            fails,
            ..Hosts::default()
        },
    )
}

#[test]
fn a_failed_undo_runs_on_the_other_hosts_and_then_waits() {
    let mut sim = stuck_at(&["s3 start"]);
    assert_eq!(abort(&mut sim, ""), "s3 start, s2 start, s1 start");
    sim.settle(20);
    let problem = sim.state.problem(sim.now).unwrap();
    assert_eq!(problem.headline, "The undo of “Step 2” has failed on s3");
    assert!(
        problem
            .detail
            .ends_with("Without s3, this stays there: “Step 2”, “Step 1”.")
    );
    let without = RemedyAction::Exclude("s3".into());
    assert!(
        problem
            .remedies
            .iter()
            .any(|remedy| remedy.action == without)
    );

    assert_eq!(
        abort(&mut sim, "leave_out: { s3: dead }"),
        "s2 restore, s1 restore"
    );
    assert!(sim.state.is_over());
    assert_eq!(sim.state.follow_ups()[0].tasks.len(), 2);
}

#[test]
fn a_file_excludes_a_host_only_once_its_undo_fails() {
    let mut sim = stuck_at(&["s3 start", "s2 start"]);
    assert_eq!(
        abort(&mut sim, "leave_out: { s1: dead, s2: dead, s3: dead }"),
        "s3 start, s2 start, s1 start, s1 restore"
    );
}

#[test]
fn another_try_repeats_each_failed_undo_once() {
    let mut sim = stuck_at(&["s3 start", "s2 start"]);
    abort(&mut sim, "");
    sim.settle(20);
    sim.world.fails = &["s3 start"];
    let problem = sim.state.problem(sim.now).unwrap();
    for command in problem.remedies[0].action.commands(&problem.step, "", "") {
        sim.send(&command).unwrap();
    }
    sim.settle(20);
    assert_eq!(sim.world.undone, ["s3 start", "s2 start"]);
}
