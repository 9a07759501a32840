//! Checks what actions need on a host: programs and write access. Predictions use it to report missing things
//! early.

use crate::{prelude::*, program::sh};
use hosts::{ProgramEnd, Run};

/// Prints a line for each unmet need. The arguments are pairs of type and value.
const SCRIPT: &str = r#"while [ $# -gt 1 ]; do case $1 in
program) case $2 in */*) [ ! -d "$2" ] && [ -x "$2" ];; esac && command -v "$2" > /dev/null 2>&1 || echo "there is no program $2";;
libraries) ldd "$(command -v "$2")" 2> /dev/null | while read -r name rest; do [ "$rest" != '=> not found' ] || { echo "$2 lacks the library $name"; break; }; done;;
write) [ ! -e "$2" ] || [ -w "$2" ] || echo "this user ($(id -un)) may not write in $2";;
give) [ "$(id -u)" = 0 ] || [ "$(id -u)" = "$2" ] || echo "this user ($(id -un)) may not give files to their owner, user $2";;
replace) [ ! -e "$2" ] || [ "$(id -u)" = 0 ] || [ -O "$2" ] || echo "this user ($(id -un)) may not replace $2 without changing its owner";;
user) id -u -- "$2" > /dev/null 2>&1 || echo "there is no user $2";;
gnutar) tar --sparse --xattrs --version 2> /dev/null | grep -q 'GNU tar' || echo "there is no GNU tar";;
as) [ "$(id -un)" = "$2" ] || sudo -n -u "$2" -- true 2> /dev/null || echo "this user ($(id -un)) may not run programs as $2 by sudo without a password";;
esac; shift 2; done"#;

/// A requirement of an action.
pub enum Need<'a> {
    /// This program is installed.
    Program(&'a str),
    /// If this program exists, it finds its libraries.
    Libraries(&'a str),
    /// This directory is writable.
    Write(&'a str),
    /// Files can be created for this user id.
    Chown(u32),
    /// This file can be replaced by one with the same owner.
    Replace(&'a str),
    /// This user exists.
    User(&'a str),
    /// Its tar keeps the holes of sparse files, and extended attributes.
    GnuTar,
    /// Programs can run as this user.
    RunAs(&'a str),
}

/// Returns the needs for these programs.
pub fn programs<'a>(names: impl IntoIterator<Item = &'a String>) -> Vec<Need<'a>> {
    names.into_iter().map(|name| Need::Program(name)).collect()
}

/// Returns the message for a missing program.
pub fn missing_program_message(name: &str) -> String {
    format!("there is no program {name}")
}

/// Refuses with a list of everything that is missing.
pub async fn require(context: &Context<'_>, needs: &[Need<'_>]) -> Result<(), ActionError> {
    let missing = find_missing(context, needs).await?;
    if missing.is_empty() {
        Ok(())
    } else {
        failed(missing.join("; "))
    }
}

/// Returns everything that is missing and that no earlier action may provide.
pub async fn find_missing(
    context: &Context<'_>,
    needs: &[Need<'_>],
) -> Result<Vec<String>, ActionError> {
    if needs.is_empty() {
        return Ok(Vec::new());
    }
    let mut argv = sh(SCRIPT, &["sh"]);
    for need in needs {
        let (need_type, value) = match need {
            Need::Program(name) => ("program", (*name).to_owned()),
            Need::Libraries(name) => ("libraries", (*name).to_owned()),
            Need::Write(directory) => ("write", (*directory).to_owned()),
            Need::Chown(uid) => ("give", uid.to_string()),
            Need::Replace(file) => ("replace", (*file).to_owned()),
            Need::User(user) => ("user", (*user).to_owned()),
            Need::GnuTar => ("gnutar", "tar".to_owned()),
            Need::RunAs(user) => ("as", (*user).to_owned()),
        };
        argv.extend([need_type.to_owned(), value]);
    }
    let run = Run::new(argv, context.time_left());
    let ran = context.ask(&run).await.map_err(nothing_changed)?;
    if ran.end != ProgramEnd::Exited(0) {
        return Err(ActionError::Unreadable(format!(
            "the requirements there are unknown: {}",
            describe_exit(&ran, &run)
        )));
    }
    let missing = clean::exact_lines(&ran.stdout)
        .into_iter()
        .take(needs.len());
    let is_provided = |line: &str| {
        needs
            .iter()
            .any(|need| is_provided_earlier(context, need, line))
    };
    Ok(missing.filter(|line| !is_provided(line)).collect())
}

/// Returns whether an earlier action installs the program that this line misses, or may do so.
fn is_provided_earlier(context: &Context<'_>, need: &Need<'_>, line: &str) -> bool {
    let (Need::Program(program), Some(before)) = (need, context.earlier_actions) else {
        return false;
    };
    let mut earlier = before.on_host(context.host_name);
    line == missing_program_message(program)
        && earlier.any(|kind| kind.may_install_program(program))
}
