//! Compares an advertised scheduler with an address in the inventory: one may be a name and the other an IP
//! address.

use std::net::IpAddr;

use crate::leaders::roster::resolve_name;
use aurora::leader::ServersetMember;
use text::units::host;

/// Returns whether `member` is the scheduler at `expected` (`host:port`).
///
/// # Errors
/// One is an IP address and the other a name that cannot be resolved here, so the answer is unknown.
pub(crate) async fn is_member_at(member: &ServersetMember, expected: &str) -> Result<bool, String> {
    let Some(expected) = host::parse(expected) else {
        return Ok(expected
            .trim()
            .eq_ignore_ascii_case(&format!("{}:{}", member.host, member.port)));
    };
    if expected.port != member.port {
        return Ok(false);
    }
    if host::is_same(&expected.host, &member.host) {
        return Ok(true);
    }
    let (expected_ips, member_ips) = (
        ip_addresses(&expected.host).await,
        ip_addresses(&member.host).await,
    );
    let unresolved = [(&expected.host, &expected_ips), (&member.host, &member_ips)]
        .into_iter()
        .find(|(_, ips)| ips.is_empty());
    match unresolved {
        // Two different names are two hosts, unless their addresses are equal.
        Some(_) if !is_ip_address(&expected.host) && !is_ip_address(&member.host) => Ok(false),
        Some((name, _)) => Err(format!(
            "{}:{} is advertised, but it is unknown whether that is {expected}, because {}",
            member.host,
            member.port,
            hosts::names::describe_unresolved(name)
        )),
        None => Ok(expected_ips
            .iter()
            .any(|address| member_ips.contains(address))),
    }
}

async fn ip_addresses(host: &str) -> Vec<String> {
    match host.parse::<IpAddr>() {
        Ok(address) => vec![address.to_string()],
        Err(_) => resolve_name(host).await,
    }
}

fn is_ip_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_member_matches_any_name_or_address_of_its_scheduler() {
        let advertised = |host: &str| {
            let data = format!(
                "{{\"serviceEndpoint\":{{\"host\":\"{host}\",\"port\":8081}},\"status\":\"ALIVE\"}}"
            );
            ServersetMember::parse(data.as_bytes(), "http").unwrap()
        };
        for (member, expected, same) in [
            ("localhost", "localhost:8081", Some(true)),
            ("localhost", "LOCALHOST.:8081", Some(true)),
            ("localhost", "127.0.0.1:8081", Some(true)),
            ("127.0.0.1", "localhost:8081", Some(true)),
            ("s1.example", "s1:8081", Some(true)),
            ("localhost", "localhost:8082", Some(false)),
            ("127.0.0.1", "127.0.0.2:8081", Some(false)),
            ("a.invalid", "b.invalid:8081", Some(false)),
            ("a.invalid", "127.0.0.1:8081", None),
        ] {
            assert_eq!(
                is_member_at(&advertised(member), expected).await.ok(),
                same,
                "{member} {expected}"
            );
        }
    }
}
