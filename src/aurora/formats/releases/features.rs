//! What was added or removed in which release.

use std::ops::RangeInclusive;

use super::since;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Feature {
    /// Admin calls take a session argument.
    SessionKey,
    /// A query has a separate field for the role. Older releases ignore it, and read a query without other terms as
    /// empty.
    QueryByRole,
    /// The header that keeps a call at this scheduler.
    BypassHeader,
    BinaryProtocol,
    /// Updates of jobs by the scheduler.
    JobUpdates,
    /// The scheduler itself kills unknown tasks. Before that, a GC executor on each agent does.
    Reconciliation,
    /// A snapshot has SQL statements.
    WritesSql,
    /// The scheduler loads the SQL statements of a snapshot.
    ReadsSql,
    MaintenanceRequests,
    /// `aurora update`, in place of `aurora beta-update`.
    UpdateCommand,
    /// `aurora_admin host_activate`.
    HostCommands,
    /// `aurora job add`.
    AddCommand,
}

impl Feature {
    /// The releases that have it, as numbers after `0.`.
    pub const fn releases(self) -> RangeInclusive<u16> {
        match self {
            Self::SessionKey => 0..=10,
            Self::QueryByRole | Self::JobUpdates | Self::HostCommands => since(6),
            Self::UpdateCommand => since(8),
            Self::Reconciliation => since(9),
            Self::BypassHeader => since(12),
            Self::WritesSql => 13..=18,
            Self::ReadsSql => 13..=19,
            Self::AddCommand => since(13),
            Self::BinaryProtocol => since(16),
            Self::MaintenanceRequests => since(21),
        }
    }
}
