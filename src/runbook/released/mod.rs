//! The runbooks of earlier releases, and the digests that those releases printed for a plan.
//!
//! The digest of the first three was the SHA-256 of the plan's text. Answers files still have such digests, so `plan_text` and `wording`
//! write that text again, exactly as each release did. **Never reword anything here.** Nobody reads these texts, and
//! they use none of today's descriptions, so that those can change.

mod plan_text;
mod wording;

use std::io::Read as _;

use serde_json::Value;

use crate::{
    Mode, inventory::Inventory, load::read_runbook_values, load_runbook, model::Runbook,
    plan::plan_digest,
};

/// An earlier release, oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// Commit `b8edef4`.
    First,
    /// Commit `f5f1d8a5`.
    Second,
    /// Commit `38965406`.
    Third,
    /// Commit `594a4f28`. From here on, a digest is that of [`plan_digest`].
    Fourth,
    /// Commit `969f22da`, version 0.5.0.
    Fifth,
    /// Commit `a9a3e022`, version 0.6.0.
    Sixth,
    /// Commit `5e5213f7`, version 0.7.0.
    Seventh,
    /// Commit `951719c6`, version 0.8.0.
    Eighth,
}

/// The keys that each release added to the runbook language.
const ADDED_KEYS: [&str; 3] = [
    "absent absent_everywhere again_from all allow always among any argv at at_least at_most aurora backup backups \
     because beside blank block blocked body by by_hand capture checklist choices clocks closed cluster command \
     commit confirm connect consequences contains copy cwd damaged danger default delete_staged did_not digest dir do \
     edit elections ends env every exists expect file files firewall flags flapping for form format framework_id free \
     from from_host gates group groups guard happened has has_not headers held help hold holds_until host hosts_min \
     http id idempotent impact in_doubt initialize_log inputs is keep kills_at_most leader leadership list log \
     log_group log_lines log_var logs master master_at max_age may_skip member messages method mode move_aside \
     move_back needs no_master_at none not ok on only_if_sha256 open open_from optional order outcome owner path \
     peers_var phases port prediction prepared present process quorum reads ready register registered release remove \
     replica replicas restart restore running same say serverset service services session set settles sha256 shell \
     show shut_from since snapshot sound stable_for stage staged start status steps stop stopped summary sweep table \
     tasks text timeout title to type unblock unchanged undo unload unlocked unset until url url_var user valid_for \
     value vars verdict version wait watched when where_given where_known why with within zookeeper",
    "abandon advised args as aside begin begins brought_back by_hand_when ca cert checks choice commands copy_dir \
     costs count decision evidence found headline judged key known left less_than lines log_begin log_fits looks \
     means more_than most moved_aside moved_back on_return one_of only_fit path_var pattern possible prints remain \
     save_deleted script scripts serves shown stays step takes_in tally unknown_tasks use warns",
    "after around committed kill newest_backup rebuilt_log unneeded",
];

/// Keys whose value can be a map in which the author chooses the keys.
const MAPS_OF_NAMES: &str =
    "any at_least checks commands env groups has headers lines scripts set where_given where_known";

macro_rules! packed {
    ($release:ident, $commit:literal, $name:literal) => {
        (
            Release::$release,
            $name,
            include_bytes!(concat!(
                "../assets/released/",
                $commit,
                "/",
                $name,
                ".yaml.gz"
            )),
        )
    };
}

/// The shipped runbooks of each release, with their scripts.
const RUNBOOKS: [(Release, &str, &[u8]); 22] = [
    packed!(First, "b8edef4", "aurora-restore-from-backup"),
    packed!(Second, "f5f1d8a5", "aurora-restore-from-backup"),
    packed!(Second, "f5f1d8a5", "etcd-restore"),
    packed!(Second, "f5f1d8a5", "etcd-replace-member"),
    packed!(Third, "38965406", "aurora-restore-from-backup"),
    packed!(Third, "38965406", "etcd-restore"),
    packed!(Third, "38965406", "etcd-replace-member"),
    packed!(Fourth, "594a4f28", "aurora-restore-from-backup"),
    packed!(Fourth, "594a4f28", "etcd-restore"),
    packed!(Fourth, "594a4f28", "etcd-replace-member"),
    packed!(Fifth, "969f22da", "aurora-restore-from-backup"),
    packed!(Fifth, "969f22da", "etcd-restore"),
    packed!(Fifth, "969f22da", "etcd-replace-member"),
    packed!(Sixth, "a9a3e022", "aurora-restore-from-backup"),
    packed!(Sixth, "a9a3e022", "etcd-restore"),
    packed!(Sixth, "a9a3e022", "etcd-replace-member"),
    packed!(Seventh, "5e5213f7", "aurora-restore-from-backup"),
    packed!(Seventh, "5e5213f7", "etcd-restore"),
    packed!(Seventh, "5e5213f7", "etcd-replace-member"),
    packed!(Eighth, "951719c6", "aurora-restore-from-backup"),
    packed!(Eighth, "951719c6", "etcd-restore"),
    packed!(Eighth, "951719c6", "etcd-replace-member"),
];

impl Release {
    pub const ALL: [Self; 8] = [
        Self::First,
        Self::Second,
        Self::Third,
        Self::Fourth,
        Self::Fifth,
        Self::Sixth,
        Self::Seventh,
        Self::Eighth,
    ];

    /// Returns the text of the shipped runbook with this id, if the release had it.
    pub fn shipped_runbook(self, id: &str) -> Option<Vec<u8>> {
        let (.., packed) = RUNBOOKS
            .iter()
            .find(|(release, name, _)| (*release, *name) == (self, id))?;
        let mut bytes = Vec::new();
        flate2::read::GzDecoder::new(*packed)
            .read_to_end(&mut bytes)
            .ok()?;
        Some(bytes)
    }

    /// Returns the plan as this release wrote it, or `None` if it could not read the runbook. Its digest does not cover
    /// a key that came later, so a runbook with such a key has changed.
    fn plan_text(self, source: &[u8], inventory: &Inventory, mode: Option<Mode>) -> Option<String> {
        let runbook: Runbook = load_runbook("", source).ok()?;
        self.knows_keys(&read_runbook_values(source)?, 0)
            .then(|| plan_text::write(self, &runbook, inventory, mode))
    }

    /// Returns the digest that this release printed.
    pub fn digest(
        self,
        source: &[u8],
        inventory: &Inventory,
        mode: Option<Mode>,
    ) -> Option<String> {
        if self >= Self::Fourth {
            let runbook = load_runbook("", source).ok()?;
            return Some(plan_digest(source, &runbook, Some(inventory), mode));
        }
        self.plan_text(source, inventory, mode)
            .map(text::digest::sha256_hex)
    }

    /// True if the release has every key in a value. In its first `name_levels` levels, the author chooses the keys.
    fn knows_keys(self, value: &Value, name_levels: u8) -> bool {
        let has = |words: &str, key: &str| words.split(' ').any(|word| word == key);
        match value {
            Value::Array(items) => items.iter().all(|item| self.knows_keys(item, 0)),
            Value::Object(members) => members.iter().all(|(key, value)| {
                let mut known = ADDED_KEYS.iter().take(self as usize + 1);
                let below = if key == "count" {
                    2
                } else {
                    u8::from(has(MAPS_OF_NAMES, key))
                };
                (name_levels > 0 || known.any(|keys| has(keys, key)))
                    && self.knows_keys(value, below.max(name_levels.saturating_sub(1)))
            }),
            _ => true,
        }
    }

    /// Returns the value for this release.
    fn choose<T>(self, [first, second, third]: [T; 3]) -> T {
        match self {
            Self::First => first,
            Self::Second => second,
            _ => third,
        }
    }
}
