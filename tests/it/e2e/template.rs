//! The printed template, with only its phrases and its limit, restores what the wizard restores with Enter, or ends
//! before the stop. The wizard's sessions are those of the books.

use engine::journal::SessionStore;
use practice::Scenario;
use serde_json::{Value, json};
use session::{Event, RenderContext, State};
use testing::needs;

use super::rig::Rig;
use crate::ui::book::last_state;

/// Copies each phrase from its comment.
pub fn filled_in(template: &str) -> String {
    let fill = |line: &str| match line.split_once(r#": ""  # type “"#) {
        Some((key, rest)) => format!("{key}: {}\n", rest.split_once('”').unwrap().0),
        None => line.replace(r#"kills_at_most: """#, "kills_at_most: 20") + "\n",
    };
    template.lines().map(fill).collect()
}

/// The plan that was carried out, and what it has lost.
fn restored(state: &State) -> Value {
    let value = |name: &str| {
        RenderContext::local(state)
            .render(&format!("{{{{ {name} }}}}").as_str().into())
            .ok()
    };
    let killed = state
        .outputs
        .get(&"doomed".into())
        .and_then(|by_host| by_host.values().next());
    json!({
        "plan": value("outputs.plan.plan.way").or(value("inputs.source.name")),
        "route": value("inputs.route"),
        "paused": value("inputs.pause_updates"),
        "killed": killed.map(|doomed| &doomed["killed_jobs"]),
        "gone": killed.map(|doomed| &doomed["gone"]),
        "killed_by_log": value("outputs.rebuilt.kills"),
        "keys": value("inputs.source.keys"),
        "is_over": state.is_over(),
    })
}

/// `line` is what a run that ends before the stop has to offer.
fn assert_like_the_wizard(
    rig: &Rig,
    system: &str,
    scenario: &str,
    inventory: &str,
    line: Option<&str>,
) {
    let wizard = last_state(system, scenario);
    let (runbook, mode) = (
        if system == "etcd" {
            "etcd-restore"
        } else {
            super::rig::RUNBOOK
        },
        wizard.session.opened.mode.as_str(),
    );
    let template = rig
        .run(&[
            "plan",
            runbook,
            "--cluster",
            inventory,
            "--mode",
            mode,
            "--answers",
        ])
        .expect(0)
        .out;
    let answers = rig.file("answers.yaml", &filled_in(&template));
    let ran = rig.run(&[
        "run",
        runbook,
        "--cluster",
        inventory,
        "--answers",
        &answers,
    ]);
    let sessions = SessionStore::new(rig.state().join("firstlight/sessions"));
    let (_, state) = driver::sessions::load(sessions.root(), &rig.id()).unwrap();
    let Some(line) = line else {
        return assert_eq!(
            restored(&state),
            restored(&wizard),
            "{scenario}: {}",
            ran.tail()
        );
    };
    let changes =
        |event: &Event| matches!(event, Event::AttemptStarted { kind, .. } if !kind.is_read_only());
    assert!(
        !rig.events().iter().any(changes),
        "{scenario}: {}",
        ran.tail()
    );
    assert!(
        ran.code != Some(0) && ran.err.contains(line),
        "{scenario}: {}",
        ran.tail()
    );
}

fn aurora(scenario: Scenario) {
    let line = match scenario {
        Scenario::KilledJobs => Some("course: undo a mistake"),
        Scenario::StaleBackup => Some("“restore an old backup of practice”"),
        Scenario::NewFramework => Some("add `meant` to `only` under `tick:`"),
        Scenario::DeadHost => Some("`leave_out: { s3: WHY }`"),
        _ => None,
    };
    if needs::programs(&["xz"]) {
        let rig = Rig::up(scenario, 3);
        assert_like_the_wizard(&rig, "aurora", scenario.name(), &rig.inventory(), line);
    }
}

fn etcd(scenario: &str) {
    let line = match scenario {
        "deleted-namespace" | "lost-member" => Some("course: restore"),
        _ => None,
    };
    if !needs::programs(&["xz", "etcd", "etcdctl"]) {
        return;
    }
    let rig = Rig::bare();
    let dir = rig.path("etcd").display().to_string();
    let _cluster = Up(&rig, &dir);
    rig.run(&[
        "practice",
        "etcd",
        "up",
        "--scenario",
        scenario,
        "--dir",
        &dir,
    ])
    .expect(0);
    assert_like_the_wizard(
        &rig,
        "etcd",
        scenario,
        &format!("{dir}/practice.yaml"),
        line,
    );
}

/// Stops a practice cluster of etcd.
struct Up<'a>(&'a Rig, &'a str);

impl Drop for Up<'_> {
    fn drop(&mut self) {
        self.0.run(&["practice", "etcd", "down", "--dir", self.1]);
    }
}

#[test]
#[ignore = "long"]
fn the_template_takes_the_plan_of_the_wizard() {
    aurora(Scenario::CorruptLog);
}

#[test]
#[ignore = "long"]
fn the_template_for_one_half_of_auroras_other_scenarios() {
    other_scenarios().step_by(2).for_each(aurora);
}

#[test]
#[ignore = "long"]
fn the_template_for_the_other_half() {
    other_scenarios().skip(1).step_by(2).for_each(aurora);
}

fn other_scenarios() -> impl Iterator<Item = Scenario> {
    Scenario::ALL
        .into_iter()
        .filter(|one| *one != Scenario::CorruptLog)
}

#[test]
#[ignore = "long"]
fn the_template_for_each_scenario_of_etcd() {
    let list = Rig::bare()
        .run(&["practice", "etcd", "--list"])
        .expect(0)
        .out;
    let names = list.lines().filter_map(|line| line.split(' ').next());
    names.filter(|name| !name.is_empty()).for_each(etcd);
}

#[test]
#[ignore = "long"]
fn a_dry_run_without_a_file_is_one_page_for_an_approver() {
    for (scenario, parts) in [
        (
            Scenario::CorruptLog,
            [
                "The replicated log is lost",
                "kills 3 tasks",
                "(search-oncall@example.com)",
            ],
        ),
        (
            Scenario::Healthy,
            [
                "no restore is needed",
                "the backup alone",
                "loses the job payments/prod/refunds",
            ],
        ),
    ] {
        let rig = Rig::up(scenario, 3);
        let page = rig
            .run(&["start", "--cluster", &rig.inventory(), "--dry-run"])
            .expect(0)
            .out;
        let ending = [
            "Stop every scheduler",
            "Commit the backup: THE POINT OF NO RETURN",
            "Nothing is known to stop it",
        ];
        let mut rest = page.as_str();
        for part in parts.into_iter().chain(ending) {
            rest = rest.split_once(part).expect(&page).1;
        }
        assert!(
            page.lines().count() <= 50 && !page.contains(['<', '`', '_', '{']),
            "{page}"
        );
        assert_eq!(rig.sessions().len(), 0);
    }
}

/// The logs still have the elections of the outage, and the stops of its recovery.
#[test]
#[ignore = "long"]
fn a_dry_run_names_a_drain_and_knows_the_earlier_sessions() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let page = || {
        let ran = rig.run(&["start", "--cluster", &rig.inventory(), "--dry-run"]);
        ran.expect(0).out
    };
    let before = page();
    assert!(before.contains("resumes the drain of agent-08"), "{before}");
    rig.start_recovery(&super::rig::answers(Scenario::WipedLog))
        .wait(super::rig::RECOVERY_TIMEOUT)
        .expect(0);
    let after = page();
    assert!(after.contains("The replicated log is healthy"), "{after}");
}
