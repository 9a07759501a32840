//! How Aurora's releases differ: in `features`, in their flags, in their `traces` in logs, metrics and the master's
//! state, and in the `words` of their tools. Other code asks here, and compares no release itself.
//!
//! This file finds the release from `/vars`. If it has a version, that counts. Otherwise, metrics and flags that were added or removed in
//! some release limit the possible versions. Without such a hint the version is unknown, and so are its features; calls
//! then use the form that every release accepts. Contradictory hints are reported, and make the version unknown.

mod features;
pub mod flag_rules;
pub mod traces;
mod words;

pub use features::Feature;
pub use words::ReleaseWords;

use super::types::TaskQuery;
use super::vars::Vars;
use std::fmt;
use std::ops::RangeInclusive;
use text::units::release;

/// The oldest known release, as the number after `0.`.
pub const OLDEST: u16 = 5;
/// The newest known release.
pub const NEWEST: u16 = 27;
/// The releases that Firstlight has really recovered, each by both routes.
pub const TRIED: [u16; 5] = [7, 8, 18, 22, 23];
/// The longest version text that is shown.
const TEXT_MAX: usize = 80;

/// The release of a scheduler, as far as it is known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum AuroraVersion {
    /// The build names it.
    Built {
        /// The number after `0.`.
        minor: u16,
        /// The build's text, with patch level and suffix.
        text: String,
    },
    /// Hints limit it. Both ends are included.
    Between {
        /// The oldest possible release.
        from: u16,
        /// The newest possible release.
        to: u16,
        hints: Vec<&'static str>,
    },
    /// The hints contradict each other. It may be a private build.
    Contradictory { hints: Vec<&'static str> },
    /// There is no hint.
    #[default]
    Unknown,
}

/// Whether a release has a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The release has it.
    Yes,
    /// The release does not have it.
    No,
    /// The version is not known well enough.
    Unknown,
}

impl Support {
    /// Returns true unless the feature is certainly missing. For additions that do no harm if they are not understood.
    pub const fn is_possible(self) -> bool {
        matches!(self, Self::Yes | Self::Unknown)
    }
}

/// Flags on the command line and exported statistics, with the releases that show them. A missing hint has no meaning:
/// a flag can be left out, and a statistic may not be exported yet.
const VERSION_HINTS: &[(&str, RangeInclusive<u16>)] = &[
    ("flag gc_executor_path", 0..=8),
    ("flag deduplicate_snapshots", 0..=11),
    ("flag deflate_snapshots", 0..=11),
    ("flag hostname", since(7)),
    ("flag http_authentication_mechanism", since(8)),
    ("flag use_beta_db_task_store", 9..=18),
    ("flag zk_use_curator", 14..=18),
    ("flag snapshot_hydrate_stores", 17..=18),
    ("statistic zk_connection_state_CONNECTED", since(17)),
    ("statistic mem_storage_attribute_size", since(19)),
    ("statistic task_store_PARTITIONED", since(20)),
];

/// Returns this release and all later ones.
pub(crate) const fn since(minor: u16) -> RangeInclusive<u16> {
    minor..=u16::MAX
}

impl AuroraVersion {
    /// Finds the release from everything that a scheduler exports.
    pub fn from_vars(vars: &Vars) -> Self {
        if let Some(version) = vars.release().and_then(|text| Self::parse(&text)) {
            return version;
        }
        let flags = vars.flags().unwrap_or_default();
        let present = VERSION_HINTS
            .iter()
            .filter(|(sign, _)| match sign.strip_prefix("flag ") {
                Some(name) => flags.has(name),
                None => vars
                    .values
                    .contains_key(sign.trim_start_matches("statistic ")),
            });
        let (mut from, mut to, mut by) = (0, u16::MAX, Vec::new());
        for (sign, releases) in present {
            from = from.max(*releases.start());
            to = to.min(*releases.end());
            by.push(*sign);
        }
        if by.is_empty() {
            Self::Unknown
        } else if from > to {
            Self::Contradictory { hints: by }
        } else {
            Self::Between {
                from,
                to,
                hints: by,
            }
        }
    }

    /// Finds the release from a build's own text or a package's: `0.23.0-SNAPSHOT`, `0.22.0-1`. Returns `None` for any
    /// other text. All releases of Aurora begin with `0.`.
    pub fn parse(text: &str) -> Option<Self> {
        let release = release::parse(text)?;
        let text = text.trim().chars().take(TEXT_MAX).collect();
        (release.major == 0 && (1..=999).contains(&release.minor)).then_some(Self::Built {
            minor: release.minor,
            text,
        })
    }

    /// Returns the possible releases.
    pub const fn range(&self) -> RangeInclusive<u16> {
        match self {
            Self::Built { minor, .. } => *minor..=*minor,
            Self::Between { from, to, .. } => *from..=*to,
            Self::Contradictory { .. } | Self::Unknown => 0..=u16::MAX,
        }
    }

    /// Returns whether nothing is known about it.
    pub const fn is_unknown(&self) -> bool {
        matches!(self, Self::Unknown | Self::Contradictory { .. })
    }

    /// Returns true for a number below that of the first release.
    pub fn is_older_than_known(&self) -> bool {
        !self.is_unknown() && *self.range().end() < OLDEST
    }

    /// Returns true for a number that no release will have: `0.70` is `0.7.0`, perhaps.
    pub fn is_implausibly_new(&self) -> bool {
        !self.is_unknown() && *self.range().start() > NEWEST + 10
    }

    /// True if there is a hint, and this release agrees with it.
    pub fn fits(&self, release: &str) -> bool {
        !self.is_unknown()
            && Self::parse(release)
                .is_some_and(|named| named.is_among(self.range()) == Support::Yes)
    }

    pub fn was_tried(&self) -> bool {
        matches!(self, Self::Built { minor, .. } if TRIED.contains(minor))
    }

    /// Returns whether the release has the feature.
    pub fn supports(&self, feature: Feature) -> Support {
        self.is_among(feature.releases())
    }

    /// Returns whether it is one of these releases.
    pub(crate) fn is_among(&self, releases: RangeInclusive<u16>) -> Support {
        if self.is_unknown() {
            return Support::Unknown;
        }
        let possible = self.range();
        if releases.contains(possible.start()) && releases.contains(possible.end()) {
            Support::Yes
        } else if possible.end() < releases.start() || possible.start() > releases.end() {
            Support::No
        } else {
            Support::Unknown
        }
    }

    /// Puts the role of a query into the fields that this release reads: into the owner up to 0.5, into its own field
    /// later, into both if the version is unknown. If a release ignored the only term, a delete would delete
    /// everything.
    #[must_use]
    pub fn adapt_query(&self, mut query: TaskQuery) -> TaskQuery {
        let owner_role = query.owner_role().map(str::to_owned);
        let Some(role) = query.role.take().or(owner_role) else {
            return query;
        };
        if self.supports(Feature::QueryByRole) != Support::Yes {
            query.owner.get_or_insert_default().role = Some(role.clone());
        }
        if self.supports(Feature::QueryByRole).is_possible() {
            query.role = Some(role);
        }
        query
    }
}

impl fmt::Display for AuroraVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Built { text, .. } => f.write_str(text),
            Self::Between {
                from,
                to: u16::MAX,
                hints: by,
            } => write!(f, "0.{from} or later (by {})", by.join(", ")),
            Self::Between {
                from: 0,
                to,
                hints: by,
            } => {
                write!(f, "0.{to} or earlier (by {})", by.join(", "))
            }
            Self::Between {
                from,
                to,
                hints: by,
            } => {
                write!(f, "0.{from} to 0.{to} (by {})", by.join(", "))
            }
            Self::Contradictory { hints: by } => {
                write!(
                    f,
                    "unknown, because these signs contradict each other: {}",
                    by.join(", ")
                )
            }
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Feature as F;
    use Support::{No, Unknown, Yes};

    fn built(minor: u16) -> AuroraVersion {
        AuroraVersion::parse(&format!("0.{minor}.0")).unwrap()
    }

    #[test]
    fn each_feature_is_supported_only_in_its_releases() {
        // Feature, the last release without it before it came, the first release with it, the last release with it.
        let table: [(Feature, Option<u16>, u16, Option<u16>); 5] = [
            (F::SessionKey, None, 5, Some(10)),
            (F::QueryByRole, Some(5), 6, None),
            (F::BypassHeader, Some(11), 12, None),
            (F::BinaryProtocol, Some(15), 16, None),
            (F::JobUpdates, Some(5), 6, None),
        ];
        for (feature, before, first, last) in table {
            for minor in OLDEST..=NEWEST {
                let has = minor >= first && last.is_none_or(|last| minor <= last);
                assert_eq!(
                    built(minor).supports(feature),
                    if has { Yes } else { No },
                    "{feature:?} in 0.{minor}"
                );
            }
            assert!(before.is_none_or(|before| built(before).supports(feature) == No));
            assert_eq!(AuroraVersion::Unknown.supports(feature), Unknown);
        }
    }

    #[test]
    fn parses_build_versions() {
        for (text, minor) in [
            ("0.23.0-SNAPSHOT", 23),
            ("0.5.1-incubating", 5),
            (" 0.16.0\n", 16),
            ("0.22", 22),
            ("v0.22.0", 22),
            ("1:0.20.0-1", 20),
        ] {
            assert!(
                matches!(AuroraVersion::parse(text), Some(AuroraVersion::Built { minor: parsed, .. }) if parsed == minor)
            );
        }
        for text in [
            "",
            "unknown",
            "1.2.3",
            "0",
            "0.x",
            "0.0.1",
            "0.70000.1",
            "v1.5",
        ] {
            assert_eq!(AuroraVersion::parse(text), None, "{text:?}");
        }
    }

    #[test]
    fn hints_limit_the_version_and_contradictions_are_reported() {
        let vars = |text: &str| AuroraVersion::from_vars(&Vars::parse_lines(text).unwrap());
        let old =
            vars("jvm_prop_sun.java.command Main -cluster_name=w -gc_executor_path=/x -hostname=h");
        assert_eq!(
            old.to_string(),
            "0.7 to 0.8 (by flag gc_executor_path, flag hostname)"
        );
        assert_eq!(old.supports(F::SessionKey), Yes);
        assert_eq!(old.supports(F::BypassHeader), No);
        let new = vars("mem_storage_attribute_size 6\nzk_connection_state_CONNECTED 1");
        assert_eq!(new.range(), 19..=u16::MAX);
        let contradictory =
            vars("task_store_PARTITIONED 0\njvm_prop_sun.java.command Main -gc_executor_path=/x");
        assert!(
            contradictory.is_unknown()
                && contradictory.to_string().contains("contradict each other"),
            "{contradictory}"
        );
        assert_eq!(vars("jvm_uptime_secs 7"), AuroraVersion::Unknown);
        assert_eq!(
            vars("build_version 0.16.0\ntask_store_PARTITIONED 0").to_string(),
            "0.16.0"
        );
    }

    #[test]
    fn a_query_by_role_uses_the_fields_that_the_release_reads() {
        let by_role = TaskQuery {
            role: Some("www".to_owned()),
            ..TaskQuery::default()
        };
        let fields = |version: &AuroraVersion| {
            let query = version.adapt_query(by_role.clone());
            (
                query.role.is_some(),
                query.owner.and_then(|owner| owner.role).is_some(),
            )
        };
        assert_eq!(fields(&built(5)), (false, true));
        assert_eq!(fields(&built(6)), (true, false));
        assert_eq!(fields(&built(23)), (true, false));
        assert_eq!(fields(&AuroraVersion::Unknown), (true, true));
        let between = AuroraVersion::Between {
            from: 0,
            to: 8,
            hints: vec!["x"],
        };
        assert_eq!(fields(&between), (true, true));
        assert_eq!(
            built(5).adapt_query(TaskQuery::ids(["a"])),
            TaskQuery::ids(["a"])
        );
    }
}
