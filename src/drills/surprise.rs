//! Surprises: things that go wrong during a drill, from a small YAML file.

use std::{fs::File, io::Write as _, path::Path};

use anyhow::Context as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    DrillSetup,
    fault::{DEFAULT_SYSTEM, DrillFault, DrillSystem},
    rules::SurpriseNames,
};
pub use crate::practice_clusters::SurpriseKind;
use driver::{headless::load_yaml, locate};
use runbook::{
    Problems,
    checker::Checker,
    inventory::scalar_text,
    model::Danger,
    parse_duration_ms,
    problem::{DocPath, most_similar, one_of},
};

/// The files that are included, by name.
const BUILTIN: [(&str, &str); 6] = [
    (
        "host-dies",
        include_str!("../../assets/practice/drills/host-dies.yaml"),
    ),
    (
        "helpful-colleague",
        include_str!("../../assets/practice/drills/helpful-colleague.yaml"),
    ),
    (
        "damaged-backup",
        include_str!("../../assets/practice/drills/damaged-backup.yaml"),
    ),
    (
        "next-person",
        include_str!("../../assets/practice/drills/next-person.yaml"),
    ),
    (
        "full-disk",
        include_str!("../../assets/practice/drills/full-disk.yaml"),
    ),
    (
        "bad-day",
        include_str!("../../assets/practice/drills/bad-day.yaml"),
    ),
];
/// The value of `--surprises` that lets the seed choose.
const RANDOM: &str = "random";
/// The same, among all included ones.
const ANY: &str = "any";
/// The only included one that every system has.
const NEXT_PERSON: &str = "next-person";
/// The text that `firstlight new --drill` writes.
const TEMPLATE: &str = include_str!("../../assets/new-drill.yaml");

/// When an event comes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SurpriseTrigger {
    /// When this step is done.
    After(String),
    /// When this step waits for the trainee.
    While(String),
    /// This many milliseconds after the start.
    At(u64),
}

/// A planned event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Surprise {
    pub when: SurpriseTrigger,
    pub what: SurpriseKind,
    pub host: Option<String>,
    /// The name of the damage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<String>,
}

/// An event that has happened.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct TriggeredSurprise {
    /// Its position in the list of surprises.
    pub number: usize,
    /// When, in milliseconds UTC.
    pub at_ms: i64,
    pub what: SurpriseKind,
    pub host: Option<String>,
    /// The name of the damage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<String>,
    /// The name of the damaged file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Why it did not happen after all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed: Option<String>,
}

/// Generates the schema that is saved in `assets`.
pub fn surprises_schema() -> schemars::Schema {
    schemars::schema_for!(RawSurprises)
}

/// Surprises for a drill.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RawSurprises {
    /// Version of this format: 1.
    #[serde(rename = "format")]
    _format: u64,
    /// `aurora`, `etcd`, or the directory of your practice system, relative to this file. The default is `aurora`.
    #[serde(default)]
    system: Option<String>,
    /// The events.
    surprises: Vec<RawSurprise>,
}

/// An event. It has exactly one of `after`, `while` and `at`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RawSurprise {
    /// What happens. For your own practice system, the name of a damage.
    event: String,
    /// The host to which it happens.
    #[serde(default)]
    host: Option<String>,
    /// It happens when this step is done.
    #[serde(default)]
    after: Option<String>,
    /// It happens when this step is on the screen and waits for the trainee.
    #[serde(default)]
    r#while: Option<String>,
    /// It happens this long after the start of the drill, such as `5min`.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    at: Option<serde_json::Value>,
}

impl TriggeredSurprise {
    /// True if this event damaged the file with this name or path.
    pub fn has_damaged(&self, path: &str) -> bool {
        self.file
            .as_ref()
            .is_some_and(|file| path.ends_with(file.trim()))
    }

    /// The event as a sentence without a full stop.
    pub fn describe(&self) -> String {
        let host = self.host.as_deref().unwrap_or("a host");
        let sentence = match self.what {
            SurpriseKind::HostDies => format!("{host} died"),
            SurpriseKind::HostReturns => format!("{host} was switched on again"),
            SurpriseKind::ColleagueStartsScheduler => format!("A colleague started {host}"),
            SurpriseKind::NewestBackupDamaged => "The newest backup was damaged".to_owned(),
            SurpriseKind::DiskFills => format!("The disk of {host} filled up"),
            SurpriseKind::SessionKilled => "The session was killed".to_owned(),
            SurpriseKind::Damage => {
                let name = self.damage.as_deref().unwrap_or_default();
                format!("The damage \u{201c}{name}\u{201d} was added")
            }
        };
        match &self.failed {
            Some(why) => format!("Planned, but it did not happen: {sentence} ({why})"),
            None => sentence,
        }
    }
}

/// Begins a number that stands for included surprises, so that the trainee's command does not name them.
const DISGUISED: &str = "set-";

/// Replaces names of included surprises by a number. It has one bit for each, mixed with the seed.
pub fn disguise(names: &str, seed: u64) -> String {
    let bits = names.split(',').try_fold(0, |bits, name| {
        Some(bits | 1 << BUILTIN.iter().position(|(known, _)| *known == name)?)
    });
    bits.map_or_else(
        || names.to_owned(),
        |bits: u64| format!("{DISGUISED}{}", bits ^ seed),
    )
}

/// Reads the surprises that `--surprises` names: a file, included ones, or `random`.
pub fn find(
    words: &str,
    system: &DrillSystem,
    seed: u64,
    setup: &DrillSetup,
) -> anyhow::Result<Vec<Surprise>> {
    let number = words
        .strip_prefix(DISGUISED)
        .and_then(|number| number.parse::<u64>().ok());
    let names: Vec<&str> = match number.map(|number| number ^ seed) {
        _ if Path::new(words).exists() => vec![words],
        Some(bits) => {
            anyhow::ensure!(
                (1..1 << BUILTIN.len()).contains(&bits),
                "{words} belongs to another seed: use the whole command that you were given"
            );
            (0..)
                .zip(BUILTIN)
                .filter(|(bit, _)| bits >> bit & 1 == 1)
                .map(|(_, (name, _))| name)
                .collect()
        }
        None => words.split(',').collect(),
    };
    let mut all = Vec::new();
    for name in names {
        let mut found = find_one(name, system, seed, setup)?;
        found.retain(|surprise| !all.contains(surprise));
        all.extend(found);
    }
    Ok(all)
}

/// Gives an included surprise the steps and the hosts of another system. `None` if that has no such step.
fn renamed(mut surprise: Surprise, from: SurpriseNames, to: SurpriseNames) -> Option<Surprise> {
    let rename = |name: &str, from: &[&str], to: &[&str]| {
        from.iter()
            .zip(to)
            .find_map(|(old, new)| (*old == name).then(|| (*new).to_owned()))
    };
    if let SurpriseTrigger::After(step) | SurpriseTrigger::While(step) = &mut surprise.when {
        *step = rename(step, &from.steps, &to.steps)?;
    }
    surprise.host = surprise
        .host
        .and_then(|host| rename(&host, &from.hosts, &to.hosts));
    Some(surprise)
}

fn find_one(
    word: &str,
    system: &DrillSystem,
    seed: u64,
    setup: &DrillSetup,
) -> anyhow::Result<Vec<Surprise>> {
    if let DrillSystem::Own(_) = system
        && [RANDOM, ANY, NEXT_PERSON].contains(&word)
    {
        return own_system_surprises(system, seed, word != NEXT_PERSON);
    }
    if word == RANDOM {
        return random_surprises(system, seed);
    }
    if word == ANY {
        let mut all = BUILTIN
            .iter()
            .map(|(name, _)| find_one(name, system, seed, setup))
            .collect::<anyhow::Result<Vec<_>>>()?;
        // Without a second host there would be no quorum.
        let may_die = !DrillFault::from_seed(system, seed)?.has_dead_host;
        all.retain(|set| may_die || set.iter().all(|one| one.what != SurpriseKind::HostDies));
        return Ok(all.swap_remove(usize::try_from(seed)? % all.len()));
    }
    let bytes = match BUILTIN.iter().find(|(name, _)| *name == word) {
        Some(&(_, text)) => text.into(),
        None => driver::input_file::read_yaml(word).with_context(|| {
            let names = BUILTIN.map(|(name, _)| name).join(", ");
            format!("reading the surprises {word} (included are {names}, and {ANY} chooses one)")
        })?,
    };
    let (file_system, surprises) = load_surprises(word, &bytes, setup)?;
    let names = file_system
        .rules()
        .surprise_names()
        .zip(system.rules().surprise_names());
    if let Some((from, to)) = names
        && from != to
        && BUILTIN.iter().any(|(name, _)| *name == word)
    {
        return Ok(surprises
            .into_iter()
            .filter_map(|surprise| renamed(surprise, from, to))
            .collect());
    }
    anyhow::ensure!(
        file_system.name() == system.name(),
        "{word} has surprises for {}, and this drill is for {}",
        file_system.name(),
        system.name()
    );
    Ok(surprises)
}

/// Names the surprises that will have no effect.
pub fn surprise_warnings(surprises: &[Surprise]) -> Vec<String> {
    let hosts = |what| {
        surprises
            .iter()
            .filter(move |surprise| surprise.what == what)
            .filter_map(|surprise| surprise.host.as_ref())
    };
    let never_died = hosts(SurpriseKind::HostReturns)
        .filter(|host| !hosts(SurpriseKind::HostDies).any(|dead| dead == *host));
    never_died.map(|host| format!("{host} returns, but no surprise lets it die: add host-dies, unless the scenario begins without it")).collect()
}

/// Why a drill with these surprises needs a person. `None` if Firstlight can play the trainee.
pub fn why_person_is_needed(surprises: &[Surprise]) -> Option<String> {
    surprises.iter().find_map(|surprise| {
        let task = match surprise.what {
            SurpriseKind::NewestBackupDamaged => "choose another backup",
            SurpriseKind::HostReturns => "decide what to do with the host",
            _ => return None,
        };
        Some(format!(
            "this drill needs a person, who has to {task} after {}; without a person, use host-dies, helpful-colleague, \
             full-disk or next-person",
            surprise.what.name()
        ))
    })
}

/// The same seed always brings the same surprises, so that a colleague can repeat the drill.
fn random_surprises(system: &DrillSystem, seed: u64) -> anyhow::Result<Vec<Surprise>> {
    let hash = text::digest::sha256_hex(format!("surprises {seed}").as_bytes());
    let mut digits = hash.bytes();
    let [dies, is_early, is_second] =
        [(); 3].map(|()| digits.next().unwrap_or(0).is_multiple_of(2));
    // Not the first host, which may have the only good data.
    let SurpriseNames {
        hosts: [_, second, third],
        steps: [stop, ..],
        ..
    } = system
        .rules()
        .surprise_names()
        .context("this system has no random surprises")?;
    // Without a second host there would be no quorum.
    let may_die = !DrillFault::from_seed(system, seed)?.has_dead_host;
    Ok(vec![Surprise {
        when: SurpriseTrigger::After(if is_early { stop } else { "hold" }.to_owned()),
        what: if dies && may_die {
            SurpriseKind::HostDies
        } else {
            SurpriseKind::ColleagueStartsScheduler
        },
        host: Some(if is_second { second } else { third }.to_owned()),
        damage: None,
    }])
}

/// A surprise for the user's own practice system, after the first step that changes something: another damage, or the
/// end of the session.
fn own_system_surprises(
    system: &DrillSystem,
    seed: u64,
    wants_damage: bool,
) -> anyhow::Result<Vec<Surprise>> {
    let runbook = locate::parse_runbook(&system.rules().runbook()?)?;
    let (_, step) = runbook
        .steps_with_phases()
        .find(|(_, step)| step.danger != Danger::Reads)
        .with_context(|| format!("the runbook of {} changes nothing", system.name()))?;
    let fault = DrillFault::from_seed(system, seed)?.name;
    let mut others = damage_names(system)?;
    others.retain(|name| wants_damage && *name != fault);
    let damage = others
        .get(usize::try_from(seed)? % others.len().max(1))
        .cloned();
    Ok(vec![Surprise {
        when: SurpriseTrigger::After(step.id.to_string()),
        what: if damage.is_some() {
            SurpriseKind::Damage
        } else {
            SurpriseKind::SessionKilled
        },
        host: None,
        damage,
    }])
}

/// The names of all damages of a system.
fn damage_names(system: &DrillSystem) -> anyhow::Result<Vec<String>> {
    let faults = system.rules().faults()?;
    let broken = faults.iter().filter(|fault| !fault.is_false_alarm());
    Ok(broken.map(|fault| fault.name.clone()).collect())
}

/// Creates a file with surprises to fill in.
pub fn new_surprises(path: &str) -> anyhow::Result<()> {
    let created = File::create_new(path);
    created
        .and_then(|mut file| file.write_all(TEMPLATE.as_bytes()))
        .with_context(|| format!("writing {path}"))?;
    tell!(
        "{path}\nCheck it with `firstlight lint {path}`, and use it with `firstlight drill --surprises {path}`."
    );
    Ok(())
}

/// Reads and checks a file with surprises.
pub fn load_surprises(
    name: &str,
    bytes: &[u8],
    setup: &DrillSetup,
) -> Result<(DrillSystem, Vec<Surprise>), Problems> {
    load_yaml(
        name,
        bytes,
        "a file with surprises",
        include_str!("../../assets/surprises.schema.json"),
        |raw: RawSurprises, checker| {
            let names = ValidNames::for_system(Path::new(name), raw.system.as_deref(), setup)
                .map_err(|error| {
                    checker.report(&DocPath::root().key("system"), format!("{error:#}"), None);
                })
                .ok()?;
            let numbered = raw.surprises.into_iter().enumerate();
            let surprises = numbered
                .filter_map(|(index, surprise)| names.check(checker, index, surprise))
                .collect();
            Some((names.system, surprises))
        },
    )
}

/// The names that surprises for a system can use.
struct ValidNames {
    system: DrillSystem,
    hosts: Vec<&'static str>,
    steps: Vec<String>,
    events: Vec<(String, SurpriseKind)>,
}

impl ValidNames {
    /// Reads the `system` of a file. A path begins at the directory of the file.
    fn for_system(file: &Path, name: Option<&str>, setup: &DrillSetup) -> anyhow::Result<Self> {
        let mut system = setup.system(name.unwrap_or(DEFAULT_SYSTEM));
        if let DrillSystem::Own(own) = &system {
            let dir = file.parent().unwrap_or(Path::new(".")).join(own.argument());
            system = setup.find_system(&dir.display().to_string())?;
        }
        let runbook = locate::parse_runbook(&system.rules().runbook()?)?;
        let mut events = SurpriseKind::ALL.map(|what| (what.name(), what)).to_vec();
        let hosts = match system.rules().surprise_names() {
            Some(names) => names.hosts.to_vec(),
            None => {
                events = damage_names(&system)?
                    .into_iter()
                    .map(|name| (name, SurpriseKind::Damage))
                    .collect();
                events.push((
                    SurpriseKind::SessionKilled.name(),
                    SurpriseKind::SessionKilled,
                ));
                Vec::new()
            }
        };
        let steps = runbook
            .steps_with_phases()
            .map(|(_, step)| step.id.to_string())
            .collect();
        Ok(Self {
            system,
            hosts,
            steps,
            events,
        })
    }

    /// Checks the surprise at this position of its file.
    fn check(&self, checker: &mut Checker<'_>, index: usize, raw: RawSurprise) -> Option<Surprise> {
        let path = DocPath::root().key("surprises").index(index);
        let Some(&(_, what)) = self.events.iter().find(|(name, _)| *name == raw.event) else {
            let known = one_of(self.events.iter().map(|(name, _)| name.as_str()));
            checker.report(
                &path.key("event"),
                format!("there is no event {}", raw.event),
                Some(known),
            );
            return None;
        };
        let hosts = Some(one_of(self.hosts.iter().copied()));
        match raw.host.as_deref() {
            Some(_) if self.hosts.is_empty() => {
                let message = "`host` has no effect here: the script `damage` chooses the host";
                checker.report(&path.key("host"), message, None);
            }
            Some(host) if !self.hosts.contains(&host) => {
                checker.report(
                    &path.key("host"),
                    format!("there is no host {host} in this drill"),
                    hosts,
                );
            }
            None if what.needs_host() => {
                checker.report(
                    &path,
                    "`host` is missing: this event happens to a host",
                    hosts,
                );
            }
            _ => {}
        }
        let when = match (raw.after, raw.r#while, raw.at) {
            (Some(step), None, None) => {
                SurpriseTrigger::After(self.check_step(checker, &path.key("after"), step)?)
            }
            (None, Some(step), None) => {
                SurpriseTrigger::While(self.check_step(checker, &path.key("while"), step)?)
            }
            (None, None, Some(time)) => parse_duration_ms(&scalar_text(&time))
                .map(SurpriseTrigger::At)
                .map_err(|why| checker.report(&path.key("at"), why, None))
                .ok()?,
            _ => {
                checker.report(
                    &path,
                    "an event has exactly one of `after`, `while` and `at`",
                    None,
                );
                return None;
            }
        };
        Some(Surprise {
            when,
            what,
            host: raw.host,
            damage: (what == SurpriseKind::Damage).then_some(raw.event),
        })
    }

    /// Returns the step if the runbook has it.
    fn check_step(
        &self,
        checker: &mut Checker<'_>,
        path: &DocPath,
        step: String,
    ) -> Option<String> {
        if self.steps.contains(&step) {
            return Some(step);
        }
        let hint = match most_similar(&step, self.steps.iter().map(String::as_str)) {
            Some(step) => format!("did you mean {step}?"),
            None => format!("the steps are {}", self.steps.join(", ")),
        };
        checker.report(path, format!("there is no step {step}"), Some(hint));
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::systems::DRILLS;

    #[test]
    fn the_built_in_files_and_the_template_are_valid() {
        for (name, text) in BUILTIN.iter().copied().chain([("new", TEMPLATE)]) {
            let (_, surprises) = load_surprises(name, text.as_bytes(), &DRILLS).unwrap();
            assert!(!surprises.is_empty(), "{name}");
        }
    }

    #[test]
    fn mistakes_are_reported_with_file_and_line() {
        let text = "format: 1\nsurprises:\n  - { event: host-dies, after: stop-scheduler, host: s3 }\n  \
                    - { event: host-dies, at: 5min }\n  - { event: host-dies, host: s9, after: commit, at: 1min }\n  \
                    - { event: session-killed, at: 10 }\n  - { event: session-killed, after: zzz }\n";
        let problems = load_surprises("mine.yaml", text.as_bytes(), &DRILLS)
            .unwrap_err()
            .to_string();
        for expected in [
            "mine.yaml:3",
            "did you mean stop-schedulers?",
            "`host` is missing",
            "there is no host s9",
            "exactly one of",
            "mine.yaml:6",
            "the steps are running-tasks, early-backups",
        ] {
            assert!(problems.contains(expected), "{expected}: {problems}");
        }
    }

    #[test]
    fn included_surprises_can_be_combined_disguised_and_used_for_etcd() {
        let names = "host-dies,damaged-backup";
        let code = disguise(names, 4711);
        assert!(!code.contains("dies") && disguise("mine.yaml", 1) == "mine.yaml");
        let found = find(&code, &DRILLS.system("etcd"), 4711, &DRILLS).unwrap();
        assert_eq!(
            found,
            find(names, &DRILLS.system("etcd"), 4711, &DRILLS).unwrap()
        );
        assert_eq!((found.len(), found[0].host.as_deref()), (2, Some("m3")));
        assert_eq!(found[1].when, SurpriseTrigger::While("stop".to_owned()));
        assert!(find(&code, &DRILLS.system("etcd"), 1000, &DRILLS).is_err());
    }

    #[test]
    fn the_return_of_a_host_that_never_died_gets_a_warning() {
        let mut day = find("bad-day", &DRILLS.system("aurora"), 1, &DRILLS).unwrap();
        assert_eq!(surprise_warnings(&day), [""; 0]);
        day.remove(0);
        assert!(surprise_warnings(&day)[0].starts_with("s3 returns"));
    }

    #[test]
    fn the_seed_determines_the_random_surprises() {
        let random = |system: &DrillSystem, seed| random_surprises(system, seed).unwrap();
        for seed in 1000..1020 {
            assert_eq!(
                random(&DRILLS.system("aurora"), seed),
                random(&DRILLS.system("aurora"), seed)
            );
        }
        let all: std::collections::BTreeSet<String> = (1000..1020)
            .map(|seed| format!("{:?}", random(&DRILLS.system("etcd"), seed)))
            .collect();
        assert!(all.len() > 3, "{all:?}");
    }
}
