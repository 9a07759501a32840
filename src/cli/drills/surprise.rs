//! Surprises: things that go wrong during a drill, from a small YAML file.

use std::{fs::File, io::Write as _, path::Path};

use anyhow::Context as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    super::{locate, practice_system::HEALTHY},
    fault::{Fault, System},
};
use runbook::{
    Problems,
    check::{Document, merge, read},
    checker::Checker,
    duration_ms,
    model::Danger,
    problem::{DocPath, nearest, one_of},
};

/// The files that are included, by name.
const INCLUDED: [(&str, &str); 6] = [
    (
        "host-dies",
        include_str!("../../../assets/practice/drills/host-dies.yaml"),
    ),
    (
        "helpful-colleague",
        include_str!("../../../assets/practice/drills/helpful-colleague.yaml"),
    ),
    (
        "damaged-backup",
        include_str!("../../../assets/practice/drills/damaged-backup.yaml"),
    ),
    (
        "next-person",
        include_str!("../../../assets/practice/drills/next-person.yaml"),
    ),
    (
        "full-disk",
        include_str!("../../../assets/practice/drills/full-disk.yaml"),
    ),
    (
        "bad-day",
        include_str!("../../../assets/practice/drills/bad-day.yaml"),
    ),
];
/// The word for any of them.
const RANDOM: &str = "random";
/// The only included one that every system has.
const NEXT_PERSON: &str = "next-person";
/// The text that `firstlight new --drill` writes.
const TEMPLATE: &str = include_str!("../../../assets/new-drill.yaml");

/// An event that a drill can trigger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum What {
    /// A host does not answer any more.
    HostDies,
    /// A dead host is back, with its old log and a running scheduler.
    HostReturns,
    /// A colleague starts a scheduler, or a member of etcd.
    ColleagueStartsScheduler,
    /// The second half of the newest backup is missing.
    NewestBackupDamaged,
    /// A disk is full until someone deletes a file. Only Aurora's practice cluster can do this without root.
    DiskFills,
    /// The trainee's session is killed, and the next person takes over.
    SessionKilled,
    /// A damage of the user's own practice system.
    Damage,
}

/// When an event comes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum When {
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
    pub when: When,
    pub what: What,
    #[serde(default)]
    pub host: Option<String>,
    /// The name of the damage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub damage: Option<String>,
}

/// An event that has happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Happened {
    /// Its position in the list of surprises.
    pub number: usize,
    /// When, in milliseconds UTC.
    pub at_ms: i64,
    pub what: What,
    #[serde(default)]
    pub host: Option<String>,
    /// The name of the damage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub damage: Option<String>,
    /// The name of the damaged file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Why it did not happen after all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed: Option<String>,
}

/// Surprises for a drill.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RawSurprises {
    /// Version of this format: 1.
    #[serde(rename = "format")]
    _format: u64,
    /// `aurora`, `etcd`, or the directory of your own practice system, as seen from this file. The default is `aurora`.
    #[serde(default)]
    system: Option<String>,
    /// The events.
    surprises: Vec<RawSurprise>,
}

/// An event. It has exactly one of `after`, `while` and `at`.
#[derive(Debug, Deserialize, JsonSchema)]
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

impl Happened {
    /// The event as a sentence without a full stop.
    pub fn words(&self) -> String {
        let host = self.host.as_deref().unwrap_or("a host");
        let words = match self.what {
            What::HostDies => format!("{host} died"),
            What::HostReturns => format!("{host} returned with its old log"),
            What::ColleagueStartsScheduler => format!("A colleague started {host}"),
            What::NewestBackupDamaged => "The newest backup was damaged".to_owned(),
            What::DiskFills => format!("The disk of {host} filled up"),
            What::SessionKilled => "The session was killed".to_owned(),
            What::Damage => {
                let name = self.damage.as_deref().unwrap_or_default();
                format!("The damage \u{201c}{name}\u{201d} was added")
            }
        };
        match &self.failed {
            Some(why) => format!("Planned, but it did not happen: {words} ({why})"),
            None => words,
        }
    }
}

impl What {
    const ALL: [Self; 6] = [
        Self::HostDies,
        Self::HostReturns,
        Self::ColleagueStartsScheduler,
        Self::NewestBackupDamaged,
        Self::DiskFills,
        Self::SessionKilled,
    ];

    /// Its name in a file with surprises.
    pub fn name(self) -> String {
        serde_json::to_value(self)
            .ok()
            .and_then(|name| name.as_str().map(str::to_owned))
            .unwrap_or_default()
    }

    fn needs_host(self) -> bool {
        !matches!(
            self,
            Self::NewestBackupDamaged | Self::SessionKilled | Self::Damage
        )
    }
}

/// Reads the surprises that `--surprises` names: a file, an included one, or `random`.
pub fn find(word: &str, system: &System, seed: u64) -> anyhow::Result<Vec<Surprise>> {
    if let System::Own(_) = system
        && [RANDOM, NEXT_PERSON].contains(&word)
    {
        return own(system, seed, word == RANDOM);
    }
    if word == RANDOM {
        return random(system, seed);
    }
    let included = INCLUDED.iter().find(|(name, _)| *name == word);
    let (name, bytes) = match included {
        Some((name, text)) => ((*name).to_owned(), text.as_bytes().to_vec()),
        None => {
            let names: Vec<&str> = INCLUDED.iter().map(|(name, _)| *name).collect();
            let bytes = std::fs::read(word).with_context(|| {
                format!(
                    "reading the surprises {word} (included are {}, and {RANDOM} chooses one)",
                    names.join(", ")
                )
            })?;
            (word.to_owned(), bytes)
        }
    };
    let (of, surprises) = load(&name, &bytes).map_err(anyhow::Error::new)?;
    anyhow::ensure!(
        of == *system,
        "{name} has surprises for {}, and this drill is for {}",
        of.name(),
        system.name()
    );
    Ok(surprises)
}

/// Why a drill with these surprises needs a person. `None` if Firstlight can play the trainee.
pub fn needs_person(surprises: &[Surprise]) -> Option<String> {
    let (what, why) = surprises.iter().find_map(|one| match one.what {
        What::NewestBackupDamaged => Some((one.what, "choose another backup")),
        What::HostReturns => Some((one.what, "decide what to do with the host")),
        _ => None,
    })?;
    Some(format!(
        "this drill needs a person, who has to {why} after {}; without a person, use host-dies, helpful-colleague, \
         full-disk or next-person",
        what.name()
    ))
}

/// The same seed always brings the same surprises, so that a colleague can repeat the drill.
fn random(system: &System, seed: u64) -> anyhow::Result<Vec<Surprise>> {
    let hash = text::digest::sha256_hex(format!("surprises {seed}").as_bytes());
    let mut numbers = hash.bytes().map(usize::from);
    let mut pick = |among: &[&str]| {
        let at = numbers.next().unwrap_or(0) % among.len().max(1);
        among
            .get(at)
            .map_or_else(String::new, |&word| word.to_owned())
    };
    // Not the first host, which may have the only good data.
    let (hosts, steps): (&[&str], &[&str]) = match system {
        System::Etcd => (&["m2", "m3"], &["stop", "hold"]),
        _ => (&["s2", "s3"], &["stop-schedulers", "hold"]),
    };
    let has_dead_host = Fault::of(system, seed)?.has_dead_host();
    let what = match pick(&["dies", "starts"]).as_str() {
        // Without a second host there would be no quorum.
        "dies" if !has_dead_host => What::HostDies,
        _ => What::ColleagueStartsScheduler,
    };
    Ok(vec![Surprise {
        when: When::After(pick(steps)),
        what,
        host: Some(pick(hosts)),
        damage: None,
    }])
}

/// A surprise for the user's own practice system, after the first step that changes something: another damage, or the
/// end of the session.
fn own(system: &System, seed: u64, wants_damage: bool) -> anyhow::Result<Vec<Surprise>> {
    let runbook = locate::loaded(&system.runbook()?)?;
    let changes = runbook
        .steps()
        .find(|(_, step)| step.danger != Danger::Reads)
        .with_context(|| format!("the runbook of {} changes nothing", system.name()))?;
    let fault = Fault::of(system, seed)?;
    let others = damages(system)?
        .into_iter()
        .filter(|name| *name != fault.name() && wants_damage);
    let others: Vec<String> = others.collect();
    let number = usize::try_from(seed)? % others.len().max(1);
    let damage = others.into_iter().nth(number);
    Ok(vec![Surprise {
        when: When::After(changes.1.id.to_string()),
        what: damage
            .as_ref()
            .map_or(What::SessionKilled, |_| What::Damage),
        host: None,
        damage,
    }])
}

/// The names of all damages of a system with scripts.
fn damages(system: &System) -> anyhow::Result<Vec<String>> {
    let scripts = system.scripts().context("it has no scripts")?;
    let damages = scripts.damages()?.into_iter();
    let broken = damages.filter(|damage| damage.name != HEALTHY);
    Ok(broken.map(|damage| damage.name).collect())
}

/// Creates a file with surprises to fill in.
pub fn new(path: &str) -> anyhow::Result<()> {
    let made = File::options().write(true).create_new(true).open(path);
    made.and_then(|mut file| file.write_all(TEMPLATE.as_bytes()))
        .with_context(|| format!("writing {path}"))?;
    tell!(
        "{path}\nCheck it with `firstlight lint {path}`, and use it with `firstlight drill --surprises {path}`."
    );
    Ok(())
}

/// True if a file has surprises and is no runbook.
pub fn is_surprises(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes)
        .lines()
        .any(|line| line.starts_with("surprises:"))
}

/// Reads and checks a file with surprises.
pub fn load(name: &str, bytes: &[u8]) -> Result<(System, Vec<Surprise>), Problems> {
    let schema = serde_json::Value::from(schemars::schema_for!(RawSurprises));
    let Document { node, value, shape } = read(name, bytes, "a file with surprises", &schema)?;
    let mut checker = Checker::new(name, &node);
    let mut found = None;
    match serde_json::from_value::<RawSurprises>(value) {
        Ok(raw) => found = checked(&mut checker, Path::new(name), raw),
        Err(error) if shape.problems.0.is_empty() => {
            let message = format!("it does not have the shape of a file with surprises: {error}");
            checker.report(&DocPath::root(), message, None);
        }
        Err(_) => {}
    }
    let problems = merge(shape, checker.problems);
    match found {
        Some(found) if problems.0.is_empty() => Ok(found),
        _ => Err(problems),
    }
}

fn checked(
    checker: &mut Checker<'_>,
    file: &Path,
    raw: RawSurprises,
) -> Option<(System, Vec<Surprise>)> {
    let found = system_of(file, raw.system).and_then(|system| Ok((Names::of(&system)?, system)));
    let (names, system) = match found {
        Ok(found) => found,
        Err(error) => {
            checker.report(&DocPath::root().key("system"), format!("{error:#}"), None);
            return None;
        }
    };
    let all = DocPath::root().key("surprises");
    let surprises = raw
        .surprises
        .into_iter()
        .enumerate()
        .filter_map(|(at, one)| {
            let path = all.index(at);
            let what = match names.event(&one.event) {
                Ok(what) => what,
                Err(known) => {
                    let known = known.iter().map(String::as_str);
                    let message = format!("there is no event {}", one.event);
                    checker.report(&path.key("event"), message, Some(one_of(known)));
                    return None;
                }
            };
            let hosts = Some(one_of(names.hosts.iter().copied()));
            match &one.host {
                Some(_) if names.hosts.is_empty() => {
                    let message = "`host` has no effect here: the script `damage` chooses the host";
                    checker.report(&path.key("host"), message, None);
                }
                Some(host) if !names.hosts.contains(&host.as_str()) => {
                    let message = format!("there is no host {host} in this drill");
                    checker.report(&path.key("host"), message, hosts);
                }
                None if what.needs_host() => {
                    let message = "`host` is missing: this event happens to a host";
                    checker.report(&path, message, hosts);
                }
                _ => {}
            }
            let when = when(checker, &path, &one, &names.steps)?;
            Some(Surprise {
                when,
                what,
                host: one.host,
                damage: (what == What::Damage).then_some(one.event),
            })
        });
    let surprises = surprises.collect();
    Some((system, surprises))
}

/// The names that surprises for a system can use.
struct Names {
    hosts: Vec<&'static str>,
    steps: Vec<String>,
    damages: Vec<String>,
    events: Vec<What>,
}

impl Names {
    fn of(system: &System) -> anyhow::Result<Self> {
        let runbook = locate::loaded(&system.runbook()?)?;
        let mut events = What::ALL.to_vec();
        let (hosts, damages) = match system {
            System::Aurora => (vec!["s1", "s2", "s3"], Vec::new()),
            System::Etcd => {
                events.retain(|event| *event != What::DiskFills);
                (vec!["m1", "m2", "m3"], Vec::new())
            }
            System::Own(_) => {
                events = vec![What::SessionKilled];
                (Vec::new(), damages(system)?)
            }
        };
        let steps = runbook.steps().map(|(_, step)| step.id.to_string());
        Ok(Self {
            hosts,
            steps: steps.collect(),
            damages,
            events,
        })
    }

    /// The event with this name.
    fn event(&self, name: &str) -> Result<What, Vec<String>> {
        if self.damages.iter().any(|damage| damage == name) {
            return Ok(What::Damage);
        }
        let found = self.events.iter().find(|what| what.name() == name);
        found.copied().ok_or_else(|| {
            let events = self.events.iter().map(|what| what.name());
            self.damages.iter().cloned().chain(events).collect()
        })
    }
}

/// Reads `system`. A path begins at the directory of the file.
fn system_of(file: &Path, named: Option<String>) -> anyhow::Result<System> {
    match System::from(named.unwrap_or_else(|| "aurora".to_owned())) {
        System::Own(dir) => {
            let dir = file.parent().unwrap_or(Path::new(".")).join(dir);
            System::parse(&dir.display().to_string())
        }
        known => Ok(known),
    }
}

fn when(
    checker: &mut Checker<'_>,
    path: &DocPath,
    one: &RawSurprise,
    steps: &[String],
) -> Option<When> {
    let (key, step) = match (&one.after, &one.r#while, &one.at) {
        (Some(step), None, None) => ("after", step),
        (None, Some(step), None) => ("while", step),
        (None, None, Some(time)) => match duration_ms(&runbook::inventory::scalar_text(time)) {
            Ok(ms) => return Some(When::At(ms)),
            Err(why) => {
                checker.report(&path.key("at"), why, None);
                return None;
            }
        },
        _ => {
            let message = "an event has exactly one of `after`, `while` and `at`";
            checker.report(path, message, None);
            return None;
        }
    };
    if !steps.contains(step) {
        let known = steps.iter().map(String::as_str);
        let hint = match nearest(step, known.clone()) {
            Some(step) => format!("did you mean {step}?"),
            None => format!("the steps are {}", steps.join(", ")),
        };
        checker.report(
            &path.key(key),
            format!("there is no step {step}"),
            Some(hint),
        );
        return None;
    }
    Some(if key == "after" {
        When::After(step.clone())
    } else {
        When::While(step.clone())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_included_files_and_the_template_are_good() {
        for (name, text) in INCLUDED.iter().copied().chain([("new", TEMPLATE)]) {
            let (_, surprises) = load(name, text.as_bytes()).unwrap();
            assert!(!surprises.is_empty(), "{name}");
            assert!(is_surprises(text.as_bytes()));
        }
    }

    #[test]
    fn mistakes_are_named_with_their_place() {
        let text = "format: 1\nsurprises:\n  - { event: host-dies, after: stop-scheduler, host: s3 }\n  \
                    - { event: host-dies, at: 5min }\n  - { event: host-dies, host: s9, after: commit, at: 1min }\n  \
                    - { event: session-killed, at: 10 }\n  - { event: session-killed, after: zzz }\n";
        let problems = load("mine.yaml", text.as_bytes()).unwrap_err().to_string();
        for says in [
            "mine.yaml:3",
            "did you mean stop-schedulers?",
            "`host` is missing",
            "there is no host s9",
            "exactly one of",
            "mine.yaml:6",
            "the steps are running-tasks, early-backups",
        ] {
            assert!(problems.contains(says), "{says}: {problems}");
        }
    }

    #[test]
    fn chance_is_repeatable() {
        let random = |system: &System, seed| random(system, seed).unwrap();
        for seed in 1000..1020 {
            assert_eq!(random(&System::Aurora, seed), random(&System::Aurora, seed));
        }
        let all: std::collections::BTreeSet<String> = (1000..1020)
            .map(|seed| format!("{:?}", random(&System::Etcd, seed)))
            .collect();
        assert!(all.len() > 3, "{all:?}");
    }
}
