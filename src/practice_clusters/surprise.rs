//! The events that can happen to a running practice cluster.

use serde::{Deserialize, Serialize};

use runbook::inventory::scalar_text;

/// An event that a drill can trigger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SurpriseKind {
    /// A host does not answer any more.
    HostDies,
    /// A dead host is back, with its old log and a running scheduler.
    HostReturns,
    /// A colleague starts a scheduler, or a member of etcd.
    ColleagueStartsScheduler,
    /// The second half of the newest backup is missing.
    NewestBackupDamaged,
    /// A disk is full until someone deletes a file.
    DiskFills,
    /// The trainee's session is killed, and the next person takes over.
    SessionKilled,
    /// A damage of the user's own practice system.
    Damage,
}

impl SurpriseKind {
    /// All but the damage of the user's own system.
    pub const ALL: [Self; 6] = [
        Self::HostDies,
        Self::HostReturns,
        Self::ColleagueStartsScheduler,
        Self::NewestBackupDamaged,
        Self::DiskFills,
        Self::SessionKilled,
    ];

    /// Its name in a file with surprises.
    pub fn name(self) -> String {
        scalar_text(&serde_json::json!(self))
    }

    pub fn needs_host(self) -> bool {
        !matches!(
            self,
            Self::NewestBackupDamaged | Self::SessionKilled | Self::Damage
        )
    }
}
