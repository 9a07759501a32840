//! Recognises schedulers of a practice cluster. Their home directory is used like a machine's root directory, and their
//! supervisor like a service manager.

use super::trust::check_writers;
use crate::{
    aurora_commands::survey::{
        DiscoveredFacts, DiscoveredService, LOG_DIR_PATTERN, ServiceControl,
    },
    discover::draft::VERBS,
};
use hosts::{Host, ProcessInfo};
use practice::{self, ClusterPlan, Layout, PlannedScheduler};

/// The word before the home directory on a practice scheduler's command line.
const HOME_MARKER: &str = "__scheduler";

/// The home directory of a practice scheduler.
pub(super) struct PracticeHome {
    layout: Layout,
    plan: ClusterPlan,
    scheduler: PlannedScheduler,
}

impl PracticeHome {
    /// Returns the home of this process, if it is a practice scheduler on this machine. Its plan names programs
    /// to run, so it is used only if nobody but root and this user can write it.
    pub async fn from_process(
        process: &ProcessInfo,
        here: Option<&dyn Host>,
    ) -> Result<Option<Self>, String> {
        let home = process
            .args
            .iter()
            .skip_while(|arg| *arg != HOME_MARKER)
            .nth(1);
        let (Some(home), Some(here)) = (home, here) else {
            return Ok(None);
        };
        let Ok((layout, plan, scheduler)) =
            ClusterPlan::for_home(&practice::SchedulerHome::new(home))
        else {
            return Ok(None);
        };
        let me = here.identity().await?.user;
        for path in [layout.plan(), plan.program.clone()] {
            let path = path.display().to_string();
            check_writers(here, &path, &[&me])
                .await
                .map_err(|why| format!("ignoring the practice cluster at {home}: {why}"))?;
        }
        Ok(Some(Self {
            layout,
            plan,
            scheduler,
        }))
    }

    pub fn root(&self) -> String {
        self.layout
            .home(&self.scheduler.name)
            .dir()
            .display()
            .to_string()
    }

    pub fn name(&self) -> String {
        self.scheduler.name.clone()
    }

    /// Returns the commands for its supervisor.
    pub fn service(&self) -> DiscoveredService {
        let program = self.plan.program.display().to_string();
        let dir = self.layout.dir().display().to_string();
        let commands = VERBS.map(|verb| {
            [
                &program,
                "practice",
                "service",
                verb,
                "{{ host.name }}",
                "--dir",
                &dir,
            ]
            .map(str::to_owned)
            .to_vec()
        });
        DiscoveredService {
            origin: crate::discover::yaml::Origin::Seen,
            control: ServiceControl::Commands(commands),
            block_keys: self.plan.block_keys(&self.layout),
            matches: LOG_DIR_PATTERN.to_owned(),
            source: "the supervisor of the practice cluster".to_owned(),
        }
    }

    /// Returns false if the leader is elected with a lock file. The scheduler's flags name a ZooKeeper anyway.
    pub fn has_zookeeper(&self) -> bool {
        self.plan.zookeeper_port.is_some()
    }

    /// Adds values that only the cluster's plan has.
    pub fn add_facts(&self, facts: &mut DiscoveredFacts) {
        let from = "the plan of the practice cluster";
        let vars = practice::host_vars(&self.layout, &self.scheduler);
        for name in ["outside_at", "off_file", "full_file"] {
            if let Some(value) = vars.get(name) {
                facts.replace(name, value.clone(), from);
            }
        }
        facts.replace("speed", self.plan.speed, from);
        if !self.has_zookeeper() {
            facts.replace("zookeeper", "none", from);
        }
    }
}
