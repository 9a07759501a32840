//! A team's file: where its steps go, what they cannot do, and how a session treats their failures.

use crate::{
    e2e::rig::Rig,
    session::sim::{Sim, World},
};
use ratatui::crossterm::event::KeyCode;
use runbook::{
    Mode, load_runbook,
    plan::plan_digest,
    shipped::RUNBOOKS,
    team::{TeamFile, file::lint},
};
use session::{ActionRequest, CheckRequest, Command, Outcome, Report};
use ui::ScriptedWizard;

const SMALL: &str = "format: 1\nid: own\ntitle: T\npoints: { before_stop: stop, after_start: last }\n\
    phases: [{ title: P, steps: [{ title: Choose, danger: reads }, { title: Stop }, { title: Last }] }]\n";

pub fn example() -> &'static str {
    let page = include_str!("../../../assets/manual/team.md");
    page.split("```")
        .nth(1)
        .unwrap()
        .trim_start_matches("yaml\n")
}

pub fn joined(runbook: &str, team: &str) -> String {
    let team = TeamFile {
        file: "team.yaml".to_owned(),
        text: team.to_owned(),
    };
    String::from_utf8(team.add_to(runbook.as_bytes())).unwrap()
}

#[test]
fn every_shipped_runbook_has_the_points_outside_its_outage() {
    assert!(example().lines().count() <= 28);
    assert_eq!(lint("team.yaml", example().as_bytes()).to_string(), "");
    // Shipped runbooks have these names, too.
    let team = example().to_owned()
        + "after_start: [{ id: stop, title: Look, do: [{ http: { method: GET, url: 'http://a' }, register: found }] }]";
    for shipped in RUNBOOKS.iter() {
        assert!(!shipped.yaml().contains(" team-"));
        let runbook = load_runbook("", joined(shipped.yaml(), &team).as_bytes()).unwrap();
        let steps: Vec<_> = runbook.all_steps().collect();
        let own: Vec<_> = (0..steps.len())
            .filter(|at| steps[*at].id.is_of_team())
            .collect();
        let stop = steps.iter().position(|step| {
            step.action_kinds()
                .any(|kind| kind.stopped_service().is_some())
        });
        let start = steps
            .iter()
            .rposition(|step| step.starts_service() || Some(*step) == runbook.cleanup_step());
        assert_eq!(Some(own[1] + 1), stop);
        assert!(Some(own[2]) > start && steps[own[2]].has_register("team-found"));
        assert_eq!(own[3..], [3, 2, 1].map(|back| steps.len() - back));
        for at in own {
            assert_eq!(runbook.item_of(&steps[at].id).unwrap().steps.len(), 1);
        }
    }
}

#[test]
fn the_digest_has_what_the_team_runs_and_no_unused_points() {
    let digest = |text: &str| {
        plan_digest(
            text.as_bytes(),
            &load_runbook("", text.as_bytes()).unwrap(),
            None,
            None,
        )
    };
    assert_eq!(digest(SMALL), digest(&SMALL.replace("points:", "#")));
    let with_team = digest(&joined(SMALL, example()));
    assert_eq!(
        with_team,
        digest(&joined(SMALL, &format!("# A comment.\n{}", example())))
    );
    assert_ne!(
        with_team,
        digest(&joined(SMALL, &example().replace("health", "other")))
    );
}

#[test]
fn a_team_cannot_change_the_recovery() {
    for (keys, says) in [
        (
            "ends: { when: { mode: recovery }, outcome: o }",
            "before_stop[0].ends: a team's step cannot",
        ),
        ("settles: [own]", "cannot have `settles`"),
        ("do: [undo: everything]", "cannot undo everything"),
        ("with: stop", "there is no step `stop`"),
        (
            "why: '{{ outputs.verdict.decision }}'",
            "nothing has `register: verdict`",
        ),
        (
            "best_effort: true, do: [service: { stop: etcd }]",
            "cannot start or stop",
        ),
    ] {
        let text = format!("format: 1\nbefore_stop:\n  - {{ title: Own, {keys} }}");
        let problems = lint("team.yaml", text.as_bytes()).to_string();
        assert!(
            problems.contains(says) && problems.starts_with("team.yaml:3:"),
            "{problems}"
        );
    }
}

/// Requests with this text get no answer.
struct Silent(&'static str);

impl World for Silent {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if order.kind.describe().contains(self.0) {
            return Outcome::InDoubt {
                why: "no answer".to_owned(),
            };
        }
        Outcome::Done(Report::passes("sent").with_outputs(serde_json::json!({ "id": 7 })))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if check.kind.describe().contains(self.0) {
            return Report::fails("down");
        }
        Report::passes("up")
    }
}

fn at_the_stop(world: Silent) -> Sim<Silent> {
    at_the_stop_with(example(), world)
}

fn at_the_stop_with(team: &str, world: Silent) -> Sim<Silent> {
    let mut sim = Sim::new(&joined(SMALL, team), Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(sim.current().as_deref(), Some("stop"));
    sim
}

#[test]
fn the_stop_shows_the_checks_from_before_the_steps_of_the_team() {
    let runbook = SMALL.replace(
        "danger: reads",
        "danger: reads, gates: [http: { url: 'http://a' }]",
    );
    let mut sim = Sim::new(
        &joined(&runbook, example()),
        Mode::Recovery,
        Silent("nobody"),
    );
    sim.begin();
    sim.settle(100);
    assert_eq!(sim.current().as_deref(), Some("stop"));
    let proofs = sim.state.proofs_before(&"stop".into());
    assert!(proofs.iter().any(|proof| proof.step.as_str() == "choose"));
}

#[test]
fn a_dead_pager_blocks_neither_the_stop_nor_the_end() {
    for (dead, says) in [
        (
            "pager",
            "Check “Silence the pager” by hand, and undo it if needed.",
        ),
        ("DELETE", "Undo “Silence the pager” by hand"),
    ] {
        let mut sim = at_the_stop(Silent(dead));
        for _ in 0..2 {
            sim.run().unwrap();
            sim.settle(100);
        }
        let state = sim.replay();
        assert!(state.is_over() && state.open_change_count() == 0);
        assert!(
            state.reminders().concat().contains(says),
            "{:?}",
            state.reminders()
        );
    }
}

#[test]
fn a_failed_step_gets_no_tick_and_a_failed_check_no_second_recovery() {
    for (dead, title) in [("secret", "Tell the chat"), ("shop", "Check the shop")] {
        let mut sim = at_the_stop(Silent(dead));
        for _ in 0..2 {
            sim.run().unwrap();
            sim.settle(100);
        }
        let list = ui::checklist_text(&sim.state, sim.now);
        assert!(list.contains(&format!("{title}: FAILED")), "{list}");
        assert_eq!(sim.state.has_only_team_problems(), dead == "shop");
    }
}

#[test]
fn choosing_another_plan_sends_nothing_again() {
    let mut sim = at_the_stop(Silent("nothing"));
    assert!(sim.state.is_untouched());
    sim.send(&Command::GoBack {
        step: "choose".into(),
        reason: "another plan".to_owned(),
    })
    .unwrap();
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(
        (sim.current().as_deref(), sim.done.len()),
        (Some("stop"), 2)
    );
}

#[test]
fn the_inventory_names_the_file_and_a_broken_one_has_a_way_on() {
    let rig = Rig::bare();
    let runbook = rig.file("own.yaml", SMALL);
    let plan = |is_practice: bool, more: &[&str]| {
        let text = format!(
            "{{ format: 1, cluster: {{ name: a, practice: {is_practice} }}, team_steps: team.yaml, groups: {{ all: {{ hosts: [{{ name: s, reach: local }}] }} }} }}"
        );
        rig.run(
            &[
                &["plan", &runbook, "--cluster", &rig.file("a.yaml", &text)],
                more,
            ]
            .concat(),
        )
    };
    assert!(plan(false, &[]).expect(3).err.contains("--team-steps none"));
    plan(false, &["--team-steps", "none"]).expect(0);
    rig.file("team.yaml", example());
    for form in [&[][..], &["--short"], &["--outline"]] {
        assert!(plan(false, form).out.contains("Silence the pager"));
    }
    assert!(!plan(true, &[]).expect(0).out.contains("Silence the pager"));
}

#[test]
fn an_old_or_hidden_copy_is_named() {
    let rig = Rig::bare();
    let name = "etcd-replace-member";
    let copy = rig.run(&["runbooks", name]).out;
    let changed = copy.clone() + "# changed\n";
    for (text, is_old) in [
        (copy.split_once('\n').unwrap().1, false),
        (&changed, false),
        (changed.split_once('\n').unwrap().1, true),
        (
            &changed.replacen(env!("CARGO_PKG_VERSION"), "0.6.10", 1),
            true,
        ),
    ] {
        let said = rig
            .run(&["plan", &rig.file("copy.yaml", text)])
            .expect(0)
            .err;
        assert_eq!(said.contains("older"), is_old, "{said}");
    }
    std::fs::create_dir_all(rig.path("config/firstlight/runbooks")).unwrap();
    let hidden = rig.file(&format!("config/firstlight/runbooks/{name}.yaml"), &copy);
    assert!(rig.run(&["plan", name]).expect(0).err.contains(&hidden));
}

/// Leaves the session, and returns the requests of its steps for a pause.
fn sent_at_pause(sim: &mut Sim<Silent>) -> Vec<String> {
    let before = sim.done.len();
    sim.send(&Command::Leave {
        why: "tired".to_owned(),
    })
    .unwrap();
    sim.pending.clear();
    drop(sim.send(&Command::RunPauseSteps));
    while sim.run_one_effect() {}
    sim.done[before..]
        .iter()
        .map(|(.., kind)| kind.describe())
        .collect()
}

fn take_over(sim: &mut Sim<Silent>) {
    sim.send(&Command::Resume {
        operator: "bob".into(),
        machine: "m".into(),
        version: "0".into(),
        pid: 1,
        asks_first: false,
    })
    .unwrap();
    sim.settle(100);
}

#[test]
fn a_pause_lifts_the_silence_once_and_tells_the_chat_each_time() {
    let mut sim = at_the_stop(Silent("nobody"));
    assert!(
        sim.state
            .describe_team_changes()
            .unwrap()
            .contains("“Silence the pager”")
    );
    assert_eq!(
        sim.state.describe_team_on_leave().unwrap(),
        "If you leave, these steps run: “Lift the silence”, “Call for help”."
    );
    let sent = sent_at_pause(&mut sim);
    assert_eq!(sent.len(), 2, "{sent:?}");
    assert!(
        sent[0].starts_with("DELETE https://pager.example/silences/7"),
        "{sent:?}"
    );
    assert!(sent[1].contains("is PAUSED at “Stop”"), "{sent:?}");
    assert!(!sent[1].contains("NOT UNDONE"), "{sent:?}");
    assert_eq!(sim.replay().describe_team_changes(), None);
    take_over(&mut sim);
    assert_eq!(sim.current().as_deref(), Some("stop"));
    assert_eq!(
        sim.replay().describe_undone_at_pause().unwrap(),
        "Undone at the pause, and not repeated: “Silence the pager”."
    );
    assert_eq!(sent_at_pause(&mut sim), sent[1..]);
    let operators = "{{ session.operator }} {{ session.current_operator }}".into();
    let names = session::RenderContext::local(&sim.state).display(&operators);
    assert_eq!(names, format!("{} bob", sim.state.session.opened.operator));
}

#[test]
fn the_question_before_leaving_names_the_silence_unless_a_step_lifts_it() {
    let keeping = example().replace("- { title: Lift the silence", "# ");
    for (team, stays) in [(example(), false), (&keeping, true)] {
        let mut sim = at_the_stop_with(team, Silent("nobody"));
        let mut wizard = ScriptedWizard::default();
        wizard.press(&mut sim, &[KeyCode::Char('q')]);
        let screen = wizard.screen(&mut sim);
        assert!(screen.contains("If you leave, these steps run"), "{screen}");
        assert_eq!(screen.contains("NOT UNDONE"), stays, "{screen}");
        assert!(!screen.contains("still on the cluster"), "{screen}");
    }
}

#[test]
fn the_brief_and_the_resume_say_whether_the_pager_is_silent() {
    let mut sim = at_the_stop(Silent("nobody"));
    let brief = ui::report::brief(&sim.state, sim.now, true);
    assert!(
        brief.contains("your team  NOT UNDONE until the session ends: “Silence the pager”."),
        "{brief}"
    );
    assert!(!brief.contains("on the cluster"), "{brief}");
    sent_at_pause(&mut sim);
    let brief = ui::report::brief(&sim.state, sim.now, false);
    assert!(!brief.contains("Silence the pager"), "{brief}");
    take_over(&mut sim);
    let screen = ScriptedWizard::default().screen(&mut sim);
    assert!(screen.contains("and not repeated"), "{screen}");
}

#[test]
fn a_failed_step_for_a_pause_blocks_no_other_and_leaves_the_change_open() {
    let mut sim = at_the_stop(Silent("DELETE"));
    let sent = sent_at_pause(&mut sim);
    assert_eq!(sent.len(), 2);
    assert!(
        sent[1].contains("NOT UNDONE until the session ends: “Silence the pager”."),
        "{sent:?}"
    );
    assert!(sim.replay().describe_team_changes().is_some());
}

#[test]
fn a_pause_names_a_silence_whose_request_got_no_answer() {
    let mut sim = at_the_stop(Silent("pager"));
    sent_at_pause(&mut sim);
    assert_eq!(
        sim.replay().describe_team_changes().unwrap(),
        "MAY BE IN PLACE, so check by hand: “Silence the pager”."
    );
}

#[test]
fn a_pause_before_the_first_point_or_after_the_end_sends_nothing() {
    let mut sim = Sim::new(&joined(SMALL, example()), Mode::Recovery, Silent("nobody"));
    sim.begin();
    assert_eq!(sent_at_pause(&mut sim), [""; 0]);
    let mut sim = at_the_stop(Silent("nobody"));
    for _ in 0..2 {
        sim.run().unwrap();
        sim.settle(100);
    }
    assert_eq!(sent_at_pause(&mut sim), [""; 0]);
}

#[test]
fn a_step_for_a_pause_asks_nothing_and_deletes_nothing_by_itself() {
    for (keys, says) in [
        (
            "best_effort: false, do: [http: { url: 'http://a' }]",
            "has `best_effort`",
        ),
        (
            "checklist: [Call], do: [http: { url: 'http://a' }]",
            "cannot have `checklist`",
        ),
        (
            "do: [http: { method: DELETE, url: 'http://a' }]",
            "`do: [undo: everything]`",
        ),
    ] {
        let text = format!("format: 1\non_pause:\n  - {{ title: Own, {keys} }}");
        let problems = lint("team.yaml", text.as_bytes()).to_string();
        assert!(problems.contains(says), "{problems}");
    }
}

/// Its programs are missing, and the shop gives no result.
struct Unequipped;

impl World for Unequipped {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        assert!(
            !serde_json::json!(order.guards)
                .to_string()
                .contains("team-mail")
        );
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if check.kind.describe().contains("shop") {
            return Report::unknown("the token is missing");
        }
        Report::passes("up")
    }
}

#[test]
fn neither_a_program_nor_a_check_of_the_team_counts_for_the_cluster() {
    let runbook = "format: 1\nid: own\ntitle: T\npoints: { before_stop: stop, after_start: serves }\nphases:\n\
        - { title: P, steps: [{ title: Stop, danger: changes, confirm: key, undo: { unneeded: so }, do: [command: { argv: [halt] }] }] }\n\
        - { title: Q, always: true, serves: true, steps: [{ title: Serves, gates: [http: { url: 'http://a' }] }] }\n";
    let team = "format: 1\n\
        before_stop: [{ title: Tell, best_effort: true, do: [http: { method: POST, url: 'http://chat' }] }]\n\
        last_checks: [{ title: Check the shop, gates: [{ http: { url: 'http://shop' }, within: 1s }] }]\n\
        at_end: [{ title: Mail, best_effort: true, do: [command: { argv: [team-mail, '{{ session.status }}'] }] }]\n";
    let mut sim = Sim::new(&joined(runbook, team), Mode::Recovery, Unequipped);
    sim.begin();
    sim.settle(100);
    sim.run().unwrap();
    sim.settle(200);
    let mail = sim.done.last().unwrap().2.describe();
    assert!(
        mail.contains("is UP; “Check the shop” has no result"),
        "{mail}"
    );
    assert_eq!(driver::headless::final_exit(&sim.state).code(), 16);
}

#[test]
fn the_work_for_a_returning_host_is_shown_if_only_another_host_has_changed() {
    let runbook = "format: 1\nid: own\ntitle: T\nneeds: { groups: { schedulers: { remain: 1 } } }\nphases: [{ title: P, steps: [\
        { title: Promote, on: { host: s1 }, danger: changes, confirm: key, undo: { none: it stays }, \
          do: [command: { argv: [promote] }], on_return: Keep the old primary stopped. }] }]\n";
    let mut sim = Sim::new(runbook, Mode::Recovery, Silent("nobody"));
    sim.begin();
    sim.send(&Command::ExcludeHost {
        host: "s2".into(),
        reason: "it is dead".to_owned(),
    })
    .unwrap();
    sim.settle(20);
    assert_eq!(sim.state.follow_ups().len(), 0);
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(
        sim.state.follow_ups()[0].tasks,
        ["Keep the old primary stopped."]
    );
}
