//! Encodes a script as a command that every login shell understands in the same way.
//!
//! ssh passes one text to the account's login shell, which may be sh, csh or fish. Inside single quotes, they
//! agree on letters, digits and most punctuation, but not on newlines, quotes, `!` and most backslashes. All
//! other characters are therefore written as octal numbers, and a POSIX shell decodes them. Vowels are encoded too, so
//! that `pgrep -f` and `pkill -f` do not find the shell that runs a search for the same words. The command
//! consists of several words, because old versions of csh do not accept long ones.

use std::fmt::Write as _;

use text::compose::phrase;

/// A shell that runs one script after the other. The length in bytes comes before each script, and nothing is
/// sent while one runs, so a script may read ahead. Scripts see no input and no variables of this shell. Each
/// starts in the directory with the original name, even if that is a new directory by now. Not every shell
/// exits if it cannot read a script.
pub const SCRIPT_LOOP: &str = r#"unset TMOUT; LC_ALL=C; export LC_ALL
while read -r n; do x=$(head -c "$n") && [ "${#x}" = "$n" ] || exit 1
cd "$PWD" 2> /dev/null || cd /
eval "n=; x=; r=; $x" < /dev/null
[ "$?" = 0 ] || exit 1; done"#;

/// Decodes the script, and identifies our scripts in a process list. All its characters are plain for sh, csh
/// and fish inside single quotes. A shell begins its error messages with the name before the script.
pub const DECODE_AND_RUN: &str = r#"x=$(printf %b "$@"); set --; eval "$x""#;
const NAME: &str = "firstlight";
/// Maximum length of one word.
const WORD_BYTES: usize = 3000;
/// Maximum length of a command: systems accept 128 KiB as one argument, including our part.
pub const COMMAND_BYTES_MAX: usize = 120 * 1024;

/// Returns the command that runs a script, optionally as another user; `None` if it is too long.
pub fn command(script: &str, sudo: Option<&str>) -> Option<String> {
    // English messages of sudo, so that they can be recognized.
    with_prefix(script, &phrase("env LC_ALL=C sudo -n -u ", sudo, " -- "))
}

/// The same for a person, who keeps the locale of the login, and gets the home directory of the other user.
pub fn command_for_person(script: &str, sudo: Option<&str>) -> Option<String> {
    with_prefix(script, &phrase("sudo -n -H -u ", sudo, " -- "))
}

fn with_prefix(script: &str, prefix: &str) -> Option<String> {
    let mut words = String::with_capacity(script.len() * 2);
    let mut word_start = 0;
    for byte in script.bytes() {
        if words.len() - word_start > WORD_BYTES {
            words.push_str("' '");
            word_start = words.len();
        }
        if (b' '..=b'~').contains(&byte) && !b"'!\\aeiouAEIOU".contains(&byte) {
            words.push(char::from(byte));
        } else {
            let _ = write!(words, "\\0{byte:03o}");
        }
    }
    let command = format!("exec {prefix}sh -c '{DECODE_AND_RUN}' {NAME} '{words}'");
    (command.len() <= COMMAND_BYTES_MAX).then_some(command)
}

#[cfg(test)]
mod tests {
    use super::*;
    use testing::needs;

    #[test]
    fn scripts_pass_unchanged_through_every_login_shell() {
        let hostile =
            "printf '%s' \"it's !$HOME `x` \\\\ \\n \u{e9}\"; echo \"a\n\tb\" # c\nexit 3";
        let long = format!("x='{}'; printf '%s\\n' \"$x\" $#", "\\ a!\n".repeat(4000));
        for script in [hostile, &long] {
            let command = command(script, None).unwrap();
            // The command contains nothing that shells interpret differently.
            assert!(!command.contains(['\n', '!', '\t']) && command.is_ascii());
            assert!(!command.contains("\\'") && !command.contains("\\\\"));
            let expected = std::process::Command::new("sh")
                .args(["-c", script])
                .output()
                .unwrap();
            let others = ["csh", "tcsh", "fish", "zsh"].into_iter();
            let others = others.filter(|shell| needs::programs(&[shell]));
            for shell in ["sh", "bash"].into_iter().chain(others) {
                let output = std::process::Command::new(shell)
                    .args(["-c", &command])
                    .output()
                    .unwrap();
                assert!(
                    output.stdout == expected.stdout && output.status == expected.status,
                    "{shell}"
                );
            }
        }
    }

    /// Returns the output of a shell that runs the scripts in order, in this directory.
    fn run_script_loop(shell: &str, dir: &std::path::Path, scripts: &[&str]) -> String {
        let input: String = scripts
            .iter()
            .map(|script| format!("{}\n{script}", script.len()))
            .collect();
        std::fs::write(dir.join("input"), input).unwrap();
        let (name, more) = shell.split_once(' ').unwrap_or((shell, ""));
        let mut process = std::process::Command::new(name);
        process
            .args(more.split_whitespace())
            .args(["-c", SCRIPT_LOOP]);
        process
            .stdin(std::fs::File::open(dir.join("input")).unwrap())
            .current_dir(dir.join("home"));
        let ran = process.env("PWD", dir.join("home")).output().unwrap();
        String::from_utf8_lossy(&ran.stdout).into_owned()
    }

    #[test]
    fn the_loop_resets_the_directory_and_ends_at_a_syntax_error() {
        let busybox = needs::programs(&["busybox"]).then_some("busybox sh");
        for shell in ["sh", "bash --posix"].into_iter().chain(busybox) {
            let dir = tempfile::tempdir().unwrap();
            std::fs::create_dir(dir.path().join("home")).unwrap();
            let moved = "(cd ..; mv home old; mkdir home); true";
            let scripts = [
                moved,
                "echo > new; ls ../home",
                "rm -r ../home ../old; true",
                "pwd; echo 'it''s'; cat",
                "(",
                "echo never",
            ];
            let stdout = run_script_loop(shell, dir.path(), &scripts);
            assert_eq!(stdout, "new\n/\nits\n", "{shell}");
        }
    }

    #[test]
    fn an_error_of_the_shell_does_not_repeat_the_script() {
        let command = command("set -u; echo \"$nothing_has_this_name\"", None).unwrap();
        let output = std::process::Command::new("sh")
            .args(["-c", &command])
            .output()
            .unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(
            stderr.starts_with("firstlight: ") && stderr.len() < 100,
            "{stderr}"
        );
    }

    #[test]
    fn commands_for_another_user_use_non_interactive_sudo() {
        let command = command("true", Some("service")).unwrap();
        assert!(
            command.starts_with("exec env LC_ALL=C sudo -n -u service -- sh -c '"),
            "{command}"
        );
        assert!(
            command
                .split('\'')
                .any(|argument| argument.contains(DECODE_AND_RUN))
        );
        assert_eq!(super::command(&"x".repeat(COMMAND_BYTES_MAX), None), None);
    }
}
