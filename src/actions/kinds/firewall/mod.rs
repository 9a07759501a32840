//! `firewall`: blocks outside traffic to a port, opens it again, and checks the rules.
//!
//! The rules are in their own table, or in their own chain with one jump to it, named after the session. So
//! other rules are not touched, and a block is removed as a whole. The rules come before those that accept
//! established connections, so that existing connections are cut too. They only reject: the host's other rules
//! still apply to allowed addresses. Rejected clients get a reset, so that they fail immediately instead of
//! waiting for a timeout.
//!
//! Rules that somebody removed, repeated blocks and parallel sessions cause no errors. Nothing survives a
//! reboot, and the rules of others are not judged.

mod allowed;
mod custom;
mod nft;
mod shell;
mod tables;

use allowed::Allowed;
use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use shell::Script;

use crate::{
    action::{Action, NOT_A_LOOK, NOT_AN_ACTION},
    context::{ActionError, ActionResult, Context, finding},
    kinds::command::details,
};
use hosts::{End, Precondition, Quiet, Ran};
use runbook::{
    describe::HostLookup,
    inventory::{BlockName, FirewallManager, Inventory},
    kind::{Change, Reference, Spec},
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};

/// Rules of the host's firewall. They have the session's id, and are removed together.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Firewall {
    /// Block connections to a port. Allowed are the host itself, the other hosts of its group, you, and the addresses
    /// in the inventory.
    Block {
        /// The port, or an `address:port`.
        port: Text,
        /// The variable with the address of each host in the group.
        peers_var: String,
        /// More addresses, networks or names to allow.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        allow: Vec<Text>,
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

fn this_session() -> Text {
    Text::from("{{ session.id }}")
}

impl Firewall {
    /// The port, as it was written.
    pub fn port(&self) -> &Text {
        match self {
            Self::Block { port, .. }
            | Self::Unblock { port, .. }
            | Self::Blocked { port, .. }
            | Self::Open { port, .. } => port,
        }
    }

    /// The id of the session that owns these rules.
    pub fn session(&self) -> &Text {
        match self {
            Self::Block { session, .. }
            | Self::Unblock { session, .. }
            | Self::Blocked { session, .. }
            | Self::Open { session, .. } => session,
        }
    }
}

impl Spec for Firewall {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        match self {
            Self::Block {
                port,
                peers_var: _,
                allow,
                session,
            } => {
                give(Slot::Plain(port));
                allow.iter_mut().for_each(|text| give(Slot::Plain(text)));
                give(Slot::Plain(session));
            }
            Self::Unblock { port, session }
            | Self::Blocked { port, session }
            | Self::Open { port, session } => {
                give(Slot::Plain(port));
                give(Slot::Plain(session));
            }
        }
    }

    fn change(&self) -> Option<Change> {
        let (port, session) = (self.port().clone(), self.session().clone());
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
        Some(Change {
            inverse,
            happened: Some(happened.into()),
            ..Change::new("changes which machines can connect")
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn changed_setting(&self, old: &Inventory, new: &Inventory) -> Option<&'static str> {
        (old.firewall != new.firewall).then_some("the firewall")
    }

    fn describe(&self) -> String {
        let port = self.port();
        match self {
            Self::Block {
                allow, peers_var, ..
            } => {
                let more: String = allow.iter().map(|text| format!(", {text}")).collect();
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
        let words = self.describe();
        let Some(managed) = &on.inventory.firewall else {
            return words;
        };
        // Before the session begins it has no id, but the port is already known.
        let unknown = self.session().as_str().contains(['<', '{']);
        let session = if unknown {
            "SESSION"
        } else {
            self.session().as_str()
        };
        let named = BlockName::new(self.port().as_str(), session).ok();
        let table = named.as_ref().map_or_else(
            || "its own table".to_owned(),
            |name| format!("inet {}", name.table()),
        );
        let chain = match &named {
            Some(name) if !unknown => format!("chain {}", name.chain()),
            _ => "a chain of its own".to_owned(),
        };
        let how = match (&managed.manager, self) {
            (FirewallManager::Nftables, Self::Block { .. }) => format!("nft -f, table {table}"),
            (FirewallManager::Nftables, Self::Unblock { .. }) => {
                format!("nft delete table {table}")
            }
            (FirewallManager::Nftables, Self::Blocked { .. } | Self::Open { .. }) => {
                format!("nft list table {table}")
            }
            (FirewallManager::Iptables, Self::Block { .. } | Self::Unblock { .. }) => {
                format!("iptables-restore --noflush and ip6tables-restore --noflush, {chain}")
            }
            (FirewallManager::Iptables, Self::Blocked { .. } | Self::Open { .. }) => {
                format!("iptables-save and ip6tables-save, {chain}")
            }
            (FirewallManager::Firewalld, _) => {
                format!("firewall-cmd --direct --passthrough ipv4 and ipv6, {chain}, not permanent")
            }
            (FirewallManager::Custom(own), Self::Block { .. }) => on.command_line(&own.block),
            (FirewallManager::Custom(own), Self::Unblock { .. }) => on.command_line(&own.unblock),
            (FirewallManager::Custom(own), Self::Blocked { .. }) => {
                format!("{} (exits 0)", on.command_line(&own.status))
            }
            (FirewallManager::Custom(own), Self::Open { .. }) => {
                format!("{} (exits 3)", on.command_line(&own.status))
            }
        };
        format!("{words}: {how}")
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        match self {
            Self::Block { peers_var, .. } => {
                give(&["block", "peers_var"], Reference::RowVar(peers_var));
            }
            Self::Unblock { .. } | Self::Blocked { .. } | Self::Open { .. } => {}
        }
    }
}

#[async_trait]
impl Action for Firewall {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let name = name(self)?;
        let (found, lines) = inspect(context, &name).await?;
        let wants_open = match self {
            Firewall::Blocked { .. } => false,
            Firewall::Open { .. } => true,
            Firewall::Block { .. } | Firewall::Unblock { .. } => return Err(NOT_A_LOOK.to_owned()),
        };
        let port = name.port;
        let (so, words) = match &found.rules_state {
            RulesState::InForce => (
                finding(!wants_open),
                format!("this session blocks port {port} for outside traffic"),
            ),
            RulesState::Behind(why) => (
                if wants_open {
                    Finding::Fails
                } else {
                    Finding::Unknown
                },
                format!("this session's rules for port {port} exist, but {why}"),
            ),
            RulesState::Partly(why) => (
                Finding::Fails,
                format!("this session's rules for port {port} are incomplete: {why}"),
            ),
            RulesState::Gone => (
                finding(wants_open),
                format!("this session has no rules for port {port}"),
            ),
        };
        Ok(Report::new(so, format!("{words}{}", found.others())).with_details(lines))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let name = name(self).map_err(ActionError::Refused)?;
        match self {
            Firewall::Block {
                peers_var, allow, ..
            } => {
                let managed = context.world.firewall().map_err(ActionError::Failed)?;
                let allowed = allowed::allowed(context, peers_var, allow, &managed.allow).await?;
                block(context, &managed.manager, &name, &allowed).await
            }
            Firewall::Unblock { .. } => unblock(context, &name).await,
            Firewall::Blocked { .. } | Firewall::Open { .. } => {
                Err(ActionError::Failed(NOT_AN_ACTION.to_owned()))
            }
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Option<Prediction> {
        match self {
            Firewall::Block { .. } | Firewall::Unblock { .. } => Some(
                predicted(context, self)
                    .await
                    .unwrap_or_else(|why| Prediction::new(Finding::Fails, why)),
            ),
            Firewall::Blocked { .. } | Firewall::Open { .. } => None,
        }
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// State of a session's rules on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
enum RulesState {
    /// All rules exist and come first.
    InForce,
    /// All rules exist, but others before them may accept traffic.
    Behind(String),
    /// Only some rules exist.
    Partly(String),
    /// No rule exists.
    Gone,
}

/// The rules that were found.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Inspection {
    rules_state: RulesState,
    /// Blocks of the same port by other sessions.
    others: Vec<String>,
}

impl Inspection {
    fn others(&self) -> String {
        match self.others.as_slice() {
            [] => String::new(),
            others => {
                format!(
                    "; this port is also blocked by rules that are not from this session: {}",
                    others.join(", ")
                )
            }
        }
    }
}

fn name(firewall: &Firewall) -> Result<BlockName, String> {
    BlockName::new(firewall.port().as_str(), firewall.session().as_str())
}

async fn block(
    context: &Context<'_>,
    manager: &FirewallManager,
    name: &BlockName,
    allowed: &Allowed,
) -> ActionResult {
    let script = match manager {
        FirewallManager::Nftables => nft::block(name, allowed),
        FirewallManager::Iptables => tables::block(tables::Backend::Iptables, name, allowed),
        FirewallManager::Firewalld => tables::block(tables::Backend::Firewalld, name, allowed),
        FirewallManager::Custom(own) => {
            custom::script(context, &own.block, name, Some(allowed)).map_err(ActionError::Failed)?
        }
    };
    allowed
        .reasons
        .iter()
        .chain(&script.by_hand)
        .for_each(|line| context.sink.note(line));
    let ran = script.change(context).await?;
    ended(&ran)?;
    let found = match manager {
        FirewallManager::Custom(own) => custom::inspect(context, &own.status, name).await,
        FirewallManager::Nftables | FirewallManager::Iptables | FirewallManager::Firewalld => {
            read(manager, name, &ran)
        }
    };
    let found =
        found.map_err(|why| ActionError::InDoubt(format!("the rules were set, but {why}")))?;
    let lines = [allowed.reasons.clone(), script.by_hand].concat();
    match &found.rules_state {
        RulesState::InForce => {
            let seen = format!(
                "port {} is blocked for everybody except the host itself and {}{}",
                name.port,
                allowed.words(),
                found.others()
            );
            Ok(Report::holds(seen).with_details(lines))
        }
        RulesState::Behind(why) | RulesState::Partly(why) => Err(ActionError::Failed(format!(
            "the rules were set, but {why}"
        ))),
        RulesState::Gone => Err(ActionError::Failed(
            "the rules were set, but none of them exists now".to_owned(),
        )),
    }
}

async fn unblock(context: &Context<'_>, name: &BlockName) -> ActionResult {
    let managed = context.world.firewall().map_err(ActionError::Failed)?;
    let script = match &managed.manager {
        FirewallManager::Nftables => nft::unblock(name),
        FirewallManager::Iptables => tables::unblock(tables::Backend::Iptables, name),
        FirewallManager::Firewalld => tables::unblock(tables::Backend::Firewalld, name),
        FirewallManager::Custom(own) => {
            custom::script(context, &own.unblock, name, None).map_err(ActionError::Failed)?
        }
    };
    script
        .by_hand
        .iter()
        .for_each(|line| context.sink.note(line));
    let ran = script.change(context).await?;
    ended(&ran)?;
    let found = match &managed.manager {
        FirewallManager::Custom(own) => custom::inspect(context, &own.status, name).await,
        FirewallManager::Nftables | FirewallManager::Iptables | FirewallManager::Firewalld => {
            read(&managed.manager, name, &ran)
        }
    };
    let found =
        found.map_err(|why| ActionError::InDoubt(format!("the rules were removed, but {why}")))?;
    if found.rules_state != RulesState::Gone {
        return Err(ActionError::Failed(format!(
            "some of this session's rules for port {} still exist",
            name.port
        )));
    }
    let was_gone = String::from_utf8_lossy(&ran.stdout)
        .lines()
        .any(|line| line == shell::WAS_GONE);
    let seen = if was_gone {
        format!(
            "this session's rules for port {} were already gone: someone has removed them",
            name.port
        )
    } else {
        format!("removed this session's rules for port {}", name.port)
    };
    Ok(Report::holds(format!("{seen}{}", found.others())).with_details(script.by_hand))
}

/// Converts the exit code of a script to a result.
fn ended(ran: &Ran) -> Result<(), ActionError> {
    let said = shell::failure(ran);
    match ran.end {
        End::Exited(0) => Ok(()),
        End::Exited(shell::REFUSED) => Err(ActionError::Refused(said)),
        End::Exited(shell::NOT_SEEN) => Err(ActionError::InDoubt(format!(
            "the resulting rules could not be read: {said}"
        ))),
        End::Exited(code) => Err(ActionError::Failed(format!("exit code {code}: {said}"))),
        End::Signalled(_) | End::TimedOut | End::Stopped => Err(ActionError::InDoubt(format!(
            "{:?}, before it said what it did",
            ran.end
        ))),
    }
}

fn read(manager: &FirewallManager, name: &BlockName, ran: &Ran) -> Result<Inspection, String> {
    if ran.stdout_cut {
        return Err("the host printed more than can be read".to_owned());
    }
    let text = String::from_utf8_lossy(&ran.stdout);
    match manager {
        FirewallManager::Nftables => nft::read(name, &text),
        FirewallManager::Iptables | FirewallManager::Firewalld => tables::read(name, &text),
        FirewallManager::Custom(_) => Err("custom commands report their own state".to_owned()),
    }
}

async fn inspect(
    context: &Context<'_>,
    name: &BlockName,
) -> Result<(Inspection, Vec<String>), String> {
    let managed = context.world.firewall()?;
    let script: Script = match &managed.manager {
        FirewallManager::Nftables => nft::inspect(name),
        FirewallManager::Iptables => tables::inspect(tables::Backend::Iptables, name),
        FirewallManager::Firewalld => tables::inspect(tables::Backend::Firewalld, name),
        FirewallManager::Custom(own) => {
            return Ok((
                custom::inspect(context, &own.status, name).await?,
                Vec::new(),
            ));
        }
    };
    let ran = script.run(context, &Quiet).await?;
    if ran.end != End::Exited(0) {
        return Err(format!(
            "this host's firewall rules could not be read: {:?}: {}",
            ran.end,
            shell::failure(&ran)
        ));
    }
    Ok((read(&managed.manager, name, &ran)?, details(&ran)))
}

async fn predicted(context: &Context<'_>, firewall: &Firewall) -> Result<Prediction, String> {
    let name = name(firewall)?;
    let managed = context.world.firewall()?;
    let (would, mut lines, script) = match firewall {
        Firewall::Block {
            peers_var, allow, ..
        } => {
            let allowed = allowed::allowed(context, peers_var, allow, &managed.allow).await;
            let allowed = allowed?;
            let script = match &managed.manager {
                FirewallManager::Nftables => nft::block(&name, &allowed),
                FirewallManager::Iptables => {
                    tables::block(tables::Backend::Iptables, &name, &allowed)
                }
                FirewallManager::Firewalld => {
                    tables::block(tables::Backend::Firewalld, &name, &allowed)
                }
                FirewallManager::Custom(own) => {
                    custom::script(context, &own.block, &name, Some(&allowed))?
                }
            };
            let would = format!(
                "would block port {} for everybody except the host itself and {}",
                name.port,
                allowed.words()
            );
            (would, allowed.reasons, script)
        }
        Firewall::Unblock { .. } | Firewall::Blocked { .. } | Firewall::Open { .. } => {
            let script = match &managed.manager {
                FirewallManager::Nftables => nft::unblock(&name),
                FirewallManager::Iptables => tables::unblock(tables::Backend::Iptables, &name),
                FirewallManager::Firewalld => tables::unblock(tables::Backend::Firewalld, &name),
                FirewallManager::Custom(own) => custom::script(context, &own.unblock, &name, None)?,
            };
            (
                format!("would remove this session's rules for port {}", name.port),
                Vec::new(),
                script,
            )
        }
    };
    lines.extend(script.by_hand);
    let (possible, now) = match inspect(context, &name).await {
        Ok((
            Inspection {
                rules_state: RulesState::Gone,
                ..
            },
            _,
        )) => (Finding::Holds, "they do not exist now".to_owned()),
        Ok(_) => (Finding::Holds, "they exist now".to_owned()),
        Err(why) => (Finding::Unknown, why),
    };
    Ok(Prediction::new(possible, format!("{would}; {now}")).with(lines))
}
