//! `discover` on a cluster whose schedulers crash and are restarted all the time.

use std::{fs, path::Path};

use serde_json::Value;

use super::rig::Rig;
use practice::{ControlVerb, PracticeService};
use runbook::{
    inventory::{Inventory, load_inventory},
    model::HostName,
};
use testing::needs;

fn read(path: &Path) -> Inventory {
    let text = fs::read_to_string(path).unwrap();
    load_inventory("found.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}\n{text}"))
}

/// Every scheduler has to be there, with its own values.
#[track_caller]
fn is_as_the_cluster_says(rig: &Rig, file: &Path) {
    let (found, own) = (read(file), read(Path::new(&rig.inventory())));
    let hosts = |inventory: &Inventory| -> Vec<HostName> {
        inventory
            .groups
            .values()
            .flat_map(|group| group.hosts.iter().map(|host| host.name.clone()))
            .collect()
    };
    assert_eq!(hosts(&found), hosts(&own));
    for host in hosts(&own) {
        for var in ["http_at", "api_url", "flags_file", "log_dir", "log_file"] {
            assert_eq!(
                found.host_var(&host, var),
                own.host_var(&host, var),
                "{var} of {host}"
            );
        }
    }
}

#[test]
#[ignore = "long"]
fn schedulers_that_crash_are_found_with_their_own_values() {
    if !needs::zookeeper() {
        return;
    }
    let rig = Rig::crashing();
    let file = rig.path("config/firstlight/practice.yaml");
    fs::create_dir_all(file.parent().unwrap()).unwrap();

    // The inventory of an earlier practice cluster, which has stopped.
    let zookeeper = rig.cluster().plan().zookeeper().unwrap();
    let own = fs::read_to_string(rig.inventory()).unwrap();
    let earlier = own
        .replace(&zookeeper, "127.0.0.1:1")
        .replace("cluster/s", "earlier/s");
    fs::write(&file, &earlier).unwrap();
    let ran = rig.run(&["discover", "practice"]).expect(0);
    assert!(ran.err.contains("of another practice"), "{}", ran.err);
    is_as_the_cluster_says(&rig, &file);
    let kept = fs::read_to_string(rig.path("config/firstlight/practice.yaml.old")).unwrap();
    assert_eq!(kept, earlier);

    // An inventory that lacks a scheduler.
    let whole = fs::read_to_string(&file).unwrap();
    for name in ["s1", "s3"] {
        let mut less: Value = serde_yaml::from_str(&whole).unwrap();
        less["groups"]["schedulers"]["hosts"]
            .as_array_mut()
            .unwrap()
            .retain(|host| host["name"] != name);
        fs::write(&file, less.to_string()).unwrap();
        let ran = rig.run(&["discover", "practice"]).expect(0);
        assert!(ran.err.contains("Filled in "), "{}", ran.err);
        is_as_the_cluster_says(&rig, &file);
    }

    // A host that is down keeps its values, and the inventory has it once.
    let mut away: Value = serde_yaml::from_str(&whole).unwrap();
    away["groups"]["schedulers"]["hosts"][1]["reach"] =
        serde_json::json!({ "ssh": { "to": "127.0.0.1", "port": 1 } });
    fs::write(&file, away.to_string()).unwrap();
    rig.cluster()
        .service("s2", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let ran = rig.run(&["discover", "practice"]).expect(14);
    let said = ran.err.replace('\n', " ");
    assert!(said.contains("with the same values"), "{}", ran.tail());
    assert!(!said.contains("--scheduler"), "{said}");
}
