//! A check without a result, or a path without evidence, decides nothing.

use serde_json::{Value, json};

use super::kinds::{run_check, single_host_world, world};
use session::{EarlierOutputs, Finding};

fn on_s1<const N: usize>(registers: [(&str, &Value); N]) -> EarlierOutputs {
    registers
        .into_iter()
        .map(|(name, outputs)| (name.into(), [("s1".into(), outputs.clone())].into()))
        .collect()
}

#[tokio::test]
async fn only_checks_with_results_switch_the_route() {
    let passes = json!({});
    let fails = json!({ "problem": "it is read-only" });
    let late = json!({ "problem": "no answer", "no_result": "yes" });
    for (official, login, direct, is_switched) in [
        (&fails, &passes, &passes, true),
        (&passes, &fails, &passes, true),
        (&late, &passes, &passes, false),
        (&passes, &late, &passes, false),
        (&fails, &passes, &late, false),
    ] {
        let known = on_s1([
            ("official", official),
            ("login", login),
            ("direct", direct),
            ("tools", &json!({ "found": "no" })),
        ]);
        let kind = json!({ "restore_routes": { "official": "official", "direct": "direct", "login": "login", "dirs": "dirs",
            "shared": [], "inventory": [], "management": "tools", "backups": "early", "service": "scheduler" } });
        let found = run_check(&single_host_world(), kind, &known).await.outputs;
        assert_eq!(found.get("recommended").is_some(), is_switched, "{found}");
        assert_eq!(
            found["obstacle"] == "To check before the stop: on s1, no answer",
            !is_switched,
            "{found}"
        );
    }
}

#[tokio::test]
async fn puppet_does_not_count_as_paused_on_a_silent_host() {
    let hosts = json!([{ "name": "s1", "reach": { "ssh": { "to": "127.0.0.1", "port": 1 } } }]);
    let kind = json!({ "config_management": { "among": "schedulers", "paused": true } });
    let report = run_check(&world(&hosts), kind, &EarlierOutputs::new()).await;
    assert_eq!(report.finding, Finding::Unknown, "{}", report.seen);
}
