//! Commands and terms that differ between releases. An unknown release gets those of the newest.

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

    /// False if the GC executor on each agent kills unknown tasks instead.
    pub fn reconciles(self) -> bool {
        self.minor >= 9
    }

    /// `pause`, `resume` or `abort` follows.
    pub fn update(self) -> &'static str {
        if self.minor < 8 {
            "aurora beta-update"
        } else {
            "aurora update"
        }
    }

    pub fn show_update(self) -> &'static str {
        if self.minor < 8 {
            "aurora beta-update status"
        } else {
            "aurora update info"
        }
    }

    pub fn end_drain(self) -> &'static str {
        if self.minor < 6 {
            "aurora_admin end_maintenance_hosts"
        } else {
            "aurora_admin host_activate"
        }
    }

    pub fn add_instance(self) -> &'static str {
        if self.minor < 13 {
            "an update of the job"
        } else {
            "`aurora job add`"
        }
    }
}
