//! Changes a firewall with commands from the inventory.

use std::collections::BTreeMap;

use super::{
    InspectedRules, RulesState,
    allowed::AllowList,
    shell::{self, FirewallScript},
};
use crate::prelude::*;
use hosts::ProgramEnd;
use runbook::inventory::FirewallRuleName;

/// Exit code of the status command if the port is blocked.
const BLOCKED: i32 = 0;
/// Exit code of the status command if the port is open.
const OPEN: i32 = 3;

pub fn script(
    context: &Context<'_>,
    texts: &[Text],
    name: &FirewallRuleName,
    allowed: Option<&AllowList>,
) -> Result<FirewallScript, String> {
    let argv = context.render_all(texts)?;
    let mut env = BTreeMap::from([
        ("FIRSTLIGHT_PORT".to_owned(), name.port.to_string()),
        ("FIRSTLIGHT_SESSION".to_owned(), name.session.clone()),
    ]);
    if let Some(allowed) = allowed {
        env.insert(
            "FIRSTLIGHT_ALLOW".to_owned(),
            allowed.nets.iter().joined(" "),
        );
    }
    let variables = env
        .iter()
        .map(|(name, value)| format!("{name}={}", quoted(value)));
    let by_hand = vec![
        variables
            .chain(argv.iter().map(|word| quoted(word)))
            .joined(" "),
    ];
    Ok(FirewallScript {
        argv,
        env,
        stdin: None,
        by_hand,
    })
}

pub async fn inspect(
    context: &Context<'_>,
    status: &[Text],
    name: &FirewallRuleName,
) -> Result<InspectedRules, String> {
    let ran = script(context, status, name, None)?
        .run_read_only(context)
        .await?;
    let rules_state = match ran.end {
        ProgramEnd::Exited(BLOCKED) => RulesState::Active,
        ProgramEnd::Exited(OPEN) => RulesState::Absent,
        _ => {
            let message = shell::error_message(&ran);
            return Err(format!(
                "the firewall's status command does not say whether port {} is blocked: {:?}: {message}",
                name.port, ran.end
            ));
        }
    };
    Ok(InspectedRules {
        rules_state,
        other_blocks: Vec::new(),
    })
}
