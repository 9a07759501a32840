//! `plans: offer`: says which route of a restore is open, and lists the routes and the plans as answers.

use super::{Situation, choices::answer, listed_backups, risks::is_untried};
use crate::{
    StartOutputs,
    backup_files::newest_backup::NewestOutputs,
    frameworks::FrameworksOutputs,
    log::log_path::LogPathOutputs,
    outputs::{BackupList, PlansOutputs, VerdictOutputs},
    schedulers::scheduler_dirs::DirsOutputs,
    site_release,
};
use actions::{kinds::config_management::ManagementOutputs, prelude::*};
use logs::replog::from_backup::BACKUP_BYTES_MAX;
use runbook::Mode;
use runbook::{
    kind::{Fields as _, KindField},
    text::TextSlot,
};
use session::shared_outputs::{FoundChoice, Tolerated};

fields! {
    /// The results of the diagnosis. Those about the routes come from checks with `may_fail`.
    pub struct OfferPlans {
        /// The register of `verdict`.
        pub verdict: String,
        /// The register of `frameworks`.
        pub frameworks: String,
        /// The register of `recovery_plans`.
        pub plans: String,
        /// The register of `newest_backup`.
        pub newest: String,
        /// `{{ session.mode }}`.
        pub mode: Text,
        /// `{{ session.practice }}`.
        pub practice: Text,
        /// The answer to a question of the type `limit`. It is empty unless an answers file runs the session.
        pub limit: Text,
        /// The register of `possible` for the official route.
        pub official: String,
        /// The register of `possible` for the direct route.
        pub direct: String,
        /// The register of `aurora_login`.
        pub login: String,
        /// The register of `scheduler_dirs: look`.
        pub dirs: String,
        /// The registers of checks that both routes need.
        pub shared: Vec<String>,
        /// The register of `config_management`.
        pub management: String,
        /// The register of `backups`.
        pub backups: String,
        /// The scheduler's service.
        pub service: Text,
        /// The register of `scheduler_dirs: readable`, which only the official route needs.
        pub readable: Option<String> = default,
        /// The register of `can_start`. Its obstacle comes before all others.
        pub starts: Option<String> = default,
        /// The register of `log_path`. Its hint becomes the output `other_log`.
        pub paths: Option<String> = default,
    }
}

outputs! {
    pub struct NewDirs {
        host: HostName,
        missing: String,
    }

    pub(super) struct OfferOutputs {
        plans: Vec<FoundChoice>,
        routes: Vec<FoundChoice>,
        warning: Option<String>,
        new_dirs: Vec<NewDirs>,
        obstacle: Option<String>,
        other_log: Option<String>,
        no_log_file: Option<String>,
        wrong_log_file: Option<String>,
        new_hosts: Option<String>,
        no_login: Option<String>,
        official_lacks: Option<String>,
    }
}

/// The plans need the rest of the page. The check before the stop shows all of it.
const OBSTACLE_WIDTH: usize = 190;

#[derive(Default)]
pub struct RouteFacts {
    pub official_fails: Option<String>,
    pub direct_fails: Option<String>,
    pub no_login: Option<String>,
    pub unreadable: Option<String>,
    pub both_fail: Option<String>,
    /// A check for the official route, or for both, that has no result. It runs again before the stop.
    pub doubt: Option<String>,
    pub other_log: Option<String>,
    pub without_log_file: Vec<HostName>,
    pub wrong_log_file: Option<String>,
    pub direct_doubt: Option<String>,
    pub login_doubt: Option<String>,
    pub new_hosts: Vec<NewDirs>,
    pub backup_bytes: u64,
    /// Also true if that is unknown.
    pub is_managed: bool,
    pub block_holds: bool,
    pub release: Option<String>,
}

impl KindField for OfferPlans {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        for (_, field) in self.fields() {
            field.visit_texts(visit);
        }
    }
}

impl OfferPlans {
    pub(super) fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<DirsOutputs>([&self.dirs]),
            read_as::<Tolerated>([&self.official]),
            read_as::<Tolerated>([&self.direct]),
            read_as::<Tolerated>([&self.login]),
            read_as::<ManagementOutputs>([&self.management]),
            read_as::<BackupList>([&self.backups]),
            read_as::<Tolerated>(&self.shared),
            read_as::<Tolerated>(&self.readable),
            read_as::<LogPathOutputs>(&self.paths),
            read_as::<StartOutputs>(&self.starts),
            read_as::<VerdictOutputs>([&self.verdict]),
            read_as::<FrameworksOutputs>([&self.frameworks]),
            read_as::<PlansOutputs>([&self.plans]),
            read_as::<NewestOutputs>([&self.newest]),
        ]
        .concat()
    }

    /// `result` returns the outputs in a register.
    pub fn situation(&self, result: impl Fn(&str) -> Option<Value>) -> Situation {
        let newest = result(&self.newest).and_then(|found| NewestOutputs::from_json(&found));
        let is_training = self.mode.as_str() == Mode::Training.as_str();
        Situation {
            verdict: result(&self.verdict).map_or_default(|found| Output::read(&found)),
            frameworks: result(&self.frameworks).map(|found| Output::read(&found)),
            plans: result(&self.plans).map(|found| Output::read(&found)),
            has_backup: newest.is_some_and(|newest| newest.usable == Some(true)),
            mode: if is_training {
                Mode::Training
            } else {
                Mode::Recovery
            },
            is_practice: self.practice.as_str() == "yes",
            is_unattended: !self.limit.as_str().is_empty(),
        }
    }

    pub(super) fn check(&self, context: &Context<'_>) -> Report {
        let dirs = context.results::<DirsOutputs>(&self.dirs);
        let new_hosts: Vec<_> = dirs
            .filter(|(host, _)| !context.is_excluded(host))
            .filter_map(|(host, dirs)| {
                Some(NewDirs {
                    host: host.clone(),
                    missing: dirs.missing?,
                })
            })
            .collect();
        let starts: StartOutputs = context
            .optional_result(self.starts.as_ref())
            .unwrap_or_default();
        // Such a host has to be repaired or excluded on every route.
        let is_unready = |host: &HostName| {
            new_hosts.iter().any(|new| new.host == *host)
                || (starts.hosts.iter()).any(|start| start.host == *host && start.fault.is_some())
        };
        let problem = |register: &String, has_result: bool| {
            let is_route = [&self.official, &self.direct].contains(&register);
            let mut problems = context
                .results::<Tolerated>(register)
                .filter(|(host, _)| !(context.is_excluded(host) || is_route && is_unready(host)))
                .filter(|(_, found)| found.no_result.is_none() == has_result)
                .filter_map(|(host, found)| Some((host, found.problem?)));
            let (host, first) = problems.next()?;
            if host.as_str() == runbook::model::LOCAL {
                return Some(first);
            }
            let others = problems.map(|(host, _)| host).joined(", ");
            let others = text_if(!others.is_empty(), format!(" (also check {others})"));
            Some(format!("on {host}{others}, {first}"))
        };
        let newest = listed_backups(context, &self.backups)
            .into_iter()
            .min_by_key(|entry| entry.rank);
        let failure = |register: &String| problem(register, true);
        let doubt = |register: &String| problem(register, false);
        let facts = RouteFacts {
            official_fails: failure(&self.official),
            direct_fails: failure(&self.direct),
            no_login: failure(&self.login),
            unreadable: self.readable.as_ref().and_then(failure),
            both_fail: starts
                .obstacle
                .clone()
                .or_else(|| self.shared.iter().find_map(failure)),
            doubt: self
                .shared
                .iter()
                .chain([&self.official])
                .chain(&self.readable)
                .find_map(doubt),
            other_log: self
                .paths
                .iter()
                .flat_map(|register| context.results::<LogPathOutputs>(register))
                .find_map(|(host, found)| {
                    Some(format!("Check the path first: on {host}, {}.", found.hint?))
                }),
            wrong_log_file: context
                .results::<DirsOutputs>(&self.dirs)
                .find_map(|(host, dirs)| Some(format!("On {host}, {}", dirs.wrong_log_file?))),
            without_log_file: context
                .results::<DirsOutputs>(&self.dirs)
                .filter(|(_, dirs)| dirs.no_log_file.is_some())
                .map(|(host, _)| host.clone())
                .collect(),
            direct_doubt: doubt(&self.direct),
            login_doubt: doubt(&self.login),
            new_hosts: new_hosts.clone(),
            backup_bytes: newest.and_then(|entry| entry.bytes).unwrap_or(0),
            is_managed: context
                .first_result::<ManagementOutputs>(&self.management)
                .is_none_or(|tools| tools.found || tools.partial == Some(true)),
            block_holds: context
                .env
                .inventory
                .blocks_every_start(self.service.as_str()),
            release: site_release(&context.env.inventory),
        };
        facts.report(&self.situation(|register| context.first_result(register)))
    }
}

impl RouteFacts {
    pub fn report(self, situation: &Situation) -> Report {
        let is_too_large = self.backup_bytes > BACKUP_BYTES_MAX;
        let direct_fails = self
            .direct_fails
            .or(is_too_large.then(|| "the backup has more than 256 MiB".to_owned()));
        let mut lacks: Vec<String> = [self.official_fails, self.no_login.clone()]
            .into_iter()
            .flatten()
            .collect();
        let official_fails = lacks.first().cloned();
        // One command repairs this, so it is no reason to recommend the other route.
        lacks.extend(self.unreadable.clone());
        // The check before the stop has a problem of both routes repaired.
        lacks.retain(|why| Some(why) != direct_fails.as_ref());
        let direct_passes = direct_fails.is_none() && self.direct_doubt.is_none();
        let only_direct = official_fails.clone().filter(|_| direct_passes);
        let is_exposed = self.is_managed && !self.block_holds;
        let direct = match (&direct_fails, &only_direct) {
            (Some(_), _) => "it fails its checks",
            _ if is_exposed => "UNSAFE while configuration management can start a scheduler",
            _ if !direct_passes => "one of its checks had no result",
            (_, Some(_)) => "the official one fails its checks",
            _ if self.is_managed => "one start; pause configuration management first",
            _ => "one start, no changed flags",
        };
        let known = self
            .both_fail
            .or(official_fails.clone().filter(|_| direct_fails.is_some()));
        let doubt = self
            .doubt
            .or(self.login_doubt.clone())
            .or(self.direct_doubt);
        let (lead, obstacle) = [
            ("To repair before the stop", known),
            ("To check before the stop", doubt),
            ("To repair for the official route", self.unreadable),
        ]
        .into_iter()
        .find(|(_, why)| why.is_some())
        .unwrap_or_default();
        let new_hosts = self
            .new_hosts
            .first()
            .map(|_| self.new_hosts.iter().map(|new| &new.host).joined(", "));
        let otherwise = obstacle.clone().or(new_hosts
            .as_ref()
            .map(|hosts| format!("they are checked once the directories exist on {hosts}")));
        let seen = [("official", &official_fails), ("direct", &direct_fails)]
            .into_iter()
            .filter_map(|(route, why)| Some(format!("the {route} route fails {}", why.as_ref()?)))
            .joined_or(
                "; ",
                otherwise
                    .as_deref()
                    .unwrap_or("both routes pass their checks"),
            );
        let official = if official_fails.is_some() {
            "it fails its checks"
        } else {
            "Aurora's own procedure"
        };
        let mut routes = vec![FoundChoice {
            means: Some(official.to_owned()),
            ..answer("official")
        }];
        if !is_too_large {
            let untried = text_if(
                is_untried(self.release.as_deref()),
                "; never run with this release",
            );
            routes.push(FoundChoice {
                means: Some(format!("{direct}{untried}")),
                advised: only_direct.is_some() && !is_exposed && situation.mode == Mode::Recovery,
                ..answer("direct")
            });
        }
        let official_lacks = (!lacks.is_empty()).then(|| {
            format!(
                "Repair this before a restore by the official route: {}",
                lacks.join("; ")
            )
        });
        let warning = official_lacks
            .iter()
            .chain(&self.wrong_log_file)
            .joined(". ");
        let outputs = OfferOutputs {
            plans: situation.choices(),
            routes,
            warning: (!warning.is_empty()).then_some(warning),
            official_lacks,
            other_log: self.other_log,
            no_log_file: (!self.without_log_file.is_empty()).then(|| format!(
                "Give the scheduler a log file on {}. Without one, its earlier elections, its errors and its line about the loaded snapshot were NOT CHECKED.",
                self.without_log_file.iter().joined(", ")
            )),
            wrong_log_file: self.wrong_log_file,
            new_dirs: self.new_hosts,
            new_hosts,
            obstacle: obstacle
                .map(|why| format!("{lead}: {}", text::truncate(&why, OBSTACLE_WIDTH, '…'))),
            no_login: self.no_login.or(self.login_doubt),
        };
        Report::passes(seen).with_outputs(outputs.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outputs_of(facts: RouteFacts) -> OfferOutputs {
        let situation = Situation {
            verdict: VerdictOutputs::default(),
            frameworks: None,
            plans: None,
            has_backup: true,
            mode: Mode::Recovery,
            is_practice: false,
            is_unattended: false,
        };
        OfferOutputs::read(&facts.report(&situation).outputs)
    }

    fn recommends_direct(outputs: &OfferOutputs) -> bool {
        outputs.routes.iter().any(|route| route.advised)
    }

    #[test]
    fn an_unreadable_backup_is_shown_with_the_diagnosis_and_changes_no_route() {
        let facts = RouteFacts {
            unreadable: Some("chown".to_owned()),
            ..RouteFacts::default()
        };
        let outputs = outputs_of(facts);
        assert!(!recommends_direct(&outputs));
        assert_eq!(
            outputs.obstacle.unwrap(),
            "To repair for the official route: chown"
        );
    }

    #[test]
    fn a_doubt_hides_no_failure() {
        let obstacles = [None, Some("full".to_owned())].map(|fails| {
            let facts = RouteFacts {
                doubt: Some("a firewall".to_owned()),
                official_fails: fails.clone(),
                direct_fails: fails,
                ..RouteFacts::default()
            };
            outputs_of(facts).obstacle.unwrap()
        });
        assert_eq!(
            obstacles,
            [
                "To check before the stop: a firewall",
                "To repair before the stop: full"
            ]
        );
    }

    #[test]
    fn the_direct_route_is_recommended_only_as_a_safe_way_out() {
        let fails = |fails: bool| fails.then(|| "no".to_owned());
        let recommended = (0..32_u8).filter(|bits| {
            let [official, direct, is_managed, block_holds, is_large] =
                [1, 2, 4, 8, 16].map(|bit| bits & bit != 0);
            let facts = RouteFacts {
                official_fails: fails(official),
                direct_fails: fails(direct),
                is_managed,
                block_holds,
                backup_bytes: u64::from(is_large) << 28,
                ..RouteFacts::default()
            };
            recommends_direct(&outputs_of(facts))
        });
        assert_eq!(recommended.collect::<Vec<_>>(), [1, 1 + 8, 1 + 4 + 8]);
    }
}
