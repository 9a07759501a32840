//! Facts about a cluster, and how credible their sources are.

use std::{cmp::Reverse, collections::BTreeMap};

use serde_json::Value;

use crate::discover::yaml::{Origin, is_unprintable};
use runbook::inventory::scalar_text;

/// Longest value, in bytes; a path has 4096 at most.
const VALUE_BYTES_MAX: usize = 4096;
/// The source of values that are kept.
pub const EARLIER_SOURCE: &str = "as in the earlier inventory";

/// The credibility of a source, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceRank {
    /// The running scheduler, or the machine under it.
    Running,
    /// A file that the scheduler is started with.
    File,
    /// An earlier inventory. This and all later sources may be old or general, so they contradict nothing.
    Earlier,
    /// The usual place of the packages, if it exists.
    Package,
    /// The user's answer.
    User,
}

impl SourceRank {
    pub const fn origin(self) -> Origin {
        match self {
            Self::Running => Origin::Seen,
            Self::File | Self::Earlier => Origin::Read,
            Self::Package => Origin::Assumed,
            Self::User => Origin::Typed,
        }
    }
}

/// A value and where it comes from.
#[derive(Debug, Clone, PartialEq)]
pub struct Fact {
    /// A text, a number, or yes or no.
    pub value: Value,
    /// The source in words, without the host.
    pub source: String,
    rank: SourceRank,
}

impl Fact {
    fn agrees_with(&self, other: &Self) -> bool {
        normalize(&self.value) == normalize(&other.value)
    }
}

/// Facts about one host, or about the cluster, by variable.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DiscoveredFacts {
    pub(super) by_name: BTreeMap<String, Vec<Fact>>,
    /// The refused facts, in words.
    pub(super) refused: Vec<String>,
    guesses: BTreeMap<String, Guess>,
}

/// A script's default for a value that may be set elsewhere. It is only offered as an answer.
#[derive(Debug, Clone, PartialEq)]
pub struct Guess {
    pub value: String,
    pub why: String,
}

impl DiscoveredFacts {
    /// Returns the values of an earlier inventory.
    pub fn from_earlier_inventory(vars: BTreeMap<String, Value>) -> Self {
        let mut facts = Self::default();
        for (name, value) in vars {
            facts.add(&name, value, EARLIER_SOURCE, SourceRank::Earlier);
        }
        facts
    }

    /// Adds a fact. Refuses a value that cannot be a variable's, and reports it.
    pub fn add(&mut self, name: &str, value: impl Into<Value>, from: &str, rank: SourceRank) {
        let value = value.into();
        let is_plain = match value.as_str() {
            Some("") => return,
            Some(text) => {
                text.len() <= VALUE_BYTES_MAX
                    && !text.contains(is_unprintable)
                    && !text.contains("{{")
            }
            None => value.is_number() || value.is_boolean(),
        };
        if is_plain {
            let from = from.to_owned();
            self.by_name.entry(name.to_owned()).or_default().push(Fact {
                value,
                source: from,
                rank,
            });
        } else {
            self.refused
                .push(format!("{name}: {from} is no plain text, and is ignored"));
        }
    }

    /// Adds a fact of the running scheduler or of its machine.
    pub fn observe(&mut self, name: &str, value: impl Into<Value>, from: &str) {
        self.add(name, value, from, SourceRank::Running);
    }

    /// Adds a value that is usual, but not confirmed.
    pub fn assume(&mut self, name: &str, value: impl Into<Value>, from: &str) {
        if self.guess(name).is_none() {
            self.add(name, value, from, SourceRank::Package);
        }
    }

    pub fn guess(&self, name: &str) -> Option<&Guess> {
        self.guesses.get(name)
    }

    pub fn add_guess(&mut self, name: &str, value: &str, why: &str) {
        self.guesses.insert(
            name.to_owned(),
            Guess {
                value: value.to_owned(),
                why: why.to_owned(),
            },
        );
    }

    /// Turns each value that the other facts do not share into a guess.
    pub fn doubt_differences(&mut self, other: &Self, why: &str) {
        for name in self.by_name.clone().into_keys() {
            if let Some(value) = self.text(&name)
                && other.text(&name).as_ref() != Some(&value)
            {
                self.by_name.remove(&name);
                self.add_guess(&name, &value, why);
            }
        }
    }

    /// Replaces all facts about a variable by this observation.
    pub fn replace(&mut self, name: &str, value: impl Into<Value>, from: &str) {
        self.by_name.remove(name);
        self.observe(name, value, from);
    }

    pub fn extend(&mut self, other: Self) {
        for (name, facts) in other.by_name {
            self.by_name.entry(name).or_default().extend(facts);
        }
        self.refused.extend(other.refused);
        self.guesses.extend(other.guesses);
    }

    /// Returns the facts about a variable.
    pub fn get(&self, name: &str) -> &[Fact] {
        self.by_name.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the most credible value as text.
    pub fn text(&self, name: &str) -> Option<String> {
        let best = self.get(name).iter().min_by_key(|fact| fact.rank)?;
        Some(scalar_text(&best.value))
    }

    /// Chooses the value of a variable.
    pub(super) fn choose_value(&self, name: &str) -> Option<ChosenValue> {
        let facts: Vec<_> = self.get(name).iter().map(|fact| (None, fact)).collect();
        choose_among(&facts)
    }
}

/// Normalizes a value for comparison: the order of servers does not matter.
fn normalize(value: &Value) -> String {
    let text = scalar_text(value);
    let (scheme, rest) = text.split_once("://").unwrap_or(("", &text));
    let (servers, path) = rest.split_once('/').unwrap_or((rest, ""));
    if !servers.contains(',') {
        return text;
    }
    let mut servers: Vec<&str> = servers.split(',').collect();
    servers.sort_unstable();
    format!("{scheme}://{}/{path}", servers.join(","))
}

/// The value that was chosen among all facts.
#[derive(Debug, PartialEq)]
pub(super) struct ChosenValue {
    pub value: Value,
    pub origin: Origin,
    /// Its hosts and sources: `s1, s2: command line; s3: /vars`.
    pub source: String,
    /// Contradicting facts, in words.
    pub contradictions: Vec<String>,
}

/// Chooses a value among facts with their hosts: the best source counts, then the majority of hosts, then the first.
pub(super) fn choose_among(candidates: &[(Option<&str>, &Fact)]) -> Option<ChosenValue> {
    let facts = candidates.iter().map(|(_, fact)| *fact);
    let chosen = facts.clone().min_by_key(|fact| {
        let same = facts
            .clone()
            .filter(|other| other.rank == fact.rank && other.agrees_with(fact));
        (fact.rank, Reverse(same.count()))
    })?;
    let (mut sources, mut against) = (Vec::<(&str, Vec<&str>)>::new(), Vec::new());
    for &(host, fact) in candidates {
        if fact.rank == chosen.rank && fact.agrees_with(chosen) {
            match sources.iter_mut().find(|(from, _)| *from == fact.source) {
                Some((_, hosts)) => hosts.extend(host),
                None => sources.push((&fact.source, Vec::from_iter(host))),
            }
        } else if fact.rank < SourceRank::Earlier && !fact.agrees_with(chosen) {
            let host = host.map_or_default(|host| format!("{host} "));
            against.push(format!(
                "{host}says {} ({})",
                scalar_text(&fact.value),
                fact.source
            ));
        }
    }
    let sources = sources.into_iter().map(|(from, mut hosts)| {
        hosts.dedup();
        if hosts.is_empty() {
            from.to_owned()
        } else {
            format!("{}: {from}", hosts.join(", "))
        }
    });
    Some(ChosenValue {
        value: chosen.value.clone(),
        origin: chosen.rank.origin(),
        source: sources.collect::<Vec<_>>().join("; "),
        contradictions: against,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fact(value: &str, from: &str, rank: SourceRank) -> Fact {
        Fact {
            value: value.into(),
            source: from.to_owned(),
            rank,
        }
    }

    #[test]
    fn values_are_chosen_by_source_rank_then_by_majority() {
        let (two, three) = (
            fact("2", "command line", SourceRank::Running),
            fact("3", "command line", SourceRank::Running),
        );
        let (file, package) = (
            fact("5", "/etc/x", SourceRank::File),
            fact("7", "the package", SourceRank::Package),
        );
        let candidates = [
            (Some("a"), &three),
            (Some("b"), &two),
            (Some("c"), &two),
            (Some("c"), &file),
            (Some("d"), &package),
        ];
        let chosen = choose_among(&candidates).unwrap();
        assert_eq!(
            (chosen.value.as_str(), chosen.source.as_str()),
            (Some("2"), "b, c: command line")
        );
        assert_eq!(
            chosen.contradictions,
            ["a says 3 (command line)", "c says 5 (/etc/x)"]
        );
        let chosen = choose_among(&candidates[3..]).unwrap();
        assert_eq!(
            (chosen.value.as_str(), chosen.contradictions.len()),
            (Some("5"), 0),
            "a general default contradicts nobody"
        );
        assert_eq!(
            choose_among(&[(Some("a"), &three), (Some("b"), &two)])
                .unwrap()
                .value,
            "3",
            "the first of equals"
        );
        assert_eq!(choose_among(&[]), None);
    }

    #[test]
    fn the_order_of_servers_is_ignored() {
        for (one, other, same) in [
            ("zk://a:1,b:1/mesos", "zk://b:1,a:1/mesos", true),
            ("a:1,b:1", "b:1,a:1", true),
            ("a:1,b:1/x", "b:1,a:1/y", false),
            ("a:1", "a:2", false),
        ] {
            assert_eq!(
                normalize(&one.into()) == normalize(&other.into()),
                same,
                "{one} {other}"
            );
        }
    }

    #[test]
    fn unsafe_values_are_refused_and_reported() {
        let mut facts = DiscoveredFacts::default();
        for odd in [
            "a\nquorum: 9",
            "a\u{1b}[2J",
            "{{ host.x }}",
            "a\u{2028}b",
            &"x".repeat(5000),
        ] {
            facts.add("log_dir", odd, "command line", SourceRank::Running);
        }
        assert_eq!((facts.get("log_dir").len(), facts.refused.len()), (0, 5));
        facts.add("log_dir", "", "command line", SourceRank::Running);
        assert_eq!(facts.refused.len(), 5, "nothing is nothing");
    }
}
