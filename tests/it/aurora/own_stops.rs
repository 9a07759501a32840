//! A session's own stops do not count as failures. The logs are from three real schedulers, which a session stopped four
//! times within two minutes.

use std::{
    collections::BTreeMap,
    fs::{self, File, FileTimes},
    io::Read as _,
    path::Path,
    sync::Arc,
    time::{Duration, SystemTime},
};

use flate2::read::GzDecoder;
use serde_json::{Value, json};

use actions::{Environment, Secrets, Sink, StopSignal, attempt};
use runbook::{
    inventory::Inventory,
    kind::Kind,
    model::{HostName, Register, StepId},
};
use session::{ActionRequest, AttemptId, EarlierOutputs, Outcome};

const LOGS: [(&str, &[u8]); 3] = [
    (
        "aurora1",
        include_bytes!("../../data/own-stops/aurora1.log.gz"),
    ),
    (
        "aurora2",
        include_bytes!("../../data/own-stops/aurora2.log.gz"),
    ),
    (
        "aurora3",
        include_bytes!("../../data/own-stops/aurora3.log.gz"),
    ),
];
/// When the newest of these lines was written.
const WRITTEN_S: u64 = 1_797_776_334;
/// The start and end of each stop in the session's journal, in milliseconds after 14:15 UTC.
const STOPS: [(i64, i64); 4] = [
    (18_252, 22_352),
    (37_982, 41_092),
    (100_848, 103_687),
    (121_010, 124_419),
];
const QUARTER_PAST_MS: i64 = 1_797_776_100_000;

async fn outputs_of(world: &Environment, host: &str, kind: Value, known: &EarlierOutputs) -> Value {
    let order = ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: HostName::from(host),
        kind: serde_json::from_value::<Kind>(kind).unwrap(),
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs: known.clone(),
        timeout_ms: 30_000,
    };
    match attempt(world, &order, &Sink::none(), &StopSignal::never()).await {
        Outcome::Done(report) => report.outputs,
        other => panic!("{other:?}"),
    }
}

/// Messages that a scheduler logs during its shutdown. A killed scheduler logs none of them.
const SHUTDOWN_MESSAGES: [&str; 3] = [
    "[ShutdownHook",
    "Executing 3 shutdown",
    "Shutting down application",
];

#[tokio::test]
async fn the_sessions_own_stops_do_not_count_as_flapping() {
    let stable = (json!("no"), "1 of them recent".to_owned());
    assert_eq!(
        diagnose_leadership(&|_| true).await,
        [stable.clone(), stable.clone()],
        "as they ended"
    );
    let killed =
        diagnose_leadership(&|line| !SHUTDOWN_MESSAGES.iter().any(|words| line.contains(words)))
            .await;
    assert_eq!(
        killed,
        [(json!("yes"), "4 of them recent".to_owned()), stable],
        "as if they had been killed"
    );
}

/// Diagnoses the leadership from the kept log lines: first without the session's list of stops, then with it.
async fn diagnose_leadership(kept: &dyn Fn(&str) -> bool) -> [(Value, String); 2] {
    let dir = tempfile::tempdir().unwrap();
    let hosts: Vec<Value> = LOGS
        .iter()
        .map(|(name, _)| json!({ "name": name, "reach": "local" }))
        .collect();
    let inventory: Inventory = serde_json::from_value(json!({
        "cluster": "west", "vars": { "timezone": "UTC" }, "services": {}, "groups": { "all": { "hosts": hosts } },
    }))
    .unwrap();
    let stub = Path::new(crate::binary());
    let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
    let mut logs = BTreeMap::new();
    for (name, bytes) in LOGS {
        // Lines without a year take it from the file's modification time.
        let log = dir.path().join(format!("{name}.log"));
        let mut text = String::new();
        GzDecoder::new(bytes).read_to_string(&mut text).unwrap();
        fs::write(
            &log,
            text.lines()
                .filter(|line| kept(line))
                .map(|line| line.to_owned() + "\n")
                .collect::<String>(),
        )
        .unwrap();
        let written = SystemTime::UNIX_EPOCH + Duration::from_secs(WRITTEN_S);
        File::options()
            .write(true)
            .open(&log)
            .unwrap()
            .set_times(FileTimes::new().set_modified(written))
            .unwrap();
        let outputs = outputs_of(
            &world,
            name,
            json!({ "log_lines": { "file": log } }),
            &EarlierOutputs::new(),
        )
        .await;
        logs.insert(HostName::from(name), outputs);
    }
    let replica = aurora_kinds::outputs::ReplicaOutputs::default().into();
    let replicas = BTreeMap::from([(HostName::from("aurora1"), replica)]);
    let mut known = EarlierOutputs::from([
        (Register::from("logs"), logs),
        (Register::from("replicas"), replicas),
    ]);
    let told = async |world: &Environment, known: &EarlierOutputs| {
        let verdict = json!({ "verdict": {
            "replicas": "replicas", "logs": "logs", "quorum": "2", "flapping": "", "messages": "", "damaged": "",
        } });
        let outputs = outputs_of(world, "aurora1", verdict, known).await;
        let headline = outputs["elections"][0].as_str().unwrap();
        let (_, recent) = headline.rsplit_once(", ").unwrap();
        (outputs["flapping"].clone(), recent.to_owned())
    };
    let alone = told(&world, &known).await;
    let stops: Vec<(i64, i64)> = STOPS
        .iter()
        .map(|(from, to)| (QUARTER_PAST_MS + from, QUARTER_PAST_MS + to))
        .collect();
    let mut later = Environment::with_stub(world.inventory.clone(), Secrets::default(), Some(stub));
    later.earlier_stops.clone_from(&stops);
    assert_eq!(told(&later, &known).await.0, "no");
    known.own_stops = stops;
    [alone, told(&world, &known).await]
}
