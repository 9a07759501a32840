//! `firewall`: blocks outside traffic to a port, opens it again, and checks the rules.
//!
//! The rules are in their own table, or in their own chain with one jump to it, named after the session. This
//! keeps other rules unchanged, and one command removes the block. The rules come before those that accept
//! established connections, so that existing connections are cut too. They only reject: the host's other rules
//! still apply to allowed addresses. Rejected clients get a reset, so that they fail immediately instead of
//! waiting for a timeout.
//!
//! Rules that somebody removed, repeated blocks and parallel sessions cause no errors. Nothing survives a
//! reboot, and the rules of others are not judged.

mod allowed;
mod custom;
mod iptables;
mod nftables;
mod shell;

use self::{allowed::AllowList, shell::FirewallScript};
use crate::{needs, prelude::*};
use hosts::{ProgramEnd, RunResult};
use runbook::{
    describe::HostLookup,
    inventory::{FirewallManager, FirewallRuleName, Inventory},
};

fields! {
    /// Rules of the host's firewall. They have the session's id, and are removed together.
    pub enum Firewall {
        /// Block connections to a port. Allowed are the host itself, the other hosts of its group, you, and the addresses
        /// in the inventory.
        Block {
            /// The port, or an `address:port`.
            port: Text,
            /// The variable with the address of each host in the group.
            peers_var: String,
            /// More addresses, networks or names to allow.
            allow: Vec<Text> = default,
            /// The session's id. Without it, this session.
            #[serde(default = "this_session")]
            session: Text,
        },
        /// Remove these rules, and no others. Missing rules are reported, but are no error.
        Unblock {
            /// The port, or an `address:port`.
            port: Text,
            /// The session's id. Without it, this session.
            #[serde(default = "this_session")]
            session: Text,
        },
        /// Check: the rules exist, and no other rule comes first.
        Blocked {
            /// The port, or an `address:port`.
            port: Text,
            /// The session's id. Without it, this session.
            #[serde(default = "this_session")]
            session: Text,
        },
        /// Check: none of the rules is left.
        Open {
            /// The port, or an `address:port`.
            port: Text,
            /// The session's id. Without it, this session.
            #[serde(default = "this_session")]
            session: Text,
        },
    }
}

fn this_session() -> Text {
    Text::from("{{ session.id }}")
}

impl Firewall {
    /// Returns the port as it was written, and the id of the session that owns the rules.
    fn port_and_session(&self) -> (&Text, &Text) {
        let (Self::Block { port, session, .. }
        | Self::Unblock { port, session }
        | Self::Blocked { port, session }
        | Self::Open { port, session }) = self;
        (port, session)
    }

    fn block_name(&self) -> Result<FirewallRuleName, String> {
        let (port, session) = self.port_and_session();
        FirewallRuleName::new(port.as_str(), session.as_str())
    }

    /// Returns the script that makes the change and, for a block, who may still connect.
    async fn plan(
        &self,
        context: &Context<'_>,
        name: &FirewallRuleName,
    ) -> Result<(FirewallScript, Option<AllowList>), ActionError> {
        let firewall = context.env.firewall().map_err(ActionError::Failed)?;
        let allowed = match self {
            Self::Block {
                peers_var, allow, ..
            } => Some(allowed::build_allow_list(context, peers_var, allow, &firewall.allow).await?),
            _ => None,
        };
        let script = match (&firewall.manager, &allowed) {
            (FirewallManager::Custom(commands), _) => {
                let command = if allowed.is_some() {
                    &commands.block
                } else {
                    &commands.unblock
                };
                custom::script(context, command, name, allowed.as_ref())
                    .map_err(ActionError::Failed)?
            }
            (FirewallManager::Nftables, Some(allowed)) => nftables::block(name, allowed),
            (FirewallManager::Nftables, None) => nftables::unblock(name),
            (manager, Some(allowed)) => iptables::block(manager, name, allowed),
            (manager, None) => iptables::unblock(manager, name),
        };
        Ok((script, allowed))
    }
}

impl Spec for Firewall {
    fn change(&self) -> Option<ChangeSpec> {
        let (port, session) = self.port_and_session();
        let (port, session) = (port.clone(), session.clone());
        let (inverse, happened) = match self {
            Self::Block { .. } => {
                let inverse = Self::Unblock {
                    port: port.clone(),
                    session: session.clone(),
                };
                (Some(inverse.into()), Self::Blocked { port, session })
            }
            Self::Unblock { .. } => (None, Self::Open { port, session }),
            Self::Blocked { .. } | Self::Open { .. } => return None,
        };
        Some(ChangeSpec {
            inverse,
            happened_check: Some(happened.into()),
            ..ChangeSpec::new("changes which machines can connect")
        })
    }

    fn changed_setting(&self, old: &Inventory, new: &Inventory) -> Option<&'static str> {
        (old.firewall != new.firewall).then_some("the firewall")
    }

    fn describe(&self) -> String {
        let (port, _) = self.port_and_session();
        match self {
            Self::Block {
                allow, peers_var, ..
            } => {
                let more = phrase(", ", allow, "");
                format!(
                    "block connections to the port of {port}, except from the host itself, `{peers_var}` of its group and you{more}"
                )
            }
            Self::Unblock { .. } => {
                format!("remove this session's rules for the port of {port}, and no others")
            }
            Self::Blocked { .. } => {
                format!("this session's rules for the port of {port} are active")
            }
            Self::Open { .. } => format!("this session has no rules for the port of {port}"),
        }
    }

    /// Adds the names and the commands of the firewall from the inventory.
    fn describe_on(&self, on: &HostLookup<'_>) -> String {
        let description = self.describe();
        let Some(firewall) = &on.inventory.firewall else {
            return description;
        };
        // Before the session begins it has no id, but the port is already known.
        let (port, session) = self.port_and_session();
        let id_is_unknown = session.as_str().contains(['<', '{']);
        let block_name = FirewallRuleName::new(
            port.as_str(),
            if id_is_unknown {
                "SESSION"
            } else {
                session.as_str()
            },
        )
        .ok();
        let table = block_name.as_ref().map_or_else(
            || "its own table".to_owned(),
            |name| format!("inet {}", name.table()),
        );
        let chain = match &block_name {
            Some(name) if !id_is_unknown => format!("chain {}", name.chain()),
            _ => "a chain of its own".to_owned(),
        };
        let how = match (&firewall.manager, self) {
            (FirewallManager::Nftables, Self::Block { .. }) => format!("nft -f, table {table}"),
            (FirewallManager::Nftables, Self::Unblock { .. }) => {
                format!("nft delete table {table}")
            }
            (FirewallManager::Nftables, _) => {
                format!("nft list table {table}")
            }
            (FirewallManager::Iptables, Self::Block { .. } | Self::Unblock { .. }) => {
                format!("iptables-restore --noflush and ip6tables-restore --noflush, {chain}")
            }
            (FirewallManager::Iptables, _) => {
                format!("iptables-save and ip6tables-save, {chain}")
            }
            (FirewallManager::Firewalld, _) => {
                format!("firewall-cmd --direct --passthrough ipv4 and ipv6, {chain}, not permanent")
            }
            (FirewallManager::Custom(commands), Self::Block { .. }) => {
                on.command_line(&commands.block)
            }
            (FirewallManager::Custom(commands), Self::Unblock { .. }) => {
                on.command_line(&commands.unblock)
            }
            (FirewallManager::Custom(commands), Self::Blocked { .. }) => {
                format!("{} (exits 0)", on.command_line(&commands.status))
            }
            (FirewallManager::Custom(commands), Self::Open { .. }) => {
                format!("{} (exits 3)", on.command_line(&commands.status))
            }
        };
        format!("{description}: {how}")
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Block { peers_var, .. } = self {
            visit(&["block", "peers_var"], Reference::RowVar(peers_var));
        }
    }
}

impl ActionImpl for Firewall {
    fn early_check(&self) -> Option<EarlyCheck> {
        matches!(self, Self::Open { .. }).then_some(EarlyCheck::MustAnswer)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let name = self.block_name()?;
        let (inspection, lines) = inspect(context, &name).await?;
        let wants_open = match self {
            Firewall::Blocked { .. } => false,
            Firewall::Open { .. } => true,
            _ => return not_a_check(),
        };
        let port = name.port;
        let (result, description) = match &inspection.rules_state {
            RulesState::Active => (
                finding_from_bool(!wants_open),
                format!("this session blocks port {port} for outside traffic"),
            ),
            RulesState::Shadowed(why) => (
                if wants_open {
                    Finding::Fails
                } else {
                    Finding::Unknown
                },
                format!("this session's rules for port {port} exist, but {why}"),
            ),
            RulesState::Incomplete(why) => (
                Finding::Fails,
                format!("this session's rules for port {port} are incomplete: {why}"),
            ),
            RulesState::Absent => (
                finding_from_bool(wants_open),
                format!("this session has no rules for port {port}"),
            ),
        };
        Ok(Report::new(
            result,
            format!("{description}{}", inspection.other_blocks_note()),
        )
        .with_details(lines))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let name = self.block_name().map_err(ActionError::Refused)?;
        if self.change().is_none() {
            return not_an_action();
        }
        let (script, allowed) = self.plan(context, &name).await?;
        let lines = script_lines(&script, allowed.as_ref());
        lines.iter().for_each(|line| context.sink.note(line));
        let ran = script.run_change(context).await?;
        check_exit_code(&ran)?;
        let firewall = context.env.firewall().map_err(ActionError::Failed)?;
        let inspection = match &firewall.manager {
            FirewallManager::Custom(commands) => {
                custom::inspect(context, &commands.status, &name).await
            }
            manager => parse_rules(manager, &name, &ran),
        };
        let done = if allowed.is_some() { "set" } else { "removed" };
        let inspection =
            inspection.or_else(|why| in_doubt(format!("the rules were {done}, but {why}")))?;
        let port = name.port;
        let was_gone = String::from_utf8_lossy(&ran.stdout)
            .lines()
            .any(|line| line == shell::WAS_GONE);
        let summary = match (allowed, &inspection.rules_state) {
            (Some(allowed), RulesState::Active) => {
                format!(
                    "port {port} is blocked for everybody except the host itself and {}",
                    allowed.describe()
                )
            }
            (Some(_), RulesState::Shadowed(why) | RulesState::Incomplete(why)) => {
                return failed(format!("the rules were set, but {why}"));
            }
            (Some(_), RulesState::Absent) => {
                return failed("the rules were set, but none of them exists now");
            }
            (None, RulesState::Absent) if was_gone => {
                format!(
                    "this session's rules for port {port} were already gone: someone has removed them"
                )
            }
            (None, RulesState::Absent) => format!("removed this session's rules for port {port}"),
            (None, _) => {
                return failed(format!(
                    "some of this session's rules for port {port} still exist"
                ));
            }
        };
        Ok(Report::passes(summary + &inspection.other_blocks_note()).with_details(lines))
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        if self.change().is_none() {
            return Ok(None);
        }
        let name = self.block_name().map_err(ActionError::Failed)?;
        let (script, allowed) = self.plan(context, &name).await.or_else(failed)?;
        if let Some(allowed) = &allowed {
            rehearse_block(context, &name, allowed).await?;
        }
        let port = name.port;
        let would = match &allowed {
            Some(allowed) => format!(
                "would block port {port} for everybody except the host itself and {}",
                allowed.describe()
            ),
            None => format!("would remove this session's rules for port {port}"),
        };
        let prediction = match inspect(context, &name).await {
            Ok((inspection, _)) if inspection.rules_state == RulesState::Absent => {
                feasible(format!("{would}; they do not exist now"))
            }
            Ok(_) => feasible(format!("{would}; they exist now")),
            Err(why) => ActionPrediction::new(Finding::Unknown, format!("{would}; {why}")),
        };
        Ok(Some(
            prediction.with_details(script_lines(&script, allowed.as_ref())),
        ))
    }
}

/// Fails if the host would refuse a block. Changes nothing.
async fn rehearse_block(
    context: &Context<'_>,
    name: &FirewallRuleName,
    allowed: &AllowList,
) -> Result<(), ActionError> {
    let firewall = context.env.firewall().map_err(ActionError::Failed)?;
    let (program, script) = match &firewall.manager {
        FirewallManager::Custom(commands) => {
            let first = [&commands.block, &commands.unblock].map(|command| command.first());
            let first: Vec<Text> = first.into_iter().flatten().cloned().collect();
            let mut programs = context.render_all(&first).map_err(ActionError::Failed)?;
            programs.dedup();
            return needs::require(context, &needs::programs(&programs)).await;
        }
        FirewallManager::Nftables => ("nft", nftables::rehearse_block(name, allowed)),
        manager @ FirewallManager::Iptables => {
            ("iptables", iptables::rehearse_block(manager, name))
        }
        manager @ FirewallManager::Firewalld => {
            ("firewall-cmd", iptables::rehearse_block(manager, name))
        }
    };
    let is_installed_later = context.earlier_actions.is_some_and(|earlier| {
        earlier
            .on_host(context.host_name)
            .any(|kind| kind.may_install_program(program))
    });
    if is_installed_later {
        return Ok(());
    }
    let ran = script
        .run_read_only(context)
        .await
        .map_err(nothing_changed)?;
    if ran.end != ProgramEnd::Exited(shell::REFUSED) {
        return Ok(());
    }
    failed(format!(
        "the firewall rules cannot be set: {}. If a permission is missing, set `sudo: root` for this host in the \
         inventory. Otherwise correct or remove its `firewall`",
        shell::error_message(&ran)
    ))
}

/// State of a session's rules on a host.
#[derive(PartialEq)]
enum RulesState {
    /// All rules exist and come first.
    Active,
    /// All rules exist, but others before them may accept traffic.
    Shadowed(String),
    /// Only some rules exist.
    Incomplete(String),
    /// No rule exists.
    Absent,
}

/// The rules that were found.
struct InspectedRules {
    rules_state: RulesState,
    /// Blocks of the same port by other sessions.
    other_blocks: Vec<String>,
}

impl InspectedRules {
    fn other_blocks_note(&self) -> String {
        let description = "; this port is also blocked by rules that are not from this session: ";
        text_if(
            !self.other_blocks.is_empty(),
            format!("{description}{}", self.other_blocks.join(", ")),
        )
    }
}

/// Returns the allowed addresses, and the commands that make the same change by hand.
fn script_lines(script: &FirewallScript, allowed: Option<&AllowList>) -> Vec<String> {
    let reasons = allowed.into_iter().flat_map(|allowed| &allowed.reasons);
    reasons.chain(&script.by_hand).cloned().collect()
}

/// Converts the exit code of a script to a result.
fn check_exit_code(ran: &RunResult) -> Result<(), ActionError> {
    let message = shell::error_message(ran);
    match ran.end {
        ProgramEnd::Exited(0) => Ok(()),
        ProgramEnd::Exited(shell::REFUSED) => refused(message),
        ProgramEnd::Exited(shell::RULES_UNREADABLE) => {
            in_doubt(format!("the resulting rules could not be read: {message}"))
        }
        ProgramEnd::Exited(code) => failed(format!("exit code {code}: {message}")),
        _ => in_doubt(format!("{:?}, before it said what it did", ran.end)),
    }
}

fn parse_rules(
    manager: &FirewallManager,
    name: &FirewallRuleName,
    ran: &RunResult,
) -> Result<InspectedRules, String> {
    if ran.stdout_truncated {
        return Err("the host printed more than can be read".to_owned());
    }
    let text = String::from_utf8_lossy(&ran.stdout);
    match manager {
        FirewallManager::Nftables => nftables::parse_rules(name, &text),
        _ => iptables::parse_rules(name, &text),
    }
}

async fn inspect(
    context: &Context<'_>,
    name: &FirewallRuleName,
) -> Result<(InspectedRules, Vec<String>), String> {
    let firewall = context.env.firewall()?;
    let script: FirewallScript = match &firewall.manager {
        FirewallManager::Nftables => nftables::inspect(name),
        FirewallManager::Custom(commands) => {
            return Ok((
                custom::inspect(context, &commands.status, name).await?,
                Vec::new(),
            ));
        }
        manager => iptables::inspect(manager, name),
    };
    let ran = script.run_read_only(context).await?;
    if ran.end != ProgramEnd::Exited(0) {
        return Err(format!(
            "this host's firewall rules could not be read: {:?}: {}",
            ran.end,
            shell::error_message(&ran)
        ));
    }
    Ok((
        parse_rules(&firewall.manager, name, &ran)?,
        output_lines(&ran).iter().map(ToString::to_string).collect(),
    ))
}
