//! Checks how hosts are reached.

use std::collections::BTreeMap;

use super::{
    model::{AT_ONCE, Group, Helper, Reach, Ssh, SshReach},
    raw::{RawReach, RawSsh, RawSshReach},
};
use crate::{
    checker::Checker,
    model::{GroupName, HostName},
    problem::DocPath,
};

/// The largest number of hosts that Firstlight contacts at the same time. Each needs an ssh process.
const AT_ONCE_MAX: u64 = 64;

pub(super) fn ssh(checker: &mut Checker<'_>, raw: RawSsh) -> Ssh {
    let path = DocPath::root().key("ssh");
    if raw
        .config
        .as_ref()
        .is_some_and(|config| !config.starts_with('/'))
    {
        checker.report(&path.key("config"), "the path must begin with /", None);
    }
    let at_once = raw.at_once.unwrap_or(u64::from(AT_ONCE));
    if at_once == 0 || at_once > AT_ONCE_MAX {
        checker.report(
            &path.key("at_once"),
            format!("it must be between 1 and {AT_ONCE_MAX}"),
            None,
        );
    }
    let helper = raw.helper.map_or_else(Helper::default, Helper::from);
    if matches!(&helper, Helper::At(path) if !path.starts_with('/')) {
        checker.report(
            &path.key("helper"),
            "it must be `bring`, `never`, or a path that begins with /",
            None,
        );
    }
    Ssh {
        config: raw.config,
        at_once: u8::try_from(at_once).unwrap_or(AT_ONCE),
        helper,
    }
}

pub(super) fn reach(checker: &mut Checker<'_>, raw: RawReach, path: &DocPath) -> Reach {
    let RawSshReach {
        to,
        port,
        sudo,
        same_machine,
    } = match raw {
        RawReach::Local => return Reach::Local,
        RawReach::Ssh(raw) => raw,
    };
    let path = path.key("ssh");
    if !is_word(&to) {
        // ssh would read a destination that begins with a dash as an option.
        checker.report(
            &path.key("to"),
            format!("{to:?} is not a destination of ssh: `host` or `user@host`"),
            None,
        );
    }
    if let Some(word) = sudo
        .as_deref()
        .filter(|word| text::units::yes_no::read(word).is_some())
    {
        let message = format!("`{word}` is not a user: write `root`, or leave it out");
        checker.report(&path.key("sudo"), message, None);
    }
    // The user's name becomes a word of a shell command.
    if let Some(user) = &sudo
        && (!is_word(user)
            || !user
                .chars()
                .all(|char| char.is_ascii_alphanumeric() || "._-".contains(char)))
    {
        checker.report(
            &path.key("sudo"),
            format!("{user:?} is not the name of a user"),
            None,
        );
    }
    let wanted = port;
    let port = port
        .and_then(|port| u16::try_from(port).ok())
        .filter(|port| *port != 0);
    if port.is_none() && wanted.is_some() {
        checker.report(
            &path.key("port"),
            "the port must be between 1 and 65535",
            None,
        );
    }
    Reach::Ssh(SshReach {
        to,
        port,
        sudo,
        same_machine,
    })
}

/// True if ssh, sudo and a shell all read it as a plain word.
fn is_word(text: &str) -> bool {
    let first = text
        .starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_' || first == '[');
    first
        && text
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || "@._-:%+[]/".contains(char))
}

/// Writes a destination in one form: capitals and a final dot do not matter in a host's name. Capitals in a user's
/// name do.
fn one_spelling(to: &str) -> String {
    let (user, host) = to
        .rsplit_once('@')
        .map_or((None, to), |(user, host)| (Some(user), host));
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    user.map_or_else(|| host.clone(), |user| format!("{user}@{host}"))
}

/// Refuses two names for one destination, because Firstlight would do everything there twice.
pub(super) fn one_name_each(checker: &mut Checker<'_>, groups: &BTreeMap<GroupName, Group>) {
    let mut seen: BTreeMap<(String, Option<u16>), (&HostName, bool)> = BTreeMap::new();
    for (group_name, group) in groups {
        for (at, host) in group.hosts.iter().enumerate() {
            let Reach::Ssh(reach) = &host.reach else {
                continue;
            };
            let (first, meant) = *seen
                .entry((one_spelling(&reach.to), reach.port))
                .or_insert((&host.name, reach.same_machine));
            if first == &host.name || (meant && reach.same_machine) {
                continue;
            }
            let path = DocPath::root()
                .key("groups")
                .key(group_name.as_str())
                .key("hosts")
                .index(at);
            let message = format!(
                "`{}` is the same host as `{first}`: if that is intended, add `same_machine: true` below `reach: ssh:` of both hosts",
                host.name
            );
            checker.report(&path.key("reach").key("ssh").key("to"), message, None);
        }
    }
}
