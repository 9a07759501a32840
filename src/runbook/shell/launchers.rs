//! Knows the programs that start another shell: which of their words it reads again, and when it waits for a person.

use std::ops::Range;

use super::{Login, Separator, SimpleCommand};
use crate::kind::file_name;

pub const SHELLS: [&str; 8] = ["sh", "bash", "dash", "ash", "ksh", "zsh", "fish", "tcsh"];
/// These run the command after their options. The letters are their options with a value.
const WRAPPERS: [(&str, &str); 9] = [
    ("sudo", "ugCDhpRrTtU"),
    ("doas", "uC"),
    ("env", "uCS"),
    ("exec", "a"),
    ("command", ""),
    ("nohup", ""),
    ("nice", "n"),
    ("timeout", "ks"),
    ("sshpass", "pfdP"),
];
/// As in the manual of ssh.
pub const SSH_OPTIONS_WITH_VALUE: &str = "BbcDEeFIiJLlmOoPpQRSWw";
/// These join all their words into one command.
const JOINING: [&str; 6] = ["watch", "pssh", "parallel-ssh", "pdsh", "clush", "parallel"];
/// These run their last words in a container, or with another view of the machine.
const ENTERING: [&str; 13] = [
    "kubectl",
    "oc",
    "docker",
    "docker-compose",
    "podman",
    "nerdctl",
    "crictl",
    "lxc",
    "incus",
    "nsenter",
    "unshare",
    "ip",
    "chroot",
];

/// Returns the words after the options, and the letters of those options.
fn after_options<'w>(mut words: &'w [&'w str], with_value: &str) -> (&'w [&'w str], String) {
    let mut letters = String::new();
    while let [option, rest @ ..] = words
        && let Some(own) = option.strip_prefix('-')
    {
        words = rest;
        match own {
            "-" => break,
            "-login" | "-shell" => letters.push('i'),
            _ if own.starts_with('-') => {}
            _ => {
                let end = own
                    .find(|char| with_value.contains(char))
                    .map_or(own.len(), |at| at + 1);
                letters += own.get(..end).unwrap_or_default();
                if end == own.len() && own.ends_with(|char| with_value.contains(char)) {
                    words = rest.get(1..).unwrap_or_default();
                }
            }
        }
    }
    (words, letters)
}

/// Returns the command behind `sudo` and the like, and whether one of them starts a shell for it.
pub fn unwrapped<'w>(mut words: &'w [&'w str]) -> (&'w [&'w str], bool) {
    let mut has_shell = false;
    while let [program, rest @ ..] = words
        && let Some((name, with_value)) = WRAPPERS
            .iter()
            .find(|(name, _)| *name == file_name(program))
    {
        let (rest, letters) = after_options(rest, with_value);
        has_shell |= matches!(*name, "sudo" | "doas") && letters.contains(['i', 's']);
        let skipped = match *name {
            "timeout" => 1,
            "command" if !letters.is_empty() => rest.len(),
            _ => rest.iter().take_while(|word| word.contains('=')).count(),
        };
        words = rest.get(skipped..).unwrap_or_default();
    }
    (words, has_shell)
}

/// The destination of ssh, the remote command, and the letters of the options, which may stand on both sides.
fn ssh_parts<'w>(arguments: &'w [&'w str]) -> Option<(&'w str, &'w [&'w str], String)> {
    let (rest, before) = after_options(arguments, SSH_OPTIONS_WITH_VALUE);
    let (destination, rest) = rest.split_first()?;
    let (command, after) = after_options(rest, SSH_OPTIONS_WITH_VALUE);
    Some((destination, command, before + &after))
}

/// The position of the text after `-c`, if a shell is named before it.
fn command_string(words: &[&str]) -> Option<usize> {
    let takes_string = |word: &&str| {
        SHELLS.contains(&file_name(word))
            || matches!(file_name(word), "su" | "runuser" | "flock" | "sg")
    };
    let is_c = |word: &&str| {
        *word == "--command"
            || word.starts_with('-') && !word.starts_with("--") && word.ends_with('c')
    };
    let shell = words.iter().position(takes_string)?;
    Some(shell + words.iter().skip(shell).position(is_c)? + 1)
}

/// Returns the positions of the words that another shell splits again. A placeholder that is the whole command does not
/// count, because its value is meant to be one.
pub fn words_read_again(words: &[&str]) -> Range<usize> {
    let (command, has_shell) = unwrapped(words);
    let tail = |rest: &[&str]| words.len() - rest.len()..words.len();
    let range = match command
        .split_first()
        .map(|(program, rest)| (file_name(program), rest))
    {
        Some(("ssh", rest)) => tail(ssh_parts(rest).map_or(&[], |(_, remote, _)| remote)),
        Some(("eval", rest)) => tail(rest),
        Some(("trap", [_, ..])) => tail(command).start + 1..tail(command).start + 2,
        Some((program, rest)) if JOINING.contains(&program) => tail(rest),
        _ if has_shell => tail(command),
        _ => command_string(words).map_or(0..0, |at| at..at + 1),
    };
    match words.get(range.clone()) {
        Some([only])
            if crate::template::between_braces(only).is_some_and(|name| !name.contains('{')) =>
        {
            0..0
        }
        Some(_) => range,
        None => 0..0,
    }
}

/// True if it takes its standard input for commands or for a list of words.
pub(super) fn splits_its_input(words: &[&str]) -> bool {
    let program = unwrapped(words)
        .0
        .first()
        .map_or("", |word| file_name(word));
    opens_shell(words) || program == "at" || program == "xargs" && !words.contains(&"-0")
}

/// True if it starts a shell without a command for it.
fn opens_shell(words: &[&str]) -> bool {
    let (command, has_shell) = unwrapped(words);
    let Some((program, rest)) = command.split_first() else {
        return has_shell;
    };
    let program = file_name(program);
    let mut operands = rest.iter().filter(|word| !word.starts_with('-'));
    match program {
        "ssh" => ssh_parts(rest).is_some_and(|(_, remote, letters)| {
            let remote: Vec<&str> = remote.iter().flat_map(|word| word.split(' ')).collect();
            !letters.contains(['N', 'f', 'n', 'G', 'O', 'Q', 'W', 'T'])
                && (remote.is_empty() || opens_shell(&remote))
        }),
        _ if command_string(command).is_some() => false,
        "su" | "mosh" | "telnet" | "newgrp" | "login" => true,
        "runuser" => {
            !rest.contains(&"-u")
                || rest
                    .last()
                    .is_some_and(|last| SHELLS.contains(&file_name(last)))
        }
        _ if SHELLS.contains(&program) => operands.next().is_none() && !rest.contains(&"--version"),
        "chroot" if operands.clone().count() == 1 => true,
        "nsenter"
            if operands.clone().all(|word| {
                word.starts_with(|char: char| char.is_ascii_digit() || char == '$')
            }) =>
        {
            true
        }
        "oc" if rest.first() == Some(&"rsh") && operands.clone().count() == 2 => true,
        "vagrant" | "minikube" => {
            rest.first() == Some(&"ssh")
                && operands.count() <= 2
                && !rest.contains(&"-c")
                && !rest.contains(&"--")
        }
        "gcloud" | "az" | "aws" | "tsh" | "bosh" | "cf" | "docker-machine" => {
            operands.any(|word| matches!(*word, "ssh" | "start-session"))
                && !(rest.iter())
                    .any(|word| matches!(*word, "-c" | "--") || word.starts_with("--command"))
        }
        _ if ENTERING.contains(&program) => operands
            .next_back()
            .is_some_and(|last| SHELLS.contains(&file_name(last)) || *last == "su"),
        _ => false,
    }
}

/// Returns the first of these commands that opens a shell and gives it the terminal.
pub(super) fn login(commands: &[SimpleCommand<'_>]) -> Option<Login> {
    let mut is_fed = false;
    for command in commands.iter().filter(|command| !command.is_substituted) {
        let words: Vec<&str> = command
            .arguments()
            .iter()
            .map(|word| word.text.as_str())
            .collect();
        is_fed |= command
            .redirections
            .iter()
            .any(|one| one.sign.starts_with('<'));
        if !is_fed && command.separator != Separator::Background && opens_shell(&words) {
            let destination = match words.split_first() {
                Some((&"ssh", rest)) => ssh_parts(rest).filter(|(_, remote, _)| remote.is_empty()),
                _ => None,
            };
            let written: Vec<&str> = command.arguments().iter().map(|word| word.raw).collect();
            return Some(Login {
                command: written.join(" "),
                host: destination.map(|(host, _, _)| host.to_owned()),
            });
        }
        is_fed = command.separator == Separator::Pipe;
    }
    None
}

#[cfg(test)]
mod tests {
    use crate::shell::pieces;

    #[test]
    fn only_a_shell_without_a_command_or_an_input_is_a_login() {
        let logins = [
            "ssh db1",
            "ssh -p 2222 -oBatchMode=no -i key ada@db1 -A",
            "ssh -t db1 'sudo -i'",
            "cd /tmp && su - postgres",
            "sudo -iu postgres",
            "sudo -u postgres -i",
            "sudo su",
            "sudo -u app /bin/bash -l",
            "sudo chroot /mnt",
            "chroot /mnt /bin/bash",
            "kubectl -n db exec -it $(kubectl get pod | head -1) -c main -- sh",
            "docker exec -it db bash",
            "nsenter -t 1 -m -n",
            "exec bash",
            "gcloud compute ssh controller-0",
        ];
        let others = [
            "ssh db1 uptime",
            "gcloud compute ssh db1 --command=uptime",
            "ssh -fN -L 80:a:80 db1",
            "ssh db1 <<END\nuptime\nEND",
            "curl -s example | sudo bash",
            "su postgres -c psql",
            "sudo -iu postgres psql -l",
            "bash repair.sh",
            "chroot /mnt update-grub",
            "kubectl exec db -- sh -c 'ls /'",
            "apt-get install bash",
            "command -v bash",
            "echo ssh db1 # su -",
        ];
        for (texts, expected) in [(&logins[..], true), (&others, false)] {
            for text in texts {
                assert_eq!(pieces(text)[0].opens_shell.is_some(), expected, "{text}");
            }
        }
    }
}
