//! Text of scripts: quoting, exit codes and shared functions.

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
/// The working directory cannot be entered.
pub(super) const NO_CWD: i32 = 91;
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

/// Text in every script, so that searches for processes can exclude them.
pub(super) const SCRIPT_MARKER: &str = "firstlight-script";
/// Start of every script. Not every user has the administrators' programs in the path. After sudo, the user may have no
/// access to the directory of the login, and `find` fails if it cannot return there.
const PRELUDE: &str = ": firstlight-script; PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin; export PATH\n\
                       [ -x . ] && { [ -r . ] || [ -x \"$PWD\" ]; } || cd /\n";

/// Functions for scripts: `regular PATH` exits unless it is a regular file, after following links; `size PATH`
/// prints its size; `tool NAME` exits unless the program exists.
const COMMON_FUNCTIONS: &str = "\
regular() { [ -f \"$1\" ] && return; if [ -e \"$1\" ]; then exit 96; fi; cat -- \"$1\" > /dev/null; exit 1; }
size() { stat -L -c %s -- \"$1\" 2> /dev/null || wc -c < \"$1\"; }
tool() { command -v \"$1\" > /dev/null 2>&1 || { echo \"there is no program $1\" >&2; exit 90; }; }
";

/// `group SIGNAL PID` signals a process group. busybox and other shells need different syntax.
pub(super) const SIGNAL_GROUP_FUNCTION: &str =
    "group() { kill -s \"$1\" -- \"-$2\" 2> /dev/null || kill -s \"$1\" \"-$2\" 2> /dev/null; }\n";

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
    format!("{PRELUDE}{COMMON_FUNCTIONS}{SIGNAL_GROUP_FUNCTION}{body}")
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
         [ \"$m\" = {id} ] && [ \"$n\" = {name} ] || exit 97\n{COMMON_FUNCTIONS}{SIGNAL_GROUP_FUNCTION}{body}"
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
