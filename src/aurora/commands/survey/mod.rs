//! Creates the inventory of a cluster from facts about it, with the source of every value.
//!
//! This package interprets command lines, flags files, `/vars` and facts about machines, decides which source counts,
//! reports contradictions, and writes the inventory. Hosts may be silent, contradict each other or send hostile text:
//! only plain text is accepted. A missing value is marked, never guessed, and the check of the inventory refuses the
//! mark. The caller collects the facts. This package changes no host.

mod draft;
mod fact;
mod findings;
mod flags;
mod owner;
mod service;
mod variables;

pub use draft::{
    ClusterSurvey, FIREWALL, SurveyedScheduler, UNIT, UNIT_MEANING, draft_inventory,
    shown_variables,
};
pub use fact::{DiscoveredFacts, EARLIER_SOURCE, SourceRank};
pub use flags::{HttpAddress, facts_from_flags, http_address};
pub use owner::{ProcessOwner, owns_package_directory, process_owner, unit_runs_as};
pub use service::{
    DiscoveredService, LOG_DIR_PATTERN, SERVICE_FILE_PATTERNS, ServiceControl, files_of_unit,
    service_from_files, service_from_process, supervisor_program_name, unit_of_process,
};

use crate::discover::is_made_of;
use aurora::flags::Flags;

/// The group of schedulers in an inventory.
pub const GROUP: &str = "schedulers";
/// The schedulers' service in an inventory.
pub const SERVICE: &str = "scheduler";
/// The end of the class name in every scheduler's command line, in all packages.
const MAIN_CLASS_END: &str = ".scheduler.app.SchedulerMain";

/// Returns the class name in a scheduler's command line; none for any other program.
pub fn main_class(args: &[String]) -> Option<&str> {
    args.iter()
        .map(String::as_str)
        .find(|arg| arg.ends_with(MAIN_CLASS_END) && is_made_of(arg, "._$"))
}

/// Returns the release as runbooks compare it: `0.22.0` for `0.22.0-1.debian`.
pub fn normalize_release(text: &str) -> Option<String> {
    let release = text::units::release::parse(text)?;
    (release.major == 0).then(|| release.to_string())
}

/// Returns whether a scheduler belongs to this cluster, on a machine with schedulers of several clusters. It does if it
/// uses one of the cluster's ZooKeeper servers. If they are unknown, the cluster's name decides.
pub fn belongs_to_cluster(flags: &Flags, cluster: &str, ensemble: Option<&str>) -> bool {
    let is_named = flags.get("cluster_name").is_none_or(|name| name == cluster);
    let (Some(ensemble), Some(own)) = (ensemble, flags.get("zk_endpoints")) else {
        return is_named;
    };
    let (ensemble, own) = (servers(ensemble), servers(own));
    let is_shared = own.iter().any(|server| ensemble.contains(server));
    // The same machine with another port is another ensemble. Another name may be the same machine.
    let hosts: Vec<&str> = ensemble.iter().map(|server| host_of(server)).collect();
    let is_other = own.iter().any(|server| hosts.contains(&host_of(server)));
    is_shared || (is_named && !is_other)
}

/// Returns the servers in a ZooKeeper address.
fn servers(address: &str) -> Vec<String> {
    let servers = address.split('/').next().unwrap_or_default().split(',');
    servers
        .map(|server| server.trim().to_ascii_lowercase())
        .collect()
}

fn host_of(server: &str) -> &str {
    server.split(':').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discover::is_safe_host_name;

    #[test]
    fn releases_are_normalized_for_runbooks() {
        for (text, expected) in [
            ("0.22.0", Some("0.22.0")),
            ("0.23.0-SNAPSHOT", Some("0.23.0")),
            ("0.20.0-1.debian", Some("0.20.0")),
            (" 0.9.0\n", Some("0.9.0")),
            ("1.2.3", None),
            ("0.", None),
            ("0..1", None),
            ("unknown", None),
            ("", None),
        ] {
            assert_eq!(normalize_release(text).as_deref(), expected, "{text:?}");
        }
    }

    #[test]
    fn host_names_that_could_be_options_or_commands_are_unsafe() {
        for good in ["s1", "s1.example.com", "10.0.0.1", "a_b-c"] {
            assert!(is_safe_host_name(good), "{good}");
        }
        for bad in [
            "",
            "-oProxyCommand=x",
            "a b",
            "a;b",
            "a\nb",
            "<unknown>",
            "me@a",
            "$(x)",
            "é",
        ] {
            assert!(!is_safe_host_name(bad), "{bad}");
        }
    }

    #[test]
    fn scheduler_belongs_by_ensemble_or_name() {
        let check = |line: &str, ensemble: Option<&str>| {
            belongs_to_cluster(&Flags::parse_line(line), "west", ensemble)
        };
        assert!(check(
            "-cluster_name=west -zk_endpoints=zk1:2181,zk2:2181",
            Some("zk2:2181/x")
        ));
        assert!(
            check(
                "-cluster_name=other -zk_endpoints=zk1:2181",
                Some("ZK1:2181")
            ),
            "the entry has another name"
        );
        assert!(!check(
            "-cluster_name=west -zk_endpoints=127.0.0.1:4001",
            Some("127.0.0.1:4002")
        ));
        assert!(check(
            "-cluster_name=west -zk_endpoints=zk1:2181",
            Some("10.0.0.1:2181")
        ));
        assert!(!check(
            "-cluster_name=east -zk_endpoints=zk9:2181",
            Some("10.0.0.1:2181")
        ));
        assert!(check("-cluster_name=west", None) && !check("-cluster_name=east", None));
    }

    #[test]
    fn the_main_class_must_be_a_complete_argument() {
        let args = |text: &str| text.split('|').map(str::to_owned).collect::<Vec<_>>();
        let line = "java|-cp|x|org.apache.aurora.scheduler.app.SchedulerMain|-http_port=1";
        assert_eq!(
            main_class(&args(line)),
            Some("org.apache.aurora.scheduler.app.SchedulerMain")
        );
        assert!(main_class(&args("com.twitter.aurora.scheduler.app.SchedulerMain")).is_some());
        assert_eq!(
            main_class(&args(
                "sh|-c|grep org.apache.aurora.scheduler.app.SchedulerMain"
            )),
            None
        );
    }
}
