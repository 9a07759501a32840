//! Changes a firewall with commands from the inventory.

use super::{
    Inspection, RulesState,
    allowed::Allowed,
    shell::{self, Script},
};
use crate::{context::Context, kinds::command::quoted};
use hosts::{End, Quiet};
use runbook::{inventory::BlockName, text::Text};

/// Exit code of the status command if the port is blocked.
const BLOCKED: i32 = 0;
/// Exit code of the status command if the port is open.
const OPEN: i32 = 3;

pub(super) fn script(
    context: &Context<'_>,
    texts: &[Text],
    name: &BlockName,
    allowed: Option<&Allowed>,
) -> Result<Script, String> {
    let argv = context.world.render_all(context.name, texts)?;
    let mut script = Script::new(&[], &[]);
    script
        .env
        .insert("FIRSTLIGHT_PORT".to_owned(), name.port.to_string());
    script
        .env
        .insert("FIRSTLIGHT_SESSION".to_owned(), name.session.clone());
    if let Some(allowed) = allowed {
        let nets: Vec<String> = allowed.nets.iter().map(ToString::to_string).collect();
        script
            .env
            .insert("FIRSTLIGHT_ALLOW".to_owned(), nets.join(" "));
    }
    let words = script
        .env
        .iter()
        .map(|(name, value)| format!("{name}={}", quoted(value)));
    script.by_hand = vec![
        words
            .chain(argv.iter().map(|word| quoted(word)))
            .collect::<Vec<_>>()
            .join(" "),
    ];
    script.argv = argv;
    Ok(script)
}

pub(super) async fn inspect(
    context: &Context<'_>,
    status: &[Text],
    name: &BlockName,
) -> Result<Inspection, String> {
    let ran = script(context, status, name, None)?
        .run(context, &Quiet)
        .await?;
    let rules_state = match ran.end {
        End::Exited(BLOCKED) => RulesState::InForce,
        End::Exited(OPEN) => RulesState::Gone,
        End::Exited(_) | End::Signalled(_) | End::TimedOut | End::Stopped => {
            let said = shell::failure(&ran);
            return Err(format!(
                "the firewall's status command does not say whether port {} is blocked: {:?}: {said}",
                name.port, ran.end
            ));
        }
    };
    Ok(Inspection {
        rules_state,
        others: Vec::new(),
    })
}
