//! The firewall of a cluster's hosts: its manager, the allowed addresses, and the names of a session's rules.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::{checker::is_made_of, text::Text};

/// The beginning of the name of everything that a session creates in a firewall.
pub const OWN_PREFIX: &str = "firstlight";
/// The longest session id in a rule, in bytes. A comment of iptables has at most 255.
const SESSION_BYTES_MAX: usize = 200;
/// Hex digits in the name of a table. Before Linux 4.14, the name has at most 31 bytes.
const TABLE_DIGITS: usize = 12;
/// The longest comment that nftables accepts, in characters.
const NFT_COMMENT_MAX: usize = 128;
/// Hex digits in the name of a chain. In all versions of iptables, the name has at most 28 bytes.
const CHAIN_DIGITS: usize = 16;

/// The firewall of the schedulers' hosts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FirewallConfig {
    /// The program that manages it.
    pub manager: FirewallManager,
    /// Addresses, networks or names to allow, in addition to the schedulers and you.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allow: Vec<String>,
    /// A host, a group or `local`: a machine that is not allowed, to check from there that the port is closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside: Option<String>,
}

/// The program that manages a firewall.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FirewallManager {
    /// nftables, with a table for the session.
    Nftables,
    /// iptables and ip6tables, with a chain for the session.
    Iptables,
    /// firewalld, with a chain for the session that is passed to iptables. The rules are not permanent.
    Firewalld,
    /// The inventory's own commands.
    Custom(FirewallTemplates),
}

/// The commands of a firewall. Texts can use `cluster.*` and `host.*`. The environment has the port, the session and
/// the allowed addresses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FirewallTemplates {
    /// Blocks connections from outside.
    pub block: Vec<Text>,
    /// Allows them again. It also succeeds if they are already allowed.
    pub unblock: Vec<Text>,
    /// Exits with 0 if they are blocked and 3 if they are allowed. Any other code means unknown.
    pub status: Vec<Text>,
}

impl FirewallConfig {
    /// The manager's name in an inventory.
    pub fn manager_name(&self) -> &'static str {
        match self.manager {
            FirewallManager::Nftables => "nftables",
            FirewallManager::Iptables => "iptables",
            FirewallManager::Firewalld => "firewalld",
            FirewallManager::Custom(_) => "custom",
        }
    }

    /// Returns the value that an author writes.
    pub fn to_value(&self) -> Value {
        let mut map = Map::from_iter([("manager".to_owned(), json!(self.manager_name()))]);
        if let FirewallManager::Custom(templates) = &self.manager {
            map.extend(
                templates
                    .commands()
                    .map(|(key, list)| (key.to_owned(), json!(list))),
            );
        }
        if !self.allow.is_empty() {
            map.insert("allow".to_owned(), json!(self.allow));
        }
        if let Some(outside) = &self.outside {
            map.insert("outside".to_owned(), json!(outside));
        }
        map.into()
    }
}

impl FirewallTemplates {
    /// Returns each command with its key.
    pub(super) fn commands(&self) -> [(&'static str, &[Text]); 3] {
        [
            ("block", &self.block),
            ("unblock", &self.unblock),
            ("status", &self.status),
        ]
    }
}

/// The name of a session's rules for one port. It contains the port, because several schedulers may share a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FirewallRuleName {
    pub session: String,
    pub port: u16,
}

impl FirewallRuleName {
    /// Returns the name for a port (`8081`, or an address that ends in `:8081`) and a session's id.
    ///
    /// # Errors
    /// The port or the id cannot be used in a rule.
    pub fn new(port: &str, session: &str) -> Result<Self, String> {
        let digits = port.trim().rsplit(':').next().unwrap_or_default();
        let number = digits.parse::<u16>().ok().filter(|number| *number > 0);
        let number =
            number.ok_or_else(|| format!("{port:?} is neither a port nor address:port"))?;
        if session.len() > SESSION_BYTES_MAX || !is_made_of(session, "-_.") {
            return Err(format!(
                "the id {session:?} cannot be used in a firewall rule"
            ));
        }
        Ok(Self {
            session: session.to_owned(),
            port: number,
        })
    }

    /// The table of nftables, of family `inet`. The comment on its rule names the session.
    pub fn table(&self) -> String {
        format!(
            "{OWN_PREFIX}_{}_{}",
            self.hash_prefix(TABLE_DIGITS),
            self.port
        )
    }

    /// The name of the table in a session that an earlier version of Firstlight began.
    pub fn legacy_table(&self) -> String {
        format!("{OWN_PREFIX}_{}_{}", self.session, self.port)
    }

    /// The chain of iptables. The comment on its rules names the session.
    pub fn chain(&self) -> String {
        format!("{OWN_PREFIX}-{}", self.hash_prefix(CHAIN_DIGITS))
    }

    fn hash_prefix(&self, count: usize) -> String {
        text::digest::sha256_hex(format!("{}:{}", self.session, self.port))
            .chars()
            .take(count)
            .collect()
    }

    /// The comment on rules.
    pub fn comment(&self) -> String {
        format!("{OWN_PREFIX} {}", self.session)
    }

    /// The comment, cut to the length that nftables accepts.
    pub fn nft_comment(&self) -> String {
        self.comment().chars().take(NFT_COMMENT_MAX).collect()
    }
}
