//! Compares the inventory with the settings of a member that does not answer. A mistake would only show after the restore.

use serde::Deserialize;

use crate::member_host::{MemberHost, Printed};
use hosts::PortState;
use text::units::host;

/// What etcd logs at a start, if it logs JSON.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct LoggedStart {
    name: String,
    #[serde(default)]
    wal_dir: String,
    listen_client_urls: Vec<String>,
    advertise_client_urls: Vec<String>,
}

/// Says so if the inventory's address is closed, while the running member listens at another one.
pub async fn wrong_client(host: &MemberHost<'_>, facts: &Printed) -> Option<String> {
    let client = host.var("client");
    let own = facts
        .get("client-urls")
        .filter(|_| facts.has("flags-known"))?;
    if own.split(',').any(|url| port(url) == port(&client)) {
        return None;
    }
    let probe = async |url: &str| {
        Some(
            host.context
                .host
                .probe_port(
                    &host::of_url(url)?.to_string(),
                    host.context.time_left() / 4,
                )
                .await,
        )
    };
    let first = own.split(',').next()?;
    (probe(&client).await? == PortState::Refused && probe(first).await? == PortState::Open)
        .then(|| format!("this member listens at {own}, and {client} is closed: correct client in the inventory"))
}

/// Returns a note for each difference from the last start. Somebody may have changed the settings since.
pub async fn doubts(host: &MemberHost<'_>, facts: &Printed) -> Vec<String> {
    let outputs = facts.get("log-outputs").unwrap_or_default();
    let Ok(log) = host
        .ask(include_str!("scripts/log.sh"), &[outputs, "settings"])
        .await
    else {
        return Vec::new();
    };
    let line = log.get("start").unwrap_or_default();
    differences_from_start(
        line,
        &host.listed().name,
        &host.var("client"),
        &host.var("wal_dir"),
    )
}

/// Returns a note for each variable of the inventory that differs from the logged start in `line`.
pub fn differences_from_start(line: &str, name: &str, client: &str, wal_dir: &str) -> Vec<String> {
    let json = line.find('{').and_then(|from| line.get(from..));
    let Some(start) = json.and_then(|json| serde_json::from_str::<LoggedStart>(json).ok()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    if start.name != name {
        found.push(format!("the name {}: check `member`", start.name));
    }
    let mut urls = start
        .listen_client_urls
        .iter()
        .chain(&start.advertise_client_urls);
    if urls.all(|url| port(url) != port(client)) {
        found.push(format!(
            "the address {}: check `client`",
            start.listen_client_urls.join(",")
        ));
    }
    if start.wal_dir.is_empty() && !wal_dir.is_empty() {
        found.push("no --wal-dir: check `wal_dir`".to_owned());
    }
    let notes = found
        .into_iter()
        .map(|what| format!("its last start had {what} in the inventory"));
    notes.collect()
}

fn port(url: &str) -> Option<u16> {
    Some(host::of_url(url)?.port)
}
