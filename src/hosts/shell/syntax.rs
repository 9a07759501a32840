//! Text of scripts: quoting, exit codes and their common beginning.

use std::sync::LazyLock;

use super::scripts;
use crate::{HostError, HostIdentity, Result};

/// A condition of the change is no longer met. This and the next constants are the scripts' own exit codes.
pub(super) const PRECONDITION_FAILED: i32 = 86;
/// The written content is not there.
pub(super) const OVERWRITTEN: i32 = 87;
/// Somebody has changed it since it was read.
pub(super) const CHANGED: i32 = 88;
/// A process has locked the file `LOCK` in the directory.
pub(super) const IN_USE: i32 = 89;
/// A program is missing.
pub(super) const NO_TOOL: i32 = 90;
/// Processes of other users are hidden.
pub(super) const PROCESSES_HIDDEN: i32 = 92;
/// The paths are on different file systems.
pub(super) const OTHER_FILE_SYSTEM: i32 = 93;
/// The destination exists.
pub(super) const ALREADY_EXISTS: i32 = 94;
/// The digest differs; the actual one is on standard output.
pub(super) const DIGEST_MISMATCH: i32 = 95;
/// It is not a readable file.
pub(super) const NOT_A_FILE: i32 = 96;
/// It is another machine.
pub(super) const OTHER_MACHINE: i32 = 97;
/// The attempt was already started on this host.
pub(super) const ALREADY_STARTED: i32 = 98;
/// A program of an earlier attempt still runs there.
pub(super) const EARLIER_ATTEMPT_RUNNING: i32 = 99;

/// Text in every script, so that searches for processes can exclude them.
pub(super) const SCRIPT_MARKER: &str = "firstlight-script";
/// Start of every script. Not every user has the administrators' programs in the path. After sudo, the user may have no
/// access to the directory of the login, and `find` fails if it cannot return there.
const PRELUDE: &str = ": firstlight-script; PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin; export PATH\n\
                       [ -x . ] && { [ -r . ] || [ -x \"$PWD\" ]; } || cd /\n";

static COMMON_FUNCTIONS: LazyLock<String> =
    LazyLock::new(|| scripts::for_host(include_str!("scripts/common.sh")));

/// Quotes a path for a script. If it begins with a dash, it must not look like an option.
pub(super) fn quote_path(text: &str) -> Result<String> {
    if text.is_empty() {
        return Err(HostError::refused("", "the path is empty"));
    }
    if text.starts_with('-') {
        return quote_argument(&format!("./{text}"));
    }
    quote_argument(text)
}

/// Quotes an argument for a script. Unlike a path, it may be empty or begin with a dash.
pub(super) fn quote_argument(text: &str) -> Result<String> {
    shlex::try_quote(text)
        .map(std::borrow::Cow::into_owned)
        .map_err(|_| HostError::refused(text, "it has a NUL byte in it"))
}

/// Returns a script that only reads.
pub(super) fn read_only_script(body: &str) -> String {
    format!("{PRELUDE}{}{body}", *COMMON_FUNCTIONS)
}

/// Returns a script that first checks that it runs on this machine, if one is given.
pub(super) fn script_for_machine(machine: Option<&HostIdentity>, body: &str) -> String {
    let Some(machine) = machine else {
        return read_only_script(body);
    };
    let [name, id] = [&machine.host_name, &machine.machine_id]
        .map(|text| quote_argument(text).unwrap_or_else(|_| "''".to_owned()));
    format!(
        "{PRELUDE}m=; n=; [ -r /etc/machine-id ] && IFS= read -r m < /etc/machine-id; IFS= read -r n < /proc/sys/kernel/hostname\n\
         [ \"$m\" = {id} ] && [ \"$n\" = {name} ] || exit 97\n{}{body}",
        *COMMON_FUNCTIONS
    )
}

/// Encodes bytes as one line for `printf %b`.
pub(super) fn encode_for_printf(bytes: &[u8]) -> String {
    use std::fmt::Write as _;
    bytes.iter().fold(String::new(), |mut text, byte| {
        if byte.is_ascii_alphanumeric() {
            text.push(char::from(*byte));
        } else {
            let _ = write!(text, "\\0{byte:03o}");
        }
        text
    })
}

/// Returns the script with these bytes as its input. Because it does not read from the connection, it can share
/// a shell.
pub(super) fn with_input(script: &str, bytes: &[u8]) -> String {
    format!("printf %b '{}' | (\n{script}\n)", encode_for_printf(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_path_is_one_word_and_never_an_option() {
        for (text, expected) in [
            ("/a/b", "/a/b"),
            ("/a b", "'/a b'"),
            ("-rf", "./-rf"),
            ("/it's", "\"/it's\""),
            ("/$(x)`y`", "'/$(x)`y`'"),
        ] {
            assert_eq!(quote_path(text).unwrap(), expected);
        }
        assert!(quote_path("").is_err() && quote_path("/a\0b").is_err());
    }
}
