//! What the next start of a scheduler gets from its flags file.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Flags,
    environment::{ServiceEnvironment, ServiceOnHost},
    store::FlagsStore,
};
use actions::prelude::*;
use aurora::{
    flags::Flags as Given,
    flags_file::{evaluated_flags::StartCommand, script_text::without_comments},
};

pub(crate) struct NextStart {
    pub flags: Given,
    /// True if the command of the start was followed, so that the scheduler gets no other flags.
    pub is_whole: bool,
    /// True if the shell could not follow the script.
    pub is_by_text: bool,
    pub command: Option<StartCommand>,
    /// True if the file uses a variable whose value is unknown.
    pub has_unset_variable: bool,
    /// When the flags were written last. `None` if commands read them.
    pub modified_ms: Option<i64>,
    /// The flags that depend on a variable with an unknown value.
    guessed: BTreeMap<String, String>,
    path: String,
    text: String,
    service: Option<ServiceOnHost>,
}

impl NextStart {
    pub async fn read(
        context: &Context<'_>,
        file: &Text,
        service: &Text,
        finds_guesses: bool,
    ) -> Result<Self, String> {
        let check = Flags::any_in(file, Some(service));
        let store = FlagsStore::new(context, &check)?;
        let content = store.read().await?;
        let content = content.ok_or_else(|| format!("{file} does not exist"))?;
        let evaluated = store.evaluate_afresh(&content.bytes, finds_guesses).await?;
        Ok(Self {
            is_whole: !evaluated.is_by_text && store.follows_command(&content.bytes),
            is_by_text: evaluated.is_by_text,
            flags: evaluated.flags,
            guessed: evaluated.guessed,
            command: evaluated.command,
            has_unset_variable: evaluated.unset_variable.is_some(),
            modified_ms: content.modified_ms.max(evaluated.at_files_ms),
            path: file.to_string(),
            text: without_comments(&String::from_utf8_lossy(&content.bytes)),
            service: store.service_on_host()?,
        })
    }

    /// True if the value of this flag is not known for certain.
    pub fn is_guessed(&self, name: &str) -> bool {
        let has_variable = self
            .flags
            .get(name)
            .is_some_and(|value| value.contains(['$', '%']));
        has_variable || self.guessed.contains_key(name)
    }

    /// The value of an environment variable, if the file gives it one plain value.
    pub fn variable_in_file(&self, name: &str) -> Option<String> {
        assigned_value(&self.text, name)
    }

    /// True if an error names a flag whose value is not known for certain.
    pub fn has_guess_in(&self, error: &str) -> bool {
        let mut names = self.flags.flags.iter().map(|flag| &flag.name);
        names.any(|name| self.is_guessed(name) && error.contains(&format!("-{name}")))
    }

    pub async fn variables_of_service(&self, context: &Context<'_>) -> BTreeMap<String, String> {
        let environment =
            ServiceEnvironment::read(&*context.host, self.service.as_ref(), &self.path).await;
        let variables = environment.variables.into_iter();
        variables
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    }
}

/// Finds `NAME=value` in any form of file: after `export`, `env` or `Environment=`, and with or without quotes.
fn assigned_value(text: &str, name: &str) -> Option<String> {
    let is_in_value = |char: char| char.is_ascii_alphanumeric() || ".:".contains(char);
    let assignment = format!("{name}=");
    let default = format!("${{{name}:-");
    let mut values = BTreeSet::new();
    for (at, _) in text.match_indices(&assignment) {
        let (before, rest) = text.split_at(at);
        if before.ends_with(|char: char| char.is_ascii_alphanumeric() || char == '_') {
            continue;
        }
        let value = rest
            .strip_prefix(&assignment)?
            .trim_start_matches(['"', '\'']);
        let value = value.strip_prefix(&default).unwrap_or(value);
        values.insert(value.split(|char| !is_in_value(char)).next()?);
    }
    let value = values.pop_first().filter(|value| !value.is_empty())?;
    values.is_empty().then(|| value.to_owned())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_variable_counts_only_with_one_plain_value() {
        for (text, expected) in [
            ("PORT=8083\n", Some("8083")),
            ("export PORT='8083'\nOTHER_PORT=1\n", Some("8083")),
            ("Environment=\"A=b\" \"PORT=8083\"\n", Some("8083")),
            ("PORT=${PORT:-8083}\n", Some("8083")),
            ("PORT=$OTHER\n", None),
            ("if x; then PORT=1; else PORT=2; fi\n", None),
            ("", None),
        ] {
            assert_eq!(
                super::assigned_value(text, "PORT").as_deref(),
                expected,
                "{text}"
            );
        }
    }
}
