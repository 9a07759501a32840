//! The model: the files that each generated step has changed on each host, and where the service runs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::runbooks::{GeneratedStep, HOSTS};
use crate::{
    session::sim::World,
    typed::{Typed, typed},
};
use actions::kinds::{Edit, Files, Service};
use runbook::{kind::Kind, text::Text};
use session::{ActionRequest, CheckRequest, Finding, Outcome, Report};

/// A file: the number of its step, its host, and its number in that step.
type File = (usize, String, usize);

#[derive(Debug, Clone)]
pub struct Site {
    /// The files that are changed now, each with the path of its old contents. That is empty if nobody has kept them.
    pub changed: BTreeMap<File, String>,
    /// The files that were changed at some time.
    ever_changed: BTreeSet<File>,
    pub running: BTreeSet<String>,
    /// True once an action or a person has started or stopped the service.
    pub was_switched: bool,
    /// Messages to the chat that no check has read yet.
    pub messages: Vec<String>,
}

impl Site {
    pub fn new() -> Self {
        Self {
            changed: BTreeMap::new(),
            ever_changed: BTreeSet::new(),
            running: HOSTS.map(str::to_owned).into(),
            was_switched: false,
            messages: Vec::new(),
        }
    }

    /// True if at least a part of the step's change is on this host.
    pub fn has(&self, step: &GeneratedStep, host: &str) -> bool {
        (0..step.parts()).any(|part| {
            self.changed
                .contains_key(&(step.number, host.to_owned(), part))
        })
    }

    /// How many files of a step were ever changed on this host.
    pub fn parts_made(&self, step: &GeneratedStep, host: &str) -> usize {
        let made = self.ever_changed.iter();
        made.filter(|(number, on, _)| *number == step.number && on == host)
            .count()
    }

    /// A person makes the whole change of a step.
    pub fn work_by_hand(&mut self, step: &GeneratedStep, host: &str) {
        for part in 0..step.parts() {
            self.change((step.number, host.to_owned(), part), "");
        }
    }

    /// A person removes it.
    pub fn undo_by_hand(&mut self, number: usize, host: &str) {
        self.changed
            .retain(|(of, on, _), _| *of != number || on != host);
    }

    /// Returns whether the service ran before.
    pub fn switch(&mut self, host: &str, runs: bool) -> bool {
        let ran = self.running.contains(host);
        self.was_switched |= ran != runs;
        if runs {
            self.running.insert(host.to_owned());
        } else {
            self.running.remove(host);
        }
        ran
    }

    fn change(&mut self, file: File, kept: &str) {
        self.ever_changed.insert(file.clone());
        self.changed.entry(file).or_insert(kept.to_owned());
    }

    /// Puts the old contents back, if they are at this path.
    fn put_back(&mut self, file: &File, kept: &Text) -> Report {
        match self.changed.get(file) {
            Some(path) if path == kept.as_str() => {
                self.changed.remove(file);
                Report::passes("put back")
            }
            Some(_) => Report::fails("the file is changed, and its original is not here"),
            None => Report::passes("nothing to put back"),
        }
    }

    pub fn act(&mut self, host: &str, kind: &Kind) -> Report {
        let done = Report::passes("done");
        match typed(kind) {
            Typed::Edit(Edit::Write { file, keep, .. }) => {
                let file = file_at(host, file);
                if self.changed.contains_key(&file) {
                    return done.with_outputs(json!({ "was": "equal" }));
                }
                self.change(file, keep.as_ref().unwrap().as_str());
                done
            }
            Typed::Files(Files::MoveAside { path, to }) => {
                self.change(file_at(host, path), to.as_ref().unwrap().as_str());
                done.with_outputs(json!({ "to": to, "manifest": "m" }))
            }
            Typed::Edit(Edit::Restore { file, keep, .. })
            | Typed::Files(Files::MoveBack {
                to: file,
                from: keep,
                ..
            }) => self.put_back(&file_at(host, file), keep),
            Typed::Service(service @ (Service::Start(_) | Service::Stop(_))) => {
                let ran = self.switch(host, matches!(service, Service::Start(_)));
                done.with_outputs(json!({ "was": if ran { "running" } else { "stopped" } }))
            }
            Typed::Command(command) => {
                let argument = &command.argv[1];
                match command.argv[0].as_str() {
                    "set" => self.change(file_at(host, argument), ""),
                    "unset" => self.undo_by_hand(file_at(host, argument).0, host),
                    "reload" => {}
                    _ => self.messages.push(argument.to_string()),
                }
                done
            }
            _ => panic!("the model does not know this action: {kind:?}"),
        }
    }

    fn look(&self, host: &str, kind: &Kind) -> Report {
        let kept = |path| self.changed.get(&file_at(host, path)).map(String::as_str);
        let holds = match typed(kind) {
            Typed::Edit(Edit::Equals { file, .. }) => kept(file).is_some(),
            Typed::Files(Files::MovedAside { path, to }) => kept(path) == Some(to.as_str()),
            Typed::Files(Files::MovedBack { from, to }) => kept(to) != Some(from.as_str()),
            Typed::Service(Service::Running(_)) => self.running.contains(host),
            Typed::Service(Service::Stopped(_)) => !self.running.contains(host),
            Typed::Command(command) if command.argv[0].as_str() == "has" => {
                kept(&command.argv[1]).is_some()
            }
            _ => true,
        };
        let finding = if holds {
            Finding::Holds
        } else {
            Finding::Fails
        };
        Report::new(finding, "seen")
    }
}

impl World for Site {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        Outcome::Done(self.act(order.host.as_str(), &order.kind))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.look(check.host.as_str(), &check.kind)
    }
}

/// Reads a path such as `/site/3/0`.
fn file_at(host: &str, path: &Text) -> File {
    let mut numbers = path
        .as_str()
        .split('/')
        .filter_map(|part| part.parse().ok());
    let step = numbers.next().unwrap();
    (step, host.to_owned(), numbers.next().unwrap())
}
