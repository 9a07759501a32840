//! Describes a kind in one line: the exact command, request or check.
//!
//! The wizard, the plan and the report all show this line. It is what runs; texts without a value yet are shown with
//! their names. Each kind has its own words in `Spec`.

use super::{
    kind::Kind,
    model::HostName,
    template::{self, Lookup, LookupError},
    text::Text,
};
use crate::inventory::Inventory;
use text::shell::shell_quote;

/// Describes a kind in one line. A service is shown by its name; [`describe_on`] shows its commands.
pub fn describe(kind: &Kind) -> String {
    kind.describe()
}

/// Describes a kind on a host in one line, with the inventory's commands for a service.
pub fn describe_on(kind: &Kind, inventory: &Inventory, host: &HostName) -> String {
    kind.describe_on(&HostLookup {
        inventory,
        host: Some(host),
    })
}

/// The values of `cluster.*` and `host.*` for one host.
#[derive(Debug, Clone, Copy)]
pub struct HostLookup<'a> {
    pub inventory: &'a Inventory,
    /// The host. Without it, `host.*` has no values.
    pub host: Option<&'a HostName>,
}

impl HostLookup<'_> {
    /// Returns a command of the inventory as a person types it on the host.
    pub fn command_line(&self, argv: &[Text]) -> String {
        let words: Vec<String> = argv
            .iter()
            .map(|text| template::render_known(text, self))
            .collect();
        command_line(words.iter().map(String::as_str))
    }
}

impl Lookup for HostLookup<'_> {
    fn get(&self, path: &[&str]) -> Result<serde_json::Value, LookupError> {
        let inventory = self.inventory;
        let value = match path {
            ["cluster", var] => inventory.cluster_var(var),
            ["hosts", group, var] => inventory.joined_host_var(group, var),
            ["host", var] => inventory.host_var(self.host.ok_or(LookupError::NotYet)?, var),
            _ => return Err(LookupError::NotYet),
        };
        value.ok_or(LookupError::Undefined)
    }
}

/// Joins words into a line that a POSIX shell splits into the same words.
pub fn command_line<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let quoted = words.map(|word| {
        // The name of an unknown value, such as `<host.port>`, is a word here, not a redirection.
        let is_unknown = word.starts_with('<') && word.ends_with('>') && word.contains('.');
        if is_unknown {
            word.to_owned()
        } else {
            shell_quote(word)
        }
    });
    quoted.collect::<Vec<_>>().join(" ")
}

/// Quotes a text as one word for a shell.
pub fn quote_word(text: &Text) -> String {
    command_line(std::iter::once(text.as_str()))
}
