//! `can_start`: says for each scheduler whether its next start would work.

mod directories;
mod flags;
mod host_facts;
mod last_start;
mod launcher;
mod ports;
mod surroundings;

use std::collections::BTreeSet;

use futures_util::future::{join, join_all};

use self::host_facts::HostFacts;
use crate::{
    flags::{MASTER_FLAG, next_start::NextStart, running::with_most_flags},
    leaders::roster::required_var,
    log::verdict::parse_quorum,
    schedulers::vars,
    tasks::sweep::delay_on_cluster,
};
use actions::{kinds::process::find_processes, prelude::*};
use aurora::{releases::AuroraVersion, vars::Vars};
use hosts::ProcessInfo;

fields! {
    /// Fails if a scheduler is known not to start: for a flag or an option of Java, a directory that it cannot write, a
    /// port that another program has, a missing libmesos, its replica's address, a name of ZooKeeper, or the error of its
    /// last start. Unless a running scheduler proves the flags, the installed one checks them, without starting. It reads
    /// the host variables `flags_file`, `log_dir`, `backup_dir`, `log_file`, `api_url` and `http_at`.
    ///
    /// Outputs: `obstacle` says why it fails. `warning` has the doubts, and the flags in which a file differs from the
    /// running scheduler. `hosts` has both for each host. `reconciles_after_ms` is the time from the start to the first
    /// implicit reconciliation, by these flags.
    pub struct CanStart {
        /// The group of the schedulers.
        pub among: String,
        /// Their service.
        pub service: Text,
        /// The value of `-native_log_quorum_size`.
        pub quorum: Text,
        /// The scheduler's user.
        pub user: Text,
        /// Aurora's version.
        pub version: Text,
        /// The master address of an isolated scheduler. Flags with this address are Firstlight's own, and are not compared.
        pub isolated: Text,
        /// True to pass in any case, with the same outputs.
        pub only_notes: bool = default,
    }
}

outputs! {
    pub struct StartOutputs {
        hosts: Vec<HostStart>,
        obstacle: Option<String>,
        warning: Option<String>,
        reconciles_after_ms: Option<u64>,
    }

    pub struct HostStart {
        host: HostName,
        /// Why it cannot start, and what to do.
        fault: Option<String>,
        warning: Option<String>,
    }
}

/// What was found on one host, in sentences without a full stop.
#[derive(Debug, Default)]
struct Findings {
    /// Each of these ends a start.
    faults: Vec<String>,
    warnings: Vec<String>,
    /// What could not be tested, such as “ports”.
    untested: Vec<&'static str>,
    /// A fault, unless all hosts are one machine.
    among_machines: Option<String>,
    machine: Option<String>,
    /// True if the scheduler's user cannot read a file that a flag names.
    lacks_a_file: bool,
    reconciles_after_ms: Option<u64>,
}

/// One scheduler, as it is now.
struct Scheduler<'a> {
    context: &'a Context<'a>,
    check: &'a CanStart,
    /// `None` if they cannot be listed.
    processes: Option<Vec<ProcessInfo>>,
    /// Its metrics. A scheduler that serves them has accepted its flags.
    vars: Option<Vars>,
}

impl Scheduler<'_> {
    fn var(&self, name: &str) -> Result<String, String> {
        required_var(self.context.env, self.context.host_name, name)
    }

    /// The process that has the flags.
    fn process(&self) -> Option<&ProcessInfo> {
        Some(with_most_flags(self.processes.as_ref()?)?.1)
    }

    /// True if the flags were written after the start of the running scheduler.
    fn is_older_than(&self, next: &NextStart) -> bool {
        self.process()
            .is_some_and(|process| next.modified_ms > Some(process.started_ms))
    }

    fn version(&self) -> AuroraVersion {
        AuroraVersion::parse(self.check.version.as_str()).unwrap_or_default()
    }
}

impl Spec for CanStart {
    fn outputs(&self) -> OutputType {
        OutputType::of::<StartOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "each of the {} can start with its flags, its directories and its ports",
            self.among
        )
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["among"], Reference::Group(&self.among));
        visit(&["service"], Reference::Service(&self.service));
    }
}

impl Probe for CanStart {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let quorum = parse_quorum(&self.quorum)?;
        let names = context.hosts_of(&self.among);
        // One slow host must not hide the findings on the others.
        let limit = context.time_left().mul_f32(0.8);
        let found = names.iter().map(async |name| {
            let findings = match context.host_named(name) {
                Ok(host) => {
                    let on_host = context.for_host(name, host);
                    tokio::time::timeout(limit, self.on_host(&on_host))
                        .await
                        .ok()
                }
                Err(_) => None,
            };
            (name.clone(), findings.unwrap_or_else(Findings::none))
        });
        let mut found = join_all(found).await;
        add_faults_among_machines(&mut found);
        Ok(self.report(&found, quorum))
    }
}

fn add_faults_among_machines(found: &mut [(HostName, Findings)]) {
    let machines: BTreeSet<_> = found
        .iter()
        .filter_map(|(_, found)| found.machine.as_ref())
        .collect();
    if machines.len() > 1 {
        for (_, findings) in found {
            findings.faults.extend(findings.among_machines.take());
        }
    }
}

impl Findings {
    fn none() -> Self {
        Self {
            warnings: vec![
                "it is unknown whether it can start: the host does not answer in time".to_owned(),
            ],
            ..Self::default()
        }
    }
}

impl CanStart {
    async fn on_host(&self, context: &Context<'_>) -> Findings {
        let url = required_var(context.env, context.host_name, "api_url").unwrap_or_default();
        let url = Text(url);
        // A scheduler that hangs never answers.
        let metrics = tokio::time::timeout(context.time_left() / 4, vars::fetch(context, &url));
        let processes = find_processes(context, context.host_name, &self.service);
        let (processes, vars) = join(processes, metrics).await;
        let scheduler = Scheduler {
            context,
            check: self,
            processes: processes.ok().map(|found| found.alive),
            vars: vars.ok().and_then(Result::ok),
        };
        let mut findings = Findings::default();
        let next = flags::next_start(&scheduler).await;
        directories::check(&scheduler, next.as_ref(), &mut findings).await;
        ports::check(&scheduler, next.as_ref(), &mut findings).await;
        let Some(next) = next else {
            // The checks of the inventory say why.
            findings.untested.push("flags");
            return findings;
        };
        let facts = HostFacts::read(&scheduler, &next).await;
        match &facts {
            Some(facts) => surroundings::check(&scheduler, facts, &mut findings).await,
            None => findings.untested.push("libmesos and addresses"),
        }
        let facts = facts.unwrap_or_default();
        let are_flags_good = flags::check(&scheduler, &next, &facts, &mut findings).await;
        if scheduler.vars.is_none() && findings.faults.is_empty() {
            last_start::check(&scheduler, &next, are_flags_good, &mut findings).await;
        }
        if next.flags.get(MASTER_FLAG) != Some(self.isolated.as_str()) {
            let delay = delay_on_cluster(context, &next.flags).ok();
            findings.reconciles_after_ms = delay.map(|delay| delay.as_millis() as u64);
        }
        findings.machine = facts.machine;
        findings
    }

    fn report(&self, found: &[(HostName, Findings)], quorum: usize) -> Report {
        let unable = found.iter().filter(|(_, found)| !found.faults.is_empty());
        let unable: Vec<HostName> = unable.map(|(host, _)| host.clone()).collect();
        let others = found.len() - unable.len();
        let faults = by_hosts(found, |found| &found.faults);
        let warnings = by_hosts(found, |found| &found.warnings);
        let obstacle = if unable.is_empty() {
            None
        } else if others >= quorum {
            Some(format!(
                "{} of {} schedulers cannot start. {faults}",
                unable.len(),
                found.len()
            ))
        } else {
            Some(format!(
                "no quorum can start: it needs {quorum} of {}. {faults}",
                found.len()
            ))
        };
        let report = match &obstacle {
            None => Report::passes(describe_pass(found)),
            Some(why) if self.only_notes => Report::passes(why),
            Some(why) => Report::fails(why).with_cause(Cause::CannotStart {
                service: self.service.to_string(),
                hosts: unable,
                others_suffice: others >= quorum,
            }),
        };
        let hosts = found.iter().map(|(host, found)| HostStart {
            host: host.clone(),
            fault: sentences(&found.faults),
            warning: sentences(&found.warnings),
        });
        let outputs = StartOutputs {
            hosts: hosts.collect(),
            obstacle,
            // Any host may lead.
            reconciles_after_ms: found
                .iter()
                .filter_map(|(_, found)| found.reconciles_after_ms)
                .min(),
            warning: Some(warnings).filter(|text| !text.is_empty()),
        };
        report.with_outputs(outputs.into())
    }
}

fn sentences(parts: &[String]) -> Option<String> {
    Some(parts.join("; ")).filter(|text| !text.is_empty())
}

/// Returns one sentence for each finding, with all hosts that have it.
fn by_hosts(found: &[(HostName, Findings)], part: fn(&Findings) -> &Vec<String>) -> String {
    let mut texts: Vec<&String> = Vec::new();
    for text in found.iter().flat_map(|(_, found)| part(found)) {
        if !texts.contains(&text) {
            texts.push(text);
        }
    }
    let sentences = texts.into_iter().map(|text| {
        let hosts = found.iter().filter(|(_, found)| part(found).contains(text));
        format!("On {}, {text}.", hosts.map(|(host, _)| host).joined(", "))
    });
    sentences.joined(" ")
}

fn describe_pass(found: &[(HostName, Findings)]) -> String {
    let untested = found.iter().filter(|(_, found)| !found.untested.is_empty());
    let untested =
        untested.map(|(host, found)| format!("{} of {host}", found.untested.join(" and ")));
    let untested = untested.joined(", ");
    let note = text_if(!untested.is_empty(), format!("; not tested: {untested}"));
    format!("nothing is known to keep a scheduler from starting{note}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(faulty: &[&str], only_notes: bool) -> Report {
        let check = CanStart {
            among: String::new(),
            service: Text::default(),
            quorum: Text::default(),
            user: Text::default(),
            version: Text::default(),
            isolated: Text::default(),

            only_notes,
        };
        let found = ["s1", "s2", "s3"].map(|host| {
            let mut findings = Findings::default();
            findings.warnings.push("a doubt".to_owned());
            if faulty.contains(&host) {
                findings.faults.push("a fault".to_owned());
            }
            (HostName::from(host), findings)
        });
        check.report(&found, 2)
    }

    #[test]
    fn a_loopback_address_is_a_fault_only_among_several_machines() {
        for (machines, faults) in [(["a", "a"], 0), (["a", "b"], 1)] {
            let mut found = machines.map(|machine| {
                let findings = Findings {
                    machine: Some(machine.to_owned()),
                    among_machines: Some("a loopback address".to_owned()),
                    ..Findings::default()
                };
                (HostName::from("s"), findings)
            });
            add_faults_among_machines(&mut found);
            assert_eq!(found[0].1.faults.len(), faults);
        }
    }

    #[test]
    fn a_doubt_only_warns() {
        let report = report(&[], false);
        assert_eq!(report.finding, Finding::Holds);
        let warning = StartOutputs::read(&report.outputs).warning;
        assert_eq!(warning.unwrap(), "On s1, s2, s3, a doubt.");
    }

    #[test]
    fn a_fault_says_whether_the_others_are_a_quorum() {
        let one = report(&["s2"], false);
        assert_eq!(one.seen, "1 of 3 schedulers cannot start. On s2, a fault.");
        assert_eq!(
            one.cause.unwrap().dispensable_hosts(),
            [HostName::from("s2")]
        );
        let two = report(&["s1", "s2"], false);
        assert_eq!(
            two.seen,
            "no quorum can start: it needs 2 of 3. On s1, s2, a fault."
        );
        assert!(matches!(
            two.cause,
            Some(Cause::CannotStart {
                others_suffice: false,
                ..
            })
        ));
        assert_eq!(report(&["s1", "s2"], true).finding, Finding::Holds);
    }
}
