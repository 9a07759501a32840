//! The flags of the next start. A running scheduler proves them, or the installed one checks them, or else tables do.

use super::{Findings, Scheduler, host_facts::HostFacts, launcher};
use crate::flags::{
    MASTER_FLAG, log::names_of_newest_start, next_start::NextStart, redact::masked_flag,
    running::flags_with_at_files,
};
use actions::prelude::*;
use aurora::{
    flag_check::{FlagAnswer, REPLACED},
    flags::{Flag, Flags},
    releases::flag_rules::{self, BadFlag},
};

/// No release starts without these. Its parser notices that only after our unknown flags.
const REQUIRED: [&str; 5] = [
    "cluster_name",
    "zk_endpoints",
    "serverset_path",
    "backup_dir",
    MASTER_FLAG,
];
/// A warning names no more differences than this.
const SHOWN_MAX: usize = 4;

/// Returns the next start, unless its flags cannot be read.
pub(super) async fn next_start(scheduler: &Scheduler<'_>) -> Option<NextStart> {
    let next = read(scheduler, false).await.ok()?;
    let is_suspect = !refused(scheduler, &next.flags).is_empty()
        || !differences(scheduler, &next).await.is_empty();
    // It takes longer to find the values that depend on a variable of the service.
    if is_suspect && let Ok(closer) = read(scheduler, true).await {
        return Some(closer);
    }
    Some(next)
}

/// Returns true if the scheduler itself has accepted all flags.
pub(super) async fn check(
    scheduler: &Scheduler<'_>,
    next: &NextStart,
    facts: &HostFacts,
    findings: &mut Findings,
) -> bool {
    let differences = differences(scheduler, next).await;
    if differences.is_empty() && !findings.lacks_a_file && is_proven(scheduler, next, facts) {
        return true;
    }
    let answer = match &next.command {
        Some(command) => launcher::ask(scheduler, command, facts).await,
        None => None,
    };
    let mut by_tables = refused(scheduler, &next.flags);
    match &answer {
        Some(FlagAnswer::Good) => {
            by_tables.retain(|bad| REPLACED.iter().any(|(name, _)| *name == bad.name()));
        }
        Some(FlagAnswer::UnknownNames(names)) => {
            by_tables.retain(|bad| !matches!(bad, BadFlag::UnknownName { .. }));
            if !names.is_empty() {
                add_refusal(
                    scheduler,
                    &format!("it has no flag -{}", names.join(", -")),
                    findings,
                )
                .await;
            }
        }
        Some(FlagAnswer::Refused(error)) => {
            by_tables.clear();
            add_refusal(scheduler, error, findings).await;
        }
        Some(FlagAnswer::Silent(line)) => add_silence(line, facts, findings),
        None => {}
    }
    let is_answered = !matches!(answer, None | Some(FlagAnswer::Silent(_)));
    let known = if is_answered {
        None
    } else {
        names_at_last_start(scheduler).await
    };
    add_by_tables(scheduler, next, by_tables, known.as_deref(), findings);
    add_missing(scheduler, next, is_answered, findings);
    if findings.faults.is_empty() {
        findings.warnings.extend(describe_differences(&differences));
        findings
            .warnings
            .extend(known.and_then(|known| describe_unlisted(next, &known)));
    }
    answer == Some(FlagAnswer::Good)
}

/// True if the scheduler serves, and the next start gets the same files and options.
fn is_proven(scheduler: &Scheduler<'_>, next: &NextStart, facts: &HostFacts) -> bool {
    let has_options = scheduler.process().is_some_and(|process| {
        let mut options = facts.java_options().into_iter();
        options.all(|option| process.args.contains(&option))
    });
    scheduler.vars.is_some()
        && has_options
        && facts.replaced.is_empty()
        && !scheduler.is_older_than(next)
}

async fn add_refusal(scheduler: &Scheduler<'_>, error: &str, findings: &mut Findings) {
    let shown = clean::line(masked_flag(error.trim_end_matches('.'))).to_string();
    if read(scheduler, true)
        .await
        .is_ok_and(|closer| closer.has_guess_in(error))
    {
        findings
            .warnings
            .push(format!("the flags may keep it from starting: {shown}"));
    } else {
        let file = scheduler.var("flags_file").unwrap_or_default();
        findings.faults.push(format!(
            "the installed scheduler refuses its start: {shown}. Correct {file}"
        ));
    }
}

/// The variables of the check may differ from the service's, so this alone proves no fault.
fn add_silence(line: &str, facts: &HostFacts, findings: &mut Findings) {
    let shown = clean::line(masked_flag(line)).to_string();
    let java = facts.replaced.iter().find(|file| file.ends_with("/java"));
    match java.filter(|_| line.to_lowercase().contains("java")) {
        Some(java) => findings.faults.push(format!(
            "{java} has changed, and the installed scheduler does not run: {shown}"
        )),
        None => findings.warnings.push(format!(
            "the installed scheduler did not check its flags: {shown}"
        )),
    }
}

/// `known` has the names that the last start has listed.
fn add_by_tables(
    scheduler: &Scheduler<'_>,
    next: &NextStart,
    refused: Vec<BadFlag>,
    known: Option<&[String]>,
    findings: &mut Findings,
) {
    for bad in refused {
        let is_unknown_name = matches!(bad, BadFlag::UnknownName { .. });
        // The inventory may name another release than the host has.
        let was_accepted =
            is_unknown_name && known.into_iter().flatten().any(|name| name == bad.name());
        if was_accepted || next.is_guessed(bad.name()) {
            let warning = format!("the flags may keep it from starting: {bad}");
            findings.warnings.push(warning);
        } else {
            let or = text_if(is_unknown_name, ", or `version` in the inventory");
            let file = scheduler.var("flags_file").unwrap_or_default();
            findings.faults.push(format!("{bad}. Correct {file}{or}"));
        }
    }
}

/// A wrapper may add flags, and a variable of the service may have them.
fn add_missing(
    scheduler: &Scheduler<'_>,
    next: &NextStart,
    is_answered: bool,
    findings: &mut Findings,
) {
    let missing = REQUIRED
        .iter()
        .filter(|name| next.is_whole && !next.flags.has(name));
    let missing = missing.map(|name| format!("-{name}")).joined(", ");
    if missing.is_empty() {
        return;
    }
    let text = format!("its flags file lacks {missing}, which a start needs");
    if is_answered && !next.has_unset_variable {
        findings.faults.push(text);
    } else if scheduler.vars.is_none() {
        findings.warnings.push(text);
    }
}

fn describe_differences(differences: &[String]) -> Option<String> {
    let more = differences.len().saturating_sub(SHOWN_MAX);
    (!differences.is_empty()).then(|| {
        format!(
            "the flags file differs from the running scheduler, so the next start is untried: {}{}",
            differences.iter().take(SHOWN_MAX).joined("; "),
            text_if(more > 0, format!("; and {more} more"))
        )
    })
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

fn describe_unlisted(next: &NextStart, known: &[String]) -> Option<String> {
    // Up to 0.18, `-no_x` sets `x`.
    let is_known = |name: &str| {
        let mut names = known.iter();
        names.any(|known| known == name || name.strip_prefix("no_") == Some(known))
    };
    let new = next.flags.flags.iter().filter(|flag| !is_known(&flag.name));
    let new = new.map(|flag| format!("-{}", flag.name)).joined(", ");
    (!new.is_empty()).then(|| {
        format!("its last start did not list {new}, and no scheduler starts with a flag that it does not know")
    })
}

/// Compares the file with the running scheduler.
async fn differences(scheduler: &Scheduler<'_>, next: &NextStart) -> Vec<String> {
    let process = match scheduler.process() {
        Some(process) if !process.may_be_truncated() => {
            flags_with_at_files(scheduler.context, process).await.ok()
        }
        _ => None,
    };
    // Without the start script, a flag that the file lacks may come from that script.
    let is_newer = scheduler.is_older_than(next);
    let (running, planned) = match process {
        Some(flags) if flags.has(MASTER_FLAG) => (flags, next.flags.clone()),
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
