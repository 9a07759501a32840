//! The flags of the next start: those that the release refuses, and those that the running scheduler has not proved.

use super::{Findings, Scheduler};
use crate::flags::{
    MASTER_FLAG, log::names_of_newest_start, next_start::NextStart, redact::masked_flag,
};
use actions::prelude::*;
use aurora::{
    flags::{Flag, Flags},
    flags_file::FlagsFile,
    releases::flag_rules::{self, BadFlag},
};

/// No release starts without these.
const REQUIRED: [&str; 4] = [
    "cluster_name",
    "zk_endpoints",
    "serverset_path",
    "backup_dir",
];
/// A warning names no more differences than this.
const SHOWN_MAX: usize = 4;

/// Returns the next start, unless its flags cannot be read.
pub(super) async fn check(scheduler: &Scheduler<'_>, findings: &mut Findings) -> Option<NextStart> {
    let Ok(mut next) = read(scheduler, false).await else {
        // The checks of the inventory say why.
        findings.untested.push("flags");
        return None;
    };
    let is_suspect =
        !refused(scheduler, &next.flags).is_empty() || !differences(scheduler, &next).is_empty();
    // It takes longer to find the values that depend on a variable of the service.
    if is_suspect && let Ok(closer) = read(scheduler, true).await {
        next = closer;
    }
    let known = names_at_last_start(scheduler).await;
    for bad in refused(scheduler, &next.flags) {
        let is_unknown_name = matches!(bad, BadFlag::UnknownName { .. });
        // The inventory may name another release than the host has.
        let was_accepted = is_unknown_name && known.iter().flatten().any(|name| name == bad.name());
        if was_accepted || next.is_guessed(bad.name()) {
            let warning = format!("the flags may keep it from starting: {bad}");
            findings.warnings.push(warning);
        } else {
            let or = text_if(is_unknown_name, ", or `version` in the inventory");
            let file = scheduler.var("flags_file").unwrap_or_default();
            findings.faults.push(format!("{bad}. Correct {file}{or}"));
        }
    }
    if !findings.faults.is_empty() {
        return Some(next);
    }
    let differences = differences(scheduler, &next);
    if !differences.is_empty() {
        let more = differences.len().saturating_sub(SHOWN_MAX);
        findings.warnings.push(format!(
            "the flags file differs from the running scheduler, so the next start is untried: {}{}",
            differences.iter().take(SHOWN_MAX).joined("; "),
            text_if(more > 0, format!("; and {more} more"))
        ));
    }
    if scheduler.vars.is_none() {
        findings
            .warnings
            .extend(doubts_without_process(&next, known.as_deref()));
    }
    Some(next)
}

async fn read(scheduler: &Scheduler<'_>, finds_guesses: bool) -> Result<NextStart, String> {
    let file = Text(scheduler.var("flags_file")?);
    NextStart::read(
        scheduler.context,
        &file,
        &scheduler.check.service,
        finds_guesses,
    )
    .await
}

/// The flags that the release refuses. A scheduler that runs with one of them shows that its build does not.
fn refused(scheduler: &Scheduler<'_>, flags: &Flags) -> Vec<BadFlag> {
    let version = scheduler.version();
    let running = scheduler.vars.as_ref().and_then(aurora::vars::Vars::flags);
    let accepted = flag_rules::check(&version, &running.unwrap_or_default());
    let mut refused = flag_rules::check(&version, flags);
    refused.retain(|bad| !accepted.contains(bad));
    refused
}

/// A start logs every flag that its release has. Only a scheduler that does not answer needs that proof.
async fn names_at_last_start(scheduler: &Scheduler<'_>) -> Option<Vec<String>> {
    if scheduler.vars.is_some() {
        return None;
    }
    let context = scheduler.context;
    let log = scheduler.var("log_file").ok()?;
    names_of_newest_start(&*context.host, &log, context.time_left() / 4).await
}

fn doubts_without_process(next: &NextStart, known: Option<&[String]>) -> Vec<String> {
    let mut doubts = Vec::new();
    if let Some(known) = known {
        // Up to 0.18, `-no_x` sets `x`.
        let is_known = |name: &str| {
            let mut names = known.iter();
            names.any(|known| known == name || name.strip_prefix("no_") == Some(known))
        };
        let new = next.flags.flags.iter().filter(|flag| !is_known(&flag.name));
        let new = new.map(|flag| format!("-{}", flag.name)).joined(", ");
        if !new.is_empty() {
            doubts.push(format!(
                "its last start did not list {new}, and no scheduler starts with a flag that it does not know"
            ));
        }
    }
    let missing = REQUIRED
        .iter()
        .filter(|name| next.is_whole && !next.flags.has(name));
    let missing = missing.map(|name| format!("-{name}")).joined(", ");
    if !missing.is_empty() {
        doubts.push(format!(
            "its flags file lacks {missing}, which a start needs"
        ));
    }
    doubts
}

/// Compares the file with the running scheduler.
fn differences(scheduler: &Scheduler<'_>, next: &NextStart) -> Vec<String> {
    // A wrapper shows the flags as one word, or not at all.
    let process = (scheduler.processes.iter().flatten())
        .map(|process| (FlagsFile::flags_from_argv(&process.args), process))
        .max_by_key(|(flags, _)| flags.flags.len())
        .filter(|(flags, _)| flags.has(MASTER_FLAG));
    // Without the start script, a flag that the file lacks may come from that script.
    let is_newer = process
        .as_ref()
        .is_some_and(|(_, process)| next.modified_ms.is_some_and(|at| at > process.started_ms));
    let (running, planned) = match process {
        Some((flags, process)) if !process.may_be_truncated() => (flags, next.flags.clone()),
        _ => match scheduler.vars.as_ref().and_then(aurora::vars::Vars::flags) {
            Some(flags) if flags.has(MASTER_FLAG) => (flags, without_quotes(&next.flags)),
            _ => return Vec::new(),
        },
    };
    let isolated = Some(scheduler.check.isolated.as_str());
    if running.get(MASTER_FLAG) == isolated || planned.get(MASTER_FLAG) == isolated {
        return Vec::new();
    }
    let lacks_count = next.is_whole || is_newer && !next.is_by_text;
    compare(&running, &planned, lacks_count, |name| {
        next.is_guessed(name)
    })
}

/// Returns the flags as `/vars` would show them, where a value with a blank falls apart.
fn without_quotes(flags: &Flags) -> Flags {
    Flags::parse_line(&flags.flags.iter().map(written).joined(" "))
}

fn written(flag: &Flag) -> String {
    format!("-{}{}", flag.name, phrase("=", &flag.value, ""))
}

fn compare(
    running: &Flags,
    planned: &Flags,
    lacks_count: bool,
    is_guessed: impl Fn(&str) -> bool,
) -> Vec<String> {
    let has = |flags: &Flags, flag: &Flag| {
        flags
            .flags
            .iter()
            .any(|other| written(other) == written(flag))
    };
    let shown = |flag: &Flag| masked_flag(&written(flag));
    let mut differences = Vec::new();
    for flag in &planned.flags {
        if has(running, flag) || is_guessed(&flag.name) {
            continue;
        }
        let old = running.flags.iter().find(|old| old.name == flag.name);
        differences.push(match old {
            None => format!("{} is new", shown(flag)),
            Some(old) if shown(old) == shown(flag) => format!("-{} has another value", flag.name),
            Some(old) => format!("{} was {}", shown(flag), shown(old)),
        });
    }
    let gone = running
        .flags
        .iter()
        .filter(|flag| lacks_count && !planned.has(&flag.name));
    differences.extend(gone.map(|flag| format!("{} is gone", shown(flag))));
    differences
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(running: &str, planned: &str, lacks_count: bool) -> Vec<String> {
        let flags = Flags::parse_line;
        compare(&flags(running), &flags(planned), lacks_count, |name| {
            name == "guessed"
        })
    }

    #[test]
    fn every_kind_of_difference_is_named_and_the_order_is_none() {
        assert_eq!(compared("-a=1 -b 2", "-b=2 -a=1 -guessed=3", true), [""; 0]);
        assert_eq!(
            compared("-a=1 -b=2", "-a=3 -c", true),
            ["-a=3 was -a=1", "-c is new", "-b=2 is gone"]
        );
        assert_eq!(compared("-a=1 -b=2", "-a=1", false), [""; 0]);
    }

    #[test]
    fn a_difference_shows_no_secret() {
        let running = "-zk_digest_credentials=a:hunter1 -mesos_master_address=zk://a:hunter2@h/m";
        let planned = "-zk_digest_credentials=a:hunter3 -mesos_master_address=zk://a:hunter4@h/m -db_password=hunter5";
        let differences = compared(running, planned, true);
        assert_eq!(differences.len(), 3);
        assert!(!differences.concat().contains("hunter"), "{differences:?}");
    }
}
