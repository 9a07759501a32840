//! Asks for the values that could not be seen: first for the flags file, which has most of the others.

use std::{collections::BTreeMap, io::Write as _};

use serde_json::Value;

use crate::{
    aurora_commands::survey::{ClusterSurvey, SourceRank, UNIT, UNIT_MEANING, normalize_release},
    discover::{
        draft::{COMMANDS, MANAGER, MANAGER_MEANING, OWN_COMMANDS, VERBS, Variable},
        yaml::is_unprintable,
    },
};
use driver::page::TextPage;
use runbook::inventory::ServiceManager;

/// The answer that starts another search.
const SEARCH_AGAIN: &str = "r";
const FLAGS_FILE: &str = "flags_file";
const HTTP_PORT: &str = "http_port";
const SOURCE: &str = "entered by you";

/// What the engineer has typed, by question. It outlasts a new search.
pub(super) struct Answers(BTreeMap<&'static str, String>);

struct Question {
    variable: Variable,
    /// Empty for a value of the cluster.
    hosts: Vec<String>,
}

impl Answers {
    pub fn new(flags_file: Option<String>) -> Self {
        Self(
            flags_file
                .into_iter()
                .map(|path| (FLAGS_FILE, path))
                .collect(),
        )
    }

    pub fn flags_file(&self) -> Option<String> {
        self.0.get(FLAGS_FILE).cloned()
    }

    /// Fills in each missing value. An empty answer leaves it open. Returns false if another search is needed.
    pub fn complete(&mut self, survey: &mut ClusterSurvey) -> anyhow::Result<bool> {
        let questions = questions(survey);
        // A flags file is only still missing if it was rejected.
        let open: Vec<_> = questions
            .iter()
            .filter(
                |Question {
                     variable: (name, _),
                     ..
                 }| *name == FLAGS_FILE || !self.0.contains_key(name),
            )
            .collect();
        if !open.is_empty() {
            self.introduce(
                survey,
                open.iter()
                    .any(|question| question.variable.0 == FLAGS_FILE),
            );
        }
        for question in open {
            let name = question.variable.0;
            survey.typed_service.extend(
                self.0
                    .get(MANAGER)
                    .map(|manager| (MANAGER, manager.clone())),
            );
            let is_needless = if survey.needs_commands() {
                name == UNIT
            } else {
                VERBS.contains(&name)
            };
            if is_needless {
                continue;
            }
            if let Some(guess) = survey.guess(name) {
                tell!(
                    "{name}: {}. Without that variable, it is {}.",
                    guess.why,
                    guess.value
                );
            }
            match question.ask()?.as_deref() {
                None => break,
                Some("") => {}
                Some(SEARCH_AGAIN) => return Ok(false),
                Some(answer) => {
                    if self.0.insert(name, answer.to_owned()).as_deref() != Some(answer)
                        && name == FLAGS_FILE
                    {
                        return Ok(false);
                    }
                }
            }
        }
        for question in &questions {
            if let Some(answer) = self.0.get(question.variable.0) {
                question.fill_in(answer, survey);
            }
        }
        Ok(true)
    }

    fn introduce(&self, survey: &ClusterSurvey, lacks_flags: bool) {
        let mut page = TextPage::default();
        for problem in survey.problems() {
            page.hanging("  ! ", &problem);
        }
        page.blank();
        page.line("These values could not be seen.");
        page.line("[Enter] skips a value, and marks it UNSEEN in the file.");
        page.line(&format!("{SEARCH_AGAIN} and [Enter] searches again."));
        if let Some(path) = self.flags_file().filter(|_| lacks_flags) {
            page.hanging(
                "",
                &format!("Name another flags file, or keep {path} with [Enter]."),
            );
        }
        tell!("\n{}", page.text());
    }
}

fn questions(survey: &ClusterSurvey) -> Vec<Question> {
    let mut questions: Vec<Question> = Vec::new();
    for missing in survey.missing_values() {
        if survey.lacks_service() && (missing.name == UNIT || VERBS.contains(&missing.name)) {
            continue;
        }
        let variable = match missing.name {
            "http_at" | "outside_at" | "api_url" => {
                (HTTP_PORT, "the scheduler's port, usually 8081")
            }
            name => (name, missing.meaning),
        };
        match questions
            .last_mut()
            .filter(|last| last.variable == variable)
        {
            Some(last) => last
                .hosts
                .extend(missing.host.filter(|host| !last.hosts.contains(host))),
            None => questions.push(Question {
                variable,
                hosts: missing.host.into_iter().collect(),
            }),
        }
    }
    if survey.lacks_service() {
        let variables = [(MANAGER, MANAGER_MEANING), (UNIT, UNIT_MEANING)]
            .into_iter()
            .chain(COMMANDS);
        questions.extend(variables.map(|variable| Question {
            variable,
            hosts: Vec::new(),
        }));
    }
    questions.sort_by_key(|question| question.variable.0 != FLAGS_FILE);
    questions
}

impl Question {
    /// Asks until the answer can be used. None at the end of the input.
    fn ask(&self) -> std::io::Result<Option<String>> {
        let (name, meaning) = self.variable;
        let on = if self.hosts.is_empty() { "" } else { " on " };
        loop {
            write!(
                std::io::stderr(),
                "{name}{on}{}: {meaning}\n> ",
                self.hosts.join(", ")
            )?;
            let mut line = String::new();
            if std::io::stdin().read_line(&mut line)? == 0 {
                return Ok(None);
            }
            match self.unmet_need(line.trim()) {
                Some(need) => tell!("This must be {need}."),
                None => return Ok(Some(line.trim().to_owned())),
            }
        }
    }

    fn unmet_need(&self, answer: &str) -> Option<&'static str> {
        let (is_met, need) = match self.variable.0 {
            _ if ["", SEARCH_AGAIN].contains(&answer) => return None,
            _ if answer.contains(is_unprintable) || answer.contains("{{") => (false, "plain text"),
            "quorum" | HTTP_PORT => (
                answer.parse::<std::num::NonZeroU16>().is_ok(),
                "a number from 1 to 65535",
            ),
            "version" => (normalize_release(answer).is_some(), "a release of Aurora"),
            MANAGER => (
                answer == OWN_COMMANDS
                    || serde_json::from_value::<ServiceManager>(answer.into()).is_ok(),
                "one of these names",
            ),
            FLAGS_FILE | "log_dir" | "backup_dir" | "serverset_path" | "log_group_path" => {
                (answer.starts_with('/'), "a path that begins with /")
            }
            _ => return None,
        };
        (!is_met).then_some(need)
    }

    fn fill_in(&self, answer: &str, survey: &mut ClusterSurvey) {
        let name = self.variable.0;
        if name == MANAGER || VERBS.contains(&name) {
            survey.typed_service.insert(name, answer.to_owned());
            return;
        }
        let value = answer.parse::<u64>().map_or(answer.into(), Value::from);
        if self.hosts.is_empty() {
            return survey.facts.add(name, value, SOURCE, SourceRank::User);
        }
        for scheduler in survey
            .schedulers
            .iter_mut()
            .filter(|scheduler| self.hosts.contains(&scheduler.name))
        {
            let mut add =
                |name, value: Value| scheduler.facts.add(name, value, SOURCE, SourceRank::User);
            if name == HTTP_PORT {
                let address = format!("{}:{answer}", scheduler.http_host);
                add("api_url", format!("http://{address}/api").into());
                add("outside_at", address.clone().into());
                add("http_at", address.into());
            } else {
                add(name, value.clone());
            }
        }
    }
}
