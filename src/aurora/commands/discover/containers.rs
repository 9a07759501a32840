//! Recognises a scheduler's container, also a stopped one, and warns about what would delete its data.

use serde::Deserialize;

use crate::discover::{connect::command_stdout, is_safe_host_name};
use hosts::Host;

const CONTAINERS_MAX: usize = 200;
/// The description of this many fits in the output of one command.
const BATCH: usize = 25;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Container {
    name: String,
    path: String,
    args: Option<Vec<String>>,
    config: Config,
    state: State,
    mounts: Option<Vec<Mount>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Config {
    image: String,
    env: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct State {
    running: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Mount {
    source: String,
    destination: String,
}

/// Returns a warning for each container of a scheduler.
pub(super) async fn warnings(host: &dyn Host) -> Vec<String> {
    for program in ["docker", "podman"] {
        let ids = command_stdout(host, &[program, "ps", "-a", "-q"])
            .await
            .unwrap_or_default();
        let ids: Vec<&str> = ids
            .lines()
            .filter(|id| is_safe_host_name(id))
            .take(CONTAINERS_MAX)
            .collect();
        let mut found = Vec::new();
        for batch in ids.chunks(BATCH) {
            let json = command_stdout(host, &[&[program, "inspect"], batch].concat())
                .await
                .unwrap_or_default();
            found.extend(describe(&json, host.name().as_str(), program));
        }
        if !found.is_empty() {
            return found;
        }
    }
    Vec::new()
}

fn describe(json: &str, host: &str, program: &str) -> Vec<String> {
    let all: Vec<Container> = serde_json::from_str(json).unwrap_or_default();
    all.iter()
        .filter(|container| container.is_scheduler())
        .map(|container| text::clean::text(&container.warning(host, program)))
        .collect()
}

impl Container {
    fn is_scheduler(&self) -> bool {
        // The fork's images of masters and agents have its name only before the slash.
        let image = self.config.image.rsplit('/').next().unwrap_or_default();
        let own = format!(
            "{image} {} {} {}",
            self.name,
            self.path,
            self.args.clone().unwrap_or_default().join(" ")
        );
        let has_settings = self
            .config
            .env
            .iter()
            .flatten()
            .any(|variable| variable.starts_with("ZK_ENDPOINTS="));
        (self.config.image.contains("aurora") || own.contains("aurora"))
            && (own.contains("scheduler") || has_settings)
            && !self.name.starts_with("/mesos-")
    }

    fn warning(&self, host: &str, program: &str) -> String {
        let (name, state) = (
            self.name.trim_start_matches('/'),
            if self.state.running {
                "running"
            } else {
                "stopped"
            },
        );
        let mounts: Vec<_> = self
            .mounts
            .iter()
            .flatten()
            .map(|mount| format!("{} at {}", mount.source, mount.destination))
            .collect();
        let data = if mounts.is_empty() {
            format!(
                "It has NO VOLUME: save its data first, with `{program} export {name} > scheduler.tar`"
            )
        } else {
            format!("It mounts {}", mounts.join(", "))
        };
        format!(
            "the scheduler on {host} is in the {state} container {name}. Do NOT remove it or create it again: that can delete the \
             log and the backups. {data}. It needs an inventory by hand: see `firstlight manual setup containers`"
        )
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_schedulers_are_named_and_no_variable_is_shown() {
        let json = r#"[
            { "Name": "/one", "Config": { "Image": "aurorascheduler/scheduler:0.25.0", "Env": ["KEY=secret"] }, "Mounts": [] },
            { "Name": "/two", "Config": { "Image": "site/aurora", "Env": ["ZK_ENDPOINTS=z:1"] }, "State": { "Running": true },
              "Mounts": [{ "Source": "/srv/data", "Destination": "/var/lib/aurora" }] },
            { "Name": "/agent", "Args": null, "Config": { "Image": "aurorascheduler/mesos-agent" } },
            { "Name": "/kube-scheduler" } ]"#;
        let [one, two] = &super::describe(json, "s1", "docker")[..] else {
            panic!()
        };
        assert!(
            one.contains("stopped container one")
                && one.contains("NO VOLUME")
                && !one.contains("secret"),
            "{one}"
        );
        assert!(
            two.contains("running container two") && two.contains("/srv/data at /var/lib/aurora"),
            "{two}"
        );
    }
}
