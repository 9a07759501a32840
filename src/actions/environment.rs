//! Everything that actions can access: hosts, secrets, and the services of the inventory.

use std::{path::Path, sync::Arc};

use super::{EvidenceStore, Secrets, http_client};
use crate::{caches::Caches, kinds::block::BlockShells, preview::Answers};
use hosts::{Host, Hosts};
use runbook::{
    inventory::{FirewallConfig, HostVars, Inventory, ServiceTemplates},
    model::HostName,
    template,
    text::Text,
};
use session::State;

/// The environment of all actions in a session.
#[derive(Debug, Clone)]
pub struct Environment {
    /// The inventory of the cluster.
    pub inventory: Arc<Inventory>,
    /// The connections to its hosts.
    pub hosts: Hosts,
    /// The secrets of the session.
    pub secrets: Secrets,
    /// The store for evidence files. A process without a session has none.
    pub evidence: Option<EvidenceStore>,
    /// The session's journal, which must be writable for any change; none without a session.
    pub journal: Option<Arc<engine::journal::JournalFile>>,
    pub http: Result<reqwest::Client, String>,
    pub caches: Caches,
    pub block_shells: BlockShells,
    /// The last other sessions on this cluster, the newest first.
    pub earlier_sessions: Vec<State>,
    /// When they were stopping services: from and to, in milliseconds since the epoch.
    pub earlier_stops: Vec<(i64, i64)>,
    /// Only a dry run has them.
    pub(crate) shared_answers: Option<Arc<Answers>>,
}

impl Environment {
    /// Creates the environment of an inventory.
    pub fn new(inventory: Arc<Inventory>, secrets: Secrets) -> Self {
        Self::with_stub(inventory, secrets, None)
    }

    /// Like [`Self::new`], with another helper program for child processes.
    pub fn with_stub(inventory: Arc<Inventory>, secrets: Secrets, stub: Option<&Path>) -> Self {
        let hosts = Hosts::new(&inventory, stub);
        Self::with_hosts(inventory, secrets, hosts)
    }

    /// Like [`Self::new`], with existing connections.
    pub fn with_hosts(inventory: Arc<Inventory>, secrets: Secrets, hosts: Hosts) -> Self {
        Self {
            inventory,
            hosts,
            secrets,
            evidence: None,
            journal: None,
            http: http_client::plain_client(&hosts::http::Proxy::None),
            caches: Caches::default(),
            block_shells: BlockShells::default(),
            earlier_sessions: Vec::new(),
            earlier_stops: Vec::new(),
            shared_answers: None,
        }
    }

    /// Lets all predictions share what the hosts have answered. Checks always ask for themselves.
    #[must_use]
    pub fn for_dry_run(mut self) -> Self {
        self.shared_answers = Some(Arc::default());
        self
    }

    /// What a new preview knows.
    pub(crate) fn answers(&self) -> Arc<Answers> {
        self.shared_answers.clone().unwrap_or_default()
    }

    #[must_use]
    pub fn with_earlier_sessions(mut self, sessions: Vec<State>) -> Self {
        self.earlier_stops = sessions.iter().flat_map(State::stop_times).collect();
        self.earlier_sessions = sessions;
        self
    }

    /// Sets the store for evidence files.
    #[must_use]
    pub fn with_evidence(mut self, evidence: EvidenceStore) -> Self {
        self.evidence = Some(evidence);
        self
    }

    /// Sets the session's journal. If it disappears, changes are refused.
    #[must_use]
    pub fn with_journal(mut self, journal: Option<Arc<engine::journal::JournalFile>>) -> Self {
        self.journal = journal;
        self
    }

    /// Returns the connection to a host.
    pub fn host(&self, name: &HostName) -> Result<Arc<dyn Host>, String> {
        self.hosts
            .get(name)
            .ok_or_else(|| format!("the inventory has no host {name}"))
    }

    /// Returns the names of all hosts of the inventory.
    pub fn host_names(&self) -> impl Iterator<Item = &HostName> {
        all_host_names(&self.inventory)
    }

    /// Returns the configuration of a service.
    pub fn service(&self, name: &Text) -> Result<&ServiceTemplates, String> {
        let templates = self.inventory.services.get(name.as_str());
        templates.ok_or_else(|| format!("the inventory has no service {name}"))
    }

    /// Returns the firewall configuration.
    pub fn firewall(&self) -> Result<&FirewallConfig, String> {
        let firewall = self.inventory.firewall.as_ref();
        firewall.ok_or_else(|| "the inventory has no `firewall`, so none is changed".to_owned())
    }

    /// Expands a text of the inventory for a host.
    pub fn render(&self, host: &HostName, text: &Text) -> Result<String, String> {
        let names = HostVars {
            inventory: &self.inventory,
            host,
        };
        template::render(text, &names).map_err(|error| {
            format!(
                "the inventory's text {text:?}: {error}",
                text = text.as_str()
            )
        })
    }
}

/// Returns the names of all hosts of an inventory.
pub fn all_host_names(inventory: &Inventory) -> impl Iterator<Item = &HostName> {
    inventory.all_hosts().map(|host| &host.name)
}
