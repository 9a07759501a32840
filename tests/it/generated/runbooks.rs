//! Generates runbooks. Step number 3 has the title `Work3`, and its texts and paths have that number, too. So the model
//! and the checks of statements can tell which step a sentence or an action is about.

use fastrand::Rng;
use runbook::{model::Danger, team::TeamFile};
use serde_json::{Value, json};

pub const HOSTS: [&str; 2] = ["a", "b"];

pub const INVENTORY: &str = "
format: 1
cluster: { name: shop }
services: { db: { start: [start], stop: [stop], status: [status], matches: db } }
groups: { servers: { hosts: [{ name: a, reach: local }, { name: b, reach: local }] } }
";

/// Most runbooks pass `lint`. If this many in a row do not, the generator is wrong.
const TRIES_MAX: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    Check,
    WriteOneFile,
    WriteTwoFiles,
    Rename,
    Command,
    ByPerson,
    /// A server reads the files of the other steps.
    Reload,
    Stop,
    Start,
}

/// The key `undo`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Undo {
    Missing,
    Inverse,
    None,
    Unneeded,
    Actions,
    Again,
}

#[derive(Debug, Clone)]
pub struct GeneratedStep {
    pub number: usize,
    pub work: Work,
    pub danger: Danger,
    pub undo: Undo,
    /// The numbers of the steps that it settles.
    pub settles: Vec<usize>,
    pub is_of_team: bool,
    pub is_best_effort: bool,
    /// In a group that goes host by host, each host has its own step: this is its position among the hosts.
    pub turn: Option<usize>,
}

impl GeneratedStep {
    pub fn title(&self) -> String {
        match self.turn {
            Some(at) => format!("Work{} ({}, {} of 2)", self.number, HOSTS[at], at + 1),
            None => format!("Work{}", self.number),
        }
    }

    /// The end of its `leaves` and its `outcome`.
    pub fn label(&self) -> String {
        format!("{}{}", self.number, self.turn.map_or("", |at| HOSTS[at]))
    }

    pub fn settles(&self, other: &Self) -> bool {
        self.settles.contains(&other.number) && self.turn.is_none_or(|at| other.turn == Some(at))
    }

    /// The number of files that it changes on each host.
    pub fn parts(&self) -> usize {
        match self.work {
            Work::Check | Work::Reload | Work::Stop | Work::Start => 0,
            Work::WriteTwoFiles => 2,
            Work::WriteOneFile | Work::Rename | Work::Command | Work::ByPerson => 1,
        }
    }

    pub fn hosts(&self) -> &'static [&'static str] {
        match self.turn {
            _ if self.is_of_team => &["local"],
            Some(at) => &HOSTS[at..=at],
            None => &HOSTS,
        }
    }

    /// True for a point of no return that Firstlight must never reverse.
    pub fn is_final(&self) -> bool {
        self.danger == Danger::PointOfNoReturn
            && (matches!(self.undo, Undo::Missing | Undo::None)
                || self.settles.contains(&self.number))
    }

    fn draw(number: usize, work: Work, is_of_team: bool, rng: &mut Rng) -> Self {
        let dangers = [
            Danger::Changes,
            Danger::Changes,
            Danger::Destroys,
            Danger::PointOfNoReturn,
            Danger::PointOfNoReturn,
        ];
        let undos: &[Undo] = match work {
            Work::Check => &[Undo::Missing],
            Work::Reload => &[Undo::Again],
            Work::Stop | Work::Start => &[Undo::Missing, Undo::Inverse, Undo::None],
            Work::Command => &[Undo::None, Undo::Unneeded, Undo::Actions, Undo::Actions],
            Work::ByPerson => &[Undo::Missing, Undo::None, Undo::Actions],
            Work::WriteOneFile | Work::WriteTwoFiles | Work::Rename => &[
                Undo::Missing,
                Undo::Missing,
                Undo::Inverse,
                Undo::None,
                Undo::Unneeded,
                Undo::Actions,
            ],
        };
        let is_best_effort = is_of_team && work == Work::Command && rng.bool();
        Self {
            number,
            work,
            danger: match work {
                Work::Check => Danger::Reads,
                Work::Reload => Danger::Changes,
                _ if is_best_effort => Danger::Changes,
                _ => dangers[rng.usize(..dangers.len())],
            },
            undo: undos[rng.usize(..undos.len())],
            settles: (0..=number)
                .filter(|_| !is_of_team && rng.u8(..5) == 0)
                .collect(),
            is_of_team,
            is_best_effort,
            turn: None,
        }
    }

    fn to_json(&self, rng: &mut Rng) -> Value {
        let number = self.number;
        let path = |part: usize| format!("/site/{number}/{part}");
        let write = |part| json!({ "edit": { "write": { "file": path(part), "text": "new" } } });
        let has = json!({ "command": { "argv": ["has", path(0)], "reads": true } });
        let (actions, gate) = match self.work {
            Work::Check => (json!([]), reads("passes")),
            Work::WriteOneFile => (json!([write(0)]), has),
            Work::WriteTwoFiles => (json!([write(0), write(1)]), has),
            Work::Rename => (
                json!([{ "files": { "move_aside": { "path": path(0) } } }]),
                has,
            ),
            Work::Command => (json!([{ "command": { "argv": ["set", path(0)] } }]), has),
            Work::ByPerson => (json!([]), has),
            Work::Reload => (
                json!([{ "command": { "argv": ["reload", path(0)] } }]),
                reads("passes"),
            ),
            Work::Stop => (json!([service("stop")]), service("stopped")),
            Work::Start => (json!([service("start")]), service("running")),
        };
        let danger = match self.danger {
            Danger::Reads => "reads",
            Danger::Changes => "changes",
            Danger::Destroys => "destroys",
            Danger::PointOfNoReturn => "point_of_no_return",
        };
        let mut step = json!({
            "id": format!("work{number}"), "title": format!("Work{number}"), "danger": danger, "do": actions,
            "idempotent": self.work == Work::Command || self.work == Work::Stop || rng.bool(),
        });
        match self.undo {
            Undo::Missing => {}
            Undo::Again => step["undo"] = json!("again"),
            Undo::Inverse => step["undo"] = json!("inverse"),
            Undo::None => step["undo"] = json!({ "none": format!("Reason{number}") }),
            Undo::Unneeded => step["undo"] = json!({ "unneeded": "it does no harm" }),
            Undo::Actions => step["undo"] = json!([{ "command": { "argv": ["unset", path(0)] } }]),
        }
        if self.is_best_effort {
            step["best_effort"] = json!(true);
            return step;
        }
        step["gates"] = json!([gate]);
        step["gates"][0]["within"] = json!("3s");
        match self.danger {
            Danger::Reads => {}
            Danger::Changes => step["confirm"] = json!("key"),
            Danger::Destroys | Danger::PointOfNoReturn => {
                step["confirm"] = json!({ "type": "change {{ cluster.name }}" });
                step["guard"] = json!([reads("passes")]);
            }
        }
        if self.is_of_team {
            return step;
        }
        let host = if self.turn.is_some() {
            "{{ host.name }}"
        } else {
            step["on"] = json!("servers");
            ""
        };
        step["may_skip"] = json!(rng.u8(..3) == 0);
        step["order"] = json!(if rng.bool() {
            "parallel"
        } else {
            "one_at_a_time"
        });
        let settled = self.settles.iter().map(|other| format!("work{other}"));
        step["settles"] = settled.collect();
        if self.parts() > 0 && rng.bool() {
            step["leaves"] = json!(format!("Leaves{number}{host}."));
        }
        if self.parts() > 0 && rng.bool() {
            step["outcome"] = json!(format!("Outcome{number}{host}"));
        }
        step
    }
}

pub struct Generated {
    pub yaml: String,
    pub steps: Vec<GeneratedStep>,
}

impl Generated {
    pub fn has_group(&self) -> bool {
        self.steps.iter().any(|step| step.turn.is_some())
    }

    pub fn that_passes_lint(rng: &mut Rng) -> Self {
        let mut problems = String::new();
        for _ in 0..TRIES_MAX {
            let runbook = Self::draw(rng);
            let found = runbook::lint::lint_source("generated.yaml", runbook.yaml.as_bytes());
            if !found.has_errors() {
                return runbook;
            }
            problems = found.to_string();
        }
        panic!("no generated runbook passes lint: {problems}");
    }

    fn draw(rng: &mut Rng) -> Self {
        let kinds = [
            Work::WriteOneFile,
            Work::WriteTwoFiles,
            Work::Rename,
            Work::Command,
            Work::ByPerson,
            Work::Check,
        ];
        let mut works: Vec<Work> = (0..rng.usize(1..5))
            .map(|_| kinds[rng.usize(..kinds.len())])
            .collect();
        if rng.u8(..3) == 0 {
            works.insert(rng.usize(1..=works.len()), Work::Reload);
        }
        if rng.bool() {
            works.insert(0, Work::Stop);
            works.insert(rng.usize(1..=works.len()), Work::Start);
        }
        let mut steps: Vec<_> = (works.iter().enumerate())
            .map(|(number, work)| GeneratedStep::draw(number, *work, false, rng))
            .collect();
        let first = rng.usize(..steps.len() * 2).min(steps.len());
        let group = first..rng.usize(first..=steps.len());
        for step in &mut steps[group.clone()] {
            step.turn = Some(0);
            step.settles.retain(|other| group.contains(other));
        }
        let mut written: Vec<_> = steps.iter().map(|step| step.to_json(rng)).collect();
        if !group.is_empty() {
            let inner: Vec<_> = written.drain(group.clone()).collect();
            written.insert(
                first,
                json!({ "on": "servers", "order": "one_at_a_time", "steps": inner }),
            );
        }
        written.push(
            json!({ "id": "last", "title": "Look once more", "danger": "reads", "confirm": "key" }),
        );
        let mut phases = vec![json!({ "title": "Change", "steps": written })];
        if rng.u8(..3) == 0 {
            phases.push(json!({ "title": "Clean up", "always": true, "steps": [{
                "title": "Tidy up", "danger": "changes", "confirm": "key", "idempotent": true, "do": [{ "undo": "everything" }],
            }]}));
        }
        if rng.u8(..4) > 0 {
            let mut runs = service("running");
            runs["within"] = json!("3s");
            phases.push(json!({ "title": "Check", "serves": true, "steps": [
                { "title": "Check the service", "on": "servers", "gates": [runs] },
            ]}));
        }
        let runbook = json!({
            "format": 1, "id": "generated", "title": "Generated", "phases": phases,
            "points": { "before_stop": "work0", "after_start": "last" },
        });
        let mut yaml = serde_yaml::to_string(&runbook).unwrap();
        if rng.bool() {
            let work = kinds[rng.usize(..kinds.len())];
            let step = GeneratedStep::draw(steps.len(), work, true, rng);
            yaml = String::from_utf8(team_file(&step, rng).add_to(yaml.as_bytes())).unwrap();
            steps.push(step);
        }
        let second_turn = steps[group].iter().map(|step| GeneratedStep {
            turn: Some(1),
            ..step.clone()
        });
        let steps = [steps.clone(), second_turn.collect()].concat();
        Self { yaml, steps }
    }

    /// Returns the step with this title.
    pub fn step(&self, title: &str) -> Option<&GeneratedStep> {
        self.steps.iter().find(|step| step.title() == title)
    }
}

fn team_file(step: &GeneratedStep, rng: &mut Rng) -> TeamFile {
    let tell = json!({
        "title": "Tell the chat", "best_effort": true, "do": [{ "command": { "argv": ["tell", "{{ session.status }}"] } }],
    });
    let mut on_pause = vec![tell.clone()];
    if rng.bool() {
        on_pause.insert(
            0,
            json!({ "title": "Lift it", "do": [{ "undo": "everything" }] }),
        );
    }
    let mut team = json!({
        "format": 1, "before_stop": [step.to_json(rng)], "at_end": [tell], "on_pause": on_pause,
    });
    if rng.bool() {
        team["last_checks"] = json!([{ "title": "Check the shop", "gates": [reads("passes")] }]);
    }
    TeamFile {
        file: "team.yaml".to_owned(),
        text: serde_yaml::to_string(&team).unwrap(),
    }
}

fn service(verb: &str) -> Value {
    json!({ "service": { verb: "db" } })
}

fn reads(program: &str) -> Value {
    json!({ "command": { "argv": [program], "reads": true } })
}
