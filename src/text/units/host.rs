//! Parses and compares hosts and ports.

use std::{fmt, net::IpAddr};

/// A host and its port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostPort {
    /// Name or address, without brackets.
    pub host: String,
    pub port: u16,
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// Parses `host:port`, with an IPv6 address in brackets. The port must not be 0.
pub fn parse(text: &str) -> Option<HostPort> {
    let (host, port) = split(text.trim());
    let port = port?.parse().ok().filter(|port| *port != 0)?;
    (!host.is_empty() && host.chars().all(is_host_char)).then(|| HostPort {
        host: host.to_owned(),
        port,
    })
}

/// Returns the server of an `http` or `https` URL.
pub fn of_url(url: &str) -> Option<HostPort> {
    let (port, rest) = match url.trim().split_once("://")? {
        (scheme, rest) if scheme.eq_ignore_ascii_case("http") => (80, rest),
        (scheme, rest) if scheme.eq_ignore_ascii_case("https") => (443, rest),
        _ => return None,
    };
    let server = rest.split(['/', '?', '#']).next()?;
    if split(server).1.is_some() {
        parse(server)
    } else {
        parse(&format!("{server}:{port}"))
    }
}

fn is_host_char(char: char) -> bool {
    !char.is_whitespace() && !char.is_control() && !"/,@".contains(char)
}

/// Returns the host without brackets, and the port, if there is one.
pub fn split(text: &str) -> (&str, Option<&str>) {
    if let Some((host, rest)) = text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        return (host, rest.strip_prefix(':'));
    }
    match text.split_once(':') {
        // More than one colon: an IPv6 address without a port.
        Some((host, port)) if !port.contains(':') => (host, Some(port)),
        _ => (text, None),
    }
}

/// Returns whether two names mean the same host, without a resolver. Case and a final dot are ignored, and a
/// name without a domain matches the same name with one.
pub fn is_same(a: &str, b: &str) -> bool {
    let (a, b) = (normalized(a), normalized(b));
    match (a.parse::<IpAddr>(), b.parse::<IpAddr>()) {
        (Ok(a), Ok(b)) => a == b,
        (Err(_), Err(_)) => a == b || is_first_label(&a, &b) || is_first_label(&b, &a),
        _ => false,
    }
}

/// Returns whether a name or an address means the machine that uses it.
pub fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host
            .parse::<IpAddr>()
            .is_ok_and(|address| address.is_loopback())
}

fn is_first_label(short: &str, long: &str) -> bool {
    !short.is_empty() && long.split('.').next() == Some(short)
}

fn normalized(name: &str) -> String {
    name.trim()
        .trim_matches(['[', ']'])
        .trim_end_matches('.')
        .to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_and_port_are_parsed() {
        for (text, expected) in [
            ("s1:8081", Some("s1:8081")),
            (" 10.0.0.1:80 ", Some("10.0.0.1:80")),
            ("[::1]:80", Some("[::1]:80")),
            ("::1:80", None),
            ("[::1]", None),
            (":80", None),
            ("s1", None),
            ("s1:http", None),
            ("s1:0", None),
            ("s1:70000", None),
            ("a b:80", None),
            ("http://s1:80", None),
            ("", None),
        ] {
            assert_eq!(
                parse(text).map(|at| at.to_string()).as_deref(),
                expected,
                "{text}"
            );
        }
        assert_eq!(split("::1"), ("::1", None));
        assert_eq!(split("[::1]"), ("::1", None));
        assert_eq!(split("s1:x"), ("s1", Some("x")));
    }

    #[test]
    fn spellings_of_the_same_host_are_equal() {
        for (one, other, same) in [
            ("s1", "S1", true),
            ("s1.example", "s1.example.", true),
            ("s1", "s1.example", true),
            ("s1.example", "s1", true),
            ("s1.east.example", "s1.west.example", false),
            ("s1", "s10", false),
            ("10.0.0.1", "10.0.0.1", true),
            ("10", "10.0.0.1", false),
            ("[::1]", "0:0::1", true),
            ("", "s1", false),
            ("", ".example", false),
        ] {
            assert_eq!(is_same(one, other), same, "{one} {other}");
        }
    }
}
