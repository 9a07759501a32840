//! Puts the typed answers into a found inventory, and makes the page that shows the result.

use super::{ColdStart, FLAGS_FILE, FoundSite, HOSTS, NAME, SUDO, parse_hosts, typed::Values};
use crate::discover::{
    draft::{COMMANDS, MANAGER, OWN_COMMANDS, VERBS, Variable},
    is_safe_host_name,
    yaml::{Origin, WrittenValue, with_values},
};
use runbook::{
    Mode,
    inventory::{Reach, ServiceManager, UNSEEN, load_inventory},
    model::Runbook,
    problem::Problem,
};
use text::words::capitalized;
use ui::{Form, FormField};

/// Returns the page, and the inventory that it shows.
pub(super) fn build(
    system: &dyn ColdStart,
    site: &FoundSite,
    runbook: &Runbook,
    typed: &Values,
) -> (Form, String) {
    let draft = &site.draft;
    let mut variables = vec![(NAME, "the cluster's name")];
    for variable in system.variables().into_iter().chain(
        draft
            .missing
            .iter()
            .map(|missing| (missing.name, missing.meaning)),
    ) {
        if variables.iter().all(|(name, _)| *name != variable.0) {
            variables.push(variable);
        }
    }
    // It answers most other questions.
    variables.sort_by_key(|(name, _)| *name != FLAGS_FILE);
    let (mut fields, mut changes) = (vec![hosts_field(site, typed.get(HOSTS))], Vec::new());
    if !site.sudo_problems.is_empty() || typed.contains_key(SUDO) {
        // Without sudo, an installation may only seem to be missing.
        fields.insert(0, sudo_field(site, typed.get(SUDO)));
    }
    let has_commands = typed
        .get(MANAGER)
        .is_some_and(|manager| manager == OWN_COMMANDS);
    let mut service_changes = Vec::new();
    for (name, meaning) in variables {
        let written: Vec<_> = draft
            .values
            .iter()
            .filter(|value| value.key == name)
            .collect();
        if name == "unit" && has_commands && !written.is_empty() {
            fields.extend(COMMANDS.map(|command| command_field(command, typed)));
            service_changes.extend(written.iter().map(|unit| (*unit, String::new())));
        } else if VERBS.contains(&name) {
            fields.push(command_field((name, meaning), typed));
            service_changes.extend(written.iter().copied().zip(typed.get(name).cloned()));
        } else {
            fields.extend(field(&written, meaning, typed.get(name), &mut changes));
        }
    }
    if changes
        .iter()
        .any(|(old, new)| old.key == MANAGER && old.text != *new)
    {
        let programs = draft.values.iter().filter(|value| value.key == "program");
        service_changes.extend(programs.map(|program| (program, String::new())));
    }
    let mut warnings = site.sudo_problems.clone();
    for (old, new) in changes
        .iter()
        .filter(|(old, new)| old.text != UNSEEN && old.text != *new)
    {
        warnings.push(format!(
            "you have changed {} from {} to {new}",
            old.key, old.text
        ));
    }
    warnings.dedup();
    warnings.extend(
        draft
            .findings
            .iter()
            .map(|finding| text::clean::text(finding)),
    );
    changes.extend(service_changes);
    let yaml = with_values(&draft.yaml, changes, |verb| typed.get(verb).cloned());
    let mut form = Form {
        headline: format!(
            "{}: {}. Nothing has been changed.",
            system.title(),
            site.summary
        ),
        warnings,
        fields,
        go_on: "Save these values, and go on to the diagnosis".to_owned(),
    };
    if form.first_question().is_none() {
        add_problems(&mut form, runbook, &yaml);
    }
    (form, yaml)
}

fn hosts_field(site: &FoundSite, typed: Option<&String>) -> FormField {
    let mut found: Vec<&str> = site
        .hosts
        .iter()
        .map(|reach| match reach {
            Reach::Ssh(ssh) => ssh.to.rsplit('@').next().unwrap_or_default(),
            Reach::Local => "localhost",
        })
        .collect();
    found.dedup();
    let (value, question) = match typed.map(|typed| (typed, parse_hosts(typed))) {
        Some((typed, Err(why))) => (typed.clone(), Some(why)),
        Some(_) if !site.is_empty => (found.join(" "), None),
        _ => (
            found.join(" "),
            site.lacks_hosts.as_ref().map(|why| {
                format!("{why} Write ALL hosts, also dead ones, with spaces between them.")
            }),
        ),
    };
    let about =
        "All hosts, as ssh knows them, with spaces between them. A change starts a new search."
            .to_owned();
    FormField {
        name: HOSTS.to_owned(),
        value: value + " ",
        origin: "",
        about,
        question,
    }
}

fn sudo_field(site: &FoundSite, typed: Option<&String>) -> FormField {
    let question = "Repair sudo, and press Enter to try again. Or write none: the diagnosis may work without sudo, but a restore usually needs it.";
    FormField {
        name: SUDO.to_owned(),
        value: typed.map_or("root", String::as_str).to_owned(),
        origin: typed.map_or("", |_| Origin::Typed.word()),
        about: "The user that commands run as, or none.".to_owned(),
        question: (!site.sudo_problems.is_empty()).then(|| question.to_owned()),
    }
}

fn command_field((name, meaning): Variable, typed: &Values) -> FormField {
    let value = typed.get(name);
    FormField {
        name: name.to_owned(),
        value: value.cloned().unwrap_or_default(),
        origin: value.map_or("", |_| Origin::Typed.word()),
        about: capitalized(meaning),
        question: value.is_none().then(|| format!("Write {meaning}")),
    }
}

/// One line for all places of a key. If the hosts' values differ, it has one word for each.
fn field<'a>(
    written: &[&'a WrittenValue],
    meaning: &str,
    typed: Option<&String>,
    changes: &mut Vec<(&'a WrittenValue, String)>,
) -> Option<FormField> {
    let (first, meaning) = (written.first()?, capitalized(meaning));
    let mut shown: Vec<&str> = written
        .iter()
        .map(|value| value.offered.as_deref().unwrap_or(&value.text))
        .collect();
    let is_shared = shown.iter().all(|text| Some(text) == shown.first());
    if is_shared {
        shown.truncate(1);
    }
    let found = shown.join(" ");
    let value = typed.cloned().unwrap_or(found);
    let words: Vec<&str> = value.split_whitespace().collect();
    let is_for_each = written.len() > 1 && words.len() == written.len();
    // Hosts can share a path, but no address.
    let is_for_all = is_shared || words.len() == 1 && value.starts_with('/');
    let question = if words.contains(&UNSEEN) {
        Some(format!("Not found: {meaning}."))
    } else if typed.is_none()
        && let Some(guessed) = written.iter().find(|value| value.offered.is_some())
    {
        Some(format!("Is this right? {}.", capitalized(&guessed.source)))
    } else if typed.is_some() && !is_for_each && !is_for_all {
        Some(format!(
            "Write {} values, one for each host, with spaces between them.",
            written.len()
        ))
    } else if first.key == MANAGER
        && value != OWN_COMMANDS
        && serde_json::from_value::<ServiceManager>(value.as_str().into()).is_err()
    {
        Some(format!("Firstlight does not know {value}. {meaning}."))
    } else if first.key == NAME && !is_safe_host_name(&value) {
        Some("A name has only letters, digits and . - _".to_owned())
    } else {
        None
    };
    if typed.is_some() {
        let texts = if is_for_each {
            words
        } else {
            vec![value.as_str(); written.len()]
        };
        changes.extend(
            written
                .iter()
                .copied()
                .zip(texts.into_iter().map(str::to_owned)),
        );
    }
    let about = match (typed, first.source.as_str()) {
        (Some(_), _) => format!("{meaning}. You have entered it."),
        (None, "") => format!("{meaning}."),
        (None, source) => format!("{meaning}. Source: {source}."),
    };
    let origin = match typed {
        Some(_) => Some(Origin::Typed),
        None if question.is_some() => None,
        None => written.iter().filter_map(|value| value.origin).max(),
    };
    Some(FormField {
        origin: origin.map_or("", Origin::word),
        name: first.key.clone(),
        value: if value == UNSEEN {
            String::new()
        } else {
            value
        },
        about,
        question,
    })
}

/// Asks again for each value with which no session would begin.
fn add_problems(form: &mut Form, runbook: &Runbook, yaml: &str) {
    let problems = match load_inventory("", yaml.as_bytes()) {
        Ok(inventory) => driver::locate::unreadable_values(runbook, "", &inventory, Mode::Recovery),
        Err(problems) => problems,
    };
    let key_of = |problem: &Problem| {
        problem
            .path
            .to_string()
            .rsplit('.')
            .next()
            .and_then(|key| key.split('[').next())
            .unwrap_or_default()
            .to_owned()
    };
    for (key, problem) in problems.0.iter().map(|problem| (key_of(problem), problem)) {
        match form.fields.iter_mut().find(|field| field.name == key) {
            Some(field) => {
                field.question = Some(format!("This cannot be used: {}.", problem.message));
            }
            None => form
                .warnings
                .push(format!("{}: {}", problem.path, problem.message)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discover::yaml::YamlWriter;

    #[test]
    fn an_answer_counts_for_all_hosts_or_for_each() {
        for (found, typed, expected) in [
            ([UNSEEN, UNSEEN], "/db", Some("/db /db")),
            (["/a", "/a"], "/b /c", Some("/b /c")),
            (["/a", UNSEEN], "/b", Some("/b /b")),
            (["s1:1", "s2:1"], "s1:2 s2:2", Some("s1:2 s2:2")),
            (["s1:1", "s2:1"], "s1:2", None),
            (["/a", UNSEEN], "/a UNSEEN", None),
        ] {
            let (mut writer, mut changes) = (YamlWriter::default(), Vec::new());
            found
                .iter()
                .for_each(|value| writer.value(0, "key", value, &"a long source ".repeat(9)));
            let field = field(
                &Vec::from_iter(&writer.values),
                "",
                Some(&typed.to_owned()),
                &mut changes,
            )
            .unwrap();
            let yaml = with_values(&writer.text, changes, |_| None);
            let values = yaml
                .lines()
                .filter_map(|line| line.split(' ').nth(1))
                .collect::<Vec<_>>()
                .join(" ");
            assert_eq!(
                (
                    field.value.as_str(),
                    field.question.is_none().then_some(values.as_str())
                ),
                (typed, expected)
            );
        }
    }
}
