//! Commands and terms that differ between releases. An unknown release gets those of the newest.

use super::Feature;

#[derive(Clone, Copy)]
pub struct ReleaseWords {
    minor: u16,
}

impl ReleaseWords {
    pub fn of(release: Option<&str>) -> Self {
        let release = release
            .and_then(text::units::release::parse)
            .filter(|release| release.major == 0);
        Self {
            minor: release.map_or(u16::MAX, |release| release.minor),
        }
    }

    fn has(self, feature: Feature) -> bool {
        feature.releases().contains(&self.minor)
    }

    pub fn reconciles(self) -> bool {
        self.has(Feature::Reconciliation)
    }

    /// `pause`, `resume` or `abort` follows.
    pub fn update(self) -> &'static str {
        if self.has(Feature::UpdateCommand) {
            "aurora update"
        } else {
            "aurora beta-update"
        }
    }

    pub fn show_update(self) -> &'static str {
        if self.has(Feature::UpdateCommand) {
            "aurora update info"
        } else {
            "aurora beta-update status"
        }
    }

    pub fn end_drain(self) -> &'static str {
        if self.has(Feature::HostCommands) {
            "aurora_admin host_activate"
        } else {
            "aurora_admin end_maintenance_hosts"
        }
    }

    pub fn add_instance(self) -> &'static str {
        if self.has(Feature::AddCommand) {
            "`aurora job add`"
        } else {
            "an update of the job"
        }
    }
}
