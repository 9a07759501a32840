//! Compares an advertised scheduler with an address in the inventory: one may be a name and the other an IP
//! address.

use std::net::IpAddr;

use super::roster::addresses;
use aurora::leader::Member;
use text::units::host;

/// Returns whether `member` is the scheduler at `wanted` (`host:port`).
///
/// # Errors
/// One is an IP address and the other a name that cannot be resolved here, so the answer is unknown.
pub(super) async fn is_at(member: &Member, wanted: &str) -> Result<bool, String> {
    let Some(wanted) = host::read(wanted) else {
        return Ok(wanted
            .trim()
            .eq_ignore_ascii_case(&format!("{}:{}", member.host, member.port)));
    };
    if wanted.port != member.port {
        return Ok(false);
    }
    if host::is_same(&wanted.host, &member.host) {
        return Ok(true);
    }
    let (one, other) = (resolved(&wanted.host).await, resolved(&member.host).await);
    let unresolved = [(&wanted.host, &one), (&member.host, &other)]
        .into_iter()
        .find(|(_, found)| found.is_empty());
    match unresolved {
        // Two different names are two hosts, unless their addresses are equal.
        Some(_) if !is_address(&wanted.host) && !is_address(&member.host) => Ok(false),
        Some((name, _)) => Err(format!(
            "{}:{} is advertised, but it is unknown whether that is {wanted}, because this machine cannot resolve \
             {name}",
            member.host, member.port
        )),
        None => Ok(one.iter().any(|address| other.contains(address))),
    }
}

async fn resolved(host: &str) -> Vec<String> {
    match host.parse::<IpAddr>() {
        Ok(address) => vec![address.to_string()],
        Err(_) => addresses(host).await,
    }
}

fn is_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_scheduler_may_be_named_in_several_ways() {
        let advertised = |host: &str| {
            let data = format!(
                "{{\"serviceEndpoint\":{{\"host\":\"{host}\",\"port\":8081}},\"status\":\"ALIVE\"}}"
            );
            Member::parse(data.as_bytes(), "http").unwrap()
        };
        for (member, wanted, same) in [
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
                is_at(&advertised(member), wanted).await.ok(),
                same,
                "{member} {wanted}"
            );
        }
    }
}
