//! Finds out how ssh reaches a destination: directly, through a jump host, or through another program.
//!
//! ssh itself evaluates the user's configuration (`ssh -G`, since OpenSSH 6.8).

use runbook::shell::SSH_OPTIONS_WITH_VALUE;

/// Characters that only a shell can interpret.
const SHELL_CHARACTERS: &[char] = &[
    '$', '`', '|', '&', ';', '<', '>', '(', ')', '*', '?', '[', '\\', '#',
];

/// The option for a jump host. Unlike `-J`, it may follow a `ProxyCommand`, which ssh uses then.
const PROXY_JUMP: &str = "-oProxyJump=";

/// A destination for ssh, with the options that belong to it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Destination {
    /// The configuration file, if it is not the user's own.
    pub config: Option<String>,
    /// For example the port.
    pub options: Vec<String>,
    /// The host, perhaps with a user.
    pub to: String,
}

/// How ssh reaches a destination.
#[derive(Debug, Clone, Default)]
pub struct Route {
    /// The login user.
    pub user: String,
    /// Identifies the server whose limit of simultaneous logins applies (`MaxStartups`).
    pub server: String,
    /// The jump host, if there is one.
    pub jump: Option<Destination>,
    /// The command on the jump host that connects to the destination, if the configuration names one (`nc %h %p`).
    pub relay: Option<String>,
    /// The connection goes through a program (`ProxyCommand`) that is not a plain jump host.
    pub uses_proxy_command: bool,
    /// The user's configuration shares connections to this destination (`ControlPath`).
    pub has_control_path: bool,
}

/// Interprets the output of `ssh -G` for a destination.
pub fn parse_route(config_dump: &str, destination: &Destination) -> Route {
    let (user, address, port) = (
        option_value(config_dump, "user"),
        option_value(config_dump, "hostname"),
        option_value(config_dump, "port"),
    );
    let name = destination
        .to
        .rsplit_once('@')
        .map_or(destination.to.as_str(), |(_, name)| name);
    let command = Some(option_value(config_dump, "proxycommand"))
        .filter(|command| !matches!(*command, "" | "none"));
    let jump = match (option_value(config_dump, "proxyjump"), command) {
        ("" | "none", command) => command.and_then(parse_proxy_command),
        (jumps, _) => {
            let tokens = [("%h", address), ("%p", port), ("%r", user), ("%n", name)];
            let jumps = tokens
                .iter()
                .fold(jumps.to_owned(), |jumps, (token, value)| {
                    jumps.replace(token, value)
                });
            parse_proxy_jump(&jumps, destination.config.clone()).map(|jump| (jump, None))
        }
    };
    let (jump, relay) = jump.unzip();
    let program = jump.is_none() && command.is_some();
    let server = match command {
        Some(command) if program => command.to_owned(),
        _ => format!("{address}:{port}"),
    };
    let shared = !matches!(option_value(config_dump, "controlpath"), "" | "none");
    Route {
        user: user.to_owned(),
        server,
        jump,
        relay: relay.flatten(),
        uses_proxy_command: program,
        has_control_path: shared,
    }
}

/// Returns the first value of an option in the output of `ssh -G`; empty if it is missing.
fn option_value<'a>(config_dump: &'a str, key: &str) -> &'a str {
    config_dump
        .lines()
        .filter_map(|line| line.split_once(' '))
        .find(|(name, _)| *name == key)
        .map_or("", |(_, value)| value.trim())
}

/// Returns the last jump host of `ProxyJump`, which is reached through the ones before it.
fn parse_proxy_jump(jumps: &str, config: Option<String>) -> Option<Destination> {
    let (before, last) = jumps.rsplit_once(',').unzip();
    let last = last
        .unwrap_or(jumps)
        .trim()
        .trim_start_matches("ssh://")
        .trim_end_matches('/');
    let (user, address) = last.rsplit_once('@').unwrap_or(("", last));
    let (host, port) = match address
        .strip_prefix('[')
        .and_then(|rest| rest.split_once(']'))
    {
        Some((host, port)) => (host, port.strip_prefix(':')),
        None => match address.split_once(':') {
            Some((host, port)) if !port.contains(':') => (host, Some(port)),
            _ => (address, None),
        },
    };
    let to = if user.is_empty() {
        host.to_owned()
    } else {
        format!("{user}@{host}")
    };
    let options = port.map(|port| format!("-p{port}")).into_iter();
    let options = options
        .chain(before.map(|before| format!("{PROXY_JUMP}{before}")))
        .collect();
    (!host.is_empty()).then_some(Destination {
        config,
        options,
        to,
    })
}

/// Returns the jump host of a command such as `ssh -W %h:%p me@jump`, the usual form before `ProxyJump` existed.
/// `ssh me@jump nc %h %p` is older still; the command on the jump host is returned too. For any other command, returns
/// nothing.
fn parse_proxy_command(command: &str) -> Option<(Destination, Option<String>)> {
    let command = command
        .trim()
        .trim_start_matches("exec ")
        .trim_end_matches("2>/dev/null")
        .replace("[%h]", "%h");
    if command.contains(SHELL_CHARACTERS) {
        return None;
    }
    let mut words = shlex::split(&command)?.into_iter();
    if !matches!(words.next()?.as_str(), "ssh" | "/usr/bin/ssh") {
        return None;
    }
    let (mut jump, mut forwards) = (Destination::default(), false);
    while let Some(word) = words.next() {
        let Some(mut flags) = word.strip_prefix('-') else {
            if jump.to.is_empty() {
                // Only ssh knows what other tokens mean.
                if word.contains('%') {
                    return None;
                }
                jump.to = word;
                continue;
            }
            // The other words are a command on the jump host.
            let relay = [word]
                .into_iter()
                .chain(words)
                .collect::<Vec<_>>()
                .join(" ");
            let connects = ["nc ", "ncat ", "netcat "]
                .iter()
                .any(|program| relay.starts_with(program));
            return (connects && relay.ends_with(" %h %p")).then_some((jump, Some(relay)));
        };
        // `-qW %h:%p` is `-q -W %h:%p`.
        while let Some(flag) = flags.chars().next() {
            flags = flags.get(flag.len_utf8()..)?;
            if !SSH_OPTIONS_WITH_VALUE.contains(flag) {
                if !"NnqTt".contains(flag) {
                    jump.options.push(format!("-{flag}"));
                }
                continue;
            }
            let value = if flags.is_empty() {
                words.next()?
            } else {
                flags.to_owned()
            };
            match flag {
                'W' if value == "%h:%p" => forwards = true,
                _ if value.contains('%') => return None,
                'F' => jump.config = Some(value),
                'J' => jump.options.push(format!("{PROXY_JUMP}{value}")),
                _ => jump.options.push(format!("-{flag}{value}")),
            }
            break;
        }
    }
    (forwards && !jump.to.is_empty()).then_some((jump, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn jump(config_dump: &str) -> Option<(String, String)> {
        let destination = Destination {
            config: Some("c".to_owned()),
            options: Vec::new(),
            to: "me@b".to_owned(),
        };
        let head = "user me\nhostname 10.0.0.2\nport 22\n";
        let result = parse_route(&format!("{head}{config_dump}\n"), &destination);
        assert_eq!(
            result.uses_proxy_command,
            result.jump.is_none() && config_dump.starts_with("proxycommand "),
            "{config_dump}"
        );
        result.jump.map(|jump| {
            (
                jump.config.unwrap_or_default(),
                [jump.options.join(" "), jump.to]
                    .join(" ")
                    .trim()
                    .to_owned(),
            )
        })
    }

    #[test]
    fn jump_hosts_are_found() {
        for (config_dump, expected) in [
            ("proxyjump j", "j"),
            ("proxyjump ops@j:2200", "-p2200 ops@j"),
            ("proxyjump ssh://ops@j:2200", "-p2200 ops@j"),
            ("proxyjump ops@[fe80::1]:2200", "-p2200 ops@fe80::1"),
            ("proxyjump fe80::1", "fe80::1"),
            ("proxyjump x,y:1,j", "-oProxyJump=x,y:1 j"),
            ("proxyjump j-%h", "j-10.0.0.2"),
        ] {
            assert_eq!(
                jump(config_dump),
                Some(("c".to_owned(), expected.to_owned())),
                "{config_dump}"
            );
        }
        for (command, config, expected) in [
            ("ssh -W %h:%p j", "", "j"),
            (
                "exec ssh -q -W [%h]:%p -i ~/.ssh/k ops@j 2>/dev/null",
                "",
                "-i~/.ssh/k ops@j",
            ),
            ("ssh j nc -w 10 %h %p", "", "j"),
            (
                "/usr/bin/ssh -F /x -qW %h:%p \"j\" -p2200",
                "/x",
                "-p2200 j",
            ),
        ] {
            let result = jump(&format!("proxycommand {command}"));
            assert_eq!(
                result,
                Some((config.to_owned(), expected.to_owned())),
                "{command}"
            );
        }
        for other in [
            "proxyjump none",
            "proxycommand nc -X 5 -x proxy:1080 %h %p",
            "proxycommand ssh j connect %h %p",
            "proxycommand ssh -W %h:%p $JUMP",
            "proxycommand ssh -W %h:%p j-%r",
            "proxycommand ssh -W 'x j",
        ] {
            assert_eq!(jump(other), None, "{other}");
        }
        assert_eq!(parse_route("", &Destination::default()).jump, None);
    }
}
