//! Asks the questions of a cold start: on the wizard's page, or line by line.

use anyhow::Result;

use driver::{
    exit::Exit,
    output::{print, prompt},
    page::TextPage,
    plain::terminal as plain,
};
use ui::{Form, FormAnswer, FormField};

/// Returns `None` if the person leaves.
fn ask_line(page: &TextPage, question: &str) -> Result<Option<String>> {
    print(&format!("{}{question}\n", page.text()))?;
    Ok(prompt("")?.filter(|line| !matches!(line.as_str(), "q" | ":q" | ":quit")))
}

fn left() -> anyhow::Error {
    Exit::Left.error("you have left; no host was changed")
}

pub fn ask_host() -> Result<String> {
    let question = "There is no inventory yet. Which host of the cluster can ssh reach?";
    ask_line(&TextPage::default(), question)?
        .filter(|host| !host.is_empty())
        .ok_or_else(|| Exit::Usage.error("name a host with --host, or an inventory with --cluster"))
}

/// Returns the index of the answer. Enter takes the first.
pub(super) fn choose(situation: &str, choices: &[String]) -> Result<usize> {
    let mut page = TextPage::default();
    page.hanging("", situation);
    for (choice, number) in choices.iter().zip(1..) {
        page.hanging(&format!("{number}  "), choice);
    }
    loop {
        let line = ask_line(&page, "Choose a number, or q to leave [1]")?.ok_or_else(left)?;
        if let Some(index) =
            (1..=choices.len()).position(|number| line.is_empty() || line == number.to_string())
        {
            return Ok(index);
        }
    }
}

/// For a dry run without a terminal, which can go on only if every value was found.
pub(super) fn accept_unasked(form: &Form) -> Result<FormAnswer> {
    match form.fields.iter().find_map(|field| field.question.as_ref()) {
        Some(question) => Err(Exit::Usage.error(format!(
            "Firstlight has to ask: {question} Run this in a terminal, or name an inventory with --cluster"
        ))),
        None => Ok(FormAnswer::Accept),
    }
}

pub(super) fn ask(form: &Form) -> Result<FormAnswer> {
    if !plain::is_enabled() {
        return Ok(form.ask(driver::appearance::theme())?);
    }
    let mut page = TextPage::default();
    page.blank();
    page.hanging("== ", &form.headline);
    for warning in &form.warnings {
        page.hanging("  ! ", warning);
    }
    if let Some(field) = form.fields.iter().find(|field| field.question.is_some()) {
        return ask_value(page, form, field);
    }
    for FormField {
        name,
        value,
        origin,
        ..
    } in &form.fields
    {
        page.hanging(&format!("  {origin:7} {name}: "), value);
    }
    loop {
        page.line("To correct a value, type its name. r searches again, and q leaves.");
        let line = ask_line(&page, &format!("{}? [yes]", form.go_on))?;
        page = TextPage::default();
        match line.as_deref() {
            None => return Ok(FormAnswer::Leave),
            Some("" | "y" | "yes") => return Ok(FormAnswer::Accept),
            Some("r") => return Ok(FormAnswer::SearchAgain),
            Some(name) => {
                if let Some(field) = form.fields.iter().find(|field| field.name == name) {
                    return ask_value(page, form, field);
                }
            }
        }
    }
}

fn ask_value(mut page: TextPage, form: &Form, field: &FormField) -> Result<FormAnswer> {
    page.hanging("", field.question.as_ref().unwrap_or(&field.about));
    let (name, old) = (field.name.clone(), field.value.trim());
    let question = if old.is_empty() {
        format!("{name}?")
    } else {
        format!("{name} [{old}]")
    };
    Ok(match ask_line(&page, &question)?.as_deref() {
        None => FormAnswer::Leave,
        Some("r") => FormAnswer::SearchAgain,
        Some("") => FormAnswer::Set {
            name,
            value: old.to_owned(),
        },
        // An open question may come from a wrong answer to another one.
        Some(line) => match form.fields.iter().find(|other| other.name == line) {
            Some(other) => return ask_value(TextPage::default(), form, other),
            None => FormAnswer::Set {
                name,
                value: line.to_owned(),
            },
        },
    })
}
