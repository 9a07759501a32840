//! Counts the round trips of each action, because they determine its time on a distant host.

use std::{
    fs,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use serde_json::{Value, json};

use super::{
    lines::{Counted, master},
    rig::{Rig, delaying_proxy, stub},
};
use actions::{Environment, Secrets, Sink, StopSignal, attempt};
use hosts::{Host as _, Hosts, shell::ShellHost, transport::Transport};
use runbook::{
    inventory::load_inventory,
    model::{HostName, StepId},
};
use session::{ActionRequest, AttemptId, EarlierOutputs, Outcome};

#[tokio::test]
#[ignore = "long"]
async fn each_action_needs_the_expected_number_of_round_trips() {
    let Some(rig) = Rig::start(1, "") else { return };
    let host = rig.host("a");
    let port = delaying_proxy(&host.address, host.port, Duration::from_millis(100));
    rig.write_config(&[("a".to_owned(), host.address.clone(), port)]);
    let master = master(&rig, "a");
    let line = Counted::over(&master);
    let a = ShellHost::new(HostName::from("a"), Arc::clone(&line) as Arc<dyn Transport>);
    a.identity().await.unwrap();
    let dir = rig.dir.path().join("work");
    fs::create_dir_all(dir.join("log")).unwrap();
    fs::write(dir.join("log/CURRENT"), "x").unwrap();
    fs::write(dir.join("backup"), "state").unwrap();
    // One more round trip writes the record to the host's copy of the journal before the change.
    fs::write(dir.join("journal"), "").unwrap();
    line.scripts.store(0, Ordering::Relaxed);
    a.append(&dir.join("journal").display().to_string(), 0, b"a record\n")
        .await
        .unwrap();
    assert_eq!(line.scripts.load(Ordering::Relaxed), 1);
    fs::write(
        dir.join("flags"),
        "AURORA_FLAGS=\"-backup_interval=1hrs\"\n",
    )
    .unwrap();
    let text = rig.inventory_yaml("")
        + "services:\n  web: { start: [\"true\"], stop: [\"true\"], status: [\"true\"] }\n";
    let inventory = load_inventory("west.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}"));
    let hosts = Hosts::new(&inventory, Some(stub())).with_host(Arc::new(a));
    let world = Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts);
    let at = |name: &str| dir.join(name).display().to_string();
    let flags =
        json!({ "file": at("flags"), "keep": at("keep"), "set": { "backup_interval": "2hrs" } });
    let cases: [(usize, Value); 8] = [
        (1, json!({ "command": { "argv": ["true"] } })),
        // The host's shell evaluates the flags before and after the change.
        (4, json!({ "flags": { "edit": flags } })),
        // The result of both texts is already known.
        (3, json!({ "flags": { "restore": flags } })),
        // The path may be a link, and the manifest's name may be taken. The new directory is examined, so that the undo
        // can recognize it.
        (
            5,
            json!({ "files": { "move_aside": { "path": at("log"), "to": at("aside") } } }),
        ),
        // The contents are compared first, because files of somebody else must not be moved.
        (
            5,
            json!({ "files": { "move_back": { "from": at("aside"), "to": at("log") } } }),
        ),
        (
            4,
            json!({ "files": { "copy": { "from": at("backup"), "to": at("copy") } } }),
        ),
        (2, json!({ "files": { "remove": { "path": at("copy") } } })),
        (2, json!({ "service": { "start": "web" } })),
    ];
    let mut wrong = Vec::new();
    for (number, (scripts, kind)) in (1..).zip(cases) {
        let order = ActionRequest {
            attempt: AttemptId(number),
            step: StepId::from("s"),
            host: HostName::from("a"),
            kind: serde_json::from_value(kind.clone()).unwrap(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 30_000,
        };
        line.scripts.store(0, Ordering::Relaxed);
        let outcome = attempt(&world, &order, &Sink::none(), &StopSignal::never()).await;
        assert!(matches!(outcome, Outcome::Done(_)), "{kind}: {outcome:?}");
        let found = line.scripts.load(Ordering::Relaxed);
        if found != scripts {
            wrong.push(format!("{found} scripts, not {scripts}: {kind}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    master.close().await;
}
